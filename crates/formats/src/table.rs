//! Tables as programs print them and people paste them: between pipes, with tabs, or what is left of them.
//!
//! A table is found by the names of its columns, which stand one after another. A column with another name keeps its place among them.
//! Its lines may be wrapped, or all of them one line; its borders may be lost. Nothing here takes more than linear time.

use std::ops::Range;

use patrolint_model::bounds::MAX_ROWS;

/// A cell: its text without the blanks around it, and where it stands.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cell {
    /// The text; parts on several lines of a row are joined by line breaks.
    pub text: String,
    /// From its first byte to behind its last one.
    pub place: Range<usize>,
}

/// The columns of a table, where they stand, and how it separates them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    /// The columns from left to right.
    pub columns: Vec<TableColumn>,
    /// From the beginning of its line to behind its last separator.
    pub place: Range<usize>,
    separator: Separator,
    /// Whether a pipe stands before the first column.
    has_outer: bool,
}

/// A column in a header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TableColumn {
    /// One of the names that were looked for, or the heading as it is written.
    pub name: String,
    /// Where its heading stands.
    pub place: Range<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Separator {
    /// So many pipes in a row.
    Pipes(usize),
    Tabs,
    Blanks,
}

/// The rows of a table, and where it ends.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Rows {
    /// The cells of each row by column; a row that is cut short has fewer.
    pub rows: Vec<Vec<Cell>>,
    /// How many more there are than [`MAX_ROWS`].
    pub left_out: usize,
    /// Where the text behind the last row begins.
    pub end: usize,
}

/// A row is on so many lines at most, however it is wrapped.
const MAX_LINES_OF_A_ROW: usize = 12;

/// A longer text is a sentence, not the heading of a column.
const MAX_HEADING_BYTES: usize = 32;

const MAX_COLUMNS: usize = 32;

impl Header {
    /// Reads a header that begins at a byte of the text: names of columns with nothing but separators between them.
    pub fn read(text: &str, start: usize, names: &[&str]) -> Option<Self> {
        let first = behind_separators(text, start);
        let has_outer = text[start..first].contains('|');
        let mut columns = Vec::new();
        let mut at = start;
        while columns.len() < MAX_COLUMNS {
            let begin = behind_separators(text, at);
            let begins_cell = match columns.is_empty() {
                // Words before a table with borders are no column of it.
                true => has_outer || !text[begin..].lines().next().unwrap_or_default().trim_end().ends_with('|'),
                false => is_between_cells(&text[at..begin], has_outer),
            };
            let heading = begins_cell.then(|| heading_at(&text[begin..], has_outer, names)).flatten();
            let Some((name, length)) = column_at(&text[begin..], heading, names) else { break };
            columns.push(TableColumn { name: name.to_owned(), place: begin..begin + length });
            at = begin + length;
        }
        let last = columns.last()?.place.end;
        // On one line with its rows, a header ends at its last pipe, which may be wrapped alone.
        let mut below = Lines { text, at: last };
        let is_pipe = |line: &Range<usize>| text[line.clone()].trim() == "|";
        let end = match below.next() {
            Some(rest) if text[rest.clone()].trim_start().starts_with('|') => {
                last + text[rest].find('|').unwrap_or(0) + 1
            }
            Some(rest) if text[rest.clone()].trim().is_empty() => {
                below.next().filter(is_pipe).map_or(last, |line| line.end)
            }
            _ => last,
        };
        let between = &text[start..end];
        let separator = match between.matches('|').count() {
            0 if between.contains('\t') => Separator::Tabs,
            0 => Separator::Blanks,
            pipes => Separator::Pipes(pipes),
        };
        Some(Self { columns, place: start..end, separator, has_outer })
    }

