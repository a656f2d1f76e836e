//! What can be planned.

use strum::{EnumString, IntoStaticStr, VariantNames};

use patrolint_decision::quorum::Site;
use patrolint_decision::quorum::situation::Mode;
use patrolint_decision::simulation::node::{Daemon, Node};
use patrolint_model::version::PatroniVersion;

use crate::plan::action::{Action, Verb};
use crate::rebuild::request::{RestoreRequest, UpgradeRequest};

/// What an operator has to get done.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Goal {
    /// Switch over to this member; `None`: to the best one.
    Switchover(Option<String>),
    /// Replace the data of this member by a new copy.
    Reinit(String),
    /// Reboot the hosts of these members; none: of all.
    Reboot(Vec<String>),
    /// Restart PostgreSQL on these members; none: where a restart is pending.
    Restart(Vec<String>),
    /// Install this release of Patroni everywhere.
    UpgradePatroni(PatroniVersion),
    /// Install this release of PostgreSQL everywhere, such as `16.4`. A newer major is upgraded to with the defaults of [`Goal::UpgradeMajor`].
    UpgradePostgres(String),
    /// Upgrade to a newer major version of PostgreSQL.
    UpgradeMajor(UpgradeRequest),
    /// Restore the cluster from its backups.
    Restore(RestoreRequest),
    /// Give the first member the second name.
    Rename(String, String),
    /// Take this member out for good.
    Remove(String),
    /// Add a member of this name.
    Add(String),
    /// Restart every server of the DCS.
    Dcs,
    /// Let a member of this site lead.
    SwitchSite(Site),
    /// Switch over to a member of this site, even if the leader is in it, as `patronictl switchover --site` does.
    SwitchoverToSite(Site),
    /// Make a primary cluster of this standby cluster.
    PromoteStandbyCluster,
    /// Make it a standby cluster of this host and port.
    DemoteToStandbyCluster(String, u16),
    /// Change `synchronous_mode`.
    ChangeMode(Mode),
    /// Pause the cluster.
    Pause,
    /// Resume it.
    Resume,
    /// Get out of the present trouble, without these members, which are lost for good.
    Recover(Vec<String>),
    /// Stop every member, without a failover.
    StopCluster,
    /// Start a stopped cluster.
    StartCluster {
        /// The member that led last; `None`: the one that the DCS shows.
        leader: Option<String>,
        /// Members that no input shows, because their keys have expired.
        members: Vec<String>,
    },
    /// Change the password of one of Patroni's roles.
    ChangePassword(PasswordRole),
    /// Renew the certificates of PostgreSQL and the REST API, from an authority that is trusted already.
    RenewCertificates,
    /// Renew the certificates from a new authority, which replaces the old one.
    ChangeAuthority,
    /// Move to another DCS.
    MoveDcs(DcsSection),
    /// Take the given steps, such as the rest of a saved plan.
    #[doc(hidden)]
    Continue {
        /// The steps.
        actions: Vec<Action>,
        /// See [`Goal::is_rescue`].
        is_rescue: bool,
    },
}

/// A section of `postgresql.authentication` in Patroni's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case", ascii_case_insensitive)]
#[non_exhaustive]
pub enum PasswordRole {
    /// The role with which Patroni manages PostgreSQL.
    Superuser,
    /// The role with which replicas stream.
    Replication,
    /// The role of pg_rewind.
    Rewind,
}

/// The section of Patroni's configuration for a DCS that a running cluster can move to.
///
/// Raft is missing because it has no majority while only the leader has moved, and Kubernetes because it needs pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
#[non_exhaustive]
pub enum DcsSection {
    /// etcd, through its API v3.
    Etcd3,
    /// etcd, through its API v2.
    Etcd,
    /// Consul.
    Consul,
    /// ZooKeeper.
    ZooKeeper,
    /// ZooKeeper, found through Exhibitor.
    Exhibitor,
}

impl Goal {
    /// The members that have to exist.
    pub fn members(&self) -> &[String] {
        match self {
            Self::Switchover(candidate) => candidate.as_slice(),
            Self::Reboot(names) | Self::Restart(names) => names,
            Self::SwitchSite(site) | Self::SwitchoverToSite(site) => &site.members,
            Self::Reinit(name) | Self::Rename(name, _) | Self::Remove(name) => std::slice::from_ref(name),
            _ => &[],
        }
    }

    /// Whether it begins with a cluster that may be in trouble.
    pub fn is_rescue(&self) -> bool {
        matches!(self, Self::Recover(_) | Self::Pause | Self::Resume | Self::Continue { is_rescue: true, .. })
    }

    /// The members that may be stopped, so that their keys are gone.
    pub(crate) fn returning(&self) -> Vec<&str> {
        let starts = |it: &&Action| {
            matches!(
                it.verb,
                Verb::Start | Verb::Reboot | Verb::UpgradePatroni | Verb::UpgradePostgres | Verb::MoveReplica
            )
        };
        match self {
            Self::StartCluster { leader, members } => leader.iter().chain(members).map(String::as_str).collect(),
            Self::Continue { actions, .. } => actions.iter().filter(starts).map(|it| it.subject.as_str()).collect(),
            _ => Vec::new(),
        }
    }

    /// Whether it is about every member that runs, and this one does not.
    pub(super) fn skips(&self, node: &Node) -> bool {
        let is_for_all = match self {
            Self::Reboot(names) => names.is_empty(),
            Self::UpgradePatroni(_) | Self::UpgradePostgres(_) | Self::RenewCertificates => true,
            Self::StopCluster => node.patroni == Daemon::Down,
            _ => false,
        };
        is_for_all && !node.runs()
    }

    /// Whether it only moves the leader.
    pub(crate) fn is_switchover(&self) -> bool {
        matches!(self, Self::Switchover(_) | Self::SwitchSite(_) | Self::SwitchoverToSite(_))
    }

    /// Whether it is work on the services or the files of every member.
    pub(crate) fn is_procedure(&self) -> bool {
        matches!(
            self,
            Self::StopCluster
                | Self::StartCluster { .. }
                | Self::ChangePassword(_)
                | Self::RenewCertificates
                | Self::ChangeAuthority
                | Self::MoveDcs(_)
        )
    }

    /// Whether its steps are fixed, so that they are only tried.
    pub(crate) fn has_given_steps(&self) -> bool {
        matches!(self, Self::Reinit(_) | Self::Continue { .. })
    }

    /// Whether it is the rest of a stop or a move, in which the DCS lacks replicas on purpose.
    pub(crate) fn continues_without_replicas(&self) -> bool {
        let Self::Continue { actions, .. } = self else { return false };
        actions.first().is_some_and(|it| it.is_of_whole_cluster() || it.verb == Verb::MoveReplica)
    }

    /// Whether it can begin with a cluster of which no member runs.
    pub(crate) fn begins_stopped(&self) -> bool {
        match self {
            Self::StartCluster { .. } => true,
            Self::Continue { actions, .. } => {
                !actions.is_empty() && actions.iter().all(|it| it.is_of_whole_cluster() && it.verb != Verb::Stop)
            }
            _ => false,
        }
    }
}
