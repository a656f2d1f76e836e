//! What systemd needs to start Patroni's unit again.
//!
//! Source: systemd 252, observed.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::accounts::Account;
use crate::host::node::{Node, list, read_text};
use crate::host::permissions::{Need, examine};
use crate::host::programs::runnable;
use crate::host::systemctl::Unit;

/// An entry for each setting that was examined.
pub(crate) fn needs(node: &Node, unit: &Unit) -> Vec<Value> {
    if matches!(unit.get("LoadState"), "bad-setting" | "error") {
        return vec![json!({"what": "LoadState", "problem": "invalid"})];
    }
    // Its paths and users are those of another file system.
    if !unit.get("RootDirectory").is_empty() || !unit.get("RootImage").is_empty() {
        return Vec::new();
    }
    let root = Account::of(0);
    let user = if unit.get("User") == node.account.name { &node.account } else { &root };
    let mut entries = Vec::new();
    // A preparation can run as root, which its property does not show.
    for (setting, account) in [("ExecStartPre", &root), ("ExecStart", user)] {
        let programs = unit.required_programs(setting).map(Path::new).filter(|path| path.is_absolute());
        entries.extend(programs.map(|path| runnable(account, path).entry(account, setting, path, Need::Execute)));
    }
    let files = unit.all("EnvironmentFiles").filter_map(|line| line.strip_suffix(" (ignore_errors=no)"));
    for path in files.filter(|path| !path.contains(['*', '?', '['])).map(Path::new) {
        entries.push(examine(&root, path, Need::Read).entry(&root, "EnvironmentFile", path, Need::Read));
    }
    // A wrapper can change the user and the environment.
    let script = unit.patroni_command().and_then(|command| command.program);
    if let Some(script) = script.filter(|script| unit.required_programs("ExecStart").any(|it| it == script)) {
        entries.extend(wrong_user(node, unit));
        if unit.get("Type").starts_with("notify") && has_systemd_module(node, &script) == Some(false) {
            entries.push(json!({"what": "Type", "problem": "no_module", "path": script}));
        }
    }
    entries
}

/// PostgreSQL starts only as the owner of its data directory.
fn wrong_user(node: &Node, unit: &Unit) -> Option<Value> {
    let owner = Account::of(fs::metadata(node.data_dir.join("PG_VERSION")).ok()?.uid());
    let user = Some(unit.get("User")).filter(|name| !name.is_empty()).unwrap_or("root");
    // The name of a user from a directory service is unknown.
    let is_other = owner.home.is_some() && user != owner.name && user != owner.uid.to_string();
    // If Patroni runs as somebody else than the owner, the files are wrong and not the unit.
    (is_other && owner.uid == node.account.uid)
        .then(|| json!({"what": "User", "problem": "other_user", "user": user, "owner": owner.name}))
}

/// Whether Patroni's Python has the module with which it reports its start; `None` if its packages are not found.
fn has_systemd_module(node: &Node, script: &str) -> Option<bool> {
    if node.process().is_some_and(|process| process.variable("PYTHONPATH").is_some()) {
        return None;
    }
    let text = read_text(script).ok()?;
    let python = text.strip_prefix("#!")?.split_whitespace().next().filter(|it| it.contains("python"))?;
    let own = Path::new(python).parent()?.parent()?;
    let mut prefixes = vec![own.to_owned()];
    if !read_text(own.join("pyvenv.cfg")).is_ok_and(|it| it.contains("include-system-site-packages = false")) {
        prefixes.extend(["/usr", "/usr/local"].map(PathBuf::from));
        prefixes.extend(node.account.home.iter().map(|home| Path::new(home).join(".local")));
    }
    let libraries = prefixes.iter().flat_map(|prefix| ["lib", "lib64"].map(|name| prefix.join(name))).flat_map(list);
    let pythons =
        libraries.filter(|it| it.file_name().is_some_and(|name| name.to_string_lossy().starts_with("python")));
    let sites: Vec<_> = pythons.flat_map(|it| ["site-packages", "dist-packages"].map(|name| it.join(name))).collect();
    let has = |package: &str| sites.iter().any(|site| site.join(package).is_dir());
    has("patroni").then(|| has("systemd"))
}
