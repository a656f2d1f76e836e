//! What surrounds every report for people: the verdict above it, and the coverage below.

use patrolint_answer::coverage::{add_to_document, words};
use patrolint_answer::document::Document;
use patrolint_answer::document::front_page::FrontPage;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::format::{Format, FormatError};
use patrolint_answer::monitoring::Metric;
use patrolint_answer::phrase::{capitalized, sentence};
use patrolint_answer::verdict::Assessment;
use patrolint_evidence::coverage::Coverage;
use patrolint_incidents::status::Status;
use patrolint_lint::problems::add_warnings;
use patrolint_model::problem::VoidedGuarantee;

use crate::report::Report;
use crate::summary::Summary;

/// All that a writer needs. `Analysis` has chosen the unknowns and the verdict.
#[derive(Debug)]
#[non_exhaustive]
pub struct CoveredReport<'a> {
    /// The answer on the inputs that were understood.
    pub report: Report<'a>,
    /// What was checked, and what was not understood.
    pub coverage: Coverage,
    /// The verdict, which takes the coverage into account.
    pub assessment: Assessment,
    /// What is broken now, for the answers that only describe a cluster.
    pub(crate) broken: Vec<VoidedGuarantee>,
    /// When the cluster was read, in seconds since 1970.
    pub(crate) taken_at: Option<f64>,
    /// The Citus group, if the answer is about one.
    pub(crate) group: Option<u32>,
    /// The state of each of several clusters, for Prometheus.
    pub cluster_states: Vec<Metric>,
    /// What stands before several chapters.
    pub front_page: Option<Box<FrontPage>>,
}

impl CoveredReport<'_> {
    /// The verdict that every format shows.
    pub fn assessment(&self) -> Assessment {
        self.assessment
    }

    /// The answer for people, with its title.
    pub(crate) fn document(&self, format: Format, detail: Detail) -> Result<(&'static str, Document<'_>), FormatError> {
        let (title, mut document) = self.report.document(format, detail)?;
        // The status words its own verdict and coverage, and the summary of a fleet has neither.
        if matches!(self.report, Report::Status(_) | Report::Fleet(_)) || self.begins_with_status() {
            return Ok((title, document));
        }
        if matches!(&self.report, Report::Change(change) if change.is_unrelated() && detail != Detail::Full) {
            return Ok((title, document));
        }
        document.front_page.clone_from(&self.front_page);
        if let Report::Diagnosis(report) = &self.report
            && format == Format::Html
            && report.has_failure()
            && report.present.is_none()
        {
            document = Document::of_chapters(vec![("Incidents", document)]);
            let page = Summary::new(None, None, Some(report), &self.coverage).front_page();
            document.front_page = Some(Box::new(FrontPage { tiles: Vec::new(), ..page }));
        }
        // A front page has the one verdict.
        let needs_verdict = document.front_page.is_none() && self.present().is_none();
        if needs_verdict && self.assessment().is_withheld() {
            let word = self.assessment().cell();
            match &self.report {
                Report::Plan(plan) if !plan.claims.gaps().is_empty() => {
                    document.replace_verdict(word, &plan.untested_headline())
                }
                Report::Diagnosis(_) | Report::Overview(_) | Report::Chapters(_) => {
                    document.begin_with(word, &sentence(words::doubt(&self.coverage)))
                }
                _ => document.qualify(word, &sentence(words::doubt(&self.coverage))),
            }
        }
        if needs_verdict && let [first, ..] = self.broken.as_slice() {
            document.begin_with(self.assessment().cell(), &format!("{}.", capitalized(&words::finding(first))));
            if matches!(self.report, Report::Overview(_)) && detail != Detail::Brief {
                add_warnings(&self.broken, &mut document);
            }
        }
        // The answers of `check` and `diagnose` are not indented.
        let is_flush = matches!(self.report, Report::Findings(_) | Report::Diagnosis(_) | Report::Chapters(_));
        let indent = if is_flush && self.present().is_none() { 0 } else { 2 };
        if matches!(self.report, Report::Plan(_) | Report::Overview(_) | Report::Change(_) | Report::Chapters(_))
            && detail != Detail::Brief
        {
            document.gap();
        }
        add_to_document(&self.unsaid_coverage(), indent, detail, &mut document);
        Ok((title, document))
    }

    fn begins_with_status(&self) -> bool {
        matches!(&self.report, Report::Diagnosis(report) if report.present.is_some() && report.opened.is_none())
    }

    /// The observed state with which a diagnosis begins.
    pub(crate) fn present(&self) -> Option<&Status> {
        if let Report::Diagnosis(report) = &self.report { report.present.as_deref() } else { None }
    }
}
