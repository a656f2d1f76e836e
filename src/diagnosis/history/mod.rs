//! What happened to one cluster over time. It is read off the timeline without any cause page, and silence counts as unknown.
//!
//! `loops` has the healthy times, `omitted_loops` the silences that can be such times, `outages` the times without writes, and `service` the times in which a member was out of service.
//! `handovers` has the stretches of each log without a steady leader, and `signs` classifies their lines.
//! `standbys` and `stalls` find the standbys that timed out, `returns` the starts that only Patroni's loops show,
//! `shutdowns` the stops that those loops hide, `absences` the members that are not in service at the end, and `presence` those that nothing shows to be.
//! `promotions` tells what became of each promotion, and `restarts` has the settings that wait for a restart. `background` tells new messages from the usual ones, and `endings` finds what the last lines leave in doubt.
//! `commit_waits` finds the commits that waited without a timeout, and `line_times` tells when a host was silent. All times are microseconds since 1970.

mod absences;
pub(crate) mod background;
pub(crate) mod commit_waits;
pub(crate) mod endings;
pub(crate) mod handovers;
pub(crate) mod line_times;
pub(crate) mod loops;
pub(crate) mod omitted_loops;
pub(crate) mod outages;
pub(crate) mod partitions;
mod presence;
pub(crate) mod promotions;
pub(crate) mod restarts;
mod returns;
pub(crate) mod roles;
pub(crate) mod service;
mod shutdowns;
pub(crate) mod signs;
pub(crate) mod stalls;
pub(crate) mod standbys;
pub(crate) mod terms;
pub(crate) mod timeline_checks;
mod timelines;

use std::collections::BTreeMap;

use crate::diagnosis::history::handovers::Handover;
use crate::diagnosis::history::loops::HealthyLoops;
use crate::diagnosis::history::outages::Outages;
use crate::diagnosis::history::promotions::Promotions;
use crate::diagnosis::history::service::Service;
use crate::diagnosis::history::shutdowns::{Shutdown, Shutdowns, unfinished_without_times};
use crate::diagnosis::history::stalls::Stall;
use crate::diagnosis::history::standbys::DroppedStandbys;
use crate::logs::timeline::Timeline;

#[derive(Debug, Default)]
pub(crate) struct History {
    pub loops: HealthyLoops,
    pub outages: Outages,
    pub handovers: Vec<Handover>,
    pub promotions: Promotions,
    pub service: Service,
    pub dropped_standbys: Vec<DroppedStandbys>,
    /// When each of the last synchronous standbys was chosen.
    chosen_standbys: BTreeMap<String, i64>,
    pub stalls: Vec<Stall>,
    /// The shutdowns without an end, by member.
    open_shutdowns: Vec<(String, Shutdown)>,
    /// The time of the last line.
    pub end: i64,
}

impl History {
    pub(crate) fn of(timeline: &Timeline) -> Self {
        let events = &timeline.events;
        let (loops, dropped_standbys) = (HealthyLoops::of(events), standbys::dropped(events));
        let stalls = stalls::stalls(events);
        let timeouts = stalls.iter().map(|it| (it.member.as_str(), it.time, it.event));
        let shutdowns = Shutdowns::of(events);
        let unfinished = shutdowns.unfinished().chain(unfinished_without_times(events));
        let promotions = Promotions::of(events);
        Self {
            outages: Outages::of(events, &loops, &promotions),
            handovers: handovers::of(events),
            promotions,
            service: Service::of(timeline, &dropped_standbys, timeouts),
            end: events.iter().filter_map(|event| Some(event.span()?.1)).max().unwrap_or_default(),
            open_shutdowns: unfinished.map(|(member, it)| (member.to_owned(), it)).collect(),
            chosen_standbys: standbys::chosen(events),
            loops,
            dropped_standbys,
            stalls,
        }
    }

    /// Whether the leader has made the member a synchronous standby after this time, and has kept it.
    pub(crate) fn has_rejoined(&self, member: &str, time: i64) -> bool {
        self.chosen_standbys.get(member).is_some_and(|chosen| time < *chosen)
    }

    /// The start of the member's shutdown without an end, if its Patroni reports it as healthy meanwhile.
    pub(crate) fn hidden_shutdown(&self, member: &str) -> Option<i64> {
        let (_, shutdown) = self.open_shutdowns.iter().find(|(name, it)| name == member && it.is_lasting)?;
        Some(shutdown.from).filter(|from| self.loops.is_healthy_between(member, *from, self.end))
    }
}
