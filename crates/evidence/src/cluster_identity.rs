//! What tells a cluster from every other one, so that a plan is carried out only on the cluster that it was made for.
//!
//! A clone has the same name, the same members and the same system identifier. Only its addresses differ.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use patrolint_formats::dump::DcsKind;
use patrolint_model::source_map::one_line;

use crate::snapshot::dcs_servers::{address, host_and_port};
use crate::snapshot::{ClusterSnapshot, ReadFrom};
use crate::upkeep::remote_host;

/// The facts that identify a cluster. A fact that the input does not show is left out, and matches every cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct ClusterIdentity {
    /// The servers of its DCS, each as HOST:PORT.
    pub(crate) dcs_servers: BTreeSet<String>,
    /// Its namespace in the DCS, with a leading slash.
    pub(crate) namespace: Option<String>,
    /// The address of each member's PostgreSQL, as HOST:PORT. It is empty for pods, whose addresses change.
    pub members: BTreeMap<String, String>,
    /// PostgreSQL's system identifier.
    pub(crate) system_identifier: Option<String>,
}

/// One of those facts, as `patrolint wait` takes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IdentityFact {
    /// `dcs_servers=10.0.0.1:2379,10.0.0.2:2379`
    DcsServers(BTreeSet<String>),
    /// `namespace=/service`
    Namespace(String),
    /// `pg1.address=10.0.0.1:5432`
    Address {
        /// The name of the member.
        member: String,
        /// Its PostgreSQL, as HOST:PORT.
        address: String,
    },
    /// `system_identifier=7311112222333344445`
    SystemIdentifier(String),
}

/// A text is not an [`IdentityFact`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoIdentityFact;

/// A fact in which a cluster differs from the expected one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdentityMismatch {
    expected: IdentityFact,
    found: String,
}

impl ClusterIdentity {
    /// The identity as far as the input shows it. It is empty without the keys of the DCS.
    pub fn of(cluster: &ClusterSnapshot) -> Self {
        let Some(dcs) = &cluster.dcs else { return Self::default() };
        let is_in_kubernetes = dcs.kind == DcsKind::Kubernetes || !dcs.owners.is_empty();
        // Inside a pod, the API server of every Kubernetes cluster has the same address, and outside it has another one.
        let has_comparable_servers = !is_in_kubernetes || cluster.kubernetes_context.is_some();
        let mut identity = Self { system_identifier: cluster.system_id().map(str::to_owned), ..Self::default() };
        if has_comparable_servers {
            identity.dcs_servers = dcs.servers.iter().filter_map(|server| comparable(&server.endpoint)).collect();
        }
        // Only the paths in a dump show the namespace. For other input it is just Patroni's default.
        if dcs.read_from.contains(&ReadFrom::Dump) {
            identity.namespace = Some(format!("/{}", cluster.namespace));
        }
        if !is_in_kubernetes {
            for name in cluster.member_names() {
                let endpoint = cluster.postgres_endpoint(name);
                let published = endpoint.and_then(|it| comparable(&address(&it.host, &it.port.to_string())));
                identity.members.extend(published.map(|published| (name.to_owned(), published)));
            }
        }
        identity
    }

    /// The facts that are known.
    pub fn facts(&self) -> Vec<IdentityFact> {
        let mut facts = Vec::new();
        if !self.dcs_servers.is_empty() {
            facts.push(IdentityFact::DcsServers(self.dcs_servers.clone()));
        }
        facts.extend(self.namespace.clone().map(IdentityFact::Namespace));
        for (member, address) in self.members.clone() {
            facts.push(IdentityFact::Address { member, address });
        }
        facts.extend(self.system_identifier.clone().map(IdentityFact::SystemIdentifier));
        facts
    }

    /// The first of these facts that this cluster contradicts. A cluster whose keys are gone contradicts only those on its DCS.
    pub fn mismatch(&self, expected: &[IdentityFact]) -> Option<IdentityMismatch> {
        expected
            .iter()
            .find_map(|fact| Some(IdentityMismatch { found: self.instead_of(fact)?, expected: fact.clone() }))
    }

    fn instead_of(&self, fact: &IdentityFact) -> Option<String> {
        let (expected, found) = match fact {
            IdentityFact::DcsServers(expected) => {
                return is_other_dcs(expected, &self.dcs_servers).then(|| joined(&self.dcs_servers, ", "));
            }
            IdentityFact::Namespace(expected) => (expected, self.namespace.as_ref()?),
            IdentityFact::Address { member, address } => (address, self.members.get(member)?),
            IdentityFact::SystemIdentifier(expected) => (expected, self.system_identifier.as_ref()?),
        };
        (found != expected).then(|| found.clone())
    }
}

