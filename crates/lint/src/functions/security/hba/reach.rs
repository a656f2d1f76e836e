//! Whether the nodes of a cluster let one another in: for replication, for pg_rewind, and Patroni itself.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use patrolint_decision::access::{Access, Origin, Request, Target, access};
use patrolint_evidence::access::AccessText;
use patrolint_evidence::snapshot::LocalConfiguration;
use patrolint_model::cluster::ReplicationState;
use patrolint_model::config::effective;
use patrolint_model::config::effective::{Effective, Setting};
use patrolint_model::config::role::ServerRole;
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::{Method, Record, Rule};
use patrolint_model::problem::Label;
use patrolint_model::source_map::{SourceId, SourceMap};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Node, Span};

use crate::facts::{Scene, Subject, bootstrap};
use crate::functions::Hits;
use crate::functions::addresses::{advertised, host};
use crate::functions::security::hba::{Lines, is_off};
use crate::functions::yaml::scalars::template_mark;
use crate::functions::{Hit, bounded};

/// The lines of so many nodes are compared with the addresses of all others.
pub(super) const MAX_SERVERS: usize = 30;

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    /// Patroni manages the server of its own node.
    Management,
    /// A replica streams WAL, or copies the data directory.
    Replication,
    /// Patroni reads the timeline of its own server.
    Timeline,
    /// A former primary is rewound.
    Rewind,
}

/// A connection that has to work.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Wanted {
    purpose: Purpose,
    /// The role; `None`: it is not known.
    role: Option<String>,
    /// The member that connects; `None`: Patroni on the same node, or any other host.
    client: Option<String>,
    /// From where; one of them is enough.
    origins: Vec<Origin>,
}

/// A node whose lines are known.
pub(super) struct Server<'a> {
    name: String,
    pub settings: &'a Effective,
    /// The role in which it has these lines. Without settings for roles, that of the leader stands for all.
    pub acts_as: ServerRole,
    /// The key of the list.
    key: &'a str,
    sources: &'a SourceMap,
    pub rules: Vec<Rule>,
    /// The place of each rule.
    pub spans: Vec<Span>,
    /// The place of the list's name, or the last rule of a file.
    list: Span,
    /// The rules of other files that may just as well be this node's `pg_hba.conf`.
    alternatives: Vec<Vec<Rule>>,
    is_file: bool,
    is_written_once: bool,
    major: u8,
}

/// A server that refuses somebody.
struct Denial {
    server: String,
    /// The key of its list.
    key: String,
    /// The line that rejects the connection, or the list if no line accepts it.
    label: Label,
    is_rejected: bool,
    is_file: bool,
    is_written_once: bool,
    checks_timeline: bool,
}

/// Connections within the cluster that `pg_hba` refuses, by client.
///
/// Source: patroni/postgresql/config.py, `resolve_connection_addresses` and `rewind_credentials`; patroni/postgresql/rewind.py,
/// `Rewind._conn_kwargs`; patroni/postgresql/__init__.py, `Postgresql.get_replica_timeline`; 2.0.0 to 4.1.5.
pub(crate) fn refused_members(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let clients = Clients::of(scene);
    let files = scene.configurations.iter().take(MAX_SERVERS);
    let servers: Vec<Server<'_>> = files.flat_map(|file| Server::in_each_role(scene, file)).collect();
    // Nodes of a cluster mostly have the same lines: each list is judged once, however many have it.
    let mut alike: BTreeMap<String, Vec<&Server<'_>>> = BTreeMap::new();
    for server in &servers {
        alike.entry(server.traits(&clients)).or_default().push(server);
    }
    let mut denied: BTreeMap<Wanted, Vec<Denial>> = BTreeMap::new();
    for servers in alike.values() {
        for (wanted, names) in servers[0].wanted(&clients) {
            let Some(rejecting) = servers[0].refusal(&wanted) else { continue };
            let clients = names.iter().map(|name| Some(name.clone())).chain(names.is_empty().then_some(None));
            for client in clients {
                let others = servers.iter().filter(|server| client.as_ref() != Some(&server.name));
                let denials: Vec<Denial> = others.map(|server| server.denial(rejecting)).collect();
                if !denials.is_empty() {
                    denied.entry(Wanted { client, ..wanted.clone() }).or_default().extend(denials);
                }
            }
        }
    }
    let streaming = streaming_members(scene);
    let streams = |wanted: &Wanted| {
        let client = wanted.client.as_deref();
        wanted.purpose == Purpose::Replication && client.map_or(!streaming.is_empty(), |name| streaming.contains(name))
    };
    // A replica streams although bootstrap.pg_hba refuses it, so the file has been changed since.
    if denied.iter().any(|(wanted, denials)| streams(wanted) && denials.iter().any(|denial| denial.is_written_once)) {
        denied.values_mut().for_each(|denials| denials.retain(|denial| !denial.is_written_once));
        denied.retain(|_, denials| !denials.is_empty());
    }
    let hits = denied.into_iter().map(|(wanted, denials)| {
        let is_of_leader = denials.iter().any(|denial| scene.leader() == Some(denial.server.as_str()));
        let is_contradicted = is_of_leader && streams(&wanted);
        hit(wanted, denials).with("is_contradicted", is_contradicted)
    });
    Ok(bounded(hits.collect(), scene.configurations.len().saturating_sub(MAX_SERVERS), "nodes"))
}

