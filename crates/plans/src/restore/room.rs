//! Whether a member has a place for a restored copy, and whether the former leader has one for its old data.
//!
//! The script applies the same rules to the volumes as they are then; see `rebuild/host/directories.sh`.

use serde_json::Value;

use patrolint_answer::phrase::size;
use patrolint_model::postgresql::version::PostgresVersion;

use crate::rebuild::checks::RebuildContext;

/// The copy leaves a member a tenth of each volume, and at most so many bytes.
const LARGEST_RESERVE: f64 = (10_u64 << 30) as f64;

/// Before these releases, the replay of CREATE TABLESPACE empties the directory that it names, which is the member's own.
///
/// Source: PostgreSQL, src/backend/commands/tablespace.c, `create_tablespace_directories`, changed in August 2021.
const SAFE_REPLAY_SINCE: [u32; 4] = [10_00_19, 11_00_14, 12_00_09, 13_00_05];

/// Why a member cannot keep two sets of data, as a clause, and what to do about it.
pub(super) struct NoPlace {
    pub reason: String,
    pub help: String,
}

impl RebuildContext<'_> {
    /// Why this member cannot hold a copy of so many bytes beside its data. `None` also if its host was not read.
    pub(super) fn lacks_place_for_copy(&self, member: &str, bytes: Option<u64>, is_walg: bool) -> Option<NoPlace> {
        let no_place = |reason: String, help: &str| Some(NoPlace { reason, help: help.to_owned() });
        let has_tablespace = self.disks(member).map(|mut disks| disks.any(|(name, _)| name.starts_with("tablespace")));
        if is_walg && has_tablespace != Some(false) {
            let reason = format!("WAL-G would restore any tablespace over that of {member}");
            return no_place(reason, "use --ssh, which shows whether there is one");
        }
        if has_tablespace == Some(true) && self.has_unsafe_replay(member) {
            let reason = format!("a replay with the PostgreSQL of {member} could empty its tablespaces");
            return no_place(reason, "install the latest minor release");
        }
        self.cannot_rename(member).or_else(|| self.lacks_space(member, bytes))
    }

    /// Why this member cannot set its data aside and then take so many new bytes.
    pub(super) fn lacks_place_for_old_data(&self, member: &str, bytes: Option<u64>) -> Option<NoPlace> {
        let is_stuck = |(name, disk): &(&String, &Value)| {
            let place = &self.facts.host(member, "rebuild", "places")[name];
            place.is_object() && !is_usable(place) && disk["same_as"] != "data"
        };
        let stuck = self.disks(member).into_iter().flatten().find(is_stuck).map(|(_, disk)| {
            let path = disk["path"].as_str().unwrap_or_default();
            NoPlace {
                reason: format!("postgres cannot create a directory beside {path} on the same volume of {member}"),
                help: "keep the data in a folder of their volume, whose parent belongs to postgres".to_owned(),
            }
        });
        self.cannot_rename(member).or(stuck).or_else(|| self.lacks_space(member, bytes))
    }

    fn disks(&self, member: &str) -> Option<impl Iterator<Item = (&String, &Value)>> {
        Some(self.cluster().probes.hosts.get(member)?.sections.get("disks")?.as_object()?.iter())
    }

    fn has_unsafe_replay(&self, member: &str) -> bool {
        let version = self.facts.host(member, "binaries", "version")["text"].as_str();
        let number = version.and_then(|text| text.parse().ok()).map_or(u32::MAX, PostgresVersion::number);
        SAFE_REPLAY_SINCE.iter().any(|safe| safe / 10_000 == number / 10_000 && number < *safe)
    }

    fn cannot_rename(&self, member: &str) -> Option<NoPlace> {
        let beside = self.facts.host(member, "rebuild", "beside");
        let (parent, data) = (beside["path"].as_str()?, self.facts.host(member, "rebuild", "data_dir").as_str()?);
        let wal = self.facts.host(member, "disks", "wal");
        let is_wal_mounted = wal["path"] == format!("{data}/pg_wal") && wal["same_as"] != "data";
        let (reason, help) = if beside["is_writable"] == false {
            (format!("postgres cannot write to {parent} on {member}"), format!("let postgres write to {parent}"))
        } else if !is_usable(beside) || is_wal_mounted {
            let path = if is_wal_mounted { format!("{data}/pg_wal") } else { data.to_owned() };
            (format!("{path} on {member} is a mount point"), "keep the data in a folder of their volume".to_owned())
        } else {
            return None;
        };
        Some(NoPlace { reason, help })
    }

    /// The data at the target are as large as the backup or the present ones, and are spread over the volumes like those.
    fn lacks_space(&self, member: &str, bytes: Option<u64>) -> Option<NoPlace> {
        let volumes = self.volumes(member)?;
        let used: f64 = volumes.values().map(|(used, _)| used).sum();
        let growth = bytes.filter(|_| 0.0 < used).map_or(1.0, |bytes| (bytes as f64 / used).max(1.0));
        volumes.iter().find_map(|(name, (used, free))| {
            let disk = self.facts.host(member, "disks", name);
            let reserve = (disk["total_bytes"].as_f64()? / 10.0).min(LARGEST_RESERVE);
            let (needed, path) = (used * growth + reserve, disk["path"].as_str()?);
            (*free < needed).then(|| NoPlace {
                reason: format!("{member} needs {} beside {path}, but only {} is free", size(needed), size(*free)),
                help: "make room there, and plan again".to_owned(),
            })
        })
    }
}

/// Whether a directory can be created in this place, and on the same volume.
fn is_usable(place: &Value) -> bool {
    place["is_writable"] == true && place["is_same_volume"] == true
}
