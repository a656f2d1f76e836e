//! Looking at a live cluster.

use std::collections::BTreeMap;
use std::sync::Once;
use std::time::Duration;

use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};

use patrolint_live::capture::{CaptureError, Picture, Progress, Scale, Target, take};
use patrolint_live::client::address::{Address, without_login};
use patrolint_live::client::settings::{Dcs, Limits, Tls};
use patrolint_live::connection::consul_variables;
use patrolint_live::{client, connection};

use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::kubernetes_options::KubernetesOptions;
use crate::cli::seconds::{changed_option, seconds};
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

    /// The members that `init` has seen, with their hosts. Another way in can lead to another cluster of the same name, so it has none.
    pub(super) fn saved_hosts(&self, scope: Option<&str>) -> Result<BTreeMap<String, String>, Failure> {
        match scope.filter(|_| self.from_site) {
            Some(scope) => Ok(site::options(scope)?.members),
            None => Ok(BTreeMap::new()),
        }
    }

    /// Whether these options lead to a cluster without a configuration.
    pub(super) fn has_address(&self) -> bool {
        self.dcs.is_some() || self.kubernetes.namespace.is_some()
    }

    /// Takes a snapshot of the cluster, and reports failures on standard error.
    ///
    /// # Errors
    ///
    /// The options and the configuration lead nowhere, or nothing answers there.
    pub fn take(
        &self,
        configuration: &ConfigurationOptions,
        scope: Option<&str>,
        scale: Scale,
    ) -> Result<Picture, Failure> {
        Self::read_and_warn(&self.target(configuration, scope, scale)?)
    }

    pub(super) fn read_and_warn(target: &Target) -> Result<Picture, Failure> {
        Ok(Self::with_warnings(Self::read(target)?))
    }

    /// The same for a run that also collects logs. When nothing answers they are needed most, so that is only a warning.
    pub(super) fn read_or_note_failure(target: &Target) -> Result<Picture, Failure> {
        match Self::attempt(target)? {
            Ok(picture) => Ok(Self::with_warnings(picture)),
            Err(error @ CaptureError::OtherCluster { .. }) => Err(error.into()),
            Err(error) => {
                let failure = Failure::from(error);
                failure.warn();
                Ok(Picture::without_cluster(target, failure.to_string()))
            }
        }
    }

    fn with_warnings(picture: Picture) -> Picture {
        for failure in picture.failures() {
            Failure::new(failure).warn();
        }
        picture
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

    /// The same without a word on what failed.
    pub(super) fn read(target: &Target) -> Result<Picture, Failure> {
        Ok(Self::attempt(target)??)
    }

    fn attempt(target: &Target) -> Result<Result<Picture, CaptureError>, Failure> {
        let bar = Bar::new();
        let picture = client::run(take(target, &bar))?;
        bar.0.finish_and_clear();
        Ok(picture)
    }

    /// Where the options and the configuration lead.
    pub(super) fn target(
        &self,
        configuration: &ConfigurationOptions,
        scope: Option<&str>,
        scale: Scale,
    ) -> Result<Target, Failure> {
        let limits = Limits { dcs: self.dcs_timeout, rest_api: self.rest_timeout, ..Limits::default() };
        if let Some(namespace) = self.kubernetes.namespace.clone() {
            if configuration.is_given() {
                return Err(
                    Failure::new("-n and a configuration both name the cluster").with_help("leave out one of them")
                );
            }
            let (scope, settings) = self.kubernetes.find(scope, self.insecure, limits)?;
            let mut probes = self.sql.target(&connection::settings(&[], None)?, Some(&scope))?;
            probes.own_scope = Some(scope.clone());
            probes.sql = probes.sql.map(|sql| sql.with_roles(&settings.roles));
            let (dcs, scope, rest_api) = (Dcs::Kubernetes(settings), Some(scope), Tls::default());
            return Ok(Target {
                dcs,
                namespace,
                scope,
                group: None,
                rest_api,
                own_api_url: None,
                named_member: None,
                expects_empty_dcs: false,
                saved_hosts: BTreeMap::new(),
                limits,
                scale,
                probes,
            });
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
        let probes = self.sql.target(&settings, scope.as_deref())?;
        Ok(Target {
            dcs: connection.dcs,
            namespace: connection.namespace,
            saved_hosts: self.saved_hosts(scope.as_deref())?,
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

/// Shows on a terminal how many members have answered; nothing elsewhere.
struct Bar(ProgressBar);

impl Bar {
    fn new() -> Self {
        let style = ProgressStyle::with_template("{msg} {pos}/{len}").expect("the template is sound");
        Self(ProgressBar::new(0).with_style(style).with_message("querying members"))
    }
}

impl Progress for Bar {
    fn members(&self, done: usize, all: usize) {
        self.0.set_length(all as u64);
        self.0.set_position(done as u64);
    }
}
