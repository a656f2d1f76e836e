//! An operation as an [`Action`], and what it does to a simulated cluster.
//!
//! `Verb` is released and cannot grow. So an operation travels as [`Verb::Examine`], which a program has to leave to a person,
//! with its name at the start of the value. Only this file knows that form.

use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::operation::{LAST_LEADER, NAMES, Operation, REPLICATION_PASSWORD, WHOLE_CLUSTER};
use crate::decision::simulation::Simulation;
use crate::decision::simulation::stimulus::{Stimulus, Touch};

/// Before this `server_version_num`, a change of `primary_conninfo` needs a restart.
const RELOADS_CONNINFO: u32 = 13_00_00;

impl Operation {
    pub(super) fn with(self, subject: &str, argument: &str) -> Action {
        Verb::Examine.with(subject, format!("{}:{argument}", NAMES[self as usize].1))
    }
}

impl Action {
    /// Its name in JSON and in scripts. That is the name of the verb, except for the steps of a procedure such as
    /// [`Goal::move_dcs`](crate::decision::plan::goal::Goal::move_dcs): those have the verb [`Verb::Examine`], and names like `move-leader`.
    pub fn name(&self) -> &'static str {
        self.operation().map_or(self.verb.name(), |operation| NAMES[operation as usize].1)
    }

    /// Its value in JSON and in scripts, which belongs to [`Action::name`].
    pub fn argument(&self) -> &str {
        self.operation().and(self.value.split_once(':')).map_or(&self.value, |(_, argument)| argument)
    }

    /// The action with this name and argument.
    pub(crate) fn named(name: &str, subject: &str, argument: &str) -> Option<Self> {
        let of_verb = Verb::named(name).map(|verb| verb.with(subject, argument));
        of_verb.or_else(|| Some(Operation::named(name)?.with(subject, argument)))
    }

    pub(crate) fn operation(&self) -> Option<Operation> {
        Operation::named(self.value.split_once(':').filter(|_| self.verb == Verb::Examine)?.0)
    }

    /// Whether it belongs to a stop or start of the whole cluster, in which clients are not meant to write.
    pub(crate) fn is_of_whole_cluster(&self) -> bool {
        matches!(self.verb, Verb::Stop | Verb::Start | Verb::Resume)
            && [WHOLE_CLUSTER, LAST_LEADER].contains(&self.value.as_str())
    }

    /// Whether it makes Patroni restart a replica's PostgreSQL, because the password file no longer has the wanted password.
    ///
    /// Source: patroni/postgresql/config.py, `check_recovery_conf` and `_check_passfile`, 4.1.5.
    pub(super) fn restarts_replica(&self, simulation: &Simulation) -> bool {
        let replica = simulation.index(&self.subject).filter(|node| simulation.leader() != Some(*node));
        let version = replica.and_then(|node| simulation.nodes()[node].upkeep.server_version);
        self.operation().is_some()
            && self.argument() == REPLICATION_PASSWORD
            && version.is_some_and(|version| version < RELOADS_CONNINFO)
    }

    /// Does to a simulated cluster what its operation does. `None`: there is no such member.
    pub(super) fn begin_operation(&self, operation: Operation, simulation: &mut Simulation) -> Option<()> {
        if self.subject.is_empty() {
            return Some(());
        }
        let node = simulation.index(&self.subject)?;
        if operation.restarts_patroni() {
            simulation.apply(&Stimulus::On(node, Touch::Stop));
            match operation {
                Operation::MoveLeader => simulation.change_to_empty_dcs(node),
                Operation::MoveReplica => simulation.join_new_dcs(node),
                _ => {}
            }
            simulation.apply(&Stimulus::On(node, Touch::Start));
        }
        // Unlike patronictl restart, this restart does not leave /sync first. A paused Patroni would not start a killed server.
        if self.restarts_replica(simulation) && !simulation.config().paused {
            simulation.apply(&Stimulus::On(node, Touch::KillPostgres));
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_read_as_they_are_written() {
        for (operation, name) in NAMES {
            let action = operation.with("pg1", "a:b");
            assert_eq!((action.operation(), action.name(), action.argument()), (Some(operation), name, "a:b"));
            assert_eq!((Verb::named(name), Action::named(name, "pg1", "a:b")), (None, Some(action)));
        }
    }
}
