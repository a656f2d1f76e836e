//! Compares an input that is not used with the one that is, so that bad news is not dropped as a copy.

use std::collections::BTreeMap;

use patrolint_formats::forms::content::Standby;
use patrolint_model::cluster::{MemberRole, PostgresState, ReplicationState};
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::snapshot::{ClusterSnapshot, RestAnswer};

type Keys = BTreeMap<String, DcsKey>;

/// A failure that a list of members shows, and the keys in use do not. A list has no time, so it may be the newer one.
pub(super) fn hidden_failure(used: &Keys, listed: &Keys) -> Option<String> {
    if used.contains_key("leader") && !listed.contains_key("leader") {
        return Some("no leader".to_owned());
    }
    let runs = |key: &DcsKey| key.json.as_deref().is_some_and(PostgresState::runs);
    let streams = |key: &DcsKey| key.json.as_deref().is_some_and(ReplicationState::streams);
    let is_replica = |key: &DcsKey| key.json.as_deref().and_then(MemberRole::of) == Some(MemberRole::Replica);
    // Old versions of patronictl call every replica running.
    let shows_streaming =
        listed.values().any(|key| key.json.as_deref().is_some_and(|json| json.get("replication_state").is_some()));
    let is_cut_off = |row| shows_streaming && is_replica(row) && !streams(row);
    used.iter().filter(|(_, key)| runs(key)).find_map(|(name, key)| {
        let member = name.strip_prefix("members/")?;
        match listed.get(name) {
            None => Some(format!("no member {member}")),
            Some(row) if !runs(row) => Some(format!("that {member} is not running")),
            Some(row) if is_cut_off(row) && streams(key) => Some(format!("that {member} is not streaming")),
            Some(_) => None,
        }
    })
}

/// Whether a REST answer shows the rules a stopped PostgreSQL, a paused replay or a missing leader, which is what metrics can show, too.
pub(super) fn has_troubled_answer(cluster: &ClusterSnapshot) -> bool {
    let is_sound = |answer: &Node| {
        PostgresState::runs(answer)
            && !answer.at(&["xlog", "paused"]).is_some_and(|paused| python::truthy(&paused.value))
            && !answer.get("cluster_unlocked").is_some_and(|unlocked| python::truthy(&unlocked.value))
    };
    cluster.rest.values().map(RestAnswer::body).any(|answer| !answer.is_some_and(is_sound))
}

/// A member that streams from the leader by its key, and not by these rows of `pg_stat_replication`.
pub(super) fn missing_standby(cluster: &ClusterSnapshot, rows: &[Standby]) -> Option<String> {
    let senders: BTreeMap<String, bool> =
        rows.iter().filter(|row| row.is_of_sender).map(|row| (row.name.to_lowercase(), row.is_streaming)).collect();
    cluster.dcs.as_ref().filter(|_| rows.is_empty() || !senders.is_empty())?.keys.iter().find_map(|(name, key)| {
        let (member, key) = (name.strip_prefix("members/")?, key.json.as_deref()?);
        let is_expected = ReplicationState::streams(key)
            && key.at(&["tags", "replicatefrom"]).is_none()
            && cluster.leader() != Some(member);
        (is_expected && senders.get(&member.to_lowercase()) != Some(&true)).then(|| member.to_owned())
    })
}
