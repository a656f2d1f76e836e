//! Whether and how PostgreSQL itself is read.

use std::time::Duration;

use clap::Args;

use crate::capture::client_address::ClientAddress;
use crate::capture::probes::ProbeTarget;
use crate::capture::sql::SqlTarget;
use crate::capture::{host, tools};
use crate::cli::Failure;
use crate::cli::seconds::seconds;
use crate::model::config::connection::text;
use crate::model::config::effective::Section;
use crate::model::config::postgres_access::PostgresAccess;
use crate::parse::connection_string;
use crate::parse::shell::quoted;

/// The variable with the default of `--sql-trust`.
const TRUST_VARIABLE: &str = "PATROLINT_SQL_TRUST";

/// A connection string is repeated in commands only if it has no other parameters.
const HARMLESS: [&str; 6] = ["host", "port", "user", "dbname", "sslmode", "target_session_attrs"];

/// Options of every command that can look at a live cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "PostgreSQL")]
pub struct SqlOptions {
    /// Also read PostgreSQL on each member, in a read-only session; status and plan do so by default
    #[arg(long, overrides_with = "no_sql")]
    sql: bool,

    /// Do not connect to PostgreSQL
    #[arg(long, overrides_with = "sql")]
    no_sql: bool,

    /// Allow sending PostgreSQL passwords to this host.
    ///
    /// 'all' trusts every host that the DCS names. The default is the value of PATROLINT_SQL_TRUST.
    #[arg(long, value_name = "HOST|all", value_delimiter = ',')]
    sql_trust: Vec<String>,

    /// Check that this client connection string reaches a writable leader; nothing is written
    #[arg(long, value_name = "DSN")]
    client_dsn: Option<ConnectionString>,

    /// Timeout for a login or a query
    #[arg(long, value_name = "SECONDS", default_value = "3", value_parser = seconds)]
    sql_timeout: Duration,

    /// Measure WAL rates over this time.
    ///
    /// The default is 1 second. The commands status and wait measure them only with this option.
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    sql_sample: Option<Duration>,

    /// What the command does without these options.
    #[arg(skip)]
    pub default: SqlDefault,
}

/// How a command uses PostgreSQL unless an option says otherwise.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SqlDefault {
    /// Only with `--sql`.
    #[default]
    Off,
    /// It tries, and takes one sample.
    Quick,
    /// It tries, and measures rates.
    Measured,
}

/// A text that can hold a password.
#[derive(Clone)]
struct ConnectionString(String);

impl From<String> for ConnectionString {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl std::fmt::Debug for ConnectionString {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("***")
    }
}

impl SqlOptions {
    /// The first of these options that needs a live cluster.
    pub fn live_option(&self) -> Option<&'static str> {
        self.sql.then_some("--sql").or(self.client_dsn.as_ref().map(|_| "--client-dsn"))
    }

    /// The options that a suggested command needs to read PostgreSQL in the same way, each with a blank before it.
    pub fn repeated(&self) -> String {
        let trust = (!self.sql_trust.is_empty()).then(|| format!(" --sql-trust {}", quoted(&self.sql_trust.join(","))));
        let has_no_secret = |dsn: &&ConnectionString| {
            connection_string::parameters(&dsn.0)
                .is_some_and(|all| all.keys().all(|name| HARMLESS.contains(&name.as_str())))
        };
        let client =
            self.client_dsn.as_ref().filter(has_no_secret).map(|dsn| format!(" --client-dsn {}", quoted(&dsn.0)));
        trust.into_iter().chain(client).chain(self.no_sql.then(|| " --no-sql".to_owned())).collect()
    }

    /// What is read with this configuration. The host is read at once, if it is that of the configured member.
    ///
    /// # Errors
    ///
    /// The user's: a connection string or an `sslmode` is malformed.
    pub fn target(&self, settings: &Section) -> Result<ProbeTarget, Failure> {
        let is_on_member = host::is_this_host(settings);
        let local = is_on_member.then(|| [vec![host::probe(settings)], tools::of_this_host()].concat());
        let is_wanted = self.sql || !self.no_sql && self.default != SqlDefault::Off;
        let client = self.client_dsn.as_ref().map(|dsn| ClientAddress::new(&dsn.0, self.sql_timeout));
        Ok(ProbeTarget {
            sql: is_wanted.then(|| self.sql_target(settings, is_on_member)).transpose()?,
            is_sql_required: self.sql,
            client: client.transpose()?,
            local: local.unwrap_or_default(),
            own_scope: text(settings, "scope"),
        })
    }

    fn sql_target(&self, settings: &Section, is_on_member: bool) -> Result<SqlTarget, Failure> {
        let mut target = SqlTarget::new(PostgresAccess::of(settings), is_on_member, self.sql_timeout)?;
        let of_variable = std::env::var(TRUST_VARIABLE).unwrap_or_default();
        let hosts = of_variable.split(',').filter(|_| self.sql_trust.is_empty());
        let hosts = hosts.chain(self.sql_trust.iter().map(String::as_str)).map(str::trim);
        target.trusted_hosts = hosts.filter(|host| !host.is_empty()).map(str::to_owned).collect();
        target.interval = self.sql_sample.or((self.default != SqlDefault::Quick).then_some(Duration::from_secs(1)));
        Ok(target)
    }
}
