//! One node: its Patroni, its PostgreSQL, and what it reaches.

use std::collections::VecDeque;
use std::sync::Arc;

use patrolint_evidence::upkeep::Upkeep;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::{Cluster, Raised, Restriction, Tags};
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::version::PatroniVersion;

use crate::simulation::chance::{Millis, millis};
use crate::simulation::journal::{Exposure, Postgres};
use crate::simulation::wal::Position;
use crate::standby_names::StandbyNames;
use crate::sync_standbys::SyncHandler;
use crate::sync_step::SyncStep;

/// A node of a simulation.
#[derive(Clone, Debug)]
pub struct Node {
    /// Its name as a member.
    pub name: String,
    /// Its release of Patroni.
    pub release: PatroniVersion,
    /// The tags of its configuration.
    pub tags: Tags,
    /// The `site` of its configuration.
    pub site: Option<String>,
    /// What maintenance changes or depends on.
    pub upkeep: Upkeep,
    /// The state of its Patroni.
    pub patroni: Daemon,
    /// The state of its PostgreSQL.
    pub postgres: Postgres,
    /// The exception in which its last HA loop ended.
    pub raised: Option<Raised>,
    /// So many bytes it stays behind its upstream.
    pub lag_bytes: i128,
    /// What that release does.
    pub behaviours: Behaviours,
    /// The dynamic configuration that it read last.
    pub(super) config: Arc<GlobalConfig>,
    /// `Ha.old_cluster`
    pub(super) old_cluster: Option<Arc<Cluster>>,
    pub(super) process: Process,
    /// What explains a loss of commits by its next promotion.
    pub(super) exposure: Option<Exposure>,
    pub(super) position: Position,
    /// `synchronous_standby_names`, as written and as read.
    pub(super) standby_names: (String, StandbyNames),
    /// Whom `primary_conninfo` names.
    pub(super) upstream: Option<usize>,
    /// It replicates from the source of a standby cluster.
    pub(super) follows_source: bool,
    pub(super) link: Link,
    /// Counts its connections to an upstream.
    pub(super) connection: u64,
    pub(super) faults: Faults,
    pub(super) watchdog: Watchdog,
    /// When the watchdog resets the host, unless it is fed.
    pub(super) reset_at: Option<Millis>,
    /// When its member key expires.
    pub(super) key_until: Option<Millis>,
    /// The node to which the address in its member key leads.
    pub(super) address_of: Option<usize>,
}

/// The state of Patroni on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Daemon {
    /// No process.
    Down,
    /// It has not run its first HA loop.
    Starting,
    /// It runs HA loops.
    Running,
    /// It runs no more loops, and stops PostgreSQL.
    Exiting,
}

/// What ends with the process of Patroni.
#[derive(Clone, Debug, Default)]
pub(super) struct Process {
    pub next_loop: Millis,
    /// How the present loop goes on, and when.
    pub errand: Option<(Millis, Errand)>,
    /// What runs beside the loops, and when it ends.
    pub task: Option<(Millis, Task)>,
    /// The primary that leads for it without the DCS, and until when.
    pub failsafe: Option<(usize, Millis)>,
    /// `Ha._leader_expiry`: until when it takes the leader key for its own.
    pub leads_until: Millis,
    /// `Ha._promote_timestamp`
    pub leads_since: Option<Millis>,
    /// `Ha._last_wal_lsn`: the end of its WAL after its last loop.
    pub last_lsn: Option<i128>,
    /// `Ha._primary_race_backoff_timestamp`: when it first put off the present leader race.
    pub backs_off_since: Option<Millis>,
    /// `Ha._disable_sync`
    pub declines_sync: bool,
    /// It has seen its PostgreSQL run as the primary, and has not demoted it.
    pub was_primary: bool,
    pub handler: SyncHandler,
}

/// The rest of an HA loop.
#[derive(Clone, Debug)]
pub(super) enum Errand {
    /// It has won the comparison, and tries to take the leader key.
    Acquire,
    /// It has lost the comparison.
    Follow,
    /// It writes these, of which `/sync` has to be of this version; it may look at the standbys again so often.
    Synchronise(VecDeque<SyncStep>, u64, u8),
    /// It looks at the standbys again, at most so often.
    LookAgain(u8),
    /// It tries to reach the DCS until then.
    Retry(Millis),
    /// It has queried the members in `/failsafe` in vain.
    GiveUp,
}

