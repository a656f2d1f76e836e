//! The order of steps for each goal. Whether it is safe is not decided here: each step is tried.

use std::cmp::Reverse;

use patrolint_decision::change::NOT_BELOW_THE_PRIMARYS;
use patrolint_decision::quorum::situation::Mode;
use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::journal::Postgres;
use patrolint_decision::simulation::node::{Daemon, Node};
use patrolint_model::behaviour::Behaviour;

use crate::maintenance::rehearsal::Rehearsal;
use crate::plan::action::{Action, PREPARED, Verb};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::goal::Goal;
use crate::plan::step::{Mishap, Obstacle};

pub(crate) type Planned = Result<(), Obstacle>;

/// A replica with at most one WAL segment left to replay is promoted without a delay.
const SMALL_BACKLOG_BYTES: i128 = 16 << 20;

fn has_leader(rehearsal: &Rehearsal) -> bool {
    rehearsal.always(|course| course.leader().is_some_and(|leader| course.nodes()[leader].runs()))
}

impl Rehearsal {
    /// Adds the steps to a goal.
    pub fn pursue(&mut self, goal: &Goal) -> Planned {
        self.is_rescue = goal.is_rescue();
        if !self.is_rescue && !goal.has_given_steps() && !goal.begins_stopped() {
            self.need_calm(goal)?;
        }
        match goal {
            Goal::Switchover(None) => self.step_down(),
            Goal::Switchover(Some(_)) | Goal::SwitchSite(_) => self.switch_site(goal.members()),
            Goal::SwitchoverToSite(site) => {
                let leader = self.leader();
                let others = Vec::from_iter(site.members.iter().filter(|name| **name != leader).cloned());
                self.switch_site(&others)
            }
            Goal::Reinit(name) => self.need_other_standby(name).and_then(|()| self.take(Verb::Reinit.on(name))),
            Goal::Reboot(names) => self.reboot(|node| names.contains(&node.name) || names.is_empty() && node.runs()),
            Goal::Restart(names) => self.restart(names),
            Goal::UpgradePatroni(release) => self.install_patroni(*release),
            Goal::UpgradePostgres(text) => self.install_postgres(text),
            Goal::Rename(old, new) => {
                self.stop(old)?;
                self.take_all([Verb::Expire.on(old), Verb::Rename.with(old, new)])
            }
            Goal::Remove(name) => self.stop(name).and_then(|()| self.take(Verb::Retire.on(name))),
            Goal::Add(name) if self.facts.is_in_kubernetes => self.take(Verb::Add.on(name)),
            // A member can be promoted as soon as it streams, so the clients and the backups have to know it before it starts.
            Goal::Add(name) => self.take_all([Verb::Prepare.on(name), Verb::Add.with(name, PREPARED)]),
            Goal::Dcs => {
                let servers = self.usual().dcs_servers();
                let mut restarts: Vec<Action> =
                    servers.all.iter().map(|server| Verb::RestartDcs.on(&server.endpoint)).collect();
                restarts.sort_by_key(|restart| servers.leader.as_ref() == Some(&restart.subject));
                restarts.extend(restarts.is_empty().then(|| Verb::RestartDcs.on("")));
                self.either(|it| it.take_all(restarts.clone()), |it| it.while_paused(restarts.clone()))
            }
            Goal::PromoteStandbyCluster if !self.usual().config().standby_cluster => Ok(()),
            Goal::PromoteStandbyCluster => self.take_all([Verb::Fence.on(""), Verb::PromoteCluster.on("")]),
            Goal::DemoteToStandbyCluster(host, port) => self.unless_done(Verb::DemoteCluster.with(host, port)),
            Goal::ChangeMode(mode) => self.change_mode(*mode),
            Goal::Pause => self.unless_done(Verb::Pause.on("")),
            Goal::Resume => self.unless_done(Verb::Resume.on("")),
            Goal::Recover(lost) => self.recover(lost),
            Goal::StopCluster => self.stop_cluster(),
            Goal::StartCluster { leader, .. } => self.start_cluster(leader.as_deref()),
            Goal::ChangePassword(role) => self.change_password(*role),
            Goal::RenewCertificates => self.renew_certificates(),
            Goal::ChangeAuthority => self.change_authority(),
            Goal::MoveDcs(section) => self.move_dcs(section.into()),
            // These are not simulated.
            Goal::Restore(_) | Goal::UpgradeMajor(_) => Ok(()),
            Goal::Continue { actions, .. } => {
                self.need_fitting_versions(actions)?;
                self.take_all(actions.iter().cloned())
            }
        }
    }

