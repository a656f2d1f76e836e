//! Predictions: all gates together, the questions that the input leaves open, and the ways through.

mod crash;
mod demotion;
pub mod evaluation;
pub mod event;
mod gate;
mod incident;
mod known_bug;
pub mod measure;
pub mod open;
pub mod outcome;
mod question;
pub mod reach;
pub mod releases;
pub mod remarks;
pub mod seen;
pub mod shutdown;
mod standpoint;
pub mod trace;
pub mod ways;
pub mod workaround;

use std::sync::Arc;

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::world::World;
use patrolint_model::cluster::MemberStatus;
use patrolint_model::command::CommandTarget;
use patrolint_model::condition::HealthQuestion;
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;

use crate::api::Kind;
use crate::failsafe::Failsafe;
use crate::losses::{Gap, Losses};
use crate::prediction::evaluation::evaluate;
use crate::prediction::open::{Assumption, Dependency, Value};
use crate::prediction::outcome::{Evaluation, Outcome};
use crate::prediction::remarks::Remark;
use crate::prediction::seen::Seen;
use crate::prediction::ways::Way;
use crate::{losses, motion};

pub use crate::prediction::gate::{Gate, GateReport, GateVerdict, NotSent, Racer, Why};
pub use crate::prediction::known_bug::KnownBug;
pub use crate::prediction::question::{MAXIMUM_TRIED, Question, Via};
pub use crate::prediction::standpoint::{LogLine, Standpoint};

/// The three answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub enum Verdict {
    /// Every gate lets it through.
    Accepted,
    /// A gate refuses.
    Refused,
    /// The input lacks what decides.
    Depends,
}

/// The answer to a question.
#[derive(Clone, Debug)]
pub struct Prediction {
    /// The question that was answered.
    pub question: Question,
    /// `scope` of the cluster.
    pub scope: String,
    /// How a command reaches it.
    pub target: Arc<CommandTarget>,
    /// The present leader.
    pub leader: Option<String>,
    /// The dynamic configuration, as the leader reads it.
    pub config: Arc<GlobalConfig>,
    /// The nodes whose version is assumed.
    pub with_assumed_version: Vec<String>,
    /// Whether the input shows WAL positions, and not just lags.
    pub has_positions: bool,
    /// The replicas that lag too much at the recorded moment, and could be promoted once they have caught up.
    pub catching_up: Vec<String>,
    /// The answer.
    pub verdict: Verdict,
    /// What happens in the most likely world: the input as it is, with the assumptions.
    pub evaluation: Evaluation,
    /// What decides, when the answer is `Depends`.
    pub depends_on: Vec<Dependency>,
    /// What was assumed for want of evidence, and what happens otherwise.
    pub assumptions: Vec<Assumption>,
    /// Ways out of a refusal, or of writes that stop, each predicted.
    pub ways: Vec<Way>,
    /// What is lost; `None` if the answer is open, if a request is refused, or if there are too many members to judge.
    pub losses: Option<Losses>,
    /// The bug of Patroni that makes it refuse, if one does.
    pub known_bug: Option<KnownBug>,
    /// What the answer does not show by itself.
    pub remarks: Vec<Remark>,
    /// What was looked at.
    pub seen: Seen,
    /// The findings that bear on this answer, the gravest first.
    pub voided: Vec<VoidedGuarantee>,
}

impl Prediction {
    /// The winners that need not catch up or start first; all of them if there is no such member.
    pub fn eligible_winners(&self) -> Vec<String> {
        let is_starting =
            |name: &String| self.remarks.iter().any(|it| matches!(it, Remark::Starting(names) if names.contains(name)));
        let winners = &self.evaluation.winners;
        let eligible = winners.iter().filter(|name| !self.catching_up.contains(name) && !is_starting(name));
        Some(eligible.cloned().collect::<Vec<_>>()).filter(|names| !names.is_empty()).unwrap_or_else(|| winners.clone())
    }

    /// Whether there is a leader afterwards, but too few standbys to acknowledge its commits.
    pub fn blocks_commits(&self) -> bool {
        self.losses.as_ref().is_some_and(|losses| losses.writes == Gap::Stop)
    }

    /// Whether Patroni would go ahead, but the cluster would not work afterwards.
    ///
    /// A manual failover is the first step of a recovery, so blocked commits do not count against it.
    pub fn is_unsafe(&self) -> bool {
        let is_rescue = matches!(self.question, Question::Change { kind: Kind::Failover, .. });
        self.objection().is_some() || self.verdict == Verdict::Accepted && self.blocks_commits() && !is_rescue
    }

    /// Whether the present leader still leads afterwards.
    pub fn keeps_leader(&self) -> bool {
        matches!(self.evaluation.outcome(), Outcome::LeaderStays(_))
    }

