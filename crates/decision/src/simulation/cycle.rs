//! The HA loop of a node: Patroni's decisions in Patroni's order, and the lines that it logs.
//!
//! Source: patroni/ha.py, 5.0.0; each function has the name of the one that it mirrors. What older releases decide otherwise is in the
//! decisions that are called here.

use std::collections::VecDeque;
use std::fmt::Display;
use std::sync::Arc;

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{Answers, FailoverKey, Raised, ScheduledAt};
use patrolint_model::version::PatroniVersion;

use crate::candidates::{Occasion, is_failover_possible};
use crate::ha_loop;
use crate::leader::{LeaderOutcome, process_manual_failover_from_leader};
use crate::simulation::Simulation;
use crate::simulation::chance::{Lasting, Millis, SECOND, millis};
use crate::simulation::journal::{Exposure, Happening, Postgres};
use crate::simulation::node::{Daemon, Errand, Link, Purpose, Task, Watchdog};
use crate::standby_names::strict_name;
use crate::step::{Level, Step};
use crate::sync_promotion::BeforePromotion;
use crate::sync_replication::{Extent, continue_sync_replication};
use crate::sync_step::SyncStep;

/// Since this release a primary that crashed is started as a primary.
const RESTARTS_AS_PRIMARY: PatroniVersion = PatroniVersion::new(3, 0, 4);

/// Since this release a primary becomes a standby leader by a clean shutdown.
pub const DEMOTES_CLEANLY: PatroniVersion = PatroniVersion::new(4, 1, 0);

/// So often one loop looks at the standbys again.
const LOOKS: u8 = 3;

impl Simulation {
    pub(super) fn run_cycle(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        node.process.next_loop = self.now + node.loop_wait() + self.chance.between(0, 20);
        if !self.reaches_dcs(me) {
            // It begins no attempt in the last seconds of `retry_timeout`; one that has just started tries for ever.
            let patience = millis(self.nodes[me].config.retry_timeout_seconds) - self.chance.between(0, 3 * SECOND);
            if self.nodes[me].patroni == Daemon::Running {
                self.go_on(me, 0, Errand::Retry(self.now + patience));
            }
            return;
        }
        self.nodes[me].patroni = Daemon::Running;
        if self.nodes[me].key_until.is_none() {
            self.touch_member(me);
        }
        self.load_cluster(me);
        let outcome = self.act(me);
        self.note_exception(me, outcome.err());
        self.touch_member(me);
        let node = &mut self.nodes[me];
        if node.runs() {
            node.process.last_lsn = Some(node.position.lsn);
        }
    }

    fn note_exception(&mut self, me: usize, raised: Option<Raised>) {
        if std::mem::replace(&mut self.nodes[me].raised, raised.clone()) != raised
            && let Some(raised) = raised
        {
            self.record(Some(me), Happening::Raises(raised));
        }
    }

    pub(super) fn load_cluster(&mut self, me: usize) {
        let leader = self.leader();
        let node = &mut self.nodes[me];
        let reading = self.store.read_by(node.behaviours);
        if leader.is_some() || node.old_cluster.is_none() {
            node.old_cluster = Some(Arc::clone(&reading.cluster));
        }
        node.process.leads_since.take_if(|_| leader != Some(me));
        node.process.backs_off_since.take_if(|_| leader.is_some());
        if !Arc::ptr_eq(&node.config, &reading.config) {
            node.config = Arc::clone(&reading.config);
            node.reset_at.take_if(|_| node.config.paused);
            self.changed_at = self.now;
            let is_strict = node.config.synchronous_mode && node.config.synchronous_mode_strict;
            if is_strict && node.postgres == Postgres::Primary && node.standby_names.0.is_empty() {
                let name = strict_name(node.behaviours);
                self.set_standby_names(me, name.to_owned());
            }
        }
    }

