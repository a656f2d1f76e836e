//! Reads an input whose logs may be too large for memory.

use std::path::PathBuf;

use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use crate::cli::Failure;
use crate::evidence::WholeLogs;
use crate::input::offline::Large;
use crate::input::{RawFile, Unread, offline};
use crate::logs::file::FileLog;
use crate::logs::options::LogOptions;

/// Reads the logs that are too large for memory, and returns the other files.
pub(super) fn read(paths: &[String], options: LogOptions) -> Result<(WholeLogs, Vec<RawFile>), Failure> {
    /// Each of them can fill the memory for runs.
    const AT_ONCE: usize = 3;
    let (mut logs, mut on_disk) = (WholeLogs::new(options), Vec::<(String, PathBuf)>::new());
    let mut stream = |name: &str, large: Large<'_>| {
        match large {
            Large::OnDisk(path) => on_disk.push((name.to_owned(), path.to_owned())),
            Large::Passing(source) => logs.add_large(FileLog::of_stream(name, source, options)?),
        }
        Ok(())
    };
    let mut files = offline::read_with(paths, Some(&mut stream))?;
    for some in on_disk.chunks(AT_ONCE) {
        let read: Vec<_> =
            some.par_iter().map(|(name, path)| FileLog::of_stream(name, offline::open_large(path)?, options)).collect();
        for ((name, _), log) in some.iter().zip(read) {
            match log {
                Ok(log) => logs.add_large(log),
                Err(error) => files.push(RawFile {
                    name: name.clone(),
                    unread: Some(Unread::Failed(offline::reason(&error))),
                    ..RawFile::default()
                }),
            }
        }
    }
    Ok((logs, files))
}
