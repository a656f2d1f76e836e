//! What differs between two checkouts beside Patroni's settings: the set of nodes, an operator's instances, versions, `pg_hba.conf` and other services.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_decision::change::observed::StateChange;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::checkout::{ClusterName, EVERY_NODE, node_name, resources};
use patrolint_evidence::snapshot::overlay::Overlaid;
use patrolint_evidence::snapshot::pins::Pinned;
use patrolint_lint::findings::comparison::unparsed_files;
use patrolint_model::syntax::tree::Span;
use patrolint_repositories::services::{ListedSetting, SettingValue};

use crate::diff::edits::Edit;

/// What stands for a value that is set, but that only the deployment knows.
const UNKNOWN: &str = "unknown";

/// What changes and is no setting of Patroni, each with the edit behind it.
pub(crate) fn other_changes(before: &Snapshot, after: &Overlaid) -> Vec<(StateChange, Option<Edit>)> {
    let newer = &after.snapshot;
    // Nodes and services would seem to come or go with a file that does not parse.
    if !unparsed_files(before, newer).is_empty() || !unparsed_files(newer, before).is_empty() {
        return Vec::new();
    }
    let (mut found, mut instances) = (Vec::new(), Vec::new());
    for (node, replaced) in newer.configurations.iter().zip(&after.replaces) {
        let Some(index) = replaced else { continue };
        found.extend(changed_versions(
            &ClusterName::of_node(newer, node),
            before.configurations[*index].pinned,
            node.pinned,
        ));
    }
    for (old, new) in resources(before, newer) {
        let (Some(old), name) = (old, ClusterName::of_resource(new)) else { continue };
        let sides = [old, new.0].map(|it| it.managed.as_ref()?.instances.as_ref());
        let [count, new_count] = sides.map(|it| Some(it?.count.map_or(UNKNOWN.to_owned(), |count| count.to_string())));
        let [span, new_span] = sides.map(|it| Some(it?.span));
        let edit = Edit::between((before, span), (newer, new_span));
        instances.extend(change(&name, "instances", count, new_count).map(|it| (it, edit)));
        found.extend(changed_versions(&name, old.pinned, new.0.pinned));
    }
    found.extend(changed_access(before, newer));
    let mut found =
        [changed_nodes(before, after), instances, Vec::from_iter(found.into_iter().map(|it| (it, None)))].concat();
    found.extend(changed_services(before, newer));
    found.sort_by(|(one, _), (other, _)| one.place.cmp(&other.place));
    let mut seen = BTreeSet::new();
    found.retain(|(it, _)| seen.insert((it.place.clone(), it.key.clone(), it.before.clone(), it.after.clone())));
    found
}

fn change(place: &impl ToString, key: &str, before: Option<String>, after: Option<String>) -> Option<StateChange> {
    (before != after).then(|| StateChange { place: place.to_string(), key: key.to_owned(), before, after })
}

fn changed_versions(cluster: &ClusterName, old: Pinned, new: Pinned) -> impl Iterator<Item = StateChange> + use<> {
    let [patroni, new_patroni] = [old, new].map(|it| it.patroni.map(|version| version.to_string()));
    let [postgres, new_postgres] = [old, new].map(|it| it.postgres.map(|version| version.to_string()));
    let of_postgres = change(cluster, "version of PostgreSQL", postgres, new_postgres);
    change(cluster, "version of Patroni", patroni, new_patroni).into_iter().chain(of_postgres)
}

/// The nodes and the resources that only one checkout has.
fn changed_nodes(before: &Snapshot, after: &Overlaid) -> Vec<(StateChange, Option<Edit>)> {
    let newer = &after.snapshot;
    let mut nodes: BTreeMap<ClusterName, [BTreeSet<String>; 2]> = BTreeMap::new();
    for (node, replaced) in newer.configurations.iter().zip(&after.replaces) {
        let sides = nodes.entry(ClusterName::of_node(newer, node)).or_default();
        // A new name is a change of a setting.
        sides[usize::from(replaced.is_none())..].iter_mut().for_each(|side| _ = side.insert(node_name(newer, node)));
    }
    let replaced = BTreeSet::from_iter(after.replaces.iter().flatten());
    for (_, node) in before.configurations.iter().enumerate().filter(|(index, _)| !replaced.contains(index)) {
        nodes.entry(ClusterName::of_node(before, node)).or_default()[0].insert(node_name(before, node));
    }
    for (side, unpaired) in [resources(newer, before), resources(before, newer)].into_iter().enumerate() {
        for (_, resource) in unpaired.into_iter().filter(|(other, _)| other.is_none()) {
            nodes.entry(ClusterName::of_resource(resource)).or_default()[side].insert(EVERY_NODE.to_owned());
        }
    }
    let changed = nodes.into_iter().filter_map(|(cluster, sides)| {
        let [old, new] = sides.map(|names| (!names.is_empty()).then(|| Vec::from_iter(names).join(", ")));
        Some((change(&cluster, "nodes", old, new)?, cluster.file.map(|file| Edit { file, line: None })))
    });
    changed.collect()
}

