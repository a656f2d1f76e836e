//! What the input leaves open. Every reader can report it, and it prevents an all-clear.

use std::collections::HashSet;
use std::fmt;

/// Something that matters, and is not known. JSON calls it a gap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    /// What it is about.
    pub subject: About,
    /// Why it is not known.
    pub kind: UnknownKind,
    /// The same in words.
    pub reason: String,
}

/// The subject of an unknown.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum About {
    /// A file, a server or a test, by its name.
    Named(String),
    /// The host of this member.
    Host(String),
    /// All logs.
    Logs,
    /// The logs of one member or cluster.
    LogsOf(String),
    /// One log file.
    Log(String),
    /// What a table, a dump or a response shows.
    State,
    /// A rule that lacks a fact.
    Rule {
        /// Its code.
        code: String,
        /// Its name.
        slug: String,
    },
}

/// Why something is not known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum UnknownKind {
    /// It cannot be read or parsed, or it contradicts another input.
    Broken,
    /// It is larger than a limit allows.
    LimitReached,
    /// It shows the state of a cluster, and a part of it is missing.
    CutShort,
    /// It contains settings of Patroni in a form that patrolint cannot evaluate.
    NotEvaluated,
    /// A server did not answer.
    NoAnswer,
    /// A log contains errors that no incident explains.
    Unexplained,
    /// The answer, or `--strict`, requires a check that could not be made.
    NotChecked,
    /// A log shows an incident that has not ended, and the answer does not take it into account.
    OngoingIncident,
    /// It shows a failure that another input does not show, and it is not known which one is newer.
    Conflict,
    /// It can be about the cluster, and no reader has used it.
    UnknownOutput,
    /// A release of Patroni that patrolint does not know may decide otherwise.
    UnknownRelease,
}

impl Unknown {
    /// An unknown about this subject. `reason` is a clause that says what is missing.
    pub fn new(subject: impl Into<About>, kind: UnknownKind, reason: impl Into<String>) -> Self {
        Self { subject: subject.into(), kind, reason: reason.into() }
    }

    /// A question that the logs leave open.
    pub fn of_logs(reason: impl Into<String>) -> Self {
        Self::new(About::Logs, UnknownKind::Unexplained, reason)
    }

    /// A failure in the state of the cluster that nothing explains.
    pub fn of_state(reason: impl Into<String>) -> Self {
        Self::new(About::State, UnknownKind::Unexplained, reason)
    }

    /// Whether the input was read, and what it shows leaves a question open.
    pub fn is_inconclusive(&self) -> bool {
        self.kind == UnknownKind::Unexplained && matches!(self.subject, About::Logs | About::State)
    }

    /// Whether it is about what happened, which says nothing beside an observed present.
    pub fn is_of_past(&self) -> bool {
        matches!(self.subject, About::Logs | About::LogsOf(_) | About::Log(_))
            && matches!(
                self.kind,
                UnknownKind::Unexplained
                    | UnknownKind::CutShort
                    | UnknownKind::LimitReached
                    | UnknownKind::UnknownOutput
            )
    }
}

impl About {
    /// Whether it is one of these files.
    pub fn is_one_of(&self, files: &HashSet<&str>) -> bool {
        matches!(self, Self::Named(name) | Self::Log(name) if files.contains(name.as_str()))
    }
}

impl<T: Into<String>> From<T> for About {
    fn from(name: T) -> Self {
        Self::Named(name.into())
    }
}

impl fmt::Display for About {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named(name) | Self::Log(name) | Self::Rule { code: name, .. } => out.write_str(name),
            Self::Host(member) => write!(out, "the host of {member}"),
            Self::Logs => out.write_str("the logs"),
            Self::LogsOf(name) => write!(out, "the logs of {name}"),
            Self::State => out.write_str("the cluster state"),
        }
    }
}

impl UnknownKind {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}
