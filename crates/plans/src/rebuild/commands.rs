//! The commands that the steps of a restore or a major upgrade run on a member's host, as the user postgres.
//!
//! Each step stops at its first failure, and can be run again. None deletes data that no other place has.

use patrolint_formats::postgres_layout::DataDirectories;
use patrolint_model::syntax::shell::quoted;

use crate::plan::action::{Action, Verb};
use crate::rebuild::facts::{Archiver, MemberLayout};
use crate::rebuild::request::TransferMode;
use crate::rebuild::{Rebuild, RebuildWork, Restore, Upgrade};
use crate::restore::target::RestoreTarget;
use crate::script::command::{escaped, identifier};

/// Without `pg_control`, Patroni neither starts nor rewinds a data directory, and takes no leader key. pg_upgrade uses the same name.
const LOCK: &str =
    r#"[ ! -e "$data/global/pg_control" ] || mv "$data/global/pg_control" "$data/global/pg_control.old""#;
const UNLOCK: &str = r#"[ -e "$data/global/pg_control" ] || [ ! -e "$data/global/pg_control.old" ] || mv "$data/global/pg_control.old" "$data/global/pg_control""#;
const NEED_STOPPED: &str = r#"if "$bin/pg_ctl" -D "$data" status; then false; fi"#;
const STOP: &str = r#"if "$bin/pg_ctl" -D "$data" status; then "$bin/pg_ctl" -D "$data" -t 3600 stop; fi"#;

/// Finds the files in a data directory that are the member's own: its configuration, its certificates, and Patroni's copy of `/config`.
const FIND_SETTINGS: &str = r#"find "$data/" -maxdepth 1 -regex '.*\.\(conf\|d\|json\|crt\|key\|pem\|crl\)'"#;

/// The WAL can be on a volume of its own, whose path need not be that of the member that was backed up.
const FIND_WAL: &str = r#"wal=$(readlink "$data/pg_wal" || true)"#;

const ENTER: &str = r#"install -d -m 700 "$work"; cd "$work""#;

/// pg_upgrade starts and stops both servers, so one of them can be left over if it was interrupted.
const STOP_NEW: &str =
    r#"if "$newbin/pg_ctl" -D "$new.new" status; then "$newbin/pg_ctl" -D "$new.new" -m immediate stop; fi"#;

/// A commit must not wait for a standby that is not there yet.
const ALONE: &str = "PGOPTIONS='-c synchronous_commit=local'";

/// The commands for one member.
struct HostCommands<'a> {
    rebuild: &'a Rebuild,
    member: &'a str,
    layout: &'a MemberLayout,
    directories: DataDirectories,
}

/// The lines for an action, after one that sets their variables. There are none if it is not run in this way.
pub(crate) fn of(rebuild: &Rebuild, action: &Action) -> Vec<String> {
    let Some(layout) = rebuild.members.get(&action.subject) else { return Vec::new() };
    let unknown = || DataDirectories { data_dir: "DATA_DIR".to_owned(), config_dir: "DATA_DIR".to_owned() };
    let directories = layout.directories.clone().unwrap_or_else(unknown);
    let host = HostCommands { rebuild, member: &action.subject, layout, directories };
    let lines = match (&rebuild.work, action.verb, &rebuild.archiver) {
        (_, Verb::BackUp, Archiver::PgBackRest(program)) if !program.has_repository_host => {
            vec![format!("{} --type=full backup", host.pgbackrest())]
        }
        (RebuildWork::Restore(restore), verb, _) => host.of_restore(restore, verb),
        (RebuildWork::Upgrade(upgrade), verb, _) => host.of_upgrade(upgrade, verb),
    };
    let is_used = |name: &str| lines.iter().any(|line| line.split('$').skip(1).any(|rest| variable(rest) == name));
    let variables = host.variables().into_iter().filter(|(name, _)| is_used(name));
    let variables = String::from_iter(variables.map(|(name, value)| format!(" {name}={value}")));
    let first = if variables.is_empty() { "( set -e".to_owned() } else { format!("( set -e;{variables}") };
    // With the subshell, pasted lines stop at a failure as the script does.
    if lines.len() < 2 && variables.is_empty() { lines } else { [vec![first], lines, vec![")".to_owned()]].concat() }
}

