//! Two checkouts of one repository. Each is complete, so its nodes are paired with those of the other, and nothing is taken over.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::ops::Range;

use patrolint_formats::input::RawFile;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Span;
use patrolint_repositories::reach::Reach;
use patrolint_repositories::unread_values::UnreadValue;

use crate::snapshot::overlay::Overlaid;
use crate::snapshot::{ClusterSnapshot, LocalConfiguration, Snapshot};

/// What the loader knows about the repository that it has read.
#[derive(Clone, Debug, Default)]
pub struct Checkout {
    /// The path that the user named, as the names of its files begin. It is empty if there were several.
    pub root: String,
    /// Whether it has a mark of a project, such as `.git`.
    pub(crate) is_project: bool,
    /// Where each rendered text goes.
    pub destinations: BTreeMap<SourceId, Destination>,
    /// The files that are not certain to reach Patroni as they are, by their paths. All others are certain.
    pub uncertain: BTreeMap<String, FileAssumption>,
    /// The examples and the files of tests that were found, and that the user has not named.
    pub samples: BTreeSet<String>,
    /// The values that the deployment never reads, each with the place of its name.
    pub unread_values: Vec<(Span, UnreadValue)>,
    /// What the evaluation of Ansible and of the charts has reached.
    pub(crate) reach: Reach,
}

/// What a finding in a file takes for granted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileAssumption {
    /// The file is in use, although nothing refers to it and a tool gives Patroni another configuration.
    InUse,
    /// The file is Patroni's, although it has only keys that other programs have too.
    OfPatroni,
    /// Its placeholders reach Patroni, although a program that patrolint does not follow gets the file.
    NotFilledIn {
        /// The file that hands it to that program.
        handler: String,
        /// Where it has the marks of a template.
        marks: Vec<Range<usize>>,
    },
}

/// Where a deployment tool puts a file.
#[derive(Clone, Debug, Default)]
pub struct Destination {
    /// The inventory, the playbook, the overlay or the file of values.
    pub deployment: String,
    /// The host, if it is known.
    pub(crate) host: Option<String>,
    /// The path on the host, if it is known.
    pub path: Option<String>,
}

impl Checkout {
    /// The path of a file below the root.
    pub fn relative<'a>(&self, name: &'a str) -> &'a str {
        match name.strip_prefix(self.root.as_str()) {
            Some(rest) if rest.is_empty() || rest.starts_with('/') => rest.trim_start_matches('/'),
            _ => name,
        }
    }
}

impl Snapshot {
    /// Whether it shows a running cluster.
    pub fn has_members(&self) -> bool {
        self.clusters.iter().any(|cluster| !cluster.member_names().is_empty())
    }

    /// Whether it is a whole project without the state of a cluster.
    pub fn is_project(&self) -> bool {
        self.checkout.is_project && !self.has_members()
    }

    /// Whether it is what a tool deploys, and not a few loose files that may be meant to replace others.
    pub fn is_repository(&self) -> bool {
        let is_deployed = !self.origin_files.is_empty() || !self.containers.is_empty();
        let has_resources = !self.drafts.is_empty() && self.clusters.iter().all(|cluster| cluster.dcs.is_none());
        !self.has_members() && (self.checkout.is_project || is_deployed || has_resources)
    }

    /// Whether a configuration of Patroni was read. A few variables in a unit or in a container are none.
    pub fn has_configuration(&self) -> bool {
        let is_configuration = |node: &LocalConfiguration| {
            let has_section = |name| node.document.as_ref().is_some_and(|document| document.get(name).is_some());
            node.files().is_some_and(|files| !files.is_empty())
                || node.environment.as_ref().is_some_and(|environment| environment.is_whole())
                || ["scope", "postgresql", "restapi"].into_iter().any(has_section)
        };
        !self.drafts.is_empty() || self.configurations.iter().any(is_configuration)
    }