/// The files that may be a node's `pg_hba.conf`: those nearest to its configuration, unless they are nearer to another node's.
fn access_files(scene: &Scene<'_>, configuration: &LocalConfiguration) -> Vec<SourceId> {
    let sources = &scene.snapshot.sources;
    let nearness = |node: &LocalConfiguration, file: SourceId| {
        let (own, path) = (&sources.get(node.source).name, &sources.get(file).name);
        let is_named = path.split('/').any(|part| Some(part) == node.node.as_deref());
        (own.split('/').zip(path.split('/')).take_while(|(one, other)| one == other).count(), is_named)
    };
    let files = scene.snapshot.access_files.iter().filter(|file| !file.is_ident).map(|file| file.source);
    let files = files.filter(|file| !is_written_elsewhere(scene, configuration, *file));
    let Some(best) = files.clone().map(|file| nearness(configuration, file)).max() else { return Vec::new() };
    let nearest = files.filter(|file| nearness(configuration, *file) == best).take(MAX_SERVERS);
    nearest.filter(|file| scene.configurations.iter().take(MAX_SERVERS).all(|it| nearness(it, *file) <= best)).collect()
}

/// Whether a task writes this `pg_hba.conf` to another folder than the one in which the node has its own.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler.__init__`, 4.1.5.
fn is_written_elsewhere(scene: &Scene<'_>, configuration: &LocalConfiguration, file: SourceId) -> bool {
    let snapshot = scene.snapshot;
    let Some(path) = snapshot.checkout.destinations.get(&file).and_then(|it| it.path.as_deref()) else { return false };
    let setting = |name: &str| configuration.document.as_ref()?.at(&["postgresql", name]);
    let Some(folder) = setting("config_dir").or_else(|| setting("data_dir")) else { return false };
    let Span { source, start, end } = folder.span;
    let is_other = |folder: &str| Path::new(path).parent() != Some(Path::new(folder));
    !snapshot.sources.get(source).is_filled_in(start, end) && folder.as_str().is_some_and(is_other)
}

/// The rules with their places, unless another program writes lines, or PostgreSQL refuses one.
fn known_rules(text: &AccessText<'_>, major: u8) -> Option<(Vec<Rule>, Vec<Span>)> {
    let (mut rules, mut spans) = (Vec::new(), Vec::new());
    for line in text.lines(hba::dialect(major)) {
        let Ok(Record::Rule(rule)) = hba::read(&line, major) else { return None };
        spans.push(text.span(&line.place)?);
        rules.push(rule);
    }
    let is_unknown = text.is_open || rules.iter().any(|rule| text.is_filled_in(&rule.place));
    (!is_unknown).then_some((rules, spans))
}

