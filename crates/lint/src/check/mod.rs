//! The findings of a check, in every format.

mod anchor;
pub mod concise;
mod digest;
pub mod github;
pub mod gitlab;
pub mod grouping;
pub mod help;
pub mod json;
pub mod known_bugs;
mod list;
pub mod markup;
pub mod merging;
pub mod monitoring;
mod notes;
pub mod sarif;
pub mod summary;
pub mod text;

use std::sync::OnceLock;

use patrolint_answer::verdict::Answer;
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::premises::Premise;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_formats::input::files::checkout::Checkout;
use patrolint_model::problem::{Problem, VoidedGuarantee};
use patrolint_model::severity::Severity;
use patrolint_model::source_map::Position;
use patrolint_model::syntax::tree::Span;
use patrolint_model::unknown::{About, Unknown, UnknownKind};

use crate::check::merging::MergedFindings;
use crate::facts::missing::{MissingFact, MissingKind};
use crate::findings::omission::OmittedFinding;
use crate::findings::order::order;
use crate::findings::suppression::Suppressed;
use crate::findings::{Input, Judgement, Outcome, Verdict, check_each};
use crate::pages::registry::{Registry, Rule};
use crate::settings::Settings;

/// What a `check` brought, in the order in which it is printed.
#[derive(Clone, Debug)]
pub struct Report<'a> {
    /// What was looked at.
    pub snapshot: &'a Snapshot,
    /// The rules, by code.
    pub rules: &'a [Rule],
    /// The codes of the rules on probes that were evaluated and found nothing.
    pub passed: Vec<String>,
    /// Where the inputs lie on disk, if they were looked for.
    pub checkout: Option<Checkout>,
    /// Whether the user has asked for notes, so that the text shows them in full.
    pub shows_notes: bool,
    /// The findings, in the order in which they are printed. A mistake that several files share has one for each file here,
    /// and is printed and counted once.
    pub findings: Vec<Problem>,
    /// The same with one finding for each mistake, if that differs. It is filled in at first use.
    pub merged: OnceLock<Option<MergedFindings>>,
    /// The findings that do not matter for this input.
    pub omitted: Vec<OmittedFinding>,
    /// Rules that could not be judged, by code.
    pub unknown: Vec<UnknownRule>,
    /// Number of rules that were judged wherever they apply.
    pub checked: usize,
    /// Number of rules that do not apply to these inputs.
    pub not_applicable: usize,
    /// Findings that comments, `patrolint.yml` or a baseline allow; they are not among `findings`.
    pub suppressed: Vec<Suppressed>,
    /// The guarantees that the findings void.
    pub voided: Vec<VoidedGuarantee>,
}

/// A rule that could not be judged on some input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownRule {
    /// The rule's code.
    pub code: String,
    /// The rule's name.
    pub(crate) slug: String,
    /// The facts that are missing.
    pub(crate) missing: Vec<MissingFact>,
}

/// Judges the input by every rule.
pub fn judged<'a>(snapshot: &'a Snapshot, registry: &'a Registry, given: Given, settings: &Settings) -> Report<'a> {
    Report::of(snapshot, registry, check_each(registry, &[Input { snapshot, given, settings }]).remove(0))
}

impl<'a> Report<'a> {
    /// The report on what these rules found in this input.
    pub(crate) fn of(snapshot: &'a Snapshot, registry: &'a Registry, verdict: Verdict) -> Self {
        let (rules, report) = (registry.rules(), Self::new(snapshot, verdict.judgements, verdict.suppressed));
        let checked = report.checked + verdict.is_passed.iter().filter(|is_passed| **is_passed).count();
        let has_probes = snapshot.clusters.iter().any(|cluster| !cluster.probes.is_empty());
        let passed =
            rules.iter().zip(&verdict.is_passed).filter(|(rule, is)| has_probes && **is && rule.reads_probes());
        Self {
            rules,
            passed: passed.map(|(rule, _)| rule.code().to_owned()).collect(),
            checked,
            not_applicable: rules.len() - verdict.deselected - checked - report.unknown.len(),
            voided: verdict.voided,
            omitted: verdict.omitted,
            ..report
        }
    }

