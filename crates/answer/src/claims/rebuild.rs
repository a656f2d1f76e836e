//! How the checks of a restore or a major upgrade record their results. They depend on a target, which a rule page does not have.

use patrolint_model::claim::Claim;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

use crate::claims::{Claims, MissingTest, Standing};

impl Claims {
    /// Adds claims, before or after their checks. Each check has to refute its claim, or say that it was not made, unless it passes.
    pub fn require(&mut self, claims: &[Claim]) {
        self.standings.extend(claims.iter().map(|claim| (*claim, Standing::Shown)));
        self.update_standings();
    }

    /// Adds an error, which refutes the claim, or a warning, which is a risk for the user to weigh. Both texts are clauses.
    pub fn add(&mut self, claim: Claim, severity: Severity, message: String, help: impl Into<String>) {
        let help = Some(help.into()).filter(|help| !help.is_empty());
        let found = (claim, Problem { severity, message, help, ..Problem::default() });
        if !self.problems.contains(&found) {
            self.problems.push(found);
        }
        self.update_standings();
    }

    /// Adds an error.
    pub fn block(&mut self, claim: Claim, message: String, help: impl Into<String>) {
        self.add(claim, Severity::Error, message, help);
    }

    /// Adds a warning.
    pub fn warn(&mut self, claim: Claim, message: String, help: impl Into<String>) {
        self.add(claim, Severity::Warning, message, help);
    }

    /// Adds a finding of a rule, with the severity that it has for this plan.
    pub fn add_finding(&mut self, claim: Claim, severity: Severity, finding: &Problem) {
        let help = finding.help.as_deref().and_then(|help| help.lines().next()).unwrap_or_default();
        self.add(claim, severity, format!("{} ({})", finding.message, finding.code), help);
    }

    /// Notes that a check was not made. `reason` is short, and says how to make it if that is possible.
    pub fn unread(&mut self, claim: Claim, reason: impl Into<String>) {
        let check = (claim, reason.into());
        if !self.unread.contains(&check) {
            self.unread.push(check);
        }
        self.update_standings();
    }

    /// Notes that a check needs the host of this member.
    pub fn unread_host(&mut self, claim: Claim, member: &str) {
        self.unread(claim, format!("the host of {member} was not read over --ssh"));
    }

    /// Notes that the steps need a fact that the input lacks.
    pub fn lack(&mut self, claim: Claim, fact: String, how_to_get: impl Into<String>) {
        let missing = (claim, fact, how_to_get.into());
        if !self.missing_facts.contains(&missing) {
            self.missing_facts.push(missing);
        }
        self.update_standings();
    }

    /// The errors or the warnings, each with the claim that it speaks against.
    pub fn problems(&self, severity: Severity) -> impl Iterator<Item = &(Claim, Problem)> {
        self.problems.iter().filter(move |(_, problem)| problem.severity == severity)
    }

    /// The checks that were not made, each with the reason.
    pub fn unread_checks(&self) -> &[(Claim, String)] {
        &self.unread
    }

    /// The facts that the steps need, each with how to get it.
    pub fn missing_facts(&self) -> impl Iterator<Item = (String, String)> {
        self.missing_facts.iter().map(|(_, fact, how_to_get)| (fact.clone(), how_to_get.clone()))
    }

    pub(super) fn first_blocker(&self, claim: Claim) -> Option<&Problem> {
        self.problems(Severity::Error).find(|(against, _)| *against == claim).map(|(_, problem)| problem)
    }

    fn update_standings(&mut self) {
        self.standings = self.standings.iter().map(|(claim, _)| (*claim, self.standing_of(*claim))).collect();
    }

    fn standing_of(&self, claim: Claim) -> Standing {
        if self.first_blocker(claim).is_some() {
            Standing::Refuted(Vec::new())
        } else if self.missing_facts.iter().any(|(needy, ..)| *needy == claim) {
            Standing::NotTried(MissingTest::Fact)
        } else if let Some((_, reason)) = self.unread.iter().find(|(open, _)| *open == claim) {
            Standing::NotTried(MissingTest::Check(reason.clone()))
        } else {
            Standing::Shown
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_counts_if_it_comes_before_its_claim() {
        let mut claims = Claims::default();
        claims.unread(Claim::Archiving, "not tried");
        claims.require(&[Claim::Space, Claim::Archiving]);
        assert_eq!(Vec::from_iter(claims.json().iter().map(|claim| claim.standing)), ["shown", "not_shown"]);
    }
}
