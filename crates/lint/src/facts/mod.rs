//! What rules look at: the input put together cluster by cluster, for Rust functions and for Jinja expressions.

pub mod missing;
pub(crate) mod probes;
pub(crate) mod proxies;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use minijinja::Value;

use patrolint_decision::change::promotion::members_with_roles;
use patrolint_decision::quorum::situation::Situation;
use patrolint_decision::sketch;
use patrolint_decision::sketch::ClusterSketch;
use patrolint_evidence::deployed::DeployedCluster;
use patrolint_evidence::member_record::MemberRecord;
use patrolint_evidence::node_configuration::NodeConfiguration;
use patrolint_evidence::snapshot::node::{Given, Node};
use patrolint_evidence::snapshot::operators::Managed;
use patrolint_evidence::snapshot::pins::common_release;
use patrolint_evidence::snapshot::{
    AccessFile, ClusterSnapshot, Dcs, LocalConfiguration, ReadFrom, RestAnswer, Snapshot,
};
use patrolint_evidence::upkeep::replay_backlog_bytes;
use patrolint_evidence::world::World;
use patrolint_formats::dcs_server::DcsServer;
use patrolint_formats::forms::content::ViewKind;
use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::PostgresState;
use patrolint_model::cluster::{Cluster, MemberStatus, Raised, site_in};
use patrolint_model::config::effective::Effective;
use patrolint_model::config::global::{DEFAULT_LOOP_WAIT, DEFAULT_RETRY_TIMEOUT, DEFAULT_TTL, GlobalConfig};
use patrolint_model::config::spot::Spot;
use patrolint_model::postgresql::server::Server;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Mapping, Node as Tree, Span};
use patrolint_model::syntax::{python, tree};
use patrolint_model::version::PatroniVersion;
use patrolint_repositories::services::{ServiceKind, Site, SiteKind};

use crate::expression::{extended, mapping, secret_value};
use crate::facts::missing::{MissingFact, MissingKind};
use crate::facts::probes::ProbeFacts;
use crate::facts::proxies::DeployedProxy;
use crate::functions::fault::WrongValue;
use crate::pages::page::{Each, Need};

/// Findings quote a member's state many times. Patroni's own states have a few words.
const MAX_STATE_BYTES: usize = 200;

/// One cluster with its nodes' configurations; a configuration of an unknown cluster is a scene of its own.
pub(crate) struct Scene<'a> {
    /// Everything that was read.
    pub snapshot: &'a Snapshot,
    /// What is known of the running cluster: the DCS, REST answers; `None` when there are configuration files alone.
    pub cluster: Option<&'a ClusterSnapshot>,
    /// The nodes' configuration files.
    pub configurations: Vec<&'a LocalConfiguration>,
    /// The sites at which the repository deploys these nodes.
    pub deployed: Vec<DeployedCluster<'a>>,
    /// The cluster as Patroni loads it from the DCS, or why it cannot; `None` without a DCS snapshot.
    pub loaded: Option<Result<Cluster, Raised>>,
    /// The release that decides for the cluster: the one given, else the leader's, else the newest that a member reports.
    pub patroni: Option<PatroniVersion>,
    /// The same, if every member and the leader are known to run it.
    pub only_release: Option<PatroniVersion>,
    /// The versions that every node counts as, if they were given.
    pub given: Given,
    settles_state: bool,
    /// Whether this is the first cluster of the input, at which rules on all of it are judged.
    is_first: bool,
    /// Whether it is a dynamic configuration or a file of PostgreSQL by itself, to which nothing else belongs.
    pub is_draft: bool,
    /// Whether its cluster was derived from a sketch, and not observed.
    pub(crate) is_derived: bool,
    /// The resource of the operator that runs the cluster.
    pub(crate) managed: Option<&'a Managed>,
    /// The clusters of the input by their system identifier, and by whether they are standby clusters.
    relatives: Arc<Relatives<'a>>,
    /// That file of PostgreSQL.
    access_file: Option<AccessFile>,
    /// What expressions see in every subject.
    base: Value,
    members: BTreeMap<String, Value>,
    probes: ProbeFacts,
    /// The configuration files in the same order, as expressions see them.
    files: Vec<Value>,
    /// What the daemons use, by the file of the configuration, which several nodes may share; assembled at first use.
    effective: HashMap<SourceId, Vec<LazyEffective<'a>>>,
    /// The nodes by the replication slots that Patroni gives them, from files and member keys, each with the place of its name;
    /// filled in by the rule that reads it.
    pub slots: OnceLock<HashMap<String, (&'a str, Span)>>,
    /// The version of PostgreSQL in the cluster; found at first use.
    postgres: OnceLock<Option<PostgresVersion>>,
    /// How many members have a name, in lower case; filled in by the rule that reads it.
    pub namesakes: OnceLock<HashMap<Cow<'a, str>, usize>>,
    /// Whether it is a trial on one machine; filled in by the rule that reads it.
    pub lives_on_one_host: OnceLock<bool>,
    /// The names and addresses of the members that can send `POST /failsafe`; filled in by the rule that reads it.
    pub failsafe_senders: OnceLock<Vec<(String, String)>>,
    /// The dynamic configuration in the DCS, as expressions see it, and as Patroni reads it.
    dynamic: Option<(DynamicValues, GlobalConfig)>,
    /// The names of the member keys in order, each with its release.
    releases: Vec<(&'a str, Option<PatroniVersion>)>,
    /// What decisions start from; collected at first use.
    world: OnceLock<World>,
    records: OnceLock<BTreeMap<&'a str, MemberRecord>>,
}

type LazyEffective<'a> = (&'a LocalConfiguration, OnceLock<Result<Effective, Raised>>);

type Relatives<'a> = HashMap<(&'a str, bool), Vec<(&'a ClusterSnapshot, &'a Tree)>>;

/// The names under which expressions see a dynamic configuration.
type DynamicValues = [(&'static str, Value); 4];

/// Scope, if a file contains one, namespace, and the file that starts the whole cluster.
type ClusterName<'a> = (Option<&'a str>, &'a str, Option<SourceId>);

/// The dynamic configuration of a cluster, or the text that it would start with.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Dynamic<'a> {
    /// Its value, usually a mapping.
    pub node: &'a Tree,
    /// What to call it: `/config` or `bootstrap.dcs`.
    pub origin: &'static str,
}

/// Origin of the dynamic configuration in the DCS.
const STORED: &str = "/config";

/// All evaluations of a scene, by the kind that rules select.
pub(crate) struct Subjects<'a> {
    /// The cluster and its nodes.
    pub scene: &'a Scene<'a>,
    cluster: Vec<Subject<'a>>,
    members: Vec<Subject<'a>>,
    configurations: Vec<Subject<'a>>,
    /// The dynamic configuration in the DCS, if there is the key; without a value if it is no JSON.
    stored: Option<Subject<'a>>,
    /// The file of PostgreSQL, if the scene is one.
    access_file: Option<Subject<'a>>,
    sql: Vec<Subject<'a>>,
    hosts: Vec<Subject<'a>>,
    tools: Vec<Subject<'a>>,
    /// The subjects of `sql` as they would be as the leader; `None` if no member has settings for roles.
    promoted: Option<Vec<Subject<'a>>>,
    /// The files of HAProxy and PgBouncer that are deployed with the nodes.
    pub(crate) proxies: Vec<(DeployedProxy<'a>, Subject<'a>)>,
}

