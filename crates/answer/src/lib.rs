//! What all answers share: the verdict, the coverage, and the document that people read.
//!
//! The worst harm that an area has found comes in, and [`verdict`] gives its word, exit code and monitoring state. A
//! [`document`] comes in, and goes out as text, Markdown or HTML. [`condition`] and [`claims`] judge whether a cluster
//! works and whether a switchover would. [`prediction`] and [`quorum`] have the sentences on decisions.
//!
//! It must not know a rule, an incident or a plan, or read a sentence.

#![deny(clippy::disallowed_methods)]

pub mod claims;
pub mod condition;
pub mod coverage;
pub mod document;
pub mod envelope;
pub mod format;
pub mod monitoring;
pub mod names;
pub mod overview;
pub mod phrase;
pub mod prediction;
pub mod quorum;
pub mod scalar;
pub mod sites;
pub mod verdict;
