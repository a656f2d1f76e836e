//! The logs of Patroni that reach further than their events, because they are empty or end in lines that are not known.

use std::collections::BTreeSet;

use patrolint_formats::log::{Line, Program, Stamp};
use patrolint_model::secrets::prose;

use crate::attribution::{MAX_EXAMPLES, origin};
use crate::file::Stream;
use crate::run::{Kind, Run};
use crate::timing::MIN_TTL;

/// How far such a log reaches.
#[derive(Clone, Debug)]
pub struct LogExtent {
    /// The index of the file.
    pub file: usize,
    /// Its member, or else its host.
    pub writer: Option<String>,
    /// The time of its last line, in microseconds since 1970.
    pub end: Option<i64>,
}

impl LogExtent {
    /// Reads one of the [`markers`].
    pub(crate) fn of(run: &Run, until: Option<Stamp>) -> Option<Self> {
        let host = run.line.host.as_ref().filter(|host| host.is_certain).map(|host| &host.name);
        (run.kind == Kind::UNREADABLE).then(|| Self {
            file: run.file,
            writer: run.member.as_ref().or(host).map(|name| prose::mask_named(name)),
            end: run.time.map(|time| time.micros().min(until.map_or(i64::MAX, Stamp::micros))),
        })
    }
}

/// A run at the end of each such log. It counts no line, and gets its member and its corrected time like all others.
pub(crate) fn markers(runs: &[Run], streams: &[Stream], files: &[String]) -> Vec<Run> {
    // The tools that Patroni runs write into its log, without a time.
    let is_telling = |run: &&Run| run.program().is_some_and(|it| it == Program::Patroni || run.line.time.is_some());
    let of_known_programs = BTreeSet::from_iter(runs.iter().filter(is_telling).map(|it| it.file));
    let named = streams.iter().filter_map(|it| Some((files[it.file].as_str(), it.own_name.as_deref()?)));
    let examples = Vec::from_iter(BTreeSet::from_iter(named).into_iter().take(MAX_EXAMPLES));
    let is_meant_as_log = |stream: &Stream, path: &str| {
        split(path).1.contains("patroni.log") || examples.iter().any(|example| is_named_like(path, stream, *example))
    };
    let reaches_further = |stream: &Stream| match stream.own_name {
        Some(_) => {
            stream.last_known.zip(stream.end.time).is_some_and(|(known, end)| MIN_TTL <= end.micros() - known.micros())
        }
        None => !of_known_programs.contains(&stream.file) && is_meant_as_log(stream, &files[stream.file]),
    };
    let marker = |(index, stream): (usize, &Stream)| Run {
        file: stream.file,
        ..Run::new(Line::default(), Kind::UNREADABLE, index, stream.end.time, stream.end.clock)
    };
    streams.iter().enumerate().filter(|(_, stream)| reaches_further(stream)).map(marker).collect()
}

/// Whether a file without any known message is named like the log of a member that names itself.
fn is_named_like(path: &str, stream: &Stream, (example, member): (&str, &str)) -> bool {
    let ((folder, name, extension), (other_folder, other, other_extension)) = (split(path), split(example));
    let can_name_member =
        (folder, extension) == (other_folder, other_extension) && other.contains(member) && !origin(name).is_empty();
    without_digits(name) == without_digits(other) || can_name_member && !stream.has_other_format
}

/// The folder, the file name and its extension.
fn split(path: &str) -> (&str, &str, &str) {
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    (folder, name, name.rsplit_once('.').map_or("", |(_, extension)| extension))
}

fn without_digits(name: &str) -> String {
    name.replace(|letter: char| letter.is_ascii_digit(), "")
}
