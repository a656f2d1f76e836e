//! What the lists of all backup programs have in common.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::json;

use patrolint_model::syntax::tree::{Node, Value};

/// So many of the latest backups show the schedule.
const RECENT_BACKUPS: usize = 8;

/// The backups of one database cluster: a stanza of pgBackRest, or a prefix of WAL-G.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Catalog {
    /// The name of the stanza.
    pub name: Option<String>,
    /// What is wrong with its repositories, in words.
    pub faults: Vec<String>,
    /// The numbers of the repositories that have no backup.
    pub(crate) empty_repositories: Vec<u64>,
    /// Whether a backup is being taken.
    pub(crate) is_running: bool,
    /// The system identifier that each repository expects.
    pub system_ids: BTreeSet<String>,
    /// The timeline of the last segment in the archive.
    pub archive_timeline: Option<u32>,
    /// The backup that finished last.
    pub newest: Option<Backup>,
    /// The longest time between two recent backups; `None` with fewer than three.
    pub(crate) longest_gap_seconds: Option<u64>,
    /// All backups, the oldest first. The earliest captures have only `newest`.
    pub backups: Vec<Backup>,
    /// The major version of PostgreSQL.
    pub major: Option<u8>,
    /// The archived WAL of each repository.
    pub archives: Vec<Archive>,
    /// The backups from before each `stanza-upgrade`, the oldest version first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<Self>,
}

/// The archived WAL in one repository.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Archive {
    /// The number of the repository.
    pub repository: u64,
    /// Its folder there, such as `16-1`.
    pub id: String,
    /// The name of the oldest segment.
    pub first: Option<String>,
    /// The name of the newest one.
    pub last: Option<String>,
    /// What lies between them, if the files were listed.
    pub listing: Option<ArchiveListing>,
}

/// The files of an archive, in short.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct ArchiveListing {
    /// The stretches without a gap, in the order of their names.
    pub runs: Vec<SegmentRun>,
    /// When the history file of each timeline was archived, in seconds since 1970.
    pub history_files: BTreeMap<u32, u64>,
    /// The text of the history files that are not a part of a later one.
    pub histories: BTreeMap<u32, String>,
}

/// Consecutive segments of one timeline.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct SegmentRun {
    /// The name of the first one.
    pub first: String,
    /// The name of the last one.
    pub last: String,
    /// When that was archived, in seconds since 1970.
    pub archived_at: u64,
}

/// The three numbers in the name of a WAL segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentName {
    /// Its timeline.
    pub timeline: u32,
    /// The upper 32 bits of its positions.
    pub(crate) high: u32,
    /// Its number among the segments with the same `high`.
    pub(crate) low: u32,
}

/// A finished backup.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Backup {
    /// Its label.
    pub name: String,
    /// In seconds since 1970.
    pub finished_at: u64,
    /// The timeline that the server was on.
    pub timeline: Option<u32>,
    /// Whether pages failed their checksums.
    pub has_errors: bool,
    /// The number of its repository.
    pub repository: Option<u64>,
    /// The name of the first segment that it needs.
    pub first_segment: Option<String>,
    /// The position in that segment at which it began.
    pub start_lsn: Option<u64>,
    /// The position from which on it is consistent.
    pub stop_lsn: Option<u64>,
    /// The size of the restored data.
    pub bytes: Option<u64>,
}

impl Catalog {
    /// The catalog of these backups, of which nothing else is known.
    pub(crate) fn of(mut backups: Vec<Backup>) -> Self {
        backups.sort_by_key(|backup| backup.finished_at);
        let gaps = backups.windows(2).rev().take(RECENT_BACKUPS).map(|pair| pair[1].finished_at - pair[0].finished_at);
        let longest_gap_seconds = gaps.max().filter(|_| 2 < backups.len());
        Self { newest: backups.last().cloned(), longest_gap_seconds, backups, ..Self::default() }
    }
}

impl SegmentName {
    /// Reads the start of a file's name.
    pub fn of(name: &str) -> Option<Self> {
        let number = |at: usize| u32::from_str_radix(name.get(at..at + 8)?, 16).ok();
        Some(Self { timeline: number(0)?, high: number(8)?, low: number(16)? })
    }

    /// The position of its first byte.
    pub fn start(self, segment_bytes: u64) -> u64 {
        (u64::from(self.high) << 32).saturating_add(u64::from(self.low).saturating_mul(segment_bytes))
    }

    /// Whether it can be the next one after `previous`. The size of a segment is a power of two, and at most 1 GiB.
    fn follows(self, previous: Self) -> bool {
        let next = u64::from(previous.low) + 1;
        let wraps = self.low == 0 && 4 <= next && next.is_power_of_two();
        self.timeline == previous.timeline
            && match self.high.checked_sub(previous.high) {
                Some(0) => u64::from(self.low) <= next,
                Some(1) => wraps,
                _ => false,
            }
    }
}

impl ArchiveListing {
    /// Summarizes the names of pgBackRest's files, each with the time at which it was written.
    pub fn of<'a>(files: impl IntoIterator<Item = (&'a str, u64)>) -> Self {
        let mut listing = Self::default();
        for (name, archived_at) in BTreeMap::from_iter(files) {
            if let Some(timeline) = name.strip_suffix(".history").and_then(|it| u32::from_str_radix(it, 16).ok()) {
                listing.history_files.insert(timeline, archived_at);
            }
            // A whole segment has its checksum behind a hyphen. `.partial` and `.backup` follow a dot.
            let Some((last, _)) = name.split_once('-').filter(|(segment, _)| segment.len() == 24) else { continue };
            let Some(segment) = SegmentName::of(last) else { continue };
            match listing.runs.last_mut() {
                Some(run) if SegmentName::of(&run.last).is_some_and(|previous| segment.follows(previous)) => {
                    (run.last, run.archived_at) = (last.to_owned(), archived_at);
                }
                _ => listing.runs.push(SegmentRun { first: last.to_owned(), last: last.to_owned(), archived_at }),
            }
        }
        listing
    }
}

/// The facts of a probe with these catalogs.
pub fn facts(catalogs: &[Catalog]) -> serde_json::Value {
    let system_ids: BTreeSet<&String> = catalogs.iter().flat_map(|catalog| &catalog.system_ids).collect();
    json!({"catalogs": catalogs, "system_ids": system_ids})
}

/// The timeline in the name of a WAL segment.
pub(crate) fn timeline_of_segment(name: &Node) -> Option<u32> {
    u32::from_str_radix(name.as_str()?.get(..8)?, 16).ok()
}

/// The value, if it is an integer without a sign.
pub fn integer(node: &Node) -> Option<u64> {
    match node.value {
        Value::Int(number) => number.try_into().ok(),
        _ => None,
    }
}
