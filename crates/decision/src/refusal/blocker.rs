//! The facts that make a gate refuse, read from the steps of its decision.

use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::world::{World, WorldNode};
use patrolint_model::cluster::{Cluster, Limitation, MemberStatus};

use crate::api::{Kind, Request};
use crate::prediction::outcome::Evaluation;
use crate::prediction::{GateReport, KnownBug, Question, Standpoint, Why};
use crate::step::Step;
use crate::view::nofailover;

/// One fact that stands in the way of a request or of a promotion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocker {
    /// What it is.
    pub kind: BlockerKind,
    /// The member that it is about, if it is about one.
    pub member: Option<String>,
}

/// The kinds of [`Blocker`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum BlockerKind {
    /// The member has the tag `nofailover`, or `failover_priority` 0.
    #[strum(serialize = "nofailover")]
    NoFailover,
    /// The member's REST API does not respond.
    Unreachable,
    /// The member's PostgreSQL is stopped or starting.
    NotRunning,
    /// The member's watchdog is required and has failed.
    Watchdog,
    /// The member lags by more than `maximum_lag_on_failover`.
    Lag,
    /// The member is on an old timeline, and `check_timeline` is on.
    Timeline,
    /// The member is not in `/sync`.
    NotSync,
    /// The member is not in `/sync`, and its tag `nosync` keeps it out.
    #[strum(serialize = "nosync")]
    NoSync,
    /// Synchronous mode is on, and no member is a synchronous standby.
    NoSyncStandby,
    /// Too few voters are healthy.
    Quorum,
    /// The leader's release refuses every named candidate in quorum mode.
    KnownBug,
    /// The request names this member as the leader, which it is not.
    WrongLeader,
    /// A switchover needs a leader, and there is none.
    NoLeader,
    /// The candidate is not a member.
    NoSuchMember,
    /// The candidate is the leader.
    AlreadyLeader,
    /// The leader is the only member.
    NoOtherMember,
    /// The cluster is paused. With a member: this leader is no primary, so it ignores requests in a pause.
    Paused,
    /// The request is not valid in any cluster.
    Request,
    /// The member gives way to one with more WAL, in a preferred site, or with a higher priority.
    Outranked,
    /// This member, or the former leader, still runs as a primary.
    PrimaryAlive,
    /// The member is not in `/failsafe`.
    NotInFailsafe,
    /// The member's HA loop ends in an exception.
    LoopFails,
    /// The member would win the leader race, but has not written the leader key.
    LeaderKey,
    /// The address of the member's REST API leads to a primary, whose response has no replay position.
    Address,
    /// The member took the leader key, and gave it back instead of promoting.
    Promotion,
    /// PostgreSQL on the leader took longer to stop than the REST API waits.
    SlowShutdown,
    /// The leader's HA loop did not get to the request in time.
    LeaderBusy,
}

impl BlockerKind {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// Whether a request meets it only after the leader has begun to step down.
    pub fn follows_demotion(self) -> bool {
        matches!(self, Self::Promotion | Self::SlowShutdown | Self::LeaderKey)
    }

    pub(super) fn of(self, member: &str) -> Blocker {
        Blocker { kind: self, member: Some(member.to_owned()) }
    }

    pub(super) fn of_cluster(self) -> Blocker {
        Blocker { kind: self, member: None }
    }
}

/// What makes this gate refuse the request. A fault that only a later gate looks at is not among them.
pub(super) fn of_request(world: &World, question: &Question, report: &GateReport) -> Vec<Blocker> {
    let (Question::Change { kind, request, .. }, Ok(cluster)) = (question, world.read_by_leader().cluster()) else {
        return Vec::new();
    };
    let mut blockers = match &report.why {
        Why::Leader(leader) => return of_leader(world, cluster, leader, request),
        Why::Api(node, kind, request) => of_rest_api(world, cluster, node, *kind, request),
        _ => of_patronictl(world, cluster, *kind, request),
    };
    if blockers.is_empty() {
        blockers.push(BlockerKind::Request.of_cluster());
    }
    blockers
}

