//! The timeline: the events of all logs in one order, with their repetitions folded and their secrets masked.

use patrolint_formats::log::stamp::SECOND;
use patrolint_formats::log::{LogLevel, Program, Stamp};
use patrolint_model::dcs_key::RawValue;

use crate::message::catalogue::EventClass;
use crate::message::reason::reason_in;
use crate::message::shown::{Key, Server, Shown, Step};
use crate::reported::Reported;
use crate::timing::Timing;

/// What the logs of all programs and members show, in order of time.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    /// The events, by the time of their first occurrence. Those of a file without any time come first.
    pub events: Vec<LogEvent>,
    /// What was inferred or assumed to bring the clocks into one order.
    pub clock_notes: Vec<ClockNote>,
    /// The timeouts of the cluster.
    pub timing: Timing,
}

/// A line of a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The index of the file in `Material::files`.
    pub file: usize,
    /// The line, from 1.
    pub line: usize,
}

/// One message, or a run of its repetitions.
#[derive(Clone, Debug, Default)]
pub struct LogEvent {
    /// Its id in the catalogues, such as `postgres.password_failed`; `None`: none names it.
    pub id: Option<&'static str>,
    /// The ids of the messages that it quotes, also in its details and exceptions.
    pub quoted_ids: Vec<&'static str>,
    /// Whether it matches a message of the program's source, with an id or without.
    pub is_known: bool,
    /// What it means for the cluster.
    pub class: EventClass,
    /// What it shows about its writer.
    pub shown: Shown,
    /// Its level, if the line has one.
    pub level: Option<LogLevel>,
    /// The program that wrote it; `None`: unknown.
    pub program: Option<Program>,
    /// The tool or the syslog identifier, such as `pg_rewind`.
    pub process: Option<String>,
    /// The process that wrote it.
    pub pid: Option<u32>,
    /// The member that wrote it; `None`: unknown.
    pub member: Option<String>,
    /// The host, pod or container that the log names.
    pub host: Option<String>,
    /// When it was first written, on the timeline's clock.
    pub time: Option<Stamp>,
    /// When it was last written.
    pub until: Option<Stamp>,
    /// Whether the line has no time, so that `time` is that of the line before it.
    pub is_time_borrowed: bool,
    /// How long after `until` it can have been written, because its last line has no time. `i64::MAX` if no time follows that line.
    /// It is 0 in Patroni's log, where the loops show the time.
    pub max_delay_micros: i64,
    /// How often it was written. If files overlap in part, it is at least this.
    pub count: usize,
    /// Where it was first written.
    pub place: Place,
    /// The message in English.
    pub text: String,
    /// The language in which it was written, if that is not English.
    pub language: Option<&'static str>,
    /// The fields of the message, and then those of the messages that it quotes.
    pub fields: Vec<(&'static str, String)>,
    /// DETAIL, HINT and CONTEXT.
    pub details: Vec<String>,
    /// The exceptions of its traceback, the root of the chain first.
    pub exceptions: Vec<String>,
    /// The innermost file and function of Patroni in its traceback.
    pub frame: Option<String>,
    /// The message, its details and its last exception as they were written, if a word of them is masked. Only conditions read them.
    pub unmasked: Option<Box<[RawValue; 3]>>,
    /// The innermost functions in its traceback. They are matched, and never shown.
    pub functions: Vec<smol_str::SmolStr>,
    /// Equal for messages that differ only in numbers.
    pub kind: u64,
    /// Equal for the events of one timeline whose messages, details and exceptions are the same.
    pub wording: Option<usize>,
    /// The response of a member that it quotes.
    pub reported: Option<Box<Reported>>,
    /// Whether Patroni wrote it while the cluster was paused.
    pub is_paused: bool,
    /// What it means, if that is written down.
    pub meaning: Option<&'static str>,
}

/// Something that a reader has to know about the times in a timeline. A `log` is a member or a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClockNote {
    /// The logs are in several time zones, so all times are shown in UTC.
    ShownInUtc,
    /// A log does not state its time zone, and it differs from that of another one.
    Zone {
        /// The log.
        log: String,
        /// What was added to its times.
        shift_seconds: i64,
        /// Whether events that another log has as well show it. Otherwise it is assumed.
        is_inferred: bool,
    },
    /// The clock of a log steps by an hour, as it does when daylight saving time begins or ends.
    DaylightSaving {
        /// The log.
        log: String,
        /// The first time after the step, as it is written.
        at: Stamp,
    },
    /// Changes of the leader show that the clock of a member is off. Its times are corrected.
    Skew {
        /// The member.
        member: String,
        /// The member whose clock is taken as right.
        reference: String,
        /// How far the clock is ahead, in milliseconds; negative if it is behind.
        ahead_ms: i64,
    },
    /// Two members log the same changes of the leader at times that no single correction explains.
    Contradiction {
        /// One member.
        member: String,
        /// The other one.
        reference: String,
    },
    /// No event links the clocks of these members to those of the others.
    Unlinked {
        /// The members.
        members: Vec<String>,
    },
    /// The dates of a file can be read with the day or with the month first.
    AmbiguousDates {
        /// The file.
        log: String,
        /// How they are read.
        is_day_first: bool,
    },
    /// A file has no times, so its lines have no order against those of other files.
    NoTimes {
        /// The file.
        log: String,
    },
}

