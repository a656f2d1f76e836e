//! The way from a goal to a plan, with the claims and the unknowns that it rests on.

mod rebuild;

use std::collections::{BTreeMap, BTreeSet};

use patrolint_answer::claims::{Claims, flaws};
use patrolint_answer::phrase::counted;
use patrolint_decision::prediction::open::{Dependency, Fact};
use patrolint_decision::prediction::seen::Seen;
use patrolint_decision::prediction::{Prediction, Question, Verdict};
use patrolint_decision::quorum::sites::SiteLosses;
use patrolint_decision::simulation::Simulation;
use patrolint_evidence::cluster_identity::{ClusterIdentity, IdentityFact};
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::coverage::Withdrawal;
use patrolint_evidence::premises::Premise;
use patrolint_evidence::procedure_facts::{ProcedureFacts, last_leader};
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::start_state::StartState;
use patrolint_lint::analysis::{Analysis, AnalysisError};
use patrolint_lint::check;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::unknown::UnknownKind;

use crate::maintenance::reliance::Reliance;
use crate::plan;
use crate::plan::action::Verb;
use crate::plan::condition::{Aspect, Condition};
use crate::plan::goal::Goal;
use crate::plan::outcome::Outcome;
use crate::plan::{COURSES, Plan, Progress, Recorded};
use crate::planner::rebuild::{continue_rebuild, most_steps_done, plan_restore, plan_upgrade, running_major};
use crate::rebuild::request::UpgradeRequest;
use crate::release::comparison::add_release_changes;
use crate::script::deployment::Deployment;

/// Plans a maintenance.
pub fn plan_maintenance(analysis: &Analysis, goal: &Goal) -> Result<plan::report::Report, AnalysisError> {
    let newer_major = |text: &str| {
        let (version, running) = (text.parse::<PostgresVersion>().ok()?, running_major(analysis).ok()??);
        (running < version.major()).then(|| UpgradeRequest::to(version))
    };
    match goal {
        Goal::SwitchSite(site) => plan_from(analysis, &Goal::SwitchSite(analysis.site(site)?), None),
        Goal::SwitchoverToSite(site) => plan_from(analysis, &Goal::SwitchoverToSite(analysis.site(site)?), None),
        Goal::Restore(request) => plan_restore(analysis, request),
        Goal::UpgradeMajor(request) => plan_upgrade(analysis, request),
        Goal::UpgradePostgres(text) if let Some(request) = newer_major(text) => plan_upgrade(analysis, &request),
        Goal::UpgradePatroni(target) => add_release_changes(analysis, plan_from(analysis, goal, None)?, *target),
        _ => plan_from(analysis, goal, None),
    }
}

/// The report on a plan, without hazards, claims and predictions.
pub(crate) fn report_on(
    analysis: &Analysis,
    plan: Plan,
    mut coverage: Coverage,
) -> Result<plan::report::Report, AnalysisError> {
    let cluster = analysis.cluster()?;
    // An unknown setting names the release already.
    if !coverage.has(UnknownKind::UnknownRelease) {
        coverage.add_gaps(cluster.unknowns_about(&Premise::KnownMajor, analysis.given));
    }
    Ok(plan::report::Report {
        plan,
        scope: cluster.name().to_owned(),
        group: cluster.group,
        identity: ClusterIdentity::of(cluster),
        progress: None,
        hazards: Vec::new(),
        time_limits: BTreeMap::new(),
        depends_on: Vec::new(),
        assumptions: Vec::new(),
        seen: Seen::of(cluster),
        start: StartState::of(cluster),
        outcome: None,
        sites: SiteLosses::default(),
        release_changes: None,
        deployment: Deployment { accepted: analysis.accepted.clone(), ..Deployment::of(analysis.snapshot(), cluster) },
        claims: Claims::default(),
        coverage,
    })
}

