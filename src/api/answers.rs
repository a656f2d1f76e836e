//! The answers as plain data. Each has the facts that programs most often act on, and a [`Report`] with all the rest.

use std::collections::BTreeMap;

use patrolint_decision::prediction::Verdict;
use patrolint_evidence::overview;
use patrolint_evidence::overview::{Known, Topic};
use patrolint_formats::log::Stamp;
use patrolint_incidents::diagnosis;
use patrolint_incidents::diagnosis::chain::Explanation;
use patrolint_lint::check;
use patrolint_model::problem::{Problem, VoidedGuarantee};
use patrolint_model::severity::Severity;
use patrolint_model::version::PatroniVersion;
use patrolint_output::prediction::releases;
use patrolint_plans::plan::action::Action;
use patrolint_plans::{diff, plan};

use crate::api::report::Report;

/// The answer of [`Analysis::check`](crate::Analysis::check).
#[derive(Debug)]
#[non_exhaustive]
pub struct Check<'a> {
    /// The findings, in the order in which they are printed. A mistake in several files has a finding for each.
    pub findings: Vec<Finding>,
    /// The whole answer.
    pub report: Report<'a>,
}

/// Something that a rule has found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The rule's code, such as `PTL201`.
    pub code: String,
    /// The rule's name, such as `timing-rule-violated`.
    pub slug: String,
    /// How bad it is.
    pub severity: Severity,
    /// The fact, with numbers and units.
    pub message: String,
    /// What to do.
    pub help: Option<String>,
    /// The file or DCS key, and the line from 1, of its most important place.
    pub place: Option<(String, usize)>,
}

pub(super) fn findings(report: &check::Report<'_>) -> Vec<Finding> {
    let plain = |finding: &Problem| Finding {
        code: finding.code.clone(),
        slug: finding.slug.clone(),
        severity: finding.severity,
        message: finding.message.clone(),
        help: finding.help.clone(),
        place: finding.span().map(|span| report.place(span)).map(|(file, at)| (file.to_owned(), at.line)),
    };
    report.findings.iter().map(plain).collect()
}

/// A guarantee that does not hold because of a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Voided {
    /// The guarantee, by its name in JSON.
    pub guarantee: &'static str,
    /// The member for which it does not hold. `None` stands for the whole cluster.
    pub member: Option<String>,
    /// The code of the finding.
    pub code: String,
}

impl Voided {
    pub(super) fn of(voided: &VoidedGuarantee) -> Self {
        Self { guarantee: voided.guarantee.name(), member: voided.member.clone(), code: voided.code.clone() }
    }
}

/// The answer of [`Analysis::predict`](crate::Analysis::predict).
#[derive(Debug)]
#[non_exhaustive]
pub struct Prediction<'a> {
    /// Whether Patroni goes through with it. [`Report::is_all_clear`] tells whether that is also safe.
    pub verdict: Verdict,
    /// The members that can become the leader.
    pub winners: Vec<String>,
    /// The whole answer.
    pub report: Report<'a>,
}

/// The answer of [`Analysis::predict_for_releases`](crate::Analysis::predict_for_releases).
#[derive(Debug)]
#[non_exhaustive]
pub struct Releases<'a> {
    /// The verdict with each release.
    pub verdicts: BTreeMap<PatroniVersion, Verdict>,
    /// The whole answer.
    pub report: Report<'a>,
}

pub(super) fn verdicts(report: &releases::Report) -> BTreeMap<PatroniVersion, Verdict> {
    let mut verdicts = BTreeMap::new();
    for group in &report.groups {
        let verdict = if group.evaluation.accepted { Verdict::Accepted } else { Verdict::Refused };
        verdicts.extend(group.releases.iter().map(|release| (*release, verdict)));
    }
    verdicts
}

/// The answer of [`Analysis::quorum`](crate::Analysis::quorum): how many members can be lost, whichever they are.
/// A number is `None` if the property does not hold even now, or was not calculated.
#[derive(Debug)]
#[non_exhaustive]
pub struct FaultTolerance<'a> {
    /// After so many losses, a member still leads or takes over.
    pub failover: Option<usize>,
    /// After so many, no acknowledged commit is lost.
    pub commits: Option<usize>,
    /// After so many, clients can still write.
    pub writes: Option<usize>,
    /// The whole answer.
    pub report: Report<'a>,
}

/// The answer of [`Analysis::plan`](crate::Analysis::plan).
#[derive(Debug)]
#[non_exhaustive]
pub struct Maintenance<'a> {
    /// The steps. They reach the goal safely only if [`Report::is_all_clear`].
    pub plan: Plan,
    /// The whole answer, which is a script in [`Format::Shell`](crate::Format::Shell).
    pub report: Report<'a>,
}

/// The steps of a maintenance.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Plan {
    /// The steps to the goal. In a NO-GO, they are the smallest change after which there is a safe order, if one was found.
    pub steps: Vec<Step>,
    /// The number of steps that were done before these.
    pub done: usize,
}

