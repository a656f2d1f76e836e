//! Joins the files of each node's configuration, and places them in their clusters.

use std::collections::{BTreeSet, HashMap, HashSet};

use patrolint_formats::deployment::PREFIX;
use patrolint_formats::forms::FileName;
use patrolint_formats::forms::content::{AccessFile as AccessContent, Configuration};
use patrolint_formats::input::{RawFile, text};
use patrolint_formats::path::directory;
use patrolint_model::bounds::Load;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::yaml;
use patrolint_repositories::daemons::configuration_directory;

use crate::alternatives;
use crate::assemble::Assembly;
use crate::assemble::shell_values::ShellValues;
use crate::daemons::{Daemons, add_objects};
use crate::snapshot::node_files::{ConfigurationFile, NodeFiles};
use crate::snapshot::operators;
use crate::snapshot::{AccessFile, ClusterSnapshot, LocalConfiguration, ReadFile, Snapshot};

impl Snapshot {
    /// Reads a file as a local configuration, whatever it holds; it does not join [`Snapshot::configurations`].
    pub fn read_configuration(&mut self, file: RawFile) -> LocalConfiguration {
        let (text, tree) = match yaml::decode(NOWHERE, &file.bytes) {
            Ok(text) => (text.to_owned(), yaml::parse(NOWHERE, text)),
            Err(mut error) => {
                // The bad byte has become U+FFFD, three bytes long.
                error.span.end = error.span.start + '\u{fffd}'.len_utf8();
                (String::from_utf8_lossy(&file.bytes).into_owned(), Err(error))
            }
        };
        self.local_configuration(&file.name, Configuration::whole(text, tree))
    }

    /// Adds `pg_hba.conf` or `pg_ident.conf`, with its secrets hidden.
    pub fn add_access_file(&mut self, name: &str, file: AccessContent) {
        let source = self.sources.add(name, file.text.as_str());
        if let Some(filled_in) = file.filled_in {
            self.sources.mark_unfinished(source, filled_in);
        }
        self.sources.show(source, disclosure::show_lines(&file.text, file.is_ident));
        self.access_files.push(AccessFile { source, is_ident: file.is_ident });
    }

    pub(super) fn local_configuration(&mut self, file: &str, configuration: Configuration) -> LocalConfiguration {
        let [scope, node] = ["scope", "name"].map(|name| configuration.text_at(name).map(str::to_owned));
        let Configuration { text, tree, filled_in, conditional } = configuration;
        let source = self.sources.add(file, text.as_str());
        if let Some(filled_in) = filled_in {
            self.sources.mark_unfinished(source, filled_in);
            self.sources.mark_conditional(source, conditional);
        }
        let (mut document, error) = match tree {
            Ok(tree) => (Some(tree), None),
            Err(mut error) => {
                error.span.source = source;
                (None, Some(error))
            }
        };
        if let Some(tree) = &mut document {
            tree.rebase(source);
        }
        self.sources.show(source, disclosure::show(&text, document.as_mut(), Origin::Local));
        LocalConfiguration { node, scope, ..LocalConfiguration::of_file(source, document, error) }
    }
}

impl Assembly {
    /// Joins the files of each node's configuration; a part without the others is nobody's.
    pub(super) fn join_configurations(&mut self) {
        let renderings = &self.renderings;
        self.configurations
            .retain(|it| !it.content.tree.as_ref().is_ok_and(|tree| renderings.covers(&it.name, tree.span)));
        self.complete_templates();
        let folders: BTreeSet<&str> = self.configurations.iter().map(|file| directory(&file.name)).collect();
        let units = self.files.deployments.iter().filter(|(_, deployment)| deployment.documents.is_empty());
        let started =
            units.filter_map(|(name, unit)| configuration_directory(name, &unit.text, folders.iter().copied()));
        let started: HashSet<String> = started.map(str::to_owned).collect();
        for files in NodeFiles::join(std::mem::take(&mut self.configurations), &self.yaml_files, &started) {
            match files.are_recognised() {
                true => self.nodes.push(files),
                false => {
                    self.foreign += 1;
                    self.skip(files.name().to_owned(), "it is YAML");
                }
            }
        }
    }

