//! Reads live systems, and changes nothing: there is no request in this folder that writes. The only asynchronous code.
//!
//! Settings in, keys and answers as the servers hold them out. Which cluster they belong to is not known here.

pub mod address;
pub(crate) mod certificate;
pub mod clock;
pub mod consul;
pub mod deadline;
pub mod discovery;
mod etcd;
pub mod etcd2;
pub mod etcd3;
mod etcd_api;
#[cfg(feature = "etcd-grpc")]
mod etcd_grpc;
mod etcd_health;
pub(crate) mod etcd_history;
mod etcd_servers;
pub(crate) mod haproxy;
pub mod http;
mod https;
pub(crate) mod journal;
#[cfg(feature = "kubernetes")]
pub mod kubernetes;
pub(crate) mod log_files;
pub mod pods;
pub(crate) mod postgresql;
pub(crate) mod raft;
pub(crate) mod rest_api;
pub mod server_words;
pub mod settings;
pub mod ssh;
pub mod standard_input;
pub(crate) mod tls;
#[cfg(feature = "zookeeper")]
mod zookeeper;

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, timeout, timeout_at};

use patrolint_formats::dcs_server::DcsServer;

use crate::client::address::{Address, Voucher};
use crate::client::settings::{Dcs, Limits};

/// What an asynchronous method of a trait returns.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Reads a DCS.
pub(crate) trait DcsReader {
    /// Every key below a path such as `/service/demo/`, if the store can: as of one moment.
    ///
    /// # Errors
    ///
    /// No server answers as it should within the limits.
    fn keys<'a>(&'a self, prefix: &'a str) -> Pending<'a, Result<Keys, OnlineError>>;

    /// The status that the servers report; a server that does not answer is included.
    fn servers(&self) -> Pending<'_, Vec<DcsServer>>;
}

/// Keys of a DCS.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Keys {
    /// The server that gave them.
    pub endpoint: String,
    /// The store's revision at which all of them were read, if it has any.
    pub revision: Option<u64>,
    /// The keys, sorted by path.
    pub keys: Vec<StoredKey>,
    /// Why they may be old, in words: a server without the consent of a majority gave them.
    pub stale: Option<String>,
    /// Why there may be more keys than these, in words: access rules hide some.
    pub incomplete: Option<String>,
    /// What else is to be known about them, in words.
    pub doubts: Vec<String>,
    /// What the server was not sent, and why, in words.
    pub withheld: Option<String>,
    /// What the addresses in them are good for.
    pub voucher: Voucher,
    /// Further fields that a capture stores with a key, by its path.
    pub details: BTreeMap<String, Vec<(&'static str, String)>>,
}

impl Keys {
    /// The keys, if there are not too many and none is too large.
    ///
    /// # Errors
    ///
    /// The bound that they exceed. None is left out, because what is missing here is missing in the DCS.
    pub fn within(self, limits: Limits) -> Result<Self, OnlineError> {
        let exceeded =
            |what: String| Err(OnlineError::of_server(self.endpoint.clone(), format!("its answer contains {what}")));
        if limits.keys < self.keys.len() {
            return exceeded(format!("more than {} keys", limits.keys));
        }
        match self.keys.iter().any(|key| limits.value_bytes < key.value.len()) {
            true => exceeded(format!("a value larger than {} MiB", limits.value_bytes >> 20)),
            false => Ok(self),
        }
    }
}

/// A key of the DCS with its value.
#[derive(Clone, PartialEq, Eq)]
pub struct StoredKey {
    /// Absolute, with one slash at the start.
    pub(crate) path: String,
    /// What is stored.
    pub(crate) value: Vec<u8>,
    /// Revision of the last change, if the store reports it.
    pub(crate) revision: Option<u64>,
    /// Lease or session that keeps the key alive.
    pub(crate) lease: Option<String>,
    /// Seconds until it expires, if the store reports it.
    pub(crate) ttl_seconds: Option<i64>,
}

impl std::fmt::Debug for StoredKey {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "StoredKey({}, {} bytes)", self.path, self.value.len())
    }
}

