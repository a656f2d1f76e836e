//! What to know at each step of a restore or a major upgrade.

use std::collections::BTreeSet;

use patrolint_answer::phrase::listed;
use patrolint_model::pod_owner::Operator;
use patrolint_model::syntax::shell::quoted;

use crate::plan::action::{Action, Verb};
use crate::plan::titles::{DATA_LOSS, DO, NOTE, PREPARE, RISK};
use crate::plan::words::restore_target;
use crate::rebuild::commands::work_folder;
use crate::rebuild::facts::{Archiver, PgBackRest};
use crate::rebuild::request::TransferMode;
use crate::rebuild::saved::Note;
use crate::rebuild::steps::is_read_at_start;
use crate::rebuild::{Rebuild, RebuildWork, Restore, Upgrade};
use crate::restore::target::RestoreTarget;

/// What to know before the commands of a step.
pub(crate) fn notes(rebuild: &Rebuild, action: &Action) -> Vec<Note> {
    let (member, is_first) = (&action.subject, rebuild.order.first() == Some(&action.subject));
    let own = match &rebuild.work {
        RebuildWork::Restore(restore) => Vec::from_iter(of_restore(rebuild, restore, action)),
        RebuildWork::Upgrade(upgrade) => of_upgrade(rebuild, upgrade, action),
    };
    let shared = match (action.verb, &rebuild.archiver) {
        (Verb::Stop, _) if is_first && rebuild.is_running => Some((PREPARE, "Stop the applications and the scheduled backups.".to_owned())),
        (Verb::ResetDcs, _) => Some((
            NOTE,
            "Patroni restores the dynamic configuration from patroni.dynamic.json in the data directory. The saved file is for comparison.".to_owned(),
        )),
        (Verb::Reinit, _) => Some((DATA_LOSS, format!("This deletes the old data of {member}."))),
        (Verb::BackUp, Archiver::PgBackRest(program)) if program.has_repository_host => Some((DO, on_repository_host(rebuild, program))),
        (Verb::BackUp, Archiver::WalG) => Some((DO, format!("On {member}, run wal-g backup-push with the settings of archive_command."))),
        (Verb::BackUp, Archiver::Other) => Some((DO, "Use your backup tool.".to_owned())),
        _ => None,
    };
    shared.into_iter().chain(own).collect()
}

fn on_repository_host(rebuild: &Rebuild, program: &PgBackRest) -> String {
    let new_path = match (&rebuild.work, rebuild.members.get(&rebuild.member)) {
        (RebuildWork::Upgrade(upgrade), Some(layout)) => layout.moved_directories(upgrade.old, upgrade.new),
        _ => None,
    };
    let edit = new_path.map(|it| {
        format!(" give pg1-path and the other members' paths their new value, such as {}. Then", it.data_dir)
    });
    let option = if rebuild.copies_from_backup { " --no-backup-standby" } else { "" };
    let command = format!("pgbackrest --stanza={} --type=full{option} backup", quoted(&program.stanza));
    format!("On the repository host,{} run {command}.", edit.unwrap_or_default())
}

/// A program of PostgreSQL with the options that lead it to the restored server, for the user postgres on its host.
pub(crate) fn on_copy(rebuild: &Rebuild, program: &str) -> String {
    let layout = rebuild.members.get(&rebuild.member).cloned().unwrap_or_default();
    let program = layout.bin_dir.map_or_else(|| program.to_owned(), |directory| format!("{directory}/{program}"));
    let user = layout.login.iter().skip_while(|word| *word != "-U").nth(1).map(|name| format!(" -U {}", quoted(name)));
    let socket = quoted(&format!("~postgres/{}", work_folder(rebuild, &rebuild.member)));
    format!("{} -h {socket} -p 5432{}", quoted(&program), user.unwrap_or_default())
}

