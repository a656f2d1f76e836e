//! The state that a simulation begins with: the input, and what it cannot show as a cluster at rest has it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use patrolint_evidence::upkeep::Upkeep;
use patrolint_evidence::world::{World, WorldNode};
use patrolint_model::behaviour::Behaviour;
use patrolint_model::bounds::MAX_SIMULATED_BYTES;
use patrolint_model::cluster::ReplicationState;
use patrolint_model::cluster::{SyncKey, Tags};
use patrolint_model::version::PatroniVersion;

use crate::simulation::chance::{Chance, SECOND};
use crate::simulation::journal::{Exposure, Postgres};
use crate::simulation::node::{Daemon, Faults, Link, Node, Process, Watchdog};
use crate::simulation::store::{Reading, Store};
use crate::simulation::wal::{Position, RECORD_BYTES, Wal};
use crate::simulation::{MAXIMUM_NODES, Simulation, Unfit};
use crate::standby_names::value_of;

/// No position or timeline is taken for more than this, so that sums of them stay exact.
const LARGEST: i128 = 1 << 64;

impl Simulation {
    /// The cluster as the input shows it. The seed decides where in its loop each node is, and all that chance decides later.
    ///
    /// # Errors
    ///
    /// The input is of no cluster that can be simulated.
    pub fn of(world: &World, upkeep: &BTreeMap<String, Upkeep>, seed: u64) -> Result<Self, Unfit> {
        let simulation = Self::of_stopped(world, upkeep, seed)?;
        if world.nodes.is_empty() { Err(Unfit::NoMembers) } else { Ok(simulation) }
    }

    /// The same for a cluster whose member keys may all have expired.
    pub fn of_stopped(world: &World, upkeep: &BTreeMap<String, Upkeep>, seed: u64) -> Result<Self, Unfit> {
        if MAX_SIMULATED_BYTES < world.settings().entries.iter().map(|it| it.key.size() + it.value.size()).sum() {
            return Err(Unfit::TooLarge);
        }
        let mut simulation = Self {
            now: 0,
            epoch_seconds: world.now,
            chance: Chance::new(seed),
            nodes: Vec::new(),
            store: store(world)?,
            dcs_servers: Arc::clone(&world.dcs_servers),
            wal: Wal::default(),
            acknowledged: (Position::default(), false),
            overstated: None,
            forked: Vec::new(),
            exposure: Exposure::Forced,
            is_writable: false,
            changed_at: 0,
            journal: Vec::new(),
            is_traced: false,
            bytes_per_second: 1000,
        };
        let cluster = Arc::clone(&simulation.store.readings[0].cluster);
        let of_failsafe = cluster
            .failsafe
            .iter()
            .flatten()
            .map(|(name, _)| name.as_str())
            .filter(|_| simulation.config().failsafe_mode);
        let gone: Vec<&str> =
            cluster.sync.leader().into_iter().chain(cluster.sync.voters()).chain(of_failsafe).collect();
        for name in world.nodes.keys().chain(upkeep.keys()).map(String::as_str).chain(gone) {
            if world.nodes.contains_key(name)
                || simulation.nodes.iter().all(|node| !node.name.eq_ignore_ascii_case(name))
            {
                let me = simulation.index(name).or_else(|| simulation.add(name, None)).ok_or(Unfit::TooLarge)?;
                let node = &mut simulation.nodes[me];
                (node.release, node.behaviours) = (world.leader_version(), world.read_by_leader().behaviours());
                (node.postgres, node.upkeep) = (Postgres::Stopped, upkeep.get(name).cloned().unwrap_or_default());
            }
        }
        world.nodes.values().enumerate().for_each(|(me, seen)| simulation.adopt(me, seen, world));
        simulation.place_in_wal(world);
        world.nodes.values().enumerate().for_each(|(me, seen)| simulation.connect(me, seen, world));
        simulation.store.is_up = !world.dcs_servers.is_down;
        simulation.reconnect();
        simulation.journal.clear();
        Ok(simulation)
    }

    /// Adds a node on which Patroni does not run yet, with the data and the configuration of `like` or without data; `None`: there are
    /// too many.
    pub fn add(&mut self, name: &str, like: Option<usize>) -> Option<usize> {
        let me = Some(self.nodes.len()).filter(|count| *count < MAXIMUM_NODES)?;
        let (like, model) = (like.map(|like| &self.nodes[like]), self.nodes.get(like.or(self.leader()).unwrap_or(0)));
        let reading = model.map_or(&self.store.readings[0], |model| self.store.read_by(model.behaviours));
        self.nodes.push(Node {
            name: name.to_owned(),
            release: model.map_or_else(PatroniVersion::newest, |model| model.release),
            tags: like.map_or_else(Tags::default, |like| like.tags.clone()),
            site: like.and_then(|like| like.site.clone()),
            upkeep: like.map_or_else(Upkeep::default, |like| like.upkeep.clone()),
            patroni: Daemon::Down,
            postgres: like.map_or(Postgres::Empty, |_| Postgres::Stopped),
            raised: None,
            lag_bytes: 0,
            behaviours: reading.behaviours,
            config: Arc::clone(&reading.config),
            old_cluster: None,
            process: Process::default(),
            exposure: None,
            position: like.map_or_else(Position::default, |like| like.position),
            standby_names: Default::default(),
            upstream: None,
            follows_source: false,
            link: Link::None,
            connection: 0,
            faults: Faults::default(),
            watchdog: Watchdog::None,
            reset_at: None,
            key_until: None,
            address_of: Some(me),
        });
        Some(me)
    }

