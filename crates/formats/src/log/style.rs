//! The heads by which single programs are recognised.

use crate::log::program::POSTGRES_TOOLS;
use crate::log::{Host, Line, LogLevel, Program, Stamp, Supplement};

/// Reads a head that has no level, or only a letter for it, and returns the message.
pub(super) fn without_level_word<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    match text.as_bytes() {
        [letter, b' ', b'|', b' ', ..] if line.time.is_some() => capnslog(line, *letter, &text[4..]),
        [b'I' | b'W' | b'E' | b'F', b'0' | b'1', ..] => klog(line, text),
        [b'[', ..] => uptime(line, text),
        [b'r', b'a', b'f', b't', b'2', ..] => raft(line, &text[4..]),
        _ => tool(line, text),
    }
}

/// etcd before 3.5: `W | etcdserver: message`.
fn capnslog<'t>(line: &mut Line, letter: u8, text: &'t str) -> Option<&'t str> {
    line.level = Some(LogLevel::of_letter(letter)?);
    line.program = Some(Program::Etcd);
    Some(without_logger(text))
}

/// etcd 3.4: `raft2026/11/23 02:59:11 INFO: message`.
fn raft<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    let (time, length) = Stamp::read(text)?;
    let (level, message) = text[length..].trim_start().split_once(": ")?;
    line.level = Some(LogLevel::named(level)?);
    line.program = Some(Program::Etcd);
    line.set_time(time);
    Some(message)
}

/// Kubernetes: `E1123 02:59:11.597000    812 kubelet.go:12] message`.
fn klog<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    let (head, message) = text.split_once("] ").filter(|(head, _)| head.contains(".go:"))?;
    let (time, _) = Stamp::read(&format!("{}-{}", head.get(1..3)?, head.get(3..)?))?;
    line.level = Some(LogLevel::of_letter(text.as_bytes()[0])?);
    line.set_time(time);
    line.program.get_or_insert(Program::Other);
    Some(message)
}

/// The kernel: `[ 1234.567890] message`.
fn uptime<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    let (seconds, fraction) = text[1..].trim_start().split_once('.')?;
    let message = fraction.get(6..)?.strip_prefix(']')?;
    (seconds.len() < 10 && seconds.parse::<u32>().is_ok()).then_some(())?;
    line.program = Some(Program::Kernel);
    Some(message.trim_start())
}

/// The kernel in `dmesg --time-format=iso`: `2026-11-23T02:59:11,597000+01:00 message`.
pub(super) fn dmesg<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    let head = text.as_bytes().get(..27)?;
    (head[10] == b'T' && head[19] == b',' && matches!(head[26], b'+' | b'-')).then_some(())?;
    let (time, length) = Stamp::read(text)?;
    line.set_time(time);
    line.program = Some(Program::Kernel);
    Some(text[length..].trim_start())
}

/// A tool of PostgreSQL: `pg_rewind: error: message`.
pub(super) fn tool<'t>(line: &mut Line, text: &'t str) -> Option<&'t str> {
    let text = text.trim_start_matches(' ');
    let length = text.bytes().take_while(|byte| !matches!(byte, b':' | b' ')).count();
    let rest = text[length..].strip_prefix(": ")?;
    let name = text[..length].rsplit('/').next().filter(|name| POSTGRES_TOOLS.contains(name))?;
    // A container is often called postgres.
    if Stamp::read(rest).is_some() {
        return None;
    }
    (line.program, line.process, line.pid, line.has_patroni_format) =
        (Some(Program::Postgres), Some(name.into()), None, false);
    let (word, message) = rest.split_once(": ").unwrap_or_default();
    line.level = match word {
        "error" | "Fehler" | "erreur " | "ошибка" | "错误" | "エラー" => Some(LogLevel::Error),
        "fatal" | "FATAL" => Some(LogLevel::Fatal),
        "warning" | "Warnung" | "attention " | "предупреждение" | "precaución" | "警告" => {
            Some(LogLevel::Warning)
        }
        "detail" | "hint" => {
            (line.level, line.supplement) = (None, Some(Supplement::Detail));
            return Some(message);
        }
        // Before version 12 the tools wrote no level.
        _ => {
            let is_error =
                ["could not ", "cannot ", "invalid ", "unrecognized "].iter().any(|start| rest.starts_with(start))
                    || rest.starts_with("server did not start");
            line.level = Some(if is_error { LogLevel::Error } else { LogLevel::Info });
            return Some(rest);
        }
    };
    Some(message.trim_start())
}

