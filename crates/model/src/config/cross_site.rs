//! `synchronous_cross_site`: the sites from which the leader takes its synchronous standbys.

use crate::syntax::python;
use crate::syntax::tree::Value;

/// A value of `synchronous_cross_site`. A leader without a site ignores it.
///
/// Source: patroni/utils.py, `SyncCrossSiteMode`, 5.0.0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, strum::VariantNames, strum::VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum CrossSiteMode {
    /// Sites do not matter.
    #[default]
    Any,
    /// One standby of each site in turn, beginning with the other sites.
    Balanced,
    /// Only standbys in the leader's site.
    LocalOnly,
    /// Only standbys in other sites.
    RemoteOnly,
    /// Standbys in the leader's site, and those of other sites if there are too few.
    PreferLocal,
    /// Standbys in other sites, and those of the leader's site if there are too few.
    PreferRemote,
}

impl CrossSiteMode {
    /// The mode that a value names, in any case of letters. Patroni takes every other value for [`Self::Any`].
    ///
    /// Source: patroni/global_config.py, `GlobalConfig.sync_cross_site_mode`, 5.0.0.
    pub(crate) fn named(value: &Value) -> Option<Self> {
        let name = python::str(value).to_lowercase();
        <Self as strum::VariantArray>::VARIANTS.iter().copied().find(|mode| mode.name() == name)
    }

    /// The mode with the same preference that falls back to the other sites; `None` if this one excludes no site.
    pub fn with_fallback(self) -> Option<Self> {
        match self {
            Self::LocalOnly => Some(Self::PreferLocal),
            Self::RemoteOnly => Some(Self::PreferRemote),
            Self::Any | Self::Balanced | Self::PreferLocal | Self::PreferRemote => None,
        }
    }

    /// The value as the configuration has it.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}
