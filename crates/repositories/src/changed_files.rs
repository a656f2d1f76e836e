//! The files that differ between two checkouts. They show what `diff` still has to account for after it has compared the settings.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;

use patrolint_formats::forms::FileName;
use patrolint_formats::input::RawFile;
use patrolint_formats::path::file_name;

/// The programs of a cluster.
const SERVICES: [&str; 8] = ["patroni", "spilo", "postgres", "pg_", "etcd", "consul", "haproxy", "pgbouncer"];

/// The extensions of an application's source code and of its pictures. Any other kind of file may be a part of the deployment.
const APPLICATION_EXTENSIONS: [&str; 24] = [
    "c", "cpp", "cs", "css", "drawio", "gif", "go", "h", "html", "ico", "java", "jpeg", "jpg", "js", "jsx", "kt",
    "pdf", "php", "png", "rs", "scss", "svg", "ts", "tsx",
];

/// A file that was added, removed or edited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedFile {
    /// Its path below the root of the checkouts.
    pub path: String,
    /// Whether the second checkout has it.
    pub is_in_after: bool,
    /// Whether nothing shows that it is unrelated to the clusters.
    pub may_reach_a_service: bool,
}

/// Compares two sets of files by their paths below the root. Documentation, blank lines and comment lines do not count.
pub fn changed_files(before: &BTreeMap<&str, &RawFile>, after: &BTreeMap<&str, &RawFile>) -> Vec<ChangedFile> {
    let paths = BTreeSet::from_iter(before.keys().chain(after.keys()).copied());
    let is_referred_to = |name: &str| {
        let mut texts = after.iter().filter(|(path, _)| !FileName::of(path, false).is_documentation());
        texts.any(|(_, file)| memmem::find(&file.bytes, name.as_bytes()).is_some() && names_a_service(&file.bytes))
    };
    let changed = paths.into_iter().filter(|path| !FileName::of(path, false).is_documentation()).filter_map(|path| {
        let [old, new] = [before, after].map(|side| side.get(path).map_or(&[][..], |file| &file.bytes));
        if old == new || significant_lines(old).eq(significant_lines(new)) {
            return None;
        }
        let name = file_name(path);
        let is_unrelated = match name.rsplit_once('.') {
            _ if [path.as_bytes(), old, new].into_iter().any(names_a_service) => false,
            // Compose reads `.env` without being told to.
            _ if name.starts_with('.') => name != ".env" && !is_referred_to(name),
            Some((_, extension)) => APPLICATION_EXTENSIONS.contains(&extension),
            None => false,
        };
        Some(ChangedFile {
            path: path.to_owned(),
            is_in_after: after.contains_key(path),
            may_reach_a_service: !is_unrelated,
        })
    });
    changed.collect()
}

/// `#!` and `#jinja2:` are instructions. An indented `#` can be the content of a block of text, but such blocks are files with comments, too.
fn significant_lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut is_joined = false;
    let lines = bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(move |line| {
        let content = line.trim_ascii_start();
        let is_comment = content.starts_with(b"#") && !content.starts_with(b"#!") && !content.starts_with(b"#jinja2:");
        // A tag of a template can remove the line break after it, and so does a backslash.
        let joins_next = [&b"%}"[..], b"%>", b"-}}", b"\\"].iter().any(|end| line.ends_with(end));
        // Jinja evaluates a statement inside a YAML comment.
        std::mem::replace(&mut is_joined, joins_next)
            || !content.is_empty() && (!is_comment || memmem::find(content, b"{%").is_some())
    });
    // HAProxy refuses a file without a final line break.
    lines.chain((!bytes.is_empty() && !bytes.ends_with(b"\n")).then_some(&b""[..]))
}

/// Whether a text names one of the programs of a cluster.
pub(crate) fn names_a_service(bytes: &[u8]) -> bool {
    let text = bytes.to_ascii_lowercase();
    SERVICES.iter().any(|name| memmem::find(&text, name.as_bytes()).is_some())
}
