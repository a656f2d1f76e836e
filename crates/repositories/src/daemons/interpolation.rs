//! Variables in the texts of Compose files, and the files that hold them.
//!
//! Source: compose-go, `template/template.go` and `dotenv`, 2.x.

use std::collections::BTreeMap;

use patrolint_model::syntax::environment::{Assignment, read};

use crate::Place;

/// So many defaults may stand inside of one another.
const MAX_DEPTH: usize = 16;

/// A variable that a file sets.
#[derive(Clone)]
pub(crate) struct Known {
    /// The value; `None`: it depends on what no file holds.
    pub value: Option<String>,
    /// Where the value stands.
    pub place: Place,
    /// Where the name stands.
    pub name_place: Place,
}

/// Variables by name.
pub(crate) type Variables = BTreeMap<String, Known>;

/// Reads a file of variables; `known` are those that its values can refer to.
pub(crate) fn variables(file: &str, text: &str, known: &Variables) -> Variables {
    let mut found = Variables::new();
    let place = |start, end| Place { file: file.to_owned(), start, end };
    for Assignment { name, name_range, range, .. } in read(text).assignments {
        let (value, length, is_literal) = unquoted(&text[range.clone()]);
        let value = match is_literal {
            true => Some(value),
            false => expanded(&value, &|name| found.get(name).or_else(|| known.get(name)).map(|it| it.value.clone())),
        };
        let (place, name_place) = (place(range.start, range.start + length), place(name_range.start, name_range.end));
        found.insert(name, Known { value, place, name_place });
    }
    found
}

/// The value that a text begins with, how long it is there, and whether variables in it stay as they are. A comment may follow.
fn unquoted(text: &str) -> (String, usize, bool) {
    let quote = text.chars().next().filter(|first| matches!(first, '"' | '\''));
    let Some(quote) = quote else {
        let length = if text.starts_with('#') { 0 } else { text.find(" #").unwrap_or(text.len()) };
        let value = text[..length].trim_end();
        return (value.to_owned(), value.len(), false);
    };
    let mut value = String::new();
    let mut letters = text.char_indices().skip(1);
    while let Some((at, letter)) = letters.next() {
        match letter {
            _ if letter == quote => return (value, at + 1, quote == '\''),
            '\\' if quote == '"' => match letters.next() {
                Some((_, 'n')) => value.push('\n'),
                Some((_, '$')) => value.push_str("$$"),
                other => value.extend(other.map(|(_, letter)| letter)),
            },
            _ => value.push(letter),
        }
    }
    (value, text.len(), quote == '\'')
}

/// The variable whose value a text is as a whole: `$NAME`, `${NAME}`, `${NAME:-default}`.
pub(crate) fn only_variable<'a>(text: &str, known: &'a Variables) -> Option<&'a Known> {
    let inner = text.strip_prefix('$')?;
    let name = name(inner.strip_prefix('{').unwrap_or(inner));
    let is_all = match inner.strip_prefix('{') {
        Some(inner) => {
            closing(inner).is_some_and(|end| end + 1 == inner.len())
                && !inner[name.len()..].trim_start_matches(':').starts_with('+')
        }
        None => inner == name,
    };
    known.get(name).filter(|known| is_all && known.value.as_ref().is_some_and(|value| !value.is_empty()))
}

/// The text with its variables replaced; `None`: it depends on one that no file sets, or Compose refuses it.
pub(crate) fn interpolated(text: &str, known: &Variables) -> Option<String> {
    expanded(text, &|name| known.get(name).map(|known| known.value.clone()))
}

/// What is known of a variable: nothing, that it is set, or its value.
type Lookup<'a> = &'a dyn Fn(&str) -> Option<Option<String>>;

fn expanded(text: &str, lookup: Lookup<'_>) -> Option<String> {
    expand(text, lookup, 0)
}

