//! The servers of Consul: `consul members`, `consul operator raft list-peers` and `GET /v1/operator/autopilot/health`.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use patrolint_model::bounds::MAX_SERVERS;
use patrolint_model::syntax::tree::{Node, Value};

use crate::consul_health::{autopilot_problem, gossip_problem};
use crate::dcs_server::DcsServer;
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

/// The answer of the API.
pub(super) const HEALTH: Form = Form {
    name: "the health of Consul's servers",
    shape: Shape::Json,
    example: ("health.json", r#"{"FailureTolerance":0,"Servers":[{"Address":"10.0.0.1:8300","Healthy":true}]}"#),
    read: read_health,
};

/// The tables of the program.
pub(super) const TABLE: Form = Form {
    name: "a list of Consul's servers",
    shape: Shape::Text,
    example: ("members.txt", "Node  Address  Status  Type  Build\nc1  10.0.0.1:8301  alive  server  1.7.3\n"),
    read: read_table,
};

const MEMBERS: [&str; 3] = ["Node", "Address", "Status"];
const PEERS: [&str; 5] = ["Node", "ID", "Address", "State", "Voter"];

/// Whether a line is the header of one of the tables.
pub(super) fn is_header(line: &str) -> bool {
    let begins_with = |names: &[&str]| line.split_whitespace().take(names.len()).eq(names.iter().copied());
    begins_with(&PEERS) || begins_with(&MEMBERS) && matches!(line.split_whitespace().nth(3), Some("Type" | "Tags"))
}

fn read_health(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let document = text.document()?;
    document.get("FailureTolerance")?;
    let servers = document.get("Servers")?.as_sequence()?.iter().take(MAX_SERVERS).map(of_autopilot);
    Some(Ok(Content::Servers(servers.collect::<Option<_>>()?)))
}

fn of_autopilot(server: &Node) -> Option<DcsServer> {
    let text = |name: &str| server.get(name).and_then(Node::as_str);
    let flag = |name: &str| server.get(name).map(|node| matches!(node.value, Value::Bool(true)));
    Some(DcsServer {
        version: text("Version").and_then(version),
        is_leader: flag("Leader"),
        is_learner: flag("Voter") == Some(false),
        error: autopilot_problem(text("SerfStatus").unwrap_or_default(), flag("Healthy")?),
        ..named(text("Name").unwrap_or_default(), text("Address")?)?
    })
}

fn read_table(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let mut lines = text.text.lines().filter(|line| !line.trim().is_empty());
    let header: Vec<&str> = lines.next().filter(|line| is_header(line))?.split_whitespace().collect();
    let (mut servers, mut datacenters) = (Vec::new(), BTreeSet::new());
    for line in lines {
        let row = Row { header: &header, cells: line.split_whitespace().collect() };
        if servers.len() == MAX_SERVERS {
            break;
        } else if header.starts_with(&PEERS) {
            servers.push(row.peer()?);
        } else if row.is_server()? {
            servers.push(row.member()?);
            datacenters.insert(row.cell("DC").or_else(|| row.tag("dc")));
        }
    }
    Some(Ok(match datacenters.len() {
        // `consul members -wan`
        2.. => Content::Unused("it lists the servers of several datacenters"),
        _ if servers.is_empty() => Content::Unused("it lists no server"),
        _ => Content::Servers(servers),
    }))
}

struct Row<'h, 't> {
    header: &'h [&'t str],
    cells: Vec<&'t str>,
}

impl<'t> Row<'_, 't> {
    fn cell(&self, column: &str) -> Option<&'t str> {
        self.cells.get(self.header.iter().position(|name| *name == column)?).copied()
    }

    /// Of `consul members -detailed`.
    fn tag(&self, name: &str) -> Option<&'t str> {
        self.cell("Tags")?.split(',').find_map(|tag| tag.strip_prefix(name)?.strip_prefix('='))
    }

    /// Raft's configuration lists a dead server as a follower.
    fn peer(&self) -> Option<DcsServer> {
        let is_leader = self.cell("State")? == "leader";
        let unknown = "consul operator raft list-peers does not show whether it runs; add the output of consul members";
        Some(DcsServer {
            is_leader: Some(is_leader),
            is_learner: self.cell("Voter")? == "false",
            not_checked: (!is_leader).then(|| unknown.to_owned()),
            ..named(self.cell("Node")?, self.cell("Address")?)?
        })
    }

    /// A server that has left stays in the list for days, but counts for no majority.
    fn is_server(&self) -> Option<bool> {
        let is_server = matches!(self.cell("Type").or_else(|| self.tag("role"))?, "server" | "consul");
        Some(is_server && self.cell("Status")? != "left")
    }

    fn member(&self) -> Option<DcsServer> {
        Some(DcsServer {
            version: self.cell("Build").or_else(|| self.tag("build")).and_then(version),
            is_learner: self.tag("nonvoter").or_else(|| self.tag("read_replica")) == Some("1"),
            error: gossip_problem(self.cell("Status")?),
            ..named(self.cell("Node")?, self.cell("Address")?)?
        })
    }
}

/// A server has one port for the gossip and another for Raft, so only its name is the same in all lists.
fn named(name: &str, address: &str) -> Option<DcsServer> {
    let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    let endpoint = address.parse::<SocketAddr>().ok()?.to_string();
    Some(DcsServer { endpoint, name: is_name.then(|| name.to_owned()), ..DcsServer::default() })
}

/// The numbers of a build such as `1.15.4+ent` or `1.7.3:8b4a3d95`.
fn version(build: &str) -> Option<String> {
    let numbers = build.split(|letter: char| letter != '.' && !letter.is_ascii_digit()).next()?;
    (!numbers.is_empty()).then(|| numbers.to_owned())
}
