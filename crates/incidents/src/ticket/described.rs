//! What a person says about a cluster without pasting any output: settings, the number of nodes, the DCS and commands.

use patrolint_formats::dump::DcsKind;
use patrolint_model::config::schema::{Document, names_below};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

/// So many words of a ticket are read.
const MAX_WORDS: usize = 20_000;

/// So many different settings with their values are kept.
const MAX_SETTINGS: usize = 12;

/// The commands that a known bug can break, as people and the pages of the bugs spell them.
const COMMANDS: [&str; 11] = [
    "switchover",
    "failover",
    "restart",
    "reload",
    "reinit",
    "pause",
    "resume",
    "edit-config",
    "bootstrap",
    "pg_rewind",
    "pg_basebackup",
];

const NUMERALS: [&str; 8] = ["two", "three", "four", "five", "six", "seven", "eight", "nine"];

/// The words that can stand between a setting and its value, as in "is set to".
const LINKS: [&str; 5] = ["is", "was", "set", "to", "of"];

/// The facts in a person's words.
#[derive(Debug, Default)]
pub(crate) struct DescribedCluster {
    /// In the order of the text. A setting can occur with several values.
    pub settings: Vec<DescribedSetting>,
    /// The number of members.
    pub member_count: Option<usize>,
    /// The DCS that is named first.
    pub dcs: DcsKind,
    /// The commands that are named.
    pub commands: Vec<&'static str>,
}

/// A dynamic setting with a value that cannot be a secret.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct DescribedSetting {
    /// The keys above it in the dynamic configuration.
    pub section: &'static [&'static str],
    /// Its key.
    pub name: String,
    /// Its value.
    pub value: Value,
}

impl DescribedCluster {
    /// Reads the lines of a ticket.
    pub(crate) fn of(lines: &[&str]) -> Self {
        let words = lines.iter().flat_map(|line| words_of(line)).take(MAX_WORDS);
        let words: Vec<String> = words.map(str::to_ascii_lowercase).collect();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let mut settings = Vec::new();
        for setting in (0..words.len()).filter_map(|start| setting_at(&words[start..])) {
            if settings.len() < MAX_SETTINGS && !settings.contains(&setting) {
                settings.push(setting);
            }
        }
        // Nearly everybody who says "etcd" uses its API v3.
        let dcs = words.iter().find_map(|word| DcsKind::of_section(if *word == "etcd" { "etcd3" } else { word }));
        Self {
            settings,
            member_count: words.windows(2).find_map(|pair| member_count(pair[0], pair[1])),
            dcs: dcs.unwrap_or_default(),
            commands: commands_in(&words.join(" ")),
        }
    }
}

/// The commands that a text names.
pub(crate) fn commands_in(text: &str) -> Vec<&'static str> {
    let text = text.to_ascii_lowercase().replace("switch over", "switchover").replace("fail over", "failover");
    COMMANDS.into_iter().filter(|command| words_of(&text).any(|word| word.starts_with(command))).collect()
}

fn words_of(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && !matches!(sign, '_' | '-'));
    words.filter(|word| !word.is_empty())
}

/// Reads "three nodes" and "a 3-node cluster".
fn member_count(word: &str, next: &str) -> Option<usize> {
    let (number, noun) = word.split_once('-').unwrap_or((word, next));
    if !matches!(noun.trim_end_matches('s'), "node" | "member" | "server") {
        return None;
    }
    number.parse().ok().or_else(|| Some(2 + NUMERALS.iter().position(|numeral| *numeral == number)?))
}

/// The setting with which these words begin, as in `synchronous_mode: quorum`, "`ttl` is 20" or "failsafe mode".
fn setting_at(words: &[&str]) -> Option<DescribedSetting> {
    let (name, value) = match words {
        // Any source makes it a standby cluster.
        ["standby", "cluster", ..] | ["standby_cluster", ..] => {
            let value = Value::String("source".into());
            return Some(DescribedSetting { section: &["standby_cluster"], name: "host".to_owned(), value });
        }
        ["quorum", "mode" | "commit", ..] => ("synchronous_mode".to_owned(), Value::String("quorum".into())),
        [mode @ ("synchronous" | "failsafe"), "mode", rest @ ..] => {
            (format!("{mode}_mode"), value_at(rest).unwrap_or(Value::Bool(true)))
        }
        // Few settings have a name of one word, and most of those are common words.
        [name, rest @ ..] if name.contains('_') || *name == "ttl" => ((*name).to_owned(), value_at(rest)?),
        _ => return None,
    };
    let sections: [&'static [&'static str]; 2] = [&[], &["postgresql"]];
    let section = match sections.into_iter().find(|it| names_below(Document::Dynamic, it).contains(&name.as_str())) {
        Some(section) => section,
        None if Parameter::definitions(&name).is_empty() => return None,
        None => &["postgresql", "parameters"],
    };
    Some(DescribedSetting { section, name, value })
}

fn value_at(words: &[&str]) -> Option<Value> {
    let word = *words.iter().take(LINKS.len()).find(|word| !LINKS.contains(word))?;
    let text = Value::String(word.into());
    match word {
        "enabled" => Some(Value::Bool(true)),
        "disabled" => Some(Value::Bool(false)),
        "quorum" | "always" => Some(text),
        // The words are in lower case, which PostgreSQL does not accept in these units.
        _ if matches!(word.trim_start_matches(|sign: char| sign.is_ascii_digit()), "mb" | "gb" | "tb") => {
            Some(Value::String(word.to_ascii_uppercase().as_str().into()))
        }
        _ => word.parse().ok().map(Value::Int).or_else(|| python::parse_bool(&text).map(Value::Bool)),
    }
}
