//! Finds the etcd server that is cut off. Its own log blames all the others, and their logs blame only it.

use std::collections::{BTreeMap, BTreeSet};

use crate::logs::timeline::LogEvent;
use crate::parse::log::Program;
use crate::parse::log::stamp::SECOND;

/// etcd checks its peers every 5 s.
const PROBE_MICROS: i64 = 5 * SECOND;

/// What one server logs while any server misses a peer.
#[derive(Default)]
struct Server<'e> {
    blamed: BTreeSet<&'e str>,
    complaints: Vec<usize>,
    last_logged: i64,
}

/// The events in which a server that is cut off blames its peers.
pub(crate) fn of_isolated_servers(events: &[LogEvent]) -> BTreeSet<usize> {
    let (mut found, mut servers, mut missed, mut start) =
        (BTreeSet::new(), BTreeMap::<&str, Server<'_>>::new(), BTreeSet::new(), 0);
    for (index, event) in events.iter().enumerate().filter(|(_, event)| event.program == Some(Program::Etcd)) {
        let (Some(writer), Some(peer), Some((first, last))) = (event.writer(), event.field("peer"), event.span())
        else {
            continue;
        };
        start = if missed.is_empty() { first } else { start };
        match event.id {
            Some("etcd.peer_inactive") => _ = missed.insert((writer, peer)),
            Some("etcd.peer_stream_lost") if missed.is_empty() => {
                servers.retain(|_, it| first - it.last_logged < PROBE_MICROS)
            }
            Some("etcd.peer_stream_lost") => {}
            // For half a minute after a peer is back, the health check still logs its last error.
            Some("etcd.peer_unreachable") if missed.contains(&(writer, peer)) => {}
            Some("etcd.peer_active") if missed.remove(&(writer, peer)) && missed.is_empty() => {
                found.extend(isolated(&std::mem::take(&mut servers), start));
                continue;
            }
            _ => continue,
        }
        let own = servers.entry(writer).or_default();
        own.blamed.insert(peer);
        own.complaints.push(index);
        own.last_logged = own.last_logged.max(last);
    }
    found.extend(isolated(&servers, start));
    found
}

fn isolated(servers: &BTreeMap<&str, Server<'_>>, start: i64) -> Vec<usize> {
    let (alone, others): (Vec<&Server<'_>>, Vec<_>) = servers.values().partition(|it| it.blamed.len() > 1);
    let [alone] = alone[..] else { return Vec::new() };
    // A server that died just after another one has blamed that one.
    let is_witnessed = others.len() > 1 || others.iter().any(|other| start + PROBE_MICROS <= other.last_logged);
    if is_witnessed && others.iter().all(|other| other.blamed.is_disjoint(&alone.blamed)) {
        alone.complaints.clone()
    } else {
        Vec::new()
    }
}
