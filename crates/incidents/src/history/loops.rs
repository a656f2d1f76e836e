//! When each member, and the whole cluster, had healthy HA loops.

use std::collections::BTreeMap;
use std::ops::Range;

use patrolint_formats::log::Program;
use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::timeline::{LogEvent, Timeline, loop_length};
use patrolint_logs::timing::{MIN_TTL, Timing};

use crate::history::omitted_loops;

/// Patroni can report one or two healthy loops while PostgreSQL is failing.
const MIN_LOOPS: i64 = 3;

/// A time span, in microseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Interval {
    from: i64,
    until: i64,
}

/// The healthy times in the logs of one cluster. Each list is sorted, and its intervals do not overlap.
#[derive(Debug, Default)]
pub(crate) struct HealthyLoops {
    timing: Timing,
    healthy: BTreeMap<String, Vec<Interval>>,
    extents: BTreeMap<String, Interval>,
    /// When every member whose log covers that time was healthy.
    calm: Vec<Interval>,
    /// When that can have been so, although logs that omit healthy loops do not show it.
    unseen_calm: Vec<Interval>,
    shortest_silence: i64,
    /// Whether all logs of Patroni omit healthy loops, at least for a time.
    pub are_omitted: bool,
}

/// What the Patroni log of one member shows.
struct MemberLog<'e> {
    extent: Interval,
    /// The runs of healthy loops, each with its leader.
    healthy: Vec<(Interval, Option<&'e str>)>,
    /// When it began to fail at reading the DCS.
    dcs_failures: Vec<i64>,
}

impl HealthyLoops {
    pub(crate) fn of(timeline: &Timeline) -> Self {
        let (events, timing) = (&timeline.events, timeline.timing);
        let loop_micros = timing.loop_wait();
        let logs = member_logs(events, loop_micros);
        let healthy = logs.iter().map(|(name, log)| ((*name).to_owned(), log.healthy.iter().map(|it| it.0).collect()));
        let of_any_loops = loop_length(events, |it| it.has("patroni.lock_owner")).filter(|_| !timing.is_loop_known());
        let shortest_silence = omitted_loops::shortest_silence(of_any_loops.unwrap_or(loop_micros));
        let silences = omitted_loops::silences(timeline, shortest_silence);
        tracing::debug!(target: "patrolint::diagnosis", "silences of over {shortest_silence} µs in logs that omit healthy loops: {silences:?}");
        let extents = logs.iter().map(|(name, log)| ((*name).to_owned(), log.extent)).collect();
        let (healthy, calm) = (healthy.collect(), calm(&logs, timing));
        let can_all_omit = logs.keys().all(|member| silences.contains_key(member));
        let mut unseen_calm = unseen_calm(logs, &silences, timing);
        unseen_calm.retain(|it| shortest_silence < it.until - it.from);
        let are_omitted = can_all_omit && !unseen_calm.is_empty();

        Self { extents, timing, healthy, calm, unseen_calm, shortest_silence, are_omitted }
    }

    /// Whether the cluster was healthy between two times, or can have been. Nothing is known to last from one to the other then.
    pub(crate) fn may_be_calm_between(&self, from: i64, until: i64) -> bool {
        self.is_calm_between(from, until) || self.has_silence_between(from, until)
    }

    /// Whether it can have been, and the logs would not show that.
    pub(crate) fn has_silence_between(&self, from: i64, until: i64) -> bool {
        self.silence_between(from, until).is_some()
    }

    /// Whether such a silence lies between the starts of two events.
    pub(crate) fn has_silence(&self, earlier: &LogEvent, later: &LogEvent) -> bool {
        earlier
            .time
            .zip(later.time)
            .is_some_and(|(from, until)| self.has_silence_between(from.micros(), until.micros()))
    }

