//! What was read, as files: a folder for each cluster, with its keys, its members' answers and what describes the capture.

use std::collections::BTreeMap;
use std::hash::RandomState;
use std::sync::LazyLock;

use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

use patrolint_formats::dcs_server::DcsServer;
use patrolint_formats::input::RawFile;
use patrolint_formats::key_layout::ClusterName;
use patrolint_formats::stored::CAPTURE_VERSION;
use patrolint_logs::message::vocabulary::Vocabulary;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::probe::Probe;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::{json as parse_json, yaml};

use crate::capture::clusters::{CapturedCluster, ClusterKey};
use crate::capture::members::Asked;
use crate::capture::{Picture, Taken, Target};
use crate::client::FailureKind;
use crate::client::address::Address;
use crate::client::settings::Dcs;
use crate::client::{Keys, OnlineError};

/// The file that describes the others of a folder.
pub(crate) const MANIFEST: &str = "capture.json";

/// Writes the files of a capture.
pub(crate) struct Writer<'a> {
    pub target: &'a Target,
    /// Seconds since 1970.
    pub started: f64,
    /// Seconds since 1970.
    pub ended: f64,
}

/// What was read of one cluster.
#[derive(Default)]
struct Cluster<'a> {
    keys: Vec<ClusterKey<'a>>,
    asked: Vec<&'a Asked>,
}

impl Writer<'_> {
    /// The files, and what did not work.
    pub fn write(&self, taken: &Taken, captured: &BTreeMap<String, CapturedCluster>) -> Picture {
        let mut clusters: BTreeMap<&str, Cluster<'_>> = BTreeMap::new();
        for key in taken.keys.iter().flat_map(|keys| self.target.cluster_keys(keys)) {
            clusters.entry(key.base).or_default().keys.push(key);
        }
        for asked in &taken.asked {
            clusters.entry(&asked.id.cluster).or_default().asked.push(asked);
        }
        let taken_at = self.ended as u64;
        let mut picture = Picture { failures: failures(taken), taken_at, ..Picture::default() };
        for (base, captured) in captured {
            let cluster = clusters.remove(base.as_str()).unwrap_or_default();
            self.write_cluster(captured, &cluster, taken, &mut picture.files);
        }
        picture
    }

    fn write_cluster(
        &self,
        captured: &CapturedCluster,
        cluster: &Cluster<'_>,
        taken: &Taken,
        files: &mut Vec<RawFile>,
    ) {
        let CapturedCluster { name, folder } = captured;
        let mut add = |path: &str, text: String| {
            files.push(RawFile { name: format!("{folder}/{path}"), bytes: text.into_bytes(), ..RawFile::default() });
        };
        match &taken.keys {
            Ok(keys) if self.target.dcs.is_read_through_members() => {
                keys.stale.iter().for_each(|reason| add("dcs/UNREACHABLE.txt", format!("{reason}\n")));
            }
            Ok(keys) => add("dcs/keys.json", pretty(&self.keys(keys, &cluster.keys, &taken.doubts))),
            Err(error) => add("dcs/UNREACHABLE.txt", format!("{error}\n")),
        }
        if !taken.servers.is_empty() {
            let servers: Vec<Value> = taken.servers.iter().map(server).collect();
            add("dcs/servers.json", pretty(&json!({ "patrolint_servers": CAPTURE_VERSION, "servers": servers })));
        }
        let mut statuses = Map::new();
        for asked in &cluster.asked {
            // A member that could not be asked has not failed to answer.
            if let Some((_, Err(OnlineError::Gateway(reason)))) = asked.answers.first() {
                let probe = Probe::of_unread(&format!("the REST API of {}", asked.id.name), reason);
                add(&format!("tools/{}-rest.jsonl", file_name(&asked.id.name)), probe.to_lines());
                continue;
            }
            let mut status = Map::new();
            for (path, answer) in &asked.answers {
                let told = match answer {
                    Ok(answer) => {
                        let body = String::from_utf8_lossy(&answer.body);
                        let (kind, text) = match *path {
                            "/metrics" => {
                                ("txt", Vocabulary::with([name.scope.as_str(), &asked.id.name]).redacted(&body))
                            }
                            "/config" => ("json", redacted(&body, Origin::Dynamic)),
                            _ => ("json", redacted(&body, Origin::Patroni)),
                        };
                        add(&format!("rest/{}{path}.{kind}", file_name(&asked.id.name)), text);
                        json!({ "status": answer.status, "ms": answer.latency_ms })
                    }
                    Err(error) => {
                        let is_withheld = error.kind() == FailureKind::CertificateWithheld;
                        json!({ "status": null, "error": error.reason(), "wants_withheld_certificate": is_withheld })
                    }
                };
                status.insert((*path).to_owned(), told);
            }
            statuses.insert(asked.id.name.clone(), Value::Object(status));
        }
        if !statuses.is_empty() {
            add("rest/status.json", pretty(&Value::Object(statuses)));
        }
        let manifest = self.manifest(name, cluster, taken);
        files.push(RawFile {
            name: format!("{folder}/{MANIFEST}"),
            bytes: pretty(&manifest).into_bytes(),
            ..RawFile::default()
        });
    }

    fn keys(&self, keys: &Keys, own: &[ClusterKey<'_>], doubts: &[String]) -> Value {
        let key = |ClusterKey { name, stored: key, .. }: &ClusterKey<'_>| {
            let mut told = Map::new();
            let origin = Origin::of_key(name);
            match std::str::from_utf8(&key.value) {
                Ok(text) => told.insert("value".to_owned(), redacted(text, origin).into()),
                Err(error) => told.insert("not_utf8_from".to_owned(), error.valid_up_to().into()),
            };
            told.extend(key.revision.map(|revision| ("revision".to_owned(), revision.into())));
            told.extend(key.lease.as_ref().map(|lease| ("lease".to_owned(), lease.as_str().into())));
            told.extend(key.ttl_seconds.map(|ttl| ("ttl_seconds".to_owned(), ttl.into())));
            let details = keys.details.get(&key.path).into_iter().flatten();
            told.extend(details.map(|(name, value)| ((*name).to_owned(), value.as_str().into())));
            (key.path.clone(), Value::Object(told))
        };
        json!({
            "patrolint_keys": CAPTURE_VERSION,
            "dcs": section(&self.target.dcs),
            "revision": keys.revision,
            "doubts": doubts,
            "is_unconfirmed": keys.stale.is_some(),
            "incomplete": keys.incomplete,
            "keys": own.iter().map(key).collect::<Map<_, _>>(),
        })
    }

    /// What was read, where from, when, and what failed.
    fn manifest(&self, name: &ClusterName, cluster: &Cluster<'_>, taken: &Taken) -> Value {
        let mut read = Vec::new();
        match &taken.keys {
            Ok(keys) => read.push(json!({ "what": "keys", "from": keys.endpoint })),
            Err(error) => read.push(json!({ "what": "keys", "error": error.to_string() })),
        }
        let mut nodes = Map::new();
        for asked in &cluster.asked {
            nodes.insert(asked.id.name.clone(), json!({ "rest": endpoint(asked) }));
            for (path, answer) in &asked.answers {
                let what = format!("GET {path}");
                read.push(match answer {
                    Ok(answer) => json!({ "what": what, "from": endpoint(asked), "status": answer.status }),
                    Err(error) => json!({ "what": what, "from": endpoint(asked), "error": error.reason() }),
                });
            }
        }
        json!({
            "patrolint_capture": CAPTURE_VERSION,
            "patrolint_version": env!("CARGO_PKG_VERSION"),
            "scope": name.scope,
            "namespace": name.namespace,
            "group": name.group,
            "dcs": section(&self.target.dcs),
            "capture_started": time(self.started),
            "capture_ended": time(self.ended),
            "nodes": nodes,
            "read": read,
            "left_out": "values that are not known to be harmless; equal values have equal marks",
        })
    }
}

