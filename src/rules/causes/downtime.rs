//! What a change of the leader cost: how long writes were down, and whether there were two primaries.

use crate::diagnosis::{Incident, Outcome};
use crate::parse::log::Stamp;
use crate::parse::log::stamp::SECOND;
use crate::rules::causes::observations::{Observations, Period};
use crate::words::diagnosis::duration;

/// What shows that a primary has stopped taking writes.
const STOPS: [&str; 8] = [
    "patroni.demotes",
    "patroni.demoted_without_dcs",
    "patroni.postgres_not_running",
    "postgres.shutdown_requested",
    "postgres.shut_down",
    "postgres.terminating_after_crash",
    "postgres.postmaster_died",
    "kernel.boot",
];

/// What shows that a member takes writes.
const RESUMPTIONS: [&str; 3] = ["patroni.promoted", "patroni.promoted_with_lock", "patroni.leads"];

/// So long before an episode is noticed the leader can have stopped.
const LOOKBACK_MICROS: i64 = 120 * SECOND;

/// When a member first leads after an episode has begun.
pub(super) fn resumption(episode: &Incident, observations: &Observations) -> Option<Stamp> {
    let begun = episode.time?;
    // A candidate can log its promotion and then give the leader key back.
    let winner = episode.winner.as_deref().filter(|_| episode.outcome == Outcome::Failed);
    let events = RESUMPTIONS.iter().flat_map(|id| observations.around(id, Some(begun))).map(|(_, event)| event);
    let later = events.filter(|event| winner.is_none() || event.writer() == winner).filter_map(|event| event.time);
    later.filter(|time| begun.micros() <= time.micros()).min_by_key(|time| time.micros())
}

/// The impact of an episode in which the leader stepped down or was lost.
pub(super) fn impact(episode: &Incident, observations: &Observations) -> Option<String> {
    let (leader, begun) = (episode.leader.as_deref(), episode.time?);
    let resumed = resumption(episode, observations);
    let of_leader = |id: &'static str| {
        observations
            .around(id, Some(begun))
            .map(|(_, event)| event)
            .filter(move |event| leader.is_some() && event.writer() == leader)
    };
    let is_before = |time: &Stamp| (begun.micros() - LOOKBACK_MICROS..=begun.micros()).contains(&time.micros());
    let last_led =
        of_leader("patroni.leads").filter_map(|event| event.until).filter(is_before).max_by_key(|time| time.micros());
    // PostgreSQL can stop a loop before Patroni notices it.
    let earliest = last_led.map_or(begun.micros() - LOOKBACK_MICROS, |time| time.micros() - SECOND);
    let latest = Period::of_incident(episode).last.unwrap_or(begun).micros() + 5 * SECOND;
    let stops = STOPS.into_iter().flat_map(of_leader).filter_map(|event| Some((event.time?, event.id)));
    let stopped =
        stops.filter(|(time, _)| (earliest..=latest).contains(&time.micros())).min_by_key(|(time, _)| time.micros());
    let between = |first: Stamp, last: Stamp| duration((last.micros() - first.micros()) / 1000);
    Some(match (stopped, resumed) {
        (Some((stopped, id)), Some(resumed))
            if resumed.micros() + SECOND < stopped.micros()
                && matches!(id, Some("patroni.demotes" | "postgres.shutdown_requested")) =>
        {
            let (old, new) = (leader?, episode.winner.as_deref()?);
            format!(
                "Split-brain: {old} and {new} were both primaries for {}. Any commits that {old} accepted in that time are lost.",
                between(resumed, stopped)
            )
        }
        (Some((stopped, _)), Some(resumed)) if stopped.micros() <= resumed.micros() => {
            format!("Writes were down for {}.", between(stopped, resumed))
        }
        (_, Some(resumed)) => format!("Writes were down for up to {}.", between(last_led?, resumed)),
        (stopped, None) if episode.outcome == Outcome::Failed => {
            format!("The logs show no member accepting writes after {}.", stopped.map_or(begun, |(time, _)| time))
        }
        _ => return None,
    })
}
