//! Whether a rule's page is right: it has to fire on each bad example, at the marked place, and to stay silent on each good one;
//! a known bug on a release that has it, and not on one that has it not. Following the help has to remove the finding.

use std::collections::BTreeSet;

use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::dump::DcsKind;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::findings::{Outcome, check_and_count};
use crate::pages::example::{Example, SESSION, examples};
use crate::pages::page::Page;
use crate::pages::registry::{Registry, Rule};
use crate::pages::{known_bugs, remedy};
use crate::settings::Settings;

/// An example that does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// Its heading; `None`: the page lacks examples.
    pub heading: Option<String>,
    /// What is wrong, in lower case.
    pub message: String,
}

/// What a page has to show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standard {
    /// Its examples hold, and so do the diffs that it has.
    Basic,
    /// Also, no other built-in rule fires on an example, and the help of each bad example can be followed. Built-in pages meet it.
    Strict,
}

/// The examples of a page that do not hold. A page needs one that is bad and one that is good.
pub fn faults(registry: &Registry, rule: &Rule, standard: Standard) -> Vec<Fault> {
    if rule.page().is_retired {
        return Vec::new();
    }
    let examples = examples(rule.markdown());
    let lacking = [(true, "a bad"), (false, "a good")]
        .into_iter()
        .filter(|(kind, _)| examples.iter().all(|example| example.is_bad != *kind));
    let lacking = lacking.map(|(_, kind)| Fault { heading: None, message: format!("the page has no {kind} example") });
    let of_example = |example: &Example| {
        let messages = wrong_with(registry, rule, example, standard).unwrap_or_else(|message| vec![message]);
        messages
            .into_iter()
            .map(|message| Fault { heading: Some(example.heading.clone()), message })
            .collect::<Vec<_>>()
    };
    lacking.chain(examples.iter().flat_map(of_example)).collect()
}

/// What is wrong with the rules of a file, by code: a page, or a table of known bugs; each with the line it is about, from 1.
///
/// The registry has these rules.
pub fn of_file(registry: &Registry, name: &str, text: &str, standard: Standard) -> Vec<(String, Vec<(usize, String)>)> {
    let place = |is_it: &dyn Fn(&str) -> bool| text.lines().position(is_it).map_or(1, |index| index + 1);
    if name.ends_with(".yaml") {
        let codes = known_bugs::examples(text, PatroniVersion::newest()).into_iter().map(|example| example.code);
        let faults = codes.map(|code| {
            let line = place(&|line| line.contains("code:") && line.ends_with(&code));
            let faults = faults_of_bug(registry, text, &code).into_iter().map(|message| (line, message)).collect();
            (code, faults)
        });
        return faults.collect();
    }
    let Ok(page) = Page::read(name, text) else { return Vec::new() };
    let Some(rule) = registry.find(&page.code) else { return Vec::new() };
    let line = |heading: Option<String>| match heading {
        Some(heading) => place(&|line| line.starts_with('#') && line.trim_start_matches('#').trim() == heading),
        None => 1,
    };
    let faults =
        faults(registry, rule, standard).into_iter().map(|fault| (line(fault.heading), fault.message)).collect();
    vec![(page.code.into_owned(), faults)]
}

