//! Commands of a shell: programs and the names of options and variables are shown, values only where they are known to be
//! harmless.

use std::net::{IpAddr, SocketAddr};
use std::ops::Range;

use crate::secrets::prose::is_secret_key;
use crate::secrets::{MAX_NUMBER_DIGITS, address, is_path_list, is_quantity, is_template, prose};
use crate::syntax::shell_quoting::unquote;

/// How deep commands in quotes are read: `sh -c "su -c '…'"`.
const MAX_DEPTH: usize = 3;

/// Programs that run the command that follows them.
const WRAPPERS: [&str; 19] = [
    "chronic", "command", "do", "else", "env", "envdir", "exec", "if", "ionice", "nice", "nohup", "setsid", "stdbuf",
    "sudo", "then", "time", "timeout", "while", "!",
];

/// Arguments that are harmless: what backup tools and shells take, and names of programs.
const WORDS: [&str; 77] = [
    "!",
    ".",
    "-",
    "--",
    "[",
    "]",
    "archive",
    "archive-get",
    "archive-push",
    "archivecleanup",
    "backup",
    "backup-fetch",
    "backup-push",
    "barman",
    "barman-cloud-wal-archive",
    "barman-cloud-wal-restore",
    "barman-wal-archive",
    "barman-wal-restore",
    "bash",
    "break",
    "cat",
    "cp",
    "create",
    "ctl",
    "curl",
    "date",
    "delete",
    "do",
    "done",
    "echo",
    "else",
    "esac",
    "exit",
    "false",
    "fi",
    "get",
    "gunzip",
    "gzip",
    "head",
    "info",
    "init",
    "kill",
    "list",
    "ln",
    "logger",
    "lz4",
    "mkdir",
    "mv",
    "off",
    "on",
    "patronictl",
    "pg_ctl",
    "pg_probackup",
    "pgbackrest",
    "postgres",
    "promote",
    "psql",
    "push",
    "put",
    "reload",
    "restart",
    "restore",
    "rsync",
    "scp",
    "show",
    "sleep",
    "ssh",
    "start",
    "status",
    "stop",
    "test",
    "then",
    "true",
    "wal-e",
    "wal-fetch",
    "wal-g",
    "wal-push",
];

/// Options of backup tools whose values are names.
const NAMING: [&str; 6] = ["archive-mode", "compress-type", "log-level-console", "repo", "stanza", "type"];

/// The parts of a command that are not shown.
pub(crate) fn hidden(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    read(text, 0, 0, &mut found);
    found
}

/// The parts of an argument, or of an option's value, that are not shown.
pub(crate) fn hidden_argument(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    argument(text, 0, &mut found);
    found
}

/// What a word can be by the words before it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Expected {
    Program,
    Argument,
    /// What may be the value of an option.
    Value,
    /// The command in quotes behind `sh -c`.
    Script,
    /// The value of an option that can be a secret.
    Secret,
}

