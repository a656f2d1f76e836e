//! Words for what a prediction comes to, for the person who asked.

use patrolint_decision::ailment::Ailment;
use patrolint_decision::api::{Kind, Request, polled_seconds};
use patrolint_decision::ctl::CtlOutcome;
use patrolint_decision::losses::Gap;
use patrolint_decision::prediction::event::Event;
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::remarks::Remark;
use patrolint_decision::prediction::shutdown::{LockIsFree, ShutdownReport};
use patrolint_decision::prediction::{Gate, Prediction, Question, Verdict, Via, Why};
use patrolint_decision::step::Step;

use crate::phrase::{agreeing, any_of, listed};
use crate::prediction::reason::{refusal, refusing_stage};
use crate::prediction::step::explain;
use crate::prediction::{event, gate, losses, words};

/// The question and its answer, as a sentence without the full stop: `If pg1 crashes, pg2 is promoted`.
pub fn summary(prediction: &Prediction) -> String {
    let answer = match &prediction.question {
        Question::Change { kind, request, .. } => of_request(prediction, *kind, request),
        Question::Crash { .. } | Question::Event { .. } => of_event(prediction),
        _ => unreachable!("every question of this version is listed above"),
    };
    let leaves_primary = matches!(event_on_leader(prediction), Some((Event::PatroniCrash | Event::Freeze, _)));
    let caveat = match prediction.verdict {
        Verdict::Accepted if prediction.blocks_commits() => ", but all commits block",
        Verdict::Accepted if prediction.is_unsafe() => ", but the cluster may not work afterwards",
        Verdict::Accepted if leaves_primary && !prediction.keeps_leader() => ", with a risk of split-brain",
        _ => "",
    };
    answer + caveat
}

fn of_request(prediction: &Prediction, kind: Kind, request: &Request) -> String {
    let part = |word: &str, value: Option<&str>| value.map(|value| format!(" {word} {value}")).unwrap_or_default();
    let from = part("from", request.leader().or(prediction.leader.as_deref()));
    let (to, at) = (part("to", request.candidate()), part("at", request.scheduled_at().filter(|time| *time != "now")));
    let change = format!("a {}{from}{to}{}{at}", kind.name(), part("to the site", request.site()));
    match (prediction.verdict, prediction.evaluation.outcome()) {
        (Verdict::Depends, _) => format!("It is not certain whether Patroni would accept {change}"),
        (Verdict::Refused, Outcome::Refused(Gate::Race, _)) => format!("Patroni would not complete {change}"),
        (Verdict::Refused, _) => format!("Patroni would refuse {change}"),
        (Verdict::Accepted, Outcome::Scheduled) => format!("Patroni would schedule {change}"),
        (Verdict::Accepted, _) => {
            let winners = &prediction.eligible_winners();
            let passed_over = request.candidate().filter(|name| winners.iter().all(|winner| winner != name));
            let instead = part("instead of", passed_over);
            format!("Patroni would {}{from} to {}{instead}{at}", words::verb(kind), any_of(winners))
        }
    }
}

fn of_event(prediction: &Prediction) -> String {
    let state = match &prediction.leader {
        Some(leader) => format!("The leader {leader} is down"),
        None => "The cluster has no leader".to_owned(),
    };
    let outcome = match prediction.evaluation.outcome() {
        Outcome::TakenOver(_) => words::outcome(&Outcome::TakenOver(prediction.eligible_winners())),
        Outcome::Refused(Gate::Race, _) if !prediction.catching_up.is_empty() => {
            "there is no failover, because no replica is eligible now".to_owned()
        }
        outcome => words::outcome(&outcome),
    };
    match (condition(prediction), prediction.verdict) {
        (Some(condition), Verdict::Depends) => format!("It is not certain what happens if {condition}"),
        (Some(condition), _) => format!("If {condition}, {outcome}"),
        (None, Verdict::Depends) => "No running leader was found, and it is not certain what happens next".to_owned(),
        (None, Verdict::Refused) => format!("{state}, and {outcome}"),
        (None, Verdict::Accepted) => format!("{state}, so {} will be promoted", any_of(&prediction.evaluation.winners)),
    }
}

