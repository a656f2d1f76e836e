//! The parts of a configuration that the patterns of `sed` replace.

use std::ops::Range;

/// So many patterns are looked for in a text.
const MAX_PATTERNS: usize = 256;
/// A longer word is no key.
const MAX_KEY_BYTES: usize = 64;

/// The patterns of the `s` commands in a script of `sed`, without backslashes.
pub fn patterns(script: &str) -> impl Iterator<Item = String> {
    script.split(';').filter_map(|command| {
        let mut rest = command.trim_start().strip_prefix('s')?.chars();
        let delimiter = rest.next().filter(char::is_ascii_punctuation)?;
        let pattern = rest.as_str().split_once(delimiter)?.0.replace('\\', "");
        // Other patterns change the layout or the comments, and name no value.
        (pattern.contains(char::is_alphanumeric) && !pattern.contains('#')).then_some(pattern)
    })
}

/// Where a text has one of the patterns as a whole word. The name of a setting stays what it is.
pub fn replaced_words(text: &str, patterns: &[String]) -> Vec<Range<usize>> {
    let is_in_word = |letter: char| letter.is_ascii_alphanumeric();
    let is_replaced = |place: &Range<usize>| {
        let (before, word, after) = (&text[..place.start], &text[place.clone()], &text[place.end..]);
        let continues_word = word.starts_with(is_in_word) && before.ends_with(is_in_word);
        let is_continued = word.ends_with(is_in_word) && after.starts_with(is_in_word);
        let rest = after[..after.floor_char_boundary(MAX_KEY_BYTES)].split(char::is_whitespace).next().unwrap_or("");
        let is_in_key = word.contains(char::is_lowercase) && rewritten_key(&format!("{word}{rest} ")).is_some();
        !continues_word && !is_continued && !is_in_key
    };
    let found = patterns.iter().take(MAX_PATTERNS).flat_map(|pattern| text.match_indices(pattern.as_str()));
    found.map(|(start, word)| start..start + word.len()).filter(is_replaced).collect()
}

/// Where a text has the values of the keys that the patterns name.
pub(crate) fn rewritten_values(text: &str, patterns: &[String]) -> Vec<Range<usize>> {
    let keys: Vec<&str> = patterns.iter().take(MAX_PATTERNS).filter_map(|pattern| rewritten_key(pattern)).collect();
    let (mut values, mut start) = (Vec::new(), 0);
    for line in text.split_inclusive('\n') {
        if let Some((key, _)) = line.split_once(':').filter(|(key, _)| keys.contains(&key.trim_start())) {
            values.push(start + key.len() + 1..start + line.trim_end().len());
        }
        start += line.len();
    }
    values
}

/// The key in a pattern such as `^name:.*` or `name: pg1`.
fn rewritten_key(pattern: &str) -> Option<&str> {
    let (before, after) = pattern.rsplit_once(": ").or_else(|| pattern.rsplit_once(':'))?;
    let key = before.rsplit(|letter: char| !letter.is_ascii_lowercase() && letter != '_').next()?;
    ((pattern.contains(": ") || after.contains(".*")) && !key.is_empty()).then_some(key)
}
