//! The facts about its PostgreSQL in a node's own Patroni process.

use crate::cluster::Tags;

/// The facts that a process does not read from the DCS or from other members.
#[derive(Clone, Debug, Default)]
pub struct LocalState {
    /// PostgreSQL runs; without it the HA loop never comes to the leader race.
    pub running: bool,
    /// PostgreSQL is still starting up.
    pub starting: bool,
    /// PostgreSQL runs as a primary.
    pub primary: bool,
    /// Its timeline; `None` if it cannot be found out.
    pub timeline: Option<i128>,
    /// `Postgresql.last_operation()`: write position of a primary, the greater of received and replayed of a replica.
    pub lsn: i128,
    /// The watchdog, if required, works.
    pub watchdog_healthy: bool,
    /// A primary that has lost the DCS has asked it within `ttl` to go on, in failsafe mode: that one leads for it, whatever
    /// `/leader` holds.
    pub in_failsafe: bool,
    /// PostgreSQL's system identifier.
    pub system_identifier: String,
    /// PostgreSQL's `server_version_num`; `None` if no input shows it.
    pub server_version: Option<u32>,
    /// The tags of its own configuration.
    pub tags: Tags,
    /// The `site` of its own configuration.
    pub site: Option<String>,
    /// In a standby cluster, its PostgreSQL is set up to replicate from the source, as that of the standby leader is.
    pub follows_source: bool,
}
