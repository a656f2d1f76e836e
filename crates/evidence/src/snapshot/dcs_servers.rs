//! Where the servers of the DCS run: the loss of a member's host takes those with it that run there.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;

use patrolint_model::config::schema::DCS_SECTIONS;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};

use crate::snapshot::hooks::Hook;
use crate::snapshot::{ClusterSnapshot, Snapshot};

/// Of more servers than this, which no DCS has, the rest is left out.
const MAXIMUM_SERVERS: usize = 64;

/// The servers of a DCS that form its majority, as far as inputs name them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DcsServers {
    /// Each of them.
    pub all: Vec<PlacedServer>,
    /// Whether these can be taken for all that there are. A single one may be the only one that was queried, and a configuration
    /// may name only the one on its own host.
    pub is_complete: bool,
    /// Whether the DCS lists them itself; otherwise the members' configurations do.
    pub(crate) is_listed: bool,
    /// Whether the user supposes that none of them answers.
    pub is_down: bool,
    /// Whether one of them with a vote did not answer, or has an alarm.
    pub has_error: bool,
    /// Whether no key can be written: it was read without a majority, or etcd has raised an alarm.
    pub refuses_writes: bool,
    /// The address of the one that leads them.
    pub leader: Option<String>,
}

/// A server of the DCS and where it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlacedServer {
    /// Its address.
    pub endpoint: String,
    /// The members on its host; none: it has a host of its own, or no input shows whose it is.
    pub members: BTreeSet<String>,
    /// Whether it did not answer, or has no part in a majority.
    pub is_down: bool,
}

/// The addresses in a member's own configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfiguredAddresses {
    /// Its own, under which others reach it.
    own: Vec<String>,
    /// Those of the servers of its DCS.
    dcs: Vec<String>,
}

impl ConfiguredAddresses {
    /// The addresses of the servers of its DCS, as written.
    pub fn of_dcs(&self) -> impl Iterator<Item = &str> {
        self.dcs.iter().map(String::as_str)
    }

    /// Reads a configuration. Of several sections of a DCS the first by name counts. A proxy of etcd and an agent of Consul
    /// are no servers, or not known to be.
    ///
    /// Source: patroni/dcs/__init__.py, `iter_dcs_classes`; patroni/dcs/etcd.py, `AbstractEtcd.get_etcd_client`;
    /// patroni/dcs/raft.py, `KVStoreTTL.__init__`, 4.1.5.
    fn of(document: &Node) -> Self {
        let at = |section: &str, name: &str| document.at(&[section, name]).map(addresses).unwrap_or_default();
        let own = [("restapi", "connect_address"), ("restapi", "listen"), ("postgresql", "connect_address")];
        let own = own.into_iter().chain([("postgresql", "listen"), ("raft", "self_addr")]);
        let own = own.flat_map(|(section, name)| at(section, name)).collect();
        let section = DCS_SECTIONS.into_iter().find(|name| document.get(name).is_some()).unwrap_or_default();
        let is_set = |name: &str| document.at(&[section, name]).is_some_and(|node| python::truthy(&node.value));
        let first_of = |names: &[&str]| names.iter().find(|name| is_set(name)).map(|name| at(section, name));
        let dcs = match section {
            "etcd" | "etcd3" if is_set("proxy") || is_set("use_proxies") => None,
            "etcd" | "etcd3" => first_of(&["url", "hosts", "host"]),
            "exhibitor" | "zookeeper" => first_of(&["hosts"]),
            "raft" => Some([at(section, "self_addr"), at(section, "partner_addrs")].concat()),
            _ => None,
        };
        Self { own, dcs: dcs.unwrap_or_default() }
    }
}

/// The addresses in a setting: a list, or a text with commas.
fn addresses(setting: &Node) -> Vec<String> {
    let items: Vec<&str> = match &setting.value {
        Value::Sequence(items) => items.iter().filter_map(Node::as_str).collect(),
        Value::String(text) => text.split(',').collect(),
        _ => Vec::new(),
    };
    items.into_iter().map(|item| item.trim().to_owned()).filter(|item| !item.is_empty()).collect()
}

