//! `pg_hba.conf` and `pg_ident.conf` as PostgreSQL splits them: lines, fields and values, each with its place.
//!
//! Source: src/backend/libpq/hba.c, `tokenize_auth_file`, `next_field_expand` and `next_token`, PostgreSQL 10 to 18.

use std::ops::Range;

/// How a major of PostgreSQL splits a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dialect {
    /// Whether a backslash at the end of a line joins the next one to it.
    pub joins_lines: bool,
    /// Whether a carriage return inside a line separates values. At the end of a line it is always ignored.
    pub splits_at_return: bool,
    /// The longest value, in bytes; `None`: any length does.
    pub max_value_bytes: Option<usize>,
}

/// A line with at least one field; of lines joined by backslashes all of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The fields in their order.
    pub fields: Vec<Field>,
    /// From the first field to the end of the last one, in bytes of the text.
    pub place: Range<usize>,
    /// The value that is longer than PostgreSQL reads, if there is one.
    pub(crate) too_long: Option<Range<usize>>,
}

/// A field: values separated by commas, at least one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// The values in their order.
    pub values: Vec<Value>,
}

/// One value of a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Value {
    /// Without its quotes.
    pub text: String,
    /// Whether it begins with a quote: then it is no keyword.
    pub is_quoted: bool,
    /// Its place in the text, quotes included.
    pub(crate) place: Range<usize>,
}

impl Field {
    /// The place of all values.
    pub fn place(&self) -> Range<usize> {
        let end = self.values.last().map_or(0, |last| last.place.end);
        self.values.first().map_or(0, |first| first.place.start)..end
    }
}

impl Value {
    /// Whether it is this keyword, which in quotes would be a name.
    pub fn is_keyword(&self, keyword: &str) -> bool {
        !self.is_quoted && self.text == keyword
    }

    /// The file whose content takes its place: `@file`.
    pub fn file(&self) -> Option<&str> {
        self.text.strip_prefix('@').filter(|name| !self.is_quoted && !name.is_empty())
    }
}

/// The lines of a text that have fields.
pub fn lines(text: &str, dialect: Dialect) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut characters: Vec<(usize, char)> = Vec::new();
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        let bare = line.trim_end_matches(['\r', '\n']);
        let continued = bare.strip_suffix('\\').filter(|_| dialect.joins_lines);
        let kept = continued.unwrap_or(bare);
        characters.extend(kept.char_indices().map(|(offset, character)| (start + offset, character)));
        start += line.len();
        if continued.is_none() {
            lines.extend(Scanner { characters: &characters, at: 0, dialect }.line());
            characters.clear();
        }
    }
    lines.extend(Scanner { characters: &characters, at: 0, dialect }.line());
    lines
}

/// Reads one line.
struct Scanner<'a> {
    /// Its characters with their offsets in the text.
    characters: &'a [(usize, char)],
    at: usize,
    dialect: Dialect,
}

