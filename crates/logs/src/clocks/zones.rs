//! Finds the time zones that logs do not state.
//!
//! Clocks are joined into groups whose offsets are known against each other: first by evidence, and then by the assumption that the
//! programs of one member, and at last all members, use the same zone.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::Stamp;
use patrolint_formats::log::stamp::SECOND;

use crate::clocks::reading::{Clock, QUARTER, is_zone, quarters};
use crate::run::Run;
use crate::timeline::ClockNote;

/// Events of Patroni and PostgreSQL that follow each other within moments on one member.
const SIMULTANEOUS: [(&str, &str); 7] = [
    ("patroni.postmaster_started", "postgres.starting"),
    ("patroni.postmaster_started", "postgres.listening"),
    ("patroni.promoted", "postgres.promote_requested"),
    ("patroni.promoted_with_lock", "postgres.promote_requested"),
    ("patroni.demotes", "postgres.shutdown_requested"),
    ("patroni.reloading_postgres", "postgres.reloading"),
    ("kernel.oom_kill", "postgres.process_killed"),
];

/// So many occurrences of each of these are compared, and so many clocks with each other.
const MAX_OCCURRENCES: usize = 30;
const MAX_COMPARED_CLOCKS: usize = 300;

/// How often a clock was so many quarters of an hour ahead of another one, or of UTC.
pub(crate) type Votes = BTreeMap<(usize, Option<usize>, i64), usize>;

/// The offsets of all clocks.
pub(crate) struct Zones {
    /// For each clock, and last for UTC: another clock of its group, and how far it is ahead of that, in microseconds.
    parents: Vec<(usize, i64)>,
    /// Whether evidence connects a clock to a stated zone.
    is_certain: Vec<bool>,
    /// The offset of the timeline's clock, and whether that is one against UTC.
    shown: (i64, bool),
}

/// The times that one writer has on one clock, or in one stated zone.
struct Span<'r> {
    clock: usize,
    stated_micros: i64,
    run: &'r Run,
    first: i64,
    last: i64,
}

impl Zones {
    pub(crate) fn of(runs: &[Run], clocks: &[Clock], mut votes: Votes) -> Self {
        let utc = clocks.len();
        let mut zones =
            Self { parents: (0..=utc).map(|clock| (clock, 0)).collect(), is_certain: Vec::new(), shown: (0, false) };
        for (index, clock) in clocks.iter().enumerate() {
            clock.step.into_iter().for_each(|(before, ahead, _)| zones.join(index, before, ahead));
        }
        vote_by_events(runs, &mut votes);
        votes.retain(|(_, reference, quarters), _| reference.is_some() || is_zone(*quarters));
        let mut votes = Vec::from_iter(votes);
        votes.sort_by_key(|((_, _, quarters), count)| (Reverse(*count), quarters.abs()));
        for ((clock, reference, quarters), _) in votes {
            zones.join(clock, reference.unwrap_or(utc), quarters * QUARTER);
        }
        zones.is_certain = (0..=utc).map(|clock| zones.root(clock).0 == zones.root(utc).0).collect();
        let spans = spans(runs, utc);
        zones.assume_same_zones(&spans);
        let is_stated = spans.iter().any(|span| zones.root(span.clock).0 == utc);
        let offset = |span: &Span<'_>| zones.root(span.clock).1 + span.stated_micros;
        // The times that Patroni wrote last are those that a user will look for.
        let latest = spans
            .iter()
            .max_by_key(|span| (span.run.line.has_patroni_format, span.last - offset(span)))
            .map_or(0, offset);
        let is_one_zone = spans.iter().all(|span| offset(span) == latest);
        zones.shown = (if is_one_zone || !is_stated { latest } else { 0 }, is_stated);
        zones
    }

    /// A time on the timeline's clock.
    pub(crate) fn shown(&self, time: Stamp, clock: Option<usize>) -> Stamp {
        let (offset, is_stated) = self.shown;
        let own = clock.map_or(time.local_micros() - time.micros(), |clock| self.root(clock).1);
        time.shifted(offset - own).with_offset(is_stated.then_some((offset / SECOND) as i32))
    }

    /// Whether the zone of a clock is stated, or follows from one that is.
    pub(crate) fn is_certain(&self, clock: Option<usize>) -> bool {
        clock.is_none_or(|clock| self.is_certain[clock])
    }

