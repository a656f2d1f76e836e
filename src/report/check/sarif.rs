//! Findings as SARIF 2.1.0, which code scanning services and editors read.

use std::collections::BTreeMap;
use std::io::{self, Write};

use serde_json::{Value, json};

use crate::parse::edit::Fix;
use crate::report::check::Report;
use crate::report::check::list::{self, Entry, Place, entries, is_file};
use crate::rules::finding::{Finding, Severity};
use crate::rules::registry::Rule;

const SCHEMA: &str = "https://json.schemastore.org/sarif-2.1.0.json";

/// Writes the report as one JSON object and a line break.
///
/// # Errors
///
/// The writer fails.
pub fn write(report: &Report<'_>, out: &mut impl Write) -> io::Result<()> {
    serde_json::to_writer_pretty(&mut *out, &document(report))?;
    writeln!(out)
}

fn document(report: &Report<'_>) -> Value {
    let entries = entries(report);
    let (problems, found) = entries.split_at(entries.len() - report.findings.len());
    let used: BTreeMap<&str, &Rule> = report
        .rules
        .iter()
        .filter(|rule| found.iter().any(|entry| entry.code == rule.code()))
        .map(|rule| (rule.code(), rule))
        .collect();
    let results = found.iter().zip(&report.findings);
    let results: Vec<Value> = results.map(|(entry, finding)| result(report, entry, finding)).collect();
    let notifications: Vec<Value> = problems.iter().map(notification).collect();
    json!({
        "$schema": SCHEMA,
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": {
                "name": env!("CARGO_PKG_NAME"),
                "semanticVersion": env!("CARGO_PKG_VERSION"),
                "rules": used.values().map(|rule| descriptor(rule)).collect::<Vec<_>>(),
            } },
            "columnKind": "unicodeCodePoints",
            "invocations": [{
                "executionSuccessful": problems.is_empty(),
                "toolExecutionNotifications": notifications,
            }],
            "results": results,
        }],
    })
}

fn descriptor(rule: &Rule) -> Value {
    json!({
        "id": rule.code(),
        "name": rule.slug(),
        "shortDescription": { "text": rule.title() },
        "help": { "text": rule.markdown(), "markdown": rule.markdown() },
        "properties": { "tags": [rule.group()] },
    })
}

fn result(report: &Report<'_>, entry: &Entry<'_>, finding: &Finding) -> Value {
    let text = match entry.details.is_empty() {
        true => entry.message.clone(),
        false => format!("{}\n{}", entry.message, entry.details),
    };
    let mut result = json!({
        "ruleId": entry.code,
        "level": finding.severity.name(),
        "message": { "text": text },
        "partialFingerprints": { "patrolint/v1": entry.fingerprint },
    });
    if !entry.file.is_empty() {
        result["locations"] = json!([location(&entry.file, entry.begin, entry.end)]);
    }
    let others = finding.labels.iter().enumerate().skip(1).map(|(id, label)| {
        let (file, begin, end) = list::place(report, label.span);
        let mut other = location(&file, begin, end);
        other["id"] = json!(id);
        if !label.text.is_empty() {
            other["message"] = json!({ "text": label.text });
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

/// A fix, if it changes files and all that it writes may be shown.
fn fix_object(report: &Report<'_>, fix: &Fix) -> Option<Value> {
    let sources = &report.snapshot.sources;
    let mut changes: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for edit in &fix.edits {
        let (file, begin, end) = list::place(report, edit.span);
        let replacement =
            json!({ "deletedRegion": region(begin, end), "insertedContent": { "text": edit.text(sources)? } });
        changes.entry(uri(Some(file).filter(|file| is_file(file))?.as_ref())).or_default().push(replacement);
    }
    let changes = changes
        .into_iter()
        .map(|(uri, replacements)| json!({ "artifactLocation": { "uri": uri }, "replacements": replacements }));
    let text = if fix.is_safe { "patrolint check --fix" } else { "patrolint check --fix --unsafe-fixes" };
    Some(json!({ "description": { "text": text }, "artifactChanges": changes.collect::<Vec<_>>() }))
}

fn region(begin: Place, end: Place) -> Value {
    json!({ "startLine": begin.line, "startColumn": begin.column, "endLine": end.line, "endColumn": end.column })
}

fn notification(entry: &Entry<'_>) -> Value {
    json!({
        "level": Severity::Error.name(),
        "message": { "text": entry.message },
        "locations": [location(&entry.file, entry.begin, entry.end)],
    })
}

fn location(file: &str, begin: Place, end: Place) -> Value {
    if !is_file(file) {
        return json!({ "logicalLocations": [{ "fullyQualifiedName": file, "kind": "resource" }] });
    }
    json!({ "physicalLocation": {
        "artifactLocation": { "uri": uri(file) },
        "region": region(begin, end),
    } })
}

/// A path as a URI: relative to the place of the run, as the path is, or with the scheme `file`.
fn uri(path: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/-._~!$&'()*+,;=@".contains(&byte);
    let escaped =
        path.bytes().map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") });
    let scheme = if path.starts_with('/') { "file://" } else { "" };
    scheme.chars().chain(escaped.collect::<String>().chars()).collect()
}
