//! Keys that Patroni does not have, or not in this place.

use core::net::IpAddr;
use std::collections::BTreeSet;

use std::collections::BTreeMap;

use patrolint_model::cluster::ReplicationState;
use patrolint_model::config::effective::Environment;
use patrolint_model::config::home::Home;
use patrolint_model::config::{home, schema as model};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::problem::Label;
use patrolint_model::syntax::edit::{Edit, Fix};
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Value};
use patrolint_model::syntax::{edit, python};
use patrolint_model::version::PatroniVersion;

use crate::facts::{Scene, Subject, bootstrap};
use crate::functions::Hits;
use crate::functions::addresses::{advertised, host, is_loopback};
use crate::functions::schema::values;
use crate::functions::{Hit, bounded, environment, keys, safety, shown};

/// Keys of no section, with the nearest known name.
pub(crate) fn unknown_keys(subject: &Subject<'_>) -> Hits {
    let newest = PatroniVersion::newest();
    let is_newer = subject.newer_release().is_some();
    let hit = |span: Span, key: &str, section: &str, nearest: &str, is_free: bool, effect: Option<&str>| {
        let hit = Hit::at(span, "").with("key", key).with("section", section).with("nearest", nearest);
        let hit = hit.with("newest", newest.to_string());
        hit.with("is_free", is_free).with("effect", effect.unwrap_or_default()).with_newer_release(subject)
    };
    let (strangers, left_out) = strangers(subject);
    let mut hits: Vec<Hit> = strangers
        .into_iter()
        .filter(|stranger| stranger.home.is_none())
        .map(|stranger| {
            let misspelt = keys::nearest(&stranger.key, &stranger.siblings);
            // A newer release may have any key, but hardly one that differs from a known one by a letter or two.
            let may_be_new = is_newer && misspelt.is_none();
            let meant =
                misspelt.or_else(|| keys::resembling(&stranger.key, &stranger.siblings).filter(|_| !may_be_new));
            let path = meant.map(|meant| stranger.path.iter().map(String::as_str).chain([meant]).collect::<Vec<_>>());
            let effect = path.and_then(|path| safety::lost(subject, stranger.document, &path, &stranger.value));
            let is_free = misspelt.is_some_and(|name| !stranger.present.contains(&name));
            hit(stranger.span, &stranger.key, &stranger.section, meant.unwrap_or_default(), is_free, effect)
                .with("may_be_new", may_be_new)
        })
        .collect();
    // Tags may have any name, but hardly one that differs from Patroni's by a letter or two.
    let document = subject.configuration.and_then(|file| file.document.as_ref());
    let tags = document.and_then(|document| document.get("tags")).and_then(Node::as_mapping);
    let known = model::names_below(model::Document::Local, &["tags"]);
    for entry in tags.into_iter().flat_map(Mapping::effective) {
        let Some(name) = entry.key.as_str().filter(|name| !known.contains(name)) else { continue };
        let is_free = |nearest: &str| tags.is_some_and(|tags| tags.get(nearest).is_none());
        let Some(near) = keys::nearest(name, &known) else { continue };
        let effect = safety::lost(subject, model::Document::Local, &["tags", near], &entry.value);
        hits.push(hit(entry.key.span, name, "tags", near, is_free(near), effect).with("may_be_new", false));
    }
    Ok(bounded(hits, left_out, "unknown keys"))
}

/// Known keys below a section that does not read them; those of one section that belong to the same place are one finding.
pub(crate) fn misplaced_keys(subject: &Subject<'_>) -> Hits {
    let mut hits: Vec<Hit> = Vec::new();
    let mut groups: Vec<(String, String, Vec<Stranger>)> = Vec::new();
    let (strangers, left_out) = strangers(subject);
    for stranger in strangers {
        let home = match stranger.home {
            None => continue,
            Some(Home::Dynamic) => {
                hits.push(of_dynamic(subject, &stranger));
                continue;
            }
            Some(Home::Below(section)) => section.to_owned(),
            Some(Home::Parameters) => format!("{}postgresql.parameters", stranger.prefix),
        };
        match groups.iter_mut().find(|(section, other, _)| *section == stranger.section && *other == home) {
            Some((_, _, group)) => group.push(stranger),
            None => groups.push((stranger.section.clone(), home, vec![stranger])),
        }
    }
    for (section, home, group) in groups {
        let text =
            format!("Patroni reads {} only under {home}", if group.len() == 1 { "this key" } else { "these keys" });
        let label = |stranger: &Stranger| Label { span: stranger.span, text: text.clone() };
        let fix = move_home(subject, &group).map(|edits| Fix { edits, is_safe: true });
        let hit = Hit { labels: group.iter().map(label).collect(), fix, ..Hit::default() };
        let keys: Vec<String> = group.iter().map(|stranger| stranger.key.clone()).collect();
        let hit = hit.with("is_parameter", group[0].home == Some(Home::Parameters)).with("in_effect", "");
        let hit = hit.with("keys", keys).with("section", section).with("home", home);
        hits.push(with_harm(hit.with("is_dynamic", false).with("knows_dynamic", false), subject, &group));
    }
    Ok(bounded(hits, left_out, "unknown keys"))
}

