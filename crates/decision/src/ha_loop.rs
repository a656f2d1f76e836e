//! The HA loop around the race: a loop that ends in an exception never gets to the leader key.
//!
//! Every loop begins with the replication slots of its node, which depend on who replicates from whom.

use patrolint_evidence::world::World;
use patrolint_model::behaviour::Behaviour;
use patrolint_model::bounds::MAX_CASCADE;
use patrolint_model::cluster::{Member, Members, Raised, Tags, WayUp};
use patrolint_model::config::slots::SlotSettings;

use crate::leader::{LeaderDecision, LeaderOutcome, process_manual_failover_from_leader};
use crate::loop_failure::LoopFailure;
use crate::race;
use crate::race::{Entry, Field, RaceDecision};
use crate::step::Step;
use crate::view::View;

/// The first `server_version` of PostgreSQL with slots that can be advanced: earlier ones have no permanent logical slots.
const ADVANCES_SLOTS: u32 = 110_000;

/// The failures of a node's loops: as the cluster is, or else once there is no leader.
pub struct FailingLoop<'a> {
    /// Why.
    pub failure: LoopFailure<'a>,
    /// Loops with a leader fail as well.
    pub is_now: bool,
}

/// Whether the HA loops of the node `name` fail in `led`, or would in `unlocked`, the same cluster without a leader.
pub fn outlook<'a>(led: &'a World, unlocked: &'a World, name: &'a str) -> Option<FailingLoop<'a>> {
    let failure = |world: &'a World| {
        let node = world.nodes.get(name).filter(|node| node.local.running)?;
        let reading = world.read_by(node);
        begin(&View::of(reading, reading.cluster().ok()?, name, &node.local, world.now)).err()
    };
    let now = failure(led).map(|failure| FailingLoop { failure, is_now: true });
    now.or_else(|| Some(FailingLoop { failure: failure(unlocked)?, is_now: false }))
}

/// What the leader does with the request in `/failover` in a loop, unless an exception keeps it from that.
///
/// Source: patroni/ha.py, `Ha._run_cycle`, `Ha.process_healthy_cluster`, 2.0.0 to 4.1.5.
pub(crate) fn process_healthy_cluster<'a>(view: &View<'a>) -> LeaderDecision<'a> {
    match begin(view) {
        Ok(()) => process_manual_failover_from_leader(view),
        Err(failure) => LeaderDecision { outcome: LeaderOutcome::Waits, steps: vec![Step::LoopFails(failure)] },
    }
}

/// What a node does in a loop without a leader: the race, unless an exception keeps it from the leader key.
///
/// Source: patroni/ha.py, `Ha._run_cycle`, `Ha.process_unhealthy_cluster`, `Ha.acquire_lock`, 2.0.0 to 4.1.5.
pub fn process_unhealthy_cluster<'a>(view: &View<'a>) -> RaceDecision<'a> {
    process_unhealthy_cluster_in(view, &Field::default())
}

/// The same for one of many nodes that have read the same.
pub(crate) fn process_unhealthy_cluster_in<'a>(view: &View<'a>, field: &Field<'a>) -> RaceDecision<'a> {
    if let Err(failure) = begin(view) {
        return RaceDecision { takes_lock: Ok(false), steps: vec![Step::LoopFails(failure)] };
    }
    if follows_in_failsafe(view) {
        return RaceDecision { takes_lock: Ok(false), steps: vec![Step::FollowsInFailsafe] };
    }
    let mut decision = race::is_healthiest_node(view, field);
    if decision.takes_lock == Ok(true)
        && let Err(failure) = acquire_lock(view)
    {
        decision.takes_lock = Ok(false);
        decision.steps.push(Step::LoopFails(failure));
    }
    decision
}

/// How far a node gets in such a loop by itself, before it queries others.
///
/// # Errors
///
/// The race fails on malformed data.
pub(crate) fn enter<'a>(view: &View<'a>, steps: &mut Vec<Step<'a>>) -> Result<Entry<'a>, Raised> {
    if let Err(failure) = begin(view).and_then(|()| acquire_lock(view)) {
        steps.push(Step::LoopFails(failure));
        return Ok(Entry::Decided(false));
    }
    if follows_in_failsafe(view) {
        steps.push(Step::FollowsInFailsafe);
        return Ok(Entry::Decided(false));
    }
    race::enter(view, &Field::default(), steps)
}

/// Whether a primary without the DCS leads for this node, so that it sees a leader although nobody has the lock.
///
/// Source: patroni/ha.py, `Ha.load_cluster_from_dcs`, `Failsafe.update_cluster`, 3.0.0 to 4.1.5.
fn follows_in_failsafe(view: &View<'_>) -> bool {
    view.config.failsafe_mode && view.local.in_failsafe && !view.local.primary
}

