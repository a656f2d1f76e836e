//! Tells new messages from those that the cluster also logs while it is healthy.

use std::collections::{HashMap, HashSet};

use patrolint_formats::log::stamp::SECOND;
use patrolint_formats::log::{LogLevel, Program};
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::timeline::{LogEvent, is_flood, is_surge};
use patrolint_logs::timing::{NEW_FAILURE, RIGHT_AFTER, SAME_EVENT, SERIES_PAUSE, STREAM_RETRY, Timing};

use crate::history::History;
use crate::history::tracks::Lack;

/// An error that comes less often is a mistake of one client.
const MIN_REPETITIONS: usize = 5;
/// The error of a statement is background once so many series of it have come and gone.
const MAX_RETURNS: usize = 3;

/// The repetitions of an error on one member.
#[derive(Clone, Debug)]
pub(crate) struct ErrorSeries {
    pub events: Vec<usize>,
    pub count: usize,
    pub first: i64,
    pub last: i64,
    pub has_ended: bool,
    /// The end of the series before it, or the start of its log.
    absent_since: i64,
}

/// The kinds of message that are logged in good times.
pub(crate) fn usual_kinds(events: &[LogEvent], is_healthy_at: impl Fn(i64) -> bool) -> HashSet<u64> {
    events
        .iter()
        .filter(|event| event.span().is_some_and(|(first, _)| is_healthy_at(first)))
        .map(|event| event.kind)
        .collect()
}

impl ErrorSeries {
    /// Whether a steady run began one interval after its only line. Folding sees a slow rhythm only from the second line on.
    fn is_first_line_of(&self, run: &LogEvent) -> bool {
        run.span().filter(|_| self.count == 1 && 1 < run.count).is_some_and(|(first, last)| {
            let interval = (last - first) / (run.count as i64 - 1);
            (first - self.last - interval).abs() <= interval / 10
        })
    }

    /// Whether the cluster was healthy without it for several of its pauses.
    fn is_new(&self, pause: i64, history: &History) -> bool {
        3 * pause <= self.first - self.absent_since && history.loops.may_be_calm_between(self.absent_since, self.first)
    }

    /// The second line of a series can come one HA loop after the first.
    fn longest_pause(&self, timing: Timing) -> i64 {
        (2 * (self.last - self.first))
            .checked_div(self.count as i64 - 1)
            .map_or(timing.next_loop(), |it| it.max(SERIES_PAUSE))
    }
}

/// Whether Patroni or PostgreSQL fails at something, ends a session or refuses a write.
fn is_trouble(event: &LogEvent) -> bool {
    let is_own = matches!(event.program, Some(Program::Patroni | Program::Postgres));
    let ends_session = event.level == Some(LogLevel::Fatal) && event.class != EventClass::Client;
    // A change of roles that is made again and again does not take effect.
    let is_stuck =
        matches!(event.id, Some("patroni.sync_assigning" | "patroni.quorum_set" | "patroni.promoted_with_lock"));
    is_own
        && (event.is_error()
            || ends_session
            || is_stuck
            || matches!(
                event.id,
                Some("postgres.read_only" | "postgres.lock_not_available" | "postgres.tls_handshake_failed")
            ))
}

/// Whether a statement failed for a reason that can be the application's own.
pub(crate) fn is_failed_statement(event: &LogEvent) -> bool {
    event.class == EventClass::Client
        && event.program == Some(Program::Postgres)
        && event.level >= Some(LogLevel::Error)
        && !is_trouble(event)
}

/// An application takes its usual errors along to a new primary.
fn series_key(event: &LogEvent) -> (Option<&str>, u64) {
    (event.writer().filter(|_| !is_failed_statement(event)), event.kind)
}

/// Groups the events that are `meant` into series. `goes_on` says whether an event continues one.
fn series(
    events: &[LogEvent],
    is_meant: impl Fn(usize, &LogEvent) -> bool,
    goes_on: impl Fn(&ErrorSeries, &LogEvent, i64) -> bool,
) -> Vec<ErrorSeries> {
    let (mut all, mut latest, mut starts) = (Vec::<ErrorSeries>::new(), HashMap::new(), HashMap::new());
    for (index, event) in events.iter().enumerate() {
        let Some((first, last)) = event.span() else { continue };
        // Its log begins with the first line of its program or of its file.
        let mut start_of = |program, file| *starts.entry((event.writer(), program, file)).or_insert(first);
        let start = start_of(event.program, None).min(start_of(None, Some(event.place.file)));
        if !is_meant(index, event) {
            continue;
        }
        // A flood is new although the application has made the same mistake now and then.
        let is_comparable = |it: &&mut ErrorSeries| {
            !is_failed_statement(event) || !is_surge((event.count, last - first), (it.count, first - it.first))
        };
        match latest.get(&series_key(event)).map(|at: &usize| &mut all[*at]).filter(is_comparable) {
            Some(series) if goes_on(series, event, first - series.last) => {
                series.events.push(index);
                (series.count, series.last) = (series.count + event.count, series.last.max(last));
            }
            earlier => {
                let absent_since = earlier.map_or(start, |series| series.last);
                latest.insert(series_key(event), all.len());
                let events = vec![index];
                all.push(ErrorSeries { events, count: event.count, first, last, has_ended: false, absent_since });
            }
        }
    }
    all
}

