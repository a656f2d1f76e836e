//! The quorums for people: the verdict, who counts, what each failure would do, and what to do. The evidence is for `--verbose`.

use std::collections::BTreeSet;

use patrolint_answer::coverage::unknowns;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Block, Cell, Document};
use patrolint_answer::phrase::listed;
use patrolint_answer::prediction::words::outcomes;
use patrolint_answer::quorum::words;
use patrolint_answer::verdict::Answer;
use patrolint_decision::quorum::QuorumReport;
use patrolint_lint::problems::add_warnings;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::traits::Trait;

use crate::quorum::{advice, evidence, failures, members, picture, reasons, verdict, votes};

/// The report for people.
pub fn document(report: &QuorumReport<'_>, detail: Detail) -> Document<'static> {
    let mut out = Document::default();
    out.titles = (2, if detail == Detail::Full { 14 } else { 12 });
    let assessment = Answer::of_fault_tolerance(report).assess(None);
    let (is_healthy, subject) = (assessment.is_good(), words::cluster_subject(&report.situation.world.scope));
    out.verdict(assessment.cell(), &format!("{subject} {}.", verdict::predicate(report)));
    if let Some(required) = report.required {
        out.paragraph(2, 2, words::requirement(report, required));
    }
    if detail == Detail::Brief {
        if report.missing.is_empty() {
            out.fields("Reason", reasons::leader_trouble(report).as_slice());
            out.fields("Data loss", reasons::data_loss(report).as_slice());
        }
        return out;
    }
    // Without a required fact the rest is a guess, which must not look like an answer.
    let is_known = report.missing.is_empty();
    if !is_known {
        add_warnings(report.warnings(), &mut out);
        add_missing(report, detail, &mut out);
    } else if !is_healthy {
        add_problem(report, detail, &mut out);
    }
    let seats = report.seats();
    if is_known || detail == Detail::Full {
        // With --verbose, the table of the votes below has the same in more words.
        if detail != Detail::Full {
            members::add_table(report, &seats, &mut out);
        }
        // The table would say that writes continue.
        if !report.warnings().any(|it| it.guarantee == Guarantee::Writes) {
            failures::add_table(report, is_healthy, detail, &mut out);
        }
        out.gap();
        out.fields("Switchover", &members::switchover(report, &seats));
        super::workarounds::add(report.situation.world, &mut out);
        out.fields("Data loss", reasons::data_loss(report).as_slice());
        out.fields("Risk", &reasons::risks(report));
        advice::add_optional(report, is_healthy, detail, &mut out);
    }
    out.push(Block::Picture(picture::votes(report, votes::titles(report), &seats)));
    picture::margins(report).into_iter().for_each(|picture| out.push(Block::Picture(picture)));
    if detail == Detail::Full {
        failures::add_tolerances(report, &mut out);
        votes::add_table(report, &seats, &mut out);
        evidence::add(report, &mut out);
    }
    out.fields("Assumes", &evidence::assumptions(report, detail));
    out
}

/// Adds the reasons, the findings and the repairs.
fn add_problem(report: &QuorumReport<'_>, detail: Detail, out: &mut Document<'_>) {
    let (mut causes, repairs) = (reasons::causes(report), advice::repairs(report));
    let is_covered = detail != Detail::Full && !causes.is_empty() && !repairs.is_empty();
    let (restated, others): (Vec<_>, Vec<_>) =
        report.warnings().partition(|it| is_covered && it.has(Trait::FaultTolerance));
    let codes: BTreeSet<String> = restated.iter().map(|it| it.code.clone()).collect();
    if !codes.is_empty() {
        causes.push(format!("Add -v for the full text of {}.", listed(&Vec::from_iter(codes))));
    }
    if !causes.is_empty() || !repairs.is_empty() {
        out.gap();
    }
    out.fields("Reason", &causes);
    advice::add_repairs(&repairs, out);
    add_warnings(others, out);
}

fn add_missing(report: &QuorumReport<'_>, detail: Detail, out: &mut Document<'_>) {
    for dependency in &report.missing {
        out.gap();
        unknowns::add_missing(&dependency.missing, out);
        if detail == Detail::Full {
            let row = |(value, outcome): (String, String)| [Cell::new(few(&value)), Cell::new(outcome)];
            let rows: Vec<[Cell; 2]> = outcomes(dependency).into_iter().map(row).collect();
            if !rows.is_empty() {
                out.gap();
                out.table(["possible value", "if the leader fails"], rows);
            }
        }
    }
    if !report.missing.is_empty() {
        out.gap();
        if detail == Detail::Full {
            out.paragraph(2, 2, "The rest of this report uses only the known facts, so it may be wrong.");
        } else {
            out.paragraph(2, 2, "Add -v to see what the known facts suggest.");
        }
    }
}

/// The first of many values: `a; b and 9 more values`.
fn few(values: &str) -> String {
    const SHOWN: usize = 3;
    let all: Vec<&str> = values.split("; ").collect();
    match all.len() <= SHOWN + 1 {
        true => values.to_owned(),
        false => format!("{} and {} more values", all[..SHOWN].join("; "), all.len() - SHOWN),
    }
}
