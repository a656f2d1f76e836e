//! Decides how much of a file stays in memory: all of it, a digest, or only the place from which it can be streamed later.

use std::hash::{DefaultHasher, Hasher};
use std::io::{self, Read};

use patrolint_model::bounds::{MAX_FILE_BYTES, MAX_TOTAL_BYTES};

use crate::input::files::container::{DeferredFile, Location};
use crate::input::{RawFile, Unread, has_timed_lines, may_matter, text};

/// So many bytes at the start of a file show what it is.
const START_BYTES: u64 = 64 << 10;

/// A digest begins with so many bytes of its file, in which a format has its magic number.
const MAGIC_BYTES: u64 = 512;

/// The memory for the files of one run.
pub struct Room {
    used_bytes: u64,
    max_bytes: u64,
}

impl Default for Room {
    fn default() -> Self {
        Self::of(MAX_TOTAL_BYTES)
    }
}

impl Room {
    /// Room for so many bytes.
    pub(crate) fn of(max_bytes: u64) -> Self {
        Self { used_bytes: 0, max_bytes }
    }

    /// What these files have left of the usual room.
    pub fn beside(files: &[RawFile]) -> Self {
        Self { used_bytes: files.iter().map(|file| file.bytes.len() as u64).sum(), ..Self::default() }
    }

    /// Reads `source` as the content of `file`. If it does not fit, the file only notes its `location`.
    ///
    /// # Errors
    ///
    /// The source cannot be read.
    pub(super) fn admit(
        &mut self,
        file: RawFile,
        source: &mut dyn Read,
        size: Option<u64>,
        location: Location,
    ) -> io::Result<RawFile> {
        let mut bytes = Vec::with_capacity(size.unwrap_or(0).min(START_BYTES) as usize);
        source.take(START_BYTES).read_to_end(&mut bytes)?;
        if !file.named && text::is_binary(&bytes) {
            return digest(file, bytes.as_slice().chain(source), Unread::Binary);
        }
        let start_bytes = bytes.len();
        let allowed = self.allowed_for(&bytes);
        if size.is_none_or(|size| size <= allowed) {
            read_beyond(source, allowed, &mut bytes)?;
        }
        let known_size = size.unwrap_or(0).max(bytes.len() as u64);
        if known_size <= allowed {
            self.used_bytes += bytes.len() as u64;
            return Ok(RawFile { bytes, ..file });
        }
        let deferred = DeferredFile {
            location,
            may_matter: file.named || may_matter(text::decode(&bytes[..start_bytes]).text.as_bytes()),
            is_too_large: MAX_FILE_BYTES < known_size,
        };
        Ok(RawFile { unread: Some(Unread::Deferred(deferred)), ..file })
    }

    /// The largest size at which a file with this start is kept. A log can be streamed, so it leaves room for the files that cannot.
    fn allowed_for(&self, start: &[u8]) -> u64 {
        let is_large_log = start.len() as u64 == START_BYTES && has_timed_lines(text::decode(start).text.as_bytes());
        let max_bytes = if is_large_log { self.max_bytes.min(MAX_FILE_BYTES) } else { self.max_bytes };
        max_bytes.saturating_sub(self.used_bytes).min(MAX_FILE_BYTES)
    }
}

/// A file whose content no reader needs. Its bytes only show its format, and whether it differs from another file.
///
/// # Errors
///
/// The source cannot be read.
pub(super) fn digest(file: RawFile, source: impl Read, unread: Unread) -> io::Result<RawFile> {
    let mut source = source.take(MAX_FILE_BYTES);
    let (mut bytes, mut block, mut hasher) = (Vec::new(), Vec::new(), DefaultHasher::new());
    source.by_ref().take(MAGIC_BYTES).read_to_end(&mut bytes)?;
    while 0 < source.by_ref().take(START_BYTES).read_to_end(&mut block)? {
        hasher.write(&block);
        block.clear();
    }
    bytes.extend(hasher.finish().to_le_bytes());
    Ok(RawFile { bytes, unread: Some(unread), ..file })
}

/// Appends to `bytes` until the source ends, or they are longer than `max_bytes`.
///
/// # Errors
///
/// The source cannot be read.
pub(super) fn read_beyond(mut source: impl Read, max_bytes: u64, bytes: &mut Vec<u8>) -> io::Result<()> {
    const SMALL_BYTES: u64 = 8 << 20;
    let wanted = (max_bytes + 1).saturating_sub(bytes.len() as u64);
    if source.by_ref().take(wanted.min(SMALL_BYTES)).read_to_end(bytes)? as u64 == SMALL_BYTES {
        // Memory that is not touched costs nothing, whereas each doubling leaves a copy behind.
        bytes.reserve_exact((wanted + 1 - SMALL_BYTES) as usize);
        source.take(wanted - SMALL_BYTES).read_to_end(bytes)?;
    }
    Ok(())
}
