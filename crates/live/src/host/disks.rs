//! Space and inodes of the volumes that a member writes to.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};

use crate::host::node::{HostError, Node, SectionResult, list};
use crate::host::postgresql_conf::Parameters;

/// The section `disks`: a volume for each of the [`directories`] that exists.
pub(crate) fn section(node: &Node) -> SectionResult {
    let data = node.data_dir.join("global");
    if let Err(error @ HostError::Denied(_)) = fs::metadata(&data).map_err(|error| HostError::of(&data, &error)) {
        return Err(error);
    }
    let mut section = Map::new();
    let mut devices: Vec<(u64, String)> = Vec::new();
    for (name, path) in directories(node) {
        let (Ok(metadata), Ok(volume)) = (fs::metadata(&path), rustix::fs::statvfs(&path)) else { continue };
        let mut entry = json!({
            "path": path.to_string_lossy(),
            "same_as": devices.iter().find(|(device, _)| *device == metadata.dev()).map(|(_, name)| name),
            "total_bytes": volume.f_blocks.saturating_mul(volume.f_frsize),
            "free_bytes": volume.f_bavail.saturating_mul(volume.f_frsize),
            "total_inodes": volume.f_files,
            "free_inodes": volume.f_favail,
        });
        if name == "wal" {
            entry["wal_bytes"] = json!(wal_bytes(&path));
        }
        devices.push((metadata.dev(), name.clone()));
        section.insert(name, entry);
    }
    Ok(Some(Value::Object(section)))
}

/// The directories that a member writes to, by their names in the section.
pub(crate) fn directories(node: &Node) -> Vec<(String, PathBuf)> {
    let mut found = vec![("data".to_owned(), node.data_dir.clone()), ("wal".to_owned(), wal_directory(node))];
    for link in list(node.data_dir.join("pg_tblspc")) {
        let oid = link.file_name().unwrap_or_default().to_string_lossy();
        found.push((format!("tablespace_{oid}"), target(&link)));
    }
    let log = Parameters::of(node).ok().and_then(|parameters| log_directory(node, &parameters));
    found.extend(log.map(|path| ("log".to_owned(), path)));
    found.extend(node.settings.path("log.dir").map(|path| ("patroni_log".to_owned(), path)));
    found
}

/// The directory of the WAL, which may be on another volume.
pub(crate) fn wal_directory(node: &Node) -> PathBuf {
    let is_old = node.data_version().is_some_and(|major| major < 10);
    target(&node.data_dir.join(if is_old { "pg_xlog" } else { "pg_wal" }))
}

/// The directory of PostgreSQL's log, if it writes one itself.
pub(crate) fn log_directory(node: &Node, parameters: &Parameters) -> Option<PathBuf> {
    parameters.is_on("logging_collector").then(|| node.data_dir.join(parameters.get("log_directory").unwrap_or("log")))
}

/// Where a link leads, even if nothing is there; any other path itself.
pub(crate) fn target(path: &Path) -> PathBuf {
    fs::read_link(path).map_or_else(|_| path.to_owned(), |target| path.with_file_name("").join(target))
}

/// All segments have one size, so one of them is measured.
fn wal_bytes(directory: &Path) -> u64 {
    let is_segment = |entry: &fs::DirEntry| {
        let name = entry.file_name();
        name.len() == 24 && name.as_encoded_bytes().iter().all(u8::is_ascii_hexdigit)
    };
    let (mut count, mut size) = (0, 0);
    for entry in fs::read_dir(directory).into_iter().flatten().flatten().filter(is_segment) {
        count += 1;
        if size == 0 {
            size = entry.metadata().map_or(0, |metadata| metadata.len());
        }
    }
    size.saturating_mul(count)
}
