//! See what Patroni would do, before Patroni does it.
//!
//! [`Analysis`] is the way in: files of a cluster in, answers out. The program adds arguments, output and exit codes.
//!
//! ```no_run
#![doc = include_str!("../examples/readiness.rs")]
//! ```
//!
//! | Question | Method |
//! |---|---|
//! | What is wrong? | [`Analysis::check`] |
//! | What would Patroni do? | [`Analysis::predict`], [`Analysis::trace`] |
//! | Which losses are survived? | [`Analysis::quorum`] |
//! | In which order is a maintenance safe? | [`Analysis::plan`] |
//! | What does a change do? | [`Analysis::diff`] |
//! | What went wrong? | [`Analysis::diagnose`] |
//! | What is in effect? | [`Analysis::show`], [`Analysis::overview`] |
//!
//! An answer has its main facts as fields, and a [`Report`] that writes all of it in a [`Format`]. The fields hold only for the files
//! that were understood, so ask [`Report::is_all_clear`] before you act. A fact that the files lack is a part of the answer, and no
//! error. Secrets are masked in every answer, also in its `Debug`. [`Survey`] puts several answers into one report.
//!
//! Use `default-features = false`: the features belong to the program. The library then needs no C compiler, reads files only in [`File::read`],
//! and builds for WebAssembly.

#![cfg_attr(
    not(all(feature = "cli", feature = "online")),
    allow(dead_code, reason = "only the full program uses all of it")
)]

// The feature `internals` opens the layers to this package's own tests and benchmarks.
#[cfg(feature = "internals")]
pub mod analysis;
#[cfg(feature = "internals")]
pub mod assessment;
#[cfg(all(feature = "internals", feature = "online"))]
pub mod capture;
#[cfg(all(feature = "internals", feature = "cli"))]
pub mod cli;
#[cfg(feature = "internals")]
pub mod decision;
#[cfg(feature = "internals")]
pub mod deployment;
#[cfg(feature = "internals")]
pub mod diagnosis;
#[cfg(feature = "internals")]
pub mod editor;
#[cfg(feature = "internals")]
pub mod evidence;
#[cfg(feature = "internals")]
pub mod input;
#[cfg(feature = "internals")]
pub mod logs;
#[cfg(feature = "internals")]
pub mod model;
#[cfg(feature = "internals")]
pub mod parse;
#[cfg(feature = "internals")]
pub mod report;
#[cfg(feature = "internals")]
pub mod rules;
#[cfg(feature = "internals")]
pub mod words;

#[cfg(not(feature = "internals"))]
mod analysis;
#[cfg(not(feature = "internals"))]
mod assessment;
#[cfg(all(not(feature = "internals"), feature = "online"))]
mod capture;
#[cfg(all(not(feature = "internals"), feature = "cli"))]
mod cli;
#[cfg(not(feature = "internals"))]
mod decision;
#[cfg(not(feature = "internals"))]
mod deployment;
#[cfg(not(feature = "internals"))]
mod diagnosis;
#[cfg(not(feature = "internals"))]
mod editor;
#[cfg(not(feature = "internals"))]
mod evidence;
#[cfg(not(feature = "internals"))]
mod input;
#[cfg(not(feature = "internals"))]
mod logs;
#[cfg(not(feature = "internals"))]
mod model;
#[cfg(not(feature = "internals"))]
mod parse;
#[cfg(not(feature = "internals"))]
mod report;
#[cfg(not(feature = "internals"))]
mod rules;
#[cfg(not(feature = "internals"))]
mod words;

mod api;
mod survey;

pub use crate::analysis::{AnalysisError, File, Options, Selector};
pub use crate::api::answers::{
    Change, Check, Cluster, Configuration, Diagnosis, FaultTolerance, Finding, Incident, Incidents, Member, Overview,
    Voided,
};
pub use crate::api::report::{Coverage, Gap, Report};
pub use crate::api::{Analysis, LogOptions};
pub use crate::evidence::assumed::Assumed;
pub use crate::evidence::node::Given;
pub use crate::input::offline::InputError;
pub use crate::model::postgresql::version::{PostgresVersion, PostgresVersionError};
pub use crate::model::severity::Severity;
pub use crate::model::version::{PatroniVersion, VersionError};
pub use crate::report::catalogue::CatalogueEntry;
pub use crate::report::format_names::Format;
pub use crate::report::format_names::FormatError;
pub use crate::report::format_names::UnknownFormat;
pub use crate::report::terminal::{Detail, Look};
pub use crate::survey::Survey;

/// The questions of [`Analysis::predict`], and its answers.
pub mod prediction {
    pub use crate::api::answers::{Prediction, Releases};
    pub use crate::decision::api::{Kind, Request};
    pub use crate::decision::prediction::event::Event;
    pub use crate::decision::prediction::{Question, Verdict, Via};
}

/// The goals of [`Analysis::plan`], and its answer.
pub mod plan {
    pub use crate::api::answers::{Maintenance, Plan, Step, Unmet};
    pub use crate::decision::plan::action::{Action, Verb};
    pub use crate::decision::plan::goal::{DcsSection, Goal, PasswordRole};
    pub use crate::decision::plan::rebuild::request::{RestoreRequest, TransferMode, UpgradeRequest};
    pub use crate::decision::quorum::Site;
    pub use crate::decision::quorum::situation::Mode;
    pub use crate::model::restore_target::{RestoreTarget, RestoreTargetError, UnclearTime};
}

/// Runs the program with these arguments, the first of which is its name.
#[cfg(feature = "cli")]
pub fn run(arguments: impl IntoIterator<Item = std::ffi::OsString>) -> std::process::ExitCode {
    cli::run(arguments).code()
}
