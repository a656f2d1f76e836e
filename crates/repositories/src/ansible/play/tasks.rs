//! The tasks that set variables, include other tasks or write a file, with their conditions and loops.

use std::collections::BTreeMap;
use std::sync::Arc;

use minijinja::Value;
use minijinja::value::ValueKind;

use patrolint_formats::path::directory;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Node};

use crate::ansible::definition::{Definition, Layer, Traced, is_template, layer, layer_of_values};
use crate::ansible::jinja::unknown;
use crate::ansible::jinja::{UNKNOWN, is_unknown, python_str};
use crate::ansible::output::{OutputKind, TemplateText};
use crate::ansible::play::{Output, Run, Surroundings, Target, items_of, variables_of};
use crate::ansible::repository::{Repository, is_of_variables};
use crate::ansible::task::{FREE_FORM, Module, Task};
use crate::ansible::variables::Scope;
use crate::ansible::{jinja, output, service_files};
use crate::reach::names_a_service;

/// So many items of a loop are taken.
const MAX_ITEMS: usize = 1000;

impl<'a> Run<'a> {
    pub(super) fn file_of_tasks(&mut self, path: &str, around: Surroundings<'a>) {
        let repository: &'a Repository = self.repository;
        let Some(file) = repository.with_extension(path).filter(|file| self.may_include(file, &around)) else { return };
        let tasks = repository.tree(file).and_then(Node::as_sequence).unwrap_or_default();
        self.within(file, |run| run.tasks(tasks, &Surroundings { file, depth: around.depth + 1, ..around }));
    }

    pub(super) fn tasks(&mut self, tasks: &'a [Node], around: &Surroundings<'a>) {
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
        // Within its loop, what `set_fact` has set so far outranks even the parameters of a role.
        let mut facts_by_host: BTreeMap<usize, Layer> = BTreeMap::new();
        for round in 0..rounds.iter().map(Vec::len).max().unwrap_or(0) {
            let mut targets: Vec<Target> = rounds.iter().filter_map(|rounds| rounds.get(round)).cloned().collect();
            for target in &mut targets {
                target.items.extend(facts_by_host.get(&target.host).cloned());
            }
            inner.targets = self.where_it_holds(task.node, &inner, targets);
            match task.module {
                Module::SetFact => {
                    for target in &inner.targets {
                        let facts = self.set_facts(task, &inner, target);
                        Arc::make_mut(facts_by_host.entry(target.host).or_default()).extend(facts);
                    }
                }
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
    pub(super) fn where_it_holds(
        &self,
        node: &Node,
        around: &Surroundings<'_>,
        mut targets: Vec<Target>,
    ) -> Vec<Target> {
        targets.retain_mut(|target| {
            let holds = node.get("when").map_or(Some(true), |condition| self.scope(around, target).holds(condition));
            target.is_certain &= holds.is_some();
            holds != Some(false) && !self.ended.contains(&target.host)
        });
        targets
    }

    /// Returns the facts that were set.
    fn set_facts(&mut self, task: &Task<'_>, around: &Surroundings<'_>, target: &Target) -> Vec<(String, Definition)> {
        if task.node.get("delegate_facts").is_some_and(|it| python::truthy(&it.value)) {
            return Vec::new();
        }
        let scope = self.scope(around, target);
        let fact = |entry: &Entry| {
            let name = python_str(&scope.text(entry.key.as_str()?));
            Some((name, Definition::Evaluated(scope.entry(around.file, entry))))
        };
        let facts = possible(task.arguments.iter().filter_map(fact), &scope, target);
        // While a scope refers to the hosts, a change would copy them all.
        drop(scope);
        Arc::make_mut(&mut Arc::make_mut(&mut self.hosts).all[target.host].facts).extend(facts.iter().cloned());
        facts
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
        let paths = self.repository.find(&folders, kind, &name);
        if paths.is_empty() && kind == "vars" && target.is_certain {
            self.repository.note_absent(&folders, &name);
        }
        (paths, !name.contains(UNKNOWN))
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
            self.tasks_of_role(folder, &tasks, inner, &[]);
        }
    }

    /// Renders what `template` or `copy` writes.
    fn file(&mut self, task: &Task<'_>, around: &Surroundings<'_>, target: &Target) {
        let destination = self.text_of(task, &["dest", "path"], around, target).unwrap_or_default();
        let written = (self.outputs.len(), self.service_files.len());
        self.render_file(task, around, target, &destination);
        if written != (self.outputs.len(), self.service_files.len()) || names_a_service(destination.as_bytes()) {
            self.repository.note_writer(around.file);
        }
    }

    fn render_file(&mut self, task: &Task<'_>, around: &Surroundings<'_>, target: &Target, destination: &str) {
        let scope = self.scope(around, target);
        if let Some(content) = task.argument(&["content", "block"]).map(|entry| &entry.value) {
            let (text, within) = (content.as_str().unwrap_or_default(), Some(content.span.start..content.span.end));
            let template = TemplateText { file: around.file, text, within };
            // A block is only a part of its file.
            if task.argument(&["content"]).is_some() {
                self.write_for_service(&scope, target, destination, &template);
            }
            return self.write(&scope, target.host, destination, &template);
        }
        let (paths, is_known) = self.named_files(task, &["src"], "templates", around, target);
        for file in paths.iter().filter(|_| is_known) {
            if names_a_service(destination.as_bytes()) {
                self.repository.note_writer(file);
                let is_checked =
                    [".yml", ".yaml", ".cfg", ".ini", "pg_hba.conf"].iter().any(|end| destination.ends_with(end));
                if is_checked && self.repository.note_needed(file) {
                    continue;
                }
            }
            let text = self.repository.text(file).unwrap_or_default();
            let template = TemplateText { file, text: &text, within: None };
            self.write_for_service(&scope, target, destination, &template);
            self.write(&scope, target.host, destination, &template);
        }
    }

    fn write_for_service(
        &mut self,
        scope: &Arc<Scope>,
        target: &Target,
        destination: &str,
        template: &TemplateText<'_>,
    ) {
        self.service_files.extend(service_files::render(scope, target.host, destination, template, target.is_certain));
    }

    pub(super) fn write(&mut self, scope: &Arc<Scope>, host: usize, destination: &str, template: &TemplateText<'_>) {
        let Some(kind) = OutputKind::of(destination, template) else { return };
        let mut renderings = output::render(scope, template, kind);
        if renderings.is_empty() && template.computes_configuration(destination) {
            self.repository.note_failure(template.file);
        }
        let name = (!self.hosts.is_symbolic).then_some(&self.hosts.all[host].name);
        let path = (destination.starts_with('/') && !destination.contains(UNKNOWN)).then(|| destination.to_owned());
        renderings.iter_mut().for_each(|it| (it.host, it.destination) = (name.cloned(), path.clone()));
        if !renderings.is_empty() {
            // What is written again replaces the earlier file.
            let is_same =
                |known: &Output| known.destination == destination && known.renderings[0].template == template.file;
            self.outputs.retain(|known| known.host != host || !is_same(known));
            self.outputs.push(Output { host, kind, destination: destination.to_owned(), renderings });
        }
    }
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
