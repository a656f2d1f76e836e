//! Folds the repetitions in one stream of lines into runs, so that memory depends on what happened and not on the size of a log.

use std::collections::{HashMap, HashSet};

use patrolint_formats::log::stamp::SECOND;
use patrolint_formats::log::{Line, Stamp};

use crate::floods;
use crate::floods::Burst;
use crate::message::catalogue::EventClass;
use crate::message::matcher::KnownMessage;
use crate::options::Side;
use crate::run::{BACKUP_KEYS, Kind, Run, SLOW_STATEMENT, milliseconds};
use crate::timing::{NEW_FAILURE, Timing};
use crate::undated::UndatedRuns;

/// More healthy loops than this show that a failure was over.
const CALM_LOOPS: usize = 3;

/// The runs of one stream that a repetition can still extend.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenRuns {
    by_key: foldhash::HashMap<u64, OpenRun>,
    /// Grows whenever something new happens.
    generation: usize,
    /// Whether Patroni has started PostgreSQL since its last healthy loop as the leader.
    has_started_postgres: bool,
    seen: Counters,
    /// When PostgreSQL or etcd last logged that it works again.
    recovered: Option<Stamp>,
    /// When Patroni last logged the result of a loop, a step or a failure.
    last_of_patroni: Option<Stamp>,
    pub undated: UndatedRuns,
}

/// What a stream has logged up to some line.
#[derive(Clone, Copy, Debug, Default)]
struct Counters {
    healthy_loops: usize,
    /// The total length of the long pauses in a log of Patroni. They can be healthy loops that it omits.
    silent_micros: i64,
}

#[derive(Clone, Copy, Debug)]
struct OpenRun {
    index: usize,
    generation: usize,
    side: Side,
    /// The time since the run before it, which shows the interval of a slow loop.
    pause_before: i64,
    /// Whether the pause before that one was as long. Two equal pauses can be chance, so only a third one makes a rhythm.
    has_equal_pauses: bool,
    burst: Option<Burst>,
    /// The stream's counters at its last line.
    seen: Counters,
}

impl OpenRun {
    /// Whether the member has recovered since the last line of a failure.
    fn has_ended(&self, run: &Run, now: Option<Stamp>, seen: Counters, recovered: Option<Stamp>) -> bool {
        let is_long_ago = |time: Stamp| now.is_some_and(|now| late_loop() < now.micros() - time.micros());
        let has_worked =
            run.until.zip(recovered).is_some_and(|(last, back)| last.micros() <= back.micros() && is_long_ago(back));
        run.until.is_some_and(is_long_ago)
            && matches!(run.kind.class, EventClass::Failure | EventClass::Notice)
            && (has_worked || CALM_LOOPS < seen.healthy_loops - self.seen.healthy_loops)
    }

    /// Whether the log was silent since the run's last line, and not because a slow loop repeats each line after one silence.
    fn is_broken_by_silence(&self, run: &Run, now: Option<Stamp>, seen: Counters, generation: usize) -> bool {
        let (Some(first), Some(last), Some(now)) = (run.time, run.until, now) else { return false };
        let silent_micros = seen.silent_micros - self.seen.silent_micros;
        let lacks_rhythm = match run.count as i64 {
            1 => !self.has_equal_pauses && self.generation < generation,
            count => last.micros() - first.micros() <= late_loop() * (count - 1),
        };
        0 < silent_micros && (lacks_rhythm || late_loop() < now.micros() - last.micros() - silent_micros)
    }
}

/// A run that ends with the present line.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewRun {
    pub first: Option<Stamp>,
    pub count: usize,
}

/// A line that may repeat an earlier one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Occurrence {
    pub kind: Kind,
    pub time: Option<Stamp>,
    /// Whether `time` is only a lower bound.
    pub is_undated: bool,
    pub clock: Option<usize>,
    pub side: Side,
}

