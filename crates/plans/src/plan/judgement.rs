//! Decides whether a plan is a GO. The writers only print that.

use patrolint_answer::sites;
use patrolint_answer::verdict::{Answer, Assessment};
use patrolint_decision::prediction::Verdict;
use patrolint_decision::prediction::open::Fact;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

use crate::plan::obstacle;
use crate::plan::obstacle::Objection;
use crate::plan::outcome::Outcome;
use crate::plan::step::{Mishap, Obstacle};

use crate::plan::report::Report;

impl Report {
    /// Go, no-go, or undetermined.
    pub(crate) fn verdict(&self) -> Verdict {
        match self.objection() {
            _ if self.lacks_fact() => Verdict::Depends,
            Some(_) => Verdict::Refused,
            None => Verdict::Accepted,
        }
    }

    /// Why it is no-go.
    pub(crate) fn objection(&self) -> Option<Objection> {
        let astray = self.progress.as_ref().filter(|progress| !progress.differences.is_empty());
        let refusal = self.plan.obstacle.as_ref().filter(|it| !it.is_missing_version());
        if let Some(progress) = astray {
            return Some(obstacle::deviation(progress));
        }
        let mut objection = obstacle::obstacle(refusal?, &self.plan.goal);
        if let Some(Obstacle::Fails { mishap: Mishap::StopsWrites, .. } | Obstacle::OnlyStandby(_)) = refusal {
            objection.details.extend(self.sites.restriction.as_ref().map(sites::restriction));
        }
        Some(objection)
    }

    pub(super) fn lacks_fact(&self) -> bool {
        !self.depends_on.is_empty() || self.missing_facts().next().is_some()
    }

    /// The facts without which a restore or an upgrade cannot be planned, each with how to get it. `depends_on` has the others.
    pub(super) fn missing_facts(&self) -> impl Iterator<Item = (String, String)> {
        let is_asked = |missing: &Obstacle| {
            matches!(missing, Obstacle::UnknownRelease(_))
                && self.depends_on.iter().any(|it| matches!(it.missing.fact, Fact::Releases(_)))
        };
        let version = self.plan.obstacle.as_ref().filter(|it| it.is_missing_version() && !is_asked(it));
        let version = version.map(|it| obstacle::obstacle(it, &self.plan.goal)).map(|it| (it.cause, it.remedy));
        // No further fact would remove a blocker.
        let others = self.claims.missing_facts().filter(|_| self.plan.obstacle.is_none());
        version.into_iter().chain(others)
    }

    pub(crate) fn finished(&self) -> Option<&Outcome> {
        self.outcome.as_ref().filter(|_| self.verdict() == Verdict::Accepted)
    }

    /// Whether the plan can be carried out, or is finished.
    pub fn answer(&self) -> Answer {
        Answer::of_plan(self.verdict(), self.finished().is_some())
    }

    pub(crate) fn assessment(&self) -> Assessment {
        self.answer().assess(None)
    }

    /// The findings before the first step, each with whether it stands in the way. Those that do come first.
    pub(super) fn findings(&self) -> Vec<(bool, &Problem)> {
        let is_refused = self.objection().is_some();
        let blocks =
            |finding: &Problem| is_refused && (finding.severity == Severity::Error || self.is_obstacle(finding));
        let before = self.hazards.iter().filter(|(after, it)| *after == 0 && Severity::Warning <= it.severity);
        let mut findings: Vec<_> = before.map(|(_, finding)| (blocks(finding), finding)).collect();
        findings.sort_by_key(|(blocks, finding)| std::cmp::Reverse((*blocks, finding.severity)));
        findings
    }

    /// Whether the objection is this finding. A deviation from a saved plan takes its place.
    pub(super) fn is_obstacle(&self, finding: &Problem) -> bool {
        let Some(Obstacle::Finding { code, message, .. }) = &self.plan.obstacle else { return false };
        self.progress.as_ref().is_none_or(|progress| progress.differences.is_empty())
            && *code == finding.code
            && *message == finding.message
    }
}
