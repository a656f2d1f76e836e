//! Runs the rules on a snapshot. [`check`] returns the findings, and which rules could not be evaluated.
//!
//! The files in this folder give a finding its place, its certainty, its identity and its order, or suppress it.

pub(crate) mod certainty;
pub mod comparison;
pub(crate) mod declarations;
mod deployed_proxies;
pub mod derived_clusters;
pub(crate) mod identity;
mod meter;
pub mod omission;
pub(crate) mod order;
pub(crate) mod overridden;
pub(crate) mod place;
pub(crate) mod relocation;
pub(crate) mod samples;
pub mod suppression;
pub(crate) mod unknown_values;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use minijinja::{ErrorKind, Value};
use rayon::prelude::*;
use tracing::{debug, trace};

use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{MANY, Snapshot};
use patrolint_model::bounds::max_findings;
use patrolint_model::problem::{Cause, Label, Problem, VoidedGuarantee};
use patrolint_model::severity::Severity;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::edit::Fix;
use patrolint_model::syntax::tree::Span;

use crate::advice::commands::AdviceWriter;
use crate::advice::guard::guard_advice;
use crate::advice::{operators, workarounds};
use crate::expression::{Compiled, extended};
use crate::facts::missing::{MissingFact, MissingKind};
use crate::facts::{Outline, Scene, Subject, Subjects};
use crate::findings::meter::Meter;
use crate::findings::overridden::LocalOverrides;
use crate::functions::Hit;
use crate::pages::page::{Affects, Each};
use crate::pages::registry::{Registry, Rule};
use crate::pages::{known_bugs, page};
use crate::settings::Settings;

/// Code, slug and outcome of a rule.
pub type Judgement = (page::Text, page::Text, Outcome);

/// Judges the input by every rule, in order of their codes.
///
/// A rule that found something but could not judge every part of the input has two outcomes, `Checked` first.
pub fn check(registry: &Registry, snapshot: &Snapshot, given: Given) -> Vec<Judgement> {
    check_and_count(registry, snapshot, given, &Settings::default()).0
}

/// Like [`check`] with the user's settings, and returns which findings are allowed.
pub fn check_and_count(
    registry: &Registry,
    snapshot: &Snapshot,
    given: Given,
    settings: &Settings,
) -> (Vec<Judgement>, Vec<suppression::Suppressed>) {
    let Verdict { mut judgements, suppressed, is_passed, .. } =
        check_each(registry, &[Input { snapshot, given, settings }]).remove(0);
    let known: BTreeSet<page::Text> = judgements.iter().map(|(code, ..)| code.clone()).collect();
    for (rule, is_passed) in registry.rules().iter().zip(is_passed).filter(|(rule, _)| !known.contains(rule.code())) {
        let outcome = if is_passed { Outcome::Checked(Vec::new()) } else { Outcome::NotApplicable };
        judgements.push((rule.code.clone(), rule.slug.clone(), outcome));
    }
    judgements.sort_by(|(one, ..), (two, ..)| one.cmp(two));
    (judgements, suppressed)
}

/// What is judged by itself.
#[derive(Clone, Copy)]
pub(crate) struct Input<'a> {
    /// What the files state.
    pub snapshot: &'a Snapshot,
    /// Facts that outrank them.
    pub given: Given,
    /// What the user decided about rules and findings.
    pub settings: &'a Settings,
}

/// What came of a rule on one input.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    /// It was judged; these are its findings, none if nothing is wrong.
    Checked(Vec<Problem>),
    /// It does not apply to this input.
    NotApplicable,
    /// It could not be judged, because these facts are missing.
    Unknown {
        /// What is missing.
        missing: Vec<MissingFact>,
    },
}

/// What came of all rules on one input.
pub(crate) struct Verdict {
    /// Of the rules that found or lack something; those of one rule stand together.
    pub judgements: Vec<Judgement>,
    /// The findings that are allowed.
    pub suppressed: Vec<suppression::Suppressed>,
    /// The findings that do not matter for this input.
    pub omitted: Vec<omission::OmittedFinding>,
    /// For each rule of the registry, whether it applies and has no judgement.
    pub is_passed: Vec<bool>,
    /// How many rules the user has left out.
    pub deselected: usize,
    /// The guarantees that the findings void, the gravest first. A finding that is allowed voids none.
    pub voided: Vec<VoidedGuarantee>,
}

