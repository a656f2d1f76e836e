//! Files in archives: zip, and tar, alone or compressed with gzip, bzip2, xz or zstd; single files so compressed; archives inside
//! of archives. Nothing is unpacked to disk.

use std::io::{self, BufRead, ErrorKind, Read};

use bzip2::read::MultiBzDecoder;
use flate2::read::MultiGzDecoder;
use lzma_rust2::XzReader;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use tar::{Archive, Entry};
use zip::ZipArchive;

use crate::input::bounds::{MAX_FILE_BYTES, MAX_FILES, MAX_NESTING, MAX_TOTAL_BYTES};
use crate::input::offline::exclusion;
use crate::input::offline::{NOT_REGULAR, read_bounded, too_large, too_many_files};
use crate::input::{RawFile, Unread, has_timed_lines};

/// How a compressed file begins.
const GZIP: [u8; 2] = [0x1f, 0x8b];
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
const XZ: [u8; 6] = [0xfd, b'7', b'z', b'X', b'Z', 0];
const BZIP2: [u8; 3] = *b"BZh";
pub(super) const ZIP: [u8; 4] = *b"PK\x03\x04";

/// How much of an archive shows what it is, in bytes: the header of its first file.
pub(super) const HEADER_BYTES: u64 = 512;

/// Why a link is not read.
const LINK: &str = "it is a link in an archive";

/// What unpacking xz may take, in KiB: as much as its strongest level does.
const MAX_XZ_KIB: u32 = 100 << 10;

/// The files in a file that the user named, and in the archives among them; `None` if it is no archive and not compressed.
///
/// A file in an archive is named by the archive and its path in there, joined with `/`. What comes before a damage, or before
/// the limit on all inputs, is given back, and the archive itself after it, with the reason in [`RawFile::unread`].
pub fn files(name: &str, bytes: &[u8]) -> Option<Vec<RawFile>> {
    files_beside(name, bytes, 0)
}

/// The same where other inputs take so many bytes of that limit.
pub fn files_beside(name: &str, bytes: &[u8], taken: u64) -> Option<Vec<RawFile>> {
    Unpacking { bytes_left: MAX_TOTAL_BYTES.saturating_sub(taken), files_left: MAX_FILES }.files(name, bytes, 0)
}

/// Whether these bytes are an archive as `patrolint capture` writes it, which has its description among the first files.
pub fn begins_capture(bytes: &[u8]) -> bool {
    let head = decompressed_head(bytes);
    is_tar(&head) && memchr::memmem::find(&head, b"\"patrolint_capture\"").is_some()
}

/// The same files with each compressed log replaced by its text. Other archives stay packed unless they are wanted.
pub fn with_logs_unpacked(files: Vec<RawFile>, is_wanted: impl Fn(&str) -> bool) -> Vec<RawFile> {
    let size = |files: &[RawFile]| files.iter().map(|file| file.bytes.len() as u64).sum::<u64>();
    let mut taken = size(&files);
    let unpack = |file: RawFile| {
        let head = decompressed_head(&file.bytes);
        let is_log = !is_tar(&head) && has_timed_lines(&head);
        let Some(mut texts) = (is_log || is_archive(&file.bytes) && is_wanted(&file.name))
            .then(|| files_beside(&file.name, &file.bytes, taken))
            .flatten()
        else {
            return vec![file];
        };
        // A log that reached a limit took time to unpack, too.
        taken += if texts.iter().any(|text| text.unread.is_some()) { MAX_FILE_BYTES } else { size(&texts) };
        texts.iter_mut().for_each(|text| text.named = file.named);
        texts
    };
    files.into_iter().flat_map(unpack).collect()
}

/// The start of what is compressed in these bytes. It is empty if they are not compressed.
fn decompressed_head(bytes: &[u8]) -> Vec<u8> {
    let (unpacked, is_compressed) = decompressed(bytes, bytes);
    let mut head = Vec::new();
    // An archive that is cut off still shows what it was.
    let _ = unpacked.take(if is_compressed { 64 << 10 } else { 0 }).read_to_end(&mut head);
    head
}

/// Whether these bytes begin an archive or a compressed file.
pub fn is_archive(bytes: &[u8]) -> bool {
    bytes.starts_with(&ZIP) || is_tar(bytes) || decompressed(bytes, bytes).1
}

