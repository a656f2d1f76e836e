//! What Kubernetes does around the container of a daemon: its liveness probe, the rights of its account, the Services that lead to it.
//!
//! Source: Kubernetes API, `Probe`, `PolicyRule`, `RoleBinding`, `ServiceSpec`.

use std::ops::Bound::{Excluded, Included, Unbounded};

use patrolint_formats::deployment::Deployment;
use patrolint_model::bounds::MAX_NEIGHBOURS;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::Place;
use crate::daemons::Files;

/// The kinds of objects that Patroni works with.
const RESOURCES: [&str; 3] = ["configmaps", "endpoints", "pods"];

/// What Patroni does with them.
const VERBS: [&str; 5] = ["create", "get", "list", "patch", "watch"];

/// A fact about a pod.
#[derive(Clone, Debug)]
pub enum PodFact {
    /// The container is killed when requests fail.
    Liveness {
        /// The path that is requested, without its query.
        path: String,
        /// For how long they have to fail.
        seconds: i128,
    },
    /// What the roles of its account grant, as `patch pods`.
    Rights(Vec<String>),
    /// A Service selects it by labels of which its template lacks this one, with this value.
    Selector(String, String),
    /// The Service with the name of the scope has ports of these names.
    Ports(Vec<String>),
    /// Its workload runs so many pods like it.
    Replicas(i128),
}

/// An object of a manifest.
#[derive(Clone, Copy)]
pub(super) struct Object<'a> {
    pub file: &'a str,
    pub deployment: &'a Deployment,
    pub node: &'a Node,
}

/// The facts about a container of a pod's template, each with the place of its key. Only objects of the same folder count.
pub(super) fn facts(files: &Files, pod: Object<'_>, container: &Node, scope: Option<&str>) -> Vec<(Place, PodFact)> {
    let (objects, are_all) = neighbours(files, pod.file);
    if !are_all {
        let reason = format!(
            "its folder has more than {MAX_NEIGHBOURS} objects; the roles, and the later services, are not used"
        );
        files.exceeds(pod.file, reason);
    }
    let services = objects.iter().filter(|object| object.text(&["kind"]) == Some("Service") && object.is_known());
    let of_services = services.flat_map(|service| [selector(*service, pod), ports(*service, scope)]);
    [liveness(Object { node: container, ..pod }), rights(pod, &objects).filter(|_| are_all)]
        .into_iter()
        .chain(of_services)
        .flatten()
        .collect()
}

/// The number of pods that a workload runs, if its manifest states it.
pub(super) fn replicas(workload: Object<'_>) -> Option<(Place, PodFact)> {
    let (place, count) = workload.entry(&["spec"], "replicas").filter(|(_, count)| count.is_known())?;
    Some((place, PodFact::Replicas(python::int(&count.node.value)?)))
}

/// The objects in the folder of a file, and whether these are all.
fn neighbours<'a>(files: &'a Files, file: &str) -> (Vec<Object<'a>>, bool) {
    let folder = &file[..file.rfind('/').map_or(0, |slash| slash + 1)];
    let (mut objects, mut from) = (Vec::new(), Included(folder.to_owned()));
    for _ in 0..=MAX_NEIGHBOURS {
        let next = files.deployments.range((from, Unbounded)).next();
        let Some((file, deployment)) = next.filter(|(file, _)| file.starts_with(folder)) else {
            return (objects, true);
        };
        if let Some((below, _)) = file[folder.len()..].split_once('/') {
            // All paths in a folder are before this one, for `0` is next to `/`.
            from = Included(format!("{folder}{below}0"));
            continue;
        }
        let room = MAX_NEIGHBOURS - objects.len();
        objects.extend(deployment.documents.iter().take(room).map(|node| Object { file, deployment, node }));
        if room < deployment.documents.len() {
            break;
        }
        from = Excluded(file.clone());
    }
    (objects, false)
}

