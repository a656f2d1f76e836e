//! Memory, huge pages and processors, as far as a member can use them.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;

use crate::host::node::{HostError, Node, SectionResult};
use crate::host::postgresql_conf::Parameters;
use crate::host::process::Process;

/// The section `memory`.
pub(crate) fn section(node: &Node) -> SectionResult {
    let path = Path::new("/proc/meminfo");
    let meminfo = fs::read_to_string(path).map_err(|error| HostError::of(path, &error))?;
    let field = |name: &str| meminfo_field(&meminfo, name).unwrap_or(0);
    let groups = node.process().map(control_groups).unwrap_or_default();
    let lowest = |names: &[&str], read: fn(&str) -> Option<u64>| {
        let files = groups.iter().flat_map(|group| names.iter().map(|name| group.join(name)));
        files.filter_map(|file| read(&fs::read_to_string(file).ok()?)).min()
    };
    let limit = lowest(&["memory.max", "memory.limit_in_bytes"], |text| text.trim().parse().ok());
    let processors = fs::read_to_string("/proc/stat").map(|text| processors(&text)).unwrap_or(0);
    let chosen_page = Parameters::of(node).ok().and_then(|parameters| parameters.size("huge_page_size"));
    let page_bytes = chosen_page.filter(|bytes| 0 < *bytes).unwrap_or(field("Hugepagesize"));
    let mut section = json!({
        "total_bytes": field("MemTotal"),
        "swap_bytes": field("SwapTotal"),
        "usable_bytes": limit.unwrap_or(u64::MAX).min(field("MemTotal")),
        "processors": lowest(&["cpu.max"], processor_quota).unwrap_or(u64::MAX).min(processors),
        "overcommit": number("/proc/sys/vm/overcommit_memory").unwrap_or(0),
        "huge_page_bytes": page_bytes,
    });
    // What the running server holds is free again when it has stopped.
    let maps = node.postmaster.as_ref().map_or(Some(String::new()), |it| it.process.read("maps"));
    if let Some(maps) = maps {
        let pool = |name: &str| number(format!("/sys/kernel/mm/hugepages/hugepages-{}kB/{name}", page_bytes >> 10));
        let free = pool("free_hugepages").unwrap_or(field("HugePages_Free"));
        let reserved = pool("resv_hugepages").unwrap_or(field("HugePages_Rsvd"));
        let surplus =
            pool("nr_overcommit_hugepages").unwrap_or(0).saturating_sub(pool("surplus_hugepages").unwrap_or(0));
        let spare = free.saturating_sub(reserved).saturating_add(surplus).saturating_mul(page_bytes);
        section["huge_available_bytes"] = json!(spare.saturating_add(mapped_bytes(&maps, "/anon_hugepage")));
        let uncommitted = field("CommitLimit").saturating_sub(field("Committed_AS"));
        section["committable_bytes"] = json!(uncommitted + mapped_bytes(&maps, "/dev/zero"));
    }
    Ok(Some(section))
}

fn number(path: impl AsRef<Path>) -> Option<u64> {
    fs::read_to_string(path).ok()?.trim().parse().ok()
}

/// A field of `/proc/meminfo`; sizes are in bytes.
fn meminfo_field(meminfo: &str, name: &str) -> Option<u64> {
    let value = meminfo.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?.trim();
    match value.strip_suffix(" kB") {
        Some(kilobytes) => kilobytes.parse::<u64>().ok()?.checked_mul(1024),
        None => value.parse().ok(),
    }
}

fn processors(stat: &str) -> u64 {
    stat.lines().filter(|line| line.starts_with("cpu") && !line.starts_with("cpu ")).count() as u64
}

/// The processors that `cpu.max` allows, rounded up.
fn processor_quota(text: &str) -> Option<u64> {
    let (quota, period) = text.trim().split_once(' ')?;
    Some(quota.parse::<u64>().ok()?.div_ceil(period.parse().ok().filter(|period| 0 < *period)?))
}

/// The directories of a process's control groups and of those above them, whose limits apply as well.
fn control_groups(process: Process) -> Vec<PathBuf> {
    let text = process.read("cgroup").unwrap_or_default();
    let groups = text.lines().filter_map(|line| match line.splitn(3, ':').collect::<Vec<_>>()[..] {
        [_, "", path] => Some(PathBuf::from(format!("/sys/fs/cgroup{path}"))),
        [_, "memory", path] => Some(PathBuf::from(format!("/sys/fs/cgroup/memory{path}"))),
        _ => None,
    });
    let with_ancestors = |group: PathBuf| -> Vec<PathBuf> {
        group.ancestors().filter(|path| path.starts_with("/sys/fs/cgroup")).map(Path::to_owned).collect()
    };
    groups.flat_map(with_ancestors).collect()
}

/// The size of the mappings with this name in `/proc/PID/maps`.
fn mapped_bytes(maps: &str, name: &str) -> u64 {
    let size = |line: &str| {
        let (start, end) = line.split(' ').next()?.split_once('-')?;
        u64::from_str_radix(end, 16).ok()?.checked_sub(u64::from_str_radix(start, 16).ok()?)
    };
    maps.lines().filter(|line| line.contains(name)).filter_map(size).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernels_formats_are_read() {
        let meminfo = "MemTotal:        8000000 kB\nHugePages_Free:       12\n";
        assert_eq!(meminfo_field(meminfo, "MemTotal"), Some(8_192_000_000));
        assert_eq!(meminfo_field(meminfo, "HugePages_Free"), Some(12));
        assert_eq!([processor_quota("150000 100000\n"), processor_quota("max 100000\n")], [Some(2), None]);
        let maps = "7f0000000000-7f0009000000 rw-s 00000000 00:0f 3072 /anon_hugepage (deleted)\n";
        assert_eq!(mapped_bytes(maps, "/anon_hugepage"), 144 << 20);
    }
}