/// Whether the text after a time is the rest of a row of PostgreSQL's csvlog, which goes on with user, database and pid.
pub(super) fn is_csvlog(text: &str) -> bool {
    let is_name = |field: Option<&str>| field.is_some_and(|field| field.is_empty() || field.starts_with('"'));
    let Some(mut fields) = text.strip_prefix(',').map(|row| row.split(',')) else { return false };
    is_name(fields.next()) && is_name(fields.next()) && fields.next().is_some_and(|pid| pid.parse::<u32>().is_ok())
}

/// `log_error_verbosity = verbose` puts the SQLSTATE before the message.
pub(super) fn without_sqlstate(text: &str) -> &str {
    let is_code = |code: &str| {
        code.bytes().any(|it| it.is_ascii_digit())
            && code.bytes().all(|it| it.is_ascii_digit() || it.is_ascii_uppercase())
    };
    text.get(..5).filter(|code| is_code(code)).and_then(|_| text[5..].strip_prefix(": ")).unwrap_or(text)
}

/// The time directly after a level, and the text after it.
pub(super) fn time_after_level(text: &str) -> Option<(Stamp, &str)> {
    let text = text.trim_start_matches(GAP).trim_start_matches('[');
    Stamp::read(text).map(|(time, length)| (time, &text[length..]))
}

/// What stands between the parts of a head.
const GAP: [char; 7] = [' ', '\t', ':', '-', '|', ']', ','];

/// Reads the rest of a head that is not PostgreSQL's, and returns the message. `before` is the part of the head before the level.
pub(super) fn after_level<'t>(line: &mut Line, before: &str, behind: &'t str) -> &'t str {
    let mut rest = behind;
    if let Some((time, after_time)) = time_after_level(behind) {
        let written = behind[..behind.len() - after_time.len()].trim_start_matches(GAP);
        if behind.starts_with(": ")
            && written.len() == "2026/11/23 02:59:11.597000".len()
            && written.as_bytes()[4] == b'/'
        {
            line.program = Some(Program::WalG);
        }
        line.set_time(time);
        rest = after_time;
    }
    let rest = rest.trim_start_matches(GAP);
    let has_error_code =
        matches!(rest.as_bytes(), [b'[', b'0'..=b'9', b'0'..=b'9', b'0'..=b'9', b']', b':' | b' ', ..])
            && (rest.as_bytes()[1] <= b'1' && line.time.is_none() || rest.as_bytes()[5] == b':');
    if has_error_code || matches!(before.as_bytes(), [b'P', b'0'..=b'9', b'0'..=b'9', b' ', ..]) {
        line.program = Some(Program::PgBackRest);
        return rest
            .strip_prefix('[')
            .and_then(|code| code.split_once(']'))
            .filter(|_| has_error_code)
            .map_or(rest, |(_, message)| message.trim_start_matches([':', ' ']));
    }
    if let Some((_, message)) =
        rest.split_once("] - ").filter(|(source, _)| source.starts_with('[') && source.contains('@'))
    {
        line.program = Some(Program::ZooKeeper);
        return message;
    }
    let logger = rest.split([':', '.']).next().unwrap_or_default();
    if behind.starts_with(']')
        && matches!(logger, "agent" | "raft" | "serf" | "consul" | "memberlist" | "snapshot" | "http")
    {
        line.program = Some(Program::Consul);
        // The wordings of these two libraries begin with their names.
        return if rest.starts_with("serf: ") || rest.starts_with("memberlist: ") {
            rest
        } else {
            without_logger(rest)
        };
    }
    if before.ends_with('\t') && behind.starts_with('\t') {
        // The console format of zap has the caller before the message, and the fields behind it.
        let mut columns = rest.split('\t').filter(|column| column.contains(' ') || !column.contains(['/', '.']));
        return columns.find(|column| column.contains(' ')).unwrap_or(rest);
    }
    // Spilo's scripts write `TIME - bootstrapping - INFO - `.
    let name = before.trim_matches(GAP);
    if name.starts_with("wal_e.") {
        (line.program, line.process) = (Some(Program::Other), Some("wal-e".into()));
    } else if before.starts_with("- ") && !name.is_empty() && !name.starts_with("patroni") && !name.contains(' ') {
        line.process = Some(name.into());
    }
    if behind.starts_with(": ") && !rest.starts_with(['[', '(']) && !rest.starts_with("patroni.") {
        return rest;
    }
    without_format_fields(rest)
}

