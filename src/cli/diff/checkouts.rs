//! `diff` of two directories, or of a directory and a git revision.

use std::path::Path;

use patrolint_evidence::assemble::LoadOptions;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::input::files::{Entries, earlier};
use patrolint_formats::input::{RawFile, files};
use patrolint_lint::findings::suppression::baseline::Baseline;
use patrolint_repositories::changed_files::{ChangedFile, ReachedFiles, changed_files};

use crate::cli::Failure;
use crate::cli::input_options::{ClusterChoice, report_problems};
use crate::cli::selection::Selection;
use crate::cli::settings_options::{Found, SettingsOptions};

/// Two states of a repository, each loaded as `check` loads it.
pub(super) struct Checkouts {
    pub before: Snapshot,
    pub after: Snapshot,
    /// `patrolint.yml` as it applies to each of them.
    pub settings: [Found; 2],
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
    pub(super) fn read(
        before: &str,
        after: &str,
        choice: &ClusterChoice,
        now: Option<f64>,
    ) -> Result<Option<Self>, Failure> {
        let is_revision = is_revision(before, after);
        if !is_revision && ![before, after].iter().all(|path| Path::new(path).is_dir()) {
            return Ok(None);
        }
        let read =
            |path: &str| files::read_entries(&[path.to_owned()], Entries::OfRepository).map(files::with_hidden_files);
        let (new, new_root) = (read(after)?, after);
        let (old, old_root) =
            if is_revision { (earlier::files_at(before, after, &new)?, after) } else { (read(before)?, before) };
        let found = settings_for(new_root, now)?;
        let settings = [found.for_copy(new_root, old_root), found];
        let [old, new] = [(old, old_root, &settings[0]), (new, new_root, &settings[1])].map(|(files, root, found)| {
            let by = found.file.clone().map(|file| (found.settings.clone(), file));
            Selection { by, ..Selection::default() }.without_excluded(files, &[root.to_owned()])
        });
        let load = |files: &[RawFile], root: &str| {
            let files = files::without_hidden_files(files.to_vec());
            choice.assemble(files, &[root.to_owned()], LoadOptions { only_deployed: true, ..LoadOptions::default() })
        };
        let (before, after) = match (load(&old, old_root), load(&new, new_root)) {
            (Ok(before), Ok(after)) => (before, after),
            // A change can add the first cluster of a repository.
            (Err(_), Ok(after)) if is_revision || after.is_repository() => (Snapshot::default(), after),
            (Err(failure), _) | (_, Err(failure)) => return Err(failure),
        };
        if !is_revision && (before.has_members() || after.has_members()) {
            return Ok(None);
        }
        let old = ReachedFiles::new(&old, old_root, before.reach(&old));
        let new = ReachedFiles::new(&new, new_root, after.reach(&new));
        let changed_files = changed_files(&old, &new);
        if !changed_files.is_empty() {
            report_problems(&after)?;
        }
        let is_checkout = is_revision
            || after.is_repository()
            || old.are_all_in(&new) && before.is_repository()
            || has_several_scopes(&before) && has_several_scopes(&after);
        let is_complete = is_checkout && !before.has_members() && !after.has_members();
        Ok(Some(Self { before, after, settings, changed_files, is_complete }))
    }
}

/// Whether the nodes belong to several clusters, and so are not the files of one that are about to be replaced.
fn has_several_scopes(snapshot: &Snapshot) -> bool {
    let mut scopes = snapshot.configurations.iter().filter_map(|node| node.scope.as_ref());
    scopes.next().is_some_and(|first| scopes.any(|scope| scope != first))
}

/// The settings with which `check` reads the later checkout. They hold for both, or a new `exclude` would seem to remove nodes.
fn settings_for(root: &str, now: Option<f64>) -> Result<Found, Failure> {
    let mut found = SettingsOptions::default().find(&[root.to_owned()], now)?;
    // The earlier checkout is the baseline, and need not have what the settings allow.
    (found.settings.known, found.settings.is_for_all) = (Baseline::default(), false);
    found.settings.is_plain_check = true;
    Ok(found)
}
