//! Who got the leader key in one change of the leader: the terms up to the first one under which the cluster ran.

use patrolint_logs::message::shown::{Key, Step};
use patrolint_logs::terms::Term;
use patrolint_logs::timeline::LogEvent;

use crate::history::History;

pub(crate) const STEPS_DOWN: &str = "patroni.steps_down";
pub(super) const FULFILLED: &str = "patroni.request_fulfilled";
pub(crate) const RELEASED: &str = "patroni.leader_key_released";
pub(super) const OTHER_CANDIDATE: &str = "patroni.other_candidate_named";

#[derive(Clone, Debug, Default)]
pub(crate) struct Succession<'h> {
    pub terms: Vec<&'h Term>,
    /// The indexes of its steps.
    pub lines: Vec<usize>,
    /// The index of the first line that was not read.
    pub end: usize,
    pub is_released: bool,
    /// Whether no line shows the key for longer than a loop, so that a whole term can be missing.
    pub loses_sight: bool,
    /// The candidate that the other members left the key to.
    pub candidate: Option<&'h str>,
}

impl<'h> Succession<'h> {
    /// Reads on from the line `start`. `former` can keep its key for a while. No term follows one that `ends` the change.
    pub(super) fn read(
        events: &'h [LogEvent],
        history: &'h History,
        (start, former): (usize, Option<&str>),
        ends: impl Fn(&Term) -> bool,
    ) -> Self {
        let (mut found, timing, mut seen) = (Self { end: start, ..Self::default() }, history.timing, &events[start]);
        for (index, event) in events.iter().enumerate().skip(start) {
            let (last, term) = (found.terms.last().copied(), history.terms.at(index));
            let is_former = |term: &Term| Some(term.holder.as_str()) == former && !term.has_own_promotion();
            let next = term.filter(|it| {
                last.map_or(start <= it.event && !is_former(it) || event.takes_key(), |last| last.event < it.event)
            });
            let pause = event.time.zip(seen.until).map_or(0, |(now, then)| now.micros() - then.micros());
            let is_over = last.is_some_and(|it| {
                ends(it) && (next.is_some() || !event.is_within(timing.failover(), &events[it.event]))
                    || timing.failover() < pause
            });
            let is_next_request = event.is(STEPS_DOWN) && (found.is_released || last.is_some());
            if is_over || is_next_request || history.loops.has_silence(seen, event) {
                break;
            }
            found.terms.extend(next);
            // Whoever takes the key removes the request. Source: patroni/ha.py, `Ha.process_unhealthy_cluster`, 4.0.5.
            if event.is(FULFILLED) && 1 < found.terms.len() {
                found.terms.pop();
                break;
            }
            let is_open = last.is_none_or(|it| !ends(it));
            if event.key().is_some() && seen.last_micros() <= event.last_micros() {
                (found.loses_sight, seen) = (found.loses_sight || is_open && timing.late_loop() < pause, event);
            }
            let is_of_former = former.is_none() || event.writer() == former;
            let is_step = match event.shown.step {
                _ if event.takes_key() => term.is_some_and(|it| found.terms.iter().any(|own| own.event == it.event)),
                _ if event.key() == Some(Key::Releases) => is_open || is_of_former && !found.is_released,
                Some(Step::Begins | Step::Drops) => last.is_none() && !found.is_released,
                // A leader that still has its key after the shutdown looks at the request again. It has emptied `/sync` by then.
                Some(Step::Objects | Step::Refuses) => {
                    is_of_former
                        && !event.is("patroni.candidate_not_synchronous")
                        && !found.has_other(former)
                        && !found.has_promotion(events)
                }
                _ => event.is("patroni.watchdog_required") && is_open,
            };
            found.lines.extend(is_step.then_some(index));
            found.is_released |= is_step && event.is(RELEASED);
            found.candidate =
                found.candidate.or(event.field("candidate").filter(|_| is_open && event.is(OTHER_CANDIDATE)));
            found.end = index + 1;
        }
        found
    }

    fn has_promotion(&self, events: &[LogEvent]) -> bool {
        self.lines.last().is_some_and(|index| events[*index].takes_key())
    }

    /// Whether any other member has had the key.
    pub(super) fn has_other(&self, member: Option<&str>) -> bool {
        self.terms.iter().any(|term| Some(term.holder.as_str()) != member)
    }

    /// The last holder, unless it has stayed a replica.
    pub(super) fn last(&self) -> Option<&'h Term> {
        self.terms.last().copied().filter(|term| !term.is_vacant && !term.holder.is_empty())
    }

    /// When a member last had the key without becoming the primary.
    pub(super) fn vacant_until(&self) -> Option<i64> {
        self.terms.iter().filter(|term| term.is_vacant).filter_map(|term| Some(term.span()?.1)).max()
    }
}
