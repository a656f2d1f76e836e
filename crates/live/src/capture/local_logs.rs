//! Collects the logs of a period on this host, and notes every place that was tried.

use std::collections::HashSet;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use regex::Regex;

use patrolint_formats::capture_additions::{LogSource, NOT_A_LOG};
use patrolint_formats::input::files::reason;

use crate::capture::log_excerpt::{Excerpt, Period, Selection};
use crate::capture::log_places::{Installation, LogPlace, ProgramLogs};
use crate::capture::logs::{MemberLogs, PERMISSION_DENIED, is_log};
use crate::capture::{Picture, Target, log_places};
use crate::client::clock::Stopwatch;
use crate::client::deadline::Deadline;
use crate::client::journal;
use crate::client::journal::JournalQuery;
use crate::client::log_files::LogFile;

/// How long the logs of one program are read.
const LIMIT: Duration = Duration::from_secs(15);

/// The most files of one program.
const MAX_FILES: usize = 50;

/// Why a usual place is not read.
const OF_OTHERS: &str = "another instance on this host writes there";

/// A program whose log is collected.
#[derive(Clone, Copy, Debug)]
struct LoggingProgram {
    name: &'static str,
    /// How its files begin in the capture. `diagnose` takes files with such names in one folder to be of one member.
    stem: &'static str,
    max_bytes: usize,
}

const PATRONI: LoggingProgram = LoggingProgram { name: "Patroni", stem: "patroni", max_bytes: 3 << 20 };
const OUTPUT: LoggingProgram = LoggingProgram { name: "Patroni", stem: "patroni.out", max_bytes: 5 << 20 };
const POSTGRESQL: LoggingProgram = LoggingProgram { name: "PostgreSQL", stem: "postgresql", max_bytes: 5 << 20 };
const ETCD: LoggingProgram = LoggingProgram { name: "etcd", stem: "etcd", max_bytes: 2 << 20 };
const KERNEL: LoggingProgram = LoggingProgram { name: "kernel", stem: "kernel", max_bytes: 1 << 20 };

struct Collector<'a> {
    period: &'a Period,
    deadline: Deadline,
    logs: MemberLogs,
    /// The files that were read, so that one with two writers is stored once.
    seen: HashSet<PathBuf>,
}

/// The search for the logs of one program.
struct Search {
    program: LoggingProgram,
    places: ProgramLogs,
    /// Whether the place that is tried is only a usual one.
    is_guessing: bool,
    watch: Stopwatch,
    limit_ms: u64,
    bytes_left: usize,
    files: usize,
    /// Whether a log was read, even if it has no line in the period.
    is_found: bool,
    /// Whether a log has lines in the period that are missing.
    is_incomplete: bool,
}

/// Collects the logs of the target's member on this host, of its etcd and of the kernel. They still have their secrets.
pub fn collect(
    installation: &Installation,
    target: &Target,
    picture: &Picture,
    period: &Period,
    deadline: Deadline,
) -> MemberLogs {
    // With --scope, the configuration can be only the way to the DCS.
    let member = installation.member().filter(|_| !installation.is_of_other_scope(target.scope.as_deref()));
    let mut collector =
        Collector { period, deadline, logs: MemberLogs::new(member.clone(), period), seen: HashSet::new() };
    let is_member = member.is_some() && installation.is_here();
    if is_member {
        collector.add_member(installation);
    } else {
        collector.logs.sources.missing.push(match member {
            Some(_) => "its Patroni and its data directory are not on this host".to_owned(),
            None => "the configuration is not that of a member of this cluster".to_owned(),
        });
    }
    let etcd = log_places::etcd::logs(&target.dcs, &listed_dcs_servers(picture));
    let has_etcd = etcd.is_some_and(|places| collector.search(ETCD, places).is_found);
    // What the kernel of a workstation says would only mislead.
    if is_member || has_etcd {
        collector.search(KERNEL, log_places::kernel());
    }
    collector.logs
}

/// The URLs of the servers that the DCS has listed.
fn listed_dcs_servers(picture: &Picture) -> Vec<String> {
    let Some(folder) = picture.cluster_folders().pop() else { return Vec::new() };
    let document = picture.json(&folder, "dcs/servers.json");
    let servers = document["servers"].as_array().into_iter().flatten();
    servers.filter_map(|server| server["endpoint"].as_str()).map(str::to_owned).collect()
}

