//! The times in which a member's Patroni logs nothing of its HA loop for as long as a key lasts.

use std::collections::BTreeMap;

use patrolint_formats::log::{Program, Stamp};
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::run::UNKNOWN_INFO;
use patrolint_logs::timeline::{LogEvent, Timeline};
use patrolint_logs::timing::MIN_TTL;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Pause<'e> {
    pub member: &'e str,
    /// The last line before it, and its time.
    pub before: &'e LogEvent,
    pub from: Stamp,
    pub last_loop: Option<&'e LogEvent>,
    /// The index of the first line after it. Every log ends with a pause that has none.
    pub next: Option<usize>,
}

pub(crate) fn of(Timeline { events, timing, .. }: &Timeline) -> Vec<Pause<'_>> {
    let (mut found, mut open) = (Vec::new(), BTreeMap::<&str, Pause<'_>>::new());
    // The REST API has its own threads, so an aborted request says nothing about the loop.
    let is_of_loop = |it: &LogEvent| {
        it.program == Some(Program::Patroni) && !it.is_time_borrowed && !it.is("patroni.request_aborted")
    };
    for (index, event) in events.iter().enumerate().filter(|(_, it)| is_of_loop(it)) {
        let (Some(member), Some(first), Some(last)) = (event.writer(), event.time, event.until) else { continue };
        let own =
            open.entry(member).or_insert(Pause { member, before: event, from: first, last_loop: None, next: None });
        if MIN_TTL.max(timing.late_loop()) <= first.micros() - own.from.micros() {
            found.push(Pause { next: Some(index), ..*own });
        }
        // A routine line can be repeated on both sides of a pause.
        let until = if event.class == EventClass::Routine && event.kind != UNKNOWN_INFO { first } else { last };
        if own.from.micros() <= until.micros() {
            (own.before, own.from) = (event, until);
        }
        own.last_loop = (event.is_healthy_loop() || event.takes_key()).then_some(event).or(own.last_loop);
    }
    found.extend(open.into_values());
    found.sort_by_key(|it| (it.from.micros(), it.member));
    found
}
