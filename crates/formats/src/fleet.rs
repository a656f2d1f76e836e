//! Cuts a text of any size into the files of single clusters, which `forms` then reads like any others.
//!
//! Dumps of etcdctl, as JSON or in its simple format, are cut where the cluster changes; JSON Lines at each line. Anything else stays whole.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Read};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;

use patrolint_model::bounds::MAX_FILE_BYTES;

use crate::dump::KeyPath;
use crate::input::RawFile;
use crate::input::files::archive::peek;
use crate::input::files::fleet::{Piece, Visit};

/// A line of JSON Lines that holds several files, each a text or JSON.
#[derive(Deserialize)]
struct Capture {
    name: Option<String>,
    files: BTreeMap<String, serde_json::Value>,
}

/// Visits the files of each cluster.
///
/// # Errors
///
/// The text cannot be read, is cut off or out of order, or `visit` fails. The cluster at which that shows is not visited.
pub fn cut(name: &str, text: &mut dyn BufRead, visit: Visit<'_>) -> io::Result<()> {
    let (head, mut text) = peek(text)?;
    let head = String::from_utf8_lossy(&head);
    let dense: String = head.split_whitespace().collect();
    let has_lines = name.contains(".jsonl")
        || name.contains(".ndjson")
        || ["{\"name\":", "{\"files\":"].iter().any(|it| dense.starts_with(it));
    if has_lines {
        json_lines(name, &mut text, visit)
    } else if dense.starts_with("{\"header\":") && dense.contains("},\"kvs\":[{") {
        etcd_json(name, &mut text, visit)
    } else if head.lines().next().is_some_and(|line| !line.contains(' ') && cluster(line).is_some()) {
        etcd_simple(name, &mut text, visit)
    } else {
        let mut whole = Vec::new();
        while read_until(&mut text, b'\n', &mut whole)? {}
        visit(file(name, whole))
    }
}

fn json_lines(name: &str, text: &mut dyn BufRead, visit: Visit<'_>) -> io::Result<()> {
    for number in 1_u64.. {
        let (name, mut line) = (format!("{name}:{number}"), Vec::new());
        if !read_until(text, b'\n', &mut line)? {
            break;
        }
        match serde_json::from_slice::<Capture>(&line) {
            Ok(capture) => {
                let name = capture.name.unwrap_or(name);
                let files = capture.files.into_iter().map(|(path, content)| RawFile {
                    name: format!("{name}/{path}"),
                    bytes: content.as_str().map_or_else(|| content.to_string(), str::to_owned).into_bytes(),
                    ..RawFile::default()
                });
                visit(Piece::Files(name.clone(), files.collect()))?;
            }
            Err(_) if line.trim_ascii().is_empty() => {}
            Err(_) => visit(file(&name, line))?,
        }
    }
    Ok(())
}

