//! The client path: relates the addresses in the configurations of HAProxy, PgBouncer and vip-manager to the members.
//!
//! Each function yields items with these relations; the conditions are in the pages.

pub(crate) mod firewall;
pub(crate) mod haproxy;
pub(crate) mod pgbouncer;
mod rest_endpoint;
pub(crate) mod sessions;
pub(crate) mod vip_manager;

use minijinja::Value;
use minijinja::value::Serde;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use patrolint_evidence::tools::is_same_host;

use crate::facts::Subject;
use crate::facts::missing::{MissingFact, MissingKind};
use crate::functions::Hit;

/// A member, as in `nodes`.
#[derive(Debug, Deserialize)]
struct MemberAddress {
    name: String,
    host: String,
    port: u16,
    addresses: Vec<String>,
    api_scheme: Option<String>,
    api_host: Option<String>,
    api_port: Option<u16>,
    is_leader: bool,
    is_candidate: bool,
    /// The ports of all poolers on its host, if a repository shows them.
    #[serde(default)]
    pooler_ports: Option<Vec<u16>>,
}

/// What the name of a backend or a database says about its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Purpose {
    Writes,
    Reads,
    Unknown,
}

impl MemberAddress {
    fn all(subject: &Subject<'_>) -> Result<Vec<Self>, Vec<MissingFact>> {
        let members: Vec<Self> = fact(subject, "nodes")?;
        if members.is_empty() {
            Err(vec![MissingFact::new(MissingKind::Other, "no addresses", "the members")])
        } else {
            Ok(members)
        }
    }

    fn hosts(&self) -> impl Iterator<Item = &str> {
        self.addresses.iter().chain(&self.api_host).map(String::as_str)
    }

    /// Whether it runs on this host. A host that has the member's name counts as its own.
    fn is_on(&self, host: &str) -> bool {
        self.hosts().chain([self.name.as_str()]).any(|own| is_same_host(own, host))
    }
}

impl Purpose {
    fn of_name(name: &str) -> Self {
        const READS: [&str; 16] = [
            "all",
            "any",
            "async",
            "offline",
            "read",
            "readonly",
            "reader",
            "reads",
            "replica",
            "replicas",
            "ro",
            "secondary",
            "slave",
            "standby",
            "standbys",
            "sync",
        ];
        const WRITES: [&str; 8] = ["leader", "master", "primary", "readwrite", "rw", "write", "writer", "writes"];
        let name = name.to_ascii_lowercase().replace(['-', '.'], "_").replace("read_write", "rw");
        let name = name.replace("standby_leader", "leader");
        // The end of a name says more than its beginning, which is often the name of the cluster.
        let of_word = |word| match (READS.contains(&word), WRITES.contains(&word)) {
            (true, _) => Some(Self::Reads),
            (_, true) => Some(Self::Writes),
            _ => None,
        };
        name.rsplit(|letter: char| !letter.is_ascii_alphabetic()).find_map(of_word).unwrap_or(Self::Unknown)
    }
}

/// One of the names that expressions see, as a type.
fn fact<T: DeserializeOwned>(subject: &Subject<'_>, name: &str) -> Result<T, Vec<MissingFact>> {
    let value = subject.values.get_attr(name).ok().and_then(|value| serde_json::to_value(value).ok());
    value
        .and_then(|value| serde_json::from_value(value).ok())
        .ok_or_else(|| vec![MissingFact::of_names(&[name.to_owned()])])
}

fn item(facts: &serde_json::Value) -> Hit {
    Hit::default().with("item", Value::from(Serde(facts)))
}

/// The item, if there is exactly one.
fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}