fn of_patronictl(world: &World, cluster: &Cluster, kind: Kind, request: &Request) -> Vec<Blocker> {
    let mut blockers = of_names(cluster, kind, request);
    let is_tagged = |name: &&str| cluster.member(name).is_some_and(|member| nofailover(member) == Ok(true));
    let tagged: Vec<&str> = considered(cluster, request).filter(is_tagged).collect();
    let any_candidate = Request::default();
    if considered(cluster, &any_candidate).all(|name| is_tagged(&name)) {
        // patronictl looks for any candidate before it looks at the named one.
        blockers.extend(considered(cluster, &any_candidate).map(|name| BlockerKind::NoFailover.of(name)));
    } else if tagged.len() == considered(cluster, request).count() {
        blockers.extend(tagged.into_iter().map(|name| BlockerKind::NoFailover.of(name)));
    }
    if blockers.is_empty() && world.read_by_patronictl().config().paused && request.scheduled_at().is_some() {
        blockers.push(BlockerKind::Paused.of_cluster());
    }
    blockers
}

fn of_rest_api(world: &World, cluster: &Cluster, node: &Standpoint, kind: Kind, request: &Request) -> Vec<Blocker> {
    let (decision, config) = (node.answer(kind, request), node.view().config);
    if !decision.asked.is_empty() {
        return decision.asked.iter().filter_map(|(name, limit)| Some(limited(world, name, (*limit)?))).collect();
    }
    let is_incomplete = match kind {
        Kind::Switchover => request.leader().is_none(),
        Kind::Failover => request.candidate().is_none(),
    };
    if is_incomplete {
        return Vec::new();
    }
    if config.paused && (request.candidate().is_none() || request.scheduled_at().is_some()) {
        return vec![BlockerKind::Paused.of_cluster()];
    }
    let blockers = of_names(cluster, kind, request);
    if blockers.is_empty() && config.synchronous_mode && request.scheduled_at().is_none() {
        return outside_sync(world, cluster, request);
    }
    blockers
}

fn of_leader(world: &World, cluster: &Cluster, leader: &Standpoint, request: &Request) -> Vec<Blocker> {
    let (decision, mut blockers) = (leader.lead(), Vec::new());
    if leader.view().config.paused && !leader.view().local.primary {
        return vec![BlockerKind::Paused.of(&leader.node)];
    }
    let mut checked: Vec<&str> = Vec::new();
    for step in &decision.steps {
        let blocker = match step {
            Step::Limited { member, limitation } => limited(world, member, *limitation),
            Step::Lagging { member, .. } => match leader.view().answer_of(member) {
                MemberStatus::Reachable { in_recovery: false, .. } => answers_as_primary(world, member),
                _ => BlockerKind::Lag.of(member),
            },
            Step::MemberTimelineBehind { member, .. } => BlockerKind::Timeline.of(member),
            Step::Votes { quorum: 1.., applies: true, .. }
                if request.candidate().is_some() && KnownBug::refuses_named_candidates(leader.version) =>
            {
                BlockerKind::KnownBug.of_cluster()
            }
            Step::Votes { votes, quorum: quorum @ 1.., applies: true, .. } if votes < quorum => {
                BlockerKind::Quorum.of_cluster()
            }
            Step::Healthy { member, .. } => {
                checked.push(member);
                continue;
            }
            Step::AlreadyLeader(_) => return vec![BlockerKind::AlreadyLeader.of(&leader.node)],
            Step::LeaderNameMismatch { named, .. } => return vec![BlockerKind::WrongLeader.of(named)],
            Step::PausedWithoutCandidate(_) => return vec![BlockerKind::Paused.of_cluster()],
            Step::LoopFails(_) => return vec![BlockerKind::LoopFails.of(&leader.node)],
            _ => continue,
        };
        blockers.push(blocker);
    }
    let is_checked =
        |name: &&str| checked.contains(name) || blockers.iter().any(|it| it.member.as_deref() == Some(name));
    let skipped: Vec<&str> = considered(cluster, request).filter(|name| !is_checked(name)).collect();
    let is_synchronous = leader.view().config.synchronous_mode;
    let mut exclusions = Vec::new();
    for name in skipped {
        let is_tagged = cluster.member(name).is_some_and(|member| nofailover(member) == Ok(true));
        let is_outside = is_synchronous && !cluster.sync.matches(name);
        if is_tagged && (!is_outside || request.candidate().is_some()) {
            exclusions.push(BlockerKind::NoFailover.of(name));
        } else if is_outside && (request.candidate().is_some() || cluster.sync.voters().next().is_none()) {
            exclusions = outside_sync(world, cluster, request);
            break;
        }
    }
    // Some releases refuse a member outside `/sync` before they look at its lag and its timeline, and the others do not.
    let is_outside =
        |it: &Blocker| matches!(it.kind, BlockerKind::NotSync | BlockerKind::NoSync | BlockerKind::NoSyncStandby);
    for name in considered(cluster, request).filter(|_| exclusions.iter().any(is_outside)) {
        if world.is_lagging(name) {
            blockers.push(BlockerKind::Lag.of(name));
        } else if has_old_timeline(world, name) {
            blockers.push(BlockerKind::Timeline.of(name));
        }
    }
    with_timelines(world, [exclusions, blockers].concat())
}

