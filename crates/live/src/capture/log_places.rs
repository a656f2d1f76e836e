//! Where the logs of a member are on this host, by its configuration and its running processes.

pub(crate) mod etcd;

use std::path::{Path, PathBuf};

use regex::Regex;

use patrolint_formats::input::files::read_regular;
use patrolint_model::config::effective::{Section, Setting};
use patrolint_model::syntax::python;

use crate::capture::host;
use crate::capture::host::RunningPatroni;
use crate::client::journal::JournalQuery;
use crate::client::log_files;
use crate::client::log_files::{Destination, LogWriter};

/// A place that may have a program's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LogPlace {
    /// The files in a directory whose names begin like this, which includes the rotated ones.
    Files(PathBuf, String),
    /// The files that PostgreSQL writes with this `log_filename`, in a directory that other servers can use, too.
    SharedDirectory(PathBuf, LogFilename),
    /// The lines of the program with this tag in the files of syslog with this name.
    Syslog(&'static str, String),
    /// The journal, or the kernel's buffer.
    Journal(JournalQuery),
    /// The output of a process, which cannot be read for this reason.
    Unreadable(&'static str),
}

/// Where the log of one program is searched for. A host can run the same program for other clusters.
#[derive(Debug, Default)]
pub(crate) struct ProgramLogs {
    /// The first group has the known places, and the others the usual ones. A group is tried only if the earlier ones have no log.
    pub groups: Vec<Vec<LogPlace>>,
    /// Where the other running instances of the program write.
    of_others: Vec<LogPlace>,
    /// Whether syslog tells it from those.
    has_own_syslog_tag: bool,
}

impl ProgramLogs {
    pub(super) fn new(groups: Vec<Vec<LogPlace>>, of_others: Vec<LogPlace>) -> Self {
        Self { groups, of_others, has_own_syslog_tag: false }
    }

    fn known(&self) -> &[LogPlace] {
        self.groups.first().map_or(&[], Vec::as_slice)
    }

    /// Whether a usual place has the lines of another instance.
    pub(super) fn is_used_by_others(&self, place: &LogPlace) -> bool {
        match place {
            // Syslog has one tag for all instances, and the process IDs of the past are unknown.
            LogPlace::Syslog(..) => !self.of_others.is_empty() && !self.has_own_syslog_tag,
            _ => self.of_others.contains(place) && !self.known().contains(place),
        }
    }

    /// Whether a file is the log of another instance, or a rotated one. The longer name decides, as between `db.log` and `db.log.b`.
    pub(super) fn is_file_of_others(&self, file: &Path) -> bool {
        let best_match = |places: &[LogPlace]| places.iter().filter_map(|place| place.matched_length(file)).max();
        best_match(self.known()) < best_match(&self.of_others)
    }
}

impl LogPlace {
    /// The length of the name of this place, if a file has that name or is rotated from it.
    fn matched_length(&self, file: &Path) -> Option<usize> {
        let Self::Files(directory, name) = self else { return None };
        let rest = file.file_name()?.to_str()?.strip_prefix(name)?;
        let is_match = !rest.starts_with(char::is_alphanumeric) && log_files::is_same_path(directory, file.parent()?);
        is_match.then_some(name.len())
    }
}

/// A value of PostgreSQL's `log_filename`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LogFilename(String);

impl LogFilename {
    /// How the names of all its files begin. csvlog and jsonlog replace the ending `.log`.
    pub(super) fn prefix(&self) -> &str {
        self.0.split('%').next().unwrap_or_default().trim_end_matches(".log")
    }

    /// Matches the names of its files. Debian's `postgresql-15-main.log` begins like `postgresql-%Y.log`, but does not match.
    pub(super) fn pattern(&self) -> Option<Regex> {
        let mut parts = self.0.trim_end_matches(".log").split('%');
        let mut pattern = format!("^{}", regex::escape(parts.next()?));
        for part in parts {
            let mut letters = part.chars();
            pattern += match letters.next() {
                Some('Y' | 'G') => r"\d{4}",
                Some('a' | 'A' | 'b' | 'B') => r"\D+",
                Some('d' | 'H' | 'm' | 'M' | 'S' | 'y') => r"\d{2}",
                _ => ".*",
            };
            pattern += &regex::escape(letters.as_str());
        }
        Regex::new(&pattern).ok()
    }
}

/// A member as it is installed on this host.
#[derive(Debug)]
pub struct Installation {
    settings: Section,
    configuration: Option<PathBuf>,
    patroni: Option<LogWriter>,
    /// Where the Patroni processes of other members write.
    of_other_patronis: Vec<LogPlace>,
}

impl Installation {
    /// Looks for the Patroni that runs with the configuration at `path`, whose content is `settings`.
    pub fn of(path: Option<&str>, settings: Section) -> Self {
        let configuration = path.map(PathBuf::from);
        let (processes, readable) = (LogWriter::of_program("patroni"), host::running_patronis(&settings));
        let (is_alone, is_identified) = (processes.len() == 1, readable.iter().any(|it| it.is_own));
        let (mut patroni, mut of_other_patronis) = (None, Vec::new());
        for process in processes {
            let running = readable.iter().find(|it| it.process == process.process);
            let is_own = match is_identified {
                true => Some(running.is_some_and(|it| it.is_own)),
                false => is_started_with(&process, configuration.as_deref(), running, is_alone),
            };
            match is_own {
                Some(true) => _ = patroni.get_or_insert(process),
                Some(false) => {
                    let directory = running.and_then(|it| it.log_directory.clone());
                    of_other_patronis.extend(outputs_of(&process).chain(directory.map(patroni_log_in)));
                }
                None => {}
            }
        }
        Self { settings, configuration, patroni, of_other_patronis }
    }

    /// Whether the configuration is of another cluster than this one.
    pub(super) fn is_of_other_scope(&self, scope: Option<&str>) -> bool {
        let own = self.settings.get("scope").map(|own| python::str(&own.value()));
        own.zip(scope).is_some_and(|(own, scope)| own != scope)
    }

    /// The name of the member; `None`: the configuration is patronictl's.
    pub(crate) fn member(&self) -> Option<String> {
        self.settings.at(&["postgresql", "data_dir"])?;
        self.settings.get("name").map(|name| python::str(&name.value()))
    }

    /// Whether the member runs or has its data here. Its configuration alone can be a copy on a workstation.
    pub(super) fn is_here(&self) -> bool {
        self.patroni.is_some() || self.data_directory().is_some_and(|path| log_files::exists(&path))
    }

    /// Where Patroni's `log.dir` is.
    pub(super) fn patroni_log(&self) -> Option<ProgramLogs> {
        let place = patroni_log_in(self.path(&["log", "dir"])?);
        Some(ProgramLogs::new(vec![vec![place]], self.of_other_patronis.clone()))
    }

    /// Where Patroni's output goes. It has what the tools of PostgreSQL print, and the server's log unless that has a collector.
    pub(super) fn patroni_output(&self) -> ProgramLogs {
        // A postmaster keeps the output of the Patroni that started it, also after that has died.
        let of_postmaster = self.postmaster().into_iter().flat_map(|process| process.destinations());
        let of_postmaster = of_postmaster.filter(|it| matches!(it, Destination::File(_) | Destination::Unit(_)));
        let known = self.patroni.iter().flat_map(LogWriter::destinations).chain(of_postmaster);
        // Debian's patroni@.service is named after the configuration.
        let instance = self.configuration.as_deref().and_then(Path::file_stem).map(|stem| stem.to_string_lossy());
        let instance = instance.filter(|it| it != "patroni").map(|instance| format!("patroni@{instance}.service"));
        let unit = |name: String| LogPlace::Journal(JournalQuery::Units(vec![name]));
        let mut usual = vec![
            unit("patroni.service".to_owned()),
            LogPlace::Files("/var/log/patroni".into(), "patroni".to_owned()),
            LogPlace::Files("/var/log".into(), "patroni.log".to_owned()),
        ];
        // Nothing records where the output of a Patroni went that was started by hand and has died.
        usual.extend(self.configuration.iter().filter_map(|path| files_like(&path.with_file_name("patroni.log"))));
        let groups = vec![known.map(place_of).collect(), Vec::from_iter(instance.map(unit)), usual, syslog("patroni")];
        ProgramLogs::new(groups, self.of_other_patronis.clone())
    }

    /// Whether PostgreSQL writes its log to Patroni's output, as far as its files show.
    pub(super) fn postgresql_logs_to_output(&self) -> bool {
        let is_on = |value: String| matches!(&*value.to_lowercase(), "on" | "true" | "yes" | "1");
        // Without a collector, csvlog and jsonlog go to stderr, too.
        let has_stderr = self.parameter("log_destination").is_none_or(|it| !matches!(it.trim(), "syslog" | "eventlog"));
        // While the server runs, only its list of files counts, because the setting can wait for a restart.
        let is_configured = self.postmaster().is_none() && self.parameter("logging_collector").is_some_and(is_on);
        has_stderr && !is_configured && self.data_directory().is_none_or(|data| current_logs(&data).is_empty())
    }

    /// Where PostgreSQL's own files are.
    pub(super) fn postgresql(&self) -> ProgramLogs {
        let data = self.data_directory().unwrap_or_default();
        let filename = LogFilename(self.parameter("log_filename").unwrap_or_else(|| "postgresql-%Y".to_owned()));
        let directory = data.join(self.parameter("log_directory").unwrap_or_else(|| "log".to_owned()));
        let configured = match directory.starts_with(&data) {
            true => LogPlace::Files(directory, filename.prefix().to_owned()),
            false => LogPlace::SharedDirectory(directory, filename),
        };
        let own = [configured].into_iter().chain(current_logs(&data)).collect();
        // This directory has the logs of all clusters on the host. Debian names them after /var/lib/postgresql/15/main.
        let last = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let debian = format!("postgresql-{}-{}.", last(data.parent().unwrap_or(&data)), last(&data));
        let usual = [debian, "postgresql.".to_owned()].map(|name| LogPlace::Files("/var/log/postgresql".into(), name));
        let mut groups = vec![own, usual.into()];
        let own_tag = self.parameter("syslog_ident").filter(|tag| tag != "postgres");
        if self.parameter("log_destination").is_some_and(|it| it.contains("syslog")) {
            groups.push(syslog(own_tag.as_deref().unwrap_or("postgres")));
        }
        ProgramLogs { groups, of_others: logs_of_other_postmasters(&data), has_own_syslog_tag: own_tag.is_some() }
    }

    fn postmaster(&self) -> Option<LogWriter> {
        let text = small_file(&self.data_directory()?.join("postmaster.pid"))?;
        // After a crash the file stays, and another process can have the id.
        let process = LogWriter::of_pid(text.lines().next()?.trim().parse().ok()?)?;
        log_files::is_same_path(&process.directory()?, &self.data_directory()?).then_some(process)
    }

    /// A parameter of PostgreSQL, from the file that wins, or else from Patroni's configuration.
    fn parameter(&self, name: &str) -> Option<String> {
        let data = self.data_directory()?;
        let folder = self.path(&["postgresql", "config_dir"]).unwrap_or_else(|| data.clone());
        let files =
            [data.join("postgresql.auto.conf"), folder.join("postgresql.conf"), folder.join("postgresql.base.conf")];
        let in_file = |path: &PathBuf| small_file(path)?.lines().rev().find_map(|line| value_in(line, name));
        let local = || self.settings.at(&["postgresql", "parameters", name]).map(|it| python::str(&it.value()));
        files.iter().find_map(in_file).or_else(local)
    }

    fn data_directory(&self) -> Option<PathBuf> {
        self.path(&["postgresql", "data_dir"])
    }

    /// A path in the configuration. A relative one begins in Patroni's working directory.
    fn path(&self, route: &[&str]) -> Option<PathBuf> {
        let path = self.settings.at(route).and_then(Setting::as_str).filter(|path| !path.is_empty())?;
        Some(self.patroni.as_ref().and_then(LogWriter::directory).unwrap_or_default().join(path))
    }
}

/// Whether a Patroni has this configuration file, if no process has the member's settings; `None`: that cannot be told.
fn is_started_with(
    process: &LogWriter,
    configuration: Option<&Path>,
    running: Option<&RunningPatroni>,
    is_alone: bool,
) -> Option<bool> {
    let Some(argument) = process.arguments_of("patroni")?.first() else {
        // It has its configuration from the environment, which only its own user can read.
        return if running.is_some() { Some(false) } else { is_alone.then_some(true) };
    };
    let path = process.directory().unwrap_or_default().join(argument);
    let is_same = configuration.is_some_and(|own| log_files::is_same_path(own, &path));
    (is_same || path.is_absolute()).then_some(is_same)
}

fn patroni_log_in(directory: PathBuf) -> LogPlace {
    LogPlace::Files(directory, "patroni.log".to_owned())
}

/// The files that the collector of a server writes now. PostgreSQL removes this list when it stops.
fn current_logs(data_directory: &Path) -> Vec<LogPlace> {
    let text = small_file(&data_directory.join("current_logfiles")).unwrap_or_default();
    text.lines().filter_map(|line| files_like(&data_directory.join(line.split_once(' ')?.1))).collect()
}

/// Where the servers with another data directory write.
fn logs_of_other_postmasters(own_directory: &Path) -> Vec<LogPlace> {
    let mut places = Vec::new();
    for server in LogWriter::of_program("postgres") {
        let named = server.arguments.iter().skip_while(|argument| *argument != "-D").nth(1).map(PathBuf::from);
        let Some(directory) = server.directory().or(named) else { continue };
        if !log_files::is_same_path(&directory, own_directory) {
            places.extend(outputs_of(&server).chain(current_logs(&directory)));
        }
    }
    places
}

/// Where the kernel's messages are. A journal that is kept in memory has lost those before a reboot, so the files are read, too.
pub(super) fn kernel() -> ProgramLogs {
    let stored = vec![
        LogPlace::Journal(JournalQuery::Kernel),
        LogPlace::Syslog("kern.log", "kernel".to_owned()),
        LogPlace::Syslog("messages", "kernel".to_owned()),
    ];
    ProgramLogs::new(vec![stored, vec![LogPlace::Journal(JournalQuery::RingBuffer)]], Vec::new())
}

fn syslog(tag: &str) -> Vec<LogPlace> {
    ["syslog", "messages"].map(|name| LogPlace::Syslog(name, tag.to_owned())).into()
}

fn outputs_of(process: &LogWriter) -> impl Iterator<Item = LogPlace> + use<> {
    process.destinations().into_iter().map(place_of)
}

fn place_of(destination: Destination) -> LogPlace {
    let elsewhere =
        LogPlace::Unreadable("it goes to a pipe or a terminal; in a container, use docker logs or kubectl logs");
    match destination {
        Destination::File(path) => files_like(&path).unwrap_or(elsewhere),
        Destination::Unit(unit) => LogPlace::Journal(JournalQuery::Units(vec![unit])),
        Destination::Elsewhere => elsewhere,
        Destination::Denied => LogPlace::Unreadable("permission denied"),
    }
}

/// A file and its rotated predecessors.
fn files_like(path: &Path) -> Option<LogPlace> {
    let directory = path.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    Some(LogPlace::Files(directory.to_owned(), path.file_name()?.to_string_lossy().into_owned()))
}

fn small_file(path: &Path) -> Option<String> {
    const MAX_BYTES: u64 = 1 << 20;
    Some(String::from_utf8_lossy(&read_regular(path.to_str()?, MAX_BYTES).ok()?).into_owned())
}

/// The value that a line of `postgresql.conf` gives to a parameter.
fn value_in(line: &str, name: &str) -> Option<String> {
    let (own, rest) = line.trim_start().split_once(['=', ' ', '\t'])?;
    if !own.eq_ignore_ascii_case(name) {
        return None;
    }
    let rest = rest.trim_start_matches(['=', ' ', '\t']);
    let value = match rest.strip_prefix('\'') {
        Some(quoted) => quoted.split('\'').next(),
        None => rest.split([' ', '\t', '#']).next(),
    };
    value.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_other_instances_are_told_from_rotated_ones() {
        let place = |name: &str| LogPlace::Files("/logs".into(), name.to_owned());
        let logs = ProgramLogs::new(vec![vec![place("db1"), place("db.b")]], vec![place("db10"), place("db")]);
        for (name, is_of_others) in
            [("db1.1", false), ("db10", true), ("db10.1", true), ("db.b", false), ("db.1", true)]
        {
            assert_eq!(logs.is_file_of_others(&Path::new("/logs").join(name)), is_of_others, "{name}");
        }
    }

    #[test]
    fn a_usual_unit_and_syslog_are_left_to_the_instance_that_uses_them() {
        let unit = |name: &str| LogPlace::Journal(JournalQuery::Units(vec![name.to_owned()]));
        let logs = ProgramLogs::new(Vec::new(), vec![unit("etcd.service")]);
        assert!(logs.is_used_by_others(&unit("etcd.service")) && logs.is_used_by_others(&syslog("etcd")[0]));
        assert!(!logs.is_used_by_others(&unit("etcd-shop.service")));
        assert!(!ProgramLogs::default().is_used_by_others(&syslog("etcd")[0]));
    }
}
