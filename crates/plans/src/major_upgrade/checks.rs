//! Checks the hosts and the configuration for a major upgrade, and chooses the options of initdb and pg_upgrade.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use patrolint_answer::claims::Claims;
use patrolint_answer::phrase::{listed, size};
use patrolint_evidence::snapshot::node::Node;
use patrolint_formats::postgres_layout::bin_dirs;
use patrolint_model::config::effective::{Section, Setting};
use patrolint_model::postgresql::parameter::{Fit, Parameter};
use patrolint_model::postgresql::server::{Lookup, Server};
use patrolint_model::postgresql::treatment::newest_supported_major;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::syntax::{python, tree};

use crate::rebuild::checks::{RebuildContext, texts};
use crate::rebuild::facts::Archiver;
use crate::rebuild::request::{TransferMode, UpgradeRequest};
use crate::rebuild::{Rebuild, RebuildWork, Upgrade};
use patrolint_model::claim::Claim::{
    Archiving, Configuration, Databases, Extensions, Members, Patroni, Programs, Space,
};

/// The first release of pgBackRest that reads each major of PostgreSQL.
///
/// Source: pgBackRest's release notes, 2.60.0.
const PGBACKREST_SINCE: [(u8, [u32; 3]); 7] = [
    (13, [2, 30, 0]),
    (14, [2, 34, 0]),
    (15, [2, 39, 0]),
    (16, [2, 46, 0]),
    (17, [2, 53, 1]),
    (18, [2, 55, 0]),
    (19, [2, 59, 2]),
];

/// The parameters that name libraries.
const PRELOADING: [&str; 4] =
    ["shared_preload_libraries", "session_preload_libraries", "local_preload_libraries", "archive_library"];

/// What the new server needs to take the old one's schema and logical slots. Patroni would start with initdb's limits where they
/// are higher, and then ask for a restart.
const NEEDED_BY_PG_UPGRADE: [&str; 9] = [
    "dynamic_library_path",
    "shared_preload_libraries",
    "wal_level",
    "max_replication_slots",
    "max_locks_per_transaction",
    "max_connections",
    "max_worker_processes",
    "max_wal_senders",
    "max_prepared_transactions",
];

/// The checks of one upgrade.
pub(super) struct UpgradeCheck<'a> {
    pub context: &'a RebuildContext<'a>,
    request: &'a UpgradeRequest,
    pub leader: &'a str,
    pub old: u8,
    pub new: u8,
    pub checks: Claims,
}

/// What needs a shared library.
#[derive(Clone, PartialEq, Eq, strum::Display)]
enum LibraryUser {
    #[strum(to_string = "extension {0}")]
    Extension(String),
    #[strum(to_string = "{0}")]
    Parameter(&'static str),
    /// The functions in this database.
    #[strum(to_string = "functions in {0}")]
    Functions(String),
    #[strum(to_string = "slot {0}")]
    Slot(String),
}

impl RebuildContext<'_> {
    /// Plans the upgrade of this leader from the major `old`. `new_findings` are those that the rules have only for the new version.
    pub(crate) fn upgrade(
        &self,
        request: &UpgradeRequest,
        leader: &str,
        old: u8,
        new_findings: &[Problem],
    ) -> (Rebuild, Claims) {
        let (new, mut checks) = (request.version.major(), Claims::default());
        checks.require(&[Programs, Extensions, Patroni, Configuration, Databases, Space, Members]);
        let mut check = UpgradeCheck { context: self, request, leader, old, new, checks };
        let archiver = self.facts.archiver(leader, self.cluster().listed_backups(Some(leader)).as_ref());
        for finding in new_findings {
            check.checks.add_finding(Configuration, finding.severity, finding);
        }
        for name in self.members() {
            check.check_patroni(name);
            check.check_files(name);
            if name != leader {
                check.check_replica_methods(name);
            }
        }
        check.check_installations();
        check.check_space();
        check.check_archiver(&archiver);
        check.check_catalogs();
        let upgrade = Upgrade {
            old,
            new,
            mode: request.mode,
            bin_dirs: self.members().map(|name| (name.clone(), check.bin_dir(name))).collect(),
            install_user: check.fact("install_user").as_str().unwrap_or("postgres").to_owned(),
            initdb: check.initdb_options(),
            parameters: check.parameters_of_new_server(),
            dropped_parameters: check.dropped_parameters(),
            loses_subscriptions: check.loses_subscriptions(),
            has_extensions: check.unread_catalogs().is_some() || self.of_leader("extensions").next().is_some(),
            files_to_edit: check.files_to_edit(),
            followers: self.followers(),
        };
        if upgrade.shrinks_lock_table() {
            let message =
                format!("on PostgreSQL {new}, the same max_locks_per_transaction holds about half as many locks");
            check.checks.warn(Configuration, message, "double it in the dynamic configuration before the upgrade");
        }
        if upgrade.initdb.is_none() && self.cluster().operator().is_none() {
            let fact = "the encoding, the locale and the checksums of the cluster, which initdb needs".to_owned();
            let help = "plan with --online as a superuser, or add a capture with --thorough";
            check.checks.lack(Databases, fact, help);
        }
        let mut checks = check.checks;
        (self.rebuild(leader, Some(leader), archiver, RebuildWork::Upgrade(upgrade), &mut checks), checks)
    }
}

