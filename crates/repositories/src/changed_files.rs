//! The files that differ between two checkouts. They show what `diff` still has to account for after it has compared the settings.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;

use patrolint_formats::forms::FileName;
use patrolint_formats::input::RawFile;
use patrolint_formats::input::files::prefix;
use patrolint_model::syntax::tree::Node;

use crate::ansible::variable_file;
use crate::reach::{Extent, Reach, names_patroni};

/// The files of one checkout, and what its evaluation has reached of them.
pub struct ReachedFiles<'a> {
    by_path: BTreeMap<&'a str, &'a RawFile>,
    reach: Reach,
}

/// A file that was added, removed or edited where it bears on a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedFile {
    /// Its path below the root of the checkouts.
    pub path: String,
    /// Whether the second checkout has it.
    pub is_in_after: bool,
}

impl<'a> ReachedFiles<'a> {
    /// `root` is the folder that the user named.
    pub fn new(files: &'a [RawFile], root: &str, reach: Reach) -> Self {
        let prefix = prefix(root);
        let by_path = files.iter().map(|file| (file.name.strip_prefix(&prefix).unwrap_or(&file.name), file)).collect();
        Self { by_path, reach }
    }

    /// Whether a later checkout has lost none of the files.
    pub fn are_all_in(&self, later: &Self) -> bool {
        self.by_path.keys().all(|path| later.by_path.contains_key(path))
    }

    fn bytes(&self, path: &str) -> &'a [u8] {
        self.by_path.get(path).map_or(&[], |file| &file.bytes)
    }

    fn extent(&self, path: &str) -> Option<&Extent> {
        self.reach.extent(&self.by_path.get(path)?.name)
    }
}

/// Compares what either checkout has reached. Documentation, blank lines and comment lines do not count.
pub fn changed_files(before: &ReachedFiles<'_>, after: &ReachedFiles<'_>) -> Vec<ChangedFile> {
    let paths = BTreeSet::from_iter(before.by_path.keys().chain(after.by_path.keys()).copied());
    let is_changed = |path: &&str| {
        let (name, [old, new]) = (FileName::of(path, false), [before, after].map(|side| side.bytes(path)));
        if old == new || name.is_documentation() || significant_lines(old).eq(significant_lines(new)) {
            return false;
        }
        match Vec::from_iter([before, after].into_iter().filter_map(|side| side.extent(path))).as_slice() {
            // A tool that patrolint does not follow can still set something for Patroni.
            [] => {
                !name.is_source_code()
                    && !name.name.starts_with('.')
                    && differ_in_lines(old, new, is_setting_of_patroni)
            }
            extents => extents.iter().any(|extent| differ_within(extent, old, new)),
        }
    };
    let changed = paths.into_iter().filter(is_changed);
    changed.map(|path| ChangedFile { path: path.to_owned(), is_in_after: after.by_path.contains_key(path) }).collect()
}

fn differ_within(extent: &Extent, old: &[u8], new: &[u8]) -> bool {
    let trees = || Some([tree(old)?, tree(new)?]);
    match extent {
        Extent::Whole => true,
        Extent::Sections(routes) => trees().is_none_or(|[old, new]| {
            let routes = routes.iter().map(|route| Vec::from_iter(route.iter().map(String::as_str)));
            routes
                .into_iter()
                .any(|route| old.as_ref().and_then(|it| it.at(&route)) != new.as_ref().and_then(|it| it.at(&route)))
        }),
        Extent::Variables(names) => match trees() {
            Some(trees) => {
                let [old, new] =
                    trees.each_ref().map(|tree| Vec::from_iter(tree.iter().flat_map(|it| definitions(it, names))));
                old != new
            }
            // An inventory in the INI format, or a `.env`.
            None if [old, new].iter().all(|it| it.is_empty() || it.contains(&b'=') || it.contains(&b'[')) => {
                differ_in_lines(old, new, |line| line.split([' ', '=', '\t']).any(|word| names.contains(word)))
            }
            None => true,
        },
    }
}

/// The mapping or the list in a file, if it has any text; `None` if that is something else, or if patrolint cannot read it.
fn tree(bytes: &[u8]) -> Option<Option<Node>> {
    if significant_lines(bytes).all(|line| line == b"---") {
        return Some(None);
    }
    let tree = variable_file::parse(str::from_utf8(bytes).ok()?)?;
    (tree.as_mapping().is_some() || tree.as_sequence().is_some()).then_some(Some(tree))
}

/// The values of the variables with these names, each with the keys that lead to it.
fn definitions<'n>(node: &'n Node, names: &BTreeSet<String>) -> Vec<(Vec<&'n Node>, &'n Node)> {
    let mut found = Vec::from_iter(node.as_sequence().unwrap_or_default().iter().flat_map(|it| definitions(it, names)));
    for entry in node.entries() {
        let is_named = entry.key.as_str().is_some_and(|name| names.contains(name));
        let below = if is_named { vec![(Vec::new(), &entry.value)] } else { definitions(&entry.value, names) };
        found.extend(below.into_iter().map(|(keys, value)| ([keys, vec![&entry.key]].concat(), value)));
    }
    found
}

fn differ_in_lines(old: &[u8], new: &[u8], counts: impl Fn(&str) -> bool) -> bool {
    let counts = |line: &&[u8]| str::from_utf8(line).is_ok_and(&counts);
    significant_lines(old).filter(counts).ne(significant_lines(new).filter(counts))
}

/// Whether a line sets a value under a name such as `patroni_ttl`.
fn is_setting_of_patroni(line: &str) -> bool {
    line.split_once(['=', ':']).is_some_and(|(name, _)| names_patroni(name.as_bytes()))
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
