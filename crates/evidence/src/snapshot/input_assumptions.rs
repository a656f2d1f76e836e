//! What patrolint takes for granted to complete the input. Every command derives the same, and the coverage states it once.

use std::collections::BTreeSet;

use patrolint_model::version::PatroniVersion;

use crate::snapshot::inferred_releases::InferredReleases;
use crate::snapshot::node::{Given, Node};
use crate::snapshot::settings_versions::SettingsVersionUse;
use crate::snapshot::{ClusterSnapshot, Snapshot};

/// Something that the input does not show, and that an answer rests on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InputAssumption {
    /// The dynamic configuration has Patroni's defaults, apart from what the roles show.
    DefaultSettings,
    /// `/sync` has this quorum, which the leader keeps once the standbys stop changing.
    SteadyQuorum(i128),
    /// Members that report no release run one of these.
    Releases(InferredReleases),
    /// patrolint does not know this release, and answers for [`PatroniVersion::judged_as`] instead.
    UnknownRelease(PatroniVersion),
    /// These folders or files have the logs of one cluster.
    OneCluster(Vec<String>),
    /// These files of a deployment set nothing that matters. Secrets are kept from patrolint on purpose, so they fail nothing.
    HarmlessFiles {
        /// Their names.
        files: Vec<String>,
        /// Whether they are encrypted. Otherwise they are not in the input.
        are_encrypted: bool,
    },
    /// The lines of the logs that were skipped hide no failure.
    HarmlessLines {
        /// The file with the first of them.
        file: String,
        /// The number of that line.
        first: usize,
        /// How many there are in all files.
        count: usize,
    },
    /// This major of PostgreSQL, which patrolint does not know, behaves like the newest known one.
    UnknownMajor(u8),
    /// A version in `patrolint.yml` stands in for what the members run, or gives way to it.
    SettingsVersion(SettingsVersionUse),
}

impl InputAssumption {
    /// What is part of the snapshot itself, so that rules rest on it too.
    pub(crate) fn of_snapshot(snapshot: &Snapshot) -> Vec<Self> {
        let [cluster] = snapshot.clusters.as_slice() else { return Vec::from_iter(Self::of_logs(snapshot)) };
        let release = cluster.inferred_releases.clone().filter(|inferred| inferred.possible.len() == 1);
        let quorum = cluster.derived_quorum().map(Self::SteadyQuorum);
        quorum.into_iter().chain(release.map(Self::Releases)).chain(Self::of_logs(snapshot)).collect()
    }

    /// One for each unknown release that a node runs, or that the user gave.
    pub(crate) fn of_unknown_releases(snapshot: &Snapshot) -> impl Iterator<Item = Self> {
        let given = Given { patroni: snapshot.given_release, ..Given::default() };
        let mut releases = BTreeSet::from_iter(given.patroni);
        for cluster in &snapshot.clusters {
            let of_member = |name| Node::of(Some(cluster), Some(name), None, given).release.value();
            releases.extend(cluster.member_names().into_iter().filter_map(of_member));
            releases.extend(cluster.inferred_releases.iter().flat_map(|inferred| &inferred.possible));
        }
        if given.patroni.is_none() {
            let files = snapshot.configurations.iter();
            releases.extend(files.filter_map(|file| file.settings_versions.patroni.or(file.pinned.patroni)));
            let clusters = snapshot.clusters.iter().chain(&snapshot.drafts);
            releases.extend(clusters.filter_map(|it| it.settings_versions.patroni.or(it.pinned.patroni)));
        }
        releases.into_iter().filter(|release| !release.is_known()).map(Self::UnknownRelease)
    }

    /// What the check of a deployment rests on.
    pub(crate) fn of_unseen_files(snapshot: &Snapshot) -> impl Iterator<Item = Self> {
        let kinds = [(&snapshot.encrypted_files, true), (&snapshot.absent_files, false)].into_iter();
        let present = kinds.filter(|(files, _)| !files.is_empty());
        present.map(|(files, are_encrypted)| Self::HarmlessFiles { files: files.clone(), are_encrypted })
    }

    /// What the history rests on.
    pub(crate) fn of_logs(snapshot: &Snapshot) -> Option<Self> {
        (!snapshot.joined_folders.is_empty()).then(|| Self::OneCluster(snapshot.joined_folders.clone()))
    }

    /// What a prediction rests on.
    pub(crate) fn of_predictions(cluster: &ClusterSnapshot) -> Vec<Self> {
        let defaults = cluster.assumes_default_settings().then_some(Self::DefaultSettings);
        let quorum = cluster.derived_quorum().map(Self::SteadyQuorum);
        defaults.into_iter().chain(quorum).chain(cluster.inferred_releases.clone().map(Self::Releases)).collect()
    }
}
