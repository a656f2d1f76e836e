//! The changes of the leader that only the other members' loops show. They do not tell a switchover from a failover.

use std::collections::HashSet;

use crate::diagnosis::history::outages::Outage;
use crate::diagnosis::{Action, Diagnosis, Incident, Outcome};
use crate::model::gap::{CoverageGap, GapKind};
use crate::parse::log::stamp::SECOND;
use crate::rules::causes::observations::{Observations, Period};

/// The incident and the change that it leads to are at most this far apart.
const NEARBY_MICROS: i64 = 60 * SECOND;

/// So many incidents before the end of a change are searched.
const MAX_INCIDENTS: usize = 20;

/// The gap for the changes that no incident tells of. It names the last one.
pub(super) fn gap(diagnosis: &Diagnosis, observations: &Observations) -> Option<CoverageGap> {
    let events = &diagnosis.material.timeline.events;
    // A log of PostgreSQL can go by the name of its host.
    let loops = events.iter().filter(|event| event.id.is_some_and(|id| id.starts_with("patroni.")));
    let members: HashSet<&str> =
        loops.flat_map(|event| [event.field("leader"), event.field("self")]).flatten().collect();
    let is_member = |name: &str| !name.is_empty() && members.contains(name);
    let is_change = |it: &&Incident| {
        matches!(it.action, Action::Switchover | Action::Failover | Action::Demotion) && it.outcome != Outcome::Refused
    };
    let spans = |it| Some((Period::of_incident(it).micros()?, it));
    let mut incidents = Vec::from_iter(diagnosis.incidents.iter().filter(is_change).filter_map(spans));
    incidents.sort_by_key(|(span, _)| *span);
    let is_told = |change: &Outage, end: i64| {
        let begun = &incidents[..incidents.partition_point(|((first, _), _)| *first <= end + NEARBY_MICROS)];
        let mut recent = begun.iter().rev().take(MAX_INCIDENTS);
        recent.any(|((_, last), incident)| change.onset() <= last + NEARBY_MICROS && tells_of(incident, change))
    };
    let since = diagnosis.material.window.since.map(|time| time.micros());
    let untold = Vec::from_iter(observations.history.outages.all.iter().filter(|it| {
        let is_unlogged = it.former != it.successor && !it.has_logged_promotion;
        is_unlogged
            && is_member(&it.former)
            && is_member(&it.successor)
            && it.resumed.is_some_and(|end| since <= Some(end) && !is_told(it, end))
    }));
    let Outage { former, successor, event, resumed, .. } = untold.last()?;
    let time = events[*event].time?.moved_to((*resumed)?);
    let what = match untold.len() {
        1 => format!("the leader changed from {former} to {successor} by {time}"),
        count => format!("the leader changed {count} times, last from {former} to {successor} by {time}"),
    };
    let reason = format!("they show only that {what}; add the whole logs of {former} and {successor}");
    Some(CoverageGap::new("the logs", GapKind::Unexplained, reason))
}

fn tells_of(incident: &Incident, change: &Outage) -> bool {
    let successor = incident.winner.as_ref().or(incident.candidate.as_ref());
    incident.leader.as_ref() == Some(&change.former)
        || successor.map_or(incident.leader.is_none(), |name| *name == change.successor)
}