    /// Which of the files that it was loaded from bear on its clusters.
    pub fn reach(&self, files: &[RawFile]) -> Reach {
        let read = self.read.iter().map(|file| self.sources.file_of(&file.name).0);
        let unusable = self.problems.iter().map(|problem| problem.name.as_str());
        let sources = self.sources.iter().map(|(_, source)| source.name.as_str());
        let used = read.chain(unusable).chain(sources).chain(self.encrypted_files.iter().map(String::as_str));
        let used = used.chain(self.pins.iter().map(|pin| pin.file.as_str()));
        let hosts = self.services.sites.iter().flat_map(|site| site.hosts.iter().map(move |host| (site, host)));
        let containers =
            hosts.filter(|(_, host)| !host.services.is_empty()).map(|(site, host)| (&*site.name, &*host.name));
        self.checkout.reach.clone().complete(files, &used.collect(), &Vec::from_iter(containers))
    }

    /// A later checkout, in which each node knows the one that it replaces.
    pub fn replaced_by(&self, newer: Self) -> Overlaid {
        let [old, new] =
            [self, &newer].map(|side| Vec::from_iter(side.configurations.iter().map(|node| side.identities(node))));
        let (replaces, is_newer) = (pair(&old, &new), vec![true; new.len()]);
        Overlaid {
            snapshot: newer,
            replaces,
            is_newer,
            has_dynamic: true,
            has_state: false,
            is_checkout: true,
            lacking: None,
        }
    }

    /// The ways to recognise a node in another checkout, the surest first.
    fn identities(&self, node: &LocalConfiguration) -> [Option<String>; 6] {
        let file = self.file_of(node.source);
        let host = self.host_of(node);
        let place = format!("{:?} {host:?}", self.deployment_of(node));
        let (name, scope) = (&node.node, &node.scope);
        [
            Some(format!("{file:?} {place} {name:?} {scope:?}")),
            name.is_some().then(|| format!("{place} {name:?} {scope:?}")),
            Some(format!("{file:?} {place} {name:?}")),
            Some(format!("{file:?} {place} {scope:?}")),
            Some(format!("{file:?} {place}")),
            name.is_some().then(|| format!("{name:?} {scope:?}")),
        ]
    }

    /// The host or the container that a node is deployed to.
    fn host_of<'a>(&'a self, node: &'a LocalConfiguration) -> Option<&'a str> {
        let host = self.checkout.destinations.get(&node.source).and_then(|it| it.host.as_deref());
        host.or(node.container.as_ref().map(|(_, service)| service.as_str()))
    }

    /// The path of a text below the root.
    pub fn file_of(&self, source: SourceId) -> &str {
        self.checkout.relative(&self.sources.get(source).name)
    }

    /// The inventory, the file of values or the Compose file that deploys a node.
    pub(crate) fn deployment_of(&self, node: &LocalConfiguration) -> Option<&str> {
        match self.checkout.destinations.get(&node.source) {
            Some(destination) => Some(self.checkout.relative(&destination.deployment)),
            None => node.cluster.or(node.environment.as_ref().map(|it| it.source())).map(|it| self.file_of(it)),
        }
    }

    /// The dynamic configurations that belong to no node's file, such as operators' resources, each with its file.
    pub fn lone_dynamic_configurations(&self) -> Vec<(&ClusterSnapshot, &str)> {
        let is_lone =
            |it: &&ClusterSnapshot| self.configurations.iter().all(|node| node.scope.as_ref() != Some(&it.scope));
        let all = self.drafts.iter().chain(self.clusters.iter().filter(is_lone));
        all.filter_map(|it| Some((it, self.file_of(it.dcs.as_ref()?.keys.get("config")?.source)))).collect()
    }
}

/// For each new item, the old one that it replaces. Each item has several identities, which are tried in turn. Namesakes pair in their order.
fn pair<const N: usize>(old: &[[Option<String>; N]], new: &[[Option<String>; N]]) -> Vec<Option<usize>> {
    let (mut pairs, mut is_taken) = (vec![None; new.len()], vec![false; old.len()]);
    for round in 0..N {
        let mut free: HashMap<&str, VecDeque<usize>> = HashMap::new();
        for (index, identities) in old.iter().enumerate().filter(|(index, _)| !is_taken[*index]) {
            if let Some(identity) = &identities[round] {
                free.entry(identity).or_default().push_back(index);
            }
        }
        for (paired, identities) in pairs.iter_mut().zip(new).filter(|(paired, _)| paired.is_none()) {
            *paired = identities[round].as_deref().and_then(|identity| free.get_mut(identity)?.pop_front());
            if let Some(index) = *paired {
                is_taken[index] = true;
            }
        }
    }
    pairs
}

