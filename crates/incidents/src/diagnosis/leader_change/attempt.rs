//! Attempts to change the leader, each with everything that the logs and sessions hold of it.

use std::collections::BTreeSet;

use patrolint_decision::api::{Kind, Request};
use patrolint_decision::refusal::Response;
use patrolint_formats::log::Stamp;
use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::message::shown::{Key, Step};
use patrolint_logs::sync::Sync;
use patrolint_logs::terms::Term;
use patrolint_logs::timeline::LogEvent;

use crate::diagnosis::leader_change::succession::{FULFILLED, OTHER_CANDIDATE, RELEASED, STEPS_DOWN, Succession};
use crate::diagnosis::session::{Tried, agree};
use crate::history::History;

pub(crate) const REQUESTED: &str = "patroni.change_requested";
const UNFIT: &str = "patroni.candidate_unfit";
const DUE: &str = "patroni.scheduled_action_due";
const STALE: &str = "patroni.scheduled_action_stale";

/// So many events on each side of a request are searched.
const MAX_EVENTS: usize = 200;

#[derive(Clone, Debug, Default)]
pub(crate) struct Attempt<'m> {
    /// The request and its response, by the log or by the session.
    pub tried: Tried,
    /// The lines about it, in order of time, and their indexes.
    pub lines: Vec<&'m LogEvent>,
    pub indexes: Vec<usize>,
    pub progress: Progress,
    pub succession: Succession<'m>,
    /// The leader at that time, if a log or a table shows it.
    pub known_leader: Option<String>,
    /// Whether the leader went on with its loop afterwards.
    pub leader_went_on: bool,
    /// Whether the cluster was paused, if a loop shows that.
    pub is_paused: Option<bool>,
    /// The last line that set the synchronous standbys or promoted the leader, with those standbys.
    pub sync: Option<(&'m LogEvent, Option<&'m Sync>)>,
}

/// How far an attempt got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Progress {
    /// The leader never took it up.
    #[default]
    Requested,
    Refused,
    SteppingDown,
    /// There was a new leader, or the leader key was free for one.
    Done,
    /// The old leader took its key back.
    TakenBack,
}

impl<'m> Attempt<'m> {
    pub(super) fn time(&self) -> Option<Stamp> {
        self.lines.iter().find_map(|line| line.time)
    }

    pub(super) fn leader(&self) -> Option<&str> {
        self.known_leader.as_deref().or_else(|| self.tried.request.leader())
    }

