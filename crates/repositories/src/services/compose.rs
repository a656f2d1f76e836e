//! The containers of a Compose file as hosts, each with the service that it runs.

use patrolint_formats::deployment::PREFIX;
use patrolint_formats::path::{directory, file_name};

use crate::Place;
use crate::daemons::container::{Argument, Container};
use crate::daemons::{Files, Mounted};
use crate::file_kind::FileKind;
use crate::services::texts::{Document, Texts};
use crate::services::{
    Host, MAX_HOSTS, NodeFile, Port, Service, ServiceInputs, ServiceKind, Site, SiteKind, etcd, haproxy, pgbouncer,
};

/// The images that start etcd with nothing but what the container sets.
const PLAIN_ETCD: [&str; 3] = ["quay.io/coreos/etcd", "gcr.io/etcd-development/etcd", "registry.k8s.io/etcd"];

/// The Compose files that start Patroni or etcd.
pub(super) fn sites(inputs: &ServiceInputs, files: &Files, nodes: &[NodeFile], texts: &mut Texts<'_>) -> Vec<Site> {
    let mut sites = Vec::new();
    for file in files.deployments.keys() {
        let containers = files.containers(file);
        let reader = Reader { inputs, files, nodes, file };
        let is_relevant = |container: &Container| runs_etcd(container) || reader.node(container).is_some();
        if MAX_HOSTS < containers.len() || !containers.iter().any(is_relevant) {
            continue;
        }
        let mut hosts: Vec<Host> = containers.iter().map(|it| reader.host(it, &containers, texts)).collect();
        // An override that cannot be parsed, as one with `!reset`, may change anything.
        let has_unread_override = files.deployments.iter().any(|(other, deployment)| {
            other.contains(".override.") && directory(other) == directory(file) && deployment.documents.is_empty()
        });
        for host in hosts.iter_mut().filter(|_| has_unread_override) {
            host.is_optional = true;
            host.services.iter_mut().for_each(|service| (service.is_certain, service.is_complete) = (false, false));
        }
        sites.push(Site { name: file.clone(), kind: SiteKind::Compose, hosts });
    }
    sites
}

struct Reader<'a> {
    inputs: &'a ServiceInputs,
    files: &'a Files,
    nodes: &'a [NodeFile],
    file: &'a str,
}

