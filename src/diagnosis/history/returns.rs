//! What Patroni's healthy loops show after a stop of PostgreSQL. A server that was restarted between two loops may log to a new file,
//! and one in a smart shutdown keeps Patroni's session while it refuses new clients.

use std::collections::HashMap;
use std::ops::Range;

use crate::diagnosis::history::loops::is_healthy_loop;
use crate::logs::timeline::LogEvent;
use crate::parse::log::stamp::SECOND;

/// A start that is logged this long after the next loop is still the one that the loop saw.
const SLACK_MICROS: i64 = 15 * SECOND;

const STOPS: [&str; 4] = [
    "postgres.shutdown_requested",
    "postgres.shut_down",
    "postgres.terminating_after_crash",
    "postgres.postmaster_died",
];

/// Other events that show that a shutdown no longer waits.
const AFTER_STOP: [&str; 7] = [
    "postgres.starting",
    "postgres.ready",
    "postgres.ready_read_only",
    "patroni.demotes",
    "patroni.postgres_not_running",
    "patroni.postmaster_started",
    "kernel.boot",
];

/// The first healthy loop after each stop within a run of them, as the run's event and the latest time of that loop.
pub(super) fn unlogged_returns(events: &[LogEvent]) -> Vec<(usize, i64)> {
    let mut runs = HashMap::<&str, usize>::new();
    let mut found = HashMap::<&str, Vec<(usize, i64)>>::new();
    for (index, event) in events.iter().enumerate() {
        let Some((member, (time, _))) = event.writer().zip(event.span()) else { continue };
        if is_healthy_loop(event) {
            runs.insert(member, index);
        } else if STOPS.iter().any(|id| event.has(id)) && !is_smart_shutdown(event) {
            let next = runs.get(member).and_then(|&run| Some((run, next_loop(&events[run], time)?)));
            found.entry(member).or_default().extend(next);
        } else if event.has("postgres.starting") {
            // The log of the start says more than the loops, whose clock can differ.
            let own = found.entry(member).or_default();
            let last = own.last().map_or(0, |(_, next)| *next);
            while own.pop_if(|(_, next)| last <= *next + SLACK_MICROS).is_some() {}
        } else if event.has("postgres.ready") || event.has("postgres.ready_read_only") {
            let own = found.entry(member).or_default();
            while own.pop_if(|(_, next)| time <= *next + SLACK_MICROS).is_some() {}
        }
    }
    let mut found = Vec::from_iter(found.into_values().flatten());
    found.sort_unstable();
    found
}

/// The times in which a member waits for its sessions to end, and its healthy loops prove nothing.
pub(super) struct SmartShutdowns<'e>(HashMap<&'e str, Vec<Range<i64>>>);

impl<'e> SmartShutdowns<'e> {
    pub(super) fn of(events: &'e [LogEvent]) -> Self {
        let mut found = HashMap::<&str, Vec<Range<i64>>>::new();
        for event in events.iter().filter(|it| STOPS.iter().chain(&AFTER_STOP).any(|id| it.has(id))) {
            let Some((time, _)) = event.span() else { continue };
            let own = found.entry(event.writer().unwrap_or_default()).or_default();
            if let Some(last) = own.last_mut() {
                last.end = last.end.min(time);
            }
            own.extend(is_smart_shutdown(event).then_some(time..i64::MAX));
        }
        Self(found)
    }

    /// Whether the event is a healthy loop, and its member was in a smart shutdown at this time.
    pub(super) fn hide(&self, event: &LogEvent, time: i64) -> bool {
        let own = self.0.get(event.writer().unwrap_or_default()).map_or(&[][..], Vec::as_slice);
        is_healthy_loop(event) && own.get(own.partition_point(|it| it.end <= time)).is_some_and(|it| it.start <= time)
    }
}

fn is_smart_shutdown(event: &LogEvent) -> bool {
    event.has("postgres.shutdown_requested") && event.field("mode") == Some("smart")
}

/// A loop within a second of the stop can have begun before it.
fn next_loop(run: &LogEvent, stop: i64) -> Option<i64> {
    let (first, last) = run.span()?;
    let next = stop + SECOND + (last - first) / (run.count as i64 - 1).max(1);
    (next < last).then_some(next)
}
