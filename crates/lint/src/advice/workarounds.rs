//! Gives the page of a known bug the workarounds that every other command offers.

use patrolint_answer::prediction::workarounds;
use patrolint_decision::prediction::KnownBug;
use patrolint_decision::prediction::ways::workarounds_in;
use patrolint_model::advice::Advice;
use patrolint_model::command::CommandTarget;

use crate::advice::commands::marked_command;
use crate::facts::Scene;
use crate::pages::registry::Rule;

/// Whether the rule is about the bug for which the decision model has workarounds.
pub fn exist_for(rule: &Rule) -> bool {
    let fix = KnownBug::of_named_candidates().and_then(|bug| bug.fix.pull_request);
    fix.is_some_and(|pull_request| rule.is_fixed_by(pull_request))
}

/// The value of `workarounds` in a page: numbered lines, or an empty text if the bug has none.
pub(crate) fn help(rule: &Rule, scene: &Scene<'_>) -> String {
    let Some(world) = scene.world().filter(|_| exist_for(rule)) else { return String::new() };
    // The options that reach the cluster are added later, to all commands of a finding.
    let target = CommandTarget::of_scope(&world.scope, None);
    let line = |(number, workaround)| {
        let Advice { text, run, .. } = workarounds::advice(&workaround, &target);
        let command = run.map(|line| format!(" Run: {}", marked_command(&line))).unwrap_or_default();
        format!("{number}. {text}{command}")
    };
    (1_usize..).zip(workarounds_in(world)).map(line).collect::<Vec<_>>().join("\n")
}