fn plan_from(
    analysis: &Analysis,
    goal: &Goal,
    progress: Option<Progress>,
) -> Result<plan::report::Report, AnalysisError> {
    let cluster = analysis.cluster()?;
    let courses: Vec<Simulation> =
        (0..COURSES).map(|seed| simulation_for(analysis, goal, seed)).collect::<Result<_, _>>()?;
    // An empty DCS knows no member, and is the obstacle itself.
    let mut strangers =
        goal.members().iter().filter(|name| courses[0].index(name).is_none() && !cluster.is_dcs_empty());
    strangers.try_for_each(|name| AnalysisError::need_member(cluster, name))?;
    let findings = analysis.check();
    let flaws = flaws(cluster, &findings.findings);
    let facts = ProcedureFacts::of(analysis.snapshot(), cluster, analysis.given);
    let mut plan = Plan::of(goal, courses, &cluster.voided, flaws, facts, analysis.needs_margins);
    let crash = analysis.predict(&Question::crash())?;
    plan.withdraw_guarantees(&crash, &cluster.voided);
    plan.spare_second_primary(&cluster.member_records(analysis.world(cluster)), &cluster.voided);
    if let Some(dcs) = &cluster.dcs {
        plan.respect_owners(&dcs.owners);
    }
    plan.add_measured_delays(&cluster.probes);
    plan.add_pooler_retries(cluster);
    // What a change of the leader depends on, a plan depends on.
    let question = match cluster.leader().filter(|_| !goal.is_rescue()) {
        Some(_) => Question::switchover(None),
        None => Question::crash(),
    };
    let Prediction { scope, mut depends_on, assumptions, seen, .. } = analysis.predict(&question)?;
    // Stopped members report nothing, and the order of a start does not depend on them.
    depends_on.retain(|_| cluster.dcs_unreachable.is_none() && !goal.begins_stopped() && analysis.has_members());
    // A recovery deals with the hosts that were seen to be down, not with the next one.
    let knows_lost_hosts = goal.is_rescue() && cluster.is_read_at_once;
    depends_on.retain(|it| !(knows_lost_hosts && matches!(it.missing.fact, Fact::Hosts { .. })));
    // No further input would show what an empty DCS has lost.
    if cluster.is_dcs_empty() {
        depends_on.clear();
    } else if cluster.assumes_default_settings() {
        // The steps change the cluster, and settings such as synchronous_mode_strict decide whether they are safe.
        depends_on.insert(0, Dependency::on_configuration(cluster));
    }
    let (hazards, time_limits) =
        plan::hazards::of(&plan, &findings, analysis.registry(), analysis.given, &analysis.settings);
    let mut coverage = Coverage::of(analysis.snapshot(), &[Premise::NoIncident, Premise::Streams]);
    if goal.begins_stopped() {
        coverage.withdraw(Withdrawal::Shutdown(cluster));
    }
    let report = report_on(analysis, plan, coverage)?;
    let mut report =
        plan::report::Report { scope, progress, hazards, time_limits, depends_on, assumptions, seen, ..report };
    // While the cluster is down, the next failure is a side issue.
    if !goal.is_rescue() && !goal.begins_stopped() {
        report.sites = analysis.site_losses(cluster, &crash);
    }
    cover_plan(analysis, cluster, &findings, &mut report);
    Ok(report)
}

/// Adds what the plan relies on without knowing it.
fn cover_plan(
    analysis: &Analysis,
    cluster: &ClusterSnapshot,
    findings: &check::Report<'_>,
    report: &mut plan::report::Report,
) {
    if !cluster.probes.is_empty() {
        findings.add_probe_checks(cluster, &mut report.coverage);
    }
    report.claims = claims(analysis, report, findings).unwrap_or_default();
    report.coverage.add_gaps(report.claims.gaps());
    let problems = findings.findings.iter().filter(|it| !analysis.accepted.contains(&it.code)).collect();
    report.coverage.add_gaps(Reliance { plan: &report.plan, cluster, problems }.unknowns(analysis.world(cluster)));
}

/// Finds at which step of a plan the cluster stands, of which at least `done` are done, and tries the rest from there.
pub fn check_plan(
    analysis: &Analysis,
    recorded: &Recorded,
    done: usize,
) -> Result<plan::report::Report, AnalysisError> {
    let scope = analysis.cluster()?.name();
    if scope != recorded.scope {
        return Err(AnalysisError::unknown("cluster", &recorded.scope, [scope.to_owned()].into_iter()));
    }
    if recorded.steps.len() < done {
        let reason = format!("the plan has only {}", counted(recorded.steps.len(), "step"));
        return Err(AnalysisError::Invalid {
            argument: format!("{done} as the number of steps that are done"),
            reason,
        });
    }
    let may_be_stopped = recorded.steps.iter().any(|(action, _)| action.is_of_whole_cluster());
    let simulation = if may_be_stopped { analysis.stopped_simulation(0, &[]) } else { analysis.simulation(0, &[]) };
    let cluster = analysis.cluster()?;
    let fewest = done.max(recorded.done_by_reboots(|member| cluster.booted_at(member)));
    let most = recorded.rebuild.as_ref().and_then(|rebuild| most_steps_done(rebuild, cluster));
    // Patroni writes the history a moment after the promotion, so what the user says counts more.
    let most = most.filter(|most| fewest <= *most).unwrap_or(recorded.steps.len());
    let progress = recorded.progress(&simulation?, fewest..=most);
    need_identity(analysis, &recorded.lasting_identity(&progress))?;
    let is_finished = 0 < progress.total && progress.done == progress.total && progress.differences.is_empty();
    let mut report = match &recorded.rebuild {
        Some(rebuild) => continue_rebuild(analysis, recorded, rebuild, progress)?,
        // That nothing runs is the aim of the plan, and not a failure.
        None if is_finished && recorded.leaves_cluster_stopped() => {
            let plan = Plan::without_steps(recorded.rest(&progress), None);
            let coverage = Coverage::of(analysis.snapshot(), &[]).without(Withdrawal::Shutdown(cluster));
            plan::report::Report { progress: Some(progress), ..report_on(analysis, plan, coverage)? }
        }
        None => plan_from(analysis, &recorded.rest(&progress), Some(progress))?,
    };
    // A stopped cluster shows less than the saved plan knows.
    for (member, address) in &recorded.identity.members {
        report.identity.members.entry(member.clone()).or_insert_with(|| address.clone());
    }
    report.outcome = is_finished.then(|| Outcome::of(recorded, cluster));
    Ok(report)
}

