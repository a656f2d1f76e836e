//! The changes in the DCS that a capture found in etcd's history.

use patrolint_answer::document::{Document, Role};
use patrolint_evidence::key_changes::KeyChange;

use crate::diagnosis::quotation::cut;
use crate::diagnosis::report::Report;

/// Beside a failure, so many changed settings are shown.
const LAST_SETTINGS: usize = 5;

/// Adds all changes to a timeline, and otherwise the last changes of the dynamic configuration if something has failed.
pub(super) fn add(out: &mut Document<'_>, report: &Report) {
    let mut changes: Vec<&KeyChange> = report.key_changes.iter().collect();
    let mut heading = "Changes in the DCS, oldest first (etcd records no times)";
    if !report.has_timeline {
        changes.retain(|change| change.key == "config" && report.has_failure());
        changes.drain(..changes.len().saturating_sub(LAST_SETTINGS));
        heading = "Latest changes to the dynamic configuration (possibly long before the failure)";
    }
    if changes.is_empty() {
        return;
    }
    out.gap();
    out.heading(0, heading);
    for change in changes {
        out.line(Role::Field, 2, format!("revision {}  ", change.revision), Some(4), sentence(change));
    }
    out.gap();
}

fn sentence(change: &KeyChange) -> String {
    let name = change.setting.clone().unwrap_or_else(|| format!("/{}", change.key));
    let shown = |text: &str| if text.is_empty() { "an empty value".to_owned() } else { cut(text) };
    match (change.former.as_deref().map(shown), change.value.as_deref().map(shown)) {
        (Some(former), Some(value)) if former == value => format!("{name} was changed."),
        (Some(former), Some(value)) => format!("{name} was changed from {former} to {value}."),
        (None, Some(value)) => format!("{name} was set to {value}."),
        (Some(former), None) if change.key == "leader" => format!("{former} released the leader key, or it expired."),
        (Some(former), None) => format!("{name} was removed. It was {former}."),
        (None, None) => format!("{name} was removed."),
    }
}
