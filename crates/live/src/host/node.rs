//! A member on this machine: its settings, and what several sections need to know about it.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde_json::{Value, json};

use patrolint_formats::input::files;

use crate::host::accounts::Account;
use crate::host::marks::mark;
use crate::host::process::{PatroniProcess, Process};
use crate::host::systemctl;
use crate::host::systemctl::{SystemctlError, Unit};

/// The largest text file that is read.
const MAX_FILE_BYTES: u64 = 4 << 20;

/// A section; `None` if this machine has no such thing.
pub(crate) type SectionResult = Result<Option<Value>, HostError>;

/// Why a section could not be read. The environment is to blame.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum HostError {
    /// patrolint's user lacks the right.
    #[error("cannot read {0}: permission denied; run patrolint as Patroni's user or as root")]
    Denied(PathBuf),
    /// The operating system refused for another reason.
    #[error("cannot read {0}: {1}")]
    Unreadable(PathBuf, io::ErrorKind),
    /// It is unknown where PostgreSQL is installed.
    #[error("PostgreSQL's programs were not found; set postgresql.bin_dir")]
    NoInstallation,
    /// systemd gave no answer.
    #[error(transparent)]
    Systemctl(#[from] SystemctlError),
    /// This section or an earlier one took more than so many seconds.
    #[error("the host was not read within {0} s; a file system may hang")]
    Timeout(u64),
}

/// What Patroni's configuration says about the machine. It may contain secrets.
#[derive(Clone, Default)]
pub(crate) struct NodeSettings {
    /// The settings by their route, such as `postgresql.data_dir`.
    pub values: BTreeMap<String, String>,
    /// PostgreSQL's parameters in the local configuration, which Patroni writes to `postgresql.conf` when it starts.
    pub parameters: BTreeMap<String, String>,
    /// The Patroni that runs with this configuration.
    pub patroni: Option<PatroniProcess>,
    /// The key for marks of secret values, if this host is compared with another.
    pub mark_key: Option<u128>,
    /// Whether what only a restore or a major upgrade needs is read, too.
    pub is_thorough: bool,
}

/// A member on this machine.
pub(crate) struct Node {
    /// Its configuration.
    pub settings: NodeSettings,
    /// Its data directory.
    pub data_dir: PathBuf,
    /// The user that Patroni and PostgreSQL run as.
    pub account: Account,
    /// Its postmaster, if PostgreSQL runs.
    pub postmaster: Option<Postmaster>,
    units: OnceCell<Result<Vec<Unit>, SystemctlError>>,
}

/// A running PostgreSQL server, as `postmaster.pid` describes it.
pub(crate) struct Postmaster {
    /// Its process.
    pub process: Process,
    /// When it started, in seconds since 1970.
    pub started: Option<i64>,
    /// The port that it listens on.
    pub port: Option<u16>,
    /// Its first directory of Unix sockets.
    pub socket_directory: Option<PathBuf>,
}

/// Services that a member depends on if they run on its machine.
pub(crate) const COMPANION_UNITS: [&str; 7] = [
    "etcd.service",
    "consul.service",
    "zookeeper.service",
    "haproxy.service",
    "pgbouncer.service",
    "keepalived.service",
    "vip-manager.service",
];

/// Services that set the clock.
pub(crate) const CLOCK_UNITS: [&str; 8] = [
    "chronyd.service",
    "chrony.service",
    "ntpd.service",
    "ntp.service",
    "ntpsec.service",
    "openntpd.service",
    "ntpd-rs.service",
    "systemd-timesyncd.service",
];

impl HostError {
    /// The error for a path that could not be read.
    pub fn of(path: &Path, error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::PermissionDenied => Self::Denied(path.to_owned()),
            kind => Self::Unreadable(path.to_owned(), kind),
        }
    }
}

/// The text of a regular file of moderate size.
///
/// # Errors
///
/// It cannot be read.
pub(crate) fn read_text(path: impl AsRef<Path>) -> Result<String, HostError> {
    let path = path.as_ref();
    let bytes = files::read_regular(&path.to_string_lossy(), MAX_FILE_BYTES);
    Ok(String::from_utf8_lossy(&bytes.map_err(|error| HostError::of(path, &error))?).into_owned())
}

