//! What a file contributes to the state of a cluster, judged by its content.

use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use patrolint_formats::forms::content::{Content, ViewKind};
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::forms::{FileName, Vocabulary, identify, may_be_output};
use patrolint_formats::input::{RawFile, Unread};
use patrolint_logs::file::FileLog;
use patrolint_logs::options::LogOptions;
use patrolint_model::config::schema::{COMMON_NAMES, Document, names_below};
use patrolint_model::probe::ProbeLayer;

/// What a file shows of a running cluster, from least to most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FileRole {
    /// Nothing. It is a configuration, a template, or unrelated.
    NoState,
    /// It is a log, or an archive that can have logs.
    Log,
    /// It is a part of the state, such as a REST response, a table or a probe.
    PartOfState,
    /// It is a dump with the keys of the members, which is enough for a verdict.
    Dump,
}

impl FileRole {
    /// The role of each file.
    pub(super) fn of_each(files: &[&RawFile]) -> Vec<Self> {
        let [local, dynamic] = [Document::Local, Document::Dynamic].map(|document| names_below(document, &[]));
        let vocabulary = Vocabulary { local: &local, dynamic: &dynamic, common: &COMMON_NAMES };
        files.par_iter().map(|file| Self::of_file(file, vocabulary)).collect()
    }

    fn of_file(file: &RawFile, vocabulary: Vocabulary<'_>) -> Self {
        let name = FileName::of(&file.name, file.named);
        let role = match identify(file, vocabulary) {
            Ok(document) => Self::of_content(&document.content, name),
            Err(error) if is_damaged_state(&error) => Self::PartOfState,
            Err(_) => Self::NoState,
        };
        if role == Self::NoState && is_log(file, name) { Self::Log } else { role }
    }

    fn of_content(content: &Content, name: FileName<'_>) -> Self {
        match content {
            Content::Keys(dump) if dump.keys.keys().any(|path| path.contains("/members/")) => Self::Dump,
            // Repositories keep the dynamic configuration in a file, too.
            Content::View(view) if view.kind == ViewKind::Config => Self::NoState,
            Content::View(view) if view.kind == ViewKind::Log => Self::Log,
            Content::Log(_) => Self::Log,
            // The configuration of a proxy or a pooler is read as a probe.
            Content::Probes(probes) if !name.is_json() && probes.iter().all(|it| it.layer == ProbeLayer::Tool) => {
                Self::NoState
            }
            Content::Passages(passages) => {
                passages.iter().map(|passage| Self::of_content(&passage.content, name)).max().unwrap_or(Self::NoState)
            }
            Content::Bounded(inner, _) | Content::CutShort(inner, _) | Content::Unexplained(inner, _) => {
                Self::of_content(inner, name)
            }
            Content::Configuration(_)
            | Content::Part(_)
            | Content::Unfinished(_)
            | Content::Access(_)
            | Content::Deployment(..)
            | Content::Unknown(_)
            | Content::Remainder(_)
            | Content::Unused(_)
            | Content::Unread(_) => Self::NoState,
            _ => Self::PartOfState,
        }
    }
}

/// A damaged dump or table prevents an OK, so leaving it out would change the verdict, too.
fn is_damaged_state(error: &DocumentError) -> bool {
    let is_damage = matches!(
        error.problem,
        Problem::CutOff(_)
            | Problem::Json { .. }
            | Problem::Malformed { .. }
            | Problem::CutShort(_)
            | Problem::Unexplained(_)
            | Problem::NewerFormat(_)
    );
    error.is_known_form && is_damage
}

fn is_log(file: &RawFile, name: FileName<'_>) -> bool {
    match &file.unread {
        Some(Unread::Packed(_)) => true,
        Some(Unread::Deferred(large)) => large.may_matter,
        None if may_be_output(name) && !name.is_documentation() => {
            let log = FileLog::of_bytes(&file.name, &file.bytes, LogOptions::default());
            (log.has_log() && log.has_messages()) || log.is_not_understood()
        }
        _ => false,
    }
}
