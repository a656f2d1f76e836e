//! The worlds that fit an input: one for each combination of the release, the settings and the lag that it leaves open.

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::world::{ConfigKey, World};
use patrolint_model::cluster::SyncKey;
use patrolint_model::config::global::SupposedSetting;

use crate::motion;
use crate::prediction::open;
use crate::prediction::open::Value;
use crate::quorum::situation::Mode;
use crate::refusal::MemberEvidence;

/// Stands in `/sync` for a leader that is no longer a member.
pub(super) const FORMER_LEADER: &str = "?former-leader";

/// The same for voters.
pub(super) const UNLISTED_VOTERS: [&str; 2] = ["?voter", "?other-voter"];

/// One world that fits the input, without a fault that the input does not show.
#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub world: World,
    /// Whether the dynamic configuration is that of the input.
    pub has_config: bool,
    /// False for a state that a list would usually show, such as a pause, or synchronous mode while a replica streams.
    pub is_likely: bool,
}

/// The scenarios for a request, the likeliest first. Returns `None` if scenarios × members² would exceed `max_work`.
pub(super) fn with_leader(
    cluster: &ClusterSnapshot,
    members: MemberEvidence,
    given: Given,
    max_work: usize,
) -> Option<Vec<Scenario>> {
    let mut scenarios = Scenarios::of(cluster, members, given, max_work)?;
    scenarios.vary_mode();
    // Patroni refuses some requests only in a pause, and the output of `list -f json` does not show it.
    let unpaused = scenarios.all.len();
    scenarios.add_if_config_is_open(|world| {
        let is_open = !world.shows_setting("pause");
        is_open.then(|| changed(world, |world| world.suppose_settings(&[SupposedSetting::Pause(true)])))
    });
    scenarios.all[unpaused..].iter_mut().for_each(|scenario| scenario.is_likely = false);
    scenarios.finish()
}

/// The scenarios for a cluster without a leader.
pub(super) fn without_leader(cluster: &ClusterSnapshot, given: Given, max_work: usize) -> Option<Vec<Scenario>> {
    let mut scenarios = Scenarios::of(cluster, MemberEvidence::Shown, given, max_work)?;
    if cluster.member_list.is_some() {
        // A list does not show /history, but the cluster has been on each timeline that a member is on.
        for Scenario { world, .. } in &mut scenarios.all {
            let newest = world.nodes.values().filter_map(|node| node.local.timeline).max();
            newest.into_iter().for_each(|timeline| world.suppose_timeline(timeline));
            // A member that is starting and has no WAL position yet does not race in any release.
            world.nodes.values_mut().for_each(|node| node.local.running &= !node.local.starting || 0 < node.local.lsn);
        }
    }
    scenarios.vary_mode();
    scenarios.finish()
}

struct Scenarios<'a> {
    cluster: &'a ClusterSnapshot,
    members: MemberEvidence,
    all: Vec<Scenario>,
    /// The most scenarios that the work allows.
    max_count: usize,
}

impl<'a> Scenarios<'a> {
    fn of(cluster: &'a ClusterSnapshot, members: MemberEvidence, given: Given, max_work: usize) -> Option<Self> {
        let max_count = max_work / cluster.member_names().len().max(1).pow(2);
        if max_count == 0 {
            return None;
        }
        let mut world = World::collect(cluster, given);
        let has_config = world.config_key == ConfigKey::Usable && !contradicts_roles(cluster, &world);
        if !has_config {
            world.suppose_config(&[]);
        }
        Some(Self { cluster, members, all: vec![Scenario { world, has_config, is_likely: true }], max_count })
    }

    /// Varies `synchronous_mode`, and what a list does not show of `/sync`.
    fn vary_mode(&mut self) {
        let Some(base) = self.all.pop() else { return };
        let list = self.cluster.member_list.as_ref().filter(|_| self.members == MemberEvidence::Shown);
        let modes = match list {
            _ if base.has_config => vec![Mode::of(base.world.read_by_leader().config())],
            Some(list) if list.is_quorum => vec![Mode::Quorum],
            Some(list) if !list.standbys.is_empty() => vec![Mode::Synchronous],
            _ => vec![Mode::Asynchronous, Mode::Synchronous, Mode::Quorum],
        };
        let shows_mode = modes.len() == 1 || self.members == MemberEvidence::Sketched;
        for mode in modes {
            let mut scenario = base.clone();
            scenario.is_likely = shows_mode || mode == Mode::Asynchronous || !self.cluster.assumes_default_settings();
            match mode {
                _ if base.has_config => {}
                Mode::Asynchronous => {}
                Mode::Synchronous => scenario.world.suppose_settings(&[SupposedSetting::SynchronousMode]),
                Mode::Quorum => scenario.world.suppose_settings(&[SupposedSetting::QuorumMode]),
            }
            if mode == Mode::Asynchronous || self.cluster.member_list.is_none() {
                self.all.push(scenario);
                continue;
            }
            for key in self.sync_keys(&scenario, mode) {
                let mut scenario = scenario.clone();
                if !base.has_config {
                    let standbys = key.sync_standby.iter().flat_map(|names| names.split(',')).count() as i128;
                    let count = (standbys - key.quorum.unwrap_or(0)).max(1);
                    scenario.world.suppose_settings(&[SupposedSetting::SynchronousNodeCount(count)]);
                }
                scenario.world.suppose_sync(Some(key));
                self.all.push(scenario);
            }
        }
    }

