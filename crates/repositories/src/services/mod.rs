//! The hosts or containers that a repository deploys, and the services on them: Patroni, etcd, HAProxy and PgBouncer.
//!
//! `compose`, `ansible` and `folder` find the hosts and the files that reach them; `etcd`, `haproxy` and `pgbouncer` read those files.
//! A value is known with its place, or unknown. Absent: Patroni's own settings, to which a service only refers, and any verdict.

mod ansible;
mod compose;
pub mod etcd;
mod folder;
mod haproxy;
mod inputs;
mod listing;
mod pgbouncer;
mod setting;
mod texts;
mod unit;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use patrolint_formats::haproxy::{Backend, Doubt};
use patrolint_model::source_map::{SourceId, SourceMap};
use patrolint_model::syntax::tree::Span;

use crate::daemons::Files;
use crate::rendering::Rendering;

pub use crate::services::inputs::{Mention, NodeFile, ServiceInputs};
pub use crate::services::listing::{ListedSetting, SettingValue};
pub use crate::services::setting::{MASK, Setting};
use crate::services::texts::Texts;

/// A site with more hosts is left out, because its hosts are compared with each other.
const MAX_HOSTS: usize = 200;

/// So many sites of each kind are read.
const MAX_SITES: usize = 64;

/// All that a repository deploys around Patroni.
#[derive(Clone, Debug, Default)]
pub struct Services {
    /// What is deployed together.
    pub sites: Vec<Site>,
    /// What any file speaks of. A script may set up what the model does not show.
    pub mentions: BTreeSet<Mention>,
}

/// The hosts of one Compose file, inventory or folder.
#[derive(Clone, Debug)]
pub struct Site {
    /// The path of that file or folder.
    pub name: String,
    /// What describes it.
    pub kind: SiteKind,
    /// Its hosts or containers.
    pub hosts: Vec<Host>,
}

/// What describes a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SiteKind {
    /// A Compose file.
    Compose,
    /// An inventory of Ansible.
    Ansible,
    /// Nothing: the files lie together, and each stands for a host.
    Folder,
}

/// A machine or a container.
#[derive(Clone, Debug, Default)]
pub struct Host {
    /// What the site calls it.
    pub name: String,
    /// The names and addresses by which others are known to reach it. It may have more.
    pub names: Vec<String>,
    /// Hosts with the same number share their ports and `localhost`. `None` is the network of the machine around them.
    pub network: Option<usize>,
    /// The ports that a container opens on that machine.
    pub published: Vec<Port>,
    /// Whether it may not run beside the others.
    pub is_optional: bool,
    /// The services that are known to be on it. It may have more.
    pub services: Vec<Service>,
}

/// A program on a host.
#[derive(Clone, Debug)]
pub struct Service {
    /// Which program.
    pub kind: ServiceKind,
    /// Its options, the settings in its files, and its environment variables, by name.
    pub settings: BTreeMap<String, Setting>,
    /// The ports that it is known to listen on. Those of Patroni are in its configuration.
    pub ports: Vec<Port>,
    /// Whether it listens on no other port.
    pub has_all_ports: bool,
    /// Whether it is known to run with these settings. An error needs that.
    pub is_certain: bool,
    /// Whether a setting that is not among them is unset.
    pub is_complete: bool,
    /// Its major and minor version.
    pub version: Option<(u32, u32)>,
    /// The main file of HAProxy or PgBouncer.
    pub file: Option<ProxyFile>,
    /// The configuration of Patroni.
    pub node: Option<NodeKey>,
    /// Where its file stops being valid YAML.
    pub syntax_error: Option<Span>,
}

/// The programs that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::VariantNames)]
pub enum ServiceKind {
    /// Patroni with its PostgreSQL.
    Patroni,
    /// A server of etcd.
    #[strum(serialize = "etcd")]
    Etcd,
    /// HAProxy.
    #[strum(serialize = "HAProxy")]
    Haproxy,
    /// PgBouncer.
    #[strum(serialize = "PgBouncer")]
    Pgbouncer,
}

/// Where a proxy sends its clients, as far as no unknown value decides that.
#[derive(Clone, Debug)]
pub struct ProxyFile {
    /// Its text.
    pub source: SourceId,
    /// The backends of HAProxy.
    pub backends: Vec<Backend>,
    /// The facts of PgBouncer, as in a probe.
    pub pooler: serde_json::Value,
    /// Whether a backend or a database is left out.
    pub is_partial: bool,
    /// A line for which HAProxy may refuse the file.
    pub doubt: Option<Doubt>,
}

/// Which of the configurations a node has. Several containers may read one file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeKey {
    /// The file.
    pub source: SourceId,
    /// The Compose file and the service whose variables are merged over it.
    pub container: Option<(String, String)>,
}