    /// Takes over what the input shows of a node's processes.
    fn adopt(&mut self, me: usize, seen: &WorldNode, world: &World) {
        let (name, answers) = (self.nodes[me].name.clone(), world.read_by(seen).answers());
        let address_of = seen.answered_by().map_or(Some(me), |name| self.index(name));
        let unreached = self.nodes.iter().enumerate().filter(|(_, other)| answers.is_cut(&name, &other.name));
        let unreached = unreached.fold(0, |bits, (other, _)| bits | 1 << other);
        let primary = world.nodes.values().position(|other| other.local.primary);
        let reading = self.store.read_by(world.read_by(seen).behaviours());
        let node = &mut self.nodes[me];
        (node.release, node.behaviours, node.tags) = (seen.version(), reading.behaviours, seen.local.tags.clone());
        node.site.clone_from(&seen.local.site);
        (node.config, node.old_cluster) = (Arc::clone(&reading.config), Some(Arc::clone(&reading.cluster)));
        let runs = seen.local.running || seen.serves_api && seen.unreached.is_none();
        node.patroni = if runs { Daemon::Running } else { Daemon::Down };
        node.postgres = match (seen.local.running && !seen.local.starting, seen.local.primary) {
            (true, true) => Postgres::Primary,
            (true, false) => Postgres::Standby,
            (false, true) => Postgres::Crashed,
            (false, false) => Postgres::Stopped,
        };
        node.address_of = address_of.filter(|_| (seen.serves_api || !runs) && answers.echoing_port(&name).is_none());
        let (patroni_hangs, query_fails) = (seen.stalled_seconds.is_some(), seen.status().has_failed_query());
        node.faults = Faults { patroni_hangs, query_fails, unreached, ..Faults::default() };
        node.watchdog = match (seen.local.watchdog_healthy, node.upkeep.requires_watchdog) {
            (false, _) => Watchdog::Missing,
            (true, true) => Watchdog::Works,
            (true, false) => Watchdog::None,
        };
        node.process.next_loop = self.chance.between(0, node.loop_wait());
        let last_loop = node.process.next_loop - node.loop_wait();
        let until = last_loop + node.ttl();
        node.process.was_primary = seen.local.primary;
        node.process.last_lsn = node.runs().then_some(seen.local.lsn);
        node.process.leads_since = Some(-node.loop_wait() - SECOND);
        node.process.failsafe = primary.filter(|_| seen.local.in_failsafe).map(|primary| (primary, until));
        node.key_until = reading.cluster.member(&name).map(|_| until);
        if world.leader() == Some(&name) {
            self.store.leader = Some((me, until));
            self.nodes[me].process.leads_until = until;
            // The loop that last renewed the key also fed the watchdog.
            self.feed_watchdog(me, last_loop);
        }
    }

    /// A primary that is gone has written more than any input shows, and enough of its synchronous standbys have all commits.
    fn place_in_wal(&mut self, world: &World) {
        let bounded = |number: i128| number.clamp(0, LARGEST);
        let cluster = Arc::clone(&self.store.readings[0].cluster);
        let written =
            world.nodes.values().map(|seen| seen.local.lsn).chain([cluster.last_lsn, 1]).max().map_or(1, bounded);
        let newest = world.nodes.values().filter_map(|seen| seen.local.timeline).max().map_or(1, bounded);
        let place = |node: &Node| match world
            .nodes
            .get(&node.name)
            .filter(|seen| 0 < seen.local.lsn && node.postgres == Postgres::Standby)
        {
            Some(seen) => (seen.local.timeline.map_or(newest, bounded), bounded(seen.local.lsn)),
            None if node.runs() => (world.nodes[&node.name].local.timeline.map_or(newest, bounded), written),
            None => (newest, written),
        };
        let places: Vec<(i128, i128)> = self.nodes.iter().map(place).collect();
        let mut from = None;
        // The WAL needs a branch even if no member is known.
        let timelines = places.iter().map(|(timeline, _)| *timeline).chain(places.is_empty().then_some(newest));
        for timeline in timelines.collect::<BTreeSet<_>>() {
            let branch = self.wal.branch(timeline, from);
            let later = places.iter().filter(|place| timeline < place.0).map(|(_, lsn)| *lsn);
            from = later.min().map(|lsn| Position { branch, lsn: lsn - 1 });
            let on_it = self.nodes.iter_mut().zip(&places).filter(|(_, place)| place.0 == timeline);
            on_it.for_each(|(node, (_, lsn))| node.position = Position { branch, lsn: *lsn });
        }
        let is_promised = self.config().synchronous_mode && !cluster.sync.is_empty();
        let voters = self.nodes.iter().filter(|node| is_promised && node.runs() && cluster.sync.is_standby(&node.name));
        let is_known = cluster.sync.quorum < voters.clone().count() as i128;
        let has_primary =
            self.nodes.iter().any(|node| node.postgres == Postgres::Primary) || self.config().standby_cluster;
        let end = Position { branch: self.wal.newest(), lsn: written + i128::from(!has_primary) * RECORD_BYTES };
        let confirmed = voters.map(|node| node.position).min_by_key(|position| position.lsn).filter(|_| is_known);
        self.acknowledged = (confirmed.unwrap_or(end), is_promised);
        for node in self.nodes.iter_mut().filter(|node| !node.runs()) {
            let has_led = world.leader() == Some(&node.name) || cluster.sync.leader_matches(&node.name);
            if has_led || !is_known && cluster.sync.is_standby(&node.name) {
                node.position = end;
            }
        }
    }

