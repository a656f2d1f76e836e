//! The nodes of a cluster on the hosts of a site, with the addresses that their configurations settle.

use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span};
use patrolint_repositories::services::etcd::Url;
use patrolint_repositories::services::{Host, Port, Service, ServiceKind, Site, SiteKind, is_local};

use crate::snapshot::{LocalConfiguration, Snapshot};

/// Source: patroni/dcs/etcd.py, `AbstractEtcd.get_etcd_client`, 4.1.5.
const ETCD_PORT: u16 = 2379;

/// A longer list of etcd servers is not compared.
const MAX_ENDPOINTS: usize = 32;

/// The nodes of one cluster at one site.
pub struct DeployedCluster<'a> {
    /// The site, with all its services.
    pub site: &'a Site,
    /// At least one node.
    pub nodes: Vec<DeployedNode<'a>>,
}

/// A configuration on a host.
pub struct DeployedNode<'a> {
    /// The configuration.
    pub configuration: &'a LocalConfiguration,
    /// The host.
    pub host: &'a Host,
    /// Patroni there, with its other variables.
    pub service: &'a Service,
    sources: &'a SourceMap,
}

/// Where a node looks for etcd.
pub struct EtcdClient {
    /// The key `etcd` or `etcd3`.
    pub section: Span,
    /// Whether it uses the v2 API.
    pub is_v2: bool,
    /// The servers, each with its place. The scheme is empty if it is unknown.
    pub endpoints: Vec<(Url, Span)>,
    /// Whether it keeps to these instead of the addresses that etcd advertises; `None` if that is unknown.
    pub uses_proxies: Option<bool>,
}

impl Snapshot {
    /// The sites that run these configurations of one cluster.
    pub fn deployed<'a>(&'a self, configurations: &[&'a LocalConfiguration]) -> Vec<DeployedCluster<'a>> {
        let at = |site: &'a Site| {
            let mut nodes: Vec<_> = self.nodes_at(site, configurations).collect();
            // Configurations without a known scope are checked one by one, so the first stands for all at the site.
            if nodes.first()?.configuration.scope.is_none() {
                let all: Vec<_> = self.configurations.iter().filter(|it| it.scope.is_none()).collect();
                let first = self.nodes_at(site, &all).next()?;
                std::ptr::eq(first.configuration, nodes[0].configuration).then_some(())?;
                nodes = self.nodes_at(site, &all).collect();
            }
            // Among the nodes of several clusters, nothing says which ones a file in their folder is for.
            let is_ambiguous =
                site.kind == SiteKind::Folder && nodes.len() < site.services(ServiceKind::Patroni).count();
            (!is_ambiguous).then_some(DeployedCluster { site, nodes })
        };
        self.services.sites.iter().filter_map(at).collect()
    }

    fn nodes_at<'a>(
        &'a self,
        site: &'a Site,
        configurations: &[&'a LocalConfiguration],
    ) -> impl Iterator<Item = DeployedNode<'a>> {
        site.services(ServiceKind::Patroni).filter_map(|(host, service)| {
            let key = service.node.as_ref()?;
            let configuration =
                configurations.iter().find(|it| it.source == key.source && it.container == key.container)?;
            Some(DeployedNode { configuration, host, service, sources: &self.sources })
        })
    }
}

impl DeployedCluster<'_> {
    /// Whether a node is a container with its own network, in which others reach its ports directly.
    pub fn is_container(&self, node: &DeployedNode<'_>) -> bool {
        self.site.kind == SiteKind::Compose && node.host.network.is_some()
    }

    /// The names by which a client on `from` reaches the ports that a node listens on.
    pub fn names_of(&self, node: &DeployedNode<'_>, from: &Host) -> Vec<String> {
        let hosts = self.site.hosts.iter().filter(|it| it.network.is_some() && it.network == node.host.network);
        let mut names: Vec<String> = hosts.flat_map(|host| host.names.iter().cloned()).collect();
        if !self.is_container(node) {
            for section in ["postgresql", "restapi"] {
                names
                    .extend(node.address(&[section, "connect_address"]).and_then(|(host, ..)| host).map(str::to_owned));
                let listened = node.ports(section).into_iter().filter_map(|port| port.address);
                names.extend(listened.filter(|address| !matches!(address.as_str(), "" | "*" | "0.0.0.0" | "::")));
            }
        }
        names.retain(|name| !is_local(name) || from.network == node.host.network);
        names
    }
}

