//! Finds the proxies, poolers and virtual addresses of this machine.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tracing::debug;

use patrolint_formats::input::files::read_regular;
use patrolint_formats::{forms, haproxy};
use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;
use patrolint_model::probe::Probe;

use crate::host::marks::mark;

/// No more files of one folder are read.
const MAX_FILES: usize = 256;

/// Where the packages of vip-manager and the common Ansible roles put its configuration.
const VIP_MANAGER: [&str; 5] = [
    "default/vip-manager.yml",
    "default/vip-manager",
    "patroni/vip-manager.yml",
    "vip-manager.yml",
    "vip-manager/vip-manager.yml",
];

/// The configurations of HAProxy, PgBouncer and vip-manager on this machine. Files that cannot be read are left out.
pub fn of_this_host() -> Vec<Probe> {
    below(Path::new("/etc"))
}

/// The same for a folder that is laid out as `/etc`.
pub fn below(etc: &Path) -> Vec<Probe> {
    let path = |relative: &str| etc.join(relative).to_string_lossy().into_owned();
    let mut probes = Vec::new();

    let parts = haproxy_files(etc);
    let parts: Vec<(&str, &str)> = parts.iter().map(|(file, text)| (file.as_str(), text.as_str())).collect();
    if let Some((file, _)) = parts.first() {
        probes.extend(discovered("haproxy", file, forms::haproxy::facts(&haproxy::backends(&parts))));
    }

    let file = path("pgbouncer/pgbouncer.ini");
    probes.extend(pooler_facts(&file).and_then(|facts| discovered("pgbouncer", &file, facts)));

    // Debian's unit vip-manager@.service has a file for each cluster.
    let files = VIP_MANAGER.map(path).into_iter().chain(files_in(&etc.join("patroni"), ".vip"));
    for (file, text) in files.filter_map(read) {
        probes.extend(forms::vip_manager::facts(&text).and_then(|facts| discovered("vip_manager", &file, facts)));
    }
    probes
}

/// The configuration of PgBouncer at this path, with the files that it includes.
pub fn pooler(path: &str) -> Option<Probe> {
    let mut facts = pooler_facts(path)?;
    facts["file"] = path.into();
    Some(Probe::of_tool("pgbouncer", facts))
}

fn pooler_facts(path: &str) -> Option<Value> {
    let (_, text) = read(path.to_owned())?;
    let included = forms::pgbouncer::included(&text, |path| Some(read(path.to_owned())?.1));
    forms::pgbouncer::facts(&text, &included)
}

/// The users and the databases that the PgBouncer on a member's host admits, for a comparison with that of the leader.
pub fn pooler_access(etc: &Path, member: &str) -> Option<Probe> {
    let text_of = |path: &str| Some(read(path.to_owned())?.1);
    let text = text_of(&etc.join("pgbouncer/pgbouncer.ini").to_string_lossy())?;
    let included = forms::pgbouncer::included(&text, text_of);
    let facts = forms::pgbouncer::facts(&text, &included).filter(|facts| facts["is_partial"] == false)?;
    let databases = Vec::from_iter(facts["databases"].as_array()?.iter().map(|database| &database["name"]));
    let users = forms::pgbouncer::users(&text, &included, text_of);
    Some(Probe::of_tool("pooler_access", json!({"member": member, "user": users, "database": databases})))
}

/// Marks of that PgBouncer's definitions, for the same comparison.
pub fn pooler_marks(etc: &Path, member: &str, own: (&str, u16), key: u128) -> Option<Probe> {
    let text_of = |path: &str| Some(read(path.to_owned())?.1);
    let text = text_of(&etc.join("pgbouncer/pgbouncer.ini").to_string_lossy())?;
    let definitions = forms::pgbouncer::definitions(&text, &forms::pgbouncer::included(&text, text_of), own, text_of);
    let marks = definitions.into_iter().map(|((kind, name), value)| {
        let limit = value.parse::<u32>().ok().filter(|_| kind == "limit");
        json!({"kind": kind, "name": name, "mark": limit.unwrap_or_else(|| mark(key, &name, &value).into())})
    });
    Some(Probe::of_tool("pooler_marks", json!({"member": member, "marks": Vec::from_iter(marks)})))
}

/// The probe of a file; `None` if it routes nowhere, as the file that a package installs.
fn discovered(kind: &str, file: &str, mut facts: Value) -> Option<Probe> {
    if facts["addresses"].as_array().is_some_and(Vec::is_empty) {
        return None;
    }
    facts["file"] = file.into();
    facts["discovered"] = true.into();
    Some(Probe::of_tool(kind, facts))
}

/// The names and the texts of HAProxy's files.
pub(super) fn haproxy_files(etc: &Path) -> Vec<(String, String)> {
    let main = etc.join("haproxy/haproxy.cfg").to_string_lossy().into_owned();
    [main].into_iter().chain(files_in(&etc.join("haproxy/conf.d"), ".cfg")).filter_map(read).collect()
}

pub(super) fn read(file: String) -> Option<(String, String)> {
    let bytes = read_regular(&file, MAX_CONFIGURATION_BYTES as u64);
    let bytes = bytes
        .inspect_err(
            |error| debug!(target: "patrolint::capture", file, %error, "a usual path of the client path is not read"),
        )
        .ok()?;
    Some((file, String::from_utf8_lossy(&bytes).into_owned()))
}

/// The files of a folder that have this ending, sorted by name as HAProxy loads them.
fn files_in(folder: &Path, ending: &str) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().take(MAX_FILES);
    let visible = entries.filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'));
    let mut files: Vec<String> = visible.map(|entry| entry.path().to_string_lossy().into_owned()).collect();
    files.retain(|file| file.ends_with(ending));
    files.sort();
    files
}
