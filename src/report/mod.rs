//! Prints findings and predictions. [`write`](mod@write) chooses the writer; nothing is decided here.
//!
//! What comes in is plain data, what goes out are bytes in a writer: no file is opened here, no environment read.

#![deny(clippy::disallowed_methods)]

pub mod catalogue;
pub mod check;
mod claims;
pub mod configuration;
mod coverage;
pub mod diagnosis;
pub mod diff;
pub mod document;
pub mod envelope;
pub mod failure;
pub mod fleet;
pub mod format;
pub mod format_names;
pub mod frame;
#[cfg(feature = "cli")]
pub(crate) mod glossary;
pub mod json;
pub mod json_schema;
#[cfg(feature = "cli")]
pub(crate) mod key_page;
pub mod key_table;
pub mod known_bug;
pub mod message;
pub mod monitoring;
pub mod overview;
pub mod page;
pub mod palette;
pub mod plan;
pub mod prediction;
mod problems;
pub mod quorum;
#[cfg(feature = "cli")]
pub(crate) mod rule_examples;
#[cfg(feature = "cli")]
pub(crate) mod rule_search;
pub mod schema_v1;
#[cfg_attr(not(feature = "cli"), allow(dead_code, reason = "the library uses only what the summary of a report needs"))]
#[cfg(all(feature = "cli", feature = "online"))]
pub(crate) mod setup;
mod sites;
pub mod status;
pub(crate) mod summary;
pub mod terminal;
mod unknowns;
mod verdict;
pub mod write;
