//! What one line shows about the leader key and the role of its member.

use crate::diagnosis::history::loops::takes_key;
use crate::logs::timeline::LogEvent;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sign<'e> {
    Leads,
    Follows(Option<&'e str>),
    /// A replica in a pause. Either there is no leader, or it has a tag such as `nostream`.
    FollowsNobody,
    KeyIsHeldBy(&'e str),
    KeyIsFree,
    LosesRace,
    Promotes,
    Demotes,
    Starts,
    /// PostgreSQL is promoted, or follows a server that was.
    NewTimeline,
}

/// Source: patroni/ha.py, `Ha.process_unhealthy_cluster`, `Ha.enforce_primary_role` and `Ha.demote`, 4.0.5.
pub(super) fn sign(event: &LogEvent) -> Option<Sign<'_>> {
    let leader = || event.field("leader").filter(|name| !matches!(*name, "" | "None"));
    Some(match event.id?.split_once('.')? {
        ("postgres", "promote_requested" | "timeline_selected" | "timeline_followed") => Sign::NewTimeline,
        ("patroni", name) => match name {
            "leads" | "leads_standby_cluster" => Sign::Leads,
            "follows" => Sign::Follows(leader()),
            "paused_without_leader" => Sign::FollowsNobody,
            "lock_owner" => leader().map_or(Sign::KeyIsFree, Sign::KeyIsHeldBy),
            "not_healthiest" | "not_allowed_to_promote" | "not_ready_for_race" | "race_skipped" => Sign::KeyIsFree,
            "own_lag" | "own_timeline_behind" | "own_timeline_unknown" | "other_ahead" => Sign::KeyIsFree,
            "primary_alive" | "former_leader_ignored" | "other_preferred" | "quorum_vote" => Sign::KeyIsFree,
            "other_candidate_named" | "candidate_unfit" | "key_acquired" | "diverged_member_ignored" => Sign::KeyIsFree,
            "race_lost" | "key_taken" => Sign::LosesRace,
            "promote_in_progress" | "pre_promote_finished" | "promote_postponed" => Sign::Promotes,
            _ if takes_key(event) => Sign::Promotes,
            "steps_down" | "leader_key_released" | "stopped_for_failover" | "promote_cancelled" => Sign::Demotes,
            "promote_cancelled_without_dcs" => Sign::Demotes,
            _ if name.starts_with("demote") || name.starts_with("key_released") => Sign::Demotes,
            "postgres_not_running" | "starts_as_replica" | "postmaster_started" | "leader_awaited" => Sign::Starts,
            "bootstrap_started" | "initialized" | "initialize_key_taken" | "clone_started" => Sign::Starts,
            _ => return None,
        },
        _ => return None,
    })
}

/// Whether a line shows that Patroni starts or sets up PostgreSQL.
pub(crate) fn shows_start(event: &LogEvent) -> bool {
    sign(event) == Some(Sign::Starts)
}

/// Whether a line shows that its member does not have the leader key, or is giving it up.
pub(super) fn lacks_key(event: &LogEvent) -> bool {
    sign(event).is_some_and(|sign| match sign {
        Sign::Follows(_) | Sign::FollowsNobody | Sign::KeyIsFree | Sign::LosesRace | Sign::Demotes => true,
        Sign::KeyIsHeldBy(holder) => event.writer().is_some_and(|writer| writer != holder),
        Sign::Leads | Sign::Promotes | Sign::Starts | Sign::NewTimeline => false,
    })
}
