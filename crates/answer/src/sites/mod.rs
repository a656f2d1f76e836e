//! Words for sites, and for what their loss would do.

pub mod json;

use patrolint_decision::quorum::sites::{SiteLoss, SiteLossEffect, SiteLosses, SiteRestriction};
use patrolint_model::config::cross_site::CrossSiteMode;

use crate::phrase::{any_of, listed};

/// What a prediction takes for granted if the input does not show where the DCS runs.
pub const DCS_NOT_PLACED: &str =
    "The input does not show the site of every DCS server. Check that no site has half of them or more.";

/// What happens if a site is lost, in whole sentences.
pub fn loss(all: &SiteLosses, loss: &SiteLoss) -> String {
    let no_majority = || match loss.dcs_servers {
        // Other servers can be down already.
        own if 2 * own < all.dcs_servers => "the DCS has no majority left".to_owned(),
        own => format!("{} has {own} of the {} DCS servers", loss.site.name, all.dcs_servers),
    };
    match &loss.effect {
        SiteLossEffect::Unknown => "Unknown, because the input lacks facts. A capture has them.".to_owned(),
        SiteLossEffect::LeaderStays if loss.has_dcs_majority => "The leader keeps working.".to_owned(),
        SiteLossEffect::LeaderStays => {
            format!("The leader keeps working. No failover is possible then, because {}.", no_majority())
        }
        SiteLossEffect::CommitsWait { seconds } if loss.has_dcs_majority => {
            format!("Commits wait for up to {seconds} s, and then continue.")
        }
        SiteLossEffect::CommitsWait { .. } => {
            format!("Commits hang. The leader cannot choose other standbys, because {}.", no_majority())
        }
        SiteLossEffect::CommitsHang => match &all.restriction {
            Some(rule) => format!("Commits hang. {}", restriction(rule)),
            None => "Commits hang, because strict mode has no standby left.".to_owned(),
        },
        SiteLossEffect::LeaderStepsDown => format!("The leader becomes read-only, because {}.", no_majority()),
        SiteLossEffect::NoFailover if loss.has_dcs_majority => {
            "No failover, because no other member can be promoted automatically.".to_owned()
        }
        SiteLossEffect::NoFailover => format!("No failover, because {}.", no_majority()),
        SiteLossEffect::Failover { winners, seconds: None, .. } => {
            format!("{} becomes the standby leader.", any_of(winners))
        }
        SiteLossEffect::Failover { winners, seconds: Some(seconds), can_lose_commits } => {
            let commits = if *can_lose_commits { "Data loss is possible" } else { "No data loss" };
            format!("{} is promoted. Downtime up to {seconds} s. {commits}.", any_of(winners))
        }
        SiteLossEffect::FailoverThenCommitsHang(winners) => {
            format!("{} is promoted, but commits hang, because strict mode has no eligible standby.", any_of(winners))
        }
        SiteLossEffect::UnsafeFailover(code) => format!("A failover is not safe ({code})."),
    }
}

/// Who may confirm commits under this restriction, as a sentence.
pub fn restriction(SiteRestriction { mode, standbys }: &SiteRestriction) -> String {
    let who = if standbys.is_empty() { "no running standby".to_owned() } else { format!("only {}", listed(standbys)) };
    format!("In strict mode with synchronous_cross_site set to {}, {who} may confirm commits.", mode.name())
}

/// The single member and the sites without which `synchronous_cross_site` leaves no standby: `pg3 or the site dc2`.
pub fn sole_standbys(all: &SiteLosses) -> Option<String> {
    let standbys = &all.restriction.as_ref()?.standbys;
    let member = standbys.iter().filter(|_| standbys.len() == 1).cloned();
    let sites = all.losses.iter().filter(|loss| loss.effect == SiteLossEffect::CommitsHang);
    let names: Vec<String> = member.chain(sites.map(|loss| format!("the site {}", loss.site.name))).collect();
    (!standbys.is_empty() && !names.is_empty()).then(|| any_of(&names))
}

/// What a change to this `synchronous_cross_site` gives up, as a clause.
pub fn cost_of(mode: CrossSiteMode) -> Option<&'static str> {
    match mode {
        CrossSiteMode::PreferRemote => {
            Some("while no other site has a standby, commits are kept only in the leader's site")
        }
        CrossSiteMode::PreferLocal => Some("while the leader's site has no standby, commits wait for another site"),
        _ => None,
    }
}
