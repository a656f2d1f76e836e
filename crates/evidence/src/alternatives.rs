//! Configurations that share a scope without being one cluster: labs, examples and old copies in one repository.
//!
//! The nodes of a cluster often have a folder each, and a mistake in one of them has to be found. So files are one cluster unless more
//! than one mistake would be needed to explain how they differ.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::path::directory;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::Node;

use crate::snapshot::LocalConfiguration;

/// Words in the name of a folder that stands by itself, as in `lab2` or `hw-5`.
const EXERCISE_WORDS: [&str; 14] = [
    "chapter", "demo", "example", "exercise", "homework", "hw", "lab", "lesson", "sample", "scenario", "step", "task",
    "tutorial", "v",
];

/// Words in the name of a file or folder that is kept beside the one in use.
const COPY_WORDS: [&str; 9] = ["archive", "backup", "bak", "copy", "example", "old", "orig", "original", "sample"];

/// A set of files is compared with so many clusters of its scope; beyond them it is one of its own.
const MAX_CLUSTERS: usize = 64;

/// How deep keys are compared: down to `bootstrap.dcs.postgresql.use_slots`, but not the parameters beside it.
const MAX_DEPTH: usize = 4;

/// Two files that differ in fewer keys may be copies of each other, however short they are.
const MIN_DIFFERENT_KEYS: usize = 6;

/// The configurations of one scope in one folder.
#[derive(Default)]
struct NodeSet<'a> {
    indexes: Vec<usize>,
    names: BTreeSet<&'a str>,
    /// The keys of the first file.
    keys: BTreeSet<Vec<&'a str>>,
}

/// Gives each alternative a cluster of its own. Only the files that `is_found` by a walk are separated.
pub(crate) fn separate(
    configurations: &mut [LocalConfiguration],
    sources: &SourceMap,
    is_found: impl Fn(&str) -> bool,
) {
    let mut scopes: BTreeMap<&str, BTreeMap<&str, NodeSet<'_>>> = BTreeMap::new();
    for (index, configuration) in configurations.iter().enumerate().filter(|(_, it)| it.cluster.is_none()) {
        let path = sources.get(configuration.source).name.as_str();
        let (Some(scope), Some(document), true) = (&configuration.scope, &configuration.document, is_found(path))
        else {
            continue;
        };
        let is_copy = words(path.rsplit('/').next().unwrap_or(path)).any(|word| is_among(word, &COPY_WORDS));
        let set = scopes.entry(scope).or_default().entry(if is_copy { path } else { directory(path) }).or_default();
        if set.indexes.is_empty() {
            add_keys(document, &mut Vec::new(), &mut set.keys);
        }
        set.indexes.push(index);
        set.names.extend(configuration.node.as_deref());
    }
    let clusters: Vec<Vec<usize>> = scopes.values().map(clusters).filter(|all| 1 < all.len()).flatten().collect();
    for indexes in clusters {
        let first = indexes.first().map(|index| configurations[*index].source);
        indexes.into_iter().for_each(|index| configurations[index].cluster = first);
    }
}

/// The configurations of each cluster that the sets of one scope make.
fn clusters(sets: &BTreeMap<&str, NodeSet<'_>>) -> Vec<Vec<usize>> {
    let mut clusters: Vec<(&str, &NodeSet<'_>, Vec<usize>)> = Vec::new();
    for (path, set) in sets {
        let mut known = clusters.iter_mut().take(MAX_CLUSTERS);
        match known.find(|(other_path, other, _)| !are_alternatives((path, set), (other_path, other))) {
            Some((.., indexes)) => indexes.extend(&set.indexes),
            None => clusters.push((path, set, set.indexes.clone())),
        }
    }
    clusters.into_iter().map(|(.., indexes)| indexes).collect()
}

fn are_alternatives((path, set): (&str, &NodeSet<'_>), (other_path, other): (&str, &NodeSet<'_>)) -> bool {
    let shared_names = set.names.intersection(&other.names).count();
    let shared_keys = set.keys.intersection(&other.keys).count();
    let different_keys = set.keys.len() + other.keys.len() - 2 * shared_keys;
    // With the same name, a fifth of the keys is enough; otherwise a third.
    let share = if 0 < shared_names { 4 } else { 2 };
    let are_unlike = MIN_DIFFERENT_KEYS <= different_keys && shared_keys < share * different_keys;
    // `lab1` and `lab2` are the same cluster twice, and `demo-pg1` and `demo-pg2` are two nodes.
    let may_be_nodes = shared_names == 0 && set.names.len() == 1 && other.names.len() == 1;
    let [own, others] = unshared_parts(path, other_path);
    let has_word =
        |known: &[&str]| own.iter().chain(&others).flat_map(|part| words(part)).any(|word| is_among(word, known));
    let are_named_so = !may_be_nodes && (has_word(&EXERCISE_WORDS) || has_word(&COPY_WORDS));
    1 < shared_names || are_unlike || are_named_so
}

/// The parts of two paths behind what they have in common.
fn unshared_parts<'a>(one: &'a str, other: &'a str) -> [Vec<&'a str>; 2] {
    let shared = one.split('/').zip(other.split('/')).take_while(|(one, other)| one == other).count();
    [one, other].map(|path| path.split('/').skip(shared).collect())
}

fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split(|letter: char| !letter.is_alphabetic())
}

/// Whether a word is one of those that are known, or its plural.
fn is_among(word: &str, known: &[&str]) -> bool {
    known.iter().any(|known| word.strip_suffix('s').unwrap_or(word).eq_ignore_ascii_case(known))
}

fn add_keys<'a>(node: &'a Node, path: &mut Vec<&'a str>, keys: &mut BTreeSet<Vec<&'a str>>) {
    let Some(mapping) = node.as_mapping().filter(|_| path.len() < MAX_DEPTH) else { return };
    for entry in mapping.effective() {
        path.push(entry.key.as_str().unwrap_or_default());
        keys.insert(path.clone());
        // Hosts differ in their hardware and their role.
        if !matches!(path.last(), Some(&("parameters" | "tags"))) {
            add_keys(&entry.value, path, keys);
        }
        path.pop();
    }
}