impl<'a> DeployedNode<'a> {
    /// Its name, or that of its host if that is unknown.
    pub fn name(&self) -> &'a str {
        self.known(&["name"]).and_then(Node::as_str).unwrap_or(&self.host.name)
    }

    /// Whether a setting that is not in its configuration is unset.
    pub fn is_complete(&self) -> bool {
        let files = self.configuration.files();
        let are_whole = files.is_some_and(|files| files.iter().all(|file| self.sources.get(file.source).is_whole()));
        are_whole && (self.service.is_complete || self.configuration.is_whole(self.sources))
    }

    /// A setting, whether or not its value is known.
    pub fn setting(&self, path: &[&str]) -> Option<&'a Node> {
        self.configuration.document.as_ref()?.at(path)
    }

    /// A setting whose value is known.
    pub(crate) fn known(&self, path: &[&str]) -> Option<&'a Node> {
        self.setting(path).filter(|node| self.is_certain(node.span) && !self.is_filled_in(node.span))
    }

    /// Whether a switch is on; `None` if that is unknown.
    pub fn is_set(&self, path: &[&str]) -> Option<bool> {
        match self.setting(path) {
            Some(_) => self.known(path).map(|node| python::truthy(&node.value)),
            None => self.is_complete().then_some(false),
        }
    }

    /// The ports of `postgresql` or `restapi`; none if the number is unknown.
    pub fn ports(&self, section: &str) -> Vec<Port> {
        match self.address(&[section, "listen"]) {
            Some((Some(hosts), number, span)) => {
                hosts.split(',').take(MAX_ENDPOINTS).map(|host| Port::new(Some(host.trim()), number, span)).collect()
            }
            Some((None, number, span)) => vec![Port::new(None, number, span)],
            None => Vec::new(),
        }
    }

    /// The host, if that is known, and the port in a setting.
    pub fn address(&self, path: &[&str]) -> Option<(Option<&'a str>, u16, Span)> {
        let node = self.setting(path).filter(|node| self.is_certain(node.span))?;
        let (host, port) = node.as_str()?.rsplit_once(':')?;
        let host = (!self.is_filled_in(node.span)).then_some(host.trim_matches(['[', ']']));
        Some((host, port.parse().ok()?, node.span))
    }

    /// Where it looks for etcd, if all addresses are known.
    ///
    /// Source: patroni/dcs/etcd.py, `AbstractEtcd.get_etcd_client`, 4.1.5.
    pub fn etcd_client(&self) -> Option<EtcdClient> {
        let document = self.configuration.document.as_ref()?.as_mapping()?;
        let others = ["consul", "exhibitor", "kubernetes", "raft", "zookeeper"];
        let (name, entry) = match (document.entry("etcd"), document.entry("etcd3")) {
            _ if others.iter().any(|other| document.get(other).is_some()) => return None,
            (Some(entry), None) => ("etcd", entry),
            (None, Some(entry)) => ("etcd3", entry),
            _ => return None,
        };
        let key =
            ["srv", "port", "proxy", "url", "hosts", "host"].into_iter().find(|it| entry.value.get(it).is_some())?;
        let value = self.known(&[name, key]).filter(|_| !matches!(key, "srv" | "port"))?;
        let scheme = match self.setting(&[name, "protocol"]) {
            Some(_) => self.known(&[name, "protocol"]).and_then(Node::as_str).unwrap_or_default(),
            None if self.is_complete() => "http",
            None => "",
        };
        let mut endpoints = Vec::new();
        for item in value.as_sequence().unwrap_or(std::slice::from_ref(value)) {
            let text = item.as_str().filter(|_| self.is_certain(item.span))?;
            for address in text.split(',').map(str::trim) {
                let url = if matches!(key, "proxy" | "url") { Url::parse(address) } else { endpoint(scheme, address) };
                endpoints.push((url?, item.span));
            }
        }
        let uses_proxies = if key == "proxy" { Some(true) } else { self.is_set(&[name, "use_proxies"]) };
        let client = EtcdClient { section: entry.key.span, is_v2: name == "etcd", endpoints, uses_proxies };
        (1..=MAX_ENDPOINTS).contains(&client.endpoints.len()).then_some(client)
    }

    fn is_filled_in(&self, span: Span) -> bool {
        self.sources.get(span.source).is_filled_in(span.start, span.end)
    }

    /// Whether no unknown condition decides a part of a value.
    fn is_certain(&self, span: Span) -> bool {
        const MAX_BYTES: usize = 256;
        let source = self.sources.get(span.source);
        (span.start..span.end).take(MAX_BYTES).all(|offset| source.condition(offset).is_none())
    }
}

fn endpoint(scheme: &str, address: &str) -> Option<Url> {
    let (host, port) = address.rsplit_once(':').map_or((address, Ok(ETCD_PORT)), |(host, port)| (host, port.parse()));
    (!host.contains('/')).then_some(Url::new(scheme, host, port.ok()?))
}
