//! What `pgbackrest archive-push` needs. Of its options, only paths and the name of the stanza are kept.
//!
//! Source: pgBackRest 2.45, observed.

mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::node::{Node, list, read_text};
use crate::host::permissions::{Need, Usability, examine, examine_listing};
use crate::host::pgbackrest::values::{REPOSITORY_TYPES, REQUIREMENTS, has_level, is_outdated, value_problem};
use crate::host::shell::Variables;

/// Former names that pgBackRest still accepts.
const ALIASES: [(&str, &str); 8] = [
    ("db-path", "pg1-path"),
    ("db1-path", "pg1-path"),
    ("db-host", "pg1-host"),
    ("db1-host", "pg1-host"),
    ("backup-host", "repo1-host"),
    ("repo-host", "repo1-host"),
    ("repo-path", "repo1-path"),
    ("repo-type", "repo1-type"),
];

/// The options by name, each with the file that sets it. An option that is reset is empty. The values may be secrets.
#[derive(Default)]
struct Options(BTreeMap<String, (String, Option<PathBuf>)>);

/// The host of a repository, as pgBackRest logs in there.
#[derive(Clone, Debug)]
pub(crate) struct RepositoryHost {
    pub host: String,
    pub user: String,
    pub port: Option<u16>,
    /// Its configuration file, unless that is the usual one.
    pub configuration: Option<String>,
}

/// The entries of the section `archive`; `None` if the stanza or the content of a file is unknown.
pub(crate) fn needs(node: &Node, arguments: &[String], variables: &Variables) -> Option<Vec<Value>> {
    let mut options = Options::of_command(arguments, variables);
    let stanza = options.get("stanza")?.to_owned();
    let (main, mut entries, files) = configuration(node, &options);
    if entries.iter().any(|entry| entry.get("problem") != Some(&Value::Null)) {
        return Some(entries);
    }
    let texts: Option<Vec<_>> = files.iter().map(|file| Some((file.as_path(), read_text(file).ok()?))).collect();
    if let Err(refusal) = options.add_files(&texts?, &stanza) {
        return Some(vec![refusal]);
    }
    entries.extend(options.0.keys().filter_map(|name| options.unmet_requirement(name)));
    let outdated = options.0.iter().filter(|(name, (value, _))| is_outdated(name, value));
    entries.extend(outdated.map(|(name, _)| json!({"what": "value", "problem": "outdated", "option": name})));
    let kind = options.get("compress-type").unwrap_or(if options.get("compress") == Some("n") { "none" } else { "gz" });
    if options.get("compress-level").is_some_and(|level| !has_level(kind, level)) {
        entries.push(json!({"what": "value", "problem": "invalid", "option": "compress-level"}));
    }
    let is_of_repository = |name: &str| {
        name.starts_with("repo") && !["retention", "-file", "bundle", "block"].iter().any(|it| name.contains(it))
    };
    entries.extend(options.0.iter().filter(|(name, _)| is_of_repository(name)).filter_map(|(name, (value, _))| {
        node.marked(name, if name.ends_with("-path") { value.trim_end_matches('/') } else { value })
    }));
    let locks = Path::new(options.get("lock-path").unwrap_or("/tmp/pgbackrest"));
    for name in [stanza.as_str(), "all"] {
        let path = locks.join(format!("{name}.stop"));
        entries.extend(
            path.exists().then(|| json!({"what": "lock", "problem": "stopped", "path": path.to_string_lossy()})),
        );
    }
    // With an absolute path of the WAL file, pg1-path is optional.
    if arguments.iter().any(|word| word == "%p") {
        entries.push(data_path(node, &options, main.as_deref()));
    }
    entries.extend(options.local_repositories().into_iter().map(|path| repository(node, path, &stanza)));
    if options.get("archive-async") == Some("y") {
        entries.push(spool(node, Path::new(options.get("spool-path").unwrap_or("/var/spool/pgbackrest")), &stanza));
    }
    for entry in &mut entries {
        entry["stanza"] = json!(stanza);
        if options.0.keys().any(|name| name.starts_with("repo") && name.ends_with("-host")) {
            entry["has_repository_host"] = json!(true);
        }
    }
    Some(entries)
}