/// What every loop of a node begins with, whether there is a leader or not.
///
/// # Errors
///
/// The loop ends in an exception there.
///
/// Source: patroni/postgresql/__init__.py, `Postgresql.reset_cluster_info_state`, 2.1.0 to 4.1.5.
pub fn begin<'a>(view: &View<'a>) -> Result<(), LoopFailure<'a>> {
    let Some(settings) = view.config.slots.as_ref().filter(|_| view.has(Behaviour::LoopsManageSlots)) else {
        return Ok(());
    };
    let slots = Slots { view, settings };
    let me = Node { name: view.name, tags: &view.local.tags };
    let can_advance = view.local.server_version.is_none_or(|version| ADVANCES_SLOTS <= version);
    let is_standby_cluster = view.config.standby_cluster && view.has(Behaviour::StandbyClustersSkipSlots);
    if can_advance && !is_standby_cluster {
        return slots.should_enforce_hot_standby_feedback(me, 0).map(drop);
    }
    if slots.keeps_member_slots() || !view.has(Behaviour::PhysicalSlotsArePermanent) {
        return Ok(());
    }
    slots.has_permanent_slots(me, can_advance)
}

/// Before a node takes the leader key it looks for permanent logical slots.
///
/// Source: patroni/ha.py, `Ha.acquire_lock`, 2.0.0 to 2.0.2.
fn acquire_lock<'a>(view: &View<'a>) -> Result<(), LoopFailure<'a>> {
    match &view.config.slots {
        Some(settings) if !view.has(Behaviour::LoopsManageSlots) => {
            settings.use_slots.as_ref().map_err(LoopFailure::Setting)?;
            settings.logical.as_ref().map(drop).map_err(LoopFailure::Setting)
        }
        _ => Ok(()),
    }
}

/// A node with the tags that count for it: its own ones, or those that a member publishes.
#[derive(Clone, Copy)]
struct Node<'a> {
    name: &'a str,
    tags: &'a Tags,
}

impl<'a> Node<'a> {
    /// `None`: its tags are malformed.
    fn of(member: &'a Member) -> Option<Self> {
        Some(Self { name: &member.name, tags: member.tags.as_ref().ok()? })
    }
}

/// The replication slots as one process works them out.
struct Slots<'v, 'a> {
    view: &'v View<'a>,
    settings: &'a SlotSettings,
}

