//! What a change of the leader cost: how long writes were down, and whether there were two primaries.

use crate::decision::prediction::Gate;
use crate::diagnosis::chain::WritesDown;
use crate::diagnosis::{Action, Incident, Outcome};
use crate::evidence::log::timeline::LogEvent;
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

/// A replica can log that it follows a new leader so long before that leader logs its promotion.
const PROMOTION_MICROS: i64 = 15 * SECOND;

/// When the cluster first has a leader after an episode has begun, at the latest.
pub(super) fn resumption(episode: &Incident, observations: &Observations) -> Option<Stamp> {
    followed_successor(episode, observations).or_else(|| logged_resumption(episode, observations))
}

/// When a member first follows a new leader whose promotion is not in the logs.
fn followed_successor(episode: &Incident, observations: &Observations) -> Option<Stamp> {
    let (begun, former) = (episode.time?, episode.leader.as_deref());
    let events = observations.around("patroni.follows", Some(begun)).map(|(_, event)| event);
    let new = events.filter(|event| {
        episode.gate == Some(Gate::Race) && !episode.is_requested()
            || former.is_some()
                && (event.writer() == former || event.field("leader").is_some_and(|it| Some(it) != former))
    });
    let first = new
        .filter_map(|event| event.time)
        .filter(|time| begun.micros() < time.micros())
        .min_by_key(|time| time.micros())?;
    let mut promotions = observations.around("patroni.promoted", Some(begun)).filter_map(|(_, event)| event.time);
    if promotions.any(|time| (begun.micros()..=first.micros()).contains(&time.micros())) {
        return None;
    }
    logged_resumption(episode, observations)
        .is_none_or(|own| first.micros() + PROMOTION_MICROS < own.micros())
        .then_some(first)
}

/// When a member first logs that it leads after an episode has begun.
fn logged_resumption(episode: &Incident, observations: &Observations) -> Option<Stamp> {
    let begun = episode.time?;
    // A candidate can log its promotion and then give the leader key back.
    let winner = episode.winner.as_deref().filter(|_| episode.outcome == Outcome::Failed);
    let events = RESUMPTIONS.iter().flat_map(|id| observations.around(id, Some(begun))).map(|(_, event)| event);
    let later = events
        .filter(|event| !is_cancelled(event, observations))
        .filter(|event| winner.is_none() || event.writer() == winner)
        .filter_map(|event| event.time);
    later.filter(|time| begun.micros() <= time.micros()).min_by_key(|time| time.micros())
}

/// Patroni logs a promotion before it runs `pre_promote`, which can prevent it.
fn is_cancelled(promotion: &LogEvent, observations: &Observations) -> bool {
    let next = |id| {
        let own = observations.around(id, promotion.time).filter(|(_, event)| event.writer() == promotion.writer());
        own.filter_map(|(_, event)| event.time)
            .map(Stamp::micros)
            .find(|time| promotion.time.map(Stamp::micros) <= Some(*time))
    };
    next("patroni.pre_promote_failed").is_some_and(|failed| next("patroni.leads").is_none_or(|led| failed < led))
}

/// The impact of an episode in which the leader stepped down or was lost.
pub(super) fn impact(episode: &Incident, observations: &Observations) -> Option<(String, Option<WritesDown>)> {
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
    // A member that returns after the race has begun finds PostgreSQL stopped, which does not tell since when.
    let is_found_later = |(time, id): &(Stamp, _)| {
        !episode.is_requested()
            && begun.micros() < time.micros()
            && matches!(id, Some("patroni.postgres_not_running" | "kernel.boot"))
    };
    let stops = stops.filter(|stop| !is_found_later(stop));
    let stopped =
        stops.filter(|(time, _)| (earliest..=latest).contains(&time.micros())).min_by_key(|(time, _)| time.micros());
    let between = |first: Stamp, last: Stamp| duration((last.micros() - first.micros()) / 1000);
    let seconds = |first: Stamp, last: Stamp| (last.micros() - first.micros() + SECOND / 2) / SECOND;
    let at_most = |first, last| {
        (
            format!("Writes were down for up to {}.", between(first, last)),
            Some(WritesDown { min_seconds: 0, max_seconds: Some(seconds(first, last)) }),
        )
    };
    // A leader that finds another one in its place stops no writes by stepping down.
    let was_replaced = episode.winner.is_none()
        && of_leader("patroni.lock_owner").any(|event| {
            event.time.is_some_and(|time| (0..=PROMOTION_MICROS).contains(&(begun.micros() - time.micros())))
                && event.field("leader").is_some_and(|owner| owner != "None" && Some(owner) != leader)
        });
    let has_rival = episode.action == Action::Demotion
        && observations.around("patroni.leads", Some(begun)).any(|(_, event)| {
            let is_recent = event.time.zip(event.until).is_some_and(|(first, last)| {
                first.micros() <= begun.micros() && begun.micros() - last.micros() <= 5 * SECOND
            });
            is_recent && event.writer().zip(leader).is_some_and(|(other, own)| other != own)
        });
    Some(match (stopped, resumed) {
        _ if (was_replaced || has_rival) && episode.gate.is_none() => return None,
        (stopped, Some(resumed)) if followed_successor(episode, observations).is_some() => {
            at_most(last_led.or(stopped.map(|(time, _)| time))?, resumed)
        }
        (Some((stopped, id)), Some(resumed))
            if resumed.micros() + SECOND < stopped.micros()
                && matches!(id, Some("patroni.demotes" | "postgres.shutdown_requested")) =>
        {
            let (old, new) = (leader?, episode.winner.as_deref()?);
            (
                format!(
                    "Split-brain: {old} and {new} were both primaries for {}. Any commits that {old} accepted in that time are lost.",
                    between(resumed, stopped)
                ),
                None,
            )
        }
        (Some((stopped, _)), Some(resumed)) if stopped.micros() <= resumed.micros() => {
            let bounds =
                WritesDown { min_seconds: seconds(stopped, resumed), max_seconds: Some(seconds(stopped, resumed)) };
            (format!("Writes were down for {}.", between(stopped, resumed)), Some(bounds))
        }
        (_, Some(resumed)) => at_most(last_led?, resumed),
        (stopped, None) if episode.outcome == Outcome::Failed => {
            let since = stopped.map_or(begun, |(time, _)| time);
            (
                format!("The logs show no member accepting writes after {since}."),
                Some(WritesDown { min_seconds: 0, max_seconds: None }),
            )
        }
        _ => return None,
    })
}
