//! Findings in the formats that are mostly text: each is a template. What goes into one whose name ends with .xml is escaped.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::io::{self, Write};

use minijinja::value::Serde;
use minijinja::{Environment, Value, context};
use serde::Serialize;

use patrolint_answer::document::markdown;
use patrolint_answer::document::terminal::printable;
use patrolint_model::severity::Severity;

use crate::check::Report;
use crate::check::anchor::{Anchor, message_with_place};
use crate::check::grouping::{FindingGroup, distinct, grouped, grouped_by};
use crate::check::list::{Entry, entries, file_name, is_file, keep_most_severe, place};
use crate::check::summary::counts;

/// A file with a test case for each finding, or one that passes; notes are no failures.
const JUNIT: (&str, &str) = ("junit.xml", include_str!("junit.xml"));
const CHECKSTYLE: (&str, &str) = ("checkstyle.xml", include_str!("checkstyle.xml"));
const MARKDOWN: (&str, &str) = ("summary.md", include_str!("summary.md"));

/// GitLab reads no JUnit file above 30 MB. A test case takes about 1 kB.
const MAX_TEST_CASES: usize = 10_000;

/// What is wrong in one file.
#[derive(Serialize)]
struct File<'a, T> {
    name: Cow<'a, str>,
    entries: Vec<T>,
}

/// A finding with a name that no other one in its file has.
#[derive(Serialize)]
struct TestCase<'a> {
    name: String,
    #[serde(flatten)]
    entry: &'a Entry<'a>,
}

/// Writes the findings for the readers of JUnit's XML.
///
/// # Errors
///
/// The writer fails.
pub fn write_junit(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    let mut entries = entries(report);
    // A dump does not pass if one of its keys fails.
    let sources = &report.snapshot.sources;
    let inputs = entries.iter().filter_map(|entry| sources.get(entry.span?.source).read_from()).map(file_name);
    let with_findings: HashSet<Cow<'_, str>> = inputs.chain(entries.iter().map(|entry| entry.file.clone())).collect();
    let left_out = keep_most_severe(&mut entries, MAX_TEST_CASES, |entry| entry.severity);
    let mut counts: HashMap<(&str, String), usize> = HashMap::new();
    let cases = entries.iter().map(|entry| {
        let name = format!("{} {}, line {}", entry.code, entry.slug, entry.begin.line);
        // GitLab shows only the first of the test cases that have the same name.
        let count = counts.entry((entry.file.as_ref(), name.clone())).or_default();
        *count += 1;
        let name = if *count == 1 { name } else { format!("{name} ({count})") };
        (entry.file.clone(), TestCase { name, entry })
    });
    let mut files = by_file(report.snapshot.read.iter().map(|file| file_name(&file.name)), cases);
    files.retain(|file| !file.entries.is_empty() || !with_findings.contains(&file.name));
    write(JUNIT, context! { files => Value::from(Serde(files)), left_out }, out)
}

/// Writes the findings for the readers of Checkstyle's XML.
///
/// # Errors
///
/// The writer fails.
pub fn write_checkstyle(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    let entries = entries(report).into_iter().map(|entry| {
        let anchor = Anchor::of(report, &entry);
        let message = if anchor.is_exact { entry.message.clone() } else { message_with_place(&entry) };
        (Cow::Owned(anchor.path()), Entry { begin: anchor.begin, message, ..entry })
    });
    let read = report.snapshot.read.iter().map(|file| Cow::Owned(Anchor::of_input(report, &file.name).path()));
    write(CHECKSTYLE, context! { files => Value::from(Serde(by_file(read, entries))) }, out)
}

/// Writes the findings as Markdown, for a comment or the summary of a job.
///
/// # Errors
///
/// The writer fails.
pub fn write_markdown(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    let groups = grouped(&report.findings, report.snapshot);
    let mut gaps = entries(report);
    gaps.truncate(gaps.len() - report.listed().len());
    let headline = if report.reaches(Severity::Warning) {
        counts(&groups).join(", ")
    } else if !gaps.is_empty() {
        "undetermined, because part of the input was not understood".to_owned()
    } else if report.is_unchecked() {
        format!("{}, because nothing was checked", report.answer().assess(None).name())
    } else {
        "no problems found".to_owned()
    };
    let findings: Value = groups.iter().map(|group| markdown_item(report, group)).collect();
    write(MARKDOWN, context! { headline, gaps => Value::from(Serde(gaps)), findings }, out)
}

fn markdown_item(report: &Report<'_>, group: &FindingGroup<'_>) -> Value {
    let first = group.first();
    let places = group.findings.iter().filter_map(|finding| {
        let (file, begin, _) = place(report, finding.span()?);
        Some(if is_file(&file) || 1 < begin.line { format!("{file}:{}", begin.line) } else { file.into_owned() })
    });
    let mut details: Vec<String> = group.similar.iter().map(|message| format!("Also: {message}")).collect();
    details.extend(group.notes.iter().cloned());
    details.extend(first.caused_by.iter().map(|cause| format!("This is a consequence of {}.", cause.code)));
    let title = if first.severity == Severity::Note { "Optional" } else { "What to do" };
    details.extend(group.help.iter().map(|help| format!("{title}: {help}")));
    context! {
        severity => first.severity.name(),
        code => first.code.clone(),
        message => printable(&group.message).into_owned(),
        places => distinct(places).join(", "),
        details => printable(&details.join("\n")).into_owned(),
    }
}

/// The files that were read, and then the other places that have entries.
fn by_file<'a, T>(
    read: impl Iterator<Item = Cow<'a, str>>,
    entries: impl Iterator<Item = (Cow<'a, str>, T)>,
) -> Vec<File<'a, T>> {
    let all = read.map(|name| (name, None)).chain(entries.map(|(name, entry)| (name, Some(entry))));
    let files = grouped_by(all, |file| file).into_iter();
    files.map(|(name, entries)| File { name, entries: entries.into_iter().flatten().collect() }).collect()
}

fn write((name, template): (&str, &str), values: Value, out: &mut impl Write) -> io::Result<()> {
    let mut environment = Environment::new();
    environment.add_filter("markdown", markdown::escaped);
    let text = environment.render_named_str(name, template, values).map_err(io::Error::other)?;
    // XML 1.0 allows none of these characters, not even escaped.
    let is_forbidden = |it: char| matches!(it, '\u{fffe}' | '\u{ffff}') || it < ' ' && it != '\n';
    writeln!(out, "{}", text.trim_end().replace(is_forbidden, "\u{fffd}"))
}
