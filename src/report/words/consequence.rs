//! Words for what a prediction comes to, for the person who asked.

use crate::decision::api::{Kind, polled_seconds};
use crate::decision::ctl::CtlOutcome;
use crate::decision::prediction::evaluation::Outcome;
use crate::decision::prediction::event::Event;
use crate::decision::prediction::remarks::Remark;
use crate::decision::prediction::shutdown::{LockIsFree, ShutdownReport};
use crate::decision::prediction::{Gate, Prediction, Question, Verdict, Via, Why};
use crate::report::terminal::any_of;
use crate::report::words::{event, gate, prediction as words};

/// The question in a few words: `switchover pg1 → pg2`.
pub fn subject(prediction: &Prediction) -> String {
    let leader = match (&prediction.leader, prediction.verdict) {
        (Some(leader), _) => leader,
        (None, Verdict::Depends) => "?",
        (None, _) => "no leader",
    };
    match &prediction.question {
        Question::Change { kind, request, via } => {
            let from = request.leader().unwrap_or(leader);
            let change = match (kind, request.candidate()) {
                (Kind::Switchover, Some(candidate)) => format!("switchover {from} → {candidate}"),
                (Kind::Switchover, None) => format!("switchover {from} → any"),
                (Kind::Failover, Some(candidate)) => format!("failover to {candidate}"),
                (Kind::Failover, None) => "failover without a candidate".to_owned(),
            };
            let at = request.scheduled_at().map(|at| format!(" at {at}")).unwrap_or_default();
            let via = match via {
                Via::Ctl => "",
                Via::Api => ", sent to the REST API",
                Via::Dcs => ", written to the DCS",
            };
            format!("{change}{at}{via}")
        }
        Question::Event { nodes, .. } if nodes.is_empty() && prediction.leader.is_none() => "no leader".to_owned(),
        Question::Crash { nodes } if nodes.is_empty() => match (&prediction.leader, failsafe_primary(prediction)) {
            (Some(leader), _) => format!("crash of the leader {leader}"),
            (None, Some(primary)) => format!("crash of the primary {primary}, which runs in failsafe mode"),
            (None, None) if prediction.verdict == Verdict::Depends && prediction.seen.dump.is_none() => {
                "crash of the leader".to_owned()
            }
            (None, None) => "no leader".to_owned(),
        },
        Question::Crash { nodes } => format!("crash of {}", nodes.join(", ")),
        Question::Event { event, nodes } if nodes.is_empty() => {
            event::subject(*event, &prediction.leader.clone().into_iter().collect::<Vec<_>>())
        }
        Question::Event { event, nodes } => event::subject(*event, nodes),
    }
}

/// The answer in a few words: `pg2 becomes the leader`, `by the leader` if that refuses.
pub fn answer(prediction: &Prediction) -> String {
    let evaluation = &prediction.evaluation;
    match (prediction.verdict, evaluation.gate) {
        (Verdict::Depends, _) => "the input lacks a required fact".to_owned(),
        (Verdict::Accepted, _) => match evaluation.outcome() {
            Outcome::Scheduled => "it is scheduled".to_owned(),
            Outcome::LeaderStays(leader) => format!("{leader} stays leader"),
            _ => format!("{} becomes the leader", any_of(&evaluation.winners)),
        },
        (Verdict::Refused, Some(Gate::Ctl)) => "by patronictl".to_owned(),
        (Verdict::Refused, Some(Gate::Api)) => "by the REST API".to_owned(),
        (Verdict::Refused, Some(Gate::Leader)) => match evaluation.outcome() {
            outcome @ Outcome::StepsDown(_) => words::outcome(&outcome),
            _ => "by the leader".to_owned(),
        },
        (Verdict::Refused, Some(Gate::Race) | None) => "no member takes over".to_owned(),
    }
}

/// What happens, a sentence or two each.
pub fn consequences(prediction: &Prediction) -> Vec<String> {
    match &prediction.question {
        Question::Event { event, nodes } => of_event(prediction, *event, nodes),
        _ => outcome(prediction).into_iter().chain(prediction.evaluation.reached_shutdown().map(lock_goes)).collect(),
    }
}

fn of_event(prediction: &Prediction, event: Event, nodes: &[String]) -> Vec<String> {
    let taken = if prediction.evaluation.gate.is_none() { after_crash(prediction) } else { VACANT.to_owned() };
    let is_struck = |leader: &&String| nodes.is_empty() || nodes.contains(leader);
    match prediction.leader.as_ref().filter(is_struck) {
        Some(leader) => event::consequences(prediction, event, leader, taken),
        None => vec![taken],
    }
}

