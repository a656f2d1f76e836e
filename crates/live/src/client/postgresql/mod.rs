//! Read-only sessions with PostgreSQL. Every query runs in a read-only transaction of its own, with time limits.
//!
//! No text of a server is passed on in an error, because it can repeat a secret.

pub(crate) mod login;
mod password_file;
pub(crate) mod psql;
mod service_file;
mod ssl_options;
mod tls;
mod wire;

use std::cell::RefCell;
use std::error::Error as _;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::Value;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_postgres::config::{ChannelBinding, SslMode as DriverSslMode, SslNegotiation};
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Config, SimpleQueryMessage};

use patrolint_model::probe::LoginFailure;

use crate::client::Pending;
use crate::client::address::Address;
use crate::client::deadline::TimeLimit;
use crate::client::postgresql::login::Login;
use crate::client::postgresql::ssl_options::SslMode;
use crate::client::postgresql::wire::{Established, Wire};
use crate::host::accounts;

/// The `application_name` of every session.
const APPLICATION_NAME: &str = "patrolint";

thread_local! {
    /// The tasks that drive this thread's connections. Each says goodbye to its server when its session is dropped.
    static CONNECTIONS: RefCell<Vec<JoinHandle<()>>> = RefCell::default();
}

/// Lets the dropped sessions end in order, because a server logs an error for a connection that just breaks off.
pub(super) async fn close_sessions() {
    const PATIENCE: Duration = Duration::from_millis(200);
    let _ = timeout(PATIENCE, join_all(CONNECTIONS.take())).await;
}

/// A database that answers queries, each of which returns one JSON value.
pub(crate) trait Database {
    /// One result for each query. They run in this order, in one session.
    fn answers<'a>(&'a self, queries: &'a [String]) -> Pending<'a, Vec<Result<Value, SqlError>>>;

    /// The same for one query.
    fn answer(&self, query: String) -> Pending<'_, Result<Value, SqlError>> {
        Box::pin(async move { self.answers(&[query]).await.pop().unwrap_or(Err(SqlError::Protocol)) })
    }
}

impl Database for Session {
    fn answers<'a>(&'a self, queries: &'a [String]) -> Pending<'a, Vec<Result<Value, SqlError>>> {
        Box::pin(join_all(queries.iter().map(|query| self.json(query))))
    }
}

/// Where a server listens.
#[derive(Clone, Debug)]
pub(crate) struct Server {
    /// Its host and port, and whether it gets credentials.
    pub address: Address,
    /// The directory of its Unix socket, which is then used instead of TCP.
    pub socket_directory: Option<String>,
}

impl Server {
    /// Whether it is the Unix socket of a server that runs as another user than patrolint.
    pub fn is_socket_of_another_user(&self) -> bool {
        let socket = self.socket_directory.as_ref().zip(self.address.host_and_port());
        let metadata =
            socket.and_then(|(directory, (_, port))| std::fs::metadata(format!("{directory}/.s.PGSQL.{port}")).ok());
        metadata.is_some_and(|metadata| metadata.uid() != accounts::own_uid())
    }
}

/// Why a session or a query failed. The environment or the settings are to blame.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SqlError {
    /// There is no connection.
    #[error("cannot connect: {0}")]
    Unreachable(ErrorKind),
    /// Only the DCS has the address of a member.
    #[error("its address is not known")]
    NoAddress,
    /// The server is silent.
    #[error("no answer within {} s", .0.as_secs_f64())]
    Timeout(Duration),
    /// TLS does not work.
    #[error("{0}")]
    Tls(String),
    /// psql could not be run in a pod, or could not log in there.
    #[error("{0}")]
    Pod(String),
    /// The server wants a password, and its address is not trusted with one.
    #[error("the address is not trusted with the password")]
    Withheld,
    /// The server wants a password, and none is known.
    #[error("it asks for a password; set PGPASSWORD, or add a line to ~/.pgpass")]
    NoPassword,
    /// PgBouncer has one code for all its refusals.
    #[error("it refuses the login, as PgBouncer does for a wrong password, an unknown database or too many clients")]
    Pooler,
    /// PgBouncer could not log in at its server, and turns clients away until it has tried again.
    #[error("PgBouncer has no connection to its server")]
    PoolerWithoutServer,
    /// The password is wrong or has expired.
    #[error("it refuses the password")]
    Password,
    /// No line of `pg_hba.conf` lets this client in.
    #[error("pg_hba.conf does not let this host in")]
    Hba,
    /// The role does not exist, may not log in, or may not replicate.
    #[error("it refuses the role")]
    Role,
    /// All connections or WAL senders are in use.
    #[error("it has no free connection")]
    TooMany,
    /// It is starting or stopping.
    #[error("it is starting or shutting down")]
    NotReady,
    /// The role lacks a privilege.
    #[error("the role lacks a privilege")]
    Denied,
    /// A query reached `statement_timeout` or `lock_timeout`.
    #[error("the query was cancelled because it had to wait")]
    Cancelled,
    /// Any other error of the server, by its SQLSTATE.
    #[error("it answers with SQLSTATE {0}")]
    State(String),
    /// The connection ended, or the answer is not PostgreSQL's.
    #[error("it closed the connection, or did not answer as PostgreSQL does")]
    Protocol,
}

