//! What stands before a message: the prefixes of services and containers, times, a level, a logger.
//!
//! A head is read by its parts and not by a format, so that any `log.format` and any `log_line_prefix` works.

use crate::log::level::Marker;
use crate::log::prefix::KnownPrefixes;
use crate::log::stamp::DateForm;
use crate::log::{Host, Line, LogLevel, Program, Stamp, prefix, style};

/// So many words can stand in `log_line_prefix`.
const MAX_WORDS: usize = 32;

/// So many words can stand before the level in the head of another program.
const MAX_OTHER_WORDS: usize = 5;

/// Moves the head of a text into `line`, and returns the rest: a message, a JSON record, or a row of csvlog.
pub(super) fn split<'t>(line: &mut Line, text: &'t str, prefixes: &mut KnownPrefixes) -> &'t str {
    let known = style::dmesg(line, text).or_else(|| usual(line, text)).or_else(|| usual_of_postgres(line, text));
    known.unwrap_or_else(|| scan(line, text, prefixes))
}

fn scan<'t>(line: &mut Line, text: &'t str, prefixes: &mut KnownPrefixes) -> &'t str {
    let text = prefixes.strip(line, text);
    let mut scanner =
        Scanner { line, prefixes, text, message: 0, at: 0, pending: Pending::default(), has_own_time: false };
    scanner.scan()
}

/// Splits a line in Patroni's default format: `2026-11-23 02:59:11,597 INFO: message`.
fn usual<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    (text.as_bytes().get(19) == Some(&b',')).then_some(())?;
    let (time, length) = Stamp::read(text)?;
    let rest = text[length..].strip_prefix(' ')?;
    let (word, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_uppercase).count());
    let (Marker::Shared(level), Some(message)) = (Marker::named(word)?, rest.strip_prefix(':')) else { return None };
    (message.is_empty() || message.starts_with(' ')).then_some(())?;
    line.set_time(time);
    (line.level, line.has_patroni_format) = (Some(level), true);
    Some(message.trim_start())
}

/// Splits a line with the default prefix of PostgreSQL or of Debian: `2026-11-23 02:59:11.597 UTC [812] app@shop LOG:  message`.
fn usual_of_postgres<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    if text.as_bytes().get(19) != Some(&b'.') || line.program.is_some() {
        return None;
    }
    let (time, length) = Stamp::read(text)?;
    let rest = text[length..].strip_prefix(" [")?;
    let (pid, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    let (pid, rest) = (pid.parse().ok().filter(|pid| 0 < *pid)?, rest.strip_prefix("] ")?);
    let session =
        rest.bytes().take_while(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'@' | b'[' | b']')).count();
    let message = rest[session..].strip_prefix(if session == 0 { "LOG:  " } else { " LOG:  " })?;
    line.set_time(time);
    (line.level, line.pid, line.program, line.process) =
        (Some(LogLevel::Info), Some(pid), Some(Program::Postgres), None);
    Some(style::without_sqlstate(message.trim_start()))
}

struct Scanner<'t, 'l> {
    line: &'l mut Line,
    prefixes: &'l mut KnownPrefixes,
    text: &'t str,
    /// Where the message begins, as far as the head is certain.
    message: usize,
    at: usize,
    pending: Pending<'t>,
    /// Whether a time has been read since the last prefix of a service.
    has_own_time: bool,
}

/// What was read after the certain part. It is a part of the head only if a level follows.
#[derive(Default)]
struct Pending<'t> {
    words: usize,
    /// Those that could be words of a sentence.
    plain_words: usize,
    first_word: Option<&'t str>,
    /// With where it begins.
    time: Option<(Stamp, usize)>,
    pid: Option<u32>,
    is_pid_certain: bool,
}

