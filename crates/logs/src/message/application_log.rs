//! Rewrites the messages of a log that have text of a client, each in the form in which it is stored.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use patrolint_formats::log::{Line, LogLevel, Program, read_line, read_text};
use patrolint_model::secrets::json;

use crate::message::application;
use crate::message::matcher::KnownMessage;

/// Finds the masked message for the text that a record has.
type Lookup<'l> = dyn Fn(&str) -> Option<&'l Line> + 'l;

/// The log with `***` in place of row values, statements and the messages of an application's functions.
pub(crate) fn without_application_text(log: &str) -> String {
    let is_export = log.lines().next().is_none_or(|first| serde_json::from_str::<Map<_, _>>(first).is_err());
    if is_export && let Ok(document) = serde_json::from_str(log) {
        // Only the whole document shows which lines stand below the key of a secret.
        return json::masked(&export_without_application_text(log, document), &str::to_owned);
    }
    let lines: Vec<&str> = log.lines().collect();
    // For the first line of each message, what replaces the message if it has any text of an application.
    let mut replacements = BTreeMap::new();
    read_text(log, &mut |line| {
        let (number, written) = (line.number, lines.get(line.number.saturating_sub(1)).copied().unwrap_or_default());
        // One record can hold several messages.
        let replacement: &mut Option<String> = replacements.entry(number).or_default();
        if let Some(masked) = masked(line) {
            replacement.get_or_insert_default().push_str(&rewritten(&masked, written));
        }
    });
    let (mut result, mut is_replaced) = (String::with_capacity(log.len()), false);
    for (line, number) in lines.into_iter().zip(1..) {
        if let Some(replacement) = replacements.get(&number) {
            is_replaced = replacement.is_some();
            result += replacement.as_deref().unwrap_or_default();
        }
        if !is_replaced {
            result.extend([line, "\n"]);
        }
    }
    result
}

/// The same for one JSON document with many records, whose messages are found by their text.
fn export_without_application_text(log: &str, mut document: Value) -> String {
    let mut by_text = BTreeMap::new();
    read_text(log, &mut |line| {
        let text = line.text.clone();
        by_text.extend(masked(line).map(|masked| (text, masked)));
    });
    if by_text.is_empty() {
        return log.to_owned();
    }
    // A record can have only the first line of a message.
    let lookup = |text: &str| {
        let (whole, masked) = by_text.range(text.to_owned()..).next()?;
        whole.starts_with(text).then_some(masked)
    };
    rewrite_json(&mut document, &lookup);
    format!("{document:#}\n")
}

/// The message without a client's text, or `None` if it can stay as it is written.
fn masked(mut line: Line) -> Option<Line> {
    let message = KnownMessage::of_line(&line);
    let mut is_changed = application::mask(&mut line, message.as_ref()) || line.has_statement;
    for detail in line.details.iter_mut().filter(|_| line.program == Some(Program::Postgres)) {
        if let Some(masked) = application::without_quotation(detail) {
            (*detail, is_changed) = (masked, true);
        }
    }
    // With a masked statement, the message would be read as a client's.
    line.has_statement &= !line.has_own_statement || message.is_none();
    is_changed.then_some(line)
}

/// The lines of a masked message, in the form of the first line that was written of it.
fn rewritten(line: &Line, written: &str) -> String {
    if let Some(start) = written.find('{').filter(|start| !written[..*start].contains(":  "))
        && let Ok(mut record) = serde_json::from_str(&written[start..])
        && rewrite_json(&mut record, &|_| Some(line))
    {
        return format!("{}{record}\n", &written[..start]);
    }
    // In csvlog, what looks like a level can only be a part of the data.
    let Some(head) = prefix_and_level(written).filter(|head| !head.contains(",\"")) else {
        return as_plain_text(line);
    };
    let prefix = head.trim_end_matches([':', ' ']).trim_end_matches(char::is_alphabetic);
    let mut lines = vec![format!("{head}{}", line.text)];
    lines.extend(line.details.iter().map(|detail| format!("{prefix}DETAIL:  {detail}")));
    lines.extend(line.has_statement.then(|| format!("{prefix}STATEMENT:  ***")));
    lines.iter().map(|line| line.replace('\n', "\n\t") + "\n").collect()
}

