//! Makes one timeline of the runs of all files.

use std::collections::BTreeMap;

use patrolint_formats::log::{Program, Stamp};
use patrolint_model::dcs_key::RawValue;
use patrolint_model::secrets::prose;

use crate::attribution::KnownMembers;
use crate::clocks::reading::Clock;
use crate::clocks::zones::{Votes, Zones};
use crate::clocks::{dates, skew};
use crate::file::{FileLog, MAX_RUNS_BYTES, Stream};
use crate::message::catalogue::EntryOrigin;
use crate::message::masking::{Masker, MessageParts};
use crate::options::{LogOptions, Window};
use crate::parallel::map_in_parallel;
use crate::reported::Reported;
use crate::run::{Kind, Run, cut};
use crate::source::Source;
use crate::timeline::{ClockNote, LogEvent, Timeline, measured_timing};
use crate::{answers, attribution, copies, extents, folding, message, source};

/// What the other inputs contribute to the reading of logs.
#[derive(Clone, Default)]
pub struct LogContext {
    /// The time window, and how much is masked.
    pub options: LogOptions,
    /// The members that they name.
    pub members: KnownMembers,
    /// With the secrets of the configurations.
    pub masker: Masker,
}

/// The runs of the files that were read so far. They still have their secrets.
#[derive(Clone, Default)]
pub(crate) struct Merger {
    runs: Vec<Run>,
    runs_bytes: usize,
    streams: Vec<Stream>,
    clocks: Vec<Clock>,
    votes: Votes,
    day_first: Vec<Option<bool>>,
    /// How many lines had no room.
    pub dropped: usize,
}

impl std::fmt::Debug for Merger {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Merger({} runs)", self.runs.len())
    }
}

impl Merger {
    pub(crate) fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// Adds the next file.
    pub(crate) fn add(&mut self, log: FileLog) {
        let (file, first_stream, first_clock) = (self.day_first.len(), self.streams.len(), self.clocks.len());
        self.day_first.push(log.clocks.is_day_first);
        self.streams.extend(log.streams.into_iter().map(|mut stream| {
            (stream.file, stream.end.clock) = (file, stream.end.clock.map(|it| it + first_clock));
            stream
        }));
        self.clocks.extend(log.clocks.clocks.into_iter().map(|mut clock| {
            clock.step.iter_mut().for_each(|(before, ..)| *before += first_clock);
            clock
        }));
        let votes = log.clocks.votes.into_iter();
        self.votes.extend(votes.map(|((clock, other, quarters), count)| {
            ((clock + first_clock, other.map(|it| it + first_clock), quarters), count)
        }));
        let mut runs = log.runs;
        runs.extend(log.answers.into_runs());
        for run in &mut runs {
            self.runs_bytes += run.bytes();
            run.file = file;
            run.stream += first_stream;
            run.clock = run.clock.map(|it| it + first_clock);
        }
        // The runs of one file can take `MAX_RUNS_BYTES`, so those of the first are not copied.
        if self.runs.is_empty() {
            self.runs = runs;
        } else {
            self.runs.append(&mut runs);
        }
        self.dropped += log.dropped;
        while MAX_RUNS_BYTES < self.runs_bytes {
            self.dropped += folding::drop_oldest(&mut self.runs);
            self.runs_bytes = self.runs.iter().map(Run::bytes).sum();
        }
    }

    pub(crate) fn sources(&self, files: &[String]) -> Vec<Source> {
        source::sources(&self.runs, &self.streams, files)
    }

    /// The runs of these sources alone.
    pub(crate) fn part(&self, sources: &[&Source]) -> Self {
        let own = sources.iter().flat_map(|source| &source.streams).copied();
        let indexes: BTreeMap<usize, usize> = own.clone().zip(0..).collect();
        Self {
            runs: self
                .runs
                .iter()
                .filter_map(|run| Some(Run { stream: *indexes.get(&run.stream)?, ..run.clone() }))
                .collect(),
            streams: own.map(|index| self.streams[index].clone()).collect(),
            clocks: self.clocks.clone(),
            votes: self.votes.clone(),
            day_first: self.day_first.clone(),
            ..*self
        }
    }

    /// Returns the timeline, the runs that count no line, and the window. The timeline ends with that, and still has the events before it.
    pub(crate) fn finish(mut self, files: &[String], context: LogContext) -> (Timeline, Vec<Run>, Window) {
        self.runs.extend(extents::markers(&self.runs, &self.streams, files));
        self.runs.sort_by_key(|run| run.file);
        let mut clock_notes = dates::complete(&mut self.runs, files, &self.day_first);
        attribution::attribute(&mut self.runs, &mut self.streams, files, &context.members);
        let (mut runs, mut uncounted) = self.on_one_clock(files, &mut clock_notes);
        let end = runs.iter().filter_map(|run| run.until).max_by_key(|time| time.micros());
        let window = end.map(|end| context.options.window(end)).unwrap_or_default();
        if let Some(until) = window.until {
            runs.retain_mut(|run| run.cut_at(until));
            // The end of a log is cut back to the window instead.
            uncounted.retain_mut(|run| run.kind == Kind::UNREADABLE || run.cut_at(until));
        }
        let events = events(runs, context);
        (Timeline { timing: measured_timing(&events), events, clock_notes }, uncounted, window)
    }

