//! The DCS: its keys as each release reads them, and what a change of them sets off.

use std::sync::Arc;

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::PostgresState;
use patrolint_model::cluster::{Cluster, FailoverKey, Member, SyncKey, SyncState};
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::syntax::tree::Mapping;
use patrolint_model::version::PatroniVersion;

use crate::simulation::Simulation;
use crate::simulation::chance::{Lasting, Millis};
use crate::simulation::journal::{Exposure, Happening, Postgres};
use crate::simulation::node::{Daemon, Watchdog};

/// Since this release a standby has to catch up before `/sync` names it.
const AWAITS_STANDBYS: PatroniVersion = PatroniVersion::new(3, 0, 0);

/// The watchdog fires so long before the leader key expires: the default of `safety_margin`.
const SAFETY_MARGIN: Millis = 5000;

#[derive(Clone, Debug)]
pub(super) struct Store {
    /// One for each release that a node has run; never empty.
    pub readings: Vec<Reading>,
    /// `/config`
    pub settings: Arc<Mapping>,
    /// Who holds `/leader`, and until when.
    pub leader: Option<(usize, Millis)>,
    pub sync: Option<SyncKey>,
    /// Counts the writes of `/sync`.
    pub sync_version: u64,
    /// Whether its servers were stopped.
    pub is_stopped: bool,
    /// Whether a majority of them runs. Without one no lease expires.
    pub is_up: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Reading {
    pub behaviours: Behaviours,
    pub cluster: Arc<Cluster>,
    pub config: Arc<GlobalConfig>,
}

impl Store {
    pub fn read_by(&self, behaviours: Behaviours) -> &Reading {
        self.readings.iter().find(|reading| reading.behaviours == behaviours).unwrap_or(&self.readings[0])
    }

    pub fn change(&mut self, change: impl Fn(&mut Cluster, Behaviours)) {
        self.readings.iter_mut().for_each(|reading| change(Arc::make_mut(&mut reading.cluster), reading.behaviours));
    }

    /// Lets one more release read the keys.
    pub fn admit(&mut self, behaviours: Behaviours) {
        if self.read_by(behaviours).behaviours != behaviours {
            let cluster = Cluster {
                sync: sync_state(self.sync.as_ref(), behaviours),
                ..Cluster::clone(&self.readings[0].cluster)
            };
            let config = Arc::new(GlobalConfig::read(Some(&self.settings), behaviours));
            self.readings.push(Reading { behaviours, cluster: Arc::new(cluster), config });
        }
    }

    pub fn set_request(&mut self, request: Option<FailoverKey>) {
        self.change(|cluster, behaviours| {
            cluster.failover.clone_from(&request);
            if let Some(key) = cluster.failover.as_mut().filter(|_| !behaviours.has(Behaviour::Sites)) {
                key.site = None;
            }
        });
    }
}

fn sync_state(key: Option<&SyncKey>, behaviours: Behaviours) -> SyncState {
    key.map_or_else(|| SyncState::missing(behaviours), |key| SyncState::of(key, behaviours))
}

impl Simulation {
    pub(super) fn reaches_dcs(&self, me: usize) -> bool {
        self.store.is_up && !self.nodes[me].is_cut_off() && !self.nodes[me].faults.lacks_dcs
    }

    /// Every kind of DCS wakes the others when the key is gone, and some when it is taken.
    pub(super) fn set_leader(&mut self, holder: Option<usize>) {
        self.store.leader = holder.map(|me| (me, self.now + self.nodes[me].ttl()));
        let name = holder.map(|me| self.nodes[me].name.clone());
        self.store.change(|cluster, _| cluster.leader.clone_from(&name));
        self.record(None, Happening::Leader(name));
        for node in 0..self.nodes.len() {
            if self.reaches_dcs(node) && (holder.is_none() || self.chance.is_prompt()) {
                self.wake(node);
            }
        }
    }

    pub(super) fn wake(&mut self, me: usize) {
        let at = self.now + self.chance.duration(Lasting::Request) + self.chance.between(0, 5);
        let node = &mut self.nodes[me];
        if node.patroni == Daemon::Running {
            node.process.next_loop = node.process.next_loop.min(at);
        }
    }