impl<'a> Subjects<'a> {
    /// Whether there are keys, and every file can be loaded and has none of them.
    pub fn lack(&self, keys: &[impl AsRef<str>]) -> bool {
        let is_loaded = |subject: &Subject<'_>| subject.configuration.is_some_and(|file| file.document.is_some());
        !keys.is_empty()
            && self.configurations.iter().all(|it| is_loaded(it) && !keys.iter().any(|key| it.has(key.as_ref())))
    }

    /// The subjects of one of `all` kinds that a rule selects. With configurations and dynamic configurations, a `bootstrap.dcs` is part of the
    /// former.
    pub fn of(&self, kind: Each, all: &[Each]) -> &[Subject<'a>] {
        match kind {
            Each::Cluster => &self.cluster,
            Each::Input if self.scene.is_first => &self.cluster,
            Each::Input => &[],
            Each::Members => &self.members,
            Each::Configurations => &self.configurations,
            // What the files would start a cluster with.
            Each::Dynamics if self.stored.is_none() && !all.contains(&Each::Configurations) => &self.configurations,
            Each::Dynamics => self.stored.as_slice(),
            Each::AccessFiles => self.access_file.as_slice(),
            Each::Sql => &self.sql,
            Each::Promoted => self.promoted.as_deref().unwrap_or(&self.sql),
            Each::Hosts => &self.hosts,
            Each::Tools => &self.tools,
        }
    }
}

/// What one evaluation of a rule is about.
pub(crate) struct Subject<'a> {
    /// The cluster around it.
    pub scene: &'a Scene<'a>,
    /// The member, with `each: members`.
    pub member: Option<&'a str>,
    /// The configuration file, with `each: configurations`.
    pub configuration: Option<&'a LocalConfiguration>,
    /// The file of PostgreSQL, with `each: access_files`.
    pub access_file: Option<AccessFile>,
    /// The dynamic configuration that counts here, if known.
    pub dynamic: Option<Dynamic<'a>>,
    /// The same as Patroni reads it.
    pub global: Option<GlobalConfig>,
    /// The names that expressions can use, a map.
    pub values: Value,
    release: OnceLock<Option<PatroniVersion>>,
    /// A bit for each [`Need`] that a rule has found to be met.
    met: AtomicU32,
    /// Its keys with their rows of the schema; filled in by the first rule that reads them.
    pub spots: OnceLock<Vec<Spot<'a>>>,
    /// What the schema does not allow; filled in by the first rule that reads it.
    pub wrong_values: OnceLock<Vec<WrongValue<'a>>>,
    /// The backends of its HAProxy; filled in by the first rule that reads them.
    pub backends: OnceLock<Result<Vec<Value>, Vec<MissingFact>>>,
}

/// What belongs to a scene. A scene takes many times the memory of its input, so each is made when it is judged.
#[derive(Clone)]
pub struct Outline<'a> {
    snapshot: &'a Snapshot,
    cluster: Option<&'a ClusterSnapshot>,
    configurations: Vec<&'a LocalConfiguration>,
    given: Given,
    is_first: bool,
    is_draft: bool,
    relatives: Arc<Relatives<'a>>,
    access_file: Option<AccessFile>,
}

impl<'a> Outline<'a> {
    /// Puts the input together.
    pub(crate) fn all(snapshot: &'a Snapshot, given: Given) -> Vec<Self> {
        let relatives = Arc::new(relatives(snapshot));
        let scene = |cluster, configurations| Self {
            snapshot,
            cluster,
            configurations,
            given,
            is_first: false,
            is_draft: false,
            relatives: Arc::clone(&relatives),
            access_file: None,
        };
        let mut by_name: BTreeMap<ClusterName<'_>, Vec<&LocalConfiguration>> = BTreeMap::new();
        for configuration in &snapshot.configurations {
            by_name.entry(cluster_name(snapshot, configuration)).or_default().push(configuration);
        }
        let mut scenes = Vec::new();
        let mut taken: BTreeSet<ClusterName<'_>> = BTreeSet::new();
        let with_keys = snapshot.clusters.iter().filter(|cluster| cluster.dcs.is_some());
        let scopes_with_keys: BTreeSet<&str> = with_keys.map(|cluster| cluster.scope.as_str()).collect();
        for cluster in &snapshot.clusters {
            let name = |started| (Some(cluster.scope.as_str()), cluster.namespace.as_str(), started);
            let is_known = cluster.dcs.is_some()
                || !cluster.rest.is_empty()
                || !cluster.sightings.is_empty()
                || !cluster.probes.is_empty();
            // Of several files that start a cluster of this name, none is known to have started this one.
            let started: BTreeSet<_> =
                by_name.range(name(None)..=name(Some(SourceId(u32::MAX)))).filter_map(|(name, _)| name.2).collect();
            let only = started.first().copied().filter(|_| is_known && started.len() == 1);
            let mut configurations = Vec::new();
            for started in [None].into_iter().chain(only.map(Some)) {
                let name = name(started);
                configurations.extend(by_name.get(&name).cloned().unwrap_or_default());
                taken.insert(name);
            }
            // Each Citus group has its own dynamic configuration. Files alone are compared across the groups.
            if cluster.group.is_some() && scopes_with_keys.contains(cluster.scope.as_str()) {
                configurations.retain(|configuration| configuration.fits_group(cluster.group));
            }
            if !is_known && configurations.is_empty() {
                continue;
            }
            scenes.push(scene(is_known.then_some(cluster), configurations));
        }
        // Those of no cluster in the order of the input; files without a scope each by itself.
        for configuration in &snapshot.configurations {
            let name = cluster_name(snapshot, configuration);
            match name.0 {
                None => scenes.push(scene(None, vec![configuration])),
                Some(_) if !taken.contains(&name) => {
                    let configurations = by_name.get(&name).cloned().unwrap_or_default();
                    taken.insert(name);
                    scenes.push(scene(None, configurations));
                }
                Some(_) => {}
            }
        }
        scenes.extend(snapshot.drafts.iter().map(|draft| Self { is_draft: true, ..scene(Some(draft), Vec::new()) }));
        if !snapshot.access_files.is_empty() {
            // Of the server that they belong to no more is known than what all others have in common.
            let mut versions = scenes.iter().filter_map(|it| postgres(it.cluster, &it.configurations, given));
            let first = versions.next().filter(|first| versions.all(|other| other.major() == first.major()));
            let given = Given { postgres: given.postgres.or(first).or(snapshot.settings_versions.postgres), ..given };
            let of_file =
                |file: &AccessFile| Self { is_draft: true, access_file: Some(*file), given, ..scene(None, Vec::new()) };
            scenes.extend(snapshot.access_files.iter().map(of_file));
        }
        if scenes.is_empty() && !snapshot.containers.is_empty() {
            scenes.push(Self { is_draft: true, ..scene(None, Vec::new()) });
        }
        if let Some(first) = scenes.first_mut() {
            first.is_first = true;
        }
        scenes
    }

