//! PostgreSQL's part: WAL is written, flows to standbys, and commits are acknowledged.

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::ReplicationState;

use crate::replica_list::ReplicaRow;
use crate::simulation::Simulation;
use crate::simulation::chance::{Lasting, Millis, SECOND};
use crate::simulation::journal::{Exposure, Happening, Postgres};
use crate::simulation::node::{Link, Node};
use crate::simulation::wal::{Position, RECORD_BYTES};
use crate::standby_names::{StandbyNames, SyncKind};
use crate::sync_standbys::Replication;

/// The default of `wal_sender_timeout`.
const SENDER_TIMEOUT: Millis = 60 * SECOND;

impl Simulation {
    /// Every primary writes so many bytes, and standbys receive what there is.
    pub(super) fn write(&mut self, bytes: i128) {
        let writes = |node: &Node| {
            let has_source = node.follows_source && node.runs() && !node.is_cut_off();
            (node.postgres == Postgres::Primary || has_source) && !node.faults.postgres_hangs
        };
        self.nodes.iter_mut().filter(|node| writes(node)).for_each(|node| node.position.lsn += bytes);
        let (mut is_first, mut cascades) = (true, true);
        while std::mem::take(&mut cascades) {
            for me in 0..self.nodes.len() {
                let (Some(upstream), Link::Streaming) = (self.nodes[me].upstream, self.nodes[me].link) else {
                    continue;
                };
                let (node, upstream) = (&self.nodes[me], &self.nodes[upstream]);
                let behind = match (writes(upstream), is_first) {
                    // The last record may be on its way.
                    (true, true) => node.lag_bytes + i128::from(self.chance.between(0, 3) == 0) * RECORD_BYTES,
                    (true, false) => continue,
                    (false, _) => 0,
                };
                let received = self.wal.before(upstream.position, behind);
                if node.position.lsn < received.lsn {
                    self.nodes[me].position = received;
                    cascades |= self.nodes.iter().any(|node| node.upstream == Some(me));
                }
            }
            is_first = false;
        }
        (0..self.nodes.len()).for_each(|me| self.acknowledge(me));
    }

    /// Up to where the commits on a node are acknowledged; `None`: it is no primary, or they wait.
    fn acknowledged_on(&self, me: usize) -> Option<Position> {
        let node =
            Some(&self.nodes[me]).filter(|node| node.postgres == Postgres::Primary && !node.faults.postgres_hangs)?;
        let names = &node.standby_names.1;
        if names.num == 0 {
            return Some(node.position);
        }
        let standbys = self.standbys(me).filter(|it| it.link == Link::Streaming && is_named(names, it));
        let confirmed = Vec::from_iter(standbys.map(|it| it.position));
        let is_enough = |own: &&Position| names.num <= confirmed.iter().filter(|it| own.lsn <= it.lsn).count() as i128;
        confirmed.iter().filter(is_enough).max_by_key(|it| it.lsn).copied()
    }

    fn acknowledge(&mut self, me: usize) {
        let Some(position) = self.acknowledged_on(me).filter(|it| it.branch == self.nodes[me].position.branch) else {
            return;
        };
        let node = &self.nodes[me];
        let is_promised = node.config.synchronous_mode && self.config().synchronous_mode && self.store.sync.is_some();
        if position.branch == self.wal.newest() {
            self.acknowledged = (position, is_promised);
        } else if !self.wal.contains(self.acknowledged.0, position) && !self.forked.contains(&position.branch) {
            self.forked.push(position.branch);
            let exposure = match is_promised {
                false => Exposure::Asynchronous,
                true if !node.supervises() => Exposure::Unsupervised,
                true => self.exposure,
            };
            self.record(Some(me), Happening::Loses(exposure));
        }
    }

    /// Ends the recovery of a node.
    pub(super) fn promote(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        let (from, (acknowledged, is_promised)) = (node.position, self.acknowledged);
        let branch = self.wal.branch(self.wal.timeline(from) + 1, Some(from));
        node.position = Position { branch, lsn: from.lsn + 2 * RECORD_BYTES };
        (node.upstream, node.follows_source, node.lag_bytes, node.faults.is_stuck) = (None, false, 0, false);
        let overstated = self.overstated.filter(|(end, _)| !self.wal.contains(from, *end)).map(|(_, why)| why);
        let has_diverged = from.branch != acknowledged.branch && !self.wal.contains(acknowledged, from);
        let cause = node.exposure.take().or(has_diverged.then_some(Exposure::OldTimeline)).or(overstated);
        self.exposure = match is_promised && node.config.synchronous_mode {
            true => cause.unwrap_or(Exposure::Unexplained),
            false => Exposure::Asynchronous,
        };
        self.set_postgres(me, Postgres::Primary);
        if !self.wal.contains(from, acknowledged) {
            (self.acknowledged, self.overstated) = ((Position::default(), false), None);
            self.record(Some(me), Happening::Loses(self.exposure));
        }
    }

