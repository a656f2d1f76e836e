//! Merges what only a member's host knows, from the capture that was taken there.
//!
//! The hosts come from the DCS and the archives from other machines, so neither is trusted.

use std::collections::BTreeMap;

use reqwest::Url;
use serde_json::Value;

use patrolint_formats::capture_additions;
use patrolint_formats::capture_additions::{LOG_SOURCES_MARK, LogSources};
use patrolint_formats::input::RawFile;
use patrolint_formats::input::files::archive;
use patrolint_formats::stored::captures::read_probes;
use patrolint_model::cluster::slot_name_from_member_name;
use patrolint_model::probe::{BACKUP_ACCESS, HBA_NAMES, Probe, ProbeLayer, REMOVED_MEMBERS};

use crate::capture::files::MANIFEST;
use crate::capture::key_history::KEY_HISTORY;
use crate::capture::logs::{MemberLogs, PERMISSION_DENIED, SOURCES};
use crate::capture::remote_error::RemoteError;
use crate::capture::{Picture, Target, file_name};
use crate::client::ssh;

/// The most that the archive of a member may take when it is unpacked, in bytes.
const MAX_UNPACKED_BYTES: u64 = 32 << 20;

/// The largest configuration or probe, in bytes.
const MAX_FILE_BYTES: usize = 1 << 20;

/// The most logs, and the most other files, of one member.
const MAX_LOGS: usize = 250;
const MAX_OTHER_FILES: usize = 16;

/// A member whose host is visited.
#[derive(Clone, Debug)]
pub struct RemoteMember {
    /// Its name.
    pub name: String,
    /// Its host, unchecked; `None`: the DCS has none.
    pub host: Option<String>,
    /// Whether its key has expired. It may have crashed, or have been removed long ago.
    pub is_former: bool,
    /// The folder of its cluster.
    pub folder: String,
}

impl RemoteMember {
    /// A member of the target's cluster whose host is not known yet.
    pub fn named(name: &str, target: &Target) -> Self {
        let folder = file_name(target.scope.as_deref().unwrap_or_default());
        Self { name: name.to_owned(), host: None, is_former: false, folder }
    }
}

impl Picture {
    /// The members that the DCS, the REST API or the history of the keys name, with their hosts.
    pub fn remote_members(&self) -> Vec<RemoteMember> {
        let mut members: BTreeMap<String, RemoteMember> = BTreeMap::new();
        for folder in self.cluster_folders() {
            let mut add = |name: &str, host: Option<String>, is_former| {
                let member = RemoteMember { name: name.to_owned(), host, is_former, folder: folder.clone() };
                members.entry(name.to_owned()).or_insert(member);
            };
            for (path, key) in entries(&self.json(&folder, "dcs/keys.json")["keys"]) {
                if let Some((_, name)) = path.rsplit_once("/members/") {
                    add(name, host_in_key(&key["value"]), false);
                }
            }
            for (name, node) in entries(&self.json(&folder, MANIFEST)["nodes"]) {
                add(name, host_in_url(&node["rest"]), false);
            }
            for (key, versions) in entries(&self.json(&folder, KEY_HISTORY)["versions"]) {
                if let Some(name) = key.strip_prefix("members/") {
                    add(name, host_in_key(&versions[0]["value"]), true);
                }
            }
        }
        members.into_values().collect()
    }

    /// The `api_url` of each member that has a key.
    pub fn api_urls(&self) -> BTreeMap<String, String> {
        let mut urls = BTreeMap::new();
        for folder in self.cluster_folders() {
            for (name, node) in entries(&self.json(&folder, MANIFEST)["nodes"]) {
                let origin = node["rest"].as_str().filter(|_| host_in_url(&node["rest"]).is_some());
                urls.extend(origin.map(|origin| (name.clone(), format!("{origin}/patroni"))));
            }
        }
        urls
    }

