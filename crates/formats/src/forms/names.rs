//! The names by which a configuration is recognised: those at its top, and that of its file.

use patrolint_model::syntax::tree::{Mapping, Node};

use crate::path::{directory, file_name};
use crate::purpose;

/// The settings that stand at the top of configurations.
#[derive(Clone, Copy, Debug)]
pub struct Vocabulary<'a> {
    /// Those of a node's own configuration.
    pub local: &'a [&'a str],
    /// Those of the dynamic configuration.
    pub dynamic: &'a [&'a str],
    /// Those of `local` that stand at the top of many other files as well.
    pub common: &'a [&'a str],
}

const TEMPLATE_EXTENSIONS: [&str; 10] =
    ["epp", "erb", "gotmpl", "j2", "jinja", "jinja2", "template", "tftpl", "tmpl", "tpl"];

/// A file's own name; the path above it means nothing.
#[derive(Clone, Copy, Debug)]
pub struct FileName<'a> {
    /// What stands behind the last slash.
    pub name: &'a str,
    /// Whether the user named this very file.
    pub(crate) is_named: bool,
}

impl<'a> FileName<'a> {
    /// The own name of the file at a path.
    pub fn of(path: &'a str, is_named: bool) -> Self {
        Self { name: path.rsplit('/').next().unwrap_or(path), is_named }
    }

    /// The name before the first dot, and what stands behind it.
    pub fn stem_and_extension(self) -> (&'a str, &'a str) {
        self.name.split_once('.').unwrap_or((self.name, ""))
    }

    /// Whether it is named as YAML.
    pub fn is_yaml(self) -> bool {
        self.name.ends_with(".yml") || self.name.ends_with(".yaml")
    }

    /// Whether it is named as a template.
    pub(crate) fn is_template(self) -> bool {
        self.name.rsplit_once('.').is_some_and(|(_, extension)| TEMPLATE_EXTENSIONS.contains(&extension))
    }

    /// Whether a path says that its file is still to be completed, as `patroni.tpl.yml` and `templates/patroni.yml` do.
    pub fn declares_template(path: &'a str) -> bool {
        let name = file_name(path);
        let mut words = name.split(['.', '-', '_']).chain([file_name(directory(path))]);
        words.any(|word| TEMPLATE_EXTENSIONS.contains(&word.trim_end_matches('s'))) || purpose::is_example(name)
    }

    /// Whether it is named as the code of a program, in which configurations are examples for tests.
    pub fn is_source_code(self) -> bool {
        const EXTENSIONS: [&str; 19] = [
            "c", "cc", "cpp", "cs", "css", "go", "h", "java", "js", "jsx", "kt", "lua", "php", "py", "pyi", "rb", "rs",
            "ts", "tsx",
        ];
        self.name.rsplit_once('.').is_some_and(|(_, extension)| EXTENSIONS.contains(&extension))
    }

    /// Whether it is named as documentation, whose examples nobody runs.
    pub fn is_documentation(self) -> bool {
        [".adoc", ".md", ".rst"].iter().any(|extension| self.name.ends_with(extension))
    }

    /// Whether it may be a ticket: documentation of a project has a name in capitals.
    pub fn is_ticket(self) -> bool {
        self.is_documentation() && self.stem_and_extension().0.contains(|letter: char| letter.is_lowercase())
    }

    /// Whether a person may have written it to describe a problem.
    pub fn can_be_prose(self) -> bool {
        let extension = self.stem_and_extension().1;
        matches!(extension, "" | "txt" | "text" | "log" | "out" | "eml" | "html")
            || self.is_ticket()
            || self.is_named && self.is_documentation()
    }

    /// Whether it is named as a copy that an editor, a package manager or a person left behind.
    pub fn is_old_copy(self) -> bool {
        [".backup", ".bak", ".dpkg-old", ".old", ".orig", ".rpmsave", ".save", "~"]
            .iter()
            .any(|end| self.name.ends_with(end))
    }

    /// Whether it is named as JSON.
    pub fn is_json(self) -> bool {
        matches!(self.stem_and_extension().1, "json" | "jsonl")
    }

