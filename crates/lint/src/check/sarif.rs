//! Findings as SARIF 2.1.0, which code scanning services and editors read.
//!
//! GitHub requires more than the standard does, and rejects the whole file for one result that breaks its rules.
//! Source: GitHub, "SARIF support for code scanning".

use std::collections::BTreeMap;

use serde_json::{Value, json};

use patrolint_answer::coverage::CoverageDocument;
use patrolint_evidence::coverage::Coverage;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::Position;
use patrolint_model::syntax::edit::Fix;

use crate::check::Report;
use crate::check::anchor::{Anchor, message_with_place};
use crate::check::list::{Entry, entries, is_file, keep_most_severe};
use crate::pages::registry::Rule;

const SCHEMA: &str = "https://json.schemastore.org/sarif-2.1.0.json";

/// GitHub rejects a run with more results.
const MAX_RESULTS: usize = 25_000;

/// GitHub shows no more locations of a result.
const MAX_LOCATIONS: usize = 100;

/// GitHub's limit for the descriptions of a rule.
const MAX_DESCRIPTION_CHARACTERS: usize = 1000;

/// The SARIF log, with one run.
pub fn document(report: &Report<'_>, coverage: &Coverage) -> Value {
    let entries = entries(report);
    let (problems, found) = entries.split_at(entries.len() - report.listed().len());
    let mut found: Vec<(&Entry<'_>, &Problem)> = found.iter().zip(report.listed()).collect();
    let left_out = keep_most_severe(&mut found, MAX_RESULTS, |(entry, _)| entry.severity);
    let used: BTreeMap<&str, &Rule> = report
        .rules
        .iter()
        .filter(|rule| found.iter().any(|(entry, _)| entry.code == rule.code()))
        .map(|rule| (rule.code(), rule))
        .collect();
    let results: Vec<Value> = found.iter().map(|(entry, finding)| result(report, entry, finding)).collect();
    let mut notifications: Vec<Value> = problems.iter().map(|entry| notification(report, entry)).collect();
    if 0 < left_out {
        let text = format!("Only the {MAX_RESULTS} most severe findings are listed. {left_out} more were found.");
        notifications.push(json!({ "level": Severity::Warning.name(), "message": message(&text) }));
    }
    let mut invocation =
        json!({ "executionSuccessful": problems.is_empty(), "toolExecutionNotifications": notifications });
    // GitHub rejects an absolute URI unless it knows the top of the repository.
    if let Some(checkout) = &report.checkout
        && checkout.files.values().any(|file| file.path.starts_with('/'))
    {
        invocation["workingDirectory"] = json!({ "uri": uri(&format!("{}/", checkout.root.trim_end_matches('/'))) });
    }
    json!({
        "$schema": SCHEMA,
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": {
                "name": "patrolint",
                "semanticVersion": env!("CARGO_PKG_VERSION"),
                "rules": used.values().map(|rule| descriptor(rule)).collect::<Vec<_>>(),
            } },
            "columnKind": "unicodeCodePoints",
            "invocations": [invocation],
            "results": results,
        }],
        "properties": { "coverage": CoverageDocument::of(coverage) },
    })
}

fn descriptor(rule: &Rule) -> Value {
    let is_prose =
        |paragraph: &&str| !paragraph.is_empty() && !paragraph.starts_with(['#', '|']) && !paragraph.contains("```");
    let introduction = rule.markdown().split("\n\n").map(str::trim).find(is_prose).unwrap_or(rule.title());
    json!({
        "id": rule.code(),
        "name": rule.slug(),
        "shortDescription": description(rule.title()),
        "fullDescription": description(introduction),
        "help": { "text": rule.markdown(), "markdown": rule.markdown() },
        "properties": { "tags": [rule.group()] },
    })
}

fn description(text: &str) -> Value {
    json!({ "text": text.replace('\n', " ").chars().take(MAX_DESCRIPTION_CHARACTERS).collect::<String>() })
}

