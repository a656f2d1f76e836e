//! Recognises a finding in the words of an earlier version, so that a baseline outlives a change of wording. Only baselines
//! without the field `identity` need this.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use regex::{Captures, Regex};

use patrolint_model::syntax::pattern::compiled;

/// Phrases that functions fill into messages, as earlier versions wrote them and as they are written today.
const FORMER_PHRASES: [(&str, &str); 7] = [
    ("it exists since ", "it was added in version "),
    ("was the last release with it", "was the last version that had it"),
    ("names * beside other hosts", "combines * with other hosts"),
    ("it is none of ", "it is not one of "),
    ("one of address and mask is IPv4, the other IPv6", "the address and the mask mix IPv4 and IPv6"),
    (" exclude each other", " cannot be combined"),
    (" for members that stream", " for streaming replicas"),
];

const ANY_VALUE: &str = "(.*?)";

/// Variables can repeat one another, so a pattern could grow exponentially.
const MAX_PATTERN_BYTES: usize = 50_000;

static TAG: LazyLock<Regex> =
    LazyLock::new(|| compiled(r"(?s)(?:\s*\{([{%#])-|\{([{%#]))(.*?)(?:-[}%#]\}\s*|[}%#]\})"));
static LOOP: LazyLock<Regex> = LazyLock::new(|| compiled(r"(?s)\{%-?\s*for\s.*endfor\s*-?%\}"));
static STRING: LazyLock<Regex> = LazyLock::new(|| compiled(r#"'[^']*'|"[^"]*""#));

/// All messages that a template can write.
pub struct MessagePattern {
    /// It has a group for each value that is filled in, and an empty one for each branch.
    pattern: Regex,
    /// The words in its loops and in the strings of its expressions. The pattern takes them for values.
    own_words: HashSet<String>,
}

impl MessagePattern {
    /// `None` if the template is too large or its blocks are not balanced.
    pub fn of(template: &str) -> Option<Self> {
        let pattern = Regex::new(&format!("(?s)^{}$", pattern_of(template)?)).ok()?;
        let expressions = TAG.find_iter(template).map(|tag| tag.as_str());
        let strings = expressions.flat_map(|tag| STRING.find_iter(tag)).map(|string| string.as_str());
        // A single word may be a value that a condition compares with.
        let phrases = strings.filter(|string| string.contains(' '));
        let in_loops = LOOP.find_iter(template).flat_map(|body| TAG.split(body.as_str()));
        let own_words = phrases.chain(in_loops).flat_map(words).map(str::to_owned).collect();
        Some(Self { pattern, own_words })
    }

    /// Whether the template can write this message.
    pub fn fits(&self, message: &str) -> bool {
        self.pattern.is_match(message)
    }

    /// Whether `stored` is what an earlier version wrote for the finding that has `message` today.
    pub fn is_reworded_as(&self, stored: &str, message: &str) -> bool {
        let stored = with_present_phrases(stored);
        let Some(today) = self.pattern.captures(message) else { return stored == message };
        if let Some(former) = self.pattern.captures(&stored) {
            return has_same_values(&former, &today, message);
        }
        let mut values = today.iter().skip(1).flatten().flat_map(|value| words(value.as_str()));
        values.all(|word| self.own_words.contains(word) || has_value(&stored, word))
            && !self.had_further_value(&stored, message, &today)
    }

    /// Whether the stored message goes on with an optional part of the template, such as the section of a key, that today's lacks.
    fn had_further_value(&self, stored: &str, message: &str, today: &Captures<'_>) -> bool {
        let Some(last) = today.iter().skip(1).flatten().filter(|value| !value.is_empty()).last() else { return false };
        let Some((_, rest)) = stored.rsplit_once(last.as_str()) else { return false };
        let continued = [&message[..last.end()], rest].concat();
        self.pattern.captures(&continued).is_some_and(|former| {
            let pairs = || former.iter().zip(today.iter()).skip(1).map(|(one, two)| (one.map(|it| it.range()), two));
            pairs().all(|(former, today)| today.is_none_or(|today| former == Some(today.range())))
                && pairs().any(|(former, today)| today.is_none() && former.is_some_and(|range| !range.is_empty()))
        })
    }
}

/// Migrates the phrases in a message of a baseline.
fn with_present_phrases(stored: &str) -> String {
    FORMER_PHRASES.iter().fold(stored.to_owned(), |text, (former, today)| text.replace(former, today))
}

/// A stored message that fits today's template is another finding, unless it fits only because the words that the template has
/// lost were taken for part of a value, or because a clause that the template has gained is optional.
fn has_same_values(former: &Captures<'_>, today: &Captures<'_>, message: &str) -> bool {
    former.iter().zip(today.iter()).skip(1).all(|pair| match pair {
        (Some(former), Some(today)) => {
            let mut former = words(former.as_str());
            words(today.as_str()).all(|word| former.any(|it| it == word || it.strip_suffix("'s") == Some(word)))
        }
        (None, Some(branch)) => {
            branch.is_empty() && [", ", "; ", " and "].iter().any(|start| message[branch.end()..].starts_with(start))
        }
        (former, None) => former.is_none(),
    })
}

/// Whether a text has this value, perhaps joined to other text (`pg1's`, `ttl=30s`), but not as part of a longer name or number.
fn has_value(text: &str, value: &str) -> bool {
    let is_digit = |it: char| it.is_ascii_digit();
    // A template can build the name of a variable, such as PATRONI_ETCD3_HOST.
    let is_of_name = |it: char| it.is_alphanumeric() || (it == '_' && !value.starts_with(char::is_uppercase));
    let is_number = value.chars().all(|it| is_digit(it) || it == '.');
    text.match_indices(value).any(|(start, _)| {
        let (before, after) = (&text[..start], &text[start + value.len()..]);
        let continues = if is_number {
            before.trim_end_matches('.').ends_with(is_digit) || after.trim_start_matches('.').starts_with(is_digit)
        } else {
            after.starts_with(is_of_name)
        };
        !continues && !before.ends_with(is_of_name)
    })
}

/// Names, addresses and paths count as one word.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split_whitespace().map(|word| word.trim_matches(|it| ",.:;()'\"`".contains(it)));
    words.filter(|word| !word.is_empty())
}

fn pattern_of(template: &str) -> Option<String> {
    let (mut pattern, mut end) = (String::new(), 0);
    let mut variables: HashMap<&str, String> = HashMap::new();
    let (mut open_sets, mut has_else) = (Vec::new(), Vec::new());
    for tag in TAG.captures_iter(template) {
        pattern += &literal(&template[end..tag.get(0)?.start()]);
        end = tag.get(0)?.end();
        let content = tag.get(3)?.as_str().trim();
        let (keyword, rest) = content.split_once(char::is_whitespace).unwrap_or((content, ""));
        match (tag.get(1).or(tag.get(2))?.as_str(), keyword) {
            ("{", _) => pattern += &variables.get(content).cloned().unwrap_or_else(|| expression(content)),
            ("%", "if") => {
                has_else.push(false);
                pattern += "(?:()";
            }
            ("%", "elif" | "else") => {
                *has_else.last_mut()? = keyword == "else";
                pattern += "|()";
            }
            ("%", "endif") => pattern += if has_else.pop()? { ")" } else { ")?" },
            ("%", "set") if rest.contains('=') => {
                let (name, value) = rest.split_once('=')?;
                // A variable that is set twice can have either value.
                variables.entry(name.trim()).and_modify(|it| *it = ANY_VALUE.to_owned()).or_insert(expression(value));
            }
            ("%", "set" | "for") => open_sets.push((rest.trim(), std::mem::take(&mut pattern))),
            ("%", "endset") => {
                let (name, outer) = open_sets.pop()?;
                variables.insert(name, std::mem::replace(&mut pattern, outer));
            }
            ("%", "endfor") => pattern = open_sets.pop()?.1 + ANY_VALUE,
            _ => {}
        }
        if MAX_PATTERN_BYTES < pattern.len() {
            return None;
        }
    }
    Some(pattern + &literal(&template[end..]))
}

/// `'is' if one else 'are'` is a choice between texts. Anything else is a value.
fn expression(source: &str) -> String {
    let branch = |branch: &str| {
        let string = STRING.find(branch).filter(|string| string.start() == 0)?;
        let rest = &branch[string.end()..];
        (rest.is_empty() || rest.starts_with(" if ")).then(|| format!("(){}", literal(&branch[1..string.end() - 1])))
    };
    let branches: Option<Vec<String>> = source.split(" else ").map(str::trim).map(branch).collect();
    let optional = if source.matches(" else ").count() < source.matches(" if ").count() { "?" } else { "" };
    branches.map_or_else(|| ANY_VALUE.to_owned(), |branches| format!("(?:{}){optional}", branches.join("|")))
}

/// A message is trimmed, so a space of the template may be missing at either end.
fn literal(text: &str) -> String {
    regex::escape(text).replace([' ', '\n'], r"(?:\s|^|$)")
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNKNOWN_KEY: &str = "{{ key }} is an unknown key{% if section %} of {{ section }}{% endif %}";

    fn is_known(template: &str, stored: &str, message: &str) -> bool {
        MessagePattern::of(template).expect("a template").is_reworded_as(stored, message)
    }

    #[test]
    fn a_finding_is_known_in_other_words() {
        for (template, stored, message) in [
            (UNKNOWN_KEY, "Patroni has no key prot in restapi", "prot is an unknown key of restapi"),
            ("{{ name }}'s ttl={{ ttl }}s", "ttl of pg1 is 30 s", "pg1's ttl=30s"),
            ("ttl of {{ name }} is {{ ttl }} s", "pg1's ttl=30s", "ttl of pg1 is 30 s"),
            ("ttl is {{ ttl }}", "ttl is 20, which is too low", "ttl is 20"),
            ("{{ name }} is down{% if bad %}, so writes fail{% endif %}", "pg1 is down", "pg1 is down, so writes fail"),
            (
                "{% for it in all %}{{ it }} has failed{% endfor %}, so writes fail",
                "pg1 fails",
                "pg1 has failed, so writes fail",
            ),
            ("set PATRONI_{{ section }}_HOST", "no PATRONI_ETCD3_HOST", "set PATRONI_ETCD3_HOST"),
            ("{{ name }} is down", "the member pg1 is down", "pg1 is down"),
            ("{{ name }} is {{ 'down' if gone else 'slow' }}", "pg1 is lost", "pg1 is down"),
            ("{{ name }}: {{ why }}", "jit: it exists since 11", "jit: it was added in version 11"),
        ] {
            assert!(is_known(template, stored, message), "{stored}");
        }
    }

    #[test]
    fn another_value_or_branch_is_another_finding() {
        for (template, stored, message) in [
            (UNKNOWN_KEY, "Patroni has no key prot in restapi", "prto is an unknown key of restapi"),
            (UNKNOWN_KEY, "Patroni has no key prot in restapi", "prot is an unknown key of ctl"),
            (UNKNOWN_KEY, "Patroni has no key prot in restapi", "unknown is an unknown key"),
            (UNKNOWN_KEY, "prot is an unknown key of restapi", "prot is an unknown key"),
            ("unknown key {{ key }}{% if section %} in {{ section }}{% endif %}", "no key a in ctl", "unknown key a"),
            ("{{ a }} follows {{ b }}", "pg1 follows pg2", "pg2 follows pg1"),
            ("{{ name }} is {{ 'down' if gone else 'slow' }}", "pg1 is slow", "pg1 is down"),
            ("{{ name }} is down", "pg10 is lost", "pg1 is down"),
            ("ttl is {{ ttl }}", "ttl=300 on 10.0.0.30", "ttl is 30"),
        ] {
            assert!(!is_known(template, stored, message), "{message}");
        }
    }
}
