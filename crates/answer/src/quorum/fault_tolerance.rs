//! The gravest weakness in the result of `quorum`.

use patrolint_decision::ailment::Ailment;
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::margins::{Margins, Property, Writes};
use patrolint_decision::quorum::overlap::Overlap;
use patrolint_decision::quorum::situation::Mode;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::quorum::words::not_tried;
use crate::verdict::{Answer, Harm, Question};

/// What the headline of `quorum` is about. A name is that of the leader.
pub enum Weakness<'a> {
    /// The primary has lost the DCS, and runs on in failsafe mode.
    Failsafe,
    /// The leader is down, and still has the key.
    LeaderDown(&'a str),
    /// The leader's Patroni runs, but its PostgreSQL does not.
    PostgresDown(&'a str),
    /// No member has the leader key.
    NoLeader,
    /// Commits wait for a synchronous standby.
    CommitsBlocked,
    /// A finding shows that something is broken now.
    Failure(&'a VoidedGuarantee),
    /// The input lacks a fact that the answer depends on.
    MissingFact,
    /// The cluster has too many members to try every combination of failures.
    TooLarge,
    /// The leader's Patroni hangs.
    LeaderHung(&'a str),
    /// Patroni is paused, so it does not fail over.
    Paused,
    /// A finding makes a failover unsafe.
    UnsafeFailover(&'a VoidedGuarantee),
    /// The failure of one member can cause an outage.
    NoTolerance,
    // With the remaining ones, the cluster tolerates the failure of any one member.
    /// The cluster tolerates fewer failures than the user requires.
    BelowRequirement,
    /// A failover can lose acknowledged commits.
    DataLoss,
    /// The leader cannot change its synchronous standbys.
    StandbysStuck,
    /// These members are stopped.
    Stopped(Vec<String>),
    /// A finding voids another guarantee.
    Other(&'a VoidedGuarantee),
    /// The loss of one site would cause an outage.
    VitalSite,
}

impl Answer {
    /// The answer of `quorum`, from its gravest weakness.
    pub fn of_fault_tolerance(report: &QuorumReport<'_>) -> Self {
        use Weakness::{CommitsBlocked, Failsafe, Failure, LeaderDown, MissingFact, NoLeader, PostgresDown, TooLarge};
        let weakness = weakness(report);
        let is_broken = matches!(
            weakness,
            Some(Failsafe | LeaderDown(_) | PostgresDown(_) | NoLeader | CommitsBlocked | Failure(_))
        );
        let lacks_facts = matches!(weakness, Some(MissingFact | TooLarge));
        let has_no_failover = !lacks_facts && report.tolerance().is_some_and(|it| it.failover.is_none());
        let is_unsafe = report.is_unsafe() || has_no_failover || report.is_too_weak() == Some(true);
        let question = if report.required.is_some() { Question::Requirement } else { Question::FaultTolerance };
        Self::new(
            question,
            lacks_facts,
            &[(Harm::Broken, is_broken), (Harm::Unsafe, is_unsafe), (Harm::Risk, weakness.is_some())],
        )
    }
}

/// `None` if the cluster is healthy and tolerates a failure.
pub fn weakness<'a>(report: &'a QuorumReport<'_>) -> Option<Weakness<'a>> {
    let failure = report.warnings().find(|it| it.is_broken_now()).map(Weakness::Failure);
    if !report.missing.is_empty() {
        return failure.or(Some(Weakness::MissingFact));
    }
    outage(report)
        .or(failure)
        .or_else(|| report.margins.as_ref().map_or(Some(Weakness::TooLarge), |it| risk(report, it)))
}

/// How many members can fail without an outage.
pub fn tolerated_failures(margins: &Margins<'_>) -> usize {
    margins.tolerated(Property::Failover).min(margins.tolerated(Property::Writes)).unwrap_or(0)
}

/// The sites whose failure is an outage.
pub fn vital_sites(report: &QuorumReport<'_>, margins: &Margins<'_>) -> Vec<String> {
    let survives =
        |failed| [Property::Failover, Property::Writes].into_iter().all(|it| margins.outcome(failed).holds(it));
    report.sites.iter().filter(|site| !survives(site.lost(margins))).map(|site| site.name.clone()).collect()
}

fn outage<'a>(report: &'a QuorumReport<'_>) -> Option<Weakness<'a>> {
    Some(match report.ailment {
        _ if report.failsafe.is_some() => Weakness::Failsafe,
        Some((leader, Ailment::Dead { .. })) => Weakness::LeaderDown(leader),
        Some((leader, Ailment::PostgresDown { .. })) => Weakness::PostgresDown(leader),
        _ if report.situation.leader.is_none() => Weakness::NoLeader,
        _ if report.margins.as_ref()?.outcome(0).writes == Writes::Stop => Weakness::CommitsBlocked,
        _ => return None,
    })
}

fn risk<'a>(report: &'a QuorumReport<'_>, margins: &Margins<'_>) -> Option<Weakness<'a>> {
    let situation = &report.situation;
    let breaks_promise =
        situation.mode != Mode::Asynchronous && margins.tolerated(Property::Commits) < Some(margins.names().len());
    let stopped = situation.world.nodes.iter().filter(|(_, node)| !node.local.running || node.local.starting);
    let stopped: Vec<String> = stopped.map(|(name, _)| name.clone()).collect();
    Some(match (report.ailment, report.objection(), report.warnings().next()) {
        (Some((leader, Ailment::Stalled { .. })), ..) => Weakness::LeaderHung(leader),
        _ if situation.config.paused => Weakness::Paused,
        (_, Some(objection), _) => Weakness::UnsafeFailover(objection),
        _ if tolerated_failures(margins) == 0 => Weakness::NoTolerance,
        _ if report.is_too_weak() == Some(true) => Weakness::BelowRequirement,
        _ if breaks_promise || matches!(report.overlap, Overlap::Broken { .. }) => Weakness::DataLoss,
        _ if report.outlook.stuck.is_some() => Weakness::StandbysStuck,
        _ if !stopped.is_empty() => Weakness::Stopped(stopped),
        (.., Some(warning)) => Weakness::Other(warning),
        _ if !vital_sites(report, margins).is_empty() => Weakness::VitalSite,
        _ => return None,
    })
}

/// What leaves the margins open. Every member counts for them, and one that did not answer may be lost already.
pub fn unknowns(report: &QuorumReport<'_>) -> Vec<Unknown> {
    let untried = (report.margins.is_none() && report.failsafe.is_none()).then(|| {
        let reason = format!("its fault tolerance was not calculated, because it has {}", not_tried(None));
        Unknown::new("the cluster", UnknownKind::LimitReached, reason)
    });
    let silent = report.situation.world.nodes.iter().filter(|(_, node)| node.unreached.is_some());
    let silent = silent.map(|(name, _)| Unknown::new(name, UnknownKind::NoAnswer, "its REST API did not answer"));
    untried.into_iter().chain(silent).collect()
}
