//! Adds the services that a repository deploys around Patroni, and accounts for their files.

use std::collections::HashSet;

use patrolint_formats::forms::problem::Problem;
use patrolint_repositories::services::{NodeFile, NodeKey, ProxyFile, Services, SiteKind, is_local};

use crate::assemble::Assembly;
use crate::assemble::probes::NEEDS_STATE;
use crate::snapshot::{LocalConfiguration, ReadFile, Snapshot};
use crate::tools::is_same_host;

/// With more configurations, the input is a fleet and not a repository.
const MAX_NODES: usize = 500;

impl Assembly {
    /// Beside the state of a cluster, proxies are compared with its members instead.
    pub(super) fn add_services(&mut self) {
        let inputs = std::mem::take(&mut self.service_inputs);
        let has_state = self.snapshot.clusters.iter().any(|cluster| !cluster.member_names().is_empty());
        for (name, line) in inputs.broken_compose_files().filter(|_| !has_state) {
            if self.snapshot.problems.iter().all(|problem| problem.name != name) {
                self.snapshot.skipped.retain(|file| file.name != name);
                let advice = "check it with docker compose config";
                self.problem(
                    name,
                    format!("line {line} is not valid YAML, so its containers were not checked; {advice}"),
                );
            }
        }
        if has_state || !(1..=MAX_NODES).contains(&self.snapshot.configurations.len()) {
            return;
        }
        let nodes: Vec<NodeFile> = self.snapshot.configurations.iter().filter_map(|it| self.node_file(it)).collect();
        let (services, added) = Services::read(inputs, &mut self.files, &nodes, &mut self.snapshot.sources);
        self.snapshot.services = services.into();
        self.renderings.extend(added.renderings);
        // The comments in a file that also holds a configuration are read with that.
        let Snapshot { sources, origin_files, .. } = &mut self.snapshot;
        origin_files.extend(added.files.iter().filter(|id| nodes.iter().all(|it| it.path != sources.get(**id).name)));
    }

    fn node_file(&self, configuration: &LocalConfiguration) -> Option<NodeFile> {
        let source = self.snapshot.sources.get(configuration.source);
        let document = configuration.document.as_ref().filter(|it| it.get("postgresql").is_some())?;
        let rendering = source.rendering().and_then(|name| self.renderings.get(name));
        if rendering.is_some_and(|it| it.is_alternative) {
            return None;
        }
        Some(NodeFile {
            key: NodeKey { source: configuration.source, container: configuration.container.clone() },
            path: source.name.clone(),
            start: document.span.start,
            host: rendering.and_then(|it| Some((it.deployment.rsplit_once('#')?.0.to_owned(), it.host.clone()?))),
        })
    }

    /// Counts the files of the services as read. A proxy's file that the user named must be compared in full.
    pub(super) fn account_for_services(&mut self) {
        let snapshot = &self.snapshot;
        if snapshot.services.sites.is_empty() {
            return;
        }
        let mut used: Vec<(&str, &'static str)> = Vec::new();
        let mut compared: HashSet<&str> = HashSet::new();
        let mut configurations: Vec<&LocalConfiguration> = snapshot.configurations.iter().collect();
        configurations.sort_by_key(|it| (&it.scope, it.cluster));
        let clusters = configurations.chunk_by(|one, two| (&one.scope, one.cluster) == (&two.scope, two.cluster));
        for cluster in clusters.flat_map(|configurations| snapshot.deployed(configurations)) {
            used.extend((cluster.site.kind == SiteKind::Compose).then_some((&*cluster.site.name, "a Compose file")));
            for host in &cluster.site.hosts {
                let names: Vec<String> = cluster.nodes.iter().flat_map(|node| cluster.names_of(node, host)).collect();
                for service in &host.services {
                    let own = service.settings.get("listen-client-urls").map(|setting| setting.span.source);
                    used.extend(own.map(|source| (&*snapshot.sources.get(source).name, "a configuration of etcd")));
                    let Some(file) = service.file.as_ref().filter(|file| leads_to(file, &names)) else { continue };
                    let name = snapshot.sources.get(file.source).name.as_str();
                    used.push((name, "a configuration of a proxy"));
                    compared.extend((!file.is_partial).then_some(name));
                }
            }
        }
        let compared: HashSet<String> = compared.into_iter().map(str::to_owned).collect();
        let used: Vec<ReadFile> =
            used.into_iter().map(|(name, form)| ReadFile { name: name.into(), form: form.into() }).collect();
        let Snapshot { read, skipped, problems, .. } = &mut self.snapshot;
        let needs_state = Problem::Unusable(NEEDS_STATE.to_owned());
        problems.retain(|it| it.problem != needs_state || !compared.contains(&it.name));
        let names: HashSet<&str> = used.iter().map(|file| file.name.as_str()).collect();
        skipped.retain(|file| !names.contains(file.name.as_str()));
        let mut known: HashSet<String> = read.iter().map(|file| file.name.clone()).collect();
        read.extend(used.into_iter().filter(|file| known.insert(file.name.clone())));
    }
}

/// Whether a proxy sends clients to a host with one of these names, or a pooler to its own host.
fn leads_to(file: &ProxyFile, names: &[String]) -> bool {
    let is_node = |host: &str| names.iter().any(|name| is_same_host(name, host));
    let mut servers = file.backends.iter().flat_map(|backend| &backend.servers);
    let databases = file.pooler["databases"].as_array().into_iter().flatten();
    let mut hosts = databases.filter_map(|database| database["hosts"][0].as_str());
    servers.any(|server| server.host.as_deref().is_some_and(is_node)) || hosts.any(|it| is_local(it) || is_node(it))
}
