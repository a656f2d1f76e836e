//! The way from a request for a restore or a major upgrade to its plan.

use patrolint_answer::claims::Claims;
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::coverage::Withdrawal;
use patrolint_evidence::namespace;
use patrolint_evidence::premises::Premise;
use patrolint_evidence::procedure_facts::{last_leader, postgres_versions};
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_lint::analysis::{Analysis, AnalysisError};
use patrolint_lint::check;
use patrolint_lint::pages::registry::Rule;
use patrolint_model::claim::Claim;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

use crate::plan;
use crate::plan::goal::Goal;
use crate::plan::obstacle::obstacle;
use crate::plan::step::{FindingHarm, Obstacle};
use crate::plan::{Plan, Progress, Recorded};
use crate::planner::{plan_maintenance, report_on};
use crate::rebuild::Rebuild;
use crate::rebuild::checks::RebuildContext;
use crate::rebuild::facts::RebuildFacts;
use crate::rebuild::request::{RestoreRequest, UpgradeRequest};
use crate::restore::target::RestoreTarget;

type Checked = Result<(Rebuild, Claims), Obstacle>;

/// The oldest major of PostgreSQL that a member runs.
pub(crate) fn running_major(analysis: &Analysis) -> Result<Option<u8>, AnalysisError> {
    Ok(postgres_versions(analysis.snapshot(), analysis.cluster()?, analysis.given)
        .into_values()
        .map(|it| it.major())
        .min())
}

pub(crate) fn plan_restore(
    analysis: &Analysis,
    request: &RestoreRequest,
) -> Result<plan::report::Report, AnalysisError> {
    let (cluster, findings) = (analysis.cluster()?, analysis.check());
    let mut named = Vec::from_iter(request.members.iter().chain(&request.leader));
    let shown = last_leader(cluster).map(str::to_owned);
    named.extend(&shown);
    let context = rebuild_context(analysis, &findings.findings, &named, &request.lost)?;
    let known = || context.facts.layouts.keys().cloned();
    if let Some(name) = request.candidate.iter().find(|name| !known().any(|it| it == **name)) {
        return Err(AnalysisError::unknown("member", name, known()));
    }
    let checked = match shown.as_ref().zip(request.leader.as_ref()) {
        Some((shown, named)) if shown != named => Err(Obstacle::OtherLeader(shown.clone())),
        _ => context.restore(request).ok_or(Obstacle::UnknownLeader),
    };
    let coverage = Coverage::of(analysis.snapshot(), &[]).without(Withdrawal::Restore { lost: &request.lost });
    rebuild_report(analysis, Goal::Restore(request.clone()), checked, coverage)
}

pub(crate) fn plan_upgrade(
    analysis: &Analysis,
    request: &UpgradeRequest,
) -> Result<plan::report::Report, AnalysisError> {
    let (cluster, findings) = (analysis.cluster()?, analysis.check());
    let context = rebuild_context(analysis, &findings.findings, &[], &request.lost)?;
    let checked = match (running_major(analysis)?, cluster.leader()) {
        (None, _) => Err(Obstacle::UnknownPostgres),
        (Some(old), _) if request.version.major() == old => Err(Obstacle::SameMajor(old)),
        (Some(old), _) if request.version.major() < old => Err(Obstacle::NoNewerMajor(old)),
        (Some(old), Some(leader)) if !request.lost.iter().any(|it| it == leader) => {
            let new_findings = new_findings(analysis, request, &findings.findings);
            let (rebuild, mut checks) = context.upgrade(request, leader, old, &new_findings);
            check_stop(analysis, &request.lost, &mut checks)?;
            Ok((rebuild, checks))
        }
        _ => Err(Obstacle::Trouble),
    };
    let coverage = Coverage::of(analysis.snapshot(), &[Premise::NoIncident, Premise::Streams]);
    rebuild_report(analysis, Goal::UpgradeMajor(request.clone()), checked, coverage)
}

/// How many steps of a restore can be done at most, if the timelines show that the restored data do not lead yet.
///
/// The members' states alone do not tell a restored cluster from one that has only switched over, or has kept its leader.
pub(crate) fn most_steps_done(rebuild: &Rebuild, cluster: &ClusterSnapshot) -> Option<usize> {
    let restore = rebuild.restore().filter(|restore| !restore.is_of_earlier_version)?;
    let (before, now) = (restore.present_timeline?, cluster.leader_timeline()?);
    let history = cluster.timeline_history();
    let children = history.iter().skip(1).map(|line| line.timeline).chain([now]);
    let has_new_restore = history.iter().zip(children).any(|(line, child)| line.is_restore && before < child);
    // A restore to the end of the archive looks like any promotion.
    let has_cut_over = has_new_restore || (restore.target == RestoreTarget::Latest && before < now);
    if has_cut_over { None } else { rebuild.point_of_no_return() }
}