impl Timeline {
    /// The last time in the logs, with its zone.
    pub fn last_stamp(&self) -> Option<Stamp> {
        self.events.iter().filter_map(|event| event.until.or(event.time)).max_by_key(|time| time.micros())
    }

    /// When the logs were read, on their own clock, in seconds since 1970. Without a zone, they can be compared only with their end.
    pub fn time_of_reading(&self, read_at: f64) -> f64 {
        self.last_stamp().filter(|end| end.offset_seconds().is_none()).map_or(read_at, Stamp::seconds)
    }

    /// The time of the last line, in microseconds since 1970.
    pub fn end(&self) -> i64 {
        self.events.iter().filter_map(LogEvent::last_micros).max().unwrap_or_default()
    }
}

impl LogEvent {
    /// When it was first and last written, in microseconds since 1970.
    pub fn span(&self) -> Option<(i64, i64)> {
        let first = self.time?.micros();
        Some((first, self.until.map_or(first, |last| last.micros().max(first))))
    }

    /// Whether it was first written at most so long after another line was. Without times, it can have been.
    pub fn is_within(&self, micros: i64, earlier: &Self) -> bool {
        self.time.zip(earlier.time).is_none_or(|(now, then)| now.micros() - then.micros() <= micros)
    }

    /// When it was last written, in microseconds since 1970.
    pub fn last_micros(&self) -> Option<i64> {
        self.span().map(|(_, last)| last)
    }

    /// The latest time at which it can have been written, in microseconds since 1970.
    pub fn latest_micros(&self) -> Option<i64> {
        Some(self.last_micros()?.saturating_add(self.max_delay_micros))
    }

