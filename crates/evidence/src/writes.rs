//! What shows that writes on a primary work or fail. A login that works shows neither, and patrolint itself writes nothing.

use serde_json::Value;

use patrolint_model::truth::Truth;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::snapshot::ClusterSnapshot;
use crate::snapshot::probes::Probes;

/// Samples that are closer together can fall into one slow flush, or between two commits.
const SHORTEST_WATCH_SECONDS: f64 = 0.9;

/// The sessions that have waited for the storage in both samples, while no WAL reached it.
#[derive(Clone, Debug, PartialEq, serde::Serialize)]
pub struct StuckWrites {
    /// How many there are.
    pub sessions: usize,
    /// The wait event of the oldest.
    pub event: String,
    /// How long ago its statement began.
    pub seconds: u64,
}

impl Probes {
    /// Whether a transaction that had written committed on this member while it was watched.
    pub fn has_commits(&self, member: &str) -> Truth {
        let Some((first, last)) = self.write_samples(member) else { return Truth::Unknown };
        Truth::of(first["last_commit"].as_u64() < last["last_commit"].as_u64(), is_long_watch(first, last))
    }

    /// When the watch of this member's writes began, in seconds since 1970.
    pub fn writes_watched_since(&self, member: &str) -> Option<f64> {
        self.write_samples(member)?.0["at"].as_f64()
    }

    /// The sessions on this member that cannot get their writes done.
    pub fn stuck_writes(&self, member: &str) -> Option<StuckWrites> {
        let (first, last) = self.write_samples(member)?;
        if !is_long_watch(first, last) || first["flushed"] != last["flushed"] {
            return None;
        }
        let earlier = first["waiting"].as_array()?;
        let has_waited = |now: &&Value| earlier.iter().any(|it| it["pid"] == now["pid"] && it["since"] == now["since"]);
        let stuck = Vec::from_iter(last["waiting"].as_array()?.iter().filter(has_waited));
        let oldest = stuck.first()?;
        Some(StuckWrites {
            sessions: stuck.len(),
            event: oldest["event"].as_str()?.to_owned(),
            seconds: (last["at"].as_f64()? - oldest["since"].as_f64()?) as u64,
        })
    }

    /// The first and the last sample of a primary.
    fn write_samples(&self, member: &str) -> Option<(&Value, &Value)> {
        let [first, .., last] = self.sql.get(member)?.sections.get("writes")?.as_array()?.as_slice() else {
            return None;
        };
        (first["flushed"].is_number() && last["flushed"].is_number()).then_some((first, last))
    }
}

fn is_long_watch(first: &Value, last: &Value) -> bool {
    first["at"].as_f64().zip(last["at"].as_f64()).is_some_and(|(first, last)| SHORTEST_WATCH_SECONDS <= last - first)
}

impl ClusterSnapshot {
    /// Why the leader's probe leaves open whether writes work, although patrolint has logged in there.
    pub fn write_doubt(&self) -> Option<Unknown> {
        let leader = self.leader()?;
        let probe = self.probes.sql.get(leader)?;
        if self.probes.has_commits(leader) != Truth::Unknown || probe.field("server", "in_recovery") == true {
            return None;
        }
        let about = format!("the writes on {leader}");
        // A role without pg_monitor is the user's choice, whereas a query that hangs can be a sign of the failure.
        if let Some(reason) = probe.errors.get("writes").filter(|_| probe.field("server", "can_monitor") == true) {
            return Some(Unknown::new(about, UnknownKind::NoAnswer, reason));
        }
        let is_writing = |it: &&Value| it["state"] == "active" && it["has_written"] == true && it["is_waiting"] != true;
        let writing = probe.sections.get("transactions")?.as_array()?.iter().filter(is_writing);
        let seconds = writing.filter_map(|it| it["seconds"].as_f64()).reduce(f64::max)?;
        let reason = format!("one has run for {seconds} s, and the input does not show whether any commits");
        Some(Unknown::new(about, UnknownKind::NotChecked, reason))
    }

    /// Whether the login of every client that was tried has worked.
    pub fn admits_tried_clients(&self) -> bool {
        self.probes.tools_of("dsn").all(|login| login["error"].is_null())
    }
}
