//! Findings as GitLab's code quality report, which merge requests show.

use serde_json::{Value, json};

use crate::check::Report;
use crate::check::anchor::{Anchor, message_with_place};
use crate::check::list::{Entry, entries};

/// One issue for each finding and each gap.
pub fn issues(report: &Report<'_>) -> Vec<Value> {
    entries(report).iter().map(|entry| issue(entry, &Anchor::of(report, entry))).collect()
}

fn issue(entry: &Entry<'_>, anchor: &Anchor) -> Value {
    let severity = match entry.severity {
        "error" => "major",
        "warning" => "minor",
        _ => "info",
    };
    let description = if anchor.is_line_of_repository() { entry.message.clone() } else { message_with_place(entry) };
    json!({
        "type": "issue",
        "check_name": entry.code,
        "description": description,
        "content": { "body": entry.details },
        "categories": ["Bug Risk"],
        "severity": severity,
        "fingerprint": entry.fingerprint,
        "location": { "path": anchor.relative_path(), "lines": { "begin": anchor.begin.line, "end": anchor.end.line } },
    })
}
