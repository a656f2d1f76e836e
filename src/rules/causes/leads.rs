//! What to look at where no page knows the cause: the messages that are new at the onset of an incident, and the last change before it.

use std::collections::HashSet;

use crate::diagnosis::Incident;
use crate::diagnosis::chain::Explanation;
use crate::diagnosis::history::background::Background;
use crate::evidence::log::material::Material;
use crate::evidence::log::timeline::LogEvent;
use crate::model::message::catalogue::EventClass;
use crate::parse::log::LogLevel;
use crate::parse::log::stamp::SECOND;
use crate::rules::causes::downtime;
use crate::rules::causes::observations::{Observations, Period};

const MAX_LEADS: usize = 3;

/// The onset is this long on each side of an incident's start, which is one HA loop and a little more.
const ONSET_MICROS: i64 = 12 * SECOND;

/// A setting that takes effect at once is no lead after this time.
const CHANGE_MICROS: i64 = 120 * SECOND;

/// So many events are searched on each side of a time.
const MAX_EVENTS: usize = 2_000;

/// Patroni sets these itself whenever the roles change.
const MANAGED_SETTINGS: [&str; 3] = ["primary_conninfo", "primary_slot_name", "synchronous_standby_names"];

/// Adds the leads to each incident without a root cause, and notes the remarkable messages outside of all incidents.
pub(super) fn add(found: &mut [(Incident, Explanation)], material: &mut Material, observations: &Observations) {
    let (events, loops) = (&material.timeline.events, &observations.history.loops);
    let periods = Vec::from_iter(found.iter().map(|(incident, _)| {
        let (first, last) = Period::of_incident(incident).micros()?;
        Some((downtime::outage_of(incident, observations).map_or(first, |outage| first.min(outage.onset())), last))
    }));
    let troubled = merged(periods.iter().flatten().map(|(first, last)| (first - ONSET_MICROS, *last)).collect());
    let is_healthy_at = |time| {
        let next = troubled.get(troubled.partition_point(|(_, last)| *last < time));
        loops.is_calm_at(time) && next.is_none_or(|(first, _)| time < *first)
    };
    let background = Background::of(events, is_healthy_at);
    for ((incident, explanation), period) in found.iter_mut().zip(periods) {
        let Some((onset, last)) = period else { continue };
        explanation.is_latest = !loops.is_calm_between(last + ONSET_MICROS, i64::MAX);
        if !explanation.has_root_cause() && !explanation.chain.is_empty()
            || !incident.open.is_empty() && !incident.is_requested()
        {
            let evidence = |index: usize| observations.all[index].evidence();
            let leads = new_at(onset, incident, events, &background);
            explanation.leads = leads.into_iter().filter_map(evidence).collect();
            explanation.last_change = last_change(onset, incident, events).and_then(evidence);
        }
    }
    let mut kinds = HashSet::new();
    let is_remarkable = |index: &usize| {
        let event = &events[*index];
        event.class == EventClass::Notice
            && event.meaning.is_some()
            && event.span().is_some_and(|(time, _)| {
                is_healthy_at(time) && loops.is_calm_at(time - ONSET_MICROS / 2) && !background.has(event, time)
            })
    };
    material.notices = (0..events.len())
        .rev()
        .filter(is_remarkable)
        .filter(|it| kinds.insert(events[*it].id))
        .take(MAX_LEADS)
        .collect();
    material.notices.reverse();
}

fn merged(mut periods: Vec<(i64, i64)>) -> Vec<(i64, i64)> {
    periods.sort_unstable();
    periods.dedup_by(|next, kept| {
        let overlaps = next.0 <= kept.1;
        kept.1 = if overlaps { kept.1.max(next.1) } else { kept.1 };
        overlaps
    });
    periods
}

fn position(events: &[LogEvent], time: i64) -> usize {
    events.partition_point(|event| event.span().is_none_or(|(first, _)| first < time))
}

fn concerns(incident: &Incident, event: &LogEvent) -> bool {
    incident.nodes.is_empty() || event.writer().is_none_or(|writer| incident.nodes.iter().any(|node| node == writer))
}

/// Errors come first, those of the affected members before the others, and then the earlier ones.
fn new_at(onset: i64, incident: &Incident, events: &[LogEvent], background: &Background) -> Vec<usize> {
    let is_lead = |index: &usize| {
        let event = &events[*index];
        let is_ordinary = event.id.is_some()
            && !event.is_error()
            && (event.class == EventClass::Routine || event.level < Some(LogLevel::Warning));
        !is_ordinary
            && !background.has(event, onset - ONSET_MICROS)
            && incident.evidence.iter().all(|line| line.place != event.place)
    };
    let around = position(events, onset - ONSET_MICROS)..position(events, onset + ONSET_MICROS);
    let mut leads: Vec<usize> = around.take(MAX_EVENTS).filter(is_lead).collect();
    leads.sort_by_key(|index| {
        (!events[*index].is_error(), events[*index].class == EventClass::Client, !concerns(incident, &events[*index]))
    });
    let mut kinds = HashSet::new();
    leads.retain(|index| kinds.insert(events[*index].kind));
    leads.truncate(MAX_LEADS);
    leads
}

/// A change that waits for a restart counts until the member has started with it. A reload counts if no setting is named.
fn last_change(onset: i64, incident: &Incident, events: &[LogEvent]) -> Option<usize> {
    let (mut reload, mut has_started) = (None, false);
    for index in (0..position(events, onset + SECOND)).rev().take(MAX_EVENTS) {
        let event = &events[index];
        let Some((time, _)) = event.span().filter(|_| concerns(incident, event)) else { continue };
        let is_managed = event.field("parameter").is_some_and(|name| MANAGED_SETTINGS.contains(&name));
        let is_last = reload.is_none_or(|(_, reloaded)| reloaded - time < ONSET_MICROS);
        match event.id.unwrap_or_default() {
            "postgres.ready" | "postgres.ready_read_only" => has_started |= ONSET_MICROS < onset - time,
            "patroni.parameter_needs_restart" | "postgres.restart_needed" if !has_started => return Some(index),
            "patroni.parameter_changed" | "postgres.parameter_changed"
                if !is_managed && is_last && onset - time <= CHANGE_MICROS =>
            {
                return Some(index);
            }
            "postgres.reloading" if (0..=ONSET_MICROS).contains(&(onset - time)) => {
                _ = reload.get_or_insert((index, time))
            }
            _ => {}
        }
    }
    reload.map(|(index, _)| index)
}
