//! The status for programs and monitoring systems; `schemas/status.schema.json` describes the JSON.

use serde_json::{Value, json};

use crate::decision::losses::Gap;
use crate::evidence::overview::{Known, Topic};
use crate::model::time::format_time;
use crate::report::coverage::{add_metrics, add_to_service, coverage_json};
use crate::report::format::Format;
use crate::report::monitoring::{Metric, Service, command_label, group_label};
use crate::report::readiness::finding_json;
use crate::report::status::{Outlook, Status, fact, words};
use crate::report::voided;
use crate::rules::finding::Severity;
use crate::rules::problem::DescribedProblem;

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

pub fn json(status: &Status) -> Value {
    let member = |(name, facts): (&String, &Vec<Known>)| {
        json!({
            "name": name,
            "host": status.hosts.get(name),
            "role": fact(facts, Topic::Role),
            "state": fact(facts, Topic::State),
            "lag_bytes": lag_bytes(facts),
            "patroni": fact(facts, Topic::Patroni),
            "postgresql": status.postgresql(name, facts),
        })
    };
    let downtime = match status.crash.losses.as_ref().map(|losses| &losses.writes) {
        Some(Gap::Failover { seconds, .. }) => u64::try_from(*seconds).ok(),
        _ => None,
    };
    let blocks = |finding: &DescribedProblem| {
        let objections = [&status.crash, &status.switchover].into_iter().filter_map(|it| it.objection());
        objections
            .chain(status.broken())
            .any(|it| it.code == finding.code && finding.problem.voids.contains(&(it.guarantee, it.member.clone())))
    };
    json!({
        "schema_version": SCHEMA_VERSION,
        "cluster": status.overview.scope,
        "verdict": status.assessment().name(),
        "assessment": status.assessment().json(),
        "summary": words::summary(status),
        "taken_at": status.overview.taken_at.map(format_time),
        "leader": status.overview.leader,
        "members": status.overview.members.iter().map(member).collect::<Value>(),
        "failover": {
            "outlook": Outlook::of(&status.crash).name(),
            "winners": status.crash.evaluation.winners,
            "eligible_now": status.crash.eligible_winners(),
            "can_lose_commits": status.can_lose_commits(),
            "downtime_seconds": downtime,
            "summary": words::crash(status),
        },
        "switchover": {
            "outlook": Outlook::of(&status.switchover).name(),
            "winners": status.switchover.evaluation.winners,
            "summary": words::switchover(status),
        },
        "findings": status.findings.iter().map(|it| finding_json(it, blocks(it))).collect::<Value>(),
        "incidents": voided::json(&status.incidents),
        "other_warnings": status.other_warnings,
        "claims": status.readiness.claims.json(),
        "checks": status.readiness.json(),
        "coverage": coverage_json(&status.coverage),
    })
}

pub fn service(status: &Status, format: Format) -> Service {
    let metric = |name, help, labels, value| Metric { name, help, labels, value };
    let works = |prediction| u64::from(Outlook::of(prediction) == Outlook::Works);
    let mut metrics = vec![
        metric(
            "failover_ready",
            "1 if a crash of the leader leads to a working cluster.",
            vec![],
            works(&status.crash),
        ),
        metric("switchover_ready", "1 if a switchover leads to a working cluster.", vec![], works(&status.switchover)),
    ];
    metrics.extend([Severity::Error, Severity::Warning].map(|severity| {
        let count = status.findings.iter().filter(|finding| finding.severity == severity).count();
        metric("findings", "Findings by severity.", vec![("severity", severity.name().to_owned())], count as u64)
    }));
    metrics.extend(status.overview.members.iter().filter_map(|(name, facts)| {
        let help = "How far a member is behind the leader, in bytes of WAL.";
        Some(metric("member_lag_bytes", help, vec![("member", name.clone())], lag_bytes(facts)?))
    }));
    let mut service = Service {
        scope: status.overview.scope.clone(),
        labels: [command_label("status"), group_label(status.group)].concat(),
        state: status.state(),
        summary: words::summary(status),
        details: status.findings.iter().map(|it| format!("{} {}: {}", it.code, it.slug, it.message)).collect(),
        metrics,
    };
    service.details.extend(status.incidents.iter().map(|it| format!("{}: {}", it.code, it.message)));
    add_to_service(&status.coverage, &mut service);
    if format == Format::Prometheus {
        add_metrics(&status.coverage, status.overview.taken_at, &mut service);
    }
    service
}

fn lag_bytes(facts: &[Known]) -> Option<u64> {
    fact(facts, Topic::Lag)?.parse().ok()
}
