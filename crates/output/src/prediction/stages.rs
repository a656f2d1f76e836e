//! The evidence for a prediction: what each stage decides, the vote count and the leader race.

use unicode_width::UnicodeWidthStr;

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::{Block, Cell, Document};
use patrolint_answer::prediction::gate as gate_words;
use patrolint_decision::prediction::{Gate, GateReport, GateVerdict, Prediction, Racer, Verdict};

/// The reasons of so many racing members are shown.
const MAX_RACERS: usize = 20;

/// The most columns for the names of nodes.
const MAX_NAMES_WIDTH: usize = 50;

/// Adds those that apply.
pub(crate) fn add(prediction: &Prediction, out: &mut Document<'_>) {
    add_table(prediction, out);
    add_vote_count(prediction, out);
    add_race(prediction, out);
}

fn add_table(prediction: &Prediction, out: &mut Document<'_>) {
    let is_hopeless = prediction.depends_on.iter().any(|dependency| dependency.outcomes.is_empty());
    if !prediction.question.is_request() || is_hopeless {
        return;
    }
    out.gap();
    if prediction.verdict == Verdict::Depends {
        out.paragraph(2, 2, "Based only on the facts in the input:");
    }
    let rows = prediction.evaluation.gates.iter().map(|gate| row(gate, prediction));
    out.table(["stage", "runs on", "result", "reason"], rows);
}

fn add_vote_count(prediction: &Prediction, out: &mut Document<'_>) {
    let rounding = prediction.seen.lag_rounding_bytes();
    let counts = prediction.evaluation.gates.iter().flat_map(|report| gate_words::counting(report, rounding));
    let terms: Vec<_> = counts.collect();
    if !terms.is_empty() {
        out.gap();
        out.push(Block::Sum("Vote count".to_owned(), terms));
    }
}

fn add_race(prediction: &Prediction, out: &mut Document<'_>) {
    let Some(race) = prediction.evaluation.gates.iter().find(|stage| !stage.racers().is_empty()) else { return };
    if !prediction.depends_on.is_empty() {
        return;
    }
    let line = |racer: &Racer| {
        let verdict = if racer.takes_lock { "can be promoted" } else { "is not promoted" };
        let reasons = gate_words::racer(racer, prediction.has_positions).join("; ");
        format!("{} (Patroni {}{}) {verdict}: {reasons}.", racer.node, racer.version, assumed(prediction, &racer.node))
    };
    let mut lines = Vec::from_iter((!race.reached).then(|| "If the request got this far:".to_owned()));
    lines.extend(race.racers().iter().take(MAX_RACERS).map(line));
    if MAX_RACERS < race.racers().len() {
        lines.push(format!("--format json lists {} more members.", race.racers().len() - MAX_RACERS));
    }
    out.gap();
    out.fields("Leader race", &lines);
}

fn assumed(prediction: &Prediction, node: &str) -> &'static str {
    if prediction.with_assumed_version.iter().any(|it| it == node) { ", assumed" } else { "" }
}

fn row(report: &GateReport, prediction: &Prediction) -> [Cell; 4] {
    let runs_on = match (&report.node, report.gate) {
        (_, Gate::Ctl) => format!("client ({})", report.version),
        (Some(node), _) => format!("{node} ({}{})", report.version, assumed(prediction, node)),
        (None, Gate::Race) => {
            let racers = report.racers();
            let names = racers.iter().map(|racer| racer.node.as_str()).collect::<Vec<_>>().join(", ");
            if names.width() <= MAX_NAMES_WIDTH { names } else { format!("{} members", racers.len()) }
        }
        (None, _) => "–".to_owned(),
    };
    let runs_on = match runs_on.char_indices().nth(MAX_NAMES_WIDTH) {
        Some((end, _)) => format!("{}…", &runs_on[..end]),
        None => runs_on,
    };
    let verdict = match (report.verdict, report.reached) {
        (GateVerdict::NotApplicable, _) => "–",
        (GateVerdict::Bypassed, _) => "bypassed",
        (_, false) => "skipped",
        (GateVerdict::Passes, _) => "passes",
        (GateVerdict::Refuses, _) => "refuses",
    };
    let why = gate_words::because(report, &prediction.seen);
    let because = match (report.reached, report.verdict) {
        (false, GateVerdict::Refuses) => format!("would refuse: {why}"),
        (false, GateVerdict::Passes) => format!("would pass: {why}"),
        _ => why,
    };
    let tone = match (report.verdict, report.reached) {
        (GateVerdict::Refuses, true) => Tone::Bad,
        (GateVerdict::Passes, true) => Tone::Good,
        _ => Tone::Faint,
    };
    let stage = match report.gate {
        Gate::Ctl => "patronictl",
        Gate::Api => "REST API",
        Gate::Leader => "leader",
        Gate::Race => "race",
    };
    [Cell::new(stage), Cell::new(runs_on), tone.of(verdict), Cell::new(because)]
}
