//! Predictions as text and JSON.

pub mod json;
pub mod monitoring;
mod options;
pub mod releases;
mod stages;
pub(crate) mod text;
mod trace;

use patrolint_decision::prediction::Prediction;
use patrolint_decision::prediction::trace::Trace;
use patrolint_lint::known_bug::BugRule;

/// What `patrolint predict` reports.
#[derive(Clone, Debug)]
pub struct Report {
    /// The answer.
    pub prediction: Prediction,
    /// The rule on the known bug, if one decides.
    pub bug: Option<BugRule>,
    /// One possible course of events, if it was simulated.
    pub trace: Option<Trace>,
}

impl Report {
    /// Adds the rule on the known bug.
    pub fn new(prediction: Prediction) -> Self {
        let bug = prediction.known_bug.as_ref().and_then(BugRule::on);
        Self { prediction, bug, trace: None }
    }
}
