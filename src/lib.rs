//! See what Patroni would do, before Patroni does it.
//!
//! [`Analysis`] is the way in: files of a cluster in, answers out. The program adds arguments, output and exit codes.
//!
//! ```no_run
#![doc = include_str!("../examples/readiness.rs")]
//! ```
//!
//! | question | method | the answer's types |
//! |---|---|---|
//! | What is wrong? | [`Analysis::check`] | [`findings`] |
//! | What would Patroni do? | [`Analysis::predict`], [`Analysis::trace`] | [`prediction`] |
//! | Which losses are survived? | [`Analysis::quorum`] | [`quorum`] |
//! | In which order is a maintenance safe? | [`Analysis::plan`] | [`plan`] |
//! | What does a change do? | [`Analysis::diff`] | [`change`] |
//! | What went wrong? | [`Analysis::diagnose`] | [`diagnoses`] |
//! | What is in effect? | [`Analysis::show`], [`Analysis::overview`] | [`configuration`], [`overview`] |
//!
//! An answer holds only for the files that were understood: check [`Analysis::coverage`] before you act on it, and write it through
//! [`Analysis::covered`] to print both. [`Report`] writes any answer alone in a [`Format`], and [`Survey`] puts several into one report. A fact that the files lack is a part of the answer,
//! and no error. Secrets are masked in every answer, also in its `Debug`.
//!
//! Use `default-features = false`: the features belong to the program. The library then needs no C compiler, reads files only in [`File::read`],
//! and builds for WebAssembly.

#![cfg_attr(
    not(all(feature = "cli", feature = "online")),
    allow(dead_code, reason = "only the full program uses all of it")
)]

// The feature `internals` opens the folders to this package's own tests, benches and examples.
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

mod analysis;
mod survey;

pub use crate::analysis::{Analysis, AnalysisError, File, Options, Selector};
pub use crate::evidence::assumed::Assumed;
pub use crate::evidence::node::Given;
pub use crate::input::offline::InputError;
pub use crate::model::postgresql::version::{PostgresVersion, PostgresVersionError};
pub use crate::model::version::{PatroniVersion, VersionError};
pub use crate::report::catalogue::CatalogueEntry;
pub use crate::report::covered::CoveredReport;
pub use crate::report::fleet::Summary as FleetSummary;
pub use crate::report::format::{Chapter, Format, FormatError, Report, UnknownFormat};
pub use crate::report::terminal::{Detail, Look};
pub use crate::survey::Survey;

/// What [`Analysis::check`] answers: findings, and the rules that lack a fact.
pub mod findings {
    pub use crate::input::source_map::{Position, SourceId};
    pub use crate::parse::edit::{Edit, Fix, Piece};
    pub use crate::parse::tree::Span;
    pub use crate::report::check::{Report, UnknownRule};
    pub use crate::rules::finding::{Cause, Confidence, Finding, Label, Severity};
    pub use crate::rules::suppression::{By, Suppressed};
}

/// What an answer rests on ([`Analysis::coverage`]), and what it cannot promise ([`Analysis::voided`]).
pub mod coverage {
    pub use crate::evidence::coverage::{Coverage, CoverageGap, GapKind, Layer, LayerCoverage};
    pub use crate::model::guarantee::{Guarantee, VoidedGuarantee};
}

/// The questions of [`Analysis::predict`], and its answer: gates with their reasons, what decides, what is lost, ways through.
pub mod prediction {
    pub use crate::decision::ailment::Ailment;
    pub use crate::decision::api::{ApiDecision, ApiOutcome, Kind, Request};
    pub use crate::decision::ctl::CtlOutcome;
    pub use crate::decision::failsafe::Failsafe;
    pub use crate::decision::leader::{LeaderDecision, LeaderOutcome};
    pub use crate::decision::loop_failure::LoopFailure;
    pub use crate::decision::losses::{Behind, Commits, Gap, Limit, Losses};
    pub use crate::decision::prediction::evaluation::{Evaluation, Outcome};
    pub use crate::decision::prediction::event::{Endurance, Event};
    pub use crate::decision::prediction::measure::Measure;
    pub use crate::decision::prediction::open::{Assumption, Dependency, Fact, Missing, Value};
    pub use crate::decision::prediction::reach::Unasked;
    pub use crate::decision::prediction::releases::{ReleaseChange, ReleaseGroup};
    pub use crate::decision::prediction::remarks::Remark;
    pub use crate::decision::prediction::seen::{Dump, Seen};
    pub use crate::decision::prediction::shutdown::{LockIsFree, ShutdownReport};
    pub use crate::decision::prediction::trace::Trace;
    pub use crate::decision::prediction::ways::Way;
    pub use crate::decision::prediction::{
        Gate, GateReport, GateVerdict, KnownBug, LogLine, NotSent, Prediction, Question, Racer, Standpoint, Verdict,
        Via, Why,
    };
    pub use crate::decision::race::RaceDecision;
    pub use crate::decision::shutdown::{ShutdownDecision, ShutdownOutcome};
    pub use crate::decision::simulation::journal::{Exposure, Happening, Moment, Postgres};
    pub use crate::decision::step::{Level, Step};
    pub use crate::decision::view::Action;
    pub use crate::evidence::DcsKind;
    pub use crate::model::behaviour::{Behaviour, Row};
    pub use crate::model::cluster::{Limitation, Raised, ReportedTimeline, Restriction, Silence, SyncKey};
    pub use crate::model::config::global::SupposedSetting;
    pub use crate::model::config::slots::NotMapping;
    pub use crate::parse::forms::content::ViewKind;
    pub use crate::report::prediction::releases::Report as Releases;
    pub use crate::report::prediction::{BugRule, Report};
}

