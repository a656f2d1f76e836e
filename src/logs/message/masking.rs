//! What is shown of a message. A field of a known message is shown or masked by its type, so that the word that explains a failure stays.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::logs::message::matcher::{KnownMessage, MAX_NESTING, Writer};
use crate::logs::message::vocabulary::Vocabulary;
use crate::logs::message::wording::{Blank, FieldType};
use crate::model::disclosure;
use crate::model::postgresql::parameter::Parameter;
use crate::parse::log::Line;
use crate::parse::python;
use crate::parse::secrets::{self, Content, prose};
use crate::parse::tree::{Node, Value};

const MASK: &str = "***";

/// How much of a line is shown that matches no known message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Redaction {
    /// All but what looks like a secret, what stands where secrets stand, and the secrets in the configuration.
    #[default]
    Standard,
    /// Only the words of known messages, names, numbers and paths.
    Strict,
}

/// A message taken apart, with the messages that it quotes. It still has its secrets.
#[derive(Clone, Default)]
pub struct MessageParts {
    pieces: Vec<Piece>,
    /// Each field with its pieces, those of the outer message first.
    fields: Vec<(&'static str, Range<usize>)>,
    /// The ids of the named events in it, the outer one first.
    pub ids: Vec<&'static str>,
}

#[derive(Clone)]
enum Piece {
    Literal(&'static str),
    /// A field whose type shows that it is harmless, or that is masked already.
    Shown(String),
    /// Free text, of which known words are shown.
    Free(String),
}

/// Masks the messages of one input.
#[derive(Clone, Default)]
pub struct Masker {
    /// The words that are shown of free text.
    pub vocabulary: Vocabulary,
    redaction: Redaction,
    secrets: BTreeSet<String>,
}

impl MessageParts {
    /// Takes a known message apart.
    pub fn of(message: &KnownMessage) -> Self {
        let mut parts = Self::default();
        parts.add_message(message, 0);
        parts
    }

    /// Takes apart a DETAIL, an exception or another text that can quote known messages.
    pub fn of_text(text: &str) -> Self {
        let mut parts = Self::default();
        parts.add_text(text, 0);
        parts
    }

    fn add_message(&mut self, message: &KnownMessage, depth: usize) {
        self.ids.extend(message.definition().map(|definition| definition.id));
        self.pieces.push(Piece::Literal(message.entry.wording.start));
        let first_field = self.fields.len();
        self.fields.extend(message.fields().map(|(blank, _)| (blank.name, 0..0)));
        for ((blank, text), index) in message.fields().zip(first_field..) {
            let start = self.pieces.len();
            match shown_field(blank, text, message.field("parameter")) {
                // Of a command, as in a configuration, the names of variables and options are left, which can be parts of a secret.
                Some(shown) if blank.kind == FieldType::Command => self.pieces.push(Piece::Free(shown)),
                Some(shown) => self.pieces.push(Piece::Shown(shown)),
                None => self.add_text(text, depth + 1),
            }
            self.fields[index].1 = start..self.pieces.len();
            self.pieces.push(Piece::Literal(blank.after));
        }
        self.add_text(message.rest(), depth + 1);
    }

    /// A quoted message begins the text, or follows a colon.
    fn add_text(&mut self, text: &str, depth: usize) {
        const MAX_STARTS: usize = 8;
        if text.is_empty() {
            return;
        }
        let text = prose::mask_marked(text);
        let starts = std::iter::once(0).chain(text.match_indices(": ").map(|(at, _)| at + 2));
        let mut starts = starts
            .take(if depth < MAX_NESTING { MAX_STARTS } else { 0 })
            .map(|at| text.len() - text[at..].trim_start_matches([' ', '\'', '"']).len());
        match starts.find_map(|at| Some((at, KnownMessage::find(&text[at..], Writer::Quoted)?))) {
            Some((at, message)) => {
                self.pieces.push(Piece::Free(text[..at].to_owned()));
                self.add_message(&message, depth);
            }
            None => self.pieces.push(Piece::Free(text)),
        }
    }
}

/// What is shown of a field by its type; `None`: it is free text.
fn shown_field(blank: &Blank, text: &str, parameter: Option<&str>) -> Option<String> {
    const MAX_BYTES: usize = 1_000;
    let is_plain = !text.contains(['@', '=']) && text.len() <= MAX_BYTES;
    Some(match blank.kind {
        FieldType::Secret => MASK.to_owned(),
        FieldType::Member | FieldType::Members => prose::mask_named(text),
        FieldType::Name if !text.contains(['=', ':']) && text.len() <= MAX_BYTES => prose::mask_named(text),
        FieldType::Number | FieldType::Lsn if is_plain => text.to_owned(),
        FieldType::Host if is_plain && text.starts_with('/') => secrets::text_of(Content::Path, text),
        FieldType::Host if is_plain => secrets::text_of(Content::Address, text),
        FieldType::Url => secrets::text_of(Content::Address, text),
        FieldType::Path if is_plain && (blank.is_quoted() || text.contains('/')) => {
            secrets::text_of(Content::Path, text)
        }
        FieldType::Command => secrets::text_of(Content::Command, text),
        FieldType::Value => match parameter {
            Some(name) if !Parameter::definitions(name).is_empty() => {
                secrets::text_of(disclosure::content_of_setting(&["postgresql", "parameters", name]), text)
            }
            Some(name) if name.contains('.') || secrets::is_secret_key(name) => MASK.to_owned(),
            _ => return None,
        },
        _ => return None,
    })
}

impl Masker {
    /// Begins with no names and no secrets.
    pub fn new(redaction: Redaction) -> Self {
        Self { redaction, ..Self::default() }
    }

