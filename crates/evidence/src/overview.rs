//! A cluster at a glance: of each fact the statement that counts, and those that lost.

use std::collections::BTreeMap;

use patrolint_model::cluster::MemberRole;
use patrolint_model::command::CommandTarget;
use patrolint_model::config::cross_site::CrossSiteMode;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span, Value};

use crate::lag::Lag;
use crate::member_states::MemberState;
use crate::snapshot::node::{Given, Node as Stated, Origin, Statement};
use crate::snapshot::{ClusterSnapshot, Dcs, RestAnswer};
use crate::world::{World, WorldNode};

/// What the inputs state of a cluster.
#[derive(Clone, Debug)]
pub struct Overview {
    /// Its scope, or what stands for it where no input names it.
    pub scope: String,
    /// How a command reaches it.
    pub target: CommandTarget,
    /// `namespace`, without slashes at the ends.
    pub namespace: String,
    /// When it was read, in seconds since 1970, if the input shows it.
    pub taken_at: Option<f64>,
    /// The member that holds the leader key.
    pub leader: Option<String>,
    /// What is known of the cluster.
    pub facts: Vec<Known>,
    /// What is known of each member, by name.
    pub members: BTreeMap<String, Vec<Known>>,
    /// The members that the tags `replicatefrom` name, by the members that have them.
    pub upstreams: BTreeMap<String, String>,
    /// Why the data may be stale, incomplete or inconsistent.
    pub doubts: Vec<String>,
}

/// A fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Known {
    /// What it is about.
    pub topic: Topic,
    /// The value that counts; `None`: no input shows it.
    pub counts: Option<Voice>,
    /// Other statements about it, which do not count.
    pub others: Vec<Voice>,
}

/// What a fact is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum Topic {
    /// Who holds the leader key.
    Leader,
    /// What a member is: leader, standby leader, replica, with its part in `/sync`.
    Role,
    /// The state of a member's PostgreSQL, or of its replication.
    State,
    /// The timeline of a member.
    Timeline,
    /// How far a member lags behind the leader.
    Lag,
    /// The release of Patroni.
    Patroni,
    /// The version of PostgreSQL.
    Postgresql,
    /// The tags that restrict a member.
    Tags,
    /// `synchronous_mode`
    SynchronousMode,
    /// The standbys in `/sync`, and how many of them have to vote.
    Sync,
    /// Whether the cluster is paused.
    Pause,
    /// The request in `/failover`.
    #[strum(serialize = "failover")]
    Request,
    /// The servers of the DCS.
    DcsServers,
    /// The sites that the members report. It is listed only if there is one.
    Sites,
}

/// One statement: a value, and where it stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voice {
    /// The value, as people write it.
    pub value: String,
    /// The input and its line; empty: it follows from others.
    pub place: String,
}

impl Known {
    fn of(topic: Topic, voices: impl IntoIterator<Item = Option<Voice>>) -> Self {
        let mut voices = voices.into_iter().flatten();
        Self { topic, counts: voices.next(), others: voices.collect() }
    }

    /// Whether another statement has a different value.
    pub fn is_contradicted(&self) -> bool {
        self.others.iter().any(|other| self.counts.as_ref().is_some_and(|counts| counts.value != other.value))
    }
}

/// Collects what statements are about one cluster.
struct Collector<'a> {
    snapshot: &'a ClusterSnapshot,
    sources: &'a SourceMap,
    world: World,
    states: BTreeMap<&'a str, MemberState>,
    given: Given,
}

impl Overview {
    /// Looks at a cluster.
    pub fn of(snapshot: &ClusterSnapshot, sources: &SourceMap, given: Given) -> Self {
        let (world, states) = (World::collect(snapshot, given), snapshot.member_states());
        let collector = Collector { snapshot, sources, world, states, given };
        let dcs = snapshot.dcs.as_ref();
        let doubts = dcs
            .into_iter()
            .flat_map(|dcs| dcs.doubts.iter().cloned().chain(dcs.incomplete.as_ref().map(ToString::to_string)));
        let unreachable = snapshot.dcs_unreachable.iter().map(|reason| format!("the DCS does not respond: {reason}"));
        Self {
            scope: snapshot.name().to_owned(),
            target: snapshot.command_target(None),
            namespace: snapshot.namespace.clone(),
            taken_at: snapshot.taken_at,
            leader: snapshot.leader().map(str::to_owned),
            facts: collector.facts(),
            members: collector
                .world
                .nodes
                .iter()
                .map(|(name, node)| (name.clone(), collector.member(name, node)))
                .collect(),
            upstreams: collector
                .world
                .nodes
                .iter()
                .filter_map(|(name, node)| Some((name.clone(), node.local.tags.replicatefrom.clone()?)))
                .collect(),
            doubts: unreachable.chain(doubts).collect(),
        }
    }
}

