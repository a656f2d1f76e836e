//! Cuts a log of any size to a period, in bounded time and memory.

use std::io::{self, BufRead, BufReader, ErrorKind, Read};

use jiff::Timestamp;
use jiff::tz::TimeZone;

use patrolint_formats::input::text::LineDecoder;
use patrolint_formats::log::stamp::{DateForm, SECOND};
use patrolint_formats::log::{Stamp, end_of, read_line, read_stream};
use patrolint_logs::message::application_log::as_plain_text;

use crate::client::clock;
use crate::client::clock::Stopwatch;
use crate::client::log_files::LogFile;

/// A log is searched for the start of the period in blocks of this size, in bytes.
const BLOCK_BYTES: usize = 64 << 10;

/// A line is kept up to this length, in bytes.
const MAX_LINE_BYTES: u64 = 16 << 10;

/// So much of the end of a file is read, in bytes.
const MAX_READ_BYTES: u64 = 1 << 30;

/// So many lines of a block are searched for a time.
const MAX_SEARCHED_LINES: usize = 200;

const DAY_SECONDS: i64 = 86_400;

/// The time from a moment until now.
#[derive(Clone, Debug)]
pub struct Period {
    /// Its start, in seconds since 1970.
    pub(crate) since: i64,
    now: Option<Stamp>,
    /// The zone of times that name none.
    zone: TimeZone,
}

/// What to take of a log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Selection<'a> {
    /// In a log of many programs, one of these texts marks the wanted lines. Without any, all lines are wanted.
    pub marks: &'a [&'a str],
    /// Whether it is PostgreSQL's csvlog or jsonlog.
    pub is_structured: bool,
    pub max_bytes: usize,
    /// The reading ends when `watch` shows this many milliseconds.
    pub limit_ms: u64,
    pub watch: Stopwatch,
}

/// The last lines of a log in a period. They still have their secrets.
#[derive(Default)]
pub(super) struct Excerpt {
    pub text: String,
    /// Whether earlier lines of the period had no room.
    pub is_cut: bool,
    /// Why the reading ended early.
    pub error: Option<io::Error>,
    /// Whether the lines about connections are left out to make room.
    is_thinned: bool,
    /// Whether the last message is left out, and so are its further lines.
    is_dropping: bool,
}

impl Period {
    /// The same for a log whose times are in UTC unless they name a zone.
    pub(super) fn in_utc(&self) -> Self {
        Self { zone: TimeZone::UTC, ..self.clone() }
    }

    /// Whether a log reaches back to its start.
    pub(super) fn begins_in(&self, text: &str) -> bool {
        text.lines().take(MAX_SEARCHED_LINES).find_map(|line| self.is_after(line)) == Some(true)
    }

    /// The last so many seconds.
    pub fn last(seconds: u32) -> Self {
        let now = clock::now() as i64;
        let stamp = Stamp::read_epoch(&now.to_string()).map(|(stamp, _)| stamp);
        Self { since: now - i64::from(seconds), now: stamp, zone: TimeZone::system() }
    }

    /// The time since a moment, which is on this host's clock unless it has a zone; `None`: it is in the future.
    pub fn since(moment: Stamp) -> Option<Self> {
        let now = Self::last(0);
        let since = now.seconds_of(moment).filter(|since| *since <= now.since)?;
        Some(Self { since: since.max(0), ..now })
    }

    /// How long it is by now, in seconds.
    pub fn seconds(&self) -> i64 {
        clock::now() as i64 - self.since
    }

    /// Its start, as ISO 8601.
    pub(super) fn start(&self) -> String {
        Timestamp::from_second(self.since).unwrap_or_default().to_string()
    }

    /// A time in seconds since 1970; `None`: its day is uncertain.
    fn seconds_of(&self, stamp: Stamp) -> Option<i64> {
        if matches!(stamp.date_form(), DateForm::NoDate | DateForm::Ambiguous { .. }) {
            return None;
        }
        let (now, dated) = (self.now?, stamp.dated_near(self.now?));
        let seconds = match dated.offset_seconds() {
            Some(_) => dated.micros() / SECOND,
            // Of the hour that repeats in autumn the later one is taken, so that no line is lost.
            None => self.zone.to_ambiguous_timestamp(dated.civil()).later().ok()?.as_second(),
        };
        // A line without a year that seems to be months ahead is from last year.
        let is_ahead = !stamp.has_year() && now.micros() / SECOND + 2 * DAY_SECONDS < seconds;
        Some(if is_ahead { seconds - 365 * DAY_SECONDS } else { seconds })
    }

    /// Whether a line was written before the period; `None`: it has no time.
    fn is_after(&self, line: &str) -> Option<bool> {
        Some(self.seconds_of(time_of(line)?)? < self.since)
    }

