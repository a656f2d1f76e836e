//! Keeps what patrolint has written out of the evidence. A report quotes logs and settings, and shows a past state.

use std::collections::HashSet;

use patrolint_formats::input::RawFile;
use patrolint_formats::own_output::{OwnOutput, recognise};

/// Why such a file is not used.
pub(crate) const REASON: &str = "it is an output of patrolint";

/// Takes the outputs of patrolint out of the files, and returns them.
pub fn remove(files: &mut Vec<RawFile>) -> Vec<RawFile> {
    let mut removed: Vec<RawFile> = files.extract_if(.., |file| is_saved_output(file)).collect();
    // A script records its progress in a file beside it, which has no mark of its own.
    let scripts = removed.iter().filter(|file| recognise(&file.bytes) == Some(OwnOutput::Script));
    let progress_files: HashSet<String> = scripts.map(|script| format!("{}.progress", script.name)).collect();
    removed.extend(files.extract_if(.., |file| progress_files.contains(&file.name)));
    removed
}

/// Whether a file is an output of patrolint, and therefore no input.
pub fn is_saved_output(file: &RawFile) -> bool {
    match recognise(&file.bytes) {
        // patronictl prints an empty list, too.
        None | Some(OwnOutput::EmptyList) => false,
        // Whoever names the output of `show config` wants it to be read as a configuration.
        Some(OwnOutput::Configuration) => !file.named,
        Some(_) => true,
    }
}