/// So many clusters meet a rule before the next rule is taken: the code of all rules does not fit into a processor's cache.
pub const TOGETHER: usize = 16;

/// A verdict for each input; hundreds of clusters are judged on all processors.
pub(crate) fn check_each(registry: &Registry, inputs: &[Input<'_>]) -> Vec<Verdict> {
    check_by(registry, inputs, Selection::All)
}

/// The guarantees that findings void. Only the rules that can void one are evaluated.
pub(crate) fn voided(registry: &Registry, input: Input<'_>) -> Vec<VoidedGuarantee> {
    check_by(registry, &[input], Selection::Voiding).remove(0).voided
}

/// Which rules are evaluated.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selection {
    All,
    Voiding,
}

fn check_by(registry: &Registry, inputs: &[Input<'_>], selection: Selection) -> Vec<Verdict> {
    let outlines: Vec<_> = inputs.iter().map(|input| Outline::all(input.snapshot, input.given)).collect();
    let all: Vec<&Outline<'_>> = outlines.iter().flatten().collect();
    let judge = |some: &[&Outline<'_>]| {
        let mut tallies = judge_together(registry.rules(), selection, some);
        // A cluster that does not run yet has no guarantees to void.
        if selection == Selection::All {
            for (outline, tally) in some.iter().zip(&mut tallies) {
                derived_clusters::judge(registry.rules(), outline, tally);
            }
        }
        tallies
    };
    let mut tallies = all.chunks(64 * TOGETHER).flat_map(|wave| match wave.len() < MANY {
        true => wave.chunks(TOGETHER).flat_map(judge).collect::<Vec<_>>(),
        false => wave.par_chunks(TOGETHER).flat_map_iter(judge).collect(),
    });
    inputs
        .iter()
        .zip(&outlines)
        .map(|(input, own)| verdict(registry, *input, tallies.by_ref().take(own.len())))
        .collect()
}

fn verdict(
    registry: &Registry,
    Input { snapshot, settings, .. }: Input<'_>,
    scenes: impl Iterator<Item = Tally>,
) -> Verdict {
    let rules = registry.rules();
    let (mut is_passed, mut judged) = (vec![false; rules.len()], BTreeMap::new());
    let blank = |index: &usize| Judged { rule: &rules[*index], findings: Vec::new(), missing: Vec::new() };
    for (number, tally) in scenes.enumerate() {
        tally.checked.into_iter().for_each(|rule| is_passed[rule as usize] = true);
        for (rule, finding) in tally.findings {
            judged.entry(rule).or_insert_with_key(blank).findings.push((number, finding));
        }
        for (rule, fact) in tally.missing {
            judged.entry(rule).or_insert_with_key(blank).missing.push(fact);
        }
    }
    judged.keys().for_each(|rule| is_passed[*rule] = false);
    // A text that another program fills in is unknown.
    let is_known = |label: &Label| {
        let source = snapshot.sources.get(label.span.source);
        !source.is_filled_in(label.span.start, label.span.end)
    };
    // Parts of a template with different conditions are not there together, as far as is known.
    let condition = |label: &Label| {
        snapshot.sources.get(label.span.source).condition(label.span.start).map(|part| (label.span.source, part))
    };
    let are_together = |labels: &[Label]| labels.windows(2).all(|pair| condition(&pair[0]) == condition(&pair[1]));
    let holds = |finding: &Problem| finding.labels.iter().all(is_known) && are_together(&finding.labels);
    let mut found: Vec<&mut Judged<'_>> = judged.values_mut().filter(|judged| !judged.findings.is_empty()).collect();
    for Judged { findings, .. } in &mut found {
        findings.retain(|(_, finding)| holds(finding));
        findings.iter_mut().for_each(|(_, finding)| certainty::lower_if_uncertain(finding, snapshot));
        findings.iter_mut().for_each(|(_, finding)| relocation::relocate(finding, &snapshot.sources));
        findings.sort_by(|(_, one), (_, two)| (one.span(), &one.message).cmp(&(two.span(), &two.message)));
        // Several nodes may share a file.
        findings.dedup_by(|(_, copy), (_, kept)| {
            let prints_alike = copy.labels.first() == kept.labels.first() && copy.message == kept.message;
            if prints_alike {
                kept.voids.append(&mut copy.voids);
                kept.is_overridden &= copy.is_overridden;
                // One node for which the finding is certain is enough.
                if kept.severity < copy.severity {
                    (kept.severity, kept.notes) = (copy.severity, std::mem::take(&mut copy.notes));
                }
            }
            prints_alike
        });
    }
    guard_advice(snapshot, found.iter_mut().flat_map(|judged| &mut judged.findings).map(|(_, it)| it.as_mut()));
    link_causes(snapshot, &mut found);
    let mut judgements = Vec::with_capacity(judged.len());
    judged.into_values().for_each(|judged| judged.add_to(&mut judgements));
    samples::drop_consequences_of_placeholders(&mut judgements);
    let count = judgements.len();
    let mut suppressed = suppression::apply(registry, snapshot, settings, &mut judgements);
    for (added, ..) in &judgements[count..] {
        is_passed[rules.partition_point(|rule| rule.code < *added)] = false;
    }
    let mut omitted = omission::apply(snapshot, settings, &mut judgements);
    samples::report_once(snapshot, &mut judgements);
    if settings.has_severities() {
        weigh(registry, snapshot, settings, &mut judgements);
    }
    // This comes last, so that a comment that allows a rule does not count as unused when the rule is left out.
    let mut deselected = HashSet::new();
    if !settings.selection.is_all() {
        for (rule, is_passed) in rules.iter().zip(&mut is_passed).filter(|(rule, _)| !settings.selection.includes(rule))
        {
            deselected.insert(rule.code());
            *is_passed = false;
        }
        judgements.retain(|(code, ..)| !deselected.contains(code.as_ref()));
        suppressed.retain(|allowed| !deselected.contains(allowed.finding.code.as_str()));
        omitted.retain(|it| !deselected.contains(it.finding.code.as_str()));
    }
    let mut voided = voided_by(&judgements);
    voided.extend(snapshot.clusters.iter().flat_map(|cluster| &cluster.ongoing_incidents).cloned());
    Verdict { judgements, suppressed, omitted, is_passed, deselected: deselected.len(), voided }
}

/// What the findings that are reported void, each once.
fn voided_by(judgements: &[Judgement]) -> Vec<VoidedGuarantee> {
    let findings = judgements.iter().flat_map(|(.., outcome)| match outcome {
        Outcome::Checked(findings) => findings.as_slice(),
        _ => &[],
    });
    // The replicas do not stream because the leader is dead, and that says nothing about the next leader.
    let outages = BTreeSet::from_iter(findings.clone().filter(|it| it.is_outage()).map(|it| &it.code));
    let findings = findings.filter(|it| it.caused_by.as_ref().is_none_or(|cause| !outages.contains(&cause.code)));
    let mut voided: Vec<VoidedGuarantee> = findings.flat_map(|it| it.voided()).collect();
    voided
        .sort_by_cached_key(|it| (it.guarantee, !it.is_error, it.code.clone(), it.member.clone(), it.message.clone()));
    voided.dedup();
    voided
}

/// Gives findings the severities that the user wants, and drops those that are off.
fn weigh(registry: &Registry, snapshot: &Snapshot, settings: &Settings, judgements: &mut [Judgement]) {
    for (code, _, outcome) in judgements {
        let (Outcome::Checked(findings), Some(rule)) = (outcome, registry.find(code)) else { continue };
        findings.retain_mut(|finding| {
            let severity = settings.severity(rule, finding, &snapshot.sources);
            finding.severity = severity.unwrap_or(finding.severity);
            severity.is_some()
        });
    }
}

/// What came of a rule on all of the input.
struct Judged<'a> {
    rule: &'a Rule,
    /// Each with the number of the scene that it is about.
    findings: Vec<(usize, Box<Problem>)>,
    missing: Vec<MissingFact>,
}

