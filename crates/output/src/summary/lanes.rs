//! The picture of a period: a lane for the writes, one for each member and one for the DCS, with numbered markers.

use std::collections::BTreeSet;

use patrolint_answer::document::Cell;
use patrolint_answer::document::front_page::{Lane, Lanes};
use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::picture::MAX_MEMBERS;
use patrolint_formats::log::Stamp;
use patrolint_formats::log::stamp::SECOND;
use patrolint_incidents::diagnosis::Action;
use patrolint_incidents::diagnosis::report::Report;
use patrolint_incidents::history::History;
use patrolint_incidents::history::tracks::MemberTracks;
use patrolint_logs::material::Material;
use patrolint_logs::message::shown::{Server, Step};
use patrolint_logs::timeline::Timeline;
use patrolint_model::time::offset_text;

/// A period that is narrower than this percentage is drawn only if it is a failure.
const VISIBLE_WIDTH: f64 = 0.2;

/// A number at a time. One without a member stands above the lanes.
pub(super) struct Marker<'a> {
    pub number: usize,
    pub time: Stamp,
    pub member: Option<&'a str>,
}

/// The time that is shown, in microseconds since 1970.
#[derive(Clone, Copy)]
struct TimeWindow {
    start: i64,
    end: i64,
}

/// The first and the last time in the logs.
pub(super) fn extent(timeline: &Timeline) -> Option<(Stamp, Stamp)> {
    let times = timeline.events.iter().flat_map(|event| [event.time, event.until]).flatten();
    Some((times.clone().min_by_key(|time| time.micros())?, times.max_by_key(|time| time.micros())?))
}

/// When a member was first promoted after this time.
pub(super) fn promotion(material: &Material, member: &str, begun: Stamp) -> Option<Stamp> {
    let promotions =
        material.timeline.events.iter().filter(|it| it.is_step(Step::Promotes) && it.writer() == Some(member));
    promotions.filter_map(|it| it.time).find(|time| time.micros() >= begun.micros())
}

