//! What can be planned.

use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::operation::Operation;
use crate::decision::quorum::Site;
use crate::decision::quorum::situation::Mode;
use crate::model::version::PatroniVersion;

/// What an operator has to get done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    /// Reboot the hosts of these members; none: of all.
    Reboot(Vec<String>),
    /// Restart PostgreSQL on these members; none: where a restart is pending.
    Restart(Vec<String>),
    /// Install this release of Patroni everywhere.
    UpgradePatroni(PatroniVersion),
    /// Install this minor release of PostgreSQL everywhere, such as `16.4`.
    UpgradePostgres(String),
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
    /// The rest of a plan; with whether that is a recovery. The goals that functions such as [`Goal::stop_cluster`] make have this form too.
    Continue(Vec<Action>, bool),
}

impl Goal {
    /// A switchover to this member, or to the best one. It is a site without a name.
    pub fn switchover(candidate: Option<&str>) -> Self {
        Self::SwitchSite(Site { name: String::new(), members: candidate.into_iter().map(str::to_owned).collect() })
    }

    /// Replace the data of this member by a new copy. It is a plan with that one step left.
    pub fn reinit(member: &str) -> Self {
        Self::Continue(vec![Verb::Reinit.on(member)], false)
    }

    /// The member, if this is [`Goal::reinit`].
    pub(crate) fn reinitialised(&self) -> Option<&String> {
        let Self::Continue(actions, false) = self else { return None };
        if let [Action { verb: Verb::Reinit, subject, .. }] = actions.as_slice() { Some(subject) } else { None }
    }

    /// The members that have to exist.
    pub fn members(&self) -> &[String] {
        match self {
            Self::Reboot(names) | Self::Restart(names) | Self::SwitchSite(Site { members: names, .. }) => names,
            Self::Rename(name, _) | Self::Remove(name) => std::slice::from_ref(name),
            _ => self.reinitialised().map_or(&[], std::slice::from_ref),
        }
    }

    /// The members that an earlier step may have stopped, so that their keys are gone.
    pub(crate) fn returning(&self) -> Vec<&str> {
        let Self::Continue(actions, _) = self else { return Vec::new() };
        let starts = |it: &&Action| {
            matches!(it.verb, Verb::Start | Verb::Reboot | Verb::UpgradePatroni | Verb::UpgradePostgres)
                || it.operation() == Some(Operation::MoveReplica)
        };
        actions.iter().filter(starts).map(|action| action.subject.as_str()).collect()
    }

    /// Whether it is about every member that runs.
    pub(super) fn is_for_all(&self) -> bool {
        matches!(self, Self::Reboot(_) | Self::UpgradePatroni(_) | Self::UpgradePostgres(_))
            && self.members().is_empty()
    }

    /// Whether it begins with a cluster that may be in trouble.
    pub fn is_rescue(&self) -> bool {
        matches!(self, Self::Recover(_) | Self::Pause | Self::Resume | Self::Continue(_, true))
    }
}
