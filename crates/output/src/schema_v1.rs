//! Version 1 of the JSON of `check`, `diff` and `rules`, for programs that were written against it.
//!
//! Version 2 calls the lowest severity `note` instead of `info`, and lists the worst findings first. Fields that were added since
//! stay, because both versions allow new fields.

use thiserror::Error;

use crate::json::{AnswerJson, ReportJson};

/// The user has asked for a version that does not exist.
#[derive(Debug, Error, miette::Diagnostic)]
#[error("the JSON of this command has no schema version {version}")]
#[diagnostic(help("its newest version is {newest}"))]
pub struct UnknownSchemaVersion {
    version: u64,
    newest: u64,
}

impl AnswerJson<'_, ReportJson<'_>> {
    /// Converts the report to this version of its schema.
    pub fn convert(&mut self, version: u64) -> Result<(), UnknownSchemaVersion> {
        match &mut self.envelope.report {
            // Each chapter is a document with a version of its own, and the newest is that of the findings.
            ReportJson::Chapters(chapters) => {
                let reports = chapters.iter_mut().map(|(_, report)| report);
                reports.filter(|report| newest_version(report) == 2).try_for_each(|report| convert(report, version))
            }
            report => convert(report, version),
        }
    }
}

fn newest_version(report: &ReportJson<'_>) -> u64 {
    if matches!(report, ReportJson::Findings(_) | ReportJson::Change(_) | ReportJson::Rules(_)) { 2 } else { 1 }
}

fn convert(report: &mut ReportJson<'_>, version: u64) -> Result<(), UnknownSchemaVersion> {
    let newest = newest_version(report);
    match (report, version) {
        _ if version == newest => {}
        (ReportJson::Findings(document), 1) => document.downgrade(),
        (ReportJson::Change(document), 1) => document.downgrade(),
        (ReportJson::Rules(document), 1) => document.downgrade(),
        _ => return Err(UnknownSchemaVersion { version, newest }),
    }
    Ok(())
}
