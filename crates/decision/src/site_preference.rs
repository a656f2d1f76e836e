//! Which sites the leader race prefers among members with the same WAL position.

use patrolint_model::behaviour::Behaviour;

use crate::step::Step;
use crate::view::View;

/// How much the race prefers a site. A node gives way to an equal rival of a higher rank, and `failover_priority` counts only within a rank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum SiteRank {
    /// Nothing speaks for it.
    Last,
    /// A switchover away from the last leader's site was requested, and this is at least another site.
    Remote,
    /// The requested site, or without a request for one the last leader's.
    First,
}

/// The sites that matter in one race.
///
/// Source: patroni/ha.py, `Ha._is_healthiest_node`, 5.0.0.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SitePreference<'a> {
    requested: Option<&'a str>,
    current: Option<&'a str>,
}

impl<'a> SitePreference<'a> {
    /// What this node prefers. Before 5.0.0, all sites have the same rank.
    pub fn of(view: &View<'a>) -> Self {
        if !view.has(Behaviour::Sites) {
            return Self { requested: None, current: None };
        }
        let requested = view.failover().and_then(|request| request.site.as_deref());
        Self { requested, current: view.cluster.current_site.as_deref() }
    }

    /// The rank of a member in this site, or in none.
    pub fn rank(self, site: Option<&str>) -> SiteRank {
        match (self.requested, self.current) {
            (Some(wanted), _) | (None, Some(wanted)) if site == Some(wanted) => SiteRank::First,
            (Some(requested), Some(current)) if requested != current && site != Some(current) => SiteRank::Remote,
            _ => SiteRank::Last,
        }
    }

    /// The step with which this node gives way to `member`, whose site has the higher `rank`.
    pub fn give_way(self, view: &View<'a>, member: &'a str, rank: SiteRank) -> Option<Step<'a>> {
        let (action, mine) = (view.action(), view.local.site.as_deref());
        if rank <= self.rank(mine) {
            return None;
        }
        Some(match (self.requested, rank) {
            (Some(requested), SiteRank::First) => Step::RequestedSiteFirst { action, member, requested, mine },
            (Some(requested), _) => Step::RemoteSiteFirst { action, member, requested, current: self.current? },
            (None, _) => Step::CurrentSiteFirst { action, member, current: self.current?, mine },
        })
    }

    /// The step of a node that goes on although it is outside the last leader's site, and no site was requested.
    pub fn crossing(self, view: &View<'a>) -> Option<Step<'a>> {
        let current = self.current.filter(|_| self.requested.is_none())?;
        (view.local.site.as_deref() != Some(current)).then(|| Step::LeavesSite { action: view.action(), current })
    }
}
