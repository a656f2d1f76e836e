//! Whether an occurrence has ended. That needs a proof. Without one it lasts, unless its next line is overdue.

use patrolint_formats::log::Program;
use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::{ARCHIVER_RETRY, SAME_STEP, SERIES_PAUSE, STREAM_RETRY};

use crate::causes::awaited_standbys::AwaitedStandbys;
use crate::causes::intervals::{TWO_PRIMARIES, is_series};
use crate::causes::observations::Observations;
use crate::causes::occurrence::{Ending, Occurrence};
use crate::causes::page::{FrontMatter, events_of_ending};
use crate::causes::timeouts;
use crate::causes::timeouts::{end_of_timeout, is_about_unnamed_standby};
use crate::diagnosis::Action;
use crate::history::History;
use crate::history::stalls::may_be_stall;
use crate::history::tracks::Lack;
use crate::history::tracks::track::Interruption;

/// So many of the latest runs of an occurrence are looked at.
const MAX_RUNS: usize = 20;

/// Patroni starts PostgreSQL again after these stops.
const STOPS_BY_PATRONI: [&str; 3] = ["patroni.steps_down", "patroni.demotes", "patroni.requested_restart_in_progress"];

/// An occurrence beside the history. One without a time is at 0.
pub(super) struct Course<'c> {
    pub own: &'c Occurrence<'c>,
    pub observations: &'c Observations,
    history: &'c History,
    pub front: &'c FrontMatter,
    pub member: Option<&'c str>,
    pub first: i64,
    pub last: i64,
    is_dated: bool,
    /// The average time between two of its lines.
    interval: i64,
}

impl<'c> Course<'c> {
    pub(super) fn of(own: &'c Occurrence<'c>, observations: &'c Observations) -> Self {
        let (span, member) = (own.subject.period.micros(), own.subject.member.as_deref());
        let (first, last) = span.unwrap_or_default();
        let interval = (last - first) / (own.subject.count as i64 - 1).max(1);
        Self {
            own,
            observations,
            history: &observations.history,
            front: own.front,
            member,
            first,
            last,
            is_dated: span.is_some(),
            interval,
        }
    }

    pub(super) fn events(&self) -> impl DoubleEndedIterator<Item = &'c LogEvent> + use<'c> {
        let all = &self.observations.all;
        self.own.observations.iter().map(|index| &all[*index].event)
    }

    pub(super) fn ending(&self) -> Ending {
        let (observation, loops) = (&self.observations.all[self.own.subject.observation], &self.history.loops);
        let backup = self.backup_ending();
        let end = match &observation.interval {
            // One missing line shows neither that a series lasts nor that it has ended.
            Some((true, _)) if is_series(&observation.ids[0]) && self.ends_with_its_log() => return Ending::Unknown,
            Some((false, _)) if is_series(&observation.ids[0]) && self.is_late(SERIES_PAUSE) => return Ending::Unknown,
            Some((has_ended, _)) => has_ended.then_some(self.last),
            None => self.logged_end().or_else(|| self.shown_end().filter(|_| self.is_dated && backup.is_none())),
        };
        let is_out_of_service = self.interruptions().any(|it| it.until.is_none());
        match (end, backup) {
            (Some(end), _) if self.leaves_no_primary(end) => Ending::Unrepaired,
            (Some(end), _) if !self.has_open_timeout(true) && !self.may_be_newer(end) => Ending::Ended(end),
            (None, Some(ending)) => ending,
            _ if self.is_dated && loops.has_silence_between(self.last, i64::MAX) => Ending::Unknown,
            _ if self.own.is_interval || is_out_of_service => Ending::Lasts,
            _ if self.may_have_standby_again() => Ending::Unknown,
            _ if self.outlasts_restart() => Ending::Unrepaired,
            _ if end.is_some() || self.is_dated && (self.is_quiet() || self.is_overdue() || self.has_returned()) => {
                Ending::Unknown
            }
            _ => Ending::Lasts,
        }
    }

