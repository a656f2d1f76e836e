//! Changes to a text: typed where a mistake is found, and applied here alone.
//!
//! Nothing that makes a change needs to see a secret: a change consists of new words and of parts that are copied, and is applied to the
//! text as people see it and to the text as it is alike.

use crate::source_map::{SourceId, SourceMap};
use crate::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};
use crate::syntax::yaml;

/// How many spaces a new level gets where the text has none to go by.
const INDENTATION: usize = 2;

/// What removes a mistake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fix {
    /// Its changes; only all of them together make sense.
    pub edits: Vec<Edit>,
    /// Whether it writes what the text evidently means. Otherwise it chooses a value, or the effect may not be wanted.
    pub is_safe: bool,
}

/// A part of a text that is replaced; an empty part is an insertion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edit {
    /// What is replaced.
    pub span: Span,
    /// What stands there afterwards.
    pub pieces: Vec<Piece>,
}

/// A part of a new text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece {
    /// New words.
    Text(String),
    /// What stands elsewhere in the same text.
    Copy(Span),
}

/// A text before and after its changes. It contains secrets, and `Debug` shows none.
pub struct Rewritten {
    before: String,
    after: String,
    /// The same as people see them.
    shown: (String, String),
}

impl Fix {
    /// Writes a word, a number or a quoted text in place of a scalar, which keeps its quotes where it stays a string.
    ///
    /// `None`: the scalar may be a secret, or the text is none that one line of YAML can hold.
    pub fn replace(sources: &SourceMap, span: Span, text: &str, is_safe: bool) -> Option<Self> {
        let source = sources.get(span.source);
        let old = source.slice(span.start, span.end);
        let is_plain_text =
            matches!(yaml::parse(span.source, text), Ok(Node { value: Value::String(read), .. }) if &*read == text);
        let quote =
            old.chars().next().filter(|quote| matches!(quote, '"' | '\'') && 1 < old.len() && old.ends_with(*quote));
        let text = match quote {
            Some(quote) if is_plain_text && !text.contains(['"', '\'', '\\']) => format!("{quote}{text}{quote}"),
            _ => text.to_owned(),
        };
        let is_harmless = source.is_shown(span.start, span.end) && !old.is_empty() && !old.contains('\n');
        (is_harmless && !text.contains('\n') && text != old)
            .then(|| Self { edits: vec![Edit { span, pieces: vec![Piece::Text(text)] }], is_safe })
    }
}

impl Edit {
    /// The new text as people may see it; `None`: a part of it is hidden.
    pub fn text(&self, sources: &SourceMap) -> Option<String> {
        let source = sources.get(self.span.source);
        let is_shown = |piece: &Piece| match piece {
            Piece::Text(_) => true,
            Piece::Copy(span) => source.is_shown(span.start, span.end),
        };
        self.pieces.iter().all(is_shown).then(|| self.written(&source.text))
    }

    fn written(&self, text: &str) -> String {
        let piece = |piece: &Piece| match piece {
            Piece::Text(text) => text.clone(),
            Piece::Copy(span) => text.get(span.start..span.end).unwrap_or_default().to_owned(),
        };
        self.pieces.iter().map(piece).collect()
    }

    fn overlaps(&self, other: &Self) -> bool {
        let (one, two) = (self.span, other.span);
        let is_inside = one.start < two.end && two.start < one.end;
        one.source == two.source && (is_inside || one == two)
    }
}

/// The fixes that can be made together, in their order, with those left out that touch the place of one before.
pub fn compatible<'a>(fixes: impl IntoIterator<Item = &'a Fix>) -> Vec<&'a Fix> {
    let mut chosen: Vec<&Fix> = Vec::new();
    for fix in fixes {
        let is_free = |edit: &Edit| !chosen.iter().flat_map(|fix| &fix.edits).any(|other| edit.overlaps(other));
        if fix.edits.iter().all(is_free) {
            chosen.push(fix);
        }
    }
    chosen
}

/// Applies fixes, which do not overlap, to one text. `None`: nothing changes, or the result would be no YAML although the text is.
pub fn apply(sources: &SourceMap, id: SourceId, fixes: &[&Fix]) -> Option<Rewritten> {
    let source = sources.get(id);
    let mut edits: Vec<&Edit> = fixes.iter().flat_map(|fix| &fix.edits).filter(|edit| edit.span.source == id).collect();
    edits.sort_by_key(|edit| (edit.span.start, edit.span.end));
    let rewrite = |text: &str| {
        let (mut new, mut at) = (String::with_capacity(text.len()), 0);
        for edit in &edits {
            new.push_str(text.get(at..edit.span.start).unwrap_or_default());
            new.push_str(&edit.written(text));
            at = edit.span.end;
        }
        new.push_str(text.get(at..).unwrap_or_default());
        new
    };
    let (before, after) = (source.expose().to_owned(), rewrite(source.expose()));
    let is_broken = yaml::parse(id, &before).is_ok() && yaml::parse(id, &after).is_err();
    let shown = (source.text.to_string(), rewrite(&source.text));
    (before != after && !is_broken).then_some(Rewritten { before, after, shown })
}

