//! The configuration of one node from several files and the environment of its daemon.

use std::collections::{BTreeSet, HashMap, HashSet};

use patrolint_formats::forms::FileName;
use patrolint_formats::forms::content::Configuration;
use patrolint_formats::path::directory;
use patrolint_model::config::effective::Environment;
use patrolint_model::config::schema::DCS_SECTIONS;
use patrolint_model::source_map::{SourceId, SourceMap};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};
use patrolint_model::syntax::yaml::YamlError;
use patrolint_model::version::PatroniVersion;

use crate::snapshot::{LocalConfiguration, MadeOf, Start};

/// A file that holds a configuration or a part of one.
pub(crate) struct ConfigurationFile {
    /// Its name.
    pub name: String,
    /// What is in it.
    pub content: Configuration,
    /// Whether it is Patroni's, whatever lies beside it.
    pub is_recognised: bool,
}

/// The files of one node's configuration, in the order in which Patroni reads them; at least one.
pub(crate) struct NodeFiles(pub Vec<ConfigurationFile>);

impl NodeFiles {
    /// Puts the files together that are parts of one configuration: all *.yml files of a directory, as Patroni reads them that is
    /// started with it, unless names or scopes show that they are separate. `yaml_files` are all that there are, by directory.
    /// In a directory that Patroni is known to be `started` with, every file counts, and only different names separate them.
    ///
    /// Source: patroni/config.py, `Config._load_config_path`, 4.1.5.
    pub fn join(
        files: Vec<ConfigurationFile>,
        yaml_files: &HashMap<String, BTreeSet<String>>,
        started: &HashSet<String>,
    ) -> Vec<Self> {
        let mut directories: HashMap<String, Vec<(usize, ConfigurationFile)>> = HashMap::new();
        for (place, file) in files.into_iter().enumerate() {
            directories.entry(directory(&file.name).to_owned()).or_default().push((place, file));
        }
        let mut nodes: Vec<(usize, Self)> = Vec::new();
        for (directory, mut files) in directories {
            let first = files[0].0;
            files.sort_by(|(_, one), (_, other)| one.name.cmp(&other.name));
            files.dedup_by(|(_, one), (_, other)| one.is_same(other));
            let names = files.iter().map(|(_, file)| &file.name);
            let is_one = yaml_files.get(&directory).is_some_and(|all| all.iter().eq(names)) && are_of_one_node(&files);
            let node_names: BTreeSet<&str> =
                files.iter().filter_map(|(_, file)| file.content.text_at("name")).collect();
            let is_started = started.contains(&directory)
                && node_names.len() <= 1
                && files.iter().all(|(_, file)| FileName::of(&file.name, false).is_yaml());
            files.iter_mut().for_each(|(_, file)| file.is_recognised |= is_started);
            match is_one || is_started {
                true => nodes.push((first, Self(files.into_iter().map(|(_, file)| file).collect()))),
                false => nodes.extend(files.into_iter().map(|(place, file)| (place, Self(vec![file])))),
            }
        }
        nodes.sort_by_key(|(place, _)| *place);
        nodes.into_iter().map(|(_, files)| files).collect()
    }

    /// The name of the first file.
    pub fn name(&self) -> &str {
        &self.0[0].name
    }

    /// Whether they are Patroni's.
    pub fn are_recognised(&self) -> bool {
        self.0.iter().any(|file| file.is_recognised)
    }

    /// The text below a name at the top, of the last file that has one.
    pub fn text_at(&self, name: &str) -> Option<&str> {
        self.0.iter().rev().find_map(|file| file.content.text_at(name))
    }

    /// The documents of the files that can be parsed.
    pub fn documents(&self) -> impl DoubleEndedIterator<Item = &patrolint_model::syntax::tree::Node> + Clone {
        self.0.iter().filter_map(|file| file.content.tree.as_ref().ok())
    }

    /// `citus.group`
    pub fn citus_group(&self) -> Option<u32> {
        let group =
            |file: &ConfigurationFile| python::int(&file.content.tree.as_ref().ok()?.at(&["citus", "group"])?.value);
        self.0.iter().rev().find_map(group).and_then(|group| u32::try_from(group).ok())
    }
}

