//! Every report in every format: the one place that chooses a writer.
//!
//! The matches name every report and every format: a new one does not compile before it is decided here how it is written.

use std::fmt;
use std::io::{self, Write};
use std::str::FromStr;

use miette::Diagnostic;
use thiserror::Error;

use crate::decision::quorum::QuorumReport;
use crate::report::catalogue::{self, CatalogueEntry};
use crate::report::monitoring::{self, Service, State, write_nagios, write_prometheus};
use crate::report::terminal::{Detail, Look};
use crate::report::{check, configuration, diagnosis, diff, failure, overview, plan, prediction, quorum};

/// An answer as plain data.
#[derive(Debug)]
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
    Diagnosis(Box<diagnosis::Report>),
    /// How to do a maintenance.
    Plan(Box<plan::Report>),
    /// The clusters at a glance.
    Overview(overview::Report),
    /// Which rules there are.
    Rules(Vec<CatalogueEntry>),
}

/// How a report is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// For people.
    Text,
    /// For programs; a versioned contract.
    Json,
    /// For YAML readers.
    Yaml,
    /// As a Nagios plugin prints it.
    Nagios,
    /// For the textfile collector of Prometheus' node exporter.
    Prometheus,
    /// A JSON object on each line.
    JsonLines,
    /// For a comment, or the summary of a job.
    Markdown,
    /// SARIF 2.1.0: code scanning services and editors.
    Sarif,
    /// Workflow commands, which GitHub shows as annotations.
    Github,
    /// GitLab's code quality report.
    Gitlab,
    /// JUnit's XML.
    Junit,
    /// Checkstyle's XML.
    Checkstyle,
    /// A script for a POSIX shell.
    Shell,
}

/// Why a report is not written.
#[derive(Debug, Error, Diagnostic)]
pub enum FormatError {
    /// The user's: this report does not exist in this format.
    #[error("{report} cannot be written as {format}")]
    #[diagnostic(help("every report can be written as text and json"))]
    Unsupported {
        /// What was to be written.
        report: &'static str,
        /// The format.
        format: Format,
    },
    /// The environment's: the writer fails.
    #[error("cannot write the report: {0}")]
    Unwritable(#[from] io::Error),
}

/// There is no format of this name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("there is no format {0}")]
pub struct UnknownFormat(String);

impl FromStr for Format {
    type Err = UnknownFormat;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        let found = Self::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(name));
        found.ok_or_else(|| UnknownFormat(name.to_owned()))
    }
}

impl Format {
    /// Every format.
    pub const ALL: [Self; 13] = [
        Self::Text,
        Self::Json,
        Self::JsonLines,
        Self::Yaml,
        Self::Markdown,
        Self::Sarif,
        Self::Github,
        Self::Gitlab,
        Self::Junit,
        Self::Checkstyle,
        Self::Nagios,
        Self::Prometheus,
        Self::Shell,
    ];

    /// Its name in options.
    pub fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Json => "json",
            Self::Yaml => "yaml",
            Self::Nagios => "nagios",
            Self::Prometheus => "prometheus",
            Self::JsonLines => "jsonl",
            Self::Markdown => "markdown",
            Self::Sarif => "sarif",
            Self::Github => "github",
            Self::Gitlab => "gitlab",
            Self::Junit => "junit",
            Self::Checkstyle => "checkstyle",
            Self::Shell => "sh",
        }
    }

    /// Whether a monitoring system reads it, which takes one state for everything.
    pub fn is_monitoring(self) -> bool {
        matches!(self, Self::Nagios | Self::Prometheus)
    }
}

impl fmt::Display for Format {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

impl Report<'_> {
    /// Writes the report; `look` and `detail` are for people, and change no other format.
    ///
    /// # Errors
    ///
    /// There is no such format of this report, or the writer fails.
    pub fn write(&self, format: Format, look: Look, detail: Detail, out: &mut impl Write) -> Result<(), FormatError> {
        match format {
            Format::Text => self.write_text(look, detail, out)?,
            Format::Json => self.write_json(out)?,
            Format::Yaml => self.configuration()?.write_yaml(Look::new(false, None), out)?,
            Format::Nagios => write_nagios(&self.service(format)?, out)?,
            Format::Prometheus => write_prometheus(&self.service(format)?, out)?,
            Format::JsonLines => check::json::write_lines(self.findings(format)?, out)?,
            Format::Markdown => match self.plan(format) {
                Ok(report) => plan::text::write_markdown(report, out)?,
                Err(_) => check::markup::write_markdown(self.findings(format)?, out)?,
            },
            Format::Shell => plan::script::write(self.plan(format)?, out)?,
            Format::Sarif => check::sarif::write(self.findings(format)?, out)?,
            Format::Github => check::github::write(self.findings(format)?, out)?,
            Format::Gitlab => check::gitlab::write(self.findings(format)?, out)?,
            Format::Junit => check::markup::write_junit(self.findings(format)?, out)?,
            Format::Checkstyle => check::markup::write_checkstyle(self.findings(format)?, out)?,
        }
        Ok(())
    }

