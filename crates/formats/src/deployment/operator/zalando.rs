//! The resources of Zalando's postgres-operator, and of its fork by CYBERTEC.
//!
//! Source: postgres-operator, `generateSpiloJSONConfiguration` and manifests/postgresql.crd.yaml; Spilo, `TEMPLATE` in configure_spilo.py.

use std::sync::LazyLock;

use patrolint_model::operator_facts::FieldType;
use patrolint_model::pod_owner::Operator;
use patrolint_model::syntax::tree::{Node, Value};

use crate::deployment::operator::reading::{PARAMETERS, entries, entry, renamed};
use crate::deployment::operator::{Layout, Resource};

const SPEC: &[&str] = &["numberOfInstances", "patroni", "postgresql", "standby"];

/// `env` and `labels` are CYBERTEC's.
const POSTGRESQL: &[&str] = &["env", "labels", "parameters", "version"];

/// `log` and `multisite` are CYBERTEC's.
static PATRONI: LazyLock<Vec<&str>> = LazyLock::new(|| Operator::Zalando.facts().in_patroni("initdb log multisite"));

pub(super) fn cluster(document: &Node) -> Option<Resource> {
    let spec = document.get("spec")?;
    let (patroni, postgresql) = (spec.get("patroni"), spec.get("postgresql"));
    let mut resource = Resource::new(Layout::Zalando, patroni.unwrap_or(spec));
    resource.is_patch = spec.get("volume").is_none() && spec.get("teamId").is_none();
    resource.is_standby = entry(Some(spec), "standby").is_some();
    resource.set_instances("spec.numberOfInstances".to_owned(), entry(Some(spec), "numberOfInstances"));
    resource.check_names("spec", Some(spec), SPEC, false);
    resource.check_names("spec.patroni", patroni, &PATRONI, true);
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
    for (setting, field, kind) in Operator::Zalando.facts().fields {
        let Some(entry) = field.strip_prefix("patroni.").and_then(|name| entry(patroni, name)) else { continue };
        match (kind, &entry.value.value) {
            // The operator leaves out a zero, so the default applies.
            (FieldType::Integer | FieldType::NonZero, Value::Int(0)) => continue,
            (FieldType::Boolean, Value::Bool(_)) | (FieldType::Collection, _) => {}
            (FieldType::Boolean, _) => {
                resource.refuse("spec.patroni", entry, "must be a boolean", "write true or false, without quotes");
            }
            (_, Value::Int(_) | Value::Float(_)) => {}
            _ => {
                resource.refuse("spec.patroni", entry, "must be an integer", "write a number, without quotes or a unit")
            }
        }
        resource.set(setting.split_once('.').map(|(section, _)| section).as_slice(), [entry.clone()]);
    }
}

pub(super) fn operator_configuration(document: &Node) -> Option<Resource> {
    let patroni = document.at(&["configuration", "patroni"])?;
    let mut resource = Resource::new(Layout::Zalando, patroni);
    resource.set(&[], [renamed(entry(Some(patroni), "enable_patroni_failsafe_mode")?.clone(), "failsafe_mode")]);
    Some(resource)
}
