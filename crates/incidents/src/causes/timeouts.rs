//! When the timeout of a WAL sender is over. A standby that stays stalled makes nobody log anything more, so silence proves nothing.

use patrolint_logs::timeline::LogEvent;
use patrolint_model::cluster::slot_name_from_member_name;

use crate::causes::observations::Observations;
use crate::causes::page::{FrontMatter, events_of_ending};
use crate::history::outages::Outage;
use crate::history::stalls::{may_be_stall, stream_start};

/// Whether the event is the timeout of a WAL sender whose member the history does not know.
pub(super) fn is_about_unnamed_standby(event: &LogEvent) -> bool {
    event.has("postgres.sender_timeout") && event.field("standby").is_none()
}

/// Whether the event is a timeout whose standby may still be stalled. `has_returned` speaks only for a standby that the history knows.
pub(super) fn is_open(event: &LogEvent, front: &FrontMatter, has_returned: bool, observations: &Observations) -> bool {
    if !may_be_stall(event) {
        false
    } else if is_about_unnamed_standby(event) {
        end_of_timeout(event, front, observations).is_none()
    } else {
        !has_returned && !is_of_lost_primary(event, observations)
    }
}

/// When the member with the slot had logged one of the page's ends. Without a slot, anybody can have used the connection.
pub(super) fn end_of_timeout(timeout: &LogEvent, front: &FrontMatter, observations: &Observations) -> Option<i64> {
    let last = timeout.until.filter(|_| may_be_stall(timeout))?;
    if is_of_lost_primary(timeout, observations) {
        return Some(last.micros());
    }
    let slot = stream_start(timeout)?.slot;
    let ids = front.ends.iter().flat_map(|name| events_of_ending(name));
    let lines = ids.flat_map(|id| observations.around(id, Some(last))).filter(|(at, _)| observations.all[*at].has_line);
    let own = lines.filter(|(_, it)| it.writer().is_some_and(|member| slot_name_from_member_name(member) == slot));
    own.filter_map(|(_, it)| it.span()).flat_map(<[i64; 2]>::from).filter(|time| last.micros() < *time).min()
}

/// Whether the primary itself was frozen or cut off. The timeout then says nothing about the standby.
fn is_of_lost_primary(timeout: &LogEvent, observations: &Observations) -> bool {
    let (history, Some((first, last))) = (&observations.history, timeout.span()) else { return false };
    let explains = |outage: &Outage| {
        let missed_loop = outage.last_led.map_or(outage.noticed, |time| time + history.timing.loop_wait());
        // An orderly shutdown waits for its standbys, so a timeout during it is theirs.
        let is_orderly =
            !outage.has_lost_dcs && outage.stopped.is_some_and(|time| time <= missed_loop + history.timing.loop_wait());
        let leads_again = outage.successor == outage.former
            && outage.resumed.is_some_and(|time| time + history.timing.loop_wait() < last);
        outage.former == timeout.writer().unwrap_or_default() && missed_loop <= first && !is_orderly && !leads_again
    };
    history
        .outages
        .since(last - history.timing.lookback())
        .iter()
        .take_while(|it| it.noticed <= last + history.timing.lookback())
        .any(explains)
}
