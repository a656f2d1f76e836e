//! The containers of Kubernetes manifests, with the ConfigMaps and Secrets that they read, also those that Kustomize generates.
//!
//! Source: Kubernetes API, `EnvVar`, `EnvFromSource`, `Volume`; Kustomize, `configMapGenerator`.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use patrolint_formats::deployment::{CONFIGURATIONS, Deployment};
use patrolint_formats::path::{nearest, resolved};
use patrolint_model::syntax::tree::Node;

use crate::Place;
use crate::daemons::interpolation::Variables;
use crate::daemons::{Daemon, Files, Mounted, Variable, interpolation, pod};

/// Kinds of objects with a template of pods.
const WORKLOADS: [&str; 6] = ["DaemonSet", "Deployment", "DeploymentConfig", "Pod", "ReplicaSet", "StatefulSet"];

/// What a ConfigMap or a Secret holds below a key.
#[derive(Clone)]
enum Held {
    /// A value, its place, and that of its name if a file of variables holds both.
    Text(Option<String>, Place, Option<Place>),
    File(String),
}

/// A ConfigMap or a Secret.
struct Object<'a> {
    file: &'a str,
    data: BTreeMap<String, Held>,
}

/// The containers of all pods that a manifest describes; patches, which name no image, are none.
pub(super) fn daemons(files: &Files, file: &str, deployment: &Deployment) -> Vec<Daemon> {
    let mut daemons = Vec::new();
    for document in &deployment.documents {
        let kind = document.get("kind").and_then(Node::as_str).unwrap_or_default();
        if !WORKLOADS.contains(&kind) {
            continue;
        }
        let template = if kind == "Pod" { Some(document) } else { document.at(&["spec", "template"]) };
        let Some((node, spec)) = template.and_then(|node| Some((node, node.get("spec")?))) else { continue };
        let containers = spec.get("containers").and_then(Node::as_sequence).unwrap_or_default();
        for container in containers.iter().filter(|container| container.get("image").is_some()) {
            let workload = Workload { files, file, deployment, spec };
            let Some(daemon) = Some(workload.daemon(container)).filter(|daemon| files.keeps(daemon)) else { continue };
            let scope = daemon.variables.get("PATRONI_SCOPE").and_then(|scope| scope.value.as_deref());
            let mut pod = pod::facts(files, pod::Object { file, deployment, node }, container, scope);
            pod.extend(pod::replicas(pod::Object { file, deployment, node: document }));
            daemons.push(Daemon { pod, ..daemon });
        }
    }
    daemons
}

struct Workload<'a> {
    files: &'a Files,
    file: &'a str,
    deployment: &'a Deployment,
    spec: &'a Node,
}

