//! PostgreSQL's programs and libraries, and the scripts that the configuration names. None of them is run.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::accounts::Account;
use crate::host::node::{HostError, Node, SectionResult, list};
use crate::host::permissions::{Need, Problem, Usability, examine, examine_or_parent};
use crate::host::postgresql_conf::Parameters;

/// The programs that Patroni runs for a member that exists already.
const PROGRAMS: [&str; 6] = ["postgres", "pg_ctl", "pg_controldata", "pg_isready", "pg_basebackup", "pg_rewind"];

/// Where `$libdir` is, seen from the directory above the programs.
const LIBRARY_DIRECTORIES: [&str; 5] = ["lib", "lib/postgresql", "lib64", "lib64/pgsql", "lib64/postgresql"];

/// Patroni's settings that are commands, besides callbacks and the methods that create a replica.
const COMMANDS: [&str; 2] = ["postgresql.pre_promote", "postgresql.before_stop"];

/// Words at the start of a shell command that are no program, or that change how programs are found.
const SHELL_WORDS: [&str; 16] = [
    "cd", "exit", "exec", "export", "source", "set", "if", "for", "while", "case", "umask", "command", "eval", "time",
    "ulimit", "trap",
];

/// `pg_ctl` is far smaller than this.
const MAX_PROGRAM_BYTES: u64 = 4 << 20;

/// The section `binaries`.
pub(crate) fn binaries(node: &Node) -> SectionResult {
    let path_of = |name: &str| program(node, name).ok_or(HostError::NoInstallation);
    let mut programs = Vec::new();
    for name in PROGRAMS {
        let path = path_of(name)?;
        programs.push(runnable(&node.account, &path).entry(&node.account, name, &path, Need::Execute));
    }
    let postgres = path_of("postgres")?;
    let mut section = json!({
        "directory": postgres.parent().map(Path::to_string_lossy),
        "version": version(&path_of("pg_ctl")?),
        "programs": programs,
    });
    if let Some(major) = node.data_version() {
        section["data_version"] = json!(major);
    }
    match &node.postmaster {
        None => section["is_replaced"] = json!(false),
        Some(postmaster) => {
            if let Ok(running) = fs::read_link(postmaster.process.path("exe")) {
                // The kernel appends " (deleted)" to the name of a program that was replaced.
                section["is_replaced"] = json!(fs::canonicalize(&postgres).is_ok_and(|next| next != running));
            }
        }
    }
    let maps = node.postmaster.as_ref().and_then(|postmaster| postmaster.process.read("maps")).unwrap_or_default();
    section["removed_libraries"] = json!(removed_libraries(&maps));
    Ok(Some(section))
}

/// Where Patroni looks for one of PostgreSQL's programs.
///
/// Source: patroni/postgresql/__init__.py, `Postgresql.pgcommand`, 4.1.5.
pub(super) fn program(node: &Node, name: &str) -> Option<PathBuf> {
    let name = node.settings.get(&format!("postgresql.bin_name.{name}")).unwrap_or(name);
    if node.settings.get("postgresql.bin_dir").is_some() {
        return Some(node.settings.path("postgresql.bin_dir")?.join(name));
    }
    let directories = search_path(node)?;
    let holding = |name: &str| directories.iter().find(|directory| directory.join(name).is_file());
    Some(holding(name).or_else(|| holding("postgres")).or(directories.first())?.join(name))
}

fn search_path(node: &Node) -> Option<Vec<PathBuf>> {
    Some(std::env::split_paths(&node.process()?.variable("PATH")?).filter(|path| path.is_absolute()).collect())
}

/// The release that a program prints for `--version`, which is a constant in its file; `None` for a wrapper script.
pub(super) fn version(program: &Path) -> Option<Value> {
    const MARK: &[u8] = b"pg_ctl (PostgreSQL) ";
    let bytes = head(program, MAX_PROGRAM_BYTES)?;
    let rest = &bytes[memchr::memmem::find(&bytes, MARK)? + MARK.len()..];
    let text: String =
        rest.iter().take(8).map(|it| char::from(*it)).take_while(|it| "0123456789.".contains(*it)).collect();
    Some(json!({"major": text.split('.').next()?.parse::<u32>().ok()?, "text": text}))
}

pub(super) fn head(path: &Path, max_bytes: u64) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    path.is_file().then(|| File::open(path).ok())??.take(max_bytes).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

