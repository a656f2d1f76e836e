//! Leaves out the clusters that exceed a bound.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_model::bounds::{MAX_CASCADE, MAX_MEMBERS, MAX_MEMBERS_BYTES, MAX_VIEWED, MEMBER_BYTES};
use patrolint_model::syntax::tree::Node;

use crate::assemble::Assembly;
use crate::snapshot::ClusterSnapshot;

impl ClusterSnapshot {
    /// The bound that its members exceed, in words.
    pub(super) fn excess(&self) -> Option<String> {
        let keys = self.dcs.as_ref().map(|dcs| &dcs.keys);
        let key = |name: &str| keys?.get(name)?.json.as_deref();
        let standbys = key("sync").and_then(|sync| sync.get("sync_standby")?.as_str()).unwrap_or_default();
        let in_failsafe = key("failsafe").and_then(Node::as_mapping).map_or(0, |names| names.entries.len());
        let of_keys = keys.into_iter().flatten().filter(|(name, _)| name.starts_with("members/"));
        let of_answers = self.rest.iter().filter_map(|(name, answer)| answer.own(name));
        let bytes = of_keys.map(|(name, key)| name.len() + key.value.0.len());
        let bytes: usize =
            bytes.chain(of_answers.map(|answer| answer.span.end.saturating_sub(answer.span.start))).sum();
        let are_many = MAX_CASCADE < (keys.map_or(0, BTreeMap::len) + self.rest.len()).max(bytes / MEMBER_BYTES);
        let members = if are_many { self.member_names() } else { BTreeSet::new() };
        if MAX_MEMBERS < members.len().max(standbys.split(',').count()).max(in_failsafe) {
            return Some(format!("it has more than {MAX_MEMBERS} members, or names in /sync or /failsafe"));
        }
        if MAX_MEMBERS_BYTES < bytes {
            return Some(format!("the keys and answers of its members take more than {} MiB", MAX_MEMBERS_BYTES >> 20));
        }
        let (mut cascading, mut releases) = (0, BTreeSet::new());
        for name in &members {
            let (key, answer) = (key(&format!("members/{name}")), self.rest.get(*name).and_then(|it| it.own(name)));
            let text = |path: &[&str]| answer.into_iter().chain(key).find_map(|it| it.at(path)?.as_str());
            cascading += usize::from(text(&["tags", "replicatefrom"]).is_some());
            releases.extend(text(&["patroni", "version"]).or_else(|| text(&["version"])));
        }
        let count = members.len();
        let most = MAX_VIEWED.checked_div(count.max(bytes / MEMBER_BYTES))?.max(1);
        if most < cascading {
            return Some(format!("more than {most} of its {count} members have the tag replicatefrom"));
        }
        (most < releases.len()).then(|| format!("its {count} members run more than {most} releases"))
    }
}

impl Assembly {
    /// Leaves out the clusters with too many members; a verdict on only some of them would be wrong.
    pub(super) fn refuse_crowds(&mut self) {
        let mut crowds = Vec::new();
        self.snapshot.clusters.retain(|cluster| {
            let crowd = cluster.excess().map(|reason| (format!("cluster {}", cluster.name()), reason));
            crowd.map(|crowd| crowds.push(crowd)).is_none()
        });
        crowds.into_iter().for_each(|(name, reason)| self.exceeds(&name, reason));
    }
}