impl Workload<'_> {
    fn daemon(&self, container: &Node) -> Daemon {
        let items = |name: &str| container.get(name).and_then(Node::as_sequence).unwrap_or_default().iter();
        let mut variables: BTreeMap<String, Variable> = BTreeMap::new();
        for source in items("envFrom") {
            let prefix = source.get("prefix").and_then(Node::as_str).unwrap_or_default();
            for (name, held) in self.object(source, "Ref", "name").into_iter().flat_map(|object| object.data) {
                let name = format!("{prefix}{name}");
                if let Held::Text(value, place, name_place) = held {
                    variables.insert(name.clone(), Variable { name, value, place, name_place });
                }
            }
        }
        for item in items("env") {
            let Some(name) = item.get("name").and_then(Node::as_str) else { continue };
            let variable = self.variable(name, item, &variables);
            variables.insert(name.to_owned(), variable);
        }
        let mut mounted: Vec<Mounted> = items("volumeMounts").flat_map(|mount| self.mounted(mount)).collect();
        for name in CONFIGURATIONS {
            mounted.extend(variables.remove(name).map(|variable| Mounted::Text(variable.place, String::new())));
        }
        let command = self.deployment.command(&[container.get("command"), container.get("args")]);
        Daemon { variables, mounted, command, is_replicated: true, ..Daemon::of_file(self.file) }
    }

    fn variable(&self, name: &str, item: &Node, known: &BTreeMap<String, Variable>) -> Variable {
        let own = |node: &Node| Place::of(self.file, node);
        let (value, place) = match (item.get("value"), item.get("valueFrom")) {
            (Some(node), _) if self.deployment.is_filled_in(node) => (None, own(node)),
            (Some(node), _) => (expanded(&self.deployment.scalar(node).unwrap_or_default(), known), own(node)),
            (None, Some(from)) => match self.referenced(from) {
                Some(Held::Text(value, place, _)) => (value, place),
                _ => (None, own(from)),
            },
            (None, None) => (Some(String::new()), own(item)),
        };
        Variable { name: name.to_owned(), value, place, name_place: None }
    }

    /// What `configMapKeyRef` or `secretKeyRef` leads to.
    fn referenced(&self, from: &Node) -> Option<Held> {
        let reference = from.get("configMapKeyRef").or_else(|| from.get("secretKeyRef"))?;
        self.object(from, "KeyRef", "name")?.data.remove(reference.get("key")?.as_str()?)
    }

    /// The object that is named below `configMap` or `secret` with this ending.
    fn object(&self, node: &Node, ending: &str, field: &str) -> Option<Object<'_>> {
        let named = |kind: &str| node.get(&format!("{kind}{ending}"))?.get(field)?.as_str();
        let (kind, name) = match named("configMap") {
            Some(name) => ("ConfigMap", name),
            None => ("Secret", named("secret")?),
        };
        let of_files = self.files.deployments.iter().take_while(|_| self.files.may_read(0));
        let objects = of_files.flat_map(|(file, deployment)| objects(self.files, file, deployment, kind, name));
        let objects = objects.take_while(|object| self.files.may_read(object.data.len()));
        nearest(self.file, objects.map(|object| (object.file, object)))
    }

    /// The files that a volume shows below a path.
    fn mounted(&self, mount: &Node) -> Vec<Mounted> {
        let text = |name: &str| mount.get(name).and_then(Node::as_str);
        let volumes = self.spec.get("volumes").and_then(Node::as_sequence).unwrap_or_default();
        let Some(volume) = volumes.iter().find(|volume| volume.get("name").and_then(Node::as_str) == text("name"))
        else {
            return Vec::new();
        };
        let projected = volume.at(&["projected", "sources"]).and_then(Node::as_sequence).unwrap_or_default();
        let objects = projected.iter().filter_map(|source| self.object(source, "", "name"));
        let own = self.object(volume, "", "name").or_else(|| self.object(volume, "", "secretName"));
        let data = own.into_iter().chain(objects).flat_map(|object| object.data);
        let path = text("mountPath").unwrap_or_default().trim_end_matches('/');
        let file = |(key, held): (String, Held)| {
            let to = if text("subPath") == Some(key.as_str()) { path.to_owned() } else { format!("{path}/{key}") };
            match held {
                Held::Text(_, place, _) => Mounted::Text(place, to),
                Held::File(from) => Mounted::Path(from, to),
            }
        };
        data.map(file).collect()
    }
}

/// `$(NAME)` in a value, where the variable is set before; others stay as they are.
fn expanded(text: &str, known: &BTreeMap<String, Variable>) -> Option<String> {
    let mut expanded = String::new();
    let mut rest = text;
    while let Some(at) = rest.find("$(") {
        let Some(length) = rest[at..].find(')') else { break };
        let is_escaped = rest[..at].ends_with('$');
        match known.get(&rest[at + 2..at + length]).filter(|_| !is_escaped) {
            Some(variable) => expanded.extend([&rest[..at], variable.value.as_deref()?]),
            None => expanded.push_str(&rest[..=at + length]),
        }
        rest = &rest[at + length + 1..];
    }
    Some(expanded + rest)
}

