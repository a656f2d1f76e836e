//! Findings that are allowed, in three ways that work alike: by a comment, `# patrolint: allow[PTL201] why this is intended`; by an
//! entry of `patrolint.yml`, for findings in the DCS and in REST answers, too; and by a baseline.
//!
//! A comment behind a value allows findings on its own line; one that stands alone allows them on the next line that
//! holds something. What has no reason or has expired allows nothing. That is itself a finding, and so is what nothing matched.

pub mod baseline;
pub(crate) mod fingerprint;

use std::collections::{BTreeSet, HashMap, HashSet};

use minijinja::Value;

use patrolint_evidence::snapshot::{LocalConfiguration, Snapshot};
use patrolint_formats::stored::baselines::MessagePattern;
use patrolint_model::problem::{Label, Problem};
use patrolint_model::secrets::prose;
use patrolint_model::source_map::{Source, SourceId};
use patrolint_model::syntax::tree::Span;

use crate::findings::suppression::baseline::{Known, place};
use crate::findings::suppression::fingerprint::Fingerprints;
use crate::findings::{Judgement, Outcome, finding};
use crate::pages::registry::Registry;
use crate::settings;
use crate::settings::Settings;

/// A finding that is allowed.
#[derive(Clone, Debug, PartialEq)]
pub struct Suppressed {
    /// The finding as it would have been reported.
    pub(crate) finding: Problem,
    /// The reason that is given; that it is known, of one in a baseline.
    pub(crate) reason: String,
    /// What allows it.
    pub(crate) by: By,
}

/// What allows a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum By {
    /// A comment at its place.
    Comment,
    /// An entry of `patrolint.yml`.
    Settings {
        /// Who answers for it.
        owner: Option<String>,
        /// The last day on which it is allowed, such as `2027-03-31`.
        until: Option<String>,
    },
    /// It was there before.
    Baseline,
}

/// The code of an allowance that nothing matched.
const UNUSED: &str = "PTL901";
/// The code of an allowance without a reason.
const WITHOUT_REASON: &str = "PTL902";
/// The code of an allowance whose last day has passed.
const EXPIRED: &str = "PTL903";
/// So many entries of a baseline are compared with a finding whose message has changed.
const MAX_REWORDED: usize = 100;

/// The code of a baseline with findings that no longer exist.
const OUTDATED_BASELINE: &str = "PTL904";

/// One code of one comment.
struct Allowance {
    span: Span,
    /// The line whose findings it allows, from 1.
    line: usize,
    /// Code or slug.
    rule: String,
    reason: String,
    is_used: bool,
}

/// Takes the findings away that are allowed, and reports what allows them wrongly.
pub(crate) fn apply(
    registry: &Registry,
    snapshot: &Snapshot,
    settings: &Settings,
    judgements: &mut Vec<Judgement>,
) -> Vec<Suppressed> {
    let mut suppressed = Vec::new();
    if !settings.ignores_allowances() {
        let mut complaints = by_comments(snapshot, judgements, &mut suppressed);
        complaints.extend(by_settings(snapshot, settings, judgements, &mut suppressed));
        let is_unjudged =
            |(.., outcome): &&Judgement| !complaints.is_empty() && matches!(outcome, Outcome::Unknown { .. });
        let unjudged: BTreeSet<String> =
            judgements.iter().filter(is_unjudged).map(|(code, ..)| code.to_string()).collect();
        for complaint in complaints {
            complaint.report(registry, judgements, &unjudged);
        }
    }
    by_baseline(registry, snapshot, settings, judgements, &mut suppressed);
    suppressed
}

/// Moves the findings for which there is a reason to those that are allowed.
fn take(
    judgements: &mut [Judgement],
    suppressed: &mut Vec<Suppressed>,
    mut allow: impl FnMut(&Problem) -> Option<(String, By)>,
) {
    for (_, _, outcome) in judgements.iter_mut() {
        let Outcome::Checked(findings) = outcome else { continue };
        findings.retain(|finding| {
            let Some((reason, by)) = allow(finding) else { return true };
            suppressed.push(Suppressed { finding: finding.clone(), reason, by });
            false
        });
    }
}

fn by_comments(snapshot: &Snapshot, judgements: &mut [Judgement], suppressed: &mut Vec<Suppressed>) -> Vec<Complaint> {
    let mut allowances: Vec<Allowance> = Vec::new();
    let files = snapshot.configurations.iter().filter_map(LocalConfiguration::files).flatten().map(|file| file.source);
    // The comments of a rendered text count where they were written.
    let files = files.filter(|source| snapshot.sources.get(*source).origins().is_none());
    // Several daemons may read one file.
    for source in files.chain(snapshot.origin_files.iter().copied()).collect::<BTreeSet<_>>() {
        collect(source, snapshot.sources.get(source), &mut allowances);
    }
    if allowances.is_empty() {
        return Vec::new();
    }
    let mut by_line: HashMap<(SourceId, usize), Vec<usize>> = HashMap::new();
    for (index, allowance) in allowances.iter().enumerate().filter(|(_, allowance)| !allowance.reason.is_empty()) {
        by_line.entry((allowance.span.source, allowance.line)).or_default().push(index);
    }
    take(judgements, suppressed, |finding| {
        let span = finding.span()?;
        let place = (span.source, snapshot.sources.get(span.source).line_of(span.start));
        let index = by_line.get(&place)?.iter().find(|index| is_of(finding, &allowances[**index].rule))?;
        let allowance = &mut allowances[*index];
        allowance.is_used = true;
        Some((allowance.reason.clone(), By::Comment))
    });
    let unused = allowances.into_iter().filter(|allowance| !allowance.is_used);
    unused
        .map(|Allowance { span, rule, reason, .. }| {
            let code = if reason.is_empty() { WITHOUT_REASON } else { UNUSED };
            Complaint { code, span, rule, is_comment: true, until: String::new() }
        })
        .collect()
}