fn read(text: &str, offset: usize, depth: usize, found: &mut Vec<Range<usize>>) {
    let mut expected = Expected::Program;
    // Whether the program runs the command behind its own options.
    let mut is_wrapped = false;
    let mut program = "";
    let mut at = 0;
    while let Some(first) = text[at..].chars().next() {
        if text[at..].starts_with("\\\n") {
            at += 2;
            continue;
        }
        // A here-document is data, whatever its lines look like.
        if text[at..].starts_with("<<") {
            found.push(offset + at + 2..offset + text.len());
            return;
        }
        if first.is_whitespace() && first != '\n' {
            at += first.len_utf8();
            continue;
        }
        if is_operator(first) {
            if !matches!(first, '<' | '>') {
                (expected, is_wrapped) = (Expected::Program, false);
            }
            at += first.len_utf8();
            continue;
        }
        if first == '#' {
            let end = text[at..].find('\n').map_or(text.len(), |length| at + length);
            found.push(offset + at + 1..offset + end);
            at = end;
            continue;
        }
        let Some(length) = word(&text[at..]) else {
            found.push(offset + at..offset + text.len());
            return;
        };
        let word = &text[at..at + length];
        let place = offset + at;
        at += length;
        let after_value = if is_wrapped { Expected::Program } else { Expected::Argument };
        expected = match expected {
            Expected::Secret if !word.starts_with("--") => {
                found.push(place..place + length);
                after_value
            }
            // What follows is no option.
            Expected::Script if quoted(word).unwrap_or(word) == "--" => Expected::Script,
            Expected::Script => {
                match quoted(word).filter(|_| depth < MAX_DEPTH) {
                    Some(script) => read(script, place + 1, depth + 1, found),
                    None => found.push(place..place + length),
                }
                Expected::Argument
            }
            Expected::Value if !word.starts_with('-') => {
                value(word, place, found);
                after_value
            }
            Expected::Program if assignment(word).is_some() => {
                argument(word, place, found);
                Expected::Program
            }
            Expected::Program if is_program(word) => {
                program = word.rsplit('/').next().unwrap_or(word);
                is_wrapped = WRAPPERS.contains(&program);
                after_value_of(is_wrapped)
            }
            _ if program == "sshpass" && word == "-p" => Expected::Secret,
            _ => {
                argument(word, place, found);
                after_option(word).filter(|next| !is_wrapped || *next != Expected::Value).unwrap_or(after_value)
            }
        };
    }
}

fn after_value_of(is_wrapped: bool) -> Expected {
    if is_wrapped { Expected::Program } else { Expected::Argument }
}

fn is_operator(letter: char) -> bool {
    matches!(letter, ';' | '|' | '&' | '(' | ')' | '<' | '>' | '`' | '\n')
}

/// The length of the word that a text begins with; `None` if a quote is never closed.
fn word(text: &str) -> Option<usize> {
    let mut letters = text.char_indices();
    while let Some((at, letter)) = letters.next() {
        let mut rest = letters.by_ref().map(|(_, next)| next);
        match letter {
            '\\' | '\'' | '"' => unquote(letter, rest, &mut String::new())?,
            // A mark such as `${A}` or `$(A)` belongs to the word.
            '(' if text[..at].ends_with('$') => _ = rest.find(|next| *next == ')')?,
            _ if letter.is_whitespace() || is_operator(letter) && ends_word(&text[at..]) => return Some(at),
            _ => {}
        }
    }
    Some(text.len())
}

/// Whether a word ends before the operators that a text begins with. Between two letters without blanks they may belong to a
/// password that is not in quotes.
fn ends_word(text: &str) -> bool {
    text.trim_start_matches(is_operator).chars().next().is_none_or(char::is_whitespace)
}

/// The text in the quotes around a whole word.
fn quoted(word: &str) -> Option<&str> {
    let inner = |quote| word.strip_prefix(quote)?.strip_suffix(quote).filter(|inner: &&str| !inner.contains(quote));
    inner('"').or_else(|| inner('\''))
}

