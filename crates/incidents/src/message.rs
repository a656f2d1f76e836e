//! What messages mean, for a terminal.

use std::collections::HashSet;
use std::io::{self, BufRead, Read, Write};

use patrolint_answer::document::terminal::{Look, printable};
use patrolint_formats::input::text::LineDecoder;
use patrolint_formats::{log, pasted};
use patrolint_logs::message::catalogue::EntryOrigin;
use patrolint_logs::message::masking::Masker;
use patrolint_logs::message::matcher::{KnownMessage, Writer};
use patrolint_logs::message::transcript::Transcript;
use patrolint_logs::message::{BLANK, Explanation, Match, Message, transcript};
use patrolint_model::bounds::MAX_LINE_BYTES;

/// So many messages that a text may be are shown.
const MAX_MATCHES: usize = 3;

/// Writes the messages that a text may be, and what they mean.
///
/// # Errors
///
/// The writer fails.
pub fn write(found: &[Match], look: Look, out: &mut impl Write) -> io::Result<()> {
    for (index, Match { message, is_whole }) in found.iter().take(MAX_MATCHES).enumerate() {
        if 0 < index {
            writeln!(out)?;
        }
        if index == 0 && !is_whole {
            writeln!(out, "{}", look.palette.faint("Closest known message:"))?;
        }
        write!(out, "{}", look.wrap("", "  ", &look.palette.bold(&filled(message.text))))?;
        write!(out, "{}", look.wrap("  ", "  ", &look.palette.faint(&origin(message))))?;
        match message.explanation() {
            Some(explanation) => write_explanation(explanation, look, "  ", out)?,
            None => write!(
                out,
                "{}",
                look.wrap("  ", "  ", "patrolint has no explanation for it. The function above writes it.")
            )?,
        }
    }
    Ok(())
}

/// Writes a message that the catalogues know, where it comes from, and what it means.
///
/// # Errors
///
/// The writer fails.
pub fn write_known(message: &KnownMessage, look: Look, out: &mut impl Write) -> io::Result<()> {
    let wording: Vec<&str> = message.entry.wording.literals().collect();
    write!(out, "{}", look.wrap("", "  ", &look.palette.bold(&wording.join("…"))))?;
    let source = message.recorded().find_map(|entry| match entry.origin {
        EntryOrigin::Recorded { file, releases, .. } => Some(format!(" {} ({file})", releases.replace('-', " to "))),
        _ => None,
    });
    let event =
        message.definition().map(|it| format!("; event {}, class {}", it.id, it.class.name())).unwrap_or_default();
    let origin = format!("{}{}{event}", message.entry.program.name(), source.unwrap_or_default());
    write!(out, "{}", look.wrap("  ", "  ", &look.palette.faint(&origin)))?;
    let meaning = message.definition().and_then(|it| it.meaning).unwrap_or("patrolint has no explanation for it.");
    write!(out, "{}", look.wrap("  ", "  ", meaning))?;
    let Some(quoted) = quoted_error(message) else { return Ok(()) };
    writeln!(out, "\n{}", look.palette.faint("The reason that it quotes:"))?;
    write_known(&quoted, look, out)
}

/// The innermost error of another server that a message quotes as its reason.
fn quoted_error(message: &KnownMessage) -> Option<KnownMessage> {
    let reason = message.field("reason")?;
    let starts = reason.rmatch_indices(": ").map(|(at, _)| at + 2).chain([0]);
    let mut known = starts.filter_map(|at| KnownMessage::find(reason[at..].trim_start(), Writer::Quoted));
    known.find(|it| it.definition().is_some_and(|it| it.meaning.is_some()))
}

/// A log is explained in parts of about this size, in bytes.
const PART_BYTES: usize = 256 << 10;

/// A program that has more to write does so in blocks of this size, in bytes.
const BLOCK_BYTES: usize = 4_096;

