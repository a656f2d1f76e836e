//! Between the gates `leader` and `race`: when the leader gives the lock away.

use patrolint_evidence::world::World;

use crate::prediction::demotion::{after_demotion, may_catch_up};
use crate::prediction::standpoint::{LogLine, Standpoint};
use crate::shutdown::{ShutdownDecision, ShutdownOutcome};
use crate::step::Step;

/// How the leader that steps down shuts PostgreSQL down.
#[derive(Clone, Debug)]
pub struct ShutdownReport {
    /// When it gives the lock away.
    pub lock_is_free: LockIsFree,
    /// The leader.
    pub leader: Standpoint,
    checkpoint_lsn: i128,
}

/// When the leader that steps down gives the lock away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockIsFree {
    /// While PostgreSQL is still shutting down.
    Early,
    /// Once PostgreSQL has stopped.
    Late,
    /// Either: the input does not show which standbys receive the shutdown checkpoint.
    Undetermined,
}

impl ShutdownReport {
    /// What the leader decides about the lock meanwhile.
    pub fn decision(&self) -> ShutdownDecision<'_> {
        self.leader.shut_down(self.checkpoint_lsn)
    }

    /// What it writes to its log meanwhile.
    pub fn log_lines(&self) -> Vec<LogLine> {
        self.leader.log(&self.decision().steps)
    }
}

/// Judges the shutdown that follows when the leader steps down for the request in `/failover`; `None` without a leader.
///
/// The shutdown checkpoint is taken to stand where every streaming standby arrives.
pub(super) fn report(world: &World, now: f64) -> Option<ShutdownReport> {
    let name = world.leader().filter(|name| world.nodes.contains_key(*name))?;
    let (after, checkpoint_lsn) = after_demotion(world);
    let leader = Standpoint::of(&after, &after, name, now).ok()?;
    let may_yet_catch_up = |step: &Step<'_>| match step {
        Step::CheckpointMissing { member, .. } => world.nodes.get(*member).is_some_and(may_catch_up),
        _ => false,
    };
    let decision = leader.shut_down(checkpoint_lsn);
    let lock_is_free = match decision.outcome {
        ShutdownOutcome::GivesLockAway => LockIsFree::Early,
        ShutdownOutcome::HoldsLock if decision.steps.iter().any(may_yet_catch_up) => LockIsFree::Undetermined,
        ShutdownOutcome::HoldsLock | ShutdownOutcome::DoesNotAsk | ShutdownOutcome::Raises(_) => LockIsFree::Late,
    };
    drop(decision);
    Some(ShutdownReport { lock_is_free, leader, checkpoint_lsn })
}
