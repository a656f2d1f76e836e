//! What a change of the configuration makes of the margins, and the states of synchronous replication on the way.

use patrolint_evidence::world::World;
use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{Raised, SyncKey};

use crate::quorum::Tolerance;
use crate::quorum::commits::{CommitQuorum, commit_quorum};
use crate::quorum::margins::{Property, margins_of};
use crate::quorum::outlook::{Outlook, Stuck, SyncPair, Write, Written};
use crate::quorum::situation::{Mode, Situation};
use crate::sync_replication::process_sync_replication;
use crate::sync_step::SyncStep;

/// Margins before and after, and every state between.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transition {
    /// As it is now.
    pub before: Posture,
    /// As it is going to be, once the leader has nothing left to do.
    pub after: Posture,
    /// How the leader steps down, if the cluster becomes a standby cluster.
    pub(crate) demotion: Option<Demotion>,
    /// The states on the way; the last one is the end. The first is that right after the change, which nobody has acted on.
    pub states: Vec<State>,
    /// Why it does not come to a steady state, if it does not.
    pub stuck: Option<Stuck>,
    /// What the leader leaves in `/sync`: `Some(None)` when it removes the key, `None` when it does not touch it.
    pub(crate) sync: Option<Option<SyncKey>>,
    /// Whether the leader writes other things than it would without the change.
    moves: bool,
    /// The number of members.
    pub members: usize,
    /// The replicas that the reader of the input did not reach, and that are taken to answer the other members.
    pub unreached: Vec<String>,
    /// The new `loop_wait`, seconds.
    pub loop_wait_seconds: i128,
}

/// How a primary becomes a standby of another cluster.
///
/// Source: patroni/ha.py, `Ha.follow` and `Ha.demote`, 2.0.0 to 4.1.5.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Demotion {
    /// The leader.
    pub leader: String,
    /// Whether it shuts down cleanly and may release the leader key; otherwise it stops at once and keeps the key.
    pub is_clean: bool,
    /// Whether it waits until the cluster is resumed.
    pub is_paused: bool,
    /// Whether there is a `/sync`, which stays.
    pub keeps_sync: bool,
}

/// How replication is configured, and what is survived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Posture {
    /// `synchronous_mode`
    pub mode: Mode,
    /// `synchronous_mode_strict`
    pub is_strict: bool,
    /// `synchronous_node_count`
    pub node_count: i128,
    /// What is survived; `None`: there are too many members to try.
    pub tolerance: Option<Tolerance>,
}

/// A state on the way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    /// The leader's loop that brings it about, from 1 on; 0: the change itself.
    pub in_loop: usize,
    /// What happens.
    pub event: Event,
    /// What is survived in it.
    pub tolerance: Option<Tolerance>,
    /// What survives fewer losses than both before and after.
    pub weaker: Vec<Property>,
}

/// What brings a state about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The new configuration is in the DCS, and nobody has acted on it.
    InForce,
    /// The leader writes `/sync` or `synchronous_standby_names`.
    Writes(Written),
    /// The leader removes `/sync`.
    RemovesKey,
}

