//! A prediction for people: the answer first, then why, then what to do.

use unicode_width::UnicodeWidthStr;

use crate::decision::losses::Losses;
use crate::decision::prediction::evaluation::Outcome;
use crate::decision::prediction::seen::Seen;
use crate::decision::prediction::{Gate, GateReport, GateVerdict, LogLine, Prediction, Racer, Verdict};
use crate::input::source_map::one_line;
use crate::report::document::{Block, Cell, Document, Role, Term};
use crate::report::palette::Tone;
use crate::report::prediction::{BugRule, Report, trace};
use crate::report::terminal::Detail;
use crate::report::voided::add_warnings;
use crate::report::words::gate as gate_words;
use crate::report::words::{cluster, consequence, coverage, losses, prediction as words, ways};

/// The reasons of so many racing members are shown.
const MAX_RACERS: usize = 20;

/// The prediction for people.
pub fn document(report: &Report, detail: Detail) -> Document<'static> {
    let Report { prediction, bug, trace } = report;
    let mut report = Text { prediction, verbose: detail == Detail::Full, out: Document::default() };
    report.headline();
    if detail == Detail::Brief {
        trace.iter().for_each(|it| trace::add(it, &mut report.out));
        return report.out;
    }
    add_warnings(&prediction.voided, &mut report.out);
    report.dependencies();
    report.gates();
    report.consequences();
    report.counting();
    report.racers();
    report.known_bug(bug.as_ref());
    report.ways();
    trace.iter().for_each(|it| trace::add(it, &mut report.out));
    report.evidence();
    report.out
}

struct Text<'a> {
    prediction: &'a Prediction,
    verbose: bool,
    out: Document<'static>,
}

