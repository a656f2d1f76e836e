//! The one pass that finds the terms. All members share them, but each notices a change at its own time.

use std::collections::BTreeMap;

use patrolint_formats::log::stamp::SECOND;

use crate::message::shown::{Key, Server};
use crate::terms::promotion::{Ending, Promotion, is_cancellation};
use crate::terms::{Answer, Term, Terms, UNDATED};
use crate::timeline::{LogEvent, Timeline};
use crate::timing::{SAME_EVENT, SAME_STEP, Timing};

/// The first or the last line of a run. A member without a known name is `""`.
#[derive(Clone, Copy)]
struct Line<'e> {
    index: usize,
    event: &'e LogEvent,
    witness: &'e str,
    time: i64,
    /// The end of the run.
    until: i64,
    is_first: bool,
}

/// What one member has seen last.
#[derive(Default)]
struct View<'e> {
    term: Option<usize>,
    /// The holder in that term.
    named: Option<&'e str>,
    /// When it first saw the key free after that term.
    free_since: Option<i64>,
    /// Until when it has watched the key or a leader race.
    watched_until: Option<i64>,
    /// Whether it has stopped watching since it last saw the holder.
    has_gap: bool,
    /// Until when it has waited for the holder to become a primary.
    awaited_until: Option<i64>,
    /// When its own PostgreSQL last began to accept writes.
    ready_at: Option<i64>,
    /// Its last run of healthy loops.
    steady: Option<&'e LogEvent>,
    /// Whether it has seen the leader change since its last healthy loop.
    is_changing: bool,
    /// When it started, until it has got the timelines that it had missed.
    started_at: Option<i64>,
}

#[derive(Default)]
struct Reader<'e> {
    found: Terms,
    timing: Timing,
    views: BTreeMap<&'e str, View<'e>>,
    /// Until when the log of a leader shows that it leads.
    led_until: Option<i64>,
    /// The timelines that members have reported since the last election.
    reported: BTreeMap<&'e str, i64>,
    highest_timeline: Option<i64>,
    /// Whether a change of the leader has begun that has made no new timeline yet.
    expects_timeline: bool,
    /// When the last new timeline was seen that a change or a start explains.
    explained_at: Option<i64>,
}

pub(super) fn read(logs: &Timeline) -> Terms {
    let mut lines = Vec::new();
    for (index, event) in logs.events.iter().enumerate() {
        let (time, until) = event.span().unwrap_or((UNDATED, UNDATED));
        let first = Line { index, event, witness: event.writer().unwrap_or_default(), time, until, is_first: true };
        lines.push(first);
        lines.extend((time < until && event.key().is_some()).then_some(Line { time: until, is_first: false, ..first }));
    }
    lines.sort_by_key(|line| line.time);
    let mut reader = Reader { timing: logs.timing, ..Reader::default() };
    for line in lines {
        let mut view = reader.views.remove(line.witness).unwrap_or_default();
        reader.take(line, &mut view);
        reader.views.insert(line.witness, view);
    }
    reader.finish()
}

impl<'e> Reader<'e> {
    fn take(&mut self, line: Line<'e>, view: &mut View<'e>) {
        let Line { event, witness, time, .. } = line;
        let is_watching = event.key().is_some() || event.has("patroni.member_answered");
        let follows_gap = view.watched_until.is_some_and(|seen| seen + self.timing.late_loop() < time);
        if is_watching {
            view.watched_until = view.watched_until.max(Some(line.until));
            view.has_gap |= follows_gap;
        }
        let current = view.term.filter(|_| view.free_since.is_none());
        let holder = match event.key() {
            Some(Key::Leads | Key::Takes | Key::Keeps) => Some(witness),
            // Before 2.1.0, only the line with the lock owner names the leader.
            Some(Key::Follows) => {
                event.key_holder().or_else(|| view.named.filter(|it| current.is_some() && *it != witness))
            }
            // An excerpt can begin with a demotion.
            Some(Key::StepsDown) if self.found.all.is_empty() && event.server() == Some(Server::Stopping) => {
                Some(witness)
            }
            _ => event.key_holder(),
        };
        self.follow_promotion(line, follows_gap);
        match holder {
            Some(holder) => self.see_holder(holder, line, view),
            None if event.shows_free_key() => self.see_free_key(line, view),
            None if line.is_first => self.see_other_line(line, view),
            None => {}
        }
        self.follow_change(line, view);
        self.follow_timelines(line, view);
    }

