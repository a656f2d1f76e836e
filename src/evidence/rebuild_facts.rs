//! What a restore and a major upgrade need to know: each member's paths, the backups, and the history of the timelines.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::evidence::node::Given;
use crate::evidence::node_configuration::{NodeConfiguration, nodes};
use crate::evidence::upkeep::Upkeep;
use crate::evidence::{ClusterSnapshot, Snapshot};
use crate::input::layout::DataDirectories;
use crate::model::config::effective::{Section, Setting};
use crate::model::typed_time::recorded_seconds;
use crate::parse::backups::{Catalog, integer};
use crate::parse::forms::psql;
use crate::parse::tree::{self, Node};

/// The members of a cluster, also those of which only a configuration or a name is left.
pub(crate) struct RebuildFacts<'a> {
    pub cluster: &'a ClusterSnapshot,
    /// The effective configuration of each member. Without its file, that is the dynamic one.
    pub settings: BTreeMap<String, Section>,
    pub layouts: BTreeMap<String, MemberLayout>,
}

/// Where a member and its PostgreSQL are.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct MemberLayout {
    /// The host for ssh. null: the member's name.
    pub host: Option<String>,
    /// Its data directory and the directory of its configuration.
    pub directories: Option<DataDirectories>,
    /// The directory of its programs.
    pub bin_dir: Option<String>,
    /// The options with which psql logs in on its host.
    pub login: Vec<String>,
}

/// What archives the WAL.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Archiver {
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
pub struct PgBackRest {
    /// The program, and the options that name its configuration.
    pub command: Vec<String>,
    /// The stanza.
    pub stanza: String,
    /// Whether backups are taken on another host.
    pub has_repository_host: bool,
}

/// The backups of one stanza or prefix, and where the list comes from.
pub(crate) struct ListedBackups<'a> {
    pub catalog: Catalog,
    pub is_walg: bool,
    /// The facts of its probe.
    pub source: &'a Value,
}

/// The end of one timeline.
#[derive(Clone, Debug)]
pub struct HistoryLine {
    /// The timeline.
    pub timeline: u32,
    /// Where the next one branches off.
    pub lsn: u64,
    /// Whether a restore to an earlier point made that one, and not a promotion at the end of the WAL.
    pub is_restore: bool,
    /// The time that this restore went back to, in seconds since 1970.
    pub target_time: Option<f64>,
    /// When the next one began, in seconds since 1970.
    pub ended_at: Option<f64>,
}

