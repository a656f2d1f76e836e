//! Runs the known bugs, and the rules with the trait `derivable`, on the cluster that a repository would start.

use patrolint_answer::phrase::listed;
use patrolint_decision::sketch::ClusterSketch;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::{Label, Problem};
use patrolint_model::severity::Severity;
use patrolint_model::traits::Trait;

use crate::facts::{Outline, Scene};
use crate::findings::Tally;
use crate::pages::registry::Rule;

/// Adds what the rules find in the clusters that the files of an outline would start.
pub(super) fn judge(rules: &[Rule], outline: &Outline<'_>, tally: &mut Tally) {
    for sketch in outline.sketches() {
        let is_wanted = |rule: &Rule| match rule.page().affects {
            Some(_) => sketch.release.is_some(),
            None => rule.page().traits.contains(&Trait::Derivable),
        };
        let Tally { checked, mut findings, .. } = under_every_leader(rules, &is_wanted, outline, &sketch);
        let found_in_files: Vec<&str> = tally.findings.iter().map(|(_, finding)| finding.code.as_str()).collect();
        // A rule on the files has already reported the same mistake.
        findings
            .retain(|(index, _)| !rules[*index].page().follows.iter().any(|it| found_in_files.contains(&it.as_ref())));
        for (_, finding) in &mut findings {
            move_to_files(finding, &sketch, outline.is_self_contained());
        }
        tally.checked.extend(checked);
        tally.findings.extend(findings);
    }
}

/// What the wanted rules find whichever member leads, in the words for the first leader.
pub fn under_every_leader(
    rules: &[Rule],
    is_wanted: &dyn Fn(&Rule) -> bool,
    outline: &Outline<'_>,
    sketch: &ClusterSketch,
) -> Tally {
    let clusters = sketch.clusters();
    let mut tallies = clusters.iter().map(|cluster| judge_cluster(rules, is_wanted, outline, cluster));
    let mut common = tallies.next().unwrap_or_default();
    for other in tallies {
        common.findings.retain(|(rule, _)| other.findings.iter().any(|(also, _)| also == rule));
    }
    common
}

fn judge_cluster(
    rules: &[Rule],
    is_wanted: &dyn Fn(&Rule) -> bool,
    outline: &Outline<'_>,
    cluster: &ClusterSnapshot,
) -> Tally {
    let scene = Scene::of_derived(outline, cluster);
    let (subjects, mut tally) = (scene.subjects(), Tally::default());
    for rule in rules.iter().enumerate().filter(|(_, rule)| rule.is_about_clusters && is_wanted(rule)) {
        super::judge(rule, &subjects, &mut tally);
    }
    tally
}

/// Makes it a finding in the files, which names what it assumes.
fn move_to_files(finding: &mut Problem, sketch: &ClusterSketch, is_self_contained: bool) {
    // Any other cluster can have more members, and its dynamic configuration can have been edited.
    let stops_writes = finding.voids.drain(..).any(|(guarantee, _)| guarantee == Guarantee::Writes);
    if !(is_self_contained && (stops_writes || finding.has(Trait::StopsBootstrap))) {
        finding.severity = finding.severity.min(Severity::Warning);
    }
    (finding.cluster, finding.is_in_file, finding.is_error, finding.is_transient) = (None, true, false, false);
    // Nearly every release has bugs that wait for an event, and no line of a repository is at fault for them.
    if finding.latent_in.is_some() {
        finding.traits.push(Trait::UsualInRepositories);
    }
    if finding.labels.is_empty() {
        finding.labels.extend(sketch.members.first().map(|member| Label { span: member.place, text: String::new() }));
    }
    let names: Vec<String> = sketch.members.iter().map(|member| member.name.clone()).collect();
    finding.notes.push(format!(
        "This is predicted from the files. It assumes that {} are all the members, and that the cluster runs with these settings.",
        listed(&names)
    ));
}
