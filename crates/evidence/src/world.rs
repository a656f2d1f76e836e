//! The facts that a prediction starts from, with their origin, and the questions that the input leaves open.

mod reachability;
mod reading;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use patrolint_formats::dump::DcsKind;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::{
    Answers, Cluster, FailoverKey, LocalState, Member, MemberStatus, Raised, Restriction, Silence, SyncKey, Tags,
    site_in,
};
use patrolint_model::cluster::{MemberRole, PostgresState, ReplicationState};
use patrolint_model::command::CommandTarget;
use patrolint_model::config::global::{GlobalConfig, SupposedSetting};
use patrolint_model::dcs_key::{DcsKey, RawValue};
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};
use patrolint_model::version::PatroniVersion;

use crate::assumed::{DOWN, OfMember};
use crate::lag::Lag;
use crate::snapshot::dcs_servers::DcsServers;
use crate::snapshot::node as evidence;
use crate::snapshot::node::{Given, Origin, Statement};
use crate::snapshot::{ClusterSnapshot, Dcs, RestAnswer};
use crate::world::reading::Change;

pub use crate::world::reachability::Unreached;
pub use crate::world::reading::Reading;

/// Everything about one cluster that decisions need.
///
/// What a decision supposes is a typed change ([`World::suppose_sync`] and its like) of a clone: nobody reads a key again.
#[derive(Clone, Debug)]
pub struct World {
    /// `scope`, or what stands for it where no input names the cluster.
    pub scope: String,
    /// How a command reaches it.
    pub target: Arc<CommandTarget>,
    /// `namespace`, without slashes at the ends.
    pub namespace: String,
    /// The nodes by name: every member key, every REST answer, and the leader.
    pub nodes: BTreeMap<String, WorldNode>,
    /// When the snapshot was taken, in seconds since 1970; if unknown, 0.
    pub now: f64,
    /// What became of `/config`.
    pub config_key: ConfigKey,
    /// Where the servers of the DCS run.
    pub dcs_servers: Arc<DcsServers>,
    /// Whether nodes that crash are lost with their hosts, and with what else runs there.
    pub loses_hosts: bool,
    /// Whether standbys receive enough WAL before the leader dies for one of them to take over, if that is what keeps them from it.
    pub receives_enough: bool,
    /// Whether the leader retries until the DCS is back, if that depends on when an outage begins.
    pub retries_suffice: bool,
    /// The guarantees that findings void, the gravest first.
    pub voided: Arc<[VoidedGuarantee]>,
    /// See [`Dcs::lag_rounding_bytes`].
    pub lag_rounding_bytes: i128,
    /// Whether the `quorum` of `/sync` is derived from the roles in a list of members.
    pub has_derived_quorum: bool,
    /// Whether a member key ends with the lease of its member. In Kubernetes it stays as long as the pod.
    member_keys_expire: bool,
    leader: Option<String>,
    /// Who had the lock before it was supposed to be free.
    former_leader: Option<String>,
    patronictl: (PatroniVersion, Origin),
    flipped: Option<Behaviour>,
    /// Nodes, each with one whose REST API it does not reach.
    cuts: Vec<[String; 2]>,
    /// The keys as the input holds them, without `/config`.
    keys: Arc<BTreeMap<String, DcsKey>>,
    /// The dynamic configuration.
    config: Option<Arc<Mapping>>,
    /// The part of it that is known without `/config`.
    shown_settings: Arc<Mapping>,
    /// What was supposed of the keys, in order.
    changes: Vec<Change>,
    /// What every release that somebody runs reads of it.
    readings: BTreeMap<PatroniVersion, Reading>,
}

/// What the input holds of `/config`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigKey {
    /// No such key.
    Absent,
    /// A value that is not a JSON object: Patroni keeps the last configuration.
    Unusable,
    /// An object.
    Usable,
}

/// What is known about one node.
#[derive(Clone, Debug)]
pub struct WorldNode {
    version: (PatroniVersion, Origin),
    status: MemberStatus,
    /// The body of its REST answer, which older releases read in other ways, as recorded or as the member's key lets
    /// expect it; `None` when the status is supposed, or nothing answers.
    answer: Option<Arc<Node>>,
    /// Where its status comes from.
    pub status_origin: Origin,
    /// Whether its REST API takes requests. It is a part of Patroni: a stopped PostgreSQL does not end it.
    pub serves_api: bool,
    /// Whether PostgreSQL is being shut down, by its own report.
    pub is_stopping: bool,
    /// The facts in its own process; its tags are those that its release makes of the published ones.
    pub local: LocalState,
    /// The tags that it publishes.
    published: Tags,
    /// Whether it receives WAL from its upstream by streaming; `None` if no input shows it.
    pub streaming: Option<bool>,
    /// Whether it replays WAL from an archive, and nobody has paused that.
    pub restores: bool,
    /// Its REST API was not reached by the reader of the input, although it may run; its status is then that of its key.
    pub unreached: Option<Unreached>,
    /// For how long its HA loop has not read the DCS, if that is too long.
    pub stalled_seconds: Option<i128>,
    /// What its REST answer shows of its PostgreSQL as a primary; `None` without an answer.
    pub primary: Option<PrimaryAnswer>,
}

