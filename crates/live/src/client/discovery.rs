//! Finds the configuration of the Patroni on this machine, for commands that are given none.

use std::path::{Path, PathBuf};
use std::{env, fmt, fs, io};

use patrolint_formats::input::files;

use crate::host::accounts::Account;
use crate::host::process::PatroniProcess;
use crate::host::systemctl::Unit;
use crate::host::{accounts, systemctl};

/// The variable in which patronictl looks for its configuration.
const VARIABLE: &str = "PATRONICTL_CONFIG_FILE";

/// Where installations keep the configuration, each with the file that shows that it is this kind of installation.
const USUAL_PATHS: [(&str, Option<&str>); 9] = [
    // RPM packages and autobase.
    ("/etc/patroni/patroni.yml", None),
    ("/etc/patroni/patroni.yaml", None),
    // Debian.
    ("/etc/patroni/config.yml", None),
    // Percona's packages.
    ("/etc/patroni/postgresql.yml", None),
    // Patroni's own example of a unit.
    ("/etc/patroni.yml", None),
    ("/etc/patroni.yaml", None),
    // Spilo.
    ("/run/postgres.yml", None),
    ("/home/postgres/postgres.yml", None),
    // Crunchy's operator starts Patroni with the directory.
    ("/etc/patroni", Some("~postgres-operator_cluster.yaml")),
];

/// patronictl's own configuration, below the user's directory of configurations.
const CTL_FILE: &str = "patroni/patronictl.yaml";

/// Parts of the names of users that run database servers.
const SERVICE_USERS: [&str; 4] = ["postgres", "patroni", "pgsql", "enterprisedb"];

const MAX_ENVIRONMENT_FILE_BYTES: u64 = 1 << 20;

/// A configuration that was found.
#[derive(Clone, Debug)]
pub struct Discovered {
    /// The file or directory; `None` if Patroni is configured by variables alone.
    pub path: Option<String>,
    /// Patroni's variables, if it has any.
    pub environment: Option<DaemonEnvironment>,
    /// What led to it.
    pub(crate) source: DiscoverySource,
}

/// The variables of a daemon. They may contain secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct DaemonEnvironment {
    /// What reports call it in place of a file name.
    pub name: String,
    /// The variables, in the format of systemd's `EnvironmentFile=`.
    pub text: String,
}

/// What led to a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DiscoverySource {
    /// `PATRONICTL_CONFIG_FILE` names it.
    Variable,
    /// The Patroni with this process number runs with it.
    Process(u32),
    /// This systemd unit starts Patroni with it.
    Unit(String),
    /// It is where installations usually keep it.
    UsualPath,
}

/// Why no configuration was chosen. The user has to name one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum DiscoveryError {
    /// These are equally likely.
    #[error("this machine has several Patroni configurations: {}", .0.join("; "))]
    #[diagnostic(help("select one with -c, or set PATRONICTL_CONFIG_FILE"))]
    Several(Vec<String>),
    /// These are the places that were tried.
    #[error("no Patroni configuration was found: {}", .0.join("; "))]
    #[diagnostic(help("name Patroni's or patronictl's configuration with -c, or the DCS with --dcs"))]
    NotFound(Vec<String>),
}

/// Looks at `PATRONICTL_CONFIG_FILE`, the running Patroni, its systemd unit and the usual paths, in this order.
///
/// # Errors
///
/// There is no configuration, or the first place that has one has several.
pub fn discover() -> Result<Discovered, DiscoveryError> {
    let mut tried = Vec::new();
    if let Some(path) = configuration_of_variable() {
        // Operators point the variable at the daemon's file, and pass the member's name and passwords in its environment.
        let is_same = |other: &String| fs::canonicalize(other).ok() == fs::canonicalize(&path).ok();
        let daemon = of_processes(&mut tried).into_iter().find(|found| found.path.as_ref().is_some_and(is_same));
        let environment = daemon.and_then(|daemon| daemon.environment);
        return Ok(Discovered { path: Some(path), environment, source: DiscoverySource::Variable });
    }
    tried.push(format!("{VARIABLE} is not set"));
    for search in [of_processes, of_units, of_usual_paths, of_patronictl] {
        let mut found = search(&mut tried);
        if 1 < found.len() {
            return Err(DiscoveryError::Several(found.iter().map(ToString::to_string).collect()));
        }
        if let Some(only) = found.pop() {
            return Ok(only);
        }
    }
    Err(DiscoveryError::NotFound(tried))
}

