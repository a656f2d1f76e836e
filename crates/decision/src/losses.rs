//! What a change of the leader costs: acknowledged commits, and the time without writes.

use std::collections::HashSet;

use patrolint_evidence::world::{World, WorldNode};
use patrolint_model::config::global::GlobalConfig;

use crate::motion;
use crate::quorum::commits::{CommitQuorum, commit_quorum};
use crate::quorum::contest::Contest;
use crate::quorum::margins::{Judge, Writes};
use crate::quorum::situation::{Mode, Situation};

const MEBIBYTE: i128 = 1 << 20;

/// What is lost when these members take over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Losses {
    /// Whether commits that clients have been acknowledged can be lost.
    pub commits: Commits,
    /// How long clients cannot write.
    pub writes: Gap,
}

/// Whether acknowledged commits can be lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Commits {
    /// This is a standby cluster: clients commit elsewhere.
    Elsewhere,
    /// No: the leader stays, or only members can take over that have all of them.
    Kept,
    /// No, if these members receive the rest of the WAL while the leader shuts down: a commit does not wait for each of them.
    KeptByShutdown {
        /// The leader that shuts down.
        leader: String,
        /// The members.
        members: Vec<Behind>,
        /// Those of them for which no commit waits although synchronous mode is on.
        not_awaited: Vec<String>,
    },
    /// No, unless the quorum has shrunk since these voters fell behind.
    KeptUnlessShrunk(Vec<Behind>),
    /// Yes.
    AtRisk {
        /// The members that can take over without having all of them.
        members: Vec<Behind>,
        /// What limits the loss; `None`: nothing does.
        limit: Option<Limit>,
    },
    /// Yes: those that this leader acknowledges while it accepts writes beside or before the new one.
    Discarded {
        /// The leader.
        leader: String,
        /// For so long, seconds; `None`: until it is stopped.
        seconds: Option<i128>,
    },
    /// Yes: this leader can go on later, and overwrite the key of the new one.
    Overwritten(String),
    /// Nobody takes over, and as long as that is so, none is lost.
    Vacant,
}

impl Commits {
    /// Where `/sync` promises that each of `winners` has all commits.
    pub(crate) fn promised(situation: &Situation<'_>, quorum: &CommitQuorum, winners: &[impl AsRef<str>]) -> Self {
        let winners: HashSet<&str> = winners.iter().map(AsRef::as_ref).collect();
        let behind = Behind::of(situation, quorum.behind().iter().filter(|name| winners.contains(name.as_str())));
        if behind.is_empty() { Self::Kept } else { Self::KeptUnlessShrunk(behind) }
    }

    /// Whether somebody can win for whom no commit waited, although synchronous mode is on, or who cannot catch up.
    pub fn are_exposed(&self) -> bool {
        match self {
            Self::Elsewhere | Self::Kept | Self::KeptUnlessShrunk(_) | Self::Vacant => false,
            Self::KeptByShutdown { not_awaited, .. } => !not_awaited.is_empty(),
            Self::AtRisk { .. } | Self::Discarded { .. } | Self::Overwritten(_) => true,
        }
    }
}

/// A member, and how far it is behind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Behind {
    /// Its name.
    pub name: String,
    /// The bytes of WAL that it lacks by the positions in the input; of a member that still receives WAL whole MiB, for these
    /// positions were not read at one moment.
    pub bytes: i128,
}

/// How far behind a member may be that takes over after a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// `maximum_lag_on_failover`, behind the position in `/status`.
    pub lag_bytes: i128,
    /// `loop_wait`, seconds: the position may be that old.
    pub loop_wait_seconds: i128,
}

impl Limit {
    /// What these settings allow.
    pub fn of(config: &GlobalConfig) -> Self {
        Self { lag_bytes: config.maximum_lag_on_failover, loop_wait_seconds: config.loop_wait_seconds }
    }
}