    /// The first line with this id.
    pub(crate) fn line(&self, id: &str) -> Option<&'m LogEvent> {
        self.lines.iter().copied().find(|line| line.is(id))
    }

    pub(super) fn sync(&self) -> Option<&'m Sync> {
        self.sync?.1
    }

    /// Whether the candidate was unfit for the free key, or a member took it and did not become the primary.
    pub(super) fn has_failed_promotion(&self) -> bool {
        self.line(UNFIT).is_some() || self.succession.terms.iter().any(|term| term.has_failed())
    }

    /// Whether another member has or can have had the key. The REST API then reports a success.
    pub(super) fn may_have_moved_key(&self) -> bool {
        let is_unseen = self.progress == Progress::TakenBack && self.succession.loses_sight && self.reason().is_none();
        is_unseen || self.succession.has_other(self.leader())
    }

    /// What the sender got back. A logged refusal shows that too, unless it was scheduled and nobody waited for it.
    pub(crate) fn response(&self) -> Option<Response> {
        let is_scheduled = self.line(DUE).or(self.line(STALE)).is_some();
        let is_refused = matches!(self.progress, Progress::Refused | Progress::TakenBack) && !is_scheduled;
        match &self.tried.answer {
            None if self.may_have_moved_key() => None,
            None | Some(Response::Status(503)) if is_refused => Some(Response::Failed),
            answer => answer.clone(),
        }
    }

    /// The leader in a later table, if it is another member than before.
    pub(crate) fn new_leader(&self) -> Option<&str> {
        self.tried.later_leader.as_deref().filter(|later| self.leader().is_some_and(|leader| leader != *later))
    }

    /// The member that has logged its promotion last, unless that has failed.
    pub(super) fn winner(&self) -> Option<&'m str> {
        self.succession.last().filter(|term| term.has_own_promotion()).map(|term| term.holder.as_str())
    }

    /// Whether the leader key went to another member than the candidate, or did not stay with the first one that took it.
    pub(super) fn has_gone_astray(&self) -> bool {
        let holders = self.succession.terms.iter().map(|term| term.holder.as_str()).filter(|name| !name.is_empty());
        self.progress == Progress::Done && 1 < BTreeSet::from_iter(holders.chain(self.tried.request.candidate())).len()
    }

    /// What the leader wrote as its reason: what was wrong, and its refusal.
    pub(super) fn reason(&self) -> Option<String> {
        let reasons =
            self.lines.iter().filter(|it| it.is_step(Step::Objects) || it.is_step(Step::Refuses) || it.is(UNFIT));
        let mut texts = Vec::from_iter(reasons.map(|line| line.quoted()));
        texts.dedup();
        (!texts.is_empty()).then(|| texts.join("; "))
    }

    /// Whether the log can be of what was tried.
    fn is_same(&self, tried: &Tried) -> bool {
        let (own, other) = (&self.tried.request, &tried.request);
        // Before 3.2.0, the HA loop calls a switchover a "manual failover" too.
        let is_kind_open = self.tried.kind == Some(Kind::Failover) && self.line(REQUESTED).is_none();
        let same_request = agree(&own.candidate(), &other.candidate())
            && agree(&own.leader(), &other.leader())
            && agree(&own.site, &other.site)
            && (is_kind_open || agree(&self.tried.kind, &tried.kind));
        let same_end = match &tried.answer {
            Some(Response::Patronictl(_)) => false,
            Some(Response::TimedOut | Response::Http(200, _) | Response::Status(200)) => {
                self.progress != Progress::Refused
            }
            // The request also leaves the DCS if the candidate takes the leader key and gives it back.
            Some(Response::Failed) if self.progress == Progress::Done => {
                self.has_failed_promotion() || own.candidate().is_some() && self.winner() != own.candidate()
            }
            Some(Response::Failed) => self.progress != Progress::SteppingDown,
            Some(Response::Status(503) | Response::WrittenToDcs) | None => true,
            Some(Response::Http(..) | Response::Status(_)) => self.progress == Progress::Requested,
        };
        self.tried.answer.is_none() && same_request && same_end
    }
}

/// Finds the attempts in the logs, and joins them with those in sessions. Both are in order.
pub(crate) fn find<'m>(events: &'m [LogEvent], history: &'m History, sessions: Vec<Tried>) -> Vec<Attempt<'m>> {
    let mut finder = Finder { events, history, found: Vec::new(), taken: BTreeSet::new(), read_until: 0 };
    (0..events.len()).for_each(|index| finder.take(index));
    let (mut from, count, mut found) = (0, finder.found.len(), finder.found);
    for mut tried in sessions {
        let index = (from..count).find(|index| found[*index].is_same(&tried)).inspect(|index| from = index + 1);
        let attempt = match index {
            Some(index) => &mut found[index],
            None => found.push_mut(Attempt::default()),
        };
        tried.kind = tried.kind.or(attempt.tried.kind);
        if attempt.tried.has_whole_request {
            (tried.request, tried.has_whole_request) = (attempt.tried.request.clone(), true);
        }
        attempt.known_leader = attempt.known_leader.take().or(tried.shown_leader.take());
        attempt.tried = tried;
    }
    if let [only] = found.as_mut_slice() {
        adopt_quoted_reasons(only, events);
    }
    found
}

