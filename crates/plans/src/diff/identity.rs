//! Changes that give a node another identity, which a plain restart does not apply safely.
//!
//! Source: `AbstractDCS.client_path`, `Kubernetes.__init__` and `Ha._run_cycle` in Patroni 4.1.5.

use patrolint_answer::phrase::listed;
use patrolint_decision::change::cluster::{ClusterChanges, NodeChanges};
use patrolint_decision::change::{Change, Effect};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

/// What identifies a node, the most dangerous to change first.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Identity {
    Cluster,
    Data,
    Name,
}

/// One kind of such a change, in sentences.
pub(crate) struct Hazard {
    pub headline: String,
    pub risk: &'static str,
    /// What stands in the place of the reloads and restarts.
    pub advice: String,
}

/// The hazards of a change, the gravest first.
pub(crate) fn hazards(cluster: &ClusterChanges) -> Vec<Hazard> {
    let of_kind = |identity| {
        let (mut settings, mut nodes) = (Vec::new(), Vec::new());
        for node in &cluster.nodes {
            for (_, setting) in changed(node).filter(|it| it.0 == identity) {
                settings.push(setting);
                nodes.push(node.name.clone());
            }
        }
        settings.sort();
        settings.dedup();
        nodes.dedup();
        let is_to_etcd3 = identity == Identity::Cluster
            && settings.len() == 1
            && cluster.nodes.iter().any(|node| node.dcs_sections == [Some("etcd"), Some("etcd3")]);
        (!nodes.is_empty()).then(|| hazard(identity, &listed(&settings), &listed(&nodes), is_to_etcd3))
    };
    [Identity::Cluster, Identity::Data, Identity::Name].into_iter().filter_map(of_kind).collect()
}

fn changed(node: &NodeChanges) -> impl Iterator<Item = (Identity, String)> {
    let dcs = match node.dcs_sections {
        [Some(old), Some(new)] if old != new => Some((Identity::Cluster, format!("the DCS from {old} to {new}"))),
        _ => None,
    };
    let is_kubernetes = node.dcs_sections == [Some("kubernetes"); 2];
    // Another expression can give the same value.
    let known = node.changes.iter().filter(|change| !node.unknown.contains(&change.path));
    known.filter_map(move |it| Some((identity(it, is_kubernetes)?, it.path.join(".")))).chain(dcs)
}

fn identity(change: &Change, is_kubernetes: bool) -> Option<Identity> {
    let path: Vec<&str> = change.path.iter().map(String::as_str).collect();
    let was_set = change.before.is_some();
    let (identity, default) = match path.as_slice() {
        _ if matches!(change.effect, Effect::Nothing(_)) => return None,
        ["name"] if was_set => (Identity::Name, ""),
        ["postgresql", "data_dir"] if was_set => (Identity::Data, ""),
        ["scope"] if was_set => (Identity::Cluster, ""),
        ["citus", "group"] => (Identity::Cluster, ""),
        ["namespace"] if !is_kubernetes => (Identity::Cluster, "service"),
        ["kubernetes", "namespace"] if is_kubernetes => (Identity::Cluster, "default"),
        ["kubernetes", "scope_label"] if is_kubernetes => (Identity::Cluster, "cluster-name"),
        ["kubernetes", "use_endpoints"] if is_kubernetes => (Identity::Cluster, "False"),
        ["kubernetes", "labels", ..] if is_kubernetes => (Identity::Cluster, ""),
        _ => return None,
    };
    let normalized = |value: &Option<Value>| {
        let text = value.as_ref().map_or_else(|| default.into(), python::str);
        if path == ["namespace"] { text.trim_matches('/') } else { text.trim_end_matches('/') }.to_owned()
    };
    (normalized(&change.before) != normalized(&change.after)).then_some(identity)
}

fn hazard(identity: Identity, settings: &str, nodes: &str, is_to_etcd3: bool) -> Hazard {
    let (result, risk, procedure) = match identity {
        Identity::Cluster => (
            format!("would take {nodes} out of the cluster, which can cause split-brain"),
            "After a restart, Patroni looks for its cluster in a different place, and does not see the old leader key or \
             dynamic configuration. The node can become the primary of a second cluster, beside the primary of the \
             other members (split-brain).",
            "plan a migration. If only the DCS changes, get the steps from patrolint plan move-dcs. Otherwise it needs \
             downtime. Save the output of patronictl show-config, and follow patrolint plan stop. Change every member, \
             start the former leader, restore the dynamic configuration, and then start the replicas.",
        ),
        Identity::Data => (
            format!("can leave {nodes} with an empty data directory"),
            "Patroni does not move the data. If the new directory is empty, the node gives up the leader key and is \
             rebuilt as a replica. If the DCS has no record of the cluster, Patroni bootstraps a new one.",
            "change one member at a time, and switch over first if it is the leader. Stop Patroni and PostgreSQL, move \
             the data to the new directory, install the new configuration, and start Patroni.",
        ),
        Identity::Name => (
            format!("would make Patroni treat {nodes} as new to the cluster"),
            "The leader key, /sync and the replication slot still have the old name. A renamed leader loses the \
             leader key, and a renamed replica loses its slot. If another member has the new name, split-brain is possible.",
            "get the steps from patrolint plan rename.",
        ),
    };
    let procedure = if is_to_etcd3 {
        "do it while the cluster is paused. Get the steps from patrolint plan move-dcs etcd3."
    } else {
        procedure
    };
    Hazard {
        headline: format!("Changing {settings} {result}."),
        risk,
        advice: format!("If you do mean to change {settings}, {procedure}"),
    }
}
