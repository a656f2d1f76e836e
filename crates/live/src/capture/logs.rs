//! Logs in a capture.

use std::io::{self, Read};

use serde_json::json;

use patrolint_formats::capture_additions::{HIDDEN, LEFT_OUT, LogSources, NOT_A_LOG};
use patrolint_formats::input::files::exclusion;
use patrolint_formats::input::files::room::Room;
use patrolint_formats::input::files::stream;
use patrolint_formats::input::{RawFile, Unread, files, text};
use patrolint_formats::log::{end_of, read_text, start_of};
use patrolint_formats::stored::CAPTURE_VERSION;
use patrolint_logs::message::masking::Masker;
use patrolint_logs::message::matcher::KnownMessage;
use patrolint_logs::message::transcript::Transcript;
use patrolint_logs::message::vocabulary::Vocabulary;
use patrolint_model::bounds::MAX_LOGS_BYTES;
use patrolint_model::source_map::one_line;

use crate::capture::files::pretty;
use crate::capture::log_excerpt::Period;
use crate::capture::{Picture, file_name};

/// The most that one of the included logs may take, in bytes.
const MAX_LOG_BYTES: usize = MAX_LOGS_BYTES / 2;

/// So many bytes at the start show whether a file is a log.
const START_BYTES: usize = 64 << 10;

/// The file in a member's folder that lists where its logs come from.
pub(super) const SOURCES: &str = "sources.json";

/// The problem that this file states for a log that patrolint's user may not read.
pub const PERMISSION_DENIED: &str = "permission denied";

/// The logs of one member's host.
pub struct MemberLogs {
    /// Where they were looked for.
    pub sources: LogSources,
    /// The name of each in the member's folder, and its text. Of one program, the newest comes first.
    pub(super) files: Vec<(String, String)>,
}

impl MemberLogs {
    /// Begins without a log.
    pub fn new(member: Option<String>, period: &Period) -> Self {
        let sources = LogSources {
            patrolint_log_sources: CAPTURE_VERSION,
            member,
            since: period.start(),
            ..LogSources::default()
        };
        Self { sources, files: Vec::new() }
    }

    /// The same in so many bytes. The largest logs lose their first lines.
    pub fn within(mut self, max_bytes: usize) -> Self {
        let mut by_size: Vec<&mut String> = self.files.iter_mut().map(|(_, text)| text).collect();
        by_size.sort_by_key(|text| text.len());
        let (count, mut bytes_left, mut is_cut) = (by_size.len(), max_bytes, false);
        for (index, text) in by_size.into_iter().enumerate() {
            let kept = end_of(text, bytes_left / (count - index));
            bytes_left -= kept.len();
            if kept.len() < text.len() {
                (*text, is_cut) = (kept.to_owned(), true);
            }
        }
        if is_cut {
            self.sources.missing.push("the start of the period is left out for lack of room".to_owned());
        }
        self
    }
}

impl Picture {
    /// The logs of this host with only harmless words.
    pub fn masked(&self, mut logs: MemberLogs) -> MemberLogs {
        let mut masker = self.masker();
        let transcripts: Vec<_> = logs.files.iter().map(|(_, text)| Transcript::read(text, &mut masker)).collect();
        for ((_, text), transcript) in logs.files.iter_mut().zip(transcripts) {
            *text = transcript.masked(&masker);
        }
        logs
    }

    /// Adds logs that are masked already, in the folder of their member.
    pub fn add_member_logs(&mut self, logs: MemberLogs) {
        let folder = file_name(logs.sources.member.as_deref().unwrap_or("this-host"));
        for (name, text) in logs.files.into_iter().chain([(SOURCES.to_owned(), pretty(&json!(logs.sources)))]) {
            self.add_log(format!("logs/{folder}/{name}"), text.into_bytes());
        }
    }

