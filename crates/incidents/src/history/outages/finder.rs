//! Walks through the terms, and through the track of each holder's PostgreSQL.

use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::message::catalogue::EventClass;
use patrolint_logs::message::shown::{Key, Server};
use patrolint_logs::terms::{Term, Terms};
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::{SAME_EVENT, Timing};

use crate::history::line_times::LineTimes;
use crate::history::loops::HealthyLoops;
use crate::history::outages::{Outage, Outages};
use crate::history::tracks::Tracks;
use crate::history::tracks::track::Stretch;

pub(super) struct Finder<'h> {
    pub events: &'h [LogEvent],
    pub timing: Timing,
    pub loops: &'h HealthyLoops,
    pub terms: &'h Terms,
    pub tracks: &'h Tracks,
    /// The lines in which a leader gives up because it cannot renew its key.
    pub dcs_losses: LineTimes<'h>,
    pub stream_starts: &'h [i64],
    pub found: Outages,
}

impl<'h> Finder<'h> {
    pub(super) fn find(mut self) -> Outages {
        // For clients, a key whose holder stays a replica, or gives it back at once, is as good as free.
        let counts = |term: &&Term| {
            let is_passing = term.is_unconfirmed() && term.is_brief(self.timing) && !term.has_own_promotion();
            term.span().is_some() && !term.is_vacant && !is_passing
        };
        let lasting = Vec::from_iter(self.terms.all().iter().filter(counts));
        let first = self.terms.vacancies(i64::MIN, lasting.first().map_or(i64::MAX, |term| term.since)).first();
        let mut open = first.map(|&(event, noticed)| Outage { event, noticed, ..Outage::default() });
        for (index, term) in lasting.iter().enumerate() {
            let last = open.take().and_then(|outage| self.skip_silence(outage, term.since));
            let since = last.map_or(term.since, |outage| self.end_with_term(outage, term));
            open = self.follow_term(term, since, lasting.get(index + 1).copied());
        }
        open.and_then(|outage| self.skip_silence(outage, i64::MAX))
            .into_iter()
            .for_each(|outage| self.add(outage, None));
        self.found
    }

    /// Closes an outage at a silence, if the key is seen free again after it. Returns the outage that lasts until `end`.
    fn skip_silence(&mut self, outage: Outage, end: i64) -> Option<Outage> {
        let vacancies = self.terms.vacancies(outage.noticed, end);
        let last = vacancies.last().map_or(outage.noticed, |(_, time)| *time);
        let Some(silence) = self.loops.silence_between(outage.noticed, last) else { return Some(outage) };
        let former = outage.former.clone();
        self.add(outage, None);
        let &(event, noticed) = vacancies.iter().find(|(_, time)| !self.loops.has_silence_between(*time, last))?;
        Some(Outage { former, event, noticed, unproven_since: Some(silence), ..Outage::default() })
    }

    /// A promotion counts from its start, unless it is known to have failed.
    fn is_serving(&self, stretch: &Stretch<Server>) -> bool {
        match stretch.value {
            Server::Promoting => !self.terms.is_vacant_at(stretch.event),
            server => matches!(server, Server::Primary | Server::StandbyLeader),
        }
    }

    /// What the PostgreSQL of the holder does from the start of a term on.
    fn stretches(&self, term: &Term) -> impl Iterator<Item = &'h Stretch<Server>> + use<'h> {
        let own = self.tracks.server(&term.holder);
        let first = own.partition_point(|it| it.until < term.since);
        // PostgreSQL logs only changes, and the others notice its promotion in their next loop.
        let has_begun = own[..first]
            .last()
            .is_some_and(|it| self.is_serving(it) && term.since - it.until <= self.timing.late_loop());
        own[first - usize::from(has_begun)..].iter()
    }

