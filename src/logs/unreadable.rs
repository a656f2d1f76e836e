//! Finds the unknown lines in Patroni's log that can be damaged lines of Patroni itself.
//!
//! Scripts and libraries write into the same log. Their output comes between loops that are on time, or with a step such as a start.
//! Unknown lines anywhere else can hide a failure, whatever they look like. So can those in Patroni's own format during a step.

use crate::logs::clocks::reading::Reading;
use crate::logs::message::catalogue::EventClass;
use crate::logs::run::{Kind, Run, is_overdue};
use crate::logs::timeline::Place;
use crate::parse::log::{Line, LogLevel, Program, Stamp};
use crate::parse::secrets::prose;

/// So many stretches of one log are kept.
const MAX_STRETCHES: usize = 64;

/// The length of the time and the level in Patroni's default format.
const HEAD_BYTES: usize = 30;

/// Where unknown lines stand among the known ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Position {
    Start = 1,
    Middle,
    End,
    /// Between a healthy loop and a step. A script can have written them, so they only leave open whether Patroni was silent.
    BeforeStep,
    /// One line at the end. A power loss leaves such a line of NUL bytes, so it does not show that Patroni went on.
    LastLine,
}

/// Unknown lines, and the time in which they can hide something.
#[derive(Clone, Debug)]
pub(crate) struct UnreadableStretch {
    pub first: Place,
    pub member: Option<String>,
    pub position: Position,
    pub span: Option<(Stamp, Stamp)>,
}

/// What a line is for this purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Legibility {
    HealthyLoop,
    /// Patroni does something for which it can run a callback.
    Step,
    Routine,
    /// An unknown line with a level, in Patroni's default format or without a time.
    UnknownMessage,
    /// An unknown line with any other head. It can be Patroni's if `log.format` is set.
    UnknownFormat,
    /// An unknown line without a level.
    UnknownText,
    /// The same, but it begins with a time such as Patroni writes.
    DamagedHead,
    /// PostgreSQL has no loops by which to judge its unknown lines, so they are only counted.
    UnknownOfPostgres,
    Irrelevant,
}

/// Some unknown lines of one kind.
#[derive(Clone, Copy, Debug)]
struct Lines {
    number: usize,
    from: Reading,
    until: Option<Stamp>,
    /// Whether it is one line that the start or the end of a copy can have cut.
    can_be_cut: bool,
}

/// What was logged since the last healthy loop.
#[derive(Clone, Copy, Debug, Default)]
struct Pending {
    messages: Option<Lines>,
    formats: Option<Lines>,
    texts: Option<Lines>,
    /// Those of the above that look like Patroni's own lines. No step accounts for them.
    look_alikes: Option<Lines>,
    has_step: bool,
    has_routine: bool,
}

/// Follows the lines of one host in one file.
#[derive(Clone, Debug, Default)]
pub(super) struct Tracker {
    /// The stream of Patroni's last line.
    stream: Option<usize>,
    has_default_format: bool,
    last_loop: Option<Reading>,
    last_result: String,
    /// Whether an unknown line has the head that the result of a loop has.
    has_unknown_result: bool,
    pending: Pending,
    /// The unknown messages since the last known one.
    in_a_row: Option<Lines>,
    /// The time of the last known line, and the first unknown line of any kind after it.
    last_known: Reading,
    next_unknown: Option<usize>,
    /// The number of the last unknown line.
    last_unknown: usize,
    found: Vec<(Position, usize, Lines)>,
}

impl Legibility {
    pub(super) fn of_known(kind: Option<Kind>) -> Self {
        match kind.map(|it| (it.class, it.id)) {
            None | Some((_, Some("patroni.lock_owner" | "patroni.no_lock"))) => Self::Irrelevant,
            Some((EventClass::State, _)) => Self::HealthyLoop,
            Some((EventClass::Routine, _)) => Self::Routine,
            Some(_) => Self::Step,
        }
    }

