//! Members whose logs end in the middle of something: a stop, a start, a copy of the data, a broken stream, or HA loops that are not healthy.
//!
//! That can be too brief or too vague for an incident. It still rules out an all-clear.

use std::collections::BTreeMap;

use crate::diagnosis::history::loops::HealthyLoops;
use crate::diagnosis::history::roles::{LoggedRole, role};
use crate::diagnosis::history::service::streams;
use crate::logs::message::catalogue::EventClass;
use crate::logs::run::SAME_END_OF_WAL;
use crate::logs::timeline::{LogEvent, Place};
use crate::parse::log::stamp::SECOND;
use crate::parse::log::{LogLevel, Program};

/// The steps of a stop, a start, a copy or a change of the leader. Patroni logs a promotion before it runs it.
const STEPS: [&str; 26] = [
    "postgres.shutting_down",
    "postgres.reinitializing",
    "postgres.starting",
    "postgres.was_shut_down",
    "postgres.was_interrupted",
    "postgres.crash_recovery",
    "postgres.start_progress",
    "postgres.standby_mode",
    "patroni.action_in_progress",
    "patroni.key_renewed_during_action",
    "patroni.requested_restart_in_progress",
    "patroni.starts_as_replica",
    "patroni.starts_read_only",
    "patroni.starts_as_standby_leader",
    "patroni.primary_start_in_progress",
    "patroni.bootstrap_in_progress",
    "patroni.clone_in_progress",
    "patroni.reinitialize_in_progress",
    "patroni.rewind_started",
    "patroni.rewind_in_progress",
    "patroni.paused_data_directory_empty",
    "patroni.other_candidate_named",
    "patroni.race_skipped",
    "patroni.request_fulfilled",
    "patroni.promoted",
    "patroni.promoted_with_lock",
];

/// Twice the default of `wal_retrieve_retry_interval`.
const REREAD_MICROS: i64 = 10 * SECOND;

/// When an event was last logged: its time, or else its place in the file, and its index.
type Moment = (Option<i64>, Option<Place>, usize);

/// The latest event of each kind that a member has logged.
#[derive(Default)]
struct Latest {
    service: Option<Moment>,
    step: Option<Moment>,
    loop_start: Option<Moment>,
    /// Any other line of Patroni that is not routine.
    news: Option<Moment>,
    /// A standby's loops stay healthy while it receives no WAL, so its stream has signs of its own.
    stream: Option<Moment>,
    broken_stream: Option<Moment>,
    /// Replay can also wait for a query on the standby.
    replay: Option<Moment>,
    held_replay: Option<Moment>,
}

/// Each such member, with the line that shows it. A member without a known name is `""`.
pub(super) fn absent<'e>(
    events: &'e [LogEvent],
    loops: &'e HealthyLoops,
) -> impl Iterator<Item = (&'e str, &'e LogEvent)> {
    let mut members = BTreeMap::<(&str, bool), Latest>::new();
    for (index, event) in events.iter().enumerate() {
        // Lines with a time cannot end what lines without one show, because their order is not known.
        let own = members.entry((event.writer().unwrap_or_default(), event.time.is_none())).or_default();
        for kind in [Latest::of_state, Latest::of_stream, Latest::of_replay] {
            if let Some(latest) = kind(own, event) {
                *latest = Some(moment(index, event)).max(*latest);
            }
        }
    }
    let unfinished =
        move |latest: &Latest| latest.unfinished(events, loops.loop_micros).or_else(|| latest.without_stream());
    members.into_iter().filter_map(move |((member, _), latest)| Some((member, &events[unfinished(&latest)?.2])))
}

/// Whether it shows that PostgreSQL runs on its writer.
pub(super) fn shows_service(event: &LogEvent) -> bool {
    matches!(role(event), Some(LoggedRole::Primary | LoggedRole::StandbyLeader | LoggedRole::Replica))
        || event.class == EventClass::State && event.id != Some("patroni.lock_owner")
        || streams(event) == Some(true)
}

