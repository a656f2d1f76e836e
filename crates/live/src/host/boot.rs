//! The watchdog, and what a member has now but would lack after a reboot.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::host::node::{Node, SectionResult, list, read_text};
use crate::host::permissions::{Need, Usability, examine};
use crate::host::postgresql_conf::Parameters;
use crate::host::{disks, files, systemctl};

/// When this machine was started, in seconds since 1970.
pub(crate) fn time() -> Option<i64> {
    fs::read_to_string("/proc/stat").ok()?.lines().find_map(|line| line.strip_prefix("btime ")?.parse().ok())
}

/// A line of `/proc/self/mounts`.
#[derive(Debug, PartialEq, Eq)]
struct Mount {
    point: PathBuf,
    kind: String,
    options: String,
}

/// The section `watchdog`, if Patroni requires a device or finds one. The device is not opened, because that would arm it.
pub(crate) fn watchdog(node: &Node) -> SectionResult {
    let Some((device, is_required)) = watchdog_device(node) else { return Ok(None) };
    let usability = examine(&node.account, &device, Need::Write);
    if usability.is_missing() && !is_required {
        return Ok(None);
    }
    let mut section = usability.entry(&node.account, "watchdog.device", &device, Need::Write);
    section["is_required"] = json!(is_required);
    Ok(Some(section))
}

/// Source: patroni/watchdog/base.py, `parse_mode` and `WatchdogConfig`, 4.1.5.
fn watchdog_device(node: &Node) -> Option<(PathBuf, bool)> {
    let mode = node.settings.get("watchdog.mode").unwrap_or("automatic").to_lowercase();
    let is_required = matches!(mode.as_str(), "require" | "required");
    let is_used = is_required || matches!(mode.as_str(), "auto" | "automatic");
    if !is_used || node.settings.get("watchdog.driver").is_some_and(|driver| driver != "default") {
        return None;
    }
    Some((node.settings.resolve(node.settings.get("watchdog.device").unwrap_or("/dev/watchdog"))?, is_required))
}

/// The section `lost_at_boot`. In a container, or without systemd, it is unknown what prepares the machine.
pub(crate) fn lost(node: &Node) -> SectionResult {
    if !systemctl::is_booted() || systemctl::is_container() {
        return Ok(None);
    }
    let parameters = Parameters::of(node)?;
    // Commands that run before Patroni can prepare anything.
    let mut commands = lines_of(&["/etc/rc.local", "/etc/rc.d/rc.local"]);
    if let Some(unit) = node.patroni_unit()? {
        commands.extend(unit.all("ExecStartPre").map(str::to_owned));
        commands.extend(unit.get("RuntimeDirectory").split_whitespace().map(|name| format!("/run/{name}")));
    }
    let mut lost = volumes(node, &commands);
    lost.extend(runtime_directories(node, &parameters, &commands));
    lost.extend(watchdog_setup(node, &commands));
    lost.extend(huge_pages(&parameters, &commands));
    Ok(Some(lost.into()))
}

fn volumes(node: &Node, commands: &[String]) -> Vec<Value> {
    let mounted = mounts(&fs::read_to_string("/proc/self/mounts").unwrap_or_default());
    let listed = mounts(&read_text("/etc/fstab").unwrap_or_default());
    let units = lines_of(&["/etc/systemd/system/*.mount", "/usr/lib/systemd/system/*.mount"]);
    let mut lost = Vec::new();
    for (_, directory) in disks::directories(node).into_iter().filter(|(name, _)| !name.ends_with("log")) {
        let Ok(directory) = fs::canonicalize(directory) else { continue };
        let holding = mounted.iter().filter(|mount| directory.starts_with(&mount.point));
        let Some(mount) = holding.max_by_key(|mount| mount.point.as_os_str().len()) else { continue };
        let is_point = |path: &Path| path == mount.point || fs::canonicalize(path).is_ok_and(|it| it == mount.point);
        let is_automatic = |entry: &Mount| !entry.options.contains("noauto") || entry.options.contains("automount");
        // ZFS mounts its datasets by itself.
        let returns = mount.point == Path::new("/")
            || mount.kind == "zfs"
            || listed.iter().any(|entry| is_point(&entry.point) && is_automatic(entry))
            || units.iter().filter_map(|line| line.strip_prefix("Where=")).any(|path| is_point(Path::new(path)))
            || commands.iter().any(|line| line.contains("mount") && line.contains(&*mount.point.to_string_lossy()));
        let kind = match mount.kind.as_str() {
            "tmpfs" | "ramfs" => "memory_volume",
            _ if returns => continue,
            _ => "mount",
        };
        let entry = json!({"kind": kind, "path": mount.point.to_string_lossy()});
        if !lost.contains(&entry) {
            lost.push(entry);
        }
    }
    lost
}

