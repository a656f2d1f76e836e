//! Findings in the formats that are mostly text: each is a template. What goes into one whose name ends with .xml is escaped.

use std::borrow::Cow;
use std::io::{self, Write};

use minijinja::value::Serde;
use minijinja::{Environment, Value, context};
use serde::Serialize;

use crate::report::check::Report;
use crate::report::check::list::{Entry, entries, file_name};
use crate::report::check::text::grouped_by;
use crate::report::document::markdown;
use crate::report::terminal::counted;
use crate::rules::finding::Severity;

/// A file with a test case for each finding, or one that passes; notes are no failures.
const JUNIT: (&str, &str) = ("junit.xml", include_str!("junit.xml"));
const CHECKSTYLE: (&str, &str) = ("checkstyle.xml", include_str!("checkstyle.xml"));
const MARKDOWN: (&str, &str) = ("summary.md", include_str!("summary.md"));

/// What is wrong in one file.
#[derive(Serialize)]
struct File<'a> {
    name: Cow<'a, str>,
    entries: Vec<&'a Entry<'a>>,
}

/// Writes the findings for the readers of JUnit's XML.
///
/// # Errors
///
/// The writer fails.
pub fn write_junit(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    write(report, JUNIT, out)
}

/// Writes the findings for the readers of Checkstyle's XML.
///
/// # Errors
///
/// The writer fails.
pub fn write_checkstyle(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    write(report, CHECKSTYLE, out)
}

/// Writes the findings as Markdown, for a comment or the summary of a job.
///
/// # Errors
///
/// The writer fails.
pub fn write_markdown(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    write(report, MARKDOWN, out)
}

fn write(report: &Report<'_>, (name, template): (&str, &str), out: &mut impl Write) -> io::Result<()> {
    let entries = entries(report);
    let read = report.snapshot.read.iter().map(|file| (file_name(&file.name), None));
    let files = grouped_by(read.chain(entries.iter().map(|entry| (entry.file.clone(), Some(entry)))), |file| file);
    let files =
        files.into_iter().map(|(name, entries)| File { name, entries: entries.into_iter().flatten().collect() });
    let files: Vec<File<'_>> = files.collect();
    let counts =
        [Severity::Error, Severity::Warning, Severity::Note].map(|severity| (severity, report.count(severity)));
    let counts = counts.into_iter().filter(|(_, count)| 0 < *count);
    let counts: Vec<String> = counts.map(|(severity, count)| counted(count, severity.name())).collect();
    let mut environment = Environment::new();
    environment.add_filter("markdown", markdown::escaped);
    let text = environment.render_named_str(
        name,
        template,
        context! {
            files => Value::from(Serde(files)),
            entries => Value::from(Serde(&entries)),
            counts,
        },
    );
    writeln!(out, "{}", text.map_err(io::Error::other)?.trim_end())
}
