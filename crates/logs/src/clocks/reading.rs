//! Follows the clocks in one file: completes dates, and notes steps and the differences between clocks.

use std::collections::BTreeMap;

use patrolint_formats::log::stamp::{DateForm, SECOND};
use patrolint_formats::log::{Line, Program, Stamp};

pub(crate) const HOUR: i64 = 3600 * SECOND;

/// Time zones differ by multiples of this.
pub(crate) const QUARTER: i64 = HOUR / 4;

/// Patroni's threads log out of order. If the time goes back further than this, another log begins.
const MAX_DISORDER: i64 = 60 * SECOND;

/// A service stores a line at most so long after it was written.
const MAX_DELAY: i64 = 20 * SECOND;

/// So many pairs of lines are compared for each clock.
const MAX_VOTES: usize = 200;

/// The clocks of a file. A clock stands for the times without a zone that one program wrote into one stream, up to a step of an hour.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClockReader {
    pub clocks: Vec<Clock>,
    /// How often a clock was so many quarters of an hour ahead of another one, or of UTC.
    pub votes: BTreeMap<(usize, Option<usize>, i64), usize>,
    /// Whether the day comes first, if a date shows it.
    pub is_day_first: Option<bool>,
    streams: Vec<StreamClocks>,
    last_dated: Option<Stamp>,
}

#[derive(Clone, Debug)]
pub(crate) struct Clock {
    /// The clock before a step, how far this one is ahead of it, and the first time after the step.
    pub step: Option<(usize, i64, Stamp)>,
    last: Stamp,
    votes: usize,
}

#[derive(Clone, Debug, Default)]
struct StreamClocks {
    /// The clock of the service is that of the kernel, which writes no time of its own.
    of_programs: Vec<(Option<Program>, usize)>,
    last: Option<(Option<usize>, Stamp)>,
    /// How many more lines were stored at once than later.
    agreement_with_service: i64,
}

/// The time of a line.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Reading {
    pub time: Option<Stamp>,
    /// `None` if the time has a zone.
    pub clock: Option<usize>,
    /// Whether the time is so much earlier than the line before that another log begins.
    pub goes_back: bool,
}

impl ClockReader {
    /// Reads the time of the next line in a stream. A line without one has that of the line before it.
    pub(crate) fn read(&mut self, line: &Line, stream: usize) -> Reading {
        if self.streams.len() <= stream {
            self.streams.resize_with(stream + 1, StreamClocks::default);
        }
        let before = self.streams[stream].last;
        let Some(own) = line.time else {
            return before.map_or_else(Reading::default, |(clock, time)| Reading {
                time: Some(time),
                clock,
                goes_back: false,
            });
        };
        let mut time = self.dated(own, line.outer_time);
        let outer = line.outer_time.map(|outer| outer.dated_near(time));
        if let Some(outer) = outer.filter(|outer| time.offset_seconds().is_none() && outer.offset_seconds().is_some()) {
            let offset = quarters(time.micros() - outer.micros(), MAX_DELAY).filter(|quarters| is_zone(*quarters));
            // If an old log is printed into a service, the times of the service say nothing about its lines.
            let agreement = &mut self.streams[stream].agreement_with_service;
            *agreement += if offset.is_some() { 1 } else { -1 };
            let offset = offset.filter(|_| 0 < *agreement);
            time = time.with_offset(offset.map(|quarters| (quarters * QUARTER / SECOND) as i32));
        }
        let has_own_clock = outer.is_some() || line.level.is_some() && line.process.is_none();
        let (clock, goes_back) =
            self.clock(stream, if has_own_clock { line.program } else { Some(Program::Kernel) }, time);
        if let Some(outer) = outer.filter(|outer| outer.offset_seconds().is_none()) {
            let (of_service, _) = self.clock(stream, Some(Program::Kernel), outer);
            self.vote((clock, time), (of_service, outer), MAX_DELAY, 2);
        } else if let Some(before) = before.filter(|_| outer.is_none()) {
            self.vote((clock, time), before, MAX_DELAY, 1);
        }
        self.streams[stream].last = Some((clock, time));
        let is_earlier = |(_, before): (Option<usize>, Stamp)| {
            before.offset_seconds().is_some() && time.micros() < before.micros() - MAX_DISORDER
        };
        Reading { time: Some(time), clock, goes_back: goes_back || clock.is_none() && before.is_some_and(is_earlier) }
    }

