//! A diagnosis for programs; `schemas/diagnose.schema.json` describes it.

use serde::Serialize;

use patrolint_decision::prediction::Gate;
use patrolint_decision::refusal::Refusal;
use patrolint_decision::refusal::blocker::Blocker;
use patrolint_evidence::key_changes::KeyChange;
use patrolint_formats::log::{LogLevel, Program, Stamp};
use patrolint_lint::known_bug::KnownBugDocument;
use patrolint_logs::material::{Material, RepeatedError};
use patrolint_logs::timeline::LogEvent;
use patrolint_model::advice::Advice;

use crate::diagnosis::chain::{ChainLink, ClusterName, Explanation, WritesDown};
use crate::diagnosis::refusal::stated_reason;
use crate::diagnosis::report::Report;
use crate::diagnosis::{Action, Evidence, Incident, Outcome, timeline, words};
use crate::status::machine::ConditionDocument;
use crate::ticket::possible_bugs::writers::PossibleBugDocument;

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// The diagnosis as `schemas/diagnose.schema.json` describes it.
pub fn document(report: &Report) -> Document<'_> {
    let diagnosis = &report.diagnosis;
    let material = &diagnosis.material;
    Document {
        schema_version: SCHEMA_VERSION,
        assumed: report.assumed.clone(),
        cluster: diagnosis.scope.as_deref(),
        leader: diagnosis.leader.as_deref(),
        clusters: &report.clusters,
        condition: report.present.as_deref().map(ConditionDocument::of),
        incidents: report
            .explained()
            .map(|(incident, explanation)| incident_document(report, incident, explanation))
            .collect(),
        unexplained: report.unexplained().map(|event| event_document(material, event)).collect(),
        notices: report.notices().map(|event| event_document(material, event)).collect(),
        unknown_lines: material.unknown_lines.map(|(_, count)| count),
        findings: report
            .findings
            .iter()
            .map(|it| FindingDocument { code: &it.code, message: &it.message, help: it.help.as_deref() })
            .collect(),
        possible_bugs: report.possible_bugs.iter().map(PossibleBugDocument::of).collect(),
        errors: material.errors.iter().map(|error| error_document(material, error)).collect(),
        clocks: material.timeline.clock_notes.iter().map(timeline::clock_note).collect(),
        key_changes: &report.key_changes,
        timeline: report
            .has_timeline
            .then(|| material.timeline.events.iter().map(|event| event_document(material, event)).collect()),
    }
}

/// What went wrong, and why.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// The facts of --assume and the other what-if options.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assumed: Vec<String>,
    /// The cluster's scope, if the input names it.
    cluster: Option<&'a str>,
    /// The last leader that the input shows.
    leader: Option<&'a str>,
    /// Present if the input has several clusters. The fields cluster and leader are then null.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    clusters: &'a [ClusterName],
    /// Present if the cluster was observed, live or in a capture. The verdict is then about this, and not about the past.
    #[serde(skip_serializing_if = "Option::is_none")]
    condition: Option<ConditionDocument>,
    /// In order of time.
    incidents: Vec<IncidentDocument<'a>>,
    /// The errors in the logs that no cause explains. `errors` has those of Patroni among them, by meaning.
    unexplained: Vec<EventDocument<'a>>,
    /// Up to three unusual messages that are no errors and belong to no incident.
    notices: Vec<EventDocument<'a>>,
    /// How many lines of the logs were skipped because they are neither known messages nor errors. It is left out if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    unknown_lines: Option<usize>,
    /// The mistakes in settings that `patrolint check` finds in the same input.
    findings: Vec<FindingDocument<'a>>,
    /// The known bugs that fit the words of a ticket whose output shows no failure, the likeliest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    possible_bugs: Vec<PossibleBugDocument<'a>>,
    /// Errors of Patroni that are no incident by themselves, each kind once.
    errors: Vec<ErrorDocument<'a>>,
    /// What was inferred or assumed about time zones and clocks, one sentence each.
    clocks: Vec<String>,
    /// The changes in the DCS that a capture found in the history of etcd, the oldest first. Secrets are masked.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    key_changes: &'a [KeyChange],
    /// With --timeline: the events of all programs and members, in order of time.
    #[serde(skip_serializing_if = "Option::is_none")]
    timeline: Option<Vec<EventDocument<'a>>>,
}

