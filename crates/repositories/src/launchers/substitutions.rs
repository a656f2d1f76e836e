//! Finds the commands that apply `envsubst` or `sed` to a YAML file, in a script, an image, a task or a manifest.

use std::collections::BTreeMap;

use patrolint_formats::shell_commands::commands;
use patrolint_formats::substitution;

use crate::launchers::machine::{Machine, assignment};
use crate::launchers::{Reference, is_yaml};

/// So many commands are kept, and so many patterns of each.
const MAX_KEPT: usize = 256;
/// So deep may a command stand in the quoted arguments of others, as in `ssh host "sh -c '…'"`.
const MAX_QUOTING: usize = 2;
const PROGRAMS: [&str; 2] = ["envsubst", "sed"];

/// A command that fills in a file.
pub struct Substitution {
    /// The path of the file that has the command.
    pub script: String,
    /// The file that is filled in, as the command names it.
    pub file: Reference,
    /// What `sed` replaces.
    pub patterns: Vec<String>,
}

/// Adds those of a text. It is read line by line, because only some of its lines may be commands.
pub(super) fn find(path: &str, text: &str, found: &mut Vec<Substitution>) {
    if !text.contains(".y") || !may_substitute(text) {
        return;
    }
    let no_scripts = BTreeMap::new();
    let mut variables = Machine::new(&no_scripts);
    let text = text.replace("\\\n", " ");
    for line in text.lines().filter(|line| line.contains('=') || may_substitute(line)) {
        read_line(path, line, 0, &mut variables, found);
    }
}

fn read_line(path: &str, line: &str, depth: usize, variables: &mut Machine<'_>, found: &mut Vec<Substitution>) {
    let mut piped = Vec::new();
    for words in commands(line).into_iter().map(|command| command.words) {
        words.iter().filter_map(|word| assignment(word)).for_each(|(name, value)| variables.assign(name, value));
        let is_program = |word: &String| PROGRAMS.contains(&word.rsplit(['/', '(', '[', '=']).next().unwrap_or(word));
        let program = words.iter().position(is_program);
        let arguments = &words[program.unwrap_or(0)..];
        let files = arguments.iter().map(|word| variables.expanded(word.trim_end_matches([']', ')', ','])));
        let files: Vec<String> = files.filter(|file| is_yaml(file)).collect();
        if program.is_none() {
            piped = if words.iter().any(|word| word.ends_with("cat")) { files } else { Vec::new() };
            for quoted in words.iter().filter(|word| depth < MAX_QUOTING && may_substitute(word)) {
                read_line(path, quoted, depth + 1, variables, found);
            }
        // With -n, sed only picks lines out of the file.
        } else if !arguments.iter().any(|word| word == "-n") {
            piped = if files.is_empty() { piped } else { files };
            for file in piped.iter().take(MAX_KEPT.saturating_sub(found.len())) {
                let patterns = arguments.iter().flat_map(|word| substitution::patterns(word)).take(MAX_KEPT).collect();
                found.push(Substitution { script: path.to_owned(), file: Reference::new(path, file), patterns });
            }
        }
    }
}

fn may_substitute(text: &str) -> bool {
    text.contains("envsubst") || text.contains("sed ")
}
