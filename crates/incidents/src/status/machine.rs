//! The status for programs and monitoring systems; `schemas/status.schema.json` describes the JSON.

use serde::Serialize;
use strum::VariantArray as _;

use patrolint_answer::claims::writers::ClaimDocument;
use patrolint_answer::coverage::unknowns::ChecksDocument;
use patrolint_answer::coverage::{CoverageDocument, add_metrics, add_to_service};
use patrolint_answer::format::Format;
use patrolint_answer::monitoring::{Metric, Service, command_label, group_label};
use patrolint_answer::sites::json;
use patrolint_answer::sites::json::SiteDocument;
use patrolint_answer::verdict::writers::AssessmentDocument;
use patrolint_decision::losses::Gap;
use patrolint_evidence::overview::{Known, Topic};
use patrolint_lint::problems::{FindingDocument, VoidedDocument, finding_json, voided_json};
use patrolint_model::condition::HealthQuestion;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::time::format_time;
use patrolint_model::truth::Truth;

use crate::status::{Outlook, Status, fact, words};

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// The state of one cluster.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    cluster: &'a str,
    /// critical: something is broken now.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["ok", "warning", "critical", "undetermined"])))]
    verdict: String,
    assessment: AssessmentDocument,
    summary: String,
    /// When the cluster was read.
    taken_at: Option<String>,
    leader: Option<&'a str>,
    members: Vec<MemberDocument<'a>>,
    condition: ConditionDocument,
    /// What happens if the leader crashes.
    failover: FailoverDocument<'a>,
    /// What happens if a site is lost. Empty unless the members are spread over sites.
    sites: Vec<SiteDocument<'a>>,
    /// What happens in a switchover without a named candidate.
    switchover: SwitchoverDocument<'a>,
    /// The earliest time that the backups can restore. null: the input shows no backup.
    restorable_since: Option<String>,
    /// What bears on the running cluster, the most urgent first.
    findings: Vec<FindingDocument<'a>>,
    /// Ongoing failures that only the logs show, each with code, member, message and help.
    incidents: Vec<VoidedDocument<'a>>,
    /// How many warnings about configuration check would add.
    other_warnings: usize,
    /// What a switchover from the present leader rests on. Empty if there is none.
    claims: Vec<ClaimDocument<'a>>,
    checks: ChecksDocument<'a>,
    coverage: CoverageDocument<'a>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct MemberDocument<'a> {
    name: &'a str,
    /// The site that it reports.
    site: Option<&'a str>,
    host: Option<&'a str>,
    role: Option<&'a str>,
    state: Option<&'a str>,
    lag_bytes: Option<u64>,
    patroni: Option<&'a str>,
    postgresql: Option<&'a str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct FailoverDocument<'a> {
    /// unsafe: Patroni would do it, and the cluster would not work afterwards.
    outlook: Outlook,
    /// The members that can become the leader.
    winners: &'a [String],
    /// The winners that need not catch up or start first.
    eligible_now: Vec<String>,
    can_lose_commits: Option<bool>,
    /// The longest time until the promotion begins.
    downtime_seconds: Option<u64>,
    summary: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct SwitchoverDocument<'a> {
    /// unsafe: Patroni would do it, and the cluster would not work afterwards.
    outlook: Outlook,
    /// The members that can become the leader.
    winners: &'a [String],
    summary: String,
}

/// The answers to the six questions. A yes needs a live run or a capture.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub(crate) struct ConditionDocument {
    /// Does the DCS work?
    dcs: Truth,
    /// Is there exactly one primary, and does it hold the leader key?
    primary: Truth,
    /// Can clients write there?
    writes: Truth,
    /// Does every member run and follow?
    members: Truth,
    /// Has every change that began also ended?
    changes: Truth,
    /// Would the cluster survive the next failure?
    reserve: Truth,
    /// The code of the first problem that says no.
    failure: Option<String>,
    /// The code of the problem that explains it.
    cause: Option<String>,
}