/// How long clients cannot write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gap {
    /// Not at all.
    None,
    /// This is a standby cluster: nobody writes here.
    Elsewhere,
    /// While this leader shuts down, and until the new one, which looks at the leader key every `loop_wait_seconds` at least, is
    /// promoted.
    Shutdown {
        /// The leader.
        leader: String,
        /// `loop_wait`
        loop_wait_seconds: i128,
        /// For how long `primary_race_backoff` puts off the race at most, seconds.
        backoff_seconds: i128,
    },
    /// There is no leader now; until one is promoted, which looks at the leader key every `loop_wait_seconds` at least.
    Promotion {
        /// `loop_wait`
        loop_wait_seconds: i128,
    },
    /// Commits wait for a lost standby, at most for so long.
    Standby {
        /// Seconds.
        seconds: i128,
    },
    /// Until the key of the lost leader is gone and another one is promoted, without the time of the promotion.
    Failover {
        /// At least for so long, seconds.
        least_seconds: i128,
        /// At most for so long, seconds.
        seconds: i128,
    },
    /// PostgreSQL of this leader runs on without Patroni: clients that find it through the REST API cannot write.
    Unrouted {
        /// The leader.
        leader: String,
        /// For so many seconds at least and at most, until another member is promoted; `None`: until Patroni runs again.
        seconds: Option<(i128, i128)>,
    },
    /// While Patroni restarts PostgreSQL of this leader.
    Restart {
        /// The leader.
        leader: String,
        /// Patroni acts within so many seconds; 0: at once.
        notice_seconds: i128,
        /// `primary_start_timeout`: then another member takes over, if one can.
        start_timeout_seconds: i128,
    },
    /// From some time after the DCS is lost until it is back, and then until a leader is promoted.
    Outage {
        /// It begins after so many seconds at least.
        least_seconds: i128,
        /// It begins after so many seconds at most.
        most_seconds: i128,
        /// `loop_wait`
        loop_wait_seconds: i128,
        /// How long it lasts at most, without the promotion; `None`: the length of the outage is open.
        seconds: Option<i128>,
    },
    /// Until a member takes over, for none can at present.
    Vacant,
    /// Until a standby is back.
    Stop,
}

impl Gap {
    /// For how many seconds at least, if writes certainly stop.
    pub fn least_seconds(&self) -> Option<i128> {
        match self {
            Self::Failover { least_seconds, .. } => Some(*least_seconds),
            _ => None,
        }
    }

    /// The same while PostgreSQL of the leader, which counts as lost, runs on.
    pub(crate) fn unrouted(self, leader: &str) -> Self {
        let seconds = match self {
            Self::Failover { least_seconds, seconds } => Some((least_seconds, seconds)),
            _ => None,
        };
        Self::Unrouted { leader: leader.to_owned(), seconds }
    }

    /// For how many seconds at most, without the shutdown of the leader and the promotion; `None`: not at all, or until a standby is
    /// back.
    pub fn seconds(&self) -> Option<i128> {
        match self {
            Self::None | Self::Elsewhere | Self::Stop | Self::Vacant | Self::Restart { .. } => None,
            Self::Shutdown { loop_wait_seconds, backoff_seconds, .. } => Some(loop_wait_seconds + backoff_seconds),
            Self::Promotion { loop_wait_seconds } => Some(*loop_wait_seconds),
            Self::Standby { seconds } | Self::Failover { seconds, .. } => Some(*seconds),
            Self::Unrouted { seconds, .. } => seconds.map(|(_, most)| most),
            Self::Outage { seconds, .. } => *seconds,
        }
    }
}

/// What a switchover or failover costs after which one of `winners` leads; `None`: Patroni cannot load the keys.
pub(crate) fn of_change(world: &World, candidate: Option<&str>, winners: &[String]) -> Option<Losses> {
    let situation = Situation::of(world).ok()?;
    let loop_wait_seconds = situation.config.loop_wait_seconds;
    let is_dead = world.dead_leader().is_some();
    let leader = situation.leader.filter(|leader| !is_dead && world.nodes.contains_key(*leader)).map(str::to_owned);
    if situation.config.standby_cluster {
        return Some(Losses { commits: Commits::Elsewhere, writes: Gap::Elsewhere });
    }
    let quorum = commit_quorum(&situation);
    let awaited: HashSet<String> = quorum.names.iter().map(|name| name.to_lowercase()).collect();
    let is_awaited = |name: &str| awaited.contains(&name.to_lowercase());
    let are_all_awaited = situation.is_active && quorum.names.len() as i128 <= quorum.least;
    let is_complete = |name: &str| are_all_awaited && is_awaited(name) || world.has_led(name);
    let lacking = Behind::of(&situation, winners.iter().filter(|name| !is_complete(name)));
    // Right after a promotion a replica still follows the former leader.
    let timeline = leader.as_ref().and_then(|leader| world.nodes[leader].local.timeline);
    let follows_former = |node: &WorldNode| node.local.timeline.is_some() && node.local.timeline < timeline;
    let is_cut_off = |member: &Behind| {
        world
            .nodes
            .get(&member.name)
            .is_some_and(|node| node.streaming.map_or_else(|| follows_former(node), |streams| !streams))
    };
    let commits = match &leader {
        _ if lacking.is_empty() => Commits::promised(&situation, &quorum, winners),
        Some(leader) if !lacking.iter().any(is_cut_off) => {
            let not_awaited = lacking.iter().map(|member| member.name.clone());
            let not_awaited = not_awaited.filter(|name| situation.is_active && !is_awaited(name)).collect();
            Commits::KeptByShutdown { leader: leader.clone(), members: lacking, not_awaited }
        }
        Some(_) => Commits::AtRisk { members: lacking.into_iter().filter(is_cut_off).collect(), limit: None },
        None => Commits::AtRisk { members: lacking, limit: None },
    };
    let is_strict = situation.config.synchronous_mode && situation.config.synchronous_mode_strict;
    let backoff_seconds = if candidate.is_some() { 0 } else { situation.config.race_delay_seconds().1 };
    let writes = match leader {
        _ if winners.iter().any(|winner| lacks_standby_by_site(&situation, winner)) => Gap::Stop,
        Some(leader) => Gap::Shutdown { leader, loop_wait_seconds, backoff_seconds },
        None if is_strict && world.nodes.values().filter(|node| node.local.running).count() == 1 => Gap::Stop,
        None if is_dead => Gap::Failover {
            least_seconds: 0,
            seconds: situation.config.ttl_seconds + loop_wait_seconds + backoff_seconds,
        },
        None => Gap::Promotion { loop_wait_seconds },
    };
    Some(Losses { commits, writes })
}

