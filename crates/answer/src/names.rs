//! The names of a release and of a cluster, as answers show them.

use std::borrow::Cow;

use patrolint_evidence::snapshot::UNNAMED;
use patrolint_model::version::PatroniVersion;

/// `4.1.5`, or `4.9.0 (treated as 4.1.5)` for a release that patrolint does not support.
pub fn release(version: PatroniVersion) -> String {
    match version.is_known() {
        true => version.to_string(),
        false => format!("{version} (treated as {})", version.judged_as()),
    }
}

/// The name of a cluster in a headline, where a name that merely stands for it is explained.
pub fn cluster(name: &str) -> Cow<'_, str> {
    if name == UNNAMED { format!("{name}, which the input does not name").into() } else { name.into() }
}
