//! What programs say, and what it means.
//!
//! `catalogue` has the messages of all programs as data, `matcher` finds the one that a text is, `author` says who wrote each part,
//! and `masking` decides from that what is shown. This file explains Patroni's messages: `recorded.tsv` is what
//! `tests/oracle/python/record_messages.py` found in the released code, and `explained.md` what we know of it.

pub(crate) mod application;
pub mod application_log;
mod author;
pub mod catalogue;
pub(crate) mod functions;
pub mod masking;
pub mod matcher;
pub(crate) mod reason;
mod sentences;
pub mod shown;
pub mod ssh;
pub mod transcript;
pub mod vocabulary;
mod withheld;
pub mod wording;

use std::sync::LazyLock;

use patrolint_formats::log;
use patrolint_formats::log::Program;

use crate::message::catalogue::{CatalogueEntry, EntryOrigin, RECORDED};
use crate::message::matcher::{KnownMessage, Writer};

/// What stands in a message for whatever Patroni fills in.
pub const BLANK: &str = "{}";

/// A message as the source has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    /// Its text, with [`BLANK`] for what is filled in.
    pub text: &'static str,
    /// Who says it: `loop` for the result of an HA loop, `rest`, `patronictl`, or the level in the log.
    pub speaker: &'static str,
    /// The file below `patroni/` and the function, as the newest release that has it names them: `ha.py Ha.follow`.
    pub function: &'static str,
    /// The releases that have it, ranges between blanks: `2.0.0-3.3.11 4.0.1`.
    pub releases: &'static str,
}

/// What some messages mean.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Explanation {
    /// The messages.
    pub messages: Vec<&'static str>,
    /// What they mean, in sentences.
    pub meaning: &'static str,
    /// What to look at or to do next.
    pub next: Option<&'static str>,
    /// Codes of the rules that are about it.
    pub rules: Vec<&'static str>,
}

/// A message that a text may be.
#[derive(Clone, Copy, Debug)]
pub struct Match {
    /// The message.
    pub message: &'static Message,
    /// Whether the text holds all of it; else only words of it.
    pub is_whole: bool,
}

/// The word that stands for what is filled in.
const FILLED_IN: &str = "_";

/// Less than this part of a text's words leaves it open which message it is.
const LEAST_SHARE: f64 = 0.7;

static MESSAGES: LazyLock<Vec<Message>> = LazyLock::new(|| {
    let message = |entry: &CatalogueEntry| match entry.origin {
        EntryOrigin::Recorded { level, file, releases } if entry.program != Program::Postgres => {
            Some(Message { text: entry.wording.source, speaker: level, function: file, releases })
        }
        _ => None,
    };
    RECORDED.entries.iter().filter_map(message).collect()
});

static EXPLANATIONS: LazyLock<Vec<Explanation>> = LazyLock::new(|| {
    let mut explanations: Vec<Explanation> = Vec::new();
    for line in include_str!("explained.md").lines().filter(|line| !line.is_empty()) {
        let current = explanations.last_mut();
        match (line.strip_prefix("## "), current) {
            (Some(message), Some(current)) if current.meaning.is_empty() => current.messages.push(message),
            (Some(message), _) => explanations.push(Explanation { messages: vec![message], ..Explanation::default() }),
            (None, Some(current)) => match line.split_once(": ") {
                Some(("Next", next)) => current.next = Some(next),
                Some(("Rules", rules)) => current.rules = rules.split(' ').collect(),
                _ => current.meaning = line,
            },
            (None, None) => {}
        }
    }
    explanations
});

