//! Why a node's HA loop may end in an exception, which keeps the node from the leader key.

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::Raised;
use patrolint_model::config::slots::NotMapping;
use patrolint_model::version::PatroniVersion;

/// Why a node's HA loop ends in an exception, in every round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoopFailure<'a> {
    /// There is no leader, and a member replicates from this node.
    NoLeader {
        /// The member whose `replicatefrom` names this node.
        downstream: &'a str,
    },
    /// The tags `replicatefrom` lead back to where they started.
    Circle {
        /// A member in the circle.
        through: &'a str,
        /// It replicates from itself, which no release notices.
        is_own: bool,
    },
    /// The tags of a member cannot be read.
    Tags {
        /// The member.
        member: &'a str,
        /// What looking at them raises.
        raised: &'a Raised,
    },
    /// The tag `replicatefrom` of a member is not a text.
    Upstream {
        /// The member.
        member: &'a str,
        /// What looking for its slot raises.
        raised: Raised,
    },
    /// A setting of the dynamic configuration is no mapping.
    Setting(&'a NotMapping),
}

impl LoopFailure<'_> {
    /// The exception, which Patroni logs as `Unexpected exception`.
    pub fn raised(&self) -> Raised {
        match self {
            Self::NoLeader { .. } => Raised::new("AttributeError", "'NoneType' object has no attribute 'name'"),
            Self::Circle { .. } => Raised::new("RecursionError", "maximum recursion depth exceeded"),
            Self::Tags { raised, .. } => (*raised).clone(),
            Self::Upstream { raised, .. } => raised.clone(),
            Self::Setting(setting) => setting.raised.clone(),
        }
    }

    /// The first release whose loop does not end so; `None`: no known one.
    pub fn fixed_in(&self) -> Option<PatroniVersion> {
        match self {
            Self::NoLeader { .. } => Behaviour::SlotsNeedLeader.row().until(),
            Self::Circle { is_own: false, .. } => Some(Behaviour::ReplicationCirclesAreNoticed.row().since()),
            Self::Circle { .. } | Self::Tags { .. } | Self::Upstream { .. } | Self::Setting(_) => None,
        }
    }
}
