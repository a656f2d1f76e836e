//! A prediction for people: the answer first, then why, then what to do.

use std::sync::Arc;

use patrolint_answer::coverage::{unknowns, words};
use patrolint_answer::document::Document;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::names::cluster;
use patrolint_answer::phrase::sentence;
use patrolint_answer::prediction;
use patrolint_answer::prediction::{consequence, event, losses, reason};
use patrolint_answer::verdict::Answer;
use patrolint_decision::losses::Losses;
use patrolint_decision::prediction::open::Dependency;
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::remarks::Remark;
use patrolint_decision::prediction::{GateVerdict, LogLine, Prediction, Question, Verdict};
use patrolint_lint::known_bug::BugRule;
use patrolint_lint::problems::{add_findings, add_warnings};
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::source_map::one_line;

use crate::prediction::{Report, options, stages, trace};

/// The columns for the title of a field.
const TITLE_WIDTH: usize = 13;

/// The logs of so many members are shown without `--verbose`.
const MAX_LOGS: usize = 3;

/// The prediction for people.
pub(crate) fn document(report: &Report, detail: Detail) -> Document<'static> {
    let Report { prediction, bug, trace } = report;
    let mut text = Text { prediction, verbose: detail == Detail::Full, out: Document::default() };
    text.out.titles.1 = TITLE_WIDTH;
    text.headline(detail);
    if detail != Detail::Brief {
        text.out.gap();
        text.body(bug.as_ref());
    }
    if let Some(trace) = trace {
        trace::add(trace, &mut text.out);
    }
    if detail != Detail::Brief {
        text.out.gap();
    }
    text.out
}

struct Text<'a> {
    prediction: &'a Prediction,
    verbose: bool,
    out: Document<'static>,
}

