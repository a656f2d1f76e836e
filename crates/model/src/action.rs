//! What a piece of advice does to a cluster, apart from its words.

use serde::{Deserialize, Serialize};

use crate::guarantee::Guarantee;

/// An operation that does harm unless certain guarantees hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum ActionKind {
    /// Restart PostgreSQL or Patroni.
    Restart,
    /// Stop a member.
    Stop,
    /// Make a member the leader by a switchover.
    Switchover,
    /// Make a member the leader by a manual failover.
    Failover,
    /// Replace the data of a member with a new copy.
    Reinit,
}

impl ActionKind {
    /// What has to hold for each of its members.
    pub fn needs(self) -> &'static [Guarantee] {
        match self {
            Self::Restart => &[Guarantee::Restart, Guarantee::Absence, Guarantee::Shutdown],
            Self::Stop => &[Guarantee::Absence, Guarantee::Shutdown],
            Self::Switchover | Self::Failover => &[Guarantee::Candidate],
            Self::Reinit => &[Guarantee::Copy],
        }
    }
}