/// Whether a known bug fires exactly on the releases that have it: the newest with it, and the newest without.
pub fn faults_of_bug(registry: &Registry, table: &str, code: &str) -> Vec<String> {
    let rule = registry.find(code);
    let Some((rule, affects)) = rule.and_then(|rule| Some((rule, rule.page().affects.as_ref()?))) else {
        return vec!["a known bug needs affects".to_owned()];
    };
    let mut wrong = Vec::new();
    for has_it in [true, false] {
        let Some(release) = KNOWN_RELEASES.iter().rfind(|release| affects.includes(**release) == has_it) else {
            wrong.push(format!("{} release has it", if has_it { "no" } else { "every" }));
            continue;
        };
        let Some(example) = known_bugs::examples(table, *release).into_iter().find(|known| known.code == code) else {
            wrong.push("it is not in the table".to_owned());
            break;
        };
        let dcs = example.dcs.as_deref().and_then(DcsKind::of_section);
        let inputs = vec![("dcs:/service/demo".to_owned(), example.keys)];
        let mut snapshot = Example { dcs, inputs, ..Example::default() }.snapshot();
        snapshot.clusters.iter_mut().for_each(|cluster| cluster.group = example.citus_group);
        let outcomes = check_and_count(registry, &snapshot, Given::default(), &Settings::default()).0;
        let own = outcomes.into_iter().filter(|(known, _, _)| known == rule.code());
        for (_, _, outcome) in own {
            match outcome {
                Outcome::Checked(found) if found.is_empty() == has_it => {
                    let (finds, had) = if has_it { ("finds nothing", "has it") } else { ("fires", "has it not") };
                    wrong.push(format!("it {finds} on {release}, which {had}"));
                }
                Outcome::Checked(_) => {}
                Outcome::Unknown { missing } if has_it => {
                    let missing = Vec::from_iter(missing.iter().map(ToString::to_string));
                    wrong.push(format!("it finds nothing on {release}: {}", missing.join("; ")));
                }
                Outcome::NotApplicable if has_it => wrong.push(format!("it does not apply on {release}, which has it")),
                Outcome::NotApplicable | Outcome::Unknown { .. } => {}
            }
        }
    }
    wrong
}

/// What the rules find in an example.
struct Found {
    snapshot: Snapshot,
    /// The findings of the page's rule.
    own: Vec<Problem>,
    /// Those of other rules that an example should not have.
    others: Vec<Problem>,
    /// What the page's rule lacks to be evaluated.
    missing: Vec<String>,
}

fn find(registry: &Registry, rule: &Rule, example: &Example, standard: Standard) -> Result<Found, String> {
    let mut snapshot = example.snapshot();
    let settings = example.settings(&mut snapshot)?;
    let (mut found, mut missing) = (Vec::new(), Vec::new());
    for (code, _, outcome) in check_and_count(registry, &snapshot, example.given, &settings).0 {
        match outcome {
            Outcome::Checked(findings) => found.extend(findings),
            Outcome::Unknown { missing: facts } if code == rule.code() => {
                missing.extend(facts.iter().map(ToString::to_string))
            }
            Outcome::Unknown { .. } | Outcome::NotApplicable => {}
        }
    }
    let (own, mut others): (Vec<Problem>, Vec<Problem>) = found.into_iter().partition(|it| it.code == rule.code());
    others.retain(|finding| {
        let Some(other) = registry.find(&finding.code) else { return true };
        let is_consequence = finding.caused_by.as_ref().is_some_and(|cause| cause.code == rule.code());
        // An example may run a release with other known bugs.
        let is_other_bug = (rule.group() == "bugs" || finding.severity == Severity::Note) && other.group() == "bugs";
        // A new built-in rule must not fail the pages that users have written.
        let is_foreign = standard == Standard::Basic && other.is_built_in();
        // The example of a probe has only the keys that its rule reads, which the rules on Patroni would object to.
        let lacks_keys = rule.reads_probes() && !other.reads_probes();
        // An example needs no replica, no pg_hba and no TLS.
        let is_left_out = ["no-replica", "pg-hba-missing", "restapi-password-without-tls"].contains(&&*finding.slug);
        !(is_consequence || is_other_bug || is_foreign || lacks_keys || is_left_out)
    });
    Ok(Found { snapshot, own, others, missing })
}

/// The findings of a rule on its bad examples, each with the heading of its example.
pub fn findings(registry: &Registry, rule: &Rule) -> Vec<(String, Problem)> {
    let of_example = |example: Example| {
        let own = find(registry, rule, &example, Standard::Basic).map(|found| found.own).unwrap_or_default();
        own.into_iter().map(move |finding| (example.heading.clone(), finding))
    };
    examples(rule.markdown()).into_iter().filter(|example| example.is_bad).flat_map(of_example).collect()
}

