//! Nodes from their halves: what the files of other tools start Patroni with, over the configuration that it reads.

use std::collections::{BTreeMap, HashMap};

use patrolint_formats::deployment::{Deployment, PREFIX, role};
use patrolint_formats::forms::content::ViewKind;
use patrolint_formats::forms::problem::DocumentError;
use patrolint_model::config::effective::Environment;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::secrets::{Kept, hidden};
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Span};
use patrolint_model::version::PatroniVersion;
use patrolint_repositories::Place;
use patrolint_repositories::daemons::{Daemon, Files, Mounted, Variable};

use crate::snapshot::checkout::is_known;
use crate::snapshot::node_files::NodeFiles;
use crate::snapshot::views;
use crate::snapshot::{ClusterSnapshot, Dcs, Extent, LocalConfiguration, Snapshot};

/// What stands in place of a value that no file holds. Its place is marked as filled in, so that nothing is found there.
const UNKNOWN: &str = "x";

/// The daemons that the files start.
pub(crate) struct Daemons {
    daemons: Vec<Daemon>,
    /// The texts that their variables stand in, by the names of the files.
    sources: BTreeMap<String, SourceId>,
}

/// The parts of a text that matter.
#[derive(Default)]
struct Parts {
    kept: Kept,
    /// The names of Patroni's variables.
    names: Vec<(usize, usize)>,
    /// Values that no file holds.
    unknown: Vec<std::ops::Range<usize>>,
}

impl Daemons {
    /// Adds the texts that daemons are started with to the snapshot, of which only names and harmless values are shown.
    pub fn add_to(snapshot: &mut Snapshot, files: &Files) -> Self {
        let (daemons, beyond) = files.daemons();
        snapshot.problems.extend(beyond.into_iter().map(|(file, reason)| DocumentError::exceeds(&file, reason)));
        let mut parts: BTreeMap<&str, Parts> = BTreeMap::new();
        for (file, deployment) in files.deployments.iter().filter(|(_, deployment)| !deployment.names.is_empty()) {
            let parts = parts.entry(file).or_default();
            parts.names.extend(deployment.names.iter().map(|name| (name.start, name.end)));
            parts.unknown.clone_from(&deployment.filled_in);
        }
        for variable in daemons.iter().flat_map(|daemon| daemon.variables.values()) {
            let Some(text) = text(files, &variable.place.file).filter(|_| variable.name.starts_with(PREFIX)) else {
                continue;
            };
            parts.entry(&variable.place.file).or_default().add_value(variable, text);
            if let Some(Place { file, start, end }) = &variable.name_place {
                parts.entry(file).or_default().names.push((*start, *end));
            }
        }
        for (place, _) in daemons.iter().flat_map(|daemon| &daemon.pod) {
            parts.entry(&place.file).or_default().kept.visible.push(place.start..place.end);
        }
        let mut sources = BTreeMap::new();
        for (file, mut parts) in parts {
            let Some(text) = text(files, file) else { continue };
            parts.names.sort_unstable();
            parts.names.dedup();
            parts.kept.visible.extend(parts.names.iter().map(|(start, end)| lead_in(text, *start)..*end));
            let source = snapshot.sources.add(file, text);
            snapshot.sources.show(source, disclosure::show_parts(text, &parts.kept));
            snapshot.sources.mark_unfinished(source, parts.unknown);
            snapshot.containers.push(parts.names.iter().map(|(start, end)| Span::new(source, *start, *end)).collect());
            sources.insert(file.to_owned(), source);
        }
        Self { daemons, sources }
    }

    /// The names of the files that hold their variables.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        self.sources.keys().map(String::as_str)
    }

    /// The daemons by the number of the configuration that they read; `None`: it is not among the files.
    pub fn by_configuration(&self, nodes: &[NodeFiles]) -> HashMap<Option<usize>, Vec<&Daemon>> {
        let mut found: HashMap<Option<usize>, Vec<&Daemon>> = HashMap::new();
        for daemon in &self.daemons {
            found.entry(configuration_of(daemon, nodes)).or_default().push(daemon);
        }
        found
    }

    fn span(&self, place: &Place) -> Option<Span> {
        Some(Span::new(*self.sources.get(&place.file)?, place.start, place.end))
    }

    /// The node that a daemon makes of its configuration.
    pub fn node(
        &self,
        snapshot: &Snapshot,
        daemon: &Daemon,
        file: Option<LocalConfiguration>,
    ) -> Option<LocalConfiguration> {
        let source = *self.sources.get(&daemon.file)?;
        let variables = daemon.variables.values().filter(|variable| variable.name.starts_with(PREFIX));
        let variables = variables.filter_map(|Variable { name, value, place, .. }| {
            Some((name.clone(), value.as_deref().unwrap_or(UNKNOWN).to_owned(), self.span(place)?))
        });
        let environment = Environment::of_daemon(source, variables);
        let node = LocalConfiguration::with_environment(file, environment, PatroniVersion::newest());
        let (has_name, has_scope) = (is_known(snapshot, &node, "name"), is_known(snapshot, &node, "scope"));
        Some(LocalConfiguration {
            node: node.node.filter(|_| has_name),
            scope: node.scope.filter(|_| has_scope),
            cluster: daemon.is_replicated.then_some(source),
            container: daemon.service.clone().map(|service| (daemon.file.clone(), service)),
            pod: daemon.pod.iter().filter_map(|(place, fact)| Some((self.span(place)?, fact.clone()))).collect(),
            ..node
        })
    }
}

