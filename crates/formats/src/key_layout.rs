//! Which keys of a DCS form a cluster, and what its namespace, scope and Citus group are.
//!
//! Patroni joins the three with slashes, and takes any text for the first two. So `/service/a/1/leader` can belong to the scope
//! `a/1`, to group 1 of the scope `a`, or to the scope `1` in the namespace `service/a`. Other inputs decide, or else the usual case.
//!
//! Source: patroni/dcs/__init__.py, `AbstractDCS.__init__` and `client_path`; patroni/postgresql/mpp/citus.py, `Citus.group_re`, 4.1.5.

use std::collections::{BTreeMap, BTreeSet};

use crate::dump::{KeyPath, PLAIN_KEYS, citus_group};

const DEFAULT_NAMESPACE: &str = "service";

/// The most parts between slashes that are tried as a scope.
const MAX_SCOPE_PARTS: usize = 16;

/// What identifies a cluster in a DCS.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterName {
    /// Without slashes at the ends; may be empty.
    pub namespace: String,
    /// Any text; it may contain slashes and dots.
    pub scope: String,
    /// The Citus group.
    pub group: Option<u32>,
}

impl ClusterName {
    /// The name of this scope, or of one Citus group of it.
    pub fn new(namespace: &str, scope: &str, group: Option<u32>) -> Self {
        Self { namespace: namespace.to_owned(), scope: scope.to_owned(), group }
    }

    /// The path above its keys.
    pub fn base(&self) -> String {
        let base = with_single_slashes(&format!("/{}/{}", self.namespace, self.scope));
        self.group.map_or_else(|| base.clone(), |group| format!("{base}/{group}"))
    }
}

/// Patroni merges repeated slashes, but it keeps one at the end of the scope.
pub fn with_single_slashes(path: &str) -> String {
    let mut letters: Vec<char> = path.chars().collect();
    letters.dedup_by(|one, other| *one == '/' && *other == '/');
    letters.into_iter().collect()
}

/// The names that other inputs than the keys contain.
#[derive(Clone, Debug, Default)]
pub struct KnownNames {
    by_base: BTreeMap<String, ClusterName>,
    /// Each scope as written, by the end that it gives to a base.
    scopes: BTreeMap<String, String>,
    namespaces: BTreeSet<String>,
    /// The namespace in which the keys were looked for.
    searched: Option<String>,
}

impl KnownNames {
    /// For the keys that were read below this namespace.
    pub fn below(namespace: &str) -> Self {
        Self { searched: Some(namespace.to_owned()), namespaces: [namespace.to_owned()].into(), ..Self::default() }
    }

    /// Of several names for the same keys, the first one counts.
    pub fn add_cluster(&mut self, name: ClusterName) {
        self.add_scope(&name.scope);
        self.namespaces.insert(name.namespace.clone());
        self.by_base.entry(name.base()).or_insert(name);
    }

    /// Makes a scope known, so that paths are not split inside it.
    pub fn add_scope(&mut self, scope: &str) {
        self.scopes.entry(with_single_slashes(&format!("/{scope}"))).or_insert_with(|| scope.to_owned());
    }

    fn is_namespace(&self, path: &str) -> bool {
        let namespace = path.trim_matches('/');
        namespace == DEFAULT_NAMESPACE || self.namespaces.contains(namespace)
    }

    /// The most certain name with a known scope that `stem` can have, and whether its namespace is known, too.
    fn name(&self, stem: &str, group: Option<u32>) -> Option<(bool, ClusterName)> {
        if let Some(name) = self.by_base.get(stem).filter(|name| name.group.is_none()) {
            return Some((true, ClusterName { group, ..name.clone() }));
        }
        let cuts = stem.rmatch_indices('/').take(MAX_SCOPE_PARTS).map(|(at, _)| stem.split_at(at));
        let known = cuts.filter_map(|(namespace, end)| Some((namespace, self.scopes.get(end)?)));
        let (namespace, scope) = known.max_by_key(|(namespace, _)| self.is_namespace(namespace))?;
        Some((self.is_namespace(namespace), ClusterName::new(namespace.trim_matches('/'), scope, group)))
    }
}

