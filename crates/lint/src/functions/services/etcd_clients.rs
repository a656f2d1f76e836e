//! Whether the nodes reach the etcd that is deployed with them.
//!
//! Source: patroni/dcs/etcd.py, `AbstractEtcdClientWithFailover._refresh_machines_cache`, 4.1.5; etcd 3.4.23, observed.

use core::net::IpAddr;

use patrolint_evidence::deployed::{DeployedNode, EtcdClient};
use patrolint_evidence::tools::is_loopback;
use patrolint_model::syntax::tree::Span;
use patrolint_repositories::services::etcd::Url;
use patrolint_repositories::services::{Host, Mention, Service, ServiceKind, Site, SiteKind, is_local};

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::services::{label, merged};

/// Why an address does not lead to etcd.
pub(super) struct Miss<'a> {
    /// `port`, `scheme` or `address`
    pub kind: &'static str,
    pub server: &'a Service,
    /// What the server listens on instead, and where that is set.
    pub listened: Url,
    pub span: Span,
}

/// The addresses of etcd that fail, as `kind`, `asked`, `listened`, `is_advertised`, `is_total` and `is_certain`.
pub(crate) fn unserved_addresses(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for cluster in &subject.scene.deployed {
        let of_node = |node: &DeployedNode<'_>| {
            let Some(client) = node.etcd_client() else { return Vec::new() };
            let failures = client.endpoints.iter().map(|(url, span)| failure(cluster.site, node, &client, url, *span));
            let failures: Vec<_> = failures.flatten().collect();
            let is_total = failures.len() == client.endpoints.len();
            // Of several servers on one machine, a folder may hold the file of only one.
            let is_sure = is_total || cluster.site.kind != SiteKind::Folder || !is_local(&client.endpoints[0].0.host);
            let with_extent = |(key, hit): (_, Hit)| (!is_total, key, hit.with("is_total", is_total));
            failures.into_iter().filter(|_| is_sure).map(with_extent).collect()
        };
        let mut failures: Vec<_> = cluster.nodes.iter().flat_map(of_node).collect();
        failures.sort_by_key(|(is_partial, ..)| *is_partial);
        hits.extend(merged(failures.into_iter().map(|(_, key, hit)| (key, hit))));
    }
    Ok(hits)
}

/// Why a node gets no answer through one of its endpoints, with the kind of that mistake.
fn failure(
    site: &Site,
    node: &DeployedNode<'_>,
    client: &EtcdClient,
    url: &Url,
    span: Span,
) -> Option<((&'static str, bool), Hit)> {
    let hit = |miss: &Miss<'_>, asked: &Url, span: Span, is_certain: bool, is_advertised: bool| {
        let own = label(miss.span, format!("etcd listens on {}", miss.listened));
        let labels = match (miss.kind, is_advertised) {
            ("address", false) => vec![own, label(span, "")],
            ("loopback", _) => vec![label(span, "")],
            _ => vec![label(span, ""), own],
        };
        let is_certain = is_certain && miss.server.is_certain && node.service.is_certain;
        let hit = Hit { labels, ..Hit::default() }.with("kind", miss.kind).with("is_advertised", is_advertised);
        let hit = hit.with("asked", asked.to_string().trim_start_matches("://")).with("is_certain", is_certain);
        ((miss.kind, is_advertised), hit.with("listened", miss.listened.to_string()))
    };
    if let Some(miss) = miss(site, node.host, url, "listen-client-urls") {
        return Some(hit(&miss, url, span, true, false));
    }
    // Patroni replaces its own list by the addresses that etcd advertises.
    let server = only_server(site, node.host, url).filter(|_| client.uses_proxies != Some(true))?;
    let (advertised, span) =
        (server.urls("advertise-client-urls")?, server.settings.get("advertise-client-urls")?.span);
    let has_own_server = site.resolve(node.host, "localhost").iter().flat_map(|host| &host.services).any(is_in_front);
    let advertised_miss = |url: &Url| match is_local(&url.host) && !has_own_server {
        true => Some(Miss { kind: "loopback", server, listened: url.clone(), span }),
        false => miss(site, node.host, url, "listen-client-urls"),
    };
    let misses: Vec<Miss<'_>> = advertised.iter().map(advertised_miss).collect::<Option<_>>()?;
    Some(hit(misses.first()?, advertised.first()?, span, client.uses_proxies.is_some(), true))
}

/// Whether a service may answer at an address of etcd.
fn is_in_front(service: &Service) -> bool {
    matches!(service.kind, ServiceKind::Etcd | ServiceKind::Haproxy)
}