impl Rewritten {
    /// The new content of a file; `None`: it contains something else than the text that was judged.
    pub fn of_file(&self, content: &[u8]) -> Option<&[u8]> {
        (self.before.as_bytes() == content).then_some(self.after.as_bytes())
    }

    /// For each line of the text before, whether a part of it is masked.
    pub fn masked_lines(&self) -> Vec<bool> {
        self.before.lines().zip(self.shown.0.lines()).map(|(written, shown)| written != shown).collect()
    }

    /// The text before and after, as people may see it.
    pub fn shown(&self) -> (&str, &str) {
        (&self.shown.0, &self.shown.1)
    }
}

/// Moves keys of one mapping, with their values and the comments behind them, into the section at `path` below `root`, and makes
/// that section if it does not exist.
///
/// `None`: the text is no block of lines there, the section has such a key, or a value may be a secret.
pub fn moved(sources: &SourceMap, root: &Node, keys: &[Span], path: &[&str]) -> Option<Vec<Edit>> {
    let first = keys.first()?;
    let source = sources.get(first.source);
    let text = source.expose();
    let (from, _) = holder(root, *first)?;
    let mut moved = Vec::new();
    for key in keys {
        let entry = from.entries.iter().find(|entry| entry.key.span == *key)?;
        let name = entry.key.as_str()?;
        let is_there = root.at(path).is_some_and(|section| section.get(name).is_some());
        if is_there || !is_harmless(&entry.value) || entry.value.span.source != key.source {
            return None;
        }
        moved.push(block(text, entry)?);
    }
    // The deepest section of the path that exists.
    let (mut section, mut above, mut missing) = (root, None, path);
    while let Some((name, rest)) = missing.split_first() {
        let Some(entry) = section.as_mapping().and_then(|mapping| mapping.entry(name)) else { break };
        (section, above, missing) = (&entry.value, Some(entry), rest);
    }
    let inner = section.as_mapping();
    let is_same = inner.is_some_and(|mapping| std::ptr::eq(mapping, from));
    let (at, indentation) = match (above, inner) {
        _ if is_same => (moved[0].start, moved[0].indentation),
        (Some(entry), Some(mapping)) if entry.key.span.source == first.source => {
            let child = mapping.entries.iter().find(|entry| !entry.merged)?;
            let block = block(text, entry)?;
            // Not in braces: each key has a line of its own.
            let child = self::block(text, child)?;
            (block.end, child.indentation)
        }
        (Some(entry), None) if entry.value.value == Value::Null && entry.key.span.source == first.source => {
            let block = block(text, entry)?;
            (block.end, block.indentation + INDENTATION)
        }
        _ => return None,
    };
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let mut pieces = Vec::new();
    if 0 < at && !text[..at].ends_with('\n') {
        pieces.push(Piece::Text(newline.to_owned()));
    }
    for (level, name) in missing.iter().enumerate() {
        let blanks = " ".repeat(indentation + level * INDENTATION);
        pieces.push(Piece::Text(format!("{blanks}{name}:{newline}")));
    }
    let indentation = indentation + missing.len() * INDENTATION;
    for block in &moved {
        let mut start = block.start;
        for line in text[block.start..block.end].split_inclusive('\n') {
            let bare = line.trim_start_matches(' ');
            let own = line.len() - bare.len();
            if !bare.trim().is_empty() {
                pieces.push(Piece::Text(" ".repeat((indentation + own).saturating_sub(block.indentation))));
            }
            pieces.push(Piece::Copy(Span::new(first.source, start + own, start + line.len())));
            start += line.len();
        }
        if !text[..block.end].ends_with('\n') {
            pieces.push(Piece::Text(newline.to_owned()));
        }
    }
    let removed = moved.iter().map(|block| Span::new(first.source, block.start, block.end));
    let mut edits: Vec<Edit> = removed.map(|span| Edit { span, pieces: Vec::new() }).collect();
    match edits.iter_mut().find(|edit| edit.span.start == at || edit.span.end == at) {
        Some(edit) => edit.pieces = pieces,
        None => edits.push(Edit { span: Span::new(first.source, at, at), pieces }),
    }
    Some(edits)
}

/// The lines of an entry.
struct Block {
    /// Start of its first line.
    start: usize,
    /// Start of the line behind it.
    end: usize,
    /// Spaces before its key.
    indentation: usize,
}

/// The lines of an entry that begins a line; those of blanks or comments behind it belong to what follows.
fn block(text: &str, entry: &Entry) -> Option<Block> {
    let key = entry.key.span;
    let start = text[..key.start].rfind('\n').map_or(0, |end| end + 1);
    let indentation = key.start - start;
    if text[start..key.start].bytes().any(|byte| byte != b' ') {
        return None;
    }
    let is_list = entry.value.as_sequence().is_some();
    let mut end = start;
    let mut at = start;
    for (number, line) in text[start..].split_inclusive('\n').enumerate() {
        let bare = line.trim();
        let own = line.len() - line.trim_start_matches(' ').len();
        let is_inside = number == 0 || indentation < own || is_list && own == indentation && bare.starts_with("- ");
        let is_text = !bare.is_empty() && !bare.starts_with('#');
        if is_text && !is_inside {
            break;
        }
        at += line.len();
        if is_text {
            end = at;
        }
    }
    // A quoted text may go on at any column.
    (entry.value.span.end <= end || entry.value.as_mapping().is_some() || is_list).then_some(Block {
        start,
        end,
        indentation,
    })
}