/// A message without `name: ` before it.
fn without_logger(text: &str) -> &str {
    text.split_once(": ").filter(|(logger, _)| !logger.contains(' ')).map_or(text, |(_, message)| message.trim_start())
}

/// A message without the fields of Python's logging that cannot begin one: `[812]`, `patroni.ha`, `ha.py:123`, `MainThread`.
fn without_format_fields(mut text: &str) -> &str {
    const MAX_FIELDS: usize = 6;
    for _ in 0..MAX_FIELDS {
        let length = match text.as_bytes().first() {
            Some(b'[') => text.find(']').map(|end| end + 1),
            Some(b'(') => text.find(')').map(|end| end + 1),
            _ => text.find([' ', ':', '|', '\t']).filter(|end| {
                let word = &text[..*end];
                let is_logger =
                    word.starts_with("patroni.") && !word.ends_with("Error") && !word.ends_with("Exception");
                is_logger
                    || word == "patroni"
                    || word.ends_with(".py")
                    || word.contains("Thread")
                    || word.parse::<u32>().is_ok()
            }),
        };
        let Some(length) = length else { break };
        text = text[length..].trim_start_matches(GAP);
    }
    text
}

/// Reads a row of `kubectl get events` or of the events in `kubectl describe`, or the reason why a container ended.
pub(super) fn kubernetes_event(line: &mut Line, row: &str) -> Option<String> {
    let row = row.trim_start();
    if let Some(reason) = row.strip_prefix("Reason:  ").map(str::trim) {
        ["OOMKilled", "CrashLoopBackOff", "Evicted", "ErrImagePull", "ImagePullBackOff"]
            .contains(&reason)
            .then_some(())?;
        (line.program, line.level) = (Some(Program::Kubernetes), Some(LogLevel::Warning));
        return Some(format!("{reason}: container state"));
    }
    (row.contains("Warning ") || row.contains("Normal ")).then_some(())?;
    let columns: Vec<&str> =
        row.split("  ").flat_map(|it| it.split('\t')).map(str::trim).filter(|it| !it.is_empty()).collect();
    let at = columns.iter().take(4).position(|column| matches!(*column, "Warning" | "Normal"))?;
    let columns = match &columns[at..] {
        // `-o wide` adds FIRST SEEN, COUNT and NAME after the message.
        [event @ .., _, count, _] if 4 <= event.len() && count.parse::<u32>().is_ok() => event,
        event => event,
    };
    let [kind, reason, object, .., message] = columns else { return None };
    reason.bytes().all(|letter| letter.is_ascii_alphabetic()).then_some(())?;
    if let Some(pod) = object.strip_prefix("pod/").or_else(|| object.strip_prefix("Pod/")) {
        line.host = Some(Host::named(pod));
    }
    line.level = Some(if *kind == "Warning" { LogLevel::Warning } else { LogLevel::Info });
    line.program = Some(Program::Kubernetes);
    Some(format!("{reason}: {message}"))
}