/// The paths in a directory, sorted; none if it cannot be read.
pub(crate) fn list(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let mut paths: Vec<_> = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

impl NodeSettings {
    /// A setting, if it is set.
    pub fn get(&self, route: &str) -> Option<&str> {
        self.values.get(route).map(String::as_str)
    }

    /// A setting that is a path; `None` also if it is relative to a working directory that is unknown.
    pub fn path(&self, route: &str) -> Option<PathBuf> {
        self.resolve(self.get(route)?)
    }

    /// A path as Patroni would open it.
    pub fn resolve(&self, path: &str) -> Option<PathBuf> {
        match &self.patroni {
            Some(patroni) => patroni.resolve(path),
            None => path.starts_with('/').then(|| path.into()),
        }
    }

    /// The data directory. Without a running Patroni, a relative one is looked for where patrolint runs.
    pub fn data_dir(&self) -> Option<PathBuf> {
        self.path("postgresql.data_dir").or_else(|| std::path::absolute(self.get("postgresql.data_dir")?).ok())
    }
}

impl Postmaster {
    /// The server that runs in a data directory.
    pub fn of(data_dir: &Path) -> Option<Self> {
        let text = read_text(data_dir.join("postmaster.pid")).ok()?;
        let line = |index: usize| text.lines().nth(index).map(str::trim).filter(|line| !line.is_empty());
        let process = Process(line(0)?.parse().ok()?);
        // The file outlives a crash, and is copied with the directory.
        let is_running = match process.directory() {
            Some(directory) => fs::canonicalize(data_dir).is_ok_and(|own| own == directory),
            None => {
                process.read("cmdline").is_some_and(|line| line.contains("postgres") || line.contains("postmaster"))
            }
        };
        is_running.then(|| Self {
            process,
            started: line(2).and_then(|it| it.parse().ok()),
            port: line(3).and_then(|it| it.parse().ok()),
            socket_directory: line(4).map(|directory| data_dir.join(directory)),
        })
    }
}

impl Node {
    /// Looks for the member's server and user.
    pub fn new(settings: NodeSettings) -> Self {
        let data_dir = settings.data_dir().unwrap_or_default();
        let postmaster = Postmaster::of(&data_dir);
        // PostgreSQL refuses to run as root, so a Patroni of root is not what starts it.
        let patroni = settings.patroni.as_ref().map(|it| it.process).filter(|process| process.uid() != Some(0));
        let process = patroni.or(postmaster.as_ref().map(|it| it.process));
        // Where patrolint may not look, the nearest directory above tells the most.
        let owner = || data_dir.ancestors().find_map(|path| fs::metadata(path).ok()).map(|it| it.uid());
        let mut account = Account::of(process.and_then(Process::uid).or_else(owner).unwrap_or(0));
        // Containers and directory services give a process groups that /etc/group does not list.
        if let Some(groups) = process.map(Process::groups) {
            account.groups.get_or_insert_default().extend(groups);
        }
        Self { settings, data_dir, account, postmaster, units: OnceCell::new() }
    }

    /// The process whose environment and limits the next start of PostgreSQL inherits.
    pub fn process(&self) -> Option<Process> {
        self.settings.patroni.as_ref().map(|it| it.process).or(self.postmaster.as_ref().map(|it| it.process))
    }

    /// An entry with the mark of a value that has to be the same on all members.
    pub fn marked(&self, name: &str, value: &str) -> Option<Value> {
        Some(json!({"what": "mark", "name": name, "mark": mark(self.settings.mark_key?, name, value), "problem": null}))
    }

    /// The directory of `postgresql.conf`.
    pub fn config_dir(&self) -> PathBuf {
        self.settings.path("postgresql.config_dir").unwrap_or_else(|| self.data_dir.clone())
    }

    /// The major version of the data directory, such as `16`.
    pub fn data_version(&self) -> Option<u32> {
        read_text(self.data_dir.join("PG_VERSION")).ok()?.trim().split('.').next()?.parse().ok()
    }

    /// The unit in whose control group Patroni runs.
    pub fn running_unit(&self) -> Option<String> {
        let groups = self.settings.patroni.as_ref()?.process.read("cgroup")?;
        let unit = groups
            .lines()
            .filter(|line| line.contains("/system.slice/"))
            .find_map(|line| line.split('/').find(|part| part.ends_with(".service")));
        unit.map(str::to_owned)
    }

    /// The units that matter to a member; `None` on a machine without systemd.
    ///
    /// # Errors
    ///
    /// systemd gives no answer.
    pub fn units(&self) -> Result<Option<&[Unit]>, HostError> {
        if !systemctl::is_booted() {
            return Ok(None);
        }
        let units = self.units.get_or_init(|| {
            let running = self.running_unit();
            let mut names: Vec<&str> = running.as_deref().into_iter().collect();
            names.extend(systemctl::PATRONI_UNITS.iter().chain(&COMPANION_UNITS).chain(&CLOCK_UNITS));
            names.extend(["postgresql.service", "postgresql*.service"]);
            systemctl::show(&names)
        });
        Ok(Some(units.as_deref().map_err(|error| *error)?))
    }

    /// The unit that starts this member's Patroni.
    ///
    /// # Errors
    ///
    /// systemd gives no answer.
    pub fn patroni_unit(&self) -> Result<Option<&Unit>, HostError> {
        let units = self.units()?.unwrap_or_default();
        let is_patroni = |unit: &&Unit| unit.name().contains("patroni") || unit.patroni_command().is_some();
        let running = self.running_unit();
        if let Some(unit) = units.iter().filter(is_patroni).find(|unit| Some(unit.name()) == running.as_deref()) {
            return Ok(Some(unit));
        }
        let Some(patroni) = &self.settings.patroni else {
            let mut candidates: Vec<&Unit> = units.iter().filter(is_patroni).collect();
            if 1 < candidates.len() {
                // Debian installs patroni.service also where only patroni@.service is used.
                let is_absent = |path: String| matches!(Path::new(&path).try_exists(), Ok(false));
                candidates
                    .retain(|unit| !unit.patroni_command().and_then(|it| it.configuration).is_some_and(is_absent));
            }
            return Ok(if let [only] = candidates[..] { Some(only) } else { None });
        };
        let own = patroni.command.configuration.as_deref().and_then(|path| patroni.resolve(path));
        Ok(units
            .iter()
            .find(|unit| unit.patroni_command().is_some_and(|it| it.configuration.map(PathBuf::from) == own)))
    }
}
