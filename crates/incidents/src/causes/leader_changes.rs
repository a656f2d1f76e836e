//! Checks that the incidents account for every term and every handover in the history. One that is left over prevents an all-clear.
//!
//! A failure accounts for what happened around it. A success accounts only for the one term that it stands for.

use patrolint_logs::terms::Term;
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::SAME_EVENT;
use patrolint_model::unknown::Unknown;

use crate::causes::observations::Period;
use crate::diagnosis::chain::{Explanation, is_success};
use crate::diagnosis::words::duration;
use crate::diagnosis::{Action, Diagnosis, Incident, Outcome};
use crate::history::History;

/// So many incidents are compared with one change.
const MAX_INCIDENTS: usize = 200;

/// These show that a request had no candidate, or that its winner was the first to take the leader key.
const REQUEST_IDS: [&str; 2] = ["patroni.change_requested", "patroni.request_fulfilled"];

/// An incident that has changed something.
struct Account<'d> {
    incident: &'d Incident,
    is_success: bool,
    /// From its first to its last line, which is any time if it has none.
    own: (i64, i64),
    /// The time that it covers.
    span: (i64, i64),
}

struct Check<'d> {
    accounts: Vec<Account<'d>>,
    history: &'d History,
    events: &'d [LogEvent],
    since: i64,
}

/// The gap for what has happened to the leader, if no incident tells of it.
pub(super) fn gap(diagnosis: &Diagnosis, explanations: &[Explanation], history: &History) -> Option<Unknown> {
    let (since, nearby) =
        (diagnosis.material.window.since.map_or(i64::MIN, |time| time.micros()), history.timing.failover());
    let mut accounts = Vec::new();
    // A request that was refused, or only scheduled, has changed nothing.
    for (incident, it) in diagnosis
        .incidents
        .iter()
        .zip(explanations)
        .filter(|(it, _)| it.outcome != Outcome::Refused && it.http_status != Some(202))
    {
        let own @ (first, last) = Period::of_incident(incident).micros().unwrap_or((i64::MIN, i64::MAX));
        // An incident that `--since` hides must not hide anything newer.
        let reach = if it.is_ongoing || it.is_unconfirmed {
            i64::MAX
        } else if last < since {
            SAME_EVENT
        } else {
            nearby
        };
        accounts.push(Account {
            incident,
            is_success: is_success(incident, it),
            own,
            span: (first.saturating_sub(nearby), last.saturating_add(reach)),
        });
    }
    accounts.sort_by_key(|account| account.span);
    let check = Check { accounts, history, events: &diagnosis.material.timeline.events, since };
    let reason = check.change().or_else(|| check.crash()).or_else(|| check.divergence()).or_else(|| check.delay());
    reason.or_else(|| check.candidate()).map(Unknown::of_logs)
}

impl Account<'_> {
    fn includes(&self, time: i64) -> bool {
        (self.own.0..self.own.1.saturating_add(SAME_EVENT)).contains(&time)
    }

    fn covers(&self, former: &Term, term: &Term) -> bool {
        let Incident { action, leader, winner, candidate, .. } = self.incident;
        let [is_from, is_to] = [(leader, former), (&winner.clone().or(candidate.clone()), term)]
            .map(|(name, term)| name.as_ref().map(|it| *it == term.holder || term.holder.is_empty()));
        if self.is_success {
            // The others can still name the former leader after it has released the key.
            return is_from != Some(false) && is_to != Some(false) && former.holder != term.holder
                || leader.as_ref() == Some(&term.holder) && former.holder == term.holder && !term.has_own_promotion();
        }
        let has_names = is_from == Some(true) || is_to.unwrap_or(leader.is_none());
        // Each member whose promotion fails has the leader key for a moment.
        former.holder == term.holder
            || term.is_vacant
            || former.is_vacant
            || matches!(action, Action::Switchover | Action::Failover | Action::Demotion)
                && (self.includes(term.since) || has_names)
    }
}

