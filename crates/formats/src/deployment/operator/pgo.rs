//! The resources and the cluster charts of Crunchy Data's operator PGO, and of its fork by Percona.
//!
//! Source: in both operators, `DynamicConfiguration`, `NewParameters` and the definitions in config/crd; in Crunchy Data's,
//! `generatePostgresParameters`; the charts `postgres` of postgres-operator-examples and `pg-db` of percona-helm-charts.

use std::sync::LazyLock;

use patrolint_model::operator_facts::PARAMETER;
use patrolint_model::pod_owner::Operator;
use patrolint_model::syntax::tree::{Entry, Node, Value};

use crate::deployment::operator::reading::{PARAMETERS, entries, entry, integer, items, renamed, text};
use crate::deployment::operator::{Instances, Layout, Resource};

const SPEC: &[&str] = &["authentication", "config", "instances", "patroni", "postgresVersion", "standby"];

const CONFIG: &[&str] = &["files", "parameters"];

const INSTANCE_SET: &[&str] = &["replicas"];

static PATRONI: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let others =
        "createReplicaMethods dynamicConfiguration logging port removeDataDirectoryOnDivergedTimelines switchover";
    Operator::Percona.facts().in_patroni(others)
});

/// The parameters that Crunchy Data's definition forbids in `config.parameters`, beside those that [`is_forbidden`] names.
const FORBIDDEN: &str = "archive_command archive_mode cluster_name config_file data_directory external_pid_file hba_file \
                         hot_standby ident_file listen_addresses log_file_mode logging_collector port primary_conninfo \
                         primary_slot_name recovery_min_apply_delay restore_command ssl synchronous_standby_names wal_log_hints";

pub(super) fn crunchy_cluster(document: &Node) -> Option<Resource> {
    Some(cluster(document.get("spec")?, Operator::Crunchy))
}

pub(super) fn percona_cluster(document: &Node) -> Option<Resource> {
    Some(cluster(document.get("spec")?, Operator::Percona))
}

fn cluster(spec: &Node, operator: Operator) -> Resource {
    const SECTION: &str = "spec.config.parameters";
    let mut resource = read(spec, operator, "spec.");
    resource.check_names("spec", Some(spec), SPEC, false);
    resource.check_names("spec.config", spec.get("config"), CONFIG, true);
    let parameters = spec.at(&["config", "parameters"]);
    let has_config = parameters.is_some() && operator.facts().overriding_parameters.is_some();
    for parameter in entries(parameters) {
        let name = parameter.key.as_str().unwrap_or_default();
        if matches!(parameter.value.value, Value::Bool(_) | Value::Float(_)) {
            resource.refuse(SECTION, parameter, "must be a string or an integer", "put the value in quotes");
        }
        if !has_config {
            resource.discard(PARAMETERS, parameter.clone());
            resource.overridden(SECTION, parameter, format!("{PARAMETER}{name}"), None);
            continue;
        }
        if name == "wal_level" && parameter.value.as_str() != Some("logical") {
            resource.refuse(SECTION, parameter, "must be logical", "remove it");
        } else if is_forbidden(name) {
            resource.refuse(SECTION, parameter, "is reserved for the operator", "remove it");
        }
        resource.set(PARAMETERS, [parameter.clone()]);
    }
    resource.layout = Layout::Pgo { operator, prefix: "spec.", has_config };
    resource
}

/// The charts pass the fields on under the same names.
pub(super) fn values(values: &Node) -> Option<Resource> {
    let has_field = |name: &&str| values.at(&["patroni", name]).is_some();
    let has_patroni = ["dynamicConfiguration", "leaderLeaseDurationSeconds", "syncPeriodSeconds"].iter().any(has_field);
    let replicas = entry(Some(values), "instanceReplicas");
    (has_patroni || replicas.is_some()).then_some(())?;
    let mut resource = read(values, Operator::Percona, "");
    resource.is_patch = values.get("postgresVersion").is_none();
    if resource.instances.is_none() {
        resource.set_instances("instanceReplicas".to_owned(), replicas);
    }
    Some(resource)
}

fn read(spec: &Node, operator: Operator, prefix: &'static str) -> Resource {
    let patroni = spec.get("patroni");
    let mut resource = Resource::new(Layout::Pgo { operator, prefix, has_config: false }, patroni.unwrap_or(spec));
    resource.is_patch = spec.get("postgresVersion").is_none() || spec.get("instances").is_none();
    resource.is_standby = entry(Some(spec), "standby")
        .is_some_and(|it| it.value.get("enabled").and_then(text).as_deref() != Some("false"));
    resource.set_postgres(spec.get("postgresVersion"));
    resource.check_names(&format!("{prefix}patroni"), patroni, &PATRONI, true);
    read_instances(&mut resource, prefix, entry(Some(spec), "instances"));

    let written = patroni.and_then(|patroni| patroni.get("dynamicConfiguration"));
    let section = format!("{prefix}patroni.dynamicConfiguration");
    resource.set(&[], entries(written).cloned());
    for &(setting, field, _) in operator.facts().fields {
        // These fields replace the setting even if they are absent.
        let default = if setting == "ttl" { "30" } else { "10" };
        let field = entry(patroni, field.trim_start_matches("patroni."));
        let used = field.map_or(Some(default.to_owned()), |field| integer(&field.value).map(|it| it.to_string()));
        match used {
            Some(used) => resource.overwrite(&section, &[], setting, Some(&used)),
            None => _ = resource.take(&[], setting),
        }
        resource.set(&[], field.map(|field| renamed(field.clone(), setting)));
    }
    for (setting, used) in operator.facts().overwritten() {
        let Some((path, name)) = setting.rsplit_once('.') else { continue };
        resource.overwrite(&section, &Vec::from_iter(path.split('.')), name, used);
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
    FORBIDDEN.split(' ').any(|forbidden| forbidden == name)
        || name.starts_with("ssl_") && !["ssl_ecdh_curve", "ssl_groups"].contains(&name)
        || name.starts_with("unix_socket_")
        || name.starts_with("recovery_target")
}

pub(super) fn field(operator: Operator, prefix: &str, has_config: bool, setting: &str) -> Option<String> {
    let (facts, parameter) = (operator.facts(), setting.strip_prefix(PARAMETER));
    let field = facts.field(setting)?.join(".");
    Some(match facts.overriding_parameters.zip(parameter) {
        Some((section, name)) if has_config && !is_forbidden(name) => format!("{prefix}{section}.{name}"),
        _ => format!("{prefix}{field}"),
    })
}
