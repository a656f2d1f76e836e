//! Words for what the gates decide, and why.

use crate::decision::api::{ApiDecision, ApiOutcome, Request};
use crate::decision::ctl::CtlOutcome;
use crate::decision::leader::{LeaderDecision, LeaderOutcome};
use crate::decision::prediction::seen::Seen;
use crate::decision::prediction::shutdown::{LockIsFree, ShutdownReport};
use crate::decision::prediction::{GateReport, GateVerdict, NotSent, Racer, Standpoint, Why};
use crate::decision::shutdown::ShutdownOutcome;
use crate::decision::step::Step;
use crate::evidence::overview::Lag;
use crate::model::cluster::{Answers, Limitation, MemberStatus, Raised};
use crate::model::version::PatroniVersion;
use crate::report::terminal::any_of;
use crate::report::words::step::{NO_HEALTHY_MEMBER, explain, limitation, silence};

/// Why a gate decides as it does, in a few words.
pub fn because(report: &GateReport, seen: &Seen) -> String {
    match &report.why {
        Why::Ctl(outcome) => ctl(outcome, report.version),
        Why::NotSent(why) if report.verdict == GateVerdict::Bypassed => {
            format!("{}: patronictl writes /failover itself", not_sent(why))
        }
        Why::NotSent(why) => not_sent(why),
        Why::Api(node, kind, request) => api(&node.answer(*kind, request), node.view().answers, seen),
        Why::LeaderIsDead(leader) => format!("{leader} is lost: the request waits until the leader key expires"),
        Why::NoDcs => "the DCS is down: no request is stored, and no member gets the leader key".to_owned(),
        Why::NoLeader => "there is no leader: the leader key is already free".to_owned(),
        Why::Leader(node) => leader(&node.lead()),
        Why::RunsOn(leader, _) => format!("{leader} keeps running without the DCS"),
        Why::StepsDown(leader) => format!("{leader} does not reach the DCS and demotes itself"),
        Why::LeaderStays(leader) => format!("{leader} keeps the leader key: there is no race"),
        Why::NoMajority(nodes) => {
            format!("the DCS has no majority without the hosts of {}, so no member can lead", nodes.join(", "))
        }
        Why::Race { taken_back_by: Some(leader), .. } => {
            format!("no other member can take the leader key, so {leader} takes it back")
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
        Why::Leader(node) => reasons_of(&node.lead().steps, node.view().answers),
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
    let mut lines = vec![Count { what: "start".to_owned(), adds: None, total: Some(*start) }];
    lines.extend(steps.iter().filter_map(|step| match step {
        Step::Healthy { member, votes, wal_position } => {
            let lag_bytes = view.cluster.last_lsn.saturating_sub(*wal_position).max(0);
            let lag = match Lag::of(lag_bytes, rounding_bytes) {
                lag if lag.most_bytes == Some(lag.least_bytes) => format!("{lag_bytes} bytes behind"),
                lag if lag.most_bytes.is_none() => "its lag is unknown".to_owned(),
                lag => format!("{lag} behind"),
            };
            let role = if candidate == Some(member) { "candidate, healthy" } else { "healthy" };
            let what = format!("{member}: {role}, {lag}");
            Some(Count { what, adds: Some(1), total: Some(*votes) })
        }
        Step::Limited { .. } | Step::Lagging { .. } | Step::MemberTimelineBehind { .. } => Some(remark(explain(step))),
        Step::NotAsked { member } => Some(remark(format!(
            "{member}: also healthy, but not counted: {} checks only the named candidate",
            report.version
        ))),
        _ => None,
    }));
    lines.push(Count { what: "needed: quorum in /sync".to_owned(), adds: None, total: Some(*quorum) });
    lines
}

/// Why a node takes the lock or not.
pub fn racer(racer: &Racer) -> Vec<String> {
    let standpoint = match &racer.standpoint {
        Ok(standpoint) => standpoint,
        Err(raised) => return vec![fails(raised)],
    };
    let decision = standpoint.race();
    let matters = |step: &&Step<'_>| !matches!(step, Step::Votes { applies: false, .. });
    let mut reasons: Vec<String> = decision.steps.iter().filter(matters).map(explain).collect();
    if reasons.is_empty() {
        let position = wal_position(racer.reported_lsn.unwrap_or(standpoint.view().local.lsn));
        reasons.push(match racer.reported_lsn {
            Some(_) => format!("its WAL position {position} still grows, and no reachable member has to be ahead"),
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
            "undetermined which standbys receive the shutdown checkpoint by streaming".to_owned()
        }
        ShutdownOutcome::GivesLockAway => {
            format!("{} will have received the shutdown checkpoint", healthy(&decision.steps))
        }
        ShutdownOutcome::HoldsLock => {
            let after_the_first = decision.steps.get(1..).unwrap_or_default();
            reasons_of(after_the_first, report.leader.view().answers).join("; ")
        }
        ShutdownOutcome::DoesNotAsk => format!("{version} does not check earlier"),
        ShutdownOutcome::Raises(raised) => format!("its check fails with {raised}"),
    }
}

fn ctl(outcome: &CtlOutcome, version: PatroniVersion) -> String {
    match outcome {
        CtlOutcome::Sends { request, to, .. } => ctl_sends(request, to.as_deref()),
        CtlOutcome::Refuses { message } => format!("prints \"Error: {message}\" and exits with 1"),
        CtlOutcome::NoSuchOption { option } => {
            format!("patronictl failover of {version} has no option {option} and exits with 2")
        }
        CtlOutcome::Raises(raised) => fails(raised),
    }
}

fn ctl_sends(request: &Request, to: Option<&str>) -> String {
    let candidate = match request.candidate() {
        Some(candidate) => format!("{candidate} is a member, not the leader, not nofailover"),
        None => "no candidate is named, and there are eligible ones".to_owned(),
    };
    match to {
        Some(to) => format!("{candidate}; sends the request to {to}"),
        None => format!("{candidate}; finds no member to send the request to"),
    }
}

fn not_sent(why: &NotSent) -> String {
    match why {
        NotSent::NoMember => "there is no member to send the request to".to_owned(),
        NotSent::NoUrl(node) => format!("no api_url of {node} is known from the DCS"),
        NotSent::Silent(node, why) => format!("{node} does not serve its REST API ({})", silence(why)),
    }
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
                format!("{name} is eligible if it answers the other members; it did not answer patrolint")
            }
            Some((name, _)) => format!("{name} is eligible if it responds"),
            None => "nothing to check".to_owned(),
        },
        ApiOutcome::Schedules => "the time is accepted; candidates are checked at that time".to_owned(),
        ApiOutcome::BadRequest => "the request is empty: 400".to_owned(),
        ApiOutcome::Refuses { status, body } => {
            let limited = decision.asked.iter().filter_map(|(name, limited)| Some(why(name, (*limited)?)));
            match limited.collect::<Vec<_>>().join("; ").as_str() {
                "" => format!("{status} \"{body}\""),
                limits => format!("{status} \"{body}\" ({limits})"),
            }
        }
        ApiOutcome::Raises(raised) => fails(raised),
    }
}

