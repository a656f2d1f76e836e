//! Gives the page of a known bug the workarounds that every other command offers.

use crate::decision::prediction::KnownBug;
use crate::decision::prediction::ways::workarounds_in;
use crate::model::command::CommandTarget;
use crate::rules::facts::Scene;
use crate::rules::registry::Rule;
use crate::words::workarounds;

/// Whether the rule is about the bug for which the decision model has workarounds.
pub(super) fn exist_for(rule: &Rule) -> bool {
    let fix = KnownBug::of_named_candidates().and_then(|bug| bug.fix.pull_request);
    fix.is_some_and(|pull_request| rule.is_fixed_by(pull_request))
}

/// The value of `workarounds` in a page: numbered lines, or an empty text if the bug has none.
pub(super) fn help(rule: &Rule, scene: &Scene<'_>) -> String {
    let Some(world) = scene.world().filter(|_| exist_for(rule)) else { return String::new() };
    // The options that reach the cluster are added later, to all commands of a finding.
    workarounds::help(&workarounds_in(world), &CommandTarget::of_scope(&world.scope, None))
}
