//! Whether the probe of a member is whole. Rules skip a fact that is not there, so a lost line would look like health.
//!
//! `probe_shapes.json` has the shape of each section. A string names a type, and with `?` the value may be null or absent.
//! A list holds the shape of its items. An object holds the shapes of its fields, and under `*` that of all fields that it
//! does not name. Without `*`, any other field is allowed, because later releases add fields.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::Value;

use patrolint_model::postgresql::queries;
use patrolint_model::probe::{Probe, ProbeLayer};

static SHAPES: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("probe_shapes.json")).expect("the shapes are JSON"));

/// The sections that every host has.
const HOST_SECTIONS: [&str; 11] = [
    "system",
    "settings",
    "memory",
    "disks",
    "files",
    "stray_files",
    "binaries",
    "libraries",
    "scripts",
    "tls_files",
    "listeners",
];
/// The sections that a host has unless `system.lacks` lists them, each with the revision that added it.
const OPTIONAL_HOST_SECTIONS: [(&str, u64); 9] = [
    ("watchdog", 1),
    ("systemd", 1),
    ("services", 1),
    ("clock", 1),
    ("lost_at_boot", 1),
    ("firewall", 3),
    ("archive", 2),
    ("processes", 4),
    ("rebuild", 5),
];

/// Removes the sections that have the wrong shape, so that no rule reads them, and returns their names.
pub(crate) fn remove_malformed(probe: &mut Probe) -> Vec<String> {
    let shapes = &SHAPES[if probe.layer == ProbeLayer::Sql { "sql" } else { "host" }];
    let mut malformed = Vec::new();
    probe.sections.retain(|name, value| {
        let has_no_sample = name == "sample" && value.as_array().is_some_and(Vec::is_empty);
        let is_valid = !has_no_sample && shapes.get(name).is_none_or(|shape| fits(value, shape));
        if !is_valid {
            malformed.push(name.clone());
        }
        is_valid
    });
    malformed
}

/// Says what is wrong with a probe from which the `malformed` sections were removed; `None` if it is whole.
pub(crate) fn defect(probe: &Probe, malformed: &[String], is_of_leader: bool) -> Option<String> {
    if probe.layer == ProbeLayer::Sql && probe.failed_login.is_some() {
        return None;
    }
    let (first, expected) = match probe.layer {
        ProbeLayer::Sql => ("server", sql_sections(probe, is_of_leader)),
        _ => ("system", host_sections(probe)),
    };
    // The first section says what else to expect, so an error does not excuse it.
    let is_excused = |name: &str| name != first && probe.errors.contains_key(name);
    let is_missing = |name: &&str| {
        !probe.sections.contains_key(*name) && !is_excused(name) && !malformed.iter().any(|it| it == name)
    };
    let missing: Vec<_> = expected.into_iter().filter(is_missing).collect();
    let malformed: Vec<_> = malformed.iter().map(String::as_str).collect();
    let parts: Vec<_> = describe(&missing, "missing").into_iter().chain(describe(&malformed, "damaged")).collect();
    (!parts.is_empty()).then(|| format!("{}; {}", parts.join(", and "), advice(probe.layer)))
}

/// How to get a whole probe.
pub(crate) fn advice(layer: ProbeLayer) -> &'static str {
    match layer {
        ProbeLayer::Sql => "run the script of patrolint sql or the capture again",
        _ => "run the capture again",
    }
}

fn sql_sections(probe: &Probe, is_of_leader: bool) -> Vec<&'static str> {
    // Without a version, the oldest one gives the fewest sections.
    let version = probe.field("server", "version_num").as_u64().unwrap_or_default().clamp(100_000, 9_999_999);
    let revision = probe.field("server", "revision").as_u64().unwrap_or(1);
    // A capture reads the databases only on the leader, whereas the script reads one on every member.
    let has_databases = is_of_leader
        || probe.field("server", "in_recovery") == false
        || queries::all().any(|query| query.is_per_database() && probe.sections.contains_key(query.section));
    queries::all()
        .filter(|query| query.versions().contains(&version) && query.revision() <= revision && !query.is_thorough())
        .filter(|query| has_databases || !query.is_per_database())
        .map(|query| query.section)
        .collect()
}

fn host_sections(probe: &Probe) -> Vec<&'static str> {
    let mut sections = HOST_SECTIONS.to_vec();
    let revision = probe.field("system", "revision").as_u64().unwrap_or(1);
    let listed = probe.field("system", "lacks").as_array();
    // The earliest probes do not say what the host lacks.
    if listed.is_some() || 1 < revision {
        let lacks: BTreeSet<_> = listed.into_iter().flatten().filter_map(Value::as_str).collect();
        let expected =
            OPTIONAL_HOST_SECTIONS.iter().filter(|(name, added)| *added <= revision && !lacks.contains(name));
        sections.extend(expected.map(|(name, _)| name));
    }
    sections
}

fn fits(value: &Value, shape: &Value) -> bool {
    match (shape, value) {
        (Value::String(kind), Value::Null) => kind.ends_with('?'),
        (Value::String(kind), Value::Bool(_)) => kind.starts_with("boolean"),
        (Value::String(kind), Value::Number(_)) => kind.starts_with("number"),
        (Value::String(kind), Value::String(_)) => kind.starts_with("text"),
        (Value::Array(_), Value::Array(items)) => items.iter().all(|item| fits(item, &shape[0])),
        (Value::Object(named), Value::Object(fields)) => named.iter().all(|(name, shape)| match name.as_str() {
            "*" => fields.iter().all(|(name, field)| named.contains_key(name) || fits(field, shape)),
            name => fits(&value[name], shape),
        }),
        _ => false,
    }
}

fn describe(sections: &[&str], state: &str) -> Option<String> {
    match sections {
        [] => None,
        [only] => Some(format!("its section {only} is {state}")),
        [first, second] => Some(format!("its sections {first} and {second} are {state}")),
        [first, second, rest @ ..] => {
            Some(format!("its sections {first}, {second} and {} more are {state}", rest.len()))
        }
    }
}

/// The sections that the probe of a host can have beside its first one, each with whether its shape is known.
pub fn expected_host_sections() -> impl Iterator<Item = (&'static str, bool)> {
    let names = HOST_SECTIONS.into_iter().chain(OPTIONAL_HOST_SECTIONS.map(|(name, _)| name));
    names.skip(1).map(|name| (name, SHAPES["host"].get(name).is_some()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_query_has_a_shape() {
        for query in queries::all() {
            assert!(SHAPES["sql"].get(query.section).is_some(), "{}", query.section);
        }
    }

    #[test]
    fn the_script_states_its_newest_revision() {
        let newest = queries::all().map(|query| query.revision()).max().expect("there are queries");
        assert!(queries::all().next().expect("the first").text().contains(&format!("'revision', {newest},")));
    }
}
