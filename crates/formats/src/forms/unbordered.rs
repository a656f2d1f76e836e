//! A row of a table of patronictl that has lost its borders: the words in it separate the cells.

use std::ops::Range;

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

use crate::table::{Cell, is_heading};

/// The roles that patronictl shows, those of two words first.
pub const ROLES: [&str; 7] =
    ["Standby Leader", "Sync Standby", "Quorum Standby", "Leader", "Replica", "Promoted", "Master"];

/// The first words of all states that patronictl shows; a sentence goes on with others.
const STATES: [&str; 16] = [
    "None",
    "crashed",
    "creating",
    "custom",
    "in",
    "initdb",
    "initializing",
    "restart",
    "restarting",
    "running",
    "start",
    "starting",
    "stop",
    "stopped",
    "stopping",
    "streaming",
];

/// The cells of a line by column; `None`: it is no row.
pub(super) fn cells(columns: &[&str], line: &str) -> Option<Vec<Cell>> {
    let Some(role) = known_role(line).or_else(|| unknown_role(line)) else { return further_tag(columns, line) };
    let (left, right) = columns.split_at(columns.iter().position(|column| *column == "Role")?);
    let mut cells = cells_before_role(left, line, role.start)?;
    let behind = words(line, role.end..line.len());
    let is_state = |word: &&Range<usize>| !is_number(&line[(*word).clone()]) && line[(*word).clone()] != *"unknown";
    let state = behind.iter().take_while(is_state).count();
    behind[..state].first().is_none_or(|first| is_state_word(&line[first.clone()])).then_some(())?;
    let mut rest = &behind[state..];
    let cell = |column: &&str| {
        let place = match *column {
            "Role" => Some(role.clone()),
            "State" => behind[..state].last().map(|last| behind[0].start..last.end),
            "Tags" => rest.first().map(|first| first.start..line.trim_end().len()),
            column => {
                rest.split_first().filter(|(word, _)| fits(column, &line[(*word).clone()])).map(|(word, others)| {
                    rest = others;
                    word.clone()
                })
            }
        };
        place.map(|place| cell_at(line, place)).unwrap_or_default()
    };
    cells.extend(right.iter().map(cell));
    Some(cells)
}

fn known_role(line: &str) -> Option<Range<usize>> {
    let is_apart = |role: &Range<usize>| {
        line[..role.start].ends_with([' ', '\t']) && line[role.end..].starts_with([' ', '\t', '\r'])
    };
    ROLES.iter().filter_map(|role| line.find(role).map(|at| at..at + role.len())).find(is_apart)
}

/// The cell before the state, in a line whose columns are still aligned.
fn unknown_role(line: &str) -> Option<Range<usize>> {
    let cells = aligned_cells(line, line.len());
    let is_state = |cell: &Range<usize>| line[cell.clone()].split(' ').next().is_some_and(is_state_word);
    let pair = cells.windows(2).skip(1).find(|pair| is_heading(&line[pair[0].clone()]) && is_state(&pair[1]))?;
    Some(pair[0].clone())
}

/// The cells of these columns, which end at the byte `end`. The columns before the member, such as Site, can be empty.
fn cells_before_role(columns: &[&str], line: &str, end: usize) -> Option<Vec<Cell>> {
    let member = columns.iter().position(|column| *column == "Member")?;
    let mut cells = vec![Cell::default(); columns.len()];
    let mut parts = words(line, 0..end);
    for cell in cells[member + 1..].iter_mut().rev() {
        if 1 < parts.len() {
            *cell = cell_at(line, parts.pop()?);
        }
    }
    // Names can contain a blank, so wider gaps are the better borders where the paste has kept them.
    if line.trim().contains("  ") {
        parts = aligned_cells(line, parts.last()?.end);
    }
    for (index, cell) in cells[..=member].iter_mut().enumerate().rev() {
        let Some(mut place) = parts.pop() else { break };
        // A topology puts a plus before a name, and the first column takes all that is left.
        while let Some(before) = parts.pop_if(|part| index == 0 || line[part.clone()] == *"+") {
            place.start = before.start;
        }
        *cell = cell_at(line, place);
    }
    (!cells[member].text.is_empty()).then_some(cells)
}

