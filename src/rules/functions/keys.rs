//! The keys of configurations, looked up in the schema.

use std::collections::BTreeSet;

use crate::model::config::effective::{Check, Controlled};
use crate::model::config::schema::{self, Document, Key, Section};
use crate::model::postgresql::parameter::Parameter;
use crate::model::version::PatroniVersion;
use crate::parse::python;
use crate::parse::tree::{Mapping, Node, Value};
use crate::rules::facts::{Subject, bootstrap};
pub use crate::rules::spot::Spot;

/// Where a misplaced key belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Home {
    /// The dynamic configuration (`patronictl edit-config`).
    Dynamic,
    /// A section of the same text.
    Below(&'static str),
    /// The parameters of PostgreSQL in the same text.
    Parameters,
}

impl Home {
    /// The configuration and the path at which Patroni reads a key that was found in `document`.
    pub fn of_key(self, document: Document, key: &str) -> (Document, Vec<&str>) {
        let (document, section) = match self {
            Self::Dynamic if key == "use_slots" => (Document::Dynamic, "postgresql"),
            Self::Dynamic | Self::Below("bootstrap.dcs" | "the root of the dynamic configuration") => {
                (Document::Dynamic, "")
            }
            Self::Parameters => (document, "postgresql.parameters"),
            Self::Below("postgresql") => (document, "postgresql"),
            Self::Below("postgresql.parameters of the dynamic configuration") => {
                (Document::Dynamic, "postgresql.parameters")
            }
            Self::Below("the root of patroni.yml") => (Document::Local, ""),
            Self::Below(section) => (Document::Local, section.trim_end_matches(" of patroni.yml")),
        };
        (document, section.split('.').filter(|name| !name.is_empty()).chain([key]).collect())
    }
}

/// The key beside the one at `path` that Patroni uses in its place; `root` is the configuration that holds both.
pub fn replaced_by(root: &Node, document: Document, path: &[&str], version: PatroniVersion) -> Option<&'static str> {
    schema::replacing(document, path).find(|by| {
        let by: Vec<&str> = by.split('.').collect();
        let is_read = schema::find(document, &by).is_some_and(|key| key.is_in(version));
        is_read && root.at(&by).is_some_and(|node| python::truthy(&node.value))
    })
}

/// Looks at every key of a subject's configurations: of the file and its `bootstrap.dcs`, or of what is in the DCS.
///
/// Not looked at: what a merge key brought, as it stands elsewhere, and what lies below an unknown key.
pub fn visit<'a>(subject: &Subject<'a>, look: &mut dyn FnMut(&Spot<'a>)) {
    let spots = subject.spots.get_or_init(|| {
        let mut spots = Vec::new();
        collect(subject, &mut spots);
        spots
    });
    spots.iter().for_each(look);
}

fn collect<'a>(subject: &Subject<'a>, found: &mut Vec<Spot<'a>>) {
    match (subject.configuration, subject.dynamic) {
        (Some(file), _) => {
            let Some(document) = &file.document else { return };
            Visit::new(Document::Local, "", found).node(document, Section::of(Document::Local));
            if let Some(bootstrap) = bootstrap(file) {
                Visit::new(Document::Dynamic, "bootstrap.dcs.", found)
                    .node(bootstrap.node, Section::of(Document::Dynamic));
            }
        }
        (None, Some(dynamic)) => {
            Visit::new(Document::Dynamic, "", found).node(dynamic.node, Section::of(Document::Dynamic));
        }
        (None, None) => {}
    }
}

/// A walk through one configuration.
struct Visit<'a, 'l> {
    document: Document,
    prefix: &'static str,
    path: Vec<&'a str>,
    found: &'l mut Vec<Spot<'a>>,
}

impl<'a, 'l> Visit<'a, 'l> {
    fn new(document: Document, prefix: &'static str, found: &'l mut Vec<Spot<'a>>) -> Self {
        Self { document, prefix, path: Vec::new(), found }
    }

    fn node(&mut self, node: &'a Node, section: &'static Section) {
        match &node.value {
            Value::Sequence(items) => {
                let Some(item) = section.below("[]") else { return };
                self.path.push("[]");
                items.iter().for_each(|node| self.node(node, item));
                self.path.pop();
            }
            Value::Mapping(mapping) if section.is_section() => {
                let methods = methods(&self.path, mapping);
                for entry in mapping.effective().filter(|entry| !entry.merged) {
                    let Some(name) = entry.key.as_str() else { continue };
                    self.path.push(name);
                    let below = section.below(name).filter(|below| {
                        below.key.is_some_and(|key| {
                            let is_row = is_method_row(self.document, &self.path, key);
                            (!is_row || methods.contains(name) || entry.value.get("command").is_some())
                                && !is_below_method(self.document, &self.path, key)
                        })
                    });
                    let (document, prefix, path) = (self.document, self.prefix, self.path.clone());
                    let key = below.and_then(|below| below.key);
                    self.found.push(Spot { document, path, prefix, entry, key });
                    if let Some(below) = below {
                        self.node(&entry.value, below);
                    }
                    self.path.pop();
                }
            }
            _ => {}
        }
    }
}

