//! What a restore and a major upgrade need to know: about each member: its paths, its settings and its archiver.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use patrolint_evidence::backups::ListedBackups;
use patrolint_evidence::node_configuration::{NodeConfiguration, nodes};
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_evidence::upkeep::Upkeep;
use patrolint_formats::postgres_layout::DataDirectories;
use patrolint_model::behaviour::Behaviours;
use patrolint_model::config::effective::{Section, Setting, dynamic_alone};
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::{python, tree};

/// The members of a cluster, also those of which only a configuration or a name is left.
pub(crate) struct RebuildFacts<'a> {
    pub cluster: &'a ClusterSnapshot,
    /// The effective configuration of each member. Without its file, that is the dynamic one.
    pub settings: BTreeMap<String, Section>,
    pub layouts: BTreeMap<String, MemberLayout>,
}

/// Where a member and its PostgreSQL are.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct MemberLayout {
    /// The host for ssh. null: the member's name.
    pub host: Option<String>,
    /// Its data directory and the directory of its configuration.
    pub directories: Option<DataDirectories>,
    /// The directory of its programs.
    pub bin_dir: Option<String>,
    /// The options with which psql logs in on its host.
    pub login: Vec<String>,
    /// The program pgbackrest and the options that name its configuration there. null: those of the plan's member.
    #[serde(default)]
    pub pgbackrest: Option<Vec<String>>,
    /// Its WAL directory, if that is outside the data directory and a new copy from Patroni would not use it.
    #[serde(default)]
    pub unkept_wal_dir: Option<String>,
    /// The files that name its paths.
    #[serde(default)]
    pub files: ConfigurationFiles,
}

/// The files that give a member's programs its paths, as its host shows them.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct ConfigurationFiles {
    /// Those of Patroni. There are none if it takes a path from its environment.
    pub patroni: Vec<String>,
    /// Those of pgBackRest that name the data directory.
    pub pgbackrest: Vec<String>,
    /// The value of `bin_dir` in Patroni's files.
    pub bin_dir: Option<String>,
    /// Who can replace the paths. null: no script can do that safely.
    pub editor: Option<FileEditor>,
}

/// The user who can write a member's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FileEditor {
    Postgres,
    Root,
}

impl MemberLayout {
    /// Its directories, or a word in capitals for them.
    pub fn known_directories(&self) -> DataDirectories {
        let unknown = || DataDirectories { data_dir: "DATA_DIR".to_owned(), config_dir: "DATA_DIR".to_owned() };
        self.directories.clone().unwrap_or_else(unknown)
    }

    /// Its directories after an upgrade between these majors, if they change.
    pub fn moved_directories(&self, old: u8, new: u8) -> Option<DataDirectories> {
        let present = self.directories.as_ref()?;
        Some(present.upgraded(old, new)).filter(|upgraded| upgraded != present)
    }
}

/// What archives the WAL.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Archiver {
    /// Nothing.
    None,
    /// pgBackRest.
    #[serde(rename = "pgbackrest")]
    PgBackRest(PgBackRest),
    /// WAL-G.
    #[serde(rename = "walg")]
    WalG,
    /// Another program.
    Other,
}

/// How a member runs pgBackRest.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct PgBackRest {
    /// The program, and the options that name its configuration.
    pub command: Vec<String>,
    /// The stanza.
    pub stanza: String,
    /// Whether backups are taken on another host.
    pub has_repository_host: bool,
}