/// The path in `PATRONICTL_CONFIG_FILE`.
pub fn configuration_of_variable() -> Option<String> {
    env::var(VARIABLE).ok().filter(|path| !path.is_empty())
}

/// The configuration that a running Patroni was started with; `None` if patrolint's user may not see it.
pub(crate) fn of_process(patroni: &PatroniProcess) -> Option<Discovered> {
    let number = patroni.process.0;
    let path = match &patroni.command.configuration {
        Some(path) => Some(patroni.resolve(path)?.to_string_lossy().into_owned()),
        None => None,
    };
    let text = assignments(&patroni.process.variables().unwrap_or_default());
    Discovered::new(path, format!("/proc/{number}/environ"), text, DiscoverySource::Process(number))
}

fn of_processes(tried: &mut Vec<String>) -> Vec<Discovered> {
    let running = PatroniProcess::all();
    if running.is_empty() {
        tried.push("Patroni is not running".to_owned());
    }
    let mut found: Vec<Discovered> = Vec::new();
    for patroni in running {
        let number = patroni.process.0;
        let Some(user) = patroni.process.uid().map(Account::of) else { continue };
        if patroni.process.is_in_container() {
            tried.push(format!("the Patroni with process ID {number} runs in a container"));
        } else if !is_trusted(&user) {
            tried.push(format!("the Patroni with process ID {number} belongs to another user, {}", user.name));
        } else if let Some(new) = of_process(&patroni) {
            // As process 1 of a container, Patroni runs in a copy of itself.
            if !found.iter().any(|known| known.is_same_as(&new)) {
                found.push(new);
            }
        } else {
            tried.push(format!("only root and {} can see the configuration of process {number}", user.name));
        }
    }
    found
}

/// Any user can start a program named patroni, and its configuration decides which servers get our credentials.
fn is_trusted(user: &Account) -> bool {
    [0, accounts::own_uid()].contains(&user.uid) || SERVICE_USERS.iter().any(|name| user.name.contains(name))
}

fn of_units(tried: &mut Vec<String>) -> Vec<Discovered> {
    if !systemctl::is_booted() {
        return Vec::new();
    }
    let units = match systemctl::show(&systemctl::PATRONI_UNITS) {
        Ok(units) => units,
        Err(error) => {
            tried.push(error.to_string());
            return Vec::new();
        }
    };
    tried.push("no systemd unit starts Patroni with a configuration that exists".to_owned());
    units.iter().filter_map(of_unit).collect()
}

fn of_unit(unit: &Unit) -> Option<Discovered> {
    let directory = Path::new("/").join(unit.get("WorkingDirectory").trim_start_matches(['!', '-']));
    let path = unit.patroni_command()?.configuration.map(|path| directory.join(path));
    // Debian installs patroni.service also where only patroni@.service is used.
    if path.as_deref().is_some_and(|path| !may_exist(path)) {
        return None;
    }
    let mut text = assignments(&unit.variables());
    for file in unit.environment_files() {
        let bytes = files::read_regular(file, MAX_ENVIRONMENT_FILE_BYTES).unwrap_or_default();
        text = format!("{text}{}\n", String::from_utf8_lossy(&bytes));
    }
    let path = path.map(|path| path.to_string_lossy().into_owned());
    Discovered::new(
        path,
        format!("environment of {}", unit.name()),
        text,
        DiscoverySource::Unit(unit.name().to_owned()),
    )
}

