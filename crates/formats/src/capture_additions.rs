//! The files that a capture has beside its logs: the earlier values of the keys, where the logs come from, and what is left out.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The first field of [`KeyHistory`].
pub const KEY_HISTORY_MARK: &str = "patrolint_key_history";

/// The first field of [`LogSources`].
pub const LOG_SOURCES_MARK: &str = "patrolint_log_sources";

/// The file that lists what `--include-logs` has left out, with one line for each file.
pub const LEFT_OUT: &str = "LEFT-OUT.txt";

/// The reason in [`LEFT_OUT`] or [`LogSource`] for a file that a diagnosis does not need.
pub const NOT_A_LOG: &str = "it is not a log";

/// The reason in [`LEFT_OUT`] for a hidden file.
pub const HIDDEN: &str = "it is hidden";

/// `dcs/key-history.json`: the values that the keys of one cluster have had, with their secrets hidden.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct KeyHistory {
    /// The version of the capture.
    pub patrolint_key_history: u64,
    /// The cluster.
    pub scope: String,
    /// Its Citus group.
    pub group: Option<u32>,
    /// Whether etcd had discarded older values.
    pub compacted: bool,
    /// Why the reading ended early.
    pub error: Option<String>,
    /// The values of each key, the newest first. The names are those below the cluster, such as `config`.
    pub versions: BTreeMap<String, Vec<HistoricValue>>,
}

/// One value in a [`KeyHistory`].
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct HistoricValue {
    /// The revision that wrote it.
    pub revision: u64,
    /// The value; `None`: the key was deleted, or it expired.
    pub value: Option<String>,
}

/// `logs/MEMBER/sources.json`: where the logs of a member were looked for, and with what result.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct LogSources {
    /// The version of the capture.
    pub patrolint_log_sources: u64,
    /// The member; `None`: the configuration names none.
    pub member: Option<String>,
    /// The start of the period.
    pub since: String,
    /// What a diagnosis needs and the capture lacks, in words.
    pub missing: Vec<String>,
    /// Each place that was tried.
    pub sources: Vec<LogSource>,
}

/// One place in [`LogSources`].
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct LogSource {
    /// Whose log was looked for.
    pub program: String,
    /// A path, a pattern of paths, or a command.
    pub from: String,
    /// The file of the capture that has its lines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// How many lines it has of the period; `None`: there is no log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lines: Option<usize>,
    /// Why it was not read, or not completely.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Reads a file whose first field is this mark; `None`: it is another file, or damaged.
pub fn read<T: DeserializeOwned>(mark: &str, bytes: &[u8]) -> Option<T> {
    const MAX_BYTES: usize = 8 << 20;
    let first_field = bytes.trim_ascii_start().strip_prefix(b"{")?.trim_ascii_start().strip_prefix(b"\"")?;
    if !first_field.starts_with(mark.as_bytes()) || MAX_BYTES < bytes.len() {
        return None;
    }
    serde_json::from_slice(bytes).ok()
}

/// Whether a reason in [`LEFT_OUT`] means that no log is missing. These two reasons are a part of the format.
pub fn is_harmless_omission(reason: &str) -> bool {
    reason == NOT_A_LOG || reason == HIDDEN
}

/// Each line of [`LEFT_OUT`] as what is missing and why; `None`: it is another file.
pub fn left_out<'t>(name: &str, text: &'t str) -> Option<Vec<(&'t str, &'t str)>> {
    let line = |line: &'t str| line.split_once(" is left out: ").or_else(|| line.split_once(" are left out: "));
    (name.rsplit('/').next() == Some(LEFT_OUT)).then(|| text.lines().map(line).collect())?
}