/// What Patroni does with PostgreSQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Task {
    Promote,
    Start(Postgres),
    CrashRecovery,
    /// pg_rewind or a base backup from this node.
    Copy(usize),
    /// It waits, at most until then, to be taken out of `/sync`.
    LeaveSync(Millis, Purpose),
    Checkpoint(Purpose),
    /// Until the shutdown checkpoint is written.
    Shutdown(Purpose),
    /// Until the last WAL sender has ended.
    Drain(Purpose),
    /// It gives others time to take the leader key.
    Yield,
}

/// Why PostgreSQL is shut down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Another member is to lead.
    Handover,
    /// It is to start in this state.
    Restart(Postgres),
    /// Patroni ends.
    Exit,
}

/// The connection to the upstream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    None,
    Connecting(Millis),
    Streaming,
    /// Nothing flows, and the upstream lists it as streaming until then.
    Hanging(Millis),
}

/// What is broken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Faults {
    pub host_is_lost: bool,
    pub patroni_hangs: bool,
    pub postgres_hangs: bool,
    pub receiver_hangs: bool,
    /// Its REST API cannot query PostgreSQL, and so reports no WAL position. The cause is unknown, so nothing repairs it.
    pub query_fails: bool,
    /// It cannot stream with its data directory.
    pub is_stuck: bool,
    /// It reaches nothing, and nothing reaches it.
    pub is_isolated: bool,
    pub lacks_dcs: bool,
    /// A bit for each node whose REST API it does not reach.
    pub unreached: u32,
}

/// The watchdog of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Watchdog {
    /// It uses none.
    None,
    /// It works.
    Works,
    /// It is required, and there is no device.
    Missing,
    /// It is required, and the device cannot be activated.
    Fails,
}

impl Node {
    /// Whether its PostgreSQL accepts connections.
    pub fn runs(&self) -> bool {
        matches!(self.postgres, Postgres::Standby | Postgres::Primary)
    }

    /// Whether it runs and does not keep up with its upstream.
    pub fn lags(&self) -> bool {
        self.runs() && (0 < self.lag_bytes || self.upkeep.pauses_replay)
    }

    /// The end of its WAL, in bytes.
    pub fn lsn(&self) -> i128 {
        self.position.lsn
    }

    /// Whether its Patroni does anything.
    pub(super) fn is_awake(&self) -> bool {
        self.patroni != Daemon::Down && !self.faults.patroni_hangs
    }

    /// Whether its Patroni would demote a primary that has lost the leader key.
    pub(super) fn supervises(&self) -> bool {
        self.is_awake() && self.patroni != Daemon::Starting && !self.config.paused
    }

    /// Whether packets to it are lost.
    pub(super) fn is_cut_off(&self) -> bool {
        self.faults.host_is_lost || self.faults.is_isolated
    }

    /// `Ha.get_effective_tags`, as a release with `behaviours` reads them.
    pub(super) fn published_tags(&self, behaviours: Behaviours) -> Tags {
        let tags = self.tags.clone().of_own_process(self.behaviours).of_own_process(behaviours);
        if self.process.declines_sync { tags.with(Restriction::NoSync, true) } else { tags }
    }

    /// Its site, if its release reads that setting.
    pub(super) fn published_site(&self) -> Option<String> {
        self.site.clone().filter(|_| self.behaviours.has(Behaviour::Sites))
    }

    /// `server_version_num`; if no input shows it, that of a release with every feature that Patroni uses.
    pub(super) fn server_version(&self) -> u32 {
        self.upkeep.server_version.unwrap_or(16_00_00)
    }

    pub(super) fn ttl(&self) -> Millis {
        millis(self.config.ttl_seconds)
    }

    pub(super) fn loop_wait(&self) -> Millis {
        millis(self.config.loop_wait_seconds)
    }
}
