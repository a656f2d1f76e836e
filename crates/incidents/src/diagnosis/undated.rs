//! Keeps the times that lines have only borrowed out of an answer.
//!
//! A line without a time is sorted by that of the line before it. In Patroni's log that is at most one loop earlier.
//! Any other log can have been silent for hours, so there the borrowed time is only a lower bound.

use std::collections::BTreeSet;

use patrolint_formats::log::{Program, Stamp};
use patrolint_logs::timeline::{LogEvent, Place};

use crate::diagnosis::chain::Explanation;
use crate::diagnosis::{Evidence, Incident};

/// The lines without a time in files that have other times, but no loops of Patroni.
pub(crate) struct UndatedLines(BTreeSet<Place>);

impl UndatedLines {
    pub(crate) fn of(events: &[LogEvent]) -> Self {
        let of_patroni = events.iter().filter(|it| it.program == Some(Program::Patroni));
        let with_loops = BTreeSet::from_iter(of_patroni.map(|it| it.place.file));
        let undated = events.iter().filter(|it| it.is_time_borrowed && !with_loops.contains(&it.place.file));
        Self(undated.map(|it| it.place).collect())
    }

    /// An incident that began with such a line gets the time of its first dated line. Without one, it keeps the lower bound.
    pub(crate) fn remove_times(&self, incident: &mut Incident, explanation: &mut Explanation) {
        let mut borrowed = Vec::from_iter(incident.evidence.iter_mut().filter_map(|line| self.take_time(line)));
        for link in &mut explanation.chain {
            if let Some(time) = link.evidence.as_mut().and_then(|line| self.take_time(line)) {
                link.time.take_if(|it| *it == time);
                link.until.take_if(|it| *it == time);
                borrowed.push(time);
            }
        }
        for line in explanation.leads.iter_mut().chain(&mut explanation.last_change) {
            self.take_time(line);
        }
        if incident.time.is_some_and(|time| borrowed.contains(&time)) {
            let first = incident.evidence.iter().filter_map(|line| line.time).min_by_key(|time| time.micros());
            explanation.is_start_borrowed = first.is_none();
            incident.time = incident.time.into_iter().chain(first).max_by_key(|time| time.micros());
            incident.until.take_if(|until| Some(until.micros()) <= incident.time.map(Stamp::micros));
        }
    }

    fn take_time(&self, line: &mut Evidence) -> Option<Stamp> {
        line.time.take_if(|_| self.0.contains(&line.place))
    }
}
