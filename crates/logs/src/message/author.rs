//! Who wrote a line, a field or a passage. `masking` decides from that alone what is shown of it.

use std::sync::LazyLock;

use regex::Regex;

use patrolint_formats::log::{Line, LogLevel, Program};
use patrolint_model::secrets::invocation;
use patrolint_model::syntax::prompt::typed_command;

use crate::message::catalogue::CatalogueEntry;
use crate::message::functions::may_be_raised_in_terse_log;
use crate::message::wording::{Blank, FieldType};

/// The author of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Author {
    /// The operating system, the dynamic loader, etcd, a backup tool or an object store, or Python about its own code.
    System,
    /// Python or a library. The sentences are its own, but the values in them can come from a configuration.
    Library,
    /// A program that has logged a message which no catalogue knows.
    Program,
    /// The user, in the sentences of a ticket.
    Person,
    /// It can be anybody.
    Unknown,
}

/// The exceptions that quote only names from the source code.
const ERRORS_OF_CODE: [&str; 6] =
    ["AttributeError", "ImportError", "ModuleNotFoundError", "NameError", "TypeError", "UnboundLocalError"];

/// The tools that archive commands and scripts call. They begin an error with their own name.
pub(super) const SHELL_TOOLS: [&str; 16] = [
    "bash", "cat", "chmod", "chown", "cp", "curl", "gunzip", "gzip", "mkdir", "mv", "rm", "rsync", "scp", "sh", "ssh",
    "tar",
];

impl Author {
    /// Who wrote a line that no catalogue knows.
    pub fn of_line(line: &Line) -> Self {
        // An application's error can quote anything. All messages of PostgreSQL's tools are known, and all fatal ones of
        // Patroni, so an unknown one quotes something, too.
        let quotes_anything = line.has_statement && line.level <= Some(LogLevel::Error)
            || may_be_raised_in_terse_log(line)
            || line.program == Some(Program::Postgres) && line.process.is_some()
            || line.has_patroni_format && line.level == Some(LogLevel::Fatal);
        let tool = line.text.split_once(": ").and_then(|(name, _)| name.rsplit(['/', '-']).next());
        match line.level {
            _ if Self::of_details(line) == Self::System => Self::System,
            Some(_) if quotes_anything => Self::Unknown,
            Some(_) => Self::Program,
            None if tool.is_some_and(|name| SHELL_TOOLS.contains(&name)) || line.text.contains(": line ") => {
                if line.text.ends_with(" not found") { Self::System } else { Self::Library }
            }
            None => Self::Unknown,
        }
    }

    /// Who wrote the details of a line. At the level DEBUG, a tool prints its settings and its requests.
    pub fn of_details(line: &Line) -> Self {
        let is_of_system = line.program.is_some_and(is_system) || line.process.as_deref() == Some("wal-e");
        if is_of_system && line.level != Some(LogLevel::Debug) { Self::System } else { Self::Unknown }
    }

    /// Who wrote the text that follows a known message.
    pub fn of_rest(entry: &CatalogueEntry) -> Self {
        if is_system(entry.program) { Self::System } else { Self::Unknown }
    }

    /// Who wrote a field of free text. `before` is the literal text in front of it.
    pub fn of_field(entry: &CatalogueEntry, before: &str, blank: &Blank) -> Self {
        let wording = &entry.wording;
        let has = |kind: FieldType| wording.blanks.iter().any(|blank| blank.kind == kind);
        // The reason for a failure can repeat the value that has caused it.
        if blank.kind != FieldType::Text || has(FieldType::Secret) || has(FieldType::Command) {
            return Self::Unknown;
        }
        let tells_of_failure =
            ["ould not ", "cannot ", "failed", "by signal"].iter().any(|it| wording.source.contains(it));
        let is_reason =
            blank.name == "reason" || entry.program == Program::Postgres && before.ends_with(": ") && tells_of_failure;
        match entry.program {
            program if is_system(program) => Self::System,
            // patronictl repeats what a server or a proxy has answered.
            Program::Patronictl => Self::Unknown,
            // A client ends `COPY FROM STDIN` with a reason of its own.
            _ if !is_reason || before.starts_with("COPY from stdin") => Self::Unknown,
            // Other reasons can come from libpq, which quotes the connection string.
            Program::Postgres if has(FieldType::Path) || wording.source.contains("by signal") => Self::System,
            _ => Self::Library,
        }
    }

