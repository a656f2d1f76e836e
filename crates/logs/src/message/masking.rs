//! What is shown of a message. A field of a known message is shown or masked by its type, and free text by who wrote it.

use std::collections::BTreeSet;
use std::ops::Range;

use patrolint_formats::log::{Line, Program};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::secrets::{Content, invocation, json, prose};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::{disclosure, secrets};

use crate::message::application::{is_from_statement, without_quotation};
use crate::message::author::Author;
use crate::message::catalogue::EventClass;
use crate::message::matcher::{KnownMessage, MAX_NESTING, Writer};
use crate::message::vocabulary::Vocabulary;
use crate::message::withheld::Withheld;
use crate::message::wording::{Blank, FieldType};
use crate::message::{sentences, ssh};

const MASK: &str = "***";

/// How much of a line is shown that matches no known message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Redaction {
    /// All but the arguments of commands, what looks like a secret or stands where secrets stand, and the secrets in the configuration.
    #[default]
    Standard,
    /// Only the words of known messages, names, numbers and paths, and what the operating system, Python, etcd or a backup tool wrote.
    Strict,
}

/// A message taken apart, with the messages that it quotes. It still has its secrets.
#[derive(Clone, Default)]
pub(crate) struct MessageParts {
    pieces: Vec<Piece>,
    /// Each field with its pieces, those of the outer message first.
    fields: Vec<(&'static str, Range<usize>)>,
    /// The ids of the named events in it, the outer one first.
    pub ids: Vec<&'static str>,
    /// What is masked of its commands and of a client's fields.
    withheld: Vec<Withheld>,
}

#[derive(Clone)]
enum Piece {
    Literal(&'static str),
    /// A field whose type shows that it is harmless, or that is masked already.
    Shown(String),
    /// Free text.
    Free(Author, String),
}

/// The secrets of the configurations in the input, which are masked wherever they stand.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct KnownSecrets(BTreeSet<String>);

/// Masks the messages of one input.
#[derive(Clone, Default)]
pub struct Masker {
    /// The words that are shown whoever wrote them.
    pub vocabulary: Vocabulary,
    /// The texts that are hidden whoever wrote them.
    pub secrets: KnownSecrets,
    redaction: Redaction,
}

impl MessageParts {
    /// Takes a line apart: its message, its details and its exceptions, in this order.
    pub fn of_line(line: &Line, message: Option<&KnownMessage>) -> Vec<Self> {
        let mut own = Self::default();
        match message {
            Some(message) => own.add_message(message, Author::Unknown, 0),
            None => own.add_text(&line.text, Author::of_line(line), 0),
        }
        let details = line.details.iter().map(|text| {
            let masked = (line.program == Some(Program::Postgres)).then(|| without_quotation(text)).flatten();
            Self::of_text(masked.as_ref().unwrap_or(text), Author::of_details(line))
        });
        let exceptions = line.exceptions.iter().map(|text| Self::of_exception(text));
        [own].into_iter().chain(details).chain(exceptions).collect()
    }

    fn of_text(text: &str, author: Author) -> Self {
        let mut parts = Self::default();
        parts.add_text(text, author, 0);
        parts
    }

    /// The class of an exception is no secret, and often says most.
    fn of_exception(text: &str) -> Self {
        let (class, message) = text.split_at(text.find([':', ' ']).unwrap_or(text.len()));
        if !class.contains('.') && !class.ends_with("Error") && !class.ends_with("Exception") {
            return Self::of_text(text, Author::Unknown);
        }
        let mut parts = Self { pieces: vec![Piece::Shown(class.to_owned())], ..Self::default() };
        // The class can be a part of a mark, as in `InvalidToken: …`.
        let marked = prose::mask_marked(text);
        parts.add_text(marked.strip_prefix(class).unwrap_or(message), Author::of_exception(class), 0);
        parts
    }

