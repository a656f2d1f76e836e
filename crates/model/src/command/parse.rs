//! Finds the commands in a line for a shell.

use strum::VariantArray;

use crate::command::{Command, CommandLine, Program};

/// Source: patroni/ctl.py, 5.0.0.
const PATRONICTL_SUBCOMMANDS: [&str; 19] = [
    "demote-cluster",
    "dsn",
    "edit-config",
    "failover",
    "flush",
    "history",
    "list",
    "pause",
    "promote-cluster",
    "query",
    "reinit",
    "reload",
    "remove",
    "restart",
    "resume",
    "show-config",
    "switchover",
    "topology",
    "version",
];

/// The options before patronictl's subcommand whose value is the next word.
const PATRONICTL_OPTIONS_WITH_VALUE: [&str; 5] = ["-c", "--config-file", "-d", "--dcs", "--dcs-url"];

/// The subcommands of etcdctl that are about all of its servers. `defrag` is meant for one at a time.
const ETCD_SUBCOMMANDS: [&str; 4] = ["alarm", "compact", "endpoint", "member"];

/// The characters with which the shell ends a command.
const OPERATORS: [char; 6] = [';', '&', '|', ')', '>', '\n'];

impl CommandLine {
    /// Reads a line as a page has declared it.
    pub fn parse(text: impl Into<String>) -> Self {
        let text = text.into();
        let mut starts = Vec::new();
        for program in Program::VARIANTS {
            starts.extend(text.match_indices(<&str>::from(program)).map(|(start, _)| (start, *program)));
        }
        starts.sort_by_key(|(start, _)| *start);
        // From the end, because the arguments of a command reach up to the next one, which can stand in a `$(…)`.
        let (mut commands, mut end) = (Vec::new(), text.len());
        for (start, program) in starts.into_iter().rev() {
            if let Some(command) = Command::parse(program, &text[..start], &text[start..end]) {
                commands.insert(0, (start..end, command));
                end = start;
            }
        }
        Self { text, commands }
    }
}

impl Command {
    /// `text` begins with the name of the program, and `before` is the part of the line before that.
    fn parse(program: Program, before: &str, text: &str) -> Option<Self> {
        let words = Words(text.strip_prefix(<&str>::from(program)).filter(|rest| rest.starts_with(' '))?);
        let mut command = match program {
            Program::Patronictl => Self::of_patronictl(words)?,
            Program::Systemctl | Program::Journalctl => Self::of_unit(program, words)?,
            Program::Etcdctl => Self::of_etcdctl(words)?,
        };
        // It runs in a pod, or is named by its path.
        command.has_access |= before.ends_with(" -- ") || before.ends_with('/');
        Some(command)
    }

    fn of_patronictl(mut words: Words<'_>) -> Option<Self> {
        let (mut verb, mut has_access) = (words.next()?, false);
        while verb.starts_with('-') {
            if PATRONICTL_OPTIONS_WITH_VALUE.contains(&verb) {
                words.next()?;
            }
            (verb, has_access) = (words.next()?, true);
        }
        if !PATRONICTL_SUBCOMMANDS.contains(&verb) {
            return None;
        }
        let scope = words.clone().next().filter(|word| !word.starts_with('-')).and_then(|_| words.next());
        let members = named_members(verb, words.clone());
        Some(Self {
            members,
            scope: scope.map(str::to_owned),
            has_access,
            ..Self::new(Program::Patronictl, verb, &words)
        })
    }

    /// Only the plain form, such as `systemctl restart patroni` or `journalctl -u patroni`, gets the real name of the unit.
    fn of_unit(program: Program, mut words: Words<'_>) -> Option<Self> {
        let mut all = words.clone();
        let first = words.next()?;
        if words.next() == Some("patroni") {
            return Some(Self::new(program, first, &words));
        }
        let verb = all.find(|word| !word.starts_with('-'))?;
        let command = Self { has_access: true, ..Self::new(program, verb, &all) };
        all.any(|unit| unit.contains("patroni")).then_some(command)
    }

    fn of_etcdctl(mut words: Words<'_>) -> Option<Self> {
        let verb = words.next().filter(|verb| ETCD_SUBCOMMANDS.contains(verb))?;
        Some(Self { has_access: words.0.contains("--endpoints"), ..Self::new(Program::Etcdctl, verb, &words) })
    }

    fn new(program: Program, verb: &str, arguments: &Words<'_>) -> Self {
        let (verb, arguments) = (verb.to_owned(), arguments.0.to_owned());
        Self { program, verb, members: Vec::new(), scope: None, has_access: false, arguments }
    }
}

/// The words among the arguments of a subcommand of patronictl that can be names of members.
pub(super) fn named_members<'a>(verb: &str, mut arguments: impl Iterator<Item = &'a str>) -> Vec<String> {
    let unquoted = |word: &str| word.trim_matches(['\'', '"']).to_owned();
    if !matches!(verb, "switchover" | "failover") {
        return arguments.filter(|word| !word.starts_with('-')).map(unquoted).collect();
    }
    let option = arguments.find_map(|word| word.strip_prefix("--candidate"));
    let candidate = option.and_then(|joined| joined.strip_prefix('=').or_else(|| arguments.next()));
    Vec::from_iter(candidate.map(unquoted))
}

/// The words of one command, with their quotes. It holds the text that has not been read yet.
#[derive(Clone)]
pub(super) struct Words<'a>(pub &'a str);

impl<'a> Iterator for Words<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        let text = self.0.trim_start_matches(' ');
        let mut quote = None;
        let ends_word = |character: char| match quote {
            None if character == ' ' || OPERATORS.contains(&character) => true,
            None => {
                quote = matches!(character, '\'' | '"').then_some(character);
                false
            }
            Some(_) => {
                quote.take_if(|open| *open == character);
                false
            }
        };
        let (word, rest) = text.split_at(text.find(ends_word).unwrap_or(text.len()));
        if word.is_empty() {
            return None;
        }
        self.0 = rest;
        Some(word)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn actions(text: &str) -> Vec<String> {
        let mut line = CommandLine::parse(text);
        line.keep_members(|name| name.starts_with("pg"));
        line.commands().filter_map(|it| Some(format!("{:?} {}", it.action()?, it.members.join(" ")))).collect()
    }

    #[test]
    fn a_command_names_its_action_and_members() {
        assert_eq!(
            actions("patronictl restart demo --role replica && patronictl reinit demo pg2"),
            ["Restart ", "Reinit pg2"]
        );
        assert_eq!(actions("patronictl reinit demo --group 12 pg2; echo pg3"), ["Reinit pg2"]);
        assert_eq!(actions("sudo systemctl stop patroni"), ["Stop "]);
        assert!(actions("patronictl flush demo pg1 restart; systemctl restart haproxy").is_empty());
    }

    #[test]
    fn every_spelling_of_a_command_is_the_same_action() {
        for program in [
            "patronictl",
            "/usr/bin/patronictl -k",
            "patronictl -c 'my db.yml'",
            "patronictl --config-file a.yml",
            "patronictl --config-file=a.yml",
            "patronictl --dcs-url etcd3://a:2379",
            "kubectl exec pg1 -- patronictl",
        ] {
            assert_eq!(actions(&format!("{program} switchover demo --leader pg1 --candidate pg2")), ["Switchover pg2"]);
            assert_eq!(actions(&format!("{program} failover --candidate='pg2' --force")), ["Failover pg2"]);
        }
        for arguments in ["try-restart patroni", "--no-block restart patroni.service", "reload-or-restart patroni@16-a"]
        {
            assert_eq!(actions(&format!("systemctl {arguments}")), ["Restart "]);
        }
    }
}
