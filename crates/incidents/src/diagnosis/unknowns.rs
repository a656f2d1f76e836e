//! What a diagnosis leaves open beside the state of its cluster.

use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_model::problem::Problem;
use patrolint_model::unknown::Unknown;

use crate::diagnosis::chain::Explanation;
use crate::diagnosis::leader_change::cause::ReasonKind;
use crate::diagnosis::{Action, Diagnosis, Incident, Outcome};

/// The first failure of the state, for a diagnosis without an ongoing incident. `passing` are those that may be part of another one.
pub(crate) fn of_state(
    diagnosis: &Diagnosis,
    snapshot: &Snapshot,
    passing: &[&Problem],
    problems: &[Problem],
) -> Option<Unknown> {
    let cluster = snapshot.clusters.iter().find(|it| it.has_own_state())?;
    // The explanation of a refusal tells what is wrong with its candidate.
    let refused = diagnosis.incidents.last().filter(|it| it.outcome == Outcome::Refused);
    let is_told = |problem: &Problem| {
        refused.is_some_and(|it| it.candidate.iter().all(|name| problem.names().any(|own| own == name)))
    };
    let may_pass = |problem: &Problem| passing.iter().any(|it| std::ptr::eq(*it, problem));
    let lasts = |it: &&Problem| if it.is_broken_now() { !may_pass(it) } else { it.is_malfunction() && !is_told(it) };
    let reason = if let Some(it) = problems.iter().find(lasts) {
        format!("{} ({}); for the fix, run patrolint status on the same input", it.message, it.code)
    } else if let Some(it) = passing.iter().find(|it| it.is_broken_now() || !is_told(it)) {
        format!("{} ({}); run patronictl list again to see whether this lasts", it.message, it.code)
    } else {
        return cluster.rest.keys().find_map(|member| cluster.response_doubt(member));
    };
    Some(Unknown::of_state(reason))
}

/// The last request for a new leader that failed for a reason which the state does not show, unless its cause is gone. A prediction on
/// that state accepts the same request, so it would contradict what really happened.
pub(crate) fn of_request(
    cluster: &ClusterSnapshot,
    incidents: &[Incident],
    explanations: &[Explanation],
) -> Option<Unknown> {
    let mut all = incidents.iter().zip(explanations).enumerate();
    let (_, (request, _)) = all.rfind(|(index, (incident, explanation))| {
        may_have_failed(incident)
            && !is_explained(incident, explanation)
            && !is_settled(cluster, incident, &incidents[index + 1..])
    })?;
    let action = if request.action == Action::Failover { "failover" } else { "switchover" };
    let target = request.candidate.as_ref().map(|name| format!(" to {name}")).unwrap_or_default();
    let reason = if let (Outcome::Unknown, Some(winner), Some(candidate)) =
        (request.outcome, &request.winner, &request.candidate)
    {
        format!("it does not show why {winner} led after the {action}{target}; add the log of {candidate}")
    } else if lacks_response(request) {
        format!("it does not show how the {action}{target} ended; add the whole response, or leave the request out")
    } else {
        format!("it does not show why the {action}{target} failed; run patrolint diagnose on the same input")
    };
    Some(Unknown::of_state(reason))
}

/// Whether a request has failed, or may have.
fn may_have_failed(incident: &Incident) -> bool {
    incident.is_requested()
        && match incident.outcome {
            Outcome::Accepted => false,
            Outcome::Refused | Outcome::Failed => true,
            Outcome::Unknown if lacks_response(incident) => match &incident.candidate {
                Some(candidate) => incident.winner.as_ref() != Some(candidate),
                // A failover without a candidate is one that Patroni began by itself.
                None => incident.winner.is_none() && incident.action == Action::Switchover,
            },
            Outcome::Unknown => true,
        }
}

fn lacks_response(request: &Incident) -> bool {
    request.outcome == Outcome::Unknown && request.http_status.is_none() && request.answer.is_none()
}

/// Whether the cause is known, and other checks tell whether it lasts. No key shows where an address really leads.
fn is_explained(incident: &Incident, explanation: &Explanation) -> bool {
    let is_known = !incident.causes.is_empty()
        || explanation.has_root_cause()
        || explanation.refusal.as_ref().is_some_and(|refusal| !refusal.causes.is_empty());
    is_known && !incident.causes.iter().any(|cause| cause.is(&[ReasonKind::WrongAddress]))
}

/// Whether the change of leader has taken place since, or the candidates' own responses show what a refusal was decided on.
fn is_settled(cluster: &ClusterSnapshot, request: &Incident, later: &[Incident]) -> bool {
    let is_wanted = |leader: &str| match &request.candidate {
        Some(candidate) => candidate == leader,
        None => request.leader.as_ref().is_some_and(|former| former != leader),
    };
    let successes = later.iter().filter(|it| it.outcome == Outcome::Accepted);
    let mut leaders = successes.filter_map(|it| it.winner.as_deref()).chain(cluster.leader());
    let mut candidates = cluster.member_names();
    candidates.retain(|name| match &request.candidate {
        Some(candidate) => candidate == name,
        None => cluster.leader() != Some(name),
    });
    leaders.any(is_wanted)
        || candidates.is_empty()
        || request.outcome == Outcome::Refused && candidates.iter().all(|name| cluster.has_answered(name))
}
