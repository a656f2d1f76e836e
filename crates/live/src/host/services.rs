//! What systemd does with Patroni and with the services beside it.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::node::{CLOCK_UNITS, COMPANION_UNITS, Node, SectionResult, list, read_text};
use crate::host::systemctl::Unit;
use crate::host::{systemctl, unit_start};

/// systemd's default for the highest number of a system user.
const SYSTEM_UID_MAX: u32 = 999;

/// The section `systemd`: Patroni's unit. A machine on which no unit starts Patroni has none.
pub(crate) fn patroni(node: &Node) -> SectionResult {
    let Some(unit) = node.patroni_unit()? else { return Ok(None) };
    let configuration = unit.patroni_command().and_then(|command| command.configuration);
    let configuration = configuration.filter(|path| path.starts_with('/') && !path.contains('$'));
    let running = node.settings.patroni.as_ref().and_then(|it| it.resolve(it.command.configuration.as_deref()?));
    let is_other =
        |path: &String| running.as_ref().is_some_and(|it| fs::canonicalize(it).ok() != fs::canonicalize(path).ok());
    Ok(Some(json!({
        "unit": unit.name(),
        "starts_at_boot": unit.starts_at_boot(),
        "is_masked": unit.get("LoadState") == "masked" || unit.get("UnitFileState").starts_with("masked"),
        "is_bypassed": node.settings.patroni.is_some() && matches!(unit.get("ActiveState"), "inactive" | "failed"),
        "other_configuration": configuration.filter(is_other),
        "needs_reload": unit.get("NeedDaemonReload") == "yes",
        "kill_mode": unit.get("KillMode"),
        "stop_timeout_seconds": unit.stop_timeout_seconds(),
        "start": unit_start::needs(node, unit),
        "stops_with": dcs_dependencies(unit),
    })))
}

/// The units of a DCS whose stop or restart systemd passes on to this unit.
fn dcs_dependencies(unit: &Unit) -> Vec<Value> {
    let is_dcs = |name: &&str| {
        let program = name.strip_suffix(".service").and_then(|name| name.split('@').next());
        program.is_some_and(|it| ["etcd", "etcd2", "etcd3", "etcd-member", "consul", "zookeeper"].contains(&it))
    };
    let named = |setting: &'static str| {
        unit.get(setting).split(' ').filter(is_dcs).map(move |name| json!({"setting": setting, "unit": name}))
    };
    ["Requires", "Requisite", "BindsTo", "PartOf"].into_iter().flat_map(named).collect()
}

/// The section `services`: `rivals` that start PostgreSQL at boot, `companions` that run now, and `RemoveIPC`.
pub(crate) fn others(node: &Node) -> SectionResult {
    let Some(units) = node.units()? else { return Ok(None) };
    let companions = units.iter().filter(|unit| COMPANION_UNITS.contains(&unit.name()) && unit.is_active());
    let companions = companions.map(|unit| json!({"unit": unit.name(), "starts_at_boot": unit.starts_at_boot()}));
    let mut rivals: Vec<Value> = Vec::new();
    for unit in units.iter().filter(|unit| unit.name().starts_with("postgresql") && unit.starts_at_boot()) {
        if unit.name() == "postgresql.service" {
            let clusters = debian_clusters(node).into_iter().filter(|cluster| starts_automatically(cluster));
            rivals.extend(
                clusters.map(|it| json!({"unit": unit.name(), "start_conf": it.join("start.conf").to_string_lossy()})),
            );
        }
        if starts_data_directory(node, unit) {
            rivals.push(json!({"unit": unit.name(), "start_conf": null}));
        }
    }
    let is_lingering = Path::new("/var/lib/systemd/linger").join(&node.account.name).exists();
    Ok(Some(json!({
        "rivals": rivals,
        "companions": companions.collect::<Vec<_>>(),
        "user": node.account.name,
        "removes_ipc": SYSTEM_UID_MAX < node.account.uid && !is_lingering && removes_ipc(&logind_configuration()),
    })))
}

