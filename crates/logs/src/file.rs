//! Reads one file into runs of events. Files are independent of each other here, so they can be read in parallel.

use std::collections::{BTreeSet, HashMap};
use std::hash::BuildHasher;
use std::io::{self, Read};

use foldhash::quality::RandomState;
use smol_str::SmolStr;

use patrolint_formats::input::{RawFile, text};
use patrolint_formats::log;
use patrolint_formats::log::{Host, Line, LogLevel, Obstacles, Program, Stamp};
use patrolint_model::bounds::MAX_LINES;
use patrolint_model::syntax::prompt::prints_file;

use crate::answers::LastAnswers;
use crate::clocks::reading::{ClockReader, Reading};
use crate::folding::{NewRun, Occurrence, OpenRuns};
use crate::message::application;
use crate::message::catalogue::EventClass;
use crate::message::functions::may_be_raised_in_terse_log;
use crate::message::matcher::{KnownMessage, Writer};
use crate::options::{LogOptions, Side};
use crate::pasted_text::{PastedText, is_ellipsis, is_marked};
use crate::run::{Kind, Run, SAME_END_OF_WAL, SLOW_STATEMENT, cut, followed_timeline};
use crate::standard_output::StandardOutput;
use crate::{folding, unknown_lines};

/// The runs of one file, and those of all files, may take this much memory.
pub(crate) const MAX_RUNS_BYTES: usize = 48 << 20;

/// Of the lines that no program logged so much is kept, in bytes.
const MAX_OTHER_BYTES: usize = 8 << 20;

/// A log without messages can have so many lines of remarks.
const MAX_REMARKS: usize = 2;

const MAX_STREAMS: usize = 20_000;
const MAX_PIDS: usize = 1_000;
const MAX_NAME_BYTES: usize = 255;

/// So many different lines are remembered with what they are.
const MAX_REMEMBERED: usize = 4_096;

/// After so many changes of the writer without a break, the lines of several members are taken to be mixed.
const MAX_WRITER_CHANGES: usize = 3;

/// What was read of one file. It still has its secrets.
#[derive(Clone, Default)]
pub struct FileLog {
    /// The name of the file.
    pub name: String,
    pub(crate) runs: Vec<Run>,
    pub(crate) streams: Vec<Stream>,
    pub(crate) clocks: ClockReader,
    pub(crate) answers: LastAnswers,
    /// The lines without a level, with their numbers: prose, commands and their output.
    pub other_lines: Vec<(usize, String)>,
    pub(crate) has_more_other_lines: bool,
    pub(crate) obstacles: Obstacles,
    /// How many lines of runs had no room.
    pub(crate) dropped: usize,
    pub(crate) logged_lines: usize,
    /// The number of the first unknown line of Patroni or PostgreSQL that is no error, and how many there are.
    unknown_lines: Option<(usize, usize)>,
    /// Whether any of them is not the output of a program that Patroni runs in a step, such as initdb.
    pub(crate) has_stray_lines: bool,
    /// Whether there is text that is no output of a logging program.
    has_prose: bool,
    has_messages: bool,
    /// Whether any line is a known message, or an error that is reported although it is unknown.
    has_understood_line: bool,
    /// Whether any line has a time, and a head that is PostgreSQL's or names Patroni.
    has_server_line: bool,
    last_logged_line: usize,
    output: StandardOutput,
}

/// What one writer wrote without a break: a part of a file under one prefix.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stream {
    pub file: usize,
    pub host: Option<Host>,
    /// Prose, a command or a fence begins a new section.
    pub section: usize,
    /// The last line of prose or the command before the section.
    pub heading: Option<String>,
    /// The name that Patroni gives itself in it.
    pub own_name: Option<SmolStr>,
    /// Whether several members write into it in turn.
    pub is_mixed: bool,
    pub has_patroni: bool,
    /// The postmasters that Patroni started, or that logged their start or their being ready.
    pub postmasters: BTreeSet<u32>,
    writer_changes: usize,
    open: OpenRuns,
    /// The hash of the last line with its time, to tell a copy from a repetition.
    last_line: Option<(u64, i64)>,
    /// The hash of the last message on the end of the WAL.
    end_of_wal: Option<u64>,
    /// When Patroni last logged a known message.
    pub last_known: Option<Stamp>,
    /// The time of its last line, whatever that says.
    pub end: Reading,
    /// Whether any line is not in Patroni's default format.
    pub has_other_format: bool,
}

