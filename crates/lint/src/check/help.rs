//! Lays out the help of a finding so that no command is broken across lines.

use std::ops::Range;

use patrolint_answer::document::Document;
use patrolint_model::source_map::one_line;

const PROGRAMS: [&str; 24] = [
    "chmod",
    "chown",
    "chronyc",
    "consul",
    "curl",
    "df",
    "du",
    "etcdctl",
    "journalctl",
    "kill",
    "kubectl",
    "mkdir",
    "modprobe",
    "openssl",
    "patrolint",
    "patronictl",
    "pgbackrest",
    "pip",
    "psql",
    "rm",
    "sudo",
    "sysctl",
    "systemctl",
    "timedatectl",
];
const STATEMENTS: [&str; 7] = ["ALTER", "CREATE", "DROP", "GRANT", "REINDEX", "SELECT", "VACUUM"];

/// With these words, the sentence goes on behind a command.
const PROSE: [&str; 31] = [
    "after", "again", "against", "and", "as", "at", "because", "before", "but", "first", "for", "from", "if", "in",
    "now", "on", "once", "only", "or", "shows", "so", "that", "then", "there", "to", "unless", "until", "when",
    "which", "with", "without",
];

/// A piece of a help that begins on a new row.
pub enum HelpPart<'a> {
    /// Prose, which can be wrapped.
    Text(&'a str),
    /// A command, which stays on one row.
    Command(&'a str),
}

/// Adds one line of a help. If it needs several rows of 80 columns, each command gets a row of its own.
pub fn add_help(out: &mut Document<'_>, mut title: &str, help: &str) {
    for part in parts(help, 80_usize.saturating_sub(out.titles.0 + out.titles.1)) {
        match part {
            HelpPart::Text(text) => out.field(std::mem::take(&mut title), text),
            HelpPart::Command(command) => out.command(std::mem::take(&mut title), command),
        }
    }
}

/// Adds the caveats and the background of a finding, which follow its fix.
pub fn add_notes(out: &mut Document<'_>, notes: &[impl AsRef<str>]) {
    let mut title = "Note";
    notes.iter().for_each(|note| out.field(std::mem::take(&mut title), &*one_line(note.as_ref())));
}

/// A help that is wider than `columns`, split around its commands.
pub fn parts(mut help: &str, columns: usize) -> Vec<HelpPart<'_>> {
    let mut parts = Vec::new();
    if columns < help.len() {
        while let Some(command) = first_command(help) {
            let before = help[..command.start].trim_end();
            if !matches!(before, "" | "run" | "run:") {
                parts.push(HelpPart::Text(before));
            }
            parts.push(HelpPart::Command(help[command.clone()].trim_matches('`')));
            help = help[command.end..].trim_start_matches([',', ';', '.', ' ']);
        }
    }
    parts.extend((!help.is_empty()).then_some(HelpPart::Text(help)));
    parts
}

/// The first command that is meant to be run. One of two words, or in parentheses, stays in its sentence.
fn first_command(text: &str) -> Option<Range<usize>> {
    let words = shell_words(text);
    let mut depth = 0_usize;
    for (index, (start, word)) in words.iter().enumerate() {
        let before = index.checked_sub(1).map_or("run", |index| words[index].1);
        if depth == 0 && (matches!(before, "run" | "with" | "then" | "use") || before.ends_with(':')) {
            if let Some(length) = word.strip_prefix('`').and_then(|rest| rest.find('`')) {
                return Some(*start..start + length + 2);
            }
            if let Some(end) = command_end(&words[index..]) {
                return Some(*start..end);
            }
        }
        depth = (depth + word.matches('(').count()).saturating_sub(word.matches(')').count());
    }
    None
}

/// Where the command ends that begins with the first word, if there is one.
fn command_end(words: &[(usize, &str)]) -> Option<usize> {
    let is_sql = STATEMENTS.contains(&words[0].1);
    if !is_sql && !PROGRAMS.contains(&words[0].1) {
        return None;
    }
    let is_last = |pair: &[(usize, &str)]| {
        let (word, next) = (pair[0].1, pair[1].1);
        let takes_value = matches!(word, "=" | "TO");
        let is_prose = !takes_value && PROSE.contains(&next.trim_end_matches([',', ';', '.']));
        if is_sql {
            is_prose || word.ends_with(';') && !STATEMENTS.contains(&next)
        } else {
            is_prose || word.ends_with([',', ';', '.']) || next.starts_with('(')
        }
    };
    let last = words.windows(2).position(is_last).unwrap_or(words.len() - 1);
    let (start, word) = words[last];
    let word = word.trim_end_matches(|it| it == ',' || it == ';' && !is_sql);
    let word = word.strip_suffix('.').filter(|rest| rest.ends_with(char::is_alphanumeric)).unwrap_or(word);
    // Keywords alone, as in "set it with ALTER ROLE", only mention a statement.
    let is_whole =
        if is_sql { words[..=last].iter().any(|(_, word)| word.contains(char::is_lowercase)) } else { 2 <= last };
    is_whole.then_some(start + word.len())
}

/// The words with their offsets. A quoted text is part of one word; an apostrophe behind a letter is no quote.
fn shell_words(text: &str) -> Vec<(usize, &str)> {
    let (mut words, mut start, mut quote, mut previous) = (Vec::new(), 0, None, ' ');
    let mut substitutions = 0;
    for (at, character) in text.char_indices() {
        match (quote, character) {
            // Quotes start anew within $(…).
            (_, '(') if previous == '$' && quote != Some('\'') || 0 < substitutions => substitutions += 1,
            _ if 0 < substitutions => substitutions -= usize::from(character == ')'),
            (Some(open), _) if open == character => quote = None,
            (None, '\'' | '"' | '`') if !previous.is_alphanumeric() && previous != '\\' => quote = Some(character),
            (None, ' ') => {
                words.push((start, &text[start..at]));
                start = at + 1;
            }
            _ => {}
        }
        previous = character;
    }
    words.push((start, &text[start..]));
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_ends_where_the_sentence_goes_on() {
        for (before, command, after) in [
            ("run ", "patronictl edit-config -s ttl=40", ", then wait"),
            ("as Patroni's user, run ", "patronictl reload 'a, and b' pg1", " on the leader"),
            ("on pg1, run: ", "ALTER SYSTEM SET fsync = on; SELECT pg_reload_conf();", " it takes effect at once"),
            ("run ", "SELECT a, b FROM c", " on pg1"),
            ("run ", r#"etcdctl compact "$(awk '/"Revision"/ {print $3; exit}')""#, ", then wait"),
            ("run ", "patrolint check .", ""),
        ] {
            let help = [before, command, after].concat();
            assert_eq!(first_command(&help).map(|found| &help[found]), Some(command));
        }
        assert_eq!(first_command("check with patronictl list that it streams"), None);
    }
}
