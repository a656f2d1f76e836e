//! Whether and how PostgreSQL itself is read.

use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;
use std::time::Duration;

use clap::Args;

use patrolint_live::capture::client_address::ClientAddress;
use patrolint_live::capture::host::{HostOptions, OwnHost};
use patrolint_live::capture::probes::ProbeTarget;
use patrolint_live::capture::progress::Patience;
use patrolint_live::capture::proxy::Proxy;
use patrolint_live::capture::sql::SqlTarget;
use patrolint_live::capture::{host, tools};
use patrolint_live::client::deadline::{Deadline, TimeLimit};
use patrolint_live::connection::postgres_access::PostgresAccess;
use patrolint_live::connection::{connection_string, text};
use patrolint_model::config::effective::Section;
use patrolint_model::syntax::shell::quoted;

use crate::cli::seconds::seconds;
use crate::cli::{Failure, site};

/// The variable with the default of `--sql-trust`.
const TRUST_VARIABLE: &str = "PATROLINT_SQL_TRUST";

const TIMEOUT: &str = "3";

/// Only these parameters of a connection string are repeated in commands. A password has to come from `PGPASSWORD` or `.pgpass`.
const HARMLESS: [&str; 14] = [
    "channel_binding",
    "dbname",
    "host",
    "hostaddr",
    "passfile",
    "port",
    "service",
    "sslcert",
    "sslcrl",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "target_session_attrs",
    "user",
];

/// Options of every command that can look at a live cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "PostgreSQL")]
pub struct SqlOptions {
    /// Also read PostgreSQL on each member, in a read-only session; status, diagnose, plan and diff do so by default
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

    /// Check that this client connection string reaches a writable leader.
    ///
    /// Nothing is written. Repeat it for each application.
    #[arg(long, value_name = "DSN")]
    client_dsn: Vec<ConnectionString>,

    /// Timeout for a login or a query
    #[arg(long, value_name = "SECONDS", default_value = TIMEOUT, value_parser = seconds)]
    sql_timeout: Duration,

    /// Measure WAL rates over this time.
    ///
    /// The default is 1 second. The commands status and wait measure them only with this option.
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    sql_sample: Option<Duration>,

    /// Also read the backups, the WAL archive and the catalogs.
    ///
    /// A plan for a restore or a PostgreSQL upgrade needs them, and reads them by default.
    #[arg(long)]
    pub thorough: bool,

    /// The key under which the hosts of one run mark what they compare
    #[arg(long, hide = true, value_name = "NUMBER")]
    pub mark_key: Option<u128>,

    /// What the command does without these options.
    #[arg(skip)]
    pub default: SqlDefault,
}

/// A value for `--mark-key`.
pub(super) fn new_mark_key() -> u128 {
    let random = |part: u8| u128::from(RandomState::new().hash_one(part));
    random(0) << 64 | random(1)
}

/// How a command uses PostgreSQL unless an option says otherwise.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SqlDefault {
    /// Only with `--sql`.
    #[default]
    Off,
    /// It tries, and takes one sample.
    Quick,
    /// It tries, and watches writes and replication for a moment.
    Watched,
    /// It tries, measures rates, and waits long for what stands still.
    Measured,
}

/// A text that can hold a password.
#[derive(Clone)]
struct ConnectionString(String);

