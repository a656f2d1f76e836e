//! From the bytes of a log to its messages, each with its time, level and program as far as the text shows them.
//!
//! `wrapping` and `export` undo what was done to the whole text. `envelope` peels each line, with `prefix`, `record`, `csv` and `journal`
//! for the services and `head` and `style` for the programs. `joining` makes one message of several lines. Absent: what a message means,
//! which member wrote it, and any comparison of clocks.
//!
//! This is not a part of `patrolint_logs`, because `forms` needs it to tell a log from other input.

mod csv;
mod envelope;
mod export;
mod head;
mod joining;
mod journal;
mod level;
mod prefix;
mod program;
mod record;
pub mod stamp;
mod stream_start;
mod style;
#[cfg(test)]
mod tests;
mod wrapping;

use std::io::{self, Read};

use smol_str::SmolStr;

use patrolint_model::bounds::MAX_LINE_BYTES;

use crate::input::text;
use crate::log::envelope::Unwrapper;
use crate::log::export::Export;
use crate::log::joining::Joiner;

pub use crate::log::level::{LogLevel, Supplement};
pub use crate::log::program::{Program, names_cluster_program};
pub use crate::log::record::field_names;
pub use crate::log::stamp::Stamp;
pub use crate::log::stream_start::{StreamStart, logical_start};

/// The largest text with the newest line first that is turned around, in bytes. All its lines are in memory for that.
const MAX_REVERSED_BYTES: usize = 24 << 20;

/// So many bytes at the start of a text show whether the newest line comes first.
const SAMPLE_BYTES: usize = 64 << 10;

/// How the statements begin that PostgreSQL's replication, pg_rewind and Patroni send with names or paths in them.
const OWN_STATEMENTS: [&str; 11] = [
    "BASE_BACKUP",
    "CREATE_REPLICATION_SLOT ",
    "DROP_REPLICATION_SLOT ",
    "READ_REPLICATION_SLOT ",
    "START_REPLICATION ",
    "TIMELINE_HISTORY ",
    "SELECT path, begin,",
    "SELECT pg_read_binary_file($1)",
    "WITH RECURSIVE files (path, filename, size, isdir)",
    "SELECT pg_catalog.pg_create_logical_replication_slot(",
    "SELECT pg_catalog.pg_create_physical_replication_slot(",
];

/// A message of a log with the lines that belong to it, or a line of other text.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Line {
    /// The number of its first line in the file, from 1.
    pub number: usize,
    /// The program's own time, or else that of the service that stored the line.
    pub time: Option<Stamp>,
    /// The time of the service, if there are both.
    pub outer_time: Option<Stamp>,
    /// The host, pod or container that it comes from.
    pub host: Option<Host>,
    /// The program, if the form of the line shows it.
    pub program: Option<Program>,
    /// Whether it is in Patroni's default format, which other Python programs can use, too.
    pub has_patroni_format: bool,
    /// The syslog identifier, or the name of a tool.
    pub process: Option<SmolStr>,
    /// The process that wrote it.
    pub pid: Option<u32>,
    /// How severe it is.
    pub level: Option<LogLevel>,
    /// Set for a DETAIL or the like whose message is not in the text.
    pub supplement: Option<Supplement>,
    /// The message, or the whole line if it has no head.
    pub text: String,
    /// DETAIL, HINT and CONTEXT, or the indented lines below it.
    pub details: Vec<String>,
    /// How many lines below it are taken as its rest only because they begin with a blank.
    pub guessed_lines: usize,
    /// Whether PostgreSQL logged an SQL statement with it.
    pub has_statement: bool,
    /// Whether that statement is a replication command, or a query of pg_rewind or of Patroni about slots.
    pub has_own_statement: bool,
    /// The exceptions of its traceback, the root of the chain first.
    pub exceptions: Vec<String>,
    /// The innermost file and function of Patroni in its traceback: `ha.py run_cycle`.
    pub frame: Option<String>,
    /// The innermost functions in its traceback, also those of libraries.
    pub functions: Vec<SmolStr>,
}

