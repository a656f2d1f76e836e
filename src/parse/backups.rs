//! What the lists of all backup programs have in common.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::json;

use crate::parse::tree::{Node, Value};

/// So many of the latest backups show the schedule.
const RECENT_BACKUPS: usize = 8;

/// The backups of one database cluster: a stanza of pgBackRest, or a prefix of WAL-G.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Catalog {
    /// The name of the stanza.
    pub name: Option<String>,
    /// What is wrong with its repositories, in words.
    pub faults: Vec<String>,
    /// The numbers of the repositories that have no backup.
    pub empty_repositories: Vec<u64>,
    /// Whether a backup is being taken.
    pub is_running: bool,
    /// The system identifier that each repository expects.
    pub system_ids: BTreeSet<String>,
    /// The timeline of the last segment in the archive.
    pub archive_timeline: Option<u32>,
    /// The backup that finished last.
    pub newest: Option<Backup>,
    /// The longest time between two recent backups; `None` with fewer than three.
    pub longest_gap_seconds: Option<u64>,
}

/// A finished backup.
#[derive(Clone, Debug, Serialize)]
pub struct Backup {
    /// Its label.
    pub name: String,
    /// In seconds since 1970.
    pub finished_at: u64,
    /// The timeline that the server was on.
    pub timeline: Option<u32>,
    /// Whether pages failed their checksums.
    pub has_errors: bool,
}

impl Catalog {
    /// The catalog of these backups, of which nothing else is known.
    pub fn of(mut backups: Vec<Backup>) -> Self {
        backups.sort_by_key(|backup| backup.finished_at);
        let gaps = backups.windows(2).rev().take(RECENT_BACKUPS).map(|pair| pair[1].finished_at - pair[0].finished_at);
        let longest_gap_seconds = gaps.max().filter(|_| 2 < backups.len());
        Self { newest: backups.pop(), longest_gap_seconds, ..Self::default() }
    }
}

/// The facts of a probe with these catalogs.
pub fn facts(catalogs: &[Catalog]) -> serde_json::Value {
    let system_ids: BTreeSet<&String> = catalogs.iter().flat_map(|catalog| &catalog.system_ids).collect();
    json!({"catalogs": catalogs, "system_ids": system_ids})
}

/// The timeline in the name of a WAL segment.
pub fn timeline_of_segment(name: &Node) -> Option<u32> {
    u32::from_str_radix(name.as_str()?.get(..8)?, 16).ok()
}

/// The value, if it is an integer without a sign.
pub fn integer(node: &Node) -> Option<u64> {
    match node.value {
        Value::Int(number) => number.try_into().ok(),
        _ => None,
    }
}