impl Judged<'_> {
    fn add_to(self, judgements: &mut Vec<Judgement>) {
        let Self { rule, findings, mut missing } = self;
        let mut add = |outcome| judgements.push((rule.code.clone(), rule.slug.clone(), outcome));
        if !findings.is_empty() || missing.is_empty() {
            add(Outcome::Checked(findings.into_iter().map(|(_, finding)| *finding).collect()));
        }
        if !missing.is_empty() {
            missing.sort_unstable_by(MissingFact::by_text);
            missing.dedup();
            add(Outcome::Unknown { missing });
        }
    }
}

/// What came of rules on one scene; the numbers are their places in the registry.
#[derive(Default)]
pub struct Tally {
    checked: Vec<u32>,
    /// Findings are large, and these lists are joined and sorted many times.
    pub findings: Vec<(usize, Box<Problem>)>,
    missing: Vec<(usize, MissingFact)>,
}

/// A tally for each scene; hundreds of files are judged on all processors.
fn judge_together(rules: &[Rule], selection: Selection, outlines: &[&Outline<'_>]) -> Vec<Tally> {
    let scenes: Vec<Scene<'_>> = outlines.iter().map(|outline| Scene::of(outline)).collect();
    let subjects: Vec<Subjects<'_>> = scenes.iter().map(Scene::subjects).collect();
    let blanks =
        || scenes.iter().map(|_| Tally { checked: Vec::with_capacity(rules.len() / 2), ..Tally::default() }).collect();
    let add = |mut tallies: Vec<Tally>, rule: (usize, &Rule)| {
        if selection == Selection::All || rule.1.can_void {
            tallies.iter_mut().zip(&subjects).for_each(|(tally, subjects)| judge(rule, subjects, tally));
        }
        tallies
    };
    if scenes.iter().all(|scene| scene.configurations.len() < MANY) {
        return rules.iter().enumerate().fold(blanks(), add);
    }
    // Or the first rule that reads them assembles them all, while the others wait.
    scenes.iter().for_each(|scene| scene.configurations.par_iter().for_each(|file| _ = scene.effective(file)));
    rules.par_iter().enumerate().with_max_len(1).fold(blanks, add).reduce(blanks, |mut tallies, later| {
        for (tally, later) in tallies.iter_mut().zip(later) {
            tally.checked.extend(later.checked);
            tally.findings.extend(later.findings);
            tally.missing.extend(later.missing);
        }
        tallies
    })
}

fn judge((index, rule): (usize, &Rule), subjects: &Subjects<'_>, tally: &mut Tally) {
    let (scene, mut is_checked) = (subjects.scene, false);
    if let Some(found) = deployed_proxies::check(rule, &subjects.proxies) {
        tally.findings.extend(found.into_iter().map(|finding| (index, Box::new(finding))));
        return tally.checked.push(index as u32);
    }
    if scene.cluster.is_none() && (rule.is_about_clusters || subjects.lack(&rule.keys)) {
        let lacks = if rule.is_about_clusters { "the state of a cluster" } else { "the settings that it is about" };
        trace!(target: "patrolint::rules", "{} is skipped: the input does not contain {lacks}", rule.code);
        return;
    }
    let mut note = |fact: MissingFact| {
        if tally.missing.last().is_none_or(|last| (last.0, &last.1) != (index, &fact)) {
            debug!(target: "patrolint::rules", "{} is skipped: {fact}", rule.code);
            tally.missing.push((index, fact));
        }
    };
    let (mut left_out, mut overrides) = (Vec::new(), LocalOverrides::default());
    // A dynamic configuration by itself lacks all the rest, which other inputs may show.
    let mut lacks = |fact: MissingFact| {
        if !scene.is_draft {
            note(fact);
        }
    };
    let (each, meter) = (&rule.page().each, Meter::of(subjects));
    for kind in each.iter() {
        if let Some(cluster) = scene.cluster.filter(|_| *kind == Each::Members && !scene.settles_state()) {
            let what = if cluster.dcs.is_none() { "DCS snapshot" } else { "leader and member keys" };
            lacks(MissingFact::new(MissingKind::DcsKeys, format!("no {what}"), cluster.name()));
        }
        for subject in subjects.of(*kind, each).iter().filter(|it| *kind != Each::Dynamics || it.dynamic.is_some()) {
            if let Some(name) = unreadable(rule, subject) {
                lacks(MissingFact::other(format!("{name} cannot be loaded")));
                continue;
            }
            if is_spent(meter.as_ref(), &mut left_out) {
                break;
            }
            let known = left_out.len();
            match judge_one(rule, subject, meter.as_ref(), &mut left_out) {
                Ok(None) => {}
                Ok(Some(found)) if found.is_empty() => is_checked |= left_out.len() == known,
                Ok(Some(mut found)) => {
                    is_checked = true;
                    unknown_values::settle(&mut found, rule, subject);
                    overrides.mark(&mut found, subject);
                    if let Some(managed) = scene.managed {
                        found.iter_mut().for_each(|it| operators::adapt_fix(it, managed, &scene.snapshot.sources));
                    }
                    tally.findings.extend(found.into_iter().map(|finding| (index, Box::new(finding))));
                }
                Err(missing) => missing.into_iter().for_each(&mut lacks),
            }
        }
    }
    left_out.into_iter().for_each(note);
    if is_checked {
        tally.checked.push(index as u32);
    }
}

/// Whether a rule has looked at so much that it stops; then that is added to `left_out`.
fn is_spent(meter: Option<&Meter>, left_out: &mut Vec<MissingFact>) -> bool {
    let is_spent = meter.is_some_and(Meter::is_spent);
    left_out.extend(is_spent.then(|| MissingFact::beyond_limit("nodes", "the later ones")));
    is_spent
}

/// The name of the subject's file, if that cannot be loaded; nothing in it can be judged but the reason for that.
fn unreadable<'a>(rule: &Rule, subject: &Subject<'a>) -> Option<&'a str> {
    let configuration = subject.configuration.filter(|configuration| configuration.document.is_none())?;
    let is_about_that = rule.page().function.as_deref() == Some("parse_error");
    let source = configuration.error.as_ref().map_or(configuration.source, |error| error.span.source);
    (!is_about_that).then(|| subject.scene.snapshot.sources.get(source).name.as_str())
}

