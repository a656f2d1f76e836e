//! The keys that patrolint itself writes when it reads a live DCS: one form for every store.
//!
//! ```json
//! {"patrolint_keys": 1, "dcs": "etcd3", "revision": 29, "doubts": [],
//!  "keys": {"/service/demo/leader": {"value": "pg1", "revision": 12, "lease": "77", "ttl_seconds": 18}}}
//! ```

use patrolint_model::pod_owner::{Operator, PodOwner};
use patrolint_model::syntax::tree::{Node, Value};

use crate::dump;
use crate::dump::{DcsKind, DumpedKey, KeyDump, Malformed, StoredValue, integer, unsigned};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, keys};
use crate::stored::captures::stands_for_unconfirmed_keys;

pub(super) const FORM: Form = Form {
    name: "keys that patrolint read from a DCS",
    shape: Shape::Json,
    example: ("keys.json", r#"{"patrolint_keys":1,"dcs":"etcd3","keys":{"/service/demo/leader":{"value":"pg1"}}}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let document = text.document()?;
    document.get("patrolint_keys")?;
    Some(keys(FORM.name, text.text, read_keys(document)))
}

fn read_keys(document: &Node) -> Result<KeyDump, Malformed> {
    let kind = document.get("dcs").and_then(Node::as_str).and_then(DcsKind::of_section);
    let mut dump = KeyDump::new(kind.unwrap_or(DcsKind::Unknown), dump::Form::Native);
    dump.revision = unsigned(document.get("revision"));
    dump.doubts = texts(document.get("doubts"));
    dump.is_unconfirmed = match document.get("is_unconfirmed") {
        Some(stored) => matches!(stored.value, Value::Bool(true)),
        None => dump.doubts.iter().any(|doubt| stands_for_unconfirmed_keys(doubt)),
    };
    dump.incomplete = document.get("incomplete").and_then(Node::as_str).map(str::to_owned);
    let keys = document.get("keys").and_then(Node::as_mapping);
    for entry in keys.ok_or_else(|| Malformed::at(document, "keys is not an object"))?.effective() {
        let path = entry.key.as_str().unwrap_or_default();
        let value = match (entry.value.get("value"), unsigned(entry.value.get("not_utf8_from"))) {
            (Some(Node { value: Value::String(text), .. }), _) => StoredValue::Text(text.as_str().to_owned()),
            (None, Some(offset)) => StoredValue::NotUtf8(usize::try_from(offset).unwrap_or(usize::MAX)),
            _ => return Err(Malformed::at(&entry.value, format!("{path} has no value"))),
        };
        let mut key = DumpedKey::new(value);
        key.revision = unsigned(entry.value.get("revision"));
        key.lease = entry.value.get("lease").and_then(Node::as_str).map(str::to_owned);
        key.ttl_seconds = entry.value.get("ttl_seconds").and_then(integer).and_then(|ttl| i64::try_from(ttl).ok());
        let text = |name: &str| entry.value.get(name).and_then(Node::as_str);
        key.owner = PodOwner::new(text("operator").and_then(Operator::named), text("pod_set")).map(Box::new);
        dump.insert(path, key)?;
    }
    Ok(dump)
}

pub(super) fn texts(list: Option<&Node>) -> Vec<String> {
    let items = list.and_then(Node::as_sequence).unwrap_or_default();
    items.iter().filter_map(Node::as_str).map(str::to_owned).collect()
}
