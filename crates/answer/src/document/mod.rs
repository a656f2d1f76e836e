//! What people read, before it is laid out: every report builds one, and [`text`], [`markdown`] and [`html`] write it.
//!
//! Indents and widths are in columns, and only a terminal uses them.

mod excerpt;
pub mod front_page;
mod front_page_html;
pub mod html;
pub mod markdown;
pub mod mermaid;
pub mod palette;
pub mod picture;
pub mod svg;
mod table;
pub mod terminal;
pub mod text;

use patrolint_model::problem::Label;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::Source;

use crate::document::front_page::FrontPage;
use crate::document::palette::Tone;
use crate::document::picture::Picture;
use crate::document::terminal::printable;
use crate::prediction::gate::Count;

/// The title of the command that undoes a step. It is not run with the others.
pub const ROLLBACK: &str = "Rollback";

/// A report for people.
#[derive(Debug)]
pub struct Document<'a> {
    /// What stands before the chapters of a report.
    pub front_page: Option<Box<FrontPage>>,
    blocks: Vec<Block<'a>>,
    /// Where the titles of the next fields begin, and how wide they are.
    pub titles: (usize, usize),
    /// Whether lines are broken in a file, too.
    is_prose: bool,
}

/// A part of a document.
#[derive(Debug)]
pub enum Block<'a> {
    /// A blank line.
    Gap,
    /// Running text.
    Line(Line),
    /// A heading, and rows with as many cells.
    Table(Vec<Cell>, Vec<Vec<Cell>>),
    /// A title, and what is counted below it.
    Sum(String, Vec<Count>),
    /// The lines of an input around some places.
    Excerpt(&'a Source, Vec<&'a Label>),
    /// A terminal shows none.
    Picture(Picture),
    /// What a filter by severity shows or hides.
    Finding(Severity, Document<'a>),
    /// One of several reports, with its title.
    Chapter(&'static str, Document<'a>),
}

/// A text behind its lead.
#[derive(Debug)]
pub struct Line {
    role: Role,
    indent: usize,
    lead: Phrase,
    /// Where further lines begin; `None`: it is not broken.
    hang: Option<usize>,
    body: Phrase,
}

/// What a line is to its reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The answer, behind a word.
    Verdict,
    /// What the following is about.
    Heading,
    /// Sentences.
    Paragraph,
    /// A text behind a title, or a further one without.
    Field,
    /// The same with a command.
    Command,
}

/// A text in one tone, without characters that steer a terminal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    text: String,
    tone: Tone,
}

/// Texts in a row.
#[derive(Debug)]
pub struct Phrase(Vec<Cell>);

impl Default for Document<'_> {
    fn default() -> Self {
        Self { front_page: None, blocks: Vec::new(), titles: (2, 16), is_prose: true }
    }
}

impl<'a> Document<'a> {
    /// One whose lines are broken on a terminal alone, so that programs such as grep find them whole.
    pub fn of_lines() -> Self {
        Self { is_prose: false, ..Self::default() }
    }

    /// Adds a part.
    pub fn push(&mut self, block: Block<'a>) {
        self.blocks.push(block);
    }

    /// Adds all parts of another document.
    pub fn append(&mut self, other: Self) {
        self.blocks.extend(other.blocks);
    }

    /// Adds a blank line, unless it ends with one.
    pub fn gap(&mut self) {
        if !matches!(self.blocks.last(), Some(Block::Gap)) {
            self.push(Block::Gap);
        }
    }

    /// Adds any line; see [`Line`].
    pub fn line(
        &mut self,
        role: Role,
        indent: usize,
        lead: impl Into<Phrase>,
        hang: Option<usize>,
        body: impl Into<Phrase>,
    ) {
        self.push(Block::Line(Line { role, indent, lead: lead.into(), hang, body: body.into() }));
    }

    /// Adds the answer.
    pub fn verdict(&mut self, word: Cell, text: &str) {
        self.line(Role::Verdict, 0, [word, Cell::new(if text.is_empty() { "" } else { "  " })], Some(2), text);
    }

    /// Puts a verdict above all else.
    pub fn begin_with(&mut self, word: Cell, text: &str) {
        let rest = std::mem::take(&mut self.blocks);
        self.verdict(word, text);
        self.blocks.extend((!rest.is_empty()).then_some(Block::Gap));
        self.blocks.extend(rest);
    }

    /// Replaces the verdict and its text.
    pub fn replace_verdict(&mut self, word: Cell, text: &str) {
        self.blocks.retain(|block| !matches!(block, Block::Line(line) if line.role == Role::Verdict));
        self.verdict(word, text);
        self.blocks.rotate_right(1);
    }

    /// Replaces the verdict by a weaker one, and keeps its text as what the rest of the input shows.
    pub fn qualify(&mut self, word: Cell, reason: &str) {
        let verdict = self.blocks.iter_mut().find_map(|block| match block {
            Block::Line(line) if line.role == Role::Verdict => Some(line),
            _ => None,
        });
        let Some(line) = verdict else { return self.begin_with(word, reason) };
        (line.lead, line.hang) = ([word, Cell::new("  ")].into(), Some(2));
        line.body = format!("{reason} From the rest: {}", line.body.plain()).into();
    }

