//! A value that only the deployment fills in. It is known by its origin: the expression, the variable or the secret that stands in its place.

use std::ops::Range;

use crate::source_map::{Source, SourceId, SourceMap};

/// A value with unknown parts. Two are equal if their known parts and their origins are.
#[derive(Clone, Default)]
pub struct UnknownValue {
    /// The value with each origin in place of its part, such as `{{ address }}:8008`. Secrets are masked.
    pub shown: String,
    written: String,
}

impl PartialEq for UnknownValue {
    fn eq(&self, other: &Self) -> bool {
        self.written == other.written
    }
}

impl UnknownValue {
    fn push(&mut self, source: &Source, range: Range<usize>) {
        self.shown.push_str(source.slice(range.start, range.end));
        self.written.push_str(source.written.get(range).unwrap_or_default());
    }
}

impl SourceMap {
    /// The value in a byte range of a text, if a part of it is unknown.
    pub fn unknown_value(&self, id: SourceId, range: Range<usize>) -> Option<UnknownValue> {
        let source = self.get(id);
        if !source.is_filled_in(range.start, range.end) {
            return None;
        }
        let within = |part: &Range<usize>| part.start.max(range.start)..part.end.min(range.end);
        // An origin stands for all that it has printed, including the known text around the unknown part.
        let printed = |part: Range<usize>| {
            source.origins().and_then(|it| it.printed_around(&part)).map_or(part, |it| within(&it))
        };
        let mut parts =
            Vec::from_iter(source.filled_in.iter().map(within).filter(|part| !part.is_empty()).map(printed));
        parts.sort_by_key(|part| part.start);
        let (mut value, mut done) = (UnknownValue::default(), range.start);
        for part in parts {
            // A template that was not rendered has the origin in the place itself.
            let Some((file, written)) = source.origins_of(&part).into_iter().next() else { continue };
            if done <= part.start {
                value.push(source, done..part.start);
                value.push(self.get(file), written);
                done = part.end;
            }
        }
        value.push(source, done..range.end);
        // Quotes around the whole do not change it.
        for text in [&mut value.shown, &mut value.written] {
            *text = text.trim().trim_matches(['"', '\'']).to_owned();
        }
        Some(value)
    }
}