    /// `outer` is the author of the text that quotes the message.
    fn add_message(&mut self, message: &KnownMessage, outer: Author, depth: usize) {
        let (entry, definition) = (message.entry, message.definition());
        let or_outer = |author: Author| if author == Author::Unknown { outer } else { author };
        let is_of_client = definition.is_some_and(|definition| definition.class == EventClass::Client);
        let is_about_hba = definition.is_some_and(|definition| definition.id == "postgres.hba_line_invalid");
        self.ids.extend(definition.map(|definition| definition.id));
        self.pieces.push(Piece::Literal(entry.wording.start));
        let first_field = self.fields.len();
        self.fields.extend(message.fields().map(|(blank, _)| (blank.name, 0..0)));
        for (((blank, text), before), index) in message.fields().zip(entry.wording.literals()).zip(first_field..) {
            let start = self.pieces.len();
            if is_of_client && is_from_statement(message, before, blank, text) {
                self.add_masked(Content::Hidden, before, text);
            } else if blank.kind == FieldType::Command {
                self.add_masked(Content::Command, before, text);
            } else if is_about_hba && blank.kind == FieldType::Text && secrets::is_like_hba_keyword(text) {
                self.pieces.push(Piece::Shown(text.to_owned()));
            } else if let Some(shown) = shown_field(blank, text, message.field("parameter")) {
                self.pieces.push(Piece::Shown(shown));
            } else {
                // All of an unknown message is readable, including the fields of a message that it quotes.
                let author = Author::of_field(entry, before, blank);
                self.add_text(text, if outer == Author::Program { or_outer(author) } else { author }, depth + 1);
            }
            self.fields[index].1 = start..self.pieces.len();
            self.pieces.push(Piece::Literal(blank.after));
        }
        self.add_text(message.rest(), or_outer(Author::of_rest(entry)), depth + 1);
    }

    /// Of a command, as in a configuration, the names of variables and options are left. They can be parts of a secret, so only known ones are shown.
    fn add_masked(&mut self, content: Content, before: &str, text: &str) {
        let (hidden, with_context) = (secrets::hidden(content, text), [before, text].concat());
        self.pieces.push(Piece::Free(Author::Unknown, secrets::shown(text, &hidden)));
        let moved = hidden.into_iter().map(|part| before.len() + part.start..before.len() + part.end);
        self.withheld.extend(moved.map(|part| Withheld::at(&with_context, part)));
    }

    /// A quoted message begins the text, or follows a colon.
    fn add_text(&mut self, text: &str, author: Author, depth: usize) {
        const MAX_STARTS: usize = 8;
        if text.is_empty() {
            return;
        }
        let text = prose::mask_marked(text);
        let starts = std::iter::once(0).chain(text.match_indices(": ").map(|(at, _)| at + 2));
        let mut starts = starts
            .take(if depth < MAX_NESTING { MAX_STARTS } else { 0 })
            .map(|at| text.len() - text[at..].trim_start_matches([' ', '\'', '"']).len());
        let quoted = starts.find_map(|at| Some((at, KnownMessage::find(&text[at..], Writer::Quoted)?)));
        let passages = author.passages(&text[..quoted.as_ref().map_or(text.len(), |(at, _)| *at)]);
        self.pieces.extend(passages.iter().map(|(author, text)| Piece::Free(*author, (*text).to_owned())));
        if let Some((_, message)) = quoted {
            self.add_message(&message, passages.last().map_or(author, |(author, _)| *author), depth);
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

impl KnownSecrets {
    /// Adds the secrets of a configuration whose values are masked already.
    pub fn add_of(&mut self, document: &Node) {
        const MIN_BYTES: usize = 4;
        let entries = document.as_mapping().into_iter().flat_map(|mapping| &mapping.entries);
        for entry in entries {
            if matches!(entry.value.value, Value::Secret(_)) && entry.key.as_str().is_some_and(secrets::is_secret_key) {
                let secret = python::exposed(&entry.value.value);
                // To mask a password such as `postgres` everywhere would give it away.
                let is_user = document.get("username").and_then(Node::as_str) == Some(secret.as_str());
                if MIN_BYTES <= secret.len() && !is_user && !Vocabulary::is_word(&secret) {
                    self.0.insert(secret);
                }
            }
            self.add_of(&entry.value);
        }
    }

    /// Where they stand in a text.
    pub(super) fn places(&self, text: &str) -> Vec<Range<usize>> {
        let found = self.0.iter().flat_map(|secret| text.match_indices(secret.as_str()));
        found.map(|(at, secret)| at..at + secret.len()).collect()
    }
}

impl std::fmt::Debug for KnownSecrets {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "KnownSecrets({})", self.0.len())
    }
}

impl Masker {
    /// Begins with no names and no secrets.
    pub fn new(redaction: Redaction) -> Self {
        Self { redaction, ..Self::default() }
    }

