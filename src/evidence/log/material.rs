//! What a diagnosis is made from: the lines that count, of all files, in order of time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, BufRead};

use serde::de::IgnoredAny;
use serde_json::Value;

use crate::evidence::coverage::{CoverageGap, GapKind};
use crate::evidence::log::sign::{self, Sign};
use crate::evidence::log::unexplained::{UnexplainedErrors, is_failure};
use crate::input::source_map::SourceId;
use crate::model::message::Message;
use crate::model::message::vocabulary::Vocabulary;
use crate::parse::forms::content::Body;
use crate::parse::json;
use crate::parse::log::{Level, Line, Lines, Stamp};
use crate::parse::secrets::{self, Content, prose};

/// So many lines that count are kept, the last ones; and no more than take so many bytes.
const MAX_ENTRIES: usize = 50_000;
const MAX_KEPT_BYTES: usize = 16 << 20;

/// Of a line that counts, and of its exception, so much is kept, in bytes.
const MAX_TEXT_BYTES: usize = 2_000;

/// So many kinds of other errors are counted.
const MAX_ERRORS: usize = 20;

/// So many beginnings of errors are remembered with what they are.
const MAX_BEGINNINGS: usize = 1_000;

/// The last answers of so many members are kept, if each, and all, are no longer than this, in bytes.
const MAX_ANSWERS: usize = 1_000;
const MAX_ANSWER_BYTES: usize = 64 << 10;
const MAX_ANSWERS_BYTES: usize = 2 << 20;

/// What is longer is no name of a node, in bytes.
const MAX_NAME_BYTES: usize = 255;

/// So many equal lines of healthy loops are looked for.
const MAX_QUIET_LINES: usize = 10;

/// A line that counts; its secrets are hidden.
#[derive(Clone, Debug)]
pub struct Entry {
    /// When it was written.
    pub time: Option<Stamp>,
    /// When the last of equal lines after it was written.
    pub until: Option<Stamp>,
    /// The node that wrote it, under its name in the cluster.
    pub node: Option<String>,
    /// Where it stands.
    pub place: Place,
    /// What it is a sign of.
    pub sign: Sign,
    /// What the message is filled in with.
    pub fields: Vec<String>,
    /// The answer of a member in it.
    pub reported: Option<Box<Reported>>,
    /// The exception below it.
    pub exception: Option<String>,
    /// Whether the cluster was paused.
    pub paused: bool,
    /// The message.
    pub text: String,
    stream: Stream,
}

/// A line of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The index of the file in [`Material::files`].
    pub file: usize,
    /// The line, from 1.
    pub line: usize,
}

/// What one process wrote: a part of a file without interruption, under one prefix.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Stream {
    file: usize,
    label: Option<String>,
    block: Option<usize>,
}

impl Stream {
    /// The stream, all under its prefix, and all of its file.
    fn wider(&self) -> [Self; 3] {
        let of_file = Self { file: self.file, ..Self::default() };
        [self.clone(), Self { label: self.label.clone(), ..of_file.clone() }, of_file]
    }
}

/// What a member reports at its REST API.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reported {
    /// Its name, which releases before 3.2.0 leave out.
    pub name: Option<String>,
    /// Its cluster.
    pub scope: Option<String>,
    /// Its release of Patroni.
    pub version: Option<String>,
    /// Whether it runs as a primary.
    pub is_primary: bool,
    /// Its timeline.
    pub timeline: Option<i64>,
    /// The position that it has written, received or replayed, the farthest, in bytes.
    pub location: Option<i64>,
    /// Whether it must not be promoted.
    pub nofailover: bool,
    /// Whether its watchdog does not work.
    pub watchdog_failed: bool,
}

/// An error that was logged, perhaps over and over.
#[derive(Clone, Debug)]
pub struct RepeatedError {
    /// Where it was logged first.
    pub place: Place,
    /// Its message there; its secrets are hidden.
    pub text: String,
    /// What it means.
    pub meaning: &'static str,
    /// How often it was logged.
    pub count: usize,
}

