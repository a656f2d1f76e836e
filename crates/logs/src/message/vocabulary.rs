//! The words that are shown of a text without a schema, such as a log: those of the catalogues, known names,
//! numbers and paths. All others are masked.
//!
//! `model/disclosure/words.txt` is what `tests/oracle/python/record_words.py` found in these programs.

use std::collections::HashSet;
use std::sync::LazyLock;

use aho_corasick::AhoCorasick;

use patrolint_formats::log::{LogLevel, field_names};
use patrolint_formats::pasted;
use patrolint_model::config::schema;
use patrolint_model::disclosure::LOGGED_WORDS;
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::secrets;
use patrolint_model::secrets::{Content, json, prose};
use patrolint_model::syntax::python;

use crate::message::author::SHELL_TOOLS;
use crate::message::catalogue::{NAMED, RECORDED};
use crate::message::ssh;

/// In lower case.
static WORDS: LazyLock<HashSet<String>> = LazyLock::new(|| {
    let messages = NAMED.entries.iter().chain(&RECORDED.entries).flat_map(|entry| entry.wording.literals());
    let texts = messages.chain(schema::keys().map(|key| key.path)).chain([LOGGED_WORDS, SHELL_WORDS, HOST_WORDS]);
    let texts = texts.chain(ssh::REASONS).chain([ssh::METHODS]);
    texts.chain(SHELL_TOOLS).chain(field_names()).flat_map(words).map(str::to_lowercase).collect()
});

/// What a shell says of a crash.
const SHELL_WORDS: &str = "bus dumped segmentation";

/// What the other programs in a member's logs call themselves, and the words in their errors by which causes are told apart.
const HOST_WORDS: &str = "systemd-logind systemd-shutdown etcdmain etcdserver rafthttp embed mvcc fileutil p00 p01 p02 p03 p04 \
    remote-0 remap preloaded envdir chpst setgroups dumb-init wal-g barman-cloud-wal-archive nocredentialproviders providers chain \
    readtimeout connecttimeout";

/// What stands before the name of a member, a cluster, a site, a host or a slot in the messages of Patroni, PostgreSQL and their clients.
const BEFORE_NAME: [&str; 33] = [
    "Lock owner: ",
    "; I am ",
    "I am (",
    "leader (",
    "leader '",
    "leader=",
    "candidate=",
    " site=",
    "\"site\": \"",
    "Member ",
    "Got response from ",
    "Request failed to ",
    "Wal position of ",
    "vote from ",
    "former leader ",
    "pg_rewind from ",
    "using method ",
    "over to \"",
    " of cluster ",
    " in cluster ",
    "http://",
    "https://",
    "***@",
    "host='",
    "host=",
    " user=",
    "server at \"",
    "host name \"",
    "on host \"",
    "slot \"",
    "slot '",
    "standby \"",
    "Container ",
];

/// So many names are kept, of at most so many bytes.
const MAX_NAMES: usize = 100_000;
const MAX_NAME_BYTES: usize = 255;

/// The words of programs, and the names of one input.
#[derive(Clone, Debug, Default)]
pub struct Vocabulary {
    names: HashSet<String>,
}

