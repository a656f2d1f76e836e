//! Whether something listens where the databases of PgBouncer lead.

use serde::Deserialize;

use patrolint_evidence::deployed::DeployedCluster;
use patrolint_formats::forms::pgbouncer::Database;
use patrolint_repositories::services::{Host, ServiceKind, SiteKind, is_local};

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::services::{label, merged};

/// So many databases of one PgBouncer are compared.
const MAX_DATABASES: usize = 100;

/// The ports on a host.
struct Listeners {
    postgres: Vec<u16>,
    haproxy: Vec<u16>,
}

/// Each address without a listener, as `database`, `host`, `port`, `program`, `ports` and `is_certain`.
pub(crate) fn unserved_databases(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for cluster in &subject.scene.deployed {
        let mut found = Vec::new();
        for (host, pooler) in cluster.site.services(ServiceKind::Pgbouncer) {
            let databases = pooler.file.iter().flat_map(|file| file.pooler["databases"].as_array()).flatten();
            for database in databases.take(MAX_DATABASES).filter_map(|it| Database::deserialize(it).ok()) {
                let [target] = database.hosts.as_slice() else { continue };
                let Some(setting) = pooler.settings.get(&format!("database {}", database.name)) else { continue };
                let Some(Listeners { postgres, haproxy }) = listeners(cluster, host, target) else { continue };
                let own = pooler.ports.iter().map(|port| &port.number);
                if postgres.iter().chain(&haproxy).chain(own).any(|port| *port == database.port) {
                    continue;
                }
                let (program, ports) =
                    if postgres.is_empty() { ("HAProxy", haproxy) } else { ("PostgreSQL", postgres) };
                // Outside a container, something that the repository does not show may listen there.
                let is_certain = pooler.is_certain && cluster.site.kind == SiteKind::Compose;
                let hit = Hit { labels: vec![label(setting.span, "")], ..Hit::default() };
                let hit = hit.with("database", database.name.as_str()).with("host", target.as_str());
                let hit = hit.with("port", database.port).with("program", program).with("is_certain", is_certain);
                found.push((database.port, hit.with("ports", ports)));
            }
        }
        hits.extend(merged(found));
    }
    Ok(hits)
}

/// What a pooler can connect to under a name; `None` unless all of it is known.
fn listeners(cluster: &DeployedCluster<'_>, from: &Host, name: &str) -> Option<Listeners> {
    let is_folder = cluster.site.kind == SiteKind::Folder;
    let mut hosts = cluster.site.resolve(from, name);
    let named =
        cluster.nodes.iter().filter(|it| !is_local(name) && cluster.names_of(it, from).iter().any(|own| own == name));
    hosts.extend(named.map(|node| node.host));
    let (mut postgres, mut haproxy) = (Vec::new(), Vec::new());
    for service in hosts.iter().flat_map(|host| &host.services).filter(|it| it.kind == ServiceKind::Patroni) {
        let node = cluster.nodes.iter().find(|node| std::ptr::eq(node.service, service) && service.is_certain)?;
        postgres.push(node.address(&["postgresql", "listen"])?.1);
        let published = node.address(&["postgresql", "connect_address"]).filter(|_| !cluster.is_container(node));
        postgres.extend(published.map(|(_, port, _)| port));
    }
    for (host, proxy) in cluster.site.services(ServiceKind::Haproxy) {
        // In a folder, a proxy may be on any of the hosts.
        if hosts.iter().any(|own| own.network == host.network && (!is_folder || !postgres.is_empty())) {
            (proxy.has_all_ports && proxy.is_certain).then_some(())?;
            haproxy.extend(proxy.ports.iter().map(|port| port.number));
        }
    }
    let poolers = hosts.iter().filter(|host| !std::ptr::eq(**host, from)).flat_map(|host| &host.services);
    let has_other_pooler = poolers.into_iter().any(|service| service.kind == ServiceKind::Pgbouncer);
    postgres.dedup();
    let is_known = !has_other_pooler && (!postgres.is_empty() || !haproxy.is_empty());
    is_known.then_some(Listeners { postgres, haproxy })
}