    /// When the first of the page's ends is logged after it.
    pub(super) fn logged_end(&self) -> Option<i64> {
        let index = self.own.observations.last().copied().filter(|it| self.observations.all[*it].has_line)?;
        let (line, terms) = (&self.observations.all[index].event, &self.history.terms);
        if is_about_unnamed_standby(line) && self.front.is_about_streaming() {
            return end_of_timeout(line, self.front, self.observations);
        }
        let lines = |name| {
            events_of_ending(name).into_iter().flat_map(|id| self.observations.around(id, self.own.subject.period.last))
        };
        let mut ends = Vec::from_iter(
            self.front.ends.iter().flat_map(|name| lines(name)).filter(|(at, _)| self.observations.all[*at].has_line),
        );
        ends.retain(|(_, it)| self.is_of_member(it, line));
        // In a loop that fails, a step that succeeds is repeated, too. Only a later one without the failure counts.
        let is_among = |it: &LogEvent| it.span().is_some_and(|(from, until)| self.first < until && from < self.last);
        let is_in_loops = ends.iter().any(|(_, it)| it.class == EventClass::State && is_among(it));
        let interval = line.interval().max(self.interval).min(ARCHIVER_RETRY);
        ends.retain(|(_, it)| {
            let margin = match it.class {
                EventClass::State if is_in_loops => interval * 3 / 2,
                EventClass::State if self.front.ends.iter().any(|name| name == "starts") => SAME_STEP,
                _ => {
                    if 2 < line.count.min(it.count) && is_among(it) {
                        interval
                    } else {
                        0
                    }
                }
            };
            let is_below = it.place.file == line.place.file && line.place < it.place;
            match it.last_micros().filter(|_| self.is_dated) {
                Some(until) => self.last + margin < until || is_below && self.last == until && margin == 0,
                None => is_below && line.count.min(it.count) == 1,
            }
        });
        let end = ends
            .iter()
            .map(|(_, it)| (it.span().map_or(0, |(time, _)| time).max(self.last), it.is("postgres.ready")))
            .min();
        if line.has("patroni.promote_in_progress") {
            // Patroni logs the wait in every loop, so only PostgreSQL can show a much later end. A lost member logs none.
            let proof = terms.at(index).and_then(|term| term.proven_at);
            let next = end.filter(|&(time, is_ready)| {
                time <= self.last + self.history.timing.late_loop() || is_ready && proof == Some(time)
            });
            return next.map(|(time, _)| time).or((end.is_some() || terms.is_decided_at(index)).then_some(self.last));
        }
        // The logs of the others can show that the next attempt succeeded.
        let has_retried = line.cancels_promotion()
            && line.writer().is_some_and(|it| Some(self.last) < terms.first_proof(it, self.last));
        let standby_return = || AwaitedStandbys::of(line, self.observations)?.first_return();
        end.map(|(time, _)| time).or(has_retried.then_some(self.last)).or_else(standby_return)
    }

    /// Whether commits waited for standbys that can have returned since without a line in these logs.
    fn may_have_standby_again(&self) -> bool {
        let awaited = self.events().next_back().and_then(|line| AwaitedStandbys::of(line, self.observations));
        awaited.is_some_and(|standbys| !standbys.are_all_absent()) && self.is_late(self.history.timing.late_loop())
    }

    /// What all members suffer is over when the one that failed last works again.
    fn is_of_member(&self, event: &LogEvent, line: &LogEvent) -> bool {
        let is_of_another = line.program == Some(Program::Patroni)
            && line.member.as_ref().zip(event.member.as_ref()).is_some_and(|(one, other)| one != other);
        self.front.shared && !is_of_another
            || self.member.zip(event.writer()).map_or(event.place.file == line.place.file, |(one, other)| one == other)
    }

