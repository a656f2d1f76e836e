//! The first and the last lines of a `check` report: the result, and what it rests on.

use std::collections::{BTreeSet, HashSet};

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Cell, Document, Role};
use patrolint_answer::phrase::{counted, listed};
use patrolint_evidence::snapshot::checkout::{ClusterName, EVERY_NODE, node_name};
use patrolint_evidence::snapshot::{Dcs, LocalConfiguration, ReadFrom, RestAnswer};
use patrolint_formats::forms::content::ViewKind;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::SourceId;

use crate::check::Report;
use crate::check::grouping::{FindingGroup, distinct, grouped, grouped_by};
use crate::check::list::is_file;
use crate::facts::missing::MissingFact;
use crate::findings::omission::OmissionReason;
use crate::findings::suppression::By;

/// So many facts, and so many names of one fact, are listed of those that are missing.
const MAX_NAMES: usize = 5;

/// The headline names as many nodes as fit into about one more row.
const MAX_BYTES_OF_NODES: usize = 70;

/// What the reader has been told before the findings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// Nothing that is wrong or in doubt.
    Alone,
    /// An incident or a doubt in the logs, beside which the findings must give no all-clear.
    AfterIncidents,
}

/// A longer count of the inputs leaves no room for the nodes in the headline.
const MAX_BYTES_OF_INPUTS: usize = 45;

/// Adds the counts, or that there is no problem.
pub(super) fn add_headline(
    report: &Report<'_>,
    groups: &[FindingGroup<'_>],
    placement: Placement,
    out: &mut Document<'_>,
) {
    let subject = cluster_names(report).unwrap_or_else(|| inputs(report));
    if let Some(worst) = groups.iter().map(|it| it.first().severity).max().filter(|it| *it != Severity::Note) {
        let counts = Tone::Severity(worst).of(listed(&counts(groups)));
        return out.line(
            Role::Verdict,
            0,
            "",
            Some(2),
            [Cell::new("Found "), counts, Cell::new(format!(" in {subject}."))],
        );
    }
    let text = if report.snapshot.has_nothing() {
        let files = counted(report.snapshot.skipped.len(), "file");
        let reason = format!("The input ({files}) has no Patroni configuration, DCS dump or REST response.");
        format!("Nothing was checked. {reason}")
    } else if report.snapshot.has_no_facts() {
        "Nothing was checked.".to_owned()
    } else if report.has_only_variables() {
        "Nothing was checked. The input starts Patroni, but has none of its configuration.".to_owned()
    } else if report.is_unchecked() {
        "Nothing was checked, because no rule could run on this input.".to_owned()
    } else {
        let new = if report.suppressed.iter().any(|it| it.by == By::Baseline) { "new " } else { "" };
        let caveat = if report.checked < report.unknown.len() { ", but most rules need more input" } else { "" };
        if placement == Placement::AfterIncidents {
            let text = format!("Apart from what the chapter Incidents shows, the rules found no {new}problem{caveat}.");
            return out.line(Role::Verdict, 0, "", Some(2), text);
        }
        match checked_nodes(report) {
            None => format!("No {new}problems found in {subject}{caveat}."),
            // The nodes say more than a long count of files.
            Some(nodes) if MAX_BYTES_OF_INPUTS < subject.len() => {
                format!("No {new}problems found for {nodes}{caveat}.")
            }
            Some(nodes) => format!("No {new}problems found in {subject}, for {nodes}{caveat}."),
        }
    };
    out.verdict(report.answer().assess(Some(&report.coverage())).cell(), &text);
}

/// `pg1 and pg2`, if only files were checked. In a project, its cluster stands for a node whose name is unknown.
fn checked_nodes(report: &Report<'_>) -> Option<String> {
    let snapshot = report.snapshot;
    let nodes = snapshot.configurations.iter().filter_map(|node| match node_name(snapshot, node) {
        name if name != EVERY_NODE => Some(name),
        _ => snapshot.is_project().then(|| ClusterName::of_node(snapshot, node).to_string()),
    });
    let resources = snapshot.lone_dynamic_configurations().into_iter().filter(|(it, _)| it.managed.is_some());
    let resources = resources.filter_map(|resource @ (it, _)| match it.scope.as_str() {
        "" => snapshot.is_project().then(|| ClusterName::of_resource(resource).to_string()),
        scope => Some(format!("cluster {scope}")),
    });
    let mut names = distinct(nodes.chain(resources));
    let mut bytes = 0;
    let fitting = names.iter().take_while(|name| {
        bytes += name.len();
        bytes <= MAX_BYTES_OF_NODES
    });
    let shown = fitting.count().max(1);
    if shown < names.len() {
        let more = names.split_off(shown).len();
        names.push(format!("{more} more"));
    }
    (cluster_names(report).is_none() && !names.is_empty()).then(|| listed(&names))
}

/// The end of a report whose warnings are only listed.
pub(super) fn closing_of_digest(report: &Report<'_>, groups: &[FindingGroup<'_>]) -> Vec<String> {
    let ran = format!("Ran {}; -v says what was left out.", counted(report.checked, "rule"));
    let sentences = [ran].into_iter().chain(suppressed(report)).chain(fixable(report, groups));
    vec![Vec::from_iter(sentences).join(" ")]
}