/// The event as a clause after "if"; `None` for a request, and if the leader that it is about is already gone.
pub fn condition(prediction: &Prediction) -> Option<String> {
    let nodes = match (prediction.question.nodes(), running_leader(prediction), failsafe_primary(prediction)) {
        (nodes @ [_, ..], ..) => nodes.to_vec(),
        (_, Some(leader), _) => vec![leader.to_owned()],
        (_, _, Some(primary)) => vec![format!("{primary} (the primary, in failsafe mode)")],
        _ if prediction.seen.dump.is_none() => vec!["the leader".to_owned()],
        _ => return None,
    };
    match prediction.question {
        Question::Change { .. } => None,
        Question::Crash { .. } => Some(format!("{} {}", listed(&nodes), agreeing(&nodes, "crashes", "crash"))),
        Question::Event { event, .. } => Some(event::condition(event, &nodes)),
        _ => unreachable!("every question of this version is listed above"),
    }
}

/// The event and the leader, if the event affects a running leader.
pub fn event_on_leader(prediction: &Prediction) -> Option<(Event, &str)> {
    let Question::Event { event, nodes } = &prediction.question else { return None };
    let leader = running_leader(prediction)?;
    (nodes.is_empty() || nodes.iter().any(|node| node == leader)).then_some((*event, leader))
}

fn running_leader(prediction: &Prediction) -> Option<&str> {
    if prediction.remarks.iter().any(|remark| matches!(remark, Remark::Ailing(_, Ailment::Dead { .. }))) {
        return None;
    }
    prediction.leader.as_deref()
}

/// Why it is refused, in sentences. A lag that was read from the wrong server is blamed on the address.
pub fn reasons(prediction: &Prediction) -> Vec<String> {
    let mut reasons = refusal(prediction);
    let Some(Why::Leader(leader)) = refusing_stage(prediction).map(|stage| &stage.why) else { return reasons };
    for step in &leader.lead().steps {
        let Step::Lagging { member: lagging, .. } = step else { continue };
        let is_misled = |remark: &&Remark| matches!(remark, Remark::Misled { member, .. } if member == lagging);
        if let Some(remark) = prediction.remarks.iter().find(is_misled) {
            reasons.retain(|reason| !reason.starts_with(&explain(step)));
            reasons.push(format!("{} queries the wrong server, so {lagging} appears to be lagging.", leader.node));
            reasons.push(words::remark(remark));
        }
    }
    reasons
}

/// That some replicas could be promoted only after they have caught up.
pub fn catching_up(prediction: &Prediction) -> Option<String> {
    let names = Some(&prediction.catching_up).filter(|names| !names.is_empty())?;
    let (lags, it_has) = (agreeing(names, "lags", "lag"), agreeing(names, "it has", "they have"));
    Some(format!("{} {lags} too much now, and can be promoted only once {it_has} caught up.", listed(names)))
}

/// How long clients cannot write, behind the title "Downtime".
pub fn downtime(prediction: &Prediction, gap: &Gap) -> String {
    let why = refusing_stage(prediction).map(|stage| &stage.why);
    match (gap, why, event_on_leader(prediction)) {
        (Gap::None, Some(_), Some((Event::Partition, leader))) => {
            format!("Only clients that can still reach {leader} can write, until the network is back.")
        }
        // The gap is that of a cluster whose DCS works.
        (Gap::None | Gap::Standby { .. } | Gap::Failover { .. }, Some(Why::NoDcs | Why::NoMajority(_)), _) => {
            "Writes stop until the DCS is back and the cluster has a leader again.".to_owned()
        }
        (Gap::None, ..) if prediction.objection().is_some() => "None, apart from the problem above.".to_owned(),
        (Gap::None, ..) => "None.".to_owned(),
        _ if prediction.objection().is_some() => format!("{} The problem above can prolong this.", losses::writes(gap)),
        _ => losses::writes(gap),
    }
}

