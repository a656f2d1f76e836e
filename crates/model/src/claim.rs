//! The few things that have to work for a change of the leader to do no harm.

use serde::{Deserialize, Serialize};
use strum::{EnumString, VariantArray, VariantNames};

/// One thing that a GO rests on. The claims are in the order in which a switchover needs them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, EnumString, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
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
    /// Its name in rule pages and in JSON.
    pub fn name(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }
}
