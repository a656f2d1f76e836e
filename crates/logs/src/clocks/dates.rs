//! Completes the dates of a file from the other files.

use std::collections::BTreeMap;

use patrolint_formats::log::Stamp;
use patrolint_formats::log::stamp::{DAY, DateForm};

use crate::run::Run;
use crate::timeline::ClockNote;

/// Decides ambiguous dates, and fills in missing years and days. `day_first` has what each file itself shows of the order.
pub(crate) fn complete(runs: &mut [Run], files: &[String], day_first: &[Option<bool>]) -> Vec<ClockNote> {
    let is_ambiguous = |time: &Stamp| matches!(time.date_form(), DateForm::Ambiguous { .. });
    let latest = |runs: &[Run], is_meant: &dyn Fn(&Stamp) -> bool| {
        runs.iter().filter_map(|run| run.until).filter(is_meant).max_by_key(|it| it.micros())
    };
    let certain = latest(runs, &|time| time.has_year() && !is_ambiguous(time));
    let (mut notes, is_alone) = (Vec::new(), runs.first().map(|run| run.file) == runs.last().map(|run| run.file));
    for of_file in runs.chunk_by_mut(|one, other| one.file == other.file) {
        let file = of_file[0].file;
        if let Some(last) = latest(of_file, &is_ambiguous) {
            let distance = |is_day_first: &bool| {
                certain.map(|other| last.read_day_first(*is_day_first).micros().abs_diff(other.micros()))
            };
            let nearer = [true, false]
                .into_iter()
                .min_by_key(distance)
                .filter(|it| distance(it).is_some_and(|micros| micros < 14 * DAY as u64));
            let shown = day_first[file].or(nearer).or_else(|| day_first.iter().find_map(|order| *order));
            let is_day_first = shown.unwrap_or(last.date_form() == DateForm::Ambiguous { is_day_first: true });
            of_file.iter_mut().for_each(|run| run.retime(|time| time.read_day_first(is_day_first)));
            if shown.is_none() && last.civil().day() != last.civil().month() {
                notes.push(ClockNote::AmbiguousDates { log: files[file].clone(), is_day_first });
            }
        }
        if !is_alone && 0 < of_file[0].count && of_file.iter().all(|run| run.time.is_none()) {
            notes.push(ClockNote::NoTimes { log: files[file].clone() });
        }
    }
    let anywhere =
        latest(runs, &|time| time.has_year()).or_else(|| latest(runs, &|time| time.date_form() == DateForm::NoYear));
    let mut own: BTreeMap<usize, Stamp> = BTreeMap::new();
    runs.iter()
        .filter_map(|run| Some((run.file, run.time.filter(|it| it.has_year())?)))
        .for_each(|(file, time)| _ = own.entry(file).or_insert(time));
    for of_file in runs.chunk_by_mut(|one, other| one.file == other.file) {
        let Some(reference) = own.get(&of_file[0].file).copied().or(anywhere) else { continue };
        // Times of day keep their distances: the days were counted while the file was read.
        let end = latest(of_file, &|time| time.date_form() == DateForm::NoDate);
        let dated = |time: Stamp| match end.filter(|_| time.date_form() == DateForm::NoDate) {
            Some(end) => end
                .dated_near(reference)
                .shifted(time.local_micros() - end.local_micros())
                .with_offset(time.offset_seconds()),
            None => time.dated_near(reference),
        };
        of_file.iter_mut().for_each(|run| run.retime(dated));
    }
    notes
}
