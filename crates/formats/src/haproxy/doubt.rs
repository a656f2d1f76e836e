//! Finds a line for which HAProxy may refuse its configuration. Only `haproxy -c` is certain, because versions differ.

use std::collections::HashSet;

use serde::Serialize;

use crate::haproxy::grammar::DoubtReason;
use crate::haproxy::words::harmless_name;
use crate::haproxy::{Backend, SECTIONS, Section, grammar, is_fragment};

/// A line that is not understood. Its words are not kept, because they may be secrets.
#[derive(Clone, Debug, Serialize)]
pub struct Doubt {
    /// The file, if the configuration has several.
    file: Option<String>,
    /// The number of the line.
    pub line: usize,
    #[serde(flatten)]
    reason: DoubtReason,
}

impl Doubt {
    /// Whether the line uses a name a second time.
    pub fn is_repeated_name(&self) -> bool {
        self.reason == DoubtReason::RepeatedName
    }
}

/// What the lines that were read so far define, refer to, and leave in doubt.
#[derive(Default)]
pub(super) struct FileReview {
    doubt: Option<Doubt>,
    defined: HashSet<(&'static str, String)>,
    references: Vec<((&'static str, String), Doubt)>,
    skips_verification: bool,
}

impl FileReview {
    /// Notes what a line defines, even if it is in a conditional block.
    pub fn define(&mut self, section: Option<&Section>, words: &[&str]) {
        self.skips_verification |= words == ["ssl-server-verify", "none"];
        let (kind, name) = match words {
            ["backend" | "listen", name, ..] => ("backend", name),
            ["resolvers", name, ..] => ("resolvers", name),
            ["healthcheck", name, ..] => ("healthcheck", name),
            ["acl", name, ..] => ("acl", name),
            ["server", name, ..] => ("server", name),
            _ => return,
        };
        self.defined.insert(qualified(section, kind, name));
    }

    pub fn read(&mut self, section: Option<&Section>, words: &[&str], file: Option<&str>, line: usize) {
        let keyword = section.map_or("", |section| &section.keyword);
        if let ["bind-process" | "program", ..] = words {
            self.add(file, line, DoubtReason::Outdated { since: "3.4" });
        }
        let references = match (keyword, words) {
            (_, [] | ["global" | "defaults" | "traces" | "crt-store"] | ["defaults", "from", _]) => return,
            (_, [first, ..]) if first.starts_with('.') => return,
            (_, [first, rest @ ..]) if SECTIONS.contains(first) => match rest {
                [name] | [name, "from", _] if harmless_name(name).is_some() || name.contains('$') => return,
                _ => Err(DoubtReason::Value),
            },
            ("defaults" | "backend", ["bind" | "use_backend", ..]) | ("defaults" | "frontend", ["server", ..]) => {
                Err(DoubtReason::Misplaced)
            }
            (_, [first, ..]) => grammar::references(keyword, words).map_err(|reason| match reason {
                DoubtReason::Keyword if grammar::references("listen", words).is_ok() => DoubtReason::Misplaced,
                DoubtReason::Keyword => grammar::unknown(first, SECTIONS.into_iter()),
                reason => reason,
            }),
        };
        match references {
            Ok(references) => self.references.extend(references.into_iter().map(|(kind, name)| {
                let doubt = Doubt { file: file.map(str::to_owned), line, reason: DoubtReason::Undefined { kind } };
                (qualified(section, kind, name), doubt)
            })),
            Err(reason) => self.add(file, line, reason),
        }
    }

    /// The first doubt is kept, but one that depends on the version gives way to a likely mistake.
    pub fn add(&mut self, file: Option<&str>, line: usize, reason: DoubtReason) {
        let is_mistake = |reason: &DoubtReason| !matches!(reason, DoubtReason::Keyword | DoubtReason::Outdated { .. });
        if self.doubt.as_ref().is_none_or(|first| !is_mistake(&first.reason) && is_mistake(&reason)) {
            self.doubt = Some(Doubt { file: file.map(str::to_owned), line, reason });
        }
    }

    pub fn finish(mut self, sections: &[Section], backends: &[Backend]) -> Option<Doubt> {
        let mut names = HashSet::new();
        for section in sections.iter().filter(|section| !section.is_conditional) {
            let Backend { name, file, line, is_disabled, servers, .. } = &section.backend;
            let mut roles =
                ["frontend", "backend"].into_iter().filter(|role| [role, "listen"].contains(&&*section.keyword));
            if name != "?" && roles.any(|role| !names.insert((role, name))) {
                self.add(file.as_deref(), *line, DoubtReason::RepeatedName);
            } else if name != "?"
                && ["frontend", "backend"].contains(&&*section.keyword)
                && !names.insert(("either", name))
            {
                self.add(file.as_deref(), *line, DoubtReason::Outdated { since: "3.3" });
            }
            if section.keyword == "frontend" && section.binds.is_empty() && !is_disabled {
                self.add(file.as_deref(), *line, DoubtReason::NoBind);
            }
            let mut server_names = HashSet::new();
            if let Some(server) = servers.iter().find(|it| it.name != "?" && !server_names.insert(&it.name)) {
                self.add(file.as_deref(), server.line, DoubtReason::RepeatedName);
            }
        }
        // The rest of a file in conf.d is in other files.
        if is_fragment(sections) {
            return self.doubt;
        }
        // HAProxy makes these resolvers from /etc/resolv.conf.
        self.defined.insert(("resolvers", "default".to_owned()));
        if let Some((_, doubt)) = self.references.iter().find(|(name, _)| !self.defined.contains(name)).cloned() {
            self.add(doubt.file.as_deref(), doubt.line, doubt.reason);
        }
        let http_frontends = sections.iter().filter(|it| it.backend.is_http && !it.backend.is_disabled);
        let used_for_http: HashSet<&String> = http_frontends.flat_map(|section| &section.used_backends).collect();
        for backend in backends.iter().filter(|backend| !backend.is_disabled) {
            if !backend.is_http && used_for_http.contains(&backend.name) {
                self.add(backend.file.as_deref(), backend.line, DoubtReason::MixedModes);
            }
            if let Some(server) = backend.servers.iter().find(|it| it.lacks_authority(!self.skips_verification)) {
                self.add(backend.file.as_deref(), server.line, DoubtReason::NoAuthority);
            }
        }
        self.doubt
    }
}

/// The name of a server is unique only together with that of its backend.
fn qualified(section: Option<&Section>, kind: &'static str, name: &str) -> (&'static str, String) {
    match section {
        Some(section) if kind == "server" && !name.contains('/') => (kind, format!("{}/{name}", section.backend.name)),
        _ => (kind, name.to_owned()),
    }
}
