//! A leader race that nobody wins, with the reason that each member has logged.

use std::collections::BTreeMap;

use patrolint_decision::prediction::Gate;
use patrolint_formats::log::Stamp;
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::Timing;
use patrolint_model::version::PatroniVersion;

use crate::diagnosis::leader_change::cause::{Cause, ReasonKind};
use crate::diagnosis::{Action, Check, Evidence, Incident, MAX_CAUSES, Open, Outcome, Possible};
use crate::ticket::facts::Facts;

pub(super) const NOT_READY: &str = "patroni.not_ready_for_race";
pub(crate) const NO_WATCHDOG: &str = "patroni.own_watchdog_unusable";

/// Stands for the member that wrote a log which does not name it.
pub(crate) const UNNAMED_MEMBER: &str = "MEMBER";

/// Since this release the position before the shutdown checkpoint counts.
const COMPARES_BEFORE_CHECKPOINT: PatroniVersion = PatroniVersion::new(2, 1, 0);

#[derive(Default)]
pub(super) struct Race<'m> {
    pub former_leader: Option<&'m str>,
    /// The lines in which a member stays out of it.
    pub lines: Vec<&'m LogEvent>,
}

/// The line that says why the watchdog of each member does not work.
pub(super) type Watchdogs<'m> = BTreeMap<Option<&'m str>, &'m LogEvent>;

impl Race<'_> {
    /// Whether it has taken longer by this time than a race with a winner does, which is over after a loop or two.
    pub(super) fn is_overdue(&self, now: Option<Stamp>, timing: Timing) -> bool {
        // In a pause, the key is free for a third of that time at most.
        let shortest = timing.race() / 3;
        let allowed =
            if self.lines.iter().any(|it| it.is("patroni.paused_without_leader")) { shortest } else { timing.race() };
        let is_repeated = |it: &&LogEvent| {
            !it.is(NOT_READY) && 2 < it.count && it.span().is_some_and(|(first, last)| shortest < last - first)
        };
        let begun = self.lines.first().and_then(|it| it.time);
        begun.zip(now).is_some_and(|(begun, now)| allowed < now.micros() - begun.micros())
            || self.lines.iter().any(is_repeated)
    }

    /// Every race has losers, so its result is unknown if the logs show only its start.
    pub(super) fn incident(
        &self,
        until: Option<Stamp>,
        watchdogs: &Watchdogs<'_>,
        facts: &Facts<'_>,
        timing: Timing,
    ) -> Option<Incident> {
        let (first, last_seen) =
            (self.lines.first()?, self.lines.iter().filter_map(|it| it.until).max_by_key(|time| time.micros()));
        // Every former leader restarts as a replica while the key is free. It says so in each loop for as long as that lasts.
        let is_short =
            first.time.zip(last_seen).is_none_or(|(begun, end)| end.micros() - begun.micros() < timing.race());
        if is_short && self.lines.iter().all(|it| it.is(NOT_READY)) {
            return None;
        }
        let (until, leader) = (until.or(last_seen), self.former_leader.or_else(|| facts.stopped_member()));
        let outcome = if self.is_overdue(until, timing) { Outcome::Failed } else { Outcome::Unknown };
        let mut incident = Incident {
            outcome,
            gate: Some(Gate::Race),
            until,
            ..Incident::of_lines(Action::Failover, leader, &self.lines)
        };
        // A member that has raced since was only briefly not ready.
        let raced = BTreeMap::from_iter(
            self.lines.iter().filter(|it| !it.is(NOT_READY)).map(|it| (it.writer(), it.last_micros())),
        );
        for line in self
            .lines
            .iter()
            .filter(|it| !it.is(NOT_READY) || raced.get(&it.writer()).is_none_or(|last| *last <= it.last_micros()))
        {
            let watchdog = watchdogs.get(&line.writer()).copied().filter(|_| line.is(NO_WATCHDOG));
            incident.evidence.extend(watchdog.map(Evidence::from));
            let cause = obstacle(line, watchdog, facts)
                .filter(|it| incident.causes.len() <= MAX_CAUSES && !incident.causes.contains(it));
            incident.causes.extend(cause);
        }
        // The others wait for the member that is ahead, so only its own log shows why it does not take the key.
        if let Some(line) = self.lines.iter().rfind(|it| it.is("patroni.other_ahead") && outcome == Outcome::Failed)
            && self.lines.iter().all(|it| it.writer() != line.field("member"))
        {
            let check = Check::Log { node: line.field("member").map(str::to_owned), at: line.time };
            incident.open.push(Open { cause: Possible::AheadStaysOut, check });
        }
        if self.lines.iter().all(|it| it.is("patroni.not_healthiest")) {
            incident.open.push(Open { cause: Possible::NotInSync, check: Check::Configuration });
        }
        compare_with_checkpoint(&mut incident, facts);
        Some(incident)
    }
}

fn obstacle(line: &LogEvent, watchdog: Option<&LogEvent>, facts: &Facts<'_>) -> Option<Cause> {
    Some(match line.id? {
        "patroni.own_lag" => ReasonKind::Lag.of(line.writer()).with("limit", facts.maximum_lag()),
        "patroni.own_timeline_behind" => Cause::timeline_behind(line.writer().or(Some(UNNAMED_MEMBER)), line),
        "patroni.other_ahead" => ReasonKind::OtherAhead.of(line.field("member")),
        "patroni.primary_alive" => ReasonKind::PrimaryAlive.of(line.field("member")),
        "patroni.not_allowed_to_promote" => ReasonKind::Nofailover.of(line.writer()),
        "patroni.paused_without_leader" if line.is_paused => ReasonKind::Paused.of(None),
        NOT_READY => ReasonKind::NotReady.of(line.writer()),
        NO_WATCHDOG => {
            // A terminal can put the reason on the next line.
            let reason = watchdog.and_then(|it| {
                it.field("reason").filter(|it| !it.is_empty()).or(it.details.first().map(String::as_str))
            });
            ReasonKind::OwnWatchdog.of(None).with("reason", reason.map(|it| it.trim_matches(['\'', '.'])))
        }
        _ => return None,
    })
}

/// Before 2.1.0 a clean stop with archiving makes every replica look a segment behind.
fn compare_with_checkpoint(incident: &mut Incident, facts: &Facts<'_>) {
    let release = facts.release(incident.nodes.first().map(String::as_str));
    let Some(release) = release.filter(|it| *it < COMPARES_BEFORE_CHECKPOINT) else { return };
    let replica = incident.nodes.iter().find(|node| Some(*node) != incident.leader.as_ref());
    let cause = ReasonKind::CheckpointBug.of(replica.map(String::as_str)).with("release", release.to_string());
    match facts.config().map(|config| config.archives) {
        archives if archives == Some(false) || !incident.causes.iter().any(|it| it.is(&[ReasonKind::Lag])) => {}
        Some(true) if facts.stopped_member().is_some() => {
            incident.causes.retain(|it| !it.is(&[ReasonKind::Lag]));
            incident.causes.push(cause);
        }
        _ => incident
            .open
            .push(Open { cause: Possible::Cause(cause), check: Check::ControlData(incident.leader.clone()) }),
    }
}
