//! A prediction for people: the answer first, then why, then what to do.

use std::io::{self, Write};

use unicode_width::UnicodeWidthStr;

use crate::decision::losses::Losses;
use crate::decision::prediction::evaluation::Outcome;
use crate::decision::prediction::trace::Trace;
use crate::decision::prediction::{Gate, GateReport, GateVerdict, LogLine, Prediction, Racer, Verdict};
use crate::input::source_map::one_line;
use crate::report::palette::Palette;
use crate::report::prediction::{BugRule, Report};
use crate::report::terminal::{Detail, Look, printable};
use crate::report::words::gate::{self as gate_words, Count};
use crate::report::words::{cluster, consequence, losses, prediction as words, simulation, ways};

/// Width of the report without a terminal, in columns.
const DEFAULT_WIDTH: usize = 110;
/// Where the texts of a section begin, in columns.
const SECTION_INDENT: usize = 18;
/// The reasons of so many racing members are shown.
const MAX_RACERS: usize = 20;
/// Width of the two numbers at the end of a line of a vote count.
const NUMBERS_WIDTH: usize = 13;

/// Writes a prediction as text.
///
/// # Errors
///
/// The writer fails.
pub fn write(report: &Report, look: Look, detail: Detail, out: &mut impl Write) -> io::Result<()> {
    let Report { prediction, bug, trace } = report;
    let width = look.width.unwrap_or(DEFAULT_WIDTH).clamp(60, 140);
    let mut report = Text { prediction, verbose: detail == Detail::Full, palette: look.palette, width, out };
    report.headline()?;
    if detail == Detail::Brief {
        return trace.iter().try_for_each(|trace| report.trace(trace));
    }
    report.dependencies()?;
    report.gates()?;
    report.consequences()?;
    report.counting()?;
    report.racers()?;
    report.known_bug(bug.as_ref())?;
    report.ways()?;
    trace.iter().try_for_each(|trace| report.trace(trace))?;
    report.evidence()
}

struct Text<'a, W> {
    prediction: &'a Prediction,
    verbose: bool,
    palette: Palette,
    width: usize,
    out: &'a mut W,
}

