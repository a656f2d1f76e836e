//! What the logs show of each member's storage: damaged data, and writes that keep failing. Patroni notices neither.

use std::collections::BTreeMap;

use patrolint_formats::log::stamp::SECOND;
use patrolint_formats::log::{Program, Stamp};
use patrolint_logs::file::FileLog;
use patrolint_logs::material::Material;
use patrolint_logs::merging::LogContext;
use patrolint_logs::options::LogOptions;
use patrolint_logs::timeline::{LogEvent, Timeline};

const DAMAGE: [&str; 4] =
    ["postgres.page_corrupt", "postgres.index_corrupt", "postgres.row_corrupt", "postgres.backup_checksum_failed"];

/// The reasons of the operating system for which a write fails whatever the statement is.
const STORAGE_REASONS: [&str; 4] = ["no_space", "read_only", "io_error", "file_too_large"];

/// An error that has repeated is still being logged until it has paused for so many of its intervals.
const MISSED_INTERVALS: f64 = 3.0;

/// The last messages of one member.
#[derive(Clone, Debug, Default)]
pub struct LoggedStorage {
    /// The message on damaged data, unless the member has got a new copy of the data since.
    pub damage: Option<String>,
    /// The message on a failed write, if it was still being logged when the cluster was read.
    pub write_failure: Option<String>,
}

/// The messages by member. `read_at` is when the state of the cluster was read together with these logs, in seconds since 1970.
pub fn of_members(timeline: &Timeline, read_at: Option<f64>) -> BTreeMap<String, LoggedStorage> {
    let mut members = BTreeMap::<String, LoggedStorage>::new();
    let now = read_at.map(|read_at| timeline.time_of_reading(read_at));
    for event in &timeline.events {
        let Some(member) = &event.member else { continue };
        if event.has("patroni.replica_created") {
            members.remove(member);
        } else if is_damage(event) {
            members.entry(member.clone()).or_default().damage = Some(event.text.clone());
        } else if is_write_failure(event) && now.is_some_and(|now| is_still_logged(event, now, timeline)) {
            members.entry(member.clone()).or_default().write_failure = Some(event.text.clone());
        }
    }
    members
}

/// The same for the text of one member's log, which was read at its end.
pub fn of_log(member: &str, text: &str) -> BTreeMap<String, LoggedStorage> {
    let mut material = Material::default();
    material.add(FileLog::of_bytes("postgresql.log", text.as_bytes(), LogOptions::default()));
    material.finish_in(LogContext::default());
    let timeline = &mut material.timeline;
    timeline.events.iter_mut().for_each(|event| event.member = Some(member.to_owned()));
    of_members(timeline, timeline.last_stamp().map(Stamp::seconds))
}

/// PostgreSQL has the same words for a file that it cannot use for a reason of the system. A tool reports on another server.
fn is_damage(event: &LogEvent) -> bool {
    event.id.is_some_and(|id| DAMAGE.contains(&id)) && event.process.is_none() && event.system_reason().is_none()
}

/// A query that fills the disk with temporary files fails alone, and then frees the space.
fn is_write_failure(event: &LogEvent) -> bool {
    event.program == Some(Program::Postgres)
        && (event.has("postgres.write_failed") || event.has("postgres.wal_write_failed"))
        && event.system_reason().is_some_and(|reason| STORAGE_REASONS.contains(&reason))
        && !event.text.contains("pgsql_tmp")
}

fn is_still_logged(event: &LogEvent, now: f64, timeline: &Timeline) -> bool {
    let Some((first, last)) = event.time.map(Stamp::seconds).zip(event.until.map(Stamp::seconds)) else { return false };
    if event.count < 2 {
        return false;
    }
    let interval = (last - first) / (event.count - 1) as f64;
    // Many logs have whole seconds.
    now - last <= (MISSED_INTERVALS * interval + 1.0).min(timeline.timing.late_loop() as f64 / SECOND as f64)
}
