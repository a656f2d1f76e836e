//! The sites of a cluster, as its members report them or as the user states them.

use patrolint_decision::prediction::{Prediction, Verdict};
use patrolint_decision::quorum::Site;
use patrolint_decision::quorum::sites::SiteLosses;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::source_map::one_line;

use crate::analysis::{Analysis, AnalysisError};

impl Analysis {
    /// The site with its members. If none are stated, they are the members that report its name.
    ///
    /// # Errors
    ///
    /// The caller's: no member reports that site.
    pub fn site(&self, asked: &Site) -> Result<Site, AnalysisError> {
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
    pub fn site_losses(&self, cluster: &ClusterSnapshot, crash: &Prediction) -> SiteLosses {
        let losses = SiteLosses::of(self.world(cluster));
        if crash.verdict == Verdict::Depends || cluster.assumes_default_settings() {
            return losses.undetermined();
        }
        losses
    }
}
