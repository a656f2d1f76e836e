//! The clusters that operators run: each resource, over the one that it patches, with the operator's defaults.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::mem::{Discriminant, discriminant};
use std::ops::Range;

use patrolint_formats::deployment::operator::{FaultKind, FieldFault, Instances, Layout, Resource};
use patrolint_formats::deployment::{Deployment, operator};
use patrolint_formats::forms::content::ViewKind;
use patrolint_formats::forms::problem::DocumentError;
use patrolint_formats::path::directory;
use patrolint_model::bounds::{Budget, Load};
use patrolint_model::disclosure;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Span, Value};

use crate::snapshot::node_files::over;
use crate::snapshot::pins::{Pinned, postgres_major};
use crate::snapshot::views;
use crate::snapshot::{ClusterSnapshot, Dcs, Extent, Snapshot};

/// A patch is compared with so many resources of its name, to find the nearest.
const MAX_NAMESAKES: usize = 100;

/// What the resource of an operator states beside the dynamic configuration.
#[derive(Clone, Debug)]
pub struct Managed {
    /// Which fields set what.
    pub layout: Layout,
    /// The number of instances.
    pub instances: Option<Instances>,
    /// Whether it follows another cluster.
    pub is_standby: bool,
    /// The fields that do not work as they are written.
    pub faults: Vec<FieldFault>,
    /// The places of the fields at which the operator's defaults are reported. No fix may write there.
    pub default_places: Vec<Span>,
}

/// A resource, with its places in the snapshot.
struct Found<'a> {
    file: &'a str,
    source: SourceId,
    resource: Resource,
    /// Whether its name is the real one, and no stand-in for what a template computes.
    is_name_known: bool,
}

/// Adds the clusters of operators; returns the names of the files that describe one.
pub(crate) fn add_to(
    snapshot: &mut Snapshot,
    deployments: &BTreeMap<String, Deployment>,
    budget: &mut Budget,
) -> HashSet<String> {
    let mut found: Vec<Found<'_>> = deployments.iter().flat_map(|(file, it)| read(snapshot, file, it)).collect();
    let mut complete: HashMap<(Discriminant<Layout>, &str), Vec<usize>> = HashMap::new();
    for (index, Found { resource, .. }) in found.iter().enumerate().filter(|(_, it)| !it.resource.is_patch) {
        complete.entry((discriminant(&resource.layout), &resource.name)).or_default().push(index);
    }
    let base_of = |it: &Found<'_>| {
        let namesakes = complete.get(&(discriminant(&it.resource.layout), it.resource.name.as_str()))?;
        nearest(it.file, namesakes, &found).filter(|_| it.resource.is_patch)
    };
    let bases: Vec<Option<usize>> = found.iter().map(base_of).collect();
    let mut patched = Vec::new();
    for (patch, base) in bases.iter().enumerate().filter_map(|(patch, base)| Some((patch, (*base)?))) {
        // Each patch has a copy of its base.
        match budget.admits(Load::Configuration(found[base].resource.dynamic.size()).bytes()) {
            true => patched.push((patch, apply(&found[patch].resource, &found[base].resource))),
            false => {
                let reason = format!("it is checked without the resource that it patches: {}", budget.reason());
                snapshot.problems.push(DocumentError::exceeds(found[patch].file, reason));
            }
        }
    }
    // A base whose number of instances is patched need not be deployed with its own number.
    for (patch, base) in bases.iter().enumerate().filter_map(|(patch, base)| Some((patch, (*base)?))) {
        if found[patch].resource.instances.is_some() {
            found[base].resource.instances = None;
        }
    }
    patched.into_iter().for_each(|(patch, resource)| found[patch].resource = resource);
    let files = found.iter().map(|it| it.file.to_owned()).collect();
    snapshot.drafts.extend(found.into_iter().map(cluster));
    files
}

