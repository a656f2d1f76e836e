//! What makes the configuration of one node: its files and the environment of its daemon.

use std::collections::BTreeSet;
#[cfg(feature = "online")]
use std::io::{self, Write};

use clap::Args;

use patrolint_evidence::node_configuration::NodeConfiguration;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::overlay::Overlaid;
use patrolint_evidence::snapshot::{LocalConfiguration, Snapshot};

use crate::cli::Failure;
#[cfg(feature = "online")]
use patrolint_formats::input::RawFile;
use patrolint_formats::input::files;
use patrolint_formats::input::text;
use patrolint_formats::input::text::TextEncoding;
#[cfg(feature = "online")]
use patrolint_live::client::discovery;
#[cfg(feature = "online")]
use patrolint_live::client::discovery::DaemonEnvironment;
#[cfg(feature = "online")]
use patrolint_live::connection;
use patrolint_model::config::effective::Environment;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::{Mapping, Node};
use patrolint_model::version::PatroniVersion;

/// Options of the commands that read the configurations of nodes.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Input")]
pub struct ConfigurationOptions {
    /// Patroni's configuration file or directory.
    ///
    /// As in Patroni, all *.yml and *.yaml files of a directory form one node's configuration.
    #[arg(short, long = "config", alias = "config-file", value_name = "PATH")]
    config: Option<String>,

    /// Patroni's environment, as KEY=value lines.
    ///
    /// Patroni's variables are never taken from your shell.
    #[arg(long, value_name = "FILE")]
    env_file: Option<String>,

    /// The variables of the Patroni that was discovered; they take the place of `--env-file`.
    #[cfg(feature = "online")]
    #[arg(skip)]
    daemon_environment: Option<DaemonEnvironment>,

    /// Whether the lines at which YAML fails are left out.
    #[cfg(feature = "online")]
    #[arg(skip)]
    skips_broken_lines: bool,
}

impl ConfigurationOptions {
    /// These options if any is given, or else the configuration of the Patroni on this machine, which is then named on standard
    /// error.
    ///
    /// # Errors
    ///
    /// The user's: this machine has no configuration, or several.
    #[cfg(feature = "online")]
    pub fn or_discovered(&self) -> Result<Self, Failure> {
        if self.is_given() {
            return Ok(self.clone());
        }
        let found = discovery::discover()?;
        let _ = writeln!(io::stderr(), "using {}", patrolint_answer::document::terminal::printable(&found.to_string()));
        Ok(Self {
            config: found.path,
            env_file: None,
            daemon_environment: found.environment,
            skips_broken_lines: false,
        })
    }

    /// The same files without their broken lines; see [`connection::readable_part`].
    #[cfg(feature = "online")]
    pub fn readable_part(&self) -> Self {
        Self { skips_broken_lines: true, ..self.clone() }
    }

    /// Whether an option names the configuration, which is then the last one of the snapshot.
    pub fn names_one(&self) -> bool {
        self.config.is_some()
    }

    /// These options as words of a command line that works in any directory.
    #[cfg(feature = "online")]
    pub(super) fn words(&self) -> Vec<String> {
        let word = |(option, path): (&str, &Option<String>)| {
            Some(format!("{option}={}", std::path::absolute(path.as_ref()?).ok()?.display()))
        };
        [("--config", &self.config), ("--env-file", &self.env_file)].into_iter().filter_map(word).collect()
    }

    /// Whether `--env-file` is given.
    #[cfg(feature = "online")]
    pub fn has_env_file(&self) -> bool {
        self.env_file.is_some()
    }

    /// The path of `--env-file`.
    pub fn env_file(&self) -> Option<&str> {
        self.env_file.as_deref()
    }

    /// Whether the variables of the Patroni on this host are a part of it.
    #[cfg(feature = "online")]
    pub fn has_daemon_environment(&self) -> bool {
        self.daemon_environment.is_some()
    }

