//! What the material shows beside logs and sessions: tables, settings, answers, releases.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::{Given, Origin};
use patrolint_evidence::world::{ConfigKey, World};
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::Timing;
use patrolint_model::cluster::PostgresState;
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

/// What is known of the cluster, whenever that was.
#[derive(Default)]
pub(crate) struct Facts<'a> {
    /// The cluster in tables, settings and answers.
    pub cluster: Option<&'a ClusterSnapshot>,
    /// The same, typed.
    pub world: Option<World>,
    /// The releases of members in answers within logs.
    releases: BTreeMap<String, PatroniVersion>,
    /// The sites of members in such answers.
    sites: BTreeMap<String, String>,
    /// The name of the cluster in such an answer.
    reported_scope: Option<String>,
    /// The release that the user gave.
    given: Option<PatroniVersion>,
    /// The release in somebody's words.
    pub stated: Option<PatroniVersion>,
}

impl<'a> Facts<'a> {
    /// Collects them.
    pub fn collect(
        cluster: Option<&'a ClusterSnapshot>,
        events: &[LogEvent],
        mentioned: &BTreeSet<PatroniVersion>,
        given: Given,
    ) -> Self {
        let release = |event: &LogEvent| {
            let reported = event.reported.as_ref()?;
            let name = reported.name.as_deref().or(event.field("member"))?;
            Some((name.to_owned(), reported.version.as_ref()?.parse().ok()?))
        };
        let releases: BTreeMap<String, PatroniVersion> = events.iter().filter_map(release).collect();
        // A member's answer in a log mentions a release, too. It must not hide the one that somebody has written.
        let mut mentioned = mentioned.clone();
        if mentioned.len() > 1 {
            mentioned.retain(|release| releases.values().all(|reported| reported != release));
        }
        let stated = mentioned.first().copied().filter(|_| mentioned.len() == 1);
        let reported_scope = events.iter().find_map(|event| event.reported.as_ref()?.scope.clone());
        let reports = events.iter().filter_map(|event| event.reported.as_ref());
        let sites = reports.filter_map(|report| report.name.clone().zip(report.site.clone())).collect();
        let world = cluster.map(|cluster| World::collect(cluster, given));
        Self { cluster, world, releases, sites, reported_scope, given: given.patroni, stated }
    }

    /// The release of a node; another member's, or one in words, where nothing shows its own.
    pub fn release(&self, node: Option<&str>) -> Option<PatroniVersion> {
        self.own_release(node).or(self.stated).or_else(|| {
            let mut all = self.releases.values();
            let first = all.next().copied();
            first.filter(|first| all.all(|other| other == first))
        })
    }

    /// The release that a node itself reports, or that the user gave.
    pub fn own_release(&self, node: Option<&str>) -> Option<PatroniVersion> {
        let of_world = |name: &str| {
            let node = self.world.as_ref()?.nodes.get(name)?;
            (*node.version_origin() != Origin::Assumed).then(|| node.version())
        };
        self.given.or_else(|| self.releases.get(node?).copied().or_else(|| of_world(node?)))
    }

    /// The releases that the user, a text or an answer within the logs names.
    pub(crate) fn all_releases(&self) -> Vec<PatroniVersion> {
        match self.given {
            Some(given) => vec![given],
            None => self.releases.values().copied().chain(self.stated).collect(),
        }
    }

    /// The releases that a node may have.
    pub fn releases_of(&self, node: Option<&str>) -> Vec<PatroniVersion> {
        self.release(node).map_or_else(|| KNOWN_RELEASES.to_vec(), |release| vec![release])
    }

    /// The timeline of a member, or of the cluster: that of its leader.
    pub fn timeline(&self, member: Option<&str>) -> Option<i64> {
        let world = self.world.as_ref()?;
        let node = world.nodes.get(member.or(world.leader())?)?;
        i64::try_from(node.local.timeline?).ok()
    }

    /// The site of a member in tables and answers, also those within logs.
    pub fn site(&self, member: &str) -> Option<&str> {
        let of_world = || self.world.as_ref()?.nodes.get(member)?.local.site.as_deref();
        of_world().or_else(|| self.sites.get(member).map(String::as_str))
    }

    /// The leader in tables and answers.
    pub fn leader(&self) -> Option<&str> {
        self.world.as_ref()?.leader()
    }

    /// The dynamic configuration, if it is known.
    pub fn config(&self) -> Option<GlobalConfig> {
        self.cluster?.global_config()
    }

    /// The member that was stopped and had the time to report it.
    pub fn stopped_member(&self) -> Option<&'a str> {
        let keys = self.cluster?.dcs.as_ref()?.keys.iter();
        let state = |key: &DcsKey| PostgresState::of(key.json.as_deref()?);
        let mut members = keys.filter_map(|(name, key)| Some((name.strip_prefix("members/")?, state(key)?)));
        members.find(|(_, state)| *state == PostgresState::Stopped).map(|(name, _)| name)
    }

    /// `maximum_lag_on_failover` in bytes, if the configuration is known.
    pub fn maximum_lag(&self) -> Option<i128> {
        self.cluster?.written_config()?;
        Some(self.world.as_ref()?.read_by_leader().config().maximum_lag_on_failover)
    }

    /// Adds the configured timeouts to those that the logs show.
    pub(crate) fn timing(&self, measured: Timing) -> Timing {
        let Some(world) = self.world.as_ref().filter(|world| world.config_key == ConfigKey::Usable) else {
            return measured;
        };
        let config = world.read_by_leader().config();
        measured.configured(config.loop_wait_seconds as i64, config.ttl_seconds as i64)
    }

    /// The name of the cluster, for commands.
    pub fn scope(&self) -> Option<&str> {
        let scope = self.cluster.map(|cluster| cluster.scope.as_str()).filter(|scope| !scope.is_empty());
        scope.or(self.reported_scope.as_deref())
    }
}