    fn act(&mut self, me: usize) -> Result<(), Raised> {
        self.decide(me, &Answers::default(), |view| ha_loop::begin(view).map_err(|failure| failure.raised()))?;
        let node = &self.nodes[me];
        match (node.process.task, self.leader_for(me)) {
            (Some((_, task)), _) => self.handle_long_action_in_progress(me, task),
            _ if !node.runs() => self.recover(me)?,
            (None, None) => self.process_unhealthy_cluster(me)?,
            (None, Some(leader)) if leader == me => self.process_healthy_cluster(me)?,
            (None, Some(leader)) => {
                let (name, leader) = (&self.nodes[me].name, &self.nodes[leader].name);
                let line = self
                    .is_traced
                    .then(|| format!("no action. I am ({name}), a secondary, and following a leader ({leader})"));
                self.follow(
                    me,
                    "demoting self because I do not have the lock and I was a leader",
                    &line.unwrap_or_default(),
                );
            }
        }
        Ok(())
    }

    /// Who leads for a node: the holder of the key, else a primary in failsafe mode.
    fn leader_for(&self, me: usize) -> Option<usize> {
        let node = &self.nodes[me];
        let in_failsafe = node.process.failsafe.filter(|(_, until)| node.config.failsafe_mode && self.now < *until);
        self.leader().or(in_failsafe.map(|(primary, _)| primary))
    }

    fn handle_long_action_in_progress(&mut self, me: usize, task: Task) {
        let node = &self.nodes[me];
        if self.leader() == Some(me) {
            self.update_lock(me);
        } else if !node.config.paused && (node.postgres == Postgres::Primary || task == Task::Start(Postgres::Primary))
        {
            self.demote_immediately(me, "immediate-nolock");
        } else if !node.config.paused && task == Task::Promote {
            self.nodes[me].process.task = None;
            self.log(me, "lost leader before promote");
        }
    }

    fn recover(&mut self, me: usize) -> Result<(), Raised> {
        let (has_lock, config) = (self.leader() == Some(me), Arc::clone(&self.nodes[me].config));
        if config.paused || self.nodes[me].postgres == Postgres::Empty {
            self.release_lock(me);
            match self.source_of_copy(me).filter(|_| !config.paused) {
                Some(leader) => self.begin(me, Lasting::Copy, Task::Copy(leader)),
                None => self
                    .log(me, if config.paused { "postgres is not running" } else { "waiting for leader to bootstrap" }),
            }
            return Ok(());
        }
        if has_lock {
            self.update_lock(me);
            if config.primary_start_timeout_seconds == 0 && self.is_failover_possible(me, 0)? {
                self.log(me, "Primary crashed. Failing over.");
                self.release_lock(me);
                self.nodes[me].process.task = Some((self.now + 2 * SECOND, Task::Yield));
                return Ok(());
            }
        }
        let node = &mut self.nodes[me];
        let has_crashed = node.postgres == Postgres::Crashed;
        if has_lock && has_crashed && node.process.was_primary && RESTARTS_AS_PRIMARY <= node.release {
            self.log(me, "starting primary after failure");
            self.begin(me, Lasting::Recovery, Task::Start(Postgres::Primary));
            return Ok(());
        }
        node.reset_at = None;
        if has_crashed && (self.store.leader.is_none() || node.upkeep.rewinds) {
            self.log(me, "doing crash recovery in a single user mode");
            self.begin(me, Lasting::Recovery, Task::CrashRecovery);
        } else if !self.handle_rewind(me) {
            self.log(
                me,
                if has_lock {
                    "starting as readonly because i had the session lock"
                } else {
                    "starting as a secondary"
                },
            );
            self.start_as_standby(me);
        }
        Ok(())
    }

    pub(super) fn is_failover_possible(&self, me: usize, checkpoint_lsn: i128) -> Result<bool, Raised> {
        self.decide(me, &self.answers(me), |view| {
            is_failover_possible(view, Occasion::Shutdown { checkpoint_lsn }, &mut Vec::new())
        })
    }

