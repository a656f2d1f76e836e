//! The services of Compose files and Swarm stacks.

use patrolint_formats::deployment::{CONFIGURATIONS, Deployment, spilo};
use patrolint_formats::path::{directory, resolved};
use patrolint_model::bounds::MAX_EXTENDED;
use patrolint_model::syntax::tree::{Mapping, Node};

use crate::Place;
use crate::daemons::interpolation::{Variables, interpolated, only_variable, variables};
use crate::daemons::{Daemon, Files, Mounted, Variable, image};

/// What a short line of a file of variables takes, in bytes.
const LINE_BYTES: usize = 8;

/// A part of a service: of those that set the same, the last one counts.
pub(super) struct Layer<'a> {
    pub file: &'a str,
    pub deployment: &'a Deployment,
    pub node: &'a Node,
}

/// The services of a Compose file; those that only change others, in files that lie over it, are none.
pub(super) fn daemons(files: &Files, file: &str, deployment: &Deployment) -> Vec<Daemon> {
    let known = known_variables(files, file);
    let of_service = |(name, layers): (&Node, Vec<Layer<'_>>)| Daemon {
        service: name.as_str().map(str::to_owned),
        ..daemon(files, file, &layers, &known)
    };
    let mut daemons: Vec<Daemon> =
        layered_services(files, file, deployment).map(of_service).filter(|daemon| files.keeps(daemon)).collect();
    files.unread_variables.borrow_mut().extend(daemons.iter().flat_map(|it| it.unread_variables.iter().cloned()));
    let is_replicated = 1 < daemons.len();
    daemons.iter_mut().for_each(|daemon| daemon.is_replicated |= is_replicated);
    daemons
}

/// The variables in the `.env` beside a Compose file.
pub(super) fn known_variables(files: &Files, file: &str) -> Variables {
    let path = format!("{}.env", prefix(file));
    files.variables.get(&path).map(|text| variables(&path, text, &Variables::new())).unwrap_or_default()
}

/// The name and the layers of each service that has an image.
pub(super) fn layered_services<'a>(
    files: &'a Files,
    file: &'a str,
    deployment: &'a Deployment,
) -> impl Iterator<Item = (&'a Node, Vec<Layer<'a>>)> {
    let entries = services(deployment).filter(|_| !is_override(file)).into_iter().flat_map(Mapping::effective);
    entries.take_while(|_| files.may_read(0)).filter_map(move |entry| {
        let name = entry.key.as_str()?;
        let mut layers = vec![Layer { file, deployment, node: &entry.value }];
        while let Some(below) = layers.last().and_then(|layer| layer.extended(files)) {
            if layers.len() == MAX_EXTENDED {
                files.exceeds(
                    file,
                    format!("more than {MAX_EXTENDED} services extend one another; the deeper ones are not used"),
                );
                break;
            }
            layers.push(below);
        }
        layers.reverse();
        let is_over = |other: &&String| is_override(other) && directory(other) == directory(file);
        for (file, deployment) in files.deployments.iter().filter(|(other, _)| is_over(other)) {
            let node = self::services(deployment).and_then(|services| services.get(name));
            layers.extend(node.map(|node| Layer { file, deployment, node }));
        }
        let has_image = layers.iter().any(|layer| layer.node.get("image").or(layer.node.get("build")).is_some());
        has_image.then_some((&entry.key, layers))
    })
}

fn services(deployment: &Deployment) -> Option<&Mapping> {
    match deployment.documents.as_slice() {
        [document] => document.get("services")?.as_mapping(),
        _ => None,
    }
}

/// Whether Compose lays a file over the one beside it.
fn is_override(file: &str) -> bool {
    file.ends_with(".override.yml") || file.ends_with(".override.yaml")
}

fn prefix(file: &str) -> String {
    if file.contains('/') { format!("{}/", directory(file)) } else { String::new() }
}

impl<'a> Layer<'a> {
    /// The service that this one extends.
    fn extended(&self, files: &'a Files) -> Option<Self> {
        let extends = self.node.get("extends")?;
        let name = extends.as_str().or_else(|| extends.get("service")?.as_str())?;
        let (file, deployment) = match extends.get("file").and_then(Node::as_str) {
            Some(path) => files.deployments.get_key_value(&resolved(self.file, path)?)?,
            None => files.deployments.get_key_value(self.file)?,
        };
        Some(Layer { file, deployment, node: services(deployment)?.get(name)? })
    }

    pub fn interpolated(&self, node: &Node, known: &Variables) -> Option<String> {
        let text = self.deployment.scalar(node).filter(|_| !self.deployment.is_filled_in(node))?;
        // Swarm fills in the name of a node or the number of a task.
        interpolated(&text, known).filter(|text| !text.contains("{{"))
    }
}

