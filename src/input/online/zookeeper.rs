//! ZooKeeper, as Patroni's section `zookeeper` uses it.

use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::{join_all, select};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use zookeeper_client::{Client, Connector, Error, SaslOptions, Stat, TlsOptions};

use crate::input::dcs_server::DcsServer;
use crate::input::online::address::Address;
use crate::input::online::clock::Stopwatch;
use crate::input::online::settings::{Limits, Tls, ZooKeeper as Settings};
use crate::input::online::tls::{read, use_ring};
use crate::input::online::{DcsReader, Keys, OnlineError, Pending, StoredKey, first, server_words};

/// How many nodes are requested at once.
const AT_ONCE: usize = 200;

/// How long to wait until a session is closed.
const CLOSING: Duration = Duration::from_secs(1);

/// Until when the servers keep a session that could not be closed.
const SESSION_TIMEOUT: Duration = Duration::from_secs(6);

/// Reads ZooKeeper through its own protocol.
pub struct ZooKeeper {
    limits: Limits,
    endpoints: Vec<Address>,
    /// What precedes all paths.
    chroot: String,
    connector: Connector,
    has_tls: bool,
}

impl ZooKeeper {
    /// # Errors
    ///
    /// A file in the settings is unusable, or they require what the client cannot do.
    pub fn new(settings: &Settings, limits: Limits) -> Result<Self, OnlineError> {
        // The last host may end in a path.
        let hosts = settings.hosts.join(",");
        let (hosts, chroot) = hosts.split_at(hosts.find('/').unwrap_or(hosts.len()));
        let endpoints = hosts.split(',').filter(|host| !host.is_empty()).map(address).collect::<Result<Vec<_>, _>>()?;
        let mut connector = Client::connector().with_session_timeout(SESSION_TIMEOUT).with_fail_eagerly();
        if let Some(tls) = &settings.tls {
            connector = connector.with_tls(tls_options(tls)?);
        }
        for (scheme, data) in &settings.auth {
            // All servers are configured.
            let Some(data) = endpoints.first().and_then(|endpoint| endpoint.secret(data)) else { continue };
            // What the client of Patroni makes of this scheme, which is none of ZooKeeper's.
            connector = match (scheme.as_str(), data.split_once(':')) {
                ("sasl", Some((user, password))) => {
                    connector.with_sasl(SaslOptions::digest_md5(user.to_owned(), password.to_owned()))
                }
                _ => connector.with_auth(scheme, data.as_bytes()),
            };
        }
        let chroot = chroot.trim_end_matches('/').to_owned();
        Ok(Self { limits, endpoints, chroot, connector, has_tls: settings.tls.is_some() })
    }

    async fn keys_from(&self, endpoint: &Address, prefix: &str) -> Result<Keys, OnlineError> {
        // Reports why a server does not answer, which the client does not.
        let address = host_and_port(endpoint);
        tracing::debug!("asking ZooKeeper at {endpoint}");
        let connected = TcpStream::connect(&address).await;
        let connected = connected.map_err(|error| endpoint.fails(server_words::cause(&error)))?;
        if self.has_tls {
            // The name in the certificate has to be that of the server.
            let cluster = format!("{address}{}", self.chroot);
            return self.keys_by(self.connector.clone().secure_connect(&cluster), endpoint, prefix).await;
        }
        let relay = Relay::start(connected, self.limits.dcs_bytes as u64).await;
        let relay = relay.map_err(|error| endpoint.fails(server_words::cause(&error)))?;
        let cluster = format!("{}{}", relay.address, self.chroot);
        let keys = self.keys_by(self.connector.clone().connect(&cluster), endpoint, prefix).await;
        match keys.is_err() && relay.is_exhausted.load(Ordering::Relaxed) {
            true => Err(endpoint.fails(format!("its answers are larger than {} MiB", self.limits.dcs_bytes >> 20))),
            false => keys,
        }
    }