/// The last answer of a member's REST API in the logs.
#[derive(Clone, Debug)]
pub struct LoggedAnswer {
    /// When it was logged.
    pub time: Option<Stamp>,
    /// Where it stands.
    pub place: Place,
    /// The URL that was queried.
    pub url: String,
    /// What it contains; its places are in no source.
    pub body: Body,
}

/// An answer as it was logged.
#[derive(Clone)]
struct LastAnswer {
    time: Option<Stamp>,
    place: Place,
    url: String,
    body: String,
}

/// What is kept while lines are read, with its secrets: most of a long log is dropped, and is never masked.
#[derive(Clone, Default)]
struct Kept {
    entries: VecDeque<Entry>,
    entries_bytes: usize,
    /// The last one of each member.
    answers: BTreeMap<String, LastAnswer>,
    answers_bytes: usize,
    /// How many answers had no room.
    dropped_answers: usize,
}

impl std::fmt::Debug for Kept {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Kept({} lines)", self.entries.len())
    }
}

impl Kept {
    /// Adds a line; returns how many older ones make room for it.
    fn add(&mut self, entry: Entry) -> usize {
        let bytes = |entry: &Entry| {
            let reported = entry.reported.iter().flat_map(|it| [&it.name, &it.scope, &it.version]).flatten();
            let texts = entry.exception.iter().chain([&entry.text]).map(String::len);
            // Names are taken apart, and copied.
            texts.chain(entry.fields.iter().chain(reported).map(|field| 4 * field.len())).sum::<usize>()
        };
        let before = self.entries.len();
        self.entries_bytes += bytes(&entry);
        while (MAX_ENTRIES <= self.entries.len() || MAX_KEPT_BYTES < self.entries_bytes)
            && let Some(oldest) = self.entries.pop_front()
        {
            self.entries_bytes -= bytes(&oldest);
        }
        self.entries.push_back(entry);
        before + 1 - self.entries.len()
    }

    /// Replaces the answer of a member; if the new one has no room, none is known.
    fn answer(&mut self, member: &str, answer: LastAnswer) {
        let bytes = |answer: &LastAnswer| member.len() + answer.url.len() + answer.body.len();
        self.answers_bytes -= self.answers.remove(member).as_ref().map_or(0, bytes);
        let has_room = self.answers.len() < MAX_ANSWERS && self.answers_bytes + bytes(&answer) <= MAX_ANSWERS_BYTES;
        if has_room && bytes(&answer) <= MAX_ANSWER_BYTES {
            self.answers_bytes += bytes(&answer);
            self.answers.insert(member.to_owned(), answer);
        } else {
            self.dropped_answers += 1;
        }
    }
}

impl LoggedAnswer {
    /// The cluster of the member that answered.
    pub fn scope(&self) -> Option<&str> {
        self.body.tree.at(&["patroni", "scope"])?.as_str()
    }
}

/// The lines that count.
#[derive(Clone, Debug, Default)]
pub struct Material {
    /// The names of the files.
    pub files: Vec<String>,
    /// The lines, in order of time.
    pub entries: Vec<Entry>,
    /// How many more there were before them.
    pub dropped: usize,
    /// Errors of Patroni that are no sign of an incident by themselves.
    pub errors: Vec<RepeatedError>,
    /// The last answer of each member, by its name.
    pub(crate) answers: BTreeMap<String, LoggedAnswer>,
    /// What errors with this beginning are.
    known_errors: BTreeMap<String, Option<&'static str>>,
    kept: Kept,
    unexplained: UnexplainedErrors,
    /// How many lines were too long to be read whole.
    cut_lines: usize,
    /// The names under which processes call themselves.
    names: BTreeMap<Stream, BTreeSet<String>>,
}