    /// What a reader has to know, from the runs as they are written.
    pub(crate) fn notes(&self, runs: &[Run], clocks: &[Clock], files: &[String]) -> Vec<ClockNote> {
        let (mut notes, mut is_converted) = (Vec::new(), false);
        for Span { run, .. } in spans(runs, clocks.len()) {
            let Some(time) = run.time else { continue };
            let shift_seconds = (self.shown(time, run.clock).local_micros() - time.local_micros()) / SECOND;
            is_converted |= shift_seconds != 0 && self.shown.1;
            let Some(clock) = run.clock else { continue };
            let log = files[run.file].clone();
            let is_stepped = clocks.iter().any(|other| other.step.is_some_and(|(before, ..)| before == clock));
            let note = match clocks[clock].step {
                Some((.., at)) => ClockNote::DaylightSaving { log, at },
                None if shift_seconds == 0 || is_stepped && !self.shown.1 => continue,
                None => ClockNote::Zone { log, shift_seconds, is_inferred: self.is_certain[clock] || !self.shown.1 },
            };
            notes.extend((!notes.contains(&note) && notes.len() < MAX_COMPARED_CLOCKS).then_some(note));
        }
        notes.splice(..0, is_converted.then_some(ClockNote::ShownInUtc));
        notes
    }

    /// Gives each group the zone of the clock that is most like one of its own: of the same member, and of the same time.
    fn assume_same_zones(&mut self, spans: &[Span<'_>]) {
        let compared = &spans[..spans.len().min(MAX_COMPARED_CLOCKS)];
        let mut pairs: Vec<(&Span<'_>, &Span<'_>)> =
            (0..compared.len()).flat_map(|at| compared[..at].iter().map(move |other| (&compared[at], other))).collect();
        pairs.sort_by_key(|(one, other)| {
            let is_same_writer =
                one.run.member == other.run.member && (one.run.member.is_some() || one.run.file == other.run.file);
            let gap = (one.first.max(other.first) - one.last.min(other.last)).max(0);
            (gap / (2 * QUARTER), !is_same_writer, gap, one.first.abs_diff(other.first))
        });
        for (one, other) in pairs.into_iter().chain(spans.iter().map(|span| (span, &spans[0]))) {
            self.join(one.clock, other.clock, other.stated_micros - one.stated_micros);
        }
    }

    /// The first clock of a group, which is UTC if that is in it, and how far this one is ahead of it.
    fn root(&self, mut clock: usize) -> (usize, i64) {
        let mut ahead = 0;
        while self.parents[clock].0 != clock {
            (clock, ahead) = (self.parents[clock].0, ahead + self.parents[clock].1);
        }
        (clock, ahead)
    }

    /// Notes how far a clock is ahead of another one, unless that is known already.
    fn join(&mut self, clock: usize, reference: usize, ahead: i64) {
        let ((root, own), (other_root, other)) = (self.root(clock), self.root(reference));
        let (utc, between_roots) = (self.parents.len() - 1, ahead + other - own);
        if root == utc || other_root != utc && root < other_root {
            self.parents[other_root] = (root, if root == other_root { 0 } else { -between_roots });
        } else if root != other_root {
            self.parents[root] = (other_root, between_roots);
        }
    }
}

fn spans(runs: &[Run], utc: usize) -> Vec<Span<'_>> {
    let mut spans: BTreeMap<(usize, usize, i64), Span<'_>> = BTreeMap::new();
    for run in runs {
        let (Some(time), Some(until)) = (run.time, run.until) else { continue };
        let (clock, stated_micros) = (run.clock.unwrap_or(utc), time.local_micros() - time.micros());
        let (first, last) = (time.local_micros(), until.local_micros());
        let span =
            spans.entry((run.stream, clock, stated_micros)).or_insert(Span { clock, stated_micros, run, first, last });
        (span.first, span.last) = (span.first.min(first), span.last.max(last));
    }
    spans.into_values().collect()
}

/// Compares the events that two programs of one member both log.
fn vote_by_events(runs: &[Run], votes: &mut Votes) {
    let mut by_kind: BTreeMap<(Option<&str>, &str), Vec<&Run>> = BTreeMap::new();
    for run in runs.iter().filter(|run| run.line.time.is_some()) {
        let Some(id) = run.kind.id.filter(|id| SIMULTANEOUS.iter().any(|(one, other)| one == id || other == id)) else {
            continue;
        };
        let list = by_kind.entry((run.member.as_deref(), id)).or_default();
        list.extend((list.len() < MAX_OCCURRENCES).then_some(run));
    }
    let members: BTreeSet<Option<&str>> = by_kind.keys().map(|(member, _)| *member).collect();
    let of = |member, id| by_kind.get(&(member, id)).into_iter().flatten();
    for (member, (one_id, other_id)) in members.iter().flat_map(|member| SIMULTANEOUS.map(|pair| (*member, pair))) {
        for (one, other) in of(member, one_id).flat_map(|one| of(member, other_id).map(move |other| (*one, *other))) {
            let (one, other) = if one.clock < other.clock { (other, one) } else { (one, other) };
            let (Some(clock), Some(time), Some(other_time)) =
                (one.clock.filter(|_| one.clock != other.clock), one.time, other.time)
            else {
                continue;
            };
            if let Some(quarters) = quarters(time.micros() - other_time.micros(), 10 * SECOND) {
                *votes.entry((clock, other.clock, quarters)).or_default() += 2;
            }
        }
    }
}