/// The changes that move keys of one section to where they belong.
fn move_home(subject: &Subject<'_>, group: &[Stranger]) -> Option<Vec<Edit>> {
    let Stranger { prefix, home, .. } = group.first()?;
    let path = match home {
        Some(Home::Parameters) => format!("{prefix}postgresql.parameters"),
        // Of both configurations; the other sections are those of the file.
        Some(Home::Below("postgresql")) => format!("{prefix}postgresql"),
        // Others are places in words, such as in another file.
        Some(Home::Below(section)) if !section.contains(' ') => (*section).to_owned(),
        _ => return None,
    };
    let root = match subject.configuration {
        Some(file) => file.document.as_ref(),
        None => subject.dynamic.map(|dynamic| dynamic.node),
    };
    let keys: Vec<Span> = group.iter().map(|stranger| stranger.span).collect();
    edit::moved(&subject.scene.snapshot.sources, root?, &keys, &path.split('.').collect::<Vec<_>>())
}

/// A key of the dynamic configuration in the node's own file.
fn of_dynamic(subject: &Subject<'_>, stranger: &Stranger) -> Hit {
    let dynamic = subject.scene.dynamic();
    let (_, path) = Home::Dynamic.of_key(stranger.document, &stranger.key);
    let in_effect = dynamic.and_then(|dynamic| dynamic.node.at(&path)).map(shown).unwrap_or_default();
    let hit = Hit::at(stranger.span, "Patroni reads this key from the dynamic configuration only")
        .with("keys", vec![stranger.key.clone()])
        .with("section", stranger.section.clone())
        .with("home", "")
        .with("is_dynamic", true)
        .with("is_parameter", false)
        .with("knows_dynamic", dynamic.is_some())
        .with("in_effect", in_effect);
    with_harm(hit, subject, std::slice::from_ref(stranger))
}

/// Adds the safety feature that misplaced keys leave off, and whether they only repeat what is set in the right place.
fn with_harm(hit: Hit, subject: &Subject<'_>, group: &[Stranger]) -> Hit {
    let homes = || group.iter().filter_map(|it| Some((it.home?.of_key(it.document, &it.key), &it.value)));
    let effect = homes().find_map(|((document, path), value)| safety::lost(subject, document, &path, value));
    let is_redundant = homes().all(|((document, path), value)| safety::is_redundant(subject, document, &path, value));
    let is_default = homes().all(|((document, path), value)| {
        safety::is_redundant(subject, document, &path, value)
            || safety::repeats_default(subject, document, &path, value)
    });
    // What `patronictl edit-config` has to set, if it can set all of them.
    let settings = homes().map(|((document, path), value)| {
        let word = keys::word(value).filter(|_| document == model::Document::Dynamic)?;
        Some(format!("{}={word}", path.join(".")))
    });
    let settings = settings.collect::<Option<Vec<String>>>().unwrap_or_default();
    let hit = hit.with("is_default", is_default).with("settings", settings);
    let hit = hit.with("is_shared", homes().all(|((document, _), _)| document == model::Document::Dynamic));
    hit.with("effect", effect.unwrap_or_default()).with("is_redundant", is_redundant)
}

/// After so many strangers a text is something else than a configuration, and the others are only counted.
const MAX_STRANGERS: usize = 200;
/// So many settings of a section are compared.
const MAX_COMPARED: usize = 2000;

/// A key that its section does not have.
struct Stranger {
    span: Span,
    key: String,
    document: model::Document,
    /// The names above the key in its configuration.
    path: Vec<String>,
    /// The section's path; empty for the root.
    section: String,
    /// What stands above the root of its configuration.
    prefix: &'static str,
    value: Node,
    /// The keys of the section that can hold such a value.
    siblings: Vec<&'static str>,
    /// Those that the section has; all, where it is not known.
    present: Vec<&'static str>,
    home: Option<Home>,
}

