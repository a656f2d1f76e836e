//! Reads the files that were too large to be kept in memory.

use std::collections::HashMap;
use std::io::{self, Read};
use std::sync::Arc;

use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use crate::input::files::archive;
use crate::input::files::container::{Container, Location};
use crate::input::{RawFile, Unread};

/// Streams each deferred file through `read`, and gives the file with the result to `take`. An archive is unpacked once for all of its files.
pub fn read_deferred<T: Send>(
    files: Vec<RawFile>,
    read: impl Fn(&str, &mut dyn Read) -> io::Result<T> + Sync,
    mut take: impl FnMut(RawFile, io::Result<T>),
) {
    /// The result for one log can take much memory, so only a few are made at once.
    const AT_ONCE: usize = 3;
    let (alone, together): (Vec<WantedFiles>, _) = by_container(files).into_iter().partition(|it| it.files.len() == 1);
    for some in alone.chunks(AT_ONCE) {
        let read_one = |wanted: &WantedFiles| {
            let mut results = Vec::new();
            wanted.read(&read, &mut |file, result| results.push((file, result)));
            results
        };
        let results: Vec<_> = some.par_iter().flat_map_iter(read_one).collect();
        results.into_iter().for_each(|(file, result)| take(file, result));
    }
    for wanted in together {
        wanted.read(&read, &mut take);
    }
}

/// The deferred files of one container, by their index in it.
struct WantedFiles {
    container: Arc<Container>,
    files: HashMap<usize, RawFile>,
}

fn by_container(files: Vec<RawFile>) -> Vec<WantedFiles> {
    let mut all: Vec<WantedFiles> = Vec::new();
    let mut positions = HashMap::new();
    for file in files {
        let Some(Unread::Deferred(deferred)) = &file.unread else { continue };
        let Location { container, index } = deferred.location.clone();
        let position = *positions.entry(Arc::as_ptr(&container)).or_insert(all.len());
        if position == all.len() {
            all.push(WantedFiles { container, files: HashMap::new() });
        }
        all[position].files.insert(index, file);
    }
    all
}

impl WantedFiles {
    fn read<T>(
        &self,
        read: &impl Fn(&str, &mut dyn Read) -> io::Result<T>,
        take: &mut dyn FnMut(RawFile, io::Result<T>),
    ) {
        let mut left = self.files.clone();
        archive::walk(&self.container, None, &mut |entry| {
            if let Ok(source) = entry.content
                && let Some(file) = left.remove(&entry.index)
            {
                let result = read(&file.name, source);
                take(file, result);
            }
            Ok(())
        });
        let mut lost = Vec::from_iter(left);
        lost.sort_by_key(|(index, _)| *index);
        for (_, file) in lost {
            take(file, Err(io::Error::other("it is gone, or its archive is damaged")));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::files::room::Room;

    #[test]
    fn files_without_room_are_streamed_from_their_archive() {
        let (one, other) = ("1".repeat(5000), "2".repeat(6000));
        let mut tar = tar::Builder::new(Vec::new());
        // The damaged file must not make the later ones change places.
        for (path, bytes) in
            [("cut.gz", &b"\x1f\x8b\x08"[..]), ("b", other.as_bytes()), ("small", b"x"), ("a", one.as_bytes())]
        {
            let mut header = tar::Header::new_gnu();
            header.set_size(bytes.len() as u64);
            tar.append_data(&mut header, path, bytes).expect("memory takes it");
        }
        let container = Container::in_memory("t", tar.into_inner().expect("memory takes it"));
        let files = archive::collect(&container, true, None, &mut Room::of(1000));
        assert_eq!(files[3].bytes, b"x");
        let mut streamed = Vec::new();
        let read = |_: &str, source: &mut dyn Read| io::read_to_string(source);
        read_deferred(files, read, |file, text| streamed.push((file.name, text.expect("memory is readable"))));
        assert_eq!(streamed, [("t/b".to_owned(), other), ("t/a".to_owned(), one)]);
    }
}
