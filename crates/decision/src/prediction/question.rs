//! What can be predicted.

use crate::api::{Kind, Request};
use crate::prediction::event::Event;

/// In a cluster of more members than this, what depends on each of them is not tried or listed for all, which is stated.
/// One race already compares each member with every other one.
pub const MAXIMUM_TRIED: usize = 20;

/// The question that a prediction answers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Question {
    /// Would this switchover or failover go through?
    Change {
        /// Which of the two.
        kind: Kind,
        /// Leader, candidate, time.
        request: Request,
        /// How the request is made.
        via: Via,
    },
    /// Who would win if these nodes died now? None: the leader.
    Crash {
        /// The nodes.
        nodes: Vec<String>,
    },
    /// Who would lead after this event, and at what cost?
    Event {
        /// What happens.
        event: Event,
        /// To which nodes; none: the leader.
        nodes: Vec<String>,
    },
}

impl Question {
    /// Whether somebody asks Patroni for another leader; otherwise something happens to nodes.
    pub fn is_request(&self) -> bool {
        matches!(self, Self::Change { .. })
    }

    /// The nodes to which something happens; none: the leader.
    pub fn nodes(&self) -> &[String] {
        match self {
            Self::Change { .. } => &[],
            Self::Crash { nodes } | Self::Event { nodes, .. } => nodes,
        }
    }

    /// Whether a leader may be lost without a shutdown, at any WAL position of the others.
    pub fn is_sudden(&self) -> bool {
        match self {
            Self::Change { .. } => false,
            Self::Crash { .. } => true,
            Self::Event { event, .. } => event.is_sudden(),
        }
    }

    /// Would `patronictl switchover --candidate` go through?
    pub fn switchover_to(candidate: &str) -> Self {
        Self::switchover(Some(candidate.to_owned()))
    }

    /// The same with a candidate or without one.
    #[doc(hidden)]
    pub fn switchover(candidate: Option<String>) -> Self {
        Self::Change { kind: Kind::Switchover, request: Request { candidate, ..Request::default() }, via: Via::Ctl }
    }

    /// Would `patronictl failover --candidate` go through?
    pub fn failover_to(candidate: &str) -> Self {
        let request = Request { leader: None, candidate: Some(candidate.to_owned()), ..Request::default() };
        Self::Change { kind: Kind::Failover, request, via: Via::Ctl }
    }

    /// Who would take over if the leader died now?
    pub fn crash() -> Self {
        Self::Crash { nodes: Vec::new() }
    }
}

/// How a switchover or failover is requested, which decides the gates that it passes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub enum Via {
    /// `patronictl`: all gates.
    Ctl,
    /// A request to the REST API: not the gate `ctl`.
    Api,
    /// The key `/failover` written directly: neither `ctl` nor `api`.
    Dcs,
}
