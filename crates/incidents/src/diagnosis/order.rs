//! The order of the failures in a diagnosis: the present first, and then the worst.

use std::cmp::Reverse;

use patrolint_answer::phrase::counted;
use patrolint_logs::timing::{NEW_FAILURE, SAME_EVENT};
use patrolint_model::unknown::Unknown;

use crate::diagnosis::chain::{Explanation, is_success};
use crate::diagnosis::outcome::{claims_recovery, has_unknown_outcome};
use crate::diagnosis::report::{Report, is_decided};
use crate::diagnosis::words::{kind, total_downtime};
use crate::diagnosis::{Action, Incident};

/// A failed incident, with what decides its place in the report.
pub struct RankedFailure<'r> {
    /// Its place among all incidents in order of time, from 1.
    pub number: usize,
    /// What happened.
    pub incident: &'r Incident,
    /// Its causes and its fixes.
    pub explanation: &'r Explanation,
    /// Whether it goes on, or is part of the last thing that happened.
    pub(crate) is_present: bool,
}

/// A sentence on each kind of failure, in the order of their first members.
pub fn kinds<'f>(failures: impl IntoIterator<Item = &'f RankedFailure<'f>>) -> Vec<String> {
    const MAX_NUMBERS: usize = 5;
    let mut kinds = Vec::<(String, Vec<&RankedFailure<'_>>)>::new();
    for failure in failures {
        let own = kind(failure.incident, failure.explanation);
        match kinds.iter_mut().find(|(known, _)| *known == own) {
            Some((_, same)) => same.push(failure),
            None => kinds.push((own, vec![failure])),
        }
    }
    let sentence = |(kind, same): (String, Vec<&RankedFailure<'_>>)| {
        let downtime = total_downtime(&Vec::from_iter(same.iter().filter_map(|it| it.explanation.writes_down)));
        let downtime = downtime.map(|total| format!(", with {total} of downtime")).unwrap_or_default();
        let numbers = Vec::from_iter(same.iter().take(MAX_NUMBERS).map(|it| it.number.to_string())).join(", ");
        let more = if MAX_NUMBERS < same.len() { ", …" } else { "" };
        format!("{kind}: {}{downtime} (no. {numbers}{more})", counted(same.len(), "time"))
    };
    kinds.into_iter().map(sentence).collect()
}

fn span(incident: &Incident) -> Option<(i64, i64)> {
    let times = incident.evidence.iter().filter_map(|line| line.time).chain(incident.time).chain(incident.until);
    Some((incident.time?.micros(), times.map(|time| time.micros()).max()?))
}

impl Report {
    /// The failures in the order in which a report tells them.
    pub fn ranked_failures(&self) -> Vec<RankedFailure<'_>> {
        let end = self.diagnosis.material.timeline.events.iter().filter_map(|event| Some(event.span()?.1)).max();
        let latest = self.failed().filter_map(|(incident, _)| span(incident)).max();
        let latest = latest.filter(|(_, last)| end.is_some_and(|end| end - last <= NEW_FAILURE));
        let is_recent = |incident| {
            span(incident).is_none_or(|(_, last)| latest.is_some_and(|(first, _)| first - last <= SAME_EVENT))
        };
        let failures = self.explained().zip(1..).filter(|((incident, it), _)| !is_success(incident, it));
        let mut ranked = Vec::from_iter(failures.map(|((incident, explanation), number)| RankedFailure {
            number,
            incident,
            explanation,
            is_present: explanation.is_ongoing || is_recent(incident),
        }));
        ranked.sort_by_cached_key(|&RankedFailure { incident, explanation, .. }| {
            let downtime = explanation.writes_down.map(|it| it.max_seconds.unwrap_or(i64::MAX));
            let harm = explanation.is_harming().then(|| {
                let stops_writes =
                    downtime == Some(i64::MAX) || incident.action == Action::Write || explanation.has_split_brain;
                // A server of the DCS that is down does less harm than a member that is.
                (
                    stops_writes,
                    explanation.is_latest || is_recent(incident),
                    explanation.is_newest,
                    is_decided((incident, explanation)),
                    incident.action != Action::Outage,
                )
            });
            Reverse((
                harm,
                is_recent(incident),
                explanation.is_ongoing,
                explanation.is_unconfirmed,
                explanation.has_split_brain,
                explanation.lost_wal_bytes.is_some(),
                downtime,
                is_decided((incident, explanation)),
            ))
        });
        ranked
    }

    pub(super) fn last_failure_time(&self) -> Option<i64> {
        self.failed().map(|(incident, _)| span(incident).map_or(i64::MAX, |(_, last)| last)).max()
    }

    /// The doubt about the present that comes before the failures, because none of them is known to last. Its headline comes with it.
    pub fn leading_doubt(&self) -> Option<(&'static str, &Unknown)> {
        if !self.has_failure() || self.failed().any(|(_, it)| it.is_harming()) {
            return None;
        }
        match (&self.newest_doubt, &self.primary_doubt) {
            (Some(doubt), _) => Some(("The logs end with a new problem", doubt)),
            (None, Some(doubt)) if self.begins_with_recovery() => Some(("The logs end without a known primary", doubt)),
            _ => None,
        }
    }

    fn begins_with_recovery(&self) -> bool {
        self.ranked_failures().first().is_some_and(|it| claims_recovery(it.incident, it.explanation))
    }

    /// Whether the input does not show how the failure that comes first has ended.
    pub(super) fn begins_with_open_end(&self) -> bool {
        self.failed().any(|(incident, it)| has_unknown_outcome(incident, it))
            && self.ranked_failures().first().is_some_and(|it| has_unknown_outcome(it.incident, it.explanation))
    }

    /// Whether nothing is known to be broken, but errors without an explanation have begun after the last failure.
    pub(super) fn has_newer_errors(&self) -> bool {
        let last = self.last_failure_time();
        let is_newer = |first: i64| last.is_some_and(|last| last < first - 3 * SAME_EVENT);
        !self.failed().any(|(_, it)| it.is_harming())
            && self.unexplained().any(|it| it.span().is_some_and(|(first, _)| is_newer(first)))
    }
}
