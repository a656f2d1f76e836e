//! Derives the DCS keys of a cluster that nobody has observed: what its members would publish, and the `/sync` that its leader would write.
//!
//! A [`ClusterSketch`] has only what decides that. `files` makes one of a repository, and a ticket can describe one. The result is an
//! ordinary [`ClusterSnapshot`] of a healthy cluster at rest, on which any rule or decision can run. Its values have the places of the
//! settings that they come from. Absent: any formula for `/sync`, which `settle` computes as for a running cluster.

pub mod files;

use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::pins::Pinned;
use patrolint_evidence::snapshot::{ClusterSnapshot, Dcs, ReadFrom};
use patrolint_evidence::world::World;
use patrolint_formats::dump::DcsKind;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::{MemberRole, PostgresState, ReplicationState};
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};
use patrolint_model::version::PatroniVersion;

use crate::quorum::outlook::settle;

/// The WAL position of all members, in bytes. Any position does, as long as nobody lags.
const POSITION: i128 = 1 << 26;

/// A larger cluster is not derived, because its rules run once for each possible leader.
pub const MAX_MEMBERS: usize = 16;

/// What is known of a cluster without looking at it.
#[derive(Clone, Debug)]
pub struct ClusterSketch {
    /// The name of the cluster.
    pub scope: String,
    /// Its Citus group.
    pub group: Option<u32>,
    /// The dynamic configuration, a mapping. Settings whose values are unknown are left out.
    pub dynamic: Node,
    /// The members, with different names.
    pub members: Vec<SketchedMember>,
    /// The release of all members, if it is certain.
    pub release: Option<PatroniVersion>,
    /// The DCS that the members use.
    pub dcs: DcsKind,
}

/// What a member publishes of its own configuration.
#[derive(Clone, Debug)]
pub struct SketchedMember {
    /// Its `name`.
    pub name: String,
    /// Where a finding on the member points.
    pub place: Span,
    /// Its `tags`.
    pub(crate) tags: Option<Node>,
    /// Its `site`. Only a release with sites publishes it.
    pub(crate) site: Option<Node>,
    /// Whether its REST API uses TLS.
    pub(crate) has_tls: bool,
}

impl SketchedMember {
    /// A member with only a name.
    pub fn named(name: String, place: Span) -> Self {
        Self { name, place, tags: None, site: None, has_tls: false }
    }
}

impl ClusterSketch {
    /// The cluster under each leader that makes a difference. No file says which member leads.
    pub fn clusters(&self) -> Vec<ClusterSnapshot> {
        self.distinct_leaders().into_iter().map(|leader| self.led_by(leader)).collect()
    }

    /// One of each kind of member that can be promoted. If none can, the one that bootstraps the cluster leads it.
    fn distinct_leaders(&self) -> Vec<&SketchedMember> {
        let Some(first) = self.members.first() else { return Vec::new() };
        let world = World::collect(&self.without_standbys(first), Given::default());
        let can_lead = |name: &String| world.nodes.get(name).is_some_and(|node| !node.local.tags.nofailover());
        let mut leaders: Vec<&SketchedMember> = Vec::new();
        for member in self.members.iter().filter(|member| can_lead(&member.name)) {
            if !leaders.iter().any(|known| known.tags == member.tags && known.site == member.site) {
                leaders.push(member);
            }
        }
        if leaders.is_empty() { vec![first] } else { leaders }
    }

    fn led_by(&self, leader: &SketchedMember) -> ClusterSnapshot {
        let mut cluster = self.without_standbys(leader);
        let mut world = World::collect(&cluster, Given::default());
        settle(&mut world);
        if let (Ok(settled), Some(dcs)) = (world.read_by_leader().cluster(), &mut cluster.dcs)
            && dcs.keys.contains_key("sync")
        {
            let voters: Vec<&str> = settled.sync.voters().collect();
            dcs.keys.insert("sync".to_owned(), self.sync_key(leader, &voters, settled.sync.quorum));
        }
        cluster
    }

