//! A message and its repetitions while logs are read. It still has its secrets.

use std::hash::{DefaultHasher, Hash, Hasher};

use smol_str::SmolStr;

use patrolint_formats::log::{Line, LogLevel, Program, Stamp, StreamStart, logical_start};

use crate::message::application::masked_message;
use crate::message::catalogue::{EntryOrigin, EventClass};
use crate::message::functions::is_in_function;
use crate::message::matcher::KnownMessage;
use crate::message::wording::FieldType;
use crate::timeline::Place;
use crate::unknown_lines::{has_failure_mark, has_failure_word};

/// Of a message, a detail or an exception so much is kept, in bytes.
const MAX_TEXT_BYTES: usize = 2_000;

/// The key of statements that took long. They are folded apart from the others, because they show for how long commits waited.
pub const SLOW_STATEMENT: u64 = 1;
const SLOW_MILLISECONDS: f64 = 10_000.0;

/// The keys of the start and the end of a backup. They are never folded, because only their order shows which backup worked.
pub(crate) const BACKUP_KEYS: [u64; 3] = [2, 3, 4];
const BACKUP_IDS: [&str; 3] =
    ["pgbackrest.command_started", "pgbackrest.command_completed", "pgbackrest.command_failed"];

/// The key of the lines in Patroni's format that are unknown or cut off, and no warnings or errors.
pub const UNKNOWN_INFO: u64 = 5;
/// The key of the end of the WAL if a standby meets it at the same position as last time.
pub const SAME_END_OF_WAL: u64 = 6;

/// A message with its repetitions.
#[derive(Clone)]
pub(crate) struct Run {
    /// The first occurrence.
    pub line: Line,
    pub message: Option<KnownMessage>,
    pub kind: Kind,
    pub file: usize,
    /// Indexes into the streams and the clocks of its file, and later of all files. A time with a zone needs no clock.
    pub stream: usize,
    pub clock: Option<usize>,
    pub time: Option<Stamp>,
    pub until: Option<Stamp>,
    /// See [`LogEvent::max_delay_micros`](crate::timeline::LogEvent).
    pub max_delay_micros: i64,
    pub count: usize,
    pub member: Option<SmolStr>,
}

/// What decides how a message is folded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Kind {
    pub id: Option<&'static str>,
    pub class: EventClass,
    /// Equal for messages that differ only in numbers, such as pids and WAL positions.
    pub key: u64,
}

impl Run {
    /// A run of one moment that counts no line yet.
    pub(crate) fn new(line: Line, kind: Kind, stream: usize, time: Option<Stamp>, clock: Option<usize>) -> Self {
        Self {
            line,
            message: None,
            kind,
            file: 0,
            stream,
            clock,
            time,
            until: time,
            max_delay_micros: 0,
            count: 0,
            member: None,
        }
    }

    pub(crate) fn place(&self) -> Place {
        Place { file: self.file, line: self.line.number }
    }

    pub(crate) fn is(&self, id: &str) -> bool {
        self.kind.id == Some(id)
    }

    pub(crate) fn is_refusal(&self) -> bool {
        self.kind.class == EventClass::Routine && self.line.level == Some(LogLevel::Fatal)
            || self.is("postgres.read_only")
            || self.is("postgres.lock_not_available")
    }

    pub(crate) fn field(&self, name: &str) -> Option<&str> {
        self.message.as_ref()?.field(name)
    }

    pub(crate) fn program(&self) -> Option<Program> {
        self.line.program.or(self.message.as_ref().map(|message| message.entry.program))
    }

    /// Changes both of its times.
    pub(crate) fn retime(&mut self, change: impl Fn(Stamp) -> Stamp) {
        (self.time, self.until) = (self.time.map(&change), self.until.map(&change));
    }

    /// Drops the repetitions after a time, as if they were evenly spaced. Returns whether any line is left.
    pub(crate) fn cut_at(&mut self, end: Stamp) -> bool {
        let (Some(first), Some(last)) = (self.time, self.until) else { return true };
        let kept = end.micros() - first.micros();
        if 0 <= kept && end.micros() < last.micros() {
            let interval = ((last.micros() - first.micros()) / (self.count as i64 - 1).max(1)).max(1);
            let repetitions = kept / interval;
            (self.count, self.until) = (1 + repetitions as usize, Some(first.shifted(repetitions * interval)));
        }
        0 <= kept
    }

    /// About how much memory it takes.
    pub(crate) fn bytes(&self) -> usize {
        let Line { text, details, exceptions, .. } = &self.line;
        let texts = details.iter().chain(exceptions).chain([text]).chain(self.message.as_ref().map(|it| &it.text));
        // An event is made of it in the end, with copies of its fields.
        size_of::<Self>() + 3 * texts.map(String::len).sum::<usize>()
    }
}

impl Kind {
    /// A line of Patroni that only shows that it runs.
    pub(crate) const UNREADABLE: Self = Self { id: None, class: EventClass::Routine, key: UNKNOWN_INFO };

