//! The rows of a result as psql lays them out: aligned with any border, wrapped, expanded (`\x`), unaligned and as CSV.
//!
//! Lines drawn in Unicode have become ASCII before they get here.
//!
//! Source: PostgreSQL, src/fe_utils/print.c, 13 to 18.

use std::borrow::Cow;
use std::collections::BTreeMap;

use patrolint_model::bounds::MAX_ROWS;

/// The cells of a row by the names of their columns.
pub type Row<'t> = BTreeMap<&'t str, Cow<'t, str>>;

/// What stands at the end of a wrapped cell, and at the start of its rest.
const WRAP_MARKS: [char; 2] = ['.', '…'];

/// The parameters that are read from `SHOW`, which names its only column after them.
pub(super) const SHOWN: [&str; 2] = ["synchronous_standby_names", "synchronous_commit"];

/// The rows of a result; `None`: the text is none.
pub(super) fn rows(text: &str) -> Option<Vec<Row<'_>>> {
    let lines = text.lines().skip_while(|line| line.trim().is_empty() || is_rule(line));
    let lines: Vec<&str> = lines.take(MAX_ROWS).collect();
    match lines.as_slice() {
        [first, ..] if is_record(first) => Some(expanded(&lines)),
        [header, rule, body @ ..] if is_rule(rule) => Some(aligned(header, rule, rows_of(body))),
        [header, body @ ..] if SHOWN.contains(&header.trim_end()) => Some(unaligned(header, '\n', rows_of(body))),
        [header, body @ ..] => {
            unaligned_records(&lines).or_else(|| Some(unaligned(header, separator(header)?, rows_of(body))))
        }
        [] => None,
    }
}

/// The rows of all aligned and expanded results among the lines of a pasted session.
pub fn rows_within<'t>(lines: &[&'t str]) -> Vec<Row<'t>> {
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some([first, rest @ ..]) = lines.get(at..) {
        let rows = |lines: &[&str]| lines.iter().take_while(|line| line.contains('|') || is_record(line)).count();
        at += match rest {
            _ if is_record(first) => {
                found.extend(expanded(&lines[at..=at + rows(rest)]));
                rows(rest) + 1
            }
            [rule, rest @ ..] if is_underline(rule) && first.contains('|') => {
                found.extend(aligned(first, rule, &rest[..rows(rest)]));
                rows(rest) + 2
            }
            _ => 1,
        };
    }
    found
}

/// The length of the result that a part of a session begins with, with its footer. `is_end` recognises the next prompt.
pub(super) fn length(text: &str, is_end: impl Fn(&str) -> bool) -> usize {
    let mut lines = text.split_inclusive('\n').peekable();
    let header = lines.next().unwrap_or_default();
    let rule = lines.next_if(|line| is_underline(line));
    let sign = header.chars().find(|sign| matches!(sign, '|' | ','));
    let has_columns_by_position = rule.is_some_and(|rule| rule.trim().contains(' '));
    let mut length = header.len() + rule.map_or(0, str::len);
    let mut is_first = true;
    while let Some(line) = lines.next().filter(|line| !is_end(line)) {
        let is_row = match sign {
            // An empty line stands between unaligned records.
            Some(sign) => {
                line.contains(sign)
                    || rule.is_none()
                        && line.trim().is_empty()
                        && lines.peek().is_some_and(|next| begins_unaligned(next))
            }
            None if has_columns_by_position => !line.trim().is_empty(),
            // The only value of `SHOW`. A heading in Markdown also has a rule below it.
            None => is_first && SHOWN.contains(&header.trim()),
        };
        if !is_row && !is_footer(line) {
            break;
        }
        (length, is_first) = (length + line.len(), false);
        if is_footer(line) {
            break;
        }
    }
    length
}

/// The lines up to the end of a result. The first one may be blank, which is how a single empty value looks.
fn rows_of<'l, 't>(body: &'l [&'t str]) -> &'l [&'t str] {
    let is_end =
        |(index, line): (usize, &&str)| is_footer(line) || is_rule(line) || 0 < index && line.trim().is_empty();
    &body[..body.iter().enumerate().position(is_end).unwrap_or(body.len())]
}

fn aligned<'t>(header: &'t str, rule: &str, lines: &[&'t str]) -> Vec<Row<'t>> {
    let names: Vec<&str> = cells(header, rule).into_iter().map(str::trim).collect();
    let mut rows: Vec<Row<'t>> = Vec::new();
    for line in lines {
        let cells = cells(line, rule);
        let is_rest = cells.iter().any(|cell| cell.starts_with(WRAP_MARKS));
        let cells = names.iter().copied().zip(cells);
        match rows.last_mut() {
            Some(row) if is_rest => cells.for_each(|(name, cell)| append(row, name, cell)),
            _ => rows.push(cells.map(|(name, cell)| (name, cell.trim().into())).collect()),
        }
    }
    rows
}

/// The cells of a line, with their blanks. Without a border only the gaps in the rule show where they begin.
fn cells<'t>(line: &'t str, rule: &str) -> Vec<&'t str> {
    let rule = rule.trim();
    if rule.starts_with('+') {
        return line.trim().trim_start_matches('|').split('|').collect();
    }
    if !rule.contains(' ') {
        return line.split('|').collect();
    }
    let mut rest = line;
    let cell = |dashes: &str| {
        let (cell, behind) = rest.split_at(rest.char_indices().nth(dashes.len() + 1).map_or(rest.len(), |(at, _)| at));
        rest = behind;
        cell
    };
    rule.split(' ').map(cell).collect()
}

