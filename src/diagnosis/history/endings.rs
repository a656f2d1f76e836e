//! What the end of the logs leaves in doubt, although no line reports a failure.

use std::collections::BTreeMap;

use crate::diagnosis::history::History;
use crate::diagnosis::history::absences::absent;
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
        .or_else(|| absent(events, history.loops.loop_micros).next().map(absent_member))
        .or_else(|| silent_member(history))?;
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

/// The gap if a member is not in service at the end of its log, and a table or a dump is not known to be newer.
pub(crate) fn doubt_about_order(history: &History, events: &[LogEvent], taken_at: Option<i64>) -> Option<CoverageGap> {
    let is_older = |event: &LogEvent| event.span().zip(taken_at).is_some_and(|((_, last), at)| last <= at);
    let found = absent(events, history.loops.loop_micros).find(|(_, last)| !is_older(last))?;
    let reason = format!("{}, because the list of members can be older", absent_member(found));
    Some(CoverageGap::new("the logs", GapKind::Unexplained, reason))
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

fn absent_member((member, last): (&str, &LogEvent)) -> String {
    let member = if member.is_empty() { "a member" } else { member };
    format!("{member} logged \"{}\", and no later line shows it in service; add its later log", last.text)
}

/// Logs that end in the same loop were collected at once, so one that ends long before them stands out.
fn silent_member(history: &History) -> Option<String> {
    let member = history.loops.silent_since.keys().next().filter(|_| history.loops.end_together())?;
    Some(format!("the log of Patroni on {member} ends long before those of the others; check that Patroni runs there"))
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
