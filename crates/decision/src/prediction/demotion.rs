//! What the world is like once the leader has shut its PostgreSQL down.

use patrolint_evidence::world::{World, WorldNode};
use patrolint_model::cluster::Silence;

/// A standby that is farther behind than this, and than `maximum_lag_on_failover`, catches up while the leader shuts down unless its
/// receiver hangs: the leader waits for it.
const CATCHES_UP_WITHIN_BYTES: i128 = 1 << 20;

/// The world once the leader has shut PostgreSQL down: every standby that streams has received all of its WAL, up to
/// this position in bytes. One that lags much, or of which no input shows that it streams, may have.
///
/// Source: src/backend/replication/walsender.c, `WalSndDone`, PostgreSQL 10 to 18.
pub(super) fn after_demotion(world: &World) -> (World, i128) {
    let mut after = world.clone();
    let Some(leader) = world.leader() else { return (after, 0) };
    let reach_bytes = world.read_by_leader().config().maximum_lag_on_failover.max(CATCHES_UP_WITHIN_BYTES);
    let shutdown_lsn = world
        .nodes
        .values()
        .filter(|node| node.streaming == Some(true))
        .map(|node| node.local.lsn)
        .chain(world.nodes.get(leader).map(|node| node.local.lsn))
        .max()
        .unwrap_or(0);
    for (name, node) in &world.nodes {
        let Some(known) = after.nodes.get_mut(name) else { continue };
        if name == leader {
            known.local.running = false;
            after.suppose_silent(name, Silence::ShutDown);
        } else if node.streaming == Some(true) && shutdown_lsn - node.local.lsn <= reach_bytes {
            after.suppose_received(name, shutdown_lsn);
        } else if may_catch_up(node) {
            // It may have received as much: then it races, while others see what it has reported.
            known.local.lsn = node.local.lsn.max(shutdown_lsn);
        }
    }
    (after, shutdown_lsn)
}

/// Whether the shutdown checkpoint of the leader may reach it.
pub(super) fn may_catch_up(node: &WorldNode) -> bool {
    node.streaming != Some(false) && node.advances()
}