impl Text<'_> {
    fn headline(&mut self) {
        let prediction = self.prediction;
        let is_crash = !prediction.question.is_request();
        let keeps_leader = matches!(prediction.evaluation.outcome(), Outcome::LeaderStays(_));
        let steps_down = matches!(prediction.evaluation.outcome(), Outcome::StepsDown(_));
        let word = match prediction.verdict {
            Verdict::Depends => Tone::Open.of("DEPENDS"),
            Verdict::Accepted if prediction.objection().is_some() => Tone::Bad.of("UNSAFE"),
            Verdict::Accepted if keeps_leader => Tone::Good.of("NO FAILOVER"),
            Verdict::Accepted if is_crash => Tone::Good.of("FAILOVER"),
            Verdict::Accepted => Tone::Good.of("ACCEPTED"),
            Verdict::Refused if steps_down => Tone::Bad.of("STEPS DOWN"),
            Verdict::Refused if is_crash => Tone::Bad.of("NO FAILOVER"),
            Verdict::Refused => Tone::Bad.of("REFUSED"),
        };
        let joint = if prediction.verdict == Verdict::Refused && !is_crash { ", " } else { ": " };
        let (subject, answer) = (consequence::subject(prediction), consequence::answer(prediction));
        let objection = prediction.objection().map(|it| format!(", but {}", coverage::finding(it)));
        let hang = objection.is_some().then_some(2);
        let text = format!(
            "{subject} (cluster {}){joint}{answer}{}",
            cluster(&prediction.scope),
            objection.unwrap_or_default()
        );
        self.out.line(Role::Verdict, 0, [word, Cell::new("  ")], hang, &*one_line(&text));
    }

    fn dependencies(&mut self) {
        for dependency in &self.prediction.depends_on {
            self.out.gap();
            self.out.fields("Missing", &[words::missing(&dependency.missing)]);
            for (value, outcome) in words::outcomes(dependency) {
                self.out.fields("", &[format!("{value} → {outcome}")]);
            }
            self.out.fields("", &[format!("To find out: {}", words::how_to_tell(&dependency.missing))]);
            if let Some(options) = words::how_to_state(&dependency.missing) {
                self.out.fields("", &[format!("To state it: {options}")]);
            }
        }
    }

    fn gates(&mut self) {
        let is_hopeless = self.prediction.depends_on.iter().any(|dependency| dependency.outcomes.is_empty());
        if !self.prediction.question.is_request() || is_hopeless {
            return;
        }
        self.out.gap();
        if self.prediction.verdict == Verdict::Depends {
            self.out.paragraph(2, 2, "With the facts in the input:");
        }
        let rows = self.prediction.evaluation.gates.iter().map(|gate| row(gate, &self.prediction.seen));
        self.out.table(["gate", "judged on", "verdict", "because"], rows);
    }

    fn consequences(&mut self) {
        if self.prediction.verdict == Verdict::Depends {
            return;
        }
        let what = consequence::consequences(self.prediction);
        if !what.is_empty() {
            self.out.gap();
            self.out.fields("What happens", &what);
        }
        if let Some(Losses { commits, writes }) = &self.prediction.losses {
            self.out.fields("Commits", &[losses::commits(commits)]);
            self.out.fields("Writes", &[losses::writes(writes)]);
        }
        let gate = self.prediction.evaluation.gate;
        for report in self.prediction.evaluation.gates.iter().filter(|report| Some(report.gate) == gate) {
            self.log_lines(&report.log_lines());
        }
        if let Some(shutdown) = self.prediction.evaluation.reached_shutdown() {
            self.log_lines(&shutdown.log_lines());
        }
        for remark in &self.prediction.remarks {
            self.out.fields("Note", &[words::remark(remark)]);
        }
    }

    fn log_lines(&mut self, lines: &[LogLine]) {
        let mut nodes: Vec<&str> = lines.iter().map(|line| line.node.as_str()).collect();
        nodes.dedup();
        for node in nodes {
            let of_node: Vec<String> = lines
                .iter()
                .filter(|line| line.node == node)
                .map(|line| format!("{}: {}", line.level.name(), line.text))
                .collect();
            self.out.fields(&format!("{node}'s log"), &of_node);
        }
    }

    fn counting(&mut self) {
        let is_shown = |report: &&GateReport| self.verbose || report.verdict == GateVerdict::Refuses && report.reached;
        let rounding = self.prediction.seen.lag_rounding_bytes();
        let counted =
            |report| Some((report, gate_words::counting(report, rounding))).filter(|(_, lines)| !lines.is_empty());
        let mut reports = self.prediction.evaluation.gates.iter().filter(is_shown);
        let Some((report, counting)) = reports.find_map(counted) else { return };
        let node = report.node.as_deref().unwrap_or("the leader");
        self.out.gap();
        let mut terms: Vec<Term> =
            counting.into_iter().map(|it| Term { what: it.what, adds: it.adds, total: it.total }).collect();
        // The last line is what is needed.
        terms.last_mut().into_iter().for_each(|needed| needed.adds = None);
        self.out.push(Block::Sum(format!("How {node} counts"), terms));
    }

    fn racers(&mut self) {
        let is_crash = !self.prediction.question.is_request();
        let race_decides = self.prediction.evaluation.gate == Some(Gate::Race);
        if !(is_crash || race_decides || self.verbose) || !self.prediction.depends_on.is_empty() {
            return;
        }
        let racers: Vec<&Racer> = self.prediction.evaluation.gates.iter().flat_map(GateReport::racers).collect();
        if racers.is_empty() {
            return;
        }
        self.out.gap();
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
        self.out.fields("The race", &lines)
    }

    fn known_bug(&mut self, rule: Option<&BugRule>) {
        let Some((bug, BugRule { code, slug, title, reference })) = self.prediction.known_bug.as_ref().zip(rule) else {
            return;
        };
        self.out.gap();
        let text = format!("{code} {slug}: {}, fixed in {} ({reference})", words::affected(bug), bug.fixed_in);
        self.out.fields("Known bug", &[text, title.clone()])
    }

    fn ways(&mut self) {
        let ways = self.prediction.ways.iter().map(|way| {
            let command = ways::command(&way.measure, &self.prediction.scope, self.prediction.group);
            (format!("{}: {}", ways::what(way), ways::way(way)), command)
        });
        self.out.steps("Ways out, each predicted on this snapshot", ways);
    }

    fn evidence(&mut self) {
        self.out.gap();
        let seen = words::seen(&self.prediction.seen).join("; ");
        let assumptions = &self.prediction.assumptions;
        if assumptions.is_empty() && self.prediction.verdict != Verdict::Depends {
            return self.out.paragraph(2, 4, format!("Seen: {seen}. Nothing had to be assumed."));
        }
        self.out.paragraph(2, 4, format!("Seen: {seen}."));
        for assumption in assumptions {
            let otherwise = words::otherwise(assumption).map(|text| format!("; {text}")).unwrap_or_default();
            self.out.paragraph(2, 4, format!("Assumed: {}{otherwise}.", words::assumption(assumption)));
        }
    }
}

/// The most columns for the names of nodes.
const MAX_NAMES_WIDTH: usize = 50;

fn row(report: &GateReport, seen: &Seen) -> [Cell; 4] {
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
    let why = gate_words::because(report, seen);
    let because = match (report.reached, report.gate) {
        (false, Gate::Race) => format!("not reached; if the leader key were free: {why}"),
        (false, Gate::Ctl) => format!("not on this path; on its own: {why}"),
        (false, _) => format!("not reached; on its own: {why}"),
        (true, _) => why,
    };
    let tone = match (report.verdict, report.reached) {
        (GateVerdict::Refuses, true) => Tone::Bad,
        (GateVerdict::Passes, true) => Tone::Good,
        _ => Tone::Faint,
    };
    [Cell::new(report.gate.name()), Cell::new(judged_on), tone.of(verdict), Cell::new(because)]
}
