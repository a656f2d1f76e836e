//! Ansible projects, evaluated to the configuration that each host would get.
//!
//! The files of a repository in; renderings out. `project` chooses playbooks and inventories, `play` walks through their tasks,
//! `variables` evaluates what a task sees, and `output` renders a file and traces its parts. Absent: any execution. Modules,
//! plugins and lookups never run, so what they would return is unknown, unless it is a variable or a file of the repository.

mod definition;
mod hosts;
mod instrument;
mod inventory;
mod jinja;
mod output;
mod play;
mod project;
mod reach;
mod repository;
mod service_files;
mod task;
mod templar;
mod unread_variables;
pub(crate) mod variable_file;
mod variables;

use std::sync::Arc;

use patrolint_formats::input::RawFile;

use crate::ansible::project::Projects;
use crate::ansible::repository::Repository;
use crate::rendering::Evaluation;

/// What the Ansible projects among the files would write for Patroni and PostgreSQL.
pub fn evaluate(files: &[RawFile]) -> Evaluation {
    let is_yaml = |file: &&RawFile| file.name.ends_with(".yml") || file.name.ends_with(".yaml");
    let contains = |file: &RawFile, word: &str| memchr::memmem::find(&file.bytes, word.as_bytes()).is_some();
    let writes_files =
        |file: &RawFile| contains(file, "dest") && (contains(file, "template") || contains(file, "content"));
    let is_of_ansible = |file: &RawFile| file.name.contains("defaults/main") || writes_files(file);
    let may_configure =
        |file: &RawFile| contains(file, "restapi") || file.is_withheld() && file.name.contains("patroni");
    if !files.iter().filter(is_yaml).any(is_of_ansible) || !files.iter().any(may_configure) {
        return Evaluation::default();
    }
    // Molecule has playbooks and inventories of its own, which deploy nothing.
    let is_of_test = |file: &RawFile| file.name.split('/').any(|folder| folder == "molecule");
    Projects::evaluate(&Arc::new(Repository::new(files.iter().filter(|file| !is_of_test(file)))))
}