/// Why each member stays out of a leader race that nobody wins.
pub(super) fn of_leader_race(world: &World, evaluation: &Evaluation) -> Vec<Blocker> {
    let mut blockers = Vec::new();
    for racer in evaluation.gates.iter().flat_map(GateReport::racers).filter(|racer| !racer.takes_lock) {
        let name = racer.node.as_str();
        let decision = racer.standpoint.as_ref().ok().map(Standpoint::race);
        let decision = decision.filter(|decision| decision.takes_lock.is_ok());
        let blocker = match decision.as_ref().and_then(|decision| decision.steps.last()) {
            Some(Step::NotRunning | Step::Starting) => BlockerKind::NotRunning.of(name),
            Some(Step::NoFailover) => BlockerKind::NoFailover.of(name),
            Some(Step::WatchdogUnusable(_)) => BlockerKind::Watchdog.of(name),
            Some(Step::IAmLagging { .. }) => BlockerKind::Lag.of(name),
            Some(Step::MyTimelineBehind { .. } | Step::MyTimelineUnknown | Step::PrimaryTimelineBehind { .. }) => {
                BlockerKind::Timeline.of(name)
            }
            Some(Step::NotSync) => not_sync(world, name),
            Some(Step::NotInFailsafe) => BlockerKind::NotInFailsafe.of(name),
            Some(Step::Paused | Step::PausedForeignSystem) => BlockerKind::Paused.of_cluster(),
            Some(Step::Votes { .. }) => BlockerKind::Quorum.of_cluster(),
            Some(Step::PrimaryAlive { member, .. }) => BlockerKind::PrimaryAlive.of(member),
            Some(Step::FollowsInFailsafe) => BlockerKind::PrimaryAlive.of_cluster(),
            Some(Step::LoopFails(_)) | None => BlockerKind::LoopFails.of(name),
            Some(_) => BlockerKind::Outranked.of(name),
        };
        if !blockers.contains(&blocker) {
            blockers.push(blocker);
        }
    }
    with_timelines(world, blockers)
}

/// Patroni checks the lag first and stops there. An old timeline blocks the same member whatever its exact lag is.
fn with_timelines(world: &World, mut blockers: Vec<Blocker>) -> Vec<Blocker> {
    let lagging = blockers.iter().filter(|it| it.kind == BlockerKind::Lag).filter_map(|it| it.member.as_deref());
    let unsure = lagging.filter(|name| has_old_timeline(world, name) && !world.is_lagging(name));
    let added: Vec<Blocker> = unsure.map(|name| BlockerKind::Timeline.of(name)).collect();
    blockers.extend(added);
    blockers
}

