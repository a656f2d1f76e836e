//! The files that differ between two checkouts. They show what `diff` still has to account for after it has compared the settings.

use std::collections::{BTreeMap, BTreeSet};

use crate::input::RawFile;
use crate::parse::forms::FileName;

/// A file that names one of these programs may reach it in a way that patrolint does not evaluate.
const SERVICES: [&str; 8] = ["patroni", "spilo", "postgres", "pg_", "etcd", "consul", "haproxy", "pgbouncer"];

/// A file that was added, removed or edited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedFile {
    /// Its path below the root of the checkouts.
    pub path: String,
    /// Whether the second checkout has it.
    pub is_in_after: bool,
    /// Whether its path, or its text on either side, names one of a cluster's programs.
    pub names_a_service: bool,
}

/// Compares two sets of files by their paths below the root. Documentation, blank lines and comment lines do not count.
pub fn changed_files(before: &BTreeMap<&str, &RawFile>, after: &BTreeMap<&str, &RawFile>) -> Vec<ChangedFile> {
    let paths = BTreeSet::from_iter(before.keys().chain(after.keys()).copied());
    let changed = paths.into_iter().filter(|path| !FileName::of(path, false).is_documentation()).filter_map(|path| {
        let [old, new] = [before, after].map(|side| side.get(path).map_or(&[][..], |file| &file.bytes));
        let is_same = old == new || significant_lines(old).eq(significant_lines(new));
        (!is_same).then(|| ChangedFile {
            path: path.to_owned(),
            is_in_after: after.contains_key(path),
            names_a_service: [path.as_bytes(), old, new].into_iter().any(names_a_service),
        })
    });
    changed.collect()
}

/// `#!` and `#jinja2:` are instructions. An indented `#` can be the content of a block of text, but such blocks are files with comments, too.
fn significant_lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| {
        let content = line.trim_ascii_start();
        let is_comment = content.starts_with(b"#") && !content.starts_with(b"#!") && !content.starts_with(b"#jinja2:");
        // Jinja evaluates a statement inside a YAML comment.
        !content.is_empty() && (!is_comment || memchr::memmem::find(content, b"{%").is_some())
    })
}

fn names_a_service(bytes: &[u8]) -> bool {
    let text = bytes.to_ascii_lowercase();
    SERVICES.iter().any(|name| memchr::memmem::find(&text, name.as_bytes()).is_some())
}
