//! A log, whatever wrote it down: lines with their time, node, level and message.
//!
//! Patroni's own format, its JSON, journald (short, ISO, export, JSON), syslog, `docker logs`, `docker compose logs`, `kubectl logs`, and
//! what log services export. What stands before a message is found by its parts, so that the order of `log.format` makes no difference.

mod head;
mod record;
mod stamp;

use std::io::{self, BufRead, Read};

use serde::de::IgnoredAny;

use crate::parse::pasted;

pub use crate::parse::log::stamp::Stamp;

/// A line is read up to this length, in bytes; the rest of it is passed over.
const MAX_LINE_BYTES: u64 = 1 << 20;

/// The last whole lines that fit into so many bytes.
pub fn end_of(text: &str, bytes: usize) -> &str {
    let Some(cut) = text.len().checked_sub(bytes + 1) else { return text };
    memchr::memchr(b'\n', &text.as_bytes()[cut..]).map_or("", |end| &text[cut + end + 1..])
}

/// A line of a log, with the traceback that belongs to it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Line {
    /// Its number in the file, from 1.
    pub number: usize,
    /// When it was written.
    pub time: Option<Stamp>,
    /// The host, pod or container in front of it.
    pub node: Option<String>,
    /// How severe it is.
    pub level: Option<Level>,
    /// The message, or the whole line if it has no time and no level.
    pub text: String,
    /// The last line of the traceback below it: the exception.
    pub exception: Option<String>,
}

/// How severe a message is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// `DEBUG`
    Debug,
    /// `INFO`
    Info,
    /// `WARNING`
    Warning,
    /// `ERROR`
    Error,
    /// `CRITICAL`
    Critical,
    /// A level of PostgreSQL's own log below FATAL.
    Postgresql,
    /// PostgreSQL's FATAL and PANIC.
    Fatal,
    /// An event of Kubernetes that ends a pod, or keeps it from starting.
    Event,
}

impl Level {
    fn named(name: &str) -> Option<Self> {
        Some(match name {
            "DEBUG" => Self::Debug,
            "INFO" => Self::Info,
            "WARNING" | "WARN" => Self::Warning,
            "ERROR" => Self::Error,
            "CRITICAL" => Self::Critical,
            "FATAL" | "PANIC" => Self::Fatal,
            "LOG" | "DETAIL" | "HINT" | "STATEMENT" => Self::Postgresql,
            _ => return None,
        })
    }
}

/// Whether a text is one JSON object over several lines, which no log is: an answer, or a dump.
pub fn is_document(text: &[u8]) -> bool {
    let text = text.trim_ascii();
    text.starts_with(b"{") && text.contains(&b'\n') && serde_json::from_slice::<IgnoredAny>(text).is_ok()
}

/// The lines of a log, one after the other: however long the log is, only a line of it is in memory.
pub struct Lines<R> {
    source: R,
    number: usize,
    /// The line that a traceback may follow.
    held: Option<Line>,
    traceback: Traceback,
    entry: record::JournalEntry,
    /// How many lines were too long, and have lost their end.
    pub cut: usize,
}

/// Where in a traceback the reader is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Traceback {
    Outside,
    Inside,
    /// Behind the exception, where another traceback may follow.
    Ended,
}

impl<R: BufRead> Lines<R> {
    /// Reads a log from here on.
    pub fn new(source: R) -> Self {
        Self {
            source,
            number: 0,
            held: None,
            traceback: Traceback::Outside,
            entry: record::JournalEntry::default(),
            cut: 0,
        }
    }