/// Whether the row stands for any custom way to initialise a cluster or create a replica.
fn is_method_row(document: Document, path: &[&str], key: &Key) -> bool {
    let is_place = matches!(path, ["bootstrap", _] if document == Document::Local) || matches!(path, ["postgresql", _]);
    is_place && key.path.ends_with(".*")
}

/// Whether the row stands for what such a way takes, but the section above the key has rows of its own.
fn is_below_method(document: Document, path: &[&str], key: &Key) -> bool {
    let is_any = 2 < path.len() && key.path.contains(".*") && key.path.split('.').nth(1) == Some("*");
    let is_own = |row: &Key| {
        let mut segments = row.path.split('.');
        segments.next() == Some(path[0]) && segments.next() == Some(path[1]) && segments.next().is_some()
    };
    is_any && schema::keys_of(document).any(is_own)
}

/// The ways that `bootstrap` or `postgresql` selects by name.
fn methods<'a>(section: &[&str], mapping: &'a Mapping) -> BTreeSet<&'a str> {
    let lists: &[&str] = match section {
        ["bootstrap"] => &["method"],
        ["postgresql"] => &["create_replica_methods", "create_replica_method"],
        _ => &[],
    };
    let items = |node: &'a Node| match &node.value {
        Value::Sequence(names) => names,
        _ => std::slice::from_ref(node),
    };
    lists.iter().filter_map(|list| mapping.get(list)).flat_map(items).filter_map(Node::as_str).collect()
}

/// Where a key that its section does not have belongs.
pub fn home(document: Document, section: &[&str], key: &str) -> Option<Home> {
    let knows = |document, section: &[&str]| schema::names_below(document, section).contains(&key);
    let is_dynamic = knows(Document::Dynamic, &[]) && key != "postgresql";
    let is_tag = knows(Document::Local, &["tags"]);
    let is_credential = matches!(key, "username" | "password");
    match (document, section) {
        (Document::Local, []) if is_dynamic || key == "use_slots" => Some(Home::Dynamic),
        (Document::Local, ["postgresql"]) if is_dynamic || key == "use_slots" => Some(Home::Dynamic),
        (Document::Local, ["bootstrap"]) if is_dynamic || key == "postgresql" => Some(Home::Below("bootstrap.dcs")),
        (Document::Local, ["postgresql"]) if matches!(key, "initdb" | "post_init" | "post_bootstrap") => {
            Some(Home::Below("bootstrap"))
        }
        (Document::Local, []) if is_tag => Some(Home::Below("tags")),
        (Document::Local, []) if key == "initdb" => Some(Home::Below("bootstrap")),
        (Document::Local, []) if knows(Document::Local, &["postgresql"]) => Some(Home::Below("postgresql")),
        (Document::Dynamic, []) if knows(Document::Dynamic, &["postgresql"]) => Some(Home::Below("postgresql")),
        (Document::Dynamic, []) if matches!(key, "initdb" | "users" | "method") => Some(Home::Below("bootstrap")),
        (Document::Dynamic, []) if knows(Document::Local, &[]) => Some(Home::Below("the root of patroni.yml")),
        (Document::Dynamic, []) if is_tag => Some(Home::Below("tags of patroni.yml")),
        (Document::Dynamic, ["postgresql"]) if knows(Document::Dynamic, &[]) => {
            Some(Home::Below("the root of the dynamic configuration"))
        }
        (Document::Dynamic, ["postgresql"]) if knows(Document::Local, &["postgresql"]) => {
            Some(Home::Below("postgresql of patroni.yml"))
        }
        (Document::Local, ["restapi"]) if is_credential => Some(Home::Below("restapi.authentication")),
        (Document::Local, ["ctl"]) if is_credential => Some(Home::Below("ctl.authentication")),
        (Document::Local, ["restapi", "authentication"]) if knows(Document::Local, &["restapi"]) => {
            Some(Home::Below("restapi"))
        }
        // A wrong indentation puts these below whichever section comes before them.
        (Document::Local, [_, ..]) if is_tag => Some(Home::Below("tags")),
        (Document::Dynamic, [_, ..]) if is_tag => Some(Home::Below("tags of patroni.yml")),
        (_, [_, ..]) if is_top_section(key) => Some(Home::Below("the root of patroni.yml")),
        (Document::Local, [_, ..]) if is_dynamic && is_cluster_mode(key) => Some(Home::Dynamic),
        (_, [] | ["postgresql"]) if !Parameter::definitions(key).is_empty() => match Controlled::find(key) {
            None => Some(Home::Parameters),
            // Patroni sets it from another key.
            Some(controlled) if matches!(controlled.check, Check::Elsewhere(_)) => None,
            Some(_) if document == Document::Dynamic => Some(Home::Parameters),
            Some(_) => Some(Home::Below("postgresql.parameters of the dynamic configuration")),
        },
        _ => None,
    }
}