fn leader(decision: &LeaderDecision<'_>) -> String {
    let votes = decision.steps.iter().find_map(|step| match step {
        Step::Votes { votes, quorum, applies: true, .. } => Some((*votes, *quorum)),
        _ => None,
    });
    match &decision.outcome {
        LeaderOutcome::Demotes => {
            let healthy = healthy(&decision.steps);
            match votes {
                Some((votes, quorum)) => format!(
                    "{votes} vote{}, /sync requires {quorum} (healthy: {healthy})",
                    if votes == 1 { "" } else { "s" }
                ),
                None => format!("healthy: {healthy}"),
            }
        }
        LeaderOutcome::Refuses => {
            let is_reason = |step: &&Step<'_>| {
                !matches!(
                    step,
                    Step::CleaningUp
                        | Step::NoCandidates(_)
                        | Step::NoHealthyMembers(_)
                        | Step::NotAsked { .. }
                        | Step::Healthy { .. }
                        | Step::Votes { applies: false, .. }
                )
            };
            let found_nobody = || decision.steps.iter().find(|step| matches!(step, Step::NoCandidates(_)));
            match (votes, decision.steps.iter().rev().find(is_reason).or_else(found_nobody)) {
                (Some((votes, quorum)), _) if votes < quorum => {
                    format!("{votes} {} where /sync requires {quorum}", if votes == 1 { "vote" } else { "votes" })
                }
                (_, Some(step)) => explain(step),
                (_, None) => NO_HEALTHY_MEMBER.to_owned(),
            }
        }
        LeaderOutcome::NothingRequested => {
            "it ignores /failover, which names neither a leader nor a candidate".to_owned()
        }
        LeaderOutcome::Waits => match decision.steps.last() {
            Some(step) => explain(step),
            None => "the request stays: a paused leader that is not a primary ignores it".to_owned(),
        },
        LeaderOutcome::Raises(raised) => loop_fails(raised),
    }
}

fn race(racers: &[Racer]) -> String {
    let winners: Vec<&str> = racers.iter().filter(|it| it.takes_lock).map(|it| it.node.as_str()).collect();
    match winners.as_slice() {
        [] => "no member can take the leader key".to_owned(),
        [winner] => format!("{winner} takes the leader key"),
        winners => format!("{} can take the leader key, the first one gets it", any_of(winners)),
    }
}

fn fails(raised: &Raised) -> String {
    format!("Patroni's code fails on malformed data: {raised}")
}

fn loop_fails(raised: &Raised) -> String {
    format!("its HA loop fails with {raised}")
}

/// The members found fit to take over, by name.
fn healthy(steps: &[Step<'_>]) -> String {
    let names = steps.iter().filter_map(|step| match step {
        Step::Healthy { member, .. } => Some(*member),
        _ => None,
    });
    names.collect::<Vec<_>>().join(", ")
}

/// The steps that are reasons.
fn reasons_of(steps: &[Step<'_>], answers: &Answers) -> Vec<String> {
    let is_reason =
        |step: &&Step<'_>| !matches!(step, Step::CleaningUp | Step::Votes { .. } | Step::QuorumUnreachable(_));
    let reason = |step: &Step<'_>| match step {
        Step::Limited { member, limitation: Limitation::NotReachable } => match answers.of(member) {
            MemberStatus::Unreachable(why) => format!("{member} counts as unreachable: {}", silence(why)),
            MemberStatus::Reachable { .. } => explain(step),
        },
        step => explain(step),
    };
    steps.iter().filter(is_reason).map(reason).collect()
}

/// A WAL position as PostgreSQL writes it.
fn wal_position(position: i128) -> String {
    format!("{:X}/{:X}", position >> 32, position & 0xFFFF_FFFF)
}
