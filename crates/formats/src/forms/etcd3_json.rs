//! etcd's API v3 as JSON: `etcdctl get -w json` and answers of the `/v3/kv/range` gateway; also without their header, and the
//! items of `kvs` alone, as `jq` cuts them out. What was cut off is what shows whether all keys are there.

use patrolint_model::syntax::tree::Node;

use crate::dump;
use crate::dump::{DcsKind, DumpedKey, KeyDump, KeyPath, Malformed, StoredValue, base64, integer, unsigned};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, etcd3_alarms, keys, paths};

pub(super) const FORM: Form = Form {
    name: "the output of etcdctl -w json",
    shape: Shape::Json,
    example: (
        "dump.json",
        r#"{"header":{"cluster_id":1},"kvs":[{"key":"L3NlcnZpY2UvYS9zeW5j","value":"e30="}],"count":1}"#,
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    if etcd3_alarms::is_empty_list(text) {
        return None;
    }
    let dump = read_json(&text.documents).or_else(|| read_items(&text.documents, text.text))?;
    Some(keys(FORM.name, text.text, dump))
}

/// Reads `etcdctl get … -w json` or answers of `/v3/kv/range` (which write numbers as strings), one or several in a row.
///
/// `None` if the documents are something else.
fn read_json(documents: &[Node]) -> Option<Result<KeyDump, Malformed>> {
    let is_range_answer = |document: &Node| {
        let Some(mapping) = document.as_mapping() else { return false };
        let has_header = mapping.get("header").is_some_and(|header| header.get("cluster_id").is_some());
        let has_items =
            || mapping.get("kvs").and_then(Node::as_sequence).is_some_and(|items| items.iter().all(is_item));
        let is_known = |name: Option<&str>| matches!(name, Some("header" | "kvs" | "more" | "count"));
        (has_header || has_items()) && mapping.entries.iter().all(|entry| is_known(entry.key.as_str()))
    };
    if documents.is_empty() || !documents.iter().all(is_range_answer) {
        return None;
    }
    let mut dump = KeyDump::new(DcsKind::Etcd3, dump::Form::Native);
    let read = documents.iter().try_for_each(|document| range_answer(&mut dump, document));
    Some(read.map(|()| dump.without_empty_values()))
}

/// Adds one answer; etcd leaves an empty `value` out, so that names alone and empty values look alike.
fn range_answer(dump: &mut KeyDump, document: &Node) -> Result<(), Malformed> {
    dump.revision = dump.revision.max(unsigned(document.at(&["header", "revision"])));
    let items = match document.get("kvs") {
        Some(items) => items.as_sequence().ok_or_else(|| Malformed::at(items, "kvs is not a list"))?,
        None => &[],
    };
    for (index, item) in items.iter().enumerate() {
        add(dump, item, index)?;
    }
    match unsigned(document.get("count")) {
        Some(count) if items.len() as u64 != count => {
            dump.incomplete = Some(format!("it contains {} of {count} keys (--limit, --count-only)", items.len()));
        }
        // etcd leaves it out when it is 0.
        None if !items.is_empty() => {
            dump.incomplete = Some("its count is missing, so that it may lack keys".to_owned());
        }
        _ => {}
    }
    Ok(())
}

/// Adds an item of `kvs` as etcd writes it.
fn add(dump: &mut KeyDump, item: &Node, index: usize) -> Result<(), Malformed> {
    let what = format_args!("the key of item {} of kvs", index + 1);
    let key = item.get("key").ok_or_else(|| Malformed::at(item, format!("{what} is missing")))?;
    let Ok(path) = String::from_utf8(base64(key, what)?) else { return Ok(()) };
    let value = match item.get("value") {
        Some(value) => StoredValue::from_bytes(base64(value, format_args!("the value of {path}"))?),
        None => StoredValue::Text(String::new()),
    };
    insert(dump, &path, item, value)
}

fn insert(dump: &mut KeyDump, path: &str, item: &Node, value: StoredValue) -> Result<(), Malformed> {
    let mut key = DumpedKey::new(value);
    key.revision = unsigned(item.get("mod_revision"));
    key.lease = item.get("lease").and_then(lease_id);
    dump.insert(path, key)
}

/// Whether a document is an item of `kvs`, or what is left of one.
fn is_item(document: &Node) -> bool {
    let Some(mapping) = document.as_mapping() else { return false };
    let is_known =
        |name| matches!(name, Some("key" | "value" | "create_revision" | "mod_revision" | "version" | "lease"));
    mapping.get("key").is_some_and(|key| key.as_str().is_some())
        && 1 < mapping.entries.len()
        && mapping.entries.iter().all(|entry| is_known(entry.key.as_str()))
}

/// Reads items of `kvs` without what surrounds them: a list of them, or one after another. They may be decoded already; then it
/// is not known which store they come from.
fn read_items(documents: &[Node], text: &str) -> Option<Result<KeyDump, Malformed>> {
    let items = match documents {
        [list] if list.as_sequence().is_some() => list.as_sequence().unwrap_or_default(),
        items => items,
    };
    let path = |item: &Node| item.get("key").and_then(Node::as_str).map(str::to_owned);
    let is_decoded = |item: &Node| path(item).is_some_and(|path| path.starts_with('/'));
    let decoded_path = |item: &Node| match is_decoded(item) {
        true => path(item),
        false => String::from_utf8(base64(item.get("key")?, "a key").ok()?).ok(),
    };
    let is_patronis = |item: &Node| decoded_path(item).is_some_and(|path| KeyPath::parse(&path).is_some());
    (items.iter().all(is_item) && items.iter().any(is_patronis)).then_some(())?;
    let kind = if items.iter().any(is_decoded) { DcsKind::Unknown } else { DcsKind::Etcd3 };
    let mut dump = KeyDump::new(kind, dump::Form::Paths);
    dump.incomplete = Some("it is a part of a dump, so that it may lack keys".to_owned());
    let read = items.iter().enumerate().try_for_each(|(index, item)| match is_decoded(item) {
        true => insert(&mut dump, &path(item).unwrap_or_default(), item, paths::stored(item.get("value"), text)),
        false => add(&mut dump, item, index),
    });
    Some(read.map(|()| dump.without_empty_values()))
}

fn lease_id(node: &Node) -> Option<String> {
    integer(node).filter(|id| *id != 0).map(|id| id.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::testing::{keys, text, tree};

    const RANGE: &str = r#"{"header":{"cluster_id":1,"member_id":2,"revision":40,"raft_term":2},
        "kvs":[{"key":"L3NlcnZpY2UvZGVtby9sZWFkZXI=","create_revision":9,"mod_revision":9,"version":1,"value":"cGcx",
        "lease":8431761075644005643}],"count":1}"#;

    #[test]
    fn json_tells_key_value_revision_and_lease() {
        let dump = read_json(&[tree(RANGE)]).expect("recognised").expect("well-formed");
        assert_eq!((dump.kind, dump.form, dump.revision), (DcsKind::Etcd3, dump::Form::Native, Some(40)));
        let key = &dump.keys["/service/demo/leader"];
        assert_eq!(key.value, StoredValue::Text("pg1".to_owned()));
        assert_eq!((key.revision, key.lease.as_deref()), (Some(9), Some("8431761075644005643")));
        assert_eq!(dump.incomplete, None);
    }

    #[test]
    fn the_gateway_writes_numbers_as_strings() {
        let gateway = RANGE.replace(":9,", ":\"9\",").replace("8431761075644005643", "\"8431761075644005643\"");
        let gateway = gateway.replace(":40,", ":\"40\",").replace("\"count\":1", "\"count\":\"1\"");
        let native = read_json(&[tree(RANGE)]).expect("recognised").expect("well-formed");
        let dump = read_json(&[tree(&gateway)]).expect("recognised").expect("well-formed");
        assert_eq!((dump.keys, dump.revision, dump.incomplete), (native.keys, native.revision, native.incomplete));
    }

    #[test]
    fn json_may_be_empty_hold_names_alone_or_be_incomplete() {
        let empty = tree(r#"{"header":{"cluster_id":1,"revision":7}}"#);
        assert_eq!(keys(read_json(&[empty])), Some(Ok(Vec::new())));
        let empty = tree(r#"{"header":{"cluster_id":1,"revision":7},"kvs":[],"count":0}"#);
        assert_eq!(keys(read_json(&[empty])), Some(Ok(Vec::new())));
        let names = tree(&RANGE.replace("\"value\":\"cGcx\",", ""));
        assert!(read_json(&[names]).expect("recognised").expect("well-formed").has_only_names());
        let limited = tree(&RANGE.replace("\"count\":1", "\"more\":true,\"count\":6"));
        let dump = read_json(&[limited]).expect("recognised").expect("well-formed");
        assert_eq!(dump.incomplete.as_deref(), Some("it contains 1 of 6 keys (--limit, --count-only)"));
    }

    #[test]
    fn what_is_cut_out_of_a_dump_may_lack_keys() {
        let check = |cut: &str, kind: DcsKind, incomplete: Option<&str>| {
            let documents = crate::forms::json_documents::documents(cut).expect("valid JSON");
            let dump = read_json(&documents).or_else(|| read_items(&documents, cut));
            let dump = dump.expect("recognised").expect("well-formed");
            assert_eq!(dump.keys["/service/demo/leader"].value, StoredValue::Text("pg1".to_owned()), "{cut}");
            assert_eq!((dump.kind, dump.incomplete.as_deref()), (kind, incomplete), "{cut}");
        };
        let part = Some("it is a part of a dump, so that it may lack keys");
        let (start, end) =
            (RANGE.find("\"kvs\"").expect("it is there"), RANGE.find(",\"count\"").expect("it is there"));
        check(&format!("{{{}", &RANGE[start..]), DcsKind::Etcd3, None);
        let count = Some("its count is missing, so that it may lack keys");
        check(&format!("{}}}", &RANGE[..end]), DcsKind::Etcd3, count);
        check(&format!("{{{}}}", &RANGE[start..end]), DcsKind::Etcd3, count);
        let items = &RANGE[start + "\"kvs\":".len()..end];
        check(items, DcsKind::Etcd3, part);
        let item = items.trim_matches(['[', ']']);
        check(item, DcsKind::Etcd3, part);
        check(&format!("{item}\n{}", item.replace("L3NlcnZpY2UvZGVtby9sZWFkZXI=", "L3g=")), DcsKind::Etcd3, part);
        check(r#"[{"key":"L3NlcnZpY2UvZGVtby9sZWFkZXI=","value":"cGcx"}]"#, DcsKind::Etcd3, part);
        check(r#"{"key":"/service/demo/leader","value":"pg1"}"#, DcsKind::Unknown, part);
        check(
            r#"[{"key":"/service/demo/leader","value":"pg1"},{"key":"/service/demo/sync","value":{"leader":"pg1"}}]"#,
            DcsKind::Unknown,
            part,
        );
        for other in
            [r#"{"key":"a","value":"b"}"#, r#"[{"key":"/etc/hosts","value":""}]"#, r#"{"kvs":[{"a":1}]}"#, "{}", "[]"]
        {
            assert!(read_json(&[tree(other)]).or_else(|| read_items(&[tree(other)], other)).is_none(), "{other}");
        }
    }

    #[test]
    fn several_json_documents_are_one_dump() {
        let other = tree(&RANGE.replace("L3NlcnZpY2UvZGVtby9sZWFkZXI=", "L3NlcnZpY2Uvb3RoZXIvbGVhZGVy"));
        let both = keys(read_json(&[tree(RANGE), other]));
        assert_eq!(both, Some(Ok(vec![text("/service/demo/leader", "pg1"), text("/service/other/leader", "pg1")])));
        let other = tree(&RANGE.replace("cGcx", "cGcy"));
        let twice = "it contains /service/demo/leader twice, with different values".to_owned();
        assert_eq!(keys(read_json(&[tree(RANGE), other])), Some(Err(twice)));
    }

    #[test]
    fn broken_json_names_the_key() {
        let check = |from: &str, to: &str, reason: &str| {
            let found = keys(read_json(&[tree(&RANGE.replace(from, to))]));
            assert_eq!(found, Some(Err(reason.to_owned())), "{to}");
        };
        check("\"cGcx\"", "\"cGc!\"", "the value of /service/demo/leader is not base64");
        check("\"cGcx\"", "[]", "the value of /service/demo/leader is not a string");
        check("L3Nlcn", "L3N", "the key of item 1 of kvs is not base64");
        check("\"key\"", "\"kex\"", "the key of item 1 of kvs is missing");
        let foreign = tree(&RANGE.replace("cGcx", "/w=="));
        let value = ("/service/demo/leader".to_owned(), StoredValue::NotUtf8(0));
        assert_eq!(keys(read_json(&[foreign])), Some(Ok(vec![value])));
    }
}