/// What an archive and those inside of it may still take.
struct Unpacking {
    bytes_left: u64,
    files_left: usize,
}

impl Unpacking {
    fn files(&mut self, name: &str, bytes: &[u8], depth: usize) -> Option<Vec<RawFile>> {
        let mut files = Vec::new();
        let read = if bytes.starts_with(&ZIP) {
            self.zip(name, bytes, &mut files)
        } else {
            self.stream(name, bytes, &mut files)?
        };
        // A hidden folder is named once for each file in it.
        files.dedup_by(|next, file| next.name == file.name && next.is_excluded());
        files.extend(read.err().map(|error| RawFile {
            name: name.to_owned(),
            bytes: Vec::new(),
            named: true,
            unread: Some(match error.kind() {
                ErrorKind::FileTooLarge => Unread::Exceeds(super::reason(&error)),
                _ => Unread::Failed(format!("it is damaged: {}", super::reason(&error))),
            }),
        }));
        if depth == MAX_NESTING {
            for file in files.iter_mut().filter(|file| is_archive(&file.bytes)) {
                let reason = format!("it is an archive inside {} others; unpack it first", MAX_NESTING + 1);
                (file.bytes, file.unread) = (Vec::new(), Some(Unread::Exceeds(reason)));
            }
            return Some(files);
        }
        let unpacked = files.into_iter().flat_map(|file| match self.files(&file.name, &file.bytes, depth + 1) {
            Some(inner) => inner.into_iter().map(|inner| RawFile { named: file.named, ..inner }).collect(),
            None => vec![file],
        });
        Some(unpacked.collect())
    }

    /// Reads a tar archive or a single file, compressed or not; `None` if it is neither.
    fn stream(&mut self, name: &str, bytes: &[u8], files: &mut Vec<RawFile>) -> Option<io::Result<()>> {
        let (unpacked, is_compressed) = decompressed(bytes, bytes);
        let files_left = self.files_left;
        let mut unpacked = Bounded { source: unpacked, left: &mut self.bytes_left };
        let mut head = Vec::new();
        let read = match unpacked.by_ref().take(HEADER_BYTES).read_to_end(&mut head) {
            Err(error) => Err(error),
            Ok(_) if is_tar(&head) => entries(name, head.as_slice().chain(unpacked), files_left, files),
            Ok(_) if !is_compressed => return None,
            Ok(_) => content(name, head.as_slice().chain(unpacked)).map(|file| files.push(file)),
        };
        self.files_left = self.files_left.saturating_sub(files.len());
        Some(read)
    }

