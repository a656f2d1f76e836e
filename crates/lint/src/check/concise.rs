//! One line for each finding, in the form that editors and `grep` understand.

use std::io::{self, Write};

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::phrase::counted;
use patrolint_model::severity::Severity;

use crate::check::Report;
use crate::check::list::entries;

/// Writes `FILE:LINE:COLUMN: SEVERITY[CODE] MESSAGE` for each finding and each input that was not understood, and then the counts.
///
/// # Errors
///
/// The writer fails.
pub fn write(report: &Report<'_>, look: Look, detail: Detail, out: &mut impl Write) -> io::Result<()> {
    let entries = entries(report);
    for entry in &entries {
        if !entry.file.is_empty() {
            write!(out, "{}:{}:{}: ", entry.file, entry.begin.line, entry.begin.column)?;
        }
        let tone = Tone::Severity(Severity::named(entry.severity).unwrap_or(Severity::Error));
        let kind = format!("{}[{}]", entry.severity, entry.code);
        let also = entry.other_places.as_ref().map(|places| format!(" (also at {places})")).unwrap_or_default();
        writeln!(out, "{} {}{also}", look.palette.tone(tone, &kind), entry.message.replace('\n', " "))?;
    }
    if detail == Detail::Brief {
        return Ok(());
    }
    let count = |severity: Severity| {
        let count = entries.iter().filter(|entry| entry.severity == severity.name()).count();
        (0 < count).then(|| counted(count, severity.name()))
    };
    let counts: Vec<String> =
        [Severity::Error, Severity::Warning, Severity::Note].into_iter().filter_map(count).collect();
    let nothing = if report.is_unchecked() { "Nothing was checked" } else { "No problems found" };
    let found = if counts.is_empty() { nothing.to_owned() } else { counts.join(", ") };
    write!(out, "{found}; {} checked", counted(report.checked, "rule"))?;
    if !report.unknown.is_empty() {
        write!(out, ", {} skipped because input is missing", report.unknown.len())?;
    }
    writeln!(out, ".")
}