/// Where a line comes from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Host {
    /// The name as it is written.
    pub name: SmolStr,
    /// Whether it stands where a format has the host, pod or container. Otherwise it is only a word before the time.
    pub is_certain: bool,
}

/// What could not be read as it should.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Obstacles {
    /// How many lines were too long, and have lost their end.
    pub cut_lines: usize,
    /// Whether the newest line comes first, and the text is too large to be turned around.
    pub is_backwards: bool,
}

impl Line {
    fn at(number: usize) -> Self {
        Self { number, ..Self::default() }
    }

    /// Whether it has a head, so that a program wrote it and no person.
    pub fn is_logged(&self) -> bool {
        self.time.is_some()
            || self.level.is_some()
            || self.supplement.is_some()
            || self.program.is_some()
            || self.pid.is_some()
    }

    /// Notes that PostgreSQL logged this statement with it. The text is dropped, because it can hold anything. Only the start of a stream
    /// is kept as a detail of a `LOG` message, because nothing else names the standby that a WAL sender has lost.
    fn set_statement(&mut self, statement: &str) {
        self.has_statement = true;
        self.has_own_statement = OWN_STATEMENTS.iter().any(|start| statement.trim_start().starts_with(start));
        if self.level == Some(LogLevel::Info) && self.details.is_empty() {
            let start = StreamStart::read(statement).map(|_| statement.trim_end()).or_else(|| logical_start(statement));
            self.details.extend(start.map(str::to_owned));
        } else if self.details.is_empty() {
            // Nothing else tells the error of a subscriber from that of a replica.
            self.details.extend(logical_start(statement).map(str::to_owned));
        }
    }

    /// Sets a time from further inside the line. Of those outside it, one with a zone is kept.
    fn set_time(&mut self, time: Stamp) {
        let outer = self.time.replace(time);
        if self.outer_time.is_none_or(|known| known.offset_seconds().is_none()) {
            self.outer_time = outer.or(self.outer_time);
        }
    }

    fn set_service(&mut self, host: Option<&str>, identifier: &str, pid: Option<u32>) {
        self.host = host.map(Host::named).or(self.host.take());
        (self.program, self.process, self.pid) = (Program::of_identifier(identifier), Some(identifier.into()), pid);
        // For PostgreSQL, `process` names a tool.
        self.process.take_if(|_| self.program == Some(Program::Postgres));
    }
}

impl Host {
    /// A name that stands for a host, pod or container.
    pub fn named(name: &str) -> Self {
        const MAX_NAME_BYTES: usize = 255;
        let is_certain = !matches!(name, "localhost" | "localhost.localdomain" | "-") && name.len() <= MAX_NAME_BYTES;
        Self { name: name[..name.floor_char_boundary(MAX_NAME_BYTES)].into(), is_certain }
    }

    fn guessed(name: &str) -> Self {
        Self { is_certain: false, ..Self::named(name) }
    }
}

/// The last whole lines that fit into so many bytes.
pub fn end_of(text: &str, bytes: usize) -> &str {
    let Some(cut) = text.len().checked_sub(bytes + 1) else { return text };
    memchr::memchr(b'\n', &text.as_bytes()[cut..]).map_or("", |end| &text[cut + end + 1..])
}

/// The first whole lines that fit into so many bytes, or the start of the first line if that is longer.
pub fn start_of(text: &str, bytes: usize) -> &str {
    let start = &text[..text.floor_char_boundary(bytes)];
    if start.len() == text.len() { text } else { start.rsplit_once('\n').map_or(start, |(lines, _)| lines) }
}

/// Reads one line by itself.
pub fn read_line(text: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    joined(&mut |line| lines.push(line), |out| unwrap_all([(2, text)], out));
    lines
}

