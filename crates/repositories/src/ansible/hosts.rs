//! The hosts of an inventory with their variables, in Ansible's order of precedence.
//!
//! Source: `VariableManager.get_vars` in ansible/vars/manager.py, ansible-core 2.19.

use std::sync::Arc;

use minijinja::Value;

use patrolint_formats::path::directory;

use crate::Place;
use crate::ansible::definition::{Layer, Traced, layer, layer_of_values};
use crate::ansible::inventory::{Inventory, InventoryVariable};
use crate::ansible::jinja;
use crate::ansible::jinja::unknown;
use crate::ansible::repository::Repository;
use crate::tracing::{Scalar, Scalars};

/// The hosts of a run, with the variables that other hosts can see of them.
#[derive(Clone, Default)]
pub(super) struct Hosts {
    pub all: Vec<Host>,
    /// Whether there is no inventory, so that one host with an unknown name stands for all.
    pub is_symbolic: bool,
}

#[derive(Clone, Default)]
pub(super) struct Host {
    pub name: String,
    /// What the inventory, `group_vars` and `host_vars` set, in ascending precedence.
    pub inventory: Arc<[Layer]>,
    /// What `include_vars` set.
    pub included: Layer,
    /// What `set_fact` and `register` set.
    pub facts: Layer,
}

impl Hosts {
    /// The hosts of the inventory at `path`, for a playbook in `playbook_folder`.
    pub fn of_inventory(repository: &Repository, path: &str, inventory: &Inventory, playbook_folder: &str) -> Self {
        let mut folders = vec![directory(path), playbook_folder];
        folders.dedup();
        let text = repository.text(path).unwrap_or_default();
        let names: Vec<_> = inventory.hosts().into_iter().filter_map(|name| scalar(path, &text, name)).collect();
        let list = |names: Vec<&str>| names.into_iter().map(Value::from).collect::<Value>();
        let groups = inventory.group_names().into_iter().map(|name| (Value::from(name), list(inventory.members(name))));
        let groups = Traced { value: jinja::dict(groups), scalars: Scalars::shared(names.clone()), is_guess: false };
        let host = |name: &str| {
            let own_groups = inventory.groups_of(name);
            let files = |kind: &str, names: &[&str]| -> Vec<Layer> {
                let of_folder = |folder: &&str| -> Vec<Layer> {
                    names.iter().flat_map(|name| repository.variables_of(folder, kind, name)).collect()
                };
                folders.iter().flat_map(of_folder).collect()
            };
            let mut below_all: Vec<&str> = own_groups.iter().copied().filter(|group| *group != "all").collect();
            let scalars = Scalars::shared(names.iter().filter(|scalar| scalar.text == name).cloned().collect());
            let own_name = Traced { value: Value::from(name), scalars, is_guess: false };
            let mut layers = vec![layer_of_values([("ansible_host", own_name.clone())])];
            layers.extend(own_groups.iter().flat_map(|group| written(inventory.group_variables(group))));
            layers.extend(files("group_vars", &["all"]));
            layers.extend(files("group_vars", &below_all));
            layers.extend(written(inventory.host_variables(name)));
            layers.extend(files("host_vars", &[name]));
            below_all.sort_unstable();
            layers.push(layer_of_values([
                ("inventory_hostname", own_name),
                ("inventory_hostname_short", Value::from(short_name(name)).into()),
                ("group_names", list(below_all).into()),
                ("groups", groups.clone()),
            ]));
            Host { name: name.to_owned(), inventory: layers.into(), ..Host::default() }
        };
        Self { all: inventory.hosts().into_iter().map(host).collect(), is_symbolic: false }
    }

    /// One host with an unknown name, which is in these groups. Their variables are in `folders`.
    pub fn symbolic(repository: &Repository, folders: &[&str], groups: &[String]) -> Self {
        let of_group = |group: &str| -> Vec<Layer> {
            folders.iter().flat_map(|folder| repository.variables_of(folder, "group_vars", group)).collect()
        };
        let mut layers: Vec<Layer> =
            ["all"].into_iter().chain(groups.iter().map(String::as_str)).flat_map(of_group).collect();
        let names = ["inventory_hostname", "inventory_hostname_short", "group_names", "groups", "play_hosts"];
        layers.push(layer_of_values(names.map(|name| (name, unknown().into()))));
        Self { all: vec![Host { inventory: layers.into(), ..Host::default() }], is_symbolic: true }
    }
}

fn written(variables: &[InventoryVariable]) -> Option<Layer> {
    Some(layer(&variables.first()?.file, variables.iter().map(|variable| &variable.entry)))
}

fn short_name(name: &str) -> &str {
    if name.parse::<std::net::IpAddr>().is_ok() { name } else { name.split('.').next().unwrap_or(name) }
}

/// The first line of an inventory that begins with the name of a host.
fn scalar(path: &str, text: &str, name: &str) -> Option<Arc<Scalar>> {
    let is_entry = |start: &usize| {
        let before = text[..*start].trim_end_matches([' ', '\t']);
        (before.is_empty() || before.ends_with('\n'))
            && text[start + name.len()..].chars().next().is_none_or(|next| next.is_whitespace() || next == ':')
    };
    let start = text.match_indices(name).map(|(start, _)| start).find(is_entry)?;
    let place = Place { file: path.to_owned(), start, end: start + name.len() };
    Some(Scalar::new(name.to_owned(), place, Arc::default(), false))
}