    /// The runs without copies, and those that count no line, each in order of time.
    fn on_one_clock(self, files: &[String], notes: &mut Vec<ClockNote>) -> (Vec<Run>, Vec<Run>) {
        let Self { mut runs, clocks, votes, .. } = self;
        let zones = Zones::of(&runs, &clocks, votes);
        notes.extend(zones.notes(&runs, &clocks, files));
        for run in &mut runs {
            let clock = run.clock;
            run.retime(|time| zones.shown(time, clock));
        }
        let mut uncounted: Vec<Run> = runs.extract_if(.., |run| run.count == 0).collect();
        let mut runs = copies::merge(in_order(runs));
        let (corrections, skew_notes) = skew::corrections(&runs, |run| zones.is_certain(run.clock));
        notes.extend(skew_notes);
        for run in runs.iter_mut().chain(&mut uncounted) {
            let Some(correction) = run.member.as_ref().and_then(|member| corrections.get(member)) else { continue };
            let shift = correction.skew + if zones.is_certain(run.clock) { 0 } else { correction.zone };
            run.retime(|time| time.shifted(shift));
        }
        (in_order(runs), in_order(uncounted))
    }
}

/// Sorts by time. A line without one stays before the next line of its file that has one.
fn in_order(mut runs: Vec<Run>) -> Vec<Run> {
    let mut next: Option<(usize, i64)> = None;
    let mut keys: Vec<Option<i64>> = Vec::with_capacity(runs.len());
    runs.sort_by_key(|run| run.file);
    for run in runs.iter().rev() {
        next = run.time.map(|time| (run.file, time.micros())).or(next.filter(|(file, _)| *file == run.file));
        keys.push(next.map(|(_, micros)| micros));
    }
    // What follows the last time of a file stays behind it.
    let mut last: Option<(usize, i64)> = None;
    keys.reverse();
    for (run, key) in runs.iter().zip(&mut keys) {
        last = key.map(|micros| (run.file, micros)).or(last.filter(|(file, _)| *file == run.file));
        *key = last.map(|(_, micros)| micros);
    }
    sorted_by(keys, runs)
}

/// Masks the runs. A name that one line shows is known in all others.
fn events(runs: Vec<Run>, context: LogContext) -> Vec<LogEvent> {
    let reported = Vec::from_iter(runs.iter().map(|run| Reported::read(run.field("answer")?).map(Box::new)));
    let LogContext { members, mut masker, .. } = context;
    let (distinct, places) = distinct_messages(&runs);
    let parts_of = |run: &&Run| MessageParts::of_line(&run.line, run.message.as_ref());
    let parts: Vec<Vec<MessageParts>> = map_in_parallel(&distinct, runs.len(), parts_of);
    parts.iter().flatten().for_each(|parts| masker.learn(parts));
    let hosts = runs
        .iter()
        .filter_map(|run| run.line.host.as_ref())
        .filter(|host| host.is_certain)
        .map(|host| host.name.as_str());
    let of_answers = reported.iter().flatten().flat_map(|it| [&it.name, &it.scope, &it.version]).flatten();
    members
        .names
        .iter()
        .chain(of_answers)
        .map(String::as_str)
        .chain(hosts)
        .for_each(|name| masker.vocabulary.add(name));
    let mut meanings = BTreeMap::new();
    let shown = map_in_parallel(&parts, runs.len(), |own| own.iter().map(|parts| masker.show(parts)).unzip());
    let own = Vec::from_iter(runs.iter().zip(places.iter().copied()));
    let masked = map_in_parallel(&own, runs.len(), |(run, at)| event(run, *at, &parts[*at], &shown[*at]));
    drop((own, parts, shown));
    let event = |((run, mut event), reported): ((Run, LogEvent), Option<Box<Reported>>)| {
        if let Some((member, url, answer)) =
            event.field("member").zip(event.field("url")).zip(run.field("answer")).map(|((a, b), c)| (a, b, c))
        {
            let essence = masker.vocabulary.known(&prose::mask(&answers::essence(answer, reported.is_some())));
            event.text = format!("Got response from {member} {url}: {essence}");
            event.fields.splice(2.., [("answer", essence)]);
            event.reported = reported;
        }
        if let Some(message) = &run.message {
            event.meaning = *meanings.entry(message.entry.wording.source).or_insert_with(|| message::meaning(message));
        }
        event
    };
    runs.into_iter().zip(masked).zip(reported).map(event).collect()
}