    pub(super) fn set_postgres(&mut self, me: usize, state: Postgres) {
        let node = &mut self.nodes[me];
        if std::mem::replace(&mut node.postgres, state) != state {
            if state == Postgres::Standby && node.behaviours.has(Behaviour::StandbysAreAdmitted) {
                node.process.handler.reset();
            }
            self.record(Some(me), Happening::Postgres(state));
        }
    }

    pub(super) fn set_standby_names(&mut self, me: usize, text: String) {
        let node = &mut self.nodes[me];
        if node.standby_names.0 != text {
            node.standby_names = (text.clone(), StandbyNames::parse(&text).unwrap_or_default());
            node.process.handler.take_effect_at(node.position.lsn);
            self.record(Some(me), Happening::StandbyNames(text));
        }
    }

    /// Whether a standby is not connected to its upstream, which is a streaming standby too.
    ///
    /// PostgreSQL refuses a standby that is ahead of it. The standby keeps trying, and connects once the upstream has caught up.
    pub(super) fn has_waiting_cascade(&self) -> bool {
        let waiting = self.nodes.iter().filter(|node| node.link == Link::None);
        waiting.filter_map(|node| node.upstream).any(|upstream| self.nodes[upstream].link == Link::Streaming)
    }

    /// Lets connections begin, hang and end as the nodes are now, and notes whether clients can write.
    pub(super) fn reconnect(&mut self) {
        for me in 0..self.nodes.len() {
            let node = &self.nodes[me];
            let upstream = node.upstream.map(|upstream| &self.nodes[upstream]);
            // Nobody closes the connections of a host that is gone.
            let is_open = node.postgres == Postgres::Standby || node.faults.host_is_lost;
            let fits = |upstream: &&Node| {
                let sends = upstream.runs() || upstream.postgres == Postgres::Stopping;
                is_open && sends && !node.faults.is_stuck && self.wal.contains(upstream.position, node.position)
            };
            let Some(upstream) = upstream.filter(fits) else {
                self.nodes[me].link = Link::None;
                continue;
            };
            let hangs = |node: &Node| node.is_cut_off() || node.faults.postgres_hangs;
            let flows = !hangs(node) && !hangs(upstream) && !node.faults.receiver_hangs;
            self.nodes[me].link = match (node.link, flows) {
                (Link::Streaming | Link::Hanging(_), true) => Link::Streaming,
                (Link::Streaming, false) => Link::Hanging(self.now + SENDER_TIMEOUT),
                (Link::Hanging(until), false) => Link::Hanging(until),
                (Link::None, true) if upstream.runs() => {
                    Link::Connecting(self.now + self.chance.duration(Lasting::Connection))
                }
                (Link::Connecting(at), true) if upstream.runs() => Link::Connecting(at),
                (Link::None | Link::Connecting(_), _) => Link::None,
            };
        }
        let is_writable =
            (0..self.nodes.len()).any(|me| !self.nodes[me].is_cut_off() && self.acknowledged_on(me).is_some());
        if std::mem::replace(&mut self.is_writable, is_writable) != is_writable {
            self.record(None, Happening::Writes(is_writable));
        }
    }

    /// Those in `pg_stat_replication` of a node. One with `nostream` gets the same WAL through an archive.
    pub(super) fn standbys(&self, me: usize) -> impl Iterator<Item = &Node> {
        let is_listed = |node: &Node| matches!(node.link, Link::Streaming | Link::Hanging(_)) && !node.tags.nostream;
        self.nodes.iter().filter(move |node| node.upstream == Some(me) && is_listed(node))
    }

    /// What PostgreSQL on a node reports about replication.
    pub(super) fn replication(&self, me: usize) -> Replication {
        let (text, names) = &self.nodes[me].standby_names;
        let mut seats = 0..names.num;
        let rows = self.standbys(me).map(|node| {
            let sync_state = match (is_named(names, node), names.kind) {
                (false, _) => "async",
                (true, SyncKind::Quorum) => "quorum",
                (true, _) => seats.next().map_or("potential", |_| "sync"),
            };
            ReplicaRow {
                connection: node.connection,
                application_name: node.name.clone(),
                state: ReplicationState::Streaming,
                sync_state: sync_state.to_owned(),
                flush_lsn: Some(node.position.lsn),
                ..ReplicaRow::default()
            }
        });
        let postgres_version = self.nodes[me].server_version();
        Replication {
            rows: rows.collect(),
            synchronous_standby_names: text.clone(),
            postgres_version,
            ..Replication::default()
        }
    }
}

fn is_named(names: &StandbyNames, node: &Node) -> bool {
    names.has_star || names.members.contains(&node.name)
}