/// The clusters among the keys of a DCS, each by its base: the path above its keys.
#[derive(Debug)]
pub struct KeyLayout {
    bases: BTreeMap<String, Signs>,
}

/// Which keys a base has that only Patroni would write.
#[derive(Clone, Copy, Debug, Default)]
struct Signs {
    has_members: bool,
    is_initialized: bool,
}

impl KeyLayout {
    /// Finds the clusters in absolute paths of keys. ZooKeeper's directories must not be among them.
    pub fn of<'a>(paths: impl Iterator<Item = &'a str>, known: &KnownNames) -> Self {
        let mut bases: BTreeMap<&str, Signs> = BTreeMap::new();
        let note = |bases: &mut BTreeMap<&'a str, Signs>, found: KeyPath<'a>| {
            let signs = bases.entry(found.base).or_default();
            signs.has_members |= found.key.starts_with("members/");
            signs.is_initialized |= found.key == "initialize";
        };
        // `a/members/config` is a member of `a`, or a key of the scope `a/members`.
        let mut ambiguous = Vec::new();
        for (path, found) in paths.filter_map(|path| Some((path, KeyPath::parse(path)?))) {
            match path.rsplit_once('/').filter(|(_, key)| *key != found.key && PLAIN_KEYS.contains(key)) {
                Some((base, key)) => ambiguous.push((found, KeyPath { base, key })),
                None => note(&mut bases, found),
            }
        }
        let initialized = ambiguous.iter().filter(|(_, longer)| longer.key == "initialize");
        let initialized: BTreeSet<&str> = initialized.map(|(_, longer)| longer.base).collect();
        for (shorter, longer) in ambiguous {
            let is_longer = bases.contains_key(longer.base)
                || known.by_base.contains_key(longer.base)
                || initialized.contains(longer.base) && !bases.contains_key(shorter.base)
                || known.is_namespace(shorter.base) && !bases.contains_key(shorter.base);
            note(&mut bases, if is_longer { longer } else { shorter });
        }
        // Another program may keep a key such as `backup/status` among those of a cluster.
        let is_certain = |base: &str| bases.get(base).is_some_and(|signs| signs.has_members || signs.is_initialized);
        let is_cluster = |base: &str| {
            is_certain(base)
                || known.by_base.contains_key(base)
                || without_group(base).is_some()
                || !above(base).any(is_certain)
        };
        let clusters = bases.iter().filter(|(base, _)| is_cluster(base));
        Self { bases: clusters.map(|(base, signs)| ((*base).to_owned(), *signs)).collect() }
    }

    /// The path of each cluster, below which its keys are.
    pub fn bases(&self) -> impl Iterator<Item = &str> {
        self.bases.keys().map(String::as_str)
    }

    /// The cluster of any key. Keys that Patroni does not use belong to the nearest cluster above them.
    pub fn split<'a>(&self, path: &'a str) -> Option<KeyPath<'a>> {
        let base = above(path).find(|above| self.bases.contains_key(*above))?;
        Some(KeyPath { base, key: &path[base.len() + 1..] })
    }

    /// The name of the cluster at a base.
    pub fn name(&self, base: &str, known: &KnownNames) -> ClusterName {
        if let Some(name) = known.by_base.get(base) {
            return name.clone();
        }
        // All members of a Citus cluster are in groups.
        let has_members = |stem: &str| self.bases.get(stem).is_some_and(|signs| signs.has_members);
        let grouped = without_group(base).filter(|(stem, _)| !has_members(stem));
        let of_group = grouped.and_then(|(stem, group)| known.name(stem, Some(group)));
        let candidates = of_group.into_iter().chain(known.name(base, None));
        if let Some((_, name)) = candidates.max_by_key(|(has_known_namespace, _)| *has_known_namespace) {
            return name;
        }
        // An empty namespace is rarer than a scope that is a number, unless there is a coordinator.
        let has_namespace = |stem: &str| stem.rfind('/') != Some(0) || self.bases.contains_key(&format!("{stem}/0"));
        let grouped = grouped.filter(|(stem, _)| !known.is_namespace(stem) && has_namespace(stem));
        let (stem, group) = grouped.map_or((base, None), |(stem, group)| (stem, Some(group)));
        if let Some(namespace) = &known.searched
            && let Some(scope) = stem.strip_prefix(&with_single_slashes(&format!("/{namespace}/")))
        {
            return ClusterName::new(namespace, scope, group);
        }
        let mut namespace = above(stem.trim_end_matches('/')).next().unwrap_or_default();
        // Debian calls its clusters `15/main`, and the parent of a cluster is no namespace.
        if let Some((outer, last)) = namespace.rsplit_once('/')
            && (has_members(namespace) || !last.is_empty() && last.bytes().all(|it| it.is_ascii_digit() || it == b'.'))
        {
            namespace = outer;
        }
        let scope = stem.get(namespace.len() + 1..).unwrap_or_default();
        ClusterName::new(namespace.trim_matches('/'), scope, group)
    }
}