/// What the REST answer of a node shows of its PostgreSQL as a primary.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PrimaryAnswer {
    /// `server_version`, as PostgreSQL's `server_version_num`.
    pub server_version: Option<u32>,
    /// `replication`: who replicates from it; `None` when the list is left out, as it is when nobody does.
    pub replication: Option<Vec<ReplicationRow>>,
}

/// A row of `replication` in a REST answer; what a row lacks is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicationRow {
    /// `application_name`
    pub application_name: String,
    /// `state`
    pub state: ReplicationState,
    /// `sync_state`
    pub sync_state: String,
}

impl WorldNode {
    /// Its Patroni release.
    pub fn version(&self) -> PatroniVersion {
        self.version.0
    }

    /// Where its release comes from.
    pub fn version_origin(&self) -> &Origin {
        &self.version.1
    }

    /// What its REST API answers, as the newest release reads it.
    pub fn status(&self) -> &MemberStatus {
        &self.status
    }

    /// Whether it can still get more WAL than it has reported: it streams or restores, or no input shows that it does not.
    pub fn advances(&self) -> bool {
        self.local.running && !self.local.primary && (self.streaming != Some(false) || self.restores)
    }

    /// The member whose answer comes from its address; `None` if no input shows it.
    pub fn answered_by(&self) -> Option<&str> {
        let answer = self.answer.as_ref().filter(|_| self.status_origin == Origin::Rest)?;
        answer.at(&["patroni", "name"])?.as_str()
    }

    /// What its REST API answers, as a release with `behaviours` reads it.
    fn status_for(&self, behaviours: Behaviours) -> MemberStatus {
        match &self.answer {
            Some(answer) => MemberStatus::read(Some(answer), behaviours),
            None => self.status.clone().for_release(behaviours),
        }
    }
}

impl World {
    /// Collects the facts of a cluster.
    pub fn collect(snapshot: &ClusterSnapshot, given: Given) -> Self {
        let mut world = Self::as_told(snapshot, given);
        world.read_anew();
        if let Some(list) = snapshot.member_list.as_ref().filter(|_| snapshot.assumes_default_settings()) {
            let count = SupposedSetting::SynchronousNodeCount(list.standbys.len() as i128);
            let has_sync_role = !list.standbys.is_empty() && !list.is_quorum;
            let by_roles = [SupposedSetting::SynchronousMode, count];
            world.suppose_config(if has_sync_role { &by_roles } else { &[] });
        }
        world
    }

