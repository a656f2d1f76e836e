//! A text without what must not be seen: for people byte for byte as long as it is, for other programs so that it parses as before.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::ops::Range;

use crate::secrets::{json, merged};
use crate::source_map::Shown;
use crate::syntax::python;
use crate::syntax::tree::{Value, character_start};

/// What is known of the parts of a text. All else is its structure: punctuation, indentation, comments.
#[derive(Clone, Debug, Default)]
pub struct Kept {
    /// Keys, and values that may be shown.
    pub visible: Vec<Range<usize>>,
    /// What must not be shown, whatever [`Kept::visible`] contains.
    pub hidden: Vec<Range<usize>>,
}

/// The text with asterisks in place of everything but its visible parts, its punctuation and patrolint's own comments, so that
/// every place in it stays what it is.
pub(crate) fn masked(text: &str, kept: &Kept) -> Shown {
    // Most of what Patroni writes has only the signs of JSON between its visible parts.
    let is_signs = |gap| {
        text.as_bytes().get(gap).is_some_and(|gap: &[u8]| {
            gap.iter().all(|byte| matches!(byte, b'{' | b'}' | b'[' | b']' | b':' | b',' | b' '))
        })
    };
    let end = kept.visible.iter().try_fold(0, |at, part| is_signs(at..part.start).then_some(part.end));
    if kept.hidden.is_empty() && end.is_some_and(|end| is_signs(end..text.len())) {
        return Shown::masked(text.to_owned());
    }
    let mut bytes = structure(text, kept, Reader::Person).into_bytes();
    for range in whole(text, &kept.hidden) {
        bytes[range].iter_mut().filter(|byte| !matches!(byte, b'\n' | b'\r')).for_each(|byte| *byte = b'*');
    }
    Shown::masked(String::from_utf8(bytes).expect("only whole characters were replaced, by ASCII"))
}

/// The comments between the parts of a text, each up to the end of its line.
pub(crate) fn comments(text: &str, kept: &Kept) -> Vec<Range<usize>> {
    if !text.contains('#') {
        return Vec::new();
    }
    let parts = merged([whole(text, &kept.visible), whole(text, &kept.hidden)].concat());
    let (mut found, mut at) = (Vec::new(), 0);
    for part in parts.into_iter().chain([text.len()..text.len()]) {
        while let Some(start) = text[at..part.start].find('#').map(|start| at + start) {
            at = text[start..part.start].find('\n').map_or(part.start, |length| start + length);
            let is_comment = start == 0 || text[..start].ends_with(char::is_whitespace);
            found.extend((is_comment && (at < part.start || at == text.len())).then_some(start..at));
        }
        at = part.end;
    }
    found
}

/// The text with a mark in place of each hidden part. Equal parts have equal marks, and a number stays a number; the rest can
/// only be found out with the key, which the caller throws away.
pub(crate) fn redacted(text: &str, kept: &Kept, key: &RandomState) -> String {
    let seen = structure(text, kept, Reader::Parser);
    let mut redacted = String::with_capacity(text.len());
    let (mut at, words_of_json) = (0, json::unquoted_values(text));
    for range in merged(whole(text, &kept.hidden)) {
        redacted.push_str(&seen[at..range.start]);
        let mark = mark(&text[range.clone()], key);
        // In JSON, the mark for `true` or `null` needs quotes.
        let needs_quotes = words_of_json.binary_search(&range.start).is_ok() && mark.starts_with("redacted-");
        let quote = if needs_quotes { "\"" } else { "" };
        redacted.extend([quote, &mark, quote]);
        at = range.end;
    }
    redacted + &seen[at..]
}

fn mark(secret: &str, key: &RandomState) -> String {
    let bare = secret.trim_end();
    let blanks = &secret[bare.len()..];
    let quote = |quote| bare.strip_prefix(quote)?.strip_suffix(quote).map(|inner| (inner, quote));
    let (bare, quote) = quote("\"").or_else(|| quote("'")).unwrap_or((bare, ""));
    // Of 64 bits a number keeps what every parser takes for an integer.
    let sum = key.hash_one(bare);
    let is_number = quote.is_empty()
        && bare.bytes().any(|byte| byte.is_ascii_digit())
        && bare.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'-' | b'+'));
    match bare {
        "" => secret.to_owned(),
        _ if is_number => format!("{}{blanks}", 1_000_000_000 + sum % 1_000_000_000),
        _ => format!("{quote}redacted-{sum:016x}{quote}{blanks}"),
    }
}