    /// The outline of a cluster that is described in words, and of which there are no files.
    pub fn without_files(snapshot: &'a Snapshot) -> Self {
        Self {
            snapshot,
            cluster: None,
            configurations: Vec::new(),
            given: Given::default(),
            is_first: false,
            is_draft: false,
            relatives: Arc::default(),
            access_file: None,
        }
    }

    /// The clusters that its files would start; none if the input shows the running cluster.
    pub(crate) fn sketches(&self) -> Vec<ClusterSketch> {
        let Some(cluster) = self.cluster else {
            return sketch::files::of_configurations(self.snapshot, &self.configurations, self.release_of_files());
        };
        let is_running = |other: &ClusterSnapshot| other.scope == cluster.scope && other.has_own_state();
        if !self.is_draft || self.snapshot.clusters.iter().any(is_running) {
            return Vec::new();
        }
        let release = cluster.deciding_release(self.given).or(cluster.pinned.patroni);
        Vec::from_iter(sketch::files::of_resource(self.snapshot, cluster, release))
    }

    /// Whether a Compose file starts its nodes together with their etcd, so that the cluster has no other member and no past.
    pub(crate) fn is_self_contained(&self) -> bool {
        let has_etcd =
            |site: &Site| site.kind == SiteKind::Compose && site.services(ServiceKind::Etcd).next().is_some();
        let deployed = self.snapshot.deployed(&self.configurations);
        deployed.iter().any(|it| has_etcd(it.site) && it.nodes.len() == self.configurations.len())
    }

    /// The release that the user gave, or that the repository pins for all nodes.
    fn release_of_files(&self) -> Option<PatroniVersion> {
        let first = self.configurations.first();
        let of_settings = first.map_or(self.snapshot.settings_versions, |file| file.settings_versions);
        self.given.patroni.or(of_settings.patroni).or_else(|| common_release(&self.configurations))
    }
}

impl<'a> Scene<'a> {
    /// The scene of a cluster that was derived from a sketch.
    pub(crate) fn of_derived(outline: &Outline<'a>, cluster: &'a ClusterSnapshot) -> Self {
        let managed = outline.cluster.and_then(|described| described.managed.as_deref());
        let outline = Outline { cluster: Some(cluster), is_first: false, is_draft: true, ..outline.clone() };
        Self { is_derived: true, managed, ..Self::of(&outline) }
    }

    /// Gathers the facts that most rules read.
    pub fn of(outline: &Outline<'a>) -> Self {
        let Outline { snapshot, cluster, configurations, given, is_first, is_draft, relatives, access_file } =
            outline.clone();
        let mut effective: HashMap<SourceId, Vec<LazyEffective<'a>>> = HashMap::new();
        for file in &configurations {
            effective.entry(file.source).or_default().push((file, OnceLock::new()));
        }
        let keys = cluster.and_then(|cluster| cluster.dcs.as_ref()).map(|dcs| dcs.keys.keys());
        let names = keys.into_iter().flatten().filter_map(|key| key.strip_prefix("members/"));
        let names = names.filter(|name| !name.is_empty() && !name.contains('/'));
        let releases = names.map(|name| (name, Node::of(cluster, Some(name), None, given).release.value())).collect();
        let mut scene = Self {
            snapshot,
            cluster,
            deployed: snapshot.deployed(&configurations),
            configurations,
            loaded: None,
            patroni: None,
            only_release: None,
            settles_state: cluster.and_then(|cluster| cluster.dcs.as_ref()).is_some_and(Dcs::settles_state),
            given,
            is_first,
            is_draft,
            is_derived: false,
            managed: cluster.and_then(|cluster| cluster.managed.as_deref()),
            relatives,
            access_file,
            base: Value::UNDEFINED,
            members: BTreeMap::new(),
            probes: ProbeFacts::default(),
            files: Vec::new(),
            effective,
            slots: OnceLock::new(),
            namesakes: OnceLock::new(),
            postgres: OnceLock::new(),
            lives_on_one_host: OnceLock::new(),
            failsafe_senders: OnceLock::new(),
            dynamic: None,
            releases,
            world: OnceLock::new(),
            records: OnceLock::new(),
        };
        scene.patroni = match cluster {
            Some(cluster) => cluster.deciding_release(given).or(cluster.pinned.patroni),
            None => outline.release_of_files(),
        };
        if let Some(dcs) = cluster.and_then(|cluster| cluster.dcs.as_ref()) {
            scene.loaded = Some(Cluster::load(&dcs.keys, Behaviours::of(scene.version())));
        }
        let releases =
            scene.releases.iter().map(|(_, it)| *it).chain(scene.leader().map(|it| scene.member_version(it)));
        scene.only_release = scene.patroni.filter(|only| releases.into_iter().all(|it| it == Some(*only)));
        scene.members = scene.member_values();
        if let Some(cluster) = cluster.filter(|cluster| !cluster.probes.is_empty()) {
            let roles = members_with_roles(snapshot, cluster, &scene.configurations, given);
            scene.probes = ProbeFacts::of(cluster, &scene.members, &roles, given.now);
        }
        scene.files =
            scene.configurations.iter().map(|configuration| scene.configuration_value(configuration)).collect();
        scene.dynamic = scene.dynamic().map(|dynamic| scene.dynamic_values(dynamic));
        scene.base =
            mapping(scene.base_values().into_iter().chain(scene.dynamic.iter().flat_map(|(it, _)| it.clone())));
        scene
    }

    /// The deciding release, or the newest when it is not known.
    pub fn version(&self) -> PatroniVersion {
        self.patroni.unwrap_or_else(PatroniVersion::newest)
    }

    /// The cluster as Patroni loads it.
    pub fn model(&self) -> Option<&Cluster> {
        self.loaded.as_ref().and_then(|loaded| loaded.as_ref().ok())
    }

    /// The standby clusters, or the primary clusters, that have this one's system identifier; each with its dynamic configuration.
    pub fn relatives(&self, are_standbys: bool) -> &[(&'a ClusterSnapshot, &'a Tree)] {
        self.key_text("initialize")
            .filter(|it| !it.is_empty())
            .and_then(|it| self.relatives.get(&(it, are_standbys)))
            .map_or(&[], Vec::as_slice)
    }

