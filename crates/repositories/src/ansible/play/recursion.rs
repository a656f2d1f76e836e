//! Stops at playbooks, roles and files of tasks that include themselves.

use crate::ansible::play::{MAX_DEPTH, Run, Surroundings};

impl<'a> Run<'a> {
    /// Whether a file of tasks is followed here. It may include itself, as long as a condition ends that.
    pub(super) fn may_include(&self, file: &str, around: &Surroundings<'_>) -> bool {
        let times = self.open_files.iter().filter(|open| **open == file).count();
        if MAX_DEPTH <= around.depth {
            let is_repeated = |(index, open): &(usize, &&str)| self.open_files[..*index].contains(open);
            self.open_files
                .iter()
                .enumerate()
                .find(is_repeated)
                .inspect(|(_, open)| self.repository.note_recursion(open));
            return false;
        }
        // An unknown condition usually belongs to a retry, and further rounds show nothing new.
        let is_retry = 1 < times && around.targets.iter().all(|target| !target.is_certain);
        times == 0 || !is_retry && !self.open_files.iter().any(|open| self.repository.is_recursive(open))
    }

    /// Whether Ansible would refuse to import this playbook or the dependencies in this file again.
    pub(super) fn is_import_loop(&self, file: &str) -> bool {
        let is_loop = self.open_files.contains(&file);
        if is_loop {
            self.repository.note_recursion(file);
        }
        is_loop
    }

    /// Does something while a file counts as open.
    pub(super) fn within(&mut self, file: &'a str, action: impl FnOnce(&mut Self)) {
        self.open_files.push(file);
        action(self);
        self.open_files.pop();
    }
}
