//! What the end of the logs leaves in doubt, although no line reports a failure.

use std::collections::BTreeMap;

use crate::diagnosis::history::History;
use crate::diagnosis::history::shutdowns::Shutdowns;
use crate::logs::timeline::LogEvent;
use crate::model::gap::{CoverageGap, GapKind};
use crate::parse::log::Program;

/// The gap if the logs end without a primary or in a shutdown, or if a member's PostgreSQL has outlived the log of its Patroni.
pub(crate) fn doubt(history: &History, events: &[LogEvent]) -> Option<CoverageGap> {
    let reason =
        stopped_leader(history).or_else(|| silent_patroni(history, events)).or_else(|| open_shutdown(events))?;
    Some(CoverageGap::new("the logs", GapKind::Unexplained, reason))
}

fn stopped_leader(history: &History) -> Option<String> {
    let last = history.outages.all.last().filter(|it| it.resumed.is_none() && it.stopped.is_some())?;
    let leader = if last.former.is_empty() { "the leader" } else { &last.former };
    Some(format!("they end after {leader} stopped, and show no new leader; add the logs of the other members"))
}

fn open_shutdown(events: &[LogEvent]) -> Option<String> {
    let member = Shutdowns::of(events).undecided()?;
    let server = if member.is_empty() { "PostgreSQL".to_owned() } else { format!("PostgreSQL on {member}") };
    Some(format!("{server} was shutting down, and no line shows that it stopped or started again; add its later log"))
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
