//! The resources and the cluster chart of StackGres.
//!
//! Source: StackGres, `PatroniConfigEndpoints`, `StackGresClusterSpec`, `PgConfigBlocklistValidator` and the definitions in crds.

use patrolint_model::operator_facts::PARAMETER;
use patrolint_model::syntax::tree::{Entry, Node, Value};

use crate::deployment::operator::reading::{PARAMETERS, PG_HBA, derived, entries, entry, integer, renamed};
use crate::deployment::operator::{Layout, Resource};

const SPEC: &[&str] = &["configurations", "instances", "postgres", "replicateFrom", "replication"];

const CONFIGURATIONS: &[&str] = &["patroni", "postgres", "sgPostgresConfig"];

const PATRONI: &[&str] = &["dynamicConfig", "initialConfig"];

const REPLICATION: &[&str] = &["groups", "initialization", "mode", "role", "syncInstances"];

const POSTGRES_CONFIG: &[&str] = &["postgresVersion", "postgresql.conf"];

const MODES: [&str; 5] = ["async", "strict-sync", "strict-sync-all", "sync", "sync-all"];

/// The parameters that the operator keeps to itself.
const BLOCKLIST: &str = "archive_command archive_mode dynamic_library_path lc_messages listen_addresses log_destination \
                         log_directory log_filename log_rotation_age log_rotation_size log_truncate_on_rotation \
                         logging_collector port wal_log_hints";

pub(super) fn cluster(document: &Node) -> Option<Resource> {
    let spec = document.get("spec")?;
    let inline = spec.at(&["configurations", "postgres", "postgresql.conf"]);
    let section = "spec.configurations.postgres.postgresql.conf";
    let mut resource = read(spec, "spec.", if inline.is_some() { section } else { "the SGPostgresConfig" });
    resource.is_patch = spec.get("pods").is_none() && spec.get("postgres").is_none();
    resource.check_names("spec", Some(spec), SPEC, false);
    resource.require_strings(section, inline);
    read_parameters(&mut resource, section, inline);
    Some(resource)
}

/// It names its own version, so it needs no cluster to be checked.
pub(super) fn postgres_config(document: &Node) -> Option<Resource> {
    let (spec, section) = (document.get("spec")?, "spec.postgresql.conf");
    let mut resource = Resource::new(Layout::StackGres { prefix: "spec.", parameters: section }, spec);
    resource.set_postgres(spec.get("postgresVersion"));
    resource.check_names("spec", Some(spec), POSTGRES_CONFIG, true);
    resource.require_strings(section, spec.get("postgresql.conf"));
    read_parameters(&mut resource, section, spec.get("postgresql.conf"));
    Some(resource)
}

/// The chart puts the values of parameters in quotes.
pub(super) fn values(values: &Node) -> Option<Resource> {
    let section = "configurations.postgresconfig.postgresql.conf";
    let parameters = values.at(&["configurations", "postgresconfig", "postgresql.conf"]);
    parameters.or_else(|| values.at(&["cluster", "configurations", "patroni", "dynamicConfig"]))?;
    let mut resource = read(values.get("cluster").unwrap_or(values), "cluster.", section);
    resource.is_patch = values.get("kind").is_none();
    read_parameters(&mut resource, section, parameters);
    Some(resource)
}

fn read(spec: &Node, prefix: &'static str, parameters: &'static str) -> Resource {
    let patroni = spec.at(&["configurations", "patroni"]);
    let mut resource = Resource::new(Layout::StackGres { prefix, parameters }, patroni.unwrap_or(spec));
    resource.is_standby = entry(Some(spec), "replicateFrom").is_some();
    resource.set_instances(format!("{prefix}instances"), entry(Some(spec), "instances"));
    resource.set_postgres(spec.at(&["postgres", "version"]));
    resource.check_names(&format!("{prefix}configurations"), spec.get("configurations"), CONFIGURATIONS, false);
    resource.check_names(&format!("{prefix}configurations.patroni"), patroni, PATRONI, true);

    let written = patroni.and_then(|patroni| patroni.get("dynamicConfig"));
    let section = format!("{prefix}configurations.patroni.dynamicConfig");
    resource.set(&[], entries(written).cloned());
    resource.overwrite(&section, &[], "standby_cluster", None);
    // Of the section `postgresql`, the operator keeps `pg_hba` only.
    for name in ["use_pg_rewind", "use_slots"] {
        resource.overwrite(&section, &["postgresql"], name, Some("true"));
    }
    for name in ["parameters", "pg_ident", "recovery_conf"] {
        resource.overwrite(&section, &["postgresql"], name, None);
    }
    read_replication(&mut resource, prefix, &section, spec.get("replication"));
    resource
}

