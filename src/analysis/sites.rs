//! The sites of a cluster, as its members report them or as the user states them.

use crate::analysis::{Analysis, AnalysisError};
use crate::decision::prediction::{Prediction, Verdict};
use crate::decision::quorum::Site;
use crate::decision::quorum::sites::SiteLosses;
use crate::evidence::ClusterSnapshot;
use crate::input::source_map::one_line;

impl Analysis {
    /// The site with its members. If none are stated, they are the members that report its name.
    ///
    /// # Errors
    ///
    /// The caller's: no member reports that site.
    pub(crate) fn site(&self, asked: &Site) -> Result<Site, AnalysisError> {
        let cluster = self.cluster()?;
        if !asked.members.is_empty() {
            return Ok(asked.clone());
        }
        let reported = Site::reported(self.world(cluster));
        if reported.is_empty() {
            let name = one_line(&asked.name).into_owned();
            let help = format!("no member reports a site, so name its members: {name}=pg3,pg4");
            return Err(AnalysisError::Unknown { what: "site", asked: name, known: Vec::new(), help });
        }
        let found = reported.iter().find(|site| site.name == asked.name).cloned();
        found.ok_or_else(|| AnalysisError::unknown("site", &asked.name, reported.into_iter().map(|site| site.name)))
    }

    /// What the loss of each site would do. That is unknown wherever `crash`, the loss of the leader alone, is.
    pub(super) fn site_losses(&self, cluster: &ClusterSnapshot, crash: &Prediction) -> SiteLosses {
        let losses = SiteLosses::of(self.world(cluster));
        if crash.verdict == Verdict::Depends || cluster.assumes_default_settings() {
            return losses.undetermined();
        }
        losses
    }
}
