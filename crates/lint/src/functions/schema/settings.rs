//! Settings that Patroni replaces, drops or writes as nobody meant.

use std::collections::BTreeSet;

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::config::effective::{CONTROLLED, Check, Controlled, Judged};
use patrolint_model::config::schema;
use patrolint_model::config::schema::{Document, Kind, Reading};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span, Value};

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::{Hit, documents, keys, roles, shown};

/// Numbers that Patroni cannot read and replaces by their defaults.
pub(crate) fn unreadable_integers(subject: &Subject<'_>) -> Hits {
    let Some(dynamic) = subject.dynamic else { return Ok(Vec::new()) };
    let mut hits = Vec::new();
    for key in schema::keys_of(Document::Dynamic) {
        let Kind::Integer(number) = key.kind else { continue };
        let Some(node) = dynamic.node.get(key.path) else { continue };
        let is_read = number.reading != Reading::Parsed || python::parse_int(&node.value, number.base_unit).is_some();
        if node.value != Value::Null && !is_read {
            let default = format!("{} {}", key.default, number.unit).trim_end().to_owned();
            let hit = Hit::at(node.span, format!("Patroni treats this as {default}"))
                .with("key", key.path)
                .with("default", default);
            hits.push(hit.with("value", shown(node)));
        }
    }
    Ok(hits)
}

/// A `synchronous_mode` that counts as off although it looks like a mode.
///
/// Source: patroni/global_config.py, `GlobalConfig.check_mode` and `is_quorum_commit_mode`, 2.0.0 to 4.1.5.
pub(crate) fn unrecognised_modes(subject: &Subject<'_>) -> Hits {
    let setting = subject.dynamic.and_then(|dynamic| dynamic.node.get("synchronous_mode"));
    let Some(node) = setting.filter(|node| node.value != Value::Null) else { return Ok(Vec::new()) };
    let text = python::str(&node.value).to_lowercase();
    // What a release before quorum commit makes of `quorum` is another rule's.
    if python::parse_bool(&node.value).is_some() || text == "quorum" {
        return Ok(Vec::new());
    }
    let choices: &[&'static str] = match Behaviours::of(subject.scene.version()).has(Behaviour::QuorumCommit) {
        true => &["on", "off", "quorum"],
        false => &["on", "off"],
    };
    let nearest = keys::nearest(text.trim(), choices).unwrap_or_default();
    let hit = Hit::at(node.span, "Patroni treats this as off").with("value", shown(node)).with("nearest", nearest);
    Ok(vec![hit.with("choices", choices.join(", "))])
}

/// What counts when nothing is set, for people.
fn default(controlled: &Controlled) -> String {
    match (controlled.check, controlled.default) {
        (Check::Elsewhere(setting), _) => format!("from {setting}"),
        (_, Some(default)) => python::str(&default.value()),
        (_, None) => String::new(),
    }
}

/// Whether a file's `postgresql.listen` or `scope` gives a parameter the value that is written for it.
pub(crate) fn says_the_same(file: Option<&Node>, name: &str, written: &str) -> bool {
    let told = |path: &[&str]| file.and_then(|file| file.at(path)).map(shown);
    let listen = || {
        told(&["postgresql", "listen"]).map(|listen| match listen.rsplit_once(':') {
            Some((hosts, port)) => (hosts.trim_matches(['[', ']']).to_owned(), port.to_owned()),
            None => (listen, "5432".to_owned()),
        })
    };
    let hosts = |text: &str| {
        let hosts = text.split(',').map(|host| host.trim().replace("0.0.0.0", "*").replace("::", "*"));
        hosts.collect::<BTreeSet<_>>()
    };
    match name {
        "listen_addresses" => listen().is_some_and(|(listening, _)| hosts(&listening) == hosts(written)),
        "port" => listen().is_some_and(|(_, port)| port == written),
        "cluster_name" => told(&["scope"]).is_some_and(|scope| scope == written),
        _ => false,
    }
}

/// What Patroni uses for a controlled parameter: the value of the dynamic configuration if it takes it, else its own.
fn in_effect(controlled: &Controlled, dynamic: Option<&Node>, behaviours: Behaviours) -> Option<Value> {
    let written = dynamic.and_then(|dynamic| dynamic.get(controlled.name));
    match written.map(|node| controlled.judge(&node.value, behaviours)) {
        Some(Ok(Judged::Used(value))) => Some(value),
        _ => controlled.default.map(|default| default.value()),
    }
}

