//! Leaders that were lost without a request, and who took over.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::Stamp;
use patrolint_logs::material::Material;
use patrolint_logs::message::shown::{Key, Step};
use patrolint_logs::run::UNKNOWN_INFO;
use patrolint_logs::terms::Term;
use patrolint_logs::timeline::LogEvent;

use crate::diagnosis::leader_change::attempt::{Attempt, Progress};
use crate::diagnosis::leader_change::race::{NOT_READY, Race, Watchdogs};
use crate::diagnosis::leader_change::succession::{FULFILLED, RELEASED, Succession};
use crate::diagnosis::{Action, Check, Incident, Open, Outcome, Possible, proofs};
use crate::history::History;
use crate::ticket::facts::Facts;

/// So many events before a line are searched.
const MAX_EVENTS: usize = 200;

const SILENT: &str = "patroni.member_silent";

/// Finds what happened to the leader outside of `attempts`.
pub(crate) fn incidents(
    material: &Material,
    history: &History,
    attempts: &[Attempt<'_>],
    facts: &Facts<'_>,
) -> Vec<Incident> {
    let mut watch = Watch {
        material,
        history,
        facts,
        found: Vec::new(),
        told: BTreeMap::new(),
        changing_until: None,
        loss: Vec::new(),
        race: Race::default(),
        watchdogs: Watchdogs::new(),
        unaware: None,
    };
    for attempt in attempts {
        watch.tell(&attempt.indexes, (Progress::SteppingDown <= attempt.progress).then_some(&attempt.succession));
    }
    let mut previous = None;
    for (index, event) in
        material.timeline.events.iter().enumerate().filter(|(_, it)| it.id.is_some_and(|id| id.starts_with("patroni.")))
    {
        // The cluster can have been healthy in a silence.
        if previous.replace(event).is_some_and(|previous| history.loops.has_silence(previous, event)) {
            watch.end_all();
        }
        watch.take(index, event);
    }
    watch.end_all();
    watch.found
}

struct Watch<'m> {
    material: &'m Material,
    history: &'m History,
    facts: &'m Facts<'m>,
    found: Vec<Incident>,
    /// The lines that belong to a change already, each with the time until which a free key is part of that change.
    told: BTreeMap<usize, Option<i64>>,
    changing_until: Option<i64>,
    /// The lines that show the loss of the leader. A release of the key and a silent member are no loss by themselves.
    loss: Vec<&'m LogEvent>,
    race: Race<'m>,
    watchdogs: Watchdogs<'m>,
    /// The last failover and its promotion, until the former leader has stepped down. One that stalled or was cut off does so late.
    unaware: Option<(usize, &'m LogEvent)>,
}

impl<'m> Watch<'m> {
    fn tell(&mut self, lines: &[usize], succession: Option<&Succession<'_>>) {
        let last = lines.last().and_then(|index| self.material.timeline.events[*index].time).map(Stamp::micros);
        let until = succession.and_then(|it| last.max(it.vacant_until())).map(|time| time + self.history.timing.race());
        self.told.extend(lines.iter().map(|index| (*index, until)));
    }

    fn is_changing_at(&self, time: Option<Stamp>) -> bool {
        time.is_some_and(|now| Some(now.micros()) < self.changing_until)
    }

    /// Patroni first tries to restart a lost leader in place, which can take several times as long as a failover.
    fn can_follow(&self, earlier: &LogEvent, later: &LogEvent) -> bool {
        later
            .time
            .zip(earlier.until)
            .is_none_or(|(now, then)| now.micros() - then.micros() < 5 * self.history.timing.failover())
    }

    fn take(&mut self, index: usize, event: &'m LogEvent) {
        let (terms, timing) = (&self.history.terms, self.history.timing);
        if event.is("patroni.watchdog_failed") || event.is("patroni.watchdog_required") {
            self.watchdogs.entry(event.writer()).or_insert(event);
        }
        if let Some(until) = self.told.get(&index) {
            self.changing_until = self.changing_until.max(*until);
            return;
        }
        let is_of_former = event.writer().is_some()
            && self.unaware.is_some_and(|(at, _)| self.found[at].leader.as_deref() == event.writer());
        let is_led = event.is_healthy_loop()
            || event.is_step(Step::Promotes)
            || event.key() == Some(Key::Named) && self.race.lines.last().is_some_and(|it| it.is(NOT_READY));
        if is_led && self.race.is_overdue(event.time, timing) {
            self.end_race(event.time);
        } else if is_led {
            self.race = Race::default();
        }
        let has_noticed =
            |at: usize| self.found[at].evidence.last().is_some_and(|it| it.node.as_deref() == event.writer());
        let is_aware = |at| event.key() == Some(Key::Follows) || event.key() == Some(Key::Named) && has_noticed(at);
        self.unaware.take_if(|(at, _)| is_of_former && is_aware(*at) || event.is_step(Step::Promotes));
        let late = self
            .unaware
            .filter(|(_, it)| is_of_former && event.key() == Some(Key::StepsDown) && self.can_follow(it, event));
        match event.shown.step {
            Some(Step::Promotes) => self.promoted(index, event),
            Some(Step::Loses) => match late {
                Some((at, _)) => self.found[at].evidence.push(event.into()),
                None => self.loss.push(event),
            },
            Some(Step::StaysOut) if event.key() == Some(Key::FollowsNobody) || !self.is_changing_at(event.until) => {
                if self.race.lines.is_empty() {
                    let now = event.time.map_or(0, Stamp::micros);
                    let former = terms.earlier(index).next().filter(|it| it.has_led(now, true, timing));
                    self.race.former_leader = former.map(|term| term.holder.as_str());
                }
                self.race.lines.push(event);
            }
            _ if event.is(RELEASED) || event.is(SILENT) => {
                self.loss.extend((!self.is_changing_at(event.time)).then_some(event))
            }
            _ if event.key() == Some(Key::Leads) => self.end_loss(),
            // A member that has seen the loss follows a leader whose promotion is not in the logs.
            _ if is_led
                && self.loss.last().is_some_and(|it| it.writer() == event.writer())
                && terms.at(index).is_some_and(|it| !it.has_own_promotion()) =>
            {
                self.end_loss()
            }
            _ => {}
        }
    }

    /// A member has logged its promotion, and nobody asked for it.
    fn promoted(&mut self, index: usize, event: &'m LogEvent) {
        let (events, history, winner) = (&self.material.timeline.events, self.history, event.writer());
        let term = history.terms.at(index);
        let former = term.and_then(|own| history.terms.former(own));
        let mut loss = std::mem::take(&mut self.loss);
        loss.retain(|line| self.can_follow(line, event));
        let stepped_down = loss.iter().find(|line| !line.is(SILENT)).copied();
        let known = stepped_down.and_then(LogEvent::writer).or(former.map(|term| term.holder.as_str()));
        let leader = known.or_else(|| self.only_silent_member(&loss, index));
        loss.retain(|line| !line.is(SILENT) || line.field("member") == leader);
        self.changing_until = self.changing_until.max(event.time.map(|now| now.micros() + history.timing.race()));
        // A leader that kept its key or won it back was restarted in place. If all members were stopped, the first one that starts is promoted.
        let is_back = leader == winner && (winner.is_some() || stepped_down.is_some());
        if is_back
            || loss.is_empty()
                && (event.is("patroni.promoted_with_lock") || leader.is_none() && self.has_just_started(index))
        {
            self.loss = loss;
            return self.end_loss();
        }
        let ends = |term: &Term| {
            !term.is_vacant && (term.has_own_promotion() || term.proven_at.is_some() || term.is_settled(history.timing))
        };
        let succession = Succession::read(events, history, (index, None), ends);
        self.tell(&succession.lines, Some(&succession));
        let is_cancelled = history.terms.is_vacant_at(index);
        // A member also releases the leader key if its promotion fails.
        let is_lost = is_cancelled || loss.iter().any(|line| !line.is(RELEASED));
        let own = history.terms.earlier(index).take(MAX_EVENTS).find(|term| Some(term.holder.as_str()) == leader);
        let has_failed = stepped_down.is_some() && term.is_some_and(|it| history.terms.follows_vacancy(it));
        let now = event.time.map_or(0, Stamp::micros);
        let leader = leader.filter(|_| own.map_or(!has_failed, |it| it.has_led(now, is_lost, history.timing)));
        loss.push(event);
        let mut incident = Incident::of_lines(Action::Failover, leader, &loss);
        let mut own_lines = term.into_iter().flat_map(|it| &events[it.event.min(index)..index]);
        incident.has_removed_request =
            !is_cancelled && loss.len() == 1 && own_lines.any(|it| it.is(FULFILLED) && it.writer() == winner);
        match succession.last().filter(|it| ends(it) && Some(it.holder.as_str()) != leader) {
            _ if !is_cancelled => (incident.outcome, incident.winner) = (Outcome::Accepted, winner.map(str::to_owned)),
            // The others follow a member whose `pre_promote` script still runs, and it can fail there, too.
            Some(term) if term.is_unconfirmed() && !term.has_own_promotion() => incident.outcome = Outcome::Unknown,
            Some(term) => (incident.outcome, incident.winner) = (Outcome::Accepted, Some(term.holder.clone())),
            None => {}
        }
        if is_cancelled {
            let next = succession.last().filter(|_| incident.outcome != Outcome::Failed);
            let promotion = succession.lines.last().copied().filter(|_| next.is_some_and(Term::has_own_promotion));
            incident.evidence.extend(promotion.or(next.map(|term| term.event)).map(|index| (&events[index]).into()));
            incident.nodes.extend(incident.winner.clone().filter(|name| !incident.nodes.contains(name)));
            incident.until = event.time.zip(succession.vacant_until()).map(|(clock, time)| clock.moved_to(time));
        } else if stepped_down.is_none() {
            let check = Check::Log { node: incident.leader.clone(), at: incident.time };
            incident.open.push(Open { cause: Possible::LeaderLost, check });
        }
        self.unaware = Some((self.found.len(), event));
        self.found.push(incident);
    }

    /// Any member can be silent in a leader race. That shows who led only if nothing points to another member.
    fn only_silent_member(&self, loss: &[&'m LogEvent], promotion: usize) -> Option<&'m str> {
        let silent = BTreeSet::from_iter(loss.iter().filter_map(|line| line.field("member")));
        let name = silent.first().copied().filter(|_| silent.len() == 1)?;
        // Patroni logs these only on a replica, or about one. An unknown line can be any of them.
        let is_replica = self.material.timeline.events[..promotion].iter().rev().take(MAX_EVENTS).any(|it| {
            it.kind == UNKNOWN_INFO
                || it.field("candidate") == Some(name)
                || it.is_step(Step::Objects) && it.field("member") == Some(name)
                || it.is("patroni.member_answered") && it.writer() == Some(name)
        });
        (!is_replica && !self.has_just_started(promotion)).then_some(name)
    }

    /// Whether the writer of a line, or its PostgreSQL, started shortly before it.
    fn has_just_started(&self, index: usize) -> bool {
        let (event, earlier) = (&self.material.timeline.events[index], &self.material.timeline.events[..index]);
        let is_recent = |it: &&LogEvent| {
            it.writer() == event.writer() && it.time.is_some() && event.is_within(self.history.timing.failover(), it)
        };
        earlier
            .iter()
            .rev()
            .take(MAX_EVENTS)
            .filter(is_recent)
            .any(|it| it.shows_start() || it.is("patroni.process_started"))
    }

    fn end_all(&mut self) {
        self.end_race(None);
        self.end_loss();
    }

    fn end_race(&mut self, until: Option<Stamp>) {
        let race = std::mem::take(&mut self.race);
        let Some(mut incident) = race.incident(until, &self.watchdogs, self.facts, self.history.timing) else { return };
        let loss =
            self.loss.drain(..).filter(|line| !line.is(SILENT) || line.field("member") == incident.leader.as_deref());
        incident.evidence = proofs(loss.map(Into::into).chain(incident.evidence).collect());
        self.found.push(incident);
    }

    /// A leader stepped down, and nobody is seen to take over.
    fn end_loss(&mut self) {
        let loss = Vec::from_iter(self.loss.drain(..).filter(|line| line.is_step(Step::Loses)));
        self.found.extend(loss.first().map(|first| Incident::of_lines(Action::Demotion, first.writer(), &loss)));
    }
}
