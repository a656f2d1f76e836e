//! What `patronictl list` and `topology` show, translated into the answer of `GET /cluster`, of which both are made.
//!
//! Source: patroni/ctl.py, `output_members`, 2.0.0 to 5.0.0.

use std::collections::HashSet;

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Value};

use crate::tools::is_loopback;

/// The unit in which patronictl shows lag, bytes.
const MEBIBYTE: i128 = 1 << 20;

/// Lag is rounded to the nearest MiB.
pub(super) const LAG_ROUNDING_BYTES: i128 = MEBIBYTE / 2;

/// The same members as `GET /cluster` shows them, but for positions that are rounded.
pub(super) fn as_cluster(list: &Node) -> Node {
    let rows = list.get("members").and_then(Node::as_sequence).unwrap_or_default();
    let hosts: Vec<String> = rows.iter().filter_map(|row| Some(host_and_port(row.get("host")?).0)).collect();
    let are_apart = hosts.len() == hosts.iter().collect::<HashSet<_>>().len();
    let common_site = list.as_mapping().and_then(|title| title.entry("site"));
    let members = Value::Sequence(rows.iter().map(|row| member(row, are_apart, common_site)).collect());
    let mut tree = list.clone();
    if let Some(shown) = tree.get_mut("members") {
        shown.value = members;
    }
    tree
}

/// A row as an entry of `members`. `are_apart`: every member has a host of its own. `common_site` is the site in the title.
fn member(row: &Node, are_apart: bool, common_site: Option<&Entry>) -> Node {
    let mut entries: Vec<Entry> = Vec::from_iter(common_site.cloned());
    for shown in row.entries() {
        let mut put = |name: &str, value: Value| {
            let key = Node { value: Value::String(name.into()), ..shown.key.clone() };
            entries.push(Entry { key, value: Node { value, ..shown.value.clone() }, merged: false });
        };
        let text = python::str(&shown.value.value);
        match shown.key.as_str().unwrap_or_default() {
            "member" => put("name", Value::String(text.into())),
            "role" => put("role", Value::String(text.to_lowercase().replace(' ', "_").into())),
            "site" if !text.is_empty() => put("site", Value::String(text.into())),
            "state" => put("state", shown.value.value.clone()),
            "tl" => put("timeline", shown.value.value.clone()),
            "host" => {
                let (host, port) = host_and_port(&shown.value);
                // Where the REST API listens is not shown; that it has an address is.
                // A loopback address is only where PostgreSQL listens.
                let name = row.get("member").map(|name| python::str(&name.value)).unwrap_or_default();
                let address = if are_apart && !is_loopback(&host) { &host } else { &name };
                put("api_url", Value::String(format!("http://{address}:8008/patroni").into()));
                put("host", Value::String(host.into()));
                put("port", Value::Int(port));
            }
            "pending_restart" => put("pending_restart", Value::Bool(true)),
            "pending_restart_reason" if shown.value.as_mapping().is_some() => {
                put("pending_restart_reason", shown.value.value.clone())
            }
            // `list -e` shows empty ones, too.
            "tags" if shown.value.as_mapping().is_some_and(|tags| tags.entries.is_empty()) => {}
            "scheduled_restart" | "tags" | "receive_lsn" | "replay_lsn" => {
                put(shown.key.as_str().unwrap_or_default(), shown.value.value.clone())
            }
            "lag_in_mb" => put("lag", in_bytes(&shown.value)),
            _ => {}
        }
    }
    entries.extend(position(row));
    Node { value: Value::Mapping(Mapping { entries }), ..row.clone() }
}

/// `lsn` and `lag`, which releases since 4.1.0 show for what is received and what is replayed: the farther of the two counts.
fn position(row: &Node) -> Vec<Entry> {
    let shown = |lsn: &str, lag: &str| {
        let mapping = row.as_mapping()?;
        let bytes = patrolint_formats::forms::psql::lsn(mapping.get(lsn)?.as_str()?)?;
        Some((bytes, mapping.entry(lsn)?, mapping.entry(lag)))
    };
    let positions = [shown("receive_lsn", "receive_lag"), shown("replay_lsn", "replay_lag")];
    let Some((_, lsn, lag)) = positions.into_iter().flatten().max_by_key(|(bytes, ..)| *bytes) else {
        return Vec::new();
    };
    let renamed = |entry: &Entry, name: &str, value: Value| super::renamed(entry, name, value);
    let mut entries = vec![renamed(lsn, "lsn", lsn.value.value.clone())];
    entries.extend(lag.map(|lag| renamed(lag, "lag", in_bytes(&lag.value))));
    entries
}

fn in_bytes(lag: &Node) -> Value {
    match lag.value {
        Value::Int(mebibytes) => Value::Int(python::saturated(mebibytes * MEBIBYTE)),
        // patronictl on Python 2 prints `61675.0`.
        Value::Float(mebibytes) if mebibytes.is_finite() => Value::Int(i128::from(mebibytes as i64) * MEBIBYTE),
        _ => lag.value.clone(),
    }
}

/// The host, and the port behind it, which is left out where all have the usual one.
fn host_and_port(host: &Node) -> (String, i128) {
    let text = python::str(&host.value);
    let split = text.rsplit_once(':').and_then(|(host, port)| Some((host.to_owned(), port.parse().ok()?)));
    split.unwrap_or((text, 5432))
}