/// The program in `archive_command`, and the options that lead it to its configuration. They may come from the environment.
pub(crate) fn command(program: &str, arguments: &[String], variables: &Variables) -> Vec<String> {
    let options = Options::of_command(arguments, variables);
    let files = ["config", "config-path", "config-include-path"].into_iter();
    let files = files.filter_map(|name| Some(format!("--{name}={}", options.get(name)?)));
    [program.to_owned()].into_iter().chain(files).collect()
}

/// The first repository on a host that pgBackRest reaches with the usual ssh.
pub(super) fn repository_host(
    node: &Node,
    arguments: &[String],
    variables: &Variables,
    stanza: &str,
) -> Option<RepositoryHost> {
    let mut options = Options::of_command(arguments, variables);
    let (_, _, files) = configuration(node, &options);
    let texts: Option<Vec<_>> = files.iter().map(|file| Some((file.as_path(), read_text(file).ok()?))).collect();
    options.add_files(&texts?, stanza).ok()?;
    let name = options.0.keys().find(|name| name.starts_with("repo") && name.ends_with("-host"))?;
    let option = |suffix: &str| options.get(&format!("{name}-{suffix}")).map(str::to_owned);
    if option("type").is_some_and(|kind| kind != "ssh") || options.get("cmd-ssh").is_some() {
        return None;
    }
    Some(RepositoryHost {
        host: options.get(name)?.to_owned(),
        user: option("user").unwrap_or_else(|| "pgbackrest".to_owned()),
        port: option("port").and_then(|port| port.parse().ok()),
        configuration: option("config"),
    })
}

/// The main file, an entry for each file and directory that is read, and the files.
fn configuration(node: &Node, options: &Options) -> (Option<PathBuf>, Vec<Value>, Vec<PathBuf>) {
    let path_of = |name| options.get(name).map(|path| node.data_dir.join(path));
    let is_present = |path: &PathBuf| !examine(&node.account, path, Need::Read).is_missing();
    let (named, base) = (path_of("config"), path_of("config-path"));
    let is_default = !options.0.contains_key("config");
    // What an option names has to exist, and a default does not. --config and --no-config turn off the default conf.d.
    let defaults = match &base {
        _ if !is_default => Vec::new(),
        Some(base) => vec![base.join("pgbackrest.conf")],
        None => vec!["/etc/pgbackrest/pgbackrest.conf".into(), "/etc/pgbackrest.conf".into()],
    };
    let main = named.or_else(|| defaults.iter().find(|path| is_present(path)).cloned());
    let base = base.or_else(|| is_default.then(|| "/etc/pgbackrest".into()));
    let directory = path_of("config-include-path").or_else(|| Some(base?.join("conf.d")).filter(is_present));

    let included = directory.iter().flat_map(list).filter(|path| path.extension().is_some_and(|it| it == "conf"));
    let files: Vec<PathBuf> = main.iter().cloned().chain(included).collect();
    let of_directory = directory.iter().map(|path| match examine_listing(&node.account, path) {
        Usability::Usable if path.read_dir().is_err() => (Usability::Unknown, path),
        found => (found, path),
    });
    let found = of_directory.chain(files.iter().map(|path| (examine(&node.account, path, Need::Read), path)));
    let entries = found.map(|(found, path)| found.entry(&node.account, "configuration", path, Need::Read)).collect();
    (main.or_else(|| defaults.first().cloned()), entries, files)
}