    /// The finding by which the cluster does not work afterwards, although Patroni accepts the request or fails over.
    pub fn objection(&self) -> Option<&VoidedGuarantee> {
        // A manual failover is how a broken cluster is rescued, with whichever member is left.
        let is_rescue = matches!(self.question, Question::Change { kind: Kind::Failover, .. }) && self.leader.is_none();
        if self.verdict != Verdict::Accepted || is_rescue {
            return None;
        }
        self.voided.iter().find(|voided| match voided.guarantee {
            Guarantee::Writes | Guarantee::AutomaticFailover | Guarantee::Candidate => true,
            Guarantee::Absence | Guarantee::Failsafe | Guarantee::Shutdown => true,
            Guarantee::Restart => voided.is_error,
            Guarantee::NoDataLoss | Guarantee::Copy | Guarantee::Health => false,
            Guarantee::PatroniStart | Guarantee::Boot | Guarantee::DcsRestart => false,
        })
    }
}

/// The voided guarantees that this outcome relies on.
fn relied_on(world: &World, question: &Question, evaluation: &Evaluation) -> Vec<VoidedGuarantee> {
    let stays = matches!(evaluation.outcome(), Outcome::LeaderStays(_));
    let winners = if stays { &[] } else { evaluation.winners.as_slice() };
    let stopped: Vec<&str> = match question.nodes() {
        nodes @ [_, ..] if !question.is_request() => nodes.iter().map(String::as_str).collect(),
        _ => world.leader().into_iter().collect(),
    };
    let is_restart = match question {
        Question::Change { .. } => true,
        Question::Event { event, .. } => matches!(event, event::Event::Restart | event::Event::PostgresCrash),
        Question::Crash { .. } => false,
    };
    let shuts_down = question.is_request()
        || matches!(question, Question::Event { event: event::Event::Restart | event::Event::Shutdown, .. });
    let retry_seconds = world.read_by_leader().config().retry_timeout_seconds;
    let needs_failsafe = matches!(
        question,
        Question::Event { event: event::Event::DcsOutage { seconds }, .. } if seconds.is_none_or(|seconds| retry_seconds <= seconds)
    );
    let replaces_dead_leader = world.dead_leader().is_some() && question.is_sudden() && !winners.is_empty();
    let bears = |voided: &&VoidedGuarantee| match voided.guarantee {
        // The failover is what ends the outage of a dead leader.
        Guarantee::Writes if replaces_dead_leader && voided.denies == Some(HealthQuestion::Primary) => false,
        Guarantee::Writes | Guarantee::Health => true,
        Guarantee::NoDataLoss => !winners.is_empty(),
        Guarantee::AutomaticFailover => !question.is_request() && !winners.is_empty(),
        Guarantee::Candidate => voided.denies_failover_to(winners),
        Guarantee::Absence => stopped.iter().any(|name| voided.denies(Guarantee::Absence, name)),
        Guarantee::Failsafe => stays && needs_failsafe,
        Guarantee::Copy | Guarantee::PatroniStart | Guarantee::Boot | Guarantee::DcsRestart => false,
        Guarantee::Shutdown => shuts_down && stopped.iter().any(|name| voided.denies(Guarantee::Shutdown, name)),
        Guarantee::Restart => is_restart && stopped.iter().any(|name| voided.denies(Guarantee::Restart, name)),
    };
    world.voided.iter().filter(bears).cloned().collect()
}

/// A member whose watchdog has failed can get the leader key after a request, but it releases the key instead of promoting.
///
/// Source: patroni/ha.py, `Ha.is_healthiest_node` and `Ha.enforce_primary_role`, 4.1.5.
fn drop_winners_without_watchdog(world: &World, evaluation: &mut Evaluation) {
    let can_promote = |name: &String| {
        !world
            .nodes
            .get(name)
            .is_some_and(|node| matches!(node.status(), MemberStatus::Reachable { watchdog_failed: true, .. }))
    };
    if !evaluation.winners.iter().any(can_promote) {
        return;
    }
    evaluation.winners.retain(can_promote);
}

/// Answers `question` about a cluster.
pub fn predict(snapshot: &ClusterSnapshot, question: &Question, given: Given) -> Prediction {
    let (mut prediction, world) = predict_without_ways(snapshot, World::collect(snapshot, given), question);
    prediction.ways = ways::find(&world, question, &prediction.evaluation, prediction.losses.as_ref());
    prediction
}

