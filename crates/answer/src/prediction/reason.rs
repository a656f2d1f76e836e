//! Words for the cause of a refusal or an outage.
//!
//! Patroni's own messages often name several possible causes, or the wrong one. These sentences name the one that applies.

use patrolint_decision::api::{ApiOutcome, Kind, Request};
use patrolint_decision::ctl::CtlOutcome;
use patrolint_decision::leader::LeaderOutcome;
use patrolint_decision::prediction::{GateReport, KnownBug, Prediction, Question, Racer, Standpoint, Why};
use patrolint_decision::step::Step;
use patrolint_decision::view::{View, nofailover};
use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{Limitation, MemberStatus};
use patrolint_model::config::cross_site::CrossSiteMode;

use crate::phrase::{agreeing, counted, listed, sentence};
use crate::prediction::step;
use crate::prediction::step::{NO_HEALTHY_MEMBER, explain};

/// The reasons of so many members are given.
const MAX_MEMBERS: usize = 6;

/// The reason that a paused cluster gives.
pub(crate) const PAUSED: &str = "The cluster is paused, so there is no automatic failover.";

/// The stage that refuses, if one does.
pub fn refusing_stage(prediction: &Prediction) -> Option<&GateReport> {
    prediction.evaluation.gates.iter().find(|report| Some(report.gate) == prediction.evaluation.gate)
}

/// Why the request is refused, or the event leaves no leader, in sentences; empty if neither is so.
pub fn refusal(prediction: &Prediction) -> Vec<String> {
    let Some(stage) = refusing_stage(prediction) else { return Vec::new() };
    match &stage.why {
        Why::Ctl(CtlOutcome::Refuses { message }) => of_patronictl(prediction, message),
        Why::Ctl(CtlOutcome::NoSuchOption { option }) => {
            let command = match &prediction.question {
                Question::Change { kind, .. } => kind.name(),
                Question::Crash { .. } | Question::Event { .. } => Kind::Failover.name(),
                _ => unreachable!("every question of this version is listed above"),
            };
            vec![format!("In version {}, patronictl {command} has no option {option}.", stage.version)]
        }
        Why::Api(node, kind, request) => of_api(node, *kind, request),
        Why::Leader(node) => of_leader(node).into_iter().map(|clause| stated(&node.view(), &clause)).collect(),
        Why::Race { racers, .. } => of_race(racers),
        Why::StepsDown(leader) => vec![of_demotion(prediction, leader)],
        Why::NotSent(why) => vec![format!("The request cannot be sent, because {}.", step::not_sent(why))],
        Why::NoDcs => vec![sentence(step::NO_DCS)],
        Why::NoMajority(nodes) => vec![sentence(&step::no_majority(nodes))],
        Why::Raises(raised) | Why::Ctl(CtlOutcome::Raises(raised)) => vec![sentence(&step::fails(raised))],
        Why::Ctl(CtlOutcome::Sends { .. })
        | Why::NoLeader
        | Why::LeaderIsDead(_)
        | Why::LeaderStays(_)
        | Why::RunsOn(..) => Vec::new(),
    }
}

/// Why some replicas cannot be promoted although another can, in sentences. Merely losing the race is not worth one.
pub fn unfit_replicas(prediction: &Prediction) -> Vec<String> {
    let is_outranked = |node: &Standpoint| {
        matches!(
            node.race().steps.last(),
            Some(
                Step::NotSync
                    | Step::Ahead { .. }
                    | Step::HigherPriority { .. }
                    | Step::RequestedSiteFirst { .. }
                    | Step::RemoteSiteFirst { .. }
                    | Step::CurrentSiteFirst { .. }
                    | Step::Votes { .. }
                    | Step::LeftToCandidate { .. }
            )
        )
    };
    let winners = &prediction.evaluation.winners;
    let losers = prediction
        .evaluation
        .gates
        .iter()
        .flat_map(GateReport::racers)
        .filter(|racer| !racer.takes_lock && !winners.contains(&racer.node));
    losers.take(MAX_MEMBERS).filter(|racer| !racer.standpoint.as_ref().is_ok_and(is_outranked)).map(of_racer).collect()
}