/// Masks the records of jsonlog in a value, and the lines that a log service has stored in it. Returns whether there are any.
fn rewrite_json<'l>(value: &mut Value, lookup: &Lookup<'l>) -> bool {
    let rewrite = |is_changed: bool, inner: &mut Value| rewrite_json(inner, lookup) || is_changed;
    match value {
        Value::Object(record) if record.contains_key("error_severity") => {
            let masked = record.get("message").and_then(Value::as_str).and_then(|text| lookup(text.trim()));
            masked.inspect(|line| rewrite_record(record, line)).is_some()
        }
        Value::Object(record) => record.values_mut().fold(false, rewrite),
        Value::Array(items) => items.iter_mut().fold(false, rewrite),
        Value::String(stored) => {
            let Some(line) = read_line(stored.lines().next().unwrap_or_default()).pop() else { return false };
            *stored = match lookup(&line.text).filter(|_| line.program == Some(Program::Postgres)) {
                Some(masked) => rewritten(masked, stored),
                // The further lines of a message are records of their own.
                None if line.supplement.is_some() => prefix_and_level(stored).unwrap_or_default().to_owned() + "***",
                None if stored.starts_with('\t') => "\t***".to_owned(),
                None => return false,
            };
            true
        }
        _ => false,
    }
}

fn rewrite_record(record: &mut Map<String, Value>, line: &Line) {
    const DETAILS: [&str; 3] = ["detail", "hint", "context"];
    // CloudNativePG has the names of csvlog's columns.
    let statement = if record.contains_key("query") { "query" } else { "statement" };
    record.retain(|name, _| !DETAILS.contains(&name.as_str()) && name != statement && name != "internal_query");
    record.insert("message".to_owned(), line.text.as_str().into());
    record.extend(DETAILS.iter().zip(&line.details).map(|(name, text)| ((*name).to_owned(), text.as_str().into())));
    record.extend(line.has_statement.then(|| (statement.to_owned(), "***".into())));
}

/// A record of csvlog or jsonlog as stderr has it. Masking would break the quoting, and the other columns have queries.
pub fn as_plain_text(line: &Line) -> String {
    let (Some(time), Some(level)) = (line.time, line.level) else { return String::new() };
    let level = if level == LogLevel::Info { "LOG".to_owned() } else { level.name().to_uppercase() };
    let head = format!("{} [{}]", time.iso(), line.pid.unwrap_or(0));
    let details = line.details.iter().map(|detail| ("DETAIL", detail.as_str()));
    let messages = [(level.as_str(), line.text.as_str())].into_iter().chain(details);
    let messages = messages.chain(line.has_statement.then_some(("STATEMENT", "***")));
    messages.map(|(level, text)| format!("{head} {level}:  {}\n", text.replace('\n', "\n\t"))).collect()
}

/// PostgreSQL writes two blanks after the level.
fn prefix_and_level(line: &str) -> Option<&str> {
    Some(&line[..line.find(":  ")? + 3])
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the logs are recordings of a real server")]
mod tests {
    use super::*;

    #[test]
    fn no_format_keeps_a_value_of_the_application() {
        for format in ["log", "csv", "json"] {
            let log = std::fs::read_to_string(format!("../../fixtures/application-logs/postgresql.{format}"))
                .expect("it exists");
            let masked = without_application_text(&log);
            for value in ["77000", "1961-07", "quokka"] {
                assert!(log.contains(value) && !masked.contains(value), "{value} in {masked}");
            }
            for kept in ["ready to accept connections", "customer_pkey", "due to administrator command"] {
                assert!(masked.contains(kept), "{kept} is not in {masked}");
            }
        }
    }
}
