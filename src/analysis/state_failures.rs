//! The failures that a table, a dump or a response shows. Whatever the logs tell of, each is an incident or prevents an all-clear.

use crate::diagnosis::chain::Explanation;
use crate::diagnosis::state::Symptom;
use crate::diagnosis::{Action, Diagnosis, Incident, Outcome};
use crate::evidence::{ClusterSnapshot, Dcs, ReadFrom, Snapshot};
use crate::model::gap::{CoverageGap, GapKind, STATE};
use crate::parse::forms::content::ViewKind;
use crate::rules::problem::DescribedProblem;

/// If the logs end in a failure and do not show whether it lasts, the same kind of failure in the state shows that it does.
pub(super) fn confirm(
    incidents: &[Incident],
    explanations: &mut [Explanation],
    snapshot: &Snapshot,
    symptoms: &[Symptom],
) {
    if !snapshot.clusters.iter().any(has_own_state) {
        return;
    }
    for (incident, explanation) in
        incidents.iter().zip(explanations).filter(|(_, it)| it.is_unconfirmed && it.is_latest)
    {
        let is_same = |it: &Symptom| {
            let is_of_member = it.action != Action::Join || it.names.iter().any(|name| incident.nodes.contains(name));
            let is_its_outage = it.action == Action::Write && explanation.lacks_primary;
            it.is_broken_now && (it.action == incident.action && is_of_member || is_its_outage)
        };
        if incident.is_failing() && symptoms.iter().any(is_same) {
            (explanation.is_ongoing, explanation.is_unconfirmed) = (true, false);
        }
    }
}

/// The failures that last, and those that can be part of another incident. `None`: the state is only what the logs show.
pub(super) fn split(
    diagnosis: &Diagnosis,
    explanations: &[Explanation],
    snapshot: &Snapshot,
    mut symptoms: Vec<Symptom>,
) -> (Option<Vec<Symptom>>, Vec<Symptom>) {
    let is_harmed = explanations.iter().any(Explanation::is_harming);
    let says_more = |cluster: &ClusterSnapshot| {
        diagnosis.incidents.is_empty() || !has_keys_of_logs(cluster) || !is_harmed && has_own_state(cluster)
    };
    if !snapshot.clusters.iter().any(says_more) {
        return (None, Vec::new());
    }
    // A table has no time. patronictl prints one at the end of a switchover, while the former leader still starts.
    let is_table =
        matches!(&snapshot.clusters[..], [cluster] if cluster.dcs.as_ref().is_some_and(Dcs::is_list_of_members));
    let moves_members = |(incident, it): (&Incident, &Explanation)| {
        incident.action != Action::Join && (incident.is_requested() || incident.winner.is_some() || it.is_harming())
    };
    let may_be_starting = is_table && diagnosis.incidents.iter().zip(explanations).any(moves_members);
    let passing = symptoms.extract_if(.., |it| may_be_starting && it.action == Action::Join && !it.is_broken_now);
    let passing = passing.collect();
    (Some(symptoms), passing)
}

/// The first failure of the state, for a diagnosis without an ongoing incident.
pub(super) fn doubt(
    diagnosis: &Diagnosis,
    snapshot: &Snapshot,
    passing: &[Symptom],
    problems: &[DescribedProblem],
) -> Option<CoverageGap> {
    let cluster = snapshot.clusters.iter().find(|it| has_own_state(it))?;
    // The explanation of a refusal tells what is wrong with its candidate.
    let refused = diagnosis.incidents.last().filter(|it| it.outcome == Outcome::Refused);
    let is_told = |names: &[String]| refused.is_some_and(|it| it.candidate.iter().all(|name| names.contains(name)));
    let is_lasting = |it: &&DescribedProblem| {
        it.problem.is_broken_now() || it.is_malfunction() && !is_told(it.problem.member.as_slice())
    };
    let reason = if let Some(it) = problems.iter().find(is_lasting) {
        format!("{} ({}); for the fix, run patrolint status on the same input", it.message, it.code)
    } else if let Some(Symptom { message, code, .. }) = passing.iter().find(|it| !is_told(&it.names)) {
        format!("{message} ({code}); run patronictl list again to see whether this lasts")
    } else {
        return cluster.rest.keys().find_map(|member| cluster.response_doubt(member));
    };
    Some(CoverageGap::new(STATE, GapKind::Unexplained, reason))
}

fn has_keys_of_logs(cluster: &ClusterSnapshot) -> bool {
    cluster.dcs.as_ref().is_some_and(|dcs| dcs.read_from.contains(&ReadFrom::View(ViewKind::Log)))
}

/// Whether anything but the logs shows its members.
fn has_own_state(cluster: &ClusterSnapshot) -> bool {
    cluster.dcs.as_ref().is_some_and(|dcs| dcs.is_list_of_members() || dcs.read_from.contains(&ReadFrom::Dump))
        || cluster.rest.keys().any(|member| !cluster.logged_answers.contains(member))
        || !cluster.probes.sql.is_empty()
}
