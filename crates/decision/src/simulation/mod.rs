//! A whole cluster over time: the DCS, the HA loop of every node, and PostgreSQL as durations and positions.
//!
//! A world and a seed in, stimuli at any time; a journal out. Every choice that Patroni makes is one of the decisions beside this folder.
//! Absent: a clock, replication slots, callbacks, and failures of PostgreSQL to start.

pub mod chance;
mod cycle;
pub mod journal;
pub mod margin;
pub mod node;
mod replication;
mod start;
pub mod stimulus;
mod store;
mod task;
mod wal;
mod whole_cluster;

use std::sync::Arc;

use crate::simulation::chance::{Chance, Millis, SECOND, millis};
pub use crate::simulation::cycle::DEMOTES_CLEANLY;
use patrolint_evidence::snapshot::dcs_servers::DcsServers;
use patrolint_model::cluster::{Answers, Cluster, FailoverKey, LocalState, MemberStatus, Raised, ReportedTimeline};
use patrolint_model::config::global::GlobalConfig;

use crate::simulation::journal::{Exposure, Happening, Moment, Postgres};
use crate::simulation::node::{Daemon, Link, Node, Watchdog};
use crate::simulation::stimulus::{Stimulus, Touch};
use crate::simulation::store::Store;
use crate::simulation::wal::{Position, Wal};
use crate::step::Level;
use crate::sync_replication::{Extent, continue_sync_replication};
use crate::sync_step::SyncStep;
use crate::view::View;

/// So many nodes are simulated at most.
pub const MAXIMUM_NODES: usize = 16;

/// A cluster that has not come to rest after so many events for each node never does.
const MAXIMUM_EVENTS: usize = 1500;

/// Why an input cannot be simulated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unfit {
    /// It names no member.
    NoMembers,
    /// It names too many, or has too many settings.
    TooLarge,
    /// Patroni fails on its keys.
    Unloadable(Raised),
}

/// A cluster at one moment, and what has happened to it. The same seed and stimuli lead to the same journal.
#[derive(Clone, Debug)]
pub struct Simulation {
    now: Millis,
    /// The time of the input, in seconds since 1970.
    epoch_seconds: f64,
    /// What decides from now on.
    pub chance: Chance,
    nodes: Vec<Node>,
    store: Store,
    dcs_servers: Arc<DcsServers>,
    wal: Wal,
    /// Up to where commits are acknowledged, and whether synchronous mode was in force for the last one.
    acknowledged: (Position, bool),
    /// Up to where they were acknowledged when `/sync` last promised more without a look at the standbys.
    overstated: Option<(Position, Exposure)>,
    /// The branches on which commits were acknowledged after another one had begun.
    forked: Vec<usize>,
    /// What explains a loss by the last promotion.
    exposure: Exposure,
    is_writable: bool,
    changed_at: Millis,
    /// What has happened, in order.
    pub journal: Vec<Moment>,
    /// Whether log lines are recorded.
    pub is_traced: bool,
    /// What clients write.
    pub(crate) bytes_per_second: i64,
}

/// What happens next on a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    Watchdog,
    MemberKey,
    LeaderKey,
    Link,
    Task,
    Errand,
    Loop,
}

impl Simulation {
    /// Lets so much time pass.
    pub fn run_for(&mut self, duration: Millis) {
        let until = self.now + duration;
        while self.next().is_some_and(|(at, ..)| at <= until) {
            self.step();
        }
        self.advance(until);
    }

    /// Lets time pass until nothing changes any more; returns whether that moment came.
    pub fn settle(&mut self) -> bool {
        self.settle_with(|_| {})
    }

    /// The same; `look` sees the cluster after everything that goes into the journal.
    pub fn settle_with(&mut self, mut look: impl FnMut(&Self)) -> bool {
        for _ in 0..MAXIMUM_EVENTS * self.nodes.len() {
            let known = self.journal.len();
            if self.is_at_rest() || !self.step() {
                return true;
            }
            if known < self.journal.len() {
                look(self);
            }
        }
        false
    }

    /// Lets the next thing happen; returns whether there was one.
    pub fn step(&mut self) -> bool {
        let Some((at, due, me)) = self.next() else { return false };
        self.advance(at);
        let node = &mut self.nodes[me];
        match due {
            Due::Watchdog => {
                self.record(Some(me), Happening::WatchdogFires);
                self.apply(&Stimulus::On(me, Touch::LoseHost));
            }
            Due::MemberKey => self.expire_member(me),
            Due::LeaderKey => self.set_leader(None),
            Due::Link => match (node.link, node.upstream) {
                (Link::Connecting(_), Some(upstream)) => {
                    node.link = Link::Streaming;
                    node.connection += 1;
                    self.record(Some(me), Happening::Streams(upstream));
                }
                _ => (node.link, self.changed_at) = (Link::None, self.now),
            },
            Due::Task => node.process.task.take().into_iter().for_each(|(_, task)| self.finish(me, task)),
            Due::Errand => {
                node.process.errand.take().into_iter().for_each(|(_, errand)| self.continue_cycle(me, errand))
            }
            Due::Loop => self.run_cycle(me),
        }
        if self.changed_at == self.now || self.has_waiting_cascade() {
            self.reconnect();
        }
        true
    }

