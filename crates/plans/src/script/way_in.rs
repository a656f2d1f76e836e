//! How the cluster was reached for a plan, so that the plan's commands reach the same cluster in the same way.

use std::collections::BTreeMap;

use patrolint_evidence::snapshot::dcs_servers::address;
use patrolint_evidence::upkeep::remote_host;
use patrolint_model::source_map::one_line;
use patrolint_model::syntax::shell::quoted;

/// The configuration that commands name if the plan was made from files.
pub(crate) const USUAL_CONFIGURATION: &str = "/etc/patroni/patroni.yml";

/// What the options of a run say about the way to the cluster and its hosts. The default is that of a plan made from files.
#[derive(Clone, Debug, Default)]
pub struct WayIn {
    /// The path of `-c`, or of the configuration that was found on this host.
    pub configuration: Option<String>,
    /// The path of `--env-file`.
    pub env_file: Option<String>,
    /// Whether the variables of this host's Patroni were read, as in a container. patronictl needs them, too.
    pub uses_daemon_environment: bool,
    /// The URL of `--dcs`, with its namespace and without a login.
    pub dcs_url: Option<String>,
    /// Whether certificates are not verified.
    pub is_insecure: bool,
    /// The further options with which patrolint reads the DCS and the members' hosts.
    pub access_options: Vec<String>,
    /// The options with which it reads PostgreSQL, each with a blank before it.
    pub sql_options: String,
    /// The user's replacement for `ssh`, as a command of the shell.
    pub ssh_command: Option<String>,
    /// The hosts of `--ssh-host`, by member. They outrank those in the DCS.
    pub ssh_hosts: BTreeMap<String, String>,
    /// The hosts that `init` has seen, by member. They count if a member has no key.
    pub saved_hosts: BTreeMap<String, String>,
    /// If the cluster is read on its members' hosts: the command that runs patronictl on each, by member.
    pub patronictl_on_members: BTreeMap<String, String>,
    /// Whether `site.yml` has all this, so that a command on the screen needs only the scope.
    pub is_of_site: bool,
    /// The directory in which the live cluster was read. Relative paths in `ssh_command` and in the configuration begin there.
    pub directory: Option<String>,
}

impl WayIn {
    /// Whether the cluster was found through a configuration of Patroni or patronictl.
    pub(crate) fn has_configuration(&self) -> bool {
        self.configuration.is_some() || self.env_file.is_some() || self.uses_daemon_environment
    }

    /// The configuration that the commands name. Another way in must not fall back on the usual path, which can lead to another cluster.
    pub(crate) fn configuration_path(&self) -> Option<&str> {
        let has_other_way =
            self.has_configuration() || self.dcs_url.is_some() || !self.patronictl_on_members.is_empty();
        self.configuration.as_deref().or((!has_other_way).then_some(USUAL_CONFIGURATION))
    }

    /// The option `-c` with that path, as words of the shell.
    pub(crate) fn configuration_option(&self) -> Option<String> {
        self.configuration_path().map(|path| format!("-c {}", quoted(path)))
    }

    /// The options with which patrolint finds the DCS.
    pub(crate) fn patrolint_options(&self, configuration_option: Option<&str>) -> String {
        let mut words = vec!["--online".to_owned()];
        words.extend(configuration_option.map(str::to_owned));
        words.extend(self.env_file.as_deref().map(|path| format!("--env-file {}", quoted(path))));
        words.extend(self.dcs_url.as_deref().map(|url| format!("--dcs {}", quoted(url))));
        words.join(" ")
    }

    /// patronictl, with the options that lead it to the same DCS.
    ///
    /// Source: patroni/ctl.py, `parse_dcs`, 4.1.5. It knows etcd only as `etcd3://`, and only a variable can give it a URL with TLS.
    pub(crate) fn patronictl(&self, configuration_option: Option<&str>) -> String {
        let mut words = vec!["patronictl".to_owned()];
        words.extend(configuration_option.map(str::to_owned));
        if let Some(url) = &self.dcs_url {
            match url.split_once("://") {
                Some(("https", rest)) => {
                    let (server, namespace) = rest.split_once('/').unwrap_or((rest, "service"));
                    let variables =
                        [format!("PATRONI_ETCD3_URL=https://{server}"), format!("PATRONI_NAMESPACE=/{namespace}")];
                    words.insert(0, format!("env {} {}", quoted(&variables[0]), quoted(&variables[1])));
                }
                Some(("http", rest)) => words.push(format!("-d {}", quoted(&format!("etcd3://{rest}")))),
                _ => words.push(format!("-d {}", quoted(url))),
            }
        }
        if self.is_insecure {
            words.push("-k".to_owned());
        }
        words.join(" ")
    }

    /// The command that logs in on a member's host. `published_host` is the host in the member's key.
    pub(crate) fn ssh(&self, member: &str, published_host: Option<&str>) -> String {
        let named = self.ssh_hosts.get(member).map(String::as_str);
        let is_remote = |host: &&str| remote_host(&address(host, "22")).is_some();
        let saved = self.saved_hosts.get(member).map(String::as_str).filter(is_remote);
        // ssh would take such a host for an option.
        let host = named.or(published_host).or(saved).filter(|host| !host.starts_with('-'));
        format!("{} {}", one_line(self.ssh_command.as_deref().unwrap_or("ssh")), quoted(host.unwrap_or(member)))
    }
}
