//! Configurations of several nodes, compared with one another and with the DCS.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use patrolint_evidence::snapshot::LocalConfiguration;
use patrolint_formats::path::directory;
use patrolint_model::cluster::slot_name_from_member_name;
use patrolint_model::config::effective::{Controlled, Environment, Layer, Origin};
use patrolint_model::config::schema::{DCS_SECTIONS, Document};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::problem::Label;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Mapping, Node, Span, Style, Value};
use patrolint_model::version::PatroniVersion;

use crate::expression::{MAX_ITEMS, joined};
use crate::facts::{Scene, Subject};
use crate::findings::place;
use crate::functions::Hits;
use crate::functions::addresses::{advertised, host, is_loopback};
use crate::functions::keys::replaced_by;
use crate::functions::schema::values::is_ip;
use crate::functions::yaml::scalars::template_mark;
use crate::functions::{Hit, bounded, shown};

/// One node's configuration file.
#[derive(Clone, Copy)]
struct NodeFile<'a> {
    /// The node's name, or the file's where it has none.
    name: &'a str,
    scope: Option<&'a str>,
    document: &'a Node,
    configuration: &'a LocalConfiguration,
}

/// A setting's place: keys from the root.
type Path = Vec<String>;

/// So many keys of a file are looked at.
const MAX_KEYS: usize = 2000;

/// So many values of all files together are compared: of a hundred nodes, forty thousand settings.
const MAX_VALUES: usize = 4_000_000;

/// So many different values of a setting are compared by what they mean (`on` and `true`), others by how they are written.
const MAX_SPELLINGS: usize = 64;

/// Files with one name: nodes whose names collide, if their addresses differ, or alternatives for one node.
pub(crate) fn duplicate_names(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let mut hits = Vec::new();
    for (name, group) in namesakes(&files(scene)).into_iter().filter(|(_, group)| 1 < group.len()) {
        let mut addresses: BTreeSet<Option<String>> = group.iter().map(addresses).collect();
        // A trial on one machine is no node of a cluster on others.
        let is_trial = |known: &Option<String>| {
            known.as_ref().is_some_and(|known| known.split(' ').all(|it| is_loopback(host(it))))
        };
        if !addresses.iter().all(is_trial) {
            addresses.retain(|known| !is_trial(known));
        }
        // The environment may hold the name.
        let spans = || group.iter().filter_map(|node| node.document.get("name")).map(|name| name.span);
        let file = |span: Span| scene.snapshot.sources.get(span.source).name.clone();
        let labels = spans().collect();
        let hit = Hit { labels: self::labels(labels), ..Hit::default() }.with("name", name);
        // One deployment writes to different hosts, whether or not their addresses are known.
        let is_rendered =
            |node: &&NodeFile<'_>| scene.snapshot.sources.get(node.configuration.source).origins().is_some();
        let are_hosts = group.iter().all(|node| is_rendered(node) && node.configuration.environment.is_none());
        let hit =
            hit.with("files", spans().map(file).collect::<Vec<_>>()).with("collides", are_hosts || 1 < addresses.len());
        let hit = hit.with("are_hosts", are_hosts);
        let started_by = group[0].configuration.cluster;
        let hit = hit.with(
            "are_services",
            started_by.is_some()
                && group.iter().all(|it| it.configuration.cluster == started_by)
                && group.iter().all(|it| it.configuration.environment.is_some()),
        );
        hits.push(hit.with("scope", group[0].scope.unwrap_or_default()).with("is_unknown", addresses.contains(&None)));
    }
    Ok(hits)
}

/// Files by the name that they give their node; what a template left is not a name.
fn namesakes<'a, 'b>(files: &'b [NodeFile<'a>]) -> BTreeMap<String, Vec<&'b NodeFile<'a>>> {
    let mut by_name: BTreeMap<String, Vec<&NodeFile<'_>>> = BTreeMap::new();
    for file in files {
        if let Some(name) = file.document.get("name").filter(|name| !is_template(name)) {
            by_name.entry(python::str(&name.value)).or_default().push(file);
        }
    }
    by_name
}

/// Whether a name is a mark that something else replaces, so that the file is none of a node.
fn is_template(name: &Node) -> bool {
    name.as_str().is_some_and(|text| template_mark(text).is_some())
}

/// The addresses under which others reach a node; `None` if the file shows none.
fn addresses(file: &&NodeFile<'_>) -> Option<String> {
    let of = |section: &str| Some(advertised(file.document, &[section, "connect_address"])?.1);
    let known: Vec<String> = ["restapi", "postgresql"].iter().filter_map(|section| of(section)).collect();
    (!known.is_empty()).then(|| known.join(" "))
}

/// Addresses that the files of two nodes advertise.
pub(crate) fn shared_addresses(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    let files = files(subject.scene);
    for (section, port) in [("restapi", 8008), ("postgresql", 5432)] {
        let of_files = files.iter().filter_map(|node| {
            let address = node.document.at(&[section, "connect_address"])?;
            let name = node.document.get("name");
            let is_node = !name.is_some_and(is_template);
            is_node.then_some((node.name, host_and_port(address.as_str()?, port), address.span))
        });
        hits.extend(shared(&format!("{section}.connect_address"), of_files.collect()));
    }
    Ok(hits)
}

/// Addresses that two member keys contain.
pub(crate) fn shared_member_addresses(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let mut hits = Vec::new();
    for (field, port) in [("api_url", 8008), ("conn_url", 5432)] {
        let of_members = scene.member_names().into_iter().filter_map(|name| {
            let node = scene.key_json(&["members/", name].concat())?.get(field)?;
            let url = node.as_str()?;
            let address = url.split_once("://").map_or(url, |(_, rest)| rest).split(['/', '?']).next()?;
            let address = address.rsplit_once('@').map_or(address, |(_, address)| address);
            Some((name, host_and_port(address, port), node.span))
        });
        hits.extend(shared(field, of_members.collect()));
    }
    Ok(hits)
}

fn shared(what: &str, addresses: Vec<(&str, String, Span)>) -> Vec<Hit> {
    let mut by_address: BTreeMap<&str, Vec<(&str, Span)>> = BTreeMap::new();
    for (name, address, span) in &addresses {
        by_address.entry(address).or_default().push((name, *span));
    }
    let mut hits = Vec::new();
    for (address, owners) in by_address.into_iter().filter(|(_, owners)| 1 < owners.len()) {
        let names: BTreeSet<&str> = owners.iter().map(|(name, _)| *name).collect();
        if 1 < names.len() {
            let labels = labels(owners.iter().map(|(_, span)| *span).collect());
            let hit = Hit { labels, ..Hit::default() }.with("what", what).with("address", address);
            hits.push(hit.with("names", owned(names)));
        }
    }
    hits
}