    fn next(&self) -> Option<(Millis, Due, usize)> {
        let mut first =
            self.store.leader.filter(|_| self.store.is_up).map(|(leader, until)| (until, Due::LeaderKey, leader));
        for (me, node) in self.nodes.iter().enumerate() {
            let mut offer = |at: Option<Millis>, due| {
                if let Some(at) = at.filter(|at| first.is_none_or(|first| (*at, due, me) < first)) {
                    first = Some((at, due, me));
                }
            };
            offer(node.reset_at, Due::Watchdog);
            offer(node.key_until.filter(|_| self.store.is_up), Due::MemberKey);
            if let Link::Connecting(at) | Link::Hanging(at) = node.link {
                offer(Some(at), Due::Link);
            }
            if node.is_awake() {
                offer(node.process.task.map(|(at, _)| at), Due::Task);
                match &node.process.errand {
                    Some((at, _)) => offer(Some(*at), Due::Errand),
                    None => offer((node.patroni != Daemon::Exiting).then_some(node.process.next_loop), Due::Loop),
                }
            }
        }
        first
    }

    fn advance(&mut self, to: Millis) {
        if self.now < to {
            self.write(((to - self.now) * self.bytes_per_second / SECOND).into());
            self.now = to;
        }
    }

    /// Whether every node has run two loops without a change, and nothing is about to expire or to end.
    fn is_at_rest(&self) -> bool {
        let is_quiet = |me: usize| {
            let node = &self.nodes[me];
            let retries = if self.reaches_dcs(me) { 0 } else { millis(node.config.retry_timeout_seconds) };
            let awaits_failsafe = self.leader().is_none() && node.process.failsafe.is_some();
            let patience = 2 * node.loop_wait() + retries + Millis::from(awaits_failsafe) * node.ttl() + 4 * SECOND;
            let has_keys = self.store.is_up && (node.key_until.is_some() || self.leader() == Some(me));
            let is_idle = match node.is_awake() {
                true => {
                    node.process.task.is_none()
                        && (if self.reaches_dcs(me) { node.patroni == Daemon::Running } else { !has_keys })
                }
                false => !has_keys && node.reset_at.is_none(),
            };
            self.changed_at + patience < self.now
                && is_idle
                && !matches!(node.link, Link::Connecting(_))
                && (node.key_until.is_none() || !matches!(node.link, Link::Hanging(_)))
        };
        (0..self.nodes.len()).all(is_quiet)
    }

    fn record(&mut self, node: Option<usize>, what: Happening) {
        self.changed_at = self.now;
        self.journal.push(Moment { at: self.now, node, what });
    }

    fn log_line(&mut self, me: usize, (level, text): (Level, String)) {
        if self.is_traced {
            self.journal.push(Moment { at: self.now, node: Some(me), what: Happening::Logs(level, text) });
        }
    }

    /// Lets a node decide by what it sees now.
    fn decide<T>(&self, me: usize, answers: &Answers, decide: impl FnOnce(&View<'_>) -> T) -> T {
        let node = &self.nodes[me];
        let cluster = &self.store.read_by(node.behaviours).cluster;
        let local = LocalState {
            running: node.runs(),
            starting: false,
            primary: node.postgres == Postgres::Primary,
            timeline: Some(self.wal.timeline(node.position)),
            lsn: node.position.lsn,
            watchdog_healthy: node.watchdog != Watchdog::Missing,
            in_failsafe: false,
            system_identifier: cluster.initialize.clone().unwrap_or_default(),
            server_version: node.upkeep.server_version,
            tags: node.tags.clone().of_own_process(node.behaviours),
            site: node.published_site(),
            follows_source: node.follows_source,
        };
        let old_cluster = node.old_cluster.as_ref().unwrap_or(cluster);
        let (name, behaviours) = (&node.name, node.behaviours);
        decide(&View {
            name,
            behaviours,
            cluster,
            config: &node.config,
            old_cluster,
            local: &local,
            answers,
            now: self.clock(),
        })
    }

    /// What a node gets from the REST APIs.
    fn answers(&self, me: usize) -> Answers {
        let mut answers = Answers::default();
        for (member, named) in self.nodes.iter().enumerate() {
            let answering = self.answering(me, member).map(|node| &self.nodes[node]);
            let Some(node) = answering.filter(|node| node.runs() && !node.faults.query_fails) else {
                continue;
            };
            let in_recovery = node.postgres == Postgres::Standby;
            let wal_position = if in_recovery { node.position.lsn } else { 0 };
            let status = MemberStatus::Reachable {
                in_recovery,
                wal_position,
                replayed: wal_position,
                timeline: ReportedTimeline::Known(self.wal.timeline(node.position)),
                tags: Ok(node.published_tags(self.nodes[me].behaviours)),
                site: node.published_site(),
                watchdog_failed: node.watchdog == Watchdog::Missing,
            };
            answers.set(&named.name, status);
        }
        answers
    }

    /// Who answers a node at the address of a member.
    fn answering(&self, me: usize, member: usize) -> Option<usize> {
        self.nodes[member].address_of.filter(|node| self.reaches(me, *node) && self.serves_api(*node))
    }

    fn reaches(&self, me: usize, other: usize) -> bool {
        !self.nodes[me].is_cut_off()
            && !self.nodes[other].is_cut_off()
            && self.nodes[me].faults.unreached & 1 << other == 0
    }

    fn serves_api(&self, me: usize) -> bool {
        let node = &self.nodes[me];
        node.patroni == Daemon::Running && node.is_awake() && !node.is_cut_off()
    }

    fn clock(&self) -> f64 {
        self.epoch_seconds + self.now as f64 / 1000.0
    }

    /// The time since the beginning.
    pub fn now(&self) -> Millis {
        self.now
    }

    /// The nodes by their numbers.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The number of the node of this name.
    pub fn index(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.name == name)
    }

