//! A plan for people.

use crate::decision::prediction::Verdict;
use crate::input::source_map::one_line;
use crate::report::document::{Document, Role};
use crate::report::palette::Tone;
use crate::report::plan::Report;
use crate::report::plan::deployment::Deployment;
use crate::report::readiness::Readiness;
use crate::report::terminal::Detail;
use crate::report::words::plan as words;
use crate::report::words::prediction::seen;
use crate::report::words::runbook;
use crate::rules::finding::Severity;

/// The verdict, and each step with its commands.
pub fn document(report: &Report, deployment: &Deployment, readiness: &Readiness, detail: Detail) -> Document<'static> {
    let ((word, answer), mut out) = (report.headline(), Document::default());
    let tone = match report.verdict() {
        Verdict::Accepted => Tone::Good,
        Verdict::Refused => Tone::Bad,
        Verdict::Depends => Tone::Open,
    };
    // The blockers follow in full, so their codes are enough here.
    let blockers = report.findings().into_iter().filter(|(blocks, _)| *blocks && detail != Detail::Brief);
    let answer =
        blockers.fold(answer, |answer, (_, finding)| answer.replace(&format!(": {} (", finding.message), " ("));
    out.verdict(tone.of(word), &one_line(&answer));
    let checks = readiness.rows(detail).into_iter().map(|(title, text)| (title, text, false));
    if detail == Detail::Brief {
        add(&mut out, 2, checks.collect());
        return out;
    }
    let preface = preface(report);
    let before = report.commands(deployment).wait(&report.plan.before).filter(|_| !report.plan.steps.is_empty());
    let before = report.commands(deployment).access(&report.plan.steps).into_iter().chain(before);
    let preface: Vec<_> = preface.into_iter().chain(checks).chain(before.map(|it| ("Before", it, true))).collect();
    if !preface.is_empty() {
        out.gap();
        add(&mut out, 2, preface);
    }
    if report.plan.obstacle.is_some() && !report.plan.steps.is_empty() {
        out.gap();
        out.heading(2, "The smallest change that makes a safe order; plan again after it");
    }
    for (index, step) in report.plan.steps.iter().enumerate() {
        let title = Tone::Bold.of(one_line(&runbook::title(&step.action, deployment)));
        out.gap();
        out.line(Role::Heading, 0, format!("{:>3}  ", report.number(index)), Some(5), title);
        add(&mut out, 5, report.rows(index, step, deployment));
    }
    out.gap();
    out.heading(2, "Evidence");
    add(&mut out, 2, evidence(report));
    out
}

fn add(out: &mut Document<'_>, indent: usize, rows: Vec<(&str, String, bool)>) {
    out.titles = (indent, 11);
    let mut last = "";
    for (title, text, is_command) in rows {
        let is_continued = std::mem::replace(&mut last, title) == title
            && ["Before", "Verify", "Unsafe if", "Passed", "Skipped"].contains(&title);
        let title = if is_continued { "" } else { title };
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
    let findings = report.findings().into_iter().flat_map(|(blocks, finding)| {
        let title = match finding.severity {
            _ if blocks => "Blocker",
            Severity::Error => "Error now",
            _ => "Warning",
        };
        let fix = finding.help.iter().map(|help| ("", format!("Fix: {help}"), false));
        [(title, format!("{} {}", finding.code, finding.message), false)].into_iter().chain(fix)
    });
    let is_up = |name: &&String| report.plan.before.iter().any(|it| it.to_string() == format!("{name}.state=up"));
    let needless = report.plan.goal.reinitialised().filter(is_up);
    let needless = needless.map(|name| ("Note", format!("{name} is streaming, so it may not need a new copy"), false));
    progress.chain(unknown).chain(needless).chain(findings).collect()
}

fn evidence(report: &Report) -> Vec<(&'static str, String, bool)> {
    let assumed = report.assumed().map(|text| ("Assumed", text, false));
    [("Seen", seen(&report.seen).join("; "), false)].into_iter().chain(assumed).collect()
}