    /// The path of `-c`.
    pub fn path(&self) -> Option<&str> {
        self.config.as_deref()
    }

    /// Whether any option is given.
    pub fn is_given(&self) -> bool {
        #[cfg(feature = "online")]
        if self.daemon_environment.is_some() {
            return true;
        }
        self.config.is_some() || self.env_file.is_some()
    }

    /// Adds the configuration and the environment that the options name; `node` is the one that the environment is of.
    ///
    /// What leads to a live cluster may be patronictl's own configuration, which is none of a node.
    ///
    /// Gives back which configuration of the snapshot the options are about, if they are about one.
    ///
    /// # Errors
    ///
    /// The user's or the environment's: a file cannot be read, or it is undetermined which node has the environment.
    pub fn add_to(
        &self,
        snapshot: &mut Snapshot,
        is_live: bool,
        node: Option<&str>,
        given: Given,
    ) -> Result<Option<usize>, Failure> {
        let named = match &self.config {
            Some(path) => add_configuration(snapshot, path, is_live)?,
            None => None,
        };
        if is_live && snapshot.configurations.is_empty() {
            return Ok(named);
        }
        match self.environment(&mut snapshot.sources)? {
            Some(environment) => add_environment(snapshot, environment, given, named, node).map(Some),
            None => Ok(named),
        }
    }

    /// The documents of `-c` and the environment of `--env-file`, as they are.
    ///
    /// # Errors
    ///
    /// The user's or the environment's: a file cannot be read.
    #[cfg(feature = "online")]
    pub fn read(&self) -> Result<(Vec<RawFile>, Option<Environment>), Failure> {
        let mut files = self.config.as_deref().map(files::read_configuration).transpose()?.unwrap_or_default();
        if self.skips_broken_lines {
            files = files.iter().map(connection::readable_part).collect();
        }
        Ok((files, self.environment(&mut SourceMap::default())?))
    }

    fn environment(&self, sources: &mut SourceMap) -> Result<Option<Environment>, Failure> {
        #[cfg(feature = "online")]
        if let Some(daemon) = &self.daemon_environment {
            return Ok(Some(Environment::read(sources, &daemon.name, &daemon.text)));
        }
        self.env_file.as_deref().map(|name| read_environment(sources, name)).transpose()
    }
}

/// Options of a command that compares: each is given once for both sides, or twice, before and after.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Input")]
pub struct TwoConfigurations {
    /// Patroni's configuration; twice for old and new.
    ///
    /// As in Patroni, all *.yml and *.yaml files of a directory form one node's configuration.
    #[arg(short, long = "config", alias = "config-file", value_name = "PATH")]
    config: Vec<String>,

    /// Patroni's environment, as KEY=value lines; twice for old and new.
    ///
    /// Patroni's variables are never taken from your shell.
    #[arg(long, value_name = "FILE")]
    env_file: Vec<String>,
}

impl TwoConfigurations {
    /// The options for the first side, each of them there at most twice.
    ///
    /// # Errors
    ///
    /// The user's: an option is given more often.
    pub fn before(&self) -> Result<ConfigurationOptions, Failure> {
        for (option, given) in [("-c", &self.config), ("--env-file", &self.env_file)] {
            if 2 < given.len() {
                return Err(Failure::new(format!("{option} is given {} times", given.len()))
                    .with_help("give it once for both sides, or twice: before and after"));
            }
        }
        Ok(ConfigurationOptions {
            config: self.config.first().cloned(),
            env_file: self.env_file.first().cloned(),
            #[cfg(feature = "online")]
            daemon_environment: None,
            #[cfg(feature = "online")]
            skips_broken_lines: false,
        })
    }

    /// What the user names for the first side, and what for the second one.
    pub fn names(&self) -> [Vec<&str>; 2] {
        [0, 1].map(|side| {
            [&self.config, &self.env_file].iter().filter_map(|given| Some(given.get(side)?.as_str())).collect()
        })
    }

