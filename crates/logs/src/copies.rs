//! Counts a line once that is in two files, such as a log file and the journal.

use std::collections::{BTreeMap, HashMap};

use patrolint_formats::log::stamp::SECOND;

use crate::message::catalogue::EventClass;
use crate::run::Run;

/// So many earlier runs of the same message are compared with each one.
const MAX_COMPARED: usize = 16;

/// Merges the runs that are copies of each other. `runs` are in order of time, and stay so.
pub(crate) fn merge(runs: Vec<Run>) -> Vec<Run> {
    let mut merged: Vec<Run> = Vec::with_capacity(runs.len());
    let mut by_key: HashMap<u64, Vec<usize>> = HashMap::new();
    // For each merged run, how many lines each stream has of it.
    let mut counts: HashMap<usize, BTreeMap<usize, usize>> = HashMap::new();
    for run in runs {
        let earlier = by_key.entry(run.kind.key).or_default();
        let is_taken = |index: &usize| {
            run.kind.class == EventClass::Milestone && counts.get(index).is_some_and(|it| it.contains_key(&run.stream))
        };
        let Some(&index) =
            earlier.iter().rev().take(MAX_COMPARED).find(|index| is_copy(&merged[**index], &run) && !is_taken(index))
        else {
            earlier.push(merged.len());
            merged.push(run);
            continue;
        };
        let original = &mut merged[index];
        let of_streams = counts.entry(index).or_insert_with(|| BTreeMap::from([(original.stream, original.count)]));
        *of_streams.entry(run.stream).or_default() += run.count;
        original.count = of_streams.values().copied().max().unwrap_or(original.count);
        original.until = original.until.into_iter().chain(run.until).max_by_key(|time| time.micros());
        original.max_delay_micros = original.max_delay_micros.max(run.max_delay_micros);
        original.member = original.member.take().or(run.member);
        original.line.host = original.line.host.take().or(run.line.host);
    }
    merged
}

fn is_copy(earlier: &Run, later: &Run) -> bool {
    let (Some(first), Some(last), Some(time)) = (earlier.time, earlier.until, later.time) else { return false };
    let is_exact =
        first.has_fraction() && time.has_fraction() && earlier.line.time.is_some() && later.line.time.is_some();
    let is_same_writer = match (&earlier.member, &later.member) {
        (Some(one), Some(other)) => one == other,
        // The same message in the same millisecond shows the writer, unless the hosts differ.
        _ => {
            is_exact
                && first.micros() == time.micros()
                && earlier.line.host.as_ref().zip(later.line.host.as_ref()).is_none_or(|(one, other)| one == other)
        }
    };
    earlier.stream != later.stream
        && is_same_writer
        && time.micros() <= last.micros() + if is_exact { 0 } else { SECOND }
}
