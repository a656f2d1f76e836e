//! The addresses of this machine, and whether a member could listen on those of its configuration. Nothing is sent.

use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, ToSocketAddrs, UdpSocket};

use serde_json::{Value, json};

use crate::host::node::{Node, Postmaster, SectionResult, list};
use crate::host::process::Process;

/// The name of this machine.
pub(crate) fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// Whether an address such as `10.0.0.1:5432` is one of this machine.
pub(crate) fn is_own_address(address: &str) -> bool {
    let (hosts, _) = split(address);
    hosts.into_iter().any(|host| {
        host.eq_ignore_ascii_case(&host_name())
            || (host, 0).to_socket_addrs().into_iter().flatten().any(|address| is_own_ip(address.ip()))
    })
}

/// Whether one of this machine's interfaces has this address.
pub(crate) fn is_own_ip(ip: IpAddr) -> bool {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    // Hosts that share a virtual address are often allowed to bind any address.
    match ip {
        _ if ip.is_loopback() => true,
        _ if ip.is_unspecified() => false,
        IpAddr::V4(ip) if read("/proc/sys/net/ipv4/ip_nonlocal_bind").trim() == "1" => {
            let routes = read("/proc/net/fib_trie");
            let mut after = routes.split("|-- ").filter_map(|leaf| leaf.strip_prefix(&format!("{ip}\n")));
            after.any(|kinds| kinds.contains("/32 host LOCAL"))
        }
        IpAddr::V6(ip) if read("/proc/sys/net/ipv6/ip_nonlocal_bind").trim() == "1" => {
            read("/proc/net/if_inet6").contains(&format!("{:032x}", ip.to_bits()))
        }
        _ => UdpSocket::bind((ip, 0)).is_ok(),
    }
}

/// The section `listeners`.
pub(crate) fn listeners(node: &Node) -> SectionResult {
    let mut entries: Vec<Value> = Vec::new();
    for setting in ["postgresql.listen", "restapi.listen"] {
        let Some(address) = node.settings.get(setting) else { continue };
        let (hosts, port) = split(address);
        let is_foreign = |host: &&str| {
            let bound = host.parse::<IpAddr>().map(|ip| UdpSocket::bind((ip, 0)));
            bound.is_ok_and(|bound| bound.is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable))
        };
        let socket = match setting {
            "postgresql.listen" => foreign_socket(node, &hosts, port.unwrap_or(5432)),
            _ => None,
        };
        let problem = if hosts.iter().all(is_foreign) { Some("not_local") } else { socket.as_ref().map(|_| "in_use") };
        let holder = socket.as_deref().and_then(holder);
        entries
            .push(json!({"what": setting, "address": problem.map(|_| address), "problem": problem, "holder": holder}));
    }
    Ok(Some(entries.into()))
}

/// The process that has the socket with this inode. Only root sees those of other users.
fn holder(inode: &str) -> Option<Value> {
    let link = format!("socket:[{inode}]");
    let holds = |it: &Process| list(it.path("fd")).iter().flat_map(fs::read_link).any(|it| it.as_os_str() == &*link);
    let process = Process::all().find(holds)?;
    Some(json!({"pid": process.0, "program": process.name()?}))
}

/// The inode of the socket on which another program listens where PostgreSQL would.
fn foreign_socket(node: &Node, hosts: &[&str], port: u16) -> Option<String> {
    // The table of sockets is long on a busy server, and it does not say whose a socket is.
    let may_be_own = |postmaster: Option<&Postmaster>| match postmaster {
        Some(postmaster) => postmaster.port.is_none_or(|own| own == port),
        None => node.data_dir.join("postmaster.pid").try_exists().unwrap_or(true),
    };
    if may_be_own(node.postmaster.as_ref()) {
        return None;
    }
    let table = fs::read_to_string("/proc/net/tcp").unwrap_or_default();
    let sockets: Vec<&str> = hosts.iter().map(|host| listener(&table, host, port)).collect::<Option<_>>()?;
    // PostgreSQL may have started meanwhile.
    sockets.first().filter(|_| !may_be_own(Postmaster::of(&node.data_dir).as_ref())).map(|it| (*it).to_owned())
}

/// The inode of a listening socket in `/proc/net/tcp` that conflicts with this IPv4 address.
fn listener<'t>(table: &'t str, host: &str, port: u16) -> Option<&'t str> {
    const LISTEN: &str = "0A";
    let ip: std::net::Ipv4Addr = if host == "*" { "0.0.0.0" } else { host }.parse().ok()?;
    let own = format!("{:08X}", u32::from_ne_bytes(ip.octets()));
    table.lines().find_map(|line| {
        let fields = Vec::from_iter(line.split_whitespace());
        let [_, local, _, LISTEN, ..] = fields[..] else { return None };
        let other = local.strip_suffix(&format!(":{port:04X}"))?;
        (ip.is_unspecified() || other == own || other == "00000000").then(|| fields.get(9).copied().unwrap_or_default())
    })
}

/// The hosts and the port of `host,host:port`.
fn split(address: &str) -> (Vec<&str>, Option<u16>) {
    let (hosts, port) = address.rsplit_once(':').map_or((address, None), |(hosts, port)| (hosts, port.parse().ok()));
    (hosts.split(',').map(|host| host.trim().trim_matches(['[', ']'])).collect(), port)
}