/// The name of the DCS as a section of the configuration.
fn section(dcs: &Dcs) -> &'static str {
    match dcs {
        Dcs::Etcd3(_) => "etcd3",
        Dcs::Etcd2(_) => "etcd",
        Dcs::Consul(_) => "consul",
        Dcs::ZooKeeper(_) => "zookeeper",
        Dcs::Kubernetes(_) => "kubernetes",
        Dcs::Raft(_) => "raft",
        Dcs::Exhibitor => "exhibitor",
        Dcs::OnMembers => "unknown",
    }
}

fn server(server: &DcsServer) -> Value {
    json!({
        "endpoint": server.endpoint,
        "name": server.name,
        "version": server.version,
        "is_leader": server.is_leader,
        "database_bytes": server.database_bytes,
        "database_bytes_in_use": server.database_bytes_in_use,
        "quota_bytes": server.quota_bytes,
        "alarms": server.alarms,
        "latency_ms": server.latency_ms,
        "clock_ahead_seconds": server.clock_ahead_seconds,
        "error": server.error,
        "not_checked": server.not_checked,
        "is_learner": server.is_learner,
    })
}

/// The address of a member, without its secrets.
fn endpoint(asked: &Asked) -> String {
    asked.url.as_ref().map_or_else(|| "no address".to_owned(), Address::to_string)
}

/// What did not work, in words.
fn failures(taken: &Taken) -> Vec<String> {
    let dcs = taken.keys.as_ref().err().map(|error| format!("the DCS: {error}"));
    let incomplete = taken.keys.iter().filter_map(|keys| keys.incomplete.as_ref());
    let doubts = taken.doubts.iter().chain(incomplete).map(|doubt| format!("the DCS: {doubt}"));
    let of_servers = taken
        .servers
        .iter()
        .filter_map(|server| Some(format!("the DCS, {}: {}", server.endpoint, server.error.as_ref()?)));
    let withheld = taken.withheld.iter().cloned();
    let of_members = missing_answers(taken);
    dcs.into_iter().chain(doubts).chain(of_servers).chain(withheld).chain(of_members).chain(bounds(taken)).collect()
}

