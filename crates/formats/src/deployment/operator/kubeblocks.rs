//! The resources of KubeBlocks for its addon `postgresql`.
//!
//! Source: kubeblocks-addons, addons/postgresql: scripts/generate_patroni_yaml.py and reloader/update-parameter.sh.

use patrolint_model::operator_facts::PARAMETER;
use patrolint_model::syntax::tree::{Entry, Node};

use crate::deployment::operator::reading::{PARAMETERS, entries, entry, items, renamed};
use crate::deployment::operator::{Layout, Resource};

const ADDON: &str = "postgresql";

const COMPONENT: &[&str] = &["replicas", "serviceVersion"];

/// The names that the addon passes to Patroni as its own settings. Any other name is a parameter of PostgreSQL.
const OF_PATRONI: [&str; 4] = ["loop_wait", "maximum_lag_on_failover", "retry_timeout", "ttl"];

pub(super) fn cluster(document: &Node) -> Option<Resource> {
    let spec = document.get("spec")?;
    let definition = spec.get("clusterDef").or_else(|| spec.get("clusterDefinitionRef")).and_then(Node::as_str);
    let is_of_addon = |component: &&Node| match component.get("componentDef").and_then(Node::as_str) {
        Some(name) => name.starts_with(ADDON),
        None => definition == Some(ADDON),
    };
    let component = items(spec.get("componentSpecs")).iter().find(is_of_addon)?;
    let mut resource = Resource::new(Layout::KubeBlocks, component);
    resource.set_instances("spec.componentSpecs[].replicas".to_owned(), entry(Some(component), "replicas"));
    resource.set_postgres(component.get("serviceVersion"));
    resource.check_names("spec.componentSpecs[]", Some(component), COMPONENT, false);
    let is_mode = |variable: &&Node| variable.get("name").and_then(Node::as_str) == Some("SYNCHRONOUS_MODE");
    let mode = entry(items(component.get("env")).iter().find(is_mode), "value");
    resource.set(&[], mode.map(|mode| renamed(mode.clone(), "synchronous_mode")));
    Some(resource)
}

/// An `OpsRequest` or a `Parameter`, which changes the parameters of a cluster.
pub(super) fn reconfiguration(document: &Node) -> Option<Resource> {
    let spec = document.get("spec")?;
    let changes = ["reconfigures", "componentParameters"].into_iter().flat_map(|name| items(spec.get(name)));
    let is_of_addon = |change: &&Node| change.get("componentName").and_then(Node::as_str) == Some(ADDON);
    let change = changes.chain(spec.get("reconfigure")).find(is_of_addon)?;
    let mut resource = Resource::new(Layout::KubeBlocks, change);
    resource.is_patch = true;
    resource.name = spec.get("clusterName").or_else(|| spec.get("clusterRef"))?.as_str()?.to_owned();

    // Before KubeBlocks 1.0, the parameters are listed by file.
    let files = items(change.get("configurations")).iter().flat_map(|it| items(it.get("keys")));
    let files = files.filter(|file| file.get("key").and_then(Node::as_str) == Some("postgresql.conf"));
    let listed = files.chain([change]).flat_map(|it| items(it.get("parameters"))).filter_map(|item| {
        Some(Entry { key: item.get("key")?.clone(), value: entry(Some(item), "value")?.value.clone(), merged: false })
    });
    let (own, parameters): (Vec<Entry>, Vec<Entry>) = listed
        .chain(entries(change.get("parameters")).cloned())
        .partition(|entry| entry.key.as_str().is_some_and(|name| OF_PATRONI.contains(&name)));
    resource.set(&[], own);
    resource.set(PARAMETERS, parameters);
    Some(resource)
}

pub(super) fn field(setting: &str) -> Option<String> {
    match setting.strip_prefix(PARAMETER).unwrap_or(setting) {
        "" => Some("the parameters of an OpsRequest".to_owned()),
        "synchronous_mode" => Some("the variable SYNCHRONOUS_MODE in spec.componentSpecs[].env".to_owned()),
        name if name != setting || OF_PATRONI.contains(&name) => {
            Some(format!("{name} in the parameters of an OpsRequest"))
        }
        _ => None,
    }
}