/// The parts of a line up to the byte `end` that have more than one blank between them.
fn aligned_cells(line: &str, end: usize) -> Vec<Range<usize>> {
    let words = words(line, 0..end);
    let cells = words.chunk_by(|one, next| line[one.end..next.start] == *" ");
    cells.filter_map(|cell| Some(cell.first()?.start..cell.last()?.end)).collect()
}

fn is_state_word(word: &str) -> bool {
    STATES.iter().any(|state| state.eq_ignore_ascii_case(word))
}

/// Whether a word can stand in one of the columns behind the state.
fn fits(column: &str, word: &str) -> bool {
    match column {
        "TL" => is_number(word),
        "Lag in MB" | "Lag" => is_number(word) || word == "unknown",
        "Receive LSN" | "Replay LSN" => word.contains('/') || word == "unknown",
        "Pending restart" => word == "*",
        _ => false,
    }
}

/// A line with nothing but one more tag of the member above, below its other tags.
fn further_tag(columns: &[&str], line: &str) -> Option<Vec<Cell>> {
    const LEAST_INDENT: usize = 12;
    let (start, end) = (line.len() - line.trim_start().len(), line.trim_end().len());
    let is_of_request = ["from: ", "to: "].iter().any(|name| line.trim_start().starts_with(name));
    let is_tag = LEAST_INDENT <= start && line.contains(": ") && !is_of_request && columns.last() == Some(&"Tags");
    is_tag.then(|| {
        let mut cells = vec![Cell::default(); columns.len() - 1];
        cells.push(cell_at(line, start..end));
        cells
    })
}

/// A number as Python prints it; a timeline may be any that JSON and its parser in Python allow, `NaN` among them.
pub(super) fn number(text: &str) -> Option<Value> {
    python::decimal(text).map(Value::Int).or_else(|| text.parse().map(Value::Float).ok())
}

fn is_number(word: &str) -> bool {
    number(word).is_some()
}

fn cell_at(line: &str, place: Range<usize>) -> Cell {
    Cell { text: line[place.clone()].to_owned(), place }
}

/// Where the words of a part of a line stand.
fn words(line: &str, part: Range<usize>) -> Vec<Range<usize>> {
    let mut at = part.start;
    let place = |word: &str| {
        let start = at;
        at += word.len() + 1;
        (!word.is_empty()).then_some(start..start + word.len())
    };
    line[part].split([' ', '\t', '\r']).filter_map(place).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_separate_the_cells() {
        let check = |columns: &[&str], line: &str, expect: &str| {
            let cells = cells(columns, line)
                .map(|cells| cells.iter().map(|cell| cell.text.clone()).collect::<Vec<_>>().join("|"));
            assert_eq!(cells.as_deref().unwrap_or("none"), expect, "{line}");
        };
        let old = ["Member", "Host", "Role", "State", "TL", "Lag in MB", "Tags"];
        check(
            &old,
            "  pg1   10.0.0.1   Sync Standby   in archive recovery   4   12  nosync: true  ",
            "pg1|10.0.0.1|Sync Standby|in archive recovery|4|12|nosync: true",
        );
        check(&old, "my pg 10.0.0.1 Leader running 4", "my pg|10.0.0.1|Leader|running|4||");
        check(&old, "pg1 10.0.0.1 Replica start failed unknown", "pg1|10.0.0.1|Replica|start failed||unknown|");
        check(&old, "                         replicatefrom: pg2", "||||||replicatefrom: pg2");
        check(&old, " Maintenance mode: on", "none");
        check(&old, "                    from: pg1", "none");
        check(&old, "pg1 10.0.0.1 Replica running nan 12", "pg1|10.0.0.1|Replica|running|nan|12|");
        let new = ["Member", "Role", "State", "TL", "Receive LSN", "Lag", "Replay LSN", "Lag"];
        check(
            &new,
            "pg1 Replica streaming 4 0/3000060 0 0/3000000 1",
            "pg1|Replica|streaming|4|0/3000060|0|0/3000000|1",
        );
        check(&new, "the Leader is lost", "none");
        let with_site = ["Site", "Member", "Host", "Role", "State"];
        check(&with_site, "dc1 + pg1 10.0.0.1 Promoted running", "dc1|+ pg1|10.0.0.1|Promoted|running");
        check(&with_site, "us east  my pg  10.0.0.1  Leader  running", "us east|my pg|10.0.0.1|Leader|running");
        check(&with_site, "         pg1    10.0.0.1  Witness  running", "|pg1|10.0.0.1|Witness|running");
    }
}