    fn dated(&mut self, time: Stamp, outer: Option<Stamp>) -> Stamp {
        let time = match time.date_form() {
            DateForm::Full => time,
            form @ (DateForm::DayFirst | DateForm::MonthFirst) => {
                self.is_day_first = Some(form == DateForm::DayFirst);
                time
            }
            DateForm::Ambiguous { .. } => {
                self.is_day_first.map_or(time, |is_day_first| time.read_day_first(is_day_first))
            }
            DateForm::NoYear | DateForm::NoDate => {
                let time = outer.map_or(time, |outer| time.dated_near(outer));
                self.last_dated.map_or(time, |last| time.dated_near(last))
            }
        };
        *self.last_dated.insert(time)
    }

    /// The clock of a time, and whether it goes back for another reason than daylight saving time.
    fn clock(&mut self, stream: usize, program: Option<Program>, time: Stamp) -> (Option<usize>, bool) {
        if time.offset_seconds().is_some() {
            return (None, false);
        }
        let of_programs = &mut self.streams[stream].of_programs;
        let known = of_programs.iter().find(|(own, _)| *own == program).map(|(_, clock)| *clock);
        let mut step = None;
        if let Some(index) = known {
            let last = self.clocks[index].last;
            step = daylight_saving_step(last, time).map(|ahead| (index, ahead, time));
            if step.is_none() {
                let goes_back = time.micros() < last.micros() - MAX_DISORDER && time.date_form() == last.date_form();
                self.clocks[index].last = time;
                return (Some(index), goes_back);
            }
        }
        of_programs.retain(|(own, _)| *own != program);
        of_programs.push((program, self.clocks.len()));
        self.clocks.push(Clock { step, last: time, votes: 0 });
        (Some(self.clocks.len() - 1), false)
    }

    /// Counts two times that were written at nearly the same moment.
    fn vote(&mut self, one: (Option<usize>, Stamp), other: (Option<usize>, Stamp), tolerance: i64, weight: usize) {
        let ((Some(clock), time), (reference, reference_time)) =
            (if one.0 < other.0 { (other, one) } else { (one, other) })
        else {
            return;
        };
        if Some(clock) == reference || MAX_VOTES <= self.clocks[clock].votes {
            return;
        }
        if let Some(quarters) = quarters(time.micros() - reference_time.micros(), tolerance) {
            self.clocks[clock].votes += 1;
            *self.votes.entry((clock, reference, quarters)).or_default() += weight;
        }
    }
}

/// Whether a time zone is so many quarters of an hour ahead of UTC.
pub(super) fn is_zone(quarters: i64) -> bool {
    const BETWEEN_HOURS: [i64; 13] = [-38, -14, -10, 14, 18, 22, 23, 26, 35, 38, 42, 51, 55];
    quarters % 4 == 0 || BETWEEN_HOURS.contains(&quarters)
}

/// A difference of clocks as one of time zones, in quarters of an hour; `None`: it is not near enough to one.
pub fn quarters(micros: i64, tolerance: i64) -> Option<i64> {
    /// Nepal, and the Chatham Islands in winter and in summer.
    const ODD_QUARTERS: [i64; 3] = [23, 51, 55];
    let quarters = (micros + QUARTER / 2).div_euclid(QUARTER);
    let is_zone = quarters.abs() <= 4 * 18 && (quarters % 2 == 0 || ODD_QUARTERS.contains(&quarters.abs()));
    (is_zone && (micros - quarters * QUARTER).abs() <= tolerance).then_some(quarters)
}

/// How far a clock was put forward between two lines. That happens in the night, on a weekend in spring or in autumn.
fn daylight_saving_step(before: Stamp, now: Stamp) -> Option<i64> {
    const MAX_PAUSE: i64 = 10 * 60 * SECOND;
    let passed = now.micros() - before.micros();
    let ahead = [-HOUR, HOUR].into_iter().find(|ahead| (-2 * SECOND..MAX_PAUSE).contains(&(passed - ahead)))?;
    let (then, civil) = (before.civil(), now.civil());
    let is_weekend = !now.has_year() || 4 <= civil.weekday().to_monday_zero_offset();
    let is_at_full_hour = 50 <= then.minute() && civil.minute() < 10 || passed - ahead < 0;
    (matches!(civil.month(), 3 | 4 | 9 | 10 | 11)
        && is_weekend
        && is_at_full_hour
        && (civil.hour() <= 4 || civil.hour() == 23))
        .then_some(ahead)
}