/// The replicas that stream, according to their keys, their REST responses or that of the leader.
pub(super) fn streaming_members<'a>(scene: &Scene<'a>) -> BTreeSet<&'a str> {
    let senders = scene.leader().and_then(|leader| scene.rest_json(leader)?.get("replication")?.as_sequence());
    let senders = senders
        .into_iter()
        .flatten()
        .filter(|sender| ReplicationState::of_row(sender) == Some(ReplicationState::Streaming));
    let served: BTreeSet<&str> = senders.filter_map(|sender| sender.get("application_name")?.as_str()).collect();
    let streams = |name: &&str| {
        let own = scene.rest_json(name).or_else(|| scene.key_json(&format!("members/{name}")));
        served.contains(name) || own.is_some_and(ReplicationState::streams)
    };
    scene.member_names().into_iter().filter(|name| scene.leader() != Some(name)).filter(streams).collect()
}

/// The address in the `conn_url` of a member's key; the inner `None` stands for a host name.
pub(super) fn member_address(scene: &Scene<'_>, name: &str) -> Option<Option<IpAddr>> {
    let url = scene.key_json(&format!("members/{name}"))?.get("conn_url")?.as_str()?;
    let server = url.split("://").nth(1)?.split('/').next()?;
    Some(numeric(host(server.rsplit('@').next()?)))
}

fn hit(wanted: Wanted, mut denials: Vec<Denial>) -> Hit {
    denials.sort_by_key(|denial| denial.label.span);
    let is_rejected = denials.iter().any(|denial| denial.is_rejected);
    let is_written_once = denials.iter().all(|denial| denial.is_written_once);
    let is_file = denials.iter().any(|denial| denial.is_file);
    let checks_timeline = denials.iter().any(|denial| denial.checks_timeline);
    let keys = Vec::from_iter(BTreeSet::from_iter(denials.iter().map(|denial| denial.key.clone())));
    let (mut names, mut labels): (Vec<String>, Vec<Label>) = Default::default();
    for Denial { server, label, .. } in denials {
        names.extend((!server.is_empty() && !names.contains(&server)).then_some(server));
        labels.extend((!labels.contains(&label)).then_some(label));
    }
    let (purpose, database) = match wanted.purpose {
        Purpose::Management => ("management", "all"),
        Purpose::Replication => ("replication", "replication"),
        Purpose::Timeline => ("timeline", "replication"),
        Purpose::Rewind => ("rewind", "all"),
    };
    let address = match wanted.origins.first() {
        Some(Origin::Address(address)) => format!("{address}/{}", if address.is_ipv4() { 32 } else { 128 }),
        _ => String::new(),
    };
    let hit = Hit { labels, ..Hit::default() }.with("purpose", purpose).with("database", database);
    let hit = hit.with("role", wanted.role.unwrap_or_default()).with("client", wanted.client.unwrap_or_default());
    let hit = hit.with("address", address).with("is_local", wanted.origins.contains(&Origin::Socket));
    let hit = hit.with("servers", names).with("is_rejected", is_rejected).with("is_written_once", is_written_once);
    hit.with("checks_timeline", checks_timeline).with("is_file", is_file).with("lists", keys)
}

/// The members of a cluster, by the addresses by which they find one another.
pub(super) struct Clients {
    /// `None`: a name of a host, or unknown.
    pub addresses: BTreeMap<String, Option<IpAddr>>,
    names: BTreeMap<IpAddr, Vec<String>>,
}

impl Clients {
    pub fn of(scene: &Scene<'_>) -> Self {
        let of_files = scene.configurations.iter().filter_map(|file| {
            let (node, address) = advertised(file.document.as_ref()?, &["postgresql", "connect_address"])?;
            let source = scene.snapshot.sources.get(node.span.source);
            // The other half of a node may set what its file leaves to `listen`.
            let is_written = file.document.as_ref()?.at(&["postgresql", "connect_address"]).is_some();
            let is_known = is_written || file.is_whole(&scene.snapshot.sources);
            let address =
                numeric(host(&address)).filter(|_| is_known && !source.is_filled_in(node.span.start, node.span.end));
            Some((file.node.clone()?, address))
        });
        let of_keys =
            scene.member_names().into_iter().filter_map(|name| Some((name.to_owned(), member_address(scene, name)?)));
        let addresses: BTreeMap<String, Option<IpAddr>> = of_files.chain(of_keys).collect();
        let mut names: BTreeMap<IpAddr, Vec<String>> = BTreeMap::new();
        for (name, address) in &addresses {
            if let Some(address) = address {
                names.entry(*address).or_default().push(name.clone());
            }
        }
        Self { addresses, names }
    }
}