    /// When the tracks, a silence or a later state show that it was over.
    fn shown_end(&self) -> Option<i64> {
        let (front, loops, state) = (self.front, &self.history.loops, &self.observations.state);
        // Healthy loops say nothing about replication, or about a setting that waits for a restart.
        let is_of_loops = front.is_about_start() || front.incident == Some(Action::Loop);
        let margin = if front.incident == Some(Action::Loop) { 0 } else { self.interval };
        let has_loops = self
            .member
            .and_then(|it| loops.healthy_after(it, self.last + margin))
            .is_some_and(|since| self.first < since);
        // A member also serves while its archiver fails.
        let back = self.return_to_service().filter(|_| !front.is_about_archiving() || self.has_restarted());
        // Only the logs of the others can show the leader that a member without a log had kept the cluster from.
        let is_unseen =
            front.incident == Some(Action::Failover) && self.member.is_some_and(|it| !loops.has_log(it, self.last));
        let led =
            self.history.outages.led_after(self.last).filter(|led| is_unseen && loops.is_calm_between(*led, i64::MAX));
        let is_silent = self.is_quiet() && self.would_be_seen();
        let recovery = (is_of_loops && has_loops)
            .then_some(self.last)
            .or(back)
            .or(led)
            .filter(|_| is_silent || !self.outlasts_restart());
        // A time without a zone cannot be compared with the clock of a capture.
        let is_probed = self.own.subject.period.last.is_some_and(|it| it.offset_seconds().is_some())
            && (self.has_archived()
                || !self.observations.has_malfunction
                    && (front.persists && self.member.is_some_and(|it| state.has_session_after(it, self.last))
                        || front.is_about_streaming()
                            && state.is_newer_than(Some(self.last))
                            && state.streams(self.member)));
        recovery.or((is_silent || is_probed).then_some(self.last))
    }

    /// The times out of service in which it was last seen, if it is a failure of one member.
    fn interruptions(&self) -> impl Iterator<Item = Interruption> {
        let is_own =
            self.is_dated && self.front.incident == Some(Action::Join) && !self.front.advisory && !self.front.shared;
        let next = move |lack| self.history.tracks.next_interruption(self.member.filter(|_| is_own)?, lack, self.last);
        [Lack::Down, Lack::NotStreaming].into_iter().filter_map(next).filter(|it| it.from <= self.last + SAME_STEP)
    }

    /// When the member came back, if it has worked for several loops since.
    pub(super) fn return_to_service(&self) -> Option<i64> {
        let ends: Option<Vec<i64>> = self.interruptions().map(|it| it.until).collect();
        let (back, member, History { tracks, loops, end, .. }) = (ends?.into_iter().max()?, self.member?, self.history);
        let relapses = [Lack::Down, Lack::NotStreaming].map(|lack| tracks.next_interruption(member, lack, back + 1));
        let has_witness = !self.front.is_about_streaming()
            || tracks.next_interruption(member, Lack::NotStreaming, back - STREAM_RETRY).is_some();
        // Without its Patroni's log, only the time that passes without a relapse shows that it works.
        let has_worked =
            loops.healthy_after(member, back).is_some() || !loops.has_log(member, back) && back + STREAM_RETRY < *end;
        (has_witness && has_worked && relapses.iter().flatten().all(|it| back + STREAM_RETRY < it.from)).then_some(back)
    }

    /// Whether its member has come back since, or for a failure of the DCS the leader. Nothing shows that this lasts.
    fn has_returned(&self) -> bool {
        let (front, History { outages, loops, timing, end, .. }) = (self.front, self.history);
        let is_of_dcs = front.incident == Some(Action::Outage);
        let outage = outages.all.last().filter(|it| is_of_dcs && front.quiet.is_some() && it.onset() <= self.last);
        let resumed = outage.and_then(|it| it.resumed).filter(|it| it + timing.loop_wait() < *end);
        Some(self.last) < self.interruptions().filter_map(|it| it.until).chain(resumed).max()
            || is_of_dcs && front.ends.iter().any(|it| it == "loops") && loops.is_calm_between(self.last, i64::MAX)
            || front.is_about_archiving() && self.has_restarted()
    }

    /// Whether its own log shows a later start. The archiver tries again at once then, so a lasting failure would have been logged.
    fn has_restarted(&self) -> bool {
        let file = self.own.event.place.file;
        let mut starts = self
            .observations
            .around("postgres.ready", self.own.subject.period.last)
            .filter(|(_, it)| it.place.file == file);
        starts.any(|(_, it)| {
            it.last_micros().is_some_and(|start| self.last < start && start + SAME_STEP < self.history.end)
        })
    }

