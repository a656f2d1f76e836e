//! Servers of etcd as people print them: `etcdctl endpoint status`, `endpoint health` and `member list`, as tables, fields
//! and plain lines.
//!
//! Source: etcd, etcdctl/ctlv3/command/printer_table.go, printer_simple.go and printer_fields.go, 3.4 to 3.6.

use std::collections::BTreeMap;

use crate::input::bounds::MAX_SERVERS;
use crate::parse::dump::DcsServer;
use crate::parse::forms::content::Content;
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "servers of etcd, as text",
    shape: Shape::Text,
    example: ("health.txt", "http://10.0.0.1:2379 is healthy: successfully committed proposal: took = 2.1ms\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let servers = table(text.text).or_else(|| fields(text.text)).or_else(|| lines(text.text))?;
    // A majority of only some of them would mean nothing.
    Some(match servers.len() <= MAX_SERVERS {
        true => Ok(Content::Servers(servers)),
        false => Err(Problem::Exceeds(format!("it lists more than {MAX_SERVERS} servers"))),
    })
}

/// A table with a column for each field, which `-w table` prints.
fn table(text: &str) -> Option<Vec<DcsServer>> {
    let mut rows = text.lines().map(str::trim).filter(|line| line.starts_with('|'));
    let cells = |line: &str| line.trim_matches('|').split('|').map(|cell| cell.trim().to_owned()).collect::<Vec<_>>();
    let header = cells(rows.next()?);
    let is_of_etcd = header.iter().any(|name| matches!(name.as_str(), "ENDPOINT" | "CLIENT ADDRS"));
    is_of_etcd.then_some(())?;
    let server = |line: &str| {
        let row: BTreeMap<&str, String> = header.iter().map(String::as_str).zip(cells(line)).collect();
        let cell = |name: &str| row.get(name).filter(|text| !text.is_empty()).cloned();
        let endpoint = cell("ENDPOINT").or_else(|| cell("CLIENT ADDRS"))?;
        Some(DcsServer {
            endpoint: endpoint.split(',').next().unwrap_or_default().to_owned(),
            name: cell("NAME"),
            version: cell("VERSION"),
            is_leader: cell("IS LEADER").map(|is_leader| is_leader == "true"),
            database_bytes: cell("DB SIZE").and_then(|size| bytes(&size)),
            alarms: cell("ERRORS").iter().flat_map(|errors| alarms(errors)).collect(),
            error: cell("HEALTH")
                .filter(|health| health == "false")
                .map(|_| cell("ERROR").unwrap_or("unhealthy".to_owned())),
            ..DcsServer::default()
        })
    };
    let servers: Vec<DcsServer> = rows.take(MAX_SERVERS + 1).filter_map(server).collect();
    (!servers.is_empty()).then_some(servers)
}

/// `"Name" : value` on each line, which `-w fields` prints; a server ends with its endpoint.
fn fields(text: &str) -> Option<Vec<DcsServer>> {
    let mut servers = Vec::new();
    let mut server = DcsServer::default();
    let (mut own, mut leader) = (None, None);
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let (name, value) = line.trim().strip_prefix('"')?.split_once("\" : ")?;
        let value = value.trim_matches('"');
        match name {
            "MemberID" => own = Some(value.to_owned()),
            "Leader" => leader = Some(value.to_owned()),
            "Version" => server.version = Some(value.to_owned()),
            "DBSize" => server.database_bytes = value.parse().ok(),
            "DBSizeInUse" => server.database_bytes_in_use = value.parse().ok(),
            "Errors" => server.alarms = alarms(value),
            "Endpoint" if servers.len() <= MAX_SERVERS => {
                server.endpoint = value.to_owned();
                server.is_leader = own.take().zip(leader.take()).map(|(own, leader)| own == leader);
                servers.push(std::mem::take(&mut server));
            }
            _ => {}
        }
    }
    (!servers.is_empty()).then_some(servers)
}

/// Lines of `endpoint health`, `endpoint status` and `member list` without an option.
fn lines(text: &str) -> Option<Vec<DcsServer>> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let servers: Option<Vec<DcsServer>> = lines.take(MAX_SERVERS + 1).map(server).collect();
    servers.filter(|servers| !servers.is_empty())
}

