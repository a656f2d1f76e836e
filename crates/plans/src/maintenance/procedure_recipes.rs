//! The order of steps for each procedure, and what it requires. As with other goals, each step is tried.

use patrolint_decision::simulation::node::{Daemon, Node};
use patrolint_evidence::procedure_facts::ROLES;
use patrolint_model::version::PatroniVersion;

use crate::maintenance::recipe::Planned;
use crate::maintenance::rehearsal::Rehearsal;
use crate::plan::action::{AUTHORITY, CERTIFICATE, LAST_LEADER, PASSWORD, REPLICATION_PASSWORD, Verb, WHOLE_CLUSTER};
use crate::plan::condition::Aspect;
use crate::plan::goal::{Goal, PasswordRole};
use crate::plan::step::Obstacle;

/// Since this release a reload makes the REST API read a certificate that was replaced under the same name.
///
/// Source: patroni/api.py, `RestApiServer.reload_local_certificate`.
const RELOADS_CERTIFICATE: PatroniVersion = PatroniVersion::new(2, 1, 0);

/// Since this `server_version_num`, PostgreSQL reads its TLS files at a reload.
const RELOADS_TLS_FILES: u32 = 10_00_00;

impl Rehearsal {
    /// Refuses a procedure that this kind of cluster cannot follow in any state.
    pub(crate) fn need_suitable_cluster(&self, goal: &Goal) -> Planned {
        let is_standby = self.usual().config().standby_cluster;
        match goal {
            _ if goal.is_procedure() && self.facts.is_in_kubernetes => Err(Obstacle::Kubernetes),
            Goal::ChangePassword(_) if is_standby => Err(Obstacle::ReadOnlyRoles),
            Goal::MoveDcs(_) if is_standby => Err(Obstacle::StandbyLeader),
            Goal::ChangePassword(role)
                if self.facts.is_citus && self.roles_like(role.into()).contains(&"superuser") =>
            {
                Err(Obstacle::Citus)
            }
            Goal::ChangeAuthority | Goal::MoveDcs(_) if self.facts.is_citus => Err(Obstacle::Citus),
            _ => Ok(()),
        }
    }

    /// The leader stops last, when nobody is left to take over.
    pub(super) fn stop_cluster(&mut self) -> Planned {
        let running = self.in_order(|node| node.runs() || node.patroni != Daemon::Down);
        self.take_all(running.iter().map(|name| Verb::Stop.with(name, WHOLE_CLUSTER)))
    }

