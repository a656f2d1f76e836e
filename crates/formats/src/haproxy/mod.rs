//! The configuration of HAProxy: its backends, with what each inherits from `defaults` and `default-server`.
//!
//! Only names, addresses, numbers and switches are kept. Source: HAProxy 2.6 and 3.4, doc/configuration.txt.

mod doubt;
mod grammar;
mod health_check;
pub mod server;
pub mod statistics;
mod words;

use std::collections::{HashMap, HashSet};

use serde::{Deserialize, Serialize};

pub use crate::haproxy::doubt::Doubt;
use crate::haproxy::doubt::FileReview;
use crate::haproxy::grammar::DoubtReason;
use crate::haproxy::health_check::CheckSettings;
pub use crate::haproxy::health_check::{BodyTest, CheckKind, HealthCheck};
pub use crate::haproxy::server::Server;
use crate::haproxy::statistics::StatisticsSource;
use crate::haproxy::words::{harmless_name, host_and_port, milliseconds, words};

/// The keywords that begin a section.
const SECTIONS: [&str; 20] = [
    "acme",
    "backend",
    "cache",
    "crt-store",
    "defaults",
    "fcgi-app",
    "frontend",
    "global",
    "healthcheck",
    "http-errors",
    "listen",
    "log-forward",
    "log-profile",
    "mailers",
    "peers",
    "program",
    "resolvers",
    "ring",
    "traces",
    "userlist",
];

/// A `backend` or `listen` section.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Backend {
    /// Its name.
    pub name: String,
    /// The file, if the configuration has several.
    pub file: Option<String>,
    /// The line on which it begins.
    pub line: usize,
    /// The names of the frontends that use it.
    pub frontends: Vec<String>,
    /// The names of the frontends that use no other backend.
    #[serde(default)]
    pub sole_frontends: Vec<String>,
    /// The ports on which its clients arrive.
    #[serde(default)]
    pub ports: Vec<u16>,
    /// What keeps clients from arriving, or HAProxy from starting.
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// Whether it has `mode http`.
    pub(crate) is_http: bool,
    /// Whether the whole section is `disabled`.
    pub is_disabled: bool,
    /// The shorter of the client's and the server's timeout, or `timeout tunnel`, which replaces both.
    pub(crate) idle_timeout_ms: Option<u64>,
    /// `timeout connect`
    pub(crate) connect_timeout_ms: Option<u64>,
    /// `timeout check`
    pub(crate) check_timeout_ms: Option<u64>,
    /// How its servers are checked.
    pub check: HealthCheck,
    /// Its `server` lines.
    pub servers: Vec<Server>,
    /// Whether it may have further servers, from `server-template` or a conditional block.
    pub has_unknown_servers: bool,
    /// A line anywhere in the configuration that may keep HAProxy from starting.
    #[serde(skip)]
    pub doubt: Option<Doubt>,
}

/// A mistake on the way from a port to the servers of a backend.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// Each section that leads to it is disabled, or has no `bind`.
    NoListener,
    /// Another section binds the same address, so the kernel gives it some of the clients.
    SharedPort,
    /// Two servers have one name.
    RepeatedServer,
}

/// An address as it is written, without a wildcard, and its port.
type Bind = (String, Option<u16>);

/// Any section that can have the settings of a proxy.
#[derive(Clone, Default)]
pub(crate) struct Section {
    keyword: String,
    backend: Backend,
    check: CheckSettings,
    default_server: Server,
    client_timeout_ms: Option<u64>,
    server_timeout_ms: Option<u64>,
    tunnel_timeout_ms: Option<u64>,
    used_backends: Vec<String>,
    is_conditional: bool,
    binds: Vec<Bind>,
    sockets: Vec<String>,
    statistics_uri: Option<String>,
    has_statistics_login: bool,
}

/// The keywords of the sections in a text; `None` if it is anything but a configuration of HAProxy.
pub fn section_keywords(text: &str) -> Option<Vec<&str>> {
    let mut keywords = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', '.'])) {
        let first = line.split_whitespace().next()?;
        let is_keyword = first.starts_with(|letter: char| letter.is_ascii_alphanumeric())
            && first.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
            && !["curl", "etcdctl", "patronictl", "psql"].contains(&first);
        if SECTIONS.contains(&first) {
            keywords.push(first);
        } else if keywords.is_empty() || !is_keyword {
            return None;
        }
    }
    Some(keywords)
}

