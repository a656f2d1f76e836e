//! What may befall nodes or the DCS, other than the sudden end of everything on a node.

use patrolint_model::config::global::GlobalConfig;

/// So many seconds before the end of `retry_timeout` Patroni may give up: it waits up to 1.8 s between two attempts, and begins none
/// in the last second.
///
/// Source: patroni/utils.py, `Retry`; patroni/dcs/etcd.py, `AbstractEtcdClientWithFailover.api_execute`, 4.1.5.
const LAST_ATTEMPT: i128 = 3;

/// Something that befalls nodes, or the DCS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// The hosts are lost, with everything that runs there.
    HostLoss,
    /// Patroni is killed, and PostgreSQL runs on.
    PatroniCrash,
    /// PostgreSQL dies, and Patroni runs on.
    PostgresCrash,
    /// Every process hangs.
    Freeze,
    /// Patroni is stopped, as by a reboot, and stops PostgreSQL.
    Shutdown,
    /// Patroni restarts PostgreSQL.
    Restart,
    /// The nodes reach neither the DCS nor other members.
    Partition,
    /// No node reaches the DCS.
    DcsOutage {
        /// For so long; `None`: longer than any timeout.
        seconds: Option<i128>,
    },
}

/// Why a leader runs on without the DCS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Endurance {
    /// The outage is over before `retry_timeout`.
    Short,
    /// `failsafe_mode` is on, and every member in `/failsafe` answers.
    Failsafe,
    /// The cluster is paused.
    Paused,
    /// The leader of a standby cluster is no primary.
    StandbyCluster,
}

impl Event {
    /// Whether a leader that it befalls dies or vanishes without a shutdown, so that its key has to expire.
    pub fn is_sudden(self) -> bool {
        matches!(self, Self::HostLoss | Self::PatroniCrash | Self::Freeze | Self::Partition)
    }

    /// Whether PostgreSQL of a leader that it befalls keeps accepting writes without Patroni.
    pub(crate) fn leaves_postgres(self, config: &GlobalConfig) -> bool {
        self == Self::PatroniCrash || self == Self::Shutdown && config.paused
    }
}

/// Whether the leader reaches the DCS again before it gives up; `None`: that depends on when its HA loop runs.
pub(super) fn outlasts(config: &GlobalConfig, outage_seconds: i128) -> Option<bool> {
    let (least, most) = patience(config);
    if outage_seconds <= least {
        Some(true)
    } else if most < outage_seconds {
        Some(false)
    } else {
        None
    }
}

/// After so many seconds without the DCS at least, and at most, the leader steps down.
pub fn patience(config: &GlobalConfig) -> (i128, i128) {
    let retry_seconds = config.retry_timeout_seconds;
    ((retry_seconds - LAST_ATTEMPT).max(0), config.loop_wait_seconds + retry_seconds)
}
