//! The hosts of an inventory, each with the services whose files the playbooks write to it.

use std::collections::BTreeMap;

use crate::file_kind::FileKind;
use crate::rendering::RenderedFile;
use crate::services::texts::{Document, Texts};
use crate::services::{
    Host, MAX_SITES, Mention, NodeFile, Service, ServiceInputs, ServiceKind, Site, SiteKind, etcd, haproxy, is_local,
    pgbouncer, unit,
};

/// One site for each inventory for which Patroni's configuration is rendered.
pub(super) fn sites(
    rendered: Vec<RenderedFile>,
    inputs: &ServiceInputs,
    nodes: &[NodeFile],
    texts: &mut Texts<'_>,
) -> Vec<Site> {
    let mut inventories: BTreeMap<&str, BTreeMap<String, HostFiles<'_>>> = BTreeMap::new();
    for node in nodes {
        if let Some((inventory, host)) = &node.host {
            inventories.entry(inventory).or_default().entry(host.clone()).or_default().nodes.push(node);
        }
    }
    for file in rendered {
        if let Some(hosts) = inventories.get_mut(file.inventory.as_str()) {
            hosts.entry(file.host.clone()).or_default().add(file);
        }
    }
    let mut sites = Vec::new();
    for (inventory, hosts) in inventories.into_iter().take(MAX_SITES) {
        let hosts = hosts.into_iter().enumerate().map(|(index, (name, files))| files.host(name, index, inputs, texts));
        sites.push(Site { name: inventory.to_owned(), kind: SiteKind::Ansible, hosts: hosts.collect() });
    }
    sites
}

#[derive(Default)]
struct HostFiles<'a> {
    nodes: Vec<&'a NodeFile>,
    /// By destination. `None` if playbooks write different texts there, so that it is unknown which one stays.
    files: BTreeMap<String, Option<RenderedFile>>,
}

impl HostFiles<'_> {
    fn add(&mut self, file: RenderedFile) {
        match self.files.get_mut(&file.destination) {
            Some(Some(known)) if known.rendering.text == file.rendering.text => known.is_certain |= file.is_certain,
            Some(known) => *known = None,
            None => _ = self.files.insert(file.destination.clone(), Some(file)),
        }
    }

    fn host(self, name: String, index: usize, inputs: &ServiceInputs, texts: &mut Texts<'_>) -> Host {
        let mut names = vec![name.clone()];
        let has_lost_etcd_file = self.files.iter().any(|(path, file)| file.is_none() && path.contains("etcd"));
        let has_containers = inputs.mentions.contains(&Mention::ContainerTasks);
        let (mut documents, mut etcd_version): (Vec<(FileKind, Document, bool)>, _) = (Vec::new(), None);
        for file in self.files.into_values().flatten() {
            names.extend(file.address);
            etcd_version = etcd_version.or(file.etcd_version);
            let is_certain = file.is_certain && !has_containers && !inputs.is_edited(&file.destination);
            documents.push((file.kind, texts.open_rendering(file.rendering), is_certain));
        }
        let (mut services, mut patroni) = (Vec::new(), Service::new(ServiceKind::Patroni));
        let (mut of_etcd, mut is_etcd_certain) = (Vec::new(), true);
        for (kind, document, is_certain) in &documents {
            let is_certain = *is_certain;
            match kind {
                FileKind::Haproxy => services.push(Service { is_certain, ..haproxy::service(document, texts) }),
                FileKind::Pgbouncer => services.push(Service { is_certain, ..pgbouncer::service(document, texts) }),
                FileKind::PatroniUnit => patroni = unit::patroni(document, texts),
                _ => {
                    of_etcd.push((*kind, document));
                    is_etcd_certain &= is_certain;
                }
            }
        }
        if let Some(mut server) = etcd::of_files(&of_etcd, texts).filter(|_| !has_lost_etcd_file) {
            server.is_certain &= is_etcd_certain;
            server.version = etcd_version.as_deref().and_then(etcd::version);
            names.extend(etcd::own_names(&server));
            services.push(server);
        }
        // Two configurations on one host may be alternatives.
        patroni.is_certain = self.nodes.len() == 1 && !has_containers;
        services.extend(self.nodes.iter().map(|node| Service { node: Some(node.key.clone()), ..patroni.clone() }));
        names.retain(|name| !is_local(name));
        names.dedup();
        Host { name, names, network: Some(index), services, ..Host::default() }
    }
}