fn host_and_port(address: &str, default_port: u16) -> String {
    let address = address.trim().to_lowercase();
    let tail = address.rsplit_once(']').map_or(address.as_str(), |(_, tail)| tail);
    if tail.contains(':') { address } else { format!("{address}:{default_port}") }
}

/// Names, of files and member keys, that lead to one replication slot.
pub(crate) fn shared_slots(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let of_files = || scene.documents().find_map(|document| document.at(&["bootstrap", "dcs"]));
    if subject.dynamic.map(|dynamic| dynamic.node).or_else(of_files).is_some_and(uses_no_slots) {
        return Ok(Vec::new());
    }
    let mut by_slot: BTreeMap<String, BTreeMap<&str, Span>> = BTreeMap::new();
    let known = names(scene);
    for (name, span) in &known {
        by_slot.entry(slot_name_from_member_name(name)).or_default().entry(name).or_insert(*span);
    }
    let mut hits = Vec::new();
    let node_count: usize = by_slot.values().map(BTreeMap::len).sum();
    for (slot, owners) in by_slot {
        if 1 < owners.len() {
            let labels = labels(owners.values().copied().collect());
            let hit = Hit { labels, ..Hit::default() }.with("slot", slot).with("node_count", node_count);
            hits.push(hit.with("names", owned(owners.into_keys())));
        }
    }
    Ok(hits)
}

/// Whether a dynamic configuration does without replication slots.
pub(super) fn uses_no_slots(dynamic: &Node) -> bool {
    let setting = dynamic.at(&["postgresql", "use_slots"]);
    setting.is_some_and(|node| python::parse_bool(&node.value) == Some(false))
}

/// Permanent slots with the name of a member's slot.
///
/// Source: patroni/dcs/__init__.py, `Cluster._merge_permanent_slots`, 4.1.5.
pub(crate) fn permanent_slots_of_members(subject: &Subject<'_>) -> Hits {
    let Some(dynamic) = subject.dynamic else { return Ok(Vec::new()) };
    let slots = ["slots", "permanent_slots", "permanent_replication_slots"];
    let slots = slots.iter().find_map(|name| dynamic.node.get(name)?.as_mapping());
    let members = subject.scene.slots.get_or_init(|| {
        let names = names(subject.scene).into_iter().rev();
        names.map(|(name, span)| (slot_name_from_member_name(name), (name, span))).collect()
    });
    let mut hits = Vec::new();
    for entry in slots.into_iter().flat_map(Mapping::effective) {
        let Some(slot) = entry.key.as_str() else { continue };
        let Some((member, span)) = members.get(slot) else { continue };
        let has = |name: &str| entry.value.get(name).is_some_and(|node| python::truthy(&node.value));
        let is_logical = match entry.value.get("type") {
            Some(kind) => kind.as_str() == Some("logical"),
            None => has("database") && has("plugin"),
        };
        let mut hit = Hit::at(entry.key.span, "");
        hit.labels.push(Label { span: *span, text: "the member with this slot".to_owned() });
        hits.push(hit.with("slot", slot).with("member", *member).with("is_logical", is_logical));
    }
    Ok(hits)
}

/// Members of the DCS without a file, where others have one.
pub(crate) fn members_without_file(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let with_file: BTreeSet<&str> = files(scene).iter().map(|node| node.name).collect();
    let members = scene.member_names();
    let (known, unknown): (Vec<&str>, Vec<&str>) = members.into_iter().partition(|name| with_file.contains(name));
    if known.len() < 2 || known.len() < unknown.len() {
        return Ok(Vec::new());
    }
    let hit = |name: &str| Some(Hit::at(place::key(scene, &format!("members/{name}"), &[])?, "").with("name", name));
    Ok(unknown.into_iter().filter_map(hit).collect())
}

/// Where files look for their cluster: one scope and namespace.
struct ClusterOfFiles<'a> {
    scope: &'a str,
    namespace: String,
    /// The scope without separators, in lower case.
    bare_scope: String,
    first: NodeFile<'a>,
    /// The folder of the first file without the node's name, so that the folders `db1` and `db2` are one.
    folder: String,
    names: BTreeSet<&'a str>,
    endpoints: BTreeSet<String>,
}

/// A cluster is compared with so many others of nearly the same scope.
const MAX_NAMESAKES: usize = 100;

/// Clusters that are probably meant to be one: the same DCS, and a scope that differs in case and separators alone or by
/// a typo, or another namespace.
pub(crate) fn almost_one_cluster(subject: &Subject<'_>) -> Hits {
    let clusters = clusters(subject.scene);
    let (mut hits, mut left_out) = (Vec::new(), 0);
    for (index, one) in clusters.iter().enumerate() {
        let mut alike = clusters[index + 1..].iter().take_while(|other| other.likeness() == one.likeness());
        for other in alike.by_ref().take(MAX_NAMESAKES) {
            let what = if one.namespace == other.namespace {
                "scope"
            } else if one.scope == other.scope && one.names.is_disjoint(&other.names) {
                "namespace"
            } else {
                continue;
            };
            if one.endpoints.is_disjoint(&other.endpoints) {
                continue;
            }
            hits.push(two_clusters(subject.scene, [one, other], what).with("is_typo", false));
        }
        left_out += usize::from(alike.next().is_some());
    }
    let several = Vec::from_iter(clusters.iter().filter(|it| 1 < it.names.len()).take(MAX_NAMESAKES));
    for lone in clusters.iter().filter(|it| it.names.len() == 1) {
        let meant = several.iter().find(|it| lone.may_be_typo_of(it) || lone.is_numbered_among(it));
        hits.extend(meant.map(|it| two_clusters(subject.scene, [it, lone], "scope").with("is_typo", true)));
    }
    Ok(bounded(hits, left_out, "clusters"))
}