impl Snapshot {
    /// Gives each cluster the addresses in the configurations of its members.
    pub fn read_addresses(&mut self) {
        let mut of_scope: HashMap<&str, Vec<usize>> = HashMap::new();
        for (index, cluster) in self.clusters.iter().enumerate() {
            of_scope.entry(&cluster.scope).or_default().push(index);
        }
        let only = [0];
        let found = self.configurations.iter().filter_map(|configuration| {
            let clusters = match &configuration.scope {
                Some(scope) => of_scope.get(scope.as_str())?.as_slice(),
                None if self.clusters.len() == 1 => &only,
                None => return None,
            };
            let clusters =
                clusters.iter().copied().filter(|index| configuration.fits_group(self.clusters[*index].group));
            Some((clusters.collect::<Vec<_>>(), configuration.node.clone()?, configuration.document.as_ref()?))
        });
        for (clusters, node, document) in found.collect::<Vec<_>>() {
            let addresses = ConfiguredAddresses::of(document);
            let mode = document.at(&["watchdog", "mode"]).and_then(|mode| mode.as_str());
            let is_watched = mode.is_some_and(|mode| matches!(mode.to_lowercase().as_str(), "require" | "required"));
            for index in clusters {
                self.clusters[index].configured.insert(node.clone(), addresses.clone());
                self.clusters[index].hooks.insert(node.clone(), Hook::all_in(document));
                self.clusters[index].watched.extend(is_watched.then(|| node.clone()));
            }
        }
    }
}

impl DcsServers {
    /// Finds the members on whose hosts the servers run: by the addresses of both, or by a host that has a member's name.
    ///
    /// The DCS' own list of servers counts, unless the members' configurations name more.
    pub(crate) fn of(cluster: &ClusterSnapshot) -> Self {
        if cluster.configured.is_empty() && cluster.dcs.iter().all(|dcs| dcs.servers.is_empty()) {
            return Self { is_listed: true, ..Self::state_of(cluster) };
        }
        let members = MemberHosts::of(cluster);
        let listed = cluster.dcs.iter().flat_map(|dcs| &dcs.servers).filter(|server| !server.is_learner);
        let failed = BTreeSet::from_iter(listed.clone().filter(|it| it.error.is_some()).map(|it| it.endpoint.as_str()));
        let mut listed = members.place(listed.map(|server| (None, server.endpoint.as_str())));
        listed.iter_mut().for_each(|server| server.is_down = failed.contains(server.endpoint.as_str()));
        let configured = || cluster.configured.iter().filter(|(name, _)| members.of_member.contains_key(name.as_str()));
        let named =
            configured().flat_map(|(name, it)| it.dcs.iter().map(|server| (Some(name.as_str()), server.as_str())));
        let named = members.place(named);
        if named.len() <= listed.len() {
            return Self { is_complete: 1 < listed.len(), is_listed: true, all: listed, ..Self::state_of(cluster) };
        }
        let with_dcs = configured().filter(|(_, it)| !it.dcs.is_empty()).count();
        let is_complete = configured().any(|(_, it)| 1 < it.dcs.len()) || with_dcs == members.of_member.len();
        Self { is_complete: is_complete && 1 < named.len(), is_listed: false, all: named, ..Self::state_of(cluster) }
    }

    fn state_of(cluster: &ClusterSnapshot) -> Self {
        let mut servers = cluster.dcs.iter().flat_map(|dcs| &dcs.servers);
        Self {
            is_down: cluster.assumed.iter().any(|assumed| assumed.stops_dcs()),
            has_error: cluster.dcs_unreachable.is_some()
                || servers.clone().any(|it| (it.error.is_some() && !it.is_learner) || !it.alarms.is_empty()),
            refuses_writes: cluster.dcs.as_ref().is_some_and(|dcs| dcs.is_unconfirmed)
                || servers.clone().any(|it| !it.alarms.is_empty()),
            leader: servers.find(|server| server.is_leader == Some(true)).map(|server| server.endpoint.clone()),
            ..Self::default()
        }
    }

    /// How many of them, whichever they are, can be lost; `None`: there may be others.
    pub fn survived_losses(&self) -> Option<usize> {
        let is_known = self.is_listed || self.is_complete;
        self.all.len().checked_sub(1).filter(|_| is_known).map(|others| others / 2)
    }

    /// Whether all servers are known, and each runs on the host of a member.
    pub fn are_on_member_hosts(&self) -> bool {
        self.is_complete && self.all.iter().all(|server| !server.members.is_empty())
    }

    /// The addresses of the servers on the host of a member.
    pub fn on_host_of(&self, member: &str) -> Vec<&str> {
        let on_host = self.all.iter().filter(|server| server.members.contains(member));
        on_host.map(|server| server.endpoint.as_str()).collect()
    }
}

/// The hosts of the members, as others reach them. A member whose addresses are all local has none: what else is local may
/// be on any host.
struct MemberHosts<'a> {
    /// An address of each member's host, if it has one.
    of_member: BTreeMap<&'a str, Option<String>>,
    /// The members on each host.
    on_host: HashMap<String, BTreeSet<String>>,
}