/// Where the words begin that introduce the name of a variable; other variables may stand before them on the line.
fn lead_in(text: &str, name: usize) -> usize {
    const WORDS: [&str; 6] = ["name:", "Environment=", "environment:", "export", "ENV", "ARG"];
    let before = text[..name].trim_end_matches([' ', '"', '\'', '-', '{', '[']);
    WORDS.iter().find_map(|word| before.strip_suffix(word)).map_or(name, str::len)
}

impl Parts {
    fn add_value(&mut self, variable: &Variable, text: &str) {
        let range = variable.place.start..variable.place.end;
        let content = disclosure::content_of_variable(&variable.name);
        let is_harmless = |text: &str| hidden(content, text).is_empty();
        match &variable.value {
            None => self.unknown.push(range),
            Some(value) if is_harmless(value) && is_harmless(text[range.clone()].trim_matches(['"', '\''])) => {
                self.kept.visible.push(range);
            }
            Some(_) => self.kept.hidden.push(range),
        }
    }
}

fn text<'a>(files: &'a Files, name: &str) -> Option<&'a str> {
    let deployment = files.deployments.get(name).map(|deployment| &deployment.text);
    deployment.or_else(|| files.variables.get(name)).or_else(|| files.programs.get(name)).map(String::as_str)
}

/// The configuration that a daemon reads: the only one that it can read, or the one that its command names.
fn configuration_of(daemon: &Daemon, nodes: &[NodeFiles]) -> Option<usize> {
    let mut found: Vec<(usize, String)> = Vec::new();
    for mounted in &daemon.mounted {
        for (index, files) in nodes.iter().enumerate() {
            let path = match mounted {
                Mounted::Path(from, to) => files.name().strip_prefix(from.as_str()).map(|rest| (rest, to)),
                Mounted::Text(place, to) => files.is_within(place).then_some(("", to)),
            };
            let path = path.filter(|(rest, _)| rest.is_empty() || rest.starts_with('/'));
            found.extend(path.map(|(rest, to)| (index, format!("{to}{rest}"))));
        }
    }
    let mut indexes: Vec<usize> = found.iter().map(|(index, _)| *index).collect();
    indexes.dedup();
    if let [only] = indexes.as_slice() {
        return Some(*only);
    }
    let mut named = found.iter().filter(|(_, path)| !path.is_empty() && daemon.command.contains(path.as_str()));
    named.next().map(|(index, _)| *index).filter(|_| named.next().is_none())
}

impl NodeFiles {
    /// Whether the configuration stands at this place of another file.
    fn is_within(&self, place: &Place) -> bool {
        self.0.iter().any(|file| {
            let root = file.content.tree.as_ref().ok().map(|tree| tree.span);
            file.name == place.file && root.is_some_and(|root| place.start <= root.start && root.start < place.end)
        })
    }
}

/// Adds the dynamic configurations in the variables of roles and charts; gives back whether there is one.
pub(crate) fn add_objects(snapshot: &mut Snapshot, file: &str, deployment: &Deployment) -> bool {
    let mut is_used = false;
    for document in &deployment.documents {
        let Some(tree) = role::dynamic(document) else { continue };
        let scope = document.at(&["metadata", "name"]).and_then(Node::as_str).unwrap_or_default().to_owned();
        let source = add_draft(snapshot, file, &deployment.text, tree, scope);
        snapshot.sources.mark_unfinished(source, deployment.filled_in.clone());
        is_used = true;
    }
    is_used
}

/// Adds a dynamic configuration that is judged by itself, and returns its text.
pub(crate) fn add_draft(snapshot: &mut Snapshot, file: &str, text: &str, mut tree: Node, scope: String) -> SourceId {
    let source = snapshot.sources.add(file, text);
    tree.rebase(source);
    snapshot.sources.show(source, disclosure::show(text, Some(&mut tree), Origin::Dynamic));
    let mut dcs = Dcs { extent: Extent::Only(Default::default()), ..Dcs::default() };
    dcs.take_view(ViewKind::Config, views::keys(ViewKind::Config, source, &tree, "{}"));
    snapshot.drafts.push(ClusterSnapshot { scope, dcs: Some(dcs), ..ClusterSnapshot::default() });
    source
}
