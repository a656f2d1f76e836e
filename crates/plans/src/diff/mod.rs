//! What a configuration change does, for people and for programs.

pub mod comparison;
mod deployment;
mod edits;
mod identity;
pub mod json;
mod repository;
pub mod rollout;
mod summary;
pub mod text;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use patrolint_answer::phrase::{counted, listed};
use patrolint_answer::verdict::Answer;
use patrolint_decision::change::cluster::{ClusterChanges, NotFollowed, Standing};
use patrolint_decision::change::observed::{StateChange, uncompared};
use patrolint_decision::change::steps::Step;
use patrolint_decision::change::transition::Transition;
use patrolint_decision::change::{Change, Effect, Place};
use patrolint_evidence::snapshot::checkout::{ClusterName, EVERY_NODE, node_name};
use patrolint_evidence::snapshot::overlay::{Lacking, Overlaid};
use patrolint_evidence::snapshot::{LocalConfiguration, Snapshot, Start};
use patrolint_lint::check::grouping::{distinct, grouped_by};
use patrolint_lint::configuration;
use patrolint_lint::findings::comparison::{Comparison, lacks_inputs, unparsed_files};
use patrolint_model::config::effective::{Layer, Origin};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::SourceMap;

use crate::diff::edits::Edit;
use crate::diff::rollout::Rollout;

/// Everything that `patrolint diff` reports.
#[derive(Debug)]
pub struct Report<'a> {
    /// What the user calls the two inputs.
    pub(crate) names: [String; 2],
    /// The first input.
    pub before: &'a Snapshot,
    /// What the second one makes of it.
    pub after: Overlaid,
    /// What changes.
    pub cluster: ClusterChanges,
    /// Which findings appear and vanish.
    pub(crate) findings: Comparison,
    /// What the change needs, whether or not that is safe now. `Report::worded_steps` has the steps to follow.
    pub steps: Vec<Step>,
    /// Whether the change can be made, and its restarts.
    pub rollout: Rollout,
    /// What else differs, if both inputs are captures or checkouts.
    pub(crate) state_changes: Vec<StateChange>,
    /// Between two checkouts, the edit behind each of these, if it is known.
    pub(crate) edits: Vec<Option<Edit>>,
    /// The files that differ where they bear on a cluster, if two directories were compared.
    pub(crate) changed_files: Option<Vec<String>>,
}

/// A change with the nodes that have it.
#[derive(Debug)]
pub(crate) struct Row<'a> {
    /// The change.
    pub change: &'a Change,
    /// The nodes.
    pub nodes: Vec<&'a str>,
    /// The change as each of them has it, which contains the places of its values.
    pub changes: Vec<&'a Change>,
}

/// Settings that synchronous replication depends on.
const OF_SYNCHRONOUS_MODE: [&str; 4] =
    ["synchronous_mode", "synchronous_mode_strict", "synchronous_node_count", "maximum_lag_on_syncnode"];