impl<'a> MemberHosts<'a> {
    fn of(cluster: &'a ClusterSnapshot) -> Self {
        let (mut of_member, mut on_host) = (BTreeMap::new(), HashMap::<String, BTreeSet<String>>::new());
        for name in cluster.member_names() {
            let key = cluster.dcs.as_ref().and_then(|dcs| dcs.keys.get(&format!("members/{name}"))?.json.as_deref());
            let published = ["api_url", "conn_url"].into_iter().filter_map(|url| key?.get(url)?.as_str());
            let configured = cluster.configured.get(name).into_iter().flat_map(|it| &it.own).map(String::as_str);
            let hosts = published.chain(configured).map(|address| host_and_port(address).0);
            let hosts: BTreeSet<String> = hosts.filter(|host| !is_local(host)).collect();
            of_member.insert(name, hosts.first().cloned());
            for host in hosts.into_iter().chain([name.to_lowercase()]) {
                on_host.entry(host).or_default().insert(name.to_owned());
            }
        }
        Self { of_member, on_host }
    }

    /// Each server once, whatever its address is called; a local address is on the host of the member that names it.
    fn place<'s>(&self, servers: impl Iterator<Item = (Option<&'s str>, &'s str)>) -> Vec<PlacedServer> {
        let mut found: BTreeSet<(String, &str)> = BTreeSet::new();
        let mut placed = Vec::new();
        for (named_by, address) in servers {
            let (host, port) = host_and_port(address);
            let own_host = named_by.and_then(|name| self.of_member.get(name)?.as_ref()).filter(|_| is_local(&host));
            let host = own_host.cloned().unwrap_or(host);
            let members = self.on_host.get(&host);
            let place = members.and_then(BTreeSet::first).unwrap_or(&host).clone();
            if placed.len() == MAXIMUM_SERVERS || !found.insert((place, port)) {
                continue;
            }
            // A URL in a configuration may contain a password.
            let endpoint = named_by.map_or_else(|| address.to_owned(), |_| self::address(&host, port));
            placed.push(PlacedServer { endpoint, members: members.cloned().unwrap_or_default(), is_down: false });
        }
        placed
    }
}

/// Host and port of a URL or an address; the host in one spelling.
pub fn host_and_port(address: &str) -> (String, &str) {
    let address = address.split_once("://").map_or(address, |(_, rest)| rest);
    // A password may contain a slash.
    let address = address.rsplit_once('@').map_or(address, |(_, address)| address);
    let address = address.split(['/', '?']).next().unwrap_or_default();
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => (host, port),
        _ => (address, ""),
    };
    let host = host.trim_matches(['[', ']']).trim_end_matches('.').to_lowercase();
    (host.parse::<IpAddr>().map_or(host, |address| address.to_string()), port)
}

/// Host and port as one address.
pub fn address(host: &str, port: &str) -> String {
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    if port.is_empty() { host } else { format!("{host}:{port}") }
}

/// Whether a host is reached under this name only from itself, or it is no name of a host.
pub(crate) fn is_local(host: &str) -> bool {
    let is_local = |address: IpAddr| address.is_loopback() || address.is_unspecified();
    matches!(host, "" | "*" | "localhost") || host.parse().is_ok_and(is_local)
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::source_map::SourceId;
    use patrolint_model::syntax::yaml;

    #[test]
    fn hosts_are_found_in_addresses() {
        let check = |address: &str, host: &str, port: &str| {
            assert_eq!(host_and_port(address), (host.to_owned(), port), "{address}");
        };
        check("http://10.0.0.1:8008/patroni", "10.0.0.1", "8008");
        check("https://user:secret@PG1.example.com./patroni?x", "pg1.example.com", "");
        check("http://[FD00:0::1]:2379", "fd00::1", "2379");
        check("etcd1:2379", "etcd1", "2379");
        check("http://root:sec/ret@etcd1:2379/v2", "etcd1", "2379");
        check("http:///patroni", "", "");
        assert!(["127.0.0.1", "localhost", "::1", "0.0.0.0", "*", ""].into_iter().all(is_local));
        assert!(!["10.0.0.1", "pg1"].into_iter().any(is_local));
    }

    #[test]
    fn servers_are_read_as_patroni_reads_them() {
        let check = |text: &str, expected: &[&str]| {
            let document = yaml::parse(SourceId(0), text).expect("it is YAML");
            assert_eq!(ConfiguredAddresses::of(&document).dcs, expected, "{text}");
        };
        check("etcd3: {hosts: 'a:2379, b:2379'}", &["a:2379", "b:2379"]);
        check("etcd: {hosts: [a:2379, b:2379], host: c:2379}", &["a:2379", "b:2379"]);
        check("etcd: {url: 'http://a:2379', hosts: [b:2379]}", &["http://a:2379"]);
        check("etcd3: {host: a:2379, use_proxies: true}", &[]);
        check("etcd3: {proxy: 'http://a:2379'}", &[]);
        check("zookeeper: {hosts: [a:2181, b:2181]}", &["a:2181", "b:2181"]);
        check("raft: {self_addr: a:5010, partner_addrs: [b:5010]}", &["a:5010", "b:5010"]);
        check("consul: {host: a:8500}", &[]);
        check("kubernetes: {}", &[]);
    }
}
