//! Makes an observation of each interval of the history in which something did not work, so that it is an incident even if no message is known.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use patrolint_formats::log::Program;
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::SAME_EVENT;

use crate::history::History;
use crate::history::background::is_failed_statement;
use crate::history::commit_waits::{CommitWait, commit_waits};
use crate::history::pauses::Pause;
use crate::history::tracks::Lack;

pub(super) const TWO_PRIMARIES: &str = "history.two_primaries";
pub(super) const NO_PRIMARY: &str = "history.no_primary";
pub(super) const COMMITS_BLOCKED: &str = "history.commits_blocked";
pub(super) const COMMITS_WAITED: &str = "history.commits_waited";
const DOWN: &str = "history.down";
const SILENT: &str = "history.silent";
const NOT_STREAMING: &str = "history.not_streaming";
pub(super) const NEW_ERROR: &str = "history.new_error";
const STATEMENTS_FAIL: &str = "history.statements_fail";

/// So many events after a pause are searched.
const MAX_EVENTS: usize = 200;

/// The gravest comes first.
pub(super) const IDS: [&str; 9] = [
    TWO_PRIMARIES,
    NO_PRIMARY,
    COMMITS_BLOCKED,
    COMMITS_WAITED,
    DOWN,
    SILENT,
    NOT_STREAMING,
    NEW_ERROR,
    STATEMENTS_FAIL,
];

pub(super) struct Interval {
    pub id: &'static str,
    pub member: Option<String>,
    pub from: i64,
    /// Its end, or when it was last seen.
    pub until: i64,
    pub has_ended: bool,
    /// The events that show it. The first one is quoted.
    pub events: Vec<usize>,
}

/// Whether it is a series of errors, and not a state of a member.
pub(super) fn is_series(id: &str) -> bool {
    matches!(id, NEW_ERROR | STATEMENTS_FAIL)
}

pub(super) fn of(history: &History, events: &[LogEvent], pauses: &[Pause<'_>]) -> Vec<Interval> {
    let mut found = Vec::new();
    let redirects = events.iter().filter(|it| it.has("postgres.log_redirected"));
    let redirected_files = BTreeSet::from_iter(redirects.map(|it| it.place.file));
    let mut add = |id, member: &str, (from, until): (i64, Option<i64>), event: usize, shortest| {
        let (mut has_ended, mut until) = (until.is_some(), until.unwrap_or(history.end));
        // Patroni's next healthy loop would have ended it. PostgreSQL logs its start elsewhere once its logging collector runs.
        let is_redirected = redirected_files.contains(&events[event].place.file);
        let is_of_patroni = id == DOWN && (events[event].program == Some(Program::Patroni) || is_redirected);
        if let Some(silence) = history.loops.silence_between(from, until).filter(|_| is_of_patroni) {
            (has_ended, until) = (false, silence);
        }
        if until - from >= if has_ended { shortest } else { history.timing.late_loop() } {
            let member = Some(member.to_owned()).filter(|name| !name.is_empty());
            found.push(Interval { id, member, from, until, has_ended, events: vec![event] });
        }
    };
    // That the leader key was free does not prove that the primary had stopped.
    for outage in history.outages.all.iter().filter(|it| it.stopped.or(it.found_down).is_some() && !it.is_end_inferred)
    {
        // Only a Patroni that goes on running would show a successor.
        if outage.resumed.is_none() && history.loops.end() < outage.noticed + history.timing.late_loop() {
            continue;
        }
        add(NO_PRIMARY, &outage.former, (outage.onset(), outage.resumed), outage.event, SAME_EVENT);
    }
    for dropped in &history.dropped_standbys {
        if let Some(((from, until), (event, _))) = dropped.blocked.zip(dropped.timeout) {
            add(COMMITS_BLOCKED, &dropped.members[0], (from, Some(until)), event, SAME_EVENT);
        }
    }
    for CommitWait { from, until, event } in commit_waits(events, &history.dropped_standbys) {
        add(COMMITS_WAITED, events[event].writer().unwrap_or_default(), (from, Some(until)), event, SAME_EVENT);
    }
    for (member, own) in history.tracks.iter() {
        for (id, lack) in [(DOWN, Lack::Down), (NOT_STREAMING, Lack::NotStreaming)] {
            // A restart of a replica, or its change to a new primary, can take as long as a leader race.
            let shortest = history.timing.race();
            own.interruptions(lack).iter().for_each(|it| add(id, member, (it.from, it.until), it.event, shortest));
        }
    }
    for (pause, index) in pauses.iter().filter_map(|it| Some((it, it.next?))) {
        let (from, until) = (pause.from.micros(), events[index].span().map_or(0, |(first, _)| first));
        let Some(last) = pause
            .last_loop
            .filter(|it| it.is("patroni.follows") && Some(from - history.timing.silence()) < it.last_micros())
        else {
            continue;
        };
        // The lines can have been left out, unless the leader went on meanwhile, or Patroni finds its PostgreSQL stopped.
        let has_gone_on = 1 < last.count
            && std::ptr::eq(last, pause.before)
            && last.key_holder().is_some_and(|it| history.loops.is_healthy_between(it, from, until));
        let own = events[index..].iter().take(MAX_EVENTS).filter(|it| it.writer() == Some(pause.member));
        if has_gone_on || own.take_while(|it| !it.is_healthy_loop()).any(|it| it.has("patroni.postgres_not_running")) {
            add(SILENT, pause.member, (from, Some(until)), index, history.timing.silence());
        }
    }
    for mut series in history.new_errors.iter().cloned() {
        let first = &events[series.events[0]];
        let id = if is_failed_statement(first) { STATEMENTS_FAIL } else { NEW_ERROR };
        if id == STATEMENTS_FAIL {
            // The statements can fail on different tables, so the longest run is quoted.
            series.events.sort_by_key(|index| Reverse(events[*index].count));
        }
        let (member, from, until) = (first.writer().map(str::to_owned), series.first, series.last);
        found.push(Interval { id, member, from, until, has_ended: series.has_ended, events: series.events });
    }
    found.extend(history.outages.all.iter().filter_map(|outage| {
        let ((until, event), member) = (outage.still_runs?, Some(outage.former.clone()));
        Some(Interval {
            id: TWO_PRIMARIES,
            member,
            from: outage.resumed?,
            until,
            has_ended: false,
            events: vec![event],
        })
    }));
    found.sort_by_key(|interval| interval.from);
    found
}