    /// The index of the column with this name.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|column| column.name == name)
    }

    /// Reads the rows below the header. A row without a cell in the column `key` continues the one above. `of_words` takes a line apart
    /// that has no separators but blanks; `None` ends the table.
    pub fn rows(&self, text: &str, key: usize, of_words: &dyn Fn(&str) -> Option<Vec<Cell>>) -> Rows {
        let mut rows = Rows { rows: Vec::new(), left_out: 0, end: self.place.end };
        let mut lines = Lines { text, at: self.place.end };
        // A header that is cut off ends with the beginning of a name.
        if let Some(rest) = lines.peek().filter(|rest| self.has_outer && !text[rest.clone()].contains('|')) {
            lines.at = rest.end + 1;
        }
        while let Some(line) = lines.peek() {
            let shown = text[line.clone()].trim();
            // The name of the table may stand in the rule below the header.
            let is_title = || rows.rows.is_empty() && shown.starts_with('+') && shown.ends_with('+');
            if shown.is_empty() || is_rule(shown) || is_title() {
                lines.at = line.end + 1;
                continue;
            }
            let Some((cells, end)) = self.row(&lines, line.clone(), of_words) else { break };
            // The header of the next table.
            let is_name = |row: &Vec<Cell>| row.iter().any(|cell| cell.text == self.columns[key].name);
            if cells.iter().any(is_name) {
                break;
            }
            for cells in cells {
                rows.add(cells, key);
                // The last one is kept for the lines that may continue it.
                if MAX_ROWS + 1 < rows.rows.len() {
                    rows.rows.swap_remove(MAX_ROWS);
                    rows.left_out += 1;
                }
            }
            (lines.at, rows.end) = (end + 1, end);
        }
        rows.left_out += rows.rows.drain(MAX_ROWS.min(rows.rows.len())..).count();
        // Without rows the table ends with the header, whose line can go on with blanks or a carriage return.
        if let Some(rest) = (Lines { text, at: rows.end }).peek().filter(|rest| text[rest.clone()].trim().is_empty()) {
            rows.end = rest.end;
        }
        // The rule below the last row belongs to the table.
        while let Some(line) =
            (Lines { text, at: rows.end + 1 }).peek().filter(|line| is_rule(text[line.clone()].trim()))
        {
            rows.end = line.end;
        }
        rows.end = rows.end.min(text.len());
        // A paste with an empty line after each line has one before that rule, too.
        let is_double_spaced = text[self.place.end..rows.end].lines().skip(1).any(|line| line.trim().is_empty());
        let mut below = Lines { text, at: rows.end + 1 };
        if let (true, Some(gap), Some(rule)) = (is_double_spaced, below.next(), below.next())
            && text[gap].trim().is_empty()
            && is_rule(text[rule.clone()].trim())
        {
            rows.end = rule.end;
        }
        rows
    }

    /// The rows that begin on a line, and where the last of them ends.
    fn row(
        &self,
        lines: &Lines<'_>,
        line: Range<usize>,
        of_words: &dyn Fn(&str) -> Option<Vec<Cell>>,
    ) -> Option<(Vec<Vec<Cell>>, usize)> {
        let text = lines.text;
        let separator = match self.separator {
            Separator::Pipes(pipes) => return self.between_pipes(lines, line, pipes),
            Separator::Tabs if text[line.clone()].contains('\t') => '\t',
            _ => {
                let cells = of_words(&text[line.clone()])?;
                let moved =
                    |cell: Cell| Cell { place: cell.place.start + line.start..cell.place.end + line.start, ..cell };
                return Some((vec![cells.into_iter().map(moved).collect()], line.end));
            }
        };
        // A value with a line break goes on below, up to the line with the last separators of the row.
        let count = |range: Range<usize>| text[range].matches(separator).count() + 1;
        let below = (Lines { text, at: line.end + 1 }).take(MAX_LINES_OF_A_ROW);
        let mut ends = below.take_while(|below| !text[below.clone()].trim().is_empty()).map(|below| below.end);
        let is_cut = count(line.clone()) < self.columns.len();
        let end = ends.find(|end| is_cut && self.columns.len() <= count(line.start..*end));
        let mut end = end.filter(|end| count(line.start..*end) == self.columns.len()).unwrap_or(line.end);
        // No separator follows the last value, so its further lines show only by their form: `name: value`.
        let is_continued = |below: &Range<usize>| {
            let name = text[below.clone()].split_once(": ").map(|(name, _)| name).unwrap_or_default();
            let is_name =
                !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase() || b"._".contains(&byte));
            is_name && !text[below.clone()].contains(separator)
        };
        let mut further = Vec::new();
        if text[line.start..end].rsplit(separator).next().is_some_and(|last| last.contains(": ")) {
            for below in (Lines { text, at: end + 1 }).take_while(is_continued) {
                let mut row = vec![Cell::default(); self.columns.len().saturating_sub(1)];
                row.push(cell(text, below.clone()));
                further.push((row, below.end));
            }
        }
        let first: Vec<Cell> = cells(text, line.start..end, separator).collect();
        end = further.last().map_or(end, |(_, end)| *end);
        Some((std::iter::once(first).chain(further.into_iter().map(|(row, _)| row)).collect(), end))
    }

    fn between_pipes(&self, lines: &Lines<'_>, line: Range<usize>, pipes: usize) -> Option<(Vec<Vec<Cell>>, usize)> {
        let text = lines.text;
        let count = |range: Range<usize>| text[range].bytes().filter(|byte| *byte == b'|').count();
        // What a person typed below a table may contain pipes, too.
        let lead = |range: Range<usize>| text[range].split('|').next().unwrap_or_default().trim();
        let is_other = self.has_outer && lead(self.place.clone()).is_empty() && !lead(line.clone()).is_empty();
        if count(line.clone()) == 0 || is_other && count(line.clone()) != pipes {
            return None;
        }
        if let Some(cells) = self.by_position(text, line.clone()).filter(|_| count(line.clone()) != pipes) {
            return Some((vec![cells], line.end));
        }
        let (mut end, mut found) = (line.end, count(line.clone()));
        // Rows are as long as the header: if that is on one line, they are.
        let is_wrapped = text[self.place.clone()].trim().contains('\n');
        for below in (Lines { text, at: line.end + 1 }).take(if is_wrapped { MAX_LINES_OF_A_ROW } else { 0 }) {
            let shown = text[below.clone()].trim();
            if found % pipes == 0 || shown.is_empty() || is_rule(shown) {
                break;
            }
            found += count(below.clone());
            end = below.end;
        }
        let rows = if pipes < found && found % pipes == 0 {
            self.of_one_line(text, line.start..end, pipes)
        } else {
            vec![self.inner(text, line.start..end).collect()]
        };
        Some((rows, end))
    }

    /// The cells between pipes, without what stands outside of the outer ones.
    fn inner<'t>(&self, text: &'t str, row: Range<usize>) -> impl Iterator<Item = Cell> + use<'t> {
        cells(text, row, '|').skip(usize::from(self.has_outer)).take(self.columns.len())
    }

    /// Several rows on one line.
    fn of_one_line(&self, text: &str, row: Range<usize>, pipes: usize) -> Vec<Vec<Cell>> {
        let mut start = row.start;
        let pipe = |(at, byte): (usize, u8)| (byte == b'|').then_some(row.start + at + 1);
        let ends: Vec<usize> =
            text[row.clone()].bytes().enumerate().filter_map(pipe).skip(pipes - 1).step_by(pipes).collect();
        let row = |end: usize| {
            let cells = self.inner(text, start..end).collect();
            start = end;
            cells
        };
        ends.into_iter().map(row).collect()
    }

    /// The cells of a row that has a pipe below each pipe of the header, and others in its values.
    fn by_position(&self, text: &str, row: Range<usize>) -> Option<Vec<Cell>> {
        let header = text[self.place.clone()].trim_start_matches('\n');
        let mut pipes =
            header.chars().enumerate().filter(|(_, character)| *character == '|').map(|(column, _)| column).peekable();
        let mut found = Vec::new();
        for (column, (at, character)) in text[row.clone()].char_indices().enumerate() {
            if pipes.next_if_eq(&column).is_some() {
                (character == '|').then_some(())?;
                found.push(row.start + at);
            }
        }
        let is_whole = pipes.peek().is_none() && found.len() == self.columns.len() + 1;
        is_whole.then(|| found.windows(2).map(|pair| cell(text, pair[0] + 1..pair[1])).collect())
    }
}

