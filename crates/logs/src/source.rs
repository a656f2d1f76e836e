//! The lines of one host in one file, with what it takes to find their cluster.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use smol_str::SmolStr;

use patrolint_formats::log::stamp::SECOND;

use crate::clocks::reading::{HOUR, QUARTER};
use crate::file::Stream;
use crate::message::catalogue::EventClass;
use crate::message::wording::FieldType;
use crate::run::Run;
use crate::timing::RIGHT_AFTER;

/// So many of the latest runs of a log are compared.
const MAX_RUNS: usize = 200;

/// Time zones differ from UTC by at most this.
const MAX_ZONE_MICROS: i64 = 14 * HOUR;

/// The lines of one host in one file.
#[derive(Debug, Default)]
pub struct Source {
    /// The index of the file.
    pub file: usize,
    /// The members that Patroni names in it.
    pub members: BTreeSet<SmolStr>,
    /// The path, followed by the host.
    pub(crate) label: String,
    pub(crate) path: String,
    pub(crate) own_log: OwnLog,
    pub(crate) streams: Vec<usize>,
}

pub(crate) fn sources(runs: &[Run], streams: &[Stream], files: &[String]) -> Vec<Source> {
    let key =
        |stream: &Stream| (stream.file, stream.host.as_ref().filter(|it| it.is_certain).map(|it| it.name.clone()));
    let mut sources = BTreeMap::new();
    for (index, stream) in streams.iter().enumerate() {
        let source = sources.entry(key(stream)).or_insert_with_key(|(file, host)| {
            let label = format!("{}/{}", files[*file], host.as_deref().unwrap_or_default());
            Source { file: *file, label, path: files[*file].clone(), ..Source::default() }
        });
        source.streams.push(index);
    }
    for run in runs.iter().filter(|run| run.kind.id.is_some_and(|id| id.starts_with("patroni."))) {
        let Some(source) = sources.get_mut(&key(&streams[run.stream])) else { continue };
        let fields = run.message.iter().flat_map(|message| message.fields());
        let names = fields.filter(|(blank, name)| blank.kind == FieldType::Member && !matches!(*name, "None" | ""));
        source.members.extend(names.map(|(_, name)| SmolStr::from(name)));
        let Stream { own_name, is_mixed, .. } = &streams[run.stream];
        if !is_mixed
            && own_name.is_some()
            && source.own_log.member.as_ref().is_none_or(|it| Some(it) == own_name.as_ref())
        {
            source.own_log.member.clone_from(own_name);
            source.own_log.add(run);
        }
    }
    sources.into_values().collect()
}

/// What the Patroni of one member has logged last, in order.
#[derive(Debug, Default)]
pub(crate) struct OwnLog {
    pub member: Option<SmolStr>,
    runs: VecDeque<Span>,
    has_fractions: bool,
}

#[derive(Debug)]
struct Span {
    id: &'static str,
    class: EventClass,
    first: i64,
    last: i64,
}

impl OwnLog {
    fn add(&mut self, run: &Run) {
        let (Some(id), Some(first), Some(last)) = (run.kind.id, run.time, run.until) else { return };
        if run.kind.class != EventClass::Routine {
            if self.runs.len() == MAX_RUNS {
                self.runs.pop_front();
            }
            self.runs.push_back(Span { id, class: run.kind.class, first: first.micros(), last: last.micros() });
            self.has_fractions |= first.has_fraction();
        }
    }

    pub(crate) fn start(&self) -> Option<i64> {
        self.runs.front().map(|it| it.first)
    }

    /// How many lines are known to be in both logs, which can differ in time zone and precision. Of a run, only the first and the last
    /// line are known.
    pub(crate) fn shared_lines(&self, other: &Self) -> usize {
        let is_exact = self.has_fractions && other.has_fractions;
        let unit = if is_exact { SECOND / 1000 } else { SECOND };
        let [own, other] = [self, other].map(|log| {
            let lines = log.runs.iter().flat_map(|it| [(it.id, it.first), (it.id, it.last)]);
            BTreeSet::from_iter(lines.map(|(id, time)| (id, time % QUARTER / unit, time / unit * unit)))
        });
        let mut by_shift = BTreeMap::<i64, usize>::new();
        for &(id, rest, time) in &own {
            for (.., then) in other.range((id, rest, time - MAX_ZONE_MICROS)..=(id, rest, time + MAX_ZONE_MICROS)) {
                *by_shift.entry(then - time).or_default() += 1;
            }
        }
        let shared = by_shift.into_values().max().unwrap_or_default();
        // Two busy logs have a few lines in the same second by chance.
        if is_exact || own.len().min(other.len()) <= 4 * shared { shared } else { 0 }
    }

    /// Whether one log has a line from a time at which the other was repeating one.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.runs.iter().any(|own| other.runs.iter().any(|it| it.meets(own.first, own.last)))
    }

    /// Whether it shows that something happened at a time at which the other log has only the results of usual loops.
    pub(crate) fn interrupts(&self, other: &Self) -> bool {
        let mut events = self.runs.iter().filter(|it| !matches!(it.class, EventClass::State | EventClass::Client));
        // Only its first line is sure to begin a new run of the usual result.
        events.any(|own| other.runs.iter().any(|it| it.class == EventClass::State && it.meets(own.first, own.first)))
    }
}

impl Span {
    fn meets(&self, first: i64, last: i64) -> bool {
        // Rotated files can overlap a little.
        self.first + RIGHT_AFTER < last && first + RIGHT_AFTER < self.last
    }
}
