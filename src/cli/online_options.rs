//! Looking at a live cluster.

use std::sync::{Arc, Once};
use std::time::Duration;

use clap::Args;

use patrolint_live::capture::log_excerpt::Period;
use patrolint_live::capture::sent_binary::SentBinary;
use patrolint_live::capture::visit::{MAX_ARCHIVE_BYTES, Visit};
use patrolint_live::capture::waiting::Waits;
use patrolint_live::capture::{SavedMembers, Scale, Target};
use patrolint_live::client::address::{Address, without_login};
use patrolint_live::client::deadline::{Deadline, TimeLimit};
use patrolint_live::client::settings::{Dcs, Limits};
use patrolint_live::client::ssh::Ssh;
use patrolint_live::connection::consul_variables;
use patrolint_live::{client, connection};

use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::kubernetes_options::KubernetesOptions;
use crate::cli::seconds::{changed_option, seconds};
use crate::cli::site::ClusterOptions;
use crate::cli::sql_options::SqlOptions;
use crate::cli::ssh_options::SshOptions;
use crate::cli::{Failure, site};

const DCS_TIMEOUT: &str = "10";
const REST_TIMEOUT: &str = "2";

/// Options of every command that can look at a live cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Live cluster")]
pub struct OnlineOptions {
    /// Read the live cluster; nothing is changed.
    ///
    /// The addresses and credentials come from -c. Without -c or --dcs, patrolint looks for Patroni's configuration on
    /// this host.
    #[arg(long)]
    pub online: bool,

    /// Read this DCS, such as etcd3://10.0.0.1:2379.
    ///
    /// The URL can end with /NAMESPACE, as for patronictl. It replaces the configured DCS and implies --online.
    #[arg(short, long, visible_alias = "dcs-url", value_name = "URL")]
    pub dcs: Option<String>,

    #[command(flatten)]
    pub kubernetes: KubernetesOptions,

    /// Query this member's REST API instead of the local one.
    ///
    /// Use it with Raft or Exhibitor, or when the DCS is down.
    #[arg(long, value_name = "URL")]
    pub member_url: Option<String>,

    /// Read every cluster in the namespace
    #[arg(long, conflicts_with = "scope")]
    pub all_scopes: bool,

    /// Do not verify certificates of the DCS and the REST APIs
    #[arg(short = 'k', long)]
    pub insecure: bool,

    /// Use etcd's gRPC API instead of its JSON gateway, which Patroni uses
    #[arg(long, hide = true)]
    pub grpc: bool,

    /// Timeout for the DCS
    #[arg(long, value_name = "SECONDS", default_value = DCS_TIMEOUT, value_parser = seconds)]
    pub dcs_timeout: Duration,

    /// Timeout for a member's REST API; Patroni itself waits 2 seconds
    #[arg(long, value_name = "SECONDS", default_value = REST_TIMEOUT, value_parser = seconds)]
    pub rest_timeout: Duration,

    #[command(flatten)]
    pub sql: SqlOptions,

    #[command(flatten)]
    pub hosts: SshOptions,

    /// The other options come from site.yml
    #[arg(long, hide = true)]
    pub from_site: bool,

    /// The cluster is read on the hosts of the members that site.yml has
    #[arg(long, hide = true, requires = "ssh")]
    pub through_members: bool,

    /// The members, if they do not come from `site.yml`.
    #[arg(skip)]
    pub found_members: Option<SavedMembers>,

    /// When the last request ends, whatever hangs.
    #[arg(skip)]
    pub deadline: Deadline,

    /// What the run is waiting for.
    #[arg(skip)]
    pub waits: Arc<Waits>,

    /// Whether the command is meant for a cluster whose keys may have been removed.
    #[arg(skip)]
    pub expects_empty_dcs: bool,
}

impl OnlineOptions {
    /// Whether a live cluster is requested.
    pub fn is_asked(&self) -> bool {
        self.online || self.hosts.ssh || self.from_site || self.has_address()
    }

    /// The options that say where the cluster is and how it is read, as words of a command line.
    pub(super) fn words(&self) -> Vec<String> {
        let values = [
            ("dcs", self.dcs.as_deref().map(without_login)),
            ("namespace", self.kubernetes.namespace.clone()),
            ("context", self.kubernetes.context()),
        ];
        let location = values.into_iter().filter_map(|(name, value)| Some(format!("--{name}={}", value?)));
        location.chain(self.access_words()).collect()
    }

