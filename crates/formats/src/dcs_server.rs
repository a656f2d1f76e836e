//! The status that a DCS server reports, live or in a dump.

/// One server of the DCS; what it does not report is `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DcsServer {
    /// Its URL or address.
    pub endpoint: String,
    /// Its further addresses, by which other inputs may name it.
    pub other_endpoints: Vec<String>,
    /// Its ID as a member of etcd.
    pub id: Option<u64>,
    /// Its name among the servers.
    pub name: Option<String>,
    /// Version of the server, such as `3.5.16`.
    pub version: Option<String>,
    /// Whether it leads the others.
    pub is_leader: Option<bool>,
    /// Size of its database, in bytes.
    pub database_bytes: Option<u64>,
    /// How much of that is in use, in bytes.
    pub database_bytes_in_use: Option<u64>,
    /// The size at which it refuses writes, in bytes.
    pub quota_bytes: Option<u64>,
    /// Alarms that are raised, such as `NOSPACE`.
    pub alarms: Vec<String>,
    /// How long its answer took, in milliseconds.
    pub latency_ms: Option<u64>,
    /// How far its clock is ahead of that of the reader, in seconds.
    pub clock_ahead_seconds: Option<i64>,
    /// Why it is down or of no use. A server that refuses to tell its status has no error; see `not_checked`.
    pub error: Option<String>,
    /// Why it is unknown whether it works, and what to grant or run to find out. It counts neither as down nor as healthy.
    pub not_checked: Option<String>,
    /// Whether it has no vote, like a learner of etcd, an observer of ZooKeeper or a non-voter of Consul. It counts for no majority.
    pub is_learner: bool,
}