/// The value as Python prints it, without the hashes of its marks, if a capture has put any in it. Each capture has a key of its own.
pub fn without_hashes(value: &Value) -> Option<String> {
    let text = python::exposed(value);
    if matches!(value, Value::Secret(_)) && text.len() == 10 && text.starts_with('1') && text.parse::<u32>().is_ok() {
        return Some(String::new());
    }
    let (before, marked) = text.split_once("redacted-")?;
    let after_marks = marked.split("redacted-").map(|rest| rest.get(16..).unwrap_or(rest));
    Some(Vec::from_iter([before].into_iter().chain(after_marks)).join("*"))
}

/// Who reads the text.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    Person,
    Parser,
}

/// The text with what stands between its parts masked.
fn structure(text: &str, kept: &Kept, reader: Reader) -> String {
    let mut bytes = text.as_bytes().to_vec();
    let mut visible = whole(text, &kept.visible);
    visible.extend(whole(text, &kept.hidden));
    visible.push(text.len()..text.len());
    let anchors = anchors(text);
    let mut at = 0;
    visible.sort_by_key(|range| (range.start, range.end));
    for range in visible {
        if at < range.start {
            hide_in_structure(text, at..range.start, &anchors, reader, &mut bytes);
        }
        at = at.max(range.end);
    }
    String::from_utf8(bytes).expect("only whole characters were replaced, by ASCII")
}

/// The same ranges, each of whole characters of the text.
fn whole(text: &str, ranges: &[Range<usize>]) -> Vec<Range<usize>> {
    let whole = |range: &Range<usize>| {
        let end = (range.end.min(text.len())..=text.len()).find(|end| text.is_char_boundary(*end));
        let end = end.unwrap_or(text.len());
        character_start(text, range.start.min(end))..end
    };
    ranges.iter().map(whole).collect()
}

/// patrolint's own comments, which are meant to be read.
const OWN_COMMENT: &str = "patrolint:";

/// Hides what stands between keys and values, but for punctuation, blanks, tags and the names of anchors in use.
fn hide_in_structure(text: &str, gap: Range<usize>, anchors: &HashSet<&str>, reader: Reader, bytes: &mut [u8]) {
    let mut at = gap.start;
    while at < gap.end {
        let rest = &text[at..gap.end];
        let Some(first) = rest.chars().next() else { break };
        at += match first {
            '#' => {
                let length = rest.find(['\n', '\r']).unwrap_or(rest.len());
                if !rest[1..length].trim_start().starts_with(OWN_COMMENT) {
                    let comment = &mut bytes[at + 1..at + length];
                    comment.iter_mut().filter(|byte| !byte.is_ascii_whitespace()).for_each(|byte| *byte = b'*');
                }
                length
            }
            '&' | '*' if anchors.contains(anchor(&rest[1..])) => 1 + anchor(&rest[1..]).len(),
            // An anchor that nothing uses can be left out.
            '&' if reader == Reader::Parser => {
                let length = 1 + anchor(&rest[1..]).len();
                bytes[at..at + length].fill(b' ');
                length
            }
            '!' => 1 + rest[1..].bytes().take_while(|byte| byte.is_ascii_alphabetic() || *byte == b'!').count(),
            first if first.is_ascii_punctuation() || first.is_ascii_whitespace() => 1,
            first => {
                bytes[at..at + first.len_utf8()].fill(b'*');
                first.len_utf8()
            }
        };
    }
}

/// The name of an anchor that a text begins with.
fn anchor(text: &str) -> &str {
    let length = text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(byte)).count();
    &text[..length]
}

/// The names that follow a `&` and also a `*`.
fn anchors(text: &str) -> HashSet<&str> {
    let names =
        |sign: char| text.match_indices(sign).map(|(at, _)| anchor(&text[at + 1..])).filter(|it| !it.is_empty());
    let set: HashSet<&str> = names('&').collect();
    if set.is_empty() { set } else { names('*').filter(|name| set.contains(name)).collect() }
}