/// What the text of a line is, whenever it was written.
#[derive(Clone, Default)]
struct Recognised {
    kind: Option<Kind>,
    own_name: Option<SmolStr>,
    program: Option<Program>,
    /// Whether it has lost a part of a known message, or more text follows that.
    is_incomplete: bool,
}

#[derive(Default)]
struct Reader {
    log: FileLog,
    options: LogOptions,
    /// The stream of each host in the present section.
    current: HashMap<Option<Host>, usize>,
    last_stream: Option<usize>,
    /// Whether Patroni has done something since its last healthy loop, for which it can run another program.
    is_in_step: bool,
    section: usize,
    heading: Option<String>,
    follows_blank: bool,
    pasted: PastedText,
    remembered: foldhash::HashMap<u64, Recognised>,
    /// The last text of PostgreSQL, with a zero for each digit.
    shape: Vec<u8>,
    hasher: RandomState,
    runs_bytes: usize,
    other_bytes: usize,
}

impl FileLog {
    /// Reads a file that is in memory.
    pub fn of_bytes(name: &str, bytes: &[u8], options: LogOptions) -> Self {
        let mut reader = Reader::new(name, options);
        let obstacles = log::read_text(&text::decode(bytes).text, &mut |line| reader.take(line));
        reader.keep_empty_log();
        reader.drop_printed_sentences();
        FileLog { obstacles, ..reader.log }
    }

    /// Reads a file of any size.
    ///
    /// # Errors
    ///
    /// The file cannot be read on.
    pub fn of_stream(name: &str, source: impl Read, options: LogOptions) -> io::Result<Self> {
        let mut reader = Reader::new(name, options);
        let obstacles = log::read_stream(source, &mut |line| reader.take(line))?;
        reader.drop_printed_sentences();
        Ok(FileLog { obstacles, ..reader.log })
    }

    /// Whether the file is a log and nothing else.
    pub fn is_only_log(&self) -> bool {
        self.has_log() && !self.has_prose
    }

    /// Whether any line of it was logged by a program.
    pub fn has_log(&self) -> bool {
        0 < self.logged_lines || !self.has_prose && self.output.is_log(self.unknown_lines.is_some())
    }

    /// Whether any line is a known message or has a level. Otherwise nothing would show that a line reports a failure.
    pub fn has_messages(&self) -> bool {
        self.has_messages
    }

    /// Whether it is a log of Patroni or PostgreSQL, by its lines or its name, in which no message is known. It can hide any failure.
    pub fn is_not_understood(&self) -> bool {
        let name = self.name.rsplit('/').next().unwrap_or_default().to_lowercase();
        let is_named_so = name.contains(".log") && (name.starts_with("patroni") || name.starts_with("postgres"));
        let has_lines = self.has_log() || MAX_REMARKS < self.other_lines.len();
        // Patroni's standard output can consist of what its callbacks print.
        !self.has_understood_line && has_lines && (self.has_server_line || is_named_so && !self.output.is_named)
    }

    /// The first of the unknown lines and their number, unless the file is known to be the log of another program.
    pub(crate) fn unknown_lines(&self) -> Option<(usize, usize)> {
        let is_ours = |run: &Run| matches!(run.program(), Some(Program::Patroni | Program::Postgres));
        let has_loops = || self.runs.iter().any(|run| run.kind.class == EventClass::State);
        let is_log = self.has_log() || has_loops() || self.name.contains(".log");
        self.unknown_lines.filter(|_| is_log && (self.runs.is_empty() || self.runs.iter().any(is_ours)))
    }

    /// The unknown lines after the last logged one.
    pub fn appended_text(&self) -> String {
        let appended = self.other_lines.iter().filter(|(number, _)| self.last_logged_line < *number);
        appended.flat_map(|(_, line)| [line, "\n"]).collect()
    }

    /// Whether a command of Kubernetes printed a part of it.
    pub(crate) fn is_from_kubectl(&self) -> bool {
        self.streams
            .iter()
            .filter_map(|stream| stream.heading.as_deref())
            .any(|command| command.contains("kubectl ") || command.contains("oc logs"))
    }