impl<'a> RebuildFacts<'a> {
    pub fn of(snapshot: &Snapshot, cluster: &'a ClusterSnapshot, given: Given, named: &[&String]) -> Self {
        let upkeep = Upkeep::of_members(cluster, &snapshot.configurations);
        let names = BTreeSet::from_iter(upkeep.keys().chain(cluster.probes.hosts.keys()).chain(named.iter().copied()));
        let files = nodes(snapshot, given);
        let settings_of = |name: &String| {
            let own = files.iter().find(|node| node.name.as_ref() == Some(name)).and_then(|node| node.effective().ok());
            let member = NodeConfiguration::of_member(cluster, name, given);
            let effective =
                own.unwrap_or_else(|| dynamic_alone(member.dynamic, member.version, Behaviours::of(member.version)));
            (name.clone(), effective.settings)
        };
        let settings = BTreeMap::from_iter(names.into_iter().map(settings_of));
        let mut facts = Self { cluster, settings, layouts: BTreeMap::new() };
        let layout = |name: &String| facts.layout(name, upkeep.get(name).and_then(|it| it.host.clone()));
        facts.layouts = facts.settings.keys().map(|name| (name.clone(), layout(name))).collect();
        facts
    }

    /// The host counts first, then the running server, then the configuration.
    fn layout(&self, name: &str, host: Option<String>) -> MemberLayout {
        let path = |found: [Option<&str>; 4]| {
            let path = found.into_iter().flatten().find(|path| path.starts_with('/'))?;
            Some(path.trim_end_matches('/').to_owned())
        };
        let data_dir = path([
            self.host(name, "rebuild", "data_dir").as_str(),
            self.host(name, "disks", "data")["path"].as_str(),
            self.running(name, "data_directory"),
            self.configured(name, &["data_dir"]),
        ]);
        let config_dir = self.host(name, "rebuild", "config_dir").as_str().or(self.configured(name, &["config_dir"]));
        let installed = self.cluster.probes.sql.get(name).and_then(|it| it.field("installed", "bin_dir").as_str());
        let sockets = self.parameter(name, "unix_socket_directories").and_then(|it| it.split(',').next());
        let port = self.cluster.postgres_endpoint(name).map(|it| it.port.to_string());
        let login = [
            ("-h", sockets.map(str::trim).filter(|it| it.starts_with('/'))),
            ("-p", self.running(name, "port").or(port.as_deref()).filter(|port| *port != "5432")),
            ("-U", self.configured(name, &["authentication", "superuser", "username"]).filter(|it| *it != "postgres")),
        ];
        MemberLayout {
            host,
            directories: data_dir.map(|data_dir| DataDirectories {
                config_dir: path([config_dir, None, None, None]).unwrap_or_else(|| data_dir.clone()),
                data_dir,
            }),
            bin_dir: path([
                self.host(name, "binaries", "directory").as_str(),
                self.configured(name, &["bin_dir"]),
                installed,
                None,
            ]),
            login: login
                .into_iter()
                .filter_map(|(option, value)| Some([option, value?]))
                .flatten()
                .map(Into::into)
                .collect(),
            pgbackrest: self.pgbackrest_command(name),
            unkept_wal_dir: self.unkept_wal_dir(name).map(str::to_owned),
            files: ConfigurationFiles::deserialize(self.host(name, "rebuild", "files")).unwrap_or_default(),
        }
    }