fn two_clusters(scene: &Scene<'_>, both: [&ClusterOfFiles<'_>; 2], what: &'static str) -> Hit {
    let [one, other] = both.map(|it| if what == "scope" { it.scope.to_owned() } else { it.namespace.clone() });
    let spans = both.map(|cluster| place::within(scene, cluster.first.document, &[what]));
    let hit = Hit { labels: labels(spans.to_vec()), ..Hit::default() }.with("what", what);
    let hit = hit.with("has_lone_node", both.iter().any(|it| it.names.len() == 1));
    hit.with("one", one).with("other", other).with("names", owned(both.map(|it| it.first.name)))
}

impl ClusterOfFiles<'_> {
    /// What two have in common that may be one. Names such as `etcd1` lead elsewhere in the network of another file's containers.
    fn likeness(&self) -> (&str, Option<SourceId>) {
        (&self.bare_scope, self.first.configuration.cluster)
    }

    /// Whether its node is deployed and numbered with those of the other cluster, as `db2` is with `db1` and `db3`.
    fn is_numbered_among(&self, other: &Self) -> bool {
        let series = |name: &str| name.replace(|letter: char| letter.is_ascii_digit(), "");
        let is_standby = self.first.document.at(&["bootstrap", "dcs", "standby_cluster"]).is_some();
        self.namespace == other.namespace
            && self.bare_scope != other.bare_scope
            && self.first.configuration.cluster == other.first.configuration.cluster
            && (self.first.configuration.cluster.is_some() || self.folder == other.folder)
            && !is_standby
            && self.names.is_disjoint(&other.names)
            && !self.endpoints.is_disjoint(&other.endpoints)
            && other.names.iter().all(|name| series(name) == series(self.first.name))
            // In `shard1-1` and `shard2-1`, a number is that of the cluster.
            && !self.first.name.contains(self.scope)
    }

    /// Whether its node would belong to the other cluster but for one letter of the scope. Numbers and single letters, as in `shop-a`,
    /// tell clusters apart on purpose.
    fn may_be_typo_of(&self, other: &Self) -> bool {
        let marks = |scope: &str| {
            let letters = scope.split(|it: char| !it.is_alphabetic()).filter(|word| (1..=3).contains(&word.len()));
            String::from_iter(letters) + &scope.replace(|it: char| !it.is_numeric(), "")
        };
        self.namespace == other.namespace
            && self.first.configuration.cluster == other.first.configuration.cluster
            && self.bare_scope.len().abs_diff(other.bare_scope.len()) <= 1
            && self.names.is_disjoint(&other.names)
            && !self.endpoints.is_disjoint(&other.endpoints)
            && marks(self.scope) == marks(other.scope)
            && strsim::osa_distance(&self.bare_scope, &other.bare_scope) == 1
    }
}

/// The clusters that the files of the whole input name; those that are alike stand together.
fn clusters<'a>(scene: &Scene<'a>) -> Vec<ClusterOfFiles<'a>> {
    let mut clusters: BTreeMap<(&str, String, Option<SourceId>), ClusterOfFiles<'a>> = BTreeMap::new();
    for file in scene.snapshot.configurations.iter().filter_map(|file| node(scene, file)) {
        let Some(scope) = file.scope else { continue };
        let namespace = namespace(file.document);
        let (name, endpoints) = (file.name, endpoints(file.document));
        let cluster = clusters.entry((scope, namespace.clone(), file.configuration.cluster)).or_insert_with(|| {
            let bare_scope = scope.to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect();
            let (names, endpoints) = (BTreeSet::new(), BTreeSet::new());
            let path = &scene.snapshot.sources.get(file.configuration.source).name;
            let folder = directory(path).replace(file.name, "");
            ClusterOfFiles { scope, namespace, bare_scope, first: file, folder, names, endpoints }
        });
        cluster.names.insert(name);
        cluster.endpoints.extend(endpoints);
    }
    let mut clusters: Vec<_> = clusters.into_values().collect();
    clusters.sort_by_key(|cluster| cluster.first.document.span);
    clusters.sort_by(|one, other| one.likeness().cmp(&other.likeness()));
    clusters
}

fn namespace(document: &Node) -> String {
    let namespace = document.get("namespace").and_then(Node::as_str);
    namespace.map_or("service", |text| text.trim_matches('/')).to_owned()
}

/// The addresses under which a file reaches the DCS, the kind of the DCS left aside.
fn endpoints(document: &Node) -> BTreeSet<String> {
    let mut endpoints = BTreeSet::new();
    for section in DCS_SECTIONS {
        let is_used = |path: &[&str]| replaced_by(document, Document::Local, path, PatroniVersion::newest()).is_none();
        for name in ["host", "hosts", "url", "srv", "proxy", "partner_addrs", "self_addr"] {
            let used = document.at(&[section, name]).filter(|_| is_used(&[section, name]));
            let servers = used.map(servers).unwrap_or_default();
            endpoints.extend(servers.into_iter().map(str::to_lowercase));
        }
    }
    endpoints
}

/// The servers that a setting names, as a list or separated by commas, without schemes.
fn servers(setting: &Node) -> Vec<&str> {
    let items: Vec<&str> = match &setting.value {
        Value::Sequence(items) => items.iter().filter_map(Node::as_str).collect(),
        Value::String(text) => text.split(',').collect(),
        _ => Vec::new(),
    };
    let trimmed = items.into_iter().map(|item| item.trim().trim_end_matches('/'));
    trimmed.map(|item| item.rsplit_once("//").map_or(item, |(_, server)| server)).collect()
}

/// Nodes that keep their state in different kinds of DCS.
pub(crate) fn different_dcs_sections(subject: &Subject<'_>) -> Hits {
    let files = nodes(subject.scene);
    let sections = |node: &NodeFile<'_>| {
        let present = DCS_SECTIONS.iter().filter(|name| node.document.get(name).is_some());
        present.copied().collect::<Vec<_>>().join(" and ")
    };
    let with_dcs: Vec<&NodeFile<'_>> = files.iter().filter(|node| !sections(node).is_empty()).collect();
    let values: Vec<String> = with_dcs.iter().map(|node| sections(node)).collect();
    let span = |index: usize| {
        let document = with_dcs[index].document.as_mapping();
        let entry = DCS_SECTIONS.iter().find_map(|name| document?.entry(name));
        entry.map_or(with_dcs[index].document.span, |entry| entry.key.span)
    };
    Ok(split(&with_dcs, &values, span).into_iter().collect())
}

