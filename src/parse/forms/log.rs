//! A log of Patroni, with whatever a service or a terminal put before its lines.

use crate::input::bounds::MAX_TAIL_BYTES;
use crate::input::has_timed_lines;
use crate::parse::forms::content::{Content, LoggedText, Passage};
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{Form, Shape, Text};
use crate::parse::log::{Line, end_of, read_text, start_of};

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

/// What a file holds that is nothing but a log.
pub(super) fn whole(lines: Passage) -> Content {
    if lines.first_line == 1 { lines.content } else { Content::Passages(vec![lines]) }
}

/// The lines that Patroni logged in a text, which may contain others; `None`: there are none.
pub(super) fn lines_in(text: &str, form: &'static str) -> Option<Passage> {
    let passage = passage(text, form);
    let Content::Log(LoggedText { text: tail, .. }) = &passage.content else { return None };
    has_level(tail).then_some(())?;
    has_patronis(tail).then_some(passage)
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

/// The end of a log, from the beginning of a line on.
pub(super) fn passage(text: &str, form: &'static str) -> Passage {
    let start = text.len() - end_of(text, MAX_TAIL_BYTES).len();
    let first_line = text.as_bytes()[..start].iter().filter(|byte| **byte == b'\n').count() + 1;
    Passage {
        first_line,
        form,
        content: Content::Log(LoggedText { text: text[start..].to_owned(), is_tail: 0 < start }),
    }
}

fn has_patronis(text: &str) -> bool {
    let mut found = false;
    read_text(text, &mut |line: Line| {
        found |= line.level.is_some() && (line.time.is_some() || line.text.contains("I am "))
    });
    found
}