fn of_restore(rebuild: &Rebuild, restore: &Restore, Action { verb, subject, .. }: &Action) -> Option<Note> {
    let work = format!("~/{}", quoted(&work_folder(rebuild, subject)));
    Some(match verb {
        Verb::ArchiveWal if rebuild.is_running => {
            (NOTE, "This commits one empty transaction, and switches to a new segment.".to_owned())
        }
        Verb::ArchiveWal => (
            DATA_LOSS,
            format!("If {subject} has crashed, its last segment is incomplete. The commits in it are not archived."),
        ),
        Verb::RestoreBackup if rebuild.archiver == Archiver::WalG => (DO, fetch_with_walg(rebuild, restore, &work)),
        Verb::RestoreBackup if restore.is_beside() => (
            NOTE,
            "The copy is deleted if a volume gets down to a tenth of its size, or to 10 GiB on a large one.".to_owned(),
        ),
        Verb::RestoreBackup if !restore.copies_data => (
            NOTE,
            format!("This overwrites the data of {subject}. {} keeps the present data.", rebuild.other_leader()?),
        ),
        Verb::Replay if restore.is_beside() => (
            NOTE,
            format!(
                "The copy stays paused. As postgres on {subject}, psql and pg_dump reach it with -h {work} -p 5432."
            ),
        ),
        Verb::Inspect => {
            let others = rebuild.others().filter(|name| rebuild.other_leader() != Some(*name));
            let leader = rebuild.former_leader.iter().map(|name| format!(" --leader {name}"));
            let members = String::from_iter(leader.chain(others.map(|name| format!(" --node {name}"))));
            let again = if restore.copies_data {
                "roll back, and plan again".to_owned()
            } else {
                format!("and roll back or plan again with another target and --candidate {subject}{members}")
            };
            (
                DO,
                format!(
                    "As postgres on {subject}, connect with psql -h {work} -p 5432. No client can connect yet. If the data are not what you want, stop here, {again}."
                ),
            )
        }
        Verb::Promote if rebuild.is_running => {
            (NOTE, "The roles of Patroni get today's passwords. All others have those of that time.".to_owned())
        }
        Verb::Promote => (
            RISK,
            "Roles have their passwords of that time again. If one of Patroni's has changed since, set it again."
                .to_owned(),
        ),
        Verb::SaveData => (
            DO,
            format!(
                "{subject} has the only copy of the present data, and cannot keep them beside new ones. Copy them to another host if you may need them, because the next steps delete them."
            ),
        ),
        Verb::BackUp => (RISK, "A new backup can expire old ones, and with them earlier targets.".to_owned()),
        _ => return None,
    })
}

fn fetch_with_walg(rebuild: &Rebuild, restore: &Restore, work: &str) -> String {
    let data = rebuild.members.get(&rebuild.member).cloned().unwrap_or_default().known_directories().data_dir;
    let (emptying, directory) = if restore.is_beside() {
        ("", format!("{data}.{}/new", rebuild.name()))
    } else {
        ("empty the data directory, and ", data)
    };
    format!(
        "As postgres on {}, {emptying}run wal-g backup-fetch {} {} with the settings of archive_command. Then write a script {work}/fetch that runs wal-g wal-fetch \"$1\" \"$2\" with the same settings.",
        rebuild.member,
        quoted(&directory),
        quoted(&restore.backup)
    )
}

fn of_upgrade(rebuild: &Rebuild, upgrade: &Upgrade, action: &Action) -> Vec<Note> {
    match action.verb {
        Verb::RehearseUpgrade => vec![(
            NOTE,
            "The copy has the default versions of the extensions, and no rows or slots. The step before has checked those."
                .to_owned(),
        )],
        Verb::UpgradeData if upgrade.mode == TransferMode::Link => {
            vec![(RISK, "Do not start the new server yourself. That changes the linked files, and prevents the rollback.".to_owned())]
        }
        Verb::Unconfigure => {
            let old = rebuild.members.iter().filter_map(|(name, it)| {
                let (bin_dir, directories) = (it.bin_dir.as_ref()?, it.directories.as_ref()?);
                Some((DO, format!("On {name}, the programs were in {bin_dir}, and the data in {}.", directories.data_dir)))
            });
            old.collect()
        }
        Verb::Configure => edits(rebuild, upgrade).into_iter().map(|text| (DO, text)).collect(),
        _ => Vec::new(),
    }
}

