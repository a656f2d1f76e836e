//! Two services that open the same port on one host.

use patrolint_evidence::deployed::DeployedCluster;
use patrolint_repositories::services::{Host, Port, ServiceKind, SiteKind, is_local};

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::services::{label, merged};

/// So many ports of one site are compared.
const MAX_PORTS: usize = 2000;

/// A port, and who opens it.
struct Listener<'a> {
    port: Port,
    host: &'a Host,
    /// `None` for a port that Docker publishes.
    service: Option<ServiceKind>,
    name: String,
}

/// Each port that is opened twice, as `port`, `first`, `second`, `host` and `is_certain`.
pub(crate) fn shared_ports(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    // Files that only lie together do not say which host gets them.
    for cluster in subject.scene.deployed.iter().filter(|cluster| cluster.site.kind != SiteKind::Folder) {
        let mut listeners = listeners(cluster);
        listeners.truncate(MAX_PORTS);
        listeners.sort_by_key(|it| (it.network(), it.port.number));
        let is_certain = is_one_machine(cluster);
        let groups =
            listeners.chunk_by(|one, two| (one.network(), one.port.number) == (two.network(), two.port.number));
        let found = groups.filter_map(|group| {
            let mut pairs =
                group.iter().enumerate().flat_map(|(index, one)| group[..index].iter().map(move |it| (it, one)));
            pairs.find(|(one, two)| one.competes_with(two, is_certain))
        });
        hits.extend(merged(found.map(|(one, two)| {
            let labels = vec![label(two.port.span, &two.name), label(one.port.span, &one.name)];
            let hit = Hit { labels, ..Hit::default() }.with("port", one.port.number).with("is_certain", is_certain);
            let hit = hit.with("first", &one.name).with("second", &two.name);
            (one.port.number, hit.with("host", one.network().map_or("", |_| &one.host.name)))
        })));
    }
    Ok(hits)
}

/// One Compose file may hold the containers of several machines, each of which starts only its own.
fn is_one_machine(cluster: &DeployedCluster<'_>) -> bool {
    cluster.site.kind == SiteKind::Ansible
        || cluster.nodes.iter().any(|node| {
            let own = node.address(&["postgresql", "connect_address"]).and_then(|(host, ..)| host);
            let endpoints = node.etcd_client().into_iter().flat_map(|client| client.endpoints);
            let is_container = |name: &str| cluster.site.resolve(node.host, name).iter().any(|it| it.network.is_some());
            own.is_some_and(|name| is_local(name) || is_container(name))
                || endpoints.into_iter().any(|(url, _)| !is_local(&url.host) && is_container(&url.host))
        })
}

fn listeners<'a>(cluster: &DeployedCluster<'a>) -> Vec<Listener<'a>> {
    let is_compose = cluster.site.kind == SiteKind::Compose;
    let mut all = Vec::new();
    let mut add = |host: &'a Host, service, program: &str, ports: Vec<Port>| {
        let name = match service {
            None => format!("the container {}", host.name),
            Some(_) if is_compose => format!("{program} in {}", host.name),
            Some(_) => program.to_owned(),
        };
        all.extend(ports.into_iter().map(|port| Listener { port, host, service, name: name.clone() }));
    };
    for node in cluster.nodes.iter().filter(|node| node.service.is_certain) {
        add(node.host, Some(ServiceKind::Patroni), "PostgreSQL", node.ports("postgresql"));
        add(node.host, Some(ServiceKind::Patroni), "Patroni's REST API", node.ports("restapi"));
    }
    for host in &cluster.site.hosts {
        for service in host.services.iter().filter(|service| service.is_certain) {
            add(host, Some(service.kind), service.kind.name(), service.ports.clone());
        }
        add(host, None, "", host.published.clone());
    }
    all.retain(|listener| !listener.host.is_optional);
    all
}

impl Listener<'_> {
    fn network(&self) -> Option<usize> {
        self.service.and(self.host.network)
    }

    fn competes_with(&self, other: &Self, is_one_machine: bool) -> bool {
        let kinds = |it: &Self| Vec::from_iter(it.host.services.iter().map(|service| service.kind));
        // Two files of one program may be alternatives, and PTL740 reports the two ports of one node.
        let is_same = std::ptr::eq(self.host, other.host) && self.service == other.service;
        let is_ours = !self.host.services.is_empty() || !other.host.services.is_empty();
        self.port.collides_with(&other.port) && is_ours && !is_same && (is_one_machine || kinds(self) != kinds(other))
    }
}
