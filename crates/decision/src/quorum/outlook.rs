//! The steady state that the leader moves `/sync` and `synchronous_standby_names` to, and the way there.

use patrolint_evidence::world::World;
use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::{SyncKey, SyncState};

use crate::case_insensitive_set::CaseInsensitiveSet;
use crate::quorum::commits::{CommitQuorum, commit_quorum};
use crate::quorum::margins::Property;
use crate::quorum::situation::{Mode, Situation};
use crate::quorum_state::{QuorumState, TransitionKind};
use crate::standby_names::StandbyNames;
use crate::sync_replication::process_sync_replication;
use crate::sync_step::SyncStep;
use crate::view::View;

/// The most loops of the leader that are looked ahead in plain synchronous mode.
const MAXIMUM_LOOPS: usize = 8;

/// What the leader will write, if no standby comes or goes.
#[derive(Clone, Debug, Default)]
pub struct Outlook {
    /// The state now; `None` when there is nothing to keep: no leader, or asynchronous replication.
    pub now: Option<SyncPair>,
    /// The writes in their order.
    pub writes: Vec<Write>,
    /// Why it does not come to a steady state, if it does not.
    pub stuck: Option<Stuck>,
    /// The leader of `/sync` in the end.
    leader: String,
}

/// What the two places hold.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyncPair {
    /// `sync_standby` of `/sync`.
    pub voters: CaseInsensitiveSet,
    /// `quorum` of `/sync`.
    pub quorum: i128,
    /// The names in `synchronous_standby_names`.
    pub names: CaseInsensitiveSet,
    /// How many of them a commit waits for.
    pub needed: i128,
}

/// One write of the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// In which of its loops, from 1 on.
    pub in_loop: usize,
    /// Where to, and what.
    pub what: Written,
    /// What the two places hold after it.
    pub after: SyncPair,
    /// Which property survives fewer losses until the next write than at present and in the steady state.
    pub weaker: Option<Property>,
}

/// A value that the leader writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Written {
    /// `/sync` in quorum mode.
    Quorum {
        /// Its leader.
        leader: String,
        /// Its quorum.
        quorum: i128,
        /// Of these voters.
        voters: Vec<String>,
    },
    /// `/sync` in the mode `on`.
    Key {
        /// Its leader.
        leader: String,
        /// Its standbys.
        standbys: Vec<String>,
    },
    /// `synchronous_standby_names`, as PostgreSQL reads it; empty: commits wait for nobody.
    Names(String),
}

/// Why the leader does not come to a steady state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stuck {
    /// Its HA loop fails with this exception, again and again.
    Raises(String),
    /// It still changes something after so many loops.
    Restless(usize),
}

impl Write {
    /// Whether it goes to `/sync`; otherwise to `synchronous_standby_names`.
    pub(crate) fn is_key(&self) -> bool {
        !matches!(self.what, Written::Names(_))
    }
}

impl SyncPair {
    /// How many standbys that are there may be lost until commits wait.
    fn reserve_of_commits(&self, present: &CaseInsensitiveSet) -> i128 {
        self.names.intersection(present).len() as i128 - self.needed
    }

    /// How many voters that are there may be lost with the leader until nobody is elected.
    fn reserve_of_elections(&self, present: &CaseInsensitiveSet) -> i128 {
        self.voters.intersection(present).len() as i128 - 1 - self.quorum
    }
}

impl Outlook {
    /// Looks ahead.
    pub fn of(situation: &Situation<'_>, commits: &CommitQuorum) -> Self {
        let (Some(view), false) = (situation.view(), situation.mode == Mode::Asynchronous) else {
            return Self::default();
        };
        let sync = &situation.cluster.sync;
        let now = SyncPair {
            voters: sync.voters().collect(),
            quorum: sync.quorum,
            names: commits.names.iter().map(String::as_str).collect(),
            needed: if commits.any_standby || commits.has_placeholder { 0 } else { commits.needed },
        };
        let active: CaseInsensitiveSet = match situation.current_state() {
            Some(Ok(state)) => state.active.iter().map(String::as_str).collect(),
            Some(Err(raised)) => {
                let stuck = Some(Stuck::Raises(raised.to_string()));
                return Self { now: Some(now), stuck, ..Self::default() };
            }
            None => return Self::default(),
        };
        // Strict mode then keeps the last standbys, and the leader does not resolve the quorum.
        let is_blocked = active.is_empty()
            && situation.needs_eligible_standby(situation.behaviours)
            && sync.leader_matches(view.name);
        let mut outlook = match situation.mode {
            Mode::Quorum if !is_blocked => by_quorum(situation, &view, now, &active),
            _ => by_priority(situation, &view, now),
        };
        let present: CaseInsensitiveSet = situation.streaming().collect();
        outlook.mark_weaker(&present);
        outlook
    }

    /// The steady state; `None` when it is the present one, or there is none.
    pub fn steady(&self) -> Option<&SyncPair> {
        self.writes.last().map(|write| &write.after).filter(|_| self.stuck.is_none())
    }

    /// `/sync` in the steady state.
    pub(crate) fn steady_key(&self) -> Option<SyncKey> {
        let steady = self.steady()?;
        let sync_standby = Some(steady.voters.sorted().join(","));
        Some(SyncKey { leader: self.leader.clone(), sync_standby, quorum: Some(steady.quorum) })
    }

