//! The addresses that nodes publish.

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

/// The address that Patroni publishes for others, and what it comes from; without `connect_address` that is `listen`.
///
/// Source: patroni/api.py, `RestApiServer.reload_config`; patroni/postgresql/config.py,
/// `ConfigHandler.resolve_connection_addresses` and `_get_tcp_local_address`; 2.0.0 to 4.1.5.
pub(super) fn advertised<'a>(document: &'a Node, path: &[&str]) -> Option<(&'a Node, String)> {
    if let Some(node) = document.at(path).filter(|node| python::truthy(&node.value)) {
        return Some((node, node.as_str()?.to_owned()));
    }
    let node = match path {
        [section @ ("restapi" | "postgresql"), "connect_address"] => document.at(&[section, "listen"])?,
        _ => return None,
    };
    let listen = node.as_str()?;
    if path[0] == "restapi" {
        return Some((node, listen.to_owned()));
    }
    let (hosts, port) = listen.rsplit_once(':').unwrap_or((listen, "5432"));
    let hosts: Vec<&str> = hosts.split(',').map(str::trim).collect();
    let is_local = |host: &&str| matches!(host.to_lowercase().as_str(), "*" | "0.0.0.0" | "127.0.0.1" | "localhost");
    let host = if hosts.iter().any(is_local) { "localhost" } else { hosts[0] };
    Some((node, format!("{host}:{port}")))
}

/// Whether a host is the one that connects.
pub(super) fn is_loopback(host: &str) -> bool {
    host == "localhost" || host == "::1" || host.starts_with("127.")
}

/// The host of `host:port`, without brackets.
pub(crate) fn host(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim().trim_start_matches('[').trim_end_matches(']')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_hosts() {
        let check = |address: &str, expected: &str| assert_eq!(host(address), expected, "{address}");
        check("10.0.0.1:8008", "10.0.0.1");
        check("[::1]:8008", "::1");
        check("*:5432", "*");
        check("localhost", "localhost");
    }
}