impl Rows {
    /// Adds a row, or, if its cell in the column `key` is empty, its cells to those of the row above.
    fn add(&mut self, cells: Vec<Cell>, key: usize) {
        let is_continued =
            cells.get(key).is_none_or(|cell| cell.text.is_empty()) && cells.iter().any(|cell| !cell.text.is_empty());
        match self.rows.last_mut().filter(|_| is_continued) {
            Some(above) => {
                for (above, cell) in above.iter_mut().zip(cells).filter(|(_, cell)| !cell.text.is_empty()) {
                    if above.text.is_empty() {
                        *above = cell;
                        continue;
                    }
                    above.text.push('\n');
                    above.text.push_str(&cell.text);
                    above.place.end = cell.place.end;
                }
            }
            None => self.rows.push(cells),
        }
    }
}

/// The lines of a text from a byte on, without their breaks.
struct Lines<'t> {
    text: &'t str,
    at: usize,
}

impl Lines<'_> {
    fn peek(&self) -> Option<Range<usize>> {
        let rest = self.text.get(self.at..).filter(|rest| !rest.is_empty())?;
        Some(self.at..self.at + rest.find('\n').unwrap_or(rest.len()))
    }
}

impl Iterator for Lines<'_> {
    type Item = Range<usize>;

    fn next(&mut self) -> Option<Self::Item> {
        let line = self.peek()?;
        self.at = line.end + 1;
        Some(line)
    }
}

