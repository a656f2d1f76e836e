//! etcd's API v3 through gRPC, for servers whose JSON gateway is turned off or out of reach.

use etcd_client::{Client, ConnectOptions, Error, GetOptions, OpenSslClientConfig};
use tokio::net::TcpStream;

use crate::client::address::{Address, Voucher};
use crate::client::clock::Stopwatch;
use crate::client::etcd_api::{Api, Member, NO_LEADER, ServerStatus};
use crate::client::etcd3::is_denial;
use crate::client::http::Http;
use crate::client::server_words::WRONG_PASSWORD;
use crate::client::settings::{Etcd, Limits, Tls};
use crate::client::{FailureKind, Keys, OnlineError, StoredKey, server_words, tls};

/// The code of gRPC for credentials that are missing or wrong.
const UNAUTHENTICATED: i32 = 16;

/// The code of gRPC for what the user may not do.
const PERMISSION_DENIED: i32 = 7;

/// The code of gRPC for an answer that is too large for the client.
const OUT_OF_RANGE: i32 = 11;

/// Reads etcd through gRPC.
pub(crate) struct EtcdGrpc {
    settings: Etcd,
    limits: Limits,
    options: ConnectOptions,
    http: Http,
}

impl EtcdGrpc {
    /// # Errors
    ///
    /// A file in the settings is unusable, or they require what the client cannot do.
    pub fn new(settings: &Etcd, limits: Limits) -> Result<Self, OnlineError> {
        let options = ConnectOptions::new().with_connect_timeout(limits.dcs).with_timeout(limits.dcs);
        Ok(Self { settings: settings.clone(), limits, options, http: Http::new(&settings.tls, limits.of_dcs())? })
    }

    /// A client that is let in.
    async fn client(&self, endpoint: &Address) -> Result<Client, OnlineError> {
        // Reports why a server does not answer, which the client does not.
        let url = endpoint.url().and_then(|url| Some((url, url.host_str()?, url.port_or_known_default()?)));
        let (url, host, port) = url.ok_or_else(|| endpoint.fails("its address is not a URL"))?;
        tracing::debug!(target: "patrolint::input", "asking etcd at {endpoint} over gRPC");
        let connected = TcpStream::connect((host.trim_matches(['[', ']']), port)).await;
        drop(connected.map_err(|error| endpoint.fails(server_words::cause(&error)))?);
        let mut options = self.options.clone();
        if endpoint.is_https() {
            options = options.with_openssl_tls(tls_options(&self.settings.tls, endpoint)?);
        }
        let connect = async |options| Client::connect([url.as_str().trim_end_matches('/')], Some(options)).await;
        let user = self.settings.credentials.as_ref();
        let Some((user, password)) = user.and_then(|it| Some((&it.user, endpoint.secret(&it.password)?))) else {
            return connect(options).await.map_err(|error| failure(endpoint, &error));
        };
        match connect(options.clone().with_user(user, password)).await {
            // Not an error to Patroni either: it goes on without a token.
            Err(Error::GRpcStatus(status)) if status.message().contains("authentication is not enabled") => {
                connect(options).await.map_err(|error| failure(endpoint, &error))
            }
            Err(Error::GRpcStatus(status)) if status.message().contains("authentication failed") => Err(endpoint
                .denies(format!("{WRONG_PASSWORD} (user {user})"))
                .because(FailureKind::Reported(WRONG_PASSWORD))),
            client => client.map_err(|error| failure(endpoint, &error)),
        }
    }

    fn voucher(&self, endpoint: &Address) -> Voucher {
        endpoint.voucher(endpoint.is_https() && self.settings.tls.proves_servers())
    }
}

impl Api for EtcdGrpc {
    type Connection<'a> = Client;

