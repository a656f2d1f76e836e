//! Lowers what does no harm in an example, and drops what only follows from a placeholder.

use std::collections::HashSet;

use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::purpose;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::SourceId;
use patrolint_model::traits::Trait;

use crate::findings::{Judgement, Outcome};

/// Drops the findings that point at a placeholder, except the one that reports it: `<your-ip>` is not a malformed address.
pub(crate) fn drop_consequences_of_placeholders(judgements: &mut [Judgement]) {
    let reported = findings(judgements).filter(|it| it[0].has(Trait::Placeholder)).flat_map(|it| &*it);
    let mut placeholders: Vec<_> = reported.flat_map(|finding| &finding.labels).map(|label| label.span).collect();
    placeholders.sort_unstable_by_key(|span| (span.source, span.start));
    for findings in findings(judgements).filter(|it| !it[0].has(Trait::Placeholder) && !placeholders.is_empty()) {
        findings.retain(|finding| {
            finding.span().is_none_or(|own| {
                let before = placeholders.partition_point(|span| (span.source, span.start) <= (own.source, own.start));
                placeholders[..before].last().is_none_or(|span| span.source != own.source || span.end < own.end)
            })
        });
    }
}

/// Turns the findings of one rule in all examples into one note.
pub(crate) fn report_once(snapshot: &Snapshot, judgements: &mut [Judgement]) {
    // The files beside the state of a cluster are those that it runs with, whatever their folder is called.
    if snapshot.clusters.iter().any(|cluster| !cluster.member_names().is_empty()) {
        return;
    }
    let of_compose = files_of_compose_services(snapshot);
    for findings in findings(judgements).filter(|it| !it[0].traits.is_empty()) {
        let file =
            |finding: &Problem| finding.span().map_or("", |span| snapshot.sources.get(span.source).name.as_str());
        let is_sample = |finding: &Problem| {
            let is_of_compose = finding.span().is_some_and(|span| of_compose.contains(&span.source));
            is_expected(file(finding), finding) || is_of_compose && finding.has(Trait::UsualInCompose)
        };
        let (samples, deployed): (Vec<_>, Vec<_>) = std::mem::take(findings).into_iter().partition(is_sample);
        *findings = deployed;
        let (more, files) = (samples.len().saturating_sub(1), samples.iter().map(file).collect::<HashSet<_>>().len());
        findings.extend(samples.into_iter().next().map(|mut first| {
            first.severity = Severity::Note;
            first.notes.push("This looks like an example or a default. Change it before you deploy it.".to_owned());
            match (more, files) {
                (0, _) => {}
                (_, 1) => first.notes.push(format!("This file has {more} more like this.")),
                _ => first.notes.push(format!("There are {} like this in {files} such files.", more + 1)),
            }
            first
        }));
    }
}

/// The configuration files that Compose services run with, and no other node does.
fn files_of_compose_services(snapshot: &Snapshot) -> HashSet<SourceId> {
    let (mut of_compose, mut of_others) = (HashSet::new(), HashSet::new());
    for node in &snapshot.configurations {
        let started_by = node.environment.as_ref().map(|it| snapshot.sources.get(it.source()).name.as_str());
        let files = if started_by.is_some_and(purpose::is_compose) { &mut of_compose } else { &mut of_others };
        files.extend(node.files().into_iter().flatten().map(|file| file.source));
    }
    &of_compose - &of_others
}

fn findings(judgements: &mut [Judgement]) -> impl Iterator<Item = &mut Vec<Problem>> {
    judgements.iter_mut().filter_map(|(.., outcome)| match outcome {
        Outcome::Checked(findings) if !findings.is_empty() => Some(findings),
        _ => None,
    })
}

/// Whether the finding of this rule is to be expected in a file.
fn is_expected(path: &str, problem: &Problem) -> bool {
    problem.has(Trait::UsualInExamples) && purpose::is_example(path)
        || problem.has(Trait::UsualInDemos) && purpose::is_demo(path)
        || problem.has(Trait::UsualInCompose) && purpose::is_compose(path)
}
