//! The failures whose end a plan or a prediction relies on, although nothing repairs them.
//!
//! In the simulation every start and every copy succeeds, so it cannot tell whether a member that has failed comes back.

use crate::decision::plan::Plan;
use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::condition::Aspect;
use crate::decision::plan::goal::Goal;
use crate::decision::plan::step::Step;
use crate::decision::prediction::Question;
use crate::decision::prediction::event::Event;
use crate::evidence::ClusterSnapshot;
use crate::evidence::logged_faults::LoggedFailure;
use crate::model::command::{AdvisedCommand, commands_in};
use crate::model::gap::{CoverageGap, GapKind, STATE};
use crate::report::format::Report;
use crate::rules::finding::Finding;
use crate::rules::problem::Problem;

/// Each of these gaps takes the GO away. `problems` are those that the user has not accepted.
pub(super) fn gaps(cluster: &ClusterSnapshot, plan: &Plan, problems: &[(&Problem, &Finding)]) -> Vec<CoverageGap> {
    // An incident that the state does not show is a gap in every answer.
    if plan.obstacle.is_some() || !cluster.ongoing_incidents.is_empty() {
        return Vec::new();
    }
    let (repaired, open): (Vec<_>, Vec<_>) = cluster.logged_failures.iter().partition(|it| repairs(cluster, plan, it));
    if let Some(failure) = open.into_iter().find(|failure| relies_on_end(plan, failure)) {
        return vec![gap(cluster, failure)];
    }
    let is_repaired = |member: &str| repaired.iter().any(|failure| failure.members.iter().any(|it| it == member));
    let unexplained = |member| {
        needless_copy(plan, member, problems)
            .or_else(|| repeated_start(cluster, plan, member, problems))
            .filter(|_| !is_repaired(member))
            .or_else(|| unaided_start(cluster, plan, member))
            .or_else(|| ignored_failure(plan, member, problems))
    };
    cluster.member_names().into_iter().filter_map(unexplained).collect()
}

/// What keeps one member down can be in the configuration that all share, and then a restarted one stays down, too.
pub(super) fn restart_gap(cluster: &ClusterSnapshot, question: &Question) -> Option<CoverageGap> {
    let is_restart = matches!(question, Question::Event { event: Event::Restart | Event::PostgresCrash, .. });
    let failure = cluster.logged_failures.first().filter(|_| is_restart && cluster.ongoing_incidents.is_empty())?;
    Some(gap(cluster, failure))
}

/// A gap for each member that the answer counts on as the next leader, although its last promotion was cancelled.
pub(super) fn promotion_gaps(cluster: &ClusterSnapshot, report: &Report<'_>) -> Vec<CoverageGap> {
    let counts_on = |member: &String| match report {
        Report::Prediction(report) => report.prediction.evaluation.winners.contains(member),
        Report::Releases(report) => report.groups.iter().any(|group| group.evaluation.winners.contains(member)),
        Report::Quorum(_) => cluster.has_member(member),
        _ => false,
    };
    let gap = |member| {
        let reason = format!(
            "the pre_promote script of {member} cancelled its last promotion; once you have repaired it, leave these logs out"
        );
        CoverageGap::new("the logs", GapKind::Unexplained, reason)
    };
    let replicas = cluster.failed_promotions.iter().filter(|member| cluster.leader() != Some(member));
    replicas.filter(|member| counts_on(member)).map(gap).collect()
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
fn repairs(cluster: &ClusterSnapshot, plan: &Plan, failure: &LoggedFailure) -> bool {
    let fix = failure.repair.as_deref().unwrap_or_default();
    let commands = commands_in(fix, cluster.name(), &|name| cluster.has_member(name));
    plan.steps.iter().any(|Step { action, .. }| match action.verb {
        Verb::Resume | Verb::Failover if failure.is_failover => !failure.members.contains(&action.subject),
        _ => commands.iter().any(|command| carries_out(action, command, failure)),
    })
}

/// A command that names no member is meant for the members that have failed.
fn carries_out(action: &Action, command: &AdvisedCommand<'_>, failure: &LoggedFailure) -> bool {
    let is_same_member = if command.members.is_empty() {
        action.subject.is_empty() || failure.members.is_empty() || failure.members.contains(&action.subject)
    } else {
        command.members.iter().any(|it| it == action.candidate().unwrap_or(&action.subject))
    };
    Verb::named(command.verb) == Some(action.verb) && is_same_member
}

/// The finding that shows that a member does not run or does not replicate now.
fn failure_of<'p>(member: &str, problems: &[(&Problem, &'p Finding)]) -> Option<&'p Finding> {
    let is_failure = |problem: &Problem| problem.is_transient && problem.member.as_deref() == Some(member);
    problems.iter().find(|(problem, _)| is_failure(problem)).map(|(_, finding)| *finding)
}

/// The gap if a plan deletes the data of a member that has failed for an unknown reason, such as a port in use.
fn needless_copy(plan: &Plan, member: &str, problems: &[(&Problem, &Finding)]) -> Option<CoverageGap> {
    plan.goal.reinitialised().filter(|it| *it == member)?;
    Some(unknown_cause(member, "a new copy", failure_of(member, problems)?))
}

/// The gap if a plan starts a member that Patroni has failed to start.
fn repeated_start(
    cluster: &ClusterSnapshot,
    plan: &Plan,
    member: &str,
    problems: &[(&Problem, &Finding)],
) -> Option<CoverageGap> {
    let state = cluster.member_key(member)?.get("state")?.as_str()?;
    let starts = plan.steps.iter().any(|step| step.action.subject == member && step.action.starts_postgres());
    let finding = failure_of(member, problems).filter(|_| starts && state.contains("failed"))?;
    Some(unknown_cause(member, "another start", finding))
}

/// The gap if a recovery has nothing to do, although a member does not replicate. In the simulation it reconnects at once.
fn ignored_failure(plan: &Plan, member: &str, problems: &[(&Problem, &Finding)]) -> Option<CoverageGap> {
    let Goal::Recover(lost) = &plan.goal else { return None };
    let is_ignored = plan.steps.is_empty() && !lost.iter().any(|it| it == member);
    Some(unknown_cause(member, "waiting", failure_of(member, problems).filter(|_| is_ignored)?))
}

fn unknown_cause(member: &str, remedy: &str, finding: &Finding) -> CoverageGap {
    let reason = format!(
        "it does not show why {member} has failed, so {remedy} may not help; add its logs, or --accept {} if you know the cause",
        finding.code
    );
    CoverageGap::new(STATE, GapKind::Unexplained, reason)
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
