//! A key of a configuration, with its row of the schema.

use std::collections::BTreeSet;

use crate::config::schema;
use crate::config::schema::{Document, Key, Section};
use crate::syntax::tree::{Entry, Mapping, Node, Value};

/// A key of a configuration, with its row of the schema.
pub struct Spot<'a> {
    /// Which configuration it stands in.
    pub document: Document,
    /// Its place below the root of that configuration; `[]` for the items of a list.
    pub path: Vec<&'a str>,
    /// What stands above the root: `bootstrap.dcs.` or nothing.
    pub prefix: &'static str,
    /// The key and its value.
    pub entry: &'a Entry,
    /// The row of the schema; `None`: Patroni has no such key there.
    pub key: Option<&'static Key>,
}

impl<'a> Spot<'a> {
    /// Every key of a configuration, apart from what a merge key brought and what lies below an unknown key.
    pub fn all(root: &'a Node, document: Document, prefix: &'static str) -> Vec<Self> {
        let mut found = Vec::new();
        Visit::new(document, prefix, &mut found).node(root, Section::of(document));
        found
    }

    /// The key's name.
    pub fn name(&self) -> &'a str {
        self.path.last().copied().unwrap_or_default()
    }

    /// The names above the key.
    pub fn section(&self) -> &[&'a str] {
        &self.path[..self.path.len() - 1]
    }

    /// The place for people, such as `bootstrap.dcs.ttl` or `kubernetes.ports[].name`.
    pub fn shown(&self) -> String {
        self.shown_path(&self.path)
    }

    /// The place of another key of the same configuration for people.
    pub fn shown_beside(&self, path: &str) -> String {
        format!("{}{path}", self.prefix)
    }

    /// The place of the section for people; empty: the root.
    pub fn shown_section(&self) -> String {
        self.shown_path(self.section()).trim_end_matches('.').to_owned()
    }

    fn shown_path(&self, path: &[&str]) -> String {
        format!("{}{}", self.prefix, path.join(".").replace(".[]", "[]"))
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
