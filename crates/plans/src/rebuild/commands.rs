//! The commands that the steps of a restore or a major upgrade run on a member's host.
//!
//! The folder `host` has them. This module chooses a step's function, and gives its variables their values.

use std::collections::BTreeSet;

use patrolint_formats::postgres_layout::DataDirectories;
use patrolint_model::syntax::shell::quoted;

use crate::plan::action::{Action, Verb};
use crate::rebuild::facts::{Archiver, FileEditor, MemberLayout};
use crate::rebuild::library::{ShellLibrary, variables_in};
use crate::rebuild::request::TransferMode;
use crate::rebuild::{Rebuild, RebuildWork, Restore, Upgrade};
use crate::restore::target::RestoreTarget;

/// The name of a variable of the shell, and its value.
type Variable = (&'static str, String);

/// The lines of an action, without the functions that they call. There are none if it is not run in this way.
///
/// They form a subshell, so pasted lines stop at a failure as the script does.
pub(crate) fn of(rebuild: &Rebuild, action: &Action) -> Vec<String> {
    if let Some(saved) = &rebuild.saved {
        return saved.find(action).map(|step| step.host_lines.clone()).unwrap_or_default();
    }
    let library = ShellLibrary::of(&rebuild.work);
    let function = library.find(&action.verb.name().replace('-', "_")).filter(|_| !is_manual(rebuild, action));
    let Some((function, layout)) = function.zip(rebuild.members.get(&action.subject)) else { return Vec::new() };
    let host = HostVariables { rebuild, member: &action.subject, layout, directories: layout.known_directories() };
    let called = library.called_by([function.body]);
    let used = BTreeSet::from_iter(called.into_iter().chain([function]).flat_map(|it| variables_in(it.body)));
    let variables = host.all().into_iter().filter(|(name, _)| used.contains(name));
    let mut assignments = Vec::from_iter(variables.map(|(name, value)| format!("{name}={}", quoted(&value))));
    if used.contains("work") {
        assignments.push(format!("work=~/{}", quoted(&work_folder(rebuild, &action.subject))));
    }
    let mut lines = vec![format!("( set -e; {}", assignments.join(" "))];
    if !layout.login.is_empty() && (used.contains("bin") || used.contains("newbin")) {
        lines.push(format!("export {}", login_variables(&layout.login)));
    }
    lines.extend(function.body.lines().map(|line| line.strip_prefix("    ").unwrap_or(line).to_owned()));
    lines.push(")".to_owned());
    lines
}

/// The definitions of the functions that these lines call. The lines of a saved plan bring their own.
pub(crate) fn functions(rebuild: &Rebuild, lines: &[String]) -> Vec<String> {
    if rebuild.saved.is_some() {
        return Vec::new();
    }
    let library = ShellLibrary::of(&rebuild.work);
    let called = library.called_by(lines.iter().map(String::as_str));
    called.into_iter().flat_map(|function| function.text.lines()).map(str::to_owned).collect()
}

/// Whether only root can run the lines of an action.
pub(crate) fn needs_root(rebuild: &Rebuild, action: &Action) -> bool {
    let editor = rebuild.members.get(&action.subject).and_then(|layout| layout.files.editor);
    matches!(action.verb, Verb::EditPaths | Verb::RevertPaths) && editor == Some(FileEditor::Root)
}

/// The folder of a plan's own files on a member's host, below the home directory. Members can share that.
pub(crate) fn work_folder(rebuild: &Rebuild, member: &str) -> String {
    format!("{}/{member}", rebuild.name())
}

/// Whether the user has to do what has a function otherwise.
fn is_manual(rebuild: &Rebuild, action: &Action) -> bool {
    match (action.verb, &rebuild.archiver) {
        (Verb::BackUp, Archiver::PgBackRest(program)) => program.has_repository_host,
        (Verb::BackUp, _) | (Verb::RestoreBackup, Archiver::WalG) => true,
        _ => false,
    }
}

/// The options of psql as variables, which all of PostgreSQL's programs read.
fn login_variables(options: &[String]) -> String {
    let assignment = |[option, value]: &[String; 2]| {
        let name = match option.as_str() {
            "-h" => "PGHOST",
            "-p" => "PGPORT",
            _ => "PGUSER",
        };
        format!("{name}={}", quoted(value))
    };
    Vec::from_iter(options.as_chunks().0.iter().map(assignment)).join(" ")
}

/// A list as one value, which the shell takes apart with `eval`.
fn word_list<'a>(words: impl IntoIterator<Item = &'a String>) -> String {
    Vec::from_iter(words.into_iter().map(|word| quoted(word))).join(" ")
}

fn switch(is_on: bool) -> String {
    if is_on { "yes" } else { "" }.to_owned()
}

/// The variables on one member's host.
struct HostVariables<'a> {
    rebuild: &'a Rebuild,
    member: &'a str,
    layout: &'a MemberLayout,
    directories: DataDirectories,
}

