//! What a restore or a major upgrade needs of this machine: the size of the data, and the newer versions of PostgreSQL.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use patrolint_formats::postgres_layout::{DataDirectories, bin_dirs};

use crate::host::archive;
use crate::host::disks::directories;
use crate::host::node::{Node, SectionResult, list, read_text};
use crate::host::path_files;
use crate::host::permissions::{Need, Usability, examine};
use crate::host::programs::{head, library_directory, program, runnable, version};

/// The programs that pg_upgrade, Patroni and the steps of an upgrade run.
const PROGRAMS: [&str; 12] = [
    "postgres",
    "pg_ctl",
    "pg_controldata",
    "pg_basebackup",
    "pg_resetwal",
    "pg_upgrade",
    "initdb",
    "pg_dump",
    "pg_dumpall",
    "pg_restore",
    "psql",
    "vacuumdb",
];

/// Where units, backup tools and jobs usually name a directory of PostgreSQL. `*` stands for the files of a folder.
const OTHER_FILES: [&str; 10] = [
    "/etc/pgbackrest.conf",
    "/etc/pgbackrest/*",
    "/etc/pgbackrest/conf.d/*",
    "/etc/wal-g.d/*",
    "/etc/systemd/system/*",
    "/etc/systemd/system/patroni.service.d/*",
    "/etc/default/patroni",
    "/etc/cron.d/*",
    "~/.walg.json",
    "~/.bash_profile",
];

/// So many later major versions are looked for.
const MAJORS_AHEAD: u8 = 15;

/// The section `rebuild`.
pub(crate) fn section(node: &Node) -> SectionResult {
    if !node.settings.is_thorough {
        return Ok(None);
    }
    let bin_dir = program(node, "pg_ctl").and_then(|path| Some(path.parent()?.to_string_lossy().into_owned()));
    let current = DataDirectories {
        data_dir: node.data_dir.to_string_lossy().into_owned(),
        config_dir: node.config_dir().to_string_lossy().into_owned(),
    };
    let major = node.data_version().and_then(|major| u8::try_from(major).ok());
    let newer = major
        .iter()
        .flat_map(|old| (old.saturating_add(1)..=old.saturating_add(MAJORS_AHEAD)).map(move |new| (*old, new)));
    let installations = newer.filter_map(|(old, new)| {
        let mut found = bin_dirs(bin_dir.as_deref(), old, new).into_iter().map(PathBuf::from);
        let directory = found.find(|it| PROGRAMS.iter().any(|name| it.join(name).is_file()))?;
        Some(installation(node, new, &directory, Path::new(&current.upgraded(old, new).data_dir)))
    });
    let measured = directories(node).into_iter().filter(|(name, _)| name == "data" || name.starts_with("tablespace"));
    let is_linked = |(name, path): &(String, PathBuf)| {
        (name == "wal" || name.starts_with("tablespace")) && !path.starts_with(&node.data_dir)
    };
    let linked = directories(node).into_iter().filter(is_linked);
    let control = ["pg_control", "pg_control.old"].map(|name| head(&node.data_dir.join("global").join(name), 8));
    let system_id = control.into_iter().flatten().find_map(|bytes| Some(u64::from_ne_bytes(bytes.try_into().ok()?)));
    Ok(Some(json!({
        "data_dir": current.data_dir,
        "config_dir": current.config_dir,
        "system_id": system_id.map(|it| it.to_string()),
        "bytes": BTreeMap::from_iter(measured.map(|(name, path)| (name, size(&path)))),
        "beside": place(node, &node.data_dir, &node.data_dir),
        "places": BTreeMap::from_iter(linked.map(|(name, path)| (name, place(node, &path, &path)))),
        "pgbackrest": archive::pgbackrest_command(node),
        "files": path_files::files(node),
        "methods_naming_bin_dir": bin_dir.as_deref().map(|it| methods_naming(node, it)),
        "installations": Vec::from_iter(installations),
        "naming_data_dir": files_naming(node, &current.data_dir),
        "naming_bin_dir": bin_dir.filter(|it| it != "/usr/bin").map(|it| files_naming(node, &it)),
    })))
}

