//! Every container of a Compose file, whatever it runs: its names, network, ports, command, environment and files.
//!
//! Source: the Compose specification, "Services top-level element".

use std::collections::BTreeMap;

use patrolint_formats::deployment::CONFIGURATIONS;
use patrolint_formats::path::resolved;
use patrolint_model::bounds::KEPT_VARIABLE;
use patrolint_model::syntax::tree::Node;

use crate::Place;
use crate::daemons::compose::Layer;
use crate::daemons::interpolation::{Variables, interpolated};
use crate::daemons::{Daemon, Files, Mounted, Variable, compose, image};

/// So many words of a command are read.
const MAX_WORDS: usize = 512;

/// So many mounts, names and ports of a container are read.
const MAX_ITEMS: usize = 64;

/// A service of a Compose file.
pub(crate) struct Container {
    pub name: String,
    /// The place of that name.
    pub place: Place,
    /// The names and addresses by which other containers reach it.
    pub names: Vec<String>,
    pub image: Option<Argument>,
    /// Whether its image is built from the repository.
    pub is_built: bool,
    /// The image that its Dockerfile starts from.
    pub base_image: Option<String>,
    pub network_mode: Option<String>,
    /// The entries of `ports` in the short form, such as `127.0.0.1:5000:5432`.
    pub ports: Vec<Argument>,
    /// Its entry point and command, word by word.
    pub arguments: Vec<Argument>,
    pub variables: BTreeMap<String, Variable>,
    /// Whether all of its files of variables are in the input.
    pub has_all_variables: bool,
    pub mounted: Vec<Mounted>,
    /// What its Dockerfile copies.
    pub copied: Vec<Mounted>,
    /// Whether it may not run beside the others, because of a profile or a placement in a swarm.
    pub is_optional: bool,
}

/// A word of a command, or another scalar.
#[derive(Clone)]
pub(crate) struct Argument {
    /// The text before variables are replaced.
    pub written: String,
    /// `None` if it depends on what no file holds.
    pub value: Option<String>,
    pub place: Place,
}

impl Files {
    /// The containers of a Compose file.
    pub(crate) fn containers(&self, file: &str) -> Vec<Container> {
        let Some(deployment) = self.deployments.get(file) else { return Vec::new() };
        let known = compose::known_variables(self, file);
        let services = compose::layered_services(self, file, deployment);
        services.map(|(key, layers)| container(self, file, key, &layers, &known)).collect()
    }
}

fn container(files: &Files, file: &str, key: &Node, layers: &[Layer<'_>], known: &Variables) -> Container {
    let name = key.as_str().unwrap_or_default().to_owned();
    let last = |path: &[&str]| layers.iter().rev().find_map(|layer| Some((layer, layer.node.at(path)?)));
    let text = |path: &[&str]| last(path).and_then(|(layer, node)| layer.interpolated(node, known));
    let all = |name: &'static str| {
        layers.iter().flat_map(move |layer| items(layer.node.get(name)).iter().map(move |item| (layer, item)))
    };
    let mut names = vec![name.clone()];
    names.extend([text(&["container_name"]), text(&["hostname"])].into_iter().flatten());
    names.extend(layers.iter().flat_map(|layer| names_in_networks(layer, known)));
    let has_file = |(layer, item): (&Layer<'_>, &Node)| {
        let path = layer.interpolated(item.get("path").unwrap_or(item), known);
        path.and_then(|path| resolved(layer.file, &path)).is_some_and(|path| files.variables.contains_key(&path))
    };
    let words = |name: &str| last(&[name]).map(|(layer, node)| words(layer, node, known)).unwrap_or_default();
    let mut built = Daemon::of_file(file);
    let build = compose::build(layers, known);
    build.iter().for_each(|(context, dockerfile)| image::add_built(&mut built, files, context, dockerfile));
    let Daemon { mut variables, mut mounted, .. } = compose::started(files, file, layers, known);
    let texts = CONFIGURATIONS.iter().filter_map(|name| variables.remove(*name));
    mounted.extend(texts.map(|variable| Mounted::Text(variable.place, String::new())));
    // Through an anchor, each container may have all that the file holds. Past the bound, no further one is read.
    files.may_read(KEPT_VARIABLE * variables.len() + mounted.len());
    mounted.truncate(MAX_ITEMS);
    built.mounted.truncate(MAX_ITEMS);
    names.truncate(MAX_ITEMS);
    Container {
        name,
        place: Place::of(file, key),
        names,
        image: last(&["image"]).and_then(|(layer, node)| argument(layer, node, known)),
        is_built: last(&["build"]).is_some(),
        base_image: build.and_then(|(context, dockerfile)| base_image(files, &context, &dockerfile)),
        network_mode: last(&["network_mode"]).map(|_| text(&["network_mode"]).unwrap_or_default()),
        ports: all("ports").take(MAX_ITEMS).filter_map(|(layer, item)| port(layer, item, known)).collect(),
        arguments: [words("entrypoint"), words("command")].concat(),
        variables,
        has_all_variables: all("env_file").all(has_file),
        mounted,
        copied: built.mounted,
        is_optional: last(&["profiles"]).or(last(&["deploy", "placement"])).is_some()
            || [text(&["deploy", "replicas"]), text(&["scale"])].iter().flatten().any(|count| count == "0"),
    }
}

