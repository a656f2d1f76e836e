//! The settings of an etcd server, under the names of its flags.
//!
//! A file that `--config-file` names replaces all flags and variables. Source: etcd 3.4.23, etcdmain/config.go, `config.parse`.

use patrolint_formats::path::file_name;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::syntax::yaml;

use crate::Place;
use crate::daemons::container::Argument;
use crate::daemons::interpolation::{Variables, variables};
use crate::file_kind::FileKind;
use crate::services::texts::{Document, Texts, known};
use crate::services::{Port, Service, ServiceKind, is_local, unit};

/// The beginning of the name under which a variable is kept that a flag sets, too.
pub const SHADOWED: &str = "shadowed ";

/// A longer list of URLs counts as unknown.
const MAX_URLS: usize = 32;

/// An address of etcd.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Url {
    /// `http` or `https`
    pub scheme: String,
    /// A name or an IP address, without brackets.
    pub host: String,
    /// The port.
    pub port: u16,
}

impl Url {
    /// An address from its parts.
    pub fn new(scheme: &str, host: &str, port: u16) -> Self {
        Self { scheme: scheme.to_owned(), host: host.trim_matches(['[', ']']).to_ascii_lowercase(), port }
    }

    /// Reads `scheme://host:port`.
    pub fn parse(text: &str) -> Option<Self> {
        let (scheme, rest) = text.split_once("://").filter(|(scheme, _)| matches!(*scheme, "http" | "https"))?;
        let (host, port) = rest.trim_end_matches('/').rsplit_once(':')?;
        Some(Self::new(scheme, host, port.parse().ok()?))
    }
}

impl std::fmt::Display for Url {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { scheme, host, port } = self;
        let (open, close) = if host.contains(':') { ("[", "]") } else { ("", "") };
        write!(formatter, "{scheme}://{open}{host}{close}:{port}")
    }
}

impl Service {
    /// The URLs in a setting of etcd, if all are known.
    pub fn urls(&self, name: &str) -> Option<Vec<Url>> {
        let urls: Vec<Url> = self.text(name)?.split(',').map(Url::parse).collect::<Option<_>>()?;
        (urls.len() <= MAX_URLS).then_some(urls)
    }

    /// The names and peer URLs in `initial-cluster`, if all are known.
    pub fn initial_cluster(&self) -> Option<Vec<(&str, Url)>> {
        let pairs = self.text("initial-cluster")?.split(',').map(|member| member.split_once('='));
        let members: Vec<_> = pairs.map(|pair| Some((pair?.0, Url::parse(pair?.1)?))).collect::<Option<_>>()?;
        (members.len() <= MAX_URLS).then_some(members)
    }
}

/// A server of the files on one host; `None` if it is not known which of them count.
pub(super) fn of_files(files: &[(FileKind, &Document)], texts: &mut Texts<'_>) -> Option<Service> {
    let of_kind = |kind| files.iter().filter(move |(own, _)| *own == kind).map(|(_, document)| *document);
    let kinds = [FileKind::EtcdYaml, FileKind::EtcdVariables, FileKind::EtcdUnit];
    if kinds.into_iter().any(|kind| 1 < of_kind(kind).count()) {
        return None;
    }
    let [yaml, environment, unit] = kinds.map(|kind| of_kind(kind).next());
    let mut service = Service::new(ServiceKind::Etcd);
    if let Some(unit) = unit {
        for (name, Argument { value, place, .. }) in unit::variables(unit) {
            add_variable(&mut service, name, value.as_deref(), &place, texts);
        }
    }
    if let Some(file) = environment {
        for (name, variable) in variables(&file.name, &file.known_lines(), &Variables::new()) {
            add_variable(&mut service, &name, variable.value.as_deref().and_then(known), &variable.place, texts);
        }
    }
    if let Some(unit) = unit {
        let command = unit::command(unit);
        add_flags(&mut service, flags(&command)?, texts);
        // A unit may pass a variable on as a flag, and the version that allows this is rarely known.
        service.settings.retain(|name, _| !name.starts_with(SHADOWED));
    }
    let names_file = service.settings.contains_key("config-file");
    match yaml {
        Some(file) if names_file || service.settings.is_empty() => Some(of_yaml(file, texts)),
        Some(_) => None,
        None if names_file || service.settings.is_empty() => None,
        None => Some(with_ports(service)),
    }
}

