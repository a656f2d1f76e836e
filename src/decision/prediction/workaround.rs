//! The workarounds for the bug that refuses named candidates in quorum mode. Every command takes them from here, in this order.

use strum::VariantArray;

use crate::decision::api::Kind;
use crate::decision::motion;
use crate::decision::prediction::evaluation::evaluate;
use crate::decision::prediction::known_bug::KnownBug;
use crate::decision::prediction::measure::{Measure, immediate};
use crate::decision::prediction::question::{MAXIMUM_TRIED, Question};
use crate::decision::prediction::ways::{Way, advisable};
use crate::evidence::world::World;
use crate::input::source_map::NOWHERE;
use crate::model::config::global::SupposedSetting;
use crate::model::version::PatroniVersion;
use crate::parse::json;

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
    fn of(world: &World) -> Option<Self> {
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
    pub(crate) fn in_general(candidate: Option<&str>) -> Vec<Self> {
        Self::all(candidate, None)
    }

    /// Those that work in this cluster while no candidate is named yet; none if the bug does not affect it.
    pub(crate) fn in_cluster(world: &World) -> Vec<Self> {
        let Some(cluster) = AffectedCluster::of(world) else { return Vec::new() };
        let mut switchovers = cluster.voters.iter().take(MAXIMUM_TRIED).map(|name| Question::switchover_to(name));
        let blocked = switchovers.find(|it| KnownBug::of_candidate(world, it, &evaluate(world, it)).is_some());
        let mut workarounds = Self::all(None, Some(&cluster));
        // If something else refuses every candidate as well, the model cannot tell the workarounds apart.
        if let Some(question) = blocked {
            workarounds.retain(|workaround| workaround.predicted(world, &question).is_some());
        }
        workarounds
    }

    /// Those that get this request accepted, each with its outcome.
    pub(super) fn ways(world: &World, question: &Question) -> Vec<Way> {
        let all = Self::all(candidate_of(question), AffectedCluster::of(world).as_ref());
        all.iter().filter_map(|workaround| workaround.predicted(world, question)).collect()
    }

    fn all(candidate: Option<&str>, cluster: Option<&AffectedCluster>) -> Vec<Self> {
        let Some(KnownBug { fixed_in, .. }) = KnownBug::of_named_candidates() else { return Vec::new() };
        let of_kind = |kind: &WorkaroundKind| Self {
            kind: *kind,
            candidate: candidate.map(str::to_owned),
            cluster: cluster.cloned(),
            fixed_in,
        };
        WorkaroundKind::VARIANTS.iter().map(of_kind).collect()
    }

    /// `None` if the request is still refused afterwards, or if it would promote an asynchronous standby.
    fn predicted(&self, world: &World, question: &Question) -> Option<Way> {
        let way = advisable(world, question, Measure::Workaround(Box::new(self.clone())))?;
        if self.kind != WorkaroundKind::LeaveQuorumMode {
            return Some(way);
        }
        // A failover, unlike a switchover, is also accepted if Patroni has chosen another synchronous standby.
        let standbys = way.awaited_sync.as_ref()?.sync_standby.as_deref()?;
        let is_synchronous = standbys.split(',').any(|name| Some(name) == candidate_of(question));
        is_synchronous.then_some(way)
    }

    /// The world and the question once it is done, and the leader has adapted `/sync` to it.
    pub(super) fn applied(&self, world: &World, question: &Question) -> Vec<(World, Question)> {
        let mut world = world.clone();
        let leader = world.leader().unwrap_or_default().to_owned();
        let candidate = candidate_of(question).unwrap_or_default();
        let measure = match self.kind {
            WorkaroundKind::OmitCandidate => Measure::Request(Kind::Switchover, immediate(Some(&leader), None)),
            WorkaroundKind::RaiseNodeCount => {
                let voters = self.cluster.as_ref().map_or(0, |cluster| cluster.voters.len());
                Measure::Set(SupposedSetting::SynchronousNodeCount(voters as i128))
            }
            WorkaroundKind::ExcludeOthers => {
                let tags = json::parse(NOWHERE, r#"{"nosync": true}"#).expect("the text is a constant");
                let others = world.nodes.keys().filter(|name| **name != leader && *name != candidate);
                for name in others.cloned().collect::<Vec<_>>() {
                    world.suppose_tags(&name, &tags.value);
                }
                Measure::AwaitSync
            }
            WorkaroundKind::LeaveQuorumMode => {
                // Among equal standbys Patroni's choice is open. The user waits until it falls on the candidate.
                let ahead_of_all = motion::written(&world) + 1;
                world.suppose_received(candidate, ahead_of_all);
                Measure::Set(SupposedSetting::SynchronousMode)
            }
            WorkaroundKind::Upgrade => Measure::Upgrade { leader, release: self.fixed_in, or_newer: true },
        };
        measure.applied(&world, question)
    }
}

fn candidate_of(question: &Question) -> Option<&str> {
    match question {
        Question::Change { request, .. } => request.candidate(),
        Question::Crash { .. } | Question::Event { .. } => None,
    }
}
