//! Which part of the logs is read, and how much of it is shown.

use std::str::FromStr;

use crate::logs::message::masking::Redaction;
use crate::parse::log::Stamp;
use crate::parse::log::stamp::{DAY, SECOND};

/// How logs are read.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct LogOptions {
    /// What happened before this is left out.
    pub since: Option<TimeBound>,
    /// What happened after this is left out.
    pub until: Option<TimeBound>,
    /// How much is shown of lines that match no known message.
    pub redaction: Redaction,
}

/// One end of a time window: `2026-11-23 02:59`, `2026-11-23T02:59:11Z`, `2026-11-23`, or `2h` before the last line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TimeBound {
    /// A time. Without a zone it is on the clock that the timeline shows.
    At(Stamp),
    /// So many seconds before the last line of the logs.
    BeforeEnd(u32),
}

/// A text is no [`TimeBound`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a time such as '2026-11-23 02:59', or a duration such as 30m, 2h or 1d")]
#[non_exhaustive]
pub struct TimeBoundError;

impl FromStr for TimeBound {
    type Err = TimeBoundError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let units = [("s", 1), ("min", 60), ("m", 60), ("h", 3600), ("d", 86_400)];
        let span = units
            .iter()
            .find_map(|(unit, seconds)| text.strip_suffix(unit)?.trim().parse::<u32>().ok()?.checked_mul(*seconds));
        let whole =
            |text: &str| Stamp::read(text).filter(|(_, length)| *length == text.len()).map(|(time, _)| Self::At(time));
        let time =
            || whole(text).or_else(|| whole(&format!("{text}:00"))).or_else(|| whole(&format!("{text} 00:00:00")));
        span.map(Self::BeforeEnd).or_else(time).ok_or(TimeBoundError)
    }
}

/// Where a time lies in a window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Side {
    Before,
    #[default]
    Inside,
    After,
    /// Outside in any time zone.
    FarOutside,
}

impl LogOptions {
    /// Where a time lies as it is written, before zones and the end of the logs are known.
    pub(super) fn side(&self, time: Stamp) -> Side {
        let since = |bound: Option<TimeBound>| match bound? {
            TimeBound::At(bound) if bound.has_year() && time.has_year() => Some(micros_since(time, bound)),
            _ => None,
        };
        match (since(self.since), since(self.until)) {
            (Some(micros), _) if micros < -2 * DAY => Side::FarOutside,
            (_, Some(micros)) if 2 * DAY < micros => Side::FarOutside,
            (Some(..0), _) => Side::Before,
            (_, Some(1..)) => Side::After,
            _ => Side::Inside,
        }
    }

    /// Whether a run from `first` to `last` reaches into the window, where the logs end at `end`.
    pub(super) fn admits(&self, first: Stamp, last: Stamp, end: Stamp) -> bool {
        let since = |time: Stamp, bound: TimeBound| match bound {
            TimeBound::At(bound) => {
                let bound = bound.dated_near(end);
                micros_since(time.dated_near(bound), bound)
            }
            TimeBound::BeforeEnd(seconds) => time.micros() - end.micros() + i64::from(seconds) * SECOND,
        };
        self.since.is_none_or(|bound| 0 <= since(last, bound))
            && self.until.is_none_or(|bound| since(first, bound) <= 0)
    }
}

fn micros_since(time: Stamp, bound: Stamp) -> i64 {
    if time.offset_seconds().is_some() && bound.offset_seconds().is_some() {
        time.micros() - bound.micros()
    } else {
        time.local_micros() - bound.local_micros()
    }
}
