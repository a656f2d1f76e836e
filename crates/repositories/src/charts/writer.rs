//! Writes a text, and keeps for each part of it the place that it comes from.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Span, Style, Value};

use crate::charts::texts::Texts;

/// A text with the origins of its parts.
#[derive(Clone, Default)]
pub(super) struct Traced {
    pub text: String,
    /// In the order of the text.
    pub origins: Vec<(Range<usize>, Span)>,
    pub unknown: Vec<Range<usize>>,
    /// What stands under an unknown condition; inner parts come first.
    pub conditional: Vec<Range<usize>>,
}

impl Traced {
    /// Appends the documents of another text.
    pub fn append(&mut self, other: Self) {
        if !self.text.is_empty() {
            self.text.push_str("\n---\n");
        }
        let by = self.text.len();
        let moved = |range: Range<usize>| range.start + by..range.end + by;
        self.text.push_str(&other.text);
        self.origins.extend(other.origins.into_iter().map(|(range, span)| (moved(range), span)));
        self.unknown.extend(other.unknown.into_iter().map(moved));
        self.conditional.extend(other.conditional.into_iter().map(moved));
    }

    /// Makes unknown what comes from a place.
    pub fn forget(&mut self, place: Span) {
        let is_inside = |span: &Span| span.source == place.source && span.start < place.end && place.start < span.end;
        for (range, span) in self.origins.iter().filter(|(_, span)| is_inside(span)) {
            let is_verbatim = range.len() == span.end - span.start;
            let (before, after) = (place.start.saturating_sub(span.start), span.end.saturating_sub(place.end));
            self.unknown.push(if is_verbatim { range.start + before..range.end - after } else { range.clone() });
        }
    }

    /// Makes a word unknown wherever it stands.
    pub fn forget_word(&mut self, word: &str) {
        self.unknown.extend(self.text.match_indices(word).map(|(start, _)| start..start + word.len()));
    }

    /// The origins within a range.
    pub fn origins_of(&self, within: &Range<usize>) -> impl Iterator<Item = (Range<usize>, Span)> {
        let first = self.origins.partition_point(|(range, _)| range.end <= within.start);
        self.origins[first..].iter().take_while(|(range, _)| range.start < within.end).map(|(range, span)| {
            let part = range.start.max(within.start)..range.end.min(within.end);
            let moved = |at: usize| span.start + at - range.start;
            let is_verbatim = range.len() == span.end - span.start;
            let span = if is_verbatim { Span::new(span.source, moved(part.start), moved(part.end)) } else { *span };
            (part, span)
        })
    }
}

pub(super) struct Writer<'a> {
    texts: &'a Texts<'a>,
    pub traced: Traced,
    /// So many blanks follow each line break.
    pub margin: usize,
}

impl<'a> Writer<'a> {
    pub fn new(texts: &'a Texts<'a>) -> Self {
        Self { texts, traced: Traced::default(), margin: 0 }
    }

    /// A tree as a YAML document.
    pub fn document(texts: &'a Texts<'a>, tree: &Node) -> Traced {
        let mut writer = Self::new(texts);
        writer.yaml(tree);
        writer.punctuation("\n");
        writer.traced
    }

    /// A file as it stands.
    pub fn file(texts: &'a Texts<'a>, file: SourceId) -> Traced {
        let mut writer = Self::new(texts);
        writer.copy(Span::new(file, 0, texts.text(file).len()));
        writer.traced
    }

    /// Whether the text has reached its bound. Nothing more is written then.
    pub fn is_full(&self) -> bool {
        MAX_CONFIGURATION_BYTES < self.traced.text.len()
    }

    /// Writes what has no origin.
    pub fn punctuation(&mut self, text: &str) {
        self.lines(text, |_, _| None);
    }

    /// Writes a part of a file as it stands.
    pub fn copy(&mut self, span: Span) {
        let part = |offset, length| Some(Span::new(span.source, span.start + offset, span.start + offset + length));
        self.lines(self.texts.slice(span), part);
    }

    /// Writes a text that stands for a place.
    pub fn write(&mut self, text: &str, span: Span) {
        let written = self.texts.slice(span);
        match written.find(text) {
            Some(at) => self.copy(Span::new(span.source, span.start + at, span.start + at + text.len())),
            None => self.lines(text, |_, _| Some(span)),
        }
    }

    /// Writes a string in double quotes.
    pub fn quote(&mut self, text: &str, span: Span) {
        let quoted = quoted(text);
        self.lines("\"", |_, _| text.is_empty().then_some(span));
        self.write(&quoted[1..quoted.len() - 1], span);
        self.punctuation("\"");
    }

    fn lines(&mut self, text: &str, origin: impl Fn(usize, usize) -> Option<Span>) {
        let mut offset = 0;
        for line in text.split_inclusive('\n') {
            if self.is_full() {
                return;
            }
            let Traced { text, origins, .. } = &mut self.traced;
            let (start, length) = (text.len(), line.trim_end_matches(['\n', '\r']).len());
            origins.extend(origin(offset, length).filter(|_| 0 < length).map(|span| (start..start + length, span)));
            text.push_str(line);
            if line.ends_with('\n') {
                text.extend(std::iter::repeat_n(' ', self.margin));
            }
            offset += line.len();
        }
    }

