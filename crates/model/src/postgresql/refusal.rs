//! Values that fit the type of a parameter, and that the server refuses nevertheless. `pg_settings` does not show these checks.

use crate::postgresql::parameter::boolean;
use crate::postgresql::server::Server;
use crate::syntax::python;
use crate::syntax::tree::Value;

/// A check of a parameter's value, which PostgreSQL calls a check hook.
#[derive(Clone, Copy, Debug)]
pub struct ValueCheck {
    name: &'static str,
    /// The first major that has it.
    since: u8,
    /// Whether it passes a value in lower case.
    accepts: fn(&str) -> bool,
    /// The values that pass, in words.
    pub takes: &'static str,
}

/// Source: what `postgres -c NAME=VALUE -C NAME` answers, PostgreSQL 19.
const CHECKS: [ValueCheck; 2] = [
    ValueCheck {
        name: "log_min_messages",
        since: 19,
        accepts: is_list_of_levels,
        takes: "one log level, and at most one more for each process type, such as \"warning, autovacuum:debug1\"",
    },
    ValueCheck {
        name: "standard_conforming_strings",
        since: 19,
        accepts: is_on,
        takes: "on in PostgreSQL 19 and newer",
    },
];

const LEVELS: [&str; 13] = [
    "debug", "debug1", "debug2", "debug3", "debug4", "debug5", "error", "fatal", "info", "log", "notice", "panic",
    "warning",
];

const PROCESS_TYPES: [&str; 15] = [
    "archiver",
    "autovacuum",
    "backend",
    "bgworker",
    "bgwriter",
    "checkpointer",
    "ioworker",
    "postmaster",
    "slotsyncworker",
    "startup",
    "syslogger",
    "walreceiver",
    "walsender",
    "walsummarizer",
    "walwriter",
];

impl ValueCheck {
    /// The check of a parameter, if some major has one.
    pub fn of(name: &str) -> Option<Self> {
        CHECKS.into_iter().find(|check| check.name.eq_ignore_ascii_case(name))
    }

    /// Whether the server refuses a value; `None` if that depends on a version that is not known.
    pub fn refuses(self, value: &Value, server: Option<Server<'_>>) -> Option<bool> {
        if (self.accepts)(&python::exposed(value).to_lowercase()) {
            return Some(false);
        }
        let known = server.filter(|server| !server.has_unknown_major())?;
        Some(self.since <= known.version.major())
    }
}

fn is_on(text: &str) -> bool {
    boolean(text) == Some(true)
}

fn is_list_of_levels(text: &str) -> bool {
    // The level for all other processes is the item without a type.
    let mut types = Vec::new();
    for item in text.split(',').map(|item| item.trim().trim_matches('"')) {
        let (process, level) = item.split_once(':').map_or((None, item), |(process, level)| (Some(process), level));
        if !LEVELS.contains(&level)
            || types.contains(&process)
            || process.is_some_and(|it| !PROCESS_TYPES.contains(&it))
        {
            return false;
        }
        types.push(process);
    }
    types.contains(&None)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expectations are the answers of PostgreSQL 19.0.
    #[test]
    fn lists_of_levels_are_read_as_the_server_reads_them() {
        for valid in ["debug", " warning ", "warning, autovacuum:debug1", "warning,\"backend:log\""] {
            assert!(is_list_of_levels(valid), "{valid}");
        }
        let wrong_items =
            ["", "warnin", "warning,", "warning,foo:log", "warning, backend : log", "warning backend:log"];
        let wrong_counts = ["autovacuum:debug1", "warning,error", "warning,backend:log,backend:log"];
        for invalid in wrong_items.into_iter().chain(wrong_counts) {
            assert!(!is_list_of_levels(invalid), "{invalid}");
        }
    }
}