    fn as_told(snapshot: &ClusterSnapshot, given: Given) -> Self {
        let mut keys = snapshot.dcs.as_ref().map(|dcs| dcs.keys.clone()).unwrap_or_default();
        if let Some(history) = snapshot.dcs.as_ref().filter(|dcs| dcs.is_list_of_members()).and_then(expected_history) {
            keys.entry("history".to_owned()).or_insert(history);
        }
        let leading = snapshot.leader().and_then(|leader| snapshot.rest.get(leader)?.own(leader)).map(primary_answer);
        let newest = Behaviours::of(PatroniVersion::newest());
        let deciding = snapshot.deciding_release(given).or_else(|| snapshot.possible_releases().pop());
        let deciding = deciding.unwrap_or_else(PatroniVersion::newest);
        let (config_key, config) = config_in(keys.remove("config"));
        let stored = config.clone();
        let timing = LazyCell::new(|| GlobalConfig::read(stored.as_deref(), newest));
        let streaming = leading.as_ref().and_then(streaming_from);
        let streams = |name: &str| Some(streaming.as_ref()?.contains(&name.to_ascii_lowercase()));
        let states = snapshot.member_states();
        let mut nodes: BTreeMap<String, WorldNode> = snapshot
            .member_names()
            .into_iter()
            .map(|name| {
                let stated = evidence::Node::of(Some(snapshot), Some(name), None, given);
                let load = |key: &DcsKey| Member::load(name, &key.value.0, key.json.as_deref(), newest);
                let member = stated.key.map(load);
                let release = stated.release.counts().unwrap_or(Statement { value: deciding, origin: Origin::Assumed });
                let release = (release.value, release.origin);
                let member = member.as_ref().zip(stated.key);
                let is_stated = |fact: OfMember| snapshot.assumed.iter().any(|it| it.of_member(name) == Some(&fact));
                let (is_down, is_silent) = (is_stated(OfMember::State(DOWN)), is_stated(OfMember::Reachable(false)));
                let unreached = match (stated.rest, member) {
                    _ if is_down || is_silent => None,
                    (Some(RestAnswer::Unreachable { reason, .. }), Some((member, key))) => {
                        let is_listed = streams(name);
                        let is_gone = snapshot.leader() == Some(name) && snapshot.feeds_nobody();
                        Unreached::judge(reason, member, key, is_listed, &timing).filter(|_| !is_gone)
                    }
                    _ => None,
                };
                let mut node = node(name, member, stated.rest, unreached, release);
                if is_silent && !is_down {
                    node.local = local_by_key(member.map(|(member, _)| member));
                }
                // A key still says "streaming" until the member's next loop.
                let own = states.get(name).and_then(|it| it.streams());
                if node.streaming == Some(true)
                    && own == Some(false)
                    && snapshot.assumed.iter().all(|it| it.of_member(name).is_none())
                {
                    node.streaming = Some(false);
                }
                if node.streaming.is_none() {
                    // The leader does not list a member that replicates from another one.
                    let cascades = node
                        .local
                        .tags
                        .replicatefrom
                        .as_deref()
                        .is_some_and(|it| it != name && snapshot.leader() != Some(it));
                    let listed = streams(name);
                    node.streaming = listed.filter(|is_listed| *is_listed || !cascades);
                }
                node.stalled_seconds =
                    snapshot.is_read_at_once.then(|| snapshot.stalled_seconds(name, &timing)).flatten();
                // With a leader key the primary is back at the DCS, or lost: nobody follows it any more.
                node.local.in_failsafe &= snapshot.leader().is_none();
                (name.to_owned(), node)
            })
            .collect();
        // Since 3.0.4, patronictl shows a replica as "running" only if it is not streaming.
        let is_table = snapshot.dcs.as_ref().is_some_and(|dcs| dcs.is_list_of_members());
        if is_table && nodes.values().any(|node| node.streaming == Some(true)) {
            let replicas =
                nodes.iter_mut().filter(|(name, node)| snapshot.leader() != Some(name) && node.local.running);
            for (_, node) in replicas.filter(|(_, node)| node.version.0 >= PatroniVersion::new(3, 0, 4)) {
                node.streaming.get_or_insert(false);
            }
        }
        let patronictl = match (given.patroni, &snapshot.patronictl_version) {
            (Some(version), _) => (version, Origin::CommandLine),
            (None, Some(text)) if text.parse::<PatroniVersion>().is_ok() => {
                (text.parse().expect("it has just been parsed"), Origin::Input)
            }
            _ => (deciding, Origin::Assumed),
        };
        let now = given.now.or(snapshot.taken_at).or_else(|| snapshot.last_seen()).unwrap_or(0.0);
        let shown_settings = Arc::new(snapshot.dcs.as_ref().map(|dcs| dcs.settings.clone()).unwrap_or_default());
        let config = config.or_else(|| (!shown_settings.entries.is_empty()).then(|| Arc::clone(&shown_settings)));
        Self {
            scope: snapshot.name().to_owned(),
            target: snapshot.command_target(None).into(),
            namespace: snapshot.namespace.clone(),
            nodes,
            now,
            config_key,
            dcs_servers: Arc::new(DcsServers::of(snapshot)),
            loses_hosts: false,
            receives_enough: false,
            retries_suffice: false,
            voided: snapshot.voided.as_slice().into(),
            lag_rounding_bytes: snapshot.dcs.as_ref().map_or(0, |dcs| dcs.lag_rounding_bytes),
            has_derived_quorum: snapshot.derived_quorum().is_some(),
            member_keys_expire: snapshot.dcs.as_ref().is_none_or(|dcs| dcs.kind != DcsKind::Kubernetes),
            leader: snapshot.leader().map(str::to_owned),
            former_leader: None,
            patronictl,
            flipped: None,
            cuts: snapshot.assumed.iter().filter_map(|assumed| assumed.cut().cloned()).collect(),
            keys: Arc::new(keys),
            config,
            shown_settings,
            changes: Vec::new(),
            readings: BTreeMap::new(),
        }
    }

    /// What a node reads; it must be one of this world, or of one in which the nodes have the same releases.
    pub fn read_by(&self, node: &WorldNode) -> &Reading {
        &self.readings[&node.version.0]
    }

    /// What a release reads of `/config`, if that is usable and somebody runs the release.
    pub fn stored_config(&self, release: PatroniVersion) -> Option<&GlobalConfig> {
        Some(&self.readings.get(&release).filter(|_| self.config_key == ConfigKey::Usable)?.config)
    }

    /// The members of each site that one of them reports.
    pub fn sites(&self) -> BTreeMap<&str, Vec<String>> {
        let mut sites: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (name, node) in &self.nodes {
            if let Some(site) = &node.local.site {
                sites.entry(site).or_default().push(name.clone());
            }
        }
        sites
    }

    /// What patronictl reads.
    pub fn read_by_patronictl(&self) -> &Reading {
        &self.readings[&self.patronictl.0]
    }

    /// What the leader reads; without a leader, what patronictl does.
    pub fn read_by_leader(&self) -> &Reading {
        &self.readings[&self.leader_version()]
    }

    /// The leader's release; without a leader, that of patronictl.
    pub fn leader_version(&self) -> PatroniVersion {
        self.leader().and_then(|leader| self.nodes.get(leader)).map_or(self.patronictl.0, |node| node.version.0)
    }

    /// The nodes whose version neither an input nor the user states.
    pub fn with_assumed_version(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().filter(|(_, node)| node.version.1 == Origin::Assumed).map(|(name, _)| name.as_str())
    }

    /// A tag as a member's key has it.
    pub fn published_tag(&self, name: &str, tag: &str) -> Option<&Node> {
        self.keys.get(&format!("members/{name}"))?.json.as_deref()?.at(&["tags", tag])
    }

