//! Logs that leave out Patroni's healthy loops, because of `log.level`, `log.deduplicate_heartbeat_logs` or a filter.
//!
//! A failing loop logs something, so silence in such a log can be a healthy time. It can also be a stopped Patroni.
//! It therefore keeps two failures apart, but never proves a recovery.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::logs::message::catalogue::EventClass;
use crate::logs::timeline::LogEvent;
use crate::parse::log::stamp::SECOND;
use crate::parse::log::{LogLevel, Program};

/// A log that has healthy loops shows at least so many in a row.
const MIN_RUN: usize = 3;

/// Fewer messages are an excerpt that somebody has shortened by hand, and its pauses mean nothing.
const MIN_MESSAGES: usize = 25;

/// The silences in the logs that omit healthy loops, by member. An unknown member is `""`. Only a pause of more than `shortest` is a silence.
pub(super) fn silences(
    events: &[LogEvent],
    is_healthy: fn(&LogEvent) -> bool,
    shortest: i64,
) -> BTreeMap<&str, Vec<Range<i64>>> {
    let of_cluster = events.iter().filter(|it| matches!(it.program, Some(Program::Patroni | Program::Postgres)));
    if of_cluster.clone().map(|it| it.count).sum::<usize>() < MIN_MESSAGES {
        return BTreeMap::new();
    }
    let mut logs = BTreeMap::<&str, Vec<&LogEvent>>::new();
    for event in events.iter().filter(|it| it.program == Some(Program::Patroni) && !it.is_time_borrowed) {
        logs.entry(event.writer().unwrap_or_default()).or_default().push(event);
    }
    // Patroni names itself only at the level INFO. Beside a log with a name, the other lines can be part of that log.
    if 1 < logs.len() {
        logs.remove("");
    }
    let end = of_cluster.filter_map(LogEvent::last_micros).max().unwrap_or_default();
    let members = logs.len();
    let last_lines = logs.values().map(|log| log.iter().filter(|it| !is_usual(it)).max_by_key(|it| it.last_micros()));
    let ends_healthy = last_lines.flatten().all(|it| is_healthy(it));
    logs.retain(|_, log| can_omit_loops(log, is_healthy));
    let of_logs = |end| BTreeMap::from_iter(logs.iter().map(|(member, log)| (*member, of_log(log, end, shortest))));
    let mut found = of_logs(end);
    let count: usize = found.values().map(Vec::len).sum();
    // Before 2.1.0 and at the level DEBUG, Patroni names the lock owner in every loop. One silence is then a stop.
    found.retain(|member, _| 1 < count || runs(&logs[member], is_healthy).next().is_none());
    if found.len() < members {
        // Beside logs that have healthy loops, a log that ends early more likely shows a stopped Patroni.
        found.values_mut().for_each(|own| own.retain(|silence| silence.end < end));
    } else if 0 < count && ends_healthy {
        // Nothing follows the first healthy loop, so the logs can have been copied at any later time.
        found = of_logs(end + 2 * shortest);
    }
    found
}

/// A failing loop can wait for the DCS or for other members before it logs anything.
pub(super) fn shortest_silence(loop_micros: i64) -> i64 {
    (loop_micros * 3 / 2).max(10 * SECOND)
}

/// Whether Patroni logs this when it starts.
pub(crate) fn begins_process(event: &LogEvent) -> bool {
    event.has("patroni.process_started")
        || event.has("patroni.thread_settings")
        || event.text.starts_with("Selected new etcd server")
        || event.text.starts_with("No PostgreSQL configuration")
}

/// Patroni repeats a deduplicated heartbeat if the loop has logged something else, and then names the lock owner first.
///
/// Source: patroni/log.py, `PatroniLogger.run`, 4.1.5.
fn can_omit_loops(log: &[&LogEvent], is_healthy: fn(&LogEvent) -> bool) -> bool {
    let owners = Vec::from_iter(log.iter().filter(|it| it.has("patroni.lock_owner")).filter_map(|it| it.span()));
    let names_owner = |(first, last): (i64, i64)| {
        let before_end = &owners[..owners.partition_point(|(from, _)| *from < last)];
        before_end.iter().rev().take(MIN_RUN).any(|(_, until)| first < *until)
    };
    runs(log, is_healthy).all(names_owner)
}

/// The first and the last time of each run of healthy loops.
fn runs(log: &[&LogEvent], is_healthy: fn(&LogEvent) -> bool) -> impl Iterator<Item = (i64, i64)> {
    log.iter().filter(move |it| is_healthy(it) && MIN_RUN <= it.count).filter_map(|it| it.span())
}

/// Whether such a line also comes in a healthy time, for example from the REST API.
fn is_usual(event: &LogEvent) -> bool {
    matches!(event.class, EventClass::Routine | EventClass::Client)
}

fn of_log(log: &[&LogEvent], end: i64, shortest: i64) -> Vec<Range<i64>> {
    let mut lines = Vec::new();
    for event in log {
        let Some((first, last)) = event.span() else { continue };
        let is_usual = is_usual(event);
        // The first line shows that the log has begun, whatever it says.
        if is_usual && !begins_process(event) && !lines.is_empty() {
            continue;
        }
        let is_dense = !is_usual && last - first <= shortest * (event.count as i64 - 1);
        lines.push((first, if is_dense { last } else { first }, *event));
        lines.extend((!is_usual).then_some((last, last, *event)));
    }
    lines.sort_by_key(|(first, ..)| *first);
    let Some(&(_, mut logged_until, mut previous)) = lines.first() else { return Vec::new() };
    let mut found = Vec::new();
    for (first, last, event) in lines {
        // An exception that ends Patroni is printed without a level.
        let is_fatal = previous.is_error() && previous.level.is_none_or(|level| LogLevel::Error < level);
        if shortest < first - logged_until && !(is_fatal && begins_process(event)) {
            found.push(logged_until..first);
        }
        if logged_until <= last {
            (logged_until, previous) = (last, event);
        }
    }
    found.extend((shortest < end - logged_until).then_some(logged_until..end));
    found
}