    async fn keys<'a>(
        &self,
        endpoint: &'a Address,
        prefix: &str,
        agreed: bool,
    ) -> Result<(Keys, Self::Connection<'a>), OnlineError> {
        let client = self.client(endpoint).await?;
        let options = GetOptions::new().with_prefix();
        let options = if agreed { options } else { options.with_serializable() };
        let mut kv = client.kv_client().max_decoding_message_size(self.limits.grpc_bytes);
        let answer = kv.get(prefix, Some(options)).await.map_err(|error| match &error {
            Error::GRpcStatus(status) if status.code() as i32 == OUT_OF_RANGE => {
                let mebibytes = self.limits.grpc_bytes >> 20;
                endpoint.fails(format!("its answer is larger than {mebibytes} MiB; select one cluster, or omit --grpc"))
            }
            error => failure(endpoint, error),
        })?;
        let mut keys = Keys { endpoint: endpoint.to_string(), voucher: self.voucher(endpoint), ..Keys::default() };
        keys.revision = answer.header().and_then(|header| u64::try_from(header.revision()).ok());
        for item in answer.kvs() {
            let path = item.key_str().map_err(|_| endpoint.fails("its answer contains a malformed key"))?;
            let lease = item.lease();
            keys.keys.push(StoredKey {
                path: path.to_owned(),
                value: item.value().to_vec(),
                revision: u64::try_from(item.mod_revision()).ok(),
                lease: (lease != 0).then(|| lease.to_string()),
                ttl_seconds: None,
            });
        }
        keys.keys.sort_by(|one, other| one.path.cmp(&other.path));
        Ok((keys, client))
    }

    async fn time_to_live(&self, client: &Self::Connection<'_>, lease: &str) -> Option<i64> {
        Some(client.lease_client().time_to_live(lease.parse().ok()?, None).await.ok()?.ttl())
    }

    async fn members(&self, endpoint: &Address) -> Result<(Vec<Member>, Voucher), OnlineError> {
        let mut client = self.client(endpoint).await?;
        let answer = client.member_list().await.map_err(|error| failure(endpoint, &error))?;
        let member = |member: &etcd_client::Member| Member {
            name: Some(member.name().to_owned()).filter(|name| !name.is_empty()),
            id: Some(member.id()),
            client_urls: member.client_urls().to_vec(),
            peer_url: member.peer_urls().first().cloned().unwrap_or_default(),
            is_learner: member.is_learner(),
        };
        Ok((answer.members().iter().map(member).collect(), self.voucher(endpoint)))
    }

    async fn ask(&self, endpoint: &Address, ServerStatus { id, server }: &mut ServerStatus) -> Result<(), OnlineError> {
        let watch = Stopwatch::start();
        let mut client = self.client(endpoint).await?;
        let status = client.status().await.map_err(|error| failure(endpoint, &error))?;
        let own = status.header().map(etcd_client::ResponseHeader::member_id);
        *id = own;
        server.is_learner = status.is_learner();
        server.latency_ms = Some(watch.milliseconds());
        server.version = server_words::version(status.version());
        server.is_leader = Some(own == Some(status.leader()));
        server.database_bytes = u64::try_from(status.db_size()).ok();
        server.database_bytes_in_use = u64::try_from(status.raft_used_db_size()).ok();
        server.alarms = server_words::alarms(status.errors().iter().map(String::as_str));
        match status.leader() {
            0 => Err(endpoint.fails(NO_LEADER)),
            _ => Ok(()),
        }
    }

    fn http(&self) -> &Http {
        &self.http
    }
}

/// The own certificate only for a server that may see it.
fn tls_options(tls: &Tls, endpoint: &Address) -> Result<OpenSslClientConfig, OnlineError> {
    let settings = if endpoint.gets_secrets() { tls } else { &tls.without_certificate() };
    // The client has no place for our errors, which name the file that is unusable.
    let mut configured = Ok(());
    let options = OpenSslClientConfig::default().manually(|client| {
        configured = tls::configure(client, settings);
        Ok(())
    });
    configured.map(|()| options)
}

fn failure(endpoint: &Address, error: &Error) -> OnlineError {
    // A connection that fails is reported as a request that was given up.
    let failed = |reason: String| match endpoint.is_https() {
        true => endpoint.fails(format!("TLS fails, or it does not support gRPC ({reason})")),
        false => endpoint.fails(reason),
    };
    let Error::GRpcStatus(status) = error else { return failed(server_words::cause(error)) };
    let is_denied = [UNAUTHENTICATED, PERMISSION_DENIED].contains(&(status.code() as i32));
    match server_words::message(status.message()) {
        Some(message) if is_denied || is_denial(message) => {
            endpoint.denies(message).because(FailureKind::Reported(message))
        }
        Some(message) => endpoint.reports(message),
        None if is_denied => endpoint.denies("not allowed"),
        // Of the client itself, and not of the server.
        None => failed(match std::error::Error::source(status) {
            Some(cause) => server_words::cause(cause),
            None => format!("status {:?}", status.code()),
        }),
    }
}
