//! A document for a terminal, or a plain file.

use std::io::{self, Write};

use unicode_width::UnicodeWidthStr;

use crate::document::terminal::{Look, printable};
use crate::document::{Block, Document, Line, Phrase, excerpt, table};
use crate::prediction::gate::Count;

/// The width of prose without a terminal, in columns.
const DEFAULT_WIDTH: usize = 110;

/// The width of the two numbers at the end of a line of a count.
const NUMBERS_WIDTH: usize = 13;

/// Writes a document.
///
/// # Errors
///
/// The writer fails.
pub fn write(document: &Document<'_>, given: Look, out: &mut dyn Write) -> io::Result<()> {
    let width = given.width.unwrap_or(DEFAULT_WIDTH).clamp(60, 140);
    let look = if document.is_prose { Look { width: Some(width), ..given } } else { given };
    if let Some(page) = &document.front_page {
        write(&page.without_pictures(), given, out)?;
        writeln!(out)?;
    }
    document.blocks.iter().try_for_each(|block| match block {
        Block::Gap => writeln!(out),
        Block::Line(it) => write!(out, "{}", line(it, look)),
        Block::Table(heading, rows) => table::write(heading, rows, look.palette, width, out),
        Block::Sum(title, terms) => write(&sum(title, terms, width), look, out),
        Block::Excerpt(source, labels) => write!(out, "{}", excerpt::draw(look, source, labels)),
        Block::Picture(_) => Ok(()),
        Block::Finding(_, finding) => write(finding, given, out),
        Block::Chapter(title, chapter) => {
            writeln!(out, "{}\n", look.palette.bold(&format!("== {title}")))?;
            write(chapter, given, out)
        }
    })
}

fn line(line: &Line, look: Look) -> String {
    let painted = |phrase: &Phrase| phrase.written(|cell| look.palette.tone(cell.tone, &cell.text));
    let (first, body) = (" ".repeat(line.indent) + &painted(&line.lead), painted(&line.body));
    match line.hang {
        Some(hang) => look.wrap(&first, &" ".repeat(hang), &body),
        None => format!("{first}{body}\n"),
    }
}

/// The numbers stand below each other, behind the longest text that has some.
fn sum(title: &str, terms: &[Count], width: usize) -> Document<'static> {
    let mut sum = Document::default();
    let indent = sum.titles.0 + sum.titles.1;
    let room = width - indent - NUMBERS_WIDTH;
    let counted = terms.iter().filter(|term| term.total.is_some());
    let column = counted.map(|term| term.what.width()).max().unwrap_or(0).min(room);
    for (index, term) in terms.iter().enumerate() {
        let text = term.total.map_or(term.what.clone(), |total| {
            let broken = Look::new(false, Some(column)).wrap("", "", &printable(&term.what));
            let padding = column.saturating_sub(broken.lines().last().map_or(0, str::width));
            let adds = term.adds.map(|adds| format!("{adds:+}  →")).unwrap_or_default();
            format!("{}{:padding$}  {adds:>6}  {total:>3}", broken.trim_end(), "")
        });
        sum.field(if index == 0 { title } else { "" }, text);
    }
    sum
}
