//! When each member is known to have logged something. Of a run, only its first and its last line have a known time.

use std::collections::BTreeSet;

use patrolint_logs::timeline::LogEvent;

pub(crate) struct LineTimes<'e>(BTreeSet<(&'e str, i64)>);

impl<'e> LineTimes<'e> {
    pub(crate) fn of(events: impl Iterator<Item = &'e LogEvent>) -> Self {
        let spans = events.filter_map(|event| Some((event.writer().unwrap_or_default(), event.span()?)));
        Self(spans.flat_map(|(member, (first, last))| [(member, first), (member, last)]).collect())
    }

    /// The time of the member's first line from this time on.
    pub(crate) fn next(&self, member: &str, from: i64) -> Option<i64> {
        self.0.range((member, from)..).next().filter(|(name, _)| *name == member).map(|(_, time)| *time)
    }
}
