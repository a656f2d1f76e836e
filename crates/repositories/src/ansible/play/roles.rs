//! Roles, with their dependencies, defaults and parameters.

use patrolint_model::syntax::tree::Node;

use crate::ansible::definition::{Layer, layer};
use crate::ansible::play::{MAX_DEPTH, Run, Surroundings, items_of, variables_of};
use crate::ansible::repository::{Repository, joined};

/// The keys of an entry of `roles` that are no parameters of the role.
///
/// Source: ansible-core 2.19, `RoleInclude.fattributes`.
const ROLE_KEYWORDS: [&str; 28] = [
    "any_errors_fatal",
    "become",
    "become_exe",
    "become_flags",
    "become_method",
    "become_user",
    "check_mode",
    "collections",
    "connection",
    "debugger",
    "delegate_facts",
    "delegate_to",
    "diff",
    "environment",
    "ignore_errors",
    "ignore_unreachable",
    "module_defaults",
    "name",
    "no_log",
    "port",
    "remote_user",
    "role",
    "run_once",
    "tags",
    "throttle",
    "timeout",
    "vars",
    "when",
];

impl<'a> Run<'a> {
    /// The folder of the role that an entry of `roles` or `dependencies` names.
    pub(super) fn role_in(&self, file: &str, entry: &Node) -> Option<&'a str> {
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
    pub(super) fn add_variables_of_role(&self, folder: &str, around: &mut Surroundings<'_>, depth: usize) {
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
    pub(super) fn listed_role(&mut self, entry: &'a Node, around: &Surroundings<'a>) {
        let Some(folder) = self.role_in(around.file, entry) else { return };
        let (file, dependencies) = self.dependencies(folder);
        if !dependencies.is_empty() && self.is_import_loop(file) {
            return;
        }
        let entries = entry.entries();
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
        // In its dependencies, the variables of the role outrank those of the entry.
        let inherited = self.repository.variables_of(folder, "vars", "main");
        self.tasks_of_role(folder, "main", inner, &inherited);
    }

    pub(super) fn role(&mut self, folder: &'a str, tasks: &str, around: &Surroundings<'a>) {
        let mut inner = around.clone();
        self.add_variables_of_role(folder, &mut inner, 0);
        self.tasks_of_role(folder, tasks, inner, &[]);
    }

    /// Runs the dependencies of a role, which also get the `inherited` variables, and then its own tasks.
    pub(super) fn tasks_of_role(
        &mut self,
        folder: &'a str,
        tasks: &str,
        around: Surroundings<'a>,
        inherited: &[Layer],
    ) {
        self.templar.count_step();
        if MAX_DEPTH < around.depth || around.targets.is_empty() || self.templar.is_spent() {
            return;
        }
        let repository: &'a Repository = self.repository;
        let inner = around.inside(folder);
        let (file, dependencies) = self.dependencies(folder);
        self.within(file, |run| {
            let mut around = Surroundings { file, ..inner.clone() };
            around.variables.extend_from_slice(inherited);
            dependencies.iter().for_each(|entry| run.listed_role(entry, &around));
        });
        let paths = Repository::candidates(&inner.folders[..1], "tasks", tasks);
        if let Some(file) = paths.first().and_then(|path| repository.with_extension(path)) {
            self.file_of_tasks(file, inner);
        }
    }
}
