//! Finds the saved reports, plans and baselines of patrolint in a text. They are no evidence, but what stands around them can be.

use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};
use serde::de::IgnoredAny;

/// The formats of reports, as far as they differ in how they express a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportForm {
    /// A plan's script.
    Script,
    /// JSON or JSON Lines.
    Json,
    /// The output of a Nagios plugin.
    Nagios,
    /// Metrics.
    Prometheus,
    /// Any other format.
    Other,
}

/// The sentence that ends most reports, with its wrapped lines. In XML and Mermaid it is a comment.
const COVERAGE: &str = r"(?m)^( *|<!-- |%% )(Checked|Not checked):\s+(the|PostgreSQL)\b.*\n(  .*\n)*";

/// How the reports begin that end with [`COVERAGE`].
const COVERED_REPORTS: [(&str, ReportForm); 8] = [
    (r"PATROLINT [A-Z]+ ", ReportForm::Nagios),
    (r"[0-9A-Z][0-9A-Z -]+  \S", ReportForm::Other),
    (r"(error|warning|note)\[", ReportForm::Other),
    (r"Found \d|Optional \(|Known bugs|Cluster |Assumed: |Checked: |Not checked: ", ReportForm::Other),
    (r"Not (understood|reached): |Needed for a |Ongoing incident in |Conflict: |Left open by ", ReportForm::Other),
    (r"## .*\n\n(\*\*|### |Found )|### patrolint: ", ReportForm::Other),
    (r"::(error|warning|notice) ", ReportForm::Other),
    (r"<\?xml |<svg |flowchart |gantt\n", ReportForm::Other),
];