impl Vocabulary {
    /// With the words of texts that are shown anyway.
    pub fn with<'t>(texts: impl IntoIterator<Item = &'t str>) -> Self {
        let mut vocabulary = Self::default();
        texts.into_iter().for_each(|text| vocabulary.add(text));
        vocabulary
    }

    /// Adds the words of a text that is shown anyway.
    pub fn add(&mut self, text: &str) {
        for word in words(text).filter(|word| word.len() <= MAX_NAME_BYTES) {
            if self.names.len() < MAX_NAMES && !self.names.contains(word) {
                self.names.insert(word.to_owned());
            }
        }
    }

    /// Adds the names in a message, which is masked already by the words around its secrets.
    pub fn add_named(&mut self, message: &str) {
        static MARKS: LazyLock<AhoCorasick> =
            LazyLock::new(|| AhoCorasick::new(BEFORE_NAME).expect("a few short texts are within its limits"));
        for mark in MARKS.find_overlapping_iter(message) {
            let rest = &message[mark.end()..];
            let is_of_name =
                |letter: &u8| letter.is_ascii_alphanumeric() || b"._-".contains(letter) || !letter.is_ascii();
            let length = rest.bytes().take(MAX_NAME_BYTES + 1).take_while(is_of_name).count();
            // With another sign behind it, it may be the end of a password that was taken for a host.
            let is_whole = |_: &&str| !rest[length..].starts_with(|next| !is_separator(next) && !":/".contains(next));
            self.add(
                rest.get(..length).filter(|name| name.len() <= MAX_NAME_BYTES).filter(is_whole).unwrap_or_default(),
            );
        }
    }

    /// Whether a text is a word of the programs.
    pub(crate) fn is_word(text: &str) -> bool {
        WORDS.contains(&*python::lower(text))
    }

    /// Whether a term consists of known words and names. A number alone is none.
    pub(crate) fn has_words(&self, term: &str) -> bool {
        term.contains(char::is_alphabetic) && self.is_harmless(term.trim_end_matches('.'))
    }

    /// The text, line for line, with `***` in place of every other word, and of what the words around it mark as a secret.
    pub fn redacted(&self, text: &str) -> String {
        let mut redacted = String::with_capacity(text.len());
        for line in text.lines() {
            // PostgreSQL indents the further lines of a statement.
            if line.starts_with('\t')
                && !line.trim_start().starts_with(['"', '{', '}', ']'])
                && redacted.ends_with("***\n")
            {
                redacted += "\t***";
            } else {
                let known = |text: &str| self.known(&prose::mask_marked(&without_traces_of_pasting(text)));
                redacted += json::masked(line, &known).trim_end();
            }
            redacted.push('\n');
        }
        redacted
    }

    /// The text with `***` in place of every other word.
    pub fn known(&self, text: &str) -> String {
        let (mut known, mut is_escaped) = (String::with_capacity(text.len()), false);
        for part in text.split_inclusive(is_separator) {
            let term = part.trim_end_matches(is_separator);
            // In JSON, `\n` stands right before a word.
            let escape = usize::from(is_escaped && term.starts_with(['n', 'r', 't']));
            let bare = term[escape..].trim_end_matches(['.', ':']);
            let shown = if self.is_harmless(bare) { bare } else { "***" };
            known.extend([&term[..escape], shown, &part[escape + bare.len()..]]);
            is_escaped = part.ends_with('\\');
        }
        known
    }

    /// A term is shown as a whole or not at all: the signs in it may belong to a password.
    fn is_harmless(&self, term: &str) -> bool {
        let is_path = || term.starts_with('/') && secrets::hidden(Content::Path, term).is_empty();
        let is_hexadecimal =
            |text: &str| (1..=8).contains(&text.len()) && text.bytes().all(|it| it.is_ascii_hexdigit());
        let is_lsn = || term.split_once('/').is_some_and(|(high, low)| is_hexadecimal(high) && is_hexadecimal(low));
        words(term).all(|word| self.knows(word)) || is_lsn() || is_path()
    }

    fn knows(&self, word: &str) -> bool {
        let is_exception = || {
            word.bytes().all(|letter| letter.is_ascii_alphabetic())
                && ["Error", "Exception"].iter().any(|end| word.ends_with(end))
        };
        is_number(word)
            || self.names.contains(word)
            || WORDS.contains(&*python::lower(word))
            || !Parameter::definitions(word).is_empty()
            || is_exception()
            || LogLevel::is_word(word)
    }
}

/// The same as [`pasted::clean`], without the blanks with which that keeps the length.
fn without_traces_of_pasting(text: &str) -> String {
    pasted::clean(text.trim_end()).trim_end().to_owned() + &text[text.trim_end().len()..]
}

/// What stands between terms.
fn is_separator(letter: char) -> bool {
    letter.is_whitespace() || "\"'`,;()[]{}<>=|\\«»".contains(letter)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && !matches!(letter, '_' | '-'));
    words.map(|word| word.trim_matches('-')).filter(|word| !word.is_empty())
}

/// A number, also with a unit or as a part of a time; the name of a WAL file.
fn is_number(word: &str) -> bool {
    const UNITS: [&str; 11] = ["", "s", "ms", "us", "min", "h", "B", "kB", "MB", "GB", "Z"];
    const WAL_FILE_DIGITS: usize = 24;
    let unit = word.trim_start_matches(|letter: char| letter.is_ascii_digit() || matches!(letter, '-' | 'T'));
    let is_wal_file =
        word.len() == WAL_FILE_DIGITS && word.starts_with("000") && word.bytes().all(|it| it.is_ascii_hexdigit());
    word.starts_with(|first: char| first.is_ascii_digit()) && UNITS.contains(&unit) || is_wal_file
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redacted(line: &str) -> String {
        Vocabulary::with(["pg-1.example"]).redacted(line).trim_end().to_owned()
    }

    #[test]
    fn messages_names_numbers_and_paths_are_kept() {
        for line in [
            "2026-11-23T02:59:11.597Z INFO: no action. I am (pg-1), the leader with the lock",
            "Nov 23 02:59:11 pg-1 patroni[812]: Request failed to pg-1: GET http://pg-1.example:8008/patroni (ConnectionResetError)",
            "FATAL:  requested WAL segment 00000002000000000000000A has already been removed at 0/5A3F28E0 after 30s",
            "could not open file \"/srv/zebra/postmaster.pid\": No space left on device",
            r#"{"levelname": "ERROR", "message": "Unexpected exception\nTraceback (most recent call last):"}"#,
        ] {
            assert_eq!(redacted(line), line);
        }
    }

    #[test]
    fn every_other_word_is_masked_with_what_is_attached_to_it() {
        assert_eq!(redacted("failed with tulip, my_secret_name or Summer!2024."), "failed with ***, *** or ***.");
        assert_eq!(redacted("GET https://pg-1/hooks/tulip: 404"), "GET ***: 404");
        assert_eq!(redacted("STATEMENT:  SELECT\n\t'postgres'\nLOG: done"), "STATEMENT: ***\n\t***\nLOG: done");
    }
}