    /// Adds the restarts of a primary that keeps its key. Returns the outage with which its term ends.
    fn follow_term(&mut self, term: &Term, mut since: i64, next: Option<&Term>) -> Option<Outage> {
        let end = next.map_or(i64::MAX, |it| it.since);
        let (mut last, mut stop) = (None::<&Stretch<Server>>, None::<&Stretch<Server>>);
        for stretch in self.stretches(term) {
            if self.is_serving(stretch) && stretch.from < end {
                if let Some(stop) = stop.take() {
                    let outage = self.begin(term, last, Some(stop), (stop.event, stop.from));
                    self.found.led.push((since, stop.from));
                    self.end_with_stretch(outage, &term.holder, stretch);
                    since = stretch.from;
                }
                last = Some(stretch);
            } else if self.is_serving(stretch)
                || end <= stretch.from && (stretch.value == Server::Replica || stop.is_some())
            {
                break;
            } else if stretch.value.accepts_clients() == Some(false)
                && (last.is_some() || self.has_served(term, stretch))
            {
                stop.get_or_insert(stretch);
            }
        }
        let (early, late) = (stop.filter(|it| it.from <= end), stop.filter(|it| end < it.from));
        self.found.led.push((since, early.map_or(term.until, |it| it.from).max(since)));
        // A member can find the key free in the moment in which a healthy leader takes it again.
        let from = last.filter(|_| early.is_none()).map_or(term.since, |it| it.until + SAME_EVENT);
        let vacancy = self.terms.vacancies(from.max(since), end).first().copied();
        let successor = next.filter(|it| it.holder != term.holder).map(|it| (it.event, it.since));
        let signs = [early.map(|it| (it.event, it.from)), vacancy, successor];
        let mut outage = self.begin(term, last, early, signs.into_iter().flatten().min_by_key(|(_, time)| *time)?);
        // A primary that was replaced while it stalled stops only when it notices that.
        match late.filter(|_| successor.is_some() && outage.found_down.is_none()) {
            Some(stop) if stop.value == Server::Stopping && self.events[stop.event].class != EventClass::Failure => {
                outage.split_brain_until = Some(stop.from);
            }
            Some(_) => outage.found_down = Some(end),
            None => {}
        }
        Some(outage)
    }

    /// Whether the holder can have been the primary until this stop, although its own log has not shown that.
    fn has_served(&self, term: &Term, stop: &Stretch<Server>) -> bool {
        !term.is_elected()
            || term.proven_at.is_some_and(|time| time <= stop.from)
            || self.events[stop.event].key() == Some(Key::StepsDown)
    }

    /// `last` is when the holder last served, and `stop` what its PostgreSQL did next.
    fn begin(
        &self,
        term: &Term,
        last: Option<&Stretch<Server>>,
        stop: Option<&Stretch<Server>>,
        (event, noticed): (usize, i64),
    ) -> Outage {
        let last_led = last.map(|it| it.until.min(noticed)).filter(|time| noticed - time <= self.timing.lookback());
        // If its own Patroni has never logged it as the primary, it can have been a standby with the key.
        let is_dated = |stop: &&Stretch<Server>| {
            let line = &self.events[stop.event];
            stop.value == Server::Stopping
                && !line.has("postgres.shutting_down")
                && (last.is_some()
                    || line.key() == Some(Key::StepsDown)
                    || !self.loops.has_log(&term.holder, stop.from))
        };
        let stopped = stop.filter(is_dated).map(|it| it.from);
        let released = self.events[event].key() == Some(Key::Releases);
        let lost_dcs = stop.and_then(|it| Some(self.dcs_losses.next(&term.holder, it.from - SAME_EVENT)? - it.from));
        Outage {
            former: term.holder.clone(),
            event,
            noticed,
            last_led,
            unproven_since: last_led.filter(|_| term.proven_at.is_none_or(|time| noticed < time)),
            stopped,
            found_down: stop.map(|it| it.from).or(released.then_some(noticed)).filter(|_| stopped.is_none()),
            has_lost_dcs: lost_dcs.is_some_and(|delay| delay <= 0),
            ..Outage::default()
        }
    }