/// `2 errors`, `1 note`
pub(super) fn counts(groups: &[FindingGroup<'_>]) -> Vec<String> {
    let count = |severity: Severity| {
        let count = groups.iter().filter(|group| group.first().severity == severity).count();
        (0 < count).then(|| counted(count, severity.name()))
    };
    [Severity::Error, Severity::Warning, Severity::Note].into_iter().filter_map(count).collect()
}

/// What was run, skipped, assumed and suppressed. The items of a list are indented.
pub(super) fn closing_lines(report: &Report<'_>, groups: &[FindingGroup<'_>], detail: Detail) -> Vec<String> {
    let snapshot = report.snapshot;
    if snapshot.has_no_facts() {
        let help = "Pass Patroni's configuration file, or read a running cluster with --online.";
        return Vec::from_iter(snapshot.has_nothing().then(|| help.to_owned()));
    }
    let input = cluster_names(report).map(|_| format!(" on {}", inputs(report))).unwrap_or_default();
    let mut ran = vec![format!("Ran {}{input}.", counted(report.checked, "rule"))];
    match (snapshot.skipped.len(), detail) {
        (_, Detail::Full) => ran.push(format!("{} did not apply.", counted(report.not_applicable, "rule"))),
        (0, _) => {}
        (1, _) => ran.push("1 other file was not used; -v lists it.".to_owned()),
        (count, _) => ran.push(format!("{count} other files were not used; -v lists them.")),
    }
    ran.extend(suppressed(report));
    let (bugs, omitted): (Vec<_>, Vec<_>) = report.omitted.iter().partition(|it| it.finding.latent_in.is_some());
    if !bugs.is_empty() && detail != Detail::Full {
        let codes = BTreeSet::from_iter(bugs.iter().map(|it| &it.finding.code));
        ran.push(format!("-v lists {} that could affect such a cluster.", counted(codes.len(), "known Patroni bug")));
    }
    if !omitted.is_empty() && detail != Detail::Full {
        let count = grouped(omitted.iter().map(|it| &it.finding), snapshot).len();
        // One of these notes says that a template was checked only in part, which an OK must not hide.
        let usual = omitted.iter().filter(|it| it.reason == OmissionReason::Usual);
        let rules = BTreeSet::from_iter(usual.map(|it| format!("{} {}", it.finding.code, it.finding.slug)));
        let rules = Vec::from_iter(rules).join(", ");
        let named = if rules.is_empty() { rules } else { format!(" ({rules})") };
        ran.push(format!("Left out {}{named}; -v says why.", counted(count, "finding")));
    }
    let mut lines: Vec<String> = fixable(report, groups).into_iter().chain([ran.join(" ")]).collect();
    lines.extend(skipped_rules(report, detail));
    if !snapshot.pins.is_empty() {
        let mut pins: Vec<String> = snapshot.pins.iter().take(MAX_NAMES).map(ToString::to_string).collect();
        let more = snapshot.pins.len() - pins.len();
        pins.extend((0 < more).then(|| format!("{more} more")));
        lines.push(format!("Checked for the pinned {}.", listed(&pins)));
    }
    lines.extend(snapshot.clusters.iter().flat_map(|it| &it.assumed).map(|fact| format!("Assumed, as given: {fact}")));
    lines
}