impl ConfigurationFile {
    /// Whether it is the same file, read a second time.
    fn is_same(&self, other: &Self) -> bool {
        let is_whole = self.content.filled_in.is_none();
        is_whole && self.name == other.name && self.content.text == other.content.text
    }
}

fn are_of_one_node(files: &[(usize, ConfigurationFile)]) -> bool {
    let contents = || files.iter().map(|(_, file)| &file.content);
    let is_line =
        |line: &str, name: &str| line.strip_prefix(name).is_some_and(|rest| rest.trim_start().starts_with(':'));
    let has = |content: &&Configuration, name: &str| match &content.tree {
        Ok(tree) => tree.get(name).is_some(),
        Err(_) => content.text.lines().any(|line| is_line(line, name)),
    };
    let is_told_once = |name: &str| contents().filter(|content| has(content, name)).count() <= 1;
    files.iter().any(|(_, file)| file.is_recognised)
        && contents().all(|content| content.filled_in.is_none())
        && is_told_once("name")
        && is_told_once("scope")
}

impl LocalConfiguration {
    /// One file as it stands, with the names in it.
    pub fn of_file(source: SourceId, document: Option<Node>, error: Option<YamlError>) -> Self {
        let text = |name: &str| document.as_ref()?.get(name)?.as_str().map(str::to_owned);
        let (node, scope) = (text("name"), text("scope"));
        let made_of = MadeOf::OneFile;
        let (container, pod, pinned, settings_versions) = Default::default();
        Self {
            source,
            node,
            scope,
            document,
            error,
            made_of,
            environment: None,
            cluster: None,
            container,
            pod,
            pinned,
            settings_versions,
        }
    }

    /// The files that it is made of, in the order in which Patroni reads them; `None`: it is started without any.
    pub fn files(&self) -> Option<&[Self]> {
        match &self.made_of {
            MadeOf::OneFile => Some(std::slice::from_ref(self)),
            MadeOf::FileAndEnvironment(file) => Some(std::slice::from_ref(file)),
            MadeOf::Files(files) => Some(files),
            MadeOf::NoFile => None,
        }
    }

    /// Whether a key that is not in it is missing. It may come from elsewhere if another program completes the file, if a container is
    /// started with it, or if the file has no name and lacks the scope or the DCS, which the environment then supplies.
    pub fn is_whole(&self, sources: &SourceMap) -> bool {
        let has = |name: &&str| self.document.as_ref().is_some_and(|document| document.get(name).is_some());
        let has_identity = || has(&"name") || has(&"scope") && DCS_SECTIONS.iter().any(has);
        match &self.environment {
            Some(environment) => environment.is_whole(),
            None => sources.get(self.source).is_whole() && has_identity(),
        }
    }

    /// Whether its container has a variable of Patroni whose value no file holds.
    pub fn has_unknown_variables(&self, sources: &SourceMap) -> bool {
        let mut spans = self.environment.iter().flat_map(|it| it.variables()).map(|variable| variable.span);
        self.container.is_some() && spans.any(|span| sources.get(span.source).is_filled_in(span.start, span.end))
    }

    /// What Patroni is started with to read it.
    pub fn start(&self) -> Start {
        match self.made_of {
            MadeOf::OneFile | MadeOf::FileAndEnvironment(_) => Start::File,
            MadeOf::Files(_) => Start::Directory,
            MadeOf::NoFile => Start::Environment,
        }
    }

    /// The configuration that Patroni makes of the files of a directory, of which `source` is the first.
    pub fn of_files(source: SourceId, files: Vec<Self>) -> Self {
        let nowhere =
            Node { value: Value::Mapping(Mapping::default()), span: Span::new(source, 0, 0), style: Style::Plain };
        let error = files.iter().find_map(|file| file.error.clone());
        let mappings =
            files.iter().filter_map(|file| file.document.as_ref()).filter(|file| file.as_mapping().is_some());
        let document = mappings.cloned().reduce(over).unwrap_or(nowhere);
        let node = files.iter().rev().find_map(|file| file.node.clone());
        let made_of = MadeOf::Files(files);
        let document = error.is_none().then_some(document);
        Self { node, scope: None, made_of, ..Self::of_file(source, document, error) }.named()
    }