/// The other one of `wal_keep_size` and `wal_keep_segments`, with its value, if that one decides how much WAL is kept.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler.get_server_parameters`, 4.1.5.
fn deciding_twin(subject: &Subject<'_>, name: &str, dynamic: Option<&Node>) -> Option<(&'static str, Value)> {
    let behaviours = Behaviours::of(subject.scene.version());
    let used = |name| match Controlled::find(name)?.judge(&dynamic?.get(name)?.value, behaviours) {
        Ok(Judged::Used(value)) => Some((name, value)),
        _ => None,
    };
    let mut names = ["wal_keep_size", "wal_keep_segments"];
    if !names.contains(&name) {
        return None;
    }
    if subject.postgres().is_some_and(|version| version.major() < 13) {
        names.reverse();
    }
    names.into_iter().find_map(used).filter(|(deciding, _)| *deciding != name)
}

/// The WAL that `wal_keep_size` or `wal_keep_segments` keeps. Patroni assumes segments of 16 MB.
fn kept_megabytes(name: &str, value: &Value) -> Option<i128> {
    if name == "wal_keep_size" {
        python::parse_int(value, Some("MB"))
    } else {
        python::parse_int(value, None)?.checked_mul(16)
    }
}

/// Parameters in the node's own file that count in the dynamic configuration only.
pub(crate) fn controlled_parameters(subject: &Subject<'_>) -> Hits {
    let Some(file) = subject.configuration.and_then(|configuration| configuration.document.as_ref()) else {
        return Ok(Vec::new());
    };
    let Some(parameters) = file.at(&["postgresql", "parameters"]).and_then(Node::as_mapping) else {
        return Ok(Vec::new());
    };
    let dynamic = subject.dynamic.and_then(|dynamic| dynamic.node.at(&["postgresql", "parameters"]));
    let behaviours = Behaviours::of(subject.scene.version());
    let mut hits = Vec::new();
    for entry in parameters.effective() {
        let Some(controlled) = entry.key.as_str().and_then(Controlled::find) else { continue };
        let name = controlled.name;
        let value = shown(&entry.value);
        let (is_same, in_effect) = if let Some((twin, used)) = deciding_twin(subject, name, dynamic) {
            let is_same = kept_megabytes(name, &entry.value.value) == kept_megabytes(twin, &used);
            (is_same, format!("{twin} = {}", python::str(&used)))
        } else {
            let used = in_effect(controlled, dynamic, behaviours);
            let is_same = used.as_ref().is_some_and(|used| Parameter::is_same(name, &entry.value.value, used))
                || says_the_same(Some(file), name, &value);
            (is_same, used.as_ref().map(python::str).unwrap_or_default())
        };
        hits.push(
            Hit::at(entry.key.span, "")
                .with("name", name)
                .with("value", value)
                .with("is_same", is_same)
                .with("needs_restart", Parameter::definitions(name).last().is_some_and(Parameter::needs_restart))
                .with("is_settable", !matches!(controlled.check, Check::Elsewhere(_)))
                .with("default", default(controlled))
                .with("in_effect", in_effect),
        );
    }
    Ok(hits)
}

/// Parameters in the dynamic configuration that Patroni replaces by their defaults.
pub(crate) fn rejected_parameters(subject: &Subject<'_>) -> Hits {
    let Some(parameters) = subject.dynamic.and_then(|dynamic| dynamic.node.at(&["postgresql", "parameters"])) else {
        return Ok(Vec::new());
    };
    let behaviours = Behaviours::of(subject.scene.version());
    let mut hits = Vec::new();
    for controlled in CONTROLLED {
        let Some(node) = parameters.get(controlled.name) else { continue };
        let judged = controlled.judge(&node.value, behaviours);
        if matches!(judged, Ok(Judged::Used(_))) {
            continue;
        }
        let (accepted, is_number) = match controlled.check {
            Check::Elsewhere(_) | Check::On => continue,
            Check::AtLeast { min, unit } => {
                (format!("{min}{}", unit.unwrap_or_default()), python::parse_int(&node.value, unit).is_some())
            }
            Check::WalLevel => ("hot_standby, replica, logical".to_owned(), false),
            Check::Bool => ("on or off".to_owned(), false),
            Check::OnUntil4 if behaviours.has(Behaviour::WalLogHintsMayBeOff) => ("on or off".to_owned(), false),
            Check::OnUntil4 => continue,
        };
        let default = default(controlled);
        let spoils_all = judged.is_err();
        let text = if spoils_all { String::new() } else { format!("{default} is used instead") };
        hits.push(
            Hit::at(node.span, text)
                .with("name", controlled.name)
                .with("value", shown(node))
                .with("accepted", accepted)
                .with("has_minimum", matches!(controlled.check, Check::AtLeast { .. }))
                .with("is_number", is_number)
                .with("spoils_all", spoils_all)
                .with("default", default),
        );
    }
    Ok(hits)
}

