//! What is wrong: rules over facts. Reads no file, no clock, no network; decides nothing that `decision` decides.
//!
//! A rule is a page under `rules/` at the top of the repository: [`page`] reads it, [`registry`] holds all of them,
//! [`facts`] is what their expressions see, [`functions`] finds what an expression cannot express, and [`check`] runs them.

#![deny(clippy::disallowed_methods)]

mod authoring;
pub mod baseline;
pub mod comparison;
pub mod example;
pub mod expression;
pub mod facts;
pub mod fault;
pub mod finding;
pub mod fingerprint;
pub mod functions;
pub mod known_bugs;
pub mod order;
pub mod page;
pub mod place;
pub mod proof;
mod record;
pub mod registry;
mod secret_value;
pub mod settings;
pub mod spot;
pub mod suppression;
pub mod symptoms;

use std::collections::{BTreeSet, HashMap};

use minijinja::{ErrorKind, Value};
use rayon::iter::{IndexedParallelIterator, IntoParallelRefIterator, ParallelIterator};

use crate::evidence::node::Given;
use crate::evidence::{MANY, Snapshot};
use crate::input::source_map::SourceId;
use crate::parse::edit::Fix;
use crate::parse::tree::Span;
use crate::rules::expression::Compiled;
use crate::rules::facts::{Scene, Subject, Subjects};
use crate::rules::finding::{Cause, Finding, Label, Outcome, Severity};
use crate::rules::functions::Hit;
use crate::rules::page::{Affects, Each};
use crate::rules::record::Record;
use crate::rules::registry::{Registry, Rule};
use crate::rules::settings::Settings;

/// So many findings of a rule in one text, member or cluster are spelt out, and the others counted.
const MAX_FINDINGS: usize = 100;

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
    let scenes = Scene::all(snapshot, given);
    let mut judged = judge_all(registry, &scenes);
    // A text that another program fills in is unknown.
    let is_known = |label: &Label| {
        let source = snapshot.sources.get(label.span.source);
        !source.is_filled_in(label.span.start, label.span.end)
    };
    // Parts of a template with different conditions are not there together, as far as is known.
    let condition = |label: &Label| snapshot.sources.get(label.span.source).condition(label.span.start);
    let are_together = |labels: &[Label]| labels.windows(2).all(|pair| condition(&pair[0]) == condition(&pair[1]));
    let holds = |finding: &Finding| finding.labels.iter().all(is_known) && are_together(&finding.labels);
    judged.iter_mut().for_each(|judged| judged.findings.retain(|(_, finding)| holds(finding)));
    link_causes(snapshot, &mut judged);
    let mut judgements = Vec::with_capacity(judged.len());
    for judged in judged {
        let rule = judged.rule;
        judgements.extend(judged.outcomes().map(|outcome| (rule.code.clone(), rule.slug.clone(), outcome)));
    }
    let suppressed = suppression::apply(registry, snapshot, settings, &mut judgements);
    if settings.has_severities() {
        weigh(registry, snapshot, settings, &mut judgements);
    }
    (judgements, suppressed)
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
    findings: Vec<(usize, Finding)>,
    /// Sorted, each once.
    missing: Vec<String>,
    /// Whether it was judged anywhere.
    is_checked: bool,
}

impl Judged<'_> {
    fn outcomes(self) -> impl Iterator<Item = Outcome> + use<> {
        let first = match (self.findings.is_empty(), self.missing.is_empty(), self.is_checked) {
            (true, false, _) => None,
            (true, true, false) => Some(Outcome::NotApplicable),
            _ => Some(Outcome::Checked(self.findings.into_iter().map(|(_, finding)| finding).collect())),
        };
        first.into_iter().chain((!self.missing.is_empty()).then_some(Outcome::Unknown { missing: self.missing }))
    }
}