/// What becomes of a cluster in which nobody takes over.
const VACANT: &str = "The cluster stays without a leader until an operator intervenes.";

/// When the leader gives the lock away, as a sentence.
fn lock_goes(shutdown: &ShutdownReport) -> String {
    let (node, because) = (&shutdown.leader.node, gate::shutdown(shutdown));
    match shutdown.lock_is_free {
        LockIsFree::Early => format!("{node} releases the leader key while PostgreSQL still shuts down: {because}."),
        LockIsFree::Late => format!("{node} keeps the leader key until PostgreSQL has stopped: {because}."),
        LockIsFree::Undetermined => {
            format!("{node} releases the leader key while PostgreSQL shuts down, or after it has stopped: {because}.")
        }
    }
}

fn outcome(prediction: &Prediction) -> Option<String> {
    let evaluation = &prediction.evaluation;
    let stays = match &prediction.leader {
        Some(leader) => format!("{leader} stays leader."),
        None => "There is no leader, and no member becomes leader.".to_owned(),
    };
    let answer = match (evaluation.http_status, &evaluation.http_body) {
        (Some(status), Some(body)) if body.contains('"') => format!("HTTP {status}: {body}"),
        (Some(status), Some(body)) => format!("HTTP {status} \"{body}\""),
        (Some(status), None) => format!("HTTP {status}"),
        (None, _) => "No HTTP answer".to_owned(),
    };
    let text = match (&prediction.question, evaluation.gate) {
        (Question::Crash { .. } | Question::Event { .. }, None) => after_crash(prediction),
        (Question::Crash { .. } | Question::Event { .. }, _) => VACANT.to_owned(),
        (_, None) => match (evaluation.http_status?, &evaluation.http_body) {
            (202, _) => format!(
                "{answer}. The leader checks its candidates at that time; the gates leader and race show the current state."
            ),
            (_, Some(_)) => format!("{answer}."),
            (_, None) => format!("{answer} \"Successfully switched over to …\", with the name of the first one."),
        },
        (_, Some(Gate::Ctl)) => {
            let report = evaluation.gates.first()?;
            let who = if matches!(report.why, Why::Ctl(CtlOutcome::Refuses { .. })) { "patronictl " } else { "" };
            format!("{who}{}; nothing is sent. {stays}", gate::because(report, &prediction.seen))
        }
        (Question::Change { via: Via::Ctl, .. }, Some(Gate::Api)) => {
            format!("{answer}. patronictl prints it and exits with 0. {stays}")
        }
        (_, Some(Gate::Api)) => format!("{answer}. {stays}"),
        (Question::Change { via, .. }, Some(Gate::Leader)) => {
            let exit = if *via == Via::Ctl { " patronictl prints it and exits with 0." } else { "" };
            match evaluation.http_status {
                Some(_) if evaluation.http_body.as_ref().is_some_and(|body| body.ends_with("unknown")) => {
                    format!("{answer} after {} s.{exit} {stays}", polled_seconds(prediction.config.loop_wait_seconds))
                }
                Some(_) => format!("{answer} after about a second.{exit} {stays}"),
                None => format!("The request is removed from the DCS, and the client gets no message. {stays}"),
            }
        }
        (_, Some(Gate::Race)) if prediction.leader.is_none() => format!("No member takes the leader key. {answer}."),
        (_, Some(Gate::Race)) => {
            format!("The leader shuts PostgreSQL down, but no other member can take the leader key. {answer}.")
        }
    };
    Some(text)
}

fn after_crash(prediction: &Prediction) -> String {
    let winners = prediction.evaluation.winners.as_slice();
    if let Outcome::LeaderStays(leader) = prediction.evaluation.outcome() {
        return format!("{leader} is not among these nodes and keeps the leader key.");
    }
    let is_tie = !prediction.remarks.iter().any(|remark| matches!(remark, Remark::MostReceived { .. }));
    let taken = match winners {
        [winner] => format!(", and {winner} takes it"),
        _ if is_tie => "; the first one to take it is the new leader".to_owned(),
        _ => String::new(),
    };
    match prediction.leader.as_deref().or(failsafe_primary(prediction)) {
        Some(_) => format!("After ttl ({} s) at most the leader key is free{taken}.", prediction.config.ttl_seconds),
        None => format!("The leader key is free{taken}."),
    }
}

/// The primary that runs without the leader key, if one does and the input shows its name.
fn failsafe_primary(prediction: &Prediction) -> Option<&str> {
    prediction.remarks.iter().find_map(|remark| match remark {
        Remark::InFailsafe(failsafe) => failsafe.primary.as_deref(),
        _ => None,
    })
}
