//! Files in archives: zip, and tar, alone or compressed with gzip, bzip2, xz or zstd; single files so compressed; archives inside
//! of archives. Nothing is unpacked to disk.

use std::cell::Cell;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};
use std::sync::Arc;

use bzip2::read::MultiBzDecoder;
use flate2::read::MultiGzDecoder;
use lzma_rust2::XzReader;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use tar::{Archive, Entry};
use zip::ZipArchive;

use patrolint_model::bounds::{MAX_EXPANSION, MAX_FILE_BYTES, MAX_FILES, MAX_NESTING, MAX_TOTAL_BYTES};

use crate::input::files::container::{Container, Location, OpenContainer, Seekable};
use crate::input::files::room::Room;
use crate::input::files::{NOT_REGULAR, exclusion, read_bounded, reason, too_large, too_many_files};
use crate::input::{RawFile, Unread, text};

/// How a compressed file begins.
const GZIP: [u8; 2] = [0x1f, 0x8b];
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
const XZ: [u8; 6] = [0xfd, b'7', b'z', b'X', b'Z', 0];
const BZIP2: [u8; 3] = *b"BZh";
pub(super) const ZIP: [u8; 4] = *b"PK\x03\x04";

/// How much of an archive shows what it is, in bytes: the header of its first file.
const HEADER_BYTES: u64 = 512;

/// Why a link is not read.
const LINK: &str = "it is a link in an archive";

/// What unpacking xz may take, in KiB: as much as its strongest level does.
const MAX_XZ_KIB: u32 = 100 << 10;

/// A file that [`walk`] has found.
pub(super) struct UnpackedEntry<'r> {
    /// The archive's name and the path in it, joined with `/`. A single file that was compressed loses its ending.
    pub name: String,
    /// How many entries with a content came before it. Damage can go unnoticed in one walk, so it does not count.
    pub index: usize,
    /// Whether it stands for the whole container, and is no part of it.
    pub is_whole: bool,
    /// Its size in bytes, if that is known before it is read.
    pub size: Option<u64>,
    pub content: Result<&'r mut dyn Read, Unread>,
}