    /// The same period for a file whose writer can have another time zone than this process.
    /// The time of the last line and that of the file then differ by a multiple of 15 minutes.
    fn in_zone_of(&self, file: &LogFile, last: Stamp) -> Option<Self> {
        const STEP_SECONDS: i64 = 900;
        const TOLERANCE_SECONDS: i64 = 30;
        const MAX_OFFSET_SECONDS: i64 = 14 * 3600;
        let ahead = last.dated_near(self.now?).local_micros() / SECOND - file.modified;
        let offset = (ahead + STEP_SECONDS / 2).div_euclid(STEP_SECONDS) * STEP_SECONDS;
        if TOLERANCE_SECONDS < (ahead - offset).abs() || MAX_OFFSET_SECONDS < offset.abs() {
            return None;
        }
        let own = self.zone.to_offset(Timestamp::from_second(file.modified).ok()?).seconds();
        // The host's own zone also knows when its clocks change.
        let offset = jiff::tz::Offset::from_seconds(i32::try_from(offset).ok().filter(|it| *it != own)?).ok()?;
        Some(Self { zone: TimeZone::fixed(offset), ..self.clone() })
    }
}

impl Excerpt {
    /// Reads the period from a file, which can be compressed.
    ///
    /// # Errors
    ///
    /// The file may not be read.
    pub(super) fn of_file(file: &LogFile, period: &Period, selection: Selection<'_>) -> io::Result<Self> {
        let (content, is_compressed) = file.open()?;
        if is_compressed {
            return Ok(Self::of_stream(content, period, selection));
        }
        let block_at = |offset| read_block(&mut BufReader::new(file.open_at(offset)?));
        let end = block_at(file.bytes.saturating_sub(BLOCK_BYTES as u64))?;
        let last = end.lines().rev().take(MAX_SEARCHED_LINES).find_map(time_of);
        let period = &last.and_then(|last| period.in_zone_of(file, last)).unwrap_or_else(|| period.clone());
        let (mut before, mut after) = (0, file.bytes);
        while (BLOCK_BYTES as u64) < after - before {
            let middle = before.midpoint(after);
            match block_at(middle)?.lines().take(MAX_SEARCHED_LINES).find_map(|line| period.is_after(line)) {
                Some(true) => before = middle,
                _ => after = middle,
            }
        }
        let start = before.max(file.bytes.saturating_sub(MAX_READ_BYTES));
        let excerpt = Self::of_stream(file.open_at(start)?, period, selection);
        Ok(Self { is_cut: excerpt.is_cut || before < start, ..excerpt })
    }

    /// Reads the period from a stream. What came before an error is kept.
    pub(super) fn of_stream(source: impl Read, period: &Period, selection: Selection<'_>) -> Self {
        let mut excerpt = Self::default();
        let source = BufReader::with_capacity(BLOCK_BYTES, Timed { source, selection });
        excerpt.error = excerpt.read(source, period, selection).err();
        excerpt.shorten(selection.max_bytes);
        excerpt
    }

    fn read(&mut self, mut source: impl BufRead, period: &Period, selection: Selection<'_>) -> io::Result<()> {
        let start = skip_to_period(&mut source, period)?;
        let mut source = start.as_bytes().chain(source);
        if selection.is_structured {
            let add = &mut |line| as_plain_text(&line).lines().for_each(|line| self.add(line, selection));
            return read_stream(source, add).map(drop);
        }
        let (mut bytes, mut decoder) = (Vec::new(), LineDecoder::default());
        while next_line(&mut source, &mut bytes)? {
            self.add(&decoder.decode(&bytes), selection);
        }
        Ok(())
    }

    fn add(&mut self, line: &str, selection: Selection<'_>) {
        if !selection.marks.is_empty() && !selection.marks.iter().any(|mark| line.contains(mark)) {
            return;
        }
        // PostgreSQL indents the further lines of a message, and journalctl has remarks of its own.
        if !line.starts_with('\t') {
            self.is_dropping = line.starts_with("-- ") || is_traffic(line, self.is_thinned);
        }
        if !self.is_dropping {
            self.text.extend([line, "\n"]);
        }
        if 2 * selection.max_bytes + BLOCK_BYTES < self.text.len() {
            self.shorten(selection.max_bytes);
        }
    }

    /// Makes the text fit, first at the cost of the lines about connections and then of the oldest lines.
    fn shorten(&mut self, max_bytes: usize) {
        if max_bytes < self.text.len() && !std::mem::replace(&mut self.is_thinned, true) {
            self.text = self.text.split_inclusive('\n').filter(|line| !is_traffic(line, true)).collect();
        }
        let excess = self.text.len() - end_of(&self.text, max_bytes).len();
        self.is_cut |= 0 < excess;
        self.text.drain(..excess);
    }
}