    /// Adds the files of a zip archive, sorted by name, up to the error that ends it.
    fn zip(&mut self, name: &str, bytes: &[u8], files: &mut Vec<RawFile>) -> io::Result<()> {
        let mut archive = ZipArchive::new(io::Cursor::new(bytes))?;
        let mut read = || {
            for index in 0..archive.len() {
                self.files_left = self.files_left.checked_sub(1).ok_or_else(|| exceeded(too_many_files()))?;
                let entry = archive.by_index_raw(index)?;
                let path = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
                let (is_folder, is_link, is_encrypted) = (entry.is_dir(), entry.is_symlink(), entry.encrypted());
                drop(entry);
                let Some(mut file) = named(name, &path).filter(|_| !is_folder) else { continue };
                if file.unread.is_some() {
                    files.push(file);
                    continue;
                }
                if is_link {
                    file.unread = Some(Unread::Skipped(LINK.to_owned()));
                } else if is_encrypted {
                    file.unread = Some(Unread::Failed("it is encrypted".to_owned()));
                } else {
                    let entry = archive.by_index(index)?;
                    match read_bounded(Bounded { source: entry, left: &mut self.bytes_left })? {
                        Some(bytes) => file.bytes = bytes,
                        None => file.unread = Some(Unread::Exceeds(too_large())),
                    }
                }
                files.push(file);
            }
            Ok(())
        };
        let read = read();
        files.sort_by(|one, other| one.name.cmp(&other.name));
        read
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

/// The content of a source that begins with `head`, and whether it is compressed.
pub(in crate::input) fn decompressed<'r>(head: &[u8], source: impl BufRead + 'r) -> (Box<dyn Read + 'r>, bool) {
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

/// A single file that was compressed; its name without the ending shows what it is.
fn content(name: &str, source: impl Read) -> io::Result<RawFile> {
    let Some(bytes) = read_bounded(source)? else { return Err(exceeded(too_large())) };
    let plain = ["gz", "zst", "xz", "bz2"]
        .iter()
        .find_map(|ending| name.strip_suffix(ending)?.strip_suffix('.'))
        .unwrap_or(name);
    Ok(RawFile { name: plain.to_owned(), bytes, named: true, unread: None })
}

/// Adds the files of an archive, sorted by name, up to the error that ends it before its end.
fn entries(name: &str, source: impl Read, maximum: usize, files: &mut Vec<RawFile>) -> io::Result<()> {
    let mut archive = Archive::new(source);
    let read = archive.entries().and_then(|mut entries| {
        entries.try_for_each(|entry| {
            files.extend(read_entry(name, entry?)?);
            if maximum < files.len() { Err(exceeded(too_many_files())) } else { Ok(()) }
        })
    });
    files.sort_by(|one, other| one.name.cmp(&other.name));
    // A damage behind the last file shows only when all is read.
    read.and_then(|()| io::copy(&mut archive.into_inner(), &mut io::sink()).map(drop))
}

/// A file of an archive; `None` if it is metadata, or a directory.
pub(super) fn read_entry(name: &str, mut entry: Entry<'_, impl Read>) -> io::Result<Option<RawFile>> {
    let Some(mut file) = named(name, &String::from_utf8_lossy(&entry.path_bytes())) else { return Ok(None) };
    let kind = entry.header().entry_type();
    if file.unread.is_some() {
        return Ok(Some(file).filter(|_| !kind.is_dir()));
    }
    if kind.is_symlink() || kind.is_hard_link() {
        file.unread = Some(Unread::Skipped(LINK.to_owned()));
    } else if kind.is_gnu_sparse() || is_sparse_by_pax(&mut entry)? {
        file.unread = Some(Unread::Skipped("it is a sparse file in an archive".to_owned()));
    } else if kind.is_fifo() || kind.is_character_special() || kind.is_block_special() {
        file.unread = Some(Unread::Skipped(NOT_REGULAR.to_owned()));
    } else if !kind.is_file() {
        return Ok(None);
    } else if MAX_FILE_BYTES < entry.size() {
        file.unread = Some(Unread::Exceeds(too_large()));
    } else {
        let size = entry.size();
        if (entry.read_to_end(&mut file.bytes)? as u64) < size {
            return Err(ErrorKind::UnexpectedEof.into());
        }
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
    left: &'l mut u64,
}

impl<R: Read> Read for Bounded<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        *self.left = self.left.checked_sub(count as u64).ok_or_else(|| {
            exceeded(format!("with its content, all inputs together are larger than {} MiB", MAX_TOTAL_BYTES >> 20))
        })?;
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
        let files = files("dump.gz", bytes);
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
            let files = files(name, &bytes).expect("it is an archive");
            let files: Vec<_> = files.iter().map(|file| (file.name.as_str(), file.bytes.as_slice())).collect();
            let names = ["a.json", "b/patroni.yml"].map(|path| format!("{name}/{path}"));
            assert_eq!(files, [(names[0].as_str(), &b"{}\n"[..]), (names[1].as_str(), b"scope: demo\n")]);
        }
    }

    #[test]
    fn what_unpacks_to_too_much_is_refused() {
        let check = |bytes: &[u8], expect: &str| {
            let files = files("bomb.gz", bytes).expect("it is compressed");
            let unread = files.last().and_then(|file| file.unread.clone());
            assert_eq!(unread, Some(Unread::Exceeds(expect.to_owned())));
        };
        let zeros = |count: u64| {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            io::copy(&mut io::repeat(0).take(count), &mut encoder).expect("memory takes it");
            encoder.finish().expect("memory takes it")
        };
        check(&zeros(MAX_FILE_BYTES + 1), "it is larger than 64 MiB");
        let archive = [gzip(&tar(&[("a", b"content")])[..1024]), zeros(MAX_TOTAL_BYTES)].concat();
        check(&archive, "with its content, all inputs together are larger than 128 MiB");
    }

    #[test]
    fn what_comes_before_a_damage_is_read() {
        let check = |name: &str, bytes: &[u8], expect: &[&str]| {
            let files = files(name, bytes).expect("it is an archive");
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