    pub(super) fn add_configurations(&mut self) {
        let nodes = std::mem::take(&mut self.nodes);
        self.note_assumptions(&nodes);
        let names = nodes.iter().flat_map(|files| &files.0).map(|file| file.name.clone());
        self.files.configurations = names.collect();
        let daemons = self.add_daemons();
        let clusters = self.snapshot.clusters.iter().filter(|_| !nodes.is_empty());
        let members = clusters.flat_map(ClusterSnapshot::member_names).map(str::to_owned).collect();
        let (mut of_file, mut left_out) = (daemons.by_configuration(&nodes), 0);
        let scripts = self.files.programs.iter().filter(|(_, text)| text.contains("export PATRONI_"));
        let exporting: HashSet<String> = scripts.map(|(name, _)| directory(name).to_owned()).collect();
        let mut shell_values = ShellValues::new(&self.shell_variables);
        for (index, files) in nodes.into_iter().enumerate() {
            let by_file = Self::node_by_file(files.name(), &members);
            let is_of_client = FileName::of(files.name(), false).stem_and_extension().0 == "patronictl";
            // A script beside the file may set in the environment what the file lacks.
            let has_entrypoint = exporting.contains(directory(files.name()));
            let is_doubtful = self.is_doubtful(&files);
            let read = |file: ConfigurationFile| self.snapshot.local_configuration(&file.name, file.content);
            let mut files: Vec<LocalConfiguration> = files.0.into_iter().map(read).collect();
            files.iter_mut().for_each(|file| shell_values.fill_in(file, &mut self.snapshot.sources));
            let configuration = match files.len() {
                1 => files.remove(0),
                _ => LocalConfiguration::of_files(files[0].source, files),
            };
            let node = configuration.node.clone().or(by_file);
            let mut configuration = LocalConfiguration { node, ..configuration };
            // patronictl needs the DCS alone, and is no node of the cluster.
            let is_partial = is_of_client || has_entrypoint || is_doubtful;
            if is_partial && self.snapshot.sources.get(configuration.source).is_whole() {
                self.snapshot.sources.mark_unfinished(configuration.source, Vec::new());
            }
            configuration.scope.take_if(|_| is_of_client);
            let started = of_file.remove(&Some(index)).unwrap_or_default();
            let size = configuration.document.as_ref().filter(|_| 1 < started.len()).map_or(0, Node::size);
            let mut is_started = false;
            for (number, daemon) in started.into_iter().enumerate() {
                // The first one is paid for with the file; each other one has a copy of it, and one with its variables.
                let is_admitted = number == 0 || self.budget.admits(Load::Configuration(2 * size).bytes());
                let node = is_admitted.then(|| daemons.node(&self.snapshot, daemon, Some(configuration.clone())));
                left_out += usize::from(!is_admitted);
                is_started |= node.flatten().map(|node| self.snapshot.configurations.push(node)).is_some();
            }
            self.snapshot.configurations.extend((!is_started).then_some(configuration));
        }
        shell_values.finish(&mut self.snapshot);
        for daemon in of_file.remove(&None).unwrap_or_default() {
            match self.budget.admits(Load::Configuration(0).bytes()) {
                true => self.snapshot.configurations.extend(daemons.node(&self.snapshot, daemon, None)),
                false => left_out += 1,
            }
        }
        left_out += self.pay_for_merging();
        if 0 < left_out {
            self.exceeds(
                "the input",
                format!("the configurations of {left_out} nodes are not used: {}", self.budget.reason()),
            );
        }
    }

