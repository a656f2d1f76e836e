//! The marks of the JSON formats. Most do not name patrolint, and many programs write a `schema_version`, so the mark is a set of fields.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::own_output::{OwnOutput, is_finding_code};

/// Each of patrolint's documents has one of these. Looking for them spares the parsing of large dumps.
const HINTS: [&str; 4] = ["\"schema_version\"", "\"inputs_used\"", "\"$schema\"", "\"check_name\""];

/// The fields of an issue in GitLab's code quality report. Other linters write fewer or more.
const GITLAB_FIELDS: [&str; 8] =
    ["type", "check_name", "description", "content", "categories", "severity", "fingerprint", "location"];

/// An object whose values are parsed only when they are asked for. A field that is missing or of another type counts as empty.
#[derive(Default, Deserialize)]
struct JsonObject<'a>(#[serde(borrow)] BTreeMap<String, &'a RawValue>);

/// What patrolint wrote, if the whole text is one of its documents or its JSON Lines.
pub(super) fn recognise(text: &str) -> Option<OwnOutput> {
    let text = text.trim();
    if text == "[]" {
        return Some(OwnOutput::EmptyList);
    }
    if !text.starts_with(['{', '[']) || !HINTS.iter().any(|hint| text.contains(hint)) {
        return None;
    }
    if text.starts_with('[') {
        let issues: Vec<JsonObject<'_>> = serde_json::from_str(text).ok()?;
        return issues.iter().all(is_gitlab_issue).then_some(OwnOutput::Report);
    }
    let mut last = None;
    for document in serde_json::Deserializer::from_str(text).into_iter::<JsonObject<'_>>() {
        let document = document.ok()?;
        last = of_document(&document);
        // In the JSON Lines of `check`, only the summary at the end has the mark.
        if last.is_none() && !matches!(document.text("type"), "finding" | "problem") {
            return None;
        }
    }
    last
}

fn of_document(document: &JsonObject<'_>) -> Option<OwnOutput> {
    if document.text("$id").starts_with("urn:patrolint:") || document.text("title") == "patrolint.yml" {
        Some(OwnOutput::Reference)
    } else if is_sarif(document) {
        Some(OwnOutput::Report)
    } else if is_baseline(document) {
        Some(OwnOutput::Baseline)
    } else {
        is_answer(document).then_some(OwnOutput::Json)
    }
}

/// A log into which the runs of other tools were merged is not patrolint's.
fn is_sarif(document: &JsonObject<'_>) -> bool {
    let runs = document.list("runs");
    matches!(runs.as_slice(), [run] if run.object("tool").object("driver").text("name") == "patrolint")
}

fn is_baseline(document: &JsonObject<'_>) -> bool {
    let is_entry = |entry: &JsonObject<'_>| entry.has(&["fingerprint"]) && is_finding_code(entry.text("code"));
    // Early versions did not record their number.
    let is_early =
        || document.has_only(&["schema_version", "findings"]) && document.list("findings").iter().any(is_entry);
    document.has(&["schema_version", "patrolint_version", "findings"]) || is_early()
}

/// An answer about a cluster has its coverage. The other answers have the fields that their schemas require.
fn is_answer(document: &JsonObject<'_>) -> bool {
    let has_coverage = document.object("coverage").has(&["is_complete", "inputs_used", "inputs_ignored", "layers"]);
    let is_failure =
        document.has_only(&["schema_version", "error"]) && document.object("error").has_only(&["message", "help"]);
    let is_rule = |rule: &JsonObject<'_>| rule.has(&["code", "slug", "group", "severity", "title"]);
    let is_rule_list = document.has_only(&["schema_version", "rules"]) && document.has_list_of("rules", is_rule);
    let is_fleet_summary = document.has(&["schema_version", "clusters", "by_harm", "topics"]);
    let is_fleet_line = document.has(&["schema_version", "number", "harm", "unjudged"]);
    has_coverage || is_failure || is_rule_list || is_fleet_summary || is_fleet_line
}

fn is_gitlab_issue(issue: &JsonObject<'_>) -> bool {
    let is_bug_risk = issue.parse::<[&str; 1]>("categories") == Some(["Bug Risk"]);
    issue.has_only(&GITLAB_FIELDS) && is_bug_risk && is_finding_code(issue.text("check_name"))
}

impl<'a> JsonObject<'a> {
    fn has(&self, names: &[&str]) -> bool {
        names.iter().all(|name| self.0.contains_key(*name))
    }

    fn has_only(&self, names: &[&str]) -> bool {
        self.0.len() == names.len() && self.has(names)
    }

    fn has_list_of(&self, name: &str, is_item: impl Fn(&Self) -> bool) -> bool {
        self.parse::<Vec<Self>>(name).is_some_and(|items| items.iter().all(is_item))
    }

    fn text(&self, name: &str) -> &'a str {
        self.parse(name).unwrap_or_default()
    }

    fn object(&self, name: &str) -> Self {
        self.parse(name).unwrap_or_default()
    }

    fn list(&self, name: &str) -> Vec<Self> {
        self.parse(name).unwrap_or_default()
    }

    fn parse<T: Deserialize<'a>>(&self, name: &str) -> Option<T> {
        let value: &'a RawValue = self.0.get(name)?;
        serde_json::from_str(value.get()).ok()
    }
}
