//! `synchronous_cross_site`: from which sites the leader takes its synchronous standbys, and in which order.
//!
//! Source: patroni/postgresql/sync.py, `SyncHandler.current_state`, 5.0.0.

use patrolint_model::behaviour::Behaviour;
use patrolint_model::config::cross_site::CrossSiteMode;

use crate::view::View;

/// How one leader chooses by site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SitePolicy<'a> {
    mode: CrossSiteMode,
    leader_site: Option<&'a str>,
}

/// What the site of a standby means for its chance to be synchronous.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SiteFit {
    /// The leader can choose it.
    Eligible,
    /// The leader chooses it only if the preferred sites have too few standbys that can be promoted.
    Fallback,
    /// The leader never chooses it.
    Excluded,
}

/// What the choice by site looks at in a standby.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SitedStandby<'a> {
    /// The site in its member key.
    pub site: Option<&'a str>,
    /// Whether it must not be promoted.
    pub nofailover: bool,
}

impl<'a> SitePolicy<'a> {
    /// The policy of a leader in `leader_site`. A leader without a site ignores `mode`.
    pub(crate) fn new(mode: CrossSiteMode, leader_site: Option<&'a str>) -> Self {
        let leader_site = named(leader_site);
        Self { mode: if leader_site.is_some() { mode } else { CrossSiteMode::Any }, leader_site }
    }

    /// The policy of the node that has this view, when it leads.
    pub(crate) fn of(view: &View<'a>) -> Self {
        let site = view.local.site.as_deref().filter(|_| view.has(Behaviour::CrossSiteSync));
        Self::new(view.config.synchronous_cross_site, site)
    }

    /// The mode that is in effect.
    pub fn mode(self) -> CrossSiteMode {
        self.mode
    }

    /// Whether a standby in `site` can be chosen. A standby without a site is neither local nor remote.
    pub(crate) fn fit(self, site: Option<&str>) -> SiteFit {
        let is_local = named(site).map(|site| Some(site) == self.leader_site);
        match (self.mode, is_local) {
            (CrossSiteMode::Any | CrossSiteMode::Balanced, _)
            | (CrossSiteMode::LocalOnly | CrossSiteMode::PreferLocal, Some(true))
            | (CrossSiteMode::RemoteOnly | CrossSiteMode::PreferRemote, Some(false)) => SiteFit::Eligible,
            (CrossSiteMode::PreferLocal | CrossSiteMode::PreferRemote, Some(_)) => SiteFit::Fallback,
            _ => SiteFit::Excluded,
        }
    }

    /// The standbys that the leader chooses from, the best first, as places in `standbys`.
    ///
    /// `standbys` are in the leader's order of preference, without those that lag. `wanted` is `synchronous_node_count`.
    pub(crate) fn shortlist(self, standbys: &[SitedStandby<'_>], wanted: i128) -> Vec<usize> {
        let with_fit = |fit: SiteFit| (0..standbys.len()).filter(move |place| self.fit(standbys[*place].site) == fit);
        let mut shortlist: Vec<usize> = match self.mode {
            CrossSiteMode::Balanced => self.site_by_site(standbys),
            _ => with_fit(SiteFit::Eligible).collect(),
        };
        let promotable = shortlist.iter().filter(|place| !standbys[**place].nofailover).count();
        let missing = usize::try_from(wanted.max(0)).unwrap_or(usize::MAX).saturating_sub(promotable);
        shortlist.extend(with_fit(SiteFit::Fallback).take(missing));
        shortlist.sort_by_key(|place| standbys[*place].nofailover);
        shortlist
    }

    /// One standby of each remote site and then a local one, round after round. Those without a site come last.
    ///
    /// Source: patroni/postgresql/sync.py, `SyncHandler.pick_replicas_site_balanced`, 5.0.0.
    fn site_by_site(self, standbys: &[SitedStandby<'_>]) -> Vec<usize> {
        let site_at = |place: usize| named(standbys[place].site);
        let mut order: Vec<usize> = (0..standbys.len()).collect();
        order.sort_by_cached_key(|place| {
            let site = site_at(*place);
            let mut earlier_in_site = (0..*place).filter(|earlier| site_at(*earlier) == site);
            let round = earlier_in_site.clone().count();
            let first_of_site = earlier_in_site.next().unwrap_or(*place);
            (site.is_none(), round, site == self.leader_site, first_of_site)
        });
        order
    }
}

/// Patroni takes an empty site for none.
fn named(site: Option<&str>) -> Option<&str> {
    site.filter(|site| !site.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The shortlist of a leader in `home`. A standby is its site, `-` for none, with `!` if it has the tag `nofailover`.
    fn shortlist(mode: CrossSiteMode, standbys: &str, wanted: i128) -> Vec<usize> {
        let standbys: Vec<SitedStandby<'_>> = standbys
            .split_whitespace()
            .map(|text| SitedStandby {
                site: Some(text.trim_end_matches('!')).filter(|site| *site != "-"),
                nofailover: text.ends_with('!'),
            })
            .collect();
        SitePolicy::new(mode, Some("home")).shortlist(&standbys, wanted)
    }

    #[test]
    fn each_mode_has_its_own_order() {
        let standbys = "- home home east west east";
        assert_eq!(shortlist(CrossSiteMode::Any, standbys, 3), [0, 1, 2, 3, 4, 5]);
        assert_eq!(shortlist(CrossSiteMode::Balanced, standbys, 3), [3, 4, 1, 5, 2, 0]);
        assert_eq!(shortlist(CrossSiteMode::LocalOnly, standbys, 3), [1, 2]);
        assert_eq!(shortlist(CrossSiteMode::RemoteOnly, standbys, 4), [3, 4, 5]);
        assert_eq!(shortlist(CrossSiteMode::PreferLocal, standbys, 3), [1, 2, 3]);
        assert_eq!(shortlist(CrossSiteMode::PreferRemote, standbys, 4), [3, 4, 5, 1]);
    }

    #[test]
    fn a_standby_that_cannot_be_promoted_does_not_satisfy_a_preference() {
        assert_eq!(shortlist(CrossSiteMode::PreferRemote, "home east!", 1), [0, 1]);
    }

    #[test]
    fn a_leader_without_a_site_ignores_the_mode() {
        assert_eq!(SitePolicy::new(CrossSiteMode::RemoteOnly, None).fit(None), SiteFit::Eligible);
    }
}
