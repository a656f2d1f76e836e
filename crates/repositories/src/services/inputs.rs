//! The files that may describe a service, which are kept while a repository is read.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;

use patrolint_formats::deployment::Deployment;
use patrolint_formats::path::file_name;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::yaml;

use crate::file_kind::FileKind;
use crate::reach::names_a_service;
use crate::rendering::RenderedFile;
use crate::services::{MAX_SITES, NodeKey};

/// So many files of services are kept.
const MAX_FILES: usize = 512;

/// What the services are put together from. It contains secrets.
#[derive(Default)]
pub struct ServiceInputs {
    /// What Ansible writes.
    pub rendered: Vec<RenderedFile>,
    /// The files that need no rendering, by their paths.
    pub(super) files: BTreeMap<String, (FileKind, String)>,
    pub(super) mentions: BTreeSet<Mention>,
    compose: BTreeMap<String, String>,
    /// The names of the files that a script or a task may change.
    edited: BTreeSet<String>,
}

/// Something that a file speaks of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mention {
    /// A connection pooler.
    Pooler,
    /// The switch for etcd's v2 API.
    EtcdV2,
    /// A client certificate that libpq finds without `sslcert`.
    ClientCertificate,
    /// The variable for the password of the replication role.
    ReplicationPassword,
    /// Tasks that start containers, whose ports may be mapped.
    ContainerTasks,
}

const MENTIONS: [(Mention, &[&str]); 5] = [
    (Mention::Pooler, &["ouncer", "OUNCER", "pgpool", "odyssey", "pgcat", "pgdog", "doorman", "pgagroal"]),
    (Mention::EtcdV2, &["enable-v2", "ENABLE_V2"]),
    (Mention::ClientCertificate, &["postgresql.crt", "PGSSLCERT", "REPLICATION_SSLCERT"]),
    (Mention::ReplicationPassword, &["PATRONI_REPLICATION_PASSWORD"]),
    (Mention::ContainerTasks, &["docker_container:", "docker_compose", "podman_container:", "docker run"]),
];

/// A configuration of Patroni, and what is known of where it goes.
pub struct NodeFile {
    /// Which one.
    pub key: NodeKey,
    /// The path of its file or template.
    pub path: String,
    /// Where it begins in that file.
    pub start: usize,
    /// The inventory and the host for which it was rendered.
    pub host: Option<(String, String)>,
}

impl ServiceInputs {
    /// Keeps what the services may need of a file.
    pub fn add(&mut self, path: &str, text: &str) {
        let name = file_name(path);
        let has = |word: &str| memmem::find(text.as_bytes(), word.as_bytes()).is_some();
        for (mention, words) in MENTIONS {
            let is_task = mention != Mention::ContainerTasks || has("- name:");
            if !self.mentions.contains(&mention) && is_task && words.iter().any(|word| has(word)) {
                self.mentions.insert(mention);
            }
        }
        self.add_edited(text);
        let is_yaml = name.ends_with(".yml") || name.ends_with(".yaml");
        if is_yaml && (text.starts_with("services:") || has("\nservices:")) {
            if self.compose.len() < MAX_SITES {
                self.compose.insert(path.to_owned(), text.to_owned());
            }
        } else if self.files.len() < MAX_FILES
            && let Some(kind) = FileKind::of_file(path, text)
        {
            self.files.insert(path.to_owned(), (kind, text.to_owned()));
        }
    }

    fn add_edited(&mut self, text: &str) {
        const EDITORS: [&str; 5] = ["sed ", "tee ", "> ", "envsubst", "perl "];
        let has = |word: &str| memmem::find(text.as_bytes(), word.as_bytes()).is_some();
        if !["haproxy", "pgbouncer", "etcd"].into_iter().any(has) {
            return;
        }
        let has_editing_task = has("lineinfile:") || has("replace:");
        let edits = |line: &&str| {
            EDITORS.iter().any(|editor| line.contains(editor)) || has_editing_task && line.contains(" path: ")
        };
        for line in text.lines().filter(edits) {
            let names = line.split([' ', '"', '\'', '>']).map(file_name);
            let names = names.filter(|name| ["haproxy", "pgbouncer", "etcd"].iter().any(|it| name.starts_with(it)));
            self.edited.extend(names.take(MAX_FILES.saturating_sub(self.edited.len())).map(str::to_owned));
        }
    }

    /// Whether a script or a task may change a file of this name.
    pub(super) fn is_edited(&self, path: &str) -> bool {
        self.edited.contains(file_name(path))
    }

    /// The Compose files that speak of a cluster's programs and are no YAML, each with the line of the mistake.
    pub fn broken_compose_files(&self) -> impl Iterator<Item = (&str, usize)> {
        // Compose has two tags of its own, and a template is not yet a Compose file.
        let is_plain = |text: &str| !["!reset", "!override", "{{", "{%", "<%"].iter().any(|mark| text.contains(mark));
        let files = self.compose.iter().filter(move |(_, text)| is_plain(text) && names_a_service(text.as_bytes()));
        files.filter_map(|(path, text)| {
            let start = yaml::parse_as_go(SourceId(0), text).err()?.span.start;
            Some((path.as_str(), 1 + text.bytes().take(start).filter(|byte| *byte == b'\n').count()))
        })
    }

    /// The Compose files. One that cannot be parsed has no document.
    pub(super) fn compose_files(&mut self) -> BTreeMap<String, Deployment> {
        let parsed = |(path, text): (String, String)| {
            let documents = Vec::from_iter(yaml::parse_as_go(SourceId(0), &text));
            (path, Deployment { what: "a Compose file", text, documents, filled_in: Vec::new(), names: Vec::new() })
        };
        std::mem::take(&mut self.compose).into_iter().map(parsed).collect()
    }
}