/// The lanes around these times; `None` if the logs show no role then.
pub(super) fn draw(
    report: &Report,
    times: impl Iterator<Item = Stamp> + Clone,
    markers: &[Marker<'_>],
) -> Option<Lanes> {
    let (history, (first, last)) = (&report.diagnosis.history, extent(&report.diagnosis.material.timeline)?);
    let (begun, ended) = (times.clone().map(Stamp::micros).min()?, times.map(Stamp::micros).max()?);
    // A failure is noticed only when the leader key expires.
    let padding = history.timing.failover().max((ended - begun) / 10);
    let start = (begun - padding).max(first.micros()).min(begun);
    let window = TimeWindow { start, end: (ended + padding).min(last.micros()).max(ended).max(start + SECOND) };

    let members = history.tracks.iter().filter(|(name, _)| !name.is_empty()).take(MAX_MEMBERS);
    let mut members = Vec::from_iter(members.map(|(name, own)| window.member(name, own, history)));
    members.iter().find(|lane| is_known(lane))?;
    let mut writes = window.writes(report);
    for Marker { number, time, member } in markers {
        let own = members.iter_mut().find(|lane| Some(lane.name.as_str()) == *member);
        own.unwrap_or(&mut writes).markers.push((window.percent(time.micros()), *number));
    }
    let form = if window.end - window.start < 12 * 3600 * SECOND { "%T" } else { "%b %e %R" };
    let ticks = [window.start, window.start.midpoint(window.end), window.end];
    Some(Lanes {
        lanes: [writes].into_iter().chain(members).chain(Some(window.dcs(history)).filter(is_known)).collect(),
        axis: ticks.map(|time| first.moved_to(time).civil().strftime(form).to_string()).into(),
        zone: match first.offset_seconds() {
            None => "The times are as in the logs, which name no time zone.".to_owned(),
            Some(0) => "The times are in UTC.".to_owned(),
            Some(seconds) => format!("The times are in UTC{}.", offset_text(seconds)),
        },
    })
}

/// A state is drawn until the next loop is due.
fn next_loop(history: &History) -> i64 {
    history.timing.loop_wait() + SECOND
}

fn unknown() -> Cell {
    Tone::Faint.of("unknown")
}

fn is_known(lane: &Lane) -> bool {
    lane.periods.iter().any(|(.., label)| *label != unknown())
}

impl TimeWindow {
    fn percent(self, time: i64) -> f64 {
        100.0 * (time.clamp(self.start, self.end) - self.start) as f64 / (self.end - self.start) as f64
    }

    /// A lane whose label can change only at the `boundaries`.
    fn lane(self, name: &str, boundaries: impl Iterator<Item = i64>, label: impl Fn(i64) -> Cell) -> Lane {
        let starts =
            BTreeSet::from_iter(boundaries.filter(|it| (self.start..self.end).contains(it)).chain([self.start]));
        let mut periods = Vec::<(f64, f64, Cell)>::new();
        for (from, until) in starts.iter().zip(starts.iter().skip(1).chain([&self.end])) {
            let (label, from, to) = (label(*from), self.percent(*from), self.percent(*until));
            match periods.last_mut() {
                Some(last) if last.2 == label || to - last.0 < VISIBLE_WIDTH && last.2.tone() == Tone::Bad => {
                    last.1 = to
                }
                Some(last) if to - from < VISIBLE_WIDTH && label.tone() != Tone::Bad && last.2.tone() != Tone::Bad => {
                    last.1 = to
                }
                _ => periods.push((from, to, label)),
            }
        }
        Lane { name: name.to_owned(), periods, markers: Vec::new() }
    }

    fn member(self, name: &str, own: &MemberTracks, history: &History) -> Lane {
        let max_age = next_loop(history);
        let boundaries = own.server.boundaries(max_age).chain(own.holds_key.boundaries(max_age));
        self.lane(name, boundaries.chain(own.streams.boundaries(0)), |time| {
            let last = own.server.latest_at(time).map(|it| it.value);
            // A member that is down has no reason to write.
            let server =
                own.server.at(time, max_age).or(last.filter(|it| matches!(it, Server::Stopping | Server::Down)));
            match server {
                Some(Server::Primary) => Tone::Good.of("primary"),
                Some(Server::StandbyLeader) => Tone::Good.of("standby leader"),
                Some(Server::Replica) if own.streams.latest_at(time).is_some_and(|it| !it.value) => {
                    Tone::Bad.of("not streaming")
                }
                Some(Server::Replica) => Cell::new("replica"),
                Some(Server::Promoting | Server::Starting | Server::Busy) => Tone::Open.of("changing"),
                Some(Server::Stopping | Server::Down) => Tone::Bad.of("down"),
                // Its own log says more than what the others see of its key.
                None if own.server.last().is_none() && own.holds_key.at(time, max_age).is_some() => {
                    Tone::Good.of("has the leader key")
                }
                None => unknown(),
            }
        })
    }

    /// Writes are down in the outages of the incidents, so the picture agrees with the stated downtime.
    fn writes(self, report: &Report) -> Lane {
        let (history, max_age) = (&report.diagnosis.history, next_loop(&report.diagnosis.history));
        let mut failures = Vec::new();
        for (incident, explanation) in report.explained() {
            let (from, until, label) = match (explanation.outage, incident.time) {
                (Some((from, until)), _) => (from, until, "down"),
                (None, Some(from)) if incident.action == Action::Write && !explanation.is_advisory() => {
                    (from, incident.until.or(Some(from)).filter(|_| !explanation.is_ongoing), "failing")
                }
                _ => continue,
            };
            let span = from.micros()..until.map_or(i64::MAX, Stamp::micros);
            failures.extend((self.start < span.end && span.start < self.end).then_some((span, label)));
        }
        let servers = || history.tracks.iter().map(|(_, own)| &own.server);
        let boundaries = servers().flat_map(|it| it.boundaries(max_age));
        self.lane("writes", boundaries.chain(failures.iter().flat_map(|(it, _)| [it.start, it.end])), |time| {
            match failures.iter().find(|(span, _)| span.contains(&time)) {
                Some((_, label)) => Tone::Bad.of(*label),
                None if servers().any(|it| it.at(time, max_age) == Some(Server::Primary)) => Tone::Good.of("up"),
                None => unknown(),
            }
        })
    }

    fn dcs(self, history: &History) -> Lane {
        // A loop that waits for the DCS is slow.
        let max_age = |reaches| if reaches { next_loop(history) } else { history.timing.race() };
        let tracks = || history.tracks.iter().map(|(_, own)| &own.reaches_dcs);
        self.lane(
            "DCS",
            tracks().flat_map(|it| it.boundaries(max_age(true)).chain(it.boundaries(max_age(false)))),
            |time| {
                let has = |value| tracks().any(|it| it.at(time, max_age(value)) == Some(value));
                match (has(true), has(false)) {
                    (true, false) => Tone::Good.of("reached"),
                    (true, true) => Tone::Open.of("reached by some"),
                    (false, true) => Tone::Bad.of("not reached"),
                    (false, false) => unknown(),
                }
            },
        )
    }
}