fn server(line: &str) -> Option<DcsServer> {
    let of = |endpoint: &str| DcsServer { endpoint: endpoint.to_owned(), ..DcsServer::default() };
    if let Some((endpoint, _)) = line.split_once(" is healthy:") {
        return Some(of(endpoint));
    }
    if let Some((endpoint, reason)) = line.split_once(" is unhealthy:") {
        return Some(DcsServer { error: Some(reason.trim().to_owned()), ..of(endpoint) });
    }
    let parts: Vec<&str> = line.split(", ").collect();
    let is_number = |text: &str| 8 <= text.len() && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    match parts.as_slice() {
        // member list: number, state, name, URLs for peers, URLs for clients, whether it learns
        [id, "started", name, _, client, ..] if is_number(id) => {
            let endpoint = client.split(',').next().unwrap_or_default();
            Some(DcsServer { name: Some((*name).to_owned()), ..of(endpoint) })
        }
        // endpoint status: URL, number, version, size, whether it leads, …
        [endpoint, id, version, size, is_leader, ..] if is_number(id) && version.contains('.') => Some(DcsServer {
            version: Some((*version).to_owned()),
            database_bytes: bytes(size),
            is_leader: is_leader.parse().ok(),
            alarms: parts.last().map_or_else(Vec::new, |errors| alarms(errors)),
            ..of(endpoint)
        }),
        _ => None,
    }
}

/// `20 kB`, `2.1 GB`
fn bytes(text: &str) -> Option<u64> {
    let (number, unit) = text.split_once(' ')?;
    let factor = match unit {
        "B" => 1.0,
        "kB" => 1e3,
        "MB" => 1e6,
        "GB" => 1e9,
        _ => return None,
    };
    Some((number.parse::<f64>().ok()? * factor) as u64)
}

/// The names of alarms, as in `memberID:77 alarm:NOSPACE`.
fn alarms(text: &str) -> Vec<String> {
    let names =
        text.split("alarm:").skip(1).filter_map(|rest| rest.split(|letter: char| !letter.is_ascii_alphabetic()).next());
    names.filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_way_to_print_them() {
        let check = |text: &str, expect: DcsServer| {
            let servers = table(text).or_else(|| fields(text)).or_else(|| lines(text));
            assert_eq!(servers, Some(vec![expect]), "{text}");
        };
        let endpoint = || "http://10.0.0.1:2379".to_owned();
        let status = DcsServer {
            endpoint: endpoint(),
            version: Some("3.5.16".to_owned()),
            is_leader: Some(true),
            database_bytes: Some(20_000),
            alarms: vec!["NOSPACE".to_owned()],
            ..DcsServer::default()
        };
        check(
            "+---+\n|       ENDPOINT       |        ID        | VERSION | DB SIZE | IS LEADER | IS LEARNER | ERRORS |\n+---+\n\
             | http://10.0.0.1:2379 | 8e9e05c52164694d |  3.5.16 |   20 kB |      true |      false | memberID:7 alarm:NOSPACE |\n+---+\n",
            status.clone(),
        );
        check(
            "http://10.0.0.1:2379, 8e9e05c52164694d, 3.5.16, 20 kB, true, false, 2, 7, 7, memberID:7 alarm:NOSPACE\n",
            status.clone(),
        );
        check(
            "\"ClusterID\" : 1\n\"MemberID\" : 7\n\"Version\" : \"3.5.16\"\n\"DBSize\" : 20000\n\"Leader\" : 7\n\
             \"Errors\" : \"memberID:7 alarm:NOSPACE\"\n\"Endpoint\" : \"http://10.0.0.1:2379\"\n",
            status,
        );
        let named = DcsServer { endpoint: endpoint(), name: Some("e1".to_owned()), ..DcsServer::default() };
        check("8e9e05c52164694d, started, e1, http://10.0.0.1:2380, http://10.0.0.1:2379, false\n", named);
        let error = Some("failed to commit proposal: context deadline exceeded".to_owned());
        check(
            "http://10.0.0.1:2379 is unhealthy: failed to commit proposal: context deadline exceeded\n",
            DcsServer { endpoint: endpoint(), error, ..DcsServer::default() },
        );
        assert_eq!(lines("scope, demo, 1.2, x, y"), None);
    }
}
