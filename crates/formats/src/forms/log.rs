//! A log of Patroni, with whatever a service or a terminal put before its lines.

use std::collections::BTreeSet;

use crate::forms::content::{Content, LoggedText, Passage};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, unread_output};
use crate::input::has_timed_lines;
use crate::log::{Line, read_text, start_of};

pub(super) const FORM: Form = Form {
    name: "a log of Patroni",
    shape: Shape::Text,
    example: ("pg1.log", "\n2026-11-23 02:59:11,597 INFO: no action. I am (pg1), the leader with the lock\n"),
    read,
};

/// So many bytes at the start show whether a text is a log.
const START_BYTES: usize = 16 << 10;

/// So many lines of Patroni's service show whether the log of a whole machine has its lines.
const SERVICE_LINES: usize = 50;

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    // In the log of a whole machine Patroni's lines may come late.
    let of_service =
        || text.text.lines().filter(|line| line.contains(" patroni[")).take(SERVICE_LINES).any(has_patronis);
    let is_log = has_level(text.text) && (has_patronis(start_of(text.text, START_BYTES)) || of_service());
    is_log.then(|| Ok(whole(passage(text.text, FORM.name))))
}

/// What a file holds that is a log. Somebody can have appended the output of a command to it.
pub(super) fn whole(lines: Passage) -> Content {
    let Content::Log(LoggedText { text }) = &lines.content else { return lines.content };
    let others = unread_output::find(text, &BTreeSet::new(), has_logged_lines);
    if others.is_empty() { lines.content } else { Content::Passages([lines].into_iter().chain(others).collect()) }
}

/// The lines that Patroni logged in a text, which may contain others; `None`: there are none.
pub(super) fn lines_in(text: &str, form: &'static str) -> Option<Passage> {
    has_logged_lines(text).then(|| passage(text, form))
}

pub(super) fn has_logged_lines(text: &str) -> bool {
    let begins_with_log = || START_BYTES < text.len() && has_patronis(start_of(text, START_BYTES));
    has_level(text) && (begins_with_log() || has_patronis(text))
}

/// The same for records of JSON, which can have their level as a number, or none.
pub(super) fn records_in(text: &str, form: &'static str) -> Option<Passage> {
    let mut has_message = false;
    read_text(start_of(text, START_BYTES), &mut |line: Line| {
        has_message |= line.time.is_some() && !line.text.starts_with('{')
    });
    has_message.then(|| passage(text, form))
}

/// Whether a text may hold a logged line. Most do not, and this is faster than to take their lines apart.
fn has_level(text: &str) -> bool {
    const LEVELS: [&str; 9] = ["INFO", "WARN", "ERROR", "CRITICAL", "DEBUG", "info", "warn", "error", "level\""];
    LEVELS.iter().any(|level| text.contains(level)) || has_timed_lines(text.as_bytes())
}

pub(super) fn passage(text: &str, form: &'static str) -> Passage {
    Passage { first_line: 1, form, content: Content::Log(LoggedText { text: text.to_owned() }) }
}

fn has_patronis(text: &str) -> bool {
    let mut found = false;
    read_text(text, &mut |line: Line| {
        found |= line.level.is_some() && (line.time.is_some() || line.text.contains("I am "))
    });
    found
}
