//! The texts that spans point into: files, DCS keys, REST answers. Nothing of a text is shown until it is masked.

pub mod origins;
mod unknown;

use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

pub use crate::source_map::origins::{Origin, Origins};
pub use crate::source_map::unknown::UnknownValue;

/// Names one text that findings can point into.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SourceId(pub u32);

/// The source of trees that belong to no [`SourceMap`], or to none yet.
pub const NOWHERE: SourceId = SourceId(u32::MAX);

impl SourceId {
    /// The id where `by` sources have come before.
    pub fn renumbered(self, by: u32) -> Self {
        Self(self.0.saturating_add(by))
    }
}

/// One text that findings can point into.
#[derive(Clone, Default)]
pub struct Source {
    /// What a user calls it: a path as given (`patroni.yml`, `-`), `dcs:/service/demo/sync`, `rest:pg2/patroni`.
    pub name: String,
    /// The text as people see it, byte for byte as long as it is, so that spans fit.
    pub text: Arc<str>,
    /// The text as it is, to be judged.
    written: Arc<str>,
    /// Byte offsets at which lines start.
    line_starts: Arc<[usize]>,
    /// How many lines of the file come before the text.
    lines_above: usize,
    /// Whether more than the first line has text.
    pub has_lines: bool,
    /// How many characters come before each block of [`BLOCK_BYTES`], for columns in lines of megabytes.
    blocks: OnceLock<Arc<[usize]>>,
    /// The places that another program fills in.
    filled_in: Arc<[Range<usize>]>,
    /// Whether no other program adds lines.
    is_whole: bool,
    /// The name under which it was added, if it is a rendered text.
    rendering: Option<Arc<str>>,
    /// Where the parts of a rendered text come from.
    origins: Option<Arc<Origins>>,
    /// The parts that stand under a condition, inner ones first.
    conditional: Arc<[Range<usize>]>,
    /// The input that has it, if it is a key or an answer.
    read_from: Option<Arc<str>>,
}

/// In a line that is longer, columns are counted by blocks of so many bytes.
const BLOCK_BYTES: usize = 4096;

/// A name on one line: line breaks, other control characters and those that turn the writing, which names of files and members
/// may contain, become marks.
pub fn one_line(name: &str) -> Cow<'_, str> {
    let is_printable = name.bytes().fold(true, |all, byte| all & matches!(byte, b' '..=b'~'));
    match !is_printable && name.contains(is_steering) {
        true => Cow::Owned(name.replace(is_steering, "\u{fffd}")),
        false => Cow::Borrowed(name),
    }
}