/// The findings of one evaluation; `None`: not applicable.
///
/// # Errors
///
/// The facts that are missing.
fn judge_one(
    rule: &Rule,
    subject: &Subject<'_>,
    meter: Option<&Meter>,
    left_out: &mut Vec<MissingFact>,
) -> Result<Option<Vec<Problem>>, Vec<MissingFact>> {
    let (page, compiled) = (rule.page(), rule.compiled());
    if !page.keys.is_empty() && !page.keys.iter().any(|key| subject.has(key)) {
        trace!(target: "patrolint::rules", "{} is skipped: none of these is set: {}", rule.code, page.keys.join(", "));
        return Ok(None);
    }
    let counted = meter.map(|meter| meter.around(&subject.values));
    let values = counted.as_ref().unwrap_or(&subject.values);
    let applies = page.applies.as_ref().map_or(Ok(true), |condition| holds(compiled, condition, values));
    if matches!(applies, Ok(false)) {
        trace!(target: "patrolint::rules", "{} is skipped: its condition `applies` does not hold", rule.code);
        return Ok(None);
    }
    let missing = subject.missing(&page.needs, &page.each);
    if !missing.is_empty() {
        return Err(missing);
    }
    applies?;
    let is_spared = |affects: &Affects| subject.scene.only_release.is_some_and(|release| !affects.includes(release));
    if page.affects.as_ref().is_some_and(is_spared) {
        Ok(Some(Vec::new()))
    } else {
        find(rule, subject, values, meter, left_out).map(Some)
    }
}

