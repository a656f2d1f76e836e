//! Inputs of any size, piece by piece: each entry of a directory or an archive is one.

use std::fs;
use std::io::{self, BufRead, Read};
use std::path::Path;

use tar::Archive;

use patrolint_model::bounds::{MAX_FILES, MAX_TOTAL_BYTES};

use crate::input::files::archive::peek;
use crate::input::files::{PIPES, archive, open_regular, prefix, read_bounded, too_large};
use crate::input::{RawFile, text};

/// A folder with one of these is a capture, and not a fleet of them.
const OF_A_CAPTURE: [&str; 2] = ["capture.json", "dcs"];

/// A part of a fleet.
pub enum Piece<'r> {
    /// A file or directory that is still to be read.
    Path(String),
    /// Files that belong together, below their name.
    Files(String, Vec<RawFile>),
    /// All that the path holds, decompressed; only its format shows where a cluster ends.
    Text(&'r mut dyn BufRead),
}

/// What takes the pieces; its error ends the reading.
pub type Visit<'v> = &'v mut dyn FnMut(Piece<'_>) -> io::Result<()>;

/// Reads a path: a directory in the order of names, all else as it comes.
///
/// # Errors
///
/// It cannot be read to its end; what came before has been visited.
pub fn read(path: &str, visit: Visit<'_>) -> io::Result<()> {
    if path != "-" && fs::metadata(path)?.is_dir() {
        return directory(path, visit);
    }
    let (head, mut source) = open(path)?;
    if head.starts_with(&archive::ZIP) {
        let bytes = read_bounded(source)?
            .ok_or_else(|| io::Error::other(format!("{}; use tar, which has no limit", too_large())))?;
        let files = archive::files(path, &bytes, MAX_TOTAL_BYTES).unwrap_or_default();
        let top = top(path, files.iter().filter(|file| !file.is_excluded()).map(|file| file.name.clone()));
        grouped(&top, files.into_iter().map(Ok), visit)
    } else if archive::is_tar(&head) {
        let top = match path {
            "-" => prefix(path),
            _ => {
                let mut tar = Archive::new(open(path)?.1);
                let files = entries(path, &mut tar)?.map_while(Result::ok);
                top(path, files.filter(|file| !file.is_excluded()).map(|file| file.name))
            }
        };
        grouped(&top, entries(path, &mut Archive::new(&mut source))?, visit)?;
        // A damage behind the last file shows only when all is read.
        io::copy(&mut source, &mut io::sink()).map(drop)
    } else {
        visit(Piece::Text(&mut text::without_mark(source)))
    }
}

/// Visits the files that follow each other in one entry below `top`, which is empty or ends with a slash.
///
/// # Errors
///
/// Those of the files and of `visit`; an entry exceeds the limits of one input.
pub fn grouped(top: &str, files: impl Iterator<Item = io::Result<RawFile>>, visit: Visit<'_>) -> io::Result<()> {
    let (mut name, mut group, mut bytes) = (String::new(), Vec::new(), 0);
    for file in files {
        let file = file?;
        let end = file.name.strip_prefix(top).and_then(|below| below.find('/'));
        // As in a directory, a hidden entry is no cluster of the fleet.
        if end.is_none() && file.is_excluded() {
            continue;
        }
        let entry = end.map_or(file.name.as_str(), |end| &file.name[..top.len() + end]);
        if entry != name && !group.is_empty() {
            visit(Piece::Files(name, std::mem::take(&mut group)))?;
            bytes = 0;
        }
        (name, bytes) = (entry.to_owned(), bytes + file.bytes.len() as u64);
        if MAX_TOTAL_BYTES < bytes || MAX_FILES < group.len() {
            return Err(io::Error::other(format!("{name} is too large for one cluster")));
        }
        group.push(RawFile { named: end.is_none(), ..file });
    }
    if group.is_empty() { Ok(()) } else { visit(Piece::Files(name, group)) }
}

fn directory(path: &str, visit: Visit<'_>) -> io::Result<()> {
    if OF_A_CAPTURE.iter().any(|name| Path::new(path).join(name).exists()) {
        return visit(Piece::Path(path.to_owned()));
    }
    let names = fs::read_dir(path)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into()));
    let mut names = names.collect::<io::Result<Vec<Box<str>>>>()?;
    names.sort_unstable();
    names.iter().filter(|name| !name.starts_with('.')).try_for_each(|name| visit(Piece::Path(prefix(path) + name)))
}

/// The first bytes, and all of them, decompressed.
fn open(path: &str) -> io::Result<(Vec<u8>, impl BufRead + use<>)> {
    let source: Box<dyn Read> =
        if path == "-" { Box::new(io::stdin()) } else { Box::new(open_regular(Path::new(path), PIPES)?) };
    let (head, source) = peek(source)?;
    peek(archive::decompressed(&head, source).0)
}

fn entries<'a>(
    name: &'a str,
    tar: &'a mut Archive<impl Read>,
) -> io::Result<impl Iterator<Item = io::Result<RawFile>> + 'a> {
    Ok(tar.entries()?.filter_map(move |entry| entry.and_then(|entry| archive::read_entry(name, entry)).transpose()))
}

/// The deepest folder that holds all files of an archive; of a single capture the one above it.
fn top(archive: &str, mut names: impl Iterator<Item = String>) -> String {
    let above = |path: &str| path.trim_end_matches('/').rfind('/').map_or(0, |slash| slash + 1);
    let Some(first) = names.next() else { return String::new() };
    let mut top = first[..above(&first)].to_owned();
    for name in [first].into_iter().chain(names).filter(|name| name != archive) {
        let is_inside = |below: &str| !OF_A_CAPTURE.contains(&below.split('/').next().unwrap_or_default());
        while !top.is_empty() && (top.ends_with("/dcs/") || !name.strip_prefix(&top).is_some_and(is_inside)) {
            top.truncate(above(&top));
        }
    }
    top
}
