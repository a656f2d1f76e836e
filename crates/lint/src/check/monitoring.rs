//! `check` for monitoring systems.

use std::collections::BTreeMap;

use patrolint_answer::monitoring::{Metric, Service, command_label};
use patrolint_answer::verdict::codes::State;
use patrolint_model::severity::Severity;

use crate::check::Report;

/// The counts of findings.
pub fn service(report: &Report<'_>, state: State) -> Service {
    let counts =
        [Severity::Error, Severity::Warning, Severity::Note].map(|severity| (severity.name(), report.count(severity)));
    let [(_, errors), (_, warnings), (_, notes)] = counts;
    let mut scopes: Vec<&str> = report.snapshot.clusters.iter().map(|cluster| cluster.scope.as_str()).collect();
    scopes.dedup();
    let bad = report.listed().iter().filter(|finding| finding.severity != Severity::Note);
    let details = bad.map(|finding| format!("{} {}: {}", finding.code, finding.slug, finding.message));
    let mut by_rule: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    for finding in report.listed() {
        *by_rule.entry((&finding.code, &finding.slug)).or_default() += 1;
    }
    let by_severity = counts.iter().map(|(name, count)| Metric {
        name: "findings",
        help: "Findings by severity.",
        labels: vec![("severity", (*name).to_owned())],
        value: *count as u64,
    });
    let by_rule = by_rule.into_iter().map(|((code, slug), count)| Metric {
        name: "rule_findings",
        help: "Findings by rule.",
        labels: vec![("code", code.to_owned()), ("slug", slug.to_owned())],
        value: count,
    });
    let unjudged = Metric {
        name: "rules_unjudged",
        help: "Rules that were skipped because input is missing.",
        labels: Vec::new(),
        value: report.unknown.len() as u64,
    };
    Service {
        scope: scopes.join(","),
        labels: command_label("check"),
        state,
        summary: format!("errors: {errors}, warnings: {warnings}, notes: {notes}"),
        details: details.collect(),
        metrics: by_severity.chain([unjudged]).chain(by_rule).collect(),
    }
}