fn by_settings(
    snapshot: &Snapshot,
    settings: &Settings,
    judgements: &mut [Judgement],
    suppressed: &mut Vec<Suppressed>,
) -> Vec<Complaint> {
    if settings.allowances.is_empty() {
        return Vec::new();
    }
    let is_valid = |allowance: &settings::Allowance| !allowance.reason.is_empty() && !settings.is_expired(allowance);
    let valid: Vec<&settings::Allowance> = settings.allowances.iter().filter(|allowance| is_valid(allowance)).collect();
    let (mut used, mut by_place) = (vec![false; valid.len()], HashMap::<_, Vec<usize>>::new());
    valid.iter().enumerate().for_each(|(index, it)| by_place.entry(it.plain_place()).or_default().push(index));
    take(judgements, suppressed, |finding| {
        let place = Some(place(finding, &snapshot.sources)).filter(|place| !place.is_empty());
        let plain = settings.plain_places(place.unwrap_or_default());
        let near = plain.iter().map(|it| Some(it.as_path())).chain([None]).filter_map(|it| by_place.get(&it)).flatten();
        let index =
            near.copied().filter(|it| is_of(finding, &valid[*it].rule) && settings.covers(valid[*it], place)).min()?;
        used[index] = true;
        let settings::Allowance { reason, owner, until, .. } = valid[index];
        Some((prose::mask(reason), By::Settings { owner: owner.as_deref().map(prose::mask), until: until.clone() }))
    });
    let mut complaints = Vec::new();
    let complaint = |code, allowance: &settings::Allowance| Complaint {
        code,
        span: allowance.span,
        rule: allowance.rule.clone(),
        is_comment: false,
        until: allowance.until.clone().unwrap_or_default(),
    };
    for allowance in &settings.allowances {
        if settings.is_expired(allowance) {
            complaints.push(complaint(EXPIRED, allowance));
        } else if allowance.reason.is_empty() {
            complaints.push(complaint(WITHOUT_REASON, allowance));
        }
    }
    // Of a part of the input nothing follows for entries that may be about the rest.
    let is_looked_at = settings.is_looked_at(snapshot.sources.iter().map(|(_, source)| source.name.as_str()));
    let unused = valid.iter().zip(used).filter(|(allowance, used)| !used && is_looked_at(allowance));
    complaints.extend(unused.map(|(allowance, _)| complaint(UNUSED, allowance)));
    complaints
}

fn by_baseline(
    registry: &Registry,
    snapshot: &Snapshot,
    settings: &Settings,
    judgements: &mut Vec<Judgement>,
    suppressed: &mut Vec<Suppressed>,
) {
    let baseline = &settings.known;
    if baseline.findings().is_empty() {
        return;
    }
    let names = baseline.names_of(&snapshot.sources, &settings.inputs);
    let mut known: HashMap<&str, &Known> =
        baseline.findings().iter().map(|known| (known.fingerprint.as_str(), known)).collect();
    let mut fingerprints = Fingerprints::default();
    take(judgements, suppressed, |finding| {
        let fingerprint =
            fingerprints.next(&finding.code, names.of(place(finding, &snapshot.sources)), &finding.message);
        known.remove(fingerprint.as_str()).map(|_| ("it is in the baseline".to_owned(), By::Baseline))
    });
    let mut by_identity: HashMap<&str, Vec<&str>> = HashMap::new();
    for entry in baseline.findings().iter().filter(|entry| known.contains_key(entry.fingerprint.as_str())) {
        by_identity.entry(entry.identity.as_deref().unwrap_or_default()).or_default().push(&entry.fingerprint);
    }
    take(judgements, suppressed, |found| {
        let fingerprint = by_identity.get_mut(names.identity(found, &snapshot.sources).as_str())?.pop()?;
        known.remove(fingerprint).map(|_| ("it is in the baseline".to_owned(), By::Baseline))
    });
    // Only a file can have been written by another version.
    let Some(name) = &baseline.name else { return };
    let mut patterns = HashMap::new();
    let mut left: HashMap<(&str, &str), Vec<&Known>> = HashMap::new();
    for entry in baseline
        .findings()
        .iter()
        .filter(|entry| entry.identity.is_none() && known.contains_key(entry.fingerprint.as_str()))
    {
        left.entry((&entry.code, &entry.file)).or_default().push(entry);
    }
    take(judgements, suppressed, |finding| {
        let rule = registry.find(&finding.code)?;
        let entries = left.get_mut(&(rule.code(), names.of(place(finding, &snapshot.sources))))?;
        let pattern =
            patterns.entry(rule.code()).or_insert_with(|| MessagePattern::of(&rule.page().message)).as_ref()?;
        let is_same = |entry: &&Known| {
            let is_current = baseline.is_of_this_version() && pattern.fits(&entry.message);
            !is_current && pattern.is_reworded_as(&entry.message, &finding.message)
        };
        let entry = entries.remove(entries.iter().take(MAX_REWORDED).position(is_same)?);
        known.remove(entry.fingerprint.as_str());
        Some(("it is in the baseline".to_owned(), By::Baseline))
    });
    let read: HashSet<&str> = snapshot.sources.iter().map(|(_, source)| names.of(&source.name)).collect();
    let is_judged = |code: &str| {
        let mut outcomes = judgements.iter().filter(|(judged, ..)| judged == code).map(|(.., outcome)| outcome);
        !outcomes.any(|outcome| matches!(outcome, Outcome::Unknown { .. }))
    };
    let gone = known.values().filter(|known| read.contains(known.file.as_str()) && is_judged(&known.code)).count();
    if let (1.., Some(rule)) = (gone, registry.find(OUTDATED_BASELINE)) {
        let values = Value::from_pairs([("count", Value::from(gone)), ("name", name.as_str().into())]);
        add(judgements, finding(rule, None, &values, Vec::new()));
    }
}

