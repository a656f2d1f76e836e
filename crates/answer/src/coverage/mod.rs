//! The coverage of an answer, in each kind of format.

pub mod unknowns;
pub mod words;

use serde::Serialize;

use patrolint_evidence::coverage::Coverage;
use patrolint_model::source_map::one_line;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::document::palette::Tone;
use crate::document::terminal::Detail;
use crate::document::{Document, Role};
use crate::monitoring;
use crate::monitoring::{Metric, Service};
use crate::phrase::counted;

/// How many gaps a text lists without `--verbose`.
const LISTED_GAPS: usize = 10;

/// The rule that reports a release of Patroni that patrolint does not know.
pub const UNKNOWN_RELEASE: &str = "PTL605";

/// What the answer rests on. It is no all-clear unless is_complete is true.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct CoverageDocument<'a> {
    is_complete: bool,
    inputs_used: usize,
    /// Files of other programs, and copies.
    inputs_ignored: usize,
    /// Inputs that matter and were not understood. Kinds may be added.
    gaps: Vec<GapDocument<'a>>,
    /// For each layer, how many nodes were checked and how many are known. The DCS and the client path count clusters.
    layers: Vec<LayerDocument>,
    /// What was taken for granted to complete a pasted table, a sentence each.
    assumptions: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct GapDocument<'a> {
    input: String,
    /// broken, limit_reached, cut_short, not_evaluated, no_answer, unexplained, not_checked, ongoing_incident, conflict, unknown_output or unknown_release.
    kind: &'static str,
    reason: &'a str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct LayerDocument {
    /// configuration, dcs, rest_api, postgresql, hosts or client_path.
    layer: &'static str,
    checked: usize,
    known: usize,
}

impl<'a> CoverageDocument<'a> {
    /// The gaps, layers and assumptions of a coverage, for JSON.
    pub fn of(coverage: &'a Coverage) -> Self {
        let gaps = coverage.gaps().iter();
        let layers = coverage.layers.iter();
        Self {
            is_complete: coverage.is_complete(),
            inputs_used: coverage.inputs_used,
            inputs_ignored: coverage.inputs_ignored,
            gaps: gaps
                .map(|it| GapDocument {
                    input: one_line(&it.subject.to_string()).into_owned(),
                    kind: it.kind.name(),
                    reason: &it.reason,
                })
                .collect(),
            layers: layers
                .map(|it| LayerDocument { layer: it.layer.name(), checked: it.checked, known: it.known })
                .collect(),
            assumptions: coverage.assumptions.iter().map(words::assumption).collect(),
        }
    }
}

fn title(gap: &Unknown) -> &'static str {
    match gap.kind {
        UnknownKind::NotChecked => "Needed for a verdict: ",
        UnknownKind::NoAnswer => "Not reached: ",
        UnknownKind::OngoingIncident => "Ongoing incident in ",
        UnknownKind::Conflict => "Conflict: ",
        UnknownKind::UnknownRelease => "Not known: ",
        _ if gap.is_inconclusive() => "Left open by ",
        _ => "Not understood: ",
    }
}

/// The gaps and the layers, a line each.
fn lines(coverage: &Coverage) -> impl Iterator<Item = String> {
    let gaps = coverage.gaps().iter().take(LISTED_GAPS).map(|gap| format!("{}{}", title(gap), words::gap(gap)));
    gaps.chain(words::assumptions(coverage)).chain([words::layers(coverage)])
}

/// The same lines as comments that begin with `mark`.
pub fn comments(coverage: &Coverage, mark: &str) -> String {
    lines(coverage).map(|line| format!("{mark}{line}\n")).collect()
}

/// The layers and the number of gaps. The name of an input could end the comment.
pub fn xml_comment(coverage: &Coverage) -> String {
    format!("<!-- {} Not understood: {}. -->\n", words::layers(coverage), counted(coverage.gaps().len(), "input"))
}

/// Ends a document with the gaps and the layers.
pub fn add_to_document(coverage: &Coverage, indent: usize, detail: Detail, document: &mut Document<'_>) {
    let listed = if detail == Detail::Full { usize::MAX } else { LISTED_GAPS };
    for gap in coverage.gaps().iter().take(listed) {
        document.line(Role::Field, indent, Tone::Open.of(title(gap)), Some(indent + 2), words::gap(gap));
    }
    if let Some(more @ 1..) = coverage.gaps().len().checked_sub(listed) {
        let text = format!("--verbose lists {} that were not understood.", counted(more, "more input"));
        document.paragraph(indent, indent, text);
    }
    words::assumptions(coverage).into_iter().for_each(|text| document.paragraph(indent, indent + 2, text));
    document.paragraph(indent, indent + 2, words::layers(coverage));
}

/// Adds the details, and the number of gaps.
pub fn add_to_service(coverage: &Coverage, service: &mut Service) {
    service.details.extend(lines(coverage));
    let help = "Inputs that matter and were not understood.";
    service.metrics.push(Metric { name: "input_gaps", help, labels: Vec::new(), value: coverage.gaps().len() as u64 });
}

/// Adds the metrics that only Prometheus gets; `taken_at` is when the cluster was read, in seconds since 1970.
pub fn add_metrics(coverage: &Coverage, taken_at: Option<f64>, service: &mut Service) {
    service.metrics.extend(coverage.layers.iter().map(|layer| Metric {
        name: "layer_checked",
        help: "Nodes of which a layer was checked; for the DCS, clusters.",
        labels: vec![("layer", layer.layer.name().to_owned())],
        value: layer.checked as u64,
    }));
    service.metrics.extend(taken_at.map(|seconds| monitoring::timestamp(seconds as u64)));
}
