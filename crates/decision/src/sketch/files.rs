//! Sketches the clusters that the files of a repository start.
//!
//! A sketch needs at least two members, and everything that decides their roles: names, tags, sites and the replication settings.
//! If a template leaves one of these open, or if the files disagree, there is no sketch.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_evidence::deployed::DeployedNode;
use patrolint_evidence::snapshot::{ClusterSnapshot, LocalConfiguration, Snapshot, UNNAMED};
use patrolint_formats::dump::DcsKind;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span, Value};
use patrolint_model::version::PatroniVersion;
use patrolint_repositories::daemons::pod::PodFact;

use crate::sketch::{ClusterSketch, MAX_MEMBERS, SketchedMember};

/// The dynamic settings that decide `/sync`, and who can be promoted.
const DECIDING_SETTINGS: [&str; 6] = [
    "maximum_lag_on_failover",
    "standby_cluster",
    "synchronous_cross_site",
    "synchronous_mode",
    "synchronous_mode_strict",
    "synchronous_node_count",
];

/// The clusters that the configurations of one scope start: one for each Citus group.
pub fn of_configurations(
    snapshot: &Snapshot,
    configurations: &[&LocalConfiguration],
    release: Option<PatroniVersion>,
) -> Vec<ClusterSketch> {
    let deployed = snapshot.deployed(configurations);
    let mut groups: BTreeMap<Option<u32>, Vec<NodeFile<'_>>> = BTreeMap::new();
    for configuration in configurations {
        // A file that cannot be loaded may be one more member.
        let Some(document) = &configuration.document else { return Vec::new() };
        let mut nodes = deployed.iter().flat_map(|site| &site.nodes);
        let node = nodes.find(|node| std::ptr::eq(node.configuration, *configuration));
        if node.is_some_and(|node| node.host.is_optional) {
            continue;
        }
        let group = document.at(&["citus", "group"]).and_then(|group| u32::try_from(python::int(&group.value)?).ok());
        groups.entry(group).or_default().push(NodeFile { configuration, document, node, sources: &snapshot.sources });
    }
    groups.iter().filter_map(|(group, files)| of_group(files, *group, release)).collect()
}

/// The cluster that an operator makes of its resource.
pub fn of_resource(
    snapshot: &Snapshot,
    resource: &ClusterSnapshot,
    release: Option<PatroniVersion>,
) -> Option<ClusterSketch> {
    let managed = resource.managed.as_ref().filter(|managed| !managed.is_standby)?;
    let instances = managed.instances.as_ref()?;
    let dynamic = resource.written_config()?;
    if has_open_lines(&snapshot.sources, dynamic.span) {
        return None;
    }
    Some(ClusterSketch {
        scope: resource.name().to_owned(),
        group: None,
        dynamic: known_settings(&snapshot.sources, dynamic)?,
        members: pods(resource.name(), instances.count?, &SketchedMember::named(String::new(), instances.span))?,
        release,
        dcs: DcsKind::Kubernetes,
    })
}

/// The configuration of one node, or of all pods of a workload.
struct NodeFile<'a> {
    configuration: &'a LocalConfiguration,
    document: &'a Node,
    /// Its host, if a Compose file, an inventory or a folder gives it one.
    node: Option<&'a DeployedNode<'a>>,
    sources: &'a SourceMap,
}