    /// Returns when the new leader began to serve.
    fn end_with_term(&mut self, outage: Outage, term: &Term) -> i64 {
        // A leader's own log says more than what the others see of its key.
        let latest = if self.loops.has_log(&term.holder, term.since) { term.until } else { term.since } + SAME_EVENT;
        let first = self
            .stretches(term)
            .take_while(|it| it.from <= latest)
            .find(|it| self.is_serving(it) && outage.noticed <= it.from);
        let successor = term.holder.clone();
        let Some(first) = first else {
            let (resumed, promoted) = (Some(term.since), term.proven_at.map(|it| it.max(term.since)));
            // After one failed promotion, the next holder of the key does not show that writes are back.
            let promoting_until = resumed.filter(|_| self.terms.follows_vacancy(term) && term.is_unconfirmed());
            self.add(Outage { successor, resumed, promoted, promoting_until, is_end_inferred: true, ..outage }, None);
            return term.since;
        };
        if first.value != Server::Promoting {
            self.end_with_stretch(outage, &term.holder, first);
            return first.from;
        }
        // Patroni logs the promotion as done when it has only begun.
        let promoted = term.proven_at.map(|it| it.max(first.from));
        let until = promoted.unwrap_or(term.until);
        let steps =
            self.stretches(term).skip_while(|it| it.from < first.from).take_while(|it| it.from <= until + SECOND);
        let seen = steps.filter_map(|it| match it.value {
            Server::Promoting => Some(it.until.min(until)),
            _ => self.events[it.event].has("postgres.ready").then_some(it.from.min(until)),
        });
        let promoting_until = seen.last().filter(|time| first.from < *time);
        self.add(Outage { successor, resumed: Some(first.from), promoting_until, promoted, ..outage }, None);
        first.from
    }

    /// Ends an outage with the first line that shows a member as a working primary.
    fn end_with_stretch(&mut self, outage: Outage, member: &str, stretch: &Stretch<Server>) {
        let (event, own) = (&self.events[stretch.event], self.tracks.server(member));
        let before = own[..own.partition_point(|it| it.from < stretch.from)].last();
        // The loops within a run have no times of their own, so this one need not be the first after a stop.
        let follows_gap = event.span().is_some_and(|(first, _)| first < stretch.from && 2 < event.count)
            || before.is_none_or(|it| it.until + self.timing.loop_wait() + SECOND < stretch.from);
        let (is_loop, has_stop) = (event.is_healthy_loop(), outage.stopped.or(outage.found_down).is_some());
        let ended = Outage {
            successor: member.to_owned(),
            resumed: Some(stretch.from),
            promoted: (stretch.value != Server::Promoting).then_some(stretch.from),
            // A routine loop of the successor does not show since when it has led.
            is_end_inferred: is_loop && has_stop && outage.former != member,
            has_gap_before_end: is_loop && (outage.has_lost_dcs || follows_gap),
            ..outage
        };
        self.add(ended, Some(event));
    }

    /// What the logs show after a silence is not joined to an outage, unless PostgreSQL itself logs the end.
    fn add(&mut self, mut outage: Outage, end: Option<&LogEvent>) {
        let until = outage.resumed.unwrap_or(i64::MAX);
        // A stream can come from a primary without a log.
        let last_stream = self.stream_starts[..self.stream_starts.partition_point(|time| *time < until)].last();
        let is_shown = end.is_some_and(|it| it.has("postgres.ready")) && last_stream <= Some(&outage.noticed);
        if let Some(since) = self.loops.silence_between(outage.noticed, until).filter(|_| !is_shown) {
            (outage.resumed, outage.is_end_inferred, outage.ends_in_silence) = (Some(since), true, true);
            (outage.promoting_until, outage.promoted, outage.split_brain_until) = (None, None, None);
            outage.successor.clear();
        }
        self.found.all.push(outage);
    }
}
