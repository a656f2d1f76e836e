//! A diagnosis of a cluster whose present was observed: the answer of `status`, and below it each incident on one line.

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Document, Role};
use patrolint_answer::phrase::counted;

use crate::diagnosis::chain::Explanation;
use crate::diagnosis::report::{Report, repeats_a_finding};
use crate::diagnosis::{Incident, words};
use crate::status;
use crate::status::Status;

/// So many of the last incidents are listed.
const LISTED_INCIDENTS: usize = 5;

pub(crate) fn document(report: &Report, status: &Status, detail: Detail, lists_incidents: bool) -> Document<'static> {
    let logged = report.explained().zip(1..).filter(|(it, _)| !repeats_a_finding(*it));
    let logged = Vec::from_iter(logged);
    let mut out = status::text::answer(status, detail);
    if detail == Detail::Brief || !lists_incidents {
        return out;
    }
    if report.diagnosis.material.timeline.events.is_empty() && logged.is_empty() {
        out.paragraph(2, 2, "No log was read.");
        return out;
    }
    out.gap();
    // During a failure, the past must not push the advice off the screen.
    let has_failure = status.condition.failure().is_some();
    if !has_failure {
        out.paragraph(2, 2, history(report, &logged));
    }
    let count = if has_failure { 0 } else { LISTED_INCIDENTS };
    for ((incident, explanation), number) in &logged[logged.len().saturating_sub(count)..] {
        let time = incident.time.map(|time| time.civil().strftime("%H:%M:%S  ").to_string()).unwrap_or_default();
        out.line(Role::Field, 2, format!("{number:>2}  {time}"), Some(16), in_one_line(incident, explanation));
    }
    let errors = report.unexplained().count();
    let details = match (logged.len(), errors) {
        (0, 0) => return out,
        (0, _) => format!("-v lists {} in the logs that nothing explains.", counted(errors, "error")),
        (1, _) => format!("--incident {} shows the incident in the logs.", logged[0].1),
        (all, _) => format!("-v shows the {all} incidents in the logs, and --incident N shows one."),
    };
    out.paragraph(2, 2, details);
    out
}

/// The sentence on the past of a cluster that works.
fn history(report: &Report, logged: &[((&Incident, &Explanation), usize)]) -> String {
    let failed = report.failed().filter(|it| !repeats_a_finding(*it)).count();
    let downtime = words::total_downtime(&Vec::from_iter(logged.iter().filter_map(|((_, it), _)| it.writes_down)));
    match (failed, downtime) {
        (0, _) => "The logs show no failure.".to_owned(),
        (_, None) => format!("The logs show {}.", counted(failed, "incident")),
        (_, Some(total)) => format!("The logs show {}, with {total} of downtime.", counted(failed, "incident")),
    }
}

/// What happened, and for a request or a failover also why.
fn in_one_line(incident: &Incident, explanation: &Explanation) -> String {
    let root = explanation.chain.first().filter(|_| explanation.has_root_cause() && incident.winner.is_some());
    let cause =
        root.map(|link| format!("{}.", link.title)).or_else(|| words::causes(incident, explanation).into_iter().next());
    let what = words::in_one_line(incident, explanation);
    cause.map_or_else(|| format!("{what}."), |cause| format!("{what}. {cause}"))
}
