//! The few things that have to work for a change of the leader to do no harm.

use serde::{Deserialize, Serialize};

/// One thing that a GO rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub enum Claim {
    /// Patroni accepts the request.
    Request,
    /// The leader stops promptly.
    Shutdown,
    /// The candidate takes writes as the leader does.
    Writes,
    /// The clients that are connected now get in.
    Clients,
    /// Replicas and subscribers follow.
    Replicas,
    /// Archiving continues.
    Archiving,
    /// The former leader comes back.
    Restart,
}

impl Claim {
    /// In the order in which a switchover needs them.
    pub const ALL: [Self; 7] =
        [Self::Request, Self::Shutdown, Self::Writes, Self::Clients, Self::Replicas, Self::Archiving, Self::Restart];

    /// Its name in rule pages and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Request => "request",
            Self::Shutdown => "shutdown",
            Self::Writes => "writes",
            Self::Clients => "clients",
            Self::Replicas => "replicas",
            Self::Archiving => "archiving",
            Self::Restart => "restart",
        }
    }

    /// The claim with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|claim| claim.name() == name)
    }
}
