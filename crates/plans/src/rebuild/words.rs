//! What to know at each step of a restore or a major upgrade.

use std::collections::BTreeSet;

use patrolint_answer::phrase::listed;
use patrolint_formats::postgres_layout::DataDirectories;
use patrolint_model::pod_owner::Operator;
use patrolint_model::syntax::shell::quoted;

use crate::plan::action::{Action, Verb};
use crate::plan::titles::{DATA_LOSS, DO, NOTE, PREPARE, RISK, THEN};
use crate::plan::words::restore_target;
use crate::rebuild::commands::{restore_options, work_folder};
use crate::rebuild::facts::Archiver;
use crate::rebuild::request::TransferMode;
use crate::rebuild::{Rebuild, RebuildWork, Restore, Upgrade};
use crate::restore::target::RestoreTarget;

/// A sentence behind its title.
pub(crate) type Note = (&'static str, String);

/// What to know before the commands of a step.
pub(crate) fn notes(rebuild: &Rebuild, action: &Action) -> Vec<Note> {
    let (member, is_first) = (&action.subject, rebuild.order.first() == Some(&action.subject));
    let own = match &rebuild.work {
        RebuildWork::Restore(restore) => of_restore(rebuild, restore, action),
        RebuildWork::Upgrade(upgrade) => of_upgrade(rebuild, upgrade, action),
    };
    let shared = match (action.verb, &rebuild.archiver) {
        (Verb::Stop, _) if is_first && rebuild.is_running => Some((PREPARE, "Stop the applications and the scheduled backups.".to_owned())),
        (Verb::ResetDcs, _) => Some((
            NOTE,
            "Patroni restores the dynamic configuration from patroni.dynamic.json in the data directory. The saved file is for comparison.".to_owned(),
        )),
        (Verb::Reinit, _) => Some((DATA_LOSS, format!("This deletes the old data of {member}."))),
        (Verb::BackUp, Archiver::PgBackRest(program)) if program.has_repository_host => {
            Some((DO, format!("On the repository host, run pgbackrest --stanza={} --type=full backup.", quoted(&program.stanza))))
        }
        (Verb::BackUp, Archiver::WalG) => Some((DO, format!("On {member}, run wal-g backup-push with the settings of archive_command."))),
        (Verb::BackUp, Archiver::Other) => Some((DO, "Use your backup tool.".to_owned())),
        _ => None,
    };
    shared.into_iter().chain(own).collect()
}

fn of_restore(rebuild: &Rebuild, restore: &Restore, Action { verb, subject, .. }: &Action) -> Vec<Note> {
    let work = work_folder(rebuild);
    let others =
        rebuild.others().filter(|name| rebuild.former_leader.as_ref() != Some(*name)).map(|it| format!(" --node {it}"));
    let leader = rebuild.former_leader.iter().map(|name| format!(" --leader {name}"));
    let again = format!("--candidate {subject}{}", String::from_iter(leader.chain(others)));
    let note = match verb {
        Verb::CheckBackup => (
            RISK,
            "The files in the repository were not read. If there is time, check them first with pgbackrest verify or wal-g wal-verify.".to_owned(),
        ),
        Verb::ArchiveWal if rebuild.is_running => (NOTE, "Its shutdown archives what it writes after this.".to_owned()),
        Verb::ArchiveWal => {
            (DATA_LOSS, format!("If {subject} has crashed, its last segment is incomplete. The commits in it are not archived."))
        }
        Verb::RestoreBackup if rebuild.archiver == Archiver::WalG => {
            let parameter = match restore.target {
                RestoreTarget::Time(_) => Some("recovery_target_time"),
                RestoreTarget::Lsn(_) => Some("recovery_target_lsn"),
                RestoreTarget::Name(_) => Some("recovery_target_name"),
                RestoreTarget::Latest => None,
            };
            let target = parameter.map(|name| format!("{name} = '{}', recovery_target_action = promote, ", restore.target));
            let timeline = restore.timeline.map_or_else(|| "current".to_owned(), |number| number.to_string());
            (DO, format!(
                "Empty the data directory of {subject}, and run wal-g backup-fetch with it and {}. Create recovery.signal there. In postgresql.auto.conf, set {}recovery_target_timeline = '{timeline}', and a restore_command with wal-g wal-fetch.",
                restore.backup,
                target.unwrap_or_default(),
            ))
        }
        Verb::RestoreBackup => (NOTE, match rebuild.former_leader.as_ref().filter(|_| !restore.copies_data) {
            Some(keeper) => format!("This overwrites the data of {subject}. {keeper} keeps the present data until it is rebuilt."),
            None => format!("This overwrites the data of {subject}, but not their copy."),
        }),
        Verb::Replay if restore.target != RestoreTarget::Latest => {
            (RISK, format!("If recovery does not find the target, or no commit after it, the server stops with an error. PostgreSQL 12 and older replay the whole archive instead. Then roll back, or plan again with another target and {again}."))
        }
        Verb::Inspect => {
            let login = rebuild.members.get(subject).and_then(|it| it.login.iter().skip_while(|word| *word != "-U").nth(1));
            let user = login.map(|name| format!(" -U {}", quoted(name))).unwrap_or_default();
            (DO, format!(
                "As postgres on {subject}, connect with psql -h {work} -p 5432{user}. No client can connect yet. If the data are not what you want, stop here, and roll back or plan again with another target and {again}."
            ))
        }
        Verb::Start if *subject == rebuild.member => {
            (RISK, "Roles have their passwords of that time again. If one of Patroni's has changed since, set it again.".to_owned())
        }
        Verb::BackUp => (RISK, "A new backup can expire old ones, and with them earlier targets.".to_owned()),
        _ => return Vec::new(),
    };
    vec![note]
}

fn of_upgrade(rebuild: &Rebuild, upgrade: &Upgrade, Action { verb, subject, .. }: &Action) -> Vec<Note> {
    match verb {
        Verb::CheckUpgrade => {
            vec![(NOTE, "The cluster keeps running, so you can do this days before the rest.".to_owned())]
        }
        Verb::TrySchema => vec![(
            NOTE,
            "pg_upgrade would fail on the same error, but only during the downtime. If the error is in CREATE EXTENSION, you can skip this step.".to_owned(),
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
        Verb::Analyze => {
            let file = format!("{}/update_extensions.sql", work_folder(rebuild));
            vec![(
                THEN,
                format!("If pg_upgrade has written {file}, run it with psql on {subject} once the replicas stream."),
            )]
        }
        _ => Vec::new(),
    }
}

/// What the user changes in files that patrolint does not own. Members with the same changes share a sentence.
fn edits(rebuild: &Rebuild, upgrade: &Upgrade) -> Vec<String> {
    let mut moves = false;
    let changes = Vec::from_iter(rebuild.members.iter().map(|(name, layout)| {
        let mut settings = vec![format!("bin_dir to {}", upgrade.bin_dirs.get(name).map_or("", String::as_str))];
        let paths = layout.directories.as_ref().map(|old| (old, old.upgraded(upgrade.old, upgrade.new)));
        if let Some((_, new)) = paths.filter(|(old, new)| *old != new) {
            settings.extend((new.config_dir != new.data_dir).then(|| format!("config_dir to {}", new.config_dir)));
            settings.push(format!("data_dir to {}", new.data_dir));
            moves = true;
        }
        (listed(&settings), name.clone())
    }));
    let distinct = BTreeSet::from_iter(changes.iter().map(|(settings, _)| settings));
    let mut edits = Vec::from_iter(distinct.into_iter().map(|settings| {
        let members = Vec::from_iter(changes.iter().filter(|it| it.0 == *settings).map(|it| it.1.clone()));
        format!("In the section postgresql of Patroni's configuration on {}, set {settings}.", listed(&members))
    }));
    if !upgrade.files_to_edit.is_empty() {
        edits.push(format!(
            "Replace the old paths in {}. After a change to a unit, run systemctl daemon-reload.",
            listed(&upgrade.files_to_edit)
        ));
    }
    match rebuild.archiver {
        Archiver::PgBackRest(_) if moves => edits.push("Give pgBackRest the new data directory as pg1-path, also on a repository host.".to_owned()),
        Archiver::WalG | Archiver::Other => edits.push(format!(
            "Give archive_command and restore_command a new, empty archive, because WAL names begin again. If they are in the dynamic configuration, edit patroni.dynamic.json in the new data directory of {}.",
            rebuild.member
        )),
        _ => {}
    }
    edits
}

/// What is left after the last step.
pub(crate) fn afterwards(rebuild: &Rebuild) -> Vec<String> {
    let old = rebuild.members.get(&rebuild.member).and_then(|layout| layout.directories.as_ref());
    let (followers, leftover) = match &rebuild.work {
        RebuildWork::Restore(restore) => (
            &restore.followers,
            old.filter(|_| restore.copies_data).map(|it| format!("{}.{}", it.data_dir, rebuild.tag)),
        ),
        RebuildWork::Upgrade(upgrade) => {
            let path = |old: &DataDirectories| match old.upgraded(upgrade.old, upgrade.new) == *old {
                true => format!("{}.{}", old.data_dir, upgrade.old),
                false => old.data_dir.clone(),
            };
            (&upgrade.followers, old.map(path))
        }
    };
    let named = if followers.is_empty() { String::new() } else { format!(" Start with {}.", listed(followers)) };
    let followers = match rebuild.work {
        RebuildWork::Restore(_) => {
            format!("Rebuild any subscribers and standby clusters, because they have the lost commits.{named}")
        }
        RebuildWork::Upgrade(_) => {
            format!("Rebuild any standby clusters, and check that subscribers have their slots.{named}")
        }
    };
    let leftover = leftover
        .map(|it| format!("Once the cluster has proved itself, delete the old data in {it} on {}.", rebuild.member));
    [followers].into_iter().chain(leftover).collect()
}

/// How an operator does it.
pub(crate) fn operators_way(operator: Operator, rebuild: &Rebuild) -> String {
    match (&rebuild.work, operator) {
        (RebuildWork::Restore(restore), Operator::Crunchy | Operator::Percona) => {
            let options = Vec::from_iter(
                restore_options(restore)
                    .into_iter()
                    .filter(|it| !it.starts_with("--target-action"))
                    .map(|it| quoted(&it)),
            );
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
            "Create a new postgresql resource with spec.clone, and this cluster's name and uid in it. Its timestamp takes only a time; the target is {}.",
            restore_target(&restore.target)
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