    fn see_holder(&mut self, holder: &'e str, line: Line<'e>, view: &mut View<'e>) {
        let Line { event, time, .. } = line;
        let index = self.term_of(holder, line, view).unwrap_or_else(|| self.begin_term(holder, line, view));
        if view.term != Some(index) {
            self.enter(index, holder, line, view);
        }
        (view.has_gap, view.named) = (false, Some(holder));
        self.found.by_event.entry(line.index).or_insert(index);
        let term = &mut self.found.all[index];
        term.until = term.until.max(line.until);
        term.has_loop |= event.is_healthy_loop();
        term.can_lack_promotion |= event.is_paused;
        term.is_of_standby_cluster |= event.text.contains("standby leader");
        if matches!(event.key(), Some(Key::Takes | Key::Keeps)) && term.proven_at.is_none() {
            term.promotion.get_or_insert_default().take(event, false);
            term.is_vacant |= term.promotion.is_some_and(Promotion::has_failed);
        }
        if term.promotion.is_some() || view.awaited_until.is_some_and(|until| time - SECOND <= until) {
            term.awaited_since.get_or_insert(term.since);
        }
        // A standby leader is never promoted, and runs no script.
        if event.shows_leading() || term.is_of_standby_cluster {
            term.prove(time);
        }
    }

    /// The known term that a line with this holder belongs to.
    fn term_of(&mut self, holder: &str, Line { event, witness, time, .. }: Line<'e>, view: &View<'e>) -> Option<usize> {
        let Terms { all, by_holder, .. } = &mut self.found;
        // Where the lines of several members are mixed, only the results of their loops have a name.
        let last = all.len().checked_sub(1)?;
        if all[last].holder.is_empty() && !holder.is_empty() && !all[last].is_vacant {
            all[last].holder = holder.to_owned();
            by_holder.get_mut("").and_then(Vec::pop);
            by_holder.entry(holder.to_owned()).or_default().push(last);
        }
        let index = match holder {
            _ if time == UNDATED && !witness.is_empty() => view.term.filter(|it| all[*it].holder == holder)?,
            "" => last,
            _ => *by_holder.get(holder)?.last()?,
        };
        let term = &all[index];
        let is_in_sight = if view.term == Some(index) {
            // A leader that is cut off goes on naming itself.
            view.free_since.is_none() && (index == last || !view.has_gap || witness == holder)
        } else {
            view.term < Some(index) && term.ended_at.map_or(index == last, |end| time <= end + SAME_STEP)
        };
        let is_next_promotion = match event.key() {
            Some(Key::Takes) if term.is_of_standby_cluster => false,
            Some(Key::Takes) => match term.promotion {
                Some(own) => own.ending != Ending::Open || term.proven_at.is_some_and(|it| it + SECOND < time),
                // With a clock that is ahead, it logs the promotion after the others have seen it.
                None if term.is_elected() && time - term.since <= SAME_EVENT => term.is_vacant,
                None => term.proven_at.is_some() || term.is_vacant || term.since + self.timing.failover() < time,
            },
            Some(Key::Leads) => term.is_vacant,
            _ => term.is_vacant && term.ended_at.is_some_and(|end| end + self.timing.late_loop() < time),
        };
        (is_in_sight && !is_next_promotion).then_some(index)
    }

    fn begin_term(&mut self, holder: &str, line: Line<'e>, view: &mut View<'e>) -> usize {
        let (time, index) = (line.time, self.found.all.len());
        let former = if time == UNDATED { view.term } else { index.checked_sub(1) };
        let former = former.map(|it| &self.found.all[it]);
        // A change that is seen late can have happened at any time in between.
        let is_recent = former.is_some_and(|it| time - it.until <= self.timing.failover());
        view.is_changing |= former.is_some_and(|it| it.holder != holder || it.is_vacant);
        let ready_at = self.views.get(holder).and_then(|own| own.ready_at);
        self.found.all.push(Term {
            holder: holder.to_owned(),
            event: line.index,
            since: time,
            until: time,
            former_timeline: std::mem::take(&mut self.reported).remove(holder),
            awaited_since: (is_recent || view.is_changing).then_some(time),
            proven_at: ready_at.filter(|it| time - self.timing.late_loop() <= *it && holder != line.witness),
            ..Term::default()
        });
        self.found.by_holder.entry(holder.to_owned()).or_default().push(index);
        self.expects_timeline |= self.found.all[index].is_unconfirmed() && self.explained_at < Some(time - SAME_EVENT);
        index
    }

