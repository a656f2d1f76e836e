//! The clusters whose keys are in dumps of a DCS.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::dump::{DcsKind, KeyDump, StoredValue};
use patrolint_formats::forms::kubernetes;
use patrolint_formats::key_layout::{ClusterName, KnownNames};
use patrolint_formats::path::directory;
use patrolint_formats::stored::captures::restore_scope;
use patrolint_model::bounds::{Budget, MAX_DOCUMENT_BYTES, max_tree_bytes};
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::disclosure::Origin;
use patrolint_model::source_map::one_line;

use crate::assemble::parts::{Chosen, Part, split};
use crate::assemble::placement::is_id;
use crate::assemble::{Assembly, ClusterId, DEFAULT_NAMESPACE, base};
use crate::namespace::ConfiguredNamespace;
use crate::snapshot::Incomplete;
use crate::snapshot::{Dcs, Extent, ReadFrom};

impl Assembly {
    /// Adds the clusters whose keys are there; gives back the dumps without any key.
    pub(super) fn add_dumps(&mut self) -> Vec<(String, KeyDump)> {
        let dumps = std::mem::take(&mut self.dumps);
        let (empty, dumps): (Vec<_>, Vec<_>) = dumps.into_iter().partition(|(_, dump)| dump.keys.is_empty());
        let known = self.known_names();
        let mut parts_of: BTreeMap<ClusterId, Vec<Part>> = BTreeMap::new();
        let mut names_only = Vec::new();
        for (file, dump) in dumps {
            if dump.has_only_names() {
                names_only.push((file, dump));
                continue;
            }
            let (parts, left_out) = split(&file, dump, &known, &mut self.budget, self.wanted.as_deref());
            if let Some(first) = left_out.first() {
                self.exceeds(
                    &file,
                    format!(
                        "{} of its clusters are not used, the first is {first}: {}",
                        left_out.len(),
                        self.budget.reason()
                    ),
                );
            } else if parts.is_empty() {
                self.problem(&file, "it contains no key of Patroni");
            }
            for (id, part) in parts {
                parts_of.entry(id).or_default().push(part);
            }
        }
        let (mut unused, mut used_files) = (Vec::new(), BTreeSet::new());
        for (id, parts) in parts_of {
            let Some(chosen) = Chosen::of(parts) else { continue };
            let contradictions = chosen.contradictions.iter().map(|contradiction| contradiction.problem(&id));
            self.snapshot.problems.extend(contradictions);
            unused.extend(chosen.unused.iter().cloned());
            used_files.extend(chosen.files().map(str::to_owned));
            let part = chosen.settled(&id);
            let (file, read_at) = (part.file.clone(), part.read_at());
            let dcs = self.dcs(&id, part);
            let cluster = self.add_cluster(id, Some(dcs));
            self.read_at.extend(read_at.map(|read_at| (cluster, read_at)));
            self.place(&file, cluster);
        }
        for (file, reason) in unused {
            if !used_files.contains(&file) {
                self.skip(file, reason);
            }
        }
        for (file, dump) in names_only {
            let (parts, _) = split(&file, dump, &known, &mut Budget::default(), None);
            let is_known = |id: &ClusterId| self.snapshot.clusters.iter().any(|cluster| is_id(cluster, id));
            match parts.keys().all(is_known) {
                true => self.skip(file, "it names keys without their values"),
                false => self.problem(&file, "it names keys without their values (--keys-only)"),
            }
        }
        empty
    }

    /// The names in other files than dumps. A path alone does not show where its namespace and its scope end.
    fn known_names(&self) -> KnownNames {
        let mut known = KnownNames::default();
        for (_, (namespace, scope, group)) in self.clusters_with_namespace() {
            known.add_cluster(ClusterName { namespace, scope, group });
        }
        let scopes = self.clusters_without_namespace().map(|(_, scope, _)| scope.as_str());
        scopes.chain(self.wanted.as_deref()).for_each(|scope| known.add_scope(scope));
        known
    }

