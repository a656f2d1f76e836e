//! Files of environment variables, as systemd's `EnvironmentFile=` reads them; `export` before a name is stepped over.

use std::ops::Range;

/// One `NAME=value`.
#[derive(Clone, PartialEq, Eq)]
pub struct Assignment {
    /// Name of the variable.
    pub name: String,
    /// Where the name stands.
    pub name_range: Range<usize>,
    /// The value, without quotes and escapes.
    pub value: String,
    /// Where the value stands, quotes included.
    pub range: Range<usize>,
}

/// What a file of variables contains.
#[derive(Default)]
pub struct Variables {
    /// All assignments in order.
    pub assignments: Vec<Assignment>,
    /// Where the names stand of lines that set nothing, such as `NAME: value`.
    pub(crate) strays: Vec<Range<usize>>,
}

/// Reads a file. Lines without `=` set nothing, those that begin with `#` or `;` are comments; a backslash at the end joins a
/// line with the next; text in quotes may span lines. A name has letters, digits and underscores alone.
///
/// Source: systemd, `parse_env_file_internal` and `env_name_is_valid`, 255.
pub fn read(text: &str) -> Variables {
    let mut found = Variables::default();
    let mut rest = text;
    while !rest.is_empty() {
        let trimmed = rest.trim_start();
        let line = trimmed.split(['\n', '\r']).next().unwrap_or_default();
        let at = text.len() - trimmed.len();
        let is_comment = line.starts_with(['#', ';']);
        let equals = line.find('=').filter(|_| !is_comment);
        let Some(equals) = equals else {
            if !is_comment {
                found.strays.extend(first_name(text, at));
            }
            rest = &trimmed[line.len()..];
            continue;
        };
        let name = line[..equals].trim_end();
        let name = name.strip_prefix("export").filter(|rest| rest.starts_with([' ', '\t'])).unwrap_or(name).trim();
        let name_end = at + line[..equals].trim_end().len();
        let (value, range) = value(text, at + equals + 1);
        rest = &text[range.end..];
        // Up to the end of the line there are only blanks left.
        match is_name(name) {
            true => found.assignments.push(Assignment {
                name: name.to_owned(),
                name_range: name_end - name.len()..name_end,
                value,
                range,
            }),
            false => found.strays.extend(first_name(text, at)),
        }
    }
    found
}

/// The largest text that is taken for a file of variables, in bytes.
const MAX_BYTES: usize = 1 << 20;

/// Whether a file consists of `NAME=value` lines.
pub fn sets_only_variables(text: &str) -> bool {
    let mut lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';'])).peekable();
    text.len() <= MAX_BYTES && lines.peek().is_some() && lines.all(is_assignment)
}

/// Whether a line sets a variable with a name in capitals, or one of Patroni's, such as `PATRONI_admin_PASSWORD`.
pub fn is_assignment(line: &str) -> bool {
    let name = line.strip_prefix("export ").unwrap_or(line).split_once('=').map(|(name, _)| name);
    let is_of_name = |letter: char| letter.is_ascii_uppercase() || letter.is_ascii_digit() || letter == '_';
    name.is_some_and(|name| is_name(name) && (name.starts_with("PATRONI_") || name.chars().all(is_of_name)))
}

fn is_name(text: &str) -> bool {
    !text.starts_with(|first: char| first.is_ascii_digit()) && !text.is_empty() && text.bytes().all(is_of_name)
}

fn is_of_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

/// The name that a line begins with, `-` of a list stepped over.
fn first_name(text: &str, line: usize) -> Option<Range<usize>> {
    let start = line + text[line..].len() - text[line..].trim_start_matches(['-', ' ', '\t', '"', '\'']).len();
    let length = text[start..].bytes().take_while(|byte| is_of_name(*byte)).count();
    (0 < length).then(|| start..start + length)
}

/// The value that starts at `start`, and where it stands.
fn value(text: &str, start: usize) -> (String, Range<usize>) {
    let mut value = String::new();
    let mut characters = text[start..].char_indices().peekable();
    // Blanks at the end of an unquoted value do not count.
    let mut kept = 0;
    let (mut first, mut end) = (None, start);
    while let Some((offset, character)) = characters.next() {
        let at = start + offset;
        match character {
            '\n' | '\r' => break,
            ' ' | '\t' if value.len() == kept && value.is_empty() && first.is_none() => continue,
            '\\' => match characters.next() {
                Some((_, '\n')) | None => continue,
                Some((_, escaped)) => {
                    value.push(escaped);
                    kept = value.len();
                }
            },
            '"' | '\'' if kept == value.len() && first.is_none_or(|_| is_after_quote(text, end)) => {
                while let Some((_, inner)) = characters.next() {
                    match inner {
                        _ if inner == character => break,
                        '\\' if character == '"' => match characters.next() {
                            Some((_, '\n')) | None => {}
                            Some((_, escaped)) => {
                                if !matches!(escaped, '"' | '\\' | '`' | '$') {
                                    value.push('\\');
                                }
                                value.push(escaped);
                            }
                        },
                        _ => value.push(inner),
                    }
                }
                kept = value.len();
            }
            _ => {
                value.push(character);
                if !character.is_whitespace() {
                    kept = value.len();
                }
            }
        }
        first.get_or_insert(at);
        end = characters.peek().map_or(text.len(), |(offset, _)| start + offset);
    }
    value.truncate(kept);
    let first = first.unwrap_or(end);
    let end = first + text[first..end].trim_end().len();
    (value, first..end)
}

/// Whether a quoted part has just ended there.
fn is_after_quote(text: &str, end: usize) -> bool {
    text[..end].ends_with(['"', '\''])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expect: &[(&str, &str)]) {
        let found = read(text).assignments;
        let found: Vec<_> = found.iter().map(|one| (one.name.as_str(), one.value.as_str())).collect();
        assert_eq!(found, expect, "{text:?}");
    }

    #[test]
    fn quotes_comments_and_joined_lines() {
        check("A=b\nC=d e \n", &[("A", "b"), ("C", "d e")]);
        check("# A=b\n;C=d\n\n  E = f\nexport G=h", &[("E", "f"), ("G", "h")]);
        check("A=\"b # c\"\nB='d \"e\"'\nC=f # g", &[("A", "b # c"), ("B", "d \"e\""), ("C", "f # g")]);
        check("A=b \\\nc\nD=\"e\\\"f\\n\"", &[("A", "b c"), ("D", "e\"f\\n")]);
        check("A=\nB=\"\"\nC", &[("A", ""), ("B", "")]);
        check("A=\"scope: x\nname: y\"\nB=1", &[("A", "scope: x\nname: y"), ("B", "1")]);
        check("A=it's\nB='a'\"b\"\r\n", &[("A", "it's"), ("B", "ab")]);
        check("A='unfinished", &[("A", "unfinished")]);
    }

    #[test]
    fn a_range_is_that_of_the_value() {
        let text = "A= \"b\" \nC=d";
        let ranges: Vec<_> = read(text).assignments.into_iter().map(|one| &text[one.range]).collect();
        assert_eq!(ranges, ["\"b\"", "d"]);
    }

    #[test]
    fn lines_that_set_nothing_are_named_without_their_values() {
        let text = "A: b=\n# C: d\n - E: f\nG H=i\n1J=k\nL=m\n??\n";
        let strays: Vec<_> = read(text).strays.into_iter().map(|range| &text[range]).collect();
        assert_eq!(strays, ["A", "E", "G", "1J"]);
        check(text, &[("L", "m")]);
    }
}
