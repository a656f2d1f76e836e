//! One step that a report advises.

use crate::action::ActionKind;
use crate::command::CommandLine;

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
