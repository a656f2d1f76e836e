//! Joins the lines of one message: a Python traceback, or a message of PostgreSQL with its DETAIL and HINT.

use crate::log::{Line, LogLevel, Program, Supplement};

/// So many hosts can be in the middle of a message at the same time.
const MAX_OPEN: usize = 16;

/// So many details or exceptions of a message are kept, and so many bytes of each.
const MAX_PARTS: usize = 6;
const MAX_PART_BYTES: usize = 4_000;

/// So many of the innermost functions of a traceback are kept.
const MAX_FUNCTIONS: usize = 16;
const MAX_FUNCTION_BYTES: usize = 64;

/// A traceback ends after so many lines that are neither frames nor indented. Pasting can remove the indentation of its code.
const MAX_STRAY_LINES: u8 = 2;

/// Holds the last message of each host until the next line shows that it is complete.
#[derive(Debug, Default)]
pub(super) struct Joiner {
    open: Vec<OpenMessage>,
    follows_bare_time: bool,
}

#[derive(Debug)]
struct OpenMessage {
    line: Line,
    part: Part,
}

/// The part of a message that was read last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    Text,
    Detail,
    /// A statement, which is not kept.
    Hidden,
    Frames {
        stray_lines: u8,
    },
    Exception,
    /// The blank line after an exception, where another traceback can follow.
    AfterException,
}

impl Joiner {
    pub(super) fn push(&mut self, mut line: Line, out: &mut dyn FnMut(Line)) {
        // Copied from Grafana, each line has its time on a line before it. Two times in a row have lost a message.
        let is_bare_time = line.time.is_some() && line.text.is_empty() && line.level.is_none() && line.host.is_none();
        if !std::mem::replace(&mut self.follows_bare_time, is_bare_time) && is_bare_time {
            return;
        }
        if quotes_history(&line.text) {
            line.text = without_escapes(&line.text);
        }
        // Most messages of a long log are one line with a head, and follow one like it.
        if let [open] = self.open.as_mut_slice()
            && open.part == Part::Text
            && open.line.host == line.host
            && is_plain_message(&line)
        {
            return out(std::mem::replace(&mut open.line, line));
        }
        // journalctl writes its prefix only before the first line of a message.
        let has_no_prefix = line.host.is_none() && line.time.is_none();
        let of_host = self.open.iter().rposition(|open| has_no_prefix || open.line.host == line.host);
        if let Some(index) = of_host {
            let open = &mut self.open[index];
            if open.take(&line) {
                open.line.guessed_lines += usize::from(open.is_guess(&line));
                return;
            }
            inherit_interleaved_head(&self.open[index].line, &mut line);
            if has_no_prefix {
                self.finish(out);
            } else {
                out(self.open.remove(index).line);
            }
        }
        let open = OpenMessage::of(line);
        if open.line.level.is_none() && open.line.supplement.is_none() && open.line.time.is_none() {
            return out(open.line);
        }
        if MAX_OPEN <= self.open.len() {
            out(self.open.remove(0).line);
        }
        self.open.push(open);
    }

    pub(super) fn finish(&mut self, out: &mut dyn FnMut(Line)) {
        self.open.drain(..).for_each(|open| out(open.line));
    }
}

impl OpenMessage {
    /// Begins a message. An excerpt can begin anywhere in a traceback.
    fn of(mut line: Line) -> Self {
        let text = line.text.trim_start();
        let is_traceback = begins_traceback(text) || line.level.is_none() && frame(text).is_some();
        let is_exception = line.level.is_none() && line.supplement.is_none() && is_exception(text, true);
        if !is_traceback && !is_exception {
            let part =
                if line.supplement.is_some_and(|it| it != Supplement::Detail) { Part::Hidden } else { Part::Text };
            return Self { line, part };
        }
        let first = Line { text: std::mem::take(&mut line.text), ..Line::default() };
        line.level.get_or_insert(LogLevel::Error);
        let mut open = Self { line, part: Part::Frames { stray_lines: 0 } };
        open.take(&first);
        open
    }

