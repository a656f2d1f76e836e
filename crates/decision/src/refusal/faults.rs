//! The faults that a list of members or a dump does not show. They are tried where the known facts do not give the observed answer.

use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::world::World;
use patrolint_model::cluster::{MemberStatus, ReportedTimeline, Restriction, Silence};
use patrolint_model::config::global::SupposedSetting;

use crate::prediction::Question;
use crate::prediction::evaluation::{evaluate, first_refusal};
use crate::prediction::outcome::Evaluation;
use crate::refusal::blocker::{Blocker, BlockerKind};
use crate::refusal::scenarios::changed;
use crate::refusal::{MemberEvidence, Response, blocker};

/// Something that was wrong with a member when Patroni queried it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MemberFault {
    /// Its REST address led to the leader. A list shows only the address of PostgreSQL.
    Address,
    /// It had more lag than its key shows, which can be one `loop_wait` old.
    Lag,
    /// It responded to the REST API's check, but not to the leader's a moment later.
    BrieflyUnreachable,
    Unreachable,
    Watchdog,
    /// A list would show this fault and the next, so they are tried only without one.
    Timeline,
    NoFailover,
}

/// The facts when the REST API checks a request, and when the leader does in its next HA loop.
#[derive(Clone)]
struct Moments {
    at_api: World,
    at_leader: World,
}

/// The sets of blockers with which a request gets the observed response. `blockers_if` judges the two moments of one attempt.
pub(super) fn of_request(
    world: &World,
    question: &Question,
    members: MemberEvidence,
    response: &Response,
    blockers_if: &mut dyn FnMut(&World, &World) -> Option<Vec<Blocker>>,
) -> Vec<Vec<Blocker>> {
    use MemberFault::*;
    let (Question::Change { request, .. }, Ok(cluster)) = (question, world.read_by_leader().cluster()) else {
        return Vec::new();
    };
    let (mut faults, silence) = match response {
        _ if response.can_be_failure() => (vec![Address, Lag, BrieflyUnreachable, Watchdog], BrieflyUnreachable),
        Response::Http(..) | Response::Status(_) => (vec![Unreachable, Watchdog], Unreachable),
        _ => return Vec::new(),
    };
    if members == MemberEvidence::Sketched {
        faults.extend([Timeline, NoFailover]);
    }
    let mut found = Vec::new();
    let replicas: Vec<&str> = blocker::considered(cluster, request).collect();
    for member in &replicas {
        // Without a candidate, one fault can need others beside it. Those are added one by one, as long as they alone do not suffice.
        let mut others = replicas.iter().filter(|other| *other != member);
        let (mut moments, mut untried) = (Moments { at_api: world.clone(), at_leader: world.clone() }, faults.clone());
        loop {
            untried.retain(|fault| {
                let Moments { at_api, at_leader } = moments.with(member, *fault);
                let blockers = blockers_if(&at_api, &at_leader);
                let is_untried = blockers.is_none();
                found.extend(blockers);
                is_untried
            });
            let Some(other) = others.next().filter(|_| !untried.is_empty()) else { break };
            moments = moments.with(other, silence);
            if blockers_if(&moments.at_api, &moments.at_leader).is_some() {
                break;
            }
        }
    }
    // The leader lowers the quorum only some HA loops after a change of synchronous_node_count.
    let highest = cluster.sync.voters().count() as i128 - 1;
    if world.has_derived_quorum && cluster.sync.quorum < highest {
        let earlier = changed(world, |world| world.suppose_quorum(highest));
        found.extend(blockers_if(&earlier, &earlier));
    }
    found
}

/// What gives a 503 for a request that no gate refuses, each as a set of its own.
///
/// Source: patroni/api.py, `RestApiHandler.poll_failover_result`, and patroni/ha.py, `Ha.process_unhealthy_cluster`, 4.1.5.
pub(super) fn after_acceptance(world: &World, question: &Question, response: &Response) -> Vec<Vec<Blocker>> {
    let Question::Change { request, .. } = question else { return Vec::new() };
    if response.status() != Some(503) || first_refusal(world, world, question).is_some() {
        return Vec::new();
    }
    let of_candidate = |kind| vec![Blocker { kind, member: request.candidate.clone() }];
    let mut found = Vec::new();
    if response.can_be_failure() {
        found.push(of_candidate(BlockerKind::Promotion));
    }
    if response.can_be_timeout() {
        if world.leader().is_some() {
            found.extend([BlockerKind::SlowShutdown, BlockerKind::LeaderBusy].map(|kind| vec![kind.of_cluster()]));
        }
        found.push(of_candidate(BlockerKind::LeaderKey));
    }
    found
}