    pub(super) fn of_unknown(line: &Line) -> Self {
        let is_of_other_process =
            line.process.as_deref().is_some_and(|name| !name.contains("patroni") && !name.starts_with("python"));
        let has_patroni_form = |time: Stamp| time.has_fraction() && time.offset_seconds().is_none();
        match line.level {
            Some(LogLevel::Debug) => Self::Irrelevant,
            // Patroni logs the traceback of a failed request without a message.
            Some(_) if line.text.is_empty() && !line.exceptions.is_empty() => Self::Irrelevant,
            None if line.supplement.is_some() || line.text.is_empty() && line.host.is_some() => Self::Irrelevant,
            _ if line.program == Some(Program::Postgres) => Self::UnknownOfPostgres,
            _ if line.program.is_some_and(|it| it != Program::Patroni) || is_of_other_process => Self::Irrelevant,
            Some(_) if line.has_patroni_format || line.time.is_none() => Self::UnknownMessage,
            Some(_) => Self::UnknownFormat,
            None if line.time.is_some_and(has_patroni_form) && line.host.is_none() => Self::DamagedHead,
            None => Self::UnknownText,
        }
    }
}

impl Tracker {
    /// Takes a known line of Patroni.
    pub(super) fn take_known(&mut self, legibility: Legibility, line: &Line, stream: usize, now: Reading) {
        self.stream = Some(stream);
        match legibility {
            Legibility::HealthyLoop => {
                self.last_result.clone_from(&line.text);
                self.has_default_format = line.has_patroni_format;
                // In a log without times, any message can be Patroni's.
                let without_times = self.pending.messages.filter(|_| now.time.is_none());
                match (self.take_suspects().or(without_times), self.last_loop.replace(now).filter(|_| !now.goes_back)) {
                    (Some(lines), Some(from)) => self.add(Position::Middle, Lines { from, until: now.time, ..lines }),
                    (Some(lines), None) if !lines.can_be_cut => {
                        let from = if lines.from.time.is_some() { lines.from } else { now };
                        self.add(Position::Start, Lines { from, until: now.time, ..lines });
                    }
                    (None, Some(_)) => self.end_step(now),
                    _ => {}
                }
            }
            Legibility::Step | Legibility::Routine => {
                self.begin_step(line, now);
                self.pending.has_step |= legibility == Legibility::Step;
                self.pending.has_routine |= legibility == Legibility::Routine;
            }
            _ => return,
        }
        (self.last_known, self.next_unknown) = (now, None);
        self.end_row();
    }

    /// A line without a time has that of the line before it.
    pub(super) fn take_unknown(&mut self, legibility: Legibility, line: &Line, now: Reading) {
        let can_be_cut = match (self.last_loop, line.level) {
            (None, level) => level.is_none(),
            (Some(_), None) => line.text.len() < HEAD_BYTES,
            (Some(_), Some(_)) => self.last_result.starts_with(&line.text) && self.last_result != line.text,
        };
        self.has_unknown_result |=
            legibility == Legibility::UnknownMessage && line.has_patroni_format && line.level == Some(LogLevel::Info);
        let extend = |known: &mut Option<Lines>| {
            let first = Lines { number: line.number, from: now, until: now.time, can_be_cut };
            *known = Some(known.map_or(first, |it| Lines { until: now.time, can_be_cut: false, ..it }));
        };
        match legibility {
            Legibility::UnknownMessage => [&mut self.pending.messages, &mut self.in_a_row].into_iter().for_each(extend),
            Legibility::UnknownFormat => extend(&mut self.pending.formats),
            Legibility::UnknownText | Legibility::DamagedHead => extend(&mut self.pending.texts),
            _ => return,
        }
        if legibility == Legibility::DamagedHead || legibility == Legibility::UnknownMessage && line.has_patroni_format
        {
            extend(&mut self.pending.look_alikes);
        }
        self.last_unknown = line.number;
        if legibility != Legibility::UnknownFormat || !self.has_default_format {
            self.next_unknown.get_or_insert(line.number);
        }
    }

    /// Whether Patroni has done something since its last healthy loop.
    pub(super) fn is_in_step(&self) -> bool {
        self.pending.has_step
    }

    /// Notes that Patroni writes into this stream, although its line cannot be read.
    pub(super) fn set_stream(&mut self, stream: usize) {
        self.stream = Some(stream);
    }