impl ConnectionString {
    fn without_secrets(&self) -> String {
        let parameters = connection_string::parameters(&self.0).into_iter().flatten();
        let pairs = parameters.filter(|(name, _)| HARMLESS.contains(&name.as_str())).map(|(name, value)| {
            match value.is_empty() || value.contains([' ', '\'', '\\']) {
                true => format!("{name}='{}'", value.replace('\\', "\\\\").replace('\'', "\\'")),
                false => format!("{name}={value}"),
            }
        });
        pairs.collect::<Vec<_>>().join(" ")
    }
}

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
        self.sql.then_some("--sql").or(self.client_dsn.first().map(|_| "--client-dsn"))
    }

    /// The options that a suggested command needs to read PostgreSQL in the same way, each with a blank before it.
    pub fn repeated(&self) -> String {
        let trust = (!self.sql_trust.is_empty()).then(|| format!(" --sql-trust {}", quoted(&self.sql_trust.join(","))));
        let client = self.client_dsn.iter().map(|dsn| format!(" --client-dsn {}", quoted(&dsn.without_secrets())));
        trust.into_iter().chain(client).chain(self.no_sql.then(|| " --no-sql".to_owned())).collect()
    }

    /// The connection strings of the clients, without passwords.
    pub(super) fn clients(&self) -> Vec<String> {
        self.client_dsn.iter().map(ConnectionString::without_secrets).collect()
    }

    /// Whether those options lack a password that the user gave.
    pub fn omits_password(&self) -> bool {
        self.client_dsn
            .iter()
            .any(|dsn| connection_string::parameters(&dsn.0).is_some_and(|it| it.contains_key("password")))
    }

    /// Whether the user has asked for more time than PostgreSQL usually gets.
    pub(super) fn needs_more_time(&self) -> bool {
        self.sql_sample.is_some() || self.thorough || seconds(TIMEOUT).is_ok_and(|usual| usual < self.sql_timeout)
    }

    /// What is read with this configuration until the deadline. If this is the host of the configured member, its reading begins.
    ///
    /// # Errors
    ///
    /// The user's: a connection string or an `sslmode` is malformed.
    pub fn target(&self, settings: &Section, scope: Option<&str>, deadline: Deadline) -> Result<ProbeTarget, Failure> {
        let is_on_member = host::is_this_host(settings, deadline);
        let options = HostOptions { mark_key: self.mark_key, is_thorough: self.thorough, deadline };
        let own_host = is_on_member.then(|| OwnHost::read(settings, options));
        let mut local = if is_on_member { tools::of_this_host() } else { Vec::new() };
        let member = text(settings, "name").filter(|_| is_on_member);
        let has_pooler = local.iter().any(|probe| probe.sections.contains_key("pgbouncer"));
        local.extend(
            member.as_ref().filter(|_| has_pooler).and_then(|member| tools::pooler_access(Path::new("/etc"), member)),
        );
        if let Some((member, key)) = member.as_ref().zip(self.mark_key).filter(|_| has_pooler) {
            let published = PostgresAccess::of(settings).published;
            let own = published.as_ref().and_then(|address| address.host_and_port()).unwrap_or(("localhost", 5432));
            local.extend(tools::pooler_marks(Path::new("/etc"), member, own, key));
        }
        for facts in local.iter_mut().filter_map(|probe| probe.sections.get_mut("vip_manager")) {
            facts["host_member"] = member.clone().into();
        }
        let is_wanted = self.sql || !self.no_sql && (self.default != SqlDefault::Off || self.thorough);
        let site = scope.filter(|_| is_wanted).map(site::options).transpose()?.unwrap_or_default();
        let mut proxies = Vec::from_iter(is_on_member.then(Proxy::of_this_host).flatten());
        let mut of_site = Vec::new();
        for path in &site.proxies {
            let unusable = || Failure::new(format!("{path} in site.yml cannot be read as a configuration of HAProxy"));
            let proxy = Proxy::of_file(path).ok_or_else(unusable)?;
            local.retain(|probe| probe.field("haproxy", "file") != path.as_str());
            of_site.push(proxy.configuration());
            proxies.push(proxy);
        }
        for path in &site.poolers {
            let unusable =
                || Failure::new(format!("{path} in site.yml cannot be read as a configuration of PgBouncer"));
            if local.iter().all(|probe| probe.field("pgbouncer", "file") != path.as_str()) {
                of_site.push(tools::pooler(path).ok_or_else(unusable)?);
            }
        }
        let trusted_hosts = self.trusted_hosts(&site.sql_trust);
        let dsns = self
            .client_dsn
            .iter()
            .map(|dsn| &dsn.0)
            .chain(site.client_dsn.all().iter().filter(|_| self.client_dsn.is_empty()));
        // The DCS is read once more after the servers.
        let limit = TimeLimit { each: self.sql_timeout, deadline: deadline.earlier_by(Duration::from_millis(500)) };
        let client = |dsn: &String| {
            let mut client = ClientAddress::new(dsn, limit)?.trusting(trusted_hosts.clone());
            client.patience = self.patience(deadline).map_or(Duration::ZERO, Patience::time);
            Ok(client)
        };
        let clients = dsns.map(client);
        Ok(ProbeTarget {
            sql: is_wanted
                .then(|| self.sql_target(settings, is_on_member, trusted_hosts.clone(), limit))
                .transpose()?,
            is_sql_required: self.sql,
            clients: clients.collect::<Result<_, Failure>>()?,
            proxies,
            of_site,
            own_host,
            local,
            own_scope: text(settings, "scope"),
            own_member: text(settings, "name"),
        })
    }

    /// Those of the option, or else of the variable, or else of the site.
    fn trusted_hosts(&self, of_site: &[String]) -> Vec<String> {
        let lists = [self.sql_trust.join(","), std::env::var(TRUST_VARIABLE).unwrap_or_default(), of_site.join(",")];
        let list = lists.iter().find(|list| !list.is_empty()).map_or("", String::as_str);
        list.split(',').map(str::trim).filter(|host| !host.is_empty()).map(str::to_owned).collect()
    }

    fn sql_target(
        &self,
        settings: &Section,
        is_on_member: bool,
        trusted_hosts: Vec<String>,
        limit: TimeLimit,
    ) -> Result<SqlTarget, Failure> {
        let mut target = SqlTarget::new(PostgresAccess::of(settings), is_on_member, limit)?;
        (target.trusted_hosts, target.is_thorough) = (trusted_hosts, self.thorough);
        target.patience = self.patience(limit.deadline);
        target.interval =
            self.sql_sample.or((target.patience == Some(Patience::Long)).then_some(Duration::from_secs(1)));
        Ok(target)
    }

    /// For how long the command watches what stands still.
    fn patience(&self, deadline: Deadline) -> Option<Patience> {
        match self.default {
            _ if deadline.time_left().is_some() => Some(Patience::Short),
            _ if self.sql_sample.is_some() => Some(Patience::Long),
            SqlDefault::Quick => None,
            SqlDefault::Watched => Some(Patience::Short),
            SqlDefault::Off | SqlDefault::Measured => Some(Patience::Long),
        }
    }
}