/// The section `clock`: the service that sets it. A container has its host's clock.
pub(crate) fn clock(node: &Node) -> SectionResult {
    let Some(units) = node.units()?.filter(|_| !systemctl::is_container()) else { return Ok(None) };
    let service = units.iter().find(|unit| CLOCK_UNITS.contains(&unit.name()) && unit.is_active()).map(Unit::name);
    // Only timesyncd shows its state in a file.
    let is_waiting =
        service == Some("systemd-timesyncd.service") && !Path::new("/run/systemd/timesync/synchronized").exists();
    Ok(Some(json!({"service": service, "is_waiting": is_waiting})))
}

/// The directories below `/etc/postgresql` that configure this member's data directory.
fn debian_clusters(node: &Node) -> Vec<PathBuf> {
    let is_own = |cluster: &PathBuf| {
        let names_data = |file: &str| {
            let text = read_text(cluster.join(file)).unwrap_or_default();
            let mut lines = text.lines().filter(|line| line.trim_start().starts_with("data_directory"));
            lines.any(|line| line.split('\'').nth(1).is_some_and(|path| is_data_dir(node, path)))
        };
        *cluster == node.config_dir() || names_data("postgresql.conf") || names_data("postgresql.base.conf")
    };
    list("/etc/postgresql").into_iter().flat_map(list).filter(is_own).collect()
}

/// Source: postgresql-common, `postgresql-generator`; a cluster without the file starts too.
fn starts_automatically(cluster: &Path) -> bool {
    let Ok(text) = read_text(cluster.join("start.conf")) else { return true };
    text.lines().any(|line| line.split('#').next().unwrap_or_default().trim() == "auto")
}

fn starts_data_directory(node: &Node, unit: &Unit) -> bool {
    let instance = unit.name().strip_prefix("postgresql@").and_then(|it| it.strip_suffix(".service")?.split_once('-'));
    let is_own_instance = instance.is_some_and(|(version, name)| {
        let cluster = Path::new("/etc/postgresql").join(version).join(name);
        unit.get("UnitFileState") == "enabled" && debian_clusters(node).contains(&cluster)
    });
    is_own_instance
        || unit.variables().iter().any(|(name, value)| name == "PGDATA" && is_data_dir(node, value))
        || unit.get("ExecStart").split(' ').any(|word| word.starts_with('/') && is_data_dir(node, word))
}

fn is_data_dir(node: &Node, path: &str) -> bool {
    Path::new(path) == node.data_dir
        || fs::canonicalize(path).is_ok_and(|it| fs::canonicalize(&node.data_dir).ok() == Some(it))
}

fn logind_configuration() -> String {
    let main = ["/usr/lib/systemd/logind.conf", "/etc/systemd/logind.conf"].map(PathBuf::from);
    let parts = ["/usr/lib/systemd/logind.conf.d", "/etc/systemd/logind.conf.d"].into_iter().flat_map(list);
    main.into_iter().chain(parts).filter_map(|path| read_text(path).ok()).collect::<Vec<_>>().join("\n")
}

/// Distributions differ in the default, and state it in a comment.
fn removes_ipc(configuration: &str) -> bool {
    let last = |prefix: &str| configuration.lines().rev().find_map(|line| line.trim().strip_prefix(prefix));
    last("RemoveIPC=")
        .or_else(|| last("#RemoveIPC="))
        .is_some_and(|value| ["yes", "true", "on", "1"].contains(&value.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remove_ipc_has_the_default_of_the_distribution() {
        assert!(removes_ipc("[Login]\n#RemoveIPC=yes\n"));
        assert!(!removes_ipc("[Login]\n#RemoveIPC=no\n"));
        assert!(!removes_ipc("RemoveIPC=no\n#RemoveIPC=yes\n"));
    }
}