/// The folder of a plan's own files, in the home directory of postgres.
pub(crate) fn work_folder(rebuild: &Rebuild) -> String {
    let kind = if matches!(rebuild.work, RebuildWork::Restore(_)) { "restore" } else { "upgrade" };
    format!("~/{}", quoted(&format!("{kind}-{}", rebuild.tag)))
}

/// The name at the start of a text.
fn variable(text: &str) -> &str {
    text.split(|letter: char| !letter.is_ascii_alphabetic()).next().unwrap_or_default()
}

fn words(words: &[String]) -> String {
    words.iter().map(|word| format!(" {}", quoted(word))).collect()
}

fn owned<const N: usize>(lines: [&str; N]) -> Vec<String> {
    lines.map(str::to_owned).into()
}

impl HostCommands<'_> {
    fn variables(&self) -> Vec<(&'static str, String)> {
        let mut paths = vec![
            ("data", self.directories.data_dir.clone()),
            ("conf", self.directories.config_dir.clone()),
            ("bin", self.layout.bin_dir.clone().unwrap_or_else(|| "BIN_DIR".to_owned())),
        ];
        match &self.rebuild.work {
            RebuildWork::Restore(_) => {
                paths.push(("copy", format!("{}.{}", self.directories.data_dir, self.rebuild.tag)))
            }
            RebuildWork::Upgrade(upgrade) => {
                let new = self.directories.upgraded(upgrade.old, upgrade.new);
                let bin_dir = upgrade.bin_dirs.get(self.member).cloned().unwrap_or_default();
                paths.extend([("new", new.data_dir), ("newconf", new.config_dir), ("newbin", bin_dir)]);
            }
        }
        paths
            .into_iter()
            .map(|(name, path)| (name, quoted(&path)))
            .chain([("work", work_folder(self.rebuild))])
            .collect()
    }

    fn pgbackrest(&self) -> String {
        let Archiver::PgBackRest(program) = &self.rebuild.archiver else { return String::new() };
        format!("{} --stanza={}", words(&program.command).trim_start(), quoted(&program.stanza))
    }

    fn of_restore(&self, restore: &Restore, verb: Verb) -> Vec<String> {
        let pgbackrest = self.pgbackrest();
        let repository = restore.repository.map(|number| format!(" --repo={number}")).unwrap_or_default();
        match (verb, &self.rebuild.archiver) {
            (Verb::CheckBackup, archiver) => {
                let mut lines = owned([r#"install -d -m 700 "$work" "$work/settings""#]);
                // The restore writes the settings of recovery into these two.
                lines.push(format!(r#"[ ! -d "$data" ] || {FIND_SETTINGS} ! -name postgresql.auto.conf ! -name recovery.conf -exec cp -at "$work/settings" {{}} +"#));
                if let Archiver::PgBackRest(program) = archiver {
                    let folder = quoted(&format!("backup/{}/{}", program.stanza, restore.backup));
                    lines.push(format!("{pgbackrest}{repository} repo-ls {folder} | grep manifest"));
                }
                lines
            }
            // Recovery finds a time only at a later commit.
            (Verb::ArchiveWal, _) if self.rebuild.is_running => vec![
                format!(
                    r#"{ALONE} "$bin/psql" -X{} -d postgres -c 'SELECT txid_current()'"#,
                    words(&self.layout.login)
                ),
                format!("{pgbackrest} check"),
            ],
            (Verb::ArchiveWal, _) => vec![format!(
                r#"find "$data/pg_wal/archive_status" -name '*.ready' -printf '%f\n' | sort | while read -r file; do {pgbackrest} archive-push "$data/pg_wal/${{file%.ready}}"; done"#
            )],
            (Verb::LockData, _) => owned([NEED_STOPPED, LOCK]),
            (Verb::UnlockData, _) => owned([UNLOCK]),
            (Verb::CopyData, _) => owned([
                r#"if [ -d "$data" ] && [ ! -e "$copy" ]; then cp -aLT "$data" "$copy.part"; mv -T "$copy.part" "$copy"; fi"#,
            ]),
            (Verb::RestoreBackup, Archiver::PgBackRest(_)) => vec![
                STOP.to_owned(),
                FIND_WAL.to_owned(),
                format!(
                    r#"{pgbackrest}{repository} restore --pg1-path="$data" --delta --link-all ${{wal:+--link-map=pg_wal="$wal"}}{}"#,
                    words(&restore_options(restore))
                ),
            ],
            (Verb::Replay, _) => replay(restore),
            (Verb::ShutDown, _) => {
                let unpause = r#"[ ! -e "$data/patroni.dynamic.json" ] || sed -i 's/"pause": true/"pause": false/' "$data/patroni.dynamic.json""#;
                if self.rebuild.is_running { owned([STOP]) } else { owned([STOP, unpause]) }
            }
            (Verb::RevertRestore, _) => {
                // A start by Patroni writes postmaster.opts again. Clients may have written since then.
                let is_unused =
                    r#"[ ! -e "$work/recovery.log" ] || [ ! "$data/postmaster.opts" -nt "$work/recovery.log" ]"#;
                let swap = r#"if [ -d "$copy" ]; then [ ! -d "$data" ] || mv -T "$data" "$copy.restored"; mv -T "$copy" "$data"; fi"#;
                owned([is_unused, STOP, if restore.copies_data { swap } else { LOCK }])
            }
            _ => Vec::new(),
        }
    }

    fn of_upgrade(&self, upgrade: &Upgrade, verb: Verb) -> Vec<String> {
        let (old, new) = (upgrade.old, upgrade.new);
        let moves = self.directories.upgraded(old, new) != self.directories;
        let has_own_config_dir = self.directories.config_dir != self.directories.data_dir;
        let rename_paths = self.rename_paths(upgrade);
        let copy_config_dir = (moves && has_own_config_dir)
            .then(|| format!(r#"mkdir -p "$newconf"; cp -aT "$conf" "$newconf"; {rename_paths} "$newconf"/*.conf"#));
        let user = quoted(&upgrade.install_user);
        let options = upgrade.initdb.as_deref().map_or_else(|| " OPTIONS".to_owned(), words);
        let initdb = format!(
            r#"[ -d "$new.new" ] || "$newbin/initdb" -D "$new.new" -U {user}{options} ${{wal:+--waldir="${{wal%/}}_{new}"}}"#
        );
        let discard_new = format!(r#"rm -rf "$new.new"/pg_tblspc/*/PG_{new}_* "$new.new"/pg_wal/* "$new.new""#);
        match verb {
            Verb::CheckUpgrade => {
                let is_free = moves.then(|| r#"[ ! -e "$new" ] || rmdir "$new""#.to_owned());
                let lines = [
                    ENTER.to_owned(),
                    FIND_WAL.to_owned(),
                    initdb,
                    self.pg_upgrade(upgrade, "--check"),
                    "touch checked".to_owned(),
                ];
                is_free.into_iter().chain(lines).collect()
            }
            Verb::TrySchema => {
                let dump = format!(
                    r#""$newbin/pg_dumpall"{} --schema-only --no-tablespaces --no-subscriptions -f trial/schema.sql"#,
                    words(&self.layout.login)
                );
                let server = quoted(&server_options(upgrade));
                owned([
                    ENTER,
                    r#"trap '"$newbin/pg_ctl" -sD trial -m immediate stop; rm -rf trial' EXIT"#,
                    &format!(r#""$newbin/initdb" -N -D trial -U {user}{options} >/dev/null 2>&1"#),
                    &format!(
                        r#""$newbin/pg_ctl" -sD trial -l trial.log -o "-k '$work' -h '' -p 50433" -o {server} start"#
                    ),
                    &dump,
                    // initdb has created that role already. pg_dumpall also quotes a name that is a keyword.
                    &format!(
                        r#"grep -vxF -e {} -e {} trial/schema.sql | "$newbin/psql" -Xq -h "$work" -p 50433 -U {user} -d postgres -v ON_ERROR_STOP=1 >/dev/null"#,
                        quoted(&format!("CREATE ROLE {};", identifier(&upgrade.install_user))),
                        quoted(&format!("CREATE ROLE \"{}\";", upgrade.install_user))
                    ),
                ])
            }
            // Patroni's reinit also removes the old WAL directory and tablespaces, so a replica's data move to the new path first.
            Verb::LockData if moves => {
                let rename = r#"if [ -d "$data" ]; then mkdir -p "${new%/*}"; mv -T "$data" "$new"; fi"#;
                owned([NEED_STOPPED, LOCK, rename]).into_iter().chain(copy_config_dir).collect()
            }
            Verb::LockData => owned([NEED_STOPPED, LOCK]),
            Verb::UnlockData if moves => owned([r#"[ -d "$data" ] || mv -T "$new" "$data""#, UNLOCK]),
            Verb::UnlockData => owned([UNLOCK]),
            Verb::UpgradeData => vec![
                ENTER.to_owned(),
                "[ ! -e upgraded ] || exit 0".to_owned(),
                // pg_upgrade cannot go on where it was interrupted. Until it has ended, no server has changed a linked file.
                "if [ -e attempted ]; then".to_owned(),
                format!("    {STOP_NEW}"),
                format!("    {STOP}"),
                format!("    {UNLOCK}"),
                format!("    {discard_new}"),
                "fi".to_owned(),
                "touch attempted".to_owned(),
                FIND_WAL.to_owned(),
                initdb,
                self.pg_upgrade(upgrade, "--jobs 4"),
                // That script would delete the path of the old data, where the new ones may be by then.
                "rm -f delete_old_cluster.sh".to_owned(),
                r#"cp "$new.new/global/pg_control" upgraded"#.to_owned(),
            ],
            Verb::SwapData => {
                let aside = (!moves).then(|| format!(r#"mv -T "$data" "$data.{old}""#));
                let prepare = [
                    r#"test -e "$work/upgraded""#.to_owned(),
                    r#"[ -d "$new.new" ] || exit 0"#.to_owned(),
                    format!(r#"{FIND_SETTINGS} -exec cp -at "$new.new" {{}} +"#),
                    LOCK.to_owned(),
                ];
                let rename = moves.then(|| format!(r#"{rename_paths} "$new.new"/*.conf "$new.new"/*.json"#));
                let swap = aside.into_iter().chain(owned([r#"mv -T "$new.new" "$new""#]));
                prepare.into_iter().chain(rename).chain(copy_config_dir).chain(swap).collect()
            }
            Verb::UpgradeStanza => {
                ["stanza-upgrade", "check"].map(|command| format!("{} {command}", self.pgbackrest())).into()
            }
            Verb::Analyze => {
                let missing = if 18 <= new { " --missing-stats-only" } else { "" };
                vec![format!(
                    r#"{ALONE} "$newbin/vacuumdb"{} --all --analyze-in-stages{missing} --jobs 4"#,
                    words(&self.layout.login)
                )]
            }
            Verb::RevertUpgrade => {
                // With links, any start changes the old data. With a copy, only Patroni's start counts, which promotes the server.
                let is_unused = match upgrade.mode {
                    TransferMode::Link => r#"cmp -s upgraded "$dir/global/pg_control""#,
                    _ => r#"[ ! -e "$dir/pg_wal/00000002.history" ]"#,
                };
                let back = if moves { "" } else { &format!(r#"; [ -d "$data" ] || mv -T "$data.{old}" "$data""#) };
                owned([
                    ENTER,
                    r#"if [ -d "$new.new" ]; then dir=$new.new; else dir=$new; fi"#,
                    &format!(
                        r#"[ ! -e upgraded ] || {is_unused} || {{ echo 'The new version has run. The replicas still have the old data.'; false; }}"#
                    ),
                    r#"if "$newbin/pg_ctl" -D "$dir" status; then "$newbin/pg_ctl" -D "$dir" -t 3600 stop; fi"#,
                    STOP,
                    &format!(
                        r#"if [ -e upgraded ]; then [ -d "$new.new" ] || mv -T "$new" "$new.new"{back}; rm upgraded; fi"#
                    ),
                    UNLOCK,
                    r#"test -e "$data/global/pg_control""#,
                    &format!("[ ! -e checked ] || {discard_new} checked attempted"),
                ])
            }
            _ => Vec::new(),
        }
    }

    /// The command that replaces the old paths in the files that follow it.
    fn rename_paths(&self, upgrade: &Upgrade) -> String {
        let (old, new) = (&self.directories, self.directories.upgraded(upgrade.old, upgrade.new));
        let substitution = |old: &str, new: &str| format!("s|{}|{}|g", escaped(old, r"\|.*[^$"), escaped(new, r"\|&"));
        let mut script = substitution(&old.data_dir, &new.data_dir);
        if old.config_dir != old.data_dir {
            script += &format!("; {}", substitution(&old.config_dir, &new.config_dir));
        }
        format!("sed -i {}", quoted(&script))
    }

    fn pg_upgrade(&self, upgrade: &Upgrade, option: &str) -> String {
        let mode = match upgrade.mode {
            TransferMode::Copy => "",
            TransferMode::Link => " --link",
            TransferMode::Clone => " --clone",
        };
        let has_own_config_dir = self.directories.config_dir != self.directories.data_dir;
        let old = if has_own_config_dir { r#" -o "--config-file='$conf/postgresql.conf'""# } else { "" };
        let new = if upgrade.parameters.is_empty() {
            String::new()
        } else {
            format!(" -O {}", quoted(&server_options(upgrade)))
        };
        let user = quoted(&upgrade.install_user);
        format!(
            r#""$newbin/pg_upgrade" {option}{mode} -b "$bin" -B "$newbin" -d "$data" -D "$new.new" -U {user}{old}{new}"#
        )
    }
}

/// The options of the new server. pg_upgrade and pg_ctl hand them to another shell.
fn server_options(upgrade: &Upgrade) -> String {
    Vec::from_iter(upgrade.parameters.iter().map(|(name, value)| quoted(&format!("--{name}={value}")))).join(" ")
}

/// The options of `pgbackrest restore` that choose the backup and the target.
pub(crate) fn restore_options(restore: &Restore) -> Vec<String> {
    let kind = match restore.target {
        RestoreTarget::Time(_) => Some("time"),
        RestoreTarget::Lsn(_) => Some("lsn"),
        RestoreTarget::Name(_) => Some("name"),
        RestoreTarget::Latest => None,
    };
    let target = kind.map(|kind| {
        [format!("--type={kind}"), format!("--target={}", restore.target), "--target-action=promote".to_owned()]
    });
    // Before 12, the backup's own timeline is the default, and has no name.
    let current = restore.major.is_none_or(|major| 12 <= major).then(|| "current".to_owned());
    let timeline =
        restore.timeline.map(|number| number.to_string()).or(current).map(|it| format!("--target-timeline={it}"));
    [format!("--set={}", restore.backup)].into_iter().chain(target.into_iter().flatten()).chain(timeline).collect()
}

/// The server is private and archives nothing, so an attempt that is given up leaves no timeline in the repository.
/// Without hot_standby, recovery does not need the former primary's `max_connections` and similar limits. It does need
/// room for the prepared transactions of that time. The restart takes that out of `pg_control`, where Patroni would find it.
fn replay(restore: &Restore) -> Vec<String> {
    let delay = if restore.major.is_none_or(|major| 12 <= major) { " --recovery_min_apply_delay=0" } else { "" };
    let options = format!(
        "--config-file='$conf/postgresql.conf' --hba_file='$work/pg_hba.conf' -k '$work' -h '' -p 5432 --ssl=off --hot_standby=off \
         --archive_command= --default_transaction_read_only=on --max_logical_replication_workers=0 --logging_collector=off \
         --log_destination=stderr{delay}"
    );
    owned([
        r#"cp -RP "$work/settings/." "$data""#,
        r#"echo 'local all all trust' >"$work/pg_hba.conf""#,
        &format!(r#"options="{options}""#),
        r#""$bin/pg_ctl" -D "$data" -l "$work/recovery.log" -o "$options --max_prepared_transactions=1000" start || true"#,
        r#"while grep -qs '^standby\|^starting\|^stopping' "$data/postmaster.pid"; do sleep 1; done"#,
        r#"tail -n 15 "$work/recovery.log""#,
        r#""$bin/pg_ctl" -D "$data" status >/dev/null"#,
        r#""$bin/pg_ctl" -sD "$data" -l "$work/recovery.log" -o "$options" -t 3600 restart"#,
    ])
}