    /// Adds a line if it belongs to this message; returns whether it does.
    fn take(&mut self, next: &Line) -> bool {
        if let Some(supplement) = next.supplement {
            return self.take_supplement(supplement, next);
        }
        let text = next.text.trim_start();
        // Patroni logs the traceback of a failed request as a message of its own.
        if begins_traceback(text)
            && self.can_have_traceback()
            && (next.level.is_none() || self.part == Part::Text && self.line.text.starts_with("Exception happened"))
        {
            self.part = Part::Frames { stray_lines: 0 };
            return true;
        }
        if next.level.is_some() {
            // libpq reports each address that it has tried.
            let is_of_exception = self.part == Part::Exception && next.program == Some(Program::Postgres);
            // Under a service the line has that service's time and name, and no head of its own.
            let has_no_head = next.time.is_none() && next.process.is_none()
                || next.outer_time.is_none()
                    && self.line.exceptions.last().is_some_and(|it| it.contains("Is the server running"))
                    && next.pid.is_none_or(|pid| Some(pid) == self.line.pid);
            return is_of_exception && has_no_head && append(self.line.exceptions.last_mut(), text);
        }
        let is_indented = next.text.starts_with(['\t', ' ']) && !text.is_empty() || text.starts_with("#011");
        let text = text.trim_start_matches("#011");
        match self.part {
            // Python indents a frame by two blanks, and its code by more.
            Part::Frames { stray_lines }
                if is_indented && next.text.starts_with(' ') && next.text.len() - text.len() <= 2 =>
            {
                let is_known = frame(text).is_some() || is_exception(text, true);
                if is_known { self.take_traceback_line(text, true, 0) } else { self.take_stray_line(text, stray_lines) }
            }
            Part::Frames { stray_lines } => self.take_traceback_line(text, is_indented, stray_lines),
            Part::Exception | Part::AfterException if text.is_empty() => {
                self.part = Part::AfterException;
                true
            }
            Part::Exception => {
                const STARTS: [&str; 7] = [
                    "TCP/IP connections on ",
                    "Reason: ",
                    "HTTP response ",
                    "connection to server ",
                    "Is the server ",
                    "This probably ",
                    "before or while",
                ];
                (is_indented || STARTS.iter().any(|start| text.starts_with(start)))
                    && append(self.line.exceptions.last_mut(), text)
            }
            // People shorten a traceback to its last line.
            Part::Text
                if self.line.has_patroni_format
                    && self.can_have_traceback()
                    && matches!(text, "..." | "…" | "[...]") =>
            {
                self.take_traceback_line(text, true, 0)
            }
            Part::Text if frame(text).is_some() && self.can_have_traceback() => self.take_traceback_line(text, true, 0),
            Part::Text if self.goes_on_with_history(text) => append(Some(&mut self.line.text), &without_escapes(text)),
            _ if !is_indented || self.line.level.is_none() && self.line.supplement.is_none() => false,
            Part::Text if self.is_one_line() => false,
            Part::Text | Part::Detail if self.line.program == Some(Program::Postgres) && has_rest_of_head(next) => {
                false
            }
            Part::Text if self.line.program.is_some() => append(Some(&mut self.line.text), text),
            Part::Text => {
                self.part = Part::Detail;
                add(&mut self.line.details, text)
            }
            Part::Detail => append(self.line.details.last_mut(), text),
            Part::Hidden => true,
            Part::AfterException => false,
        }
    }

    /// Patroni quotes a timeline history with one line for each timeline, and with dots for those that it leaves out.
    fn goes_on_with_history(&self, text: &str) -> bool {
        let is_entry = || {
            let text = without_escapes(text);
            let mut words = text.split_whitespace();
            let has_timeline = words.next().is_some_and(|word| word.parse::<u32>().is_ok());
            let position = words.next().and_then(|word| word.split_once('/'));
            has_timeline
                && position.is_some_and(|(high, low)| [high, low].iter().all(|it| u32::from_str_radix(it, 16).is_ok()))
        };
        quotes_history(&self.line.text) && (text == "..." || is_entry())
    }

    /// At the level INFO, Patroni goes on in further lines only to quote a program: `pg_controldata:`, `stderr=…`.
    fn is_one_line(&self) -> bool {
        let Line { level, program, text, .. } = &self.line;
        *level == Some(LogLevel::Info)
            && matches!(program, None | Some(Program::Patroni))
            && !text.ends_with(':')
            && !["pg_controldata:", "stdout=", "stderr="].iter().any(|start| text.trim_start().starts_with(start))
    }

    /// Whether nothing but blanks has joined a line to this message. PostgreSQL and libpq indent with a tab.
    fn is_guess(&self, taken: &Line) -> bool {
        taken.text.starts_with(' ')
            && !taken.text.trim_start_matches(' ').starts_with('\t')
            && taken.supplement.is_none()
            && !matches!(self.part, Part::Frames { .. })
            && !(self.line.text.starts_with("pg_controldata:") && taken.text.contains(": "))
    }

    fn can_have_traceback(&self) -> bool {
        let is_python = matches!(self.line.program, None | Some(Program::Other))
            && self.line.level.is_some_and(|level| LogLevel::Warning <= level);
        is_python || matches!(self.part, Part::Frames { .. } | Part::Exception | Part::AfterException)
    }

    fn take_supplement(&mut self, supplement: Supplement, next: &Line) -> bool {
        // psycopg puts DETAIL and HINT into its exception.
        let is_of_exception = self.part == Part::Exception && next.time.is_none_or(|_| next.pid.is_none());
        let is_same_process = self.line.pid.zip(next.pid).is_none_or(|(own, other)| own == other);
        if !is_of_exception
            && (self.line.level.is_none() && self.line.supplement.is_none()
                || self.line.has_patroni_format
                || !is_same_process)
        {
            return false;
        }
        if supplement == Supplement::Statement {
            self.line.set_statement(&next.text);
        }
        if supplement == Supplement::Detail {
            add(&mut self.line.details, &next.text);
        }
        if !is_of_exception {
            self.line.program = Some(Program::Postgres);
            self.part = if supplement == Supplement::Detail { Part::Detail } else { Part::Hidden };
        }
        true
    }

