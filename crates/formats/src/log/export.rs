//! JSON documents with many records, as Loki, CloudWatch, Splunk, Elasticsearch, gcloud and kubectl export them.
//!
//! A document is taken apart one level at a time, so that no tree of the whole export is in memory.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::log::envelope::Unwrapper;
use crate::log::record::{CONTAINERS, Record};
use crate::log::{Line, Stamp, record};

/// Records lie at most so deep in a document.
const MAX_DEPTH: usize = 6;

/// The records of an export.
pub(super) struct Export<'t> {
    text: &'t str,
    documents: Vec<&'t RawValue>,
}

impl<'t> Export<'t> {
    /// `None`: the text is not JSON, or it has a record on each line.
    pub(super) fn of(text: &'t str) -> Option<Self> {
        let trimmed = text.trim_start();
        trimmed.starts_with(['[', '{']).then_some(())?;
        if trimmed.trim_end().split_once('\n').is_some_and(|(first, _)| record::parse_json(first).is_some()) {
            return None;
        }
        let documents = serde_json::Deserializer::from_str(text).into_iter().collect::<Result<_, _>>().ok()?;
        Some(Self { text, documents })
    }

    pub(super) fn read(&self, out: &mut dyn FnMut(Line)) {
        let mut walk = Walk { text: self.text, offset: 0, number: 1, unwrapper: Unwrapper::default(), out };
        self.documents.iter().for_each(|document| walk.visit(document, &Line::default(), 0));
        walk.unwrapper.finish(walk.out);
    }
}

struct Walk<'t, 'o> {
    text: &'t str,
    /// Up to where the lines are counted, and the number there.
    offset: usize,
    number: usize,
    unwrapper: Unwrapper,
    out: &'o mut dyn FnMut(Line),
}

impl Walk<'_, '_> {
    fn visit(&mut self, value: &RawValue, outer: &Line, depth: usize) {
        let json = value.get();
        if MAX_DEPTH < depth {
            return;
        }
        if json.starts_with('[') {
            return self.visit_list(json, outer, depth);
        }
        let Ok(entries) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json) else { return };
        let is_record =
            entries.iter().any(|(name, value)| record::is_message_name(name) && !value.get().starts_with('['));
        if let Some(record) = is_record.then(|| record::parse_json(json)).flatten() {
            let line = self.line_at(json, outer);
            if self.unwrapper.push_record(line, &record, 0, self.out) {
                return;
            }
        }
        // Loki has the labels once for each stream.
        let mut outer = outer.clone();
        if let Some(labels) = entries.get("stream").and_then(|labels| record::parse_json(labels.get())) {
            record::set_host(&labels, &mut outer);
        }
        for inner in CONTAINERS.iter().filter_map(|name| entries.get(*name)) {
            self.visit(inner, &outer, depth + 1);
        }
    }

    fn visit_list(&mut self, json: &str, outer: &Line, depth: usize) {
        // Loki: `["1779200428369000000", "line"]`.
        if let Ok((time, message)) = serde_json::from_str::<(String, String)>(json)
            && let Some((time, _)) = Stamp::read_epoch(&time)
        {
            let line = Line { time: Some(time), ..self.line_at(json, outer) };
            return self.unwrapper.push_message(line, &message, 1, self.out);
        }
        // CloudWatch Logs Insights: `[{"field": "@message", "value": "line"}]`.
        #[derive(serde::Deserialize)]
        struct Field {
            field: String,
            value: String,
        }
        if json[1..].trim_start().starts_with('{')
            && let Ok(fields) = serde_json::from_str::<Vec<Field>>(json)
        {
            let record: Record = fields.into_iter().map(|it| (it.field, it.value.into())).collect();
            let line = self.line_at(json, outer);
            self.unwrapper.push_record(line, &record, 0, self.out);
            return;
        }
        let items: Vec<&RawValue> = serde_json::from_str(json).unwrap_or_default();
        items.into_iter().for_each(|item| self.visit(item, outer, depth + 1));
    }

    /// A line with the number of the one in which a part of the text begins.
    fn line_at(&mut self, part: &str, outer: &Line) -> Line {
        let offset = part.as_ptr().addr().saturating_sub(self.text.as_ptr().addr());
        if offset < self.offset {
            (self.offset, self.number) = (0, 1);
        }
        let passed = self.text.as_bytes().get(self.offset..offset).unwrap_or_default();
        (self.offset, self.number) = (offset, self.number + memchr::memchr_iter(b'\n', passed).count());
        Line { number: self.number, ..outer.clone() }
    }
}
