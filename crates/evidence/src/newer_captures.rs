//! Keeps the files of a capture in a newer format out of the evidence.

use patrolint_formats::forms::problem::DocumentError;
use patrolint_formats::input::RawFile;
use patrolint_formats::path::directory;
use patrolint_formats::stored::NewerFormat;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::json;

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
    let text = &patrolint_formats::input::text::decode(&file.bytes).text;
    let newer = NewerFormat::check_capture(&json::parse(SourceId(0), text).ok()?).err()?;
    Some(DocumentError { name: file.name.clone(), problem: newer.into(), is_known_form: true })
}
