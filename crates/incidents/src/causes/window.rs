//! Applies `--since` to a finished diagnosis. The earlier lines are part of the history, so a failure that began in them can last.

use std::collections::{BTreeSet, HashSet};

use patrolint_formats::log::Program;
use patrolint_logs::material::Material;
use patrolint_logs::timeline::{LogEvent, Place};

use crate::causes::downtime;
use crate::causes::observations::{Observations, Period};
use crate::diagnosis::Diagnosis;
use crate::diagnosis::chain::Explanation;
use crate::history::History;

/// Drops the incidents and the errors that were over when the window began.
pub(super) fn select(diagnosis: &mut Diagnosis, explanations: &mut Vec<Explanation>, observations: &Observations) {
    let Some(since) = diagnosis.material.window.since.map(|time| time.micros()) else { return };
    let events = diagnosis.material.timeline.events.iter();
    let undated = events.filter(|it| 0 < it.max_delay_micros && Some(since) <= it.latest_micros());
    let may_be_within: BTreeSet<Place> = undated.map(|it| it.place).collect();
    let all = diagnosis.incidents.drain(..).zip(explanations.drain(..));
    let kept = all.filter(|(incident, explanation)| {
        let Some((_, last)) = Period::of_incident(incident).micros() else { return true };
        let links = explanation.chain.iter().filter_map(|link| Some(link.until?.micros()));
        let outage = explanation.writes_down.and_then(|_| downtime::outage_of(incident, observations));
        let mut ends = links.chain([last]).chain(outage.map(|it| it.resumed.unwrap_or(i64::MAX)));
        let mut lines = incident.evidence.iter().chain(explanation.chain.iter().filter_map(|it| it.evidence.as_ref()));
        explanation.is_ongoing
            || explanation.is_unconfirmed
            || ends.any(|end| since <= end)
            || lines.any(|line| may_be_within.contains(&line.place))
    });
    (diagnosis.incidents, *explanations) = kept.unzip();
    drop_past_errors(&mut diagnosis.material, &observations.history, since);
}

/// An error that nothing explains is over if its program went on, or if the cluster was healthy afterwards.
fn drop_past_errors(material: &mut Material, history: &History, since: i64) {
    let events = &material.timeline.events;
    let within = events.iter().filter(|event| Some(since) <= event.last_micros());
    let running: HashSet<_> = within.map(|event| (event.writer(), event.program)).collect();
    let is_over = |event: &LogEvent, last: i64| {
        // A cluster stays healthy without one server of its DCS.
        running.contains(&(event.writer(), event.program))
            || !event.program.is_some_and(Program::is_dcs) && history.loops.is_calm_between(last, i64::MAX)
    };
    material.unexplained.retain(|index| {
        let event = &events[*index];
        event.latest_micros().is_none_or(|last| since <= last || !is_over(event, last))
    });
}