impl Collector<'_> {
    fn add_member(&mut self, installation: &Installation) {
        let own = installation.patroni_log().map(|places| self.search(PATRONI, places));
        let output = self.search(OUTPUT, installation.patroni_output());
        let separate;
        let postgresql = if output.is_found && installation.postgresql_logs_to_output() {
            // Only the files of a collector that was turned off in the period can add something.
            let mut places = installation.postgresql();
            places.groups.truncate(1);
            self.search(POSTGRESQL, places);
            self.logs.sources.sources.retain(|source| source.program != POSTGRESQL.name || source.file.is_some());
            &output
        } else {
            separate = self.search(POSTGRESQL, installation.postgresql());
            &separate
        };
        for (name, search) in [(PATRONI.name, own.as_ref().unwrap_or(&output)), (POSTGRESQL.name, postgresql)] {
            if !search.is_found {
                self.logs.sources.missing.push(format!("no log of {name} could be read"));
            } else if search.is_incomplete {
                self.logs.sources.missing.push(format!("a part of the period is missing in the log of {name}"));
            }
        }
    }

    fn search(&mut self, program: LoggingProgram, places: ProgramLogs) -> Search {
        let groups = places.groups.clone();
        let mut search = Search {
            program,
            places,
            is_guessing: false,
            watch: Stopwatch::start(),
            limit_ms: self.deadline.cap(LIMIT).as_millis() as u64,
            bytes_left: program.max_bytes,
            files: 0,
            is_found: false,
            is_incomplete: false,
        };
        let mut tried = Vec::new();
        for group in groups {
            for place in group {
                if !tried.contains(&place) {
                    self.try_place(&mut search, &place);
                    tried.push(place);
                }
            }
            if search.is_found {
                break;
            }
            search.is_guessing = true;
        }
        search
    }

    fn try_place(&mut self, search: &mut Search, place: &LogPlace) {
        match place {
            LogPlace::Files(directory, prefix) => self.add_files(search, directory, prefix, None, &[]),
            LogPlace::SharedDirectory(directory, filename) => {
                self.add_files(search, directory, filename.prefix(), filename.pattern(), &[]);
            }
            LogPlace::Syslog(name, _) if search.places.is_used_by_others(place) => {
                self.note(search, format!("/var/log/{name}*"), OF_OTHERS.to_owned());
            }
            LogPlace::Syslog(name, tag) => {
                let marks = [format!(" {tag}["), format!(" {tag}:")];
                self.add_files(search, Path::new("/var/log"), name, None, &marks.each_ref().map(String::as_str));
            }
            LogPlace::Journal(query) if search.places.is_used_by_others(place) => {
                self.note(search, query.describe(), OF_OTHERS.to_owned());
            }
            LogPlace::Journal(query) => self.add_journal(search, query),
            LogPlace::Unreadable(why) => self.note(search, "the output of the process".to_owned(), (*why).to_owned()),
        }
    }

    /// Adds the files whose names begin with `prefix` and match `names`. With `marks`, only the lines that have one are taken.
    fn add_files(&mut self, search: &mut Search, directory: &Path, prefix: &str, names: Option<Regex>, marks: &[&str]) {
        let pattern = format!("{}*", directory.join(prefix).display());
        let mut files = match LogFile::list(directory, prefix) {
            Ok(files) if files.is_empty() => return self.note(search, pattern, problem(&ErrorKind::NotFound.into())),
            Ok(files) => files,
            Err(error) => return self.note(search, pattern, problem(&error)),
        };
        let is_named_so = |path: &Path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            names.as_ref().is_none_or(|names| names.is_match(&name))
        };
        files.retain(|file| is_named_so(&file.path) && !search.places.is_file_of_others(&file.path));
        if files.is_empty() {
            return self.note(search, pattern, OF_OTHERS.to_owned());
        }
        let recent = files.iter().take_while(|file| self.period.since <= file.modified).count();
        if recent == 0 {
            // An idle PostgreSQL can be silent for days. A file of a Patroni that runs would not be that old.
            search.is_found |= search.program.name == POSTGRESQL.name && marks.is_empty();
            return self.note(search, pattern, "not written in the period".to_owned());
        }
        for file in &files[..recent] {
            if marks.is_empty() && !self.seen.insert(file.path.clone()) {
                search.is_found = true;
                continue;
            }
            if MAX_FILES <= search.files || search.bytes_left == 0 {
                search.is_incomplete = true;
                return self.note(search, pattern, "older files are left out for lack of room".to_owned());
            }
            let name = file.path.file_name().unwrap_or_default().to_string_lossy();
            let is_structured =
                search.program.name == POSTGRESQL.name && (name.contains(".csv") || name.contains(".json"));
            let from = file.path.display().to_string();
            match Excerpt::of_file(file, self.period, Selection { marks, is_structured, ..search.selection() }) {
                Ok(excerpt) if excerpt.text.is_empty() && !marks.is_empty() && excerpt.error.is_none() => {
                    search.is_found |= search.program.name == KERNEL.name && prefix == "kern.log";
                    self.note(search, from, "no lines in the period".to_owned());
                }
                Ok(excerpt) => self.add(search, from, excerpt),
                Err(error) => {
                    search.is_incomplete |= marks.is_empty();
                    self.note(search, from, problem(&error));
                }
            }
        }
    }

    fn add_journal(&mut self, search: &mut Search, query: &JournalQuery) {
        let left = Duration::from_millis(search.limit_ms.saturating_sub(search.watch.milliseconds()));
        let mut process = match query.start(self.period.since, left) {
            Ok(process) => process,
            Err(error) => return self.note(search, query.describe(), problem(&error)),
        };
        let mut excerpt = Excerpt::of_stream(&mut process, self.period, search.selection());
        if excerpt.error.is_none() {
            excerpt.error = journal::obstacle(&process.finish());
        }
        match &excerpt.error {
            Some(error) if excerpt.text.is_empty() => self.note(search, query.describe(), problem(error)),
            // journalctl says the same of a unit that does not exist.
            None if excerpt.text.is_empty() && *query != JournalQuery::RingBuffer => {
                self.note(search, query.describe(), "no lines in the period".to_owned());
            }
            _ => self.add(search, query.describe(), excerpt),
        }
    }

    fn add(&mut self, search: &mut Search, from: String, excerpt: Excerpt) {
        if !excerpt.text.is_empty() && !is_log(&excerpt.text) {
            return self.note(search, from, NOT_A_LOG.to_owned());
        }
        if search.is_guessing && search.program.name == PATRONI.name && self.is_of_other_member(&excerpt.text) {
            return self.note(search, from, "it is the log of another member".to_owned());
        }
        let cut = excerpt.is_cut.then(|| "earlier lines are left out for lack of room".to_owned());
        let problem = excerpt.error.as_ref().map(problem).or(cut);
        search.is_found = true;
        search.is_incomplete |= problem.is_some();
        search.bytes_left = if excerpt.is_cut { 0 } else { search.bytes_left.saturating_sub(excerpt.text.len()) };
        let (program, lines) = (search.program.name.to_owned(), Some(excerpt.text.lines().count()));
        let mut source = LogSource { program, from, file: None, lines, problem };
        if !excerpt.text.is_empty() {
            let rotation = if search.files == 0 { String::new() } else { format!(".{}", search.files) };
            let name = format!("{}.log{rotation}", search.program.stem);
            search.files += 1;
            source.file = Some(name.clone());
            self.logs.files.push((name, excerpt.text));
        }
        self.logs.sources.sources.push(source);
    }

    /// Patroni names itself in each HA loop, which identifies the log of a process that no longer runs.
    fn is_of_other_member(&self, text: &str) -> bool {
        let after_phrase = |phrase| text.split(phrase).skip(1);
        let writers = after_phrase("; I am ").chain(after_phrase(". I am ("));
        let mut names = writers.filter_map(|rest| rest.split([')', '"', '\r', '\n']).next()).peekable();
        names.peek().is_some() && names.all(|name| Some(name) != self.logs.sources.member.as_deref())
    }

    /// Notes a place that gave nothing.
    fn note(&mut self, search: &Search, from: String, problem: String) {
        let program = search.program.name.to_owned();
        self.logs.sources.sources.push(LogSource { program, from, problem: Some(problem), ..LogSource::default() });
    }
}

impl Search {
    fn selection(&self) -> Selection<'static> {
        Selection {
            marks: &[],
            is_structured: false,
            max_bytes: self.bytes_left,
            limit_ms: self.limit_ms,
            watch: self.watch,
        }
    }
}

fn problem(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "not found".to_owned(),
        ErrorKind::PermissionDenied => PERMISSION_DENIED.to_owned(),
        ErrorKind::TimedOut => "the reading was stopped after its time limit".to_owned(),
        _ => reason(error),
    }
}
