//! Strict mode without a standby, in releases that keep waiting for the standbys that they had.
//!
//! Source: patroni/ha.py, `Ha._handle_synchronous_strict_mode`, 5.0.0.

use patrolint_model::cluster::SyncState;
use patrolint_model::config::cross_site::CrossSiteMode;
use patrolint_model::syntax::python::lower;

use crate::case_insensitive_set::CaseInsensitiveSet;
use crate::sync_sites::{SiteFit, SitePolicy};
use crate::view::View;

/// Whom commits wait for while the mode is strict and the leader has no eligible standby.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StrictWait {
    /// The standbys that stay in `/sync` and `synchronous_standby_names`. Without any, the setting holds a placeholder.
    pub standbys: CaseInsensitiveSet,
    /// How many of them a commit waits for.
    pub num: i128,
    /// The voters whose site `local_only` or `remote_only` excludes. If there is one, the leader rewrites `/sync`.
    pub misplaced: CaseInsensitiveSet,
}

impl StrictWait {
    /// What the leader makes of `sync`. `counts_quorum`: quorum mode is active.
    pub fn of(view: &View<'_>, sync: &SyncState, counts_quorum: bool) -> Self {
        let policy = SitePolicy::of(view);
        let is_binding = matches!(policy.mode(), CrossSiteMode::LocalOnly | CrossSiteMode::RemoteOnly);
        // A voter without a member key stays, because it may be the only one that has every commit.
        let is_misplaced = |voter: &&str| {
            let member = view.cluster.members.iter().rev().find(|member| lower(&member.name) == lower(voter));
            is_binding && member.is_some_and(|member| policy.fit(member.site.as_deref()) == SiteFit::Excluded)
        };
        let voters: CaseInsensitiveSet = sync.voters().collect();
        let misplaced: CaseInsensitiveSet = voters.iter().filter(is_misplaced).collect();
        let (standbys, quorum) = match misplaced.is_empty() {
            true => (voters, if counts_quorum { sync.quorum } else { 0 }),
            false if sync.quorum == 0 => (voters.difference(&misplaced), 0),
            // With a quorum, a commit may exist only on a misplaced voter, so the others prove nothing.
            false => (CaseInsensitiveSet::default(), 0),
        };
        Self { num: (standbys.len() as i128).saturating_sub(quorum).max(1), standbys, misplaced }
    }
}
