//! The findings that a diagnosis lists beside its incidents.

use patrolint_lint::pages::registry::Registry;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::traits::Trait;

/// The findings on settings that Patroni or PostgreSQL refuses or ignores. They can be why somebody wrote a ticket, without any error in a log.
pub(crate) fn mistakes_in_settings(registry: &Registry, findings: &[Problem]) -> Vec<Problem> {
    const GROUPS: [&str; 6] = ["schema", "yaml", "parameters", "environment", "bootstrap", "timing"];
    const MAX_FINDINGS: usize = 20;
    // A pending restart is no mistake, and a restart can take down the last member that runs. Cause pages say when it is safe.
    let is_mistake = |finding: &&Problem| {
        Severity::Note < finding.severity
            && !finding.has(Trait::Pending)
            && registry.find(&finding.code).is_some_and(|rule| GROUPS.contains(&rule.group()))
    };
    let mut messages = std::collections::HashSet::new();
    findings
        .iter()
        .filter(is_mistake)
        .filter(|finding| messages.insert(&finding.message))
        .take(MAX_FINDINGS)
        .cloned()
        .collect()
}