    /// Maintenance begins with a cluster that works and is about to do nothing.
    fn need_calm(&self, goal: &Goal) -> Planned {
        let need = |condition: Condition, obstacle| self.unmet(&condition).map_or(Ok(()), |_| Err(obstacle));
        need(Aspect::Dcs.is("", "healthy"), Obstacle::FailingDcs)?;
        need(Aspect::Request.is("", "none"), Obstacle::PendingRequest)?;
        if let Some(name) = self.in_order(|node| node.runs() && node.upkeep.has_scheduled_restart).pop() {
            return Err(Obstacle::ScheduledRestart(name));
        }
        if !matches!(goal, Goal::Dcs | Goal::Restart(_) | Goal::ChangeMode(_)) {
            need(Aspect::Pause.is("", "off"), Obstacle::Paused)?;
        }
        self.need_working_leader()
    }

    pub(super) fn need_working_leader(&self) -> Planned {
        let works = self.always(|course| course.serves() && course.leader().is_some_and(|leader| course.is_up(leader)));
        if works { Ok(()) } else { Err(Obstacle::Trouble) }
    }

    /// A copy takes seconds in the simulation and can take hours on real servers, so commits must not wait for it.
    fn need_other_standby(&self, name: &str) -> Planned {
        let is_strict_standby = self.usual().config().synchronous_mode_strict && self.leader() != name;
        if !is_strict_standby || !self.always(Simulation::serves) {
            return Ok(());
        }
        match self.clone().take(Verb::Stop.on(name)) {
            Err(Obstacle::Fails { mishap: Mishap::StopsWrites, .. }) => Err(Obstacle::OnlyStandby(name.to_owned())),
            _ => Ok(()),
        }
    }

    pub(super) fn take_all(&mut self, actions: impl IntoIterator<Item = Action>) -> Planned {
        actions.into_iter().try_for_each(|action| self.take(action))
    }

    pub(super) fn unless_done(&mut self, action: Action) -> Planned {
        if action.aims().iter().all(|aim| self.unmet(aim).is_none()) { Ok(()) } else { self.take(action) }
    }

    /// The first way, else the second; what stands in the way of the first counts.
    pub(crate) fn either(
        &mut self,
        first: impl FnOnce(&mut Self) -> Planned,
        second: impl FnOnce(&mut Self) -> Planned,
    ) -> Planned {
        let before = self.clone();
        first(self).or_else(|obstacle| {
            *self = before;
            second(self).map_err(|_| obstacle)
        })
    }

    pub(crate) fn while_paused(&mut self, actions: Vec<Action>) -> Planned {
        self.take_all([Verb::Pause.on("")].into_iter().chain(actions).chain([Verb::Resume.on("")]))
    }

    pub(super) fn leader(&self) -> String {
        Aspect::Leader.of(self.usual(), "")
    }

    /// Those that are down first, then replicas for which no commit waits, the leader last.
    pub(crate) fn in_order(&self, is_meant: impl Fn(&Node) -> bool) -> Vec<String> {
        let (usual, leader) = (self.usual(), self.leader());
        let mut nodes: Vec<&Node> = usual.nodes().iter().filter(|node| is_meant(node)).collect();
        nodes.sort_by_key(|node| (node.name == leader, node.runs(), usual.cluster().sync.is_standby(&node.name)));
        nodes.into_iter().map(|node| node.name.clone()).collect()
    }

