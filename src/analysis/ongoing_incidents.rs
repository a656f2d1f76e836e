//! Searches the ends of the logs for incidents that have not ended, so that no answer is an all-clear beside one.

use std::cell::LazyCell;

use crate::analysis::Analysis;
use crate::diagnosis::Diagnosis;
use crate::diagnosis::chain::Explanation;
use crate::diagnosis::facts::Facts;
use crate::diagnosis::session::Session;
use crate::diagnosis::ticket::Ticket;
use crate::evidence::Snapshot;
use crate::evidence::coverage::{CoverageGap, GapKind};
use crate::evidence::node::Given;
use crate::model::guarantee::{Guarantee, VoidedGuarantee};
use crate::rules;
use crate::rules::causes::{self, pages::CausePages};
use crate::rules::registry::Registry;
use crate::rules::settings::Settings;
use crate::words::diagnosis::subject;

/// Replaces the logs of each cluster with the ongoing incidents in them.
pub(super) fn find(snapshot: &mut Snapshot, given: Given) {
    for index in 0..snapshot.clusters.len() {
        let Some(logs) = snapshot.clusters[index].log_ends.take() else { continue };
        let cluster = &snapshot.clusters[index];
        let facts = Facts::collect(Some(cluster), &logs.entries, &snapshot.mentioned_releases, given);
        let (mut diagnosis, _) = Diagnosis::of(*logs, Session::of(Vec::new()), &facts);
        let found =
            causes::explain(&mut diagnosis, &CausePages::builtin(), snapshot, &[], &[], &Ticket::default(), given);
        let voided = LazyCell::new(|| match snapshot.clusters.len() {
            1 => rules::voided(&Registry::builtin(), rules::Input { snapshot, given, settings: &Settings::default() }),
            _ => Vec::new(),
        });
        let mut gaps = Vec::new();
        for (incident, explanation) in diagnosis.incidents.iter().zip(&found.explanations) {
            // The rules report what the state alone shows.
            let is_logged = incident.time.is_some() || explanation.chain.iter().any(|link| link.time.is_some());
            if is_logged && explanation.is_harming() && !is_shown_by_state(explanation, &voided) {
                let what = explanation
                    .chain
                    .first()
                    .map_or_else(|| subject(incident, explanation), |link| link.message.clone());
                let reason = format!("{what} To see more, run patrolint diagnose on the same input.");
                gaps.push(CoverageGap::new(
                    format!("the logs of {}", cluster.name()),
                    GapKind::OngoingIncident,
                    reason,
                ));
            }
        }
        gaps.dedup();
        drop(voided);
        snapshot.clusters[index].ongoing_incidents = gaps;
    }
}

/// Whether the rules already report a failure of the whole cluster, or of a member in this incident. The answers then take it into
/// account, and a gap would only block the plan that repairs it.
fn is_shown_by_state(explanation: &Explanation, voided: &[VoidedGuarantee]) -> bool {
    let members: Vec<&String> = explanation.chain.iter().flat_map(|link| &link.member).collect();
    // An incident of the DCS names no member, and the rules report it as the loss of automatic failover.
    let is_of_dcs =
        |it: &VoidedGuarantee| members.is_empty() && it.is_error && it.guarantee == Guarantee::AutomaticFailover;
    let mut failures = voided.iter().filter(|it| it.is_broken_now() || is_of_dcs(it));
    failures.any(|it| members.is_empty() || it.member.as_ref().is_none_or(|member| members.contains(&member)))
}

impl Analysis {
    /// For a report that has a chapter on the incidents, which are then no gap.
    pub(crate) fn without_ongoing_incidents(mut self) -> Self {
        self.snapshot.clusters.iter_mut().for_each(|cluster| cluster.ongoing_incidents.clear());
        self
    }
}