    /// The file without its logged lines, in which every other line keeps its number. If the numbers are too high for that, it gets another name.
    pub fn without_log(&self) -> RawFile {
        let keeps_numbers = self.other_lines.last().is_none_or(|(number, _)| *number < MAX_LINES / 2);
        let (mut text, mut number) = (String::new(), 1);
        for (own, line) in &self.other_lines {
            let breaks = own.saturating_sub(number);
            text.extend(std::iter::repeat_n('\n', if keeps_numbers { breaks } else { breaks.min(2) }));
            text.push_str(line);
            number = number.max(*own);
        }
        let name = if keeps_numbers { self.name.clone() } else { format!("{} (without its log)", self.name) };
        RawFile { name, bytes: (text + "\n").into_bytes(), named: keeps_numbers, unread: None }
    }
}

impl Reader {
    fn new(name: &str, options: LogOptions) -> Self {
        let output = StandardOutput::of_file(name);
        Self {
            log: FileLog { name: name.to_owned(), output, ..FileLog::default() },
            options,
            follows_blank: true,
            pasted: PastedText::of_file(name),
            ..Self::default()
        }
    }

    fn take(&mut self, mut line: Line) {
        let mut hash = self.hash(&line);
        let (mut recognised, mut message) = self.recognise(hash, &line);
        let is_tool_step = self.log.output.take(&line.text, recognised.kind);
        if is_tool_step && recognised.kind.is_none() {
            return;
        }
        if line.level.is_none() && !is_tool_step {
            self.take_other(&line, recognised.program.is_some());
        }
        let is_prose = !line.is_logged() && recognised.program.is_none() && self.other_bytes <= MAX_OTHER_BYTES;
        if let Some(text) = is_prose.then(|| quoted_message(&line.text)).flatten() {
            line.text = text;
            hash = self.hash(&line);
            (recognised, message) = self.recognise(hash, &line);
        }
        if !line.is_logged() && recognised.kind.is_none() {
            let is_unknown = self.pasted.is_unknown(line.number, &line.text);
            return self.count_unknown(line.number, usize::from(is_unknown), false);
        }
        self.log.has_understood_line |=
            recognised.program.is_some() || recognised.kind.is_some_and(|kind| kind.class == EventClass::Failure);
        self.log.has_server_line |=
            line.time.is_some() && matches!(line.program, Some(Program::Patroni | Program::Postgres));
        // The kernel and the programs that print into Patroni's output write no level.
        let needs_no_level = line.program == Some(Program::Kernel) || self.log.output.is_named && line.is_logged();
        self.log.has_messages |= line.level.is_some() || recognised.program.is_some() || needs_no_level;
        self.follows_blank = false;
        if let Some((first, count)) = self.pasted.take_message(&line.text, line.is_logged()) {
            self.count_unknown(first, count, false);
        }
        self.log.last_logged_line = line.number;
        self.log.logged_lines += usize::from(line.is_logged());
        let mut stream = self.stream(&line.host);
        let reading = self.log.clocks.read(&line, stream);
        if line.time.is_some() && !reading.goes_back {
            self.log.streams[stream].open.undated.close(reading, &mut self.log.runs);
        }
        if reading.goes_back {
            stream = self.begin_stream(line.host.clone());
            self.log.clocks.read(&line, stream);
        }
        stream = self.name_writer(stream, &recognised);
        self.count_logged(&line, &recognised);
        self.count_unknown(line.number + 1, line.guessed_lines, false);
        let Stream { last_known, end, has_other_format, .. } = &mut self.log.streams[stream];
        (*end, *has_other_format) = (reading, *has_other_format || !line.has_patroni_format);
        if recognised.program == Some(Program::Patroni) {
            *last_known = reading.time;
        }
        let Some(mut kind) = recognised.kind.or_else(|| Kind::of_unknown(&line)) else {
            return;
        };
        let side = reading.time.map_or(Side::Before, |time| self.options.side(time));
        let exact = line
            .time
            .filter(|time| time.has_fraction())
            .map(|time| (hash ^ u64::from(line.pid.unwrap_or(0)), time.micros()));
        let is_copy = std::mem::replace(&mut self.log.streams[stream].last_line, exact) == exact && exact.is_some();
        if side == Side::FarAfter || is_copy {
            return;
        }
        if kind.id == Some("postgres.end_of_wal") && self.log.streams[stream].end_of_wal.replace(hash) == Some(hash) {
            kind.key = SAME_END_OF_WAL;
        }
        self.note(&line, kind, stream, &reading, message.as_ref());
        let is_undated = line.time.is_none() && reading.time.is_some() && !self.log.streams[stream].has_patroni;
        let occurrence = Occurrence { kind, time: reading.time, is_undated, clock: reading.clock, side };
        if kind.key == SLOW_STATEMENT {
            self.log.streams[stream].open.close_before_longer_statement(&line, &self.log.runs);
        }
        if let Some(new) = self.log.streams[stream].open.fold(occurrence, &mut self.log.runs) {
            let message = message.or_else(|| KnownMessage::of_line(&line));
            self.add_run(line, message, occurrence, new, stream);
        }
    }

