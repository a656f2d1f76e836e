//! Runs a command on another host with the system's `ssh`.

use std::io::{ErrorKind, Read};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use patrolint_formats::input::child_process::{ChildProcess, Termination};
use patrolint_formats::input::files::reason;

use crate::client::deadline::TimeLimit;

/// How `ssh` is run.
#[derive(Clone, Debug)]
pub struct Ssh {
    /// The user's replacement for `ssh`, as a command of the shell.
    pub command: Option<String>,
    /// How long one run may take.
    pub limit: TimeLimit,
    /// The largest output, in bytes.
    pub max_bytes: u64,
}

/// Why a command gave no result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SshError {
    /// The DCS has something else in place of a host.
    #[error("its address in the DCS is not a host name or an IP address")]
    NotAHost,
    /// `ssh` is not installed, or cannot be read from.
    #[error("cannot run ssh: {0}")]
    NotRun(String),
    /// The host or the command hangs.
    #[error("it did not finish within {} s", .0.as_secs_f64())]
    TimedOut(Duration),
    /// The output has more bytes than this.
    #[error("it sent more than {} MiB", .0 >> 20)]
    TooLarge(u64),
}

impl Ssh {
    /// Runs a command of the remote shell, and returns its standard output. It never asks for a password.
    ///
    /// # Errors
    ///
    /// The host is no plain name, or a limit is exceeded.
    pub(crate) fn run(
        &self,
        host: &str,
        remote_command: &str,
        input: Option<Arc<[u8]>>,
    ) -> Result<(Vec<u8>, Termination), SshError> {
        if !is_host(host) {
            return Err(SshError::NotAHost);
        }
        let mut command = Command::new(if self.command.is_some() { "sh" } else { "ssh" });
        if let Some(own) = &self.command {
            // As with GIT_SSH_COMMAND, the shell reads only the user's text. The host is one of its arguments.
            command.args(["-c", &format!("exec {own} \"$@\""), "ssh"]);
        }
        // ssh takes the first value of an option, so the user's own options win.
        command.args(["-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10"]);
        // A host that drops large packets lets the connection begin, and then says no more.
        command.args(["-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=2", "--", host, remote_command]);
        let limit = self.limit.now();
        let mut process = ChildProcess::start_with_input(&mut command, limit, input)
            .map_err(|error| SshError::NotRun(reason(&error)))?;
        let mut output = Vec::new();
        match process.by_ref().take(self.max_bytes + 1).read_to_end(&mut output) {
            Err(error) if error.kind() == ErrorKind::TimedOut => Err(SshError::TimedOut(limit)),
            Err(error) => Err(SshError::NotRun(reason(&error))),
            Ok(count) if self.max_bytes < count as u64 => Err(SshError::TooLarge(self.max_bytes)),
            Ok(_) => match process.finish() {
                Termination { code: None, .. } => Err(SshError::TimedOut(limit)),
                termination => Ok((output, termination)),
            },
        }
    }
}

/// The start of a remote command that runs a script of several lines in `sh`, whatever the login shell is. `$0` has to follow.
pub(crate) fn shell_command(script: &str) -> String {
    format!("sh -c '{}'", script.replace('\'', r"'\''"))
}

/// Whether a text is a host name or an IP address. ssh passes the host to the shell in a `ProxyCommand`, so `--` is not enough.
pub fn is_host(text: &str) -> bool {
    is_plain_name(text) || text.parse::<std::net::Ipv6Addr>().is_ok()
}

/// Whether a text means nothing special as an argument, to a shell, or in a path.
pub(crate) fn is_plain_name(text: &str) -> bool {
    const MAX_BYTES: usize = 253;
    text.len() <= MAX_BYTES
        && text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_and_addresses_are_hosts() {
        for host in ["pg1", "db-1.example.org", "10.0.0.1", "fd00::1", "::1"] {
            assert!(is_host(host), "{host}");
        }
        for host in ["", "-oProxyCommand=x", "a b", "a;b", "$(a)", "root@a", "a\n", "../a", "%h", "a:22"] {
            assert!(!is_host(host), "{host}");
        }
    }
}
