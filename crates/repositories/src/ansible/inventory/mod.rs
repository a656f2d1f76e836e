//! Ansible's static inventories, INI and YAML: hosts, groups, and the variables that are set in the inventory itself.
//!
//! Where Ansible refuses a line, the rest of the file is still read. Dynamic inventories are never run.
//!
//! Source: ansible/inventory/data.py and group.py, ansible-core 2.19.

mod address;
mod detection;
mod ini;
mod literal;
mod pattern;
#[cfg(test)]
mod tests;
mod yaml;

use std::collections::{HashMap, HashSet};

pub(super) use crate::ansible::inventory::detection::{has_name_of_inventory, is_inventory};

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Node, Span, Style, Value};

/// Hosts beyond this number are left out.
const MAX_HOSTS: usize = 500;
/// Groups beyond this number are left out.
const MAX_GROUPS: usize = 1000;
/// A range copies its variables to each of its hosts, so the copies are bounded too.
const MAX_VARIABLE_BYTES: usize = 64 << 20;

/// The indexes of the two groups that every inventory has.
const ALL: usize = 0;
const UNGROUPED: usize = 1;

/// The hosts and groups of one or more inventory files.
#[derive(Clone)]
pub(super) struct Inventory {
    hosts: Vec<Host>,
    groups: Vec<Group>,
    host_indexes: HashMap<String, usize>,
    group_indexes: HashMap<String, usize>,
    variable_bytes: usize,
    /// Whether a limit has left out a host, a group or a variable.
    pub is_cut: bool,
}

/// A variable that an inventory file sets.
#[derive(Clone)]
pub(super) struct InventoryVariable {
    /// The path of the file.
    pub file: String,
    /// The name and the value. Their spans are byte offsets in that file.
    pub entry: Entry,
}

#[derive(Clone, Default)]
struct Host {
    name: String,
    /// The groups that list it directly.
    groups: Vec<usize>,
    variables: Vec<InventoryVariable>,
}

#[derive(Clone, Default)]
struct Group {
    name: String,
    hosts: Vec<usize>,
    children: Vec<usize>,
    parents: Vec<usize>,
    /// The length of the longest path from `all`.
    depth: usize,
    priority: i128,
    variables: Vec<InventoryVariable>,
}

impl Default for Inventory {
    fn default() -> Self {
        let mut inventory = Self {
            hosts: Vec::new(),
            groups: Vec::new(),
            host_indexes: HashMap::new(),
            group_indexes: HashMap::new(),
            variable_bytes: 0,
            is_cut: false,
        };
        inventory.add_group("all");
        inventory.add_group("ungrouped");
        inventory.add_child(ALL, UNGROUPED);
        inventory
    }
}

impl Inventory {
    /// Reads the sources of one inventory, each as its path and its text.
    pub(super) fn parse(files: &[(&str, &str)]) -> Self {
        let mut inventory = Self::default();
        for (path, text) in files {
            // Ansible also tries YAML first. No INI inventory is a YAML mapping of groups.
            match super::variable_file::parse(text) {
                Some(document) if yaml::has_groups(&document) => yaml::read(&mut inventory, path, &document),
                _ if detection::has_yaml_extension(path) => {}
                _ => ini::read(&mut inventory, path, text),
            }
        }
        inventory.reconcile();
        inventory
    }

    /// All hosts, in the order in which a play visits them.
    pub(super) fn hosts(&self) -> Vec<&str> {
        self.members("all")
    }

    /// All groups, `all` and `ungrouped` first.
    pub(super) fn group_names(&self) -> Vec<&str> {
        self.groups.iter().map(|group| group.name.as_str()).collect()
    }

    /// The hosts of a group and of its descendants, as in `groups[name]`.
    pub(super) fn members(&self, group: &str) -> Vec<&str> {
        let Some(group) = self.group_indexes.get(group) else { return Vec::new() };
        let mut seen = HashSet::new();
        self.walk(&[*group], |group| &group.children)
            .into_iter()
            .flat_map(|group| &self.groups[group].hosts)
            .filter(|host| seen.insert(**host))
            .map(|host| self.hosts[*host].name.as_str())
            .collect()
    }

    /// The groups of a host and their ancestors. The variables of later groups win.
    ///
    /// A host that is not in the inventory, such as the implicit `localhost`, gets the variables of `all`.
    pub(super) fn groups_of(&self, host: &str) -> Vec<&str> {
        let direct = self.host_indexes.get(host).map_or(&[ALL][..], |host| &self.hosts[*host].groups);
        let mut groups: Vec<_> =
            self.walk(direct, |group| &group.parents).into_iter().map(|group| &self.groups[group]).collect();
        groups.sort_by_key(|group| (group.depth, group.priority, &group.name));
        groups.into_iter().map(|group| group.name.as_str()).collect()
    }

    /// The hosts that the `hosts` pattern of a play selects. The implicit `localhost` is not among them.
    pub(super) fn select(&self, pattern: &str) -> Vec<&str> {
        pattern::select(self, pattern)
    }

    /// The variables that the inventory sets for a group. Later ones win.
    pub(super) fn group_variables(&self, group: &str) -> &[InventoryVariable] {
        self.group_indexes.get(group).map_or(&[], |group| &self.groups[*group].variables)
    }

