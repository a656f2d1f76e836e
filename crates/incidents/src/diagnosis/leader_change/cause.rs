//! Why an attempt was refused, or a node does not do what it should.

use std::collections::BTreeMap;

use minijinja::Value;

use patrolint_decision::prediction::KnownBug;
use patrolint_logs::message::Message;
use patrolint_logs::sync;
use patrolint_logs::timeline::LogEvent;
use patrolint_model::cluster::Limitation;

use crate::diagnosis::leader_change::attempt::{Attempt, REQUESTED};
use crate::diagnosis::leader_change::cause::ReasonKind::*;
use crate::diagnosis::leader_change::rest_api;
use crate::diagnosis::{Check, Open, Possible};
use crate::ticket::facts::Facts;

/// Why something failed.
#[derive(Clone, Debug, PartialEq)]
pub enum Cause {
    /// Patroni decided so for this reason.
    Reason(Reason),
    /// A rule or a cause page finds this.
    Finding {
        /// The rule or the page.
        code: String,
        /// The fact.
        message: String,
        /// What to do.
        help: Option<String>,
        /// Whether it is a state that does not say how it came about.
        is_symptom: bool,
    },
    /// Strict synchronous mode without a standby.
    StrictWithoutStandby,
}

/// A reason of Patroni, as its cause page sees it. Names and texts are as written in the input.
#[derive(Clone, Debug, PartialEq)]
pub struct Reason {
    pub(crate) kind: ReasonKind,
    pub(crate) member: Option<String>,
    pub(crate) fields: BTreeMap<&'static str, Value>,
}

/// The page with the event `decision.NAME` describes each of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum ReasonKind {
    InvalidRequest,
    OtherLeader,
    AlreadyLeader,
    PausedWithoutCandidate,
    NoSuchMember,
    NotSynchronous,
    NoSynchronousStandby,
    NoOtherMember,
    NotReachable,
    NoWatchdog,
    Nofailover,
    WrongAddress,
    TimelineBehind,
    Lag,
    CheckpointBug,
    QuorumBug,
    QuorumMissed,
    AccessDenied,
    DcsWriteFailed,
    SlowShutdown,
    Paused,
    OwnWatchdog,
    OtherAhead,
    PrimaryAlive,
    NotReady,
}

impl ReasonKind {
    pub(crate) fn of(self, member: Option<&str>) -> Cause {
        Cause::Reason(Reason { kind: self, member: member.map(str::to_owned), fields: BTreeMap::new() })
    }
}

impl Cause {
    pub(crate) fn reason(&self) -> Option<&Reason> {
        if let Self::Reason(reason) = self { Some(reason) } else { None }
    }

    pub(crate) fn is(&self, kinds: &[ReasonKind]) -> bool {
        self.reason().is_some_and(|it| kinds.contains(&it.kind))
    }

    /// Adds a field to a reason.
    pub(crate) fn with(mut self, name: &'static str, value: impl Into<Value>) -> Self {
        if let Self::Reason(reason) = &mut self {
            reason.fields.insert(name, value.into());
        }
        self
    }

    /// Reads both timelines from the line that compares them.
    pub(super) fn timeline_behind(member: Option<&str>, line: &LogEvent) -> Self {
        let number = |name| line.field(name).and_then(|it| it.parse::<i64>().ok());
        TimelineBehind
            .of(member)
            .with("timeline", number("timeline"))
            .with("cluster_timeline", number("cluster_timeline"))
    }

    pub(crate) fn invalid_request(answer: &str) -> Self {
        let meaning =
            Message::within(answer).first().and_then(|it| it.explanation()).map(|it| it.meaning.replace('`', ""));
        InvalidRequest.of(None).with("answer", answer).with("meaning", meaning)
    }
}

/// What the leader found wrong, by its own lines.
pub(super) fn of_leader(attempt: &Attempt<'_>, facts: &Facts<'_>) -> Vec<Cause> {
    let mut causes: Vec<Cause> = Vec::new();
    for line in &attempt.lines {
        let cause = of_line(line, attempt, facts);
        causes.extend(cause.filter(|cause| !causes.contains(cause)));
    }
    if causes.is_empty() && attempt.line("patroni.no_healthy_candidate").is_some() && is_quorum_bug(attempt, facts) {
        causes.push(QuorumBug.of(attempt.tried.request.candidate()));
    }
    // A wrong address is usually wrong on all members, so it comes before their apparent lag.
    causes.sort_by_key(|cause| !cause.is(&[WrongAddress]));
    causes
}

/// The leader logs the same line for a member that lags and for one whose address leads to a primary. Only the member's own
/// response or a table with its lag tells them apart.
pub(super) fn unconfirmed_addresses(causes: &mut [Cause], attempt: &Attempt<'_>, facts: &Facts<'_>) -> Vec<Open> {
    let mut open = Vec::new();
    for cause in causes.iter_mut().filter(|it| it.is(&[Lag])) {
        let Some(member) = cause.reason().and_then(|it| it.member.as_deref()) else { continue };
        let response = last_response(&attempt.lines, member);
        let is_shown = facts.world.as_ref().is_some_and(|world| world.is_lagging(member));
        if !is_shown && response.is_none_or(|line| line.reported.is_none()) {
            let address = WrongAddress
                .of(Some(member))
                .with("url", response.and_then(|line| line.field("url")).unwrap_or_default());
            let check = Check::Log { node: attempt.leader().or(facts.leader()).map(str::to_owned), at: attempt.time() };
            open.push(Open { cause: Possible::Cause(address), check });
            *cause = cause.clone().with("can_be_address", true);
        }
    }
    open
}

fn last_response<'m>(lines: &[&'m LogEvent], member: &str) -> Option<&'m LogEvent> {
    lines.iter().copied().rfind(|line| line.is("patroni.member_answered") && line.field("member") == Some(member))
}