    /// The members whose key cannot have expired at this time, because they have logged a healthy loop near it.
    pub(crate) fn members_at(&self, time: i64) -> impl Iterator<Item = &str> {
        let is_near = move |run: &Interval| run.from - self.timing.loop_wait() <= time && time <= run.until + MIN_TTL;
        self.healthy.iter().filter(move |(_, runs)| runs.iter().any(is_near)).map(|(member, _)| member.as_str())
    }

    /// When the first such silence begins.
    pub(crate) fn silence_between(&self, from: i64, until: i64) -> Option<i64> {
        let later = &self.unseen_calm[self.unseen_calm.partition_point(|it| it.until < from)..];
        let mut overlapping = later.iter().take_while(|it| it.from < until);
        let first = overlapping.find(|it| self.shortest_silence < it.until.min(until) - it.from.max(from))?;
        Some(first.from.max(from))
    }

    /// Whether the cluster was healthy for several loops between two times.
    pub(crate) fn is_calm_between(&self, from: i64, until: i64) -> bool {
        self.first_within(&self.calm, Interval { from, until }).is_some()
    }

    /// The same for one member.
    pub(crate) fn is_healthy_between(&self, member: &str, from: i64, until: i64) -> bool {
        self.healthy.get(member).and_then(|own| self.first_within(own, Interval { from, until })).is_some()
    }

    /// Whether its writer logged healthy loops without a pause from before an event until after it.
    pub(crate) fn is_among_loops(&self, event: &LogEvent) -> bool {
        let Some((runs, (first, last))) = event.writer().and_then(|it| self.healthy.get(it)).zip(event.span()) else {
            return false;
        };
        runs.get(runs.partition_point(|it| it.until < last)).is_some_and(|it| it.from <= first)
    }

    pub(crate) fn is_calm_at(&self, time: i64) -> bool {
        self.calm.get(self.calm.partition_point(|it| it.until < time)).is_some_and(|it| it.from <= time)
    }

    /// Whether the input has a member's Patroni log of this time.
    pub(crate) fn has_log(&self, member: &str, time: i64) -> bool {
        self.extents.get(member).is_some_and(|log| log.from - self.timing.loop_wait() <= time && time <= log.until)
    }

    /// When each member last had a healthy loop.
    pub(crate) fn last_healthy(&self) -> impl Iterator<Item = (&str, i64)> {
        self.healthy.iter().filter_map(|(member, runs)| Some((member.as_str(), runs.last()?.until)))
    }

    /// Whether its log has a healthy loop at any time.
    pub(crate) fn was_healthy(&self, member: &str) -> bool {
        self.healthy.get(member).is_some_and(|runs| !runs.is_empty())
    }

    /// The time of Patroni's last line.
    pub(crate) fn end(&self) -> i64 {
        self.extents.values().map(|log| log.until).max().unwrap_or_default()
    }

    /// Whether the logs of two members end in the same loop, which shows that they were collected at once.
    pub(crate) fn end_together(&self) -> bool {
        let end = self.end();
        self.extents.values().filter(|log| end - log.until <= self.timing.loop_wait()).count() > 1
    }

    /// The start of the first run in which a member has several healthy loops after this time. The run can have begun earlier.
    pub(crate) fn healthy_after(&self, member: &str, from: i64) -> Option<i64> {
        Some(self.first_within(self.healthy.get(member)?, Interval { from, until: i64::MAX })?.from)
    }

    fn first_within(&self, intervals: &[Interval], span: Interval) -> Option<Interval> {
        let later = &intervals[intervals.partition_point(|it| it.until < span.from)..];
        // Three loops have two pauses between them, and none takes exactly loop_wait.
        let least = (MIN_LOOPS - 1) * self.timing.loop_wait() + SECOND;
        let mut overlapping = later.iter().take_while(|it| it.from < span.until);
        overlapping.find(|it| least <= it.until.min(span.until) - it.from.max(span.from)).copied()
    }
}

fn interval(event: &LogEvent) -> Option<Interval> {
    let from = event.time.filter(|_| !event.is_time_borrowed)?.micros();
    Some(Interval { from, until: event.until.map_or(from, |time| time.micros().max(from)) })
}