    /// Whether the DCS was read, and has a leader key.
    pub fn has_leader_key(&self) -> bool {
        self.cluster_folders().into_iter().any(|folder| {
            let mut paths =
                Vec::from_iter(entries(&self.json(&folder, "dcs/keys.json")["keys"]).map(|(path, _)| path.clone()));
            paths.retain(|path| !path.ends_with("/optime/leader"));
            paths.iter().any(|path| path.ends_with("/leader"))
        })
    }

    /// Whether the leader keeps the slot of this member, which has left the DCS.
    pub fn retains_slot_of(&self, member: &RemoteMember) -> bool {
        let (keys, slot) = (self.json(&member.folder, "dcs/keys.json"), slot_name_from_member_name(&member.name));
        let status = entries(&keys["keys"]).find(|(path, _)| path.ends_with("/status"));
        let status: Option<Value> = status.and_then(|(_, key)| serde_json::from_str(key["value"].as_str()?).ok());
        status.is_some_and(|status| status["retain_slots"].as_array().is_some_and(|all| all.contains(&slot.into())))
    }

    /// The members whose logs were found, and could not be read for lack of rights.
    pub fn members_with_denied_logs(&self) -> Vec<String> {
        let is_denied = |logs: &LogSources| {
            !logs.missing.is_empty() && logs.sources.iter().any(|it| it.problem.as_deref() == Some(PERMISSION_DENIED))
        };
        let all = self.files.iter().filter_map(|file| log_sources(std::slice::from_ref(file)).ok());
        all.filter(is_denied).filter_map(|logs| logs.member).collect()
    }

    /// Notes that a member's host gave nothing, which is a gap for every command.
    pub fn add_unread_host(&mut self, member: &RemoteMember, error: &RemoteError) {
        let name = format!("{}/tools/{}-host.jsonl", member.folder, file_name(&member.name));
        let probe = Probe::of_unread_host(&member.name, &error.to_string(), error.is_silence());
        self.files.push(RawFile { name, bytes: probe.to_lines().into_bytes(), ..RawFile::default() });
    }

    /// Takes the known kinds of files from a member's capture, and returns its logs. Their names are made here.
    ///
    /// # Errors
    ///
    /// It is no capture, or that of another member.
    pub fn merge(&mut self, member: &RemoteMember, archive: &[u8]) -> Result<MemberLogs, RemoteError> {
        let files = unpacked(archive)?;
        let (own, sources) = (file_name(&member.name), log_sources(&files)?);
        let scope = member.folder.rsplit_once('.').map_or(member.folder.as_str(), |(scope, _)| scope);
        let is_of_cluster = |folder: &str| folder == member.folder || folder == scope;
        let is_manifest = |file: &RawFile| matches!(parts(file)[..], [folder, MANIFEST] if is_of_cluster(folder));
        if sources.member.as_ref() != Some(&member.name) || !files.iter().any(is_manifest) {
            return Err(RemoteError::OtherMember);
        }
        let (mut logs, mut others) = (MemberLogs { sources, files: Vec::new() }, 0);
        for file in &files {
            let Ok(text) = str::from_utf8(&file.bytes) else { continue };
            let path = match parts(file)[..] {
                ["logs", folder, name] if folder == own && name.contains(".log") && ssh::is_plain_name(name) => {
                    if logs.files.len() < MAX_LOGS {
                        logs.files.push((name.to_owned(), text.to_owned()));
                    }
                    continue;
                }
                _ if MAX_FILE_BYTES < text.len() || others == MAX_OTHER_FILES => continue,
                [_, "config", folder, "patroni.yml"] if folder == own => format!("config/{own}/patroni.yml"),
                [folder, kind, name] if is_of_cluster(folder) && name.ends_with(".jsonl") => {
                    let Some(path) = self.path_of_probe(member, kind, name, text) else { continue };
                    path
                }
                _ => continue,
            };
            let name = format!("{}/{path}", member.folder);
            let mut bytes = file.bytes.clone();
            if path.starts_with("sql/") {
                bytes = self.with_local_logins(&name, text).map_or(bytes, String::into_bytes);
                // The session that failed from here has been made there.
                self.failed_logins.retain(|(name, _)| *name != member.name);
            }
            self.files.retain(|known| known.name != name);
            self.files.push(RawFile { name, bytes, ..RawFile::default() });
            others += 1;
        }
        Ok(logs)
    }

