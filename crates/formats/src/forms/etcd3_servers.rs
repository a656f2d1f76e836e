//! Servers of etcd: `etcdctl endpoint status`, `endpoint health` and `member list`, with `-w json`.

use patrolint_model::syntax::tree::Node;

use crate::dcs_server::DcsServer;
use crate::dump::{is_true, unsigned};
use crate::forms::content::Content;
use crate::forms::etcd_server_rows::Status;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, etcd_server_rows as rows};

pub(super) const FORM: Form = Form {
    name: "servers of etcd",
    shape: Shape::Json,
    example: ("health.json", r#"[{"endpoint":"127.0.0.1:2379","health":true,"took":"6.55995ms"}]"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let documents = text.documents.iter().map(read_servers).collect::<Option<Vec<_>>>()?;
    let servers = documents.concat();
    (!servers.is_empty()).then(|| rows::content(servers))
}

/// Reads one of the three; `None` if the document is something else.
pub(super) fn read_servers(document: &Node) -> Option<Vec<DcsServer>> {
    match document.get("members") {
        Some(members) => {
            document.at(&["header", "cluster_id"]).and(members.as_sequence())?.iter().map(member).collect()
        }
        None => document.as_sequence()?.iter().map(|item| health(item).or_else(|| status(item))).collect(),
    }
}

fn member(item: &Node) -> Option<DcsServer> {
    // With `--hex` the ID is a string, and etcdctl 3.5 writes `clientURLS`.
    let id = item.get("ID")?;
    let id = id.as_str().map_or_else(|| unsigned(Some(id)), rows::hexadecimal_id);
    let urls = [texts(item.get("clientURLs")), texts(item.get("clientURLS"))].concat();
    let name = item.get("name").and_then(Node::as_str).unwrap_or_default();
    let peer = texts(item.get("peerURLs")).first().copied().unwrap_or_default();
    Some(rows::member(id, name, peer, &urls, is_true(item.get("isLearner"))))
}

fn health(item: &Node) -> Option<DcsServer> {
    let error = item.get("error").and_then(Node::as_str).unwrap_or_default();
    let is_healthy = is_true(Some(item.get("health")?));
    Some(rows::health(item.get("endpoint")?.as_str()?, (!is_healthy).then_some(error)))
}

fn status(item: &Node) -> Option<DcsServer> {
    let status = item.get("Status")?;
    let id = unsigned(status.at(&["header", "member_id"]));
    let leader = unsigned(status.get("leader"));
    Some(rows::status(Status {
        endpoint: item.get("Endpoint")?.as_str()?,
        id,
        version: status.get("version").and_then(Node::as_str),
        is_leader: id.map(|id| Some(id) == leader),
        is_learner: is_true(status.get("isLearner")),
        database_bytes: unsigned(status.get("dbSize")),
        database_bytes_in_use: unsigned(status.get("dbSizeInUse")),
        quota_bytes: unsigned(status.get("dbSizeQuota")),
        errors: &texts(status.get("errors")).join(", "),
    }))
}

fn texts(list: Option<&Node>) -> Vec<&str> {
    list.and_then(Node::as_sequence).unwrap_or_default().iter().filter_map(Node::as_str).collect()
}