/// Whether commits hang after a switchover to `winner`, because `synchronous_cross_site` admits none of the other members.
fn lacks_standby_by_site(situation: &Situation<'_>, winner: &str) -> bool {
    if !situation.is_strict() || situation.site_policy(winner).mode().with_fallback().is_none() {
        return false;
    }
    let world = situation.world;
    let returns_as_standby = |leader: &&str| {
        world.dead_leader().is_none()
            && world.nodes.get(*leader).is_some_and(|node| !node.local.tags.nosync(situation.behaviours))
    };
    let mut standbys = situation.standbys_in_any_site().into_iter().chain(situation.leader.filter(returns_as_standby));
    !standbys.any(|name| name != winner && situation.admits(winner, name))
}

/// What the loss of these nodes costs; `None`: Patroni cannot load the keys, or there are too many members to judge.
pub fn of_crash<'n>(world: &World, lost: impl Iterator<Item = &'n str>) -> Option<Losses> {
    let situation = Situation::of(world).ok()?;
    let quorum = commit_quorum(&situation);
    let contest = Contest::new(world)?;
    let lost = contest.nodes_exactly(lost);
    let outcome = Judge::new(&situation, &quorum, &contest).outcome(lost);
    let mut members = contest.names_of(outcome.winners & outcome.may_lack_commit);
    members.retain(|name| !world.has_led(name));
    let config = situation.config;
    let is_vacant = outcome.is_race && outcome.winners == 0;
    let commits = match (config.standby_cluster, members.as_slice()) {
        (true, _) => Commits::Elsewhere,
        (false, []) if is_vacant => Commits::Vacant,
        (false, []) => Commits::promised(&situation, &quorum, &contest.names_of(outcome.winners)),
        (false, members) => Commits::AtRisk {
            members: Behind::of(&situation, members),
            limit: (situation.mode == Mode::Asynchronous).then(|| Limit::of(config)),
        },
    };
    let writes = match (outcome.writes, outcome.writes.seconds(config)) {
        (Writes::Elsewhere, _) => Gap::Elsewhere,
        (Writes::AfterLoops(_), Some(seconds)) => Gap::Standby { seconds },
        (Writes::AfterFailover(_), Some(_)) if situation.leader.is_none() => {
            Gap::Promotion { loop_wait_seconds: config.loop_wait_seconds }
        }
        (Writes::AfterFailover(_), Some(seconds)) if world.dead_leader().is_some() => {
            Gap::Failover { least_seconds: 0, seconds }
        }
        (Writes::AfterFailover(_), Some(seconds)) => {
            // The leader has renewed its key in its last loop.
            let expiry_seconds = (config.ttl_seconds - config.loop_wait_seconds).max(0);
            Gap::Failover { least_seconds: expiry_seconds + config.race_delay_seconds().0, seconds }
        }
        (Writes::Stop, _) if is_vacant => Gap::Vacant,
        (Writes::Stop, _) => Gap::Stop,
        (Writes::GoOn | Writes::AfterLoops(_) | Writes::AfterFailover(_), _) => Gap::None,
    };
    Some(Losses { commits, writes })
}

impl Behind {
    /// Each of these members, by the highest position that the input shows.
    pub fn of(situation: &Situation<'_>, names: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<Self> {
        let nodes = &situation.world.nodes;
        let running = nodes.values().filter(|node| node.local.running || node.local.primary);
        let highest = running.map(|node| node.local.lsn).max().unwrap_or(0).max(situation.cluster.last_lsn);
        let advancing = motion::advancing(situation.world).filter(|(_, node)| node.streaming != Some(false));
        let growing: HashSet<&str> = advancing.map(|(name, _)| name).collect();
        // A table has no positions, only lags in whole MiB.
        let is_rounded = 1 < situation.world.lag_rounding_bytes;
        let behind = |name: &str| {
            let bytes = nodes.get(name).map_or(0, |node| highest.saturating_sub(node.local.lsn).max(0));
            let bytes = if is_rounded || growing.contains(name) { bytes - bytes % MEBIBYTE } else { bytes };
            Self { name: name.to_owned(), bytes }
        };
        names.into_iter().map(|name| behind(name.as_ref())).collect()
    }
}
