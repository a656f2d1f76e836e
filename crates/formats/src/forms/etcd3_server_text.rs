//! Servers of etcd as a terminal shows them: `etcdctl endpoint status`, `endpoint health`, `member list` and `cluster-health`, as
//! tables, fields and plain lines, or as JSON between the lines of standard error. Only standard error names a dead server.
//!
//! Source: etcd, etcdctl/ctlv3/command/printer*.go and ep_command.go, 3.4 to 3.6; etcdctl/ctlv2/command/cluster_health.go, 3.4.

use std::collections::BTreeMap;

use patrolint_model::bounds::MAX_SERVERS;

use crate::dcs_server::DcsServer;
use crate::forms::content::Content;
use crate::forms::etcd_server_rows::{Status, hexadecimal_id};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, etcd_server_rows as rows, etcd3_servers, json_documents};

pub(super) const FORM: Form = Form {
    name: "servers of etcd, as text",
    shape: Shape::Text,
    example: ("health.txt", "127.0.0.1:2379 is healthy: successfully committed proposal: took = 11.853206ms\n"),
    read,
};

/// More than any output about [`MAX_SERVERS`] takes.
const MAX_BYTES: usize = 4 << 20;

/// The columns of plain lines, which have no header. Releases before 3.4 end after the fifth, or go on with numbers.
const MEMBER_COLUMNS: &[&str] = &["ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER"];
const STATUS_COLUMNS: &[&str] = &["ENDPOINT", "ID", "VERSION", "DB SIZE", "IS LEADER", "IS LEARNER"];
const STATUS_COLUMNS_SINCE_3_6: &[&str] = &[
    "ENDPOINT",
    "ID",
    "VERSION",
    "STORAGE VERSION",
    "DB SIZE",
    "IN USE",
    "PERCENTAGE NOT IN USE",
    "QUOTA",
    "IS LEADER",
    "IS LEARNER",
];

/// Cells by the names of their columns.
type Row<'t> = BTreeMap<&'t str, String>;

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_servers(text.text)
}

/// Reads an output, or several in a row; `None`: one of its lines is not etcdctl's.
pub(super) fn read_servers(text: &str) -> Option<Result<Content, Problem>> {
    if MAX_BYTES < text.len() {
        return None;
    }
    let (mut servers, mut table, mut fields, mut json) = (Vec::new(), Vec::new(), Vec::new(), String::new());
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !is_message(line)) {
        if let Some(server) = plain_line(line) {
            servers.push(server);
        } else if line.starts_with(['|', '+']) {
            table.push(line);
        } else if let Some(field) = field(line) {
            fields.push(field);
        } else if !json.is_empty() || line.starts_with(['[', '{']) {
            json.push_str(line);
        } else {
            return None;
        }
    }
    servers.extend(of_tables(&table)?);
    servers.extend(of_fields(&fields));
    if !json.is_empty() {
        for document in json_documents::documents(&json).ok()? {
            servers.extend(etcd3_servers::read_servers(&document)?);
        }
    }
    if has_failed_handshake(text) && servers.iter().all(|server| server.error.is_some()) {
        for server in &mut servers {
            server.error = None;
            server.not_checked =
                Some("the TLS handshake of etcdctl failed; run it with --cacert, --cert and --key".to_owned());
        }
    }
    if servers.is_empty() {
        let is_error = text.lines().next().is_some_and(is_warning) && text.lines().all(is_message);
        return is_error.then_some(Err(Problem::Unknown("the error message of a command")));
    }
    Some(rows::content(servers))
}

/// Whether a text begins or ends with standard error.
pub(super) fn has_messages(text: &str) -> bool {
    let mut lines = text.trim().lines();
    lines.next().into_iter().chain(lines.next_back()).any(is_message)
}

/// Whether a line of a session begins such an output.
pub(super) fn begins(line: &str) -> bool {
    is_warning(line)
        || plain_line(line.trim()).is_some()
        || field(line.trim()).is_some_and(|(name, _)| is_first_field(name))
}

/// Whether a line of a session goes on with such an output.
pub(super) fn continues(line: &str) -> bool {
    let line = line.trim();
    let is_json =
        line == "[]" || ["[{\"Endpoint\"", "[{\"endpoint\"", "{\"header\""].iter().any(|start| line.starts_with(start));
    line.is_empty()
        || is_message(line)
        || begins(line)
        || field(line).is_some()
        || is_json
        || line.starts_with(['|', '+'])
}

fn is_first_field(name: &str) -> bool {
    matches!(name, "ClusterID" | "Endpoint")
}

