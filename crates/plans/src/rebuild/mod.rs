//! A restore and a major upgrade. Both stop the cluster, replace the data of one member, reset the DCS, and rebuild the others.
//!
//! The simulation has no backups and no data directories, so these steps are not tried in it. `checks` tests what they need instead.

pub mod checks;
mod commands;
pub(crate) mod facts;
pub(crate) mod report;
pub mod request;
mod words;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::plan::action::{Action, LAST_LEADER, Verb, WHOLE_CLUSTER};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::step::{Step, Writes};
use crate::rebuild::facts::{Archiver, MemberLayout};
use crate::rebuild::request::TransferMode;
use crate::restore::target::RestoreTarget;

/// All that the steps of a restore or a major upgrade are made of. A saved plan keeps it, because a stopped cluster shows none of it.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Rebuild {
    /// The member that is restored or upgraded, and that leads afterwards.
    pub member: String,
    /// The member that led last.
    pub former_leader: Option<String>,
    /// Whether that member runs as the leader before the first step.
    pub is_running: bool,
    /// Whether the DCS has the dynamic configuration.
    pub has_configuration: bool,
    /// The paths of each member.
    pub members: BTreeMap<String, MemberLayout>,
    /// The members in the order in which they stop.
    pub order: Vec<String>,
    /// What makes the names of this plan's files unique.
    pub tag: String,
    /// What archives the WAL.
    pub archiver: Archiver,
    /// Whether replicas are made from a backup, so that a new one has to be taken first.
    pub copies_from_backup: bool,
    /// What is done to the member.
    pub work: RebuildWork,
}

/// What is done to the one member.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RebuildWork {
    /// A restore.
    Restore(Restore),
    /// A major upgrade.
    Upgrade(Upgrade),
}

/// The choices of a restore.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Restore {
    /// Where recovery ends.
    pub target: RestoreTarget,
    /// The label of the backup.
    pub backup: String,
    /// The number of its repository.
    pub repository: Option<u64>,
    /// The timeline that recovery follows. null: that of the backup.
    pub timeline: Option<u32>,
    /// The major version of PostgreSQL.
    pub major: Option<u8>,
    /// Whether no other member is known to have the present data, so that the member's own are copied first.
    pub copies_data: bool,
    /// Whether the former leader can archive its last WAL.
    pub archives_first: bool,
    /// The subscribers and standby clusters.
    pub followers: Vec<String>,
}

/// The choices of a major upgrade.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Upgrade {
    /// The major version that runs.
    pub old: u8,
    /// The new one.
    pub new: u8,
    /// How the data are transferred.
    pub mode: TransferMode,
    /// The directory of the new programs on each member.
    pub bin_dirs: BTreeMap<String, String>,
    /// The superuser that initdb has created.
    pub install_user: String,
    /// The options of initdb. null: they are not known.
    pub initdb: Option<Vec<String>>,
    /// The parameters that the new server needs during pg_upgrade.
    pub parameters: BTreeMap<String, String>,
    /// Whether a view or a privilege may refer to a system object that the new version lacks.
    pub uses_system_objects: bool,
    /// The files on the hosts that name a path that changes.
    pub files_to_edit: Vec<String>,
    /// The subscribers and standby clusters.
    pub followers: Vec<String>,
}

impl Rebuild {
    /// What has to hold before the first step.
    pub fn before(&self) -> Vec<Condition> {
        let leaders = self.former_leader.as_deref().into_iter().chain((!self.is_running).then_some("none"));
        vec![Aspect::Leader.is("", Vec::from_iter(leaders).join(","))]
    }

    /// The steps to the goal.
    pub fn steps(&self) -> Vec<Step> {
        let on_member = |verb: Verb| verb.on(&self.member);
        let stops = self.order.iter().map(|name| Verb::Stop.with(name, WHOLE_CLUSTER));
        let locks = self.others().map(|name| Verb::LockData.on(name));
        let mut actions = Vec::new();
        match &self.work {
            RebuildWork::Restore(restore) => {
                let mut archive = self.former_leader.as_ref().filter(|_| restore.archives_first);
                actions.push(on_member(Verb::CheckBackup));
                actions.extend(archive.take_if(|_| self.is_running).map(|name| Verb::ArchiveWal.on(name)));
                actions.extend(stops.chain(archive.map(|name| Verb::ArchiveWal.on(name))).chain(locks));
                actions.extend(restore.copies_data.then(|| on_member(Verb::CopyData)));
                actions.push(Verb::RestoreBackup.with(&self.member, &restore.backup));
                actions.extend([Verb::Replay, Verb::Inspect, Verb::ShutDown].map(on_member));
            }
            RebuildWork::Upgrade(upgrade) => {
                actions.push(on_member(Verb::CheckUpgrade));
                actions.extend(upgrade.uses_system_objects.then(|| on_member(Verb::TrySchema)));
                actions.extend(stops.chain(locks));
                actions.extend([on_member(Verb::UpgradeData), on_member(Verb::SwapData), Verb::Configure.on("")]);
            }
        }
        actions.extend([Verb::ResetDcs.on(""), Verb::Start.with(&self.member, WHOLE_CLUSTER)]);
        if matches!(self.work, RebuildWork::Upgrade(_)) {
            actions.extend(matches!(self.archiver, Archiver::PgBackRest(_)).then(|| on_member(Verb::UpgradeStanza)));
            actions.push(on_member(Verb::Analyze));
        }
        let mut backup = (self.archiver != Archiver::None).then(|| on_member(Verb::BackUp));
        actions.extend(backup.take_if(|_| self.copies_from_backup));
        for name in self.others() {
            actions.extend([Verb::Start.with(name, WHOLE_CLUSTER), Verb::Reinit.on(name)]);
        }
        actions.extend(backup);
        self.with_conditions(actions, self.before())
    }

