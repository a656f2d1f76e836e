//! The scripts and Dockerfiles around a configuration, and the files that they include.

use std::collections::BTreeSet;

use memchr::memmem;

use patrolint_formats::forms::FileName;
use patrolint_formats::input::RawFile;
use patrolint_formats::path::{directory, file_name, nearest};

use crate::reach::{Reach, below, names_patroni};

/// So many times may one file include another.
const MAX_DEPTH: usize = 3;

/// So many names of configurations are looked for in the other files.
const MAX_NAMES: usize = 64;

/// Adds the files that install Patroni, or that hand it one of the `used` files.
pub(super) fn add_handlers(reach: &mut Reach, files: &[RawFile], used: &BTreeSet<&str>) {
    let is_configuration = |file: &&RawFile| used.contains(file.name.as_str()) && has(file, "restapi");
    let names = BTreeSet::from_iter(files.iter().filter(is_configuration).map(|file| file_name(&file.name)));
    for file in files {
        let name = FileName::of(&file.name, false);
        if name.is_documentation() || name.is_source_code() || name.name.starts_with('.') {
            continue;
        }
        let starts_patroni = || file.bytes.split(|byte| *byte == b'\n').any(is_start_of_patroni);
        let is_handler =
            || is_dockerfile(name.name) || names.iter().take(MAX_NAMES).any(|it| has(file, it)) || starts_patroni();
        if names_patroni(name.name.as_bytes()) || names_patroni(&file.bytes) && is_handler() {
            reach.add_unless_known(&file.name);
        }
    }
}

/// Adds what the reached Dockerfiles copy, and what the reached scripts source.
pub(super) fn add_included(reach: &mut Reach, files: &[RawFile]) {
    let mut followed = BTreeSet::new();
    for _ in 0..MAX_DEPTH {
        let open =
            Vec::from_iter(files.iter().filter(|it| reach.extent(&it.name).is_some() && followed.insert(&it.name)));
        for file in open {
            let text = str::from_utf8(&file.bytes).unwrap_or_default();
            for name in text.lines().flat_map(|line| included_by(line, is_dockerfile(file_name(&file.name)))) {
                named_by(&file.name, name, files).into_iter().for_each(|path| reach.add_unless_known(path));
            }
        }
    }
}

fn included_by(line: &str, is_in_dockerfile: bool) -> Vec<&str> {
    let words = line.split([' ', '\t', '"', '\'', ',', '[', ']']).filter(|word| !word.is_empty());
    match Vec::from_iter(words).as_slice() {
        ["COPY" | "ADD", sources @ .., _] if is_in_dockerfile && !line.contains("--from") => sources.to_vec(),
        ["." | "source", name, ..] => vec![*name],
        _ => Vec::new(),
    }
}

/// The file, or the files of the folder, that another file means by a name. Its working directory is unknown, so the nearest counts.
fn named_by<'a>(referrer: &str, name: &str, files: &'a [RawFile]) -> Vec<&'a str> {
    let last = file_name(name.trim_end_matches('/'));
    let paths = || files.iter().map(|file| file.name.as_str());
    if let Some(path) = nearest(referrer, paths().filter(|path| file_name(path) == last).map(|path| (path, path))) {
        return vec![path];
    }
    let folders = BTreeSet::from_iter(paths().map(directory).filter(|it| !last.is_empty() && file_name(it) == last));
    let folder = nearest(referrer, folders.into_iter().map(|folder| (folder, folder)));
    paths().filter(|path| folder.is_some_and(|folder| below(path, folder).is_some())).collect()
}

/// Whether a line runs `patroni` on a YAML file.
fn is_start_of_patroni(line: &[u8]) -> bool {
    let words = Vec::from_iter(str::from_utf8(line).unwrap_or_default().split_whitespace());
    words.array_windows().any(|[program, argument]| file_name(program) == "patroni" && argument.contains(".y"))
}

fn is_dockerfile(name: &str) -> bool {
    ["Dockerfile", "dockerfile", "Containerfile"].iter().any(|word| name.contains(word))
}

fn has(file: &RawFile, word: &str) -> bool {
    memmem::find(&file.bytes, word.as_bytes()).is_some()
}
