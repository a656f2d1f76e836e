//! Which files of an input are read.

use std::path::PathBuf;

use crate::input::offline::revision::Past;
use crate::input::offline::{self, Entries, InputError};
use crate::input::{RawFile, Unread};
use crate::rules::settings::Settings;

/// Which of the files below the paths count, and how.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// What is read of a directory.
    pub entries: Entries,
    /// The settings that leave some out, and the name of their own file.
    pub by: Option<(Settings, String)>,
    /// The files are those of an earlier revision; names are relative to the folder.
    pub past: Option<(Past, PathBuf)>,
    /// Whether Helm and Kustomize are run.
    pub renders: bool,
}

impl Selection {
    pub(super) fn read(&self, paths: &[String]) -> Result<Vec<RawFile>, InputError> {
        Ok(self.apply(offline::read_entries(paths, self.entries)?))
    }

    /// Empties the files that are left out, with the reason.
    fn apply(&self, mut files: Vec<RawFile>) -> Vec<RawFile> {
        if let Some((past, run_in)) = &self.past {
            files = past.of(files, run_in);
        }
        let Some((settings, name)) = &self.by else { return files };
        let is_own = |file: &RawFile| settings.home.is_file(&file.name, name);
        let mut files: Vec<RawFile> = files.into_iter().filter(|file| !is_own(file)).collect();
        for file in files.iter_mut().filter(|file| settings.excludes(&file.name)) {
            let unread = Some(Unread::Deselected(format!("{name} leaves it out")));
            *file = RawFile { name: std::mem::take(&mut file.name), unread, ..RawFile::default() };
        }
        files
    }
}