impl Material {
    /// Reads a file, and gives every line that is no log's to `other`; returns whether the file is nothing but a log.
    ///
    /// # Errors
    ///
    /// The file cannot be read on.
    pub fn read(&mut self, name: &str, source: impl BufRead, mut other: impl FnMut(Place, &str)) -> io::Result<bool> {
        let file = self.files.len();
        self.files.push(name.to_owned());
        let mut block = 0;
        let (mut logged, mut others) = (0_usize, 0_usize);
        let mut last = None;
        // Why PostgreSQL ended, if Patroni reports next that it did not start.
        let mut fatal: Option<Line> = None;
        let mut lines = Lines::new(source);
        for line in &mut lines {
            let mut line = line?;
            line.node = line.node.filter(|node| node.len() <= MAX_NAME_BYTES);
            let place = Place { file, line: line.number };
            // The output of PostgreSQL's tools follows the line of Patroni that begins it.
            let is_of_tool = line.text.starts_with("pg_rewind: ") || line.text.starts_with("pg_basebackup: ");
            if line.time.is_none() && line.level.is_none() && !is_of_tool {
                let is_gap = line.text.trim().is_empty() || line.text.starts_with("```");
                block += usize::from(is_gap);
                others += usize::from(!is_gap);
                if is_failure(&line) {
                    self.unexplained.add(file, line.number);
                }
                other(place, &line.text);
                continue;
            }
            logged += 1;
            // syslog leaves the year out, which Patroni's own lines beside it have.
            line.time = line.time.map(|time| time.after(last)).or(last.filter(|_| is_of_tool));
            last = line.time;
            if self.repeats(file, block, &line) {
                fatal = None;
                continue;
            }
            let found = sign::of_line(&line);
            let is_of_patroni = matches!(line.level, Some(Level::Error | Level::Critical));
            if found.is_none() && is_failure(&line) && !(is_of_patroni && self.count(place, &cut(&line.text))) {
                self.unexplained.add(file, line.number);
            }
            match found {
                // Health checks are requests, too.
                Some((Sign::Served, _)) if !line.text.contains("over HTTP") => {}
                Some((sign, fields)) => {
                    let fields = fields.into_iter().map(str::to_owned).collect();
                    if let Some(fatal) = fatal.take().filter(|_| sign == Sign::NotStarted) {
                        if is_failure(&fatal) {
                            self.unexplained.remove(file, fatal.number);
                        }
                        self.keep(Place { file, line: fatal.number }, block, Sign::StartRefused, Vec::new(), fatal);
                    }
                    self.keep(place, block, sign, fields, line);
                }
                None if line.level == Some(Level::Fatal) && !sign::is_of_session(&line.text) => fatal = Some(line),
                // patronictl puts the time before some of its answers.
                None if line.level.is_none() => other(place, &line.text),
                None => {}
            }
        }
        self.cut_lines += if 0 < logged { lines.cut } else { 0 };
        // PostgreSQL's tools write a line in between.
        Ok(others * 5 < logged)
    }

    /// Counts an error that Patroni explains in general, but that no incident is made from; returns whether it is one.
    fn count(&mut self, place: Place, text: &str) -> bool {
        // What is filled in seldom comes before a number, a quote or a bracket.
        let end =
            text.find(|letter: char| letter.is_ascii_digit() || "'\"([{<:".contains(letter)).unwrap_or(text.len());
        let meaning = match self.known_errors.get(&text[..end]) {
            Some(known) => *known,
            None if self.known_errors.len() == MAX_BEGINNINGS => None,
            None => {
                let message = Message::within(text).first().copied();
                let found = message.and_then(Message::explanation).map(|explanation| explanation.meaning);
                self.known_errors.insert(text[..end].to_owned(), found);
                found
            }
        };
        let Some(meaning) = meaning else { return false };
        match self.errors.iter().position(|known| known.meaning == meaning) {
            Some(known) => self.errors[known].count += 1,
            None if self.errors.len() == MAX_ERRORS => return false,
            None => self.errors.push(RepeatedError { place, text: prose::mask(text), meaning, count: 1 }),
        }
        true
    }

    /// Whether a line is one of a healthy loop, which writes the same one or two over and over; then it is only counted.
    fn repeats(&mut self, file: usize, block: usize, line: &Line) -> bool {
        let quiet = self.kept.entries.iter_mut().rev().take(MAX_QUIET_LINES).take_while(|entry| entry.sign.is_quiet());
        let mut same = quiet.filter(|entry| {
            let Stream { file: of_file, label, block: of_block } = &entry.stream;
            entry.text == line.text && *of_file == file && *of_block == Some(block) && *label == line.node
        });
        let known = same.next();
        let is_known = known.is_some();
        known.into_iter().for_each(|entry| entry.until = line.time);
        is_known
    }