/// The first strangers, and how many more there are.
fn strangers(subject: &Subject<'_>) -> (Vec<Stranger>, usize) {
    let (mut strangers, mut present, mut left_out) = (Vec::new(), BTreeMap::new(), 0);
    keys::visit(subject, &mut |spot| {
        let is_anchor = spot.section().is_empty() && home::may_have_any_name(spot.name());
        // What a template fills in below `postgresql` may be a way to create replicas.
        let Span { source, start, end } = spot.entry.value.span;
        let is_unknown = spot.entry.value.as_mapping().is_some()
            && matches!(spot.section(), ["bootstrap" | "postgresql"])
            && subject.scene.snapshot.sources.get(source).is_filled_in(start, end);
        // Tags may have any name, but these are settings of Patroni.
        let is_stray_mode = spot.section() == ["tags"] && home::is_cluster_mode(spot.name());
        if spot.key.is_some() && !is_stray_mode || is_anchor || is_unknown {
            return;
        }
        if MAX_STRANGERS <= strangers.len() {
            left_out += 1;
            return;
        }
        let known = model::names_below(spot.document, spot.section());
        let section = values::root(subject, spot.document).and_then(|root| root.at(spot.section()));
        let is_present = |name: &&str| section.is_none_or(|section| section.get(name).is_some());
        let present = present
            .entry((spot.document == model::Document::Local, spot.shown_section()))
            .or_insert_with(|| known.iter().copied().filter(is_present).collect::<Vec<_>>());
        strangers.push(Stranger {
            present: present.clone(),
            span: spot.entry.key.span,
            key: spot.name().to_owned(),
            document: spot.document,
            path: spot.section().iter().map(|name| (*name).to_owned()).collect(),
            section: spot.shown_section(),
            prefix: spot.prefix,
            value: spot.entry.value.clone(),
            siblings: known
                .into_iter()
                .filter(|name| {
                    let key = model::find(spot.document, &[spot.section(), &[*name]].concat());
                    key.is_none_or(|key| values::is_of_type(&key.kind, &spot.entry.value))
                })
                .collect(),
            home: home::home(spot.document, spot.section(), spot.name()),
        });
    });
    (strangers, left_out)
}

/// Settings of `bootstrap.dcs` that the dynamic configuration contradicts.
pub(crate) fn bootstrap_drift(subject: &Subject<'_>) -> Hits {
    let (Some(dynamic), Some(file)) = (subject.scene.dynamic(), subject.configuration.and_then(bootstrap)) else {
        return Ok(Vec::new());
    };
    let mut hit = Hit::default();
    let mut keys = Vec::new();
    let left_out = compare(file.node, Some(dynamic.node), "", &mut |path, entry, in_effect| {
        let text = match in_effect {
            Some(node) => format!("in effect: {}", shown(node)),
            None => "in effect: not set".to_owned(),
        };
        keys.push(path.to_owned());
        hit.labels.push(Label { span: entry.key.span, text });
    });
    if keys.is_empty() {
        return Ok(bounded(Vec::new(), left_out, "settings"));
    }
    hit.labels.truncate(8);
    Ok(bounded(vec![hit.with("keys", keys)], left_out, "settings"))
}

/// Returns how many settings are left out.
fn compare<'a>(
    file: &'a Node,
    in_effect: Option<&'a Node>,
    path: &str,
    differs: &mut dyn FnMut(&str, &'a Entry, Option<&'a Node>),
) -> usize {
    let Value::Mapping(mapping) = &file.value else { return 0 };
    let mut left_out = mapping.entries.len().saturating_sub(MAX_COMPARED);
    for entry in mapping.effective().take(MAX_COMPARED) {
        let Some(key) = entry.key.as_str() else { continue };
        let path = if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
        let other = in_effect.and_then(|node| node.get(key));
        match (&entry.value.value, other.map(|node| &node.value)) {
            (Value::Mapping(_), Some(Value::Mapping(_))) => left_out += compare(&entry.value, other, &path, differs),
            (Value::Null, None) => {}
            _ if other.is_some_and(|other| is_same(&path, &entry.value, other)) => {}
            _ => differs(&path, entry, other),
        }
    }
    left_out
}

/// Whether two settings mean the same: equal, or the same boolean or number to Patroni, or the same to PostgreSQL.
fn is_same(path: &str, one: &Node, two: &Node) -> bool {
    let parameter = path.strip_prefix("postgresql.parameters.");
    let both = |read: &dyn Fn(&Value) -> Option<i128>| {
        read(&one.value).zip(read(&two.value)).is_some_and(|(one, two)| one == two)
    };
    one == two
        || python::reads_alike(&one.value, &two.value)
        || both(&|value| python::parse_bool(value).map(i128::from))
        || both(&|value| python::parse_int(value, None))
        || parameter.is_some_and(|name| Parameter::is_same(name, &one.value, &two.value))
}