    /// Whether it is a state of the host, such as a full disk, and the member came back before anybody could have repaired it.
    fn outlasts_restart(&self) -> bool {
        let (front, Some(member)) = (self.front, self.member) else { return false };
        let is_brief = |it: Interruption| it.until.is_some_and(|until| until - it.from < STREAM_RETRY);
        let restart = self.history.tracks.next_interruption(member, Lack::Down, self.first - STREAM_RETRY);
        front.incident == Some(Action::Join)
            && !(front.symptom || front.advisory || front.shared || front.has_logged_end() || front.quiet.is_none())
            && restart.is_some_and(|it| it.from <= self.last + SAME_STEP && is_brief(it))
            && self.interruptions().all(is_brief)
            && self.history.loops.healthy_after(member, self.last).is_some()
    }

    /// Whether the logs go on without it for as long as the page's `quiet`.
    fn is_quiet(&self) -> bool {
        let end = match self.member {
            _ if self.front.shared => Some(self.history.end),
            None => self.observations.end_of_log(self.own.subject.observation),
            member => self.observations.last_logged(member),
        };
        self.front.quiet.is_some_and(|seconds| Some(self.last + seconds * SECOND) <= end)
            && self.interruptions().all(|it| it.until.is_some())
    }

    /// Whether the input would show it again if it lasted. A standby that stays stalled makes the primary log nothing more.
    fn would_be_seen(&self) -> bool {
        let is_due = self.own.subject.count < 3 || self.last + self.interval < self.history.end;
        is_due
            && !self.front.persists
            && self.is_retried()
            && !self.events().any(may_be_stall)
            && !self.ends_with_its_log()
    }

    /// Whether its own log ends before it was due again. The other logs can have been copied later, or be in another time zone.
    pub(super) fn ends_with_its_log(&self) -> bool {
        let (repeats, has_logged_end) = (1 < self.own.subject.count, self.front.has_logged_end());
        let due = self.last + (2 * if repeats { self.interval } else { STREAM_RETRY }).clamp(SAME_STEP, ARCHIVER_RETRY);
        let would_log_on = |event: &&LogEvent| match event.program {
            Some(Program::Patroni) => true,
            // An idle server logs nothing after what happens once, such as a timeout.
            Some(Program::Postgres) => repeats || has_logged_end && !event.has("postgres.sender_timeout"),
            program => program.is_some_and(Program::is_dcs) && repeats && has_logged_end,
        };
        let mut runs = self.events().rev().take(MAX_RUNS).filter(would_log_on);
        !self.observations.state.is_newer_than(Some(due))
            && runs.any(|it| self.observations.watched_until(it).is_some_and(|end| end < due))
    }

    /// Whether the logs go on after its next line was due.
    fn is_late(&self, retry: i64) -> bool {
        self.last + retry.max(self.interval * 3 / 2) < self.history.end
    }

    /// Whether it repeats while it lasts, and has missed its turn. A state such as paused replay is logged only once.
    fn is_overdue(&self) -> bool {
        let (front, count) = (self.front, self.own.subject.count);
        let is_of_postgres =
            self.events().all(|it| it.program == Some(Program::Postgres) && !it.has("postgres.sender_timeout"));
        let has_logged_since = |pause| {
            is_of_postgres && Some(self.last + pause) < self.observations.end_of_log(self.own.subject.observation)
        };
        // The primary logs each attempt of a standby that it refuses.
        let is_of_standby = front.is_about_streaming()
            || front.member.is_some()
                && self.member.is_none()
                && front.has_logged_end()
                && front.incident == Some(Action::Join);
        let is_unwitnessed = is_of_standby && !(self.member.is_some() && is_of_postgres);
        // Patroni tries in every loop to start a PostgreSQL that is down. One that logs other things since has got further.
        let is_in_loops = front.is_about_start() && (2 < count || has_logged_since(SAME_STEP))
            || front.incident == Some(Action::Loop) && front.symptom && 2 < count;
        let repeats = is_in_loops
            || is_unwitnessed
            || front.quiet.is_some()
            || 1 < count && (!front.has_logged_end() || STREAM_RETRY <= self.last - self.first && 8 <= count);
        let retry = match front.is_about_archiving() && self.interruptions().next().is_none() {
            true => ARCHIVER_RETRY,
            false => {
                if is_in_loops || is_unwitnessed {
                    SERIES_PAUSE
                } else {
                    STREAM_RETRY
                }
            }
        };
        !front.advisory && repeats && self.is_late(retry) && self.history.loops.is_calm_between(self.last, i64::MAX)
            || is_unwitnessed && has_logged_since(STREAM_RETRY)
    }

