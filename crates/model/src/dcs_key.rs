//! A key of the DCS as it is stored.

use std::sync::Arc;

use crate::source_map::SourceId;
use crate::syntax::tree::Node;

/// One key of the DCS.
#[derive(Clone, Debug)]
pub struct DcsKey {
    /// The value's text is this source, named `dcs:/<namespace>/<scope>/<key>`.
    pub source: SourceId,
    /// The value as stored (not masked); never printed as a whole.
    pub value: RawValue,
    /// The value parsed as `json.loads` does; `None` when it is not JSON. Worlds share it.
    pub json: Option<Arc<Node>>,
    /// Revision of the last change (`mod_revision`, `modifiedIndex`, `mzxid`), if the dump contains it.
    pub revision: Option<u64>,
    /// Lease or session that keeps the key alive, when it has one.
    pub lease: Option<String>,
    /// Seconds until the key expires, if the dump contains it.
    pub ttl_seconds: Option<i64>,
}

impl DcsKey {
    /// A key of which only the value is known.
    pub fn new(source: SourceId, value: String, json: Option<Node>) -> Self {
        Self {
            source,
            value: RawValue(value),
            json: json.map(Arc::new),
            revision: None,
            lease: None,
            ttl_seconds: None,
        }
    }
}

/// A stored text that may hold secrets.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct RawValue(pub String);

impl std::fmt::Debug for RawValue {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "RawValue({} bytes)", self.0.len())
    }
}
