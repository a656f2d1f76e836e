//! Watches whether those who are behind advance, because no amount of lag tells a slow reader of WAL from one that is stuck.
//!
//! A shutdown waits until each logical consumer has confirmed all WAL (`WalSndDone` in walsender.c), and a promotion until all is replayed.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::input::online::postgresql::Database;
use crate::model::postgresql::queries::Query;
use crate::parse::probe::Probe;

/// By default, pg_recvlogical flushes every 10 s and reports as often.
const PATIENCE: Duration = Duration::from_secs(21);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Adds the section `progress`: on a primary for its logical consumers, and on a standby for its replay.
pub(super) async fn watch(database: &dyn Database, queries: &[Query], started: Instant, probe: &mut Probe) {
    let is_standby = probe.field("server", "in_recovery") == true;
    let (section, position) = if is_standby { ("sample", "replayed") } else { ("senders", "confirmed") };
    let query = queries.iter().find(|query| query.section == section);
    let Some((query, rows)) = query.zip(probe.sections.get(section).and_then(Value::as_array)) else { return };
    let mut stalled: Vec<Value> = match is_standby {
        true => rows.first().filter(|sample| should_replay(sample, probe)).into_iter().cloned().collect(),
        false => rows.iter().filter(|sender| should_confirm(sender)).cloned().collect(),
    };
    while !stalled.is_empty() {
        let now = match database.answer(query.text().to_string()).await {
            Ok(now) => now,
            Err(error) => return probe.add_error("progress", error.to_string()),
        };
        let now = || now.as_array().into_iter().flatten();
        stalled.retain(|first| now().any(|it| it["pid"] == first["pid"] && it[position] == first[position]));
        if stalled.is_empty() || PATIENCE <= started.elapsed() {
            break;
        }
        sleep(POLL_INTERVAL).await;
    }
    let pids = Vec::from_iter(stalled.iter().filter_map(|sender| sender.get("pid")));
    let is_replay_stalled = is_standby && !stalled.is_empty();
    probe.add(
        "progress",
        json!({"seconds": started.elapsed().as_secs(), "stalled": pids, "is_replay_stalled": is_replay_stalled}),
    );
}

/// A replay that is paused, delayed or cut off from the primary has a known reason to stand still.
fn should_replay(sample: &Value, probe: &Probe) -> bool {
    sample["replayed"].as_f64() < sample["written"].as_f64()
        && probe.field("recovery", "receiver") == "streaming"
        && probe.field("recovery", "is_paused") == false
        && probe.field("recovery", "waits_for").is_null()
}

/// A sender that is starting up copies a table or creates its slot, and a shutdown just ends it.
fn should_confirm(sender: &Value) -> bool {
    sender["is_logical"] == true
        && sender["state"] != "startup"
        && sender["lag_bytes"].as_f64().is_none_or(|lag| 0.0 < lag)
}