/// The backends of a configuration, whose files are given with their names in the order in which HAProxy loads them.
pub fn backends(files: &[(&str, &str)]) -> Vec<Backend> {
    let (sections, review) = sections(files);
    let mut frontends: HashMap<&str, Vec<&Section>> = HashMap::new();
    for section in &sections {
        section.used_backends.iter().for_each(|name| frontends.entry(name).or_default().push(section));
    }
    let mut binders: HashMap<&Bind, usize> = HashMap::new();
    for section in sections.iter().filter(|section| !section.backend.is_disabled && !section.is_conditional) {
        let own: HashSet<&Bind> = section.binds.iter().filter(|(_, port)| port.is_some()).collect();
        own.into_iter().for_each(|bind| *binders.entry(bind).or_default() += 1);
    }
    let is_fragment = is_fragment(&sections);
    let with_servers = sections.iter().filter(|section| matches!(section.keyword.as_str(), "backend" | "listen"));
    let mut backends: Vec<Backend> = with_servers
        .map(|section| {
            let frontends = frontends.get(section.backend.name.as_str()).map_or(&[][..], Vec::as_slice);
            let mut backend = section.finish(frontends, &section.health_check(&sections));
            backend.faults = if is_fragment { Vec::new() } else { section.faults(frontends, &binders) };
            // The defaults of a file in conf.d are in another file.
            if section.is_conditional || is_fragment && backend.check.kind == CheckKind::Connect {
                backend.check.kind = CheckKind::Custom;
            }
            backend
        })
        .collect();
    let doubt = review.finish(&sections, &backends);
    backends.iter_mut().for_each(|backend| backend.doubt.clone_from(&doubt));
    follow_tracking(&mut backends);
    backends
}

/// The sockets and the pages that offer the statistics of a configuration.
pub fn statistics_sources(files: &[(&str, &str)]) -> Vec<StatisticsSource> {
    let (sections, _) = sections(files);
    let sockets = sections.iter().flat_map(|section| &section.sockets).filter(|path| path.starts_with('/'));
    let pages = sections.iter().filter(|it| it.backend.is_http && !it.has_statistics_login).filter_map(|section| {
        let uri = section.statistics_uri.clone().filter(|uri| uri.starts_with('/'))?;
        Some(StatisticsSource::Page { port: section.binds.iter().find_map(|(_, port)| *port)?, uri })
    });
    sockets.cloned().map(StatisticsSource::Socket).chain(pages).collect()
}

fn is_fragment(sections: &[Section]) -> bool {
    !sections.iter().any(|section| matches!(section.keyword.as_str(), "defaults" | "global"))
}

fn sections(files: &[(&str, &str)]) -> (Vec<Section>, FileReview) {
    let mut review = FileReview::default();
    let mut sections: Vec<Section> = Vec::new();
    let (mut last_defaults, mut named_defaults) = (None, HashMap::new());
    let mut open_conditions = 0_usize;
    let lines =
        files.iter().flat_map(|(file, text)| text.lines().zip(1..).map(move |(text, line)| (*file, text, line)));
    for (file, text, line) in lines {
        let (words, open_quote) = words(text);
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let file = (1 < files.len()).then_some(file);
        review.define(sections.last(), &words);
        if open_quote.is_some() {
            review.add(file, line, DoubtReason::Value);
        } else if open_conditions == 0 {
            review.read(sections.last(), &words, file, line);
        }
        match words.as_slice() {
            [] => {}
            [".if", ..] => open_conditions += 1,
            [".endif", ..] => open_conditions = open_conditions.saturating_sub(1),
            [keyword, arguments @ ..] if SECTIONS.contains(keyword) => {
                let parent = match arguments {
                    [.., "from", name] => named_defaults.get(*name).copied(),
                    _ if matches!(*keyword, "defaults" | "healthcheck") => None,
                    _ => last_defaults,
                };
                let name = arguments.first().copied().unwrap_or_default();
                if *keyword == "defaults" {
                    last_defaults = Some(sections.len());
                    named_defaults.insert(name.to_owned(), sections.len());
                }
                let mut section = parent.map(|index: usize| sections[index].inherited()).unwrap_or_default();
                section.keyword = (*keyword).to_owned();
                section.backend.name = harmless_name(name).unwrap_or("?").to_owned();
                section.backend.file = file.map(str::to_owned);
                section.backend.line = line;
                sections.push(section);
            }
            words => {
                if let Some(section) = sections.last_mut() {
                    section.is_conditional |= 0 < open_conditions;
                    section.read(words, line);
                }
            }
        }
    }
    for (file, text) in files.iter().filter(|(_, text)| !text.is_empty() && !text.ends_with('\n')) {
        review.add((1 < files.len()).then_some(file), text.lines().count(), DoubtReason::NoNewline);
    }
    (sections, review)
}

impl Section {
    /// What a section starts with that has these defaults.
    fn inherited(&self) -> Self {
        Self { check: self.check.inherited(), ..self.clone() }
    }