    /// Stops one member after another, and does this, which starts it again.
    pub(crate) fn roll(&mut self, is_meant: impl Fn(&Node) -> bool, verb: Verb, value: &str) -> Planned {
        self.in_order(is_meant)
            .iter()
            .try_for_each(|name| self.stop(name).and_then(|()| self.take(verb.with(name, value))))
    }

    fn reboot(&mut self, is_meant: impl Fn(&Node) -> bool) -> Planned {
        let nodes = self.usual().nodes();
        for node in nodes.iter().filter(|node| is_meant(node) && node.upkeep.host.is_some()) {
            if let Some(other) =
                nodes.iter().find(|it| it.name != node.name && it.runs() && it.upkeep.host == node.upkeep.host)
            {
                return Err(Obstacle::SharedHost { rebooted: node.name.clone(), other: other.name.clone() });
            }
        }
        self.roll(is_meant, Verb::Reboot, "")
    }

    fn stop(&mut self, name: &str) -> Planned {
        if self.leader() == name {
            self.step_down()?;
        }
        self.unless_done(Verb::Stop.on(name))
    }

    /// A switchover to any member that is fit to lead.
    fn step_down(&mut self) -> Planned {
        let leader = self.leader();
        let others = self.in_order(|node| node.name != leader);
        let has_bad_candidate = others.iter().any(|other| self.unfit(other).is_some());
        if has_bad_candidate { self.switch_site(&others) } else { self.hand_over(None) }
    }

    /// A switchover restarts the leader, and with that applies its pending parameters. A replica has to show first that they work.
    fn need_tried_parameters(&self) -> Planned {
        let is_untried = self.usual().nodes().iter().all(|node| !node.runs() || node.upkeep.pending_restart.is_some());
        let replica = self.in_order(|node| is_untried && node.runs() && node.name != self.leader()).into_iter().next();
        replica.map_or(Ok(()), |name| Err(Obstacle::UntriedParameters(name)))
    }

    fn need_no_lag(&self) -> Planned {
        match self.usual().nodes().iter().find(|node| node.lags()) {
            None => Ok(()),
            Some(node) if node.lag_bytes == 0 => Err(Obstacle::ReplayPaused(node.name.clone())),
            Some(node) => Err(Obstacle::Lags { member: node.name.clone(), bytes: node.lag_bytes }),
        }
    }

    /// A switchover to the best of these members, or of all.
    fn hand_over(&mut self, among: Option<&[String]>) -> Planned {
        self.need_no_lag()?;
        self.need_tried_parameters()?;
        let (usual, leader) = (self.usual(), self.leader());
        let replicas =
            usual.nodes().iter().enumerate().filter(|(index, node)| usual.is_up(*index) && node.name != leader);
        let mut able: Vec<&Node> = replicas.map(|(_, node)| node).filter(|node| !node.tags.nofailover()).collect();
        // Which of several replicas has become the synchronous one in the steps before is up to chance.
        let is_open = Mode::of(usual.config()) == Mode::Synchronous && 2 < able.len() && !self.steps.is_empty();
        able.retain(|node| among.is_none_or(|among| among.contains(&node.name)));
        let leader_site = usual.index(&leader).and_then(|index| usual.nodes()[index].site.as_ref());
        able.sort_by_key(|node| {
            let is_standby = usual.cluster().sync.is_standby(&node.name);
            let has_replayed = node.upkeep.replay_backlog_bytes <= SMALL_BACKLOG_BYTES;
            let (problems, notes) = self.flaws.get(&node.name).copied().unwrap_or_default();
            Reverse((
                is_standby,
                has_replayed,
                Reverse(problems),
                // Patroni's leader race, too, prefers the leader's site to a higher priority.
                leader_site.is_some() && node.site.as_ref() == leader_site,
                node.tags.failover_priority(),
                node.release,
                Reverse(notes),
            ))
        });
        let mut names: Vec<&str> = able.iter().map(|node| node.name.as_str()).collect();
        if among.is_none() && !names.is_empty() {
            names.insert(if is_open { 0 } else { names.len() }, "");
        }
        let switchovers: Vec<Action> = names.into_iter().map(|name| Verb::Switchover.with(&leader, name)).collect();
        let mut first = None;
        for switchover in switchovers {
            let Err(obstacle) = self.take(switchover) else { return Ok(()) };
            first.get_or_insert(obstacle);
        }
        Err(first.unwrap_or(Obstacle::NoCandidate(leader)))
    }