/// `pg_hba` and `pg_ident` that are no lists of texts.
///
/// Source: patroni/postgresql/config.py, `ConfigWriter.writelines`, 4.1.5.
pub(crate) fn rule_lists(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for (key, node) in sections(subject, "pg_hba").into_iter().chain(sections(subject, "pg_ident")) {
        match &node.value {
            Value::String(_) => {
                hits.push(Hit::at(first_line(subject, node), "").with("key", key).with("is_text", true))
            }
            Value::Sequence(items) => {
                let wrong = items.iter().filter(|item| !matches!(item.value, Value::String(_) | Value::Null));
                for item in wrong {
                    hits.push(Hit::at(first_line(subject, item), "").with("key", key).with("is_text", false));
                }
            }
            _ => {}
        }
    }
    Ok(hits)
}

/// Parameters that make PostgreSQL lose what it has acknowledged.
pub(crate) fn unsafe_durability(subject: &Subject<'_>) -> Hits {
    let is_synchronous = subject.global.as_ref().is_some_and(|global| global.synchronous_mode);
    let mut hits = Vec::new();
    for (name, values, needs_sync) in [
        ("fsync", &["off", "false", "no", "0"][..], false),
        ("full_page_writes", &["off", "false", "no", "0"][..], false),
        ("synchronous_commit", &["off", "false", "no", "0", "local"][..], true),
    ] {
        for (key, parameters) in sections(subject, "parameters") {
            let Some(node) = parameters.get(name) else { continue };
            // Only the leader commits.
            if needs_sync && !roles::reaches_leader(subject, key, name) {
                continue;
            }
            let local = subject.configuration.and_then(|file| file.document.as_ref()?.at(&["postgresql", key]));
            let is_local = local.is_some_and(|local| std::ptr::eq(local, parameters));
            // `bootstrap.dcs` of a running cluster is not in effect.
            if subject.configuration.is_some() && !is_local && subject.scene.dynamic().is_some() {
                continue;
            }
            let value = shown(node).to_lowercase();
            if values.contains(&value.as_str()) && (is_synchronous || !needs_sync) {
                let value = if node.value == Value::Bool(false) { "off".to_owned() } else { value };
                let hit = Hit::at(node.span, "").with("name", name).with("value", value).with("key", key);
                hits.push(hit.with("is_fatal", !needs_sync));
            }
        }
    }
    Ok(hits)
}

/// Members that replicate from one another in a circle, or from themselves.
///
/// Source: patroni/postgresql/sync.py, `_ReplicaList._should_cascade`, 3.3.7 and 4.0.6 to 4.1.5.
pub(crate) fn replication_circles(subject: &Subject<'_>) -> Hits {
    let (Some(model), Some(name)) = (subject.scene.model(), subject.member) else { return Ok(Vec::new()) };
    let upstream = |name: &str| model.member(name)?.tags.as_ref().ok()?.replicatefrom.as_deref();
    let mut circle = vec![name.to_owned()];
    let mut current = name;
    for _ in 0..model.members.len() {
        let Some(next) = upstream(current).filter(|next| model.member(next).is_some()) else { return Ok(Vec::new()) };
        circle.push(next.to_owned());
        if next == name {
            return Ok(vec![Hit::default().with("circle", circle)]);
        }
        current = next;
    }
    Ok(Vec::new())
}

/// The settings of this name below `postgresql`, for any role, in the file, in its `bootstrap.dcs` or in the dynamic configuration.
fn sections<'a>(subject: &Subject<'a>, general: &'static str) -> Vec<(&'static str, &'a Node)> {
    let mut found = Vec::new();
    for key in roles::variants(subject, general) {
        found.extend(documents(subject).into_iter().filter_map(|node| Some((key, node.at(&["postgresql", key])?))));
    }
    found
}

fn first_line(subject: &Subject<'_>, node: &Node) -> Span {
    let text = subject.scene.snapshot.sources.get(node.span.source).slice(node.span.start, node.span.end);
    let end = text.find('\n').unwrap_or(text.len());
    Span { end: node.span.start + text[..end].trim_end().len(), ..node.span }
}