    fn write_text(&self, look: Look, detail: Detail, out: &mut impl Write) -> io::Result<()> {
        match self {
            Self::Findings(report) => check::text::write(report, look, detail, out),
            Self::Prediction(report) => prediction::text::write(report, look, detail, out),
            Self::Releases(report) => prediction::releases::write_text(report, look, out),
            Self::Quorum(report) => quorum::text::write(report, look, detail, out),
            Self::Change(report) => diff::text::write(report, look, detail, out),
            Self::Configuration(report) => report.write_yaml(look, out),
            Self::Diagnosis(report) => diagnosis::text::write(report, look, detail, out),
            Self::Plan(report) => plan::text::write(report, look, detail, out),
            Self::Overview(report) => overview::text::write(report, look, detail, out),
            Self::Rules(entries) => catalogue::write_text(entries, look, out),
        }
    }

    fn write_json(&self, out: &mut impl Write) -> io::Result<()> {
        match self {
            Self::Findings(report) => check::json::write(report, out),
            Self::Prediction(report) => prediction::json::write(report, out),
            Self::Releases(report) => prediction::releases::write_json(report, out),
            Self::Quorum(report) => quorum::json::write(report, out),
            Self::Change(report) => diff::json::write(report, out),
            Self::Configuration(report) => configuration::json::write(report, out),
            Self::Diagnosis(report) => diagnosis::json::write(report, out),
            Self::Plan(report) => plan::json::write(report, out),
            Self::Overview(report) => overview::json::write(report, out),
            Self::Rules(entries) => catalogue::write_json(entries, out),
        }
    }

    fn configuration(&self) -> Result<&configuration::Report<'_>, FormatError> {
        match self {
            Self::Configuration(report) => Ok(report),
            Self::Findings(_)
            | Self::Prediction(_)
            | Self::Releases(_)
            | Self::Quorum(_)
            | Self::Change(_)
            | Self::Diagnosis(_)
            | Self::Overview(_)
            | Self::Plan(_)
            | Self::Rules(_) => Err(self.unsupported(Format::Yaml)),
        }
    }

    fn plan(&self, format: Format) -> Result<&plan::Report, FormatError> {
        if let Self::Plan(report) = self { Ok(report) } else { Err(self.unsupported(format)) }
    }

    fn findings(&self, format: Format) -> Result<&check::Report<'_>, FormatError> {
        match self {
            Self::Findings(report) => Ok(report),
            Self::Prediction(_)
            | Self::Releases(_)
            | Self::Quorum(_)
            | Self::Change(_)
            | Self::Configuration(_)
            | Self::Diagnosis(_)
            | Self::Overview(_)
            | Self::Plan(_)
            | Self::Rules(_) => Err(self.unsupported(format)),
        }
    }

    /// The report as a monitoring system takes it: one state, and numbers.
    ///
    /// # Errors
    ///
    /// The report has no such state; the error names `format`.
    pub(crate) fn service(&self, format: Format) -> Result<Service, FormatError> {
        match self {
            Self::Findings(report) => Ok(monitoring::check::service(report)),
            Self::Prediction(report) => Ok(monitoring::prediction::service(&report.prediction)),
            Self::Quorum(report) => Ok(monitoring::quorum::service(report)),
            Self::Releases(_)
            | Self::Change(_)
            | Self::Configuration(_)
            | Self::Diagnosis(_)
            | Self::Overview(_)
            | Self::Plan(_)
            | Self::Rules(_) => Err(self.unsupported(format)),
        }
    }

    fn unsupported(&self, format: Format) -> FormatError {
        let report = match self {
            Self::Findings(_) => "the list of findings",
            Self::Prediction(_) => "a prediction",
            Self::Releases(_) => "a prediction for every release",
            Self::Quorum(_) => "the quorum",
            Self::Change(_) => "a configuration change",
            Self::Configuration(_) => "a node's configuration",
            Self::Diagnosis(_) => "a diagnosis",
            Self::Plan(_) => "a plan",
            Self::Overview(_) => "a cluster at a glance",
            Self::Rules(_) => "the list of rules",
        };
        FormatError::Unsupported { report, format }
    }
}

/// Writes why there is no report, in the formats whose readers expect an answer in any case; the others get nothing.
///
/// # Errors
///
/// The writer fails.
pub fn write_failure(message: &str, help: Option<&str>, format: Format, out: &mut impl Write) -> io::Result<()> {
    match format {
        Format::Text
        | Format::Yaml
        | Format::Prometheus
        | Format::Markdown
        | Format::Sarif
        | Format::Github
        | Format::Gitlab
        | Format::Junit
        | Format::Shell
        | Format::Checkstyle => Ok(()),
        Format::Json | Format::JsonLines => failure::write(message, help, out),
        Format::Nagios => {
            let summary = message.to_owned();
            let service = Service {
                scope: String::new(),
                state: State::Unknown,
                summary,
                details: Vec::new(),
                metrics: Vec::new(),
            };
            write_nagios(&service, out)
        }
    }
}
