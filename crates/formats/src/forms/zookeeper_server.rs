//! What a server of ZooKeeper answers to `srvr`, `stat` and `mntr`. An answer names neither the server nor the others.
//!
//! Source: ZooKeeper, server/command/StatCommand.java, MonitorCommand.java and AbstractFourLetterCommand.java, 3.8 and 3.9.

use crate::dcs_server::DcsServer;
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the status of a ZooKeeper server",
    shape: Shape::Text,
    example: ("srvr.txt", "This ZooKeeper instance is not currently serving requests\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let lines = || text.text.lines().map(str::trim).filter(|line| !line.is_empty());
    let is_status = |line: &str| line.starts_with("Zookeeper version: ") || line.starts_with("zk_version");
    // The command may stand above its answer.
    lines().take(2).any(|line| is_status(line) || has_no_majority(line)).then_some(())?;
    if !lines().any(has_no_majority) {
        return Some(Ok(Content::Unused("the status of a ZooKeeper server that works")));
    }
    let error = Some("it has lost contact with the majority of the servers".to_owned());
    Some(Ok(Content::Servers(vec![DcsServer { endpoint: "ZooKeeper".to_owned(), error, ..DcsServer::default() }])))
}

/// Whether a line shows that the server belongs to no quorum.
pub(super) fn has_no_majority(line: &str) -> bool {
    matches!(
        line.trim(),
        "This ZooKeeper instance is not currently serving requests" | "Mode: read-only" | "zk_server_state\tread-only"
    )
}
