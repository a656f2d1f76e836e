//! The prefixes that syslog, journald, container runtimes and remote shells put before every line.

use smol_str::SmolStr;

use crate::log::level::Marker;
use crate::log::program::POSTGRES_TOOLS;
use crate::log::{Host, Line, Program, Stamp};

/// So many prefixes without a fixed form are remembered.
const MAX_KNOWN: usize = 32;

/// Prefixes such as `pg1: ` of pdsh. They are recognised before a time, and remembered for the lines of a traceback, which have none.
#[derive(Debug, Default)]
pub(super) struct KnownPrefixes(Vec<(String, SmolStr)>);

impl KnownPrefixes {
    pub(super) fn add(&mut self, prefix: &str, name: &str) {
        if self.0.len() < MAX_KNOWN
            && prefix.ends_with([' ', ':', '\t'])
            && !self.0.iter().any(|(known, _)| known == prefix)
        {
            self.0.push((prefix.to_owned(), name.into()));
        }
    }

    pub(super) fn strip<'t>(&self, line: &mut Line, text: &'t str) -> &'t str {
        for (prefix, name) in &self.0 {
            if let Some(rest) = text.strip_prefix(prefix.as_str()).or_else(|| (text == prefix.trim_end()).then_some(""))
            {
                line.host.get_or_insert_with(|| Host::guessed(name));
                return rest;
            }
        }
        text
    }
}

/// Removes one prefix from the start of a text; `None`: there is none.
pub(super) fn strip<'t>(line: &mut Line, text: &'t str, follows_time: bool) -> Option<&'t str> {
    if follows_time {
        let runtime = ["stdout F", "stderr F", "stdout P", "stderr P"].iter().find_map(|mark| text.strip_prefix(mark));
        if let Some(rest) = runtime.map(after_blank).or_else(|| syslog(line, text)) {
            return Some(rest);
        }
    }
    // People cut the time off.
    let bare = text.trim_start();
    let has_tag = !bare.starts_with(|first: char| first.is_ascii_digit())
        && bare.split(' ').take(2).any(|word| word.ends_with("]:") && !word.starts_with('[') || word == "kernel:");
    let without_time =
        if has_tag && line.process.is_none() && line.program.is_none() { syslog(line, bare) } else { None };
    without_time.or_else(|| priority(line, text)).or_else(|| pod(line, text)).or_else(|| compose(line, text))
}

/// Whether the text after a time begins with syslog's host and program.
pub(super) fn is_syslog(text: &str) -> bool {
    syslog(&mut Line::default(), text.trim_start()).is_some()
}

fn after_blank(text: &str) -> &str {
    text.strip_prefix(' ').unwrap_or(text)
}

fn is_host_name(word: &str) -> bool {
    let is_of_name = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_');
    word.starts_with(|first: char| first.is_ascii_alphanumeric())
        && word.bytes().all(is_of_name)
        && Marker::named(word).is_none()
        && !matches!(word, "Error" | "Warning" | "Info")
}

/// `pg1 patroni[812]: `, also without the host or the pid.
fn syslog<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    text.starts_with(|first: char| first != '[').then_some(())?;
    let (first, rest) = text.split_once(' ')?;
    let (host, tag, rest) = if first.ends_with("]:") || first == "kernel:" {
        (None, first, rest)
    } else {
        is_host_name(first).then_some(())?;
        // A translation program puts a blank before the pid.
        let end = if rest.starts_with("patroni [") { rest.find("]: ").map(|end| end + 2) } else { rest.find(' ') };
        let (tag, rest) = end.map_or((rest, ""), |end| (&rest[..end], &rest[end + 1..]));
        (Some(first), tag, rest)
    };
    let tag = tag.strip_suffix(':')?;
    let (identifier, pid) = match tag.strip_suffix(']').and_then(|tag| tag.split_once('[')) {
        Some((identifier, pid)) => (identifier, Some(pid.parse().ok()?)),
        None => (tag, None),
    };
    let identifier = identifier.rsplit('/').next().unwrap_or_default().trim_matches(['(', ')', ' ']);
    let program = Program::of_identifier(identifier);
    // Without a pid, two words and a colon may as well begin a message.
    let is_tag = pid.is_some() || program.is_some() || identifier.starts_with("patroni") || Stamp::read(rest).is_some();
    if !is_tag || !is_host_name(&identifier.replace('@', "")) {
        return None;
    }
    line.set_service(host, identifier, pid);
    Some(if program == Some(Program::Postgres) { without_sequence(rest) } else { rest })
}

/// PostgreSQL numbers the messages and their lines for syslog: `[3-1] `.
fn without_sequence(text: &str) -> &str {
    let numbers = text.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    let is_sequence =
        |numbers: &str| numbers.contains('-') && numbers.bytes().all(|it| it.is_ascii_digit() || it == b'-');
    numbers.filter(|(numbers, _)| is_sequence(numbers)).map_or(text, |(_, rest)| after_blank(rest))
}

/// `<30>`, and behind it the head of RFC 5424: `1 TIME HOST PROGRAM PID ID DATA `.
fn priority<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    let (number, rest) = text.strip_prefix('<')?.split_once('>')?;
    number.parse::<u8>().ok()?;
    let fields: Vec<&str> = rest.splitn(7, ' ').collect();
    let ["1", time, host, identifier, pid, _, rest] = fields.as_slice() else { return Some(rest) };
    line.set_time(Stamp::read(time)?.0);
    line.set_service(Some(host), identifier, pid.parse().ok());
    Some(rest.strip_prefix("- ").or_else(|| Some(rest.split_once("] ")?.1)).unwrap_or(rest))
}

/// `[pod/pg-0/patroni] ` of `kubectl logs --prefix`.
fn pod<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    let (path, rest) = text.strip_prefix("[pod/")?.split_once(']')?;
    line.host = Some(Host::named(path.split('/').next()?));
    Some(after_blank(rest))
}

/// `pg1-1  | ` of Docker Compose.
fn compose<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    const MAX_NAME_BYTES: usize = 120;
    let pipe = text.bytes().take(MAX_NAME_BYTES).position(|byte| byte == b'|')?;
    let (name, rest) = (text[..pipe].trim(), &text[pipe + 1..]);
    // Swarm adds the machine to the name of the task.
    let name = name.split('@').next().filter(|name| is_host_name(name) && !POSTGRES_TOOLS[..4].contains(name))?;
    let is_row = (rest.contains('|') || text.starts_with(' ') && !rest.contains(':'))
        && Stamp::read(rest.trim_start()).is_none()
        && !rest.starts_with(" {");
    if is_row || line.time.is_some() && Stamp::read(rest.trim_start()).is_none() {
        return None;
    }
    line.host = Some(Host::named(name));
    Some(after_blank(rest))
}