fn member_logs(events: &[LogEvent], loop_micros: i64) -> BTreeMap<&str, MemberLog<'_>> {
    let mut logs = BTreeMap::new();
    for event in events.iter().filter(|event| event.program == Some(Program::Patroni)) {
        let (Some(member), Some(run)) = (event.writer(), interval(event)) else { continue };
        let log =
            logs.entry(member).or_insert(MemberLog { extent: run, healthy: Vec::new(), dcs_failures: Vec::new() });
        log.extent.until = log.extent.until.max(run.until);
        log.dcs_failures.extend(event.has("patroni.dcs_silent").then_some(run.from));
        if !event.is_healthy_loop() {
            continue;
        }
        let leader = if event.has("patroni.follows") { event.field("leader") } else { Some(member) };
        match log.healthy.last_mut() {
            Some((last, same))
                if run.from <= last.until || *same == leader && run.from - last.until <= loop_micros * 3 / 2 =>
            {
                last.until = last.until.max(run.until);
            }
            _ => log.healthy.push((run, leader)),
        }
    }
    logs
}

fn calm(logs: &BTreeMap<&str, MemberLog<'_>>, timing: Timing) -> Vec<Interval> {
    // At each of these times, the number of logs and the number of healthy members change.
    let mut changes: BTreeMap<i64, (i32, i32)> = BTreeMap::new();
    let mut add = |span: Interval, logs: i32, healthy: i32| {
        for (time, sign) in [(span.from, 1), (span.until.max(span.from), -1)] {
            let change = changes.entry(time).or_default();
            *change = (change.0 + sign * logs, change.1 + sign * healthy);
        }
    };
    for (member, log) in logs {
        add(log.extent, 1, 0);
        for (index, &(mut run, leader)) in log.healthy.iter().enumerate() {
            let loses_leader = log.healthy.get(index + 1).map_or(run.until < log.extent.until, |next| next.1 != leader);
            let next_failure = log.dcs_failures.get(log.dcs_failures.partition_point(|time| *time < run.until));
            let loses_dcs = next_failure.is_some_and(|time| time - run.until < timing.ttl());
            match leader.and_then(|name| logs.get(name)) {
                _ if leader == Some(member) => {}
                // A log that ends more than `ttl` earlier says no more about these loops than a missing one.
                Some(own) if !loses_leader && own.extent.until + timing.ttl() < run.until => {}
                Some(own) if loses_leader || own.extent.until + timing.loop_wait() < run.until => {
                    run.until = run.until.min(own.extent.until)
                }
                None if loses_leader && !loses_dcs => run.until -= timing.ttl(),
                _ => {}
            }
            add(run, 0, 1);
        }
    }
    let (mut calm, mut since, mut counts) = (Vec::new(), None, (0, 0));
    for (time, change) in changes {
        counts = (counts.0 + change.0, counts.1 + change.1);
        if 0 < counts.1 && counts.0 == counts.1 {
            since.get_or_insert(time);
        } else {
            calm.extend(since.take().map(|from| Interval { from, until: time }));
        }
    }
    calm
}

/// The calm times if each silence is taken for healthy loops.
fn unseen_calm<'e>(
    mut logs: BTreeMap<&'e str, MemberLog<'e>>,
    silences: &BTreeMap<&'e str, Vec<Range<i64>>>,
    timing: Timing,
) -> Vec<Interval> {
    if silences.values().all(Vec::is_empty) {
        return Vec::new();
    }
    for (member, own) in silences {
        let Some((first, last)) = own.first().zip(own.last()) else { continue };
        let extent = Interval { from: first.start, until: last.end };
        let log = logs.entry(member).or_insert(MemberLog { extent, healthy: Vec::new(), dcs_failures: Vec::new() });
        log.healthy = own.iter().map(|it| (Interval { from: it.start, until: it.end }, Some(*member))).collect();
        log.extent.until = log.extent.until.max(last.end);
    }
    calm(&logs, timing)
}
