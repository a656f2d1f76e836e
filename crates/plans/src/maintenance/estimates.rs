//! What measured rates add to the simulated times.

use patrolint_decision::simulation::chance::SECOND;
use patrolint_evidence::pooler_retry::PoolerTarget;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::probes::Probes;
use patrolint_evidence::wal_retention::{SlotLifetime, WalRetention};

use crate::plan::Plan;
use crate::plan::action::Verb;
use crate::plan::step::Writes;

/// Below this rate a server counts as idle, and no time is derived from it.
const IDLE_BYTES_PER_SECOND: f64 = 1024.0;

/// No estimate is longer than a year.
const LONGEST_SECONDS: f64 = 365.0 * 86_400.0;

/// How long a member can stay away at the rate at which the leader writes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct TimeAway {
    /// That rate.
    pub wal_bytes_per_second: f64,
    /// Until the leader removes WAL that the member needs; `None`: it never does.
    pub kept_seconds: Option<f64>,
    /// Until the member's slot fills a disk, if that comes first.
    pub disk_seconds: Option<f64>,
}

/// How long a standby takes to replay what it has received, if it has a backlog and was measured.
pub(crate) fn replay_seconds(probes: &Probes, member: &str) -> Option<f64> {
    let rate = probes.rates(member)?.replay_bytes_per_second.filter(|rate| IDLE_BYTES_PER_SECOND <= *rate)?;
    Some((probes.replay_backlog_bytes(member)? / rate).min(LONGEST_SECONDS)).filter(|seconds| 1.0 <= *seconds)
}

impl TimeAway {
    /// `None`: the leader was not measured, or it is idle.
    pub fn of(probes: &Probes, leader: &str, retention: WalRetention) -> Option<Self> {
        let rate = Some(probes.rates(leader)?.wal_bytes_per_second).filter(|rate| IDLE_BYTES_PER_SECOND <= *rate)?;
        let seconds = |bytes: f64| (bytes / rate).min(LONGEST_SECONDS);
        let lifetime = match retention.slot {
            SlotLifetime::NoSlot => Some(0.0),
            SlotLifetime::WithKey(seconds) | SlotLifetime::Retained(seconds) => Some(seconds as f64),
            SlotLifetime::Permanent => None,
        };
        let limit = retention.slot_limit_bytes.map(|bytes| seconds(bytes as f64));
        let by_slot = lifetime.into_iter().chain(limit).reduce(f64::min);
        // The leader can change during the work, so the smallest disk counts.
        let free = probes.hosts.values().filter_map(|host| host.field("disks", "wal")["free_bytes"].as_f64());
        let disk = free.reduce(f64::min).map(seconds);
        Some(Self {
            wal_bytes_per_second: rate,
            kept_seconds: by_slot.map(|slot| slot.max(seconds(retention.kept_bytes as f64))),
            disk_seconds: disk.filter(|disk| by_slot.is_none_or(|slot| *disk < slot)),
        })
    }
}

impl Plan {
    /// Adds the candidate's replay and the proxy's delay to the downtime of each change of the leader.
    pub(crate) fn add_measured_delays(&mut self, probes: &Probes) {
        for step in self.steps.iter_mut().filter(|step| matches!(step.action.verb, Verb::Switchover | Verb::Failover)) {
            let is_meant = |name: &&String| step.action.candidate().is_none_or(|candidate| candidate == *name);
            let replay = probes.sql.keys().filter(is_meant).filter_map(|name| replay_seconds(probes, name));
            let seconds = replay.fold(0.0, f64::max) + probes.proxy_delay_seconds().unwrap_or(0.0);
            if let Writes::Pause(gap) | Writes::Return(gap) = &mut step.writes {
                *gap += seconds.clamp(0.0, LONGEST_SECONDS).ceil() as i64 * SECOND;
            }
        }
    }

    /// Adds the time for which a pooler that has lost its server keeps turning clients away. One that the plan pauses loses none.
    pub(crate) fn add_pooler_retries(&mut self, cluster: &ClusterSnapshot) {
        let is_paused = !cluster.front_poolers().is_empty();
        let in_front = cluster.pooler_retry_seconds(PoolerTarget::Leader).filter(|_| !is_paused);
        let on_member = cluster.pooler_retry_seconds(PoolerTarget::OwnMember);
        for step in self.steps.iter_mut().filter(|step| step.stops_primary()) {
            // A promotion does not restart the candidate, so its own pooler keeps its server.
            let own = on_member.filter(|_| step.action.verb != Verb::Switchover && !is_paused);
            step.pooler_retry_seconds = in_front.into_iter().chain(own).reduce(f64::max).filter(|it| 0.0 < *it);
            if let (Writes::Pause(gap), Some(seconds)) = (&mut step.writes, step.pooler_retry_seconds) {
                *gap += seconds.min(LONGEST_SECONDS).ceil() as i64 * SECOND;
            }
        }
    }
}