/// `/run` is empty after a boot, and only root can create a directory in it.
fn runtime_directories(node: &Node, parameters: &Parameters, commands: &[String]) -> Vec<Value> {
    let mut directories = files::socket_directories(node, parameters);
    directories.extend(files::password_path(node).and_then(|file| Some(file.parent()?.to_owned())));
    let top = |directory: &PathBuf| {
        let below = directory.strip_prefix("/run").or_else(|_| directory.strip_prefix("/var/run")).ok()?;
        Some(format!("/run/{}", below.iter().next()?.to_string_lossy()))
    };
    let mut tops: Vec<String> = directories.iter().filter_map(top).collect();
    tops.sort();
    tops.dedup();
    if tops.is_empty() {
        return Vec::new();
    }
    let created = lines_of(&["/etc/tmpfiles.d/*.conf", "/usr/lib/tmpfiles.d/*.conf"]);
    let names = |line: &String, top: &str| {
        line.split_whitespace().any(|word| Path::new(word.strip_prefix("/var").unwrap_or(word)).starts_with(top))
    };
    tops.retain(|top| !created.iter().chain(commands).any(|line| names(line, top)));
    tops.iter().map(|path| json!({"kind": "directory", "path": path, "user": node.account.name})).collect()
}

fn watchdog_setup(node: &Node, commands: &[String]) -> Option<Value> {
    let (device, is_required) = watchdog_device(node)?;
    if examine(&node.account, &device, Need::Write) != Usability::Usable {
        return None;
    }
    let has = |lines: &[String], word: &str| lines.iter().any(|line| line.contains(word));
    let entry = |kind: &str| json!({"kind": kind, "path": device.to_string_lossy(), "user": node.account.name, "is_required": is_required});
    // A driver for hardware is loaded when the hardware is found, and one that is built in has no `initstate`.
    let is_software = Path::new("/sys/module/softdog/initstate").exists() && list("/sys/class/watchdog").len() <= 1;
    if is_software && !has(commands, "softdog") {
        let listed = lines_of(&["/etc/modules", "/etc/modules-load.d/*.conf", "/usr/lib/modules-load.d/*.conf"]);
        // Ubuntu blacklists the module, and systemd-modules-load obeys that.
        let options = lines_of(&["/etc/modprobe.d/*.conf", "/lib/modprobe.d/*.conf"]);
        if !has(&listed, "softdog") || has(&options, "blacklist softdog") {
            return Some(entry("watchdog_module"));
        }
    }
    let is_as_at_boot = fs::metadata(&device).is_ok_and(|it| (it.uid(), it.gid(), it.mode() & 0o077) == (0, 0, 0));
    let rules =
        lines_of(&["/etc/udev/rules.d/*.rules", "/etc/tmpfiles.d/*.conf", "/usr/lib/udev/rules.d/*watchdog.rules"]);
    let is_given = is_as_at_boot || has(commands, "watchdog") || has(&rules, "watchdog");
    (!is_given).then(|| entry("watchdog_owner"))
}

fn huge_pages(parameters: &Parameters, commands: &[String]) -> Option<Value> {
    let pages: u64 = fs::read_to_string("/proc/sys/vm/nr_hugepages").ok()?.trim().parse().ok()?;
    if !parameters.is_on("huge_pages") || pages == 0 {
        return None;
    }
    let mut settings =
        lines_of(&["/etc/sysctl.conf", "/etc/sysctl.d/*.conf", "/usr/lib/sysctl.d/*.conf", "/etc/tuned/*/tuned.conf"]);
    settings.extend(lines_of(&["/etc/tuned/profiles/*/tuned.conf"]));
    let is_set = settings.iter().chain(commands).any(|line| line.contains("nr_hugepages"))
        || fs::read_to_string("/proc/cmdline").is_ok_and(|line| line.contains("hugepages="));
    (!is_set).then(|| json!({"kind": "huge_pages", "pages": pages}))
}

/// The lines of files that are no comments. One part of a path may be `*`, or `*` and an ending.
fn lines_of(patterns: &[&str]) -> Vec<String> {
    let expand = |pattern: &&str| -> Vec<PathBuf> {
        match pattern.split_once("/*") {
            None => vec![pattern.into()],
            Some((directory, rest)) => match rest.strip_prefix('/') {
                Some(file) => list(directory).iter().map(|path| path.join(file)).collect(),
                None => list(directory).into_iter().filter(|path| path.to_string_lossy().ends_with(rest)).collect(),
            },
        }
    };
    let texts = patterns.iter().flat_map(expand).filter_map(|path| read_text(path).ok());
    let lines = texts.flat_map(|text| text.lines().map(|line| line.trim().to_owned()).collect::<Vec<_>>());
    lines.filter(|line| !line.starts_with(['#', ';'])).collect()
}

/// Reads the format of `/etc/fstab`, which `/proc/self/mounts` has too.
fn mounts(text: &str) -> Vec<Mount> {
    let mount = |line: &str| {
        let mut fields = line.split_whitespace();
        fields.next().filter(|source| !source.starts_with('#'))?;
        let point = fields.next()?.replace("\\040", " ").into();
        Some(Mount { point, kind: fields.next()?.to_owned(), options: fields.next().unwrap_or_default().to_owned() })
    };
    text.lines().filter_map(mount).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_in_fstab_mounts_nothing() {
        let found = mounts("#/dev/sdb /old ext4 defaults 0 2\n\nUUID=1 /pg\\040data/ xfs noatime 0 2\n");
        assert_eq!(found, [Mount { point: "/pg data".into(), kind: "xfs".into(), options: "noatime".into() }]);
    }
}
