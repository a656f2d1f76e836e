//! The times at which the leader gave up synchronous standbys. PostgreSQL does not name a standby that times out, but Patroni then drops it.

use std::collections::BTreeSet;

use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::sync;
use patrolint_logs::timeline::Timeline;
use patrolint_logs::timing::SAME_STEP;

/// A little more than the default of `wal_sender_timeout`.
pub(crate) const SENDER_TIMEOUT_MICROS: i64 = 65 * SECOND;

#[derive(Clone, Debug)]
pub(crate) struct DroppedStandbys {
    pub time: i64,
    pub members: Vec<String>,
    /// The replication timeout that belongs to it, as its event and its time.
    pub timeout: Option<(usize, i64)>,
    /// From when until when a slow statement ran that ended at that moment. With a timeout, it shows how long commits waited.
    pub blocked: Option<(i64, i64)>,
}

pub(super) fn dropped(Timeline { events, timing, .. }: &Timeline) -> Vec<DroppedStandbys> {
    let (mut found, mut standbys, mut timeout) = (Vec::<DroppedStandbys>::new(), BTreeSet::new(), None::<(usize, i64)>);
    let mut blocked_leader = None;
    for (index, event) in events.iter().enumerate() {
        let Some((time, until)) = event.span() else { continue };
        match event.id.unwrap_or_default() {
            "patroni.promoted" | "patroni.promoted_with_lock" => standbys.clear(),
            "postgres.sender_timeout" => match found.last_mut() {
                // The key of a standby that is cut off can expire before its connection does.
                Some(last)
                    if last.timeout.is_none()
                        && last.blocked.is_some_and(|(begun, _)| time - begun <= SENDER_TIMEOUT_MICROS) =>
                {
                    last.timeout = Some((index, time));
                }
                _ => timeout = Some((index, until)),
            },
            id @ ("patroni.sync_assigned" | "patroni.sync_reduced" | "patroni.quorum_set") => {
                let former = std::mem::replace(&mut standbys, names(event.field("standbys")));
                let former = if id == "patroni.sync_reduced" { names(event.field("former")) } else { former };
                let members = Vec::from_iter(former.difference(&standbys).cloned());
                if !members.is_empty() {
                    // Patroni notices in its next loop that a standby is gone.
                    let timeout = timeout.filter(|(at, last)| {
                        time - last <= timing.late_loop() && events[*at].writer() == event.writer()
                    });
                    // The rest of a quorum can have acknowledged the commits.
                    blocked_leader = event.writer().filter(|_| id != "patroni.quorum_set" || standbys.is_empty());
                    found.push(DroppedStandbys { time, members, timeout, blocked: None });
                }
            }
            "postgres.duration" if blocked_leader.is_some() && event.writer() == blocked_leader => {
                let Some(last) = found.last_mut().filter(|last| time - last.time <= SAME_STEP) else { continue };
                let milliseconds = event.field("duration").and_then(|text| text.parse::<f64>().ok());
                let begun = time.saturating_sub((1000.0 * milliseconds.unwrap_or_default()) as i64).max(0);
                if begun + SAME_STEP < last.timeout.map_or(last.time, |(_, timed_out)| timed_out) {
                    last.blocked = Some((last.blocked.map_or(begun, |(earlier, _)| earlier.min(begun)), time));
                }
            }
            _ => {}
        }
    }
    found
}

fn names(list: Option<&str>) -> BTreeSet<String> {
    sync::names(list).into_iter().filter(|name| name != "*").collect()
}