/// Whether a line is one of a table's own: `+----+`, `|---|:-:|`, `=====`, or the end of one that was wrapped: `-+`.
pub(crate) fn is_rule(line: &str) -> bool {
    let is_of = |bytes: &[u8]| line.bytes().all(|byte| bytes.contains(&byte));
    line.contains("--") && is_of(b"+-|=: \t") || line.ends_with('+') && is_of(b"+-")
}

/// Whether a character separates cells, or is a part of a line between them.
pub(crate) fn is_separator(character: char) -> bool {
    character.is_ascii_whitespace() || matches!(character, '|' | '*' | '+' | '-')
}

/// Whether a text looks like the name of a column, or like a role: a few words that begin with a capital.
pub fn is_heading(text: &str) -> bool {
    text.len() <= MAX_HEADING_BYTES
        && text.starts_with(|first: char| first.is_ascii_uppercase())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b" _-/%()".contains(&byte))
}

fn behind_separators(text: &str, at: usize) -> usize {
    text.len() - text[at..].trim_start_matches(is_separator).len()
}

/// Whether this is all that stands between two cells of one row. Only outer pipes show that a row goes on in the next line.
fn is_between_cells(gap: &str, has_outer: bool) -> bool {
    match gap.trim() {
        "|" => has_outer || !gap.contains('\n'),
        "" => !has_outer && !gap.contains('\n') && gap != " ",
        _ => false,
    }
}

/// The cell that a text begins with, if it can be a heading.
fn heading_at<'t>(text: &'t str, has_outer: bool, names: &[&str]) -> Option<&'t str> {
    let start = &text[..text.floor_char_boundary(MAX_HEADING_BYTES + 2)];
    let cell = start.split(['|', '\t', '\r', '\n']).next()?.split("  ").next()?.trim_end();
    let is_whole = match has_outer {
        true => text[cell.len()..].trim_start().starts_with('|'),
        // The beginning of a known name is what is left of a header that is cut off or wrapped.
        false => !names.iter().any(|name| name.starts_with(cell)),
    };
    (is_whole && is_heading(cell)).then_some(cell)
}

/// The name of the column that a text begins with, and how long it is there. `heading` is the whole cell, if its ends show.
fn column_at<'a>(text: &'a str, heading: Option<&'a str>, names: &[&'a str]) -> Option<(&'a str, usize)> {
    let known = name_at(text, names);
    let Some(heading) = heading.filter(|heading| !names.contains(heading)) else { return known };
    // "Member Host" are two columns, but "Lag in seconds" is not the column "Lag".
    let known = known.filter(|(_, length)| name_at(text[*length..].trim_start(), names).is_some());
    known.or(Some((heading, heading.len())))
}

/// The longest name that a text begins with, and how long it is there; its words may stand on two lines.
fn name_at<'n>(text: &str, names: &[&'n str]) -> Option<(&'n str, usize)> {
    let length = |name: &str| {
        let mut at = 0;
        for word in name.split(' ') {
            let rest = &text[at..];
            let blanks = if at == 0 { 0 } else { rest.len() - rest.trim_start_matches([' ', '\n', '\r']).len() };
            let is_there = rest[blanks..].starts_with(word) && (at == 0 || 0 < blanks);
            at += is_there.then_some(blanks + word.len())?;
        }
        let is_end = text[at..].chars().next().is_none_or(|next| !next.is_alphanumeric() && !matches!(next, '_' | ':'));
        is_end.then_some(at)
    };
    let found = names.iter().filter_map(|name| Some((*name, length(name)?)));
    found.max_by_key(|(_, length)| *length)
}

fn cells(text: &str, row: Range<usize>, separator: char) -> impl Iterator<Item = Cell> {
    let mut at = row.start;
    text[row].split(separator).map(move |part| {
        let start = at;
        at += part.len() + 1;
        cell(text, start..start + part.len())
    })
}

/// The cell in a part of a text. What is wrapped in it is one line.
fn cell(text: &str, part: Range<usize>) -> Cell {
    let inner = &text[part.clone()];
    let start = part.start + inner.len() - inner.trim_start().len();
    let bare = inner.trim();
    let text = match bare.contains('\n') {
        true => bare.split('\n').map(str::trim).collect::<Vec<_>>().join(" "),
        false => bare.to_owned(),
    };
    Cell { text, place: start..start + bare.len() }
}