/// Refuses a cluster that contradicts one of these facts.
pub fn need_identity(analysis: &Analysis, facts: &[IdentityFact]) -> Result<(), AnalysisError> {
    if facts.is_empty() {
        return Ok(());
    }
    let cluster = analysis.cluster()?;
    match ClusterIdentity::of(cluster).mismatch(facts) {
        Some(mismatch) => {
            Err(AnalysisError::OtherCluster { scope: cluster.name().to_owned(), difference: mismatch.to_string() })
        }
        None => Ok(()),
    }
}

/// `None` if the plan has no switchover, and none was asked for.
fn claims(analysis: &Analysis, report: &plan::report::Report, findings: &check::Report<'_>) -> Option<Claims> {
    let (candidates, request) = match &report.plan {
        Plan { goal, .. } if goal.is_rescue() => return None,
        // In the middle of the work, the next leader can be the member that is being rebooted.
        Plan { steps, .. } if report.progress.is_some() && steps.first()?.action.verb != Verb::Switchover => {
            return None;
        }
        Plan { obstacle: None, steps, .. } => {
            let states = steps.iter().filter(|step| step.action.verb == Verb::Switchover).flat_map(|step| &step.after);
            let leaders = states.filter(|it| it.aspect == Aspect::Leader).flat_map(|it| it.values.split(','));
            (Vec::from_iter(BTreeSet::from_iter(leaders.map(str::to_owned))), report.verdict())
        }
        Plan { goal, .. } if goal.is_switchover() && goal.members().len() <= 1 => {
            let prediction = analysis.predict(&Question::switchover(goal.members().first().cloned())).ok()?;
            let is_open = goal.members().is_empty() && prediction.verdict == Verdict::Accepted;
            (if is_open { prediction.evaluation.winners } else { goal.members().to_vec() }, prediction.verdict)
        }
        _ => return None,
    };
    Some(Claims::of(analysis.cluster().ok()?, &findings.findings, &candidates, request))
}

/// The conditions that do not hold, each with the value instead.
pub fn unmet(analysis: &Analysis, conditions: &[Condition]) -> Result<Vec<(Condition, String)>, AnalysisError> {
    let cluster = analysis.cluster()?;
    if cluster.dcs.is_none() {
        return Err(AnalysisError::no_keys(cluster));
    }
    // A stopped cluster has no member keys, and a start waits for the first of them.
    let simulation = analysis.stopped_simulation(0, &[])?;
    let refuses_writes = cluster.refuses_writes();
    let unmet = |condition: &Condition| match condition.aspect {
        Aspect::Writes if refuses_writes => {
            (!condition.values.split(',').any(|value| value == "no")).then(|| "no".to_owned())
        }
        _ => condition.unmet(&simulation),
    };
    Ok(conditions.iter().filter_map(|it| Some((it.clone(), unmet(it)?))).collect())
}

/// The cluster, ready to be simulated for this goal.
fn simulation_for(analysis: &Analysis, goal: &Goal, seed: u64) -> Result<Simulation, AnalysisError> {
    // After the last step of a stop, nothing is left of the plan.
    if goal.begins_stopped() || matches!(goal, Goal::Continue { actions, .. } if actions.is_empty()) {
        let last_leader = last_leader(analysis.cluster()?);
        analysis.stopped_simulation(seed, &Vec::from_iter(goal.returning().into_iter().chain(last_leader)))
    } else if analysis.cluster()?.is_dcs_empty() {
        analysis.simulation_by(Simulation::of_stopped, seed, &goal.returning())
    } else {
        analysis.simulation(seed, &goal.returning())
    }
}
