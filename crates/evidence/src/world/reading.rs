//! What the processes of one release read of a cluster: loaded once, and changed in place by what is supposed.

use std::sync::Arc;

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::{
    Answers, Cluster, FailoverKey, Member, MemberStatus, Raised, Restriction, SyncKey, SyncState, Tags,
};
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::syntax::tree::Node;

/// The cluster, its configuration and the answers of its members, as the processes of one release read them.
///
/// The parts are shared between the worlds in which they are the same.
#[derive(Clone, Debug)]
pub struct Reading {
    pub(super) behaviours: Behaviours,
    pub(super) cluster: Result<Arc<Cluster>, Raised>,
    pub(super) config: Arc<GlobalConfig>,
    pub(super) answers: Arc<Answers>,
}

impl Reading {
    /// What the release does.
    pub fn behaviours(&self) -> Behaviours {
        self.behaviours
    }

    /// The cluster as read from the DCS.
    ///
    /// # Errors
    ///
    /// The data in the DCS is such that Patroni's own loader fails.
    pub fn cluster(&self) -> Result<&Cluster, &Raised> {
        self.cluster.as_deref()
    }

    /// The dynamic configuration.
    pub fn config(&self) -> &GlobalConfig {
        &self.config
    }

    /// The same, to keep.
    pub fn shared_config(&self) -> Arc<GlobalConfig> {
        Arc::clone(&self.config)
    }

    /// What the members' REST APIs answer.
    pub fn answers(&self) -> &Answers {
        &self.answers
    }

    pub(super) fn change(&mut self, change: &Change) {
        change.apply(&mut self.cluster, self.behaviours);
    }

    pub(super) fn answer(&mut self, name: &str, status: MemberStatus) {
        Arc::make_mut(&mut self.answers).set(name, status.for_release(self.behaviours));
    }
}

/// A supposed change of the DCS.
#[derive(Clone, Debug)]
pub(super) enum Change {
    /// `/leader` names this member.
    Leader(String),
    /// There is no `/leader`.
    LockIsFree,
    /// The key of this member is gone.
    Expired(String),
    /// `/failover` holds this request.
    Request(FailoverKey),
    /// `/status` holds this position, bytes.
    Position(i128),
    /// The position of the leader is lower by so many bytes.
    LessLag(i128),
    /// `/sync` has this value; `None`: there is no such key.
    Sync(Option<SyncKey>),
    /// `quorum` of `/sync` is another one.
    Quorum(i128),
    /// `/history` leads up to this timeline.
    Timeline(i128),
    /// `/failsafe` lists all members.
    Failsafe,
    /// A member publishes other tags.
    Tags { name: String, tags: Arc<Node> },
    /// A member publishes a false value for this tag beside its other ones.
    Freed(String, Restriction),
}

impl Change {
    /// Changes the cluster as a release with `behaviours` would have loaded it. One that cannot be loaded stays so.
    pub(super) fn apply(&self, cluster: &mut Result<Arc<Cluster>, Raised>, behaviours: Behaviours) {
        let Ok(loaded) = cluster else { return };
        let loaded = Arc::make_mut(loaded);
        match self {
            Self::Leader(name) => {
                loaded.leader = Some(name.clone());
                let site = loaded.member(name).and_then(|leader| leader.site.clone());
                loaded.current_site = site.filter(|_| behaviours.has(Behaviour::Sites));
                if let Some(raised) = loaded.member(name).and_then(|leader| leader.shapeless.clone()) {
                    *cluster = Err(raised);
                }
            }
            Self::LockIsFree => loaded.leader = None,
            Self::Expired(name) => {
                let others = loaded.members.iter().filter(|member| member.name != *name);
                loaded.members = others.cloned().collect::<Vec<_>>().into();
            }
            Self::Request(request) => {
                let site = request.site.clone().filter(|_| behaviours.has(Behaviour::Sites));
                loaded.failover = Some(FailoverKey { site, ..request.clone() });
            }
            Self::Position(bytes) if behaviours.has(Behaviour::StatusHoldsPosition) => loaded.last_lsn = *bytes,
            Self::Position(_) => {}
            Self::LessLag(bytes) => loaded.last_lsn = loaded.last_lsn.saturating_sub(*bytes).max(0),
            Self::Sync(Some(key)) => loaded.sync = SyncState::of(key, behaviours),
            Self::Sync(None) => loaded.sync = SyncState::missing(behaviours),
            Self::Quorum(quorum) => loaded.sync.quorum = *quorum,
            Self::Timeline(timeline) => loaded.timeline = *timeline,
            Self::Failsafe => {
                let members = loaded.members.iter().filter(|member| member.api_url.is_some());
                loaded.failsafe = Some(members.map(|member| (member.name.clone(), member.api_url.clone())).collect());
            }
            Self::Tags { name, tags } => {
                let read = Tags::read(Some(tags), behaviours);
                change_member(loaded, name, |member| {
                    if member.shapeless.is_none() {
                        member.tags = read.clone();
                    }
                });
            }
            Self::Freed(name, restriction) => change_member(loaded, name, |member| {
                member.tags = member.tags.clone().map(|tags| tags.with(*restriction, false));
            }),
        }
    }
}

fn change_member(cluster: &mut Cluster, name: &str, change: impl Fn(&mut Member)) {
    let mut members = cluster.members.to_vec();
    members.iter_mut().filter(|member| member.name == name).for_each(change);
    cluster.members = members.into();
}