/// What the user changes in the files that the script does not edit. Members with the same changes share a sentence.
fn edits(rebuild: &Rebuild, upgrade: &Upgrade) -> Vec<String> {
    let unedited = rebuild.members.iter().filter(|(_, layout)| layout.files.editor.is_none());
    let changes = Vec::from_iter(unedited.map(|(name, layout)| {
        let mut settings = vec![format!("bin_dir to {}", upgrade.bin_dirs.get(name).map_or("", String::as_str))];
        let mut pgbackrest = "";
        if let Some(new) = layout.moved_directories(upgrade.old, upgrade.new) {
            settings.extend((new.config_dir != new.data_dir).then(|| format!("config_dir to {}", new.config_dir)));
            settings.push(format!("data_dir to {}", new.data_dir));
            if matches!(rebuild.archiver, Archiver::PgBackRest(_)) {
                pgbackrest = " Give pgBackRest the new data directory as pg1-path.";
            }
        }
        (format!("{}.{pgbackrest}", listed(&settings)), name.clone())
    }));
    let distinct = BTreeSet::from_iter(changes.iter().map(|(settings, _)| settings));
    let mut edits = Vec::from_iter(distinct.into_iter().map(|settings| {
        let members = Vec::from_iter(changes.iter().filter(|it| it.0 == *settings).map(|it| it.1.clone()));
        format!("In the section postgresql of Patroni's configuration on {}, set {settings}", listed(&members))
    }));
    if !edits.is_empty() {
        edits.push(
            "A variable such as PATRONI_POSTGRESQL_BIN_DIR overrides the file, so change it too if Patroni has one."
                .to_owned(),
        );
    }
    let files = Vec::from_iter(upgrade.files_to_edit.iter().filter(|file| is_read_at_start(file)).cloned());
    if !files.is_empty() {
        edits.push(format!(
            "Replace the old paths in {}. After a change to a unit, run systemctl daemon-reload.",
            listed(&files)
        ));
    }
    if matches!(rebuild.archiver, Archiver::WalG | Archiver::Other) {
        edits.push(format!(
            "Give archive_command and restore_command a new, empty archive, because WAL names begin again. If they are in the dynamic configuration, edit patroni.dynamic.json in the new data directory of {}.",
            rebuild.member
        ));
    }
    edits
}

/// What is left after the last step. No rehearsal shows these things.
pub(crate) fn afterwards(rebuild: &Rebuild) -> Vec<String> {
    let mut tasks = match &rebuild.work {
        RebuildWork::Restore(restore) => after_restore(rebuild, restore),
        RebuildWork::Upgrade(upgrade) => after_upgrade(rebuild, upgrade),
    };
    tasks.extend(rebuild.unkept_wal_dirs().into_iter().map(|(path, names)| {
        format!(
            "On {}, stop Patroni, move pg_wal back to {path}, and link it. Do that on one replica at a time.",
            listed(&names)
        )
    }));
    tasks.extend(rebuild.other_repositories.iter().map(|number| {
        format!("Take a full backup with --repo={number}, because the plan has taken one only in the first repository.")
    }));
    tasks
}

fn after_restore(rebuild: &Rebuild, restore: &Restore) -> Vec<String> {
    let mut tasks = Vec::new();
    if restore.is_subscriber {
        tasks.push(
            "Copy the tables of each subscription again, because its publisher does not resend the discarded changes."
                .to_owned(),
        );
    }
    tasks.push(format!(
        "Rebuild any subscribers and standby clusters, because they have the lost commits.{}",
        start_with(&restore.followers)
    ));
    let own = (restore.is_beside() || restore.copies_data).then_some(&rebuild.member);
    let keepers = own.into_iter().chain(rebuild.other_leader().filter(|_| restore.leader_has_room));
    let keepers = Vec::from_iter(keepers.cloned());
    if !keepers.is_empty() {
        tasks.push(format!(
            "When you no longer need the old data on {}, delete the folders whose names end with {}. They are beside or in the directories of the data, the WAL and the tablespaces.",
            listed(&keepers),
            rebuild.name()
        ));
    }
    tasks
}