/// What takes the entries. Its error counts as a damage of the archive.
type Visit<'v> = &'v mut dyn FnMut(UnpackedEntry<'_>) -> io::Result<()>;

/// The files in an archive that is in memory, of which at most `max_bytes` are unpacked; `None` if it is no archive and not compressed.
pub fn files(name: &str, bytes: &[u8], max_bytes: u64) -> Option<Vec<RawFile>> {
    let container = is_archive(bytes).then(|| Container::in_memory(name, bytes.to_vec()))?;
    Some(collect(&container, true, Some(max_bytes), &mut Room::of(max_bytes)))
}

/// The files in a container, sorted by name. What comes before a damage or a limit is given back, and the archive itself after it, with the
/// reason in [`RawFile::unread`].
pub(super) fn collect(
    container: &Arc<Container>,
    named: bool,
    max_bytes: Option<u64>,
    room: &mut Room,
) -> Vec<RawFile> {
    let mut files = Vec::new();
    walk(container, max_bytes, &mut |entry| {
        let file = RawFile { name: entry.name, named: named && entry.is_whole, ..RawFile::default() };
        let location = Location { container: Arc::clone(container), index: entry.index };
        files.push(match entry.content {
            Ok(source) => room.admit(file, source, entry.size, location)?,
            Err(unread) => RawFile { unread: Some(unread), ..file },
        });
        Ok(())
    });
    files.sort_by(|one, other| {
        (one.name == container.name, &one.name).cmp(&(other.name == container.name, &other.name))
    });
    // A hidden folder is named once for each file in it.
    files.dedup_by(|next, file| next.name == file.name && next.is_excluded());
    files
}

/// Visits the files in a container, and in the archives among them. A container that is not packed is its own only file.
///
/// Without `max_bytes`, the size of the container limits how much is unpacked.
pub(super) fn walk(container: &Container, max_bytes: Option<u64>, visit: Visit<'_>) {
    let bytes_left = Cell::new(0);
    let mut walk = Walk { visit, entries: 0, contents: 0, bytes_left: &bytes_left };
    let place = Place { name: container.name.clone(), depth: 0, is_whole: true };
    let walked = container.open().and_then(|opened| {
        let size = match opened {
            OpenContainer::Seekable(_, size) => size,
            OpenContainer::Pipe(_) => MAX_FILE_BYTES,
        };
        bytes_left.set(max_bytes.unwrap_or(size.saturating_mul(MAX_EXPANSION).saturating_add(MAX_TOTAL_BYTES)));
        match opened {
            OpenContainer::Seekable(mut source, size) => {
                let head = peek(&mut source)?.0;
                source.rewind()?;
                if head.starts_with(&ZIP) {
                    return walk.zip(&place, source).or_else(|error| walk.damage(&place, &error));
                }
                walk.file(&place, &mut source, Some(size))
            }
            OpenContainer::Pipe(mut source) => walk.file(&place, &mut source, None),
        }
    });
    if let Err(error) = walked {
        // Nothing is read for this entry, so the visit cannot fail.
        let _ = walk.report(&place, None, Err(Unread::Failed(reason(&error))));
    }
}

/// Whether a container is an archive as `patrolint capture` writes it, which has its description among the first files.
pub(super) fn is_capture(container: &Container) -> bool {
    let start = decompressed_start(container);
    is_tar(&start) && memchr::memmem::find(&start, b"\"patrolint_capture\"").is_some()
}

/// The start of the text in a container, if that is a single compressed file.
pub(super) fn compressed_text(container: &Container) -> Option<String> {
    let start = decompressed_start(container);
    (!start.is_empty() && !is_tar(&start)).then(|| text::decode(&start).text.into_owned())
}

/// The start of what is compressed in a container. It is empty if that is not compressed.
fn decompressed_start(container: &Container) -> Vec<u8> {
    let mut start = Vec::new();
    if let Ok((head, source)) = container.open().and_then(|opened| peek(opened.into_reader()))
        && let (plain, true) = decompressed(&head, source)
    {
        // An archive that is cut off still shows what it was.
        let _ = plain.take(64 << 10).read_to_end(&mut start);
    }
    start
}

/// Whether these bytes begin an archive or a compressed file.
pub fn is_archive(bytes: &[u8]) -> bool {
    bytes.starts_with(&ZIP) || is_tar(bytes) || decompressed(bytes, bytes).1
}

/// Whether these bytes begin an archive that can hold several files.
pub(super) fn has_entries(bytes: &[u8]) -> bool {
    bytes.starts_with(&ZIP) || peek(decompressed(bytes, bytes).0).is_ok_and(|(head, _)| is_tar(&head))
}

/// A walk through a container.
struct Walk<'w> {
    visit: Visit<'w>,
    entries: usize,
    /// How many of the entries had a content.
    contents: usize,
    /// How much may still be decompressed.
    bytes_left: &'w Cell<u64>,
}

/// Where a walk is.
struct Place {
    name: String,
    /// How many archives lie around it.
    depth: usize,
    /// See [`UnpackedEntry::is_whole`].
    is_whole: bool,
}

impl Place {
    fn entry(&self, name: String) -> Self {
        Self { name, depth: self.depth + 1, is_whole: false }
    }

    /// The place of what a single compressed file holds. Its name without the ending shows what it is.
    fn decompressed(&self) -> Self {
        let mut endings = [".gz", ".zst", ".xz", ".bz2"].into_iter();
        let name = endings.find_map(|ending| self.name.strip_suffix(ending)).unwrap_or(&self.name);
        Self { name: name.to_owned(), depth: self.depth + 1, is_whole: self.is_whole }
    }
}

