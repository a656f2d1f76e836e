//! The few things that have to work for a switchover, a restore or a major upgrade to do no harm.

use serde::{Deserialize, Serialize};
use strum::{EnumString, VariantNames};

/// One thing that a GO rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Claim {
    /// Patroni accepts the request.
    Request,
    /// The leader stops promptly.
    Shutdown,
    /// The candidate takes writes as the leader does.
    Writes,
    /// The clients that are connected now get in.
    Clients,
    /// Replicas and subscribers follow.
    Replicas,
    /// Archiving continues.
    Archiving,
    /// The former leader comes back.
    Restart,
    /// The repository of the backups is this cluster's.
    Repository,
    /// A backup leads to the target of a restore.
    Backup,
    /// The archive has the WAL from that backup to the target.
    Wal,
    /// Every member has the programs of PostgreSQL.
    Programs,
    /// Every member has the extensions.
    Extensions,
    /// Patroni supports the new version of PostgreSQL.
    Patroni,
    /// The configuration suits the new version.
    Configuration,
    /// pg_upgrade accepts the databases.
    Databases,
    /// There is room for the data.
    Space,
    /// Every member stops and starts again.
    Members,
}

impl Claim {
    /// The claims of a switchover, in the order in which it needs them. Rule pages can speak against these.
    pub const OF_SWITCHOVER: [Self; 7] =
        [Self::Request, Self::Shutdown, Self::Writes, Self::Clients, Self::Replicas, Self::Archiving, Self::Restart];

    /// Its name in rule pages and in JSON.
    pub fn name(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }
}