    fn mark_weaker(&mut self, present: &CaseInsensitiveSet) {
        let (Some(now), Some(steady)) = (self.now.clone(), self.steady().cloned()) else { return };
        let least = |of: fn(&SyncPair, &CaseInsensitiveSet) -> i128| of(&now, present).min(of(&steady, present));
        let (commits, elections) = (least(SyncPair::reserve_of_commits), least(SyncPair::reserve_of_elections));
        for write in &mut self.writes {
            let here = (write.after.reserve_of_commits(present), write.after.reserve_of_elections(present));
            write.weaker = match (here.0 < commits, here.1 < elections) {
                (_, true) => Some(Property::Failover),
                (true, false) => Some(Property::Writes),
                (false, false) => None,
            };
        }
    }
}

/// Supposes `/sync` and `/failsafe` as the leader leaves them once it has nothing left to change. Without a leader they stay as they
/// are.
pub(crate) fn settle(world: &mut World) {
    // A standby leader neither writes nor removes `/sync`.
    if world.leader().is_none() || world.read_by_leader().config().standby_cluster {
        return;
    }
    // The leader's list of standbys is that of the present.
    world.nodes.values_mut().for_each(|node| node.primary = None);
    if world.read_by_leader().config().failsafe_mode {
        world.suppose_failsafe();
    }
    let Ok(situation) = Situation::of(world) else { return };
    let key = match situation.mode {
        Mode::Asynchronous => Some(None),
        Mode::Synchronous | Mode::Quorum => Outlook::of(&situation, &commit_quorum(&situation)).steady_key().map(Some),
    };
    drop(situation);
    if let Some(key) = key {
        world.suppose_sync(key);
    }
}

fn by_quorum(situation: &Situation<'_>, view: &View<'_>, now: SyncPair, active: &CaseInsensitiveSet) -> Outlook {
    let sync = &situation.cluster.sync;
    let leader = sync.leader().unwrap_or(view.name).to_owned();
    let state = QuorumState {
        leader,
        quorum: now.quorum,
        voters: now.voters.clone(),
        numsync: now.needed,
        numsync_confirmed: now.names.intersection(active).len() as i128,
        sync: now.names.clone(),
        active: active.clone(),
        sync_wanted: situation.config.synchronous_node_count,
        leader_wanted: view.name.to_owned(),
        is_catching_up: false,
    };
    let settlement = state.settle(Behaviours::of(situation.version));
    let mut writes = Vec::new();
    let mut pair = now.clone();
    let mut stuck = None;
    for (index, run) in settlement.runs.iter().enumerate() {
        match &run.transitions {
            Ok(transitions) => {
                for transition in transitions {
                    let names: Vec<String> = transition.names.sorted().into_iter().map(str::to_owned).collect();
                    let what = match transition.kind {
                        TransitionKind::Quorum => {
                            (pair.voters, pair.quorum) = (transition.names.clone(), transition.num);
                            Written::Quorum { leader: transition.leader.clone(), quorum: transition.num, voters: names }
                        }
                        TransitionKind::Sync => {
                            (pair.names, pair.needed) = (transition.names.clone(), transition.num);
                            match names.is_empty() {
                                true => Written::Names(String::new()),
                                false => Written::Names(format!("ANY {} ({})", transition.num, names.join(","))),
                            }
                        }
                        TransitionKind::Restart => continue,
                    };
                    writes.push(Write { in_loop: index + 1, what, after: pair.clone(), weaker: None });
                }
            }
            Err(error) => {
                let error = format!("{}: {error}", error.class());
                stuck = Some(Stuck::Raises(error.trim_end_matches([':', ' ']).to_owned()));
            }
        }
    }
    if settlement.is_settled {
        stuck = None;
    }
    Outlook { now: Some(now), writes, stuck, leader: settlement.end.leader }
}

fn by_priority(situation: &Situation<'_>, view: &View<'_>, now: SyncPair) -> Outlook {
    let mut outlook = Outlook { now: Some(now.clone()), leader: view.name.to_owned(), ..Outlook::default() };
    let mut pair = now;
    let mut cluster = situation.cluster.clone();
    let mut replication = situation.replication.clone();
    for in_loop in 1..=MAXIMUM_LOOPS {
        let decision = process_sync_replication(&View { cluster: &cluster, ..*view }, &replication);
        let before = outlook.writes.len();
        let mut next = (cluster.sync.clone(), replication.synchronous_standby_names.clone());
        for step in &decision.steps {
            let what = match step {
                SyncStep::WritesKey(key) => {
                    pair.voters = key
                        .sync_standby
                        .as_deref()
                        .unwrap_or_default()
                        .split(',')
                        .filter(|it| !it.is_empty())
                        .collect();
                    next.0 = SyncState::written(&key.leader, key.sync_standby.as_deref(), key.quorum.unwrap_or(0));
                    Written::Key {
                        leader: key.leader.clone(),
                        standbys: pair.voters.sorted().into_iter().map(str::to_owned).collect(),
                    }
                }
                SyncStep::SetsNames(value) => {
                    next.1 = value.clone().unwrap_or_default();
                    let names = StandbyNames::parse(&next.1).unwrap_or_default();
                    (pair.names, pair.needed) = (names.listed(), names.num);
                    Written::Names(next.1.clone())
                }
                _ => continue,
            };
            outlook.writes.push(Write { in_loop, what, after: pair.clone(), weaker: None });
        }
        if let Err(raised) = &decision.outcome {
            outlook.stuck = Some(Stuck::Raises(raised.to_string()));
            return outlook;
        }
        if before == outlook.writes.len() {
            return outlook;
        }
        drop(decision);
        (cluster.sync, replication.synchronous_standby_names) = next;
        // PostgreSQL makes those that it waits for synchronous.
        for row in &mut replication.rows {
            let is_synchronous = pair.names.contains(&row.application_name);
            row.sync_state = if is_synchronous { "sync" } else { "async" }.to_owned();
        }
    }
    outlook.stuck = Some(Stuck::Restless(MAXIMUM_LOOPS));
    outlook
}
