//! What became of an attempt to change the leader, and why.

use patrolint_decision::api::{Kind, polled_seconds};
use patrolint_decision::prediction::Gate;
use patrolint_decision::refusal::Response;
use patrolint_logs::message::shown::Step;
use patrolint_logs::timing::seconds;
use patrolint_model::config::global::DEFAULT_LOOP_WAIT;

use crate::diagnosis::leader_change::attempt::{Attempt, Progress, REQUESTED};
use crate::diagnosis::leader_change::cause::Cause;
use crate::diagnosis::leader_change::cause::ReasonKind::{
    AccessDenied, NoWatchdog, Nofailover, NotReachable, SlowShutdown,
};
use crate::diagnosis::leader_change::succession::RELEASED;
use crate::diagnosis::leader_change::{cause, rest_api};
use crate::diagnosis::{Action, Check, Evidence, Incident, Open, Outcome, Possible, proofs};
use crate::history::History;
use crate::ticket::facts::Facts;

pub(crate) fn incident(attempt: &Attempt<'_>, history: &History, facts: &Facts<'_>) -> Incident {
    let (tried, progress) = (&attempt.tried, attempt.progress);
    let action = if tried.kind == Some(Kind::Failover) { Action::Failover } else { Action::Switchover };
    // Once the leader has stepped down or a new term has begun, the member that leads now can be a successor.
    let has_later_term = attempt.time().is_some_and(|time| history.terms.has_new_primary_since(time.micros()));
    let present_leader = || facts.leader().filter(|_| progress < Progress::SteppingDown && !has_later_term);
    let lines = attempt.lines.iter().filter(|line| !line.is_step(Step::Drops)).map(|line| Evidence::from(*line));
    let mut incident = Incident {
        time: attempt.time(),
        candidate: tried.request.candidate().map(str::to_owned),
        site: tried.request.site.clone().filter(|_| tried.request.candidate().is_none()),
        winner: attempt.winner().map(str::to_owned),
        outcome: Outcome::Unknown,
        evidence: proofs(tried.lines.iter().cloned().chain(lines).collect()),
        ..Incident::of_lines(action, attempt.leader().or_else(present_leader), &attempt.lines)
    };
    let response = attempt.response();
    incident.http_status = response.as_ref().and_then(Response::status);
    incident.answer = response.as_ref().and_then(|it| it.text(tried.kind.unwrap_or(Kind::Switchover)));
    match (response, progress) {
        (Some(Response::Patronictl(message)), _) => {
            incident.refused(Gate::Ctl, None, &message);
            incident.causes.push(Cause::invalid_request(&message));
        }
        (_, Progress::Done) if attempt.has_failed_promotion() => incident.not_promoted(attempt, facts),
        (Some(Response::Http(200, body)), _) => incident.succeeded(attempt, &body),
        (Some(Response::Http(..300, _) | Response::Status(..300)), _) => incident.outcome = Outcome::Accepted,
        (Some(Response::Http(status, body)), _) => incident.by_rest_api(attempt, status, &body),
        (Some(Response::Status(status @ (400 | 401 | 403 | 412 | 422))), _) => incident.by_status(status),
        (Some(Response::TimedOut), _) => incident.timed_out(attempt, history, facts),
        (Some(Response::Failed), Progress::Done) => incident.not_promoted(attempt, facts),
        // The candidate had the leader key. Only its own log shows whether it was promoted before it lost that again.
        (None, Progress::TakenBack) if attempt.may_have_moved_key() && !attempt.has_failed_promotion() => {
            incident.ask_for_log(Possible::Origin, incident.candidate.clone())
        }
        (Some(Response::Failed), _) | (_, Progress::Refused | Progress::TakenBack) => {
            incident.by_leader(attempt, facts)
        }
        (_, Progress::Done) => incident.outcome = Outcome::Accepted,
        (None, Progress::Requested) if attempt.leader_went_on => incident.unanswered(attempt, history, facts),
        _ => incident.without_result(attempt),
    }
    // The candidate may have failed before or after its promotion. Only its own log shows which.
    if incident.outcome == Outcome::Accepted && attempt.has_gone_astray() {
        let successor = attempt.succession.last().filter(|it| it.has_own_promotion() || it.is_settled(history.timing));
        (incident.outcome, incident.winner) = (Outcome::Unknown, successor.map(|term| term.holder.clone()));
        let first = attempt.succession.terms.first().map(|term| term.holder.clone());
        incident.ask_for_log(Possible::Origin, incident.candidate.clone().or(first));
    }
    // Patroni promotes a member of another site if the requested one has none that is eligible, and reports a success.
    let reached_site = incident.winner.as_deref().and_then(|winner| facts.site(winner));
    let has_missed_site = incident.site.as_deref().zip(reached_site).is_some_and(|(wanted, reached)| wanted != reached);
    if incident.outcome == Outcome::Accepted && has_missed_site {
        incident.outcome = Outcome::Failed;
        incident.ask_for_log(Possible::Origin, incident.winner.clone());
    }
    // After several failed promotions, the evidence has no room for the last ones.
    let end = attempt.lines.last().and_then(|line| line.time).filter(|_| attempt.has_failed_promotion());
    incident.until =
        end.filter(|end| incident.evidence.iter().filter_map(|line| line.time).all(|it| it.micros() < end.micros()));
    incident.reason = attempt.reason().or_else(|| incident.answer.clone());
    incident.nodes.extend(incident.candidate.iter().chain(&incident.winner).cloned());
    incident.nodes.sort_unstable();
    incident.nodes.dedup();
    incident
}