impl<'a> RebuildFacts<'a> {
    pub fn of(snapshot: &Snapshot, cluster: &'a ClusterSnapshot, given: Given, named: &[&String]) -> Self {
        let upkeep = Upkeep::of_members(cluster, &snapshot.configurations);
        let names = BTreeSet::from_iter(upkeep.keys().chain(cluster.probes.hosts.keys()).chain(named.iter().copied()));
        let files = nodes(snapshot, given);
        let settings_of = |name: &String| {
            let own = files.iter().find(|node| node.name.as_ref() == Some(name)).and_then(|node| node.effective().ok());
            let effective = own.or_else(|| NodeConfiguration::of_member(cluster, name, given).effective().ok());
            (name.clone(), effective.map(|it| it.settings).unwrap_or_default())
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

    /// `create_replica_methods` of a member, which is empty by default.
    pub fn replica_methods(&self, name: &str) -> Vec<&str> {
        let setting = self.settings.get(name).and_then(|it| it.at(&["postgresql", "create_replica_methods"]));
        match setting.and_then(Setting::content_value) {
            Some(tree::Value::Sequence(methods)) => methods.iter().filter_map(Node::as_str).collect(),
            _ => Vec::new(),
        }
    }

    /// What a member archives with. `listed` stands in for a command that is not known, or that hides its program in a script.
    pub fn archiver(&self, name: &str, listed: Option<&ListedBackups<'_>>) -> Archiver {
        let command = self.configured(name, &["parameters", "archive_command"]).unwrap_or_default();
        let words = Vec::from_iter(command.split_whitespace().map(|word| word.trim_matches(['"', '\''])));
        let option = |option: &str| {
            let joined = words.iter().find_map(|word| word.strip_prefix(option)?.strip_prefix('='));
            let value = joined.or_else(|| words.iter().skip_while(|word| **word != option).nth(1).copied());
            value.map(|value| value.trim_matches(['"', '\'']))
        };
        let entries = self.cluster.probes.hosts.get(name).and_then(|host| host.sections.get("archive")?.as_array());
        let mut entries = entries.into_iter().flatten();
        let stanza = option("--stanza").or_else(|| entries.clone().find_map(|entry| entry["stanza"].as_str()));
        if let Some(stanza) = listed.and_then(|it| it.catalog.name.as_deref()).or(stanza) {
            let program = words.iter().find(|word| word.ends_with("/pgbackrest")).map_or("pgbackrest", |word| word);
            let files = ["--config", "--config-path", "--config-include-path"];
            let files = files.into_iter().filter_map(|name| Some(format!("{name}={}", option(name)?)));
            return Archiver::PgBackRest(PgBackRest {
                command: [program.to_owned()].into_iter().chain(files).collect(),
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

impl ClusterSnapshot {
    /// Its system identifier: from the DCS, or else from the data directories if they agree.
    pub(crate) fn system_id(&self) -> Option<&str> {
        let stored = self.dcs.as_ref().and_then(|dcs| Some(dcs.keys.get("initialize")?.value.0.as_str()));
        let of_hosts = self.probes.hosts.values().filter_map(|host| host.field("rebuild", "system_id").as_str());
        let of_hosts = BTreeSet::from_iter(of_hosts);
        stored.filter(|it| !it.is_empty()).or(of_hosts.first().filter(|_| of_hosts.len() == 1).copied())
    }

    /// The list of backups that fits best: one of this cluster, and then one that was read on this member's host.
    pub(crate) fn listed_backups(&self, member: Option<&str>) -> Option<ListedBackups<'_>> {
        let lists = ["pgbackrest", "walg"].into_iter().flat_map(|kind| {
            self.probes.tools_of(kind).flat_map(move |source| {
                let catalogs = Vec::<Catalog>::deserialize(&source["catalogs"]).unwrap_or_default();
                catalogs.into_iter().map(move |catalog| ListedBackups { catalog, is_walg: kind == "walg", source })
            })
        });
        lists.max_by_key(|ListedBackups { catalog, source, .. }| {
            let is_own = self.system_id().is_some_and(|id| catalog.system_ids.contains(id));
            let is_named = catalog.name.as_ref() == Some(&self.scope);
            (is_own, is_named, source["member"].as_str() == member, catalog.newest.as_ref().map(|it| it.finished_at))
        })
    }

    /// The timeline of the leader.
    pub(crate) fn leader_timeline(&self) -> Option<u32> {
        let leader = self.leader()?;
        let stated = [self.own_answer(leader), self.member_key(leader)].into_iter().flatten();
        stated.filter_map(|it| integer(it.get("timeline")?)?.try_into().ok()).next()
    }

    /// The key `/history`.
    pub(crate) fn timeline_history(&self) -> Vec<HistoryLine> {
        let lines = self.key_json("history").and_then(Node::as_sequence).unwrap_or_default();
        lines.iter().filter_map(|line| HistoryLine::of_key(line.as_sequence()?)).collect()
    }
}

impl HistoryLine {
    /// Reads a line of a history file.
    pub fn of_file(line: &str) -> Option<Self> {
        let mut fields = line.splitn(3, '\t');
        Some(Self::new(fields.next()?.parse().ok()?, psql::lsn(fields.next()?)?.try_into().ok()?, fields.next()?, None))
    }

    fn of_key(fields: &[Node]) -> Option<Self> {
        let [timeline, lsn, reason, rest @ ..] = fields else { return None };
        let timeline = u32::try_from(integer(timeline)?).ok().filter(|it| *it < u32::MAX)?;
        Some(Self::new(timeline, integer(lsn)?, reason.as_str()?, rest.first().and_then(Node::as_str)))
    }

    /// Source: PostgreSQL, src/backend/access/transam/xlogrecovery.c, `getRecoveryStopReason`, 18.
    fn new(timeline: u32, lsn: u64, reason: &str, ended_at: Option<&str>) -> Self {
        let seconds = |text: &str| recorded_seconds(text.trim());
        Self {
            timeline,
            lsn,
            is_restore: reason.trim() != "no recovery target specified",
            target_time: reason.split_once(' ').and_then(|(_, time)| seconds(time)),
            ended_at: ended_at.and_then(seconds),
        }
    }
}