/// The ConfigMaps or Secrets of this name that a file describes or generates.
fn objects<'a>(files: &Files, file: &'a str, deployment: &'a Deployment, kind: &str, name: &str) -> Vec<Object<'a>> {
    let is_named = |node: &&Node| node.as_str() == Some(name);
    let mut objects = Vec::new();
    for document in &deployment.documents {
        if document.get("kind").and_then(Node::as_str) == Some(kind)
            && document.at(&["metadata", "name"]).filter(is_named).is_some()
        {
            let plain = document.get(if kind == "Secret" { "stringData" } else { "data" });
            let encoded = document.get("data").filter(|_| kind == "Secret");
            let entries = [(encoded, true), (plain, false)].into_iter().flat_map(|(node, is_encoded)| {
                let entries = node.and_then(Node::as_mapping).into_iter().flat_map(|mapping| mapping.effective());
                entries.map(move |entry| (entry, is_encoded))
            });
            let data = entries.filter_map(|(entry, is_encoded)| {
                let text = deployment.scalar(&entry.value).filter(|_| !deployment.is_filled_in(&entry.value));
                let value = if is_encoded { text.and_then(|text| decoded(&text)) } else { text };
                Some((entry.key.as_str()?.to_owned(), Held::Text(value, Place::of(file, &entry.value), None)))
            });
            objects.push(Object { file, data: data.collect() });
        }
        let generators = document.get(if kind == "Secret" { "secretGenerator" } else { "configMapGenerator" });
        let generators = generators.and_then(Node::as_sequence).unwrap_or_default().iter();
        let generated = generators.filter(|generator| generator.get("name").filter(is_named).is_some());
        objects.extend(generated.map(|node| Object { file, data: generated_data(files, file, deployment, node) }));
    }
    objects
}

fn decoded(text: &str) -> Option<String> {
    String::from_utf8(STANDARD.decode(text.split_whitespace().collect::<String>()).ok()?).ok()
}

fn generated_data(files: &Files, file: &str, deployment: &Deployment, generator: &Node) -> BTreeMap<String, Held> {
    let items = |name: &str| match generator.get(name) {
        Some(node) => node.as_sequence().unwrap_or(std::slice::from_ref(node)),
        None => &[],
    };
    let mut data = BTreeMap::new();
    for path in items("envs").iter().chain(items("env")).filter_map(Node::as_str) {
        let Some((path, text)) = resolved(file, path).and_then(|path| files.variables.get_key_value(&path)) else {
            continue;
        };
        let variables = interpolation::variables(path, text, &Variables::new()).into_iter();
        data.extend(
            variables.map(|(name, known)| (name, Held::Text(known.value, known.place, Some(known.name_place)))),
        );
    }
    for node in items("literals") {
        if let Some((name, value)) = deployment.scalar(node).as_deref().and_then(|text| text.split_once('=')) {
            let value = value.trim_matches(['"', '\'']).to_owned();
            data.insert(name.to_owned(), Held::Text(Some(value), Place::of(file, node), None));
        }
    }
    for text in items("files").iter().filter_map(Node::as_str) {
        let (key, path) = text.split_once('=').unwrap_or((text.rsplit('/').next().unwrap_or(text), text));
        data.extend(resolved(file, path).map(|path| (key.to_owned(), Held::File(path))));
    }
    data
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_in_values_are_those_set_before() {
        let place = Place { file: String::new(), start: 0, end: 0 };
        let variable = |name: &str, value: Option<&str>| {
            let value = value.map(str::to_owned);
            (name.to_owned(), Variable { name: name.to_owned(), value, place: place.clone(), name_place: None })
        };
        let known = BTreeMap::from([variable("A", Some("1")), variable("IP", None)]);
        let check = |text: &str, expect: Option<&str>| assert_eq!(expanded(text, &known).as_deref(), expect, "{text}");
        check("$(A):5432", Some("1:5432"));
        check("$(B) $$(A) $(", Some("$(B) $$(A) $("));
        check("$(IP):5432", None);
    }
}