fn result(report: &Report<'_>, entry: &Entry<'_>, finding: &Problem) -> Value {
    let anchor = Anchor::of(report, entry);
    let mut text = if anchor.is_exact { entry.message.clone() } else { message_with_place(entry) };
    if !entry.details.is_empty() {
        text = format!("{text}\n{}", entry.details);
    }
    let mut result = json!({
        "ruleId": entry.code,
        "level": finding.severity.name(),
        "message": message(&text),
        "partialFingerprints": { "patrolint/v1": entry.fingerprint },
        "locations": [location(&anchor, &entry.file)],
    });
    // GitHub tells alerts apart by this key alone. For a line of the repository, upload-sarif fills it in, and warns about any
    // other value. Its hash covers the next 100 characters of the file, which may be a password, so it is not computed here.
    if !anchor.is_line_of_repository() {
        result["partialFingerprints"]["primaryLocationLineHash"] = json!(format!("{}:1", &entry.fingerprint[..16]));
    }
    let others = finding.labels.iter().enumerate().take(MAX_LOCATIONS).skip(1).map(|(id, label)| {
        let mut other = location(&Anchor::of_span(report, label.span), report.place(label.span).0);
        other["id"] = json!(id);
        if !label.text.is_empty() {
            other["message"] = message(&label.text);
        }
        other
    });
    let others: Vec<Value> = others.collect();
    if !others.is_empty() {
        result["relatedLocations"] = json!(others);
    }
    if let Some(fix) = finding.fix.as_ref().and_then(|fix| fix_object(report, fix)) {
        result["fixes"] = json!([fix]);
    }
    result
}

/// Braces would be placeholders (SARIF 2.1.0, 3.11.5), and `[text](target)` would be a link (3.11.6).
fn message(text: &str) -> Value {
    let mut text = text.replace('{', "{{").replace('}', "}}");
    if text.contains("](") {
        text = text.replace('[', "\\[").replace(']', "\\]");
    }
    json!({ "text": text })
}

/// A fix, if it changes files and all that it writes may be shown.
fn fix_object(report: &Report<'_>, fix: &Fix) -> Option<Value> {
    let sources = &report.snapshot.sources;
    let mut changes: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for edit in &fix.edits {
        let anchor = Anchor::of_span(report, edit.span);
        if !anchor.is_exact {
            return None;
        }
        let (deleted, inserted) = (region(anchor.begin, anchor.end), edit.text(sources)?);
        let replacement = json!({ "deletedRegion": deleted, "insertedContent": { "text": inserted } });
        changes.entry(uri(&anchor.path())).or_default().push(replacement);
    }
    let changes = changes
        .into_iter()
        .map(|(uri, replacements)| json!({ "artifactLocation": { "uri": uri }, "replacements": replacements }));
    let text = if fix.is_safe { "patrolint check --fix" } else { "patrolint check --fix --unsafe-fixes" };
    Some(json!({ "description": { "text": text }, "artifactChanges": changes.collect::<Vec<_>>() }))
}

fn region(begin: Position, end: Position) -> Value {
    json!({ "startLine": begin.line, "startColumn": begin.column, "endLine": end.line, "endColumn": end.column })
}

fn notification(report: &Report<'_>, entry: &Entry<'_>) -> Value {
    let anchor = Anchor::of(report, entry);
    let text = if anchor.is_exact { entry.message.clone() } else { message_with_place(entry) };
    json!({ "level": Severity::Error.name(), "message": message(&text), "locations": [location(&anchor, &entry.file)] })
}

/// Every location has a file. `name` is what the finding is really in.
fn location(anchor: &Anchor, name: &str) -> Value {
    let mut location = json!({ "physicalLocation": {
        "artifactLocation": { "uri": uri(&anchor.path()) },
        "region": region(anchor.begin, anchor.end),
    } });
    if !name.is_empty() && !is_file(name) {
        location["logicalLocations"] = json!([{ "fullyQualifiedName": name, "kind": "resource" }]);
    }
    location
}

/// A path as a URI: relative, as the path is, or with the scheme `file`.
fn uri(path: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/-._~!$&'()*+,;=@".contains(&byte);
    let escaped =
        path.bytes().map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") });
    let scheme = if path.starts_with('/') { "file://" } else { "" };
    scheme.chars().chain(escaped.collect::<String>().chars()).collect()
}
