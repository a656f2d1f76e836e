//! Takes out the findings that are true, but do not matter for this input. `-v` lists them.

use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::traits::Trait;

use crate::findings::{Judgement, Outcome};
use crate::pages::registry::Registry;
use crate::settings::Settings;

/// A finding that is not reported.
#[derive(Clone, Debug, PartialEq)]
pub struct OmittedFinding {
    /// The finding as it would have been reported.
    pub finding: Problem,
    /// Why it is not.
    pub reason: OmissionReason,
}

/// Why a finding does not matter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OmissionReason {
    /// It matters only before maintenance, and only configuration files are checked.
    OnlyBeforeMaintenance,
    /// It is a note that most correct repositories get.
    Usual,
    /// It is about a dynamic value that every node overrides.
    Overridden,
}

/// Call this after the suppressions, so that a comment or a baseline entry for such a finding does not count as unused.
pub(crate) fn apply(snapshot: &Snapshot, settings: &Settings, judgements: &mut [Judgement]) -> Vec<OmittedFinding> {
    let checks_only_files =
        settings.is_plain_check && settings.selection.select.is_empty() && !snapshot.clusters.iter().any(has_state);
    // The user's severities are applied later. A note that they raise is wanted.
    let registry = settings.has_severities().then(Registry::builtin);
    let is_raised = |problem: &Problem| {
        let rule = registry.as_ref().and_then(|registry| registry.find(&problem.code));
        let severity = rule.and_then(|rule| settings.severity(rule, problem, &snapshot.sources));
        Severity::Note < severity.unwrap_or(problem.severity)
    };
    let reason = |problem: &Problem| {
        if problem.is_overridden {
            return Some(OmissionReason::Overridden);
        }
        if checks_only_files && problem.has(Trait::UsualInRepositories) && !is_raised(problem) {
            return Some(OmissionReason::Usual);
        }
        (checks_only_files && problem.has(Trait::BeforeMaintenance)).then_some(OmissionReason::OnlyBeforeMaintenance)
    };
    let mut omitted = Vec::new();
    for (.., outcome) in judgements {
        let Outcome::Checked(findings) = outcome else { continue };
        findings.retain(|found| {
            let Some(reason) = reason(found) else { return true };
            omitted.push(OmittedFinding { finding: found.clone(), reason });
            false
        });
    }
    omitted
}

fn has_state(cluster: &ClusterSnapshot) -> bool {
    !cluster.member_names().is_empty() || !cluster.probes.sql.is_empty() || !cluster.probes.hosts.is_empty()
}