/// A message of a log, or a run of its repetitions. Secrets are masked.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "event"))]
struct EventDocument<'a> {
    file: &'a str,
    /// Of the first occurrence.
    line: usize,
    /// Of the first occurrence, corrected as `clocks` says.
    time: Option<String>,
    /// The member, or else the host.
    node: Option<&'a str>,
    /// The message, in English.
    text: &'a str,
    /// The time of the last occurrence.
    until: Option<String>,
    /// The line has no time, so this is that of the line before it.
    time_is_borrowed: bool,
    count: usize,
    /// The member that wrote it. Null: unknown.
    member: Option<&'a str>,
    /// The host, pod or container that the log names.
    host: Option<&'a str>,
    /// Such as patroni, postgres, pg_rewind or etcd. Null: unknown.
    program: Option<&'a str>,
    /// The tool or the syslog identifier.
    process: Option<&'a str>,
    /// debug, info, warning, error, fatal or panic.
    level: Option<&'static str>,
    /// Its id, such as postgres.password_failed.
    event: Option<&'static str>,
    /// routine, client, state, notice, failure or milestone.
    class: &'static str,
    /// Whether it matches a message in the program's source.
    known: bool,
    /// The language that it was written in, if that is not English.
    language: Option<&'static str>,
    #[cfg_attr(feature = "schemas", schemars(with = "std::collections::BTreeMap<String, String>"))]
    fields: serde_json::Map<String, serde_json::Value>,
    /// DETAIL, HINT and CONTEXT.
    details: &'a [String],
    /// Of its traceback, the root of the chain first.
    exceptions: &'a [String],
    /// The innermost file and function of Patroni in its traceback.
    frame: Option<&'a str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct IncidentDocument<'a> {
    /// When it began, in ISO 8601; without a zone if the input has none.
    time: Option<String>,
    /// When it was seen last, if it went on.
    until: Option<String>,
    /// A requested switchover or failover, or a failover after the leader was lost; a leader that stepped down without a successor; a node
    /// that does not join; an HA loop that fails; a DCS that does not respond; commits that wait.
    action: Action,
    leader: Option<&'a str>,
    /// As requested.
    candidate: Option<&'a str>,
    /// Present if the request names a site instead of a candidate.
    #[serde(skip_serializing_if = "Option::is_none")]
    site: Option<&'a str>,
    /// The member that became the leader.
    winner: Option<&'a str>,
    outcome: Outcome,
    /// The gate that refused.
    gate: Option<Gate>,
    /// Of the REST API's answer.
    http_status: Option<u16>,
    /// Null: the input does not show it.
    cause: Option<String>,
    /// What Patroni itself answered or logged.
    reason: Option<&'a str>,
    /// The lines that prove it.
    evidence: Vec<EvidenceDocument<'a>>,
    nodes: &'a [String],
    /// The bug of Patroni that it is due to.
    known_bug: Option<KnownBugDocument<'a>>,
    ways_out: Vec<String>,
    prevention: Vec<String>,
    /// What the input leaves open, each with the command that settles it.
    open: Vec<OpenDocument>,
    /// What Patroni's decisions show behind a refusal, or behind a leader race without a winner. Null if a log line gives the reason, or if
    /// no facts that fit the input give this answer.
    refusal: Option<RefusalDocument<'a>>,
    /// Why Patroni refused the request or promoted nobody, also where only its log or its response shows that. The kinds access-denied and
    /// dcs-write-failed occur only here.
    reasons: Vec<BlockerDocument<'a>>,
    /// Whether the input shows no end of it.
    ongoing: bool,
    /// Present if the winner has the leader key, but the logs do not show the end of its promotion, which can still fail.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    promoting: bool,
    /// The root causes, and then their effects in order of time. It begins with a symptom if the cause is not found.
    chain: Vec<LinkDocument<'a>>,
    /// Downtime, data loss, split-brain, lost redundancy.
    impact: &'a [String],
    /// The bounds of the time without writes; null if no such outage is claimed. max_seconds is null if the logs show no end, or no start.
    writes_down: Option<WritesDown>,
    /// At most this much WAL of the former primary never reached its successor; null if the logs do not show it.
    lost_wal_bytes: Option<u64>,
    /// If the cause is not known: up to three messages that are new at the onset.
    leads: Vec<EvidenceDocument<'a>>,
    /// If the cause is not known: the last change of a setting before the onset.
    last_change: Option<EvidenceDocument<'a>>,
    /// The scope of its cluster, if the input shows it.
    cluster: Option<&'a str>,
    /// What the cause pages advise now, the least destructive first.
    fixes: Vec<AdviceDocument<'a>>,
    /// If the cause is not found: the commands that fetch what is missing.
    commands: &'a [String],
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct RefusalDocument<'a> {
    /// What blocks whatever the missing facts are.
    causes: Vec<BlockerDocument<'a>>,
    /// What remains possible, the likeliest first. Empty if the causes explain the answer.
    candidates: Vec<BlockerDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "blocker"))]
