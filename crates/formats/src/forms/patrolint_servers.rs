//! The servers of the DCS, as patrolint itself writes them.

use patrolint_model::syntax::tree::{Node, Value};

use crate::dcs_server::DcsServer;
use crate::dump::{integer, unsigned};
use crate::forms::content::Content;
use crate::forms::patrolint_keys::texts;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "servers of a DCS, as patrolint wrote them",
    shape: Shape::Json,
    example: ("servers.json", r#"{"patrolint_servers":1,"servers":[]}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_servers(text.document()?).map(|servers| Ok(Content::Servers(servers)))
}

/// Reads servers; `None` if the document is something else.
pub fn read_servers(document: &Node) -> Option<Vec<DcsServer>> {
    document.get("patrolint_servers")?;
    let text = |server: &Node, name: &str| server.get(name).and_then(Node::as_str).map(str::to_owned);
    let server = |server: &Node| DcsServer {
        endpoint: text(server, "endpoint").unwrap_or_default(),
        name: text(server, "name"),
        version: text(server, "version"),
        is_leader: match server.get("is_leader").map(|node| &node.value) {
            Some(Value::Bool(is_leader)) => Some(*is_leader),
            _ => None,
        },
        database_bytes: unsigned(server.get("database_bytes")),
        database_bytes_in_use: unsigned(server.get("database_bytes_in_use")),
        quota_bytes: unsigned(server.get("quota_bytes")),
        alarms: texts(server.get("alarms")),
        latency_ms: unsigned(server.get("latency_ms")),
        clock_ahead_seconds: server
            .get("clock_ahead_seconds")
            .and_then(integer)
            .and_then(|ahead| i64::try_from(ahead).ok()),
        error: text(server, "error"),
        not_checked: text(server, "not_checked"),
        is_learner: server.get("is_learner").is_some_and(|node| matches!(node.value, Value::Bool(true))),
        ..DcsServer::default()
    };
    Some(document.get("servers").and_then(Node::as_sequence).unwrap_or_default().iter().map(server).collect())
}
