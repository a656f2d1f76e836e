//! Finds rules by words, and by the configuration keys that they are about.

use crate::pages::registry::Rule;

/// The rules that match every word, the best first. The text of the pages is searched only if nothing else matches.
pub fn matching<'a>(rules: &[&'a Rule], words: &[String]) -> Vec<&'a Rule> {
    if words.is_empty() {
        return rules.to_vec();
    }
    let search = |is_match: &dyn Fn(&Rule, &str) -> bool| -> Vec<&'a Rule> {
        let words = || words.iter().flat_map(|word| word.split_whitespace());
        rules.iter().copied().filter(|rule| words().all(|word| is_match(rule, word))).collect()
    };
    let mut found = search(&|rule, word| has_word(&summary(rule), word) || names_key(rule, word));
    found.sort_by_cached_key(|rule| (!words.iter().all(|word| has_word(&summary(rule), word)), rule.group() == "bugs"));
    if found.is_empty() {
        search(&|rule, word| has_word(&summary(rule), word) || has_word(prose(rule), word))
    } else {
        found
    }
}

/// The rules that name a key. Those with the key in their title or name come first, and known bugs last.
pub(crate) fn about_key<'a>(rules: &'a [Rule], key: &str) -> Vec<&'a Rule> {
    // A page on etcd says `hosts` for both `etcd.hosts` and `etcd3.hosts`.
    let names_last_part = |rule: &Rule| {
        key.rsplit_once('.').is_some_and(|(section, last)| {
            names_key(rule, last) && has_word(&summary(rule), section.trim_end_matches('3'))
        })
    };
    let mut found: Vec<&Rule> = rules.iter().filter(|rule| names_key(rule, key) || names_last_part(rule)).collect();
    found.sort_by_key(|rule| (rule.group() == "bugs", !has_word(&summary(rule), key)));
    found
}

fn summary(rule: &Rule) -> String {
    let number = rule.code().trim_start_matches(char::is_alphabetic);
    [rule.code(), number, rule.slug(), rule.group(), &rule.severity_text(), rule.title()].join(" ")
}

/// The page without its examples, which mention many unrelated keys.
fn prose(rule: &Rule) -> &str {
    rule.markdown().split("\n## Bad").next().unwrap_or_default()
}

/// Whether a word of the text starts with `word`, so that `lag` finds "lagging" but not "flag".
fn has_word(text: &str, word: &str) -> bool {
    let spaced =
        |text: &str| format!(" {}", text.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), " "));
    word.contains(char::is_alphanumeric) && spaced(text).contains(&spaced(word))
}

/// Whether a code span of the page has the key, or a path that ends with it. Titles have no code spans.
fn names_key(rule: &Rule, key: &str) -> bool {
    let key = key.to_lowercase();
    let title = key.contains(['_', '.']).then(|| rule.title());
    let spans = prose(rule).split('`').skip(1).step_by(2).chain(title);
    let mut names =
        spans.flat_map(|span| span.split(|letter: char| !letter.is_alphanumeric() && !"_.".contains(letter)));
    names.any(|name| name.to_lowercase().strip_suffix(&key).is_some_and(|rest| rest.is_empty() || rest.ends_with('.')))
}
