//! The problems beside an answer, for people and for programs.

use serde::Serialize;

use patrolint_answer::coverage::words;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::{Cell, Document};
use patrolint_answer::phrase::{capitalized, counted};
use patrolint_model::problem::{Problem, VoidedGuarantee};
use patrolint_model::severity::Severity;
use patrolint_model::source_map::one_line;

use crate::check::grouping::distinct;
use crate::check::help::{add_help, add_notes};

/// How many findings a text spells out.
const LISTED: usize = 6;

/// The word before a problem.
pub fn label(problem: &Problem) -> Cell {
    Tone::Severity(problem.severity).of(match problem.severity {
        Severity::Error => "Error",
        Severity::Warning => "Warning",
        Severity::Note => "Optional",
    })
}

/// The message with its code, as a sentence.
pub fn statement(problem: &Problem) -> String {
    one_line(&format!("{} ({}).", capitalized(&problem.message), problem.code)).into_owned()
}

/// Adds each finding with its help.
pub fn add_warnings<'a>(voided: impl IntoIterator<Item = &'a VoidedGuarantee>, out: &mut Document<'_>) {
    let voided = words::distinct(voided);
    if !voided.is_empty() {
        out.gap();
    }
    let (broken, at_risk): (Vec<_>, Vec<_>) = voided.into_iter().partition(|it| it.is_broken_now());
    add_findings("Problem", &broken, out);
    add_findings("Risk", &at_risk, out);
}

/// Adds findings behind this title. Neighbours with the same help share it.
pub fn add_findings(title: &str, findings: &[&VoidedGuarantee], out: &mut Document<'_>) {
    let (listed, rest) = findings.split_at(findings.len().min(LISTED));
    for alike in listed.chunk_by(|one, other| one.help == other.help) {
        out.fields(title, &alike.iter().map(|it| words::consequence(it)).collect::<Vec<_>>());
        if let Some(help) = &alike[0].help {
            add_help(out, "What to do", &one_line(help));
        }
        add_notes(out, &distinct(alike.iter().flat_map(|it| &it.notes)));
    }
    if !rest.is_empty() {
        out.field("", format!("Run patrolint check to see {}.", counted(rest.len(), "more finding")));
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[expect(missing_docs, reason = "a comment would become a part of the published schema")]
pub struct VoidedDocument<'a> {
    /// writes, no_data_loss, automatic_failover, candidate, restart, absence, failsafe, copy, shutdown, patroni_start, boot,
    /// dcs_restart or health.
    guarantee: &'static str,
    member: Option<&'a str>,
    code: &'a str,
    message: &'a str,
    help: Option<&'a str>,
}

/// The field `voided` of a JSON report.
pub fn voided_json<'a>(voided: impl IntoIterator<Item = &'a VoidedGuarantee>) -> Vec<VoidedDocument<'a>> {
    let documents = voided.into_iter().map(|it| VoidedDocument {
        guarantee: it.guarantee.name(),
        member: it.member.as_deref(),
        code: &it.code,
        message: &it.message,
        help: it.help.as_deref(),
    });
    documents.collect()
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "finding"))]
#[expect(missing_docs, reason = "a comment would become a part of the published schema")]
pub struct FindingDocument<'a> {
    code: &'a str,
    slug: &'a str,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["error", "warning"])))]
    severity: &'static str,
    message: &'a str,
    help: Option<&'a str>,
    /// Whether it stands in the way.
    is_blocker: bool,
}

/// A finding as plans and `status` give it to programs.
pub fn finding_json(finding: &Problem, is_blocker: bool) -> FindingDocument<'_> {
    let Problem { code, slug, severity, message, help, .. } = finding;
    FindingDocument { code, slug, severity: severity.name(), message, help: help.as_deref(), is_blocker }
}
