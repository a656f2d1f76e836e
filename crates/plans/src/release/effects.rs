//! Puts the same questions to a cluster before and after it gets another release of Patroni, and keeps the answers that differ.

use std::collections::BTreeMap;

use patrolint_decision::prediction::Question;
use patrolint_decision::prediction::evaluation::evaluate;
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::stimulus::{Stimulus, Touch};
use patrolint_evidence::upkeep::Upkeep;
use patrolint_evidence::world::World;
use patrolint_model::cluster::SyncKey;

/// What is asked of both releases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum UpgradeQuestion {
    LeaderCrash,
    Switchover,
    SwitchoverToCandidate,
    FailoverToCandidate,
    SynchronousStandbys,
    StandbyLoss,
    Timing,
}

/// What one release answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ReleaseAnswer {
    Leadership(Outcome),
    /// The member that the request names becomes the leader.
    CandidateLeads,
    /// Commits wait for all of these standbys.
    WaitsForAll(Vec<String>),
    /// Commits wait for a quorum of these standbys.
    WaitsForQuorum(Vec<String>),
    /// Commits wait for the standbys that are left.
    WaitsForOthers,
    /// Commits wait for any standby that streams, whatever its tags.
    WaitsForAny,
    WaitsForNobody,
    CommitsHang,
    /// `ttl`, `loop_wait` and `retry_timeout` in effect, in seconds.
    Timing([i128; 3]),
}

/// A question that the two releases answer differently.
#[derive(Clone, Debug)]
pub(crate) struct ChangedAnswer {
    pub question: UpgradeQuestion,
    /// The candidates or the lost standbys for which this holds. Empty if the question is about no member.
    pub members: Vec<String>,
    pub before: ReleaseAnswer,
    pub after: ReleaseAnswer,
}

/// By the question and its member.
type Answers = BTreeMap<(UpgradeQuestion, Option<String>), ReleaseAnswer>;

/// Compares two worlds that differ in the releases of their nodes.
pub(crate) fn changed_answers(
    before: &World,
    mut after: World,
    upkeep: &BTreeMap<String, Upkeep>,
) -> Vec<ChangedAnswer> {
    let (old_run, new_run) = (at_rest(before, upkeep), at_rest(&after, upkeep));
    // The new release may choose other standbys, and `/sync` decides who can be promoted.
    if let (Some(old_run), Some(new_run)) = (&old_run, &new_run)
        && sync_key(old_run) != sync_key(new_run)
    {
        after.suppose_sync(sync_key(new_run));
    }
    let mut new_answers = answers(&after, new_run.as_ref());
    let mut changes: Vec<ChangedAnswer> = Vec::new();
    for (asked, before) in answers(before, old_run.as_ref()) {
        let Some(after) = new_answers.remove(&asked).filter(|after| *after != before) else { continue };
        let (question, member) = asked;
        match changes.iter_mut().find(|it| it.question == question && it.before == before && it.after == after) {
            Some(alike) => alike.members.extend(member),
            None => changes.push(ChangedAnswer { question, members: Vec::from_iter(member), before, after }),
        }
    }
    changes
}

/// The cluster once Patroni has nothing left to do. `None` if it then has no primary, so that there are no commits to ask about.
fn at_rest(world: &World, upkeep: &BTreeMap<String, Upkeep>) -> Option<Simulation> {
    let mut simulation = Simulation::of(world, upkeep, 0).ok()?;
    simulation.settle();
    let has_primary = simulation.leader().is_some() && !simulation.config().standby_cluster;
    has_primary.then_some(simulation)
}

fn sync_key(simulation: &Simulation) -> Option<SyncKey> {
    let sync = &simulation.cluster().sync;
    let (leader, sync_standby) = (sync.leader()?.to_owned(), sync.sync_standby().map(str::to_owned));
    Some(SyncKey { leader, sync_standby, quorum: Some(sync.quorum) })
}

fn answers(world: &World, simulation: Option<&Simulation>) -> Answers {
    let mut answers = changes_of_leader(world);
    let config = world.read_by_leader().config();
    let timing = [config.ttl_seconds, config.loop_wait_seconds, config.retry_timeout_seconds];
    answers.insert((UpgradeQuestion::Timing, None), ReleaseAnswer::Timing(timing));
    if let Some(simulation) = simulation {
        answers.insert((UpgradeQuestion::SynchronousStandbys, None), commits(simulation));
        for (index, node) in simulation.nodes().iter().enumerate() {
            if node.runs() && simulation.leader() != Some(index) {
                let asked = (UpgradeQuestion::StandbyLoss, Some(node.name.clone()));
                answers.insert(asked, commits_without(simulation.clone(), index));
            }
        }
    }
    answers
}

fn changes_of_leader(world: &World) -> Answers {
    let outcome = |question: Question| evaluate(world, &question).outcome();
    let mut answers = Answers::from([
        ((UpgradeQuestion::LeaderCrash, None), ReleaseAnswer::Leadership(outcome(Question::crash()))),
        ((UpgradeQuestion::Switchover, None), ReleaseAnswer::Leadership(outcome(Question::switchover(None)))),
    ]);
    for name in world.nodes.keys().filter(|name| world.leader() != Some(name.as_str())) {
        for (question, request) in [
            (UpgradeQuestion::SwitchoverToCandidate, Question::switchover_to(name)),
            (UpgradeQuestion::FailoverToCandidate, Question::failover_to(name)),
        ] {
            let answer = match outcome(request) {
                Outcome::Accepted(winners) if winners == [name.as_str()] => ReleaseAnswer::CandidateLeads,
                other => ReleaseAnswer::Leadership(other),
            };
            answers.insert((question, Some(name.clone())), answer);
        }
    }
    answers
}

fn commits(simulation: &Simulation) -> ReleaseAnswer {
    let mut standbys: Vec<String> = simulation.cluster().sync.voters().map(str::to_owned).collect();
    standbys.sort_unstable();
    let config = simulation.config();
    if !simulation.serves() {
        ReleaseAnswer::CommitsHang
    } else if simulation.accepts_any_standby() {
        ReleaseAnswer::WaitsForAny
    } else if !config.synchronous_mode || standbys.is_empty() {
        ReleaseAnswer::WaitsForNobody
    } else if config.quorum_commit_mode {
        ReleaseAnswer::WaitsForQuorum(standbys)
    } else {
        ReleaseAnswer::WaitsForAll(standbys)
    }
}

/// What commits do once Patroni has dealt with the crash of a standby. Which standby takes its place does not matter.
fn commits_without(mut simulation: Simulation, standby: usize) -> ReleaseAnswer {
    simulation.apply(&Stimulus::On(standby, Touch::Crash));
    simulation.settle();
    match commits(&simulation) {
        ReleaseAnswer::WaitsForAll(_) | ReleaseAnswer::WaitsForQuorum(_) => ReleaseAnswer::WaitsForOthers,
        other => other,
    }
}
