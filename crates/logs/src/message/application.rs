//! The text in a PostgreSQL log that a client wrote: statements, the values and names in them, and what functions raise.
//!
//! It is masked whatever it looks like, because a card number looks like any other number.

use patrolint_formats::log::{Line, LogLevel, Program};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::secrets;
use patrolint_model::secrets::Content;

use crate::message::author::Author;
use crate::message::catalogue::EventClass;
use crate::message::functions::{is_in_function, may_be_raised_in_terse_log};
use crate::message::matcher::{KnownMessage, Writer};
use crate::message::vocabulary::Vocabulary;
use crate::message::wording::{Blank, FieldType};

const MASK: &str = "***";

/// Masks what a client wrote in a message and its details. Returns whether that has changed the line.
pub(crate) fn mask(line: &mut Line, message: Option<&KnownMessage>) -> bool {
    // Where a client's statement has put a value into the message, the details quote it as well.
    if let Some(text) = masked_message(line, message) {
        (line.text, line.details) = (text, Vec::new());
        return true;
    }
    if !is_of_client(line) {
        return false;
    }
    let masked_detail = |detail: &String| match KnownMessage::find(detail, Writer::Program(Program::Postgres)) {
        Some(known) => masked_fields(&known) + &without_values(known.rest()),
        None => without_values(detail),
    };
    let details = line.details.iter().map(masked_detail).collect();
    std::mem::replace(&mut line.details, details) != line.details
}

/// A detail that quotes a statement or a command, in English and masked. In other languages no words mark the quotation.
pub(super) fn without_quotation(detail: &str) -> Option<String> {
    let known = KnownMessage::find(detail, Writer::Program(Program::Postgres))?;
    let (blank, text) = known.fields().last().filter(|(blank, _)| blank.after.is_empty())?;
    let content = match blank.kind {
        FieldType::Secret => Content::Hidden,
        FieldType::Command if known.translation.is_some() => Content::Command,
        _ => return None,
    };
    Some(known.text.strip_suffix(text)?.to_owned() + &secrets::text_of(content, text))
}

/// Whether PostgreSQL was running a statement that is not one of Patroni's or of replication.
fn is_of_client(line: &Line) -> bool {
    line.has_statement && !line.has_own_statement || is_in_function(line)
}

/// The message without the client's text, or `None` if the server wrote all of it.
pub(crate) fn masked_message(line: &Line, message: Option<&KnownMessage>) -> Option<String> {
    let is_about_statement = line.level <= Some(LogLevel::Error);
    let Some(message) = message else {
        if is_in_function(line) {
            return Some(MASK.to_owned());
        }
        // A DETAIL whose message is not in the text can be of any statement.
        let is_of_statement = line.has_statement && is_about_statement || line.supplement.is_some();
        return (is_of_statement || may_be_raised_in_terse_log(line)).then(|| without_values(&line.text));
    };
    if message.entry.program != Program::Postgres {
        return None;
    }
    let class = message.definition().map(|definition| definition.class);
    let quotes_statement =
        class == Some(EventClass::Routine) && message.fields().any(|(blank, _)| blank.kind == FieldType::Secret);
    let repeats_statement = || {
        let mut fields = message.fields().zip(message.entry.wording.literals());
        fields.any(|((blank, text), before)| is_from_statement(message, before, blank, text))
    };
    let has_text_of_client = class == Some(EventClass::Client)
        || quotes_statement
        || is_about_statement && is_of_client(line) && repeats_statement();
    has_text_of_client.then(|| masked_fields(message) + &without_values(message.rest()))
}

/// A message up to the end of its wording, without the fields that come from a statement.
fn masked_fields(message: &KnownMessage) -> String {
    let wording = &message.entry.wording;
    let mut masked = wording.start.to_owned();
    for ((blank, text), before) in message.fields().zip(wording.literals()) {
        masked += if is_from_statement(message, before, blank, text) { MASK } else { text };
        masked += blank.after;
    }
    masked
}

/// Whether a field of a statement's error can repeat a part of the statement. `before` is the literal text in front of it.
pub(super) fn is_from_statement(message: &KnownMessage, before: &str, blank: &Blank, text: &str) -> bool {
    let is_about_server = message.definition().is_some_and(|definition| definition.class != EventClass::Client);
    match blank.kind {
        FieldType::Lsn => false,
        FieldType::Number => message.field("parameter").is_some(),
        FieldType::Path => !is_file_of_server(text),
        FieldType::Name if is_about_server && is_looked_up(before, blank) => false,
        FieldType::Name => !is_name_of_server(before, blank, text),
        FieldType::Text if Author::of_field(message.entry, before, blank) != Author::Unknown => false,
        // PostgreSQL fills in words of its own, such as the kind of the statement.
        FieldType::Text if !blank.is_quoted() => !is_about_server && !text.split(' ').all(Vocabulary::is_word),
        _ => true,
    }
}

/// Whether the server has taken this name in a message about itself from its catalogues, as it does for a damaged index.
fn is_looked_up(before: &str, blank: &Blank) -> bool {
    let objects = ["index \"", "relation \"", "table \"", "in database \""];
    !blank.is_quoted() || objects.iter().any(|object| before.ends_with(object))
}

/// Whether a name is PostgreSQL's own, that of a constraint or an object which it has checked, or that of a replication slot.
fn is_name_of_server(before: &str, blank: &Blank, name: &str) -> bool {
    let is_identifier = name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_');
    match blank.name {
        "constraint" | "encoding" | "mode" => true,
        // PostgreSQL checks the privileges of an object only after it has found it in its catalogues.
        _ if before.starts_with("permission denied for ") || before.starts_with("must be owner of ") => true,
        "parameter" => !Parameter::definitions(name).is_empty(),
        _ => is_identifier && (before.ends_with("slot \"") || name.starts_with("pg_")),
    }
}

/// Whether PostgreSQL has chosen a path, unlike one of `COPY` or `pg_read_file`.
fn is_file_of_server(path: &str) -> bool {
    let starts = ["base/", "global/", "pg_", "$libdir/", "/PostgreSQL."];
    starts.iter().any(|start| path.starts_with(start)) || path.ends_with(".so")
}

/// The words before the first place at which PostgreSQL can quote a value.
fn without_values(text: &str) -> String {
    match text.find(|letter: char| !letter.is_alphabetic() && !matches!(letter, ' ' | '_' | '-' | ',')) {
        Some(end) => format!("{} {MASK}", text[..end].trim_end()),
        None => text.to_owned(),
    }
}
