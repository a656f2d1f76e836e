//! What a prediction was made from.

use patrolint_evidence::snapshot::{ClusterSnapshot, RestAnswer};
use patrolint_formats::dump::DcsKind;
use patrolint_formats::forms::content::ViewKind;

/// What the input holds of a cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct Seen {
    /// The keys in the DCS, if there are any.
    pub dump: Option<Dump>,
    /// The nodes whose REST API answered.
    pub answering: Vec<String>,
    /// The nodes whose REST API was queried and did not answer.
    pub silent: Vec<String>,
}

/// The keys in the DCS.
#[derive(Clone, Debug, PartialEq)]
pub struct Dump {
    /// Which store.
    pub kind: DcsKind,
    /// Its revision when they were read.
    pub revision: Option<u64>,
    /// When they were read, in seconds since 1970.
    pub taken_at: Option<f64>,
    /// Why they may be stale or inconsistent.
    pub doubts: Vec<String>,
    /// By how much the lag of members was rounded, in bytes.
    pub(crate) lag_rounding_bytes: i128,
    /// The views that show them, if there is no dump.
    pub views: Vec<ViewKind>,
}

impl Seen {
    /// By how much the lag of members was rounded, in bytes.
    pub fn lag_rounding_bytes(&self) -> i128 {
        self.dump.as_ref().map_or(0, |dump| dump.lag_rounding_bytes)
    }

    /// What a snapshot holds.
    pub fn of(snapshot: &ClusterSnapshot) -> Self {
        let dump = snapshot.dcs.as_ref().map(|dcs| Dump {
            kind: dcs.kind,
            revision: dcs.revision,
            taken_at: snapshot.taken_at,
            doubts: dcs.doubts.clone(),
            lag_rounding_bytes: dcs.lag_rounding_bytes,
            views: dcs.views().collect(),
        });
        let has_answered = |answer: &RestAnswer| matches!(answer, RestAnswer::Answered { .. });
        let (answering, silent): (Vec<_>, Vec<_>) = snapshot.rest.iter().partition(|(_, answer)| has_answered(answer));
        let names = |answers: Vec<(&String, _)>| answers.into_iter().map(|(name, _)| name.clone()).collect();
        Self { dump, answering: names(answering), silent: names(silent) }
    }
}
