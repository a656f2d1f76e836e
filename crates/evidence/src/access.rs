//! The lines of `pg_hba` and `pg_ident` as PostgreSQL gets them, from a configuration or a file, each part with its place.

use std::ops::Range;

use patrolint_model::source_map::{SourceId, SourceMap};
use patrolint_model::syntax::hba;
use patrolint_model::syntax::hba::{Dialect, Line};
use patrolint_model::syntax::tree::{Node, Span, Value};

/// The text of a file that PostgreSQL reads. It contains secrets, which no output may show.
pub struct AccessText<'a> {
    sources: &'a SourceMap,
    text: String,
    /// The lines, each with its place, in order.
    pieces: Vec<Piece>,
    /// Whether lines are missing: another program adds them, or an item is no text, which Patroni leaves out.
    pub is_open: bool,
}

struct Piece {
    /// Where it stands in the text.
    place: Range<usize>,
    /// Where the input has it.
    span: Span,
    /// Whether both are the same, byte for byte.
    is_verbatim: bool,
}

impl<'a> AccessText<'a> {
    /// What Patroni writes for a list, which stands at `whole`: one line for each item that is a text.
    ///
    /// Source: patroni/postgresql/config.py, `ConfigWriter.writelines`, 4.1.5.
    pub fn of_list(items: &[Node], whole: Span, sources: &'a SourceMap) -> Self {
        let mut access = Self { sources, text: String::new(), pieces: Vec::new(), is_open: false };
        for item in items {
            match &item.value {
                Value::String(text) => access.add(text.expose(), item.span),
                _ => access.is_open = true,
            }
        }
        access.is_open |= access.has_marks_between(whole);
        access
    }

    /// What a file contains.
    pub fn of_file(source: SourceId, sources: &'a SourceMap) -> Self {
        let text = sources.get(source).expose();
        let mut access = Self { sources, text: String::new(), pieces: Vec::new(), is_open: false };
        let mut start = 0;
        for line in text.split_inclusive('\n') {
            let bare = line.trim_end_matches(['\r', '\n']);
            access.push(bare, Span::new(source, start, start + bare.len()), true);
            start += line.len();
        }
        access.is_open = access.has_marks_between(Span::new(source, 0, text.len()));
        access
    }

    /// The lines as a major reads them.
    pub fn lines(&self, dialect: Dialect) -> Vec<Line> {
        hba::lines(&self.text, dialect)
    }

    /// Where the input has a part of the text; of a part over several lines its beginning.
    pub fn span(&self, part: &Range<usize>) -> Option<Span> {
        let piece = &self.pieces[self.pieces.partition_point(|piece| piece.place.end < part.start)..];
        let piece = piece.first()?;
        if !piece.is_verbatim {
            return Some(piece.span);
        }
        let [start, end] =
            [part.start, part.end.min(piece.place.end)].map(|offset| offset.saturating_sub(piece.place.start));
        Some(Span { start: piece.span.start + start, end: piece.span.start + end.max(start), ..piece.span })
    }

    /// A part of the text as people may see it.
    pub fn shown(&self, part: &Range<usize>) -> &'a str {
        self.span(part).map_or("", |span| self.sources.get(span.source).slice(span.start, span.end))
    }

    /// Whether another program fills in a part of the text.
    pub fn is_filled_in(&self, part: &Range<usize>) -> bool {
        self.span(part).is_some_and(|span| self.sources.get(span.source).is_filled_in(span.start, span.end))
    }

    /// Adds a text that a value of a configuration holds, line by line.
    fn add(&mut self, text: &str, span: Span) {
        let source = self.sources.get(span.source).expose();
        let mut from = span.start;
        for line in text.lines() {
            let found = source.get(from..span.end).and_then(|rest| rest.find(line));
            match found.map(|offset| from + offset) {
                Some(start) => {
                    from = start + line.len();
                    self.push(line, Span { start, end: from, ..span }, true);
                }
                None => self.push(line, span, false),
            }
        }
    }

    fn push(&mut self, line: &str, span: Span, is_verbatim: bool) {
        let start = self.text.len();
        self.text.push_str(line);
        self.pieces.push(Piece { place: start..self.text.len(), span, is_verbatim });
        self.text.push('\n');
    }

    /// Whether there are marks of a template outside of the lines: a loop or a condition.
    fn has_marks_between(&self, whole: Span) -> bool {
        let source = self.sources.get(whole.source);
        if source.is_whole() {
            return false;
        }
        // A loop may begin above the first line.
        let text = source.expose();
        let mut start = text[..whole.start].trim_end().rfind('\n').map_or(0, |end| end + 1);
        for piece in self.pieces.iter().filter(|piece| piece.span.source == whole.source) {
            if start < piece.span.start && source.is_filled_in(start, piece.span.start) {
                return true;
            }
            start = piece.span.end;
        }
        start < whole.end && source.is_filled_in(start, whole.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::syntax::yaml;

    #[test]
    fn parts_are_found_where_the_input_has_them() {
        let mut sources = SourceMap::default();
        let text = "- host all all 10.0.0.0/8 md5\n- \"local all all peer\"\n- |\n  host a\n  host b\n- 'it''s'\n";
        let source = sources.add_harmless("x", text);
        let tree = yaml::parse(source, text).expect("it is YAML");
        let access = AccessText::of_list(tree.as_sequence().expect("a list"), tree.span, &sources);
        let lines = access.lines(Dialect { joins_lines: true, splits_at_return: true, max_value_bytes: None });
        let shown: Vec<&str> = lines.iter().map(|line| access.shown(&line.place)).collect();
        assert_eq!(shown, ["host all all 10.0.0.0/8 md5", "local all all peer", "host a", "host b", "'it''s'"]);
        assert_eq!(access.shown(&lines[0].fields[3].place()), "10.0.0.0/8");
    }
}