fn numeric(host: &str) -> Option<IpAddr> {
    if host == "localhost" { Some(Ipv4Addr::LOCALHOST.into()) } else { host.parse().ok() }
}

impl<'a> Server<'a> {
    /// A node while it is the leader.
    pub fn as_leader(scene: &'a Scene<'a>, configuration: &'a LocalConfiguration) -> Option<Self> {
        Self::of(scene, configuration, scene.effective(configuration)?.ok()?.leader_role())
    }

    /// A node as the leader and, if that makes a difference, as a replica.
    fn in_each_role(scene: &'a Scene<'a>, configuration: &'a LocalConfiguration) -> Vec<Self> {
        let has_roles = matches!(scene.effective(configuration), Some(Ok(settings)) if settings.has_role_settings);
        let as_replica = if has_roles { Self::of(scene, configuration, ServerRole::Replica) } else { None };
        Self::as_leader(scene, configuration).into_iter().chain(as_replica).collect()
    }

    /// A node in one role, unless another program writes lines, or PostgreSQL refuses one.
    fn of(scene: &'a Scene<'a>, configuration: &'a LocalConfiguration, acts_as: ServerRole) -> Option<Self> {
        let Some(Ok(settings)) = scene.effective(configuration) else { return None };
        let sources = &scene.snapshot.sources;
        if settings.parameter(acts_as, "hba_file").is_some() {
            return None;
        }
        // Patroni leaves the file alone in a role without lines, so those of the former role stay.
        let former = if acts_as == ServerRole::Replica { settings.leader_role() } else { ServerRole::Replica };
        let keys = [acts_as, former].map(|role| settings.list_key(role, "pg_hba"));
        let (list, is_written_once) = used(scene, configuration, keys)?;
        let major = scene.node_postgres(configuration.node.as_deref(), Some(configuration));
        let major = hba::reading_major(major);
        // A pg_hba.conf shows what has become of the lines that Patroni wrote at bootstrap.
        let files = if is_written_once { access_files(scene, configuration) } else { Vec::new() };
        let files = files.into_iter().map(|file| known_rules(&AccessText::of_file(file, sources), major));
        let mut files = files.collect::<Option<Vec<_>>>()?.into_iter().filter(|(rules, _)| !rules.is_empty());
        let file = files.next();
        let is_file = file.is_some();
        let (rules, spans) =
            file.or_else(|| known_rules(&Lines::of(&list.value, "pg_hba", is_written_once, sources)?.text, major))?;
        Some(Self {
            name: configuration.node.clone().unwrap_or_default(),
            list: if is_file { *spans.last()? } else { list.key.span },
            alternatives: files.map(|(rules, _)| rules).collect(),
            is_written_once: is_written_once && !is_file,
            is_file,
            key: list.key.as_str().unwrap_or_default(),
            acts_as,
            settings,
            sources,
            rules,
            spans,
            major,
        })
    }

    /// Everything but its name that decides whom it lets in.
    fn traits(&self, clients: &Clients) -> String {
        use Purpose::{Management, Replication, Rewind, Timeline};
        let roles = [Management, Replication, Timeline, Rewind].map(|purpose| self.role(purpose));
        let origins = [Management, Timeline].map(|purpose| self.own_origins(purpose));
        let served = [Replication, Timeline].map(|purpose| self.serves(purpose));
        let place = (self.is_alone(clients), self.is_trial(clients), self.is_written_once, served);
        format!(
            "{:?}",
            (place, self.rewinds(), self.database(), self.is_tls(), roles, origins, &self.rules, &self.alternatives)
        )
    }

    /// Whether it gets such connections in its role.
    fn serves(&self, purpose: Purpose) -> bool {
        match purpose {
            Purpose::Management => true,
            Purpose::Replication | Purpose::Rewind => self.acts_as != ServerRole::Replica,
            Purpose::Timeline => self.acts_as != ServerRole::Primary || !self.settings.has_role_settings,
        }
    }

