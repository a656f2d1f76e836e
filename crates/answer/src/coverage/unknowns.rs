//! What an answer lacks, has skipped, or takes for granted.

use serde::Serialize;

use patrolint_decision::prediction::open::{Assumption, Missing};
use patrolint_decision::prediction::seen::Seen;
use patrolint_evidence::coverage::Coverage;
use patrolint_model::source_map::one_line;
use patrolint_model::unknown::{About, Unknown};

use crate::document::Document;
use crate::document::terminal::Detail;
use crate::phrase::{agreeing, counted, listed, sentence};
use crate::prediction::words;

/// The title of the rows that list the checks without a finding.
pub const PASSED: &str = "Passed";

/// So many reasons are printed without `--verbose`.
const LISTED_REASONS: usize = 4;

/// Adds a missing fact, and how to get it.
pub fn add_missing(missing: &Missing, out: &mut Document<'_>) {
    let (instruction, commands) = words::lookup(missing);
    out.field("Missing", sentence(&one_line(&words::missing(missing))));
    out.field("What to do", sentence(&one_line(&instruction)));
    commands.iter().for_each(|command| out.command("", &one_line(command)));
    if let Some(options) = words::how_to_state(missing) {
        out.field("", format!("If you already know, add {}.", one_line(&options)));
    }
}

/// The assumptions as sentences. The routine ones are for `--verbose`.
pub fn assumptions(assumptions: &[Assumption], detail: Detail) -> Vec<String> {
    let (mut lines, mut unseen) = (Vec::new(), Vec::new());
    for assumption in assumptions {
        match assumption {
            Assumption::Answers(nodes, _) if detail != Detail::Full => unseen.extend(nodes.iter().cloned()),
            _ if detail != Detail::Full && is_routine(assumption) => {}
            _ => {
                let otherwise = words::otherwise(assumption).map(|text| format!(" {}", sentence(&text)));
                lines.push(format!("{}.{}", words::assumption(assumption), otherwise.unwrap_or_default()));
            }
        }
    }
    if !unseen.is_empty() {
        unseen.sort_unstable();
        unseen.dedup();
        let are = agreeing(&unseen, "is", "are");
        lines.push(format!("{} {are} reachable (no REST response in the input).", listed(&unseen)));
    }
    lines
}

/// Why the DCS data may not be current, as sentences.
pub fn doubts(seen: &Seen) -> impl Iterator<Item = String> {
    seen.dump.iter().flat_map(|dump| &dump.doubts).map(|doubt| sentence(&words::doubt(doubt)))
}

/// Whether it is made of every healthy cluster, or changes nothing.
fn is_routine(assumption: &Assumption) -> bool {
    matches!(
        assumption,
        Assumption::Indifferent(_)
            | Assumption::KeepsUp { .. }
            | Assumption::Watchdogs
            | Assumption::Acknowledge(_)
            | Assumption::CatchUp { .. }
            | Assumption::Patronictl(_)
    )
}

/// The checks of PostgreSQL, the hosts and the client path, as titles and texts.
pub fn check_rows(coverage: &Coverage, detail: Detail) -> Vec<(&'static str, String)> {
    let summary = |rules: Vec<(&str, &str)>, what: &str| match detail {
        Detail::Full => rules.iter().map(|(code, slug)| format!("{code} {slug}")).collect(),
        _ if rules.is_empty() => Vec::new(),
        _ => vec![format!("{}{what}; -v lists them.", counted(rules.len(), "check"))],
    };
    // A brief answer still says what was skipped, because a GO or an OK does not cover that.
    let passed = coverage.passed.iter().filter(|_| detail != Detail::Brief);
    let passed = summary(passed.map(|(code, slug)| (code.as_str(), slug.as_str())).collect(), "");
    let shown = if detail == Detail::Full { usize::MAX } else { LISTED_REASONS };
    let reasons =
        unread(coverage).take(shown).map(|it| one_line(&format!("{}: {}.", it.subject, it.reason)).into_owned());
    let skipped =
        reasons.chain(summary(coverage.skipped.iter().filter_map(rule).collect(), ", because facts are missing"));
    passed.into_iter().map(|text| (PASSED, text)).chain(skipped.map(|text| ("Skipped", text))).collect()
}

fn rule(unknown: &Unknown) -> Option<(&str, &str)> {
    if let About::Rule { code, slug } = &unknown.subject { Some((code, slug)) } else { None }
}

fn unread(coverage: &Coverage) -> impl Iterator<Item = &Unknown> {
    coverage.skipped.iter().filter(|it| rule(it).is_none())
}

/// The checks of PostgreSQL, the hosts and the client path.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct ChecksDocument<'a> {
    /// Codes of the rules that found nothing.
    passed: Vec<&'a str>,
    /// Codes of the rules that lack a fact.
    unknown: Vec<&'a str>,
    /// What could not be read.
    unread: Vec<UnreadDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct UnreadDocument<'a> {
    what: String,
    reason: &'a str,
}

impl<'a> ChecksDocument<'a> {
    /// The codes of the rules that passed and of those that lacked a fact.
    pub fn of(coverage: &'a Coverage) -> Self {
        Self {
            passed: coverage.passed.iter().map(|(code, _)| code.as_str()).collect(),
            unknown: coverage.skipped.iter().filter_map(rule).map(|(code, _)| code).collect(),
            unread: unread(coverage)
                .map(|it| UnreadDocument { what: it.subject.to_string(), reason: &it.reason })
                .collect(),
        }
    }
}