/// Why a live system cannot be read: the environment or the settings are to blame. Holds no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum OnlineError {
    /// A file that the settings name, of certificates or keys, is of no use.
    #[error("cannot use {name}: {reason}")]
    File {
        /// Name of the file.
        name: String,
        /// The cause in words.
        reason: String,
    },
    /// Settings that lead nowhere.
    #[error("{0}")]
    Settings(String),
    /// The API server of Kubernetes gave no access to a pod.
    #[error("{0}")]
    Gateway(String),
    /// An answer was not read, because all answers together have reached a bound.
    #[error("it was not read, because the limit is {0}")]
    Bound(String),
    /// A server does not answer, or not as it should.
    #[error("{endpoint}: {reason}")]
    Server {
        /// URL of the server.
        endpoint: String,
        /// The cause in words.
        reason: String,
        /// The cause, for the code that reacts to it.
        kind: FailureKind,
    },
    /// None of several servers does.
    #[error("none of {} servers responds: {}", .0.len(), .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    NoServer(Vec<OnlineError>),
    /// The server wants other credentials, or more rights.
    #[error("{endpoint}: {reason}")]
    Denied {
        /// URL of the server.
        endpoint: String,
        /// In its own words.
        reason: String,
        /// The cause, for the code that reacts to it.
        kind: FailureKind,
    },
}

/// The failures of a server to which a client reacts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// The server has answered with this message of its own, which [`server_words::message`] knows.
    Reported(&'static str),
    /// etcd has no JSON gateway.
    NoGateway,
    /// etcd's gateway refuses a client certificate with a common name.
    CommonName,
    /// The server has ended the TLS connection, as it does if it misses a client certificate.
    MayWantCertificate,
    /// The same happened while the own certificate was withheld from it. So the server runs.
    CertificateWithheld,
    /// Any other failure.
    Other,
}

impl FailureKind {
    /// Whether a client certificate could help.
    pub(crate) fn may_want_certificate(self) -> bool {
        matches!(self, Self::MayWantCertificate | Self::CertificateWithheld)
    }
}

impl OnlineError {
    /// The error that the server at this URL does not answer as it should.
    pub(crate) fn of_server(endpoint: String, reason: String) -> Self {
        Self::Server { endpoint, reason, kind: FailureKind::Other }
    }

    /// Gives the failure of a server its kind.
    pub(crate) fn because(mut self, cause: FailureKind) -> Self {
        if let Self::Server { kind, .. } | Self::Denied { kind, .. } = &mut self {
            *kind = cause;
        }
        self
    }

    /// Of several servers, the first known cause counts.
    pub(crate) fn kind(&self) -> FailureKind {
        match self {
            Self::Server { kind, .. } | Self::Denied { kind, .. } => *kind,
            Self::NoServer(errors) => {
                errors.iter().map(Self::kind).find(|kind| *kind != FailureKind::Other).unwrap_or(FailureKind::Other)
            }
            _ => FailureKind::Other,
        }
    }

    /// Whether the server has answered with this message.
    pub(crate) fn is_reported_as(&self, message: &'static str) -> bool {
        self.kind() == FailureKind::Reported(message)
    }

    /// What went wrong, without the address.
    pub(crate) fn reason(&self) -> String {
        match self {
            Self::Server { reason, .. } | Self::Denied { reason, .. } => reason.clone(),
            error => error.to_string(),
        }
    }

    /// Nothing came within this time.
    fn no_answer(server: &Address, timeout: Duration) -> Self {
        let seconds = (timeout.as_secs_f64() * 10.0).round() / 10.0;
        server.fails(format!("no answer within {seconds} s"))
    }
}