fn of_usual_paths(tried: &mut Vec<String>) -> Vec<Discovered> {
    let mut paths: Vec<PathBuf> = Vec::new();
    for (path, mark) in USUAL_PATHS {
        let is_there = mark.map_or_else(|| Path::new(path).is_file(), |mark| Path::new(path).join(mark).is_file());
        let is_link_to_known = || paths.iter().any(|known| fs::canonicalize(known).ok() == fs::canonicalize(path).ok());
        if is_there && !is_link_to_known() {
            paths.push(path.into());
        }
    }
    match fs::read_dir("/etc/patroni") {
        // Debian's pg_createconfig_patroni names the file after the cluster, as in 16-main.yml.
        Ok(entries) if paths.is_empty() => {
            let is_of_cluster = |name: &str| name.starts_with(|it: char| it.is_ascii_digit()) && name.ends_with(".yml");
            let entries = entries.flatten().filter(|entry| is_of_cluster(&entry.file_name().to_string_lossy()));
            paths.extend(entries.map(|entry| entry.path()));
            paths.sort();
        }
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            tried.push("this user may not read /etc/patroni".to_owned());
        }
        _ => {}
    }
    let files: Vec<&str> = USUAL_PATHS.iter().filter(|(_, mark)| mark.is_none()).map(|(path, _)| *path).collect();
    tried.push(format!("none of {} was found", files.join(", ")));
    paths.iter().map(|path| Discovered::at_usual_path(path)).collect()
}

/// Source: patroni/ctl.py, `CONFIG_FILE_PATH`, 4.1.5.
fn of_patronictl(tried: &mut Vec<String>) -> Vec<Discovered> {
    let directory = env::var_os("XDG_CONFIG_HOME").filter(|it| !it.is_empty()).map(PathBuf::from);
    let Some(directory) = directory.or_else(|| Some(env::home_dir()?.join(".config"))) else { return Vec::new() };
    let path = directory.join(CTL_FILE);
    tried.push(format!("{} was not found", path.display()));
    if path.is_file() { vec![Discovered::at_usual_path(&path)] } else { Vec::new() }
}

fn may_exist(path: &Path) -> bool {
    path.try_exists().unwrap_or(true)
}

/// Patroni's variables among these, as lines of an environment file.
fn assignments(variables: &[(String, String)]) -> String {
    let is_name = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let own = variables.iter().filter(|(name, _)| name.starts_with("PATRONI_") && is_name(name));
    own.map(|(name, value)| format!("{name}=\"{}\"\n", value.replace('\\', "\\\\").replace('"', "\\\""))).collect()
}

impl Discovered {
    /// `None` if there is neither a file nor a variable of Patroni.
    fn new(path: Option<String>, name: String, text: String, source: DiscoverySource) -> Option<Self> {
        let environment = text.contains("PATRONI_").then_some(DaemonEnvironment { name, text });
        (path.is_some() || environment.is_some()).then_some(Self { path, environment, source })
    }

    fn at_usual_path(path: &Path) -> Self {
        Self { path: Some(path.to_string_lossy().into_owned()), environment: None, source: DiscoverySource::UsualPath }
    }

    fn is_same_as(&self, other: &Self) -> bool {
        let text = |it: &Self| it.environment.as_ref().map(|environment| environment.text.clone());
        self.path == other.path && text(self) == text(other)
    }
}

impl fmt::Display for Discovered {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.path, &self.environment) {
            (Some(path), None) => write!(formatter, "{path}")?,
            (Some(path), Some(_)) => write!(formatter, "{path} and Patroni's environment variables")?,
            (None, _) => write!(formatter, "Patroni's environment variables")?,
        }
        match &self.source {
            DiscoverySource::Variable => write!(formatter, " (from {VARIABLE})"),
            DiscoverySource::Process(number) => write!(formatter, " (from the running Patroni, process {number})"),
            DiscoverySource::Unit(name) => write!(formatter, " (from the systemd unit {name})"),
            DiscoverySource::UsualPath => write!(formatter, " (found at a usual path)"),
        }
    }
}

impl fmt::Debug for DaemonEnvironment {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "DaemonEnvironment({})", self.name)
    }
}
