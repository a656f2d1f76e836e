//! The order of the steps of a restore or a major upgrade, and of their rollbacks.

use crate::plan::action::{Action, LAST_LEADER, Verb, WHOLE_CLUSTER};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::step::{Step, Writes};
use crate::rebuild::facts::Archiver;
use crate::rebuild::saved::SavedStep;
use crate::rebuild::{Rebuild, RebuildWork, Restore, Upgrade};
use crate::restore::target::RestoreTarget;

/// A way back to the state before the plan.
pub(crate) struct Rollback {
    /// What has to hold before its first step.
    pub before: Vec<Condition>,
    pub steps: Vec<Step>,
}

impl Rebuild {
    /// What has to hold before the first step.
    pub fn before(&self) -> Vec<Condition> {
        let leaders = self.former_leader.as_deref().into_iter().chain((!self.is_running).then_some("none"));
        vec![Aspect::Leader.is("", Vec::from_iter(leaders).join(","))]
    }

    /// The steps to the goal.
    pub fn steps(&self) -> Vec<Step> {
        self.with_conditions(self.actions(), self.before())
    }

    /// The index of the first step after the rehearsal. It is 0 if there is no rehearsal.
    pub fn cutover(&self) -> usize {
        let is_beside = self.restore().is_some_and(Restore::is_beside);
        let is_rehearsal = |action: &&Action| match action.verb {
            Verb::CheckBackup | Verb::ArchiveWal | Verb::RestoreBackup | Verb::Replay => is_beside,
            verb => {
                matches!(verb, Verb::CheckUpgrade | Verb::RehearseUpgrade | Verb::TryConfiguration | Verb::TrySchema)
            }
        };
        self.actions().iter().take_while(is_rehearsal).count()
    }

    /// The index of the first step that cannot be rolled back, because clients write after it. The rest of a plan can lack it.
    pub fn point_of_no_return(&self) -> Option<usize> {
        self.actions().iter().position(|action| action.verb == Verb::Start && action.subject == self.member)
    }

    /// The shorter ways back, each with the index of the first step that it does not undo.
    pub fn early_rollbacks(&self) -> Vec<(usize, Rollback)> {
        let actions = self.actions();
        let first = |verbs: &[Verb]| actions.iter().position(|action| verbs.contains(&action.verb));
        let first_stop = first(&[Verb::Stop]).unwrap_or_default();
        let changes = [Verb::LockData, Verb::SetAside, Verb::Promote, Verb::RestoreBackup, Verb::UpgradeData];
        let first_change = actions.iter().skip(first_stop).position(|action| changes.contains(&action.verb));
        let discard = Verb::Discard.on(&self.member);
        let mut starts = if self.is_running { self.starts_with_old_data() } else { Vec::new() };
        starts.push(discard.clone());
        vec![
            (first_stop, self.rollback_of(vec![discard], Vec::new())),
            (first_stop + first_change.unwrap_or_default(), self.rollback_of(starts, vec![self.leader_may_run()])),
        ]
    }

    /// The way back to the old data. It fits at any time from the first change of data up to the point of no return.
    pub fn rollback(&self) -> Rollback {
        let before = if self.swaps_while_leader_runs() {
            vec![self.leader_may_run(), Aspect::State.is(&self.member, "down")]
        } else {
            vec![Aspect::Leader.is("", "none")]
        };
        let actions = match &self.saved {
            Some(saved) => saved_actions(&saved.rollback),
            None => self.rollback_actions(),
        };
        self.rollback_of(actions, before)
    }

    /// Whether the copy is put in place before the leader stops. Without a target, it needs the leader's last WAL first.
    fn swaps_while_leader_runs(&self) -> bool {
        let has_target = |restore: &Restore| restore.is_beside() && restore.target != RestoreTarget::Latest;
        self.restore().is_some_and(has_target) && self.other_leader().is_some()
    }

    fn leader_may_run(&self) -> Condition {
        let leaders = self.former_leader.as_deref().into_iter().chain(["none"]);
        Aspect::Leader.is("", Vec::from_iter(leaders).join(","))
    }

    fn actions(&self) -> Vec<Action> {
        if let Some(saved) = &self.saved {
            return saved_actions(&saved.forward);
        }
        let mut actions = match &self.work {
            RebuildWork::Restore(restore) if restore.is_beside() => self.restore_beside(restore),
            RebuildWork::Restore(restore) => self.restore_in_place(restore),
            RebuildWork::Upgrade(upgrade) => self.upgrade(upgrade),
        };
        actions.extend([Verb::ResetDcs.on(""), Verb::Start.with(&self.member, WHOLE_CLUSTER)]);
        actions.extend(self.after_start());
        actions
    }

