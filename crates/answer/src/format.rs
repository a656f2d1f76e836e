//! The formats in which an answer can be written.

use std::io;

use miette::Diagnostic;
use strum::{Display, EnumString, IntoStaticStr, VariantArray};
use thiserror::Error;

/// How a report is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
#[strum(parse_err_ty = UnknownFormat, parse_err_fn = UnknownFormat::new)]
#[non_exhaustive]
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
    #[strum(serialize = "jsonl")]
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
    #[strum(serialize = "sh")]
    Shell,
    /// One page that needs nothing else.
    Html,
    /// The pictures alone.
    Svg,
    /// The same for Mermaid.
    Mermaid,
    /// One line for each finding.
    Concise,
}

/// Why a report is not written.
#[derive(Debug, Error, Diagnostic)]
#[non_exhaustive]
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
    /// The user's: this report has no picture.
    #[error("this report has no diagram")]
    #[diagnostic(help("show cluster, quorum and predict --trace have diagrams"))]
    NoPicture,
    /// The environment's: the writer fails.
    #[error("cannot write the report: {0}")]
    Unwritable(#[from] io::Error),
}

/// There is no format of this name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("there is no format {0}")]
pub struct UnknownFormat(String);

impl UnknownFormat {
    fn new(name: &str) -> Self {
        Self(name.to_owned())
    }
}

impl Format {
    /// Every format.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// Its name in options.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether a monitoring system reads it, which takes one state for everything.
    pub fn is_monitoring(self) -> bool {
        matches!(self, Self::Nagios | Self::Prometheus)
    }
}