    /// Whether `/history` is known.
    pub fn has_history(&self) -> bool {
        self.keys.contains_key("history")
    }

    /// Whether a member certainly lags by more than `maximum_lag_on_failover` at the position that it has reported.
    pub fn is_lagging(&self, name: &str) -> bool {
        let reading = self.read_by_leader();
        let (Some(node), Ok(cluster)) = (self.nodes.get(name), reading.cluster()) else { return false };
        let lag = Lag::of(cluster.last_lsn - node.local.lsn, self.lag_rounding_bytes);
        0 < node.local.lsn && reading.config().maximum_lag_on_failover < lag.least_bytes
    }

    /// The name in `/leader`.
    pub fn leader(&self) -> Option<&str> {
        self.leader.as_deref()
    }

    /// The leader, if it is dead while its key lives: it was queried, and neither Patroni nor PostgreSQL shows any sign of life.
    pub fn dead_leader(&self) -> Option<&str> {
        let is_dead = |node: &WorldNode| {
            let was_queried = node.status_origin == Origin::Rest || node.unreached.is_some();
            was_queried && !node.serves_api && !node.local.running
        };
        self.leader().filter(|leader| self.nodes.get(*leader).is_some_and(is_dead))
    }

    /// Whether this node has led last, and so has all WAL: by `/sync`, or because the lock is only supposed to be free.
    pub fn has_led(&self, name: &str) -> bool {
        let is_in_sync = || self.read_by_leader().cluster().is_ok_and(|cluster| cluster.sync.leader_matches(name));
        self.leader.is_none() && (self.former_leader.as_deref() == Some(name) || is_in_sync())
    }

    /// The release of patronictl.
    pub fn patronictl_version(&self) -> PatroniVersion {
        self.patronictl.0
    }

    /// Where the release of patronictl comes from.
    pub fn patronictl_origin(&self) -> &Origin {
        &self.patronictl.1
    }

    /// Supposes that `/leader` names a member.
    pub fn suppose_leader(&mut self, name: &str) {
        self.leader = Some(name.to_owned());
        self.change(Change::Leader(name.to_owned()));
    }

    /// Supposes that nobody has the leader lock.
    pub fn suppose_lock_is_free(&mut self) {
        self.former_leader = self.leader.take().or(self.former_leader.take());
        self.change(Change::LockIsFree);
    }

    /// Supposes that the leader key has expired. The leader's member key has the same lease, and is gone with it.
    pub fn suppose_leader_expired(&mut self) {
        if let Some(leader) = self.leader.clone().filter(|_| self.member_keys_expire) {
            self.change(Change::Expired(leader));
        }
        self.suppose_lock_is_free();
    }

    /// Whether a finding denies that acknowledged commits are safe.
    pub fn can_lose_commits(&self) -> bool {
        self.voided.iter().any(|voided| voided.guarantee == Guarantee::NoDataLoss)
    }

    /// Supposes a request in `/failover`.
    pub fn suppose_request(&mut self, request: FailoverKey) {
        self.change(Change::Request(request));
    }

    /// Supposes that `/status` holds this position, bytes.
    pub fn suppose_position(&mut self, bytes: i128) {
        self.change(Change::Position(bytes));
    }

    /// Supposes that the leader is less far ahead of everybody, bytes.
    pub fn suppose_less_lag(&mut self, bytes: i128) {
        self.change(Change::LessLag(bytes));
        if let Some(leader) = self.leader.as_ref().and_then(|leader| self.nodes.get_mut(leader)) {
            leader.local.lsn = leader.local.lsn.saturating_sub(bytes).max(0);
        }
    }

    /// Supposes another value of `/sync`; `None`: that there is no such key.
    pub fn suppose_sync(&mut self, key: Option<SyncKey>) {
        self.change(Change::Sync(key));
    }

    /// Supposes that `/failsafe` lists all members, as the leader writes it.
    pub fn suppose_failsafe(&mut self) {
        self.change(Change::Failsafe);
    }

    /// Supposes another `quorum` in `/sync`.
    pub fn suppose_quorum(&mut self, quorum: i128) {
        self.change(Change::Quorum(quorum));
    }

    /// Supposes the dynamic configuration of another snapshot.
    pub fn suppose_config_of(&mut self, snapshot: &ClusterSnapshot) {
        let key = snapshot.dcs.as_ref().and_then(|dcs| dcs.keys.get("config").cloned());
        (self.config_key, self.config) = config_in(key);
        self.read_config();
    }

    /// The dynamic configuration as far as it is known.
    pub fn settings(&self) -> Arc<Mapping> {
        self.config.clone().unwrap_or_default()
    }

    /// Whether the value of a setting is known without `/config`.
    pub fn shows_setting(&self, name: &str) -> bool {
        self.shown_settings.get(name).is_some()
    }

    /// Supposes that `/config` holds these settings and those that are known without it, and no others.
    pub fn suppose_config(&mut self, settings: &[SupposedSetting]) {
        self.config = Some(Arc::clone(&self.shown_settings));
        self.suppose_settings(settings);
    }