    async fn keys_by(
        &self,
        session: impl Future<Output = Result<Client, Error>>,
        endpoint: &Address,
        prefix: &str,
    ) -> Result<Keys, OnlineError> {
        let client = session.await.map_err(|error| match error {
            Error::NoHosts if self.has_tls => {
                endpoint.fails("no session can be opened: TLS fails, or it accepts no client")
            }
            Error::NoHosts => endpoint.fails("no session can be opened: it accepts no client, or is not ZooKeeper"),
            error => failure(endpoint, &error, "a session"),
        })?;
        let mut watcher = client.state_watcher();
        let keys = self.keys_of(&client, endpoint, prefix).await;
        drop(client);
        let closed = async { while !watcher.changed().await.is_terminated() {} };
        let _ = timeout(CLOSING, closed).await;
        keys
    }

    /// Reads one level of nodes after the other.
    ///
    /// There is no reading of several nodes as of one moment: hence no revision.
    async fn keys_of(&self, client: &Client, endpoint: &Address, prefix: &str) -> Result<Keys, OnlineError> {
        // So that the server has caught up with the leader of ZooKeeper.
        client.sync("/").await.map_err(|error| failure(endpoint, &error, "/"))?;
        // Its certificate is always verified.
        let voucher = endpoint.voucher(self.has_tls);
        let mut keys = Keys { endpoint: endpoint.to_string(), voucher, ..Keys::default() };
        let (mut bytes, mut count) = (0, 0);
        let root = prefix.trim_end_matches('/');
        let mut paths = vec![if root.is_empty() { "/".to_owned() } else { root.to_owned() }];
        while !paths.is_empty() {
            let mut next = Vec::new();
            for paths in paths.chunks(AT_ONCE) {
                for (path, node) in join_all(paths.iter().map(async |path| (path, node(client, path).await))).await {
                    let Some((value, stat, children)) = node.map_err(|error| failure(endpoint, &error, path))? else {
                        continue;
                    };
                    (bytes, count) = (bytes + value.len(), count + 1 + children.len());
                    if self.limits.dcs_bytes < bytes {
                        let most = self.limits.dcs_bytes >> 20;
                        return Err(endpoint.fails(format!("it contains more than {most} MiB below {prefix}")));
                    }
                    if self.limits.keys < count {
                        let most = self.limits.keys;
                        return Err(endpoint.fails(format!("it contains more than {most} nodes below {prefix}")));
                    }
                    next.extend(children.iter().map(|child| format!("{}/{child}", path.trim_end_matches('/'))));
                    if children.is_empty() || !value.is_empty() {
                        keys.keys.push(stored(path, value, &stat));
                    }
                }
            }
            // What ZooKeeper keeps for itself.
            next.retain(|path| path != "/zookeeper");
            paths = next;
        }
        // The root itself is no key below the prefix.
        keys.keys.retain(|key| key.path.starts_with(prefix));
        keys.keys.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(keys)
    }

    /// The status that a server reports; most words of four letters are forbidden unless the servers' configuration allows them, and
    /// one that is refused is no fault.
    async fn server(&self, endpoint: &Address) -> DcsServer {
        let server = DcsServer { endpoint: endpoint.to_string(), ..DcsServer::default() };
        if self.has_tls {
            return server;
        }
        let watch = Stopwatch::start();
        let asked = async {
            let mut stream = TcpStream::connect(host_and_port(endpoint)).await?;
            stream.write_all(b"srvr").await?;
            let mut answer = String::new();
            stream.take(1 << 16).read_to_string(&mut answer).await?;
            Ok::<_, std::io::Error>(answer)
        };
        match timeout(self.limits.dcs, asked).await {
            Ok(Ok(answer)) => described(&answer, DcsServer { latency_ms: Some(watch.milliseconds()), ..server }),
            Ok(Err(error)) => DcsServer { error: Some(server_words::cause(&error)), ..server },
            Err(_) => DcsServer { error: Some("no answer in time".to_owned()), ..server },
        }
    }
}