/// The same where the rule applies and has what it needs.
fn find(
    rule: &Rule,
    subject: &Subject<'_>,
    values: &Value,
    meter: Option<&Meter>,
    left_out: &mut Vec<MissingFact>,
) -> Result<Vec<Problem>, Vec<MissingFact>> {
    let (page, compiled) = (rule.page(), rule.compiled());
    let write = |values: &Value, labels, names| {
        let finding = finding(rule, Some(subject), values, labels);
        declarations::problem(rule, subject, values, names, finding)
    };
    let fires = |values: &Value| page.when.as_ref().map_or(Ok(true), |condition| holds(compiled, condition, values));
    if let Some(affects) = &page.affects {
        let affected = affected(rule, subject, affects)?;
        if affected.is_empty() {
            return Ok(Vec::new());
        }
        let members: Value = affected.iter().map(|name| subject.scene.member_value(name)).collect();
        let releases: BTreeSet<_> =
            releases(subject, &affected).into_iter().map(|it| rule.release_described(it)).collect();
        let named = releases.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
        let fixed_in = releases.last().and_then(|newest| known_bugs::nearest_fix(&[affects], *newest));
        let fixed_in = Value::from(fixed_in.map(|release| release.to_string()).unwrap_or_default());
        let values = extended(
            values,
            [("affected", members), ("fixed_in", fixed_in), ("affected_releases", named.as_str().into())],
        );
        let found = fires(&values)?.then(|| {
            let labels = affected.iter().filter_map(|name| version_label(subject, name)).collect();
            let values = extended(&values, [("workarounds", workarounds::help(rule, subject.scene).into())]);
            let mut found = write(&values, labels, Vec::new());
            let is_latent = page.latent && found.severity == Severity::Note;
            found.latent_in = is_latent.then(|| Vec::from_iter(releases));
            found
        });
        return Ok(found.into_iter().collect());
    }
    let hits = match (rule.function(), &page.items) {
        (Some(function), _) => function(subject)?,
        (None, Some(items)) => each_item(compiled, items, values)?,
        (None, None) if fires(values)? => return Ok(vec![write(values, Vec::new(), Vec::new())]),
        (None, None) => return Ok(Vec::new()),
    };
    let (mut findings, mut more): (Vec<Problem>, usize) = (Vec::new(), 0);
    let most = max_findings(subject.scene.snapshot.configurations.len().max(subject.scene.snapshot.clusters.len()));
    for Hit { labels, values: own, fix, left_out: beyond } in hits {
        if beyond.is_some() {
            left_out.extend(beyond);
            continue;
        }
        if is_spent(meter, left_out) {
            break;
        }
        if most <= findings.len() && page.when.is_none() {
            more += 1;
            continue;
        }
        let values = match own.is_empty() {
            true => values.clone(),
            false => extended(values, own.clone()),
        };
        match fires(&values)? {
            false => {}
            true if most <= findings.len() => more += 1,
            true => {
                let mut found = write(&values, labels, identity::subject_of(&own));
                found.fix = fix.or(found.fix.take());
                findings.push(found);
            }
        }
    }
    if let (1.., Some(last)) = (more, findings.last_mut()) {
        last.notes.push(format!("and {more} more like this"));
    }
    Ok(findings)
}

