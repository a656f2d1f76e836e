//! What the JSON of every answer has in common.

use serde::Serialize;

use patrolint_evidence::coverage::Coverage;

use crate::coverage::CoverageDocument;
use crate::verdict::Assessment;
use crate::verdict::writers::AssessmentDocument;

/// The fields of a report, and then its verdict and its coverage. A chapter of `patrolint report` has only the former.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[expect(missing_docs, reason = "a comment would become a part of the published schema")]
pub struct Envelope<'a, T> {
    #[serde(flatten)]
    pub report: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    assessment: Option<AssessmentDocument>,
    #[serde(skip_serializing_if = "Option::is_none")]
    coverage: Option<CoverageDocument<'a>>,
}

impl<'a, T> Envelope<'a, T> {
    /// Puts the verdict and the coverage beside a report, if it has them.
    pub fn new(report: T, assessed: Option<(&'a Coverage, Assessment)>) -> Self {
        let assessment = assessed.map(|(_, assessment)| assessment.json());
        let coverage = assessed.map(|(coverage, _)| CoverageDocument::of(coverage));
        Self { report, assessment, coverage }
    }
}
