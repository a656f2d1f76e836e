//! Watches a server for a while, because one look does not tell what is slow from what is stuck.
//!
//! A shutdown waits until each receiver has confirmed all WAL (`WalSndDone` in walsender.c), and a promotion until all is replayed.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use patrolint_model::postgresql::queries::Query;
use patrolint_model::probe::Probe;

use crate::client::deadline::Deadline;
use crate::client::postgresql::{Database, SqlError};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// So long a primary is watched for a commit, before it counts as idle.
const IDLE_TIME: Duration = Duration::from_secs(1);

/// The size of a page of WAL, in bytes.
const WAL_PAGE_BYTES: u64 = 8192;

/// For how long patrolint waits for something that stands still.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// Long enough for a member, which confirms WAL at once.
    Short,
    /// Long enough for every receiver of WAL, and for PgBouncer's usual `server_login_retry`.
    Long,
}

impl Patience {
    /// The longest wait.
    pub fn time(self) -> Duration {
        match self {
            Self::Short => Duration::from_secs(3),
            // By default, pg_recvlogical flushes every 10 s and reports as often. pg_receivewal reports every 10 s, too.
            Self::Long => Duration::from_secs(21),
        }
    }
}

/// One session that is watched.
pub(super) struct Watch<'a> {
    pub database: &'a dyn Database,
    pub queries: &'a [Query],
    /// The names of the cluster's members.
    pub members: &'a [String],
    /// When the first samples were taken.
    pub started: Instant,
    pub patience: Patience,
    pub deadline: Deadline,
}

impl Watch<'_> {
    /// Adds the last sample of `writes`, and the section `progress` for the receivers of this server's WAL and for its own replay.
    pub async fn add_to(&self, probe: &mut Probe) {
        if let Err(error) = self.watch_writes(probe).await {
            probe.add_error("writes", error.to_string());
        }
        match self.progress(probe).await {
            Ok(progress) => probe.add("progress", progress),
            Err(error) => probe.add_error("progress", error.to_string()),
        }
    }

    /// Samples a primary until it has shown a commit, has been idle, or has kept a session waiting for too long.
    async fn watch_writes(&self, probe: &mut Probe) -> Result<(), SqlError> {
        let Some(first) = rows(probe, "writes").first().filter(|it| it["flushed"].is_number()).cloned() else {
            return Ok(());
        };
        loop {
            let now = self.ask("writes").await?[0].take();
            let has_commit = first["last_commit"].as_u64() < now["last_commit"].as_u64();
            let is_waiting = now["flushed"] == first["flushed"] && now["waiting"][0].is_object();
            let limit = match (is_waiting, has_commit) {
                (true, _) => Patience::Short.time(),
                (false, false) => IDLE_TIME,
                (false, true) => Duration::ZERO,
            };
            if !self.pause(limit).await {
                probe.sections.insert("writes".to_owned(), json!([first, now]));
                return Ok(());
            }
        }
    }

    async fn progress(&self, probe: &Probe) -> Result<Value, SqlError> {
        let behind = rows(probe, "senders").iter().filter(|sender| should_confirm(sender)).cloned();
        let (senders, left_out): (Vec<_>, Vec<_>) = behind.partition(|sender| self.has_patience_for(sender));
        let replay = rows(probe, "sample").first().filter(|sample| self.should_replay(sample, probe));
        let mut watched = [("senders", senders), ("sample", Vec::from_iter(replay.cloned()))];
        loop {
            for (section, stalled) in watched.iter_mut().filter(|(_, stalled)| !stalled.is_empty()) {
                let now = self.ask(section).await?;
                stalled.retain(|first| now.as_array().into_iter().flatten().any(|it| stands_still(first, it)));
            }
            if watched.iter().all(|(_, stalled)| stalled.is_empty()) || !self.pause(self.patience.time()).await {
                break;
            }
        }
        let [(_, mut senders), (_, mut replay)] = watched;
        let mut left_out = left_out;
        // The deadline has come too soon to call anything stuck.
        if self.started.elapsed() < IDLE_TIME {
            left_out.append(&mut senders);
            replay.clear();
        }
        let pids = |senders: &[Value]| Vec::from_iter(senders.iter().map(|sender| sender["pid"].clone()));
        Ok(json!({
            "seconds": self.started.elapsed().as_secs(),
            "stalled": pids(&senders),
            "left_out": pids(&left_out),
            "is_replay_stalled": !replay.is_empty(),
        }))
    }

    /// Waits for the next sample. Returns false if the watch has lasted for `limit`, or if the deadline is near.
    async fn pause(&self, limit: Duration) -> bool {
        let goes_on = self.started.elapsed() < limit && self.deadline.has_time_for(3 * POLL_INTERVAL);
        if goes_on {
            sleep(POLL_INTERVAL).await;
        }
        goes_on
    }

    async fn ask(&self, section: &str) -> Result<Value, SqlError> {
        let query = self.queries.iter().find(|query| query.section == section).ok_or(SqlError::Denied)?;
        let answer = self.database.answer(query.text()).await?;
        if answer[0].is_object() || answer == json!([]) { Ok(answer) } else { Err(SqlError::Protocol) }
    }

    fn has_patience_for(&self, sender: &Value) -> bool {
        let is_member = sender["is_logical"] == false && self.members.iter().any(|name| sender["name"] == **name);
        is_member || self.patience == Patience::Long
    }

    /// A replay that is paused, delayed or cut off from the primary has a known reason to stand still.
    fn should_replay(&self, sample: &Value, probe: &Probe) -> bool {
        // A primary can flush whole pages that end in the middle of a record, and the rest up to 15 s later.
        let may_lack_end = sample["written"].as_u64().is_some_and(|position| position % WAL_PAGE_BYTES == 0);
        sample["replayed"].as_f64() < sample["written"].as_f64()
            && (self.patience == Patience::Long || !may_lack_end)
            && probe.field("recovery", "receiver") == "streaming"
            && probe.field("recovery", "is_paused") == false
            && probe.field("recovery", "waits_for").is_null()
    }
}

fn rows<'p>(probe: &'p Probe, section: &str) -> &'p [Value] {
    probe.sections.get(section).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// Compares two rows of a sender, or two samples of the replay.
fn stands_still(first: &Value, now: &Value) -> bool {
    let position = match first["is_logical"].as_bool() {
        Some(true) => "confirmed",
        // pg_receivewal flushes only at the end of a segment, or when a shutdown asks for it.
        Some(false) => "written",
        None => "replayed",
    };
    first["pid"] == now["pid"] && first[position] == now[position]
}

/// A sender that is starting up copies a table or creates its slot, and a shutdown just ends it. It also ends a backup.
fn should_confirm(sender: &Value) -> bool {
    !matches!(sender["state"].as_str(), Some("startup" | "backup"))
        && sender["lag_bytes"].as_f64().is_none_or(|lag| 0.0 < lag)
}