/// Addresses for others that lead everybody to their own host.
pub(crate) fn forbidden_addresses(subject: &Subject<'_>) -> Hits {
    let Some(file) = subject.configuration else { return Ok(Vec::new()) };
    let Some(document) = file.document.as_ref() else { return Ok(Vec::new()) };
    let mut hits = Vec::new();
    for path in ADVERTISED {
        let Some((node, address)) = advertised(document, path) else { continue };
        let host = host(&address);
        let is_wildcard = matches!(host, "0.0.0.0" | "*" | "::");
        let is_trial = || *subject.scene.lives_on_one_host.get_or_init(|| lives_on_one_host(subject.scene));
        if !is_wildcard && (!is_loopback(host) || is_trial()) {
            continue;
        }
        // The environment may hold what the file does not.
        let is_written = document.at(path).is_some_and(|node| python::truthy(&node.value));
        let is_certain = is_written || file.environment.as_ref().is_some_and(Environment::is_whole);
        let variable = format!("PATRONI_{}", path.join("_").to_uppercase());
        if !is_certain && (!subject.is_whole() || environment::is_set_in_a_container(subject, &variable)) {
            continue;
        }
        let mut hit = Hit::at(node.span, "").with("path", path.join(".")).with("host", host.to_owned());
        if !is_written {
            let section = document.as_mapping().and_then(|document| document.entry(path[0]));
            let text = format!("no {} here", path[1]);
            hit.labels.extend(section.map(|section| Label { span: section.key.span, text }));
        }
        let hit = hit.with("is_written", is_written).with("listen", format!("{}.listen", path[0]));
        let hit = hit.with("streams_locally", streams_on_one_host(subject.scene));
        hits.push(hit.with("address", address).with("is_certain", is_certain).with("variable", variable));
    }
    Ok(hits)
}

/// Ports in `postgresql.listen` that do not stand at its end.
///
/// Source: patroni/utils.py, `split_host_port`, 4.1.5.
pub(crate) fn ports_of_several_hosts(subject: &Subject<'_>) -> Hits {
    let document = subject.configuration.and_then(|configuration| configuration.document.as_ref());
    let Some(node) = document.and_then(|document| document.at(&["postgresql", "listen"])) else {
        return Ok(Vec::new());
    };
    let Some((hosts, port)) = node.as_str().and_then(|listen| listen.rsplit_once(':')) else { return Ok(Vec::new()) };
    let has_port = |part: &&str| match part.rsplit_once(':') {
        // An IPv6 address without brackets has colons, too.
        Some((host, port)) => (!host.contains(':') || host.ends_with(']')) && port.parse::<u16>().is_ok(),
        None => false,
    };
    let parts: Vec<&str> = hosts.split(',').map(str::trim).collect();
    let Some(wrong) = parts.iter().find(|part| 1 < parts.len() && has_port(part)) else { return Ok(Vec::new()) };
    let bare = |part: &&str| match has_port(part) {
        true => part.rsplit_once(':').map_or(*part, |(host, _)| host).to_owned(),
        false => (*part).to_owned(),
    };
    let remedy = format!("{}:{port}", parts.iter().map(bare).collect::<Vec<_>>().join(","));
    Ok(vec![Hit::at(node.span, "").with("host", (*wrong).to_owned()).with("remedy", remedy)])
}

/// Listeners that do not have the address under which others connect.
pub(crate) fn unreachable_listeners(subject: &Subject<'_>) -> Hits {
    let document = subject.configuration.and_then(|configuration| configuration.document.as_ref());
    let mut hits = Vec::new();
    for section in ["restapi", "postgresql"] {
        let setting = |name: &str| document.and_then(|document| document.at(&[section, name]));
        let (Some(listen), Some(connect)) = (setting("listen"), setting("connect_address")) else { continue };
        let (Some(text), Some(connect)) = (listen.as_str(), connect.as_str()) else { continue };
        let connect = host(connect);
        let hosts = text.rsplit_once(':').map_or(text, |(hosts, _)| hosts);
        let listening = hosts.split(',').map(|host| host.trim().trim_matches(['[', ']']).parse::<IpAddr>());
        // Names may lead anywhere.
        let (Ok(listening), Ok(address)) = (listening.collect::<Result<Vec<_>, _>>(), connect.parse::<IpAddr>()) else {
            continue;
        };
        let is_reached = |host: &IpAddr| *host == address || host.is_unspecified();
        // A loopback address for others is another rule's.
        // Replicas that stream show that the address is translated.
        let is_translated =
            section == "postgresql" && !listening.iter().all(IpAddr::is_loopback) && feeds_replicas(subject);
        if !address.is_loopback() && !address.is_unspecified() && !listening.iter().any(is_reached) && !is_translated {
            let hit = Hit::at(listen.span, "").with("section", section).with("listen", hosts.to_owned());
            let any = if address.is_ipv6() { "::" } else { "0.0.0.0" };
            hits.push(hit.with("connect", connect.to_owned()).with("any", any));
        }
    }
    Ok(hits)
}