/// The other reports, from their first byte on.
const OTHER_REPORTS: [(&str, ReportForm); 12] = [
    (r"#!/bin/sh\n(#.*\n)*(#   sh THIS_FILE |printf '%s\\n' '[A-Z -]+: )", ReportForm::Script),
    (r"((# HELP |# TYPE )?patrolint_.*\n)+\z", ReportForm::Prometheus),
    (r"PATROLINT [A-Z]+ .*\n\z", ReportForm::Nagios),
    (
        concat!(
            r#"\{\n(  "\w+": \{\n  )?  "schema_version": \d+,\n"#,
            r#" +"(before|clusters?|error|nodes|question|rules|summary)".*\n( .*\n)*\}\n\z"#
        ),
        ReportForm::Json,
    ),
    (r#"(\{"(type":"(problem|finding|summary)"|schema_version":\d+,"number").*\n)+\z"#, ReportForm::Json),
    // SARIF
    (r#"\{\n  "\$schema": (.*\n){1,8} +"driver": \{\n +"name": "patrolint",\n( .*\n)*\}\n\z"#, ReportForm::Other),
    // GitLab
    (r#"\[(\n  \{\n    "type": "issue",\n    "check_name": .*\n( .*\n)*)?\]\n\z"#, ReportForm::Other),
    (r"<!DOCTYPE html>\n(.*\n)*<footer>Written by patrolint .*\n(</.*\n)*\z", ReportForm::Other),
    // The format concise
    (r"((.*:\d+:\d+: )?(error|warning|note)\[[\w-]+\] .*\n|.*; \d+ rules? checked.*\n)+\z", ReportForm::Other),
    // The summary of a fleet
    (r"(## Fleet\n\n\*\*)?[\d,]+ CLUSTERS?\b.*\n([^\d\n].*\n|\n)*\z", ReportForm::Other),
    // The list of rules
    (r"([A-Z]+\d+  +[a-z0-9-]+  +(error|warning|note) .*\n(  .*\n)*)+\z", ReportForm::Other),
    // What a failed run leaves
    (r"NO REPORT: .*\n\z", ReportForm::Other),
];

/// The form of a text that is one report and nothing else. A ticket or a log with a pasted report has none.
pub fn report_form(text: &[u8]) -> Option<ReportForm> {
    type Patterns = Vec<(Regex, ReportForm)>;
    fn anchored(patterns: &[(&str, ReportForm)]) -> Patterns {
        patterns.iter().map(|(pattern, form)| (compiled(&format!(r"\A({pattern})")), *form)).collect()
    }
    static COVERED: LazyLock<Patterns> = LazyLock::new(|| anchored(&COVERED_REPORTS));
    static OTHERS: LazyLock<Patterns> = LazyLock::new(|| anchored(&OTHER_REPORTS));
    static ENDING: LazyLock<Regex> = LazyLock::new(|| compiled(COVERAGE));
    let form_in = |patterns: &Patterns| patterns.iter().find(|(it, _)| it.is_match(text)).map(|(_, form)| *form);
    // If the first such sentence is the end of the text, nothing was added after a report.
    let is_alone = || ENDING.find(text).is_some_and(|sentence| sentence.end() == text.len());
    form_in(&COVERED).filter(|_| is_alone()).or_else(|| form_in(&OTHERS))
}

/// Compiles a constant pattern for patrolint's own output.
pub fn compiled(pattern: &str) -> Regex {
    RegexBuilder::new(pattern).unicode(false).build().expect("the pattern is a constant that the tests compile")
}

/// The lines that patrolint has not written.
pub fn other_lines(text: &str) -> Vec<&str> {
    if is_own_json(text) || report_form(text.as_bytes()).is_some() {
        return Vec::new();
    }
    let lines: Vec<&str> = text.lines().collect();
    let (mut kept, mut from) = (Vec::new(), 0);
    for report in reports(&lines) {
        kept.extend(&lines[from..report.start]);
        from = report.end;
    }
    kept.extend(&lines[from..]);
    kept.retain(|line: &&str| !is_own_metric(line));
    kept
}

/// The indexes of the lines of each report, from its headline to its last sentence.
pub fn reports(lines: &[&str]) -> Vec<Range<usize>> {
    let (mut found, mut start) = (Vec::<Range<usize>>::new(), None);
    for (index, line) in lines.iter().enumerate() {
        if is_headline(line) && found.last().is_none_or(|last| last.end <= index) {
            let has_title =
                matches!(&lines[..index], [.., title, ""] if title.starts_with("## ") && line.starts_with("**"));
            start.get_or_insert(if has_title { index - 2 } else { index });
        }
        let bare = line.trim_start_matches([' ', '#']);
        let is_last = ["Checked: the ", "Not checked: the ", "<footer>Written by patrolint "]
            .iter()
            .any(|words| bare.starts_with(words));
        if let Some(start) = start.take_if(|_| is_last) {
            let is_wrapped =
                |pair: &&[&str]| !pair[0].ends_with('.') && pair[1].starts_with("  ") || pair[1].starts_with("</");
            found.push(start..index + 1 + lines[index..].windows(2).take_while(is_wrapped).count());
        }
    }
    found
}

fn is_headline(line: &str) -> bool {
    let is_verdict = |word: &str| word.len() > 1 && word.chars().all(|it| it.is_ascii_uppercase() || " -".contains(it));
    let verdict = line.split_once("  ").or_else(|| line.trim_start_matches(['#', ' ', '*']).split_once(':'));
    verdict.is_some_and(|(word, rest)| is_verdict(word) && !rest.contains("  ") && rest.contains(char::is_lowercase))
        || ["## Patroni ", "<!DOCTYPE html>", "Cluster ", "error[PTL", "warning[PTL"]
            .iter()
            .any(|it| line.starts_with(it))
}

fn is_own_metric(line: &str) -> bool {
    line.trim_start_matches("# HELP ").trim_start_matches("# TYPE ").starts_with("patrolint_")
}

fn is_own_json(text: &str) -> bool {
    text.starts_with('{')
        && text.contains("\"schema_version\"")
        && ["\"coverage\"", "\"findings\"", "\"steps\""].iter().any(|name| text.contains(name))
        && serde_json::from_str::<IgnoredAny>(text).is_ok()
}
