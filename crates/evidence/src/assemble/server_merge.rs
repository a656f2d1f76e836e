//! The servers of the DCS that several files name, each server once and with the worst that any file shows of it.
//!
//! `etcdctl member list` has the URLs that the servers advertise, `endpoint status` and `endpoint health` have the addresses as the
//! user typed them, and `endpoint health` has no IDs. The order of the files makes no difference.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;

use patrolint_formats::dcs_server::DcsServer;
use patrolint_model::bounds::MAX_SERVERS;

use crate::snapshot::dcs_servers::{host_and_port, is_local};

/// So many addresses of one server are remembered.
const MAX_SPELLINGS: usize = 16;

/// Merges the servers of files that belong to one cluster.
pub(super) fn merge(mut files: Vec<Vec<DcsServer>>) -> Vec<DcsServer> {
    files.iter_mut().for_each(|file| file.truncate(MAX_SERVERS));
    files.iter_mut().for_each(drop_shared_addresses);
    // The file that says most about who the servers are comes first.
    files.sort_by_cached_key(|file| {
        let with_id = file.iter().filter(|server| server.id.is_some()).count();
        let endpoints: Vec<String> = file.iter().map(|server| server.endpoint.clone()).collect();
        (Reverse((is_member_list(file), with_id, file.len())), endpoints)
    });
    let is_complete = files.first().is_some_and(|file| is_member_list(file));
    let mut known: Vec<DcsServer> = Vec::new();
    for file in files {
        // Servers that earlier files name, and this one does not so far.
        let mut unmatched: BTreeSet<usize> = (0..known.len()).collect();
        let mut strangers: Vec<DcsServer> = Vec::new();
        for server in file {
            if let Some(index) = position(&known, &server) {
                unmatched.remove(&index);
                absorb(&mut known[index], server);
            } else if let Some(index) = position(&strangers, &server) {
                absorb(&mut strangers[index], server);
            } else {
                strangers.push(server);
            }
        }
        // The faulty ones choose first.
        if !unmatched.is_empty() {
            strangers.sort_by_key(|server| server.error.is_none());
        }
        for stranger in strangers {
            let candidates =
                unmatched.iter().copied().filter(|index| may_be_same(&known[*index], &stranger, is_complete));
            match candidates.min_by_key(|index| distance(&known[*index], &stranger)) {
                Some(index) => {
                    unmatched.remove(&index);
                    absorb_unidentified(&mut known[index], stranger);
                }
                // A load balancer or a proxy that works is no further server.
                None if is_complete && stranger.id.is_none() && !has_fault(&stranger) && stranger.name.is_none() => {}
                None if known.len() < MAX_SERVERS => known.push(stranger),
                None => {}
            }
        }
    }
    known
}

/// Only the DCS's own list has the names of the servers.
fn is_member_list(file: &[DcsServer]) -> bool {
    file.iter().any(|server| server.name.is_some())
}

/// Removes the addresses that several members advertise, such as `http://127.0.0.1:2379`: they identify nobody.
fn drop_shared_addresses(file: &mut Vec<DcsServer>) {
    let owners = |url: &str, file: &[DcsServer]| -> BTreeSet<Option<u64>> {
        file.iter().filter(|server| endpoints(server).any(|own| own == url)).map(|server| server.id).collect()
    };
    let listed = file.clone();
    for server in file.iter_mut().filter(|server| !server.other_endpoints.is_empty()) {
        let mut own: Vec<String> =
            endpoints(server).filter(|url| owners(url, &listed).len() == 1).map(str::to_owned).collect();
        own.sort_by_key(|url| kind(url) == AddressKind::Unspecific);
        if !own.is_empty() {
            server.endpoint = own.remove(0);
            server.other_endpoints = own;
        }
    }
    // With `--cluster` etcdctl asks such an address once for each member, on a host where perhaps no server runs. A file may hold
    // several outputs, so the address is recognised by having been asked at least twice as often as any other.
    let asked: Vec<&str> =
        listed.iter().filter(|server| server.name.is_none()).map(|server| server.endpoint.as_str()).collect();
    let count = |url: &str| asked.iter().filter(|other| **other == url).count();
    let Some(most_asked) = asked.iter().copied().max_by_key(|url| count(url)) else { return };
    let next_count = asked.iter().copied().filter(|url| *url != most_asked).map(count).max();
    let stands_out = next_count.is_some_and(|next| (2 * next).max(3) <= count(most_asked));
    // Each member's own address is asked as well. Without those rows, somebody has only retried a dead server.
    let has_own_addresses = 2 * count(most_asked) <= asked.len();
    if stands_out && has_own_addresses && kind(most_asked) == AddressKind::Unspecific {
        file.retain(|server| server.id.is_some() || server.endpoint != most_asked);
    }
}