    /// Whether it publishes a loopback address, as all members on one machine do.
    fn is_trial(&self, clients: &Clients) -> bool {
        clients.addresses.get(&self.name).copied().flatten().is_some_and(|own| own.is_loopback())
    }

    fn is_alone(&self, clients: &Clients) -> bool {
        clients.addresses.keys().all(|name| *name == self.name)
    }

    fn rewinds(&self) -> bool {
        self.setting(&["postgresql", "use_pg_rewind"]).is_some_and(Setting::is_truthy)
    }

    fn database(&self) -> &str {
        self.setting(&["postgresql", "database"]).and_then(Setting::as_str).unwrap_or("postgres")
    }

    /// Whether connections use TLS; `None`: client and server agree on that.
    fn is_tls(&self) -> Option<bool> {
        let ssl = self.setting(&["postgresql", "parameters", "ssl"]).and_then(Setting::content_value);
        ssl.filter(|ssl| is_off(ssl)).map(|_| false)
    }

    /// What has to work: Patroni's own connections, and those of the members at each address, whose names are beside it; or of any
    /// host if no other member is known.
    fn wanted<'c>(&self, clients: &'c Clients) -> Vec<(Wanted, &'c [String])> {
        let (is_trial, is_alone) = (self.is_trial(clients), self.is_alone(clients));
        let wanted = |purpose, origins| Wanted { purpose, role: self.role(purpose), client: None, origins };
        let of_patroni = |purpose| Some((wanted(purpose, self.own_origins(purpose)?), &[][..]));
        let mut all: Vec<(Wanted, &[String])> = of_patroni(Purpose::Management).into_iter().collect();
        // A line for other clients shows that there are other members.
        if is_alone && (is_trial || !(self.lets_others_in() || self.settings.has_role_settings)) {
            return all;
        }
        all.extend(of_patroni(Purpose::Timeline));
        for purpose in [Some(Purpose::Replication), self.rewinds().then_some(Purpose::Rewind)].into_iter().flatten() {
            if is_alone {
                all.push((wanted(purpose, vec![Origin::AnotherHost]), &[]));
                continue;
            }
            // A member that publishes a loopback address is on the same machine, or another rule's.
            let addresses = clients.names.iter().filter(|(address, _)| address.is_loopback() == is_trial);
            all.extend(
                addresses.map(|(address, names)| (wanted(purpose, vec![Origin::Address(*address)]), &names[..])),
            );
        }
        all.retain(|(wanted, _)| self.serves(wanted.purpose));
        all
    }

    fn lets_others_in(&self) -> bool {
        self.rules.iter().any(|rule| rule.method != Method::Reject && !rule.addresses.are_local())
    }

    /// The role that connects; `None`: it is not known.
    pub fn role(&self, purpose: Purpose) -> Option<String> {
        let of = |section: &str| {
            let setting = self.setting(&["postgresql", "authentication", section, "username"])?;
            // In the old sections `postgresql.replication` and `postgresql.superuser`, the name is masked like the password.
            let is_masked = |name: &str| name.bytes().all(|byte| byte == b'*');
            setting.as_str().filter(|name| template_mark(name).is_none() && !is_masked(name)).map(str::to_owned)
        };
        match purpose {
            Purpose::Replication | Purpose::Timeline => of("replication"),
            Purpose::Rewind if 11 <= self.major => of("rewind").or_else(|| of("superuser")),
            Purpose::Management | Purpose::Rewind => of("superuser"),
        }
    }

    /// A setting that no other program fills in.
    pub fn setting(&self, path: &[&str]) -> Option<&'a Setting> {
        let setting = match path {
            ["postgresql", "parameters", name] => self.settings.parameter(self.acts_as, name)?,
            _ => self.settings.settings.at(path)?,
        };
        let is_unknown = match &setting.origin {
            effective::Origin::Written { span, .. } => self.sources.get(span.source).is_filled_in(span.start, span.end),
            _ => false,
        };
        (!is_unknown).then_some(setting)
    }

    /// The line that rejects a connection, or that none accepts it; `None`: it may be accepted.
    fn refusal(&self, wanted: &Wanted) -> Option<Option<usize>> {
        // What `initdb` writes lets this machine in.
        if self.is_written_once && wanted.origins.iter().all(|origin| is_own(*origin)) {
            return None;
        }
        let target = match wanted.purpose {
            Purpose::Replication | Purpose::Timeline => Target::Replication,
            Purpose::Management | Purpose::Rewind => Target::Database(self.database()),
        };
        let is_tls = self.is_tls();
        let request = |origin: &Origin| Request { role: wanted.role.as_deref(), target, origin: *origin, is_tls };
        let answers: Vec<Access> = wanted.origins.iter().map(|origin| access(&self.rules, request(origin))).collect();
        let of_others =
            self.alternatives.iter().flat_map(|rules| wanted.origins.iter().map(|it| access(rules, request(it))));
        if answers.iter().copied().chain(of_others).any(|answer| matches!(answer, Access::Accepted | Access::Depends)) {
            return None;
        }
        Some(answers.iter().find_map(|answer| match answer {
            Access::Rejected(index) => Some(*index),
            _ => None,
        }))
    }

    /// That it refuses somebody, by this line or for lack of one.
    fn denial(&self, rejecting: Option<usize>) -> Denial {
        let text = if rejecting.is_some() { "rejected here" } else { "no line accepts it" }.to_owned();
        Denial {
            server: self.name.clone(),
            key: self.key.to_owned(),
            label: Label { span: rejecting.map_or(self.list, |index| self.spans[index]), text },
            is_rejected: rejecting.is_some(),
            is_file: self.is_file,
            is_written_once: self.is_written_once,
            checks_timeline: self.setting(&["check_timeline"]).is_some_and(Setting::is_truthy),
        }
    }

    /// From where Patroni connects to its own server; `localhost` can be two addresses.
    fn own_origins(&self, purpose: Purpose) -> Option<Vec<Origin>> {
        let switch = if purpose == Purpose::Timeline { "use_unix_socket_repl" } else { "use_unix_socket" };
        if self.setting(&["postgresql", switch]).is_some_and(Setting::is_truthy) {
            return Some(vec![Origin::Socket]);
        }
        let listen = self.setting(&["postgresql", "listen"])?.as_str()?;
        let hosts: Vec<&str> = listen.rsplit_once(':')?.0.split(',').map(str::trim).collect();
        let is_everywhere = |host: &&str| matches!(*host, "*" | "0.0.0.0" | "127.0.0.1" | "localhost");
        match hosts.iter().any(is_everywhere) {
            true => Some([IpAddr::from(Ipv4Addr::LOCALHOST), Ipv6Addr::LOCALHOST.into()].map(Origin::Address).into()),
            false => Some(vec![Origin::Address(hosts.first()?.parse().ok()?)]),
        }
    }
}