/// The first run of each message, and for each run its place among those. A cluster logs the same again and again.
fn distinct_messages(runs: &[Run]) -> (Vec<&Run>, Vec<usize>) {
    let (mut distinct, mut known) = (Vec::new(), foldhash::HashMap::default());
    let mut places = Vec::with_capacity(runs.len());
    for run @ Run { line, message, .. } in runs {
        let head = (line.program, line.level, &line.process, line.has_statement, line.has_patroni_format);
        let message = message.as_ref().map(|it| (std::ptr::from_ref(it.entry), &it.text));
        places.push(*known.entry((head, message, &line.text, &line.details, &line.exceptions)).or_insert_with(|| {
            distinct.push(run);
            distinct.len() - 1
        }));
    }
    (distinct, places)
}

/// The masked texts of a message, its details and its exceptions, and the fields of each.
type Masked = (Vec<String>, Vec<Vec<(&'static str, String)>>);

fn event(run: &Run, wording: usize, parts: &[MessageParts], masked: &Masked) -> LogEvent {
    let (mut texts, fields) = masked.clone();
    let line = &run.line;
    let exceptions = texts.split_off(1 + line.details.len());
    let details = texts.split_off(1);
    let is_of_tool = line.program == Some(Program::Postgres) && line.process.is_some();
    let text = match (texts.pop(), exceptions.last()) {
        (_, Some(exception)) if run.message.is_none() && line.text.is_empty() => exception.clone(),
        (_, None) if run.message.is_none() && line.text.is_empty() => "A traceback without its exception".to_owned(),
        (text, _) => text.unwrap_or_default(),
    };
    let language = run.message.as_ref().and_then(|message| match message.translation?.origin {
        EntryOrigin::Translated { language, .. } => Some(language),
        _ => None,
    });
    let is_masked = details.iter().chain(&exceptions).chain([&text]).any(|text| text.contains("***"));
    let unmasked = is_masked.then(|| {
        let exception = line.exceptions.last().cloned().unwrap_or_default();
        let own = run.message.as_ref().map_or(&line.text, |message| &message.text);
        let text = if own.is_empty() { exception.clone() } else { own.clone() };
        Box::new([text, line.details.join(" "), exception].map(RawValue))
    });
    let definition = run.message.as_ref().and_then(|it| it.definition());
    let is_named = definition.is_some() || run.kind.id.is_some();
    let implied = definition.map_or("", |it| it.implied_fields);
    let implied =
        implied.split(' ').filter_map(|pair| pair.split_once('=')).map(|(name, text)| (name, text.to_owned()));
    LogEvent {
        unmasked,
        id: run.kind.id,
        kind: run.kind.key,
        wording: Some(wording),
        shown: definition.filter(|_| run.kind.id.is_some()).map(|it| it.shown).unwrap_or_default(),
        quoted_ids: parts.iter().flat_map(|parts| &parts.ids).skip(usize::from(is_named)).copied().collect(),
        is_known: run.message.is_some(),
        class: run.kind.class,
        level: line.level,
        program: run.program(),
        process: line
            .process
            .as_deref()
            .filter(|_| is_of_tool || run.program() != Some(Program::Postgres))
            .map(prose::mask),
        pid: line.pid,
        member: run.member.as_deref().map(prose::mask_named),
        host: line.host.as_ref().filter(|host| host.is_certain).map(|host| prose::mask_named(&host.name)),
        time: run.time,
        until: run.until,
        is_time_borrowed: line.time.is_none() && run.time.is_some(),
        max_delay_micros: run.max_delay_micros,
        count: run.count,
        place: run.place(),
        text: cut(&text),
        language,
        fields: fields.into_iter().flatten().map(|(name, text)| (name, cut(&text))).chain(implied).collect(),
        details,
        exceptions,
        frame: line.frame.as_deref().map(prose::mask),
        functions: line.functions.clone(),
        is_paused: run.message.as_ref().is_some_and(|message| message.is_paused),
        ..LogEvent::default()
    }
}

/// Puts what lines show in order of time; what has no time belongs to the one before it.
pub fn in_order_of_time<T>(items: Vec<T>, time: impl Fn(&T) -> Option<Stamp>) -> Vec<T> {
    let mut last = i64::MIN;
    let keys = Vec::from_iter(items.iter().map(|item| {
        last = time(item).map_or(last, Stamp::micros);
        last
    }));
    sorted_by(keys, items)
}

/// Sorting copies the items, and those of a single log are usually in order.
fn sorted_by<K: Copy + Ord, T>(keys: Vec<K>, items: Vec<T>) -> Vec<T> {
    if keys.is_sorted() {
        return items;
    }
    let mut keyed = Vec::from_iter(keys.into_iter().zip(items));
    keyed.sort_by_key(|(key, _)| *key);
    keyed.into_iter().map(|(_, item)| item).collect()
}
