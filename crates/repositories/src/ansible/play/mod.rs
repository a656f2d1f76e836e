//! Walks through a playbook as Ansible would, but only sets variables and renders files. Nothing is executed.
//!
//! All hosts take each task together, because one may read what an earlier task set for another. A task whose condition is
//! unknown may have run, so what it sets is one of two possible values.

mod imports;
mod recursion;
mod roles;
mod tasks;

use std::collections::HashSet;
use std::sync::Arc;

use minijinja::Value;

use patrolint_formats::path::directory;
use patrolint_model::syntax::tree::Node;

use crate::ansible::definition::{Layer, Traced, layer, layer_of_values};
use crate::ansible::hosts::Hosts;
use crate::ansible::inventory::Inventory;
use crate::ansible::jinja::unknown;
use crate::ansible::jinja::{UNKNOWN, python_str};
use crate::ansible::output::{OutputKind, TemplateText};
use crate::ansible::repository::{ROOT, Repository};
use crate::ansible::templar::Templar;
use crate::ansible::variables::{Evaluated, Scope};
use crate::rendering::{RenderedFile, Rendering};

/// So deep may roles, includes and blocks be nested.
const MAX_DEPTH: usize = 32;

/// One run of a playbook on the hosts of one inventory.
pub(super) struct Run<'a> {
    repository: &'a Arc<Repository>,
    templar: &'a Arc<Templar>,
    inventory: &'a Inventory,
    hosts: Arc<Hosts>,
    /// The roles without parameters that have run in this play, each with a host.
    finished_roles: HashSet<(&'a str, usize)>,
    /// The hosts that `meta: end_host` took out of this play.
    ended: HashSet<usize>,
    /// The files that are being followed, the outermost first.
    open_files: Vec<&'a str>,
    /// The files that were written, in order.
    pub outputs: Vec<Output>,
    /// Those of the services around Patroni.
    pub service_files: Vec<RenderedFile>,
}

/// A file on one host.
pub(super) struct Output {
    pub host: usize,
    pub kind: OutputKind,
    pub destination: String,
    /// One for each way through its unknown conditions.
    pub renderings: Vec<Rendering>,
}

/// What surrounds a task. All layers are in ascending precedence.
#[derive(Clone, Default)]
pub(super) struct Surroundings<'a> {
    file: &'a str,
    targets: Vec<Target>,
    defaults: Vec<Layer>,
    /// The variables of the play, of roles, of blocks and of the task.
    variables: Vec<Layer>,
    /// The parameters of roles and includes, which outrank facts.
    parameters: Vec<Layer>,
    /// The folders of the roles, the innermost first, and then that of the playbook.
    folders: Arc<[String]>,
    depth: usize,
}

/// A host that a task runs on.
#[derive(Clone)]
pub(super) struct Target {
    host: usize,
    /// Whether all conditions on the way to the task are known to hold.
    is_certain: bool,
    /// What differs by host and is no fact: the files of `vars_files`, and the items of loops.
    files: Vec<Layer>,
    items: Vec<Layer>,
}

impl<'a> Run<'a> {
    pub fn new(
        repository: &'a Arc<Repository>,
        templar: &'a Arc<Templar>,
        inventory: &'a Inventory,
        hosts: Hosts,
    ) -> Self {
        let (finished_roles, ended, open_files, outputs, service_files) = Default::default();
        Self {
            repository,
            templar,
            inventory,
            hosts: Arc::new(hosts),
            finished_roles,
            ended,
            open_files,
            outputs,
            service_files,
        }
    }

    pub fn playbook(&mut self, path: &'a str) {
        self.imported_playbook(path, &[], 0);
    }

