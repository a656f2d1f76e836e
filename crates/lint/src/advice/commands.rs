//! The commands that a page declares with backticks in its help and its notes, from the template to their values.
//!
//! The backticks become marks when the page is loaded. So a backtick in a value of the input cannot begin or end a command.

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_formats::deployment::operator::Layout;
use patrolint_model::command::CommandLine;

use crate::advice::operators;

/// Unicode reserves these two characters for the internal use of programs.
const START: char = '\u{fdd0}';
const END: char = '\u{fdd1}';

/// A text in backticks is a command if it has one of these words. Other texts keep their backticks.
const PROGRAMS: [&str; 5] = ["patronictl", "systemctl", "journalctl", "etcdctl", "patrolint"];

/// The template with marks in place of the backticks around its commands.
pub(crate) fn mark_commands(template: &str) -> String {
    let (mut marked, mut rest) = (String::new(), template);
    while let Some((before, opened)) = rest.split_once('`')
        && let Some((code, after)) = opened.split_once('`')
    {
        let is_command = code.split([' ', '/']).any(|word| PROGRAMS.contains(&word));
        marked += before;
        marked += &if is_command { marked_command(code) } else { format!("`{code}`") };
        rest = after;
    }
    marked + rest
}

/// A command as it stands in a marked template, or in a value that is filled into one.
pub(crate) fn marked_command(line: &str) -> String {
    format!("{START}{line}{END}")
}

/// Writes the commands in the advice of one finding for its cluster, and collects them.
pub(crate) struct AdviceWriter<'a> {
    pub cluster: Option<&'a ClusterSnapshot>,
    /// The member on whose host the commands run.
    pub member: Option<&'a str>,
    /// The layout of the resource through which an operator wants changes.
    pub operator: Option<Layout>,
    pub commands: Vec<CommandLine>,
}

impl AdviceWriter<'_> {
    /// The text for people. `marked` is what a marked template has rendered.
    pub fn write(&mut self, marked: &str) -> String {
        let mut parts = marked.split(START);
        let mut text = parts.next().unwrap_or_default().replace(END, "");
        for part in parts {
            let (line, after) = part.split_once(END).unwrap_or((part, ""));
            self.add_command(CommandLine::parse(line), &mut text);
            text += &after.replace(END, "");
        }
        text
    }

    fn add_command(&mut self, mut line: CommandLine, text: &mut String) {
        if let Some(cluster) = self.cluster {
            line.aim_at(&cluster.command_target(self.member));
            line.keep_members(|name| cluster.has_member(name));
        }
        match self.operator {
            Some(layout) => operators::add_command(&line, layout, text),
            None => text.push_str(&line),
        }
        self.commands.push(line);
    }
}

#[cfg(test)]
mod tests {
    use patrolint_model::action::ActionKind;

    use super::*;

    #[test]
    fn only_declared_commands_are_commands() {
        let mut writer = AdviceWriter { cluster: None, member: None, operator: None, commands: Vec::new() };
        let marked = mark_commands("set `mode tcp`, run `patronictl restart demo`, and never patronictl reinit demo");
        assert_eq!(
            writer.write(&marked),
            "set `mode tcp`, run patronictl restart demo, and never patronictl reinit demo"
        );
        assert!(matches!(&writer.commands[..], [line] if line.does(ActionKind::Restart)));
    }
}