/// Whether a character moves the cursor or turns the writing.
pub fn is_steering(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A text of which only harmless parts can be read. `crate::secrets` makes it, and nothing else does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shown(Arc<str>);

impl Shown {
    /// A text that has been masked.
    pub(crate) fn masked(text: String) -> Self {
        Self(text.into())
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// A place in a text as people count it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct Position {
    /// Line, from 1.
    pub line: usize,
    /// Column in characters, from 1.
    pub column: usize,
}

/// All texts of one run.
#[derive(Clone, Debug, Default)]
pub struct SourceMap {
    /// Each cluster of a fleet has a copy of the map.
    sources: Arc<Vec<Source>>,
    /// Names of parts, each with the file and how many lines of it come before the part.
    parts: HashMap<String, (String, usize)>,
    /// Names of rendered texts, each with its template.
    renderings: HashMap<String, String>,
}

impl std::fmt::Debug for Source {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Source({}, {} bytes)", self.name, self.text.len())
    }
}

impl SourceMap {
    /// Names a part of a file that begins on this line. A text that is added under this name counts its lines as the file does.
    pub fn name_part(&mut self, file: &str, first_line: usize) -> String {
        // A part of a part is one of the file.
        let (file, lines_above) = self.parts.get(file).cloned().unwrap_or((file.to_owned(), 0));
        let lines_above = lines_above + first_line.saturating_sub(1);
        let name = format!("{file}:{}", lines_above + 1);
        self.parts.insert(name.clone(), (file, lines_above));
        name
    }

    /// The file and the first line of a part. Any other name is that of a whole file.
    pub fn file_of<'a>(&'a self, name: &'a str) -> (&'a str, usize) {
        self.parts.get(name).map_or((name, 1), |(file, lines_above)| (file, lines_above + 1))
    }

    /// Notes the input that a key or an answer was read from.
    pub fn mark_read_from(&mut self, id: SourceId, input: &str) {
        Arc::make_mut(&mut self.sources)[id.0 as usize].read_from = Some(input.into());
    }

    /// A text that is added under this name is a rendered one, and reports call it by the name of its template.
    pub fn name_rendering(&mut self, name: &str, template: &str) {
        self.renderings.insert(name.to_owned(), template.to_owned());
    }

    /// Adds a text and names it. All of it is hidden until [`SourceMap::show`] is called.
    pub fn add(&mut self, name: impl Into<String>, text: impl Into<Arc<str>>) -> SourceId {
        let id = SourceId(u32::try_from(self.sources.len()).expect("fewer than 2^32 sources fit in memory"));
        let written = text.into();
        let line_starts = std::iter::once(0).chain(written.match_indices('\n').map(|(index, _)| index + 1)).collect();
        let name = name.into();
        let (name, lines_above) = self.parts.get(&name).cloned().unwrap_or((name, 0));
        let template = self.renderings.get(&name);
        let rendering = template.map(|_| Arc::from(name.as_str()));
        let name = one_line(template.unwrap_or(&name)).into_owned();
        let has_lines = written.trim_end().contains('\n');
        Arc::make_mut(&mut self.sources).push(Source {
            name,
            written,
            line_starts,
            lines_above,
            has_lines,
            is_whole: true,
            rendering,
            ..Source::default()
        });
        id
    }

    /// Shows the harmless parts of a text.
    pub fn show(&mut self, id: SourceId, shown: Shown) {
        let source = &mut Arc::make_mut(&mut self.sources)[id.0 as usize];
        assert_eq!(source.written.len(), shown.0.len(), "a mask keeps every offset");
        source.text = shown.0;
        if source.text == source.written {
            source.written = Arc::clone(&source.text);
        }
    }

    /// Notes that another program completes a text before it is used, and the places that it fills in.
    pub fn mark_unfinished(&mut self, id: SourceId, filled_in: Vec<Range<usize>>) {
        let source = &mut Arc::make_mut(&mut self.sources)[id.0 as usize];
        (source.filled_in, source.is_whole) = (filled_in.into(), false);
    }

    /// Notes where the parts of a rendered text come from, which of them are unknown, and whether lines may be added to it.
    pub fn mark_rendered(&mut self, id: SourceId, origins: Origins, unknown: &[Range<usize>], is_open: bool) {
        let source = &mut Arc::make_mut(&mut self.sources)[id.0 as usize];
        source.filled_in = source.filled_in.iter().chain(unknown).cloned().collect();
        (source.origins, source.is_whole) = (Some(Arc::new(origins)), !is_open);
    }

    /// Notes the parts of a text that stand under a condition, so that one may be there without the other; inner ones come first.
    pub fn mark_conditional(&mut self, id: SourceId, conditional: Vec<Range<usize>>) {
        Arc::make_mut(&mut self.sources)[id.0 as usize].conditional = conditional.into();
    }

    /// Adds all sources of another map, in their order; gives back by how much their ids grow.
    pub fn append(&mut self, other: &Self) -> u32 {
        let known = u32::try_from(self.sources.len()).expect("fewer than 2^32 sources fit in memory");
        let renumbered = |source: &Source| {
            let origins = source.origins().map(|origins| Arc::new(origins.renumbered(known)));
            Source { origins, ..source.clone() }
        };
        Arc::make_mut(&mut self.sources).extend(other.sources.iter().map(renumbered));
        known
    }

    /// The source of an id that this map gave out.
    pub fn get(&self, id: SourceId) -> &Source {
        &self.sources[id.0 as usize]
    }

    /// All sources in the order in which they were added.
    pub fn iter(&self) -> impl Iterator<Item = (SourceId, &Source)> {
        self.sources.iter().enumerate().map(|(index, source)| (SourceId(index as u32), source))
    }
}

impl SourceMap {
    /// Adds a text of which everything may be shown. Only tests have such texts.
    pub fn add_harmless(&mut self, name: &str, text: &str) -> SourceId {
        let id = self.add(name, text);
        self.show(id, Shown::masked(text.to_owned()));
        id
    }
}

impl Source {
    /// Line and column of a byte offset; one past the end is the end. CRLF counts as one line break.
    pub fn position(&self, offset: usize) -> Position {
        let offset = offset.min(self.written.len());
        let line = self.line_of(offset);
        let line_start = self.line_starts[line - self.lines_above - 1];
        let before = match offset - line_start {
            0..=BLOCK_BYTES => characters(&self.written.as_bytes()[line_start..offset]),
            _ => self.characters_before(offset) - self.characters_before(line_start),
        };
        let has_mark = line == self.lines_above + 1 && 0 < offset && self.written.starts_with('\u{feff}');
        Position { line, column: before + 1 - usize::from(has_mark) }
    }