    /// `primary_race_backoff`: a replica waits for one loop, and then for as long as it receives WAL. Returns whether it waits.
    fn puts_off_race(&mut self, me: usize) -> bool {
        let has_candidate = self.request().and_then(FailoverKey::candidate).is_some();
        let node = &mut self.nodes[me];
        let backoff_seconds = node.config.primary_race_backoff_seconds;
        let is_exempt =
            has_candidate || node.config.paused || node.config.standby_cluster || node.postgres == Postgres::Primary;
        let applies = 0 < backoff_seconds && !is_exempt;
        let Some(last_lsn) = node.process.last_lsn.filter(|_| applies) else { return false };
        let waited = self.now - *node.process.backs_off_since.get_or_insert(self.now);
        let left = millis(backoff_seconds) - waited;
        let receives = matches!(node.link, Link::Streaming | Link::Hanging(_)) && last_lsn < node.position.lsn;
        if node.loop_wait() <= waited && !(0 < left && receives) {
            return false;
        }
        if 0 < left {
            node.process.next_loop = node.process.next_loop.min(self.now + left);
        }
        let (name, seconds) = (node.name.clone(), (left + SECOND / 2).div_euclid(SECOND));
        self.log(
            me,
            format_args!(
                "My ({name}) wal position moved since last heart beat loop, {seconds} seconds until leader race"
            ),
        );
        self.changed_at = self.now;
        true
    }

    fn process_unhealthy_cluster(&mut self, me: usize) -> Result<(), Raised> {
        if self.puts_off_race(me) {
            return Ok(());
        }
        let (takes_lock, lines, drops_request) = self.decide(me, &self.answers(me), |view| {
            let decision = ha_loop::process_unhealthy_cluster(view);
            let drops_request = decision.steps.iter().any(|step| matches!(step, Step::CandidateGone(_)));
            (decision.takes_lock, self.lines(&decision.steps), drops_request)
        });
        lines.into_iter().for_each(|line| self.log_line(me, line));
        if drops_request {
            self.store.set_request(None);
        }
        let exposure =
            self.request().map(|it| if it.leader().is_some() { Exposure::Switchover } else { Exposure::Forced });
        let (node, candidate) = (&self.nodes[me], self.request().and_then(FailoverKey::candidate));
        let sleeps = candidate.is_some() || node.tags.nofailover() && !node.config.paused;
        let queries = candidate != Some(&node.name) && node.postgres != Postgres::Primary;
        let wait = self.time_of_queries(me, queries);
        let runs_on = self.nodes.iter().any(|it| it.postgres == Postgres::Primary && !it.supervises());
        // It may have written itself into `/sync` for a promotion that did not come about.
        let earlier = self.nodes[me].exposure.filter(|_| self.cluster().sync.leader_matches(&self.nodes[me].name));
        self.nodes[me].exposure = earlier.or(exposure).or(runs_on.then_some(Exposure::Unsupervised));
        match takes_lock? {
            true => self.go_on(me, wait, Errand::Acquire),
            false => self.go_on(me, wait + Millis::from(sleeps) * 2 * SECOND, Errand::Follow),
        }
        Ok(())
    }

    /// A member that does not answer at all takes two seconds, if it is among those that are queried.
    fn time_of_queries(&mut self, me: usize, queries: bool) -> Millis {
        let is_mute = |other: usize| self.nodes[other].faults.patroni_hangs || !self.reaches(me, other);
        let waits = queries && (0..self.nodes.len()).any(is_mute) && self.chance.between(0, 3) != 0;
        self.chance.duration(Lasting::Request) + Millis::from(waits) * 2 * SECOND
    }

    fn acquire_lock(&mut self, me: usize) -> Result<(), Raised> {
        if self.leader().is_some() {
            self.load_cluster(me);
            self.follow(
                me,
                "demoted self after trying and failing to obtain lock",
                "following new leader after trying and failing to obtain lock",
            );
            return Ok(());
        }
        self.set_leader(Some(me));
        self.nodes[me].process.leads_until = self.now + self.nodes[me].ttl();
        if let Some(request) = self.request().cloned() {
            let stays = self.nodes[me].config.paused && request.leader().is_some() && request.candidate().is_some();
            let verb = if stays { "Updating" } else { "Cleaning up" };
            self.log_line(me, (Level::Info, format!("{verb} failover key after acquiring leader lock...")));
            self.store.set_request(stays.then_some(FailoverKey { leader: None, ..request }));
        }
        self.load_cluster(me);
        self.enforce_role(me, "acquired session lock as a leader", "by acquiring session lock")
    }

