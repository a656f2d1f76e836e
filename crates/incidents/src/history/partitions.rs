//! Counts the servers of etcd that fail: one that is cut off from its peers, or so many that no majority is left.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::Program;
use patrolint_logs::timeline::{LogEvent, Timeline};
use patrolint_logs::timing::ETCD_PROBE;

/// What one server logs while any server misses a peer.
#[derive(Default)]
struct Server<'e> {
    blamed: BTreeSet<&'e str>,
    complaints: Vec<usize>,
    last_logged: i64,
}

/// A failed read of the DCS, for which Patroni has tried every server that the logs name.
pub(crate) struct LostMajority<'e> {
    pub event: usize,
    /// The servers that accepted no connection.
    pub down: Vec<&'e str>,
    pub servers: usize,
}

/// A server without a majority accepts connections, and lets the requests time out. If none accepts one, the member can be cut off instead.
pub(crate) fn lost_majorities(timeline: &Timeline) -> Vec<LostMajority<'_>> {
    let has_url =
        |event: &&LogEvent| matches!(event.id, Some("patroni.dcs_server_failed" | "patroni.dcs_server_selected"));
    let servers = BTreeSet::from_iter(timeline.events.iter().filter(has_url).filter_map(|it| it.field("url")));
    let (mut found, mut last_failures) = (Vec::new(), BTreeMap::new());
    for (index, event) in timeline.events.iter().enumerate() {
        if let Some(url) = event.field("url").filter(|_| event.id == Some("patroni.dcs_server_failed")) {
            last_failures.insert((event.writer(), url), event);
        }
        if event.id != Some("patroni.dcs_silent") {
            continue;
        }
        let since = event.span().map(|(first, _)| first - timeline.timing.race());
        let failure =
            |url| last_failures.get(&(event.writer(), url)).filter(|it| since <= it.last_micros()).map(|it| (url, *it));
        let Some(failures) = servers.iter().map(|url| failure(*url)).collect::<Option<Vec<_>>>() else { continue };
        // A firewall that drops packets gives the same timeouts as a server that is down, so only an error counts.
        let is_refused = |it: &LogEvent| it.text.contains("NewConnectionError");
        let down = Vec::from_iter(failures.into_iter().filter(|(_, it)| is_refused(it)).map(|(url, _)| url));
        if 1 < down.len() && servers.len() <= 2 * down.len() && down.len() < servers.len() {
            found.push(LostMajority { event: index, down, servers: servers.len() });
        }
    }
    found
}

/// The events in which a server that is cut off blames its peers. Their logs blame only it.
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
                servers.retain(|_, it| first - it.last_logged < ETCD_PROBE)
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
    let is_witnessed = others.len() > 1 || others.iter().any(|other| start + ETCD_PROBE <= other.last_logged);
    if is_witnessed && others.iter().all(|other| other.blamed.is_disjoint(&alone.blamed)) {
        alone.complaints.clone()
    } else {
        Vec::new()
    }
}