/// The versioned shared libraries of the running server that are gone, with no other file of the same soname in their place.
fn removed_libraries(maps: &str) -> Vec<&str> {
    let deleted = maps.lines().filter_map(|line| line[line.find('/')?..].strip_suffix(" (deleted)"));
    let mut removed: Vec<&str> = deleted.collect();
    removed.dedup();
    removed.retain(|path| {
        let Some((stem, version)) = path.split_once(".so.") else { return false };
        let soname = format!("{stem}.so.{}", version.split('.').next().unwrap_or_default());
        !list(Path::new(path).with_file_name("")).iter().any(|other| other.to_string_lossy().starts_with(&soname))
    });
    removed
}

/// The section `libraries`: those that are loaded when the server or a session starts.
pub(crate) fn libraries(node: &Node) -> SectionResult {
    let parameters = Parameters::of(node)?;
    let mut entries = Vec::new();
    for setting in ["shared_preload_libraries", "session_preload_libraries"] {
        for name in parameters.elements(setting) {
            let libdir =
                program(node, "postgres").and_then(|it| library_directory(&it)).ok_or(HostError::NoInstallation)?;
            let search = parameters.get("dynamic_library_path").unwrap_or("$libdir");
            let places: Vec<String> = match name.contains('/') {
                true => vec![name.to_owned()],
                false => search.split(':').map(|directory| format!("{directory}/{name}")).collect(),
            };
            let files = places.iter().flat_map(|place| [format!("{place}.so"), place.clone()]);
            let files: Vec<_> =
                files.map(|it| node.data_dir.join(it.replace("$libdir", &libdir.to_string_lossy()))).collect();
            let Some(path) = files.iter().find(|file| file.is_file()).or(files.first()) else { continue };
            entries.push(examine(&node.account, path, Need::Read).entry(&node.account, setting, path, Need::Read));
        }
    }
    Ok(Some(entries.into()))
}

/// `$libdir` of this program `postgres`.
pub(super) fn library_directory(postgres: &Path) -> Option<PathBuf> {
    let postgres = fs::canonicalize(postgres).ok()?;
    let prefix = postgres.parent()?.parent()?;
    LIBRARY_DIRECTORIES.iter().map(|name| prefix.join(name)).find(|directory| directory.join("plpgsql.so").is_file())
}

/// The section `scripts`: the program of each command in the configuration, and a local directory that WAL is archived to.
pub(crate) fn scripts(node: &Node) -> SectionResult {
    let methods = node.settings.get("postgresql.create_replica_methods");
    let methods = methods.or(node.settings.get("postgresql.create_replica_method")).unwrap_or_default();
    let is_method = |route: &str| {
        let method = route.strip_prefix("postgresql.").and_then(|rest| rest.strip_suffix(".command"));
        method.is_some_and(|method| methods.split(',').any(|used| used == method))
    };
    let mut entries = Vec::new();
    for (route, command) in &node.settings.values {
        if route.starts_with("postgresql.callbacks.on_") || COMMANDS.contains(&route.as_str()) || is_method(route) {
            entries.extend(script(node, route, command, Launcher::Patroni));
        }
    }
    let parameters = Parameters::of(node)?;
    if let Some(command) = parameters.archive_command() {
        entries.extend(script(node, "archive_command", command, Launcher::Shell));
        entries.extend(archive_entry(node, command));
        entries.extend(node.marked("archive_command", command));
    }
    let restore = node.settings.get("postgresql.recovery_conf.restore_command").or(parameters.get("restore_command"));
    entries.extend(restore.and_then(|command| script(node, "restore_command", command, Launcher::Shell)));
    Ok(Some(entries.into()))
}

/// What starts a command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Launcher {
    /// Patroni executes the program directly.
    Patroni,
    /// PostgreSQL passes the command to the shell, which also runs a script that names no interpreter.
    Shell,
}

