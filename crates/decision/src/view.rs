//! What one Patroni process sees when it decides.

use patrolint_evidence::world::Reading;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::{Answers, Cluster, FailoverKey, LocalState, Member, MemberStatus, Raised};
use patrolint_model::config::global::GlobalConfig;

/// One process's view: its own facts, the cluster as it loaded it, and the answers that it would get.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    /// Name of the node.
    pub name: &'a str,
    /// What its release does.
    pub behaviours: Behaviours,
    /// The cluster as read from the DCS.
    pub cluster: &'a Cluster,
    /// The dynamic configuration.
    pub config: &'a GlobalConfig,
    /// The last state of the cluster in which it had a leader (`Ha.old_cluster`).
    pub old_cluster: &'a Cluster,
    /// The facts about its own PostgreSQL.
    pub local: &'a LocalState,
    /// What the members' REST APIs would answer.
    pub answers: &'a Answers,
    /// The time, in seconds since 1970.
    pub now: f64,
}

impl<'a> View<'a> {
    /// The view of the node `name`, which has read `cluster` and the rest of `reading`, and has seen no other state before.
    pub(crate) fn of(
        reading: &'a Reading,
        cluster: &'a Cluster,
        name: &'a str,
        local: &'a LocalState,
        now: f64,
    ) -> Self {
        View {
            name,
            behaviours: reading.behaviours(),
            cluster,
            config: reading.config(),
            old_cluster: cluster,
            local,
            answers: reading.answers(),
            now,
        }
    }

    /// What this node gets at the REST address of a member.
    pub(crate) fn answer_of(&self, member: &str) -> &'a MemberStatus {
        self.answers.read_by(self.name, member)
    }

    /// Whether this node's release has `behaviour`.
    pub fn has(&self, behaviour: Behaviour) -> bool {
        self.behaviours.has(behaviour)
    }

    /// `Ha.sync_mode_is_active`: requested, and the primary has put its name into `/sync`.
    pub fn sync_mode_is_active(&self) -> bool {
        self.config.synchronous_mode && !self.cluster.sync.is_empty()
    }

    /// `Ha.quorum_commit_mode_is_active`
    pub(crate) fn quorum_commit_mode_is_active(&self) -> bool {
        self.config.quorum_commit_mode && !self.cluster.sync.is_empty()
    }

    /// `Ha._sync_quorum_is_active`: whether the leader race counts votes.
    pub(crate) fn sync_quorum_is_active(&self) -> bool {
        let is_left_over = self.sync_mode_is_active() && 0 < self.cluster.sync.quorum;
        self.quorum_commit_mode_is_active() || is_left_over && self.has(Behaviour::LeftoverQuorumCounts)
    }

    /// `Ha.is_lagging`: by how many bytes `lsn` is behind, if that exceeds `maximum_lag_on_failover`.
    pub(crate) fn excessive_lag(&self, lsn: i128) -> Option<i128> {
        let lag_bytes = self.cluster.last_lsn.saturating_sub(lsn);
        (self.config.maximum_lag_on_failover < lag_bytes).then_some(lag_bytes)
    }

    /// `/failover`, unless it is empty.
    pub fn failover(&self) -> Option<&'a FailoverKey> {
        self.cluster.failover.as_ref().filter(|failover| failover.is_requested())
    }

    /// `Ha._get_failover_action_name`
    pub fn action(&self) -> Action {
        match self.failover() {
            None => Action::Failover,
            Some(_) if !self.has(Behaviour::SwitchoversAreNamed) => Action::Unnamed,
            Some(failover) if failover.leader().is_some() => Action::Switchover,
            Some(_) => Action::ManualFailover,
        }
    }
}

/// `member.nofailover`
pub fn nofailover(member: &Member) -> Result<bool, Raised> {
    Ok(member.tags.as_ref().map_err(Clone::clone)?.nofailover())
}

/// What Patroni calls the change of leader that it is working on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Nothing was requested.
    Failover,
    /// `/failover` names a candidate only.
    ManualFailover,
    /// `/failover` names the leader.
    Switchover,
    /// Either of the two, in releases that do not distinguish them (before 3.2.0).
    Unnamed,
}

impl Action {
    /// As in log lines.
    pub fn name(self) -> &'static str {
        match self {
            Self::Failover => "failover",
            Self::ManualFailover | Self::Unnamed => "manual failover",
            Self::Switchover => "switchover",
        }
    }

    /// The name without `manual`.
    pub(crate) fn bare_name(self) -> &'static str {
        match self {
            Self::Failover | Self::ManualFailover | Self::Unnamed => "failover",
            Self::Switchover => "switchover",
        }
    }

    /// As Python's `str.capitalize()` makes it.
    pub(crate) fn capitalized(self) -> &'static str {
        match self {
            Self::Failover => "Failover",
            Self::ManualFailover | Self::Unnamed => "Manual failover",
            Self::Switchover => "Switchover",
        }
    }

    /// As Python's `str.title()` makes it.
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Failover | Self::Unnamed => "Failover",
            Self::ManualFailover => "Manual Failover",
            Self::Switchover => "Switchover",
        }
    }
}
