//! The resources and the cluster charts of Crunchy Data's operator PGO, and of its fork by Percona.
//!
//! Source: in both operators, `DynamicConfiguration`, `NewParameters` and the definitions in config/crd; in Crunchy Data's,
//! `generatePostgresParameters`; the charts `postgres` of postgres-operator-examples and `pg-db` of percona-helm-charts.

use crate::parse::deployment::operator::reading::{
    PARAMETER, PARAMETERS, entries, entry, integer, items, renamed, text,
};
use crate::parse::deployment::operator::{Instances, Layout, Resource};
use crate::parse::tree::{Entry, Node, Value};

const SPEC: &[&str] = &["authentication", "config", "instances", "patroni", "postgresVersion", "standby"];

const CONFIG: &[&str] = &["files", "parameters"];

const INSTANCE_SET: &[&str] = &["replicas"];

const PATRONI: &[&str] = &[
    "createReplicaMethods",
    "dynamicConfiguration",
    "leaderLeaseDurationSeconds",
    "logging",
    "port",
    "removeDataDirectoryOnDivergedTimelines",
    "switchover",
    "syncPeriodSeconds",
];

/// The fields that always replace a setting, with their defaults.
const TIMES: [(&str, &str, &str); 2] =
    [("leaderLeaseDurationSeconds", "ttl", "30"), ("syncPeriodSeconds", "loop_wait", "10")];

/// The parameters that both operators write last, with the values that do not vary.
const MANDATORY: [(&str, Option<&str>); 7] = [
    ("archive_command", None),
    ("archive_mode", Some("on")),
    ("ssl", Some("on")),
    ("ssl_ca_file", Some("/pgconf/tls/ca.crt")),
    ("ssl_cert_file", Some("/pgconf/tls/tls.crt")),
    ("ssl_key_file", Some("/pgconf/tls/tls.key")),
    ("unix_socket_directories", Some("/tmp/postgres")),
];

/// The parameters that Crunchy Data's definition forbids in `config.parameters`, beside those that [`is_forbidden`] names.
const FORBIDDEN: [&str; 20] = [
    "archive_command",
    "archive_mode",
    "cluster_name",
    "config_file",
    "data_directory",
    "external_pid_file",
    "hba_file",
    "hot_standby",
    "ident_file",
    "listen_addresses",
    "log_file_mode",
    "logging_collector",
    "port",
    "primary_conninfo",
    "primary_slot_name",
    "recovery_min_apply_delay",
    "restore_command",
    "ssl",
    "synchronous_standby_names",
    "wal_log_hints",
];

pub(super) fn crunchy_cluster(document: &Node) -> Option<Resource> {
    let spec = document.get("spec")?;
    let mut resource = percona_cluster(document)?;
    // Percona's operator has `logical` as its default only.
    if let Some(level) = entry(spec.at(&["config", "parameters"]), "wal_level") {
        if level.value.as_str() != Some("logical") {
            resource.refuse("spec.config.parameters", level, "must be logical", "remove it");
        }
    } else {
        resource.overwrite("spec.patroni.dynamicConfiguration", PARAMETERS, "wal_level", Some("logical"));
    }
    for parameter in entries(spec.at(&["config", "parameters"])) {
        if parameter.key.as_str().is_some_and(is_forbidden) {
            resource.refuse("spec.config.parameters", parameter, "is reserved for the operator", "remove it");
        }
    }
    Some(resource)
}

pub(super) fn percona_cluster(document: &Node) -> Option<Resource> {
    let spec = document.get("spec")?;
    let mut resource = read(spec, "spec.");
    resource.check_names("spec", Some(spec), SPEC, false);
    resource.check_names("spec.config", spec.get("config"), CONFIG, true);
    let parameters = spec.at(&["config", "parameters"]);
    for parameter in entries(parameters).filter(|entry| matches!(entry.value.value, Value::Bool(_) | Value::Float(_))) {
        resource.refuse(
            "spec.config.parameters",
            parameter,
            "must be a string or an integer",
            "put the value in quotes",
        );
    }
    resource.set(PARAMETERS, entries(parameters).cloned());
    resource.layout = Layout::Pgo { prefix: "spec.", has_config: parameters.is_some() };
    Some(resource)
}

/// The charts pass the fields on under the same names.
pub(super) fn values(values: &Node) -> Option<Resource> {
    let has_field = |name: &&str| values.at(&["patroni", name]).is_some();
    let has_patroni = ["dynamicConfiguration", TIMES[0].0, TIMES[1].0].iter().any(has_field);
    let replicas = entry(Some(values), "instanceReplicas");
    (has_patroni || replicas.is_some()).then_some(())?;
    let mut resource = read(values, "");
    resource.is_patch = values.get("postgresVersion").is_none();
    if resource.instances.is_none() {
        resource.set_instances("instanceReplicas".to_owned(), replicas);
    }
    Some(resource)
}