    /// Separates labs and examples that share a scope. The state of a cluster shows that the files are those of a real one.
    pub(super) fn separate_alternatives(&mut self) {
        let Snapshot { clusters, configurations, sources, .. } = &mut self.snapshot;
        let has_state = |cluster: &ClusterSnapshot| !cluster.member_names().is_empty();
        if !clusters.iter().any(has_state) {
            alternatives::separate(configurations, sources, |path| self.projects.is_walked(path));
        }
    }

    /// Leaves out the configurations for which there is no room to merge them with `/config`; returns their number.
    pub(super) fn pay_for_merging(&mut self) -> usize {
        let Snapshot { clusters, configurations, .. } = &mut self.snapshot;
        let count = configurations.len();
        let mut loads: HashMap<&str, usize> = HashMap::new();
        for cluster in clusters.iter().filter(|_| 0 < count) {
            let config = cluster.written_config();
            *loads.entry(&cluster.scope).or_default() += Load::Merged(config.map_or(0, Node::size)).bytes();
        }
        let load = |node: &LocalConfiguration| node.scope.as_deref().and_then(|scope| loads.get(scope).copied());
        configurations.retain(|node| self.budget.admits(load(node).unwrap_or(0)));
        count - configurations.len()
    }

    /// Adds what starts Patroni; files of the same kinds that start something else are not used.
    pub(super) fn add_daemons(&mut self) -> Daemons {
        let daemons = Daemons::add_to(&mut self.snapshot, &self.files);
        let mut used: HashSet<String> = daemons.files().map(str::to_owned).collect();
        let is_used = |name: &str| used.contains(name);
        let variables = self.files.variables.keys().chain(self.files.programs.keys()).filter(|name| is_used(name));
        let read =
            variables.map(|name| ReadFile { name: name.clone(), form: "a file of environment variables".into() });
        self.snapshot.read.extend(read);
        let known = self.snapshot.skipped.len();
        self.snapshot.skipped.retain(|skipped| !is_used(&skipped.name));
        self.foreign = self.foreign.saturating_sub(known - self.snapshot.skipped.len());
        used.extend(self.files.configurations.iter().cloned());
        used.extend(operators::add_to(&mut self.snapshot, &self.files.deployments, &mut self.budget));
        for (name, deployment) in std::mem::take(&mut self.files.deployments) {
            if !add_objects(&mut self.snapshot, &name, &deployment) && !used.contains(&name) {
                self.foreign += 1;
                self.skip(name, format!("it is {}", deployment.what));
            }
        }
        self.files.unread_variables.take().into_iter().for_each(|path| self.account_for_variables(path));
        daemons
    }

    /// Names a file of variables that a container of Patroni loads, unless it was read and has nothing for Patroni.
    fn account_for_variables(&mut self, path: String) {
        let may_set_patroni = |file: &RawFile| {
            file.unread.is_some() || file.bytes.contains(&0) || text::decode(&file.bytes).text.contains(PREFIX)
        };
        let is_accounted_for = self.snapshot.read.iter().any(|file| file.name == path)
            || self.snapshot.problems.iter().any(|problem| problem.name == path);
        match self.unknown_output.iter().find(|file| file.name == path && !file.is_excluded()) {
            Some(file) if may_set_patroni(file) => {
                self.snapshot.skipped.retain(|file| file.name != path);
                self.problem(&path, "it is no UTF-8 text of NAME=value lines, so the container was checked without it");
            }
            None if !is_accounted_for => self.snapshot.absent_files.push(path),
            _ => {}
        }
    }

    /// The node that a configuration's directory is named after, as in `config/pg1/patroni.yml`.
    pub(super) fn node_by_file(file: &str, members: &BTreeSet<String>) -> Option<String> {
        let mut parts = file.rsplit('/').skip(1);
        let (parent, grandparent) = (parts.next()?, parts.next());
        let is_node = grandparent == Some("config") || members.contains(parent);
        is_node.then(|| parent.to_owned())
    }
}
