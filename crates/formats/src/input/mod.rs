//! Reads bytes from files, archives, standard input and the output of other programs. It knows no format.

#![allow(clippy::disallowed_methods, reason = "it is the part of this crate that reads the disk")]

pub mod child_process;
pub mod files;
pub mod seal;
pub mod text;

use std::sync::Arc;

use crate::input::files::container::{Container, DeferredFile};

/// A file as it was read, not yet understood.
#[derive(Clone, Default)]
pub struct RawFile {
    /// How the user named it; of a file found in a directory, the directory as named and the path below it, joined
    /// with `/` (of `.` the path alone).
    pub name: String,
    /// Content of the file.
    pub bytes: Vec<u8>,
    /// Whether the user named this very file (then it must be understood), or it was found in a directory.
    pub named: bool,
    /// Why `bytes` is not the content of the file.
    pub unread: Option<Unread>,
}

/// Why a file was not read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unread {
    /// It is left out, because it is this: hidden, for example.
    Excluded(&'static str),
    /// It is nothing that is read: too large, too deep, not a regular file.
    Skipped(String),
    /// The user's settings leave it out.
    Deselected(String),
    /// The user named it, and it reaches this one of the [`bounds`](patrolint_model::bounds).
    Exceeds(String),
    /// The operating system refused, for this reason.
    Failed(String),
    /// It did not fit into memory, and can be streamed.
    Deferred(DeferredFile),
    /// It is an archive in a directory, and can be unpacked. Its bytes are only a digest.
    Packed(Arc<Container>),
    /// It is no text, so no reader needs it. Its bytes are only a digest.
    Binary,
    /// It only stands in for its content, for this reason. That matters only if something loads it.
    Withheld(&'static str),
}

impl Unread {
    /// The reason as a clause, such as "it is hidden".
    pub fn reason(&self) -> String {
        match self {
            Self::Skipped(reason) | Self::Deselected(reason) | Self::Exceeds(reason) | Self::Failed(reason) => {
                reason.clone()
            }
            Self::Excluded(what) => format!("it is {what}"),
            Self::Deferred(deferred) => deferred.reason(),
            Self::Packed(_) => "it is an archive".to_owned(),
            Self::Binary => "it is binary".to_owned(),
            Self::Withheld(reason) => (*reason).to_owned(),
        }
    }
}

impl RawFile {
    /// Whether only its name was read, because it is hidden or no part of its repository.
    pub fn is_excluded(&self) -> bool {
        matches!(self.unread, Some(Unread::Excluded(_)))
    }

    /// Whether it has a content that a deployment can get, and that patrolint did not get.
    pub fn is_withheld(&self) -> bool {
        matches!(self.unread, Some(Unread::Withheld(_) | Unread::Excluded(files::exclusion::IGNORED)))
    }

    /// Whether its bytes only show its format, and whether it has changed.
    pub fn is_digest(&self) -> bool {
        matches!(self.unread, Some(Unread::Packed(_) | Unread::Binary))
    }
}

impl std::fmt::Debug for RawFile {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "RawFile({}, {} bytes)", self.name, self.bytes.len())
    }
}

/// Whether a file that is not read may be about Patroni. Large files of a repository are mostly data and programs.
pub(crate) fn may_matter(bytes: &[u8]) -> bool {
    const MARKS: [&str; 7] = ["atroni", "ATRONI", "loop_wait", "restapi", "Lock owner", "/members/", "\"kvs\""];
    let is_text = !bytes.iter().take(8 << 10).any(|byte| *byte == 0);
    is_text
        && (has_timed_lines(bytes) || MARKS.iter().any(|mark| memchr::memmem::find(bytes, mark.as_bytes()).is_some()))
}

/// Whether at least half of the first lines have a time of day near their start, as in a log of any program and language.
pub fn has_timed_lines(bytes: &[u8]) -> bool {
    const START_BYTES: usize = 4 << 10;
    const PREFIX_BYTES: usize = 60;
    let is_time =
        |text: &[u8]| matches!(text, [b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9']);
    let lines = bytes[..bytes.len().min(START_BYTES)].split(|byte| *byte == b'\n');
    // An indented line continues the message above it.
    let messages = lines.filter(|line| line.first().is_some_and(|byte| !byte.is_ascii_whitespace()));
    let timed = messages.clone().filter(|line| line.windows(7).take(PREFIX_BYTES).any(is_time)).count();
    0 < timed && messages.count() <= 2 * timed
}
