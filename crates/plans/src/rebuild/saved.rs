//! The steps of a saved restore or major upgrade.
//!
//! A plan that has begun has left files that only its own commands know, so `plan --check` gives those again. It does not make
//! new ones, and so a plan of an earlier release opens like any other.

use serde_json::Value;

use crate::plan::action::Action;
use crate::plan::titles::{DO, RISK, THEN};

/// A sentence behind its title.
pub(crate) type Note = (&'static str, String);

/// The steps in a plan's JSON.
#[derive(Clone, Debug)]
pub(crate) struct SavedSteps {
    pub forward: Vec<SavedStep>,
    pub rollback: Vec<SavedStep>,
    /// The field `rebuild`, as it was saved.
    pub source: Value,
}

/// One of them.
#[derive(Clone, Debug)]
pub(crate) struct SavedStep {
    pub action: Action,
    /// The lines of its here-document.
    pub host_lines: Vec<String>,
    pub notes: Vec<Note>,
}

impl SavedSteps {
    /// `None` if a step cannot be read.
    pub fn of(document: &Value) -> Option<Self> {
        let list = |name: &str| document[name].as_array()?.iter().map(SavedStep::of).collect::<Option<Vec<_>>>();
        Some(Self { forward: list("steps")?, rollback: list("rollback")?, source: document["rebuild"].clone() })
    }

    pub fn find(&self, action: &Action) -> Option<&SavedStep> {
        self.forward.iter().chain(&self.rollback).find(|step| step.action == *action)
    }
}

impl SavedStep {
    fn of(step: &Value) -> Option<Self> {
        let document = step["command"].as_str().and_then(|command| command.split_once(" <<'END'\n"));
        let lines = document.and_then(|(_, rest)| rest.strip_suffix(" </dev/null\nEND")).unwrap_or_default();
        // That line would end the here-document, and the rest would run on this host.
        if lines.lines().any(|line| line == "END") {
            return None;
        }
        let afterwards = step["checks_afterwards"].as_array().into_iter().flatten().map(|text| (THEN, text));
        let notes = [(DO, &step["drain"]), (RISK, &step["unsafe_if"])].into_iter().chain(afterwards);
        Some(Self {
            action: Action::of_json(step)?,
            host_lines: lines.lines().map(str::to_owned).collect(),
            notes: notes.filter_map(|(title, text)| Some((title, text.as_str()?.to_owned()))).collect(),
        })
    }
}