impl Report<'_> {
    /// The same, cluster by cluster if a repository has several.
    fn rows_by_cluster(&self) -> Vec<(Option<&ClusterName>, Row<'_>)> {
        let has_several = self.has_several_clusters();
        let mut by_path: BTreeMap<_, Vec<Row<'_>>> = BTreeMap::new();
        for node in &self.cluster.nodes {
            for change in &node.changes {
                let rows = by_path.entry((has_several.then_some(&node.cluster), &change.path)).or_default();
                match rows.iter_mut().find(|row| row.change.is_alike(change)) {
                    // The branches of an undecided condition can differ in other changes.
                    Some(row) if self.after.is_checkout && row.nodes.contains(&node.name.as_str()) => {}
                    Some(row) => {
                        row.nodes.push(&node.name);
                        row.changes.push(change);
                    }
                    None => rows.push(Row { change, nodes: vec![&node.name], changes: vec![change] }),
                }
            }
        }
        let rows = by_path.into_iter().flat_map(|((cluster, _), rows)| rows.into_iter().map(move |row| (cluster, row)));
        let mut rows = Vec::from_iter(rows);
        rows.sort_by_key(|(cluster, row)| (*cluster, &row.change.effect));
        rows
    }

    /// Takes back what only follows from a file of a checkout that does not parse.
    pub fn allow_for_unparsed_files(&mut self) {
        if !self.after.is_checkout {
            return;
        }
        let (before, newer) = (self.before, &self.after.snapshot);
        if lacks_inputs(before, newer) {
            self.cluster.nodes.clear();
            self.steps.clear();
        }
        // Such a file names neither its node nor its cluster, but its earlier state may.
        let pairs = newer.configurations.iter().zip(&self.after.replaces);
        for (unparsed, replaced) in pairs.filter(|(node, _)| node.document.is_none()) {
            let file = newer.file_of(unparsed.source);
            let earlier = replaced.map(|index| &before.configurations[index]).filter(|node| node.document.is_some());
            for node in self.cluster.nodes.iter_mut().filter(|node| node.file == file && node.name == EVERY_NODE) {
                node.name = earlier.map_or_else(|| file.to_owned(), |earlier| node_name(before, earlier));
                if let Some(earlier) = earlier {
                    node.cluster = ClusterName::of_node(before, earlier);
                }
            }
        }
    }

    /// Whether a finding that appears is at least this bad.
    pub(crate) fn reaches(&self, severity: Severity) -> bool {
        self.findings.appeared.iter().any(|finding| severity <= finding.severity)
    }

    /// The worst harm among the findings that appear, or that the change must not be made.
    pub fn answer(&self) -> Answer {
        Answer::of_findings(&self.findings.appeared, self.is_refused(), self.is_uncompared()).unsafe_if(self.is_no_go())
    }

    /// Whether not a single node could be compared.
    pub(crate) fn is_uncompared(&self) -> bool {
        !self.cluster.nodes.iter().any(|node| node.is_compared())
            && self.state_changes.is_empty()
            && !self.has_same_files()
    }

    /// Whether Patroni does not take a new configuration.
    pub fn is_refused(&self) -> bool {
        let is_refused = |standing: &Standing| matches!(standing, Standing::Refused(_) | Standing::Rejected(_));
        self.cluster.nodes.iter().any(|node| is_refused(&node.standing))
    }

    /// What becomes of margins and synchronous replication, or why that is not known; `None`: nothing.
    pub fn transition(&self) -> Option<Result<&Transition, &NotFollowed>> {
        match &self.cluster.transition {
            Ok(transition) => transition.is_any().then_some(Ok(transition)),
            Err(missing) => {
                let is_asked = |change: &Change| {
                    let is_used = !matches!(change.effect, Effect::Nothing(_));
                    let first = change.path.first().map(String::as_str).unwrap_or_default();
                    is_used && (OF_SYNCHRONOUS_MODE.contains(&first) || first == "tags")
                };
                let is_asked = self.cluster.nodes.iter().flat_map(|node| &node.changes).any(is_asked);
                is_asked.then_some(Err(missing))
            }
        }
    }

    fn remarks_on_servers(&self) -> Vec<String> {
        let masked =
            BTreeSet::from_iter(self.cluster.nodes.iter().flat_map(|node| &node.masked).map(|path| path.join(".")));
        let overridden = self.rollout.overridden.iter();
        let mut remarks = Vec::from_iter(overridden.map(|(name, members)| {
            format!("{name} would not change on {}, because ALTER SYSTEM overrides it there.", listed(members))
        }));
        if !masked.is_empty() {
            let names = listed(&Vec::from_iter(masked));
            remarks.push(format!(
                "Each capture masks secrets differently, so patrolint could not compare those in {names}."
            ));
        }
        let Some(index) = self.cluster.state.filter(|_| self.after.has_state) else { return remarks };
        let names = Vec::from_iter(uncompared(&self.before.clusters[index], &self.after.snapshot.clusters[index]));
        let text = "Some facts are in only one input, so they were not compared, for";
        remarks.extend((!names.is_empty()).then(|| format!("{text} {}.", listed(&names))));
        remarks
    }

    /// What could not be compared, or was taken from the first input, in words.
    pub(crate) fn remarks(&self) -> Vec<String> {
        let mut remarks = self.remarks_on_servers();
        let named = |is_meant: &dyn Fn(&Standing) -> bool| -> Option<String> {
            let nodes = self.cluster.nodes.iter().filter(|node| is_meant(&node.standing));
            let names: Vec<&str> = nodes.map(|node| node.name.as_str()).collect();
            (!names.is_empty()).then(|| names.join(", "))
        };
        let [before, after] = &self.names;
        let newer = &self.after.snapshot;
        for (files, when) in
            [(unparsed_files(self.before, newer), "before"), (unparsed_files(newer, self.before), "after")]
        {
            if !files.is_empty() {
                remarks.push(format!(
                    "{} cannot be parsed {when} the change, so the findings and settings that may depend on that were not compared.",
                    listed(&Vec::from_iter(files.into_iter().map(str::to_owned)))
                ));
            }
        }
        if let Some(names) = named(&|standing| *standing == Standing::New).filter(|_| !self.after.is_checkout) {
            remarks.push(format!("Only {after} has a configuration for {names}, so it was not compared."));
        }
        if let Some(names) = named(&|standing| *standing == Standing::DynamicAlone).filter(|_| !self.after.is_checkout)
        {
            remarks.push(format!(
                "The input has no configuration file for {names}. Local settings could override the dynamic configuration."
            ));
        }
        if self.after.is_newer.contains(&true)
            && let Some(names) = named(&|standing| *standing == Standing::Whole { is_newer: false })
        {
            remarks.push(format!("{after} has no configuration file for {names}, so that is treated as unchanged."));
        }
        if let Some(Lacking { held, settings, is_part }) = &self.after.lacking {
            let lacks = settings.len();
            remarks.push(match is_part {
                true => format!(
                    "{after} has {} and omits {lacks} of the current dynamic settings. Omitted settings are treated as unchanged (as with --apply). If this is the whole new configuration, use --replace.",
                    counted(*held, "setting")
                ),
                false => format!(
                    "{after} omits {}, {} as removed (as with --replace). To change only \
                     the settings in the file, use --apply.",
                    settings.join(", "),
                    if lacks == 1 { "which is treated" } else { "which are treated" },
                ),
            });
        }
        if !self.after.has_dynamic && self.before.clusters.iter().any(|cluster| cluster.dcs.is_some()) {
            remarks.push(format!("{after} has no dynamic configuration, so that is treated as unchanged."));
        }
        if let Some(unreached) =
            self.cluster.transition.as_ref().ok().map(|it| &it.unreached).filter(|it| !it.is_empty())
        {
            remarks.push(format!(
                "The REST API of {} was unreachable when this input was collected. The fault tolerance assumes that the other members can reach it.",
                unreached.join(", ")
            ));
        }
        for node in &self.cluster.nodes {
            let [start, new_start] = node.starts.map(started_with);
            if start != new_start {
                remarks.push(format!(
                    "Patroni on {} was started with {start}. Switching to {new_start} needs a restart, because a reload \
                     reads the original source.",
                    node.name
                ));
            } else if node.changes.iter().any(is_left_by_reload) {
                remarks.push(format!(
                    "Patroni on {} reads its environment only at startup, so a reload is not enough.",
                    node.name
                ));
            }
            if self.has_same_files() {
                continue;
            }
            if !node.unknown.is_empty() {
                let names = Vec::from_iter(node.unknown.iter().map(|path| path.join(".")));
                remarks.push(format!(
                    "Only the deployment fills in {}, so patrolint compared what is written instead of the result.",
                    listed(&names)
                ));
            }
            if self.after.is_checkout && node.is_only_variables() {
                continue;
            }
            if node.is_unevaluated {
                remarks.push(format!(
                    "The configuration of {} was not compared, because too much of it is unknown.",
                    node.name
                ));
            } else if let (Standing::RefusedBefore(raised), true) = (&node.standing, self.after.is_checkout) {
                remarks.push(format!(
                    "A configuration of {} does not load in {before} ({raised}), so it was not compared.",
                    node.cluster
                ));
            } else if let Standing::RefusedBefore(raised) = &node.standing {
                remarks.push(format!(
                    "Patroni on {} cannot start with the configuration in {before} ({raised}), so there is nothing to compare.",
                    node.name
                ));
            }
        }
        distinct(remarks)
    }
}

