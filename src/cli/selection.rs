//! Which files of an input are read.

mod file_role;
mod needed_files;

use std::path::PathBuf;
use std::sync::Once;

use patrolint_answer::phrase::counted;
use patrolint_formats::input::files::revision::Past;
use patrolint_formats::input::files::{Entries, InputError};
use patrolint_formats::input::{RawFile, Unread, files};
use patrolint_lint::settings::Settings;
use patrolint_model::source_map::one_line;

use crate::cli::Failure;
use crate::cli::files::leave_out_standard_output;
use crate::cli::selection::needed_files::ExcludingInput;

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
    /// Whether the command asks for the state of a cluster, and has only these files for it.
    pub needs_state: bool,
}

impl Selection {
    /// The files at these paths. Those that the settings leave out are empty, and have the reason.
    pub(super) fn read(&self, paths: &[String]) -> Result<Vec<RawFile>, InputError> {
        let mut files = files::read_entries(paths, self.entries)?;
        leave_out_standard_output(&mut files);
        if let Some((past, run_in)) = &self.past {
            files = past.of(files, run_in);
        }
        Ok(self.without_excluded(files, paths))
    }

    /// Empties the files that the settings leave out.
    pub(super) fn without_excluded(&self, mut files: Vec<RawFile>, paths: &[String]) -> Vec<RawFile> {
        let Some((settings, settings_file)) = &self.by else { return files };
        files.retain(|file| !settings.home.is_file(&file.name, settings_file));
        let needed = ExcludingInput::new(&files, settings).needed_files(paths, self.needs_state);
        warn_of_needed_files(settings_file, &Vec::from_iter(needed.iter().map(String::as_str)));
        for file in files.iter_mut().filter(|file| settings.excludes(&file.name) && !needed.contains(&file.name)) {
            let unread = Some(Unread::Deselected(format!("{settings_file} leaves it out")));
            *file = RawFile { name: std::mem::take(&mut file.name), unread, ..RawFile::default() };
        }
        files
    }
}

/// Says that `exclude` was not applied to these files.
fn warn_of_needed_files(settings_file: &str, names: &[&str]) {
    // --watch, --fix and --fleet read many times in one run.
    static WARNING: Once = Once::new();
    let files = match names {
        [] => return,
        [only] => one_line(only).into_owned(),
        [first, others @ ..] => format!("{} and {}", one_line(first), counted(others.len(), "more file")),
    };
    let message = format!("{settings_file} excludes {files}, but the state of a cluster is always read in full");
    WARNING.call_once(|| Failure::new(message).warn());
}
