//! How bad a problem is, and how sure.

use serde::{Deserialize, Serialize};
use strum::{EnumString, VariantNames};

/// How bad it is if it is true.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize, EnumString, VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Severity {
    /// Information; no action required.
    #[strum(to_string = "note", serialize = "info")]
    Note,
    /// Works today, but fails or surprises under a foreseeable event.
    #[default]
    Warning,
    /// Patroni does not start, ignores or inverts a setting, loses a guarantee, or cannot fail over now.
    Error,
}

impl Severity {
    /// The name that it has everywhere: text, JSON, options, rule pages, documentation.
    pub fn name(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    /// The severity of a name; `info` is an alias of `note`.
    pub fn named(name: &str) -> Option<Self> {
        name.parse().ok()
    }
}

/// How sure patrolint is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize, EnumString)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Confidence {
    /// May be intended; a person has to look.
    Low,
    /// True unless something unusual is at work.
    Medium,
    /// Read from Patroni's code and checked against it.
    #[default]
    High,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_severity_has_one_name() {
        for severity in [Severity::Error, Severity::Warning, Severity::Note] {
            assert_eq!(Severity::named(severity.name()), Some(severity));
        }
        assert_eq!(Severity::named("info"), Some(Severity::Note));
        assert_eq!(Severity::named("notice"), None);
    }
}
