//! What changes in a cluster, node by node and for all of them together.

use std::collections::BTreeSet;

use patrolint_evidence::node_configuration::NodeConfiguration;
use patrolint_evidence::snapshot::checkout::{
    ClusterName, EVERY_NODE, ResourcePair, member_name, node_name, resources,
};
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::overlay::Overlaid;
use patrolint_evidence::snapshot::{ClusterSnapshot, LocalConfiguration, Snapshot, Start};
use patrolint_evidence::world::World;
use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::Raised;
use patrolint_model::config::effective::{DynamicUse, Effective, Section, dynamic_alone};
use patrolint_model::config::role::ServerRole;
use patrolint_model::config::schema::DCS_SECTIONS;
use patrolint_model::pod_owner::Operator;
use patrolint_model::postgresql::server::Server;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::secrets::without_hashes;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::Value;
use patrolint_model::version::PatroniVersion;

use crate::change::consequences::{Consequence, consequences, of_settings};
use crate::change::transition::Transition;
use crate::change::unknown::compare_origins;
use crate::change::{Change, Configured, Effect, changes, changes_in_roles, leave_to_restart, sort, spare_other_roles};

/// Everything that changes.
#[derive(Clone, Debug)]
pub struct ClusterChanges {
    /// `scope`, if the input contains one.
    pub scope: Option<String>,
    /// The leader, if the input contains one.
    pub leader: Option<String>,
    /// Every node in either input.
    pub nodes: Vec<NodeChanges>,
    /// Margins and synchronous replication on the way, or why they are not known.
    pub transition: Result<Transition, NotFollowed>,
    /// The cluster of the input whose state is known, if it is one.
    pub state: Option<usize>,
}

/// Why the leader cannot be followed through the change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotFollowed {
    /// The input holds no keys of members.
    NoMembers,
    /// The input holds several clusters.
    SeveralClusters,
    /// Patroni's own loader fails on the keys.
    Unloadable(Raised),
}

/// What changes on a node.
#[derive(Clone, Debug)]
pub struct NodeChanges {
    /// Its name; of a file without one the file's.
    pub name: String,
    /// What of it could be compared.
    pub standing: Standing,
    /// Its release.
    pub version: PatroniVersion,
    /// Whether the input or the user names the release.
    pub is_version_told: bool,
    /// Its PostgreSQL, if the input or the user names it.
    pub postgres: Option<PostgresVersion>,
    /// What changes.
    pub changes: Vec<Change>,
    /// What Patroni is started with, before and after.
    pub starts: [Start; 2],
    /// Whether it is the leader; `None`: the input does not show the leader.
    is_leader: Option<bool>,
    /// What changes in its present role, if it has settings for roles.
    in_role: Option<Vec<Change>>,
    /// What follows from its settings alone.
    consequences: Vec<Consequence>,
    tags: Option<Value>,
    /// The section that configures its DCS, before and after.
    pub dcs_sections: [Option<&'static str>; 2],
    /// The cluster that the node belongs to.
    pub cluster: ClusterName,
    /// The changed settings whose value only the deployment fills in, before or after.
    pub unknown: BTreeSet<Vec<String>>,
    /// The settings that differ only in what two captures have masked.
    pub masked: BTreeSet<Vec<String>>,
    /// Whether it was not compared because it does not load, which may be due to its unknown values.
    pub is_unevaluated: bool,
    /// Whether `name` is that of the member, and not of its host or container.
    pub is_name_known: bool,
    /// The path of its configuration below the root of a checkout.
    pub file: String,
    /// The operator that would carry out the change of its dynamic configuration.
    pub operator: Option<Operator>,
}

/// What of a node could be compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// Its whole configuration.
    Whole {
        /// Whether the second input holds the node's own configuration.
        is_newer: bool,
    },
    /// What the dynamic configuration decides: its own configuration is in no input.
    DynamicAlone,
    /// Nothing: the first input lacks it.
    New,
    /// Nothing: Patroni does not start with the configuration in the first input, for this reason.
    RefusedBefore(Raised),
    /// Patroni does not take the new configuration: a reload keeps the old one, and a start fails.
    Refused(Raised),
    /// Patroni does not take the new dynamic configuration: it keeps the old one, and after a restart uses defaults.
    Rejected(Raised),
}

