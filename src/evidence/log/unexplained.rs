//! The errors in logs that nothing explains. A diagnosis that passes over them is no all-clear.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;

use crate::evidence::coverage::{CoverageGap, GapKind};
use crate::parse::grave;
use crate::parse::log::{Level, Line};

/// How many line numbers of a file are named.
const NAMED_LINES: usize = 3;

/// What programs write about a failure in lines without a level, or with a low one.
static FAILURE: LazyLock<Regex> = LazyLock::new(|| {
    let levels = r#"\b(PANIC|FATAL|ERROR|CRITICAL|FEHLER|PANIK|ERREUR)(:|\]| \[)|"level": ?"(error|fatal|panic)"|level=(error|fatal|panic)| [EC] \| "#;
    let events = "Traceback \\(most|[Oo]ut of memory|oom-kill|I/O error|No space left|segfault|terminated by signal|command failed|\
                  Failed with result|soft lockup";
    Regex::new(&format!("(?-u:{levels}|{events})")).expect("the pattern is a constant that the tests compile")
});

/// The unexplained errors of each file, by the index of the file.
#[derive(Clone, Debug, Default)]
pub(super) struct UnexplainedErrors(BTreeMap<usize, OfFile>);

#[derive(Clone, Debug, Default)]
struct OfFile {
    count: usize,
    first_lines: BTreeSet<usize>,
}

/// Whether a line reports a failure.
pub(super) fn is_failure(line: &Line) -> bool {
    // PostgreSQL writes these in every start and in every clean stop.
    const ROUTINE: [&str; 4] = [
        "the database system is ",
        "terminating connection due to administrator command",
        "terminating walreceiver process due to administrator command",
        "terminating background worker",
    ];
    let is_failure = match line.level {
        Some(Level::Error | Level::Critical | Level::Fatal) => true,
        Some(Level::Debug) => false,
        _ => FAILURE.is_match(&line.text) || grave::is_message(&line.text),
    };
    is_failure && !ROUTINE.iter().any(|routine| line.text.contains(routine))
}

impl UnexplainedErrors {
    pub(super) fn add(&mut self, file: usize, line: usize) {
        let errors = self.0.entry(file).or_default();
        errors.count += 1;
        if errors.first_lines.len() < NAMED_LINES {
            errors.first_lines.insert(line);
        }
    }

    /// Takes back a line that a later one has explained.
    pub(super) fn remove(&mut self, file: usize, line: usize) {
        let Some(errors) = self.0.get_mut(&file) else { return };
        errors.count -= 1;
        errors.first_lines.remove(&line);
        if errors.count == 0 {
            self.0.remove(&file);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A gap for each file. It names lines and quotes none, because nothing is known about the secrets in them.
    pub(super) fn gaps(&self, files: &[String]) -> impl Iterator<Item = CoverageGap> {
        self.0.iter().map(|(file, OfFile { count, first_lines })| {
            let lines: Vec<String> = first_lines.iter().map(usize::to_string).collect();
            let more = if lines.len() < *count { ", …" } else { "" };
            let reason = match count {
                1 => format!("1 error is not explained (line {})", lines.concat()),
                _ => format!("{count} errors are not explained (lines {}{more})", lines.join(", ")),
            };
            CoverageGap::new(&files[*file], GapKind::Unexplained, reason)
        })
    }
}
