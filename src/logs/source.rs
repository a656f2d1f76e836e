//! The lines of one host in one file, with what it takes to find their cluster.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use smol_str::SmolStr;

use crate::logs::file::Stream;
use crate::logs::message::catalogue::EventClass;
use crate::logs::message::wording::FieldType;
use crate::logs::run::Run;
use crate::parse::log::stamp::SECOND;

/// So many of the latest runs of a log are compared.
const MAX_RUNS: usize = 200;

/// Copies of a line differ by less than this in time, apart from their zones.
const TOLERANCE_MICROS: i64 = 2 * SECOND;

/// Time zones differ by multiples of this.
const ZONE_STEP_MICROS: i64 = 900 * SECOND;

/// The lines of one host in one file.
#[derive(Debug, Default)]
pub(crate) struct Source {
    pub file: usize,
    /// The members that Patroni names in it.
    pub members: BTreeSet<SmolStr>,
    /// The path, followed by the host.
    pub(super) label: String,
    pub(super) path: String,
    pub(super) own_log: OwnLog,
    pub(super) streams: Vec<usize>,
}

pub(super) fn sources(runs: &[Run], streams: &[Stream], files: &[String]) -> Vec<Source> {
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
pub(super) struct OwnLog {
    pub member: Option<SmolStr>,
    runs: VecDeque<Span>,
}

#[derive(Debug)]
struct Span {
    id: &'static str,
    is_healthy: bool,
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
            let is_healthy = run.kind.class == EventClass::State;
            self.runs.push_back(Span { id, is_healthy, first: first.micros(), last: last.micros() });
        }
    }

    /// Whether something began in this log while the other one had only healthy loops of another kind.
    pub(super) fn departs_from(&self, other: &Self) -> bool {
        self.runs.iter().any(|own| {
            let is_around = |it: &Span, margin: i64| it.first + margin <= own.first && own.first + margin <= it.last;
            other.runs.iter().any(|it| it.is_healthy && is_around(it, TOLERANCE_MICROS))
                && !other.runs.iter().any(|it| it.id == own.id && is_around(it, -TOLERANCE_MICROS))
        })
    }

    /// Whether most of its events are in the other log, too, in whichever time zone.
    pub(super) fn is_copied_in(&self, other: &Self) -> bool {
        let is_same = |one: &Span, other: &Span| {
            let shift = (one.first - other.first + TOLERANCE_MICROS).rem_euclid(ZONE_STEP_MICROS);
            one.id == other.id && shift <= 2 * TOLERANCE_MICROS
        };
        let events = || self.runs.iter().filter(|it| !it.is_healthy);
        events().count() < 2 * events().filter(|own| other.runs.iter().any(|it| is_same(own, it))).count()
    }

    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.runs.iter().any(|own| other.runs.iter().any(|it| it.first <= own.last && own.first <= it.last))
    }
}
