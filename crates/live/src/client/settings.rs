//! Where live systems are, and what they require: plain data, which the model fills from Patroni's configuration.

use std::time::Duration;

use crate::client::address::{Address, Hidden};
use crate::client::deadline::Deadline;

/// A user and the password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Credentials {
    /// Name of the user.
    pub user: String,
    /// The user's password.
    pub password: Hidden,
}

/// How a server's certificate is judged and which one is shown to it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tls {
    /// File of certificates that are trusted, in PEM; `None`: those that the system trusts.
    pub(crate) authorities: Option<String>,
    /// File of certificate revocation lists, in PEM.
    pub(crate) revocation_file: Option<String>,
    /// Directory of certificate revocation lists, named as `openssl rehash` names them.
    pub(crate) revocation_directory: Option<String>,
    /// File of the own certificate, in PEM.
    pub(crate) certificate: Option<String>,
    /// File of the certificate that Patroni up to 3.0.4 shows if `certificate` is not set: `restapi.certfile`.
    pub(crate) fallback_certificate: Option<String>,
    /// File of the certificate's key, in PEM; `None`: it is in the certificate's file.
    pub(crate) key: Option<String>,
    /// Password of the key.
    pub(crate) key_password: Option<Hidden>,
    /// Whether certificates are not verified.
    pub(crate) insecure: bool,
    /// Whether the name in the certificate does not matter.
    pub(crate) any_name: bool,
    /// Whether a chain must end at a root, as for libpq. Since Python 3.13, Patroni accepts any authority of its settings.
    pub(crate) needs_root: bool,
}

impl Tls {
    /// The settings for a server that may not see the own certificate.
    pub(crate) fn without_certificate(&self) -> Self {
        Self { certificate: None, ..self.clone() }
    }

    /// Whether a server that is connected has proved that it is the one of its address.
    pub(crate) fn proves_servers(&self) -> bool {
        !self.insecure && !self.any_name
    }
}

/// What answers may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bounds {
    /// For a request and its whole answer.
    pub time: Duration,
    /// The largest answer, in bytes.
    pub answer_bytes: usize,
    /// All answers together, in bytes.
    pub all_bytes: usize,
    /// The most values in an answer of JSON: one in memory takes many times its two bytes.
    pub answer_values: usize,
    /// The most values in all answers together.
    pub all_values: usize,
}

/// What is waited for, read and held of live systems at most: every bound of the readers is here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// For reading the DCS once, from whichever of its servers answers.
    pub dcs: Duration,
    /// For the answer of one member's REST API.
    pub rest_api: Duration,
    /// For everything together.
    pub deadline: Deadline,
    /// The largest answer of the DCS, in bytes.
    pub dcs_bytes: usize,
    /// The largest answer of the DCS through gRPC, in bytes: it is held as a whole, at many times its size.
    pub grpc_bytes: usize,
    /// The largest answer of a member, in bytes.
    pub member_bytes: usize,
    /// The answers of all members together, in bytes.
    pub members_bytes: usize,
    /// The most values in one answer of the DCS.
    pub dcs_values: usize,
    /// The most values in one answer of a member; the status of one has some tens.
    pub member_values: usize,
    /// The most values in the answers of all members together.
    pub members_values: usize,
    /// The most keys of the DCS.
    pub keys: usize,
    /// The largest value of a key, in bytes: no store accepts more than about 1.5 MiB unless it is configured to.
    pub value_bytes: usize,
    /// The most leases whose time left is read: it completes a capture, and each takes a request.
    pub leases: usize,
    /// The most servers of the DCS that are queried.
    pub servers: usize,
    /// The most members that are queried.
    pub members: usize,
    /// How many members are queried at a time.
    pub members_at_once: usize,
}

impl Default for Limits {
    /// A member's answer as long as Patroni itself waits for it.
    ///
    /// Source: patroni/ha.py, `Ha.fetch_node_status`, 2.0.0 to 4.1.5: 2 seconds.
    fn default() -> Self {
        Self {
            dcs: Duration::from_secs(10),
            rest_api: Duration::from_secs(2),
            deadline: Deadline::default(),
            dcs_bytes: 32 << 20,
            grpc_bytes: 4 << 20,
            member_bytes: 1 << 20,
            members_bytes: 32 << 20,
            dcs_values: 400_000,
            member_values: 50_000,
            members_values: 800_000,
            keys: 100_000,
            value_bytes: 2 << 20,
            leases: 100,
            servers: 100,
            members: 10_000,
            members_at_once: 100,
        }
    }
}

