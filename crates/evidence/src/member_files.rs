//! The members' own configurations, and what they would publish of them under another release.

use patrolint_model::syntax::tree::{Entry, Node, Value};
use patrolint_model::version::PatroniVersion;

use crate::node_configuration::NodeConfiguration;
use crate::snapshot::node::Given;
use crate::snapshot::{ClusterSnapshot, RestAnswer, Snapshot};

/// The configuration of one node of a cluster.
pub struct MemberFile<'a> {
    /// The node's name, if the input shows it.
    pub member: Option<&'a str>,
    /// Its files and its environment, merged.
    pub document: &'a Node,
    /// The release that reads it.
    pub release: PatroniVersion,
}

impl<'a> MemberFile<'a> {
    /// Those of this cluster that can be parsed.
    pub fn all(snapshot: &'a Snapshot, cluster: &ClusterSnapshot, given: Given) -> Vec<Self> {
        let is_same = |other: &ClusterSnapshot| {
            (&other.namespace, &other.scope, other.group) == (&cluster.namespace, &cluster.scope, cluster.group)
        };
        let mut files = Vec::new();
        for file in &snapshot.configurations {
            let node = NodeConfiguration::new(snapshot, file, given);
            if let Some(document) = &file.document
                && node.cluster.is_some_and(is_same)
            {
                files.push(Self { member: file.node.as_deref(), document, release: node.version });
            }
        }
        files
    }
}

impl ClusterSnapshot {
    /// The cluster once its members publish the sites in their configurations, which a release without sites does not do.
    pub fn with_configured_sites(&self, files: &[MemberFile<'_>]) -> Self {
        let mut cluster = self.clone();
        for file in files {
            let (Some(member), Some(site)) = (file.member, file.document.get("site")) else { continue };
            cluster.put(&format!("members/{member}"), "site", site.value.clone(), site.span);
            if self.leader() == Some(member) {
                cluster.put("status", "current_site", site.value.clone(), site.span);
            }
            if let Some(RestAnswer::Answered { json: Some(answer), .. }) = cluster.rest.get_mut(member)
                && let Value::Mapping(fields) = &mut answer.value
            {
                let key = Node { value: Value::String("site".into()), ..site.clone() };
                fields.entries.push(Entry { key, value: site.clone(), merged: false });
            }
        }
        cluster
    }
}