/// Judges by every rule, in order of their codes; hundreds of files and clusters on all processors.
fn judge_all<'a, 's>(registry: &'a Registry, scenes: &'s [Scene<'s>]) -> Vec<Judged<'a>> {
    let size: usize = scenes.iter().map(|scene| 1 + scene.configurations.len()).sum();
    if size < MANY {
        let subjects: Vec<Subjects<'_>> = scenes.iter().map(Scene::subjects).collect();
        return registry.rules().iter().map(|rule| judge(rule, &subjects)).collect();
    }
    // Or the first rule that reads them assembles them all, while the others wait.
    scenes.par_iter().for_each(|scene| scene.configurations.par_iter().for_each(|file| _ = scene.effective(file)));
    let subjects: Vec<Subjects<'_>> = scenes.par_iter().map(Scene::subjects).collect();
    registry.rules().par_iter().with_max_len(1).map(|rule| judge(rule, &subjects)).collect()
}

fn judge<'a>(rule: &'a Rule, scenes: &[Subjects<'_>]) -> Judged<'a> {
    let mut judged = Judged { rule, findings: Vec::new(), missing: Vec::new(), is_checked: false };
    let is_about_others = |subjects: &Subjects<'_>| {
        subjects.scene.cluster.is_none() && (rule.is_about_clusters || subjects.lack(&rule.keys))
            || subjects.scene.configurations.is_empty() && rule.page().each[..] == [Each::Configurations]
    };
    if scenes.iter().all(is_about_others) {
        return judged;
    }
    let compiled = rule.compiled.take();
    for (number, subjects) in scenes.iter().enumerate() {
        let mut missing = Vec::new();
        let speaks = speaks_about(rule, subjects.scene, &mut missing);
        for subject in subjects.of(&rule.page().each).filter(|_| speaks) {
            if let Some(name) = unreadable(rule, subject) {
                missing.push(format!("{name} cannot be loaded"));
                continue;
            }
            match judge_one(&compiled, rule, subject) {
                Ok(None) => {}
                Ok(Some(found)) => {
                    judged.is_checked = true;
                    judged.findings.extend(found.into_iter().map(|finding| (number, finding)));
                }
                Err(lacking) => missing.extend(lacking),
            }
        }
        // A dynamic configuration by itself lacks all the rest, which other inputs may show.
        if !missing.is_empty() && !subjects.scene.is_draft {
            judged.missing.extend(missing);
        }
    }
    rule.compiled.give_back(compiled);
    judged.missing.sort_unstable();
    judged.missing.dedup();
    judged.findings.sort_by(|(_, one), (_, two)| (one.span(), &one.message).cmp(&(two.span(), &two.message)));
    // Several nodes may share a file.
    judged.findings.dedup_by(|(_, one), (_, two)| one.labels == two.labels && one.message == two.message);
    judged
}

/// The name of the subject's file, if that cannot be loaded; nothing in it can be judged but the reason for that.
fn unreadable<'a>(rule: &Rule, subject: &Subject<'a>) -> Option<&'a str> {
    let configuration = subject.configuration.filter(|configuration| configuration.document.is_none())?;
    let is_about_that = rule.page().function.as_deref() == Some("parse_error");
    let source = configuration.error.as_ref().map_or(configuration.source, |error| error.span.source);
    (!is_about_that).then(|| subject.scene.snapshot.sources.get(source).name.as_str())
}

/// Whether the rule's domain is there at all.
fn speaks_about(rule: &Rule, scene: &Scene<'_>, missing: &mut Vec<String>) -> bool {
    let each = &rule.page().each;
    let without_state = scene.cluster.filter(|_| each.contains(&Each::Members) && !scene.settles_state());
    missing.extend(without_state.map(|cluster| match &cluster.dcs {
        None => format!("no DCS snapshot of {}", cluster.name()),
        Some(_) => format!("no leader and member keys of {}", cluster.name()),
    }));
    !rule.is_about_clusters || scene.cluster.is_some()
}

