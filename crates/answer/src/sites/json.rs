//! The loss of each site as JSON, for `status` and `plan`.

use serde::Serialize;

use patrolint_decision::quorum::sites::{SiteLossEffect, SiteLosses};

use crate::sites as words;

/// A site that the members report, and what its loss would do.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "site"))]
pub struct SiteDocument<'a> {
    name: &'a str,
    members: &'a [String],
    /// How many servers of the DCS are known to run on the hosts of its members.
    dcs_servers: usize,
    /// What happens if the site is lost together with these servers.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = (<SiteLossEffect as strum::VariantNames>::VARIANTS))))]
    if_lost: &'a str,
    /// The members that can be promoted then.
    winners: &'a [String],
    summary: String,
}

/// One entry for each site.
pub fn json(all: &SiteLosses) -> Vec<SiteDocument<'_>> {
    let documents = all.losses.iter().map(|loss| SiteDocument {
        name: &loss.site.name,
        members: &loss.site.members,
        dcs_servers: loss.dcs_servers,
        if_lost: loss.effect.as_ref(),
        winners: match &loss.effect {
            SiteLossEffect::Failover { winners, .. } | SiteLossEffect::FailoverThenCommitsHang(winners) => winners,
            _ => &[],
        },
        summary: words::loss(all, loss),
    });
    documents.collect()
}
