//! Which values the templates of a chart read, and the values that they never read although they seem to be meant for Patroni.

use std::collections::BTreeSet;

use patrolint_model::syntax::tree::{Entry, Node, Span};

use crate::charts::values::name;
use crate::unread_values::{bare, is_slip};

/// A key of so many letters hardly stands in two sections by chance.
const DISTINCTIVE_LETTERS: usize = 8;

/// The routes of keys behind `.Values` in some templates. An empty route stands for all values.
pub(super) struct ReadValues<'a>(BTreeSet<Vec<&'a str>>);

/// A key that no template reads.
pub(super) struct UnreadKey {
    pub span: Span,
    pub path: String,
    pub meant: String,
}

impl<'a> ReadValues<'a> {
    pub fn of(templates: impl IntoIterator<Item = &'a str>) -> Self {
        let route = |rest: &'a str| {
            let end =
                rest.find(|it: char| !it.is_ascii_alphanumeric() && !matches!(it, '_' | '.')).unwrap_or(rest.len());
            rest[..end].split('.').filter(|key| !key.is_empty()).collect()
        };
        Self(templates.into_iter().flat_map(|text| text.split(".Values").skip(1)).map(route).collect())
    }

    /// The keys at the top that are read; `None` if any may be.
    pub fn sections(&self) -> Option<BTreeSet<&'a str>> {
        self.0.iter().map(|route| route.first().copied()).collect()
    }

    /// The keys of a layer that none of these templates reads, if `wanted` has a similar route that no layer sets.
    pub fn unread_keys(&self, layer: &Node, wanted: &Self, layers: &[&Node]) -> Vec<UnreadKey> {
        let is_unset = |route: &&Vec<&str>| layers.iter().all(|layer| layer.at(route).is_none());
        let unset = Vec::from_iter(wanted.0.iter().filter(is_unset));
        let (mut found, mut open) = (Vec::new(), vec![(Vec::new(), layer)]);
        while let Some((above, node)) = open.pop() {
            // A template that takes a whole section can read any key in it.
            for entry in node.entries().filter(|_| !self.0.contains(&above)) {
                let route = [above.as_slice(), &[name(entry)]].concat();
                if self.0.iter().any(|read| read.starts_with(&route)) {
                    open.push((route, &entry.value));
                } else {
                    found.extend(misspelt(&route, entry, &unset).or_else(|| misplaced(&route, entry, &unset)));
                }
            }
        }
        found
    }
}

/// The key, if a similar one of the same section is read.
fn misspelt(route: &[&str], entry: &Entry, unset: &[&Vec<&str>]) -> Option<UnreadKey> {
    let (key, above) = route.split_last()?;
    let is_similar =
        |read: &&&Vec<&str>| read.starts_with(above) && read.get(above.len()).is_some_and(|it| is_slip(key, it));
    let meant = unset.iter().find(is_similar)?[..route.len()].join(".");
    Some(UnreadKey { span: entry.key.span, path: route.join("."), meant })
}

/// The key or one below it, if exactly one other section has a key of that name that is read.
fn misplaced(route: &[&str], entry: &Entry, unset: &[&Vec<&str>]) -> Option<UnreadKey> {
    let key = bare(name(entry));
    let mut namesakes = unset.iter().filter(|read| read.last().is_some_and(|last| bare(last) == key));
    match (namesakes.next(), namesakes.next()) {
        (Some(meant), None) if DISTINCTIVE_LETTERS <= key.len() => {
            Some(UnreadKey { span: entry.key.span, path: route.join("."), meant: meant.join(".") })
        }
        _ => entry.value.entries().find_map(|inner| misplaced(&[route, &[name(inner)]].concat(), inner, unset)),
    }
}
