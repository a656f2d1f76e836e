//! Finds the catalogue's entry for a message. `diagnose`, `explain` and captures all use this one matcher.

use std::borrow::Cow;

use patrolint_formats::log::{Line, Program};

use crate::message::catalogue::{
    Catalogue, CatalogueEntry, EntryOrigin, EventClass, EventDefinition, NAMED, RECORDED, TRANSLATED,
};
use crate::message::functions::is_raised_by_function;
use crate::message::wording::{Blank, FieldType, Filling};

/// Of a message so much is matched, in bytes.
const MAX_MESSAGE_BYTES: usize = 64 << 10;

/// So many messages can be quoted inside each other.
pub(super) const MAX_NESTING: usize = 4;

/// What is known of the writer of a text. The less that is, the more literal words a match needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Writer {
    /// The form of the line shows the program.
    Program(Program),
    /// Some program: the line has a time or a level.
    AnyProgram,
    /// The text is quoted in another message.
    Quoted,
    /// A program or a person.
    Anybody,
}

/// A message that a catalogue knows.
#[derive(Clone, Debug)]
pub struct KnownMessage {
    /// Its wording, in English.
    pub entry: &'static CatalogueEntry,
    /// The message in English, with single blanks.
    pub text: String,
    /// The translation in which it was written.
    pub(crate) translation: Option<&'static CatalogueEntry>,
    /// Whether Patroni wrote `PAUSE: ` before it.
    pub(crate) is_paused: bool,
    filling: Filling,
}

impl Writer {
    /// What the head of a line shows.
    pub(crate) fn of(line: &Line) -> Self {
        match line.program {
            Some(program) => Self::Program(program),
            None if line.has_patroni_format || line.frame.is_some() => Self::Program(Program::Patroni),
            None if line.supplement.is_some() => Self::Program(Program::Postgres),
            None if line.is_logged() => Self::AnyProgram,
            None => Self::Anybody,
        }
    }

    fn can_write(self, entry: &CatalogueEntry) -> bool {
        if matches!(self, Self::Program(program) if program != Program::Patroni) {
            return self == Self::Program(entry.program);
        }
        let wording = &entry.wording;
        let starts_with_free_text =
            wording.start.is_empty() && wording.blanks.first().is_some_and(|blank| blank.kind == FieldType::Text);
        let is_errno = matches!(entry.origin, EntryOrigin::Recorded { level: "errno", .. });
        match self {
            Self::Program(_) => matches!(entry.program, Program::Patroni | Program::Patronictl),
            // Patroni logs the name of the function that failed.
            Self::AnyProgram
                if entry.program == Program::Patroni && wording.start.trim_end_matches('.').contains(['_', '.']) =>
            {
                true
            }
            Self::AnyProgram => {
                !is_errno
                    && if starts_with_free_text { 2 + usize::from(entry.program != Program::Patroni) } else { 2 }
                        <= wording.words
            }
            Self::Quoted => !starts_with_free_text && (3 <= wording.words || is_errno),
            Self::Anybody => {
                let is_routine = entry.definition().is_some_and(|it| it.class == EventClass::Routine);
                !starts_with_free_text && !is_errno && (3 <= wording.words || is_routine && 2 <= wording.words)
            }
        }
    }

    /// A person can begin a sentence with the words of a short message.
    fn can_add_to(self, entry: &CatalogueEntry) -> bool {
        self != Self::Anybody || 5 <= entry.wording.words
    }
}

impl KnownMessage {
    /// Finds the message that a text is from its first character on. A part of a sentence never matches.
    pub fn find(text: &str, writer: Writer) -> Option<Self> {
        Self::find_nested(text, writer, 0)
    }

    /// The same for the message of a line. Fields of `log.format` that look like words can be left before it.
    pub fn of_line(line: &Line) -> Option<Self> {
        const MAX_SKIPPED_WORDS: usize = 3;
        if is_raised_by_function(line) {
            return None;
        }
        let writer = Writer::of(line);
        let text = line.text.strip_prefix("Error: ").filter(|_| line.level.is_none()).unwrap_or(&line.text);
        // Under syslog the servers of a DCS write their logger, and no level.
        let after_logger = || {
            text.split_once(": ")
                .filter(|(logger, _)| !logger.contains(' ') && line.program.is_some_and(Program::is_dcs))
        };
        let found = Self::find(text, writer).or_else(|| Self::find(after_logger()?.1, writer));
        found.or_else(|| {
            (writer == Writer::AnyProgram && line.level.is_some()).then_some(())?;
            let starts = text.match_indices(' ').take(MAX_SKIPPED_WORDS).map(|(at, _)| &text[at + 1..]);
            let mut found = starts.filter_map(|text| Self::find(text, Writer::Program(Program::Patroni)));
            found.find(|message| 3 <= message.entry.wording.words && message.rest().is_empty())
        })
    }