    /// If only a synchronous standby can take over, and none is there, all but one member there decline for the time.
    fn switch_site(&mut self, members: &[String]) -> Planned {
        let leader = self.leader();
        if members.contains(&leader) {
            return Ok(());
        }
        let could_be_chosen = |node: &Node| node.runs() && node.name != leader && !node.tags.nosync(node.behaviours);
        let chosen = self
            .in_order(|node| could_be_chosen(node) && !node.tags.nofailover() && members.contains(&node.name))
            .into_iter()
            .rfind(|name| self.unfit(name).is_none());
        let others = self.in_order(|node| could_be_chosen(node) && Some(&node.name) != chosen.as_ref());
        self.either(
            |it| it.hand_over(Some(members)),
            |it| {
                it.take_all(others.iter().map(|name| Verb::NoSync.with(name, true)))?;
                it.hand_over(Some(chosen.as_slice()))?;
                it.take_all(others.iter().map(|name| Verb::NoSync.with(name, false)))
            },
        )
    }

    /// A standby needs some parameters at least as large as its primary has them: what grows is restarted there first, what shrinks last.
    pub(super) fn restart(&mut self, names: &[String]) -> Planned {
        let is_meant =
            |node: &Node| names.contains(&node.name) || names.is_empty() && node.upkeep.pending_restart.is_some();
        let (mut standbys, leader) = (self.in_order(is_meant), self.leader());
        let primary = standbys.pop_if(|last| *last == leader).map(|name| Verb::Restart.on(&name));
        let pending = self
            .usual()
            .nodes()
            .iter()
            .find(|node| node.name == leader)
            .and_then(|it| it.upkeep.pending_restart.clone());
        let may = |shrink: bool| {
            let limits = |(name, shrinks): &(String, bool)| {
                *shrinks == shrink && NOT_BELOW_THE_PRIMARYS.iter().any(|it| it.0 == name)
            };
            pending.as_ref().is_some_and(|changes| changes.is_empty() || changes.iter().any(limits))
        };
        let each = |verb: Verb| standbys.iter().map(move |name| verb.on(name));
        if primary.is_some() {
            self.need_no_lag()?;
            // A standby that still has the smaller value would stop its replay.
            let left_out =
                self.in_order(|node| may(false) && !is_meant(node) && node.upkeep.pending_restart.is_some()).pop();
            left_out.map_or(Ok(()), |name| Err(Obstacle::StandbyLeftOut(name)))?;
        }
        match (may(false), may(true), primary) {
            (_, false, primary) => self.take_all(each(Verb::Restart).chain(primary)),
            (_, true, None) => self.take_all(each(Verb::RestartFirst)),
            (false, true, primary) => self.take_all(primary.into_iter().chain(each(Verb::Restart))),
            (true, true, primary) => {
                self.take_all(each(Verb::RestartFirst).chain(primary).chain(each(Verb::RestartAgain)))
            }
        }
    }

    fn change_mode(&mut self, mode: Mode) -> Planned {
        match self.in_order(|node| mode == Mode::Quorum && !node.behaviours.has(Behaviour::QuorumCommit)).pop() {
            Some(name) => Err(Obstacle::NoQuorumMode(name)),
            None => self.unless_done(Verb::Set.with("synchronous_mode", mode.name())),
        }
    }