impl Collector<'_> {
    fn facts(&self) -> Vec<Known> {
        let config = self.world.read_by_leader().config();
        let has_config = self.key("config").is_some();
        let setting = |name: &str, value: String| {
            let written = self.key("config").and_then(|config| config.get(name));
            let shown = self.snapshot.dcs.as_ref().and_then(|dcs| dcs.settings.get(name));
            let place = written.or(shown).or_else(|| self.key("config")).map(|node| self.place(node.span));
            (has_config || shown.is_some()).then(|| Voice { value, place: place.unwrap_or_default() })
        };
        let mode = match (config.synchronous_mode, config.quorum_commit_mode, config.synchronous_mode_strict) {
            (false, ..) => "off".to_owned(),
            (_, is_quorum, is_strict) => {
                let mode = if is_quorum { "quorum" } else { "on" };
                let strict = if is_strict { ", strict" } else { "" };
                let cross_site = match config.synchronous_cross_site {
                    CrossSiteMode::Any => String::new(),
                    other => format!(", {}", other.name()),
                };
                format!("{mode}, synchronous_node_count {}{strict}{cross_site}", config.synchronous_node_count)
            }
        };
        let paused = if config.paused { "yes" } else { "no" };
        let mut facts = vec![
            Known::of(Topic::Leader, [self.leader()]),
            Known::of(Topic::SynchronousMode, [setting("synchronous_mode", mode)]),
            Known::of(Topic::Sync, [self.sync()]),
            Known::of(Topic::Pause, [setting("pause", paused.to_owned())]),
            Known::of(Topic::Request, [self.request()]),
            Known::of(Topic::DcsServers, [self.dcs_servers()]),
        ];
        facts.extend(self.sites().map(|sites| Known::of(Topic::Sites, [Some(sites)])));
        facts
    }

    fn sites(&self) -> Option<Voice> {
        let sites = self.world.sites().into_iter().map(|(site, members)| format!("{site} ({})", members.join(", ")));
        let value = Vec::from_iter(sites).join(", ");
        (!value.is_empty()).then(|| Voice { value, place: String::new() })
    }

    fn leader(&self) -> Option<Voice> {
        let dcs = self.snapshot.dcs.as_ref()?;
        match dcs.keys.get("leader") {
            Some(key) => {
                let span = key.json.as_deref().map_or(Span::new(key.source, 0, 0), |json| json.span);
                Some(Voice { value: self.snapshot.leader()?.to_owned(), place: self.place(span) })
            }
            None => self.absent("leader", "none"),
        }
    }

    /// That there is no such key, if the input settles that.
    fn absent(&self, key: &str, value: &str) -> Option<Voice> {
        let is_settled = self.snapshot.dcs.as_ref().is_some_and(|dcs| dcs.settles(key));
        is_settled.then(|| Voice { value: value.to_owned(), place: String::new() })
    }

    fn sync(&self) -> Option<Voice> {
        let Some(key) = self.key("sync") else { return self.absent("sync", "no such key") };
        let cluster = self.world.read_by_leader().cluster().ok()?;
        let standbys: Vec<&str> = cluster.sync.voters().collect();
        let is_whole = !self.snapshot.dcs.as_ref().is_some_and(Dcs::shows_roles_alone);
        let names = if standbys.is_empty() { "no standby".to_owned() } else { standbys.join(", ") };
        let value = match (self.world.read_by_leader().config().quorum_commit_mode, is_whole) {
            (true, true) => format!("{names}; quorum {}", cluster.sync.quorum),
            (true, false) => format!("{names}; quorum not shown"),
            (false, _) => names,
        };
        Some(Voice { value, place: self.place(key.span) })
    }

    fn request(&self) -> Option<Voice> {
        let Some(key) = self.key("failover") else { return self.absent("failover", "none") };
        let text = |name: &str| key.get(name).map(|node| python::str(&node.value)).filter(|text| !text.is_empty());
        // Patroni empties the key instead of deleting it.
        if text("leader").is_none() && text("member").is_none() {
            return Some(Voice { value: "none".to_owned(), place: self.place(key.span) });
        }
        let from = text("leader").map(|name| format!("from {name} "));
        let to = text("member").map_or_else(|| "to any member".to_owned(), |name| format!("to {name}"));
        let at = text("scheduled_at").map(|at| format!(" at {at}"));
        let value = format!("{}{to}{}", from.unwrap_or_default(), at.unwrap_or_default());
        Some(Voice { value, place: self.place(key.span) })
    }

    fn dcs_servers(&self) -> Option<Voice> {
        let servers = &self.world.dcs_servers.all;
        let names: Vec<&str> = servers.iter().map(|server| server.endpoint.as_str()).collect();
        (!names.is_empty()).then(|| Voice { value: names.join(", "), place: String::new() })
    }

    fn member(&self, name: &str, node: &WorldNode) -> Vec<Known> {
        let key = self.key(&format!("members/{name}"));
        let answer = self.snapshot.rest.get(name).and_then(|answer| answer.own(name));
        // The answer is of the process that runs, the key of its last HA loop.
        let stated = |names: &[&str]| {
            [answer, key].map(|tree| {
                let found = names.iter().find_map(|name| tree?.get(name))?;
                Some(Voice { value: python::str(&found.value), place: self.place(found.span) })
            })
        };
        let silent = match self.snapshot.rest.get(name) {
            Some(RestAnswer::Unreachable { .. }) => {
                Some(Voice { value: "no answer".to_owned(), place: "rest".to_owned() })
            }
            _ => None,
        };
        let overruling = self.states.get(name).and_then(|it| it.stream_failure);
        let overruling = overruling.map(|failure| Voice { value: failure.to_string(), place: String::new() });
        let state = stated(&["replication_state", "state"]);
        let roles = stated(&["role"]);
        let role = self.role(name, node, roles.iter().flatten().next());
        vec![
            Known::of(Topic::Role, std::iter::once(role).chain(roles)),
            Known::of(Topic::State, [silent, overruling].into_iter().chain(state)),
            Known::of(Topic::Timeline, stated(&["timeline"])),
            Known::of(Topic::Lag, [self.lag(name, node)]),
            self.release(name),
            self.postgres(name),
            Known::of(Topic::Tags, [self.tags(node, key.or(answer))]),
        ]
    }

    /// Its role by the keys that decide.
    fn role(&self, name: &str, node: &WorldNode, stated: Option<&Voice>) -> Option<Voice> {
        let reading = self.world.read_by_leader();
        let config = reading.config();
        let cluster = reading.cluster().ok()?;
        let hides_leader = |dcs: &Dcs| dcs.lacks_leader_object() || !dcs.settles("leader");
        let is_leader_unknown = self.snapshot.dcs.as_ref().is_none_or(hides_leader);
        let (value, from) = match name {
            _ if self.snapshot.leader() == Some(name) => {
                (if config.standby_cluster { "standby leader" } else { "leader" }, "leader")
            }
            _ if cluster.sync.matches(name) => {
                (if config.quorum_commit_mode { "quorum standby" } else { "sync standby" }, "sync")
            }
            _ if node.local.primary && is_leader_unknown => ("primary", ""),
            _ if node.local.primary => ("primary without the leader key", ""),
            // A leader whose PostgreSQL is down can still hold the key, so only the member's own word is left.
            _ if is_leader_unknown
                && stated.is_none_or(|role| MemberRole::named(&role.value) != MemberRole::Replica) =>
            {
                return None;
            }
            _ => ("replica", ""),
        };
        let place = self.key(from).map(|key| self.place(key.span)).unwrap_or_default();
        Some(Voice { value: value.to_owned(), place })
    }

    fn lag(&self, name: &str, node: &WorldNode) -> Option<Voice> {
        let dcs = self.snapshot.dcs.as_ref().filter(|_| self.snapshot.leader() != Some(name))?;
        let last = self.world.read_by_leader().cluster().ok()?.last_lsn;
        (0 < last && 0 < node.local.lsn).then_some(())?;
        let lag = Lag::of((last - node.local.lsn).max(0), dcs.lag_rounding_bytes);
        lag.shown_bytes().map(|_| Voice { value: lag.to_string(), place: String::new() })
    }

    fn release(&self, name: &str) -> Known {
        let stated = Stated::of(Some(self.snapshot), Some(name), None, self.given);
        Known::of(Topic::Patroni, stated.release.all().map(|it| Some(of_origin(it))))
    }

    fn postgres(&self, name: &str) -> Known {
        let stated = Stated::of(Some(self.snapshot), Some(name), None, self.given);
        Known::of(Topic::Postgresql, stated.postgres.all().map(|it| Some(of_origin(it))))
    }

    fn tags(&self, node: &WorldNode, source: Option<&Node>) -> Option<Voice> {
        let tags = source?.get("tags");
        let own = &node.local.tags;
        let restricting = [
            ("nofailover", own.nofailover()),
            ("nosync", own.nosync(self.world.read_by(node).behaviours())),
            ("nostream", own.nostream),
        ];
        let restricting = restricting.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name.to_owned());
        let from = own.replicatefrom.iter().map(|from| format!("replicatefrom {from}"));
        let names: Vec<String> = restricting.chain(from).collect();
        let place = tags.map(|tags| self.place(tags.span)).unwrap_or_default();
        Some(Voice { value: if names.is_empty() { "none".to_owned() } else { names.join(", ") }, place })
    }

    fn key(&self, name: &str) -> Option<&Node> {
        let key = self.snapshot.dcs.as_ref()?.keys.get(name)?.json.as_deref()?;
        Some(key).filter(|json| !matches!(json.value, Value::Null))
    }

    /// The input with its line, if it has several.
    fn place(&self, span: Span) -> String {
        let source = self.sources.get(span.source);
        let line = source.position(span.start).line;
        if 1 < line { format!("{}:{line}", source.name) } else { source.name.clone() }
    }
}

fn of_origin<T: std::fmt::Display>(statement: Statement<T>) -> Voice {
    let place = match statement.origin {
        Origin::CommandLine => "command line",
        Origin::Settings => "patrolint.yml",
        Origin::Rest => "REST answer",
        Origin::MemberKey => "member key",
        Origin::Configuration => "paths in patroni.yml",
        Origin::Input => "patronictl version, metrics or a log",
        Origin::Inferred => "assumed from the rest of the input",
        Origin::Assumed => "",
    };
    Voice { value: statement.value.to_string(), place: place.to_owned() }
}
