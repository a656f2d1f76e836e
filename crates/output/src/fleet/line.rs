//! One cluster of a fleet; `schemas/fleet-line.schema.json` describes its JSON.

use std::collections::BTreeSet;

use serde::Serialize;

use patrolint_answer::coverage::words;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::envelope::Envelope;
use patrolint_answer::phrase::counted;
use patrolint_answer::verdict::codes::State;
use patrolint_answer::verdict::{Answer, Assessment};
use patrolint_decision::prediction::{Gate, Verdict};
use patrolint_decision::quorum::QuorumReport;
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_lint::check;
use patrolint_lint::check::json::{FindingObject, finding_object};
use patrolint_lint::check::known_bugs;
use patrolint_lint::check::known_bugs::KnownBugs;
use patrolint_model::severity::Severity;

use crate::{prediction, quorum};

/// Version of the form; it grows when a field changes its meaning or goes.
pub(crate) const SCHEMA_VERSION: u32 = 1;

/// How bad something is, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename_all = "lowercase"))]
pub(crate) enum Harm {
    /// An error, a refusal, or no margin where one is required.
    Error,
    /// An input cannot be read, or lacks what the answer requires.
    Unknown,
    /// It works, with a risk.
    Warning,
    /// Information.
    Note,
    /// Nothing.
    None,
}

/// What clusters can have in common. It holds nothing of an input, so that there are few.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Topic {
    pub harm: Harm,
    /// Of a rule; may be empty.
    pub code: String,
    pub text: String,
}

/// What is kept of the report on one cluster.
pub struct Line {
    /// With its line break; empty unless it was wanted.
    pub json: Vec<u8>,
    pub(super) name: String,
    pub(super) harm: Harm,
    pub(super) topics: BTreeSet<Topic>,
}

/// What a line is about.
#[derive(Clone, Copy)]
pub struct Subject<'a> {
    /// The number of the piece of the fleet, from 1.
    pub number: u64,
    /// Its name.
    pub input: &'a str,
    /// What it states of one cluster.
    pub snapshot: &'a Snapshot,
    /// The coverage and the verdict of its answer, if there is one.
    pub assessed: Option<(&'a Coverage, Assessment)>,
    /// Whether JSON is wanted.
    pub is_written: bool,
}

