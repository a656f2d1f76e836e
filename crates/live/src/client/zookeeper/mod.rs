//! ZooKeeper, as Patroni's section `zookeeper` uses it.

mod sasl;
mod session;

use std::cell::RefCell;
use std::io;
use std::time::Duration;

use futures_util::future::join_all;
use openssl::ssl::{SslConnector, SslConnectorBuilder};
use openssl::x509::X509VerifyResult;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use patrolint_formats::dcs_server::DcsServer;

use crate::client::address::{Address, Hidden, Voucher};
use crate::client::clock::Stopwatch;
use crate::client::settings::{Limits, ZooKeeper as Settings};
use crate::client::tls::TlsFailure;
use crate::client::zookeeper::session::{Node, Reply, Servers, Session, SessionError, Stream};
use crate::client::{DcsReader, Keys, OnlineError, Pending, StoredKey, first, server_words, tls};

/// How many nodes are requested at once.
const AT_ONCE: usize = 200;

/// How long to wait until a session is closed.
const CLOSING: Duration = Duration::from_millis(500);

/// The nodes that Patroni reads in the folder of a cluster, beside the numbers of Citus groups.
///
/// Source: patroni/dcs/zookeeper.py, `ZooKeeper._postgresql_cluster_loader`, 4.1.5.
const PATRONI_NODES: [&str; 10] =
    ["config", "failover", "failsafe", "history", "initialize", "leader", "members", "optime", "status", "sync"];

const NO_MAJORITY: &str = "it serves no requests: it has no majority of its servers";
const READ_ONLY: &str = "it is in read-only mode, because it has no majority of its servers";

/// Reads ZooKeeper through its own protocol.
pub(crate) struct ZooKeeper {
    limits: Limits,
    endpoints: Vec<Address>,
    /// What precedes all paths.
    chroot: String,
    tls: Option<SslConnector>,
    is_verified: bool,
    auth: Vec<(String, Hidden)>,
}

impl ZooKeeper {
    /// # Errors
    ///
    /// A file in the settings is unusable, or a host is not an address.
    pub fn new(settings: &Settings, limits: Limits) -> Result<Self, OnlineError> {
        // The last host may end in a path.
        let hosts = settings.hosts.join(",");
        let (hosts, chroot) = hosts.split_at(hosts.find('/').unwrap_or(hosts.len()));
        let endpoints = hosts.split(',').filter(|host| !host.is_empty()).map(address).collect::<Result<Vec<_>, _>>()?;
        // All servers are configured, so all may see the own certificate.
        let client = settings.tls.as_ref().map(tls::client).transpose()?;
        Ok(Self {
            limits,
            endpoints,
            chroot: chroot.split('/').filter(|name| !name.is_empty()).flat_map(|name| ["/", name]).collect(),
            tls: client.map(SslConnectorBuilder::build),
            is_verified: settings.tls.as_ref().is_some_and(|tls| !tls.insecure),
            auth: settings.auth.clone(),
        })
    }

    /// Adds TLS, if the settings have it.
    async fn secure(&self, stream: TcpStream, endpoint: &Address) -> io::Result<(Box<dyn Stream>, Voucher)> {
        let Some(connector) = &self.tls else { return Ok((Box::new(stream), Voucher::default())) };
        let (host, _) = endpoint.host_and_port().ok_or(io::ErrorKind::InvalidInput)?;
        let stream = tls::connect(connector, host, stream).await?;
        // Like Patroni, patrolint reads from a server whose certificate has another name. But such a server has not proved which
        // one it is, so the members that it names get no credentials.
        let has_name = stream.ssl().verify_result() == X509VerifyResult::OK;
        Ok((Box::new(stream), endpoint.voucher(self.is_verified && has_name)))
    }

    /// The keys; `None`: the server closes the connection instead of opening a session.
    async fn keys_from(&self, endpoint: &Address, prefix: &str, servers: Servers) -> Result<Option<Keys>, OnlineError> {
        tracing::debug!(target: "patrolint::input", "asking ZooKeeper at {endpoint}");
        let stream = connect(endpoint).await.map_err(|error| endpoint.fails(server_words::cause(&error)))?;
        let (stream, voucher) =
            self.secure(stream, endpoint).await.map_err(|error| endpoint.fails(tls_fails(&error)))?;
        let mut session = match Session::open(stream, servers, self.limits.dcs_bytes).await {
            Ok(session) => session,
            Err(SessionError::Io(error)) if TlsFailure::find(&error).is_none() => return Ok(None),
            Err(error) => return Err(failure(endpoint, error)),
        };
        self.prepare(&mut session, endpoint).await.map_err(|error| failure(endpoint, error))?;
        let keys = self.walk(&mut session, endpoint, prefix).await;
        let stale = session.is_read_only.then(|| format!("{endpoint} is in read-only mode"));
        // A session that stays open expires by itself.
        let _ = timeout(CLOSING, session.close()).await;
        Ok(Some(Keys { endpoint: endpoint.to_string(), keys: keys?, stale, voucher, ..Keys::default() }))
    }