/// What becomes of a request, and what its sender sees, in sentences.
pub fn response(prediction: &Prediction, via: Via) -> String {
    let why = refusing_stage(prediction).map(|stage| &stage.why);
    let effect = match (why, running_leader(prediction)) {
        (None | Some(Why::NoDcs), _) => String::new(),
        (Some(Why::Race { taken_back_by: Some(leader), .. }), _) => {
            format!("{leader} shuts PostgreSQL down, then becomes the leader again. ")
        }
        (Some(Why::Race { .. }), Some(leader)) => {
            format!("{leader} shuts PostgreSQL down, and the cluster is left without a leader. ")
        }
        (_, Some(leader)) => format!("{leader} remains the leader. "),
        (_, None) => "The request does not give the cluster a leader. ".to_owned(),
    };
    let message = match (why, prediction.evaluation.http_status, via) {
        (Some(Why::Ctl(CtlOutcome::Refuses { message })), ..) => format!("{}.", gate::patronictl_error(message)),
        (Some(Why::Ctl(CtlOutcome::NoSuchOption { .. })), ..) => {
            "patronictl sends nothing and exits with 2.".to_owned()
        }
        _ if prediction.evaluation.gate == Some(Gate::Ctl) => "The request never reaches the cluster.".to_owned(),
        (_, Some(status), _) => http_response(prediction, status, via),
        (_, None, Via::Dcs) => "A request that is written to the DCS gets no response.".to_owned(),
        _ if prediction.evaluation.gate == Some(Gate::Api) => "The REST API sends no response.".to_owned(),
        _ => "patronictl cannot use the REST API, so it writes the request to the DCS and does not see the result."
            .to_owned(),
    };
    effect + &message
}

fn http_response(prediction: &Prediction, status: u16, via: Via) -> String {
    let (gate, body) = (prediction.evaluation.gate, prediction.evaluation.http_body.as_deref());
    let response = match body {
        Some(body) if body.contains('"') => format!("HTTP {status} ({body})"),
        Some(body) => format!("HTTP {status} \"{body}\""),
        None => format!("HTTP {status}"),
    };
    let delay = match (status, gate) {
        _ if body.is_some_and(|body| body.ends_with("unknown")) => {
            format!(" after {} s", polled_seconds(prediction.config.loop_wait_seconds))
        }
        (503, Some(Gate::Leader)) => " after about a second".to_owned(),
        _ => String::new(),
    };
    match (status, via) {
        (202, _) => format!(
            "The REST API responds with {response}. The leader checks the candidates only at the scheduled time, and this \
             prediction uses their current state."
        ),
        (400.., Via::Ctl) => format!("patronictl reports {response}{delay}, but exits with 0."),
        _ => format!("The REST API responds with {response}{delay}."),
    }
}

/// When the leader releases its key, as a sentence.
pub fn handover(shutdown: &ShutdownReport) -> String {
    let (node, because) = (&shutdown.leader.node, gate::shutdown(shutdown));
    match shutdown.lock_is_free {
        LockIsFree::Early => {
            format!("{node} releases the leader key before PostgreSQL has fully stopped, because {because}.")
        }
        LockIsFree::Late => format!("{node} keeps the leader key until PostgreSQL has stopped, because {because}."),
        LockIsFree::Undetermined => {
            format!("{node} may keep the leader key until PostgreSQL has stopped, because {because}.")
        }
    }
}

/// How the leader key changes hands after a failure, in sentences; `None` if it does not.
pub fn failover(prediction: &Prediction) -> Option<String> {
    let Outcome::TakenOver(winners) = prediction.evaluation.outcome() else { return None };
    let key = match (event_on_leader(prediction), prediction.leader.as_deref().or(failsafe_primary(prediction))) {
        (Some((Event::Shutdown, leader)), _) => format!("{leader} stops PostgreSQL and releases the leader key."),
        (Some((Event::PostgresCrash, _)), _) | (_, None) => "The leader key is free.".to_owned(),
        _ => format!("The leader key expires within {} s (ttl).", prediction.config.ttl_seconds),
    };
    let is_tie = !prediction.remarks.iter().any(|remark| matches!(remark, Remark::MostReceived { .. }));
    let tie = if is_tie && 1 < winners.len() { ", whichever takes the key first" } else { "" };
    Some(format!("{key} {} is then promoted{tie}.", any_of(&winners)))
}

/// The primary that runs without the leader key, if one does and the input shows its name.
fn failsafe_primary(prediction: &Prediction) -> Option<&str> {
    prediction.remarks.iter().find_map(|remark| match remark {
        Remark::InFailsafe(failsafe) => failsafe.primary.as_deref(),
        _ => None,
    })
}