    /// The name in `/leader`.
    pub fn leader(&self) -> Option<&'a str> {
        Some(self.key_text("leader")?).filter(|name| !name.is_empty())
    }

    /// The value of a key as stored.
    pub fn key_text(&self, key: &str) -> Option<&'a str> {
        Some(self.cluster?.dcs.as_ref()?.keys.get(key)?.value.0.as_str())
    }

    /// The value of a key as `json.loads` reads it.
    pub fn key_json(&self, key: &str) -> Option<&'a Tree> {
        self.cluster?.dcs.as_ref()?.keys.get(key)?.json.as_deref()
    }

    /// The text that a key's value stands in.
    pub fn key_source(&self, key: &str) -> Option<SourceId> {
        Some(self.cluster?.dcs.as_ref()?.keys.get(key)?.source)
    }

    /// The names of the member keys, in order.
    pub fn member_names(&self) -> Vec<&'a str> {
        self.releases.iter().map(|(name, _)| *name).collect()
    }

    /// Whether the input settles a key: it holds it, or would if it existed.
    pub fn settles(&self, key: &str) -> bool {
        self.cluster.and_then(|cluster| cluster.dcs.as_ref()).is_some_and(|dcs| dcs.settles(key))
    }

    /// Whether the input settles who leads and which members there are.
    pub fn settles_state(&self) -> bool {
        self.settles_state
    }

    /// The REST answer of a member.
    pub fn rest(&self, member: &str) -> Option<&'a RestAnswer> {
        self.cluster?.rest.get(member)
    }

    /// The body of a member's own REST answer; what another member answers at its URL is none.
    pub fn rest_json(&self, member: &str) -> Option<&'a Tree> {
        self.rest(member)?.own(member)
    }

    /// The release of a member; `None`: no input states it.
    pub fn member_version(&self, name: &str) -> Option<PatroniVersion> {
        match self.releases.binary_search_by_key(&name, |(name, _)| name) {
            Ok(index) => self.releases[index].1,
            Err(_) => Node::of(self.cluster, Some(name), None, self.given).release.value(),
        }
    }

    /// The names of the member keys in order, each with its release.
    pub fn releases(&self) -> &[(&'a str, Option<PatroniVersion>)] {
        &self.releases
    }

    /// What decisions start from; `None` without a cluster.
    pub fn world(&self) -> Option<&World> {
        self.cluster.map(|cluster| self.world.get_or_init(|| World::collect(cluster, self.given)))
    }

    /// What was observed of each member.
    pub(crate) fn records(&self) -> &BTreeMap<&'a str, MemberRecord> {
        self.records.get_or_init(|| {
            self.cluster.zip(self.world()).map(|(cluster, world)| cluster.member_records(world)).unwrap_or_default()
        })
    }

    /// The version of PostgreSQL on a node; `None`: no input states it.
    pub fn node_postgres(&self, node: Option<&str>, file: Option<&LocalConfiguration>) -> Option<PostgresVersion> {
        Node::of(self.cluster, node, file, self.given).postgres.value()
    }

    fn postgres(&self) -> Option<PostgresVersion> {
        *self.postgres.get_or_init(|| postgres(self.cluster, &self.configurations, self.given))
    }

    /// The configuration that the daemon of one of the scene's nodes uses, or why Patroni does not start with it; `None` if the
    /// node is of another scene.
    pub fn effective(&self, configuration: &LocalConfiguration) -> Option<Result<&Effective, &Raised>> {
        let sharing_the_file = self.effective.get(&configuration.source)?;
        let (_, known) = sharing_the_file.iter().find(|(node, _)| std::ptr::eq(*node, configuration))?;
        Some(
            known.get_or_init(|| NodeConfiguration::new(self.snapshot, configuration, self.given).effective()).as_ref(),
        )
    }

    /// The configuration files that can be loaded.
    pub fn documents(&self) -> impl Iterator<Item = &'a Tree> {
        self.configurations.iter().filter_map(|file| file.document.as_ref())
    }

    /// The dynamic configuration in the DCS.
    pub fn dynamic(&self) -> Option<Dynamic<'a>> {
        self.key_json("config").map(|node| Dynamic { node, origin: STORED })
    }

    /// Everything in this scene that rules are evaluated on.
    pub fn subjects(&'a self) -> Subjects<'a> {
        let dynamic = |configuration| self.dynamic().or_else(|| bootstrap(configuration));
        let stored = self.key_text("config").map(|_| self.subject(None, None, self.dynamic()));
        let of_member = |name: &'a String| {
            let subject = self.subject(Some(name), None, self.dynamic());
            Subject { values: extended(&subject.values, self.probes.of_member(name)), ..subject }
        };
        let of_promoted = |name: &'a String| {
            let subject = of_member(name);
            let server = self.probes.promoted.get(name).map(|server| ("sql", server.clone()));
            Subject { values: extended(&subject.values, server), ..subject }
        };
        let of_tool = |tool: &Value| {
            let subject = self.subject(None, None, self.dynamic());
            Subject { values: extended(&subject.values, [("tool", tool.clone())]), ..subject }
        };
        let of_proxy = |proxy: DeployedProxy<'a>| {
            let subject = self.subject(None, None, proxy.first_node.and_then(bootstrap));
            let values = extended(&subject.values, proxy.values.clone());
            (proxy, Subject { values, ..subject })
        };
        let deployed = if self.cluster.is_none() { self.deployed.as_slice() } else { &[] };
        Subjects {
            scene: self,
            sql: self.probes.sql.keys().map(of_member).collect(),
            promoted: (!self.probes.promoted.is_empty()).then(|| self.probes.sql.keys().map(of_promoted).collect()),
            hosts: self.probes.hosts.keys().map(of_member).collect(),
            tools: self.probes.tools.iter().map(of_tool).collect(),
            proxies: proxies::all(self.snapshot, deployed, self.patroni).into_iter().map(of_proxy).collect(),
            cluster: vec![self.subject(None, None, self.dynamic())],
            members: self
                .member_names()
                .into_iter()
                .map(|name| self.subject(Some(name), None, self.dynamic()))
                .collect(),
            configurations: self
                .configurations
                .iter()
                .zip(&self.files)
                .map(|(file, value)| self.subject(None, Some((file, value)), dynamic(file)))
                .collect(),
            stored,
            access_file: self.access_file.map(|_| self.subject(None, None, None)),
        }
    }

    /// A member as expressions see it.
    pub fn member_value(&self, name: &str) -> Value {
        self.members.get(name).cloned().unwrap_or_else(|| Value::from_pairs([("name", name)]))
    }

    fn subject(
        &'a self,
        member: Option<&'a str>,
        configuration: Option<(&'a LocalConfiguration, &Value)>,
        dynamic: Option<Dynamic<'a>>,
    ) -> Subject<'a> {
        let own = dynamic.filter(|dynamic| dynamic.origin != STORED).map(|dynamic| self.dynamic_values(dynamic));
        let global = own.as_ref().or(self.dynamic.as_ref()).map(|(_, global)| global.clone());
        let of_member = member.and_then(|name| self.members.get(name)).map(|member| ("member", member.clone()));
        let of_file = configuration.map(|(_, value)| ("configuration", value.clone()));
        let values = own.into_iter().flat_map(|(values, _)| values).chain(of_member).chain(of_file);
        let configuration = configuration.map(|(file, _)| file);
        let (values, release) = (extended(&self.base, values), OnceLock::new());
        let (access_file, wrong_values) = (self.access_file, OnceLock::new());
        Subject {
            scene: self,
            member,
            configuration,
            access_file,
            dynamic,
            global,
            values,
            release,
            met: AtomicU32::new(0),
            spots: OnceLock::new(),
            wrong_values,
            backends: OnceLock::new(),
        }
    }

    fn dynamic_values(&self, dynamic: Dynamic<'_>) -> (DynamicValues, GlobalConfig) {
        let world = self.world().filter(|_| dynamic.origin == STORED);
        let global = world.and_then(|world| world.stored_config(self.version())).cloned();
        let global =
            global.unwrap_or_else(|| GlobalConfig::read(dynamic.node.as_mapping(), Behaviours::of(self.version())));
        let values = [
            ("dynamic", value(dynamic.node)),
            ("dynamic_origin", dynamic.origin.into()),
            ("effective", effective_value(&global)),
            ("requested", requested(dynamic.node.as_mapping())),
        ];
        (values, global)
    }

    fn base_values(&self) -> Vec<(&'static str, Value)> {
        let mut base = self.probes.shared.clone();
        let mut put = |name, value: Value| base.push((name, value));
        if let Some(version) = self.patroni {
            put("patroni", version.to_string().into());
        }
        if let Some(group) = self.cluster.and_then(|cluster| cluster.group) {
            put("citus_group", group.into());
        }
        if let Some(postgres) = self.postgres() {
            put("postgres", postgres.major().into());
        }
        put("configurations", self.files.iter().cloned().collect());
        let services = self.deployed.iter().flat_map(|it| &it.site.hosts).flat_map(|host| &host.services);
        put("services", services.map(|service| service.kind.name()).collect::<BTreeSet<_>>().into_iter().collect());
        let Some(cluster) = self.cluster else { return base };
        let stalled = |name| cluster.stalled_seconds(name, &self.dynamic.as_ref()?.1);
        put("answers", cluster.rest.iter().map(|(name, answer)| answer_value(name, answer, stalled(name))).collect());
        put("is_read_at_once", cluster.is_read_at_once.into());
        put("observed", cluster.sightings.iter().map(|it| it.observation.kind.name()).collect());
        put("scope", cluster.name().into());
        if let Some(reason) =
            cluster.dcs_unreachable.as_ref().filter(|_| !cluster.has_leader_in_dcs() && !cluster.takes_client_writes)
        {
            put("dcs_error", reason.trim().into());
        }
        let Some(dcs) = &cluster.dcs else { return base };
        // A log is no dump that could be made anew.
        let reason = dcs.incomplete.as_ref().filter(|_| !dcs.read_from.contains(&ReadFrom::View(ViewKind::Log)));
        if let Some(reason) = reason {
            put("dump_lacks", reason.to_string().into());
        }
        put("lag_rounding_bytes", dcs.lag_rounding_bytes.into());
        let paused = dcs.settings.get("pause").map(|pause| python::truthy(&pause.value).into());
        let paused = self.dynamic.as_ref().map(|(_, global)| global.paused.into()).or(paused);
        if let Some(paused) = paused {
            put("is_paused", paused);
        }
        put("dcs_doubts", dcs.doubts.iter().map(String::as_str).collect());
        put("dcs_servers", dcs.servers.iter().map(server_value).collect());
        put("is_dcs_empty", cluster.is_dcs_empty().into());
        let former = self.records().iter().filter(|(_, it)| it.is_former_leader).map(|(name, it)| {
            let diverged = self.world().and_then(|world| cluster.diverged_bytes(name, world)).unwrap_or_default();
            mapping([
                ("name", Value::from(*name)),
                ("may_be_primary", it.may_be_second_primary().into()),
                ("diverged_bytes", i64::try_from(diverged).unwrap_or(i64::MAX).into()),
            ])
        });
        put("former_leaders", former.collect());
        let running = cluster.probes.hosts.iter().filter(|(_, host)| host.field("processes", "has_patroni") == true);
        put("running_patronis", running.map(|(name, _)| name.as_str()).collect());
        put("removed_slots", cluster.removed_slots().into_iter().collect());
        let is_replica =
            |name: &str| self.leader().is_some_and(|leader| leader != name) && cluster.rest.contains_key(name);
        let down = self.records().iter().filter(|(name, it)| it.is_down() && is_replica(name));
        put("replicas_down", down.map(|(name, _)| *name).collect());
        put("dcs_kind", dcs.kind.name().into());
        // What no input settles stays undefined, so that a condition on it is unknown.
        if dcs.settles_state() {
            put("leader", self.leader().map_or(Value::from(()), Value::from));
            put("members", self.members.values().cloned().collect());
            put("members_by_name", Value::from_object(self.members.clone()));
        }
        for key in ["status", "history", "failover", "failsafe"] {
            if let Some(node) = self.key_json(key) {
                put(key, value(node));
            }
        }
        if let Some(identifier) = self.key_text("initialize") {
            put("initialize", identifier.into());
        }
        if let Some(model) = self.model() {
            let sync = &model.sync;
            let folded: BTreeSet<String> = self.members.keys().map(|member| member.to_lowercase()).collect();
            let has_key = |name: &&str| folded.contains(&name.to_lowercase());
            let (known, unknown): (Vec<&str>, Vec<&str>) = sync.voters().partition(has_key);
            if dcs.settles("sync") {
                let standbys = mapping([
                    ("known", known.into_iter().map(Value::from).collect()),
                    ("unknown", unknown.into_iter().map(Value::from).collect()),
                    ("active", Value::from(!sync.is_empty())),
                    ("leader", sync.leader().map_or(Value::from(()), Value::from)),
                    ("standbys", sync.voters().map(Value::from).collect()),
                    ("quorum", Value::from(sync.quorum)),
                    // A table shows roles alone: the quorum is that of a cluster at rest.
                    ("is_derived", Value::from(dcs.shows_roles_alone())),
                ]);
                put("sync", standbys);
            }
            if let Some(situation) = self.synchronous_situation() {
                let members = |names: Vec<&str>| names.into_iter().map(|name| self.member_value(name)).collect();
                put("eligible_standbys", members(situation.eligible()));
                put("excluded_by_site", members(situation.excluded_by_site()));
            }
            let timeline = self.leader().and_then(|leader| self.member_value(leader).get_attr("timeline").ok());
            if let Some(timeline) = timeline.filter(Value::is_integer) {
                put("leader_timeline", timeline);
            }
        }
        base
    }

    /// Replication as the leader sees it; `None` outside synchronous mode.
    fn synchronous_situation(&self) -> Option<Situation<'_>> {
        let is_synchronous = self.dynamic.as_ref().is_some_and(|(_, global)| global.synchronous_mode);
        Situation::of(is_synchronous.then(|| self.world())??).ok()
    }

    fn configuration_value(&self, configuration: &LocalConfiguration) -> Value {
        let mut pairs = vec![
            ("file", Value::from(self.snapshot.sources.get(configuration.source).name.clone())),
            // No other program completes the text, though the environment may add to it.
            ("is_finished", Value::from(self.snapshot.sources.get(configuration.source).is_whole())),
            (
                "is_template",
                Value::from(
                    self.snapshot.sources.get(configuration.source).is_filled_in(0, usize::MAX)
                        && configuration.files().is_some(),
                ),
            ),
            ("has_unknown_variables", Value::from(configuration.has_unknown_variables(&self.snapshot.sources))),
            ("is_rendered", Value::from(self.snapshot.sources.get(configuration.source).origins().is_some())),
            ("is_whole", Value::from(configuration.is_whole(&self.snapshot.sources))),
        ];
        if let Some(node) = &configuration.node {
            pairs.push(("name", node.clone().into()));
        }
        if let Some(document) = &configuration.document {
            pairs.push(("document", value(document)));
        }
        mapping(pairs)
    }

    fn member_values(&self) -> BTreeMap<String, Value> {
        let Some(model) = self.model() else { return BTreeMap::new() };
        let optime = (0 < model.last_lsn).then_some(model.last_lsn);
        let dcs = self.cluster.and_then(|cluster| cluster.dcs.as_ref());
        let states = self.cluster.map(ClusterSnapshot::member_states).unwrap_or_default();
        let is_from_logs = dcs.is_some_and(|dcs| dcs.read_from.contains(&ReadFrom::View(ViewKind::Log)));
        let members = model.members.iter().map(|member| {
            let key = ["members/", &member.name].concat();
            let mut pairs: Vec<(&'static str, Value)> = Vec::with_capacity(MEMBER.len());
            pairs.extend([
                ("name", member.name.clone().into()),
                ("is_leader", (self.leader() == Some(member.name.as_str())).into()),
                ("key", self.key_json(&key).map_or(Value::from(()), value)),
            ]);
            let mut put = |name: &'static str, value: Option<Value>| {
                if let Some(value) = value {
                    pairs.push((name, value));
                }
            };
            let node = Node::of(self.cluster, Some(&member.name), None, self.given);
            let version = node.release.value();
            put("version", version.map(|version| version.to_string().into()));
            let inferred =
                self.cluster.and_then(|cluster| cluster.inferred_releases.as_ref()?.possible.first().copied());
            put("oldest_version", version.or(inferred).map(|version| version.to_string().into()));
            let contradicted = node.release.contradicted().next();
            put("contradicted_version", contradicted.map(|lost| lost.value.to_string().into()));
            put("answered_by", node.rest.and_then(RestAnswer::answered_by).map(Value::from));
            put("role", Some(member.role.as_ref().map(ToString::to_string).unwrap_or_default().into()));
            // An older leader does not read the sites of the others.
            let site = self.key_json(&key).and_then(|json| site_in(json.get("site")));
            put("site", Some(site.unwrap_or_default().into()));
            let own = states.get(member.name.as_str()).cloned().unwrap_or_default();
            let state = own.state.as_ref().or(member.state.as_ref());
            let name = state.map(ToString::to_string).unwrap_or_default();
            put("state", Some(if name.len() <= MAX_STATE_BYTES { name.into() } else { "too long to show".into() }));
            // Patroni does not log whether a replica streams.
            put("replication_state", own.replication_name().or((!is_from_logs).then(String::new)).map(Value::from));
            put("is_running", Some((state == Some(&PostgresState::Running)).into()));
            put("in_sync", Some(model.sync.matches(&member.name).into()));
            put("timeline", own.timeline.or(member.timeline).map(Value::from));
            put("lsn", member.lsn.map(Value::from));
            let is_exact = dcs.is_some_and(|dcs| dcs.stated.contains(&key));
            let rounding = dcs.filter(|_| !is_exact).map_or(0, |dcs| dcs.lag_rounding_bytes);
            put("lag_bytes", optime.zip(member.lsn).map(|(optime, lsn)| (optime - lsn - rounding).max(0).into()));
            let backlog = replay_backlog_bytes(self.rest_json(&member.name), self.key_json(&key));
            put("replay_backlog_bytes", backlog.map(Value::from));
            let record = self.records().get(member.name.as_str()).copied().unwrap_or_default();
            put("patroni_runs", record.patroni_runs.known().map(Value::from));
            put("accepts_clients", record.accepts_clients.known().map(Value::from));
            put(
                "login_error",
                self.cluster.and_then(|it| it.failed_login(&member.name)).map(|login| login.reason.into()),
            );
            let storage = self.cluster.and_then(|it| it.logged_storage.get(&member.name)).cloned().unwrap_or_default();
            put("logged_damage", Some(storage.damage.unwrap_or_default().into()));
            put("logged_write_failure", Some(storage.write_failure.unwrap_or_default().into()));
            put("is_down", Some(record.is_down().into()));
            put("has_api_url", Some(member.api_url.is_some().into()));
            if let Ok(tags) = &member.tags {
                put("nofailover", Some(tags.nofailover().into()));
                put("nosync", Some(tags.nosync(Behaviours::of(version.unwrap_or_else(|| self.version()))).into()));
                put("nostream", Some(tags.nostream.into()));
                put("failover_priority", Some(tags.failover_priority().into()));
                put("replicatefrom", Some(tags.replicatefrom.clone().unwrap_or_default().into()));
            }
            match self.rest(&member.name) {
                Some(RestAnswer::Answered { json, .. }) => {
                    let usable = matches!(
                        MemberStatus::read(json.as_ref(), Behaviours::of(PatroniVersion::newest())),
                        MemberStatus::Reachable { .. }
                    );
                    put("reachable", Some(usable.into()));
                    put("rest", self.rest_json(&member.name).map(value));
                }
                // The other members show their certificate, so this says nothing about what they get.
                Some(RestAnswer::Unreachable { wants_withheld_certificate: true, .. }) => {}
                Some(RestAnswer::Unreachable { reason, .. }) => {
                    put("reachable", Some(false.into()));
                    put("unreachable_because", Some(reason.clone().into()));
                }
                None => {}
            }
            (member.name.clone(), mapping(pairs))
        });
        members.collect()
    }
}

