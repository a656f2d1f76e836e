//! The picture of an incident: a lane for each member, with its roles and the links of the causal chain.

use crate::diagnosis::Incident;
use crate::diagnosis::history::roles::{LoggedRole, role_changes};
use crate::logs::material::Material;
use crate::logs::sign::Sign;
use crate::logs::timeline::Timeline;
use crate::parse::log::Stamp;
use crate::parse::log::stamp::SECOND;
use crate::report::document::Cell;
use crate::report::document::front_page::MemberLane;
use crate::report::document::picture::MAX_MEMBERS;
use crate::report::palette::Tone;

/// The picture begins at least this long before an incident, because a failure is noticed up to `ttl` later.
const PADDING_MICROS: i64 = 45 * SECOND;

/// Markers that are closer than this percentage would cover each other on a phone.
const MARKER_WIDTH: f64 = 9.0;

/// A member that changes its role more often is drawn only up to this change.
const MAX_PERIODS: usize = 200;

/// One numbered step of the causal chain.
pub(super) struct ChainStep<'a> {
    pub kind: &'static str,
    pub time: Option<Stamp>,
    pub member: Option<&'a str>,
    pub sentence: String,
}

/// The time that is shown, in microseconds since 1970.
#[derive(Clone, Copy)]
struct TimeWindow {
    start: i64,
    end: i64,
}

impl TimeWindow {
    fn percent(self, time: i64) -> f64 {
        100.0 * (time.clamp(self.start, self.end) - self.start) as f64 / (self.end - self.start) as f64
    }
}

/// The first and the last time in the logs.
pub(super) fn extent(timeline: &Timeline) -> Option<(Stamp, Stamp)> {
    let times = timeline.events.iter().flat_map(|event| [event.time, event.until]).flatten();
    Some((times.clone().min_by_key(|time| time.micros())?, times.max_by_key(|time| time.micros())?))
}

/// When a member was first promoted after this time.
pub(super) fn promotion(material: &Material, member: &str, begun: Stamp) -> Option<Stamp> {
    let promotions =
        material.entries.iter().filter(|it| it.sign == Sign::Promoted && it.node.as_deref() == Some(member));
    promotions.filter_map(|entry| entry.time).find(|time| time.micros() >= begun.micros())
}

/// The lanes and the labels of their axis; `None` if the logs show no role around the incident.
pub(super) fn draw(
    timeline: &Timeline,
    incident: &Incident,
    steps: &[ChainStep<'_>],
) -> Option<(Vec<MemberLane>, Vec<String>)> {
    let (first, last) = extent(timeline)?;
    let times = steps.iter().filter_map(|step| step.time).chain(incident.time).map(Stamp::micros);
    let (begun, ended) = (times.clone().min()?, times.max()?);
    let padding = PADDING_MICROS.max((ended - begun) / 5);
    let start = (begun - padding).max(first.micros()).min(begun);
    let window = TimeWindow { start, end: (ended + padding).min(last.micros()).max(ended).max(start + SECOND) };

    let mut roles = role_changes(timeline);
    for member in steps.iter().filter_map(|step| step.member) {
        roles.entry(member).or_insert_with(|| vec![(i64::MIN, LoggedRole::Unknown)]);
    }
    let lanes = roles.iter().take(MAX_MEMBERS).map(|(name, changes)| MemberLane {
        name: (*name).to_owned(),
        periods: periods(changes, window),
        markers: markers(steps, Some(name), window),
    });
    let mut lanes: Vec<MemberLane> = lanes.collect();
    lanes.iter().flat_map(|lane| &lane.periods).find(|(.., role)| *role != label(LoggedRole::Unknown))?;
    let markers = markers(steps, None, window);
    if !markers.is_empty() {
        lanes.push(MemberLane { name: "other".to_owned(), periods: Vec::new(), markers });
    }
    let form = if window.end - window.start < 12 * 3600 * SECOND { "%T" } else { "%b %e %R" };
    let ticks = [window.start, window.start.midpoint(window.end), window.end];
    let clock = incident.time.unwrap_or(first);
    Some((lanes, ticks.map(|time| clock.shifted(time - clock.micros()).civil().strftime(form).to_string()).into()))
}

fn periods(changes: &[(i64, LoggedRole)], window: TimeWindow) -> Vec<(f64, f64, Cell)> {
    let ends = changes.iter().skip(1).map(|(time, _)| *time).chain([window.end]);
    let all = changes.iter().zip(ends).map(|((from, role), to)| (window.percent(*from), window.percent(to), *role));
    all.filter(|(from, to, _)| from < to).take(MAX_PERIODS).map(|(from, to, role)| (from, to, label(role))).collect()
}

fn markers(steps: &[ChainStep<'_>], member: Option<&str>, window: TimeWindow) -> Vec<(f64, String)> {
    let own = (1..).zip(steps).filter(|(_, step)| step.member == member);
    let mut times: Vec<(i64, usize)> = own.filter_map(|(number, step)| Some((step.time?.micros(), number))).collect();
    times.sort_unstable();
    let close = times.chunk_by_mut(|one, next| window.percent(next.0) - window.percent(one.0) < MARKER_WIDTH);
    let marker = |group: &mut [(i64, usize)]| {
        let position = window.percent(group[0].0);
        group.sort_by_key(|(_, number)| *number);
        (position, Vec::from_iter(group.iter().map(|(_, number)| number.to_string())).join(", "))
    };
    close.map(marker).collect()
}

fn label(role: LoggedRole) -> Cell {
    match role {
        LoggedRole::Primary => Tone::Good.of("primary"),
        LoggedRole::StandbyLeader => Tone::Good.of("standby leader"),
        LoggedRole::KeyHolder => Tone::Good.of("has the leader key"),
        LoggedRole::Replica => Cell::new("replica"),
        LoggedRole::Starting => Tone::Open.of("starting"),
        LoggedRole::Down => Tone::Bad.of("down"),
        LoggedRole::Unknown => Tone::Faint.of("unknown"),
    }
}
