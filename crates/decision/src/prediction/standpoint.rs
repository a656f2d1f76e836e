//! What one node has in view when it decides.

use patrolint_evidence::world::{Reading, World};
use patrolint_model::cluster::{Cluster, LocalState, Raised};
use patrolint_model::version::PatroniVersion;

use crate::api::{ApiDecision, Kind, Request, do_post_failover};
use crate::ha_loop::{process_healthy_cluster, process_unhealthy_cluster};
use crate::leader::LeaderDecision;
use crate::prediction::question::MAXIMUM_TRIED;
use crate::race::RaceDecision;
use crate::shutdown::{ShutdownDecision, demote};
use crate::step::{Level, Step, restore_shown_lag};
use crate::view::View;

/// The facts from which a node decides.
///
/// A prediction judges many worlds and shows the steps of few. So a report keeps these facts, which are shared, instead of
/// the steps: decisions are pure, and making one again shows how it came about.
#[derive(Clone, Debug)]
pub struct Standpoint {
    /// The node.
    pub node: String,
    /// Its release.
    pub version: PatroniVersion,
    reading: Reading,
    /// What it read while the cluster had a leader.
    before: Reading,
    local: LocalState,
    now: f64,
    lag_rounding_bytes: i128,
}

/// A line in a node's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// The node.
    pub node: String,
    /// The level.
    pub level: Level,
    /// The text behind the level.
    pub text: String,
}

impl Standpoint {
    /// That of a node of `world`, at `now`; `before` is the world while the cluster had a leader.
    ///
    /// # Errors
    ///
    /// The data in the DCS is such that the node cannot load it.
    pub(super) fn of(world: &World, before: &World, name: &str, now: f64) -> Result<Self, Raised> {
        let node = &world.nodes[name];
        let (reading, before) = (world.read_by(node), before.read_by(node));
        reading.cluster().and(before.cluster()).map_err(Clone::clone)?;
        Ok(Self {
            node: name.to_owned(),
            version: node.version(),
            reading: reading.clone(),
            before: before.clone(),
            local: node.local.clone(),
            now,
            lag_rounding_bytes: world.lag_rounding_bytes,
        })
    }

    /// The same facts as the functions of Patroni take them.
    pub fn view(&self) -> View<'_> {
        let view = View::of(&self.reading, loaded(&self.reading), &self.node, &self.local, self.now);
        View { old_cluster: loaded(&self.before), ..view }
    }

    /// What its REST API answers to a request.
    pub fn answer(&self, kind: Kind, request: &Request) -> ApiDecision<'_> {
        do_post_failover(&self.view(), kind, request)
    }

    /// What it does as the leader with the request in `/failover`.
    pub fn lead(&self) -> LeaderDecision<'_> {
        let mut decision = process_healthy_cluster(&self.view());
        restore_shown_lag(&mut decision.steps, self.lag_rounding_bytes);
        decision
    }

    /// When it gives the lock away while it shuts down, after a checkpoint at this position in bytes.
    pub(crate) fn shut_down(&self, checkpoint_lsn: i128) -> ShutdownDecision<'_> {
        demote(&self.view(), checkpoint_lsn)
    }

    /// Whether it tries to take the lock, which is free. The steps do not contain every single vote if there are many members.
    pub fn race(&self) -> RaceDecision<'_> {
        let mut decision = process_unhealthy_cluster(&self.view());
        restore_shown_lag(&mut decision.steps, self.lag_rounding_bytes);
        if MAXIMUM_TRIED < self.view().cluster.members.len() {
            decision.steps.retain(|step| !matches!(step, Step::Vote { .. } | Step::NoVote { .. }));
        }
        decision
    }

    /// What it writes to its log as the leader with the request in `/failover`.
    pub(super) fn log_of_leading(&self) -> Vec<LogLine> {
        let decision = self.lead();
        let mut lines = self.log(&decision.steps);
        lines.extend(decision.log(self.view().action()).map(|line| self.line(line)));
        lines
    }

    /// What it writes to its log at these steps.
    pub(super) fn log(&self, steps: &[Step<'_>]) -> Vec<LogLine> {
        steps.iter().filter_map(Step::log).map(|line| self.line(line)).collect()
    }

    fn line(&self, (level, text): (Level, String)) -> LogLine {
        LogLine { node: self.node.clone(), level, text }
    }
}

fn loaded(reading: &Reading) -> &Cluster {
    reading.cluster().expect("there is no standpoint of a node that cannot load the cluster")
}
