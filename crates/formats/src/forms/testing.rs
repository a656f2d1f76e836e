//! What the tests of several forms share.

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::json;
use patrolint_model::syntax::tree::Node;

use crate::dump::{KeyDump, Malformed, StoredValue};

pub(crate) fn tree(text: &str) -> Node {
    json::parse(SourceId(0), text).expect("valid JSON")
}

/// Keys and values of a dump, or what is wrong with it.
pub(crate) fn keys(result: Option<Result<KeyDump, Malformed>>) -> Option<Result<Vec<(String, StoredValue)>, String>> {
    let keys = |dump: KeyDump| dump.keys.into_iter().map(|(path, key)| (path, key.value)).collect();
    result.map(|result| result.map(keys).map_err(|malformed| malformed.reason))
}

pub(crate) fn text(path: &str, value: &str) -> (String, StoredValue) {
    (path.to_owned(), StoredValue::Text(value.to_owned()))
}
