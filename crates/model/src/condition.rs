//! The six questions that tell whether a cluster works, in the order in which a failure of one leads to the next.

/// One of the six questions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum HealthQuestion {
    /// Does the DCS work?
    Dcs,
    /// Is there exactly one primary, and does it hold the leader key?
    Primary,
    /// Can clients write there?
    Writes,
    /// Does every member run and follow?
    Members,
    /// Has every change that began also ended?
    Changes,
    /// Would the cluster survive the next failure?
    Reserve,
}
