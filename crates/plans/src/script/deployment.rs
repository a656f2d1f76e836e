//! What the steps of a plan need to know about the surroundings of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use patrolint_evidence::client_route::{FrontPooler, ReadServer};
use patrolint_evidence::namespace;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::probes::Endpoint;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_evidence::world::World;
use patrolint_model::command::CommandTarget;
use patrolint_model::pod_owner::Operator;
use patrolint_model::probe::BACKUP_ACCESS;

use crate::maintenance::estimates::replay_seconds;
use crate::script::way_in::WayIn;

/// Where a cluster runs, and what depends on it. The default is a cluster on hosts, of which nothing else is known.
#[derive(Clone, Debug, Default)]
pub struct Deployment {
    /// The namespace of its pods, if it runs in Kubernetes.
    pub kubernetes: Option<String>,
    /// The context of the kubeconfig through which it was read, unless that is the current one.
    pub kubernetes_context: Option<String>,
    /// How it was reached.
    pub way_in: WayIn,
    /// The operator that runs its pods.
    pub(crate) operator: Option<Operator>,
    /// The port of each member's PostgreSQL.
    pub(crate) ports: BTreeMap<String, u16>,
    /// The systemd unit that runs each member, where its host was read.
    pub(crate) units: BTreeMap<String, String>,
    /// The REST API of each member.
    pub(crate) apis: BTreeMap<String, Endpoint>,
    /// The members whose PostgreSQL is down while no primary runs. They may have the newest commits.
    pub(crate) stopped: Vec<String>,
    /// Whether any PostgreSQL server was read.
    pub(crate) has_sql: bool,
    /// The poolers that can hold the clients while there is no primary.
    pub(crate) front_poolers: Vec<FrontPooler>,
    /// The servers of HAProxy for reads.
    pub(crate) read_servers: Vec<ReadServer>,
    /// The configurations of HAProxy.
    pub(crate) proxy_files: BTreeSet<String>,
    /// The programs that run beside each member, such as PgBouncer.
    pub(crate) companions: Vec<String>,
    /// Whether pgBackRest's repository is on a host of its own.
    pub(crate) has_repository_host: bool,
    /// The members that were seen to read the repository.
    pub(crate) repository_users: BTreeSet<String>,
    /// Whether the leader archives WAL; `None`: that is not known.
    pub(crate) archives: Option<bool>,
    /// The logical slots in use on the leader; `None`: they are not known.
    pub(crate) logical_slots: Option<Vec<String>>,
    /// The measured time that members need to replay their backlog, in seconds.
    pub(crate) replay_seconds: BTreeMap<String, f64>,
    /// How long a proxy takes to notice a new leader, in seconds.
    pub(crate) proxy_delay_seconds: Option<f64>,
    /// Whether the commands lack a password that the user gave.
    pub omits_password: bool,
    /// The codes of the blockers that the user has accepted.
    pub(crate) accepted: Vec<String>,
}

impl Deployment {
    /// The systemd unit of a member, quoted for the shell.
    pub(crate) fn unit(&self, member: &str) -> String {
        CommandTarget { unit: self.units.get(member).cloned(), ..CommandTarget::default() }.unit()
    }

    pub(crate) fn of(snapshot: &Snapshot, cluster: &ClusterSnapshot) -> Self {
        let (probes, names) = (&cluster.probes, cluster.member_names());
        let leader = cluster.leader().and_then(|leader| probes.sql.get(leader));
        let is_logical = |slot: &&Value| slot["type"] == "logical" && slot["active"] == true;
        let slots = leader.and_then(|probe| probe.sections.get("slots")?.as_array());
        let nodes = World::collect(cluster, Given::default()).nodes;
        let has_primary = nodes.values().any(|node| node.local.running && node.local.primary);
        let archives = probes.hosts.values().filter_map(|host| host.sections.get("archive")?.as_array()).flatten();
        let companions = [
            ("PgBouncer", probes.tools_of("pooler_access").next().is_some()),
            ("pgBackRest", archives.clone().any(|entry| entry["stanza"].is_string())),
            ("vip-manager", probes.tools_of("vip_manager").next().is_some()),
        ];
        let stopped = nodes.iter().filter(|(_, node)| !has_primary && !node.local.running);
        Self {
            stopped: stopped.map(|(name, _)| name.clone()).collect(),
            kubernetes: namespace::of_pods(snapshot, cluster).map(str::to_owned),
            operator: cluster.operator(),
            units: (probes.hosts.iter())
                .filter_map(|(name, host)| Some((name.clone(), host.field("systemd", "unit").as_str()?.to_owned())))
                .collect(),
            ports: names
                .iter()
                .filter_map(|it| Some(((*it).to_owned(), cluster.postgres_endpoint(it)?.port)))
                .collect(),
            apis: names.iter().filter_map(|it| Some(((*it).to_owned(), cluster.api_endpoint(it)?))).collect(),
            has_sql: !probes.sql.is_empty(),
            front_poolers: cluster.front_poolers(),
            read_servers: cluster.read_servers(),
            proxy_files: probes
                .tools_of("haproxy")
                .filter_map(|facts| Some(facts["file"].as_str()?.to_owned()))
                .collect(),
            companions: companions.into_iter().filter(|(_, runs)| *runs).map(|(name, _)| name.to_owned()).collect(),
            has_repository_host: archives.clone().any(|entry| entry["has_repository_host"] == true),
            repository_users: (probes.tools_of(BACKUP_ACCESS).filter(|access| access["result"] == "ok"))
                .filter_map(|access| Some(access["member"].as_str()?.to_owned()))
                .collect(),
            archives: leader
                .and_then(|probe| Some(probe.field("settings", "archive_mode")["setting"].as_str()? != "off")),
            logical_slots: slots.map(|all| {
                all.iter().filter(is_logical).filter_map(|slot| Some(slot["name"].as_str()?.to_owned())).collect()
            }),
            replay_seconds: names
                .iter()
                .filter_map(|it| Some(((*it).to_owned(), replay_seconds(probes, it)?)))
                .collect(),
            proxy_delay_seconds: probes.proxy_delay_seconds(),
            ..Self::default()
        }
    }
}