/// A clause as a sentence, in which the name of a member keeps its case.
fn stated(view: &View<'_>, clause: &str) -> String {
    let first = clause.split(' ').next().unwrap_or_default();
    if first == view.name || view.cluster.member(first).is_some() { format!("{clause}.") } else { sentence(clause) }
}

fn of_patronictl(prediction: &Prediction, message: &str) -> Vec<String> {
    // The stage of patronictl keeps no view of the cluster, but the later ones read the same keys.
    let node = prediction.evaluation.gates.iter().find_map(|stage| match &stage.why {
        Why::Api(node, ..) | Why::Leader(node) => Some(node),
        _ => stage.racers().iter().find_map(|racer| racer.standpoint.as_ref().ok()),
    });
    match (node, &prediction.question) {
        (Some(node), Question::Change { request, .. }) => of_message(&node.view(), request, message),
        _ => vec![sentence(message.trim_end_matches('.'))],
    }
}

fn of_api(node: &Standpoint, kind: Kind, request: &Request) -> Vec<String> {
    let (decision, view) = (node.answer(kind, request), node.view());
    let unfit = decision.asked.iter().filter_map(|(name, limitation)| Some(unfit(&view, name, (*limitation)?)));
    match &decision.outcome {
        ApiOutcome::Refuses { body, .. } if decision.asked.is_empty() => of_message(&view, request, body),
        ApiOutcome::BadRequest => vec!["The request names neither a leader nor a candidate.".to_owned()],
        _ => first_few(unfit).iter().map(|clause| stated(&view, clause)).collect(),
    }
}

/// What is behind an error message of patronictl or the REST API. A message that is clear is repeated.
fn of_message(view: &View<'_>, request: &Request, message: &str) -> Vec<String> {
    let says = |parts: &[&str]| parts.iter().any(|part| message.contains(part));
    let site = request.site().filter(|_| view.has(Behaviour::Sites));
    let clauses = if says(&["does not exist", "with sync_standby", "members in site"]) {
        exclusions(view, request.candidate(), site)
    } else if says(&["No candidates found", "members except leader"]) || site.is_some() && says(&["sync_standby"]) {
        exclusions(view, None, site)
    } else if says(&["can not find sync_standby"]) {
        vec!["synchronous mode is on, but no current member is a synchronous standby".to_owned()]
    } else if says(&["is not the leader", "leader name does not match", "cluster has no "]) {
        vec![match (view.cluster.leader_name(), request.leader()) {
            (Some(leader), Some(named)) => step::wrong_leader(named, leader),
            _ => "the cluster has no leader to switch over from".to_owned(),
        }]
    } else if says(&["only to a specific candidate in a paused"]) {
        vec![step::PAUSED_WITHOUT_CANDIDATE.to_owned()]
    } else if says(&["only to a specific candidate"]) {
        vec!["a manual failover needs a candidate, and the request names none".to_owned()]
    } else if says(&["only from a specific leader"]) {
        vec!["the request must name the current leader".to_owned()]
    } else {
        vec![message.trim_end_matches('.').to_owned()]
    };
    clauses.iter().map(|clause| stated(view, clause)).collect()
}