/// What the Compose file itself gives a container.
pub(super) fn started(files: &Files, file: &str, layers: &[Layer<'_>], known: &Variables) -> Daemon {
    let mut daemon = Daemon::of_file(file);
    for layer in layers {
        let node = layer.node;
        let items = |name: &str| match node.get(name) {
            Some(node) => node.as_sequence().unwrap_or(std::slice::from_ref(node)),
            None => &[],
        };
        for item in items("env_file") {
            let path = layer.interpolated(item.get("path").unwrap_or(item), known);
            let Some(path) = path.and_then(|path| resolved(layer.file, &path)) else { continue };
            let Some((path, text)) = files.variables.get_key_value(&path) else {
                daemon.unread_variables.push(path);
                continue;
            };
            if !files.may_read(text.len() / LINE_BYTES) {
                break;
            }
            daemon.variables.extend(variables(path, text, known).into_iter().map(|(name, known)| {
                let name_place = Some(known.name_place);
                (name.clone(), Variable { name, value: known.value, place: known.place, name_place })
            }));
        }
        let own = environment(layer, known);
        daemon.variables.extend(own.into_iter().map(|variable| (variable.name.clone(), variable)));
        for item in items("volumes") {
            daemon.mounted.extend(volume(layer, item, known));
        }
        for item in items("configs") {
            daemon.mounted.extend(config(layer, item, known));
        }
        let command = layer.deployment.command(&[node.get("entrypoint"), node.get("command")]);
        if !command.is_empty() {
            daemon.command = command;
        }
        let replicas = node.at(&["deploy", "replicas"]).and_then(|node| layer.interpolated(node, known));
        daemon.is_replicated |= replicas.is_some_and(|replicas| replicas != "1");
    }
    daemon
}

/// The context and the Dockerfile of a container's image.
pub(super) fn build(layers: &[Layer<'_>], known: &Variables) -> Option<(String, String)> {
    layers.iter().rev().find_map(|layer| {
        let build = layer.node.get("build")?;
        let text = |node: Option<&Node>, default: &str| {
            node.map_or(Some(default.to_owned()), |node| layer.interpolated(node, known))
        };
        let context = text(if build.as_mapping().is_some() { build.get("context") } else { Some(build) }, ".")?;
        Some((resolved(layer.file, &context)?, text(build.get("dockerfile"), "Dockerfile")?))
    })
}

fn daemon(files: &Files, file: &str, layers: &[Layer<'_>], known: &Variables) -> Daemon {
    let (mut daemon, built) = (started(files, file, layers, known), build(layers, known));
    let image = layers.iter().rev().find_map(|layer| layer.interpolated(layer.node.get("image")?, known));
    if built.is_none() && daemon.command.is_empty() && image.as_deref().is_some_and(spilo::is_image) {
        daemon.variables.retain(|name, _| spilo::passes_on(name));
    }
    // The same image may run etcd or HAProxy.
    if daemon.is_patronis() {
        if let Some((context, dockerfile)) =
            built.filter(|_| !CONFIGURATIONS.iter().any(|name| daemon.variables.contains_key(*name)))
        {
            image::add_built(&mut daemon, files, &context, &dockerfile);
        }
        image::add_exported(&mut daemon, files);
    }
    for name in CONFIGURATIONS {
        let text = daemon.variables.remove(name).map(|variable| Mounted::Text(variable.place, String::new()));
        daemon.mounted.extend(text);
    }
    daemon
}

/// The variables in `environment`, a mapping or a list.
fn environment(layer: &Layer<'_>, known: &Variables) -> Vec<Variable> {
    let place = |start, end| Place { file: layer.file.to_owned(), start, end };
    let variable = |name: &str, text: Option<String>, is_known: bool, own: Place| {
        // A name alone passes on what the shell or `.env` sets.
        let text = text.unwrap_or_else(|| format!("${{{name}}}"));
        let value = interpolated(&text, known).filter(|value| is_known && !value.contains("{{"));
        let place = only_variable(&text, known).map_or(own, |known| known.place.clone());
        Variable { name: name.to_owned(), value, place, name_place: None }
    };
    let Some(node) = layer.node.get("environment") else { return Vec::new() };
    if let Some(mapping) = node.as_mapping() {
        let named = mapping.effective().filter_map(|entry| Some((entry.key.as_str()?, &entry.value)));
        let variables = named.map(|(name, node)| {
            let own = match node.span.start == node.span.end {
                true => place(node.span.start.saturating_sub(1), node.span.end),
                false => Place::of(layer.file, node),
            };
            variable(name, layer.deployment.scalar(node), !layer.deployment.is_filled_in(node), own)
        });
        return variables.collect();
    }
    let items = node.as_sequence().unwrap_or_default().iter();
    let variables = items.filter_map(|node| {
        let text = layer.deployment.scalar(node)?;
        let (name, value) = text.split_once('=').map_or((text.as_str(), None), |(name, value)| (name, Some(value)));
        let written = &layer.deployment.text[node.span.start..node.span.end];
        let start = written.find('=').map_or(node.span.start, |at| node.span.start + at + 1);
        let end = start + written[start - node.span.start..].trim_end_matches(['"', '\'']).len();
        let own = if start < end { place(start, end) } else { Place::of(layer.file, node) };
        Some(variable(name, value.map(str::to_owned), !layer.deployment.is_filled_in(node), own))
    });
    variables.collect()
}

/// `./patroni.yml:/etc/patroni.yml:ro`, or the same as a mapping.
fn volume(layer: &Layer<'_>, item: &Node, known: &Variables) -> Option<Mounted> {
    let text = |name: &str| layer.interpolated(item.get(name)?, known);
    let (from, to) = match item.as_mapping() {
        Some(_) => (text("source")?, text("target")?),
        None => {
            let text = layer.interpolated(item, known)?;
            let mut parts = text.split(':').map(str::to_owned);
            (parts.next()?, parts.next()?)
        }
    };
    from.starts_with('.').then(|| Some(Mounted::Path(resolved(layer.file, &from)?, to)))?
}

/// A configuration of Compose's own, by its name.
fn config(layer: &Layer<'_>, item: &Node, known: &Variables) -> Option<Mounted> {
    let name = item.as_str().or_else(|| item.get("source")?.as_str())?;
    let to = item.get("target").and_then(Node::as_str).map_or_else(|| format!("/{name}"), str::to_owned);
    let config = layer.deployment.documents.first()?.at(&["configs", name])?;
    match config.get("content") {
        Some(content) => Some(Mounted::Text(Place::of(layer.file, content), to)),
        None => Some(Mounted::Path(resolved(layer.file, &layer.interpolated(config.get("file")?, known)?)?, to)),
    }
}
