//! The end of a wait in strict synchronous mode. Since 5.0.0, the leader keeps the names of the standbys that it has lost, and its
//! Patroni logs nothing when one of them returns. If PostgreSQL's log on the leader is missing, only the standby's own logs show that.
//!
//! Source: patroni/ha.py, `Ha._handle_synchronous_strict_mode`, 5.0.0.

use patrolint_logs::sync;
use patrolint_logs::timeline::LogEvent;

use crate::causes::observations::Observations;
use crate::history::tracks::Lack;
use crate::history::tracks::track::Interruption;

/// The standbys for which a leader's commits wait.
pub(super) struct AwaitedStandbys<'o> {
    names: Vec<String>,
    /// The leader's warning, and when it was last logged.
    warning: &'o LogEvent,
    time: i64,
    observations: &'o Observations,
}

impl<'o> AwaitedStandbys<'o> {
    /// Returns `None` unless the line is such a warning, with a time and with the names of standbys.
    pub(super) fn of(warning: &'o LogEvent, observations: &'o Observations) -> Option<Self> {
        let names = warning.field("standbys").filter(|_| warning.is("patroni.strict_without_standby"))?;
        Some(Self { names: sync::names(Some(names)), warning, time: warning.last_micros()?, observations })
    }

    /// When the first of them followed the leader again, if it was absent for a reason that the logs show.
    pub(super) fn first_return(&self) -> Option<i64> {
        self.names.iter().filter_map(|name| self.return_of(name)).min()
    }

    /// Whether the logs show that all of them are still out of service.
    pub(super) fn are_all_absent(&self) -> bool {
        self.names.iter().all(|name| self.interruptions(name).any(|it| it.until.is_none()))
    }

    fn return_of(&self, standby: &str) -> Option<i64> {
        let history = &self.observations.history;
        let ends: Vec<i64> = self.interruptions(standby).map(|it| it.until).collect::<Option<_>>()?;
        // A new leader always has to wait until its standbys have noticed it.
        let term = history.terms.all().iter().rfind(|term| term.since <= self.time)?;
        let is_new_leader = term.has_own_promotion() && self.time - term.since <= history.timing.late_loop();
        let back = ends.into_iter().max().or(is_new_leader.then_some(self.time))?.max(self.time);
        // A standby that is cut off from the primary has healthy loops too, so they count only after such a reason.
        let loops = self.observations.around("patroni.follows", self.warning.until.or(self.warning.time));
        let own = loops.map(|(_, event)| event).filter(|event| event.writer() == Some(standby));
        let following = own.filter(|event| event.field("leader") == self.warning.writer()).filter_map(LogEvent::span);
        following.filter(|(_, last)| back <= *last).map(|(first, _)| first.max(back)).min()
    }

    /// The times out of service in which the warning falls. A standby that stops warns its leader some seconds before.
    fn interruptions(&self, standby: &str) -> impl Iterator<Item = Interruption> {
        let history = &self.observations.history;
        let latest_start = self.time + history.timing.race();
        let next =
            [Lack::Down, Lack::NotStreaming].map(|lack| history.tracks.next_interruption(standby, lack, self.time));
        next.into_iter().flatten().filter(move |it| it.from <= latest_start)
    }
}
