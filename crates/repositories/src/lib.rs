//! What a repository puts on each host or pod: the services, their environment, and the files that they end up with.
//!
//! The files of a repository come in. [`ansible`] and [`charts`] turn them into renderings, and [`daemons`] finds the
//! processes that Compose files, manifests and units start. [`services`] puts these together into hosts.
//!
//! It must not guess a value that no file holds. Only [`render`] starts a program, and only for `check --render`.

#![deny(clippy::disallowed_methods)]

pub mod ansible;
pub mod changed_files;
pub mod charts;
pub mod daemons;
pub mod launchers;
pub mod reach;
pub mod render;
pub mod rendering;
pub mod services;
pub mod shell_variables;
pub mod unread_values;

mod file_kind;
mod tracing;

use patrolint_formats::input::files::exclusion::IGNORED;
use patrolint_formats::input::{RawFile, Unread};
use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;
use patrolint_model::syntax::tree::Node;

/// Why a file that is part of a cycle of includes cannot be evaluated.
const RECURSIVE: &str = "it includes itself without end, directly or through other files; remove that include";

/// A place in one of the files.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    /// Path of the file.
    pub file: String,
    /// Offset of the first byte.
    pub start: usize,
    /// One past the last byte.
    pub end: usize,
}

impl Place {
    fn of(file: &str, node: &Node) -> Self {
        Self { file: file.to_owned(), start: node.span.start, end: node.span.end }
    }
}

/// Why a file that a tool loads as YAML cannot be used.
fn obstacle(file: &RawFile) -> Option<String> {
    match &file.unread {
        Some(Unread::Excluded(IGNORED)) => Some(format!("it is {IGNORED} (name it to have it read)")),
        // The user, or the tool itself, leaves these out.
        Some(Unread::Excluded(_) | Unread::Deselected(_) | Unread::Packed(_) | Unread::Binary) => None,
        Some(unread) => Some(unread.reason()),
        None if MAX_CONFIGURATION_BYTES < file.bytes.len() => {
            Some(format!("it is larger than {} MiB", MAX_CONFIGURATION_BYTES >> 20))
        }
        None => str::from_utf8(&file.bytes).is_err().then(|| "it is not UTF-8".to_owned()),
    }
}

/// What an obstacle means for the answer.
fn checked_without(obstacle: &str) -> String {
    format!("{obstacle}, so the configuration was checked without it")
}
