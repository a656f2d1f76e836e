//! Whether a line has keywords and values that HAProxy is known to accept. They are listed in `grammar.txt`.

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use serde::Serialize;

use crate::haproxy::words::milliseconds;

/// For each group, its keywords with the pattern of what follows them.
static GROUPS: LazyLock<HashMap<&str, BTreeMap<&str, &str>>> = LazyLock::new(|| {
    let mut groups: HashMap<_, BTreeMap<_, _>> = HashMap::new();
    let lines = include_str!("grammar.txt").lines().filter(|line| !line.starts_with('#'));
    for (name, rest) in lines.filter_map(|line| line.split_once(": ")) {
        let (keywords, pattern) = rest.split_once(" > ").unwrap_or((rest, ""));
        groups.entry(name).or_default().extend(keywords.split(' ').map(|keyword| (keyword, pattern)));
    }
    groups
});

/// Why a line is not understood.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub(super) enum DoubtReason {
    /// An unknown keyword, which may be of another version.
    Keyword,
    /// An unknown keyword that differs from a known one by one letter.
    Misspelt {
        similar: String,
    },
    /// HAProxy refuses it from this version on.
    Outdated {
        since: &'static str,
    },
    /// A value is missing, malformed, or one too many.
    Value,
    Misplaced,
    Undefined {
        kind: &'static str,
    },
    RepeatedName,
    NoBind,
    /// A frontend with `mode http` uses a backend without it.
    MixedModes,
    NoAuthority,
    NoNewline,
}

/// A name that has to be defined somewhere, after its kind: `backend`, `server`, `resolvers`, `healthcheck` or `acl`.
pub(super) type Reference<'a> = (&'static str, &'a str);

/// The names to which a line in this kind of section refers, or why it is not understood.
pub(super) fn references<'a>(section: &str, words: &'a [&'a str]) -> Result<Vec<Reference<'a>>, DoubtReason> {
    let group = match section {
        "backend" | "defaults" | "frontend" | "listen" => "proxy",
        "healthcheck" => "healthcheck",
        "global" => "global",
        _ => "other",
    };
    let mut reader = LineReader { words, references: Vec::new() };
    reader.read(group)?;
    if reader.words.is_empty() { Ok(reader.references) } else { Err(DoubtReason::Value) }
}

/// Whether the options of a server have a keyword of another version.
pub(super) fn has_unknown_server_keyword(options: &[&str]) -> bool {
    LineReader { words: options, references: Vec::new() }.read("server*") == Err(DoubtReason::Keyword)
}

/// Why this word is none of these keywords.
pub(super) fn unknown<'a>(word: &str, mut keywords: impl Iterator<Item = &'a str>) -> DoubtReason {
    let word = word.to_ascii_lowercase().replace('_', "-");
    match keywords
        .find(|it| it.len().abs_diff(word.len()) <= 1 && strsim::osa_distance(&it.replace('_', "-"), &word) <= 1)
    {
        Some(similar) => DoubtReason::Misspelt { similar: similar.to_owned() },
        None => DoubtReason::Keyword,
    }
}

struct LineReader<'a> {
    /// Those that are not read yet.
    words: &'a [&'a str],
    references: Vec<Reference<'a>>,
}

impl<'a> LineReader<'a> {
    /// No group contains itself, so the depth does not depend on the input.
    fn read(&mut self, pattern: &'static str) -> Result<(), DoubtReason> {
        for item in pattern.split_whitespace() {
            match item.strip_suffix('*') {
                Some(item) => {
                    while !self.words.is_empty() {
                        self.read_item(item)?;
                    }
                }
                None => self.read_item(item)?,
            }
        }
        Ok(())
    }

    fn read_item(&mut self, item: &'static str) -> Result<(), DoubtReason> {
        let word = *self.words.split_off_first().ok_or(DoubtReason::Value)?;
        if let Some(keywords) = GROUPS.get(item) {
            let name = word.split('(').next().unwrap_or(word);
            let pattern = keywords.get(name).ok_or_else(|| unknown(name, keywords.keys().copied()))?;
            return self.read(pattern);
        }
        let is_port = |text: &str| text.parse::<u16>().is_ok();
        let is_valid = match item {
            // HAProxy fills in variables and samples.
            _ if word.contains(['$', '%']) => true,
            "NUMBER" => word.parse::<u32>().is_ok(),
            "COUNT" => word.parse::<u32>().is_ok_and(|count| count > 0),
            "WEIGHT" => word.parse::<u32>().is_ok_and(|weight| weight <= 256),
            "PORT" => is_port(word),
            "STATUS" => word.split([',', '-']).all(is_port),
            "TIME" => milliseconds(word).is_some_and(|time_ms| i32::try_from(time_ms).is_ok()),
            "INTERVAL" => milliseconds(word).is_some_and(|time_ms| time_ms > 0 && i32::try_from(time_ms).is_ok()),
            "LISTENERS" => word.split(',').all(|address| {
                address.contains(['/', '@'])
                    || address.rsplit_once(':').is_some_and(|(_, it)| it.split('-').all(is_port))
            }),
            "ADDRESS" => word.rsplit_once(':').is_none_or(|(_, port)| {
                port.is_empty() || port.ends_with(']') || is_port(port.trim_start_matches('-'))
            }),
            "TERM" => self.read_term(word.trim_start_matches('!')),
            _ => {
                self.references.extend(item.strip_prefix('@').map(|kind| (kind, word)));
                true
            }
        };
        if is_valid { Ok(()) } else { Err(DoubtReason::Value) }
    }

    /// Reads a term of a condition, and returns whether it is complete.
    fn read_term(&mut self, word: &'a str) -> bool {
        if word == "{" {
            return std::iter::from_fn(|| self.words.split_off_first()).any(|word| *word == "}");
        }
        // The predefined ACLs are in upper case.
        if !matches!(word, "" | "or" | "||") && !word.starts_with(|letter: char| letter.is_ascii_uppercase()) {
            self.references.push(("acl", word));
        }
        true
    }
}
