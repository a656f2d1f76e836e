//! Whether there is a primary now, and whether a replica can come back.

use patrolint_evidence::wal_retention::{SlotLifetime, WalRetention};
use patrolint_model::cluster::{MemberRole, PostgresState, ReplicationState};
use patrolint_model::problem::Label;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;

/// The members that see no leader, if the keys of the DCS are missing or unconfirmed and no member answers as a primary.
pub(crate) fn members_without_leader(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let Some(cluster) = scene.cluster else { return Ok(Vec::new()) };
    let has_stale_leader = scene.leader().is_some() && cluster.dcs.as_ref().is_some_and(|dcs| dcs.is_unconfirmed);
    // Without a majority, each member of Raft keeps the old leader key in its own copy.
    let is_key_doubtful = has_stale_leader || cluster.is_read_through_members;
    let role_of_leader = scene.leader().and_then(|leader| MemberRole::of(scene.rest_json(leader)?));
    let is_demoted = is_key_doubtful && role_of_leader == Some(MemberRole::Replica);
    let has_own_copies = cluster.is_read_through_members && cluster.dcs_unreachable.is_some();
    if scene.settles_state() && !has_stale_leader && !is_demoted && !has_own_copies {
        return Ok(Vec::new());
    }
    // A member reports `cluster_unlocked` only after ttl, and never with Raft. Until then the roles have to show the outage.
    let answers: Option<Vec<_>> = cluster.rest.keys().map(|name| scene.rest_json(name)).collect();
    let has_no_upstream = answers.is_some_and(|all| 1 < all.len() && !all.into_iter().all(ReplicationState::streams));
    let roles_count = is_demoted || has_own_copies || cluster.dcs_unreachable.is_some() && has_no_upstream;
    let (mut hit, mut names) = (Hit::default(), Vec::new());
    for (name, answer) in cluster.rest.keys().filter_map(|name| Some((name, scene.rest_json(name)?))) {
        let flag = |field: &str| answer.get(field).filter(|node| python::truthy(&node.value));
        let leads = MemberRole::of(answer).is_some_and(|role| role.leads()) && PostgresState::runs(answer);
        if leads || flag("failsafe_mode_is_active").is_some() {
            return Ok(Vec::new());
        }
        if let Some(node) = flag("cluster_unlocked").or_else(|| flag("role").filter(|_| roles_count)) {
            hit.labels.push(Label { span: node.span, text: String::new() });
            names.push(name.clone());
        }
    }
    let is_dcs_silent = cluster.dcs_unreachable.is_some();
    // A member that sees a leader and streams shows that the primary is only missing from the input.
    let follows = |answer: &Node| ReplicationState::streams(answer) && answer.get("cluster_unlocked").is_none();
    let is_local =
        !is_dcs_silent && !is_demoted && cluster.rest.keys().filter_map(|it| scene.rest_json(it)).any(follows);
    let is_local = is_local || is_dcs_silent && !is_demoted && cluster.takes_client_writes;
    let hit = hit.with("is_dcs_silent", is_dcs_silent).with("is_demoted", is_demoted).with("is_local", is_local);
    Ok(if names.is_empty() { Vec::new() } else { vec![hit.with("names", names)] })
}

/// The replicas for which neither a slot nor an archive keeps WAL.
pub(crate) fn replicas_without_retention(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let Some(cluster) = scene.cluster else { return Ok(Vec::new()) };
    let uses_slots = subject
        .global
        .as_ref()
        .and_then(|global| global.slots.as_ref())
        .is_none_or(|slots| slots.use_slots != Ok(false));
    let replicas = scene.member_names().into_iter().filter(|name| !uses_slots && scene.leader() != Some(name));
    let mut retentions = replicas.filter_map(|name| WalRetention::of(scene.snapshot, cluster, name, scene.given));
    let unprotected = retentions.find(|it| it.slot == SlotLifetime::NoSlot && !it.restores);
    Ok(unprotected.map(|it| Hit::default().with("kept_bytes", it.kept_bytes)).into_iter().collect())
}
