//! The errors in logs that nothing explains. A diagnosis that passes over them is no all-clear.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::LogLevel;
use patrolint_model::unknown::{About, Unknown, UnknownKind};

use crate::timeline::LogEvent;

/// How many line numbers of a file are named.
const NAMED_LINES: usize = 3;

/// A gap for each file that has such errors.
pub fn gaps<'e>(errors: impl Iterator<Item = &'e LogEvent>, files: &[String]) -> Vec<Unknown> {
    let mut by_file: BTreeMap<usize, (usize, Vec<usize>)> = BTreeMap::new();
    for error in errors {
        let (count, lines) = by_file.entry(error.place.file).or_default();
        *count += error.count;
        lines.push(error.place.line);
    }
    let gap = |(file, (count, mut lines)): (usize, (usize, Vec<usize>))| {
        lines.sort_unstable();
        let lines: Vec<String> = lines.iter().take(NAMED_LINES).map(usize::to_string).collect();
        let more = if lines.len() < count { ", …" } else { "" };
        let reason = match count {
            1 => format!("1 error is not explained (line {})", lines.concat()),
            _ => format!("{count} errors are not explained (lines {}{more})", lines.join(", ")),
        };
        Unknown::new(About::Log(files[file].clone()), UnknownKind::Unexplained, reason)
    };
    by_file.into_iter().map(gap).collect()
}

/// Whether an unknown program warns about a member, as a proxy does when it takes one out of service.
pub(crate) fn warns_of_member(event: &LogEvent, members: &BTreeSet<String>) -> bool {
    let mut words = event.text.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter));
    event.level == Some(LogLevel::Warning) && event.program.is_none() && words.any(|word| members.contains(word))
}
