//! The few things to do first.

use std::cmp::Reverse;

use patrolint_answer::coverage;
use patrolint_answer::document::front_page::ActionItem;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::phrase::{counted, sentence};
use patrolint_answer::verdict::codes::State;
use patrolint_incidents::status::words;
use patrolint_lint::check::help::{HelpPart, parts};
use patrolint_lint::problems::{label, statement};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

use crate::summary::Summary;
use crate::summary::incidents::NumberedIncident;

const LISTED_ACTIONS: usize = 3;

/// The actions, and a sentence on those that are left out.
pub(super) fn most_urgent(summary: &Summary<'_>) -> (Vec<ActionItem>, String) {
    let (ongoing, mut past): (Vec<_>, Vec<&NumberedIncident<'_>>) =
        summary.failures.iter().partition(|it| it.is_ongoing());
    // Unless a request has just failed, the follow-ups begin with what is open and with the longest outage.
    if past.first().is_some_and(|it| !it.is_unresolved_request()) {
        past.sort_by_key(|it| (it.has_ended(), Reverse(it.downtime_seconds())));
    }
    let mut problems: Vec<&Problem> = summary.problems.iter().collect();
    problems.retain(|problem| !ongoing.iter().any(|it| it.is_caused_by_rule(&problem.code)));
    let (errors, warnings): (Vec<_>, Vec<_>) = problems.into_iter().partition(|it| it.severity == Severity::Error);
    // What stops writes comes first, because the incidents in the logs can follow from it.
    let (outages, errors): (Vec<_>, Vec<_>) = errors.into_iter().partition(|it| it.is_outage());
    let mut actions: Vec<ActionItem> = outages.into_iter().map(of_problem).collect();
    actions.extend(ongoing.into_iter().map(NumberedIncident::action));
    actions.extend(errors.into_iter().map(of_problem));
    actions.extend(warnings.into_iter().map(of_problem));
    actions.extend(past.into_iter().map(NumberedIncident::action));
    actions.extend(of_missing_input(summary));
    actions.dedup_by(|one, other| one.problem == other.problem && one.steps == other.steps);
    let is_failing = summary.status.is_some_and(|status| status.state() != State::Ok);
    let after = match actions.len() {
        0 if is_failing => "The details on failover and switchover list the options.".to_owned(),
        0 => "No action is needed for what was checked.".to_owned(),
        1..=LISTED_ACTIONS => String::new(),
        count => format!("The details below list {}.", counted(count - LISTED_ACTIONS, "more problem")),
    };
    actions.truncate(LISTED_ACTIONS);
    (actions, after)
}

/// The notes stay with the help, because they can state its risk.
fn of_problem(problem: &Problem) -> ActionItem {
    let mut steps: Vec<_> = problem.help.iter().flat_map(|help| help.lines()).flat_map(help_steps).collect();
    steps.extend((!problem.notes.is_empty()).then(|| (problem.notes.join(" "), None)));
    ActionItem { label: label(problem), problem: statement(problem), steps, incident: None, chapter: "Findings" }
}

/// Takes the commands out of the sentence, so that they can be copied.
fn help_steps(help: &str) -> Vec<(String, Option<String>)> {
    let mut steps: Vec<(String, Option<String>)> = Vec::new();
    for part in parts(help, 0) {
        match (part, steps.last_mut()) {
            (HelpPart::Text(text), _) => steps.push((text.to_owned(), None)),
            (HelpPart::Command(command), Some((_, own @ None))) => *own = Some(command.to_owned()),
            (HelpPart::Command(command), _) => steps.push(("run:".to_owned(), Some(command.to_owned()))),
        }
    }
    // A help can end with a value to copy, which a full stop would spoil.
    if let Some((last, None)) = steps.last_mut()
        && last.ends_with(char::is_alphabetic)
        && !last.contains(": ")
    {
        last.push('.');
    }
    if let Some((first, _)) = steps.first_mut() {
        *first = sentence(first);
        first.pop();
    }
    steps
}

fn of_missing_input(summary: &Summary<'_>) -> Option<ActionItem> {
    let is_unknown = summary.status.is_some_and(|status| status.state() == State::Unknown);
    let problem = match summary.coverage.gaps().first() {
        Some(gap) if gap.is_inconclusive() => format!("Left open by {}", coverage::words::gap(gap)),
        Some(gap) => format!("Not understood: {}", coverage::words::gap(gap)),
        None if is_unknown => "The input does not show the full state of the cluster.".to_owned(),
        None => return None,
    };
    let steps = if summary.only_past_doubt().is_some() {
        vec![("Read the logs of all members around that time, or add them to the input.".to_owned(), None)]
    } else if summary.status.is_some_and(|status| status.has_unread_evidence()) {
        vec![(words::READ_YOURSELF.to_owned(), None)]
    } else {
        vec![(words::COLLECT.to_owned(), Some(words::COLLECT_COMMAND.to_owned()))]
    };
    Some(ActionItem { label: Tone::Open.of("Missing input"), problem, steps, incident: None, chapter: "Findings" })
}