    /// Whether a file of this name ought to be one of the forms, whatever is wrong with it.
    pub(crate) fn is_of_a_form(self) -> bool {
        const STARTS: [&str; 5] = ["capture", "consul", "etcd", "patroni", "zookeeper"];
        let (stem, extension) = self.stem_and_extension();
        self.is_json() && STARTS.iter().any(|start| stem.starts_with(start))
            || stem.starts_with("etcdctl-get") && extension.ends_with("txt")
            || self.is_yaml() && stem.contains("patroni")
    }

    /// Whether a file of a capture has this name.
    pub(crate) fn is_of_a_capture(self) -> bool {
        const STEMS: [&str; 7] = ["capture", "cluster", "config", "history", "keys", "servers", "status"];
        self.is_json() && STEMS.contains(&self.stem_and_extension().0)
    }

    fn is_of_a_node(self) -> bool {
        matches!(self.name, "patroni.yml" | "patroni.yaml")
    }

    fn mentions_patroni(self) -> bool {
        self.stem_and_extension().0.to_ascii_lowercase().contains("patroni")
    }
}

/// Keys in the sections of a node's own configuration, of which one that is in use has some.
const TYPICAL_KEYS: [(&str, &[&str]); 5] = [
    ("bootstrap", &["dcs", "initdb", "method", "pg_hba", "post_bootstrap", "post_init"]),
    ("citus", &["group"]),
    ("kubernetes", &["bypass_api_service", "pod_ip", "role_label", "scope_label", "use_endpoints"]),
    (
        "postgresql",
        &[
            "authentication",
            "bin_dir",
            "callbacks",
            "connect_address",
            "create_replica_methods",
            "data_dir",
            "listen",
            "parameters",
            "pg_hba",
            "pgpass",
            "use_pg_rewind",
            "use_slots",
        ],
    ),
    ("watchdog", &["mode", "safety_margin"]),
];

/// Settings of the dynamic configuration that many other programs have as well.
const COMMON_DYNAMIC: [&str; 4] = ["pause", "retry_timeout", "slots", "ttl"];

/// So many names of a document, and only those up to this length, are compared with Patroni's for misspellings.
const MAX_COMPARED: usize = 8;
const MAX_NAME_BYTES: usize = 40;

/// How many of the names at the top of a document are settings of Patroni.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Names {
    all: usize,
    /// Of a node's own configuration, and hardly found at the top of any other file.
    own: usize,
    /// Of a node's own configuration, and found at the top of many files.
    common: usize,
    /// Of the dynamic configuration alone.
    dynamic: usize,
    /// Those of the dynamic configuration that hardly another program has, also if they are misspelt.
    own_dynamic: usize,
    has_scope: bool,
    /// Whether `restapi` or `bootstrap` is there.
    has_own_section: bool,
    /// Whether a section has one of the [`TYPICAL_KEYS`]; known only of a mapping.
    has_typical_key: bool,
    /// Whether `postgresql` is there, which both configurations have.
    has_shared: bool,
}

impl Names {
    /// Those of a mapping.
    pub fn of(mapping: &Mapping, vocabulary: Vocabulary<'_>) -> Self {
        let has_typical_key = mapping.get("restapi").is_some()
            || TYPICAL_KEYS.iter().any(|(section, keys)| {
                mapping.get(section).is_some_and(|section| keys.iter().any(|key| section.get(key).is_some()))
            });
        let names = mapping.effective().map(|entry| entry.key.as_str().unwrap_or_default());
        Self { has_typical_key, ..Self::count(names, vocabulary) }
    }

    /// Those at the left margin of a text that is not YAML.
    pub fn of_lines(text: &str, vocabulary: Vocabulary<'_>) -> Self {
        Self::count(at_margin(text), vocabulary)
    }

    /// Those at the least indentation of a text.
    pub fn of_block(text: &str, vocabulary: Vocabulary<'_>) -> Self {
        let indent = |line: &&str| line.len() - line.trim_start().len();
        let is_text = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with('#');
        let margin = text.lines().filter(is_text).map(|line| indent(&line)).min().unwrap_or(0);
        let lines = text.lines().filter(|line| indent(line) == margin);
        Self::count(lines.flat_map(|line| at_margin(line.trim_start())), vocabulary)
    }

