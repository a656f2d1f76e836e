//! Tells new messages from those that the cluster also logs while it is healthy.

use std::collections::HashMap;

use crate::diagnosis::history::History;
use crate::evidence::log::timeline::LogEvent;
use crate::model::message::catalogue::EventClass;
use crate::parse::log::stamp::SECOND;
use crate::parse::log::{LogLevel, Program};

/// An error that comes less often is a mistake of one client.
const MIN_REPETITIONS: usize = 5;
const MIN_SERIES_MICROS: i64 = 5 * SECOND;

/// A series has ended after three of its intervals, and at least this long.
const MIN_PAUSE_MICROS: i64 = 6 * SECOND;

/// The repetitions of an error that a member did not log while it was healthy just before.
#[derive(Debug)]
pub(crate) struct ErrorSeries {
    pub events: Vec<usize>,
    pub count: usize,
    pub first: i64,
    pub last: i64,
    pub has_ended: bool,
}

/// For each kind of message, the first time at which it was logged in good times.
#[derive(Debug, Default)]
pub(crate) struct Background(HashMap<u64, i64>);

impl Background {
    pub(crate) fn of(events: &[LogEvent], is_healthy_at: impl Fn(i64) -> bool) -> Self {
        let mut since = HashMap::new();
        for event in events {
            if let Some((first, _)) = event.span().filter(|(first, _)| is_healthy_at(*first)) {
                since.entry(event.kind).or_insert(first);
            }
        }
        Self(since)
    }

    /// Whether such a message was usual before this time.
    pub(crate) fn has(&self, event: &LogEvent, time: i64) -> bool {
        self.0.get(&event.kind).is_some_and(|since| *since < time)
    }
}

impl ErrorSeries {
    fn longest_pause(&self) -> i64 {
        MIN_PAUSE_MICROS.max(3 * (self.last - self.first) / (self.count as i64 - 1).max(1))
    }
}

/// Whether Patroni or PostgreSQL fails at something, ends a session or refuses a write.
fn is_trouble(event: &LogEvent) -> bool {
    let is_own = matches!(event.program, Some(Program::Patroni | Program::Postgres));
    let ends_session = event.level == Some(LogLevel::Fatal) && event.class != EventClass::Client;
    is_own && (event.is_error() || ends_session || event.id == Some("postgres.read_only"))
}

pub(crate) fn new_errors(events: &[LogEvent], history: &History) -> Vec<ErrorSeries> {
    let (mut all, mut latest, mut starts) = (Vec::<(i64, ErrorSeries)>::new(), HashMap::new(), HashMap::new());
    for (index, event) in events.iter().enumerate() {
        let Some((first, last)) = event.span() else { continue };
        let start = *starts.entry((event.writer(), event.program)).or_insert(first);
        if !is_trouble(event) {
            continue;
        }
        let key = (event.writer(), event.kind);
        match latest.get(&key).map(|at: &usize| &mut all[*at].1) {
            Some(series) if first - series.last <= series.longest_pause() => {
                series.events.push(index);
                (series.count, series.last) = (series.count + event.count, series.last.max(last));
            }
            earlier => {
                let absent_since = earlier.map_or(start, |series| series.last);
                latest.insert(key, all.len());
                all.push((
                    absent_since,
                    ErrorSeries { events: vec![index], count: event.count, first, last, has_ended: false },
                ));
            }
        }
    }
    all.retain(|(absent_since, it)| {
        MIN_REPETITIONS <= it.count
            && MIN_SERIES_MICROS <= it.last - it.first
            && history.loops.is_calm_between(*absent_since + 2 * it.longest_pause(), it.first)
    });
    all.into_iter().map(|(_, it)| ErrorSeries { has_ended: it.longest_pause() < history.end - it.last, ..it }).collect()
}