    /// Counts a logged line that is not understood. An unknown error is reported as such.
    fn count_logged(&mut self, line: &Line, recognised: &Recognised) {
        let class = recognised.kind.map(|it| it.class);
        if recognised.program == Some(Program::Patroni) && class != Some(EventClass::Routine) {
            self.is_in_step = class != Some(EventClass::State);
        }
        let is_unknown = recognised.program.is_none() && class.is_none_or(|it| it == EventClass::Notice);
        if recognised.is_incomplete || is_unknown && can_be_of_cluster(line) {
            self.count_unknown(line.number, 1, line.level.is_some());
        }
    }

    fn count_unknown(&mut self, first: usize, count: usize, has_level: bool) {
        if 0 < count {
            self.log.unknown_lines.get_or_insert((first, 0)).1 += count;
            self.log.has_stray_lines |= has_level || !self.is_in_step;
        }
    }

    fn hash(&self, line: &Line) -> u64 {
        let Line { text, details, exceptions, level, has_statement, .. } = line;
        let others = (!details.is_empty() || !exceptions.is_empty()).then_some((details, exceptions));
        self.hasher.hash_one((text, others, Writer::of(line), level, has_statement))
    }

    /// Most lines of a long log have been there before, and are not matched again.
    fn recognise(&mut self, hash: u64, line: &Line) -> (Recognised, Option<KnownMessage>) {
        let shape = (line.program == Some(Program::Postgres)).then(|| {
            self.shape.clear();
            self.shape.extend(line.text.bytes().map(|byte| if byte.is_ascii_digit() { b'0' } else { byte }));
            self.hasher.hash_one((&self.shape, line.level))
        });
        if let Some(known) = shape.into_iter().chain([hash]).find_map(|key| self.remembered.get(&key)) {
            return (known.clone(), None);
        }
        let message = KnownMessage::of_line(line);
        let is_cut = message.as_ref().is_some_and(KnownMessage::is_cut);
        let own_name =
            message.as_ref().and_then(|it| it.field("self")).filter(|name| (1..=MAX_NAME_BYTES).contains(&name.len()));
        let recognised = Recognised {
            kind: if is_cut { Some(Kind::UNREADABLE) } else { Kind::of(line, message.as_ref()) },
            is_incomplete: is_cut || message.as_ref().is_some_and(KnownMessage::has_text_after_end),
            own_name: own_name.map(SmolStr::from),
            program: message.as_ref().map(|it| it.entry.program),
        };
        if self.remembered.len() == MAX_REMEMBERED {
            self.remembered.clear();
        }
        // A routine message is the same with other numbers, unless its wording has one.
        let is_routine = message.as_ref().is_some_and(|it| {
            it.definition().is_some_and(|it| matches!(it.class, EventClass::Routine | EventClass::Client))
                && !it.entry.wording.source.contains(|letter: char| letter.is_ascii_digit())
                && followed_timeline(it).is_none()
        });
        self.remembered.insert(shape.filter(|_| is_routine).unwrap_or(hash), recognised.clone());
        (recognised, message)
    }

