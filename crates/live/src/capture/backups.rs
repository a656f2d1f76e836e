//! Asks the pgBackRest of this machine for its backups and its archived WAL. That also tries the way to the repository.

use std::io::{ErrorKind, Read as _};
use std::sync::LazyLock;
use std::thread;
use std::time::Duration;

use regex::Regex;
use serde_json::{Value, json};

use patrolint_formats::backups::{Archive, ArchiveListing, facts};
use patrolint_formats::forms;
use patrolint_formats::input::child_process::ChildProcess;
use patrolint_model::probe::{BACKUP_ACCESS, Probe};
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json;

use crate::capture::repository_host;
use crate::host::HostOptions;
use crate::host::archiver::Archiver;
use crate::host::node::{Node, NodeSettings};

/// How long one run of pgBackRest may take, and how long in a run with a deadline.
const TIMEOUT: Duration = Duration::from_secs(20);
const SHORT_TIMEOUT: Duration = Duration::from_secs(3);

/// This holds the names of about 400,000 segments.
const MAX_OUTPUT_BYTES: u64 = 64 << 20;

/// So many archives are listed, and so many history files of each are read.
const MAX_ARCHIVES: usize = 4;
const MAX_HISTORIES: usize = 8;

struct PgBackRest<'a> {
    archiver: &'a Archiver,
    options: Vec<String>,
    limit: Duration,
}

/// Why pgBackRest gave no list.
enum RunError {
    /// It is not in the `PATH`, or its output is not understood.
    NotRun,
    TimedOut,
    /// It has reported the error with this name or number. Its message can hold secrets.
    Failed(String),
}

/// The backups of the stanza to which this host archives, and whether its repository can be used from here.
///
/// A thorough run also lists the WAL, and asks for all stanzas if the host shows none, as when PostgreSQL is down.
pub(super) fn probes(host: &Probe, node: NodeSettings, options: HostOptions) -> Vec<Probe> {
    let (stanza, own_options) = options_of_archiver(host).unzip();
    let Some(own_options) = own_options.or_else(|| options.is_thorough.then(Vec::new)) else { return Vec::new() };
    let limit = options.deadline.time_left().map_or(TIMEOUT, |_| options.deadline.cap(SHORT_TIMEOUT));
    let archiver = Archiver::of(&Node::new(node), stanza);
    let program = PgBackRest { archiver: &archiver, options: own_options, limit };
    let (list, repository_host) = thread::scope(|scope| {
        let asked = scope.spawn(|| repository_host::facts(&archiver, stanza?, limit));
        (backups(&program, host, options.is_thorough), asked.join().ok().flatten())
    });
    let (result, error) = match &list {
        Ok(_) => ("ok", None),
        Err(RunError::NotRun) => ("not_run", None),
        Err(_) if !archiver.has_own_rights() => ("not_run", None),
        Err(RunError::TimedOut) => ("timed_out", None),
        Err(RunError::Failed(error)) => ("failed", Some(error.clone())),
    };
    let access = stanza.map(|stanza| {
        let facts = json!({
            "member": host.member, "stanza": stanza, "result": result, "error": error, "seconds": limit.as_secs(),
            "repository_host": repository_host,
        });
        Probe::of_tool(BACKUP_ACCESS, facts)
    });
    list.into_iter().chain(access).collect()
}

