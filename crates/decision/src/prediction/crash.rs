//! The race once nodes are lost.

use std::collections::HashMap;

use patrolint_evidence::world::{Reading, World};
use patrolint_model::version::PatroniVersion;

use crate::ha_loop::process_unhealthy_cluster_in;
use crate::prediction::gate::{Gate, GateReport, GateVerdict, Racer, Why};
use crate::prediction::outcome::Evaluation;
use crate::prediction::question::MAXIMUM_TRIED;
use crate::prediction::standpoint::Standpoint;
use crate::race::Field;
use crate::view::View;
use crate::{dcs_loss, motion};

/// Judges the race after these nodes died at once; none: the leader.
pub(super) fn evaluate_crash(world: &World, nodes: &[String]) -> Evaluation {
    let leader = world.leader().map(str::to_owned);
    let mut down: Vec<String> =
        if nodes.is_empty() { motion::primary(world).into_iter().collect() } else { nodes.to_vec() };
    down.extend(world.dead_leader().map(str::to_owned).filter(|dead| !down.contains(dead)));
    let leader = leader.filter(|leader| !down.contains(leader));
    let newest = PatroniVersion::newest();
    if world.loses_hosts && stops_all(world, leader.as_deref(), &down) {
        let why = Why::NoMajority(down);
        return Evaluation::alone(GateReport::new(Gate::Race, None, newest, GateVerdict::Refuses, why), Vec::new());
    }
    if let Some(leader) = leader {
        let stays = Why::LeaderStays(leader.clone());
        let report = GateReport::new(Gate::Race, None, newest, GateVerdict::NotApplicable, stays);
        return Evaluation::alone(report, vec![leader]);
    }
    let report = race_after_crash(world, after_loss(world, &down), &down);
    let winners = report.winners();
    let verdict = if winners.is_empty() { GateVerdict::Refuses } else { report.verdict };
    let report = GateReport { verdict, ..report };
    let gate = winners.is_empty().then_some(Gate::Race);
    Evaluation { accepted: gate.is_none(), gate, ..Evaluation::alone(report, winners) }
}

/// The world once these nodes are lost and the leader key is free.
pub(super) fn after_loss(world: &World, lost: &[String]) -> World {
    let mut after = world.clone();
    lost.iter().for_each(|name| after.suppose_lost(name));
    if !lost.is_empty() {
        // A primary in failsafe mode steps down as soon as one member does not agree.
        after.nodes.values_mut().for_each(|node| node.local.in_failsafe = false);
    }
    if world.leader().is_some_and(|leader| lost.iter().any(|name| name == leader)) {
        after.suppose_leader_expired();
    }
    after.suppose_lock_is_free();
    after
}

/// Judges the race with every node as far ahead as it may get, and whether somebody wins it in any case.
fn race_after_crash(world: &World, after: World, down: &[String]) -> GateReport {
    let favoured = motion::Favoured::of(after.clone(), world);
    let report = race_of_nodes(|name| favoured.seen_by(name), world, down, world.now, None);
    let winners = report.winners();
    let mut sampled = after;
    motion::lag_most(&mut sampled, world);
    if !winners.is_empty() {
        motion::favour_others(&mut sampled, world, &winners);
        let mut race = Race::new(world, world.now);
        let wins_anyway = |name: &String| race.takes_lock(name, &sampled);
        if world.receives_enough || winners.iter().any(wins_anyway) {
            return report;
        }
    }
    GateReport { verdict: GateVerdict::Refuses, ..race_of_nodes(|_| &sampled, world, down, world.now, None) }
}

/// A race of many nodes, which share what they have read alike.
struct Race<'a> {
    /// The facts while the lock was held.
    before: &'a World,
    now: f64,
    fields: HashMap<*const Reading, Field<'a>>,
}

impl<'a> Race<'a> {
    fn new(before: &'a World, now: f64) -> Self {
        Self { before, now, fields: HashMap::new() }
    }

    /// Whether the node `name` tries to take the lock when it sees the facts `after`.
    fn takes_lock(&mut self, name: &str, after: &'a World) -> bool {
        let Some((name, node)) = after.nodes.get_key_value(name) else { return false };
        let reading = after.read_by(node);
        let (Ok(cluster), Ok(old_cluster)) = (reading.cluster(), self.before.read_by(node).cluster()) else {
            return false;
        };
        let view = View { old_cluster, ..View::of(reading, cluster, name, &node.local, self.now) };
        let field = self.fields.entry(reading).or_insert_with(Field::condensed);
        let takes_lock = |field: &Field<'a>| process_unhealthy_cluster_in(&view, field).takes_lock == Ok(true);
        debug_assert!(
            MAXIMUM_TRIED < cluster.members.len() || takes_lock(field) == takes_lock(&Field::default()),
            "{name}"
        );
        takes_lock(field)
    }
}

/// Whether nobody leads once these nodes are lost with their hosts, because the DCS has no majority left.
fn stops_all(world: &World, leader: Option<&str>, down: &[String]) -> bool {
    let is_down = |name: &str| down.iter().any(|known| known == name);
    let reading = world.read_by_leader();
    let runs_on = |leader| {
        let cluster = reading.cluster().ok();
        cluster.is_some_and(|cluster| dcs_loss::leader_runs_on(leader, cluster, reading.config(), is_down))
    };
    !dcs_loss::has_majority(&world.dcs_servers, is_down) && !leader.is_some_and(runs_on)
}

/// Runs the race on every node once the lock is free, with the facts `after` that as it sees them; `before`: while it was held.
pub(super) fn race_of_nodes<'w>(
    after: impl Fn(&str) -> &'w World,
    before: &World,
    down: &[String],
    now: f64,
    excluded: Option<&str>,
) -> GateReport {
    let takes_part = |name: &&String| excluded != Some(name.as_str()) && !down.contains(name);
    let written = motion::written(before);
    let mut race = Race::new(before, now);
    let racer = |name: &String| {
        let after = after(name);
        let standpoint = Standpoint::of(after, before, name, now);
        let takes_lock = race.takes_lock(name, after);
        let node = &after.nodes[name];
        let reported_lsn = before.nodes[name].local.lsn;
        let reported_lsn = (written < node.local.lsn && reported_lsn < node.local.lsn).then_some(reported_lsn);
        Racer { node: name.clone(), version: node.version(), takes_lock, reported_lsn, standpoint }
    };
    let racers = before.nodes.keys().filter(takes_part).map(racer).collect();
    let why = Why::Race { racers, taken_back_by: None };
    GateReport::new(Gate::Race, None, PatroniVersion::newest(), GateVerdict::Passes, why)
}
