//! A second input over a first one: what the second does not hold is as in the first.

use std::collections::BTreeSet;
use std::sync::Arc;

use patrolint_formats::forms::content::ViewKind;
use patrolint_formats::path::file_name;
use patrolint_model::cluster::SyncKey;
use patrolint_model::config::edit::{EditError, Edits, edited};
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::disclosure::Origin;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::syntax::{json, python};

use crate::snapshot::{ClusterSnapshot, Dcs, Extent, LocalConfiguration, MadeOf, ReadFrom, RestAnswer, Snapshot};

/// What comes of laying one input over another.
#[derive(Clone, Debug)]
pub struct Overlaid {
    /// The first input, overlaid with the second.
    pub snapshot: Snapshot,
    /// For each configuration of `snapshot`: which one of the first input it takes the place of, or is.
    pub replaces: Vec<Option<usize>>,
    /// For each configuration of `snapshot`: whether the second input holds it.
    pub is_newer: Vec<bool>,
    /// Whether the second input holds a dynamic configuration.
    pub has_dynamic: bool,
    /// Whether the second input holds the state of the cluster: member keys.
    pub has_state: bool,
    /// Whether both inputs are complete checkouts, so that `snapshot` is the second one alone.
    pub is_checkout: bool,
    /// Set if the second input is a file with a dynamic configuration that lacks settings of the first one.
    pub lacking: Option<Lacking>,
}

/// A file with a dynamic configuration that lacks settings which are in force: the file itself does not show whether they
/// stay (`patronictl edit-config --apply`) or go (`--replace`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lacking {
    /// How many settings it holds.
    pub held: usize,
    /// The settings in force that it lacks.
    pub settings: Vec<String>,
    /// Whether they are taken to stay: more is lacking than held.
    pub is_part: bool,
}

/// Why one input cannot be laid over another: an error in their selection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum OverlayError {
    /// A dynamic configuration that may belong to any of several clusters.
    #[error("the second input does not name its cluster, one of {}", .0.join(", "))]
    #[diagnostic(help("select one with --scope"))]
    WhichCluster(Vec<String>),
    /// A dynamic configuration that cannot be written to the DCS.
    #[error(transparent)]
    Edit(#[from] EditError),
}

impl Lacking {
    /// `None`: nothing is lacking.
    fn of(known: &Node, newer: &Node) -> Option<Self> {
        let held = leaves(newer).len();
        let lacking = leaves(known).into_iter().filter(|path| !is_held(newer, path));
        let settings: Vec<String> = lacking.map(|path| path.join(".")).collect();
        (!settings.is_empty()).then_some(Self { held, is_part: held < settings.len(), settings })
    }
}

/// The routes of keys to all values that are not mappings.
fn leaves(node: &Node) -> Vec<Vec<String>> {
    let Value::Mapping(mapping) = &node.value else { return vec![Vec::new()] };
    let below = mapping.effective().flat_map(|entry| {
        let key = python::str(&entry.key.value);
        leaves(&entry.value).into_iter().map(move |rest| [vec![key.clone()], rest].concat())
    });
    below.collect()
}

/// Whether a tree holds a value at a route, or one that stands for all below it.
fn is_held(node: &Node, path: &[String]) -> bool {
    match (&node.value, path.split_first()) {
        (Value::Mapping(mapping), Some((key, rest))) => mapping.get(key).is_some_and(|below| is_held(below, rest)),
        _ => true,
    }
}

impl ClusterSnapshot {
    /// The dynamic configuration with its secrets, which are to be written again; nothing prints it.
    pub fn dynamic(&self) -> Option<Node> {
        let key = self.dcs.as_ref()?.keys.get("config")?;
        json::parse(NOWHERE, &key.value.0).ok().or_else(|| key.json.as_deref().cloned())
    }
}

impl Snapshot {
    /// Lays `newer` over this input. Member keys replace all that is known of the cluster; a key `/config` alone, or the
    /// dynamic configuration in another form, replaces that; a configuration file replaces that of the same node, or the
    /// only one if there is one on each side. A repository replaces another one whole.
    ///
    /// # Errors
    ///
    /// The newer input holds a dynamic configuration, and this one several clusters.
    pub fn overlaid(&self, newer: &Self) -> Result<Overlaid, OverlayError> {
        if self.is_repository() && newer.is_repository() {
            return Ok(self.replaced_by(newer.clone()));
        }
        let mut overlaid = Overlaid {
            replaces: (0..self.configurations.len()).map(Some).collect(),
            is_newer: vec![false; self.configurations.len()],
            snapshot: self.clone(),
            has_dynamic: false,
            has_state: false,
            is_checkout: false,
            lacking: None,
        };
        overlaid.snapshot.read.extend(newer.read.iter().cloned());
        overlaid.snapshot.skipped.extend(newer.skipped.iter().cloned());
        overlaid.snapshot.problems.extend(newer.problems.iter().cloned());
        let by = overlaid.snapshot.sources.append(&newer.sources);
        overlaid.snapshot.origin_files.extend(newer.origin_files.iter().map(|source| source.renumbered(by)));
        if !newer.services.sites.is_empty() {
            overlaid.snapshot.services = newer.services.renumbered(by).into();
        }
        if !newer.containers.is_empty() {
            overlaid.snapshot.containers.clone_from(&newer.containers);
            overlaid.snapshot.containers.iter_mut().flatten().for_each(|span| span.renumber(by));
        }
        for cluster in &newer.clusters {
            overlaid.take_cluster(cluster, by)?;
        }
        for configuration in &newer.configurations {
            overlaid.take_configuration(self, configuration, newer, by);
        }
        overlaid.snapshot.gaps.extend(newer.gaps.iter().cloned());
        overlaid.snapshot.read_addresses();
        Ok(overlaid)
    }