/// Finds a server by its ID, else by an address, else by its name.
fn position(known: &[DcsServer], server: &DcsServer) -> Option<usize> {
    let find = |is_same: &dyn Fn(&DcsServer) -> bool| {
        known.iter().position(|other| !has_other_id(other, server) && is_same(other))
    };
    let wanted: Vec<(String, &str)> = endpoints(server).filter(|url| !url.is_empty()).map(address).collect();
    let (host, _) = host_and_port(&server.endpoint);
    let is_named =
        |name: &str| server.name.as_deref() == Some(name) || host.split('.').next() == Some(&name.to_lowercase());
    find(&|other| other.id.is_some() && other.id == server.id)
        .or_else(|| find(&|other| endpoints(other).any(|url| wanted.contains(&address(url)))))
        // Consul lists a server with the port of its gossip or with that of Raft.
        .or_else(|| find(&|other| other.name.is_some() && other.name == server.name))
        .or_else(|| find(&|other| other.name.as_deref().is_some_and(is_named) && is_same_port(other, server)))
}

/// Whether two addresses that differ may still be those of one server.
fn may_be_same(known: &DcsServer, stranger: &DcsServer, is_complete: bool) -> bool {
    let (one, other) = (kind(&known.endpoint), kind(&stranger.endpoint));
    let is_same_host = address(&known.endpoint).0 == address(&stranger.endpoint).0;
    let is_other_spelling = one != other || one == AddressKind::Unspecific && !is_same_host;
    // A learner may have been added since the list was printed, and must not take the vote of a listed server.
    !has_other_id(known, stranger) && (!stranger.is_learner || known.is_learner) && (is_complete || is_other_spelling)
}

/// Ranks the servers that `stranger` may be, the likeliest first.
fn distance(known: &DcsServer, stranger: &DcsServer) -> u8 {
    let is_other_kind = endpoints(known).all(|url| kind(url) != kind(&stranger.endpoint));
    match (known.error.is_some(), stranger.error.is_some()) {
        // One dead server under its name and under its number.
        (true, true) if is_other_kind => 0,
        (true, _) => 3,
        (false, _) if known.not_checked.is_some() => 1,
        (false, _) => 2,
    }
}

/// Adds what another file shows of the same server.
fn absorb(known: &mut DcsServer, other: DcsServer) {
    known.id = known.id.or(other.id);
    known.name = known.name.take().or(other.name);
    known.version = known.version.take().or(other.version);
    known.is_leader = known.is_leader.or(other.is_leader);
    known.is_learner |= other.is_learner;
    known.database_bytes = known.database_bytes.max(other.database_bytes);
    known.database_bytes_in_use = known.database_bytes_in_use.max(other.database_bytes_in_use);
    known.quota_bytes = known.quota_bytes.or(other.quota_bytes);
    known.latency_ms = known.latency_ms.max(other.latency_ms);
    let clocks = known.clock_ahead_seconds.into_iter().chain(other.clock_ahead_seconds);
    known.clock_ahead_seconds = clocks.max_by_key(|seconds| seconds.unsigned_abs());
    known.error = known.error.take().or(other.error);
    // One file that shows its health is enough.
    known.not_checked = known.not_checked.take().and(other.not_checked);
    for alarm in other.alarms {
        if !known.alarms.contains(&alarm) {
            known.alarms.push(alarm);
        }
    }
    let is_new = kind(&other.endpoint) != AddressKind::Unspecific && !endpoints(known).any(|url| url == other.endpoint);
    if is_new && known.other_endpoints.len() < MAX_SPELLINGS {
        known.other_endpoints.push(other.endpoint);
    }
}

/// Counts a server as `known`, although it may be another of the listed ones. A report must not blame the wrong address.
fn absorb_unidentified(known: &mut DcsServer, stranger: DcsServer) {
    if stranger.error.is_some() && known.error.is_none() {
        known.other_endpoints.push(std::mem::replace(&mut known.endpoint, stranger.endpoint.clone()));
        known.name = None;
    }
    absorb(known, DcsServer { id: None, is_leader: None, ..stranger });
}

pub(super) fn has_fault(server: &DcsServer) -> bool {
    server.error.is_some() || !server.alarms.is_empty()
}

fn has_other_id(one: &DcsServer, other: &DcsServer) -> bool {
    one.id.zip(other.id).is_some_and(|(one, other)| one != other)
}

fn is_same_port(one: &DcsServer, other: &DcsServer) -> bool {
    host_and_port(&one.endpoint).1 == host_and_port(&other.endpoint).1
}

fn endpoints(server: &DcsServer) -> impl Iterator<Item = &str> {
    std::iter::once(&server.endpoint).chain(&server.other_endpoints).map(String::as_str)
}

/// Host and port in one spelling.
fn address(url: &str) -> (String, &str) {
    let (host, port) = host_and_port(url);
    (if host == "localhost" { "127.0.0.1".to_owned() } else { host }, port)
}

/// Two addresses of different kinds cannot be compared without a resolver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AddressKind {
    Numeric,
    Name,
    /// The host on which the command ran, or no address at all.
    Unspecific,
}

fn kind(url: &str) -> AddressKind {
    let (host, port) = host_and_port(url);
    if is_local(&host) || port.is_empty() {
        AddressKind::Unspecific
    } else if host.parse::<IpAddr>().is_ok() {
        AddressKind::Numeric
    } else {
        AddressKind::Name
    }
}
