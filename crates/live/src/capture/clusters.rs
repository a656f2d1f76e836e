//! The clusters among the keys that were read, and their folders in a capture.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use patrolint_formats::key_layout::{ClusterName, KeyLayout, KnownNames};

use crate::capture::members::{Asked, STATUS};
use crate::capture::{Target, file_name};
use crate::client::{Keys, StoredKey};

/// A cluster of a capture.
pub(crate) struct CapturedCluster {
    pub name: ClusterName,
    pub folder: String,
}

/// A key of a cluster.
pub(crate) struct ClusterKey<'a> {
    /// The path above the keys of its cluster.
    pub base: &'a str,
    /// The rest of its path, such as `members/pg1`.
    pub name: &'a str,
    pub stored: &'a StoredKey,
}

impl Target {
    /// The selected cluster, with an empty scope if all are.
    pub(super) fn cluster(&self) -> ClusterName {
        ClusterName::new(&self.namespace, self.scope.as_deref().unwrap_or_default(), self.group)
    }

    fn known_names(&self) -> KnownNames {
        let mut known = KnownNames::below(&self.namespace);
        for scope in self.scope.iter().chain(&self.probes.own_scope) {
            known.add_cluster(ClusterName::new(&self.namespace, scope, None));
        }
        known
    }

    fn layout(&self, keys: Option<&Keys>) -> KeyLayout {
        let keys = keys.map_or(&[][..], |keys| &keys.keys);
        // ZooKeeper lists its directories, and one can have the name of a key.
        let parents: BTreeSet<&str> = keys.iter().filter_map(|key| Some(key.path.rsplit_once('/')?.0)).collect();
        let is_directory = |key: &StoredKey| key.value.is_empty() && parents.contains(key.path.as_str());
        KeyLayout::of(keys.iter().filter(|key| !is_directory(key)).map(|key| key.path.as_str()), &self.known_names())
    }

    /// The scopes of the keys.
    pub(super) fn scopes(&self, keys: &Keys) -> Vec<String> {
        let (layout, known) = (self.layout(Some(keys)), self.known_names());
        let scopes: BTreeSet<String> = layout.bases().map(|base| layout.name(base, &known).scope).collect();
        scopes.into_iter().collect()
    }

    /// The keys that belong to a cluster.
    pub(super) fn cluster_keys<'a>(&self, keys: &'a Keys) -> Vec<ClusterKey<'a>> {
        let layout = self.layout(Some(keys));
        let of_cluster = |stored: &'a StoredKey| {
            layout.split(&stored.path).map(|found| ClusterKey { base: found.base, name: found.key, stored })
        };
        keys.keys.iter().filter_map(of_cluster).collect()
    }

    /// Removes the keys of no cluster, and those of other clusters: the prefix of the scope `15` is also that of `15/main`.
    pub(super) fn keep_selected(&self, keys: &mut Keys) {
        let (layout, known) = (self.layout(Some(keys)), self.known_names());
        let is_selected = |base: &&str| {
            let name = layout.name(base, &known);
            self.scope.as_ref().is_none_or(|scope| name.scope == *scope && name.namespace == self.namespace)
        };
        let selected: BTreeSet<&str> = layout.bases().filter(is_selected).collect();
        keys.keys.retain(|key| layout.split(&key.path).is_some_and(|found| selected.contains(found.base)));
    }

    /// The clusters by their bases. The members' answers tell the scope `a/1` from group 1 of the scope `a`.
    pub(super) fn clusters(&self, keys: Option<&Keys>, asked: &[Asked]) -> BTreeMap<String, CapturedCluster> {
        let (layout, mut known) = (self.layout(keys), self.known_names());
        for answer in asked.iter().filter_map(|asked| asked.answer(STATUS)) {
            let status: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
            if let Some(scope) = status["patroni"]["scope"].as_str() {
                known.add_scope(scope);
            }
        }
        let mut bases: BTreeSet<&str> = layout.bases().collect();
        bases.extend(asked.iter().map(|asked| asked.id.cluster.as_str()));
        // The selected cluster exists even if the DCS has none of its keys.
        let selected = self.cluster().base();
        if bases.is_empty() && self.scope.is_some() {
            bases.insert(&selected);
        }
        let mut names: Vec<_> = bases.into_iter().map(|base| (base.to_owned(), layout.name(base, &known))).collect();
        // A scope keeps its name as a folder, even if a group of another scope would get the same.
        names.sort_by_key(|(_, name)| name.group.is_some());
        let mut folders = BTreeSet::new();
        let captured = |(base, name): (String, ClusterName)| {
            let usual = file_name(&name.group.map_or_else(|| name.scope.clone(), |it| format!("{}.{it}", name.scope)));
            // Some file systems ignore case.
            let folder = if folders.insert(usual.to_lowercase()) { usual } else { file_name(&base) };
            (base, CapturedCluster { name, folder })
        };
        names.into_iter().map(captured).collect()
    }
}
