//! Says whose logs a diagnosis rests on, and which period they cover.

use std::collections::BTreeSet;

use patrolint_answer::phrase::listed;
use patrolint_formats::log::Program;
use patrolint_logs::timeline::LogEvent;
use patrolint_model::source_map::one_line;

/// `Read log lines of Patroni (pg1 and pg2) and PostgreSQL (pg1), from 2026-05-19 10:00:00 to 10:20:00.`
pub(super) fn sentence(events: &[LogEvent]) -> Option<String> {
    let programs = [(Program::Patroni, "Patroni"), (Program::Postgres, "PostgreSQL")];
    let (mut sources, mut lines) = (Vec::new(), Vec::new());
    for (program, name) in programs {
        let own = Vec::from_iter(events.iter().filter(|it| it.program == Some(program)));
        let writers = BTreeSet::from_iter(own.iter().filter_map(|it| it.writer()));
        let writers = Vec::from_iter(writers.into_iter().map(|writer| one_line(writer).into_owned()));
        if !writers.is_empty() {
            sources.push(format!("{name} ({})", listed(&writers)));
        } else if !own.is_empty() {
            sources.push(name.to_owned());
        }
        lines.extend(own);
    }
    (!sources.is_empty())
        .then(|| format!("Read log lines of {}{}.", listed(&sources), period(&lines).unwrap_or_default()))
}

/// The times of the first and the last line, as the end of a sentence.
fn period(lines: &[&LogEvent]) -> Option<String> {
    let times = || lines.iter().flat_map(|it| [it.time, it.until]).flatten();
    let first = times().min_by_key(|time| time.micros())?.to_string();
    let last = times().max_by_key(|time| time.micros())?.to_string();
    if first == last {
        return Some(format!(", at {first}"));
    }
    let day = first.rfind(' ').map_or("", |space| &first[..=space]);
    Some(format!(", from {first} to {}", last.strip_prefix(day).unwrap_or(&last)))
}
