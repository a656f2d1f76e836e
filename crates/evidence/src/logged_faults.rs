//! Faults of a member that a log shows and no key in the DCS does: a failed watchdog, paused WAL replay and a silent REST API.
//!
//! Patroni mentions them only around a change of leader, so a quiet log does not show that they have ended.

use std::collections::BTreeMap;

use patrolint_formats::log::Stamp;
use patrolint_logs::material::Material;
use patrolint_logs::message::shown::Step;
use patrolint_logs::timeline::{LogEvent, Place};
use patrolint_model::syntax::python;
use patrolint_model::unknown::Unknown;

use crate::log_ending::{Ending, is_primary};
use crate::snapshot::{ClusterSnapshot, RestAnswer};

const WATCHDOG: &str = "reported a failed watchdog";
const PAUSED_REPLAY: &str = "reported paused WAL replay";
const NO_ANSWER: &str = "did not answer Patroni's request";

/// When and where something was logged.
#[derive(Clone, Copy)]
struct Sighting {
    time: Option<Stamp>,
    place: Place,
}

impl Sighting {
    fn of(event: &LogEvent) -> Self {
        Self { time: event.until.or(event.time), place: event.place }
    }

    fn is_after(self, other: Self) -> bool {
        match self.time.zip(other.time).map(|(own, other)| own.seconds().total_cmp(&other.seconds())) {
            Some(order) if order.is_ne() => order.is_gt(),
            _ => self.place.file == other.place.file && other.place < self.place,
        }
    }
}

/// The last sighting of each fault on each member. The member is `None` if its log does not name it.
type Faults<'m> = BTreeMap<(Option<&'m str>, &'static str), Sighting>;

/// The faults that no later line ends.
fn open_faults(material: &Material) -> Faults<'_> {
    let leader = Ending::of(material).leader.and_then(|(leader, _)| leader);
    let (mut faults, mut ends) = (Faults::new(), Vec::new());
    let mut add = |key, seen: Sighting| {
        let last = faults.entry(key).or_insert(seen);
        *last = if seen.is_after(*last) { seen } else { *last };
    };
    for (index, event) in material.timeline.events.iter().enumerate() {
        let (seen, holder) = (Sighting::of(event), event.key_holder());
        let was_replica = |member| material.answers.get(member).is_none_or(|answer| !is_primary(&answer.body.tree));
        let leads_now =
            event.is_healthy_loop() && !event.is_paused && holder == leader && holder.is_some_and(was_replica);
        match event.id.unwrap_or_default() {
            "patroni.member_without_watchdog" => add((event.field("member"), WATCHDOG), seen),
            "patroni.own_watchdog_unusable" | "patroni.watchdog_required" => add((event.writer(), WATCHDOG), seen),
            "patroni.member_silent" | "patroni.failsafe_member_silent" | "patroni.member_not_reachable"
                if !is_about_failed_leader(material, index) =>
            {
                add((event.field("member"), NO_ANSWER), seen)
            }
            // A promotion needs a working watchdog, and it ends replay. Nobody asks the leader whether it can take over.
            _ if leads_now || event.is_step(Step::Promotes) => {
                ends.extend([WATCHDOG, PAUSED_REPLAY, NO_ANSWER].map(|fault| ((holder, fault), seen)));
            }
            _ => {}
        }
    }
    for (member, answer) in &material.answers {
        let (body, seen) = (&answer.body.tree, Sighting { time: answer.time, place: answer.place });
        ends.push(((Some(member.as_str()), NO_ANSWER), seen));
        for (fault, flag) in [(WATCHDOG, body.get("watchdog_failed")), (PAUSED_REPLAY, body.at(&["xlog", "paused"]))] {
            match flag.is_some_and(|flag| python::truthy(&flag.value)) {
                true => add((Some(member.as_str()), fault), seen),
                false => ends.push(((Some(member.as_str()), fault), seen)),
            }
        }
    }
    for (key, end) in ends {
        if faults.get(&key).is_some_and(|seen| end.is_after(*seen)) {
            faults.remove(&key);
        }
    }
    faults
}

/// Whether the silent member was the last known leader. A slow replica can still be asking just after another one has won.
fn is_about_failed_leader(Material { timeline, terms, .. }: &Material, index: usize) -> bool {
    let event = &timeline.events[index];
    let Some(current) = terms.earlier(index).next() else { return false };
    let is_late = event.span().is_some_and(|(time, _)| time - current.since < timeline.timing.race())
        && event.writer() != Some(&current.holder);
    let former = terms.former(current).filter(|_| is_late);
    former.into_iter().chain([current]).any(|term| event.field("member") == Some(&term.holder))
}

impl ClusterSnapshot {
    /// Whether the input has a response of this member that no log quotes, and PostgreSQL ran when it was given.
    pub fn has_answered(&self, member: &str) -> bool {
        self.own_answer(member).is_some_and(|own| own.get("xlog").is_some())
    }

    /// A gap for each fault in the logs whose end no input shows.
    pub(crate) fn logged_faults(&self, material: &Material) -> Vec<Unknown> {
        let has_answered = |member: &str| self.has_answered(member);
        let is_settled = |member: Option<&str>| match member {
            Some(member) => has_answered(member),
            None => !self.rest.is_empty() && self.member_names().into_iter().all(has_answered),
        };
        // The rules report a member that is gone or that is still silent, and it is no candidate.
        let is_down = |member: &str| {
            matches!(self.rest.get(member), Some(RestAnswer::Unreachable { .. })) || self.member_key(member).is_none()
        };
        let mut open = open_faults(material);
        open.retain(|(member, fault), _| !(is_settled(*member) || *fault == NO_ANSWER && member.is_none_or(is_down)));
        open.into_iter()
            .map(|((member, fault), seen)| {
                let member = member.unwrap_or("a member");
                let when = seen.time.map(|time| format!(" at {time}")).unwrap_or_default();
                let reason =
                    format!("{member} {fault}{when}; add its response to GET /patroni to see whether this lasts");
                Unknown::of_logs(reason)
            })
            .collect()
    }
}