fn liveness(container: Object<'_>) -> Option<(Place, PodFact)> {
    let (place, probe) = container.entry(&[], "livenessProbe").filter(|(_, probe)| probe.is_known())?;
    let path = probe.text(&["httpGet", "path"])?.split('?').next()?.to_owned();
    let number = |name, default| probe.node.get(name).map_or(Some(default), |node| python::int(&node.value));
    let seconds = number("periodSeconds", 10)?.saturating_mul(number("failureThreshold", 3)?);
    Some((place, PodFact::Liveness { path, seconds }))
}

/// `None` unless the account is bound to roles, and all of these are there.
fn rights(pod: Object<'_>, objects: &[Object<'_>]) -> Option<(Place, PodFact)> {
    let (place, account) = pod.entry(&["spec"], "serviceAccountName").filter(|(_, account)| account.is_known())?;
    let is_bound =
        |binding: &&Object<'_>| items(binding.node.get("subjects")).any(|it| it.get("name") == Some(account.node));
    let role = |binding: &Object<'_>| {
        let sought = (binding.text(&["roleRef", "kind"]), binding.text(&["roleRef", "name"]));
        let role = objects.iter().find(|role| (role.text(&["kind"]), role.text(&["metadata", "name"])) == sought)?;
        role.node.get("rules").filter(|_| role.is_known())
    };
    let roles: Vec<&Node> = objects.iter().filter(is_bound).map(role).collect::<Option<_>>()?;
    let lists =
        |rule: &Node, field, name| items(rule.get(field)).any(|it| [Some(name), Some("*")].contains(&it.as_str()));
    let rules = || roles.iter().flat_map(|rules| items(Some(rules)));
    let is_granted = |(verb, resource): &(&'static str, &'static str)| {
        rules().any(|rule| lists(rule, "resources", *resource) && lists(rule, "verbs", *verb))
    };
    let all = RESOURCES.into_iter().flat_map(|resource| VERBS.map(|verb| (verb, resource)));
    let granted = all.filter(is_granted).map(|(verb, resource)| format!("{verb} {resource}"));
    (!roles.is_empty()).then(|| (place, PodFact::Rights(granted.collect())))
}

fn selector(service: Object<'_>, pod: Object<'_>) -> Option<(Place, PodFact)> {
    let (place, selector) = service.entry(&["spec"], "selector")?;
    let labels = pod.node.at(&["metadata", "labels"])?.as_mapping()?;
    let entries = selector.node.as_mapping()?.effective();
    let mut others = entries.filter(|entry| labels.get_value(&entry.key.value) != Some(&entry.value));
    let only = others.next().filter(|only| others.next().is_none() && labels.get_value(&only.key.value).is_none())?;
    Some((place, PodFact::Selector(only.key.as_str()?.to_owned(), only.value.as_str()?.to_owned())))
}

fn ports(service: Object<'_>, scope: Option<&str>) -> Option<(Place, PodFact)> {
    let is_of_leader =
        service.text(&["metadata", "name"]) == Some(scope?) && service.node.at(&["spec", "selector"]).is_none();
    let (place, ports) = service.entry(&["spec"], "ports").filter(|_| is_of_leader)?;
    let name = |port: &Node| port.get("name").and_then(Node::as_str).unwrap_or_default().to_owned();
    Some((place, PodFact::Ports(items(Some(ports.node)).map(name).collect())))
}

fn items(node: Option<&Node>) -> impl Iterator<Item = &Node> {
    node.and_then(Node::as_sequence).unwrap_or_default().iter()
}

impl<'a> Object<'a> {
    fn text(self, route: &[&str]) -> Option<&'a str> {
        self.node.at(route)?.as_str()
    }

    /// The place of a key, and its value.
    fn entry(self, route: &[&str], name: &str) -> Option<(Place, Self)> {
        let entry = self.node.at(route)?.as_mapping()?.entry(name)?;
        Some((Place::of(self.file, &entry.key), Self { node: &entry.value, ..self }))
    }

    fn is_known(self) -> bool {
        !self.deployment.is_filled_in(self.node)
    }
}