    /// Supposes other values of these settings, if there is a dynamic configuration.
    pub fn suppose_settings(&mut self, settings: &[SupposedSetting]) {
        let Some(config) = &mut self.config else { return };
        let entries = settings.iter().map(|setting| setting.entry()).map(|(name, value)| Entry {
            key: supposed(Value::String(name.into())),
            value: supposed(value),
            merged: false,
        });
        Arc::make_mut(config).entries.extend(entries);
        self.read_config();
    }

    /// Supposes that `check_timeline` is on, if there is a dynamic configuration.
    pub fn suppose_check_timeline(&mut self) {
        let Some(config) = &mut self.config else { return };
        let (key, value) = (supposed(Value::String("check_timeline".into())), supposed(Value::Bool(true)));
        Arc::make_mut(config).entries.push(Entry { key, value, merged: false });
        self.read_config();
    }

    /// Supposes that `/history` leads up to this timeline.
    pub fn suppose_timeline(&mut self, timeline: i128) {
        self.change(Change::Timeline(timeline));
    }

    /// Supposes that a node publishes these tags.
    pub fn suppose_tags(&mut self, name: &str, tags: &Value) {
        let tags = Arc::new(supposed(tags.clone()));
        self.change(Change::Tags { name: name.to_owned(), tags: Arc::clone(&tags) });
        let Some(node) = self.nodes.get_mut(name) else { return };
        let newest = Tags::read(Some(&tags), Behaviours::of(PatroniVersion::newest()));
        node.published = published(Some(&newest));
        if let MemberStatus::Reachable { tags, .. } = &mut node.status {
            *tags = newest;
        }
        if let Some(Value::Mapping(answer)) = node.answer.as_mut().map(|answer| &mut Arc::make_mut(answer).value) {
            let key = supposed(Value::String("tags".into()));
            answer.entries.push(Entry { key, value: Node::clone(&tags), merged: false });
        }
        for reading in self.readings.values_mut() {
            reading.answer(name, node.status_for(reading.behaviours));
        }
        self.derive_own_tags();
    }

    /// Supposes that a node publishes a false value for this tag beside its other ones.
    pub fn suppose_freed(&mut self, name: &str, restriction: Restriction) {
        self.change(Change::Freed(name.to_owned(), restriction));
        let Some(node) = self.nodes.get_mut(name) else { return };
        node.local.tags = node.local.tags.clone().with(restriction, false);
        node.published = node.published.clone().with(restriction, false);
        let mut status = node.status.clone();
        if let MemberStatus::Reachable { tags: Ok(tags), .. } = &mut status {
            *tags = tags.clone().with(restriction, false);
        }
        self.suppose_answer(name, status);
    }

    /// Supposes that a node runs as a replica that streams, with its WAL up to this position, bytes. One that has no member key gets
    /// one again.
    pub fn suppose_returned(&mut self, name: &str, bytes: i128) {
        self.changes.retain(|change| !matches!(change, Change::Expired(expired) if expired == name));
        let path = format!("members/{name}");
        let known = self.keys.get(&path).and_then(|key| key.json.as_deref()).and_then(Node::as_mapping);
        let mut fields = known.cloned().unwrap_or_default();
        let mut put = |field: &str, value: Value| {
            fields.entries.push(Entry {
                key: supposed(Value::String(field.into())),
                value: supposed(value),
                merged: false,
            });
        };
        if known.is_none_or(|known| known.get("api_url").is_none()) {
            put("api_url", Value::String(format!("http://{name}/").into()));
        }
        let timeline = self.nodes.values().filter_map(|node| node.local.timeline).max();
        put("timeline", timeline.map_or(Value::Null, Value::Int));
        put("state", PostgresState::Running.into());
        put("role", MemberRole::Replica.into());
        put("replication_state", ReplicationState::Streaming.into());
        put("xlog_location", Value::Int(bytes));
        let json = Some(supposed(Value::Mapping(fields)));
        let key = DcsKey::new(NOWHERE, String::new(), json);
        let version = self.nodes.get(name).map_or((self.leader_version(), Origin::Assumed), |node| node.version);
        let member = Member::load(name, "", key.json.as_deref(), Behaviours::of(PatroniVersion::newest()));
        let node = node(name, Some((&member, &key)), None, None, version);
        self.nodes.insert(name.to_owned(), node);
        Arc::make_mut(&mut self.keys).insert(path, key);
        self.readings.clear();
        self.read_anew();
    }

    /// Supposes another answer of a node's REST API.
    pub fn suppose_answer(&mut self, name: &str, status: MemberStatus) {
        let Some(node) = self.nodes.get_mut(name) else { return };
        for reading in self.readings.values_mut() {
            reading.answer(name, status.clone());
        }
        node.status = status;
        (node.answer, node.primary, node.is_stopping) = (None, None, false);
    }

    /// Supposes that a standby has received WAL up to this position at least, bytes.
    pub fn suppose_received(&mut self, name: &str, bytes: i128) {
        let Some(node) = self.nodes.get_mut(name) else { return };
        node.local.lsn = node.local.lsn.max(bytes);
        let mut status = node.status.clone();
        if let MemberStatus::Reachable { in_recovery: true, wal_position, .. } = &mut status
            && *wal_position < bytes
        {
            *wal_position = bytes;
            self.suppose_answer(name, status);
        }
    }

