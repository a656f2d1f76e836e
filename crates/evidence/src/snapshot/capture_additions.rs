//! What a capture tells a diagnosis beside its logs: the changes in the DCS, and which logs it lacks.

use std::collections::BTreeSet;

use patrolint_formats::capture_additions;
use patrolint_formats::capture_additions::{
    KEY_HISTORY_MARK, KeyHistory, LEFT_OUT, LOG_SOURCES_MARK, LogSources, is_harmless_omission,
};
use patrolint_formats::input::RawFile;
use patrolint_formats::path::directory;
use patrolint_model::secrets::prose;
use patrolint_model::source_map::one_line;
use patrolint_model::unknown::{About, Unknown, UnknownKind};

use crate::key_changes::KeyChange;
use crate::snapshot::ClusterSnapshot;

/// So many missing logs of one kind are named.
const MAX_GAPS: usize = 100;

/// The additions of all captures in an input.
#[derive(Debug, Default)]
pub struct CaptureAdditions {
    histories: Vec<KeyHistory>,
    sources: Vec<LogSources>,
    /// The logs that `--include-logs` could not take whole.
    left_out: Vec<Unknown>,
}

impl CaptureAdditions {
    /// Takes these files out of an input, so that their text is not mistaken for a ticket.
    pub(crate) fn take_from(files: &mut Vec<RawFile>) -> Self {
        let mut additions = Self::default();
        files.retain(|file| {
            if let Some(history) = capture_additions::read(KEY_HISTORY_MARK, &file.bytes) {
                additions.histories.push(history);
            } else if let Some(sources) = capture_additions::read(LOG_SOURCES_MARK, &file.bytes) {
                additions.sources.push(sources);
            } else if let Some(lines) = left_out(file) {
                let logs = lines.into_iter().filter(|(_, reason)| !is_harmless_omission(reason));
                additions.left_out.extend(logs.take(MAX_GAPS).map(gap_of_left_out));
            } else {
                return true;
            }
            false
        });
        additions
    }

    /// Only the histories of the keys, which show every command what has changed.
    pub(crate) fn histories_in(files: &[RawFile]) -> Self {
        let histories = files.iter().filter_map(|file| capture_additions::read(KEY_HISTORY_MARK, &file.bytes));
        Self { histories: histories.collect(), ..Self::default() }
    }

    /// Whether the file is a capture's list of the logs that it collected.
    pub(crate) fn lists_logs(file: &RawFile) -> bool {
        capture_additions::read::<LogSources>(LOG_SOURCES_MARK, &file.bytes).is_some()
    }

    /// The names of the logs that those lists have.
    pub(crate) fn collected_logs(files: &[RawFile]) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for file in files {
            let Some(list) = capture_additions::read::<LogSources>(LOG_SOURCES_MARK, &file.bytes) else { continue };
            let logs = list.sources.iter().filter_map(|source| source.file.as_ref());
            names.extend(logs.map(|log| format!("{}/{log}", directory(&file.name))));
        }
        names
    }

    /// The changes of a cluster's keys, the oldest first.
    pub fn key_changes(&self, cluster: &ClusterSnapshot) -> Vec<KeyChange> {
        KeyChange::all_in(self.histories.iter().filter(|it| it.scope == cluster.scope && it.group == cluster.group))
    }

    /// The logs that could not be collected. Another capture that has all logs of the member makes up for them.
    pub fn gaps(&self) -> Vec<Unknown> {
        let is_complete = |member: &Option<String>| {
            self.sources.iter().any(|it| it.member == *member && it.missing.is_empty() && !it.sources.is_empty())
        };
        let mut gaps = self.left_out.clone();
        for sources in self.sources.iter().filter(|it| !it.missing.is_empty()).take(MAX_GAPS) {
            if is_complete(&sources.member) {
                continue;
            }
            let input = About::LogsOf(one_line(sources.member.as_deref().unwrap_or("the cluster")).into_owned());
            let reason = prose::mask_marked(&one_line(&sources.missing.join("; ")));
            gaps.push(Unknown::new(input, UnknownKind::CutShort, reason));
        }
        gaps
    }
}

fn left_out(file: &RawFile) -> Option<Vec<(&str, &str)>> {
    file.name.ends_with(LEFT_OUT).then(|| capture_additions::left_out(&file.name, str::from_utf8(&file.bytes).ok()?))?
}

fn gap_of_left_out((what, reason): (&str, &str)) -> Unknown {
    let reason = format!("the capture leaves out {}, because {}", one_line(what), one_line(reason));
    Unknown::new(About::Logs, UnknownKind::CutShort, prose::mask_marked(&reason))
}
