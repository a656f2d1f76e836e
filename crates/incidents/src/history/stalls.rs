//! The standbys that a WAL sender has given up. Its timeout names their slot, and a stalled standby logs nothing itself.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::{Program, StreamStart, logical_start};
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::NEW_FAILURE;
use patrolint_model::cluster::slot_name_from_member_name;
use patrolint_model::dcs_key::RawValue;

use crate::history::standbys::SENDER_TIMEOUT_MICROS;

/// A timeout of a member whose own log would show that it streams again.
#[derive(Clone, Debug)]
pub(crate) struct Stall {
    pub member: String,
    pub event: usize,
    pub time: i64,
}

/// What the logs of one member show up to some moment.
#[derive(Default)]
struct Standby<'e> {
    /// The first and the last time in PostgreSQL's log.
    logged: Option<(i64, i64)>,
    /// The last event that shows whether it streams.
    stream: Option<&'e LogEvent>,
}

impl Standby<'_> {
    /// Whether it still relied on this stream. It may have gone over to another primary since it fell silent.
    fn has_lost(&self, start: StreamStart<'_>, time: i64) -> bool {
        let Some((first, last)) = self.logged else { return false };
        let is_same =
            |it: &LogEvent| it.field("lsn") == Some(start.lsn) && it.field("timeline") == Some(start.timeline);
        // A standby that works logs a restartpoint every five minutes. A log that has been quiet for longer may be an old file.
        time - last <= NEW_FAILURE
            && self.stream.map_or(first + SENDER_TIMEOUT_MICROS < time, |it| {
                it.has("postgres.streaming_started") && it.count == 1 && is_same(it)
            })
    }
}

pub(super) fn stalls(events: &[LogEvent]) -> Vec<Stall> {
    if !events.iter().any(|event| stream_start(event).is_some()) {
        return Vec::new();
    }
    let mut ends = BTreeMap::<&str, i64>::new();
    for (member, (_, last)) in events.iter().filter_map(|event| event.writer().zip(event.span())) {
        ends.entry(member).and_modify(|end| *end = last.max(*end)).or_insert(last);
    }
    let by_slot = BTreeMap::from_iter(ends.keys().map(|member| (slot_name_from_member_name(member), *member)));
    let (mut found, mut standbys) = (Vec::new(), BTreeMap::<&str, Standby<'_>>::new());
    let mut server_logs = BTreeSet::new();
    for (index, event) in events.iter().enumerate() {
        let Some((writer, (time, until))) = event.writer().zip(event.span()) else { continue };
        if let Some(start) = stream_start(event)
            && let Some(&member) = by_slot.get(start.slot).filter(|member| **member != writer && time < ends[*member])
            && standbys.get(member).is_some_and(|standby| standby.has_lost(start, time))
        {
            found.push(Stall { member: member.to_owned(), event: index, time });
        }
        // Patroni's log can have the first lines of a server that then logs elsewhere.
        if event.shown.stream.is_some() || event.text.starts_with("restartpoint ") {
            server_logs.insert((writer, event.place.file));
        }
        if event.program == Some(Program::Postgres) && server_logs.contains(&(writer, event.place.file)) {
            let own = standbys.entry(writer).or_default();
            own.logged = Some(own.logged.map_or((time, until), |(first, last)| (first, last.max(until))));
            own.stream = event.shown.stream.map_or(own.stream, |_| Some(event));
        }
    }
    found
}

/// The stream that has timed out, if the event is such a timeout and names it.
pub(crate) fn stream_start(event: &LogEvent) -> Option<StreamStart<'_>> {
    StreamStart::read(timed_out_command(event)?)
}

/// Whether the event is the timeout of a stream that a standby may have used. Only a logical one is known to be none.
pub(crate) fn may_be_stall(event: &LogEvent) -> bool {
    event.id == Some("postgres.sender_timeout") && timed_out_command(event).and_then(logical_start).is_none()
}

fn timed_out_command(event: &LogEvent) -> Option<&str> {
    let detail = event.details.first().filter(|_| event.id == Some("postgres.sender_timeout"))?;
    Some(event.unmasked.as_deref().map_or(detail, |[_, RawValue(detail), _]| detail))
}
