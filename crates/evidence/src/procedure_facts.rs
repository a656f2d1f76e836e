//! What a procedure or an upgrade of the whole cluster depends on, beyond the state that is simulated.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_model::cluster::MemberRole;
use patrolint_model::config::effective::{Layer, Origin, Setting};
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::syntax::tree::Node as Tree;

use crate::member_states::StateKey;
use crate::namespace;
use crate::node_configuration::nodes;
use crate::snapshot::node::{Given, Node};
use crate::snapshot::{ClusterSnapshot, Snapshot};

/// The sections of `postgresql.authentication`.
pub const ROLES: [&str; 3] = ["superuser", "replication", "rewind"];

/// Facts from the members' configurations, their hosts, and the keys that outlast the members.
#[derive(Clone, Debug, Default)]
pub struct ProcedureFacts {
    /// Whether the members are pods.
    pub is_in_kubernetes: bool,
    /// Whether the cluster is a Citus group.
    pub is_citus: bool,
    /// Whether the DCS answered, though some of its servers may be down.
    pub is_dcs_reachable: bool,
    /// Whether it has no key of the cluster.
    pub is_dcs_empty: bool,
    /// See [`last_leader`].
    pub last_leader: Option<String>,
    /// The user name of each of [`ROLES`] that a configuration has. It is empty without a configuration.
    pub users: BTreeMap<&'static str, String>,
    /// The roles whose password is an environment variable on some member. A reload does not read those again.
    pub passwords_in_environment: BTreeSet<&'static str>,
    /// Whether `restapi.cafile` is an environment variable on some member.
    pub has_authority_in_environment: bool,
    /// The members on which systemd stops PostgreSQL together with Patroni.
    pub killed_with_patroni: BTreeSet<String>,
    /// The version of PostgreSQL of each member for which one is known.
    pub postgres: BTreeMap<String, PostgresVersion>,
    /// The members whose release of Patroni neither the input nor the user states.
    pub without_release: BTreeSet<String>,
}

impl ProcedureFacts {
    /// Collects them for one cluster.
    pub fn of(snapshot: &Snapshot, cluster: &ClusterSnapshot, given: Given) -> Self {
        let killing =
            cluster.probes.hosts.iter().filter(|(_, host)| {
                matches!(host.field("systemd", "kill_mode").as_str(), Some("control-group" | "mixed"))
            });
        let lacks_release = |name: &&str| Node::of(Some(cluster), Some(name), None, given).release.value().is_none();
        let mut facts = Self {
            postgres: postgres_versions(snapshot, cluster, given),
            without_release: cluster.member_names().into_iter().filter(lacks_release).map(str::to_owned).collect(),
            is_in_kubernetes: namespace::of_pods(snapshot, cluster).is_some() || cluster.operator().is_some(),
            is_citus: cluster.group.is_some(),
            is_dcs_reachable: cluster.dcs_unreachable.is_none(),
            is_dcs_empty: cluster.is_dcs_empty(),
            last_leader: last_leader(cluster).map(str::to_owned),
            killed_with_patroni: killing.map(|(name, _)| name.clone()).collect(),
            ..Self::default()
        };
        for effective in nodes(snapshot, given).iter().filter_map(|node| node.effective().ok()) {
            let settings = &effective.settings;
            facts.has_authority_in_environment |= settings.at(&["restapi", "cafile"]).is_some_and(is_variable);
            for role in ROLES {
                let at = |key| settings.at(&["postgresql", "authentication", role, key]);
                if let Some(user) = at("username").and_then(Setting::as_str) {
                    facts.users.entry(role).or_insert_with(|| user.to_owned());
                }
                if at("password").is_some_and(is_variable) {
                    facts.passwords_in_environment.insert(role);
                }
            }
        }
        facts
    }
}

/// The version of PostgreSQL by member. What the members report counts first.
/// Without that, the user's word counts, and then the paths and pins in the files.
pub fn postgres_versions(
    snapshot: &Snapshot,
    cluster: &ClusterSnapshot,
    given: Given,
) -> BTreeMap<String, PostgresVersion> {
    let each = |version_of: &dyn Fn(&str) -> Option<PostgresVersion>| -> BTreeMap<String, PostgresVersion> {
        cluster.member_names().into_iter().filter_map(|name| Some((name.to_owned(), version_of(name)?))).collect()
    };
    let reported = each(&|name| Node::of(Some(cluster), Some(name), None, Given::default()).postgres.value());
    if !reported.is_empty() {
        return reported;
    }
    let of_cluster = snapshot.configurations.iter().filter(|file| file.scope.as_ref() == Some(&cluster.scope));
    let files: BTreeMap<_, _> = of_cluster.filter_map(|file| Some((file.node.as_deref()?, file))).collect();
    each(&|name| {
        let stated = Node::of(Some(cluster), Some(name), files.get(name).copied(), given).postgres.value();
        stated.or(cluster.pinned.postgres)
    })
}

impl ClusterSnapshot {
    /// The members that the DCS names outside their own keys, which expire, and those whose hosts were read.
    pub fn remembered_members(&self) -> Vec<&str> {
        let mut names = Vec::from_iter(self.probes.hosts.keys().map(String::as_str));
        let field = |key: StateKey, field: &str| self.key_json(key)?.get(field);
        for list in [field(StateKey::Sync, "leader"), field(StateKey::Sync, "sync_standby")].into_iter().flatten() {
            names.extend(list.as_str().unwrap_or_default().split(',').map(str::trim));
        }
        let slots = field(StateKey::Status, "retain_slots").and_then(Tree::as_sequence).unwrap_or_default();
        names.extend(slots.iter().filter_map(Tree::as_str));
        let history = self.key_json(StateKey::History).and_then(Tree::as_sequence).unwrap_or_default();
        names.extend(history.iter().filter_map(|entry| entry.as_sequence()?.get(4)?.as_str()));
        names.retain(|name| !["", "*"].contains(name));
        names
    }
}

fn is_variable(setting: &Setting) -> bool {
    matches!(setting.origin, Origin::Written { layer: Layer::Environment(_) | Layer::ConfigurationVariable, .. })
}

/// The member that the DCS shows as the most recent leader. The leader key goes with the leader, and a member key `ttl` seconds
/// later. `/sync` and `/history` stay.
///
/// Source: patroni/ha.py, `Ha.shutdown` and `Ha.update_cluster_history`, 4.1.5.
pub fn last_leader(cluster: &ClusterSnapshot) -> Option<&str> {
    let keys = &cluster.dcs.as_ref()?.keys;
    let json = |key: &str| keys.get(key)?.json.as_deref();
    let of_sync = || json("sync")?.get("leader")?.as_str();
    let of_member_keys = || {
        let leads = |key: &&String| json(key).and_then(MemberRole::of).is_some_and(|role| role.leads());
        let mut names = keys.keys().filter(leads).filter_map(|key| key.strip_prefix("members/"));
        names.next().filter(|_| names.next().is_none())
    };
    // A standby leader changes without a new timeline, so the history says nothing about it.
    let of_history = || {
        let entries = json("history").filter(|_| !cluster.is_standby_cluster())?.as_sequence()?;
        entries.last()?.as_sequence()?.get(4)?.as_str()
    };
    cluster.leader().or_else(of_sync).or_else(of_member_keys).or_else(of_history).filter(|name| !name.is_empty())
}