/// The mapping that holds a key of this place, and its depth.
fn holder(node: &Node, key: Span) -> Option<(&Mapping, usize)> {
    match &node.value {
        Value::Mapping(mapping) => {
            let is_here = mapping.entries.iter().any(|entry| !entry.merged && entry.key.span == key);
            let below =
                || mapping.entries.iter().filter(|entry| !entry.merged).find_map(|entry| holder(&entry.value, key));
            if is_here { Some((mapping, 0)) } else { below().map(|(mapping, depth)| (mapping, depth + 1)) }
        }
        Value::Sequence(items) => items.iter().find_map(|item| holder(item, key)),
        _ => None,
    }
}

/// Whether nothing in a value is hidden.
fn is_harmless(node: &Node) -> bool {
    match &node.value {
        Value::Secret(_) => false,
        Value::String(text) => !text.is_masked(),
        Value::Sequence(items) => items.iter().all(is_harmless),
        Value::Mapping(mapping) => {
            mapping.entries.iter().all(|entry| is_harmless(&entry.key) && is_harmless(&entry.value))
        }
        _ => node.style != Style::Block,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(text: &str, make: impl Fn(&SourceMap, &Node) -> Option<Fix>) -> Option<String> {
        let mut sources = SourceMap::default();
        let id = sources.add_harmless("patroni.yml", text);
        let tree = yaml::parse(id, text).expect("it is YAML");
        let fix = make(&sources, &tree)?;
        apply(&sources, id, &[&fix]).map(|rewritten| rewritten.after)
    }

    #[test]
    fn a_scalar_keeps_its_quotes_where_it_stays_a_string() {
        let check = |value: &str, new: &str, expected: Option<&str>| {
            let replace =
                |sources: &SourceMap, tree: &Node| Fix::replace(sources, tree.get("a").expect("a key").span, new, true);
            let expected = expected.map(|value| format!("a: {value} # why\nb: 1\n"));
            assert_eq!(after(&format!("a: {value} # why\nb: 1\n"), replace), expected, "{value} {new}");
        };
        check("qourum", "quorum", Some("quorum"));
        check("'qourum'", "quorum", Some("'quorum'"));
        check("\"30\"", "30", Some("30"));
        check("10:30", "'10:30'", Some("'10:30'"));
        check("30", "30", None);
        check("{c: 1}", "[", None);
    }

    #[test]
    fn keys_move_with_their_values_and_comments() {
        let check = |text: &str, names: &[&str], path: &[&str], expected: Option<&str>| {
            let make = |sources: &SourceMap, tree: &Node| {
                let from = names[0].rsplit_once('.').map_or(tree, |(section, _)| tree.get(section).expect("a section"));
                let key = |name: &&str| {
                    let name = name.rsplit('.').next().expect("a name");
                    from.as_mapping().and_then(|mapping| mapping.entry(name)).expect("a key").key.span
                };
                let keys: Vec<Span> = names.iter().map(key).collect();
                Some(Fix { edits: moved(sources, tree, &keys, path)?, is_safe: true })
            };
            assert_eq!(after(text, make).as_deref(), expected, "{text}");
        };
        let tags = &["tags"];
        check(
            "nofailover: true # old disk\nname: a\n",
            &["nofailover"],
            tags,
            Some("tags:\n  nofailover: true # old disk\nname: a\n"),
        );
        check(
            "name: a\nnofailover: true\n# Tags\ntags:\n    nosync: true\n\nscope: b",
            &["nofailover"],
            tags,
            Some("name: a\n# Tags\ntags:\n    nosync: true\n    nofailover: true\n\nscope: b"),
        );
        check(
            "tags:\nnofailover: true\nname: a\n",
            &["nofailover"],
            tags,
            Some("tags:\n  nofailover: true\nname: a\n"),
        );
        check(
            "postgresql:\n  listen: a\n  work_mem: 4MB\n  port: 1\n  wal_level: logical\n",
            &["postgresql.work_mem", "postgresql.wal_level"],
            &["postgresql", "parameters"],
            Some("postgresql:\n  listen: a\n  parameters:\n    work_mem: 4MB\n    wal_level: logical\n  port: 1\n"),
        );
        check(
            "initdb:\n- a: b\n  c: d\n- e\nbootstrap:\n  dcs: {}",
            &["initdb"],
            &["bootstrap"],
            Some("bootstrap:\n  dcs: {}\n  initdb:\n  - a: b\n    c: d\n  - e\n"),
        );
        check("{nofailover: true, name: a}\n", &["nofailover"], tags, None);
        check("nofailover: true\ntags: {nosync: true}\n", &["nofailover"], tags, None);
        check("nofailover: true\ntags:\n  nofailover: false\n", &["nofailover"], tags, None);
    }
}
