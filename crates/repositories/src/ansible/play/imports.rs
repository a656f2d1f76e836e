//! The roles that a play imports. Ansible resolves imports before the play starts, so all its tasks see their defaults and variables.

use std::collections::HashSet;

use patrolint_formats::path::directory;
use patrolint_model::syntax::tree::Node;

use crate::ansible::play::{Run, Surroundings, items_of};
use crate::ansible::repository::Repository;
use crate::ansible::task::{FREE_FORM, Module, Task};

/// So many files of tasks are searched. This also bounds the depth of the recursion.
const MAX_FILES: usize = 500;

impl<'a> Run<'a> {
    /// Adds the variables of the roles that these tasks import, directly or through other imports. `seen` has the files that were searched.
    pub(super) fn add_imported_roles(
        &self,
        file: &'a str,
        tasks: &'a [Node],
        around: &mut Surroundings<'_>,
        seen: &mut HashSet<&'a str>,
    ) {
        let repository: &'a Repository = self.repository;
        for node in tasks {
            self.add_imported_roles(file, items_of(node, "block"), around, seen);
            let Some(task) = Task::of(node) else { continue };
            let text = |names: &[&str]| task.argument(names).and_then(|entry| entry.value.as_str());
            match (&task.module, task.argument(&["name", "role"]), text(&["file", FREE_FORM])) {
                (Module::ImportRole, Some(name), _) => {
                    let Some(folder) = self.role_in(file, &name.value) else { continue };
                    self.add_variables_of_role(folder, around, 0);
                    self.add_roles_imported_by_role(folder, text(&["tasks_from"]).unwrap_or("main"), around, seen);
                }
                (Module::ImportTasks, _, Some(name)) => {
                    for path in repository.find(&[directory(file).to_owned()], "tasks", name) {
                        self.add_roles_imported_by_file(&path, around, seen);
                    }
                }
                _ => {}
            }
        }
    }

    pub(super) fn add_roles_imported_by_role(
        &self,
        folder: &str,
        tasks: &str,
        around: &mut Surroundings<'_>,
        seen: &mut HashSet<&'a str>,
    ) {
        if let Some(path) = Repository::candidates(&[folder.to_owned()], "tasks", tasks).first() {
            self.add_roles_imported_by_file(path, around, seen);
        }
    }

    fn add_roles_imported_by_file(&self, path: &str, around: &mut Surroundings<'_>, seen: &mut HashSet<&'a str>) {
        let repository: &'a Repository = self.repository;
        let Some(file) = repository.with_extension(path).filter(|file| seen.len() < MAX_FILES && seen.insert(file))
        else {
            return;
        };
        self.add_imported_roles(
            file,
            repository.tree(file).and_then(Node::as_sequence).unwrap_or_default(),
            around,
            seen,
        );
    }
}