/// The reader of a DCS that stores keys; Kubernetes' keys are derived from its objects, which is up to
/// the caller.
///
/// # Errors
///
/// The settings name files that are of no use, or a store that this build cannot read.
pub(crate) fn reader(dcs: &Dcs, limits: Limits) -> Result<Box<dyn DcsReader>, OnlineError> {
    match dcs {
        #[cfg(feature = "etcd-grpc")]
        Dcs::Etcd3(settings) if settings.grpc => {
            Ok(etcd::reader(settings, limits, etcd_grpc::EtcdGrpc::new(settings, limits)?))
        }
        #[cfg(not(feature = "etcd-grpc"))]
        Dcs::Etcd3(settings) if settings.grpc => {
            Err(OnlineError::Settings("this build cannot use gRPC: build with --features etcd-grpc".to_owned()))
        }
        Dcs::Etcd3(settings) => Ok(etcd::reader(settings, limits, etcd3::Etcd3::new(settings, limits)?)),
        Dcs::Etcd2(settings) => Ok(etcd::reader(settings, limits, etcd2::Etcd2::new(settings, limits)?)),
        Dcs::Consul(settings) => Ok(Box::new(consul::Consul::new(settings, limits)?)),
        #[cfg(feature = "zookeeper")]
        Dcs::ZooKeeper(settings) => Ok(Box::new(zookeeper::ZooKeeper::new(settings, limits)?)),
        #[cfg(not(feature = "zookeeper"))]
        Dcs::ZooKeeper(_) => {
            Err(OnlineError::Settings("this build cannot read ZooKeeper: build with --features zookeeper".to_owned()))
        }
        Dcs::Raft(_) | Dcs::Exhibitor | Dcs::OnMembers => {
            Err(OnlineError::Settings("only the members can read this DCS".to_owned()))
        }
        Dcs::Kubernetes(_) => {
            Err(OnlineError::Settings("this build cannot read Kubernetes: build with --features kubernetes".to_owned()))
        }
    }
}

/// Queries one server after the other until one answers within `total`.
///
/// The next one is queried when a server fails or has had its share of the time. The slow one may still answer, because a large
/// answer takes as long from any server.
///
/// A server that denies ends it: the others would, too.
///
/// # Errors
///
/// None answers.
async fn first<'a, T>(
    endpoints: &'a [Address],
    total: Duration,
    ask: impl AsyncFn(&'a Address) -> Result<T, OnlineError>,
) -> Result<T, OnlineError> {
    /// Bounds the memory that unfinished answers take.
    const AT_ONCE: usize = 3;
    let share = total / u32::try_from(endpoints.len().max(1)).unwrap_or(u32::MAX);
    let (end, ask) = (Instant::now() + total, &ask);
    let attempt = async |(index, endpoint): (usize, &'a Address)| {
        let start = Instant::now();
        let end = end.min(start + share * AT_ONCE as u32);
        let late = |_| Err(OnlineError::no_answer(endpoint, end.saturating_duration_since(start)));
        (index, timeout_at(end, ask(endpoint)).await.unwrap_or_else(late))
    };
    let (mut waiting, mut running, mut failures) = (endpoints.iter().enumerate(), FuturesUnordered::new(), Vec::new());
    loop {
        if running.len() < AT_ONCE {
            running.extend(waiting.next().map(&attempt));
        }
        match timeout(share, running.next()).await {
            Ok(Some((index, Err(error @ OnlineError::Server { .. })))) => failures.push((index, error)),
            Ok(Some((_, other))) => return other,
            Ok(None) => break,
            Err(_) => {}
        }
    }
    failures.sort_by_key(|(index, _)| *index);
    let failures: Vec<OnlineError> = failures.into_iter().map(|(_, error)| error).collect();
    match <[OnlineError; 1]>::try_from(failures) {
        Ok([only]) => Err(only),
        Err(failures) => Err(OnlineError::NoServer(failures)),
    }
}

/// Runs what the readers do, on this thread, to its end.
///
/// # Errors
///
/// The operating system refuses what is needed to wait for answers.
pub fn run<T>(work: impl Future<Output = T>) -> Result<T, OnlineError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().enable_time().build();
    let runtime = runtime.map_err(|error| OnlineError::Settings(format!("cannot wait for answers: {error}")))?;
    let result = runtime.block_on(work);
    runtime.block_on(postgresql::close_sessions());
    // Dropping the runtime would wait for a name lookup that has been given up.
    runtime.shutdown_background();
    Ok(result)
}
