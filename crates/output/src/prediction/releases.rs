//! The same question for every release, as text and JSON; `schemas/predict-releases.schema.json` describes the latter.

use serde::Serialize;

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::{Cell, Document};
use patrolint_answer::names::cluster;
use patrolint_answer::prediction::words::{how_to_tell, missing, outcome, ranges};
use patrolint_answer::verdict::Answer;
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::releases::{ReleaseChange, ReleaseGroup, across_releases};
use patrolint_decision::prediction::{Gate, Question};
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_lint::analysis::{Analysis, AnalysisError};

/// Version of the JSON form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// What `patrolint predict --patroni-version all` reports.
#[derive(Clone, Debug)]
pub struct Report {
    /// `scope` of the cluster.
    pub(crate) scope: String,
    /// Releases that answer alike.
    pub groups: Vec<ReleaseGroup>,
    /// What changed between them.
    pub(crate) changes: Vec<ReleaseChange>,
}

impl Report {
    /// Answers `question` as if every node and patronictl were of each known release.
    pub(crate) fn of(cluster: &ClusterSnapshot, question: &Question, given: Given) -> Self {
        let (groups, changes) = across_releases(cluster, question, given);
        Self { scope: cluster.name().to_owned(), groups, changes }
    }

    pub(crate) fn answer(&self) -> Answer {
        Answer::of_releases(&self.groups, self.is_request())
    }

    fn is_request(&self) -> bool {
        let mut stages = self.groups.iter().flat_map(|group| &group.evaluation.gates);
        stages.any(|stage| matches!(stage.gate, Gate::Ctl | Gate::Api))
    }
}

/// One row per group of releases that answer alike, then what changed between them.
pub(crate) fn document(report @ Report { scope, groups, changes }: &Report) -> Document<'static> {
    let mut out = Document::default();
    out.verdict(report.answer().assess(None).cell(), &format!("{} (cluster {}).", summary(report), cluster(scope)));
    out.gap();
    let row = |group: &ReleaseGroup| {
        let tone = if group.evaluation.accepted { Tone::Good } else { Tone::Bad };
        [Cell::new(ranges(&group.releases)), tone.of(outcome(&group.outcome))]
    };
    out.table(["Patroni version", "result"], groups.iter().map(row));
    out.gap();
    for change in changes {
        let mut lines = Vec::new();
        for row in &change.behaviours {
            let pull = row.pull_request.map(|number| format!(", PR {number}")).unwrap_or_default();
            let gained = if row.holds_in(change.after) { "" } else { "it is no longer true that " };
            lines.push(format!("{gained}{} ({}{pull}).", row.summary, row.name));
        }
        if lines.is_empty() {
            lines.push("Patroni reads the data in the DCS differently.".to_owned());
        }
        out.fields(&format!("Since {}", change.after), &lines);
    }
    out.field("Assumes", "patronictl and all members run the same version.");
    out.field(
        "Note",
        "This compares only Patroni's decision. To see data loss, downtime, risks and what to do, pass a single version to \
         --patroni-version.",
    );
    out.gap();
    out
}

/// The sentence on the worst version, without the full stop.
fn summary(report @ Report { groups, .. }: &Report) -> String {
    let refusing = groups.iter().filter(|group| !group.evaluation.accepted);
    let mut versions: Vec<_> = refusing.flat_map(|group| group.releases.iter().copied()).collect();
    versions.sort_unstable();
    let staying = groups.iter().filter(|group| matches!(group.outcome, Outcome::LeaderStays(_))).count();
    match (versions.as_slice(), report.is_request()) {
        ([], true) => "Every Patroni version would accept the request".to_owned(),
        ([], false) if staying == groups.len() => "No Patroni version would change the leader".to_owned(),
        ([], false) if staying == 0 => "Every Patroni version would promote a replica".to_owned(),
        ([], false) => "Some Patroni versions would promote a replica".to_owned(),
        (versions, true) => format!("Patroni {} would refuse the request", ranges(versions)),
        (versions, false) => format!("With Patroni {}, there would be no leader", ranges(versions)),
    }
}

pub(crate) fn json(Report { scope, groups, changes }: &Report) -> ReleasesDocument<'_> {
    ReleasesDocument {
        schema_version: SCHEMA_VERSION,
        cluster: scope,
        groups: groups.iter().map(group).collect(),
        changes: changes.iter().map(change).collect(),
    }
}

/// The same question for every release.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct ReleasesDocument<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    cluster: &'a str,
    /// Releases that answer alike.
    groups: Vec<GroupDocument<'a>>,
    /// Neighbouring releases between which the answer changes.
    changes: Vec<ChangeDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct GroupDocument<'a> {
    releases: Vec<String>,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["accepted", "refused"])))]
    verdict: &'static str,
    outcome: String,
    gate: Option<Gate>,
    http_status: Option<u16>,
    winners: &'a [String],
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ChangeDocument {
    before: String,
    after: String,
    /// What changed between the two and decides: each alone brings the earlier answer back; if none does, all that changed.
    behaviours: Vec<BehaviourDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct BehaviourDocument {
    name: &'static str,
    summary: &'static str,
    source: &'static str,
    pull_request: Option<&'static str>,
    holds_after: bool,
}

fn group(group: &ReleaseGroup) -> GroupDocument<'_> {
    GroupDocument {
        releases: group.releases.iter().map(ToString::to_string).collect(),
        verdict: if group.evaluation.accepted { "accepted" } else { "refused" },
        outcome: outcome(&group.outcome),
        gate: group.evaluation.gate,
        http_status: group.evaluation.http_status,
        winners: &group.evaluation.winners,
    }
}

fn change(change: &ReleaseChange) -> ChangeDocument {
    let behaviours = change.behaviours.iter().map(|row| BehaviourDocument {
        name: row.name,
        summary: row.summary,
        source: row.source,
        pull_request: row.pull_request,
        holds_after: row.holds_in(change.after),
    });
    ChangeDocument {
        before: change.before.to_string(),
        after: change.after.to_string(),
        behaviours: behaviours.collect(),
    }
}

/// Predicts what each release of Patroni would do in the place of the present one.
pub fn predict_for_releases(analysis: &Analysis, question: &Question) -> Result<Report, AnalysisError> {
    let cluster = analysis.cluster()?;
    if let Some(lacking) = analysis.predict(question)?.depends_on.into_iter().next() {
        return Err(AnalysisError::Undetermined {
            fact: missing(&lacking.missing),
            help: how_to_tell(&lacking.missing),
        });
    }
    Ok(Report::of(cluster, question, analysis.given))
}