/// Whether `pg1-path` is the data directory.
fn data_path(node: &Node, options: &Options, main: Option<&Path>) -> Value {
    let option = if options.get("pg1-host").is_some() { "pg1-host" } else { "pg1-path" };
    let file = options.0.get(option).map_or(main, |(_, file)| file.as_deref());
    let mut entry = json!({
        "what": option,
        "file": file.map(Path::to_string_lossy),
        "data_dir": node.data_dir.to_string_lossy(),
    });
    let identity = |path: &Path| fs::metadata(path).map(|it| (it.dev(), it.ino())).map_err(|error| error.kind());
    entry["problem"] = match options.get("pg1-path").map(Path::new) {
        _ if option == "pg1-host" => json!("remote"),
        None => json!("unset"),
        Some(path) => {
            entry["path"] = json!(path.to_string_lossy());
            match (identity(path), identity(&node.data_dir)) {
                (Ok(named), Ok(own)) if named == own && path.is_absolute() => Value::Null,
                (Err(ErrorKind::PermissionDenied), _) | (_, Err(_)) => return entry,
                _ => json!("differs"),
            }
        }
    };
    entry
}

/// Whether a repository has the stanza, and WAL can be added to it.
fn repository(node: &Node, path: &Path, stanza: &str) -> Value {
    let directory = path.join("archive").join(stanza);
    let info = directory.join("archive.info");
    let found = examine(&node.account, &info, Need::Read);
    let has_copy = || examine(&node.account, &directory.join("archive.info.copy"), Need::Read) == Usability::Usable;
    let mut entry = if found == Usability::Usable || has_copy() {
        // WAL goes to a directory such as 16-2, whose second number grows with each upgrade of the stanza.
        let number = |path: &Path| {
            let (major, number) = path.file_name()?.to_str()?.split_once('-')?;
            number.parse::<u32>().ok().filter(|_| major.parse().ok() == node.data_version())
        };
        let newest = list(&directory).into_iter().filter_map(|path| Some((number(&path)?, path))).max();
        let target = newest.map_or(directory, |(_, path)| path);
        examine(&node.account, &target, Need::Create).entry(&node.account, "repository", &target, Need::Create)
    } else {
        found.entry(&node.account, "repository", &info, Need::Read)
    };
    entry["repository"] = json!(path.to_string_lossy());
    entry
}

/// Whether asynchronous archiving can write its status files. pgBackRest creates the directories that are missing.
fn spool(node: &Node, path: &Path, stanza: &str) -> Value {
    let out = path.join("archive").join(stanza).join("out");
    let mut found = out.ancestors().map(|directory| (directory, examine(&node.account, directory, Need::Create)));
    let (directory, found) = match found.find(|(_, found)| !found.is_missing()) {
        // The cure is to create the spool, not to open a directory such as /var/spool.
        Some((above, Usability::Unusable(..))) if !above.starts_with(path) => {
            (path, examine(&node.account, path, Need::Create))
        }
        nearest => nearest.unwrap_or((path, Usability::Unknown)),
    };
    found.entry(&node.account, "spool", directory, Need::Create)
}

fn current_name(name: &str) -> &str {
    ALIASES.iter().find(|(former, _)| *former == name).map_or(name, |(_, current)| current)
}

impl Options {
    /// The command line comes before the environment.
    fn of_command(arguments: &[String], variables: &Variables) -> Self {
        let mut options = Self::default();
        for (index, word) in arguments.iter().enumerate() {
            let Some(option) = word.strip_prefix("--") else { continue };
            let negated = option.strip_prefix("no-").or_else(|| option.strip_prefix("reset-"));
            let (name, value) = match (option.split_once('='), negated) {
                (Some(pair), _) => pair,
                (None, Some(name)) => (name, ""),
                (None, None) if option == "archive-async" => (option, "y"),
                (None, None) => (option, arguments.get(index + 1).map_or("", String::as_str)),
            };
            options.add(name, value, None);
        }
        for (name, value) in variables {
            if let Some(name) = name.strip_prefix("PGBACKREST_") {
                options.add(&name.to_lowercase().replace('_', "-"), value, None);
            }
        }
        options
    }