    /// Runs a role by itself, and then renders those of `templates` that its tasks did not.
    pub fn role_alone(&mut self, folder: &'a str, templates: &[&'a str]) {
        let around = Surroundings { file: folder, targets: vec![Target::new(0)], ..Surroundings::default() };
        self.role(folder, "main", &around);
        let mut around = around;
        self.add_variables_of_role(folder, &mut around, 0);
        let scope = self.scope(&around.inside(folder), &around.targets[0]);
        for file in templates {
            let is_rendered = self.outputs.iter().flat_map(|output| &output.renderings).any(|it| it.template == *file);
            if let Some(text) = self.repository.text(file).filter(|_| !is_rendered) {
                self.write(&scope, 0, "patroni.yml", &TemplateText { file, text: &text, within: None });
            }
        }
    }

    fn imported_playbook(&mut self, path: &'a str, variables: &[Layer], depth: usize) {
        let repository: &'a Repository = self.repository;
        let plays = repository
            .tree(path)
            .and_then(Node::as_sequence)
            .filter(|_| depth < MAX_DEPTH && !self.is_import_loop(path));
        for play in plays.unwrap_or_default() {
            self.templar.count_step();
            let variables: Vec<Layer> = variables.iter().cloned().chain(variables_of(path, play)).collect();
            match imported_by(repository, path, play) {
                _ if self.templar.is_spent() => return,
                Some(imported) => self.within(path, |run| run.imported_playbook(imported, &variables, depth + 1)),
                None => self.play(path, play, variables),
            }
        }
    }

    fn play(&mut self, file: &'a str, play: &'a Node, mut variables: Vec<Layer>) {
        let folder = directory(file);
        variables.push(layer_of_values([("playbook_dir", Value::from(format!("{ROOT}{folder}")).into())]));
        let prompts = items_of(play, "vars_prompt").iter().filter_map(|prompt| prompt.get("name")?.as_str());
        variables.push(layer_of_values(prompts.map(|name| (name, unknown().into()))));
        let mut around =
            Surroundings { file, variables, folders: [folder.to_owned()].into(), ..Surroundings::default() };
        around.targets = self.targets_of_play(play, &around);
        if !self.hosts.is_symbolic {
            let names = around.targets.iter().map(|target| Value::from(self.hosts.all[target.host].name.as_str()));
            let names = Traced::from(names.collect::<Value>());
            let lists = ["ansible_play_hosts", "ansible_play_hosts_all", "ansible_play_batch", "play_hosts"];
            around.variables.push(layer_of_values(lists.map(|name| (name, names.clone()))));
        }
        for number in 0..around.targets.len() {
            for name in items_of(play, "vars_files") {
                let files = self.files_of_variables(name, &around, &around.targets[number]);
                around.targets[number].files.extend(files);
            }
        }
        // The variables of the roles of a play are there for all of its tasks.
        let mut of_roles = Surroundings::default();
        for entry in items_of(play, "roles") {
            self.role_in(file, entry).inspect(|folder| self.add_variables_of_role(folder, &mut of_roles, 0));
        }
        // So are those of imported roles, because Ansible imports them before the play starts.
        let mut seen = HashSet::new();
        for folder in items_of(play, "roles").iter().filter_map(|entry| self.role_in(file, entry)) {
            self.add_roles_imported_by_role(folder, "main", &mut of_roles, &mut seen);
        }
        for key in ["pre_tasks", "tasks", "post_tasks"] {
            self.add_imported_roles(file, items_of(play, key), &mut of_roles, &mut seen);
        }
        around.defaults = of_roles.defaults;
        around.targets.iter_mut().for_each(|target| target.files.extend(of_roles.variables.iter().cloned()));
        let of_play = std::mem::take(&mut around.variables);
        around.targets.iter_mut().for_each(|target| _ = target.files.splice(0..0, of_play.iter().cloned()));
        (self.finished_roles, self.ended) = Default::default();
        self.tasks(items_of(play, "pre_tasks"), &around);
        items_of(play, "roles").iter().for_each(|entry| self.listed_role(entry, &around));
        self.tasks(items_of(play, "tasks"), &around);
        self.tasks(items_of(play, "post_tasks"), &around);
    }

    fn targets_of_play(&self, play: &Node, around: &Surroundings<'_>) -> Vec<Target> {
        if self.hosts.is_symbolic || self.hosts.all.is_empty() {
            return (0..self.hosts.all.len()).map(Target::new).collect();
        }
        let scope = self.scope(around, &Target::new(0));
        let pattern = python_str(&scope.text(&host_pattern(play)));
        let selected = if pattern.contains(UNKNOWN) { Vec::new() } else { self.inventory.select(&pattern) };
        let number = |name: &str| self.hosts.all.iter().position(|host| host.name == name);
        selected.into_iter().filter_map(number).map(Target::new).collect()
    }

    /// The variables of an entry of `vars_files`, which may be a list of which the first file that exists counts.
    fn files_of_variables(&self, entry: &Node, around: &Surroundings<'_>, target: &Target) -> Vec<Layer> {
        let mut scope = self.scope(around, target);
        if let Some(scope) = Arc::get_mut(&mut scope) {
            scope.layers.extend(target.files.iter().cloned());
        }
        let names = entry.as_sequence().unwrap_or(std::slice::from_ref(entry)).iter().filter_map(Node::as_str);
        let names: Vec<String> = names.map(|name| python_str(&scope.text(name))).collect();
        let mut found = names.iter().map(|name| self.repository.find(&around.folders, "vars", name));
        let paths = found.find(|paths| !paths.is_empty()).unwrap_or_default();
        if paths.is_empty() {
            names.iter().for_each(|name| self.repository.note_absent(&around.folders, name));
        }
        let mut layers: Vec<Layer> = Vec::new();
        for variables in paths.iter().filter_map(|path| self.repository.variables(path)) {
            let earlier = |name: &str| layers.iter().rev().find_map(|layer| layer.get(name));
            let either = variables.iter().map(|(name, new)| (name.clone(), new.clone().or(earlier(name)))).collect();
            layers.push(Arc::new(either));
        }
        layers
    }

    fn scope(&self, around: &Surroundings<'_>, target: &Target) -> Arc<Scope> {
        let host = &self.hosts.all[target.host];
        let below_facts = around.defaults.iter().chain(&*host.inventory).chain(&target.files).chain(&around.variables);
        let layers = below_facts.chain([&host.included, &host.facts]).chain(&around.parameters).chain(&target.items);
        Arc::new(Scope {
            repository: Arc::clone(self.repository),
            templar: Arc::clone(self.templar),
            hosts: Arc::clone(&self.hosts),
            layers: layers.cloned().collect(),
            folders: Arc::clone(&around.folders),
            branch: 0,
            evaluated: Evaluated::default(),
        })
    }
}