/// The path above a last part that can be a Citus group, and that group.
fn without_group(base: &str) -> Option<(&str, u32)> {
    let (stem, last) = base.rsplit_once('/').filter(|(stem, _)| !stem.is_empty())?;
    Some((stem, citus_group(last)?))
}

/// The paths above a path, the nearest one first, without the root.
fn above(path: &str) -> impl Iterator<Item = &str> {
    path.rmatch_indices('/').map(|(at, _)| &path[..at]).filter(|above| !above.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expects each cluster as `namespace|scope|group`.
    #[track_caller]
    fn check(paths: &[&str], scopes: &[&str], expect: &[&str]) {
        let mut known = KnownNames::default();
        scopes.iter().for_each(|scope| known.add_scope(scope));
        let layout = KeyLayout::of(paths.iter().copied(), &known);
        let shown = |name: ClusterName| {
            format!("{}|{}|{}", name.namespace, name.scope, name.group.map(|it| it.to_string()).unwrap_or_default())
        };
        assert_eq!(layout.bases().map(|base| shown(layout.name(base, &known))).collect::<Vec<_>>(), expect);
    }

    #[test]
    fn without_other_inputs_the_usual_case_applies() {
        check(&["/a/b/c/demo/sync"], &[], &["a/b/c|demo|"]);
        check(&["/demo/status"], &[], &["|demo|"]);
        check(&["/service/demo/0/leader", "/service/demo/12/members/w"], &[], &["service|demo|0", "service|demo|12"]);
        check(&["/demo/0/leader", "/demo/1/leader"], &[], &["|demo|0", "|demo|1"]);
        check(&["/service/demo/012/leader"], &[], &["service/demo|012|"]);
        check(&["/service/17/leader", "/pg/17/leader", "/17/leader"], &[], &["|17|", "pg|17|", "service|17|"]);
        check(
            &["/service/15/main/leader", "/service/9.6/main/leader"],
            &[],
            &["service|15/main|", "service|9.6/main|"],
        );
        check(&["/service/demo//leader"], &[], &["service|demo/|"]);
    }

    #[test]
    fn a_known_scope_decides() {
        check(&["/service/a/1/leader"], &["a/1"], &["service|a/1|"]);
        check(&["/service/a/1/leader"], &["1"], &["service/a|1|"]);
        check(&["/service/a/1/leader"], &["a", "1"], &["service|a|1"]);
        check(&["/db/eu/main/0/leader"], &["eu//main"], &["db|eu//main|0"]);
    }

    #[test]
    fn names_of_keys_can_be_names_of_clusters_and_members() {
        check(&["/db/x/members/config", "/db/x/members/members/pg1"], &[], &["db/x|members|"]);
        check(&["/service/members/config"], &[], &["service|members|"]);
        check(&["/db/optime/leader", "/db/optime/config"], &[], &["db|optime|"]);
        check(&["/db/x/config", "/db/x/members/config", "/db/x/members/initialize"], &[], &["db|x|"]);
    }

    #[test]
    fn a_cluster_can_lie_below_another() {
        check(&["/service/a/members/x", "/service/a/1/members/y"], &["a"], &["service|a|", "service|a/1|"]);
        check(&["/service/a/members/x", "/service/a/backup/status", "/service/a/members/y/sync"], &[], &["service|a|"]);
    }
}
