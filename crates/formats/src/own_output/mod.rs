//! Recognises a file that patrolint has written, by one mark in each format. Such a file may be replaced, and it is no evidence.
//!
//! A format for programs is recognised by something that it has anyway. A format for people gets a last line with a checksum.
//! A file to which somebody has added text is theirs.

mod json;

use sha2::{Digest, Sha256};

use crate::stored::scripts::is_early_stub;

/// What a failed run leaves in place of a report whose format cannot express a failure.
pub const NO_REPORT: &str = "NO REPORT: the last run of patrolint failed, and printed the reason";

/// How the third line of a plan's script begins.
const SCRIPT_MARK: &str = "# Written by patrolint plan. Checksum: ";

/// How a certain line begins in each output that comes with the program. The first line has the index 0.
const REFERENCE_MARKS: [(usize, &str); 9] = [
    (0, "-- Facts about one PostgreSQL server for patrolint"),
    (2, "This page lists every key that any supported version of Patroni reads."),
    (2, "This page lists every key that Patroni 2.0.0 to "),
    (2, ".TH patrolint"),
    // The completions for Bash, Zsh, fish, Elvish and PowerShell
    (0, "_patrolint() {"),
    (0, "#compdef patrolint"),
    (1, "function __fish_patrolint_"),
    (4, "set edit:completion:arg-completer[patrolint] "),
    (4, "Register-ArgumentCompleter -Native -CommandName 'patrolint' "),
];

/// What patrolint wrote into a file. A capture is missing here, because it is evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnOutput {
    /// The accepted findings of a repository.
    Baseline,
    /// The YAML of `show config`.
    Configuration,
    /// What comes with the program, such as a schema or a manual page.
    Reference,
    /// A plan's script, even if it was edited.
    Script,
    /// A report or a plan in JSON or JSON Lines.
    Json,
    /// The output of a Nagios plugin.
    Nagios,
    /// Metrics.
    Prometheus,
    /// A report in any other format.
    Report,
    /// GitLab's report without findings. It has no room for a mark, so another program may have written it.
    EmptyList,
}

/// How the line with the checksum is written in a format for people.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkStyle {
    /// As it is.
    Text,
    /// As a comment, which is not rendered.
    Markdown,
    /// As a comment.
    Yaml,
}

impl MarkStyle {
    const WORDS: &str = "Written by patrolint. Checksum: ";

    /// Ends an output with its mark. An empty output stays empty.
    pub fn append_to(self, output: &mut Vec<u8>) {
        if !output.is_empty() {
            let line = self.line(output) + "\n";
            output.extend(line.into_bytes());
        }
    }

    fn line(self, above: &[u8]) -> String {
        let checksum: String = Sha256::digest(above)[..4].iter().map(|byte| format!("{byte:02x}")).collect();
        let words = Self::WORDS;
        match self {
            Self::Text => format!("{words}{checksum}"),
            Self::Markdown => format!("<!-- {words}{checksum} -->"),
            Self::Yaml => format!("# {words}{checksum}"),
        }
    }

    /// The style of the mark that ends a text, if its checksum is that of the lines above it.
    fn of(text: &str) -> Option<Self> {
        let (above, last) = split_last_line(text);
        if !is_mark_line(last) {
            return None;
        }
        [Self::Text, Self::Markdown, Self::Yaml].into_iter().find(|style| style.line(above.as_bytes()) == last)
    }
}

/// What patrolint wrote into a file; `None` if the file is somebody else's.
pub fn recognise(content: &[u8]) -> Option<OwnOutput> {
    let text = str::from_utf8(content).ok()?;
    if let Some(style) = MarkStyle::of(text) {
        Some(if style == MarkStyle::Yaml { OwnOutput::Configuration } else { OwnOutput::Report })
    } else if is_script(text) {
        Some(OwnOutput::Script)
    } else if REFERENCE_MARKS.iter().any(|(index, start)| has_line(text, *index, start)) {
        Some(OwnOutput::Reference)
    } else if is_prometheus(text) {
        Some(OwnOutput::Prometheus)
    } else if is_nagios(text) {
        Some(OwnOutput::Nagios)
    } else if [is_html, is_xml, is_mermaid, is_github, is_concise, is_no_report].iter().any(|has_mark| has_mark(text)) {
        Some(OwnOutput::Report)
    } else {
        json::recognise(text)
    }
}

