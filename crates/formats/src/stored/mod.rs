//! The files that patrolint stores and reads again: their versions, and the migrations of what earlier releases wrote.
//!
//! | Stored file | Its version | Checked in |
//! |---|---|---|
//! | capture | `patrolint_capture`, `patrolint_keys`, `patrolint_servers` | `evidence/newer_captures.rs`, `formats/forms/mod.rs` |
//! | probe | `revision`, which says which sections to expect | `evidence/probe_validation.rs` |
//! | baseline | `schema_version` | `lint/findings/suppression/baseline.rs` |
//! | plan | `schema_version` | `cli/plan.rs` |
//! | `patrolint.yml`, `site.yml`, rule and cause pages | none, because keys are only added | |
//!
//! Each module here opens one kind of file that an earlier release wrote. The sentences in them are copies of what was stored, so
//! they never change with the wording of today's messages. One allowance needs the cluster, and is in `evidence/assemble/dumps.rs`:
//! a node's configuration may lie in the folder of another Citus group.

pub mod baselines;
pub mod captures;
pub mod pages;
pub mod scripts;

use patrolint_model::syntax::tree::{Node, Value};

/// The version of a capture, and of the files in it that are patrolint's own.
pub const CAPTURE_VERSION: u64 = 1;

/// A file was written in a newer format than this release reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is {kind} of format version {found}, and this patrolint reads only up to version {supported}")]
pub struct NewerFormat {
    /// What the file is, with its article.
    kind: &'static str,
    found: u64,
    supported: u64,
}

impl NewerFormat {
    /// What the user can do about it.
    pub const HELP: &str = "upgrade patrolint to the release that wrote the file, or to a later one";

    /// Compares the version that a file states with the newest one that is supported.
    ///
    /// # Errors
    ///
    /// The file is newer.
    pub(crate) fn check(kind: &'static str, found: u64, supported: u64) -> Result<(), Self> {
        if found > supported { Err(Self { kind, found, supported }) } else { Ok(()) }
    }

    /// Checks the field `schema_version` of a JSON document. A newer format can have any shape, so nothing else is read.
    ///
    /// # Errors
    ///
    /// The file is newer.
    pub fn check_json(kind: &'static str, json: &[u8], supported: u32) -> Result<(), Self> {
        #[derive(serde::Deserialize)]
        struct Marked {
            schema_version: u64,
        }
        match serde_json::from_slice::<Marked>(json) {
            Ok(marked) => Self::check(kind, marked.schema_version, supported.into()),
            Err(_) => Ok(()),
        }
    }

    /// Checks the version marks that the files of a capture carry.
    ///
    /// # Errors
    ///
    /// The file is newer.
    pub fn check_capture(document: &Node) -> Result<(), Self> {
        for mark in ["patrolint_capture", "patrolint_keys", "patrolint_servers"] {
            if let Some(Value::Int(found @ 0..)) = document.get(mark).map(|node| &node.value) {
                Self::check("a capture", u64::try_from(*found).unwrap_or(u64::MAX), CAPTURE_VERSION)?;
            }
        }
        Ok(())
    }
}