fn is_program(word: &str) -> bool {
    const MAX_NAME_BYTES: usize = 40;
    let word = quoted(word).unwrap_or(word);
    let is_path = word.contains('/') && is_path_list(word);
    let is_name = word.len() <= MAX_NAME_BYTES
        && word.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_-.+[!:".contains(&byte))
        && !word.starts_with('-')
        && !prose::has_random_part(word);
    is_path || is_name || is_template(word) || is_variable(word)
}

/// What follows an option that takes a value of its own.
fn after_option(word: &str) -> Option<Expected> {
    let word = quoted(word).unwrap_or(word);
    // As in `bash -ceu`.
    let is_script = word.strip_prefix('-').is_some_and(|letters| {
        letters.contains('c') && letters.len() <= 4 && letters.bytes().all(|letter| b"ceulx".contains(&letter))
    });
    let name = word.strip_prefix("--").filter(|name| !name.contains('='));
    let names_secret = name.is_some_and(|name| is_secret_key(name) && !name.starts_with("no-") || name == "user");
    match (is_script, names_secret) {
        (true, _) => Some(Expected::Script),
        (false, true) => Some(Expected::Secret),
        (false, false) if word.starts_with('-') && !word.contains('=') => Some(Expected::Value),
        (false, false) => None,
    }
}

/// Adds the parts of an argument that are not shown.
fn argument(word: &str, place: usize, found: &mut Vec<Range<usize>>) {
    let (start, names_secret) = match assignment(word) {
        Some((name, start)) if NAMING.contains(&name) && is_program(&word[start..]) => return,
        Some((name, start)) => (start, is_secret_key(name)),
        None if is_option(word) => return,
        // `-pSECRET`: the letter is the option's name.
        None if word.starts_with('-') && !word.starts_with("--") => (word.len().min(2), true),
        None => (0, false),
    };
    match word.get(start..).unwrap_or_default() {
        "" => {}
        _ if names_secret => found.push(place + start..place + word.len()),
        text => value(text, place + start, found),
    }
}

/// Adds the parts of a value that are not shown.
fn value(text: &str, place: usize, found: &mut Vec<Range<usize>>) {
    if text.contains("://") {
        let ranges = address::hidden(text, address::Path::Hidden);
        found.extend(ranges.into_iter().map(|range| place + range.start..place + range.end));
    } else if !is_harmless(text) {
        found.push(place..place + text.len());
    }
}

/// The name of `--name=value` or `NAME=value`, and where the value starts.
fn assignment(word: &str) -> Option<(&str, usize)> {
    const MAX_NAME_BYTES: usize = 60;
    let (before, _) = word.split_once('=')?;
    let name = before.trim_start_matches('-');
    let is_of = |is_letter: fn(&u8) -> bool| {
        name.bytes().all(|byte| is_letter(&byte) || byte.is_ascii_digit() || b"_-.".contains(&byte))
    };
    let is_name = !name.is_empty()
        && name.len() <= MAX_NAME_BYTES
        && (is_of(u8::is_ascii_lowercase) || is_of(u8::is_ascii_uppercase));
    is_name.then_some((name, before.len() + 1))
}

/// `--name`, `-x` or some letters in one.
fn is_option(word: &str) -> bool {
    const MAX_LETTERS: usize = 4;
    const MAX_NAME_BYTES: usize = 40;
    let word = quoted(word).unwrap_or(word);
    match word.strip_prefix("--") {
        Some(name) => {
            name.len() <= MAX_NAME_BYTES
                && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
        }
        None => word.strip_prefix('-').is_some_and(|letters| {
            letters.len() <= MAX_LETTERS && letters.bytes().all(|byte| byte.is_ascii_alphabetic())
                || is_quantity(letters, MAX_NUMBER_DIGITS)
        }),
    }
}

/// Placeholders, paths, short numbers, variables and known words.
fn is_harmless(value: &str) -> bool {
    let bare = quoted(value).unwrap_or(value);
    let is_path = ["/", "./", "../", "~/", "%p", "%f", "%r", "$"].iter().any(|start| bare.starts_with(start));
    is_variable(bare)
        || is_path && bare.contains(['/', '%']) && is_path_list(bare)
        || is_quantity(bare, MAX_NUMBER_DIGITS)
        || is_template(bare)
        || is_redirection(bare)
        || bare.parse::<IpAddr>().is_ok()
        || bare.parse::<SocketAddr>().is_ok()
        || WORDS.contains(&bare)
}

/// `$NAME`, `${NAME}`, `$1`, `$@`.
fn is_variable(text: &str) -> bool {
    text.strip_prefix('$').is_some_and(|name| {
        name.trim_matches(['{', '}']).bytes().all(|byte| byte.is_ascii_uppercase() || b"_0123456789@*".contains(&byte))
    })
}

/// `2>/dev/null`, `2>&1`.
fn is_redirection(word: &str) -> bool {
    let target = word.trim_start_matches(|letter: char| letter.is_ascii_digit()).trim_start_matches(['<', '>']);
    let is_number = |text: &str| text.len() == 1 && text.bytes().all(|byte| byte.is_ascii_digit());
    target.len() < word.len()
        && word.contains(['<', '>'])
        && (target.strip_prefix('&').is_some_and(is_number) || target.starts_with('/') && is_path_list(target))
}