/// An address in one spelling. A masked host is of no use, because each capture masks it differently.
fn comparable(endpoint: &str) -> Option<String> {
    let (host, port) = host_and_port(endpoint);
    let host = if host == "localhost" { "127.0.0.1".to_owned() } else { host };
    let is_masked = host.contains("redacted-") || host.contains('*');
    (!host.is_empty() && !is_masked).then(|| address(&host, port))
}

/// Servers come and go, so one in common is enough. A list of loopback addresses says nothing about a list of remote ones.
fn is_other_dcs(expected: &BTreeSet<String>, found: &BTreeSet<String>) -> bool {
    let remote = |servers: &BTreeSet<String>| -> BTreeSet<String> {
        servers.iter().filter(|server| remote_host(server).is_some()).cloned().collect()
    };
    let (expected_remote, found_remote) = (remote(expected), remote(found));
    match (expected_remote.is_empty(), found_remote.is_empty()) {
        (false, false) => expected_remote.is_disjoint(&found_remote),
        (true, true) => !found.is_empty() && expected.is_disjoint(found),
        _ => false,
    }
}

fn joined(servers: &BTreeSet<String>, separator: &str) -> String {
    Vec::from_iter(servers.iter().map(String::as_str)).join(separator)
}

impl IdentityFact {
    /// How each kind is written.
    pub const FORMS: [&str; 4] =
        ["dcs_servers=HOST:PORT", "namespace=PATH", "NODE.address=HOST:PORT", "system_identifier=NUMBER"];
}

impl FromStr for IdentityFact {
    type Err = NoIdentityFact;

    fn from_str(text: &str) -> Result<Self, NoIdentityFact> {
        let (name, value) = text.split_once('=').ok_or(NoIdentityFact)?;
        match name {
            "dcs_servers" => {
                let servers: Option<_> = value.split(',').map(comparable).collect();
                servers.map(Self::DcsServers).ok_or(NoIdentityFact)
            }
            "namespace" => Ok(Self::Namespace(format!("/{}", value.trim_matches('/')))),
            "system_identifier" => Ok(Self::SystemIdentifier(value.to_owned())),
            _ => {
                let member = name.strip_suffix(".address").ok_or(NoIdentityFact)?.to_owned();
                Ok(Self::Address { member, address: comparable(value).ok_or(NoIdentityFact)? })
            }
        }
    }
}

impl fmt::Display for IdentityFact {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DcsServers(servers) => write!(out, "dcs_servers={}", joined(servers, ",")),
            Self::Namespace(namespace) => write!(out, "namespace={namespace}"),
            Self::Address { member, address } => write!(out, "{member}.address={address}"),
            Self::SystemIdentifier(identifier) => write!(out, "system_identifier={identifier}"),
        }
    }
}

impl fmt::Display for IdentityMismatch {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (subject, expected) = match &self.expected {
            IdentityFact::DcsServers(servers) => ("its DCS is at".to_owned(), joined(servers, ", ")),
            IdentityFact::Namespace(namespace) => ("its namespace is".to_owned(), namespace.clone()),
            IdentityFact::Address { member, address } => (format!("its member {member} is at"), address.clone()),
            IdentityFact::SystemIdentifier(identifier) => ("its system identifier is".to_owned(), identifier.clone()),
        };
        out.write_str(&one_line(&format!("{subject} {} instead of {expected}", self.found)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn differs(expected: &str, found: &str) -> bool {
        let servers = |list: &str| list.split(',').filter_map(comparable).collect();
        is_other_dcs(&servers(expected), &servers(found))
    }

    #[test]
    fn a_dcs_is_another_one_only_if_it_shares_no_server() {
        assert!(!differs("http://E1:2379,e2:2379", "https://e1.:2379,e4:2379"));
        assert!(differs("e1:2379,127.0.0.1:2379", "e4:2379,localhost:2379"));
        assert!(differs("127.0.0.1:2379", "127.0.0.1:12379"));
        assert!(!differs("localhost:2379", "127.0.0.1:2379"));
        assert!(!differs("localhost:2181", "zk1:2181"));
        assert!(!differs("localhost:2181", ""));
    }

    #[test]
    fn facts_are_read_as_they_are_written() {
        for text in
            ["dcs_servers=[fd00::1]:2379,e1:2379", "namespace=/", "db.example.address=db:5432", "system_identifier=7"]
        {
            assert_eq!(text.parse::<IdentityFact>().map(|fact| fact.to_string()).as_deref(), Ok(text));
        }
        assert_eq!("leader=pg1".parse::<IdentityFact>(), Err(NoIdentityFact));
    }
}