impl Surroundings<'_> {
    /// The same within a role.
    fn inside(&self, folder: &str) -> Self {
        let mut inner = self.clone();
        inner.folders = [folder.to_owned()].into_iter().chain(self.folders.iter().cloned()).collect();
        inner.variables.push(layer_of_values([("role_path", Value::from(format!("{ROOT}{folder}")).into())]));
        inner.depth += 1;
        inner
    }
}

impl Target {
    fn new(host: usize) -> Self {
        Self { host, is_certain: true, files: Vec::new(), items: Vec::new() }
    }
}

/// The playbook that an entry of another one imports.
pub(super) fn imported_by<'a>(repository: &'a Repository, path: &str, play: &Node) -> Option<&'a str> {
    let keys = ["import_playbook", "ansible.builtin.import_playbook", "include"];
    let name = keys.iter().find_map(|key| play.get(key))?.as_str()?;
    // A playbook of a collection is `namespace.collection.playbook`.
    let names = [name.rsplit("}}/").next()?, name.rsplit('.').next()?];
    let paths =
        names.into_iter().flat_map(|name| Repository::candidates(&[directory(path).to_owned()], "playbooks", name));
    paths.into_iter().find_map(|path| repository.with_extension(&path))
}

/// The `hosts` of a play as one text.
pub(super) fn host_pattern(play: &Node) -> String {
    let hosts = play.get("hosts").map(|hosts| hosts.as_sequence().unwrap_or(std::slice::from_ref(hosts)));
    hosts.unwrap_or_default().iter().filter_map(Node::as_str).collect::<Vec<_>>().join(",")
}

fn items_of<'a>(node: &'a Node, key: &str) -> &'a [Node] {
    match node.get(key) {
        Some(one) if one.as_str().is_some() => std::slice::from_ref(one),
        list => list.and_then(Node::as_sequence).unwrap_or_default(),
    }
}

/// The `vars` of a play, a block or a task. Old playbooks have them as a list of mappings.
fn variables_of(file: &str, node: &Node) -> Option<Layer> {
    let variables = node.get("vars")?;
    let mappings =
        variables.as_sequence().unwrap_or(std::slice::from_ref(variables)).iter().filter_map(Node::as_mapping);
    Some(layer(file, mappings.flat_map(|mapping| mapping.effective())))
}
