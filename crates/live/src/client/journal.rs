//! The journal of systemd and the kernel's ring buffer, through `journalctl` and `dmesg`.

use std::io;
use std::process::Command;
use std::time::Duration;

use patrolint_formats::input::child_process::{ChildProcess, Termination};

/// Which messages are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum JournalQuery {
    /// Those of these units, and what systemd says about them.
    Units(Vec<String>),
    /// Those of the kernel and of shutdowns, from all boots.
    Kernel,
    /// Those that the kernel still has in memory.
    RingBuffer,
}

impl JournalQuery {
    /// Starts the program that prints them; `since` is in seconds since 1970.
    ///
    /// # Errors
    ///
    /// The program is not installed.
    pub fn start(&self, since: i64, limit: Duration) -> io::Result<ChildProcess> {
        let mut command = Command::new(if *self == Self::RingBuffer { "dmesg" } else { "journalctl" });
        // `--quiet` would also hide the notice that this user may not see the messages of the system.
        let options = ["--no-pager".to_owned(), "--output=short-iso".to_owned(), format!("--since=@{since}")];
        match self {
            Self::Units(units) => command.args(options).args(units.iter().map(|unit| format!("--unit={unit}"))),
            // `--dmesg` would leave out the boot that ended in the failure.
            Self::Kernel => command.args(options).args([
                "_TRANSPORT=kernel",
                "+",
                "SYSLOG_IDENTIFIER=systemd-logind",
                "SYSLOG_IDENTIFIER=systemd-shutdown",
            ]),
            Self::RingBuffer => command.arg("--time-format=iso"),
        };
        ChildProcess::start(command.env("LC_ALL", "C").env("SYSTEMD_COLORS", "0"), limit)
    }

    /// The source, for a message.
    pub fn describe(&self) -> String {
        match self {
            Self::Units(units) => format!("the journal of {}", units.join(" and ")),
            Self::Kernel => "the journal".to_owned(),
            Self::RingBuffer => "dmesg".to_owned(),
        }
    }
}

/// Why the program did not print all messages, if it did not.
pub(crate) fn obstacle(termination: &Termination) -> Option<io::Error> {
    const DENIALS: [&str; 4] =
        ["not seeing messages", "insufficient permissions", "not permitted", "Permission denied"];
    if DENIALS.iter().any(|denial| termination.errors.contains(denial)) {
        return Some(io::ErrorKind::PermissionDenied.into());
    }
    if termination.errors.contains("No journal files were found") {
        return Some(io::ErrorKind::NotFound.into());
    }
    match termination.code {
        Some(0) => None,
        Some(code) => Some(io::Error::other(format!("it ended with exit code {code}"))),
        None => Some(io::ErrorKind::TimedOut.into()),
    }
}
