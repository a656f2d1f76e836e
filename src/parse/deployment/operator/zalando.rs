//! The resources of Zalando's postgres-operator, and of its fork by CYBERTEC.
//!
//! Source: postgres-operator, `generateSpiloJSONConfiguration` and manifests/postgresql.crd.yaml; Spilo, `TEMPLATE` in configure_spilo.py.

use crate::parse::deployment::operator::reading::{PARAMETER, PARAMETERS, PG_HBA, entries, entry, renamed};
use crate::parse::deployment::operator::{Layout, Resource};
use crate::parse::tree::{Node, Value};

const SPEC: &[&str] = &["numberOfInstances", "patroni", "postgresql", "standby"];

/// `env` and `labels` are CYBERTEC's.
const POSTGRESQL: &[&str] = &["env", "labels", "parameters", "version"];

/// `log` and `multisite` are CYBERTEC's.
const PATRONI: &[&str] = &[
    "failsafe_mode",
    "initdb",
    "log",
    "loop_wait",
    "maximum_lag_on_failover",
    "multisite",
    "pg_hba",
    "retry_timeout",
    "slots",
    "synchronous_mode",
    "synchronous_mode_strict",
    "synchronous_node_count",
    "ttl",
];

const BOOLEANS: [&str; 3] = ["failsafe_mode", "synchronous_mode", "synchronous_mode_strict"];

const INTEGERS: [&str; 5] = ["loop_wait", "maximum_lag_on_failover", "retry_timeout", "synchronous_node_count", "ttl"];

pub(super) fn cluster(document: &Node) -> Option<Resource> {
    let spec = document.get("spec")?;
    let (patroni, postgresql) = (spec.get("patroni"), spec.get("postgresql"));
    let mut resource = Resource::new(Layout::Zalando, patroni.unwrap_or(spec));
    resource.is_patch = spec.get("volume").is_none() && spec.get("teamId").is_none();
    resource.is_standby = entry(Some(spec), "standby").is_some();
    resource.set_instances("spec.numberOfInstances".to_owned(), entry(Some(spec), "numberOfInstances"));
    resource.check_names("spec", Some(spec), SPEC, false);
    resource.check_names("spec.patroni", patroni, PATRONI, true);
    resource.check_names("spec.postgresql", postgresql, POSTGRESQL, true);
    read_patroni(&mut resource, patroni);

    let version = entry(postgresql, "version");
    resource.set_postgres(version.map(|entry| &entry.value));
    if let Some(version) = version.filter(|entry| matches!(entry.value.value, Value::Int(_) | Value::Float(_))) {
        resource.refuse("spec.postgresql", version, "must be a string", "put the value in quotes");
    }
    let parameters = postgresql.and_then(|node| node.get("parameters"));
    resource.require_strings("spec.postgresql.parameters", parameters);
    resource.set(PARAMETERS, entries(parameters).cloned());

    // Spilo's timing is Patroni's default. Of its other defaults, these decide a rule.
    if let Some(mode) = entry(parameters, "archive_mode") {
        resource.set_default(PARAMETERS, "archive_command", Value::String("wal-g wal-push %p".into()), mode.key.span);
    }
    // With streams, the operator raises wal_level itself.
    if let Some(slots) = entry(patroni, "slots").filter(|_| spec.get("streams").is_none()) {
        resource.set_default(PARAMETERS, "wal_level", Value::String("replica".into()), slots.key.span);
    }
    Some(resource)
}

fn read_patroni(resource: &mut Resource, patroni: Option<&Node>) {
    for entry in entries(patroni) {
        let name = entry.key.as_str().unwrap_or_default();
        let refusal = match &entry.value.value {
            Value::Bool(_) if BOOLEANS.contains(&name) => None,
            // The operator leaves out a zero, so the default applies.
            Value::Int(0) if INTEGERS.contains(&name) => continue,
            Value::Int(_) | Value::Float(_) if INTEGERS.contains(&name) => None,
            _ if BOOLEANS.contains(&name) => Some(("must be a boolean", "write true or false, without quotes")),
            _ if INTEGERS.contains(&name) => Some(("must be an integer", "write a number, without quotes or a unit")),
            _ if name == "slots" => None,
            _ if name == "pg_hba" => {
                resource.set(&["postgresql"], [entry.clone()]);
                continue;
            }
            _ => continue,
        };
        resource.set(&[], [entry.clone()]);
        if let Some((reason, remedy)) = refusal {
            resource.refuse("spec.patroni", entry, reason, remedy);
        }
    }
}

pub(super) fn operator_configuration(document: &Node) -> Option<Resource> {
    let patroni = document.at(&["configuration", "patroni"])?;
    let mut resource = Resource::new(Layout::Zalando, patroni);
    resource.set(&[], [renamed(entry(Some(patroni), "enable_patroni_failsafe_mode")?.clone(), "failsafe_mode")]);
    Some(resource)
}

pub(super) fn field(setting: &str) -> Option<String> {
    let top = setting.split('.').next().unwrap_or_default();
    match setting {
        "" => Some("spec.patroni".to_owned()),
        PG_HBA => Some("spec.patroni.pg_hba".to_owned()),
        _ if setting == "postgresql.parameters" || setting.starts_with(PARAMETER) => Some(format!("spec.{setting}")),
        _ => PATRONI.contains(&top).then(|| format!("spec.patroni.{setting}")),
    }
}
