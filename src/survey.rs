//! All answers on one input in one report.

use patrolint_answer::overview;
use patrolint_decision::api::{Kind, Request};
use patrolint_decision::prediction::{Question, Via};
use patrolint_evidence::snapshot::Dcs;
use patrolint_incidents::diagnose::diagnose_logs;
use patrolint_incidents::status::questions::status_of;
use patrolint_incidents::{diagnosis, loading};
use patrolint_lint::analysis::{Analysis, AnalysisError, File, Options};
use patrolint_lint::check;
use patrolint_logs::options::LogOptions;
use patrolint_output::frame::CoveredReport;
use patrolint_output::prediction;
use patrolint_output::report::{Chapter, Report};
use patrolint_output::selection::covered;
use patrolint_output::summary::Summary;

use crate::api;

/// What `patrolint report` shows: the cluster, its incidents, its findings, a switchover, a crash of the leader, and its margins.
///
/// ```
/// use patrolint::{Detail, File, Format, Look, Options, Survey};
///
/// let files = File::read(&["fixtures/captured/sync-415-3n".to_owned()])?;
/// let mut page = Vec::new();
/// Survey::of(files, Options::default())?.covered_report().write(Format::Html, Look::new(false, None), Detail::Usual, &mut page)?;
/// assert!(page.starts_with(b"<!DOCTYPE html>"));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Survey {
    pub(crate) analysis: Option<Analysis>,
    pub(crate) diagnosis: Option<diagnosis::report::Report>,
}

impl Survey {
    /// Reads the files, also those in archives.
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::of`](crate::Analysis::of), unless the files show an incident.
    pub fn of(files: Vec<File>, options: Options) -> Result<Self, AnalysisError> {
        let files = files.into_iter().map(|File(file)| file).collect();
        let analysis = loading::load_with_logs(files, LogOptions::default(), &options, Default::default())?;
        let (analysis, diagnosis) = diagnose_logs(analysis, None, &[]);
        Ok(Self::new(analysis, diagnosis))
    }

    pub(crate) fn new(analysis: Analysis, mut diagnosis: diagnosis::report::Report) -> Self {
        diagnosis.has_timeline = true;
        let has_incidents = !diagnosis.diagnosis.incidents.is_empty();
        let has_own_gaps = diagnosis.has_unexplained_input() || !diagnosis.diagnosis.material.gaps().is_empty();
        let has_observed_history =
            diagnosis.present.is_some() && !diagnosis.diagnosis.material.timeline.events.is_empty();
        Self {
            analysis: (!has_incidents || !analysis.snapshot().has_no_facts()).then_some(analysis),
            diagnosis: (has_incidents || has_own_gaps || has_observed_history).then_some(diagnosis),
        }
    }

    /// The report: a summary, a chapter for each question, and the coverage.
    pub fn covered_report(&self) -> api::report::Report<'_> {
        api::report::Report::new(self.covered_report_with(self.diagnosis.clone()))
    }

    /// A caller that needs the report only once can move the diagnosis into it, which saves a large copy.
    pub(crate) fn covered_report_with(&self, diagnosis: Option<diagnosis::report::Report>) -> CoveredReport<'_> {
        let report = self.report_with(diagnosis);
        let mut covered = match &self.analysis {
            Some(analysis) => covered(analysis, report),
            None => CoveredReport::without_snapshot(report),
        };
        let Report::Chapters(chapters) = &covered.report else { return covered };
        let mut reports = chapters.iter().flat_map(|chapter| &chapter.report);
        let findings = reports.clone().find_map(|it| if let Report::Findings(it) = it { Some(it) } else { None });
        let diagnosis = reports.clone().find_map(|it| if let Report::Diagnosis(it) = it { Some(&**it) } else { None });
        let status = match (&self.analysis, findings) {
            (Some(analysis), Some(findings)) if reports.any(|it| matches!(it, Report::Overview(_))) => {
                status_of(analysis, findings).ok()
            }
            _ => None,
        };
        covered.coverage.add_gaps(status.iter().flat_map(|status| status.claims.gaps()));
        let page = Summary::new(status.as_ref(), findings, diagnosis, &covered.coverage).front_page();
        covered.assessment = page.assessment;
        covered.front_page = Some(Box::new(page));
        covered
    }

    /// A chapter for each question; one that has no answer names the reason.
    fn report_with(&self, diagnosis: Option<diagnosis::report::Report>) -> Report<'_> {
        let chapter = |name, title, report: Result<_, AnalysisError>| Chapter {
            name,
            title,
            report: report.map_err(|it| it.to_string()),
        };
        let incidents = diagnosis.map(|it| chapter("diagnose", "Incidents", Ok(Report::Diagnosis(Box::new(it)))));
        let Some(analysis) = &self.analysis else { return Report::Chapters(incidents.into_iter().collect()) };
        let mut chapters = vec![chapter(
            "check",
            "Findings",
            Ok(Report::Findings(check::Report { shows_notes: true, ..analysis.check() })),
        )];
        // An empty list of members is a state, too, and a configuration by itself is none.
        let has_state = analysis.snapshot().clusters.iter().map(|it| it.dcs.as_ref().is_some_and(Dcs::settles_state));
        let clusters = analysis.overview().into_iter().zip(has_state);
        let clusters: Vec<_> =
            clusters.filter_map(|(it, has_state)| (has_state || !it.members.is_empty()).then_some(it)).collect();
        if !clusters.is_empty() {
            let predicted =
                |question| Ok(Report::Prediction(Box::new(prediction::Report::new(analysis.predict(&question)?))));
            let switchover = Question::Change { kind: Kind::Switchover, request: Request::default(), via: Via::Ctl };
            chapters.insert(0, chapter("cluster", "State", Ok(Report::Overview(overview::Report(clusters)))));
            chapters.extend([
                chapter("switchover", "Switchover", predicted(switchover)),
                chapter("crash", "Failover", predicted(Question::crash())),
                chapter("quorum", "Fault tolerance", analysis.quorum().map(|it| Report::Quorum(Box::new(it)))),
            ]);
        }
        Report::Chapters(incidents.into_iter().chain(chapters).collect())
    }
}