    /// Supposes that a node is gone, and with it the answers at the addresses of members that lead to it.
    pub fn suppose_lost(&mut self, name: &str) {
        let led_there: Vec<String> = self.led_to(name).map(str::to_owned).collect();
        if let Some(node) = self.nodes.get_mut(name) {
            node.local.running = false;
        }
        self.suppose_silent(name, Silence::Lost);
        led_there.iter().for_each(|other| self.suppose_silent(other, Silence::Lost));
    }

    /// The other members at whose addresses this one answers.
    pub fn led_to(&self, name: &str) -> impl Iterator<Item = &str> {
        let others = self.nodes.iter().filter(move |(other, _)| other.as_str() != name);
        others.filter(move |(_, node)| node.answered_by() == Some(name)).map(|(other, _)| other.as_str())
    }

    /// Supposes that a node's REST API does not answer.
    pub fn suppose_silent(&mut self, name: &str, why: Silence) {
        self.suppose_answer(name, MemberStatus::Unreachable(why));
        if let Some(node) = self.nodes.get_mut(name) {
            node.serves_api = false;
        }
    }

    /// Supposes that `behaviour` is the other way round in every release, to find out whether it decides.
    pub fn flip(&mut self, behaviour: Behaviour) {
        self.flipped = Some(behaviour);
        self.readings.clear();
        self.read_anew();
    }

    /// Supposes another release of the nodes that `is_meant` picks by name and facts.
    pub fn suppose_release(&mut self, version: PatroniVersion, is_meant: impl Fn(&str, &WorldNode) -> bool) {
        for (name, node) in &mut self.nodes {
            if is_meant(name, node) {
                node.version.0 = version;
            }
        }
        self.read_anew();
    }

    /// Supposes another release of patronictl.
    pub fn suppose_patronictl(&mut self, version: PatroniVersion) {
        self.patronictl.0 = version;
        self.read_anew();
    }

    fn behaviours(&self, version: PatroniVersion) -> Behaviours {
        let behaviours = Behaviours::of(version);
        self.flipped.map_or(behaviours, |flipped| behaviours.flipped(flipped))
    }

    fn change(&mut self, change: Change) {
        self.readings.values_mut().for_each(|reading| reading.change(&change));
        self.changes.push(change);
    }

    fn read_config(&mut self) {
        for reading in self.readings.values_mut() {
            reading.config = Arc::new(GlobalConfig::read(self.config.as_deref(), reading.behaviours));
        }
    }

    /// Reads everything for the releases that are new, and derives what depends on the release of a node.
    fn read_anew(&mut self) {
        let releases: BTreeSet<PatroniVersion> =
            self.nodes.values().map(|node| node.version.0).chain([self.patronictl.0]).collect();
        let known = std::mem::take(&mut self.readings);
        for version in releases {
            let behaviours = self.behaviours(version);
            let is_alike = |reading: &&Reading| reading.behaviours == behaviours;
            let alike = self.readings.values().chain(known.values()).find(is_alike).cloned();
            let reading = alike.unwrap_or_else(|| self.reading(behaviours));
            self.readings.insert(version, reading);
        }
        self.derive_own_tags();
    }

    /// What a release with `behaviours` reads.
    fn reading(&self, behaviours: Behaviours) -> Reading {
        let mut cluster = Cluster::load(self.keys.as_ref(), behaviours).map(Arc::new);
        self.changes.iter().for_each(|change| change.apply(&mut cluster, behaviours));
        let mut answers = Answers::with_cuts(self.cuts.clone());
        for (name, node) in &self.nodes {
            answers.set(name, node.status_for(behaviours));
        }
        if let Ok(cluster) = &cluster {
            let members = cluster.members.iter();
            answers.locate(members.filter_map(|member| Some((member.name.as_str(), member.api_url.as_deref()?))));
        }
        let config = Arc::new(GlobalConfig::read(self.config.as_deref(), behaviours));
        Reading { behaviours, cluster, config, answers: Arc::new(answers) }
    }

    fn derive_own_tags(&mut self) {
        for node in self.nodes.values_mut() {
            let behaviours = self.readings[&node.version.0].behaviours;
            node.local.tags = node.published.clone().of_own_process(behaviours);
        }
    }
}

/// `/history` as the leader writes it after its promotion: up to the timeline before its own.
fn expected_history(dcs: &Dcs) -> Option<DcsKey> {
    let leader = dcs.keys.get("leader")?;
    let timeline = dcs.keys.get(&format!("members/{}", leader.value.0))?.json.as_deref()?.get("timeline")?;
    let before = python::int(&timeline.value)? - 1;
    let line = supposed(Value::Sequence(vec![supposed(Value::Int(before))]));
    let lines = if 0 < before { vec![line] } else { Vec::new() };
    let value = RawValue(format!("{lines:?}"));
    Some(DcsKey { value, json: Some(supposed(Value::Sequence(lines)).into()), ..leader.clone() })
}