fn cluster_names(report: &Report<'_>) -> Option<String> {
    let clusters = report.snapshot.clusters.as_slice();
    match clusters {
        // Files say nothing about the state of their cluster.
        _ if clusters.iter().all(|it| it.dcs.is_none() && it.rest.is_empty() && it.probes.is_empty()) => None,
        [only] if only.scope.is_empty() => Some("the cluster".to_owned()),
        [only] => Some(format!("cluster {}", only.scope)),
        several => Some(counted(several.len(), "cluster")),
    }
}

fn suppressed(report: &Report<'_>) -> Vec<String> {
    let sentence = |(is_known, state): (bool, &str)| {
        let hidden = report.suppressed.iter().filter(|it| (it.by == By::Baseline) == is_known);
        match grouped(hidden.map(|it| &it.finding), report.snapshot).len() {
            0 => None,
            1 => Some(format!("1 finding is {state}.")),
            count => Some(format!("{count} findings are {state}.")),
        }
    };
    [(false, "suppressed"), (true, "in the baseline")].into_iter().filter_map(sentence).collect()
}

/// What is missing, and the commands that fetch it.
fn skipped_rules(report: &Report<'_>, detail: Detail) -> Vec<String> {
    if report.unknown.is_empty() {
        return Vec::new();
    }
    let skipped = format!("Skipped {}", counted(report.unknown.len(), "rule"));
    let reasons = grouped_by(&report.unknown, |rule| (listed(&folded(&rule.missing)), rule.code.as_str()));
    let missing = report.unknown.iter().flat_map(|rule| &rule.missing);
    let commands = distinct(missing.filter_map(|missing| missing.how_to_fetch(report.snapshot)));
    let mut lines = Vec::new();
    if detail == Detail::Full || report.is_unchecked() {
        lines.push(format!("{skipped} because input is missing:"));
        lines.extend(reasons.iter().map(|(missing, codes)| format!("  {missing} ({})", listed_codes(codes))));
        lines.extend((!commands.is_empty()).then(|| "To check more, add the output of:".to_owned()));
    } else if !commands.is_empty() {
        lines.push(format!("{skipped} (-v says why). To check more, add the output of:"));
    } else if let [(missing, _)] = reasons.as_slice() {
        lines.push(format!("{skipped} because input is missing: {missing}."));
    } else {
        lines.push(format!("{skipped} because input is missing; -v lists what they need."));
    }
    lines.extend(commands.iter().map(|command| format!("  {command}")));
    lines
}

/// Of many known bugs, only their number.
fn listed_codes(codes: &[&str]) -> String {
    let (bugs, mut listed): (Vec<&str>, Vec<&str>) = codes.iter().partition(|code| code.starts_with("PTB"));
    let counted = counted(bugs.len(), "known bug");
    match bugs.len() {
        0..=2 => listed.extend(bugs),
        _ => listed.push(&counted),
    }
    listed.join(", ")
}