    fn take_traceback_line(&mut self, text: &str, is_indented: bool, stray_lines: u8) -> bool {
        self.part = Part::Frames { stray_lines: 0 };
        if let Some((file, function)) = frame(text) {
            let is_name = function.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            if is_name && function.len() < MAX_FUNCTION_BYTES {
                self.line.functions.drain(..self.line.functions.len().saturating_sub(MAX_FUNCTIONS - 1));
                self.line.functions.push(function.into());
            }
            if let Some((_, module)) =
                file.rsplit_once("/patroni/").filter(|(_, module)| !module.contains("-packages/"))
            {
                self.line.frame = Some(format!("{module} {function}"));
            }
        } else if is_exception(text, is_indented) {
            self.part = Part::Exception;
            // The last exception says most, so it takes the place of the one before if there are many.
            self.line.exceptions.truncate(MAX_PARTS - 1);
            add(&mut self.line.exceptions, text);
        } else if !is_indented && !begins_traceback(text) {
            return self.take_stray_line(text, stray_lines);
        }
        true
    }

    fn take_stray_line(&mut self, text: &str, stray_lines: u8) -> bool {
        self.part = Part::Frames { stray_lines: stray_lines + 1 };
        stray_lines < MAX_STRAY_LINES && !text.starts_with(['`', '$'])
    }
}

/// The two processes of pg_basebackup write a head and its message separately. If one line has both heads, the next one lacks its own.
fn inherit_interleaved_head(before: &Line, line: &mut Line) {
    let has_both = before.process.as_deref() == Some("pg_basebackup") && before.text.contains("pg_basebackup:");
    if has_both && line.program.is_none() && !line.has_patroni_format {
        (line.program, line.process, line.level) = (before.program, before.process.clone(), before.level);
    }
}

/// Whether a line has its own time and level, and cannot begin a traceback.
fn is_plain_message(line: &Line) -> bool {
    line.time.is_some()
        && line.level.is_some()
        && line.supplement.is_none()
        && line.text.starts_with(|first: char| first.is_ascii_lowercase())
}

/// Whether a line begins like what is left of `FATAL:  `. PostgreSQL indents the further lines of a message with a tab.
fn has_rest_of_head(line: &Line) -> bool {
    let head = line.text.trim_start_matches(' ').split_once(":  ");
    head.is_some_and(|(level, _)| !level.contains(char::is_whitespace))
}

fn begins_traceback(text: &str) -> bool {
    ["Traceback (most recent call last)", "During handling of the above", "The above exception was"]
        .iter()
        .any(|mark| text.starts_with(mark))
}

/// File and function in `File "/usr/lib/python3/patroni/ha.py", line 12, in run`.
fn frame(text: &str) -> Option<(&str, &str)> {
    let (file, rest) = text.strip_prefix("File \"")?.split_once('"')?;
    Some((file, rest.rsplit_once(" in ").map_or("", |(_, function)| function)))
}

/// Whether a line is `module.Class: message`. Where other text may stand as well, the class has to be named like an exception.
fn is_exception(text: &str, must_be_typical: bool) -> bool {
    let length = text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_')).count();
    let (name, rest) = text.split_at(length);
    if !(rest.is_empty() || rest == ":" || rest.starts_with(": "))
        || !name.starts_with(|first: char| first.is_ascii_alphabetic())
    {
        return false;
    }
    let class = name.rsplit('.').next().unwrap_or_default();
    let is_typical = class != "Error"
        && (class.ends_with("Error")
            || class.ends_with("error") && class != "error" && (!must_be_typical || class != name)
            || class.ends_with("Exception")
            || class != name
                && class.starts_with(|first: char| first.is_ascii_uppercase())
                && (class.ends_with("Failed") || 2 < rest.len()));
    is_typical
        || !must_be_typical
            && (class.starts_with(|first: char| first.is_ascii_uppercase()) || class != name && !rest.is_empty())
}

fn add(parts: &mut Vec<String>, text: &str) -> bool {
    if parts.len() < MAX_PARTS {
        parts.push(text.to_owned());
    }
    true
}

fn quotes_history(text: &str) -> bool {
    text.starts_with("primary: history=") || text.starts_with("master: history=")
}

/// rsyslog writes a tab and a line break as octal numbers.
fn without_escapes(text: &str) -> String {
    text.replace("#011", " ").replace("#012", " ")
}

fn append(part: Option<&mut String>, text: &str) -> bool {
    if let Some(part) = part.filter(|part| part.len() < MAX_PART_BYTES) {
        part.extend([" ", text]);
    }
    true
}