impl Walk<'_> {
    /// Visits a file, or the files in it if it is an archive.
    fn file(&mut self, place: &Place, source: &mut dyn Read, size: Option<u64>) -> io::Result<()> {
        let (head, mut source) = peek(source)?;
        if !is_archive(&head) {
            return self.report(place, size, Ok(&mut source));
        }
        if MAX_NESTING < place.depth {
            let reason = format!("it is an archive inside {} others; unpack it first", MAX_NESTING + 1);
            return self.report(place, size, Err(Unread::Exceeds(reason)));
        }
        self.archive(place, &head, &mut source).or_else(|error| self.damage(place, &error))
    }

    fn archive(&mut self, place: &Place, head: &[u8], source: &mut dyn BufRead) -> io::Result<()> {
        if head.starts_with(&ZIP) {
            let bytes = read_bounded(source)?;
            let bytes =
                bytes.ok_or_else(|| exceeded(format!("{}; unpack the archive around it first", too_large())))?;
            return self.zip(place, Box::new(Cursor::new(bytes)));
        }
        let (head, mut plain) = peek(Bounded { source: decompressed(head, source).0, left: self.bytes_left })?;
        if is_tar(&head) { self.tar(place, &mut plain) } else { self.file(&place.decompressed(), &mut plain, None) }
    }

    fn tar(&mut self, place: &Place, source: &mut dyn Read) -> io::Result<()> {
        let mut archive = Archive::new(source);
        for entry in archive.entries()? {
            let mut entry = entry?;
            let Some(file) = tar_file(&place.name, &mut entry)? else { continue };
            let size = entry.size();
            self.entry(place, file, &mut Complete { source: entry, left: size }, size)?;
        }
        // A damage behind the last file shows only when all is read.
        io::copy(&mut archive.into_inner(), &mut io::sink()).map(drop)
    }

    fn zip(&mut self, place: &Place, source: Box<dyn Seekable + '_>) -> io::Result<()> {
        let mut archive = ZipArchive::new(source)?;
        for index in 0..archive.len() {
            let entry = archive.by_index_raw(index)?;
            let path = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
            let Some(mut file) = named(&place.name, &path).filter(|_| !entry.is_dir()) else { continue };
            if file.unread.is_none() && entry.is_symlink() {
                file.unread = Some(Unread::Skipped(LINK.to_owned()));
            } else if file.unread.is_none() && entry.encrypted() {
                file.unread = Some(Unread::Failed("it is encrypted".to_owned()));
            }
            let size = entry.size();
            drop(entry);
            if file.unread.is_some() {
                self.entry(place, file, &mut io::empty(), size)?;
            } else {
                self.entry(
                    place,
                    file,
                    &mut Bounded { source: archive.by_index(index)?, left: self.bytes_left },
                    size,
                )?;
            }
        }
        Ok(())
    }

    fn entry(&mut self, archive: &Place, file: RawFile, source: &mut dyn Read, size: u64) -> io::Result<()> {
        if MAX_FILES <= self.entries {
            return Err(exceeded(too_many_files()));
        }
        let place = archive.entry(file.name);
        match file.unread {
            Some(unread) => self.report(&place, None, Err(unread)),
            None => self.file(&place, source, Some(size)),
        }
    }

    fn damage(&mut self, place: &Place, error: &io::Error) -> io::Result<()> {
        let unread = match error.kind() {
            ErrorKind::FileTooLarge => Unread::Exceeds(reason(error)),
            _ => Unread::Failed(format!("it is damaged: {}", reason(error))),
        };
        self.report(place, None, Err(unread))
    }

    fn report(&mut self, place: &Place, size: Option<u64>, content: Result<&mut dyn Read, Unread>) -> io::Result<()> {
        let index = self.contents;
        self.entries += 1;
        self.contents += usize::from(content.is_ok());
        let content = content.map(|source| source as &mut dyn Read);
        (self.visit)(UnpackedEntry { name: place.name.clone(), index, is_whole: place.is_whole, size, content })
    }
}

/// A file at a path in an archive, or the hidden folder that it is in. `None` if it is only metadata.
fn named(archive: &str, path: &str) -> Option<RawFile> {
    let mut file = RawFile { name: archive.to_owned(), ..RawFile::default() };
    for part in path.split('/').filter(|part| *part != ".") {
        file.name.extend(["/", part]);
        if part.starts_with('.') {
            file.unread = Some(Unread::Excluded(exclusion::HIDDEN));
            return (!exclusion::is_metadata(part)).then_some(file);
        }
    }
    Some(file)
}