    /// The holder of the leader key.
    pub fn leader(&self) -> Option<usize> {
        self.store.leader.map(|(leader, _)| leader)
    }

    /// The keys as patronictl reads them.
    pub fn cluster(&self) -> &Cluster {
        &self.store.readings[0].cluster
    }

    /// The dynamic configuration as the leader reads it, without one as patronictl does.
    pub fn config(&self) -> &GlobalConfig {
        &self
            .leader()
            .map_or(&self.store.readings[0], |leader| self.store.read_by(self.nodes[leader].behaviours))
            .config
    }

    /// The request in `/failover`.
    pub fn request(&self) -> Option<&FailoverKey> {
        self.cluster().failover.as_ref().filter(|key| key.is_requested())
    }

    /// Where the servers of the DCS run.
    pub fn dcs_servers(&self) -> &DcsServers {
        &self.dcs_servers
    }

    /// Whether clients can commit; in a standby cluster, whether a leader replicates from the source.
    pub fn serves(&self) -> bool {
        match self.config().standby_cluster {
            true => self.leader().is_some_and(|leader| self.nodes[leader].follows_source && self.nodes[leader].runs()),
            false => self.is_writable,
        }
    }

    /// Whether the leader has `*` in `synchronous_standby_names`.
    pub fn accepts_any_standby(&self) -> bool {
        self.leader().is_some_and(|leader| self.nodes[leader].standby_names.1.has_star)
    }

    /// The timeline on which the WAL of a node ends.
    pub fn timeline_of(&self, node: &Node) -> i128 {
        self.wal.timeline(node.position)
    }

    /// Whether Patroni runs on a node, its key is up to date, and it leads in its role or streams without lag.
    pub fn is_up(&self, me: usize) -> bool {
        let node = &self.nodes[me];
        let works = match self.leader() == Some(me) {
            true => node.postgres == if node.config.standby_cluster { Postgres::Standby } else { Postgres::Primary },
            false => node.link == Link::Streaming && !node.lags(),
        };
        works && self.serves_api(me) && !node.faults.query_fails && self.is_published(me)
    }

    /// Whether the leader has nothing to change in `/sync` and `synchronous_standby_names`.
    pub fn is_steady(&self) -> bool {
        let Some(leader) = self.leader() else { return false };
        let (replication, mut handler) = (self.replication(leader), self.nodes[leader].process.handler.clone());
        let changes = |step: &SyncStep| match step {
            SyncStep::WritesKey(key) => Some(key) != self.store.sync.as_ref(),
            step => matches!(step, SyncStep::RemovesKey | SyncStep::SetsNames(_)),
        };
        self.config().standby_cluster
            || self.decide(leader, &Answers::default(), |view| {
                let decision = continue_sync_replication(view, &replication, &mut handler, Extent::WholeLoop);
                decision.outcome.is_ok() && !decision.steps.iter().any(changes)
            })
    }

    /// Whether the leader is a primary after which another node was promoted.
    pub fn is_superseded(&self) -> bool {
        let leader = self.leader().map(|leader| &self.nodes[leader]);
        leader.is_some_and(|it| it.postgres == Postgres::Primary && it.position.branch != self.wal.newest())
    }

    /// How many processes take the leader key for their own.
    pub fn holders(&self) -> usize {
        self.nodes.iter().filter(|node| self.now < node.process.leads_until).count()
    }

    /// Whether every set of standbys that can acknowledge a commit on the leader meets every set of voters that can elect one of them.
    pub fn quorums_overlap(&self) -> bool {
        let sync = &self.cluster().sync;
        let leader = self.leader().map(|leader| &self.nodes[leader]);
        let Some(leader) = leader.filter(|it| it.postgres == Postgres::Primary && it.config.synchronous_mode) else {
            return true;
        };
        let (names, members) = (&leader.standby_names.1, sync.leader().into_iter().chain(sync.voters()));
        let others: Vec<&str> = members.filter(|name| *name != leader.name).collect();
        let named = others.iter().filter(|name| names.members.contains(name)).count() as i128;
        let certain = (names.num - (names.members.len() as i128 - named)).max(0);
        let quorum = if self.config().quorum_commit_mode { sync.quorum } else { 0 };
        !self.config().synchronous_mode || names.is_placeholder() || others.len() as i128 - certain <= quorum
    }
}
