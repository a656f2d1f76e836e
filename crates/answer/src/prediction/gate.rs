//! Words for what the gates decide, and why.

use patrolint_decision::api::{ApiDecision, ApiOutcome, Request};
use patrolint_decision::ctl::CtlOutcome;
use patrolint_decision::leader::LeaderOutcome;
use patrolint_decision::prediction::seen::Seen;
use patrolint_decision::prediction::shutdown::{LockIsFree, ShutdownReport};
use patrolint_decision::prediction::{GateReport, GateVerdict, Racer, Standpoint, Why};
use patrolint_decision::shutdown::ShutdownOutcome;
use patrolint_decision::step::Step;
use patrolint_decision::view::View;
use patrolint_evidence::lag::Lag;
use patrolint_model::cluster::{Answers, Limitation, MemberStatus};
use patrolint_model::version::PatroniVersion;

use crate::phrase::{any_of, exact_wal_size, listed};
use crate::prediction::reason;
use crate::prediction::step::{NO_DCS, explain_exactly, fails, limitation, loop_fails, no_majority, not_sent, silence};

/// Why a gate decides as it does, in a few words.
pub fn because(report: &GateReport, seen: &Seen) -> String {
    match &report.why {
        Why::Ctl(outcome) => ctl(outcome, report.version),
        Why::NotSent(why) if report.verdict == GateVerdict::Bypassed => {
            format!("patronictl writes the request to the DCS itself, because {}", not_sent(why))
        }
        Why::NotSent(why) => format!("the request cannot be sent, because {}", not_sent(why)),
        Why::Api(node, kind, request) => api(&node.answer(*kind, request), node.view().answers, seen),
        Why::LeaderIsDead(leader) => format!("{leader} is down, so the request waits until the leader key expires"),
        Why::NoDcs => NO_DCS.to_owned(),
        Why::NoLeader => "there is no leader, so the leader key is already free".to_owned(),
        Why::Leader(node) => leader(node),
        Why::RunsOn(leader, _) => format!("{leader} keeps running without the DCS"),
        Why::StepsDown(leader) => format!("{leader} cannot reach the DCS and demotes itself"),
        Why::LeaderStays(leader) => format!("{leader} keeps the leader key, so there is no leader race"),
        Why::NoMajority(nodes) => no_majority(nodes),
        Why::Race { taken_back_by: Some(leader), .. } => {
            format!("no other member can be promoted, so {leader} becomes the leader again")
        }
        Why::Race { racers, .. } => race(racers),
        Why::Raises(raised) => fails(raised),
    }
}

/// The message that the caller gets from a gate that refuses, if it gives one.
pub fn message(report: &GateReport) -> Option<String> {
    match &report.why {
        Why::Ctl(CtlOutcome::Refuses { message }) => Some(message.clone()),
        Why::Ctl(CtlOutcome::NoSuchOption { option }) => Some(format!("No such option: {option}")),
        Why::Api(node, kind, request) => match node.answer(*kind, request).outcome {
            ApiOutcome::Refuses { body, .. } => Some(body),
            _ => None,
        },
        _ => None,
    }
}

/// The reasons of the leader, one a line.
pub fn reasons(report: &GateReport) -> Vec<String> {
    match &report.why {
        Why::Leader(node) => reasons_of(&node.lead().steps, &node.view()),
        _ => Vec::new(),
    }
}

/// One line of a vote count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Count {
    /// What is counted.
    pub what: String,
    /// What it adds, if anything.
    pub adds: Option<i128>,
    /// The total after it; of the last line, what is needed.
    pub total: Option<i128>,
}