impl<'a> UpgradeCheck<'a> {
    /// A field of the leader's section `upgrade`.
    pub(super) fn fact(&self, field: &str) -> &'a Value {
        self.context.facts.cluster.probes.sql.get(self.leader).map_or(&Value::Null, |it| it.field("upgrade", field))
    }

    /// The new version on a member's host. The outer `None`: the host does not show it.
    fn installation(&self, member: &str) -> Option<Option<&'a Value>> {
        let mut all = self.context.facts.host(member, "rebuild", "installations").as_array()?.iter();
        let found = all.find(|it| it["major"] == self.new);
        match &self.request.bin_dir {
            Some(named) => found.filter(|it| it["directory"] == named.trim_end_matches('/')).map(Some),
            None => Some(found),
        }
    }

    /// A member whose host was not read gets the directory of another one.
    fn bin_dir(&self, member: &str) -> String {
        let found = |name: &str| Some(self.installation(name)??["directory"].as_str()?.to_owned());
        let is_unread = self.installation(member).is_none();
        let found = found(member).or_else(|| self.context.members().filter(|_| is_unread).find_map(|name| found(name)));
        let present = self.context.facts.layouts[member].bin_dir.as_deref();
        self.request.bin_dir.clone().or(found).unwrap_or_else(|| bin_dirs(present, self.old, self.new).remove(0))
    }

    fn check_patroni(&mut self, member: &str) {
        let release = Node::of(Some(self.context.cluster()), Some(member), None, self.context.given).release.value();
        match release.and_then(|release| Some((release, newest_supported_major(release)?))) {
            None => self.checks.unread(Patroni, format!("the Patroni of {member} is not known")),
            Some((release, major)) if major < self.new => self.checks.block(
                Patroni,
                format!("Patroni {release} on {member} supports PostgreSQL only up to {major}"),
                "upgrade Patroni first, with the steps of patrolint plan upgrade",
            ),
            Some(_) => {}
        }
    }

    /// Patroni drops the parameters that a version lacks from its own file. Those in other files keep the server from starting.
    fn check_files(&mut self, member: &str) {
        let probe = self.context.cluster().probes.sql.get(member);
        let Some(settings) = probe.and_then(|probe| probe.sections.get("file_settings")?.as_object()) else {
            return self.checks.unread(Configuration, format!("PostgreSQL on {member} was not read as a superuser"));
        };
        for (name, entry) in settings.iter().filter(|(_, entry)| entry["file"] != "postgresql.conf") {
            let value = entry["setting"].as_str().filter(|value| *value != "(set)");
            if let Some(fault) = self.parameter_fault(name, value) {
                let place = format!("{}:{}", entry["file"].as_str().unwrap_or_default(), entry["line"]);
                let help = if place.starts_with("postgresql.auto.conf") {
                    format!("run ALTER SYSTEM RESET {name} there")
                } else {
                    "remove that line".to_owned()
                };
                self.checks.block(Configuration, format!("{place} on {member} sets {name}, {fault}"), help);
            }
        }
    }

    /// The running values of what pg_upgrade needs, and what Patroni's configuration sets for the new version only.
    fn parameters_of_new_server(&self) -> BTreeMap<String, String> {
        let facts = &self.context.facts;
        let running = NEEDED_BY_PG_UPGRADE.into_iter().filter_map(|name| {
            Some((name.to_owned(), facts.running(self.leader, name).filter(|it| !it.is_empty())?.to_owned()))
        });
        let is_new = |name: &str| {
            Parameter::find(name, PostgresVersion::of_major(self.old)).is_none()
                && matches!(Server::of_version(self.request.version).lookup(name), Lookup::Found(_))
        };
        running.chain(self.configured_parameters(self.leader).filter(|(name, _)| is_new(name))).collect()
    }

    /// The parameters in Patroni's own file that the new version refuses.
    fn dropped_parameters(&self) -> Vec<String> {
        let mut dropped = BTreeSet::new();
        for member in self.context.members() {
            let probe = self.context.cluster().probes.sql.get(member);
            let written =
                probe.and_then(|probe| probe.sections.get("file_settings")?.as_object()).into_iter().flatten();
            let written = written.map(|(name, entry)| {
                (name.clone(), entry["setting"].as_str().filter(|value| *value != "(set)").map(str::to_owned))
            });
            let configured = self.configured_parameters(member).map(|(name, value)| (name, Some(value)));
            let refused = written
                .chain(configured)
                .filter(|(name, value)| self.parameter_fault(name, value.as_deref()).is_some());
            dropped.extend(refused.map(|(name, _)| name));
        }
        dropped.into_iter().collect()
    }

    fn configured_parameters(&self, member: &str) -> impl Iterator<Item = (String, String)> {
        let section = self.context.facts.settings[member].at(&["postgresql", "parameters"]).and_then(Setting::section);
        let entries = section.into_iter().flat_map(Section::iter).filter(|(_, setting)| !setting.is_null());
        entries.filter_map(|(name, setting)| Some((python::str(name), python::str(setting.content_value()?))))
    }

    /// Why the new version refuses a parameter that the old one has.
    pub(super) fn parameter_fault(&self, name: &str, value: Option<&str>) -> Option<String> {
        Parameter::find(name, PostgresVersion::of_major(self.old))?;
        match Server::of_version(self.request.version).lookup(name) {
            Lookup::Absent => Some(format!("which PostgreSQL {} does not have", self.new)),
            Lookup::Found(definition) => {
                let value = tree::Value::String(value?.into());
                let was_valid =
                    Parameter::find(name, PostgresVersion::of_major(self.old))?.kind.fit(&value) == Fit::Fits;
                (was_valid && definition.kind.fit(&value) != Fit::Fits)
                    .then(|| format!("whose value PostgreSQL {} refuses", self.new))
            }
            Lookup::Unknown => None,
        }
    }

    /// Members that lack the same thing share a blocker.
    fn check_installations(&mut self) {
        let (new, mut lacking) = (self.new, BTreeMap::<_, Vec<String>>::new());
        for name in self.context.members() {
            let mut lack = |claim, severity, what: String, help: String| {
                lacking.entry((claim, severity, what, help)).or_default().push(name.clone())
            };
            let Some(found) = self.installation(name) else {
                let is_read = self.context.facts.host(name, "rebuild", "installations").is_array();
                for claim in [Programs, Extensions] {
                    if is_read {
                        self.checks.unread(claim, "patrolint does not read the directory of --bin-dir")
                    } else {
                        self.checks.unread_host(claim, name)
                    }
                }
                continue;
            };
            let Some(found) = found else {
                let help = format!("install it in {}, or name its directory with --bin-dir", self.bin_dir(name));
                lack(Programs, Severity::Error, format!("PostgreSQL {new} is not installed"), help);
                self.checks.unread(Extensions, format!("{name} lacks the new version"));
                continue;
            };
            let install = format!("install its package for PostgreSQL {new}");
            for program in texts(&found["missing_programs"]) {
                lack(
                    Programs,
                    Severity::Error,
                    format!("the program {program} of PostgreSQL {new} is missing"),
                    install.clone(),
                );
            }
            let version = found["version"].as_str().and_then(|text| text.parse::<PostgresVersion>().ok());
            let wanted = self.request.version;
            if let Some(version) =
                version.filter(|it| it.major() != new || wanted.with_minor().is_some() && *it != wanted)
            {
                let severity = if version.major() == new { Severity::Warning } else { Severity::Error };
                let what =
                    format!("{} has PostgreSQL {}", self.bin_dir(name), version.with_minor().unwrap_or_default());
                lack(Programs, severity, what, "install the version that you want to run".to_owned());
            }
            for path in texts(&found["taken"]).filter(|_| name == self.leader).chain(found["taken_data_dir"].as_str()) {
                let help =
                    format!("move it away; if a package has created a cluster there, use pg_dropcluster {new} main");
                lack(Space, Severity::Error, format!("the upgrade needs the path {path}, which is in use"), help);
            }
            if !found["libraries"].is_array() {
                self.checks.unread(Extensions, format!("the libraries on {name} were not found"));
                continue;
            }
            let needed = self.libraries(name);
            let missing = needed.iter().filter(|(library, _)| !texts(&found["libraries"]).any(|it| it == *library));
            for (library, user) in missing.clone() {
                let what = format!("the library {library} ({user}) is missing for PostgreSQL {new}");
                lack(Extensions, Severity::Error, what, format!("{install}, or remove what uses it"));
            }
            for extension in
                self.context.of_leader("extensions").filter_map(|it| it["name"].as_str()).collect::<BTreeSet<_>>()
            {
                let is_named = missing.clone().any(|(_, user)| *user == LibraryUser::Extension(extension.to_owned()));
                if found["extensions"].is_array() && !is_named && !texts(&found["extensions"]).any(|it| it == extension)
                {
                    let what = format!(
                        "the extension {extension} is missing for PostgreSQL {new}, so a dump could not be restored"
                    );
                    lack(Extensions, Severity::Warning, what, install.clone());
                }
            }
        }
        for ((claim, severity, what, help), members) in lacking {
            self.checks.add(claim, severity, format!("on {}, {what}", listed(&members)), help);
        }
    }

    /// The libraries that a member loads from `$libdir`, each with what needs it.
    fn libraries(&self, member: &str) -> BTreeMap<String, LibraryUser> {
        let mut libraries = BTreeMap::new();
        let mut add = |library: &str, user: LibraryUser| {
            let name = library.trim().trim_matches('"').trim_start_matches("$libdir/").trim_end_matches(".so");
            if !name.is_empty() && !name.contains('/') {
                libraries.entry(name.to_owned()).or_insert(user);
            }
        };
        for extension in self.context.of_leader("extensions") {
            let user = LibraryUser::Extension(extension["name"].as_str().unwrap_or_default().to_owned());
            texts(&extension["libraries"]).for_each(|library| add(library, user.clone()));
        }
        for parameter in PRELOADING {
            let pending = self.context.facts.configured(member, &["parameters", parameter]);
            let list = pending.or_else(|| self.context.facts.running(member, parameter)).unwrap_or_default();
            list.split(',').for_each(|library| add(library, LibraryUser::Parameter(parameter)));
        }
        for functions in self.context.of_leader("upgrade_objects").filter(|it| it["kind"] == "library") {
            let user = LibraryUser::Functions(functions["database"].as_str().unwrap_or_default().to_owned());
            texts(&functions["names"]).for_each(|library| add(library, user.clone()));
        }
        for slot in self.context.of_leader("slots") {
            add(
                slot["plugin"].as_str().unwrap_or_default(),
                LibraryUser::Slot(slot["name"].as_str().unwrap_or_default().to_owned()),
            );
        }
        libraries
    }

    /// The replicas get their copy in place of their old data, so only the leader needs room.
    fn check_space(&mut self) {
        let leader = self.leader;
        let found = self.installation(leader).flatten().map(|it| &it["beside"]);
        let beside = found.unwrap_or_else(|| self.context.facts.host(leader, "rebuild", "beside"));
        let Some((volumes, path)) = self.context.volumes(leader).zip(beside["path"].as_str()) else {
            return self.checks.unread_host(Space, leader);
        };
        if beside["is_writable"] == false {
            let message = format!("the new data directory cannot be created in {path} on {leader}");
            self.checks.block(Space, message, format!("let the user of PostgreSQL write to {path}"));
        }
        if beside["is_same_volume"] == false {
            let message = format!(
                "{path} on {leader} is on another volume than the data, so the new data directory would be there, too"
            );
            self.checks.block(Space, message, "keep the data in a folder of their volume, such as MOUNT/data");
        }
        for (name, (used, free)) in volumes.iter().filter(|_| self.request.mode == TransferMode::Copy) {
            if free < used {
                let path = self.context.facts.host(leader, "disks", name)["path"].as_str().unwrap_or(name);
                let message =
                    format!("a copy needs {} beside {path} on {leader}, but only {} is free", size(*used), size(*free));
                self.checks.block(Space, message, "make room, or plan with --mode link");
            }
        }
    }

    fn check_archiver(&mut self, archiver: &Archiver) {
        let cluster = self.context.cluster();
        if cluster.listed_backups(None).is_none_or(|listed| listed.catalog.newest.is_none()) {
            let message = "the input shows no backup to go back to after the point of no return".to_owned();
            self.checks.warn(Members, message, "take a backup before you begin");
        }
        if !matches!(archiver, Archiver::PgBackRest(_)) {
            return;
        }
        let since = PGBACKREST_SINCE.iter().find(|(major, _)| *major == self.new).map(|(_, since)| since);
        for name in self.context.members() {
            let version = cluster
                .probes
                .tools_of("pgbackrest")
                .find(|it| it["member"] == name.as_str())
                .and_then(|it| it["version"].as_str());
            let Some((version, since)) = version.zip(since) else {
                self.checks
                    .unread(Archiving, format!("check that pgBackRest on {name} supports PostgreSQL {}", self.new));
                continue;
            };
            let numbers = version.split('.').map_while(|part| part.parse().ok()).chain([0, 0]).take(3);
            if numbers.lt(*since) {
                let help = format!(
                    "install pgBackRest {}.{}.{} or newer on all members and the repository host",
                    since[0], since[1], since[2]
                );
                self.checks.block(
                    Archiving,
                    format!("pgBackRest {version} on {name} does not support PostgreSQL {}", self.new),
                    help,
                );
            }
        }
    }

    /// The new cluster has to equal the old one in these.
    fn initdb_options(&self) -> Option<Vec<String>> {
        let template = self.fact("template");
        let text = |field: &str| template[field].as_str();
        let running = |name: &str| self.context.facts.running(self.leader, name);
        let mut options = vec![
            format!("--encoding={}", text("encoding")?),
            format!("--lc-collate={}", text("collate")?),
            format!("--lc-ctype={}", text("ctype")?),
        ];
        match (text("provider"), text("locale")) {
            (Some("i"), Some(locale)) => {
                options.extend(["--locale-provider=icu".to_owned(), format!("--icu-locale={locale}")]);
                options.extend(text("icu_rules").map(|rules| format!("--icu-rules={rules}")));
            }
            (Some("b"), Some(locale)) => {
                options.extend(["--locale-provider=builtin".to_owned(), format!("--builtin-locale={locale}")])
            }
            _ => {}
        }
        match running("data_checksums")? {
            "off" => options.extend((18 <= self.new).then(|| "--no-data-checksums".to_owned())),
            _ => options.push("--data-checksums".to_owned()),
        }
        // PostgreSQL 10 counts the size in pages.
        let bytes =
            running("wal_segment_size")?.parse::<u64>().ok()?.checked_mul(if self.old < 11 { 8192 } else { 1 })?;
        options.extend((bytes != 16 << 20).then(|| format!("--wal-segsize={}", bytes >> 20)));
        Some(options)
    }

    fn files_to_edit(&self) -> Vec<String> {
        let mut files = BTreeSet::new();
        for name in self.context.members() {
            let naming = |field| texts(self.context.facts.host(name, "rebuild", field));
            let layout = &self.context.facts.layouts[name];
            let moves = layout.moved_directories(self.old, self.new).is_some();
            let is_edited =
                |file: &&str| layout.files.editor.is_some() && layout.files.pgbackrest.iter().any(|it| it == file);
            files.extend(
                naming("naming_bin_dir").chain(naming("naming_data_dir").filter(|file| moves && !is_edited(file))),
            );
        }
        files.into_iter().map(str::to_owned).collect()
    }
}
