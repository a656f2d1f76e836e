//! What a ticket shows beside logs, tables and configurations: the settings that it asks about, and the results of SQL.

mod described;
mod disk_usage;
pub(crate) mod facts;
pub mod possible_bugs;

use std::collections::BTreeSet;

use patrolint_evidence::key_changes::KeyChange;
use patrolint_formats::forms::{host_in_prompt, sql_rows_within};
use patrolint_formats::pasted_report;
use patrolint_formats::sentence::is_sentence;
use patrolint_logs::timeline::Place;
use patrolint_model::dcs_key::RawValue;
use patrolint_model::syntax::prompt::typed_command;

use crate::diagnosis::session::primaries;
use crate::ticket::described::DescribedCluster;
use crate::ticket::disk_usage::{DiskUsage, FullVolume};

const MAX_NAMES: usize = 1_000;
const MAX_ROWS: usize = 1_000;

/// The columns that are kept. None of them can hold a secret, as `setting`, `conninfo` and `query` can.
const COLUMNS: [&str; 12] = [
    "name",
    "source",
    "sourcefile",
    "pending_restart",
    "slot_name",
    "slot_type",
    "active",
    "wal_status",
    "application_name",
    "state",
    "sync_state",
    "last_failed_wal",
];

type SqlRow = Vec<(&'static str, String)>;

/// The facts in the lines that no program logged.
#[derive(Debug, Default)]
pub(crate) struct Ticket {
    /// The words that look like the name of a setting in prose, commands and SQL.
    pub(crate) mentioned: BTreeSet<String>,
    /// Those of them that stand in a sentence.
    pub(crate) in_prose: BTreeSet<String>,
    /// Whether a person describes something in it.
    pub(crate) has_prose: bool,
    /// Whether a sentence says in English that WAL piles up.
    pub(crate) has_wal_growth: bool,
    /// Whether a sentence says in English that a replica lags or shows old data.
    pub(crate) has_replica_lag: bool,
    /// The hosts that a session shows to be primaries at the same time.
    pub(crate) primaries: BTreeSet<String>,
    /// The changes in the DCS that a capture shows, the oldest first.
    pub(crate) key_changes: Vec<KeyChange>,
    /// Whether a table or a dump shows a failure of the whole cluster, so that nothing has to be guessed from the words.
    pub(crate) shows_failure: bool,
    /// What its words say about the cluster, and about the commands that were tried.
    pub(crate) described: DescribedCluster,
    /// What `df` printed.
    pub(crate) disk_usage: Option<DiskUsage>,
    /// The volumes that it shows as full.
    pub(crate) full_volumes: Vec<FullVolume>,
    /// The rows that psql printed, each with the host in its prompt.
    pub(crate) sql_rows: Vec<(Option<String>, SqlRow)>,
}

impl Ticket {
    /// Reads the lines.
    pub fn of(lines_with_places: &[(Place, RawValue)], files: &[String]) -> Self {
        let lines: Vec<&str> = lines_with_places.iter().map(|(_, RawValue(line))| line.as_str()).collect();
        // A line of YAML sets a value and asks nothing.
        let asking = lines.iter().copied().filter(|line| !is_yaml(line));
        let is_plain = |text: &&str| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b" _-./".contains(&byte));
        let outputs = lines.chunk_by(|_, next| typed_command(next).is_none());
        let rows =
            outputs.flat_map(|output| sql_rows_within(output).into_iter().map(|row| (host_in_prompt(output[0]), row)));
        let rows = rows.take(MAX_ROWS).map(|(host, row)| {
            let columns = COLUMNS
                .into_iter()
                .filter_map(|name| Some((name, row.get(name).map(|cell| &**cell).filter(is_plain)?.to_owned())));
            (host.map(str::to_owned), columns.collect())
        });
        let names = |lines: &mut dyn Iterator<Item = &str>| {
            lines.flat_map(setting_names).take(MAX_NAMES).map(str::to_owned).collect()
        };
        Self {
            in_prose: names(&mut asking.clone().filter(|line| is_sentence(line))),
            has_wal_growth: lines.iter().any(|line| is_sentence(line) && is_about_wal_growth(line)),
            has_replica_lag: asking.clone().any(|line| is_sentence(line) && is_about_replica_lag(line)),
            primaries: primaries::in_session(&lines),
            has_prose: has_description(lines_with_places, files),
            mentioned: names(&mut asking.clone()),
            described: DescribedCluster::of(&lines),
            disk_usage: DiskUsage::of(&lines),
            full_volumes: FullVolume::all_in(&lines),
            sql_rows: rows.collect(),
            ..Self::default()
        }
    }
}

/// Whether somebody describes something in these files. The output of a command is no description, nor is a README or a saved report beside other files.
pub(crate) fn has_description(lines: &[(Place, RawValue)], files: &[String]) -> bool {
    let in_reports = lines.chunk_by(|one, next| one.0.file == next.0.file).flat_map(|lines| {
        let texts = Vec::from_iter(lines.iter().map(|(_, line)| line.0.as_str()));
        pasted_report::reports(&texts).into_iter().flatten().map(|index| lines[index].0)
    });
    let in_reports: BTreeSet<Place> = in_reports.filter(|_| files.len() > 1).collect();
    let mut paragraphs = lines.chunk_by(|(one, _), (next, text)| {
        one.file == next.file && one.line + 1 == next.line && !text.0.starts_with("```")
    });
    paragraphs.any(|paragraph| {
        let name = files[paragraph[0].0.file].rsplit('/').next().unwrap_or_default();
        let mut written = paragraph
            .iter()
            .filter(|(place, _)| !in_reports.contains(place))
            .map(|(_, line)| line.0.as_str())
            .take_while(|line| typed_command(line).is_none());
        !(files.len() > 1 && name.starts_with("README")) && written.any(|line| !is_yaml(line) && is_sentence(line))
    })
}

fn is_about_wal_growth(sentence: &str) -> bool {
    const GROWTH: [&str; 8] =
        ["grow", "pile", "piling", "accumulat", "fill", "not deleted", "not removed", "not recycled"];
    let sentence = sentence.to_lowercase();
    let mut words = sentence.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    words.any(|word| matches!(word, "wal" | "wals" | "pg_wal" | "pg_xlog"))
        && GROWTH.iter().any(|words| sentence.contains(words))
}

fn is_about_replica_lag(sentence: &str) -> bool {
    const WORDS: [&str; 7] = ["lag", "lags", "lagging", "behind", "stale", "outdated", "delayed"];
    const PHRASES: [&str; 8] =
        ["new data", "old data", "new rows", "out of date", "not replay", "not replicat", "not in sync", "apply wal"];
    let sentence = sentence.to_lowercase();
    sentence.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').any(|word| WORDS.contains(&word))
        || PHRASES.iter().any(|words| sentence.contains(words))
}

fn is_yaml(line: &str) -> bool {
    let first = line.trim_start_matches([' ', '-', '+']).split(' ').next().unwrap_or_default();
    first.starts_with(['#', '{', '"', '|']) || first.ends_with(':') && first.starts_with(char::is_lowercase)
}

/// The words of a text that can name a setting.
pub(crate) fn setting_names(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    words.filter(|word| word.contains('_') || matches!(*word, "ttl" | "timezone" | "ssl"))
}

pub(crate) const UNREAD_SENTENCES: &str =
    "what is pasted shows no failure, but patrolint does not interpret the sentences around it";
