//! The worst harm in the result of each command.

use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::releases::ReleaseGroup;
use patrolint_decision::prediction::{Prediction, Verdict};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

use crate::verdict::{Answer, Harm, Question};

/// What decides whether a cluster is healthy.
pub struct ClusterFacts<'a> {
    /// Whether the input shows all members, and who leads.
    pub is_whole: bool,
    /// Whether a member has the leader key.
    pub has_leader: bool,
    /// Whether something has failed now.
    pub is_broken: bool,
    /// Whether there is a finding on the running cluster, or a member is not running yet.
    pub has_problems: bool,
    /// A crash of the leader, and a switchover.
    pub predictions: [&'a Prediction; 2],
}

/// What decides how bad a failure in a diagnosis is.
#[derive(Clone, Copy)]
pub struct IncidentFacts {
    /// Whether the failure goes on, and takes something out of service.
    pub is_harming: bool,
    /// Whether its root cause was found.
    pub has_cause: bool,
}

impl Answer {
    /// The answer with the worst of the harms whose condition holds.
    pub(crate) fn new(question: Question, lacks_facts: bool, harms: &[(Harm, bool)]) -> Self {
        let harm = harms.iter().filter(|(_, holds)| *holds).map(|(harm, _)| *harm).max().unwrap_or(Harm::None);
        Self { question, harm, lacks_facts, severity: None }
    }

    /// `is_refused` means that Patroni would not load the configuration.
    pub fn of_findings(findings: &[Problem], is_refused: bool, is_unchecked: bool) -> Self {
        let severity = findings.iter().map(|finding| finding.severity).max();
        let harms = [
            (Harm::Refused, is_refused),
            (Harm::Error, !is_unchecked && severity == Some(Severity::Error)),
            (Harm::Risk, !is_unchecked && severity == Some(Severity::Warning)),
        ];
        Self { severity, ..Self::new(Question::Findings, is_unchecked, &harms) }
    }

    /// The same for a change that must not be made.
    pub fn unsafe_if(self, is_unsafe: bool) -> Self {
        Self { harm: if is_unsafe { self.harm.max(Harm::Unsafe) } else { self.harm }, ..self }
    }

    /// A repository without Patroni must not fail a CI job.
    pub fn without_rules() -> Self {
        Self::new(Question::NoRules, false, &[])
    }

    /// The answer of `status`.
    pub fn of_cluster(facts: &ClusterFacts<'_>) -> Self {
        let predictions = facts.predictions.map(Self::of_prediction);
        let would_fail = facts.is_whole && predictions.iter().any(|it| it.harm != Harm::None);
        let harms = [
            (Harm::Broken, facts.is_broken || facts.is_whole && !facts.has_leader),
            (Harm::Risk, facts.has_problems || would_fail),
        ];
        Self::new(Question::Status, !facts.is_whole || predictions.iter().any(|it| it.lacks_facts), &harms)
    }

    /// What a report or a listing comes to that contains these answers.
    pub fn of_description(parts: &[Self], is_broken: bool) -> Self {
        let worst = parts.iter().map(|part| part.harm).max().unwrap_or(Harm::None);
        let harms = [(Harm::Broken, is_broken || worst == Harm::Broken), (Harm::Risk, worst != Harm::None)];
        Self::new(
            Question::Description,
            worst == Harm::None && parts.iter().any(|part| part.lacks_facts || part.question == Question::NoRules),
            &harms,
        )
    }

    /// The answer of `predict`.
    pub fn of_prediction(prediction: &Prediction) -> Self {
        let blocks_commits = prediction.verdict == Verdict::Accepted && prediction.blocks_commits();
        let harms = [
            (Harm::Broken, blocks_commits && prediction.is_unsafe()),
            (Harm::Refused, prediction.verdict == Verdict::Refused),
            (Harm::Unsafe, prediction.is_unsafe()),
            (Harm::Risk, blocks_commits),
        ];
        let question = predicted(prediction.question.is_request(), prediction.keeps_leader());
        Self::new(question, prediction.verdict == Verdict::Depends, &harms)
    }

    /// The worst version decides.
    pub fn of_releases(groups: &[ReleaseGroup], is_request: bool) -> Self {
        let question = predicted(is_request, groups.iter().all(|it| matches!(it.outcome, Outcome::LeaderStays(_))));
        Self::new(question, false, &[(Harm::Refused, groups.iter().any(|it| !it.evaluation.accepted))])
    }

    /// The answer of `plan`. `is_finished` means that `--check` has found all steps done.
    pub fn of_plan(verdict: Verdict, is_finished: bool) -> Self {
        Self::new(
            if is_finished { Question::FinishedPlan } else { Question::Plan },
            verdict == Verdict::Depends,
            &[(Harm::Refused, verdict == Verdict::Refused)],
        )
    }

    /// A diagnosis is asked for the cause, so it is undetermined until it has found one. The cause of a past failure
    /// does not show that it has ended, nor answer for a problem that began after it.
    pub fn of_diagnosis(failures: &[IncidentFacts], has_mistakes: bool, is_present_unknown: bool) -> Self {
        let has_cause = failures.iter().any(|it| it.has_cause);
        let harms = [
            (Harm::Broken, has_cause && failures.iter().any(|it| it.is_harming)),
            (Harm::Past, has_cause && !is_present_unknown),
            (Harm::Risk, has_mistakes),
        ];
        Self::new(Question::Diagnosis, is_present_unknown || failures.iter().any(|it| !it.has_cause), &harms)
    }

    /// In a report, a failure counts even if its cause is unknown.
    pub fn of_reported_failure(is_harming: bool) -> Self {
        Self::new(Question::Description, false, &[(Harm::Broken, is_harming), (Harm::Risk, true)])
    }
}

fn predicted(is_request: bool, leader_stays: bool) -> Question {
    if is_request { Question::Request } else { Question::Event { leader_stays } }
}