/// A script without a checksum ends with what was checked, as a report does.
fn is_script(text: &str) -> bool {
    has_line(text, 2, SCRIPT_MARK)
        || (text.starts_with("#!/bin/sh\n") && ends_with_coverage(text, "# "))
        || is_early_stub(text)
}

/// Whether a line is the mark of a format for people, whatever its checksum is.
pub(crate) fn is_mark_line(line: &str) -> bool {
    line.trim_start_matches(['<', '!', '-', '#', ' ']).starts_with(MarkStyle::WORDS)
}

/// Whether a line defines or holds one of patrolint's metrics.
pub(crate) fn is_own_metric(line: &str) -> bool {
    line.trim_start_matches("# HELP ").trim_start_matches("# TYPE ").starts_with("patrolint_")
}

/// Whether a line begins the sentence that says what was checked, with which a report ends.
pub(crate) fn is_coverage(line: &str) -> bool {
    let layers = line.strip_prefix("Checked: ").or_else(|| line.strip_prefix("Not checked: "));
    layers.is_some_and(|layers| layers.starts_with("the ") || layers.starts_with("PostgreSQL"))
}

fn is_prometheus(text: &str) -> bool {
    text.starts_with("# HELP patrolint_state ") && text.lines().all(is_own_metric)
}

/// A failure has one line. A report has details below it, and the first coverage sentence is the last of them.
fn is_nagios(text: &str) -> bool {
    let ends_with_report = || text.lines().skip(1).skip_while(|line| !is_coverage(line)).count() == 1;
    text.starts_with("PATROLINT ") && (text.lines().count() == 1 || ends_with_report())
}

fn is_no_report(text: &str) -> bool {
    text.trim_end() == NO_REPORT
}

fn is_html(text: &str) -> bool {
    let Some(page) = text.strip_suffix("</body>\n</html>\n") else { return false };
    text.starts_with("<!DOCTYPE html>\n") && split_last_line(page).1.starts_with("<footer>Written by patrolint ")
}

/// JUnit, Checkstyle and SVG.
fn is_xml(text: &str) -> bool {
    (text.starts_with("<?xml ") || text.starts_with("<svg ")) && ends_with_coverage(text, "<!-- ")
}

fn is_mermaid(text: &str) -> bool {
    (text.starts_with("flowchart ") || text.starts_with("gantt\n")) && ends_with_coverage(text, "%% ")
}

fn is_github(text: &str) -> bool {
    ends_with_coverage(text, "") && split_last_line(text).0.lines().all(|line| line.starts_with("::"))
}

/// Programs count the lines of this format, so it gets no line with a checksum.
fn is_concise(text: &str) -> bool {
    let is_summary = |line: &str| line.contains(" rule checked") || line.contains(" rules checked");
    let (above, last) = split_last_line(text);
    above.lines().all(is_concise_finding) && (is_concise_finding(last) || is_summary(last) && last.ends_with('.'))
}

/// Whether a line has `SEVERITY[CODE]` without the colon that compilers put behind it.
fn is_concise_finding(line: &str) -> bool {
    ["error[", "warning[", "note["].iter().any(|severity| {
        let code_and_message = line.split_once(severity).and_then(|(_, rest)| rest.split_once(']'));
        code_and_message.is_some_and(|(code, message)| is_finding_code(code) && !message.starts_with(':'))
    })
}

/// Whether it is the code of a rule, such as `PTL201`, or that of an input that was not understood.
fn is_finding_code(code: &str) -> bool {
    let digits = code.trim_start_matches(|letter: char| letter.is_ascii_uppercase());
    code == "input" || (digits.len() == 3 && digits != code && digits.bytes().all(|byte| byte.is_ascii_digit()))
}

fn ends_with_coverage(text: &str, comment: &str) -> bool {
    split_last_line(text).1.strip_prefix(comment).is_some_and(is_coverage)
}

fn has_line(text: &str, index: usize, start: &str) -> bool {
    text.lines().nth(index).is_some_and(|line| line.starts_with(start))
}

/// The lines above the last one with their line breaks, and the last line without its own.
fn split_last_line(text: &str) -> (&str, &str) {
    let text = text.strip_suffix('\n').unwrap_or(text);
    text.split_at(text.rfind('\n').map_or(0, |line_break| line_break + 1))
}
