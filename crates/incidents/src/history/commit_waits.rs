//! The times in which commits waited for a standby that Patroni does not manage. PostgreSQL logs nothing until the wait is over.

use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::run::SLOW_STATEMENT;
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::SAME_STEP;

use crate::history::standbys::DroppedStandbys;

/// A slow statement that ended when `synchronous_standby_names` changed.
pub(crate) struct CommitWait {
    pub from: i64,
    pub until: i64,
    /// The line of that statement.
    pub event: usize,
}

/// Finds one wait for each change of the setting, unless Patroni has dropped a standby then. `standbys` explains those.
pub(crate) fn commit_waits(events: &[LogEvent], dropped: &[DroppedStandbys]) -> Vec<CommitWait> {
    let (mut found, mut change) = (Vec::new(), None);
    for (index, event) in events.iter().enumerate() {
        let Some((time, _)) = event.span() else { continue };
        if event.has("postgres.parameter_changed") && event.field("parameter") == Some("synchronous_standby_names") {
            let next_drop = dropped.get(dropped.partition_point(|it| it.time < time - SAME_STEP));
            change = next_drop.is_none_or(|it| time + SAME_STEP < it.time).then_some((event.writer(), time));
        } else if event.kind == SLOW_STATEMENT
            && change.take_if(|(member, changed)| *member == event.writer() && time - *changed <= SECOND).is_some()
        {
            let milliseconds = event.field("duration").and_then(|text| text.parse::<f64>().ok()).unwrap_or_default();
            let from = time.saturating_sub((1000.0 * milliseconds) as i64).max(0);
            found.push(CommitWait { from, until: time, event: index });
        }
    }
    found
}
