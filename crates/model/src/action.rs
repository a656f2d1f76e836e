//! What a piece of advice does to a cluster, apart from its words.

use serde::{Deserialize, Serialize};

use crate::guarantee::Guarantee;

/// An operation that does harm unless certain guarantees hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum ActionKind {
    /// Restart PostgreSQL or Patroni.
    Restart,
    /// Stop a member.
    Stop,
    /// Make a member the leader by a switchover.
    Switchover,
    /// Replace the data of a member with a new copy.
    Reinit,
}

impl ActionKind {
    /// The kind with this name in rule pages and in commands.
    pub(crate) fn named(name: &str) -> Option<Self> {
        name.parse().ok()
    }

    /// What has to hold for each of its members.
    pub fn needs(self) -> &'static [Guarantee] {
        match self {
            Self::Restart => &[Guarantee::Restart, Guarantee::Absence, Guarantee::Shutdown],
            Self::Stop => &[Guarantee::Absence, Guarantee::Shutdown],
            Self::Switchover => &[Guarantee::Candidate],
            Self::Reinit => &[Guarantee::Copy],
        }
    }
}

/// Something to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    /// What to do, and what it costs.
    pub text: String,
    /// The command for it.
    pub run: Option<String>,
}

impl From<String> for Advice {
    fn from(text: String) -> Self {
        Self { text, run: None }
    }
}

impl Advice {
    /// The text with its command.
    pub fn in_one_line(&self) -> String {
        self.run.as_ref().map_or_else(|| self.text.clone(), |run| format!("{} Run: {run}", self.text))
    }
}
