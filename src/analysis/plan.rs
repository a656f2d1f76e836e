//! The way from a goal to a plan, with the claims and the unknowns that it rests on.

use std::collections::{BTreeMap, BTreeSet};

use crate::analysis::{Analysis, AnalysisError};
use crate::assessment::claims::{Claims, flaws};
use crate::assessment::reliance::Reliance;
use crate::decision::plan::action::Verb;
use crate::decision::plan::condition::Aspect;
use crate::decision::plan::goal::Goal;
use crate::decision::plan::rebuild::request::UpgradeRequest;
use crate::decision::plan::{COURSES, Plan, Progress, Recorded};
use crate::decision::prediction::open::{Dependency, Fact};
use crate::decision::prediction::seen::Seen;
use crate::decision::prediction::{Prediction, Question, Verdict};
use crate::decision::quorum::sites::SiteLosses;
use crate::decision::simulation::Simulation;
use crate::evidence::ClusterSnapshot;
use crate::evidence::cluster_identity::{ClusterIdentity, IdentityFact};
use crate::evidence::coverage::Coverage;
use crate::evidence::premises::Premise;
use crate::evidence::procedure_facts::ProcedureFacts;
use crate::evidence::start_state::StartState;
use crate::model::postgresql::version::PostgresVersion;
use crate::model::unknown::UnknownKind;
use crate::report::check;
use crate::report::plan;
use crate::report::plan::deployment::Deployment;
use crate::report::plan::outcome::Outcome;
use crate::rules::rebuild::RebuildChecks;
use crate::words::phrase::counted;

impl Analysis {
    /// Plans a maintenance.
    pub fn plan(&self, goal: &Goal) -> Result<plan::Report, AnalysisError> {
        let newer_major = |text: &str| {
            let (version, running) = (text.parse::<PostgresVersion>().ok()?, self.running_major().ok()??);
            (running < version.major()).then(|| UpgradeRequest::to(version))
        };
        match goal {
            Goal::SwitchSite(site) => self.plan_from(&Goal::SwitchSite(self.site(site)?), None),
            Goal::SwitchoverToSite(site) => self.plan_from(&Goal::SwitchoverToSite(self.site(site)?), None),
            Goal::Restore(request) => self.plan_restore(request),
            Goal::UpgradeMajor(request) => self.plan_upgrade(request),
            Goal::UpgradePostgres(text) if let Some(request) = newer_major(text) => self.plan_upgrade(&request),
            Goal::UpgradePatroni(target) => self.add_release_changes(self.plan_from(goal, None)?, *target),
            _ => self.plan_from(goal, None),
        }
    }

    /// The report on a plan, without hazards, claims and predictions.
    pub(super) fn report_on(&self, plan: Plan, mut coverage: Coverage) -> Result<plan::Report, AnalysisError> {
        let cluster = self.cluster()?;
        // An unknown setting names the release already.
        if !coverage.has(UnknownKind::UnknownRelease) {
            coverage.add_gaps(cluster.unknowns_about(&Premise::KnownMajor, self.given));
        }
        Ok(plan::Report {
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
            deployment: Deployment { accepted: self.accepted.clone(), ..Deployment::of(&self.snapshot, cluster) },
            claims: Claims::default(),
            checks: RebuildChecks::default(),
            coverage,
        })
    }

    fn plan_from(&self, goal: &Goal, progress: Option<Progress>) -> Result<plan::Report, AnalysisError> {
        let cluster = self.cluster()?;
        let courses: Vec<Simulation> =
            (0..COURSES).map(|seed| self.simulation_for(goal, seed)).collect::<Result<_, _>>()?;
        // An empty DCS knows no member, and is the obstacle itself.
        let mut strangers =
            goal.members().iter().filter(|name| courses[0].index(name).is_none() && !cluster.is_dcs_empty());
        strangers.try_for_each(|name| AnalysisError::need_member(cluster, name))?;
        let findings = self.check();
        let flaws = flaws(cluster, &findings.findings);
        let facts = ProcedureFacts::of(&self.snapshot, cluster, self.given);
        let mut plan = Plan::of(goal, courses, &cluster.voided, flaws, facts, self.needs_margins);
        let crash = self.predict(&Question::crash())?;
        plan.withdraw_guarantees(&crash, &cluster.voided);
        plan.spare_second_primary(&cluster.member_records(self.world(cluster)), &cluster.voided);
        if let Some(dcs) = &cluster.dcs {
            plan.respect_owners(&dcs.owners);
        }
        plan.add_measured_delays(&cluster.probes);
        // What a change of the leader depends on, a plan depends on.
        let question = match cluster.leader().filter(|_| !goal.is_rescue()) {
            Some(_) => Question::switchover(None),
            None => Question::crash(),
        };
        let Prediction { scope, mut depends_on, assumptions, seen, .. } = self.predict(&question)?;
        // Stopped members report nothing, and the order of a start does not depend on them.
        depends_on.retain(|_| cluster.dcs_unreachable.is_none() && !goal.begins_stopped() && self.has_members());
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
        let (hazards, time_limits) = plan::hazards::of(&plan, &findings, self.registry(), self.given, &self.settings);
        let mut coverage = Coverage::of(&self.snapshot, &[Premise::NoIncident, Premise::Streams]);
        if goal.begins_stopped() {
            coverage = coverage.beside_shutdown(cluster);
        }
        let report = self.report_on(plan, coverage)?;
        let mut report =
            plan::Report { scope, progress, hazards, time_limits, depends_on, assumptions, seen, ..report };
        // While the cluster is down, the next failure is a side issue.
        if !goal.is_rescue() && !goal.begins_stopped() {
            report.sites = self.site_losses(cluster, &crash);
        }
        self.cover_plan(cluster, &findings, &mut report);
        Ok(report)
    }