/// Nodes that do not share all endpoints of the DCS.
pub(crate) fn different_endpoints(subject: &Subject<'_>) -> Hits {
    let files = nodes(subject.scene);
    let with_dcs: Vec<&NodeFile<'_>> = files.iter().filter(|node| !endpoints(node.document).is_empty()).collect();
    let sets: Vec<BTreeSet<String>> = with_dcs.iter().map(|node| endpoints(node.document)).collect();
    let sections = |node: &&NodeFile<'_>| DCS_SECTIONS.iter().find(|name| node.document.get(name).is_some());
    let is_one_kind = with_dcs.windows(2).all(|pair| sections(&pair[0]) == sections(&pair[1]));
    let is_local = with_dcs.iter().any(|node| {
        // An agent on each node, or a member of the store itself, as raft has it.
        node.document.get("raft").is_some() || node.document.get("consul").is_some()
    });
    let loopback =
        |set: &BTreeSet<String>| set.iter().all(|host| host.starts_with("127.") || host.starts_with("localhost"));
    // Each node may ask the server beside it, which tells it the others.
    let asks_own_host = |(node, set): (&&NodeFile<'_>, &BTreeSet<String>)| {
        let published = |section| node.document.at(&[section, "connect_address"]).and_then(Node::as_str).map(host);
        let own = [Some(node.name), published("restapi"), published("postgresql")];
        let is_own = |server: &str| own.iter().flatten().any(|own| own.eq_ignore_ascii_case(server));
        set.iter().all(|server| is_own(host(server)))
    };
    if !is_one_kind || is_local || sets.iter().any(loopback) || with_dcs.iter().zip(&sets).all(asks_own_host) {
        return Ok(Vec::new());
    }
    let values: Vec<String> = sets.iter().map(|set| set.iter().cloned().collect::<Vec<_>>().join(", ")).collect();
    let is_disjoint = sets.iter().any(|one| sets.iter().any(|other| one.is_disjoint(other)));
    let span = |index: usize| {
        let document = with_dcs[index].document;
        let route = DCS_SECTIONS.iter().find_map(|section| {
            let found = document.get(section)?;
            let name = ["hosts", "host", "url", "srv", "proxy"].into_iter().find(|name| found.get(name).is_some())?;
            Some([*section, name])
        });
        route.map_or(document.span, |route| place::within(subject.scene, document, &route))
    };
    let has_one_each = sets.iter().all(|set| set.len() == 1) && sets.iter().collect::<HashSet<_>>().len() == sets.len();
    let members: HashSet<&str> = subject.scene.member_names().into_iter().collect();
    let absent = with_dcs.iter().map(|node| node.name).filter(|name| !members.contains(name));
    let hit = split(&with_dcs, &values, span).map(|hit| {
        hit.with("is_disjoint", is_disjoint).with("has_one_each", has_one_each).with("absent", owned(absent))
    });
    Ok(hit.into_iter().collect())
}

/// Nodes with different majors of PostgreSQL.
pub(crate) fn different_majors(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let files = nodes(scene);
    let of_files = files.iter().filter_map(|node| {
        let file = node.configuration;
        Some((node, scene.node_postgres(file.node.as_deref(), Some(file))?.to_string()))
    });
    let (known, majors): (Vec<&NodeFile<'_>>, Vec<String>) = of_files.unzip();
    let span = |index: usize| {
        let document = known[index].document;
        let name = ["bin_dir", "data_dir"].into_iter().find(|name| document.at(&["postgresql", name]).is_some());
        place::within(scene, document, &["postgresql", name.unwrap_or("bin_dir")])
    };
    Ok(split(&known, &majors, span).into_iter().collect())
}

/// Members that run different minor releases of one major of PostgreSQL.
pub(crate) fn different_minors(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let answers = scene.cluster.into_iter().flat_map(|cluster| cluster.rest.keys());
    let known: Vec<(&str, PostgresVersion, Span)> = answers
        .filter_map(|name| {
            let told = scene.rest_json(name)?.get("server_version")?;
            let Value::Int(number) = told.value else { return None };
            Some((name.as_str(), PostgresVersion::of_number(number)?, told.span))
        })
        .collect();
    let is_one_major = known.windows(2).all(|pair| pair[0].1.major_number() == pair[1].1.major_number());
    let mut by_minor: BTreeMap<u32, Vec<&str>> = BTreeMap::new();
    for (name, version, _) in &known {
        by_minor.entry(version.number()).or_default().push(name);
    }
    if !is_one_major || by_minor.len() < 2 {
        return Ok(Vec::new());
    }
    let primary = known.iter().find(|(name, ..)| scene.leader() == Some(name)).map(|(_, version, _)| version.number());
    let is_ahead = primary.is_some_and(|primary| by_minor.keys().any(|number| *number < primary));
    let parts = by_minor.iter().map(|(number, names)| format!("{} on {}", full_version(*number), names.join(", ")));
    let what = parts.collect::<Vec<_>>().join("; ");
    let labels = known.iter().map(|(name, version, span)| {
        let text = format!("{name}: {}", full_version(version.number()));
        Label { span: *span, text }
    });
    Ok(vec![Hit { labels: labels.collect(), ..Hit::default() }.with("what", what).with("is_ahead", is_ahead)])
}

/// `16.4` or `9.6.24` of a `server_version_num`.
fn full_version(number: u32) -> String {
    match number {
        ..100_000 => format!("{}.{}.{}", number / 10_000, number / 100 % 100, number % 100),
        _ => format!("{}.{}", number / 10_000, number % 10_000),
    }
}

/// The one server of the DCS that a file names, if it is an address of another host.
///
/// Source: patroni/dcs/etcd.py, `AbstractEtcdClientWithFailover._load_machines_cache`, 4.1.5.
pub(crate) fn single_endpoints(subject: &Subject<'_>) -> Hits {
    let hits = listed_servers(subject).into_iter().filter_map(|listed| {
        let [endpoint] = listed.servers.as_slice() else { return None };
        // A name may stand for many; what runs on the node itself goes with it.
        let is_elsewhere = is_ip(host(endpoint)) && listed.own.is_none();
        is_elsewhere.then(|| Hit::at(listed.span, "").with("section", listed.section).with("endpoint", *endpoint))
    });
    Ok(hits.collect())
}

/// The two servers of the DCS that a file lists, if one runs on the node itself: then there is hardly a third one elsewhere.
pub(crate) fn two_endpoints(subject: &Subject<'_>) -> Hits {
    let hits = listed_servers(subject).into_iter().filter_map(|listed| {
        let own = listed.own.filter(|_| listed.servers.len() == 2)?;
        let servers: Vec<String> = listed.servers.iter().map(|server| (*server).to_owned()).collect();
        Some(Hit::at(listed.span, "").with("section", listed.section).with("servers", servers).with("own", own))
    });
    Ok(hits.collect())
}

/// The servers of the DCS that a section of a file lists.
struct ListedServers<'a> {
    section: &'static str,
    servers: Vec<&'a str>,
    /// The one that runs on the node of the file.
    own: Option<&'a str>,
    span: Span,
}

