//! Recognises Patroni's standard output. If Patroni has `log.dir`, it holds little but what PostgreSQL's tools print, and most of
//! those lines have neither a time nor a level.

use std::collections::BTreeSet;

use crate::message::catalogue::EventClass;
use crate::pasted_text::is_marked;
use crate::run::Kind;

/// The events that Patroni's own calls of the tools print without a head, apart from those of pg_isready.
const TOOL_EVENTS: [&str; 5] =
    ["initdb.", "pg_ctl.signaled", "pg_ctl.promoting", "basebackup.progress", "rewind.progress"];

/// So many addresses are remembered at which PostgreSQL did not accept connections.
const MAX_ADDRESSES: usize = 100;

/// Follows the lines of the tools in one file.
#[derive(Clone, Debug, Default)]
pub(crate) struct StandardOutput {
    /// Whether the name of the file says that it is Patroni's output.
    pub is_named: bool,
    has_tool_lines: bool,
    /// Where the last result of pg_isready is that PostgreSQL does not accept connections.
    unready: BTreeSet<String>,
    /// Whether initdb can go on with its indented list of locales.
    awaits_locales: bool,
}

impl StandardOutput {
    pub(crate) fn of_file(path: &str) -> Self {
        let name = path.rsplit('/').next().unwrap_or_default().to_lowercase();
        let has_word = |words: &[&str]| name.split(['.', '-', '_']).any(|word| words.contains(&word));
        Self { is_named: has_word(&["patroni", "nohup"]) && has_word(&["out", "stdout", "stderr"]), ..Self::default() }
    }

    /// Takes a line, and returns whether it is only a step of a tool, which no other reader needs.
    pub(crate) fn take(&mut self, text: &str, kind: Option<Kind>) -> bool {
        let Some(Kind { id: Some(id), class, .. }) = kind else {
            self.awaits_locales &= kind.is_none() && text.starts_with("  ");
            return self.awaits_locales;
        };
        self.awaits_locales = id == "initdb.progress";
        if let Some(result) = id.strip_prefix("postgres.isready_") {
            self.take_probe(text.split(' ').next().unwrap_or_default(), result == "accepting");
            return false;
        }
        let is_of_tool = TOOL_EVENTS.iter().any(|event| id.starts_with(event));
        self.has_tool_lines |= is_of_tool;
        is_of_tool && class == EventClass::Routine
    }

    fn take_probe(&mut self, address: &str, is_accepting: bool) {
        self.has_tool_lines = true;
        if is_accepting {
            self.unready.remove(address);
        } else if self.unready.len() < MAX_ADDRESSES {
            self.unready.insert(address.to_owned());
        }
    }

    /// Whether the lines of the tools make a log of a file that has no line with a head.
    /// In any other file than Patroni's, a result of pg_isready that no later one ends can be the news by itself.
    pub(crate) fn is_log(&self, has_unknown_lines: bool) -> bool {
        self.has_tool_lines && (self.is_named || self.unready.is_empty() && !has_unknown_lines)
    }

    /// Whether a program printed this unknown line, although it reads like a sentence. Callbacks and translated tools print such
    /// lines. A command, a table or a document is still left to its reader.
    pub(crate) fn is_printed_sentence(&self, text: &str) -> bool {
        let first_word = text.split_whitespace().next().unwrap_or_default();
        let is_key = first_word.ends_with(':') && first_word.starts_with(|it: char| it.is_ascii_lowercase());
        let is_document = is_key || first_word.starts_with(['{', '[']);
        self.is_named && !is_document && !is_marked(text.trim_end_matches(':'))
    }
}
