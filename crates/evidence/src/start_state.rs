//! The facts that a plan records before its first step, so that `plan --check` can say what has changed since.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Mapping, Node, Value};
use patrolint_model::version::PatroniVersion;

use crate::snapshot::ClusterSnapshot;

/// The tags that people set for the time of a maintenance.
const TAGS: [&str; 4] = ["nofailover", "noloadbalance", "nostream", "nosync"];

/// A cluster at one moment.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct StartState {
    /// In seconds since 1970.
    pub time: Option<i64>,
    /// The holder of the leader key.
    pub leader: Option<String>,
    /// The members by name.
    pub members: BTreeMap<String, MemberStart>,
    /// The numbers and switches of the dynamic configuration. Other values are left out, because they may be secrets.
    pub settings: BTreeMap<String, String>,
}

/// A member at that moment.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct MemberStart {
    /// Its version of Patroni.
    pub patroni: Option<String>,
    /// Its version of PostgreSQL.
    pub postgres: Option<String>,
    /// Which of nofailover, noloadbalance, nostream and nosync are set.
    pub tags: Vec<String>,
}

impl StartState {
    /// The facts of the cluster as it is now.
    pub fn of(cluster: &ClusterSnapshot) -> Self {
        let member = |name: &str| {
            let key = cluster.member_key(name);
            let release = key.and_then(|key| key.get("version")?.as_str()?.parse::<PatroniVersion>().ok());
            let server = cluster.own_answer(name).and_then(|answer| match answer.get("server_version")?.value {
                Value::Int(number @ 100_000..) => Some(format!("{}.{}", number / 10_000, number % 10_000)),
                _ => None,
            });
            let is_set =
                |tag: &&str| key.and_then(|key| key.at(&["tags", tag])).is_some_and(|it| python::truthy(&it.value));
            let tags = TAGS.into_iter().filter(is_set).map(str::to_owned).collect();
            (name.to_owned(), MemberStart { patroni: release.map(|it| it.to_string()), postgres: server, tags })
        };
        let config = cluster.written_config();
        let parameters = plain_values(config.and_then(|config| config.at(&["postgresql", "parameters"])));
        let parameters = parameters.filter(|(name, _)| !Parameter::definitions(name).is_empty());
        Self {
            time: cluster.taken_at.or(cluster.probes.read_at()).map(|time| time as i64),
            leader: cluster.leader().map(str::to_owned),
            members: cluster.member_names().into_iter().map(member).collect(),
            settings: plain_values(config).chain(parameters).collect(),
        }
    }
}

fn plain_values(section: Option<&Node>) -> impl Iterator<Item = (String, String)> {
    let entries = section.and_then(Node::as_mapping).into_iter().flat_map(Mapping::effective);
    entries.filter_map(|entry| {
        let text = python::str(&entry.value.value);
        let is_plain = match entry.value.value {
            Value::Bool(_) => return Some((entry.key.as_str()?.to_owned(), text.to_lowercase())),
            Value::Int(_) | Value::Float(_) => true,
            _ => {
                let unit = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
                ["", "kB", "MB", "GB", "TB", "ms", "s", "min", "h", "d", "on", "off", "quorum"].contains(&unit)
            }
        };
        is_plain.then_some((entry.key.as_str()?.to_owned(), text))
    })
}

impl ClusterSnapshot {
    /// When a member's host was started, in seconds since 1970.
    pub fn booted_at(&self, member: &str) -> Option<i64> {
        self.probes.hosts.get(member)?.field("system", "booted_at").as_i64()
    }
}