/// What the file lists itself; a service record or a proxy stands for servers that nobody can count.
fn listed_servers<'a>(subject: &Subject<'a>) -> Vec<ListedServers<'a>> {
    let Some(document) = subject.configuration.and_then(|file| file.document.as_ref()) else { return Vec::new() };
    let addresses = [["postgresql", "connect_address"], ["restapi", "connect_address"]];
    let own: Vec<&str> = addresses.iter().filter_map(|path| Some(host(document.at(path)?.as_str()?))).collect();
    let listed = |section: &'static str| {
        let mapping = document.get(section)?.as_mapping()?;
        let is_indirect =
            ["srv", "discovery_srv", "srv_domain", "proxy"].iter().any(|name| mapping.get(name).is_some());
        let (name, node) = ["hosts", "url", "host"].iter().find_map(|name| Some((*name, mapping.get(name)?)))?;
        let servers = servers(node);
        let is_own = |server: &&&str| is_loopback(host(server)) || own.contains(&host(server));
        let own = servers.iter().find(is_own).copied();
        let span = place::within(subject.scene, document, &[section, name]);
        (!is_indirect).then_some(ListedServers { section, servers, own, span })
    };
    ["etcd", "etcd3", "zookeeper"].into_iter().filter_map(listed).collect()
}

/// Credentials that differ between nodes; what a file does not hold may come from the environment.
pub(crate) fn different_credentials(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let files = nodes(scene);
    let mut hits = Vec::new();
    for user in ["superuser", "replication", "rewind"] {
        let [username, password] = ["username", "password"].map(|it| ["postgresql", "authentication", user, it]);
        // The groups of Citus have their own roles, but connect to each other as the superuser.
        let group = |file: &NodeFile<'_>| {
            file.document.at(&["citus", "group"]).filter(|_| user != "superuser").map(|it| python::str(&it.value))
        };
        for files in partition(&files, group) {
            hits.extend(compare(scene, &files, &[path(&username)], Absent::IsUnknown));
            // Different roles have different passwords. A file without a name is taken to use the first one.
            let name = |file: &NodeFile<'_>| used(scene, file, &username).map(|it| python::exposed(&it.value));
            let first = files.iter().find_map(name);
            for files in partition(&files, |file| name(file).or_else(|| first.clone())) {
                hits.extend(compare(scene, &files, &[path(&password)], Absent::IsUnknown));
            }
        }
    }
    let of_api =
        ["restapi", "ctl"].map(|it| ["username", "password"].map(|field| path(&[it, "authentication", field])));
    hits.extend(compare(scene, &files, of_api.as_flattened(), Absent::IsUnknown));
    Ok(hits)
}

/// The files, grouped by a property.
fn partition<'a, K: Ord>(files: &[NodeFile<'a>], key: impl Fn(&NodeFile<'a>) -> K) -> Vec<Vec<NodeFile<'a>>> {
    let mut groups: BTreeMap<K, Vec<NodeFile<'a>>> = BTreeMap::new();
    for file in files {
        groups.entry(key(file)).or_default().push(*file);
    }
    groups.into_values().collect()
}

/// The nodes whose tags allow a promotion.
///
/// Source: patroni/tags.py, `Tags.nofailover`, 4.1.5.
fn candidates<'a>(scene: &Scene<'a>) -> Vec<NodeFile<'a>> {
    let is_excluded = |file: &NodeFile<'_>| {
        let tag = |name| file.document.at(&["tags", name]).map(|it| &it.value).filter(|it| **it != Value::Null);
        let has_no_priority = || tag("failover_priority").and_then(python::int).is_some_and(|it| it <= 0);
        tag("nofailover").map_or_else(has_no_priority, python::truthy)
    };
    nodes(scene).into_iter().filter(|file| !is_excluded(file)).collect()
}

/// Parameters that every node should have the same, because the node that is promoted brings its own.
pub(crate) fn different_parameters(subject: &Subject<'_>) -> Hits {
    let files = candidates(subject.scene);
    let (paths, left_out) = settings(&files, &["postgresql", "parameters"], must_agree);
    Ok(bounded(compare(subject.scene, &files, &paths, Absent::IsDifferent), left_out, "settings"))
}

/// Whether a parameter changes what clients see or what is kept when another node is promoted.
fn must_agree(path: &Path) -> bool {
    const NAMES: [&str; 14] = [
        "archive_mode",
        "datestyle",
        "default_text_search_config",
        "fsync",
        "full_page_writes",
        "intervalstyle",
        "password_encryption",
        "search_path",
        "shared_preload_libraries",
        "ssl",
        "synchronous_commit",
        "synchronous_standby_names",
        "timezone",
        "default_transaction_isolation",
    ];
    match path.as_slice() {
        [first, second, name] => {
            first == "postgresql" && second == "parameters" && NAMES.contains(&name.to_lowercase().as_str())
        }
        _ => false,
    }
}

/// `bootstrap.dcs` of files that would initialise the cluster differently.
pub(crate) fn different_bootstrap(subject: &Subject<'_>) -> Hits {
    let files: Vec<NodeFile<'_>> = nodes(subject.scene)
        .into_iter()
        .filter(|node| node.document.at(&["bootstrap", "dcs"]).is_some_and(|dcs| python::truthy(&dcs.value)))
        .collect();
    // Each group of Citus has its own dynamic configuration.
    if files.windows(2).any(|pair| pair[0].document.at(&["citus", "group"]) != pair[1].document.at(&["citus", "group"]))
    {
        return Ok(Vec::new());
    }
    let (paths, left_out) = settings(&files, &["bootstrap", "dcs"], |_| true);
    Ok(bounded(compare(subject.scene, &files, &paths, Absent::IsDifferent), left_out, "settings"))
}