    /// Remembers the secrets of a configuration, which are then masked wherever they stand.
    pub fn add_secrets_of(&mut self, document: &Node) {
        const MIN_BYTES: usize = 4;
        let entries = document.as_mapping().into_iter().flat_map(|mapping| &mapping.entries);
        for entry in entries {
            if matches!(entry.value.value, Value::Secret(_)) && entry.key.as_str().is_some_and(secrets::is_secret_key) {
                let secret = python::exposed(&entry.value.value);
                // To mask a password such as `postgres` everywhere would give it away.
                let is_user = document.get("username").and_then(Node::as_str) == Some(secret.as_str());
                if MIN_BYTES <= secret.len() && !is_user && !Vocabulary::is_word(&secret) {
                    self.secrets.insert(secret);
                }
            }
            self.add_secrets_of(&entry.value);
        }
    }

    /// Adds the names in a message to the words that are shown.
    pub fn learn(&mut self, parts: &MessageParts) {
        for piece in &parts.pieces {
            match piece {
                Piece::Shown(text) => self.vocabulary.add(text),
                Piece::Free(text) => self.vocabulary.add_named(&prose::mask(text)),
                Piece::Literal(_) => {}
            }
        }
    }

    /// Learns from a line that is shown as it was written, word by word: its names, and the words of its translation.
    pub fn learn_line(&mut self, line: &Line) -> Option<KnownMessage> {
        let message = KnownMessage::of_line(line);
        if !line.is_logged() && message.is_none() {
            return None;
        }
        let parts = message.as_ref().map_or_else(|| MessageParts::of_text(&line.text), MessageParts::of);
        let others = line.details.iter().chain(&line.exceptions).map(|text| MessageParts::of_text(text));
        others.chain([parts]).for_each(|parts| self.learn(&parts));
        let translation = message.iter().flat_map(|message| message.translation);
        translation.flat_map(|entry| entry.wording.literals()).for_each(|words| self.vocabulary.add(words));
        self.vocabulary.add(line.host.as_ref().filter(|host| host.is_certain).map_or("", |host| &host.name));
        message
    }

    /// The message and its fields as they are shown.
    pub fn show(&self, parts: &MessageParts) -> (String, Vec<(&'static str, String)>) {
        let piece = |piece: &Piece| match piece {
            Piece::Literal(text) => (*text).to_owned(),
            Piece::Shown(text) => self.without_secrets(text),
            Piece::Free(text) => self.vocabulary.known(&prose::mask(&self.without_secrets(text))),
        };
        let pieces: Vec<String> = parts.pieces.iter().map(piece).collect();
        // The words around a field can mark it as a secret, whatever its type.
        let text = prose::mask_marked(&pieces.concat());
        let field = |(name, range): &(&'static str, Range<usize>)| {
            let shown = pieces[range.clone()].concat();
            (*name, if text.contains(&shown) { shown } else { MASK.to_owned() })
        };
        let fields = parts.fields.iter().map(field).collect();
        (text, fields)
    }

    /// What is shown of a line that matches no known message.
    pub fn show_unknown(&self, text: &str) -> String {
        // Python quotes the value that it could not handle.
        let quotes_value = text.contains("Error: ") || text.contains("Exception: ") || text.contains("Error(");
        match self.redaction {
            Redaction::Standard if !quotes_value => prose::mask(&self.without_secrets(text)),
            _ => self.show(&MessageParts::of_text(text)).0,
        }
    }

    fn without_secrets(&self, text: &str) -> String {
        let hidden = self
            .secrets
            .iter()
            .flat_map(|secret| text.match_indices(secret.as_str()))
            .map(|(at, secret)| at..at + secret.len());
        secrets::shown(text, &secrets::merged(hidden.collect()))
    }
}