fn backups(program: &PgBackRest<'_>, host: &Probe, is_thorough: bool) -> Result<Probe, RunError> {
    let info = program.run(&["--output=json", "info"])?;
    let mut catalogs =
        json::parse(NOWHERE, &info).ok().and_then(|tree| forms::pgbackrest::catalogs(&tree)).ok_or(RunError::NotRun)?;
    let archives = catalogs.iter_mut().flat_map(|it| std::iter::repeat(&it.name).zip(&mut it.archives));
    for (stanza, archive) in archives.take(if is_thorough { MAX_ARCHIVES } else { 0 }) {
        archive.listing = stanza.as_ref().and_then(|stanza| program.list(stanza, archive));
    }
    let mut facts = facts(&catalogs);
    facts["file"] = "pgbackrest info".into();
    if is_thorough {
        facts["member"] = host.member.clone().into();
        let version = PgBackRest { options: Vec::new(), ..*program }.run(&["version"]).ok();
        facts["version"] = version.as_deref().and_then(|text| text.trim().strip_prefix("pgBackRest ")).into();
    }
    if facts["system_ids"].as_array().is_none_or(Vec::is_empty) {
        return Err(RunError::Failed(error_in(&info).unwrap_or_else(|| "the stanza is not there".to_owned())));
    }
    Ok(Probe::of_tool("pgbackrest", facts))
}

/// `info` ends with 0 also if it cannot read a repository, and puts the error into the status of the stanza.
fn error_in(output: &str) -> Option<String> {
    static ERROR: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\[([A-Za-z]{1,40}Error)\]").expect("the pattern is a constant"));
    Some(ERROR.captures(output)?[1].to_owned())
}

/// The stanza, and the options that lead to it.
fn options_of_archiver(host: &Probe) -> Option<(&str, Vec<String>)> {
    let entries = host.sections.get("archive")?.as_array()?;
    let stanza = entries.iter().find_map(|entry| entry["stanza"].as_str())?;
    let file = entries.iter().find(|entry| entry["what"] == "pg1-path")?["file"].as_str()?;
    // --config turns off conf.d, so the default file is not named.
    let named = (!file.starts_with("/etc/pgbackrest/conf.d/") && file != "/etc/pgbackrest/pgbackrest.conf")
        .then(|| format!("--config={file}"));
    Some((stanza, named.into_iter().chain([format!("--stanza={stanza}")]).collect()))
}

impl PgBackRest<'_> {
    /// The output of a command that succeeds.
    fn run(&self, arguments: &[&str]) -> Result<String, RunError> {
        let mut command = self.archiver.command("pgbackrest");
        command.args(&self.options).args(arguments);
        let mut process = ChildProcess::start(&mut command, self.limit).map_err(|_| RunError::NotRun)?;
        let mut text = String::new();
        match process.by_ref().take(MAX_OUTPUT_BYTES).read_to_string(&mut text) {
            Err(error) if error.kind() == ErrorKind::TimedOut => return Err(RunError::TimedOut),
            Err(_) => return Err(RunError::NotRun),
            Ok(_) => {}
        }
        match process.finish().code {
            Some(0) => Ok(text),
            // These are the codes of setpriv. Those of pgBackRest lie between 25 and 125.
            Some(1 | 126 | 127) => Err(RunError::NotRun),
            Some(code) => Err(RunError::Failed(format!("error {code:03}"))),
            None => Err(RunError::TimedOut),
        }
    }

    fn list(&self, stanza: &str, archive: &Archive) -> Option<ArchiveListing> {
        let (repository, folder) =
            (format!("--repo={}", archive.repository), format!("archive/{stanza}/{}", archive.id));
        let output = self.run(&[&repository, "--output=json", "--recurse", "repo-ls", &folder]).ok()?;
        let files: serde_json::Map<String, Value> = serde_json::from_str(&output).ok()?;
        let times = files
            .iter()
            .filter(|(_, file)| file["size"] != 0)
            .filter_map(|(path, file)| Some((path.rsplit('/').next()?, file["time"].as_u64()?)));
        let mut listing = ArchiveListing::of(times);
        for timeline in listing.history_files.keys().rev() {
            let mut known = listing.histories.values().flat_map(|text| text.lines());
            let is_ancestor = known.any(|line| line.starts_with(&format!("{timeline}\t")));
            if !is_ancestor && listing.histories.len() < MAX_HISTORIES {
                let text = self.run(&[&repository, "repo-get", &format!("{folder}/{timeline:08X}.history")]);
                listing.histories.insert(*timeline, text.unwrap_or_default());
            }
        }
        Some(listing)
    }
}
