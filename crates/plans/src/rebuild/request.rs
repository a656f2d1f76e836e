//! What the user asks of a restore or a major upgrade.

use serde::{Deserialize, Serialize};
use strum::EnumString;

use patrolint_model::postgresql::version::PostgresVersion;

use crate::restore::target::RestoreTarget;

/// A restore from a backup and the WAL archive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RestoreRequest {
    /// Where recovery ends.
    pub target: RestoreTarget,
    /// The target as the user wrote it, which the plan shows beside a time in UTC.
    #[doc(hidden)]
    pub typed_target: Option<String>,
    /// The label of the backup; `None`: the newest one that leads to the target.
    pub backup: Option<String>,
    /// The timeline; `None`: the one that the cluster was on at the target.
    pub timeline: Option<u32>,
    /// The member that is restored and then leads; `None`: the best replica.
    pub candidate: Option<String>,
    /// The member that led last, if the DCS does not show it.
    pub leader: Option<String>,
    /// Members that no input shows, because their keys have expired.
    pub members: Vec<String>,
    /// Members whose hosts are gone.
    pub lost: Vec<String>,
}

/// An upgrade to another major version, with pg_upgrade.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UpgradeRequest {
    /// The new version.
    pub version: PostgresVersion,
    /// How pg_upgrade transfers the data.
    pub mode: TransferMode,
    /// The directory of the new programs; `None`: it is looked for.
    pub bin_dir: Option<String>,
    /// Members whose hosts are gone.
    pub lost: Vec<String>,
}

/// How pg_upgrade transfers the data files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, EnumString)]
#[serde(rename_all = "snake_case")]
#[strum(ascii_case_insensitive)]
#[non_exhaustive]
pub enum TransferMode {
    /// As copies, which needs as much space again.
    #[default]
    Copy,
    /// As hard links, so the old data directory is unusable once the new one has started.
    Link,
    /// As clones, if the file system has them.
    Clone,
}

impl UpgradeRequest {
    /// An upgrade to this version that copies the data.
    pub fn to(version: PostgresVersion) -> Self {
        Self { version, mode: TransferMode::Copy, bin_dir: None, lost: Vec::new() }
    }
}