impl Limits {
    /// The same with at most half of the time until the deadline for the DCS. If it hangs, the members are asked, and that takes
    /// time, too.
    #[must_use]
    pub(crate) fn sharing_deadline(self) -> Self {
        /// A healthy server on a busy host can take a second for each of the two attempts.
        const SHORTEST: Duration = Duration::from_secs(2);
        let share = self.deadline.time_left().map_or(Duration::MAX, |left| Duration::from_secs(left.as_secs() / 2));
        Self { dcs: self.dcs.min(share.max(SHORTEST)), ..self }
    }

    /// For the answers of all members together: so many times that of one.
    pub(crate) fn all_members(&self) -> Duration {
        const ROUNDS: u32 = 10;
        self.rest_api.saturating_mul(ROUNDS)
    }

    /// For an answer of the DCS, which is read before the next one.
    pub(crate) fn of_dcs(&self) -> Bounds {
        Bounds {
            time: self.dcs,
            answer_bytes: self.dcs_bytes,
            all_bytes: usize::MAX,
            answer_values: self.dcs_values,
            all_values: usize::MAX,
        }
    }

    /// For the members' answers.
    pub(crate) fn of_members(&self) -> Bounds {
        Bounds {
            time: self.rest_api,
            answer_bytes: self.member_bytes,
            all_bytes: self.members_bytes,
            answer_values: self.member_values,
            all_values: self.members_values,
        }
    }
}

/// A DCS with its address and settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Dcs {
    /// etcd, API v3: `etcd3`
    Etcd3(Etcd),
    /// etcd, API v2: `etcd`
    Etcd2(Etcd),
    /// `consul`
    Consul(Consul),
    /// `zookeeper`
    ZooKeeper(ZooKeeper),
    /// `kubernetes`
    Kubernetes(Kubernetes),
    /// `raft`, with the addresses of its servers
    Raft(Vec<Address>),
    /// `exhibitor`
    Exhibitor,
    /// Only the members' hosts have the address and the credentials, so patrolint reads the cluster there.
    OnMembers,
}

impl Dcs {
    /// Whether the members' REST APIs are read in place of its keys.
    pub(crate) fn is_read_through_members(&self) -> bool {
        matches!(self, Self::Raft(_) | Self::Exhibitor)
    }
}

/// Where etcd is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Etcd {
    /// The servers, such as `http://127.0.0.1:2379`.
    pub(crate) endpoints: Vec<Address>,
    /// Domain whose SRV records name the servers.
    pub(crate) srv: Option<String>,
    /// What ends the names of these records.
    pub(crate) srv_suffix: Option<String>,
    /// Whether the endpoints are proxies, so that the servers behind are not to be queried.
    pub(crate) use_proxies: bool,
    /// User and password, if the DCS requires them.
    pub(crate) credentials: Option<Credentials>,
    /// TLS
    pub(crate) tls: Tls,
    /// Whether to use gRPC instead of the JSON gateway; only for the v3 API.
    pub grpc: bool,
}

/// Where Consul is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consul {
    /// The agent.
    pub(crate) endpoint: Address,
    /// `token`
    pub(crate) token: Option<Hidden>,
    /// `dc`
    pub(crate) datacenter: Option<String>,
    /// `consistency`: `default`, `consistent` or `stale`.
    pub(crate) consistency: String,
    /// TLS
    pub(crate) tls: Tls,
}

/// Where ZooKeeper is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ZooKeeper {
    /// `host:port` of each server.
    pub(crate) hosts: Vec<String>,
    /// Whether to use TLS, and how.
    pub(crate) tls: Option<Tls>,
    /// Scheme and credential of each of `auth_data`, and of SASL.
    pub(crate) auth: Vec<(String, Hidden)>,
}

/// Where Kubernetes keeps a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Kubernetes {
    /// `namespace`
    pub namespace: String,
    /// `labels` that the cluster's objects have.
    pub labels: Vec<(String, String)>,
    /// `scope_label`
    pub scope_label: String,
    /// Whether Endpoints hold the state, rather than ConfigMaps.
    pub use_endpoints: bool,
    /// `context` of the kubeconfig; empty: the current one; `None`: the one that Patroni takes then.
    pub context: Option<String>,
    /// `cacert`: the authorities of the API, inside of a pod.
    pub authorities: Option<String>,
    /// Whether any certificate of the API is accepted.
    pub insecure: bool,
    /// Whether a kubeconfig counts before the service account of a pod, as it does for kubectl.
    pub prefers_kubeconfig: bool,
    /// Patroni's container, if the members are reached through the API server.
    pub container: Option<String>,
    /// The roles with which Patroni replicates and rewinds, if the pods show them.
    pub roles: [Option<String>; 2],
}