/// Writes a log or a ticket with an explanation below each message that occurs for the first time, line by line as they arrive.
/// The user's own sentences are shown, and everything else is masked as in a capture.
///
/// # Errors
///
/// The log cannot be read on, or the writer fails.
pub fn annotate(log: &mut impl BufRead, look: Look, out: &mut impl Write) -> io::Result<()> {
    let mut explained: HashSet<&str> = HashSet::new();
    let (mut masker, mut arrivals, mut is_fenced) = (Masker::default(), Arrivals::default(), false);
    while let Some(part) = arrivals.next_part(log)? {
        for section in transcript::sections(&part) {
            for line in Transcript::read(&section, &mut masker).lines(&masker) {
                is_fenced ^= pasted::plain_line(line.written).starts_with("```");
                writeln!(out, "{}", printable(line.prose.as_ref().filter(|_| !is_fenced).unwrap_or(&line.masked)))?;
                let explanation = explanation_of(line.written);
                if let Some(explanation) = explanation.filter(|explanation| explained.insert(explanation.meaning)) {
                    write_explanation(&explanation, look, "    ", out)?;
                }
            }
        }
        out.flush()?;
    }
    Ok(())
}

fn explanation_of(line: &str) -> Option<Explanation> {
    let message = log::read_line(line).iter().filter_map(KnownMessage::of_line).next_back()?;
    let of_catalogue = || Some(Explanation { meaning: message.definition()?.meaning?, ..Explanation::default() });
    Message::of(&message).into_iter().find_map(Message::explanation).cloned().or_else(of_catalogue)
}

/// Cuts a stream into parts without waiting for more. A message stays together, because only its STATEMENT shows that a client wrote it.
#[derive(Default)]
struct Arrivals {
    pending: String,
    read_bytes: usize,
    decoder: LineDecoder,
}

impl Arrivals {
    fn next_part(&mut self, log: &mut impl BufRead) -> io::Result<Option<String>> {
        loop {
            let available = log.fill_buf()?.len();
            let mut bytes = Vec::new();
            let mut length = log.by_ref().take(MAX_LINE_BYTES as u64).read_until(b'\n', &mut bytes)?;
            if length == 0 {
                return Ok(Some(std::mem::take(&mut self.pending)).filter(|rest| !rest.is_empty()));
            }
            if !bytes.ends_with(b"\n") && length == MAX_LINE_BYTES {
                length += log.skip_until(b'\n')?;
            }
            self.read_bytes += length;
            let line = self.decoder.decode(&bytes).trim_end_matches(['\n', '\r']).to_owned() + "\n";
            let begins_message = || log::read_line(line.trim_end()).iter().any(|line| line.level.is_some());
            if PART_BYTES < self.pending.len() && (4 * MAX_LINE_BYTES < self.pending.len() || begins_message()) {
                return Ok(Some(std::mem::replace(&mut self.pending, line)));
            }
            self.pending += &line;
            if length == available && !self.read_bytes.is_multiple_of(BLOCK_BYTES) {
                return Ok(Some(std::mem::take(&mut self.pending)));
            }
        }
    }
}

/// `WARNING in the log; Patroni 3.2.0 to 4.1.5 (patroni/ha.py, Ha.is_failover_possible)`
fn origin(message: &Message) -> String {
    let speaker = match message.speaker {
        "loop" => "the outcome of an HA loop, in the log".to_owned(),
        "rest" => "a REST API response".to_owned(),
        "patronictl" => "patronictl".to_owned(),
        level => format!("{} in the log", level.to_uppercase()),
    };
    let (file, function) = message.function.split_once(' ').unwrap_or((message.function, ""));
    let function = if function.is_empty() { String::new() } else { format!(", {function}") };
    let releases: Vec<String> = message.releases.split(' ').map(|range| range.replace('-', " to ")).collect();
    format!("{speaker}; Patroni {} (patroni/{file}{function})", releases.join(", "))
}

/// A message with dots where Patroni writes names and numbers.
fn filled(text: &str) -> String {
    text.replace(BLANK, "…")
}

fn write_explanation(explanation: &Explanation, look: Look, indent: &str, out: &mut impl Write) -> io::Result<()> {
    write!(out, "{}", look.wrap(indent, indent, &filled(explanation.meaning)))?;
    if let Some(next) = explanation.next {
        let head = format!("{indent}{} ", look.palette.bold("next:"));
        write!(out, "{}", look.wrap(&head, &format!("{indent}      "), &filled(next)))?;
    }
    if let Some((first, others)) = explanation.rules.split_first() {
        let head = format!("{indent}{} ", look.palette.bold("more:"));
        let others = if others.is_empty() { String::new() } else { format!("; also {}", others.join(", ")) };
        write!(out, "{}", look.wrap(&head, &format!("{indent}      "), &format!("patrolint explain {first}{others}")))?;
    }
    Ok(())
}