    /// The event, if a catalogue names it.
    pub fn definition(&self) -> Option<&'static EventDefinition> {
        self.entry.definition()
    }

    /// Each blank with what stands in its place, secrets included.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&'static Blank, &str)> {
        self.entry
            .wording
            .blanks
            .iter()
            .zip(&self.filling.fields)
            .map(|(blank, field)| (blank, &self.text[field.clone()]))
    }

    /// The first field of this name, secrets included.
    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields().find(|(blank, _)| blank.name == name).map(|(_, text)| text)
    }

    /// What follows the message in the text.
    pub fn rest(&self) -> &str {
        &self.text[self.filling.end..]
    }

    /// Whether it is a line of Patroni that has lost its end or a name, and would be taken for another message.
    pub(crate) fn is_cut(&self) -> bool {
        let Some(definition) = self.definition() else { return false };
        let is_lost = |name: &str| matches!(name, "" | "None") || name.contains(['?', char::REPLACEMENT_CHARACTER]);
        match definition.id {
            // These two wordings are also the beginnings of the other results of a loop.
            "patroni.no_action" => self.rest().starts_with('.'),
            "patroni.paused_without_leader" => self.rest().starts_with(',') || !self.is_paused,
            // These two are the beginnings of a success, and of a change that waits for a restart.
            "patroni.request_dropped" => self.rest().starts_with(" after"),
            "patroni.parameter_changed" => self.rest().starts_with(" (") || self.text.contains(" (restart"),
            "patroni.lock_owner" => self.field("self").is_some_and(is_lost),
            _ => definition.class == EventClass::State && self.fields().any(|(_, name)| is_lost(name)),
        }
    }

    /// Whether a sentence follows the whole message. That is a line of its own which looked like the rest of a wrapped one.
    pub(crate) fn has_text_after_end(&self) -> bool {
        /// A field of `log.format` is shorter, or has signs around it.
        const MIN_BYTES: usize = 20;
        let rest = self.rest().trim_start();
        let is_text = MIN_BYTES <= rest.len() && rest.starts_with(char::is_alphabetic) && !rest.contains('=');
        // The name of a message can be given to its beginning, so only the source shows where it ends.
        let is_whole =
            |entry: &CatalogueEntry| entry.wording.fill(&self.text).is_some_and(|it| it.end == self.filling.end);
        is_text
            && self.entry.program == Program::Patroni
            && (self.definition().is_some_and(|it| it.class == EventClass::State) || self.recorded().any(is_whole))
    }

    /// The same message as it was recorded from the source, with its place there.
    pub fn recorded(&self) -> impl Iterator<Item = &'static CatalogueEntry> {
        let is_wanted = |entry: &CatalogueEntry| Writer::Program(self.entry.program).can_write(entry);
        let all = RECORDED
            .beginning_like(&self.text)
            .filter(|entry| is_wanted(entry))
            .chain(RECORDED.within(&self.text, 0, is_wanted));
        let fitting: Vec<&CatalogueEntry> = all.filter(|entry| entry.wording.fill(&self.text).is_some()).collect();
        let most = fitting.iter().map(|entry| entry.wording.literal_bytes).max();
        fitting.into_iter().filter(move |entry| Some(entry.wording.literal_bytes) == most)
    }

    fn find_nested(text: &str, writer: Writer, depth: usize) -> Option<Self> {
        let text = single_blanks(&text[..text.floor_char_boundary(MAX_MESSAGE_BYTES)]);
        let (is_paused, text) = text.strip_prefix("PAUSE: ").map_or((false, &*text), |text| (true, text));
        let known = |(entry, filling)| Self { entry, text: text.to_owned(), translation: None, is_paused, filling };
        if let Some(found) = in_english(text, writer) {
            return Some(known(found));
        }
        // A pager marks a line that is wider than the terminal.
        if let Some(start) = text.strip_suffix(['>', '…']).filter(|_| !text.contains('<')) {
            return cut_off(start.trim_end(), writer).map(known);
        }
        let may_be_translated = writer == Writer::Program(Program::Postgres)
            || 0 < depth
            || writer == Writer::AnyProgram && !text.is_ascii();
        let (translation, filling) = best(may_be_translated.then(|| &*TRANSLATED)?, text, writer)?;
        let english = translated(translation, text, &filling, depth)?;
        let (entry, filling) = in_english(&english, Writer::Program(Program::Postgres))?;
        Some(Self { entry, text: english, translation: Some(translation), is_paused, filling })
    }
}