/// The prediction and the world that it is about. The search for ways out is left out, because it takes most of the time.
pub(crate) fn predict_without_ways(
    snapshot: &ClusterSnapshot,
    world: World,
    question: &Question,
) -> (Prediction, World) {
    let evaluation = evaluate(&world, question);
    let (mut depends_on, mut assumptions) = open::examine(snapshot, &world, question, &evaluation);
    let other_winners = open::settle_winners(&mut depends_on, &evaluation);
    let verdict = match (depends_on.is_empty(), evaluation.accepted) {
        (false, _) => Verdict::Depends,
        (true, true) => Verdict::Accepted,
        (true, false) => Verdict::Refused,
    };
    let (mut world, mut evaluation) = most_likely(snapshot, question, world, evaluation, verdict);
    let starting =
        if question.is_sudden() { let_start(&mut world, &mut evaluation, question, &mut assumptions) } else { None };
    if !other_winners.is_empty() {
        evaluation.winners.extend(other_winners);
        evaluation.winners.sort_unstable();
        evaluation.winners.dedup();
    }
    if question.is_request() {
        drop_winners_without_watchdog(&world, &mut evaluation);
    }
    let is_known = verdict == Verdict::Accepted || verdict == Verdict::Refused && !question.is_request();
    let losses = if is_known { cost(&world, question, &evaluation) } else { None };
    let mut prediction = Prediction {
        question: question.clone(),
        scope: world.scope.clone(),
        target: Arc::clone(&world.target),
        leader: world.leader().map(str::to_owned),
        config: world.read_by_leader().shared_config(),
        with_assumed_version: world.with_assumed_version().map(str::to_owned).collect(),
        has_positions: snapshot.dcs.as_ref().is_none_or(|dcs| !dcs.positions_are_relative),
        catching_up: catching_up(&world, question, &evaluation),
        verdict,
        depends_on,
        assumptions,
        ways: Vec::new(),
        losses,
        known_bug: KnownBug::find(&world, question, &evaluation),
        remarks: remarks::remarks(&world, question, &evaluation).into_iter().chain(starting).collect(),
        seen: Seen::of(snapshot),
        voided: relied_on(&world, question, &evaluation),
        evaluation,
    };
    // A member that can win only once it has started is no longer stopped then.
    if let Some(Remark::Starting(names)) = prediction.remarks.last() {
        prediction
            .voided
            .retain(|it| !(it.is_transient && names.iter().any(|name| it.denies(Guarantee::Candidate, name))));
    }
    if prediction.known_bug.is_none() {
        prediction.known_bug = KnownBug::in_possible_release(&prediction);
    }
    (prediction, world)
}

/// The replicas that only their present lag keeps from winning the leader race.
pub fn catching_up(world: &World, question: &Question, evaluation: &Evaluation) -> Vec<String> {
    let lagging: Vec<&str> = motion::advancing(world).map(|(name, _)| name).filter(|it| world.is_lagging(it)).collect();
    let leaves_choice = matches!(question, Question::Change { .. }) && evaluation.winners.len() > 1;
    if !(question.is_sudden() || leaves_choice) || lagging.is_empty() {
        return Vec::new();
    }
    let mut winners = evaluation.winners.clone();
    if !evaluation.accepted {
        let mut later = world.clone();
        Value::Received(lagging.iter().map(|name| (*name).to_owned()).collect(), Some(motion::written(world)))
            .apply(&mut later);
        winners = evaluate(&later, question).winners;
    }
    winners.retain(|name| lagging.contains(&name.as_str()));
    winners
}

/// The same with every standby whose position no input shows where the leader is. What is known to be refused or accepted stays so.
fn most_likely(
    snapshot: &ClusterSnapshot,
    question: &Question,
    world: World,
    evaluation: Evaluation,
    verdict: Verdict,
) -> (World, Evaluation) {
    let mut likely = world.clone();
    for name in open::unlocated(snapshot, &world) {
        likely.suppose_received(name, motion::written(&world));
    }
    let found = evaluate(&likely, question);
    match verdict == Verdict::Depends || found.accepted == evaluation.accepted {
        true => (likely, found),
        false => (world, evaluation),
    }
}

/// Members that start have until the leader key expires to do so: they are among the possible winners, and nothing is assumed of them.
fn let_start(
    world: &mut World,
    evaluation: &mut Evaluation,
    question: &Question,
    assumptions: &mut Vec<Assumption>,
) -> Option<Remark> {
    let index = assumptions
        .iter()
        .position(|it| matches!(it, Assumption::StillStart(..)))
        .filter(|_| world.leader().is_some())?;
    let Assumption::StillStart(names, _) = assumptions.remove(index) else { return None };
    Value::Started(names.clone()).apply(world);
    let sooner = std::mem::replace(evaluation, evaluate(world, question));
    evaluation.winners.extend(sooner.winners);
    evaluation.winners.sort_unstable();
    evaluation.winners.dedup();
    Some(Remark::Starting(names))
}

/// What it costs.
fn cost(world: &World, question: &Question, evaluation: &Evaluation) -> Option<Losses> {
    match question {
        Question::Change { request, .. } => losses::of_change(world, request.candidate(), &evaluation.winners),
        Question::Event { event, nodes } => incident::cost(world, *event, nodes, evaluation),
        Question::Crash { .. } if Failsafe::of(world).is_some() => None,
        Question::Crash { nodes } if nodes.is_empty() => losses::of_crash(world, world.leader().into_iter()),
        Question::Crash { nodes } => losses::of_crash(world, nodes.iter().map(String::as_str)),
    }
}