/// A ticket about one refusal often quotes only the line with the leader's reason.
fn adopt_quoted_reasons<'m>(attempt: &mut Attempt<'m>, events: &'m [LogEvent]) {
    let Tried { request, answer, lines, .. } = &mut attempt.tried;
    let is_about_it = |event: &&LogEvent| {
        (event.is_step(Step::Objects) || event.is("patroni.member_answered"))
            && request.candidate().is_none_or(|name| event.fields.iter().any(|(_, field)| field == name))
            && lines.iter().any(|own| own.place.file == event.place.file)
    };
    let quoted = Vec::from_iter(events.iter().filter(is_about_it).take(MAX_EVENTS));
    let is_open = attempt.lines.is_empty() && answer.as_ref().is_some_and(Response::can_be_failure);
    if is_open && quoted.iter().any(|line| line.is_step(Step::Objects)) {
        (attempt.lines, *answer) = (quoted, Some(Response::Failed));
    }
}

struct Finder<'m> {
    events: &'m [LogEvent],
    history: &'m History,
    found: Vec<Attempt<'m>>,
    /// The lines of those attempts.
    taken: BTreeSet<usize>,
    /// Up to this line, a free key belongs to the last request.
    read_until: usize,
}

impl<'m> Finder<'m> {
    fn take(&mut self, index: usize) {
        let event = &self.events[index];
        let field = |name| event.field(name).filter(|text| *text != "None").map(str::to_owned);
        let kind =
            event.field("action").map(|it| if it.contains("switchover") { Kind::Switchover } else { Kind::Failover });
        let was_just_done = self.found.last().is_some_and(|last| Progress::Done <= last.progress);
        let mut attempt = Attempt::default();
        attempt.tried.kind = kind;
        let Tried { kind, request, has_whole_request, .. } = &mut attempt.tried;
        match event.shown.step {
            _ if event.id.is_none() || self.taken.contains(&index) => return,
            Some(Step::Requested) if event.is(REQUESTED) => {
                *request = Request {
                    leader: field("leader"),
                    candidate: field("candidate"),
                    site: field("site"),
                    scheduled_at: field("scheduled_at"),
                };
            }
            Some(Step::Requested) => {
                let scheduled = self.found.iter().rfind(|it| it.tried.request.scheduled_at().is_some());
                (*kind, *request) = scheduled.map(|it| (it.tried.kind, it.tried.request.clone())).unwrap_or_default();
                request.scheduled_at = None;
            }
            Some(Step::Refuses) if !(event.is("patroni.already_leader") && was_just_done) => {}
            _ if event.is(STEPS_DOWN) || event.is(FULFILLED) && self.follows_healthy_leader(index) => {}
            // Only the leader race shows this request. A manual failover follows the loss of the leader, which is the incident then.
            _ if (event.is(UNFIT) || event.is(OTHER_CANDIDATE) && *kind == Some(Kind::Switchover))
                && self.read_until <= index
                && self.follows_healthy_leader(index) =>
            {
                *kind = Some(Kind::Switchover);
            }
            _ => return,
        }
        *has_whole_request = !request.is_empty();
        self.read(&mut attempt, index);
        let is_in_race = event.key() == Some(Key::Free);
        if !is_in_race || attempt.winner().is_some_and(|winner| Some(winner) != event.field("candidate")) {
            self.taken.extend(&attempt.indexes);
            self.found.push(attempt);
        }
    }

    /// Whether the leader had its key until just before a line, and nothing shows its loss.
    fn follows_healthy_leader(&self, index: usize) -> bool {
        let (event, late_loop) = (&self.events[index], self.history.timing.late_loop());
        let is_loss = |it: &LogEvent| {
            it.is_step(Step::Loses) || it.is("patroni.member_silent") && it.field("member") != event.field("candidate")
        };
        let earlier = self.events[..index].iter().rev().take(MAX_EVENTS);
        let was_led = self
            .former_term(index)
            .and_then(Term::span)
            .zip(event.time)
            .map(|((_, seen), now)| now.micros() - seen <= late_loop);
        self.former_term(index).is_none_or(|it| Some(it.holder.as_str()) != event.field("candidate"))
            && was_led.unwrap_or(!event.is(FULFILLED))
            && !earlier.take_while(|it| event.is_within(self.history.timing.race(), it)).any(is_loss)
    }

