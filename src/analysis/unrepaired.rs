//! The failures that a plan does not repair, although it relies on their end.
//!
//! In the simulation every start and every copy succeeds, so it cannot tell whether a member that has failed comes back.

use crate::decision::plan::Plan;
use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::condition::Aspect;
use crate::decision::plan::goal::Goal;
use crate::decision::prediction::Question;
use crate::decision::prediction::event::Event;
use crate::evidence::ClusterSnapshot;
use crate::evidence::logged_faults::LoggedFailure;
use crate::model::gap::{CoverageGap, GapKind, STATE};

/// Each of these gaps takes the GO away.
pub(super) fn gaps(cluster: &ClusterSnapshot, plan: &Plan) -> Vec<CoverageGap> {
    // An incident that the state does not show is a gap in every answer.
    if plan.obstacle.is_some() || !cluster.ongoing_incidents.is_empty() {
        return Vec::new();
    }
    let logged = cluster.logged_failures.iter().find(|failure| relies_on_end(plan, failure) && !repairs(plan, failure));
    match logged {
        Some(failure) => vec![gap(cluster, failure)],
        None => cluster.member_names().into_iter().filter_map(|member| unaided_start(cluster, plan, member)).collect(),
    }
}

/// What keeps one member down can be in the configuration that all share, and then a restarted one stays down, too.
pub(super) fn restart_gap(cluster: &ClusterSnapshot, question: &Question) -> Option<CoverageGap> {
    let is_restart = matches!(question, Question::Event { event: Event::Restart | Event::PostgresCrash, .. });
    let failure = cluster.logged_failures.first().filter(|_| is_restart && cluster.ongoing_incidents.is_empty())?;
    Some(gap(cluster, failure))
}

fn gap(cluster: &ClusterSnapshot, failure: &LoggedFailure) -> CoverageGap {
    let reason = format!("{}. For the fix, run patrolint diagnose on the same input.", failure.message);
    CoverageGap::new(format!("the logs of {}", cluster.name()), GapKind::OngoingIncident, reason)
}

fn relies_on_end(plan: &Plan, failure: &LoggedFailure) -> bool {
    let is_concerned = |action: &Action| {
        let starts = action.starts_postgres() || action.verb == Verb::Reinit;
        action.verb == Verb::Add || starts && (failure.members.is_empty() || failure.members.contains(&action.subject))
    };
    let is_lost = |lost: &[String]| !failure.members.is_empty() && failure.members.iter().all(|it| lost.contains(it));
    match &plan.goal {
        Goal::Recover(lost) => !is_lost(lost),
        _ => plan.steps.is_empty() || plan.steps.iter().any(|step| is_concerned(&step.action)),
    }
}

/// Whether a step does what the first fix of the diagnosis does, such as `patronictl reinit`, or decides a failed leader race.
fn repairs(plan: &Plan, failure: &LoggedFailure) -> bool {
    let words = || failure.repair.iter().flat_map(|command| command.split_whitespace());
    plan.steps.iter().any(|step| match step.action.verb {
        Verb::Resume | Verb::Failover if failure.is_failover => !failure.members.contains(&step.action.subject),
        verb => words().any(|word| word.starts_with("patroni")) && words().any(|word| word == verb.name()),
    })
}

/// The gap if a recovery expects a member that is down to start without help. A stopped Patroni leaves the same key behind.
fn unaided_start(cluster: &ClusterSnapshot, plan: &Plan, member: &str) -> Option<CoverageGap> {
    let state = cluster.member_key(member)?.get("state")?.as_str()?;
    let is_down = matches!(state, "stopped" | "crashed") || state.contains("failed");
    let mut expected = plan.steps.iter().flat_map(|step| &step.after);
    let is_expected = expected.any(|it| it.member == member && it.aspect == Aspect::State && it.values == "up");
    let is_aided = plan.steps.iter().any(|step| step.action.subject == member || step.action.verb == Verb::Resume);
    (matches!(plan.goal, Goal::Recover(_)) && is_down && is_expected && !is_aided).then(|| {
        let reason =
            format!("{member} is down, and may not start by itself; check that its Patroni runs, and add its logs");
        CoverageGap::new(STATE, GapKind::Unexplained, reason)
    })
}
