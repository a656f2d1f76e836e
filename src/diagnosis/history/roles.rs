//! The role of each member over time, as far as the logs show it.

use std::collections::BTreeMap;

use crate::diagnosis::history::returns::unlogged_returns;
use crate::diagnosis::history::shutdowns::Shutdowns;
use crate::logs::message::catalogue::EventClass;
use crate::logs::timeline::{LogEvent, Timeline};
use crate::parse::log::stamp::SECOND;

/// A member that logs nothing for longer may have lost the leader key, because `ttl` is at least 20 s.
const MAX_SILENCE_MICROS: i64 = 15 * SECOND;

/// The last line before a silence counts for this long, so that the role in a single line can be seen.
const LINE_MICROS: i64 = 2 * SECOND;

/// What a member is at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoggedRole {
    Primary,
    StandbyLeader,
    /// Others name it as the leader, but its own log is not in the input. It may be down while its key lasts.
    KeyHolder,
    Replica,
    Starting,
    /// PostgreSQL is stopped or is shutting down.
    Down,
    Unknown,
}

/// The changes of a member's role in order, each with its time in microseconds since 1970.
pub type RoleChanges = Vec<(i64, LoggedRole)>;

/// A time in which a member wrote to its log without a long pause.
struct Sighting {
    from: i64,
    until: i64,
    role: Option<LoggedRole>,
    /// Whether Patroni writes it at the end of an HA loop.
    is_heartbeat: bool,
}

/// The changes of role for each member.
pub fn role_changes(timeline: &Timeline) -> BTreeMap<&str, RoleChanges> {
    let mut own: BTreeMap<&str, Vec<Sighting>> = BTreeMap::new();
    let mut all: BTreeMap<&str, Vec<Sighting>> = BTreeMap::new();
    let shutdowns = Shutdowns::of(&timeline.events);
    for event in &timeline.events {
        if let Some(member) = &event.member {
            let shown =
                sightings(event, role(event)).into_iter().filter(|it| shutdowns.hiding(event, it.from).is_none());
            own.entry(member).or_default().extend(shown);
        }
        if matches!(event.id, Some("patroni.follows" | "patroni.lock_owner"))
            && let Some(leader) = event.field("leader").filter(|name| !["", "None"].contains(name))
        {
            all.entry(leader).or_default().extend(sightings(event, Some(LoggedRole::KeyHolder)));
        }
    }
    for (run, from) in unlogged_returns(&timeline.events) {
        let run = &timeline.events[run];
        let member = run.member.as_deref().filter(|_| shutdowns.hiding(run, from).is_none());
        let own = member.and_then(|member| own.get_mut(member));
        own.into_iter().for_each(|own| own.push(Sighting { from, until: from, role: role(run), is_heartbeat: true }));
    }
    for (member, shutdown) in shutdowns.lasting() {
        let (Some(own), from) = (own.get_mut(member), shutdown.from) else { continue };
        own.push(Sighting { from, until: from, role: Some(LoggedRole::Down), is_heartbeat: false });
    }
    // A member's own log replaces what others say about it.
    all.extend(own);
    all.into_iter().map(|(member, sightings)| (member, changes(sightings))).collect()
}

/// Whether the `pre_promote` script has just failed.
///
/// Source: patroni/postgresql/__init__.py, `Postgresql._pre_promote`, 4.0.5.
pub(crate) fn cancels_promotion(event: &LogEvent) -> bool {
    event.has("patroni.pre_promote_failed")
        || event.has("patroni.pre_promote_finished") && event.field("code").is_some_and(|code| code != "0")
}

pub(super) fn role(event: &LogEvent) -> Option<LoggedRole> {
    Some(match event.id? {
        "patroni.promoted" | "patroni.promoted_with_lock" if event.text.contains("standby") => {
            LoggedRole::StandbyLeader
        }
        "patroni.leads_standby_cluster" => LoggedRole::StandbyLeader,
        "patroni.leads"
        | "patroni.promoted"
        | "patroni.promoted_with_lock"
        | "patroni.initialized"
        | "patroni.paused_primary_without_key"
        | "postgres.ready" => LoggedRole::Primary,
        "patroni.follows" | "patroni.not_healthiest" | "postgres.ready_read_only" => LoggedRole::Replica,
        "patroni.postmaster_started" | "patroni.still_starting" | "patroni.crash_recovery" => LoggedRole::Starting,
        "patroni.demotes"
        | "patroni.postgres_not_running"
        | "patroni.paused_postgres_stopped"
        | "patroni.start_failed"
        | "patroni.clone_started"
        | "patroni.leader_awaited"
        | "postgres.shutdown_requested"
        | "postgres.shut_down"
        | "postgres.terminating_after_crash"
        | "postgres.postmaster_died"
        | "kernel.boot" => LoggedRole::Down,
        // The promotion did not take place, and the next lines show what the member is.
        _ if cancels_promotion(event) => LoggedRole::Unknown,
        _ => return None,
    })
}

/// The first and the last line of a run. The time between them counts only if the lines are frequent.
fn sightings(event: &LogEvent, role: Option<LoggedRole>) -> Vec<Sighting> {
    let Some(first) = event.time.map(|time| time.micros()) else { return Vec::new() };
    let last = event.until.map_or(first, |time| time.micros()).max(first);
    let is_frequent = (last - first) / (event.count as i64 - 1).max(1) <= MAX_SILENCE_MICROS;
    let is_heartbeat = event.class == EventClass::State;
    vec![
        Sighting { from: first, until: if is_frequent { last } else { first }, role, is_heartbeat },
        Sighting { from: last, until: last, role, is_heartbeat },
    ]
}

/// A member that is down has no reason to write, so only the other roles end when its log falls silent.
fn changes(mut sightings: Vec<Sighting>) -> RoleChanges {
    sightings.sort_by_key(|sighting| sighting.from);
    sightings.push(Sighting { from: i64::MAX, until: i64::MAX, role: None, is_heartbeat: false });
    let (mut changes, mut seen_until) = (vec![(i64::MIN, LoggedRole::Unknown)], i64::MIN);
    for sighting in sightings {
        let down_since = changes.last().filter(|(_, role)| *role == LoggedRole::Down).map(|(time, _)| *time);
        // A loop that began just before PostgreSQL died still reports the old role.
        if sighting.is_heartbeat && down_since.is_some_and(|time| sighting.until < time + SECOND) {
            continue;
        }
        if sighting.from.saturating_sub(seen_until) > MAX_SILENCE_MICROS && down_since.is_none() {
            changes.push((seen_until + LINE_MICROS, LoggedRole::Unknown));
        }
        changes.extend(sighting.role.map(|role| (sighting.from, role)));
        seen_until = seen_until.max(sighting.until);
    }
    changes.dedup_by_key(|(_, role)| *role);
    changes
}
