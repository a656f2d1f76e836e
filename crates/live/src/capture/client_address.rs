//! Asks the server at the clients' address whether it would accept a write, without writing.

use std::net::IpAddr;
use std::time::Duration;

use futures_util::future::{join, join_all};
use serde_json::{Value, json};
use tokio::net::lookup_host;
use tokio::time::{Instant, sleep, timeout};

use patrolint_formats::haproxy;
use patrolint_formats::haproxy::Backend;
use patrolint_model::probe::Probe;

use crate::capture::proxy::{Proxy, authority};
use crate::client::OnlineError;
use crate::client::address::{Address, Voucher};
use crate::client::deadline::TimeLimit;
use crate::client::postgresql::login::{Login, Parameters};
use crate::client::postgresql::{Purpose, Server, Session, SqlError};
use crate::connection::{connection_string, server};

const MAX_HOSTS: usize = 10;
const MAX_ROUTES: usize = 32;
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

const QUERY: &str = "SELECT json_build_object('in_recovery', pg_is_in_recovery(), \
                     'read_only', current_setting('default_transaction_read_only')::boolean, \
                     'seen_as', host(inet_client_addr()), \
                     'started_at', extract(epoch FROM pg_postmaster_start_time()))";

/// The connection string that the applications use.
#[derive(Clone, Debug)]
pub struct ClientAddress {
    servers: Vec<Server>,
    login: Login,
    /// Whether `target_session_attrs` makes clients pass over a server that accepts no writes.
    seeks_primary: bool,
    limit: TimeLimit,
    /// For how long a pooler that has lost its server is asked again.
    pub patience: Duration,
    /// The hosts behind a proxy that get the password; `all` stands for every member.
    trusted_hosts: Vec<String>,
}

impl ClientAddress {
    /// Reads a connection string. libpq's variables and `.pgpass` complete it, and Patroni's credentials never do.
    ///
    /// # Errors
    ///
    /// The user's: it is malformed, or names no host.
    pub fn new(text: &str, limit: TimeLimit) -> Result<Self, OnlineError> {
        let malformed = || {
            let example = "host=db.example port=5000 user=app dbname=orders";
            OnlineError::Settings(format!("--client-dsn needs a connection string with a host, such as '{example}'"))
        };
        let mut given = Parameters(connection_string::parameters(text).ok_or_else(malformed)?);
        given = given.with_defaults()?;
        // libpq's default database is that of the role's name.
        if let (None, Some(user)) = (given.get("dbname"), given.get("user").map(str::to_owned)) {
            given.0.insert("dbname".to_owned(), user);
        }
        let ports: Vec<&str> = given.get("port").unwrap_or_default().split(',').collect();
        let one = |(index, host): (usize, &str)| {
            let port = match ports.get(index).or(ports.first()).filter(|port| !port.is_empty()) {
                Some(port) => port.parse().ok()?,
                None => 5432,
            };
            let socket_directory = host.starts_with('/').then(|| host.to_owned());
            let address = server("postgres", if socket_directory.is_some() { "localhost" } else { host }, port);
            address.host_and_port().is_some().then_some(Server { address, socket_directory })
        };
        let hosts = given.get("hostaddr").or(given.get("host")).ok_or_else(malformed)?.split(',').take(MAX_HOSTS);
        Ok(Self {
            servers: hosts.enumerate().map(one).collect::<Option<_>>().ok_or_else(malformed)?,
            login: Login::of(&given)?,
            seeks_primary: matches!(given.get("target_session_attrs"), Some("read-write" | "primary")),
            limit,
            patience: Duration::ZERO,
            trusted_hosts: Vec::new(),
        })
    }

    /// The same with the hosts that the user trusts with passwords.
    pub fn trusting(self, trusted_hosts: Vec<String>) -> Self {
        Self { trusted_hosts, ..self }
    }

    /// The clients' host that has one of this proxy's ports.
    pub(super) fn host_of(&self, proxy: &Proxy) -> Option<&str> {
        Some(proxy.backends.iter().find_map(|backend| self.entrance_to(backend))?.address.host_and_port()?.0)
    }

    /// The clients' address that leads to this backend.
    fn entrance_to(&self, backend: &Backend) -> Option<&Server> {
        self.servers.iter().find(|it| it.address.host_and_port().is_some_and(|(_, port)| backend.ports.contains(&port)))
    }

    /// Logs in at each server to which the proxies can send these clients. `members` are the addresses in the DCS.
    async fn behind(&self, proxies: &[&Proxy], members: &[Address]) -> Vec<Value> {
        let backends =
            proxies.iter().flat_map(|proxy| &proxy.backends).filter(|backend| self.entrance_to(backend).is_some());
        let routes = backends.flat_map(|backend| backend.servers.iter().map(move |server| (backend, server)));
        let attempt = async |(backend, server): (&Backend, &haproxy::Server)| {
            let (host, port) = server.host.as_deref().zip(server.port).filter(|_| !server.sends_proxy_header)?;
            let address = Address::reported(&format!("postgres://{}", authority(host, port)), Voucher::default(), &[]);
            let member = members.iter().find(|member| member.host_and_port().is_some_and(|(own, _)| own == host));
            let is_trusted = member.is_some_and(Address::gets_secrets)
                || self.trusted_hosts.iter().any(|it| it == "all" && member.is_some() || it.eq_ignore_ascii_case(host));
            let address = if is_trusted { address.named_by_user() } else { address };
            let client = Self { login: self.login.through(self.entrance_to(backend)?), ..self.clone() };
            let mut facts = client.facts(&Server { address, socket_directory: None }).await;
            // The refusal can be due to a password or a certificate that was withheld.
            if !is_trusted && facts["is_listening"] == true {
                facts["error"] = format!("{}; add --sql-trust {host}", SqlError::Withheld).into();
                facts["error_kind"] = "withheld".into();
                facts["failure"] = json!(SqlError::Withheld.kind());
                facts["refusal"] = Value::Null;
            }
            (facts["backend"], facts["server"]) = (backend.name.as_str().into(), server.name.as_str().into());
            Some(facts)
        };
        join_all(routes.take(MAX_ROUTES).map(attempt)).await.into_iter().flatten().collect()
    }

