//! What it means that a member's REST API was not reached: that depends on where the reader of the input was.

use patrolint_model::cluster::Member;
use patrolint_model::cluster::{MemberRole, PostgresState, ReplicationState};
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::dcs_key::DcsKey;
use patrolint_model::version::PatroniVersion;

use crate::snapshot::ClusterSnapshot;
use crate::snapshot::node::{Given, Node};

/// Since this release a replica reports whether it streams.
///
/// Source: patroni/api.py, `RestApiHandler.get_postgresql_status`, 3.0.4.
const REPORTS_STREAMING: PatroniVersion = PatroniVersion::new(3, 0, 4);

/// A REST API that the reader of the input did not reach, of a member that may run: whether other members reach it is another
/// question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreached {
    /// The error of the reader.
    pub reason: String,
    /// Whether the member certainly runs: the leader lists it as streaming, or it has renewed its key in its last loop.
    pub runs: bool,
}

impl Unreached {
    /// What a reader's error means for a member with this key; `None`: the member does not run, by the leader's list or by its key,
    /// which it no longer renews. `is_listed`: whether the leader lists it as streaming.
    pub(super) fn judge(
        reason: &str,
        member: &Member,
        key: &DcsKey,
        is_listed: Option<bool>,
        config: &GlobalConfig,
    ) -> Option<Self> {
        let cascades = member.tags.as_ref().is_ok_and(|tags| tags.replicatefrom.is_some() || tags.nostream);
        let runs = match (is_listed, has_renewed(key, config)) {
            (Some(true), _) | (_, Some(true)) => true,
            (_, Some(false)) => return None,
            (Some(false), None) if !cascades => return None,
            (_, None) => false,
        };
        Some(Self { reason: reason.to_owned(), runs })
    }
}

impl ClusterSnapshot {
    /// Whether replicas answer, and none of those that would stream from the leader does: its PostgreSQL is gone, however fresh its key is.
    pub(crate) fn feeds_nobody(&self) -> bool {
        let streams = |name: &String| {
            let node = Node::of(Some(self), Some(name), None, Given::default());
            let answer = node.rest?.own(name)?;
            let is_direct = ["replicatefrom", "nostream"].iter().all(|tag| answer.at(&["tags", tag]).is_none());
            let is_witness =
                is_direct && PostgresState::runs(answer) && MemberRole::of(answer) == Some(MemberRole::Replica);
            (is_witness && REPORTS_STREAMING <= node.release.value()?).then(|| ReplicationState::streams(answer))
        };
        self.rest.keys().filter_map(streams).max() == Some(false)
    }
}

/// Whether the member has renewed its key in its last loop; `None` if the input does not show when the key expires.
fn has_renewed(key: &DcsKey, config: &GlobalConfig) -> Option<bool> {
    let left_seconds = i128::from(key.ttl_seconds?);
    let longest_loop = config.loop_wait_seconds + config.retry_timeout_seconds;
    Some(config.ttl_seconds - longest_loop <= left_seconds)
}