    /// The next physical line; `None`: there is none.
    fn physical(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut bytes = Vec::new();
        if self.source.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut bytes)? == 0 {
            return Ok(None);
        }
        if bytes.last() != Some(&b'\n') && bytes.len() as u64 == MAX_LINE_BYTES {
            self.cut += usize::from(1 < self.source.skip_until(b'\n')?);
        }
        self.number += 1;
        Ok(Some(bytes))
    }

    /// Whether a line belongs to the traceback of the one before it.
    fn continues(&mut self, line: &Line) -> bool {
        let Some(held) = &mut self.held else { return false };
        let text = line.text.as_str();
        let begins = ["Traceback (most recent call last)", "During handling of the above", "The above exception was"];
        let begins = begins.iter().any(|mark| text.trim_start().starts_with(mark));
        self.traceback = match self.traceback {
            _ if begins => Traceback::Inside,
            Traceback::Inside if text.is_empty() || text.starts_with([' ', '\t']) => Traceback::Inside,
            Traceback::Inside if line.level.is_none() => {
                held.exception = Some(text.to_owned());
                Traceback::Ended
            }
            Traceback::Ended if text.trim().is_empty() => Traceback::Ended,
            _ => Traceback::Outside,
        };
        self.traceback != Traceback::Outside
    }
}

impl<R: BufRead> Iterator for Lines<R> {
    type Item = io::Result<Line>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let bytes = match self.physical() {
                Ok(Some(bytes)) => bytes,
                Ok(None) => return self.held.take().map(Ok),
                Err(error) => return Some(Err(error)),
            };
            let written = String::from_utf8_lossy(&bytes);
            let Some(mut line) = self.entry.read(written.trim_end_matches(['\n', '\r'])) else { continue };
            line.number = self.number;
            if !self.continues(&line)
                && let Some(whole) = self.held.replace(line)
            {
                return Some(Ok(whole));
            }
        }
    }
}

/// Reads a line of text, with or without anything before its message.
fn plain(written: &str) -> Line {
    let cleaned = pasted::clean(written);
    let cleaned = csv_row(cleaned.trim()).map_or(cleaned, Into::into);
    let (line, text) = head::split(cleaned.trim_end());
    if let Some(event) = line.time.is_none().then(|| event(&cleaned)).flatten() {
        return event;
    }
    match record::read(text) {
        Some(inner) => Line {
            time: inner.time.or(line.time),
            node: line.node.or(inner.node),
            level: inner.level.or(line.level),
            ..inner
        },
        None => Line { text: text.to_owned(), ..line },
    }
}

/// The columns of a row of CSV whose last one is the message, joined by `|`. All are quoted, or only the message.
fn csv_row(row: &str) -> Option<String> {
    if row.starts_with('"') && row.contains("\",\"") {
        return Some(row.trim_matches('"').replace("\",\"", " | ").replace("\"\"", "\""));
    }
    let (columns, message) = row.strip_suffix('"')?.split_once(",\"")?;
    let is_plain = !columns.contains(['"', '{']) && !columns.contains(": ");
    is_plain.then(|| format!("{} | {}", columns.replace(',', " | "), message.replace("\"\"", "\"")))
}