    fn count<'n>(names: impl Iterator<Item = &'n str>, vocabulary: Vocabulary<'_>) -> Self {
        let mut counted = Self::default();
        for name in names {
            counted.all += 1;
            let (is_local, is_dynamic) = (vocabulary.local.contains(&name), vocabulary.dynamic.contains(&name));
            let is_common = vocabulary.common.contains(&name);
            counted.own += usize::from(is_local && !is_common);
            counted.common += usize::from(is_local && is_common);
            counted.dynamic += usize::from(is_dynamic && !is_local);
            counted.has_shared |= is_local && is_dynamic;
            counted.own_dynamic += usize::from(is_dynamic && !is_local && !COMMON_DYNAMIC.contains(&name));
            let is_misspelt = |known: &&str| {
                known.contains('_')
                    && known.len().abs_diff(name.len()) <= 2
                    && strsim::damerau_levenshtein(name, known) <= 2
            };
            let may_be_misspelt =
                !is_local && !is_dynamic && counted.all <= MAX_COMPARED && name.len() <= MAX_NAME_BYTES;
            counted.own_dynamic += usize::from(may_be_misspelt && vocabulary.dynamic.iter().any(is_misspelt));
            counted.has_own_section |= matches!(name, "bootstrap" | "restapi");
            counted.has_scope |= name == "scope";
        }
        counted
    }

    fn unknown(self) -> usize {
        self.all - self.own - self.common - self.dynamic
    }

    /// Whether at least half of them are Patroni's: other files may hold `postgresql`, `etcd` or `synchronous_mode`, too.
    fn are_mostly_known(self) -> bool {
        self.unknown() <= self.own + self.common + self.dynamic
    }

    /// Whether they make a dynamic configuration, in which one key of a node's own may be misplaced.
    pub fn are_dynamic(self, file: &FileName<'_>) -> bool {
        let misplaced = self.own + self.common - usize::from(self.has_shared);
        let outweighing = if self.has_scope || self.has_own_section { 4 } else { 2 };
        let is_outweighed = misplaced == 1 && outweighing <= self.dynamic && !file.is_of_a_node();
        let is_patronis =
            file.is_named || 0 < self.own_dynamic || self.has_typical_key || self.all == self.dynamic + self.own;
        0 < self.dynamic && (misplaced == 0 || is_outweighed) && is_patronis && self.are_mostly_known()
    }

    /// Whether they make a node's own configuration, or a part of one.
    pub fn are_local(self, file: &FileName<'_>) -> bool {
        if file.is_of_a_node() && 0 < self.own {
            return true;
        }
        if file.is_named {
            // A lone `name` beside names that are not Patroni's is anybody's file.
            return 0 < self.own || 0 < self.common && self.unknown() == 0;
        }
        let is_patronis = match file.mentions_patroni() {
            true => 0 < self.own + self.common,
            false => self.has_scope && 1 < self.own + self.common || 0 < self.own && 1 < self.own + self.dynamic,
        };
        // Other programs have sections for PostgreSQL, etcd or Kubernetes too, with other keys in them.
        let is_unmistakable = self.unknown() == 0 && (self.has_scope || file.mentions_patroni());
        is_patronis && self.are_mostly_known() && (self.has_typical_key || is_unmistakable)
    }

    /// Whether they are those of a configuration with which a node can start, and not only a part of one.
    pub fn are_a_whole_configuration(self) -> bool {
        self.are_surely_local() && self.has_own_section && self.has_shared
    }

    /// Whether there are settings of a node's own configuration and nothing else.
    pub fn are_all_local(self) -> bool {
        0 < self.all && self.all == self.own + self.common
    }

    /// Whether they cannot but be a node's own configuration, whatever else stands beside them.
    pub fn are_surely_local(self) -> bool {
        1 < self.own && self.unknown() < self.own + self.common
    }

    /// Whether a text with these at its left margin was a configuration before something broke it.
    pub fn were_local(self, file: &FileName<'_>) -> bool {
        match file.is_named || file.mentions_patroni() {
            true => 0 < self.own,
            false => self.has_scope && 1 < self.own + self.common || 1 < self.own && self.has_own_section,
        }
    }
}

/// The names at the left margin of a text, with a colon behind them.
pub(crate) fn at_margin(text: &str) -> impl Iterator<Item = &str> {
    let names = text.lines().filter_map(|line| Some(line.split_once(':')?.0.trim_end()));
    names.filter(|name| !name.is_empty() && !name.contains(char::is_whitespace))
}

/// The names at the top of a document, as texts; none if it is not a mapping.
pub(crate) fn top(document: &Node) -> impl Iterator<Item = &str> {
    document.entries().filter_map(|entry| entry.key.as_str())
}
