//! The variables that an inventory sets and that no file reads, although the cluster's roles ask for nearly the same name.

use std::collections::{BTreeSet, HashSet};

use patrolint_formats::forms::FileName;
use patrolint_formats::path::{directory, file_name};
use patrolint_model::syntax::tree::{Entry, Node};

use crate::Place;
use crate::ansible::inventory::Inventory;
use crate::ansible::reach::ClusterFiles;
use crate::ansible::repository::Repository;
use crate::unread_values::{UnreadValue, is_slip};

/// So many unread variables are compared with those that are read.
const MAX_VARIABLES: usize = 2000;

pub(super) fn unread_variables(
    repository: &Repository,
    cluster: &ClusterFiles<'_>,
    is_inventory: impl Fn(&str) -> bool,
) -> Vec<UnreadValue> {
    let files = cluster.shared.iter().filter(|path| repository.role_around(path).is_none());
    let files = Vec::from_iter(files.map(|path| (*path, variables_of(repository, path, is_inventory(path)))));
    // A project that looks its variables up by a pattern may read any of them.
    if files.is_empty() || repository.files().any(|(_, text)| text.contains("varnames")) {
        return Vec::new();
    }
    let used = used_words(repository);
    // Ansible reads its own variables.
    let is_unread = |name: &str| !used.contains(name) && !name.starts_with("ansible_");
    let all = files.iter().flat_map(|(path, entries)| entries.iter().map(move |entry| (*path, entry)));
    let unread = all.filter_map(|(path, entry)| Some((path, entry, entry.key.as_str().filter(|it| is_unread(it))?)));
    let found = unread.take(MAX_VARIABLES).filter_map(|(path, entry, name)| {
        let beside = files.iter().filter(|(other, _)| are_for_same_hosts(path, other)).flat_map(|(_, entries)| entries);
        let is_set = |meant: &str| beside.clone().any(|it| it.key.as_str() == Some(meant));
        let lacks_prefix = |meant: &str| {
            let has_prefix = meant.strip_suffix(name).is_some_and(|prefix| prefix.ends_with('_'));
            has_prefix && name.contains('_') && !repository.has_foreign_role()
        };
        let meant =
            cluster.names.iter().find(|meant| (is_slip(name, meant) || lacks_prefix(meant)) && !is_set(meant))?;
        Some(UnreadValue { place: Place::of(path, &entry.key), name: name.to_owned(), meant: meant.clone() })
    });
    BTreeSet::from_iter(found).into_iter().collect()
}

/// The variables that an inventory or a file of variables sets.
fn variables_of(repository: &Repository, path: &str, is_inventory: bool) -> Vec<Entry> {
    let text = repository.text(path).unwrap_or_default();
    if !is_inventory {
        return repository.tree(path).into_iter().flat_map(Node::entries).cloned().collect();
    }
    let inventory = Inventory::parse(&[(path, &text)]);
    let of_groups = inventory.group_names().into_iter().flat_map(|group| inventory.group_variables(group));
    let of_hosts = inventory.hosts().into_iter().flat_map(|host| inventory.host_variables(host));
    of_groups.chain(of_hosts).map(|variable| variable.entry.clone()).collect()
}

/// Whether two files are one, or lie in the folder of one group or host.
fn are_for_same_hosts(one: &str, other: &str) -> bool {
    one == other || directory(one) == directory(other) && file_name(directory(directory(one))).ends_with("_vars")
}

/// The words of the project, apart from the names before `:` or `=` outside of roles. Only these can be variables that are read.
fn used_words(repository: &Repository) -> HashSet<&str> {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
    let mut words = HashSet::new();
    for (path, text) in repository.files().filter(|(path, _)| !FileName::of(path, false).is_documentation()) {
        let is_in_role = repository.role_around(path).is_some();
        for word in text.split(is_separator).filter(|word| !word.is_empty()) {
            let after = text[word.as_ptr().addr() - text.as_ptr().addr() + word.len()..].trim_start_matches(' ');
            let is_definition = after.starts_with([':', '=']) && !after.starts_with("==");
            words.extend((is_in_role || !is_definition).then_some(word));
        }
    }
    words
}