/// Compares an input with what another one makes of it.
pub fn cluster_changes(before: &Snapshot, after: &Overlaid, given: Given) -> ClusterChanges {
    let mut nodes = Vec::<NodeChanges>::new();
    let sources = [&before.sources, &after.snapshot.sources];
    for (index, configuration) in after.snapshot.configurations.iter().enumerate() {
        let new = NodeConfiguration::new(&after.snapshot, configuration, given);
        let file = &after.snapshot.sources.get(configuration.source).name;
        let name = if after.is_checkout {
            node_name(&after.snapshot, configuration)
        } else {
            new.name.clone().unwrap_or_else(|| file.clone())
        };
        let known = after.replaces[index].map(|index| &before.configurations[index]);
        let old = known.map(|known| NodeConfiguration::new(before, known, given));
        let start = known.map_or(configuration.start(), LocalConfiguration::start);
        let starts = [start, configuration.start()];
        let mut node = node_changes(name, old.as_ref(), &new, after.is_newer[index], starts, sources);
        node.cluster = ClusterName::of_node(&after.snapshot, configuration);
        node.is_name_known = member_name(&after.snapshot, configuration).is_some();
        node.file = after.snapshot.file_of(configuration.source).to_owned();
        if let (Standing::Refused(raised) | Standing::RefusedBefore(raised), Some(known)) = (&node.standing, known) {
            let (side, failing) = if node.is_compared() { (sources[1], configuration) } else { (sources[0], known) };
            node.is_unevaluated = has_unknown_values(failing, side);
            if node.is_unevaluated {
                node.standing = Standing::RefusedBefore(raised.clone());
            }
        }
        // A template with an undecided condition gives several configurations for one host.
        if !nodes.iter().any(|known| node.is_alike(known)) {
            nodes.push(node);
        }
    }
    if after.is_checkout {
        nodes.extend(resource_changes(before, &after.snapshot, given));
    }
    let known: Vec<String> = nodes.iter().map(|node| node.name.clone()).collect();
    for (index, cluster) in after.snapshot.clusters.iter().enumerate() {
        let Some(old) = before.clusters.get(index) else { continue };
        let others = members(cluster).into_iter().filter(|name| !known.contains(name));
        for name in others {
            nodes.push(member_changes((old, sources[0]), (cluster, sources[1]), &name, given));
        }
    }
    if nodes.is_empty()
        && let ([old], [new]) = (before.clusters.as_slice(), after.snapshot.clusters.as_slice())
    {
        nodes.push(member_changes((old, sources[0]), (new, sources[1]), EVERY_NODE, given));
    }
    let of_state: Vec<(usize, &ClusterSnapshot)> =
        before.clusters.iter().enumerate().filter(|(_, cluster)| !members(cluster).is_empty()).collect();
    let (state, (leader, transition)) = match of_state.as_slice() {
        [] => (None, (None, Err(NotFollowed::NoMembers))),
        [(index, cluster)] => (Some(*index), transition(cluster, &after.snapshot.clusters[*index], &nodes, given)),
        _ => (None, (None, Err(NotFollowed::SeveralClusters))),
    };
    // Between two captures, the operator has acted already.
    let operator = state.filter(|_| !after.has_state).and_then(|index| before.clusters[index].operator());
    nodes.iter_mut().for_each(|node| node.leave_to(operator));
    let of_files = || nodes.iter().find_map(|node| node.cluster.scope.clone());
    let of_clusters = before.clusters.iter().map(|cluster| cluster.scope.clone()).find(|scope| !scope.is_empty());
    let scope = of_clusters.filter(|_| !after.is_checkout).or_else(of_files);
    ClusterChanges { scope, leader, nodes, transition, state }
}

impl ClusterChanges {
    /// What the change costs and brings, the gravest first.
    pub fn consequences(&self) -> Vec<Consequence> {
        let of_settings = self.nodes.iter().flat_map(|node| &node.consequences);
        consequences(of_settings, self.transition.as_ref().ok())
    }

    /// Puts `/sync` into the state that the leader brings about, unless the second input contains its own state: what is
    /// judged then is the cluster with the change, not the moment of the change.
    pub fn settle(&self, after: &mut Overlaid) {
        let (Some(cluster), Ok(transition), false) = (self.state, &self.transition, after.has_state) else { return };
        if let (Some(sync), true, None) = (&transition.sync, transition.is_any(), &transition.stuck) {
            after.snapshot.replace_sync(cluster, sync.as_ref());
        }
    }
}

