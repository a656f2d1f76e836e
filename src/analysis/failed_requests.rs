//! Requests for a new leader that failed for a reason which the state of the cluster does not show.
//!
//! A prediction on that state accepts the same request, so it would contradict what really happened.

use crate::diagnosis::cause::Cause;
use crate::diagnosis::chain::Explanation;
use crate::diagnosis::refusal::{RefusedRequest, Search, explain_on};
use crate::diagnosis::{Action, Diagnosis, Incident, Outcome};
use crate::evidence::node::Given;
use crate::evidence::{ClusterSnapshot, Snapshot};
use crate::model::gap::{CoverageGap, GapKind, STATE};

/// Asks the decision model about the requests of one cluster, and returns the gap if one of them stays unexplained.
///
/// What the user states can be the missing reason, or a change that did not exist when the request was made. So both states are tried.
pub(super) fn explain(
    mut diagnosis: Diagnosis,
    mut explanations: Vec<Explanation>,
    requests: &[RefusedRequest],
    snapshot: &Snapshot,
    index: usize,
    given: Given,
) -> Option<CoverageGap> {
    diagnosis.incidents.iter().any(may_have_failed).then_some(())?;
    let stated = &snapshot.clusters[index];
    let recorded = snapshot.before_assumptions.as_deref().unwrap_or(stated);
    let mut doubt_on = |cluster: &ClusterSnapshot, given| {
        let search = Search { cluster: Some(cluster), mentioned: &snapshot.mentioned_releases, given };
        explain_on(&mut diagnosis, &mut explanations, requests, search);
        doubt(cluster, &diagnosis.incidents, &explanations)
    };
    let gap = doubt_on(recorded, Given::default())?;
    if given.patroni.is_none() && stated.assumed.is_empty() { Some(gap) } else { doubt_on(stated, given) }
}

/// The gap for the last such request, unless the input shows that its cause is gone.
pub(super) fn doubt(
    cluster: &ClusterSnapshot,
    incidents: &[Incident],
    explanations: &[Explanation],
) -> Option<CoverageGap> {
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
    Some(CoverageGap::new(STATE, GapKind::Unexplained, reason))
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
    is_known && !incident.causes.iter().any(|cause| matches!(cause, Cause::AddressLeadsElsewhere { .. }))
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
