//! A checkout as it was at a git revision. The unchanged files are those on disk, so the same rules decide what is read on both sides.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use patrolint_model::bounds::MAX_FILE_BYTES;

use crate::input::files::revision::{RevisionError, run};
use crate::input::files::{archive, prefix, room, too_large};
use crate::input::{RawFile, Unread, text};

/// Whether a word names a commit in the repository of a path.
pub fn is_revision(word: &str, path: &str) -> bool {
    run(folder_of(path), &["rev-parse", "--verify", "--quiet", "--end-of-options", &format!("{word}^{{commit}}")], word)
        .is_ok()
}

/// The `files` that were read at `path`, as they were at the last commit that a revision has in common with the present one.
///
/// # Errors
///
/// There is no git, the path is in no repository, or its history does not reach that commit.
pub fn files_at(revision: &str, path: &str, files: &[RawFile]) -> Result<Vec<RawFile>, RevisionError> {
    let line = |output: Vec<u8>| String::from_utf8_lossy(&output).trim_end().to_owned();
    let top = PathBuf::from(line(run(folder_of(path), &["rev-parse", "--show-toplevel"], revision)?));
    let git = |arguments: &[&str]| run(&top, arguments, revision);
    let base = line(git(&["merge-base", "--end-of-options", revision, "HEAD"])?);
    let changes =
        words(&git(&["diff", "--name-status", "--no-ext-diff", "--no-textconv", "--no-renames", "-z", &base])?);
    let untracked = words(&git(&["ls-files", "--others", "--exclude-standard", "-z"])?);
    let mut statuses = BTreeMap::from_iter(untracked.iter().map(|name| (name.as_str(), "A")));
    statuses.extend(changes.as_chunks().0.iter().map(|[status, name]| (name.as_str(), status.as_str())));
    let restored = |file: RawFile, name: &str| {
        let bytes = git(&["cat-file", "blob", &format!("{base}:{name}")])?;
        Ok(with_content(file, bytes))
    };
    let in_repository = |name: &str| Some(fs::canonicalize(name).ok()?.strip_prefix(&top).ok()?.to_str()?.to_owned());
    let mut earlier = Vec::new();
    for file in files {
        let name = in_repository(&file.name).filter(|_| file.unread.is_none() || file.is_digest()).unwrap_or_default();
        match statuses.get(name.as_str()) {
            None => earlier.push(file.clone()),
            Some(&("A" | "D")) => {}
            Some(_) => earlier.push(restored(file.clone(), &name)?),
        }
    }
    let root = in_repository(path).unwrap_or_default();
    for (name, _) in statuses.iter().filter(|(_, status)| **status == "D") {
        let below =
            Path::new(name).strip_prefix(&root).ok().and_then(Path::to_str).filter(|it| !is_in_hidden_folder(it));
        if let Some(below) = below {
            earlier.push(restored(RawFile { name: format!("{}{below}", prefix(path)), ..RawFile::default() }, name)?);
        }
    }
    earlier.sort_by(|one, other| one.name.split('/').cmp(other.name.split('/')));
    Ok(earlier)
}

/// A file with this content, of which as much is kept as of a file on disk.
fn with_content(file: RawFile, bytes: Vec<u8>) -> RawFile {
    let file = RawFile { bytes: Vec::new(), unread: None, ..file };
    if !file.named && (archive::is_archive(&bytes) || text::is_binary(&bytes)) {
        room::digest(file, bytes.as_slice(), Unread::Binary).expect("memory is readable")
    } else if bytes.len() as u64 <= MAX_FILE_BYTES {
        RawFile { bytes, ..file }
    } else {
        RawFile { unread: Some(Unread::Exceeds(too_large())), ..file }
    }
}

fn folder_of(path: &str) -> &Path {
    let path = Path::new(path);
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if path.is_dir() { path } else { parent }
}

fn words(output: &[u8]) -> Vec<String> {
    let words = output.split(|byte| *byte == 0).filter(|word| !word.is_empty());
    words.map(|word| String::from_utf8_lossy(word).into_owned()).collect()
}

fn is_in_hidden_folder(path: &str) -> bool {
    path.rsplit('/').skip(1).any(|folder| folder.starts_with('.'))
}