impl<'t> Scanner<'t, '_> {
    fn scan(&mut self) -> &'t str {
        for _ in 0..MAX_WORDS {
            if self.at == self.message {
                let rest = &self.text[self.message..];
                if let Some(message) = usual(self.line, rest).or_else(|| style::without_level_word(self.line, rest)) {
                    return message;
                }
                if let Some(rest) = prefix::strip(self.line, rest, self.has_own_time) {
                    self.commit(self.text.len() - rest.len());
                    self.has_own_time = false;
                    continue;
                }
            }
            let gap = self.text.as_bytes()[self.at..].iter().take_while(|byte| is_separator(**byte) || **byte == b'-');
            self.at += gap.count();
            let rest = &self.text[self.at..];
            if rest.starts_with("{\"") && self.pending.words <= 2 && self.pending.plain_words <= 1 {
                self.commit_label();
                self.commit_time();
                return rest;
            }
            if self.take_time() {
                if style::is_csvlog(&self.text[self.at..]) {
                    self.commit_label();
                    return self.text[self.at..].trim_start_matches(|letter| letter != ',');
                }
                continue;
            }
            let word = &rest[..rest.bytes().position(is_separator).unwrap_or(rest.len())];
            if let Some(message) = self.take_level(word) {
                return message;
            }
            if word.is_empty() || is_of_message(word) || !self.take_word(word) {
                break;
            }
        }
        &self.text[self.message..]
    }

    fn has_label_before_time(&self) -> bool {
        let Some((time, start)) = self.pending.time else { return false };
        let before = self.text[self.message..start].trim();
        time.date_form() != DateForm::NoDate && !before.contains(' ') && before.ends_with([':', ']', '|'])
    }

    /// Makes all before `end` a certain part of the head.
    fn commit(&mut self, end: usize) {
        self.message = end;
        (self.at, self.pending) = (end, Pending::default());
    }

    fn commit_time(&mut self) {
        if let Some((time, ..)) = self.pending.time {
            self.line.set_time(time);
        }
    }

    /// Takes the first word before a time for the place that the line comes from.
    fn commit_label(&mut self) {
        let Some(word) = self.pending.first_word.filter(|_| self.line.host.is_none()) else { return };
        self.line.host = Some(Host::guessed(word));
        if let Some((_, start)) = self.pending.time.filter(|_| self.message == 0) {
            self.prefixes.add(&self.text[..start], word);
        }
    }

    /// Reads a time at the present place; returns whether there is one.
    fn take_time(&mut self) -> bool {
        let (start, rest) = (self.at, &self.text[self.at..]);
        let epoch = || Stamp::read_epoch(rest).filter(|(_, length)| rest[*length..].starts_with([' ', '\t', ']', ':']));
        let Some((time, length)) = Stamp::read(rest).or_else(epoch) else { return false };
        self.at += length;
        let behind = &self.text[self.at..];
        if self.pending.words <= MAX_OTHER_WORDS && prefix::is_syslog(behind) || self.pending.words == 0 {
            // The words before the time of syslog are a file name or a month in an unknown language.
            self.line.set_time(time);
            let behind = behind.strip_prefix(']').unwrap_or(behind);
            let end = self.text.len() - behind.strip_prefix([' ', '\t']).unwrap_or(behind).len();
            let at = self.at;
            self.commit(end);
            self.has_own_time = true;
            if style::is_csvlog(&self.text[at..]) {
                self.at = at;
            }
        } else if !self.pending.is_pid_certain || !self.has_own_time {
            // After PostgreSQL's pid, a second time is the start of the session.
            self.pending.time = self.pending.time.or(Some((time, start)));
            // `pg1: 2026-11-23 02:59:11 `
            if self.has_label_before_time() {
                self.commit_label();
                self.commit_time();
                self.commit(self.text.len() - behind.strip_prefix(' ').unwrap_or(behind).len());
                (self.at, self.has_own_time) = (if behind.starts_with(',') { start + length } else { self.at }, true);
            }
        }
        true
    }

    /// Counts a word; returns whether the head can go on.
    fn take_word(&mut self, word: &'t str) -> bool {
        let (before, behind) = (&self.text[..self.at], &self.text[self.at + word.len()..]);
        let pending = &mut self.pending;
        let is_plain = word.chars().all(char::is_alphabetic) && behind.starts_with([' ', ',']);
        pending.plain_words += usize::from(is_plain && (before.is_empty() || before.ends_with(' ')));
        pending.words += 1;
        if pending.time.is_none() {
            pending.first_word.get_or_insert(word);
        }
        if let Some(pid) = word.parse().ok().filter(|pid| 0 < *pid && !pending.is_pid_certain) {
            pending.is_pid_certain = before.ends_with('[') && behind.starts_with(']') || before.ends_with("pid=");
            pending.pid = if pending.is_pid_certain { Some(pid) } else { pending.pid.or(Some(pid)) };
        }
        self.at += word.len();
        pending.plain_words <= if self.has_own_time || pending.time.is_some() { 12 } else { 2 }
    }

    /// If a word is the level, finishes the head and returns the message.
    fn take_level(&mut self, word: &'t str) -> Option<&'t str> {
        let (before, behind) = (&self.text[..self.at], &self.text[self.at + word.len()..]);
        let is_set_off = before.ends_with(['[', '\t']) && behind.starts_with([']', '\t'])
            || before.is_empty() && behind.starts_with(" |");
        let marker = Marker::named(word).or_else(|| is_set_off.then(|| LogLevel::named(word))?.map(Marker::Shared))?;
        // French has a blank before the colon.
        let after_colon = behind.strip_prefix(':').or_else(|| behind.strip_prefix(" :"));
        let is_postgres = match marker {
            // Patroni's messages about the output of a tool begin with a blank.
            Marker::Shared(LogLevel::Info) => self.pending.is_pid_certain && behind.starts_with(":  "),
            Marker::Shared(_) => behind.starts_with(":  ") || self.line.program == Some(Program::Postgres),
            _ => true,
        };
        // WAL-E indents its own DETAIL and HINT.
        let is_indented = !before.is_empty() && before.trim().is_empty() && !behind.starts_with(":  ");
        if is_indented && matches!(marker, Marker::Supplement(_)) {
            return None;
        }
        if let Some(message) = after_colon.filter(|_| is_postgres) {
            return Some(self.finish_postgres(marker, message));
        }
        let (Marker::Shared(level) | Marker::Postgres(level @ (LogLevel::Info | LogLevel::Panic))) = marker else {
            return None;
        };
        let has_time = self.has_own_time || self.pending.time.is_some();
        let pending = &self.pending;
        let is_head = if has_time {
            pending.words <= MAX_OTHER_WORDS && pending.plain_words <= 2
                || pending.is_pid_certain && after_colon.is_some()
        } else {
            let is_marked =
                behind.trim_start().starts_with([':', ']', '|', '[']) || style::time_after_level(behind).is_some();
            let follows_logger = pending.words == 1 && pending.first_word.is_some_and(|word| word.contains('.'));
            pending.words <= 2 && pending.plain_words == 0 && (is_marked || follows_logger)
        };
        if !is_head {
            return None;
        }
        if self.pending.time.is_some() {
            self.commit_label();
        }
        self.commit_time();
        self.line.level = Some(level);
        self.line.pid = self.pending.pid.filter(|_| self.pending.is_pid_certain).or(self.line.pid);
        Some(style::after_level(self.line, &self.text[self.message..self.at], behind))
    }

    fn finish_postgres(&mut self, marker: Marker, message: &'t str) -> &'t str {
        // The words of log_line_prefix name users and clients, and not the writer.
        self.commit_time();
        match marker {
            Marker::Shared(level) | Marker::Postgres(level) => self.line.level = Some(level),
            Marker::Supplement(supplement) => self.line.supplement = Some(supplement),
        }
        let is_own = self.line.program == Some(Program::Postgres);
        self.line.pid = self.line.pid.filter(|_| is_own).or(self.pending.pid);
        (self.line.program, self.line.process) = (Some(Program::Postgres), None);
        style::without_sqlstate(message.trim_start())
    }
}

fn is_separator(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b':' | b'|' | b'[' | b']' | b'"' | b',' | b'<' | b'>' | b'=' | b'(' | b')' | b';')
}

/// Whether a word shows that the message has begun, so that a level after it is quoted.
fn is_of_message(word: &str) -> bool {
    matches!(word, "failed" | "error" | "fatal" | "File") || word.ends_with("Error") || word.ends_with("Exception")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortcut_reads_a_line_as_the_scanner_does() {
        for session in ["", "app@shop ", "[unknown]@[unknown] ", "u1@db_2 "] {
            for (zone, message) in [("UTC", "checkpoint starting: time"), ("+03", "00000: statement: ERROR:  x")] {
                let text = format!("2026-11-23 02:59:11.597 {zone} [812] {session}LOG:  {message}");
                let (mut quick, mut scanned) = (Line::default(), Line::default());
                let message = scan(&mut scanned, &text, &mut KnownPrefixes::default());
                assert_eq!((usual_of_postgres(&mut quick, &text), quick), (Some(message), scanned));
            }
        }
    }
}