/// One hit for each item of an expression's value, as `item`, with its number as `index`.
fn each_item(compiled: &Compiled, items: &page::Text, values: &Value) -> Result<Vec<Hit>, Vec<MissingFact>> {
    let items = compiled.value(items, values).map_err(|error| lacking(compiled, &error, items, values))?;
    let items = items.try_iter().map_err(|error| lacking(compiled, &error, "", values))?;
    let hit = |(index, item)| Hit { values: vec![("item", item), ("index", Value::from(index))], ..Hit::default() };
    Ok(items.enumerate().map(hit).collect())
}

/// Evaluates a condition of a page.
///
/// # Errors
///
/// What is missing: the condition reads a fact that is not there.
fn holds(compiled: &Compiled, condition: &page::Text, values: &Value) -> Result<bool, Vec<MissingFact>> {
    let value = compiled.value(condition, values).map_err(|error| lacking(compiled, &error, condition, values))?;
    Ok(value.is_true())
}

/// What an expression lacks that cannot be evaluated.
fn lacking(compiled: &Compiled, error: &minijinja::Error, expression: &str, values: &Value) -> Vec<MissingFact> {
    vec![match error.kind() {
        ErrorKind::UndefinedError => match compiled.absent(expression, values).as_slice() {
            [] => MissingFact::other("a fact that the condition reads"),
            [name] if name == "patroni" => MissingFact::release(),
            names => MissingFact::of_names(names),
        },
        kind => {
            debug!(target: "patrolint::rules", "a condition cannot be evaluated: {kind}");
            MissingFact::other("a setting that is not filled in, or has the wrong type")
        }
    }]
}

