//! Who is meant to replicate from whom, as a picture.

use patrolint_evidence::overview::{Overview, Topic};
use patrolint_model::cluster::{PostgresState, ReplicationState};

use crate::document::Cell;
use crate::document::palette::Tone;
use crate::document::picture::{MAX_MEMBERS, Picture, Shape, Tile};
use crate::quorum::words::lag;

/// The leader, and below each member those that follow it. Members whose tags form a circle stand apart.
pub fn picture(cluster: &Overview) -> Picture {
    let leader = cluster.leader.as_ref().filter(|leader| cluster.members.contains_key(*leader));
    let others = cluster.members.keys().filter(|name| Some(*name) != leader);
    let mut left: Vec<&String> = leader.into_iter().chain(others).take(MAX_MEMBERS).collect();
    let upstream = |name: &String| {
        cluster.upstreams.get(name).filter(|it| *it != name && cluster.members.contains_key(*it)).or(leader)
    };
    let (mut tiles, mut next) = (Vec::new(), Vec::new());
    while let Some((parent, name)) = next.pop().or_else(|| (!left.is_empty()).then(|| (None, left.remove(0)))) {
        let followers: Vec<&String> = left.extract_if(.., |other| upstream(other) == Some(name)).collect();
        next.extend(followers.into_iter().rev().map(|follower| (Some(tiles.len()), follower)));
        tiles.push((parent, tile(cluster, name)));
    }
    let part = if tiles.len() < cluster.members.len() { " (first members only)" } else { "" };
    Picture { title: format!("Topology of {}{part}", cluster.scope), shape: Shape::Tree(tiles) }
}

fn tile(cluster: &Overview, name: &str) -> Tile {
    let of =
        |topic| Some(cluster.members[name].iter().find(|known| known.topic == topic)?.counts.as_ref()?.value.as_str());
    let state = of(Topic::State).unwrap_or("state unknown");
    let works = PostgresState::named(state) == PostgresState::Running
        || ReplicationState::named(state) == ReplicationState::Streaming;
    let tone = match (works, cluster.leader.as_deref() == Some(name)) {
        (true, true) => Tone::Good,
        (true, false) => Tone::Plain,
        (false, _) => Tone::Open,
    };
    let lag = of(Topic::Lag).map(|shown| format!("lag {}", lag(shown)));
    let facts: Vec<&str> = [of(Topic::Role), Some(state), lag.as_deref()].into_iter().flatten().collect();
    [Cell::new(name), tone.of(facts.join(", "))]
}
