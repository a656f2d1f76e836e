//! The options of `--ssh`.

use std::time::Duration;

use clap::Args;

use patrolint_live::client::ssh;
use patrolint_model::secrets::is_secret_key;

use crate::cli::Failure;
use crate::cli::seconds::{changed_option, seconds};

const REMOTE_COMMAND: &str = "patrolint capture";
const TIMEOUT: &str = "120";

/// How the hosts of the members are read.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Other members")]
pub struct SshOptions {
    /// Also read every member's host, over ssh.
    ///
    /// This gets its configuration and facts about the host, and for capture and diagnose its logs. patrolint must be installed on each member, or sent with --send-binary.
    #[arg(long, conflicts_with_all = ["all_scopes", "namespace"])]
    pub ssh: bool,

    /// Use this command instead of ssh, such as 'ssh -l admin -p 2222'; it must accept ssh's options
    #[arg(long, value_name = "COMMAND", requires = "ssh")]
    pub ssh_command: Option<String>,

    /// The command to run on each member, such as 'sudo -n patrolint capture -c /etc/patroni/{member}.yml'
    #[arg(long, value_name = "COMMAND", requires = "ssh", default_value = REMOTE_COMMAND, value_parser = remote_command)]
    pub remote_command: String,

    /// Send this program to each member for the run, instead of using an installed one
    #[arg(long, requires = "ssh")]
    pub send_binary: bool,

    /// The host of a member that is not in the DCS, or that ssh knows by another name; can be repeated
    #[arg(long, value_name = "MEMBER=HOST", requires = "ssh", value_parser = member_and_host)]
    pub ssh_host: Vec<(String, String)>,

    /// Timeout for each member's capture
    #[arg(long, value_name = "SECONDS", requires = "ssh", default_value = TIMEOUT, value_parser = seconds)]
    pub ssh_timeout: Duration,

    /// Whether the answer goes to a monitoring system, for which no binary is sent.
    #[arg(skip)]
    pub is_monitoring: bool,
}

impl SshOptions {
    /// These options as words of a command line, with `--ssh`.
    ///
    /// # Errors
    ///
    /// The user's: they have a password, which must not get into a file or onto the screen.
    pub(super) fn words(&self) -> Result<Vec<String>, Failure> {
        if self.ssh_command.iter().chain([&self.remote_command]).any(|command| has_password(command)) {
            return Err(Failure::new(
                "--ssh-command or --remote-command contains a password, which would be written down",
            )
            .with_help("log in with a key, or keep the password in a file, as with sshpass -f or ~/.pgpass"));
        }
        let command = self.ssh_command.iter().map(|command| format!("--ssh-command={command}"));
        let remote =
            (self.remote_command != REMOTE_COMMAND).then(|| format!("--remote-command={}", self.remote_command));
        let hosts = self.ssh_host.iter().map(|(member, host)| format!("--ssh-host={member}={host}"));
        let timeout = changed_option("ssh-timeout", self.ssh_timeout, TIMEOUT);
        let binary = self.send_binary.then(|| "--send-binary".to_owned());
        Ok(["--ssh".to_owned()]
            .into_iter()
            .chain(command)
            .chain(remote)
            .chain(binary)
            .chain(hosts)
            .chain(timeout)
            .collect())
    }

    /// A run that repeats every minute must not send a binary each time.
    pub(super) fn use_for_monitoring(&mut self) {
        (self.is_monitoring, self.send_binary) = (true, false);
    }

    /// Whether the remote command is the default, so that `init` may choose it.
    pub(super) fn has_usual_command(&self) -> bool {
        self.remote_command == REMOTE_COMMAND
    }

    /// The timeout, if the user has chosen one.
    pub(super) fn own_timeout(&self) -> Option<Duration> {
        changed_option("ssh-timeout", self.ssh_timeout, TIMEOUT).map(|_| self.ssh_timeout)
    }

    /// Whether this is one of those words.
    pub(super) fn is_own_word(word: &str) -> bool {
        word.starts_with("--ssh") || word.starts_with("--remote-command") || word == "--send-binary"
    }

    /// Whether ssh reaches this member at the address that the DCS has for it.
    pub(super) fn uses_published_host(&self, member: &str) -> bool {
        self.ssh_host.iter().all(|(name, _)| name != member)
    }
}

/// Whether a command passes a password to sshpass, or in a variable.
fn has_password(command: &str) -> bool {
    let words = Vec::from_iter(command.split_whitespace());
    let is_of_sshpass = words.windows(2).any(|pair| pair[0].ends_with("sshpass") && pair[1].starts_with("-p"));
    let is_variable = |name: &str| name.chars().all(|letter| letter.is_ascii_uppercase() || letter == '_');
    let mut assignments = words.iter().filter_map(|word| word.split_once('='));
    is_of_sshpass
        || assignments.any(|(name, value)| is_variable(name) && is_secret_key(name) && !value.starts_with('/'))
}

fn remote_command(text: &str) -> Result<String, &'static str> {
    match text.split_whitespace().any(|word| word == "capture") {
        true => Ok(text.to_owned()),
        false => Err(
            "expected a command that runs patrolint capture, such as '/opt/bin/patrolint capture -c /etc/patroni.yml'",
        ),
    }
}

fn member_and_host(text: &str) -> Result<(String, String), &'static str> {
    match text.rsplit_once('=') {
        Some((member, host)) if !member.is_empty() && ssh::is_host(host) => Ok((member.to_owned(), host.to_owned())),
        _ => Err("expected a member and a host name or an IP address, such as pg2=10.0.0.2"),
    }
}
