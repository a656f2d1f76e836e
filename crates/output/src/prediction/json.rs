//! A prediction for programs; `schemas/predict.schema.json` describes it.

use serde::Serialize;

use patrolint_answer::prediction::gate::Count;
use patrolint_answer::prediction::{
    event as event_words, gate as gate_words, losses as losses_words, simulation, ways as ways_words, words,
};
use patrolint_decision::losses::{Commits, Gap, Losses};
use patrolint_decision::prediction::event::Event;
use patrolint_decision::prediction::open::Dependency;
use patrolint_decision::prediction::seen::Seen;
use patrolint_decision::prediction::shutdown::LockIsFree;
use patrolint_decision::prediction::trace::Trace;
use patrolint_decision::prediction::{Gate, GateReport, GateVerdict, LogLine, Question, Verdict, Via};
use patrolint_lint::known_bug::KnownBugDocument;
use patrolint_lint::problems::{VoidedDocument, voided_json};

use crate::prediction::Report;

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// What Patroni would do.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// The request.
    question: Asked<'a>,
    /// The cluster's scope.
    cluster: &'a str,
    /// The present leader.
    leader: Option<&'a str>,
    verdict: Verdict,
    /// The first gate on the way that refuses; null when none does or the verdict is depends.
    gate: Option<Gate>,
    /// What the client of the REST API gets; null when no request gets there, nothing is answered, or the verdict is depends.
    http_status: Option<u16>,
    /// Body of that answer; null when it depends on which of several winners is first.
    http_body: Option<&'a str>,
    /// Who may take the leader lock, empty if nobody.
    winners: &'a [String],
    /// The winners that need not catch up or start first.
    eligible_now: Vec<String>,
    /// The replicas that lag too much now, and could win once they have caught up.
    catching_up: &'a [String],
    /// Every gate judged on its own, also behind one that refuses; when the verdict is depends, with what the input holds.
    gates: Vec<GateDocument<'a>>,
    /// When the leader gives the lock away, if it steps down for the request; null if it does not.
    shutdown: Option<ShutdownDocument<'a>>,
    /// What it costs; null if the verdict is depends, a request is refused, or there are more than 63 members.
    losses: Option<LossesDocument<'a>>,
    /// The smallest set of missing facts that decides, when the verdict is depends.
    depends_on: Vec<DependencyDocument>,
    assumptions: Vec<AssumptionDocument>,
    /// The bug of Patroni that makes it refuse.
    known_bug: Option<KnownBugDocument<'a>>,
    /// Ways out, the safest first, each predicted on the same snapshot.
    ways: Vec<WayDocument<'a>>,
    remarks: Vec<String>,
    /// Patroni would do it, but all commits block afterwards, or a finding shows that the cluster does not work. The exit code is then 1.
    is_unsafe: bool,
    /// The findings that bear on this answer.
    voided: Vec<VoidedDocument<'a>>,
    /// What the input held.
    seen: Vec<String>,
    /// With --trace: one simulated course.
    #[serde(skip_serializing_if = "Option::is_none")]
    trace: Option<TraceDocument<'a>>,
}