/// The changes of the dynamic configurations that resources, charts and roles hold.
fn resource_changes(before: &Snapshot, after: &Snapshot, given: Given) -> Vec<NodeChanges> {
    let changes = |(old, new): ResourcePair<'_>| {
        let sides = old.map_or((new.0, &after.sources), |old| (old, &before.sources));
        let mut node = member_changes(sides, (new.0, &after.sources), EVERY_NODE, given);
        node.cluster = ClusterName::of_resource(new);
        if old.is_none() {
            node.standing = Standing::New;
        }
        node
    };
    resources(before, after).into_iter().map(changes).collect()
}

fn has_unknown_values(node: &LocalConfiguration, sources: &SourceMap) -> bool {
    let mut texts = [node.source].into_iter().chain(node.environment.as_ref().map(|it| it.source()));
    texts.any(|source| sources.get(source).is_filled_in(0, usize::MAX))
}

fn members(cluster: &ClusterSnapshot) -> Vec<String> {
    let keys = cluster.dcs.iter().flat_map(|dcs| dcs.keys.keys());
    let names = keys.filter_map(|key| key.strip_prefix("members/"));
    names.filter(|name| !name.is_empty() && !name.contains('/')).map(str::to_owned).collect()
}

fn node_changes(
    name: String,
    old: Option<&NodeConfiguration<'_>>,
    new: &NodeConfiguration<'_>,
    is_newer: bool,
    starts: [Start; 2],
    sources: [&SourceMap; 2],
) -> NodeChanges {
    let mut node = NodeChanges::new(name, Standing::Whole { is_newer }, new, starts);
    let Some(old) = old else {
        node.standing = Standing::New;
        return node;
    };
    match (old.effective(), new.effective()) {
        (Err(raised), _) => node.standing = Standing::RefusedBefore(raised),
        (_, Err(raised)) => node.standing = Standing::Refused(raised),
        (Ok(effective), Ok(wanted)) => {
            node.compare(&effective, &wanted, new.server(), sources);
            node.dcs_sections =
                [&effective, &wanted].map(|it| DCS_SECTIONS.into_iter().find(|name| it.settings.get(name).is_some()));
            let reloaded = reloaded(old, new, starts).effective().unwrap_or(effective);
            // A stand-in does not show whether a reload reads the new value, but its place does.
            let (mut unknown, mut known): (Vec<_>, Vec<_>) =
                node.changes.drain(..).partition(|change| node.unknown.contains(&change.path));
            leave_to_restart(&mut known, &reloaded);
            for change in unknown.iter_mut().filter(|it| it.is_of_environment() && it.effect < Effect::Bootstrap) {
                change.effect = Effect::RestartPatroni;
            }
            node.changes = [known, unknown].concat();
            sort(&mut node.changes);
        }
    }
    node
}

/// The configuration of a node after a reload of Patroni: it reads its files again, if it was started with any, and lays
/// the environment over them that it read when it was started.
///
/// Source: patroni/config.py, `Config.reload_local_configuration` and `_load_config_file`, 2.0.0 to 4.1.5.
fn reloaded<'a>(old: &NodeConfiguration<'a>, new: &NodeConfiguration<'a>, starts: [Start; 2]) -> NodeConfiguration<'a> {
    let [before, after] = starts;
    let files = if before == after && before != Start::Environment { &new.files } else { &old.files };
    NodeConfiguration { files: files.clone(), environment: old.environment, ..new.clone() }
}

fn member_changes(
    (old, old_sources): (&ClusterSnapshot, &SourceMap),
    (new, new_sources): (&ClusterSnapshot, &SourceMap),
    name: &str,
    given: Given,
) -> NodeChanges {
    let resources = [old, new].map(|cluster| cluster.managed.as_deref());
    let (old, new) = (NodeConfiguration::of_member(old, name, given), NodeConfiguration::of_member(new, name, given));
    let mut node = NodeChanges::new(name.to_owned(), Standing::DynamicAlone, &new, [Start::File; 2]);
    node.postgres = new.postgres.or(old.postgres);
    let server = new.server().or_else(|| old.server());
    let effective =
        |side: &NodeConfiguration<'_>| dynamic_alone(side.dynamic, node.version, Behaviours::of(node.version));
    let (old, new) = (effective(&old), effective(&new));
    node.compare(&old, &new, server, [old_sources, new_sources]);
    node.follow_resources(resources);
    node
}

