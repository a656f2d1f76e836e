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

mod api;
#[cfg(feature = "cli")]
mod cli;
mod survey;

pub use patrolint_answer::document::terminal::{Detail, Look};
pub use patrolint_answer::format::{Format, FormatError, UnknownFormat};
/// ```
/// use patrolint::Assumed;
///
/// assert!("pg2.lag=2MB".parse::<Assumed>().is_ok() && "pg2.lag=soon".parse::<Assumed>().is_err());
/// ```
pub use patrolint_evidence::assumed::Assumed;
pub use patrolint_evidence::snapshot::node::Given;
pub use patrolint_formats::input::files::InputError;
/// ```
/// use patrolint::{Analysis, File, Options};
///
/// let files = File::read(&["fixtures/captured/quorum-405-3n-nc1".to_owned()])?;
/// assert_eq!(Analysis::of(files, Options::default())?.show().nodes.len(), 3);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub use patrolint_lint::analysis::File;
pub use patrolint_lint::analysis::{AnalysisError, Options, Selector};
pub use patrolint_model::postgresql::version::{PostgresVersion, PostgresVersionError};
pub use patrolint_model::severity::Severity;
pub use patrolint_model::version::{PatroniVersion, VersionError};
pub use patrolint_output::catalogue::CatalogueEntry;

pub use crate::api::answers::{
    Change, Check, Cluster, Configuration, Diagnosis, FaultTolerance, Finding, Incident, Incidents, Member, Overview,
    Voided,
};
pub use crate::api::report::{Coverage, Gap, Report};
pub use crate::api::{Analysis, LogOptions};
// The tests compare the manual with the options.
#[cfg(feature = "cli")]
#[doc(hidden)]
pub use crate::cli::CommandLine;
pub use crate::survey::Survey;

/// The questions of [`Analysis::predict`], and its answers.
pub mod prediction {
    pub use crate::api::answers::{Prediction, Releases};
    pub use patrolint_decision::api::{Kind, Request};
    pub use patrolint_decision::prediction::event::Event;
    pub use patrolint_decision::prediction::{Question, Verdict, Via};
}

/// The goals of [`Analysis::plan`], and its answer.
pub mod plan {
    pub use crate::api::answers::{Maintenance, Plan, Step, Unmet};
    pub use patrolint_decision::quorum::Site;
    pub use patrolint_decision::quorum::situation::Mode;
    pub use patrolint_plans::plan::action::{Action, Verb};
    pub use patrolint_plans::plan::goal::{DcsSection, Goal, PasswordRole};
    pub use patrolint_plans::rebuild::request::{RestoreRequest, TransferMode, UpgradeRequest};
    pub use patrolint_plans::restore::target::{RestoreTarget, RestoreTargetError, UnclearTime};
}

/// Runs the program with these arguments, the first of which is its name.
#[cfg(feature = "cli")]
pub fn run(arguments: impl IntoIterator<Item = std::ffi::OsString>) -> std::process::ExitCode {
    cli::run(arguments).code()
}