    /// The cluster when all members stream, and before the leader has chosen its synchronous standbys.
    fn without_standbys(&self, leader: &SketchedMember) -> ClusterSnapshot {
        let config = GlobalConfig::read(self.dynamic.as_mapping(), self.behaviours());
        let mut dcs = Dcs { kind: self.dcs, read_from: [ReadFrom::Dump].into(), ..Dcs::default() };
        let mut put = |name: &str, key: DcsKey| dcs.keys.insert(name.to_owned(), key);
        put("config", json_key(self.dynamic.clone()));
        let name = node(text(&leader.name), leader.place);
        put("leader", DcsKey::new(leader.place.source, leader.name.clone(), Some(name)));
        let mut status = mapping([("optime", Value::Int(POSITION))], leader.place);
        add(&mut status, "current_site", self.site_of(leader));
        put("status", json_key(status));
        for member in &self.members {
            let role = match (member.name == leader.name, config.standby_cluster) {
                (false, _) => MemberRole::Replica,
                (true, false) if self.release.is_some_and(|release| release.major < 4) => MemberRole::Master,
                (true, false) => MemberRole::Primary,
                (true, true) => MemberRole::StandbyLeader,
            };
            put(&format!("members/{}", member.name), self.member_key(member, &role));
        }
        if config.synchronous_mode && !config.standby_cluster {
            put("sync", self.sync_key(leader, &[], 0));
        }
        ClusterSnapshot {
            scope: self.scope.clone(),
            group: self.group,
            dcs: Some(dcs),
            pinned: Pinned { patroni: self.release, postgres: None },
            ..ClusterSnapshot::default()
        }
    }

    /// Source: patroni/ha.py, `Ha.touch_member`, 5.0.0.
    fn member_key(&self, member: &SketchedMember, role: &MemberRole) -> DcsKey {
        let scheme = if member.has_tls { "https" } else { "http" };
        let mut fields = vec![
            // Other rules check the real addresses. Here each only has to lead to its own member.
            ("api_url", text(&format!("{scheme}://{}:8008/patroni", member.name))),
            ("state", PostgresState::Running.into()),
            ("role", role.clone().into()),
            ("timeline", Value::Int(1)),
            ("xlog_location", Value::Int(POSITION)),
        ];
        fields.extend(self.release.map(|release| ("version", text(&release.to_string()))));
        if !role.is_primary() {
            fields.push(("replication_state", ReplicationState::Streaming.into()));
        }
        let mut key = mapping(fields, member.place);
        add(&mut key, "tags", member.tags.clone());
        add(&mut key, "site", self.site_of(member));
        json_key(key)
    }

    /// `/sync` stands at the setting that makes the leader write it.
    fn sync_key(&self, leader: &SketchedMember, voters: &[&str], quorum: i128) -> DcsKey {
        let place = self.dynamic.get("synchronous_mode").map_or(leader.place, |mode| mode.span);
        let standbys = if voters.is_empty() { Value::Null } else { text(&voters.join(",")) };
        let fields = [("leader", text(&leader.name)), ("sync_standby", standbys), ("quorum", Value::Int(quorum))];
        json_key(mapping(fields, place))
    }

    fn site_of(&self, member: &SketchedMember) -> Option<Node> {
        member.site.clone().filter(|_| self.behaviours().has(Behaviour::Sites))
    }

    fn behaviours(&self) -> Behaviours {
        Behaviours::of(self.release.unwrap_or_else(PatroniVersion::newest))
    }
}

/// A mapping whose keys and values all stand at one place.
pub fn mapping<'a>(fields: impl IntoIterator<Item = (&'a str, Value)>, place: Span) -> Node {
    let mut mapping = node(Value::Mapping(Mapping::default()), place);
    for (name, value) in fields {
        add(&mut mapping, name, Some(node(value, place)));
    }
    mapping
}

fn add(mapping: &mut Node, name: &str, value: Option<Node>) {
    if let (Value::Mapping(mapping), Some(value)) = (&mut mapping.value, value) {
        mapping.entries.push(Entry { key: node(text(name), value.span), value, merged: false });
    }
}

fn node(value: Value, span: Span) -> Node {
    Node { value, span, style: Style::Plain }
}

fn text(text: &str) -> Value {
    Value::String(text.into())
}

/// Patroni's loader reads the tree of such a key. Its text only must not be empty, which would mean that the key has no value.
fn json_key(json: Node) -> DcsKey {
    DcsKey::new(json.span.source, "{}".to_owned(), Some(json))
}
