//! What messages of Patroni mean, for a terminal.

use std::collections::HashSet;
use std::io::{self, BufRead, Read, Write};

use crate::evidence::log::sign;
use crate::model::message::vocabulary::Vocabulary;
use crate::model::message::{BLANK, Explanation, Match, Message, Speaker};
use crate::parse::log::Lines;
use crate::parse::secrets::prose;
use crate::report::terminal::{Look, printable};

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
            writeln!(out, "{}", look.palette.faint("Most alike:"))?;
        }
        write!(out, "{}", look.wrap("", "  ", &look.palette.bold(&filled(message.text))))?;
        write!(out, "{}", look.wrap("  ", "  ", &look.palette.faint(&origin(message))))?;
        match message.explanation() {
            Some(explanation) => write_explanation(explanation, look, "  ", out)?,
            None => writeln!(out, "  There is no explanation of it yet; the function above shows when it is written.")?,
        }
    }
    Ok(())
}

/// Of a line so much is read, in bytes; the rest of it is passed over.
const MAX_LINE_BYTES: u64 = 1 << 20;

/// Writes a log with an explanation below each message that occurs for the first time, line by line as they arrive. Only known words and names are shown.
///
/// # Errors
///
/// The log cannot be read on, or the writer fails.
pub fn annotate(log: &mut impl BufRead, look: Look, out: &mut impl Write) -> io::Result<()> {
    let mut explained: HashSet<*const Explanation> = HashSet::new();
    let (mut bytes, mut vocabulary) = (Vec::new(), Vocabulary::default());
    while 0 < log.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut bytes)? {
        if !bytes.ends_with(b"\n") && bytes.len() as u64 == MAX_LINE_BYTES {
            log.skip_until(b'\n')?;
        }
        let line = String::from_utf8_lossy(&bytes).trim_end_matches(['\n', '\r']).to_owned();
        bytes.clear();
        let masked = prose::mask(&line);
        vocabulary.add_named(&masked);
        for read in Lines::new(masked.as_bytes()).flatten().filter(|it| it.time.is_some() || it.level.is_some()) {
            let named =
                sign::of_line(&read).into_iter().flat_map(|(sign, fields)| fields.into_iter().take(sign.names()));
            named.chain(read.node.as_deref()).for_each(|name| vocabulary.add(name));
        }
        writeln!(out, "{}", printable(&vocabulary.known(&masked)))?;
        let found = Message::within(&line).into_iter().find_map(Message::explanation);
        if let Some(explanation) = found.filter(|explanation| explained.insert(std::ptr::from_ref(*explanation))) {
            write_explanation(explanation, look, "    ", out)?;
        }
        out.flush()?;
    }
    Ok(())
}

/// `WARNING in the log; Patroni 3.2.0 to 4.1.5 (patroni/ha.py, Ha.is_failover_possible)`
fn origin(message: &Message) -> String {
    let speaker = match message.speaker {
        Speaker::Log(level) => format!("{} in the log", level.to_uppercase()),
        Speaker::Loop => "the outcome of an HA loop, in the log".to_owned(),
        Speaker::Rest => "an answer of the REST API".to_owned(),
        Speaker::Patronictl => "patronictl".to_owned(),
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
