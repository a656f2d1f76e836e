//! Logs that leave out Patroni's healthy loops, because of `log.level`, `log.deduplicate_heartbeat_logs` or a filter.
//!
//! A failing loop logs something, so silence in such a log can be a healthy time. It can also be a stopped Patroni.
//! It therefore keeps two failures apart, but never proves a recovery. The setting can change within one log.

use std::collections::BTreeMap;
use std::ops::Range;

use patrolint_formats::log::stamp::SECOND;
use patrolint_formats::log::{LogLevel, Program};
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::timeline::{LogEvent, Timeline};

/// A log that has healthy loops shows at least so many in a row.
const MIN_RUN: usize = 3;

/// Fewer messages are an excerpt that somebody has shortened by hand, and its pauses mean nothing.
/// That does not hold for a log that is short because of `log.level`.
const MIN_MESSAGES: usize = 25;

/// A time in which the Patroni of one member logs nothing about its loops.
struct Pause<'e> {
    time: Range<i64>,
    before: &'e LogEvent,
    /// `None` at the end of the log.
    after: Option<&'e LogEvent>,
}

struct MemberLog<'e> {
    pauses: Vec<Pause<'e>>,
    /// The start of each run of healthy loops that shows them to be logged.
    runs: Vec<i64>,
    ends_healthy: bool,
}

/// The silences in the logs that omit healthy loops, by member. An unknown member is `""`. Only a pause of more than `shortest` is a silence.
pub(super) fn silences(timeline: &Timeline, shortest: i64) -> BTreeMap<&str, Vec<Range<i64>>> {
    let (events, slowest) = (&timeline.events, timeline.timing.lookback());
    let of_cluster = events.iter().filter(|it| matches!(it.program, Some(Program::Patroni | Program::Postgres)));
    let has_info = events.iter().any(|it| it.program == Some(Program::Patroni) && it.level < Some(LogLevel::Warning));
    if has_info && of_cluster.clone().map(|it| it.count).sum::<usize>() < MIN_MESSAGES {
        return BTreeMap::new();
    }
    let end = of_cluster.filter_map(LogEvent::last_micros).max().unwrap_or_default();
    let lines = lines_by_member(events);
    let pauses = Vec::from_iter(lines.values().map(|own| pauses(own, shortest, slowest)));
    // Before 2.1.0 and at the level DEBUG, Patroni names the lock owner in every loop. One long pause is then a stop.
    let may_deduplicate =
        1 < pauses.iter().flatten().filter(|it| shortest < it.time.end.min(end) - it.time.start).count();
    let logs = BTreeMap::from_iter(lines.iter().zip(pauses).map(|((member, own), pauses)| {
        let last = own.iter().filter(|it| !is_usual(it)).max_by_key(|it| it.last_micros());
        let runs = healthy_runs(own, may_deduplicate);
        (*member, MemberLog { pauses, runs, ends_healthy: last.is_none_or(|it| it.is_healthy_loop()) })
    }));
    let until = |end| silences_until(&logs, end, shortest);
    // Beside logs that have healthy loops, a log that ends early more likely shows a stopped Patroni.
    // A log that ends before the latest pause of another one does not show whether they were still logged.
    let last_pause = logs.values().filter_map(MemberLog::last_pause).max();
    let goes_on = |log: &MemberLog<'_>| last_pause.is_none_or(|start| start + shortest < log.end());
    if logs.values().any(|log| log.ends_with_loops() && goes_on(log)) {
        return until(i64::MIN);
    }
    let found = until(end);
    // Nothing follows the first healthy loop, so the logs can have been copied at any later time, unless PostgreSQL's go on.
    let mut of_patroni = lines.values().flatten().filter(|it| !is_usual(it)).filter_map(|it| it.last_micros());
    let is_end_unknown = of_patroni.any(|last| end - last < shortest / 2);
    if is_end_unknown && found.values().flatten().any(|it| it.end < end) && logs.values().all(|log| log.ends_healthy) {
        return until(end + 2 * shortest);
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

/// The pauses that can hide healthy loops. The last one of each log lasts until `end`.
///
/// One pause between healthy loops is a stall, unless another log omits its loops at that time.
fn silences_until<'e>(
    logs: &BTreeMap<&'e str, MemberLog<'_>>,
    end: i64,
    shortest: i64,
) -> BTreeMap<&'e str, Vec<Range<i64>>> {
    let (mut found, mut single) = (BTreeMap::<&str, Vec<Range<i64>>>::new(), Vec::new());
    for (member, log) in logs {
        let pauses = log.pauses.iter().map(|it| it.time.start..it.after.map_or(end, |_| it.time.end));
        let pauses = Vec::from_iter(pauses.filter(|it| it.start + shortest < it.end));
        let own = found.entry(member).or_default();
        for between_runs in pauses.chunk_by(|one, other| log.runs_before(one.start) == log.runs_before(other.start)) {
            match between_runs {
                [pause] if 0 < log.runs_before(pause.start) => single.push((*member, pause.clone())),
                _ => own.extend_from_slice(between_runs),
            }
        }
    }
    single.retain(|(_, pause)| {
        let mut next = found.values().filter_map(|own| own.get(own.partition_point(|it| it.end <= pause.start)));
        next.any(|it| it.start < pause.end)
    });
    single.into_iter().for_each(|(member, pause)| found.entry(member).or_default().push(pause));
    found.values_mut().for_each(|own| own.sort_by_key(|it| it.start));
    found.retain(|member, own| !own.is_empty() || logs[member].runs.is_empty());
    found
}

