//! How long things take in one cluster. All durations are microseconds.
//!
//! A cluster with shorter timeouts gets the patience of one with Patroni's defaults, because its loops can still wait for the DCS.

use patrolint_formats::log::stamp::SECOND;
use patrolint_model::config::global::DEFAULT_LOOP_WAIT;

/// What comes within this time of a line is its direct sequel, such as the error after a connection.
pub const RIGHT_AFTER: i64 = 2 * SECOND;

/// One program logs the lines of one step, such as a loop or a reload, within this time.
pub const SAME_STEP: i64 = 3 * SECOND;

/// Several programs or members log one event within this time of each other.
pub const SAME_EVENT: i64 = 5 * SECOND;

/// Source: patroni/config.py, `Config._validate_and_adjust_timeouts`, 4.0.5.
pub const MIN_TTL: i64 = 20 * SECOND;

/// A standby that cannot stream tries again at least twice in this time, with the default of `wal_retrieve_retry_interval`.
pub const STREAM_RETRY: i64 = 15 * SECOND;

/// etcd checks its peers this often. Source: server/etcdserver/api/rafthttp/probing_status.go, 3.5.
pub const ETCD_PROBE: i64 = 5 * SECOND;

/// The archiver tries again after a minute. Source: src/backend/postmaster/pgarch.c, `PGARCH_AUTOWAKE_INTERVAL`, PostgreSQL 15.
pub const ARCHIVER_RETRY: i64 = 62 * SECOND;

/// A series of errors has paused after this long.
pub const SERIES_PAUSE: i64 = 2 * SAME_STEP;

/// A failure that comes back after this long is a new one.
pub const NEW_FAILURE: i64 = 600 * SECOND;

/// The timeouts of a cluster, as far as they are known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Timing {
    loop_wait: Option<i64>,
    ttl: Option<i64>,
}

impl Timing {
    /// With the usual time between two healthy loops, if the logs show it.
    pub(crate) fn measured(loop_wait: Option<i64>) -> Self {
        Self { loop_wait, ttl: None }
    }

    /// Adds the settings, in seconds. The logs can be older than they are, so a measured loop is kept.
    pub fn configured(self, loop_wait: i64, ttl: i64) -> Self {
        const DAY: i64 = 86_400;
        let [loop_wait, ttl] = [loop_wait, ttl].map(|seconds| seconds.clamp(1, DAY) * SECOND);
        Self { loop_wait: self.loop_wait.or(Some(loop_wait)), ttl: Some(ttl.max(MIN_TTL)) }
    }

    /// Whether the input shows `loop_wait`, so that it is not the default.
    pub fn is_loop_known(self) -> bool {
        self.loop_wait.is_some()
    }

    /// The length of an HA loop. If the input does not show it, that is Patroni's default.
    pub fn loop_wait(self) -> i64 {
        self.loop_wait.unwrap_or(DEFAULT_LOOP_WAIT as i64 * SECOND)
    }

    /// The next loop has logged its result within this time. 12 s by default.
    pub fn next_loop(self) -> i64 {
        self.loop_wait().max(Self::default().loop_wait()) + RIGHT_AFTER
    }

    /// A loop that is not logged within this time of the last one is missing. 15 s by default.
    pub fn late_loop(self) -> i64 {
        self.loop_wait().max(Self::default().loop_wait()) * 3 / 2
    }

    /// A member that misses three loops has fallen silent. 30 s by default.
    pub fn silence(self) -> i64 {
        MIN_TTL.max(3 * self.loop_wait())
    }

    /// For how long the replicas follow a dead leader. The logs do not state it, and by default it is three loops.
    pub fn ttl(self) -> i64 {
        self.ttl.unwrap_or_else(|| self.silence())
    }

    /// A leader race that has a winner is over within this time. 30 s by default.
    pub fn race(self) -> i64 {
        2 * self.late_loop()
    }

    /// The key of a dead leader expires and another member takes it within this time. 60 s by default.
    pub fn failover(self) -> i64 {
        self.ttl().max(self.race()) + self.race()
    }

    /// Lines that are further apart do not belong together, because a whole term can lie between them. 120 s by default.
    pub fn lookback(self) -> i64 {
        2 * self.failover()
    }
}

/// A duration in seconds.
pub fn seconds(micros: i64) -> f64 {
    micros as f64 / SECOND as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn durations(timing: Timing) -> [i64; 5] {
        [timing.late_loop(), timing.race(), timing.ttl(), timing.failover(), timing.lookback()].map(|it| it / SECOND)
    }

    #[test]
    fn durations_grow_with_the_timeouts() {
        assert_eq!(durations(Timing::default()), [15, 30, 30, 60, 120]);
        assert_eq!(durations(Timing::measured(Some(3 * SECOND))), [15, 30, 20, 60, 120]);
        assert_eq!(durations(Timing::measured(Some(20 * SECOND))), [30, 60, 60, 120, 240]);
        assert_eq!(durations(Timing::default().configured(10, 120)), [15, 30, 120, 150, 300]);
    }

    #[test]
    fn a_measured_loop_outranks_the_setting() {
        assert_eq!(Timing::measured(Some(5 * SECOND)).configured(10, 30).loop_wait(), 5 * SECOND);
    }
}