fn expanded<'t>(lines: &[&'t str]) -> Vec<Row<'t>> {
    let (mut rows, mut last_name): (Vec<Row<'t>>, &str) = (Vec::new(), "");
    let has_frame = lines.first().is_some_and(|line| line.starts_with('+'));
    for line in lines {
        if is_record(line) {
            rows.push(Row::new());
            continue;
        }
        let line = if has_frame { line.trim().trim_matches('|') } else { line };
        let (Some((name, value)), Some(row)) = (line.split_once('|'), rows.last_mut()) else { continue };
        if name.trim().is_empty() {
            append(row, last_name, value);
        } else {
            last_name = name.trim();
            row.insert(last_name, value.trim().into());
        }
    }
    rows
}

/// Adds the rest of a wrapped cell to it.
fn append(row: &mut Row<'_>, name: &str, rest: &str) {
    let (Some(cell), Some(rest)) = (row.get_mut(name), rest.strip_prefix(WRAP_MARKS)) else { return };
    let cell = cell.to_mut();
    cell.truncate(cell.strip_suffix(WRAP_MARKS).unwrap_or(cell).len());
    cell.push_str(rest.trim_end());
}

fn unaligned<'t>(header: &'t str, separator: char, lines: &[&'t str]) -> Vec<Row<'t>> {
    let names = || header.trim_end().split(separator);
    lines.iter().map(|line| names().zip(values(line, separator)).collect()).collect()
}

/// Records of `\x` without alignment: a name and a value on each line. `None`: the first line is a header.
fn unaligned_records<'t>(lines: &[&'t str]) -> Option<Vec<Row<'t>>> {
    let sign = record_separator(lines.first()?)?;
    let pairs = || lines.iter().filter_map(|line| line.split_once(sign));
    let is_second_column = |name: &str| matches!(name, "state" | "status" | "slot_type" | "wal_status" | "setting");
    let is_show = pairs().next().is_some_and(|(name, value)| SHOWN.contains(&name) && !SHOWN.contains(&value));
    (is_show || pairs().any(|(name, _)| is_second_column(name))).then_some(())?;
    let mut rows: Vec<Row<'t>> = Vec::new();
    for (name, value) in pairs() {
        let value = values(value, '\n').next().unwrap_or_default();
        match rows.last_mut() {
            Some(row) if !row.contains_key(name) => drop(row.insert(name, value)),
            _ => rows.push(Row::from([(name, value)])),
        }
    }
    Some(rows)
}

/// The values on a line. CSV quotes those that contain a comma or a quote.
fn values(line: &str, separator: char) -> impl Iterator<Item = Cow<'_, str>> {
    let mut is_quoted = false;
    let is_end = move |letter: char| {
        is_quoted ^= letter == '"';
        letter == separator && !is_quoted
    };
    line.trim_end_matches(' ').split(is_end).map(|value| {
        match value.strip_prefix('"').and_then(|it| it.strip_suffix('"')) {
            Some(quoted) => quoted.replace("\"\"", "\"").into(),
            None => value.into(),
        }
    })
}

/// Whether a line begins a record of `\x`: `-[ RECORD 1 ]---+---`.
pub(super) fn is_record(line: &str) -> bool {
    line.strip_prefix('+').unwrap_or(line).starts_with("-[ RECORD ")
}

/// Whether a line separates the names of columns from the rows, or is a part of the frame.
fn is_rule(line: &str) -> bool {
    let line = line.trim_end();
    line.strip_prefix('+').unwrap_or(line).starts_with("--")
        && line.bytes().all(|byte| matches!(byte, b'-' | b'+' | b' '))
}

/// Whether a line is the rule below the names of the columns, in a result without a frame.
pub(super) fn is_underline(line: &str) -> bool {
    line.starts_with('-') && is_rule(line)
}

/// Whether a line is the first one of an unaligned result of the views that are read.
pub(super) fn begins_unaligned(line: &str) -> bool {
    record_separator(line).is_some() || SHOWN.contains(&line.trim_end())
}

/// Whether a line counts the rows: `(2 rows)`, in any language.
fn is_footer(line: &str) -> bool {
    line.strip_prefix('(')
        .is_some_and(|rest| rest.starts_with(|first: char| first.is_ascii_digit()) && rest.trim_end().ends_with(')'))
}

/// What separates the names of columns in a line that holds nothing else: CSV, `psql -A`, or `patronictl query`.
pub(super) fn separator(line: &str) -> Option<char> {
    [',', '|', '\t'].into_iter().find(|sign| line.contains(*sign) && line.trim_end().split(*sign).all(is_column))
}

/// What follows the name on the first line of an unaligned record of the views that are read.
fn record_separator(line: &str) -> Option<char> {
    let at = line.find([',', '|'])?;
    let is_first =
        matches!(&line[..at], "application_name" | "pid" | "slot_name" | "name") || SHOWN.contains(&&line[..at]);
    line[at..].chars().next().filter(|_| is_first)
}

fn is_column(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_')
}