/// The bytes that show what a source is, and the source with them.
///
/// # Errors
///
/// It cannot be read.
pub(crate) fn peek<R: Read>(mut source: R) -> io::Result<(Vec<u8>, impl BufRead + use<R>)> {
    let mut head = Vec::new();
    source.by_ref().take(HEADER_BYTES).read_to_end(&mut head)?;
    Ok((head.clone(), BufReader::new(io::Cursor::new(head).chain(source))))
}

/// The content of a source that begins with `head`, and whether it is compressed.
pub fn decompressed<'r>(head: &[u8], source: impl BufRead + 'r) -> (Box<dyn Read + 'r>, bool) {
    let source: Box<dyn BufRead + 'r> = Box::new(source);
    if head.starts_with(&GZIP) {
        (Box::new(MultiGzDecoder::new(source)), true)
    } else if head.starts_with(&ZSTD) {
        (Box::new(ZstdFrames { source, frame: None }), true)
    } else if head.starts_with(&XZ) {
        (Box::new(XzReader::new_mem_limit(source, true, MAX_XZ_KIB)), true)
    } else if head.starts_with(&BZIP2) && head.get(3).is_some_and(u8::is_ascii_digit) {
        (Box::new(MultiBzDecoder::new(source)), true)
    } else {
        (source, false)
    }
}

pub(super) fn is_tar(bytes: &[u8]) -> bool {
    bytes.get(257..262) == Some(b"ustar")
}

/// A whole file of a tar archive; `None` if it is metadata, or a directory.
pub(super) fn read_entry(name: &str, mut entry: Entry<'_, impl Read>) -> io::Result<Option<RawFile>> {
    let Some(mut file) = tar_file(name, &mut entry)? else { return Ok(None) };
    if file.unread.is_none() && MAX_FILE_BYTES < entry.size() {
        file.unread = Some(Unread::Exceeds(too_large()));
    } else if file.unread.is_none() {
        Complete { left: entry.size(), source: entry }.read_to_end(&mut file.bytes)?;
    }
    Ok(Some(file))
}

/// The name of a file in a tar archive, and why it is not read; `None` if it is metadata, or a directory.
fn tar_file(name: &str, entry: &mut Entry<'_, impl Read>) -> io::Result<Option<RawFile>> {
    let Some(mut file) = named(name, &String::from_utf8_lossy(&entry.path_bytes())) else { return Ok(None) };
    let kind = entry.header().entry_type();
    if file.unread.is_some() {
        return Ok((!kind.is_dir()).then_some(file));
    }
    if kind.is_symlink() || kind.is_hard_link() {
        file.unread = Some(Unread::Skipped(LINK.to_owned()));
    } else if kind.is_gnu_sparse() || is_sparse_by_pax(entry)? {
        file.unread = Some(Unread::Skipped("it is a sparse file in an archive".to_owned()));
    } else if kind.is_fifo() || kind.is_character_special() || kind.is_block_special() {
        file.unread = Some(Unread::Skipped(NOT_REGULAR.to_owned()));
    } else if !kind.is_file() {
        return Ok(None);
    }
    Ok(Some(file))
}

/// Whether the content begins with a map of holes, as GNU tar and bsdtar write a sparse file in the format of POSIX.
fn is_sparse_by_pax(entry: &mut Entry<'_, impl Read>) -> io::Result<bool> {
    let extensions = if entry.header().entry_type().is_file() { entry.pax_extensions()? } else { None };
    Ok(extensions.into_iter().flatten().flatten().any(|it| it.key_bytes().starts_with(b"GNU.sparse.")))
}

/// A source of which only so many bytes are read; more are an error.
struct Bounded<'l, R> {
    source: R,
    left: &'l Cell<u64>,
}