    /// Replaces the dynamic configuration of a cluster by this text, as the DCS would hold it.
    pub fn replace_dynamic(&mut self, cluster: usize, text: &str) {
        self.clusters[cluster]
            .dcs
            .get_or_insert_with(|| Dcs { extent: Extent::Only(BTreeSet::new()), ..Dcs::default() });
        self.replace_key(cluster, "config", Some(text));
    }

    /// Puts this value into `/sync` of a cluster, if its DCS is known; `None` removes the key.
    pub fn replace_sync(&mut self, cluster: usize, key: Option<&SyncKey>) {
        let text = key.map(|SyncKey { leader, sync_standby, quorum }| {
            serde_json::json!({"leader": leader, "sync_standby": sync_standby, "quorum": quorum}).to_string()
        });
        let keys = self.clusters[cluster].dcs.as_ref().map(|dcs| &dcs.keys);
        if keys.and_then(|keys| keys.get("sync")).map(|key| &key.value.0) != text.as_ref() {
            self.replace_key(cluster, "sync", text.as_deref());
        }
    }

    /// Replaces the value of a key in the DCS of a cluster, if it has one; `None` removes the key.
    fn replace_key(&mut self, cluster: usize, name: &str, text: Option<&str>) {
        let ClusterSnapshot { namespace, scope, .. } = &self.clusters[cluster];
        let path = format!("dcs:/{namespace}/{scope}/{name}");
        let value = text.map(|text| {
            let (source, json) = self.read_json(path, text, Origin::of_key(name));
            DcsKey::new(source, text.to_owned(), json)
        });
        let Some(dcs) = &mut self.clusters[cluster].dcs else { return };
        match value {
            Some(value) => drop(dcs.keys.insert(name.to_owned(), value)),
            None => drop(dcs.keys.remove(name)),
        }
    }
}

/// Whether the state of the cluster is given, not the configuration alone.
fn tells_state(dcs: &Dcs) -> bool {
    dcs.keys.keys().any(|key| key.starts_with("members/"))
}

impl Overlaid {
    /// Replaces a configuration of the first input, whatever node the new one names.
    pub fn replace_configuration(&mut self, index: usize, configuration: LocalConfiguration) {
        let known = &self.snapshot.configurations[index];
        // A file that is broken does not name its node.
        let node = configuration.node.clone().or_else(|| known.node.clone());
        self.snapshot.configurations[index] = LocalConfiguration { node, ..configuration };
        self.is_newer[index] = true;
    }

    fn take_cluster(&mut self, newer: &ClusterSnapshot, by: u32) -> Result<(), OverlayError> {
        let index = self.cluster_of(newer)?;
        let cluster = &mut self.snapshot.clusters[index];
        let is_state = newer.dcs.as_ref().is_some_and(tells_state);
        if is_state {
            cluster.dcs.clone_from(&newer.dcs);
            cluster.dcs.iter_mut().for_each(|dcs| dcs.keys.clear());
            cluster.rest.clear();
            cluster.probes.clone_from(&newer.probes);
            cluster.gaps.clone_from(&newer.gaps);
            cluster.taken_at = newer.taken_at;
        }
        let view = ReadFrom::View(ViewKind::Config);
        let is_file = !is_state && newer.dcs.as_ref().is_some_and(|dcs| dcs.read_from.contains(&view));
        for (name, value) in newer.dcs.iter().flat_map(|dcs| &dcs.keys) {
            let cluster = &mut self.snapshot.clusters[index];
            let mut value = DcsKey { source: value.source.renumbered(by), ..value.clone() };
            value.json.iter_mut().for_each(|json| Arc::make_mut(json).renumber(by));
            if let (true, Some(known), Some(tree)) = (is_file && name == "config", cluster.dynamic(), &value.json) {
                self.lacking = Lacking::of(&known, tree);
                if self.lacking.as_ref().is_some_and(|lacking| lacking.is_part) {
                    let applied = Edits { apply: Some(Node::clone(tree)), ..Edits::default() };
                    let text = edited(&known, &applied)?;
                    self.snapshot.replace_dynamic(index, &text);
                    continue;
                }
            }
            cluster.dcs.get_or_insert_with(|| empty(newer)).keys.insert(name.clone(), value);
        }
        let cluster = &mut self.snapshot.clusters[index];
        for (member, answer) in &newer.rest {
            let answer = match answer {
                RestAnswer::Answered { source, json } => {
                    let mut json = json.clone();
                    json.iter_mut().for_each(|json| json.renumber(by));
                    RestAnswer::Answered { source: source.renumbered(by), json }
                }
                silence @ RestAnswer::Unreachable { .. } => silence.clone(),
            };
            cluster.rest.insert(member.clone(), answer);
        }
        if newer.patronictl_version.is_some() {
            cluster.patronictl_version.clone_from(&newer.patronictl_version);
        }
        self.has_state |= is_state;
        self.has_dynamic |= newer.dcs.as_ref().is_some_and(|dcs| dcs.keys.contains_key("config"));
        Ok(())
    }

