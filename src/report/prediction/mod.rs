//! Predictions as text and JSON.

pub mod json;
mod options;
pub mod releases;
mod stages;
pub mod text;
mod trace;

use crate::decision::prediction::trace::Trace;
use crate::decision::prediction::{KnownBug, Prediction};
use crate::rules::registry::{Registry, Rule};

/// What `patrolint predict` reports.
#[derive(Clone, Debug)]
pub struct Report {
    /// The answer.
    pub prediction: Prediction,
    /// The rule on the known bug, if one decides.
    pub bug: Option<BugRule>,
    /// One possible course of events, if it was simulated.
    pub trace: Option<Trace>,
}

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

impl Report {
    /// Adds the rule on the known bug.
    pub fn new(prediction: Prediction) -> Self {
        let bug = prediction.known_bug.as_ref().and_then(BugRule::on);
        Self { prediction, bug, trace: None }
    }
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
