//! Removes what saving or pasting has put around the output of a program, before any reader sees it. Each line keeps its number.

use std::borrow::Cow;

use patrolint_model::syntax::prompt::{prints_file, typed_command};

use crate::forms::{FileName, may_be_output};
use crate::input::{RawFile, has_timed_lines, text};

/// The file without a mail header, a fence or a `cat` command around it, and with line feeds. A node's configuration stays as Patroni would read it.
pub fn unwrapped(file: RawFile) -> RawFile {
    let name = FileName::of(&file.name, file.named);
    if file.unread.is_some() || !may_be_output(name) && !name.is_yaml() {
        return file;
    }
    let text = text::decode(&file.bytes).text;
    if name.is_yaml() && !is_pasted_yaml(&text) {
        return file;
    }
    let has_only_returns = !text.contains('\n') && text.contains('\r');
    let text = if has_only_returns { Cow::Owned(text.replace('\r', "\n")) } else { text };
    let inner = content(&text, name);
    match inner.or_else(|| has_only_returns.then(|| text.into_owned())) {
        Some(text) => RawFile { bytes: text.into_bytes(), ..file },
        None => file,
    }
}

/// Whether it is YAML below a prompt or a fence, such as the output of `patronictl show-config`, and no node's configuration.
fn is_pasted_yaml(text: &str) -> bool {
    let mut lines = text.lines();
    lines.next().is_some_and(|first| first.starts_with("```") || typed_command(first).is_some())
        && !lines.any(|line| line.starts_with("scope:") || line.starts_with("restapi:"))
}

/// `None` if nothing is around the content, or if the text has several parts.
fn content(text: &str, name: FileName<'_>) -> Option<String> {
    let is_frame = |line: &str| line.trim().is_empty() || line.starts_with("```") || typed_command(line) == Some("");
    // Any other command, and one above a log, can show which member the output is from.
    let is_document = name.is_json() || name.is_yaml();
    let prints_file = |line: &str| prints_file(line) || is_document && typed_command(line).is_some();
    let header = mail_header_length(text);
    let above: usize =
        text[header..].split_inclusive('\n').take_while(|line| is_frame(line) || prints_file(line)).map(str::len).sum();
    let (above, rest) = text.split_at(header + above);
    let is_log = !is_document && !rest.starts_with(['{', '[']) && has_timed_lines(rest.as_bytes());
    let names_member = above.lines().any(prints_file) && (is_log || !is_document && above.contains('@'));
    if above.trim().is_empty() || names_member || 1 < above.matches("```").count() {
        return None;
    }
    let below: usize = rest.split_inclusive('\n').rev().take_while(|line| is_frame(line)).map(str::len).sum();
    let inner = &rest[..rest.len() - below];
    let is_one_part = !inner.lines().any(|line| line.starts_with("```") || typed_command(line).is_some());
    is_one_part.then(|| "\n".repeat(above.lines().count()) + inner)
}

/// The length of a header that was copied from a mail program, or 0. `crate::mail` opens whole mails.
fn mail_header_length(text: &str) -> usize {
    const FIELDS: [&str; 6] = ["Cc: ", "Date: ", "From: ", "Sent: ", "Subject: ", "To: "];
    let fields = text.split_inclusive('\n').take_while(|line| FIELDS.iter().any(|field| line.starts_with(field)));
    let length = fields.map(str::len).sum();
    // In a ticket, the subject is part of the description.
    let is_ticket = text[length..].trim_start().starts_with(['+', '|', '$'])
        || text[length..].trim_start().starts_with(char::is_uppercase);
    if is_ticket { 0 } else { length }
}