fn expand(text: &str, lookup: Lookup<'_>, depth: usize) -> Option<String> {
    let mut expanded = String::new();
    let mut rest = text;
    while let Some(at) = rest.find('$') {
        expanded.push_str(&rest[..at]);
        let (value, length) = reference(&rest[at + 1..], lookup, depth)?;
        expanded.push_str(&value);
        rest = &rest[at + 1 + length..];
    }
    Some(expanded + rest)
}

/// The value of what follows a dollar sign, and how long that is.
fn reference(text: &str, lookup: Lookup<'_>, depth: usize) -> Option<(String, usize)> {
    if text.starts_with('$') {
        return Some(("$".to_owned(), 1));
    }
    let Some(inner) = text.strip_prefix('{') else {
        let name = name(text);
        return (!name.is_empty()).then_some((lookup(name).flatten()?, name.len()));
    };
    let end = closing(inner).filter(|_| depth < MAX_DEPTH)?;
    let name = name(inner);
    let operation = inner.get(name.len()..end).filter(|_| !name.is_empty())?;
    let value = lookup(name);
    let (counts_empty, operation) = match operation.strip_prefix(':') {
        Some(operation) => (false, operation),
        None => (true, operation),
    };
    let is_set = |value: &String| counts_empty || !value.is_empty();
    let other = || expand(&operation[1..], lookup, depth + 1);
    let value = match (operation.chars().next(), value) {
        (None, value) => value??,
        (Some('-'), None) => other()?,
        (Some('-'), Some(value)) => Some(value?).filter(is_set).or_else(other)?,
        (Some('?'), value) => value.flatten().filter(is_set)?,
        (Some('+'), Some(Some(value))) => {
            if is_set(&value) {
                other()?
            } else {
                String::new()
            }
        }
        _ => return None,
    };
    Some((value, end + 2))
}

/// The name that a text begins with.
fn name(text: &str) -> &str {
    let is_of_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let length = text.find(|letter| !is_of_name(letter)).unwrap_or(text.len());
    if text.starts_with(|first: char| first.is_ascii_digit()) { "" } else { &text[..length] }
}

/// Where the brace closes that stands before a text.
fn closing(text: &str) -> Option<usize> {
    let mut open = 0usize;
    for (offset, byte) in text.bytes().enumerate() {
        match byte {
            b'{' => open += 1,
            b'}' if open == 0 => return Some(offset),
            b'}' => open -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "A=1\nEMPTY=\nB=\"x ${A}\" # one\nC='$A'\nD=y # two\nE=$GONE\n";

    #[test]
    fn texts_are_interpolated_as_by_compose() {
        let known = variables(".env", FILE, &Variables::new());
        let check = |text: &str, expect: Option<&str>| {
            assert_eq!(interpolated(text, &known).as_deref(), expect, "{text}");
        };
        check("a $A ${A}b$$A", Some("a 1 1b$A"));
        check("${GONE:-d}${GONE-}${A:-d}", Some("d1"));
        check("${EMPTY:-d}|${EMPTY-d}|${EMPTY}", Some("d||"));
        check("${GONE:-${A:-x}:5432}", Some("1:5432"));
        check("${A:?message}${A:+set}${EMPTY:+set}", Some("1set"));
        check("${B} ${C} ${D}", Some("x 1 $A y"));
        for unknown in ["$GONE", "${GONE:?message}", "${EMPTY:?message}", "${GONE:+x}", "${E:-x}", "${A", "${1}", "$ "]
        {
            check(unknown, None);
        }
        check(&"${GONE:-".repeat(100_000), None);
    }

    #[test]
    fn a_value_stands_where_it_is_set() {
        let known = variables(".env", FILE, &Variables::new());
        let check = |text: &str, expect: Option<&str>| {
            let place = only_variable(text, &known).map(|known| &FILE[known.place.start..known.place.end]);
            assert_eq!(place, expect, "{text}");
        };
        check("$D", Some("y"));
        check("${D}", Some("y"));
        check("${D:-x}", Some("y"));
        check("${D:+x}", None);
        check("${D}${A}", None);
        check("a", None);
        check("${GONE:-x}", None);
    }
}
