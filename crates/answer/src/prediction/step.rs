//! Words for the steps of a decision.

use patrolint_decision::loop_failure::LoopFailure;
use patrolint_decision::prediction::NotSent;
use patrolint_decision::step::Step;
use patrolint_model::cluster::{Limitation, Raised, ReportedTimeline, Silence};

use crate::phrase::{agreeing, exact_wal_size, listed, wal_size};

/// Why a leader refuses when there is no better reason.
pub(super) const NO_HEALTHY_MEMBER: &str = "there is no healthy replica to promote";
pub(super) const NO_DCS: &str = "the DCS is down, so it cannot store a request or a leader key";
pub(super) const PAUSED_WITHOUT_CANDIDATE: &str = "the cluster is paused, so the request must name a candidate";

/// A step as a clause.
pub fn explain(step: &Step<'_>) -> String {
    clause(step, wal_size)
}

/// The same with exact amounts of WAL.
pub(super) fn explain_exactly(step: &Step<'_>) -> String {
    clause(step, exact_wal_size)
}

fn clause(step: &Step<'_>, size: fn(i128) -> String) -> String {
    let lags = |who: &str, lag: i128, allowed: i128| {
        if lag <= allowed {
            return format!("{who} may be further behind than maximum_lag_on_failover allows ({})", size(allowed));
        }
        format!("{who} is {} behind the leader, and maximum_lag_on_failover allows {}", size(lag), size(allowed))
    };
    match step {
        Step::Demoting => "it shuts PostgreSQL down".to_owned(),
        Step::HistoryUnreadable(_) => "/history contains no timeline".to_owned(),
        Step::CheckpointMissing { member, bytes } => {
            format!("{member} is missing the last {} of WAL before the shutdown", size(*bytes))
        }
        Step::NoCandidates(_) => "no replica is eligible for promotion".to_owned(),
        Step::CandidateNotSync { candidate, sync_standby, .. } => format!(
            "{candidate} is not an eligible synchronous standby (/sync lists {})",
            sync_standby.filter(|names| !names.is_empty()).unwrap_or("none")
        ),
        Step::Limited { member, limitation } => {
            format!("{member} cannot be promoted because {}", self::limitation(*limitation))
        }
        Step::NoVote { member, limitation } => {
            format!("{member} cannot vote because {}", self::limitation(*limitation))
        }
        Step::Lagging { member, lag_bytes, allowed_bytes } => lags(member, *lag_bytes, *allowed_bytes),
        Step::MemberTimelineBehind { member, timeline: ReportedTimeline::Unknown(_), .. } => {
            format!("{member} does not report its timeline")
        }
        Step::MemberTimelineBehind { member, timeline, cluster_timeline } => {
            format!(
                "{member} is on timeline {timeline}, but the cluster is on {cluster_timeline} according to /history"
            )
        }
        Step::Healthy { member, .. } => format!("{member} is healthy and not too far behind"),
        Step::NotAsked { member } => format!("{member} is not checked, because it is not the named candidate"),
        Step::Votes { start, votes, quorum, .. } => match (quorum.saturating_sub(*start), votes - start) {
            (..=0, _) => "it needs no votes".to_owned(),
            (1, got) => format!("it needs 1 vote for the quorum and gets {got}"),
            (needed, got) => format!("it needs {needed} votes for the quorum and gets {got}"),
        },
        Step::QuorumUnreachable(quorum) => format!("the quorum of {quorum} in /sync cannot be reached"),
        Step::NoHealthyMembers(_) => NO_HEALTHY_MEMBER.to_owned(),
        Step::PausedWithoutCandidate(_) => PAUSED_WITHOUT_CANDIDATE.to_owned(),
        Step::AlreadyLeader(_) => "the candidate is already the leader".to_owned(),
        Step::LeaderNameMismatch { named, leader, .. } => wrong_leader(named, leader),
        Step::CleaningUp => "the request is removed from the DCS".to_owned(),
        Step::Awaiting { scheduled_at, seconds, .. } => {
            format!("the request is scheduled for {scheduled_at}, in {seconds} s")
        }
        Step::Stale { scheduled_at, .. } => format!("{scheduled_at} is in the past, so the request is removed"),
        Step::Due { scheduled_at, .. } => format!("the request for {scheduled_at} is due"),
        Step::IncorrectSchedule(text) => format!("{text} has no time zone, so the request is removed"),
        Step::IAmLagging { lag_bytes, allowed_bytes } => lags("it", *lag_bytes, *allowed_bytes),
        Step::MyTimelineUnknown => "its timeline is unknown".to_owned(),
        Step::MyTimelineBehind { timeline, cluster_timeline }
        | Step::PrimaryTimelineBehind { timeline, cluster_timeline } => {
            format!("it is on timeline {timeline}, but the cluster is on {cluster_timeline} according to /history")
        }
        Step::PrimaryAlive { member, .. } => format!("{member} is still running as a primary"),
        Step::Ahead { member, bytes } => format!("{member} is {} ahead of it", size(*bytes)),
        Step::FormerLeaderAheadIgnored => "the former leader's WAL position is ignored".to_owned(),
        Step::DivergedAheadIgnored { member, cluster_timeline, .. } => {
            format!(
                "the WAL position of {member} is ignored, because it is not on the cluster's timeline {cluster_timeline}"
            )
        }
        Step::HigherPriority { member, theirs, mine } => {
            format!("{member} has the same WAL position and a higher failover_priority ({theirs} against {mine})")
        }
        Step::RequestedSiteFirst { member, requested, .. } => {
            format!("{member} has the same WAL position and is in the requested site {requested}")
        }
        Step::RemoteSiteFirst { member, current, .. } => {
            format!(
                "{member} has the same WAL position and is outside the site {current}, which the leader is to leave"
            )
        }
        Step::CurrentSiteFirst { member, current, .. } => {
            format!("{member} has the same WAL position and is in the last leader's site {current}")
        }
        Step::LeavesSite { current, .. } => format!("no member in the last leader's site {current} has as much WAL"),
        Step::FormerLeaderPriorityIgnored { member, theirs, .. } => {
            format!("the former leader {member} has failover_priority {theirs}, which is ignored")
        }
        Step::Vote { member, .. } => format!("{member} votes for it"),
        Step::FormerLeaderNeedsNoVotes => "the former leader needs no votes".to_owned(),
        Step::WatchdogUnusable(_) => "its watchdog is required but does not work".to_owned(),
        Step::NoFailover => limitation(Limitation::NotAllowedToPromote).to_owned(),
        Step::Starting => "its PostgreSQL is still starting".to_owned(),
        Step::NotRunning => "it is unreachable or its PostgreSQL is down".to_owned(),
        Step::Paused => "the cluster is paused, so there is no leader race".to_owned(),
        Step::FollowsInFailsafe => "it still follows the primary, which is running in failsafe mode".to_owned(),
        Step::PausedForeignSystem => {
            "the cluster is paused, and its system identifier differs from the cluster's".to_owned()
        }
        Step::IsStandbyLeader => "it already replicates from the source of the standby cluster".to_owned(),
        Step::IsPrimary => "it is already running as a primary".to_owned(),
        Step::NotSync => "it is not a synchronous standby (not in /sync)".to_owned(),
        Step::NotInFailsafe => "it is not in /failsafe".to_owned(),
        Step::IAmCandidate => "it is the named candidate".to_owned(),
        Step::LeftToCandidate { candidate, .. } => format!("it gives way to the candidate {candidate}"),
        Step::CandidateUnfit { candidate, limitation, .. } => {
            format!("the candidate {candidate} is {}, so the leader race is open to other members", limitation.text())
        }
        Step::CandidateGone(_) => "the candidate is not a member, so the request is removed".to_owned(),
        Step::LeftToOthers => "it was the leader and gives way to the other members".to_owned(),
        Step::OnlyMeLeft => "it was the leader, and no other member can be promoted".to_owned(),
        Step::LoopFails(failure) => {
            let fixed =
                failure.fixed_in().map(|release| format!(", a bug that Patroni {release} fixes")).unwrap_or_default();
            format!("its HA loop fails with {} {}{fixed}", failure.raised().class, loop_failure(failure))
        }
    }
}