/// The rest of a saved plan. Its checks cannot be repeated, because they need the cluster as it was.
pub(crate) fn continue_rebuild(
    analysis: &Analysis,
    recorded: &Recorded,
    rebuild: &Rebuild,
    progress: Progress,
) -> Result<plan::report::Report, AnalysisError> {
    let mut steps = rebuild.steps();
    // A plan that is the rest of another one does not begin with the whole cluster running.
    for (step, (_, after)) in steps.iter_mut().zip(&recorded.steps) {
        step.after.clone_from(after);
    }
    let done = if progress.differences.is_empty() { progress.done.min(steps.len()) } else { steps.len() };
    let before = steps.drain(..done).next_back().map_or_else(|| recorded.before.clone(), |step| step.after);
    let goal = Goal::Continue { actions: steps.iter().map(|step| step.action.clone()).collect(), is_rescue: false };
    let plan = Plan { before, steps, rebuild: Some(rebuild.clone()), ..Plan::without_steps(goal, None) };
    let coverage = Coverage::of(analysis.snapshot(), &[]).without(Withdrawal::Failure);
    Ok(plan::report::Report { progress: Some(progress), ..report_on(analysis, plan, coverage)? })
}

fn rebuild_context<'a>(
    analysis: &'a Analysis,
    findings: &'a [Problem],
    named: &[&String],
    lost: &'a [String],
) -> Result<RebuildContext<'a>, AnalysisError> {
    let counts = |it: &&Problem| Severity::Warning <= it.severity && !analysis.accepted.contains(&it.code);
    Ok(RebuildContext {
        facts: RebuildFacts::of(analysis.snapshot(), analysis.cluster()?, analysis.given, named),
        given: analysis.given,
        findings: findings.iter().filter(counts).collect(),
        accepted: &analysis.accepted,
        lost,
    })
}

/// What the rules find in the configuration only with the new version.
fn new_findings(analysis: &Analysis, request: &UpgradeRequest, present: &[Problem]) -> Vec<Problem> {
    let given = Given { postgres: Some(request.version), ..analysis.given };
    let mut findings = check::judged(analysis.snapshot(), analysis.registry(), given, &analysis.settings).findings;
    findings.retain(|it| {
        let is_known = present.iter().any(|known| known.code == it.code && known.span() == it.span());
        let is_of_server = analysis.registry().find(&it.code).is_some_and(Rule::reads_probes);
        Severity::Warning <= it.severity && !is_known && !is_of_server && !analysis.accepted.contains(&it.code)
    });
    findings
}

/// An upgrade begins as a stop of the whole cluster does, and it needs every member.
fn check_stop(analysis: &Analysis, lost: &[String], checks: &mut Claims) -> Result<(), AnalysisError> {
    let stop = plan_maintenance(analysis, &Goal::StopCluster)?.plan;
    match &stop.obstacle {
        // The checks have the findings on each member already.
        Some(Obstacle::Finding { harm, .. }) if *harm != FindingHarm::Broken => {}
        Some(Obstacle::Kubernetes) | None => {}
        Some(found) => {
            let objection = obstacle(found, &stop.goal);
            let message = [objection.cause].into_iter().chain(objection.details).collect::<Vec<_>>().join(". ");
            checks.block(Claim::Members, message, objection.remedy);
        }
    }
    for name in stop.left_out.iter().filter(|name| !lost.contains(name)) {
        let help = format!("start it, or leave it out with --lost {name}");
        checks.block(Claim::Members, format!("{name} is down"), help);
    }
    Ok(())
}

fn rebuild_report(
    analysis: &Analysis,
    goal: Goal,
    checked: Checked,
    coverage: Coverage,
) -> Result<plan::report::Report, AnalysisError> {
    let cluster = analysis.cluster()?;
    let (rebuild, checks) = match unsuitable(analysis, cluster).map_or(checked, Err) {
        Ok(checked) => checked,
        Err(obstacle) => return report_on(analysis, Plan::without_steps(goal, Some(obstacle)), coverage),
    };
    let plan = match checks.problems(Severity::Error).count() {
        0 => Plan::of_rebuild(goal, rebuild, cluster.operator().is_some()),
        count => Plan::without_steps(goal, Some(Obstacle::Blockers(count))),
    };
    Ok(plan::report::Report { claims: checks, ..report_on(analysis, plan, coverage)? })
}

/// Why neither plan fits this kind of cluster.
fn unsuitable(analysis: &Analysis, cluster: &ClusterSnapshot) -> Option<Obstacle> {
    let has_pods = namespace::of_pods(analysis.snapshot(), cluster).is_some();
    let refusals = [
        (cluster.group.is_some(), Obstacle::Citus),
        (cluster.is_standby_cluster(), Obstacle::FollowsSource),
        (has_pods && cluster.operator().is_none(), Obstacle::Kubernetes),
        (cluster.is_read_through_members, Obstacle::DcsInMembers),
        (cluster.dcs_unreachable.is_some(), Obstacle::FailingDcs),
    ];
    refusals.into_iter().find(|(applies, _)| *applies).map(|(_, obstacle)| obstacle)
}
