//! The rules, and the answer of `check`.
//!
//! A snapshot comes in, and findings go out. A rule is a page in the folder `rules`, which the build script embeds.
//! [`pages`] reads and registers them, [`facts`] is what their conditions see, `functions` has the checks that need Rust,
//! and [`findings`] evaluates them. [`check`] writes the findings in every format, and [`editor`] for the language server.
//! [`analysis`] holds a snapshot together with its rules. Incidents and plans start from it, because findings bear on both.
//!
//! It must not choose a verdict word, or decide what `patrolint_decision` decides.

#![deny(clippy::disallowed_methods)]

pub mod advice;
pub mod analysis;
pub mod breaking_changes;
pub mod check;
pub mod configuration;
pub mod editor;
pub mod expression;
pub mod facts;
pub mod findings;
pub mod keys;
pub mod known_bug;
pub mod pages;
pub mod problems;
pub mod settings;

mod functions;
