//! Consul: `consul kv export` and the answer of `GET /v1/kv/…?recurse`.

use patrolint_model::syntax::tree::{Mapping, Node, Value};

use crate::dump;
use crate::dump::{DcsKind, DumpedKey, KeyDump, KeyPath, Malformed, StoredValue, base64, unsigned};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, keys};

pub(super) const FORM: Form = Form {
    name: "a dump of Consul",
    shape: Shape::Json,
    example: ("consul.json", r#"[{"key":"service/demo/leader","flags":0,"value":"cGcx"}]"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_keys(text.document()?).map(|dump| keys(FORM.name, text.text, dump))
}

/// Reads an export (`key`, `flags`, `value`) or an answer (`Key`, `Flags`, `Value`, `ModifyIndex`, `Session`).
///
/// The flags may have been cut off, and the list, too: then it may lack keys. `None` if the document is something else.
fn read_keys(document: &Node) -> Option<Result<KeyDump, Malformed>> {
    let list = document.as_sequence();
    let items = list.unwrap_or(std::slice::from_ref(document));
    let has_flags = |item: &Node| field(item, "flags", "Flags").is_some();
    let is_whole = list.is_some() && items.iter().all(has_flags);
    let is_pair = |item: &Node| field(item, "value", "Value").is_some() && item.as_mapping().is_some_and(is_cut_off);
    let has_key = |item: &Node| field(item, "key", "Key").is_some();
    let is_item = |item: &Node| has_key(item) && (has_flags(item) || is_pair(item));
    let path = |item: &Node| field(item, "key", "Key").and_then(Node::as_str).map(|path| format!("/{path}"));
    let is_patronis = |item: &Node| path(item).is_some_and(|path| KeyPath::parse(&path).is_some());
    (!items.is_empty() && items.iter().all(is_item) && (is_whole || items.iter().any(is_patronis))).then(|| {
        let mut dump = KeyDump::new(DcsKind::Consul, dump::Form::Native);
        if !is_whole {
            dump.incomplete = Some("it is a part of a dump, so that it may lack keys".to_owned());
        }
        items.iter().try_for_each(|item| add(&mut dump, item)).map(|()| dump)
    })
}

fn add(dump: &mut KeyDump, item: &Node) -> Result<(), Malformed> {
    let path = field(item, "key", "Key").expect("every item has one");
    let path = path.as_str().ok_or_else(|| Malformed::at(path, "a key is not a string"))?;
    let value = match field(item, "value", "Value") {
        None | Some(Node { value: Value::Null, .. }) => StoredValue::Text(String::new()),
        Some(value) => StoredValue::from_bytes(base64(value, format_args!("the value of {path}"))?),
    };
    let mut key = DumpedKey::new(value);
    key.revision = unsigned(item.get("ModifyIndex"));
    key.lease = item.get("Session").and_then(Node::as_str).filter(|session| !session.is_empty()).map(str::to_owned);
    dump.insert(path, key)
}

/// Whether nothing of an item is left but its key, which Consul writes without a slash before it, and its value.
fn is_cut_off(item: &Mapping) -> bool {
    let is_path = |value: &Node| value.as_str().is_some_and(|path| !path.starts_with('/') && path.contains('/'));
    item.entries.iter().all(|entry| match entry.key.as_str() {
        Some("key" | "Key") => is_path(&entry.value),
        name => matches!(name, Some("value" | "Value" | "ModifyIndex" | "CreateIndex" | "LockIndex" | "Session")),
    })
}

fn field<'a>(item: &'a Node, export: &str, answer: &str) -> Option<&'a Node> {
    item.get(export).or_else(|| item.get(answer))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::testing::tree;

    fn read_text(text: &str) -> Option<Result<KeyDump, Malformed>> {
        read_keys(&tree(text))
    }

    #[test]
    fn export_and_answer() {
        let export = read_text(
            r#"[{"key":"service/demo/","flags":0,"value":""},{"key":"service/demo/leader","flags":0,"value":"cGcx"}]"#,
        );
        let answer = read_text(
            r#"[{"LockIndex":1,"Key":"service/demo/leader","Flags":0,"Value":"cGcx","CreateIndex":7,"ModifyIndex":9,
                 "Session":"adf4238a-882b-9ddc-4a9d-5b6758e4159e"},
                {"LockIndex":0,"Key":"service/demo/failover","Flags":0,"Value":null,"CreateIndex":7,"ModifyIndex":8}]"#,
        );
        let export = export.expect("recognised").expect("well-formed");
        let answer = answer.expect("recognised").expect("well-formed");
        assert_eq!(export.keys.keys().collect::<Vec<_>>(), ["/service/demo/leader"]);
        assert_eq!(export.keys["/service/demo/leader"].value, StoredValue::Text("pg1".to_owned()));
        let leader = &answer.keys["/service/demo/leader"];
        assert_eq!(leader.lease.as_deref(), Some("adf4238a-882b-9ddc-4a9d-5b6758e4159e"));
        assert_eq!(leader.revision, Some(9));
        assert_eq!(answer.keys["/service/demo/failover"].value, StoredValue::Text(String::new()));
    }

    #[test]
    fn what_is_cut_out_of_a_dump_may_lack_keys() {
        for cut in [
            r#"[{"Key":"service/demo/leader","Value":"cGcx"}]"#,
            r#"[{"key":"service/demo/leader","value":"cGcx"}]"#,
            r#"{"Key":"service/demo/leader","Flags":0,"Value":"cGcx","ModifyIndex":9}"#,
        ] {
            let dump = read_text(cut).expect("recognised").expect("well-formed");
            assert_eq!(dump.keys["/service/demo/leader"].value, StoredValue::Text("pg1".to_owned()), "{cut}");
            assert!(dump.incomplete.is_some(), "{cut}");
        }
        assert!(read_text(r#"[{"key":"some/thing","value":"cGcx"}]"#).is_none());
    }

    #[test]
    fn broken_or_something_else() {
        let broken = read_text(r#"[{"key":"service/demo/leader","flags":0,"value":"cG"}]"#);
        let reason = broken.expect("recognised").expect_err("broken").reason;
        assert_eq!(reason, "the value of service/demo/leader is not base64");
        assert!(read_text("[]").is_none());
        assert!(read_text(r#"[{"key":"a"}]"#).is_none());
    }
}