impl<'a> Subject<'a> {
    /// Whether the node's or the dynamic configuration sets a key: `zookeeper.set_acls`.
    pub fn has(&self, key: &str) -> bool {
        fn has_below(node: &Tree, key: &str) -> bool {
            match key.bytes().position(|byte| byte == b'.') {
                Some(end) => node.get(&key[..end]).is_some_and(|node| has_below(node, &key[end + 1..])),
                None => node.get(key).is_some(),
            }
        }
        let has = |document| has_below(document, key);
        self.configuration.and_then(|configuration| configuration.document.as_ref()).is_some_and(has)
            || self.dynamic.is_some_and(|dynamic| has(dynamic.node))
    }

    /// Whether what stands at `other` is there whenever `own` is: in a template it may stand under another condition.
    pub fn has_both(&self, own: Span, other: Span) -> bool {
        let condition = self.scene.snapshot.sources.get(other.source).condition(other.start);
        condition.is_none_or(|condition| own.source == other.source && condition.contains(&own.start))
    }

    /// Whether a key that is not in the configuration is missing, and does not come from elsewhere.
    pub fn is_whole(&self) -> bool {
        self.configuration.is_none_or(|file| file.is_whole(&self.scene.snapshot.sources))
    }

    /// The Patroni release of the node whose file it is, else that of the cluster; `None` if no input states it.
    pub fn release(&self) -> Option<PatroniVersion> {
        *self.release.get_or_init(|| {
            let of_node = self.configuration.and_then(|file| self.scene.member_version(file.node.as_deref()?));
            of_node.or(self.scene.patroni).or_else(|| self.configuration?.pinned.patroni)
        })
    }

