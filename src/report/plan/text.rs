//! A plan for people.

use crate::decision::prediction::Verdict;
use crate::input::source_map::one_line;
use crate::report::document::{Document, Role};
use crate::report::palette::Tone;
use crate::report::plan::Report;
use crate::report::terminal::Detail;
use crate::report::words::plan as words;
use crate::report::words::prediction::seen;
use crate::rules::finding::Severity;

/// The verdict, and each step with its commands.
pub fn document(report: &Report, detail: Detail) -> Document<'static> {
    let ((word, answer), mut out) = (report.headline(), Document::default());
    let tone = match report.verdict() {
        Verdict::Accepted => Tone::Good,
        Verdict::Refused => Tone::Bad,
        Verdict::Depends => Tone::Open,
    };
    out.verdict(tone.of(word), &one_line(&answer));
    if detail == Detail::Brief {
        return out;
    }
    let preface = preface(report);
    if !preface.is_empty() {
        out.gap();
        add(&mut out, 2, preface);
    }
    if report.plan.obstacle.is_some() && !report.plan.steps.is_empty() {
        out.gap();
        out.heading(2, "The smallest change that makes a safe order; plan again after it");
    }
    for (index, step) in report.plan.steps.iter().enumerate() {
        let title = Tone::Bold.of(one_line(&words::action(&step.action)));
        out.gap();
        out.line(Role::Heading, 0, format!("{:>3}  ", report.number(index)), Some(5), title);
        add(&mut out, 5, report.rows(index, step));
    }
    out.gap();
    out.heading(2, "Evidence");
    add(&mut out, 2, evidence(report));
    out
}

fn add(out: &mut Document<'_>, indent: usize, rows: Vec<(&str, String, bool)>) {
    out.titles = (indent, 11);
    for (title, text, is_command) in rows {
        match is_command {
            true => out.command(title, &one_line(&text)),
            false => out.field(title, &*one_line(&text)),
        }
    }
}

fn preface(report: &Report) -> Vec<(&'static str, String, bool)> {
    let progress = report
        .progress
        .iter()
        .filter(|it| it.differences.is_empty())
        .map(|it| ("Progress", words::progress(it), false));
    let unknown = report.unknown().map(|text| ("Unknown", text, false));
    let errors = report.hazards_after(0, &[Severity::Error]).map(|text| ("Error now", text, false));
    let hazards = errors.chain(report.hazards_after(0, &[Severity::Warning]).map(|text| ("Warning", text, false)));
    let before = report.commands().wait(&report.plan.before).filter(|_| !report.plan.steps.is_empty());
    progress.chain(unknown).chain(hazards).chain(before.map(|command| ("Before", command, true))).collect()
}

fn evidence(report: &Report) -> Vec<(&'static str, String, bool)> {
    let assumed = report.assumed().map(|text| ("Assumed", text, false));
    [("Seen", seen(&report.seen).join("; "), false)].into_iter().chain(assumed).collect()
}
