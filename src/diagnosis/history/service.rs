//! The times in which a member that had worked was down, or did not stream.

use std::collections::{BTreeMap, BTreeSet};

use crate::diagnosis::history::returns::unlogged_returns;
use crate::diagnosis::history::roles::{LoggedRole, role};
use crate::diagnosis::history::shutdowns::{Shutdown, Shutdowns};
use crate::diagnosis::history::standbys::DroppedStandbys;
use crate::logs::message::catalogue::EventClass;
use crate::logs::timeline::{LogEvent, Timeline};
use crate::parse::log::stamp::SECOND;

/// A member that fails again within this time has not recovered. A standby logs that it streams before the primary refuses it.
const RELAPSE_MICROS: i64 = 2 * SECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lack {
    /// PostgreSQL accepts no clients.
    Down,
    /// It is a standby that receives no WAL.
    NotStreaming,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Interruption {
    pub from: i64,
    /// `None` if the logs show no end.
    pub until: Option<i64>,
    /// The event that shows its start.
    pub event: usize,
}

/// The interruptions of each member, in order of time. A member without a known name is `""`.
#[derive(Debug, Default)]
pub(crate) struct Service(pub BTreeMap<(String, Lack), Vec<Interruption>>);

/// A time and an event that show whether a member works.
type Point = (i64, usize, bool);

impl Service {
    /// `stalls` are the standbys whose stream has timed out, each with the time and the event.
    pub(super) fn of<'m>(
        timeline: &'m Timeline,
        dropped: &'m [DroppedStandbys],
        stalls: impl Iterator<Item = (&'m str, i64, usize)>,
    ) -> Self {
        let mut points: BTreeMap<(&str, Lack), Vec<Point>> = BTreeMap::new();
        // A standby that reads from an archive waits between two files, so waiting counts only when the next one is overdue.
        let mut next_files = BTreeMap::new();
        for (index, event) in timeline.events.iter().enumerate() {
            let (Some(member), Some((mut first, last))) = (event.writer(), event.span()) else { continue };
            match event.id {
                Some("postgres.restored_from_archive") => {
                    _ = next_files.insert(member, next_file_by(event.count, first, last))
                }
                Some("postgres.streaming_started") => _ = next_files.remove(member),
                Some("postgres.waiting_for_wal") => first = next_files.get(member).map_or(first, |it| first.max(*it)),
                _ => {}
            }
            if last < first {
                continue;
            }
            for (lack, works) in [(Lack::Down, runs(event)), (Lack::NotStreaming, streams(event))] {
                let Some(works) = works else { continue };
                points.entry((member, lack)).or_default().extend([(first, index, works), (last, index, works)]);
            }
        }
        for (event, time) in unlogged_returns(&timeline.events) {
            let member = timeline.events[event].writer().unwrap_or_default();
            points.entry((member, Lack::Down)).or_default().push((time, event, true));
        }
        let shutdowns = Shutdowns::of(&timeline.events);
        for own in points.values_mut() {
            own.retain(|&(time, event, _)| shutdowns.hiding(&timeline.events[event], time).is_none());
        }
        for (member, shutdown) in shutdowns.lasting().filter(|(member, _)| !member.is_empty()) {
            let own = points.entry((member, Lack::Down)).or_default();
            // The shutdown shows that it had run, even if its log begins later.
            let has_run = own.iter().any(|&(time, _, works)| works && time < shutdown.from);
            own.extend((!has_run).then_some((shutdown.from - 1, shutdown.event, true)));
            own.push((shutdown.from, shutdown.event, false));
        }
        let replies = standby_replies(&timeline.events);
        for (member, time, event) in stalls {
            let own = points.entry((member, Lack::NotStreaming)).or_default();
            // The timeout shows that it had streamed, even if its log begins later.
            own.extend([(time - 1, event, true), (time, event, false)]);
            own.extend(
                replies.range((member, time + 1, 0)..).next().filter(|it| it.0 == member).map(|it| (it.1, it.2, true)),
            );
        }
        for standbys in dropped {
            for member in &standbys.members {
                let own = points.get_mut(&(member, Lack::NotStreaming));
                own.into_iter().for_each(|own| own.extend(standbys.timeout.map(|(event, time)| (time, event, false))));
            }
        }
        let end = timeline.events.iter().filter_map(|event| Some(event.span()?.1)).max().unwrap_or_default();
        if let Some(Shutdown { from, event, .. }) = shutdowns.of_unnamed(end) {
            points.insert(("", Lack::Down), vec![(from - 1, event, true), (from, event, false)]);
        }
        Self(
            points
                .into_iter()
                .map(|((member, lack), own)| ((member.to_owned(), lack), interruptions(own, &timeline.events)))
                .collect(),
        )
    }

    /// The members whose logs show a role or a stream. A name can come twice.
    pub(crate) fn members(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|(member, _)| member.as_str()).filter(|member| !member.is_empty())
    }

    /// The first interruption of this kind that has not ended before a time.
    pub(crate) fn next(&self, member: &str, lack: Lack, time: i64) -> Option<Interruption> {
        let own = self.0.get(&(member.to_owned(), lack))?;
        own.get(own.partition_point(|it| it.until.is_some_and(|until| until < time))).copied()
    }
}

