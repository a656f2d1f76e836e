//! Inventories in YAML or JSON.
//!
//! Source: ansible/plugins/inventory/yaml.py, ansible-core 2.19.

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Node, Value};

use crate::ansible::inventory::Inventory;

/// The keys of a group.
pub(super) const SECTIONS: [&str; 3] = ["hosts", "children", "vars"];

/// Whether a document defines a group, and does not configure an inventory plugin.
pub(super) fn has_groups(document: &Node) -> bool {
    !document.get("plugin").is_some_and(|plugin| python::truthy(&plugin.value))
        && document.entries().any(|group| SECTIONS.iter().any(|section| group.value.get(section).is_some()))
}

/// Adds the groups of a document.
pub(super) fn read(inventory: &mut Inventory, file: &str, document: &Node) {
    for group in document.entries() {
        read_group(inventory, file, group);
    }
}

fn read_group(inventory: &mut Inventory, file: &str, definition: &Entry) -> Option<usize> {
    if !matches!(definition.value.value, Value::Mapping(_) | Value::Null) {
        return None;
    }
    let group = inventory.add_group(definition.key.as_str()?)?;
    for section in definition.value.entries() {
        // `hosts: db1` is short for `hosts: {db1: null}`.
        let single = section.value.as_str().map(|_| Entry {
            key: section.value.clone(),
            value: Node { value: Value::Null, ..section.key.clone() },
            merged: false,
        });
        for item in section.value.entries().chain(&single) {
            match (section.key.as_str(), item.key.as_str()) {
                (Some("vars"), _) => inventory.add_group_variable(file, group, item),
                (Some("children"), _) => {
                    if let Some(child) = read_group(inventory, file, item) {
                        inventory.add_child(group, child);
                    }
                }
                (Some("hosts"), Some(pattern)) => {
                    let variables: Vec<_> = item.value.entries().cloned().collect();
                    inventory.add_hosts(file, group, (pattern, item.key.span), &variables);
                }
                _ => {}
            }
        }
    }
    Some(group)
}