/// How many findings `--fix` removes. It does not change DCS keys.
fn fixable(report: &Report<'_>, groups: &[FindingGroup<'_>]) -> Option<String> {
    let sources = &report.snapshot.sources;
    let fixes = groups.iter().filter_map(|group| {
        let in_files =
            group.findings.iter().filter(|it| it.span().is_some_and(|span| is_file(&sources.get(span.source).name)));
        in_files.filter_map(|finding| finding.fix.as_ref()).min_by_key(|fix| fix.is_safe)
    });
    let (safe, others): (Vec<_>, Vec<_>) = fixes.partition(|fix| fix.is_safe);
    Some(match (safe.len(), others.len()) {
        (0, 0) => return None,
        (safe, 0) => format!("{} can be fixed with --fix.", counted(safe, "finding")),
        (0, more) => format!("{} can be fixed with --fix --unsafe-fixes.", counted(more, "finding")),
        (safe, more) => {
            format!("{} can be fixed with --fix, and {more} more with --unsafe-fixes.", counted(safe, "finding"))
        }
    })
}

/// `3 configuration files, 1 DCS snapshot and 2 REST answers`
fn inputs(report: &Report<'_>) -> String {
    let snapshot = report.snapshot;
    let rest = snapshot.clusters.iter().flat_map(|cluster| cluster.rest.values());
    let (answered, silent): (Vec<_>, Vec<_>) = rest.partition(|answer| matches!(answer, RestAnswer::Answered { .. }));
    // Several nodes may share a file.
    let files = snapshot.configurations.iter().filter_map(LocalConfiguration::files).flatten();
    let files: HashSet<SourceId> = files.map(|file| file.source).collect();
    let environments = snapshot.configurations.iter().filter_map(|configuration| configuration.environment.as_ref());
    let environments = environments.filter(|environment| environment.is_whole());
    let read_from = |from: ReadFrom| {
        let is_read = |dcs: &Dcs| dcs.read_from.contains(&from);
        snapshot.clusters.iter().filter(|cluster| cluster.dcs.as_ref().is_some_and(is_read)).count()
    };
    let counts = [
        (files.len(), "configuration file"),
        (environments.count(), "environment file"),
        (snapshot.access_files.len(), "pg_hba/pg_ident file"),
        (snapshot.containers.len(), "deployment file"),
        (read_from(ReadFrom::Dump), "DCS snapshot"),
        (read_from(ReadFrom::View(ViewKind::Config)) + snapshot.drafts.len(), "dynamic configuration"),
        (read_from(ReadFrom::View(ViewKind::Cluster)), "GET /cluster response"),
        (read_from(ReadFrom::View(ViewKind::List)), "patronictl table"),
        (read_from(ReadFrom::View(ViewKind::History)), "GET /history response"),
        (read_from(ReadFrom::View(ViewKind::Log)), "Patroni log"),
        (answered.len(), "REST response"),
        (silent.len(), "unanswered REST request"),
        (snapshot.clusters.iter().map(|cluster| cluster.sightings.len()).sum(), "observation"),
    ];
    let counts: Vec<_> =
        counts.into_iter().filter(|(count, _)| 0 < *count).map(|(count, noun)| counted(count, noun)).collect();
    if counts.is_empty() { "no input".to_owned() } else { listed(&counts) }
}

/// Facts that differ only in what they are of, put together; of many, some.
fn folded(facts: &[MissingFact]) -> Vec<String> {
    let shortened = |items: Vec<&str>| match items.len().checked_sub(MAX_NAMES) {
        None | Some(0) => items.join(", "),
        Some(more) => format!("{} and {more} more", items[..MAX_NAMES].join(", ")),
    };
    let parts = |fact: &MissingFact| (fact.what.clone(), fact.of.clone());
    let mut facts: Vec<String> = grouped_by(facts, parts)
        .into_iter()
        .map(|(what, of)| match of.iter().flatten().map(String::as_str).collect::<Vec<_>>() {
            of if of.is_empty() => what,
            of => format!("{what} of {}", shortened(of)),
        })
        .collect();
    if let Some(more @ 1..) = facts.len().checked_sub(MAX_NAMES) {
        facts.truncate(MAX_NAMES);
        facts.push(format!("{more} more"));
    }
    facts
}
