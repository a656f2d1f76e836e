//! The warnings of a whole repository in a few rows for each rule, so that the first run fits one screen.

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::{Block, Cell, Document, Role};
use patrolint_answer::phrase::counted;
use patrolint_model::severity::Severity;

use crate::check::Report;
use crate::check::grouping::{FindingGroup, distinct, grouped_by};

/// Up to so many warnings are shown with their lines.
const MAX_IN_FULL: usize = 3;

/// The column at which the text behind a code begins.
const TEXT_COLUMN: usize = 10;

/// So many codes of notes fit into their row.
const MAX_CODES: usize = 7;

/// Whether a project has too many warnings to show each with its lines.
pub(super) fn is_needed(report: &Report<'_>, groups: &[FindingGroup<'_>]) -> bool {
    let warnings = groups.iter().filter(|group| group.first().severity == Severity::Warning);
    report.snapshot.is_project() && MAX_IN_FULL < warnings.count()
}

/// Adds the first warning of each rule with its place, and the codes of the notes.
pub(super) fn add(report: &Report<'_>, groups: &[&FindingGroup<'_>], out: &mut Document<'_>) {
    let (warnings, notes): (Vec<&FindingGroup<'_>>, _) =
        groups.iter().partition(|it| it.first().severity == Severity::Warning);
    let mut list = Document::of_lines();
    list.heading(0, "Warnings (-v shows each with its lines and its fix)");
    for (code, same) in grouped_by(warnings, |group| (group.first().code.as_str(), group)) {
        let place =
            same[0].first().span().map(|span| report.place(span)).map(|(name, at)| format!("{name}:{}", at.line));
        let others = (1 < same.len()).then(|| format!("{} more like it", same.len() - 1));
        let details = Vec::from_iter(place.into_iter().chain(others)).join("; ");
        let text =
            if details.is_empty() { same[0].message.clone() } else { format!("{} ({details})", same[0].message) };
        list.line(
            Role::Field,
            2,
            [Tone::Severity(Severity::Warning).of(code), Cell::new("  ")],
            Some(TEXT_COLUMN),
            text,
        );
    }
    if !notes.is_empty() {
        let codes = distinct(notes.iter().map(|note| &note.first().code));
        let rest = if MAX_CODES < codes.len() { ", …" } else { "" };
        list.paragraph(
            2,
            2,
            format!("{}: {}{rest}", counted(notes.len(), "note"), codes[..codes.len().min(MAX_CODES)].join(", ")),
        );
    }
    list.gap();
    out.push(Block::Finding(Severity::Warning, list));
}
