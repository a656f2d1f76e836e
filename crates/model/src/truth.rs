//! Yes, no, or unknown.

use serde::Serialize;

/// An answer that the input may leave open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(description = ""))]
#[allow(missing_docs, reason = "the names say it")]
pub enum Truth {
    Yes,
    No,
    #[default]
    Unknown,
}

impl Truth {
    /// Evidence for a yes outranks that for a no.
    pub fn of(is_shown: bool, is_refuted: bool) -> Self {
        match (is_shown, is_refuted) {
            (true, _) => Self::Yes,
            (false, true) => Self::No,
            (false, false) => Self::Unknown,
        }
    }

    /// `None` if it is unknown.
    pub fn known(self) -> Option<bool> {
        (self != Self::Unknown).then_some(self == Self::Yes)
    }
}