/// Whether `check_timeline` keeps a member from being promoted.
fn has_old_timeline(world: &World, name: &str) -> bool {
    let reading = world.read_by_leader();
    let own = world.nodes.get(name).and_then(|it| it.local.timeline).filter(|_| reading.config().check_timeline);
    own.zip(reading.cluster().ok()).is_some_and(|(own, cluster)| own < cluster.timeline)
}

/// What is wrong with the names in a request.
fn of_names(cluster: &Cluster, kind: Kind, request: &Request) -> Vec<Blocker> {
    let leader = cluster.leader_name();
    let mut blockers = Vec::new();
    match (leader, request.leader()) {
        (None, named) if kind == Kind::Switchover || named.is_some() => {
            return vec![BlockerKind::NoLeader.of_cluster()];
        }
        (Some(leader), Some(named)) if named != leader => return vec![BlockerKind::WrongLeader.of(named)],
        _ => {}
    }
    match request.candidate() {
        Some(candidate) if Some(candidate) == leader => blockers.push(BlockerKind::AlreadyLeader.of(candidate)),
        Some(candidate) if cluster.member(candidate).is_none() => {
            blockers.push(BlockerKind::NoSuchMember.of(candidate))
        }
        _ => {}
    }
    if cluster.members.iter().all(|member| Some(member.name.as_str()) == leader) {
        blockers.push(BlockerKind::NoOtherMember.of_cluster());
    }
    blockers
}

/// The replicas that a request is about: its candidate, those of its site, or all of them.
pub(super) fn considered<'a>(cluster: &'a Cluster, request: &'a Request) -> impl Iterator<Item = &'a str> {
    let in_site = cluster.members.iter().filter(|it| request.site().is_none() || it.site.as_deref() == request.site());
    let names = in_site.map(|member| member.name.as_str());
    names.filter(|name| Some(*name) != cluster.leader_name() && request.candidate().is_none_or(|it| it == *name))
}

/// The candidate is not a synchronous standby, or there is none. The reason follows where the member shows it.
fn outside_sync(world: &World, cluster: &Cluster, request: &Request) -> Vec<Blocker> {
    let mut blockers = vec![match request.candidate() {
        Some(candidate) => not_sync(world, candidate),
        None => BlockerKind::NoSyncStandby.of_cluster(),
    }];
    for name in considered(cluster, request) {
        if request.candidate().is_none() {
            blockers.extend(Some(not_sync(world, name)).filter(|it| it.kind == BlockerKind::NoSync));
        }
        if is_down(world, name) {
            blockers.push(BlockerKind::NotRunning.of(name));
        }
    }
    blockers
}

fn answers_as_primary(world: &World, name: &str) -> Blocker {
    let is_own_response = world.nodes.get(name).is_some_and(|node| node.answered_by() == Some(name));
    if is_own_response { BlockerKind::PrimaryAlive.of(name) } else { BlockerKind::Address.of(name) }
}

fn not_sync(world: &World, name: &str) -> Blocker {
    let is_tagged =
        world.nodes.get(name).is_some_and(|node| node.local.tags.nosync(world.read_by_leader().behaviours()));
    if is_tagged { BlockerKind::NoSync.of(name) } else { BlockerKind::NotSync.of(name) }
}

/// Patroni also calls a member "not reachable" if it responds without a WAL position.
fn limited(world: &World, name: &str, limitation: Limitation) -> Blocker {
    match limitation {
        Limitation::NotReachable if is_down(world, name) => BlockerKind::NotRunning.of(name),
        Limitation::NotReachable => BlockerKind::Unreachable.of(name),
        Limitation::NotAllowedToPromote => BlockerKind::NoFailover.of(name),
        Limitation::NotWatchdogCapable => BlockerKind::Watchdog.of(name),
    }
}

fn is_down(world: &World, name: &str) -> bool {
    let is_seen_down = |node: &WorldNode| {
        let has_no_response = node.status_origin == Origin::Rest && !node.serves_api;
        !has_no_response && (!node.local.running || node.local.starting)
    };
    world.nodes.get(name).is_some_and(is_seen_down)
}