/// The answer on one cluster.
#[derive(Default, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(deny_unknown_fields))]
pub struct Written<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// The entry's place in the whole fleet, from 1; the same in every shard. The clusters of one entry share it.
    number: u64,
    /// The entry: a file, a folder, or a line.
    input: &'a str,
    namespace: Option<&'a str>,
    /// The scope; null if the entry contains no cluster.
    cluster: Option<&'a str>,
    /// The Citus group.
    group: Option<u32>,
    /// The worst that was found.
    #[cfg_attr(feature = "schemas", schemars(with = "Harm"))]
    harm: &'static str,
    /// What could not be read, or why there is no answer.
    problems: Vec<String>,
    /// Of check, as in check.schema.json.
    findings: Vec<FindingObject<'a>>,
    /// Of check: the codes of the rules that lack a fact.
    unjudged: Vec<&'a str>,
    /// Of predict and quorum: what --format json prints for this cluster.
    #[cfg_attr(feature = "schemas", schemars(with = "Option<serde_json::Map<String, serde_json::Value>>"))]
    report: Option<Envelope<'a, ClusterReport<'a>>>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum ClusterReport<'a> {
    Prediction(Box<prediction::json::Document<'a>>),
    Quorum(Box<quorum::json::Document<'a>>),
}

/// The serious bugs of a cluster's release, and the release that fixes its bugs.
fn topics_of_bugs(bugs: &KnownBugs<'_>) -> Vec<Topic> {
    let upgrade = match bugs.upgrade().0 {
        Some(release) => format!("upgrade Patroni to {release} to fix its known bugs"),
        None => "Patroni has known bugs without a fix".to_owned(),
    };
    let serious = bugs.serious().map(|page| {
        Harm::Note.on(&page.code, &format!("{} ({})", page.title, known_bugs::heading(page.worst).to_lowercase()))
    });
    serious.chain([Harm::Note.on("", &upgrade)]).collect()
}

impl Subject<'_> {
    /// The line of `check`.
    pub fn checked(self, report: &check::Report<'_>) -> Line {
        let shown = report.findings.iter().filter(|finding| finding.latent_in.is_none());
        let found = shown.map(|finding| match finding.severity {
            Severity::Error => Harm::Error.on(&finding.code, &finding.slug),
            Severity::Warning => Harm::Warning.on(&finding.code, &finding.slug),
            Severity::Note => Harm::Note.on(&finding.code, &finding.slug),
        });
        let harm = if report.is_unjudged() { Harm::Unknown } else { Harm::None };
        let open =
            (!report.unknown.is_empty()).then(|| harm.on("", "some rules were skipped because input is missing"));
        self.line(found.chain(KnownBugs::of(report).iter().flat_map(topics_of_bugs)).chain(open), || Written {
            findings: report.listed().iter().map(|finding| finding_object(report, finding)).collect(),
            unjudged: report.unknown.iter().map(|rule| rule.code.as_str()).collect(),
            ..Written::default()
        })
    }

    /// The line of `predict`.
    pub(crate) fn predicted(self, report: &prediction::Report) -> Line {
        let prediction = &report.prediction;
        let good = if prediction.question.is_request() {
            "Patroni would accept the request"
        } else {
            "the cluster would have a leader"
        };
        let harm = Harm::of(Answer::of_prediction(prediction));
        let topic = match (prediction.verdict, &report.bug, prediction.evaluation.gate) {
            (Verdict::Depends, ..) => harm.on("", LACKING),
            (Verdict::Refused, Some(bug), _) => harm.on(&bug.code, &bug.slug),
            (Verdict::Refused, _, Some(gate)) if prediction.question.is_request() => harm.on("", refusal(gate)),
            (Verdict::Refused, ..) => harm.on("", "the cluster would have no leader"),
            _ if prediction.objection().is_some() => harm.on("", &format!("{good}, but {UNSAFE}")),
            _ if prediction.blocks_commits() => harm.on("", &format!("{good}, but all commits would block")),
            _ if prediction.losses.as_ref().is_some_and(|losses| losses.commits.are_exposed()) => {
                Harm::Warning.on("", &format!("{good}, but data loss is possible"))
            }
            (Verdict::Accepted, ..) => harm.on("", good),
        };
        let is_withheld = self.assessed.is_some_and(|(_, assessment)| assessment.is_withheld());
        self.line([topic], || {
            self.embedding(ClusterReport::Prediction(prediction::json::document(report, is_withheld).into()))
        })
    }

    /// The line of `quorum`.
    pub(crate) fn counted(self, report: &QuorumReport<'_>) -> Line {
        let summary = quorum::monitoring::summary(report);
        let margins = report.tolerance().map(|tolerance| {
            let is_exposed = !report.situation.config.standby_cluster
                && tolerance.commits < Some(report.situation.world.nodes.len());
            let commits = if is_exposed { "; data loss is possible" } else { "" };
            match tolerance.failover.min(tolerance.writes) {
                None => "failover or writes do not work now".to_owned(),
                Some(0) => format!("no fault tolerance{commits}"),
                Some(count) => format!("tolerates {}{commits}", counted(count, "failed member")),
            }
        });
        let text = match (report.ailment, &report.failsafe) {
            _ if !report.missing.is_empty() => LACKING,
            (Some(_), _) => "the leader is down, stopped or hung",
            (None, Some(_)) => "the leader runs in failsafe mode",
            (None, None) if report.objection().is_some() => UNSAFE,
            (None, None) => margins.as_ref().unwrap_or(&summary),
        };
        let harm = Harm::of(Answer::of_fault_tolerance(report));
        self.line([harm.on("", text)], || self.embedding(ClusterReport::Quorum(quorum::json::document(report).into())))
    }

    /// The line where there is no answer, for this reason.
    pub fn failed(self, reason: String) -> Line {
        self.line([Harm::Unknown.on("", UNREAD)], || Written { problems: vec![reason], ..Written::default() })
    }

    fn embedding<'a>(&'a self, report: ClusterReport<'a>) -> Written<'a> {
        Written { report: Some(Envelope::new(report, self.assessed)), ..Written::default() }
    }

    fn line<'a>(&'a self, topics: impl IntoIterator<Item = Topic>, written: impl FnOnce() -> Written<'a>) -> Line {
        let Self { number, input, snapshot, assessed, is_written } = *self;
        let unread = (!snapshot.problems.is_empty() || assessed.is_some_and(|(coverage, _)| !coverage.is_complete()))
            .then(|| Harm::Unknown.on("", UNREAD));
        let topics: BTreeSet<Topic> = topics.into_iter().chain(unread).collect();
        let (harm, cluster) = (topics.first().map_or(Harm::None, |worst| worst.harm), snapshot.clusters.first());
        let mut json = Vec::new();
        if is_written {
            let mut written = Written {
                schema_version: SCHEMA_VERSION,
                number,
                input,
                namespace: cluster.map(|cluster| cluster.namespace.as_str()),
                cluster: cluster.map(|cluster| cluster.name()),
                group: cluster.and_then(|cluster| cluster.group),
                harm: harm.name(),
                ..written()
            };
            written.problems.extend(snapshot.problems.iter().map(ToString::to_string));
            let gaps = assessed.iter().flat_map(|(coverage, _)| coverage.gaps().iter().skip(snapshot.problems.len()));
            written.problems.extend(gaps.map(words::gap));
            written.problems.dedup();
            serde_json::to_writer(&mut json, &written).expect("its keys are texts, and memory can be written");
            json.push(b'\n');
        }
        let entry = input.trim_end_matches('/').rsplit('/').next().unwrap_or(input);
        let scope = cluster.map(|cluster| cluster.name()).filter(|scope| !entry.contains(scope));
        Line { json, name: scope.map_or_else(|| entry.to_owned(), |scope| format!("{scope} in {entry}")), harm, topics }
    }
}

const LACKING: &str = "a required fact is missing from the input";
const UNSAFE: &str = "a finding shows that the cluster is not safe";
const UNREAD: &str = "an input cannot be read or used";

fn refusal(gate: Gate) -> &'static str {
    match gate {
        Gate::Ctl => "patronictl would refuse the request",
        Gate::Api => "the REST API would refuse the request",
        Gate::Leader => "the leader would refuse the request",
        Gate::Race => "no member would win the leader race",
    }
}

impl Harm {
    fn of(answer: Answer) -> Self {
        match answer.assess(None).state() {
            State::Critical => Self::Error,
            State::Unknown => Self::Unknown,
            State::Warning => Self::Warning,
            State::Ok => Self::None,
        }
    }

    fn on(self, code: &str, text: &str) -> Topic {
        Topic { harm: self, code: code.to_owned(), text: text.to_owned() }
    }

    pub(super) fn name(self) -> &'static str {
        ["error", "unknown", "warning", "note", "none"][self as usize]
    }

    pub(super) fn phrase(self) -> &'static str {
        ["with errors", "undetermined", "with warnings", "with notes", "without problems"][self as usize]
    }

    pub(super) fn tone(self) -> Tone {
        [Tone::Bad, Tone::Open, Tone::Open, Tone::Severity(Severity::Note), Tone::Good][self as usize]
    }
}
