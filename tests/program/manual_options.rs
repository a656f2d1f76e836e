//! The argument parser accepts every command, option and value of an option that the manual shows.

use std::fs;
use std::sync::LazyLock;

use clap::{Arg, Command, CommandFactory};
use patrolint::CommandLine;
use regex::Regex;

use crate::program::documentation::pages;

/// The options of cargo, etcdctl, GNU parallel and the script of a plan that the manual names without their program.
const FOREIGN_OPTIONS: [&str; 7] =
    ["--features", "--git", "--path", "--cluster", "--endpoints", "--sshlogin", "--from"];

/// A call of patrolint, up to the end of its arguments.
static CALL: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?:^\s*|[:-] |bin/|parallel )patrolint ([^|#>;&]+)").expect("a pattern"));

#[test]
fn what_the_manual_shows_is_accepted() {
    let mut root = CommandLine::command();
    root.build();
    let (mut wrong, mut count) = (Vec::new(), 0);
    for page in pages().iter().filter(|page| page.ends_with("README.md") || page.with_file_name("").ends_with("docs")) {
        for code in code_in(&fs::read_to_string(page).expect("the page can be read")) {
            let Some(is_accepted) = judge(&root, code) else { continue };
            count += 1;
            if !is_accepted {
                wrong.push(format!("{}: {code}", page.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert!(200 < count, "only {count} commands and options were found");

    for code in ["patrolint chek", "patrolint plan reboot --to 4.1.5", "patrolint check -f pdf", "--no-such-option"] {
        assert_eq!(judge(&root, code), Some(false), "{code}");
    }
}

/// The code spans of a page, and the lines of its blocks. Transcripts are left to `documentation.rs`, which runs them.
fn code_in(page: &str) -> Vec<&str> {
    let (mut code, mut language) = (Vec::new(), None);
    for line in page.lines() {
        match (line.trim_start().strip_prefix("```"), language) {
            (Some(opened), None) => language = Some(opened),
            (Some(_), Some(_)) => language = None,
            (None, None) => code.extend(line.split('`').skip(1).step_by(2)),
            (None, Some("console")) => {}
            (None, Some(_)) => code.push(line),
        }
    }
    code
}

/// Whether the parser knows a command line, or some command knows a bare long option. `None`: the code is neither.
fn judge(root: &Command, code: &str) -> Option<bool> {
    if let Some(call) = CALL.captures(code) {
        return Some(accepts(root, &Vec::from_iter(call[1].split_whitespace())));
    }
    let words = Vec::from_iter(code.split_whitespace());
    let first = words.first().filter(|word| word.strip_prefix("--").is_some_and(is_literal))?;
    (!FOREIGN_OPTIONS.contains(first)).then(|| any_accepts(root, &words))
}

fn any_accepts(command: &Command, words: &[&str]) -> bool {
    accepts(command, words) || command.get_subcommands().any(|subcommand| any_accepts(subcommand, words))
}

/// The manual leaves out operands and has placeholders, so the words are looked up instead of parsed.
fn accepts(command: &Command, words: &[&str]) -> bool {
    if let Some(name) = words.first().filter(|word| command.has_subcommands() && is_literal(word)) {
        return command.find_subcommand(name).is_some_and(|subcommand| accepts(subcommand, &words[1..]));
    }
    let mut options = words.iter().enumerate().filter(|(_, word)| word.starts_with('-') && 1 < word.len());
    options.all(|(index, word)| {
        let (name, value) = word.split_once('=').unwrap_or((word, words.get(index + 1).unwrap_or(&"")));
        command.get_arguments().any(|option| is_spelt(option, name) && takes(option, value))
    })
}

fn is_spelt(option: &Arg, word: &str) -> bool {
    let mut names = option.get_long().into_iter().chain(option.get_all_aliases().unwrap_or_default());
    names.any(|name| word == format!("--{name}")) || option.get_short().is_some_and(|short| word == format!("-{short}"))
}

fn takes(option: &Arg, value: &str) -> bool {
    let choices = option.get_possible_values();
    choices.is_empty() || !is_literal(value) || choices.iter().any(|choice| choice.matches(value, true))
}

/// Whether a word is meant as it is written. Placeholders are in upper case.
fn is_literal(word: &str) -> bool {
    word.starts_with(|letter: char| letter.is_ascii_lowercase())
}