impl Text<'_> {
    fn headline(&mut self, detail: Detail) {
        let prediction = self.prediction;
        let mut text = format!("{} (cluster {}).", consequence::summary(prediction), cluster(&prediction.scope));
        if let (Detail::Brief, Some(objection)) = (detail, prediction.objection()) {
            text.push_str(&format!(" Reason: {}.", words::finding(objection)));
        }
        self.out.verdict(Answer::of_prediction(prediction).assess(None).cell(), &one_line(&text));
    }

    fn body(&mut self, bug: Option<&BugRule>) {
        let prediction = self.prediction;
        let objecting_rule = prediction.objection().map(|it| &it.code);
        let (objections, warnings): (Vec<_>, Vec<_>) =
            words::distinct(&prediction.voided).into_iter().partition(|it| objecting_rule == Some(&it.code));
        if prediction.verdict == Verdict::Depends {
            self.dependencies();
            self.known_bug(bug);
        } else {
            let reasons = self.reasons();
            self.out.fields("Reason", &reasons);
            add_findings("Reason", &objections, &mut self.out);
            self.known_bug(bug);
            self.result();
            self.cost();
            self.logs();
            self.remarks(&reasons);
        }
        self.assumptions();
        let warnings: Vec<_> = warnings.into_iter().map(|it| self.without_circular_help(it)).collect();
        add_warnings(&warnings, &mut self.out);
        options::add(prediction, &mut self.out);
        if self.verbose {
            stages::add(prediction, &mut self.out);
            self.out.gap();
            self.out.fields("Evidence", &prediction::words::seen(&prediction.seen));
        }
    }

    /// Some findings only send the reader to the answer that they are part of.
    fn without_circular_help(&self, finding: &VoidedGuarantee) -> VoidedGuarantee {
        let mut finding = finding.clone();
        let leads_here = matches!(&finding.command_lines[..], [line] if line[..] == *"patrolint predict crash");
        if leads_here && matches!(self.prediction.question, Question::Crash { .. }) {
            Arc::make_mut(&mut finding.problem).help = None;
        }
        finding
    }

    fn dependencies(&mut self) {
        for (index, dependency) in self.prediction.depends_on.iter().enumerate() {
            if 0 < index {
                self.out.gap();
            }
            self.dependency(dependency);
        }
    }

    fn dependency(&mut self, dependency: &Dependency) {
        let missing = &dependency.missing;
        self.out.field("Reason", format!("The input does not show {}.", prediction::words::missing(missing)));
        let outcomes =
            prediction::words::outcomes(dependency).into_iter().map(|(value, outcome)| format!("{value} → {outcome}"));
        self.out.fields("Outcomes", &outcomes.collect::<Vec<_>>());
        let (instruction, commands) = prediction::words::lookup(missing);
        self.out.field("What to do", sentence(&instruction));
        for command in commands {
            self.out.command("", &command);
        }
        if let Some(options) = prediction::words::how_to_state(missing) {
            self.out.field("", format!("If you know the answer, add {options}."));
        }
    }

    fn reasons(&self) -> Vec<String> {
        let prediction = self.prediction;
        let mut reasons = consequence::reasons(prediction);
        if prediction.verdict == Verdict::Accepted && prediction.blocks_commits() {
            let strict = ", and synchronous_mode_strict forbids commits without them";
            let strict = if prediction.config.synchronous_mode_strict { strict } else { "" };
            reasons.push(format!("Too few synchronous standbys are left to acknowledge commits{strict}."));
        }
        // A finding that makes it unsafe can contradict what Patroni would normally do.
        if let (Some((event, leader)), None) = (consequence::event_on_leader(prediction), prediction.objection()) {
            reasons.extend(event::reaction(prediction, event, leader));
        }
        reasons
    }

    fn known_bug(&mut self, rule: Option<&BugRule>) {
        let Some((bug, BugRule { code, slug, title, reference })) = self.prediction.known_bug.as_ref().zip(rule) else {
            return;
        };
        let versions = prediction::words::ranges(&bug.releases);
        self.out.field("Known bug", format!("{code} in {versions}, fixed in {} ({reference}).", bug.fixed_in));
        // The reason for a refusal by the leader already describes the bug.
        let is_described = self.prediction.verdict == Verdict::Refused && self.prediction.leader.is_some();
        if self.verbose || !is_described {
            self.out.field("", format!("{title} ({slug})."));
        }
    }

    fn result(&mut self) {
        let (prediction, evaluation) = (self.prediction, &self.prediction.evaluation);
        let is_routine = prediction.verdict == Verdict::Accepted
            && evaluation.outcome() != Outcome::Scheduled
            && evaluation.gates.iter().all(|stage| stage.verdict != GateVerdict::Bypassed);
        let mut lines = Vec::new();
        if let Question::Change { via, .. } = prediction.question
            && (self.verbose || !is_routine)
        {
            lines.push(consequence::response(prediction, via));
        }
        lines.extend(event::recovery(prediction));
        if self.verbose {
            lines.extend(consequence::failover(prediction));
            lines.extend(evaluation.reached_shutdown().map(consequence::handover));
        }
        self.out.fields("Result", &lines);
    }

    fn cost(&mut self) {
        let prediction = self.prediction;
        if let Some(Losses { commits, writes }) = &prediction.losses {
            self.out.field("Data loss", losses::data_loss(commits));
            self.out.field("Downtime", consequence::downtime(prediction, writes));
        } else if prediction.verdict != Verdict::Refused || !prediction.question.is_request() {
            self.out.field("Data loss", "Could not be estimated for this cluster.");
            self.out.field("Downtime", "Could not be estimated for this cluster.");
        }
        if let Some((event, leader)) = consequence::event_on_leader(prediction) {
            self.out.fields("Risk", event::risk(prediction, event, leader).as_slice());
            self.out.fields("Optional", event::precaution(prediction, event).as_slice());
        }
    }

    fn logs(&mut self) {
        if let Some(stage) = reason::refusing_stage(self.prediction) {
            self.log_lines(&stage.log_lines());
        }
        if let (true, Some(shutdown)) = (self.verbose, self.prediction.evaluation.reached_shutdown()) {
            self.log_lines(&shutdown.log_lines());
        }
    }

    fn log_lines(&mut self, lines: &[LogLine]) {
        let shown = if self.verbose { usize::MAX } else { MAX_LOGS };
        for of_node in lines.chunk_by(|one, other| one.node == other.node).take(shown) {
            let texts: Vec<String> =
                of_node.iter().map(|line| format!("{}: {}", line.level.name(), line.text)).collect();
            self.out.fields(&format!("{} logs", of_node[0].node), &texts);
        }
    }

    fn remarks(&mut self, reasons: &[String]) {
        if self.prediction.verdict == Verdict::Accepted && !self.prediction.question.is_request() {
            self.out.fields("Note", &reason::unfit_replicas(self.prediction));
            self.out.fields("Note", consequence::catching_up(self.prediction).as_slice());
        }
        for remark in &self.prediction.remarks {
            let title = match remark {
                Remark::MostReceived { .. } | Remark::MixedReleases { are_alike: true, .. } if !self.verbose => {
                    continue;
                }
                Remark::WritesStop => "Downtime",
                _ => "Note",
            };
            let text = prediction::words::remark(remark);
            if !reasons.contains(&text) {
                self.out.field(title, text);
            }
        }
    }

    fn assumptions(&mut self) {
        let detail = if self.verbose { Detail::Full } else { Detail::Usual };
        self.out.fields("Assumes", &unknowns::assumptions(&self.prediction.assumptions, detail));
        for doubt in unknowns::doubts(&self.prediction.seen) {
            self.out.field("Risk", doubt);
        }
    }
}