    pub(super) fn has_open_timeout(&self, has_ended: bool) -> bool {
        self.front.is_about_streaming()
            && self.events().any(|it| timeouts::is_open(it, self.front, has_ended, self.observations))
    }

    /// Whether one of its lines has no time, and can be newer than all that shows its end.
    fn may_be_newer(&self, end: i64) -> bool {
        let latest = self.events().filter(|it| 0 < it.max_delay_micros).filter_map(LogEvent::latest_micros).max();
        latest.map(|it| it.min(self.history.end)).is_some_and(|latest| {
            end + self.history.timing.loop_wait() < latest
                && self.member.is_none_or(|it| self.history.loops.healthy_after(it, latest).is_none())
        })
    }

    /// Whether its member has stopped as the primary, and neither the logs nor a later state show a primary after this time.
    pub(super) fn leaves_no_primary(&self, time: i64) -> bool {
        self.front.incident == Some(Action::Join)
            && self.front.can_stop_primary()
            && self.history.outages.has_no_primary_after(self.member.unwrap_or_default(), time)
            && !self.observations.state.is_newer_than(Some(time))
    }

    /// Whether it began within the last loop. An excerpt that begins with it does not show how long it has lasted.
    pub(super) fn has_just_begun(&self) -> bool {
        let next_loop = self.history.timing.loop_wait() + SECOND;
        self.member.is_some_and(|it| self.history.loops.has_log(it, self.first - next_loop))
            && self.last - self.first <= SAME_STEP
            && self.history.end - self.last <= next_loop
            && self.interruptions().all(|it| it.until.is_some())
    }

    /// When the logs that show it end, if the other members go on with healthy loops, and the failure does not explain that end.
    pub(super) fn early_end(&self) -> Option<i64> {
        let History { loops, timing, .. } = self.history;
        // A second primary does harm although it logs nothing.
        let is_silent_harm = self.observations.all[self.own.subject.observation].ids == [TWO_PRIMARIES];
        let member =
            self.events().max_by_key(|it| it.last_micros())?.writer().filter(|_| self.is_dated && !is_silent_harm)?;
        let end = self.observations.last_logged(Some(member))?;
        // Logs are rarely copied in the same second, so a failure that was seen for much longer than its log is missing lasts.
        let overdue = end + (timing.silence() / 2).max((end - self.first) / 3);
        let is_unseen = self.first <= end && (self.own.is_interval || self.last < overdue);
        let others_go_on = loops.last_healthy().any(|(_, time)| overdue.max(loops.end() - timing.loop_wait()) <= time);
        // Only Patroni has to log regularly.
        let had_loops = loops.has_log(member, end - timing.silence() / 2) || loops.has_log(member, end);
        (is_unseen
            && others_go_on
            && had_loops
            && (!self.can_end_logs(member, end) || self.history.has_rejoined(member, end)))
        .then_some(end)
    }

    /// Whether Patroni may have stopped with it. It outlives a failure of the DCS, of an election, of replication or of a session.
    fn can_end_logs(&self, member: &str, end: i64) -> bool {
        let mut stops =
            STOPS_BY_PATRONI.iter().flat_map(|id| self.observations.around(id, self.own.subject.period.first));
        let is_down =
            self.history.tracks.next_interruption(member, Lack::Down, end).is_some_and(|it| it.until.is_none());
        let has_gone_on = self.history.loops.last_healthy().any(|(name, time)| name == member && self.first < time);
        // What can keep PostgreSQL from starting fails only sessions while it runs.
        let is_of_session =
            self.front.is_about_start() && !is_down && self.events().all(|it| it.program == Some(Program::Postgres));
        match self.front.incident {
            Some(Action::Join) if self.own.is_interval => {
                is_down
                    && !stops.any(|(_, it)| {
                        it.writer() == Some(member) && Some(self.first - STREAM_RETRY) <= it.last_micros()
                    })
            }
            Some(Action::Join) => !has_gone_on && !self.front.is_about_streaming() && !is_of_session,
            action => action == Some(Action::Loop) && !has_gone_on,
        }
    }
}