    /// `Ha.update_lock`
    pub(super) fn update_lock(&mut self, me: usize) {
        self.nodes[me].process.leads_until = self.now + self.nodes[me].ttl();
        let node = &self.nodes[me];
        self.store.leader = Some((me, self.now + node.ttl()));
        let members = || self.cluster().members.iter().filter(|member| member.api_url.is_some());
        let is_listed =
            || self.cluster().failsafe.iter().flatten().map(|(name, _)| name).eq(members().map(|it| &it.name));
        if node.config.failsafe_mode && !is_listed() {
            let listed: Vec<_> = members().map(|member| (member.name.clone(), member.api_url.clone())).collect();
            self.store.change(|cluster, _| cluster.failsafe = Some(listed.clone()));
            self.load_cluster(me);
        }
        self.feed_watchdog(me, self.now);
    }

    pub(super) fn feed_watchdog(&mut self, me: usize, at: Millis) {
        let node = &mut self.nodes[me];
        let is_armed = node.watchdog == Watchdog::Works && node.postgres == Postgres::Primary && !node.config.paused;
        node.reset_at = is_armed.then_some(at + node.ttl() - SAFETY_MARGIN);
    }

    /// Writes `/status`, and of a primary `/history`.
    pub(super) fn write_position(&mut self, me: usize) {
        let node = &self.nodes[me];
        let (position, is_primary, wal) = (node.position, node.postgres == Postgres::Primary, &self.wal);
        let site = node.published_site();
        self.store.change(|cluster, behaviours| {
            cluster.last_lsn = position.lsn;
            cluster.current_site = site.clone().filter(|_| behaviours.has(Behaviour::Sites));
            if is_primary && cluster.timeline != wal.timeline(position) {
                cluster.timeline = wal.timeline(position);
                Arc::make_mut(&mut cluster.switchpoints).extend(wal.switchpoints(position));
            }
        });
    }

    /// `Ha.release_leader_key_voluntarily`
    pub(super) fn release_lock(&mut self, me: usize) {
        if self.leader() == Some(me) && self.reaches_dcs(me) {
            self.nodes[me].process.leads_until = 0;
            self.set_leader(None);
            self.touch_member(me);
        }
    }

    pub(super) fn write_sync(&mut self, key: Option<SyncKey>) {
        self.store.sync_version += 1;
        if self.store.sync != key {
            if key.as_ref().zip(self.store.sync.as_ref()).is_some_and(|(new, old)| new.quorum < old.quorum) {
                self.overstated = Some((self.acknowledged.0, Exposure::ShrunkQuorum));
            }
            let is_hasty = self.leader().is_some_and(|leader| self.nodes[leader].release < AWAITS_STANDBYS);
            if is_hasty && key.as_ref().is_some_and(|key| key.sync_standby.is_some()) {
                self.overstated = Some((self.acknowledged.0, Exposure::EarlyStandby));
            }
            self.store.change(|cluster, behaviours| cluster.sync = sync_state(key.as_ref(), behaviours));
            self.store.sync.clone_from(&key);
            self.record(None, Happening::Sync(key));
        }
    }

    /// Whether the member key shows the node as it is.
    pub(super) fn is_published(&self, me: usize) -> bool {
        let (node, Reading { behaviours, cluster, .. }) = (&self.nodes[me], &self.store.readings[0]);
        cluster.member(&node.name).is_some_and(|member| {
            let tags = member.tags.clone().map(|tags| tags.of_own_process(node.behaviours).of_own_process(*behaviours));
            member.is_running() == node.runs() && tags == Ok(node.published_tags(*behaviours))
        })
    }

    /// `Ha.touch_member`, with the fields that decisions read.
    pub(super) fn touch_member(&mut self, me: usize) {
        if !self.reaches_dcs(me) {
            return;
        }
        self.nodes[me].key_until = Some(self.now + self.nodes[me].ttl());
        if self.is_published(me) {
            return;
        }
        let node = &self.nodes[me];
        self.changed_at = self.now;
        self.store.change(|cluster, behaviours| {
            let mut members: Vec<Member> = cluster.members.iter().filter(|it| it.name != node.name).cloned().collect();
            let member = Member {
                api_url: Some(node.name.clone()),
                tags: Ok(node.published_tags(behaviours)),
                site: node.published_site(),
                state: Some(if node.runs() { PostgresState::Running } else { PostgresState::Stopped }),
                ..Member::load(&node.name, "", None, behaviours)
            };
            members.insert(members.partition_point(|other| other.name < node.name), member);
            cluster.members = members.into();
        });
    }

    pub(super) fn expire_member(&mut self, me: usize) {
        self.nodes[me].key_until = None;
        let name = &self.nodes[me].name;
        self.store.change(|cluster, _| {
            cluster.members = cluster.members.iter().filter(|it| it.name != *name).cloned().collect()
        });
        self.record(Some(me), Happening::KeyExpires);
    }
}
