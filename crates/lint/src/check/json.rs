//! A `check` report for programs. `schemas/check.schema.json` is generated from the types here.

use std::io::{self, Write};

use serde::Serialize;

use patrolint_answer::envelope::Envelope;
use patrolint_answer::verdict::Assessment;
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::snapshot::RestAnswer;
use patrolint_model::config::effective::Environment;
use patrolint_model::problem::{Label, Problem};
use patrolint_model::severity::{Confidence, Severity};
use patrolint_model::syntax::edit::Fix;

use crate::check::Report;
use crate::check::list::is_file;
use crate::findings::suppression::{By, Suppressed};

/// Version of the contract: grows when a field changes its meaning or goes away, not when one is added.
pub const SCHEMA_VERSION: u32 = 2;

/// Writes each finding as an object on a line of its own, as it stands in the whole report under `findings`; what cannot be
/// read before them, as under `inputs.problems`, and `summary` at the end. Each has its kind in `type`.
///
/// # Errors
///
/// The writer fails.
pub fn write_lines(
    report: &Report<'_>,
    coverage: &Coverage,
    assessment: Assessment,
    out: &mut impl Write,
) -> io::Result<()> {
    let document = document(report);
    let problems = document.inputs.problems.into_iter().map(Line::Problem);
    let summary = Line::Summary(Envelope::new(document.summary, Some((coverage, assessment))));
    for line in problems.chain(document.findings.into_iter().map(Line::Finding)).chain([summary]) {
        serde_json::to_writer(&mut *out, &line)?;
        writeln!(out)?;
    }
    Ok(())
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Line<'a> {
    Problem(UnusedFileObject<'a>),
    Finding(FindingObject<'a>),
    Summary(Envelope<'a, SummaryObject>),
}

/// What patrolint found.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct CheckDocument<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// The facts of --assume and the other what-if options.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assumed: Vec<String>,
    /// Numbers of findings by severity, and of rules by what came of them.
    summary: SummaryObject,
    /// The worst severity first; of one severity, what follows from another finding directly behind it, then by place; known bugs with
    /// latent_in last.
    findings: Vec<FindingObject<'a>>,
    /// Rules that could not be judged on some input. They may be broken or fine.
    unknown: Vec<UnknownObject<'a>>,
    /// Findings that comments, patrolint.yml or a baseline allow; they are not in findings.
    suppressed: Vec<SuppressedObject<'a>>,
    /// What was looked at.
    inputs: InputsObject<'a>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct SummaryObject {
    errors: usize,
    warnings: usize,
    notes: usize,
    /// The same number as notes, under its name in version 1.
    infos: usize,
    /// Rules that were judged wherever they apply.
    checked: usize,
    /// Rules that do not apply to these inputs.
    not_applicable: usize,
    /// Rules that could not be judged on some input.
    unknown: usize,
    /// Findings that are allowed.
    suppressed: usize,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "finding"))]
#[expect(missing_docs, reason = "a comment would become a part of the published schema")]
pub struct FindingObject<'a> {
    /// Never changes its meaning.
    code: &'a str,
    slug: &'a str,
    /// How bad it is if true.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["error", "warning", "note"])))]
    severity: &'static str,
    /// How sure patrolint is.
    #[cfg_attr(feature = "schemas", schemars(with = "String", extend("enum" = ["low", "medium", "high"])))]
    confidence: Confidence,
    /// The fact, with numbers and units.
    message: &'a str,
    /// What it means here.
    notes: &'a [String],
    /// What to do.
    help: Option<&'a str>,
    /// The changes of files that remove it; all of them together. null: there is none, or it would show a secret.
    fix: Option<FixObject<'a>>,
    /// The places, the most important one first; empty when nothing can be pointed at.
    labels: Vec<LabelObject<'a>>,
    /// Code of the finding that this one follows from.
    caused_by: Option<&'a str>,
    /// The releases in use that have this known bug, when nothing in the input shows the event at which it bites; text reports put such
    /// notes into one summary.
    latent_in: Option<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct FixObject<'a> {
    /// Whether --fix makes it without --unsafe-fixes.
    is_safe: bool,
    edits: Vec<EditObject<'a>>,
}

/// A part of a file and what replaces it. Lines and columns count as in a label.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "edit"))]
struct EditObject<'a> {
    /// A path as given.
    file: &'a str,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    line: usize,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    column: usize,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    end_line: usize,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    end_column: usize,
    /// The new text.
    text: String,
}