    /// Gathers judgements; a rule may have several in a row.
    ///
    /// A rule that could not be judged on one input counts as unknown, even when it was judged on another.
    pub(crate) fn new(snapshot: &'a Snapshot, mut judgements: Vec<Judgement>, suppressed: Vec<Suppressed>) -> Self {
        let count = |(.., outcome): &Judgement| if let Outcome::Checked(found) = outcome { found.len() } else { 0 };
        let mut findings = Vec::with_capacity(judgements.iter().map(count).sum());
        let mut report = Self {
            snapshot,
            rules: &[],
            passed: Vec::new(),
            checkout: None,
            shows_notes: false,
            findings: Vec::new(),
            merged: OnceLock::new(),
            omitted: Vec::new(),
            unknown: Vec::new(),
            checked: 0,
            not_applicable: 0,
            suppressed,
            voided: Vec::new(),
        };
        for of_rule in judgements.chunk_by_mut(|(one, ..), (two, ..)| one == two) {
            let (mut is_checked, mut unknown) = (false, None::<Vec<MissingFact>>);
            for (.., outcome) in &mut *of_rule {
                is_checked |= matches!(outcome, Outcome::Checked(_));
                match outcome {
                    Outcome::Checked(found) if !found.is_empty() => findings.extend(std::mem::take(found)),
                    Outcome::Unknown { missing } => match &mut unknown {
                        Some(known) => known.append(missing),
                        None => unknown = Some(std::mem::take(missing)),
                    },
                    _ => {}
                }
            }
            if let (Some(mut missing), [(code, slug, _), ..]) = (unknown, of_rule) {
                missing.sort_unstable_by(MissingFact::by_text);
                missing.dedup();
                report.unknown.push(UnknownRule { code: code.clone().into(), slug: slug.clone().into(), missing });
            } else if is_checked {
                report.checked += 1;
            } else {
                report.not_applicable += 1;
            }
        }
        Self { findings: order(findings), ..report }
    }

    /// The findings as programs get them, with one for each mistake.
    pub fn listed(&self) -> &[Problem] {
        self.merged().map_or(&self.findings, |merged| &merged.findings)
    }

    fn merged(&self) -> Option<&MergedFindings> {
        self.merged.get_or_init(|| MergedFindings::of(self)).as_ref()
    }

    /// What was checked. A rule that stopped at a limit is a gap, too.
    pub fn coverage(&self) -> Coverage {
        self.coverage_on(&[Premise::NoIncident])
    }

    /// Notes how far the checks of PostgreSQL, the hosts and the client path got.
    pub fn add_probe_checks(&self, cluster: &ClusterSnapshot, coverage: &mut Coverage) {
        let rules = || self.rules.iter().filter(|rule| rule.reads_probes());
        let passed = rules().filter(|rule| self.passed.iter().any(|code| code == rule.code()));
        coverage.passed = passed.map(|rule| (rule.code().to_owned(), rule.slug().to_owned())).collect();
        let undecided = self.unknown.iter().filter(|it| rules().any(|rule| rule.code() == it.code)).map(|it| {
            let rule = About::Rule { code: it.code.clone(), slug: it.slug.clone() };
            Unknown::new(rule, UnknownKind::NotChecked, "a fact that this check needs is missing")
        });
        coverage.skipped = cluster.unread_probes().into_iter().chain(undecided).collect();
    }