/// Keys and values are base64 there, so that a bracket is never a part of one. Each cluster gets the header, and its own count.
fn etcd_json(name: &str, text: &mut dyn BufRead, visit: Visit<'_>) -> io::Result<()> {
    #[derive(Deserialize)]
    struct Item<'a> {
        key: &'a str,
    }
    #[derive(Deserialize)]
    struct End {
        count: serde_json::Value,
    }
    let (mut header, mut item) = (Vec::new(), Vec::new());
    while read_until(text, b'[', &mut header)? && !header.trim_ascii().is_empty() {
        let (mut keys, mut all) = (Keys::default(), 0_u64);
        let mut finish = |(items, count): (Vec<u8>, usize)| {
            visit(file(
                name,
                [&header, &items[..items.len() - 1], format!("],\"count\":{count}}}").as_bytes()].concat(),
            ))
        };
        loop {
            item.clear();
            read_until(text, b'}', &mut item)?;
            let written = item.trim_ascii_start();
            if written.starts_with(b"]") {
                break;
            }
            all += 1;
            let written = written.strip_prefix(b",").unwrap_or(written);
            // As etcdctl writes it, or else in any way; the rest is parsed with the file of the cluster.
            let usual = written.strip_prefix(br#"{"key":""#).filter(|rest| rest.ends_with(b"}"));
            let usual = usual.and_then(|rest| STANDARD.decode(rest.split(|byte| *byte == b'"').next()?).ok());
            let path = usual.or_else(|| STANDARD.decode(serde_json::from_slice::<Item<'_>>(written).ok()?.key).ok());
            let path =
                path.ok_or_else(|| io::Error::other(format!("it is cut off or damaged at item {all} of kvs")))?;
            if let Some(cluster) = cluster(&String::from_utf8_lossy(&path)) {
                keys.begin(cluster)?.map_or(Ok(()), &mut finish)?;
                keys.add(&[written, b","])?;
            }
        }
        let end = serde_json::from_slice::<End>(&[b"{\"kvs\":[", item.as_slice()].concat());
        if !end.is_ok_and(|end| end.count.to_string().trim_matches('"') == all.to_string()) {
            return Err(io::Error::other(format!(
                "its count is not that of its {all} keys (--limit), so that clusters may lack keys"
            )));
        }
        keys.take().map_or(Ok(()), finish)?;
        header.clear();
    }
    Ok(())
}

fn etcd_simple(name: &str, text: &mut dyn BufRead, visit: Visit<'_>) -> io::Result<()> {
    let (mut keys, mut line) = (Keys::default(), Vec::new());
    let mut finish = |(lines, _)| visit(file(name, lines));
    while read_until(text, b'\n', &mut line)? {
        if let Some(cluster) = cluster(String::from_utf8_lossy(&line).trim_end()) {
            keys.begin(cluster)?.map_or(Ok(()), &mut finish)?;
        }
        keys.add(&[&line])?;
        line.clear();
    }
    keys.take().map_or(Ok(()), finish)
}

/// The keys of one cluster as they are written.
#[derive(Default)]
struct Keys {
    cluster: String,
    written: Vec<u8>,
    count: usize,
}

impl Keys {
    /// A key of this cluster begins; returns those of the cluster that ends here.
    fn begin(&mut self, cluster: &str) -> io::Result<Option<(Vec<u8>, usize)>> {
        // A namespace can lie within the path of another cluster.
        if 0 < self.count && cluster.starts_with(&self.cluster) {
            return Ok(None);
        }
        if cluster < self.cluster.as_str() && !self.cluster.starts_with(cluster) {
            return Err(io::Error::other("its keys are not sorted as etcd sorts them, so that clusters may lack keys"));
        }
        cluster.clone_into(&mut self.cluster);
        Ok(self.take())
    }

    fn add(&mut self, parts: &[&[u8]]) -> io::Result<()> {
        self.count += 1;
        parts.iter().for_each(|part| self.written.extend_from_slice(part));
        bounded(&self.written)
    }

    fn take(&mut self) -> Option<(Vec<u8>, usize)> {
        (0 < self.count).then(|| (std::mem::take(&mut self.written), std::mem::take(&mut self.count)))
    }
}

/// What the keys of a cluster, or of a Citus group, begin with.
fn cluster(path: &str) -> Option<&str> {
    let mut base = KeyPath::parse(path)?.base;
    // Of a scope that ends like a folder of keys, one key alone does not show where it belongs. So these stay together.
    while let Some(shorter) = base.strip_suffix("/members").or_else(|| base.strip_suffix("/optime")) {
        base = shorter;
    }
    path.get(..=base.len())
}

fn file(name: &str, bytes: Vec<u8>) -> Piece<'static> {
    Piece::Files(name.to_owned(), vec![RawFile { name: name.to_owned(), bytes, named: true, unread: None }])
}

/// Whether there was anything to add.
fn read_until(text: &mut dyn BufRead, end: u8, into: &mut Vec<u8>) -> io::Result<bool> {
    let count = text.take(MAX_FILE_BYTES + 1 - into.len() as u64).read_until(end, into)?;
    bounded(into).map(|()| 0 < count)
}

fn bounded(bytes: &[u8]) -> io::Result<()> {
    match bytes.len() as u64 <= MAX_FILE_BYTES {
        true => Ok(()),
        false => {
            Err(io::Error::other(format!("more than {} MiB of it cannot be cut into clusters", MAX_FILE_BYTES >> 20)))
        }
    }
}