impl Scanner<'_> {
    fn line(mut self) -> Option<Line> {
        let mut fields: Vec<Field> = Vec::new();
        let mut too_long = None;
        while self.at < self.characters.len() && too_long.is_none() {
            let mut values = Vec::new();
            while let Some((value, is_followed)) = self.value() {
                let is_too_long = self.dialect.max_value_bytes.is_some_and(|most| most < value.text.len());
                too_long = is_too_long.then(|| value.place.clone());
                values.push(value);
                if !is_followed || is_too_long {
                    break;
                }
            }
            fields.extend((!values.is_empty()).then_some(Field { values }));
        }
        let place = fields.first()?.place().start..fields.last()?.place().end;
        Some(Line { fields, place, too_long })
    }

    /// The next value, and whether a comma behind it announces another one of the same field.
    fn value(&mut self) -> Option<(Value, bool)> {
        let splits_at_return = self.dialect.splits_at_return;
        let is_blank = |character: char| matches!(character, ' ' | '\t') || splits_at_return && character == '\r';
        while self.peek().is_some_and(|character| is_blank(character) || character == ',') {
            self.at += 1;
        }
        let start = self.at;
        let mut text = String::new();
        let (mut in_quotes, mut has_quotes, mut is_quoted, mut was_quote) = (false, false, false, false);
        while let Some(character) = self.peek() {
            if !in_quotes && (is_blank(character) || matches!(character, ',' | '#')) {
                break;
            }
            if character != '"' || was_quote {
                text.push(character);
            }
            // Two quotes within quotes are one.
            was_quote = in_quotes && character == '"' && !was_quote;
            if character == '"' {
                in_quotes = !in_quotes;
                has_quotes = true;
                is_quoted |= text.is_empty();
            }
            self.at += 1;
        }
        let place = self.offset(start)..self.end(start);
        let is_followed = self.peek() == Some(',');
        if self.peek() == Some('#') {
            self.at = self.characters.len();
        }
        (has_quotes || !text.is_empty()).then_some((Value { text, is_quoted, place }, is_followed))
    }

    fn peek(&self) -> Option<char> {
        self.characters.get(self.at).map(|(_, character)| *character)
    }

    fn offset(&self, index: usize) -> usize {
        self.characters.get(index).map_or(0, |(offset, _)| *offset)
    }

    /// Where the last character before the current one ends.
    fn end(&self, start: usize) -> usize {
        match self.at.checked_sub(1).filter(|last| start <= *last).and_then(|last| self.characters.get(last)) {
            Some((offset, character)) => offset + character.len_utf8(),
            None => self.offset(start),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEWEST: Dialect = Dialect { joins_lines: true, splits_at_return: false, max_value_bytes: None };

    /// `fields` as texts: values joined by `|`, quoted ones behind a `"`.
    #[track_caller]
    fn check(text: &str, dialect: Dialect, expect: &[&[&str]]) {
        let value = |value: &Value| format!("{}{}", if value.is_quoted { "\"" } else { "" }, value.text);
        let field = |field: &Field| field.values.iter().map(value).collect::<Vec<_>>().join("|");
        let read: Vec<Vec<String>> =
            lines(text, dialect).iter().map(|line| line.fields.iter().map(field).collect()).collect();
        assert_eq!(read, expect, "{text:?}");
    }

    #[test]
    fn fields_and_values() {
        check("local  all\tall peer # why\n\n# none\n", NEWEST, &[&["local", "all", "all", "peer"]]);
        check("host a, b,,c d", NEWEST, &[&["host", "a|b|c", "d"]]);
        check("a \"b, #c\" \"\" d\"e f\" \"\"\"x\"", NEWEST, &[&["a", "\"b, #c", "\"", "de f", "\"\"x"]]);
        check("a b#c d", NEWEST, &[&["a", "b"]]);
        check("a \"never closed b", NEWEST, &[&["a", "\"never closed b"]]);
    }

    #[test]
    fn lines_are_joined_since_14() {
        check("a \\\r\nb\nc\\", NEWEST, &[&["a", "b"], &["c"]]);
        check("a \\\nb\n", Dialect { joins_lines: false, ..NEWEST }, &[&["a", "\\"], &["b"]]);
    }

    #[test]
    fn places_are_those_of_the_text() {
        let text = "host \\\n  \"é x\",b all";
        let line = &lines(text, NEWEST)[0];
        let shown: Vec<&str> = line.fields.iter().map(|field| &text[field.place()]).collect();
        assert_eq!(shown, ["host", "\"é x\",b", "all"]);
        assert_eq!(&text[line.place.clone()], text);
    }

    #[test]
    fn values_of_other_majors_are_limited() {
        let line = &lines("a bcdef g", Dialect { max_value_bytes: Some(3), ..NEWEST })[0];
        assert_eq!((line.too_long.clone(), line.fields.len()), (Some(2..7), 2));
    }
}
