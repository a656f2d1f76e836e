//! What an operator does to bring a change into force.

use crate::change::cluster::ClusterChanges;
use crate::change::{Change, Effect, Place};

/// Something to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Write the dynamic configuration, which every node reads in its next HA loop.
    EditDynamic,
    /// Install the new configuration on these nodes and reload Patroni there.
    Reload(Vec<String>),
    /// Restart Patroni.
    RestartPatroni {
        /// On these nodes.
        nodes: Vec<String>,
        /// Nodes that get new configuration files before.
        of_files: Vec<String>,
        /// Nodes that get a new environment before.
        of_environment: Vec<String>,
    },
    /// Restart PostgreSQL. The planner finds the order.
    RestartPostgresql,
}

/// The steps in their order.
pub fn steps(cluster: &ClusterChanges) -> Vec<Step> {
    let with = |is_meant: &dyn Fn(&Change) -> bool| -> Vec<String> {
        let meant = cluster.nodes.iter().filter(|node| node.changes.iter().any(is_meant));
        meant.map(|node| node.name.clone()).collect()
    };
    let is_live = |change: &Change| change.place == Place::Dynamic && !matches!(change.effect, Effect::Nothing(_));
    let mut steps: Vec<Step> = Vec::new();
    if !with(&is_live).is_empty() {
        steps.push(Step::EditDynamic);
    }
    let reloading = with(&Change::needs_reload);
    if !reloading.is_empty() {
        steps.push(Step::Reload(reloading.clone()));
    }
    let restarting = with(&|change| change.effect == Effect::RestartPatroni);
    if !restarting.is_empty() {
        let is_news = |change: &Change| change.effect == Effect::RestartPatroni && change.place == Place::Local;
        // What a reload reads has been installed for it.
        let of_files = with(&|change| is_news(change) && !change.is_of_environment());
        let of_files = of_files.into_iter().filter(|node| !reloading.contains(node)).collect();
        let of_environment = with(&|change| is_news(change) && change.is_of_environment());
        steps.push(Step::RestartPatroni { nodes: restarting.clone(), of_files, of_environment });
    }
    // Where Patroni is restarted, PostgreSQL is as well.
    let pending = with(&|change| matches!(change.effect, Effect::RestartPostgresql(_)));
    if pending.iter().any(|node| !restarting.contains(node)) {
        steps.push(Step::RestartPostgresql);
    }
    steps
}
