//! The timeline for people: one line for each run of events, and what was done about the clocks.

use std::collections::HashMap;

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Document, Role};
use patrolint_answer::phrase::listed;
use patrolint_formats::log::Program;
use patrolint_logs::material::Material;
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::timeline::{ClockNote, LogEvent};

use crate::diagnosis::quotation::cut;
use crate::diagnosis::report::Report;

/// A longer name does not widen the column for all.
const MAX_NAME_WIDTH: usize = 20;

/// Adds the notes on the clocks. That nothing links two clocks matters only where their lines are listed in one order.
pub(super) fn add_clock_notes(out: &mut Document<'_>, report: &Report) {
    let notes = report.diagnosis.material.timeline.clock_notes.iter();
    for note in notes
        .filter(|note| report.has_timeline || !matches!(note, ClockNote::Unlinked { .. } | ClockNote::NoTimes { .. }))
    {
        out.paragraph(0, 2, clock_note(note));
    }
}

/// Adds the events, each day below its date. Routine events are left out unless all details are wanted.
pub(super) fn add_events<'m>(out: &mut Document<'_>, material: &'m Material, detail: Detail) {
    // Patroni names the owner of the leader key in every loop that does anything, but only a change of it is news.
    let mut owners = HashMap::new();
    let mut is_news = |event: &'m LogEvent| match event.class {
        EventClass::Routine | EventClass::Client => false,
        _ if event.has("patroni.lock_owner") => {
            owners.insert(event.writer(), event.field("leader")) != Some(event.field("leader"))
        }
        _ => true,
    };
    let timeline = &material.timeline;
    let events: Vec<&LogEvent> =
        timeline.events.iter().filter(|event| is_news(event) || detail == Detail::Full).collect();
    let writer = |event: &'m LogEvent| writer(event, &material.files);
    let width = |column: &dyn Fn(&'m LogEvent) -> &'m str| {
        events.iter().map(|event| column(event).chars().count()).max().unwrap_or(0).min(MAX_NAME_WIDTH)
    };
    let (writer_width, program_width) = (width(&writer), width(&program));
    let mut today = None;
    for event in &events {
        let time = event.time.map(|time| time.to_string()).unwrap_or_default();
        let (day, clock) = time.rsplit_once(' ').unwrap_or(("", &time));
        if today.as_deref().is_none_or(|today| today != day && !day.is_empty()) {
            out.gap();
            out.heading(0, if day.is_empty() { "Without a date" } else { day });
            today = Some(day.to_owned());
        }
        let head = format!("{clock:8}  {:writer_width$}  {:program_width$}  ", writer(event), program(event));
        out.line(Role::Field, 0, head, Some(14 + writer_width + program_width), text(event, day));
    }
    let left_out = timeline.events.len() - events.len();
    if 0 < left_out {
        out.gap();
        out.paragraph(0, 0, format!("-v adds {left_out} routine events."));
    }
}

/// A server of the DCS is no member, and goes by the name of its file.
fn writer<'m>(event: &'m LogEvent, files: &'m [String]) -> &'m str {
    let stem = || files[event.place.file].rsplit('/').next()?.split('.').next();
    event.writer().or_else(|| stem().filter(|_| event.program.is_some_and(Program::is_dcs))).unwrap_or("?")
}

fn program(event: &LogEvent) -> &str {
    let is_general = matches!(event.program, None | Some(Program::Postgres | Program::Other));
    event.process.as_deref().filter(|_| is_general).or(event.program.map(Program::name)).unwrap_or("?")
}

/// The message with its exception, and how often it was repeated.
fn text(event: &LogEvent, day: &str) -> String {
    let exception =
        event.exceptions.last().filter(|it| **it != event.text).map(|it| format!(" ({})", cut(it))).unwrap_or_default();
    let until = event.until.filter(|until| Some(until.to_string()) != event.time.map(|time| time.to_string()));
    let until = until
        .map(|until| format!(" until {}", until.to_string().trim_start_matches(day).trim_start()))
        .unwrap_or_default();
    let repeated = if 1 < event.count { format!(" [{} times{until}]", event.count) } else { String::new() };
    format!("{}{}{exception}{repeated}", if event.is_paused { "PAUSE: " } else { "" }, cut(&event.text))
}

pub(super) fn clock_note(note: &ClockNote) -> String {
    match note {
        ClockNote::ShownInUtc => "The logs are in several time zones, so all times are shown in UTC.".to_owned(),
        ClockNote::Zone { log, shift_seconds, is_inferred } => {
            let reason =
                if *is_inferred { "as events in other logs show" } else { "assuming the zone of the logs beside it" };
            let (hours, direction) =
                (shift_seconds.abs() as f64 / 3600.0, if *shift_seconds < 0 { "back" } else { "forward" });
            format!("The times of {log} have no time zone. They are moved {hours} h {direction}, {reason}.")
        }
        ClockNote::DaylightSaving { log, at } => {
            format!("The clock of {log} changes by an hour at {at}. This is read as a change of daylight saving time.")
        }
        ClockNote::Skew { member, reference, ahead_ms } => {
            let (seconds, direction) =
                ((ahead_ms.abs() + 500) / 1000, if *ahead_ms < 0 { "behind" } else { "ahead of" });
            format!(
                "The clock of {member} is about {seconds} s {direction} that of {reference}. Its times are corrected by that much."
            )
        }
        ClockNote::Contradiction { member, reference } => {
            format!(
                "The clocks of {member} and {reference} differ by an amount that changes, so the order of their lines is not certain."
            )
        }
        ClockNote::Unlinked { members } => {
            format!(
                "No shared event confirms the clock of {}. The order of lines from different members may be wrong if their clocks differ.",
                listed(members)
            )
        }
        ClockNote::AmbiguousDates { log, is_day_first } => {
            format!(
                "The dates in {log} are ambiguous. They are read with the {} first.",
                if *is_day_first { "day" } else { "month" }
            )
        }
        ClockNote::NoTimes { log } => {
            format!("{log} has no timestamps, so its lines cannot be merged with those of other files.")
        }
    }
}
