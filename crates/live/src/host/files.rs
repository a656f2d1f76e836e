//! The files and directories that Patroni and PostgreSQL need to start, and files that are in their way.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::accounts::Account;
use crate::host::disks;
use crate::host::node::{HostError, Node, SectionResult, list, read_text};
use crate::host::permissions::{Need, Problem, Usability, allows, examine, examine_or_parent};
use crate::host::postgresql_conf::{Parameters, main_file};

/// Directories that are often empty, so that cleanups remove them, and without which the server does not start.
const SUBDIRECTORIES: [&str; 4] = ["pg_notify", "pg_replslot", "pg_tblspc", "pg_twophase"];

/// Such directories without which the server starts, but every checkpoint fails.
const DECODING_DIRECTORIES: [&str; 2] = ["pg_logical/mappings", "pg_logical/snapshots"];

/// How many entries of the data directory are examined, breadth first. The upper levels are where people leave files.
const MAX_ENTRIES: usize = 1500;

const MAX_STRAY_FILES: usize = 5;

/// A path that is needed.
struct NeededPath {
    what: &'static str,
    path: PathBuf,
    need: Need,
    usability: Usability,
}

/// The section `files`: the paths that `postgresql` and `patroni` need when they start.
pub(crate) fn needed(node: &Node) -> SectionResult {
    let entries = |paths: Vec<NeededPath>| -> Value {
        paths.iter().map(|it| it.usability.entry(&node.account, it.what, &it.path, it.need)).collect()
    };
    Ok(Some(json!({"postgresql": entries(of_postgresql(node)?), "patroni": entries(of_patroni(node))})))
}

/// The directories of PostgreSQL's Unix sockets.
pub(crate) fn socket_directories(node: &Node, parameters: &Parameters) -> Vec<PathBuf> {
    if parameters.is_set("unix_socket_directories") {
        // A name that begins with @ is in the abstract namespace.
        let directories = parameters.elements("unix_socket_directories").filter(|name| !name.starts_with('@'));
        return directories.map(|name| node.data_dir.join(name)).collect();
    }
    // The default is compiled in.
    node.postmaster.iter().filter_map(|postmaster| postmaster.socket_directory.clone()).collect()
}

fn of_postgresql(node: &Node) -> Result<Vec<NeededPath>, HostError> {
    let account = &node.account;
    let data = NeededPath::new(account, "the data directory", node.data_dir.clone(), Need::Create);
    let data = NeededPath { usability: data.usability.and_then(|| private_directory(node)), ..data };
    // Patroni fills an empty directory with a copy of the leader.
    if node.data_dir.read_dir().is_ok_and(|mut entries| entries.next().is_none()) {
        return Ok(Vec::new());
    }
    if matches!(data.usability, Usability::Unusable(..)) {
        return Ok(vec![data]);
    }
    let main = NeededPath::new(account, "the configuration file", main_file(node), Need::Write).owned(account);
    let mut paths = vec![data, main];
    let mut add = |what, path: PathBuf, need| paths.push(NeededPath::new(account, what, path, need));
    add("the version file", node.data_dir.join("PG_VERSION"), Need::Read);
    add("the control file", node.data_dir.join("global/pg_control"), Need::Write);
    add("the WAL directory", disks::wal_directory(node), Need::Create);
    for name in SUBDIRECTORIES {
        add("the directory", node.data_dir.join(name), Need::Create);
    }
    for name in DECODING_DIRECTORIES {
        add("the decoding directory", node.data_dir.join(name), Need::Create);
    }
    for link in list(node.data_dir.join("pg_tblspc")) {
        add("the tablespace", disks::target(&link), Need::Create);
    }
    match Parameters::of(node) {
        Ok(parameters) => paths.extend(of_parameters(node, &parameters)),
        Err(error) if paths.iter().all(|it| !matches!(it.usability, Usability::Unusable(..))) => return Err(error),
        Err(_) => {}
    }
    paths.extend(password_file(node));
    Ok(paths)
}