    /// The values of `/sync` that fit the roles. With the configuration, the quorum is the one that the leader maintains.
    fn sync_keys(&self, Scenario { world, has_config, .. }: &Scenario, mode: Mode) -> Vec<SyncKey> {
        let leader = world.leader().unwrap_or(FORMER_LEADER);
        let replicas: Vec<String> = world.nodes.keys().filter(|name| *name != leader).cloned().collect();
        let mut sets = Vec::from_iter(self.cluster.member_list.iter().map(|list| list.standbys.clone()));
        if self.members == MemberEvidence::Sketched {
            sets = [replicas.clone()].into_iter().chain(replicas.into_iter().map(|name| vec![name])).collect();
        }
        if let ([listed], Mode::Quorum, None) = (sets.as_slice(), mode, world.leader())
            && !listed.is_empty()
        {
            // Only a leader takes a voter out of /sync, but the list loses it as soon as its key expires.
            sets.push([listed.as_slice(), &UNLISTED_VOTERS.map(str::to_owned)].concat());
        }
        let logged =
            self.cluster.dcs.as_ref().filter(|dcs| dcs.has_whole_sync).and(world.read_by_leader().cluster().ok());
        let mut keys = Vec::new();
        for standbys in sets {
            let highest = (standbys.len() as i128 - 1).max(0);
            let steady =
                (standbys.len() as i128 - world.read_by_leader().config().synchronous_node_count).clamp(0, highest);
            let quorums = match logged {
                _ if mode != Mode::Quorum => 0..=0,
                Some(cluster) => cluster.sync.quorum..=cluster.sync.quorum,
                None if *has_config => steady..=steady,
                None => 0..=highest,
            };
            let sync_standby = (!standbys.is_empty()).then(|| standbys.join(","));
            let key = |quorum| SyncKey {
                leader: leader.to_owned(),
                sync_standby: sync_standby.clone(),
                quorum: Some(quorum),
            };
            keys.extend(quorums.rev().map(key));
        }
        keys
    }

    fn add_if_config_is_open(&mut self, variant: impl Fn(&World) -> Option<World>) {
        let open = self.all.iter().filter(|scenario| !scenario.has_config);
        let added = open.filter_map(|it| Some(Scenario { world: variant(&it.world)?, ..it.clone() }));
        self.all.extend(added.collect::<Vec<_>>());
    }

    /// Varies the limits of a failover, the lag and the release.
    fn finish(mut self) -> Option<Vec<Scenario>> {
        let is_sketch = self.members == MemberEvidence::Sketched;
        self.add_if_config_is_open(|world| {
            let timeline = world.read_by_leader().cluster().ok()?.timeline;
            let is_behind = world.nodes.values().any(|node| node.local.running && node.local.timeline < Some(timeline));
            (is_behind || is_sketch).then(|| changed(world, World::suppose_check_timeline))
        });
        self.add_if_config_is_open(|world| {
            let reading = world.read_by_leader();
            let position = reading.cluster().ok()?.last_lsn;
            let lag = world.nodes.values().filter(|it| 0 < it.local.lsn).map(|it| position - it.local.lsn).max()?;
            let allows_it = |world: &mut World| world.suppose_settings(&[SupposedSetting::MaximumLag(lag)]);
            (reading.config().maximum_lag_on_failover < lag).then(|| changed(world, allows_it))
        });
        let least_lag =
            |it: &Scenario| Some(Scenario { world: with_least_lag(self.cluster, &it.world)?, ..it.clone() });
        let added: Vec<Scenario> = self.all.iter().filter_map(least_lag).collect();
        self.all.extend(added);

        let releases = open::release_groups(self.cluster, &self.all.first()?.world);
        if self.max_count < self.all.len() * releases.len().max(1) {
            return None;
        }
        if releases.is_empty() {
            return Some(self.all);
        }
        // The newest release is the likeliest.
        let with_release = |(scenario, release): (&Scenario, &Value)| Scenario {
            world: changed(&scenario.world, |world| release.apply(world)),
            ..*scenario
        };
        let pairs = self.all.iter().flat_map(|scenario| releases.iter().rev().map(move |release| (scenario, release)));
        Some(pairs.map(with_release).collect())
    }
}

/// A ticket can have a configuration from after a change that its table does not show yet.
fn contradicts_roles(cluster: &ClusterSnapshot, world: &World) -> bool {
    let Some(list) = cluster.member_list.as_ref().filter(|list| !list.standbys.is_empty()) else { return false };
    let config = world.read_by_leader().config();
    let shown = if list.is_quorum { Mode::Quorum } else { Mode::Synchronous };
    !config.standby_cluster && !config.paused && Mode::of(config) != shown
}

/// A world has the most lag that a rounded or missing value allows. This is the other end, if that can change a decision.
fn with_least_lag(cluster: &ClusterSnapshot, world: &World) -> Option<World> {
    let reading = world.read_by_leader();
    let (position, limit) = (reading.cluster().ok()?.last_lsn, reading.config().maximum_lag_on_failover);
    let rounding = 2 * world.lag_rounding_bytes;
    let unlocated: Vec<&str> =
        open::unlocated(cluster, world).filter(|name| world.nodes[*name].local.running).collect();
    let is_near_limit = |lag: i128| limit < lag && lag - rounding <= limit;
    if unlocated.is_empty() && !world.nodes.values().any(|node| is_near_limit(position - node.local.lsn)) {
        return None;
    }
    Some(changed(world, |least| {
        unlocated.iter().for_each(|name| least.suppose_received(name, motion::written(world)));
        least.suppose_less_lag(rounding);
    }))
}

/// A copy of the world with one change.
pub(super) fn changed(world: &World, change: impl FnOnce(&mut World)) -> World {
    let mut world = world.clone();
    change(&mut world);
    world
}