    /// Whether an option gives a separate configuration for the second side.
    pub fn tell_change(&self) -> bool {
        1 < self.config.len().max(self.env_file.len())
    }

    /// Whether `-c` is given.
    pub fn name_one(&self) -> bool {
        !self.config.is_empty()
    }

    /// Lays the configuration of the second side over the configuration `named` of the first one.
    ///
    /// # Errors
    ///
    /// The user's or the environment's: a file cannot be read, or its node is undetermined.
    pub fn change(
        &self,
        after: &mut Overlaid,
        before: &Snapshot,
        named: Option<usize>,
        given: Given,
    ) -> Result<(), Failure> {
        let Some(index) = named else {
            return match self.tell_change() {
                true => Err(Failure::new("cannot tell which node's configuration changes")
                    .with_help("name the node's configuration before the change with -c")),
                false => Ok(()),
            };
        };
        let mut environment = before.configurations[index].environment.clone();
        if let Some(path) = self.config.get(1) {
            let files = read_directory(&mut after.snapshot, path)?;
            let configuration = together(&mut after.snapshot.sources, files, path);
            after.replace_configuration(index, configuration);
        }
        if let Some(name) = self.env_file.get(1) {
            environment = Some(read_environment(&mut after.snapshot.sources, name)?);
            after.is_newer[index] = true;
        }
        if let Some(environment) = environment {
            let files = after.snapshot.configurations[index].without_environment();
            after.snapshot.configurations[index] = with_environment(&after.snapshot, files, environment, given);
        }
        Ok(())
    }
}

/// Gives the environment to the configuration `named`, or to the only one of the node; gives back which it is.
fn add_environment(
    snapshot: &mut Snapshot,
    environment: Environment,
    given: Given,
    named: Option<usize>,
    node: Option<&str>,
) -> Result<usize, Failure> {
    let is_asked = |configuration: &LocalConfiguration| node.is_none() || configuration.node.as_deref() == node;
    let asked = || (0..snapshot.configurations.len()).filter(|index| is_asked(&snapshot.configurations[*index]));
    if named.is_none() && 1 < asked().count() {
        let names: Vec<_> = snapshot.configurations.iter().filter_map(|known| known.node.clone()).collect();
        return Err(Failure::new("--env-file is for one node, but the input contains several")
            .with_help(format!("select its configuration with -c; the nodes are {}", names.join(", "))));
    }
    let place = named.or_else(|| asked().next());
    let files = place.map(|index| snapshot.configurations[index].clone());
    let configuration = with_environment(snapshot, files, environment, given);
    match place {
        Some(index) => {
            snapshot.configurations[index] = configuration;
            Ok(index)
        }
        None => {
            snapshot.configurations.push(configuration);
            Ok(snapshot.configurations.len() - 1)
        }
    }
}

fn with_environment(
    snapshot: &Snapshot,
    files: Option<LocalConfiguration>,
    environment: Environment,
    given: Given,
) -> LocalConfiguration {
    // The environment may hold the names of node and cluster, by which the release is found.
    let first = LocalConfiguration::with_environment(files.clone(), environment.clone(), PatroniVersion::newest());
    let release = NodeConfiguration::new(snapshot, &first, given).version;
    LocalConfiguration::with_environment(files, environment, release)
}

fn read_environment(sources: &mut SourceMap, name: &str) -> Result<Environment, Failure> {
    let mut text = String::new();
    for file in files::read_all(std::slice::from_ref(&name.to_owned()))? {
        let decoded = text::decode(&file.bytes);
        // A password in a guessed encoding would be another password.
        if matches!(decoded.encoding, TextEncoding::Guessed(_)) {
            return Err(Failure::new(format!("cannot read {name}: it is not UTF-8")));
        }
        text = decoded.text.into_owned();
    }
    Ok(Environment::read(sources, name, &text))
}