/// How the leader counts votes; empty when the quorum is not looked at. `rounding_bytes`: see [`Lag::of`].
pub fn counting(report: &GateReport, rounding_bytes: i128) -> Vec<Count> {
    let Why::Leader(node) = &report.why else { return Vec::new() };
    let (steps, view) = (node.lead().steps, node.view());
    let applies = |step: &&Step<'_>| matches!(step, Step::Votes { applies: true, .. });
    let Some(Step::Votes { start, quorum, .. }) = steps.iter().find(applies) else { return Vec::new() };
    let candidate = view.failover().and_then(|failover| failover.candidate());
    let remark = |what: String| Count { what, adds: None, total: None };
    let mut lines = vec![Count { what: "the leader starts counting at".to_owned(), adds: None, total: Some(*start) }];
    lines.extend(steps.iter().filter_map(|step| match step {
        Step::Healthy { member, votes, wal_position } => {
            let lag_bytes = view.cluster.last_lsn.saturating_sub(*wal_position).max(0);
            let lag = match Lag::of(lag_bytes, rounding_bytes) {
                lag if lag.most_bytes == Some(lag.least_bytes) => format!("{} behind", exact_wal_size(lag_bytes)),
                lag if lag.most_bytes.is_none() => "its lag is unknown".to_owned(),
                lag => format!("{lag} behind"),
            };
            let role = if candidate == Some(member) { "candidate, healthy" } else { "healthy" };
            let what = format!("{member}: {role}, {lag}");
            Some(Count { what, adds: Some(1), total: Some(*votes) })
        }
        Step::Limited { .. } | Step::Lagging { .. } | Step::MemberTimelineBehind { .. } => {
            Some(remark(explain_exactly(step)))
        }
        Step::NotAsked { member } => Some(remark(format!(
            "{member}: healthy, but not counted, because {} checks only the named candidate",
            report.version
        ))),
        _ => None,
    }));
    lines.push(Count { what: "needed (quorum in /sync)".to_owned(), adds: None, total: Some(*quorum) });
    lines
}

/// Why a node takes the lock or not. Its WAL position is printed only if the input has positions.
pub fn racer(racer: &Racer, has_positions: bool) -> Vec<String> {
    let standpoint = match &racer.standpoint {
        Ok(standpoint) => standpoint,
        Err(raised) => return vec![fails(raised)],
    };
    let decision = standpoint.race();
    let matters = |step: &&Step<'_>| !matches!(step, Step::Votes { applies: false, .. });
    let mut reasons: Vec<String> = decision.steps.iter().filter(matters).map(explain_exactly).collect();
    if reasons.is_empty() {
        let position = wal_position(racer.reported_lsn.unwrap_or(standpoint.view().local.lsn));
        reasons.push(match racer.reported_lsn {
            Some(_) if !has_positions => "it is still receiving WAL and may be the most advanced replica".to_owned(),
            None if !has_positions => "no reachable member is ahead of it".to_owned(),
            Some(_) => format!("it is still receiving WAL (now at {position}) and may be the most advanced replica"),
            None => format!("no reachable member is ahead of its WAL position {position}"),
        });
    }
    reasons.extend(decision.takes_lock.err().map(|raised| loop_fails(&raised)));
    reasons
}

/// Why the leader that steps down gives the lock away when it does.
pub fn shutdown(report: &ShutdownReport) -> String {
    let Standpoint { version, .. } = &report.leader;
    let decision = report.decision();
    match decision.outcome {
        _ if report.lock_is_free == LockIsFree::Undetermined => {
            "it is not known which standbys will receive the shutdown checkpoint".to_owned()
        }
        ShutdownOutcome::GivesLockAway => {
            format!("{} will have received the shutdown checkpoint", healthy(&decision.steps))
        }
        ShutdownOutcome::HoldsLock => {
            let after_the_first = decision.steps.get(1..).unwrap_or_default();
            reasons_of(after_the_first, &report.leader.view()).join("; ")
        }
        ShutdownOutcome::DoesNotAsk => format!("Patroni {version} never hands over earlier"),
        ShutdownOutcome::Raises(raised) => format!("its check fails with {raised}"),
    }
}

fn ctl(outcome: &CtlOutcome, version: PatroniVersion) -> String {
    match outcome {
        CtlOutcome::Sends { request, to, .. } => ctl_sends(request, to.as_deref()),
        CtlOutcome::Refuses { message } => patronictl_error(message),
        CtlOutcome::NoSuchOption { option } => {
            format!("patronictl failover has no option {option} in version {version}, and exits with 2")
        }
        CtlOutcome::Raises(raised) => fails(raised),
    }
}

fn ctl_sends(request: &Request, to: Option<&str>) -> String {
    let candidate = match request.candidate() {
        Some(candidate) => format!("{candidate} is a replica without the nofailover tag"),
        None if let Some(site) = request.site() => format!("at least one replica in the site {site} is eligible"),
        None => "at least one replica is eligible".to_owned(),
    };
    match to {
        Some(to) => format!("{candidate}, so the request goes to {to}"),
        None => format!("{candidate}, but there is no member to send the request to"),
    }
}