fn is_own(origin: Origin) -> bool {
    match origin {
        Origin::Socket => true,
        Origin::Address(address) => address.is_loopback(),
        Origin::AnotherHost => false,
    }
}

/// The lines that the node has, and whether Patroni writes them once: the node's own, those of the cluster, or those that
/// `initdb` leaves and `bootstrap.pg_hba`, unless the cluster is made of a copy, which brings others. The first of `keys` that
/// has lines counts.
fn used<'a>(scene: &Scene<'a>, configuration: &'a LocalConfiguration, keys: [&str; 2]) -> Option<(&'a Entry, bool)> {
    let entry = |section: Option<&'a Node>, key: &str| {
        section?.as_mapping()?.entry(key).filter(|entry| python::truthy(&entry.value.value))
    };
    let file = configuration.document.as_ref()?;
    let dynamic = scene.dynamic().or_else(|| bootstrap(configuration));
    let section = file.get("bootstrap");
    let is_initdb =
        section.and_then(|section| section.get("method")).is_none_or(|method| method.as_str() == Some("initdb"));
    let lasting = keys
        .into_iter()
        .find_map(|key| entry(file.get("postgresql"), key).or_else(|| entry(dynamic?.node.get("postgresql"), key)));
    let once = || entry(section.filter(|_| is_initdb), "pg_hba").map(|entry| (entry, true));
    lasting.map(|entry| (entry, false)).or_else(once)
}
