//! Removes the text of applications from a log before it goes into a capture.

use std::collections::BTreeMap;

use crate::capture::log_excerpt::as_plain_text;
use crate::logs::message::application::masked_message;
use crate::logs::message::matcher::KnownMessage;
use crate::parse::log::{Line, read_text};

/// The log with `***` in place of row values, statements and the messages of an application's functions.
pub(super) fn without_application_text(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    // For the first line of each message, what replaces the message if it has any text of an application.
    let mut replacements = BTreeMap::new();
    read_text(log, &mut |line| {
        let (number, written) = (line.number, lines.get(line.number.saturating_sub(1)).copied().unwrap_or_default());
        replacements.insert(number, replacement(line, written));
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

fn replacement(mut line: Line, written: &str) -> Option<String> {
    match masked_message(&line, KnownMessage::of_line(&line).as_ref()) {
        Some(text) => (line.text, line.details) = (text, Vec::new()),
        None if line.has_statement => {}
        None => return None,
    }
    // In csvlog and jsonlog, what looks like a level can only be a part of the data.
    let Some(head) = prefix_and_level(written).filter(|head| !head.contains(",\"")) else {
        return Some(as_plain_text(&line));
    };
    let prefix = head.trim_end_matches([':', ' ']).trim_end_matches(char::is_alphabetic);
    let mut lines = vec![format!("{head}{}", line.text)];
    lines.extend(line.details.iter().map(|detail| format!("{prefix}DETAIL:  {detail}")));
    lines.extend(line.has_statement.then(|| format!("{prefix}STATEMENT:  ***")));
    Some(lines.iter().map(|line| line.replace('\n', "\n\t") + "\n").collect())
}

/// PostgreSQL writes two blanks after the level.
fn prefix_and_level(line: &str) -> Option<&str> {
    Some(&line[..line.find(":  ")? + 3])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_format_keeps_a_value_of_the_application() {
        for format in ["log", "csv", "json"] {
            let log =
                std::fs::read_to_string(format!("fixtures/application-logs/postgresql.{format}")).expect("it exists");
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