fn of_line(line: &LogEvent, attempt: &Attempt<'_>, facts: &Facts<'_>) -> Option<Cause> {
    const NOT_SYNC: &str = "patroni.candidate_not_synchronous";
    let member = line.field("member").or(line.writer());
    Some(match line.id? {
        "patroni.member_not_reachable" => NotReachable.of(member),
        "patroni.member_not_allowed" => Nofailover.of(member),
        "patroni.member_without_watchdog" | "patroni.watchdog_required" => NoWatchdog.of(member),
        "patroni.member_lags" => of_lag(member?, &attempt.lines, facts),
        "patroni.member_timeline_behind" => Cause::timeline_behind(member, line),
        NOT_SYNC => not_synchronous(line.field("candidate"), attempt)
            .with("standbys", sync::names(line.field("standbys")))
            .with("failover", !line.field("action")?.to_lowercase().contains("switchover")),
        "patroni.quorum_missed" => QuorumMissed.of(None).with("quorum", line.field("quorum")),
        "patroni.already_leader" => AlreadyLeader.of(attempt.tried.request.candidate()),
        "patroni.other_leader_named" => OtherLeader.of(line.field("named")).with("leader", line.field("leader")),
        "patroni.paused_without_candidate" => PausedWithoutCandidate.of(None),
        "patroni.no_candidates" if attempt.line(NOT_SYNC).is_none() => no_other_member(attempt),
        "patroni.scheduled_action_stale" => Cause::invalid_request(&line.text),
        _ => return None,
    })
}

fn no_other_member(attempt: &Attempt<'_>) -> Cause {
    NoOtherMember.of(None).with("site", attempt.tried.request.site.clone())
}

fn not_synchronous(candidate: Option<&str>, attempt: &Attempt<'_>) -> Cause {
    let (standbys, since) = attempt.sync().map(|it| (it.standbys.clone(), it.since)).unzip();
    NotSynchronous.of(candidate).with("standbys", standbys).with("since", since.flatten().map(|it| it.to_string()))
}

/// Why a member seems to lag: it may be another one that answers, or not follow the cluster at all.
fn of_lag(member: &str, lines: &[&LogEvent], facts: &Facts<'_>) -> Cause {
    let response = last_response(lines, member);
    let reported = response.and_then(|line| line.reported.as_deref());
    let answered_by = reported.and_then(|it| it.name.as_deref()).filter(|name| *name != member);
    if answered_by.is_some() || reported.is_some_and(|it| it.is_primary) {
        return WrongAddress
            .of(Some(member))
            .with("url", response.and_then(|line| line.field("url")))
            .with("answered_by", answered_by);
    }
    let timeline = reported.and_then(|it| it.timeline).or_else(|| facts.timeline(Some(member)));
    let newest = lines.iter().filter_map(|line| line.reported.as_ref()?.timeline).chain(facts.timeline(None)).max();
    match timeline.is_some() && timeline < newest {
        true => TimelineBehind.of(Some(member)).with("timeline", timeline).with("cluster_timeline", newest),
        false => Lag.of(Some(member)).with("limit", facts.maximum_lag()),
    }
}

/// Whether the leader refused a healthy named candidate without a word, which only releases with the bug do.
fn is_quorum_bug(attempt: &Attempt<'_>, facts: &Facts<'_>) -> bool {
    let Some(candidate) = attempt.tried.request.candidate() else { return false };
    let is_fit = |line: &&LogEvent| {
        let reported = line.reported.as_ref().filter(|_| line.field("member") == Some(candidate));
        reported.is_some_and(|it| !it.nofailover && !it.watchdog_failed && !it.is_primary)
    };
    let leader = facts.own_release(attempt.leader()).or(facts.stated);
    // Only releases without the bug log the site of a request, even if it has none.
    let may_be_old = attempt.line(REQUESTED).is_none_or(|line| line.field("site").is_none());
    attempt.lines.iter().any(is_fit) && leader.map_or(may_be_old, KnownBug::refuses_named_candidates)
}

/// What a refusal of the REST API means.
pub(super) fn of_answer(body: &str, attempt: &Attempt<'_>) -> Option<Cause> {
    let (named, candidate) = (attempt.tried.request.leader(), attempt.tried.request.candidate());
    Some(match body {
        "leader name does not match" => {
            OtherLeader.of(named).with("leader", attempt.known_leader.as_deref().filter(|it| Some(*it) != named))
        }
        "candidate name does not match with sync_standby" => not_synchronous(candidate, attempt),
        "candidate does not exists" => NoSuchMember.of(candidate),
        "no auth header received" | "not authenticated" | "Access is denied" | "client certificate required" => {
            AccessDenied.of(None).with("answer", body)
        }
        _ if body.ends_with("can not find sync_standby") => {
            NoSynchronousStandby.of(None).with("site", attempt.tried.request.site.clone())
        }
        _ if body.ends_with("cluster does not have members except leader") => no_other_member(attempt),
        _ if body.ends_with("no good candidates have been found") => {
            let mut asked = rest_api::asked(attempt).into_iter();
            match asked.find_map(|(name, status)| Some((name, status.limitation().ok()??)))? {
                (name, Limitation::NotReachable) => NotReachable.of(Some(name)),
                (name, Limitation::NotWatchdogCapable) => NoWatchdog.of(Some(name)),
                (name, Limitation::NotAllowedToPromote) => Nofailover.of(Some(name)),
            }
        }
        _ if body.ends_with("key into DCS") => DcsWriteFailed.of(None),
        _ if body.contains("in a paused state") => PausedWithoutCandidate.of(None),
        _ => Cause::invalid_request(body),
    })
}
