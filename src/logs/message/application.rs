//! The text in a PostgreSQL log that belongs to an application: row values, statements, and what its functions raise.
//!
//! It is masked whatever it looks like, because a card number looks like any other number.

use crate::logs::message::catalogue::EventClass;
use crate::logs::message::matcher::KnownMessage;
use crate::logs::message::wording::FieldType;
use crate::parse::log::{Line, LogLevel, Program};

const MASK: &str = "***";

/// Whether a function in a procedural language wrote this unknown message. Its CONTEXT names the language in every translation.
pub fn is_raised_by_function(line: &Line) -> bool {
    line.level <= Some(LogLevel::Error) && line.details.iter().any(|detail| detail.contains("PL/"))
}

/// The message without the application's text, or `None` if it is about the server. The details of such a message are never shown.
pub fn masked_message(line: &Line, message: Option<&KnownMessage>) -> Option<String> {
    let Some(message) = message else {
        if is_raised_by_function(line) {
            return Some(MASK.to_owned());
        }
        // A DETAIL whose message is not in the text can be of any statement.
        let is_of_statement = line.has_statement && line.level <= Some(LogLevel::Error) || line.supplement.is_some();
        return is_of_statement.then(|| without_values(&line.text));
    };
    let class = message.definition().filter(|_| message.entry.program == Program::Postgres)?.class;
    let quotes_statement =
        class == EventClass::Routine && message.fields().any(|(blank, _)| blank.kind == FieldType::Secret);
    if class != EventClass::Client && !quotes_statement {
        return None;
    }
    let mut masked = message.entry.wording.start.to_owned();
    for (blank, text) in message.fields() {
        match blank.kind {
            FieldType::Secret => masked += MASK,
            FieldType::Name | FieldType::Number => masked += text,
            _ if blank.is_quoted() => masked += MASK,
            _ => masked += &without_values(text),
        }
        masked += blank.after;
    }
    Some(masked + &without_values(message.rest()))
}

/// The words before the first place at which PostgreSQL can quote a value.
fn without_values(text: &str) -> String {
    match text.find(|letter: char| !letter.is_alphabetic() && !matches!(letter, ' ' | '_' | '-' | ',')) {
        Some(end) => format!("{} {MASK}", text[..end].trim_end()),
        None => text.to_owned(),
    }
}
