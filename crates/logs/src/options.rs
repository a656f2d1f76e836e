//! Which part of the logs is read, and how much of it is shown.

use std::str::FromStr;

use patrolint_formats::log::Stamp;
use patrolint_formats::log::stamp::{DAY, DateForm, SECOND};
use patrolint_model::typed_time::{TypedTime, TypedTimeError};

use crate::message::masking::Redaction;
use crate::timeline::LogEvent;

/// How logs are read.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogOptions {
    /// What was over before this is left out.
    pub since: Option<TimeBound>,
    /// What happened after this is left out.
    pub until: Option<TimeBound>,
    /// How much is shown of lines that match no known message.
    pub redaction: Redaction,
}

/// One end of a time window: `2026-11-23 02:59`, `2026-11-23T02:59:11Z`, `2026-11-23`, or `2h` before the last line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeBound {
    /// A time. Without a zone it is on the clock that the timeline shows.
    At(Stamp),
    /// So many seconds before the last line of the logs.
    BeforeEnd(u32),
}

/// A text is no [`TimeBound`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimeBoundError {
    /// It is neither a time nor a duration.
    #[error("expected a time such as '2026-11-23 02:59', or a duration such as 30m, 2h or 1d")]
    Unreadable,
    /// It is a time that has no meaning, or several.
    #[error(transparent)]
    Unclear(TypedTimeError),
}

impl FromStr for TimeBound {
    type Err = TimeBoundError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let units = [("s", 1), ("min", 60), ("m", 60), ("h", 3600), ("d", 86_400)];
        let span = units
            .iter()
            .find_map(|(unit, seconds)| text.strip_suffix(unit)?.trim().parse::<u32>().ok()?.checked_mul(*seconds));
        if let Some(seconds) = span {
            return Ok(Self::BeforeEnd(seconds));
        }
        match text.parse() {
            Ok(TypedTime { civil, offset }) => Ok(Self::At(Stamp::of_clock(civil, offset))),
            Err(TypedTimeError::Unreadable) => copied_from_log(text).map(Self::At).ok_or(TimeBoundError::Unreadable),
            Err(error) => Err(TimeBoundError::Unclear(error)),
        }
    }
}

/// A time as only logs write it: without a year or a date, or with the name of a month in another language.
fn copied_from_log(text: &str) -> Option<Stamp> {
    let whole = |text: &str| Stamp::read(text).filter(|(_, length)| *length == text.len());
    let (time, _) = whole(text).or_else(|| whole(&format!("{text}:00")))?;
    let has_open_order = match time.date_form() {
        DateForm::Ambiguous { .. } => true,
        // `03/02 12:00:00`
        DateForm::NoYear => {
            text.split(' ').next()?.contains(['/', '.', '-'])
                && !text.starts_with(char::is_alphabetic)
                && time.civil().day() <= 12
        }
        _ => false,
    };
    (!has_open_order).then_some(time)
}

/// The bounds of [`LogOptions`] on the clock of a timeline.
#[derive(Clone, Copy, Debug, Default)]
pub struct Window {
    /// The start, from `--since`.
    pub since: Option<Stamp>,
    /// The end, from `--until`.
    pub until: Option<Stamp>,
}

/// On which side of the window's end a time lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Before,
    After,
    /// After it in any time zone.
    FarAfter,
}

impl LogOptions {
    /// Where a time lies as it is written, before zones and the end of the logs are known.
    pub(crate) fn side(&self, time: Stamp) -> Side {
        match self.until {
            Some(TimeBound::At(bound)) if bound.has_year() && time.has_year() => match micros_since(time, bound) {
                ..=0 => Side::Before,
                micros if micros <= 2 * DAY => Side::After,
                _ => Side::FarAfter,
            },
            _ => Side::Before,
        }
    }

    /// The window in logs that end at `end`.
    pub(crate) fn window(&self, end: Stamp) -> Window {
        let time = |bound: TimeBound| match bound {
            TimeBound::At(bound) => {
                let bound = bound.dated_near(end);
                end.shifted(-micros_since(end.dated_near(bound), bound))
            }
            TimeBound::BeforeEnd(seconds) => end.shifted(-i64::from(seconds) * SECOND),
        };
        Window { since: self.since.map(time), until: self.until.map(time) }
    }
}

impl Window {
    /// Whether it begins after this time. What has no time can lie in any window.
    pub fn begins_after(self, time: Option<Stamp>) -> bool {
        time.zip(self.since).is_some_and(|(time, since)| time.micros() < since.micros())
    }

    /// The same for the latest time at which an event can have been written.
    pub fn begins_after_event(self, event: &LogEvent) -> bool {
        event.latest_micros().zip(self.since).is_some_and(|(latest, since)| latest < since.micros())
    }
}

fn micros_since(time: Stamp, bound: Stamp) -> i64 {
    if time.offset_seconds().is_some() && bound.offset_seconds().is_some() {
        time.micros() - bound.micros()
    } else {
        time.local_micros() - bound.local_micros()
    }
}