    fn former_term(&self, index: usize) -> Option<&'m Term> {
        let terms = &self.history.terms;
        // Another member can log the new holder of the key before the holder itself does.
        terms.earlier(terms.at(index).filter(|_| self.events[index].takes_key()).map_or(index, |own| own.event)).next()
    }

    fn read(&mut self, attempt: &mut Attempt<'m>, start: usize) {
        let (events, history, first) = (self.events, self.history, &self.events[start]);
        let mut indexes = match first.shown.step {
            Some(Step::Requested | Step::Refuses) => self.decision(start),
            _ => vec![start],
        };
        let last = *indexes.last().unwrap_or(&start);
        if first.is_step(Step::Refuses) || first.is(STEPS_DOWN) {
            indexes.extend(self.checks_before(start));
        }
        attempt.known_leader = self.leader(attempt, start, &indexes).map(str::to_owned);
        if events[last].is_step(Step::Begins) || events[last].key() == Some(Key::Free) {
            let has_run = |term: &Term| term.proven_at.is_some() || term.is_settled(history.timing);
            attempt.succession = Succession::read(events, history, (last, attempt.leader()), has_run);
            indexes.extend(&attempt.succession.lines);
            self.read_until = attempt.succession.terms.last().map_or(attempt.succession.end, |term| term.event);
            let named = first.field("candidate").filter(|_| first.is(UNFIT)).or(attempt.succession.candidate);
            if !attempt.tried.has_whole_request {
                attempt.tried.request.candidate = named.map(str::to_owned);
            }
        }
        indexes.sort_unstable();
        indexes.dedup();
        (attempt.lines, attempt.indexes) = (indexes.iter().map(|index| &events[*index]).collect(), indexes);
        let has = |step| attempt.lines.iter().any(|line| line.is_step(step));
        attempt.progress = match &attempt.succession {
            _ if attempt.winner().is_some() && attempt.winner() == attempt.leader() => Progress::TakenBack,
            it if it.is_released || it.terms.iter().any(|term| term.has_own_promotion()) => Progress::Done,
            _ if has(Step::Begins) => Progress::SteppingDown,
            _ if has(Step::Refuses) || has(Step::Drops) => Progress::Refused,
            _ => Progress::Requested,
        };
        attempt.leader_went_on = attempt.progress == Progress::Requested && self.goes_on(start, attempt.leader());
        let near =
            events[..start].iter().rev().take(MAX_EVENTS).chain(self.soon_after(start, history.timing.late_loop()));
        attempt.is_paused = near.into_iter().find(|it| it.is_healthy_loop()).map(|it| it.is_paused);
        let sync = history.sync[..history.sync.partition_point(|(index, _)| *index < start)].last();
        attempt.sync = sync.map(|(index, sync)| (&events[*index], sync.as_ref()));
    }

    fn soon_after(&self, start: usize, micros: i64) -> impl Iterator<Item = &'m LogEvent> + use<'m> {
        let (first, later) = (&self.events[start], &self.events[start + 1..]);
        later.iter().take(MAX_EVENTS).take_while(move |it| it.is_within(micros, first))
    }

    /// The lines from a request up to the one in which the leader refuses it or steps down. It does so in its next loop.
    fn decision(&self, start: usize) -> Vec<usize> {
        let (first, timing) = (&self.events[start], self.history.timing);
        let (mut found, mut is_refused) = (vec![start], first.is_step(Step::Refuses));
        let leader = self.history.terms.earlier(start).next();
        let mut moved = None::<&LogEvent>;
        for (event, index) in self.soon_after(start, timing.failover()).zip(start + 1..) {
            let is_passed_over = event.key() == Some(Key::Leads)
                && 1 < event.count
                && event
                    .until
                    .zip(first.time)
                    .is_some_and(|(last, begun)| timing.late_loop() / 2 < last.micros() - begun.micros());
            // Whoever takes the leader key removes the request, so later steps are those of another change.
            let is_used_up = moved.is_some_and(|it| {
                !event.is_within(timing.late_loop(), it) || event.takes_key() && event.writer() != it.key_holder()
            });
            if is_passed_over || is_used_up || self.history.loops.has_silence(first, event) {
                break;
            }
            match event.shown.step {
                Some(Step::Drops) => return [found, vec![index]].concat(),
                Some(Step::Asks | Step::Objects | Step::Refuses) if !is_refused => found.push(index),
                Some(Step::Begins) if !is_refused => return [found, vec![index]].concat(),
                Some(Step::Requested | Step::Refuses | Step::Begins | Step::Promotes) => break,
                _ => {}
            }
            is_refused |= event.is_step(Step::Refuses);
            moved = moved.or(event.key_holder().zip(leader).filter(|(holder, it)| *holder != it.holder).map(|_| event));
        }
        found
    }

    /// What the leader has logged about the candidates in the same loop, if the request itself is in no log.
    fn checks_before(&self, index: usize) -> impl Iterator<Item = usize> {
        let is_of_loop = move |at: &usize| {
            let event = &self.events[*at];
            !matches!(event.key(), Some(Key::Leads | Key::Named | Key::Takes))
                && !self.taken.contains(at)
                && self.events[index].is_within(self.history.timing.race(), event)
        };
        let earlier = (0..index).rev().take(MAX_EVENTS).take_while(is_of_loop);
        earlier.filter(|at| matches!(self.events[*at].shown.step, Some(Step::Asks | Step::Objects)))
    }

    fn leader(&self, attempt: &Attempt<'_>, start: usize, indexes: &[usize]) -> Option<&'m str> {
        let first = &self.events[start];
        // Only the leader refuses a request or steps down for it.
        let mut own = indexes.iter().map(|index| &self.events[*index]);
        let writer =
            own.find(|it| it.is(STEPS_DOWN) || it.is_step(Step::Refuses) && !it.is(STALE)).and_then(LogEvent::writer);
        let before = match first.shown.step {
            Some(Step::Requested) => self.history.terms.holder_before(start, first.time.map_or(0, Stamp::micros)),
            _ => self.former_term(start).filter(|it| !first.takes_key() || Some(it.holder.as_str()) != first.writer()),
        };
        // If the candidate has the key afterwards, that does not show who led before.
        let after = self.soon_after(start, self.history.timing.late_loop()).find_map(LogEvent::key_holder);
        let after =
            after.filter(|name| first.is_step(Step::Requested) && attempt.tried.request.candidate() != Some(name));
        let released = self.events[..start].last().filter(|it| it.is(RELEASED)).and_then(LogEvent::writer);
        writer.or(before.map(|term| term.holder.as_str())).or(after).or(released)
    }

    /// Whether the leader has logged a healthy loop right after a request. If lines are missing, a new leader is no sign of a refusal.
    fn goes_on(&self, start: usize, leader: Option<&str>) -> bool {
        let (begun, late_loop) = (self.events[start].time.map_or(0, Stamp::micros), self.history.timing.late_loop());
        let mut led_until = None;
        for event in self.events[start + 1..].iter().take(MAX_EVENTS) {
            // What follows another request belongs to that one.
            if event.is(DUE) || event.is(REQUESTED) && led_until.is_some() {
                break;
            }
            if event.key().is_none() {
                continue;
            }
            let (first, last) = event.span().unwrap_or((begun, begun));
            if event.key_holder().zip(leader).is_some_and(|(holder, leader)| holder != leader) || event.shows_free_key()
            {
                return led_until
                    .is_some_and(|it| late_loop / 2 < it - begun || SECOND < it - begun && late_loop < first - begun);
            }
            if led_until.unwrap_or(begun) + late_loop < first {
                // A loop that ends within a second of a request can have read the DCS before it.
                return led_until.is_some_and(|it| SECOND < it - begun);
            }
            led_until = led_until.max((event.key() == Some(Key::Leads)).then_some(last));
        }
        led_until.is_some()
    }
}