impl MemberLog<'_> {
    /// Whether a run of healthy loops follows its last pause.
    fn ends_with_loops(&self) -> bool {
        self.last_pause() < self.runs.last().copied()
    }

    /// The start of the last pause after which it goes on.
    fn last_pause(&self) -> Option<i64> {
        self.pauses.iter().rfind(|it| it.after.is_some()).map(|it| it.time.start)
    }

    /// When it last says anything about its loops.
    fn end(&self) -> i64 {
        self.pauses.last().map_or(i64::MIN, |endless| endless.time.start)
    }

    fn runs_before(&self, time: i64) -> usize {
        self.runs.partition_point(|start| *start < time)
    }
}

fn lines_by_member(events: &[LogEvent]) -> BTreeMap<&str, Vec<&LogEvent>> {
    let mut lines = BTreeMap::<&str, Vec<&LogEvent>>::new();
    for event in events.iter().filter(|it| it.program == Some(Program::Patroni) && !it.is_time_borrowed) {
        lines.entry(event.writer().unwrap_or_default()).or_default().push(event);
    }
    // Patroni names itself only at the level INFO. Beside a log with a name, the other lines can be part of that log.
    if 1 < lines.len() {
        lines.remove("");
    }
    lines
}

/// Patroni repeats a deduplicated heartbeat if the loop has logged something else, and then names the lock owner first.
///
/// Source: patroni/log.py, `PatroniLogger.run`, 4.1.5.
fn healthy_runs(lines: &[&LogEvent], may_deduplicate: bool) -> Vec<i64> {
    let owners = Vec::from_iter(lines.iter().filter(|it| it.has("patroni.lock_owner")).filter_map(|it| it.span()));
    let names_owner = |(first, last): (i64, i64)| {
        let before_end = &owners[..owners.partition_point(|(from, _)| *from < last)];
        before_end.iter().rev().take(MIN_RUN).any(|(_, until)| first < *until)
    };
    let runs = lines.iter().filter(|it| it.is_healthy_loop() && MIN_RUN <= it.count).filter_map(|it| it.span());
    runs.filter(|run| !(may_deduplicate && names_owner(*run))).map(|(first, _)| first).collect()
}

/// Whether such a line also comes in a healthy time, for example from the REST API.
fn is_usual(event: &LogEvent) -> bool {
    matches!(event.class, EventClass::Routine | EventClass::Client)
}

/// The long pauses that are no slow loops, and the endless one after the last line. No loop takes longer than `slowest`.
fn pauses<'e>(lines: &[&'e LogEvent], shortest: i64, slowest: i64) -> Vec<Pause<'e>> {
    let mut spans = Vec::new();
    for event in lines {
        // The first line shows that the log has begun, whatever it says.
        if !is_usual(event) || begins_process(event) || spans.is_empty() {
            spans.extend(logged_spans(event, shortest, slowest).into_iter().map(|span| (span, *event)));
        }
    }
    spans.sort_by_key(|(span, _)| span.start);
    let Some((mut logged_until, mut before)) = spans.first().map(|(span, event)| (span.end, *event)) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for (span, event) in spans {
        if shortest < span.start - logged_until {
            found.push(Pause { time: logged_until..span.start, before, after: Some(event) });
        }
        if logged_until <= span.end {
            (logged_until, before) = (span.end, event);
        }
    }
    let mut is_loop = vec![false; found.len()];
    for index in (1..found.len()).filter(|index| are_slow_loops(&found[index - 1], &found[*index], shortest, slowest)) {
        is_loop[index - 1..=index].fill(true);
    }
    let others = found.into_iter().zip(is_loop).filter(|(_, is_loop)| !is_loop).map(|(pause, _)| pause);
    others.chain([Pause { time: logged_until..i64::MAX, before, after: None }]).collect()
}

/// The times that a run of lines fills. Only its first and its last line have a known time.
fn logged_spans(event: &LogEvent, shortest: i64, slowest: i64) -> Vec<Range<i64>> {
    let Some((first, last)) = event.span() else { return Vec::new() };
    let step = event.interval();
    if is_usual(event) {
        vec![first..first]
    } else if step <= shortest {
        vec![first..last]
    } else if MIN_RUN <= event.count && step <= slowest && is_of_failing_loop(event) {
        // Two equal pauses show the rhythm, also for a single line before the run.
        vec![first..first, first + step..first + step, first + 2 * step..last]
    } else {
        vec![first..first, last..last]
    }
}

/// Whether two pauses are equally long, and follow the same line of a failing loop.
fn are_slow_loops(one: &Pause<'_>, other: &Pause<'_>, shortest: i64, slowest: i64) -> bool {
    let [first, second] = [one, other].map(|it| it.time.end - it.time.start);
    (first - second).abs() <= first / 10
        && second <= slowest
        && other.time.start - one.time.end < shortest / 2
        && is_of_failing_loop(other.before)
        && one.before.id == other.before.id
}

fn is_of_failing_loop(event: &LogEvent) -> bool {
    event.class == EventClass::Failure || event.has("patroni.loop_slow")
}
