//! The titles of a step's rows by which the writers select or order them.

/// What has to be in place before the first step.
pub(crate) const BEFORE: &str = "Before";
/// Work that the user does by hand.
pub(crate) const DO: &str = "Do";
/// What can go wrong in a step.
pub(crate) const RISK: &str = "Risk";
/// What to do once a step is done.
pub(crate) const THEN: &str = "Then";
/// Why a step can lose commits.
pub(crate) const DATA_LOSS: &str = "Data loss";
/// How long clients cannot write.
pub(crate) const DOWNTIME: &str = "Downtime";
/// What to know about a step.
pub(crate) const NOTE: &str = "Note";
/// What to do right before the commands of a step.
pub(crate) const PREPARE: &str = "Prepare";