/// One step of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Step {
    /// What to do.
    pub action: Action,
    /// The conditions to wait for afterwards; see [`Analysis::unmet`](crate::Analysis::unmet).
    pub awaited: Vec<String>,
}

impl Plan {
    pub(super) fn of(report: &plan::report::Report) -> Self {
        let steps = report.plan.steps.iter().map(|step| Step {
            action: step.action.clone(),
            awaited: step.awaited.iter().map(ToString::to_string).collect(),
        });
        Self { steps: steps.collect(), done: report.progress.as_ref().map_or(0, |progress| progress.done) }
    }
}

/// A condition that does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unmet {
    /// The condition.
    pub condition: String,
    /// The value that was found instead.
    pub found: String,
}

/// The answer of [`Analysis::diff`](crate::Analysis::diff).
#[derive(Debug)]
#[non_exhaustive]
pub struct Change<'a> {
    /// The settings that change on each node, such as `postgresql.parameters.max_connections`.
    pub settings: BTreeMap<String, Vec<String>>,
    /// The whole answer, with the values, their effects and the steps to take.
    pub report: Report<'a>,
}

pub(super) fn changed_settings(report: &diff::Report<'_>) -> BTreeMap<String, Vec<String>> {
    let mut settings: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for node in &report.cluster.nodes {
        settings.entry(node.name.clone()).or_default().extend(node.changes.iter().map(|it| it.path.join(".")));
    }
    settings
}

/// The answer of [`Analysis::show`](crate::Analysis::show).
#[derive(Debug)]
#[non_exhaustive]
pub struct Configuration<'a> {
    /// The name of each node that has a configuration, if the files state it.
    pub nodes: Vec<Option<String>>,
    /// The settings of these nodes, each with its origin.
    pub report: Report<'a>,
}

/// The answer of [`Analysis::overview`](crate::Analysis::overview). It iterates over its clusters.
#[derive(Debug)]
#[non_exhaustive]
pub struct Overview<'a> {
    /// The clusters.
    pub clusters: Vec<Cluster>,
    /// The whole answer.
    pub report: Report<'a>,
}

impl IntoIterator for Overview<'_> {
    type Item = Cluster;
    type IntoIter = std::vec::IntoIter<Cluster>;

    fn into_iter(self) -> Self::IntoIter {
        self.clusters.into_iter()
    }
}

/// A cluster at a glance.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cluster {
    /// Its scope.
    pub scope: String,
    /// The member that holds the leader key.
    pub leader: Option<String>,
    /// The members by name.
    pub members: BTreeMap<String, Member>,
}

/// A member, in the words of `patrolint show cluster`. A field is `None` if no input shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Member {
    /// Its role.
    pub role: Option<String>,
    /// The state of its PostgreSQL, or of its replication.
    pub state: Option<String>,
}

impl Cluster {
    pub(super) fn of(cluster: &overview::Overview) -> Self {
        let members = cluster.members.iter().map(|(name, facts)| {
            (name.clone(), Member { role: value(facts, Topic::Role), state: value(facts, Topic::State) })
        });
        Self { scope: cluster.scope.clone(), leader: cluster.leader.clone(), members: members.collect() }
    }
}

fn value(facts: &[Known], topic: Topic) -> Option<String> {
    Some(facts.iter().find(|fact| fact.topic == topic)?.counts.as_ref()?.value.clone())
}

/// The answer of [`Analysis::diagnose`](crate::Analysis::diagnose).
#[derive(Debug)]
#[non_exhaustive]
pub struct Incidents {
    /// What went wrong.
    pub diagnosis: Diagnosis,
    /// The whole answer, with the evidence and the ways out.
    pub report: Report<'static>,
}

/// What logs and pasted output show.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The incidents, in order of time.
    pub incidents: Vec<Incident>,
    /// The leader that the input shows last.
    pub leader: Option<String>,
}

/// A failure, or a change of the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incident {
    /// When it began, in ISO 8601.
    pub time: Option<String>,
    /// Whether it has not ended.
    pub is_ongoing: bool,
    /// The leader at its beginning.
    pub leader: Option<String>,
    /// The candidate that was asked for.
    pub candidate: Option<String>,
    /// The member that became the leader.
    pub winner: Option<String>,
    /// The codes of the cause pages that explain it, with the root cause first.
    pub chain: Vec<String>,
}

impl Diagnosis {
    pub(super) fn of(report: &diagnosis::report::Report) -> Self {
        let incidents = report.diagnosis.incidents.iter().zip(&report.explanations);
        let incidents = incidents.map(|(incident, explanation)| Incident::of(incident, explanation));
        Self { incidents: incidents.collect(), leader: report.diagnosis.leader.clone() }
    }
}

impl Incident {
    fn of(incident: &patrolint_incidents::diagnosis::Incident, explanation: &Explanation) -> Self {
        Self {
            time: incident.time.map(Stamp::iso),
            is_ongoing: explanation.is_ongoing,
            leader: incident.leader.clone(),
            candidate: incident.candidate.clone(),
            winner: incident.winner.clone(),
            chain: explanation.chain.iter().map(|link| link.code.clone()).collect(),
        }
    }
}