impl OpenRuns {
    /// Extends the run that a line repeats. Otherwise the caller has to add the returned run at the end of `runs`.
    pub(crate) fn fold(&mut self, occurrence: Occurrence, runs: &mut [Run]) -> Option<NewRun> {
        let Occurrence { kind, time, side, .. } = occurrence;
        let mut new = NewRun { first: time, count: 1 };
        self.seen.healthy_loops +=
            usize::from(matches!(kind.id, Some("patroni.leads" | "patroni.leads_standby_cluster" | "patroni.follows")));
        let is_usual = matches!(kind.class, EventClass::Routine | EventClass::Client);
        if !is_usual && kind.id.is_some_and(|id| id.starts_with("patroni.")) {
            let pause = self.last_of_patroni.zip(time).map_or(0, |(last, now)| now.micros() - last.micros());
            self.seen.silent_micros += if late_loop() < pause { pause } else { 0 };
            self.last_of_patroni = time.or(self.last_of_patroni);
        }
        let Self { seen, recovered, generation, .. } = *self;
        if matches!(kind.id, Some("postgres.streaming_started" | "postgres.ready" | "etcd.peer_active")) {
            self.recovered = time;
        }
        // Only the number of restart points after a pause shows whether replay has gone on.
        if kind.id == Some("postgres.recovery_paused") {
            self.by_key.retain(|_, open| !runs[open.index].is("postgres.restart_point"));
        }
        if kind.class == EventClass::Milestone {
            self.by_key.clear();
            return Some(new);
        }
        if BACKUP_KEYS.contains(&kind.key) {
            return Some(new);
        }
        // The primary is back, so its next crash is another failure.
        self.has_started_postgres |= kind.id == Some("patroni.postmaster_started");
        if self.has_started_postgres && kind.id == Some("patroni.leads") {
            self.has_started_postgres = false;
            self.by_key.clear();
        }
        // A reload is what releases waiting commits.
        if kind.id == Some("postgres.reloading") {
            self.by_key.remove(&SLOW_STATEMENT);
        }
        let open = self
            .by_key
            .get_mut(&kind.key)
            .filter(|open| !open.has_ended(&runs[open.index], time, seen, recovered))
            .filter(|open| is_usual || !open.is_broken_by_silence(&runs[open.index], time, seen, generation))
            .filter(|open| open.side == side && goes_on(&runs[open.index], open.pause_before, occurrence));
        match open {
            // A healthy loop gets a new run after anything new, so that the order shows a recovery.
            Some(open) if kind.class != EventClass::State || open.generation == self.generation => {
                let run = &mut runs[open.index];
                open.seen = seen;
                let of_client = time.filter(|_| kind.class == EventClass::Client && !run.is_refusal());
                let Some(flood) = of_client.and_then(|now| floods::split_off(run, &mut open.burst, now)) else {
                    run.count += 1;
                    if time.map(Stamp::micros) >= run.until.map(Stamp::micros) {
                        (run.until, run.max_delay_micros) = (time, 0);
                    }
                    if occurrence.is_undated {
                        self.undated.add(open.index, runs);
                    }
                    return None;
                };
                new = NewRun { first: Some(flood.first), count: flood.count };
            }
            None if !matches!(kind.class, EventClass::Routine | EventClass::Client) => self.generation += 1,
            _ => {}
        }
        let before = self.by_key.get(&kind.key).and_then(|open| runs[open.index].until);
        let pause_before = before.zip(time).map_or(0, |(before, now)| now.micros() - before.micros());
        let open = OpenRun {
            index: runs.len(),
            generation: self.generation,
            side,
            pause_before,
            has_equal_pauses: self.by_key.get(&kind.key).is_some_and(|it| is_as_long(pause_before, it.pause_before)),
            burst: None,
            seen,
        };
        self.by_key.insert(kind.key, open);
        Some(new)
    }

    /// Ends the run of slow statements if this one took longer than its first. A run keeps only its first line, and the history needs the longest wait.
    pub(crate) fn close_before_longer_statement(&mut self, line: &Line, runs: &[Run]) {
        let Some(open) = self.by_key.get(&SLOW_STATEMENT) else { return };
        if milliseconds(runs[open.index].message.as_ref()) < milliseconds(KnownMessage::of_line(line).as_ref()) {
            self.by_key.remove(&SLOW_STATEMENT);
        }
    }

    pub(crate) fn close_all(&mut self) {
        self.by_key = HashMap::default();
        self.undated = UndatedRuns::default();
    }
}

