//! Positions while the leader lives: what a standby has reported is the least that it has when the leader dies, and the leader's own
//! position the most.
//!
//! A race is judged twice. With every racing node as far ahead as it can get, while it finds the others where they were: whoever does
//! not win then never does. And with these possible winners as far behind as they can be: if one of them wins even so, somebody always
//! does.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_evidence::world::{World, WorldNode};

use crate::failsafe::Failsafe;

/// Whose WAL the standbys receive: that of the leader, or of a primary that runs without the leader key.
pub(crate) fn primary(world: &World) -> Option<String> {
    world.leader().map(str::to_owned).or_else(|| Failsafe::of(world)?.primary)
}

/// The standbys whose positions still grow; none without a primary that runs, for then all positions are final.
pub fn advancing(world: &World) -> impl Iterator<Item = (&str, &WorldNode)> {
    let leader = world.leader();
    let is_written = match leader {
        Some(leader) => world.nodes.get(leader).is_some_and(|leader| leader.local.running || leader.is_stopping),
        None => Failsafe::of(world).is_some(),
    };
    let standbys = world.nodes.iter().map(|(name, node)| (name.as_str(), node));
    standbys.filter(move |(name, node)| is_written && leader != Some(*name) && node.advances())
}

/// The farthest position that the leader is known to have written, bytes.
pub fn written(world: &World) -> i128 {
    let leader = world.leader().and_then(|leader| world.nodes.get(leader));
    let standbys = advancing(world).map(|(_, node)| node);
    let in_status = world.read_by_leader().cluster().map_or(0, |cluster| cluster.last_lsn);
    standbys.chain(leader).map(|node| node.local.lsn).max().unwrap_or(0).max(in_status)
}

/// The facts once the leader is dead, with every racing node as far ahead as it may be then.
#[derive(Clone, Debug)]
pub(crate) struct Favoured {
    /// What others see of each node is what it had reported.
    world: World,
    /// What the nodes see that receive WAL through this member: it has as much as they.
    through: BTreeMap<String, World>,
}

impl Favoured {
    /// `after` is the world without the leader, `before` the one with it.
    pub fn of(mut after: World, before: &World) -> Self {
        let written = written(before);
        for (name, node) in advancing(before) {
            let lsn = node.local.lsn.max(farthest(before, name, written));
            if let Some(node) = after.nodes.get_mut(name) {
                node.local.lsn = lsn;
            }
        }
        let mut through = BTreeMap::new();
        for upstream in advancing(before).filter_map(|(name, _)| Some(upstreams(before, name).next()?.0)) {
            through.entry(upstream.to_owned()).or_insert_with(|| {
                let mut seen = after.clone();
                let farther = upstreams(before, upstream).map(|(name, _)| name);
                std::iter::once(upstream)
                    .chain(farther)
                    .for_each(|name| seen.suppose_received(name, after.nodes[name].local.lsn));
                seen
            });
        }
        Self { world: after, through }
    }

    /// The facts as this node sees them when it races.
    pub fn seen_by(&self, name: &str) -> &World {
        let upstream = self.world.nodes.get(name).and_then(|node| node.local.tags.replicatefrom.as_deref());
        upstream.and_then(|upstream| self.through.get(upstream)).unwrap_or(&self.world)
    }
}

/// Lets `/status` hold the farthest position, so that the reported ones lag as much as they may.
pub(crate) fn lag_most(after: &mut World, before: &World) {
    let has_position = before.read_by_leader().cluster().is_ok_and(|cluster| 0 < cluster.last_lsn);
    if has_position && advancing(before).next().is_some() {
        after.suppose_position(written(before));
    }
}

/// Puts the standbys that cannot win ahead of the possible winners, which stay where they have reported to be. A standby that
/// receives WAL through one of these is never ahead of it.
pub(crate) fn favour_others(after: &mut World, before: &World, winners: &[String]) {
    let farthest = written(before) + 1;
    let winners: BTreeSet<&str> = winners.iter().map(String::as_str).collect();
    let wins = |name: &str| winners.contains(name);
    let is_free = |name: &str| !wins(name) && !upstreams(before, name).any(|(upstream, _)| wins(upstream));
    let others = advancing(before).map(|(name, _)| name).filter(|name| is_free(name));
    others.for_each(|name| after.suppose_received(name, farthest));
}

/// The members through which a cascading standby receives WAL, its own upstream first; none if it replicates from the leader.
pub(crate) fn upstreams<'w>(world: &'w World, name: &str) -> impl Iterator<Item = (&'w str, &'w WorldNode)> {
    let upstream = move |node: &WorldNode| {
        let (name, node) = world.nodes.get_key_value(node.local.tags.replicatefrom.as_deref()?)?;
        (node.local.running && world.leader() != Some(name)).then_some((name.as_str(), node))
    };
    let first = world.nodes.get(name).and_then(upstream);
    // Tags can lead round in a circle.
    std::iter::successors(first, move |(_, node)| upstream(node)).take(world.nodes.len())
}

/// A cascading standby gets no farther than those through which it replicates; others get what the leader writes until it dies, which
/// is more than anybody has reported.
fn farthest(world: &World, name: &str, written: i128) -> i128 {
    let end = upstreams(world, name).find(|(_, node)| !node.advances());
    end.map_or(written + 1, |(_, node)| node.local.lsn)
}
