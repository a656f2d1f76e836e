//! Finds where an error that an application makes now and then turns into a flood, and where that ends. The text of both is often the same.

use patrolint_formats::log::Stamp;

use crate::run::Run;
use crate::timeline::{is_flood, is_surge};
use crate::timing::SERIES_PAUSE;

/// A flood has ended after so many of its intervals.
const MISSED_INTERVALS: i64 = 10;

/// The lines of a run since its last pause, or else all but its first.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Burst {
    pub first: Stamp,
    pub count: usize,
    /// The time of the line before them.
    previous: Stamp,
}

/// Adds a line to the burst at the end of a run. If that is a flood now, its earlier lines leave the run, and it is returned.
pub(crate) fn split_off(run: &mut Run, burst: &mut Option<Burst>, now: Stamp) -> Option<Burst> {
    let (start, previous) = run.time.zip(run.until)?;
    if burst.is_none() || SERIES_PAUSE < now.micros() - previous.micros() {
        *burst = Some(Burst { first: now, count: 0, previous });
    }
    let burst = burst.as_mut()?;
    burst.count += 1;
    let (earlier, first) = (run.count + 1 - burst.count, burst.first.micros());
    let length = now.micros() - first;
    // A run keeps only the text of its first line, which can be an ordinary error just before the flood.
    let follows_one_line = earlier == 1 && is_flood(burst.count, length);
    if !follows_one_line && !is_surge((burst.count, length), (earlier, first - start.micros())) {
        return None;
    }
    (run.count, run.until) = (earlier, Some(burst.previous));
    Some(*burst)
}

/// Whether so many lines in this time are a flood that does not outlast a pause.
pub(crate) fn has_ended(count: usize, micros: i64, pause: i64) -> bool {
    is_flood(count, micros) && SERIES_PAUSE.max(MISSED_INTERVALS * (micros / count as i64)) < pause
}