    /// The clusters that configurations and descriptions of captures name, each with the file.
    fn clusters_with_namespace(&self) -> Vec<(String, ClusterId)> {
        let mut named: Vec<(String, ClusterId)> = Vec::new();
        for files in &self.nodes {
            let Some(scope) = files.text_at("scope") else { continue };
            let namespace = ConfiguredNamespace::of(files.documents()).name();
            named.push((files.name().to_owned(), (namespace.to_owned(), scope.to_owned(), files.citus_group())));
        }
        for (file, capture) in &self.captures {
            let Some(namespace) = &capture.namespace else { continue };
            named.push((file.clone(), (namespace.clone(), capture.scope.clone(), capture.group)));
        }
        named
    }

    /// The file, scope and Citus group of the other inputs that name a cluster.
    fn clusters_without_namespace(&self) -> impl Iterator<Item = (&String, &String, Option<u32>)> {
        let captures = self.captures.iter().filter(|(_, capture)| capture.namespace.is_none());
        let scopes = captures.map(|(file, capture)| (file, Some(&capture.scope), None));
        let scopes = scopes.chain(self.members.iter().map(|(file, answer)| (file, answer.scope.as_ref(), None)));
        let scopes = scopes.chain(self.views.iter().map(|(file, view)| (file, view.scope.as_ref(), view.group)));
        let scopes = scopes.chain(self.releases.iter().map(|(file, releases)| (file, releases.scope.as_ref(), None)));
        scopes.filter_map(|(file, scope, group)| Some((file, scope?, group)))
    }

    pub(super) fn dcs(&mut self, id: &ClusterId, mut part: Part) -> Dcs {
        let base = base(id);
        let kind = match part.kind {
            DcsKind::Unknown => self.kind(&part.file, &id.1),
            kind => kind,
        };
        let (mut keys, mut owners) = (BTreeMap::new(), BTreeMap::new());
        let mut tree_bytes = 0;
        for (name, key) in part.keys {
            let path = [&base, "/", &name].concat();
            let value = match key.value {
                // A member's name, as in the path of its own key.
                StoredValue::Text(value) if name == "leader" => one_line(&value).into_owned(),
                StoredValue::Text(value) => value,
                StoredValue::NotUtf8(offset) => {
                    self.problem(&part.file, format!("the value of {path} is not UTF-8 at byte {offset}"));
                    continue;
                }
                StoredValue::Missing => continue,
            };
            let size = key.tree_bytes;
            if MAX_DOCUMENT_BYTES < tree_bytes + size || max_tree_bytes(value.len()) < size {
                part.incomplete = Some(Incomplete::Because(format!("{path} is too large")));
                self.exceeds(
                    &part.file,
                    format!("{path} is not used: the keys of this cluster contain too many values"),
                );
                continue;
            }
            tree_bytes += size;
            let (source, json) = self.snapshot.read_json(["dcs:", &path].concat(), &value, Origin::of_key(&name));
            self.snapshot.sources.mark_read_from(source, &part.file);
            let stat = self.stats.get(directory(&part.file)).and_then(|stats| stats.get(&path));
            let revision = key.revision.or_else(|| stat.and_then(|stat| stat.revision));
            let lease = key.lease.or_else(|| stat.and_then(|stat| stat.session.clone()));
            let of_lease = || lease.as_ref().and_then(|lease| self.lease_ttls.get(lease)).copied();
            let ttl_seconds = key.ttl_seconds.or_else(of_lease);
            owners.extend(key.owner.zip(name.strip_prefix("members/")).map(|(owner, pod)| (pod.to_owned(), *owner)));
            keys.insert(name, DcsKey { revision, lease, ttl_seconds, ..DcsKey::new(source, value, json) });
        }
        Dcs {
            kind,
            revision: part.revision,
            extent: match part.shown {
                Some(shown) if !kubernetes::shows_all(&shown) => Extent::Only(shown),
                _ => extent(&keys),
            },
            keys,
            read_from: BTreeSet::from([ReadFrom::Dump]),
            incomplete: part.incomplete,
            doubts: part.doubts,
            is_unconfirmed: part.is_unconfirmed,
            owners,
            ..Dcs::default()
        }
    }

