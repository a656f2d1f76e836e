//! Selects for each question the premises that its answer rests on, and with them the unknowns that count.

use std::collections::BTreeSet;

use patrolint_answer::coverage::UNKNOWN_RELEASE;
use patrolint_answer::quorum::fault_tolerance;
use patrolint_answer::verdict::Answer;
use patrolint_decision::prediction::Question;
use patrolint_decision::prediction::event::Event;
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::coverage::Withdrawal;
use patrolint_evidence::premises::Premise;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::input_assumptions::InputAssumption;
use patrolint_lint::analysis::Analysis;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::unknown::About;

use crate::frame::CoveredReport;
use crate::report::{Chapter, Report};

/// Adds the coverage and the verdict to an answer on these files, so that every format prints them.
pub fn covered<'a>(analysis: &Analysis, report: Report<'a>) -> CoveredReport<'a> {
    let is_description = matches!(report, Report::Overview(_) | Report::Chapters(_));
    let mut covered =
        CoveredReport::new(report, analysis.snapshot(), if is_description { analysis.voided() } else { &[] });
    // The other reports say so themselves, or do not depend on it.
    if is_description || matches!(covered.report, Report::Plan(_) | Report::Prediction(_)) {
        covered.coverage.assumptions.extend(analysis.unknown_majors());
    }
    covered
}

impl<'a> CoveredReport<'a> {
    /// An answer on this snapshot. One that only describes the cluster takes its verdict from `voided`.
    pub fn new(report: Report<'a>, snapshot: &Snapshot, voided: &[VoidedGuarantee]) -> Self {
        let coverage = coverage(&report, snapshot);
        let broken = Vec::from_iter(voided.iter().filter(|it| it.is_broken_now()).cloned());
        let answer = if broken.is_empty() { report.answer() } else { Answer::of_description(&[], true) };
        Self {
            assessment: answer.assess(Some(&coverage)),
            report,
            coverage,
            broken,
            taken_at: snapshot.clusters.iter().filter_map(|cluster| cluster.taken_at).reduce(f64::min),
            group: if let [cluster] = snapshot.clusters.as_slice() { cluster.group } else { None },
            cluster_states: Vec::new(),
            front_page: None,
        }
    }

    /// The coverage for the footer, without what the document above it has said.
    pub(crate) fn unsaid_coverage(&self) -> Coverage {
        let chapters = if let Report::Chapters(chapters) = &self.report { chapters.as_slice() } else { &[] };
        let reports = chapters.iter().flat_map(|chapter| &chapter.report).chain([&self.report]);
        let checks = reports.filter_map(|report| if let Report::Findings(check) = report { Some(check) } else { None });
        let has_failure = self.present().is_some_and(|status| status.condition.failure().is_some());
        let mut coverage =
            if has_failure { self.coverage.clone().without(Withdrawal::Failure) } else { self.coverage.clone() };
        for finding in checks.flat_map(|check| &check.findings).filter(|finding| finding.code == UNKNOWN_RELEASE) {
            coverage.assumptions.retain(|assumption| match assumption {
                InputAssumption::UnknownRelease(release) => !finding.subject.contains(&release.to_string()),
                _ => true,
            });
        }
        coverage
    }

    /// An answer that rests on no snapshot, or that carries its own coverage.
    pub fn without_snapshot(report: Report<'a>) -> Self {
        Self::new(report, &Snapshot::default(), &[])
    }
}

fn coverage(report: &Report<'_>, snapshot: &Snapshot) -> Coverage {
    let mut coverage = match report {
        Report::Findings(report) => report.coverage(),
        Report::Diagnosis(report) => report.coverage.clone(),
        Report::Status(status) => status.coverage.clone(),
        Report::Plan(report) => report.coverage.clone(),
        Report::Change(report) => report.coverage(),
        Report::Chapters(chapters) => of_chapters(chapters, snapshot),
        _ => Coverage::of(snapshot, &premises(report, snapshot)),
    };
    if let Report::Quorum(report) = report {
        coverage.add_gaps(fault_tolerance::unknowns(report));
    }
    if matches!(report, Report::Prediction(_) | Report::Quorum(_) | Report::Chapters(_)) {
        coverage.cover_predictions(snapshot);
    }
    coverage
}

fn premises(report: &Report<'_>, snapshot: &Snapshot) -> Vec<Premise> {
    let promotions = |members: &[String]| Vec::from_iter(members.iter().cloned().map(Premise::Promotion));
    let mut premises = match report {
        // These two show the ongoing incidents themselves.
        Report::Overview(_) => return Vec::new(),
        Report::Quorum(_) => {
            let members = snapshot.clusters.iter().flat_map(|cluster| cluster.member_names());
            return members.map(|name| Premise::Promotion(name.to_owned())).collect();
        }
        Report::Prediction(report) => {
            let mut premises = promotions(&report.prediction.evaluation.winners);
            if let Question::Event { event: Event::Restart | Event::PostgresCrash, .. } = report.prediction.question {
                premises.push(Premise::Restart);
            }
            premises
        }
        Report::Releases(report) => {
            let winners = BTreeSet::from_iter(report.groups.iter().flat_map(|group| &group.evaluation.winners));
            winners.into_iter().cloned().map(Premise::Promotion).collect()
        }
        _ => Vec::new(),
    };
    premises.insert(0, Premise::NoIncident);
    premises
}

/// The diagnosis decides which errors in the logs stay open, and the other chapters answer what it leaves open about the state.
fn of_chapters(chapters: &[Chapter<'_>], snapshot: &Snapshot) -> Coverage {
    let mut coverage = Coverage::of(snapshot, &[Premise::Streams]);
    let reports = || chapters.iter().flat_map(|chapter| &chapter.report);
    let diagnosis = reports().find_map(|it| if let Report::Diagnosis(it) = it { Some(it) } else { None });
    coverage
        .add_gaps(diagnosis.iter().flat_map(|it| it.coverage.gaps()).filter(|it| it.subject != About::State).cloned());
    for report in reports() {
        if let Report::Findings(findings) = report {
            coverage.add_gaps(findings.coverage_on(&[]).gaps().iter().cloned());
        }
    }
    if let Some(diagnosis) = diagnosis.filter(|it| it.has_cause()) {
        coverage.withdraw(Withdrawal::Explained(diagnosis.coverage.gaps()));
    }
    coverage
}