    /// Only those that say how it is read.
    pub(super) fn access_words(&self) -> Vec<String> {
        let words = [
            self.member_url.as_deref().map(|url| format!("--member-url={}", without_login(url))),
            self.through_members.then(|| "--through-members".to_owned()),
            self.insecure.then(|| "--insecure".to_owned()),
            self.grpc.then(|| "--grpc".to_owned()),
            changed_option("dcs-timeout", self.dcs_timeout, DCS_TIMEOUT),
            changed_option("rest-timeout", self.rest_timeout, REST_TIMEOUT),
        ];
        words.into_iter().flatten().collect()
    }

    /// The URL of `--dcs` with this namespace, which would otherwise come from whichever configuration patronictl finds.
    pub(super) fn dcs_url_with(&self, namespace: &str) -> Option<String> {
        let url = without_login(self.dcs.as_deref()?);
        let host_start = url.find("//").map_or(0, |start| start + "//".len());
        let host_end = url[host_start..].find('/').map_or(url.len(), |end| host_start + end);
        Some(format!("{}/{namespace}", &url[..host_end]))
    }

    /// The members that `init` has seen. Another way in can lead to another cluster of the same name, so it has none.
    pub(super) fn saved_members(&self, scope: Option<&str>) -> Result<SavedMembers, Failure> {
        match (&self.found_members, scope.filter(|_| self.from_site || self.through_members)) {
            (Some(members), _) => Ok(members.clone()),
            (None, Some(scope)) => {
                let ClusterOptions { members, apis, removed, .. } = site::options(scope)?;
                Ok(SavedMembers { hosts: members, apis, removed })
            }
            (None, None) => Ok(SavedMembers::default()),
        }
    }

    /// Whether these options lead to a cluster without a configuration.
    pub(super) fn has_address(&self) -> bool {
        self.dcs.is_some() || self.kubernetes.namespace.is_some() || self.through_members
    }

    /// Whether the user has raised a timeout, and so wants to wait for a slow cluster.
    pub(super) fn needs_more_time(&self, limit: Duration) -> bool {
        let is_raised = |timeout, usual| seconds(usual).is_ok_and(|usual| usual < timeout);
        is_raised(self.dcs_timeout, DCS_TIMEOUT)
            || is_raised(self.rest_timeout, REST_TIMEOUT)
            || self.hosts.own_timeout().is_some_and(|timeout| limit < timeout)
            || self.sql.needs_more_time()
    }

    /// The way to the members' hosts.
    pub(super) fn ssh(&self) -> Ssh {
        let limit = TimeLimit { each: self.hosts.ssh_timeout, deadline: self.deadline };
        Ssh { command: self.hosts.ssh_command.clone(), limit, max_bytes: MAX_ARCHIVE_BYTES }
    }

    /// How a capture with the logs of this period is taken on a member's host.
    ///
    /// # Errors
    ///
    /// The environment's: the binary that is to be sent cannot be read.
    pub(super) fn visit(&self, period: Option<&Period>) -> Result<Visit, Failure> {
        // A duration means the same on a host whose clock or time zone differs.
        let seconds = period.map_or(1, |period| period.seconds().max(1));
        let insecure = if self.insecure { " --insecure" } else { "" };
        let basic_command = format!("{} --output - --since {seconds}s{insecure}", self.hosts.remote_command);
        let binary = self.hosts.send_binary.then(SentBinary::of_this_program).transpose();
        let binary = binary.map_err(|error| Failure::new(format!("cannot send this program: {error}")))?;
        Ok(Visit { ssh: self.ssh(), basic_command, newer_options: String::new(), binary })
    }

    /// The context of the kubeconfig through which the cluster is read, unless that is the current one.
    #[cfg(feature = "kubernetes")]
    pub(super) fn kubernetes_context(&self, configuration: &ConfigurationOptions) -> Result<Option<String>, Failure> {
        if self.kubernetes.namespace.is_some() {
            return Ok(self.kubernetes.context());
        }
        let (files, environment) = configuration.read()?;
        let settings = connection::settings(&files, environment.as_ref())?;
        Ok(match connection::connection(&settings, self.dcs.as_deref())?.dcs {
            Dcs::Kubernetes(settings) => client::kubernetes::context(&settings).map(str::to_owned),
            _ => None,
        })
    }

