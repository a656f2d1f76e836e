//! The shell functions in the folder `host`, and which of them a step needs.
//!
//! A function begins with the line `NAME() {`, below its comment, and ends with the line `}`.

use std::collections::BTreeSet;

use crate::rebuild::RebuildWork;

const SHARED: &str = include_str!("host/shared.sh");
const DIRECTORIES: &str = include_str!("host/directories.sh");
const RESTORE: &str = include_str!("host/restore.sh");
const UPGRADE: &str = include_str!("host/upgrade.sh");

/// The functions of a restore, or those of a major upgrade.
pub(crate) struct ShellLibrary(Vec<ShellFunction>);

/// One function.
pub(crate) struct ShellFunction {
    pub name: &'static str,
    /// Its definition, with the comment above it.
    pub text: &'static str,
    /// The lines between its braces.
    pub body: &'static str,
}

impl ShellLibrary {
    pub fn of(work: &RebuildWork) -> Self {
        let files: &[&str] = match work {
            RebuildWork::Restore(_) => &[RESTORE, DIRECTORIES, SHARED],
            RebuildWork::Upgrade(_) => &[UPGRADE, SHARED],
        };
        Self(files.iter().flat_map(|file| functions(file)).collect())
    }

    /// If two files have a function of this name, the more specific one counts.
    pub fn find(&self, name: &str) -> Option<&ShellFunction> {
        self.0.iter().find(|function| function.name == name)
    }

    /// The functions that these commands call, directly or not, in the order of the files.
    pub fn called_by<'a>(&self, commands: impl IntoIterator<Item = &'a str>) -> Vec<&ShellFunction> {
        let mut called = BTreeSet::new();
        let mut unread = Vec::from_iter(commands);
        while let Some(text) = unread.pop() {
            let found = code_words(text).filter_map(|word| self.find(word));
            unread.extend(found.filter(|function| called.insert(function.name)).map(|function| function.body));
        }
        self.0.iter().filter(|function| called.remove(function.name)).collect()
    }
}

/// The words of shell code that can be the name of a function, leaving out its comments.
fn code_words(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split([' ', '(', ')', ';', '\'']))
}

/// The names of the variables that shell code reads.
pub(crate) fn variables_in(text: &str) -> impl Iterator<Item = &str> {
    let is_end = |letter: char| !letter.is_ascii_alphabetic() && letter != '_';
    text.split('$').skip(1).filter_map(move |rest| rest.trim_start_matches(['{', '(']).split(is_end).next())
}

fn functions(file: &'static str) -> impl Iterator<Item = ShellFunction> {
    file.split_inclusive("\n}\n").filter_map(|part| {
        // A blank line parts a function from the one before it, and from the head of the file.
        let head_end = part.find("() {\n")?;
        let text = part[part[..head_end].rfind("\n\n").unwrap_or(0)..].trim();
        let (head, rest) = text.split_once("() {\n")?;
        Some(ShellFunction { name: head.lines().next_back()?, text, body: rest.strip_suffix("\n}")? })
    })
}
