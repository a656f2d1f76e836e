//! The order of steps for each procedure, and what it requires. As with other goals, each step is tried.

use crate::decision::plan::action::Verb;
use crate::decision::plan::condition::Aspect;
use crate::decision::plan::hindrance::Hindrance;
use crate::decision::plan::operation::{
    AUTHORITY, CERTIFICATE, LAST_LEADER, Operation, PASSWORD, REPLICATION_PASSWORD, WHOLE_CLUSTER,
};
use crate::decision::plan::procedure::Procedure;
use crate::decision::plan::recipe::Planned;
use crate::decision::plan::rehearsal::Rehearsal;
use crate::decision::simulation::node::{Daemon, Node};
use crate::evidence::procedure_facts::ROLES;
use crate::model::version::PatroniVersion;

/// Since this release a reload makes the REST API read a certificate that was replaced under the same name.
///
/// Source: patroni/api.py, `RestApiServer.reload_local_certificate`.
const RELOADS_CERTIFICATE: PatroniVersion = PatroniVersion::new(2, 1, 0);

/// Since this `server_version_num`, PostgreSQL reads its TLS files at a reload.
const RELOADS_TLS_FILES: u32 = 10_00_00;

impl Rehearsal {
    /// Refuses a procedure that this kind of cluster cannot follow in any state.
    pub(super) fn need_suitable_cluster(&self, procedure: Procedure<'_>) -> Planned {
        let is_standby = self.usual().config().standby_cluster;
        let hindrance = match procedure {
            _ if self.facts.is_in_kubernetes => Hindrance::Kubernetes,
            Procedure::ChangePassword(_) if is_standby => Hindrance::ReadOnlyRoles,
            Procedure::MoveDcs(_) if is_standby => Hindrance::StandbyLeader,
            Procedure::ChangePassword(role) if self.facts.is_citus && self.roles_like(role).contains(&"superuser") => {
                Hindrance::Citus
            }
            Procedure::ChangeAuthority | Procedure::MoveDcs(_) if self.facts.is_citus => Hindrance::Citus,
            _ => return Ok(()),
        };
        Err(hindrance.of(""))
    }

    /// Adds the steps of a procedure.
    pub(super) fn follow(&mut self, procedure: Procedure<'_>) -> Planned {
        match procedure {
            Procedure::Stop => self.stop_cluster(),
            Procedure::Start(leader) => self.start_cluster(leader),
            Procedure::ChangePassword(role) => self.change_password(role),
            Procedure::RenewCertificates => self.replace_tls_files(&[(Operation::InstallCertificates, CERTIFICATE)]),
            Procedure::ChangeAuthority => {
                self.need_every_member()?;
                self.replace_tls_files(&[
                    (Operation::TrustAuthority, AUTHORITY),
                    (Operation::InstallCertificates, CERTIFICATE),
                    (Operation::DropAuthority, AUTHORITY),
                ])
            }
            Procedure::MoveDcs(section) => self.move_dcs(section),
        }
    }

    /// The leader stops last, when nobody is left to take over.
    fn stop_cluster(&mut self) -> Planned {
        let running = self.in_order(|node| node.runs() || node.patroni != Daemon::Down);
        self.take_all(running.iter().map(|name| Verb::Stop.with(name, WHOLE_CLUSTER)))
    }

    /// Only the last leader is sure to have every commit. A replica that started before it could win the leader race without them.
    fn start_cluster(&mut self, named: Option<&str>) -> Planned {
        let mut stopped = self.in_order(|node| node.patroni == Daemon::Down);
        let facts = self.facts.clone();
        let shown = facts.last_leader.as_deref();
        let leader = match (named, shown) {
            (Some(named), Some(shown)) if named != shown => return Err(Hindrance::OtherLeader.of(shown)),
            _ => named.or(shown).ok_or_else(|| Hindrance::UnknownLeader.of(""))?,
        };
        if stopped.iter().any(|name| name == leader) {
            stopped.retain(|name| name != leader);
            self.take(Verb::Start.with(leader, LAST_LEADER))?;
        }
        // A paused Patroni does not start PostgreSQL.
        if self.in_order(|node| !node.runs()).iter().any(|name| name == leader || stopped.contains(name)) {
            self.unless_done(Verb::Resume.with("", WHOLE_CLUSTER))?;
        }
        self.take_all(stopped.iter().map(|name| Verb::Start.with(name, WHOLE_CLUSTER)))?;
        self.need_working_leader()
    }