struct BlockerDocument<'a> {
    /// One of nofailover, unreachable, not-running, watchdog, lag, timeline, not-sync, nosync, no-sync-standby, quorum, known-bug,
    /// wrong-leader, no-leader, no-such-member, already-leader, no-other-member, paused, request, outranked, primary-alive,
    /// not-in-failsafe, loop-fails, leader-key, address, promotion, slow-shutdown, leader-busy. More may be added.
    kind: &'static str,
    member: Option<&'a str>,
}

impl<'a> RefusalDocument<'a> {
    fn of(refusal: &'a Refusal) -> Self {
        let document =
            |blocker: &'a Blocker| BlockerDocument { kind: blocker.kind.name(), member: blocker.member.as_deref() };
        Self {
            causes: refusal.causes.iter().map(document).collect(),
            candidates: refusal.candidates.iter().map(document).collect(),
        }
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct LinkDocument<'a> {
    /// Of its page; `patrolint explain CODE` prints that.
    code: &'a str,
    slug: &'a str,
    message: &'a str,
    member: Option<&'a str>,
    time: Option<String>,
    until: Option<String>,
    /// root; proved, by one message or a shared pid, slot or setting; or likely, by member and time.
    link: &'static str,
    /// It belongs to the incident, but does not follow from a root cause.
    concurrent: bool,
    /// It says what failed, and not why.
    symptom: bool,
    ongoing: bool,
    evidence: Option<EvidenceDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct AdviceDocument<'a> {
    text: &'a str,
    /// A shell command.
    run: Option<&'a str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct FindingDocument<'a> {
    code: &'a str,
    message: &'a str,
    help: Option<&'a str>,
}

/// A line of the input; secrets are masked, and … stands for parts of an answer that do not count.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "line"))]
struct EvidenceDocument<'a> {
    file: &'a str,
    line: usize,
    /// Null: the line is no log's.
    time: Option<String>,
    /// The member that wrote it.
    node: Option<&'a str>,
    text: &'a str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ErrorDocument<'a> {
    file: &'a str,
    /// Of the first one.
    line: usize,
    text: &'a str,
    count: usize,
    meaning: &'a str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct OpenDocument {
    cause: String,
    check: String,
}

fn error_document<'a>(material: &'a Material, error: &'a RepeatedError) -> ErrorDocument<'a> {
    ErrorDocument {
        file: &material.files[error.place.file],
        line: error.place.line,
        text: &error.text,
        count: error.count,
        meaning: error.meaning,
    }
}

fn event_document<'a>(material: &'a Material, event: &'a LogEvent) -> EventDocument<'a> {
    let mut fields = serde_json::Map::new();
    for (name, text) in event.fields.iter().filter(|(name, _)| !name.is_empty()) {
        fields.entry(*name).or_insert_with(|| text.as_str().into());
    }
    EventDocument {
        file: &material.files[event.place.file],
        line: event.place.line,
        time: event.time.map(Stamp::iso),
        node: event.writer(),
        text: &event.text,
        until: event.until.map(Stamp::iso),
        time_is_borrowed: event.is_time_borrowed,
        count: event.count,
        member: event.member.as_deref(),
        host: event.host.as_deref(),
        program: event
            .process
            .as_deref()
            .filter(|_| event.program == Some(Program::Postgres))
            .or(event.program.map(Program::name)),
        process: event.process.as_deref(),
        level: event.level.map(LogLevel::name),
        event: event.id,
        class: event.class.name(),
        known: event.is_known,
        language: event.language,
        fields,
        details: &event.details,
        exceptions: &event.exceptions,
        frame: event.frame.as_deref(),
    }
}

fn incident_document<'a>(
    report: &'a Report,
    incident: &'a Incident,
    explanation: &'a Explanation,
) -> IncidentDocument<'a> {
    let diagnosis = &report.diagnosis;
    let scope = report.scope_of(explanation);
    let evidence = |Evidence { place, time, node, text }: &'a Evidence| EvidenceDocument {
        file: &diagnosis.material.files[place.file],
        line: place.line,
        time: time.map(Stamp::iso),
        node: node.as_deref(),
        text,
    };
    let link = |link: &'a ChainLink| LinkDocument {
        code: &link.code,
        slug: &link.slug,
        message: &link.message,
        member: link.member.as_deref(),
        time: link.time.map(Stamp::iso),
        until: link.until.map(Stamp::iso),
        link: link.strength.name(),
        concurrent: link.is_concurrent,
        symptom: link.is_symptom,
        ongoing: link.is_ongoing,
        evidence: link.evidence.as_ref().map(evidence),
    };
    let own_causes = Some(words::causes(incident, explanation).join(" ")).filter(|causes| !causes.is_empty());
    let mut causes: Vec<String> = explanation.chain.iter().map(|link| link.message.clone()).collect();
    match own_causes {
        Some(own) if words::is_race_first(incident) && !causes.is_empty() => causes.insert(0, own),
        own => causes.extend(own),
    }
    // When it is over, all that is left to do is to prevent it.
    let advice = explanation.fixes.iter().chain(explanation.prevention.iter().filter(|_| !explanation.is_ongoing));
    let ways = words::ways_out(incident, explanation, &report.target_of(explanation)).into_iter();
    let advice = advice.map(Advice::in_one_line);
    let ways_out =
        if words::is_race_first(incident) { ways.chain(advice).collect() } else { advice.chain(ways).collect() };
    let candidates = explanation.candidates.iter().map(|it| OpenDocument {
        cause: format!("{} ({})", it.title, it.code),
        check: explanation.commands.join("; "),
    });
    let open = words::open_questions(incident, explanation, &report.target_of(explanation)).into_iter();
    let open = open.map(|(cause, inquiry)| OpenDocument { cause, check: inquiry.in_one_line() });
    IncidentDocument {
        time: incident.time.map(Stamp::iso),
        until: incident.until.map(Stamp::iso),
        action: incident.action,
        leader: incident.leader.as_deref(),
        candidate: incident.candidate.as_deref(),
        site: incident.site.as_deref(),
        winner: incident.winner.as_deref(),
        outcome: incident.outcome,
        gate: incident.gate,
        http_status: incident.http_status,
        cause: Some(causes.join(" ")).filter(|causes| !causes.is_empty()),
        reason: incident.reason.as_deref(),
        evidence: incident.evidence.iter().map(evidence).collect(),
        nodes: &incident.nodes,
        known_bug: report.bug_of(incident).map(|(bug, rule)| KnownBugDocument::of(bug, rule)),
        ways_out,
        prevention: explanation
            .prevention
            .iter()
            .map(Advice::in_one_line)
            .chain(words::prevention(incident, explanation))
            .collect(),
        open: candidates.chain(open).collect(),
        refusal: explanation.refusal.as_deref().map(RefusalDocument::of),
        reasons: incident
            .causes
            .iter()
            .filter_map(|cause| stated_reason(cause, incident, &diagnosis.material))
            .map(|(kind, member)| BlockerDocument { kind, member })
            .collect(),
        ongoing: explanation.is_ongoing,
        promoting: explanation.is_promoting,
        chain: explanation.chain.iter().map(link).collect(),
        impact: &explanation.impact,
        cluster: scope,
        lost_wal_bytes: explanation.lost_wal_bytes,
        leads: explanation.leads.iter().map(evidence).collect(),
        last_change: explanation.last_change.as_ref().map(evidence),
        writes_down: explanation.writes_down,
        fixes: explanation.fixes.iter().map(|it| AdviceDocument { text: &it.text, run: it.run.as_deref() }).collect(),
        commands: &explanation.commands,
    }
}