impl Incident {
    fn refused(&mut self, gate: Gate, status: Option<u16>, answer: &str) {
        self.outcome = Outcome::Refused;
        (self.gate, self.http_status, self.answer) = (Some(gate), status, Some(answer.to_owned()));
    }

    /// The REST API refused with this answer.
    fn by_rest_api(&mut self, attempt: &Attempt<'_>, status: u16, body: &str) {
        self.refused(Gate::Api, Some(status), body);
        match cause::of_answer(body, attempt) {
            Some(cause) => self.causes.push(cause),
            None => self.open.push(Open { cause: Possible::Origin, check: Check::List }),
        }
    }

    /// The REST API refused with this status, and the input lacks the body.
    fn by_status(&mut self, status: u16) {
        (self.outcome, self.gate) = (Outcome::Refused, Some(Gate::Api));
        match status {
            401 | 403 => self.causes.push(AccessDenied.of(None).with("answer", format!("HTTP {status}"))),
            _ => self.open.push(Open { cause: Possible::Origin, check: Check::List }),
        }
    }

    /// The leader took the request up, and stayed.
    fn by_leader(&mut self, attempt: &Attempt<'_>, facts: &Facts<'_>) {
        (self.outcome, self.gate) = (Outcome::Refused, Some(Gate::Leader));
        if attempt.tried.answer.is_none() && attempt.line(REQUESTED).is_none() {
            // Nothing shows how the request was sent.
            self.answer = None;
        }
        if attempt.progress == Progress::TakenBack {
            (self.outcome, self.gate) = (Outcome::Failed, Some(Gate::Race));
        }
        self.causes = cause::of_leader(attempt, facts);
        self.open = cause::unconfirmed_addresses(&mut self.causes, attempt, facts);
        if self.causes.is_empty() {
            self.ask_for_log(Possible::LeaderRefuses, self.leader.clone());
        }
    }

    /// The REST API reports success as soon as another member has the leader key, which that member need not keep.
    fn succeeded(&mut self, attempt: &Attempt<'_>, body: &str) {
        let names: Vec<&str> = body.split('"').skip(1).step_by(2).collect();
        // Without a table from before the request, the present leader is the successor and not the former leader.
        if attempt.leader().is_none() {
            self.leader.take_if(|leader| names.first() == Some(&leader.as_str()));
        }
        let later = attempt.tried.later_leader.as_deref().filter(|_| attempt.lines.is_empty());
        let (outcome, winner) = match (names.as_slice(), later) {
            ([winner, _candidate], _) => (Outcome::Failed, *winner),
            ([winner], Some(later)) if later != *winner => (Outcome::Unknown, later),
            // The request does not say who took over, but the response and the table after it agree on that.
            ([winner], Some(_)) if self.candidate.is_none() => {
                (self.outcome, self.winner) = (Outcome::Accepted, Some((*winner).to_owned()));
                return;
            }
            _ => return self.outcome = Outcome::Accepted,
        };
        (self.outcome, self.winner) = (outcome, Some(winner.to_owned()));
        self.ask_for_log(Possible::Origin, self.candidate.clone());
    }