    /// The coverage of another answer that rests on these findings.
    pub fn coverage_on(&self, premises: &[Premise]) -> Coverage {
        let mut coverage = Coverage::of(self.snapshot, premises);
        for rule in &self.unknown {
            let stopped = rule.missing.iter().filter(|missing| missing.kind == MissingKind::BeyondLimit);
            let gap = |missing| Unknown::new(&rule.code, UnknownKind::LimitReached, format!("there are {missing}"));
            coverage.add_gaps(stopped.map(gap));
        }
        coverage.add_gaps(self.snapshot.clusters.iter().flat_map(|cluster| cluster.unjudged_responses()));
        coverage
    }

    /// The names of the files that a finding can be attached to.
    pub fn input_names(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let Snapshot { sources, read, problems, .. } = self.snapshot;
        let of_sources = sources.iter().map(|(_, source)| source.read_from().unwrap_or(&source.name));
        let of_files = read.iter().map(|file| file.name.as_str()).chain(problems.iter().map(|it| it.name.as_str()));
        of_sources
            .chain(of_files)
            .map(|name| crate::findings::suppression::fingerprint::file_name(sources.file_of(name).0))
    }

    /// Where a span begins: the name of its text, line and column.
    pub fn place(&self, span: Span) -> (&'a str, Position) {
        let source = self.snapshot.sources.get(span.source);
        (&source.name, source.position(span.start))
    }

    /// Number of findings of a severity. A mistake that several files share counts once.
    pub(crate) fn count(&self, severity: Severity) -> usize {
        self.listed().iter().filter(|finding| finding.severity == severity).count()
    }

    /// Whether a finding is at least this bad.
    pub(crate) fn reaches(&self, severity: Severity) -> bool {
        self.findings.iter().any(|finding| severity <= finding.severity)
    }

    /// The worst harm among the findings, or that no rule has run.
    pub fn answer(&self) -> Answer {
        if self.is_unchecked() && !self.is_unjudged() {
            return Answer::without_rules();
        }
        Answer::of_findings(&self.findings, false, self.is_unchecked())
    }

    /// Whether no rule had anything to look at, so that the absence of findings means nothing.
    pub fn is_unchecked(&self) -> bool {
        self.findings.is_empty() && (self.checked == 0 || self.snapshot.has_no_facts() || self.has_only_variables())
    }

    /// Whether the input starts Patroni with some variables, and has nothing else that the rules can look at.
    fn has_only_variables(&self) -> bool {
        let snapshot = self.snapshot;
        let has_other_facts = !snapshot.clusters.is_empty() || !snapshot.access_files.is_empty();
        !snapshot.containers.is_empty() && !has_other_facts && !snapshot.has_configuration()
    }

    /// Whether rules applied and not one of them could be judged.
    pub fn is_unjudged(&self) -> bool {
        self.checked == 0 && self.findings.is_empty() && !self.unknown.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_each_rule_once() {
        let outcome = |code: &'static str, outcome| (code.into(), "slug".into(), outcome);
        let unknown = |fact: &str| Outcome::Unknown { missing: vec![MissingFact::other(fact)] };
        let snapshot = Snapshot::default();
        let report = Report::new(
            &snapshot,
            vec![
                outcome("PTL1", Outcome::Checked(Vec::new())),
                outcome("PTL1", Outcome::NotApplicable),
                outcome("PTL2", Outcome::Checked(Vec::new())),
                outcome("PTL2", unknown("no REST answer of pg3")),
                outcome("PTL2", unknown("no REST answer of pg3")),
                outcome("PTL3", Outcome::NotApplicable),
            ],
            Vec::new(),
        );
        assert_eq!((report.checked, report.not_applicable), (1, 1));
        let missing = vec![MissingFact::other("no REST answer of pg3")];
        assert_eq!(report.unknown, [UnknownRule { code: "PTL2".to_owned(), slug: "slug".to_owned(), missing }]);
        assert!(!report.is_unjudged());
        let nothing = Report::new(&snapshot, vec![outcome("PTL2", unknown("no DCS snapshot of demo"))], Vec::new());
        assert!(nothing.is_unjudged());
    }
}