/// The lines that the files `pg_hba.conf` and `pg_ident.conf` gain or lose, on any host.
fn changed_access(before: &Snapshot, after: &Snapshot) -> Vec<StateChange> {
    let mut files: BTreeMap<&str, [BTreeSet<String>; 2]> = BTreeMap::new();
    for (side, snapshot) in [before, after].into_iter().enumerate() {
        for file in &snapshot.access_files {
            let text = &snapshot.sources.get(file.source).text;
            let mut start = 0;
            for line in text.split_inclusive('\n') {
                let unknown = snapshot.sources.unknown_value(file.source, start..start + line.len());
                start += line.len();
                let line = unknown.as_ref().map_or(line, |value| &value.shown);
                let words = Vec::from_iter(line.split_whitespace().take_while(|word| !word.starts_with('#')));
                files.entry(snapshot.file_of(file.source)).or_default()[side]
                    .extend((!words.is_empty()).then(|| words.join(" ")));
            }
        }
    }
    let mut found = Vec::new();
    for (file, [old, new]) in files {
        let key = "line (needs a reload)";
        found.extend(old.difference(&new).filter_map(|line| change(&file, key, Some(line.clone()), None)));
        found.extend(new.difference(&old).filter_map(|line| change(&file, key, None, Some(line.clone()))));
    }
    found
}

/// The settings of etcd, the proxies and the containers. A service that only one checkout has is one change.
fn changed_services(before: &Snapshot, after: &Snapshot) -> Vec<(StateChange, Option<Edit>)> {
    type Settings = BTreeMap<String, (Option<SettingValue>, Span)>;
    let mut services: BTreeMap<_, [Settings; 2]> = BTreeMap::new();
    for (side, snapshot) in [before, after].into_iter().enumerate() {
        for ListedSetting { site, host, service, key, value, span } in snapshot.services.settings() {
            let [site, host] = [&site, &host].map(|name| snapshot.checkout.relative(name).to_owned());
            services.entry((site, service.name(), host)).or_default()[side].insert(key, (value, span));
        }
    }
    let mut hosts: BTreeMap<_, (Vec<&str>, Option<Edit>)> = BTreeMap::new();
    for ((site, program, host), sides @ [old, new]) in &services {
        let mut add = |key: &str, values, edit| {
            hosts.entry((site, program, key.to_owned(), values)).or_insert((Vec::new(), edit)).0.push(host);
        };
        if old.is_empty() || new.is_empty() {
            let values = sides.each_ref().map(|side| Some(if side.is_empty() { "not found" } else { "found" }));
            add("its settings", values, None);
            continue;
        }
        let differs = |key: &&String| old.get(*key).map(|it| &it.0) != new.get(*key).map(|it| &it.0);
        for key in BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().filter(differs) {
            let values =
                sides.each_ref().map(|side| Some(side.get(key)?.0.as_ref().map_or(UNKNOWN, SettingValue::shown)));
            let [old_span, new_span] = sides.each_ref().map(|side| side.get(key).map(|it| it.1));
            add(key, values, Edit::between((before, old_span), (after, new_span)));
        }
    }
    let changes = hosts.into_iter().map(|((site, program, key, values), (hosts, edit))| {
        // A keyword of HAProxy can stand without a value.
        let [before, after] =
            values.map(|value: Option<&str>| value.map(|it| if it.is_empty() { "empty" } else { it }.to_owned()));
        let site = if site.is_empty() { String::new() } else { format!(" in {site}") };
        (StateChange { place: format!("{program} on {}{site}", hosts.join(", ")), key, before, after }, edit)
    });
    changes.collect()
}
