//! Walks through a playbook as Ansible would, but only sets variables and renders files. Nothing is executed.
//!
//! All hosts take each task together, because one may read what an earlier task set for another. A task whose condition is
//! unknown may have run, so what it sets is one of two possible values.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use minijinja::Value;
use minijinja::value::ValueKind;

use crate::parse::ansible::definition::{Definition, Layer, Traced, is_template, layer, layer_of_values};
use crate::parse::ansible::hosts::Hosts;
use crate::parse::ansible::inventory::Inventory;
use crate::parse::ansible::jinja::{self, UNKNOWN, is_unknown, python_str, unknown};
use crate::parse::ansible::output::{self, OutputKind, TemplateText};
use crate::parse::ansible::repository::{ROOT, Repository, is_of_variables, joined};
use crate::parse::ansible::task::{FREE_FORM, Module, Task};
use crate::parse::ansible::templar::Templar;
use crate::parse::ansible::variables::{Evaluated, Scope};
use crate::parse::deployment::directory;
use crate::parse::python;
use crate::parse::rendering::Rendering;
use crate::parse::tree::{Entry, Node};

/// So deep may roles, includes and blocks be nested.
const MAX_DEPTH: usize = 32;

/// So many items of a loop are taken.
const MAX_ITEMS: usize = 1000;

