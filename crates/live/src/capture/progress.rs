//! Watches whether those who are behind advance, because no amount of lag tells a slow reader of WAL from one that is stuck.
//!
//! A shutdown waits until each receiver has confirmed all WAL (`WalSndDone` in walsender.c), and a promotion until all is replayed.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use patrolint_model::postgresql::queries::Query;
use patrolint_model::probe::Probe;

use crate::client::postgresql::Database;

/// By default, pg_recvlogical flushes every 10 s and reports as often. pg_receivewal reports every 10 s, too.
const PATIENCE: Duration = Duration::from_secs(21);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Adds the section `progress`, for the receivers of this server's WAL and for its own replay.
pub(super) async fn watch(database: &dyn Database, queries: &[Query], started: Instant, probe: &mut Probe) {
    let rows = |section| probe.sections.get(section).and_then(Value::as_array);
    let senders =
        Vec::from_iter(rows("senders").into_iter().flatten().filter(|sender| should_confirm(sender)).cloned());
    let replay = rows("sample").and_then(|samples| samples.first()).filter(|sample| should_replay(sample, probe));
    let mut watched = [("senders", senders), ("sample", Vec::from_iter(replay.cloned()))];
    loop {
        for (section, stalled) in watched.iter_mut().filter(|(_, stalled)| !stalled.is_empty()) {
            let Some(query) = queries.iter().find(|query| query.section == *section) else { return };
            let now = match database.answer(query.text().to_string()).await {
                Ok(now) => now,
                Err(error) => return probe.add_error("progress", error.to_string()),
            };
            stalled.retain(|first| now.as_array().into_iter().flatten().any(|it| stands_still(first, it)));
        }
        if watched.iter().all(|(_, stalled)| stalled.is_empty()) || PATIENCE <= started.elapsed() {
            break;
        }
        sleep(POLL_INTERVAL).await;
    }
    let [(_, senders), (_, replay)] = watched;
    let pids = Vec::from_iter(senders.iter().filter_map(|sender| sender.get("pid")));
    probe.add(
        "progress",
        json!({"seconds": started.elapsed().as_secs(), "stalled": pids, "is_replay_stalled": !replay.is_empty()}),
    );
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

/// A replay that is paused, delayed or cut off from the primary has a known reason to stand still.
fn should_replay(sample: &Value, probe: &Probe) -> bool {
    sample["replayed"].as_f64() < sample["written"].as_f64()
        && probe.field("recovery", "receiver") == "streaming"
        && probe.field("recovery", "is_paused") == false
        && probe.field("recovery", "waits_for").is_null()
}

/// A sender that is starting up copies a table or creates its slot, and a shutdown just ends it. It also ends a backup.
fn should_confirm(sender: &Value) -> bool {
    !matches!(sender["state"].as_str(), Some("startup" | "backup"))
        && sender["lag_bytes"].as_f64().is_none_or(|lag| 0.0 < lag)
}
