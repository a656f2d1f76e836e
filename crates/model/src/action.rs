//! What a piece of advice does to a cluster, apart from its words.

use serde::{Deserialize, Serialize};

use crate::command::CommandLine;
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
    /// Make a member the leader by a manual failover.
    Failover,
    /// Replace the data of a member with a new copy.
    Reinit,
}

impl ActionKind {
    /// What has to hold for each of its members.
    pub fn needs(self) -> &'static [Guarantee] {
        match self {
            Self::Restart => &[Guarantee::Restart, Guarantee::Absence, Guarantee::Shutdown],
            Self::Stop => &[Guarantee::Absence, Guarantee::Shutdown],
            Self::Switchover | Self::Failover => &[Guarantee::Candidate],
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
    pub run: Option<CommandLine>,
    /// What it asks for in words, or with a command that patrolint does not understand.
    pub instructions: Vec<ActionKind>,
}

impl From<String> for Advice {
    fn from(text: String) -> Self {
        Self::new(text, None)
    }
}

impl Advice {
    /// Advice that does nothing harmful beyond its command.
    pub fn new(text: impl Into<String>, run: Option<CommandLine>) -> Self {
        Self { text: text.into(), run, instructions: Vec::new() }
    }

    /// The text and the command, for a numbered list.
    pub fn into_step(self) -> (String, Option<String>) {
        (self.text, self.run.map(String::from))
    }

    /// The text with its command.
    pub fn in_one_line(&self) -> String {
        self.run.as_ref().map_or_else(|| self.text.clone(), |run| format!("{} Run: {run}", self.text))
    }
}