/// `replication` alone decides on synchronous replication.
fn read_replication(resource: &mut Resource, prefix: &str, dynamic_section: &str, replication: Option<&Node>) {
    let section = format!("{prefix}replication");
    resource.check_names(&section, replication, REPLICATION, true);
    let (field, count) = (entry(replication, "mode"), entry(replication, "syncInstances"));
    let mode = field.and_then(|field| field.value.as_str()).unwrap_or("async");
    let instances = resource.instances.as_ref().and_then(|instances| instances.count);
    let is_for_all = mode.ends_with("-all");
    let is_synchronous = MODES[1..].contains(&mode) && !(is_for_all && instances == Some(1));
    let is_strict = is_synchronous && mode.starts_with("strict");
    for (name, used) in [("synchronous_mode", is_synchronous), ("synchronous_mode_strict", is_strict)] {
        resource.overwrite(dynamic_section, &[], name, Some(&used.to_string()));
        let from = |field: &Entry| derived(name, Value::Bool(used), field.key.span, field.value.span);
        resource.set(&[], field.filter(|_| MODES.contains(&mode)).map(from));
    }
    let wanted = count.map_or(Some(1), |count| integer(&count.value));
    let used = if is_for_all { instances.map(|instances| instances.saturating_sub(1)) } else { wanted };
    resource.overwrite(dynamic_section, &[], "synchronous_node_count", used.map(|it| it.to_string()).as_deref());
    if is_synchronous && !is_for_all {
        resource.set(&[], count.map(|count| renamed(count.clone(), "synchronous_node_count")));
    }
    if let Some(field) = field.filter(|_| !MODES.contains(&mode)) {
        resource.refuse(
            &section,
            field,
            "names no known mode",
            "write async, sync, strict-sync, sync-all or strict-sync-all",
        );
        // A short word in this field is a misspelt mode.
        let is_word = mode.len() <= 20 && mode.contains("sync");
        resource.harmless.extend(is_word.then_some(field.value.span));
    }
}

fn read_parameters(resource: &mut Resource, section: &str, parameters: Option<&Node>) {
    resource.set(PARAMETERS, entries(parameters).cloned());
    for name in BLOCKLIST.split(' ') {
        if let Some(parameter) = resource.take(PARAMETERS, name) {
            resource.overridden(section, &parameter, format!("{PARAMETER}{name}"), None);
        }
    }
}

pub(super) fn field(prefix: &str, parameters: &str, setting: &str) -> Option<String> {
    match (setting, setting.strip_prefix(PARAMETER)) {
        (_, Some(name)) => (!BLOCKLIST.split(' ').any(|blocked| blocked == name))
            .then(|| format!("{name} in {parameters}").trim_start_matches(" in ").to_owned()),
        ("synchronous_mode" | "synchronous_mode_strict", _) => Some(format!("{prefix}replication.mode")),
        ("synchronous_node_count", _) => Some(format!("{prefix}replication.syncInstances")),
        ("postgresql.parameters", _) => Some(parameters.to_owned()),
        _ if setting.starts_with("standby_cluster") => Some(format!("{prefix}replicateFrom")),
        _ if setting.starts_with("postgresql.") && setting != PG_HBA => None,
        _ => Some(format!("{prefix}configurations.patroni.dynamicConfig.{setting}").trim_end_matches('.').to_owned()),
    }
}