/// What makes a node's HA loop fail. This is part of the message of PTL813, so a new word in it invalidates stored baselines.
pub fn loop_failure(failure: &LoopFailure<'_>) -> String {
    match failure {
        LoopFailure::NoLeader { downstream } => {
            format!("while there is no leader and {downstream} replicates from it (replicatefrom)")
        }
        LoopFailure::Circle { through, is_own: true } => format!("as {through} replicates from itself (replicatefrom)"),
        LoopFailure::Circle { through, is_own: false } => {
            format!("as {through} is in a circle of members that replicate from one another (replicatefrom)")
        }
        LoopFailure::Tags { member, .. } => format!("on the malformed tags of {member}"),
        LoopFailure::Upstream { member, .. } => format!("as replicatefrom of {member} is not a text"),
        LoopFailure::Setting(setting) => format!("as {} in /config is not a mapping", setting.setting),
    }
}

/// Why a limitation keeps a node from voting, in words.
pub(crate) fn limitation(limitation: Limitation) -> &'static str {
    match limitation {
        Limitation::NotReachable => "its REST API does not respond",
        Limitation::NotAllowedToPromote => "it is tagged nofailover (or failover_priority 0)",
        Limitation::NotWatchdogCapable => "its watchdog is required but has failed",
    }
}

