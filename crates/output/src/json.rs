//! An answer as one value for serde. It is written as a stream, because a report of many clusters takes too much memory as a tree.

use std::io::{self, Write};

use serde::{Serialize, Serializer};

use patrolint_answer::coverage::words::doubt;
use patrolint_answer::envelope::Envelope;
use patrolint_answer::overview;
use patrolint_incidents::{diagnosis, status};
use patrolint_lint::problems::{VoidedDocument, voided_json};
use patrolint_lint::{check, configuration};
use patrolint_plans::{diff, plan};

use crate::frame::CoveredReport;
use crate::report::{Chapter, Report};
use crate::{catalogue, failure, fleet, prediction, quorum};

/// All that `--format json` prints.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct AnswerJson<'a, T> {
    #[serde(flatten)]
    pub(crate) envelope: Envelope<'a, T>,
    /// The findings that show that something is broken now.
    #[serde(skip_serializing_if = "Option::is_none")]
    voided: Option<Vec<VoidedDocument<'a>>>,
}

/// The fields of any report.
#[derive(Serialize)]
#[serde(untagged)]
pub enum ReportJson<'a> {
    /// The answer of `check`.
    Findings(check::json::CheckDocument<'a>),
    /// The answer of `predict`.
    Prediction(Box<prediction::json::Document<'a>>),
    /// The answer of `predict` for every release.
    Releases(prediction::releases::ReleasesDocument<'a>),
    /// The answer of `quorum`.
    Quorum(Box<quorum::json::Document<'a>>),
    /// The answer of `diff`.
    Change(Box<diff::json::Document<'a>>),
    /// The answer of `show config`.
    Configuration(configuration::json::Document<'a>),
    /// The answer of `diagnose`.
    Diagnosis(diagnosis::json::Document<'a>),
    /// The answer of `plan`.
    Plan(Box<plan::json::Document<'a>>),
    /// The answer of `show cluster`.
    Overview(overview::json::Document<'a>),
    /// The answer of `status`.
    Status(Box<status::machine::Document<'a>>),
    /// The answer of `rules`.
    Rules(catalogue::Document),
    /// The summary of a fleet.
    Fleet(fleet::SummaryDocument<'a>),
    /// Why a command could not answer.
    Failure(failure::FailureDocument),
    /// The answers of `report`, each below the name of its field.
    #[serde(serialize_with = "as_object")]
    Chapters(Vec<(&'static str, Self)>),
}

impl CoveredReport<'_> {
    /// The version of the schema of its JSON. Each chapter of `report` has its own, and that of the findings is the highest.
    pub fn schema_version(&self) -> u32 {
        match self.report {
            Report::Findings(_) | Report::Change(_) | Report::Rules(_) | Report::Chapters(_) => {
                check::json::SCHEMA_VERSION
            }
            _ => 1,
        }
    }

    /// The answer for programs.
    pub fn json(&self) -> AnswerJson<'_, ReportJson<'_>> {
        let assessment = self.assessment();
        let assessed = match self.report {
            // Lists have no verdict, and the status has both fields in places of its own.
            Report::Rules(_) | Report::Fleet(_) | Report::Status(_) => None,
            _ => Some((&self.coverage, assessment)),
        };
        let report = self.json_of(&self.report, assessment.is_withheld().then(|| doubt(&self.coverage)));
        let voided = matches!(self.report, Report::Overview(_)).then(|| voided_json(&self.broken));
        AnswerJson { envelope: Envelope::new(report, assessed), voided }
    }

    /// The fields of the report or of one of its chapters. `doubt` says why the verdict is withheld, if it is.
    fn json_of<'a>(&'a self, report: &'a Report<'_>, doubt: Option<&str>) -> ReportJson<'a> {
        match report {
            Report::Findings(it) => ReportJson::Findings(check::json::document(it)),
            Report::Prediction(it) => ReportJson::Prediction(prediction::json::document(it, doubt.is_some()).into()),
            Report::Releases(it) => ReportJson::Releases(prediction::releases::json(it)),
            Report::Quorum(it) => ReportJson::Quorum(quorum::json::document(it).into()),
            Report::Change(it) => ReportJson::Change(diff::json::document(it).into()),
            Report::Configuration(it) => ReportJson::Configuration(configuration::json::document(it)),
            Report::Diagnosis(it) => ReportJson::Diagnosis(diagnosis::json::document(it)),
            Report::Plan(it) => ReportJson::Plan(plan::json::document(it, doubt).into()),
            Report::Overview(it) => ReportJson::Overview(overview::json::document(it)),
            Report::Status(it) => ReportJson::Status(status::machine::document(it).into()),
            Report::Rules(it) => ReportJson::Rules(catalogue::json(it)),
            Report::Fleet(it) => ReportJson::Fleet(it.json()),
            Report::Chapters(all) => ReportJson::Chapters(all.iter().map(|it| (it.name, self.chapter(it))).collect()),
        }
    }

    fn chapter<'a>(&'a self, chapter: &'a Chapter<'_>) -> ReportJson<'a> {
        match &chapter.report {
            Ok(report) => self.json_of(report, None),
            Err(reason) => ReportJson::Failure(failure::document(reason, None)),
        }
    }
}

fn as_object<S: Serializer>(chapters: &[(&str, ReportJson<'_>)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(chapters.iter().map(|(name, report)| (name, report)))
}

/// Writes indented JSON and a line break.
pub fn write_json(value: &impl Serialize, out: &mut impl Write) -> io::Result<()> {
    serde_json::to_writer_pretty(&mut *out, value)?;
    writeln!(out)
}
