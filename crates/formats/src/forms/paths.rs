//! JSON objects whose keys are paths: path → value, of any store.

use patrolint_model::syntax::tree::{Node, Value};

use crate::dump;
use crate::dump::{DcsKind, DumpedKey, KeyDump, KeyPath, Malformed, StoredValue};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::zookeeper_stats::read_stats;
use crate::forms::{Form, Shape, Text, keys, paths_of};

pub(super) const FORM: Form = Form {
    name: "a JSON object of paths and values",
    shape: Shape::Json,
    example: ("keys.json", r#"{"/service/demo/leader":"pg1"}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let dump = read_values(text.document()?, text.text)?;
    Some(match keys(FORM.name, text.text, dump) {
        Ok(Content::Keys(dump)) if !dump.keys.keys().any(|path| KeyPath::parse(path).is_some()) => {
            Err(Problem::Unknown("a JSON object of paths, none of which is a key of Patroni"))
        }
        read => read,
    })
}

/// Reads path → value, the values as strings or, if somebody decoded them, as any JSON; `None` if the document is
/// something else. `text` is what the document's spans point into.
fn read_values(document: &Node, text: &str) -> Option<Result<KeyDump, Malformed>> {
    let mapping = paths_of(document).filter(|_| read_stats(document).is_none())?;
    let mut dump = KeyDump::new(DcsKind::Unknown, dump::Form::Paths);
    for entry in mapping.effective() {
        let path = entry.key.as_str().expect("every key is a path");
        let stored = stored(Some(&entry.value), text);
        if stored == StoredValue::Text(String::new()) && path.ends_with("/members") {
            // Of all stores only ZooKeeper lists its directories, as nodes with an empty value.
            dump.kind = DcsKind::ZooKeeper;
        }
        if let Err(malformed) = dump.insert(path, DumpedKey::new(stored)) {
            return Some(Err(malformed));
        }
    }
    Some(Ok(dump))
}

/// A value as a string or, if somebody decoded it, as any JSON; `text` is what its span points into.
pub(crate) fn stored(value: Option<&Node>, text: &str) -> StoredValue {
    StoredValue::Text(match value.map(|value| (&value.value, value.span)) {
        Some((Value::String(value), _)) => value.as_str().to_owned(),
        Some((Value::Null, _)) | None => String::new(),
        Some((_, span)) => text.get(span.start..span.end).unwrap_or_default().to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::forms::testing::tree;

    fn check(text: &str, kind: DcsKind, expect: &[(&str, &str)]) {
        let dump = read_values(&tree(text), text).expect("recognised").expect("well-formed");
        let expect: BTreeMap<_, _> =
            expect.iter().map(|(path, value)| ((*path).to_owned(), (*value).to_owned())).collect();
        let found: BTreeMap<_, _> = dump.keys.into_iter().map(|(path, key)| (path, key.value)).collect();
        assert_eq!(found, expect.into_iter().map(|(path, value)| (path, StoredValue::Text(value))).collect());
        assert_eq!(dump.kind, kind);
    }

    #[test]
    fn values_are_strings_or_decoded() {
        check(
            r#"{"/service/demo/leader": "pg1", "/service/demo/sync": "{\"leader\":\"pg1\"}"}"#,
            DcsKind::Unknown,
            &[("/service/demo/leader", "pg1"), ("/service/demo/sync", r#"{"leader":"pg1"}"#)],
        );
        check(
            r#"{"/service/demo/sync": {"leader": "pg1"}, "/service/demo/initialize": 7711198603312023059}"#,
            DcsKind::Unknown,
            &[("/service/demo/sync", r#"{"leader": "pg1"}"#), ("/service/demo/initialize", "7711198603312023059")],
        );
    }

    #[test]
    fn zookeeper_lists_directories() {
        check(
            r#"{"/service/demo": "", "/service/demo/members": "", "/service/demo/leader": "pg1"}"#,
            DcsKind::ZooKeeper,
            &[("/service/demo", ""), ("/service/demo/members", ""), ("/service/demo/leader", "pg1")],
        );
    }

    #[test]
    fn something_else() {
        for text in ["{}", "[]", r#"{"ttl": 30}"#, r#"{"/a": 1, "b": 2}"#] {
            assert!(read_values(&tree(text), text).is_none(), "{text}");
        }
    }
}