fn of_parameters(node: &Node, parameters: &Parameters) -> Vec<NeededPath> {
    let account = &node.account;
    let mut paths = Vec::new();
    let mut add = |what, path: PathBuf, need| paths.push(NeededPath::new(account, what, path, need));
    for file in &parameters.included {
        add("the configuration file", file.clone(), Need::Read);
    }
    for directory in &parameters.missing_directories {
        add("the include_dir", directory.clone(), Need::Create);
    }
    // Patroni writes pg_hba.conf before each start if it has lines for it and the file is at its usual place.
    let usual = node.config_dir().join("pg_hba.conf");
    let hba = parameters.get("hba_file").map_or(usual.clone(), |path| node.data_dir.join(path));
    if hba == usual && node.settings.get("postgresql.pg_hba").is_some() {
        paths.push(NeededPath::created(account, "the hba_file", hba, Need::Write).owned(account));
    } else {
        add("the hba_file", hba, Need::Read);
    }
    // Patroni creates the socket directories of its own configuration (`ConfigHandler.check_directories`, 4.1.5).
    let is_created = node.settings.parameters.contains_key("unix_socket_directories");
    let needed = if is_created { NeededPath::created } else { NeededPath::new };
    let sockets = socket_directories(node, parameters).into_iter();
    paths.extend(sockets.map(|directory| needed(account, "the socket directory", directory, Need::Create)));
    if parameters.is_archiving() {
        // PostgreSQL creates it again at the start.
        let status = disks::wal_directory(node).join("archive_status");
        paths.push(NeededPath::created(account, "the archive status directory", status, Need::Create));
    }
    if let Some(directory) = disks::log_directory(node, parameters) {
        let files = log_files(node, parameters, &directory).into_iter().filter(|file| file.exists());
        let files = Vec::from_iter(files.map(|file| NeededPath::new(account, "the log file", file, Need::Write)));
        paths.push(NeededPath::created(account, "the log_directory", directory, Need::Create));
        paths.extend(files);
    }
    paths
}

/// The log files that the next start would open again, or else fail.
///
/// Source: PostgreSQL, `SysLogger_Start` and `logfile_getname`.
fn log_files(node: &Node, parameters: &Parameters, directory: &Path) -> BTreeSet<PathBuf> {
    let pattern = parameters.get("log_filename").unwrap_or("postgresql-%Y-%m-%d_%H%M%S.log");
    if ["%S", "%T", "%s"].into_iter().any(|seconds| pattern.contains(seconds)) {
        return BTreeSet::new();
    }
    let current = read_text(node.data_dir.join("current_logfiles")).unwrap_or_default();
    let current = current.lines().filter_map(|line| Some(node.data_dir.join(line.split_once(' ')?.1)));
    let fixed = (!pattern.contains('%')).then(|| directory.join(pattern));
    current.filter(|file| file.starts_with(directory)).chain(fixed).collect()
}

/// Patroni writes the file before it starts a replica.
fn password_file(node: &Node) -> Option<NeededPath> {
    node.settings.get("postgresql.authentication.replication.password")?;
    Some(NeededPath::created(&node.account, "the pgpass file", password_path(node)?, Need::Write).owned(&node.account))
}

/// The file in which Patroni keeps the replication password.
pub(crate) fn password_path(node: &Node) -> Option<PathBuf> {
    if node.settings.get("postgresql.pgpass").is_some() {
        return node.settings.path("postgresql.pgpass");
    }
    let home = node.process()?.variables()?.into_iter().find(|(name, _)| name == "HOME").map(|(_, home)| home);
    Some(Path::new(&home.or_else(|| node.account.home.clone())?).join("pgpass"))
}

fn of_patroni(node: &Node) -> Vec<NeededPath> {
    let account = &node.account;
    let mut paths = Vec::new();
    if let Some(patroni) = &node.settings.patroni {
        let program = patroni.command.program.as_ref().filter(|program| program.starts_with('/'));
        paths.extend(program.map(|path| NeededPath::new(account, "the program", path.into(), Need::Read)));
        let configuration = patroni.command.configuration.as_deref().and_then(|path| patroni.resolve(path));
        let is_yaml = |path: &PathBuf| path.extension().is_some_and(|it| it == "yml" || it == "yaml");
        let files = match configuration {
            Some(path) if path.is_dir() => list(path).into_iter().filter(is_yaml).collect(),
            path => Vec::from_iter(path),
        };
        paths
            .extend(files.into_iter().map(|path| NeededPath::new(account, "the configuration file", path, Need::Read)));
    }
    if let Some(directory) = node.settings.path("log.dir") {
        let file = NeededPath::created(account, "the log file", directory.join("patroni.log"), Need::Write);
        paths.push(file);
    }
    paths
}

