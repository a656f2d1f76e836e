//! Tells the sentences of a library from the values that it has put into them.

use std::ops::Range;

use patrolint_model::secrets::merged;

/// The parts of an error message that are values: quotations, words with digits or signs, and words that stand alone.
pub(super) fn values(text: &str) -> Vec<Range<usize>> {
    let text = without_file_name(text);
    let (mut found, mut at) = (quotations(text), 0);
    let clauses = text.split_inclusive(": ").flat_map(|clause| clause.split_inclusive(['(', ')']));
    for clause in clauses {
        let words = || clause.split_inclusive(is_separator).map(|word| (word, word.trim_end_matches(is_separator)));
        // Thai, Chinese and Japanese have no blanks between words.
        let is_sentence = 2 <= words().filter(|(_, word)| is_plain(word)).count()
            || clause.contains(|letter: char| letter.is_alphabetic() && '\u{e00}' <= letter);
        for (written, word) in words() {
            if !is_sentence || !is_plain(word) {
                found.push(at..at + word.len());
            }
            at += written.len();
        }
    }
    merged(found)
}

/// An `OSError` ends with the name of its file or program, which is the cause.
fn without_file_name(text: &str) -> &str {
    let is_name = |name: &str| name.bytes().all(|byte| byte.is_ascii_lowercase() || b"0123456789_-.".contains(&byte));
    match text.strip_suffix('\'').and_then(|text| text.rsplit_once(": '")) {
        Some((start, name)) if start.starts_with("[Errno ") && is_name(name) => start,
        _ => text,
    }
}

fn is_separator(letter: char) -> bool {
    letter.is_whitespace() || "\"'`,()[]<>".contains(letter)
}

fn is_plain(word: &str) -> bool {
    let word = word.trim_end_matches(['.', ':', ';', '!', '?']);
    word.starts_with(char::is_alphabetic)
        && word.chars().all(|letter| letter.is_ascii_alphabetic() || !letter.is_ascii() || "-_/".contains(letter))
}

/// The quoted parts. The `repr` of an exception has its message in quotes, and that is none of them.
fn quotations(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut end) = (Vec::new(), 0);
    for (at, quote) in text.match_indices(['\'', '"']) {
        if at < end {
            continue;
        }
        // `b'…'` is a string of bytes.
        let before = text[..at].strip_suffix('b').unwrap_or(&text[..at]);
        let follows_errno =
            before.strip_suffix(", ").is_some_and(|it| it.ends_with(|last: char| last.is_ascii_digit()));
        let is_message = before == "(" || follows_errno;
        if is_message || before.ends_with(char::is_alphanumeric) {
            continue;
        }
        let mut closings = text[at + 1..].match_indices(quote).map(|(length, _)| at + length + 2);
        end = closings.find(|end| !text[*end..].starts_with(char::is_alphanumeric)).unwrap_or(text.len());
        found.push(at..end);
    }
    found
}
