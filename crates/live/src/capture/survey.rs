//! Finds out how patrolint can run on a host: whether ssh logs in, whether the login can become root, and what is installed.

use crate::capture::remote_error::RemoteError;
use crate::capture::visit::for_each_host;
use crate::capture::waiting::Waits;
use crate::client::ssh::{Ssh, shell_command};

/// Prints a word for each fact. The versions between two releases have one number, so the newest option is tried, too.
const SCRIPT: &str = r#"echo
if [ "$(id -u)" = 0 ]; then echo root; fi
if sudo -n true 2>/dev/null; then echo sudo; elif sudo -n -l patrolint capture >/dev/null 2>&1; then echo sudo-patrolint; fi
sudo -n patrolint capture --help >/dev/null 2>&1 && echo in-path-of-sudo
path=$(command -v patrolint) || exit 0
echo "path $path"
[ "$(patrolint -V)" = "patrolint $1" ] && patrolint capture --time-limit 1 --help >/dev/null 2>&1 && echo same-version
exit 0"#;

/// What a host offers to the user's login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostSurvey {
    /// The name or the address at which ssh has logged in.
    pub host: String,
    /// How the login gets the rights of root.
    pub rights: RootRights,
    /// The patrolint that is installed there.
    pub installed: Option<InstalledProgram>,
}

/// How a login gets the rights of root.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RootRights {
    /// It is that of root.
    Own,
    /// sudo runs any command without a password.
    Sudo,
    /// sudo runs only the installed patrolint.
    SudoForPatrolint,
    /// It does not.
    None,
}

/// A patrolint on a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InstalledProgram {
    /// Its path, if sudo does not find it by its name. Red Hat's sudo does not look in `/usr/local/bin`.
    pub path_for_sudo: Option<String>,
    /// Whether it is this version.
    pub is_same_version: bool,
}

/// Surveys several hosts. Each is given as its possible names, of which the first that lets the user in counts.
pub fn survey_all(ssh: &Ssh, hosts: &[Vec<String>], waits: &Waits) -> Vec<Result<HostSurvey, RemoteError>> {
    for_each_host(hosts, |names| {
        let mut attempts = names.iter().map(|name| survey(ssh, name, waits));
        let first = attempts.next().unwrap_or(Err(RemoteError::NoHost));
        first.or_else(|error| attempts.flatten().next().ok_or(error))
    })
}

fn survey(ssh: &Ssh, host: &str, waits: &Waits) -> Result<HostSurvey, RemoteError> {
    let _wait = waits.begin(format!("the host {host}"));
    let (output, termination) =
        ssh.run(host, &format!("{} sh {}", shell_command(SCRIPT), env!("CARGO_PKG_VERSION")), None)?;
    if let Some(code @ 1..) = termination.code {
        return Err(RemoteError::of_exit(code, &termination));
    }
    let output = String::from_utf8_lossy(&output);
    let has = |fact: &str| output.lines().any(|line| line == fact);
    let rights =
        [("root", RootRights::Own), ("sudo", RootRights::Sudo), ("sudo-patrolint", RootRights::SudoForPatrolint)];
    let path = output.lines().find_map(|line| line.strip_prefix("path "));
    Ok(HostSurvey {
        host: host.to_owned(),
        rights: rights.into_iter().find(|(fact, _)| has(fact)).map_or(RootRights::None, |(_, rights)| rights),
        installed: path.map(|path| InstalledProgram {
            path_for_sudo: (!has("in-path-of-sudo")).then(|| path.to_owned()),
            is_same_version: has("same-version"),
        }),
    })
}
