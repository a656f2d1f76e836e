//! Which files, which dynamic configuration and which release make the configuration of one node.

use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::Raised;
use patrolint_model::config::effective;
use patrolint_model::config::effective::{Effective, Environment};
use patrolint_model::postgresql::server::Server;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::syntax::tree::Node as Tree;
use patrolint_model::syntax::yaml::YamlError;
use patrolint_model::version::PatroniVersion;

use crate::namespace;
use crate::snapshot::node::{Given, Node, Origin, Statement};
use crate::snapshot::{ClusterSnapshot, LocalConfiguration, Snapshot};

/// What one node's configuration is made of.
#[derive(Clone, Debug)]
pub struct NodeConfiguration<'a> {
    /// `name`, if it is known.
    pub name: Option<String>,
    /// The configuration files in the order in which Patroni reads them; `None` without any.
    pub files: Option<Vec<&'a LocalConfiguration>>,
    /// The environment of the daemon, if it is known.
    pub environment: Option<&'a Environment>,
    /// The value of `/config`, if it is known.
    pub dynamic: Option<&'a Tree>,
    /// The Patroni release of the node.
    pub version: PatroniVersion,
    /// Whether the input or the user names the release; otherwise it is the newest one.
    pub is_version_told: bool,
    /// The node's PostgreSQL: given, or from its REST API or its paths.
    pub postgres: Option<PostgresVersion>,
    /// The cluster that it belongs to, if the input has it.
    pub cluster: Option<&'a ClusterSnapshot>,
}

/// The nodes whose configurations the input holds.
pub fn nodes(snapshot: &Snapshot, given: Given) -> Vec<NodeConfiguration<'_>> {
    let configurations = snapshot.configurations.iter();
    configurations.map(|configuration| NodeConfiguration::new(snapshot, configuration, given)).collect()
}

impl<'a> NodeConfiguration<'a> {
    /// A node with this configuration; what else is known of it is looked up in the snapshot.
    pub fn new(snapshot: &'a Snapshot, configuration: &'a LocalConfiguration, given: Given) -> Self {
        let name = configuration.node.clone();
        let cluster = cluster(snapshot, configuration);
        let node = Node::of(cluster, name.as_deref(), Some(configuration), given);
        let release = release(&node, cluster, given);
        Self {
            files: configuration.files().map(|files| files.iter().collect()),
            environment: configuration.environment.as_ref(),
            dynamic: cluster.and_then(dynamic),
            version: release.value,
            is_version_told: release.origin != Origin::Assumed,
            postgres: node.postgres.value().or_else(|| cluster?.postgres()),
            cluster,
            name,
        }
    }

    /// What is known about the parameters of its PostgreSQL.
    pub fn server(&self) -> Option<Server<'a>> {
        let probes = self.cluster.into_iter().flat_map(|cluster| cluster.sql_probes_for(self.name.as_deref()));
        Some(Server::new(self.postgres?, probes))
    }

    /// A member of a cluster, of whose own configuration nothing is known.
    pub fn of_member(cluster: &'a ClusterSnapshot, name: &str, given: Given) -> Self {
        let node = Node::of(Some(cluster), Some(name), None, given);
        let release = release(&node, Some(cluster), given);
        Self {
            name: Some(name.to_owned()),
            files: None,
            environment: None,
            dynamic: dynamic(cluster),
            version: release.value,
            is_version_told: release.origin != Origin::Assumed,
            postgres: node.postgres.value().or_else(|| cluster.postgres()),
            cluster: Some(cluster),
        }
    }

    /// Why PyYAML refuses a file, if it does.
    pub fn refused(&self) -> Option<(&'a LocalConfiguration, &'a YamlError)> {
        let files = self.files.as_deref().unwrap_or_default();
        files.iter().find_map(|file| Some((*file, file.error.as_ref()?)))
    }

    /// The configuration that the node's daemon uses.
    ///
    /// # Errors
    ///
    /// Patroni raises an exception, and does not start.
    pub fn effective(&self) -> Result<Effective, Raised> {
        if let Some((_, error)) = self.refused() {
            return Err(Raised::new("YAMLError", error.message.clone()));
        }
        let documents: Option<Vec<&Tree>> =
            self.files.as_ref().map(|files| files.iter().filter_map(|file| file.document.as_ref()).collect());
        let (version, behaviours) = (self.version, Behaviours::of(self.version));
        let (files, environment) = (documents.as_deref(), self.environment);
        effective::effective(&effective::Given { files, environment, dynamic: self.dynamic, version, behaviours })
    }
}

/// The cluster that the configuration speaks of; the only one, if it speaks of none.
fn cluster<'a>(snapshot: &'a Snapshot, configuration: &LocalConfiguration) -> Option<&'a ClusterSnapshot> {
    let scope = configuration.scope.as_deref();
    let namespace = namespace::of_configuration(snapshot, configuration);
    let fits = |cluster: &&ClusterSnapshot| match scope {
        Some(scope) => {
            // The answer of `GET /config` does not name its cluster.
            cluster.scope.is_empty()
                || cluster.scope == scope && cluster.namespace == namespace && configuration.fits_group(cluster.group)
        }
        None => true,
    };
    let mut fitting = snapshot.clusters.iter().filter(fits).filter(|cluster| dynamic(cluster).is_some());
    let first = fitting.next().or_else(|| snapshot.clusters.iter().find(fits))?;
    (scope.is_some() || fitting.next().is_none()).then_some(first)
}

/// The value of `/config`.
fn dynamic(cluster: &ClusterSnapshot) -> Option<&Tree> {
    cluster.written_config()
}

/// The release of a node: stated, or that of the cluster around it, or the newest known.
fn release(node: &Node<'_>, cluster: Option<&ClusterSnapshot>, given: Given) -> Statement<PatroniVersion> {
    let of_cluster = || {
        let value = cluster.and_then(|cluster| cluster.deciding_release(given));
        Statement { value: value.unwrap_or_else(PatroniVersion::newest), origin: Origin::Assumed }
    };
    node.release.counts().unwrap_or_else(of_cluster)
}