    /// The same as the only file of a directory.
    pub(crate) fn into_directory(self) -> Self {
        match self.made_of {
            MadeOf::OneFile => Self::of_files(self.source, vec![self]),
            _ => self,
        }
    }

    /// The configuration of a daemon that is started with an environment, and with these files if there are any.
    ///
    /// Source: patroni/config.py, `Config.__init__` and `_load_config_file`, 4.1.5.
    ///
    /// Variables on which Patroni raises an exception are left out.
    pub fn with_environment(files: Option<Self>, environment: Environment, version: PatroniVersion) -> Self {
        let variables = environment.tree(version).ok();
        let mut configuration = match files {
            Some(file) if matches!(file.made_of, MadeOf::OneFile) => {
                let made_of = MadeOf::FileAndEnvironment(Box::new(file.clone()));
                Self { made_of, ..Self::of_files(file.source, vec![file]) }
            }
            Some(files) => files,
            None => Self { made_of: MadeOf::NoFile, ..Self::of_file(environment.source(), None, None) },
        };
        let whole = environment.document().filter(|_| matches!(configuration.made_of, MadeOf::NoFile));
        match whole {
            Some(Ok(document)) if python::truthy(&document.value) => configuration.document = Some(document.clone()),
            Some(Err(error)) => configuration.error = Some(error.clone()),
            _ if configuration.error.is_some() => {}
            _ => configuration.document = configuration.document.into_iter().chain(variables).reduce(over),
        }
        configuration.environment = Some(environment);
        configuration.named()
    }

    /// The files alone; `None`: there are none.
    pub fn without_environment(&self) -> Option<Self> {
        match &self.made_of {
            MadeOf::OneFile => Some(self.clone()),
            MadeOf::FileAndEnvironment(file) => Some((**file).clone()),
            MadeOf::Files(files) => Some(Self::of_files(self.source, files.clone())),
            MadeOf::NoFile => None,
        }
    }

    /// Adds this number to the ids of its sources.
    pub(crate) fn renumber(&mut self, by: u32) {
        self.source = self.source.renumbered(by);
        self.document.iter_mut().for_each(|document| document.renumber(by));
        self.pod.iter_mut().for_each(|(span, _)| span.renumber(by));
        self.error.iter_mut().for_each(|error| error.span.renumber(by));
        self.environment.iter_mut().for_each(|environment| environment.renumber(by));
        match &mut self.made_of {
            MadeOf::OneFile | MadeOf::NoFile => {}
            MadeOf::FileAndEnvironment(file) => file.renumber(by),
            MadeOf::Files(files) => files.iter_mut().for_each(|file| file.renumber(by)),
        }
    }

    /// Name and scope from the document.
    fn named(mut self) -> Self {
        let text = |name: &str| self.document.as_ref()?.get(name)?.as_str().map(str::to_owned);
        let (node, scope) = (text("name"), text("scope"));
        self.scope = scope;
        self.node = node.or(self.node);
        self
    }
}

/// A document with another over it.
pub(crate) fn over(mut one: Node, other: Node) -> Node {
    if let (Value::Mapping(known), Value::Mapping(more)) = (&mut one.value, other.value) {
        patch(known, more);
    }
    one
}

/// Puts the entries of a mapping over those of another; overridden entries are dropped.
///
/// Source: patroni/utils.py, `patch_config`, 4.1.5. What an alias repeats is a value of its own here.
fn patch(known: &mut Mapping, more: Mapping) {
    let more: Vec<_> = more.effective().cloned().collect();
    for entry in more {
        if entry.value.value == Value::Null {
            known.remove(&entry.key.value);
            continue;
        }
        match known.entry_mut(&entry.key.value) {
            None => known.entries.push(entry),
            Some(old) => match (&mut old.value.value, entry.value.value) {
                (Value::Mapping(known), Value::Mapping(more)) => patch(known, more),
                (one, other) if python::reads_alike(one, &other) => {}
                (_, value) => *old = Entry { value: Node { value, ..entry.value }, ..entry },
            },
        }
    }
}
