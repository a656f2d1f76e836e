//! The logs of Patroni that reach further than their events, because they are empty or end in lines that are not known.

use std::collections::BTreeSet;

use crate::logs::attribution::origin;
use crate::logs::file::Stream;
use crate::logs::run::{Run, is_overdue};
use crate::parse::log::{Program, Stamp};
use crate::parse::secrets::prose;

const MARKER: u64 = 0;

/// How far such a log reaches.
#[derive(Clone, Debug)]
pub(crate) struct LogExtent {
    pub file: usize,
    /// Its member, or else its host.
    pub writer: Option<String>,
    /// The time of its last line, in microseconds since 1970.
    pub end: Option<i64>,
}

impl LogExtent {
    /// Reads one of the [`markers`].
    pub(super) fn of(run: &Run, until: Option<Stamp>) -> Option<Self> {
        let host = run.line.host.as_ref().filter(|host| host.is_certain).map(|host| &host.name);
        run.is_marker(MARKER).then(|| Self {
            file: run.file,
            writer: run.member.as_ref().or(host).map(|name| prose::mask_named(name)),
            end: run.time.map(|time| time.micros().min(until.map_or(i64::MAX, Stamp::micros))),
        })
    }
}

/// A run at the end of each such log. It counts no line, and gets its member and its corrected time like all others.
pub(super) fn markers(runs: &[Run], streams: &[Stream], files: &[String]) -> Vec<Run> {
    // The tools that Patroni runs write into its log, without a time.
    let is_telling = |run: &&Run| run.program().is_some_and(|it| it == Program::Patroni || run.line.time.is_some());
    let of_known_programs = BTreeSet::from_iter(runs.iter().filter(is_telling).map(|it| it.file));
    let names = PatroniLogNames::of(streams, files);
    let reaches_further = |stream: &Stream| match stream.own_name {
        Some(_) => is_overdue(stream.last_known, stream.end.time),
        None => !of_known_programs.contains(&stream.file) && names.fit(&files[stream.file], stream),
    };
    let marker =
        |(index, stream): (usize, &Stream)| Run { file: stream.file, ..Run::marker(MARKER, index, stream.end) };
    streams.iter().enumerate().filter(|(_, stream)| reaches_further(stream)).map(marker).collect()
}

/// How the files are named in which a Patroni names itself.
#[derive(Default)]
struct PatroniLogNames<'f> {
    without_digits: BTreeSet<String>,
    /// The folder and the extension of those that are named after their member.
    by_member: BTreeSet<(&'f str, &'f str)>,
}

impl<'f> PatroniLogNames<'f> {
    fn of(streams: &[Stream], files: &'f [String]) -> Self {
        let mut names = Self::default();
        for (file, member) in streams.iter().filter_map(|it| Some((it.file, it.own_name.as_deref()?))) {
            let (folder, name, extension) = split(&files[file]);
            names.without_digits.insert(without_digits(name));
            names.by_member.extend(name.contains(member).then_some((folder, extension)));
        }
        names
    }

    /// Whether a file without any known message is meant as a log of Patroni.
    fn fit(&self, path: &str, stream: &Stream) -> bool {
        let (folder, name, extension) = split(path);
        let can_name_member = self.by_member.contains(&(folder, extension)) && !origin(name).is_empty();
        name.contains("patroni.log")
            || self.without_digits.contains(&without_digits(name))
            || can_name_member && !stream.has_other_format
    }
}

/// The folder, the file name and its extension.
fn split(path: &str) -> (&str, &str, &str) {
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    (folder, name, name.rsplit_once('.').map_or("", |(_, extension)| extension))
}

fn without_digits(name: &str) -> String {
    name.replace(|letter: char| letter.is_ascii_digit(), "")
}