impl SqlError {
    /// What the failure of a login shows about the server.
    pub fn kind(&self) -> LoginFailure {
        match self {
            Self::Unreachable(_) | Self::Timeout(_) => LoginFailure::Silence,
            Self::TooMany => LoginFailure::NoRoom,
            Self::NotReady => LoginFailure::NotReady,
            Self::Password => LoginFailure::Password,
            Self::Withheld | Self::NoPassword | Self::Pooler | Self::Hba | Self::Role => LoginFailure::Credentials,
            Self::NoAddress
            | Self::PoolerWithoutServer
            | Self::Tls(_)
            | Self::Pod(_)
            | Self::Denied
            | Self::Cancelled
            | Self::State(_)
            | Self::Protocol => LoginFailure::Other,
        }
    }
}

/// A connection to one database.
pub(crate) struct Session {
    client: Client,
    limit: TimeLimit,
    /// When the server's certificate expires, and its names.
    pub certificate: Option<Value>,
}

/// What a connection is for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose<'a> {
    /// Queries in this database.
    Database(&'a str),
    /// The login of a physical standby. Nothing is sent after it.
    Replication,
}

impl Session {
    /// Logs in. `limit` bounds this, and each later query.
    ///
    /// # Errors
    ///
    /// The server does not answer in time, or refuses.
    pub async fn open(
        server: &Server,
        login: &Login,
        purpose: Purpose<'_>,
        limit: TimeLimit,
    ) -> Result<Self, SqlError> {
        if let Some(reason) = &login.ssl.unmet_demand {
            return Err(SqlError::Tls(reason.clone()));
        }
        let attempt = |mode| Self::attempt(server, login, purpose, mode, limit);
        let attempts = async {
            // As libpq does, the modes `prefer` and `allow` try the other kind of connection if pg_hba.conf refuses the first.
            // libpq also gives up TLS if the handshake fails. We do not, because the password would then travel in plain text.
            let (first, second) = match login.ssl.mode {
                _ if server.socket_directory.is_some() => (SslMode::Disable, None),
                SslMode::Prefer => (SslMode::Prefer, Some(SslMode::Disable)),
                SslMode::Allow => (SslMode::Disable, Some(SslMode::Prefer)),
                mode => (mode, None),
            };
            match (attempt(first).await, second) {
                (Err((SqlError::Hba, used_tls)), Some(mode)) if used_tls != (mode == SslMode::Prefer) => {
                    attempt(mode).await
                }
                (result, _) => result,
            }
        };
        let limit = limit.now();
        timeout(limit, attempts).await.map_err(|_| SqlError::Timeout(limit))?.map_err(|(error, _)| error)
    }

    /// One connection. An error comes with whether TLS was used.
    async fn attempt(
        server: &Server,
        login: &Login,
        purpose: Purpose<'_>,
        mode: SslMode,
        limit: TimeLimit,
    ) -> Result<Self, (SqlError, bool)> {
        let database = match purpose {
            Purpose::Database(name) => name,
            Purpose::Replication => "replication",
        };
        let (address, password) = login.credentials(server, database);
        let wire = Wire::connect(&address, server.socket_directory.as_deref(), &login.ssl, mode).await;
        let mut wire = wire.map_err(|error| (error, false))?;
        let (used_tls, certificate) = (wire.is_encrypted(), wire.certificate_facts());
        let mut config = Config::new();
        config.user(&login.user).dbname(database).application_name(APPLICATION_NAME);
        // TLS is settled by now, so the driver takes the connection as it is.
        config.ssl_mode(DriverSslMode::Require).ssl_negotiation(SslNegotiation::Direct).channel_binding(
            if login.ssl.requires_channel_binding { ChannelBinding::Require } else { ChannelBinding::Disable },
        );
        if let Some(password) = password.and_then(|password| address.secret(password)) {
            config.password(password);
        }
        if matches!(purpose, Purpose::Replication) {
            wire.start_replication(&login.user, APPLICATION_NAME).await.map_err(|error| (error, used_tls))?;
        }
        match config.connect_raw(wire, Established).await {
            Ok((client, connection)) => {
                CONNECTIONS.with_borrow_mut(|all| all.push(tokio::spawn(async { drop(connection.await) })));
                Ok(Self { client, limit, certificate })
            }
            Err(error) if !lacks_password(&error) => Err((classify_login(&error), used_tls)),
            Err(_) if password.is_some() => Err((SqlError::Withheld, used_tls)),
            Err(_) => Err((SqlError::NoPassword, used_tls)),
        }
    }

