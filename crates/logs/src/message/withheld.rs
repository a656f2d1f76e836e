//! A part of a message that is hidden because of its place, and has to be found again in the line as it was written.

use std::ops::Range;

/// An argument of a command or a value of a client. It is hidden even if it is a known word or a number.
#[derive(Clone)]
pub(super) struct Withheld {
    /// The part with the word before it, which tells it from the same word elsewhere in the line.
    context: String,
    length: usize,
}

impl Withheld {
    pub(super) fn at(text: &str, part: Range<usize>) -> Self {
        let before = text[..part.start].trim_end_matches([' ', '\'', '"']);
        let start = before.rfind(' ').map_or(0, |blank| blank + 1);
        Self { context: text[start..part.end].to_owned(), length: part.len() }
    }

    /// Where it stands in a line.
    pub(super) fn places(&self, line: &str) -> Vec<Range<usize>> {
        let ends = line.match_indices(&self.context).map(|(at, context)| at + context.len());
        ends.map(|end| end - self.length..end).collect()
    }
}