fn installation(node: &Node, major: u8, directory: &Path, data_dir: &Path) -> Value {
    let is_missing = |name: &&str| matches!(runnable(&node.account, &directory.join(name)), Usability::Unusable(..));
    let names = |folder: PathBuf, ending: &str| {
        let files = list(folder).into_iter();
        Vec::from_iter(files.filter_map(|path| Some(path.file_name()?.to_str()?.strip_suffix(ending)?.to_owned())))
    };
    let prefix = fs::canonicalize(directory).ok().and_then(|path| Some(path.parent()?.to_owned())).unwrap_or_default();
    let shared = ["share", "share/postgresql", &format!("../../../share/postgresql/{major}")];
    let mut extensions = shared.map(|name| prefix.join(name).join("extension")).into_iter();
    json!({
        "major": major,
        "directory": directory.to_string_lossy(),
        "version": version(&directory.join("pg_ctl")).map(|it| it["text"].clone()),
        "missing_programs": Vec::from_iter(PROGRAMS.into_iter().filter(is_missing)),
        "libraries": library_directory(&directory.join("postgres")).map(|folder| names(folder, ".so")),
        "extensions": extensions.find(|it| it.join("plpgsql.control").is_file()).map(|it| names(it, ".control")),
        "taken_data_dir": (data_dir != node.data_dir && !list(data_dir).is_empty()).then(|| data_dir.to_string_lossy()),
        "taken": taken_paths(node, major, data_dir),
        "beside": place(node, data_dir, &node.data_dir),
    })
}

/// The other paths that the steps on the leader create, and that are in use. The first step may have run already.
fn taken_paths(node: &Node, major: u8, data_dir: &Path) -> Vec<String> {
    let staging = data_dir.with_added_extension("new");
    let is_own = read_text(staging.join("PG_VERSION")).is_ok_and(|text| text.trim() == major.to_string());
    let aside = node
        .data_version()
        .filter(|_| data_dir == node.data_dir)
        .map(|old| data_dir.with_added_extension(old.to_string()));
    let folders = aside.into_iter().chain((!is_own).then_some(staging)).filter(|path| !list(path).is_empty());
    let is_new =
        |path: &PathBuf| path.file_name().is_some_and(|it| it.to_string_lossy().starts_with(&format!("PG_{major}_")));
    let tablespaces = directories(node).into_iter().filter(|(name, _)| name.starts_with("tablespace"));
    let leftovers = tablespaces.flat_map(|(_, path)| list(path)).filter(is_new);
    folders.chain(leftovers).map(|path| path.to_string_lossy().into_owned()).collect()
}

/// Whether a directory can be made beside this path, and whether it would be on the volume of `present`.
fn place(node: &Node, path: &Path, present: &Path) -> Option<Value> {
    let parent = path.ancestors().skip(1).find(|it| it.exists())?;
    let device = |path: &Path| fs::metadata(path).ok().map(|it| it.dev());
    let volume = rustix::fs::statvfs(parent).ok()?;
    Some(json!({
        "path": parent.to_string_lossy(),
        "is_writable": !matches!(examine(&node.account, parent, Need::Create), Usability::Unusable(..)),
        "is_same_volume": device(parent) == device(present),
        "free_bytes": volume.f_bavail.saturating_mul(volume.f_frsize),
    }))
}

/// The size of the files below a directory, without the WAL and without what links lead to.
fn size(directory: &Path) -> u64 {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten().filter(|it| it.file_name() != "pg_wal");
    let sizes = entries.filter_map(|entry| {
        let metadata = entry.metadata().ok()?;
        Some(if metadata.is_dir() { size(&entry.path()) } else { metadata.len() })
    });
    sizes.sum()
}

fn files_naming(node: &Node, directory: &str) -> Vec<String> {
    let home = node.account.home.as_deref().unwrap_or_default();
    let patterns = OTHER_FILES.map(|pattern| pattern.replace('~', home));
    let files = patterns.iter().flat_map(|it| it.strip_suffix("/*").map_or_else(|| vec![PathBuf::from(it)], list));
    let naming = files.filter(|file| read_text(file).is_ok_and(|text| text.contains(directory)));
    naming.map(|file| file.to_string_lossy().into_owned()).collect()
}

/// The methods of creating replicas whose script names this directory. The plan changes only Patroni's own files.
fn methods_naming(node: &Node, directory: &str) -> Vec<String> {
    let naming = node.settings.values.iter().filter_map(|(route, command)| {
        let method = route.strip_prefix("postgresql.")?.strip_suffix(".command")?;
        let scripts = command.split_whitespace().filter(|word| word.starts_with('/'));
        let mut texts = scripts.filter_map(|path| read_text(path).ok()).filter(|text| text.starts_with("#!"));
        (directory != "/usr/bin" && texts.any(|text| text.contains(directory))).then(|| method.to_owned())
    });
    naming.collect()
}
