//! Looking at a live cluster.

use std::time::Duration;

use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};

use crate::capture::{Picture, Progress, Scale, Target, take};
use crate::cli::Failure;
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::seconds::seconds;
use crate::cli::sql_options::SqlOptions;
use crate::input::online;
use crate::input::online::settings::{Dcs, Limits};
use crate::model::config::connection;

/// Options of every command that can look at a live cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Live cluster")]
pub struct OnlineOptions {
    /// Read the live cluster of the configuration of -c, its DCS and its REST APIs; nothing is changed
    #[arg(long)]
    pub online: bool,

    /// The DCS instead of the configured one, as for patronictl: etcd3://HOST:PORT/NAMESPACE; implies --online
    #[arg(long, visible_alias = "dcs-url", value_name = "URL")]
    pub dcs: Option<String>,

    /// Read every cluster below the namespace
    #[arg(long, conflicts_with = "scope")]
    pub all_scopes: bool,

    /// Do not verify certificates of the DCS and the REST APIs
    #[arg(short = 'k', long)]
    pub insecure: bool,

    /// Use etcd's gRPC API instead of its JSON gateway, which Patroni uses
    #[arg(long)]
    pub grpc: bool,

    /// Wait for the DCS at most this long
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    pub dcs_timeout: Duration,

    /// Wait for a member's answer at most this long; Patroni itself waits 2 seconds
    #[arg(long, value_name = "SECONDS", default_value = "2", value_parser = seconds)]
    pub rest_timeout: Duration,

    #[command(flatten)]
    pub sql: SqlOptions,
}

impl OnlineOptions {
    /// Whether a live cluster is requested.
    pub fn is_asked(&self) -> bool {
        self.online || self.dcs.is_some()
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
        let picture = Self::read(&self.target(configuration, scope, scale)?)?;
        for failure in &picture.failures {
            Failure::new(failure).warn();
        }
        Ok(picture)
    }

    /// The same without a word on what failed.
    pub(super) fn read(target: &Target) -> Result<Picture, Failure> {
        let bar = Bar::new();
        let picture = online::run(take(target, &bar))?;
        bar.0.finish_and_clear();
        Ok(picture?)
    }

    /// Where the options and the configuration lead.
    pub(super) fn target(
        &self,
        configuration: &ConfigurationOptions,
        scope: Option<&str>,
        scale: Scale,
    ) -> Result<Target, Failure> {
        if !configuration.is_given() && self.dcs.is_none() {
            return Err(Failure::new("the address of the cluster is missing")
                .with_help("name Patroni's or patronictl's configuration with -c, or the DCS with --dcs"));
        }
        let (files, environment) = configuration.read()?;
        let settings = connection::settings(&files, environment.as_ref())?;
        let mut connection = connection::connection(&settings, self.dcs.as_deref())?;
        if self.insecure {
            connection.trust_any();
        }
        match &mut connection.dcs {
            Dcs::Etcd3(etcd) => etcd.grpc = self.grpc,
            _ if self.grpc => return Err(Failure::new("--grpc works only with etcd's v3 API")),
            _ => {}
        }
        let scope = match (self.all_scopes, scope.map(str::to_owned).or(connection.scope)) {
            (true, _) => None,
            (false, Some(scope)) => Some(scope),
            (false, None) => {
                return Err(Failure::new("no cluster is selected")
                    .with_help("select one with --scope, or all below the namespace with --all-scopes"));
            }
        };
        let limits = Limits { dcs: self.dcs_timeout, rest_api: self.rest_timeout, ..Limits::default() };
        Ok(Target {
            dcs: connection.dcs,
            namespace: connection.namespace,
            scope,
            rest_api: connection.rest_api,
            own_api_url: connection.own_api_url,
            limits,
            scale,
            probes: self.sql.target(&settings)?,
        })
    }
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
