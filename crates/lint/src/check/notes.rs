//! Notes in a few rows, so that they do not bury the answer.

use patrolint_answer::coverage::UNKNOWN_RELEASE;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Look;
use patrolint_answer::document::{Block, Cell, Document, Role};
use patrolint_answer::phrase::counted;
use patrolint_model::severity::Severity;

use crate::check::grouping::{FindingGroup, distinct};
use crate::check::help::{HelpPart, add_help, parts};
use crate::check::known_bugs::KnownBugs;

/// The column at which the text behind a code begins.
const TEXT_COLUMN: usize = 10;
const HELP_COLUMN: usize = TEXT_COLUMN + "help: ".len();
/// So many codes fit into the row that counts the remaining notes.
const MAX_CODES: usize = 7;

/// Adds as many notes as fit into `room` rows, but at least one or the known bugs, and the codes of the others. Helps take the rows
/// that are left.
pub(super) fn add(notes: &[&FindingGroup<'_>], bugs: &[KnownBugs<'_>], room: usize, out: &mut Document<'_>) {
    if notes.is_empty() && bugs.is_empty() {
        return;
    }
    let height = |text: &String| rows(TEXT_COLUMN, TEXT_COLUMN, text);
    let bugs: Vec<String> = bugs.iter().map(KnownBugs::in_brief).collect();
    let mut room = room.saturating_sub(bugs.iter().map(height).sum());
    // An unknown release puts all other findings in doubt, so its note comes first and is always shown.
    let is_about_release = |note: &FindingGroup<'_>| note.first().code == UNKNOWN_RELEASE;
    let mut notes = notes.to_vec();
    notes.sort_by_key(|note| !is_about_release(note));
    let mut shown = 0;
    for note in &notes {
        let needed = height(&note.message);
        let may_be_left_out = (0 < shown || !bugs.is_empty()) && !is_about_release(note);
        if room < needed + usize::from(shown + 1 < notes.len()) && may_be_left_out {
            break;
        }
        (room, shown) = (room.saturating_sub(needed), shown + 1);
    }
    let (shown, others) = notes.split_at(shown);
    let mut list = Document::of_lines();
    list.titles = (TEXT_COLUMN, HELP_COLUMN - TEXT_COLUMN);
    list.heading(0, "Optional (-v shows these notes in full)");
    for note in shown {
        add_row(&note.first().code, &note.message, &mut list);
        // A help is never shown without the remarks that state its risks.
        let help = note.help.iter().flat_map(|help| help.lines());
        let remarks = note.similar.iter().chain(&note.notes);
        let parts = help.clone().flat_map(|line| parts(line, 80 - HELP_COLUMN));
        let help_rows = parts.map(|part| match part {
            HelpPart::Text(text) => rows(HELP_COLUMN, HELP_COLUMN, text),
            HelpPart::Command(command) => (HELP_COLUMN + command.len()).div_ceil(80),
        });
        let needed: usize = remarks.map(height).chain(help_rows).sum();
        if others.is_empty() && needed <= room {
            room -= needed;
            note.similar.iter().for_each(|text| add_row("", text, &mut list));
            help.enumerate().for_each(|(index, line)| add_help(&mut list, if index == 0 { "help:" } else { "" }, line));
            note.notes.iter().for_each(|text| add_row("", text, &mut list));
        }
    }
    if !others.is_empty() {
        let mut codes = distinct(others.iter().map(|note| &note.first().code));
        let rest = if MAX_CODES < codes.len() { ", …" } else { "" };
        codes.truncate(MAX_CODES);
        let count = counted(others.len(), if shown.is_empty() { "note" } else { "more note" });
        list.paragraph(2, 2, format!("{count}: {}{rest}", codes.join(", ")));
    }
    bugs.iter().for_each(|text| add_row("Bugs", text, &mut list));
    list.gap();
    out.push(Block::Finding(Severity::Note, list));
}

/// The rows that a text takes in 80 columns. What is shown does not depend on the actual terminal.
pub(super) fn rows(indent: usize, hang: usize, text: &str) -> usize {
    Look::new(false, Some(80)).wrap(&" ".repeat(indent), &" ".repeat(hang), text).lines().count()
}

fn add_row(code: &str, text: &str, out: &mut Document<'_>) {
    let padding = " ".repeat((TEXT_COLUMN - 2).saturating_sub(code.len()).max(1));
    out.line(Role::Field, 2, [Tone::Severity(Severity::Note).of(code), Cell::new(padding)], Some(TEXT_COLUMN), text);
}