    /// What the files beside a dump show of its kind.
    pub(super) fn kind(&self, file: &str, scope: &str) -> DcsKind {
        if self.stats.contains_key(directory(file)) {
            return DcsKind::ZooKeeper;
        }
        self.captures.iter().find(|(_, capture)| capture.scope == scope).map_or(DcsKind::Unknown, |(_, it)| it.dcs)
    }

    /// Adds the clusters that only configurations, REST answers or descriptions of captures name.
    pub(super) fn add_clusters_without_keys(&mut self) {
        self.name_captures_after_their_keys();
        self.keep_answers_in_their_captures();
        let mut named = self.clusters_with_namespace();
        let others = self.clusters_without_namespace();
        named.extend(
            others.map(|(file, scope, group)| (file.clone(), (DEFAULT_NAMESPACE.to_owned(), scope.clone(), group))),
        );
        // A REST answer does not name its Citus group, so it joins the groups that other files name.
        let has_groups: BTreeSet<String> = named.iter().filter_map(|(_, id)| id.2.map(|_| id.1.clone())).collect();
        named.sort_by_key(|(_, id)| id.2.is_none() && has_groups.contains(&id.1));
        for (file, id) in named {
            let of_scope = self.of_scope(&id.1, &file);
            let is_of_group = |index: &usize| {
                id.2.is_none() || self.snapshot.clusters[*index].group.is_none_or(|group| Some(group) == id.2)
            };
            let mut fitting: Vec<usize> = of_scope.into_iter().filter(is_of_group).collect();
            // Earlier releases put a node's configuration into the folder of the first group.
            if fitting.is_empty() {
                let all = self.scopes.get(&id.1).into_iter().flatten().copied();
                fitting.extend(all.filter(|index| is_id(&self.snapshot.clusters[*index], &id)));
            }
            let clusters = if fitting.is_empty() { vec![self.add_cluster(id, None)] } else { fitting };
            clusters.into_iter().for_each(|cluster| self.place(&file, cluster));
        }
    }

    /// Corrects the description of each capture by the keys beside it.
    fn name_captures_after_their_keys(&mut self) {
        for (file, capture) in &mut self.captures {
            let keys = format!("{}dcs", file.strip_suffix("capture.json").unwrap_or(file));
            let mut beside = self.places.range((keys.clone(), 0)..=(keys, usize::MAX));
            let (Some((_, only)), None) = (beside.next(), beside.next()) else { continue };
            let cluster = &self.snapshot.clusters[*only];
            restore_scope(capture, &cluster.scope, cluster.group);
        }
    }

    /// A dump without keys is that of the one cluster that is known from elsewhere.
    pub(super) fn add_empty_dumps(&mut self, dumps: Vec<(String, KeyDump)>) {
        for (file, dump) in dumps {
            let nearest = self.nearest(&file);
            match nearest.as_slice() {
                [only] if self.snapshot.clusters[*only].dcs.is_none() => {
                    let KeyDump { kind, revision, incomplete, doubts, is_unconfirmed, .. } = dump;
                    let incomplete = incomplete.map(Incomplete::Because);
                    let read_from = BTreeSet::from([ReadFrom::Dump]);
                    let dcs = Dcs { kind, revision, read_from, incomplete, doubts, is_unconfirmed, ..Dcs::default() };
                    self.snapshot.clusters[*only].dcs = Some(dcs);
                }
                _ => self.problem(&file, "it contains no keys; check the prefix"),
            }
        }
    }
}

/// Which keys a dump would hold if they existed: all, unless single ones were asked for. Every cluster that was ever started has
/// one of these keys.
pub(super) fn extent(keys: &BTreeMap<String, DcsKey>) -> Extent {
    let is_state = |key: &String| matches!(key.as_str(), "initialize" | "leader") || key.starts_with("members/");
    match keys.keys().any(is_state) {
        true => Extent::All,
        false => Extent::Only(keys.keys().cloned().collect()),
    }
}