impl ConditionDocument {
    pub(crate) fn of(status: &Status) -> Self {
        let (answer, failure) = (|question| status.answer_to(question), status.condition.failure());
        Self {
            dcs: answer(HealthQuestion::Dcs),
            primary: answer(HealthQuestion::Primary),
            writes: answer(HealthQuestion::Writes),
            members: answer(HealthQuestion::Members),
            changes: answer(HealthQuestion::Changes),
            reserve: answer(HealthQuestion::Reserve),
            cause: failure.as_ref().and_then(|it| Some(it.cause?.code.clone())),
            failure: failure.map(|it| it.headline.code.clone()),
        }
    }
}

/// The status as `schemas/status.schema.json` describes it.
pub fn document(status: &Status) -> Document<'_> {
    let members = status.overview.members.iter().map(|(name, facts)| MemberDocument {
        name,
        site: status.member_sites.get(name).map(String::as_str),
        host: status.hosts.get(name).map(String::as_str),
        role: fact(facts, Topic::Role),
        state: fact(facts, Topic::State),
        lag_bytes: lag_bytes(facts),
        patroni: fact(facts, Topic::Patroni),
        postgresql: status.postgresql(name, facts),
    });
    let downtime = match status.crash.losses.as_ref().map(|losses| &losses.writes) {
        Some(Gap::Failover { seconds, .. }) => u64::try_from(*seconds).ok(),
        _ => None,
    };
    let blocks = |finding: &Problem| {
        let objections = [&status.crash, &status.switchover].into_iter().filter_map(|it| it.objection());
        objections
            .chain(status.broken())
            .any(|it| it.code == finding.code && finding.voids.contains(&(it.guarantee, it.member.clone())))
    };
    Document {
        schema_version: SCHEMA_VERSION,
        cluster: &status.overview.scope,
        verdict: status.assessment().name(),
        assessment: status.assessment().json(),
        summary: words::summary(status),
        taken_at: status.overview.taken_at.map(format_time),
        restorable_since: status.restorable_since.map(format_time),
        leader: status.overview.leader.as_deref(),
        members: members.collect(),
        condition: ConditionDocument::of(status),
        failover: FailoverDocument {
            outlook: Outlook::of(&status.crash),
            winners: &status.crash.evaluation.winners,
            eligible_now: status.crash.eligible_winners(),
            can_lose_commits: status.can_lose_commits(),
            downtime_seconds: downtime,
            summary: words::crash(status),
        },
        sites: json::json(&status.sites),
        switchover: SwitchoverDocument {
            outlook: Outlook::of(&status.switchover),
            winners: &status.switchover.evaluation.winners,
            summary: words::switchover(status),
        },
        findings: status.findings.iter().map(|it| finding_json(it, blocks(it))).collect(),
        incidents: voided_json(&status.incidents),
        other_warnings: status.other_warnings,
        claims: status.claims.json(),
        checks: ChecksDocument::of(&status.coverage),
        coverage: CoverageDocument::of(&status.coverage),
    }
}

/// The status for Nagios or Prometheus.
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
        service.metrics.extend(condition_metrics(status));
        add_metrics(&status.coverage, status.overview.taken_at, &mut service);
    }
    service
}

/// One metric for each of the six questions.
fn condition_metrics(status: &Status) -> impl Iterator<Item = Metric> {
    HealthQuestion::VARIANTS.iter().map(|question| {
        let (name, help) = match question {
            HealthQuestion::Dcs => ("condition_dcs", "Does the DCS work? 0 no, 1 yes, 2 unknown."),
            HealthQuestion::Primary => {
                ("condition_primary", "Is there exactly one primary, with the leader key? 0 no, 1 yes, 2 unknown.")
            }
            HealthQuestion::Writes => ("condition_writes", "Can clients write? 0 no, 1 yes, 2 unknown."),
            HealthQuestion::Members => {
                ("condition_members", "Does every member run and follow? 0 no, 1 yes, 2 unknown.")
            }
            HealthQuestion::Changes => {
                ("condition_changes", "Has every change that began also ended? 0 no, 1 yes, 2 unknown.")
            }
            HealthQuestion::Reserve => {
                ("condition_reserve", "Would the cluster survive the next failure? 0 no, 1 yes, 2 unknown.")
            }
        };
        let value = status.answer_to(*question).known().map_or(2, u64::from);
        Metric { name, help, labels: Vec::new(), value }
    })
}

fn lag_bytes(facts: &[Known]) -> Option<u64> {
    fact(facts, Topic::Lag)?.parse().ok()
}
