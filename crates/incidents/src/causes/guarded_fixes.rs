//! Checks the fixes of incidents against all problems of their cluster.

use patrolint_answer::coverage::words::lost_guarantee;
use patrolint_lint::advice::guard::{Guard, verb};

use crate::diagnosis::chain::Explanation;

/// Writes the commands of the incidents for the cluster, and puts a condition before a fix that a finding forbids. A failed
/// process is no obstacle, because it is what the fix repairs.
pub(crate) fn check_fixes(guard: &Guard<'_>, explanations: &mut [Explanation]) {
    let is_member = |name: &str| guard.cluster.has_member(name);
    for explanation in explanations {
        let target = guard.cluster.command_target(explanation.chain.first().and_then(|link| link.member.as_deref()));
        explanation.commands.iter_mut().for_each(|command| _ = target.complete(command, &is_member));
        for advice in explanation.fixes.iter_mut().chain(&mut explanation.prevention) {
            let commands = advice.run.as_mut().map(|run| target.complete(run, &is_member)).unwrap_or_default();
            let Some((kind, voided)) = guard.objection_to(&commands, |it| !it.is_transient) else { continue };
            let (verb, code, reason) = (verb(kind), &voided.code, lost_guarantee(voided));
            advice.text =
                format!("Before you {verb}, fix {code}, or {reason}. Run patrolint check to see how. {}", advice.text);
        }
    }
}