/// Whether the subject's node is the leader, and another member streams from it.
fn feeds_replicas(subject: &Subject<'_>) -> bool {
    let scene = subject.scene;
    let Some(name) = subject.configuration.and_then(|file| file.node.as_deref()) else { return false };
    let streams = |member: &str| {
        let key = scene.key_json(&format!("members/{member}"));
        key.is_some_and(|key| {
            is_streaming(key.get("replication_state")) && key.at(&["tags", "replicatefrom"]).is_none()
        })
    };
    scene.leader() == Some(name) && scene.member_names().into_iter().any(|member| member != name && streams(member))
}

fn is_streaming(state: Option<&Node>) -> bool {
    state.and_then(Node::as_str).map(ReplicationState::named) == Some(ReplicationState::Streaming)
}

/// Whether REST answers show replicas that stream over the loopback interface, and nothing shows a node on another host.
fn streams_on_one_host(scene: &Scene<'_>) -> bool {
    let Some(cluster) = scene.cluster else { return false };
    let answers = cluster.rest.keys().filter_map(|name| scene.rest_json(name));
    let senders: Vec<&Node> = answers.filter_map(|answer| answer.get("replication")?.as_sequence()).flatten().collect();
    let is_local = |sender: &&Node| sender.get("client_addr").and_then(Node::as_str).is_none_or(is_loopback);
    let is_replica = |sender: &&Node| {
        let name = sender.get("application_name").and_then(Node::as_str).unwrap_or_default();
        is_streaming(sender.get("state")) && !name.starts_with("pg_receive") && !name.starts_with("barman")
    };
    let of_files = scene.documents().filter_map(|file| Some(advertised(file, &["postgresql", "connect_address"])?.1));
    let of_keys = scene.member_names().into_iter().filter_map(|name| {
        let url = scene.key_json(&format!("members/{name}"))?.get("conn_url")?.as_str()?;
        Some(url.split("//").nth(1)?.split('/').next()?.to_owned())
    });
    senders.iter().any(is_replica)
        && senders.iter().all(is_local)
        && of_files.chain(of_keys).all(|address| is_loopback(host(&address)))
}

/// The settings that other nodes read.
const ADVERTISED: [&[&str]; 4] = [
    &["restapi", "connect_address"],
    &["postgresql", "connect_address"],
    &["postgresql", "proxy_address"],
    &["raft", "self_addr"],
];

/// Whether every known node of the cluster advertises a loopback address, each with a port of its own: a trial on one
/// machine, where this works.
fn lives_on_one_host(scene: &Scene<'_>) -> bool {
    let of_files = scene.configurations.iter().filter_map(|configuration| {
        let document = configuration.document.as_ref()?;
        let name = configuration.node.clone().unwrap_or_default();
        Some((name, advertised(document, &["restapi", "connect_address"])?.1))
    });
    let of_keys = scene.member_names().into_iter().filter_map(|name| {
        let url = scene.key_json(&format!("members/{name}"))?.get("api_url")?.as_str()?;
        Some((name.to_owned(), url.split("//").nth(1)?.split('/').next()?.to_owned()))
    });
    let (local, others): (Vec<_>, Vec<_>) = of_files.partition(|(_, address)| is_loopback(host(address)));
    // A file with the name of one of these is an alternative to it.
    let names: BTreeSet<String> = local.iter().map(|(name, _)| name.clone()).collect();
    let others = others.into_iter().filter(|(name, _)| !names.contains(name));
    // A table shows no REST address, so the key that is made from it has a placeholder.
    let of_keys = of_keys.filter(|(name, address)| !names.contains(name) || *address != format!("{name}:8008"));
    let addresses: BTreeSet<(String, String)> = local.into_iter().chain(others).chain(of_keys).collect();
    let distinct: BTreeSet<&str> = addresses.iter().map(|(_, address)| address.as_str()).collect();
    distinct.len() > 1 && addresses.len() == distinct.len() && distinct.iter().all(|address| is_loopback(host(address)))
}
