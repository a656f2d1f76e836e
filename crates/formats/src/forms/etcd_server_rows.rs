//! What a row of etcdctl says about a server, in whichever format it was printed.
//!
//! Source: etcd, etcdctl/ctlv3/command/ep_command.go and server/etcdserver/api/v3rpc/maintenance.go, `Status`, 3.4 to 3.6.

use patrolint_model::bounds::MAX_SERVERS;

use crate::dcs_server::DcsServer;
use crate::forms::content::Content;
use crate::forms::problem::Problem;

/// Errors by which a server refuses the user. It is up, but etcdctl has learned nothing else.
const DENIALS: [&str; 5] = [
    "permission denied",
    "user name is empty",
    "authentication failed",
    "invalid auth token",
    // `endpoint health` has already read a key when it asks for the alarms.
    "Unable to fetch the alarm list",
];

/// Of more client URLs than this, which no member has, the rest is left out.
const MAX_URLS: usize = 8;

/// A row of `endpoint status`.
pub(super) struct Status<'t> {
    pub endpoint: &'t str,
    pub id: Option<u64>,
    pub version: Option<&'t str>,
    pub is_leader: Option<bool>,
    pub is_learner: bool,
    pub database_bytes: Option<u64>,
    pub database_bytes_in_use: Option<u64>,
    pub quota_bytes: Option<u64>,
    /// Alarms and `etcdserver: no leader`.
    pub errors: &'t str,
}

/// The servers of one output.
pub(super) fn content(servers: Vec<DcsServer>) -> Result<Content, Problem> {
    // A majority of only some of them would mean nothing.
    if MAX_SERVERS < servers.len() {
        return Err(Problem::Exceeds(format!("it lists more than {MAX_SERVERS} servers")));
    }
    Ok(Content::Servers(servers))
}

/// A row of `member list`, which shows dead servers like any other. A member has no name and no client URL until it has started.
pub(super) fn member(id: Option<u64>, name: &str, peer_url: &str, client_urls: &[&str], is_learner: bool) -> DcsServer {
    let mut urls = client_urls.iter().filter(|url| !url.is_empty()).take(MAX_URLS).map(|url| (*url).to_owned());
    let server = DcsServer {
        id,
        name: Some(name.to_owned()).filter(|name| !name.is_empty()),
        is_learner,
        ..DcsServer::default()
    };
    let Some(endpoint) = urls.next() else {
        return DcsServer { endpoint: peer_url.to_owned(), error: Some("it has not started yet".to_owned()), ..server };
    };
    let reason =
        "a member list does not show whether a server is up; add the output of etcdctl endpoint health --cluster";
    DcsServer { endpoint, other_endpoints: urls.collect(), not_checked: Some(reason.to_owned()), ..server }
}

pub(super) fn status(row: Status<'_>) -> DcsServer {
    DcsServer {
        endpoint: row.endpoint.to_owned(),
        id: row.id,
        version: row.version.map(str::to_owned),
        is_leader: row.is_leader,
        is_learner: row.is_learner,
        database_bytes: row.database_bytes,
        database_bytes_in_use: row.database_bytes_in_use,
        // A server reports 0 if it is older than etcdctl, or has the default quota.
        quota_bytes: row.quota_bytes.filter(|bytes| 0 < *bytes),
        alarms: alarms(row.errors),
        error: row.errors.contains("no leader").then(|| "it has no leader".to_owned()),
        ..DcsServer::default()
    }
}

/// A row of `endpoint health`, or a request that failed. Not every `error` means that the server is down.
pub(super) fn health(endpoint: &str, error: Option<&str>) -> DcsServer {
    const MAX_ERROR_BYTES: usize = 200;
    let mut server = DcsServer { endpoint: endpoint.to_owned(), ..DcsServer::default() };
    let Some(error) = error.map(str::trim) else { return server };
    server.alarms = alarms(error);
    if let Some(denial) = DENIALS.into_iter().find(|denial| error.contains(denial)) {
        server.not_checked = Some(format!("etcdctl was refused ({denial}); run it with --user root"));
    } else if error.contains("rpc not supported for learner") {
        server.is_learner = true;
    } else if server.alarms.is_empty() {
        let error = if error.is_empty() { "it is unhealthy" } else { error };
        server.error = Some(error[..error.floor_char_boundary(MAX_ERROR_BYTES)].to_owned());
    }
    server
}

/// An ID as tables show it: in hexadecimal, without leading zeros.
pub(super) fn hexadecimal_id(text: &str) -> Option<u64> {
    // The gateway writes decimal numbers as strings; they are longer.
    if 16 < text.len() { text.parse().ok() } else { u64::from_str_radix(text, 16).ok() }
}

/// The alarms in `memberID:77 alarm:NOSPACE` and in `Active Alarm(s): NOSPACE`.
fn alarms(text: &str) -> Vec<String> {
    ["NOSPACE", "CORRUPT"].into_iter().filter(|name| text.contains(name)).map(str::to_owned).collect()
}