    /// Only the last leader is sure to have every commit. A replica that started before it could win the leader race without them.
    pub(super) fn start_cluster(&mut self, named: Option<&str>) -> Planned {
        let mut stopped = self.in_order(|node| node.patroni == Daemon::Down);
        let facts = self.facts.clone();
        let shown = facts.last_leader.as_deref();
        let leader = match (named, shown) {
            (Some(named), Some(shown)) if named != shown => return Err(Obstacle::OtherLeader(shown.to_owned())),
            _ => named.or(shown).ok_or(Obstacle::UnknownLeader)?,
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
    pub(super) fn change_password(&mut self, role: PasswordRole) -> Planned {
        let role: &str = role.into();
        let facts = self.facts.clone();
        if role == "rewind" && !facts.users.is_empty() && !facts.users.contains_key(role) {
            return Err(Obstacle::NoRewindRole);
        }
        if let Some(name) = self.in_order(Node::lags).pop() {
            return Err(Obstacle::LatePassword(name));
        }
        self.need_every_member()?;
        let roles = self.roles_like(role);
        let set = Verb::SetPassword.with(&self.leader(), facts.users.get(role).map_or("", String::as_str));
        let install = Verb::InstallPassword.with("", roles.join(","));
        let replicates = roles.contains(&"replication");
        let purpose = if replicates { REPLICATION_PASSWORD } else { PASSWORD };
        if roles.iter().any(|role| facts.passwords_in_environment.contains(role)) {
            // A new process has no open connection, so its password has to work already.
            self.take_all([Verb::Pause.on(""), install, set])?;
            self.on_each_member(Verb::RestartPatroni, purpose)?;
            self.take(Verb::Resume.on(""))
        } else if roles.contains(&"superuser") && !replicates {
            // A member that is locked out cannot reload. In this order, ALTER ROLE lets it in again.
            self.take(install)?;
            self.on_each_member(Verb::ReloadPatroni, purpose)?;
            self.take(set)
        } else {
            // A replica may reconnect as soon as it has the new password.
            self.take_all([install, set])?;
            self.on_each_member(Verb::ReloadPatroni, purpose)
        }
    }

    /// This role, and the others that log in as the same user.
    fn roles_like(&self, role: &str) -> Vec<&'static str> {
        let user = self.facts.users.get(role);
        ROLES.into_iter().filter(|it| *it == role || user.is_some() && self.facts.users.get(it) == user).collect()
    }

    pub(super) fn renew_certificates(&mut self) -> Planned {
        self.replace_tls_files(&[(Verb::InstallCertificates, CERTIFICATE)])
    }

    pub(super) fn change_authority(&mut self) -> Planned {
        self.need_every_member()?;
        self.replace_tls_files(&[
            (Verb::TrustAuthority, AUTHORITY),
            (Verb::InstallCertificates, CERTIFICATE),
            (Verb::DropAuthority, AUTHORITY),
        ])
    }

    /// Each round changes files on all members, and then applies them on one member after another.
    fn replace_tls_files(&mut self, rounds: &[(Verb, &str)]) -> Planned {
        let is_old = !self.in_order(|node| node.runs() && node.release < RELOADS_CERTIFICATE).is_empty();
        let has_fixed_authority = self.facts.has_authority_in_environment;
        let needs_restart = |purpose: &str| if purpose == CERTIFICATE { is_old } else { has_fixed_authority };
        for (change, purpose) in rounds {
            self.take(change.on(""))?;
            if needs_restart(purpose) {
                self.take(Verb::Pause.on(""))?;
                self.on_each_member(Verb::RestartPatroni, purpose)?;
                self.take(Verb::Resume.on(""))?;
            }
            // A restart of Patroni need not reload a running PostgreSQL.
            self.on_each_member(Verb::ReloadPatroni, purpose)?;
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
    pub(super) fn move_dcs(&mut self, section: &str) -> Planned {
        self.need_every_member()?;
        self.need_postgres_to_outlive_patroni()?;
        let leader = self.leader();
        // Commits wait for the synchronous standbys, which the leader can choose again only when they have moved.
        let replicas = self.in_order(|node| node.name != leader);
        let moves = replicas.iter().rev().map(|name| Verb::MoveReplica.with(name, section));
        self.take(Verb::CheckNewDcs.with("", section))?;
        self.while_paused([Verb::MoveLeader.with(&leader, section)].into_iter().chain(moves).collect())
    }

    fn on_each_member(&mut self, verb: Verb, purpose: &str) -> Planned {
        if verb.restarts_patroni() {
            self.need_postgres_to_outlive_patroni()?;
        }
        self.take_all(self.in_order(Node::runs).iter().map(|name| verb.with(name, purpose)))
    }

    /// A member that misses the change would come back with the old settings.
    fn need_every_member(&self) -> Planned {
        let absent = self.in_order(|node| self.unmet(&Aspect::State.is(&node.name, "up")).is_some());
        absent.first().map_or(Ok(()), |name| Err(Obstacle::Absent(name.clone())))
    }

    fn need_postgres_to_outlive_patroni(&self) -> Planned {
        let killed = self.in_order(|node| self.facts.killed_with_patroni.contains(&node.name));
        killed.last().map_or(Ok(()), |name| Err(Obstacle::KillMode(name.clone())))
    }
}