/// Whether PostgreSQL logged a line about the work of an application, which explains no failure and has users' data.
fn is_traffic(line: &str, includes_connections: bool) -> bool {
    const STATEMENTS: [&str; 5] = ["statement: ", "duration: ", "execute ", "parameters: $", "Parameters: $"];
    const CONNECTIONS: [&str; 4] =
        ["connection received: ", "connection authenticated: ", "connection authorized: ", "disconnection: "];
    let Some(at) = memchr::memchr_iter(b':', line.as_bytes()).find(|at| line[*at..].starts_with(":  ")) else {
        return false;
    };
    let is_one_of = |starts: &[&str]| starts.iter().any(|start| line[at + 3..].starts_with(start));
    is_one_of(&STATEMENTS) || includes_connections && is_one_of(&CONNECTIONS)
}

/// Reads up to the first line of the period, and returns what was read from there on. A log without times is kept whole.
fn skip_to_period(source: &mut impl BufRead, period: &Period) -> io::Result<String> {
    let mut has_earlier_lines = false;
    loop {
        let block = read_block(source)?;
        if block.lines().rev().take(MAX_SEARCHED_LINES).find_map(|line| period.is_after(line)) == Some(true) {
            has_earlier_lines = true;
            continue;
        }
        let mut at = 0;
        for line in block.split_inclusive('\n') {
            match period.is_after(line.trim_end()) {
                Some(false) => return Ok(block[if has_earlier_lines { at } else { 0 }..].to_owned()),
                Some(true) => has_earlier_lines = true,
                None => {}
            }
            at += line.len();
        }
        if block.is_empty() || !has_earlier_lines {
            return Ok(block);
        }
    }
}

fn time_of(line: &str) -> Option<Stamp> {
    let at_start = Stamp::read(line).map(|(time, _)| time);
    at_start.or_else(|| read_line(line).first().and_then(|line| line.outer_time.or(line.time)))
}

/// The next whole lines, which are about a block together; none at the end.
fn read_block(source: &mut impl BufRead) -> io::Result<String> {
    let (mut block, mut line) = (Vec::new(), Vec::new());
    while block.len() < BLOCK_BYTES && next_line(source, &mut line)? {
        block.extend_from_slice(&line);
        block.push(b'\n');
    }
    Ok(LineDecoder::default().decode(&block).into_owned())
}

/// Reads the start of the next line, and returns whether there is one.
fn next_line(source: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<bool> {
    // A file that logrotate truncated under its writer begins with a hole of any size.
    while let count @ 1.. = source.fill_buf()?.iter().take_while(|byte| **byte == 0).count() {
        source.consume(count);
    }
    line.clear();
    let count = source.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', line)?;
    if line.pop_if(|last| *last == b'\n').is_none() {
        source.skip_until(b'\n')?;
    }
    Ok(0 < count)
}

/// A source that fails when the time is over.
struct Timed<'a, R> {
    source: R,
    selection: Selection<'a>,
}

impl<R: Read> Read for Timed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.selection.limit_ms < self.selection.watch.milliseconds() {
            return Err(ErrorKind::TimedOut.into());
        }
        self.source.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn excerpt(log: &str, max_bytes: usize) -> Excerpt {
        let stamp = |text| Stamp::read(text).expect("it is a time").0;
        let since = stamp("2026-05-19T10:00:00Z").micros() / SECOND;
        let zone = TimeZone::fixed(jiff::tz::offset(2));
        let period = Period { since, now: Some(stamp("2026-05-19T12:00:00Z")), zone };
        let watch = Stopwatch::start();
        let selection = Selection { marks: &[], is_structured: false, max_bytes, limit_ms: u64::MAX, watch };
        Excerpt::of_stream(log.as_bytes(), &period, selection)
    }

    #[test]
    fn a_log_is_cut_at_the_start_of_the_period_in_any_notation() {
        for (before, inside) in [
            ("2026-05-19 11:59:59,000 INFO: a\n  traceback\n", "2026-05-19 12:00:00,000 INFO: b\n  traceback\n"),
            ("2026-05-19 09:59:59.000 UTC [7] LOG:  a\n", "2026-05-19 10:00:01.000 UTC [7] LOG:  b\n"),
            ("Oct  1 12:30:00 db kernel: a\n", "May 19 12:30:00 db kernel: b\n"),
            ("", "no time\n"),
        ] {
            assert_eq!(excerpt(&(before.repeat(5000) + inside), 1000).text, inside);
        }
    }

    #[test]
    fn statements_are_left_out_and_connections_make_room_first() {
        let line = |text: &str| format!("2026-05-19 11:00:00.000 UTC [7] {text}\n");
        let failure = line("PANIC:  could not write");
        let traffic = line("LOG:  statement: SELECT\n\t4111") + &line("LOG:  connection received: host=a");
        let kept = excerpt(&(failure.clone() + &traffic.repeat(5000)), 1000);
        assert_eq!((kept.text, kept.is_cut), (failure.clone(), false));
        let kept = excerpt(&failure.repeat(5000), 1000);
        assert!(kept.is_cut && kept.text.len() <= 1000 && kept.text.starts_with(&failure));
    }
}
