//! Other values of `synchronous_node_count`, and what they would make of the margins.

use patrolint_evidence::world::World;
use patrolint_model::config::global::SupposedSetting;

use crate::quorum::commits::commit_quorum;
use crate::quorum::outlook::Outlook;
use crate::quorum::situation::{Mode, Situation};
use crate::quorum::{Tolerance, steady};

/// At most so many other values are tried.
const MAXIMUM_CHOICES: usize = 4;

/// Another value of `synchronous_node_count`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Choice {
    /// The value.
    pub node_count: i128,
    /// What is survived once the leader has brought it about.
    pub tolerance: Tolerance,
}

/// Tries other values; none in asynchronous mode.
pub(crate) fn choices(world: &World, situation: &Situation<'_>, members: usize) -> Vec<Choice> {
    if situation.mode == Mode::Asynchronous || !situation.is_active || situation.leader.is_none() {
        return Vec::new();
    }
    let present = situation.config.synchronous_node_count;
    let others = (1..members as i128).filter(|node_count| *node_count != present).take(MAXIMUM_CHOICES);
    others
        .filter_map(|node_count| {
            let mut changed = world.clone();
            changed.suppose_settings(&[SupposedSetting::SynchronousNodeCount(node_count)]);
            let situation = Situation::of(&changed).ok()?;
            let outlook = Outlook::of(&situation, &commit_quorum(&situation));
            Some(Choice { node_count, tolerance: steady(&changed, &outlook)? })
        })
        .collect()
}
