//! The last edit of the dynamic configuration, which a screen on a failure names.

use patrolint_answer::phrase::{counted, listed};
use patrolint_evidence::key_changes::KeyChange;

/// What it has changed; `None` if the history of the DCS shows no edit.
pub(super) fn sentence(changes: &[KeyChange]) -> Option<String> {
    const NAMED_SETTINGS: usize = 2;
    /// A list such as `pg_hba` would fill the screen.
    const MAX_VALUE_BYTES: usize = 24;
    let of_settings = changes.iter().filter(|change| change.setting.is_some());
    let revision = of_settings.clone().next_back()?.revision;
    let edit = Vec::from_iter(of_settings.filter(|change| change.revision == revision));
    let clause = |change: &&KeyChange| {
        let name = change.setting.as_deref().unwrap_or_default();
        match (&change.former, &change.value) {
            (former, Some(value)) if former.iter().chain([value]).any(|it| MAX_VALUE_BYTES < it.len()) => {
                format!("changed {name}")
            }
            (Some(former), Some(value)) if former != value => format!("changed {name} from {former} to {value}"),
            (None, Some(value)) => format!("set {name} to {value}"),
            (_, None) => format!("removed {name}"),
            _ => format!("changed {name}"),
        }
    };
    let mut clauses = Vec::from_iter(edit.iter().take(NAMED_SETTINGS).map(clause));
    let others = edit.len() - clauses.len();
    clauses.extend((0 < others).then(|| format!("changed {}", counted(others, "other setting"))));
    Some(format!("The last edit, at an unknown time, {}.", listed(&clauses)))
}