    /// The value of a query that returns one JSON value. Queries that are awaited together are sent together.
    ///
    /// # Errors
    ///
    /// The server refuses it, or does not answer in time.
    pub async fn json(&self, query: &str) -> Result<Value, SqlError> {
        // The statements of one message are one transaction.
        let limit = self.limit.now();
        let text = read_only(query, limit);
        let answer = timeout(limit, self.client.simple_query(&text)).await;
        let messages = answer.map_err(|_| SqlError::Timeout(limit))?.map_err(|error| classify(&error))?;
        let row = messages.iter().find_map(|it| if let SimpleQueryMessage::Row(row) = it { Some(row) } else { None });
        match row.map(|row| row.try_get(0)) {
            Some(Ok(Some(text))) => serde_json::from_str(text).map_err(|_| SqlError::Protocol),
            Some(Ok(None)) => Ok(Value::Null),
            _ => Err(SqlError::Protocol),
        }
    }
}

/// The statements of a query's transaction. `default_transaction_read_only` stays as it is, because its value is one of the facts.
fn read_only(query: &str, limit: Duration) -> String {
    let (statement_ms, lock_ms) = ((limit.as_millis() / 2).max(1), (limit.as_millis() / 10).max(1));
    format!(
        "SET TRANSACTION READ ONLY, ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = {statement_ms}; \
         SET LOCAL lock_timeout = {lock_ms}; SET LOCAL search_path = pg_catalog; SELECT ({query}\n)::text"
    )
}

/// The driver has no variant for it.
fn lacks_password(error: &tokio_postgres::Error) -> bool {
    error.as_db_error().is_none() && error.source().is_some_and(|source| source.to_string() == "password missing")
}

fn classify_login(error: &tokio_postgres::Error) -> SqlError {
    match classify(error) {
        // "must be superuser or replication role to start walsender"
        SqlError::Denied => SqlError::Role,
        SqlError::State(state) if state == SqlState::PROTOCOL_VIOLATION.code() => classify_pooler(error),
        error => error,
    }
}

/// Source: PgBouncer, `check_fast_fail` in objects.c, 1.12 to 1.24. Its messages are not translated.
fn classify_pooler(error: &tokio_postgres::Error) -> SqlError {
    let message = error.as_db_error().map_or("", |error| error.message());
    if message.contains("cannot connect to server") || message.contains("server login has been failing") {
        SqlError::PoolerWithoutServer
    } else {
        SqlError::Pooler
    }
}

fn classify(error: &tokio_postgres::Error) -> SqlError {
    error.as_db_error().map_or(SqlError::Protocol, |error| of_state(error.code(), error.routine()))
}

fn of_state(state: &SqlState, routine: Option<&str>) -> SqlError {
    match *state {
        SqlState::INVALID_PASSWORD => SqlError::Password,
        // The message may be translated, but the name of the function is not.
        SqlState::INVALID_AUTHORIZATION_SPECIFICATION if routine == Some("InitializeSessionUserId") => SqlError::Role,
        SqlState::INVALID_AUTHORIZATION_SPECIFICATION => SqlError::Hba,
        SqlState::TOO_MANY_CONNECTIONS => SqlError::TooMany,
        SqlState::CANNOT_CONNECT_NOW => SqlError::NotReady,
        SqlState::INSUFFICIENT_PRIVILEGE => SqlError::Denied,
        SqlState::QUERY_CANCELED | SqlState::LOCK_NOT_AVAILABLE => SqlError::Cancelled,
        ref state if state.code().len() == 5 && state.code().bytes().all(|byte| byte.is_ascii_alphanumeric()) => {
            SqlError::State(state.code().to_owned())
        }
        _ => SqlError::Protocol,
    }
}