impl<R: Read> Read for Bounded<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        let left = self.left.get().checked_sub(count as u64);
        self.left.set(left.unwrap_or(0));
        left.map(|_| count).ok_or_else(|| exceeded("it unpacks to too much for its size; unpack it first".to_owned()))
    }
}

/// A source that has to hold so many bytes. The reader of tar takes a file that is cut off for a shorter one.
struct Complete<R> {
    source: R,
    left: u64,
}

impl<R: Read> Read for Complete<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        if count == 0 && 0 < self.left && !buffer.is_empty() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        self.left = self.left.saturating_sub(count as u64);
        Ok(count)
    }
}

fn exceeded(reason: String) -> io::Error {
    io::Error::new(ErrorKind::FileTooLarge, reason)
}

/// The content of all frames of a file compressed with zstd.
struct ZstdFrames<'a> {
    source: Box<dyn BufRead + 'a>,
    frame: Option<FrameDecoder>,
}

impl Read for ZstdFrames<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if let Some(frame) = &mut self.frame {
                while frame.can_collect() == 0 && !frame.is_finished() {
                    frame
                        .decode_blocks(&mut self.source, BlockDecodingStrategy::UptoBlocks(1))
                        .map_err(|_| io::Error::other("a block of zstd is cut off or invalid"))?;
                }
                let count = frame.read(buffer)?;
                if 0 < count || buffer.is_empty() {
                    return Ok(count);
                }
            }
            if self.source.fill_buf()?.is_empty() {
                return Ok(0);
            }
            let mut frame = FrameDecoder::new();
            match frame.init(&mut self.source) {
                Ok(()) => self.frame = Some(frame),
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame { length, .. })) => {
                    if io::copy(&mut (&mut self.source).take(length.into()), &mut io::sink())? < length.into() {
                        return Err(ErrorKind::UnexpectedEof.into());
                    }
                }
                Err(error) => return Err(io::Error::other(error)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};
    use tar::{Builder, Header};

    use super::*;

    fn tar(files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut archive = Builder::new(Vec::new());
        for (path, bytes) in files {
            let mut header = Header::new_gnu();
            header.set_size(bytes.len() as u64);
            header.set_mode(0o644);
            archive.append_data(&mut header, path, *bytes).expect("memory takes it");
        }
        archive.into_inner().expect("memory takes it")
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).expect("memory takes it");
        encoder.finish().expect("memory takes it")
    }

    fn check(bytes: &[u8], expect: Option<&[(&str, &[u8])]>) {
        let files = files("dump.gz", bytes, MAX_TOTAL_BYTES);
        let files = files
            .as_ref()
            .map(|files| files.iter().map(|file| (file.name.as_str(), file.bytes.as_slice())).collect::<Vec<_>>());
        assert_eq!(files.as_deref(), expect);
    }

    #[test]
    fn every_form_gives_its_files() {
        let archive = tar(&[("b/patroni.yml", b"scope: demo"), ("a.json", b"{}"), (".git/config", b"x")]);
        let expect: &[(&str, &[u8])] = &[("dump.gz/a.json", b"{}"), ("dump.gz/b/patroni.yml", b"scope: demo")];
        check(&archive, Some(expect));
        check(&gzip(&archive), Some(expect));
        check(&compress_to_vec(archive.as_slice(), CompressionLevel::Fastest), Some(expect));
        check(&gzip(b"scope: demo"), Some(&[("dump", b"scope: demo")]));
        check(b"scope: demo", None);
        check(b"", None);
        // An archive inside of an archive, as far as they may lie inside each other.
        let inner = gzip(&tar(&[("pg1.log", b"content")]));
        check(&tar(&[("b.tar.gz", &inner)]), Some(&[("dump.gz/b.tar.gz/pg1.log", b"content")]));
    }

    /// The same two files, packed by the usual tools.
    #[test]
    fn other_archives() {
        const PACKED: [(&str, &str); 3] = [
            (
                "a.tar.bz2",
                "QlpoOTFBWSZTWTW26rEAAIr7gMuQEABAAe+QCBB+N94qCBggAHIakaaGgAAADNTEEkmqYnqaaHqDRptI00AP2HWwHIsADUJIQ+rIkRCULCkqEIYD5k64344cDOXMIqGBF83ESnRNuV0NpToH3RIYwDVYU4rDq57Jk2wOnolo4FLmNCQhoohdgDGA/F3JFOFCQNbbqsQ=",
            ),
            (
                "a.tar.xz",
                "/Td6WFoAAATm1rRGAgAhARYAAAB0L+Wj4Cf/AIZdADCLiUdz+CpVVJXR/2NgntwbmkoPohpblwPSIb7pnKOoW65VHDG1S2sXqJSXEF+M6s5XpQxoVfZdzJAtCHQPrK7DZlT3EDXKkaQZwhjMcVqsZwEO5Gdpsje6piH12PlvkcwlKlQDzLtlPo4HCtQFVH6KIsJYmw1uGsTUpxoVCMsm9wEFEaYAAAAAwKu2JPpVkgsAAaIBgFAAAAPVBCuxxGf7AgAAAAAEWVo=",
            ),
            (
                "a.zip",
                "UEsDBBQAAAAIAAAAIQAGsKHdBQAAAAMAAAAGAAAAYS5qc29uq67lAgBQSwMEFAAAAAgAAAAhADa4OYAOAAAADAAAAA0AAABiL3BhdHJvbmkueW1sK07OL0i1UkhJzc3nAgBQSwECFAMUAAAACAAAACEABrCh3QUAAAADAAAABgAAAAAAAAAAAAAAgAEAAAAAYS5qc29uUEsBAhQDFAAAAAgAAAAhADa4OYAOAAAADAAAAA0AAAAAAAAAAAAAAIABKQAAAGIvcGF0cm9uaS55bWxQSwUGAAAAAAIAAgBvAAAAYgAAAAAA",
            ),
        ];
        for (name, packed) in PACKED {
            let bytes = STANDARD.decode(packed).expect("it is base64");
            let files = files(name, &bytes, MAX_TOTAL_BYTES).expect("it is an archive");
            let files: Vec<_> = files.iter().map(|file| (file.name.as_str(), file.bytes.as_slice())).collect();
            let names = ["a.json", "b/patroni.yml"].map(|path| format!("{name}/{path}"));
            assert_eq!(files, [(names[0].as_str(), &b"{}\n"[..]), (names[1].as_str(), b"scope: demo\n")]);
        }
    }

    #[test]
    fn what_unpacks_to_too_much_is_refused() {
        let archive = [gzip(&tar(&[("a", b"content")])[..1024]), gzip(&vec![0; 2 << 20])].concat();
        let files = files("bomb.gz", &archive, 1 << 20).expect("it is compressed");
        let [first, last] = files.as_slice() else { panic!("{files:?}") };
        assert_eq!(first.bytes, b"content");
        assert!(matches!(last.unread, Some(Unread::Exceeds(_))), "{:?}", last.unread);
    }

    #[test]
    fn what_comes_before_a_damage_is_read() {
        let check = |name: &str, bytes: &[u8], expect: &[&str]| {
            let files = files(name, bytes, MAX_TOTAL_BYTES).expect("it is an archive");
            let (damaged, sound) = files.split_last().expect("the damage is reported");
            assert_eq!(sound.iter().map(|file| file.name.as_str()).collect::<Vec<_>>(), expect);
            let Some(Unread::Failed(reason)) = &damaged.unread else { panic!("{damaged:?}") };
            assert!((damaged.name.as_str(), damaged.named) == (name, true) && reason.starts_with("it is damaged"));
        };
        let archive = tar(&[("a", b"content"), ("b", &[b'x'; 2000])]);
        check("dump.tar", &archive[..2048], &["dump.tar/a"]);
        let packed = compress_to_vec(archive.as_slice(), CompressionLevel::Fastest);
        check("dump.tar.zst", &packed[..packed.len() / 2], &[]);
        check("dump.tar.gz", &gzip(&tar(&[("a", b"content")]))[..30], &[]);
        check("dump.json.gz", &gzip(b"scope: demo")[..20], &[]);
    }
}