/// A server that is started with `--config-file`.
pub(super) fn of_yaml(file: &Document, texts: &mut Texts<'_>) -> Service {
    let mut service = Service::new(ServiceKind::Etcd);
    let text = file.known_lines();
    let tree = match yaml::parse_as_go(SourceId(0), &text) {
        Ok(tree) => tree,
        Err(error) => {
            // etcd accepts more tabs than PyYAML, and a missing line can be the cause.
            let is_own = !file.has_unknown_lines() && !text.contains('\t');
            let place = Place { file: file.name.clone(), start: error.span.start, end: error.span.end };
            return Service { syntax_error: is_own.then(|| texts.span(&place)), is_certain: !file.is_open, ..service };
        }
    };
    service.is_complete = !file.is_open && !file.has_unknown_lines();
    let entries = |node: &'_ Node| -> Vec<(String, Node)> {
        node.entries().filter_map(|entry| Some((entry.key.as_str()?.to_owned(), entry.value.clone()))).collect()
    };
    for (name, node) in entries(&tree) {
        let inner = entries(&node).into_iter().map(|(inner, node)| (format!("{name}.{inner}"), node));
        for (name, node) in inner.collect::<Vec<_>>().into_iter().chain([(name.clone(), node)]) {
            let value = match &node.value {
                Value::Null | Value::Mapping(_) => continue,
                Value::String(text) => Some(text.expose()),
                Value::Sequence(_) => None,
                _ => text.get(node.span.start..node.span.end),
            };
            let setting = texts.setting(&name, value.and_then(known), &Place::of(&file.name, &node));
            service.settings.insert(name, setting);
        }
    }
    with_ports(service)
}

/// Adds a variable, if it is one of etcd. An empty one counts as unset.
pub(super) fn add_variable(
    service: &mut Service,
    name: &str,
    value: Option<&str>,
    place: &Place,
    texts: &mut Texts<'_>,
) {
    if let Some(flag) = name.strip_prefix("ETCD_").filter(|_| value != Some("")) {
        let flag = flag.to_ascii_lowercase().replace('_', "-");
        service.settings.insert(flag.clone(), texts.setting(&flag, value, place));
    }
}

/// The words of a command that etcd gets; `None` if the command does not start a server.
pub(super) fn flags(command: &[Argument]) -> Option<&[Argument]> {
    let is_flag = |word: &Argument| word.written.starts_with('-');
    let is_program =
        |index: &usize| file_name(&command[*index].written) == "etcd" && command.get(index + 1).is_none_or(is_flag);
    let rest = &command[(0..command.len()).rfind(is_program)? + 1..];
    let end = rest.iter().position(|word| word.written.starts_with(['&', ';', '|', '>', '#']));
    Some(&rest[..end.unwrap_or(rest.len())])
}

/// Adds the flags. They come after the variables.
pub(super) fn add_flags(service: &mut Service, flags: &[Argument], texts: &mut Texts<'_>) {
    let mut words = flags.iter().peekable();
    let mut names = Vec::new();
    while let Some(word) = words.next() {
        let name = word.written.trim_start_matches('-').split('=').next().unwrap_or_default();
        let is_name = name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-');
        if !word.written.starts_with('-') || !is_name {
            // It may stand for any flags.
            (service.is_certain, service.is_complete) = (false, false);
            continue;
        }
        let (value, place) = match word.written.split_once('=') {
            Some((_, written)) => {
                let start = word.place.end.saturating_sub(written.len()).max(word.place.start);
                let is_exact = word.place.end - word.place.start == word.written.len();
                let place = if is_exact { Place { start, ..word.place.clone() } } else { word.place.clone() };
                (word.value.as_deref().and_then(|it| Some(it.split_once('=')?.1.trim_matches(['"', '\'']))), place)
            }
            None => match words.next_if(|next| !next.written.starts_with('-')) {
                Some(next) => (next.value.as_deref(), next.place.clone()),
                None => (Some("true"), word.place.clone()),
            },
        };
        let earlier = service.settings.insert(name.to_owned(), texts.setting(name, value.and_then(known), &place));
        if let Some(variable) = earlier.filter(|it| !names.contains(&name) && it.value.is_some()) {
            service.settings.insert(format!("{SHADOWED}{name}"), variable);
        }
        names.push(name);
    }
}

/// The server with the ports that its settings name.
pub(super) fn with_ports(mut service: Service) -> Service {
    service.has_all_ports = true;
    for name in ["listen-client-urls", "listen-peer-urls"] {
        match service.urls(name).zip(service.settings.get(name)) {
            Some((urls, setting)) => {
                service.ports.extend(urls.iter().map(|url| Port::new(Some(&url.host), url.port, setting.span)));
            }
            None => service.has_all_ports = false,
        }
    }
    service
}

/// The names that a server's settings show to be those of its host. A client URL may be that of a proxy.
pub(super) fn own_names(service: &Service) -> Vec<String> {
    let settings = ["listen-client-urls", "listen-peer-urls", "initial-advertise-peer-urls"];
    let urls = settings.into_iter().filter_map(|name| service.urls(name)).flatten();
    urls.map(|url| url.host).filter(|host| !is_local(host)).collect()
}

/// The major and minor version in a text such as `v3.5.17`.
pub(super) fn version(text: &str) -> Option<(u32, u32)> {
    let mut numbers = text.trim_start_matches('v').split(['.', '-']).map(|part| part.parse().ok());
    Some((numbers.next()??, numbers.next()??)).filter(|(major, _)| *major <= 3)
}