    fn read(&mut self, words: &[&str], line: usize) {
        let is_defaults = self.keyword == "defaults";
        match words {
            ["mode", mode] => self.backend.is_http = *mode == "http",
            [state @ ("disabled" | "enabled")] => self.backend.is_disabled = *state == "disabled",
            ["timeout", name, time] => self.set_timeout(name, milliseconds(time)),
            ["default_backend" | "use_backend", name, ..] if !is_defaults => {
                self.used_backends.push((*name).to_owned())
            }
            ["default-server", options @ ..] => self.default_server.set(options),
            ["server", name, address, options @ ..] if !is_defaults => {
                self.backend.servers.push(self.default_server.with(name, address, options, line));
            }
            ["bind", addresses, ..] => {
                let bind = |text: &str| {
                    (text.trim_start_matches('*').trim_start_matches("0.0.0.0").to_owned(), host_and_port(text).1)
                };
                self.binds.extend(addresses.split(',').map(bind));
            }
            ["stats", "socket", path, ..] => self.sockets.push(path.trim_start_matches("unix@").to_owned()),
            ["stats", "enable"] => _ = self.statistics_uri.get_or_insert_with(|| "/haproxy?stats".to_owned()),
            ["stats", "uri", uri] => self.statistics_uri = Some((*uri).to_owned()),
            ["stats", "auth", ..] => self.has_statistics_login = true,
            ["server-template", ..] => self.backend.has_unknown_servers = true,
            ["type", arguments @ ..] if self.keyword == "healthcheck" => {
                self.check.read(&[&["option"], arguments].concat(), line)
            }
            _ => self.check.read(words, line),
        }
    }

    fn set_timeout(&mut self, name: &str, time_ms: Option<u64>) {
        // Zero means no limit.
        let time_ms = time_ms.map(|time_ms| if time_ms == 0 { u32::MAX.into() } else { time_ms });
        match name {
            "check" => self.backend.check_timeout_ms = time_ms,
            "client" => self.client_timeout_ms = time_ms,
            "connect" => self.backend.connect_timeout_ms = time_ms,
            "server" => self.server_timeout_ms = time_ms,
            "tunnel" => self.tunnel_timeout_ms = time_ms,
            _ => {}
        }
    }

    /// `binders` says how many sections bind each address.
    fn faults(&self, frontends: &[&Self], binders: &HashMap<&Bind, usize>) -> Vec<Fault> {
        let entries = Vec::from_iter(frontends.iter().copied().chain((self.keyword == "listen").then_some(self)));
        let binds = Vec::from_iter(entries.iter().filter(|it| !it.backend.is_disabled).flat_map(|it| &it.binds));
        let names: HashSet<&String> = self.backend.servers.iter().map(|server| &server.name).collect();
        let faults = [
            (Fault::NoListener, !entries.is_empty() && binds.is_empty()),
            (Fault::SharedPort, binds.iter().any(|bind| binders.get(bind).is_some_and(|count| 1 < *count))),
            (Fault::RepeatedServer, names.len() < self.backend.servers.len() && !names.contains(&"?".to_owned())),
        ];
        faults.into_iter().filter(|(_, holds)| *holds && !self.is_conditional).map(|(fault, _)| fault).collect()
    }

    /// The `healthcheck` section that its servers name replaces its own lines.
    fn health_check(&self, sections: &[Self]) -> CheckSettings {
        let servers = &self.backend.servers;
        let name = servers.first().and_then(|server| server.health_check.as_ref());
        let is_uniform = servers.iter().all(|it| it.health_check.as_ref() == name && !it.has_unknown_keyword);
        let source = match name {
            Some(name) => sections.iter().find(|it| it.keyword == "healthcheck" && it.backend.name == *name),
            None => Some(self),
        };
        source.filter(|_| is_uniform).map_or_else(CheckSettings::unknown, |section| section.check.clone())
    }

    fn finish(&self, frontends: &[&Self], check: &CheckSettings) -> Backend {
        let mut backend = self.backend.clone();
        backend.check = check.finish();
        backend.has_unknown_servers |= self.is_conditional;
        backend.frontends = frontends.iter().map(|frontend| frontend.backend.name.clone()).collect();
        let own = (self.keyword == "listen").then_some(self);
        let sole = frontends.iter().filter(|frontend| frontend.used_backends.len() == 1);
        backend.sole_frontends = sole.map(|frontend| frontend.backend.name.clone()).collect();
        backend.ports =
            frontends.iter().copied().chain(own).flat_map(|it| &it.binds).filter_map(|(_, port)| *port).collect();
        let of_clients = frontends.iter().copied().chain(own).filter_map(|section| section.client_timeout_ms);
        backend.idle_timeout_ms = self.tunnel_timeout_ms.or(of_clients.chain(self.server_timeout_ms).min());
        for server in &mut backend.servers {
            server.finish(check.connection());
        }
        if backend.check.kind != CheckKind::Http && backend.servers.iter().any(|server| server.has_agent) {
            backend.check.kind = CheckKind::Custom;
        }
        backend
    }
}

/// Gives each server with `track` the check of the server that it tracks.
fn follow_tracking(backends: &mut [Backend]) {
    let original = backends.to_vec();
    let mut tracked = HashMap::new();
    for backend in &original {
        for server in &backend.servers {
            tracked.insert(format!("{}/{}", backend.name, server.name), (&backend.check, server));
        }
    }
    for backend in backends {
        for server in &mut backend.servers {
            let Some(name) = server.track.take() else { continue };
            let name = if name.contains('/') { name } else { format!("{}/{name}", backend.name) };
            match tracked.get(&name).filter(|(_, other)| other.track.is_none()) {
                Some((check, other)) => (backend.check, server.check) = ((*check).clone(), other.check.clone()),
                None => backend.check.kind = CheckKind::Custom,
            }
        }
    }
}
