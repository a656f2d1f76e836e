//! A key of a configuration, with its row of the schema.

use crate::model::config::schema::{Document, Key};
use crate::parse::tree::Entry;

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
