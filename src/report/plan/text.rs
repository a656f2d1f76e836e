//! A plan for people: on a terminal, and in Markdown for the change ticket.

use std::io::{self, Write};

use crate::decision::prediction::Verdict;
use crate::input::source_map::one_line;
use crate::report::check::markup::markdown;
use crate::report::plan::Report;
use crate::report::terminal::{Detail, Look};
use crate::report::words::plan as words;
use crate::report::words::prediction::seen;

/// Width of the report without a terminal, in columns.
const DEFAULT_WIDTH: usize = 110;

/// What stands above the steps of a no-go.
const CHANGE: &str = "The smallest change that makes a safe order; plan again after it";

/// Writes a plan as text. Commands are not wrapped, so that they can be pasted.
///
/// # Errors
///
/// The writer fails.
pub fn write(report: &Report, look: Look, detail: Detail, out: &mut impl Write) -> io::Result<()> {
    let (look, palette) =
        (Look { width: Some(look.width.unwrap_or(DEFAULT_WIDTH).clamp(60, 140)), ..look }, look.palette);
    let (word, answer) = report.headline();
    let word = match report.verdict() {
        Verdict::Accepted => palette.good(word),
        Verdict::Refused => palette.bad(word),
        Verdict::Depends => palette.open(word),
    };
    write!(out, "{}", look.wrap(&format!("{word}  "), "  ", &one_line(&answer)))?;
    if detail == Detail::Brief {
        return Ok(());
    }
    let row = |indent: usize, (title, text, is_command): (&str, String, bool)| {
        let (first, text) = (format!("{:indent$}{}", "", palette.faint(&format!("{title:11}"))), one_line(&text));
        if is_command {
            format!("{first}{}\n", palette.code(&text))
        } else {
            look.wrap(&first, &" ".repeat(indent + 11), &text)
        }
    };
    let section = |rows: Vec<_>| {
        if rows.is_empty() {
            String::new()
        } else {
            rows.into_iter().fold("\n".to_owned(), |text, it| text + &row(2, it))
        }
    };
    write!(out, "{}", section(preface(report)))?;
    if report.plan.obstacle.is_some() && !report.plan.steps.is_empty() {
        write!(out, "\n{}", look.wrap("  ", "  ", &palette.bold(CHANGE)))?;
    }
    for (index, step) in report.plan.steps.iter().enumerate() {
        let title = palette.bold(&one_line(&words::action(&step.action)));
        write!(out, "\n{}", look.wrap(&format!("{:>3}  ", report.number(index)), "     ", &title))?;
        report.rows(index, step).into_iter().try_for_each(|it| write!(out, "{}", row(5, it)))?;
    }
    write!(out, "{}", section(evidence(report)))
}

/// Writes a plan as Markdown.
///
/// # Errors
///
/// The writer fails.
pub fn write_markdown(report: &Report, out: &mut impl Write) -> io::Result<()> {
    let plain = |text: &str| markdown(&one_line(text));
    let row = |(title, text, is_command): (&str, String, bool)| match is_command {
        true => format!("- **{title}:**\n  ```sh\n  {}\n  ```\n", one_line(&text)),
        false => format!("- **{title}:** {}\n", plain(&text)),
    };
    let list = |rows: Vec<_>| rows.into_iter().map(row).collect::<String>();
    let (word, answer) = report.headline();
    write!(out, "## Maintenance plan\n\n**{word}**: {}\n\n{}", plain(&answer), list(preface(report)))?;
    if report.plan.obstacle.is_some() && !report.plan.steps.is_empty() {
        writeln!(out, "\n{CHANGE}.")?;
    }
    for (index, step) in report.plan.steps.iter().enumerate() {
        write!(
            out,
            "\n### {}. {}\n\n{}",
            report.number(index),
            plain(&words::action(&step.action)),
            list(report.rows(index, step))
        )?;
    }
    write!(out, "\n### Evidence\n\n{}", list(evidence(report)))
}

fn preface(report: &Report) -> Vec<(&'static str, String, bool)> {
    let progress = report
        .progress
        .iter()
        .filter(|it| it.differences.is_empty())
        .map(|it| ("Progress", words::progress(it), false));
    let unknown = report.unknown().map(|text| ("Unknown", text, false));
    let hazards = report.hazards_after(0).map(|text| ("Error now", text, false));
    let before = report.commands().wait(&report.plan.before).filter(|_| !report.plan.steps.is_empty());
    progress.chain(unknown).chain(hazards).chain(before.map(|command| ("Before", command, true))).collect()
}

fn evidence(report: &Report) -> Vec<(&'static str, String, bool)> {
    let assumed = report.assumed().map(|text| ("Assumed", text, false));
    [("Seen", seen(&report.seen).join("; "), false)].into_iter().chain(assumed).collect()
}
