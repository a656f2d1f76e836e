//! What differs between two captures of a cluster, beside Patroni's configuration.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value;

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::probe::Probe;

/// A fact that is no longer the same.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[expect(missing_docs, reason = "a comment would become a part of the published schema")]
pub struct StateChange {
    /// The member or the program. It is empty for the whole cluster.
    pub place: String,
    pub key: String,
    pub before: Option<String>,
    pub after: Option<String>,
}

/// The sections that measure the present moment, or that repeat another section.
const PASSING_SECTIONS: [&str; 23] = [
    "archive_backlog",
    "backups",
    "clients",
    "connections",
    "dsn",
    "haproxy_state",
    "hba",
    "libraries",
    "logins",
    "operations",
    "pgbackrest",
    "prepared",
    "progress",
    "recovery",
    "replica_logins",
    "sample",
    "senders",
    "suspended",
    "system",
    "transactions",
    "unread",
    "walg",
    "wraparound",
];

/// The same for fields, which includes the places in files.
const PASSING_FIELDS: [&str; 20] = [
    "archived",
    "available_bytes",
    "bytes",
    "committable_bytes",
    "failed",
    "free_bytes",
    "free_inodes",
    "huge_available_bytes",
    "is_used",
    "last_archived_at",
    "last_failed_at",
    "last_failed_wal",
    "line",
    "pid",
    "retained_bytes",
    "safe_wal_size",
    "shared_buffers_bytes",
    "unconfirmed_bytes",
    "wal_bytes",
    "xmin_age",
];

type Facts = BTreeMap<String, String>;

/// The differences in what both captures have read.
pub fn state_changes(before: &ClusterSnapshot, after: &ClusterSnapshot) -> Vec<StateChange> {
    let mut changes = differences("", &of_dcs(before), &of_dcs(after));
    let (old, new) = (sections(before), sections(after));
    for (key @ (place, _, name), value) in &new {
        if let Some(former) = old.get(key) {
            changes.extend(differences(place, &of_section(name, former), &of_section(name, value)));
        }
    }
    // A value that is loaded is in the files, too.
    let loaded = BTreeSet::from_iter(changes.iter().map(|it| (it.place.clone(), format!("file_{}", it.key))));
    changes.retain(|it| !loaded.contains(&(it.place.clone(), it.key.clone())));
    // So is one that `ALTER SYSTEM` has set.
    let named = |it: &StateChange| Some((it.place.clone(), it.key.strip_prefix("file_settings.")?.to_owned()));
    let in_files = BTreeSet::from_iter(changes.iter().filter_map(named));
    let is_repeated = |it: &StateChange, name: &str| in_files.contains(&(it.place.clone(), name.to_owned()));
    changes.retain(|it| !it.key.strip_prefix("settings.altered.").is_some_and(|name| is_repeated(it, name)));
    changes
}

/// The members and programs of which only one capture has something.
pub fn uncompared(before: &ClusterSnapshot, after: &ClusterSnapshot) -> BTreeSet<String> {
    let [old, new] = [before, after].map(|cluster| BTreeSet::from_iter(sections(cluster).into_keys()));
    old.symmetric_difference(&new).map(|(place, ..)| place.clone()).collect()
}

/// The whole sections by their place, their layer and their name.
fn sections(cluster: &ClusterSnapshot) -> BTreeMap<(String, usize, &str), &Value> {
    let probes = &cluster.probes;
    let of_members = [&probes.sql, &probes.hosts].into_iter().enumerate();
    let of_members =
        of_members.flat_map(|(layer, all)| all.iter().map(move |(member, probe)| (member.as_str(), layer, probe)));
    let of_tools = probes.tools.iter().map(|(file, probe)| (file.rsplit('/').next().unwrap_or(file), 2, probe));
    let mut found = BTreeMap::new();
    for (place, layer, Probe { sections, errors, .. }) in of_members.chain(of_tools) {
        let lasting = sections
            .iter()
            .filter(|(name, _)| !PASSING_SECTIONS.contains(&name.as_str()) && !errors.contains_key(*name));
        found.extend(
            lasting.map(|(name, value)| ((place.trim_end_matches(".jsonl").to_owned(), layer, name.as_str()), value)),
        );
    }
    found
}

fn of_dcs(cluster: &ClusterSnapshot) -> Facts {
    let mut facts = Facts::from_iter(cluster.leader().map(|leader| ("leader".to_owned(), leader.to_owned())));
    for (name, key) in
        cluster.dcs.iter().flat_map(|dcs| &dcs.keys).filter(|(name, _)| name.starts_with("members/") || *name == "sync")
    {
        for field in ["state", "version", "timeline", "tags", "pending_restart", "sync_standby"] {
            let value = key.json.as_ref().and_then(|json| json.get(field));
            facts.extend(
                value.map(|node| (format!("{name}.{field}"), patrolint_model::syntax::python::str(&node.value))),
            );
        }
    }
    facts
}

fn of_section(name: &str, value: &Value) -> Facts {
    let mut facts = Facts::new();
    match name {
        "server" => ["version", "databases"]
            .into_iter()
            .for_each(|field| add(format!("server.{field}"), &value[field], &mut facts)),
        _ => add(name.to_owned(), value, &mut facts),
    }
    facts
}

fn add(key: String, value: &Value, facts: &mut Facts) {
    match value {
        Value::Null => {}
        Value::Object(fields)
            if key.split('.').next().is_some_and(|it| it.ends_with("settings")) && fields.contains_key("setting") =>
        {
            let shown =
                ["program", "shown", "setting"].into_iter().find_map(|field| value[field].as_str()).unwrap_or_default();
            let source = if value["file"] == "postgresql.auto.conf" { " (ALTER SYSTEM)" } else { "" };
            facts.insert(key, format!("{shown}{source}"));
        }
        Value::Object(fields) => {
            let lasting = fields.iter().filter(|(name, _)| !PASSING_FIELDS.contains(&name.as_str()));
            lasting.for_each(|(name, value)| add(format!("{key}.{name}"), value, facts));
        }
        Value::Array(items) => {
            for (item, number) in items.iter().zip(1..) {
                let names =
                    Vec::from_iter(["database", "what", "name"].into_iter().filter_map(|field| item[field].as_str()));
                let is_new = |name: &String| !names.is_empty() && !facts.contains_key(name);
                match item {
                    Value::String(name) => facts.insert(format!("{key}.{name}"), "present".to_owned()),
                    // Rules have no names, and their order matters.
                    _ => facts.insert(
                        Some(format!("{key}.{}", names.join(".")))
                            .filter(is_new)
                            .unwrap_or_else(|| format!("{key}.{number}")),
                        text(item),
                    ),
                };
            }
        }
        _ => drop(facts.insert(key, text(value))),
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(text)).join(","),
        Value::Object(fields) => {
            let is_lasting = |name: &str| name != "file" && !PASSING_FIELDS.contains(&name);
            let shown = fields.iter().filter(|(name, value)| is_lasting(name) && !value.is_null() && **value != false);
            Vec::from_iter(shown.map(|(name, value)| format!("{name}={}", text(value)))).join(" ")
        }
        _ => value.to_string(),
    }
}

fn differences(place: &str, old: &Facts, new: &Facts) -> Vec<StateChange> {
    let keys =
        BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().filter(|key| old.get(*key) != new.get(*key));
    keys.map(|key| StateChange {
        place: place.to_owned(),
        key: key.clone(),
        before: old.get(key).cloned(),
        after: new.get(key).cloned(),
    })
    .collect()
}