/// Why there is no answer of a member's REST API, or none that Patroni can use.
pub(crate) fn silence(why: &Silence) -> String {
    let fixed = match why {
        Silence::NoAnswer => "its REST API does not respond",
        Silence::Failed(error) => return error.clone(),
        Silence::NoKey(name) => return format!("there is no key members/{name} in the DCS"),
        Silence::NotJson => "its REST response is not JSON",
        Silence::NotMapping => "its REST response is not a JSON object",
        Silence::NoRole => "its REST response has no role",
        Silence::NotRunning(_) if why.is_failed_query() => {
            "its REST API cannot query PostgreSQL (state 'unknown'), so it reports no WAL position"
        }
        Silence::NotRunning(state) => {
            let state = state.as_ref().map(|state| format!(" (state '{state}')")).unwrap_or_default();
            return format!("its PostgreSQL is not running{state}, so it reports no WAL position");
        }
        Silence::OddPosition => "the WAL position in its REST response is not a number",
        Silence::ShutDown => "its PostgreSQL has been shut down",
        Silence::Lost => "it is down in this scenario",
    };
    fixed.to_owned()
}

/// Why a request cannot be sent to the REST API.
pub(super) fn not_sent(why: &NotSent) -> String {
    match why {
        NotSent::NoMember => "there is no member to receive it".to_owned(),
        NotSent::NoUrl(node) => format!("{node} has no api_url in the DCS"),
        NotSent::Silent(node, why) => format!("{node} does not serve its REST API ({})", silence(why)),
    }
}

pub(super) fn wrong_leader(named: &str, leader: &str) -> String {
    format!("the request names {named} as the leader, but the leader is {leader}")
}

pub(super) fn no_majority(nodes: &[String]) -> String {
    let hosts = agreeing(nodes, "host", "hosts");
    format!("the DCS has no majority without the {hosts} of {}, so no member can hold the leader key", listed(nodes))
}

pub(super) fn fails(raised: &Raised) -> String {
    format!("Patroni fails on malformed data with {raised}")
}

pub(super) fn loop_fails(raised: &Raised) -> String {
    format!("its HA loop fails with {raised}")
}