    /// Adds the names in a message to the words that are shown.
    pub(crate) fn learn(&mut self, parts: &MessageParts) {
        for piece in &parts.pieces {
            match piece {
                Piece::Shown(text) => self.vocabulary.add(text),
                Piece::Free(_, text) => self.vocabulary.add_named(&prose::mask(text)),
                Piece::Literal(_) => {}
            }
        }
    }

    /// Adds all words that are shown of a message, so that they also stay in the line as it was written.
    pub(super) fn learn_words(&mut self, parts: &MessageParts) {
        self.learn(parts);
        for piece in &parts.pieces {
            if let Piece::Free(author @ (Author::System | Author::Library), text) = piece {
                let shown = self.show_text(*author, text);
                self.vocabulary.add(&shown);
            }
        }
    }

    /// What a line must not show of a message, although it may consist of known words and numbers.
    pub(super) fn withheld(&self, parts: &MessageParts) -> Vec<Withheld> {
        let mut withheld = parts.withheld.clone();
        for piece in &parts.pieces {
            if let Piece::Free(_, text) = piece {
                let arguments = self.arguments(Author::Unknown, text);
                withheld.extend(arguments.into_iter().map(|part| Withheld::at(text, part)));
            }
        }
        withheld
    }

    /// The message and its fields as they are shown.
    pub(crate) fn show(&self, parts: &MessageParts) -> (String, Vec<(&'static str, String)>) {
        let piece = |piece: &Piece| match piece {
            Piece::Literal(text) => (*text).to_owned(),
            Piece::Shown(text) => hide(text, self.secrets.places(text)),
            Piece::Free(author, text) => self.show_text(*author, text),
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

    /// What is shown of a free text. Whoever wrote it, that excludes credentials and the arguments of commands.
    pub(super) fn show_text(&self, author: Author, text: &str) -> String {
        json::masked(text, &|text| {
            let text = hide(text, [self.secrets.places(text), self.arguments(author, text)].concat());
            match author {
                Author::Person => prose::mask_sentences(&hide(&text, secrets::url_parameters(&text))),
                Author::System => prose::mask(&hide(&text, secrets::url_parameters(&text))),
                Author::Library => self.with_known_values(&prose::mask(&text)),
                Author::Program if self.redaction == Redaction::Standard => prose::mask(&text),
                Author::Program | Author::Unknown => self.vocabulary.known(&prose::mask(&text)),
            }
        })
    }

    /// Where a text has arguments of commands. Words that may as well belong to its sentence are left if they are known, or a person's.
    fn arguments(&self, author: Author, text: &str) -> Vec<Range<usize>> {
        let is_of_sentence = |word: &str| author == Author::Person || self.vocabulary.has_words(word);
        let mut arguments = invocation::arguments(text);
        if !arguments.is_empty() {
            // A script often writes ssh's reason right behind the command.
            let reasons = ssh::places(text);
            arguments.retain(|it| !reasons.iter().any(|reason| is_word_of(reason, &it.range, text)));
        }
        let arguments = arguments.into_iter();
        arguments.filter(|it| it.is_certain || !is_of_sentence(&text[it.range.clone()])).map(|it| it.range).collect()
    }

    /// A library's message with its sentences, and with known words only of the values in them.
    fn with_known_values(&self, text: &str) -> String {
        let (mut shown, mut at) = (String::with_capacity(text.len()), 0);
        for value in sentences::values(text) {
            shown += &text[at..value.start];
            shown += &self.vocabulary.known(&text[value.clone()]);
            at = value.end;
        }
        shown + &text[at..]
    }
}

/// Whether a word lies in a sentence, apart from the full stop behind it.
fn is_word_of(sentence: &Range<usize>, word: &Range<usize>, text: &str) -> bool {
    sentence.contains(&word.start) && word.start + text[word.clone()].trim_end_matches('.').len() <= sentence.end
}

pub(super) fn hide(text: &str, parts: Vec<Range<usize>>) -> String {
    secrets::shown(text, &secrets::merged(parts))
}
