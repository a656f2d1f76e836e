//! The one place that chooses a verdict.
//!
//! An [`Answer`] holds the worst harm that a command has found. [`Answer::assess`] weighs it against what was not understood, and
//! `table` gives the word, the exit code and the monitoring state. Other modules can read an [`Assessment`], but cannot build one.

mod answer;
pub mod codes;
mod headline;
mod table;
pub mod writers;

use patrolint_evidence::coverage::Coverage;
use patrolint_model::severity::Severity;
use patrolint_model::unknown::UnknownKind;

use crate::verdict::codes::{Exit, State};
use crate::verdict::headline::Headline;

pub use crate::verdict::answer::{ClusterFacts, IncidentFacts};

/// What the user has asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Question {
    /// `check` and `diff`.
    Findings,
    /// `check` on an input to which no rule applies.
    NoRules,
    Status,
    /// `report`, `show` and the lists.
    Description,
    FaultTolerance,
    /// `quorum --require`.
    Requirement,
    /// A switchover or a manual failover.
    Request,
    /// A crash, a restart or a partition.
    Event {
        leader_stays: bool,
    },
    Plan,
    /// `plan --check` after the last step.
    FinishedPlan,
    Diagnosis,
}

/// How bad a problem is, from the least to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// Nothing is wrong in the input that was understood.
    None,
    /// Nothing is broken now, but something may fail later.
    Risk,
    /// Something has failed, and does no harm any more.
    Past,
    /// A finding of the severity error.
    Error,
    /// Patroni would go ahead, but the cluster would not work afterwards.
    Unsafe,
    /// Patroni would not do it.
    Refused,
    /// Something is broken now, or would be after the predicted event.
    Broken,
}

/// What a command has found in the input that it understood.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Answer {
    question: Question,
    harm: Harm,
    lacks_facts: bool,
    /// The worst of the findings to which `--fail-on` applies.
    severity: Option<Severity>,
}

/// A verdict in all its forms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Assessment {
    answer: Answer,
    has_gaps: bool,
    headline: Headline,
    exit: Exit,
    state: State,
}

impl Answer {
    /// The verdict. Without a coverage, it speaks only of the input that was understood.
    pub fn assess(self, coverage: Option<&Coverage>) -> Assessment {
        use Question::{Event, FaultTolerance, Plan, Request, Requirement};
        let has_gaps = coverage.is_some_and(|it| !it.is_complete());
        // A missing row can be the member that would take over, and an unknown release can accept what the known ones refuse.
        let is_guess = coverage.is_some_and(|it| it.has(UnknownKind::CutShort) || it.has(UnknownKind::UnknownRelease))
            && matches!(self.question, Event { .. } | FaultTolerance | Plan | Request | Requirement);
        let harm = if is_guess { Harm::None } else { self.harm };
        let (headline, exit, state) = table::row(self.question, harm, has_gaps || self.lacks_facts);
        Assessment { answer: self, has_gaps, headline, exit, state }
    }

    /// The worst that the command has found.
    pub fn harm(self) -> Harm {
        self.harm
    }
}

impl Assessment {
    /// The first word of the answer.
    pub fn word(self) -> &'static str {
        self.headline.into()
    }

    /// The same for JSON.
    pub fn name(self) -> String {
        self.word().to_lowercase().replace(' ', "_")
    }

    /// The exit code, where findings count from `fail_on` on.
    pub fn exit(self, fail_on: Option<Severity>) -> Exit {
        if fail_on.is_some() && fail_on <= self.answer.severity { Exit::Findings } else { self.exit }
    }

    /// The state for a monitoring system.
    pub fn state(self) -> State {
        self.state
    }

    /// Whether it is an all-clear.
    pub fn is_good(self) -> bool {
        self.answer.harm == Harm::None && self.state == State::Ok
    }

    /// Whether the verdict is UNDETERMINED.
    pub fn is_undetermined(self) -> bool {
        self.headline == Headline::Undetermined
    }

    /// Whether the gaps in the input are the reason for an undetermined verdict.
    pub fn is_withheld(self) -> bool {
        let names_missing_fact = self.answer.lacks_facts && self.answer.question != Question::Findings;
        self.is_undetermined() && self.has_gaps && !names_missing_fact
    }
}
