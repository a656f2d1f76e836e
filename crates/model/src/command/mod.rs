//! Commands as values. Code builds them, or a page declares a line for a shell. No sentence is searched for one.

mod parse;
mod target;

use std::fmt;
use std::ops::{Deref, Range};

use crate::action::ActionKind;
pub use crate::command::target::CommandTarget;
use crate::kubectl::changes_in;

/// A line for a shell, with those of its commands that depend on the cluster or act on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    text: String,
    /// Each command with its place in the text.
    commands: Vec<(Range<usize>, Command)>,
}

/// A command of patronictl or etcdctl, or one for Patroni's unit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    program: Program,
    /// Its subcommand.
    pub verb: String,
    /// The members that it names. For a switchover or a failover, that is the candidate. If it is empty, any member can be concerned.
    pub members: Vec<String>,
    /// The cluster that it names, as a word of the shell.
    scope: Option<String>,
    /// Whether it says already how to reach the cluster, so that it stays as it is written.
    has_access: bool,
    /// What follows the subcommand and the scope or the unit, up to the next command of its line.
    arguments: String,
}

/// The programs whose commands depend on the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantArray)]
#[strum(serialize_all = "lowercase")]
enum Program {
    /// Patroni's client.
    Patronictl,
    /// Only its commands for Patroni's unit count.
    Systemctl,
    /// Only its commands for Patroni's unit count.
    Journalctl,
    /// Only its commands for all servers of etcd count.
    Etcdctl,
}

impl CommandLine {
    /// A line that only looks something up, in the same way for every cluster.
    pub fn plain(text: impl Into<String>) -> Self {
        Self { text: text.into(), commands: Vec::new() }
    }

    /// Its commands, in the order in which they are written.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.commands.iter().map(|(_, command)| command)
    }

    /// Whether one of its commands does this.
    pub fn does(&self, action: ActionKind) -> bool {
        self.commands().any(|command| command.action() == Some(action))
    }

    /// Writes its commands for this cluster.
    pub fn aim_at(&mut self, target: &CommandTarget) {
        let (mut text, mut copied) = (String::new(), 0);
        for (place, command) in &mut self.commands {
            text.push_str(&self.text[copied..place.start]);
            copied = place.end;
            let written = if command.has_access { self.text[place.clone()].to_owned() } else { target.write(command) };
            *place = text.len()..text.len() + written.len();
            text.push_str(&written);
        }
        self.text = text + &self.text[copied..];
    }

    /// Forgets the words that could be names of members and are none, such as placeholders.
    pub fn keep_members(&mut self, is_member: impl Fn(&str) -> bool) {
        self.commands.iter_mut().for_each(|(_, command)| command.members.retain(|name| is_member(name)));
    }
}

impl Command {
    /// What it does, if that can do harm.
    pub fn action(&self) -> Option<ActionKind> {
        match (self.program, self.verb.as_str()) {
            (Program::Patronictl, "restart") => Some(ActionKind::Restart),
            (Program::Patronictl, "switchover") => Some(ActionKind::Switchover),
            (Program::Patronictl, "failover") => Some(ActionKind::Failover),
            (Program::Patronictl, "reinit") => Some(ActionKind::Reinit),
            // Source: systemctl(1). The last two are older names, which it still accepts.
            (
                Program::Systemctl,
                "restart"
                | "try-restart"
                | "reload-or-restart"
                | "try-reload-or-restart"
                | "condrestart"
                | "force-reload",
            ) => Some(ActionKind::Restart),
            (Program::Systemctl, "stop" | "kill") => Some(ActionKind::Stop),
            _ => None,
        }
    }

    /// Each setting with its new value, if it is `patronictl edit-config`. Without any, it opens an editor or reads a file.
    pub fn edited_settings(&self) -> Option<Vec<(String, String)>> {
        (self.verb == "edit-config").then(|| changes_in(&self.arguments).0)
    }
}

impl Deref for CommandLine {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl AsRef<str> for CommandLine {
    fn as_ref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for CommandLine {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl From<CommandLine> for String {
    fn from(line: CommandLine) -> Self {
        line.text
    }
}