/// Ways to initialise the cluster that differ.
pub(crate) fn different_initdb(subject: &Subject<'_>) -> Hits {
    let files: Vec<NodeFile<'_>> = nodes(subject.scene)
        .into_iter()
        .filter(|node| node.document.get("bootstrap").is_some_and(|bootstrap| python::truthy(&bootstrap.value)))
        .collect();
    let paths = [path(&["bootstrap", "initdb"]), path(&["bootstrap", "method"])];
    Ok(compare(subject.scene, &files, &paths, Absent::IsDifferent))
}

/// Nodes that disagree on pg_rewind.
pub(crate) fn different_rewind(subject: &Subject<'_>) -> Hits {
    let paths = [path(&["postgresql", "use_pg_rewind"])];
    let files = nodes(subject.scene);
    if !values_at(subject.scene, &files, &paths[0]).iter().flatten().any(|it| python::truthy(&it.value)) {
        return Ok(Vec::new());
    }
    Ok(compare(subject.scene, &files, &paths, Absent::IsDifferent))
}

/// Nodes that disagree on the watchdog.
pub(crate) fn different_watchdog(subject: &Subject<'_>) -> Hits {
    let files = candidates(subject.scene);
    if files.len() < 2 {
        return Ok(Vec::new());
    }
    let modes: Vec<String> = files
        .iter()
        .map(|node| match used(subject.scene, node, &["watchdog", "mode"]) {
            Some(mode) if python::parse_bool(&mode.value) == Some(false) => "off".to_owned(),
            Some(mode) if shown(&mode).eq_ignore_ascii_case("require") => "required".to_owned(),
            Some(mode) => shown(&mode).to_lowercase(),
            None => "automatic".to_owned(),
        })
        .collect();
    if !modes.iter().any(|mode| mode.starts_with("require")) {
        return Ok(Vec::new());
    }
    let references: Vec<&NodeFile<'_>> = files.iter().collect();
    let span = |index: usize| place::within(subject.scene, files[index].document, &["watchdog", "mode"]);
    Ok(split(&references, &modes, span).into_iter().collect())
}

/// REST APIs that use TLS on only some nodes.
pub(crate) fn different_tls(subject: &Subject<'_>) -> Hits {
    let files: Vec<NodeFile<'_>> =
        nodes(subject.scene).into_iter().filter(|node| node.document.get("restapi").is_some()).collect();
    let of = |node: &NodeFile<'_>| {
        let section = node.document.get("restapi");
        let has =
            |name: &str| section.and_then(|section| section.get(name)).is_some_and(|node| python::truthy(&node.value));
        if has("certfile") { "https".to_owned() } else { "http".to_owned() }
    };
    let values: Vec<String> = files.iter().map(of).collect();
    let references: Vec<&NodeFile<'_>> = files.iter().collect();
    let span = |index: usize| place::within(subject.scene, files[index].document, &["restapi", "certfile"]);
    Ok(split(&references, &values, span).into_iter().collect())
}

/// Settings that one node alone has otherwise; what other rules compare is left to them.
pub(crate) fn drifting_settings(subject: &Subject<'_>) -> Hits {
    let files = nodes(subject.scene);
    if files.len() < 3 {
        return Ok(Vec::new());
    }
    let mut hits = Vec::new();
    let is_compared = |path: &Path| !is_compared_elsewhere(path) && !belongs_to_node(path);
    let (paths, left_out) = settings(&files, &[], is_compared);
    for path in paths {
        let values = values_at(subject.scene, &files, &path);
        let groups = groups(&path, &values);
        let [one, others] = groups.as_slice() else { continue };
        let names_no_node =
            [one, others].iter().filter_map(|group| values[group[0]].as_ref()).all(|node| !names_node(&files, node));
        if one.len() == 1 && names_no_node {
            hits.extend(hit(subject.scene, &files, &path, &values, &groups));
        }
    }
    Ok(bounded(hits, left_out, "settings"))
}

/// Whether another rule compares this setting.
fn is_compared_elsewhere(path: &Path) -> bool {
    let parts: Vec<&str> = path.iter().map(String::as_str).collect();
    match parts.as_slice() {
        ["postgresql", "parameters", name] => must_agree(path) || Controlled::is_known(name),
        ["name" | "scope" | "namespace" | "tags", ..] => true,
        ["bootstrap", "dcs" | "initdb" | "method", ..] => true,
        ["restapi" | "ctl", "authentication", ..] | ["postgresql", "authentication", ..] => true,
        ["postgresql", "use_pg_rewind" | "bin_dir"] | ["watchdog", "mode"] => true,
        [section, "host" | "hosts" | "url" | "srv" | "proxy", ..] => DCS_SECTIONS.contains(section),
        _ => false,
    }
}

/// Whether a setting is a node's own by nature.
fn belongs_to_node(path: &Path) -> bool {
    let name = path.last().map_or("", String::as_str);
    let section = path.first().map_or("", String::as_str);
    matches!(name, "listen" | "connect_address" | "proxy_address" | "pod_ip" | "self_addr" | "bind_addr")
        || matches!(section, "raft" | "citus" | "kubernetes" | "site")
        || ["certfile", "keyfile", "cert", "key", "cafile", "cacert"].contains(&name)
}

/// Whether a value holds the name or an address of one of the nodes.
fn names_node(files: &[NodeFile<'_>], node: &Node) -> bool {
    let text = python::str(&node.value);
    files.iter().any(|file| {
        let addresses = [["postgresql", "connect_address"], ["restapi", "connect_address"]];
        let hosts = addresses.iter().filter_map(|path| file.document.at(path)?.as_str());
        let hosts = hosts.map(|address| address.rsplit_once(':').map_or(address, |(host, _)| host));
        hosts.chain([file.name]).any(|word| !word.is_empty() && text.contains(word))
    })
}

/// What a missing value means in a comparison.
#[derive(Clone, Copy, PartialEq)]
enum Absent {
    /// The environment may supply it.
    IsUnknown,
    /// The default applies, and differs.
    IsDifferent,
}

/// The settings of these paths that the nodes do not agree on.
fn compare(scene: &Scene<'_>, files: &[NodeFile<'_>], paths: &[Path], absent: Absent) -> Vec<Hit> {
    let mut hits = Vec::new();
    if files.len() < 2 {
        return hits;
    }
    for path in paths {
        if is_alike(scene, files, path) {
            continue;
        }
        let values = values_at(scene, files, path);
        if values.iter().flatten().next().is_none() {
            continue;
        }
        let mut groups = groups(path, &values);
        if absent == Absent::IsUnknown {
            let is_told =
                |index: &usize| files[*index].configuration.environment.as_ref().is_some_and(Environment::is_whole);
            groups.retain(|group| values[group[0]].is_some() || group.iter().any(is_told));
        }
        groups.retain(|group| !values[group[0]].as_ref().is_some_and(is_masked_by_capture));
        if 1 < groups.len() {
            hits.extend(hit(scene, files, path, &values, &groups));
        }
    }
    hits
}

