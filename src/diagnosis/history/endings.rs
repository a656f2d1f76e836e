//! What the end of the logs leaves in doubt, although no line reports a failure.

use std::collections::BTreeMap;

use crate::diagnosis::history::History;
use crate::diagnosis::history::absences::first_absent;
use crate::diagnosis::history::service::Lack;
use crate::logs::timeline::LogEvent;
use crate::model::gap::{CoverageGap, GapKind};
use crate::parse::log::Program;

/// The gap if the logs end without a primary or while a member is not in service, or if a member's PostgreSQL has outlived the log of its Patroni.
///
/// If they end in an incident, that incident tells what became of the leader.
pub(crate) fn doubt(history: &History, events: &[LogEvent], ends_in_incident: bool) -> Option<CoverageGap> {
    let reason = stopped_leader(history)
        .or_else(|| silent_patroni(history, events))
        .filter(|_| !ends_in_incident)
        .or_else(|| history.open_shutdowns.first().map(|(member, _)| open_shutdown(member)))
        .or_else(|| open_start(history, events))
        .or_else(|| absent_member(history, events))
        .or_else(|| broken_stream(history))?;
    Some(CoverageGap::new("the logs", GapKind::Unexplained, reason))
}

/// The gap that a table or a dump does not close. Patroni lists a member in a smart shutdown as running, so only a new session proves its end.
pub(crate) fn doubt_despite_rows(
    history: &History,
    has_session_after: impl Fn(&str, i64) -> bool,
) -> Option<CoverageGap> {
    let (member, _) = history.open_shutdowns.iter().find(|(member, it)| !has_session_after(member, it.from))?;
    Some(CoverageGap::new("the logs", GapKind::Unexplained, open_shutdown(member)))
}

fn stopped_leader(history: &History) -> Option<String> {
    let last = history.outages.all.last().filter(|it| it.resumed.is_none() && it.stopped.is_some())?;
    let leader = if last.former.is_empty() { "the leader" } else { &last.former };
    Some(format!("they end after {leader} stopped, and show no new leader; add the logs of the other members"))
}

fn open_shutdown(member: &str) -> String {
    let server = if member.is_empty() { "PostgreSQL".to_owned() } else { format!("PostgreSQL on {member}") };
    format!("{server} was shutting down, and no line shows that it stopped or started again; add its later log")
}

fn absent_member(history: &History, events: &[LogEvent]) -> Option<String> {
    let (member, last) = first_absent(events, history.loops.loop_micros)?;
    let member = if member.is_empty() { "a member" } else { member };
    Some(format!("{member} logged \"{}\", and no later line shows it in service; add its later log", last.text))
}

fn broken_stream(history: &History) -> Option<String> {
    let mut streams = history.service.0.iter().filter(|((_, lack), _)| *lack == Lack::NotStreaming);
    let ((member, _), _) = streams.find(|(_, own)| own.last().is_some_and(|it| it.until.is_none()))?;
    Some(format!("{member} stopped streaming, and no later line shows that it streams again; add its later log"))
}

/// Patroni has no session while PostgreSQL starts, so the two logs contradict each other.
fn open_start(history: &History, events: &[LogEvent]) -> Option<String> {
    let mut latest: BTreeMap<&str, &LogEvent> = BTreeMap::new();
    let ids = ["postgres.still_starting", "postgres.ready", "postgres.ready_read_only"];
    for event in events.iter().filter(|event| event.id.is_some_and(|id| ids.contains(&id)) && !event.is_time_borrowed) {
        latest.extend(event.writer().map(|member| (member, event)));
    }
    let (member, _) = latest.into_iter().find(|(member, event)| {
        event.id == Some(ids[0])
            && event.span().is_some_and(|(first, last)| history.loops.is_healthy_between(member, first, last))
    })?;
    Some(format!(
        "PostgreSQL on {member} is starting up while its Patroni logs healthy loops; check that both logs are of one member"
    ))
}

fn silent_patroni(history: &History, events: &[LogEvent]) -> Option<String> {
    let mut ends: BTreeMap<&str, i64> = BTreeMap::new();
    for event in events.iter().filter(|event| event.program == Some(Program::Postgres)) {
        let Some((member, (_, last))) = event.writer().zip(event.span()) else { continue };
        ends.entry(member).and_modify(|end| *end = last.max(*end)).or_insert(last);
    }
    let (member, _) = ends.into_iter().find(|(member, end)| history.loops.breaks_off_before(member, *end))?;
    Some(format!(
        "the log of Patroni on {member} ends long before that of its PostgreSQL; check that Patroni runs there"
    ))
}
