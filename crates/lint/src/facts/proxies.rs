//! The files of HAProxy and PgBouncer in a repository as `tool`, and the nodes that they are deployed with as `nodes`.
//!
//! No member is the leader here, and a server whose host is not known to be a node may still be one.

use core::net::IpAddr;
use std::collections::{BTreeSet, HashSet};

use minijinja::Value;
use serde_json::{Value as Json, json};

use patrolint_evidence::deployed::{DeployedCluster, DeployedNode};
use patrolint_evidence::snapshot::{LocalConfiguration, Snapshot};
use patrolint_evidence::tools::is_same_host;
use patrolint_formats::haproxy::{Backend, CheckKind, Server};
use patrolint_model::source_map::Source;
use patrolint_model::version::PatroniVersion;
use patrolint_repositories::services::{Host, Mention, ProxyFile, Service, ServiceKind, SiteKind, is_local};

use crate::facts::probes::value;

/// So many different files of proxies are checked for one cluster.
const MAX_PROXIES: usize = 32;

/// So many servers of a proxy are taken for nodes.
const MAX_PRESUMED_NODES: usize = 32;

/// The ports of PostgreSQL and of the REST API where a configuration does not show them.
const USUAL_PORTS: (u16, u16) = (5432, 8008);

/// One file of a proxy.
pub(crate) struct DeployedProxy<'a> {
    /// What expressions see of it.
    pub values: [(&'static str, Value); 3],
    /// A node with the `bootstrap` that the cluster starts from.
    pub first_node: Option<&'a LocalConfiguration>,
    pub source: &'a Source,
    pub file: &'a ProxyFile,
    pub site: SiteKind,
    /// Whether the proxy and the nodes are known to run with these files.
    pub is_certain: bool,
    /// Whether no server is known to be a node, so that the servers on PostgreSQL's port stand in for the nodes.
    pub has_presumed_nodes: bool,
    /// The real nodes, if those servers and the nodes all have numeric addresses, so that no name can make them equal.
    pub missed_nodes: Option<Value>,
}

/// The proxies that are deployed with the nodes of a cluster. Hosts with the same file count once.
pub(super) fn all<'a>(
    snapshot: &'a Snapshot,
    deployed: &[DeployedCluster<'a>],
    patroni: Option<PatroniVersion>,
) -> Vec<DeployedProxy<'a>> {
    let (mut proxies, mut seen) = (Vec::new(), HashSet::new());
    for cluster in deployed {
        let site = cluster.site;
        for (host, service) in site.services(ServiceKind::Haproxy).chain(site.services(ServiceKind::Pgbouncer)) {
            let Some(file) = service.file.as_ref().filter(|_| proxies.len() < MAX_PROXIES) else { continue };
            let source = snapshot.sources.get(file.source);
            let known = members(snapshot, cluster, host);
            let presumed = presumed_members(cluster, host, file, &known);
            let has_presumed_nodes = !presumed.is_empty();
            let is_only_cluster = known.len() == site.services(ServiceKind::Patroni).count();
            let is_missed = has_presumed_nodes && is_only_cluster && known.iter().chain(&presumed).all(has_remote_ip);
            let missed_nodes = is_missed.then(|| value(&Json::from(known.clone())));
            let nodes = if has_presumed_nodes { presumed } else { known };
            let tool = match service.kind {
                ServiceKind::Haproxy => Some(haproxy(file, &nodes, patroni)),
                _ => pooler(cluster, host, service),
            };
            let Some(mut tool) = tool.filter(|_| !nodes.is_empty()) else { continue };
            tool["file"] = source.name.as_str().into();
            let nodes = Json::from(nodes);
            if !seen.insert(format!("{tool}{nodes}")) {
                continue;
            }
            let values = [("tool", value(&tool)), ("nodes", value(&nodes)), ("tools", value(&json!([])))];
            let first_node =
                cluster.nodes.iter().find(|it| it.setting(&["bootstrap"]).is_some()).map(|it| it.configuration);
            let is_certain = service.is_certain && cluster.nodes.iter().all(|node| node.service.is_certain);
            proxies.push(DeployedProxy {
                values,
                first_node,
                source,
                file,
                site: site.kind,
                is_certain,
                has_presumed_nodes,
                missed_nodes,
            });
        }
    }
    proxies
}

fn has_remote_ip(node: &Json) -> bool {
    addresses(std::slice::from_ref(node)).any(|address| address.parse::<IpAddr>().is_ok() && !is_local(address))
}

/// The nodes whose ports are known, as a proxy on `from` reaches them.
fn members(snapshot: &Snapshot, cluster: &DeployedCluster<'_>, from: &Host) -> Vec<Json> {
    let all: Vec<_> =
        cluster.nodes.iter().map(|node| (node, cluster.names_of(node, from), ports(cluster, node))).collect();
    // On a shared host, the server of a node with unknown ports would be taken for its neighbour's.
    let unclear: HashSet<&String> = all.iter().filter(|(.., ports)| ports.is_none()).flat_map(|it| &it.1).collect();
    let member = |(node, names, ports): &(&DeployedNode<'_>, Vec<String>, Option<(u16, u16)>)| {
        let (port, api_port) = ports.filter(|_| !names.iter().any(|name| unclear.contains(name)))?;
        let sharing = cluster.nodes.iter().filter(|other| std::ptr::eq(other.configuration, node.configuration));
        let is_shared = 1 < sharing.count();
        let may_lead =
            node.setting(&["tags", "nofailover"]).is_none_or(|_| node.is_set(&["tags", "nofailover"]) == Some(false))
                && node
                    .setting(&["tags", "failover_priority"])
                    .is_none_or(|_| node.is_set(&["tags", "failover_priority"]) == Some(true))
                && node.setting(&["citus"]).is_none();
        Some(json!({
            "name": if is_shared { &node.host.name } else { node.name() },
            "host": names.first()?,
            "addresses": names,
            "port": port,
            "api_port": api_port,
            "api_scheme": node.is_set(&["restapi", "certfile"]).map(|has_tls| if has_tls { "https" } else { "http" }),
            "is_leader": false,
            "is_candidate": may_lead && !is_shared && !node.host.is_optional && node.configuration.scope.is_some(),
            "pooler_ports": pooler_ports(snapshot, cluster, node),
        }))
    };
    all.iter().filter_map(member).collect()
}

