//! What Patroni's healthy loops show after a stop of PostgreSQL. A server that was restarted between two loops may log to a new file.

use std::collections::HashMap;

use crate::diagnosis::history::loops::is_healthy_loop;
use crate::diagnosis::history::shutdowns::{STOPS, is_smart_request};
use crate::logs::timeline::LogEvent;
use crate::parse::log::stamp::SECOND;

/// A start that is logged this long after the next loop is still the one that the loop saw.
const SLACK_MICROS: i64 = 15 * SECOND;

/// A healthy loop that shows a running server.
struct Return {
    /// The event of its run.
    run: usize,
    /// The latest time that it can have.
    time: i64,
    follows_start: bool,
}

/// The first healthy loop after each stop or unfinished start within a run of them, as the run's event and the latest time of that loop.
pub(super) fn unlogged_returns(events: &[LogEvent]) -> Vec<(usize, i64)> {
    let mut runs = HashMap::<&str, usize>::new();
    let mut found = HashMap::<&str, Vec<Return>>::new();
    for (index, event) in events.iter().enumerate() {
        let Some((member, (time, _))) = event.writer().zip(event.span()) else { continue };
        let next = |follows_start| {
            let run = *runs.get(member)?;
            Some(Return { run, time: next_loop(&events[run], time)?, follows_start })
        };
        if is_healthy_loop(event) {
            runs.insert(member, index);
        } else if STOPS.iter().any(|id| event.has(id)) && !is_smart_request(event) {
            found.entry(member).or_default().extend(next(false));
        } else if event.has("postgres.starting") {
            // The log of the start says more than the loops, whose clock can differ.
            let own = found.entry(member).or_default();
            let last = own.last().filter(|it| !it.follows_start).map_or(time, |it| it.time);
            while own.pop_if(|it| last <= it.time + SLACK_MICROS).is_some() {}
            own.extend(next(true));
        } else if event.has("postgres.ready") || event.has("postgres.ready_read_only") {
            let own = found.entry(member).or_default();
            // Recovery can take any time. After the run, this can be the end of a promotion instead.
            own.pop_if(|it| it.follows_start && Some(time) <= events[it.run].last_micros());
            while own.pop_if(|it| time <= it.time + SLACK_MICROS).is_some() {}
        }
    }
    let mut found = Vec::from_iter(found.into_values().flatten().map(|it| (it.run, it.time)));
    found.sort_unstable();
    found
}

/// A loop within a second of the stop can have begun before it.
fn next_loop(run: &LogEvent, stop: i64) -> Option<i64> {
    let (first, last) = run.span()?;
    let next = stop + SECOND + (last - first) / (run.count as i64 - 1).max(1);
    (next < last).then_some(next)
}