    /// A field of a member's host; null if that was not read.
    pub fn host(&self, name: &str, section: &str, field: &str) -> &'a Value {
        self.cluster.probes.hosts.get(name).map_or(&Value::Null, |host| host.field(section, field))
    }

    /// A parameter of a member's running server.
    pub fn running(&self, name: &str, parameter: &str) -> Option<&'a str> {
        self.cluster.probes.sql.get(name)?.field("settings", parameter)["setting"].as_str()
    }

    /// The same, or else its text in Patroni's configuration.
    pub fn parameter(&self, name: &str, parameter: &str) -> Option<&str> {
        self.running(name, parameter).or_else(|| self.configured(name, &["parameters", parameter]))
    }

    /// A text below `postgresql` in a member's configuration.
    pub fn configured(&self, name: &str, route: &[&str]) -> Option<&str> {
        self.settings.get(name)?.get("postgresql")?.section()?.at(route).and_then(Setting::as_str)
    }

    /// `create_replica_methods` of a member, which is empty by default. Patroni also reads the older name.
    pub fn replica_methods(&self, name: &str) -> Vec<&str> {
        let at = |key: &str| self.settings.get(name)?.at(&["postgresql", key]).filter(|setting| setting.is_truthy());
        let setting = at("create_replica_methods").or_else(|| at("create_replica_method"));
        match setting.and_then(Setting::content_value) {
            Some(tree::Value::Sequence(methods)) => methods.iter().filter_map(Node::as_str).collect(),
            _ => Vec::new(),
        }
    }

    /// pg_basebackup puts the WAL into the data directory, unless Patroni gives it an option. That can be in a list or in a mapping.
    fn unkept_wal_dir(&self, name: &str) -> Option<&str> {
        let [data, wal] = ["data", "wal"].map(|directory| self.host(name, "disks", directory)["path"].as_str());
        let is_linked = !Path::new(wal?).starts_with(data?);
        let options = self.settings.get(name)?.at(&["postgresql", "basebackup"]).map(|it| python::str(&it.value()));
        let has_option = options.is_some_and(|text| text.contains("waldir"));
        let uses_basebackup = self.replica_methods(name).first().is_none_or(|method| *method == "basebackup");
        wal.filter(|_| is_linked && uses_basebackup && !has_option)
    }

    fn archive_command(&self, name: &str) -> Option<&str> {
        self.configured(name, &["parameters", "archive_command"])
    }

    /// The program and the options for its configuration in a member's `archive_command`, if that is known.
    fn pgbackrest_command(&self, name: &str) -> Option<Vec<String>> {
        // A capture masks what may be a secret in the configuration, and the host also knows the environment.
        if let Ok(command) = Vec::deserialize(self.host(name, "rebuild", "pgbackrest")) {
            return Some(command);
        }
        let command = self.archive_command(name)?;
        let program = command_words(command).find(|word| word.ends_with("/pgbackrest")).unwrap_or("pgbackrest");
        let files = ["--config", "--config-path", "--config-include-path"];
        let files = files.into_iter().filter_map(|name| Some(format!("{name}={}", option_value(command, name)?)));
        Some([program.to_owned()].into_iter().chain(files).collect())
    }

    /// What a member archives with. `listed` stands in for a command that is not known, or that hides its program in a script.
    pub fn archiver(&self, name: &str, listed: Option<&ListedBackups<'_>>) -> Archiver {
        let command = self.archive_command(name).unwrap_or_default();
        let entries = self.cluster.probes.hosts.get(name).and_then(|host| host.sections.get("archive")?.as_array());
        let mut entries = entries.into_iter().flatten();
        let stanza =
            option_value(command, "--stanza").or_else(|| entries.clone().find_map(|entry| entry["stanza"].as_str()));
        if let Some(stanza) = listed.and_then(|it| it.catalog.name.as_deref()).or(stanza) {
            return Archiver::PgBackRest(PgBackRest {
                command: self.pgbackrest_command(name).unwrap_or_else(|| vec!["pgbackrest".to_owned()]),
                stanza: stanza.to_owned(),
                has_repository_host: entries.any(|entry| entry["has_repository_host"] == true),
            });
        }
        let is_running = self.running(name, "archive_mode").is_some_and(|mode| mode != "off");
        match listed {
            Some(listed) if listed.is_walg => Archiver::WalG,
            _ if command.contains("wal-g") => Archiver::WalG,
            _ if is_running || !command.is_empty() && self.running(name, "archive_mode").is_none() => Archiver::Other,
            _ => Archiver::None,
        }
    }
}

fn command_words(command: &str) -> impl Iterator<Item = &str> {
    command.split_whitespace().map(|word| word.trim_matches(['"', '\'']))
}

fn option_value<'a>(command: &'a str, option: &str) -> Option<&'a str> {
    let joined = command_words(command).find_map(|word| word.strip_prefix(option)?.strip_prefix('='));
    let value = joined.or_else(|| command_words(command).skip_while(|word| *word != option).nth(1));
    value.map(|value| value.trim_matches(['"', '\'']))
}
