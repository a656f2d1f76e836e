//! The one verdict of a report, which is the worst of what the state, the findings and the logs show.

use crate::evidence::UNNAMED;
use crate::report::headline::Headline;
use crate::report::status::problem::{Problem, capitalized};
use crate::report::status::words;
use crate::report::summary::Summary;
use crate::report::terminal::counted;
use crate::report::words::coverage;

/// The word, the sentence and the main reason.
type Verdict = (Headline, String, String);

pub(super) fn verdict(summary: &Summary<'_>) -> Verdict {
    let rank = |(headline, ..): &Verdict| {
        [Headline::Undetermined, Headline::Warning, Headline::Critical].iter().position(|it| it == headline)
    };
    // Of two that are equally bad, the later one says more about the cause.
    let others = [of_gaps(summary), of_incidents(summary)].into_iter().flatten();
    others.fold(of_state(summary), |worst, other| std::cmp::max_by_key(worst, other, rank))
}

fn of_state(summary: &Summary<'_>) -> Verdict {
    let reason = summary.problems.first().map(Problem::statement).unwrap_or_default();
    if let Some(status) = summary.status {
        let headline = words::headline(status.state());
        let reason = match summary.problems.len() {
            count @ 1.. if headline == Headline::Ok => format!("Its configuration has {}.", counted(count, "warning")),
            _ => status.deciding_problem().map_or(reason, Problem::statement),
        };
        return (headline, words::summary(status), reason);
    }
    let Some(report) = summary.findings.filter(|it| !it.is_unchecked()) else {
        return (Headline::Undetermined, "The input does not show the state of a cluster.".to_owned(), reason);
    };
    if let Some(broken) = report.voided.iter().find(|it| it.is_broken_now()) {
        let reason = format!("{}.", capitalized(&coverage::finding(broken)));
        return (Headline::Critical, "A cluster in this input has a failure.".to_owned(), reason);
    }
    if !summary.problems.is_empty() {
        let sentence = format!("The checks found {}.", counted(summary.problems.len(), "problem"));
        return (Headline::Warning, sentence, reason);
    }
    let limit = "This report does not show whether a failover or a switchover would work.";
    (Headline::Ok, "The checks found no problem in these files.".to_owned(), limit.to_owned())
}

fn of_gaps(summary: &Summary<'_>) -> Option<Verdict> {
    let sentence = "Part of the input was not understood, so a problem may be hidden.";
    Some((Headline::Undetermined, sentence.to_owned(), coverage::gap(summary.coverage.gaps.first()?)))
}

fn of_incidents(summary: &Summary<'_>) -> Option<Verdict> {
    let (first, cluster) = (summary.failures.first()?, words::subject(summary.scope().unwrap_or(UNNAMED)));
    let headline = if first.is_harming() { Headline::Critical } else { Headline::Warning };
    let what = if first.is_ongoing() { "has an ongoing incident" } else { "had an incident" };
    let (news, reason) = match first.root_cause() {
        Some(cause) => (cause, first.title()),
        None => (first.title(), "The input does not show the root cause.".to_owned()),
    };
    Some((headline, format!("{cluster} {what}. {news}"), format!("{reason} {}", first.impact())))
}
