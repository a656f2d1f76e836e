//! `diff` of two directories, or of a directory and a git revision.

use std::collections::BTreeMap;
use std::path::Path;

use patrolint_evidence::assemble::LoadOptions;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::input::files::{Entries, earlier};
use patrolint_formats::input::{RawFile, files};
use patrolint_repositories::changed_files::{ChangedFile, changed_files};

use crate::cli::Failure;
use crate::cli::input_options::{ClusterChoice, report_problems};

/// Two states of a repository, each loaded as `check` loads it.
pub(super) struct Checkouts {
    pub before: Snapshot,
    pub after: Snapshot,
    pub changed_files: Vec<ChangedFile>,
    /// Whether the second one is complete. Otherwise it may hold only the files that change.
    pub is_complete: bool,
}

/// Whether BEFORE is a git revision. A file of the same name wins.
pub(super) fn is_revision(before: &str, after: &str) -> bool {
    before != "-" && !Path::new(before).exists() && earlier::is_revision(before, after)
}

impl Checkouts {
    /// `None`: the paths are not two directories, or one of them shows a running cluster.
    pub(super) fn read(before: &str, after: &str, choice: &ClusterChoice) -> Result<Option<Self>, Failure> {
        let is_revision = is_revision(before, after);
        if !is_revision && ![before, after].iter().all(|path| Path::new(path).is_dir()) {
            return Ok(None);
        }
        let read =
            |path: &str| files::read_entries(&[path.to_owned()], Entries::OfRepository).map(files::with_hidden_files);
        let new = read(after)?;
        let (old, old_root) =
            if is_revision { (earlier::files_at(before, after, &new)?, after) } else { (read(before)?, before) };
        let (old_paths, new_paths) = (by_path(&old, old_root), by_path(&new, after));
        let changed_files = changed_files(&old_paths, &new_paths);
        let has_every_file = old_paths.keys().all(|path| new_paths.contains_key(path));
        let load = |files: Vec<RawFile>, root: &str| {
            let files = files::without_hidden_files(files);
            choice.assemble(files, &[root.to_owned()], LoadOptions { only_deployed: true, ..LoadOptions::default() })
        };
        let (before, after) = match (load(old, old_root), load(new, after)) {
            (Ok(before), Ok(after)) => (before, after),
            // A change can add the first cluster of a repository.
            (Err(_), Ok(after)) if is_revision || after.is_repository() => (Snapshot::default(), after),
            (Err(failure), _) | (_, Err(failure)) => return Err(failure),
        };
        if !is_revision && (before.has_members() || after.has_members()) {
            return Ok(None);
        }
        if !changed_files.is_empty() {
            report_problems(&after)?;
        }
        let is_checkout = is_revision || after.is_repository() || has_every_file && before.is_repository();
        let is_complete = is_checkout && !before.has_members() && !after.has_members();
        Ok(Some(Self { before, after, changed_files, is_complete }))
    }
}

fn by_path<'a>(files: &'a [RawFile], root: &str) -> BTreeMap<&'a str, &'a RawFile> {
    let prefix = files::prefix(root);
    files.iter().map(|file| (file.name.strip_prefix(&prefix).unwrap_or(&file.name), file)).collect()
}
