//! Files that are no text, by the bytes that they begin with.

use crate::input::text;

/// What a file with a zero in it is, as far as its first bytes show.
pub(crate) const BINARY: &str = "binary";

/// So many bytes at the start of a file are searched for zeros.
const START_BYTES: usize = 8 << 10;

/// What a file is that is not a string.
pub(crate) fn magic(bytes: &[u8]) -> Option<&'static str> {
    const MAGIC: [(&[u8], &str); 8] = [
        (b"\x1f\x8b", "a gzip archive"),
        (b"\x28\xb5\x2f\xfd", "a zstd archive"),
        (b"\xfd7zXZ\0", "an xz archive"),
        (b"BZh", "a bzip2 archive"),
        (b"PK\x03\x04", "a zip archive"),
        (b"SQLite format 3\0", "an SQLite database"),
        (b"\x7fELF", "a program"),
        (b"PGDMP", "a dump of pg_dump"),
    ];
    if let Some((_, kind)) = MAGIC.iter().find(|(start, _)| bytes.starts_with(start)) {
        return Some(kind);
    }
    // bbolt writes its magic number after the 16 bytes of the first page's header.
    if bytes.get(16..20) == Some(&[0xed, 0xda, 0x0c, 0xed]) {
        return Some("a database of etcd (etcdctl snapshot save)");
    }
    if bytes.get(257..262) == Some(b"ustar") {
        return Some("a tar archive");
    }
    let start = &bytes[..bytes.len().min(START_BYTES)];
    (start.contains(&0) && text::decode(start).text.contains('\0')).then_some(BINARY)
}

/// Whether a file has zeros, and still may be a text. UTF-16 without a byte order mark is like that, and so is a log after a crash.
pub fn is_text_with_zeros(path: &str, bytes: &[u8]) -> bool {
    let start = &bytes[..bytes.len().min(START_BYTES)];
    let is_named_as_text = [".csv", ".json", ".log", ".out", ".txt"].iter().any(|end| path.ends_with(end));
    magic(bytes) == Some(BINARY)
        && start.iter().any(u8::is_ascii_alphanumeric)
        && (is_named_as_text || !text::is_binary(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_files() {
        let check = |bytes: &[u8], expect: Option<&str>| assert_eq!(magic(bytes), expect, "{bytes:?}");
        check(b"\x1f\x8b\x08\0", Some("a gzip archive"));
        check(b"\x28\xb5\x2f\xfdabc", Some("a zstd archive"));
        check(b"PK\x03\x04abc", Some("a zip archive"));
        check(b"SQLite format 3\0abc", Some("an SQLite database"));
        check(b"a\0b", Some(BINARY));
        check(b"scope: demo", None);
        let mut bolt = [0; 64];
        bolt[16..20].copy_from_slice(&0xED0C_DAED_u32.to_le_bytes());
        check(&bolt, Some("a database of etcd (etcdctl snapshot save)"));
    }
}
