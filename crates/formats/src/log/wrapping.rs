//! Joins the lines that a terminal or a mail program has broken.

use crate::log::prefix::KnownPrefixes;
use crate::log::stamp::DateForm;
use crate::log::{Line, head};
use crate::pasted;

/// Nobody pastes more than this, in bytes.
const MAX_PASTED_BYTES: usize = 2 << 20;

/// No program breaks lines before this column.
const MIN_WIDTH: usize = 60;

/// Mail programs break lines between words, at or before this column.
const MAIL_WIDTH: usize = 80;

struct Row {
    text: String,
    width: usize,
    /// Whether it begins with the head of a log line.
    has_head: bool,
    /// Whether it cannot be the rest of another line.
    stands_alone: bool,
}

/// The lines as they were written, each with its number; `None`: the text is not wrapped.
pub(super) fn rejoined(text: &str) -> Option<Vec<(usize, String)>> {
    (text.len() <= MAX_PASTED_BYTES).then_some(())?;
    let rows: Vec<Row> = text.lines().map(Row::of).collect();
    let width =
        rows.iter().filter(|row| row.has_head).map(|row| row.width).max().filter(|width| MIN_WIDTH <= *width)?;
    let pairs =
        || rows.windows(2).filter(|pair| pair[0].has_head && !pair[1].stands_alone).map(|pair| (&pair[0], &pair[1]));
    let would_overflow = |row: &Row, next: &Row| {
        width < row.width + 1 + next.text.split(' ').next().map_or(0, |word| word.chars().count())
    };
    let broken: Vec<(&Row, &Row)> = pairs().filter(|(row, next)| would_overflow(row, next)).collect();
    if broken.iter().any(|(_, next)| width < next.width && next.text.contains(' ')) || !shows_wrapping(&broken, width) {
        return None;
    }
    // A terminal breaks every line at the same column, also inside of a word. A blank in the last column is often trimmed.
    let is_by_column =
        broken.iter().all(|(row, _)| width <= row.width + 1) && (MAIL_WIDTH <= width || 2 < broken.len());
    let mut lines: Vec<(usize, String)> = Vec::new();
    let mut is_in_log_line = false;
    for (index, row) in rows.iter().enumerate() {
        let before = index.checked_sub(1).map(|before| &rows[before]).filter(|_| is_in_log_line && !row.stands_alone);
        let before =
            before.filter(|before| if is_by_column { width <= before.width + 1 } else { would_overflow(before, row) });
        match (before, lines.last_mut()) {
            (Some(before), Some((_, line))) => {
                line.extend([if is_by_column && before.width == width { "" } else { " " }, &row.text])
            }
            _ => {
                // The lines of a traceback are broken, too.
                is_in_log_line = row.has_head || is_in_log_line && !row.text.is_empty();
                lines.push((index + 1, row.text.clone()));
            }
        }
    }
    Some(lines)
}

/// The longest line of any log can be followed by other text, so more than that is needed.
fn shows_wrapping(broken: &[(&Row, &Row)], width: usize) -> bool {
    let Some((first, _)) = broken.first() else { return false };
    let without_digits = |row: &Row| row.text.replace(|letter: char| letter.is_ascii_digit(), "");
    let goes_on = |next: &Row| next.text.starts_with(|first: char| first.is_lowercase());
    broken.iter().any(|(row, _)| is_unbalanced(&row.text))
        || broken.iter().any(|(row, _)| without_digits(row) != without_digits(first))
        || (width <= MAIL_WIDTH || matches!(width, 100 | 120 | 132)) && broken.iter().all(|(_, next)| goes_on(next))
}

/// Whether a row is one sign repeated, more often than the digits of any number in a message.
fn is_rule(text: &str) -> bool {
    const MIN_LENGTH: usize = 25;
    MIN_LENGTH <= text.len() && text.chars().all(|sign| text.starts_with(sign))
}

fn is_unbalanced(text: &str) -> bool {
    let count = |sign: char| text.matches(sign).count();
    count('"') % 2 == 1 || count(')') < count('(') || count('}') < count('{')
}

impl Row {
    fn of(written: &str) -> Self {
        const STARTS: [&str; 12] = [
            "\t",
            "  ",
            "#011",
            "$ ",
            "```",
            "Traceback ",
            "During handling",
            "The above exception",
            "server s",
            "server p",
            "...",
            "+-",
        ];
        let text = pasted::plain_line(written).trim_end().to_owned();
        let mut line = Line::default();
        let message = head::split(&mut line, &text, &mut KnownPrefixes::default());
        let has_date = line.time.is_some_and(|time| time.date_form() != DateForm::NoDate);
        // A row of csvlog or a record goes on in the next line for other reasons.
        let has_head = has_date
            && (line.level.is_some() || line.supplement.is_some() || line.host.is_some())
            && !message.starts_with([',', '{']);
        let is_status = [" - accepting connections", " - rejecting connections", " - no response"]
            .iter()
            .any(|end| text.ends_with(end));
        let stands_alone = has_head
            || has_date && message.starts_with(',')
            || line.process.is_some()
            || text.is_empty()
            || is_status
            || is_rule(&text)
            || STARTS.iter().any(|start| text.starts_with(start));
        Self { width: text.chars().count(), text, has_head, stands_alone }
    }
}
