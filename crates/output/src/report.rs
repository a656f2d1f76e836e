//! The answers of all areas as one type, which [`write`](mod@crate::write) writes.

use patrolint_answer::document::Document;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::format::{Format, FormatError};
use patrolint_answer::monitoring::Service;
use patrolint_answer::overview;
use patrolint_answer::verdict::{Answer, Assessment};
use patrolint_decision::quorum::QuorumReport;
use patrolint_incidents::status::Status;
use patrolint_incidents::{diagnosis, status};
use patrolint_lint::check::summary::Placement;
use patrolint_lint::{check, configuration};
use patrolint_plans::{diff, plan};

use crate::catalogue::CatalogueEntry;
use crate::fleet::line::{Line, Subject};
use crate::{fleet, prediction, quorum};

/// An answer as plain data.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a run has one report")]
pub enum Report<'a> {
    /// What is wrong, and where.
    Findings(check::Report<'a>),
    /// What Patroni would do.
    Prediction(Box<prediction::Report>),
    /// What each release of Patroni would do.
    Releases(prediction::releases::Report),
    /// Who counts, and which losses are survived.
    Quorum(Box<QuorumReport<'a>>),
    /// What a configuration change does.
    Change(Box<diff::Report<'a>>),
    /// The configuration that nodes use.
    Configuration(configuration::Report<'a>),
    /// Why something failed.
    Diagnosis(Box<diagnosis::report::Report>),
    /// How to do a maintenance.
    Plan(Box<plan::report::Report>),
    /// The clusters at a glance.
    Overview(overview::Report),
    /// Whether a cluster is healthy, and ready for a change of the leader.
    Status(Box<Status>),
    /// Which rules there are.
    Rules(Vec<CatalogueEntry>),
    /// What was found in how many clusters.
    Fleet(fleet::Summary),
    /// Several answers on one input.
    Chapters(Vec<Chapter<'a>>),
}

/// One of several answers.
#[derive(Debug)]
pub struct Chapter<'a> {
    /// Its field in JSON.
    pub name: &'static str,
    /// Its heading.
    pub title: &'static str,
    /// The answer, or why there is none.
    pub report: Result<Report<'a>, String>,
}

impl Report<'_> {
    /// What it has found, as an assessment needs it.
    pub(crate) fn answer(&self) -> Answer {
        match self {
            Self::Findings(report) => report.answer(),
            Self::Prediction(report) => Answer::of_prediction(&report.prediction),
            Self::Releases(report) => report.answer(),
            Self::Quorum(report) => Answer::of_fault_tolerance(report),
            Self::Change(report) => report.answer(),
            Self::Configuration(report) => Answer::of_findings(&[], report.is_refused(), report.is_unevaluated()),
            Self::Diagnosis(report) => report.answer(),
            Self::Plan(report) => report.answer(),
            Self::Status(status) => status.answer(),
            Self::Overview(_) | Self::Chapters(_) | Self::Rules(_) | Self::Fleet(_) => {
                Answer::of_description(&[], false)
            }
        }
    }

    /// The report for people, with its title.
    pub(crate) fn document(&self, format: Format, detail: Detail) -> Result<(&'static str, Document<'_>), FormatError> {
        Ok(match self {
            Self::Findings(report) => ("Findings", check::text::document(Placement::Alone, report, detail)),
            Self::Prediction(report) => ("Prediction", prediction::text::document(report, detail)),
            Self::Releases(report) => ("Prediction for every version", prediction::releases::document(report)),
            Self::Quorum(report) => ("Fault tolerance", quorum::text::document(report, detail)),
            Self::Change(report) => ("Configuration change", diff::text::document(report, detail)),
            Self::Diagnosis(report) => ("Diagnosis", diagnosis::text::document(report, detail)),
            Self::Plan(report) => (plan::report::TITLE, plan::text::document(report, detail, format == Format::Text)),
            Self::Overview(report) => ("State", overview::text::document(report, detail)),
            Self::Status(report) => ("Cluster status", status::text::document(report, detail)),
            Self::Fleet(summary) => ("Fleet", summary.document(detail)),
            Self::Chapters(chapters) => {
                let has_trouble = chapters.iter().any(|chapter| match &chapter.report {
                    Ok(Self::Diagnosis(it)) => !it.answer().assess(Some(&it.coverage)).is_good(),
                    _ => false,
                });
                let mut all = Vec::new();
                for Chapter { title, report, .. } in chapters {
                    let mut chapter = Document::default();
                    match report {
                        // The reader of a page cannot ask for -v, and its chapters are folded.
                        Ok(report @ (Self::Prediction(_) | Self::Quorum(_))) if format == Format::Html => {
                            chapter = report.document(format, Detail::Full)?.1;
                        }
                        Ok(Self::Findings(report)) if has_trouble => {
                            chapter = check::text::document(Placement::AfterIncidents, report, detail);
                        }
                        // The first page has the present.
                        Ok(Self::Diagnosis(report)) => chapter = diagnosis::text::history(report, detail),
                        Ok(report) => chapter = report.document(format, detail)?.1,
                        Err(why) => chapter.paragraph(0, 0, format!("Not available: {why}.")),
                    }
                    all.push((*title, chapter));
                }
                ("Patroni report", Document::of_chapters(all))
            }
            Self::Configuration(_) | Self::Rules(_) => return Err(self.unsupported(format)),
        })
    }

    /// The report as that of one cluster of a fleet.
    pub fn line(&self, subject: Subject<'_>) -> Result<Line, FormatError> {
        match self {
            Self::Prediction(report) => Ok(subject.predicted(report)),
            Self::Quorum(report) => Ok(subject.counted(report)),
            _ => self.findings(Format::JsonLines).map(|report| subject.checked(report)),
        }
    }

    pub(crate) fn findings(&self, format: Format) -> Result<&check::Report<'_>, FormatError> {
        if let Self::Findings(report) = self { Ok(report) } else { Err(self.unsupported(format)) }
    }

    /// The report as a monitoring system takes it: one state, and numbers.
    ///
    /// # Errors
    ///
    /// The report has no such state; the error names `format`.
    pub(crate) fn service(&self, format: Format, assessment: Assessment) -> Result<Service, FormatError> {
        let state = assessment.state();
        match self {
            Self::Findings(report) => Ok(check::monitoring::service(report, state)),
            Self::Prediction(report) => Ok(prediction::monitoring::service(&report.prediction, state)),
            Self::Quorum(report) => Ok(quorum::monitoring::service(report, state)),
            _ => Err(self.unsupported(format)),
        }
    }

    pub(crate) fn unsupported(&self, format: Format) -> FormatError {
        let report = match self {
            Self::Findings(_) => "the list of findings",
            Self::Prediction(_) => "a prediction",
            Self::Releases(_) => "a prediction for every version",
            Self::Quorum(_) => "the quorum",
            Self::Change(_) => "a configuration change",
            Self::Configuration(_) => "a node's configuration",
            Self::Diagnosis(_) => "a diagnosis",
            Self::Plan(_) => "a plan",
            Self::Overview(_) => "a cluster at a glance",
            Self::Status(_) => "the status",
            Self::Rules(_) => "the list of rules",
            Self::Fleet(_) => "the summary of a fleet",
            Self::Chapters(_) => "a whole report",
        };
        FormatError::Unsupported { report, format }
    }
}