    /// Moves a member into a term that it has not seen before.
    fn enter(&mut self, index: usize, holder: &str, line: Line<'e>, view: &mut View<'e>) {
        let former = view.term.map(|it| &self.found.all[it]);
        // The bootstrap or the start of a cluster can take any time.
        let own = former.filter(|term| term.holder == line.witness && holder != line.witness);
        let vacant_since = view.free_since.filter(|_| former.is_some()).or(own.map(|term| term.until));
        // A member that was away can have missed a whole term.
        let between = &self.found.all[view.term.map_or(index, |it| index.min(it + 1))..index];
        let vacant_since = vacant_since.filter(|_| between.iter().all(|term| term.proven_at.is_none()));
        let has_waited = view.free_since.is_some();
        self.leave(line, view);
        let term = &mut self.found.all[index];
        let known = [term.awaited_since, vacant_since, has_waited.then_some(term.since)];
        term.awaited_since = known.into_iter().flatten().min();
        (view.term, view.free_since) = (Some(index), None);
    }

    fn leave(&mut self, Line { time, .. }: Line<'e>, view: &View<'e>) {
        if let Some(term) = view.term.filter(|_| view.free_since.is_none()).map(|it| &mut self.found.all[it]) {
            term.until = term.until.min(time);
            term.ended_at.get_or_insert(time);
        }
    }

    fn see_free_key(&mut self, line: Line<'e>, view: &mut View<'e>) {
        let is_other = view.term.is_some_and(|it| self.found.all[it].holder != line.witness);
        // A former leader can see its successor before it logs the release.
        let is_late = line.event.key() == Some(Key::Releases) && is_other && view.is_changing;
        // Rotated files leave the order within a second open, so a run of loops that begins in it is the later one.
        let run = view.steady.and_then(LogEvent::span);
        if !is_late && run.is_none_or(|(first, last)| first != line.time || first == last) {
            self.leave(line, view);
            view.free_since.get_or_insert(line.time);
            // In a pause, a primary runs on without the key. The loser of a race can log it after the winner.
            let last = self.found.all.last().filter(|_| view.term != self.found.all.len().checked_sub(1));
            if !line.event.is_paused && line.time != UNDATED && last.is_none_or(|it| it.until + SAME_EVENT < line.time)
            {
                self.found.vacancies.push((line.index, line.time));
            }
        }
        self.see_other_line(line, view);
    }

    /// Takes a line that does not name the holder.
    fn see_other_line(&mut self, line: Line<'e>, view: &mut View<'e>) {
        let Line { event, time, .. } = line;
        match event.id {
            Some("patroni.local_timeline") => view.awaited_until = Some(line.until),
            Some("patroni.primary_timeline") => view.awaited_until = None,
            Some("postgres.ready") if time != UNDATED => view.ready_at = Some(time),
            Some("patroni.member_answered") => {
                self.reported.extend(event.field("member").zip(event.reported.as_ref().and_then(|it| it.timeline)))
            }
            _ => {}
        }
        let (Some(index), Some(watched_until)) = (view.term, view.watched_until) else { return };
        let term = &mut self.found.all[index];
        if watched_until + self.timing.late_loop() < time {
            return;
        }
        term.can_lack_promotion |= event.is_paused || event.has("patroni.clone_started");
        if event.field("member") == Some(&term.holder) {
            let is_replica = event.field("answer").is_some_and(|it| it.contains("\"replica\""));
            if event.has("patroni.member_silent") {
                term.answer = Some((Answer::Silent, time));
            } else if is_replica || event.has("patroni.quorum_vote") {
                term.answer.get_or_insert((Answer::Replica, time));
            }
            term.is_vacant |= event.reported.as_ref().is_some_and(|it| it.is_lasting_replica)
                && term.proven_at.is_none()
                && time - term.until <= self.timing.late_loop();
        }
        // Patroni asks the holder for its timeline only if that is a primary. A replica can also get older timelines from another replica.
        let is_new = term.former_timeline.is_some() && term.former_timeline < timeline(event);
        let is_proof = event.has("patroni.primary_timeline") || event.has("postgres.timeline_followed") && is_new;
        if let Some(holder) = view.named.filter(|_| is_proof && view.free_since.is_none()) {
            // The run of its loops can go on into the holder's next attempt.
            self.see_holder(holder, Line { until: time, ..line }, view);
            view.term.into_iter().for_each(|it| self.found.all[it].prove(time));
        }
    }

