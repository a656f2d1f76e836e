//! The numbers that programs read: exit codes, and the states of a monitoring system.

use std::process::ExitCode;

use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::forms::problem::DocumentError;

/// How bad it is; the exit code of a Nagios plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::VariantNames)]
#[strum(serialize_all = "UPPERCASE")]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename_all = "lowercase"))]
pub enum State {
    /// Nothing to do.
    Ok = 0,
    /// Something to do.
    Warning = 1,
    /// Something to do at once.
    Critical = 2,
    /// It could not be judged.
    Unknown = 3,
}

impl State {
    pub(crate) fn word(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

/// How a run went; the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Nothing at or above the threshold.
    Clean = 0,
    /// At least one finding at or above the threshold.
    Findings = 1,
    /// Wrong usage, or an input or output that does not work.
    Failed = 2,
    /// Undetermined: the input lacks a required fact.
    Unjudged = 3,
}

impl Exit {
    /// The exit code of a Nagios plugin: 0 ok, 1 warning, 2 critical, 3 unknown.
    pub fn of_state(state: State) -> Self {
        match state {
            State::Ok => Self::Clean,
            State::Warning => Self::Findings,
            State::Critical => Self::Failed,
            State::Unknown => Self::Unjudged,
        }
    }

    /// The same for the operating system.
    pub fn code(self) -> ExitCode {
        ExitCode::from(self as u8)
    }

    /// The same for an answer on what is left of an input: a part that cannot be read or understood is a failure.
    ///
    /// What was read in part is no mistake of the user: the rest decides, but is never clean.
    pub fn of_input(self, snapshot: &Snapshot) -> Self {
        match self {
            _ if snapshot.problems.is_empty() => self,
            _ if snapshot.has_no_facts() && snapshot.problems.iter().any(DocumentError::is_bound) => Self::Failed,
            _ if !snapshot.problems.iter().all(DocumentError::is_partial) => Self::Failed,
            Self::Clean => Self::Unjudged,
            _ => self,
        }
    }
}