    /// A release that reads the subject, and that can have keys which patrolint does not know. Every member reads the dynamic
    /// configuration.
    pub fn newer_release(&self) -> Option<PatroniVersion> {
        let members = self.scene.releases().iter().filter(|_| self.configuration.is_none());
        let mut readers = self.release().into_iter().chain(members.filter_map(|(_, release)| *release));
        readers.find(|release| release.is_newer_than_known())
    }

    /// The version of PostgreSQL that this is about; `None` if no input contains it.
    pub fn postgres(&self) -> Option<PostgresVersion> {
        let own = self.configuration.and_then(|file| self.scene.node_postgres(file.node.as_deref(), Some(file)));
        own.or_else(|| self.scene.postgres())
    }

    /// What is known about the parameters of that PostgreSQL. The node's own probe counts before those of the other members.
    pub fn server(&self) -> Option<Server<'a>> {
        let name = self.configuration.and_then(|file| file.node.as_deref());
        Some(Server::new(self.postgres()?, self.scene.cluster.into_iter().flat_map(|it| it.sql_probes_for(name))))
    }

    /// Which of the evidence is missing for a rule that is evaluated on `each`, in words.
    #[inline]
    pub fn missing(&self, needs: &[Need], each: &[Each]) -> Vec<MissingFact> {
        let met = self.met.load(Relaxed);
        if needs.iter().all(|need| met >> *need as u8 & 1 == 1) { Vec::new() } else { self.unmet(needs, each) }
    }

    /// The name of its member, or the one in its configuration.
    pub fn node_name(&self) -> Option<&str> {
        self.member.or_else(|| self.configuration?.node.as_deref())
    }

    fn unmet(&self, needs: &[Need], each: &[Each]) -> Vec<MissingFact> {
        let lacks = |need: Need| {
            let lacking = (self.met.load(Relaxed) >> need as u8 & 1 == 0).then(|| self.lacks(need))?;
            self.met.fetch_or(u32::from(lacking.is_none()) << need as u8, Relaxed);
            lacking
        };
        if each.contains(&Each::Input) && needs.contains(&Need::Configurations) {
            let is_there = !self.scene.snapshot.configurations.is_empty();
            return if is_there { Vec::new() } else { vec![MissingFact::other("no configuration file")] };
        }
        match needs.contains(&Need::Dcs).then(|| lacks(Need::Dcs)).flatten() {
            Some(missing) => vec![missing],
            None => needs.iter().filter(|need| **need != Need::Dcs).filter_map(|need| lacks(*need)).collect(),
        }
    }

    fn lacks(&self, need: Need) -> Option<MissingFact> {
        use MissingKind::{DcsKeys, DynamicConfiguration, Other, PatroniVersion, RestApi};
        let scene = self.scene;
        let scope = scene.cluster.map_or("the cluster", ClusterSnapshot::name);
        let unless = |is_there: bool, kind, what: &str| (!is_there).then(|| MissingFact::new(kind, what, scope));
        let unless_settled =
            |key: &str| (!scene.settles(key)).then(|| MissingFact::new(DcsKeys, format!("no key /{key}"), scope));
        match need {
            Need::Dcs => match &scene.loaded {
                None => unless(false, DcsKeys, "no DCS snapshot"),
                Some(_) if !scene.settles_state() => unless(false, DcsKeys, "no leader and member keys"),
                Some(Err(raised)) => {
                    Some(MissingFact::new(Other, "Patroni cannot load the keys", format!("{scope} ({raised})")))
                }
                Some(Ok(_)) => None,
            },
            Need::Dynamic => unless(self.dynamic.is_some(), DynamicConfiguration, "no dynamic configuration"),
            Need::Pause => {
                let is_known = scene.base.get_attr("is_paused").is_ok_and(|it| !it.is_undefined());
                unless(is_known, DynamicConfiguration, "no dynamic configuration")
            }
            Need::Leader => unless_settled("leader"),
            Need::AllMembers => unless(scene.settles("members/"), DcsKeys, "no complete list of the members"),
            Need::Members => {
                // A table without rows shows that there are none.
                let dcs = scene.cluster.and_then(|cluster| cluster.dcs.as_ref());
                let is_listed = dcs.is_some_and(|dcs| dcs.is_list_of_members() && dcs.settles("members/"));
                unless(is_listed || !scene.releases.is_empty(), Other, "no member keys")
            }
            Need::Rest => {
                let refuses = |name: &str| {
                    matches!(scene.rest(name), Some(RestAnswer::Unreachable { wants_withheld_certificate: true, .. }))
                };
                let why = "because patrolint withheld its client certificate; use https with cacert for the DCS";
                let refused = || self.members_that(refuses).map(|names| format!("{names}, {why}"));
                let names = self.members_that(|name| scene.rest(name).is_none()).or_else(refused)?;
                Some(MissingFact::new(RestApi, "no REST response", names))
            }
            Need::Status => {
                unless(scene.model().is_some_and(|model| 0 < model.last_lsn), Other, "no WAL position in /status")
            }
            Need::Initialize => {
                unless(scene.key_text("initialize").is_some_and(|text| !text.is_empty()), DcsKeys, "no key /initialize")
            }
            Need::Sync => unless_settled("sync"),
            Need::Failover => unless_settled("failover"),
            Need::Failsafe => unless_settled("failsafe"),
            Need::History => unless_settled("history"),
            Need::Patroni => match self.member {
                Some(name) => scene
                    .member_version(name)
                    .is_none()
                    .then(|| MissingFact::new(PatroniVersion, "no Patroni version", name)),
                None => scene.patroni.is_none().then(MissingFact::release),
            },
            Need::Postgres => {
                let lacks_version =
                    |name: &str| scene.rest_json(name).is_none_or(|rest| rest.get("server_version").is_none());
                Some(MissingFact::new(RestApi, "no PostgreSQL version", self.members_that(lacks_version)?))
            }
            Need::Configurations => unless(!scene.configurations.is_empty(), Other, "no configuration file"),
        }
    }

    /// The list of its member, or else of all members, for which a condition holds; `None`: there is none.
    fn members_that(&self, holds: impl Fn(&str) -> bool) -> Option<String> {
        let mut names = self.member.map_or_else(|| self.scene.member_names(), |name| vec![name]);
        names.retain(|name| holds(name));
        (!names.is_empty()).then(|| names.join(", "))
    }
}

