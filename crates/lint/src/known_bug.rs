//! The rule on a known bug that decides an answer.

use serde::Serialize;

use patrolint_answer::prediction::words;
use patrolint_decision::prediction::KnownBug;

use crate::pages::registry::{Registry, Rule};

/// The rule that describes a bug of Patroni.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BugRule {
    /// Its code.
    pub code: String,
    /// Its slug.
    pub slug: String,
    /// One line: what it is.
    pub title: String,
    /// Where the bug was reported and fixed: `patroni#3307, PR 3310`.
    pub reference: String,
}

impl BugRule {
    /// The rule on this bug.
    pub fn on(bug: &KnownBug) -> Option<Self> {
        static REGISTRY: std::sync::LazyLock<Registry> = std::sync::LazyLock::new(Registry::builtin);
        let rule = REGISTRY.on_fix(bug.fix.pull_request?)?;
        let (code, slug, title) = (rule.code().to_owned(), rule.slug().to_owned(), rule.title().to_owned());
        Some(Self { code, slug, title, reference: reference(rule) })
    }
}

fn reference(rule: &Rule) -> String {
    let of_patroni = rule.page().sources.iter().filter_map(|it| it.strip_prefix("https://github.com/patroni/patroni/"));
    let numbers = of_patroni.filter_map(|path| match path.split_once('/')? {
        ("issues", number) => Some(format!("patroni#{number}")),
        ("pull", number) => Some(format!("PR {number}")),
        _ => None,
    });
    numbers.collect::<Vec<_>>().join(", ")
}

/// A known bug that explains an answer.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct KnownBugDocument<'a> {
    code: &'a str,
    slug: &'a str,
    releases: String,
    fixed_in: String,
    reference: &'a str,
}

impl<'a> KnownBugDocument<'a> {
    /// The bug with the rule on it.
    pub fn of(bug: &KnownBug, BugRule { code, slug, reference, .. }: &'a BugRule) -> Self {
        Self { code, slug, releases: words::affected(bug), fixed_in: bug.fixed_in.to_string(), reference }
    }
}