    /// Adds a heading.
    pub fn heading(&mut self, indent: usize, text: &str) {
        self.line(Role::Heading, indent, "", Some(indent), Tone::Bold.of(text));
    }

    /// Adds sentences, whose further lines begin at `hang`.
    pub fn paragraph(&mut self, indent: usize, hang: usize, text: impl Into<Phrase>) {
        self.line(Role::Paragraph, indent, "", Some(hang), text);
    }

    /// Adds a text behind a title; without one it belongs to the title before.
    pub fn field(&mut self, title: &str, text: impl Into<Phrase>) {
        let (indent, width) = self.titles;
        let is_long = width <= title.chars().count();
        if is_long {
            self.heading(indent, title);
        }
        self.line(Role::Field, indent, self.title(if is_long { "" } else { title }), Some(indent + width), text);
    }

    /// Adds a list of claims, each behind the word for its standing.
    pub fn claims(&mut self, rows: &[(Cell, String)]) {
        let (indent, width) = self.titles;
        if !rows.is_empty() {
            self.gap();
        }
        for (word, text) in rows {
            let padding = Cell::new(" ".repeat(width.saturating_sub(word.text().len())));
            self.line(Role::Field, indent, [word.clone(), padding], Some(indent + width), text);
        }
    }

    /// Adds texts behind one title.
    pub fn fields(&mut self, title: &str, texts: &[String]) {
        for (index, text) in texts.iter().enumerate() {
            self.field(if index == 0 { title } else { "" }, text);
        }
    }

    /// Adds a command behind a title. It is not broken, so that it can be pasted.
    pub fn command(&mut self, title: &str, command: &str) {
        self.line(Role::Command, self.titles.0, self.title(title), None, Tone::Code.of(command));
    }

    /// Adds numbered steps, each with its command, below a heading; nothing if there are none.
    pub fn steps(&mut self, heading: &str, steps: impl IntoIterator<Item = (String, Option<String>)>) {
        for (index, (what, command)) in steps.into_iter().enumerate() {
            if index == 0 {
                self.gap();
                self.heading(2, heading);
            }
            self.line(Role::Field, 4, format!("{}  ", index + 1), Some(7), what);
            if let Some(command) = command {
                self.line(Role::Command, 7, "", None, Tone::Faint.of(command.trim_end()));
            }
        }
    }

    /// Adds a table.
    pub fn table<const N: usize>(&mut self, heading: [&str; N], rows: impl IntoIterator<Item = [Cell; N]>) {
        self.push(Block::Table(
            heading.map(|text| Tone::Faint.of(text)).into(),
            rows.into_iter().map(Vec::from).collect(),
        ));
    }

    /// Several reports, each below its title.
    pub fn of_chapters(chapters: Vec<(&'static str, Self)>) -> Self {
        let mut all = Self::default();
        for (title, chapter) in chapters {
            all.blocks.extend(all.blocks.last().map(|_| Block::Gap));
            all.push(Block::Chapter(title, chapter));
        }
        all
    }

    /// Its own pictures.
    pub fn pictures(&self) -> Vec<&Picture> {
        self.blocks
            .iter()
            .filter_map(|block| if let Block::Picture(picture) = block { Some(picture) } else { None })
            .collect()
    }

    fn title(&self, title: &str) -> [Cell; 2] {
        [Tone::Bold.of(title), Cell::new(" ".repeat(self.titles.1.saturating_sub(title.chars().count())))]
    }
}

impl Count {
    /// A count as a table.
    fn table(title: &str, terms: &[Self]) -> Block<'static> {
        let row = |term: &Self| {
            let numbers = [term.adds.map(|adds| format!("{adds:+}")), term.total.map(|total| total.to_string())];
            [term.what.clone()].into_iter().chain(numbers.map(Option::unwrap_or_default)).map(Cell::new).collect()
        };
        Block::Table([title, "adds", "total"].map(Cell::new).into(), terms.iter().map(row).collect())
    }
}

impl Cell {
    /// A text in no tone.
    pub fn new(text: impl AsRef<str>) -> Self {
        Tone::Plain.of(text)
    }

    /// The text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Its tone.
    pub fn tone(&self) -> Tone {
        self.tone
    }
}

impl Tone {
    /// A text in this tone.
    pub fn of(self, text: impl AsRef<str>) -> Cell {
        Cell { text: printable(text.as_ref()).into_owned(), tone: self }
    }
}

impl Phrase {
    fn written(&self, write: impl Fn(&Cell) -> String) -> String {
        self.0.iter().filter(|cell| !cell.text.is_empty()).map(write).collect()
    }

    fn plain(&self) -> String {
        self.written(|cell| cell.text.clone())
    }
}

impl From<&str> for Phrase {
    fn from(text: &str) -> Self {
        Cell::new(text).into()
    }
}

impl From<&String> for Phrase {
    fn from(text: &String) -> Self {
        Cell::new(text).into()
    }
}

impl From<String> for Phrase {
    fn from(text: String) -> Self {
        Cell::new(text).into()
    }
}

impl From<Cell> for Phrase {
    fn from(cell: Cell) -> Self {
        Self(vec![cell])
    }
}

impl<const N: usize> From<[Cell; N]> for Phrase {
    fn from(cells: [Cell; N]) -> Self {
        Self(cells.into())
    }
}