/// The findings of one evaluation; `None`: not applicable.
///
/// # Errors
///
/// The facts that are missing.
fn judge_one(compiled: &Compiled, rule: &Rule, subject: &Subject<'_>) -> Result<Option<Vec<Finding>>, Vec<String>> {
    let page = rule.page();
    if !page.keys.is_empty() && !page.keys.iter().any(|key| subject.has(key)) {
        return Ok(None);
    }
    let lacking = subject.missing(&page.needs, &page.each);
    let values = &subject.values;
    let applies = match page.applies.as_ref().map_or(Ok(true), |condition| holds(compiled, condition, values)) {
        Ok(applies) => applies,
        Err(unreadable) if lacking.is_empty() => return Err(unreadable),
        Err(_) => true,
    };
    let fires = |values: &Value| page.when.as_ref().map_or(Ok(true), |condition| holds(compiled, condition, values));
    if !applies {
        return Ok(None);
    }
    if !lacking.is_empty() {
        return Err(lacking);
    }
    if let Some(affects) = &page.affects {
        let affected = affected(compiled, subject, affects)?;
        if affected.is_empty() {
            return Ok(Some(Vec::new()));
        }
        let labels = affected.iter().filter_map(|name| version_label(subject, name)).collect();
        let members: Value = affected.iter().map(|name| subject.scene.member_value(name)).collect();
        let values = Record::within(values, [("affected", members)]);
        let found = fires(&values)?.then(|| {
            let found = finding(compiled, rule, Some(subject), &values, labels);
            let is_latent = page.latent && found.severity == Severity::Note;
            Finding { latent_in: is_latent.then(|| releases(subject, &affected)), ..found }
        });
        return Ok(Some(found.into_iter().collect()));
    }
    let hits = match (rule.function(), &page.items) {
        (Some(function), _) => function(subject)?,
        (None, Some(items)) => each_item(compiled, items, values)?,
        (None, None) => vec![Hit::default()],
    };
    let (mut findings, mut more): (Vec<Finding>, usize) = (Vec::new(), 0);
    for Hit { labels, values: own, fix } in hits {
        if MAX_FINDINGS <= findings.len() && page.when.is_none() {
            more += 1;
            continue;
        }
        let values = match own.is_empty() {
            true => values.clone(),
            false => Record::within(values, own),
        };
        match fires(&values)? {
            false => {}
            true if MAX_FINDINGS <= findings.len() => more += 1,
            true => {
                let found = finding(compiled, rule, Some(subject), &values, labels);
                findings.push(Finding { fix: fix.or(found.fix), ..found });
            }
        }
    }
    if let (1.., Some(last)) = (more, findings.last_mut()) {
        last.notes.push(format!("and {more} more like this"));
    }
    Ok(Some(findings))
}

/// One hit for each item of an expression's value, as `item`, with its number as `index`.
fn each_item(compiled: &Compiled, items: &page::Text, values: &Value) -> Result<Vec<Hit>, Vec<String>> {
    let items = compiled.value(items, values).map_err(|error| lacking(&error, items, values))?;
    let items = items.try_iter().map_err(|error| lacking(&error, "", values))?;
    let hit = |(index, item)| Hit { values: vec![("item", item), ("index", Value::from(index))], ..Hit::default() };
    Ok(items.enumerate().map(hit).collect())
}

/// Evaluates a condition of a page.
///
/// # Errors
///
/// What is missing: the condition reads a fact that is not there.
fn holds(compiled: &Compiled, condition: &page::Text, values: &Value) -> Result<bool, Vec<String>> {
    compiled.holds(condition, values).map_err(|error| lacking(&error, condition, values))
}

/// What an expression lacks that cannot be evaluated.
fn lacking(error: &minijinja::Error, expression: &str, values: &Value) -> Vec<String> {
    vec![match error.kind() {
        ErrorKind::UndefinedError => match expression::absent(expression, values).as_slice() {
            [] => "a fact that the condition reads".to_owned(),
            [name] if name == "patroni" => "the Patroni version is not known".to_owned(),
            names => format!("no {}", names.join(", ")),
        },
        _ => format!("a value of another type ({error})"),
    }]
}