impl Message {
    /// What it means; `None`: nobody has written that yet.
    pub fn explanation(&self) -> Option<&'static Explanation> {
        EXPLANATIONS.iter().find(|known| known.messages.contains(&self.text))
    }

    /// The messages that a text may be, the most alike first. The text may have names and numbers of its own, a time and a
    /// level before it, or be a part of a message.
    pub fn find(text: &str) -> Vec<Match> {
        let whole = Self::within(text);
        if !whole.is_empty() {
            return whole.into_iter().map(|message| Match { message, is_whole: true }).collect();
        }
        let words = words(text);
        let mut alike: Vec<(f64, &Self)> = MESSAGES
            .iter()
            .map(|message| (share(&words, &self::words(&message.text.replace(BLANK, FILLED_IN))), message))
            .collect();
        alike.retain(|(share, _)| 1 < words.len() && LEAST_SHARE <= *share);
        alike.sort_by(|one, two| two.0.total_cmp(&one.0).then(one.1.text.len().cmp(&two.1.text.len())));
        let best = alike.first().map_or(0.0, |(share, _)| *share);
        let best = alike.into_iter().filter(|(share, _)| *share == best);
        best.map(|(_, message)| Match { message, is_whole: false }).collect()
    }

    /// The message that a line is, with names and numbers of its own; several if they differ only in who says them.
    pub fn within(line: &str) -> Vec<&'static Self> {
        // patronictl puts the status before an answer of the REST API.
        let answer = line.split_once(", details: ").and_then(|(_, details)| details.split_once(", "));
        let lines = log::read_line(answer.map_or(line, |(_, answer)| answer));
        let of_patroni = |line: &log::Line| {
            KnownMessage::find(line.text.trim_start_matches("Error: "), Writer::Program(Program::Patroni))
        };
        let message = lines
            .iter()
            .filter(|line| line.program.is_none())
            .find_map(|line| of_patroni(line).or_else(|| KnownMessage::of_line(line)));
        message.as_ref().map(Self::of).unwrap_or_default()
    }

    /// The recorded messages of Patroni that a known message is.
    pub fn of(message: &KnownMessage) -> Vec<&'static Self> {
        let wordings: Vec<&str> =
            message.recorded().filter(|it| it.program != Program::Postgres).map(|it| it.wording.source).collect();
        MESSAGES.iter().filter(|known| wordings.contains(&known.text)).collect()
    }
}

/// What a message of any program means, if that is written down.
pub(crate) fn meaning(message: &KnownMessage) -> Option<&'static str> {
    let explained =
        || Message::of(message).into_iter().find_map(Message::explanation).map(|explanation| explanation.meaning);
    message.definition().and_then(|definition| definition.meaning).or_else(explained)
}

fn is_of_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// The words of a text in lower case, without what is filled in.
fn words(text: &str) -> Vec<String> {
    let words = text.split(|letter: char| !is_of_word(letter)).filter(|word| !word.is_empty());
    words.map(str::to_lowercase).collect()
}

/// Which part of the words stands in a message without a gap; what is filled in there is any one word. 0 unless two words agree.
fn share(words: &[String], message: &[String]) -> f64 {
    // Of the run that ends at a word of the message: its length, and how many words of it agree.
    let mut runs = vec![(0, 0); message.len() + 1];
    let mut longest = 0;
    for word in words {
        for (index, other) in message.iter().enumerate().rev() {
            let (length, equal) = runs[index];
            runs[index + 1] = match (word == other, other == FILLED_IN) {
                (true, _) => (length + 1, equal + 1),
                (false, true) => (length + 1, equal),
                (false, false) => (0, 0),
            };
            let (length, equal) = runs[index + 1];
            if 2 <= equal && length <= 2 * equal {
                longest = longest.max(length);
            }
        }
    }
    longest as f64 / words.len().max(1) as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, expected: &str) {
        let found = Message::find(text);
        assert!(found.iter().any(|found| found.message.text == expected), "{text}: {found:?}");
    }

    #[test]
    fn every_explanation_is_complete_and_of_messages_that_exist() {
        let mut explained: Vec<&str> = Vec::new();
        for explanation in EXPLANATIONS.iter() {
            assert!(!explanation.meaning.is_empty(), "{:?}", explanation.messages);
            for message in &explanation.messages {
                assert!(MESSAGES.iter().any(|known| known.text == *message), "Patroni does not say {message}");
                assert!(!explained.contains(message), "{message} is explained twice");
                explained.push(message);
            }
        }
        assert!(150 < explained.len());
    }

    #[test]
    fn a_message_is_found_with_its_own_names_and_numbers() {
        check(
            "2026-11-23 02:59:11,597 INFO: no action. I am (pg1), a secondary, and following a leader (pg2)",
            "no action. I am ({}), a secondary, and following a leader ({})",
        );
        check(
            "WARNING: switchover: no healthy members found, switchover is not possible",
            "{}: no healthy members found, {} is not possible",
        );
        check(
            "Switchover failed, details: 412, switchover is not possible: no good candidates have been found",
            "{} is not possible: no good candidates have been found",
        );
        check("Lock owner: None; I am pg3", "Lock owner: {}; I am {}");
    }

    #[test]
    fn a_part_of_a_message_is_enough() {
        check(
            "following a different leader because i am not",
            "following a different leader because i am not the healthiest node",
        );
        check("exceeds maximum replication", "My wal position exceeds maximum replication lag");
        check("Member pg3 exceeds maximum", "Member {} exceeds maximum replication lag");
        assert!(Message::find("the weather is fine today").is_empty());
        assert!(Message::find("is this fine now, or might it be something else").is_empty());
        assert!(Message::find("").is_empty());
    }
}