/// Each capture masks with a key of its own, so such a value is not known to differ from any other.
fn is_masked_by_capture(node: &Node) -> bool {
    patrolint_model::secrets::without_hashes(&node.value).is_some()
}

/// Whether all daemons use the very same scalar or list, as most do of most settings; nothing is copied to find out.
fn is_alike(scene: &Scene<'_>, files: &[NodeFile<'_>], path: &Path) -> bool {
    let parts: Vec<&str> = path.iter().map(String::as_str).collect();
    let setting = |file: &NodeFile<'_>| match scene.effective(file.configuration) {
        Some(Ok(effective)) => effective.settings.at(&parts)?.content_value(),
        _ => None,
    };
    let first = files.first().and_then(setting);
    first.is_some() && files.iter().all(|file| setting(file) == first)
}

fn values_at(scene: &Scene<'_>, files: &[NodeFile<'_>], path: &Path) -> Vec<Option<Node>> {
    let parts: Vec<&str> = path.iter().map(String::as_str).collect();
    // Until there is a dynamic configuration, one file's `bootstrap.dcs` stands for it on all nodes of the group.
    let is_shared =
        scene.dynamic().is_none() && matches!(parts[..], ["postgresql", name, ..] if !LOCAL_ONLY.contains(&name));
    let mut sources = files.iter().filter(|_| is_shared);
    let shared = sources.find_map(|file| Some((file, file.document.at(&["bootstrap", "dcs"])?.at(&parts)?)));
    let group = |file: &NodeFile<'_>| file.document.at(&["citus", "group"]).map(|it| python::str(&it.value));
    let inherits = |file: &NodeFile<'_>| {
        let Some(Ok(effective)) = scene.effective(file.configuration) else { return false };
        let origin = effective.settings.at(&parts).map(|setting| &setting.origin);
        matches!(origin, None | Some(Origin::Default | Origin::Written { layer: Layer::Bootstrap, .. }))
    };
    let value = |file: &NodeFile<'_>| match shared {
        Some((source, node)) if inherits(file) && group(source) == group(file) => Some(node.clone()),
        _ => used(scene, file, &parts),
    };
    files.iter().map(|file| value(file).filter(|node| node.value != Value::Null)).collect()
}

/// Keys of `postgresql` that Patroni ignores in the dynamic configuration.
///
/// Source: patroni/config.py, `Config._safe_copy_dynamic_configuration`, 4.1.5.
const LOCAL_ONLY: [&str; 7] =
    ["connect_address", "proxy_address", "listen", "config_dir", "data_dir", "pgpass", "authentication"];

/// The setting that a node's daemon uses: that of its own configuration, else that of the cluster's, else the default.
fn used(scene: &Scene<'_>, file: &NodeFile<'_>, path: &[&str]) -> Option<Node> {
    let Some(Ok(effective)) = scene.effective(file.configuration) else {
        return file.document.at(path).cloned();
    };
    let setting = effective.settings.at(path)?;
    let span = match setting.origin {
        Origin::Written { span, .. } => span,
        Origin::Default | Origin::Computed(_) => file.document.span,
    };
    Some(Node { value: setting.value(), span, style: Style::Plain })
}

/// Indexes with the same value, the smallest group first.
fn groups(path: &[String], values: &[Option<Node>]) -> Vec<Vec<usize>> {
    let parameter = match path {
        [.., section, name] if section == "parameters" => Some(name),
        _ => None,
    };
    let is_same = |one: Option<&Node>, other: Option<&Node>| match (one, other) {
        (Some(one), Some(other)) => {
            let truth = |node: &Node| python::parse_bool(&node.value);
            one == other
                || truth(one).is_some() && truth(one) == truth(other)
                || parameter.is_some_and(|name| Parameter::is_same(name, &one.value, &other.value))
        }
        (one, other) => one.is_none() && other.is_none(),
    };
    let mut groups: Vec<Vec<usize>> = Vec::new();
    let mut written = HashMap::new();
    for (index, value) in values.iter().enumerate() {
        let spelling = value.as_ref().map(|node| (std::mem::discriminant(&node.value), python::exposed(&node.value)));
        let known = written.entry(spelling).or_insert_with(|| {
            let mut first = groups.iter().take(MAX_SPELLINGS);
            first.position(|group| is_same(values[group[0]].as_ref(), value.as_ref())).unwrap_or(groups.len())
        });
        match groups.get_mut(*known) {
            Some(group) => group.push(index),
            None => groups.push(vec![index]),
        }
    }
    groups.sort_by_key(Vec::len);
    groups
}