    fn keep(&mut self, place: Place, block: usize, sign: Sign, fields: Vec<String>, mut line: Line) {
        let stream = Stream { file: place.file, label: line.node.take(), block: Some(block) };
        if let Some(name) = own_name(sign, &fields).filter(|_| self.names.len() < MAX_ENTRIES) {
            for wider in stream.wider() {
                // Only a single name counts.
                let names = self.names.entry(wider).or_default();
                names.extend((names.len() < 2).then(|| name.to_owned()));
            }
        }
        // `invalid value for parameter "name": "value"`
        if let Some(at) = line.text.find(": \"").filter(|_| sign == Sign::StartRefused) {
            line.text.replace_range(at.., ": ***");
        }
        let mut reported = None;
        if let (Sign::Responded, [member, url, body]) = (sign, fields.as_slice()) {
            reported = Reported::read(body).map(Box::new);
            if reported.is_some() && url.ends_with("/patroni") {
                self.kept.answer(member, LastAnswer { time: line.time, place, url: url.clone(), body: body.clone() });
            }
            // Any other server may have answered, with anything; in failsafe mode a member answers in a word.
            let other = || secrets::text_of(Content::Word, body);
            let essence = essence(body).filter(|_| reported.is_some()).unwrap_or_else(other);
            line.text = format!("Got response from {member} {url}: {essence}");
        }
        let fields = if reported.is_some() { &fields[..2] } else { &fields[..] };
        let field = |(index, field): (usize, &String)| if index < sign.names() { field.clone() } else { cut(field) };
        self.dropped += self.kept.add(Entry {
            time: line.time,
            until: line.time,
            node: None,
            place,
            sign,
            fields: fields.iter().enumerate().map(field).collect(),
            reported,
            exception: line.exception.as_deref().map(cut),
            paused: line.text.starts_with("PAUSE: "),
            text: cut(&line.text),
            stream,
        });
    }

    /// Whether no line read so far counts.
    pub fn is_empty(&self) -> bool {
        self.kept.entries.is_empty() && self.errors.is_empty() && self.unexplained.is_empty() && self.cut_lines == 0
    }

    /// The errors that nothing explains, and what had no room.
    pub(crate) fn gaps(&self) -> Vec<CoverageGap> {
        let dropped = [
            (self.dropped, "of the oldest lines are not used; cut the logs to the time of the incident"),
            (self.cut_lines, "of the lines are too long, and their ends are not used"),
            (self.kept.dropped_answers, "answers of members are too long or too many, and are not used"),
        ];
        let dropped = dropped.into_iter().filter(|(count, _)| *count > 0);
        let dropped =
            dropped.map(|(count, what)| CoverageGap::new("the logs", GapKind::LimitReached, format!("{count} {what}")));
        self.unexplained.gaps(&self.files).chain(dropped).chain(self.two_leaders()).collect()
    }

    /// The gap if two nodes log at the same time that they lead, for longer than clocks usually differ.
    fn two_leaders(&self) -> Option<CoverageGap> {
        const OVERLAP_SECONDS: f64 = 30.0;
        let leads = self.entries.iter().filter(|entry| entry.sign == Sign::Leads);
        let mut terms =
            leads.filter_map(|entry| Some((entry.node.as_ref()?, entry.time?.seconds(), entry.until?.seconds())));
        let mut longest = terms.next()?;
        for term @ (node, start, end) in terms {
            let (other, _, other_end) = longest;
            if node != other && OVERLAP_SECONDS <= end.min(other_end) - start {
                let reason = format!(
                    "{other} and {node} both hold the leader key at the same time. That is a split-brain, unless they are of different \
                     clusters or time zones"
                );
                return Some(CoverageGap::new("the logs", GapKind::Unexplained, reason));
            }
            longest = if other_end < end { term } else { longest };
        }
        None
    }

