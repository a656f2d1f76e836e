//! The steps of synchronous replication: what the leader writes, in order, and the log lines that go with it.

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::SyncKey;
use patrolint_model::config::cross_site::CrossSiteMode;
use patrolint_model::syntax::python;

use crate::step::Level;

/// One thing that the leader does or logs while it maintains synchronous replication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SyncStep {
    /// It writes `/sync`.
    WritesKey(SyncKey),
    /// It removes `/sync`.
    RemovesKey,
    /// It sets `synchronous_standby_names`; `None`: to nothing.
    SetsNames(Option<String>),
    /// It waits so that standbys can become synchronous, and looks again.
    Waits {
        /// Length of the pause in seconds.
        seconds: u32,
    },
    /// `synchronous_standby_names` holds something that Patroni cannot read, in Patroni's words.
    Unparsable(String),
    /// There was no `/sync` yet.
    Enabled,
    /// Synchronous mode is off, and `/sync` is gone.
    Disabled,
    /// `/sync` names another leader.
    LeaderInconsistent {
        /// The one in `/sync`.
        named: String,
        /// The name of this leader.
        leader: String,
    },
    /// `/sync` names those that are to be synchronous, though not all of them are.
    StandbysInconsistent {
        /// Those that are.
        confirmed: Vec<String>,
        /// Those in `/sync`.
        listed: Vec<String>,
    },
    /// Those that are no longer synchronous leave `/sync` before they leave `synchronous_standby_names`.
    Narrows {
        /// Those in `/sync`.
        from: Vec<String>,
        /// Those that stay.
        to: Vec<String>,
    },
    /// The mode is strict and there is no standby: commits wait.
    NoStandbys,
    /// These are to become synchronous.
    Assigns(Vec<String>),
    /// `synchronous_standby_names` is to have this value.
    AssignsNames(String),
    /// Commits are known to wait for the standbys in `synchronous_standby_names`.
    CheckpointerVerified,
    /// Strict mode has removed voters from `/sync` because of their sites.
    MisplacedRemoved {
        /// The voters in the wrong site.
        misplaced: Vec<String>,
        /// `synchronous_cross_site`
        mode: CrossSiteMode,
        /// All that left `/sync`.
        removed: Vec<String>,
    },
    /// Strict mode has no eligible standby, so commits begin to wait.
    StrictModeWaits {
        /// Whether voters were removed because of their sites.
        is_for_sites: bool,
        /// The value of `synchronous_standby_names`, if it stays and names standbys.
        kept_names: Option<String>,
    },
    /// These are synchronous and go into `/sync`.
    Assigned(Vec<String>),
    /// `/sync` names another leader now, so this one writes nothing.
    UpdatedBySomeoneElse,
    /// The quorum is about to change.
    SetsQuorum {
        /// Name of the leader.
        leader: String,
        /// How many voters a candidate must hear from besides itself.
        quorum: i128,
        /// The names of the voters.
        voters: Vec<String>,
    },
    /// The number of standbys that a commit waits for is about to change, or who they are.
    SetsReplication {
        /// The number of standbys that a commit waits for.
        num: i128,
        /// The standbys that can acknowledge it.
        names: Vec<String>,
    },
    /// There are fewer standbys than strict mode wants.
    CommitsDelayed {
        /// How many there are.
        available: i128,
        /// The least number that strict mode wants.
        minimum: i128,
    },
    /// `/sync` and `synchronous_standby_names` contradict each other, in Patroni's words.
    QuorumBroken(String),
}

impl SyncStep {
    /// The line that Patroni writes at this step, without time and prefix; `None` if it is silent.
    ///
    /// The names in a line are in the order of the names here, where Patroni's own differs from run to run.
    pub fn log(&self, behaviours: Behaviours) -> Option<(Level, String)> {
        use Level::{Info, Warning};
        let logs_names = behaviours.has(Behaviour::StandbyNamesAreLogged);
        Some(match self {
            Self::WritesKey(_) | Self::RemovesKey | Self::SetsNames(_) | Self::Waits { .. } => return None,
            Self::Unparsable(text) | Self::QuorumBroken(text) => (Warning, text.clone()),
            Self::Enabled => (Info, "Enabled synchronous replication".to_owned()),
            Self::Disabled => (Info, "Disabled synchronous replication".to_owned()),
            Self::LeaderInconsistent { named, leader } => (
                Warning,
                format!(
                    "Inconsistent state of /sync key detected, leader = {named} doesn't match {leader}, updating \
                     synchronous replication key"
                ),
            ),
            Self::StandbysInconsistent { confirmed, listed } => (
                Warning,
                format!(
                    "Inconsistent state between synchronous_standby_names = {} and /sync = {} key detected, updating \
                     synchronous replication key...",
                    list(confirmed),
                    list(listed)
                ),
            ),
            Self::Narrows { from, to } => {
                let what = if logs_names { "/sync key" } else { "synchronous privilege" };
                (Info, format!("Updating {what} temporarily from {} to {}", list(from), list(to)))
            }
            Self::Assigns(_) | Self::SetsReplication { .. } | Self::CommitsDelayed { .. } if logs_names => return None,
            Self::AssignsNames(value) => (Info, format!("Assigning synchronous_standby_names to {value}")),
            Self::CheckpointerVerified => {
                (Info, "Checkpointer processed a non-empty synchronous_standby_names".to_owned())
            }
            Self::MisplacedRemoved { misplaced, mode, removed } => (
                Warning,
                format!(
                    "Synchronous standbys {} don't satisfy synchronous_cross_site={}, removed {} from /sync",
                    list(misplaced),
                    mode.name(),
                    list(removed)
                ),
            ),
            Self::StrictModeWaits { is_for_sites, kept_names } => {
                (Warning, strict_mode_warning(*is_for_sites, kept_names.as_deref()))
            }
            Self::NoStandbys => (Warning, "No standbys available!".to_owned()),
            Self::Assigns(names) => (Info, format!("Assigning synchronous standby status to {}", list(names))),
            Self::Assigned(names) => (Info, format!("Synchronous standby status assigned to {}", list(names))),
            Self::UpdatedBySomeoneElse => (Info, "Synchronous replication key updated by someone else".to_owned()),
            Self::SetsQuorum { leader, quorum, voters } => {
                let count = if logs_names { String::new() } else { format!("{} ", voters.len()) };
                (Info, format!("Setting leader to {leader}, quorum to {quorum} of {count}({})", voters.join(", ")))
            }
            Self::SetsReplication { num, names } => {
                (Info, format!("Setting synchronous replication to {num} of {} ({})", names.len(), names.join(", ")))
            }
            Self::CommitsDelayed { available, minimum } => (
                Warning,
                format!(
                    "Replication factor {} requested, but {available} synchronous standbys available. Commits will be \
                     delayed.",
                    minimum + 1
                ),
            ),
        })
    }
}

fn strict_mode_warning(is_for_sites: bool, kept_names: Option<&str>) -> String {
    let sites = if is_for_sites { "that satisfy current synchronous_cross_site configuration " } else { "" };
    let kept = kept_names.map(|names| format!("Continue using old value of synchronous_standby_names=\"{names}\". "));
    format!(
        "No active replication connections from Patroni members {sites}and synchronous_mode_strict is requested. \
         {}Commits will be delayed.",
        kept.unwrap_or_default()
    )
}

/// As Python prints a list.
fn list(names: &[String]) -> String {
    let names: Vec<String> = names.iter().map(|name| python::quoted(name)).collect();
    format!("[{}]", names.join(", "))
}
