//! The namespace in which a node's configuration puts its cluster.

use patrolint_formats::dump::DcsKind;
use patrolint_model::config::schema::DCS_SECTIONS;
use patrolint_model::syntax::tree::Node;

use crate::snapshot::{ClusterSnapshot, LocalConfiguration, Snapshot};

const DEFAULT: &str = "service";
const KUBERNETES_DEFAULT: &str = "default";

/// What a configuration states of its namespace.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConfiguredNamespace<'a> {
    stated: Option<&'a str>,
    /// Whether its DCS is Kubernetes.
    is_kubernetes: bool,
}

impl<'a> ConfiguredNamespace<'a> {
    /// Of the files of one configuration, in the order in which Patroni reads them.
    ///
    /// Source: patroni/dcs/__init__.py, `get_dcs`, which copies `namespace` over that of the section, and patroni/dcs/kubernetes.py,
    /// `Kubernetes.__init__`, 4.1.5.
    pub fn of(documents: impl DoubleEndedIterator<Item = &'a Node> + Clone) -> Self {
        let last = |path: &[&str]| documents.clone().rev().find_map(|document| document.at(path));
        let is_kubernetes = DCS_SECTIONS.into_iter().find(|name| last(&[name]).is_some()) == Some("kubernetes");
        let stated = last(&["namespace"]).and_then(Node::as_str).map(|name| name.trim_matches('/'));
        if !is_kubernetes {
            return Self { stated, is_kubernetes };
        }
        let stated = stated.or_else(|| last(&["kubernetes", "namespace"])?.as_str());
        // Anything else stands for a value that a template or the pod fills in.
        let is_name =
            |name: &&str| !name.is_empty() && name.bytes().all(|it| matches!(it, b'a'..=b'z' | b'0'..=b'9' | b'-'));
        Self { stated: stated.filter(is_name), is_kubernetes }
    }

    /// The namespace, or else Patroni's default, without slashes at the ends.
    pub fn name(self) -> &'a str {
        self.stated.unwrap_or(if self.is_kubernetes { KUBERNETES_DEFAULT } else { DEFAULT })
    }
}

/// The namespace of the cluster that a configuration belongs to.
///
/// A pod usually gets `kubernetes.namespace` from its environment, which its file does not show, and a table of patronictl shows no
/// namespace at all. In both cases the scope decides, if only one namespace has it.
pub fn of_configuration<'a>(snapshot: &'a Snapshot, configuration: &'a LocalConfiguration) -> &'a str {
    let configured = ConfiguredNamespace::of(configuration.document.iter());
    if !configured.is_kubernetes {
        return configured.name();
    }
    let mut of_scope = snapshot.clusters.iter().filter(|cluster| configuration.scope.as_ref() == Some(&cluster.scope));
    let only = of_scope.next().filter(|first| of_scope.all(|other| other.namespace == first.namespace));
    let is_assumed = |cluster: &ClusterSnapshot| {
        let is_view = cluster.dcs.as_ref().map_or(!cluster.rest.is_empty(), |dcs| dcs.views().next().is_some());
        is_view && [DEFAULT, KUBERNETES_DEFAULT].contains(&cluster.namespace.as_str())
    };
    match only {
        Some(cluster) if configured.stated.is_none() || is_assumed(cluster) => &cluster.namespace,
        _ => configured.name(),
    }
}

/// The namespace of a cluster's pods, if its dump, or else a configuration of it, shows that its DCS is Kubernetes.
pub fn of_pods<'a>(snapshot: &'a Snapshot, cluster: &'a ClusterSnapshot) -> Option<&'a str> {
    let kind = cluster.dcs.as_ref().map(|dcs| dcs.kind).unwrap_or_default();
    if kind != DcsKind::Unknown {
        return (kind == DcsKind::Kubernetes).then_some(&cluster.namespace);
    }
    let own = snapshot.configurations.iter().filter(|configuration| {
        configuration.scope.as_ref() == Some(&cluster.scope)
            && of_configuration(snapshot, configuration) == cluster.namespace
    });
    let mut configured = own.map(|configuration| ConfiguredNamespace::of(configuration.document.iter()));
    configured.find(|namespace| namespace.is_kubernetes).map(ConfiguredNamespace::name)
}