    /// The order keeps the time in which a login fails harmless.
    ///
    /// Source: patroni/postgresql/config.py, `ConfigHandler.reload_config`, which queries `pg_settings` before it takes the new login, 4.1.5.
    fn change_password(&mut self, role: &str) -> Planned {
        let facts = self.facts.clone();
        if role == "rewind" && !facts.users.is_empty() && !facts.users.contains_key(role) {
            return Err(Hindrance::NoRole.of(role));
        }
        if let Some(name) = self.in_order(Node::lags).pop() {
            return Err(Hindrance::Behind.of(&name));
        }
        self.need_every_member()?;
        let roles = self.roles_like(role);
        let set = Operation::SetPassword.with(&self.leader(), facts.users.get(role).map_or("", String::as_str));
        let install = Operation::InstallPassword.with("", &roles.join(","));
        let replicates = roles.contains(&"replication");
        let purpose = if replicates { REPLICATION_PASSWORD } else { PASSWORD };
        if roles.iter().any(|role| facts.passwords_in_environment.contains(role)) {
            // A new process has no open connection, so its password has to work already.
            self.take_all([Verb::Pause.on(""), install, set])?;
            self.on_each_member(Operation::RestartPatroni, purpose)?;
            self.take(Verb::Resume.on(""))
        } else if roles.contains(&"superuser") && !replicates {
            // A member that is locked out cannot reload. In this order, ALTER ROLE lets it in again.
            self.take(install)?;
            self.on_each_member(Operation::ReloadPatroni, purpose)?;
            self.take(set)
        } else {
            // A replica may reconnect as soon as it has the new password.
            self.take_all([install, set])?;
            self.on_each_member(Operation::ReloadPatroni, purpose)
        }
    }

    /// This role, and the others that log in as the same user.
    fn roles_like(&self, role: &str) -> Vec<&'static str> {
        let user = self.facts.users.get(role);
        ROLES.into_iter().filter(|it| *it == role || user.is_some() && self.facts.users.get(it) == user).collect()
    }

    /// Each round changes files on all members, and then applies them on one member after another.
    fn replace_tls_files(&mut self, rounds: &[(Operation, &str)]) -> Planned {
        let is_old = !self.in_order(|node| node.runs() && node.release < RELOADS_CERTIFICATE).is_empty();
        let has_fixed_authority = self.facts.has_authority_in_environment;
        let needs_restart = |purpose: &str| if purpose == CERTIFICATE { is_old } else { has_fixed_authority };
        for (change, purpose) in rounds {
            self.take(change.with("", ""))?;
            if needs_restart(purpose) {
                self.take(Verb::Pause.on(""))?;
                self.on_each_member(Operation::RestartPatroni, purpose)?;
                self.take(Verb::Resume.on(""))?;
            }
            // A restart of Patroni need not reload a running PostgreSQL.
            self.on_each_member(Operation::ReloadPatroni, purpose)?;
            let is_too_old = |node: &Node| node.upkeep.server_version.is_some_and(|it| it < RELOADS_TLS_FILES);
            let unloaded = self.in_order(|node| node.runs() && is_too_old(node));
            if !unloaded.is_empty() {
                self.restart(&unloaded)?;
            }
        }
        Ok(())
    }

    /// Only a primary takes a free leader key while paused, so the members that are left in the old DCS elect nobody. The leader
    /// moves first, because only the holder of the key restores `/config` from `patroni.dynamic.json`, and with it the pause.
    ///
    /// Source: patroni/ha.py, `Ha._run_cycle` and `Ha.is_healthiest_node`, 4.1.5.
    fn move_dcs(&mut self, section: &str) -> Planned {
        self.need_every_member()?;
        self.need_postgres_to_outlive_patroni()?;
        let leader = self.leader();
        // Commits wait for the synchronous standbys, which the leader can choose again only when they have moved.
        let replicas = self.in_order(|node| node.name != leader);
        let moves = replicas.iter().rev().map(|name| Operation::MoveReplica.with(name, section));
        self.take(Operation::CheckNewDcs.with("", section))?;
        self.while_paused([Operation::MoveLeader.with(&leader, section)].into_iter().chain(moves).collect())
    }

    fn on_each_member(&mut self, operation: Operation, purpose: &str) -> Planned {
        if operation.restarts_patroni() {
            self.need_postgres_to_outlive_patroni()?;
        }
        self.take_all(self.in_order(Node::runs).iter().map(|name| operation.with(name, purpose)))
    }

    /// A member that misses the change would come back with the old settings.
    fn need_every_member(&self) -> Planned {
        let absent = self.in_order(|node| self.unmet(&Aspect::State.is(&node.name, "up")).is_some());
        absent.first().map_or(Ok(()), |name| Err(Hindrance::Absent.of(name)))
    }

    fn need_postgres_to_outlive_patroni(&self) -> Planned {
        let killed = self.in_order(|node| self.facts.killed_with_patroni.contains(&node.name));
        killed.last().map_or(Ok(()), |name| Err(Hindrance::KillMode.of(name)))
    }
}