impl DcsReader for ZooKeeper {
    fn keys<'a>(&'a self, prefix: &'a str) -> Pending<'a, Result<Keys, OnlineError>> {
        // Servers without a majority let nobody in, so that what is read is never old.
        Box::pin(async move {
            let ask = async |endpoint| self.keys_from(endpoint, prefix).await;
            first(&self.endpoints, self.limits.dcs, ask).await
        })
    }

    fn servers(&self) -> Pending<'_, Vec<DcsServer>> {
        Box::pin(join_all(self.endpoints.iter().map(async |endpoint| self.server(endpoint).await)))
    }
}

/// A port of this host that leads to a server, up to so many bytes of answers: the client itself holds all that a server sends.
struct Relay {
    address: SocketAddr,
    /// Whether the server has sent more.
    is_exhausted: Arc<AtomicBool>,
}

impl Relay {
    /// Accepts one connection.
    async fn start(server: TcpStream, max_bytes: u64) -> std::io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (address, is_exhausted) = (listener.local_addr()?, Arc::new(AtomicBool::new(false)));
        let exhausted = Arc::clone(&is_exhausted);
        tokio::spawn(async move {
            let Ok((client, _)) = listener.accept().await else { return };
            drop(listener);
            let (mut questions, mut to_client) = client.into_split();
            let (answers, mut to_server) = server.into_split();
            let mut answers = answers.take(max_bytes);
            {
                let there = pin!(copy(&mut questions, &mut to_server));
                let back = pin!(copy(&mut answers, &mut to_client));
                select(there, back).await;
            }
            exhausted.store(answers.limit() == 0, Ordering::Relaxed);
        });
        Ok(Self { address, is_exhausted })
    }
}

/// A node with its value and the names of its children; `None`: it is gone.
async fn node(client: &Client, path: &str) -> Result<Option<(Vec<u8>, Stat, Vec<String>)>, Error> {
    let (value, stat) = match client.get_data(path).await {
        Err(Error::NoNode) => return Ok(None),
        node => node?,
    };
    let children = match stat.num_children {
        0 => Vec::new(),
        _ => match client.list_children(path).await {
            Err(Error::NoNode) => return Ok(None),
            children => children?,
        },
    };
    Ok(Some((value, stat, children)))
}

fn stored(path: &str, value: Vec<u8>, stat: &Stat) -> StoredKey {
    StoredKey {
        path: path.to_owned(),
        value,
        revision: u64::try_from(stat.mzxid).ok(),
        lease: (stat.ephemeral_owner != 0).then(|| stat.ephemeral_owner.to_string()),
        ttl_seconds: None,
    }
}

/// Reads an answer to `srvr`.
fn described(answer: &str, mut server: DcsServer) -> DcsServer {
    let field = |name: &str| answer.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    if answer.contains("not currently serving requests") {
        server.error = Some("it serves no requests: it has no majority of its servers".to_owned());
    }
    server.version = field("Zookeeper version:").and_then(server_words::version);
    server.is_leader = match field("Mode:") {
        Some("leader" | "standalone") => Some(true),
        Some("follower" | "observer" | "read-only") => Some(false),
        _ => None,
    };
    server
}

fn tls_options(tls: &Tls) -> Result<TlsOptions, OnlineError> {
    let unable = |what: &str| Err(OnlineError::Settings(format!("the client of ZooKeeper cannot {what}")));
    if tls.insecure {
        return unable("skip the verification of certificates: set zookeeper.cacert to the authorities");
    }
    let Some(authorities) = &tls.authorities else {
        return unable("use the system's authorities: set zookeeper.cacert to them");
    };
    use_ring();
    let of_no_use = |name: &str| {
        let name = name.to_owned();
        move |_| OnlineError::File { name, reason: "it contains nothing usable in PEM format".to_owned() }
    };
    let pem = |name: &str| Ok::<_, OnlineError>(String::from_utf8_lossy(&read(name)?).into_owned());
    let options = TlsOptions::new().with_pem_ca(&pem(authorities)?).map_err(of_no_use(authorities))?;
    let Some(certificate) = &tls.certificate else { return Ok(options) };
    let key = tls.key.as_ref().unwrap_or(certificate);
    let key_pem = pem(key)?;
    if key_pem.contains("ENCRYPTED") {
        let reason = "its key is encrypted, which is not supported; use a key without a password".to_owned();
        return Err(OnlineError::File { name: key.clone(), reason });
    }
    options.with_pem_identity(&pem(certificate)?, &key_pem).map_err(of_no_use(key))
}

