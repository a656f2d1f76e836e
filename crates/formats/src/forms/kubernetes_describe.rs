//! What `kubectl describe` prints of pods, Endpoints and ConfigMaps, as the objects that they are.
//!
//! Source: kubectl, pkg/describe/describe.go, `printAnnotationsMultiline`, 1.34. An annotation that does not fit into 140 characters
//! stands below its name, indented, and each of its lines is cut with `...`.

use serde_json::{Map, Value, json};

use patrolint_model::bounds::MAX_OBJECTS;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json as json_text;
use patrolint_model::syntax::tree::Node;

/// The objects of a text. An annotation that is cut has the value null.
pub(super) fn objects(text: &str) -> Vec<Node> {
    let mut descriptions: Vec<Vec<&str>> = Vec::new();
    for line in text.lines() {
        if line.starts_with("Name:") {
            if descriptions.len() == MAX_OBJECTS {
                break;
            }
            descriptions.push(Vec::new());
        }
        if let Some(lines) = descriptions.last_mut() {
            lines.push(line);
        }
    }
    descriptions.iter().filter_map(|lines| json_text::parse(NOWHERE, &object(lines)?.to_string()).ok()).collect()
}

fn object(lines: &[&str]) -> Option<Value> {
    let field = |name: &str| lines.iter().find_map(|line| line.strip_prefix(name)).map(str::trim);
    let annotations = annotations(&section(lines, "Annotations:"));
    // The description does not name the kind.
    let kind = if field("Subsets:").is_some() {
        "Endpoints"
    } else if annotations.contains_key("status") {
        "Pod"
    } else {
        "ConfigMap"
    };
    let labels = section(lines, "Labels:").into_iter().filter_map(|(_, label)| label.split_once('='));
    let labels: Map<String, Value> = labels.map(|(name, value)| (name.to_owned(), value.into())).collect();
    let mut metadata = json!({"name": field("Name:")?, "namespace": field("Namespace:"), "labels": labels, "annotations": annotations});
    let phase = field("Status:");
    if phase.is_some_and(|phase| phase.starts_with("Terminating")) {
        metadata["deletionTimestamp"] = "".into();
    }
    let waiting = lines.windows(2).filter(|pair| pair[0].split_whitespace().eq(["State:", "Waiting"]));
    let reasons = waiting.filter_map(|pair| pair[1].trim().strip_prefix("Reason:"));
    let containers: Vec<Value> =
        reasons.map(|reason| json!({"state": {"waiting": {"reason": reason.trim()}}})).collect();
    let status = json!({"phase": phase, "reason": field("Reason:"), "containerStatuses": containers});
    Some(json!({"apiVersion": "v1", "kind": kind, "metadata": metadata, "status": status}))
}

/// The entries beside and below a title, each with the column in which it begins.
fn section<'t>(lines: &[&'t str], title: &str) -> Vec<(usize, &'t str)> {
    let mut lines = lines.iter().skip_while(|line| !line.starts_with(title));
    let entry = |line: &'t str, from: usize| (line.len() - line[from..].trim_start().len(), line[from..].trim());
    let first = lines.next().map(|line| entry(line, title.len()));
    first.into_iter().chain(lines.take_while(|line| line.starts_with([' ', '\t'])).map(|line| entry(line, 0))).collect()
}

fn annotations(entries: &[(usize, &str)]) -> Map<String, Value> {
    let margin = entries.first().map_or(0, |(column, _)| *column);
    let mut found = Map::new();
    for entry in entries.chunk_by(|_, (column, _)| margin < *column) {
        let Some((name, beside)) = entry[0].1.split_once(':') else { continue };
        let value = match entry {
            [_] => Some(beside.trim()),
            [_, (_, below)] if beside.is_empty() => Some(*below),
            // Patroni writes no line breaks, so a terminal has wrapped it, or it is another program's.
            _ => None,
        };
        found.insert(name.to_owned(), value.filter(|value| !value.ends_with("...")).into());
    }
    found
}
