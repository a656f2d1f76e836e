//! Asks the pgBackRest of this machine for its backups and its archived WAL.

use std::io::Read as _;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;

use patrolint_formats::backups::{Archive, ArchiveListing, facts};
use patrolint_formats::forms;
use patrolint_formats::input::child_process::ChildProcess;
use patrolint_model::probe::Probe;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json;

/// How long one run of pgBackRest may take, and how long with `--thorough`.
const TIMEOUT: Duration = Duration::from_secs(3);
const THOROUGH_TIMEOUT: Duration = Duration::from_secs(20);

/// This holds the names of about 400,000 segments.
const MAX_OUTPUT_BYTES: u64 = 64 << 20;

/// So many archives are listed, and so many history files of each are read.
const MAX_ARCHIVES: usize = 4;
const MAX_HISTORIES: usize = 8;

struct PgBackRest {
    options: Vec<String>,
    limit: Duration,
}

/// The backups of the stanza to which this host archives. A thorough run also lists the WAL, and asks for all stanzas if the host
/// shows none, as when PostgreSQL is down.
pub fn probe(host: Option<&Probe>, is_thorough: bool) -> Option<Probe> {
    let own = host.and_then(options_of_archiver);
    let limit = if is_thorough { THOROUGH_TIMEOUT } else { TIMEOUT };
    let program = PgBackRest { options: own.or_else(|| is_thorough.then(Vec::new))?, limit };
    let info = program.run(&["--output=json", "info"])?;
    let mut catalogs = forms::pgbackrest::catalogs(&json::parse(NOWHERE, &info).ok()?)?;
    let archives = catalogs.iter_mut().flat_map(|it| std::iter::repeat(&it.name).zip(&mut it.archives));
    for (stanza, archive) in archives.take(if is_thorough { MAX_ARCHIVES } else { 0 }) {
        archive.listing = stanza.as_ref().and_then(|stanza| program.list(stanza, archive));
    }
    let mut facts = facts(&catalogs);
    facts["file"] = "pgbackrest info".into();
    if is_thorough {
        facts["member"] = host.and_then(|host| host.member.clone()).into();
        let version = PgBackRest { options: Vec::new(), limit }.run(&["version"]);
        facts["version"] = version.as_deref().and_then(|text| text.trim().strip_prefix("pgBackRest ")).into();
    }
    // The archiver can have options or variables that this run lacks, so a repository that was not found proves nothing.
    (!facts["system_ids"].as_array()?.is_empty()).then(|| Probe::of_tool("pgbackrest", facts))
}

fn options_of_archiver(host: &Probe) -> Option<Vec<String>> {
    let entries = host.sections.get("archive")?.as_array()?;
    let stanza = entries.iter().find_map(|entry| entry["stanza"].as_str())?;
    let file = entries.iter().find(|entry| entry["what"] == "pg1-path")?["file"].as_str()?;
    // --config turns off conf.d, so the default file is not named.
    let named = (!file.starts_with("/etc/pgbackrest/conf.d/") && file != "/etc/pgbackrest/pgbackrest.conf")
        .then(|| format!("--config={file}"));
    Some(named.into_iter().chain([format!("--stanza={stanza}")]).collect())
}

impl PgBackRest {
    /// The output of a command that succeeds.
    fn run(&self, arguments: &[&str]) -> Option<String> {
        let mut command = Command::new("pgbackrest");
        let mut process = ChildProcess::start(command.args(&self.options).args(arguments), self.limit).ok()?;
        let mut text = String::new();
        process.by_ref().take(MAX_OUTPUT_BYTES).read_to_string(&mut text).ok()?;
        (process.finish().code == Some(0)).then_some(text)
    }

    fn list(&self, stanza: &str, archive: &Archive) -> Option<ArchiveListing> {
        let (repository, folder) =
            (format!("--repo={}", archive.repository), format!("archive/{stanza}/{}", archive.id));
        let output = self.run(&[&repository, "--output=json", "--recurse", "repo-ls", &folder])?;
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