/// Source: PostgreSQL, `checkDataDir`; before version 11 the group may have no access either.
fn private_directory(node: &Node) -> Usability {
    let Ok(metadata) = fs::metadata(&node.data_dir) else { return Usability::Unknown };
    let forbidden = if node.data_version().is_some_and(|major| major < 11) { 0o077 } else { 0o027 };
    if metadata.uid() != node.account.uid {
        Usability::Unusable(Problem::WrongOwner, node.data_dir.clone())
    } else if metadata.mode() & forbidden != 0 {
        Usability::Unusable(Problem::TooOpen, node.data_dir.clone())
    } else {
        Usability::Usable
    }
}

impl NeededPath {
    fn new(account: &Account, what: &'static str, path: PathBuf, need: Need) -> Self {
        Self { what, usability: examine(account, &path, need), path, need }
    }

    /// Patroni changes the mode of a file that it has written, which only the owner may do.
    ///
    /// Source: patroni/postgresql/config.py, `ConfigHandler.set_file_permissions` and `write_pgpass`, 4.1.5.
    fn owned(self, account: &Account) -> Self {
        let usability = self.usability.and_then(|| match fs::metadata(&self.path) {
            Ok(metadata) if metadata.uid() != account.uid => {
                Usability::Unusable(Problem::WrongOwner, self.path.clone())
            }
            _ => Usability::Usable,
        });
        Self { usability, ..self }
    }

    /// A path that is created if it is missing.
    fn created(account: &Account, what: &'static str, path: PathBuf, need: Need) -> Self {
        Self { what, usability: examine_or_parent(account, &path, need), path, need }
    }
}

/// The section `stray_files`: files in the data directory that `prevent_start`, and those that are `inaccessible` to its user.
pub(crate) fn stray(node: &Node) -> SectionResult {
    node.data_dir.read_dir().map_err(|error| HostError::of(&node.data_dir, &error))?;
    let major = node.data_version().unwrap_or(0);
    let mut prevent_start = Vec::new();
    let recovery = node.data_dir.join("recovery.conf");
    if 12 <= major && recovery.exists() {
        prevent_start.push(recovery.to_string_lossy().into_owned());
    }
    // A new copy has a label until its recovery has begun, and before version 15 a running backup has one too.
    let label = node.data_dir.join("backup_label");
    let started = node.postmaster.as_ref().and_then(|postmaster| postmaster.started);
    if 15 <= major && fs::metadata(&label).ok().zip(started).is_some_and(|(label, started)| started < label.ctime()) {
        prevent_start.push(label.to_string_lossy().into_owned());
    }
    Ok(Some(json!({"prevent_start": prevent_start, "inaccessible": inaccessible(node)})))
}

/// What pg_basebackup cannot read or pg_rewind cannot write.
fn inaccessible(node: &Node) -> Vec<Value> {
    let mut found = Vec::new();
    let mut directories = std::collections::VecDeque::from([node.data_dir.clone()]);
    let mut budget = MAX_ENTRIES;
    while let Some(directory) = directories.pop_front().filter(|_| 0 < budget) {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten().take(budget) {
            budget -= 1;
            let (path, Ok(metadata)) = (entry.path(), entry.metadata()) else { continue };
            if !metadata.is_dir() && !metadata.is_file() {
                continue;
            }
            let (read, write) = if metadata.is_dir() { (0o5, 0o7) } else { (0o4, 0o6) };
            let denial = [(Need::Read, read), (Need::Write, write)].into_iter().find_map(|(need, rights)| {
                let usability = allows(&node.account, &path, &metadata, rights);
                matches!(usability, Usability::Unusable(..)).then(|| usability.entry(&node.account, "", &path, need))
            });
            match denial {
                Some(entry) => found.push(entry),
                None if metadata.is_dir() => directories.push_back(path),
                None => {}
            }
        }
    }
    found.sort_by_key(|entry| (entry["need"] != "read", entry["path"].to_string()));
    found.truncate(MAX_STRAY_FILES);
    found
}