fn after_upgrade(rebuild: &Rebuild, upgrade: &Upgrade) -> Vec<String> {
    let member = &rebuild.member;
    let mut tasks = Vec::new();
    if upgrade.has_extensions {
        let file = format!("~postgres/{}/update_extensions.sql", work_folder(rebuild, member));
        tasks.push(format!("Update the extensions. If pg_upgrade has written {file} on {member}, run it with psql."));
    }
    if upgrade.loses_subscriptions {
        tasks.push("Enable each subscription, and refresh its publication with copy_data = false.".to_owned());
    }
    if upgrade.shrinks_lock_table() {
        tasks.push("Double max_locks_per_transaction, if you have not done so, and restart the members.".to_owned());
    }
    tasks.push(format!(
        "Rebuild any standby clusters, and check that subscribers have their slots.{}",
        start_with(&upgrade.followers)
    ));
    let files = Vec::from_iter(upgrade.files_to_edit.iter().filter(|file| !is_read_at_start(file)).cloned());
    if !files.is_empty() {
        tasks.push(format!("Replace the old paths in {}.", listed(&files)));
    }
    if rebuild.members.values().any(|layout| layout.files.editor.is_some()) {
        tasks.push("If a tool such as Ansible writes the members' configuration, give it the new paths.".to_owned());
    }
    if let Some(layout) = rebuild.members.get(member) {
        let data = layout.known_directories().data_dir;
        let moves = layout.moved_directories(upgrade.old, upgrade.new).is_some();
        let old = if moves { data } else { format!("{data}.{}", upgrade.old) };
        tasks.push(format!("When you no longer need the old data on {member}, delete {old} and the folders PG_{}_* of its tablespaces.", upgrade.old));
    }
    tasks
}

fn start_with(followers: &[String]) -> String {
    if followers.is_empty() { String::new() } else { format!(" Start with {}.", listed(followers)) }
}

/// The options of `pgbackrest restore` that choose the backup and the target.
fn restore_options(restore: &Restore) -> Vec<String> {
    let kind = match restore.target {
        RestoreTarget::Time(_) => Some("time"),
        RestoreTarget::Lsn(_) => Some("lsn"),
        RestoreTarget::Name(_) => Some("name"),
        RestoreTarget::Latest => None,
    };
    let mut options = vec![format!("--set={}", restore.backup)];
    options
        .extend(kind.into_iter().flat_map(|kind| [format!("--type={kind}"), format!("--target={}", restore.target)]));
    options.extend(restore.target_timeline().map(|timeline| format!("--target-timeline={timeline}")));
    options
}

/// The target as the definition of Zalando's resource takes it.
fn clone_timestamp(target: &RestoreTarget) -> String {
    match target {
        RestoreTarget::Time(microseconds) => {
            let time = jiff::Timestamp::from_microsecond(*microseconds).unwrap_or_default();
            format!("Its timestamp is \"{}+00:00\".", time.strftime("%FT%T%.f"))
        }
        _ => format!("Its timestamp takes only a time, but the target is {}.", restore_target(target)),
    }
}

/// How an operator does it.
pub(crate) fn operators_way(operator: Operator, rebuild: &Rebuild) -> String {
    match (&rebuild.work, operator) {
        (RebuildWork::Restore(restore), Operator::Crunchy | Operator::Percona) => {
            let options = Vec::from_iter(restore_options(restore).iter().map(|it| quoted(it)));
            let options =
                format!("repoName repo{} and the options {}", restore.repository.unwrap_or(1), options.join(" "));
            match operator {
                Operator::Percona => {
                    format!("Create a PerconaPGRestore resource with {options}. It overwrites the data of all members.")
                }
                _ => format!(
                    "Enable spec.backups.pgbackrest.restore in the PostgresCluster resource, with {options}. Then set its annotation postgres-operator.crunchydata.com/pgbackrest-restore. This overwrites the data of all members; spec.dataSource in a new cluster does not."
                ),
            }
        }
        (RebuildWork::Restore(restore), Operator::Zalando) => format!(
            "Create a new postgresql resource with spec.clone, and this cluster's name and uid in it. {}",
            clone_timestamp(&restore.target)
        ),
        (RebuildWork::Upgrade(Upgrade { old, new, .. }), Operator::Crunchy) => format!(
            "Create a PGUpgrade resource from {old} to {new}. Name it in the cluster's annotation postgres-operator.crunchydata.com/allow-upgrade, and set spec.shutdown. When it has finished, set spec.postgresVersion and the image, and start the cluster."
        ),
        (RebuildWork::Upgrade(Upgrade { old, new, .. }), Operator::Percona) => {
            format!("Create a PerconaPGUpgrade resource with fromPostgresVersion {old} and toPostgresVersion {new}.")
        }
        (RebuildWork::Upgrade(upgrade), Operator::Zalando) => format!(
            "Set spec.postgresql.version to \"{}\" in the postgresql resource. The operator then upgrades in place, unless its major_version_upgrade_mode is off.",
            upgrade.new
        ),
    }
}