    /// Keeps a line without a level for the readers of sessions and tables, and begins a new section at prose.
    fn take_other(&mut self, line: &Line, is_known: bool) {
        let text = line.text.trim();
        // The command that printed a log can name its member, and does not make it a ticket.
        if line.number == 1 && prints_file(text) {
            self.heading = Some(cut(text));
            return;
        }
        let is_ansible = line.host.is_some() && text.contains("rc=") && text.ends_with(">>");
        if !line.is_logged()
            && !is_known
            && !text.is_empty()
            && !is_ellipsis(text)
            && (self.follows_blank || is_marked(text) || is_ansible)
        {
            self.log.has_prose |= !self.log.output.is_printed_sentence(text);
            // A fence directly after a heading keeps it.
            if !text.starts_with('`') || !self.current.is_empty() {
                self.heading = (!text.starts_with('`')).then(|| cut(text));
            }
            self.section += usize::from(!self.current.is_empty());
            self.current.drain().for_each(|(_, stream)| self.log.streams[stream].open.close_all());
            self.last_stream = None;
        }
        self.follows_blank = text.is_empty();
        // A long log has many lines of other programs, and patronictl puts the time before some of its answers.
        let is_of_service = line.is_logged() && (line.host.is_some() || line.program.is_some() || !self.log.has_prose);
        if text.is_empty() || is_of_service || is_known && !self.log.has_prose && 0 < self.log.logged_lines {
            return;
        }
        self.other_bytes += line.text.len() + size_of::<(usize, String)>();
        if self.other_bytes <= MAX_OTHER_BYTES {
            self.log.other_lines.push((line.number, line.text.clone()));
        } else {
            self.log.has_more_other_lines |= self.log.has_prose;
        }
    }

    fn stream(&mut self, host: &Option<Host>) -> usize {
        let last = self.last_stream.filter(|last| self.log.streams[*last].host == *host);
        let stream =
            last.or_else(|| self.current.get(host).copied()).unwrap_or_else(|| self.begin_stream(host.clone()));
        *self.last_stream.insert(stream)
    }

    fn begin_stream(&mut self, host: Option<Host>) -> usize {
        let streams = &mut self.log.streams;
        if MAX_STREAMS < streams.len() {
            return MAX_STREAMS;
        }
        let is_mixed = streams.len() == MAX_STREAMS;
        let host = host.filter(|_| !is_mixed);
        if let Some(former) = self.current.insert(host.clone(), streams.len()) {
            streams[former].open.close_all();
        }
        streams.push(Stream {
            host,
            section: self.section,
            heading: self.heading.clone(),
            is_mixed,
            ..Stream::default()
        });
        *self.last_stream.insert(streams.len() - 1)
    }

    /// Notes the name that Patroni gives itself. Another name begins another stream, which is returned.
    fn name_writer(&mut self, index: usize, recognised: &Recognised) -> usize {
        let stream = &mut self.log.streams[index];
        stream.has_patroni |= recognised.program == Some(Program::Patroni);
        let Some(name) = &recognised.own_name else { return index };
        if stream.own_name.get_or_insert_with(|| name.clone()) == name || stream.is_mixed {
            return index;
        }
        let (host, writer_changes) = (stream.host.clone(), stream.writer_changes + 1);
        let next = self.begin_stream(host.clone());
        let stream = &mut self.log.streams[next];
        (stream.own_name, stream.writer_changes, stream.has_patroni) = (Some(name.clone()), writer_changes, true);
        if MAX_WRITER_CHANGES <= writer_changes {
            let of_section = self.log.streams.iter_mut().rev().take_while(|it| it.section == self.section).take(100);
            of_section.filter(|it| it.host == host).for_each(|it| it.is_mixed = true);
        }
        next
    }

    /// What programs have printed into Patroni's output is no question of a user.
    fn drop_printed_sentences(&mut self) {
        if self.log.is_only_log() {
            self.log.other_lines.retain(|(_, line)| !self.log.output.is_printed_sentence(line));
        }
    }

    /// A log without lines still belongs to a member. It can hold a remark instead, such as journalctl's `-- No entries --`.
    fn keep_empty_log(&mut self) {
        let FileLog { name, streams, other_lines, .. } = &self.log;
        let is_remark = name.contains(".log") || name.ends_with(".txt") && other_lines.len() <= MAX_REMARKS;
        if streams.is_empty() && (other_lines.is_empty() || is_remark) {
            let has_other_format = MAX_REMARKS < other_lines.len();
            self.log.streams.push(Stream { has_other_format, ..Stream::default() });
        }
    }

