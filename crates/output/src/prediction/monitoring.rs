//! `predict` for monitoring systems.

use patrolint_answer::coverage;
use patrolint_answer::monitoring::{Labels, Metric, Service, command_label};
use patrolint_answer::prediction::{consequence, event, losses, words};
use patrolint_answer::verdict::codes::State;
use patrolint_decision::prediction::{Prediction, Question, Verdict};

/// The labels of the series of one question.
pub fn labels(question: &Question) -> Labels {
    let (action, candidate) = action_and_candidate(question);
    let nodes = question.nodes().join(",");
    let mut labels = vec![("action", action), ("candidate", candidate)];
    if let Question::Change { request, .. } = question {
        labels.extend(request.site().map(|site| ("site", site.to_owned())));
    }
    labels.extend((!nodes.is_empty()).then_some(("nodes", nodes)));
    [labels, command_label("predict")].concat()
}

fn action_and_candidate(question: &Question) -> (String, String) {
    match question {
        Question::Change { kind, request, .. } => {
            (kind.name().to_owned(), request.candidate.clone().unwrap_or_default())
        }
        Question::Crash { .. } => ("crash".to_owned(), String::new()),
        Question::Event { event, .. } => match event::names(*event) {
            (action, Some(what)) => (format!("{action}-{what}"), String::new()),
            (action, None) => (action.to_owned(), String::new()),
        },
        _ => unreachable!("every question of this version is listed above"),
    }
}

/// The outcome, with its reasons.
pub(crate) fn service(prediction: &Prediction, state: State) -> Service {
    let (action, candidate) = action_and_candidate(&prediction.question);
    let winners = &prediction.evaluation.winners;
    let reasons = if prediction.verdict == Verdict::Refused { consequence::reasons(prediction) } else { Vec::new() };
    let metric = |name, help, value| Metric {
        name,
        help,
        labels: vec![("action", action.clone()), ("candidate", candidate.clone())],
        value,
    };
    let depends_on =
        prediction.depends_on.iter().map(|it| format!("The input does not show {}.", words::missing(&it.missing)));
    let losses = prediction.losses.iter().flat_map(|it| {
        [losses::commits(&it.commits), format!("Downtime: {}", consequence::downtime(prediction, &it.writes))]
    });
    Service {
        scope: prediction.scope.clone(),
        labels: labels(&prediction.question),
        state,
        summary: consequence::summary(prediction),
        details: depends_on
            .chain(reasons)
            .chain(losses)
            .chain(coverage::words::distinct(&prediction.voided).into_iter().map(coverage::words::consequence))
            .collect(),
        metrics: vec![
            metric(
                "accepted",
                "Whether the action would be accepted.",
                u64::from(prediction.verdict == Verdict::Accepted),
            ),
            metric("winners", "Members that can take the leader key.", winners.len() as u64),
        ],
    }
}
