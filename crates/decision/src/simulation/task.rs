//! What Patroni does with PostgreSQL beside its loops: it stops, starts, promotes and copies it.
//!
//! Source: patroni/ha.py, `Ha.demote`, `Ha.restart`, `Ha.shutdown`, `Ha.while_not_sync_standby`, 4.1.5.

use patrolint_model::behaviour::Behaviour;

use crate::simulation::Simulation;
use crate::simulation::chance::{Lasting, SECOND};
use crate::simulation::journal::Postgres;
use crate::simulation::node::{Daemon, Link, Process, Purpose, Task};
use crate::simulation::wal::RECORD_BYTES;

impl Simulation {
    pub(super) fn begin(&mut self, me: usize, lasting: Lasting, task: Task) {
        self.nodes[me].process.task = Some((self.now + self.chance.duration(lasting), task));
    }

    pub(super) fn start_as_standby(&mut self, me: usize) {
        (self.nodes[me].process.was_primary, self.nodes[me].reset_at) = (false, None);
        self.set_standby_names(me, String::new());
        self.choose_upstream(me);
        self.begin(me, Lasting::Start, Task::Start(Postgres::Standby));
    }

    /// A synchronous standby first has the leader choose another one.
    pub(super) fn stop_gently(&mut self, me: usize, purpose: Purpose) {
        let leads = self.leader() == Some(me);
        let node = &mut self.nodes[me];
        node.process.declines_sync = !leads && node.config.synchronous_mode;
        node.process.task = Some((self.now, Task::LeaveSync(self.now + 2 * node.loop_wait(), purpose)));
        self.touch_member(me);
    }

    pub(super) fn shut_down(&mut self, me: usize, purpose: Purpose) {
        if self.nodes[me].postgres == Postgres::Primary {
            self.nodes[me].position.lsn += RECORD_BYTES;
        }
        if self.nodes[me].runs() {
            self.set_postgres(me, Postgres::Stopping);
        }
        self.nodes[me].reset_at = None;
        self.begin(me, Lasting::Shutdown, Task::Shutdown(purpose));
    }

    pub(super) fn end_patroni(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        (node.patroni, node.process, node.old_cluster, node.raised) = (Daemon::Down, Process::default(), None, None);
        node.faults.patroni_hangs = false;
        if node.postgres == Postgres::Stopping {
            self.set_postgres(me, Postgres::Stopped);
        }
    }

    pub(super) fn finish(&mut self, me: usize, task: Task) {
        let node = &self.nodes[me];
        let is_held_up = node.postgres == Postgres::Stopping && self.standbys(me).any(|it| it.link != Link::Streaming);
        match task {
            Task::Promote if node.postgres == Postgres::Standby => {
                self.promote(me);
                self.feed_watchdog(me, self.now);
            }
            Task::Promote => {}
            Task::Start(state) => {
                let node = &mut self.nodes[me];
                (node.process.declines_sync, node.faults.receiver_hangs) = (false, false);
                node.upkeep.restart();
                self.set_postgres(me, state);
            }
            Task::CrashRecovery => {
                self.nodes[me].position.lsn += RECORD_BYTES;
                self.set_postgres(me, Postgres::Stopped);
            }
            Task::Copy(source) if self.source_of_copy(me) == Some(source) => {
                self.nodes[me].position = self.nodes[source].position;
                (self.nodes[me].faults.is_stuck, self.nodes[me].lag_bytes) = (false, 0);
                self.set_postgres(me, Postgres::Stopped);
                self.start_as_standby(me);
            }
            Task::Copy(_) => {}
            Task::LeaveSync(until, purpose) => {
                let sync = &self.cluster().sync;
                let is_kept = self.leader().is_some_and(|leader| sync.leader_matches(&self.nodes[leader].name));
                let waits =
                    node.process.declines_sync && is_kept && sync.is_standby(&node.name) && self.reaches_dcs(me);
                match purpose {
                    _ if waits && self.now < until => self.nodes[me].process.task = Some((self.now + 2 * SECOND, task)),
                    Purpose::Exit => self.shut_down(me, purpose),
                    _ => self.begin(me, Lasting::Checkpoint, Task::Checkpoint(purpose)),
                }
            }
            Task::Checkpoint(purpose) => self.shut_down(me, purpose),
            Task::Shutdown(purpose) | Task::Drain(purpose) if is_held_up => {
                let asks = task == Task::Shutdown(purpose) && node.behaviours.has(Behaviour::ShutdownAsksMembers);
                if asks && self.is_failover_possible(me, node.position.lsn) == Ok(true) {
                    self.hand_over(me, purpose);
                }
                self.nodes[me].process.task = Some((self.now + SECOND, Task::Drain(purpose)));
            }
            Task::Shutdown(purpose) | Task::Drain(purpose) => self.after_shutdown(me, purpose),
            Task::Yield => {
                if !self.handle_rewind(me) {
                    self.start_as_standby(me);
                }
            }
        }
        self.changed_at = self.now;
        if self.nodes[me].process.task.is_none() {
            self.wake(me);
        }
    }

    fn after_shutdown(&mut self, me: usize, purpose: Purpose) {
        if self.nodes[me].postgres == Postgres::Stopping {
            self.set_postgres(me, Postgres::Stopped);
        }
        self.hand_over(me, purpose);
        match purpose {
            Purpose::Handover => self.nodes[me].process.task = Some((self.now + 2 * SECOND, Task::Yield)),
            Purpose::Restart(Postgres::Primary) => self.begin(me, Lasting::Start, Task::Start(Postgres::Primary)),
            Purpose::Restart(_) => self.start_as_standby(me),
            Purpose::Exit => {
                self.nodes[me].process.declines_sync = false;
                self.touch_member(me);
                self.end_patroni(me);
            }
        }
    }

    fn hand_over(&mut self, me: usize, purpose: Purpose) {
        if self.leader() == Some(me) && self.reaches_dcs(me) && !matches!(purpose, Purpose::Restart(_)) {
            self.write_position(me);
            self.release_lock(me);
        }
    }
}
