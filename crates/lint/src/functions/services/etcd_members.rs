//! Whether the etcd servers of a site can start and form one cluster.
//!
//! Source: etcd 3.4.23, etcdserver/config.go, `VerifyBootstrap`; etcdserver/api/membership, `NewMember`; observed.

use core::net::IpAddr;
use std::collections::BTreeSet;

use patrolint_evidence::tools::is_other_host;
use patrolint_repositories::services::etcd::{SHADOWED, Url};
use patrolint_repositories::services::{Host, Service, ServiceKind, Site};

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::services::etcd_clients::miss;
use crate::functions::services::{label, merged};

const CLUSTER: &str = "initial-cluster";
const PEER_URLS: &str = "initial-advertise-peer-urls";
const TOKEN: &str = "initial-cluster-token";

/// Each mistake as `kind`, with `name`, `own`, `other` and `is_certain`.
pub(crate) fn inconsistent_members(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for site in subject.scene.deployed.iter().map(|cluster| cluster.site) {
        let servers: Vec<(&Host, &Service)> = site.services(ServiceKind::Etcd).collect();
        let of_server = |(host, server): &(&Host, &Service)| {
            let (kind, hit) = refused_start(site, host, server)
                .or_else(|| unreachable_peer(site, host, server))
                .or_else(|| disagreement(server, &servers))?;
            let hit = hit.with("kind", kind).with("name", server.text("name").unwrap_or(&host.name));
            Some((kind, hit.with("is_certain", server.is_certain)))
        };
        hits.extend(merged(servers.iter().filter_map(of_server)));
    }
    Ok(hits)
}

/// A hit at these settings.
fn at(settings: &[(&Service, &str)], own: impl ToString, other: impl ToString) -> Hit {
    let labels = settings.iter().filter_map(|(server, name)| Some(label(server.settings.get(*name)?.span, "")));
    Hit { labels: labels.collect(), ..Hit::default() }.with("own", own.to_string()).with("other", other.to_string())
}

/// The members that a server expects, unless it finds them through discovery.
fn members(server: &Service) -> Option<Vec<(&str, Url)>> {
    server.initial_cluster().filter(|_| !server.settings.keys().any(|name| name.starts_with("discovery")))
}

fn refused_start(site: &Site, host: &Host, server: &Service) -> Option<(&'static str, Hit)> {
    if let Some(span) = server.syntax_error {
        return Some(("syntax", Hit::at(span, "").with("own", "").with("other", "")));
    }
    let shadowed = server.settings.keys().find_map(|name| Some((name, name.strip_prefix(SHADOWED)?)));
    if let Some((variable, flag)) = shadowed.filter(|_| Some((3, 4)) <= server.version) {
        let name = format!("ETCD_{}", flag.to_ascii_uppercase().replace('-', "_"));
        return Some(("shadowed", at(&[(server, variable), (server, flag)], name, flag)));
    }
    let (members, name) = (members(server)?, server.text("name")?);
    let listed: Vec<&Url> = members.iter().filter(|(own, _)| *own == name).map(|(_, url)| url).collect();
    let Some(first) = listed.first() else {
        let names: Vec<&str> = members.iter().map(|(name, _)| *name).collect();
        return Some(("name", at(&[(server, "name"), (server, CLUSTER)], name, names.join(", "))));
    };
    // etcd resolves both names before it compares them.
    let differs = |one: &Url, two: &Url| {
        let [own, other] = [one, two].map(|url| site.resolve(host, &url.host));
        let is_any = |url: &Url| url.host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified());
        let are_apart = !own.is_empty()
            && !other.is_empty()
            && own.iter().all(|own| other.iter().all(|other| own.network != other.network));
        let is_other = are_apart || is_any(one) != is_any(two) || is_other_host(&one.host, &two.host);
        (&one.scheme, one.port) != (&two.scheme, two.port) || is_other
    };
    let own = server.urls(PEER_URLS)?.into_iter().find(|own| listed.iter().all(|url| differs(own, url)))?;
    Some(("peer_url", at(&[(server, PEER_URLS), (server, CLUSTER)], own, first)))
}

fn unreachable_peer(site: &Site, host: &Host, server: &Service) -> Option<(&'static str, Hit)> {
    let (members, name) = (members(server)?, server.text("name")?);
    let (_, other) = members.iter().find(|(own, _)| *own != name)?;
    let peer = site.resolve(host, &other.host).first().copied().unwrap_or(host);
    let urls = members.iter().filter(|(own, _)| *own == name).map(|(_, url)| url);
    let misses: Vec<_> =
        urls.map(|url| Some((url, miss(site, peer, url, "listen-peer-urls")?))).collect::<Option<_>>()?;
    let (url, miss) = misses.first().filter(|(_, miss)| std::ptr::eq(miss.server, server))?;
    let mut hit = at(&[(server, CLUSTER)], &miss.listened, url);
    hit.labels.insert(0, label(miss.span, ""));
    Some(("peer_listener", hit))
}

/// The identity of a new cluster is computed from its peer URLs and its token, so all founders must have the same.
fn disagreement(server: &Service, servers: &[(&Host, &Service)]) -> Option<(&'static str, Hit)> {
    let is_founder =
        |server: &Service| server.settings.get("initial-cluster-state").is_none_or(|state| state.text() == Some("new"));
    let own = members(server).filter(|_| is_founder(server))?;
    let named = |name: &str| {
        let mut found = servers.iter().map(|(_, other)| *other).filter(|other| other.text("name") == Some(name));
        found.next().filter(|other| found.next().is_none() && is_founder(other))
    };
    named(server.text("name")?)?;
    let peers: Vec<&Service> = own.iter().filter_map(|(name, _)| named(name)).collect();
    let urls = |server: &Service| Some(members(server)?.into_iter().map(|(_, url)| url).collect::<BTreeSet<_>>());
    let has_other_urls = |one: &Service, two: &Service| urls(one).zip(urls(two)).is_some_and(|(one, two)| one != two);
    let has_other_token = |one: &Service, two: &Service| {
        one.settings.get(TOKEN).zip(two.settings.get(TOKEN)).is_some_and(|(one, two)| one.differs_from(two))
    };
    let odd = |differs: &dyn Fn(&Service, &Service) -> bool, setting: &str| {
        let others: Vec<&Service> = peers.iter().copied().filter(|peer| differs(server, peer)).collect();
        // The server that agrees with most of the others is not the one to correct.
        let other = *others.first().filter(|_| peers.len() <= 2 * others.len())?;
        Some(at(&[(server, setting), (other, setting)], setting, other.text("name")?))
    };
    let of_urls = odd(&has_other_urls, CLUSTER).map(|hit| ("cluster", hit));
    of_urls.or_else(|| odd(&has_other_token, TOKEN).map(|hit| ("token", hit)))
}