    /// `None`: the line says nothing that a diagnosis needs.
    pub(crate) fn of(line: &Line, message: Option<&KnownMessage>) -> Option<Self> {
        let definition = message.and_then(KnownMessage::definition);
        let class = definition.map(|it| it.class).or_else(|| class_by_level(line, message))?;
        if definition.is_some_and(|it| it.id == "postgres.duration") && milliseconds(message) >= Some(SLOW_MILLISECONDS)
        {
            return Some(Self { id: Some("postgres.duration"), class, key: SLOW_STATEMENT });
        }
        if let Some(step) = BACKUP_IDS.iter().position(|id| definition.is_some_and(|it| it.id == *id))
            && message.and_then(|it| it.field("action")) == Some("backup")
        {
            return Some(Self { id: Some(BACKUP_IDS[step]), class, key: BACKUP_KEYS[step] });
        }
        let mut hasher = DefaultHasher::new();
        // The names of two standbys often differ only in a digit.
        line.details.first().and_then(|it| StreamStart::read(it)).inspect(|it| it.hash(&mut hasher));
        line.details.first().and_then(|it| logical_start(it)).inspect(|_| true.hash(&mut hasher));
        (line.program, class, message.map(|it| (it.entry.wording.source, it.is_paused))).hash(&mut hasher);
        message.and_then(followed_timeline).inspect(|it| it.hash(&mut hasher));
        // An application and a busy server write these with ever new names.
        if !matches!(class, EventClass::Routine | EventClass::Client) {
            for (blank, text) in message.into_iter().flat_map(KnownMessage::fields) {
                match blank.kind {
                    FieldType::Member | FieldType::Members | FieldType::Name | FieldType::Value | FieldType::Url => {
                        text.hash(&mut hasher)
                    }
                    FieldType::Host => text.rsplit_once(':').map_or(text, |(host, _)| host).hash(&mut hasher),
                    FieldType::Secret => {}
                    _ => hash_words(text, &mut hasher),
                }
            }
            let rest = message.map_or(line.text.as_str(), KnownMessage::rest);
            let others = line.details.first().into_iter().chain(line.exceptions.last());
            others.map(String::as_str).chain([rest]).for_each(|text| hash_words(text, &mut hasher));
        } else if message.is_none() {
            masked_message(line, None).hash(&mut hasher);
        }
        Some(Self { id: definition.map(|it| it.id), class, key: hasher.finish() })
    }

    /// The kind of a line in Patroni's format that has no other.
    pub(crate) fn of_unknown(line: &Line) -> Option<Self> {
        (line.has_patroni_format && line.level == Some(LogLevel::Info)).then_some(Self::UNREADABLE)
    }
}

/// The timeline that a replica switches to. Each one stands for another promotion, so such lines are folded apart.
pub(crate) fn followed_timeline(message: &KnownMessage) -> Option<&str> {
    let is_followed = matches!(message.definition()?.id, "postgres.timeline_followed" | "patroni.primary_timeline");
    is_followed.then(|| message.field("timeline"))?
}

/// How long a logged statement took.
pub(crate) fn milliseconds(message: Option<&KnownMessage>) -> Option<f64> {
    message?.field("duration")?.parse().ok()
}

/// The class of a message that no catalogue names.
fn class_by_level(line: &Line, message: Option<&KnownMessage>) -> Option<EventClass> {
    let recorded = message.and_then(|message| match message.entry.origin {
        EntryOrigin::Recorded { level, .. } => LogLevel::named(level),
        _ => None,
    });
    match line.level.or(recorded) {
        Some(_) if message.is_none() && is_in_function(line) => Some(EventClass::Client),
        // The messages of SQL statements are not recorded.
        Some(LogLevel::Error) if line.has_statement && message.is_none() => Some(EventClass::Client),
        Some(LogLevel::Error | LogLevel::Fatal | LogLevel::Panic) => Some(EventClass::Failure),
        Some(LogLevel::Warning) if message.is_none() && has_failure_word(&line.text) => Some(EventClass::Failure),
        Some(LogLevel::Warning) if message.is_none() && line.text.contains(" unexpected ") => Some(EventClass::Failure),
        Some(LogLevel::Warning) => Some(EventClass::Notice),
        Some(LogLevel::Debug) => None,
        // PostgreSQL reports many failures at the level LOG.
        _ if message.is_some_and(|it| it.entry.program == Program::Postgres && it.text.starts_with("could not ")) => {
            Some(EventClass::Failure)
        }
        _ if message.is_some() => Some(EventClass::Routine),
        None if line.is_logged() && !line.text.starts_with([' ', '\t']) && has_failure_word(&line.text) => {
            Some(EventClass::Failure)
        }
        None if line.text.contains("Warning: ") && line.text.contains(".py:") => Some(EventClass::Notice),
        _ => has_failure_mark(&line.text).then_some(EventClass::Failure),
    }
}

/// Hashes the words without digits, which leaves out numbers, addresses and ids.
fn hash_words(text: &str, hasher: &mut DefaultHasher) {
    let words = text.as_bytes()[..text.len().min(MAX_TEXT_BYTES)]
        .split(|byte| byte.is_ascii() && !byte.is_ascii_alphanumeric());
    let is_number =
        |word: &[u8]| word.iter().any(u8::is_ascii_digit) || word.iter().all(|it| matches!(it, b'A'..=b'F'));
    words.filter(|word| !is_number(word)).for_each(|word| hasher.write(word));
}

/// The first words of a text, as far as it is kept: a part of a word could lack what marks it as a secret.
pub fn cut(text: &str) -> String {
    let start = &text[..text.floor_char_boundary(MAX_TEXT_BYTES)];
    if start.len() == text.len() { start } else { start.rsplit_once(' ').map_or("…", |(words, _)| words) }.to_owned()
}