    /// Puts the lines in order, and names the nodes that wrote them.
    pub fn finish(&mut self) {
        let Kept { entries, answers, dropped_answers, .. } = std::mem::take(&mut self.kept);
        self.kept.dropped_answers = dropped_answers;
        let mut entries = Vec::from(entries);
        self.mask(&mut entries);
        let mentioned: BTreeSet<String> = entries.iter().flat_map(|entry| entry.fields.iter().cloned()).collect();
        let named: Vec<Option<String>> = self.files.iter().map(|file| node_of_file(file, &mentioned)).collect();
        for entry in &mut entries {
            entry.node = self.node(&entry.stream).or_else(|| named[entry.stream.file].clone());
        }
        self.entries = in_order_of_time(entries, |entry| entry.time);
        let answers = answers.into_iter().filter_map(|(member, answer)| {
            let LastAnswer { time, place, url, body } = answer;
            Some((member, LoggedAnswer { time, place, url: prose::mask(&url), body: document(&body)? }))
        });
        self.answers = answers.collect();
    }

    /// Masks what looks like a secret, and every word that is neither one of a program nor a name.
    fn mask(&mut self, entries: &mut [Entry]) {
        let mut vocabulary = Vocabulary::default();
        for entry in &mut *entries {
            entry.fields.iter_mut().for_each(|field| *field = prose::mask_named(field));
            entry.exception.iter_mut().chain([&mut entry.text]).for_each(|text| *text = prose::mask(text));
            let reported = entry.reported.iter().flat_map(|it| [&it.name, &it.scope, &it.version]).flatten();
            let names = entry.fields.iter().take(entry.sign.names()).chain(reported).chain(&entry.stream.label);
            // The role that a primary does not admit is what has to be put right.
            let role = entry.fields.last().filter(|_| entry.sign == Sign::NotAdmitted);
            names.chain(role).for_each(|name| vocabulary.add(name));
            entry.exception.iter().chain([&entry.text]).for_each(|text| vocabulary.add_named(text));
        }
        self.errors.iter().for_each(|error| vocabulary.add_named(&error.text));
        let of_entries = entries.iter_mut().flat_map(|Entry { sign, fields, exception, text, .. }| {
            fields.iter_mut().skip(sign.names()).chain(exception).chain([text])
        });
        for text in of_entries.chain(self.errors.iter_mut().map(|error| &mut error.text)) {
            *text = vocabulary.known(text);
        }
    }

    /// The node that wrote a stream: as it calls itself there, elsewhere under the same prefix, or elsewhere in the file.
    fn node(&self, stream: &Stream) -> Option<String> {
        let known = |stream: &Stream| self.names.get(stream).filter(|names| names.len() == 1)?.first().cloned();
        let [own, of_label, of_file] = stream.wider();
        let by_name = known(&own).or_else(|| known(&of_label)).or_else(|| stream.label.clone());
        by_name.or_else(|| known(&of_file))
    }
}

/// The first words of a text, as far as it is kept: a part of a word could lack what marks it as a secret.
pub fn cut(text: &str) -> String {
    let start = &text[..text.floor_char_boundary(MAX_TEXT_BYTES)];
    if start.len() == text.len() { start } else { start.rsplit_once(' ').map_or("…", |(words, _)| words) }.to_owned()
}

/// The node that a file is named after, if some line mentions it: `pg1.log`, `logs/pg1.log.1`.
fn node_of_file(file: &str, mentioned: &BTreeSet<String>) -> Option<String> {
    mentioned.get(file.rsplit('/').next()?.split('.').next()?).cloned()
}

/// Puts what lines show in order of time; what has no time belongs to the one before it.
pub fn in_order_of_time<T>(items: Vec<T>, time: impl Fn(&T) -> Option<Stamp>) -> Vec<T> {
    let mut last = 0.0;
    let keyed = items.into_iter().map(|item| {
        last = time(&item).map_or(last, Stamp::seconds);
        (last, item)
    });
    let mut keyed: Vec<(f64, T)> = keyed.collect();
    keyed.sort_by(|one, other| one.0.total_cmp(&other.0));
    keyed.into_iter().map(|(_, item)| item).collect()
}

/// The name that a node gives itself in a message.
fn own_name(sign: Sign, fields: &[String]) -> Option<&str> {
    let name = match (sign, fields) {
        (Sign::Owner, [_, me]) => me,
        (Sign::Leads | Sign::Follows | Sign::Leaderless | Sign::OtherSystem, [me, ..]) => me,
        _ => return None,
    };
    Some(name.as_str()).filter(|name| (1..=MAX_NAME_BYTES).contains(&name.len()))
}

