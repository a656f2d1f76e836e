//! Where the parts of a rendered text come from. People cannot edit such a text, so reports point at its origins.

use std::ops::Range;

use crate::source_map::SourceId;

/// The place in a file that a part of a rendered text was made of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The part of the rendered text.
    pub rendered: Range<usize>,
    /// The file.
    pub source: SourceId,
    /// The place in the file.
    pub written: Range<usize>,
    /// Whether both have the same text, so that each byte has its counterpart.
    pub is_verbatim: bool,
    /// Whether it is the template's own text, and not a value that was filled in.
    pub is_template: bool,
}

/// The origins of one text, in order and without overlap.
#[derive(Clone, Debug, Default)]
pub struct Origins(Vec<Origin>);

/// A place in a file.
pub type Written = (SourceId, Range<usize>);

impl Origins {
    /// Where origins overlap, the narrower one counts.
    pub fn new(mut origins: Vec<Origin>) -> Self {
        origins.retain(|origin| !origin.rendered.is_empty());
        origins.sort_by_key(|origin| (origin.rendered.start, std::cmp::Reverse(origin.rendered.end)));
        let (mut flat, mut open, mut at) = (Vec::new(), Vec::<Origin>::new(), 0);
        for next in origins.into_iter().map(Some).chain([None]) {
            let start = next.as_ref().map_or(usize::MAX, |origin| origin.rendered.start);
            while let Some(outer) = open.last() {
                let end = outer.rendered.end.min(start);
                if at < end {
                    flat.push(outer.part(at..end));
                    at = end;
                }
                if start < outer.rendered.end {
                    break;
                }
                open.pop();
            }
            at = at.max(start);
            open.extend(next);
        }
        Self(flat)
    }

    /// The places that made a range of `text`, the one that made most of it first: a value, the template, or both.
    pub(crate) fn of(&self, text: &str, range: &Range<usize>) -> Vec<Written> {
        let parts: Vec<Origin> = self.touching(range).iter().map(|origin| origin.part(range.clone())).collect();
        let weight = |origin: &Origin| {
            text.get(origin.rendered.clone()).unwrap_or_default().bytes().filter(u8::is_ascii_alphanumeric).count()
        };
        let (of_template, values): (Vec<&Origin>, Vec<&Origin>) = parts.iter().partition(|origin| origin.is_template);
        let template_weight: usize = of_template.iter().copied().map(weight).sum();
        let value_weight: usize = values.iter().copied().map(weight).sum();
        // Of equal weights `max_by_key` takes the last one.
        let value = values.into_iter().rev().max_by_key(|origin| weight(origin));
        let template = of_template.into_iter().rev().max_by_key(|origin| weight(origin));
        let chosen = match (value, template) {
            (Some(value), Some(_)) if template_weight == 0 => vec![value],
            (Some(value), Some(template)) if template_weight <= value_weight => vec![value, template],
            (value, template) => template.into_iter().chain(value).collect(),
        };
        chosen.into_iter().map(|origin| (origin.source, origin.written.clone())).collect()
    }

    /// The place that has the very text of a range, if one has all of it. Only there can an edit be made.
    pub fn verbatim(&self, range: &Range<usize>) -> Option<Written> {
        let [origin] = self.touching(range) else { return None };
        let is_inside = origin.rendered.start <= range.start && range.end <= origin.rendered.end;
        (origin.is_verbatim && is_inside).then(|| (origin.source, origin.part(range.clone()).written))
    }

    /// Whether an expression of the template has printed nothing within a range.
    pub fn has_empty_value(&self, range: &Range<usize>) -> bool {
        self.touching(range).array_windows().any(|[one, next]| {
            one.is_template && next.is_template && one.source == next.source && one.written.end != next.written.start
        })
    }

    /// The whole text that the expression behind a range has printed.
    pub(super) fn printed_around(&self, range: &Range<usize>) -> Option<Range<usize>> {
        let [origin] = self.touching(range) else { return None };
        (!origin.is_verbatim).then(|| origin.rendered.clone())
    }

    /// The same origins where `by` sources have come before.
    pub(crate) fn renumbered(&self, by: u32) -> Self {
        Self(self.0.iter().map(|origin| Origin { source: origin.source.renumbered(by), ..origin.clone() }).collect())
    }

    /// The origins that overlap a range. An empty range, such as a missing value, belongs to the text before it.
    pub fn touching(&self, range: &Range<usize>) -> &[Origin] {
        let start = if range.is_empty() { range.start.saturating_sub(1) } else { range.start };
        let first = self.0.partition_point(|origin| origin.rendered.end <= start);
        let end = self.0.partition_point(|origin| origin.rendered.start < range.end.max(1));
        self.0.get(first..end).unwrap_or_default()
    }
}

impl Origin {
    /// The origin of the part that lies within a range.
    fn part(&self, range: Range<usize>) -> Self {
        let within = |offset: usize| offset.max(self.rendered.start).min(self.rendered.end);
        let rendered = within(range.start)..within(range.end);
        let moved = |offset: usize| self.written.start + offset - self.rendered.start;
        let written = if self.is_verbatim { moved(rendered.start)..moved(rendered.end) } else { self.written.clone() };
        Self { rendered, written, ..*self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "listen: 10.0.0.1:8008\n";
    const TEMPLATE: SourceId = SourceId(0);
    const VARIABLES: SourceId = SourceId(1);

    /// `listen: {{ ip }}:8008`, where `ip: 10.0.0.1`.
    fn origins() -> Origins {
        let origin = |rendered, source, written, is_verbatim| Origin {
            rendered,
            source,
            written,
            is_verbatim,
            is_template: source == TEMPLATE,
        };
        Origins::new(vec![
            origin(0..8, TEMPLATE, 0..8, true),
            origin(8..22, TEMPLATE, 8..16, false),
            origin(8..16, VARIABLES, 4..12, true),
            origin(16..22, TEMPLATE, 16..22, true),
        ])
    }

    #[test]
    fn the_place_that_made_most_of_a_range_comes_first() {
        assert_eq!(origins().of(TEXT, &(0..6)), [(TEMPLATE, 0..6)]);
        assert_eq!(origins().of(TEXT, &(8..17)), [(VARIABLES, 4..12)]);
        assert_eq!(origins().of(TEXT, &(8..21)), [(VARIABLES, 4..12), (TEMPLATE, 16..21)]);
        assert_eq!(origins().of(TEXT, &(15..21)), [(TEMPLATE, 16..21), (VARIABLES, 11..12)]);
        assert_eq!(origins().of(TEXT, &(7..7)), [(TEMPLATE, 7..7)]);
    }

    #[test]
    fn only_a_range_of_one_origin_can_be_edited() {
        assert_eq!(origins().verbatim(&(17..21)), Some((TEMPLATE, 17..21)));
        assert_eq!(origins().verbatim(&(8..21)), None);
    }
}