    async fn prepare(&self, session: &mut Session, endpoint: &Address) -> Result<(), SessionError> {
        let auth = self.auth.iter().filter_map(|(scheme, data)| Some((scheme, endpoint.secret(data)?)));
        // SASL comes first, as in kazoo: a server that requires it closes the session at any other request.
        let (logins, others): (Vec<_>, Vec<_>) = auth.partition(|(scheme, _)| *scheme == "sasl");
        for (_, data) in logins {
            let (user, password) = data.split_once(':').ok_or(SessionError::AuthFailed)?;
            sasl::log_in(session, user, password).await?;
        }
        for (scheme, data) in others {
            session.add_auth(scheme, data).await?;
        }
        if session.is_read_only { Ok(()) } else { session.sync().await }
    }

    /// Reads all nodes below the prefix.
    ///
    /// There is no reading of several nodes as of one moment: hence no revision.
    async fn walk(
        &self,
        session: &mut Session,
        endpoint: &Address,
        prefix: &str,
    ) -> Result<Vec<StoredKey>, OnlineError> {
        let failed = |error| failure(endpoint, error);
        let root = format!("{}{}", self.chroot, prefix.trim_end_matches('/'));
        let mut pending = vec![if root.is_empty() { "/".to_owned() } else { root }];
        let (mut keys, mut clusters) = (Vec::new(), Vec::new());
        let (mut count, mut path_bytes) = (0, 0_usize);
        while !pending.is_empty() {
            let paths = pending.split_off(pending.len().saturating_sub(AT_ONCE));
            for (path, reply) in paths.iter().zip(session.nodes(&paths).await.map_err(failed)?) {
                let node = match reply {
                    Reply::Found(node) => node,
                    Reply::Gone => continue,
                    Reply::Forbidden if is_foreign(path, &clusters) => continue,
                    Reply::Forbidden => return Err(forbidden(endpoint, path)),
                };
                let children = match node.has_children {
                    true => session.children(path, self.limits.keys + 1).await.map_err(failed)?,
                    false => Reply::Gone,
                };
                let children = match children {
                    Reply::Found(children) => children,
                    Reply::Gone => Vec::new(),
                    Reply::Forbidden => return Err(forbidden(endpoint, path)),
                };
                count += children.len();
                path_bytes = path_bytes.saturating_add(path.len().saturating_mul(children.len()));
                if count > self.limits.keys {
                    let most = self.limits.keys;
                    return Err(endpoint.fails(format!("it contains more than {most} nodes below {prefix}")));
                }
                if path_bytes > self.limits.dcs_bytes {
                    return Err(failed(SessionError::TooLarge(self.limits.dcs_bytes)));
                }
                if children.iter().any(|name| name == "initialize") {
                    clusters.push(path.clone());
                }
                let children = children.iter().map(|child| format!("{}/{child}", path.trim_end_matches('/')));
                // ZooKeeper keeps this one for itself.
                pending.extend(children.filter(|path| path != "/zookeeper"));
                // `members` stays when the last member is gone. An empty `initialize` or `failover` is a key.
                if !node.is_folder || !node.value.is_empty() {
                    keys.push(stored(path.strip_prefix(&self.chroot).unwrap_or(path), node));
                }
            }
        }
        // The root itself is no key below the prefix.
        keys.retain(|key| key.path.starts_with(prefix));
        keys.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(keys)
    }

    /// The status that a server reports. `srvr` is the only four-letter word that `4lw.commands.whitelist` cannot turn off.
    async fn server(&self, endpoint: &Address) -> DcsServer {
        let server = DcsServer { endpoint: endpoint.to_string(), ..DcsServer::default() };
        let watch = Stopwatch::start();
        let asked = async { Ok::<_, io::Error>(self.srvr(connect(endpoint).await?, endpoint).await) };
        match timeout(self.limits.dcs, asked).await {
            Ok(Ok(Ok(answer))) => described(&answer, DcsServer { latency_ms: Some(watch.milliseconds()), ..server }),
            // It runs, but does not talk to patrolint.
            Ok(Ok(Err(error))) => DcsServer { not_checked: Some(server_words::cause(&error)), ..server },
            Ok(Err(error)) => DcsServer { error: Some(server_words::cause(&error)), ..server },
            Err(_) => DcsServer { error: Some("no answer in time".to_owned()), ..server },
        }
    }

    async fn srvr(&self, stream: TcpStream, endpoint: &Address) -> io::Result<String> {
        let (mut stream, _) = self.secure(stream, endpoint).await?;
        stream.write_all(b"srvr").await?;
        stream.flush().await?;
        let mut answer = Vec::new();
        match stream.take(1 << 16).read_to_end(&mut answer).await {
            // A server may close the connection without ending TLS first.
            Err(error) if answer.is_empty() => Err(error),
            _ => Ok(String::from_utf8_lossy(&answer).into_owned()),
        }
    }
}

