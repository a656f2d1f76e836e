//! A configuration in a string of a Python program, which fills it in as a template. Spilo writes its `patroni.yml` that way.
//!
//! Source: Spilo, `postgres-appliance/scripts/configure_spilo.py`; mustache(5).

use std::ops::Range;

use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::yaml;

use crate::forms::content::Configuration;
use crate::forms::names::{Names, Vocabulary};
use crate::template::Plain;

pub(super) const NAME: &str = "a Python program with a template of a configuration of Patroni";

/// So many strings of a program are looked at.
const MAX_STRINGS: usize = 8;

/// The configurations in the triple-quoted strings of a Python file.
pub(super) fn configurations(name: &str, bytes: &[u8], vocabulary: Vocabulary<'_>) -> Vec<Configuration> {
    let is_likely = name.ends_with(".py") && bytes.len() <= MAX_CONFIGURATION_BYTES;
    let text = is_likely.then(|| std::str::from_utf8(bytes).ok()).flatten().unwrap_or_default();
    let is_template = |range: &Range<usize>| {
        let string = &text[range.clone()];
        string.contains("{{") && Names::of_lines(string, vocabulary).are_surely_local()
    };
    let templates = strings(text).into_iter().filter(is_template).take(MAX_STRINGS);
    templates.filter_map(|range| configuration(text, range)).collect()
}

/// The contents of the triple-quoted strings, without f-strings, in which double braces are single ones.
fn strings(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut open): (_, Option<(usize, &str)>) = (Vec::new(), None);
    let mut quotes: Vec<(usize, &str)> = text.match_indices("'''").chain(text.match_indices("\"\"\"")).collect();
    quotes.sort_unstable();
    for (at, quote) in quotes {
        match open {
            None => open = Some((at, quote)),
            Some((start, opening)) if opening == quote => {
                found.extend((!text[..start].ends_with(['f', 'F'])).then_some(start + quote.len()..at));
                open = None;
            }
            Some(_) => {}
        }
    }
    found
}

fn configuration(text: &str, range: Range<usize>) -> Option<Configuration> {
    let plain = plain(&text[range.clone()])?;
    let mut tree = yaml::parse(NOWHERE, &plain.text).ok()?;
    tree.shift(range.start);
    let moved = |places: Vec<Range<usize>>| {
        places.into_iter().map(|place| place.start + range.start..place.end + range.start).collect()
    };
    let (filled_in, conditional) = (Some(moved(plain.filled_in)), moved(plain.conditional));
    Some(Configuration { text: text.to_owned(), tree: Ok(tree), filled_in, conditional })
}

/// The template with letters for its variables and blanks for its sections, of the same length; `None`: a tag or a section has no end.
///
/// Of a section and its inverse, the first one in the template stands.
fn plain(template: &str) -> Option<Plain> {
    let mut plain =
        Plain { text: String::with_capacity(template.len()), filled_in: Vec::new(), conditional: Vec::new() };
    let mut chosen = std::collections::HashMap::new();
    // The open sections: where each begins, and whether it is left out.
    let mut open: Vec<(usize, bool)> = Vec::new();
    loop {
        let at = plain.text.len();
        let is_left_out = open.last().is_some_and(|(_, is_left_out)| *is_left_out);
        let start = template[at..].find("{{").map_or(template.len(), |offset| at + offset);
        match is_left_out {
            true => fill(&mut plain.text, &template[at..start], ' '),
            false => plain.text.push_str(&template[at..start]),
        }
        if start == template.len() {
            break;
        }
        let close = if template[start..].starts_with("{{{") { "}}}" } else { "}}" };
        let end = start + 2 + template[start + 2..].find(close)? + close.len();
        let inner = template[start + 2..end - 2].trim();
        let sign = inner.chars().next().filter(|sign| "#^/!".contains(*sign));
        match sign {
            Some('/') => plain.conditional.push(open.pop()?.0..end),
            Some(sign @ ('#' | '^')) => {
                open.push((start, is_left_out || *chosen.entry(&inner[1..]).or_insert(sign) != sign))
            }
            _ => {}
        }
        let is_value = sign.is_none() && !is_left_out;
        plain.filled_in.extend(is_value.then_some(start..end));
        fill(&mut plain.text, &template[start..end], if is_value { 'x' } else { ' ' });
    }
    join_continued_lines(&mut plain);
    open.is_empty().then_some(plain)
}

/// Appends a filler for each byte of a text, and keeps its line breaks.
fn fill(plain: &mut String, text: &str, filler: char) {
    plain.extend(text.bytes().map(|byte| if byte == b'\n' { '\n' } else { filler }));
}

/// Python joins a line that ends with a backslash to the next one. Blanks keep the offsets, but change the value.
fn join_continued_lines(plain: &mut Plain) {
    let ends: Vec<usize> = plain.text.match_indices("\\\n").map(|(at, _)| at).filter(|at| 0 < *at).collect();
    plain.filled_in.extend(ends.into_iter().map(|at| at..at + 2));
    plain.text = plain.text.replace("\\\n", "  ");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_section_and_its_inverse_the_first_stands() {
        let plain = plain("{{#A}}\na: {{{b}}}\n{{/A}}\n{{^A}}\na: é\n{{/A}}\n").expect("all sections end");
        assert_eq!(plain.text.split_whitespace().collect::<Vec<_>>(), ["a:", "xxxxxxx"]);
        assert_eq!(plain.filled_in, [10..17]);
    }

    #[test]
    fn a_section_needs_its_end() {
        assert!(plain("{{#A}}\na: 1\n").is_none() && plain("{{/A}}").is_none() && plain("a: {{b").is_none());
    }
}