fn items(node: Option<&Node>) -> &[Node] {
    node.map_or(&[], |node| node.as_sequence().unwrap_or(std::slice::from_ref(node)))
}

fn names_in_networks(layer: &Layer<'_>, known: &Variables) -> Vec<String> {
    let networks = layer.node.get("networks").and_then(Node::as_mapping).into_iter().flat_map(|it| it.effective());
    let nodes = networks.flat_map(|network| {
        ["aliases", "ipv4_address", "ipv6_address"].into_iter().flat_map(|name| items(network.value.get(name)))
    });
    nodes.filter_map(|node| layer.interpolated(node, known)).collect()
}

fn argument(layer: &Layer<'_>, node: &Node, known: &Variables) -> Option<Argument> {
    // PyYAML would read `5000:22` as a number, and Compose does not, so the text counts.
    let written = layer.deployment.scalar(node)?;
    Some(Argument { written, value: layer.interpolated(node, known), place: Place::of(layer.file, node) })
}

fn port(layer: &Layer<'_>, item: &Node, known: &Variables) -> Option<Argument> {
    if item.as_mapping().is_none() {
        return argument(layer, item, known);
    }
    let text = |name: &str, default: &str| {
        item.get(name).map_or(Some(default.to_owned()), |node| layer.interpolated(node, known))
    };
    // In a swarm, `mode: host` opens the port only on the machine that runs the task.
    let published = item.get("published").filter(|_| text("mode", "").as_deref() != Some("host"))?;
    let published = argument(layer, published, known)?;
    let value = published.value.as_ref().and_then(|port| {
        Some(format!("{}:{port}:{}/{}", text("host_ip", "0.0.0.0")?, text("target", "")?, text("protocol", "tcp")?))
    });
    Some(Argument { value, ..published })
}

/// The words of a command. The script of `sh -c` is split, too.
fn words(layer: &Layer<'_>, command: &Node, known: &Variables) -> Vec<Argument> {
    let mut all = Vec::new();
    for node in items(Some(command)) {
        let text = layer.deployment.scalar(node).unwrap_or_default();
        let in_file = layer.deployment.text.get(node.span.start..node.span.end).unwrap_or_default();
        let mut from = 0;
        for word in text.split_whitespace().filter(|word| *word != "\\").take(MAX_WORDS - all.len()) {
            let word = word.trim_matches(['"', '\'']);
            let mut place = Place::of(layer.file, node);
            if let Some(at) = in_file[from..].find(word) {
                (place.start, from) = (node.span.start + from + at, from + at + word.len());
                place.end = node.span.start + from;
            }
            all.push(Argument { written: word.to_owned(), value: interpolated(word, known), place });
        }
    }
    all
}

fn base_image(files: &Files, context: &str, dockerfile: &str) -> Option<String> {
    let beside = if context.is_empty() { "Dockerfile".to_owned() } else { format!("{context}/Dockerfile") };
    let text = files.programs.get(&resolved(&beside, dockerfile)?)?;
    let from = text.lines().rev().find_map(|line| line.strip_prefix("FROM "))?;
    from.split_whitespace().find(|word| !word.starts_with("--")).map(str::to_owned)
}