fn of_group(files: &[NodeFile<'_>], group: Option<u32>, release: Option<PatroniVersion>) -> Option<ClusterSketch> {
    let first = files.first().filter(|_| files.len() <= MAX_MEMBERS)?;
    let scope = first.configuration.scope.as_deref().unwrap_or(UNNAMED);
    let members = files.iter().map(|file| file.members(scope)).collect::<Option<Vec<_>>>()?.concat();
    // Files with the same name are variants of one node.
    let names: BTreeSet<&str> = members.iter().map(|member| member.name.as_str()).collect();
    if names.len() < members.len() || !(2..=MAX_MEMBERS).contains(&members.len()) {
        return None;
    }
    let mut sections = first.document.entries().filter_map(|entry| entry.key.as_str());
    let dcs = sections.find_map(DcsKind::of_section).unwrap_or_default();
    Some(ClusterSketch { scope: scope.to_owned(), group, dynamic: common_settings(files)?, members, release, dcs })
}

impl NodeFile<'_> {
    fn members(&self, scope: &str) -> Option<Vec<SketchedMember>> {
        let (tags, site) = (self.document.get("tags"), self.document.get("site"));
        let are_known = tags.into_iter().chain(site).all(|value| is_known(self.sources, value));
        let mut sections = [tags, self.document.get("bootstrap")].into_iter().flatten();
        if !are_known || sections.any(|section| has_open_lines(self.sources, section.span)) {
            return None;
        }
        let name = self.document.get("name");
        let member = SketchedMember {
            name: String::new(),
            place: name.or_else(|| self.document.get("scope"))?.span,
            tags: tags.cloned(),
            site: site.cloned(),
            has_tls: self.document.at(&["restapi", "certfile"]).is_some(),
        };
        let replicas = self.configuration.pod.iter().find_map(|(_, fact)| match fact {
            PodFact::Replicas(count) => Some(*count),
            _ => None,
        });
        if let Some(count) = replicas {
            return pods(scope, count, &member);
        }
        // A rendering that is not whole lacks a part of its template. Only that of a chart never counts as whole.
        let source = self.sources.get(self.configuration.source);
        let is_partly_rendered = source.origins().is_some() && !source.is_whole();
        if is_partly_rendered || has_open_lines(self.sources, self.document.span) {
            return None;
        }
        let name = match self.node {
            Some(node) => node.name(),
            None => name.filter(|name| is_known(self.sources, name))?.as_str()?,
        };
        // Patroni does not list a member key with a slash in its name.
        (!name.contains('/')).then(|| vec![SketchedMember { name: name.to_owned(), ..member }])
    }
}

/// Members that differ only in their names, numbered as in a `StatefulSet`.
fn pods(scope: &str, count: i128, template: &SketchedMember) -> Option<Vec<SketchedMember>> {
    let count = usize::try_from(count).ok().filter(|count| (2..=MAX_MEMBERS).contains(count))?;
    Some((0..count).map(|number| SketchedMember { name: format!("{scope}-{number}"), ..template.clone() }).collect())
}

/// `bootstrap.dcs`, if it does not matter which node bootstraps the cluster.
fn common_settings(files: &[NodeFile<'_>]) -> Option<Node> {
    let sections = files.iter().filter_map(|file| Some((file.sources, file.document.at(&["bootstrap", "dcs"])?)));
    let mut sections = sections.map(|(sources, section)| known_settings(sources, section));
    let first = sections.next()??;
    let agrees = |other: Node| DECIDING_SETTINGS.iter().all(|name| first.get(name) == other.get(name));
    sections.all(|other| other.is_some_and(agrees)).then_some(first)
}

/// A dynamic configuration without its unknown values; `None` if a deciding one is unknown.
fn known_settings(sources: &SourceMap, dynamic: &Node) -> Option<Node> {
    dynamic.as_mapping()?;
    let mut deciding = DECIDING_SETTINGS.iter().filter_map(|name| dynamic.get(name));
    if !deciding.all(|value| is_known(sources, value)) {
        return None;
    }
    let mut known = dynamic.clone();
    remove_unknown(sources, &mut known);
    Some(known)
}

fn remove_unknown(sources: &SourceMap, section: &mut Node) {
    let Value::Mapping(mapping) = &mut section.value else { return };
    mapping.entries.retain(|entry| entry.value.as_mapping().is_some() || is_known(sources, &entry.value));
    for entry in &mut mapping.entries {
        remove_unknown(sources, &mut entry.value);
    }
}

/// Whether no part of a value is filled in later, or stands under a condition that cannot be evaluated.
fn is_known(sources: &SourceMap, value: &Node) -> bool {
    let Span { source, start, end } = value.span;
    let source = sources.get(source);
    let is_written = !source.is_filled_in(start, end) && source.condition(start).is_none();
    is_written && value.entries().all(|entry| is_known(sources, &entry.value))
}

/// Whether a template fills in whole lines within a section or at its end, which can add settings.
fn has_open_lines(sources: &SourceMap, section: Span) -> bool {
    let source = sources.get(section.source);
    let numbers = source.line_of(section.start)..=source.line_of(section.end) + 1;
    numbers.filter_map(|number| source.line(number)).any(|(start, line)| {
        let first_sign = start + line.len() - line.trim_start().len();
        source.is_filled_in(first_sign, first_sign + 1)
    })
}
