//! The known bugs that fit the words of a ticket, as text and JSON.

use serde::Serialize;

use patrolint_answer::document::{Document, Role};
use patrolint_model::advice::Advice;

use crate::ticket::possible_bugs::PossibleBug;

/// A known bug whose conditions hold as far as the ticket says. No output confirms it yet.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "possible_bug"))]
pub(crate) struct PossibleBugDocument<'a> {
    code: &'a str,
    title: &'a str,
    /// The version in the ticket that has the bug.
    version: String,
    /// The nearest version without the bug.
    fixed_in: Option<String>,
    /// The commands whose output decides whether the cluster has the bug.
    confirm: &'a [String],
    /// What can be done, each on one line with its command.
    workarounds: Vec<String>,
}

impl<'a> PossibleBugDocument<'a> {
    pub(crate) fn of(bug: &'a PossibleBug) -> Self {
        Self {
            code: &bug.code,
            title: &bug.title,
            version: bug.release.to_string(),
            fixed_in: bug.fixed_in.map(|release| release.to_string()),
            confirm: &bug.confirm,
            workarounds: bug.workarounds.iter().map(Advice::in_one_line).collect(),
        }
    }
}

/// Adds the bugs, each with its fix and its workarounds.
pub(crate) fn add(out: &mut Document<'_>, bugs: &[PossibleBug]) {
    if bugs.is_empty() {
        return;
    }
    out.heading(0, "Known bugs that fit the description (not confirmed)");
    for PossibleBug { code, title, release, fixed_in, workarounds, .. } in bugs {
        let fix = fixed_in.map_or("no fixed version is known".to_owned(), |fixed| format!("{fixed} fixes it"));
        let text = format!("{title} ({code}). Version {release} has this bug, and {fix}.");
        out.line(Role::Field, 2, "- ", Some(4), text);
        out.steps("If it is this bug, choose one", workarounds.iter().cloned().map(Advice::into_step));
    }
    out.gap();
}

/// The commands that confirm any of the bugs or rule it out, each once.
pub(crate) fn confirming_commands(bugs: &[PossibleBug]) -> Vec<&str> {
    let mut commands = Vec::new();
    for command in bugs.iter().flat_map(|bug| &bug.confirm) {
        if !commands.contains(&command.as_str()) {
            commands.push(command.as_str());
        }
    }
    commands
}