    /// A standby that lags too far may keep its distance, and one that does not stream from a running upstream cannot.
    fn connect(&mut self, me: usize, seen: &WorldNode, world: &World) {
        if self.nodes[me].postgres == Postgres::Primary {
            return self.restore_standby_names(me);
        }
        self.choose_upstream(me);
        let Some(upstream) = self.nodes[me].upstream.map(|upstream| &self.nodes[upstream]).filter(|it| it.runs())
        else {
            return;
        };
        let node = &self.nodes[me];
        let answer = world.nodes.get(&upstream.name).and_then(|upstream| upstream.primary.as_ref());
        let mut rows = answer.iter().flat_map(|answer| answer.replication.iter().flatten());
        let is_listed = rows.any(|row| {
            row.state == ReplicationState::Streaming && row.application_name.eq_ignore_ascii_case(&node.name)
        });
        let streams = is_listed || seen.streaming.unwrap_or(answer.is_none()) || node.tags.nostream && seen.restores;
        let lag_bytes = self.cluster().last_lsn.clamp(0, LARGEST) - node.position.lsn;
        let (end, allowed_bytes) = (upstream.position, node.config.maximum_lag_on_failover.max(1 << 20));
        let node = &mut self.nodes[me];
        if node.runs() && streams {
            (node.link, node.lag_bytes) =
                (Link::Streaming, if allowed_bytes < lag_bytes && self.chance.lasts() { lag_bytes } else { 0 });
            node.position = self.wal.before(end, (end.lsn - node.position.lsn).max(0));
        }
        node.faults.is_stuck = node.runs() && !streams;
    }

    /// `synchronous_standby_names` as `/sync` requires it.
    fn restore_standby_names(&mut self, me: usize) {
        let (node, sync) = (&self.nodes[me], &self.cluster().sync);
        let mut names: Vec<String> =
            sync.voters().filter(|_| sync.leader_matches(&node.name)).map(str::to_owned).collect();
        if names.is_empty() && node.config.synchronous_mode && node.config.synchronous_mode_strict {
            names.push("*".to_owned());
        }
        let number = (names.len() as i128).saturating_sub(sync.quorum).max(1);
        let is_quorum = node.config.quorum_commit_mode || 0 < sync.quorum;
        let text =
            value_of(node.behaviours, node.server_version(), is_quorum, &names, (!names.is_empty()).then_some(number));
        self.set_standby_names(me, text.unwrap_or_default());
        let node = &mut self.nodes[me];
        node.process.handler.confirm(&node.standby_names.0, node.config.quorum_commit_mode);
    }
}

/// The keys; the first reading is patronictl's.
fn store(world: &World) -> Result<Store, Unfit> {
    let mut readings: Vec<Reading> = Vec::new();
    for reading in [world.read_by_patronictl()].into_iter().chain(world.nodes.values().map(|node| world.read_by(node)))
    {
        if readings.iter().all(|known| known.behaviours != reading.behaviours()) {
            let cluster = Arc::new(reading.cluster().map_err(|raised| Unfit::Unloadable(raised.clone()))?.clone());
            readings.push(Reading { behaviours: reading.behaviours(), cluster, config: reading.shared_config() });
        }
    }
    let (state, has_quorum) =
        (&readings[0].cluster.sync, world.read_by_leader().behaviours().has(Behaviour::QuorumCommit));
    let sync_standby = state.sync_standby().map(str::to_owned);
    let sync = state.leader().map(|leader| SyncKey {
        leader: leader.to_owned(),
        sync_standby,
        quorum: has_quorum.then_some(state.quorum),
    });
    Ok(Store {
        readings,
        settings: world.settings(),
        leader: None,
        sync,
        sync_version: 0,
        is_stopped: false,
        is_up: true,
    })
}
