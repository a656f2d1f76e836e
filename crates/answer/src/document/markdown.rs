//! A document as Markdown, for tickets.

use std::io::{self, Write};

use crate::document::palette::Tone;
use crate::document::terminal::Look;
use crate::document::{Block, Cell, Document, Line, Role, excerpt, mermaid};
use crate::prediction::gate::Count;

/// Writes a document below a title.
///
/// # Errors
///
/// The writer fails.
pub fn write(title: &str, document: &Document<'_>, out: &mut dyn Write) -> io::Result<()> {
    let front_page = document.front_page.as_ref().map(|page| blocks(&page.without_pictures()));
    write!(out, "## {title}\n{}{}", front_page.unwrap_or_default(), blocks(document))
}

/// The text with every character escaped that Markdown or HTML would take for its own.
pub fn escaped(text: &str) -> String {
    let is_special = |character| "\\`*_[]<>|~&#@".contains(character);
    text.chars().flat_map(|character| is_special(character).then_some('\\').into_iter().chain([character])).collect()
}

fn blocks(document: &Document<'_>) -> String {
    document.blocks.iter().map(block).collect()
}

fn block(it: &Block<'_>) -> String {
    match it {
        Block::Gap => String::new(),
        Block::Line(it) => line(it),
        Block::Table(heading, rows) => {
            let row = |cells: &Vec<Cell>| format!("| {} |\n", cells.iter().map(cell).collect::<Vec<_>>().join(" | "));
            format!("\n{}{}|\n{}", row(heading), "|---".repeat(heading.len()), rows.iter().map(row).collect::<String>())
        }
        Block::Sum(title, terms) => block(&Count::table(title, terms)),
        Block::Excerpt(source, labels) => fenced("text", &excerpt::draw(Look::new(false, None), source, labels)),
        Block::Picture(picture) => fenced("mermaid", &mermaid::diagram(&[picture])),
        Block::Finding(_, finding) => blocks(finding),
        Block::Chapter(title, chapter) => format!("\n## {title}\n{}", blocks(chapter)),
    }
}

fn line(Line { role, lead, body, .. }: &Line) -> String {
    let title = escaped(lead.plain().trim().trim_end_matches([':', '-', ' ']));
    let title = if title.is_empty() { title } else { format!("**{title}:** ") };
    match role {
        Role::Heading => format!("\n### {}\n", cell(&Cell::new((lead.plain() + &body.plain()).trim()))),
        Role::Verdict | Role::Paragraph | Role::Field => format!("\n{title}{}\n", body.written(cell).trim()),
        Role::Command if title.is_empty() => fenced("sh", &body.plain()),
        Role::Command => format!("\n{}\n{}", title.trim_end(), fenced("sh", &body.plain())),
    }
}

fn cell(cell: &Cell) -> String {
    let text = escaped(&cell.text).replace('\n', "<br>");
    match cell.tone {
        Tone::Bad if !text.is_empty() => text.replacen(text.trim(), &format!("**{}**", text.trim()), 1),
        _ => text,
    }
}

/// The fence is longer than any in the text.
fn fenced(language: &str, text: &str) -> String {
    let fence = "`".repeat(text.split(|character| character != '`').map(str::len).max().unwrap_or(0).max(2) + 1);
    format!("\n{fence}{language}\n{}\n{fence}\n", text.trim_end())
}