/// Whether a reload would do if the value were in a file.
fn is_left_by_reload(change: &Change) -> bool {
    change.effect == Effect::RestartPatroni && change.is_of_environment()
}

fn started_with(start: Start) -> &'static str {
    match start {
        Start::File => "a file",
        Start::Directory => "a directory",
        Start::Environment => "only its environment",
    }
}

/// Where the values of a change are written, node by node: where the new one is, and where the old one was if that is gone or
/// was written in something else.
fn places(row: &Row<'_>, report: &Report<'_>) -> Vec<String> {
    let (before, after) = (report.before, &report.after.snapshot);
    let newer = || (0..after.configurations.len()).filter(|index| report.after.is_newer[*index]);
    let older = newer().filter_map(|index| report.after.replaces[index]);
    let folders = [
        folder(older.map(|index| &before.configurations[index]), &before.sources),
        folder(newer().map(|index| &after.configurations[index]), &after.sources),
    ];
    let folders =
        if report.after.is_checkout { [before, after].map(|it| it.checkout.root.clone() + "/") } else { folders };
    let layer = |origin: &Option<Origin>| match origin {
        Some(Origin::Written { layer, .. }) => Some(layer.clone()),
        _ => None,
    };
    let is_rendered = |origin: &Option<Origin>| matches!(origin, Some(Origin::Written { span, .. }) if after.sources.get(span.source).origins().is_some());
    let mut places: Vec<String> = Vec::new();
    for change in row.changes.iter().filter(|change| change.place == Place::Local || report.after.is_checkout) {
        let written = |origin: &Option<Origin>, sources: &SourceMap, folder: &str| {
            layer(origin).and(origin.as_ref()).map(|origin| configuration::origin_below(origin, sources, folder))
        };
        let from = written(&change.from, &before.sources, &folders[0]);
        let place = match (from, written(&change.to, &after.sources, &folders[1])) {
            (Some(from), Some(to)) if layer(&change.from) != layer(&change.to) => format!("{from} → {to}"),
            (Some(from), None) => format!("was in {from}"),
            // Of the lines that make a rendered value, the one that was edited counts.
            (Some(_), Some(to)) if is_rendered(&change.to) && layer(&change.to) == Some(Layer::File) => {
                report.edit(change).and_then(|edit| Some(format!("{}:{}", edit.file, edit.line?))).unwrap_or(to)
            }
            (_, Some(to)) => to,
            (None, None) => continue,
        };
        places.push(place);
    }
    distinct(places)
}

