//! Where the versions in `patrolint.yml` apply.
//!
//! The command line outranks them, and so does what a cluster shows of itself. They outrank paths and the pins of a repository.

use std::collections::{BTreeSet, HashMap};

use patrolint_formats::pins::Software;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::version::PatroniVersion;

use crate::snapshot::inferred_releases::ReleaseSource;
use crate::snapshot::node::{Fact, Given, Node, Origin};
use crate::snapshot::pins::Pinned;
use crate::snapshot::{ClusterSnapshot, Snapshot};

/// What a cluster runs, compared with a version in the settings. Nothing is recorded if the cluster shows the same version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsVersionUse {
    /// The file of the settings.
    pub file: String,
    /// What the version is of.
    pub software: Software,
    /// The version in the settings.
    pub version: String,
    /// What became of it.
    pub outcome: SettingsVersionOutcome,
}

/// Whether a version in the settings counts for a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingsVersionOutcome {
    /// It counts, because the input shows no version.
    Used,
    /// Members report these other versions.
    Reported(BTreeSet<String>),
    /// No member reports a version, but the input rules this one out.
    RuledOut,
}

impl Snapshot {
    /// Applies the versions in the settings `file` wherever neither `given` nor the input decides.
    pub fn apply_settings_versions(&mut self, file: &str, versions: Pinned, given: Given) {
        let versions = Pinned {
            patroni: versions.patroni.filter(|_| given.patroni.is_none()),
            postgres: versions.postgres.filter(|_| given.postgres.is_none()),
        };
        if versions == Pinned::default() {
            return;
        }
        self.settings_versions = versions;
        self.drafts.iter_mut().for_each(|draft| draft.settings_versions = versions);
        for cluster in &mut self.clusters {
            for (software, version, outcome) in cluster.apply_settings_versions(versions) {
                let file = file.to_owned();
                let note = SettingsVersionUse { file, software, version, outcome };
                if !self.settings_notes.contains(&note) {
                    self.settings_notes.push(note);
                }
            }
        }
        let by_scope: HashMap<&str, Pinned> =
            self.clusters.iter().map(|cluster| (cluster.scope.as_str(), cluster.settings_versions)).collect();
        for node in &mut self.configurations {
            // A cluster that no input names can be that of any configuration.
            let of_cluster = node.scope.as_deref().and_then(|scope| by_scope.get(scope)).or_else(|| by_scope.get(""));
            node.settings_versions = of_cluster.copied().unwrap_or(versions);
        }
        self.pins.retain(|pin| match pin.software {
            Software::Patroni => versions.patroni.is_none(),
            Software::Postgres => versions.postgres.is_none(),
        });
    }
}

impl ClusterSnapshot {
    /// Takes the versions that the cluster leaves open. Returns what the user has to be told.
    fn apply_settings_versions(&mut self, versions: Pinned) -> Vec<(Software, String, SettingsVersionOutcome)> {
        let (releases, majors) = self.reported_versions();
        let mut notes = Vec::new();
        if let Some(release) = versions.patroni {
            let outcome = self.outcome_of_release(release, &releases);
            if outcome == Some(SettingsVersionOutcome::Used) {
                self.settings_versions.patroni = Some(release);
                self.inferred_releases = None;
            }
            notes.extend(outcome.map(|outcome| (Software::Patroni, release.to_string(), outcome)));
        }
        if let Some(version) = versions.postgres {
            let outcome = outcome_of_postgres(version, &majors);
            if outcome == Some(SettingsVersionOutcome::Used) {
                self.settings_versions.postgres = Some(version);
            }
            notes.extend(outcome.map(|outcome| (Software::Postgres, as_precise_as(version, version), outcome)));
        }
        // Configuration files have no members, and it is no news that the settings apply to them.
        if self.member_names().is_empty() {
            notes.retain(|(_, _, outcome)| *outcome != SettingsVersionOutcome::Used);
        }
        notes
    }

    /// The versions of Patroni and of PostgreSQL that the members report.
    fn reported_versions(&self) -> (BTreeSet<PatroniVersion>, Vec<PostgresVersion>) {
        let (mut releases, mut postgres) = (BTreeSet::new(), Vec::from_iter(self.postgres()));
        for name in self.member_names() {
            let node = Node::of(Some(self), Some(name), None, Given::default());
            releases.extend(reported(&node.release));
            postgres.extend(reported(&node.postgres));
        }
        (releases, postgres)
    }

    fn outcome_of_release(
        &self,
        release: PatroniVersion,
        reported: &BTreeSet<PatroniVersion>,
    ) -> Option<SettingsVersionOutcome> {
        if !reported.is_empty() {
            return others_reported(reported.iter().filter(|it| **it != release).map(ToString::to_string).collect());
        }
        let is_possible = self.inferred_releases.as_ref().is_none_or(|inferred| {
            // The layouts of tables are known only for known releases.
            let is_by_layout = inferred.source == ReleaseSource::Layout;
            inferred.possible.contains(&if is_by_layout { release.judged_as() } else { release })
        });
        Some(if is_possible { SettingsVersionOutcome::Used } else { SettingsVersionOutcome::RuledOut })
    }
}

fn outcome_of_postgres(version: PostgresVersion, reported: &[PostgresVersion]) -> Option<SettingsVersionOutcome> {
    if reported.is_empty() {
        return Some(SettingsVersionOutcome::Used);
    }
    let others = reported.iter().filter(|other| as_precise_as(**other, version) != as_precise_as(version, **other));
    others_reported(others.map(|other| as_precise_as(*other, version)).collect())
}

fn others_reported(versions: BTreeSet<String>) -> Option<SettingsVersionOutcome> {
    (!versions.is_empty()).then_some(SettingsVersionOutcome::Reported(versions))
}

/// The version with its minor only if `model` has one, so that 16.4 does not differ from 16.
fn as_precise_as(version: PostgresVersion, model: PostgresVersion) -> String {
    model.with_minor().and_then(|_| version.with_minor()).unwrap_or_else(|| version.to_string())
}

/// The value that the member itself reports.
fn reported<T: Copy + PartialEq>(fact: &Fact<T>) -> Option<T> {
    let statement = fact.all().find(|it| matches!(it.origin, Origin::Rest | Origin::MemberKey | Origin::Input))?;
    Some(statement.value)
}