impl Transition {
    /// Follows the leader from the facts as they are to the facts as they are changed.
    ///
    /// # Errors
    ///
    /// The data in the DCS is such that Patroni's own loader fails.
    pub(crate) fn of(before: &World, after: &World) -> Result<Self, Raised> {
        let now = Situation::of(before)?;
        let commits = commit_quorum(&now);
        let mut next = Situation::of(after)?;
        // The change reaches PostgreSQL with the leader's writes, not before.
        next.replication.clone_from(&now.replication);
        let mut walk = Walk { world: after.clone(), states: Vec::new(), sync: None };
        walk.enter(0, Event::InForce, &commits);
        let mut outlook = Outlook::of(&next, &commits);
        // A standby leader never comes to `process_sync_replication`: `/sync` stays as it is.
        let is_standby = next.config.standby_cluster;
        if is_standby {
            outlook.writes.clear();
            outlook.stuck = None;
        }
        let demotion = now.leader.filter(|_| is_standby && !now.config.standby_cluster).map(|leader| Demotion {
            leader: leader.to_owned(),
            is_clean: now.behaviours.has(Behaviour::ClusterDemotesCleanly),
            is_paused: next.config.paused,
            keeps_sync: now.is_active,
        });
        let is_enabled_first = next.mode == Mode::Quorum && next.cluster.sync.is_empty();
        if let (true, Some(leader)) = (is_enabled_first && !outlook.writes.is_empty(), next.leader) {
            walk.write_key(leader, &SyncPair::default());
            let written = Written::Key { leader: leader.to_owned(), standbys: Vec::new() };
            walk.enter(1, Event::Writes(written), &commits);
        }
        for write in &outlook.writes {
            walk.follow(write, next.leader.unwrap_or_default());
        }
        if next.mode == Mode::Asynchronous && !is_standby {
            walk.disable(&next, &commits);
        }
        let Walk { mut states, sync, .. } = walk;
        let tolerance = tolerance(&now, &commits);
        let end = states.last().and_then(|state| state.tolerance);
        for state in &mut states {
            state.weaker = weaker(state.tolerance, tolerance, end);
        }
        let unreached = before.nodes.iter().filter(|(_, node)| node.unreached.is_some());
        let unreached = unreached.filter(|(name, _)| before.leader() != Some(name));
        let posture = |situation: &Situation<'_>, tolerance| Posture {
            mode: situation.mode,
            is_strict: situation.config.synchronous_mode_strict,
            node_count: situation.config.synchronous_node_count,
            tolerance,
        };
        Ok(Self {
            before: posture(&now, tolerance),
            after: posture(&next, end),
            demotion,
            states,
            stuck: outlook.stuck,
            sync,
            moves: outlook.writes != Outlook::of(&now, &commits).writes || next.mode != now.mode,
            members: before.nodes.len(),
            unreached: unreached.map(|(name, _)| name.clone()).collect(),
            loop_wait_seconds: next.config.loop_wait_seconds,
        })
    }

    /// Whether the change makes a difference to synchronous replication or to the margins.
    pub fn is_any(&self) -> bool {
        let asked = |posture: &Posture| (posture.mode, posture.is_strict, posture.node_count);
        let at_once = self.states.first().and_then(|state| state.tolerance);
        self.moves || asked(&self.before) != asked(&self.after) || at_once != self.before.tolerance
    }
}

/// The world while the leader writes.
struct Walk {
    world: World,
    states: Vec<State>,
    sync: Option<Option<SyncKey>>,
}

impl Walk {
    fn enter(&mut self, in_loop: usize, event: Event, commits: &CommitQuorum) {
        let tolerance = Situation::of(&self.world).ok().and_then(|situation| tolerance(&situation, commits));
        self.states.push(State { in_loop, event, tolerance, weaker: Vec::new() });
    }

    fn write_key(&mut self, leader: &str, pair: &SyncPair) {
        let sync_standby = Some(pair.voters.sorted().join(",")).filter(|names| !names.is_empty());
        self.set_sync(Some(SyncKey { leader: leader.to_owned(), sync_standby, quorum: Some(pair.quorum) }));
    }

    fn set_sync(&mut self, key: Option<SyncKey>) {
        self.world.suppose_sync(key.clone());
        self.sync = Some(key);
    }

    fn follow(&mut self, write: &Write, leader: &str) {
        if write.is_key() {
            self.write_key(leader, &write.after);
        }
        self.enter(write.in_loop, Event::Writes(write.what.clone()), &waiting_for(&write.after));
    }

    /// The leader ends synchronous replication.
    fn disable(&mut self, situation: &Situation<'_>, commits: &CommitQuorum) {
        let Some(view) = situation.view() else { return };
        let mut commits = commits.clone();
        for step in process_sync_replication(&view, &situation.replication).steps {
            let event = match step {
                SyncStep::RemovesKey => {
                    self.set_sync(None);
                    Event::RemovesKey
                }
                SyncStep::SetsNames(None) if commits.needed != 0 => {
                    commits = waiting_for(&SyncPair::default());
                    Event::Writes(Written::Names(String::new()))
                }
                _ => continue,
            };
            self.enter(1, event, &commits);
        }
    }
}

/// What a commit waits for when the two places hold this.
fn waiting_for(pair: &SyncPair) -> CommitQuorum {
    let any_standby = pair.names.contains("*");
    let names = if any_standby { Vec::new() } else { pair.names.sorted().into_iter().map(str::to_owned).collect() };
    let needed = pair.needed;
    CommitQuorum { needed, least: needed, names, any_standby, has_placeholder: false, contradictions: Vec::new() }
}

fn tolerance(situation: &Situation<'_>, commits: &CommitQuorum) -> Option<Tolerance> {
    margins_of(situation, commits).map(|margins| Tolerance::of(&margins))
}

/// The properties that a state leaves weaker than both ends.
fn weaker(state: Option<Tolerance>, before: Option<Tolerance>, after: Option<Tolerance>) -> Vec<Property> {
    let (Some(state), Some(before), Some(after)) = (state, before, after) else { return Vec::new() };
    let is_weaker = |property: &Property| {
        // What does not even hold with nobody lost is `None`, which is less than any number.
        let of = |tolerance: Tolerance| tolerance.of_property(*property);
        of(state) < of(before).min(of(after))
    };
    Property::ALL.into_iter().filter(is_weaker).collect()
}