    /// The cluster that a newer one is, added if it is new.
    fn cluster_of(&mut self, newer: &ClusterSnapshot) -> Result<usize, OverlayError> {
        let known = &self.snapshot.clusters;
        let is_same = |cluster: &ClusterSnapshot| {
            cluster.namespace == newer.namespace && cluster.scope == newer.scope && cluster.group == newer.group
        };
        if let Some(index) = known.iter().position(is_same) {
            return Ok(index);
        }
        // The dynamic configuration by itself does not name its cluster.
        match (newer.scope.is_empty(), known.as_slice()) {
            (_, [only]) if newer.scope.is_empty() || only.scope.is_empty() => return Ok(0),
            (true, [_, _, ..]) => {
                return Err(OverlayError::WhichCluster(known.iter().map(|cluster| cluster.scope.clone()).collect()));
            }
            _ => {}
        }
        let ClusterSnapshot { namespace, scope, group, .. } = newer.clone();
        self.snapshot.clusters.push(ClusterSnapshot { namespace, scope, group, ..ClusterSnapshot::default() });
        Ok(self.snapshot.clusters.len() - 1)
    }

    fn take_configuration(&mut self, older: &Snapshot, newer: &LocalConfiguration, from: &Snapshot, by: u32) {
        let mut configuration = newer.clone();
        configuration.renumber(by);
        let file = |snapshot: &Snapshot, known: &LocalConfiguration| snapshot.sources.get(known.source).name.clone();
        let name = file(from, newer);
        let is_alike = |known: &LocalConfiguration| file_name(&file(older, known)) == file_name(&name);
        let is_same_node = |known: &LocalConfiguration| match (&known.node, &newer.node) {
            (Some(one), Some(other)) => one == other && (known.scope == newer.scope || newer.scope.is_none()),
            // A file that does not name its node may be named after it, or lie in a folder that is.
            (Some(one), None) => name.split('/').rev().take(2).any(|part| part.split('.').next() == Some(one)),
            (None, _) => is_alike(known),
        };
        let is_unnamed = |known: &LocalConfiguration| (known.node.is_none() || newer.node.is_none()) && is_alike(known);
        // A node whose scope has changed is still the same node.
        let has_moved = |known: &LocalConfiguration| {
            known.node == newer.node
                && is_alike(known)
                && !from.configurations.iter().any(|it| it.node == known.node && it.scope == known.scope)
        };
        let find = |is_meant: &dyn Fn(&LocalConfiguration) -> bool| {
            let mut known = older.configurations.iter().enumerate();
            known.position(|(index, known)| !self.is_newer[index] && is_meant(known))
        };
        let found = find(&|known| is_same_node(known) && is_alike(known))
            .or_else(|| find(&is_same_node))
            .or_else(|| find(&is_unnamed))
            .or_else(|| find(&has_moved));
        let only = || (older.configurations.len() == 1 && from.configurations.len() == 1).then_some(0);
        match found.or_else(only) {
            Some(index) => {
                // A directory may have lost all parts but this one.
                let parts = older.configurations[index].files().unwrap_or_default();
                let is_left =
                    matches!(older.configurations[index].made_of, MadeOf::Files(_)) && parts.iter().any(is_alike);
                self.replace_configuration(index, if is_left { configuration.into_directory() } else { configuration });
            }
            None => {
                self.snapshot.configurations.push(configuration);
                self.replaces.push(None);
                self.is_newer.push(true);
            }
        }
    }
}

/// The part of the DCS that a newer input shows, without its keys.
fn empty(newer: &ClusterSnapshot) -> Dcs {
    let mut dcs = newer.dcs.clone().expect("its keys are being taken");
    dcs.keys.clear();
    dcs
}