#[derive(Default, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct Asked<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["switchover", "failover", "crash", "shutdown", "restart", "partition", "dcs-outage"])))]
    action: &'static str,
    /// What fails on the nodes of a crash; null: Patroni and PostgreSQL, with the host or without it.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["host", "patroni", "postgres", "freeze", null])))]
    what: Option<&'static str>,
    /// How long the DCS is out of reach; null: longer than any timeout, or no such question.
    outage_seconds: Option<i128>,
    leader: Option<&'a str>,
    candidate: Option<&'a str>,
    /// The site in which the new leader is to be.
    #[serde(skip_serializing_if = "Option::is_none")]
    site: Option<&'a str>,
    scheduled_at: Option<&'a str>,
    via: Option<Via>,
    /// The nodes to which it happens; empty: the leader.
    nodes: &'a [String],
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "gate"))]
struct GateDocument<'a> {
    gate: Gate,
    /// Where it runs; null for patronictl and the race.
    node: Option<&'a str>,
    /// The release that it was judged with.
    patroni_version: Option<String>,
    verdict: GateVerdict,
    /// Whether the request gets here.
    reached: bool,
    because: String,
    /// Patroni's own message to the caller.
    message: Option<String>,
    reasons: Vec<String>,
    /// How the leader counts votes, with the running total; the last line holds what is needed.
    counting: Vec<CountDocument>,
    /// What Patroni writes to its log at this gate.
    log_lines: Vec<LogLineDocument>,
    racers: Vec<RacerDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct CountDocument {
    what: String,
    adds: Option<i128>,
    total: Option<i128>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct LogLineDocument {
    node: String,
    #[cfg_attr(feature = "schemas", schemars(with = "patrolint_decision::step::Level"))]
    level: &'static str,
    text: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct RacerDocument<'a> {
    node: &'a str,
    patroni_version: String,
    takes_lock: bool,
    reasons: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ShutdownDocument<'a> {
    /// The leader.
    node: &'a str,
    patroni_version: String,
    /// While PostgreSQL still shuts down, rather than once it has stopped; null if undetermined.
    gives_lock_away_early: Option<bool>,
    because: String,
    /// What it writes to its log meanwhile.
    log_lines: Vec<LogLineDocument>,
}

/// What a change of the leader costs.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "losses"))]
struct LossesDocument<'a> {
    /// Whether acknowledged commits can be lost: kept (no), kept_by_shutdown (no, if the new leader receives the rest of the WAL while the
    /// old one shuts down), kept_unless_shrunk (no, unless the quorum has shrunk since the members fell behind), at_risk (yes), elsewhere
    /// (a standby cluster makes none).
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["kept", "kept_by_shutdown", "kept_unless_shrunk", "at_risk", "elsewhere"])))]
    commits: &'static str,
    commits_text: String,
    /// The members that can become the leader and do not have every commit for certain.
    members: Vec<BehindDocument<'a>>,
    /// What keeps clients from writing: nothing (go_on), the shutdown of the leader and the promotion, the promotion alone, the loss of a
    /// standby, a failover, a restart of PostgreSQL, an outage of the DCS, a crash of Patroni alone for clients that find the leader
    /// through its REST API (go_on_unrouted), or a member that has to return first (stop).
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["go_on", "elsewhere", "stop_for_shutdown", "stop_for_promotion", "wait_for_standby", "stop_for_failover", "stop_for_restart", "stop_for_outage", "go_on_unrouted", "stop"])))]
    writes: &'static str,
    writes_text: String,
    /// For how long at most, without the shutdown of the leader and the promotion; null: not at all, or until a standby returns.
    writes_stop_seconds: Option<i128>,
    /// For how long at least; null if undetermined.
    writes_stop_least_seconds: Option<i128>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct BehindDocument<'a> {
    name: &'a str,
    /// By the positions in the input.
    bytes_behind: i128,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct DependencyDocument {
    fact: String,
    /// How to get it.
    how_to_tell: String,
    /// The result for each value; empty if undetermined.
    outcomes: Vec<OutcomeDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct OutcomeDocument {
    value: String,
    outcome: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct AssumptionDocument {
    assumed: String,
    /// What happens if it is not so, when that differs.
    otherwise: Option<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct WayDocument<'a> {
    what: String,
    command: Option<String>,
    /// How to get back to the former state. Only the workarounds for a known bug have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    rollback: Option<String>,
    outcome: String,
    winners: &'a [String],
    /// What it costs; null with more than 63 members.
    losses: Option<LossesDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct TraceDocument<'a> {
    seed: u64,
    comes_to_rest: bool,
    /// In the order of time.
    moments: Vec<MomentDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct MomentDocument<'a> {
    milliseconds: i64,
    node: Option<&'a str>,
    kind: &'static str,
    text: String,
}

fn trace(trace: &Trace) -> TraceDocument<'_> {
    let moments = trace.moments.iter().map(|moment| {
        let (kind, text) = simulation::happening(&moment.what, &trace.nodes);
        MomentDocument { milliseconds: moment.at, node: moment.node.map(|node| trace.nodes[node].as_str()), kind, text }
    });
    TraceDocument { seed: trace.seed, comes_to_rest: trace.comes_to_rest, moments: moments.collect() }
}

/// `is_withheld` says that gaps in the input take the verdict away.
pub(crate) fn document(report: &Report, is_withheld: bool) -> Document<'_> {
    let Report { prediction, bug, trace } = report;
    let evaluation = &prediction.evaluation;
    // What depends has no gate, status or winners of its own: those of the likely world stand in `gates`.
    let is_decided = prediction.verdict != Verdict::Depends;
    Document {
        schema_version: SCHEMA_VERSION,
        question: asked(&prediction.question),
        cluster: &prediction.scope,
        leader: prediction.leader.as_deref(),
        is_unsafe: prediction.is_unsafe(),
        voided: voided_json(&prediction.voided),
        verdict: if is_withheld { Verdict::Depends } else { prediction.verdict },
        gate: evaluation.gate.filter(|_| is_decided),
        http_status: evaluation.http_status.filter(|_| is_decided),
        http_body: evaluation.http_body.as_deref().filter(|_| is_decided),
        winners: if is_decided { &evaluation.winners } else { &[] },
        eligible_now: if is_decided { prediction.eligible_winners() } else { Vec::new() },
        catching_up: &prediction.catching_up,
        gates: evaluation.gates.iter().map(|report| gate(report, &prediction.seen, prediction.has_positions)).collect(),
        shutdown: evaluation.shutdown.as_ref().map(|shutdown| ShutdownDocument {
            node: &shutdown.leader.node,
            patroni_version: shutdown.leader.version.to_string(),
            gives_lock_away_early: match shutdown.lock_is_free {
                LockIsFree::Early => Some(true),
                LockIsFree::Late => Some(false),
                LockIsFree::Undetermined => None,
            },
            because: gate_words::shutdown(shutdown),
            log_lines: log_lines(shutdown.log_lines()),
        }),
        losses: prediction.losses.as_ref().map(losses),
        depends_on: prediction.depends_on.iter().map(dependency).collect(),
        assumptions: prediction
            .assumptions
            .iter()
            .map(|it| AssumptionDocument { assumed: words::assumption(it), otherwise: words::otherwise(it) })
            .collect(),
        known_bug: prediction.known_bug.as_ref().zip(bug.as_ref()).map(|(bug, rule)| KnownBugDocument::of(bug, rule)),
        ways: prediction
            .ways
            .iter()
            .map(|way| WayDocument {
                what: ways_words::what(way),
                command: ways_words::command(&way.measure, &prediction.target).map(String::from),
                rollback: ways_words::rollback(way),
                outcome: ways_words::way(way),
                winners: &way.winners,
                losses: way.losses.as_ref().map(losses),
            })
            .collect(),
        remarks: prediction.remarks.iter().map(words::remark).collect(),
        seen: words::seen(&prediction.seen),
        trace: trace.as_ref().map(self::trace),
    }
}