    fn probes_in(&self, name: &str) -> Option<Vec<Probe>> {
        let file = self.files.iter().find(|file| file.name == name)?;
        read_probes(str::from_utf8(&file.bytes).ok()?).ok()
    }

    /// A remote SQL probe with the logins that were tried from here. A member's login to itself crosses no firewall.
    fn with_local_logins(&self, name: &str, remote: &str) -> Option<String> {
        let logins = self.probes_in(name)?.pop()?.sections.remove("logins")?;
        logins.get("replication")?;
        let mut probe = read_probes(remote).ok()?.pop()?;
        // Only its own login shows that the member's configuration has wrong credentials.
        let is_refused = |role| matches!(probe.field("logins", role)["result"].as_str(), Some("password" | "role"));
        if is_refused("replication") || is_refused("rewind") {
            return None;
        }
        probe.sections.insert("logins".to_owned(), logins);
        Some(probe.to_lines())
    }

    /// Where a remote probe goes in the folder of its cluster; `None`: it is not taken.
    fn path_of_probe(&self, member: &RemoteMember, kind: &str, name: &str, text: &str) -> Option<String> {
        let (own, probes) = (file_name(&member.name), read_probes(text).ok().filter(|all| !all.is_empty())?);
        // A host speaks only for its own member.
        let is_own = |layer| probes.iter().all(|it| it.layer == layer && it.member.as_ref() == Some(&member.name));
        let is_own_tool = |probe: &Probe| {
            let is_of_other = |kind| probe.sections.get(kind).is_some_and(|facts| facts["member"] != *member.name);
            let is_allowed = !is_of_other(HBA_NAMES) && !is_of_other(BACKUP_ACCESS);
            probe.layer == ProbeLayer::Tool && is_allowed && !probe.sections.contains_key(REMOVED_MEMBERS)
        };
        let path = format!("{kind}/{own}.jsonl");
        match kind {
            "host" if is_own(ProbeLayer::Host) => Some(path),
            "sql" if is_own(ProbeLayer::Sql) => {
                let local = self.probes_in(&format!("{}/{path}", member.folder));
                let has_answers = |probe: &Probe| probe.sections.contains_key("server");
                (probes.iter().any(has_answers) && !local.iter().flatten().any(has_answers)).then_some(path)
            }
            "tools" if probes.iter().all(is_own_tool) => {
                let is_known = self.files.iter().any(|file| file.bytes == text.as_bytes());
                (!is_known).then(|| format!("tools/{own}-{}.jsonl", file_name(name.trim_end_matches(".jsonl"))))
            }
            _ => None,
        }
    }
}

/// The files in the archive that a host has sent.
pub(super) fn unpacked(archive: &[u8]) -> Result<Vec<RawFile>, RemoteError> {
    let files = archive::files("", archive, MAX_UNPACKED_BYTES);
    files.filter(|files| files.iter().all(|file| file.unread.is_none())).ok_or(RemoteError::NoCapture)
}

/// Where the logs in a host's capture come from. That also names the member whose configuration was read there.
pub(super) fn log_sources(files: &[RawFile]) -> Result<LogSources, RemoteError> {
    let sources = files.iter().filter(|file| file.name.ends_with(SOURCES) && file.bytes.len() <= MAX_FILE_BYTES / 4);
    sources
        .filter_map(|file| capture_additions::read(LOG_SOURCES_MARK, &file.bytes))
        .next()
        .ok_or(RemoteError::NoCapture)
}