/// A configured server, whose default port is 2181.
fn address(host: &str) -> Result<Address, OnlineError> {
    let has_port = host.rsplit_once(':').is_some_and(|(_, port)| port.bytes().all(|byte| byte.is_ascii_digit()));
    let url = if has_port { format!("zookeeper://{host}") } else { format!("zookeeper://{host}:2181") };
    let address = Address::configured(&url);
    let parsed = address.url().filter(|url| url.port().is_some() && !host.contains('@'));
    let name = parsed.and_then(reqwest::Url::host_str).map(|host| host.trim_matches(['[', ']']));
    match name.is_some_and(|name| rustls::pki_types::ServerName::try_from(name).is_ok()) {
        true => Ok(address),
        false => Err(OnlineError::Settings("zookeeper.hosts contains an item that is not a host address".to_owned())),
    }
}

/// `host:port` of an address that [`address`] made.
fn host_and_port(endpoint: &Address) -> String {
    endpoint.to_string().trim_start_matches("zookeeper://").to_owned()
}

fn failure(endpoint: &Address, error: &Error, what: &str) -> OnlineError {
    match error {
        Error::NoAuth | Error::AuthFailed => endpoint.denies(format!("{what}: {error}")),
        Error::NoHosts => {
            endpoint.fails("it accepts no client: it has no majority of its servers, or is not ZooKeeper")
        }
        error => endpoint.fails(format!("{what}: {}", server_words::cause(error))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_describes_itself() {
        fn check(answer: &str, version: Option<&str>, is_leader: Option<bool>, has_error: bool) {
            let server = described(answer, DcsServer::default());
            assert_eq!(
                (server.version.as_deref(), server.is_leader, server.error.is_some()),
                (version, is_leader, has_error)
            );
        }
        let answer = "Zookeeper version: 3.8.0-5a02a05eddb59aee6ac762f7ea82e92a68eb9c0f, built on 2022-02-25 08:49 UTC\n\
                      Latency min/avg/max: 0/0.8/3\nZxid: 0x2\nMode: follower\nNode count: 5\n";
        check(answer, Some("3.8.0"), Some(false), false);
        check("Zookeeper version: 3.4.13, built\nMode: standalone", Some("3.4.13"), Some(true), false);
        check("srvr is not executed because it is not in the whitelist.\n", None, None, false);
        check("This ZooKeeper instance is not currently serving requests\n", None, None, true);
        check("", None, None, false);
    }

    #[test]
    fn hosts_become_urls() {
        fn check(hosts: &[&str], expect: &[&str], chroot: &str) {
            let hosts = hosts.iter().map(|host| (*host).to_owned()).collect();
            let settings = Settings { hosts, ..Settings::default() };
            let found = ZooKeeper::new(&settings, Limits::default()).expect("they are hosts");
            assert_eq!(
                (found.endpoints.iter().map(ToString::to_string).collect::<Vec<_>>(), found.chroot.as_str()),
                (expect.iter().map(ToString::to_string).collect(), chroot)
            );
        }
        check(&["zk1", "10.0.0.1:2281"], &["zookeeper://zk1:2181", "zookeeper://10.0.0.1:2281"], "");
        check(&["[::1]:2181/a/b/"], &["zookeeper://[::1]:2181"], "/a/b");
        for odd in ["a b", "zk1:70000", "user@zk1", ":2181"] {
            let settings = Settings { hosts: vec![odd.to_owned()], ..Settings::default() };
            assert!(ZooKeeper::new(&settings, Limits::default()).is_err(), "{odd}");
        }
    }
}