type Candidate = (&'static CatalogueEntry, Filling);

/// A named wording wins, unless it covers only the beginning of a longer recorded one.
fn in_english(text: &str, writer: Writer) -> Option<Candidate> {
    let named = best(&NAMED, text, writer);
    if named.as_ref().is_some_and(|(_, filling)| filling.end == text.len()) {
        return named;
    }
    let least_bytes = named.as_ref().map_or(0, |(entry, _)| entry.wording.literal_bytes);
    best(&RECORDED, text, writer).filter(|(entry, _)| least_bytes < entry.wording.literal_bytes).or(named)
}

/// The matching wording with the most literal text.
fn best(catalogue: &'static Catalogue, text: &str, writer: Writer) -> Option<Candidate> {
    let rank =
        |(entry, filling): &Candidate| (entry.wording.literal_bytes, filling.end, entry.program == Program::Patroni);
    let fill = |entry: &'static CatalogueEntry| {
        let filling =
            entry.wording.fill(text).filter(|filling| filling.end == text.len() || writer.can_add_to(entry))?;
        Some((entry, filling))
    };
    let by_start =
        catalogue.beginning_like(text).filter(|entry| writer.can_write(entry)).filter_map(fill).max_by_key(rank);
    // Most lines of a busy server are routine, and what they quote is no message.
    let is_routine = |entry: &CatalogueEntry| entry.definition().is_some_and(|it| it.class == EventClass::Routine);
    if by_start.as_ref().is_some_and(|(entry, filling)| {
        filling.end == text.len() && entry.program == Program::Postgres && is_routine(entry)
    }) {
        return by_start;
    }
    let least_bytes = by_start.as_ref().map_or(0, |(entry, _)| entry.wording.literal_bytes);
    // Without a literal start, only a match of the whole text shows that it is this sentence.
    let others = catalogue.within(text, least_bytes, |entry| writer.can_write(entry)).filter_map(fill);
    others
        .filter(|(entry, filling)| filling.end == text.len() || 4 <= entry.wording.words)
        .max_by_key(rank)
        .or(by_start)
}

/// The only event that a text without its end can be.
fn cut_off(text: &str, writer: Writer) -> Option<Candidate> {
    let mut fitting = NAMED
        .entries
        .iter()
        .filter(|entry| writer.can_write(entry))
        .filter_map(|entry| Some((entry, entry.wording.fill_cut(text)?)));
    let first = fitting.next()?;
    let id = |entry: &'static CatalogueEntry| entry.definition().map(|it| it.id);
    fitting.all(|(entry, _)| id(entry) == id(first.0)).then_some(first)
}

/// The English message with the fields of a translated one.
fn translated(translation: &CatalogueEntry, text: &str, filling: &Filling, depth: usize) -> Option<String> {
    let EntryOrigin::Translated { line, .. } = translation.origin else { return None };
    let wording = &RECORDED.entries.get(line.checked_sub(1)?)?.wording;
    let mut english = wording.start.to_owned();
    for (blank, number) in wording.blanks.iter().zip(1..) {
        let at = translation.wording.blanks.iter().position(|it| it.name.parse() == Ok(number));
        // French has blanks inside of its quotes.
        let field = at.map_or("", |at| text[filling.fields[at].clone()].trim());
        let quoted = (blank.kind == FieldType::Text && depth < MAX_NESTING)
            .then(|| quoted_in_english(field, depth + 1))
            .flatten();
        english.extend([quoted.as_deref().unwrap_or(field), blank.after]);
    }
    Some(english + &text[filling.end..])
}