impl<'a> Slots<'_, 'a> {
    /// Whether `node`, or one that replicates from it, has logical slots.
    ///
    /// Source: patroni/dcs/__init__.py, `Cluster.should_enforce_hot_standby_feedback`, 2.1.0 to 4.1.5.
    fn should_enforce_hot_standby_feedback(&self, node: Node<'a>, depth: usize) -> Result<bool, LoopFailure<'a>> {
        if self.longest_cascade() < depth {
            return Err(circle(node));
        }
        if self.has_logical_slots(node)? {
            return Ok(true);
        }
        let looks_down = !self.view.has(Behaviour::ReplicationCirclesAreNoticed)
            || self.streams_from_primary(node.name, node.tags)?;
        if !self.use_slots()? || !looks_down {
            return Ok(false);
        }
        for downstream in self.members()?.downstream(node.name).filter_map(Node::of) {
            if self.cascades(downstream, node) && self.should_enforce_hot_standby_feedback(downstream, depth + 1)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether `node` would have logical slots as a replica.
    ///
    /// Source: patroni/dcs/__init__.py, `Cluster.get_replication_slots`, 2.1.0 to 4.1.5.
    fn has_logical_slots(&self, node: Node<'a>) -> Result<bool, LoopFailure<'a>> {
        let members = self.use_slots()?.then(|| self.members()).transpose()?;
        if self.view.cluster.leader_name().is_none()
            && self.view.has(Behaviour::SlotsNeedLeader)
            && let Some(member) = members.and_then(|members| self.first_with_slot(members, node))
        {
            return Err(LoopFailure::NoLeader { downstream: member.name });
        }
        let mut is_logical = false;
        if let Some(members) = members.filter(|_| !node.tags.nofailover()) {
            let streams = !self.view.has(Behaviour::SlotsFollowUpstreams)
                || self.streams_from_primary(self.view.name, node.tags)?;
            let logical = self.logical()?;
            let is_taken = |slot: &str| members.with_slot(slot).filter_map(Node::of).any(|it| self.has_slot(it, node));
            is_logical = streams && logical.iter().any(|slot| !is_taken(slot));
        }
        self.look_at_upstreams()?;
        Ok(is_logical)
    }

    /// What is left of it where there are no logical slots: in a standby cluster, and before PostgreSQL 11.
    ///
    /// Source: patroni/dcs/__init__.py, `Cluster.has_permanent_slots`, 3.2.0 to 4.1.5.
    fn has_permanent_slots(&self, node: Node<'a>, can_advance: bool) -> Result<(), LoopFailure<'a>> {
        if self.use_slots()? && !node.tags.nofailover() {
            let is_standby_cluster = self.view.config.standby_cluster;
            let streams = is_standby_cluster
                || !self.view.has(Behaviour::SlotsFollowUpstreams)
                || self.streams_from_primary(node.name, node.tags)?;
            if can_advance || !is_standby_cluster && streams {
                self.logical()?;
            }
        }
        self.look_at_upstreams()
    }

    fn first_with_slot(&self, members: &'a Members, node: Node<'a>) -> Option<Node<'a>> {
        let with_slot = |member: &'a Member| Node::of(member).filter(|member| self.has_slot(*member, node));
        match self.keeps_member_slots() && !node.tags.nofailover() {
            true => members.iter().find_map(with_slot),
            false => members.downstream(node.name).find_map(with_slot),
        }
    }

    fn keeps_member_slots(&self) -> bool {
        self.settings.keeps_member_slots && self.view.has(Behaviour::MemberSlotsAreKept)
    }

    /// Whether `member` has a slot on `node`.
    ///
    /// Source: patroni/dcs/__init__.py, `Cluster._get_members_slots`, 2.1.0 to 4.1.5.
    fn has_slot(&self, member: Node<'a>, node: Node<'a>) -> bool {
        let view = self.view;
        if member.name == node.name && view.has(Behaviour::PhysicalSlotsArePermanent)
            || member.tags.nostream && view.has(Behaviour::SlotsFollowUpstreams)
        {
            return false;
        }
        if self.keeps_member_slots() {
            return !node.tags.nofailover() || member.tags.replicatefrom.as_deref() == Some(node.name);
        }
        self.cascades(member, node)
    }

    /// Whether `member` replicates from `node` and is not the leader.
    fn cascades(&self, member: Node<'a>, node: Node<'a>) -> bool {
        member.tags.replicatefrom.as_deref() == Some(node.name) && self.view.cluster.leader_name() != Some(member.name)
    }

    /// Whether the way up from a node with these tags ends at the primary.
    ///
    /// Source: patroni/dcs/__init__.py, `Cluster.get_slot_name_on_primary`, 3.3.0 to 4.1.5.
    fn streams_from_primary(&self, name: &'a str, tags: &'a Tags) -> Result<bool, LoopFailure<'a>> {
        let notices = self.view.has(Behaviour::ReplicationCirclesAreNoticed);
        if tags.nostream {
            return Ok(false);
        }
        let members = &self.view.cluster.members;
        let upstream = tags.replicatefrom.as_deref().filter(|upstream| !notices || *upstream != name);
        let Some((upstream, end)) = upstream.and_then(|it| Some((it, members.way_up(it)?))) else { return Ok(true) };
        match end {
            _ if notices && members.leads_through(upstream, name) => Ok(false),
            WayUp::Primary => Ok(true),
            WayUp::NoStream => Ok(false),
            WayUp::Itself if notices => Ok(true),
            WayUp::Circle if notices => Ok(false),
            WayUp::Itself | WayUp::Circle | WayUp::Malformed => Err(self.failure_above(Node { name, tags })),
        }
    }

    /// At whom the way up from `node` fails, which ends at malformed tags or goes round.
    fn failure_above(&self, mut node: Node<'a>) -> LoopFailure<'a> {
        let cluster = self.view.cluster;
        for _ in 0..self.longest_cascade() {
            let Some(member) = node.tags.replicatefrom.as_deref().and_then(|name| cluster.member(name)) else { break };
            match tags_of(member) {
                Ok(tags) => node = Node { name: &member.name, tags },
                Err(failure) => return failure,
            }
        }
        circle(node)
    }

    /// A way through more members than this is a circle.
    fn longest_cascade(&self) -> usize {
        self.view.cluster.members.len().min(MAX_CASCADE) + 1
    }

    /// The members, once the tags of each have been looked at.
    fn members(&self) -> Result<&'a Members, LoopFailure<'a>> {
        let members = &self.view.cluster.members;
        members.with_malformed_tags().map(tags_of).transpose()?;
        Ok(members)
    }

    /// Some releases make a slot's name of every `replicatefrom`.
    fn look_at_upstreams(&self) -> Result<(), LoopFailure<'a>> {
        if self.view.has(Behaviour::UpstreamsHaveSlotNames)
            && let Some(member) = self.members()?.with_unusable_upstream()
        {
            tags_of(member)?.upstream().map_err(|raised| LoopFailure::Upstream { member: &member.name, raised })?;
        }
        Ok(())
    }

    fn use_slots(&self) -> Result<bool, LoopFailure<'a>> {
        self.settings.use_slots.as_ref().copied().map_err(LoopFailure::Setting)
    }

    fn logical(&self) -> Result<&'a [String], LoopFailure<'a>> {
        self.settings.logical.as_deref().map_err(LoopFailure::Setting)
    }
}

fn circle<'a>(node: Node<'a>) -> LoopFailure<'a> {
    LoopFailure::Circle { through: node.name, is_own: node.tags.replicatefrom.as_deref() == Some(node.name) }
}

fn tags_of(member: &Member) -> Result<&Tags, LoopFailure<'_>> {
    member.tags.as_ref().map_err(|raised| LoopFailure::Tags { member: &member.name, raised })
}
