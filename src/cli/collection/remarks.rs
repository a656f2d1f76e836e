//! What a reading says on standard error about the hosts and the logs.

use std::io::{self, Write};

use patrolint_answer::document::terminal::printable;
use patrolint_formats::capture_additions::{LogSource, LogSources};
use patrolint_live::capture::Picture;
use patrolint_live::capture::logs::PERMISSION_DENIED;
use patrolint_live::capture::remote::RemoteMember;
use patrolint_live::capture::remote_error::{RemoteError, SSH_FAILED};
use patrolint_live::client::ssh;

use crate::cli::Failure;
use crate::cli::ssh_options::SshOptions;

/// Why a host gave nothing, and what to do.
pub fn remote_failure(member: &RemoteMember, error: &RemoteError, options: &SshOptions) -> Failure {
    let place = member.host.as_ref().filter(|host| ssh::is_host(host)).map(|host| format!(" on {host}"));
    let former = if member.is_former { ", which is no longer in the DCS," } else { "" };
    let detail = match error {
        RemoteError::Failed { message, reason: Some(reason), .. } if message.trim_end_matches('.') == *reason => {
            String::new()
        }
        RemoteError::Failed { message, .. } | RemoteError::NotStored { message } if !message.is_empty() => {
            format!(" ({message})")
        }
        _ => String::new(),
    };
    let (name, place) = (&member.name, place.unwrap_or_default());
    let failure = Failure::new(format!("{name}{former} was not collected{place}: {error}{detail}"));
    failure.with_help(match error {
        RemoteError::Failed { is_silence: true, .. } => "check that host, and the network between here and there",
        RemoteError::Failed { code: SSH_FAILED, .. } => {
            "check that ssh logs in there without a prompt; --ssh-command sets the user, the port or the key"
        }
        RemoteError::NotStored { .. } => "make room in /tmp there, or install patrolint there",
        RemoteError::Failed { code: 126 | 127, .. } if options.send_binary => {
            "the binary does not run there, as on a noexec volume or another system; install patrolint there"
        }
        RemoteError::Failed { code: 126 | 127, .. } if options.is_monitoring => {
            "install patrolint there, because --send-binary does not apply to monitoring"
        }
        RemoteError::Failed { code: 126 | 127, .. } => {
            "add --send-binary, install patrolint there, or give its path with --remote-command"
        }
        RemoteError::Failed { .. } | RemoteError::OtherMember | RemoteError::NoCapture => {
            "name the configuration there, as in --remote-command 'sudo -n patrolint capture -c /etc/patroni/{member}.yml'"
        }
        RemoteError::Ssh(ssh::SshError::TimedOut(_)) => "check that host and the network; if they are only slow, raise --ssh-timeout",
        RemoteError::NoHost | RemoteError::Ssh(ssh::SshError::NotAHost) => "give its host with --ssh-host MEMBER=HOST",
        _ => "run patrolint capture --since there, and pass both captures to patrolint diagnose",
    })
}

/// Prints a line for each program: where its log was found, or else where it was looked for.
pub fn print_sources(logs: &LogSources) {
    const MAX_SOURCES: usize = 300;
    let member = logs.member.as_deref().unwrap_or("this host");
    let sources = &logs.sources[..logs.sources.len().min(MAX_SOURCES)];
    for group in sources.chunk_by(|one, other| one.program == other.program) {
        let is_found = group.iter().any(|source| source.lines.is_some());
        let is_worth_telling = |source: &&LogSource| !is_found || source.problem.as_deref() != Some("not found");
        let places: Vec<String> = group.iter().filter(is_worth_telling).map(describe).collect();
        let verdict = if is_found { "" } else { "nothing in " };
        let line = format!("{member}, {}: {verdict}{}", group[0].program, places.join(", "));
        let _ = writeln!(io::stderr(), "{}", printable(&line));
    }
}

/// Reports the logs that a member lacks, as a failure of the capture.
pub fn report_missing(picture: &mut Picture, logs: &LogSources, has_ssh: bool) {
    let (member, sources) = (logs.member.as_deref().unwrap_or("this host"), &logs.sources);
    // A member that ssh did not reach has been reported already.
    if logs.missing.is_empty() || sources.is_empty() && has_ssh {
        return;
    }
    let has = |words: &str| sources.iter().any(|it| it.problem.as_ref().is_some_and(|problem| problem.contains(words)));
    let help = if sources.iter().all(|source| source.program != "Patroni") {
        "run this on a member's host, or add --ssh"
    } else if has(PERMISSION_DENIED) {
        "run patrolint as root; with --ssh, add --remote-command 'sudo -n patrolint capture'"
    } else if has("lack of room") || has("stopped after") {
        "shorten the period with --since"
    } else {
        "save the log in a directory, and add that with capture --include-logs, or pass it to diagnose"
    };
    let failure = Failure::new(format!("{member}: {}", logs.missing.join("; "))).with_help(help);
    failure.warn();
    picture.add_failure(failure.to_string());
}

fn describe(source: &LogSource) -> String {
    let lines = source.lines.map(|lines| format!("{lines} {}", if lines == 1 { "line" } else { "lines" }));
    let facts: Vec<String> = lines.into_iter().chain(source.problem.clone()).collect();
    format!("{} ({})", source.from, facts.join("; "))
}
