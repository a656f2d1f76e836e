//! The properties that a rule page declares under `traits`, so that no code has to list rules.

use serde::{Deserialize, Serialize};

/// A property of the findings of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum Trait {
    /// It reports a placeholder, so other findings at its place are dropped.
    Placeholder,
    /// In an example it is only a note.
    UsualInExamples,
    /// In a demo it is only a note.
    UsualInDemos,
    /// In a Compose file, and in a configuration that only Compose services run with, it is only a note.
    UsualInCompose,
    /// A snippet in a ticket does not show it.
    NeedsWholeFile,
    /// It reports a change that is under way, which is no mistake.
    Pending,
    /// It can explain why WAL piles up.
    KeepsWal,
    /// It reports a missing member, which every plan mentions.
    MissingMember,
    /// `quorum` says the same in its own reasons.
    FaultTolerance,
    /// It matters only before maintenance, so `check` leaves it out for configuration files.
    BeforeMaintenance,
    /// Most correct repositories have it, so `check` leaves it out for configuration files while it is a note.
    UsualInRepositories,
    /// It reports what a value does, so it is left out for a dynamic value that every node overrides.
    EffectOfValue,
    /// It reports something that does not work now, so `diagnose` gives no all-clear beside it.
    Malfunction,
    /// It says what has failed, and not why, so another problem of the same member can be its cause.
    Symptom,
    /// The members' configurations decide it, so it also runs on the cluster that a repository would start.
    Derivable,
    /// A new cluster with this mistake never gets a leader.
    StopsBootstrap,
}