/// The errors that repeat, and that a member did not log while it was healthy just before.
pub(super) fn new_errors(events: &[LogEvent], history: &History) -> Vec<ErrorSeries> {
    // A standby loses its primary in every outage.
    let is_of_outage = |it: &LogEvent| {
        it.shown.stream == Some(false)
            && it
                .span()
                .is_some_and(|(first, last)| history.outages.has_any_at(first) && history.outages.has_any_at(last))
    };
    let is_meant = |_, it: &LogEvent| (is_trouble(it) || is_failed_statement(it)) && !is_of_outage(it);
    let mut all = series(events, is_meant, |it, event, pause| {
        pause <= it.longest_pause(history.timing) || it.is_first_line_of(event)
    });
    let mut returns = HashMap::new();
    all.retain_mut(|it| {
        let (event, pause) = (&events[it.events[0]], it.longest_pause(history.timing));
        if it.count < MIN_REPETITIONS || is_failed_statement(event) && !is_flood(it.count, it.last - it.first) {
            return false;
        }
        it.has_ended = pause < history.end - it.last;
        let count = returns.entry(series_key(event)).and_modify(|count| *count += 1).or_insert(0);
        (event.class != EventClass::Client || *count < MAX_RETURNS)
            && SAME_EVENT <= it.last - it.first
            && it.is_new(pause, history)
    });
    all
}

/// Whether PostgreSQL has refused a login or a write.
fn is_refusal(event: &LogEvent) -> bool {
    is_refused_login(event) || event.is("postgres.read_only")
}

/// Whether PostgreSQL has refused a login.
pub(crate) fn is_refused_login(event: &LogEvent) -> bool {
    event.level == Some(LogLevel::Fatal) && event.field("user").is_some()
}

fn is_dense(run: &LogEvent) -> bool {
    MIN_REPETITIONS <= run.count && run.interval() < RIGHT_AFTER
}

/// Whether this is a dense run of errors that clients get from PostgreSQL, new or not.
pub(crate) fn is_run_of_client_errors(run: &LogEvent) -> bool {
    run.program == Some(Program::Postgres) && (is_refusal(run) || is_failed_statement(run)) && is_dense(run)
}

/// The first flood of refused logins, writes or statements that a log does not show to be usual.
///
/// Refused logins and writes are never usual while they last. Failed statements are if they go on through a long log.
pub(super) fn doubtful_flood<'e>(events: &'e [LogEvent], history: &History) -> Option<&'e LogEvent> {
    let mut starts = HashMap::new();
    events.iter().filter(|event| event.program == Some(Program::Postgres)).find(|event| {
        let Some((first, last)) = event.span() else { return false };
        let start = *starts.entry(event.writer()).or_insert(first);
        if is_refusal(event) {
            return is_dense(event) && history.end - last <= STREAM_RETRY;
        }
        let is_early = first - start < 3 * SERIES_PAUSE.max(history.timing.loop_wait());
        is_failed_statement(event) && is_flood(event.count, last - first) && is_early && last - start < NEW_FAILURE / 2
    })
}

/// The last line of a FATAL that is routine once, if it is new and has kept coming, but too irregularly to form one series.
pub(super) fn sporadic_fatal<'e>(events: &'e [LogEvent], history: &History) -> Option<&'e LogEvent> {
    let in_series = HashSet::<&usize>::from_iter(history.new_errors.iter().flat_map(|it| &it.events));
    let is_of_restart = |event: &LogEvent, (first, last): (i64, i64)| {
        let down = history.tracks.next_interruption(event.writer().unwrap_or_default(), Lack::Down, first);
        history.outages.has_any_at(first) || down.is_some_and(|it| it.from <= last + SECOND)
    };
    let is_meant = |index, it: &LogEvent| {
        it.level == Some(LogLevel::Fatal)
            && it.program == Some(Program::Postgres)
            && !it.is_error()
            && !in_series.contains(&index)
            && it.span().is_some_and(|span| !is_of_restart(it, span))
    };
    let new = series(events, is_meant, |_, _, pause| pause <= NEW_FAILURE).into_iter().filter(|it| {
        let runs = Vec::from_iter(it.events.iter().filter_map(|index| Some((&events[*index], events[*index].span()?))));
        let pauses = runs
            .array_windows()
            .map(|[(_, one), (_, next)]| next.0 - one.1)
            .chain(runs.iter().map(|(run, _)| run.interval()));
        // One command can end many sessions at once.
        let times = runs.iter().map(|(run, (from, until))| run.count.min(1 + ((until - from) / SERIES_PAUSE) as usize));
        MIN_REPETITIONS <= times.sum() && it.is_new(pauses.max().unwrap_or_default(), history)
    });
    new.max_by_key(|it| it.last).and_then(|it| events.get(*it.events.last()?))
}
