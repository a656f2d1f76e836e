//! Turns runs of lines into sightings: one fact of one member at one time.
//!
//! Only the first and the last line of a run have a known time.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use patrolint_formats::log::{LogLevel, Program};
use patrolint_logs::message::shown::Server;
use patrolint_logs::run::SAME_END_OF_WAL;
use patrolint_logs::timeline::{LogEvent, Timeline};
use patrolint_logs::timing::STREAM_RETRY;

use crate::history::loops::HealthyLoops;
use crate::history::stalls::Stall;
use crate::history::standbys::DroppedStandbys;

#[derive(Clone, Copy, Debug)]
pub(super) enum Fact {
    Server(Server),
    /// A shutdown waits for its sessions, and refuses new ones.
    Refuses,
    Streams(bool),
    /// Replay can wait for a query on the standby, or be stuck at a damaged record.
    Replays(bool),
    ReachesDcs(bool),
    /// Another member names it as the holder of the leader key.
    HoldsKey,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Sighting {
    pub time: i64,
    pub event: usize,
    pub fact: Fact,
    /// Whether lines without a time of their own have shown the same since the start of the run, without a pause.
    pub is_repetition: bool,
}

/// The sightings of each member, in no order. A member without a known name is `""`.
#[derive(Default)]
pub(super) struct Sightings<'e>(pub BTreeMap<&'e str, Vec<Sighting>>);

impl<'e> Sightings<'e> {
    /// Those in the lines to which `span` gives a time.
    pub(super) fn of_lines(timeline: &'e Timeline, span: impl Fn(&LogEvent) -> Option<(i64, i64)>) -> Self {
        let mut found = Self::default();
        let mut next_files = HashMap::new();
        for (index, event) in timeline.events.iter().enumerate() {
            let Some((mut first, last)) = span(event) else { continue };
            let member = event.writer().unwrap_or_default();
            // A standby that reads from an archive waits between two files, so waiting counts only when the next one is overdue.
            match event.id {
                Some("postgres.restored_from_archive") => _ = next_files.insert(member, last + 2 * event.interval()),
                Some("postgres.streaming_started") => _ = next_files.remove(member),
                Some("postgres.waiting_for_wal") => first = next_files.get(member).map_or(first, |it| first.max(*it)),
                _ => {}
            }
            let holder = event.key_holder().filter(|holder| *holder != member).map(|holder| (holder, Fact::HoldsKey));
            for (member, fact) in facts(event).map(|fact| (member, fact)).chain(holder).filter(|_| first <= last) {
                found.add(member, first, index, fact);
                let is_repetition = event.interval() <= timeline.timing.late_loop();
                let end = (first < last).then_some(Sighting { time: last, event: index, fact, is_repetition });
                found.0.entry(member).or_default().extend(end);
            }
        }
        found
    }

    fn add(&mut self, member: &'e str, time: i64, event: usize, fact: Fact) {
        self.0.entry(member).or_default().push(Sighting { time, event, fact, is_repetition: false });
    }

    /// A line of PostgreSQL without a time can be much later than the line before it, so Patroni's log says more.
    pub(super) fn drop_undated(&mut self, events: &[LogEvent], loops: &HealthyLoops) {
        let is_undated = |event: &LogEvent| event.is_time_borrowed && event.program == Some(Program::Postgres);
        for (member, own) in &mut self.0 {
            own.retain(|it| {
                !(matches!(it.fact, Fact::Server(_)) && is_undated(&events[it.event]) && loops.has_log(member, it.time))
            });
        }
    }

    /// Adds what the primary logs about its standbys. A stalled standby logs nothing itself.
    pub(super) fn add_timeouts(&mut self, events: &[LogEvent], stalls: &'e [Stall], dropped: &'e [DroppedStandbys]) {
        let replies = standby_replies(events);
        for Stall { member, event, time } in stalls {
            // The timeout shows that it had streamed, even if its log begins later.
            self.add(member, time - 1, *event, Fact::Streams(true));
            self.add(member, *time, *event, Fact::Streams(false));
            let reply = replies.range((member.as_str(), time + 1, 0)..).next().filter(|it| it.0 == member);
            reply.into_iter().for_each(|it| self.add(member, it.1, it.2, Fact::Streams(true)));
        }
        // Only a member's own PostgreSQL would show that its stream is back.
        let logs_stream = |own: &Vec<Sighting>| own.iter().any(|it| matches!(it.fact, Fact::Streams(_)));
        let watched = BTreeSet::from_iter(self.0.iter().filter(|(_, own)| logs_stream(own)).map(|(name, _)| *name));
        for standbys in dropped {
            let Some((event, time)) = standbys.timeout else { continue };
            for member in standbys.members.iter().filter(|it| watched.contains(it.as_str())) {
                self.add(member, time, event, Fact::Streams(false));
            }
        }
    }
}

fn facts(event: &LogEvent) -> impl Iterator<Item = Fact> {
    let server = event.server().or(stops_patroni(event).then_some(Server::Busy));
    let replays = match event.id {
        Some("postgres.recovery_waiting") => Some(!event.text.contains("still waiting")),
        _ if rereads_record(event) => Some(false),
        Some("postgres.ready_read_only") => Some(true),
        _ => event.shown.stream.filter(|streams| *streams),
    };
    [
        (is_smart_request(event) || is_refusal(event)).then_some(Fact::Refuses).or(server.map(Fact::Server)),
        event.shown.stream.map(Fact::Streams),
        replays.map(Fact::Replays),
        event.shown.dcs.map(Fact::ReachesDcs),
    ]
    .into_iter()
    .flatten()
}

/// Only the other two modes end Patroni's session, so a mode that cannot be read counts as smart.
pub(super) fn is_smart_request(event: &LogEvent) -> bool {
    event.has("postgres.shutdown_requested")
        && event.field("mode").is_some_and(|mode| !matches!(mode, "fast" | "immediate"))
}

/// A quoted refusal is that of another server. So can be a line without a time of its own, as the rest of a client's error.
fn is_refusal(event: &LogEvent) -> bool {
    event.is("postgres.shutting_down")
        && event.level == Some(LogLevel::Fatal)
        && event.program == Some(Program::Postgres)
        && !event.is_time_borrowed
}

/// Whether a standby does not get past a record, even if it fetches the file again each time.
fn rereads_record(event: &LogEvent) -> bool {
    let is_retried = event.id == Some("postgres.wal_record_invalid") && event.interval() <= STREAM_RETRY;
    2 < event.count && (event.kind == SAME_END_OF_WAL || is_retried)
}

/// Whether systemd stops Patroni or its host. Patroni itself logs nothing then.
fn stops_patroni(event: &LogEvent) -> bool {
    let names_unit = || ["patroni", "Patroni", "high-availability PostgreSQL"].iter().any(|it| event.text.contains(it));
    match event.id {
        Some("systemd.stopping" | "systemd.stopped" | "systemd.deactivated") => names_unit(),
        Some("systemd.shutdown") => event.member.is_some(),
        _ => false,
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