    /// Patroni's leader race ignores timelines. If a member on an old one could win it, a manual failover has to come first.
    fn recover(&mut self, lost: &[String]) -> Planned {
        let mut guided = self.clone();
        let unguided = self.recover_step_by_step(lost);
        let outdated = guided.on_old_timelines();
        let is_outdated =
            |course: &Simulation| course.leader().is_some_and(|it| outdated.contains(&course.nodes()[it].name));
        if has_leader(&guided) || self.always(|course| !is_outdated(course)) {
            return unguided;
        }
        if guided.fail_over_to_newest_timeline().and_then(|()| guided.recover_step_by_step(lost)).is_err() {
            return unguided;
        }
        *self = guided;
        Ok(())
    }

    /// A pause keeps the others from being promoted, so it ends last. Only then can Patroni rewind them.
    fn fail_over_to_newest_timeline(&mut self) -> Planned {
        let freed = self.barred_with_most_wal().map(|name| Verb::NoFailover.with(&name, false));
        if freed.is_some() {
            // The leader key can expire while the tag is removed.
            self.unless_done(Verb::Pause.on(""))?;
        }
        if self.usual().config().paused {
            self.wait_if_that_helps();
        }
        let failover = self.by_position(Node::runs).first().map(|name| Verb::Failover.on(name));
        self.take_all(freed.into_iter().chain(failover))?;
        self.unless_done(Verb::Resume.on(""))
    }

    fn wait_if_that_helps(&mut self) {
        let mut waited = self.clone();
        if waited.take(Verb::Wait.on("")).is_ok() && waited.state != self.state {
            *self = waited;
        }
    }

    /// The running members that lack the newest timeline of another one.
    fn on_old_timelines(&self) -> Vec<String> {
        let running = self.usual().nodes().iter().filter(|node| node.runs());
        let newest = running.map(|node| self.position(node).0).max();
        self.by_position(|node| node.runs() && Some(self.position(node).0) < newest)
    }

    /// From what loses nothing to what gives something up, each only if it is still needed.
    fn recover_step_by_step(&mut self, lost: &[String]) -> Planned {
        self.wait_if_that_helps();
        if self.usual().request().is_some() && self.usual().scheduled_at().is_none_or(|at| at < self.usual().now()) {
            self.take(Verb::RemoveRequest.on(""))?;
        }
        let primaries = self.usual().nodes().iter().filter(|node| node.postgres == Postgres::Primary).count();
        let is_stopped = |node: &Node| !node.runs() && !lost.contains(&node.name);
        if !has_leader(self) || 1 < primaries || !self.in_order(is_stopped).is_empty() {
            self.unless_done(Verb::Resume.on(""))?;
        }
        let down = self.by_position(|node| node.patroni == Daemon::Down && !lost.contains(&node.name));
        self.take_all(down.iter().map(|name| Verb::Start.on(name)))?;
        if let Some(name) = self.barred_with_most_wal().filter(|_| !has_leader(self)) {
            self.take(Verb::NoFailover.with(&name, false))?;
        }
        for name in self.by_position(Node::runs) {
            if !has_leader(self) {
                // What is refused leaves the next member.
                let _ = self.take(Verb::Failover.on(&name));
            }
        }
        for name in self.in_order(|node| node.runs() && !lost.contains(&node.name)) {
            if has_leader(self) && self.unless_done(Verb::CatchUp.on(&name)).is_err() {
                self.either(|it| it.take_all([Verb::Examine.on(&name), Verb::Reinit.on(&name)]), |_| Ok(()))?;
            }
        }
        let works = |it: &Self| has_leader(it) && it.always(|course| course.serves() && course.is_steady());
        for change in self.concessions() {
            let mut changed = self.clone();
            if !works(self) && changed.take(change).is_ok() && works(&changed) {
                *self = changed;
            }
        }
        if has_leader(self) && self.always(Simulation::serves) { Ok(()) } else { Err(Obstacle::NoWayOut) }
    }