impl DcsReader for ZooKeeper {
    fn keys<'a>(&'a self, prefix: &'a str) -> Pending<'a, Result<Keys, OnlineError>> {
        Box::pin(async move {
            let watch = Stopwatch::start();
            let refusing = RefCell::new(Vec::new());
            let ask = async |endpoint: &Address, servers| {
                self.keys_from(endpoint, prefix, servers).await?.ok_or_else(|| {
                    refusing.borrow_mut().push(endpoint.clone());
                    endpoint.fails(
                        "no session can be opened: it accepts no client; it has no majority of its servers, has reached \
                         maxClientCnxns, or expects other TLS settings",
                    )
                })
            };
            let current = async |endpoint| ask(endpoint, Servers::WithMajority).await;
            let error = match first(&self.endpoints, self.limits.dcs, current).await {
                Err(error @ (OnlineError::Server { .. } | OnlineError::NoServer(_))) => error,
                other => return other,
            };
            // With `readonlymode.enabled`, a server without a majority lets in the clients that accept old data.
            let time_left = self.limits.dcs.saturating_sub(Duration::from_millis(watch.milliseconds()));
            let old = async |endpoint| ask(endpoint, Servers::AlsoReadOnly).await;
            first(&refusing.take(), time_left, old).await.map_err(|_| error)
        })
    }

    fn servers(&self) -> Pending<'_, Vec<DcsServer>> {
        Box::pin(join_all(self.endpoints.iter().map(async |endpoint| self.server(endpoint).await)))
    }
}

async fn connect(endpoint: &Address) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(endpoint.host_and_port().ok_or(io::ErrorKind::InvalidInput)?).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Whether a node lies in the folder of one of these clusters, but Patroni never reads it.
fn is_foreign(path: &str, clusters: &[String]) -> bool {
    let mut inside = clusters.iter().filter_map(|cluster| path.strip_prefix(cluster)?.strip_prefix('/'));
    inside
        .next_back()
        .and_then(|rest| rest.split('/').next())
        .is_some_and(|name| !PATRONI_NODES.contains(&name) && !name.bytes().all(|byte| byte.is_ascii_digit()))
}

fn stored(path: &str, node: Node) -> StoredKey {
    StoredKey {
        path: path.to_owned(),
        value: node.value,
        revision: u64::try_from(node.revision).ok(),
        lease: (node.owner != 0).then(|| node.owner.to_string()),
        ttl_seconds: None,
    }
}

/// Reads an answer to `srvr`.
fn described(answer: &str, mut server: DcsServer) -> DcsServer {
    let field = |name: &str| answer.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    server.version = field("Zookeeper version:").and_then(server_words::version);
    match field("Mode:") {
        Some("leader" | "standalone") => server.is_leader = Some(true),
        Some("follower") => server.is_leader = Some(false),
        Some("observer") => (server.is_leader, server.is_learner) = (Some(false), true),
        Some("read-only") => (server.is_leader, server.error) = (Some(false), Some(READ_ONLY.to_owned())),
        _ if answer.contains("not currently serving requests") => server.error = Some(NO_MAJORITY.to_owned()),
        _ => {
            let reason = "it does not answer the command srvr; run `zkServer.sh status` on that server";
            server.not_checked = Some(reason.to_owned());
        }
    }
    server
}

/// A configured server, whose default port is 2181.
fn address(host: &str) -> Result<Address, OnlineError> {
    let has_port = host.rsplit_once(':').is_some_and(|(_, port)| port.bytes().all(|byte| byte.is_ascii_digit()));
    let url = if has_port { format!("zookeeper://{host}") } else { format!("zookeeper://{host}:2181") };
    let address = Address::configured(&url);
    match address.host_and_port().is_some_and(|(host, _)| is_host(host)) && !host.contains('@') {
        true => Ok(address),
        false => Err(OnlineError::Settings("zookeeper.hosts contains an item that is not a host address".to_owned())),
    }
}

/// Whether a text can be a host name or an IP address.
fn is_host(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte))
}

fn tls_fails(error: &io::Error) -> String {
    format!("TLS fails: {}", server_words::cause(error))
}

fn forbidden(endpoint: &Address, path: &str) -> OnlineError {
    endpoint.denies(format!(
        "{}: not authorized; grant READ on this node to the user in zookeeper.auth_data, or to the client certificate",
        path.escape_debug()
    ))
}

fn failure(endpoint: &Address, error: SessionError) -> OnlineError {
    match error {
        SessionError::AuthFailed => endpoint.denies(error.to_string()),
        SessionError::Io(error) if TlsFailure::find(&error).is_some() => endpoint.fails(tls_fails(&error)),
        SessionError::Io(error) => endpoint.fails(server_words::cause(&error)),
        error => endpoint.fails(error.to_string()),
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