    fn restore_beside(&self, restore: &Restore) -> Vec<Action> {
        let mut actions = vec![Verb::CheckBackup.on(&self.member)];
        actions.extend(self.archive_wal(restore));
        actions.extend([
            Verb::RestoreBackup.with(&self.member, &restore.backup),
            Verb::Replay.on(&self.member),
            Verb::CheckCutover.on(&self.member),
        ]);
        actions.extend(self.check_aside(restore));
        let swap = [Verb::Promote.on(&self.member), Verb::SwapData.on(&self.member)];
        let stops_late =
            |action: &Action| self.swaps_while_leader_runs() && self.other_leader() == Some(&action.subject);
        let (late, early): (Vec<_>, Vec<_>) = self.stops().chain(self.locks()).partition(stops_late);
        actions.extend(early.into_iter().chain(swap).chain(late));
        // If the leader has restarted since the promotion of the copy, it has taken the same number for its next timeline.
        let can_collide = self.swaps_while_leader_runs() && matches!(self.archiver, Archiver::PgBackRest(_));
        actions.extend(can_collide.then(|| Verb::CheckTimeline.on(&self.member)));
        actions
    }

    fn restore_in_place(&self, restore: &Restore) -> Vec<Action> {
        let mut actions = vec![Verb::CheckBackup.on(&self.member)];
        actions.extend(self.check_aside(restore));
        actions.extend(restore.copies_data.then(|| Verb::CheckAside.on(&self.member)));
        // A running leader archives by itself, and the files of a stopped one are pushed.
        if self.is_running {
            actions.extend(self.archive_wal(restore).into_iter().chain(self.stops()));
        } else {
            actions.extend(self.stops().chain(self.archive_wal(restore)));
        }
        actions.extend(self.locks());
        actions.extend(restore.copies_data.then(|| Verb::SetAside.on(&self.member)));
        actions.push(Verb::RestoreBackup.with(&self.member, &restore.backup));
        actions.extend([Verb::Replay, Verb::Inspect, Verb::Promote].map(|verb| verb.on(&self.member)));
        actions
    }

    fn archive_wal(&self, restore: &Restore) -> Option<Action> {
        self.former_leader.as_ref().filter(|_| restore.archives_first).map(|name| Verb::ArchiveWal.on(name))
    }

    fn check_aside(&self, restore: &Restore) -> Option<Action> {
        self.other_leader().filter(|_| restore.leader_has_room).map(|name| Verb::CheckAside.on(name))
    }

    fn upgrade(&self, upgrade: &Upgrade) -> Vec<Action> {
        let mut actions = vec![Verb::CheckUpgrade.on(&self.member), Verb::RehearseUpgrade.on(&self.member)];
        actions.extend(self.others().map(|name| Verb::TryConfiguration.on(name)));
        // A rehearsal takes time, in which clients can prepare a transaction or create a table.
        actions.push(Verb::CheckAgain.on(&self.member));
        actions.extend(self.stops().chain(self.locks()));
        actions.extend([Verb::UpgradeData.on(&self.member), Verb::SwapData.on(&self.member)]);
        actions.extend(self.edited_members().map(|name| Verb::EditPaths.on(name)));
        actions.extend(self.needs_manual_edits(upgrade).then(|| Verb::Configure.on("")));
        let checked = self.members.iter().filter(|(_, layout)| !layout.files.patroni.is_empty());
        actions.extend(checked.map(|(name, _)| Verb::CheckPaths.on(name)));
        actions
    }

    /// The members whose configuration the script edits.
    fn edited_members(&self) -> impl Iterator<Item = &String> {
        self.members.iter().filter(|(_, layout)| layout.files.editor.is_some()).map(|(name, _)| name)
    }

    /// Whether the user has to change something before the new version can start.
    pub fn needs_manual_edits(&self, upgrade: &Upgrade) -> bool {
        self.edited_members().count() < self.members.len()
            || upgrade.files_to_edit.iter().any(|file| is_read_at_start(file))
            || matches!(self.archiver, Archiver::WalG | Archiver::Other)
    }

    /// What follows the start of the new leader.
    fn after_start(&self) -> Vec<Action> {
        let is_upgrade = self.restore().is_none();
        let changes_version = is_upgrade || self.restore().is_some_and(|restore| restore.is_of_earlier_version);
        let mut actions = Vec::new();
        if changes_version && matches!(self.archiver, Archiver::PgBackRest(_)) {
            actions.push(Verb::UpgradeStanza.on(&self.member));
        }
        let mut analyze = is_upgrade.then(|| Verb::Analyze.on(&self.member));
        let mut backup = (self.archiver != Archiver::None).then(|| Verb::BackUp.on(&self.member));
        // In strict mode, the first replica is more urgent than statistics.
        actions.extend(analyze.take_if(|_| !self.is_strict));
        actions.extend(backup.take_if(|_| self.copies_from_backup));
        for name in self.others() {
            let start = Verb::Start.with(name, WHOLE_CLUSTER);
            match self.restore().filter(|_| self.other_leader() == Some(name)) {
                // Patroni fills an empty data directory by itself.
                Some(restore) if restore.leader_has_room => actions.extend([Verb::SetAside.on(name), start]),
                Some(_) => actions.extend([Verb::SaveData.on(name), start, Verb::Reinit.on(name)]),
                None => actions.extend([start, Verb::Reinit.on(name)]),
            }
            actions.extend(analyze.take());
        }
        actions.extend(analyze.into_iter().chain(backup));
        actions
    }