fn is_of(finding: &Problem, rule: &str) -> bool {
    [&finding.code, &finding.slug].iter().any(|name| name.eq_ignore_ascii_case(rule))
}

/// Something that allows findings wrongly.
struct Complaint {
    code: &'static str,
    span: Span,
    /// The rule that it allows, as written.
    rule: String,
    is_comment: bool,
    /// Its last day, or nothing.
    until: String,
}

impl Complaint {
    /// Reports it; `unjudged` are the codes of rules that could not be judged everywhere.
    fn report(self, registry: &Registry, judgements: &mut Vec<Judgement>, unjudged: &BTreeSet<String>) {
        let target = registry.find(&self.rule);
        if self.code == UNUSED && target.is_some_and(|it| it.page().is_retired || unjudged.contains(it.code())) {
            return;
        }
        let Some(rule) = registry.find(self.code) else { return };
        let values = Value::from_pairs([
            ("rule", Value::from(self.rule)),
            ("is_known", target.is_some().into()),
            ("is_comment", self.is_comment.into()),
            ("until", self.until.into()),
        ]);
        let label = Label { span: self.span, text: String::new() };
        add(judgements, finding(rule, None, &values, vec![label]));
    }
}

/// Adds a finding to those of its rule.
fn add(judgements: &mut Vec<Judgement>, found: Problem) {
    match judgements.iter_mut().find(|(judged, _, _)| *judged == found.code) {
        Some((_, _, Outcome::Checked(findings))) => findings.push(found),
        Some((_, _, outcome)) => *outcome = Outcome::Checked(vec![found]),
        None => judgements.push((found.code.clone().into(), found.slug.clone().into(), Outcome::Checked(vec![found]))),
    }
}

fn collect(id: SourceId, source: &Source, allowances: &mut Vec<Allowance>) {
    const MARK: &str = "patrolint: allow[";
    if !source.text.contains(MARK) {
        return;
    }
    let mut offset = 0;
    let lines: Vec<&str> = source.text.split_inclusive('\n').collect();
    let holds_something = |line: &str| !line.trim().is_empty() && !line.trim_start().starts_with('#');
    let with_content: Vec<usize> = (0..lines.len()).filter(|index| holds_something(lines[*index])).collect();
    for (index, line) in lines.iter().enumerate() {
        let start = offset;
        offset += line.len();
        let Some(comment) = line.match_indices('#').map(|(at, _)| at).find(|at| {
            let before = &line[..*at];
            let begins = before.is_empty() || before.ends_with([' ', '\t']);
            begins && line[at + 1..].trim_start().starts_with(MARK)
        }) else {
            continue;
        };
        let text = line[comment + 1..].trim();
        let Some((rules, reason)) = text[MARK.len()..].split_once(']') else { continue };
        let stands_alone = line[..comment].trim().is_empty();
        let target = match stands_alone {
            true => with_content.get(with_content.partition_point(|other| *other < index)).copied().unwrap_or(index),
            false => index,
        };
        let span = Span::new(id, start + comment, start + line.trim_end().len());
        for rule in rules.split(',').map(str::trim).filter(|rule| !rule.is_empty()) {
            let reason = reason.trim().to_owned();
            allowances.push(Allowance { span, line: target + 1, rule: rule.to_owned(), reason, is_used: false });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_has_a_pattern() {
        for rule in Registry::builtin().rules() {
            assert!(MessagePattern::of(&rule.page().message).is_some(), "{}", rule.code());
        }
    }
}