impl Reader<'_> {
    fn host(&self, container: &Container, all: &[Container], texts: &mut Texts<'_>) -> Host {
        texts.show(&container.place);
        let mut services = Vec::from_iter(runs_etcd(container).then(|| self.etcd(container, texts)));
        services.extend(self.proxy(container, ServiceKind::Haproxy, texts));
        services.extend(self.proxy(container, ServiceKind::Pgbouncer, texts));
        // etcd and HAProxy often run from Patroni's image, and with its variables.
        if services.is_empty() {
            services.extend(self.node(container).map(|node| Service {
                node: Some(node.key.clone()),
                is_complete: container.has_all_variables,
                ..Service::new(ServiceKind::Patroni)
            }));
        }
        services.iter_mut().for_each(|service| add_container(service, container, texts));
        let mode = container.network_mode.as_deref();
        let owner = mode.and_then(|mode| mode.strip_prefix("service:")).unwrap_or(&container.name);
        let network = all.iter().position(|other| other.name == owner).filter(|_| mode != Some("host"));
        let names = match mode {
            Some("host") => services.iter().flat_map(etcd::own_names).collect(),
            Some(_) => Vec::new(),
            None => container.names.clone(),
        };
        let published = container.ports.iter().filter(|_| network.is_some());
        let published = published.filter_map(|port| published_port(port, texts)).collect();
        Host { name: container.name.clone(), names, network, published, is_optional: container.is_optional, services }
    }

    /// The configuration that a container runs Patroni with.
    fn node(&self, container: &Container) -> Option<&NodeFile> {
        let is_own = |(file, name): &(String, String)| file == self.file && *name == container.name;
        if let Some(node) = self.nodes.iter().find(|node| node.key.container.as_ref().is_some_and(is_own)) {
            return Some(node);
        }
        // With another command, the image may serve as a client or as a job.
        let starts_patroni =
            |word: &Argument| ["patroni", "entrypoint", ".y"].iter().any(|it| word.written.contains(it));
        if !container.arguments.is_empty() && !container.arguments.iter().any(starts_patroni) {
            return None;
        }
        let targets = |mounted: &Mounted| {
            let target = |node: &NodeFile| match mounted {
                Mounted::Path(from, to) => target(&node.path, from, to),
                Mounted::Text(place, to) => {
                    (place.file == node.path && (place.start..place.end).contains(&node.start)).then(|| to.clone())
                }
            };
            let plain = self.nodes.iter().filter(|node| node.key.container.is_none() && node.host.is_none());
            plain.filter_map(|node| Some((node, target(node)?))).collect()
        };
        chosen(container, targets, |_| false).map(|(node, _)| node)
    }

    fn etcd(&self, container: &Container, texts: &mut Texts<'_>) -> Service {
        let mut service = Service::new(ServiceKind::Etcd);
        let is_image = !container.is_built && program_of_image(container) == "etcd";
        let has_only_flags = container.arguments.first().is_none_or(|word| word.written.starts_with('-'));
        let flags = etcd::flags(&container.arguments).or((is_image && has_only_flags).then_some(&container.arguments));
        let image = container.image.as_ref().and_then(|image| image.value.as_deref()).unwrap_or_default();
        // A script may start etcd with other settings.
        service.is_certain = flags.is_some();
        service.is_complete = flags.is_some()
            && is_image
            && container.has_all_variables
            && PLAIN_ETCD.iter().any(|plain| image.starts_with(plain));
        for variable in container.variables.values() {
            etcd::add_variable(&mut service, &variable.name, variable.value.as_deref(), &variable.place, texts);
        }
        etcd::add_flags(&mut service, flags.unwrap_or_default(), texts);
        let file = self.file_of(container, FileKind::EtcdYaml, texts);
        if service.settings.contains_key("config-file") || file.is_some() {
            let is_named = service.settings.contains_key("config-file");
            service = file.map_or(Service::new(ServiceKind::Etcd), |(file, _)| etcd::of_yaml(&file, texts));
            service.is_certain &= is_named;
        } else {
            service = etcd::with_ports(service);
        }
        let tag = image.split('@').next().and_then(|image| image.rsplit_once(':')).filter(|_| is_image);
        Service { version: tag.and_then(|(_, tag)| etcd::version(tag)), ..service }
    }

    fn proxy(&self, container: &Container, kind: ServiceKind, texts: &mut Texts<'_>) -> Option<Service> {
        let program = kind.name().to_ascii_lowercase();
        let is_run = |word: &Argument| file_name(&word.written) == program;
        let is_named = container.name.contains(&program) || program_of_image(container).starts_with(&program);
        if !is_named && !container.arguments.iter().any(is_run) {
            return None;
        }
        let file_kind = if kind == ServiceKind::Haproxy { FileKind::Haproxy } else { FileKind::Pgbouncer };
        let Some((file, target)) = self.file_of(container, file_kind, texts) else { return Some(Service::new(kind)) };
        let read = if kind == ServiceKind::Haproxy { haproxy::service } else { pgbouncer::service };
        let is_read = is_usual_path(&target) || container.arguments.iter().any(|word| word.written == target);
        let is_certain = is_read && !self.inputs.is_edited(&target) && !self.inputs.is_edited(&file.name);
        Some(Service { is_certain, ..read(&file, texts) })
    }

    /// The file of a kind that a container ends up with, and its path there.
    fn file_of(&self, container: &Container, kind: FileKind, texts: &mut Texts<'_>) -> Option<(Document, String)> {
        let targets = |mounted: &Mounted| match mounted {
            Mounted::Path(from, to) => {
                let files = self.inputs.files.iter().filter(|(_, (own, _))| *own == kind);
                files
                    .filter_map(|(path, (_, text))| Some(((path.clone(), text.clone()), target(path, from, to)?)))
                    .collect()
            }
            Mounted::Text(place, to) => {
                let text = self.block(place).filter(|text| FileKind::of_finished_text(text) == Some(kind));
                Vec::from_iter(text.map(|text| ((place.file.clone(), text), to.clone())))
            }
        };
        let ((path, text), target) = chosen(container, targets, is_usual_path)?;
        let whole = self.files.deployments.get(&path).map_or(&text, |deployment| &deployment.text);
        Some((Document { text: text.clone(), ..texts.open(&path, whole) }, target))
    }

    /// A Compose file with blanks in place of everything but a block of text, so that its lines keep their numbers.
    fn block(&self, place: &Place) -> Option<String> {
        let text = &self.files.deployments.get(&place.file)?.text;
        let start = place.start + text.get(place.start..place.end)?.find('\n')?;
        let blanks: String = text[..start].bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }).collect();
        Some(blanks + &text[start..place.end] + "\n")
    }
}

