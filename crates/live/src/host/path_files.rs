//! The files that give Patroni and pgBackRest a member's paths, and whether a script can safely replace those for a major upgrade.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use patrolint_formats::input::files;

use crate::host::archive;
use crate::host::node::{Node, read_text};
use crate::host::permissions::{Need, Problem, Usability, examine};

/// The settings below `postgresql` that an upgrade can change.
const PATHS: [&str; 3] = ["bin_dir", "data_dir", "config_dir"];

/// The field `files` of the section `rebuild`.
pub(super) fn files(node: &Node) -> Value {
    let (patroni, pgbackrest) = (patroni_files(node).unwrap_or_default(), pgbackrest_files(node));
    let editor = if has_plain_paths(node, &patroni) { editor(node, patroni.iter().chain(&pgbackrest)) } else { None };
    let texts = |paths: &[PathBuf]| Vec::from_iter(paths.iter().map(|path| path.to_string_lossy().into_owned()));
    json!({
        "patroni": texts(&patroni),
        "pgbackrest": texts(&pgbackrest),
        "bin_dir": node.settings.get("postgresql.bin_dir").map(|path| path.trim_end_matches('/')),
        "editor": editor,
    })
}

/// The files of the running Patroni; `None` if its environment may override one of the paths.
fn patroni_files(node: &Node) -> Option<Vec<PathBuf>> {
    let patroni = node.settings.patroni.as_ref()?;
    let is_path = |name: &str| PATHS.iter().any(|path| name == format!("PATRONI_POSTGRESQL_{}", path.to_uppercase()));
    if patroni.process.variables()?.iter().any(|(name, _)| is_path(name)) {
        return None;
    }
    let path = patroni.resolve(patroni.command.configuration.as_deref()?)?;
    let files = files::read_configuration(&path.to_string_lossy()).ok()?;
    Some(files.into_iter().map(|file| PathBuf::from(file.name)).collect())
}

/// The files that `archive_command` makes pgBackRest read, if they name the data directory.
fn pgbackrest_files(node: &Node) -> Vec<PathBuf> {
    let section = archive::section(node).ok().flatten().unwrap_or_default();
    let entries = section.as_array().into_iter().flatten();
    let read = entries.filter(|entry| entry["what"] == "configuration" && entry["stanza"].is_string());
    let paths = read.filter_map(|entry| entry["path"].as_str()).map(PathBuf::from);
    paths.filter(|path| read_text(path).is_ok_and(|text| text.contains(&*node.data_dir.to_string_lossy()))).collect()
}

/// Whether `bin_dir` is set, and each path stands in full on the line of its key. A replacement of text then changes it.
fn has_plain_paths(node: &Node, files: &[PathBuf]) -> bool {
    let texts = Vec::from_iter(files.iter().filter_map(|file| read_text(file).ok()));
    let is_plain = |key: &&str| match node.settings.get(&format!("postgresql.{key}")) {
        None => *key != "bin_dir",
        Some(path) => {
            let mut lines =
                texts.iter().flat_map(|text| text.lines()).filter(|line| !line.trim_start().starts_with('#'));
            path.starts_with('/') && lines.rfind(|line| line.contains(key)).is_some_and(|line| line.contains(path))
        }
    };
    PATHS.iter().all(is_plain)
}

/// The user who can write all of these files.
fn editor<'a>(node: &Node, files: impl Iterator<Item = &'a PathBuf>) -> Option<&'static str> {
    let mut editor = "postgres";
    for file in files.map(Path::new) {
        match examine(&node.account, file, Need::Write) {
            Usability::Usable => {}
            Usability::Unusable(Problem::Denied, _) | Usability::Unknown => editor = "root",
            Usability::Unusable(..) => return None,
        }
    }
    Some(editor)
}