    fn process_healthy_cluster(&mut self, me: usize) -> Result<(), Raised> {
        let node = &self.nodes[me];
        if node.config.paused && node.postgres != Postgres::Primary && !node.config.standby_cluster {
            if self.request().and_then(FailoverKey::candidate) != Some(&node.name) {
                self.release_lock(me);
                self.log(me, "removed leader lock because postgres is not running as primary");
            }
            return Ok(());
        }
        self.update_lock(me);
        self.write_position(me);
        if self.request().is_some() && self.process_manual_failover_from_leader(me)? {
            return Ok(());
        }
        let kind = if self.nodes[me].follows_source { "standby leader" } else { "leader" };
        let line =
            self.is_traced.then(|| format!("no action. I am ({}), the {kind} with the lock", self.nodes[me].name));
        self.enforce_role(me, &line.unwrap_or_default(), "because I had the session lock")
    }

    /// Whether the leader steps down.
    fn process_manual_failover_from_leader(&mut self, me: usize) -> Result<bool, Raised> {
        let (outcome, lines, is_void) = self.decide(me, &self.answers(me), |view| {
            let decision = process_manual_failover_from_leader(view);
            let mut lines = self.lines(&decision.steps);
            lines.extend(decision.log(view.action()));
            let is_void = |step: &Step<'_>| {
                matches!(step, Step::Stale { .. } | Step::IncorrectSchedule(_) | Step::AlreadyLeader(_))
            };
            (decision.outcome, lines, decision.steps.iter().any(is_void))
        });
        lines.into_iter().for_each(|line| self.log_line(me, line));
        match outcome {
            LeaderOutcome::Raises(raised) => return Err(raised),
            LeaderOutcome::Demotes => {
                self.log_line(me, (Level::Info, "Demoting self (graceful)".to_owned()));
                let at = self.scheduled_at().unwrap_or(0).max(self.now) + self.chance.duration(Lasting::Checkpoint);
                self.nodes[me].process.task = Some((at, Task::Checkpoint(Purpose::Handover)));
                return Ok(true);
            }
            _ if is_void => self.store.set_request(None),
            LeaderOutcome::Refuses => {
                self.store.set_request(None);
                self.record(Some(me), Happening::Refused(Some(503)));
            }
            LeaderOutcome::Waits | LeaderOutcome::NothingRequested => {}
        }
        Ok(false)
    }

    /// When the request in `/failover` is due, if it is scheduled.
    pub fn scheduled_at(&self) -> Option<Millis> {
        let seconds = self.request()?.scheduled_at.as_ref().and_then(ScheduledAt::seconds)?;
        Some(((seconds - self.epoch_seconds) * 1000.0).clamp(-1e15, 1e15) as Millis)
    }

    /// `enforce_primary_role`, or `enforce_follow_remote_member`.
    fn enforce_role(&mut self, me: usize, line: &str, because: &str) -> Result<(), Raised> {
        let node = &mut self.nodes[me];
        let is_primary = node.postgres == Postgres::Primary;
        if node.config.standby_cluster {
            let line = if is_primary || node.follows_source {
                line
            } else {
                "promoted self to a standby leader by acquiring session lock"
            };
            self.follow(me, "cannot be a real primary in standby cluster", line);
        } else if !node.config.paused && matches!(node.watchdog, Watchdog::Missing | Watchdog::Fails) {
            if is_primary {
                self.demote_immediately(me, "immediate");
            }
            self.release_lock(me);
            self.log(
                me,
                format_args!(
                    "{} self because watchdog could not be activated",
                    if is_primary { "Demoting" } else { "Not promoting" }
                ),
            );
        } else if is_primary {
            node.process.was_primary = true;
            // Standbys get one `loop_wait` to connect to a new primary.
            let is_new = node.process.leads_since.is_some_and(|since| self.now - since <= node.loop_wait());
            if node.config.quorum_commit_mode && !node.behaviours.has(Behaviour::QuorumIsKeptFromPromotion) {
                node.process.leads_since.get_or_insert(self.now);
            }
            if !(is_new && node.config.quorum_commit_mode) {
                self.process_sync_replication(me, LOOKS)?;
            }
            self.log(me, line);
        } else {
            node.process.failsafe = None;
            self.process_sync_replication_prepromote(me);
            self.log(me, format_args!("promoted self to leader {because}"));
            self.begin(me, Lasting::Promotion, Task::Promote);
            if self.nodes[me].behaviours.has(Behaviour::NewLeaderWakesMembers) {
                self.notify_new_leader(me);
            }
        }
        Ok(())
    }

    /// `POST /wakeup`: the members that are to stream from the new leader stop waiting for one, and run their loops.
    fn notify_new_leader(&mut self, me: usize) {
        for member in (0..self.nodes.len()).filter(|member| *member != me) {
            let node = &self.nodes[member];
            let upstream = node.tags.replicatefrom.as_deref().and_then(|name| self.index(name));
            let cascades = upstream.is_some_and(|it| it != me && it != member && self.nodes[it].key_until.is_some());
            let listens =
                node.behaviours.has(Behaviour::NewLeaderWakesMembers) && self.answering(me, member) == Some(member);
            if !listens || cascades || node.tags.nostream {
                continue;
            }
            let woken_at = self.now + self.chance.duration(Lasting::Request);
            let process = &mut self.nodes[member].process;
            if let Some((at, Errand::Follow)) = &mut process.errand {
                *at = woken_at.min(*at);
            }
            if let Some((at, Task::Yield)) = &mut process.task {
                *at = woken_at.min(*at);
            }
            self.wake(member);
        }
    }

    fn process_sync_replication_prepromote(&mut self, me: usize) {
        let version = self.nodes[me].server_version();
        let Some(before) = self.decide(me, &Answers::default(), |view| BeforePromotion::of(view, version)) else {
            self.write_sync(None);
            return self.set_standby_names(me, String::new());
        };
        if before.key.is_some() {
            self.write_sync(before.key);
        }
        self.set_standby_names(me, before.standby_names.unwrap_or_default());
    }

    fn process_sync_replication(&mut self, me: usize, looks: u8) -> Result<(), Raised> {
        let (replication, mut handler) = (self.replication(me), std::mem::take(&mut self.nodes[me].process.handler));
        let (steps, outcome) = self.decide(me, &Answers::default(), |view| {
            let decision = continue_sync_replication(view, &replication, &mut handler, Extent::UntilWait);
            (decision.steps, decision.outcome)
        });
        self.nodes[me].process.handler = handler;
        self.synchronise(me, steps.into(), self.store.sync_version, looks);
        outcome
    }

    /// Makes the next write; anything may happen before the one after it.
    fn synchronise(&mut self, me: usize, mut steps: VecDeque<SyncStep>, mut version: u64, looks: u8) {
        while let Some(step) = steps.pop_front() {
            let can_write = self.reaches_dcs(me) && version == self.store.sync_version;
            match step {
                SyncStep::WritesKey(_) | SyncStep::RemovesKey if !can_write => return,
                SyncStep::WritesKey(key) => self.write_sync(Some(key)),
                SyncStep::RemovesKey => self.write_sync(None),
                SyncStep::SetsNames(_) if !self.nodes[me].runs() => return,
                SyncStep::SetsNames(text) => self.set_standby_names(me, text.unwrap_or_default()),
                SyncStep::Waits { .. } if looks == 0 => return,
                SyncStep::Waits { seconds } => {
                    let looks = if self.nodes[me].config.quorum_commit_mode { looks - 1 } else { 0 };
                    return self.go_on(me, Millis::from(seconds) * SECOND, Errand::LookAgain(looks));
                }
                // The loop has logged this before its wait.
                SyncStep::Assigns(_) if looks < LOOKS => continue,
                step => {
                    let line = self.is_traced.then(|| step.log(self.nodes[me].behaviours)).flatten();
                    line.into_iter().for_each(|line| self.log_line(me, line));
                    continue;
                }
            }
            if can_write {
                version = self.store.sync_version;
            }
            let wait = self.chance.duration(Lasting::Request);
            return self.go_on(me, wait, Errand::Synchronise(steps, version, looks));
        }
    }

    fn follow(&mut self, me: usize, demote_reason: &str, follow_reason: &str) {
        let node = &self.nodes[me];
        match (node.postgres == Postgres::Primary, node.config.paused) {
            (true, true) => self.log(me, "continue to run as primary without lock"),
            (true, false) if node.config.standby_cluster && DEMOTES_CLEANLY <= node.release => {
                self.log(me, demote_reason);
                let hands_over = !self.nodes[me].config.archives && self.is_failover_possible(me, 0) == Ok(true);
                self.shut_down(me, if hands_over { Purpose::Handover } else { Purpose::Restart(Postgres::Standby) });
            }
            (true, false) => {
                self.demote_immediately(me, "immediate-nolock");
                self.log(me, demote_reason);
            }
            (false, true) if self.leader_for(me).is_none() => self.log(me, format!("no action. I am ({})", node.name)),
            (false, is_paused) => {
                if is_paused || !self.handle_rewind(me) {
                    self.choose_upstream(me);
                    self.log(me, follow_reason);
                }
            }
        }
    }

    /// `_get_node_to_follow`
    pub(super) fn choose_upstream(&mut self, me: usize) {
        let (node, leader) = (&self.nodes[me], self.leader_for(me));
        let named = node.tags.replicatefrom.as_deref().and_then(|name| self.index(name));
        let named = named.filter(|named| *named != me && self.nodes[*named].key_until.is_some());
        let follows_source = node.config.standby_cluster && leader.is_none_or(|leader| leader == me);
        let upstream = named.or(leader).filter(|_| leader != Some(me) && !follows_source && self.reaches_dcs(me));
        if follows_source && !node.follows_source {
            // The source has all that any member has.
            let ends =
                self.nodes.iter().map(|other| other.position).filter(|end| self.wal.contains(*end, node.position));
            self.nodes[me].position = ends.max_by_key(|end| end.lsn).unwrap_or(node.position);
        }
        let node = &mut self.nodes[me];
        if (node.upstream, node.follows_source) != (upstream, follows_source) {
            (node.upstream, node.follows_source, node.link) = (upstream, follows_source, Link::None);
            self.changed_at = self.now;
        }
    }

    /// The leader, if a node can copy its data.
    pub(super) fn source_of_copy(&self, me: usize) -> Option<usize> {
        self.leader_for(me).filter(|leader| {
            let node = &self.nodes[*leader];
            let leads = node.postgres == Postgres::Primary || node.follows_source && node.runs();
            *leader != me && leads && !node.faults.postgres_hangs && !node.is_cut_off() && !self.nodes[me].is_cut_off()
        })
    }

    /// Whether pg_rewind begins.
    pub(super) fn handle_rewind(&mut self, me: usize) -> bool {
        let node = &self.nodes[me];
        let has_diverged = |leader: &usize| {
            let theirs = self.nodes[*leader].position;
            theirs.branch != node.position.branch && !self.wal.contains(theirs, node.position)
        };
        let leader = self.source_of_copy(me).filter(|_| node.upkeep.rewinds && !node.faults.is_stuck);
        let Some(leader) = leader.filter(has_diverged) else { return false };
        self.log(me, format!("running pg_rewind from {}", self.nodes[leader].name));
        self.set_postgres(me, Postgres::Stopped);
        self.begin(me, Lasting::Copy, Task::Copy(leader));
        true
    }

    fn demote_immediately(&mut self, me: usize, mode: &str) {
        self.log(me, format_args!("Demoting self ({mode})"));
        self.set_postgres(me, Postgres::Crashed);
        self.start_as_standby(me);
    }

    fn handle_dcs_error(&mut self, me: usize) {
        self.log_line(me, (Level::Error, "Error communicating with DCS".to_owned()));
        let node = &self.nodes[me];
        let is_failsafe = node.config.failsafe_mode && node.behaviours.has(Behaviour::FailsafeRace);
        if node.config.paused || node.postgres != Postgres::Primary {
            let cancels = !node.config.paused && node.behaviours.has(Behaviour::DcsLossCancelsActions);
            if !(cancels && self.cancel_becoming_primary(me, is_failsafe)) {
                self.log(me, "DCS is not accessible");
            }
            return;
        }
        if is_failsafe && self.check_failsafe_topology(me) {
            self.feed_watchdog(me, self.now);
            return self.log(
                me,
                "continue to run as a leader because failsafe mode is enabled and all members are accessible",
            );
        }
        let wait = self.time_of_queries(me, is_failsafe);
        self.go_on(me, wait, Errand::GiveUp);
    }

    /// Keeps a node without the DCS from becoming a primary by a restart or a promotion. Returns whether one was under way.
    fn cancel_becoming_primary(&mut self, me: usize, is_failsafe: bool) -> bool {
        let Some((at, task)) = self.nodes[me].process.task else { return false };
        let (as_primary, as_standby) = (Purpose::Restart(Postgres::Primary), Purpose::Restart(Postgres::Standby));
        let instead = match task {
            Task::Promote if !is_failsafe => {
                self.nodes[me].process.task = None;
                self.log(me, "cancelled promotion because DCS is not accessible");
                return true;
            }
            // While its PostgreSQL still shuts down, the node counts as a primary, which failsafe mode can keep.
            Task::Shutdown(purpose) | Task::Drain(purpose)
                if purpose == as_primary && is_failsafe && self.check_failsafe_topology(me) =>
            {
                return false;
            }
            Task::Shutdown(purpose) if purpose == as_primary => Some((at, Task::Shutdown(as_standby))),
            Task::Drain(purpose) if purpose == as_primary => Some((at, Task::Drain(as_standby))),
            Task::Start(Postgres::Primary) => None,
            _ => return false,
        };
        self.log(me, "demoting self because DCS is not accessible and I was a leader");
        self.log(me, "Demoting self (offline)");
        self.nodes[me].process.task = instead;
        if instead.is_none() {
            self.start_as_standby(me);
        }
        true
    }

    fn check_failsafe_topology(&mut self, me: usize) -> bool {
        let listed = self.nodes[me].old_cluster.iter().flat_map(|cluster| cluster.failsafe.iter().flatten());
        let listed: Vec<Option<usize>> = listed.map(|(name, _)| self.index(name)).collect();
        if !listed.contains(&Some(me)) {
            return false;
        }
        let mut refusals = 0;
        for member in listed.into_iter().filter(|member| *member != Some(me)) {
            let answering = member.and_then(|member| self.answering(me, member)).map(|other| &mut self.nodes[other]);
            match answering.filter(|other| other.config.failsafe_mode && other.postgres != Postgres::Primary) {
                Some(other) => other.process.failsafe = Some((me, self.now + other.ttl())),
                None => refusals += 1,
            }
        }
        refusals == 0
    }

    fn go_on(&mut self, me: usize, after: Millis, errand: Errand) {
        self.nodes[me].process.errand = Some((self.now + after, errand));
    }

    /// Runs the next part of a loop.
    pub(super) fn continue_cycle(&mut self, me: usize, errand: Errand) {
        let (has_dcs, node) = (self.reaches_dcs(me), &self.nodes[me]);
        let mut outcome = Ok(());
        match errand {
            Errand::Retry(_) if has_dcs => self.run_cycle(me),
            Errand::Retry(until) if self.now < until => {
                let wait = self.chance.between(200, 1800).min(until - self.now);
                self.go_on(me, wait, Errand::Retry(until));
            }
            Errand::Retry(_) => self.handle_dcs_error(me),
            Errand::Synchronise(steps, version, looks) => self.synchronise(me, steps, version, looks),
            _ if !node.runs() => {}
            Errand::GiveUp => {
                self.log(me, "demoting self because DCS is not accessible and I was a leader");
                self.log(me, "Demoting self (offline)");
                self.shut_down(me, Purpose::Restart(Postgres::Standby));
            }
            _ if node.process.task.is_some() => {}
            Errand::Acquire | Errand::Follow if !has_dcs => self.run_cycle(me),
            Errand::Acquire => outcome = self.acquire_lock(me),
            Errand::Follow => {
                let why =
                    if node.tags.nofailover() { "I am not allowed to promote" } else { "i am not the healthiest node" };
                self.load_cluster(me);
                self.follow(
                    me,
                    "demoting self because i am not the healthiest node",
                    &format!("following a different leader because {why}"),
                );
            }
            Errand::LookAgain(looks) if self.leader() == Some(me) => outcome = self.process_sync_replication(me, looks),
            Errand::LookAgain(_) => {}
        }
        if outcome.is_err() {
            self.note_exception(me, outcome.err());
        }
    }

    fn lines(&self, steps: &[Step<'_>]) -> Vec<(Level, String)> {
        steps.iter().filter(|_| self.is_traced).filter_map(Step::log).collect()
    }

    fn log(&mut self, me: usize, text: impl Display) {
        if self.is_traced {
            let pause = if self.nodes[me].config.paused { "PAUSE: " } else { "" };
            self.log_line(me, (Level::Info, format!("{pause}{text}")));
        }
    }
}