/// The only one of the files that reach a container, or the one that its command or `is_usual` names. A mount covers a copy.
fn chosen<T>(
    container: &Container,
    targets: impl Fn(&Mounted) -> Vec<(T, String)>,
    is_usual: impl Fn(&str) -> bool,
) -> Option<(T, String)> {
    let mut found: Vec<_> = container.mounted.iter().flat_map(&targets).collect();
    if found.is_empty() {
        found = container.copied.iter().flat_map(&targets).collect();
    }
    let is_named = |path: &str| container.arguments.iter().any(|word| !path.is_empty() && word.written.ends_with(path));
    if found.iter().any(|(_, path)| is_named(path)) {
        found.retain(|(_, path)| is_named(path));
    } else if 1 < found.len() {
        found.retain(|(_, path)| is_usual(path));
    }
    found.pop().filter(|_| found.is_empty())
}

/// The path in a container of a file at or below what is mounted.
fn target(path: &str, from: &str, to: &str) -> Option<String> {
    let rest = path.strip_prefix(from).filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
    Some(format!("{}{rest}", to.trim_end_matches('/')))
}

fn is_usual_path(path: &str) -> bool {
    ["/haproxy/haproxy.cfg", "/conf/haproxy.cfg", "/pgbouncer.ini"].iter().any(|usual| path.ends_with(usual))
}

/// The name of the image without its registry and tag.
fn program_of_image(container: &Container) -> &str {
    let own = container.image.as_ref().and_then(|image| image.value.as_deref());
    let image = if container.is_built { container.base_image.as_deref() } else { own };
    file_name(image.unwrap_or_default()).split([':', '@']).next().unwrap_or_default()
}

fn runs_etcd(container: &Container) -> bool {
    let is_client = container.arguments.iter().any(|word| file_name(&word.written) == "etcdctl");
    let has_settings = container.name.contains("etcd") && container.variables.contains_key("ETCD_LISTEN_CLIENT_URLS");
    etcd::flags(&container.arguments).is_some() || !is_client && (program_of_image(container) == "etcd" || has_settings)
}

/// Adds the image, the command and the variables that are no settings of Patroni or etcd.
fn add_container(service: &mut Service, container: &Container, texts: &mut Texts<'_>) {
    if let Some(image) = &container.image {
        service.settings.insert("image".to_owned(), texts.setting("image", image.value.as_deref(), &image.place));
    }
    if let Some(first) = container.arguments.first().filter(|_| service.kind != ServiceKind::Etcd) {
        let words: Option<Vec<&str>> = container.arguments.iter().map(|word| word.value.as_deref()).collect();
        let command = texts.setting("command", words.map(|words| words.join(" ")).as_deref(), &first.place);
        service.settings.insert("command".to_owned(), command);
    }
    let own = if service.kind == ServiceKind::Etcd { "ETCD_" } else { PREFIX };
    for variable in container.variables.values().filter(|variable| !variable.name.starts_with(own)) {
        let setting = texts.setting(&variable.name, variable.value.as_deref(), &variable.place);
        service.settings.entry(variable.name.clone()).or_insert(setting);
    }
}

/// The port of the machine in `[ADDRESS:]PORT:TARGET[/tcp]`. Docker chooses one if there is none, or a range.
fn published_port(entry: &Argument, texts: &mut Texts<'_>) -> Option<Port> {
    let text = entry.value.as_deref().filter(|text| !text.ends_with("/udp"))?;
    let (outside, _) = text.rsplit_once(':')?;
    let (address, number) = outside.rsplit_once(':').unwrap_or(("", outside));
    let number = number.parse().ok().filter(|number| *number != 0)?;
    Some(Port::new(Some(address), number, texts.show(&entry.place)))
}
