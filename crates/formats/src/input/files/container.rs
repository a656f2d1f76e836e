//! Where the content of a file can be read again: on disk, in memory or in a pipe, and there perhaps in an archive.

use std::io::{self, Cursor, Read, Seek};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use patrolint_model::bounds::MAX_TOTAL_BYTES;

use crate::input::Unread;
use crate::input::files::{open_regular, too_large};

/// A file on disk or standard input, which may be an archive.
pub struct Container {
    pub(super) name: String,
    content: ContainerContent,
}

enum ContainerContent {
    Disk(PathBuf),
    Memory(Vec<u8>),
    /// It can be read only once.
    Pipe(Mutex<Option<Box<dyn Read + Send>>>),
}

/// A source in which a reader can jump, as that of a zip archive has to.
pub(super) trait Seekable: Read + Seek {}

impl<T: Read + Seek> Seekable for T {}

/// An open [`Container`].
pub(super) enum OpenContainer<'c> {
    /// A source with its size in bytes.
    Seekable(Box<dyn Seekable + 'c>, u64),
    Pipe(Box<dyn Read + 'c>),
}

impl Container {
    pub(super) fn on_disk(name: &str, path: PathBuf) -> Arc<Self> {
        Arc::new(Self { name: name.to_owned(), content: ContainerContent::Disk(path) })
    }

    pub(super) fn in_memory(name: &str, bytes: Vec<u8>) -> Arc<Self> {
        Arc::new(Self { name: name.to_owned(), content: ContainerContent::Memory(bytes) })
    }

    pub(super) fn of_pipe(name: &str, source: impl Read + Send + 'static) -> Arc<Self> {
        Arc::new(Self { name: name.to_owned(), content: ContainerContent::Pipe(Mutex::new(Some(Box::new(source)))) })
    }

    pub(super) fn open(&self) -> io::Result<OpenContainer<'_>> {
        match &self.content {
            ContainerContent::Disk(path) => {
                let file = open_regular(path, "")?;
                let size = file.metadata()?.len();
                Ok(OpenContainer::Seekable(Box::new(file), size))
            }
            ContainerContent::Memory(bytes) => {
                Ok(OpenContainer::Seekable(Box::new(Cursor::new(bytes)), bytes.len() as u64))
            }
            ContainerContent::Pipe(source) => {
                let source = source.lock().ok().and_then(|mut source| source.take());
                let source = source.ok_or_else(|| io::Error::other("standard input can be read only once"))?;
                Ok(OpenContainer::Pipe(source))
            }
        }
    }
}

impl<'c> OpenContainer<'c> {
    pub(super) fn into_reader(self) -> Box<dyn Read + 'c> {
        match self {
            Self::Seekable(source, _) => source,
            Self::Pipe(source) => source,
        }
    }
}

impl std::fmt::Debug for Container {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Container({})", self.name)
    }
}

impl PartialEq for Container {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Container {}

/// Where a file is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Location {
    pub container: Arc<Container>,
    /// How many files come before it when the container is unpacked.
    pub index: usize,
}

/// A file that did not fit into memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeferredFile {
    pub(super) location: Location,
    /// Whether the user named it, or its start suggests that it is about Patroni.
    pub may_matter: bool,
    /// Whether it is too large by itself, and not only beside the other files.
    pub(super) is_too_large: bool,
}

impl DeferredFile {
    /// The limit that it exceeds.
    pub fn reason(&self) -> String {
        if self.is_too_large {
            too_large()
        } else {
            format!("all inputs together are larger than {} MiB", MAX_TOTAL_BYTES >> 20)
        }
    }

    /// What it is to a reader that needs all of it in memory.
    pub fn refusal(&self) -> Unread {
        if self.may_matter { Unread::Exceeds(self.reason()) } else { Unread::Skipped(self.reason()) }
    }
}
