//! When and where the incidents that are already found took place, so that nothing is told twice.

use patrolint_logs::timing::SAME_EVENT;

use crate::causes::intervals::{COMMITS_BLOCKED, NO_PRIMARY, is_series};
use crate::causes::observations::{Observations, Period};
use crate::causes::occurrence::{Ending, Occurrence};
use crate::diagnosis::chain::Explanation;
use crate::diagnosis::{Action, Incident, Outcome};

/// So many incidents are looked at on each side of a time.
const MAX_NEIGHBOURS: usize = 50;

/// In order of time.
pub(super) struct Reported(Vec<Entry>);

struct Entry {
    period: Period,
    /// When it began, and when each of its links did.
    onsets: Vec<Period>,
    /// Whether it is only about the DCS or about Patroni.
    spares_postgres: bool,
    can_stop_primary: bool,
    /// Empty if it concerns the whole cluster.
    members: Vec<String>,
    is_ongoing: bool,
    is_unconfirmed: bool,
    /// An incident has room for only one outage.
    has_other_outage: bool,
    /// Whether it can have taken anything out of service.
    disturbs: bool,
}

impl Reported {
    pub(super) fn of<'i>(incidents: impl Iterator<Item = &'i (Incident, Explanation)>) -> Self {
        let mut entries: Vec<Entry> = incidents.map(Entry::of).collect();
        entries.sort_by_key(|entry| entry.period.micros());
        Self(entries)
    }

    pub(super) fn add(&mut self, incident: &(Incident, Explanation)) {
        let entry = Entry::of(incident);
        self.0.insert(self.position(entry.period), entry);
    }

    /// Whether there is an incident that no healthy stretch separates from a period.
    pub(super) fn has_any_near(&self, period: Period, observations: &Observations) -> bool {
        self.around(period).any(|it| {
            !observations.is_calm_between(it.period, period) && !observations.is_calm_between(period, it.period)
        })
    }

    /// Whether an incident already tells of an interval of the history. One that has ended cannot tell of what goes on.
    /// An error on one member can be the other side of a failure on another.
    pub(super) fn covers(&self, interval: &Occurrence<'_>, id: &str, observations: &Observations) -> bool {
        self.around(interval.subject.period).any(|it| {
            let starts = it.period.first.zip(interval.subject.period.first);
            let begins_with_it =
                starts.is_some_and(|(one, other)| (one.micros() - other.micros()).abs() <= 2 * SAME_EVENT);
            let own = interval.subject.period;
            let changes_with_it = || it.onsets.iter().any(|it| it.distance(own).is_none_or(|it| it <= 2 * SAME_EVENT));
            it.disturbs
                && it.can_lead_to(own, observations)
                && (id != NO_PRIMARY || it.can_stop_primary && (!it.spares_postgres || changes_with_it()))
                && !(id == COMMITS_BLOCKED && it.has_other_outage)
                && (it.is_ongoing || !interval.is_ongoing() && (it.is_unconfirmed || interval.ending != Ending::CutOff))
                && it.period.distance(interval.subject.period).is_none_or(|distance| distance <= 2 * SAME_EVENT)
                && (is_series(id) && begins_with_it
                    || it.members.is_empty()
                    || interval.subject.member.as_ref().is_none_or(|name| it.members.contains(name)))
        })
    }

    /// Whether all of an occurrence lies within an incident of its member or of the cluster.
    pub(super) fn surrounds(&self, occurrence: &Occurrence<'_>) -> bool {
        let own = occurrence.subject.period;
        let ends = [own.first, own.last].map(|time| Period { first: time, last: time });
        self.around(own).any(|it| {
            it.disturbs
                && ends.iter().all(|end| it.period.distance(*end).is_some_and(|distance| distance <= 2 * SAME_EVENT))
                && (it.members.is_empty()
                    || occurrence.subject.member.as_ref().is_none_or(|name| it.members.contains(name)))
        })
    }

    fn position(&self, period: Period) -> usize {
        self.0.partition_point(|entry| entry.period.micros() < period.micros())
    }

    fn around(&self, period: Period) -> impl Iterator<Item = &Entry> {
        self.0.iter().skip(self.position(period).saturating_sub(MAX_NEIGHBOURS)).take(2 * MAX_NEIGHBOURS)
    }
}

impl Entry {
    /// A failure with which the cluster has run for several healthy loops does not account for a new one.
    fn can_lead_to(&self, period: Period, observations: &Observations) -> bool {
        self.onsets.iter().any(|onset| !observations.is_calm_between(*onset, period))
    }

    fn of((incident, explanation): &(Incident, Explanation)) -> Self {
        let is_of_leader = incident.leader.as_ref().is_some_and(|leader| incident.nodes.contains(leader));
        let is_of_cluster = is_of_leader || !matches!(incident.action, Action::Join | Action::Loop);
        let onsets = explanation.chain.iter().map(|link| link.time).filter(Option::is_some).chain([incident.time]);
        Self {
            onsets: onsets.map(|time| Period { first: time, last: time }).collect(),
            spares_postgres: matches!(incident.action, Action::Outage | Action::Loop),
            can_stop_primary: incident.action != Action::Join || explanation.can_stop_primary(),
            period: Period::of_incident(incident),
            members: if is_of_cluster { Vec::new() } else { incident.nodes.clone() },
            has_other_outage: explanation.writes_down.is_some(),
            is_ongoing: explanation.is_ongoing,
            is_unconfirmed: explanation.is_unconfirmed,
            disturbs: incident.outcome != Outcome::Refused && !explanation.is_advisory(),
        }
    }
}