/// Reads a text that is in memory, and gives each message to `out`.
pub fn read_text(text: &str, out: &mut dyn FnMut(Line)) -> Obstacles {
    let export = Export::of(text);
    let rejoined = if export.is_none() { wrapping::rejoined(text) } else { None };
    let mut obstacles = Obstacles::default();
    let mut unwrap = |text: &str, out: &mut dyn FnMut(Line)| match (&export, &rejoined) {
        (Some(export), _) => export.read(out),
        (None, Some(lines)) => unwrap_all(lines.iter().map(|(number, line)| (*number, line.as_str())), out),
        (None, None) => obstacles.cut_lines = unwrap_text(text, out),
    };
    let mut direction = Direction::default();
    unwrap(start_of(text, SAMPLE_BYTES), &mut |line| direction.take(&line));
    if direction.is_backwards() && text.len() <= MAX_REVERSED_BYTES {
        let mut lines = Vec::new();
        unwrap(text, &mut |line| lines.push(line));
        joined(out, |out| reverse(lines, out));
    } else {
        joined(out, |out| unwrap(text, out));
        obstacles.is_backwards = direction.is_backwards();
    }
    obstacles
}

/// Reads a log of any size, of which only a block is in memory.
///
/// # Errors
///
/// The source cannot be read on.
pub fn read_stream(source: impl Read, out: &mut dyn FnMut(Line)) -> io::Result<Obstacles> {
    let (mut unwrapper, mut joiner, mut direction) = (Unwrapper::default(), Joiner::default(), Direction::default());
    let mut join = |line: Line| {
        direction.take(&line);
        joiner.push(line, out);
    };
    let mut number = 0;
    let cut_lines = text::decode_stream(source, |lines| {
        for line in lines.lines() {
            number += 1;
            unwrapper.push(number, line.trim_ascii_end(), &mut join);
        }
    })?;
    unwrapper.finish(&mut join);
    joiner.finish(out);
    Ok(Obstacles { cut_lines, is_backwards: direction.is_backwards() })
}

fn joined(out: &mut dyn FnMut(Line), read: impl FnOnce(&mut dyn FnMut(Line))) {
    let mut joiner = Joiner::default();
    read(&mut |line| joiner.push(line, out));
    joiner.finish(out);
}

/// Returns how many lines were too long.
fn unwrap_text(text: &str, out: &mut dyn FnMut(Line)) -> usize {
    let mut cut_lines = 0;
    let lines = text.lines().map(|line| {
        cut_lines += usize::from(MAX_LINE_BYTES < line.len());
        &line[..line.floor_char_boundary(MAX_LINE_BYTES)]
    });
    unwrap_all((1..).zip(lines), out);
    cut_lines
}

fn unwrap_all<'t>(lines: impl IntoIterator<Item = (usize, &'t str)>, out: &mut dyn FnMut(Line)) {
    let mut unwrapper = Unwrapper::default();
    lines.into_iter().for_each(|(number, text)| unwrapper.push(number, text, out));
    unwrapper.finish(out);
}

/// Gives out the records last to first. The lines of one record keep their order.
fn reverse(mut lines: Vec<Line>, out: &mut dyn FnMut(Line)) {
    let is_one_line = lines.first().map(|line| line.number) == lines.last().map(|line| line.number);
    while !lines.is_empty() {
        let begins_record = |index: &usize| {
            let (before, line) = (&lines[*index - 1], &lines[*index]);
            let is_further =
                line.level.is_none() && line.outer_time.is_none() && line.time == before.outer_time.or(before.time);
            line.time.is_some() && if is_one_line { !is_further } else { before.number != line.number }
        };
        let start = (1..lines.len()).rev().find(begins_record).unwrap_or(0);
        lines.drain(start..).for_each(&mut *out);
    }
}

/// Counts how often the time goes forwards and backwards.
#[derive(Default)]
struct Direction {
    last_micros: Option<i64>,
    forwards: usize,
    backwards: usize,
    without_time: usize,
}

impl Direction {
    fn take(&mut self, line: &Line) {
        let Some(now) = line.outer_time.or(line.time).map(Stamp::micros) else {
            self.without_time += usize::from(!line.text.is_empty() && !line.text.starts_with([' ', '\t']));
            return;
        };
        let last = self.last_micros.replace(now).unwrap_or(now);
        self.forwards += usize::from(last < now);
        self.backwards += usize::from(now < last);
    }

    /// A ticket with prose is never turned around.
    fn is_backwards(&self) -> bool {
        2 * self.forwards + 1 < self.backwards && self.without_time * 2 < self.backwards
    }
}
