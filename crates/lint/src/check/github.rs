//! Findings as workflow commands, which GitHub shows as annotations beside the lines of a pull request.

use std::io::{self, Write};

use crate::check::Report;
use crate::check::anchor::{Anchor, AnchorFile, message_with_place};
use crate::check::list::entries;

/// Writes a command for each finding.
///
/// # Errors
///
/// The writer fails.
pub fn write(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    for entry in entries(report) {
        let kind = if entry.severity == "note" { "notice" } else { entry.severity };
        let title = property(&format!("{} {}", entry.code, entry.slug));
        let anchor = Anchor::of(report, &entry);
        let mut text = if anchor.is_line_of_repository() { entry.message.clone() } else { message_with_place(&entry) };
        let mut place = String::new();
        // An annotation without a file belongs to the whole job.
        if let Anchor { file: AnchorFile::Inside(path), begin, end, .. } = &anchor {
            place = format!("file={},line={},endLine={}", property(path), begin.line, end.line);
            if begin.line == end.line {
                place.push_str(&format!(",col={},endColumn={}", begin.column, end.column));
            }
            place.push(',');
        }
        if !entry.details.is_empty() {
            text = format!("{text}\n{}", entry.details);
        }
        writeln!(out, "::{kind} {place}title={title}::{}", data(&text))?;
    }
    Ok(())
}

/// Escapes as GitHub's toolkit does (packages/core/src/command.ts, `escapeData`).
fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// The same for what stands before the text (`escapeProperty`).
fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}
