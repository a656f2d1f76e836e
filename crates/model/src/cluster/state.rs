//! The state of a member's PostgreSQL and of its replication, as Patroni publishes them.

use smol_str::SmolStr;

use crate::syntax::tree::{Node, Value};

/// The field `state`.
///
/// Source: patroni/postgresql/misc.py, `PostgresqlState`, 5.0.0.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum PostgresState {
    /// It accepts connections.
    Running,
    /// The postmaster runs, and does not accept connections yet.
    Starting,
    /// Patroni is restarting it.
    Restarting,
    /// Patroni is shutting it down.
    Stopping,
    /// Patroni has shut it down.
    Stopped,
    /// It has ended by itself.
    Crashed,
    /// Patroni is copying the data for it.
    #[strum(serialize = "creating replica")]
    CreatingReplica,
    /// Patroni could not start it.
    #[strum(serialize = "start failed")]
    StartFailed,
    /// Only in a REST response: Patroni's query has failed, which a busy server can cause.
    Unknown,
    /// Any other state, such as the stages of a bootstrap, or `restart failed (stopped)`.
    #[strum(default)]
    Other(SmolStr),
}

/// The field `replication_state` of a replica, and the state of its row in `pg_stat_replication`.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
pub enum ReplicationState {
    /// It receives WAL from its upstream server.
    #[strum(serialize = "streaming")]
    Streaming,
    /// It gets WAL from `restore_command`.
    #[strum(serialize = "in archive recovery")]
    InArchiveRecovery,
    /// Any other state, such as `catchup`. It is empty if Patroni says that the member does not stream, and gives no reason.
    #[strum(default)]
    Other(SmolStr),
}

impl PostgresState {
    /// The state with this name.
    pub fn named(name: &str) -> Self {
        name.parse().unwrap_or_else(|_| Self::Other(name.into()))
    }

    /// The state in a member's key or in its REST response.
    pub fn of(member: &Node) -> Option<Self> {
        member.get("state")?.as_str().map(Self::named)
    }

    /// Whether a member's key or its REST response says `running`.
    pub fn runs(member: &Node) -> bool {
        Self::of(member) == Some(Self::Running)
    }

    /// Whether there is a postmaster.
    pub fn has_postmaster(&self) -> bool {
        matches!(self, Self::Running | Self::Starting | Self::Restarting)
    }

    /// Whether there is certainly none.
    pub fn is_down(&self) -> bool {
        matches!(self, Self::Stopped | Self::Crashed | Self::StartFailed)
    }

    /// Whether it usually passes by itself.
    pub fn is_changing(&self) -> bool {
        matches!(self, Self::Starting | Self::Restarting | Self::Stopping | Self::CreatingReplica)
    }

    /// Whether Patroni says that a start, a stop, a restart or a bootstrap has failed.
    pub fn has_failed(&self) -> bool {
        matches!(self, Self::StartFailed) || matches!(self, Self::Other(name) if name.contains("failed"))
    }
}

impl ReplicationState {
    /// The state with this name.
    pub fn named(name: &str) -> Self {
        name.parse().unwrap_or_else(|_| Self::Other(name.into()))
    }

    /// The state in a member's key or in its REST response.
    pub fn of(member: &Node) -> Option<Self> {
        member.get("replication_state")?.as_str().map(Self::named)
    }

    /// The field `state` of a row of `pg_stat_replication`, or of a list of members, where a running replica has this state instead.
    pub fn of_row(row: &Node) -> Option<Self> {
        row.get("state")?.as_str().map(Self::named)
    }

    /// Whether a list of members shows it in place of `running`, as it does since 3.0.4.
    pub fn replaces_running(&self) -> bool {
        matches!(self, Self::Streaming | Self::InArchiveRecovery)
    }

    /// Whether a member's key or its REST response says `streaming`.
    pub fn streams(member: &Node) -> bool {
        Self::of(member) == Some(Self::Streaming)
    }
}

impl Default for ReplicationState {
    fn default() -> Self {
        Self::Other(SmolStr::default())
    }
}

impl From<PostgresState> for Value {
    fn from(state: PostgresState) -> Self {
        Self::String(state.to_string().into())
    }
}

impl From<ReplicationState> for Value {
    fn from(state: ReplicationState) -> Self {
        Self::String(state.to_string().into())
    }
}