fn script(node: &Node, setting: &str, command: &str, launcher: Launcher) -> Option<Value> {
    let word = first_word(command)?;
    let path = if !word.contains('/') {
        let directories = search_path(node).filter(|_| !SHELL_WORDS.contains(&word))?;
        let Some(path) = directories.iter().map(|directory| directory.join(word)).find(|path| path.is_file()) else {
            // A word that names no file could be anything, even a password.
            return Some(json!({"what": setting, "path": null, "need": Need::Execute, "problem": Problem::Missing}));
        };
        path
    } else if launcher == Launcher::Shell {
        node.data_dir.join(word)
    } else {
        node.settings.resolve(word)?
    };
    let mut usability = runnable(&node.account, &path);
    if launcher == Launcher::Patroni {
        usability = usability.and_then(|| match head(&path, 4) {
            Some(start) if start.is_ascii() && !start.starts_with(b"#!") && start != b"\x7fELF" => {
                Usability::Unusable(Problem::NoInterpreter, path.clone())
            }
            _ => Usability::Usable,
        });
    }
    Some(usability.entry(&node.account, setting, &path, Need::Execute))
}

/// Whether the first word of a shell command names a script.
pub(crate) fn is_script(node: &Node, word: &str) -> bool {
    let directories =
        if word.contains('/') { vec![node.data_dir.clone()] } else { search_path(node).unwrap_or_default() };
    directories.iter().find_map(|directory| head(&directory.join(word), 2)).is_some_and(|start| start == b"#!")
}

/// The program of a command; `None` if it takes a shell to tell.
fn first_word(command: &str) -> Option<&str> {
    let word = command.split_whitespace().next()?;
    let word = ['"', '\''].iter().find_map(|quote| word.strip_prefix(*quote)?.strip_suffix(*quote)).unwrap_or(word);
    word.chars().all(|it| it.is_alphanumeric() || "/._-+".contains(it)).then_some(word)
}

fn archive_entry(node: &Node, command: &str) -> Option<Value> {
    let path = archive_directory(command)?;
    // rsync creates the last directory of a target that ends with a slash.
    let is_created = command.contains("rsync") && command.trim_end_matches([' ', '"', '\'']).ends_with('/');
    let examine = if is_created { examine_or_parent } else { examine };
    Some(examine(&node.account, path, Need::Create).entry(&node.account, "archive_command", path, Need::Create))
}

/// The directory of a command in the manner of PostgreSQL's manual: `test ! -f /archive/%f && cp %p /archive/%f`.
fn archive_directory(command: &str) -> Option<&Path> {
    if !matches!(first_word(command)?.rsplit('/').next()?, "cp" | "rsync" | "test" | "gzip") {
        return None;
    }
    if ["mkdir", "--mkpath", "ssh", "||", "$", "`"].iter().any(|word| command.contains(word)) {
        return None;
    }
    let target = command.split_whitespace().last()?.trim_matches(['"', '\'', '>']);
    let directory = target.split_once("/%f").map(|(directory, _)| directory).or_else(|| target.strip_suffix('/'))?;
    directory.starts_with('/').then(|| Path::new(directory))
}

/// Whether the user may run a program, and the interpreter of a script exists.
pub(crate) fn runnable(account: &Account, path: &Path) -> Usability {
    examine(account, path, Need::Execute).and_then(|| {
        let start = head(path, 256).unwrap_or_default();
        let Some(line) = start.strip_prefix(b"#!") else { return Usability::Usable };
        // To the kernel, the carriage return of a Windows line end is part of the interpreter's name.
        let line = String::from_utf8_lossy(line);
        let interpreter = line.trim_start_matches([' ', '\t']).split([' ', '\t', '\n']).next().unwrap_or_default();
        match Path::new(interpreter).try_exists() {
            Ok(false) => Usability::Unusable(Problem::NoInterpreter, path.to_owned()),
            _ => examine(account, path, Need::Read),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_first_word_is_a_program() {
        assert_eq!(first_word("'/opt/vip.sh' --token x"), Some("/opt/vip.sh"));
        assert_eq!([first_word("PGPASSWORD=x wal-g"), first_word("$HOME/a"), first_word("'/a b/c'")], [None; 3]);
    }

    #[test]
    fn the_archive_is_found_in_plain_copies_only() {
        assert_eq!(archive_directory("test ! -f /a/%f && cp %p \"/a/%f\""), Some(Path::new("/a")));
        assert_eq!(archive_directory("rsync -a %p /a/"), Some(Path::new("/a")));
        assert_eq!(archive_directory("rsync -a %p backup:/a/%f"), None);
        assert_eq!(archive_directory("gzip < %p >/a/%f.gz"), Some(Path::new("/a")));
        assert_eq!(
            [archive_directory("scp %p h:/a/%f"), archive_directory("test -d /a || mkdir /a; cp %p /a/%f")],
            [None; 2]
        );
    }
}