impl Moments {
    fn with(&self, member: &str, fault: MemberFault) -> Self {
        let mut moments = self.clone();
        suppose(&mut moments.at_leader, member, fault);
        if fault != MemberFault::BrieflyUnreachable {
            suppose(&mut moments.at_api, member, fault);
        }
        moments
    }
}

fn suppose(world: &mut World, member: &str, fault: MemberFault) {
    let Some(node) = world.nodes.get(member) else { return };
    let mut status = node.status().clone();
    let MemberStatus::Reachable { wal_position, timeline, tags, watchdog_failed, .. } = &mut status else { return };
    match fault {
        MemberFault::Address => match world.leader().and_then(|leader| world.nodes.get(leader)) {
            Some(leader) if node.status_origin != Origin::Rest => status = leader.status().clone(),
            _ => return,
        },
        MemberFault::Lag => *wal_position = 1,
        MemberFault::Watchdog => *watchdog_failed = true,
        MemberFault::Timeline => *timeline = ReportedTimeline::Known(1),
        MemberFault::NoFailover => *tags = tags.clone().map(|tags| tags.with(Restriction::NoFailover, true)),
        MemberFault::Unreachable | MemberFault::BrieflyUnreachable => {
            status = MemberStatus::Unreachable(Silence::NoAnswer)
        }
    }
    world.suppose_answer(member, status);
}

/// The sets of blockers with which nobody is promoted, although somebody would be by the known facts.
pub(super) fn of_leader_race(world: &World, evaluation: &Evaluation, has_config: bool) -> Vec<Vec<Blocker>> {
    let (reading, winners) = (world.read_by_leader(), &evaluation.winners);
    // Whoever only gives way to a winner is no obstacle.
    let mut of_losers = blocker::of_leader_race(world, evaluation);
    of_losers.retain(|it| !matches!(it.kind, BlockerKind::Outranked | BlockerKind::Quorum));
    let with = |added: Vec<Blocker>| [of_losers.clone(), added].concat();
    let blockers_if = |change: &dyn Fn(&mut World)| {
        let world = changed(world, change);
        let evaluation = evaluate(&world, &Question::crash());
        (!evaluation.accepted).then(|| blocker::of_leader_race(&world, &evaluation))
    };

    let mut found = vec![with(winners.iter().map(|name| BlockerKind::LeaderKey.of(name)).collect())];
    // A member's own REST response would show a failed watchdog, and a primary in failsafe mode.
    if winners.iter().all(|name| world.nodes[name].status_origin != Origin::Rest) {
        found.extend(winners.iter().filter_map(|first| blockers_if(&|world| fail_watchdogs(world, first))));
        if reading.config().failsafe_mode || !has_config {
            found.push(with(vec![BlockerKind::PrimaryAlive.of_cluster()]));
        }
    }
    if blockers_if(&cut_off_all).is_some() {
        found.push(with(vec![BlockerKind::Unreachable.of_cluster()]));
    }
    if !world.has_history() && (reading.config().check_timeline || !has_config) {
        found.extend(blockers_if(&suppose_newer_timeline));
    }
    if 0 < world.lag_rounding_bytes {
        // Of two members with the same rounded lag, either can be ahead.
        let best = winners.iter().map(|name| world.nodes[name].local.lsn).max().unwrap_or(0);
        let level = world.nodes.iter().filter(|(name, node)| node.local.lsn == best && !winners.contains(name));
        found.extend(level.filter_map(|(name, _)| blockers_if(&|world| world.suppose_received(name, best + 1))));
    }
    if !has_config {
        for setting in [SupposedSetting::MaximumLag(0), SupposedSetting::Pause(true)] {
            found.extend(blockers_if(&|world| world.suppose_settings(&[setting])));
        }
    }
    found
}

/// Lets the watchdog fail on one member, and then on each that would win in its place.
fn fail_watchdogs(world: &mut World, first: &str) {
    let mut failing = vec![first.to_owned()];
    while !failing.is_empty() {
        for name in &failing {
            suppose(world, name, MemberFault::Watchdog);
            world.nodes.entry(name.clone()).and_modify(|node| node.local.watchdog_healthy = false);
        }
        failing = evaluate(world, &Question::crash()).winners;
        failing.retain(|name| world.nodes[name].local.watchdog_healthy);
    }
}

fn cut_off_all(world: &mut World) {
    let names: Vec<String> = world.nodes.keys().cloned().collect();
    names.iter().for_each(|name| world.suppose_silent(name, Silence::NoAnswer));
}

/// The last leader was on a timeline that no listed member has reached.
fn suppose_newer_timeline(world: &mut World) {
    let newest = world.nodes.values().filter_map(|node| node.local.timeline).max().unwrap_or(0);
    world.suppose_check_timeline();
    world.suppose_timeline(newest.saturating_add(1));
}