/// Why the leader does not step down, in clauses.
pub(super) fn of_leader(node: &Standpoint) -> Vec<String> {
    let (decision, view) = (node.lead(), node.view());
    let (leader, candidate) = (&node.node, view.failover().and_then(|request| request.candidate()));
    let site = view.failover().and_then(|request| request.site.as_deref());
    let mut clauses = Vec::new();
    for step in &decision.steps {
        match step {
            Step::CandidateNotSync { .. } | Step::NoCandidates(_) => return exclusions(&view, candidate, site),
            Step::Limited { member, limitation } => clauses.push(unfit(&view, member, *limitation)),
            // If no member is healthy, the quorum is beside the point.
            Step::Votes { start, votes, quorum, applies: true } if start < votes && votes < quorum => {
                let (needed, found) = (quorum.saturating_sub(*start), votes - start);
                let clause = match candidate {
                    Some(candidate) if KnownBug::refuses_named_candidates(node.version) => format!(
                        "{candidate} is healthy, but the quorum needs {needed} healthy replicas, and Patroni {} on {leader} \
                         counts only the named candidate",
                        node.version
                    ),
                    _ if let Some(site) = site => format!(
                        "the quorum needs {needed} healthy replicas, and {leader} counts only the {found} in the site {site}"
                    ),
                    _ => format!("the quorum needs {needed} healthy replicas, and {leader} finds only {found}"),
                };
                clauses.insert(0, clause);
            }
            Step::LoopFails(_) => {
                clauses.push(format!("{leader} never acts on the request, because {}", explain(step)))
            }
            Step::CleaningUp
            | Step::Due { .. }
            | Step::Healthy { .. }
            | Step::HistoryUnreadable(_)
            | Step::NoHealthyMembers(_)
            | Step::NotAsked { .. }
            | Step::QuorumUnreachable(_)
            | Step::Votes { .. } => {}
            step => clauses.push(explain(step)),
        }
    }
    if !clauses.is_empty() {
        return first_few(clauses.into_iter());
    }
    vec![match decision.outcome {
        LeaderOutcome::NothingRequested => {
            format!("{leader} ignores a request that names neither a leader nor a candidate")
        }
        LeaderOutcome::Waits if view.local.primary => {
            format!("{leader} ignores a scheduled request while the cluster is paused")
        }
        LeaderOutcome::Waits => {
            format!(
                "{leader} ignores the request, because the cluster is paused and {leader} is not running as a primary"
            )
        }
        _ => NO_HEALTHY_MEMBER.to_owned(),
    }]
}

/// Why the candidate is not considered at all; without one, why no replica is, or none in the requested site.
fn exclusions(view: &View<'_>, candidate: Option<&str>, site: Option<&str>) -> Vec<String> {
    let members = || view.cluster.members.iter().filter(|member| site.is_none() || member.site.as_deref() == site);
    let names = members().map(|member| member.name.as_str());
    let mut replicas = names.filter(|name| Some(*name) != view.cluster.leader_name()).peekable();
    match (candidate, site) {
        (Some(candidate), _) => vec![exclusion(view, candidate)],
        (None, Some(site)) if members().next().is_none() => vec![format!("no member is in the site {site}")],
        (None, Some(site)) if replicas.peek().is_none() => vec![format!("the site {site} has no replica")],
        (None, None) if replicas.peek().is_none() => vec!["the cluster has no replica".to_owned()],
        (None, _) => first_few(replicas.map(|name| exclusion(view, name))),
    }
}

/// Why a member that Patroni has left out is not a candidate.
pub(super) fn exclusion(view: &View<'_>, name: &str) -> String {
    match view.cluster.member(name) {
        None => format!("the cluster has no member named {name}"),
        Some(_) if view.cluster.leader_name() == Some(name) => format!("{name} is already the leader"),
        Some(member) if nofailover(member) == Ok(true) => unfit(view, name, Limitation::NotAllowedToPromote),
        Some(member) if member.api_url.is_none() => format!("{name} has no api_url in the DCS"),
        Some(_) => format!("{name} {}", not_synchronous(view)),
    }
}

