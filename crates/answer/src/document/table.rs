//! Tables for people: columns that fit the width, with cells that are broken into lines.

use std::io::{self, Write};

use unicode_width::UnicodeWidthStr;

use crate::document::Cell;
use crate::document::palette::Palette;
use crate::document::terminal::Look;

/// Blanks between two columns.
const GAP: usize = 3;
/// No column gets narrower than this, if it was not narrower to begin with.
const NARROWEST: usize = 10;

/// Writes a table below a heading, indented by two blanks, in lines of at most `width` columns where that can be.
///
/// # Errors
///
/// The writer fails.
pub(crate) fn write(
    heading: &[Cell],
    rows: &[Vec<Cell>],
    palette: Palette,
    width: usize,
    out: &mut dyn Write,
) -> io::Result<()> {
    let rows = || std::iter::once(heading).chain(rows.iter().map(Vec::as_slice));
    let natural = (0..heading.len())
        .map(|column| rows().map(|row| row[column].text.width()).max().unwrap_or(0).min(width.max(NARROWEST)));
    let longest_word = |column: usize| rows().flat_map(|row| row[column].text.split(' ')).map(str::width).max();
    let least: Vec<usize> = (0..heading.len()).map(|column| longest_word(column).unwrap_or(0).max(NARROWEST)).collect();
    let (natural, room): (Vec<usize>, _) =
        (natural.collect(), |gap| width.saturating_sub(2 + gap * (heading.len() - 1)));
    // With many columns, narrower gaps often save breaking a cell.
    let gap = if heading.len() > 3 && natural.iter().sum::<usize>() > room(GAP) { GAP - 1 } else { GAP };
    let widths = fitted(natural, &least, room(gap));
    for row in rows() {
        let cells: Vec<Vec<String>> = row.iter().zip(&widths).map(|(cell, width)| broken(&cell.text, *width)).collect();
        let height = cells.iter().map(Vec::len).max().unwrap_or(0);
        for line in 0..height {
            let mut text = String::new();
            let mut pending = 2;
            for column in 0..heading.len() {
                let piece = cells[column].get(line).map_or("", String::as_str);
                if !piece.is_empty() {
                    text.push_str(&" ".repeat(pending));
                    text.push_str(&palette.tone(row[column].tone, piece));
                    pending = 0;
                }
                pending += widths[column] - piece.width().min(widths[column]) + gap;
            }
            writeln!(out, "{text}")?;
        }
    }
    Ok(())
}

/// Takes from the widest column until all fit, but leaves each one its `least` width.
fn fitted(mut widths: Vec<usize>, least: &[usize], room: usize) -> Vec<usize> {
    while room < widths.iter().sum() {
        let Some((widest, _)) = widths.iter_mut().zip(least).filter(|(width, least)| **width > **least).max() else {
            break;
        };
        *widest -= 1;
    }
    widths
}

/// The lines of a cell.
fn broken(text: &str, width: usize) -> Vec<String> {
    Look::new(false, Some(width)).wrap("", "", text).lines().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_fit_the_width() {
        let check = |width, expected: &str| {
            let rows = [[Cell::new("a"), Cell::new("one two three four")], [Cell::new("bb"), Cell::new("x")]];
            let mut out = Vec::new();
            write(&["k", "value"].map(Cell::new), &rows.map(Vec::from), Palette::new(false), width, &mut out)
                .expect("memory");
            assert_eq!(String::from_utf8(out).expect("text"), expected, "{width}");
        };
        check(80, "  k    value\n  a    one two three four\n  bb   x\n");
        check(20, "  k    value\n  a    one two three\n       four\n  bb   x\n");
        check(1, "  k    value\n  a    one two\n       three four\n  bb   x\n");
    }
}