/// The cluster of a node or a resource. Several clusters in one repository often have the same scope.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterName {
    /// Its scope, if the files state a known one.
    pub scope: Option<String>,
    /// The inventory, the Compose file or the resource's file.
    pub file: Option<String>,
    /// Whether an operator runs it.
    pub has_operator: bool,
}

impl ClusterName {
    /// The cluster that a node's configuration belongs to.
    pub fn of_node(snapshot: &Snapshot, node: &LocalConfiguration) -> Self {
        let scope = node.scope.clone().filter(|_| is_known(snapshot, node, "scope"));
        let own_file = || scope.is_none().then(|| snapshot.file_of(node.source));
        let file = snapshot.deployment_of(node).or_else(own_file).filter(|file| !file.is_empty()).map(str::to_owned);
        Self { scope, file, has_operator: false }
    }

    /// The cluster of a resource, which is given with the name of its file.
    pub fn of_resource((cluster, file): (&ClusterSnapshot, &str)) -> Self {
        let [scope, file] = [cluster.scope.as_str(), file].map(|text| (!text.is_empty()).then(|| text.to_owned()));
        Self { scope, file, has_operator: cluster.managed.is_some() }
    }
}

/// What stands for the nodes where none is known by name.
pub const EVERY_NODE: &str = "every node";

/// The name of a node in a checkout. If only the deployment fills it in, the host stands for it.
pub fn node_name(snapshot: &Snapshot, node: &LocalConfiguration) -> String {
    let host = || snapshot.host_of(node).map(str::to_owned);
    member_name(snapshot, node).or_else(host).unwrap_or_else(|| EVERY_NODE.to_owned())
}

/// The name under which a node joins its cluster, if that is known.
pub fn member_name(snapshot: &Snapshot, node: &LocalConfiguration) -> Option<String> {
    node.node.clone().filter(|_| is_known(snapshot, node, "name"))
}

/// Whether no other program fills in the value of a key.
pub(crate) fn is_known(snapshot: &Snapshot, node: &LocalConfiguration, key: &str) -> bool {
    let span = node.document.as_ref().and_then(|document| document.get(key)).map(|value| value.span);
    span.is_none_or(|span| !snapshot.sources.get(span.source).is_filled_in(span.start, span.end))
}

/// A resource with its file, and its earlier state if it had one.
pub type ResourcePair<'a> = (Option<&'a ClusterSnapshot>, (&'a ClusterSnapshot, &'a str));

/// The resources of the later checkout.
pub fn resources<'a>(before: &'a Snapshot, after: &'a Snapshot) -> Vec<ResourcePair<'a>> {
    let [old, new] = [before, after].map(Snapshot::lone_dynamic_configurations);
    let identities = |(cluster, file): &(&ClusterSnapshot, &str)| {
        [Some(format!("{file:?} {:?}", cluster.scope)), Some(cluster.scope.clone()).filter(|scope| !scope.is_empty())]
    };
    let pairs = pair(&Vec::from_iter(old.iter().map(identities)), &Vec::from_iter(new.iter().map(identities)));
    pairs.into_iter().map(|index| index.map(|index| old[index].0)).zip(new).collect()
}

impl std::fmt::Display for ClusterName {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (&self.scope, &self.file) {
            (Some(scope), Some(file)) => write!(formatter, "cluster {scope} in {file}"),
            (Some(scope), None) => write!(formatter, "cluster {scope}"),
            (None, Some(file)) => write!(formatter, "the cluster in {file}"),
            (None, None) => formatter.write_str("the cluster"),
        }
    }
}
