//! What to do if a known bug refuses every switchover to a named candidate.

use patrolint_answer::document::Document;
use patrolint_answer::prediction::workarounds::advice;
use patrolint_decision::prediction::ways::workarounds_in;
use patrolint_evidence::world::World;

/// Adds the workarounds as a numbered list, or nothing if the bug does not affect the cluster.
pub(super) fn add(world: &World, out: &mut Document<'_>) {
    let workarounds = workarounds_in(world);
    let steps = workarounds.iter().map(|it| advice(it, &world.target)).map(|advice| advice.into_step());
    out.steps("To switch over despite the bug (choose one)", steps);
    if !workarounds.is_empty() {
        out.gap();
    }
}