fn not_synchronous(view: &View<'_>) -> String {
    let standbys: Vec<String> = view.cluster.sync.voters().map(str::to_owned).collect();
    let names = if standbys.is_empty() { "none".to_owned() } else { listed(&standbys) };
    let by_site = match view.config.synchronous_cross_site {
        CrossSiteMode::Any => String::new(),
        mode => format!(", and synchronous_cross_site is {}", mode.name()),
    };
    format!("is not a synchronous standby (/sync lists {names}{by_site})")
}

fn unfit(view: &View<'_>, name: &str, limitation: Limitation) -> String {
    format!("{name} cannot be promoted: {}", obstacle(view, name, limitation))
}

fn obstacle(view: &View<'_>, name: &str, limitation: Limitation) -> String {
    match (limitation, view.answers.of(name)) {
        (Limitation::NotReachable, MemberStatus::Unreachable(why)) => step::silence(why),
        _ => step::limitation(limitation).to_owned(),
    }
}

fn of_race(racers: &[Racer]) -> Vec<String> {
    if racers.is_empty() {
        return vec!["There is no replica left to promote.".to_owned()];
    }
    let mut reasons: Vec<String> = Vec::new();
    for reason in racers.iter().take(MAX_MEMBERS).map(of_racer) {
        if !reasons.contains(&reason) {
            reasons.push(reason);
        }
    }
    reasons.extend(others(racers.len().saturating_sub(MAX_MEMBERS)).as_deref().map(sentence));
    reasons
}

fn of_racer(racer: &Racer) -> String {
    let cannot = |why: String| format!("{} cannot be promoted: {why}.", racer.node);
    let node = match &racer.standpoint {
        Ok(node) => node,
        Err(raised) => return cannot(step::fails(raised)),
    };
    let (decision, view) = (node.race(), node.view());
    match (&decision.takes_lock, decision.steps.last()) {
        (Ok(true), _) => format!("{} can be promoted only if it has received enough WAL by then.", racer.node),
        (_, Some(step @ Step::LoopFails(_))) => cannot(explain(step)),
        (Err(raised), _) => cannot(step::loop_fails(raised)),
        (_, Some(Step::Paused)) => PAUSED.to_owned(),
        (_, Some(Step::NotSync)) => cannot(format!("it {}", not_synchronous(&view))),
        (_, Some(step @ Step::Votes { .. })) => cannot(explain(step)) + &missing_votes(&decision.steps),
        (_, Some(step)) => cannot(explain(step)),
        (_, None) => format!("{} does not enter the leader race.", racer.node),
    }
}

/// The voters that cannot vote, as further sentences.
fn missing_votes(steps: &[Step<'_>]) -> String {
    let (mut unreachable, mut text) = (Vec::new(), String::new());
    for step in steps {
        match step {
            Step::NoVote { member, limitation: Limitation::NotReachable } => unreachable.push((*member).to_owned()),
            Step::NoVote { .. } => text.push_str(&format!(" {}.", explain(step))),
            _ => {}
        }
    }
    if !unreachable.is_empty() {
        let they_are = agreeing(&unreachable, "it is", "they are");
        text.push_str(&format!(" {} cannot vote while {they_are} unreachable.", listed(&unreachable)));
    }
    text
}

fn of_demotion(prediction: &Prediction, leader: &str) -> String {
    let failsafe = if prediction.config.failsafe_mode {
        "failsafe_mode is on, but it needs Patroni 3.0 or newer, the leader listed in /failsafe, and a response from every \
         member listed there"
    } else {
        "failsafe_mode is off"
    };
    format!("{leader} cannot renew the leader key, so it demotes itself to prevent split-brain. {failsafe}.")
}

/// The first clauses, and one that counts the rest.
fn first_few(mut clauses: impl Iterator<Item = String>) -> Vec<String> {
    let mut first: Vec<String> = clauses.by_ref().take(MAX_MEMBERS).collect();
    first.extend(others(clauses.count()));
    first
}

fn others(count: usize) -> Option<String> {
    (0 < count).then(|| format!("{} cannot be promoted either", counted(count, "more member")))
}
