//! Every answer in every format: the one place that chooses a writer.

use std::io::{self, Write};

use patrolint_answer::coverage::{add_metrics, add_to_service, comments, words, xml_comment};
use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::document::{Document, html, markdown, mermaid, svg, text};
use patrolint_answer::format::{Format, FormatError};
use patrolint_answer::monitoring::{Service, group_label, write_nagios, write_prometheus};
use patrolint_answer::verdict::codes::State;
use patrolint_incidents::status;
use patrolint_lint::{check, configuration};
use patrolint_plans::script;

use crate::frame::CoveredReport;
use crate::json::write_json;
use crate::report::Report;
use crate::{catalogue, failure};

impl CoveredReport<'_> {
    /// Writes the answer with its coverage; `look` and `detail` are for people, and change no other format.
    ///
    /// # Errors
    ///
    /// There is no such format of this report, or the writer fails.
    pub fn write(&self, format: Format, look: Look, detail: Detail, out: &mut impl Write) -> Result<(), FormatError> {
        let coverage = &self.coverage;
        match (format, &self.report) {
            (Format::Text, Report::Rules(entries)) => catalogue::write_text(entries, look, out)?,
            (Format::Text | Format::Yaml, Report::Configuration(report)) => {
                let look = if format == Format::Text { look } else { Look::new(false, None) };
                configuration::yaml::write(report, look, out)?;
                // It shows files and makes no claim on a cluster, so the layers do not apply.
                coverage.gaps().iter().try_for_each(|gap| writeln!(out, "# Not understood: {}", words::gap(gap)))?;
            }
            (Format::Text, _) => text::write(&self.document(format, detail)?.1, look, out)?,
            (Format::Markdown, Report::Findings(report)) => {
                check::markup::write_markdown(report, out)?;
                writeln!(out, "\n{}", words::layers(coverage))?;
            }
            (Format::Markdown, _) => {
                let (title, document) = self.document(format, detail)?;
                markdown::write(title, &document, out)?;
            }
            (Format::Html, _) => {
                let (title, document) = self.document(format, detail)?;
                html::write(title, &document, out)?;
            }
            (Format::Svg, _) => {
                let document = self.with_pictures(format)?;
                write!(out, "{}{}", svg::image(&document.pictures(), svg::STYLE), xml_comment(coverage))?;
            }
            (Format::Mermaid, _) => {
                let document = self.with_pictures(format)?;
                write!(out, "{}{}", mermaid::diagram(&document.pictures()), comments(coverage, "%% "))?;
            }
            (Format::Json, _) => write_json(&self.json(), out)?,
            (Format::Nagios, _) => write_nagios(&self.service(format)?, out)?,
            (Format::Prometheus, _) => write_prometheus(&self.service(format)?, out)?,
            (Format::Shell, Report::Plan(_)) if self.assessment().is_withheld() => {
                let headline = format!("{}: {}", self.assessment().word(), words::doubt(coverage));
                write!(out, "{}", script::without_steps(&headline, 1, &comments(coverage, "# ")))?;
            }
            (Format::Shell, Report::Plan(report)) => {
                write!(out, "{}", script::text(report, &comments(coverage, "# ")))?;
            }
            (Format::JsonLines, report) => {
                check::json::write_lines(report.findings(format)?, coverage, self.assessment(), out)?;
            }
            (Format::Concise, report) => check::concise::write(report.findings(format)?, look, detail, out)?,
            (Format::Sarif, report) => write_json(&check::sarif::document(report.findings(format)?, coverage), out)?,
            // GitLab takes a bare list, which has the gaps as entries.
            (Format::Gitlab, report) => write_json(&check::gitlab::issues(report.findings(format)?), out)?,
            (Format::Github, report) => {
                check::github::write(report.findings(format)?, out)?;
                // An input's name could hold a workflow command, and GitHub has the gaps as annotations.
                writeln!(out, "{}", words::layers(coverage))?;
            }
            (Format::Junit, report) => {
                check::markup::write_junit(report.findings(format)?, out)?;
                write!(out, "{}", xml_comment(coverage))?;
            }
            (Format::Checkstyle, report) => {
                check::markup::write_checkstyle(report.findings(format)?, out)?;
                write!(out, "{}", xml_comment(coverage))?;
            }
            (_, report) => return Err(report.unsupported(format)),
        }
        Ok(())
    }

    /// The answer as a monitoring system takes it.
    fn service(&self, format: Format) -> Result<Service, FormatError> {
        if let Report::Status(status) = &self.report {
            return Ok(status::machine::service(status, format));
        }
        let mut service = self.report.service(format, self.assessment())?;
        if !self.coverage.is_complete() && service.state == State::Unknown {
            service.summary = format!("{}; from the rest: {}", words::doubt(&self.coverage), service.summary);
        }
        add_to_service(&self.coverage, &mut service);
        if format == Format::Prometheus {
            add_metrics(&self.coverage, self.taken_at, &mut service);
            service.labels.extend(group_label(self.group));
            service.metrics.extend(self.cluster_states.iter().cloned());
        }
        Ok(service)
    }

    /// The document of a report that has at least one picture.
    fn with_pictures(&self, format: Format) -> Result<Document<'_>, FormatError> {
        if let Report::Status(_) = self.report {
            return Err(self.report.unsupported(format));
        }
        let (_, document) = self.report.document(format, Detail::Usual)?;
        if document.pictures().is_empty() {
            return Err(FormatError::NoPicture);
        }
        Ok(document)
    }
}

/// Writes why there is no report, in the formats whose readers expect an answer in any case; the others get nothing.
///
/// # Errors
///
/// The writer fails.
pub fn write_failure(message: &str, help: Option<&str>, format: Format, out: &mut impl Write) -> io::Result<()> {
    match format {
        Format::Json | Format::JsonLines => write_json(&failure::document(message, help), out),
        Format::Nagios => write_nagios(&Service::failed(String::new(), Vec::new(), message), out),
        _ => Ok(()),
    }
}