    /// The index of the first step that cannot be rolled back, because clients write after it.
    pub fn point_of_no_return(&self) -> usize {
        self.steps().iter().position(|step| step.action.verb == Verb::Start).unwrap_or_default()
    }

    /// The index of the first step that changes a data directory.
    pub fn first_change_of_data(&self) -> usize {
        let changes_data = |step: &Step| {
            matches!(step.action.verb, Verb::LockData | Verb::CopyData | Verb::RestoreBackup | Verb::UpgradeData)
        };
        self.steps().iter().position(changes_data).unwrap_or_default()
    }

    /// The steps back before that one, while the leader may still run. They start the members that the plan has stopped.
    pub fn restart(&self) -> Vec<Step> {
        let starts = if self.is_running { self.starts_with_old_data() } else { Vec::new() };
        self.with_conditions(starts, self.before_restart())
    }

    /// What has to hold before those steps.
    pub fn before_restart(&self) -> Vec<Condition> {
        let leaders = self.former_leader.as_deref().into_iter().chain(["none"]);
        vec![Aspect::Leader.is("", Vec::from_iter(leaders).join(","))]
    }

    /// The former leader starts first, because only it is sure to have every commit.
    fn starts_with_old_data(&self) -> Vec<Action> {
        let Some(leader) = &self.former_leader else { return Vec::new() };
        let replicas = self.order.iter().filter(|name| *name != leader);
        let mut starts = vec![Verb::Start.with(leader, LAST_LEADER)];
        starts.extend(replicas.map(|name| Verb::Start.with(name, WHOLE_CLUSTER)));
        starts
    }

    /// The steps back to the old data. They fit at any time from the stop of the leader up to the point of no return.
    pub fn rollback(&self) -> Vec<Step> {
        let revert =
            if matches!(self.work, RebuildWork::Restore(_)) { Verb::RevertRestore } else { Verb::RevertUpgrade };
        let mut actions = vec![Verb::Stop.with(&self.member, WHOLE_CLUSTER), revert.on(&self.member)];
        actions.extend(self.others().map(|name| Verb::UnlockData.on(name)));
        let has_lost_data = matches!(&self.work, RebuildWork::Restore(restore) if !restore.copies_data);
        if matches!(self.work, RebuildWork::Upgrade(_)) {
            actions.extend([Verb::Unconfigure.on(""), Verb::ResetDcs.on("")]);
        }
        if self.former_leader.is_some() {
            actions.extend(self.starts_with_old_data());
            actions.extend(has_lost_data.then(|| Verb::Reinit.on(&self.member)));
        }
        self.with_conditions(actions, vec![Aspect::Leader.is("", "none")])
    }

    /// The members that are rebuilt. The former leader is the last, because it has all of the old data.
    pub fn others(&self) -> impl Iterator<Item = &String> {
        self.order.iter().filter(|name| **name != self.member)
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
            let has_leader = state.iter().any(|it| it.aspect == Aspect::Leader && !it.values.ends_with("none"));
            steps.push(Step {
                host: self.members.get(&action.subject).and_then(|layout| layout.host.clone()),
                awaited,
                after: state.clone(),
                writes: if has_leader { Writes::Unknown } else { Writes::Stopped },
                ..Step::of(action.clone())
            });
        }
        steps
    }

    /// What to wait for after an action between these others.
    fn aims(&self, action: &Action, earlier: &[Action], later: &[Action]) -> Vec<Condition> {
        let name = action.subject.as_str();
        let is_later =
            |verb: Verb| later.iter().any(|it| it.verb == verb && (verb == Verb::Stop || it.subject == name));
        let mut aims = action.aims();
        match action.verb {
            Verb::Stop if !is_later(Verb::Stop) => aims.push(Aspect::Leader.is("", "none")),
            // A member whose data are locked only has a key.
            Verb::Start if is_later(Verb::Reinit) => {}
            Verb::Start => {
                aims = vec![Aspect::State.is(name, "up")];
                let is_back = action.value == LAST_LEADER;
                let leads = earlier.iter().all(|it| it.verb != Verb::Start);
                aims.extend(leads.then(|| Aspect::Leader.is("", name)));
                if let (RebuildWork::Upgrade(upgrade), true) = (&self.work, leads) {
                    aims.push(Aspect::Postgres.is(name, if is_back { upgrade.old } else { upgrade.new }));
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
