//! Accounts for the input that no reader has used. Beside the state of a cluster, it is either unrelated or not understood.

use std::collections::HashSet;

use crate::evidence::assemble::Assembly;
use crate::evidence::coverage::{CoverageGap, GapKind};
use crate::evidence::{ClusterSnapshot, Dcs};
use crate::input::RawFile;
use crate::input::bounds::MAX_SAMPLE_BYTES;
use crate::input::has_timed_lines;
use crate::input::offline::archive::is_archive;
use crate::parse::encoding;
use crate::parse::forms::{FileName, is_of_proxy, is_own_output, may_be_output};

/// How the names of the programs begin on which a cluster depends.
const PROGRAMS: [&str; 12] = [
    "consul",
    "etcd",
    "haproxy",
    "keepalived",
    "patroni",
    "pg_",
    "pgbackrest",
    "pgbouncer",
    "pgsql",
    "postgres",
    "psql",
    "zookeeper",
];

const UNKNOWN_OUTPUT: &str = "it may be about the cluster, but patrolint cannot read this kind of output";
const PACKED: &str = "it is an archive inside a directory; name it to have it read";

impl Assembly {
    /// Makes a gap of each unknown output that can be about a running cluster.
    pub(super) fn account_for_unknown_output(&mut self) {
        let mut unknown = std::mem::take(&mut self.unknown_output);
        let has_state = |cluster: &ClusterSnapshot| cluster.dcs.as_ref().is_some_and(Dcs::settles_state);
        if unknown.is_empty() || !self.snapshot.clusters.iter().any(has_state) {
            return;
        }
        let names: HashSet<String> = self.snapshot.clusters.iter().flat_map(names_of).collect();
        let lost_probes = self.snapshot.clusters.iter().flat_map(|cluster| &cluster.probes.incomplete);
        let lost_probes: HashSet<&String> = lost_probes.map(|probe| &probe.file).collect();
        unknown.retain(|(file, sample)| {
            !lost_probes.contains(file) && self.projects.can_be_evidence(file) && may_be_related(file, sample, &names)
        });
        let files: HashSet<&String> = unknown.iter().map(|(file, _)| file).collect();
        self.snapshot.skipped.retain(|file| !files.contains(&file.name));
        self.snapshot.read.retain(|file| !files.contains(&file.name));
        for (file, sample) in unknown {
            let reason = if is_archive(&sample) { PACKED } else { UNKNOWN_OUTPUT };
            self.snapshot.gaps.push(CoverageGap::new(file, GapKind::UnknownOutput, reason));
        }
    }

    /// For output that was understood, but could be of any of several clusters.
    pub(super) fn cannot_place(&mut self, file: String) {
        let reason = "it does not name its cluster; put it into one directory with the other files of that cluster";
        self.snapshot.gaps.push(CoverageGap::new(file, GapKind::UnknownOutput, reason));
    }
}

/// The start of what a program may have printed in a file. In documentation, that is the text between fences.
pub(super) fn sample(file: &RawFile) -> Option<Vec<u8>> {
    let (name, start) = (FileName::of(&file.name, file.named), &file.bytes[..file.bytes.len().min(MAX_SAMPLE_BYTES)]);
    if name.is_documentation() && file.named {
        let text = Some(String::from_utf8_lossy(start)).filter(|text| !is_own_output(text))?;
        return Some(text.split("```").skip(1).step_by(2).collect::<String>().into_bytes());
    }
    may_be_output(name).then(|| start.to_vec())
}

/// The scope, the members and their hosts, in lower case.
fn names_of(cluster: &ClusterSnapshot) -> Vec<String> {
    let members = cluster.member_names();
    let hosts = members.iter().filter_map(|name| Some(cluster.postgres_endpoint(name)?.host));
    let hosts = hosts.filter(|host| !host.starts_with("127.") && host != "localhost");
    members.iter().copied().chain([cluster.name()]).map(str::to_lowercase).chain(hosts).collect()
}

/// Whether a file names the cluster or one of its programs, or is a table of figures, which can be about anything.
fn may_be_related(path: &str, sample: &[u8], names: &HashSet<String>) -> bool {
    let text = encoding::utf16(sample).map_or_else(|| encoding::utf8_or_latin1(sample), |decoded| decoded.text);
    if text.contains('\0') {
        return is_archive(sample);
    }
    let is_configuration = path.split('/').rev().skip(1).any(|folder| folder == "etc") || text.starts_with("#!");
    if is_configuration && !is_of_proxy(FileName::of(path, false))
        || is_own_output(&text)
        || text.trim().is_empty()
        || names.contains(text.trim())
    {
        return false;
    }
    let searched = format!("{} {text}", path.rsplit('/').next().unwrap_or(path)).to_lowercase();
    let words = searched.split(|letter: char| !letter.is_alphanumeric() && !"_-.".contains(letter));
    let mut words = words.flat_map(|word| word.split('.').chain(word.split(['.', '-', '_'])).chain([word]));
    let is_row = |line: &&str| {
        line.contains(|it: char| it.is_ascii_digit()) && (line.trim().contains("  ") || line.contains('|'))
    };
    words.any(|word| names.contains(word) || PROGRAMS.iter().any(|program| word.starts_with(program)))
        || !has_timed_lines(sample) && text.lines().any(|line| is_row(&line) || line.starts_with("---"))
}