/// Reads a file, or the files of a directory that Patroni would read, as the configuration of one node, which is then the last
/// one of the snapshot; gives back which that is.
fn add_configuration(snapshot: &mut Snapshot, path: &str, may_be_of_none: bool) -> Result<Option<usize>, Failure> {
    let files = read_directory(snapshot, path)?;
    let is_of_a_node =
        |file: &LocalConfiguration| file.document.as_ref().is_none_or(|document| document.get("postgresql").is_some());
    if may_be_of_none && !files.iter().any(is_of_a_node) {
        return Ok(None);
    }
    let names: BTreeSet<&String> = files.iter().map(|file| &snapshot.sources.get(file.source).name).collect();
    let known = std::mem::take(&mut snapshot.configurations).into_iter();
    let known = known.filter(|known| !names.contains(&snapshot.sources.get(known.source).name));
    snapshot.configurations = known.collect();
    let configuration = together(&mut snapshot.sources, files, path);
    snapshot.configurations.push(configuration);
    Ok(Some(snapshot.configurations.len() - 1))
}

/// Drops this configuration if the member's host has sent its own file, and warns if the two differ.
pub(super) fn yield_to_own_file(snapshot: &mut Snapshot, index: usize) -> bool {
    let copy = &snapshot.configurations[index];
    let Some(node) = copy.node.as_deref() else { return false };
    let name = |file: &LocalConfiguration| &snapshot.sources.get(file.source).name;
    let is_own = |file: &&LocalConfiguration| {
        !std::ptr::eq(*file, copy)
            && file.scope == copy.scope
            && name(file).ends_with(&format!("/config/{node}/patroni.yml"))
    };
    let Some(own) = snapshot.configurations.iter().find(is_own) else { return false };
    // The values in the member's file are masked, so only a login shows that a password differs.
    let [ours, theirs] = [copy, own].map(|file| BTreeSet::from_iter(file.document.iter().flat_map(|it| keys(it, 2))));
    let has_old_password = snapshot.clusters.iter().any(|cluster| {
        cluster.probes.sql.iter().any(|(member, probe)| {
            probe.field("logins", "replication")["result"] == "password"
                && cluster.probes.replication_login(node, member) == Some("ok")
        })
    });
    let password = has_old_password.then_some("the replication password");
    if let Some(key) = ours.symmetric_difference(&theirs).next().map(String::as_str).or(password) {
        Failure::new(format!("{} is a stale copy: it differs from the file on {node} in {key}", name(copy)))
            .with_help("the member's own file was judged instead")
            .warn();
    }
    snapshot.configurations.remove(index);
    true
}

/// The routes of the keys down to this depth.
fn keys(node: &Node, depth: usize) -> Vec<String> {
    let entries = node.as_mapping().filter(|_| 0 < depth).into_iter().flat_map(Mapping::effective);
    let routes = entries.filter_map(|entry| {
        let key = entry.key.as_str()?;
        Some(
            keys(&entry.value, depth - 1)
                .into_iter()
                .map(move |below| format!("{key}.{below}"))
                .chain([key.to_owned()]),
        )
    });
    routes.flatten().collect()
}

/// The configuration that the files found at a path make.
fn together(sources: &mut SourceMap, mut files: Vec<LocalConfiguration>, path: &str) -> LocalConfiguration {
    match files.first().map(|first| first.source) {
        None => LocalConfiguration::of_files(sources.add(path, ""), files),
        Some(first) if files.len() == 1 && sources.get(first).name == path => files.remove(0),
        Some(first) => LocalConfiguration::of_files(first, files),
    }
}

fn read_directory(snapshot: &mut Snapshot, path: &str) -> Result<Vec<LocalConfiguration>, Failure> {
    let files = files::read_configuration(path)?;
    Ok(files.into_iter().map(|file| snapshot.read_configuration(file)).collect())
}
