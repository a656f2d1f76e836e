//! Keeps the files of a capture in a newer format out of the evidence.

use crate::input::RawFile;
use crate::input::source_map::SourceId;
use crate::parse::format_version::NewerFormat;
use crate::parse::forms::problem::DocumentError;
use crate::parse::json;
use crate::parse::path::directory;

/// A description is a few hundred bytes. Anything much larger is another program's file of the same name.
const MAX_DESCRIPTION_BYTES: usize = 1 << 20;

/// Removes every capture that a later release wrote, and returns an error for each.
///
/// The whole capture goes, because a file that still looks familiar may have changed its meaning.
pub(crate) fn remove(files: &mut Vec<RawFile>) -> Vec<DocumentError> {
    let errors: Vec<DocumentError> = files.iter().filter_map(newer_description).collect();
    for error in &errors {
        let folder = directory(&error.name);
        let is_inside =
            |name: &str| folder.is_empty() || name.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/'));
        files.retain(|file| !is_inside(&file.name));
    }
    errors
}

fn newer_description(file: &RawFile) -> Option<DocumentError> {
    if file.name.rsplit('/').next() != Some("capture.json") || file.bytes.len() > MAX_DESCRIPTION_BYTES {
        return None;
    }
    let text = &crate::input::text::decode(&file.bytes).text;
    let newer = NewerFormat::check_capture(&json::parse(SourceId(0), text).ok()?).err()?;
    Some(DocumentError { name: file.name.clone(), problem: newer.into(), is_known_form: true })
}
