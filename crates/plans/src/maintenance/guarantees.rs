//! Keeps a plan from relying on a guarantee that a finding voids.

use std::collections::BTreeMap;

use patrolint_decision::prediction::Prediction;
use patrolint_decision::simulation::journal::Exposure;
use patrolint_evidence::member_record::MemberRecord;
use patrolint_model::condition::HealthQuestion;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::truth::Truth;

use crate::maintenance::rehearsal::Rehearsal;
use crate::plan::Plan;
use crate::plan::action::{Action, Verb};
use crate::plan::condition::Aspect;
use crate::plan::goal::Goal;
use crate::plan::step::{FindingHarm, Obstacle, Step, Writes};

impl Rehearsal {
    /// The finding that still denies a guarantee for this member after the steps so far.
    pub(super) fn denial(&self, guarantee: Guarantee, member: &str) -> Option<&VoidedGuarantee> {
        let repairs = |Step { action, .. }: &Step| {
            action.subject == member
                && (action.starts_postgres() || matches!(action.verb, Verb::CatchUp | Verb::Reinit))
        };
        let is_repaired = self.steps.iter().any(repairs);
        let lasts = |it: &&VoidedGuarantee| match guarantee {
            Guarantee::Restart => it.is_error,
            _ => !(it.is_transient && is_repaired),
        };
        self.voided.iter().filter(|it| it.denies(guarantee, member)).find(lasts)
    }

    /// The obstacle if this member must not lead.
    pub(super) fn unfit(&self, member: &str) -> Option<Obstacle> {
        self.denial(Guarantee::Candidate, member).map(|it| obstacle(FindingHarm::BadLeader(member.to_owned()), it))
    }

    /// Refuses an action that promotes a bad candidate, or that stops a member which commits need or which would not start.
    pub(super) fn need_guarantees(&self, action: &Action) -> Result<(), Obstacle> {
        // Nobody stops a cluster that would not start again.
        let stops_cluster = action.verb == Verb::Stop && action.is_of_whole_cluster();
        let starts = action.starts_postgres() || action.restarts_replica(self.usual()) || stops_cluster;
        let restarted = starts.then_some(action.subject.as_str());
        if let Some(voided) = restarted.and_then(|member| self.denial(Guarantee::Restart, member)) {
            return Err(obstacle(FindingHarm::NoRestart(action.subject.clone()), voided));
        }
        let stops = matches!(action.verb, Verb::Stop | Verb::Reinit) || starts && action.verb != Verb::Start;
        if let Some(voided) = self.denial(Guarantee::Absence, &action.subject).filter(|_| stops && !stops_cluster) {
            return Err(obstacle(FindingHarm::CommitsBlock(action.subject.clone()), voided));
        }
        if let Some(voided) = self.denial(Guarantee::Shutdown, &action.subject).filter(|_| stops) {
            return Err(obstacle(FindingHarm::ShutdownHangs(action.subject.clone()), voided));
        }
        let starts_patroni =
            action.ends_absence() || action.verb == Verb::Start || stops_cluster || action.verb.restarts_patroni();
        if let Some(voided) = self.denial(Guarantee::PatroniStart, &action.subject).filter(|_| starts_patroni) {
            return Err(obstacle(FindingHarm::NoRestart(action.subject.clone()), voided));
        }
        if let Some(voided) = self.denial(Guarantee::Boot, &action.subject).filter(|_| action.verb == Verb::Reboot) {
            return Err(obstacle(FindingHarm::NoRestart(action.subject.clone()), voided));
        }
        if let Some(voided) = self.denial(Guarantee::DcsRestart, "").filter(|_| action.verb == Verb::RestartDcs) {
            return Err(obstacle(FindingHarm::RestartsPatroni, voided));
        }
        let copies = matches!(action.verb, Verb::Reinit | Verb::Add);
        if let Some(voided) = self.denial(Guarantee::Copy, &action.subject).filter(|_| copies) {
            return Err(obstacle(FindingHarm::NoCopy(action.subject.clone()), voided));
        }
        let is_candidate = |name: &str| name != action.subject && action.candidate().is_none_or(|named| named == name);
        let nodes = self.usual().nodes().iter().filter(|node| node.runs() && !node.tags.nofailover());
        let mut candidates = nodes.filter(|node| action.verb == Verb::Switchover && is_candidate(&node.name));
        candidates.find_map(|node| self.unfit(&node.name)).map_or(Ok(()), Err)
    }