    /// The leader stepped down, and the candidate was not promoted.
    fn not_promoted(&mut self, attempt: &Attempt<'_>, facts: &Facts<'_>) {
        self.outcome = Outcome::Failed;
        self.causes = cause::of_leader(attempt, facts);
        // While it shuts down, the leader logs a lag for each member that lacks its last checkpoint.
        self.causes.retain(|cause| cause.is(&[NotReachable, NoWatchdog, Nofailover]));
        if self.causes.is_empty() {
            self.ask_for_log(Possible::Origin, self.candidate.clone());
        }
    }

    fn ask_for_log(&mut self, cause: Possible, node: Option<String>) {
        self.open.push(Open { cause, check: Check::Log { node, at: self.time } });
    }

    /// The REST API gave up waiting. A slow shutdown is the cause only if the log shows one.
    fn timed_out(&mut self, attempt: &Attempt<'_>, history: &History, facts: &Facts<'_>) {
        match attempt.progress {
            Progress::Done => self.outcome = Outcome::Accepted,
            _ => self.without_result(attempt),
        }
        let step = attempt
            .lines
            .iter()
            .zip(&attempt.indexes)
            .find(|(line, _)| line.is_step(Step::Begins) && !line.takes_key());
        let since_begun = |time: Option<i64>| Some(seconds(time? - step?.0.time?.micros()));
        let released = since_begun(attempt.line(RELEASED).and_then(|line| line.last_micros()));
        let held_until = step.and_then(|(_, index)| history.terms.earlier(*index + 1).next()).map(|term| term.until);
        let loop_wait =
            facts.world.as_ref().map_or(DEFAULT_LOOP_WAIT, |it| it.read_by_leader().config().loop_wait_seconds);
        let waited_seconds = polled_seconds(loop_wait);
        // The candidate can need one more HA loop to notice that the key is free.
        let is_slow = |seconds: f64| (waited_seconds / 2) as f64 <= seconds;
        if released.or_else(|| since_begun(held_until)).is_some_and(is_slow) {
            self.causes.push(
                SlowShutdown
                    .of(self.leader.as_deref())
                    .with("seconds", released.map(|it| it.round() as i64))
                    .with("waited_seconds", waited_seconds),
            );
            self.open = vec![Open { cause: Possible::ShutdownHeldUp, check: Check::Archiver(self.leader.clone()) }];
        }
    }

    /// Neither a response nor a log shows the result. A later table can.
    fn without_result(&mut self, attempt: &Attempt<'_>) {
        match attempt.new_leader().filter(|name| attempt.tried.request.candidate().is_none_or(|it| it == *name)) {
            Some(winner) => (self.outcome, self.winner) = (Outcome::Accepted, Some(winner.to_owned())),
            None => self.ask_for_log(Possible::Unknown, self.leader.clone()),
        }
    }

    /// The log holds the request and nothing that came of it.
    fn unanswered(&mut self, attempt: &Attempt<'_>, history: &History, facts: &Facts<'_>) {
        let answers = rest_api::possible_answers(attempt, history, facts);
        match answers.as_slice() {
            [(202, body)] => {
                self.outcome = Outcome::Accepted;
                (self.http_status, self.answer) = (Some(202), Some(body.clone()));
            }
            [(status, body)] => self.by_rest_api(attempt, *status, body),
            [] => self.ask_for_log(Possible::Unknown, self.leader.clone()),
            [(status, _), others @ ..] => {
                if answers.iter().all(|(status, _)| 400 <= *status) {
                    (self.outcome, self.gate) = (Outcome::Refused, Some(Gate::Api));
                }
                self.http_status = others.iter().all(|(other, _)| other == status).then_some(*status);
                let possible = |(status, body): &(u16, String)| match status {
                    202 => Some(Possible::Scheduled),
                    _ => cause::of_answer(body, attempt).map(Possible::Cause),
                };
                let open = |cause| Open { cause, check: Check::List };
                self.open.extend(answers.iter().filter_map(possible).map(open));
            }
        }
    }
}
