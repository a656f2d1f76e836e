//! Whether a timeline that a replica switches to comes from the promotion of the present leader.
//!
//! A replica that was stopped, cut off or delayed gets older timelines from the holder of the leader key, even if that
//! is still a replica. PostgreSQL logs the same lines then. So a timeline only counts if the holder's former one is known.
//! Source: src/backend/replication/walreceiver.c, `WalRcvFetchTimeLineHistoryFiles`, PostgreSQL 15.

use std::collections::HashMap;

use crate::logs::timeline::LogEvent;

/// What the logs of one member show of the cluster's timelines.
#[derive(Default)]
pub(super) struct KnownTimelines<'e> {
    highest: Option<u32>,
    /// Whether the member has seen every timeline that the holder had when it took the key.
    is_current: bool,
    /// Whether that was known at the election already.
    was_current: bool,
    /// The timelines that replicas have reported to it since the last election.
    reported: HashMap<&'e str, u32>,
}

impl<'e> KnownTimelines<'e> {
    /// Takes a line of the member, and returns whether it shows a timeline from after the last election.
    pub(super) fn take(&mut self, event: &'e LogEvent) -> bool {
        self.reported.extend(event.replica_timeline.and_then(|timeline| Some((event.field("member")?, timeline))));
        let is_switch = match event.id {
            Some("postgres.timeline_followed") => true,
            Some("postgres.streaming_started" | "postgres.timeline_selected" | "patroni.primary_timeline") => false,
            _ => return false,
        };
        let timeline = event.field("timeline").and_then(|number| number.parse().ok());
        // Replay reaches an older timeline after the stream has begun, and a filter can have removed the line that fetched it.
        let can_tell = if event.text.starts_with("fetching") { self.is_current } else { self.was_current };
        let is_new = is_switch && can_tell && self.highest < timeline;
        self.highest = self.highest.max(timeline);
        // A replica fetches all missing history files before it begins to stream.
        self.is_current |= !is_switch;
        is_new
    }

    /// The member has not watched the leader key for a while, so it can have missed a promotion.
    pub(super) fn interrupt(&mut self) {
        (self.is_current, self.was_current) = (false, false);
        self.reported.clear();
    }

    pub(super) fn is_current(&self) -> bool {
        self.is_current
    }

    /// `knows_former` says whether the member has seen the last timeline of the former holder.
    pub(super) fn begin_term(&mut self, holder: &str, knows_former: bool) {
        let reported = self.reported.remove(holder);
        self.reported.clear();
        self.highest = self.highest.max(reported);
        self.is_current = knows_former || reported.is_some();
        self.was_current = self.is_current;
    }
}
