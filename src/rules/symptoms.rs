//! Findings that show a failure which lasts, for a diagnosis without logs.

use crate::diagnosis::Action;
use crate::diagnosis::state::Symptom;
use crate::model::guarantee::Guarantee;
use crate::rules::finding::Severity;
use crate::rules::problem::DescribedProblem;
use crate::rules::registry::Registry;
use crate::rules::traits::Trait;

/// The warnings and errors of the rules whose pages name an `incident`, and the findings that show that writes have stopped.
pub fn symptoms(registry: &Registry, findings: Vec<DescribedProblem>) -> Vec<Symptom> {
    let symptom = |DescribedProblem { problem, finding }| {
        let stops_writes = || problem.voids.iter().any(|(it, _)| *it == Guarantee::Writes);
        let incident = registry.find(&finding.code)?.page().incident.as_deref();
        let action = match incident.or_else(|| stops_writes().then_some("write"))? {
            "failover" => Action::Failover,
            "join" => Action::Join,
            "loop" => Action::Loop,
            "outage" => Action::Outage,
            _ => Action::Write,
        };
        Some(Symptom {
            action,
            is_broken_now: problem.is_broken_now(),
            names: problem.member.iter().chain(&problem.subject).cloned().collect(),
            span: finding.span(),
            code: finding.code,
            message: finding.message,
            help: finding.help,
        })
    };
    findings.into_iter().filter(|finding| Severity::Note < finding.severity).filter_map(symptom).collect()
}

/// The findings on settings that Patroni or PostgreSQL refuses or ignores. They can be why somebody wrote a ticket, without any error in a log.
pub fn mistakes_in_settings(registry: &Registry, findings: &[DescribedProblem]) -> Vec<DescribedProblem> {
    const GROUPS: [&str; 6] = ["schema", "yaml", "parameters", "environment", "bootstrap", "timing"];
    const MAX_FINDINGS: usize = 20;
    // A pending restart is no mistake, and a restart can take down the last member that runs. Cause pages say when it is safe.
    let is_mistake = |finding: &&DescribedProblem| {
        Severity::Note < finding.severity
            && !finding.problem.has(Trait::Pending)
            && registry.find(&finding.code).is_some_and(|rule| GROUPS.contains(&rule.group()))
    };
    let mut messages = std::collections::HashSet::new();
    findings
        .iter()
        .filter(is_mistake)
        .filter(|finding| messages.insert(&finding.message))
        .take(MAX_FINDINGS)
        .map(|finding| {
            let mut finding = finding.clone();
            finding.help = finding.help.take().map(as_instruction);
            finding
        })
        .collect()
}

/// A diagnosis prints the help after "To correct it,", where a question does not fit.
fn as_instruction(help: String) -> String {
    match help.strip_prefix("did you mean ").and_then(|rest| rest.split_once('?')) {
        Some((meant, _)) => format!("write {meant} if that is what you meant"),
        None => help,
    }
}
