//! The workarounds for the bug that refuses named candidates in quorum mode. Every command takes them from here, in this order.

use strum::VariantArray;

use patrolint_evidence::world::World;
use patrolint_model::version::PatroniVersion;

use crate::prediction::known_bug::KnownBug;

/// A way to get a switchover past the bug.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workaround {
    /// What is done.
    pub kind: WorkaroundKind,
    /// The member that is to become the leader, if the user has named one.
    pub candidate: Option<String>,
    /// The cluster, if the input shows it.
    pub cluster: Option<AffectedCluster>,
    /// The first release without the bug.
    pub fixed_in: PatroniVersion,
}

/// The workarounds, the least intrusive first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
pub enum WorkaroundKind {
    /// The leader counts the votes of all standbys if the request names none.
    OmitCandidate,
    /// If commits wait for every voter, the quorum is 0.
    RaiseNodeCount,
    /// If the candidate is the only voter, the quorum is 0. A plan takes this route.
    ExcludeOthers,
    /// With `synchronous_mode: on`, the leader counts no votes.
    ///
    /// Its next HA loop empties `/sync` and resets the quorum. Until then, the other members ignore that quorum in a leader race.
    /// Source: patroni/ha.py, `Ha._process_multisync_replication` and `Ha._is_healthiest_node`, 4.0.5.
    LeaveQuorumMode,
    /// The leader gets a release with the fix.
    Upgrade,
}

/// What the workarounds change in a cluster, as it is before them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AffectedCluster {
    /// The member that refuses.
    pub leader: String,
    /// The standbys in `/sync`.
    pub voters: Vec<String>,
    /// `synchronous_node_count`
    pub node_count: i128,
}

impl AffectedCluster {
    /// `None` unless the leader has the bug, and the quorum triggers it.
    pub(super) fn of(world: &World) -> Option<Self> {
        let reading = world.read_by_leader();
        let (config, sync) = (reading.config(), &reading.cluster().ok()?.sync);
        if !KnownBug::refuses_named_candidates(world.leader_version()) || !config.quorum_commit_mode || sync.quorum < 1
        {
            return None;
        }
        Some(Self {
            leader: world.leader()?.to_owned(),
            voters: sync.voters().map(str::to_owned).collect(),
            node_count: config.synchronous_node_count,
        })
    }
}

impl Workaround {
    /// All workarounds, for an input that does not show the cluster.
    pub fn in_general(candidate: Option<&str>) -> Vec<Self> {
        Self::all(candidate, None)
    }

    /// All workarounds, whether or not they work in this cluster.
    pub(super) fn all(candidate: Option<&str>, cluster: Option<&AffectedCluster>) -> Vec<Self> {
        let Some(KnownBug { fixed_in, .. }) = KnownBug::of_named_candidates() else { return Vec::new() };
        let of_kind = |kind: &WorkaroundKind| Self {
            kind: *kind,
            candidate: candidate.map(str::to_owned),
            cluster: cluster.cloned(),
            fixed_in,
        };
        WorkaroundKind::VARIANTS.iter().map(of_kind).collect()
    }
}