    /// The variables that the inventory sets for a host. Later ones win.
    pub(super) fn host_variables(&self, host: &str) -> &[InventoryVariable] {
        self.host_indexes.get(host).map_or(&[], |host| &self.hosts[*host].variables)
    }

    /// These groups and all that can be reached from them, breadth first.
    fn walk(&self, start: &[usize], next: fn(&Group) -> &Vec<usize>) -> Vec<usize> {
        let mut is_seen = vec![false; self.groups.len()];
        let mut is_new = |group: &&usize| !std::mem::replace(&mut is_seen[**group], true);
        let mut found: Vec<usize> = start.iter().filter(&mut is_new).copied().collect();
        let mut at = 0;
        while let Some(group) = found.get(at).copied() {
            found.extend(next(&self.groups[group]).iter().filter(&mut is_new));
            at += 1;
        }
        found
    }

    /// The index of a group, which is added if it is new and there is room.
    fn add_group(&mut self, name: &str) -> Option<usize> {
        if !self.group_indexes.contains_key(name) && self.groups.len() < MAX_GROUPS {
            self.group_indexes.insert(name.to_owned(), self.groups.len());
            self.groups.push(Group { name: name.to_owned(), priority: 1, ..Group::default() });
        }
        self.is_cut |= !self.group_indexes.contains_key(name);
        self.group_indexes.get(name).copied()
    }

    /// Makes one group the child of another, unless that closes a cycle.
    fn add_child(&mut self, parent: usize, child: usize) {
        const MAX_PARENTS: usize = 32;
        let parents = &self.groups[child].parents;
        if child == ALL || parents.contains(&parent) {
            return;
        }
        if MAX_PARENTS <= parents.len() {
            self.is_cut = true;
            return;
        }
        if !self.walk(&[parent], |group| &group.parents).contains(&child) {
            self.groups[parent].children.push(child);
            self.groups[child].parents.push(parent);
        }
    }

    /// Adds the hosts of a pattern such as `db[1:3]:2222`, which is written at `place`, to a group.
    fn add_hosts(&mut self, file: &str, group: usize, (pattern, place): (&str, Span), variables: &[Entry]) {
        let (names, port) = address::expand(pattern);
        for name in names {
            if !self.host_indexes.contains_key(&name) && self.hosts.len() < MAX_HOSTS {
                self.host_indexes.insert(name.clone(), self.hosts.len());
                // Ansible takes the port only from the line that first names the host.
                let variables = port.and_then(|port| self.variable(file, &port_entry(port, place)));
                self.hosts.push(Host { name: name.clone(), groups: Vec::new(), variables: Vec::from_iter(variables) });
            }
            let Some(host) = self.host_indexes.get(&name).copied() else {
                self.is_cut = true;
                continue;
            };
            self.join(group, host);
            for entry in variables {
                let Some(variable) = self.variable(file, entry) else { break };
                self.hosts[host].variables.push(variable);
            }
        }
    }

    fn join(&mut self, group: usize, host: usize) {
        if !self.hosts[host].groups.contains(&group) {
            self.hosts[host].groups.push(group);
            self.groups[group].hosts.push(host);
        }
    }

    fn add_group_variable(&mut self, file: &str, group: usize, entry: &Entry) {
        if entry.key.as_str() == Some("ansible_group_priority") {
            self.groups[group].priority = python::int(&entry.value.value).unwrap_or(1);
        } else if let Some(variable) = self.variable(file, entry) {
            self.groups[group].variables.push(variable);
        }
    }

    /// A copy of an entry, if there is room for it.
    fn variable(&mut self, file: &str, entry: &Entry) -> Option<InventoryVariable> {
        if MAX_VARIABLE_BYTES < self.variable_bytes {
            self.is_cut = true;
            return None;
        }
        self.variable_bytes += file.len() + entry.key.size() + entry.value.size();
        Some(InventoryVariable { file: file.to_owned(), entry: entry.clone() })
    }

    /// Puts every group below `all`, and exactly the hosts without another group into `ungrouped`.
    fn reconcile(&mut self) {
        for group in 0..self.groups.len() {
            if self.groups[group].parents.is_empty() {
                self.add_child(ALL, group);
            }
        }
        for host in 0..self.hosts.len() {
            if self.hosts[host].groups.iter().all(|group| matches!(*group, ALL | UNGROUPED)) {
                self.join(UNGROUPED, host);
            } else {
                self.hosts[host].groups.retain(|group| *group != UNGROUPED);
                self.groups[UNGROUPED].hosts.retain(|member| *member != host);
            }
        }
        self.set_depths();
    }

    /// Visits each group after all of its parents.
    fn set_depths(&mut self) {
        let mut waiting: Vec<usize> = self.groups.iter().map(|group| group.parents.len()).collect();
        let mut ready = vec![ALL];
        while let Some(parent) = ready.pop() {
            for child in self.groups[parent].children.clone() {
                self.groups[child].depth = self.groups[child].depth.max(self.groups[parent].depth + 1);
                waiting[child] -= 1;
                if waiting[child] == 0 {
                    ready.push(child);
                }
            }
        }
    }
}

fn port_entry(port: u32, span: Span) -> Entry {
    let node = |value| Node { value, span, style: Style::Plain };
    Entry { key: node(Value::String("ansible_port".into())), value: node(Value::Int(port.into())), merged: false }
}