/// The finding that nodes disagree on a setting, with a label on every file.
fn hit(
    scene: &Scene<'_>,
    files: &[NodeFile<'_>],
    path: &Path,
    values: &[Option<Node>],
    groups: &[Vec<usize>],
) -> Option<Hit> {
    let parts: Vec<&str> = path.iter().map(String::as_str).collect();
    let is_secret = values.iter().flatten().any(|node| matches!(node.value, Value::Secret(_)));
    let told = |index: usize| match &values[index] {
        None => "not set".to_owned(),
        Some(_) if is_secret => "***".to_owned(),
        Some(node) => shown(node),
    };
    let references: Vec<&NodeFile<'_>> = files.iter().collect();
    let span = |index: usize| place::within(scene, files[index].document, &parts);
    let texts: Vec<String> = (0..files.len()).map(told).collect();
    let hit = described(&references, groups, &texts, span);
    Some(hit.with("path", path.join(".")).with("is_secret", is_secret))
}

/// The finding that nodes have different values, if they have.
fn split(files: &[&NodeFile<'_>], values: &[String], span: impl Fn(usize) -> Span) -> Option<Hit> {
    let mut by_value: BTreeMap<&String, Vec<usize>> = BTreeMap::new();
    for (index, value) in values.iter().enumerate() {
        by_value.entry(value).or_default().push(index);
    }
    let mut groups: Vec<Vec<usize>> = by_value.into_values().collect();
    groups.sort_by_key(|group| (group.len(), group[0]));
    (1 < groups.len()).then(|| described(files, &groups, values, span))
}

/// `off on pg3, on on pg1 and pg2`: the smallest group of nodes first.
fn described(files: &[&NodeFile<'_>], groups: &[Vec<usize>], values: &[String], span: impl Fn(usize) -> Span) -> Hit {
    let mut hit = Hit::default();
    let mut parts = Vec::new();
    for group in groups {
        let names: Vec<&str> = group.iter().map(|index| files[*index].name).collect();
        let names = match names.as_slice() {
            [rest @ .., last] if (1..MAX_ITEMS).contains(&rest.len()) => format!("{} and {last}", rest.join(", ")),
            names => joined(names, ", "),
        };
        parts.push(format!("{} on {names}", values[group[0]]));
        for index in group {
            let text = format!("{}: {}", files[*index].name, values[*index]);
            hit.labels.push(Label { span: span(*index), text });
        }
    }
    let odd = owned(groups[0].iter().map(|index| files[*index].name));
    hit.with("what", joined(&parts, ", ")).with("odd", odd)
}

/// Every setting that some file has `below` a section and that is compared, by its place, and how many more there are; lists
/// are one setting. None of a file alone.
fn settings(files: &[NodeFile<'_>], below: &[&str], is_compared: impl Fn(&Path) -> bool) -> (Vec<Path>, usize) {
    let mut paths = BTreeSet::new();
    if files.len() < 2 {
        return (Vec::new(), 0);
    }
    let mut beyond = 0;
    for section in files.iter().filter_map(|file| file.document.at(below)) {
        let mut count = 0;
        collect(section, &mut below.to_vec(), &mut paths, &mut count);
        beyond = count.saturating_sub(MAX_KEYS).max(beyond);
    }
    let mut paths: Vec<Path> = paths.iter().map(|parts| path(parts)).filter(is_compared).collect();
    let left_out = paths.len().saturating_sub(MAX_VALUES / files.len());
    paths.truncate(paths.len() - left_out);
    (paths, left_out + beyond)
}

fn collect<'a>(node: &'a Node, path: &mut Vec<&'a str>, paths: &mut BTreeSet<Vec<&'a str>>, count: &mut usize) {
    match &node.value {
        Value::Mapping(mapping) if !mapping.entries.is_empty() => {
            for entry in mapping.effective() {
                *count += 1;
                let Some(name) = entry.key.as_str().filter(|_| *count <= MAX_KEYS) else { continue };
                path.push(name);
                collect(&entry.value, path, paths, count);
                path.pop();
            }
        }
        _ if !paths.contains(path.as_slice()) => {
            paths.insert(path.clone());
        }
        _ => {}
    }
}

fn path(parts: &[&str]) -> Path {
    parts.iter().map(|part| (*part).to_owned()).collect()
}

fn owned<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    names.into_iter().map(str::to_owned).collect()
}

fn labels(spans: Vec<Span>) -> Vec<Label> {
    spans.into_iter().map(|span| Label { span, text: String::new() }).collect()
}

/// The files of a cluster that can be read.
fn files<'a>(scene: &Scene<'a>) -> Vec<NodeFile<'a>> {
    scene.configurations.iter().filter_map(|file| node(scene, file)).collect()
}

/// The files of a cluster that are those of its nodes: no template, and none of several alternatives for one node.
fn nodes<'a>(scene: &Scene<'a>) -> Vec<NodeFile<'a>> {
    let files = files(scene);
    let mut alternatives: HashSet<*const LocalConfiguration> = HashSet::new();
    for group in namesakes(&files).into_values().filter(|group| 1 < group.len()) {
        let mut by_address: HashMap<Option<String>, Vec<*const LocalConfiguration>> = HashMap::new();
        for one in &group {
            by_address.entry(addresses(one)).or_default().push(std::ptr::from_ref(one.configuration));
        }
        alternatives.extend(by_address.into_values().filter(|alike| 1 < alike.len()).flatten());
    }
    let is_node = |file: &NodeFile<'_>| {
        let is_template = file.document.get("name").is_some_and(is_template);
        !is_template && !alternatives.contains(&std::ptr::from_ref(file.configuration))
    };
    files.into_iter().filter(is_node).collect()
}

fn node<'a>(scene: &Scene<'a>, file: &'a LocalConfiguration) -> Option<NodeFile<'a>> {
    let source = &scene.snapshot.sources.get(file.source).name;
    let document = file.document.as_ref().filter(|document| document.as_mapping().is_some())?;
    let (name, scope) = (file.node.as_deref().unwrap_or(source), file.scope.as_deref());
    Some(NodeFile { name, scope, document, configuration: file })
}

/// The names of a cluster's nodes, from files and member keys.
fn names<'a>(scene: &Scene<'a>) -> Vec<(&'a str, Span)> {
    let files = files(scene).into_iter().filter_map(|node| {
        let name = node.document.get("name").filter(|name| !is_template(name))?;
        Some((name.as_str()?, name.span))
    });
    let members = scene.member_names().into_iter();
    let members = members.filter_map(|name| Some((name, place::key(scene, &format!("members/{name}"), &[])?)));
    files.chain(members).collect()
}

/// A `bin_dir` of one major version's package, as `major`, while the repository installs another, as `installed`.
pub(crate) fn uninstalled_programs(subject: &Subject<'_>) -> Hits {
    /// Where the packages of Debian and of Red Hat put the programs.
    const PACKAGED: [&str; 2] = ["/usr/lib/postgresql/", "/usr/pgsql-"];
    let hit = subject.configuration.and_then(|file| {
        let bin_dir = file.document.as_ref()?.at(&["postgresql", "bin_dir"])?;
        let path = bin_dir.as_str().filter(|path| PACKAGED.iter().any(|folder| path.starts_with(folder)))?;
        let (major, installed) = (PostgresVersion::of_path(path)?.major(), file.pinned.postgres?.major());
        (major != installed).then(|| Hit::at(bin_dir.span, "").with("major", major).with("installed", installed))
    });
    Ok(Vec::from_iter(hit))
}
