//! The files of tools that start or configure Patroni, as trees: Compose files, manifests, units, roles and operators' resources.
//!
//! What these files deploy together is worked out in `patrolint_repositories`.

pub mod operator;
pub mod role;
pub mod spilo;

use std::ops::Range;

use patrolint_model::syntax::tree::{Node, Value};

/// What the names of Patroni's variables begin with.
pub const PREFIX: &str = "PATRONI_";

/// Variables that hold a configuration, which is read as one where it stands.
pub const CONFIGURATIONS: [&str; 2] = ["PATRONI_CONFIGURATION", "SPILO_CONFIGURATION"];

/// A file of another tool that starts Patroni, or holds what Patroni is started with.
#[derive(Clone)]
pub struct Deployment {
    /// What it is, whatever it starts, with its article.
    pub what: &'static str,
    /// The text, secrets included.
    pub text: String,
    /// Its YAML documents; a unit of systemd has none.
    pub documents: Vec<Node>,
    /// The places that a further program fills in.
    pub filled_in: Vec<Range<usize>>,
    /// Where the names of Patroni's variables stand.
    pub names: Vec<Range<usize>>,
}

impl std::fmt::Debug for Deployment {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Deployment({} bytes)", self.text.len())
    }
}

impl Deployment {
    /// A scalar as it is written, which other tools read by other rules than PyYAML; `None`: it is empty or no scalar.
    pub fn scalar(&self, node: &Node) -> Option<String> {
        match &node.value {
            Value::String(text) => Some(text.expose().to_owned()),
            Value::Null | Value::Sequence(_) | Value::Mapping(_) => None,
            _ => self.text.get(node.span.start..node.span.end).map(str::to_owned),
        }
    }

    /// Whether a further program fills in a part of it.
    pub fn is_filled_in(&self, node: &Node) -> bool {
        self.filled_in.iter().any(|place| place.start < node.span.end && node.span.start < place.end)
    }

    /// A command, or its parts.
    pub fn command(&self, nodes: &[Option<&Node>]) -> String {
        let parts = nodes.iter().flatten().flat_map(|node| match node.as_sequence() {
            Some(items) => items.iter().filter_map(|item| self.scalar(item)).collect(),
            None => Vec::from_iter(self.scalar(node)),
        });
        parts.collect::<Vec<_>>().join(" ")
    }
}