/// The members whose release is among the affected ones.
fn affected(rule: &Rule, subject: &Subject<'_>, affects: &Affects) -> Result<Vec<String>, Vec<MissingFact>> {
    let scene = subject.scene;
    if scene.cluster.is_none() {
        let version = scene.patroni.ok_or_else(|| vec![MissingFact::release()])?;
        let named = affects.includes(version).then(|| format!("Patroni {}", rule.release_described(version)));
        return Ok(Vec::from_iter(named));
    }
    let leader = affects.leader_only.then(|| scene.leader().map(|name| (name, scene.member_version(name))));
    let (mut affected, mut unknown) = (Vec::new(), Vec::new());
    for alike in leader.as_ref().map_or(scene.releases(), Option::as_slice).chunk_by(|one, two| one.1 == two.1) {
        let names = alike.iter().map(|(name, _)| *name);
        match alike[0].1 {
            None => unknown
                .extend(names.map(|name| MissingFact::new(MissingKind::PatroniVersion, "no Patroni version", name))),
            Some(release) if affects.includes(release) => affected.extend(names.map(str::to_owned)),
            Some(_) => {}
        }
    }
    if affected.is_empty() && !unknown.is_empty() { Err(unknown) } else { Ok(affected) }
}

/// The releases of the affected members.
fn releases(subject: &Subject<'_>, affected: &[String]) -> BTreeSet<patrolint_model::version::PatroniVersion> {
    let of_members: BTreeSet<_> = affected.iter().filter_map(|name| subject.scene.member_version(name)).collect();
    if of_members.is_empty() { subject.scene.patroni.into_iter().collect() } else { of_members }
}

fn version_label(subject: &Subject<'_>, member: &str) -> Option<Label> {
    // No line of a configuration file has the release.
    if subject.scene.is_derived {
        return None;
    }
    let span = place::key(subject.scene, &["members/", member].concat(), &["version"])?;
    Some(Label { span, text: String::new() })
}