    /// Adds what the plan relies on without knowing it.
    fn cover_plan(&self, cluster: &ClusterSnapshot, findings: &check::Report<'_>, report: &mut plan::Report) {
        if !cluster.probes.is_empty() {
            findings.add_probe_checks(cluster, &mut report.coverage);
        }
        report.claims = self.claims(report, findings).unwrap_or_default();
        report.coverage.add_gaps(report.claims.gaps());
        let problems = findings.findings.iter().filter(|it| !self.accepted.contains(&it.code)).collect();
        report.coverage.add_gaps(Reliance { plan: &report.plan, cluster, problems }.unknowns(self.world(cluster)));
    }

    /// Finds at which step of a plan the cluster stands, of which at least `done` are done, and tries the rest from there.
    pub fn check_plan(&self, recorded: &Recorded, done: usize) -> Result<plan::Report, AnalysisError> {
        let scope = self.cluster()?.name();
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
        let simulation = if may_be_stopped { self.stopped_simulation(0, &[]) } else { self.simulation(0, &[]) };
        let cluster = self.cluster()?;
        let progress =
            recorded.progress(&simulation?, done.max(recorded.done_by_reboots(|member| cluster.booted_at(member))));
        self.need_identity(&recorded.lasting_identity(&progress))?;
        let is_finished = 0 < progress.total && progress.done == progress.total && progress.differences.is_empty();
        let mut report = match &recorded.rebuild {
            Some(rebuild) => self.continue_rebuild(rebuild, progress)?,
            // That nothing runs is the aim of the plan, and not a failure.
            None if is_finished && recorded.leaves_cluster_stopped() => {
                let plan = Plan::without_steps(recorded.rest(&progress), None);
                let coverage = Coverage::of(&self.snapshot, &[]).beside_shutdown(cluster);
                plan::Report { progress: Some(progress), ..self.report_on(plan, coverage)? }
            }
            None => self.plan_from(&recorded.rest(&progress), Some(progress))?,
        };
        // A stopped cluster shows less than the saved plan knows.
        for (member, address) in &recorded.identity.members {
            report.identity.members.entry(member.clone()).or_insert_with(|| address.clone());
        }
        report.outcome = is_finished.then(|| Outcome::of(recorded, cluster));
        Ok(report)
    }

    /// Refuses a cluster that contradicts one of these facts.
    pub(crate) fn need_identity(&self, facts: &[IdentityFact]) -> Result<(), AnalysisError> {
        if facts.is_empty() {
            return Ok(());
        }
        let cluster = self.cluster()?;
        match ClusterIdentity::of(cluster).mismatch(facts) {
            Some(mismatch) => {
                Err(AnalysisError::OtherCluster { scope: cluster.name().to_owned(), difference: mismatch.to_string() })
            }
            None => Ok(()),
        }
    }

    /// `None` if the plan has no switchover, and none was asked for.
    fn claims(&self, report: &plan::Report, findings: &check::Report<'_>) -> Option<Claims> {
        let (candidates, request) = match &report.plan {
            Plan { goal, .. } if goal.is_rescue() => return None,
            // In the middle of the work, the next leader can be the member that is being rebooted.
            Plan { steps, .. } if report.progress.is_some() && steps.first()?.action.verb != Verb::Switchover => {
                return None;
            }
            Plan { obstacle: None, steps, .. } => {
                let states =
                    steps.iter().filter(|step| step.action.verb == Verb::Switchover).flat_map(|step| &step.after);
                let leaders = states.filter(|it| it.aspect == Aspect::Leader).flat_map(|it| it.values.split(','));
                (Vec::from_iter(BTreeSet::from_iter(leaders.map(str::to_owned))), report.verdict())
            }
            Plan { goal, .. } if goal.is_switchover() && goal.members().len() <= 1 => {
                let prediction = self.predict(&Question::switchover(goal.members().first().cloned())).ok()?;
                let is_open = goal.members().is_empty() && prediction.verdict == Verdict::Accepted;
                (if is_open { prediction.evaluation.winners } else { goal.members().to_vec() }, prediction.verdict)
            }
            _ => return None,
        };
        Some(Claims::of(self.cluster().ok()?, &findings.findings, &candidates, request))
    }
}
