//! The servers of Patroni's own Raft. They speak pickled Python, so only their ports are tried, and nothing is sent.

use std::io::ErrorKind;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::net::TcpStream;

use patrolint_formats::dcs_server::DcsServer;

use crate::client::address::Address;
use crate::client::settings::Limits;

/// Which of the configured servers accept a connection.
///
/// Every running Patroni is one of them. So if none accepts, this host is not admitted to their ports, and nothing is known.
pub(crate) async fn servers(addresses: &[Address], limits: Limits) -> Vec<DcsServer> {
    let addresses = addresses.iter().filter_map(Address::host_and_port).take(limits.servers);
    let mut servers = join_all(addresses.map(|(host, port)| server(host, port, limits.dcs))).await;
    if servers.iter().all(|server| server.error.is_some() || server.not_checked.is_some()) {
        for server in &mut servers {
            server.error = None;
            server
                .not_checked
                .get_or_insert_with(|| "this host reaches no Raft port; run patrolint on a member".to_owned());
        }
    }
    servers
}

/// Why Raft accepts no write, if that is so.
pub(crate) fn lost_majority(servers: &[DcsServer]) -> Option<String> {
    let (down, all) = (servers.iter().filter(|server| server.error.is_some()).count(), servers.len());
    (0 < down && all <= 2 * down).then(|| {
        format!("Raft has no majority, because {down} of {all} servers are down; the members show its last state")
    })
}

async fn server(host: &str, port: u16, timeout: Duration) -> DcsServer {
    let endpoint = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
    let error = match tokio::time::timeout(timeout, TcpStream::connect((host, port))).await {
        Ok(Ok(_)) => None,
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => Some("connection refused".to_owned()),
        Ok(Err(error)) if error.kind() == ErrorKind::PermissionDenied => {
            let reason = "this host forbids the connection; run patrolint as Patroni's user on a member";
            return DcsServer { endpoint, not_checked: Some(reason.to_owned()), ..DcsServer::default() };
        }
        Ok(Err(error)) => Some(format!("cannot connect: {error}")),
        Err(_) => Some(format!("no answer within {} s", timeout.as_secs_f64())),
    };
    DcsServer { endpoint, error, ..DcsServer::default() }
}