impl<W: Write> Text<'_, W> {
    fn trace(&mut self, trace: &Trace) -> io::Result<()> {
        let look = Look { palette: self.palette, width: Some(self.width) };
        writeln!(self.out, "\n  {} (seed {})", self.palette.bold("One possible course"), trace.seed)?;
        let width = trace.nodes.iter().map(|name| one_line(name).width()).max().unwrap_or(0).min(SECTION_INDENT);
        for moment in &trace.moments {
            let node = moment.node.map(|node| one_line(&trace.nodes[node])).unwrap_or_default();
            let first = format!("  {:>7.1} s  {node:width$}  ", moment.at as f64 / 1000.0);
            let text = simulation::happening(&moment.what, &trace.nodes).1;
            let text =
                if moment.node.is_none() { self.palette.bold(&one_line(&text)) } else { one_line(&text).into_owned() };
            write!(self.out, "{}", look.wrap(&first, &" ".repeat(width + 15), &text))?;
        }
        let end = if trace.comes_to_rest { "Then nothing changes" } else { "It does not come to rest" };
        write!(self.out, "{}", look.wrap("  ", "    ", &format!("{end}. Assumed: {}.", simulation::durations())))
    }

    fn headline(&mut self) -> io::Result<()> {
        let prediction = self.prediction;
        let is_crash = !prediction.question.is_request();
        let keeps_leader = matches!(prediction.evaluation.outcome(), Outcome::LeaderStays(_));
        let steps_down = matches!(prediction.evaluation.outcome(), Outcome::StepsDown(_));
        let word = match prediction.verdict {
            Verdict::Depends => self.palette.open("DEPENDS"),
            Verdict::Accepted if keeps_leader => self.palette.good("NO FAILOVER"),
            Verdict::Accepted if is_crash => self.palette.good("FAILOVER"),
            Verdict::Accepted => self.palette.good("ACCEPTED"),
            Verdict::Refused if steps_down => self.palette.bad("STEPS DOWN"),
            Verdict::Refused if is_crash => self.palette.bad("NO FAILOVER"),
            Verdict::Refused => self.palette.bad("REFUSED"),
        };
        let joint = if prediction.verdict == Verdict::Refused && !is_crash { ", " } else { ": " };
        let (subject, answer) = (consequence::subject(prediction), consequence::answer(prediction));
        let text = format!("{subject} (cluster {}){joint}{answer}", cluster(&prediction.scope));
        writeln!(self.out, "{word}  {}", one_line(&text))
    }

    fn dependencies(&mut self) -> io::Result<()> {
        for dependency in &self.prediction.depends_on {
            writeln!(self.out)?;
            self.section("Missing", &[words::missing(&dependency.missing)])?;
            for (value, outcome) in words::outcomes(dependency) {
                self.section("", &[format!("{value} → {outcome}")])?;
            }
            self.section("", &[format!("To find out: {}", words::how_to_tell(&dependency.missing))])?;
            if let Some(options) = words::how_to_state(&dependency.missing) {
                self.section("", &[format!("To state it: {options}")])?;
            }
        }
        Ok(())
    }

    fn gates(&mut self) -> io::Result<()> {
        let is_hopeless = self.prediction.depends_on.iter().any(|dependency| dependency.outcomes.is_empty());
        if !self.prediction.question.is_request() || is_hopeless {
            return Ok(());
        }
        writeln!(self.out)?;
        if self.prediction.verdict == Verdict::Depends {
            writeln!(self.out, "  With the facts in the input:")?;
        }
        let rows: Vec<[String; 4]> = self.prediction.evaluation.gates.iter().map(row).collect();
        let width = |column: usize, title: &str| {
            rows.iter().map(|row| row[column].width()).max().unwrap_or(0).max(title.width())
        };
        let widths = [width(0, "gate"), width(1, "judged on"), width(2, "verdict")];
        let heading = format!(
            "  {:<a$}   {:<b$}   {:<c$}   because",
            "gate",
            "judged on",
            "verdict",
            a = widths[0],
            b = widths[1],
            c = widths[2]
        );
        writeln!(self.out, "{}", self.palette.faint(&heading))?;
        let indent = 2 + widths.iter().sum::<usize>() + 9;
        for (row, report) in rows.iter().zip(&self.prediction.evaluation.gates) {
            let verdict = match (report.verdict, report.reached) {
                (GateVerdict::Refuses, true) => self.palette.bad(&row[2]),
                (GateVerdict::Passes, true) => self.palette.good(&row[2]),
                _ => self.palette.faint(&row[2]),
            };
            let padding = " ".repeat(widths[2] - row[2].width());
            let mut lines = wrap(&row[3], self.width.saturating_sub(indent).max(24)).into_iter();
            let first = lines.next().unwrap_or_default();
            writeln!(
                self.out,
                "  {:<a$}   {:<b$}   {verdict}{padding}   {first}",
                row[0],
                row[1],
                a = widths[0],
                b = widths[1]
            )?;
            for line in lines {
                writeln!(self.out, "{}{line}", " ".repeat(indent))?;
            }
        }
        Ok(())
    }

    fn consequences(&mut self) -> io::Result<()> {
        if self.prediction.verdict == Verdict::Depends {
            return Ok(());
        }
        let what = consequence::consequences(self.prediction);
        if !what.is_empty() {
            writeln!(self.out)?;
            self.section("What happens", &what)?;
        }
        if let Some(Losses { commits, writes }) = &self.prediction.losses {
            self.section("Commits", &[losses::commits(commits)])?;
            self.section("Writes", &[losses::writes(writes)])?;
        }
        let gate = self.prediction.evaluation.gate;
        for report in self.prediction.evaluation.gates.iter().filter(|report| Some(report.gate) == gate) {
            self.log_lines(&report.log_lines())?;
        }
        if let Some(shutdown) = self.prediction.evaluation.reached_shutdown() {
            self.log_lines(&shutdown.log_lines())?;
        }
        for remark in &self.prediction.remarks {
            self.section("Note", &[words::remark(remark)])?;
        }
        Ok(())
    }

    fn log_lines(&mut self, lines: &[LogLine]) -> io::Result<()> {
        let mut nodes: Vec<&str> = lines.iter().map(|line| line.node.as_str()).collect();
        nodes.dedup();
        for node in nodes {
            let of_node: Vec<String> = lines
                .iter()
                .filter(|line| line.node == node)
                .map(|line| format!("{}: {}", line.level.name(), line.text))
                .collect();
            self.section(&format!("{node}'s log"), &of_node)?;
        }
        Ok(())
    }

    fn counting(&mut self) -> io::Result<()> {
        let is_shown = |report: &&GateReport| self.verbose || report.verdict == GateVerdict::Refuses && report.reached;
        let rounding = self.prediction.seen.lag_rounding_bytes();
        let counted =
            |report| Some((report, gate_words::counting(report, rounding))).filter(|(_, lines)| !lines.is_empty());
        let mut reports = self.prediction.evaluation.gates.iter().filter(is_shown);
        let Some((report, counting)) = reports.find_map(counted) else { return Ok(()) };
        let node = report.node.as_deref().unwrap_or("the leader");
        writeln!(self.out)?;
        let numbers = NUMBERS_WIDTH;
        let room = self.width.saturating_sub(SECTION_INDENT + numbers).max(24);
        let counted = counting.iter().filter(|line| line.total.is_some());
        let column = counted.map(|line| line.what.width()).max().unwrap_or(0).min(room);
        let mut lines = Vec::new();
        for (index, line) in counting.iter().enumerate() {
            let wide = if line.total.is_some() { column } else { room + numbers };
            let mut pieces = wrap(&line.what, wide);
            if let (Some(last), Some(numbers)) = (pieces.last_mut(), numbers_of(line, index + 1 == counting.len())) {
                let padding = " ".repeat(column.saturating_sub(last.width()));
                *last = format!("{last}{padding}{numbers}");
            }
            lines.extend(pieces);
        }
        self.block(&format!("How {node} counts"), &lines)
    }

    fn racers(&mut self) -> io::Result<()> {
        let is_crash = !self.prediction.question.is_request();
        let race_decides = self.prediction.evaluation.gate == Some(Gate::Race);
        if !(is_crash || race_decides || self.verbose) || !self.prediction.depends_on.is_empty() {
            return Ok(());
        }
        let racers: Vec<&Racer> = self.prediction.evaluation.gates.iter().flat_map(GateReport::racers).collect();
        if racers.is_empty() {
            return Ok(());
        }
        writeln!(self.out)?;
        let mut lines: Vec<String> = racers
            .iter()
            .take(MAX_RACERS)
            .map(|racer| {
                let verdict = if racer.takes_lock { "can take the leader key" } else { "does not take the leader key" };
                format!("{} ({}) {verdict}: {}", racer.node, racer.version, gate_words::racer(racer).join("; "))
            })
            .collect();
        if MAX_RACERS < racers.len() {
            lines.push(format!("{} more members: --format json lists them", racers.len() - MAX_RACERS));
        }
        self.section("The race", &lines)
    }

    fn known_bug(&mut self, rule: Option<&BugRule>) -> io::Result<()> {
        let Some((bug, BugRule { code, slug, title, reference })) = self.prediction.known_bug.as_ref().zip(rule) else {
            return Ok(());
        };
        writeln!(self.out)?;
        let text = format!("{code} {slug}: {}, fixed in {} ({reference})", words::affected(bug), bug.fixed_in);
        self.section("Known bug", &[text, title.clone()])
    }

    fn ways(&mut self) -> io::Result<()> {
        let ways = &self.prediction.ways;
        if ways.is_empty() {
            return Ok(());
        }
        writeln!(self.out)?;
        writeln!(self.out, "  {}", self.palette.bold("Ways out, each predicted on this snapshot"))?;
        for (index, way) in ways.iter().enumerate() {
            let text = format!("{}: {}", ways::what(way), ways::way(way));
            for (number, line) in wrap(&text, self.width.saturating_sub(7)).into_iter().enumerate() {
                let lead = if number == 0 { format!("    {}  ", index + 1) } else { " ".repeat(7) };
                writeln!(self.out, "{lead}{line}")?;
            }
            if let Some(command) = ways::command(&way.measure, &self.prediction.scope) {
                writeln!(self.out, "       {}", self.palette.faint(&printable(&command)))?;
            }
        }
        Ok(())
    }

    fn evidence(&mut self) -> io::Result<()> {
        writeln!(self.out)?;
        let seen = words::seen(&self.prediction.seen).join("; ");
        let assumptions = &self.prediction.assumptions;
        if assumptions.is_empty() && self.prediction.verdict != Verdict::Depends {
            return self.wrapped("  ", &format!("Seen: {seen}. Nothing had to be assumed."));
        }
        self.wrapped("  ", &format!("Seen: {seen}."))?;
        for assumption in assumptions {
            let otherwise = words::otherwise(assumption).map(|text| format!("; {text}")).unwrap_or_default();
            self.wrapped("  ", &format!("Assumed: {}{otherwise}.", words::assumption(assumption)))?;
        }
        Ok(())
    }

    /// A title at the left and texts at its right, broken into lines that fit.
    fn section(&mut self, title: &str, texts: &[String]) -> io::Result<()> {
        let width = self.width - SECTION_INDENT;
        let lines: Vec<String> = texts.iter().flat_map(|text| wrap(text, width)).collect();
        self.block(title, &lines)
    }

    /// A title at the left and lines at its right as they are.
    fn block(&mut self, title: &str, lines: &[String]) -> io::Result<()> {
        const COLUMN: usize = SECTION_INDENT - 2;
        let mut title = printable(title).into_owned();
        if COLUMN < title.width() + 1 {
            writeln!(self.out, "  {}", self.palette.bold(&title))?;
            title = String::new();
        }
        for line in lines {
            let padding = " ".repeat(COLUMN - title.width());
            writeln!(self.out, "  {}{padding}{line}", self.palette.bold(&title))?;
            title.clear();
        }
        Ok(())
    }

    fn wrapped(&mut self, indent: &str, text: &str) -> io::Result<()> {
        for (index, line) in wrap(text, self.width - indent.len() - 2).into_iter().enumerate() {
            let hanging = if index == 0 { "" } else { "  " };
            writeln!(self.out, "{indent}{hanging}{line}")?;
        }
        Ok(())
    }
}