impl Reported {
    fn read(body: &str) -> Option<Self> {
        let mut documents = serde_json::Deserializer::from_str(body).into_iter::<Value>();
        let body = documents.next()?.ok()?;
        body.get("patroni").or_else(|| body.get("state"))?;
        let text = |route: &str| body.pointer(route).and_then(Value::as_str).map(str::to_owned);
        let int = |route: &str| body.pointer(route).and_then(Value::as_i64);
        let truth = |route: &str| body.pointer(route).and_then(Value::as_bool);
        let locations = ["/xlog/location", "/xlog/received_location", "/xlog/replayed_location"];
        let priority = int("/tags/failover_priority").is_some_and(|priority| priority <= 0);
        Some(Self {
            name: text("/patroni/name"),
            scope: text("/patroni/scope"),
            version: text("/patroni/version"),
            is_primary: text("/role").is_some_and(|role| matches!(role.as_str(), "master" | "primary")),
            timeline: int("/timeline"),
            location: locations.iter().filter_map(|route| int(route)).max(),
            nofailover: truth("/tags/nofailover").unwrap_or(priority),
            watchdog_failed: truth("/watchdog_failed").unwrap_or(false),
        })
    }
}

/// The JSON document that a text begins with.
fn document(text: &str) -> Option<Body> {
    let mut documents = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    documents.next()?.ok()?;
    let text = text.get(..documents.byte_offset())?;
    Some(Body { text: text.to_owned(), tree: json::parse(SourceId(u32::MAX), text).ok()? })
}

/// What counts in the answer of a member, as it stands there; `…` stands for the rest.
fn essence(body: &str) -> Option<String> {
    const PARTS: [&str; 7] =
        ["role", "timeline", "nofailover", "failover_priority", "watchdog_failed", "version", "name"];
    let part = |name: &&str| {
        let start = body.find(&format!("\"{name}\":"))?;
        let length = body[start..].find([',', '}'])?;
        Some((start, &body[start..start + length]))
    };
    let parts: BTreeMap<usize, &str> = PARTS.iter().filter_map(part).collect();
    let parts: Vec<&str> = parts.into_values().collect();
    (!parts.is_empty()).then(|| format!("{{… {} …}}", parts.join(" … ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each line that counts, as `node: sign`.
    fn read(files: &[(&str, &str)]) -> Vec<String> {
        let mut material = Material::default();
        for (name, text) in files {
            material.read(name, text.as_bytes(), |_, _| {}).expect("memory is readable");
        }
        material.finish();
        let shown = |entry: &Entry| format!("{}: {:?}", entry.node.as_deref().unwrap_or("?"), entry.sign);
        material.entries.iter().map(shown).collect()
    }

    #[test]
    fn nodes_are_joined_by_time_and_called_as_they_call_themselves() {
        let one =
            "2026-11-23 02:59:11,597 INFO: Lock owner: a; I am a\n2026-11-23 02:59:13,597 INFO: Leader key released\n";
        let two = "2026-11-23 02:59:12,597 INFO: Lock owner: a; I am b\n2026-11-23 02:59:14,597 INFO: No standbys available!\n";
        let expect = ["a: Owner", "b: Owner", "a: Released", "b: NoStandbys"];
        assert_eq!(read(&[("x.log", one), ("y.log", two)]), expect);
        assert_eq!(read(&[("ticket", &format!("{one}\nthe other one:\n\n{two}"))]), expect);
        let merged: String = [("x", one), ("y", two)]
            .iter()
            .flat_map(|(name, text)| text.lines().map(move |line| format!("{name}-1  | {line}\n")))
            .collect();
        assert_eq!(read(&[("compose.log", &merged)]), expect);
    }

    #[test]
    fn a_healthy_log_takes_no_memory() {
        let line = "2026-11-23 02:59:11,597 INFO: Lock owner: a; I am a\n2026-11-23 02:59:11,597 INFO: no action. I am (a), the leader with the lock\n";
        assert_eq!(read(&[("x", &line.repeat(1000))]), ["a: Owner", "a: Leads"]);
    }
}