/// The server at an address, if there is no doubt which one that is.
fn only_server<'a>(site: &'a Site, from: &Host, url: &Url) -> Option<&'a Service> {
    let services = site.resolve(from, &url.host).into_iter().flat_map(|host| &host.services);
    let may_answer = |it: &&Service| it.ports.is_empty() || it.ports.iter().any(|port| port.number == url.port);
    let mut servers = services.filter(|service| is_in_front(service)).filter(may_answer);
    servers.next().filter(|server| server.kind == ServiceKind::Etcd && servers.next().is_none())
}

/// Why the servers on the host of a URL do not answer there; `None` if one does, or if that is unknown.
pub(super) fn miss<'a>(site: &'a Site, from: &Host, url: &Url, setting: &str) -> Option<Miss<'a>> {
    let hosts = site.resolve(from, &url.host);
    let is_proxied = site.services(ServiceKind::Haproxy).any(|(host, proxy)| {
        let may_listen = !proxy.has_all_ports || proxy.ports.iter().any(|port| port.number == url.port);
        may_listen && hosts.iter().any(|own| own.network == host.network)
    });
    let mut misses = Vec::new();
    for host in hosts.into_iter().filter(|_| !is_proxied) {
        for server in host.services.iter().filter(|service| service.kind == ServiceKind::Etcd) {
            let (urls, span) = listened(server, setting)?;
            for listened in urls {
                let kind = mismatch(url, &listened, host.network != from.network)?;
                misses.push(Miss { kind, server, listened, span });
            }
        }
    }
    // The listener that comes closest explains most.
    misses
        .into_iter()
        .min_by_key(|miss| (miss.kind == "port", miss.kind == "address", is_loopback(&miss.listened.host)))
}

fn listened(server: &Service, setting: &str) -> Option<(Vec<Url>, Span)> {
    match server.settings.get(setting) {
        Some(own) => Some((server.urls(setting)?, own.span)),
        None => {
            let port = if setting == "listen-client-urls" { 2379 } else { 2380 };
            let span = ["name", "image"].into_iter().find_map(|name| server.settings.get(name))?.span;
            server.is_complete.then(|| (vec![Url::new("http", "localhost", port)], span))
        }
    }
}

/// What keeps a listener from answering at a URL of its host; `None` if it may answer.
fn mismatch(asked: &Url, listened: &Url, is_remote: bool) -> Option<&'static str> {
    let is_address = |url: &Url| url.host.parse::<IpAddr>().is_ok_and(|it| !it.is_unspecified());
    // On its own host, a name may resolve to a loopback address.
    let is_elsewhere = match (is_loopback(&asked.host), is_loopback(&listened.host)) {
        (false, true) => is_remote || is_address(asked),
        (true, false) => is_address(listened),
        _ => false,
    };
    if asked.port != listened.port {
        Some("port")
    } else if is_elsewhere {
        Some("address")
    } else {
        (!asked.scheme.is_empty() && asked.scheme != listened.scheme).then_some("scheme")
    }
}

/// The nodes that use the v2 API of servers that all lack it, with `version`, `is_removed`, `is_disabled` and `is_certain`.
pub(crate) fn missing_v2_api(subject: &Subject<'_>) -> Hits {
    let is_mentioned = subject.scene.snapshot.services.mentions.contains(&Mention::EtcdV2);
    let lacks_api = |server: &&Service| match server.settings.get("enable-v2") {
        _ if Some((3, 6)) <= server.version => true,
        Some(setting) => setting.text().is_some_and(|text| text.eq_ignore_ascii_case("false")),
        None => Some((3, 4)) <= server.version && (server.is_complete || !is_mentioned),
    };
    let mut hits = Vec::new();
    for cluster in &subject.scene.deployed {
        let of_node = |node: &DeployedNode<'_>| {
            let client = node.etcd_client().filter(|client| client.is_v2)?;
            let server = |(url, _): &(Url, Span)| only_server(cluster.site, node.host, url).filter(lacks_api);
            let servers: Vec<&Service> = client.endpoints.iter().map(server).collect::<Option<_>>()?;
            let server = *servers.first()?;
            let is_removed = Some((3, 6)) <= server.version;
            let switch = server.settings.get("enable-v2").filter(|_| !is_removed);
            let mut labels = vec![label(client.section, "")];
            labels.extend(switch.or(server.settings.get("image")).map(|setting| label(setting.span, "")));
            // Bitnami's image has defaults of its own.
            let is_default_known = server.text("image").is_none_or(|image| !image.contains("bitnami"));
            let is_certain = node.service.is_certain
                && (is_removed || servers.iter().all(|it| it.is_certain) && (switch.is_some() || is_default_known));
            let version = server.version.map(|(major, minor)| format!("{major}.{minor}")).unwrap_or_default();
            let hit = Hit { labels, ..Hit::default() }.with("version", version).with("is_removed", is_removed);
            Some(((), hit.with("is_disabled", switch.is_some()).with("is_certain", is_certain)))
        };
        hits.extend(merged(cluster.nodes.iter().filter_map(of_node)));
    }
    Ok(hits)
}