    /// Adds the sections that apply, the most specific one first. The error is the entry of a line that pgBackRest refuses.
    fn add_files(&mut self, texts: &[(&Path, String)], stanza: &str) -> Result<(), Value> {
        let lines = texts
            .iter()
            .flat_map(|(file, text)| text.lines().zip(1_usize..).map(|(line, number)| (*file, number, line.trim())));
        let lines = lines.filter(|(.., line)| !line.is_empty() && !line.starts_with('#'));
        for wanted in [&format!("{stanza}:archive-push"), stanza, "global:archive-push", "global"] {
            // The files are read as one text, so a section goes on in the next file.
            let (mut section, mut added) = ("", BTreeSet::new());
            for (file, number, line) in lines.clone() {
                if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
                    section = name;
                    continue;
                }
                let refusal = |problem: &str, option: Option<&str>| {
                    let path = file.to_string_lossy();
                    json!({"what": "line", "problem": problem, "path": path, "line": number, "option": option})
                };
                let (name, value) = line.split_once('=').ok_or_else(|| refusal("syntax", None))?;
                let (name, value) = (current_name(name.trim()), value.trim());
                if name.is_empty() || section.is_empty() {
                    return Err(refusal(if name.is_empty() { "syntax" } else { "no_section" }, None));
                }
                let is_ignored = wanted.split(':').next() == Some("global") && name.starts_with("pg");
                let is_overridden = self.0.contains_key(name) && !added.contains(name);
                if section == wanted && !is_ignored && !is_overridden {
                    if let Some(problem) = value_problem(name, value, !added.insert(name)) {
                        return Err(refusal(problem, Some(name)));
                    }
                    self.add(name, value, Some(file));
                }
            }
        }
        Ok(())
    }

    /// The first value of an option counts.
    fn add(&mut self, name: &str, value: &str, file: Option<&Path>) {
        self.0.entry(current_name(name).to_owned()).or_insert_with(|| (value.to_owned(), file.map(Path::to_owned)));
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|(value, _)| value.as_str()).filter(|value| !value.is_empty())
    }

    /// The entry for an option of a repository that requires another one, or whose requirements are unknown.
    fn unmet_requirement(&self, name: &str) -> Option<Value> {
        let (repository, option) = name.split_once('-').filter(|(group, _)| group.starts_with("repo"))?;
        // Former names have no number, and mean the first repository.
        let groups = if matches!(repository, "repo" | "repo1") { ["repo", "repo1"] } else { [repository; 2] };
        let is_set = |option: &str| groups.iter().any(|group| self.get(&format!("{group}-{option}")).is_some());
        let value = self.get(name)?;
        if option == "type" && !REPOSITORY_TYPES.contains(&value) {
            // Rules report an entry without a field `problem` as not checked.
            return Some(json!({"what": "option"}));
        }
        let (.., required) = REQUIREMENTS.iter().find(|it| (it.0, it.1) == (option, value))?;
        let missing = required.iter().find(|option| !is_set(option))?;
        Some(json!({"what": "option", "problem": "required", "option": format!("{repository}-{missing}"), "by": name}))
    }

    /// The paths of the repositories that are directories of this machine.
    fn local_repositories(&self) -> Vec<&Path> {
        let number = |name: &String| name.strip_prefix("repo")?.split_once('-')?.0.parse::<u32>().ok();
        let mut numbers: Vec<u32> = self.0.keys().filter_map(number).collect();
        numbers.dedup();
        // Beside another repository, an option such as repo1-retention-full does not make archive-push use the default path.
        let default = numbers.iter().all(|number| *number == 1).then_some("/var/lib/pgbackrest");
        if numbers.is_empty() {
            numbers.push(1);
        }
        let path = |number: u32| {
            let option = |name: &str| self.get(&format!("repo{number}-{name}"));
            let is_local = option("host").is_none() && option("type").is_none_or(|kind| kind == "posix");
            option("path").or(default).filter(|_| is_local).map(Path::new)
        };
        numbers.into_iter().filter_map(path).collect()
    }
}