    /// Where the options and the configuration lead.
    pub(super) fn target(
        &self,
        configuration: &ConfigurationOptions,
        scope: Option<&str>,
        scale: Scale,
    ) -> Result<Target, Failure> {
        // The logs are read after the state.
        let deadline = self.deadline.earlier_by(Duration::from_secs(1));
        let limits = Limits { dcs: self.dcs_timeout, rest_api: self.rest_timeout, deadline, ..Limits::default() };
        if self.through_members {
            let scope =
                scope.ok_or_else(|| Failure::new("no cluster is selected").with_help("select one with --scope"))?;
            let probes = self.sql.target(&connection::settings(&[], None)?, Some(scope), deadline)?;
            let target =
                Target::without_configuration(Dcs::OnMembers, String::new(), scope.to_owned(), limits, scale, probes);
            return Ok(Target { saved: self.saved_members(Some(scope))?, ..target });
        }
        if let Some(namespace) = self.kubernetes.namespace.clone() {
            if configuration.is_given() {
                return Err(
                    Failure::new("-n and a configuration both name the cluster").with_help("leave out one of them")
                );
            }
            let (scope, settings) = self.kubernetes.find(scope, self.insecure, limits)?;
            let mut probes = self.sql.target(&connection::settings(&[], None)?, Some(&scope), deadline)?;
            probes.own_scope = Some(scope.clone());
            probes.sql = probes.sql.map(|sql| sql.with_roles(&settings.roles));
            return Ok(Target::without_configuration(
                Dcs::Kubernetes(settings),
                namespace,
                scope,
                limits,
                scale,
                probes,
            ));
        }
        if !configuration.is_given() && self.dcs.is_none() {
            return Err(Failure::new("the address of the cluster is missing")
                .with_help("name Patroni's or patronictl's configuration with -c, or the DCS with --dcs"));
        }
        self.warn_of_unused_login();
        let (files, environment) = configuration.read()?;
        let settings = connection::settings(&files, environment.as_ref())?;
        let mut connection = connection::connection(&settings, self.dcs.as_deref())?;
        if let Dcs::Consul(consul) = &mut connection.dcs {
            let variable = |name: &str| {
                let of_service = environment.as_ref().and_then(|environment| environment.value_of(name));
                of_service.map(str::to_owned).or_else(|| client::consul::shell_variable(name))
            };
            consul_variables::apply(consul, self.dcs.is_none().then_some(&settings), variable)?;
        }
        if self.insecure {
            connection.trust_any();
        }
        match &mut connection.dcs {
            Dcs::Etcd3(etcd) => etcd.grpc = self.grpc,
            _ if self.grpc => return Err(Failure::new("--grpc works only with etcd's v3 API")),
            _ => {}
        }
        let group = connection.group.filter(|_| scope.is_none() || scope == connection.scope.as_deref());
        let scope = match (self.all_scopes, scope.map(str::to_owned).or(connection.scope)) {
            (true, _) => None,
            (false, Some(scope)) => Some(scope),
            (false, None) => {
                return Err(Failure::new("no cluster is selected")
                    .with_help("select one with --scope, or all in the namespace with --all-scopes"));
            }
        };
        let member_url = self.member_url.as_deref().map(member_address).transpose()?;
        let probes = self.sql.target(&settings, scope.as_deref(), deadline)?;
        Ok(Target {
            dcs: connection.dcs,
            namespace: connection.namespace,
            saved: self.saved_members(scope.as_deref())?,
            scope,
            group,
            rest_api: connection.rest_api,
            own_api_url: member_url.clone().or(connection.own_api_url),
            named_member: member_url,
            expects_empty_dcs: self.expects_empty_dcs || self.from_site,
            limits,
            scale,
            probes,
        })
    }

    /// patronictl drops it too, but in silence.
    fn warn_of_unused_login(&self) {
        static WARNING: Once = Once::new();
        if self.dcs.as_deref().is_some_and(|url| without_login(url) != url) {
            let warning = Failure::new("the user and the password in --dcs are not used")
                .with_help("if the DCS needs a login, put it into a configuration file, and pass that with -c instead");
            WARNING.call_once(|| warning.warn());
        }
    }
}

/// The error does not repeat the URL, because it can contain a password.
fn member_address(url: &str) -> Result<Address, Failure> {
    connection::member_url(url).ok_or_else(|| {
        Failure::new("--member-url is not the URL of a REST API").with_help("for example http://10.0.0.1:8008")
    })
}