/// The version of PostgreSQL in a cluster: the leader's, else that of any other node.
fn postgres(cluster: Option<&ClusterSnapshot>, files: &[&LocalConfiguration], given: Given) -> Option<PostgresVersion> {
    let by_path = || files.iter().find_map(|file| Node::of(cluster, None, Some(file), given).postgres.value());
    given.postgres.or_else(|| cluster?.postgres()).or_else(by_path).or_else(|| cluster?.pinned.postgres)
}

fn relatives(snapshot: &Snapshot) -> Relatives<'_> {
    let mut all = Relatives::new();
    for (cluster, dcs) in snapshot.clusters.iter().filter_map(|it| Some((it, it.dcs.as_ref()?))) {
        let Some((identifier, config)) = dcs.keys.get("initialize").zip(cluster.written_config()) else { continue };
        all.entry((&identifier.value.0, cluster.is_standby_cluster())).or_default().push((cluster, config));
    }
    all
}

/// `bootstrap.dcs` of a configuration file.
pub(crate) fn bootstrap(configuration: &LocalConfiguration) -> Option<Dynamic<'_>> {
    let node = configuration.document.as_ref()?.at(&["bootstrap", "dcs"])?;
    Some(Dynamic { node, origin: "bootstrap.dcs" })
}

fn cluster_name<'a>(snapshot: &'a Snapshot, configuration: &'a LocalConfiguration) -> ClusterName<'a> {
    let namespace = patrolint_evidence::namespace::of_configuration(snapshot, configuration);
    (configuration.scope.as_deref(), namespace, configuration.cluster)
}