    /// Follows the last term of the member that wrote the line.
    fn follow_promotion(&mut self, line: Line<'e>, follows_gap: bool) {
        let Line { event, witness, time, .. } = line;
        let Terms { all, by_holder, .. } = &mut self.found;
        let own = by_holder.get(witness).and_then(|own| own.last()).map(|index| &mut all[*index]);
        let is_recent = |term: &&mut Term| time - term.until <= self.timing.failover();
        match own.filter(|term| is_recent(term) || term.is_vacant || event.has("postgres.ready")) {
            Some(term) if event.has("postgres.ready") => {
                let is_promoting = term.promotion.is_some_and(Promotion::is_open);
                if is_promoting || time != UNDATED && time - term.until <= self.timing.late_loop() {
                    term.prove(time);
                }
            }
            Some(term) if term.proven_at.is_none() => {
                if event.cancels_promotion() {
                    term.promotion.get_or_insert_default();
                }
                term.was_demoted |= event.id.is_some_and(|id| id.starts_with("patroni.demote")) && !term.is_vacant;
                let Some(promotion) = term.promotion.as_mut().filter(|_| !event.shows_leading()) else { return };
                promotion.take(event, follows_gap);
                term.is_vacant |= promotion.has_failed();
                if promotion.has_failed() || event.lacks_key() {
                    term.ended_at.get_or_insert(time);
                }
            }
            // The lines with the start of this promotion are missing.
            _ if is_cancellation(event) && event.key() != Some(Key::Keeps) => {
                let mut promotion = Promotion::default();
                promotion.take(event, false);
                by_holder.entry(witness.to_owned()).or_default().push(all.len());
                let term =
                    Term { holder: witness.to_owned(), event: line.index, since: time, until: time, ..Term::default() };
                all.push(Term { is_vacant: true, ended_at: Some(time), promotion: Some(promotion), ..term });
            }
            _ => {}
        }
    }

    fn follow_change(&mut self, Line { index, event, time, .. }: Line<'e>, view: &mut View<'e>) {
        if self.found.shows_change(index, event) {
            self.expects_timeline |= !view.is_changing && self.explained_at < Some(time - SAME_EVENT);
            view.is_changing = true;
        } else if event.is_healthy_loop() {
            (view.steady, view.is_changing) = (Some(event), false);
            self.led_until = self.led_until.max(event.last_micros().filter(|_| event.key() == Some(Key::Leads)));
        }
    }

    /// A new timeline that neither a change nor a start explains shows a promotion. If the leader keeps its key, a replica logs nothing else.
    ///
    /// Patroni logs the replica's timeline in each loop until the leader is a primary, then that of the primary, and then the history
    /// if the replica is behind. Source: patroni/postgresql/rewind.py, `Rewind._check_timeline_and_lsn`, 4.0.5.
    fn follow_timelines(&mut self, Line { index, event, time, is_first, .. }: Line<'e>, view: &mut View<'e>) {
        view.started_at = event.shows_start().then_some(time).or(view.started_at);
        let is_own_promotion = matches!(event.id, Some("postgres.promote_requested" | "postgres.timeline_selected"));
        let is_new = match event.id.filter(|_| is_first) {
            Some("postgres.promote_requested") => !self.expects_timeline,
            Some("patroni.primary_history") => self.highest_timeline.is_none(),
            Some("patroni.local_timeline" | "postgres.streaming_started") => false,
            // A delayed or restored replica gets there much later. The log of the leader would show a promotion.
            Some("postgres.timeline_followed") if Some(time - self.timing.late_loop()) <= self.led_until => false,
            Some("postgres.timeline_followed" | "postgres.timeline_selected" | "patroni.primary_timeline") => {
                timeline(event).is_none_or(|it| self.highest_timeline.unwrap_or(1) < it)
            }
            _ => return,
        };
        self.highest_timeline = self.highest_timeline.max(timeline(event));
        // A standby cluster gets a new timeline from its source, or from its own promotion.
        if !is_new || self.found.all.last().is_some_and(|term| term.is_of_standby_cluster) {
            view.started_at.take_if(|_| event.has("patroni.primary_timeline"));
            return;
        }
        let is_same_step = time != UNDATED && Some(time - SAME_EVENT) <= self.explained_at;
        // Patroni compares the timelines right after a start. Replay can take any time.
        let is_in_time = |start| event.has("postgres.timeline_followed") || time - start <= self.timing.failover();
        let catches_up = view.started_at.take().is_some_and(is_in_time) && !is_own_promotion;
        if std::mem::take(&mut self.expects_timeline) || catches_up {
            self.explained_at = Some(time);
        } else if !is_same_step {
            self.found.new_timelines.push(index);
        }
    }

    fn finish(mut self) -> Terms {
        for (witness, view) in self.views {
            let Some(index) = view.term.filter(|_| view.free_since.is_none()) else { continue };
            self.found.last_seen.insert(witness.to_owned(), index);
        }
        let dated = self.found.all.iter().filter(|term| term.is_vacant && term.since != UNDATED);
        self.found.vacancies.extend(dated.map(|term| (term.event, term.since)));
        self.found.vacancies.sort_by_key(|(_, time)| *time);
        Terms { timing: self.timing, ..self.found }
    }
}

fn timeline(event: &LogEvent) -> Option<i64> {
    event.field("timeline")?.parse().ok()
}