/// Whether a name is that of a section at the top of a node's file, and hardly of anything else.
fn is_top_section(key: &str) -> bool {
    matches!(key, "watchdog" | "tags" | "restapi" | "ctl" | "citus" | "bootstrap")
        || schema::DCS_SECTIONS.contains(&key)
}

/// A value that `patronictl edit-config` reads back unchanged from its command line, and that is no secret.
pub fn word(node: &Node) -> Option<String> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-/".contains(&byte);
    match &node.value {
        Value::Bool(truth) => Some(truth.to_string()),
        Value::Int(_) | Value::Float(_) => Some(python::str(&node.value)),
        Value::String(text) if !text.is_masked() && !text.is_empty() && text.as_str().bytes().all(is_plain) => {
            Some(text.as_str().to_owned())
        }
        _ => None,
    }
}

/// Whether a key switches synchronous mode or failsafe mode.
pub fn is_cluster_mode(key: &str) -> bool {
    matches!(key, "synchronous_mode" | "synchronous_mode_strict" | "synchronous_node_count" | "failsafe_mode")
}

/// The known name that is most alike, if one is alike at all: apart from case and separators, at most two letters differ.
pub fn nearest(key: &str, known: &[&'static str]) -> Option<&'static str> {
    let letters = |name: &str| name.replace(['_', '-'], "").to_ascii_lowercase();
    let key = letters(key);
    let candidates = known.iter().map(|name| (strsim::damerau_levenshtein(&key, &letters(name)), *name));
    candidates.filter(|(distance, name)| *distance <= 2 && 2 * distance < name.len()).min().map(|(_, name)| name)
}

/// The known name that a key abbreviates or rearranges, or that has the same meaning in another section. This is only a guess.
pub fn resembling(key: &str, known: &[&'static str]) -> Option<&'static str> {
    const MIN_LETTERS: usize = 3;
    const SYNONYMS: [[&str; 2]; 4] =
        [["cafile", "cacert"], ["certfile", "cert"], ["keyfile", "key"], ["scheme", "protocol"]];
    let words: Vec<&str> = key.split(['_', '-']).collect();
    let is_meant = |name: &&str| {
        let own: Vec<&str> = name.split('_').collect();
        let shortens = |(word, own): (&&str, &&str)| word == own || MIN_LETTERS <= word.len() && own.starts_with(word);
        let is_short = words.len() <= own.len() && words.iter().zip(&own).all(shortens);
        let is_rearranged = words.len() == own.len() && own.iter().all(|word| words.contains(word));
        let is_synonym = SYNONYMS.iter().any(|pair| pair.contains(name) && pair.contains(&words.concat().as_str()));
        is_short || is_rearranged || is_synonym
    };
    known.iter().copied().filter(is_meant).min_by_key(|name| name.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_nearest_name() {
        let known = schema::names_below(Document::Dynamic, &[]);
        let check = |key: &str, expected: Option<&str>| assert_eq!(nearest(key, &known), expected, "{key}");
        check("maximum_lag_on_failver", Some("maximum_lag_on_failover"));
        check("syncronous_mode", Some("synchronous_mode"));
        check("tl", Some("ttl"));
        check("t", None);
        check("tttl", Some("ttl"));
        check("anything", None);
        check("Fail-Safe-Mode", Some("failsafe_mode"));
        assert_eq!(resembling("sync_mode", &known), Some("synchronous_mode"));
        assert_eq!(resembling("synchronous_strict_mode", &known), Some("synchronous_mode_strict"));
        assert_eq!(resembling("ttl_seconds", &known), None);
    }

    #[test]
    fn knows_where_keys_belong() {
        let check = |document, section: &[&str], key: &str, expected: Option<Home>| {
            assert_eq!(home(document, section, key), expected, "{section:?} {key}");
        };
        check(Document::Local, &["postgresql"], "synchronous_mode", Some(Home::Dynamic));
        check(Document::Local, &[], "ttl", Some(Home::Dynamic));
        check(Document::Local, &[], "nofailover", Some(Home::Below("tags")));
        check(Document::Dynamic, &[], "parameters", Some(Home::Below("postgresql")));
        check(Document::Dynamic, &[], "tags", Some(Home::Below("the root of patroni.yml")));
        check(Document::Local, &["bootstrap"], "ttl", Some(Home::Below("bootstrap.dcs")));
        check(Document::Local, &["bootstrap"], "postgresql", Some(Home::Below("bootstrap.dcs")));
        check(Document::Local, &["postgresql"], "post_init", Some(Home::Below("bootstrap")));
        check(Document::Local, &["restapi"], "username", Some(Home::Below("restapi.authentication")));
        check(Document::Local, &["postgresql"], "shared_buffers", Some(Home::Parameters));
        check(Document::Dynamic, &["postgresql"], "max_connections", Some(Home::Parameters));
        let dynamic = Home::Below("postgresql.parameters of the dynamic configuration");
        check(Document::Local, &["postgresql"], "max_connections", Some(dynamic));
        check(Document::Local, &["postgresql"], "port", None);
        check(Document::Local, &[], "something", None);
    }
}