/// A place; exactly one of file, dcs_key and rest is not null. Lines and columns count from 1, columns in characters; the end is exclusive.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "label"))]
struct LabelObject<'a> {
    /// A path as given, - for standard input.
    file: Option<&'a str>,
    /// For example /service/demo/sync.
    dcs_key: Option<&'a str>,
    /// Member and path, for example pg2/patroni.
    rest: Option<&'a str>,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    line: usize,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    column: usize,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    end_line: usize,
    #[cfg_attr(feature = "schemas", schemars(range(min = 1)))]
    end_column: usize,
    /// What is to be seen there; may be empty.
    text: &'a str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct UnknownObject<'a> {
    code: &'a str,
    slug: &'a str,
    /// The facts that are missing, in words.
    missing: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct SuppressedObject<'a> {
    /// What allows it: a comment at its place, patrolint.yml, or a baseline that contains it.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["comment", "settings", "baseline"])))]
    by: &'static str,
    /// The reason that is given.
    reason: &'a str,
    /// The owner that patrolint.yml names.
    owner: Option<&'a str>,
    /// The last day on which it is allowed, such as 2027-03-31.
    until: Option<&'a str>,
    finding: FindingObject<'a>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct InputsObject<'a> {
    clusters: Vec<ClusterObject<'a>>,
    configurations: Vec<ConfigurationObject<'a>>,
    /// Files that state something that is used.
    read: Vec<ReadObject<'a>>,
    /// Files that hold nothing that is used.
    skipped: Vec<UnusedFileObject<'a>>,
    /// Files that are missing, unreadable or broken, or contradict another one: what they hold is not judged, and the exit code is 2.
    problems: Vec<UnusedFileObject<'a>>,
    /// The releases that the repository pins, and that were used for some configuration. Absent if there is none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pins: Vec<PinObject<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct PinObject<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["Patroni", "PostgreSQL"])))]
    software: &'static str,
    version: &'a str,
    /// The file that pins it. Without a line, the template whose variables name it.
    file: &'a str,
    line: Option<usize>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ClusterObject<'a> {
    namespace: &'a str,
    scope: &'a str,
    /// Citus group.
    group: Option<u32>,
    /// Number of DCS keys; null without a DCS dump.
    dcs_keys: Option<usize>,
    dcs_revision: Option<u64>,
    /// Members of which GET /patroni is known.
    rest_answered: Vec<&'a str>,
    /// Members that were queried and did not answer.
    rest_unreachable: Vec<&'a str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ConfigurationObject<'a> {
    file: &'a str,
    node: Option<&'a str>,
    scope: Option<&'a str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ReadObject<'a> {
    file: &'a str,
    /// What the file is, in words.
    form: &'a str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct UnusedFileObject<'a> {
    file: &'a str,
    reason: String,
}

/// The findings as `schemas/check.schema.json` describes them.
pub fn document<'a>(report: &'a Report<'_>) -> CheckDocument<'a> {
    CheckDocument {
        schema_version: SCHEMA_VERSION,
        assumed: report
            .snapshot
            .clusters
            .iter()
            .flat_map(|cluster| &cluster.assumed)
            .map(ToString::to_string)
            .collect(),
        summary: SummaryObject {
            errors: report.count(Severity::Error),
            warnings: report.count(Severity::Warning),
            notes: report.count(Severity::Note),
            infos: report.count(Severity::Note),
            checked: report.checked,
            not_applicable: report.not_applicable,
            unknown: report.unknown.len(),
            suppressed: report.suppressed.len(),
        },
        findings: report.listed().iter().map(|finding| finding_object(report, finding)).collect(),
        unknown: report
            .unknown
            .iter()
            .map(|rule| UnknownObject {
                code: &rule.code,
                slug: &rule.slug,
                missing: rule.missing.iter().map(ToString::to_string).collect(),
            })
            .collect(),
        suppressed: report.suppressed.iter().map(|suppressed| suppressed_object(report, suppressed)).collect(),
        inputs: inputs_object(report),
    }
}

fn suppressed_object<'a>(report: &'a Report<'_>, suppressed: &'a Suppressed) -> SuppressedObject<'a> {
    let (by, owner, until) = match &suppressed.by {
        By::Comment => ("comment", None, None),
        By::Settings { owner, until } => ("settings", owner.as_deref(), until.as_deref()),
        By::Baseline => ("baseline", None, None),
    };
    let finding = finding_object(report, &suppressed.finding);
    SuppressedObject { by, reason: &suppressed.reason, owner, until, finding }
}

/// One finding as JSON.
pub fn finding_object<'a>(report: &'a Report<'_>, finding: &'a Problem) -> FindingObject<'a> {
    FindingObject {
        code: &finding.code,
        slug: &finding.slug,
        severity: finding.severity.name(),
        confidence: finding.confidence,
        message: &finding.message,
        notes: &finding.notes,
        help: finding.help.as_deref(),
        fix: finding.fix.as_ref().and_then(|fix| fix_object(report, fix)),
        labels: finding.labels.iter().map(|label| label_object(report, label)).collect(),
        caused_by: finding.caused_by.as_ref().map(|cause| cause.code.as_str()),
        latent_in: finding
            .latent_in
            .as_ref()
            .map(|releases| Vec::from_iter(releases.iter().map(ToString::to_string)).join(" and ")),
    }
}

