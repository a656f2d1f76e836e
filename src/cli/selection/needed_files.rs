//! The files that are read although `exclude` matches them.
//!
//! `exclude` may leave out files of a repository, and a whole sample of a cluster. It may not leave out a part of the state that
//! gets a verdict, because the missing part can be the one that shows the failure.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use patrolint_formats::input::{RawFile, files};
use patrolint_formats::path::{directory, file_name};
use patrolint_lint::settings::Settings;

use crate::cli::selection::file_role::FileRole;

/// The file that describes a capture, in the folder of its cluster.
const CAPTURE_MANIFEST: &str = "capture.json";

/// The files of an input, divided by `exclude`.
pub(super) struct ExcludingInput<'a> {
    kept: Vec<&'a RawFile>,
    excluded: Vec<(&'a RawFile, FileRole)>,
    /// The folders that have a kept file, at any depth.
    kept_folders: HashSet<&'a Path>,
    /// Whether the run reads the whole folder of the settings.
    is_whole_repository: bool,
}

impl<'a> ExcludingInput<'a> {
    pub(super) fn new(files: &'a [RawFile], settings: &Settings) -> Self {
        let visible = files.iter().filter(|file| !file.is_excluded());
        let (excluded, kept): (Vec<&RawFile>, Vec<&RawFile>) = visible.partition(|file| settings.excludes(&file.name));
        let roles = FileRole::of_each(&excluded);
        Self {
            kept_folders: kept.iter().flat_map(|file| Path::new(&file.name).ancestors().skip(1)).collect(),
            kept,
            excluded: excluded.into_iter().zip(roles).collect(),
            is_whole_repository: settings.is_for_all,
        }
    }

    /// The names of the excluded files that have to be read. `paths` are what the user named.
    pub(super) fn needed_files(&self, paths: &[String], needs_state: bool) -> BTreeSet<String> {
        let mut needed = self.named_state(paths);
        needed.extend(self.rest_of_state(&needed, needs_state));
        needed.extend(self.rest_of_captures(&needed));
        needed.into_iter().map(str::to_owned).collect()
    }

    /// The state that the user asked for by name: a file, an archive, or a folder that is excluded as a whole.
    fn named_state(&self, paths: &[String]) -> BTreeSet<&'a str> {
        let named_files = self.state_files().filter(|(file, _)| file.named);
        let mut needed = BTreeSet::from_iter(named_files.map(|(file, _)| file.name.as_str()));
        for path in paths {
            let prefix = files::prefix(path);
            let is_excluded_folder = !self.is_whole_repository && !self.kept_folders.contains(Path::new(&prefix));
            let has_state = self.state_files().any(|(file, _)| file.name.starts_with(&prefix));
            if has_state && (is_excluded_folder || !Path::new(path).is_dir()) {
                needed.extend(self.excluded_names().filter(|name| name.starts_with(&prefix)));
            }
        }
        needed
    }

    /// The excluded parts of the state that the run looks at in any case.
    fn rest_of_state(&self, needed: &BTreeSet<&str>, needs_state: bool) -> Vec<&'a str> {
        // Identifying all kept files takes time, and most repositories exclude no state.
        if self.state_files().all(|(file, _)| needed.contains(file.name.as_str())) {
            return Vec::new();
        }
        let of_needed = self.state_files().filter(|(file, _)| needed.contains(file.name.as_str())).map(|it| it.1);
        let best_role = FileRole::of_each(&self.kept).into_iter().chain(of_needed).max();
        if !needs_state && best_role < Some(FileRole::PartOfState) {
            return Vec::new();
        }
        // An excluded dump is another picture of a cluster only if the run has a dump without it.
        let mut samples = HashSet::new();
        if best_role == Some(FileRole::Dump) {
            let dumps = self.state_files().filter(|(_, role)| *role == FileRole::Dump);
            samples.extend(dumps.map(|(file, _)| self.excluded_place(file)));
        }
        let parts = self.state_files().filter(|(file, _)| !samples.contains(self.excluded_place(file)));
        parts.map(|(file, _)| file.name.as_str()).collect()
    }

    /// The excluded files of each capture that is read. Its configurations are those that the members run with.
    fn rest_of_captures(&self, needed: &BTreeSet<&'a str>) -> Vec<&'a str> {
        let read = self.kept.iter().map(|file| file.name.as_str()).chain(needed.iter().copied());
        let manifests = read.filter(|name| file_name(name) == CAPTURE_MANIFEST);
        // A capture has its logs beside the folder of the cluster.
        let with_logs = |folder: &Path| [folder.to_owned(), folder.with_file_name("logs")];
        let folders: HashSet<PathBuf> = manifests.flat_map(|name| with_logs(Path::new(directory(name)))).collect();
        let is_captured = |name: &&str| Path::new(name).ancestors().any(|folder| folders.contains(folder));
        self.excluded_names().filter(is_captured).collect()
    }

    /// The outermost folder around an excluded file in which everything is excluded, or else the file itself.
    fn excluded_place(&self, file: &'a RawFile) -> &'a Path {
        let path = Path::new(&file.name);
        path.ancestors().take_while(|place| !self.kept_folders.contains(place)).last().unwrap_or(path)
    }

    fn state_files(&self) -> impl Iterator<Item = (&'a RawFile, FileRole)> {
        self.excluded.iter().copied().filter(|(_, role)| *role != FileRole::NoState)
    }

    fn excluded_names(&self) -> impl Iterator<Item = &'a str> {
        self.excluded.iter().map(|(file, _)| file.name.as_str())
    }
}
