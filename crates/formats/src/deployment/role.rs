//! The dynamic configuration in the variables of well-known Ansible roles, where these pass it on one to one.

use patrolint_model::syntax::tree::{Entry, Node, Style};

use crate::deployment::operator::{renamed, section, whole};

/// What the variables of the role `patroni` of Ansible Galaxy begin with; the path of the setting follows.
const BY_PATH: &str = "patroni_bootstrap_dcs_";

/// The settings that Autobase (formerly postgresql_cluster) takes from variables that begin with `patroni_`.
const WITH_PREFIX: [&str; 6] =
    ["failsafe_mode", "loop_wait", "maximum_lag_on_failover", "postgresql_use_pg_rewind", "retry_timeout", "ttl"];

/// Those that it takes from variables of the same name.
const BY_NAME: [&str; 4] =
    ["postgresql_parameters", "synchronous_mode", "synchronous_mode_strict", "synchronous_node_count"];

/// Whether a name at the top of a file shows it to hold such variables.
pub(crate) fn is_mark(name: &str) -> bool {
    name == "patroni_cluster_name" || name.starts_with("patroni_") && setting(name).is_some()
}

/// What the variables make the dynamic configuration; `None`: they set nothing of it.
pub fn dynamic(document: &Node) -> Option<Node> {
    of_role(document).filter(|tree| tree.as_mapping().is_some_and(|mapping| !mapping.entries.is_empty()))
}

fn of_role(document: &Node) -> Option<Node> {
    let (mut top, mut below) = (Vec::new(), Vec::new());
    for entry in document.as_mapping()?.effective() {
        let Some(name) = entry.key.as_str().and_then(setting) else { continue };
        match (name.strip_prefix("postgresql_"), entry.value.as_sequence()) {
            (Some("parameters"), Some(items)) => {
                below.extend(section("parameters", items.iter().filter_map(parameter).collect()))
            }
            // The role writes other lists in a form of its own, and its default for an empty value.
            _ if entry.value.as_sequence().is_some() || is_empty(&entry.value) => {}
            // The roles have no variable for the newer name.
            _ if name.starts_with("master_") => {}
            (Some(name), _) => below.push(shortened(entry, name)),
            (None, _) => top.push(shortened(entry, name)),
        }
    }
    top.extend(section("postgresql", below));
    whole(document, top)
}

/// The entry under the end of its name, which alone a fix replaces.
fn shortened(entry: &Entry, name: &str) -> Entry {
    let mut short = renamed(entry.clone(), name);
    if entry.key.as_str().map(str::len) == Some(entry.key.span.end - entry.key.span.start)
        && entry.key.style == Style::Plain
    {
        short.key.span.start = entry.key.span.end - name.len();
    }
    short
}

fn setting(variable: &str) -> Option<&str> {
    let with_prefix = || variable.strip_prefix("patroni_").filter(|name| WITH_PREFIX.contains(name));
    variable.strip_prefix(BY_PATH).or_else(with_prefix).or_else(|| BY_NAME.contains(&variable).then_some(variable))
}

/// `{option: max_connections, value: "100"}`
fn parameter(item: &Node) -> Option<Entry> {
    Some(Entry { key: item.get("option")?.clone(), value: item.get("value")?.clone(), merged: false })
}

fn is_empty(node: &Node) -> bool {
    node.span.start == node.span.end || node.as_str() == Some("")
}