fn read(spec: &Node, prefix: &'static str) -> Resource {
    let patroni = spec.get("patroni");
    let mut resource = Resource::new(Layout::Pgo { prefix, has_config: false }, patroni.unwrap_or(spec));
    resource.is_patch = spec.get("postgresVersion").is_none() || spec.get("instances").is_none();
    resource.is_standby = entry(Some(spec), "standby")
        .is_some_and(|it| it.value.get("enabled").and_then(text).as_deref() != Some("false"));
    resource.set_postgres(spec.get("postgresVersion"));
    resource.check_names(&format!("{prefix}patroni"), patroni, PATRONI, true);
    read_instances(&mut resource, prefix, entry(Some(spec), "instances"));

    let written = patroni.and_then(|patroni| patroni.get("dynamicConfiguration"));
    let section = format!("{prefix}patroni.dynamicConfiguration");
    resource.set(&[], entries(written).cloned());
    for (field, setting, default) in TIMES {
        let field = entry(patroni, field);
        let used = field.map_or(Some(default.to_owned()), |field| integer(&field.value).map(|it| it.to_string()));
        match used {
            Some(used) => resource.overwrite(&section, &[], setting, Some(&used)),
            None => _ = resource.take(&[], setting),
        }
        resource.set(&[], field.map(|field| renamed(field.clone(), setting)));
    }
    resource.overwrite(&section, &["postgresql"], "use_pg_rewind", Some("true"));
    for (name, used) in MANDATORY {
        resource.overwrite(&section, PARAMETERS, name, used);
    }
    if let Some(slots) = entry(written, "slots") {
        resource.set_default(&["postgresql"], "use_slots", Value::Bool(false), slots.key.span);
    }
    read_access(&mut resource, spec);
    resource
}

/// Each set of instances has one unless it names a number.
fn read_instances(resource: &mut Resource, prefix: &str, sets: Option<&Entry>) {
    let Some(Entry { key, value, .. }) = sets else { return };
    let sets = items(Some(value));
    let numbers: Vec<Option<&Node>> = sets.iter().map(|set| entry(Some(set), "replicas").map(|it| &it.value)).collect();
    let count: Option<i128> = numbers.iter().map(|number| number.map_or(Some(1), integer)).sum();
    let written = || numbers.iter().flatten().filter(|number| integer(number).is_some()).map(|number| number.span);
    resource.harmless.extend(written().chain([key.span]));
    for set in sets {
        resource.check_names(&format!("{prefix}instances[]"), Some(set), INSTANCE_SET, false);
    }
    let (span, field) = (written().next().unwrap_or(key.span), format!("{prefix}instances[].replicas"));
    resource.instances = Some(Instances { count: count.filter(|_| !sets.is_empty()), span, field });
}

/// The lines of `authentication.rules` come before those of `pg_hba`. The operator's own lines come first of all, and admit its roles.
fn read_access(resource: &mut Resource, spec: &Node) {
    let rules = entry(spec.get("authentication"), "rules");
    let lines = items(rules.map(|rules| &rules.value)).iter().filter_map(|rule| rule.get("hba"));
    let mut lines: Vec<Node> = lines.cloned().collect();
    if let Some(rules) = rules.filter(|_| !lines.is_empty()) {
        lines.extend_from_slice(items(resource.dynamic.at(&["postgresql", "pg_hba"])));
        let mut list = renamed(rules.clone(), "pg_hba");
        list.value.value = Value::Sequence(lines);
        resource.take(&["postgresql"], "pg_hba");
        resource.set(&["postgresql"], [list]);
    }
    let list = entry(resource.dynamic.get("postgresql"), "pg_hba").map(|list| list.key.span);
    if let Some(cause) = list {
        resource.set_default(PARAMETERS, "password_encryption", Value::String("scram-sha-256".into()), cause);
    }
}

fn is_forbidden(name: &str) -> bool {
    FORBIDDEN.contains(&name)
        || name.starts_with("ssl_") && !["ssl_ecdh_curve", "ssl_groups"].contains(&name)
        || name.starts_with("unix_socket_")
        || name.starts_with("recovery_target")
}

pub(super) fn field(prefix: &str, has_config: bool, setting: &str) -> Option<String> {
    let parameter = setting.strip_prefix(PARAMETER);
    if setting == "postgresql.use_pg_rewind" || MANDATORY.iter().any(|(name, _)| parameter == Some(name)) {
        return None;
    }
    Some(match (TIMES.iter().find(|(_, name, _)| *name == setting), parameter) {
        (Some((field, ..)), _) => format!("{prefix}patroni.{field}"),
        (_, Some(name)) if has_config => format!("{prefix}config.parameters.{name}"),
        _ => format!("{prefix}patroni.dynamicConfiguration.{setting}").trim_end_matches('.').to_owned(),
    })
}
