//! What a cluster is trusted to do.

use serde::{Deserialize, Serialize};

/// Something that an answer can promise, and that a finding can void.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum Guarantee {
    /// Exactly one primary accepts writes now.
    Writes,
    /// No acknowledged commit is lost in a failover.
    NoDataLoss,
    /// A replica takes over by itself if the leader fails.
    AutomaticFailover,
    /// The cluster works with this member as its leader.
    Candidate,
    /// This member starts again after it was stopped.
    Restart,
    /// Commits go on while this member is stopped.
    Absence,
    /// The primary keeps running in failsafe mode when the DCS is lost.
    Failsafe,
    /// A member can get a new copy of the data.
    Copy,
    /// No part of the cluster has failed. Every error of a rule that names an `incident` voids it.
    Health,
    /// A shutdown of this member does not hang.
    Shutdown,
    /// Patroni itself starts again on this member after it was stopped.
    PatroniStart,
    /// Patroni starts by itself when the host of this member boots.
    Boot,
    /// The members keep running while a server of the DCS restarts.
    DcsRestart,
}

impl Guarantee {
    /// Those that a rule page can name under `voids`.
    pub const DECLARED: [Self; 12] = [
        Self::Writes,
        Self::NoDataLoss,
        Self::AutomaticFailover,
        Self::Candidate,
        Self::Restart,
        Self::Absence,
        Self::Failsafe,
        Self::Copy,
        Self::Shutdown,
        Self::PatroniStart,
        Self::Boot,
        Self::DcsRestart,
    ];

    /// Whether it is about now, and not about the next failure or restart.
    pub fn is_of_the_present(self) -> bool {
        matches!(self, Self::Writes | Self::Health)
    }

    /// Its name in rule pages and in JSON.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}