/// The dynamic configuration in `/config`.
fn config_in(key: Option<DcsKey>) -> (ConfigKey, Option<Arc<Mapping>>) {
    match key.map(|key| key.json.map(|json| Arc::unwrap_or_clone(json).value)) {
        None => (ConfigKey::Absent, None),
        Some(Some(Value::Mapping(config))) => (ConfigKey::Usable, Some(Arc::new(config))),
        Some(_) => (ConfigKey::Unusable, None),
    }
}

/// A value that stands nowhere.
fn supposed(value: Value) -> Node {
    Node { value, span: Span::new(NOWHERE, 0, 0), style: Style::Plain }
}

fn node(
    name: &str,
    member: Option<(&Member, &DcsKey)>,
    rest: Option<&RestAnswer>,
    unreached: Option<Unreached>,
    version: (PatroniVersion, Origin),
) -> WorldNode {
    // Of a member that may run, its key tells more than a reader that did not get there.
    let rest = rest.filter(|_| unreached.is_none());
    // A reader of its URL gets the answer from there; only its own answer is about its own process.
    let json = rest.and_then(|rest| rest.own(name));
    let read = |answer: Option<&Node>| MemberStatus::read(answer, Behaviours::of(PatroniVersion::newest()));
    let silent = |why: Silence| (MemberStatus::Unreachable(why), None, false);
    let ((status, answer, serves_api), status_origin) = match (rest, member) {
        (Some(RestAnswer::Answered { json, .. }), _) => ((read(json.as_ref()), json.clone(), true), Origin::Rest),
        (Some(RestAnswer::Unreachable { reason, .. }), _) => (silent(Silence::Failed(reason.clone())), Origin::Rest),
        (None, Some((member, key))) => {
            let answer = answer_by_key(member, key, version.0);
            ((read(Some(&answer)), Some(answer), true), Origin::Assumed)
        }
        (None, None) => (silent(Silence::NoKey(name.to_owned())), Origin::Assumed),
    };
    let member = member.map(|(member, _)| member);
    let mut local = match json {
        Some(json) if status.has_failed_query() => local_after_failed_query(json, &status, member),
        Some(json) => local_by_rest(json, &status),
        None => local_by_key(member),
    };
    // A node that was queried and did not answer counts as dead until it answers.
    local.running &= !matches!(rest, Some(RestAnswer::Unreachable { .. }));
    let replication_state = json.and_then(ReplicationState::of).or_else(|| member?.replication_state.clone());
    let streaming = replication_state.as_ref().map(|state| *state == ReplicationState::Streaming);
    let is_paused = json.and_then(|json| json.at(&["xlog", "paused"])).is_some_and(|node| python::truthy(&node.value));
    let restores = replication_state == Some(ReplicationState::InArchiveRecovery) && !is_paused;
    let published = local.tags.clone();
    let shows_postgresql = status_origin == Origin::Rest && !status.has_failed_query();
    let primary = answer.as_ref().filter(|_| shows_postgresql).map(primary_answer);
    let is_stopping = answer.as_ref().and_then(PostgresState::of) == Some(PostgresState::Stopping);
    let answer = answer.map(Arc::new);
    WorldNode {
        version,
        status,
        answer,
        status_origin,
        serves_api,
        is_stopping,
        local,
        published,
        streaming,
        restores,
        unreached,
        stalled_seconds: None,
        primary,
    }
}

/// What the REST API of a member of the release `version` would answer if its key in the DCS is up to date.
///
/// While PostgreSQL does not take connections, the answer is its state and role.
///
/// Source: patroni/api.py, `RestApiHandler.get_postgresql_status`, and patroni/ha.py, `Ha.touch_member`, 2.0.0 to 4.1.5.
fn answer_by_key(member: &Member, key: &DcsKey, version: PatroniVersion) -> Node {
    let span = Span::new(key.source, 0, 0);
    let node = |value: Value| Node { value, span, style: Style::Plain };
    let mut answer = Mapping::default();
    let put = |mapping: &mut Mapping, name: &str, value: Value| {
        let key = node(Value::String(name.into()));
        mapping.entries.push(Entry { key, value: node(value), merged: false });
    };
    let state = member.state.clone().unwrap_or(PostgresState::Running);
    let role = match &member.role {
        // A primary that does not hold the lock yet, or any more, is called so in its key alone.
        Some(MemberRole::Promoted) if version < PatroniVersion::new(4, 0, 0) => MemberRole::Master,
        Some(MemberRole::Promoted) => MemberRole::Primary,
        role => role.clone().unwrap_or(MemberRole::Replica),
    };
    put(&mut answer, "state", state.clone().into());
    put(&mut answer, "role", role.clone().into());
    if state == PostgresState::Running || (state.has_postmaster() && member.lsn.is_some()) {
        let mut wal = Mapping::default();
        match role {
            // That a primary has a position makes it one; nobody reads which.
            MemberRole::Master | MemberRole::Primary => {
                put(&mut wal, "location", Value::Int(member.lsn.unwrap_or(0).max(1)))
            }
            _ => {
                let received = member.lsn.unwrap_or(0);
                let replayed = key.json.as_deref().and_then(|json| python::int(&json.get("replay_lsn")?.value));
                put(&mut wal, "received_location", Value::Int(received));
                put(&mut wal, "replayed_location", Value::Int(replayed.map_or(received, |lsn| lsn.min(received))));
            }
        }
        put(&mut answer, "xlog", Value::Mapping(wal));
        if let Some(timeline) = member.timeline {
            put(&mut answer, "timeline", Value::Int(timeline));
        }
    }
    if let Some(site) = &member.site {
        put(&mut answer, "site", Value::String(site.as_str().into()));
    }
    if let Some(tags) = key.json.as_deref().and_then(|json| json.get("tags")) {
        put(&mut answer, "tags", tags.value.clone());
    }
    node(Value::Mapping(answer))
}