/// Whether a line is one that the client library logs.
fn is_warning(line: &str) -> bool {
    line.starts_with("{\"level\":\"warn\"") && line.contains("retry_interceptor.go")
}

/// Whether a line adds nothing to the rows.
fn is_message(line: &str) -> bool {
    is_warning(line)
        || ["Error: ", "failed to check the health of member "].iter().any(|start| line.starts_with(start))
        || matches!(line, "cluster is healthy" | "cluster is degraded" | "cluster is unavailable")
}

/// Whether etcdctl lacked an authority or its certificate. The rows then show a timeout, as for a dead server.
fn has_failed_handshake(text: &str) -> bool {
    const CAUSES: [&str; 3] = ["signed by unknown authority", "tls: bad certificate", "tls: certificate required"];
    let mut warnings = text.lines().filter(|line| is_warning(line)).peekable();
    warnings.peek().is_some() && warnings.all(|line| CAUSES.iter().any(|cause| line.contains(cause)))
}

fn plain_line(line: &str) -> Option<DcsServer> {
    if let Some(failure) = line.strip_prefix("Failed to get the status of endpoint ") {
        let (endpoint, error) = failure.split_once(" (")?;
        return Some(rows::health(endpoint, Some(error.strip_suffix(')').unwrap_or(error))));
    }
    let (first, rest) = line.split_once(' ')?;
    if rest.starts_with("is healthy:") {
        return Some(rows::health(first, None));
    }
    if let Some(error) = rest.strip_prefix("is unhealthy:") {
        return Some(rows::health(first, Some(error)));
    }
    if first == "member" {
        return health_of_api_2(rest);
    }
    if first.ends_with(',') { values(line) } else { member_of_api_2(first.strip_suffix(':')?, rest) }
}

/// A line of `member list` or `endpoint status` without an option.
fn values(line: &str) -> Option<DcsServer> {
    let cells: Vec<&str> = line.split(", ").take(STATUS_COLUMNS_SINCE_3_6.len() + 1).collect();
    let is_id = |text: &str| 8 <= text.len() && hexadecimal_id(text).is_some();
    let columns = match cells.as_slice() {
        [id, "started" | "unstarted", _, _, _, ..] if is_id(id) => MEMBER_COLUMNS,
        [_, id, _, size, _, ..] if is_id(id) && bytes(size).is_some() => STATUS_COLUMNS,
        [_, id, _, _, size, ..] if is_id(id) && bytes(size).is_some() => STATUS_COLUMNS_SINCE_3_6,
        _ => return None,
    };
    let mut row: Row<'_> = columns.iter().copied().zip(cells.into_iter().map(str::to_owned)).collect();
    // The errors have commas themselves, and no other column can be mistaken for one.
    row.insert("ERRORS", line.split_once(' ')?.1.to_owned());
    of_row(&row)
}

/// `66a9635624063bb5: name=etcd1 peerURLs=… clientURLs=… isLeader=false`, or `66a9635624063bb5[unstarted]: peerURLs=…`
fn member_of_api_2(id: &str, settings: &str) -> Option<DcsServer> {
    let id = hexadecimal_id(id.trim_end_matches("[unstarted]"))?;
    let setting = |name: &str| settings.split(' ').find_map(|setting| setting.strip_prefix(name));
    let urls: Vec<&str> = setting("clientURLs=").unwrap_or_default().split(',').collect();
    let server = rows::member(Some(id), setting("name=").unwrap_or_default(), setting("peerURLs=")?, &urls, false);
    Some(DcsServer { is_leader: setting("isLeader=").and_then(|value| value.parse().ok()), ..server })
}

/// `66a9635624063bb5 is healthy: got healthy result from URL`, or `66a9635624063bb5 is unreachable: [URL URL] are all unreachable`
fn health_of_api_2(line: &str) -> Option<DcsServer> {
    let (id, verdict) = line.split_once(" is ")?;
    let (state, details) = verdict.split_once(": ")?;
    let error = match state {
        "healthy" => None,
        "unhealthy" => Some("it is unhealthy"),
        "unreachable" => Some("it is unreachable"),
        _ => return None,
    };
    let url = details.split([' ', '[', ']']).find(|word| word.contains("://"));
    Some(DcsServer { id: Some(hexadecimal_id(id)?), ..rows::health(url.unwrap_or(id), error) })
}

