//! What maintenance of a member depends on, beyond what Patroni's decisions read.

use std::collections::BTreeMap;
use std::net::IpAddr;

use patrolint_model::cluster::site_in;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node as Tree;
use patrolint_model::typed_time::recorded_seconds;

use crate::snapshot::dcs_servers::host_and_port;
use crate::snapshot::node::{Given, Node};
use crate::snapshot::{ClusterSnapshot, LocalConfiguration};

/// Facts about a member.
#[derive(Clone, Debug, Default)]
pub struct Upkeep {
    /// The host in its `api_url`, unless that means another machine on each machine.
    pub host: Option<String>,
    /// `server_version_num` by its REST answer.
    pub server_version: Option<u32>,
    /// When its PostgreSQL started, by its own clock, in seconds since 1970.
    pub started_at: Option<i64>,
    /// Whether a restart is pending: the parameters that require it as far as they are shown, each with whether it shrinks.
    pub pending_restart: Option<Vec<(String, bool)>>,
    /// Whether Patroni repairs a diverged data directory: by pg_rewind, or by a new copy.
    pub rewinds: bool,
    /// Whether somebody has paused its replay: it then follows no new timeline.
    pub pauses_replay: bool,
    /// Whether Patroni will restart its PostgreSQL at a set time.
    pub has_scheduled_restart: bool,
    /// The WAL that it has received and not yet replayed.
    pub replay_backlog_bytes: i128,
    /// Whether its configuration requires a watchdog.
    pub requires_watchdog: bool,
    /// The `site` in its configuration, which a release without sites does not publish.
    pub configured_site: Option<String>,
}

impl Upkeep {
    /// Of every member of a cluster, by name; also of those of which only the configuration is left.
    pub fn of_members(cluster: &ClusterSnapshot, configurations: &[LocalConfiguration]) -> BTreeMap<String, Self> {
        let own =
            configurations.iter().filter(|file| file.scope.as_ref() == Some(&cluster.scope) && cluster.group.is_none());
        let files: BTreeMap<&str, &Tree> =
            own.filter_map(|file| file.node.as_deref().zip(file.document.as_ref())).collect();
        let dynamic = cluster.dynamic();
        let of = |name: &str| {
            let node = Node::of(Some(cluster), Some(name), None, Given::default());
            let (answer, key) =
                (node.rest.and_then(|rest| rest.own(name)), node.key.and_then(|key| key.json.as_deref()));
            let field = |field: &str| answer.or(key)?.get(field).filter(|node| python::truthy(&node.value));
            let is_on = |setting: &str| {
                let mut documents = files.get(name).copied().into_iter().chain(&dynamic);
                documents
                    .find_map(|document| document.at(&["postgresql", setting]))
                    .is_some_and(|it| python::truthy(&it.value))
            };
            Self {
                host: key.and_then(|key| key.get("api_url")?.as_str()).and_then(remote_host),
                server_version: field("server_version").and_then(|it| u32::try_from(python::int(&it.value)?).ok()),
                started_at: field("postmaster_start_time")
                    .and_then(Tree::as_str)
                    .and_then(recorded_seconds)
                    .map(|seconds| seconds as i64),
                pending_restart: match (
                    field("pending_restart").map(|_| changes(field("pending_restart_reason"))),
                    cluster.expected_restarts.get(name),
                ) {
                    // An empty list stands for parameters that are not known.
                    (Some(known), Some(expected)) if !known.is_empty() => Some([known, expected.clone()].concat()),
                    (known, expected) => known.or(expected.cloned()),
                },
                rewinds: is_on("use_pg_rewind") || is_on("remove_data_directory_on_diverged_timelines"),
                pauses_replay: field("xlog")
                    .and_then(|wal| wal.get("paused"))
                    .is_some_and(|it| python::truthy(&it.value)),
                has_scheduled_restart: field("scheduled_restart").is_some(),
                replay_backlog_bytes: replay_backlog_bytes(answer, key).unwrap_or(0),
                requires_watchdog: cluster.watched.contains(name),
                configured_site: files.get(name).and_then(|file| site_in(file.get("site"))),
            }
        };
        cluster
            .member_names()
            .into_iter()
            .chain(files.keys().copied())
            .map(|name| (name.to_owned(), of(name)))
            .collect()
    }

    /// PostgreSQL starts, later than any time in the input.
    pub fn restart(&mut self) {
        (self.started_at, self.pending_restart, self.pauses_replay) = (Some(i64::MAX), None, false);
    }
}

/// The WAL that a replica has received and not yet replayed, by its REST answer or else by its member key (Patroni 4.1 and newer).
pub fn replay_backlog_bytes(answer: Option<&Tree>, key: Option<&Tree>) -> Option<i128> {
    let difference = |node: &Tree, received: &str, replayed: &str| {
        let position = |field: &str| python::int(&node.get(field)?.value).filter(|lsn| 0 < *lsn);
        Some((position(received)? - position(replayed)?).max(0))
    };
    let answered = answer.and_then(|answer| difference(answer.get("xlog")?, "received_location", "replayed_location"));
    answered.or_else(|| difference(key?, "receive_lsn", "replay_lsn"))
}

/// Source: patroni/postgresql/config.py, `get_param_diff`, 3.3.0 to 4.1.5.
fn changes(reasons: Option<&Tree>) -> Vec<(String, bool)> {
    let entries = reasons.and_then(Tree::as_mapping).into_iter().flat_map(|reasons| reasons.effective());
    let changes = entries.filter_map(|entry| {
        let number = |field: &str| python::parse_int(&entry.value.get(field)?.value, None);
        Some((entry.key.as_str()?.to_owned(), number("new_value") < number("old_value")))
    });
    changes.collect()
}

/// The host in an address, unless that means another machine on each machine.
pub fn remote_host(url: &str) -> Option<String> {
    let host = host_and_port(url).0;
    let is_local = match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) => address.is_loopback() || address.is_unspecified(),
        Err(_) => matches!(host.to_lowercase().split('.').next(), Some("" | "*" | "localhost")),
    };
    (!is_local).then_some(host)
}
