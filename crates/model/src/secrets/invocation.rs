//! Finds the commands in a message or a sentence. Any option can take a password, so their arguments are hidden whatever they are called.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use crate::secrets::command;
use crate::syntax::prompt::typed_command;

/// A word that is, or may be, an argument of a command.
pub struct Argument {
    /// Where it stands.
    pub range: Range<usize>,
    /// Whether the form of the text proves it. Otherwise it can also be a word of the sentence around the command.
    pub is_certain: bool,
}

/// What follows an option that a sentence only mentions: `use --force to …`.
const AFTER_MENTION: [&str; 12] =
    ["and", "but", "for", "in", "is", "must", "option", "or", "requires", "specified", "to", "was"];

/// What a script says after the command that failed.
const OUTCOMES: [&str; 5] = ["died", "exited", "failed", "returned", "timed"];

/// What a sentence or a list of Python puts around a word.
const AROUND: [char; 10] = ['\'', '"', '`', ',', '(', ')', '[', ']', ':', ';'];

/// The arguments in a text, in no order.
pub fn arguments(text: &str) -> Vec<Argument> {
    let mut found = Vec::new();
    for whole in delimited_commands(text).into_iter().filter(|whole| !text[whole.clone()].starts_with("patronictl ")) {
        let hidden = command::hidden(&text[whole.clone()]).into_iter();
        let moved = hidden.map(|part| whole.start + part.start..whole.start + part.end);
        found.extend(moved.map(|range| Argument { range, is_certain: true }));
    }
    for clause in words(text).split_inclusive(|word| text[word.clone()].ends_with(':')) {
        add_of_clause(text, clause, &mut found);
    }
    found
}

/// The commands of which the text shows where they begin and end.
fn delimited_commands(text: &str) -> Vec<Range<usize>> {
    static FORMS: LazyLock<Regex> = LazyLock::new(|| {
        let forms = [
            // `set -x`
            r"^\++ ([A-Za-z_/.\[].*[^+])$",
            // bash, when a signal has ended a command.
            r": line \d+: +\d+ \S+(?: \S+){0,3}  +(?:\(.*?\) )?(\S.*)$",
            // A script that quotes its command.
            r"(?i:\b(?:command|cmd|running|executing))[:=]? ?(?:'([^\[].*)'|`(.*)[`']|\x22(.*)\x22)",
            r"(?:\bcmd[:=] ?|(?i:\b(?:running|executing|failed) command|\bcommand line): )([^'`\x22].*)$",
        ];
        Regex::new(&forms.join("|").replace(r"\b", r"(?-u:\b)"))
            .expect("the pattern is a constant that the tests compile")
    });
    if let Some(typed) = typed_command(text) {
        let end = text.trim_end().len();
        return Vec::from_iter((!typed.is_empty()).then(|| end - typed.len()..end));
    }
    // The pattern takes long to compile, and few texts can match it.
    let traces = ["+ ", ": line ", "ommand", "cmd", "unning", "xecuting"];
    if !traces.iter().any(|trace| text.contains(trace)) {
        return Vec::new();
    }
    FORMS.captures_iter(text).filter_map(|groups| Some(groups.iter().skip(1).flatten().next()?.range())).collect()
}

/// The words between blanks. The quoted value of an option is one word.
fn words(text: &str) -> Vec<Range<usize>> {
    let (mut words, mut at) = (Vec::<Range<usize>>::new(), 0);
    while let Some(start) = text[at..].find(|letter: char| !letter.is_whitespace()).map(|blanks| at + blanks) {
        let end_from = |from: usize| text[from..].find(char::is_whitespace).map_or(text.len(), |length| from + length);
        let word = &text[start..end_from(start)];
        let follows_option = words.last().is_some_and(|last| is_option(&text[last.clone()]));
        let opening = match word.find(['\'', '"']) {
            Some(0) if follows_option => Some(start),
            Some(quote) if word.starts_with('-') && quote + 1 < word.len() => Some(start + quote),
            _ => None,
        };
        let closing = opening.and_then(|open| Some(open + 1 + text[open + 1..].find(&text[open..=open])?));
        at = end_from(closing.unwrap_or(start));
        words.push(start..at);
    }
    words
}

/// Adds the arguments in a part of a text that ends with a colon. Nothing shows where a command ends there.
fn add_of_clause(text: &str, clause: &[Range<usize>], found: &mut Vec<Argument>) {
    let bare: Vec<&str> = clause.iter().map(|word| text[word.clone()].trim_matches(AROUND)).collect();
    let Some(program) = program_in(&bare) else { return };
    // patronictl has no option for a password, but the address of a DCS can contain one.
    let has_only_names = bare[program].ends_with("patronictl");
    for index in program + 1..clause.len() {
        let (word, before) = (bare[index], bare[index - 1]);
        if !word.contains(char::is_alphanumeric) {
            continue;
        }
        let start = clause[index].end - text[clause[index].clone()].trim_start_matches(AROUND).len();
        let is_value = is_option(before) && !before.contains('=') && !AFTER_MENTION.contains(&word);
        let is_certain = (is_value || is_option(word)) && (!has_only_names || word.contains('@'));
        let hidden = command::hidden_argument(word).into_iter();
        found.extend(hidden.map(|part| Argument { range: start + part.start..start + part.end, is_certain }));
    }
}

/// Which word is the program, if the words contain a command.
fn program_in(words: &[&str]) -> Option<usize> {
    let first_option = words.iter().position(|word| is_option(word));
    let before_options = &words[..first_option.unwrap_or(words.len())];
    if let Some(script) = before_options.iter().position(|word| is_executable(word)) {
        return Some(script);
    }
    if first_option.is_some() {
        let named = before_options.iter().position(|word| is_program_name(word) || *word == "patronictl");
        return named.or(Some(0));
    }
    let outcome = words.iter().position(|word| OUTCOMES.contains(word))?;
    words[..outcome].iter().take(2).position(|word| is_program_name(word))
}

fn is_option(word: &str) -> bool {
    let word = word.trim_start_matches(AROUND);
    let name = word.strip_prefix("--").or_else(|| word.strip_prefix('-'));
    name.is_some_and(|name| name.starts_with(|first: char| first.is_ascii_alphabetic()))
}

fn is_executable(word: &str) -> bool {
    word.starts_with("./") || word.contains("bin/") || [".sh", ".py", ".pl"].iter().any(|end| word.ends_with(end))
}

/// Whether a word is spelt like `redis-cli` or `/opt/fence`, and unlike a word of a sentence.
fn is_program_name(word: &str) -> bool {
    word.starts_with(|first: char| first.is_ascii_lowercase() || first == '/')
        && word.contains(['-', '_', '/'])
        && word.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_/.".contains(&byte))
}

/// Whether a line begins with a command, although it has no prompt.
pub fn begins_with_command(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let (first, second) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    first.contains('=') || first == "sudo" || is_executable(first) || is_program_name(first) || is_option(second)
}
