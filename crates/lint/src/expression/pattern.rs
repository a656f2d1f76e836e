//! The regular expressions of the test `matching`.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use regex::Regex;

/// The number of compiled patterns that are kept. Patterns that contain a name from the input would fill the cache without end.
const MAX_CACHED_PATTERNS: usize = 500;

/// Compiles a pattern, or takes it from the cache.
pub(super) fn compiled(pattern: &str) -> Result<Arc<Regex>, regex::Error> {
    static CACHE: LazyLock<Mutex<HashMap<String, Arc<Regex>>>> = LazyLock::new(Mutex::default);
    let cache = || CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(cached) = cache().get(pattern) {
        return Ok(cached.clone());
    }
    let compiled = Arc::new(Regex::new(&with_ascii_classes(pattern))?);
    let mut cache = cache();
    if cache.len() < MAX_CACHED_PATTERNS {
        cache.insert(pattern.to_owned(), compiled.clone());
    }
    Ok(compiled)
}

/// In rule pages `\d`, `\s`, `\w` and `\b` are about ASCII, because the rules describe host names, numbers and identifiers.
/// The regex crate would extend them to all scripts.
fn with_ascii_classes(pattern: &str) -> String {
    let mut translated = String::with_capacity(pattern.len());
    let mut characters = pattern.chars().peekable();
    while let Some(character) = characters.next() {
        if character != '\\' {
            translated.push(character);
            continue;
        }
        match characters.next() {
            Some('d') => translated.push_str("[[:digit:]]"),
            Some('D') => translated.push_str("[[:^digit:]]"),
            Some('s') => translated.push_str("[[:space:]]"),
            Some('S') => translated.push_str("[[:^space:]]"),
            Some('w') => translated.push_str("[[:word:]]"),
            Some('W') => translated.push_str("[[:^word:]]"),
            // `\b{start}` and its relatives have to stay in one piece.
            Some('b') if characters.peek() != Some(&'{') => translated.push_str(r"(?-u:\b)"),
            escaped => translated.extend(std::iter::once('\\').chain(escaped)),
        }
    }
    translated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_are_ascii_and_a_dot_is_a_character() {
        let cases = [
            (r"^\d+$", "5432", true),
            (r"^\d+$", "٥٤٣٢", false),
            (r"^[\w.-]{1,253}$", "db-1.example", true),
            (r"^[\w.-]{1,253}$", "münchen", false),
            (r"^[^\s]+$", "a\u{a0}b", true),
            (r"^\\d$", r"\d", true),
            (r"\bon\b", "äon", true),
            (r"^.$", "ä", true),
            (r"(?i)^on$", "ON", true),
        ];
        for (pattern, text, expected) in cases {
            assert_eq!(compiled(pattern).expect(pattern).is_match(text), expected, "{pattern} on {text}");
        }
        assert!(compiled("a\\").is_err());
    }
}