/// Reads a row of `kubectl get events`: `5m  Warning  Evicted  pod/pg1  The node was low on resource: memory.`
fn event(row: &str) -> Option<Line> {
    const REASONS: [&str; 9] = [
        "BackOff",
        "Evicted",
        "FailedAttachVolume",
        "FailedMount",
        "FailedScheduling",
        "NodeNotReady",
        "OOMKilling",
        "Preempted",
        "TaintManagerEviction",
    ];
    let (before, after) = row.split_once(" pod/").or_else(|| row.split_once(" Pod/"))?;
    let (reason, (pod, message)) = (before.split_whitespace().next_back()?, after.split_once(' ')?);
    let is_probe = reason == "Killing" && message.contains("liveness probe");
    let text = format!("{reason}: {}", message.trim());
    (is_probe || REASONS.contains(&reason)).then(|| Line {
        node: Some(pod.to_owned()),
        level: Some(Level::Event),
        text,
        ..Line::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each line as `time node level text`, with its exception.
    fn read(text: &str) -> Vec<String> {
        let shown = |line: io::Result<Line>| {
            let line = line.expect("memory is readable");
            let time = line.time.map(|time| time.to_string()).unwrap_or_default();
            let level = line.level.map(|level| format!("{level:?}")).unwrap_or_default();
            let node = line.node.unwrap_or_default();
            let exception = line.exception.map(|exception| format!(" [{exception}]")).unwrap_or_default();
            format!("{}|{time}|{node}|{level}|{}{exception}", line.number, line.text)
        };
        Lines::new(text.as_bytes()).map(shown).collect()
    }

    const MESSAGE: &str = "no action. I am (pg1), the leader with the lock";

    #[test]
    fn whatever_stands_before_a_message_is_split_off() {
        let check = |head: &str, time: &str, node: &str, level: &str| {
            assert_eq!(read(&format!("{head}{MESSAGE}\n")), [format!("1|{time}|{node}|{level}|{MESSAGE}")], "{head}");
        };
        const TIME: &str = "2026-11-23 02:59:11";
        // log.format
        check("2026-11-23 02:59:11,597 INFO: ", TIME, "", "Info");
        check("INFO 2026-11-23 02:59:11,597 ", TIME, "", "Info");
        check("[2026-11-23 02:59:11,597] [INFO] [patroni.ha] ", TIME, "", "Info");
        check("2026-11-23 02:59:11,597 - patroni.ha - WARNING - ", TIME, "", "Warning");
        check("2026-11-23T02:59:11+0100 patroni.ha [1234] ERROR: ", TIME, "", "Error");
        check("2026-11-23 02:59:11,597 ", TIME, "", "");
        check("INFO: ", "", "", "Info");
        // journald
        check("Nov 23 02:59:12 pg1 patroni[812]: 2026-11-23 02:59:11,597 INFO: ", TIME, "pg1", "Info");
        check("2026-11-23T02:59:12+0000 pg1 patroni[812]: 2026-11-23 02:59:11,597 INFO: ", TIME, "pg1", "Info");
        check("2026-11-23T02:59:12.123456+00:00 pg1 patroni[812]: 2026-11-23 02:59:11,597 INFO: ", TIME, "pg1", "Info");
        check("Nov 23 02:59:11 pg1 patroni[812]: INFO: ", "Nov 23 02:59:11", "pg1", "Info");
        check("Nov 23 02:59:11 pg1 patroni[812]: ", "Nov 23 02:59:11", "pg1", "");
        // syslog
        check(
            "<30>Nov 23 02:59:12 pg1.example.org patroni: 2026-11-23 02:59:11,597 INFO: ",
            TIME,
            "pg1.example.org",
            "Info",
        );
        // docker, compose, kubectl, stern
        check("2026-11-23T02:59:12.000000001Z 2026-11-23 02:59:11,597 INFO: ", TIME, "", "Info");
        check("pg1-1  | 2026-11-23 02:59:11,597 INFO: ", TIME, "pg1-1", "Info");
        check("\u{1b}[36mpg1_1  |\u{1b}[0m 2026-11-23 02:59:11,597 INFO: ", TIME, "pg1_1", "Info");
        check("[pod/demo-0/patroni] 2026-11-23 02:59:11,597 INFO: ", TIME, "demo-0", "Info");
        check("[pod/demo-0/patroni] 2026-11-23T02:59:12.1Z 2026-11-23 02:59:11,597 INFO: ", TIME, "demo-0", "Info");
        check("demo-0 patroni 2026-11-23 02:59:11,597 INFO: ", TIME, "demo-0", "Info");
        // quoted in a mail
        check("> > 2026-11-23 02:59:11,597 INFO: ", TIME, "", "Info");
    }

    #[test]
    fn records_hold_the_same() {
        let check = |text: &str, node: &str| {
            let expect = format!("|2026-11-23 02:59:11|{node}|Info|{MESSAGE}");
            let read = read(text);
            assert!(read.len() == 1 && read[0].ends_with(&expect), "{text}: {read:?}");
        };
        let inner = format!("2026-11-23 02:59:11,597 INFO: {MESSAGE}");
        check(&format!(r#"{{"asctime": "2026-11-23 02:59:11,597", "levelname": "INFO", "message": "{MESSAGE}"}}"#), "");
        check(
            &format!(r#"{{"time": "2026-11-23T02:59:11Z", "level": "info", "msg": "{MESSAGE}", "node": "pg1"}}"#),
            "pg1",
        );
        check(
            &format!(r#"{{"__REALTIME_TIMESTAMP":"1795402751597000","_HOSTNAME":"pg1","MESSAGE":"{inner}"}}"#),
            "pg1",
        );
        check(&format!(r#"{{"log":"{inner}\n","stream":"stderr","time":"2026-11-23T02:59:12.5Z"}}"#), "");
        check(
            &format!(
                "Nov 23 02:59:12 pg1 patroni[812]: {{\"time\": \"2026-11-23 02:59:11,597\", \"name\": \"patroni.ha\", \
                 \"level\": \"INFO\", \"message\": \"{MESSAGE}\"}}"
            ),
            "pg1",
        );
        check(&format!("__REALTIME_TIMESTAMP=1795402751597000\n_HOSTNAME=pg1\nMESSAGE={inner}\n_PID=1\n\n"), "pg1");
        check(&format!("\"2026-11-23T02:59:12Z\",\"pg1\",\"{inner}\"\n"), "pg1");
        check(&format!("2026-11-23T02:59:12Z,pg1,\"{inner}\"\n"), "pg1");
    }

    #[test]
    fn a_document_is_no_log() {
        assert!(is_document(b"{\n  \"message\": \"2026-11-23 02:59:11,597 INFO: x\"\n}\n"));
        assert!(
            !is_document(b"{\"message\": \"x\"}\n{\"message\": \"y\"}\n") && !is_document(b"{\"message\": \"x\"}\n")
        );
    }

    #[test]
    fn a_traceback_belongs_to_its_line() {
        let text = "2026-11-23 02:59:11,597 ERROR: Unexpected exception\nTraceback (most recent call last):\n  File \"ha.py\"\n\
                    KeyError: 'a'\n\nDuring handling of the above exception, another exception occurred:\n\n\
                    Traceback (most recent call last):\n  File \"x\"\nValueError: b\n2026-11-23 02:59:12,597 INFO: next\n";
        let expect =
            ["1|2026-11-23 02:59:11||Error|Unexpected exception [ValueError: b]", "11|2026-11-23 02:59:12||Info|next"];
        assert_eq!(read(text), expect);
        let prefixed: String = text.lines().map(|line| format!("pg1  | {line}\n")).collect();
        assert_eq!(read(&prefixed).len(), 2, "{:?}", read(&prefixed));
    }

    #[test]
    fn messages_are_left_alone() {
        for text in
            ["We tried it at noon: no luck", "Awaiting switchover at 2026-11-23T06:00:33+00:00 (in 10 seconds)", ""]
        {
            assert_eq!(read(&format!("{text}\n")), [format!("1||||{text}")]);
            let logged = format!("2026-11-23 02:59:11,597 INFO: {text}\n");
            assert_eq!(read(&logged), [format!("1|2026-11-23 02:59:11||Info|{text}")]);
        }
    }

    #[test]
    fn a_line_without_end_is_cut() {
        let text = format!("{}\n2026-11-23 02:59:11,597 INFO: next\n", "x".repeat(3 << 20));
        let lines = read(&text);
        assert_eq!((lines.len(), lines[1].as_str()), (2, "2|2026-11-23 02:59:11||Info|next"));
    }

    #[test]
    fn the_end_of_a_log_begins_with_a_line() {
        for (bytes, expect) in [(0, ""), (2, ""), (3, "é\n"), (4, "é\n"), (5, "a\né\n"), (9, "a\né\n")] {
            assert_eq!(end_of("a\né\n", bytes), expect, "{bytes}");
        }
    }
}