    /// The obstacle if something is broken now. Work on the broken member itself, or on a new one, may be the repair.
    pub(crate) fn breakage(&self, goal: &Goal) -> Option<Obstacle> {
        if goal.begins_stopped() || goal.continues_without_replicas() {
            return None;
        }
        let is_repair = |member: Option<&String>| {
            matches!(goal, Goal::Add(_) | Goal::RenewCertificates)
                || goal.has_given_steps()
                || !goal.is_switchover() && member.is_some_and(|member| goal.members().contains(member))
        };
        let broken = self.voided.iter().find(|it| match it.guarantee {
            Guarantee::Health => !is_repair(it.member.as_ref()),
            _ => it.is_broken_now(),
        });
        broken.map(|it| obstacle(FindingHarm::Broken, it))
    }
}

fn obstacle(harm: FindingHarm, voided: &VoidedGuarantee) -> Obstacle {
    Obstacle::Finding { harm, code: voided.code.clone(), message: voided.message.clone() }
}

impl Action {
    /// Whether PostgreSQL starts on its subject. After a switchover, the former leader starts as a replica.
    pub(crate) fn starts_postgres(&self) -> bool {
        self.ends_absence()
            || matches!(
                self.verb,
                Verb::Restart | Verb::RestartFirst | Verb::RestartAgain | Verb::Switchover | Verb::Start
            )
    }

    /// Whether its subject comes back from an absence of unknown length.
    pub(crate) fn ends_absence(&self) -> bool {
        matches!(self.verb, Verb::Reboot | Verb::UpgradePatroni | Verb::UpgradePostgres | Verb::Rename)
    }
}

impl Plan {
    /// The members on which a step starts Patroni.
    pub(crate) fn started_members(&self) -> impl Iterator<Item = &str> {
        self.steps.iter().filter(|step| step.action.verb == Verb::Start).map(|step| step.action.subject.as_str())
    }

    /// Refuses to start Patroni beside a primary that does not lead. It would run pg_rewind, which discards that server's commits.
    pub(crate) fn spare_second_primary(&mut self, records: &BTreeMap<&str, MemberRecord>, voided: &[VoidedGuarantee]) {
        let is_primary = |name| records.get(name).is_some_and(|it| it.is_primary == Truth::Yes);
        let is_split = 1 < records.values().filter(|it| it.is_primary == Truth::Yes).count();
        let finding =
            voided.iter().find(|it| it.guarantee == Guarantee::Writes && it.denies == Some(HealthQuestion::Primary));
        if let Some(finding) = finding.filter(|_| is_split && self.started_members().any(is_primary)) {
            (self.obstacle, self.steps) = (Some(obstacle(FindingHarm::Broken, finding)), Vec::new());
        }
    }

    /// The simulation knows no findings. This takes back what it promises and a finding denies.
    pub(crate) fn withdraw_guarantees(&mut self, crash: &Prediction, voided: &[VoidedGuarantee]) {
        let denies_failover = crash.objection().is_some_and(|it| !it.is_broken_now())
            || voided.iter().any(|it| it.guarantee == Guarantee::AutomaticFailover);
        let can_lose_commits = crash.voided.iter().any(|it| it.guarantee == Guarantee::NoDataLoss);
        for step in &mut self.steps {
            if denies_failover && step.writes != Writes::Stopped {
                let leader = step.after.iter().filter(|it| it.aspect == Aspect::Leader && it.values != "none");
                step.indispensable.extend(leader.flat_map(|it| it.values.split(',')).map(str::to_owned));
                step.indispensable.sort_unstable();
                step.indispensable.dedup();
            }
            let promotes = step.action.verb == Verb::Failover
                || matches!((step.action.verb, step.writes), (Verb::Wait, Writes::Return(_)));
            if can_lose_commits && promotes {
                step.loses.get_or_insert(Exposure::Asynchronous);
            }
        }
    }
}