/// What [`Analysis::quorum`] answers: who counts, and which losses are survived.
pub mod quorum {
    pub use crate::decision::case_insensitive_set::CaseInsensitiveSet;
    pub use crate::decision::quorum::advice::{Advice, Effect};
    pub use crate::decision::quorum::choices::Choice;
    pub use crate::decision::quorum::commits::{CommitQuorum, Contradiction};
    pub use crate::decision::quorum::contest::Obstacle;
    pub use crate::decision::quorum::margins::{Margins, Outcome, Property, Writes};
    pub use crate::decision::quorum::outlook::{Outlook, Stuck, SyncPair, Write, Written};
    pub use crate::decision::quorum::overlap::{Law, Lawless, Overlap};
    pub use crate::decision::quorum::seats::{
        Absence, Fact, InCommits, InElections, Reason, Role, Seat, Source, Standing,
    };
    pub use crate::decision::quorum::situation::Mode;
    pub use crate::decision::quorum::{QuorumReport, Site, Supposition, Tolerance};
    pub use crate::decision::simulation::margin::Succession;
    pub use crate::decision::sync_standbys::Choice as StandbyChoice;
}

/// The goals of [`Analysis::plan`], and its answer: steps with what to wait for, or an obstacle.
pub mod plan {
    pub use crate::decision::plan::action::{Action, Verb};
    pub use crate::decision::plan::condition::{Aspect, Condition, NoCondition};
    pub use crate::decision::plan::goal::Goal;
    pub use crate::decision::plan::step::{Mishap, Obstacle, Step, Writes};
    pub use crate::decision::plan::{Plan, Progress, Recorded};
    pub use crate::report::plan::Report;
    pub use crate::report::plan::json::read;
}

/// What [`Analysis::diagnose`] answers: incidents with causes, proofs and ways out.
pub mod diagnoses {
    pub use crate::diagnosis::cause::Cause;
    pub use crate::diagnosis::chain::{Advice, CandidateCause, ChainLink, Explanation, LinkStrength};
    pub use crate::diagnosis::{Action, Check, Diagnosis, Evidence, Incident, Open, Outcome, Possible};
    pub use crate::logs::material::{Entry, Material, Place, RepeatedError, Reported};
    pub use crate::logs::message::catalogue::EventClass;
    pub use crate::logs::message::masking::Redaction;
    pub use crate::logs::moment::Sync;
    pub use crate::logs::options::{LogOptions, TimeBound, TimeBoundError};
    pub use crate::logs::sign::Sign;
    pub use crate::logs::timeline::{ClockNote, LogEvent, Timeline};
    pub use crate::parse::log::{LogLevel, Program, Stamp};
    pub use crate::report::diagnosis::Report;
}

/// What [`Analysis::diff`] answers: changes by node, their effect, the steps to take.
pub mod change {
    pub use crate::decision::change::cluster::{ClusterChanges, NodeChanges, NotFollowed, Standing};
    pub use crate::decision::change::consequences::{Consequence, Turned};
    pub use crate::decision::change::steps::{Step, Turn};
    pub use crate::decision::change::transition::{Demotion, Event, Posture, State, Transition};
    pub use crate::decision::change::{Change, Effect, Order, Place, Reason, Remark};
    pub use crate::evidence::{OverlayError, Start};
    pub use crate::model::config::edit::EditError;
    pub use crate::report::diff::{Report, Row};
    pub use crate::rules::comparison::Comparison;
}

/// What [`Analysis::overview`] answers: clusters at a glance.
pub mod overview {
    pub use crate::evidence::overview::{Known, Overview, Topic, Voice};
    pub use crate::report::overview::Report;
}

/// What [`Analysis::show`] answers: the settings in use, each with its origin.
pub mod configuration {
    pub use crate::model::config::effective::{
        Because, Content, DynamicUse, Effective, Layer, Origin, Section, Setting, Unused,
    };
    pub use crate::parse::tree::{Entry, Mapping, Node, Secret, Style, Text, Value};
    pub use crate::report::configuration::{Report, Shown, UnknownKey};
}

/// Runs the program with these arguments, the first of which is its name.
#[cfg(feature = "cli")]
pub fn run(arguments: impl IntoIterator<Item = std::ffi::OsString>) -> std::process::ExitCode {
    cli::run(arguments).code()
}
