//! Prepares the marks of secret values for a capture that is kept.
//!
//! The hosts of one run mark what they compare under a common key. That key is part of the remote command, so the log of sudo can
//! have it, and with it a stored mark would let somebody test guesses. Rules only ask which marks are equal.

use std::collections::HashMap;

use serde_json::Value;

use patrolint_formats::stored::captures::read_probes;
use patrolint_model::probe::Probe;

use crate::capture::Picture;

impl Picture {
    /// Replaces each mark with the number of its value: 1 for the first one of a name, 2 for the next that differs, and so on.
    pub fn number_marks(&mut self) {
        let mut numbers = MarkNumbers::default();
        for file in self.files.iter_mut().filter(|file| file.name.ends_with(".jsonl")) {
            let Some(text) = str::from_utf8(&file.bytes).ok().filter(|text| text.contains("\"mark\"")) else {
                continue;
            };
            let Ok(mut probes) = read_probes(text) else { continue };
            probes.iter_mut().flat_map(|probe| probe.sections.values_mut()).for_each(|it| numbers.replace_in(it));
            file.bytes = probes.iter().map(Probe::to_lines).collect::<String>().into_bytes();
        }
    }
}

/// By the kind and the name of what is marked, the different marks in the order in which they were seen.
#[derive(Default)]
struct MarkNumbers(HashMap<String, Vec<Value>>);

impl MarkNumbers {
    fn replace_in(&mut self, value: &mut Value) {
        // A limit of PgBouncer is no secret. It stands for itself, because rules compare its size.
        if value.get("mark").is_some() && value["kind"] != "limit" {
            let seen = self.0.entry(format!("{} {}", value["kind"], value["name"])).or_default();
            let index = seen.iter().position(|mark| *mark == value["mark"]).unwrap_or_else(|| {
                seen.push(value["mark"].clone());
                seen.len() - 1
            });
            value["mark"] = (index + 1).into();
        }
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.replace_in(item)),
            Value::Object(fields) => fields.values_mut().for_each(|field| self.replace_in(field)),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use patrolint_formats::input::RawFile;

    #[test]
    fn only_equality_and_limits_remain() {
        let file = |(password, limit): (u16, u32)| {
            let marks = json!([
                {"kind": "user", "name": "billing", "mark": password},
                {"kind": "limit", "name": "max_client_conn", "mark": limit},
            ]);
            let lines = Probe::of_tool("pooler_marks", json!({"marks": marks})).to_lines();
            RawFile { name: "demo/tools/pooler.jsonl".to_owned(), bytes: lines.into(), ..RawFile::default() }
        };
        let files = [(40_111, 100), (977, 500), (40_111, 100)].map(file).into();
        let mut picture = Picture { files, ..Picture::default() };
        picture.number_marks();
        let expected = [(1, 100), (2, 500), (1, 100)].map(|marks| file(marks).bytes);
        assert_eq!(Vec::from_iter(picture.files.into_iter().map(|file| file.bytes)), expected);
    }
}