/// A TCP port that something listens on.
#[derive(Clone, Debug)]
pub struct Port {
    /// The address as it is written; `None` if that is unknown.
    pub address: Option<String>,
    /// The number.
    pub number: u16,
    /// Where it is set.
    pub span: Span,
}

/// What reading the services has added to the sources.
pub struct AddedTexts {
    /// The files of the repository.
    pub files: Vec<SourceId>,
    /// The rendered texts, each by the name under which it was added.
    pub renderings: Vec<(String, Rendering)>,
}

impl Services {
    /// Puts the services together, and adds the masked texts that their settings point into.
    pub fn read(
        mut inputs: ServiceInputs,
        files: &mut Files,
        nodes: &[NodeFile],
        sources: &mut SourceMap,
    ) -> (Self, AddedTexts) {
        files.deployments = inputs.compose_files();
        let mut texts = Texts::new(sources, files);
        let mut sites = compose::sites(&inputs, files, nodes, &mut texts);
        sites.extend(ansible::sites(std::mem::take(&mut inputs.rendered), &inputs, nodes, &mut texts));
        sites.extend(folder::sites(&inputs, nodes, &sites, &mut texts));
        sites.retain(|site| site.hosts.len() <= MAX_HOSTS);
        (Self { sites, mentions: inputs.mentions }, texts.finish())
    }

    /// The same where `by` sources have come before.
    pub fn renumbered(&self, by: u32) -> Self {
        let mut moved = self.clone();
        for host in moved.sites.iter_mut().flat_map(|site| &mut site.hosts) {
            host.published.iter_mut().for_each(|port| port.span.renumber(by));
            for service in &mut host.services {
                service.settings.values_mut().for_each(|setting| setting.span.renumber(by));
                service.syntax_error.iter_mut().for_each(|span| span.renumber(by));
                service.ports.iter_mut().for_each(|port| port.span.renumber(by));
                service.file.iter_mut().for_each(|file| file.source = file.source.renumbered(by));
                service.node.iter_mut().for_each(|node| node.source = node.source.renumbered(by));
            }
        }
        moved
    }
}

impl Site {
    /// Each service of a kind, with its host.
    pub fn services(&self, kind: ServiceKind) -> impl Iterator<Item = (&Host, &Service)> {
        let all = self.hosts.iter().flat_map(|host| host.services.iter().map(move |service| (host, service)));
        all.filter(move |(_, service)| service.kind == kind)
    }

    /// The hosts that a client on `from` reaches under a name. None means that this is unknown.
    pub fn resolve(&self, from: &Host, name: &str) -> Vec<&Host> {
        if is_local(name) {
            return self.hosts.iter().filter(|host| host.network == from.network).collect();
        }
        let is_named = |host: &Host| host.names.iter().any(|own| own.eq_ignore_ascii_case(name));
        let networks: Vec<usize> = self.hosts.iter().filter(|it| is_named(it)).filter_map(|it| it.network).collect();
        self.hosts.iter().filter(|it| is_named(it) || it.network.is_some_and(|own| networks.contains(&own))).collect()
    }
}

impl Service {
    fn new(kind: ServiceKind) -> Self {
        let (settings, ports, version, file, node, syntax_error) = Default::default();
        Self {
            kind,
            settings,
            ports,
            has_all_ports: false,
            is_certain: true,
            is_complete: false,
            version,
            file,
            node,
            syntax_error,
        }
    }

    /// The value of a setting, if it is set, known and no secret.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.settings.get(name)?.text()
    }
}

impl ServiceKind {
    /// The name of the program.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

impl Port {
    /// A port on an address as configurations write it.
    pub fn new(address: Option<&str>, number: u16, span: Span) -> Self {
        Self { address: address.map(|it| it.trim_matches(['[', ']']).to_owned()), number, span }
    }

    /// Whether the two are known to be the same socket, if they are on one host.
    pub fn collides_with(&self, other: &Self) -> bool {
        let is_any = |port: &Self| matches!(port.address.as_deref(), Some("" | "*" | "0.0.0.0"));
        let is_ipv6 = |port: &Self| port.address.as_ref().is_some_and(|it| it.contains(':'));
        let overlap = (is_any(self) || is_any(other)) && is_ipv6(self) == is_ipv6(other);
        self.number == other.number && (overlap || self.address.is_some() && self.address == other.address)
    }
}

/// Whether a client that connects to this name stays on its own host.
pub fn is_local(name: &str) -> bool {
    name == "localhost" || name.parse::<IpAddr>().is_ok_and(|it| it.is_loopback() || it.is_unspecified())
}
