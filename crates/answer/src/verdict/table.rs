//! The table of all verdicts. `docs/usage.md` documents its exit codes, and `docs/live.md` its states.

use crate::verdict::codes::{Exit, State};
use crate::verdict::headline::Headline;
use crate::verdict::{Harm, Question};

/// The first row that fits. `is_open` means that a fact is missing, or that part of the input was not understood.
#[rustfmt::skip]
pub(super) fn row(question: Question, harm: Harm, is_open: bool) -> (Headline, Exit, State) {
    use Question::{Description, Event, Findings, FinishedPlan, NoRules, Plan, Request, Requirement, Status};
    match (question, harm, is_open) {
        // A known failure outranks any doubt.
        (Findings,               Harm::Unsafe,  _)
        | (Plan,                 Harm::Refused, _)     => (Headline::NoGo,         Exit::Findings, State::Critical),
        (Event { .. },           Harm::Refused, _)
        | (Request | Event { .. }, Harm::Broken, _)    => (Headline::Outage,       Exit::Findings, State::Critical),
        (_,                      Harm::Broken,  _)     => (Headline::Critical,     Exit::Findings, State::Critical),
        (_,                      Harm::Refused, _)     => (Headline::Refused,      Exit::Findings, State::Critical),
        (_,                      Harm::Unsafe,  _)     => (Headline::Unsafe,       Exit::Findings, State::Critical),
        (_,                      Harm::Past,    _)
        | (Status,               Harm::Risk,    _)     => (Headline::Warning,      Exit::Findings, State::Warning),
        // Findings change the exit code only through --fail-on.
        (_,                      Harm::Error,   false) => (Headline::Critical,     Exit::Clean,    State::Critical),
        (_,                      Harm::Error,   true)  => (Headline::Critical,     Exit::Unjudged, State::Critical),
        (Findings | Description, Harm::Risk,    true)  => (Headline::Warning,      Exit::Unjudged, State::Unknown),
        (_,                      _,             true)  => (Headline::Undetermined, Exit::Unjudged, State::Unknown),
        // With --require, the user has asked to be alerted only if the requirement is not met.
        (Requirement,            Harm::Risk,    false) => (Headline::Warning,      Exit::Clean,    State::Ok),
        (_,                      Harm::Risk,    false) => (Headline::Warning,      Exit::Clean,    State::Warning),
        (NoRules,                Harm::None,    false) => (Headline::Skipped,      Exit::Clean,    State::Unknown),
        (Plan,                   Harm::None,    false) => (Headline::Go,           Exit::Clean,    State::Ok),
        (FinishedPlan,           Harm::None,    false) => (Headline::Done,         Exit::Clean,    State::Ok),
        (Request,                Harm::None,    false) => (Headline::Accepted,     Exit::Clean,    State::Ok),
        (Event { leader_stays: true }, Harm::None, false) => (Headline::LeaderStays, Exit::Clean,  State::Ok),
        (Event { .. },           Harm::None,    false) => (Headline::Failover,     Exit::Clean,    State::Ok),
        (_,                      Harm::None,    false) => (Headline::Ok,           Exit::Clean,    State::Ok),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_doubt_nor_a_failure_is_green() {
        use Question::*;
        let events = [true, false].map(|leader_stays| Event { leader_stays });
        let others = [
            Findings,
            NoRules,
            Status,
            Description,
            FaultTolerance,
            Requirement,
            Request,
            Plan,
            FinishedPlan,
            Diagnosis,
        ];
        for question in others.into_iter().chain(events) {
            for harm in [Harm::None, Harm::Risk, Harm::Past, Harm::Error, Harm::Unsafe, Harm::Refused, Harm::Broken] {
                let (_, exit, state) = row(question, harm, true);
                assert!(exit != Exit::Clean && state != State::Ok, "{question:?} {harm:?}");
                let (headline, exit, state) = row(question, harm, false);
                assert_ne!(headline, Headline::Undetermined);
                assert!(harm < Harm::Unsafe || (exit, state) == (Exit::Findings, State::Critical));
            }
        }
    }
}
