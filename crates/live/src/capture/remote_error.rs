//! Why a member's host was not read.

use patrolint_formats::input::child_process::Termination;
use patrolint_logs::message::ssh::reason_in;
use patrolint_model::secrets::prose;

use crate::client::ssh::SshError;

/// The most members that are visited.
pub(super) const MAX_MEMBERS: usize = 64;

/// The exit code of ssh's own failures.
pub const SSH_FAILED: i32 = 255;

/// What ssh says if a host does not answer. Source: OpenSSH, sshconnect.c and clientloop.c.
const SILENCE: [&str; 4] = ["timed out", "No route to host", "Network is unreachable", "not responding"];

/// Why a member's host gave nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RemoteError {
    /// ssh did not run to its end.
    #[error(transparent)]
    Ssh(#[from] SshError),
    /// The member's key has no address.
    #[error("the DCS has no usable address for it")]
    NoHost,
    /// The name could mean something to the remote shell.
    #[error("its name has characters that are not safe in a command")]
    UnsafeName,
    /// There are too many members.
    #[error("only {MAX_MEMBERS} members are visited")]
    TooMany,
    /// ssh or the remote command failed.
    #[error("ssh ended with exit code {code}{}", .reason.map(|reason| format!(": {reason}")).unwrap_or_default())]
    Failed {
        /// 255 is ssh's own.
        code: i32,
        /// Why ssh itself gave up. These words are fixed, so they can be stored.
        reason: Option<&'static str>,
        /// Whether ssh gave up because nothing came from the host.
        is_silence: bool,
        /// Its last error message. It is for the terminal, and is not stored.
        message: String,
    },
    /// The program that was sent could not be stored.
    #[error("patrolint could not be stored in its temporary directory")]
    NotStored {
        /// Why. It is for the terminal, and is not stored.
        message: String,
    },
    /// The output is something else, or it exceeds a bound.
    #[error("it did not send a usable capture")]
    NoCapture,
    /// patrolint found another configuration there.
    #[error("patrolint read the configuration of another member or cluster there")]
    OtherMember,
}

impl RemoteError {
    /// The error of a command that has ended with this exit code.
    pub(super) fn of_exit(code: i32, termination: &Termination) -> Self {
        let errors = if code == SSH_FAILED { termination.errors.as_str() } else { "" };
        let is_silence = SILENCE.iter().any(|words| errors.contains(words));
        Self::Failed { code, reason: reason_in(errors), is_silence, message: last_error(termination) }
    }

    /// Whether the host has not answered in time, as opposed to refusing something.
    pub fn is_silence(&self) -> bool {
        matches!(self, Self::Ssh(SshError::TimedOut(_)) | Self::Failed { is_silence: true, .. })
    }
}

pub(super) fn last_error(termination: &Termination) -> String {
    const MAX_BYTES: usize = 300;
    let lines = || termination.errors.lines().rev().map(str::trim).filter(|line| !line.is_empty());
    let line = lines().find_map(|line| line.strip_prefix("error: ")).or_else(|| lines().next()).unwrap_or_default();
    prose::mask(&line[..line.floor_char_boundary(MAX_BYTES)])
}
