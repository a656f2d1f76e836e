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
//! Two allowances for earlier files are part of later crates. `evidence/assemble/dumps.rs` accepts a node's configuration in the
//! folder of another Citus group, and `lint/findings/suppression/rewording.rs` matches the messages of a baseline with today's templates.

use patrolint_model::syntax::tree::{Node, Value};

use crate::forms::content::Capture;

/// The version of a capture, and of the files in it that are patrolint's own.
pub const CAPTURE_VERSION: u64 = 1;

/// Phrases that functions fill into messages, as earlier versions wrote them and as they are written today.
const FORMER_PHRASES: [(&str, &str); 7] = [
    ("it exists since ", "it was added in version "),
    ("was the last release with it", "was the last version that had it"),
    ("names * beside other hosts", "combines * with other hosts"),
    ("it is none of ", "it is not one of "),
    ("one of address and mask is IPv4, the other IPv6", "the address and the mask mix IPv4 and IPv6"),
    (" exclude each other", " cannot be combined"),
    (" for members that stream", " for streaming replicas"),
];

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

/// Migrates the description of a capture to the scope and the group of its keys.
///
/// Earlier releases described the scope `db-13.4` as group 4 of `db-13`, and `15/main` as `15`. The keys were right.
pub fn restore_scope(capture: &mut Capture, scope: &str, group: Option<u32>) {
    if scope != capture.scope && scope.starts_with(&capture.scope) {
        (capture.scope, capture.group) = (scope.to_owned(), group);
    }
}

/// Migrates the reason in a capture's `UNREACHABLE.txt`. Earlier releases stored a DCS without keys of the cluster as one that did not answer.
pub(crate) fn stands_for_empty_dcs(reason: &str) -> bool {
    reason.starts_with("the DCS contains no cluster ")
}

/// Migrates the phrases in a message of a baseline.
pub fn with_present_phrases(stored: &str) -> String {
    FORMER_PHRASES.iter().fold(stored.to_owned(), |text, (former, today)| text.replace(former, today))
}