    fn characters_before(&self, offset: usize) -> usize {
        let bytes = self.written.as_bytes();
        let blocks = self.blocks.get_or_init(|| {
            let mut count = 0;
            let before = bytes.chunks(BLOCK_BYTES).map(|block| {
                let before = count;
                count += characters(block);
                before
            });
            before.collect()
        });
        let block = (offset / BLOCK_BYTES).min(blocks.len().saturating_sub(1));
        blocks.get(block).map_or(0, |before| before + characters(&bytes[block * BLOCK_BYTES..offset]))
    }

    /// The line of a byte offset, from 1.
    pub fn line_of(&self, offset: usize) -> usize {
        self.lines_above + self.line_starts.partition_point(|start| *start <= offset).max(1)
    }

    /// Start offset and text of a line, counted from 1, without its line break; `None` outside of the text.
    pub fn line(&self, number: usize) -> Option<(usize, &str)> {
        let index = number.checked_sub(self.lines_above + 1)?;
        let start = *self.line_starts.get(index)?;
        let end = self.line_starts.get(index + 1).map_or(self.text.len(), |next| next - 1);
        let line = self.text.get(start..end)?;
        Some((start, line.strip_suffix('\r').unwrap_or(line)))
    }

    /// The text as it is, to be judged; it must not reach any output.
    pub fn expose(&self) -> &str {
        &self.written
    }

    /// Whether the text is used as it stands: then a line that is not there is missing.
    pub fn is_whole(&self) -> bool {
        self.is_whole
    }

    /// The name under which it was added, if it is a rendered text.
    pub fn rendering(&self) -> Option<&str> {
        self.rendering.as_deref()
    }

    /// The input that has it, if it is a key or an answer.
    pub fn read_from(&self) -> Option<&str> {
        self.read_from.as_deref()
    }

    /// Where its parts come from, if it is a rendered text.
    pub fn origins(&self) -> Option<&Origins> {
        self.origins.as_deref()
    }

    /// The places in files that made a byte range of a rendered text, the most important one first.
    pub fn origins_of(&self, range: &Range<usize>) -> Vec<(SourceId, Range<usize>)> {
        self.origins().map(|origins| origins.of(&self.written, range)).unwrap_or_default()
    }

    /// Whether a byte range has this text.
    pub fn reads(&self, range: &Range<usize>, text: &str) -> bool {
        self.written.get(range.clone()) == Some(text)
    }

    /// Whether another program fills in a part of this byte range, so that its text is unknown.
    pub fn is_filled_in(&self, start: usize, end: usize) -> bool {
        self.filled_in.iter().any(|place| place.start < end && start < place.end)
    }

    /// Whether all of a byte range may be shown.
    pub fn is_shown(&self, start: usize, end: usize) -> bool {
        self.text.get(start..end).is_some_and(|shown| self.written.get(start..end) == Some(shown))
    }

    /// The innermost part with a condition around an offset, if there is one.
    pub fn condition(&self, offset: usize) -> Option<&Range<usize>> {
        self.conditional.iter().find(|part| part.contains(&offset))
    }

    /// The text of a byte range, empty if it is none.
    pub fn slice(&self, start: usize, end: usize) -> &str {
        self.text.get(start..end).unwrap_or_default()
    }
}

/// How many characters begin in these bytes of a text.
fn characters(bytes: &[u8]) -> usize {
    // All bytes of a character but the first have the highest two bits 10.
    bytes.iter().filter(|byte| **byte & 0xc0 != 0x80).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_of_long_lines_are_counted_in_characters() {
        let mut sources = SourceMap::default();
        let text = format!("\u{feff}a: é\n{}\n", "é漢x".repeat(3 * BLOCK_BYTES));
        let id = sources.add("-", text.as_str());
        let second = text.find('\n').expect("two lines") + 1;
        for (count, (offset, _)) in text[second..].char_indices().enumerate().filter(|(count, _)| count % 997 < 3) {
            let Position { line, column } = sources.get(id).position(second + offset);
            assert_eq!((line, column), (2, count + 1), "{offset}");
        }
        assert_eq!(sources.get(id).position(3), Position { line: 1, column: 1 });
        assert_eq!(sources.get(id).position(0), Position { line: 1, column: 1 });
    }

    #[test]
    fn a_name_is_one_line() {
        let mut sources = SourceMap::default();
        let id = sources.add("a\nevil: 1\u{1b}", "");
        assert_eq!(sources.get(id).name, "a\u{fffd}evil: 1\u{fffd}");
    }
}
