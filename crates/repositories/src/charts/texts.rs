//! The files of a repository that charts and overlays can refer to.

use std::ops::Range;

use patrolint_formats::deployment::operator;
use patrolint_formats::input::RawFile;
use patrolint_formats::template;
use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Span, Style};
use patrolint_model::syntax::yaml;

/// Files, sorted by path. In this folder, the source of a [`Span`] is an index into them.
pub(super) struct Texts<'a>(Vec<(&'a str, &'a [u8])>);

impl<'a> Texts<'a> {
    pub fn of(files: &'a [RawFile]) -> Self {
        let is_usable = |file: &&RawFile| file.unread.is_none() && file.bytes.len() <= MAX_CONFIGURATION_BYTES;
        let mut files: Vec<_> = files.iter().filter(is_usable).map(|file| (&*file.name, &*file.bytes)).collect();
        files.sort_unstable_by_key(|(name, _)| *name);
        files.dedup_by_key(|(name, _)| *name);
        Self(files)
    }

    /// One file, such as the output of a program, which has a bound of its own.
    pub fn of_any_size([file]: &'a [RawFile; 1]) -> Self {
        Self(vec![(&file.name, &file.bytes)])
    }

    pub fn find(&self, path: &str) -> Option<SourceId> {
        self.0.binary_search_by_key(&path, |(name, _)| name).ok().map(|index| SourceId(index as u32))
    }

    /// The files at any depth below a folder, whose path is empty or ends with a slash.
    pub fn below(&self, folder: &str) -> impl Iterator<Item = SourceId> + use<> {
        let start = self.0.partition_point(|(name, _)| *name < folder);
        let count = self.0[start..].partition_point(|(name, _)| name.starts_with(folder));
        (start..start + count).map(|index| SourceId(index as u32))
    }

    pub fn path(&self, file: SourceId) -> &'a str {
        self.0.get(file.0 as usize).map_or("", |(name, _)| name)
    }

    /// The folder of a file with its final slash, and the file's own name.
    pub fn folder_and_name(&self, file: SourceId) -> (&'a str, &'a str) {
        let path = self.path(file);
        path.split_at(path.rfind('/').map_or(0, |slash| slash + 1))
    }

    pub fn is_yaml(&self, file: SourceId) -> bool {
        [".yaml", ".yml"].iter().any(|extension| self.path(file).ends_with(extension))
    }

    pub fn is_utf8(&self, file: SourceId) -> bool {
        str::from_utf8(self.bytes(file)).is_ok()
    }

    /// The text of a file; empty if it is not UTF-8.
    pub fn text(&self, file: SourceId) -> &'a str {
        std::str::from_utf8(self.bytes(file)).unwrap_or_default()
    }

    pub fn slice(&self, span: Span) -> &'a str {
        let bytes = self.bytes(span.source).get(span.start..span.end);
        bytes.and_then(|bytes| std::str::from_utf8(bytes).ok()).unwrap_or_default()
    }

    fn bytes(&self, file: SourceId) -> &'a [u8] {
        self.0.get(file.0 as usize).map_or(&[], |(_, bytes)| bytes)
    }

    /// The YAML documents of a file that are mappings or lists; `None`: one of them is not YAML.
    pub fn documents(&self, file: SourceId) -> Option<Vec<Node>> {
        let text = self.text(file);
        let trees = document_ranges(text).map(|range| parse(file, &text[range.clone()], range.start));
        let trees: Vec<Node> = trees.collect::<Option<_>>()?;
        Some(trees.into_iter().filter(|tree| tree.as_mapping().is_some() || tree.as_sequence().is_some()).collect())
    }

    /// The first document of a file, if it is a mapping.
    pub fn mapping(&self, file: SourceId) -> Option<Node> {
        self.documents(file)?.into_iter().next().filter(|tree| tree.as_mapping().is_some())
    }

    /// The lines of a block scalar, without its head.
    pub fn block(&self, node: &Node) -> Option<Span> {
        let head = self.slice(node.span).find('\n').filter(|_| node.style == Style::Block)?;
        Some(Span { start: node.span.start + head + 1, ..node.span })
    }

    /// The YAML document that a string holds.
    pub fn embedded(&self, node: &Node) -> Option<Node> {
        let Some(block) = self.block(node) else {
            let mut tree = yaml::parse(node.span.source, node.as_str()?).ok()?;
            tree.place(node.span);
            return Some(tree);
        };
        parse(block.source, self.slice(block), block.start)
    }
}

/// Parses a text that begins at an offset of a file. It may be a template, as Helmfile's values are.
fn parse(file: SourceId, text: &str, offset: usize) -> Option<Node> {
    let mut tree =
        yaml::parse_as_go(file, text).or_else(|_| yaml::parse_as_go(file, &template::plain(text).text)).ok()?;
    tree.shift(offset);
    Some(tree)
}

/// Where the documents of a YAML stream stand, without the markers between them.
pub(super) fn document_ranges(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut start = 0;
    text.split_inclusive("\n---").map(move |part| {
        let range = start..start + part.strip_suffix("---").unwrap_or(part).len();
        start += part.len();
        range
    })
}

/// Whether a text may configure Patroni.
pub(super) fn mentions_patroni(text: &str) -> bool {
    const MARKS: [&str; 8] =
        ["atroni", "PATRONI_", "SPILO_", "spilo", "loop_wait", "synchronous_mode", "dcs:", "restapi:"];
    MARKS.iter().any(|mark| text.contains(mark)) || operator::is_likely(text)
}

/// The path that a relative one leads to from a folder; `None`: it is absolute, or leaves the input.
pub(super) fn joined(folder: &str, path: &str) -> Option<String> {
    let mut parts: Vec<&str> = folder.split_terminator('/').collect();
    for part in path.split('/').filter(|part| !matches!(*part, "" | ".")) {
        match part {
            ".." => drop(parts.pop().filter(|above| !matches!(*above, "" | ".."))?),
            part => parts.push(part),
        }
    }
    (!path.starts_with('/')).then(|| parts.join("/"))
}

/// The same for a folder, with its final slash.
pub(super) fn joined_folder(folder: &str, path: &str) -> Option<String> {
    joined(folder, path).map(|path| if path.is_empty() { path } else { path + "/" })
}
