//! A cluster at a glance for programs; `schemas/show-cluster.schema.json` describes it.

use std::collections::BTreeMap;

use serde::Serialize;

use patrolint_evidence::overview::{Known, Overview, Voice};
use patrolint_model::time::format_time;

use crate::overview::{Report, command, gaps, name};

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// The clusters as `schemas/show-cluster.schema.json` describes them.
pub fn document(report: &Report) -> Document<'_> {
    Document { schema_version: SCHEMA_VERSION, clusters: report.0.iter().map(ClusterDocument::of).collect() }
}

/// Every cluster in the input as patrolint reads it.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    clusters: Vec<ClusterDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ClusterDocument<'a> {
    /// The scope, or SCOPE if no input names it.
    cluster: &'a str,
    /// When it was read, in ISO 8601.
    taken_at: Option<String>,
    /// The member that holds the leader key.
    leader: Option<&'a str>,
    /// What is known of the cluster, by name.
    facts: BTreeMap<&'static str, FactDocument<'a>>,
    /// What is known of each member, by its name.
    members: BTreeMap<&'a str, BTreeMap<&'static str, FactDocument<'a>>>,
    /// Why the data may be stale, incomplete or inconsistent.
    doubts: &'a [String],
    /// Facts that the input lacks, each with a command that shows it.
    missing: Vec<Missing<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct FactDocument<'a> {
    /// The value that counts; null if no input shows it.
    value: Option<&'a str>,
    /// The input and its line.
    source: Option<&'a str>,
    /// Statements that do not count.
    others: Vec<Other<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct Other<'a> {
    value: &'a str,
    source: Option<&'a str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct Missing<'a> {
    member: Option<&'a str>,
    fact: &'static str,
    command: String,
}

impl<'a> ClusterDocument<'a> {
    fn of(cluster: &'a Overview) -> Self {
        let missing = gaps(cluster).map(|(member, topic)| {
            let command = command(cluster, member, topic);
            Missing { member, fact: name(topic), command }
        });
        Self {
            cluster: &cluster.scope,
            taken_at: cluster.taken_at.map(format_time),
            leader: cluster.leader.as_deref(),
            facts: documents(&cluster.facts),
            members: cluster.members.iter().map(|(name, facts)| (name.as_str(), documents(facts))).collect(),
            doubts: &cluster.doubts,
            missing: missing.collect(),
        }
    }
}

fn documents(facts: &[Known]) -> BTreeMap<&'static str, FactDocument<'_>> {
    facts.iter().map(|known| (name(known.topic), FactDocument::of(known))).collect()
}

impl<'a> FactDocument<'a> {
    fn of(known: &'a Known) -> Self {
        let others = known.others.iter().map(|voice| Other { value: &voice.value, source: source(voice) });
        Self {
            value: known.counts.as_ref().map(|counts| counts.value.as_str()),
            source: known.counts.as_ref().and_then(source),
            others: others.collect(),
        }
    }
}

fn source(voice: &Voice) -> Option<&str> {
    Some(voice.place.as_str()).filter(|place| !place.is_empty())
}
