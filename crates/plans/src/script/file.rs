//! A plan's script as a file: the mark and the checksum that it is written with, and what they tell about it later.

use sha2::{Digest, Sha256};

use patrolint_model::source_map::one_line;

/// The script `plan.sh` records how far it has come in `plan.sh.progress`.
pub const PROGRESS_SUFFIX: &str = ".progress";

const INTERPRETER: &str = "#!/bin/sh";

/// The start of the third line. The checksum follows it.
const MARK: &str = "# Written by patrolint plan. Checksum: ";

/// The line of a script's body that gets the checksum, under which the script records its progress.
pub(super) const CHECKSUM_VARIABLE: &str = "\nchecksum=";

/// A script that patrolint has written.
#[derive(Clone, Copy, Debug)]
pub struct ScriptFile<'a> {
    text: &'a str,
    /// Scripts of earlier releases have none.
    checksum: Option<&'a str>,
}

/// A whole script: the headline, the mark with the checksum, and the body.
pub(crate) fn sealed(headline: &str, body: &str) -> String {
    let with_checksum = |checksum: &str| {
        let body = body.replacen(&format!("{CHECKSUM_VARIABLE}\n"), &format!("{CHECKSUM_VARIABLE}{checksum}\n"), 1);
        format!("{INTERPRETER}\n# {}\n{MARK}{checksum}\n{body}", one_line(headline))
    };
    with_checksum(&checksum(&with_checksum("")))
}

fn checksum(text: &str) -> String {
    Sha256::digest(text).iter().take(8).map(|byte| format!("{byte:02x}")).collect()
}

impl<'a> ScriptFile<'a> {
    /// `None` if the text is not a script of patrolint.
    pub fn parse(text: &'a str) -> Option<Self> {
        let mut lines = text.lines();
        if lines.next()? != INTERPRETER {
            return None;
        }
        let checksum = text.lines().find_map(|line| line.strip_prefix(MARK)).filter(|it| !it.is_empty());
        let verdict = lines.next()?.strip_prefix("# ").and_then(|headline| headline.split_once(": "));
        let has_verdict = verdict.is_some_and(|(word, _)| ["GO", "NO-GO", "UNDETERMINED", "DONE"].contains(&word));
        (checksum.is_some() || has_verdict).then_some(Self { text, checksum })
    }

    /// Whether it can change a cluster. Otherwise it only prints why there is no plan.
    pub fn has_steps(&self) -> bool {
        self.text.lines().any(|line| line.starts_with("if begin "))
    }

    /// Whether it differs from what patrolint wrote, or has no checksum that would show that.
    pub fn is_edited(&self) -> bool {
        self.checksum.is_none_or(|stated| checksum(&self.text.replace(stated, "")) != stated)
    }

    /// Whether its progress file shows work that has begun, and that was neither finished nor rolled back.
    pub fn is_unfinished(&self, progress: &str) -> bool {
        // The fields of a record are the checksum, the list of steps, the step, its state and the time.
        let records = progress.lines().map(|line| Vec::from_iter(line.split(' ')));
        let last = records.rev().find(|fields| fields.first().copied() == self.checksum);
        last.is_some_and(|fields| fields.get(3) != Some(&"finished"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_shows_an_edit_and_names_the_progress() {
        let text = sealed("GO: You can pause cluster demo.", "set -eu\nchecksum=\nif begin 1 Pause; then :; fi\n");
        let script = ScriptFile::parse(&text).expect("it has the mark");
        let checksum = script.checksum.expect("it has a checksum");
        assert!(script.has_steps() && !script.is_edited() && text.contains(&format!("\nchecksum={checksum}\n")));
        assert!(ScriptFile::parse(&text.replace("Pause", "Resume")).is_some_and(|script| script.is_edited()));

        let begun = format!("{checksum} steps 1 started 9\nother steps 1 finished 9\n");
        assert!(script.is_unfinished(&begun) && !script.is_unfinished("other steps 1 started 9\n"));
        assert!(!script.is_unfinished(&format!("{begun}{checksum} rollback 2 finished 9\n")));
        assert!(ScriptFile::parse("#!/bin/sh\n# Mine: a backup\n").is_none());
    }
}
