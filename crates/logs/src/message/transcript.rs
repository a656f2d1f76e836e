//! Masks a log in the form in which it was written, for a capture or for `explain -`.
//!
//! The envelopes around a message are not taken apart and put together again. Instead, the words that `masking` shows of each message
//! become known words, and the line then keeps only those.

use std::collections::BTreeMap;

use patrolint_formats::log::{Line, read_line, read_text};
use patrolint_model::secrets::json;

use crate::message::application_log::without_application_text;
use crate::message::author::{Author, is_prose};
use crate::message::masking::{Masker, MessageParts, hide};
use crate::message::matcher::KnownMessage;
use crate::message::withheld::Withheld;
use crate::unknown_lines::has_failure_mark;

/// So many arguments and values of one message are looked for in its lines. The others are masked as unknown words.
const MAX_WITHHELD: usize = 100;

/// A log without the text of clients. It still has its other secrets.
pub struct Transcript {
    text: String,
    /// By the number of its first line.
    messages: BTreeMap<usize, Reading>,
}

/// One line of a transcript.
pub struct TranscriptLine<'t> {
    /// The line with its secrets.
    pub written: &'t str,
    /// What is shown of it as a line of a log.
    pub masked: String,
    /// What is shown of it as a person's sentence, if it reads like one.
    pub prose: Option<String>,
}

/// What reading a message has shown.
#[derive(Default)]
struct Reading {
    /// Whether it has a head, a known wording or a mark of a failure.
    is_of_program: bool,
    withheld: Vec<Withheld>,
}

impl Transcript {
    /// Reads a log, and teaches the masker the words that are shown of it.
    pub fn read(log: &str, masker: &mut Masker) -> Self {
        let (text, mut messages) = (without_application_text(log), BTreeMap::<_, Reading>::new());
        read_text(&text, &mut |line| {
            let message = KnownMessage::of_line(&line);
            let parts = MessageParts::of_line(&line, message.as_ref());
            let reading = messages.entry(line.number).or_default();
            // A person writes "the command failed", too, but a program adds the reason after a colon.
            let is_error = line.text.contains(": ") && has_failure_mark(&line.text);
            reading.is_of_program = line.is_logged() || message.is_some() || is_error;
            if reading.is_of_program || !is_prose(&line.text) {
                learn(masker, &line, message.as_ref(), &parts);
            }
            let withheld = parts.iter().flat_map(|parts| masker.withheld(parts));
            reading.withheld.extend(withheld.take(MAX_WITHHELD.saturating_sub(reading.withheld.len())));
        });
        Self { text, messages }
    }

    /// The whole log as it is shown.
    pub fn masked(&self, masker: &Masker) -> String {
        let mut text = String::with_capacity(self.text.len());
        for (line, number) in self.text.lines().zip(1..) {
            let message = self.messages.range(..=number).next_back();
            let withheld = message.map_or(&[][..], |(_, reading)| &reading.withheld);
            text += &json::masked(line, &|text| {
                let places = withheld.iter().flat_map(|it| it.places(text));
                hide(text, places.chain(masker.secrets.places(text)).collect())
            });
            text.push('\n');
        }
        masker.vocabulary.redacted(&text)
    }

    /// The same line by line.
    pub fn lines(&self, masker: &Masker) -> Vec<TranscriptLine<'_>> {
        let masked = self.masked(masker);
        let lines = self.text.lines().zip(masked.lines()).zip(1..).map(|((written, masked), number)| {
            let stands_alone = self.messages.get(&number).is_some_and(|reading| !reading.is_of_program);
            let prose = (stands_alone && is_prose(written)).then(|| shown_prose(written, masker));
            TranscriptLine { written, masked: masked.to_owned(), prose }
        });
        lines.collect()
    }
}

/// Cuts a ticket before each whole sentence, which the reader of logs could take for the rest of a wrapped line.
pub fn sections(ticket: &str) -> Vec<String> {
    let is_sentence = |line: &str| {
        line.starts_with(|first: char| first.is_alphabetic() && !first.is_lowercase())
            && line.ends_with(['.', ',', ':', '?', '!', '。'])
            && !line.contains(": ")
            && is_prose(line)
            && read_line(line).iter().all(|line| !line.is_logged() && KnownMessage::of_line(line).is_none())
    };
    let lines: Vec<&str> = ticket.split_inclusive('\n').collect();
    lines.chunk_by(|_, next| !is_sentence(next.trim_end())).map(<[&str]>::concat).collect()
}

/// Several words between backticks are a command or a message that the person quotes.
fn shown_prose(line: &str, masker: &Masker) -> String {
    let shown = masker.show_text(Author::Person, line);
    let parts = shown.split('`').enumerate().map(|(index, part)| {
        let is_quotation = index % 2 == 1 && part.contains(' ') && !part.starts_with("patronictl ");
        if is_quotation { masker.show_text(Author::Unknown, part) } else { part.to_owned() }
    });
    parts.collect::<Vec<_>>().join("`")
}

fn learn(masker: &mut Masker, line: &Line, message: Option<&KnownMessage>, parts: &[MessageParts]) {
    parts.iter().for_each(|parts| masker.learn_words(parts));
    let translation = message.and_then(|message| message.translation);
    translation.iter().flat_map(|entry| entry.wording.literals()).for_each(|words| masker.vocabulary.add(words));
    // In a line that no program has logged, the word before a bar only looks like the name of a container.
    let host = line.host.as_ref().filter(|host| host.is_certain && (line.is_logged() || message.is_some()));
    masker.vocabulary.add(host.map_or("", |host| &host.name));
    // Some causes are recognised by the functions in a traceback.
    line.functions.iter().for_each(|function| masker.vocabulary.add(function));
}