/// HAProxy's servers on the port of the nodes' PostgreSQL, if none is known to be a node. Names of DNS and variables often hide that.
fn presumed_members(cluster: &DeployedCluster<'_>, from: &Host, file: &ProxyFile, known: &[Json]) -> Vec<Json> {
    let servers = || file.backends.iter().flat_map(|backend| &backend.servers);
    let addresses: Vec<&str> = addresses(known).collect();
    if servers().any(|server| addresses.iter().any(|address| is_same_host(address, host_of(server)))) {
        return Vec::new();
    }
    let port_of = |section| cluster.nodes.iter().find_map(|node| Some(node.address(&[section, "listen"])?.1));
    let (port, api_port) =
        (port_of("postgresql").unwrap_or(USUAL_PORTS.0), port_of("restapi").unwrap_or(USUAL_PORTS.1));
    let runs_patroni = |host: &&Host| host.services.iter().any(|service| service.kind == ServiceKind::Patroni);
    let may_be_node = |name: &&str| cluster.site.resolve(from, name).iter().all(runs_patroni);
    let hosts = servers().filter(|server| server.port == Some(port)).map(host_of).filter(may_be_node);
    let member = |host: &str| {
        json!({
            "name": host,
            "host": host,
            "addresses": [host],
            "port": port,
            "api_port": api_port,
            "api_scheme": null,
            "is_leader": false,
            "is_candidate": false,
        })
    };
    BTreeSet::from_iter(hosts).into_iter().take(MAX_PRESUMED_NODES).map(member).collect()
}

/// A fact of Ansible often gives the address, while the inventory gives the name.
fn host_of(server: &Server) -> &str {
    server.host.as_ref().unwrap_or(&server.name)
}

fn addresses(members: &[Json]) -> impl Iterator<Item = &str> {
    members.iter().flat_map(|member| member["addresses"].as_array()).flatten().filter_map(Json::as_str)
}

/// The ports of PostgreSQL and of the REST API. They are unknown if something maps them to others.
fn ports(cluster: &DeployedCluster<'_>, node: &DeployedNode<'_>) -> Option<(u16, u16)> {
    let port = |section: &str| {
        let (_, own, _) = node.address(&[section, "listen"])?;
        let published = node.address(&[section, "connect_address"]).map_or(own, |(_, port, _)| port);
        (own == published || cluster.is_container(node)).then_some(own)
    };
    port("postgresql").zip(port("restapi"))
}

/// The ports of all poolers on a node's host, if they are known.
fn pooler_ports(snapshot: &Snapshot, cluster: &DeployedCluster<'_>, node: &DeployedNode<'_>) -> Option<Vec<u16>> {
    if !snapshot.services.mentions.contains(&Mention::Pooler) {
        return Some(Vec::new());
    }
    let poolers = cluster.site.services(ServiceKind::Pgbouncer).filter(|(host, _)| host.network == node.host.network);
    let poolers: Vec<&Service> = poolers.map(|(_, service)| service).collect();
    let are_known = !poolers.is_empty() && poolers.iter().all(|it| it.has_all_ports && it.is_certain);
    are_known.then(|| poolers.iter().flat_map(|it| &it.ports).map(|port| port.number).collect())
}

fn haproxy(file: &ProxyFile, members: &[Json], patroni: Option<PatroniVersion>) -> Json {
    let addresses: Vec<&str> = addresses(members).collect();
    let comparable = |backend: &Backend| {
        let mut backend = backend.clone();
        for server in &mut backend.servers {
            let host = host_of(server).to_owned();
            if addresses.iter().any(|address| is_same_host(address, &host)) {
                server.check.host.get_or_insert_with(|| host.clone());
                server.host = Some(host);
            } else {
                // Its ports may be mapped, so its name must not tie it to a member.
                (server.name, server.host, backend.has_unknown_servers) = ("?".to_owned(), None, true);
            }
        }
        // The role in Patroni's response depends on the version.
        if backend.check.body.is_some() && patroni.is_none() {
            backend.check.kind = CheckKind::Custom;
        }
        backend
    };
    json!({"kind": "haproxy", "backends": file.backends.iter().map(comparable).collect::<Vec<_>>()})
}

/// The facts of a PgBouncer that is the only way to a cluster. Any other one may be meant for one member.
fn pooler(cluster: &DeployedCluster<'_>, host: &Host, service: &Service) -> Option<Json> {
    let site = cluster.site;
    let count = site.services(ServiceKind::Haproxy).chain(site.services(ServiceKind::Pgbouncer)).count();
    let is_on_node = cluster.nodes.iter().any(|node| node.host.network == host.network);
    let mut facts = service.file.as_ref()?.pooler.clone();
    let databases = facts["databases"].as_array()?;
    let has_one_target = databases.iter().all(|it| it["hosts"] == databases[0]["hosts"]);
    (count == 1 && !is_on_node && has_one_target && service.is_certain && 1 < cluster.nodes.len()).then(|| {
        facts["kind"] = "pgbouncer".into();
        facts
    })
}