/// A translated message that another one quotes, perhaps behind a level.
fn quoted_in_english(text: &str, depth: usize) -> Option<String> {
    let writer = Writer::Program(Program::Postgres);
    let after_level =
        || text.split_once(": ").filter(|(level, _)| !level.trim().contains(' ')).map(|(_, message)| message);
    KnownMessage::find_nested(text, writer, depth)
        .or_else(|| KnownMessage::find_nested(after_level()?, writer, depth))
        .map(|message| message.text)
}

fn single_blanks(text: &str) -> Cow<'_, str> {
    let text = text.trim();
    if text.contains("  ") || memchr::memchr2(b'\t', b'\n', text.as_bytes()).is_some() {
        return Cow::Owned(text.split_ascii_whitespace().collect::<Vec<_>>().join(" "));
    }
    Cow::Borrowed(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(text: &str, writer: Writer) -> Option<&'static str> {
        Some(KnownMessage::find(text, writer)?.definition()?.id)
    }

    #[test]
    fn every_named_wording_matches_its_own_event() {
        let sample = |entry: &CatalogueEntry| {
            entry.wording.blanks.iter().fold(entry.wording.start.to_owned(), |text, it| text + "7" + it.after)
        };
        let is_missed = |entry: &&CatalogueEntry| {
            id(&sample(entry), Writer::Program(entry.program)) != entry.definition().map(|it| it.id)
        };
        let missed: Vec<&str> = NAMED.entries.iter().filter(is_missed).map(|entry| entry.wording.source).collect();
        assert!(missed.is_empty(), "{missed:#?}");
    }

    #[test]
    fn every_message_of_patroni_is_still_known_in_a_capture() {
        use crate::message::vocabulary::Vocabulary;

        let is_lost = |entry: &&CatalogueEntry| {
            let value = |blank: &Blank| if blank.name == "parameter" { "archive_command" } else { "7" };
            let blanks = entry.wording.blanks.iter();
            let text = blanks.fold(entry.wording.start.to_owned(), |text, it| text + value(it) + it.after);
            let event = |text: &str| {
                KnownMessage::find(text, Writer::Program(entry.program)).map(|it| it.definition().map(|it| it.id))
            };
            event(&Vocabulary::default().redacted(&text)) != event(&text)
        };
        let entries = NAMED.entries.iter().chain(&RECORDED.entries).filter(|entry| entry.program == Program::Patroni);
        // The catalogue names each form of a message such as `{}ed over`.
        let entries =
            entries.filter(|entry| !entry.wording.blanks.iter().any(|it| it.after.starts_with(char::is_lowercase)));
        let lost: Vec<&str> = entries.filter(is_lost).map(|entry| entry.wording.source).collect();
        assert!(lost.is_empty(), "{lost:#?}");
    }

    #[test]
    fn a_part_of_a_sentence_does_not_match() {
        assert_ne!(
            id("could not create directory \"/srv/pg\": Permission denied", Writer::AnyProgram),
            id("Permission denied", Writer::AnyProgram)
        );
        for text in [
            "Permission denied",
            "the upgrade is in progress",
            "we saw Leader key released twice",
            "Leader key released too early",
        ] {
            assert!(KnownMessage::find(text, Writer::Anybody).is_none(), "{text}");
        }
    }

    #[test]
    fn a_translation_becomes_english() {
        let found = KnownMessage::find(
            "Passwort-Authentifizierung für Benutzer »alice« fehlgeschlagen",
            Writer::Program(Program::Postgres),
        );
        let found = found.expect("PostgreSQL writes it");
        assert_eq!(
            (found.text.as_str(), found.field("user")),
            ("password authentication failed for user \"alice\"", Some("alice"))
        );
    }

    /// Their translations belong to glibc and are under the LGPL.
    #[test]
    fn errors_of_the_operating_system_have_no_translations() {
        for entry in &TRANSLATED.entries {
            let EntryOrigin::Translated { line, language } = entry.origin else { continue };
            let is_errno = matches!(RECORDED.entries[line - 1].origin, EntryOrigin::Recorded { level: "errno", .. });
            assert!(!is_errno, "{language}: {line}");
        }
    }
}
