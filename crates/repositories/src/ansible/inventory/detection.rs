//! Tells inventories from the other files of a repository.
//!
//! Almost any list of words is a valid INI inventory, so a file also needs a sign that it is meant as one: its path, syntax that only
//! Ansible has, or a group or host that the project refers to.

use std::collections::HashSet;

use patrolint_model::syntax::tree::{Entry, Node, Value};

use crate::ansible::inventory::ini::{InventoryLine, SectionKind};
use crate::ansible::inventory::{address, ini, yaml};
use crate::ansible::variable_file;

/// Templates, programs and documents, which may quote an inventory.
const OTHER_EXTENSIONS: [&str; 25] = [
    "j2", "jinja", "jinja2", "tpl", "tmpl", "tftpl", "template", "erb", "epp", "tf", "py", "sh", "rb", "go", "md",
    "rst", "adoc", "html", "toml", "log", "retry", "bak", "orig", "allow", "deny",
];
/// Folders in which Ansible expects something else.
const OTHER_FOLDERS: [&str; 6] = ["group_vars", "host_vars", "templates", "defaults", "tasks", "handlers"];

/// Whether a file is a static inventory. `used` has the groups and hosts that plays and folders of variables name.
pub(crate) fn is_inventory(path: &str, text: &str, used: &HashSet<String>) -> bool {
    let path = path.to_ascii_lowercase();
    let name = path.rsplit(['/', '\\']).next().unwrap_or_default();
    let Some(is_named) = has_name_of_inventory(&path).filter(|_| !text.starts_with("#!/")) else { return false };
    let defines_used = || {
        let mut first_words = text.lines().filter_map(|line| line.split_whitespace().next());
        first_words.any(|word| used.contains(word.trim_matches(['[', ']', ':'])))
    };
    is_yaml_inventory(text, is_named || text.contains(" hosts:\n") && defines_used())
        || (!has_yaml_extension(&path) && is_ini_inventory(name, text, is_named || defines_used()))
}

/// Whether a path in lower case says that the file is an inventory; `None` if it says that it is something else.
pub(crate) fn has_name_of_inventory(path: &str) -> Option<bool> {
    let mut parts = path.rsplit(['/', '\\']);
    let name = parts.next().unwrap_or_default();
    // Folders further up say nothing about the file, and may be outside of the repository.
    let folders: Vec<_> = parts.take(2).collect();
    let is_other = name.split('.').skip(1).any(|extension| OTHER_EXTENSIONS.contains(&extension))
        || folders.first().is_some_and(|folder| OTHER_FOLDERS.contains(folder))
        || folders.iter().any(|folder| folder.ends_with("_vars"));
    let is_named = name.contains("inventor")
        || name.split(['.', '-', '_']).any(|word| matches!(word, "hosts" | "host" | "inv"))
        || folders.iter().any(|folder| folder.contains("inventor") || *folder == "hosts");
    (!is_other).then_some(is_named)
}

/// Whether the name of a file says that it is YAML or JSON.
pub(super) fn has_yaml_extension(path: &str) -> bool {
    [".yml", ".yaml", ".json"].iter().any(|extension| path.ends_with(extension))
}

fn is_yaml_inventory(text: &str, is_named: bool) -> bool {
    let has_all = text.starts_with("all:") || text.contains("\nall:");
    let may_be = has_all
        || (is_named && yaml::SECTIONS.iter().any(|section| text.contains(section)))
        || (text.contains("hosts:") && (text.contains("ansible_host") || text.contains("children:")));
    if !may_be {
        return false;
    }
    let Some(document) = variable_file::parse(text).filter(yaml::has_groups) else { return false };
    let has_members = |group: &Node| group.get("hosts").is_some() || group.get("children").is_some();
    match document.get("all") {
        // Other keys beside `all` may only hold anchors, or be indented wrongly. Ansible warns and goes on.
        Some(all) if has_members(all) && has_valid_sections(all) => true,
        _ => {
            document.entries().all(|group| is_group(&group.value))
                && document.entries().any(|group| has_members(&group.value) || (is_named && has_all))
        }
    }
}

fn is_group(node: &Node) -> bool {
    matches!(node.value, Value::Mapping(_) | Value::Null)
        && has_valid_sections(node)
        && node.entries().all(|section| section.key.as_str().is_some_and(|key| yaml::SECTIONS.contains(&key)))
}

fn has_valid_sections(group: &Node) -> bool {
    let mut sections = yaml::SECTIONS.iter().filter_map(|section| group.get(section));
    sections.all(|section| matches!(section.value, Value::Mapping(_) | Value::Null | Value::String(_)))
}

fn is_ini_inventory(name: &str, text: &str, is_named: bool) -> bool {
    let is_for_ansible = |entry: &Entry| entry.key.as_str().is_some_and(|key| key.starts_with("ansible_"));
    if !is_named && !["ansible_", ":vars]", ":children]"].iter().any(|sign| text.contains(sign)) {
        return false;
    }
    let (mut has_section, mut has_host, mut has_ansible_syntax) = (false, false, false);
    for line in ini::lines(text) {
        match line {
            InventoryLine::Section(_, kind) => {
                has_section = true;
                has_ansible_syntax |= kind != SectionKind::Hosts;
            }
            InventoryLine::Host { pattern, variables, .. } => {
                if !address::expand(&pattern).0.first().is_some_and(|host| address::is_host(host)) {
                    return false;
                }
                has_host = true;
                has_ansible_syntax |= variables.iter().any(is_for_ansible);
            }
            InventoryLine::Variable(entry) if entry.key.as_str().is_some_and(|key| key.starts_with(['{', '%'])) => {
                return false;
            }
            InventoryLine::Variable(_) | InventoryLine::Child(_) => {}
            InventoryLine::Invalid => return false,
        }
    }
    let is_usual_name = matches!(name, "hosts" | "hosts.ini" | "inventory" | "inventory.ini");
    has_ansible_syntax || (is_named && has_host && (has_section || is_usual_name))
}
