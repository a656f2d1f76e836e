//! Comments that can be shown. People keep former passwords in comments, so only those of known words are.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

use crate::disclosure::{LOGGED_WORDS, content_anywhere};
use crate::secrets::{Kept, comments};

static WORDS: LazyLock<HashSet<&str>> = LazyLock::new(|| LOGGED_WORDS.lines().collect());

/// A comment near one of these may hold a password that is an ordinary word.
const NEAR_SECRETS: [&str; 9] = ["auth", "credential", "key", "login", "pas", "pw", "secret", "token", "user"];

/// The comments that consist of known words and short numbers, and have nothing about a secret on their own or a neighbouring line.
pub(super) fn harmless(text: &str, kept: &Kept) -> Vec<Range<usize>> {
    let mut hidden_ends: Vec<usize> = kept.hidden.iter().map(|part| part.end).collect();
    hidden_ends.sort_unstable();
    let follows_hidden_value = |comment: &Range<usize>| {
        let value = text[..comment.start].trim_end_matches([' ', '\t', '"', '\'']).len();
        hidden_ends.get(hidden_ends.partition_point(|end| *end < value)).is_some_and(|end| *end <= comment.start)
    };
    let is_harmless = |comment: &Range<usize>| {
        let mut words = text[comment.clone()].split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        words.all(is_known) && !follows_hidden_value(comment) && {
            let lines = neighbourhood(text, comment).to_ascii_lowercase();
            !NEAR_SECRETS.iter().any(|word| lines.contains(word)) && !lines.contains('@')
        }
    };
    comments(text, kept).into_iter().filter(is_harmless).collect()
}

fn is_known(word: &str) -> bool {
    const MAX_DIGITS: usize = 4;
    let unit = word.trim_start_matches(|digit: char| digit.is_ascii_digit());
    let is_number =
        word.len() - unit.len() <= MAX_DIGITS && ["", "s", "ms", "min", "h", "kB", "MB", "GB"].contains(&unit);
    is_number || WORDS.contains(word.to_ascii_lowercase().as_str()) || content_anywhere(word).is_some()
}

/// The line of a comment, with the lines above and below it.
fn neighbourhood<'a>(text: &'a str, comment: &Range<usize>) -> &'a str {
    let start = text[..comment.start].rmatch_indices('\n').nth(1).map_or(0, |(at, _)| at);
    let end = text[comment.end..].match_indices('\n').nth(1).map_or(text.len(), |(at, _)| comment.end + at);
    &text[start..end]
}
