//! The role of a member, as its key, its REST API and the lists of members state it.

use smol_str::SmolStr;

use crate::syntax::tree::{Node, Value};

/// The field `role`.
///
/// Source: patroni/postgresql/misc.py, `PostgresqlRole`, and patroni/utils.py, `cluster_as_json`, 5.0.0.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum MemberRole {
    /// It accepts writes.
    Primary,
    /// The name of a primary before 4.0.0. Some releases tell the two names apart.
    Master,
    /// It leads a standby cluster.
    StandbyLeader,
    /// It follows another member.
    Replica,
    /// It has been told to become the primary.
    Promoted,
    /// It has been stopped as the primary, and does not follow yet.
    Demoted,
    /// It has no data directory.
    Uninitialized,
    /// Only in a list: it holds the leader key.
    Leader,
    /// Only in a list: a replica that `/sync` names.
    SyncStandby,
    /// Only in a list: a replica that `/sync` names in quorum mode.
    QuorumStandby,
    /// A word that no known release writes.
    #[strum(default)]
    Other(SmolStr),
}

impl MemberRole {
    /// The role with this name in JSON.
    pub fn named(name: &str) -> Self {
        name.parse().unwrap_or_else(|_| Self::Other(name.into()))
    }

    /// The role in a member's key, in its REST response, or in its entry of `GET /cluster`.
    pub fn of(member: &Node) -> Option<Self> {
        member.get("role")?.as_str().map(Self::named)
    }

    /// The role as a table prints it, such as `Sync Standby`.
    pub fn printed_as(cell: &str) -> Self {
        Self::named(&cell.to_lowercase().replace(' ', "_"))
    }

    /// Whether it accepts writes.
    pub fn is_primary(&self) -> bool {
        matches!(self, Self::Primary | Self::Master)
    }

    /// Whether the member takes itself for the leader, also of a standby cluster.
    pub fn leads(&self) -> bool {
        self.is_primary() || *self == Self::StandbyLeader
    }

    /// Whether a member that a list shows with this role holds the leader key.
    pub fn is_listed_as_leader(&self) -> bool {
        self.leads() || matches!(self, Self::Leader | Self::Promoted)
    }

    /// Whether a member that a list shows with this role is in `/sync`.
    pub fn is_listed_in_sync(&self) -> bool {
        matches!(self, Self::SyncStandby | Self::QuorumStandby)
    }

    /// Whether a known release publishes it in a member's key or REST response.
    pub fn is_published(&self) -> bool {
        !matches!(self, Self::Leader | Self::SyncStandby | Self::QuorumStandby | Self::Other(_))
    }
}

impl From<MemberRole> for Value {
    fn from(role: MemberRole) -> Self {
        Self::String(role.to_string().into())
    }
}
