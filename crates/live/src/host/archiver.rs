//! Runs a program as PostgreSQL's archiver would: as its user, and with its variables for pgBackRest.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::process::Command;

use crate::host::accounts::{Account, own_uid};
use crate::host::archive;
use crate::host::node::Node;
use crate::host::pgbackrest::RepositoryHost;
use crate::host::shell::Variables;

/// The user and the surroundings of a member's archiver.
pub(crate) struct Archiver {
    account: Account,
    /// The user's own group.
    gid: Option<u32>,
    variables: Variables,
    /// The host of its repository, if that is reached with ssh.
    pub repository_host: Option<RepositoryHost>,
}

impl Archiver {
    pub fn of(node: &Node, stanza: Option<&str>) -> Self {
        let surroundings = stanza.and_then(|stanza| archive::pgbackrest_surroundings(node, stanza));
        let (mut variables, repository_host) = surroundings.unwrap_or_default();
        variables.retain(|name, _| name.starts_with("PGBACKREST_"));
        let owned = node.process().map_or_else(|| node.data_dir.clone(), |process| process.path(""));
        let gid = fs::metadata(owned).ok().map(|metadata| metadata.gid());
        Self { account: node.account.clone(), gid, variables, repository_host }
    }

    /// Whether a program runs with the archiver's rights, so that its failure says something about the archiver.
    pub fn has_own_rights(&self) -> bool {
        own_uid() == self.account.uid || self.gid_to_take().is_some()
    }

    /// The command for a program in the `PATH`. Only root can become that user, and pgBackRest refuses to run as root.
    pub fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        if let Some(gid) = self.gid_to_take() {
            let groups = self.account.groups.iter().flatten().chain([&gid]).map(u32::to_string);
            // Unlike sudo and runuser, setpriv leaves no process in between, so the program can be ended.
            command = Command::new("setpriv");
            command.args([format!("--reuid={}", self.account.uid), format!("--regid={gid}")]);
            command.args([format!("--groups={}", Vec::from_iter(groups).join(",")), program.to_owned()]);
            command.current_dir("/").env("USER", &self.account.name).env("LOGNAME", &self.account.name);
            command.env("HOME", self.account.home.as_deref().unwrap_or("/")).env_remove("SSH_AUTH_SOCK");
        }
        command.envs(&self.variables);
        command
    }

    fn gid_to_take(&self) -> Option<u32> {
        self.gid.filter(|_| own_uid() == 0 && self.account.uid != 0)
    }
}
