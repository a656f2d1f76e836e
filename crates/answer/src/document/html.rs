//! A document as one page without scripts and without a reference to anything else.

use std::fmt;
use std::io::{self, Write};

use patrolint_model::severity::Severity;

use crate::document::front_page_html::{anchor, front_page};
use crate::document::palette::Tone;
use crate::document::svg::{class, escaped};
use crate::document::terminal::{Look, printable};
use crate::document::{Block, Cell, Document, Line, ROLLBACK, Role, excerpt, svg};
use crate::prediction::gate::Count;

/// So many columns of an excerpt fit on paper.
const EXCERPT_WIDTH: usize = 100;

/// Writes a document below a title.
///
/// # Errors
///
/// The writer fails.
pub fn write(title: &str, document: &Document<'_>, out: &mut dyn Write) -> io::Result<()> {
    write!(
        out,
        include_str!("page.html"),
        title = escaped(&printable(document.front_page.as_ref().map_or(title, |page| &page.title))),
        style = [svg::STYLE, include_str!("page.css"), include_str!("front_page.css")].concat(),
        body = Body(document),
        version = env!("CARGO_PKG_VERSION"),
    )
}

/// Writes one block at a time, so that a long page is never in memory as a whole.
struct Body<'d>(&'d Document<'d>);

impl fmt::Display for Body<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(document) = self;
        let Some(page) = &document.front_page else { return blocks(document, 2, out) };
        let titles =
            document.blocks.iter().filter_map(|it| if let Block::Chapter(title, _) = it { Some(*title) } else { None });
        writeln!(out, "{}<section class=\"appendix\">\n<h2>Details</h2>", front_page(page, &Vec::from_iter(titles)))?;
        blocks(document, 2, out)?;
        writeln!(out, "</section>")
    }
}

/// `level` is that of its headings.
fn blocks(document: &Document<'_>, level: u8, out: &mut fmt::Formatter<'_>) -> fmt::Result {
    out.write_str(&filter(document))?;
    document.blocks.iter().try_for_each(|it| block(it, level, out))
}

fn block(it: &Block<'_>, level: u8, out: &mut fmt::Formatter<'_>) -> fmt::Result {
    match it {
        Block::Gap => Ok(()),
        Block::Line(it) => out.write_str(&line(it, level)),
        Block::Table(heading, rows) => out.write_str(&table(heading, rows)),
        Block::Sum(title, terms) => block(&Count::table(title, terms), level, out),
        Block::Excerpt(source, labels) => {
            let drawn = excerpt::draw(Look::new(false, Some(EXCERPT_WIDTH)), source, labels);
            writeln!(out, "<pre tabindex=\"0\">{}</pre>", escaped(drawn.trim_end()))
        }
        Block::Picture(picture) => writeln!(out, "<figure>{}</figure>", svg::image(&[picture], "")),
        Block::Finding(severity, finding) => {
            writeln!(out, "<article class=\"{}\">", severity.name())?;
            blocks(finding, level, out)?;
            writeln!(out, "</article>")
        }
        // A browser unfolds the chapter when a link leads to something inside it.
        Block::Chapter(title, chapter) => {
            writeln!(out, "<details>\n<summary>{}</summary>\n<div id=\"{}\">", escaped(title), anchor(title))?;
            blocks(chapter, 3, out)?;
            writeln!(out, "</div>\n</details>")
        }
    }
}

/// A box for each severity that occurs; the style sheet does the rest.
fn filter(document: &Document<'_>) -> String {
    let boxes = [Severity::Error, Severity::Warning, Severity::Note].map(|severity| {
        let name = severity.name();
        match document.blocks.iter().any(|block| matches!(block, Block::Finding(its, _) if *its == severity)) {
            true => format!("<label><input type=\"checkbox\" name=\"{name}\" checked> {name}s</label>"),
            false => String::new(),
        }
    });
    match boxes.concat().as_str() {
        "" => String::new(),
        boxes => format!("<fieldset><legend>Show</legend>{boxes}</fieldset>\n"),
    }
}

fn line(line: &Line, level: u8) -> String {
    let (lead, body) = (line.lead.written(cell), line.body.written(cell));
    let title = escaped(line.lead.plain().trim().trim_end_matches([':', '-', ' ']));
    match line.role {
        Role::Verdict => format!("<p class=\"verdict\">{lead}{body}</p>\n"),
        Role::Heading => format!("<h{level}>{lead}{body}</h{level}>\n"),
        Role::Paragraph => format!("<p>{lead}{body}</p>\n"),
        Role::Field => format!("<p class=\"field\"><b>{title}</b> <span>{body}</span></p>\n"),
        Role::Command => {
            let class = if title == ROLLBACK { "field rollback" } else { "field" };
            format!("<p class=\"{class}\"><b>{title}</b> <code>{}</code></p>\n", escaped(&line.body.plain()))
        }
    }
}

/// Each cell has the title of its column, which a narrow screen shows beside it.
fn table(heading: &[Cell], rows: &[Vec<Cell>]) -> String {
    let title = |title: &Cell| match title.text.as_str() {
        "" => "<td></td>".to_owned(),
        text => format!("<th scope=\"col\">{}</th>", escaped(text)),
    };
    let row = |cells: &Vec<Cell>| {
        let data = |(title, it): (&Cell, _)| format!("<td data-title=\"{}\">{}</td>", escaped(&title.text), cell(it));
        format!("<tr>{}</tr>\n", heading.iter().zip(cells).map(data).collect::<String>())
    };
    let (heading, rows): (String, String) = (heading.iter().map(title).collect(), rows.iter().map(row).collect());
    format!("<table>\n<thead><tr>{heading}</tr></thead>\n<tbody>\n{rows}</tbody>\n</table>\n")
}

fn cell(cell: &Cell) -> String {
    let text = escaped(&cell.text).replace('\n', "<br>");
    match cell.tone {
        Tone::Plain => text,
        Tone::Code => format!("<code>{text}</code>"),
        tone => format!("<span class=\"{}\">{text}</span>", class(tone)),
    }
}
