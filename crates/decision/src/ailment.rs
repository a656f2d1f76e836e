//! What is wrong with a leader that still has the leader key.

use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::world::World;

/// Why a leader does not lead as it should, with what ends that.
///
/// Source: patroni/ha.py, `Ha.recover` and `Ha.handle_starting_instance`, 2.0.0 to 4.1.5.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ailment {
    /// Patroni and PostgreSQL are gone; the key expires within so many seconds.
    Dead {
        /// `ttl`
        ttl_seconds: i128,
    },
    /// PostgreSQL is stopped or starts, and Patroni keeps the key.
    PostgresDown {
        /// `primary_start_timeout`, after which another member takes over; `None`: the cluster is paused, and nothing is started.
        start_timeout_seconds: Option<i128>,
    },
    /// The HA loop has not read the DCS for so long.
    Stalled {
        /// Seconds.
        seconds: i128,
    },
}

impl Ailment {
    /// That of the leader, with its name; `None`: there is no leader, or nothing is wrong with it.
    pub(crate) fn of(world: &World) -> Option<(&str, Self)> {
        let leader = world.leader()?;
        let (node, config) = (world.nodes.get(leader)?, world.read_by_leader().config());
        let is_known = node.serves_api || node.status_origin == Origin::Rest;
        let ailment = if world.dead_leader().is_some() {
            Self::Dead { ttl_seconds: config.ttl_seconds }
        } else if is_known && !node.is_stopping && (!node.local.running || node.local.starting) {
            Self::PostgresDown {
                start_timeout_seconds: (!config.paused).then_some(config.primary_start_timeout_seconds),
            }
        } else {
            Self::Stalled { seconds: node.stalled_seconds? }
        };
        Some((leader, ailment))
    }
}