    /// Adds the logs among the files of a folder, unpacked and with only harmless words; returns a line for all that is left out.
    pub fn add_logs(&mut self, folder: &str, files: Vec<RawFile>) -> Vec<String> {
        let mut masker = self.masker();
        let prefix = format!("{}/", folder.trim_start_matches("./").trim_end_matches('/'));
        let (mut left_out, mut bytes_left) = (Vec::new(), MAX_LOGS_BYTES);
        let mut add = |name: &str, end: Result<LogEnd, String>| {
            let parts = name.strip_prefix(&prefix).unwrap_or(name).split('/');
            let path = parts.filter(|part| !part.is_empty()).map(file_name).collect::<Vec<_>>().join("/");
            let mut end = match end {
                Ok(end) => end,
                Err(reason) => return left_out.push(format!("{} is left out: {reason}", one_line(&path))),
            };
            end.shorten(bytes_left.min(MAX_LOG_BYTES));
            if 0 < end.lines_above {
                let reason = format!("logs may take {} MiB, and one of them half of that", MAX_LOGS_BYTES >> 20);
                left_out.push(format!(
                    "the first {} lines of {} are left out: {reason}",
                    end.lines_above,
                    one_line(&path)
                ));
            }
            bytes_left -= end.text.len();
            let transcript = Transcript::read(&end.text, &mut masker);
            self.add_log(format!("logs/{path}"), transcript.masked(&masker).into_bytes());
        };
        let mut room = Room::beside(&files);
        let files = files.into_iter().flat_map(|file| files::unpacked(file, &mut room));
        let (large, others): (Vec<_>, Vec<_>) =
            files.partition(|file| matches!(file.unread, Some(Unread::Deferred(_))));
        for file in others {
            add(&file.name, LogEnd::of_file(&file));
        }
        stream::read_deferred(
            large,
            |_, source| LogEnd::of_stream(source),
            |file, end| {
                add(&file.name, end.map_err(|error| files::reason(&error)).and_then(LogEnd::checked));
            },
        );
        if !left_out.is_empty() {
            let bytes = (left_out.join("\n") + "\n").into_bytes();
            self.files.push(RawFile { name: format!("logs/{LEFT_OUT}"), bytes, ..RawFile::default() });
        }
        left_out
    }

    /// Adds a log that has any lines. It gets a number if its name is taken.
    fn add_log(&mut self, path: String, bytes: Vec<u8>) {
        let numbered = (100..).map(|number| format!("{path}.{number}"));
        let is_free = |name: &String| self.files.iter().all(|file| file.name != *name);
        if let Some(name) = [path.clone()].into_iter().chain(numbered).find(is_free).filter(|_| !bytes.is_empty()) {
            self.files.push(RawFile { name, bytes, ..RawFile::default() });
        }
    }

    /// A masker that shows the names which the other files of the capture show anyway.
    fn masker(&self) -> Masker {
        let others = self.files.iter().filter(|file| !file.name.starts_with("logs/"));
        let mut masker = Masker::default();
        masker.vocabulary = Vocabulary::with(others.filter_map(|file| str::from_utf8(&file.bytes).ok()));
        masker.secrets = self.secrets.clone();
        masker
    }
}

/// The last lines of a log.
#[derive(Default)]
struct LogEnd {
    text: String,
    lines_above: usize,
}

impl LogEnd {
    /// # Errors
    ///
    /// Why the file is not kept.
    fn of_file(file: &RawFile) -> Result<Self, String> {
        match &file.unread {
            None => Self { text: text::decode(&file.bytes).text.into_owned(), lines_above: 0 }.checked(),
            Some(Unread::Binary) => Err(NOT_A_LOG.to_owned()),
            Some(Unread::Excluded(exclusion::HIDDEN)) => Err(HIDDEN.to_owned()),
            Some(unread) => Err(unread.reason()),
        }
    }

    fn of_stream(source: &mut dyn Read) -> io::Result<Self> {
        let mut end = Self::default();
        text::decode_stream(source, |lines| {
            end.text.push_str(lines);
            if 2 * MAX_LOG_BYTES < end.text.len() {
                end.shorten(MAX_LOG_BYTES);
            }
        })?;
        Ok(end)
    }

    fn checked(self) -> Result<Self, String> {
        if is_log(&self.text) { Ok(self) } else { Err(NOT_A_LOG.to_owned()) }
    }

    fn shorten(&mut self, max_bytes: usize) {
        let cut = self.text.len() - end_of(&self.text, max_bytes).len();
        self.lines_above += self.text[..cut].lines().count();
        self.text.drain(..cut);
    }
}

/// Whether a text is a log, or the output of a program that failed before it could log.
pub(super) fn is_log(text: &str) -> bool {
    let mut is_log = false;
    read_text(start_of(text, START_BYTES), &mut |line| {
        is_log = is_log || line.is_logged() || !line.exceptions.is_empty() || KnownMessage::of_line(&line).is_some();
    });
    is_log
}