fn losses(losses: &Losses) -> LossesDocument<'_> {
    let Losses { commits, writes } = losses;
    let (name, members) = match commits {
        Commits::Elsewhere => ("elsewhere", [].as_slice()),
        Commits::Kept | Commits::Vacant => ("kept", [].as_slice()),
        Commits::KeptUnlessShrunk(members) => ("kept_unless_shrunk", members.as_slice()),
        Commits::Discarded { .. } | Commits::Overwritten(_) => ("at_risk", [].as_slice()),
        Commits::KeptByShutdown { members, .. } => ("kept_by_shutdown", members.as_slice()),
        Commits::AtRisk { members, .. } => ("at_risk", members.as_slice()),
    };
    LossesDocument {
        commits: name,
        commits_text: losses_words::commits(commits),
        members: members.iter().map(|it| BehindDocument { name: &it.name, bytes_behind: it.bytes }).collect(),
        writes: match writes {
            Gap::None => "go_on",
            Gap::Elsewhere => "elsewhere",
            Gap::Shutdown { .. } => "stop_for_shutdown",
            Gap::Promotion { .. } => "stop_for_promotion",
            Gap::Standby { .. } => "wait_for_standby",
            Gap::Failover { .. } => "stop_for_failover",
            Gap::Unrouted { .. } => "go_on_unrouted",
            Gap::Restart { .. } => "stop_for_restart",
            Gap::Outage { .. } => "stop_for_outage",
            Gap::Stop | Gap::Vacant => "stop",
        },
        writes_text: losses_words::writes(writes),
        writes_stop_seconds: writes.seconds(),
        writes_stop_least_seconds: writes.least_seconds(),
    }
}

fn dependency(dependency: &Dependency) -> DependencyDocument {
    let outcomes = words::outcomes(dependency).into_iter();
    DependencyDocument {
        fact: words::missing(&dependency.missing),
        how_to_tell: words::how_to_tell(&dependency.missing),
        outcomes: outcomes.map(|(value, outcome)| OutcomeDocument { value, outcome }).collect(),
    }
}

fn asked(question: &Question) -> Asked<'_> {
    match question {
        Question::Change { kind, request, via } => Asked {
            action: kind.name(),
            leader: request.leader(),
            candidate: request.candidate(),
            site: request.site(),
            scheduled_at: request.scheduled_at(),
            via: Some(*via),
            ..Asked::default()
        },
        Question::Crash { nodes } => Asked { action: "crash", nodes, ..Asked::default() },
        Question::Event { event, nodes } => {
            let (action, what) = event_words::names(*event);
            let outage_seconds = match event {
                Event::DcsOutage { seconds } => *seconds,
                _ => None,
            };
            Asked { action, what, outage_seconds, nodes, ..Asked::default() }
        }
        _ => unreachable!("every question of this version is listed above"),
    }
}

fn gate<'a>(report: &'a GateReport, seen: &Seen, has_positions: bool) -> GateDocument<'a> {
    let is_judged = report.verdict != GateVerdict::NotApplicable && report.racers().is_empty();
    let counting = gate_words::counting(report, seen.lag_rounding_bytes()).into_iter();
    GateDocument {
        gate: report.gate,
        node: report.node.as_deref(),
        patroni_version: is_judged.then(|| report.version.to_string()),
        verdict: report.verdict,
        reached: report.reached,
        because: gate_words::because(report, seen),
        message: gate_words::message(report),
        reasons: gate_words::reasons(report),
        counting: counting.map(|Count { what, adds, total }| CountDocument { what, adds, total }).collect(),
        log_lines: log_lines(report.log_lines()),
        racers: report
            .racers()
            .iter()
            .map(|racer| RacerDocument {
                node: &racer.node,
                patroni_version: racer.version.to_string(),
                takes_lock: racer.takes_lock,
                reasons: gate_words::racer(racer, has_positions),
            })
            .collect(),
    }
}

fn log_lines(lines: Vec<LogLine>) -> Vec<LogLineDocument> {
    let document = |LogLine { node, level, text }| LogLineDocument { node, level: level.name(), text };
    lines.into_iter().map(document).collect()
}
