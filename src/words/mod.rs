//! What decisions mean, in sentences: each fact is worded here once, for text, JSON and monitoring alike.

#![deny(clippy::disallowed_methods)]

pub mod consequence;
pub mod coverage;
pub mod diagnosis;
pub mod event;
pub mod gate;
mod inquiry;
pub mod losses;
pub(crate) mod obstacle;
pub(crate) mod phrase;
pub mod plan;
pub mod prediction;
pub(crate) mod procedure;
pub mod quorum;
pub mod quorum_advice;
pub(crate) mod reason;
pub(crate) mod refusal;
pub(crate) mod scalar;
pub mod simulation;
pub(crate) mod sites;
pub mod step;
pub(crate) mod upgrade_effects;
pub mod ways;
pub(crate) mod workarounds;

use std::borrow::Cow;

use crate::evidence::UNNAMED;
use crate::model::version::PatroniVersion;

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