/// Each standby with a time and an event at which a primary has named it as synchronous. It does so on a reply from the standby.
///
/// Source: src/backend/replication/syncrep.c, `SyncRepReleaseWaiters`, PostgreSQL 15.
fn standby_replies(events: &[LogEvent]) -> BTreeSet<(&str, i64, usize)> {
    let mut replies = BTreeSet::new();
    for (index, event) in events.iter().enumerate().filter(|(_, it)| it.has("postgres.standby_synchronous")) {
        if let Some((standby, (first, last))) = event.field("standby").zip(event.span()) {
            replies.extend([(standby, first, index), (standby, last, index)]);
        }
    }
    replies
}

/// When the next file is overdue, after so many were restored from `first` to `last`.
fn next_file_by(count: usize, first: i64, last: i64) -> i64 {
    last + 2 * (last - first) / (count as i64 - 1).max(1)
}

fn runs(event: &LogEvent) -> Option<bool> {
    match role(event)? {
        LoggedRole::Primary | LoggedRole::StandbyLeader | LoggedRole::Replica => Some(true),
        LoggedRole::Down => Some(false),
        // Patroni can log a start after PostgreSQL has logged its success.
        LoggedRole::Starting | LoggedRole::KeyHolder | LoggedRole::Unknown => None,
    }
}

/// The members whose PostgreSQL has logged, as a standby, whether it streams. Patroni logs the same in both cases.
pub(crate) fn logged_streams(timeline: &Timeline) -> Vec<String> {
    let mut is_standby = BTreeMap::new();
    for event in timeline.events.iter().filter(|event| streams(event).is_some()) {
        let is_primary = matches!(event.id, Some("postgres.promote_requested" | "postgres.ready"));
        is_standby.extend(event.writer().map(|member| (member, !is_primary)));
    }
    is_standby.into_iter().filter(|(_, is_standby)| *is_standby).map(|(member, _)| member.to_owned()).collect()
}

/// A primary needs no stream.
pub(super) fn streams(event: &LogEvent) -> Option<bool> {
    match event.id? {
        "postgres.streaming_started"
        | "postgres.restored_from_archive"
        | "postgres.promote_requested"
        | "postgres.ready" => Some(true),
        "postgres.standby_mode"
        | "postgres.primary_connection_failed"
        | "postgres.streaming_not_started"
        | "postgres.streaming_interrupted"
        | "postgres.receiver_timeout"
        | "postgres.receiver_stopped"
        | "postgres.waiting_for_wal" => Some(false),
        _ => None,
    }
}

/// A loop that began just before PostgreSQL died still reports the old role, unless Patroni itself has logged the failure.
fn can_be_stale(event: &LogEvent, failure: &LogEvent) -> bool {
    event.class == EventClass::State && event.program != failure.program
}

fn interruptions(mut points: Vec<Point>, events: &[LogEvent]) -> Vec<Interruption> {
    points.sort_unstable();
    let mut found = Vec::<Interruption>::new();
    let mut promoted_at = None;
    for (time, event, works) in points.into_iter().skip_while(|(.., works)| !works) {
        promoted_at = if events[event].has("postgres.promote_requested") { Some(time) } else { promoted_at };
        match found.last_mut() {
            Some(last) if works && time < last.from + SECOND && can_be_stale(&events[event], &events[last.event]) => {}
            Some(last) if works => _ = last.until.get_or_insert(time),
            _ if works || promoted_at.is_some_and(|at| time - at < RELAPSE_MICROS) => {}
            Some(last) if last.until.is_none_or(|until| time - until < RELAPSE_MICROS) => last.until = None,
            _ => found.push(Interruption { from: time, until: None, event }),
        }
    }
    found
}