/// The folder that all files of these nodes lie in, with the slash at its end.
fn folder<'a>(configurations: impl Iterator<Item = &'a LocalConfiguration>, sources: &SourceMap) -> String {
    let files = configurations.flat_map(|configuration| configuration.files().unwrap_or_default());
    let folders = files.map(|file| {
        let name = sources.get(file.source).name.as_str();
        &name[..name.rfind('/').map_or(0, |slash| slash + 1)]
    });
    let common = |one: &'_ str, other: &str| {
        let parts = one.split_inclusive('/').zip(other.split_inclusive('/'));
        parts.take_while(|(one, other)| one == other).map(|(part, _)| part.len()).sum::<usize>()
    };
    folders.reduce(|one, other| &one[..common(one, other)]).unwrap_or_default().to_owned()
}

/// Findings with the same message, with all their places: `patroni.yml:41`.
fn grouped<'a>(findings: &'a [Problem], sources: &SourceMap) -> Vec<(&'a Problem, Vec<String>)> {
    let groups = grouped_by(findings, |finding| ((&finding.code, &finding.message), finding));
    let places = |same: &[&Problem]| same.iter().filter_map(|finding| place(finding, sources)).collect();
    groups.into_iter().map(|(_, same)| (same[0], places(&same))).collect()
}

/// Where a finding is.
fn place(finding: &Problem, sources: &SourceMap) -> Option<String> {
    let span = finding.labels.first()?.span;
    let source = sources.get(span.source);
    Some(format!("{}:{}", source.name, source.position(span.start).line))
}
