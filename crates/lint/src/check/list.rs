//! The findings as a flat list, for the formats of programs that show each beside its line.

use std::borrow::Cow;

use serde::Serialize;

use patrolint_answer::document::terminal::printable;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::Position;
use patrolint_model::syntax::tree::Span;

use crate::check::Report;
use crate::check::grouping::distinct;
use crate::findings::suppression::fingerprint;
use crate::findings::suppression::fingerprint::Fingerprints;

/// So many further places of a mistake are named in words.
const MAX_OTHER_PLACES: usize = 10;
const START: Position = Position { line: 1, column: 1 };

/// A finding, or an input that cannot be read, at one place.
#[derive(Debug, Serialize)]
pub(crate) struct Entry<'a> {
    /// For example `PTL201`; `input` for what cannot be read.
    pub code: &'a str,
    /// For example `timing-rule-violated`.
    pub slug: &'a str,
    /// `error`, `warning` or `note`.
    pub severity: &'static str,
    /// The file, or what else it stands in: `dcs:/service/demo/sync`, `rest:pg2/patroni`. Empty if nothing can be pointed at.
    pub file: Cow<'a, str>,
    /// The same place in the text that was read.
    #[serde(skip)]
    pub span: Option<Span>,
    /// Where it begins and ends; 1 and 1 without a place.
    pub begin: Position,
    /// One past the last character.
    pub end: Position,
    /// What is wrong.
    pub message: String,
    /// What it means, and what to do, a sentence or more on each line.
    pub details: String,
    /// Where else the same mistake is, such as `pg2.yml:7, pg3.yml:7`. The details have this, too.
    #[serde(skip)]
    pub other_places: Option<String>,
    /// The same as long as file, rule and message are, wherever the lines move.
    pub fingerprint: String,
}

/// Everything that a report says is wrong, in its order.
pub(crate) fn entries<'a>(report: &'a Report<'_>) -> Vec<Entry<'a>> {
    // The gaps of files come first, in the order of the problems.
    let file = |index: usize| report.snapshot.problems.get(index).map(|problem| file_name(&problem.name));
    let gaps = report.coverage().gaps().to_vec();
    let problems = gaps.into_iter().enumerate().map(|(index, gap)| Entry {
        code: "input",
        slug: "not-understood",
        severity: Severity::Error.name(),
        file: file(index).unwrap_or_default(),
        span: None,
        begin: START,
        end: START,
        message: match file(index) {
            Some(_) => printable(&gap.reason).into_owned(),
            None => printable(&format!("{}: {}", gap.subject, gap.reason)).into_owned(),
        },
        details: String::new(),
        other_places: None,
        fingerprint: String::new(),
    });
    let mut entries: Vec<Entry<'a>> = problems.collect();
    let mut fingerprints = Fingerprints::default();
    for entry in &mut entries {
        entry.fingerprint = fingerprints.next(entry.code, &entry.file, &entry.message);
    }
    for (index, finding) in report.listed().iter().enumerate() {
        let repetition = report.merged().and_then(|merged| merged.repetitions.get(&index));
        let mut entry = entry(report, finding, repetition.and_then(|it| places_in_words(report, &it.other_places)));
        let message = printable(repetition.map_or(&finding.message, |it| &it.first_message));
        entry.fingerprint = fingerprints.next(entry.code, &entry.file, &message);
        entries.push(entry);
    }
    entries
}

/// Keeps at most `limit` items, the most severe ones, in their order. Returns how many are left out.
pub(crate) fn keep_most_severe<T>(items: &mut Vec<T>, limit: usize, severity: impl Fn(&T) -> &'static str) -> usize {
    let left_out = items.len().saturating_sub(limit);
    let mut excess = left_out;
    items.reverse();
    for level in [Severity::Note, Severity::Warning, Severity::Error] {
        items.retain(|item| {
            let is_dropped = 0 < excess && severity(item) == level.name();
            excess -= usize::from(is_dropped);
            !is_dropped
        });
    }
    items.reverse();
    left_out
}

fn entry<'a>(report: &'a Report<'_>, finding: &'a Problem, other_places: Option<String>) -> Entry<'a> {
    let (file, begin, end) = finding.span().map_or((Cow::default(), START, START), |span| place(report, span));
    let cause = finding.caused_by.as_ref().map(|cause| format!("This is a consequence of {}.", cause.code));
    let help = finding.help.as_ref().map(|help| format!("help: {help}"));
    let also = other_places.as_ref().map(|places| format!("The same mistake is at {places}."));
    let details: Vec<&str> = also.iter().chain(&finding.notes).chain(&cause).chain(&help).map(String::as_str).collect();
    Entry {
        code: &finding.code,
        slug: &finding.slug,
        severity: finding.severity.name(),
        file,
        span: finding.span(),
        begin,
        end,
        message: printable(&finding.message).into_owned(),
        details: printable(&details.join("\n")).into_owned(),
        other_places,
        fingerprint: String::new(),
    }
}

fn places_in_words(report: &Report<'_>, spans: &[Span]) -> Option<String> {
    let shown = spans.iter().take(MAX_OTHER_PLACES).map(|span| place(report, *span));
    let places = distinct(shown.map(|(file, begin, _)| format!("{file}:{}", begin.line))).join(", ");
    match spans.len().saturating_sub(MAX_OTHER_PLACES) {
        0 => (!places.is_empty()).then_some(places),
        more => Some(format!("{places} and {more} more")),
    }
}

/// The file of a span, and its ends.
pub(crate) fn place<'a>(report: &'a Report<'_>, span: Span) -> (Cow<'a, str>, Position, Position) {
    let source = report.snapshot.sources.get(span.source);
    let end = source.position(span.end.max(span.start));
    (file_name(&source.name), source.position(span.start), end)
}

/// Whether a name is that of a file, which other programs can open.
pub(crate) fn is_file(name: &str) -> bool {
    !name.is_empty() && !["dcs:", "rest:"].iter().any(|kind| name.starts_with(kind))
}

/// As git names the file.
pub(crate) fn file_name(name: &str) -> Cow<'_, str> {
    printable(fingerprint::file_name(name))
}