/// The most columns for the names of nodes.
const MAX_NAMES_WIDTH: usize = 50;

fn row(report: &GateReport) -> [String; 4] {
    let judged_on = match (&report.node, report.gate) {
        (_, Gate::Ctl) => format!("patronictl {}", report.version),
        (Some(node), _) => format!("{node}, Patroni {}", report.version),
        (None, Gate::Race) => {
            let racers = report.racers();
            let names = racers.iter().map(|racer| racer.node.as_str()).collect::<Vec<_>>().join(", ");
            if names.width() <= MAX_NAMES_WIDTH { names } else { format!("{} members", racers.len()) }
        }
        (None, _) => "–".to_owned(),
    };
    let judged_on = match judged_on.char_indices().nth(MAX_NAMES_WIDTH) {
        Some((end, _)) => format!("{}…", &judged_on[..end]),
        None => judged_on,
    };
    let verdict = match (report.verdict, report.reached) {
        (GateVerdict::NotApplicable, _) => "–",
        (GateVerdict::Bypassed, _) => "bypassed",
        (_, false) if report.gate == Gate::Race => "–",
        (GateVerdict::Passes, _) => "passes",
        (GateVerdict::Refuses, _) => "refuses",
    };
    let why = gate_words::because(report);
    let because = match (report.reached, report.gate) {
        (false, Gate::Race) => format!("not reached; if the leader key were free: {why}"),
        (false, Gate::Ctl) => format!("not on this path; on its own: {why}"),
        (false, _) => format!("not reached; on its own: {why}"),
        (true, _) => why,
    };
    [report.gate.name().to_owned(), printable(&judged_on).into_owned(), verdict.to_owned(), because]
}

/// What a line of a count adds, and the total after it; of the last line, what is needed.
fn numbers_of(line: &Count, is_last: bool) -> Option<String> {
    let total = line.total?;
    Some(match line.adds.filter(|_| !is_last) {
        Some(adds) => format!("  {:>3}  →  {total:>3}", format!("{adds:+}")),
        None => format!("  {:>3}     {total:>3}", ""),
    })
}

/// Breaks a text at blanks into lines of at most `width` columns.
fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in printable(text).split([' ', '\n']) {
        match lines.last_mut() {
            Some(line) if line.width() + 1 + word.width() <= width => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}