/// Whether a standby does not get past a record, even if it fetches the file again each time.
fn rereads_record(event: &LogEvent) -> bool {
    let is_frequent = || event.span().is_none_or(|(first, last)| last - first < event.count as i64 * REREAD_MICROS);
    2 < event.count
        && (event.kind == SAME_END_OF_WAL || event.id == Some("postgres.wal_record_invalid") && is_frequent())
}

/// Whether systemd stops Patroni or its host. Patroni itself logs nothing then.
fn stops_patroni(event: &LogEvent) -> bool {
    let names_unit = || ["patroni", "Patroni", "high-availability PostgreSQL"].iter().any(|it| event.text.contains(it));
    match event.id {
        Some("systemd.stopping" | "systemd.stopped" | "systemd.deactivated") => names_unit(),
        Some("systemd.shutdown") => event.member.is_some(),
        _ => false,
    }
}

impl Latest {
    fn of_state<'s>(&'s mut self, event: &LogEvent) -> Option<&'s mut Option<Moment>> {
        if stops_patroni(event) {
            return Some(&mut self.step);
        }
        let is_patroni = event.program == Some(Program::Patroni);
        (is_patroni || event.program == Some(Program::Postgres)).then_some(())?;
        // A refusal can be that of another server. `shutdowns` judges those.
        let is_step = event.id.is_some_and(|id| STEPS.contains(&id)) && event.level != Some(LogLevel::Fatal);
        Some(match role(event) {
            Some(LoggedRole::Down | LoggedRole::Starting) => &mut self.step,
            _ if is_step => &mut self.step,
            _ if event.id == Some("patroni.lock_owner") => &mut self.loop_start,
            _ if shows_service(event) => &mut self.service,
            _ if is_patroni && event.class != EventClass::Routine => &mut self.news,
            _ => return None,
        })
    }

    fn of_stream<'s>(&'s mut self, event: &LogEvent) -> Option<&'s mut Option<Moment>> {
        let works = match event.id? {
            // A healthy standby that reads from an archive waits most of the time.
            "postgres.waiting_for_wal" => return None,
            _ if rereads_record(event) => false,
            "postgres.timeline_ended" => false,
            _ => role(event) == Some(LoggedRole::Primary) || streams(event)?,
        };
        Some(if works { &mut self.stream } else { &mut self.broken_stream })
    }

    fn of_replay<'s>(&'s mut self, event: &LogEvent) -> Option<&'s mut Option<Moment>> {
        match event.id? {
            "postgres.recovery_waiting" if event.text.contains("still waiting") => Some(&mut self.held_replay),
            "postgres.recovery_waiting" | "postgres.ready" | "postgres.ready_read_only" => Some(&mut self.replay),
            _ => None,
        }
    }

    fn without_stream(&self) -> Option<Moment> {
        let held = self.held_replay.filter(|it| self.replay < Some(*it));
        self.broken_stream.filter(|it| self.stream < Some(*it)).or(held)
    }

    /// Each loop begins with the owner of the lock. A healthy one ends with the member's role.
    fn unfinished(&self, events: &[LogEvent], loop_micros: i64) -> Option<Moment> {
        let is_open = |it: &Moment| self.service < Some(*it);
        let start = self.loop_start.filter(is_open);
        // The timeline lacks results that are unknown. One start alone can be that of a healthy loop at the end of the file.
        let repeats = |it: &Moment| {
            let served = self.service.and_then(|(time, ..)| time).unwrap_or(i64::MIN);
            events[it.2].span().is_some_and(|(first, last)| 2 * loop_micros <= last - first.max(served))
        };
        self.step.filter(is_open).or(start.and(self.news).filter(is_open)).or(start.filter(repeats))
    }
}

/// Patroni reports a state a little after it saw it, so PostgreSQL's lines of that second count as later.
fn moment(index: usize, event: &LogEvent) -> Moment {
    let delay = if event.program == Some(Program::Patroni) { SECOND } else { 0 };
    let time = event.span().map(|(_, last)| last - delay);
    (time, time.is_none().then_some(event.place), index)
}
