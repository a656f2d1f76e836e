//! The part of an upgrade's plan that says what the new release of Patroni changes for this cluster.

use std::collections::BTreeSet;

use serde::Serialize;

use patrolint_answer::document::Document;
use patrolint_answer::phrase::{counted, listed};
use patrolint_lint::breaking_changes::BreakingChange;
use patrolint_model::source_map::one_line;
use patrolint_model::version::PatroniVersion;

use crate::plan::step::Obstacle;
use crate::release::effect_words as words;
use crate::release::effects::ChangedAnswer;

/// So many bugs are shown with their titles on a screen.
const MAXIMUM_TITLES: usize = 3;

/// What differs between the members' releases and the one that a plan installs.
#[derive(Clone, Debug)]
pub(crate) struct ReleaseChanges {
    pub from: BTreeSet<PatroniVersion>,
    pub target: PatroniVersion,
    pub answers: Vec<ChangedAnswer>,
    /// The keys in the configuration that only the target reads.
    pub newly_read: Vec<String>,
    /// Those that it ignores.
    pub no_longer_read: Vec<String>,
    pub fixed_bugs: Vec<KnownBug>,
    pub new_bugs: Vec<KnownBug>,
    /// The breaking changes whose conditions hold.
    pub breaking: Vec<&'static BreakingChange>,
    /// Those whose conditions the input does not show.
    pub unsettled: Vec<&'static BreakingChange>,
}

/// A known bug whose conditions hold in this cluster.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub(crate) struct KnownBug {
    pub code: String,
    pub title: String,
    /// Whether it takes effect now, or can lose data or prevent a failover.
    pub is_serious: bool,
}

/// What the new release of Patroni changes for this cluster.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub(crate) struct ReleaseChangesDocument<'a> {
    /// The releases that the members run.
    from: Vec<String>,
    to: String,
    /// The release whose behaviour was compared. It differs from to if patrolint does not know that one.
    compared_as: String,
    /// The questions that the releases answer differently.
    answers: Vec<ChangedAnswerDocument<'a>>,
    /// Keys in the configuration that begin to take effect.
    keys_newly_read: &'a [String],
    /// Keys in the configuration that no longer take effect.
    keys_no_longer_read: &'a [String],
    fixed_bugs: &'a [KnownBug],
    new_bugs: &'a [KnownBug],
    /// The breaking changes whose conditions hold in this cluster.
    breaking_changes: Vec<BreakingChangeDocument>,
    /// The breaking changes whose conditions the input does not show.
    unchecked_breaking_changes: Vec<BreakingChangeDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ChangedAnswerDocument<'a> {
    /// leader_crash, switchover, switchover_to_candidate, failover_to_candidate, synchronous_standbys, standby_loss or timing. Later versions can add values.
    question: &'static str,
    /// The candidates, or the standbys that are lost one at a time.
    members: &'a [String],
    before: String,
    after: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct BreakingChangeDocument {
    name: &'static str,
    /// The release that brought it.
    release: String,
    effect: &'static str,
    action: &'static str,
}

impl ReleaseChanges {
    /// Adds the section to a plan with this obstacle. Unless it `is_full`, it only counts the minor bugs and names what was not checked.
    pub(crate) fn write(&self, obstacle: Option<&Obstacle>, is_full: bool, out: &mut Document<'_>) {
        let rows = [
            ("Unknown", self.unknown_releases()),
            ("Behavior", self.behavior()),
            ("Settings", self.settings()),
            ("New bugs", bugs(&self.new_bugs, is_full)),
            ("Bugs fixed", bugs(&self.fixed_bugs, is_full)),
        ];
        out.gap();
        out.heading(2, &format!("What changes with Patroni {}", self.target));
        for (title, texts) in rows {
            out.fields(title, &Vec::from_iter(texts.iter().map(|text| one_line(text).into_owned())));
        }
        for change in &self.breaking {
            out.field("Breaking", change.effect);
            // The plan has printed the remedy of its obstacle.
            if !matches!(obstacle, Some(Obstacle::BreakingChange { remedy, .. }) if *remedy == change.action) {
                out.field("What to do", change.action);
            }
        }
        out.fields("Not checked", &self.unchecked(is_full));
    }

    pub(crate) fn json(&self) -> ReleaseChangesDocument<'_> {
        let answers = self.answers.iter().map(|change| ChangedAnswerDocument {
            question: change.question.into(),
            members: &change.members,
            before: words::answer(&change.before),
            after: words::answer(&change.after),
        });
        ReleaseChangesDocument {
            from: self.from.iter().map(ToString::to_string).collect(),
            to: self.target.to_string(),
            compared_as: self.target.judged_as().to_string(),
            answers: answers.collect(),
            keys_newly_read: &self.newly_read,
            keys_no_longer_read: &self.no_longer_read,
            fixed_bugs: &self.fixed_bugs,
            new_bugs: &self.new_bugs,
            breaking_changes: breaking_json(&self.breaking),
            unchecked_breaking_changes: breaking_json(&self.unsettled),
        }
    }

    fn unknown_releases(&self) -> Vec<String> {
        let unknown = self.from.iter().chain([&self.target]).filter(|release| !release.is_known());
        let sentence = |release: &PatroniVersion| {
            let nearest = release.judged_as();
            format!("{release} is treated as {nearest}. Read in Patroni's release notes how the two differ.")
        };
        BTreeSet::from_iter(unknown).into_iter().map(sentence).collect()
    }

    fn behavior(&self) -> Vec<String> {
        if self.answers.is_empty() {
            return vec!["Failovers, switchovers and the loss of a standby end as they do today.".to_owned()];
        }
        self.answers.iter().map(words::changed_answer).collect()
    }

    fn settings(&self) -> Vec<String> {
        let lists = [("begins to read", &self.newly_read), ("no longer reads", &self.no_longer_read)];
        let lists = lists.into_iter().filter(|(_, keys)| !keys.is_empty());
        lists.map(|(verb, keys)| format!("Patroni {verb} {}.", listed(keys))).collect()
    }

    fn unchecked(&self, is_full: bool) -> Vec<String> {
        if is_full || self.unsettled.is_empty() {
            return self.unsettled.iter().map(|change| format!("{} {}", change.effect, change.action)).collect();
        }
        let subjects = Vec::from_iter(self.unsettled.iter().map(|change| change.subject.to_owned()));
        vec![format!("Breaking changes can also affect {}. -v explains how.", listed(&subjects))]
    }
}

/// A line for each bug that is shown, and one for the number of the others.
fn bugs(bugs: &[KnownBug], is_full: bool) -> Vec<String> {
    let shown: Vec<&KnownBug> = if is_full || bugs.len() <= MAXIMUM_TITLES {
        bugs.iter().collect()
    } else {
        bugs.iter().filter(|bug| bug.is_serious).take(MAXIMUM_TITLES).collect()
    };
    let mut lines = Vec::from_iter(shown.iter().map(|bug| format!("{} ({}).", bug.title, bug.code)));
    match (shown.len(), bugs.len() - shown.len()) {
        (_, 0) => {}
        (0, others) => lines.push(format!("-v lists {}.", counted(others, "minor bug"))),
        (_, others) => lines.push(format!("-v lists {others} more.")),
    }
    lines
}

fn breaking_json(changes: &[&'static BreakingChange]) -> Vec<BreakingChangeDocument> {
    let documents = changes.iter().map(|change| BreakingChangeDocument {
        name: change.name,
        release: change.release.to_string(),
        effect: change.effect,
        action: change.action,
    });
    documents.collect()
}