/// How patronictl refuses, as a clause.
pub(super) fn patronictl_error(message: &str) -> String {
    format!("patronictl prints \"Error: {message}\" and exits with 1")
}

fn api(decision: &ApiDecision<'_>, answers: &Answers, seen: &Seen) -> String {
    let why = |name: &str, limited: Limitation| match (limited, answers.of(name)) {
        (Limitation::NotReachable, MemberStatus::Unreachable(why)) => format!("{name}: {}", silence(why)),
        _ => format!("{name}: {}", limitation(limited)),
    };
    match &decision.outcome {
        ApiOutcome::Accepts => match decision.asked.iter().find(|(_, limited)| limited.is_none()) {
            Some((name, _)) if seen.answering.iter().any(|it| it == name) => format!("{name} responds and is eligible"),
            Some((name, _)) if seen.silent.iter().any(|it| it == name) => {
                format!("{name} is eligible if the other members can reach it (patrolint could not)")
            }
            Some((name, _)) => format!("{name} is eligible if it responds"),
            None => "there is nothing to check".to_owned(),
        },
        ApiOutcome::Schedules => "the time is valid, and the candidates are checked when it comes".to_owned(),
        ApiOutcome::BadRequest => "the request is empty (HTTP 400)".to_owned(),
        ApiOutcome::Refuses { status, body } => {
            let limited = decision.asked.iter().filter_map(|(name, limited)| Some(why(name, (*limited)?)));
            match limited.collect::<Vec<_>>().join("; ").as_str() {
                "" => format!("the REST API responds with {status} \"{body}\""),
                limits => format!("the REST API responds with {status} \"{body}\" ({limits})"),
            }
        }
        ApiOutcome::Raises(raised) => fails(raised),
    }
}

fn leader(node: &Standpoint) -> String {
    let decision = node.lead();
    match &decision.outcome {
        LeaderOutcome::Demotes => {
            let needed = decision.steps.iter().find_map(|step| match step {
                Step::Votes { start, quorum, applies: true, .. } => Some(quorum.saturating_sub(*start)),
                _ => None,
            });
            let quorum = needed.map(|needed| format!(", and the quorum needs {needed}")).unwrap_or_default();
            format!("{} finds {} healthy{quorum}", node.node, healthy(&decision.steps))
        }
        LeaderOutcome::Refuses | LeaderOutcome::NothingRequested | LeaderOutcome::Waits => {
            reason::of_leader(node).join("; ")
        }
        LeaderOutcome::Raises(raised) => loop_fails(raised),
    }
}

fn race(racers: &[Racer]) -> String {
    let winners: Vec<&str> = racers.iter().filter(|it| it.takes_lock).map(|it| it.node.as_str()).collect();
    match winners.as_slice() {
        [] => "no replica can be promoted".to_owned(),
        [winner] => format!("{winner} is promoted"),
        winners => format!("{} is promoted, whichever wins the leader race", any_of(winners)),
    }
}

/// The members found fit to take over, by name.
fn healthy(steps: &[Step<'_>]) -> String {
    let names = steps.iter().filter_map(|step| match step {
        Step::Healthy { member, .. } => Some((*member).to_owned()),
        _ => None,
    });
    let names: Vec<String> = names.collect();
    if names.is_empty() { "no replica".to_owned() } else { listed(&names) }
}

/// The steps that are reasons.
fn reasons_of(steps: &[Step<'_>], view: &View<'_>) -> Vec<String> {
    let is_reason =
        |step: &&Step<'_>| !matches!(step, Step::CleaningUp | Step::Votes { .. } | Step::QuorumUnreachable(_));
    let reason = |step: &Step<'_>| match step {
        Step::Limited { member, limitation: Limitation::NotReachable } => match view.answers.of(member) {
            MemberStatus::Unreachable(why) => format!("{member} counts as unreachable ({})", silence(why)),
            MemberStatus::Reachable { .. } => explain_exactly(step),
        },
        Step::CandidateNotSync { candidate, .. } => reason::exclusion(view, candidate),
        step => explain_exactly(step),
    };
    steps.iter().filter(is_reason).map(reason).collect()
}

/// A WAL position as PostgreSQL writes it.
fn wal_position(position: i128) -> String {
    format!("{:X}/{:X}", position >> 32, position & 0xFFFF_FFFF)
}
