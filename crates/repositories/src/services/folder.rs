//! Files that no tool deploys, with the configurations of Patroni that lie nearest to them.

use std::collections::BTreeMap;

use patrolint_formats::path::directory;
use patrolint_formats::purpose;

use crate::file_kind::FileKind;
use crate::services::texts::Texts;
use crate::services::{
    Host, MAX_SITES, NodeFile, Service, ServiceInputs, ServiceKind, Site, SiteKind, etcd, haproxy, pgbouncer, unit,
};

/// A file lies at most so many folders below the one that it shares with the nodes, as in `etc/haproxy/haproxy.cfg`.
const MAX_DEPTH: usize = 3;

/// One site for each folder. `deployed` are the sites of Compose and Ansible.
pub(super) fn sites(inputs: &ServiceInputs, nodes: &[NodeFile], deployed: &[Site], texts: &mut Texts<'_>) -> Vec<Site> {
    let mut folders: BTreeMap<&str, Vec<(&str, FileKind, &str)>> = BTreeMap::new();
    for (path, (kind, text)) in inputs.files.iter().filter(|(path, _)| !texts.has(path)) {
        let mut above = std::iter::successors(Some(directory(path)), |it| (!it.is_empty()).then(|| directory(it)));
        let has_nodes = |folder: &&str| nodes.iter().any(|node| is_below(&node.path, folder));
        if let Some(folder) = above.by_ref().take(MAX_DEPTH + 1).find(has_nodes) {
            folders.entry(folder).or_default().push((path, *kind, text));
        }
    }
    let mut sites = Vec::new();
    for (folder, files) in folders.into_iter().take(MAX_SITES) {
        let nodes: Vec<&NodeFile> = nodes.iter().filter(|node| is_below(&node.path, folder)).collect();
        let has_node = |site: &&Site| {
            let mut keys = site.services(ServiceKind::Patroni).filter_map(|(_, service)| service.node.as_ref());
            keys.any(|key| nodes.iter().any(|node| node.key == *key))
        };
        let deployed: Vec<&Site> = deployed.iter().filter(has_node).collect();
        // A tool gives that service other settings, so the file is not in use.
        let is_replaced = |kind| {
            let mut services = deployed.iter().flat_map(|site| site.services(kind));
            services
                .any(|(_, service)| service.file.is_some() || matches!(kind, ServiceKind::Etcd | ServiceKind::Patroni))
        };
        let (mut hosts, mut units) = (Vec::new(), Vec::new());
        for (path, kind, text) in files.into_iter().filter(|(_, kind, _)| !is_replaced(service_kind(*kind))) {
            let Some(mut service) = read(path, kind, text, texts) else { continue };
            service.is_certain &= deployed.is_empty() && !inputs.is_edited(path) && !purpose::is_example(path);
            if kind == FileKind::PatroniUnit {
                units.push(service);
            } else {
                let names = etcd::own_names(&service);
                hosts.push(Host { name: path.to_owned(), names, services: vec![service], ..Host::default() });
            }
        }
        // Of several units it is not known which one starts a node.
        let patroni = units.pop().filter(|_| units.is_empty()).unwrap_or(Service::new(ServiceKind::Patroni));
        if hosts.is_empty() && patroni.settings.is_empty() {
            continue;
        }
        hosts.extend(nodes.iter().map(|node| Host {
            name: node.path.clone(),
            services: vec![Service { node: Some(node.key.clone()), ..patroni.clone() }],
            ..Host::default()
        }));
        sites.push(Site { name: folder.to_owned(), kind: SiteKind::Folder, hosts });
    }
    sites
}

fn read(path: &str, kind: FileKind, text: &str, texts: &mut Texts<'_>) -> Option<Service> {
    let document = texts.open(path, text);
    match service_kind(kind) {
        ServiceKind::Haproxy => Some(haproxy::service(&document, texts)),
        ServiceKind::Pgbouncer => Some(pgbouncer::service(&document, texts)),
        ServiceKind::Patroni => Some(unit::patroni(&document, texts)),
        ServiceKind::Etcd => etcd::of_files(&[(kind, &document)], texts),
    }
}

fn service_kind(kind: FileKind) -> ServiceKind {
    match kind {
        FileKind::Haproxy => ServiceKind::Haproxy,
        FileKind::Pgbouncer => ServiceKind::Pgbouncer,
        FileKind::PatroniUnit => ServiceKind::Patroni,
        FileKind::EtcdYaml | FileKind::EtcdVariables | FileKind::EtcdUnit => ServiceKind::Etcd,
    }
}

fn is_below(path: &str, folder: &str) -> bool {
    folder.is_empty() || path.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/'))
}