    /// Notes what folding would lose of a repetition.
    fn note(&mut self, line: &Line, kind: Kind, stream: usize, reading: &Reading, message: Option<&KnownMessage>) {
        let postmaster = match kind.id {
            Some("patroni.member_answered") => return self.log.answers.take(line, reading, stream),
            Some("patroni.postmaster_started") => message.and_then(|it| it.field("pid")?.parse().ok()),
            Some("postgres.starting" | "postgres.listening" | "postgres.ready" | "postgres.ready_read_only") => {
                line.pid
            }
            _ => None,
        };
        let postmasters = &mut self.log.streams[stream].postmasters;
        postmasters.extend(postmaster.filter(|_| postmasters.len() < MAX_PIDS));
    }

    fn add_run(
        &mut self,
        mut line: Line,
        mut message: Option<KnownMessage>,
        occurrence: Occurrence,
        NewRun { first, count }: NewRun,
        stream: usize,
    ) {
        let Occurrence { kind, time, clock, .. } = occurrence;
        // An unknown failure stays readable, although it can be a DETAIL without its message.
        let may_be_of_client = line.has_statement || may_be_raised_in_terse_log(&line);
        if (message.is_some() || may_be_of_client || matches!(kind.class, EventClass::Client | EventClass::Routine))
            && application::mask(&mut line, message.as_ref())
        {
            message = message.and_then(|_| KnownMessage::of_line(&line));
        }
        if 16 << 10 < line.text.len() || message.is_none() {
            line.text = cut(&line.text);
            message = message.and_then(|_| KnownMessage::of_line(&line));
        }
        if message.is_some() {
            line.text = String::new();
        }
        line.details.iter_mut().chain(&mut line.exceptions).for_each(|text| *text = cut(text));
        // The details of an application's error quote its data.
        line.details.retain(|_| kind.class != EventClass::Client);
        let run = Run { message, until: time, count, ..Run::new(line, kind, stream, first, clock) };
        self.runs_bytes += run.bytes();
        self.log.runs.push(run);
        if occurrence.is_undated {
            self.log.streams[stream].open.undated.add(self.log.runs.len() - 1, &mut self.log.runs);
        }
        if MAX_RUNS_BYTES < self.runs_bytes {
            self.log.dropped += folding::drop_oldest(&mut self.log.runs);
            self.log.streams.iter_mut().for_each(|stream| stream.open.close_all());
            self.runs_bytes = self.log.runs.iter().map(Run::bytes).sum();
        }
    }
}

/// Whether an unknown line can be a message of Patroni or PostgreSQL.
fn can_be_of_cluster(line: &Line) -> bool {
    let is_of_other_process =
        line.process.as_deref().is_some_and(|it| !it.contains("patroni") && !it.starts_with("python"));
    match line.level {
        Some(LogLevel::Debug) => false,
        // Patroni logs the traceback of a failed request without a message.
        Some(_) if line.text.is_empty() && !line.exceptions.is_empty() => false,
        None if line.supplement.is_some() || line.text.is_empty() && line.host.is_some() => false,
        _ => {
            line.program == Some(Program::Postgres)
                || line.program.is_none_or(|it| it == Program::Patroni) && !is_of_other_process
        }
    }
}

/// The message of a failure or an obstacle that a sentence quotes whole. A person may have begun it with a capital letter.
fn quoted_message(sentence: &str) -> Option<String> {
    let is_trouble = |text: &String| {
        KnownMessage::find(text, Writer::Anybody).is_some_and(|message| {
            let class = message.definition().map(|definition| definition.class);
            matches!(class, Some(EventClass::Failure | EventClass::Notice))
                && message.entry.program != Program::Patronictl
        })
    };
    let spellings = |text: &str| {
        let first = text.ceil_char_boundary(1);
        [text.to_owned(), text[..first].to_lowercase() + &text[first..]]
    };
    let is_sentence = sentence.starts_with(|first: char| !" \t{[|-".contains(first)) && !sentence.contains("\": ");
    is_sentence.then(|| unknown_lines::quotations(sentence).flat_map(spellings).find(is_trouble))?
}