/// The names of [`Scene::member_value`].
pub(crate) const MEMBER: [&str; 32] = [
    "name",
    "is_leader",
    "key",
    "version",
    "oldest_version",
    "contradicted_version",
    "answered_by",
    "role",
    "site",
    "state",
    "replication_state",
    "is_running",
    "in_sync",
    "timeline",
    "lsn",
    "lag_bytes",
    "replay_backlog_bytes",
    "has_api_url",
    "nofailover",
    "nosync",
    "nostream",
    "failover_priority",
    "replicatefrom",
    "reachable",
    "rest",
    "unreachable_because",
    "patroni_runs",
    "accepts_clients",
    "is_down",
    "login_error",
    "logged_damage",
    "logged_write_failure",
];

/// The names of [`effective_value`].
pub(crate) const EFFECTIVE: [&str; 15] = [
    "paused",
    "synchronous_mode",
    "quorum_commit_mode",
    "synchronous_mode_strict",
    "synchronous_node_count",
    "synchronous_cross_site",
    "maximum_lag_on_failover",
    "maximum_lag_on_syncnode",
    "check_timeline",
    "failsafe_mode",
    "standby_cluster",
    "has_logical_slots",
    "ttl",
    "loop_wait",
    "retry_timeout",
];

/// The dynamic configuration as Patroni uses it, timings adjusted.
fn effective_value(global: &GlobalConfig) -> Value {
    mapping([
        ("paused", Value::from(global.paused)),
        ("synchronous_mode", global.synchronous_mode.into()),
        ("quorum_commit_mode", global.quorum_commit_mode.into()),
        ("synchronous_mode_strict", global.synchronous_mode_strict.into()),
        ("synchronous_node_count", global.synchronous_node_count.into()),
        ("synchronous_cross_site", global.synchronous_cross_site.name().into()),
        ("maximum_lag_on_failover", global.maximum_lag_on_failover.into()),
        ("maximum_lag_on_syncnode", global.maximum_lag_on_syncnode.into()),
        ("check_timeline", global.check_timeline.into()),
        ("failsafe_mode", global.failsafe_mode.into()),
        ("standby_cluster", global.standby_cluster.into()),
        (
            "has_logical_slots",
            global.slots.as_ref().is_some_and(|it| it.logical.as_ref().is_ok_and(|it| !it.is_empty())).into(),
        ),
        ("ttl", global.ttl_seconds.into()),
        ("loop_wait", global.loop_wait_seconds.into()),
        ("retry_timeout", global.retry_timeout_seconds.into()),
    ])
}

/// The timings that a dynamic configuration requests, before Patroni adjusts them; one that `int()` refuses is left out.
///
/// Source: patroni/config.py, `Config._validate_and_adjust_timeouts`, 4.1.5.
fn requested(dynamic: Option<&Mapping>) -> Value {
    let defaults = [("ttl", DEFAULT_TTL), ("loop_wait", DEFAULT_LOOP_WAIT), ("retry_timeout", DEFAULT_RETRY_TIMEOUT)];
    let timings = defaults.into_iter().filter_map(|(name, default)| {
        let seconds = match dynamic.and_then(|dynamic| dynamic.get(name)) {
            Some(node) => python::int(&node.value)?,
            None => default,
        };
        Some((name, Value::from(seconds)))
    });
    mapping(timings)
}

/// A REST answer as expressions see it, also of a member without a key.
fn answer_value(name: &str, answer: &RestAnswer, stalled_seconds: Option<i128>) -> Value {
    let json = match answer {
        RestAnswer::Answered { json, .. } => json.as_ref(),
        RestAnswer::Unreachable { .. } => None,
    };
    Value::from_pairs([
        ("name", Value::from(name)),
        ("answers", matches!(answer, RestAnswer::Answered { .. }).into()),
        ("stalled_seconds", stalled_seconds.into()),
        ("server_version", json.and_then(|json| json.get("server_version")).map_or(Value::from(0), value)),
    ])
}

/// A value for expressions, which show no secret.
pub(crate) fn value(node: &Tree) -> Value {
    match &node.value {
        tree::Value::Null => Value::from(()),
        tree::Value::Bool(truth) => Value::from(*truth),
        tree::Value::Int(number) => i64::try_from(*number).map_or(Value::from(*number), Value::from),
        tree::Value::Float(number) => Value::from(*number),
        tree::Value::String(text) => Value::from(text.as_str()),
        tree::Value::Timestamp(text) => Value::from(text.as_str()),
        tree::Value::Binary(bytes) => Value::from(format!("{} bytes", bytes.len())),
        tree::Value::Sequence(items) => items.iter().map(value).collect(),
        tree::Value::Mapping(mapping) => {
            Value::from_pairs(mapping.effective().map(|entry| (value(&entry.key), value(&entry.value))))
        }
        tree::Value::Secret(secret) => secret_value::conceal(secret),
    }
}

/// A server of the DCS as expressions see it.
fn server_value(server: &DcsServer) -> Value {
    Value::from_pairs([
        ("endpoint", Value::from(server.endpoint.as_str())),
        ("version", Value::from(server.version.clone())),
        ("is_leader", Value::from(server.is_leader)),
        ("database_bytes", Value::from(server.database_bytes)),
        ("database_bytes_in_use", Value::from(server.database_bytes_in_use)),
        ("quota_bytes", Value::from(server.quota_bytes)),
        ("alarms", server.alarms.iter().map(String::as_str).collect()),
        ("latency_ms", Value::from(server.latency_ms)),
        ("clock_ahead_seconds", Value::from(server.clock_ahead_seconds)),
        ("error", Value::from(server.error.clone())),
        ("not_checked", Value::from(server.not_checked.clone())),
        ("is_learner", Value::from(server.is_learner)),
    ])
}
