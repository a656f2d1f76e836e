//! Whether the configuration of a proxy, a pooler or a virtual address is about a cluster. No name is ever resolved.

use std::net::IpAddr;

use serde_json::Value;

use patrolint_model::probe::Probe;

/// The port on which PgBouncer listens by default.
pub const POOLER_PORT: u16 = 6432;

/// Whether the file of another program is about the cluster with this scope, whose members' PostgreSQL is at these addresses.
pub(crate) fn is_about(probe: &Probe, scope: &str, member_addresses: &[(String, u16)]) -> bool {
    let Some((kind, facts)) = probe.sections.iter().next() else { return false };
    let items = |name: &str| facts[name].as_array().into_iter().flatten();
    let is_of_a_member = |address: &Value| {
        let Some((host, port)) = address.as_str().and_then(|address| address.rsplit_once(':')) else { return false };
        let port = port.parse::<u16>().ok();
        member_addresses.iter().any(|(member_host, member_port)| {
            let is_there = is_same_host(host, member_host);
            // A PgBouncer on a member reaches its PostgreSQL through a socket or the loopback interface.
            let is_local = kind == "pgbouncer" && is_loopback(host);
            (is_there || is_local) && port == Some(*member_port) || is_there && port == Some(POOLER_PORT)
        })
    };
    let is_scope = |name: &str| name.replace('_', "-").eq_ignore_ascii_case(&scope.replace('_', "-"));
    match kind.as_str() {
        "haproxy" | "pgbouncer" => items("addresses").any(is_of_a_member),
        "vip_manager" => {
            facts["dcs_type"] == "patroni" || facts["key"].as_str().is_some_and(|key| key.split('/').any(is_scope))
        }
        "pgbackrest" => items("catalogs").any(|catalog| catalog["name"].as_str().is_some_and(is_scope)),
        "walg" => false,
        _ => true,
    }
}

/// Whether two names or IP addresses are known to mean the same host. A name without a domain equals that name in any domain.
pub fn is_same_host(one: &str, other: &str) -> bool {
    match (one.parse::<IpAddr>(), other.parse::<IpAddr>()) {
        (Ok(one), Ok(other)) => one == other,
        (Err(_), Err(_)) => {
            let (one, other) = (one.trim_end_matches('.'), other.trim_end_matches('.'));
            let is_short_for =
                |short: &str, long: &str| long.split('.').next().is_some_and(|it| it.eq_ignore_ascii_case(short));
            one.eq_ignore_ascii_case(other) || is_short_for(one, other) || is_short_for(other, one)
        }
        _ => [one, other].iter().all(|host| matches!(*host, "localhost" | "127.0.0.1" | "::1")),
    }
}

/// Whether two hosts are known to differ. Only IP addresses can show that, because a host can have many names.
pub fn is_other_host(one: &str, other: &str) -> bool {
    match (one.parse::<IpAddr>(), other.parse::<IpAddr>()) {
        (Ok(one), Ok(other)) => {
            one != other && one.is_ipv4() == other.is_ipv4() && one.is_loopback() == other.is_loopback()
        }
        _ => false,
    }
}

/// Whether a host is a name, and no IP address.
pub fn is_name(host: &str) -> bool {
    host.parse::<IpAddr>().is_err() && host != "localhost"
}

/// Whether a host means the machine on which it is used.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn hosts_are_compared_without_resolving_them() {
        assert!(is_same_host("PG1", "pg1.example.com.") && is_same_host("localhost", "127.0.0.1"));
        assert!(!is_same_host("pg1.a.example", "pg1.b.example") && !is_same_host("10", "10.0.0.1"));
        assert!(is_other_host("10.0.0.1", "10.0.0.2"));
        assert!(!is_other_host("10.0.0.1", "pg1") && !is_other_host("10.0.0.1", "127.0.0.1"));
    }

    #[test]
    fn files_about_something_else() {
        let is = |kind, facts| is_about(&Probe::of_tool(kind, facts), "demo", &[("10.0.0.1".to_owned(), 5432)]);
        assert!(is("haproxy", json!({"addresses": ["10.0.0.1:6432"]})));
        assert!(!is("haproxy", json!({"addresses": ["10.0.0.1:5433", "10.0.0.2:5432"]})));
        assert!(is("pgbouncer", json!({"addresses": ["localhost:5432"]})));
        assert!(is("vip_manager", json!({"key": "/db/demo/leader"})));
        assert!(!is("vip_manager", json!({"key": "/service/demo2/leader"})));
    }
}
