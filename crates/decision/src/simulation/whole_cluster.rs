//! What an operator does to the whole cluster, and what is then known of members that the DCS does not show.

use crate::simulation::Simulation;
use crate::simulation::journal::Postgres;
use crate::simulation::wal::Position;
use crate::standby_names::strict_name;

impl Simulation {
    /// Gives a stopped node all the WAL that there is, because it was the last primary.
    pub fn suppose_last_leader(&mut self, me: usize) {
        if !self.nodes[me].runs() && self.nodes.iter().all(|node| node.postgres != Postgres::Primary) {
            let lsn = self.nodes.iter().map(|node| node.position.lsn).fold(self.acknowledged.0.lsn, i128::max);
            self.nodes[me].position = Position { branch: self.wal.newest(), lsn };
        }
    }

    /// Makes commits wait on a primary that has no standby in strict mode, as they do in a cluster that is read in this state.
    /// A promotion in quorum mode would otherwise leave `synchronous_standby_names` empty.
    pub fn suppose_strict_commits(&mut self) {
        let is_strict = self.config().synchronous_mode && self.config().synchronous_mode_strict;
        let primary = self.leader().filter(|me| is_strict && self.nodes[*me].postgres == Postgres::Primary);
        if let Some(me) = primary.filter(|me| self.nodes[*me].standby_names.0.is_empty()) {
            self.set_standby_names(me, strict_name(self.nodes[me].behaviours).to_owned());
            self.reconnect();
        }
    }

    /// From now on the DCS is a new one, which only this node reaches. The settings stay, because every node has a copy of them.
    pub fn change_to_empty_dcs(&mut self, me: usize) {
        for node in 0..self.nodes.len() {
            self.nodes[node].faults.lacks_dcs = node != me;
            self.expire_member(node);
        }
        self.set_leader(None);
        self.write_sync(None);
        self.store.change(|cluster, _| cluster.failsafe = None);
    }

    /// Lets a replica reach the new DCS. An input from there cannot show the replica yet, so one without a key is taken to be running.
    pub fn join_new_dcs(&mut self, me: usize) {
        self.nodes[me].faults.lacks_dcs = false;
        let is_unseen = !self.nodes[me].runs() && self.nodes[me].key_until.is_none();
        if let Some(leader) = self.leader().filter(|_| is_unseen) {
            self.nodes[me].position = self.nodes[leader].position;
            self.set_postgres(me, Postgres::Standby);
        }
    }
}