    /// The name of the system's reason for this error, such as `no_space`.
    pub fn system_reason(&self) -> Option<&'static str> {
        match self.unmasked.as_deref() {
            _ if !self.is_error() => None,
            Some(texts) => texts.iter().find_map(|RawValue(text)| reason_in(text)),
            None => {
                [&self.text].into_iter().chain(&self.details).chain(self.exceptions.last()).find_map(|it| reason_in(it))
            }
        }
    }

    /// The first field of this name.
    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.iter().find(|(own, _)| *own == name).map(|(_, text)| text.as_str())
    }

    /// Whether it is the catalogue's event with this id.
    pub fn is(&self, id: &str) -> bool {
        self.id == Some(id)
    }

    /// Whether it shows this step of a member.
    pub fn is_step(&self, step: Step) -> bool {
        self.shown.step == Some(step)
    }

    /// The message with Patroni's mark of a pause.
    pub fn quoted(&self) -> String {
        [if self.is_paused { "PAUSE: " } else { "" }, &self.text].concat()
    }

    /// Whether it is this event, or quotes it.
    pub fn has(&self, id: &str) -> bool {
        self.id == Some(id) || self.quoted_ids.contains(&id)
    }

    /// The member that wrote it, or else its host.
    pub fn writer(&self) -> Option<&str> {
        self.member.as_deref().or(self.host.as_deref())
    }

    /// The average time between two of its lines.
    pub fn interval(&self) -> i64 {
        self.span().map_or(0, |(first, last)| (last - first) / (self.count as i64 - 1).max(1))
    }

    /// What the PostgreSQL of its writer does.
    pub fn server(&self) -> Option<Server> {
        match self.shown.server {
            // A standby leader is never promoted.
            Some(Server::Promoting) if self.text.contains("standby") => Some(Server::StandbyLeader),
            None if self.cancels_promotion() => Some(Server::Replica),
            // The refusal of a client can be that of another server.
            Some(Server::Busy) if self.level == Some(LogLevel::Fatal) => None,
            server => server,
        }
    }

    /// Whether the `pre_promote` script has just failed.
    ///
    /// Source: patroni/postgresql/__init__.py, `Postgresql._pre_promote`, 4.0.5.
    pub fn cancels_promotion(&self) -> bool {
        self.has("patroni.pre_promote_failed")
            || self.has("patroni.pre_promote_finished") && self.field("code").is_some_and(|code| code != "0")
    }

    /// What its writer knows of the leader key.
    pub fn key(&self) -> Option<Key> {
        match self.shown.key? {
            Key::Named if self.key_holder().is_none() => Some(Key::Free),
            key => Some(key),
        }
    }

    /// The member that has the leader key, if the line names it.
    pub fn key_holder(&self) -> Option<&str> {
        match self.shown.key? {
            Key::Follows | Key::Named => self.field("leader").filter(|name| !matches!(*name, "" | "None")),
            Key::Leads | Key::Takes => self.writer(),
            _ => None,
        }
    }

    /// Whether it shows that nobody holds the leader key, or that the holder releases it.
    pub fn shows_free_key(&self) -> bool {
        matches!(self.key(), Some(Key::Free | Key::Releases))
    }

    /// Whether its member takes the leader key.
    pub fn takes_key(&self) -> bool {
        self.shown.key == Some(Key::Takes)
    }

    /// Whether its writer does not have the leader key, or is giving it up.
    pub(crate) fn lacks_key(&self) -> bool {
        match self.key() {
            None | Some(Key::Leads | Key::Takes | Key::Keeps) => false,
            Some(Key::Named) => self.writer().is_some() && self.writer() != self.key_holder(),
            Some(_) => true,
        }
    }

    /// Whether its writer works as the leader. A promotion that has only begun does not show that.
    pub(crate) fn shows_leading(&self) -> bool {
        self.shown.key == Some(Key::Leads) || self.has("postgres.ready")
    }

    /// Whether Patroni starts or sets up PostgreSQL.
    pub fn shows_start(&self) -> bool {
        self.program == Some(Program::Patroni) && matches!(self.shown.server, Some(Server::Starting | Server::Down))
            || self.has("patroni.initialized")
    }

    /// Whether it reports an HA loop in which the member leads or follows.
    pub fn is_healthy_loop(&self) -> bool {
        matches!(self.shown.key, Some(Key::Leads | Key::Follows))
    }

    /// Whether it reports a failure, by its class or by its level.
    pub fn is_error(&self) -> bool {
        match self.class {
            EventClass::Failure => true,
            EventClass::Routine | EventClass::Client => false,
            _ => self.level.is_some_and(|level| LogLevel::Error <= level),
        }
    }
}

/// The timeouts that the loops in these events show.
pub(crate) fn measured_timing(events: &[LogEvent]) -> Timing {
    Timing::measured(loop_length(events, LogEvent::is_healthy_loop))
}

/// `loop_wait`, as the median time between two lines of a kind that comes once in a loop. A single run can consist of slow loops.
pub fn loop_length(events: &[LogEvent], is_of_loop: impl Fn(&LogEvent) -> bool) -> Option<i64> {
    let runs = events.iter().filter(|it| is_of_loop(it) && it.count > 2 && it.time.is_some() && !it.is_time_borrowed);
    let mut runs = Vec::from_iter(runs.map(|run| (run.interval(), run.count as i64 - 1)));
    runs.sort_unstable();
    let mut to_median = runs.iter().map(|(_, pauses)| pauses).sum::<i64>() / 2;
    let median = runs.into_iter().find(|(_, pauses)| {
        to_median -= pauses;
        to_median < 0
    });
    median.map(|(length, _)| length.max(SECOND))
}

/// Whether so many errors in this time are more than the occasional mistakes of an application.
pub fn is_flood(count: usize, micros: i64) -> bool {
    10 <= count && (10 * SECOND..=3 * SECOND * count as i64).contains(&micros)
}

/// Whether errors are a flood, and come at least ten times as often as they did before. Each pair is a count and a duration.
pub fn is_surge((count, micros): (usize, i64), (usual_count, usual_micros): (usize, i64)) -> bool {
    is_flood(count, micros) && 10 * (micros / count as i64) <= usual_micros / usual_count.max(1) as i64
}
