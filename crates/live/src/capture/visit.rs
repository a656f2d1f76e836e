//! Takes a capture on each member's host, over ssh.

use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use crate::capture::remote::RemoteMember;
use crate::capture::remote_error::{MAX_MEMBERS, RemoteError, last_error};
use crate::capture::sent_binary::{NOT_STORED, SentBinary};
use crate::capture::waiting::Waits;
use crate::client::ssh;
use crate::client::ssh::Ssh;

/// The largest archive of a member, in bytes.
pub const MAX_ARCHIVE_BYTES: u64 = 12 << 20;

/// So many hosts are visited at a time. By default, a jump host refuses the eleventh login that begins at once.
const AT_ONCE: usize = 8;

/// In the remote command, this stands for the name of the member.
pub const MEMBER_PLACEHOLDER: &str = "{member}";

/// What the login and the transfer of the capture may take of the time until the deadline.
const TRANSFER_TIME: Duration = Duration::from_millis(1500);

/// How a capture is taken on another host.
#[derive(Clone, Debug)]
pub struct Visit {
    /// The way there.
    pub ssh: Ssh,
    /// The command that prints a capture, with the options that every version of patrolint takes.
    pub basic_command: String,
    /// The further options, each with a blank before it.
    pub newer_options: String,
    /// The program to run instead of an installed one.
    pub binary: Option<SentBinary>,
}

impl Visit {
    /// The archive of each member, or why there is none.
    pub fn fetch_all(&self, members: &[RemoteMember], waits: &Waits) -> Vec<Result<Vec<u8>, RemoteError>> {
        let mut results = for_each_host(&members[..members.len().min(MAX_MEMBERS)], |member| {
            let _wait = waits.begin(format!("the host of {}", member.name));
            self.fetch(member)
        });
        results.resize_with(members.len(), || Err(RemoteError::TooMany));
        results
    }

    fn fetch(&self, member: &RemoteMember) -> Result<Vec<u8>, RemoteError> {
        if self.basic_command.contains(MEMBER_PLACEHOLDER) && !ssh::is_plain_name(&member.name) {
            return Err(RemoteError::UnsafeName);
        }
        let host = member.host.as_deref().ok_or(RemoteError::NoHost)?;
        let mut basic_command = self.basic_command.replace(MEMBER_PLACEHOLDER, &member.name);
        if let Some(binary) = &self.binary {
            basic_command = with_program(&basic_command, &binary.receiver());
        }
        let time_left = self.ssh.limit.deadline.earlier_by(TRANSFER_TIME).time_left();
        let time_limit = time_left.map(|time| format!(" --time-limit {}", time.as_secs_f64().max(1.0)));
        let command = format!("{basic_command}{}{}", self.newer_options, time_limit.unwrap_or_default());
        match self.run(host, &command) {
            // An older patrolint does not know the options, and a rule of sudo may not allow them.
            Err(RemoteError::Failed { code: 1 | 2, .. }) if self.binary.is_none() => self.run(host, &basic_command),
            result => result,
        }
    }

    fn run(&self, host: &str, command: &str) -> Result<Vec<u8>, RemoteError> {
        const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
        let (mut output, termination) = self.ssh.run(host, command, self.binary.as_ref().map(|it| it.0.clone()))?;
        match termination.code {
            // With 3, the capture is written and lists what it lacks.
            Some(0 | 3) | None => {}
            Some(NOT_STORED) if self.binary.is_some() => {
                return Err(RemoteError::NotStored { message: last_error(&termination) });
            }
            Some(code) => return Err(RemoteError::of_exit(code, &termination)),
        }
        // The start-up files of the remote shell can print a greeting first.
        let start = memchr::memmem::find(&output, &ZSTD).ok_or(RemoteError::NoCapture)?;
        output.drain(..start);
        Ok(output)
    }
}

/// A remote command with another program in place of the word before `capture`. What stands before that, such as sudo, stays.
fn with_program(command: &str, program: &str) -> String {
    let end = command.find(" capture ").unwrap_or(0);
    let start = command[..end].trim_end().rfind(' ').map_or(0, |blank| blank + 1);
    format!("{}{program}{}", &command[..start], &command[end..])
}

/// The result of some work for each host, in their order. One that hangs delays no other.
pub(super) fn for_each_host<T: Sync, R: Send>(hosts: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let queue = Mutex::new(hosts.iter().enumerate());
    let next = || queue.lock().ok()?.next();
    let worker = || Vec::from_iter(std::iter::from_fn(next).map(|(index, host)| (index, work(host))));
    let mut results: Vec<(usize, R)> = thread::scope(|scope| {
        let workers = Vec::from_iter((0..hosts.len().min(AT_ONCE)).map(|_| scope.spawn(worker)));
        workers.into_iter().flat_map(|worker| worker.join().expect("no input causes a panic")).collect()
    });
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sent_program_runs_as_the_user_that_the_command_names() {
        for (command, expected) in [
            ("patrolint capture --output -", "SENT capture --output -"),
            ("sudo -n -u postgres /opt/patrolint capture -c a.yml", "sudo -n -u postgres SENT capture -c a.yml"),
        ] {
            assert_eq!(with_program(command, "SENT"), expected);
        }
    }
}
