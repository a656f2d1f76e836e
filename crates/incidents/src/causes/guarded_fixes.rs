//! Checks the fixes of incidents against all problems of their cluster.

use patrolint_answer::coverage::words::lost_guarantee;
use patrolint_lint::advice::guard::{Guard, verb};
use patrolint_model::command::CommandLine;
use patrolint_model::problem::VoidedGuarantee;

use crate::diagnosis::chain::Explanation;

/// Writes the commands of the incidents for the cluster, and puts a condition before a fix that a finding forbids. A failed
/// process is no obstacle, because it is what the fix repairs.
pub(crate) fn check_fixes(guard: &Guard<'_>, explanations: &mut [Explanation]) {
    let is_member = |name: &str| guard.cluster.has_member(name);
    for explanation in explanations {
        let target = guard.cluster.command_target(explanation.chain.first().and_then(|link| link.member.as_deref()));
        for command in &mut explanation.commands {
            let mut line = CommandLine::parse(std::mem::take(command));
            line.aim_at(&target);
            *command = line.into();
        }
        for advice in explanation.fixes.iter_mut().chain(&mut explanation.prevention) {
            if let Some(line) = &mut advice.run {
                line.aim_at(&target);
                line.keep_members(is_member);
            }
            let lasts = |it: &VoidedGuarantee| !it.is_transient;
            let objection = guard.objection_to(advice.run.iter().flat_map(CommandLine::commands), lasts);
            let objection = objection.or_else(|| guard.objection_to_instructions(&advice.instructions, lasts));
            let Some((kind, voided)) = objection else { continue };
            let (verb, code, reason) = (verb(kind), &voided.code, lost_guarantee(voided));
            advice.text =
                format!("Before you {verb}, fix {code}, or {reason}. Run patrolint check to see how. {}", advice.text);
        }
    }
}