/// The members' answers that are missing, and why; of very many only the number.
fn missing_answers(taken: &Taken) -> Vec<String> {
    const MAX_LINES: usize = 50;
    let answers = taken.asked.iter().flat_map(|asked| asked.answers.iter().map(move |answer| (asked, answer)));
    let mut missing: Vec<String> = answers
        .filter_map(|(asked, (path, answer))| match answer {
            Ok(_) | Err(OnlineError::Bound(_)) => None,
            Err(error) => Some(format!("{}, GET {path} of {}: {}", asked.id.name, endpoint(asked), error.reason())),
        })
        .collect();
    if MAX_LINES < missing.len() {
        let more = missing.len() - MAX_LINES;
        missing.truncate(MAX_LINES);
        missing.push(format!("{more} more answers of members are missing"));
    }
    missing
}

/// The bounds that were reached, each with the number of answers that are missing.
fn bounds(taken: &Taken) -> impl Iterator<Item = String> {
    let mut missing: BTreeMap<&str, usize> = BTreeMap::new();
    for (_, answer) in taken.asked.iter().flat_map(|asked| &asked.answers) {
        if let Err(OnlineError::Bound(bound)) = answer {
            *missing.entry(bound).or_default() += 1;
        }
    }
    let of_all = taken.asked.len();
    missing.into_iter().map(move |(bound, count)| {
        format!(
            "{count} answers of {of_all} members were not read, because the limit is {bound}; \
             without an answer a member is judged by the DCS alone"
        )
    })
}

/// Makes equal secrets of one capture alike; it is gone when the program ends.
static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// A text with its secrets hidden.
pub(super) fn redacted(text: &str, origin: Origin) -> String {
    disclosure::redact(text, parse_json::parse(NOWHERE, text).ok().as_mut(), origin, &KEY)
}

/// A configuration with its secrets hidden, which parses as before if it did.
pub fn redacted_configuration(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    disclosure::redact(&text, yaml::parse(NOWHERE, &text).ok().as_mut(), Origin::Local, &KEY)
}

impl Picture {
    /// Remembers the secrets in the files of a node's configuration, so that the logs which are added later do not show them.
    pub fn remember_secrets(&mut self, files: &[RawFile]) {
        for file in files {
            let text = String::from_utf8_lossy(&file.bytes);
            let Ok(mut tree) = yaml::parse(NOWHERE, &text) else { continue };
            disclosure::show(&text, Some(&mut tree), Origin::Local);
            self.secrets.add_of(&tree);
        }
    }
}

/// The most characters of a name in a path: with four bytes each they fit into what file systems take.
const MAX_NAME_CHARACTERS: usize = 48;

/// The name of a member or a cluster as a part of a path, in an archive and on disk. One that cannot be one as it is gets a sum
/// at its end, so that different names stay different.
pub fn file_name(name: &str) -> String {
    let is_odd = |letter: char| letter.is_control() || matches!(letter, '/' | '\\');
    let plain = name.chars().take(MAX_NAME_CHARACTERS).map(|letter| if is_odd(letter) { '_' } else { letter });
    let mut plain: String = plain.collect();
    if plain.is_empty() || plain.starts_with('.') {
        // What begins with a dot is hidden, and `..` leads out of the folder.
        plain.replace_range(..plain.len().min(1), "_");
    }
    if plain == name {
        return plain;
    }
    let sum: String = Sha256::digest(name).iter().take(4).map(|byte| format!("{byte:02x}")).collect();
    format!("{plain}-{sum}")
}

/// JSON as people read it.
pub(crate) fn pretty(value: &Value) -> String {
    let text = serde_json::to_string_pretty(value).expect("a tree of JSON can be written");
    text + "\n"
}

fn time(seconds: f64) -> String {
    let time = jiff::Timestamp::from_millisecond((seconds * 1e3) as i64).unwrap_or_default();
    time.to_string()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn any_name_is_a_part_of_a_path() {
        assert_eq!(file_name("pg-1.example"), "pg-1.example");
        let long = "é".repeat(100_000);
        let odd = ["", ".", "..", "../../x", "a\0b", "a_b\n", "a\nb", "a/b", "a\\b", ".hidden", &long];
        let names: BTreeSet<String> = odd.iter().map(|name| file_name(name)).collect();
        assert_eq!(names.len(), odd.len());
        for name in names {
            assert!(!name.starts_with('.') && name.len() < 255 && !name.contains(['/', '\\', '\0', '\n']), "{name}");
        }
    }
}