    /// The member with the tag `nofailover` whose WAL would be lost in a failover to any of the others.
    fn barred_with_most_wal(&self) -> Option<String> {
        let running = self.usual().nodes().iter().filter(|node| node.runs());
        let position = |node: &&Node| self.position(node);
        let allowed = running.clone().filter(|node| !node.tags.nofailover()).map(|node| position(&node)).max()?;
        running.filter(|node| allowed < position(node)).max_by_key(position).map(|node| node.name.clone())
    }

    /// The timeline comes first, because WAL beyond the end of an older one has been given up.
    fn position(&self, node: &Node) -> (i128, i128) {
        (self.usual().cluster().shared_timeline(self.usual().timeline_of(node)), node.lsn())
    }

    /// Those with the most WAL first.
    fn by_position(&self, is_meant: impl Fn(&Node) -> bool) -> Vec<String> {
        let sync = &self.usual().cluster().sync;
        let mut nodes: Vec<&Node> = self.usual().nodes().iter().filter(|node| is_meant(node)).collect();
        nodes.sort_by_key(|node| {
            let role = (sync.leader_matches(&node.name), sync.is_standby(&node.name));
            Reverse((self.position(node), role))
        });
        nodes.into_iter().map(|node| node.name.clone()).collect()
    }

    /// Other settings of synchronous replication, those first that give up least.
    fn concessions(&self) -> Vec<Action> {
        let (config, replicas) = (self.usual().config(), self.in_order(Node::runs).len().saturating_sub(1) as i128);
        let counts = [replicas, config.synchronous_node_count.saturating_sub(1), 1]
            .into_iter()
            .filter(|count| 0 < *count && *count != config.synchronous_node_count);
        let counts = counts.map(|count| Verb::Set.with("synchronous_node_count", count));
        let lenient = config.synchronous_mode_strict.then(|| Verb::Set.with("synchronous_mode_strict", false));
        let fallback = config.synchronous_cross_site.with_fallback();
        let fallback = fallback.map(|mode| Verb::Set.with("synchronous_cross_site", mode.name()));
        (fallback.into_iter())
            .chain(counts)
            .chain(lenient)
            .chain([Verb::Set.with("synchronous_mode", "off")])
            .filter(|_| config.synchronous_mode)
            .collect()
    }

    /// What may remove an obstacle, the smallest change first.
    pub fn remedies(&self) -> Vec<Action> {
        let usual = self.usual();
        let each = |verb: Verb, value: &str, is_meant: &dyn Fn(&Node) -> bool| {
            self.in_order(is_meant).iter().map(|name| verb.with(name, value)).collect::<Vec<_>>()
        };
        let request =
            usual.request().map(|key| if key.scheduled_at.is_some() { Verb::Flush } else { Verb::RemoveRequest });
        let of_cluster =
            request.into_iter().chain(usual.config().paused.then_some(Verb::Resume)).map(|verb| verb.on(""));
        let of_members = [
            each(Verb::CatchUp, "", &Node::lags),
            each(Verb::Start, "", &|node| node.patroni == Daemon::Down),
            each(Verb::Restart, "", &|node| node.upkeep.pending_restart.is_some() && node.name != self.leader()),
            each(Verb::NoFailover, "false", &|node| node.tags.nofailover()),
            each(Verb::NoSync, "false", &|node| node.tags.nosync(node.behaviours)),
        ];
        let spare = (2..).map(|number| format!("pg{number}")).find(|name| usual.index(name).is_none());
        of_cluster
            .chain(of_members.concat())
            .chain(self.concessions())
            .chain(spare.map(|name| Verb::Add.on(&name)))
            .collect()
    }
}