impl HostVariables<'_> {
    fn all(&self) -> Vec<Variable> {
        let rebuild = self.rebuild;
        let mut variables = vec![
            ("data", self.directories.data_dir.clone()),
            ("conf", self.directories.config_dir.clone()),
            ("bin", self.bin_dir()),
            ("name", rebuild.name()),
            // Whether the cluster runs before the first step.
            ("serves", switch(rebuild.is_running)),
            ("pgbackrest", self.pgbackrest()),
            // No standby runs yet if the backup has to come first.
            ("standby_option", if rebuild.copies_from_backup { "--no-backup-standby" } else { "" }.to_owned()),
        ];
        variables.extend(match &rebuild.work {
            RebuildWork::Restore(restore) => self.of_restore(restore),
            RebuildWork::Upgrade(upgrade) => self.of_upgrade(upgrade),
        });
        variables
    }

    fn bin_dir(&self) -> String {
        self.layout.bin_dir.clone().unwrap_or_else(|| "BIN_DIR".to_owned())
    }

    /// The command with which this member reaches the stanza. Its words have no blanks, so the shell can split it.
    fn pgbackrest(&self) -> String {
        let Archiver::PgBackRest(program) = &self.rebuild.archiver else { return String::new() };
        let command = self.layout.pgbackrest.as_ref().unwrap_or(&program.command);
        format!("{} --stanza={}", command.join(" "), program.stanza)
    }

    fn of_restore(&self, restore: &Restore) -> Vec<Variable> {
        let data = &self.directories.data_dir;
        let copy = if restore.is_beside() { format!("{data}.{}/new", self.rebuild.name()) } else { data.clone() };
        let parameter = match restore.target {
            RestoreTarget::Time(_) => Some("recovery_target_time"),
            RestoreTarget::Lsn(_) => Some("recovery_target_lsn"),
            RestoreTarget::Name(_) => Some("recovery_target_name"),
            RestoreTarget::Latest => None,
        };
        vec![
            ("beside", switch(restore.is_beside())),
            ("copy", copy),
            ("keeps_own_data", switch(restore.copies_data)),
            ("major", restore.major.map_or_else(|| "MAJOR".to_owned(), |major| major.to_string())),
            ("backup", restore.backup.clone()),
            ("repository", restore.repository.map(|number| number.to_string()).unwrap_or_default()),
            ("bytes", restore.bytes.unwrap_or(0).to_string()),
            ("accepts_damage", switch(restore.accepts_damage)),
            // The line of PostgreSQL's configuration that sets the target.
            ("target", parameter.map(|name| format!("{name} = '{}'", restore.target)).unwrap_or_default()),
            ("timeline", restore.target_timeline().unwrap_or_default()),
            // What the names of that timeline's segments begin with.
            ("timeline_prefix", restore.last_timeline.map(|number| format!("{number:08X}")).unwrap_or_default()),
            ("roles", restore.patroni_roles.join(",")),
        ]
    }

    fn of_upgrade(&self, upgrade: &Upgrade) -> Vec<Variable> {
        let (old, new) = (&self.directories, self.directories.upgraded(upgrade.old, upgrade.new));
        let trial = self.scratch_directories(&new);
        let files = &self.layout.files;
        let unknown = ["OPTIONS".to_owned()];
        let options = upgrade.initdb.as_deref().unwrap_or(&unknown);
        let old_options = options.iter().filter(|option| 18 <= upgrade.old || *option != "--no-data-checksums");
        let parameters = Vec::from_iter(upgrade.parameters.iter().map(|(name, value)| format!("--{name}={value}")));
        let mode = match upgrade.mode {
            TransferMode::Copy => "",
            TransferMode::Link => "--link",
            TransferMode::Clone => "--clone",
        };
        let moves = new != *old;
        vec![
            ("major", upgrade.old.to_string()),
            ("new_major", upgrade.new.to_string()),
            ("new", new.data_dir),
            ("newconf", new.config_dir),
            ("newbin", upgrade.bin_dirs.get(self.member).cloned().unwrap_or_default()),
            ("trial", trial.data_dir),
            ("trialconf", trial.config_dir),
            ("mode", mode.to_owned()),
            ("install_user", upgrade.install_user.clone()),
            ("initdb_options", word_list(options)),
            ("old_initdb_options", word_list(old_options)),
            // pg_upgrade and pg_ctl hand these options of the new server to another shell.
            ("parameters", word_list(&parameters)),
            ("dropped_parameters", upgrade.dropped_parameters.join(" ")),
            ("edits_paths", switch(files.editor.is_some())),
            // As Patroni's files spell it.
            ("configured_bin", files.bin_dir.clone().unwrap_or_else(|| self.bin_dir())),
            ("patroni_files", word_list(&files.patroni)),
            ("pgbackrest_files", word_list(files.pgbackrest.iter().filter(|_| moves))),
        ]
    }

    /// The directories of the new scratch server. They lie where the real ones will, so that relative paths mean the same.
    fn scratch_directories(&self, new: &DataDirectories) -> DataDirectories {
        let (name, moves) = (self.rebuild.name(), *new != self.directories);
        // On a replica whose paths stay, nothing else needs the right to write beside the data directory.
        let data_dir = if moves || self.member == self.rebuild.member {
            format!("{}.{name}", new.data_dir)
        } else {
            // The shell takes a relative path for one in the work folder.
            "trial".to_owned()
        };
        let config_dir = if new.config_dir == new.data_dir {
            data_dir.clone()
        } else if moves {
            format!("{}.{name}", new.config_dir)
        } else {
            format!("{data_dir}.conf")
        };
        DataDirectories { data_dir, config_dir }
    }
}