    /// Writes a word for an unknown value. The same expression gives the same word, so that objects find each other by name.
    pub fn unknown(&mut self, expression: impl Hash, span: Span) {
        let mut hasher = DefaultHasher::new();
        expression.hash(&mut hasher);
        let letters = hasher.finish().to_le_bytes().map(|byte| char::from(b'a' + byte % 26));
        let start = self.traced.text.len();
        self.lines(&String::from_iter(letters), |_, _| Some(span));
        self.traced.unknown.push(start..self.traced.text.len());
    }

    /// Notes unknown lines, which may belong to the key above.
    pub fn unknown_lines(&mut self) {
        let start = self.traced.text.trim_end().rfind('\n').map_or(0, |end| end + 1);
        // The line break that follows is included, because a missing value has an empty place before it.
        self.traced.unknown.push(start..self.traced.text.len() + 1);
    }

    /// Whether the present line holds nothing but blanks.
    pub fn is_at_margin(&self) -> bool {
        self.traced.text.trim_end_matches(' ').chars().next_back().is_none_or(|last| last == '\n')
    }

    /// Whether another program, such as Flux or Helm's `tpl`, fills in a part of a scalar.
    pub fn is_filled_in(&self, node: &Node) -> bool {
        node.style != Style::Block && ["{{", "${"].iter().any(|mark| self.texts.slice(node.span).contains(mark))
    }

    /// Writes the content of a string. The lines of a literal block keep their places.
    pub fn string(&mut self, node: &Node, text: &str) {
        let Some(block) = self.texts.block(node).filter(|_| self.texts.slice(node.span).starts_with('|')) else {
            return self.write(text, node.span);
        };
        let (mut written, mut start) = (self.texts.slice(block).split_inclusive('\n'), block.start);
        for line in text.split_inclusive('\n') {
            let length = written.next().map_or(0, str::len);
            self.write(line.trim_end_matches('\n'), Span::new(block.source, start, start + length));
            self.punctuation(if line.ends_with('\n') { "\n" } else { "" });
            start += length;
        }
    }

    /// Writes a tree in block style, without a final line break, as `toYaml` does.
    pub fn yaml(&mut self, node: &Node) {
        match &node.value {
            Value::Mapping(_) if is_nested(node) => {
                for (index, entry) in node.entries().enumerate() {
                    self.punctuation(if index == 0 { "" } else { "\n" });
                    self.scalar(&entry.key);
                    self.margin += 2;
                    self.punctuation(if is_nested(&entry.value) { ":\n" } else { ": " });
                    self.yaml(&entry.value);
                    self.margin -= 2;
                }
            }
            Value::Sequence(items) if is_nested(node) => {
                for (index, item) in items.iter().enumerate() {
                    self.punctuation(if index == 0 { "- " } else { "\n- " });
                    self.margin += 2;
                    self.yaml(item);
                    self.margin -= 2;
                }
            }
            Value::Mapping(_) => self.write("{}", node.span),
            Value::Sequence(_) => self.write("[]", node.span),
            Value::String(text) if text.trim_end().contains('\n') && !text.starts_with([' ', '\n']) => {
                self.punctuation("|\n");
                self.string(node, text.trim_end());
            }
            _ => self.scalar(node),
        }
    }

    fn scalar(&mut self, node: &Node) {
        let written = self.texts.slice(node.span);
        match &node.value {
            _ if self.is_filled_in(node) => self.unknown(written, node.span),
            Value::String(text) => {
                let inner = written.get(1..written.len().saturating_sub(1));
                let is_plain = node.style == Style::Plain;
                match if is_plain { Some(written) } else { inner } {
                    Some(same) if same == text.as_str() && node.style != Style::Block => self.copy(node.span),
                    _ => self.quote(text, node.span),
                }
            }
            Value::Null => self.write("null", node.span),
            // Equal to `on` for every reader, but findings quote the value as it is written.
            Value::Bool(_) | Value::Int(_) | Value::Float(_) if is_word(written) => self.copy(node.span),
            _ => self.write(&printed(node).unwrap_or_else(|| quoted(written)), node.span),
        }
    }
}

/// A scalar as a template prints it.
pub(super) fn printed(node: &Node) -> Option<String> {
    match &node.value {
        Value::String(text) => Some(text.as_str().to_owned()),
        Value::Timestamp(text) => Some(text.clone()),
        Value::Bool(value) => Some(value.to_string()),
        Value::Int(value) => Some(value.to_string()),
        Value::Float(value) => Some(value.to_string()),
        _ => None,
    }
}

/// A string in double quotes.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "+-._".contains(letter))
}

/// Whether it takes lines of its own.
fn is_nested(node: &Node) -> bool {
    node.entries().next().is_some() || node.as_sequence().is_some_and(|items| !items.is_empty())
}