/// The members whose release is among the affected ones.
fn affected(compiled: &Compiled, subject: &Subject<'_>, affects: &Affects) -> Result<Vec<String>, Vec<String>> {
    let scene = subject.scene;
    if scene.cluster.is_none() {
        let version = scene.patroni.ok_or_else(|| vec!["the Patroni version is not known".to_owned()])?;
        return Ok(if affects.includes(version) { vec![format!("Patroni {version}")] } else { Vec::new() });
    }
    let leader = affects.leader_only.then(|| scene.leader().map(|name| (name, scene.member_version(name))));
    let (mut affected, mut unknown) = (Vec::new(), Vec::new());
    for alike in leader.as_ref().map_or(scene.releases(), Option::as_slice).chunk_by(|one, two| one.1 == two.1) {
        let names = alike.iter().map(|(name, _)| *name);
        match alike[0].1 {
            None => unknown.extend(names.map(|name| format!("no Patroni version of {name}"))),
            Some(release) if compiled.includes(affects, release) => affected.extend(names.map(str::to_owned)),
            Some(_) => {}
        }
    }
    if affected.is_empty() && !unknown.is_empty() { Err(unknown) } else { Ok(affected) }
}

/// The releases of the affected members: `2.1.1 and 2.1.2`.
fn releases(subject: &Subject<'_>, affected: &[String]) -> String {
    let of_members: BTreeSet<_> = affected.iter().filter_map(|name| subject.scene.member_version(name)).collect();
    let releases = if of_members.is_empty() { subject.scene.patroni.into_iter().collect() } else { of_members };
    releases.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ")
}

fn version_label(subject: &Subject<'_>, member: &str) -> Option<Label> {
    let span = place::key(subject.scene, &format!("members/{member}"), &["version"])?;
    Some(Label { span, text: String::new() })
}

/// Writes a finding as the rule's page words it.
pub(crate) fn finding(
    compiled: &Compiled,
    rule: &Rule,
    subject: Option<&Subject<'_>>,
    values: &Value,
    mut labels: Vec<Label>,
) -> Finding {
    let page = rule.page();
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
    Finding {
        code: page.code.to_string(),
        slug: page.slug.to_string(),
        severity: severity.or(page.severity.last()).map_or(Severity::Warning, |(level, _)| *level),
        confidence: page.confidence,
        message: write(&page.message).unwrap_or_else(|| page.title.to_string()),
        labels,
        notes: page.notes.iter().filter_map(write).filter(|note| !note.is_empty()).collect(),
        help: page.help.as_ref().and_then(write).filter(|help| !help.is_empty()),
        fix,
        caused_by: None,
        latent_in: None,
    }
}

/// Links findings that follow from others to those, within one cluster. What a rule finds in a configuration explains only
/// what is found on the same lines.
fn link_causes(snapshot: &Snapshot, judged: &mut [Judged<'_>]) {
    let lines = |finding: &Finding| -> BTreeSet<(SourceId, usize)> {
        let line = |label: &Label| snapshot.sources.get(label.span.source).line_of(label.span.start);
        finding.labels.iter().map(|label| (label.span.source, line(label))).collect()
    };
    let found = || judged.iter().filter(|judged| !judged.findings.is_empty());
    let causes: BTreeSet<&str> =
        found().flat_map(|judged| judged.rule.page().follows.iter().map(AsRef::as_ref)).collect();
    let mut by_scene: HashMap<(&str, usize), Option<Span>> = HashMap::new();
    let mut by_line: HashMap<(&str, SourceId, usize), Option<Span>> = HashMap::new();
    for Judged { rule, findings, .. } in found().filter(|judged| causes.contains(judged.rule.code())) {
        for (scene, finding) in findings {
            match rule.page().each.iter().all(Each::is_local) {
                true => lines(finding).into_iter().for_each(|(source, line)| {
                    by_line.entry((rule.code(), source, line)).or_insert(finding.span());
                }),
                false => {
                    by_scene.entry((rule.code(), *scene)).or_insert(finding.span());
                }
            }
        }
    }
    for Judged { rule, findings, .. } in judged.iter_mut().filter(|judged| !judged.findings.is_empty()) {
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
