//! The one verdict of a report, which is the worst of what the state, the findings and the logs show.

use patrolint_answer::coverage;
use patrolint_answer::phrase::{capitalized, counted, listed};
use patrolint_answer::quorum::words::cluster_subject;
use patrolint_answer::verdict::{Answer, Assessment};
use patrolint_evidence::snapshot::UNNAMED;
use patrolint_incidents::status::words;
use patrolint_lint::problems::statement;
use patrolint_model::unknown::About;

use crate::summary::Summary;

/// The sentence behind the verdict word, and the main reason.
type Sentences = (String, String);

pub(super) fn verdict(summary: &Summary<'_>) -> (Assessment, Sentences) {
    let state = match (summary.status, summary.findings) {
        (Some(status), _) => status.answer(),
        (None, Some(report)) => {
            Answer::of_description(&[report.answer()], report.voided.iter().any(|it| it.is_broken_now()))
        }
        (None, None) => Answer::of_findings(&[], false, true),
    };
    // An incident that is over says nothing about a problem that began after it.
    let doubt = summary.diagnosis.and_then(|it| it.leading_doubt());
    let is_observed = summary.diagnosis.is_some_and(|it| it.present.is_some());
    let failure = summary.failures.first().filter(|it| doubt.is_none() && (it.is_ongoing() || !is_observed));
    let failure = failure.map(|it| Answer::of_reported_failure(it.is_harming()));
    let possible = of_possible_incident(summary);
    let parts = failure.or(possible.as_ref().map(|_| Answer::of_reported_failure(false)));
    let parts = Vec::from_iter(parts.into_iter().chain([state]));
    let assessment = Answer::of_description(&parts, false).assess(Some(summary.coverage));
    // An incident says more about the cause than a state that is equally bad.
    // One that is over does not come before a failure that the state still shows.
    let is_past = summary.failures.first().is_some_and(|it| !it.is_ongoing());
    let is_outdated =
        is_past && !summary.problems.is_empty() && summary.diagnosis.is_some_and(|it| it.has_failing_state());
    let is_outdated = is_outdated || is_observed && summary.status.is_some_and(|it| it.condition.failure().is_some());
    let incident =
        of_incidents(summary).filter(|_| !is_outdated && failure.is_some_and(|it| state.harm() <= it.harm()));
    let doubt =
        doubt.map(|(headline, it)| (format!("{headline}."), format!("Left open by {}.", coverage::words::gap(it))));
    let gap = doubt.or_else(|| of_gaps(summary)).filter(|_| assessment.is_undetermined());
    (assessment, incident.or(possible).or(gap).unwrap_or_else(|| of_state(summary)))
}

fn of_state(summary: &Summary<'_>) -> Sentences {
    let reason = summary.problems.first().map(statement).unwrap_or_default();
    if let Some(status) = summary.status {
        let reason = match summary.problems.len() {
            count @ 1.. if status.assessment().is_good() => {
                format!("Its configuration has {}.", counted(count, "warning"))
            }
            _ => status.deciding_problem().unwrap_or(reason),
        };
        return (words::summary(status), reason);
    }
    let Some(report) = summary.findings.filter(|it| !it.is_unchecked()) else {
        return ("The input does not show the state of a cluster.".to_owned(), reason);
    };
    if let Some(broken) = report.voided.iter().find(|it| it.is_broken_now()) {
        let reason = format!("{}.", capitalized(&coverage::words::finding(broken)));
        return ("A cluster in this input has a failure.".to_owned(), reason);
    }
    if !summary.problems.is_empty() {
        let sentence = format!("The checks found {}.", counted(summary.problems.len(), "problem"));
        return (sentence, reason);
    }
    let limit = "This report does not show whether a failover or a switchover would work.";
    ("The checks found no problem in these files.".to_owned(), limit.to_owned())
}

/// At worst, more logs would show an incident that is over. That is a warning, and casts no doubt on the present.
fn of_possible_incident(summary: &Summary<'_>) -> Option<Sentences> {
    let (gap, cluster) = (summary.only_past_doubt()?, cluster_subject(summary.scope().unwrap_or(UNNAMED)));
    Some((format!("{cluster} may have had an incident."), format!("Left open by {}.", coverage::words::gap(gap))))
}

fn of_gaps(summary: &Summary<'_>) -> Option<Sentences> {
    let first = summary.coverage.gaps().first()?;
    if summary.coverage.gaps().iter().all(|gap| gap.is_inconclusive()) {
        let sentence = if first.subject == About::State {
            "The cluster state shows a problem."
        } else {
            "The logs are inconclusive."
        };
        return Some((sentence.to_owned(), format!("Left open by {}.", coverage::words::gap(first))));
    }
    let sentence = "Part of the input was not understood, so a problem may be hidden.";
    Some((sentence.to_owned(), coverage::words::gap(first)))
}

fn of_incidents(summary: &Summary<'_>) -> Option<Sentences> {
    let first = summary.failures.first()?;
    let cluster = match first.cluster() {
        Some(name) => format!("Of the clusters in this input, {name}"),
        None => cluster_subject(summary.scope().unwrap_or(UNNAMED)),
    };
    let is_of_one = summary.failures.iter().all(|it| it.cluster() == first.cluster());
    // The reader of a long night first asks how it ended.
    if 1 < summary.failures.len() && is_of_one && first.has_ended() && !first.is_unresolved_request() {
        let count = counted(summary.incidents().filter(|it| it.cluster() == first.cluster()).count(), "incident");
        let open = Vec::from_iter(summary.failures.iter().filter(|it| !it.has_ended()).map(|it| it.number.to_string()));
        let leader = summary.diagnosis.and_then(|it| it.diagnosis.leader.as_ref());
        let leader = leader.map(|name| format!("The last leader in the logs is {name}.")).unwrap_or_default();
        return Some(match open.as_slice() {
            [] => (format!("{cluster} had {count}, and all have ended."), leader),
            _ => (
                format!("{cluster} had {count}."),
                format!("The logs do not show how no. {} ended. {leader}", listed(&open)),
            ),
        });
    }
    let what = match (first.is_ongoing(), first.may_last()) {
        (true, _) => "has an ongoing incident",
        (false, true) => "has an incident that may not be over",
        (false, false) => "had an incident",
    };
    let (news, reason) = match first.root_cause() {
        Some(cause) => (cause, first.title()),
        None => (first.title(), "The input does not show the root cause.".to_owned()),
    };
    Some((format!("{cluster} {what}. {news}"), format!("{reason} {}", first.impact())))
}