/// Writes a finding as the rule's page words it.
pub(crate) fn finding(rule: &Rule, subject: Option<&Subject<'_>>, values: &Value, mut labels: Vec<Label>) -> Problem {
    let (page, compiled) = (rule.page(), rule.compiled());
    let unknown = subject.and_then(|subject| subject.scene.patroni).filter(|release| !release.is_known());
    let described =
        unknown.map(|release| extended(values, [("patroni", rule.release_described(release).to_string().into())]));
    let values = described.as_ref().unwrap_or(values);
    let write = |text: &page::Text| match text.contains('{') {
        true => compiled.text(text, values).ok().map(|text| text.trim().to_owned()),
        false => Some(text.to_string()),
    };
    let is_true = |condition: &Option<page::Text>| {
        condition.as_ref().is_none_or(|condition| holds(compiled, condition, values).unwrap_or(false))
    };
    let severity = page.severity.iter().find(|(_, condition)| is_true(condition));
    let mut places = Vec::new();
    for at in page.at.iter() {
        if !is_true(&at.when) {
            continue;
        }
        if let Some((span, is_exact)) = subject.and_then(|subject| place::resolve(subject, &at.route, values)) {
            let text = write(&at.text).unwrap_or_default();
            places.push((is_exact, Label { span, text }));
        }
    }
    let is_exact = !labels.is_empty() || places.first().is_some_and(|(is_exact, _)| *is_exact);
    match places.iter().any(|(is_exact, _)| *is_exact) {
        true => labels.extend(places.into_iter().filter(|(is_exact, _)| *is_exact).map(|(_, label)| label)),
        false if labels.is_empty() => labels.extend(places.into_iter().map(|(_, label)| label).take(1)),
        false => {}
    }
    let first = labels.first().filter(|_| is_exact);
    let fix = first.zip(subject).and_then(|(label, subject)| {
        let fix = |text: &Option<page::Text>, is_safe| {
            let text = write(text.as_ref()?).filter(|text| !text.is_empty())?;
            Fix::replace(&subject.scene.snapshot.sources, label.span, &text, is_safe)
        };
        fix(&page.fix, true).or_else(|| fix(&page.unsafe_fix, false))
    });
    let mut advice = AdviceWriter {
        cluster: subject.and_then(|subject| subject.scene.cluster),
        member: subject.and_then(Subject::node_name),
        operator: subject.and_then(|subject| subject.scene.managed).map(|managed| managed.layout),
        commands: Vec::new(),
    };
    let mut write_advice = |template| write(template).filter(|text| !text.is_empty()).map(|text| advice.write(&text));
    let help = page.help.as_ref().and_then(&mut write_advice);
    let notes = page.notes.iter().filter_map(write_advice).collect();
    Problem {
        code: page.code.clone().into(),
        slug: page.slug.clone().into(),
        severity: severity.or(page.severity.last()).map_or(Severity::Warning, |(level, _)| *level),
        confidence: page.confidence,
        message: write(&page.message).unwrap_or_else(|| page.title.to_string()),
        labels,
        notes,
        help,
        command_lines: advice.commands,
        fix,
        ..Problem::default()
    }
}

/// Links findings that follow from others to those, within one cluster. What a rule finds in a configuration explains only
/// what is found on the same lines.
fn link_causes(snapshot: &Snapshot, judged: &mut [&mut Judged<'_>]) {
    let lines = |finding: &Problem| -> BTreeSet<(SourceId, usize)> {
        let line = |label: &Label| snapshot.sources.get(label.span.source).line_of(label.span.start);
        finding.labels.iter().map(|label| (label.span.source, line(label))).collect()
    };
    let causes: BTreeSet<&str> =
        judged.iter().flat_map(|judged| judged.rule.page().follows.iter().map(AsRef::as_ref)).collect();
    let mut by_scene: HashMap<(&str, usize), Option<Span>> = HashMap::new();
    let mut by_line: HashMap<(&str, SourceId, usize), Option<Span>> = HashMap::new();
    for Judged { rule, findings, .. } in judged.iter().filter(|judged| causes.contains(judged.rule.code())) {
        for (scene, finding) in findings {
            let each = &rule.page().each;
            match each.iter().any(Each::is_local) && each.iter().all(|it| it.is_local() || *it == Each::Members) {
                true => lines(finding).into_iter().for_each(|(source, line)| {
                    by_line.entry((rule.code(), source, line)).or_insert(finding.span());
                }),
                false => {
                    by_scene.entry((rule.code(), *scene)).or_insert(finding.span());
                }
            }
        }
    }
    for Judged { rule, findings, .. } in judged.iter_mut().filter(|judged| !judged.rule.page().follows.is_empty()) {
        for (scene, finding) in findings {
            let own = lines(finding);
            let cause = |code: &page::Text| {
                let code = code.as_ref();
                let mut on_its_lines = own.iter().filter_map(|(source, line)| by_line.get(&(code, *source, *line)));
                let span = by_scene.get(&(code, *scene)).or_else(|| on_its_lines.next())?;
                Some(Cause { code: code.to_owned(), span: *span })
            };
            finding.caused_by = rule.page().follows.iter().find_map(cause);
        }
    }
}