/// The keys of an entry of `roles` that are no parameters of the role.
const ROLE_KEYWORDS: [&str; 8] = ["role", "name", "vars", "when", "tags", "become", "become_user", "environment"];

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
    /// Whether any play found a host to run on.
    pub has_hosts: bool,
    /// The files that were written, in order.
    pub outputs: Vec<Output>,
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
struct Surroundings<'a> {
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
struct Target {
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
        let (finished_roles, ended, outputs) = Default::default();
        Self {
            repository,
            templar,
            inventory,
            hosts: Arc::new(hosts),
            finished_roles,
            ended,
            has_hosts: false,
            outputs,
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
        let plays = repository.tree(path).and_then(Node::as_sequence).filter(|_| depth < MAX_DEPTH);
        for play in plays.unwrap_or_default() {
            self.templar.count_step();
            let variables: Vec<Layer> = variables.iter().cloned().chain(variables_of(path, play)).collect();
            match imported_by(repository, path, play) {
                _ if self.templar.is_spent() => return,
                Some(imported) => self.imported_playbook(imported, &variables, depth + 1),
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
        self.has_hosts |= !around.targets.is_empty();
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
        let mut found = names.map(|name| self.repository.find(&around.folders, "vars", &python_str(&scope.text(name))));
        let paths = found.find(|paths| !paths.is_empty()).unwrap_or_default();
        let mut layers: Vec<Layer> = Vec::new();
        for variables in paths.iter().filter_map(|path| self.repository.variables(path)) {
            let earlier = |name: &str| layers.iter().rev().find_map(|layer| layer.get(name));
            let either = variables.iter().map(|(name, new)| (name.clone(), new.clone().or(earlier(name)))).collect();
            layers.push(Arc::new(either));
        }
        layers
    }

    /// The folder of the role that an entry of `roles` or `dependencies` names.
    fn role_in(&self, file: &str, entry: &Node) -> Option<&'a str> {
        let repository: &'a Repository = self.repository;
        let name = entry.get("role").or_else(|| entry.get("name")).unwrap_or(entry).as_str()?;
        repository.role(file, name.rsplit("}}").next().unwrap_or(name))
    }

    fn dependencies(&self, folder: &str) -> (&'a str, &'a [Node]) {
        let repository: &'a Repository = self.repository;
        let file = joined(folder, "meta/main").and_then(|path| repository.with_extension(&path));
        file.and_then(|file| Some((file, items_of(repository.tree(file)?, "dependencies")))).unwrap_or_default()
    }

    /// Adds the defaults and the variables of a role and of those that it depends on.
    fn add_variables_of_role(&self, folder: &str, around: &mut Surroundings<'_>, depth: usize) {
        const MAX_DEPENDENCY_DEPTH: usize = 4;
        let (file, dependencies) = self.dependencies(folder);
        for entry in dependencies.iter().filter(|_| depth < MAX_DEPENDENCY_DEPTH && !self.templar.is_spent()) {
            self.templar.count_step();
            self.role_in(file, entry).inspect(|folder| self.add_variables_of_role(folder, around, depth + 1));
        }
        around.defaults.extend(self.repository.variables_of(folder, "defaults", "main"));
        around.variables.extend(self.repository.variables_of(folder, "vars", "main"));
    }

    /// Runs an entry of `roles` or of `dependencies`.
    fn listed_role(&mut self, entry: &'a Node, around: &Surroundings<'a>) {
        let Some(folder) = self.role_in(around.file, entry) else { return };
        let entries = entry.as_mapping().into_iter().flat_map(|mapping| mapping.effective());
        let parameters =
            layer(around.file, entries.filter(|it| it.key.as_str().is_some_and(|key| !ROLE_KEYWORDS.contains(&key))));
        let own = variables_of(around.file, entry);
        let mut inner = around.clone();
        if parameters.is_empty() && own.is_none() && entry.get("when").is_none() {
            inner.targets.retain(|target| self.finished_roles.insert((folder, target.host)));
        }
        inner.parameters.push(parameters);
        self.add_variables_of_role(folder, &mut inner, 0);
        inner.variables.extend(own);
        inner.targets = self.where_it_holds(entry, &inner, inner.targets.clone());
        self.tasks_of_role(folder, "main", inner);
    }

    fn role(&mut self, folder: &'a str, tasks: &str, around: &Surroundings<'a>) {
        let mut inner = around.clone();
        self.add_variables_of_role(folder, &mut inner, 0);
        self.tasks_of_role(folder, tasks, inner);
    }

    fn tasks_of_role(&mut self, folder: &'a str, tasks: &str, around: Surroundings<'a>) {
        self.templar.count_step();
        if MAX_DEPTH < around.depth || around.targets.is_empty() || self.templar.is_spent() {
            return;
        }
        let repository: &'a Repository = self.repository;
        let inner = around.inside(folder);
        let (file, dependencies) = self.dependencies(folder);
        dependencies.iter().for_each(|entry| self.listed_role(entry, &Surroundings { file, ..inner.clone() }));
        let paths = Repository::candidates(&inner.folders[..1], "tasks", tasks);
        if let Some(file) = paths.first().and_then(|path| repository.with_extension(path)) {
            self.file_of_tasks(file, inner);
        }
    }

    fn file_of_tasks(&mut self, path: &str, around: Surroundings<'a>) {
        let repository: &'a Repository = self.repository;
        let Some(file) = repository.with_extension(path).filter(|_| around.depth < MAX_DEPTH) else { return };
        let tasks = repository.tree(file).and_then(Node::as_sequence).unwrap_or_default();
        self.tasks(tasks, &Surroundings { file, depth: around.depth + 1, ..around });
    }

    fn tasks(&mut self, tasks: &'a [Node], around: &Surroundings<'a>) {
        for node in tasks {
            self.templar.count_step();
            if around.targets.is_empty() || self.templar.is_spent() {
                return;
            }
            if node.get("block").is_some() {
                let mut inner = around.clone();
                inner.variables.extend(variables_of(around.file, node));
                inner.targets = self.where_it_holds(node, &inner, around.targets.clone());
                self.tasks(items_of(node, "block"), &inner);
                self.tasks(items_of(node, "always"), &inner);
            } else if let Some(task) = Task::of(node) {
                self.task(&task, around);
            }
            if let Some(name) = node.get("register").and_then(Node::as_str) {
                for target in &around.targets {
                    let facts = &mut Arc::make_mut(&mut self.hosts).all[target.host].facts;
                    Arc::make_mut(facts).insert(name.to_owned(), Definition::Evaluated(unknown().into()));
                }
            }
        }
    }

    fn task(&mut self, task: &Task<'a>, around: &Surroundings<'a>) {
        if task.module == Module::Content && task.argument(&["content", "block"]).is_none() {
            return;
        }
        let mut inner = around.clone();
        let is_include = matches!(task.module, Module::IncludeRole | Module::IncludeTasks);
        let layers = if is_include { &mut inner.parameters } else { &mut inner.variables };
        layers.extend(variables_of(around.file, task.node));
        let rounds: Vec<Vec<Target>> = around.targets.iter().map(|target| self.rounds(task, &inner, target)).collect();
        for round in 0..rounds.iter().map(Vec::len).max().unwrap_or(0) {
            let targets = rounds.iter().filter_map(|rounds| rounds.get(round)).cloned().collect();
            inner.targets = self.where_it_holds(task.node, &inner, targets);
            match task.module {
                Module::SetFact => inner.targets.iter().for_each(|target| self.set_facts(task, &inner, target)),
                Module::IncludeVars => {
                    inner.targets.iter().for_each(|target| self.include_variables(task, &inner, target))
                }
                Module::IncludeTasks | Module::ImportTasks => self.include_tasks(task, &inner),
                Module::IncludeRole | Module::ImportRole => self.include_role(task, &inner),
                Module::Template | Module::Content => {
                    inner.targets.iter().for_each(|target| self.file(task, &inner, target))
                }
                Module::Meta if task.argument(&[FREE_FORM]).and_then(|it| it.value.as_str()) == Some("end_host") => {
                    self.ended
                        .extend(inner.targets.iter().filter(|target| target.is_certain).map(|target| target.host));
                }
                Module::Meta => {}
            }
        }
    }

    /// The target once for each item of the task's loop.
    fn rounds(&self, task: &Task<'_>, around: &Surroundings<'_>, target: &Target) -> Vec<Target> {
        let Some(entry) = task.repetition() else { return vec![target.clone()] };
        let all = self.scope(around, target).entry(around.file, entry);
        let items = items_of_loop(entry.key.as_str().unwrap_or_default(), &all.value);
        let is_known = items.is_some() && !all.is_guess && entry.key.as_str() != Some("with_first_found");
        let name = task.node.at(&["loop_control", "loop_var"]).and_then(Node::as_str).unwrap_or("item");
        let index_name = task.node.at(&["loop_control", "index_var"]).and_then(Node::as_str);
        let round = |(index, value)| {
            let mut round = Target { is_certain: target.is_certain && is_known, ..target.clone() };
            let index = index_name.map(|name| (name, Value::from(index).into()));
            round.items.push(layer_of_values([(name, Traced { value, ..all.clone() })].into_iter().chain(index)));
            round
        };
        items.unwrap_or_else(|| vec![unknown()]).into_iter().take(MAX_ITEMS).enumerate().map(round).collect()
    }

    /// The targets for which the `when` of a task may hold.
    fn where_it_holds(&self, node: &Node, around: &Surroundings<'_>, mut targets: Vec<Target>) -> Vec<Target> {
        targets.retain_mut(|target| {
            let holds = node.get("when").map_or(Some(true), |condition| self.scope(around, target).holds(condition));
            target.is_certain &= holds.is_some();
            holds != Some(false) && !self.ended.contains(&target.host)
        });
        targets
    }

    fn set_facts(&mut self, task: &Task<'_>, around: &Surroundings<'_>, target: &Target) {
        if task.node.get("delegate_facts").is_some_and(|it| python::truthy(&it.value)) {
            return;
        }
        let scope = self.scope(around, target);
        let fact = |entry: &Entry| {
            let name = python_str(&scope.text(entry.key.as_str()?));
            Some((name, Definition::Evaluated(scope.entry(around.file, entry))))
        };
        let facts = possible(task.arguments.iter().filter_map(fact), &scope, target);
        // While a scope refers to the hosts, a change would copy them all.
        drop(scope);
        Arc::make_mut(&mut Arc::make_mut(&mut self.hosts).all[target.host].facts).extend(facts);
    }

    fn include_variables(&mut self, task: &Task<'_>, around: &Surroundings<'_>, target: &Target) {
        let (paths, is_known) = match task.argument(&["dir"]) {
            Some(folder) => {
                let name = python_str(&self.scope(around, target).entry(around.file, folder).value);
                let folders = Repository::candidates(&around.folders, "vars", &name);
                let below = |folder: &String| {
                    self.repository.below(folder).filter(|path| is_of_variables(path)).map(str::to_owned).collect()
                };
                (folders.iter().map(below).find(|paths: &Vec<String>| !paths.is_empty()).unwrap_or_default(), true)
            }
            None => self.named_files(task, &["file", FREE_FORM], "vars", around, target),
        };
        let target = Target { is_certain: target.is_certain && is_known, ..target.clone() };
        for path in paths {
            let Some(variables) = self.repository.variables(&path) else { continue };
            let variables = match task.argument(&["name"]).zip(self.repository.tree(&path)) {
                Some((name, tree)) => {
                    layer(&path, [&Entry { key: name.value.clone(), value: tree.clone(), merged: false }])
                }
                None => variables,
            };
            let variables = variables.iter().map(|(name, definition)| (name.clone(), definition.clone()));
            let variables = possible(variables, &self.scope(around, &target), &target);
            Arc::make_mut(&mut Arc::make_mut(&mut self.hosts).all[target.host].included).extend(variables);
        }
    }

    /// The files that an argument names, and whether its value is known.
    fn named_files(
        &self,
        task: &Task<'_>,
        argument: &[&str],
        kind: &str,
        around: &Surroundings<'_>,
        target: &Target,
    ) -> (Vec<String>, bool) {
        let Some(name) = self.text_of(task, argument, around, target) else { return Default::default() };
        let mut folders = around.folders.to_vec();
        folders.insert(if kind == "tasks" { 0 } else { folders.len().min(1) }, directory(around.file).to_owned());
        (self.repository.find(&folders, kind, &name), !name.contains(UNKNOWN))
    }

    fn text_of(
        &self,
        task: &Task<'_>,
        argument: &[&str],
        around: &Surroundings<'_>,
        target: &Target,
    ) -> Option<String> {
        let text = task.argument(argument)?.value.as_str()?;
        Some(if is_template(text) { python_str(&self.scope(around, target).text(text)) } else { text.to_owned() })
    }

    fn include_tasks(&mut self, task: &Task<'_>, around: &Surroundings<'a>) {
        let mut by_file: BTreeMap<String, Vec<Target>> = BTreeMap::new();
        for target in &around.targets {
            let (paths, is_known) = self.named_files(task, &["file", FREE_FORM], "tasks", around, target);
            let target = Target { is_certain: target.is_certain && is_known, ..target.clone() };
            // A name that is not known also fits the file that includes it.
            for path in paths.into_iter().filter(|path| is_known || path != around.file) {
                by_file.entry(path).or_default().push(target.clone());
            }
        }
        for (path, targets) in by_file {
            self.file_of_tasks(&path, Surroundings { targets, ..around.clone() });
        }
    }

    fn include_role(&mut self, task: &Task<'_>, around: &Surroundings<'a>) {
        let repository: &'a Repository = self.repository;
        let mut by_role: BTreeMap<(&str, String), Vec<Target>> = BTreeMap::new();
        for target in &around.targets {
            let name = self.text_of(task, &["name", "role"], around, target);
            let Some(folder) = name.and_then(|name| repository.role(around.file, &name)) else { continue };
            let tasks = self.text_of(task, &["tasks_from"], around, target).unwrap_or_else(|| "main".to_owned());
            by_role.entry((folder, tasks)).or_default().push(target.clone());
        }
        for ((folder, tasks), targets) in by_role {
            let mut inner = Surroundings { targets, ..around.clone() };
            self.add_variables_of_role(folder, &mut inner, 0);
            // Those of the task outrank those of the role.
            inner.variables.extend(variables_of(around.file, task.node));
            self.tasks_of_role(folder, &tasks, inner);
        }
    }

    /// Renders what `template` or `copy` writes.
    fn file(&mut self, task: &Task<'_>, around: &Surroundings<'_>, target: &Target) {
        let destination = self.text_of(task, &["dest", "path"], around, target).unwrap_or_default();
        let scope = self.scope(around, target);
        if let Some(content) = task.argument(&["content", "block"]).map(|entry| &entry.value) {
            let (text, within) = (content.as_str().unwrap_or_default(), Some(content.span.start..content.span.end));
            return self.write(&scope, target.host, &destination, &TemplateText { file: around.file, text, within });
        }
        let (paths, is_known) = self.named_files(task, &["src"], "templates", around, target);
        for file in paths.iter().filter(|_| is_known) {
            let text = self.repository.text(file).unwrap_or_default();
            self.write(&scope, target.host, &destination, &TemplateText { file, text: &text, within: None });
        }
    }

    fn write(&mut self, scope: &Arc<Scope>, host: usize, destination: &str, template: &TemplateText<'_>) {
        let Some(kind) = OutputKind::of(destination, template) else { return };
        let mut renderings = output::render(scope, template, kind);
        let name = Some(&self.hosts.all[host].name).filter(|_| !self.hosts.is_symbolic);
        renderings.iter_mut().for_each(|rendering| rendering.host = name.cloned());
        if !renderings.is_empty() {
            // What is written again replaces the earlier file.
            let is_same =
                |known: &Output| known.destination == destination && known.renderings[0].template == template.file;
            self.outputs.retain(|known| known.host != host || !is_same(known));
            self.outputs.push(Output { host, kind, destination: destination.to_owned(), renderings });
        }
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

/// What a task sets, with what the variables were before if the task may not have run.
fn possible(
    variables: impl Iterator<Item = (String, Definition)>,
    scope: &Scope,
    target: &Target,
) -> Vec<(String, Definition)> {
    let earlier = |name: &str| scope.definition(name).filter(|_| !target.is_certain);
    variables.map(|(name, definition)| (name.clone(), definition.or(earlier(&name)))).collect()
}

/// The items of a loop; `None` if they are unknown.
fn items_of_loop(keyword: &str, value: &Value) -> Option<Vec<Value>> {
    let is_list = |value: &Value| matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable);
    let items = |value: &Value| match value.try_iter() {
        Ok(items) if is_list(value) => items.take(MAX_ITEMS).collect(),
        _ => vec![value.clone()],
    };
    match keyword {
        _ if is_unknown(value) => None,
        "loop" | "with_list" => Some(items(value)),
        "with_items" => Some(items(value).iter().flat_map(items).collect()),
        "with_first_found" => {
            let names =
                |item: &Value| items(&item.get_attr("files").ok().filter(is_list).unwrap_or_else(|| item.clone()));
            // The first file that exists counts, so it comes last.
            Some(items(value).iter().flat_map(names).rev().collect())
        }
        "with_dict" => {
            let pair = |key: Value| {
                jinja::dict([("value".into(), value.get_item(&key).unwrap_or_default()), ("key".into(), key)])
            };
            Some(value.try_iter().ok()?.map(pair).collect())
        }
        _ => None,
    }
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