    /// A run for each stretch. It counts no line, and gets its member and its corrected time like all others.
    pub(super) fn into_markers(mut self) -> impl Iterator<Item = Run> {
        // No later loop shows that the last step went well.
        let texts = self.pending.texts.filter(|_| self.next_unknown.is_some());
        let last_messages = match self.last_loop {
            Some(_) => self.pending.messages.or(texts),
            None => self.in_a_row.filter(|_| self.has_unknown_result),
        };
        if let Some(lines) = self.take_suspects().or(last_messages).filter(|it| !it.can_be_cut) {
            self.add(if lines.number == self.last_unknown { Position::LastLine } else { Position::End }, lines);
        }
        self.end_row();
        self.found.into_iter().map(|(position, stream, lines)| Run {
            line: Line { number: lines.number, ..Line::default() },
            until: lines.until.filter(|_| lines.from.time.is_some()),
            ..Run::marker(position as u64, stream, lines.from)
        })
    }

    /// The unknown lines since the last healthy loop that nothing accounts for.
    fn take_suspects(&mut self) -> Option<Lines> {
        let Pending { messages, formats, texts, look_alikes, has_step, has_routine } =
            std::mem::take(&mut self.pending);
        // The scripts of a container write before Patroni's first line.
        let is_start = has_routine && self.last_loop.is_none();
        let others = formats.filter(|_| !self.has_default_format).or(texts).filter(|_| !is_start);
        messages
            .into_iter()
            .chain(others)
            .filter(|_| !has_step)
            .chain(look_alikes)
            .min_by_key(|it| (it.can_be_cut, it.number))
    }

    fn begin_step(&mut self, line: &Line, now: Reading) {
        let is_late = self.last_loop.is_some() && !self.pending.has_step && is_overdue(self.last_known.time, now.time);
        // One line is too few for the loops that are missing.
        if let Some(number) = self.next_unknown.filter(|number| is_late && number + 1 < line.number) {
            self.add(Position::BeforeStep, Lines { number, from: self.last_known, until: now.time, can_be_cut: false });
        }
    }

    /// A step accounts for the unknown lines after it only until the next loop is due.
    fn end_step(&mut self, now: Reading) {
        if let Some(number) = self.next_unknown.filter(|_| now.time.is_some()) {
            self.add(Position::Middle, Lines { number, from: self.last_known, until: now.time, can_be_cut: false });
        }
    }

    /// Even during a step, Patroni logs a known line in each loop.
    fn end_row(&mut self) {
        if let Some(row) = self.in_a_row.take().filter(|it| it.micros() > Some(0)) {
            self.add(Position::Middle, row);
        }
    }

    fn add(&mut self, position: Position, lines: Lines) {
        if self.found.len() == MAX_STRETCHES {
            let older = self.found[..MAX_STRETCHES / 2].iter().enumerate().skip(1);
            let shortest = older.min_by_key(|(_, (.., lines))| lines.micros()).map_or(0, |(index, _)| index);
            self.found.remove(shortest);
        }
        self.found.extend(self.stream.map(|stream| (position, stream, lines)));
    }
}

impl Lines {
    fn micros(&self) -> Option<i64> {
        Some(self.until?.micros() - self.from.time?.micros())
    }
}

impl UnreadableStretch {
    pub(crate) fn is_at_end(&self) -> bool {
        matches!(self.position, Position::End | Position::LastLine)
    }

    /// Whether these can be lines that a member logged at this time.
    pub(crate) fn covers(&self, member: &str, micros: i64) -> bool {
        self.member.as_deref() == Some(member)
            && self.span.is_some_and(|(from, until)| (from.micros()..until.micros()).contains(&micros))
    }

    /// Reads a marker, as far as it lies before `end`.
    pub(super) fn of(run: &Run, end: Option<Stamp>) -> Option<Self> {
        let mut positions =
            [Position::Start, Position::Middle, Position::End, Position::BeforeStep, Position::LastLine].into_iter();
        let position = positions.find(|it| run.is_marker(*it as u64))?;
        let is_later = |time: &Stamp| end.is_some_and(|end| end.micros() < time.micros());
        (!run.time.as_ref().is_some_and(is_later)).then(|| Self {
            first: run.place(),
            member: run.member.as_deref().map(prose::mask_named),
            position,
            span: run.time.zip(run.until.filter(|it| !is_later(it)).or(end)),
        })
    }
}