/// The timeouts of the cluster are not known while its logs are read.
fn late_loop() -> i64 {
    Timing::default().late_loop()
}

fn is_as_long(pause: i64, earlier: i64) -> bool {
    (pause - earlier).abs() <= earlier / 10
}

/// Whether a line follows soon enough, and on the same clock.
fn goes_on(run: &Run, pause_before: i64, occurrence: Occurrence) -> bool {
    let (Some(first), Some(last), Some(now)) = (run.time, run.until, occurrence.time) else {
        return run.time.is_none() && occurrence.time.is_none();
    };
    let pause = now.micros() - last.micros();
    let longest = match run.kind.class {
        EventClass::Client
            if !run.is_refusal() && floods::has_ended(run.count, last.micros() - first.micros(), pause) =>
        {
            return false;
        }
        _ if pause <= late_loop() => late_loop(),
        // The history needs to know when refused sessions and writes, and unknown lines, began and ended.
        EventClass::Routine | EventClass::Client if !run.is_refusal() && run.kind != Kind::UNREADABLE => i64::MAX,
        EventClass::State if run.count == 1 => late_loop().max(2 * pause_before.min(NEW_FAILURE) + SECOND),
        EventClass::State => late_loop().max(2 * (last.micros() - first.micros()) / (run.count as i64 - 1) + SECOND),
        // A failure that breaks its rhythm may have been repaired in between.
        _ if run.count == 1 && is_as_long(pause, pause_before) => NEW_FAILURE,
        _ => (3 * (last.micros() - first.micros()) / (run.count as i64 - 1).max(1)).clamp(late_loop(), NEW_FAILURE),
    };
    pause <= longest && run.clock == occurrence.clock && first.offset_seconds() == now.offset_seconds()
}

/// Drops half of the runs of the stream that has most: those that ended first. Returns how many lines they stood for.
///
/// The first failures of each kind go last, because they can be the root cause. So does the last run of each event, because it shows what
/// is true at the end of the log, also of a failure that stays.
pub(crate) fn drop_oldest(runs: &mut Vec<Run>) -> usize {
    let mut counts: HashMap<usize, usize> = HashMap::new();
    runs.iter().for_each(|run| *counts.entry(run.stream).or_default() += 1);
    let Some((&largest, &count)) = counts.iter().max_by_key(|(stream, count)| (**count, **stream)) else { return 0 };
    // If no stream stands out, they lose their older half together.
    let is_even = count < runs.len() / 8;
    let mut candidates = Vec::from_iter((0..runs.len()).filter(|index| is_even || runs[*index].stream == largest));
    let end_of = |index: usize| (runs[index].until.map(Stamp::micros), index);
    let first_failures = first_failures(runs, &candidates);
    candidates.sort_by_key(|index| end_of(*index));
    let last_of_events: HashMap<_, usize> =
        candidates.iter().map(|index| ((runs[*index].stream, runs[*index].kind.id), *index)).collect();
    let precious: HashSet<usize> = first_failures.into_iter().chain(last_of_events.into_values()).collect();
    candidates.sort_by_key(|index| precious.contains(index));
    candidates.truncate(candidates.len().div_ceil(2));
    let dropped_lines = candidates.iter().map(|index| runs[*index].count).sum();
    let dropped: HashSet<usize> = candidates.into_iter().collect();
    let mut indexes = 0..;
    runs.retain(|_| indexes.next().is_some_and(|index| !dropped.contains(&index)));
    dropped_lines
}

/// Those of the `candidates` that are among the first failures of their kind.
fn first_failures(runs: &[Run], candidates: &[usize]) -> Vec<usize> {
    const KEPT_OF_KIND: usize = 2;
    const MAX_KINDS: usize = 1_000;
    let mut by_kind: HashMap<u64, Vec<usize>> = HashMap::new();
    for &index in candidates.iter().filter(|index| runs[**index].kind.class == EventClass::Failure) {
        if by_kind.len() == MAX_KINDS {
            break;
        }
        let first = by_kind.entry(runs[index].kind.key).or_default();
        if first.len() < KEPT_OF_KIND {
            first.push(index);
        }
    }
    by_kind.into_values().flatten().collect()
}
