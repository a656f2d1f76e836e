//! The state of each server in the CSV of a running HAProxy.

use std::collections::{BTreeSet, HashMap};

use serde::{Deserialize, Serialize};

use crate::haproxy::words::{harmless_name, host_and_port};

/// Where a configuration offers its statistics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatisticsSource {
    /// The path of a Unix socket.
    Socket(String),
    /// A page that needs no password.
    Page {
        /// Its TCP port.
        port: u16,
        /// Its path, with a query if it has one.
        uri: String,
    },
}

/// A server as the running HAProxy has it.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ServerState {
    /// The name of its backend.
    pub backend: String,
    /// Its own name.
    pub name: String,
    /// `UP`, `DOWN`, `MAINT`, `DRAIN` or the like.
    pub status: String,
    /// It gets no sessions with 0.
    pub weight: Option<u32>,
    /// The result of its last health check, such as `L7STS`.
    pub check: Option<String>,
    /// Where its sessions go. A page shows that only with `stats show-legends`.
    pub host: Option<String>,
    /// The same for the port.
    pub port: Option<u16>,
}

/// The servers that `show servers state` has in DRAIN. `show stat` says only DOWN while its check fails, as that of a replica does.
fn drained(text: &str) -> BTreeSet<(&str, &str)> {
    const FORCED_OR_INHERITED: u32 = 0x08 | 0x10;
    let lines = text.lines().skip_while(|line| !line.starts_with("# be_id be_name "));
    let servers = lines.filter_map(|line| match Vec::from_iter(line.split(' '))[..] {
        [_, backend, _, name, _, _, flags, ..] if flags.parse::<u32>().ok()? & FORCED_OR_INHERITED != 0 => {
            Some((backend, name))
        }
        _ => None,
    });
    servers.collect()
}

/// The rows of the output of `show stat`, each by the names of its columns. Any other text has none.
fn rows(text: &str) -> impl Iterator<Item = HashMap<&str, &str>> {
    let mut lines = text.lines();
    let header = lines.next().unwrap_or_default().trim_start_matches("# ");
    lines.map(move |line| {
        let mut is_quoted = false;
        let cells = line.split(move |letter| {
            is_quoted ^= letter == '"';
            letter == ',' && !is_quoted
        });
        header.split(',').zip(cells).collect()
    })
}

/// The frontends and backends that were closed to all clients, with `disable frontend` or `unpublish backend`.
pub fn closed(text: &str) -> Vec<String> {
    let name = |row: HashMap<&str, &str>| {
        let is_closed = match (*row.get("svname")?, *row.get("status")?) {
            ("FRONTEND", status) => status == "PAUSED" || status == "STOP",
            ("BACKEND", status) => status.ends_with("(UNPUB)"),
            _ => false,
        };
        harmless_name(row.get("pxname")?).filter(|_| is_closed).map(str::to_owned)
    };
    rows(text).filter_map(name).collect()
}

/// The servers in the output of `show stat`.
pub fn servers(text: &str) -> Vec<ServerState> {
    let drained = drained(text);
    let server = |row: HashMap<&str, &str>| {
        let cell = |name: &str| row.get(name).copied();
        // A star marks a check that is running.
        let word =
            |name: &str| harmless_name(cell(name)?.trim_start_matches("* ").split(' ').next()?).map(str::to_owned);
        let (host, port) = host_and_port(cell("addr").unwrap_or_default());
        Some(ServerState {
            backend: word("pxname")?,
            name: word("svname").filter(|_| cell("type") == Some("2"))?,
            status: if drained.contains(&(cell("pxname")?, cell("svname")?)) {
                "DRAIN".to_owned()
            } else {
                word("status")?
            },
            weight: cell("weight")?.parse().ok(),
            check: word("check_status"),
            host,
            port,
        })
    };
    rows(text).filter_map(server).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_paused_frontend_and_an_unpublished_backend_are_closed() {
        let text = "# pxname,svname,status\na,FRONTEND,PAUSED\nb,FRONTEND,OPEN\nc,BACKEND,UP (UNPUB)\nd,BACKEND,UP\n";
        assert_eq!(super::closed(text), ["a", "c"]);
    }
    #[test]
    fn a_replica_in_drain_is_not_just_down() {
        let text = "# pxname,svname,status,weight,type\np,a,DOWN,1,2\np,b,DOWN,1,2\n\n1\n\
                    # be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state\n2 p 1 a - 0 8\n2 p 2 b - 0 0\n";
        assert_eq!(Vec::from_iter(super::servers(text).into_iter().map(|it| it.status)), ["DRAIN", "DOWN"]);
    }
}