    /// Who wrote the message of an exception of this class.
    pub fn of_exception(class: &str) -> Self {
        // psycopg repeats the server's error with the client's values, and PyYAML the line that it cannot read.
        // The message of a KeyError is the key, and anybody can write "Error".
        if class.starts_with("psycopg") || class.starts_with("yaml.") || matches!(class, "KeyError" | "Error") {
            return Self::Unknown;
        }
        if ERRORS_OF_CODE.contains(&class) || class.starts_with("botocore.") { Self::System } else { Self::Library }
    }

    /// Splits a text of this author where it begins to quote Python, the operating system, the loader or an object store.
    pub fn passages(self, text: &str) -> Vec<(Self, &str)> {
        static MARKS: LazyLock<Regex> = LazyLock::new(|| {
            let marks = [
                r"(?P<class>[A-Za-z_][\w.]*(?:Error|Exception)|\bError|\bException)(?:: |\(|:$)",
                r"(?P<errno>\[Errno -?\d+\] )",
                r"[\w/+.-]+\.so(?:\.\d+)*: |undefined symbol: |An error occurred \(\w+\) when calling ",
            ];
            Regex::new(&format!("(?-u:{})", marks.join("|"))).expect("the pattern is a constant that the tests compile")
        });
        let has_trace = ["Err", "Exception", ".so", "symbol: ", "error occurred"].iter().any(|it| text.contains(it));
        if self == Self::System || !has_trace {
            return vec![(self, text)];
        }
        let (mut passages, mut author, mut start) = (Vec::new(), self, 0);
        for mark in MARKS.captures_iter(text) {
            passages.push((author, &text[start..mark.get_match().start()]));
            start = mark.get_match().start();
            author = match mark.name("class") {
                Some(class) => {
                    passages.push((Self::System, class.as_str()));
                    start = class.end();
                    Self::of_exception(class.as_str())
                }
                None if mark.name("errno").is_some() => Self::Library,
                None => Self::System,
            };
        }
        passages.push((author, &text[start..]));
        passages
    }
}

fn is_system(program: Program) -> bool {
    matches!(program, Program::Etcd | Program::PgBackRest | Program::WalG)
}

/// Whether a line that no program has logged reads like a person's: words, and no command, statement, setting or row of a table.
pub(crate) fn is_prose(line: &str) -> bool {
    const STATEMENTS: [&str; 7] = ["ALTER", "COPY", "CREATE", "DELETE", "INSERT", "SELECT", "UPDATE"];
    let text = line.trim_start_matches(['>', '#', '*', '-', ' ']);
    let is_plain = |word: &&str| {
        let word = word.trim_matches(|letter: char| letter.is_ascii_punctuation());
        !word.is_empty()
            && word.chars().all(|letter| letter.is_alphabetic() || !letter.is_ascii() || "'-".contains(letter))
    };
    let words: Vec<&str> = text.split_whitespace().collect();
    let Some(first) = words.first().filter(|_| !line.starts_with([' ', '\t', '|', '+', '{', '"'])) else {
        return false;
    };
    let begins_in_lower_case = first.starts_with(|letter: char| letter.is_ascii_lowercase());
    let is_statement = STATEMENTS.contains(first)
        || text.ends_with(';') && STATEMENTS.contains(&&*first.to_uppercase())
        || first.ends_with("=#")
        || first.ends_with("=>");
    let is_setting = begins_in_lower_case && first.ends_with(':') || words.get(1) == Some(&"=");
    let is_command = typed_command(line).is_some() || invocation::begins_with_command(text);
    let has_sentence =
        words.len() <= 2 * words.iter().copied().filter(is_plain).count() && (2 < words.len() || !begins_in_lower_case);
    has_sentence && !is_statement && !is_setting && !is_command
}