impl Check<'_> {
    /// Whether it lies before the window, or a fitting incident is near it.
    fn is_told(&self, span: Option<(i64, i64)>, fits: impl Fn(&Account<'_>) -> bool) -> bool {
        let (from, until) = span.unwrap_or((i64::MIN, i64::MAX));
        let begun = &self.accounts[..self.accounts.partition_point(|it| it.span.0 <= until)];
        until < self.since || begun.iter().rev().take(MAX_INCIDENTS).any(|it| from <= it.span.1 && fits(it))
    }

    /// Whether the leader was stopped and came back. `intervals` makes an incident of that, unless it was quick.
    fn is_restart(&self, span: Option<(i64, i64)>) -> bool {
        span.and_then(|(from, until)| {
            Some((self.history.outages.since(from - self.history.timing.next_loop()).first()?, until))
        })
        .is_some_and(|(it, until)| {
            it.stopped.is_some_and(|time| time <= until)
                && !it.is_end_inferred
                && it.resumed.is_some()
                && it.successor == it.former
        })
    }

    fn change(&self) -> Option<String> {
        let History { terms, handovers, timing, .. } = self.history;
        let span = |former: &Term, term: &Term| term.span().map(|(since, _)| (former.until.min(since), since));
        let pairs = terms.all().array_windows().filter(|[former, term]| {
            let is_same = former.holder == term.holder;
            let is_ordinary =
                is_same && (!term.is_elected() || term.can_lack_promotion || self.is_restart(span(former, term)));
            !is_ordinary
                && (term.span().is_some() == former.span().is_some())
                && !self.is_told(span(former, term), |it| it.covers(former, term))
        });
        let (moves, others): (Vec<_>, Vec<_>) = pairs.partition(|[former, term]| {
            former.holder != term.holder && [former, term].iter().all(|it| it.has_loop && !it.holder.is_empty())
        });
        if let Some([Term { holder: former, .. }, Term { holder, event, .. }]) = moves.last() {
            let time = self.events[*event].time.map(|time| format!(" by {time}")).unwrap_or_default();
            // A member that had the key need not have been promoted.
            let what = if moves.len() > 1 { "moved more than once, last" } else { "moved" };
            return Some(format!(
                "they show only that the leader key {what} from {former} to {holder}{time}; add the whole logs of {former} and {holder}"
            ));
        }
        let untold = handovers.iter().filter(|it| !self.is_told(it.span, |_| true) && !self.is_restart(it.span));
        let timelines = terms.new_timelines.iter().filter(|index| {
            let span = self.events[**index].span().map(|(time, _)| (time - timing.late_loop(), time));
            !self.is_told(span, |it| !it.is_success || span.is_none_or(|(_, time)| it.includes(time)))
                && !self.is_restart(span)
        });
        let last =
            untold.map(|it| it.event).chain(timelines.copied()).max().or(others.first().map(|[_, term]| term.event))?;
        let line = logged(&self.events[last]);
        Some(format!(
            "{line}, and nothing shows what happened to the leader; add the whole Patroni logs of all members"
        ))
    }

    /// A member can come back long after the failure or the change that a line of its start shows.
    fn aftermath(&self, line: &LogEvent, needs_failure: bool, missing: &str) -> Option<String> {
        let span = (self.since, line.last_micros().unwrap_or(i64::MAX));
        let is_told = self.is_told(Some(span), |it| !(needs_failure && it.is_success));
        (!is_told).then(|| format!("{}, and they do not show {missing}; add the earlier logs", logged(line)))
    }

    /// Only a primary that has crashed needs crash recovery.
    fn crash(&self) -> Option<String> {
        let line =
            self.events.iter().rfind(|it| it.is("patroni.crash_recovery") || it.is("postgres.crash_recovery"))?;
        self.aftermath(line, true, "the crash")
    }

    /// Patroni rewinds a member, or quotes the history of the primary, if that member has missed a promotion.
    fn divergence(&self) -> Option<String> {
        const IDS: [&str; 3] = ["patroni.rewind_started", "rewind.diverged", "patroni.primary_history"];
        let line = self.events.iter().rfind(|it| IDS.iter().any(|id| it.is(id)))?;
        self.aftermath(line, false, "the promotion that it had missed")
    }

    /// Only the new leader logs that its promotion is slow. Without those lines, the times still show that it can have been.
    fn delay(&self) -> Option<String> {
        let mut waits = self.history.terms.all().iter().rev().filter_map(|it| Some((it, it.wait()?)));
        let (term, (from, until)) = waits.find(|&(_, (from, until))| {
            self.history.timing.race() <= until - from
                && !self.is_told(Some((from.max(self.since), until)), |it| !it.is_success)
        })?;
        let (member, time, delay) =
            (&term.holder, self.events[term.event].time?.moved_to(from), duration((until - from) / 1000));
        Some(format!("they show no primary for {delay} after {time}; add the whole Patroni log of {member}"))
    }

    /// Without its request, a switchover whose candidate has failed looks like one to the member that took over instead.
    fn candidate(&self) -> Option<String> {
        let requests = self.events.iter().filter(|event| event.id.is_some_and(|id| REQUEST_IDS.contains(&id)));
        let times = Vec::from_iter(requests.map(|event| event.last_micros().unwrap_or(i64::MIN)));
        let Account { incident, .. } =
            self.accounts.iter().rfind(|Account { incident, is_success, span: (from, until), .. }| {
                let has_request =
                    times.get(times.partition_point(|time| time < from)).is_some_and(|time| time <= until);
                let is_named = incident.candidate.is_some() || incident.http_status.is_some();
                *is_success && incident.is_requested() && self.since <= *until && !is_named && !has_request
            })?;
        let time = incident.time.map(|time| format!(" at {time}")).unwrap_or_default();
        Some(format!(
            "they do not show the candidate of the switchover{time}; add the whole Patroni logs of all members"
        ))
    }
}

fn logged(line: &LogEvent) -> String {
    let time = line.time.map(|time| format!(" at {time}")).unwrap_or_default();
    format!("{} logged \"{}\"{time}", line.writer().unwrap_or("a member"), line.text)
}
