//! What shows that a failure of a backup tool is over. That depends on the command that failed, because they use different settings.

use crate::logs::timeline::LogEvent;
use crate::parse::log::Stamp;
use crate::parse::log::stamp::SECOND;
use crate::rules::causes::observations::{Observations, Period};
use crate::rules::causes::occurrences::{Occurrence, SLOWEST_RETRY_MICROS};
use crate::rules::causes::page::WAL_ARCHIVED;

const ARCHIVER_FAILURES: [&str; 3] =
    ["postgres.archive_failed", "postgres.archive_killed", "postgres.archive_postponed"];

/// pgBackRest logs the end of a command right after its error.
const SAME_COMMAND_MICROS: i64 = 2 * SECOND;

impl Occurrence<'_> {
    /// Its last line, if it is a failure of `archive_command` and the member has archived a file since. The statistics do not
    /// tell when the first success came.
    pub(super) fn last_before_archiving(&self, observations: &Observations) -> Option<Stamp> {
        // A time without a zone cannot be compared with the server's clock.
        let last = self.subject.period.last.filter(|last| last.offset_seconds().is_some())?;
        let member = self.subject.member.as_deref()?;
        let mut successes = observations.with_id(WAL_ARCHIVED).iter().map(|index| &observations.all[*index].event);
        // A log can have whole seconds.
        let is_later = |it: &LogEvent| it.time.is_some_and(|time| last.micros() + SECOND < time.micros());
        let has_archived = successes.any(|it| it.writer() == Some(member) && is_later(it));
        (has_archived && self.runs_of_tool(observations)?.all(|run| is_of_archiver(run, observations))).then_some(last)
    }

    /// Whether it made a backup fail. Nothing retries a backup, so a quiet log does not show that the next one would work.
    pub(super) fn has_failed_backup(&self, observations: &Observations) -> bool {
        let mut runs = self.runs_of_tool(observations).into_iter().flatten();
        runs.any(|run| failed_commands(run, observations).any(|action| action == "backup"))
    }

    /// When the next backup was completed, if it made one fail.
    pub(super) fn next_backup(&self, observations: &Observations) -> Option<Stamp> {
        let last = self.subject.period.last.filter(|_| self.has_failed_backup(observations))?;
        let completed = observations.with_id("pgbackrest.command_completed").iter();
        let backups = completed
            .map(|index| &observations.all[*index].event)
            .filter(|it| it.field("action") == Some("backup") && it.writer() == self.subject.member.as_deref());
        let times = backups.flat_map(|it| [it.time, it.until]).flatten();
        times.filter(|time| last.micros() < time.micros()).min_by_key(|time| time.micros())
    }

    /// Its events, if its page is about archiving or backups.
    fn runs_of_tool<'a>(&'a self, observations: &'a Observations) -> Option<impl Iterator<Item = &'a LogEvent>> {
        let is_of_tool = self.page.front.ends.iter().any(|id| id == WAL_ARCHIVED);
        is_of_tool.then(|| self.observations.iter().map(|index| &observations.all[*index].event))
    }
}

/// Whether PostgreSQL's archiver was failing at the time, and no other command is known to have logged the event.
fn is_of_archiver(run: &LogEvent, observations: &Observations) -> bool {
    let mut failures = ARCHIVER_FAILURES.iter().flat_map(|id| observations.around(id, run.until));
    failures.any(|(_, it)| it.writer() == run.writer() && ends_near(run, it, SLOWEST_RETRY_MICROS))
        && failed_commands(run, observations).all(|action| action.starts_with("archive-push"))
}

/// The commands of pgBackRest that were aborted right after the event, in the same log.
fn failed_commands<'a>(run: &'a LogEvent, observations: &'a Observations) -> impl Iterator<Item = &'a str> {
    let aborted = observations.around("pgbackrest.command_failed", run.until).map(|(_, it)| it);
    let own = aborted.filter(|it| it.place.file == run.place.file && ends_near(run, it, SAME_COMMAND_MICROS));
    own.filter_map(|it| it.field("action"))
}

fn ends_near(run: &LogEvent, other: &LogEvent, micros: i64) -> bool {
    let end = Period { first: run.until, last: run.until };
    end.distance(Period::of(other)).is_some_and(|distance| distance <= micros)
}