    /// What a client gets: the first server that answers and that it would accept. The others, and those behind the
    /// proxies, are tried, too, because the leader can move there.
    pub(crate) async fn probe(&self, proxies: &[&Proxy], members: &[Address]) -> Probe {
        let answers = join_all(self.servers.iter().map(|server| self.facts(server)));
        let (mut answers, behind) = join(answers, self.behind(proxies, members)).await;
        answers.iter_mut().zip(0..).for_each(|(facts, position)| facts["position"] = position.into());
        let has_answered = |facts: &&Value| facts.get("in_recovery").is_some();
        let suits =
            |facts: &&Value| !self.seeks_primary || facts["in_recovery"] == false && facts["read_only"] == false;
        let chosen = answers.iter().filter(has_answered).find(suits).or_else(|| answers.iter().find(has_answered));
        let mut facts = chosen.or(answers.first()).cloned().unwrap_or_default();
        // A host that is down is another matter. Any other failure counts, because PgBouncer reports a wrong password as a
        // violation of the protocol, and a server that rejects a certificate just closes the connection.
        let has_refused = |facts: &&Value| facts["is_listening"] == true;
        facts["refused"] = answers.iter().filter(has_refused).cloned().collect();
        facts["verifies_name"] = self.login.verifies_name().into();
        facts["seeks_primary"] = self.seeks_primary.into();
        facts["user"] = self.login.user.as_str().into();
        facts["resolved"] = timeout(self.limit.now(), self.resolved()).await.unwrap_or_default().into();
        facts["hosts"] = self.servers.len().into();
        facts["attempts"] = answers.into_iter().chain(behind).collect();
        Probe::of_tool("dsn", facts)
    }

    /// The IP addresses of its hosts. A session that comes from one of them has passed through a proxy there.
    async fn resolved(&self) -> Vec<String> {
        let lookups = self.servers.iter().filter_map(|server| server.address.host_and_port()).map(lookup_host);
        join_all(lookups).await.into_iter().flatten().flatten().map(|address| address.ip().to_string()).collect()
    }

    async fn facts(&self, server: &Server) -> Value {
        let failure = |error: SqlError| {
            let is_listening = !matches!(error, SqlError::Unreachable(_) | SqlError::Timeout(_) | SqlError::NotReady);
            json!({
                "error": error.to_string(),
                "error_kind": kind(&error),
                "failure": error.kind(),
                "refusal": refusal(&error),
                "is_listening": is_listening,
            })
        };
        let mut facts = self.ask_patiently(server).await.unwrap_or_else(failure);
        let (host, port) = server.address.host_and_port().unwrap_or_default();
        facts["address"] = format!("{}:{port}", server.socket_directory.as_deref().unwrap_or(host)).into();
        facts
    }

    /// PgBouncer tries its server again only when a client comes, and it still turns that client away.
    async fn ask_patiently(&self, server: &Server) -> Result<Value, SqlError> {
        let started = Instant::now();
        loop {
            let answer = self.ask(server).await;
            let has_time = started.elapsed() < self.patience && self.limit.deadline.has_time_for(2 * RETRY_INTERVAL);
            if answer != Err(SqlError::PoolerWithoutServer) || !has_time {
                return answer;
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn ask(&self, server: &Server) -> Result<Value, SqlError> {
        let session = Session::open(server, &self.login, Purpose::Database(&self.login.database), self.limit).await?;
        let answer = session.json(QUERY).await?;
        let flag = |name: &str| answer[name].as_bool().ok_or(SqlError::Protocol);
        Ok(json!({
            "in_recovery": flag("in_recovery")?,
            "read_only": flag("read_only")?,
            "seen_as": answer["seen_as"].as_str().and_then(|it| it.parse::<IpAddr>().ok()).map(|it| it.to_string()),
            "started_at": answer["started_at"].as_f64(),
        }))
    }
}

fn kind(error: &SqlError) -> &'static str {
    match error {
        // A proxy without a live server accepts the connection and closes it.
        SqlError::Unreachable(_) | SqlError::Protocol | SqlError::NotReady | SqlError::PoolerWithoutServer => {
            "unreachable"
        }
        SqlError::Timeout(_) => "timeout",
        SqlError::Withheld | SqlError::NoPassword | SqlError::Password | SqlError::Hba | SqlError::Role => "login",
        _ => "other",
    }
}

/// What was refused, or by whom, if every client with this login gets the same answer. `pg_hba.conf` can refuse only this host.
fn refusal(error: &SqlError) -> Option<&'static str> {
    match error {
        SqlError::Password => Some("password"),
        SqlError::Role => Some("role"),
        SqlError::Pooler | SqlError::PoolerWithoutServer => Some("pooler"),
        SqlError::State(_) => Some("database"),
        _ => None,
    }
}