/// What is wrong with the help that these findings give for a bad example.
fn wrong_with_help(
    registry: &Registry,
    rule: &Rule,
    example: &Example,
    findings: &[Problem],
    standard: Standard,
) -> Result<Vec<String>, String> {
    if standard == Standard::Basic && example.diffs.is_empty() {
        return Ok(Vec::new());
    }
    let helps: Vec<&str> = findings.iter().filter_map(|finding| finding.help.as_deref()).collect();
    let Some(changed) = remedy::follow(example, &helps)? else {
        let is_accounted_for = rule.page().help_untested.is_some() || findings.iter().all(|it| it.fix.is_some());
        let message = "the help cannot be followed; add a diff, or say why not in help_untested";
        return Ok(Vec::from_iter((!is_accounted_for).then(|| message.to_owned())));
    };
    let Found { own, others, missing, .. } = find(registry, rule, &changed, standard)?;
    let left = own.iter().chain(others.iter().filter(|finding| finding.severity != Severity::Note));
    let left = left.map(|finding| format!("after the help, {} fires: {}", finding.code, finding.message));
    // Removing the evidence is no cure.
    let was_missing = find(registry, rule, example, standard)?.missing;
    let lost = missing.iter().filter(|fact| !was_missing.contains(fact));
    Ok(left.chain(lost.map(|fact| format!("after the help, the rule cannot be evaluated: {fact}"))).collect())
}

/// What is wrong with one example.
fn wrong_with(registry: &Registry, rule: &Rule, example: &Example, standard: Standard) -> Result<Vec<String>, String> {
    let Found { snapshot, own, others, missing } = find(registry, rule, example, standard)?;
    let mut wrong = Vec::new();
    match (example.is_bad, own.first()) {
        (true, None) => wrong.push(match missing.as_slice() {
            [] => "the rule finds nothing".to_owned(),
            missing => format!("the rule finds nothing: {}", missing.join("; ")),
        }),
        (false, Some(finding)) => wrong.push(format!("the rule fires: {}", finding.message)),
        _ => {}
    }
    wrong.extend(others.iter().map(|finding| format!("{} fires, too: {}", finding.code, finding.message)));
    if example.is_bad && !own.is_empty() {
        if own.iter().any(|finding| finding.message.is_empty() || finding.message == rule.title()) {
            wrong.push("the message cannot be written".to_owned());
        }
        // What a program printed is shown as one line of its fields, which the example does not contain.
        let places = own.iter().filter_map(|finding| underlined(&snapshot, finding));
        let places: BTreeSet<_> = places.filter(|(name, ..)| name != SESSION).collect();
        let marks: BTreeSet<_> = example.marks.iter().cloned().collect();
        if places != marks {
            let shown = |places: BTreeSet<(String, usize, usize, usize)>| {
                let places = places.into_iter().map(|(name, line, start, end)| format!("{name}:{line}:{start}-{end}"));
                let places: Vec<String> = places.collect();
                if places.is_empty() { "nothing".to_owned() } else { places.join(", ") }
            };
            wrong.push(format!("it underlines {} instead of {}", shown(places), shown(marks)));
        }
        wrong.extend(wrong_with_help(registry, rule, example, &own, standard)?);
    }
    Ok(wrong)
}

/// Source, line, first column and the column after the last one of what the first label underlines.
pub fn underlined(snapshot: &Snapshot, finding: &Problem) -> Option<(String, usize, usize, usize)> {
    let span = finding.labels.first()?.span;
    let source = snapshot.sources.get(span.source);
    let (start, end) = (source.position(span.start), source.position(span.end));
    Some((source.name.clone(), start.line, start.column, end.column))
}
