//! Sorts out the errors that no incident accounts for.

use std::collections::{BTreeSet, HashMap};

use patrolint_formats::log::stamp::SECOND;
use patrolint_formats::log::{Program, names_cluster_program};
use patrolint_logs::material::Material;
use patrolint_logs::timeline::{LogEvent, Place};
use patrolint_logs::timing::SAME_EVENT;

use crate::causes::linking::Graph;
use crate::causes::observations::{Observations, Period};
use crate::causes::page::WAITING_SECONDS;
use crate::causes::reported::Reported;
use crate::diagnosis::Incident;
use crate::diagnosis::chain::Explanation;

/// `explained` has the occurrences that are in an incident.
pub(super) fn keep_other_errors(
    material: &mut Material,
    graph: &Graph<'_>,
    observations: &Observations,
    mut explained: BTreeSet<usize>,
    found: &[(Incident, Explanation)],
) {
    // The effects of an incident that are no failures themselves are explained by it, too.
    for (index, occurrence) in graph.occurrences.iter().enumerate() {
        let is_effect = graph.causes[index].keys().any(|cause| explained.contains(cause));
        explained.extend((occurrence.is_harmless || is_effect).then_some(index));
    }
    let mut events: BTreeSet<usize> =
        explained.iter().flat_map(|index| &graph.occurrences[*index].observations).copied().collect();
    let intervals = explained.iter().map(|index| &graph.occurrences[*index]).filter(|it| !it.is_harmless);
    let in_series: BTreeSet<usize> = intervals
        .flat_map(|it| &observations.all[it.subject.observation].interval)
        .flat_map(|(_, own)| own)
        .copied()
        .collect();
    events.extend(&in_series);
    let lines: BTreeSet<(Place, &str)> = found
        .iter()
        .flat_map(|(incident, _)| &incident.evidence)
        .map(|line| (line.place, line.text.as_str()))
        .collect();
    let is_quoted = |place: Place, text: &str| {
        lines.range((place, "")..).take_while(|(own, _)| *own == place).any(|(_, own)| own.contains(text))
    };
    // A pasted request is quoted without what a client has put around it, such as Ansible's "fatal: … FAILED!".
    let requests = found.iter().filter(|(incident, _)| incident.http_status.is_some() || incident.answer.is_some());
    let pasted: Vec<_> = requests.flat_map(|(incident, _)| &incident.evidence).filter(|it| it.time.is_none()).collect();
    let pasted_places: BTreeSet<Place> = pasted.iter().map(|line| line.place).collect();
    let pasted_texts: BTreeSet<&str> = pasted.iter().map(|line| line.text.as_str()).collect();
    // An error that ends Patroni or one of its threads is printed again, behind the name of its exception.
    let texts: BTreeSet<&str> = events.iter().map(|index| observations.all[*index].event.text.as_str()).collect();
    let is_repeated = |text: &str| text.split_once(": ").is_some_and(|(_, message)| texts.contains(message));
    // The server logs what its client reports.
    let mut quoted: HashMap<&str, Period> = HashMap::new();
    for event in events.iter().map(|index| &observations.all[*index].event) {
        for id in &event.quoted_ids {
            quoted.entry(id).and_modify(|all| *all = all.joined(Period::of(event))).or_insert(Period::of(event));
        }
    }
    let is_other_side = |event: &LogEvent| {
        let distance = event.id.and_then(|id| quoted.get(id)?.distance(Period::of(event)));
        distance.is_some_and(|distance| distance <= SAME_EVENT)
    };
    let harmless = graph.occurrences.iter().filter(|it| it.is_harmless).flat_map(|it| &it.observations);
    let harmless: BTreeSet<usize> = harmless.filter(|index| !in_series.contains(index)).copied().collect();
    let is_in_incident = |index: usize, event: &LogEvent| {
        events.contains(&index) && !harmless.contains(&index)
            || is_quoted(event.place, &event.text)
            || event.level.is_none()
                && (pasted_places.contains(&event.place) || pasted_texts.contains(event.text.as_str()))
            || is_repeated(&event.text)
            || is_other_side(event)
    };
    material.keep_other_errors(is_in_incident, |index| harmless.contains(&index));
    let ended = graph.occurrences.iter().filter(|it| it.is_harmless && it.subject.is_ended && found.is_empty());
    material.ended_errors = ended
        .map(|it| it.subject.observation)
        .filter(|it| material.timeline.events.get(*it).is_some_and(LogEvent::is_error))
        .collect();
    set_aside_other_programs(material, observations, found);
}

/// An error of another program has no bearing on a cluster that was healthy afterwards, unless it is about the cluster or its host.
fn set_aside_other_programs(material: &mut Material, observations: &Observations, found: &[(Incident, Explanation)]) {
    let failures = Reported::of(found.iter().filter(|(incident, _)| !incident.is_requested()));
    let (events, history) = (&material.timeline.events, &observations.history);
    let has_no_bearing = |index: &mut usize| {
        let event = &events[*index];
        // The servers of a DCS go on complaining for a while after a failure.
        if let Some((first, last)) = event.span().filter(|_| event.program.is_some_and(Program::is_dcs)) {
            let aftermath = history.timing.race() + SAME_EVENT;
            let period = Period { first: event.time.map(|time| time.shifted(-aftermath)), last: event.time };
            let mut returns = observations.around("etcd.peer_active", event.time).filter_map(|(_, it)| it.span());
            return (event.has("etcd.peer_unreachable") || event.has("etcd.peer_stream_lost"))
                && returns.any(|(back, _)| back <= first + SECOND && last - back <= aftermath)
                || history.loops.is_calm_between(last, i64::MAX) && failures.has_any_near(period, observations);
        }
        let Some((_, last)) = event.span().filter(|(_, last)| history.loops.is_calm_between(*last, i64::MAX)) else {
            return false;
        };
        let is_old = WAITING_SECONDS * SECOND <= history.end - last;
        let names_program = event.process.iter().chain([&event.text]).any(|text| names_cluster_program(text));
        match event.program {
            Some(Program::Kernel) => is_old && !names_program,
            Some(Program::Systemd | Program::Other) | None => {
                event.process.is_some() && !names_program && (is_old || event.system_reason().is_none())
            }
            _ => false,
        }
    };
    let unrelated = material.unexplained.extract_if(.., has_no_bearing).map(|index| &events[index]);
    material.unrelated_errors = unrelated.filter(|it| !material.window.begins_after_event(it)).map(|it| it.count).sum();
}