/// The resources of a file. Of its text, only the settings and the harmless fields are shown.
fn read<'a>(snapshot: &mut Snapshot, file: &'a str, deployment: &Deployment) -> Vec<Found<'a>> {
    let mut resources = Vec::new();
    for document in &deployment.documents {
        let is_within = |mark: &Range<usize>| document.span.start < mark.end && mark.start < document.span.end;
        // A line that a template fills in can hold any field.
        let is_open = deployment.filled_in.iter().any(|mark| is_within(mark) && begins_line(&deployment.text, mark));
        let is_name_known = document.at(&["metadata", "name"]).is_none_or(|name| !deployment.is_filled_in(name));
        resources.extend(operator::resources(document).into_iter().map(|resource| (resource, is_open, is_name_known)));
    }
    if resources.is_empty() {
        return Vec::new();
    }
    let text = deployment.text.as_str();
    let source = snapshot.sources.add(file, text);
    let (mut trees, mut harmless) = (Vec::new(), Vec::new());
    for (resource, is_open, _) in &mut resources {
        place(resource, source);
        if *is_open {
            resource.defaults.value = Value::Null;
            resource.instances.take_if(|_| matches!(resource.layout, Layout::Pgo { .. }));
        }
        let names = resource.faults.iter().map(|fault| match fault.kind {
            FaultKind::Refused { key, .. } => key,
            _ => fault.span,
        });
        let names = names.filter(|name| text.get(name.start..name.end).is_some_and(is_field_name));
        harmless.extend(names.chain(resource.harmless.iter().copied()).map(|span| span.start..span.end));
        trees.extend(resource.dropped.iter_mut().chain([&mut resource.dynamic]));
    }
    snapshot.sources.show(source, disclosure::show_settings(text, trees, harmless));
    snapshot.sources.mark_unfinished(source, deployment.filled_in.clone());
    resources.into_iter().map(|(resource, _, is_name_known)| Found { file, source, resource, is_name_known }).collect()
}

fn begins_line(text: &str, mark: &Range<usize>) -> bool {
    text.get(..mark.start).is_some_and(|before| before.trim_end_matches(' ').ends_with('\n'))
}

fn is_field_name(name: &str) -> bool {
    name.len() <= 48 && name.bytes().all(|byte| byte.is_ascii_alphabetic() || b"_-.".contains(&byte))
}

/// Moves the places of a resource into the source of its text.
fn place(resource: &mut Resource, source: SourceId) {
    resource.dynamic.rebase(source);
    resource.defaults.rebase(source);
    resource.instances.iter_mut().for_each(|instances| instances.span.source = source);
    for fault in &mut resource.faults {
        fault.span.source = source;
        if let FaultKind::Refused { key, .. } = &mut fault.kind {
            key.source = source;
        }
    }
}

/// The one resource that shares the longest path with a file; `None`: several are equally near.
fn nearest(file: &str, namesakes: &[usize], found: &[Found<'_>]) -> Option<usize> {
    (namesakes.len() <= MAX_NAMESAKES).then_some(())?;
    let shared = |index: &&usize| {
        let folders = directory(found[**index].file).split('/').zip(directory(file).split('/'));
        folders.take_while(|(one, two)| one == two).count()
    };
    let most = namesakes.iter().map(|index| shared(&index)).max()?;
    let mut nearest = namesakes.iter().filter(|index| shared(index) == most);
    nearest.next().copied().filter(|_| nearest.next().is_none())
}

fn apply(patch: &Resource, base: &Resource) -> Resource {
    let mut patched = patch.clone();
    patched.is_patch = false;
    patched.dynamic = over(base.dynamic.clone(), patched.dynamic);
    patched.defaults = over(patched.defaults, base.defaults.clone());
    patched.instances = patched.instances.or_else(|| base.instances.clone());
    patched.postgres = patched.postgres.or_else(|| base.postgres.clone());
    patched.is_standby |= base.is_standby;
    patched
}

fn cluster(Found { source, resource, is_name_known, .. }: Found<'_>) -> ClusterSnapshot {
    let Resource { layout, name, is_patch, mut dynamic, defaults, instances, postgres, is_standby, faults, .. } =
        resource;
    let mut default_places = Vec::new();
    // What a patch without its base lacks may be set there.
    if !is_patch {
        add_defaults(&mut dynamic, defaults, &mut default_places);
    }
    let mut dcs = Dcs { extent: Extent::Only(Default::default()), ..Dcs::default() };
    dcs.take_view(ViewKind::Config, views::keys(ViewKind::Config, source, &dynamic, "{}"));
    ClusterSnapshot {
        scope: if is_name_known { name } else { String::new() },
        dcs: Some(dcs),
        pinned: Pinned { patroni: None, postgres: postgres.as_deref().and_then(postgres_major) },
        managed: Some(Box::new(Managed { layout, instances, is_standby, faults, default_places })),
        ..ClusterSnapshot::default()
    }
}

/// Adds the defaults that the settings lack, and notes their places.
fn add_defaults(settings: &mut Node, defaults: Node, places: &mut Vec<Span>) {
    let (Value::Mapping(settings), Value::Mapping(defaults)) = (&mut settings.value, defaults.value) else { return };
    for default in defaults.entries {
        match settings.entry_mut(&default.key.value) {
            Some(known) => add_defaults(&mut known.value, default.value, places),
            None => {
                places.push(default.key.span);
                settings.entries.push(default);
            }
        }
    }
}