/// The rows of `-w table`; `None`: the lines are another table.
fn of_tables(lines: &[&str]) -> Option<Vec<DcsServer>> {
    let mut header: Vec<&str> = Vec::new();
    let mut found: Vec<Row<'_>> = Vec::new();
    for line in lines.iter().filter_map(|line| line.strip_prefix('|')) {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        if cells.contains(&"CLIENT ADDRS")
            || cells.contains(&"ENDPOINT") && (cells.contains(&"ID") || cells.contains(&"HEALTH"))
        {
            header = cells;
        } else if header.is_empty() {
            return None;
        } else if cells.first().is_some_and(|cell| cell.is_empty()) {
            // A cell of more than 30 characters is wrapped, so an alarm is always on a line of its own.
            let row = found.last_mut()?;
            for (name, cell) in header.iter().zip(cells).filter(|(_, cell)| !cell.is_empty()) {
                row.entry(name).or_default().extend([" ", cell]);
            }
        } else if found.len() <= MAX_SERVERS {
            found.push(header.iter().copied().zip(cells.into_iter().map(str::to_owned)).collect());
        }
    }
    found.iter().map(of_row).collect()
}

fn of_row(row: &Row<'_>) -> Option<DcsServer> {
    let cell = |name: &str| row.get(name).map(|cell| cell.trim());
    let (id, is_learner) = (cell("ID").and_then(hexadecimal_id), cell("IS LEARNER") == Some("true"));
    if let Some(urls) = cell("CLIENT ADDRS") {
        let urls: Vec<&str> = urls.split(',').map(str::trim).collect();
        return Some(rows::member(id, cell("NAME")?, cell("PEER ADDRS")?, &urls, is_learner));
    }
    let endpoint = cell("ENDPOINT")?;
    if let Some(health) = cell("HEALTH") {
        return Some(rows::health(endpoint, (health != "true").then(|| cell("ERROR").unwrap_or_default())));
    }
    Some(rows::status(Status {
        endpoint,
        id,
        version: cell("VERSION"),
        is_leader: cell("IS LEADER").and_then(|value| value.parse().ok()),
        is_learner,
        database_bytes: cell("DB SIZE").and_then(bytes),
        database_bytes_in_use: cell("IN USE").and_then(bytes),
        quota_bytes: cell("QUOTA").and_then(bytes),
        errors: cell("ERRORS").unwrap_or_default(),
    }))
}

/// Name and value on a line of `-w fields`.
pub(super) fn field(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.strip_prefix('"')?.split_once("\" :")?;
    name.bytes().all(|byte| byte.is_ascii_alphabetic()).then(|| (name, value.trim().trim_matches('"')))
}

/// The rows of `-w fields`. Each kind of row ends with another field.
fn of_fields(fields: &[(&str, &str)]) -> Vec<DcsServer> {
    let (mut servers, mut start) = (Vec::new(), 0);
    let mut is_member = false;
    for (index, (name, _)) in fields.iter().enumerate() {
        is_member |= *name == "PeerURL";
        let previous = index.checked_sub(1).map(|previous| fields[previous].0);
        let row = &fields[start..=index];
        let all = |wanted: &'static str| row.iter().filter(move |(name, _)| *name == wanted).map(|(_, value)| *value);
        let value = |wanted: &'static str| all(wanted).next_back();
        let number = |wanted: &'static str| value(wanted).and_then(|text| text.parse::<u64>().ok());
        // With `--hex` etcdctl 3.6 prints the IDs in hexadecimal.
        let id = |wanted: &'static str| number(wanted).or_else(|| value(wanted).and_then(hexadecimal_id));
        let text = |wanted: &'static str| value(wanted).unwrap_or_default();
        let server = match (*name, previous) {
            ("IsLearner", _) if is_member => {
                let urls: Vec<&str> = all("ClientURL").collect();
                rows::member(id("ID"), text("Name"), text("PeerURL"), &urls, text("IsLearner") == "true")
            }
            ("Error", Some("Took")) => {
                rows::health(text("Endpoint"), (text("Health") != "true").then(|| text("Error")))
            }
            ("Endpoint", Some("Errors")) => rows::status(Status {
                endpoint: text("Endpoint"),
                id: id("MemberID"),
                version: value("Version"),
                is_leader: Some(id("MemberID") == id("Leader")),
                is_learner: text("IsLearner") == "true",
                database_bytes: number("DBSize"),
                database_bytes_in_use: number("DBSizeInUse"),
                quota_bytes: number("DBSizeQuota"),
                errors: text("Errors"),
            }),
            _ => continue,
        };
        servers.push(server);
        (start, is_member) = (index + 1, false);
    }
    servers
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
