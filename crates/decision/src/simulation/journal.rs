//! What happens in a simulation.

use patrolint_model::cluster::{Raised, SyncKey};

use crate::simulation::chance::Millis;
use crate::step::Level;

/// Something that happens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moment {
    /// When, in milliseconds.
    pub at: Millis,
    /// On which node, by its number; `None`: in the DCS, or to clients.
    pub node: Option<usize>,
    /// What it is.
    pub what: Happening,
}

/// What can happen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Happening {
    /// Patroni logs this line; recorded only in a trace.
    Logs(Level, String),
    /// `/leader` now names this member, or is gone.
    Leader(Option<String>),
    /// `/sync` now has this value, or is gone.
    Sync(Option<SyncKey>),
    /// The member key of the node expires.
    KeyExpires,
    /// `synchronous_standby_names` now has this value.
    StandbyNames(String),
    /// PostgreSQL is now in this state.
    Postgres(Postgres),
    /// The node begins to stream from this one.
    Streams(usize),
    /// The watchdog resets the host.
    WatchdogFires,
    /// A request is refused, with this HTTP status; without one by patronictl.
    Refused(Option<u16>),
    /// The HA loop begins to end in this exception.
    Raises(Raised),
    /// Clients can commit from now on, or cannot.
    Writes(bool),
    /// Acknowledged commits are not on the primary that was promoted last.
    Loses(Exposure),
}

/// The state of PostgreSQL on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Postgres {
    /// There is no data directory.
    Empty,
    /// It does not run.
    Stopped,
    /// It ended as a primary, without a shutdown.
    Crashed,
    /// It runs in recovery.
    Standby,
    /// It runs as a primary.
    Primary,
    /// It has ended all sessions, and sends the rest of its WAL.
    Stopping,
}

/// Why commits could be lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Exposure {
    /// Synchronous mode was not in force.
    Asynchronous,
    /// A failover was requested, or PostgreSQL was promoted without Patroni.
    Forced,
    /// A former primary ran on while its Patroni was dead, hung or paused, and no watchdog ended it.
    Unsupervised,
    /// A request for a switchover was pending when the leader key became free.
    Switchover,
    /// The new leader hung between its decision and its promotion.
    StaleDecision,
    /// The quorum was lowered while the new leader lacked commits.
    ShrunkQuorum,
    /// The new leader had more WAL than the others, but of an older timeline.
    OldTimeline,
    /// A release before 3.0.0 named a synchronous standby that had not caught up.
    EarlyStandby,
    /// None of these.
    Unexplained,
}