/// The parts of a file's path in its archive.
pub(super) fn parts(file: &RawFile) -> Vec<&str> {
    file.name.split('/').skip(1).collect()
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// The host in the value of a member's key.
fn host_in_key(value: &Value) -> Option<String> {
    let key: Value = serde_json::from_str(value.as_str()?).ok()?;
    host_in_url(&key["conn_url"]).or_else(|| host_in_url(&key["api_url"]))
}

fn host_in_url(url: &Value) -> Option<String> {
    let host = Url::parse(url.as_str()?).ok()?.host_str()?.trim_matches(['[', ']']).to_owned();
    // What does not look like an address has been replaced by a mark.
    (!host.contains("redacted-")).then_some(host)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capture::bundle;

    fn merged(files: &[(&str, &str)]) -> Result<(Vec<String>, Vec<String>), RemoteError> {
        let file = |(name, text): &(&str, &str)| RawFile {
            name: (*name).to_owned(),
            bytes: text.as_bytes().to_vec(),
            ..RawFile::default()
        };
        let mut archive = Vec::new();
        bundle::write(files.iter().map(file).collect(), 0, &mut archive).expect("memory takes it");
        let member = RemoteMember { name: "pg2".to_owned(), host: None, is_former: false, folder: "demo".to_owned() };
        let mut picture = Picture::default();
        let logs = picture.merge(&member, &archive)?;
        Ok((picture.files.into_iter().map(|it| it.name).collect(), logs.files.into_iter().map(|it| it.0).collect()))
    }

    #[test]
    fn a_login_that_failed_from_here_outlives_the_remote_session() {
        let lines = |result: &str| {
            let mut probe = Probe { member: Some("pg2".to_owned()), ..Probe::new(ProbeLayer::Sql) };
            probe.add("logins", serde_json::json!({"replication": {"user": "replicator", "result": result}}));
            probe.to_lines()
        };
        let mut picture = Picture::default();
        assert_eq!(picture.with_local_logins("pg2.jsonl", &lines("ok")), None);
        picture.files.push(RawFile {
            name: "pg2.jsonl".to_owned(),
            bytes: lines("other").into(),
            ..RawFile::default()
        });
        assert_eq!(picture.with_local_logins("pg2.jsonl", &lines("ok")), Some(lines("other")));
        assert_eq!(picture.with_local_logins("pg2.jsonl", &lines("password")), None);
    }

    #[test]
    fn a_host_adds_only_the_files_of_its_own_member() {
        let sources = r#"{"patrolint_log_sources":1,"member":"pg2","since":"","missing":[],"sources":[]}"#;
        let probe = |member: &str| {
            format!(r#"{{"patrolint_probe":1,"layer":"host","member":"{member}","section":"system","value":{{}}}}"#)
        };
        let (own, other) = (probe("pg2"), probe("pg1"));
        let files = [
            ("demo/capture.json", "{}"),
            ("demo/config/pg1/patroni.yml", "name: pg1"),
            ("demo/config/pg2/patroni.yml", "name: pg2"),
            ("demo/dcs/keys.json", "{}"),
            ("demo/host/pg1.jsonl", &other),
            ("demo/host/pg2.jsonl", &own),
            ("logs/pg1/patroni.log", "a"),
            ("logs/pg2/below/patroni.log", "a"),
            ("logs/pg2/patroni.log", "a"),
            ("logs/pg2/sources.json", sources),
        ];
        let (names, logs) = merged(&files).expect("it is a capture");
        assert_eq!(names, ["demo/config/pg2/patroni.yml", "demo/host/pg2.jsonl"]);
        assert_eq!(logs, ["patroni.log"]);
        assert_eq!(merged(&files[1..]), Err(RemoteError::OtherMember));
        assert_eq!(merged(&files[..1]), Err(RemoteError::NoCapture));
    }
}
