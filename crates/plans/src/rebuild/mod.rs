//! A restore and a major upgrade. Both are rehearsed on a copy while the cluster serves. Their cutover stops the cluster, replaces
//! the data of one member, resets the DCS, and rebuilds the others.
//!
//! The simulation has no backups and no data directories, so these steps are not tried in it. `checks` names the blockers that
//! show days ahead, and the rehearsal meets the rest.

pub mod checks;
pub(crate) mod commands;
pub(crate) mod facts;
mod library;
pub(crate) mod phases;
pub(crate) mod report;
pub mod request;
pub(crate) mod saved;
pub(crate) mod steps;
mod words;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::rebuild::facts::{Archiver, MemberLayout};
use crate::rebuild::request::TransferMode;
use crate::rebuild::saved::SavedSteps;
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
    /// Whether commits wait until a replica has been rebuilt.
    #[serde(default)]
    pub is_strict: bool,
    /// The numbers of pgBackRest's repositories after the first, which the new backup does not reach.
    #[serde(default)]
    pub other_repositories: Vec<u64>,
    /// What is done to the member.
    pub work: RebuildWork,
    /// The steps, if the plan was read from a file.
    #[serde(skip)]
    pub saved: Option<SavedSteps>,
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
#[serde(default)]
pub(crate) struct Restore {
    /// Where the backup is restored.
    pub place: RestorePlace,
    /// Where recovery ends.
    pub target: RestoreTarget,
    /// The label of the backup.
    pub backup: String,
    /// The number of its repository.
    pub repository: Option<u64>,
    /// The timeline that recovery follows. null: that of the backup.
    pub timeline: Option<u32>,
    /// The number of the timeline on which recovery ends.
    pub last_timeline: Option<u32>,
    /// The timeline of the leader before the first step.
    pub present_timeline: Option<u32>,
    /// The major version of PostgreSQL.
    pub major: Option<u8>,
    /// The size of the restored data.
    pub bytes: Option<u64>,
    /// Whether the user has accepted pages that failed their checksums.
    pub accepts_damage: bool,
    /// Whether the backup is from before a major upgrade, so that the stanza has to go back to its version.
    pub is_of_earlier_version: bool,
    /// Whether no other member is known to have the present data, so that the member's own are set aside first.
    pub copies_data: bool,
    /// Whether the former leader can keep its data beside its new ones.
    pub leader_has_room: bool,
    /// The roles that Patroni logs in with.
    pub patroni_roles: Vec<String>,
    /// Whether the cluster subscribes to another one.
    pub is_subscriber: bool,
    /// Whether the former leader can archive its last WAL.
    pub archives_first: bool,
    /// The subscribers and standby clusters.
    pub followers: Vec<String>,
}

/// Where a backup is restored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RestorePlace {
    /// Into a copy beside the data of a running member.
    Beside,
    /// Over a member's data, because the cluster is down.
    #[default]
    ClusterIsDown,
    /// Over a member's data, because it cannot hold a copy.
    NoPlaceForCopy,
}

/// The choices of a major upgrade.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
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
    /// The parameters that Patroni sets now, and leaves out for the new version.
    pub dropped_parameters: Vec<String>,
    /// Whether the cluster has subscriptions whose state pg_upgrade does not keep.
    pub loses_subscriptions: bool,
    /// Whether a database has an extension, or that is not known.
    pub has_extensions: bool,
    /// The other files on the hosts that name a path that changes. The script does not edit them.
    pub files_to_edit: Vec<String>,
    /// The subscribers and standby clusters.
    pub followers: Vec<String>,
}

impl Rebuild {
    /// What the names of this plan's files end with.
    pub fn name(&self) -> String {
        let kind = if matches!(self.work, RebuildWork::Restore(_)) { "restore" } else { "upgrade" };
        format!("{kind}-{}", self.tag)
    }

    /// The members that are rebuilt. The former leader is the last, because it has all of the old data.
    pub fn others(&self) -> impl Iterator<Item = &String> {
        self.order.iter().filter(|name| **name != self.member)
    }

    /// The former leader, unless it is the member that is restored or upgraded.
    pub fn other_leader(&self) -> Option<&String> {
        self.former_leader.as_ref().filter(|name| **name != self.member)
    }

    /// The WAL directories that would be unused after the plan, each with the members that have it.
    pub fn unkept_wal_dirs(&self) -> BTreeMap<&str, Vec<String>> {
        let mut directories = BTreeMap::<_, Vec<String>>::new();
        for name in self.others() {
            if let Some(path) = self.members.get(name).and_then(|layout| layout.unkept_wal_dir.as_deref()) {
                directories.entry(path).or_default().push(name.clone());
            }
        }
        directories
    }

    /// The choices of the restore, if it is one.
    pub fn restore(&self) -> Option<&Restore> {
        if let RebuildWork::Restore(restore) = &self.work { Some(restore) } else { None }
    }
}

impl Restore {
    /// Whether the backup is restored into a copy, while the cluster serves.
    pub fn is_beside(&self) -> bool {
        self.place == RestorePlace::Beside
    }

    /// The value of `recovery_target_timeline`. Before 12, the backup's own timeline is the default, and has no name.
    pub fn target_timeline(&self) -> Option<String> {
        let current = self.major.is_none_or(|major| 12 <= major).then(|| "current".to_owned());
        self.timeline.map(|number| number.to_string()).or(current)
    }
}

impl Upgrade {
    /// From 19 on, the same `max_locks_per_transaction` holds about half as many locks.
    pub fn shrinks_lock_table(&self) -> bool {
        self.old < 19 && 19 <= self.new
    }
}