    fn stops(&self) -> impl Iterator<Item = Action> {
        self.order.iter().map(|name| Verb::Stop.with(name, WHOLE_CLUSTER))
    }

    fn locks(&self) -> impl Iterator<Item = Action> {
        self.others().map(|name| Verb::LockData.on(name))
    }

    fn rollback_actions(&self) -> Vec<Action> {
        let revert = if self.restore().is_some() { Verb::RevertRestore } else { Verb::RevertUpgrade };
        let mut actions = vec![Verb::Stop.with(&self.member, WHOLE_CLUSTER), revert.on(&self.member)];
        actions.extend(self.others().map(|name| Verb::UnlockData.on(name)));
        if let RebuildWork::Upgrade(upgrade) = &self.work {
            actions.extend(self.edited_members().map(|name| Verb::RevertPaths.on(name)));
            actions.extend(self.needs_manual_edits(upgrade).then(|| Verb::Unconfigure.on("")));
            actions.push(Verb::ResetDcs.on(""));
        }
        actions.extend(self.starts_with_old_data());
        let is_overwritten = self.restore().is_some_and(|restore| !restore.is_beside() && !restore.copies_data);
        actions.extend((is_overwritten && self.former_leader.is_some()).then(|| Verb::Reinit.on(&self.member)));
        actions.push(Verb::Discard.on(&self.member));
        actions
    }

    /// The former leader starts first, because only it is sure to have every commit.
    fn starts_with_old_data(&self) -> Vec<Action> {
        let Some(leader) = &self.former_leader else { return Vec::new() };
        let replicas = self.order.iter().filter(|name| *name != leader);
        let mut starts = vec![Verb::Start.with(leader, LAST_LEADER)];
        starts.extend(replicas.map(|name| Verb::Start.with(name, WHOLE_CLUSTER)));
        starts
    }

    fn rollback_of(&self, actions: Vec<Action>, before: Vec<Condition>) -> Rollback {
        Rollback { steps: self.with_conditions(actions, before.clone()), before }
    }

    fn with_conditions(&self, actions: Vec<Action>, mut state: Vec<Condition>) -> Vec<Step> {
        let mut steps = Vec::new();
        for (index, action) in actions.iter().enumerate() {
            let awaited = self.aims(action, &actions[..index], &actions[index + 1..]);
            let is_replaced = |known: &Condition| {
                let has_started = action.verb == Verb::Start && known.member == action.subject;
                has_started || awaited.iter().any(|it| (&it.member, it.aspect) == (&known.member, known.aspect))
            };
            state.retain(|known| !is_replaced(known));
            state.extend(awaited.iter().cloned());
            let lacks_leader = state.iter().any(|it| it.aspect == Aspect::Leader && it.values.ends_with("none"));
            steps.push(Step {
                host: self.members.get(&action.subject).and_then(|layout| layout.host.clone()),
                awaited,
                after: state.clone(),
                writes: if lacks_leader { Writes::Stopped } else { Writes::Unknown },
                ..Step::of(action.clone())
            });
        }
        steps
    }

    /// What to wait for after an action between these others.
    fn aims(&self, action: &Action, earlier: &[Action], later: &[Action]) -> Vec<Condition> {
        let name = action.subject.as_str();
        let is_rollback = later.iter().chain(earlier).chain([action]).any(|it| it.value == LAST_LEADER);
        let mut aims = action.aims();
        match action.verb {
            Verb::Stop if !is_rollback && self.order.last() == Some(&action.subject) => {
                aims.push(Aspect::Leader.is("", "none"));
            }
            // A member whose data are locked only has a key.
            Verb::Start if later.contains(&Verb::Reinit.on(name)) => {}
            Verb::Start => {
                aims = vec![Aspect::State.is(name, "up")];
                let leads = if is_rollback { action.value == LAST_LEADER } else { name == self.member };
                aims.extend(leads.then(|| Aspect::Leader.is("", name)));
                if leads && let RebuildWork::Upgrade(upgrade) = &self.work {
                    aims.push(Aspect::Postgres.is(name, if is_rollback { upgrade.old } else { upgrade.new }));
                }
            }
            _ => {}
        }
        if later.is_empty() && earlier.iter().chain([action]).any(|it| it.verb == Verb::Start) {
            aims.push(Aspect::Writes.is("", "yes"));
        }
        aims
    }
}

/// Whether a file that names an old path counts when Patroni starts. Those of cron and of the shell can wait.
pub(super) fn is_read_at_start(file: &str) -> bool {
    !file.starts_with("/etc/cron") && !file.ends_with("_profile")
}

fn saved_actions(steps: &[SavedStep]) -> Vec<Action> {
    steps.iter().map(|step| step.action.clone()).collect()
}