fn local_by_key(member: Option<&Member>) -> LocalState {
    let state = member.and_then(|member| member.state.clone()).unwrap_or(PostgresState::Running);
    let role = member.and_then(|member| member.role.clone());
    LocalState {
        running: member.is_some() && state.has_postmaster(),
        starting: state == PostgresState::Starting,
        primary: matches!(role, Some(MemberRole::Master | MemberRole::Primary | MemberRole::Promoted)),
        timeline: member.and_then(|member| member.timeline),
        lsn: member.and_then(|member| member.lsn).unwrap_or(0),
        watchdog_healthy: true,
        in_failsafe: false,
        system_identifier: String::new(),
        server_version: None,
        tags: published(member.map(|member| &member.tags)),
        site: member.and_then(|member| member.site.clone()),
        follows_source: role == Some(MemberRole::StandbyLeader),
    }
}

fn local_by_rest(json: &Node, status: &MemberStatus) -> LocalState {
    let state = PostgresState::of(json).unwrap_or(PostgresState::Running);
    let int = |node: Option<&Node>| node.and_then(|node| python::int(&node.value));
    let wal = json.get("wal").filter(|node| python::truthy(&node.value)).or_else(|| json.get("xlog"));
    let written = int(wal.and_then(|wal| wal.get("location")));
    let role = MemberRole::of(json);
    let (tags, watchdog_failed) = match status {
        MemberStatus::Reachable { tags, watchdog_failed, .. } => (published(Some(tags)), *watchdog_failed),
        MemberStatus::Unreachable(_) => {
            let tags = Tags::read(json.get("tags"), Behaviours::of(PatroniVersion::newest()));
            (published(Some(&tags)), false)
        }
    };
    LocalState {
        running: state.has_postmaster(),
        starting: state == PostgresState::Starting,
        primary: state == PostgresState::Running
            && (written.is_some() || role.as_ref().is_some_and(MemberRole::is_primary)),
        timeline: int(json.get("timeline")).filter(|timeline| *timeline != 0),
        lsn: written.unwrap_or_else(|| status.wal_position()),
        watchdog_healthy: !watchdog_failed,
        in_failsafe: json.get("failsafe_mode_is_active").is_some_and(|node| python::truthy(&node.value)),
        system_identifier: json.get("database_system_identifier").and_then(Node::as_str).unwrap_or_default().to_owned(),
        server_version: int(json.get("server_version")).and_then(|version| u32::try_from(version).ok()),
        tags,
        site: site_in(json.get("site")),
        follows_source: role == Some(MemberRole::StandbyLeader),
    }
}

/// Such an answer says nothing about PostgreSQL. The member key does, because the HA loop writes it from its own query.
fn local_after_failed_query(json: &Node, status: &MemberStatus, member: Option<&Member>) -> LocalState {
    let LocalState { running, starting, primary, timeline, lsn, .. } = local_by_key(member);
    LocalState { running, starting, primary, timeline, lsn, ..local_by_rest(json, status) }
}

/// The tags of a node's own configuration, which are those that it publishes; none where they cannot be read.
fn published(tags: Option<&Result<Tags, Raised>>) -> Tags {
    tags.and_then(|tags| tags.as_ref().ok()).cloned().unwrap_or_default()
}

fn primary_answer(json: &Node) -> PrimaryAnswer {
    let row = |row: &Node| {
        let text = |field: &str| row.get(field).and_then(Node::as_str).unwrap_or_default().to_owned();
        ReplicationRow {
            application_name: text("application_name"),
            state: ReplicationState::of_row(row).unwrap_or_default(),
            sync_state: text("sync_state"),
        }
    };
    let server_version = json.get("server_version").and_then(|version| python::int(&version.value));
    let rows = json.get("replication").and_then(Node::as_sequence);
    PrimaryAnswer {
        server_version: server_version.and_then(|version| u32::try_from(version).ok()),
        replication: rows.map(|rows| rows.iter().map(row).collect()),
    }
}

/// The names, in lower case, that the leader's REST answer lists as streaming from it; `None` without such a list.
fn streaming_from(leading: &PrimaryAnswer) -> Option<BTreeSet<String>> {
    let rows = leading.replication.as_ref()?.iter().filter(|row| row.state == ReplicationState::Streaming);
    Some(rows.map(|row| row.application_name.to_ascii_lowercase()).collect())
}