impl NodeChanges {
    /// A node that has no changes yet.
    fn new(name: String, standing: Standing, new: &NodeConfiguration<'_>, starts: [Start; 2]) -> Self {
        Self {
            is_leader: new.cluster.and_then(ClusterSnapshot::leader).map(|leader| leader == name),
            in_role: None,
            name,
            standing,
            version: new.version,
            is_version_told: new.is_version_told,
            postgres: new.postgres,
            changes: Vec::new(),
            starts,
            consequences: Vec::new(),
            tags: None,
            dcs_sections: [None; 2],
            cluster: ClusterName::default(),
            unknown: BTreeSet::new(),
            masked: BTreeSet::new(),
            is_unevaluated: false,
            is_name_known: true,
            file: String::new(),
            operator: None,
        }
    }

    fn is_alike(&self, other: &Self) -> bool {
        (&self.name, &self.cluster, &self.standing) == (&other.name, &other.cluster, &other.standing)
            && self.changes.len() == other.changes.len()
            && self.changes.iter().zip(&other.changes).all(|(one, other)| one.is_alike(other))
    }

    fn compare(&mut self, old: &Effective, new: &Effective, postgres: Option<Server<'_>>, sources: [&SourceMap; 2]) {
        let configured = |effective| Configured { effective, version: self.version, postgres };
        match (&old.dynamic, &new.dynamic) {
            (DynamicUse::Rejected(_), _) => {}
            (_, DynamicUse::Rejected(raised)) => {
                self.standing = Standing::Rejected(raised.clone());
                return;
            }
            _ => {}
        }
        let mut found = changes(&configured(old), &configured(new));
        self.unknown = compare_origins(&mut found, (configured(old), sources[0]), (configured(new), sources[1]));
        let is_masked = |change: &mut Change| {
            let [old, new] = [&change.before, &change.after].map(|value| without_hashes(value.as_ref()?));
            old.is_some() && old == new
        };
        self.masked = found.extract_if(.., is_masked).map(|change| change.path).collect();
        if found.iter().any(|change| change.path.first().is_some_and(|first| first == "tags")) {
            let empty = || Section::default().value();
            self.tags = Some(new.settings.get("tags").map_or_else(empty, |tags| tags.value()));
        }
        if let Some(is_leader) = self.is_leader.filter(|_| old.has_role_settings || new.has_role_settings) {
            let role = |effective: &Effective| if is_leader { effective.leader_role() } else { ServerRole::Replica };
            let mut in_role = changes_in_roles((&configured(old), role(old)), (&configured(new), role(new)));
            in_role.retain(|change| !self.masked.contains(&change.path));
            spare_other_roles(&mut found, &in_role);
            self.in_role = Some(in_role);
        }
        self.consequences = of_settings(old, new);
        self.changes = found;
    }

    /// The changes that its PostgreSQL gets in its present role, under the general keys.
    pub fn changes_of_server(&self) -> &[Change] {
        self.in_role.as_deref().unwrap_or(&self.changes)
    }

    /// Whether it is a few variables without a file or a scope, as an application has them, or a unit that names an unknown file.
    pub fn is_only_variables(&self) -> bool {
        self.starts == [Start::Environment; 2] && self.cluster.scope.is_none()
    }

    /// Whether anything of it was compared.
    pub fn is_compared(&self) -> bool {
        !matches!(self.standing, Standing::New | Standing::RefusedBefore(_))
    }
}

/// Follows the leader from the present state to what the new configuration makes of it.
fn transition(
    before: &ClusterSnapshot,
    after: &ClusterSnapshot,
    nodes: &[NodeChanges],
    given: Given,
) -> (Option<String>, Result<Transition, NotFollowed>) {
    let now = World::collect(before, given);
    let leader = now.leader().map(str::to_owned);
    let mut changed = now.clone();
    let is_rejected = |node: &NodeChanges| matches!(node.standing, Standing::Rejected(_));
    let leader_rejects = nodes.iter().any(|node| Some(&node.name) == leader.as_ref() && is_rejected(node));
    if !leader_rejects {
        changed.suppose_config_of(after);
    }
    for node in nodes {
        if let Some(tags) = &node.tags {
            changed.suppose_tags(&node.name, tags);
        }
    }
    (leader, Transition::of(&now, &changed).map_err(NotFollowed::Unloadable))
}