/// A fix, if all that it writes may be shown.
fn fix_object<'a>(report: &'a Report<'_>, fix: &Fix) -> Option<FixObject<'a>> {
    let sources = &report.snapshot.sources;
    let edits = fix.edits.iter().map(|edit| {
        let source = Some(sources.get(edit.span.source)).filter(|source| is_file(&source.name))?;
        let (start, end) = (source.position(edit.span.start), source.position(edit.span.end));
        let text = edit.text(sources)?;
        let (line, column, end_line, end_column) = (start.line, start.column, end.line, end.column);
        Some(EditObject { file: &source.name, line, column, end_line, end_column, text })
    });
    Some(FixObject { is_safe: fix.is_safe, edits: edits.collect::<Option<_>>()? })
}

fn label_object<'a>(report: &'a Report<'_>, label: &'a Label) -> LabelObject<'a> {
    let source = report.snapshot.sources.get(label.span.source);
    let (start, end) = (source.position(label.span.start), source.position(label.span.end.max(label.span.start)));
    let (dcs_key, rest) = (source.name.strip_prefix("dcs:"), source.name.strip_prefix("rest:"));
    LabelObject {
        file: (dcs_key.is_none() && rest.is_none()).then_some(source.name.as_str()),
        dcs_key,
        rest,
        line: start.line,
        column: start.column,
        end_line: end.line,
        end_column: end.column,
        text: &label.text,
    }
}

fn inputs_object<'a>(report: &'a Report<'_>) -> InputsObject<'a> {
    let snapshot = report.snapshot;
    let clusters = snapshot.clusters.iter().map(|cluster| {
        let members = |answered: bool| {
            let rest = cluster.rest.iter();
            let matching = rest.filter(|(_, answer)| matches!(answer, RestAnswer::Answered { .. }) == answered);
            matching.map(|(name, _)| name.as_str()).collect()
        };
        ClusterObject {
            namespace: &cluster.namespace,
            scope: &cluster.scope,
            group: cluster.group,
            dcs_keys: cluster.dcs.as_ref().map(|dcs| dcs.keys.len()),
            dcs_revision: cluster.dcs.as_ref().and_then(|dcs| dcs.revision),
            rest_answered: members(true),
            rest_unreachable: members(false),
        }
    });
    let configurations = snapshot.configurations.iter().flat_map(|configuration| {
        let files = configuration.files().into_iter().flatten().map(|file| file.source);
        let texts = files.chain(configuration.environment.as_ref().map(Environment::source));
        texts.map(|source| ConfigurationObject {
            file: &snapshot.sources.get(source).name,
            node: configuration.node.as_deref(),
            scope: configuration.scope.as_deref(),
        })
    });
    let skipped =
        snapshot.skipped.iter().map(|skipped| UnusedFileObject { file: &skipped.name, reason: skipped.reason.clone() });
    let read = snapshot.read.iter().map(|file| ReadObject { file: &file.name, form: &file.form });
    let problems = snapshot
        .problems
        .iter()
        .map(|problem| UnusedFileObject { file: &problem.name, reason: problem.problem.to_string() });
    let pins = snapshot.pins.iter().map(|pin| PinObject {
        software: pin.software.name(),
        version: &pin.version,
        file: &pin.file,
        line: pin.line,
    });
    InputsObject {
        pins: pins.collect(),
        clusters: clusters.collect(),
        configurations: configurations.collect(),
        read: read.collect(),
        skipped: skipped.collect(),
        problems: problems.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_evidence::snapshot::Snapshot;
    use patrolint_model::source_map::SourceMap;
    use patrolint_model::syntax::tree::Span;

    #[test]
    fn places_count_characters_from_one() {
        let check = |name: &str, expected: serde_json::Value| {
            let mut sources = SourceMap::default();
            let id = sources.add(name, "é: 1\r\nfür: [a,\r\n  b]\r\n");
            let snapshot = Snapshot { sources, ..Snapshot::default() };
            let report = Report::new(&snapshot, Vec::new(), Vec::new());
            let label = Label { span: Span::new(id, 13, 21), text: "two".to_owned() };
            let object = serde_json::to_value(label_object(&report, &label)).expect("plain data");
            let place = serde_json::json!({ "line": 2, "column": 6, "end_line": 3, "end_column": 4, "text": "two" });
            for (field, value) in place.as_object().into_iter().chain(expected.as_object()).flatten() {
                assert_eq!(object[field], *value, "{name}: {field}");
            }
        };
        check("a/patroni.yml", serde_json::json!({ "file": "a/patroni.yml", "dcs_key": null, "rest": null }));
        check("dcs:/service/a/sync", serde_json::json!({ "file": null, "dcs_key": "/service/a/sync", "rest": null }));
        check("rest:pg2/patroni", serde_json::json!({ "file": null, "dcs_key": null, "rest": "pg2/patroni" }));
    }
}
